//! Finds the cluster that `rumormill node --cluster` names.

use super::{Description, InvitationFile, Query, find, resume_command};
use crate::error::CliError;
use rumormill_scenario::Preset;
use std::path::Path;

/// What a node needs to join a cluster: the inputs of its genesis block, and a port to dial.
pub(crate) struct JoinPoint {
    pub preset: Preset,
    pub start_ms: u64,
    /// The realm in which the cluster runs: the tag that keeps it apart from copies of its
    /// directory.
    pub realm: Option<String>,
    /// Whether the cluster's directory has no origin; see [`Description::lacks_origin`].
    pub lacks_origin: bool,
    /// The loopback port of one of the cluster's nodes.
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
    let Some(invitation) = find(&Query::ClusterProcess(process)).invitations().pop() else {
        return Err(CliError::Usage(format!(
            "--cluster {process}: this process runs no cluster on sockets. Start one with \
             `rumormill cluster ring-8`; its key i shows the number"
        )));
    };
    let preset = Preset::parse_stored("cluster", &invitation.preset, &[])
        .map_err(|error| CliError::Runtime(format!("--cluster {process}: {error}")))?;

    let directory = invitation.directory().filter(|path| invitation.is_in(path));
    let description = directory.and_then(|path| Description::read(&path).ok()?);
    Ok(JoinPoint {
        preset,
        start_ms: invitation.start_ms,
        realm: invitation.realm,
        lacks_origin: description.is_some_and(|description| description.lacks_origin()),
        port: invitation.port,
    })
}

/// Returns how to join the cluster in a data directory. The cluster needn't be running, because it
/// returns to the same ports.
fn in_directory(path: &Path) -> Result<JoinPoint, CliError> {
    let never_ran = || {
        let start = resume_command(path);
        CliError::Usage(format!(
            "--cluster {}: no cluster has run in this directory. Start one with `{start}`",
            path.display()
        ))
    };
    let description = Description::read(path)?.ok_or_else(never_ran)?;
    let mut stored = description.network.iter().flat_map(|network| network.ports()).flatten();
    let port = match find(&Query::ClusterIn(path)).invitations().pop() {
        // A cluster saves its ports a moment after its nodes have started, so the invitation's port
        // is the fallback.
        Some(running) => stored.find(|port| running.ports.contains(port)).unwrap_or(running.port),
        None => stored.next().ok_or_else(never_ran)?,
    };

    let realm = match running_at(path, port)? {
        Some(running) => running.realm,
        None => description.realm(path),
    };

    Ok(JoinPoint {
        preset: description.preset(path, &[])?,
        start_ms: description.start_ms,
        realm,
        lacks_origin: description.lacks_origin(),
        port,
    })
}

/// Returns the details for joining the cluster in `directory`, if it is running. Fails if `port`
/// belongs to another cluster, whose nodes would reject this node.
fn running_at(directory: &Path, port: u16) -> Result<Option<InvitationFile>, CliError> {
    let clusters = find(&Query::ClusterPort(port)).invitations();
    if let Some(own) = clusters.iter().find(|cluster| cluster.is_in(directory)) {
        return Ok(Some(own.clone()));
    }

    let Some(other) = clusters.first() else { return Ok(None) };
    Err(CliError::Runtime(format!(
        "--cluster {}: its port {port} belongs to another cluster. First start this one with \
         `{}`, or join the other with `{}`",
        directory.display(),
        resume_command(directory),
        other.command()
    )))
}
