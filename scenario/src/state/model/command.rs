//! Commands from the dashboard and RPC to their host: a cluster, a single node, a watcher or a replay.

use super::{ClassTopology, Misconduct, Transfer};
use crate::preset::{DoubleSpend, Fault, TimedFault};
use crate::values::Selection;
use std::time::Duration;

/// The commands that a run supports. The keys of the others are disabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Abilities {
    /// Inject and undo faults.
    pub faults: bool,
    /// Connect, disconnect, ban and unban peers.
    pub peers: bool,
    /// Pause the run.
    pub pause: bool,
    /// Process a single event of a paused run.
    pub step: bool,
    /// Change the speed.
    pub speed: bool,
    /// More nodes can join the run.
    pub joining: bool,
    /// Start and stop the automatic payments.
    pub traffic: bool,
}

/// Identifies something that is in force. Unlike the number of a fault, it is never shown.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryId(pub u64);

/// A command from the user. A key, the menu, the command line and RPC differ only in their default arguments.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostCommand {
    Quit,
    /// Inject a fault, which ends after its duration or when it is undone.
    Inject(TimedFault),
    /// End the pause of a node.
    Resume(u32),
    /// Undo the fault with this number, or the last one.
    Undo(Option<u32>),
    /// Undo the latest thing in force, whether it is a fault or not. The dashboard names the one that it has offered to undo.
    UndoLatest(Option<EntryId>),
    ClearFaults,
    /// Have a node break the rules for a while.
    Misbehave {
        node: u32,
        how: Misconduct,
        duration: Duration,
    },
    /// End that early, or the node's double spend.
    Behave(u32),
    DoubleSpend {
        attacker: u32,
        attempt: DoubleSpend,
        /// The hash power that the attacker borrows, in parts per million; `None`: it uses its own.
        share: Option<u32>,
    },
    /// Add a node with links to others.
    Add {
        /// `None`: the next free index.
        node: Option<u32>,
        to: Selection,
        /// Bytes per second that each peer can send it until it has caught up, so that its download can be watched.
        bandwidth: Option<u64>,
    },
    /// Stop or start mining.
    Mining {
        /// `None`: all miners.
        node: Option<u32>,
        is_on: bool,
        /// Hashes per second; `None`: as many as before.
        rate: Option<u64>,
    },
    /// Pause or resume the run.
    TogglePause,
    /// Process a single event of a paused run.
    Step,
    /// Percent of real time, or [`Clock::FULL_SPEED`](super::Clock::FULL_SPEED).
    Speed(u32),
    /// Go to a moment of the recording.
    Seek(Duration),
    /// Save the user's changes as a preset, under this name if there is one.
    SavePreset(Option<String>),
    /// Save the chains of all nodes. The answer is the number of the snapshot.
    SaveChains,
    /// Restart all nodes with the chains of this snapshot, or the last one.
    RestoreChains(Option<usize>),
    /// Link the members of a class in another way.
    Topology(ClassTopology),
    /// Publish a test message from a node.
    Publish(u32),
    /// Publish a line for people to read.
    Rumor {
        node: u32,
        text: String,
    },
    /// Start or stop the automatic payments.
    ToggleTraffic,
    /// Pay from the account of a node.
    Pay {
        node: u32,
        /// The account, 64 hex digits.
        to: String,
        /// The name that the user knows it by, or the account.
        name: String,
        /// In hundredths of a coin.
        amount: u64,
        /// What the miner gets, in hundredths of a coin.
        fee: u64,
    },
    Connect {
        node: u32,
        /// As typed: `127.0.0.1:8081`, or the name of a node of the cluster.
        address: String,
    },
    Disconnect {
        node: u32,
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name that the user knows it by.
        name: String,
    },
    Ban {
        node: u32,
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name that the user knows it by.
        name: String,
        /// `None`: the default, which rises with each ban of the peer.
        duration: Option<Duration>,
    },
    Unban {
        node: u32,
        /// The peer's id, 64 hex digits, or the banned IP address.
        id: String,
        /// The name that the user knows it by.
        name: String,
    },
    /// Bump or cancel a waiting payment of a node's account.
    Replace {
        node: u32,
        /// What takes its place, with the same nonce and a higher fee.
        transfer: Transfer,
    },
    /// Remove an address from a node's address book.
    Forget {
        node: u32,
        /// As typed: `127.0.0.1:8081`, a host name with a port, or the name of a node of the cluster.
        address: String,
    },
    /// Mine blocks at once, whether the node mines or not.
    Mine {
        node: u32,
        blocks: u32,
    },
    /// Remove a watched node that doesn't run from the dashboard, until it starts again.
    Dismiss(u32),
    /// Show the messages between a node and the peer with this id or address, in place of any others; `None` when the user has left.
    Listen(Option<(u32, String)>),
    /// Go to the [slide](super::Snapshot::slide) with this number, and pause there. A live run can only go to its next one. Asking for
    /// that again while it is on its way skips the wait.
    Slide(u32),
}

impl HostCommand {
    /// The command for a fault as a preset has it.
    pub fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        match (kind, duration) {
            (Fault::DoubleSpend { attacker, attempt }, None) => Self::DoubleSpend { attacker, attempt, share: None },
            (Fault::Add { node, to }, None) => Self::Add { node: Some(node), to, bandwidth: None },
            (kind, duration) => Self::Inject(TimedFault { kind, duration }),
        }
    }

    /// Whether it only concerns what is shown of the run, and how fast.
    pub const fn is_playback(&self) -> bool {
        use HostCommand::{Listen, Quit, Seek, Slide, Speed, Step, TogglePause};
        matches!(self, Quit | TogglePause | Step | Speed(_) | Seek(_) | Listen(_) | Slide(_))
    }

    /// Whether it changes what the nodes do, and not only how the run is shown or saved.
    pub const fn changes_network(&self) -> bool {
        !self.is_playback() && !matches!(self, Self::SavePreset(_) | Self::SaveChains)
    }

    /// How long a fault or a ban lasts; `None` for other commands.
    pub fn duration_mut(&mut self) -> Option<&mut Option<Duration>> {
        match self {
            Self::Inject(fault) if fault.kind.is_edit() => None,
            Self::Inject(TimedFault { duration, .. }) | Self::Ban { duration, .. } => Some(duration),
            _ => None,
        }
    }
}
