//! The released types of commands, and their conversion to and from the [`HostCommand`] that the
//! rest of the code uses.

use crate::preset::{DoubleSpend, Fault, TimedFault};
use crate::state::model::{
    ClassTopology, CommandSet, FaultRequest, Host, HostCommand, Misconduct, NodeRequest,
    PlaybackRequest, RunRequest, Transfer, UndoTarget,
};
use crate::values::Selection;
use std::time::Duration;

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
    /// Set the speed of the run, in percent of real time, or to
    /// [`Clock::FULL_SPEED`](crate::state::model::Clock::FULL_SPEED).
    Speed(u32),
    /// Seek to this time in the recording.
    Seek(Duration),
    /// Save the manual faults as a preset.
    SavePreset,
    /// Save the chains of all nodes. The answer is the number of the snapshot.
    SaveChains,
    /// Restart all nodes with the chains of this snapshot, or the last one.
    RestoreChains(Option<usize>),
    /// Change the topology in which the members of a class are linked.
    Topology(ClassTopology),
    /// Publish a test message from a node.
    Publish(u32),
    /// Start or stop small payments from a single node to its peers.
    ToggleTraffic,
    /// Pay from the account of a node.
    Pay {
        node: u32,
        /// The recipient's account, as 64 hex digits.
        to: String,
        /// The name by which the user knows the recipient, or else the account.
        name: String,
        /// The amount to pay, in hundredths of a coin.
        amount: u64,
        /// The fee for the miner, in hundredths of a coin.
        fee: u64,
    },
    Connect {
        node: u32,
        /// The peer to dial, as the user typed it: `127.0.0.1:8081`, or the name of a node of the
        /// cluster.
        address: String,
    },
    Disconnect {
        node: u32,
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name by which the user knows the peer.
        name: String,
    },
    Ban {
        node: u32,
        /// The peer's id, 64 hex digits.
        id: String,
        /// The name by which the user knows the peer.
        name: String,
        /// How long the ban lasts. `None` means the default, which rises with each ban of the peer.
        duration: Option<Duration>,
    },
    Unban {
        node: u32,
        /// The peer's id, 64 hex digits, or the banned IP address.
        id: String,
        /// The name by which the user knows the peer.
        name: String,
    },
    /// Bump or cancel a waiting payment of a node's account.
    Replace {
        node: u32,
        /// The transfer that replaces the waiting payment, with the same nonce and a higher fee.
        transfer: Transfer,
    },
    /// Remove an address from a node's address book.
    Forget {
        node: u32,
        /// The address to forget, as the user typed it: `127.0.0.1:8081`, a host name with a port,
        /// or the name of a node of the cluster.
        address: String,
    },
    /// Mine blocks at once, whether the node mines or not.
    Mine {
        node: u32,
        blocks: u32,
    },
    /// Remove a watched node that doesn't run from the dashboard, until it starts again.
    Dismiss(u32),
    /// Show the messages between a node and the peer with this id or address, instead of those of
    /// any other link. `None` stops showing messages, and is sent when the user leaves that view.
    Listen(Option<(u32, String)>),
    /// Go to the [slide](crate::state::model::Snapshot::slide) with this number, and pause there. A
    /// live run can only go to its next slide. Repeating the command before the run gets there
    /// skips the wait.
    Slide(u32),
}

impl UserCommand {
    pub fn inject(kind: Fault, duration: Option<Duration>) -> Self {
        Self::Inject(TimedFault { kind, duration })
    }

    /// Returns the duration of a fault or a ban for editing, or `None` for other commands.
    pub fn duration_mut(&mut self) -> Option<&mut Option<Duration>> {
        match self {
            Self::Inject(fault) if fault.kind.is_edit() => None,
            Self::Inject(TimedFault { duration, .. }) | Self::Ban { duration, .. } => {
                Some(duration)
            }
            _ => None,
        }
    }
}

/// A command that the user sends through the dashboard or RPC: a [`UserCommand`], or a command that
/// this exhaustive enum has no variant for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RunCommand {
    User(UserCommand),
    /// Have a node of a cluster break the rules for a while. It is listed and undone like a fault.
    Misbehave {
        node: u32,
        how: Misconduct,
        duration: Duration,
    },
    /// End a node's misbehavior or double spend early.
    Behave(u32),
    /// Attempt a double spend with hash power that is only lent for it. It is listed and undone
    /// like a fault.
    DoubleSpend {
        attacker: u32,
        attempt: DoubleSpend,
        /// The attacker's share of all hash power during the attempt, in parts per million.
        share: u32,
    },
    /// Add a node whose links are slow until it has caught up, so that its download can be watched.
    AddSlowly {
        to: Selection,
        /// The bandwidth from each linked node to the new one, in bytes per second.
        bandwidth: u64,
    },
    /// Stop or start the mining of one node, or of all nodes if none is given.
    Mining {
        node: Option<u32>,
        is_on: bool,
    },
    /// Take back the user's latest change, whether it is a fault or not. Changes that can't be
    /// undone are skipped.
    UndoLatest,
    /// Save the manual faults as a preset with this name, like [`UserCommand::SavePreset`].
    SaveAs(String),
}

