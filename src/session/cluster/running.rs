//! Starts, serves and stops a cluster in its session.

use super::ClusterSettings;
use super::listener::ClusterListener;
use super::open::OpenCluster;
use super::plan::ClusterPlan;
use super::site::Site;
use super::verdict::EndedRun;
use crate::error::CliError;
use crate::local::{Listing, ServerlessCluster, stop_request};
use crate::output::write_stderr;
use crate::rpc::{self, RpcServer};
use crate::session::Session;
use crate::session::invitation::Invitation;
use crate::session::rpc::start_for_cluster;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_scenario::run::{CommandRequest, SavePreset, save_preset};
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::control::{Host, HostCommand};
use rumormill_scenario::{Backend, Scenario};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

pub(super) struct RunningCluster {
    backend: Box<dyn Backend>,
    session: Session,
    invitation: Option<Invitation>,
    rpc: Option<RpcServer>,
    /// The cluster's entry in the user's list of running servers, if it runs on sockets without an
    /// RPC server.
    _listing: Option<Listing>,
    /// The commands from the dashboard and the RPC server.
    commands: Receiver<CommandRequest>,
}

impl RunningCluster {
    /// Starts the RPC server and the display. The nodes follow in [`Self::serve`], because the
    /// scenario says when each one starts.
    pub(super) fn start(
        settings: &ClusterSettings<'_>,
        plan: &ClusterPlan<'_>,
        site: &Site,
        OpenCluster { backend, mut session, invitation }: OpenCluster,
        shutdown: &Shutdown,
    ) -> Result<Self, CliError> {
        let (sender, commands) = channel();
        let rpc = start_rpc(settings, plan, site, backend.as_ref(), &session, sender.clone())
            .inspect_err(|_| session.outputs.discard_recording())?;
        if let Some(server) = &rpc {
            stop_request::listen_in_list(server.listing(), shutdown.clone())?;
        }

        let mut listing = None;
        if rpc.is_none() && !plan.is_simulation() {
            let name = plan.preset.name.clone();
            listing =
                ServerlessCluster { name, process: std::process::id(), has_several_seeds: false }
                    .list();
        }

        if let Some(text) =
            site.directory.as_ref().and_then(|directory| directory.unintended_start())
        {
            warn(&session, text);
        }
        if let Err(error) = site.remember(settings.protocols.commands()) {
            warn(
                &session,
                format!("the cluster's --port and --protocol aren't saved yet: {error}"),
            );
        }

        if plan.session.falls_back_to_log() {
            write_stderr(format_args!(
                "hint: without a terminal, this prints the whole log. Add --brief for just the \
                 main events"
            ));
        }

        let host = Host::cluster(plan.preset.engine, settings.readonly);
        // Sending fails if the run has ended already, which is harmless.
        let on_command = move |command: HostCommand| drop(sender.send(command.into()));
        session.show(&plan.session, host, on_command, shutdown.clone())?;

        Ok(Self { backend, session, invitation, rpc, _listing: listing, commands })
    }

    /// Has the runner start the nodes, play the scenario and take commands, until the end or the
    /// shutdown.
    pub(super) fn serve(
        &mut self,
        plan: &ClusterPlan<'_>,
        site: &Site,
        shutdown: &Shutdown,
    ) -> EndedRun {
        site.forget_vacated_ports(&plan.preset);

        let listener =
            Arc::new(ClusterListener::new(plan, Arc::clone(&self.session.outputs), shutdown));
        let mut scenario = Scenario::new(self.backend.as_mut(), &plan.scenario)
            .settings(plan.run_settings.clone())
            .listener(listener)
            .on_save(saver(plan));
        let mut sinks = self.session.outputs.sinks();
        sinks.extend(self.invitation.as_ref().map(Invitation::sink));
        for sink in sinks {
            scenario = scenario.sink(sink);
        }

        let mut runner = scenario.into_runner();
        if plan.is_free_play {
            runner.play_freely(&plan.preset);
        }
        if let Some(directory) = site.directory.clone() {
            runner.keep_network(site.earlier_network(), move |network| {
                directory.update(|description| description.network = Some(network.clone()))
            });
        }

        let result = runner.serve(&self.commands, &shutdown.flag);
        if result.outcome.is_complete {
            shutdown.trigger(ShutdownReason::TimeUp);
        }
        EndedRun { result, length: self.backend.elapsed() }
    }

    /// Stops the nodes and closes the outputs. Returns the closed RPC server, whose files still let
    /// `rumormill stop` find a process that is waiting for the reader of its output.
    pub(super) fn stop(mut self, plan: &ClusterPlan<'_>, site: &Site) -> Option<RpcServer> {
        // The runner has ended, so the server has nobody left to pass its calls to.
        if let Some(server) = &self.rpc {
            server.close();
        }

        // Close `--brief` first, so that it doesn't report the links that close as the nodes stop.
        self.session.outputs.close_brief();

        self.backend.stop();
        let unsaved = unsaved(plan, site, &self.backend.take_failed());
        if let Some(reason) = &unsaved {
            stop_request::note_unsaved(reason.clone());
        }

        let end = self.session.info.start + self.backend.elapsed();
        self.session.close(end);
        if let Some(reason) = unsaved {
            write_stderr(format_args!("warning: the cluster couldn't save everything: {reason}"));
        }
        self.rpc
    }
}

/// Returns why a stopped cluster couldn't save everything to its data directory, if that is so.
/// `failed` has the nodes whose last commit has failed.
fn unsaved(plan: &ClusterPlan<'_>, site: &Site, failed: &[(u32, String)]) -> Option<String> {
    let directory = site.directory.as_ref()?;
    let Some(((first, reason), others)) = failed.split_first() else {
        return directory.save_pending().err();
    };

    let name = plan.preset.node_name(*first);
    Some(match others.len() {
        0 => format!("{name}: {reason}"),
        count => format!("{name} and {count} more: {reason}"),
    })
}

/// Prints a warning, and shows it on the dashboard too, because that is about to cover the
/// terminal.
fn warn(session: &Session, text: String) {
    write_stderr(format_args!("warning: {text}"));
    if let Some(run) = &session.outputs.state {
        run.control(session.info.start, RunEvent::Notice { text: text.clone() });
        run.warn("store", text);
    }
}

fn start_rpc(
    settings: &ClusterSettings<'_>,
    plan: &ClusterPlan<'_>,
    site: &Site,
    backend: &dyn Backend,
    session: &Session,
    commands: Sender<CommandRequest>,
) -> Result<Option<RpcServer>, CliError> {
    let Some((server, run)) = settings.rpc.zip(session.outputs.state.clone()) else {
        return Ok(None);
    };
    run.set_late_nodes(
        site.earlier_network()
            .map_or_else(|| plan.scenario.late.clone(), |network| network.late_nodes()),
    );

    let context = rpc::RpcContext {
        run,
        nodes: backend.clients(),
        // Sending fails if the run has ended already, which is harmless.
        commands: Some(Box::new(move |request| drop(commands.send(request)))),
        set_log_level: None,
        is_readonly: settings.readonly,
    };
    start_for_cluster(server, site.first_port, site.path(), context, session.info.start)
}

/// Returns the callback for `:save`, which writes the run as a preset to the current directory.
fn saver(plan: &ClusterPlan<'_>) -> SavePreset {
    let preset = plan.preset.clone();
    Box::new(move |run, name| save_preset(&preset, run, Path::new(""), name))
}
