//! Commands from the dashboard and RPC to their [`Host`](super::Host).
//!
//! A host matches each group without a wildcard, and refuses by name what it doesn't take. So the
//! compiler points out every host that has yet to decide about a new command.

use super::ClassTopology;
use crate::preset::{Fault, Scene, TimedFault};
use crate::values::Selection;
use rumormill_node::chain::Transfer;
use std::time::Duration;

/// Identifies an active fault or change, so that it can be undone. Unlike the number of a fault, it
/// is never shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId(pub u64);

/// A command from the user. A key, the menu, the command line and RPC differ only in their default
/// arguments.
///
/// A cluster turns each command that changes it into a [`TimedFault`], which it logs. The other
/// variants are for what depends on the host's state, or works on hosts without a preset too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostCommand {
    Playback(PlaybackRequest),
    /// A request for the node with this index.
    Node(u32, NodeRequest),
    Fault(TimedFault),
    Undo(UndoTarget),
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

/// The active fault or change that the user wants to undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UndoTarget {
    /// The latest fault or change. The dashboard passes the id of the one that it has offered to
    /// undo.
    Latest(Option<EntryId>),
    /// The fault with this number, or else the latest fault.
    Fault(Option<u32>),
    /// The fault that pauses the node with this index.
    Pause(u32),
    /// The misbehavior or double spend of the node with this index.
    Misbehavior(u32),
}

/// A command that concerns the run as a whole, or needs a host that knows all its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunRequest {
    /// Add a node with the next free index, or a practice peer.
    AddNode {
        /// The nodes that the new node is linked to.
        to: Selection,
        /// A limit on the bytes per second that each peer sends to the new node until it has caught
        /// up, so that its download can be watched.
        bandwidth: Option<u64>,
    },
    /// Start or stop the automatic payments.
    ToggleTraffic,
    /// Show a note now, and make it a step of the preset that is saved.
    Note(Box<Scene>),
    /// Save the run as a preset, under this name if there is one.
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

impl TimedFault {
    /// Returns whether mining is turned on or off, if the action does so for all nodes and for
    /// good. Every host with miners can do that, by asking each of its nodes.
    pub const fn switches_all_miners(&self) -> Option<bool> {
        match (&self.kind, self.duration) {
            (Fault::Mining { is_on, nodes: Selection::All }, None) => Some(*is_on),
            _ => None,
        }
    }
}

impl HostCommand {
    /// Creates the command that injects a fault of the kind that presets describe.
    pub const fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        Self::Fault(TimedFault { kind, duration })
    }

    /// Whether the command changes what the nodes do, and not only how the run is shown or saved.
    pub const fn changes_network(&self) -> bool {
        !matches!(
            self,
            Self::Playback(_)
                | Self::Run(
                    RunRequest::Note(_) | RunRequest::SavePreset(_) | RunRequest::SaveChains
                )
        )
    }

    /// Returns the duration of a fault or a ban for editing, or `None` for other commands.
    pub fn duration_mut(&mut self) -> Option<&mut Option<Duration>> {
        match self {
            Self::Fault(TimedFault { kind, duration })
                if kind.is_failure() || matches!(kind, Fault::Misbehave { .. }) =>
            {
                Some(duration)
            }
            Self::Node(_, NodeRequest::Ban { duration, .. }) => Some(duration),
            _ => None,
        }
    }
}
