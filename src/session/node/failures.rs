//! Failures of a node's components, such as its log or its recording. The node runs without them,
//! and shows each as one of its problems.

use crate::output::write_stderr;
use crate::session::log::LogGuard;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Command;
use tokio::sync::oneshot;

/// The component name under which the node reports that log records are being lost.
pub(super) const LOG: &str = "log";

#[derive(Clone, Debug)]
pub(super) struct ComponentFailure {
    pub part: &'static str,
    pub error: String,
}

/// Collects component failures during startup, until there is a node to report them to.
#[derive(Default)]
pub(super) struct ComponentFailures {
    so_far: Vec<ComponentFailure>,
    recording: Option<oneshot::Receiver<String>>,
}

impl ComponentFailures {
    /// Records a component's failure, and prints it at once, because startup may not get far enough
    /// to report it.
    pub(super) fn add(&mut self, part: &'static str, error: String) {
        write_stderr(format_args!("warning: {error}"));
        self.so_far.push(ComponentFailure { part, error });
    }

    /// Returns the function to call if the recording ends early.
    pub(super) fn on_recording_failed(&mut self) -> impl FnOnce(&str) + Send + use<> {
        let (sender, receiver) = oneshot::channel();
        self.recording = Some(receiver);
        // Sending fails if the node has stopped already, which is harmless.
        move |error| drop(sender.send(error.to_owned()))
    }

    /// Reports the collected failures to the node, and spawns tasks that forward later failures of
    /// the recording and the log.
    pub(super) fn report_to(&mut self, node: &NodeClient, log: Option<&LogGuard>) {
        for ComponentFailure { part, error } in self.so_far.drain(..) {
            node.command(Command::Report { part: part.into(), error: Some(error) });
        }

        if let Some(recording) = self.recording.take() {
            let node = node.clone();
            tokio::spawn(async move {
                if let Ok(error) = recording.await {
                    node.command(Command::Report { part: "recording".into(), error: Some(error) });
                }
            });
        }

        if let Some(log) = log {
            let node = node.clone();
            let mut failure = log.failure.clone();
            tokio::spawn(async move {
                while failure.changed().await.is_ok() {
                    let error = failure.borrow_and_update().clone();
                    node.command(Command::Report { part: LOG.into(), error });
                }
            });
        }
    }
}
