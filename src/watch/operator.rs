//! The session of an operator, who watches running nodes.

use super::dashboard::{RemoteNodes, Watch, pass_on};
use super::remote::own_nodes;
use crate::error::CliError;
use crate::output::{report, write_stderr};
use crate::session::{RunClock, Session, SessionPlan, signals};
use crate::shutdown::Shutdown;
use rumormill_scenario::class::Aggregator;
use rumormill_scenario::state::model::{Host, RunKind};
use rumormill_scenario::state::{RunInfo, tee};
use rumormill_scenario::system_time;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Follows the given nodes, or else all of the user's nodes on this machine, until the shutdown.
pub(crate) async fn run(watch: &Watch<'_>, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    signals::listen(shutdown.clone())?;
    watch.check_files()?;

    let info = RunInfo {
        title: "watch".to_owned(),
        start: system_time(),
        speed_percent: 100,
        kind: RunKind::Watch,
        ..RunInfo::default()
    };
    let plan = SessionPlan::new(watch.display, watch.record);
    let mut session = Session::open(&plan, info, RunClock::default(), |_| {})?;
    let outputs = Arc::clone(&session.outputs);
    let events = tee(outputs.sinks());
    let aggregator = Aggregator::new(move |record| pass_on(record, &events, &outputs), 0, system_time);

    let finds_nodes = watch.nodes.is_empty();
    let names = if finds_nodes { own_nodes() } else { watch.nodes.to_vec() };
    if names.is_empty() && !plan.has_dashboard() {
        write_stderr(format_args!("no node of yours runs on this machine yet: start one with `rumormill node`"));
    }
    let host = Host::watch(finds_nodes || names.len() > 1);
    let mut remote = RemoteNodes::new(host, names, watch.token.clone(), aggregator);

    let (sender, mut commands) = mpsc::unbounded_channel();
    // A command can arrive after the run has ended.
    session.show(&plan, host, move |command| drop(sender.send(command)), shutdown.clone())?;
    remote.follow();
    if finds_nodes {
        remote.follow_new();
    }

    let mut shut_down = pin!(shutdown.wait());
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => break reason,
            Some(command) = commands.recv() => remote.send(command, Arc::clone(&session.outputs)),
        }
    };

    if let Some(last) = session.close(system_time()) {
        report::print_summary(&last, None, watch.record);
    }
    Ok(reason.exit_code())
}
