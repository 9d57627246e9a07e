//! The entries of a journal.

use crate::state::model::{EndedBy, Reason};
use rumormill_node::chain::{NodeId, TxId};
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The length of a one-second heartbeat at which the process counts as having slept or been frozen,
/// and not just delayed by a busy machine.
const LATE_BEAT: Duration = Duration::from_secs(5);

/// An entry of a node's journal. Data directories and recordings contain it as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub at: Time,
    #[serde(flatten)]
    pub what: Happening,
}

impl Incident {
    /// Returns the sleep or freeze that delayed a heartbeat thread, which wakes up every second, or
    /// `None` if the thread wasn't delayed.
    ///
    /// By the clock, the thread's wait lasted from `at` to `now`, while the thread itself measured
    /// `waited`. The two differ after a sleep, because a thread's wait doesn't include the time
    /// that the computer sleeps.
    pub fn of_late_beat(at: Time, waited: Duration, now: Time) -> Option<Self> {
        let time = now.since(at);
        let what = if time.saturating_sub(waited) >= LATE_BEAT {
            Happening::Slept { time }
        } else {
            Happening::Frozen { time }
        };
        (time >= LATE_BEAT).then_some(Self { at, what })
    }

    /// Returns the start and the end of the incident, if it is a sleep or a freeze.
    pub(crate) fn absence(&self) -> Option<(Time, Time)> {
        match self.what {
            Happening::Slept { time } | Happening::Frozen { time } => {
                Some((self.at, self.at + time))
            }
            _ => None,
        }
    }

    /// Converts the incident's time from a clock that shows `theirs` to one that shows `ours`.
    pub(crate) fn move_clock(&mut self, theirs: Time, ours: Time) {
        self.at = Time(ours.0.saturating_sub(theirs.0.saturating_sub(self.at.0)));
    }
}

/// A peer, and what it was called at the time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedPeer {
    pub id: NodeId,
    pub name: String,
}

/// The kind of an incident in a node's journal, with its details.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(tag = "what", rename_all = "kebab-case")]
pub enum Happening {
    Started,
    Stopped,
    /// The node's run didn't end cleanly. The incident's time is the last moment at which it was
    /// alive.
    Crashed,
    /// The node's process got no CPU time for a while.
    Frozen {
        time: Duration,
    },
    /// The clock went on while the node didn't run, as when its computer sleeps.
    Slept {
        time: Duration,
    },
    /// A watcher or a runner has found that the node isn't running.
    Down {
        reason: Reason,
    },
    /// The node didn't answer a watcher. `time` is how long that lasted, or `None` until it answers
    /// again.
    Silent {
        time: Option<Duration>,
    },
    Joined {
        peer: NamedPeer,
    },
    /// The last connection with a peer has ended.
    Left {
        peer: NamedPeer,
        reason: Reason,
        /// Which side ended the connection. `None` in the journals of earlier versions.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ended_by: Option<EndedBy>,
    },
    Penalized {
        peer: NamedPeer,
        reason: Reason,
    },
    Banned {
        peer: NamedPeer,
        reason: Reason,
        is_by_user: bool,
    },
    AddressBanned {
        address: String,
        reason: Reason,
        is_by_user: bool,
    },
    Unbanned {
        peer: NamedPeer,
    },
    /// The node has finished downloading blocks to catch up.
    Downloaded {
        blocks: u64,
        time: Duration,
    },
    Reorg {
        depth: u64,
    },
    /// A reorg has permanently removed a payment from or to the node from the chain.
    Reversed {
        payment: TxId,
        text: String,
    },
    /// The node has reached a new stage of its double-spend attack.
    Attacked {
        text: String,
    },
    /// The node's run ended with an error.
    Failed {
        reason: Reason,
    },
    /// A kind of incident that only a later version knows.
    #[serde(other)]
    Unknown,
}

impl Happening {
    /// Returns the peer that the incident is about, if any.
    pub(crate) const fn peer(&self) -> Option<&NamedPeer> {
        match self {
            Self::Joined { peer }
            | Self::Left { peer, .. }
            | Self::Penalized { peer, .. }
            | Self::Banned { peer, .. }
            | Self::Unbanned { peer } => Some(peer),
            _ => None,
        }
    }

    pub(crate) const fn reason(&self) -> Option<&Reason> {
        match self {
            Self::Down { reason }
            | Self::Failed { reason }
            | Self::Left { reason, .. }
            | Self::Penalized { reason, .. }
            | Self::Banned { reason, .. }
            | Self::AddressBanned { reason, .. } => Some(reason),
            _ => None,
        }
    }

    /// Describes how the node's process ended, such as `crashed or was killed`, if this incident is
    /// the node's own journal entry for that end.
    pub fn ending(&self) -> Option<String> {
        match self {
            Self::Stopped => Some("stopped".to_owned()),
            Self::Crashed => Some("crashed or was killed".to_owned()),
            Self::Failed { reason } => Some(format!("failed: {}", sanitize(reason))),
            _ => None,
        }
    }
}
