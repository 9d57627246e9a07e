//! Finds the cluster that `rumormill node --cluster` names.

use super::{Description, InvitationFile, Query, find, resume_command};
use crate::error::CliError;
use rumormill_scenario::Preset;
use std::path::Path;

/// What the genesis block of a cluster follows from, and where to dial it.
pub(crate) struct JoinPoint {
    pub preset: Preset,
    pub start_ms: u64,
    pub realm: Option<String>,
    /// Where one of its nodes listens, on loopback.
    pub port: u16,
}

/// Finds a cluster by the id of its process, or by its data directory.
pub(crate) fn join_point(cluster: &Path) -> Result<JoinPoint, CliError> {
    match cluster.to_str().and_then(|text| text.parse().ok()) {
        Some(process) => of_process(process),
        None => in_directory(cluster),
    }
}

fn of_process(process: u32) -> Result<JoinPoint, CliError> {
    let Some(InvitationFile { preset, start_ms, realm, port, .. }) = find(&Query::ClusterProcess(process)).invitations().pop()
    else {
        return Err(CliError::Usage(format!(
            "--cluster {process}: this process runs no cluster on sockets. Start one with `rumormill cluster ring-8`; its key i shows the number"
        )));
    };
    let preset = Preset::parse("cluster", &preset).map_err(|error| CliError::Runtime(format!("--cluster {process}: {error}")))?;
    Ok(JoinPoint { preset, start_ms, realm, port })
}

/// The cluster need not run at the moment, because it returns to its ports.
fn in_directory(path: &Path) -> Result<JoinPoint, CliError> {
    let never_ran = || {
        let start = resume_command(path);
        CliError::Usage(format!("--cluster {}: no cluster has run in this directory. Start one with `{start}`", path.display()))
    };
    let description = Description::read(path)?.ok_or_else(never_ran)?;
    let mut stored = description.network.iter().flat_map(|network| network.ports()).flatten();
    let port = match find(&Query::ClusterIn(path)).invitations().pop() {
        // It saves its ports a moment after its nodes have started.
        Some(running) => stored.find(|port| running.ports.contains(port)).unwrap_or(running.port),
        None => stored.next().ok_or_else(never_ran)?,
    };

    check_port(path, port)?;
    Ok(JoinPoint { preset: description.preset(path, &[])?, start_ms: description.start_ms, realm: description.realm(path), port })
}

/// Refuses a port that another cluster has, whose nodes would only turn this one away.
fn check_port(directory: &Path, port: u16) -> Result<(), CliError> {
    let clusters = find(&Query::ClusterPort(port)).invitations();
    if clusters.iter().any(|cluster| cluster.may_be_in(directory)) {
        return Ok(());
    }

    let Some(other) = clusters.first() else { return Ok(()) };
    Err(CliError::Runtime(format!(
        "--cluster {}: its port {port} belongs to another cluster. First start this one with `{}`, or join the other with `{}`",
        directory.display(),
        resume_command(directory),
        other.command()
    )))
}