impl From<UserCommand> for RunCommand {
    fn from(command: UserCommand) -> Self {
        Self::User(command)
    }
}

impl RunCommand {
    /// Returns the [`UserCommand`] inside, if there is one, for a run that takes only the commands
    /// of earlier releases.
    pub fn into_user(self) -> Option<UserCommand> {
        if let Self::User(command) = self { Some(command) } else { None }
    }

    /// Returns whether the command changes what the nodes do, and not only how the run is shown or
    /// saved.
    pub fn changes_network(&self) -> bool {
        HostCommand::from(self.clone()).changes_network()
    }
}

impl From<UserCommand> for HostCommand {
    fn from(command: UserCommand) -> Self {
        match command {
            UserCommand::Quit => Self::Playback(PlaybackRequest::Quit),
            UserCommand::TogglePause => Self::Playback(PlaybackRequest::TogglePause),
            UserCommand::Step => Self::Playback(PlaybackRequest::Step),
            UserCommand::Speed(percent) => Self::Playback(PlaybackRequest::Speed(percent)),
            UserCommand::Seek(moment) => Self::Playback(PlaybackRequest::Seek(moment)),
            UserCommand::Slide(slide) => Self::Playback(PlaybackRequest::Slide(slide)),
            UserCommand::Listen(link) => Self::Playback(PlaybackRequest::Listen(link)),

            UserCommand::Publish(node) => Self::Node(node, NodeRequest::Publish),
            UserCommand::Pay { node, to, name, amount, fee } => {
                Self::Node(node, NodeRequest::Pay { to, name, amount, fee })
            }
            UserCommand::Replace { node, transfer } => {
                Self::Node(node, NodeRequest::Replace { transfer })
            }
            UserCommand::Mine { node, blocks } => Self::Node(node, NodeRequest::Mine { blocks }),
            UserCommand::Connect { node, address } => {
                Self::Node(node, NodeRequest::Connect { address })
            }
            UserCommand::Forget { node, address } => {
                Self::Node(node, NodeRequest::Forget { address })
            }
            UserCommand::Disconnect { node, id, name } => {
                Self::Node(node, NodeRequest::Disconnect { id, name })
            }
            UserCommand::Ban { node, id, name, duration } => {
                Self::Node(node, NodeRequest::Ban { id, name, duration })
            }
            UserCommand::Unban { node, id, name } => {
                Self::Node(node, NodeRequest::Unban { id, name })
            }

            UserCommand::Inject(fault) => Self::inject(fault.kind, fault.duration),
            UserCommand::Resume(node) => Self::undo(UndoTarget::Pause(node)),
            UserCommand::Undo(number) => Self::undo(UndoTarget::Fault(number)),
            UserCommand::ClearFaults => Self::undo(UndoTarget::AllFaults),

            UserCommand::ToggleTraffic => Self::Run(RunRequest::ToggleTraffic),
            UserCommand::SavePreset => Self::Run(RunRequest::SavePreset(None)),
            UserCommand::SaveChains => Self::Run(RunRequest::SaveChains),
            UserCommand::RestoreChains(number) => Self::Run(RunRequest::RestoreChains(number)),
            UserCommand::Topology(topology) => Self::Run(RunRequest::Topology(topology)),
            UserCommand::Dismiss(node) => Self::Run(RunRequest::Dismiss(node)),
        }
    }
}

impl From<RunCommand> for HostCommand {
    fn from(command: RunCommand) -> Self {
        match command {
            RunCommand::User(command) => command.into(),
            RunCommand::Misbehave { node, how, duration } => {
                Self::Fault(FaultRequest::Misbehave { node, how, duration })
            }
            RunCommand::Behave(node) => Self::undo(UndoTarget::Misbehavior(node)),
            RunCommand::DoubleSpend { attacker, attempt, share } => {
                Self::Fault(FaultRequest::DoubleSpend { attacker, attempt, share: Some(share) })
            }
            RunCommand::AddSlowly { to, bandwidth } => {
                Self::Fault(FaultRequest::Add { node: None, to, bandwidth: Some(bandwidth) })
            }
            RunCommand::Mining { node: Some(node), is_on } => {
                Self::Node(node, NodeRequest::Mining { is_on })
            }
            RunCommand::Mining { node: None, is_on } => Self::Run(RunRequest::AllMining { is_on }),
            RunCommand::UndoLatest => Self::undo(UndoTarget::Latest(None)),
            RunCommand::SaveAs(name) => Self::Run(RunRequest::SavePreset(Some(name))),
        }
    }
}

impl Host {
    /// Returns whether this host can receive the command, which depends on the command type that it
    /// accepts.
    pub fn takes(&self, command: &HostCommand) -> bool {
        match self.commands {
            CommandSet::All => true,
            CommandSet::Extended => command.clone().into_run_command(0).is_some(),
            CommandSet::Basic => command.clone().into_user_command(0).is_some(),
        }
    }
}

