//! Starts, serves and stops a cluster in its session.

use super::ClusterSettings;
use super::listener::ClusterListener;
use super::plan::ClusterPlan;
use super::site::Site;
use super::verdict::RunResult;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::{self, RpcServer};
use crate::session::invitation::Invitation;
use crate::session::rpc::start_for_cluster;
use crate::session::{RunClock, Session};
use crate::shutdown::{Reason, Shutdown};
use rumormill_scenario::preset::TimelineEntry;
use rumormill_scenario::run::SavePreset;
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use rumormill_scenario::{Backend, CommandRequest, Preset, ScenarioRunner, Speed, save_preset, supported_controls};
use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

pub(super) struct RunningCluster {
    backend: Box<dyn Backend>,
    session: Session,
    /// `None` for a simulation, which no other node can join.
    invitation: Option<Invitation>,
    rpc: Option<RpcServer>,
    /// From the dashboard and the RPC server.
    commands: Receiver<CommandRequest>,
}

impl RunningCluster {
    /// Opens the session, and starts the RPC server and the display. `preset` is the one from which the backend was created.
    pub(super) fn start(
        settings: &ClusterSettings<'_>,
        plan: &ClusterPlan<'_>,
        preset: &Preset,
        site: &Site,
        backend: Box<dyn Backend>,
        shutdown: &Shutdown,
    ) -> Result<Self, CliError> {
        let invitation = backend.start_ms().and_then(|start_ms| Invitation::new(preset, start_ms, site.path()));
        let mut session = open_session(plan, backend.as_ref(), invitation.as_ref())?;

        let (sender, commands) = channel();
        let rpc = start_rpc(settings, site, backend.as_ref(), &session, sender.clone())?;

        let controls = supported_controls(plan.preset.engine, settings.readonly);
        // The run may have ended already.
        let on_command = move |command: UserCommand| drop(sender.send(command.into()));
        session.show(&plan.session, controls, on_command, shutdown.clone())?;

        Ok(Self { backend, session, invitation, rpc, commands })
    }

    /// Has the runner start the nodes, play the scenario and take commands, until the end or the shutdown.
    pub(super) fn serve(&mut self, plan: &ClusterPlan<'_>, site: &Site, shutdown: &Shutdown) -> RunResult {
        let mut sinks = self.session.outputs.sinks();
        sinks.extend(self.invitation.as_ref().map(Invitation::sink));
        let listener = Arc::new(ClusterListener::new(plan, Arc::clone(&self.session.outputs), shutdown));
        let save = saver(plan, &self.session);

        let mut runner = ScenarioRunner::new(self.backend.as_mut(), &plan.scenario, plan.runner.clone(), sinks, listener, save);
        if let Some(directory) = site.directory.clone() {
            runner.keep_network(site.earlier_network(), move |network| {
                directory.update(|description| description.network = Some(network.clone()))
            });
        }

        let (outcome, checker, _) = runner.run(&self.commands, &shutdown.flag);
        if outcome.has_verdict {
            shutdown.trigger(Reason::TimeUp);
        }
        RunResult { outcome, checker }
    }

    /// Returns the last state that the dashboard has shown.
    pub(super) fn stop(mut self) -> Option<Arc<Snapshot>> {
        if let Some(server) = self.rpc {
            server.stop();
        }
        self.backend.stop();

        let end = self.session.info.start + self.backend.elapsed();
        self.session.close(end)
    }
}

/// Also tells the user how another node can join.
fn open_session(plan: &ClusterPlan<'_>, backend: &dyn Backend, invitation: Option<&Invitation>) -> Result<Session, CliError> {
    let start = backend.start_time();
    let mut info = plan.run_info(start);

    if let Some(text) = invitation.map(Invitation::text) {
        if plan.session.has_dashboard() {
            info.about = format!("{}\n{text}", info.about);
        } else if std::io::stderr().is_terminal() {
            write_stderr(format_args!("{text}"));
        }
    }

    Session::open(&plan.session, info, RunClock::starting_at(start), |_| {})
}

fn start_rpc(
    settings: &ClusterSettings<'_>,
    site: &Site,
    backend: &dyn Backend,
    session: &Session,
    commands: Sender<CommandRequest>,
) -> Result<Option<RpcServer>, CliError> {
    let Some((server, run)) = settings.rpc.zip(session.outputs.state.clone()) else { return Ok(None) };

    let context = rpc::Context {
        run,
        nodes: backend.clients(),
        // The run may have ended already.
        commands: Some(Box::new(move |request| drop(commands.send(request)))),
        set_log_level: None,
        is_readonly: settings.readonly,
    };
    start_for_cluster(server, site.first_port, site.path(), context, session.info.start)
}

/// What `:save` does: it writes the preset with the user's changes to the current directory. A simulation keeps its current speed,
/// unless that has no limit.
fn saver(plan: &ClusterPlan<'_>, session: &Session) -> SavePreset {
    let original = plan.preset.clone();
    let simulation = if plan.is_simulation() { session.outputs.state.clone() } else { None };

    Box::new(move |changes: &[TimelineEntry]| {
        let mut preset = original.clone();
        if let Some(run) = &simulation {
            let speed = Speed::new(run.snapshot().clock.speed_percent);
            if speed != Speed::FULL && speed != preset.dashboard_speed() {
                preset.speed = Some(f64::from(speed.percent()) / 100.0);
            }
        }
        save_preset(&preset, changes, &std::env::current_dir().unwrap_or_default())
    })
}
