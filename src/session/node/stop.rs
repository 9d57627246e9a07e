//! Stops a node, and then all that follow it, so that they get its last events.

use super::open::NodeSession;
use super::plan::StartPlan;
use super::start::RunningNode;
use crate::output::report;
use crate::rpc;
use crate::session::stop_request;
use crate::shutdown::Shutdown;
use rumormill_node::net::StopError;
use rumormill_scenario::system_time;

/// Fails if the node could not store its last changes.
pub(super) async fn stop(
    plan: &StartPlan<'_>,
    running: RunningNode,
    mut session: NodeSession,
    shutdown: &Shutdown,
) -> Result<(), StopError> {
    // The files of the server are in the data directory, which another node can take once this one has stopped.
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
            // Watchers tell a clean stop from a crash by the last event.
            tokio::time::sleep(rpc::limits::CLOSE_TIMEOUT).await;
        }
        server.stop();
    }

    if let Some(last) = session.shared.close(system_time()) {
        let log_directory = session.log.as_ref().map(|log| log.directory.as_path());
        report::print_summary(&last, log_directory, plan.session.record);
    }
    last_commit
}
