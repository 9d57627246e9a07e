//! What the two sessions of `rumormill watch` have in common: their arguments, and the nodes that
//! they follow over RPC.

use super::commands::WatchHost;
use super::remote::follow_new;
use super::{NodeCommands, conversation, follow};
use crate::error::CliError;
use crate::output::guard::{Files, Force};
use crate::output::report::ReportArguments;
use crate::session::Outputs;
use crate::session::display::DisplayArguments;
use rumormill_node::proto::EventSink;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::state::model::{ClassTopology, Host, HostCommand, PlaybackRequest};
use rumormill_scenario::state::{ConversationReader, Record};
use std::path::Path;
use std::sync::Arc;
use tokio::task::AbortHandle;

/// The settings of a `rumormill watch` session. The arguments with the same names describe the
/// fields.
pub(crate) struct Watch<'a> {
    pub nodes: &'a [String],
    pub token: Option<String>,
    pub name: &'a str,
    pub topology: ClassTopology,
    pub page: Option<&'a Path>,
    /// Other web origins whose pages may join the class.
    pub origins: &'a [String],
    pub record: Option<&'a Path>,
    pub report: Option<&'a Path>,
    pub token_file: Option<&'a Path>,
    pub force: Force,
    pub display: &'a DisplayArguments,
}

impl Watch<'_> {
    /// Checks that no output would overwrite a file that matters.
    pub(super) fn check_files(&self) -> Result<ReportArguments, CliError> {
        let reports = ReportArguments::of_class(self.report.map(Path::to_owned), self.force);
        reports.check(Files::default().reads(self.token_file).writes("--record", self.record))?;
        Ok(reports)
    }
}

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

/// Passes a record of a followed node on to the session.
pub(super) fn pass_on(record: Record, events: &EventSink, outputs: &Outputs) {
    match record {
        Record::Event(event) => events(event),
        Record::Control { at, control } => outputs.control_at(at, control),
    }
}
