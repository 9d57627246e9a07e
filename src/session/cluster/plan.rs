//! Turns a cluster's settings and preset into a plan, without any I/O.

use super::ClusterSettings;
use crate::output::stdio::Backpressure;
use crate::session::SessionPlan;
use crate::session::cluster_directory::for_later_runs;
use rumormill_node::proto::Time;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{EngineKind, Plan};
use rumormill_scenario::run::{Readers, RunSettings};
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Format, RunInfo};
use rumormill_scenario::values::Speed;
use rumormill_ui::Switching;

pub(crate) struct ClusterPlan<'a> {
    /// The preset as this run plays it.
    pub preset: Preset,
    /// The scenario's plan: what happens during the run, and what is expected of it.
    pub scenario: Plan,
    /// The runner's settings, such as the speed of the run and when it ends.
    pub run_settings: RunSettings,
    pub session: SessionPlan<'a>,
    /// Whether the user is only playing: the run has a dashboard, and no verdict was asked for.
    /// A built-in preset's expectations are then hidden, but a miss still fails the run.
    pub is_free_play: bool,
}

impl<'a> ClusterPlan<'a> {
    pub(super) fn first_run(settings: &ClusterSettings<'a>, preset: &Preset) -> Self {
        let session = SessionPlan {
            has_state_readers: settings.rpc.is_some(),
            backpressure: if preset.engine == EngineKind::Simulation {
                Backpressure::Wait
            } else {
                Backpressure::Drop
            },
            is_unattended: settings.duration.is_some(),
            switching: switching(settings),
            ..settings.session
        };
        let readers = Readers {
            observers: session.reads_traffic() || session.display.line_level() > LogLevel::Info,
            lines: !session.has_dashboard(),
            charts: settings.reports.has_report(),
        };

        let scenario = scenario(settings, preset);
        let run_settings = if session.has_dashboard() {
            on_dashboard(settings, preset, &scenario)
        } else {
            headless(settings, preset, &scenario)
        };
        let wants_verdict =
            settings.duration.is_some() || settings.keep || settings.reports.has_files();
        let is_free_play = session.has_dashboard() && !wants_verdict;
        Self {
            preset: preset.clone(),
            scenario,
            run_settings: RunSettings { readers, ..run_settings },
            session,
            is_free_play,
        }
    }

    /// Plans a run that resumes from a data directory, without the timeline and the expectations of
    /// the first run.
    pub(super) fn later_run(settings: &ClusterSettings<'a>, preset: &Preset) -> Self {
        let mut plan = Self::first_run(settings, &for_later_runs(preset));
        // A resumed chain already has blocks to show, so no node has to mine a first one early.
        plan.scenario.first_miner = None;
        plan
    }

    /// Plans one of the runs of `--seeds`, which has no dashboard, even on a terminal.
    pub(crate) fn for_seed(settings: &ClusterSettings<'a>, preset: Preset) -> Self {
        let readers = Readers { charts: settings.reports.has_report(), ..Readers::default() };
        let scenario = scenario(settings, &preset);
        let run_settings = RunSettings { readers, ..headless(settings, &preset, &scenario) };
        Self { preset, scenario, run_settings, session: settings.session, is_free_play: false }
    }

    pub(super) fn is_simulation(&self) -> bool {
        self.preset.engine == EngineKind::Simulation
    }

    pub(super) fn run_info(&self, start: Time) -> RunInfo {
        let speed = if self.is_simulation() { self.run_settings.speed } else { Speed::REAL };
        RunInfo::new(&self.preset, self.scenario.count, start, speed)
    }
}

/// Returns whether the user may switch to another preset. That is refused while the run has a
/// result to produce or a data directory to keep.
fn switching(settings: &ClusterSettings<'_>) -> Switching {
    if settings.data_dir.is_some() {
        Switching::Refused(
            "can't switch presets, because this cluster has a data directory. Quit first",
        )
    } else if settings.session.record.is_some() {
        Switching::Refused("can't switch presets, because this run is being recorded. Quit first")
    } else if settings.reports.has_files() {
        Switching::Refused("can't switch presets, because this run writes a report. Quit first")
    } else if settings.duration.is_some() {
        Switching::Refused("can't switch presets, because this run ends with a verdict. Quit first")
    } else {
        Switching::Allowed
    }
}

fn scenario(settings: &ClusterSettings<'_>, preset: &Preset) -> Plan {
    let mut scenario = Plan::new(preset);
    settings.reports.prepare(&mut scenario, !settings.protocols.is_empty());
    scenario
}

