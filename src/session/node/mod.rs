//! Runs a single node. [`run_steps`] lists the steps, and each has a file.

pub(crate) mod commands;
mod failures;
mod guest_directory;
mod join_hints;
mod open;
mod plan;
pub(crate) mod practice;
mod sample_payments;
mod serve;
mod start;
mod stop;

use super::display::DisplayArguments;
use super::situation::SituationArguments;
use super::{SessionPlan, invitation, signals, start_runtime, thread_count};
use crate::config::{Configuration, NodeSettings};
use crate::error::CliError;
use crate::shutdown::{Shutdown, ShutdownReason};
use open::Home;
use plan::{Location, NodeKind, StartPlan};
use rumormill_node::chain::NodeId;
use rumormill_node::net::StopError;
use rumormill_node::proto::ProtocolFactories;
use std::path::PathBuf;
use std::process::ExitCode;

/// What concerns only this run of a node, and is no part of its configuration.
#[derive(Debug, clap::Args)]
pub(crate) struct RunArguments {
    /// Record the run to a new file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Send peers this many automatic payments a second, as long as the node has more than 10
    /// coins. Press T on the dashboard to start or stop them
    #[arg(
        long,
        value_name = "RATE",
        value_parser = sample_payments::parse_rate,
        allow_negative_numbers = true
    )]
    traffic: Option<f64>,
    /// Join a cluster that runs on sockets. Give its data directory or process id, as shown on its
    /// dashboard. Without --data-dir, the node keeps everything in memory
    #[arg(long, value_name = "DIR|PID")]
    cluster: Option<PathBuf>,
    #[command(flatten)]
    pub display: DisplayArguments,
}

/// The custom protocols that a node runs, with the values of `--members` and `--param` that are
/// passed to them.
pub(crate) struct NodeProtocols<'a> {
    pub factories: ProtocolFactories,
    pub situation: &'a SituationArguments,
}

/// Runs the node until the shutdown.
pub(crate) fn run(
    configuration: &Configuration,
    arguments: &RunArguments,
    protocols: NodeProtocols<'_>,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    arguments.display.check()?;
    let runtime = start_runtime(thread_count())?;
    let result = runtime.block_on(run_steps(configuration, arguments, protocols, shutdown));
    // Don't wait for a database that is still being opened or repaired. It survives that as it
    // survives a kill.
    runtime.shutdown_background();
    result
}

async fn run_steps(
    configuration: &Configuration,
    arguments: &RunArguments,
    protocols: NodeProtocols<'_>,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    signals::listen(shutdown.clone())?;

    let kind = match &arguments.cluster {
        Some(cluster) => NodeKind::InCluster(invitation::accept(cluster)?),
        None => NodeKind::Standalone,
    };
    let session = SessionPlan::new(&arguments.display, arguments.record.as_deref());
    let plan = StartPlan::new(configuration, kind, session);

    let (home, mut session) = open::open(&plan, shutdown)?;

    let starting = start::start(&plan, home, protocols, &mut session, shutdown);
    let mut running = match unless_shut_down(shutdown, starting).await {
        Some(Ok(running)) => running,
        Some(Err(error)) => {
            session.end_journal(Some(error.to_string()));
            session.shared.outputs.discard_recording();
            return Err(error);
        }
        None => return Ok(shutdown.reason().map_or(ExitCode::SUCCESS, ShutdownReason::exit_code)),
    };

    let outputs = &session.shared.outputs;
    let cluster = arguments.cluster.as_deref();
    let join_hints = join_hints::keep_current(
        &plan,
        &configuration.settings,
        cluster,
        running.node.address(),
        outputs,
    );
    let reason = tokio::select! {
        never = join_hints, if plan.session.has_dashboard() => never,
        reason = serve::serve(&plan, arguments.traffic, &mut running, outputs, shutdown) => reason,
    };

    let last_commit = stop::stop(&plan, running, session, shutdown).await;
    exit_code(reason, last_commit)
}

fn exit_code(
    reason: ShutdownReason,
    last_commit: Result<(), StopError>,
) -> Result<ExitCode, CliError> {
    match last_commit {
        Ok(()) => Ok(reason.exit_code()),
        Err(error) => Err(CliError::Runtime(error.to_string())),
    }
}

/// Awaits `work` and returns its result, or `None` if the shutdown comes first.
async fn unless_shut_down<T>(shutdown: &Shutdown, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        _ = shutdown.wait() => None,
        result = work => Some(result),
    }
}

/// Returns the id of the node with these settings, creating its key if it has none.
pub(crate) fn stored_id(settings: &NodeSettings) -> Result<NodeId, CliError> {
    if settings.ephemeral {
        return Err(CliError::Usage(
            "--print-id: an ephemeral node has another id at each start. Omit --ephemeral"
                .to_owned(),
        ));
    }
    Ok(Home::open(&Location::of(settings))?.keys.node_id())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn shutdown_interrupts_a_slow_start() {
        let shutdown = Shutdown::new();
        shutdown.trigger(ShutdownReason::Signal);
        assert_eq!(unless_shut_down(&shutdown, std::future::pending::<()>()).await, None);
        assert_eq!(unless_shut_down(&Shutdown::new(), async { 7 }).await, Some(7));
    }

    #[test]
    fn failed_last_commit_is_an_error() {
        assert!(exit_code(ShutdownReason::Signal, Ok(())).is_ok());
        let error =
            exit_code(ShutdownReason::Signal, Err(StopError::new("no space left"))).unwrap_err();
        assert_eq!(error.exit_code(), ExitCode::from(1));
        assert!(error.to_string().contains("no space left"), "{error}");
    }
}
