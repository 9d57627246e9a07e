//! The entries of a journal.

use crate::state::model::EndedBy;
use rumormill_node::chain::{NodeId, TxId};
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A beat that takes this long was not just delayed by a busy machine.
const LATE_BEAT: Duration = Duration::from_secs(5);

/// An entry of a node's journal. Data directories and recordings contain it as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub at: Time,
    #[serde(flatten)]
    pub what: Happening,
}

impl Incident {
    /// The sleep or freeze that has delayed a thread which wakes up every second. Its beat began
    /// `at`, took as long as `waited`, and ended `now`. A computer that sleeps does not count the
    /// time that threads wait.
    pub fn of_late_beat(at: Time, waited: Duration, now: Time) -> Option<Self> {
        let time = now.since(at);
        let what = if time.saturating_sub(waited) >= LATE_BEAT {
            Happening::Slept { time }
        } else {
            Happening::Frozen { time }
        };
        (time >= LATE_BEAT).then_some(Self { at, what })
    }

    /// Its beginning and its end, if it is a sleep or a freeze.
    pub(crate) fn absence(&self) -> Option<(Time, Time)> {
        match self.what {
            Happening::Slept { time } | Happening::Frozen { time } => {
                Some((self.at, self.at + time))
            }
            _ => None,
        }
    }

    /// Changes its time from a clock that shows `theirs` to one that shows `ours`.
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

/// What has happened to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "kebab-case")]
pub enum Happening {
    Started,
    Stopped,
    /// Its run did not end cleanly. This is the last moment at which it was alive.
    Crashed,
    /// Its process got no time to run.
    Frozen {
        time: Duration,
    },
    /// The clock went on without it, as in a computer that sleeps.
    Slept {
        time: Duration,
    },
    /// Somebody else has found that it does not run.
    Down {
        reason: String,
    },
    /// It did not answer a watcher; `None` unless it has answered again.
    Silent {
        time: Option<Duration>,
    },
    Joined {
        peer: NamedPeer,
    },
    /// The last connection with a peer has ended.
    Left {
        peer: NamedPeer,
        reason: String,
        /// `None` in the journals of earlier versions.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ended_by: Option<EndedBy>,
    },
    Penalized {
        peer: NamedPeer,
        reason: String,
    },
    Banned {
        peer: NamedPeer,
        reason: String,
        is_by_user: bool,
    },
    AddressBanned {
        address: String,
        reason: String,
        is_by_user: bool,
    },
    Unbanned {
        peer: NamedPeer,
    },
    /// A download has ended.
    Downloaded {
        blocks: u64,
        time: Duration,
    },
    Reorg {
        depth: u64,
    },
    /// A payment from or to it has lost its block for good.
    Reversed {
        payment: TxId,
        text: String,
    },
    /// It has reached a stage of a double spend.
    Attacked {
        text: String,
    },
    /// Its run ended with an error.
    Failed {
        reason: String,
    },
    /// Of a later version.
    #[serde(other)]
    Unknown,
}

impl Happening {
    /// The peer that it is about.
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

    pub(crate) fn reason(&self) -> Option<&str> {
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

    /// How a run has ended, if this is the end that its own journal gives: `crashed or was killed`
    pub fn ending(&self) -> Option<String> {
        match self {
            Self::Stopped => Some("stopped".to_owned()),
            Self::Crashed => Some("crashed or was killed".to_owned()),
            Self::Failed { reason } => Some(format!("failed: {}", sanitize(reason))),
            _ => None,
        }
    }
}
