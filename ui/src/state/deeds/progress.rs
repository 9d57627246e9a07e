//! What the line above the keys says about the user's latest action.

use rumormill_scenario::state::model::FaultLine;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tone {
    /// About what the user has sent.
    Yours,
    /// About an attack.
    Hostile,
    Busy,
    Good,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Progress {
    pub tone: Tone,
    pub text: String,
    /// Nothing more is going to happen.
    pub is_outcome: bool,
    /// The fault that it lasts for.
    pub fault: Option<FaultLine>,
    /// How much is done, and of how much.
    pub bar: Option<(u64, u64)>,
    /// A node, and a few words to put beside it on the map.
    pub tag: Option<(u32, String)>,
}

impl Progress {
    pub(super) const fn ongoing(tone: Tone, text: String) -> Self {
        Self { tone, text, is_outcome: false, fault: None, bar: None, tag: None }
    }

    pub(super) const fn outcome(tone: Tone, text: String) -> Self {
        Self { tone, text, is_outcome: true, fault: None, bar: None, tag: None }
    }

    pub(super) fn during(self, fault: Option<&FaultLine>) -> Self {
        Self { fault: fault.cloned(), ..self }
    }

    pub(super) fn tagged(self, node: u32, words: String) -> Self {
        Self { tag: Some((node, words)), ..self }
    }
}
