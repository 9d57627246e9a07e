//! What the line above the keys says about the user's latest action.

use rumormill_scenario::state::model::FaultLine;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tone {
    /// The status line is about a message that the user has sent.
    Yours,
    /// The status line is about an attack.
    Hostile,
    Busy,
    Good,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Progress {
    pub tone: Tone,
    pub text: String,
    /// Whether this is the action's final status.
    pub is_outcome: bool,
    /// The fault that is in effect during the action, whose remaining time is shown.
    pub fault: Option<FaultLine>,
    /// The values for a progress bar: the amount done, and the total.
    pub bar: Option<(u64, u64)>,
    /// A node's index, and a few words to put beside that node on the network map.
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
