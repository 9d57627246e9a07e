//! The functions that take a released command. Each one converts it, and passes it on.

use super::commands::{RunCommand, UserCommand};
use crate::recording::{Player, RecordingError};
use crate::run::{CommandRequest, LiveSimulation, NodeCommand};
use crate::state::model::{Answer, HostCommand};
use std::net::SocketAddr;
use tokio::sync::oneshot;

fn in_words(answer: Answer) -> Result<String, String> {
    answer.map(|receipt| receipt.text).map_err(|refusal| refusal.to_string())
}

impl CommandRequest {
    /// The reply says what was done, or why it was not.
    pub fn with_reply(command: UserCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        Self::awaited(command.into())
    }

    /// The same for any command.
    pub fn awaited(command: RunCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        let (reply, result) = oneshot::channel();
        // The caller may have given up.
        let request = Self::answering(command.into(), move |answer| drop(reply.send(in_words(answer))));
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
    /// Carries out any command.
    pub fn execute(&mut self, command: RunCommand) {
        self.perform(command.into());
    }

    pub fn command(&mut self, command: UserCommand) {
        self.perform(command.into());
    }
}

impl Player {
    /// Handles a command of the user.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn handle(&mut self, command: &UserCommand) -> Result<(), RecordingError> {
        self.perform(&command.clone().into())
    }
}

#[cfg(feature = "tcp")]
impl crate::class::Class {
    /// Carries out a command. Returns what was done, or why it was not; `None`: the command does not concern the members.
    pub fn run(
        &mut self,
        command: &UserCommand,
        snapshot: &crate::state::model::Snapshot,
        now: rumormill_node::proto::Time,
    ) -> Option<Result<String, String>> {
        self.perform(&command.clone().into(), snapshot, now).map(in_words)
    }
}

/// Translates a dashboard command if it is about a node's peers. `address` returns where a node of this cluster listens.
///
/// # Errors
/// A message for the user, if an address or id is invalid.
pub fn node_command(command: &UserCommand, address: impl Fn(u32) -> Option<SocketAddr>) -> Option<Result<NodeCommand, String>> {
    NodeCommand::of(&command.clone().into(), address)
}
