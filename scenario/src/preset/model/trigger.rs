//! Entries of a timeline that wait for something to happen.

use super::variable::EventValue;
use super::{Scene, TimedFault};
use crate::values::Selection;
use crate::values::units::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use strum::IntoStaticStr;

/// A fault, a scene, or both, triggered by an event of the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Trigger {
    /// What the entry waits for.
    ///
    /// A change such as `--set timeline.3.at=55s` gives the entry a fixed time instead.
    pub when: When,
    /// The nodes to watch. For tips and heights, "all" leaves out adversaries.
    ///
    /// The events "height", "synced" and "agreement" wait until all these nodes are running, though
    /// "all" skips any node that a fault has stopped.
    #[serde(default)]
    pub nodes: Selection,
    /// Counts only payments from these nodes.
    #[serde(default)]
    pub payers: Selection,
    /// The threshold of the event in `when`, such as a height or a number of blocks.
    #[serde(default = "one")]
    pub at_least: u64,
    /// Waits for the entry with this name first.
    pub after: Option<String>,
    /// Stops waiting once the entry with this name occurs.
    pub before: Option<String>,
    /// The minimum time since `after`, or since the start.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("default" = "0s"))]
    pub delay: Duration,
    /// Makes the entry occur every time its event happens.
    #[serde(default)]
    pub repeat: bool,
    /// Makes the entry begin an alternative storyline, which takes over if these claims hold.
    ///
    /// An alternative goes before any step at the same moment, so it can stand in for a note whose
    /// `if` would fail. While its claims are false, it keeps waiting until the story's last step.
    /// With `when = "time"`, the claims are checked only once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub what_if: Vec<String>,
    /// A name for `after` and `before` to refer to, in other entries and in expectations.
    pub name: Option<String>,
    /// The fault to inject when the entry occurs.
    pub fault: Option<TimedFault>,
    #[serde(flatten)]
    pub scene: Scene,
}

fn one() -> u64 {
    1
}

impl Trigger {
    /// Creates a timeline entry that only gives a name to a time of the run.
    pub fn named_time(name: String, at: Duration) -> Self {
        Self { name: Some(name), delay: at, at_least: one(), ..Self::default() }
    }

    /// Returns when the entry occurs, if that doesn't depend on the run.
    pub(crate) fn fixed_time(&self) -> Option<Duration> {
        let depends_on_others = self.after.is_some() || self.before.is_some() || self.is_what_if();
        (self.when == When::Time && !depends_on_others).then_some(self.delay)
    }

    pub(crate) const fn is_what_if(&self) -> bool {
        !self.what_if.is_empty()
    }

    /// Returns whether this entry's `after` names the entry `other`.
    pub(crate) fn follows(&self, other: &Self) -> bool {
        self.after.is_some() && self.after == other.name
    }
}

/// What an entry of a timeline can wait for.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum When {
    /// The `delay` has passed.
    #[default]
    Time,
    /// Each of the nodes has reached the height `at_least`.
    Height,
    /// The nodes run, and have caught up with the others.
    Synced,
    /// The nodes are on different branches, and two of those branches have `at_least` blocks each.
    Fork,
    /// One of the nodes is `at_least` blocks ahead of all other nodes.
    Lead,
    /// One of the nodes drops `at_least` blocks in a reorg.
    Reorg,
    /// The nodes have the same tip, and can reach each other.
    Agreement,
    /// None of the preset's faults is active.
    Healed,
    /// One of the nodes loses reputation, and is then `at_least` points below zero.
    Penalty,
    /// One of the nodes is banned.
    Ban,
    /// A payment to one of the nodes has `at_least` confirmations on that node.
    Confirmed,
    /// A reorg reverses a confirmed payment to one of the nodes.
    Reversed,
    /// One of the nodes begins a double spend: it has a secret block, and pays its victim.
    DoubleSpend,
    /// One of the nodes gives up on a double spend.
    GaveUp,
    /// Hole punching has made `at_least` links that are still open.
    Punched,
    /// `at_least` payments wait for a block.
    Waiting,
    /// One of the nodes drops its branch for one that is `at_least` blocks shorter, but has more
    /// work.
    Outweighed,
    /// One of the nodes refuses a block whose transactions a peer has changed.
    Refused,
}

impl When {
    /// Returns the variables that this kind of event makes available to notes and claims, besides
    /// those of the whole run.
    pub(crate) fn variables(self) -> &'static [EventValue] {
        use EventValue::*;
        match self {
            Self::Time
            | Self::Height
            | Self::Synced
            | Self::Agreement
            | Self::Healed
            | Self::Waiting => &[],
            Self::Punched => &[Node, Peer, Via],
            Self::Outweighed => &[Node, Fork, Depth, Branches],
            Self::Refused => &[Node, Peer],
            Self::Fork => &[Fork, Branches],
            Self::Lead => &[Node, Lead],
            Self::Reorg => &[Node, Fork, Depth, Winner],
            Self::Penalty => &[Node, Peer, Reason, Reputation],
            Self::Ban => &[Node, Peer, Reason],
            Self::Confirmed => &[Node, Peer, Amount, Fee, Confirmations, Wait],
            Self::Reversed => &[Node, Peer, Amount, Fee],
            Self::DoubleSpend | Self::GaveUp => &[Node, Peer, Amount, Branches],
        }
    }
}