/// Returns the settings for a run without a dashboard, which goes as fast as it can and ends with
/// its verdict.
fn headless(settings: &ClusterSettings<'_>, preset: &Preset, scenario: &Plan) -> RunSettings {
    // A cluster on sockets without expectations is a network to work with, so it runs until it is
    // stopped.
    let ends_by_itself =
        preset.engine == EngineKind::Simulation || !scenario.expectations.is_empty();
    let default_duration = ends_by_itself.then(|| scenario.default_duration());

    RunSettings {
        duration: settings.duration.or(scenario.duration).or(default_duration),
        end_after_verdict: true,
        speed: settings.speed.unwrap_or(Speed::FULL),
        pauses: false,
        allows_play: false,
        story_sets_speed: false,
        is_inspectable: settings.rpc.is_some(),
        keep_if_failed: settings.keep,
        readonly: settings.readonly,
        reports_memory: settings.reports.has_report()
            || settings.session.format == Some(Format::Json),
        readers: Readers::default(),
    }
}

/// Returns the settings for a run on a dashboard, which goes at a watchable speed and stays open
/// after its verdict unless `--duration` has asked for an end.
fn on_dashboard(settings: &ClusterSettings<'_>, preset: &Preset, scenario: &Plan) -> RunSettings {
    RunSettings {
        duration: settings.duration.or(scenario.duration),
        end_after_verdict: settings.duration.is_some(),
        speed: settings.speed.unwrap_or_else(|| preset.dashboard_speed()),
        pauses: true,
        allows_play: settings.duration.is_none() && !settings.reports.has_junit(),
        story_sets_speed: settings.speed.is_none(),
        is_inspectable: true,
        keep_if_failed: settings.keep,
        readonly: settings.readonly,
        reports_memory: settings.reports.has_report(),
        readers: Readers::default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local::description::PresetArguments;
    use crate::output::report::ReportArguments;
    use crate::protocol_program::Protocols;
    use crate::session::display::DisplayArguments;
    use clap::Parser;
    use rumormill_node::proto::ProtocolFactories;
    use std::time::Duration;

    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        display: DisplayArguments,
        #[command(flatten)]
        reports: ReportArguments,
    }

    /// Passes on the settings of `rumormill cluster` without arguments, with lines in this format
    /// or a dashboard.
    fn with_settings(format: Option<Format>, check: impl FnOnce(ClusterSettings<'_>)) {
        let arguments = Arguments::parse_from(["cluster"]);
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        check(ClusterSettings {
            protocols: &Protocols::of(ProtocolFactories::default()),
            runtime: runtime.handle(),
            processes: false,
            duration: None,
            speed: None,
            keep: false,
            rpc: None,
            data_dir: None,
            preset_arguments: &PresetArguments::default(),
            port: None,
            readonly: false,
            reports: &arguments.reports,
            session: SessionPlan { format, ..SessionPlan::new(&arguments.display, None) },
        });
    }

    fn demo() -> Preset {
        Preset::find("partition-heal").unwrap()
    }

    #[test]
    fn dashboard_waits_for_its_user_unless_there_is_a_duration() {
        with_settings(None, |settings| {
            let plan = ClusterPlan::first_run(&settings, &demo());
            assert_eq!(plan.run_settings.speed, demo().dashboard_speed());
            assert!(!plan.run_settings.end_after_verdict && !plan.session.is_unattended);

            let duration = Some(Duration::from_secs(5));
            let plan = ClusterPlan::first_run(&ClusterSettings { duration, ..settings }, &demo());
            assert_eq!(plan.run_settings.duration, duration);
            assert!(plan.run_settings.end_after_verdict && plan.session.is_unattended);
        });
    }

    #[test]
    fn seed_runs_at_full_speed_even_on_a_terminal() {
        with_settings(None, |settings| {
            let run_settings = ClusterPlan::for_seed(&settings, demo()).run_settings;
            assert_eq!(run_settings.speed, Speed::FULL);
            assert_eq!(run_settings.readers, Readers::default());
            assert!(run_settings.end_after_verdict && !run_settings.pauses);
        });
    }

    #[test]
    fn resumed_cluster_expects_nothing_and_runs_until_it_is_stopped() {
        let preset = Preset { engine: EngineKind::Sockets, ..demo() };
        with_settings(Some(Format::Plain), |settings| {
            let first = ClusterPlan::first_run(&settings, &preset);
            assert!(
                first.run_settings.duration.is_some() && !first.scenario.expectations.is_empty()
            );

            let later = ClusterPlan::later_run(&settings, &preset);
            assert_eq!(later.run_settings.duration, None);
            assert!(later.scenario.expectations.is_empty() && later.scenario.first_miner.is_none());
        });
    }
}
