//! The session of an operator, who watches running nodes.

use super::remote::{SEARCH_INTERVAL, own_nodes};
use super::remote_nodes::{RemoteNodes, pass_on};
use super::settings::WatchSettings;
use crate::error::CliError;
use crate::local::unreachable::Unreachable;
use crate::output::{report, write_stderr};
use crate::session::{RunClock, Session, SessionPlan, signals, summary};
use crate::shutdown::Shutdown;
use crate::timer;
use rumormill_scenario::class::Aggregator;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::control::Host;
use rumormill_scenario::state::{RunInfo, RunKind, tee};
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// Follows the given nodes, or else all of the user's nodes on this machine, until the shutdown.
pub(crate) async fn run(
    watch: &WatchSettings<'_>,
    shutdown: Shutdown,
) -> Result<ExitCode, CliError> {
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
    let plan = SessionPlan { has_state_readers: plan.falls_back_to_log(), ..plan };
    let mut session = Session::open(&plan, info, RunClock::default(), |_| {})?;
    let outputs = Arc::clone(&session.outputs);
    let events = tee(outputs.sinks());
    let aggregator =
        Aggregator::new(move |record| pass_on(record, &events, &outputs), 0, system_time);

    let finds_nodes = watch.nodes.is_empty();
    let names = if finds_nodes { own_nodes() } else { watch.nodes.to_vec() };
    if names.is_empty() && !plan.has_dashboard() && Unreachable::serverless_clusters().is_empty() {
        write_stderr(format_args!(
            "no node of yours runs on this machine yet: start one with `rumormill node`"
        ));
    }
    let host = Host::watch(finds_nodes || names.len() > 1);
    let mut remote = RemoteNodes::new(host, names, watch.token.clone(), aggregator);

    let (sender, mut commands) = mpsc::unbounded_channel();
    // Sending fails if the run has ended already, which is harmless.
    session.show(&plan, host, move |command| drop(sender.send(command)), shutdown.clone())?;
    remote.follow();
    if finds_nodes {
        remote.follow_new();
    }

    let mut shut_down = pin!(shutdown.wait());
    let mut search = timer::every(SEARCH_INTERVAL, Instant::now());
    let mut unreachable = Vec::new();
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => break reason,
            Some(command) = commands.recv() => remote.send(command, Arc::clone(&session.outputs)),
            _ = search.tick(), if finds_nodes => {
                report_unreachable(&mut unreachable, &plan, &session);
            }
        }
    };

    let summary = if plan.ends_with_summary(&shutdown) {
        session.outputs.state.as_deref().and_then(summary::of_watch)
    } else {
        None
    };
    if let Some(last) = session.close(system_time()) {
        report::print_summary(&last, None, watch.record);
    }
    if let Some(summary) = summary {
        let advice = "Next, run `rumormill watch` in a terminal to see the dashboard.";
        report::print_after_log(&format!("{summary}\n\n{advice}"), watch.record);
    }
    Ok(reason.exit_code())
}

/// Tells the user about the clusters that can't be watched because they have no RPC server. `known`
/// holds the warnings from the previous call, which aren't repeated.
fn report_unreachable(known: &mut Vec<String>, plan: &SessionPlan<'_>, session: &Session) {
    let sentences: Vec<String> =
        Unreachable::serverless_clusters().iter().map(Unreachable::to_string).collect();
    if sentences == *known {
        return;
    }

    let dashboard = if plan.has_dashboard() { session.outputs.state.as_deref() } else { None };
    if let Some(run) = dashboard {
        run.set_unreachable(sentences.clone());
    }
    for sentence in sentences.iter().filter(|sentence| !known.contains(sentence)) {
        match dashboard {
            Some(run) => run.warn("watch", sentence.clone()),
            None => write_stderr(format_args!("warning: {sentence}")),
        }
    }
    *known = sentences;
}
