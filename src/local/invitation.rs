//! The file by which a running cluster on sockets lets nodes from other terminals join it.
//!
//! The genesis block of a cluster follows from its preset and its start time, which are too long
//! for a command. So the cluster leaves them in a temporary directory, which is named after its
//! process and locked while it runs.

use super::Fingerprint;
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::Preset;
use rumormill_scenario::limits::MAX_FILE;
use rumormill_scenario::run::RunDirectory;
use rumormill_scenario::values::shell;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// The name of the file that tells other nodes how to join a running cluster. The file of a
/// [`Description`](super::Description) has the same name, but different content.
const INVITATION_FILE: &str = "cluster.json";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct InvitationFile {
    /// The cluster's preset, as TOML.
    pub(super) preset: String,
    pub(super) start_ms: u64,
    /// The loopback port of the cluster's first node.
    pub(super) port: u16,
    /// The ports of all of the cluster's nodes.
    pub ports: BTreeSet<u16>,
    /// The value of `--cluster` that joins this cluster, quoted for a shell: its data directory, or
    /// else its process id.
    argument: String,
    /// The fingerprint of the cluster's data directory, if it has one.
    fingerprint: Option<Fingerprint>,
    /// The cluster's realm: the tag that keeps it apart from copies of its directory. See
    /// [`Description::realm`](super::Description::realm).
    pub(super) realm: Option<String>,
}

impl InvitationFile {
    /// Creates the invitation for this process's cluster, before any of its nodes listens.
    /// `directory` is absolute.
    pub(crate) fn new(
        preset: &Preset,
        start_ms: u64,
        directory: Option<&Path>,
        realm: Option<String>,
    ) -> Self {
        let argument = match directory {
            Some(path) => shell::quote(&path.to_string_lossy()).into_owned(),
            None => std::process::id().to_string(),
        };
        let fingerprint = directory.and_then(Fingerprint::of);
        Self {
            preset: preset.to_toml(),
            start_ms,
            port: 0,
            ports: BTreeSet::new(),
            argument,
            fingerprint,
            realm,
        }
    }

    /// Adds the port of one of the cluster's nodes, and rewrites the invitation file in
    /// `run_directory` if that port is new.
    pub(crate) fn add_port(&mut self, port: u16, run_directory: &Path) -> io::Result<()> {
        if self.ports.is_empty() {
            self.port = port;
        }
        if self.ports.insert(port) {
            crate::output::file::write(
                &run_directory.join(INVITATION_FILE),
                serde_json::json!(self).to_string(),
            )?;
        }
        Ok(())
    }

    /// Returns the command that joins the cluster.
    pub(crate) fn command(&self) -> String {
        format!("{} node --cluster {}", shell::program(), self.argument)
    }

    /// Returns the data directory of the cluster, if it has one.
    pub(super) fn directory(&self) -> Option<PathBuf> {
        let path = PathBuf::from(shell_words::split(&self.argument).ok()?.pop()?);
        path.is_absolute().then_some(path)
    }

    /// Returns whether this invitation belongs to the cluster in the given data directory.
    pub(super) fn is_in(&self, directory: &Path) -> bool {
        self.fingerprint.is_some() && self.fingerprint == Fingerprint::of(directory)
    }

    pub(crate) fn of_process(process: u32) -> Vec<Self> {
        let created: Vec<PathBuf> =
            RunDirectory::of_process(&std::env::temp_dir(), process).collect();
        Self::running(&|directory| created.iter().any(|created| created == directory))
    }

    pub(super) fn with_port(port: u16) -> Vec<Self> {
        let mut invitations = Self::running(&|_| true);
        invitations.retain(|invitation| invitation.ports.contains(&port));
        invitations
    }

    pub(super) fn in_directory(directory: &Path) -> Vec<Self> {
        let mut invitations = Self::running(&|_| true);
        invitations.retain(|invitation| invitation.is_in(directory));
        invitations
    }

    /// Reads the files that say how to join each running cluster, from the run directories that
    /// `is_wanted` accepts. Skips those left behind by killed clusters.
    fn running(is_wanted: &dyn Fn(&Path) -> bool) -> Vec<Self> {
        let temporary = std::env::temp_dir();
        let directories = RunDirectory::in_use(&temporary).filter(|directory| is_wanted(directory));
        directories.filter_map(|directory| Self::read(&directory)).collect()
    }

    fn read(run_directory: &Path) -> Option<Self> {
        serde_json::from_slice(
            read_text(&run_directory.join(INVITATION_FILE), MAX_FILE).ok()?.as_bytes(),
        )
        .ok()
    }
}
