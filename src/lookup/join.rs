//! Finds the cluster that `rumormill node --cluster` names.
//!
//! A *realm* is the tag that keeps a cluster apart from the copies of its directory. Release 0.1.3
//! has no realms, and may still run or resume the cluster.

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
    /// The realm of the cluster's directory: the tag that keeps it apart from its copies. It
    /// differs from `realm` only while version 0.1.3 runs the cluster, so it still identifies this
    /// copy after an upgrade.
    pub directory_realm: Option<String>,
    pub is_realm_open: bool,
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

    let mut point = JoinPoint {
        preset,
        start_ms: invitation.start_ms,
        realm: invitation.realm.clone(),
        directory_realm: invitation.realm.clone(),
        is_realm_open: false,
        port: invitation.port,
    };

    if let Some(path) = invitation.directory()
        && invitation.may_be_in(&path)
        && let Ok(Some(description)) = Description::read(&path)
    {
        point.directory_realm = description.realm(&path);
        point.is_realm_open = description.is_realm_open();
    }
    Ok(point)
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

    let directory_realm = description.realm(path);
    let realm = match running_at(path, port)? {
        Some(running) => running.realm,
        // Joining without a realm works whether 0.1.3 or this version resumes the cluster.
        None if description.predates_realms => None,
        None => directory_realm.clone(),
    };

    Ok(JoinPoint {
        preset: description.preset(path, &[])?,
        start_ms: description.start_ms,
        realm,
        directory_realm,
        is_realm_open: description.is_realm_open(),
        port,
    })
}

/// Returns the details for joining the cluster in `directory`, if it is running. Fails if `port`
/// belongs to another cluster, whose nodes would reject this node.
fn running_at(directory: &Path, port: u16) -> Result<Option<InvitationFile>, CliError> {
    let clusters = find(&Query::ClusterPort(port)).invitations();
    if let Some(own) = clusters.iter().find(|cluster| cluster.may_be_in(directory)) {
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
