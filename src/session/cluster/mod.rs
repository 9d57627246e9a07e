//! Runs the nodes of a preset: in a simulation, in this process, or in one process each. [`run`]
//! lists the steps.

mod backend;
mod child;
mod listener;
mod open;
mod plan;
mod ports;
mod running;
mod site;
mod verdict;

pub(crate) use child::run_child;
pub(crate) use plan::ClusterPlan;
pub(crate) use verdict::INTERRUPTED;

use super::SessionPlan;
use super::rpc::ClusterServer;
use crate::error::CliError;
use crate::local::description::PresetArguments;
use crate::local::stop_request;
use crate::output::report::ReportArguments;
use crate::protocol_program::Protocols;
use crate::shutdown::Shutdown;
use rumormill_scenario::values::Speed;
use rumormill_scenario::{Backend, Preset};
use running::RunningCluster;
use site::Site;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::Handle;

/// The settings for running a preset as a cluster. The arguments of `rumormill cluster` with the
/// same names describe the fields.
#[derive(Clone, Copy)]
pub(crate) struct ClusterSettings<'a> {
    pub protocols: &'a Protocols,
    pub runtime: &'a Handle,
    pub processes: bool,
    pub duration: Option<Duration>,
    pub speed: Option<Speed>,
    pub keep: bool,
    pub rpc: Option<ClusterServer>,
    pub data_dir: Option<&'a Path>,
    /// The arguments that selected the preset, which a new data directory records.
    pub preset_arguments: &'a PresetArguments,
    pub port: Option<u16>,
    pub readonly: bool,
    pub reports: &'a ReportArguments,
    pub session: SessionPlan<'a>,
}

/// Runs a cluster until its end or the shutdown, and reports the result.
pub(crate) fn run(
    settings: &ClusterSettings<'_>,
    preset: &Preset,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    // Only the data directory knows whether this is the cluster's first run, so it is read before
    // the plan is made.
    let site = Site::open(settings, preset)?;
    let preset = site.stored_preset().unwrap_or(preset);
    let plan = match site.earlier_network() {
        None => ClusterPlan::first_run(settings, preset),
        Some(_) => ClusterPlan::later_run(settings, preset),
    };

    let opened =
        open::open(settings, &plan, preset, &site, shutdown).inspect_err(|_| site.abandon())?;

    let mut cluster = RunningCluster::start(settings, &plan, &site, opened, shutdown)
        .inspect_err(|_| site.abandon())?;

    let result = cluster.serve(&plan, &site, shutdown);

    let server = cluster.stop(&plan, &site);
    let exit_code = verdict::report(settings, &plan, &result, shutdown);
    if let Err(error) = &exit_code
        && settings.reports.has_files()
    {
        stop_request::note_unsaved(error.to_string());
    }

    if let Some(server) = server {
        server.withdraw();
    }
    if settings.protocols.has_failed_to_start() {
        site.abandon();
    }
    exit_code
}

/// Creates the backend for one run of `--seeds`, which has neither a data directory nor fixed
/// ports.
pub(crate) fn backend_for_seed(
    settings: &ClusterSettings<'_>,
    preset: &Preset,
) -> Result<Box<dyn Backend>, CliError> {
    backend::create(settings, preset, &Site::default())
}