impl HostCommand {
    /// Converts the command to the nearest [`RunCommand`], if there is one. `next_node` is the
    /// index that an added node would get.
    pub fn into_run_command(self, next_node: u32) -> Option<RunCommand> {
        Some(match self {
            Self::Fault(FaultRequest::Misbehave { node, how, duration }) => {
                RunCommand::Misbehave { node, how, duration }
            }
            Self::Fault(FaultRequest::DoubleSpend { attacker, attempt, share: Some(share) }) => {
                RunCommand::DoubleSpend { attacker, attempt, share }
            }
            Self::Fault(FaultRequest::Add { to, bandwidth: Some(bandwidth), .. }) => {
                RunCommand::AddSlowly { to, bandwidth }
            }
            Self::Fault(FaultRequest::Undo(UndoTarget::Misbehavior(node))) => {
                RunCommand::Behave(node)
            }
            Self::Fault(FaultRequest::Undo(UndoTarget::Latest(_))) => RunCommand::UndoLatest,
            Self::Node(node, NodeRequest::Mining { is_on }) => {
                RunCommand::Mining { node: Some(node), is_on }
            }
            Self::Run(RunRequest::AllMining { is_on }) => RunCommand::Mining { node: None, is_on },
            Self::Run(RunRequest::SavePreset(Some(name))) => RunCommand::SaveAs(name),
            command => RunCommand::User(command.into_user_command(next_node)?),
        })
    }

    /// Converts the command to the nearest [`UserCommand`], if there is one. That type can't lend
    /// hash power or throttle a new node, and undoes only faults.
    pub fn into_user_command(self, next_node: u32) -> Option<UserCommand> {
        match self {
            Self::Playback(request) => Some(from_playback(request)),
            Self::Node(node, request) => from_node(node, request),
            Self::Fault(request) => from_fault(request, next_node),
            Self::Run(request) => from_run(request),
        }
    }
}

fn from_playback(request: PlaybackRequest) -> UserCommand {
    match request {
        PlaybackRequest::Quit => UserCommand::Quit,
        PlaybackRequest::TogglePause => UserCommand::TogglePause,
        PlaybackRequest::Step => UserCommand::Step,
        PlaybackRequest::Speed(percent) => UserCommand::Speed(percent),
        PlaybackRequest::Seek(moment) => UserCommand::Seek(moment),
        PlaybackRequest::Slide(slide) => UserCommand::Slide(slide),
        PlaybackRequest::Listen(link) => UserCommand::Listen(link),
    }
}

fn from_node(node: u32, request: NodeRequest) -> Option<UserCommand> {
    Some(match request {
        NodeRequest::Publish => UserCommand::Publish(node),
        NodeRequest::Pay { to, name, amount, fee } => {
            UserCommand::Pay { node, to, name, amount, fee }
        }
        NodeRequest::Replace { transfer } => UserCommand::Replace { node, transfer },
        NodeRequest::Mine { blocks } => UserCommand::Mine { node, blocks },
        NodeRequest::Connect { address } => UserCommand::Connect { node, address },
        NodeRequest::Forget { address } => UserCommand::Forget { node, address },
        NodeRequest::Disconnect { id, name } => UserCommand::Disconnect { node, id, name },
        NodeRequest::Ban { id, name, duration } => UserCommand::Ban { node, id, name, duration },
        NodeRequest::Unban { id, name } => UserCommand::Unban { node, id, name },
        _ => return None,
    })
}

fn from_fault(request: FaultRequest, next_node: u32) -> Option<UserCommand> {
    Some(match request {
        FaultRequest::Inject(fault) => UserCommand::Inject(fault),
        FaultRequest::DoubleSpend { attacker, attempt, share: None } => {
            UserCommand::inject(Fault::DoubleSpend { attacker, attempt }, None)
        }
        FaultRequest::Add { node, to, .. } => {
            UserCommand::inject(Fault::Add { node: node.unwrap_or(next_node), to }, None)
        }
        FaultRequest::Undo(UndoTarget::Latest(_)) => UserCommand::Undo(None),
        FaultRequest::Undo(UndoTarget::Fault(number)) => UserCommand::Undo(number),
        FaultRequest::Undo(UndoTarget::AllFaults) => UserCommand::ClearFaults,
        FaultRequest::Undo(UndoTarget::Pause(node)) => UserCommand::Resume(node),
        _ => return None,
    })
}

fn from_run(request: RunRequest) -> Option<UserCommand> {
    Some(match request {
        RunRequest::ToggleTraffic => UserCommand::ToggleTraffic,
        RunRequest::SavePreset(None) => UserCommand::SavePreset,
        RunRequest::SaveChains => UserCommand::SaveChains,
        RunRequest::RestoreChains(number) => UserCommand::RestoreChains(number),
        RunRequest::Topology(topology) => UserCommand::Topology(topology),
        RunRequest::Dismiss(node) => UserCommand::Dismiss(node),
        _ => return None,
    })
}
