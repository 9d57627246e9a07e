//! Opens what a cluster needs before it starts: its backend, and all that takes its events.

use super::plan::ClusterPlan;
use super::site::Site;
use super::{ClusterSettings, backend};
use crate::error::CliError;
use crate::local::stop_request;
use crate::output::write_stderr;
use crate::session::invitation::Invitation;
use crate::session::{RunClock, Session, signals};
use crate::shutdown::Shutdown;
use rumormill_scenario::{Backend, Preset};
use std::io::IsTerminal;

pub(super) struct OpenCluster {
    pub backend: Box<dyn Backend>,
    pub session: Session,
    /// The invitation that lets other nodes join, or `None` for a simulation, which none can.
    pub invitation: Option<Invitation>,
}

/// Opens a cluster's backend and its outputs. `preset` must be the complete one, as in the first
/// run, because the keys and the chain are derived from it.
pub(super) fn open(
    settings: &ClusterSettings<'_>,
    plan: &ClusterPlan<'_>,
    preset: &Preset,
    site: &Site,
    shutdown: &Shutdown,
) -> Result<OpenCluster, CliError> {
    site.check_ports(preset)?;
    if let Some(server) = settings.rpc {
        server.check_port()?;
    }
    if let Some(path) = site.path() {
        stop_request::listen(path, shutdown.clone())?;
    }

    let backend = open_backend(settings, preset, site, shutdown)?;
    let invitation = backend
        .start_ms()
        .and_then(|start_ms| Invitation::new(preset, start_ms, site.path(), site.realm()));
    let session = open_session(plan, backend.as_ref(), invitation.as_ref())?;
    Ok(OpenCluster { backend, session, invitation })
}

/// Creates the backend, and begins to handle signals as late as possible. Until then a signal ends
/// the process at once, which is what the user wants while the first blocks of a long chain are
/// mined.
fn open_backend(
    settings: &ClusterSettings<'_>,
    preset: &Preset,
    site: &Site,
    shutdown: &Shutdown,
) -> Result<Box<dyn Backend>, CliError> {
    if settings.processes {
        // Handle signals first, because this backend may create a temporary directory that has to
        // be removed at the end.
        signals::listen(shutdown.clone())?;
        return backend::create(settings, preset, site);
    }

    let backend = backend::create(settings, preset, site)?;
    signals::listen(shutdown.clone())?;
    Ok(backend)
}

/// Opens the outputs of a cluster's run, and tells the user how another node can join.
fn open_session(
    plan: &ClusterPlan<'_>,
    backend: &dyn Backend,
    invitation: Option<&Invitation>,
) -> Result<Session, CliError> {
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
