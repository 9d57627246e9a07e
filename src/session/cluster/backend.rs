//! Creates the backend that runs a cluster's nodes. None of them has started yet.

use super::ClusterSettings;
use super::site::Site;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::own_path::own_path;
use crate::session::thread_count;
use rumormill_node::net::{Workers, open_files};
use rumormill_node::proto::Config;
use rumormill_node::store::StoreError;
use rumormill_scenario::preset::EngineKind;
use rumormill_scenario::run::{RunDirectory, SocketBackend};
use rumormill_scenario::{Backend, Preset};

/// The number of pre-mined blocks from which a message explains the delay at startup.
const LONG_CHAIN: u32 = 1_000;

pub(super) fn create(
    settings: &ClusterSettings<'_>,
    preset: &Preset,
    site: &Site,
) -> Result<Box<dyn Backend>, CliError> {
    let earlier = site.earlier_network();
    if preset.chain.blocks >= LONG_CHAIN && earlier.is_none() {
        write_stderr(format_args!("mining the first {} blocks of the chain…", preset.chain.blocks));
    }
    if preset.engine == EngineKind::Simulation {
        return Ok(Box::new(settings.protocols.simulation(preset)));
    }

    raise_file_limit(preset, settings.processes);
    let mut backend = if settings.processes {
        in_processes(preset, site)?
    } else {
        in_this_process(settings, preset, site)
    };
    backend.set_realm(site.realm());
    match (site.first_port, earlier) {
        (Some(port), _) => backend.set_first_port(port),
        (None, Some(earlier)) => backend.prefer_ports(earlier.ports()),
        (None, None) => {}
    }
    Ok(Box::new(backend))
}

fn in_this_process(settings: &ClusterSettings<'_>, preset: &Preset, site: &Site) -> SocketBackend {
    let protocols = settings.protocols.for_run(Some(preset));
    let workers = Workers::new(thread_count());
    let runtime = settings.runtime.clone();

    match &site.directory {
        Some(directory) => {
            let start_ms = directory.description().start_ms;
            SocketBackend::in_process_at(
                directory.path.clone(),
                start_ms,
                preset,
                protocols,
                workers,
                runtime,
            )
        }
        None => SocketBackend::in_process(preset, protocols, workers, runtime),
    }
}

fn in_processes(preset: &Preset, site: &Site) -> Result<SocketBackend, CliError> {
    let program = own_path().map_err(|error| {
        CliError::Runtime(format!("--processes: cannot find the path of this program: {error}"))
    })?;

    Ok(match &site.directory {
        Some(directory) => SocketBackend::processes_at(
            directory.path.clone(),
            directory.description().start_ms,
            preset,
            program,
        ),
        None => SocketBackend::processes(preset, program, temporary_directory()?),
    })
}

/// Creates a directory for the data of the nodes' processes. Removes the directories of runs that
/// were killed.
fn temporary_directory() -> Result<RunDirectory, CliError> {
    let failed = |error: String| CliError::Runtime(format!("--processes: {error}"));
    let parent = std::env::temp_dir();
    let directory = RunDirectory::create(&parent).map_err(|error| match error {
        StoreError::NotWritable { reason, .. } => failed(format!(
            "cannot write to {}: {reason}. Set TMPDIR to another directory",
            parent.display()
        )),
        error => failed(error.to_string()),
    })?;
    for path in directory.remove_abandoned() {
        write_stderr(format_args!("removed {}, left by a run that was killed", path.display()));
    }
    Ok(directory)
}

/// Raises the limit on open files for a cluster on sockets, and warns if it is still too low for
/// all links. With `has_processes`, this process has only pipes to the nodes.
fn raise_file_limit(preset: &Preset, has_processes: bool) {
    let nodes = u64::from(preset.nodes.count);

    // Nodes that look for peers themselves may open more links than the preset lists.
    let sought = if preset.nodes.seek_peers() {
        nodes * (Config::default().max_outbound as u64).min(nodes / 2)
    } else {
        0
    };
    let links = if has_processes { 0 } else { sought.max(preset.edges().len() as u64) };
    // Both ends of each link are here. A node also has its listener, and a connection that is being
    // replaced.
    let needed = 2 * links + 3 * nodes + open_files::BESIDE_CONNECTIONS;
    if let Some(allowed) = open_files::raise(needed) {
        write_stderr(format_args!(
            "warning: {nodes} nodes on sockets need up to {needed} open files, but this system \
             allows {allowed}, so links may be missing. Raise the limit (ulimit -n {needed}), or \
             use fewer nodes or --engine simulation"
        ));
    }
}
