//! Commands from the dashboard and RPC to their [`Host`](super::Host).
//!
//! A host matches each group without a wildcard, and refuses by name what it doesn't take. So the
//! compiler points out every host that has yet to decide about a new command.

use super::{ClassTopology, Misconduct};
use crate::preset::{DoubleSpend, Fault, TimedFault};
use crate::values::Selection;
use rumormill_node::chain::Transfer;
use std::time::Duration;

/// Identifies an active fault or change, so that it can be undone. Unlike the number of a fault, it
/// is never shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId(pub u64);

/// A command from the user. A key, the menu, the command line and RPC differ only in their default
/// arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostCommand {
    Playback(PlaybackRequest),
    /// A request for the node with this index.
    Node(u32, NodeRequest),
    Fault(FaultRequest),
    Run(RunRequest),
}

/// A command that changes what is shown of a run, and how fast. It has no effect on the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlaybackRequest {
    Quit,
    /// Pause or resume the run.
    TogglePause,
    /// Process a single event of a paused run.
    Step,
    /// Set the speed of the run, in percent of real time, or to
    /// [`Clock::FULL_SPEED`](crate::state::model::Clock::FULL_SPEED).
    Speed(u32),
    /// Go to a moment of the recording.
    Seek(Duration),
    /// Go to the slide with this number, and pause there. A live run can
    /// only go to its next slide. Asking for that slide again while the run is heading there skips
    /// the wait.
    Slide(u32),
    /// Show the messages between a node and the peer with this id or address, in place of any that
    /// were shown before. `None` means that the user has stopped looking at them.
    Listen(Option<(u32, String)>),
}

/// A command that one node carries out itself, wherever it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeRequest {
    /// Publish a test message.
    Publish,
    /// Publish a chat message.
    Rumor { text: String },
    /// Pay from the node's account.
    Pay {
        /// The receiver's account, as 64 hex digits.
        to: String,
        /// The name that the user knows the receiver by, or else its account.
        name: String,
        /// The amount to pay, in hundredths of a coin.
        amount: u64,
        /// The fee that the miner gets, in hundredths of a coin.
        fee: u64,
    },
    /// Bump or cancel a waiting payment of the node's account.
    Replace {
        /// The transfer that replaces the waiting payment, with the same nonce and a higher fee.
        transfer: Transfer,
    },
    /// Mine blocks at once, whether the node mines or not.
    Mine { blocks: u32 },
    /// Stop mining, or resume it at the hash rate that the node had.
    Mining { is_on: bool },
    Connect {
        /// The address to dial, as the user typed it: `127.0.0.1:8081`, a host name with a port, or
        /// the name of a node of the cluster.
        address: String,
    },
    /// Remove an address from the address book.
    Forget {
        /// The address to forget, as the user typed it: `127.0.0.1:8081`, a host name with a port,
        /// or the name of a node of the cluster.
        address: String,
    },
    Disconnect {
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name that the user knows the peer by.
        name: String,
    },
    Ban {
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name that the user knows the peer by.
        name: String,
        /// How long the ban lasts, or `None` for the default, which rises with each ban of the
        /// peer.
        duration: Option<Duration>,
    },
    Unban {
        /// The peer's id, 64 hex digits, or the banned IP address.
        id: String,
        /// The name that the user knows the peer by.
        name: String,
    },
}

/// A command that starts a fault or another change to the network, or ends one early.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultRequest {
    /// Inject a fault, which ends after its duration or when it is undone.
    Inject(TimedFault),
    /// Have a node break the rules for a while.
    Misbehave {
        node: u32,
        how: Misconduct,
        duration: Duration,
    },
    DoubleSpend {
        attacker: u32,
        attempt: DoubleSpend,
        /// The share of the hash power that the attacker borrows, in parts per million, or `None`
        /// if it uses its own.
        share: Option<u32>,
    },
    /// Add a new node to the run, linked to the selected nodes.
    Add {
        /// The index of the new node, or `None` for the next free one.
        node: Option<u32>,
        to: Selection,
        /// A limit on the bytes per second that each peer sends to the new node until it has caught
        /// up, so that its download can be watched.
        bandwidth: Option<u64>,
    },
    Undo(UndoTarget),
}

/// The active fault or change that the user wants to undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UndoTarget {
    /// The latest fault or change. The dashboard passes the id of the one that it has offered to
    /// undo.
    Latest(Option<EntryId>),
    /// The fault with this number, or else the latest fault.
    Fault(Option<u32>),
    AllFaults,
    /// The fault that pauses the node with this index.
    Pause(u32),
    /// The misbehavior or double spend of the node with this index.
    Misbehavior(u32),
}

/// A command that concerns the run as a whole, or needs a host that knows all its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunRequest {
    /// Stop or resume the mining of all nodes.
    AllMining { is_on: bool },
    /// Set the hash rate of a cluster's node, in hashes per second.
    HashRate { node: u32, rate: u64 },
    /// Start or stop the automatic payments.
    ToggleTraffic,
    /// Save the user's changes as a preset, under this name if there is one.
    SavePreset(Option<String>),
    /// Save the chains of all nodes. The answer is the number of the snapshot.
    SaveChains,
    /// Restart all nodes with the chains of this snapshot, or the last one.
    RestoreChains(Option<usize>),
    /// Link the students' nodes of a class in another topology.
    Topology(ClassTopology),
    /// Remove a watched node that doesn't run from the dashboard, until it starts again.
    Dismiss(u32),
}

impl FaultRequest {
    /// Creates the request that injects a fault of the kind that presets describe.
    pub(crate) fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        match (kind, duration) {
            (Fault::DoubleSpend { attacker, attempt }, None) => {
                Self::DoubleSpend { attacker, attempt, share: None }
            }
            (Fault::Add { node, to }, None) => Self::Add { node: Some(node), to, bandwidth: None },
            (kind, duration) => Self::Inject(TimedFault { kind, duration }),
        }
    }
}

impl HostCommand {
    /// Creates the command that injects a fault of the kind that presets describe.
    pub fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        Self::Fault(FaultRequest::inject(kind, duration))
    }

    pub const fn undo(target: UndoTarget) -> Self {
        Self::Fault(FaultRequest::Undo(target))
    }

    /// Whether the command changes what the nodes do, and not only how the run is shown or saved.
    pub const fn changes_network(&self) -> bool {
        !matches!(
            self,
            Self::Playback(_) | Self::Run(RunRequest::SavePreset(_) | RunRequest::SaveChains)
        )
    }

    /// Returns the duration of a fault or a ban for editing, or `None` for other commands.
    pub fn duration_mut(&mut self) -> Option<&mut Option<Duration>> {
        match self {
            Self::Fault(FaultRequest::Inject(fault)) if !fault.kind.is_edit() => {
                Some(&mut fault.duration)
            }
            Self::Node(_, NodeRequest::Ban { duration, .. }) => Some(duration),
            _ => None,
        }
    }
}
