//! Commands from the dashboard to the run.

use super::{ClassTopology, Transfer};
use crate::preset::{Fault, TimedFault};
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
    /// Start and stop small payments from a node to its peers.
    pub traffic: bool,
}

/// A command from the user, by the dashboard or RPC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserCommand {
    Quit,
    /// Inject a fault, which ends after its duration or when it is undone.
    Inject(TimedFault),
    /// End the pause of a node.
    Resume(u32),
    /// Undo the fault with this number, or the last one.
    Undo(Option<u32>),
    ClearFaults,
    /// Pause or resume the run.
    TogglePause,
    /// Process a single event of a paused run.
    Step,
    /// Percent of real time, or [`Clock::FULL_SPEED`](super::Clock::FULL_SPEED).
    Speed(u32),
    /// Go to a moment of the recording.
    Seek(Duration),
    /// Save the manual faults as a preset.
    SavePreset,
    /// Save the chains of all nodes. The answer is the number of the snapshot.
    SaveChains,
    /// Restart all nodes with the chains of this snapshot, or the last one.
    RestoreChains(Option<usize>),
    /// Link the members of a class in another way.
    Topology(ClassTopology),
    /// Publish a test message from a node.
    Publish(u32),
    /// Start or stop small payments from a single node to its peers.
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

impl UserCommand {
    pub fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        Self::Inject(TimedFault { kind, duration })
    }

    /// Whether it changes what the nodes do, and not only how the run is shown or saved.
    pub(crate) fn changes_network(&self) -> bool {
        use UserCommand::{Listen, Quit, SaveChains, SavePreset, Seek, Slide, Speed, Step, TogglePause};
        !matches!(self, Quit | TogglePause | Step | Speed(_) | Seek(_) | SavePreset | SaveChains | Listen(_) | Slide(_))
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
