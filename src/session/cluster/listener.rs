//! Passes what happens in a run to the dashboard, the recording and the terminal.

use super::plan::ClusterPlan;
use crate::output::write_stderr;
use crate::session::Outputs;
use crate::shutdown::Shutdown;
use rumormill_node::proto::Time;
use rumormill_scenario::Outcome;
use rumormill_scenario::run::RunListener;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::control::HostReport;
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::values::format_duration;
use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

pub(super) struct ClusterListener {
    outputs: Arc<Outputs>,
    records_state: bool,
    names: Vec<String>,
    has_dashboard: bool,
    show_progress: bool,
    shutdown: Arc<AtomicBool>,
}

impl ClusterListener {
    pub(super) fn new(plan: &ClusterPlan<'_>, outputs: Arc<Outputs>, shutdown: &Shutdown) -> Self {
        // Show progress only if the lines go to a file or a pipe, so that the terminal would
        // otherwise stay blank.
        let is_terminal_idle = !std::io::stdout().is_terminal() && std::io::stderr().is_terminal();
        Self {
            outputs,
            records_state: plan.session.records_state(),
            names: (0..plan.preset.nodes.count).map(|node| plan.preset.node_name(node)).collect(),
            has_dashboard: plan.session.has_dashboard(),
            show_progress: plan.is_simulation() && is_terminal_idle,
            shutdown: Arc::clone(&shutdown.flag),
        }
    }
}

impl RunListener for ClusterListener {
    fn follows_expectations(&self) -> bool {
        self.records_state
    }

    fn follows_faults(&self) -> bool {
        self.records_state
    }

    fn control(&self, at: Time, control: RunEvent) {
        self.outputs.control_at(at, control);
    }

    fn report(&self, report: HostReport) {
        self.outputs.report(report);
    }

    fn set_time(&self, now: Time, lag: Duration) {
        self.outputs.clock.set(now, lag);
    }

    fn wait_until_caught_up(&self) {
        self.outputs.wait_until_caught_up(&self.shutdown);
    }

    fn progress(&self, so_far: &Outcome, end: Option<Duration>) {
        if !self.show_progress {
            return;
        }
        let whole_seconds = |time: Duration| format_duration(Duration::from_secs(time.as_secs()));
        let end = end.map_or_else(String::new, |end| format!(" of {}", whole_seconds(end)));
        let [met, missed, pending] =
            [Verdict::Met, Verdict::Missed, Verdict::Pending].map(|verdict| so_far.count(verdict));
        write_stderr(format_args!(
            "{}{end}: {}; {met} met, {missed} missed, {pending} pending",
            whole_seconds(so_far.elapsed),
            so_far.tips.summary()
        ));
    }

    fn on_failed_run_kept(&self, outcome: &Outcome) {
        if self.has_dashboard {
            let text = "the run failed; --keep leaves the nodes running until you quit".to_owned();
            return self.outputs.control(RunEvent::Notice { text });
        }
        let missed = outcome.lines.iter().filter(|line| line.verdict == Verdict::Missed);
        let missed: Vec<_> =
            missed.map(|line| format!("missed: {} ({})", line.text, line.measured)).collect();
        let reason =
            if missed.is_empty() { outcome.tips.describe(&self.names) } else { missed.join("; ") };
        write_stderr(format_args!(
            "the run failed: {reason}\n--keep leaves the nodes running. Press Ctrl-C, or send \
             SIGTERM to process {}, to stop them and print the report",
            std::process::id()
        ));
    }
}
