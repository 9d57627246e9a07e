//! The functions that take a released command. Each one converts it, and passes it on.

use super::commands::{RunCommand, UserCommand};
use crate::preset::EngineKind;
use crate::recording::{Player, RecordingError};
use crate::run::node_requests::Step;
use crate::run::{CommandRequest, LiveSimulation};
use crate::state::model::{Abilities, Answer, Host, HostCommand, Refusal, UndoTarget};
use rumormill_node::proto::Command;
use std::net::SocketAddr;
use tokio::sync::oneshot;

fn in_words(command: &HostCommand, answer: Answer) -> Result<String, String> {
    match answer {
        Ok(receipt) => Ok(receipt.text),
        // Clearing an empty list of faults counts as a success, because programs rely on that.
        Err(Refusal::Needless(text)) if *command == HostCommand::undo(UndoTarget::AllFaults) => {
            Ok(text)
        }
        Err(refusal) => Err(refusal.to_string()),
    }
}

impl CommandRequest {
    /// Creates a request for a [`UserCommand`], with a channel for the reply, which says what was
    /// done or why it was not.
    pub fn with_reply(command: UserCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        Self::awaited(command.into())
    }

    /// Creates a request for a [`RunCommand`], with a channel for the reply, which says what was
    /// done or why it was not.
    pub fn awaited(command: RunCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        let (reply, result) = oneshot::channel();
        let command = HostCommand::from(command);
        // A failed send is ignored, because the caller may have stopped waiting.
        let request = Self::answering(command.clone(), move |answer| {
            drop(reply.send(in_words(&command, answer)))
        });
        (request, result)
    }
}

impl From<UserCommand> for CommandRequest {
    fn from(command: UserCommand) -> Self {
        HostCommand::from(command).into()
    }
}

impl From<RunCommand> for CommandRequest {
    fn from(command: RunCommand) -> Self {
        HostCommand::from(command).into()
    }
}

impl LiveSimulation {
    /// Carries out a [`RunCommand`] in the simulation.
    pub fn execute(&mut self, command: RunCommand) {
        self.perform(command.into());
    }

    pub fn command(&mut self, command: UserCommand) {
        self.perform(command.into());
    }
}

impl Player {
    /// Applies a user's command, such as a pause or a seek, to the replay.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn handle(&mut self, command: &UserCommand) -> Result<(), RecordingError> {
        self.perform(&command.clone().into())
    }
}

#[cfg(feature = "tcp")]
impl crate::class::Class {
    /// Carries out a command of the teacher's. Returns what was done or why it was not, or `None`
    /// if the command does not concern the members.
    pub fn run(
        &mut self,
        command: &UserCommand,
        snapshot: &crate::state::model::Snapshot,
        now: rumormill_node::proto::Time,
    ) -> Option<Result<String, String>> {
        let command = HostCommand::from(command.clone());
        let answer = self.perform(&command, snapshot, now)?;
        Some(in_words(&command, answer))
    }
}

/// A dashboard command about a node's peers, translated for the node.
pub struct NodeCommand {
    pub node: u32,
    pub command: Command,
    /// A phrase for what the node does, to be shown after its name: `connects to 127.0.0.1:8081`.
    pub description: String,
}

/// Translates a dashboard command if it is about a node's peers. `address` returns where a node of
/// this cluster listens.
///
/// # Errors
/// A message for the user, if an address or id is invalid.
pub fn node_command(
    command: &UserCommand,
    address: impl Fn(u32) -> Option<SocketAddr>,
) -> Option<Result<NodeCommand, String>> {
    let HostCommand::Node(node, request) = command.clone().into() else { return None };
    Some(match Step::of(&request, &address, false) {
        Ok(Step::Send(translation)) => Ok(NodeCommand {
            node,
            command: translation.command,
            description: translation.description,
        }),
        Ok(Step::Mine(_) | Step::SwitchMining(_)) => return None,
        Err(reason) => Err(reason),
    })
}

/// Returns the commands that a run on this engine supports.
pub fn supported_controls(engine: EngineKind, readonly: bool) -> Abilities {
    Host::cluster(engine, readonly).abilities
}
