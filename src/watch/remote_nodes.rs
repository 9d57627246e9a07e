//! The nodes that a session of `rumormill watch` follows and controls over RPC.

use super::commands::WatchHost;
use super::remote::follow_new;
use super::{NodeCommands, conversation, follow};
use crate::session::Outputs;
use rumormill_node::proto::EventSink;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::state::control::{Host, HostCommand, PlaybackRequest};
use rumormill_scenario::state::{ConversationReader, Record};
use std::sync::Arc;
use tokio::task::AbortHandle;

/// The nodes in other processes that a session follows and controls over RPC.
pub(super) struct RemoteNodes {
    host: Host,
    names: Vec<String>,
    token: Option<String>,
    aggregator: Aggregator,
    commands: NodeCommands,
    /// The task that polls the messages of the link that is on the screen.
    listening: Option<AbortHandle>,
}

impl RemoteNodes {
    /// Creates the set of watched nodes. Each gets its row at once, because the tasks that follow
    /// them start in any order.
    pub(super) fn new(
        host: Host,
        names: Vec<String>,
        token: Option<String>,
        aggregator: Aggregator,
    ) -> Self {
        for name in &names {
            aggregator.add(&SourceName::Server(name.clone()));
        }
        Self { host, names, token, aggregator, commands: NodeCommands::default(), listening: None }
    }

    pub(super) fn follow(&self) {
        for name in &self.names {
            tokio::spawn(follow(
                name.clone(),
                self.token.clone(),
                self.aggregator.clone(),
                self.commands.clone(),
            ));
        }
    }

    /// Starts a task that finds and follows the user's nodes that start on this machine later.
    pub(super) fn follow_new(&self) {
        let known = self.names.iter().cloned().collect();
        tokio::spawn(follow_new(
            known,
            self.token.clone(),
            self.aggregator.clone(),
            self.commands.clone(),
        ));
    }

    /// Runs a command in the background, so that a slow node doesn't hold up the next one.
    pub(super) fn send(&mut self, command: HostCommand, outputs: Arc<Outputs>) {
        if let HostCommand::Playback(PlaybackRequest::Listen(link)) = command {
            return self.listen(link, outputs);
        }

        let host = WatchHost {
            host: self.host,
            commands: self.commands.clone(),
            aggregator: self.aggregator.clone(),
            outputs,
        };
        tokio::spawn(async move {
            if let Some(answer) = host.perform(&command).await {
                host.outputs.answer(answer);
            }
        });
    }

    fn listen(&mut self, link: Option<(u32, String)>, outputs: Arc<Outputs>) {
        if let Some(task) = self.listening.take() {
            task.abort();
        }
        if let Some((node, peer)) = link {
            let reader = ConversationReader::new(node, peer);
            let following = conversation::follow(
                reader,
                self.commands.clone(),
                self.aggregator.clone(),
                outputs,
            );
            self.listening = Some(tokio::spawn(following).abort_handle());
        }
    }
}

/// Forwards a record from a watched node to the session: a node event goes to `events`, and a run
/// event to `outputs`.
pub(super) fn pass_on(record: Record, events: &EventSink, outputs: &Outputs) {
    match record {
        Record::Event(event) => events(event),
        Record::Control { at, control } => outputs.control_at(at, control),
    }
}
