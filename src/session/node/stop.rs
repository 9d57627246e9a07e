//! Stops a node, and then the consumers of its events, so that they get the last ones.

use super::open::NodeSession;
use super::plan::StartPlan;
use super::start::RunningNode;
use crate::local::stop_request;
use crate::output::report;
use crate::rpc;
use crate::session::summary;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::net::StopError;
use rumormill_scenario::run::system_time;
use rumormill_scenario::values::shell;

/// Stops a node, its RPC server and its outputs, and prints a summary. Fails if the node could not
/// store its last changes.
pub(super) async fn stop(
    plan: &StartPlan<'_>,
    running: RunningNode,
    mut session: NodeSession,
    shutdown: &Shutdown,
) -> Result<(), StopError> {
    // Build the summary first, because the node's peers are gone once it has stopped.
    let summary = summary(plan, &running, &session, shutdown);

    // Remove the server's files before the node releases its data directory, which another node may
    // then take.
    if let Some(server) = &running.rpc {
        server.withdraw();
    }

    let last_commit = running.node.stop().await;
    if let Err(error) = &last_commit {
        stop_request::note_unsaved(error.to_string());
    }

    let failure = match (shutdown.failure(), &last_commit) {
        (Some(cause), _) => Some(cause.to_owned()),
        (None, Err(error)) => Some(error.to_string()),
        (None, Ok(())) => None,
    };
    session.end_journal(failure);

    if let Some(server) = running.rpc {
        if session.shared.outputs.state.as_ref().is_some_and(|run| run.flush()) {
            // Give the last event time to reach the subscribers, which need it to tell a clean stop
            // from a crash.
            tokio::time::sleep(rpc::limits::CLOSE_TIMEOUT).await;
        }
        server.stop();
    }

    if let Some(last) = session.shared.close(system_time()) {
        let log_directory = session.log.as_ref().map(|log| log.directory.as_path());
        report::print_summary(&last, log_directory, plan.session.record);
    }
    if let Some(summary) = summary {
        report::print_after_log(&summary, plan.session.record);
    }
    last_commit
}

/// Returns a summary of the run and what to try next, if the log was printed only for lack of a
/// terminal.
fn summary(
    plan: &StartPlan<'_>,
    running: &RunningNode,
    session: &NodeSession,
    shutdown: &Shutdown,
) -> Option<String> {
    if !plan.session.ends_with_summary(shutdown) {
        return None;
    }

    let end = if shutdown.reason() == Some(ShutdownReason::Signal) {
        "it was stopped"
    } else {
        "it failed"
    };
    let mut text = summary::of_node(session.shared.outputs.state.as_deref()?, end)?;
    if let Some(log) = &session.log {
        text.push_str(&format!("\nIts log is in {}.", log.directory.display()));
    }

    text.push_str("\n\nNext, run it in a terminal to see the dashboard.");
    if running.rpc.is_some() && plan.listen.port() != 0 {
        text.push_str(&format!(
            "\nOr start it again, and check on it from elsewhere: {} status {}",
            shell::program(),
            plan.listen.port()
        ));
    }
    Some(text)
}
