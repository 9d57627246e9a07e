//! The list of this user's nodes that have a data directory, by which `watch` and `status` find
//! those that no longer answer.
//!
//! A node adds a small JSON file when it starts. What became of it is in its own journal.

use super::journal::Ending;
use super::query::local_name;
use super::{NodeIdentity, Query, find, journal};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::Time;
use rumormill_node::store::directory::{create_private, default_paths, replace_file};
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::state::{Incident, RunInfo, default_name};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

/// How long a node stays on the list of the user's nodes after it has ended.
const KEPT: Duration = Duration::from_secs(24 * 3_600);
/// The size limit, in bytes, for reading the file of one entry in the list of the user's nodes.
const MAX_FILE: u64 = 64 * 1_024;

/// An entry in the roster, which lists the user's nodes that have a data directory. It describes a
/// node as it was when it last started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub name: Option<String>,
    pub id: NodeId,
    /// The address at which programs on this machine reach the node.
    pub address: SocketAddr,
    /// The absolute path of the node's data directory.
    pub directory: PathBuf,
    pub chain: Option<String>,
    pub network: Option<String>,
}

/// One of the user's single nodes whose process has ended.
pub(crate) struct Stopped {
    pub entry: Entry,
    /// The incidents in the node's journal, oldest first.
    pub journal: Vec<Incident>,
    pub at: Time,
    /// How the node ended, as a phrase such as `crashed or was killed`.
    pub reason: String,
    pub is_clean: bool,
}

impl Entry {
    /// Adds this node to the list of the user's nodes, replacing any that had its port or its
    /// directory, and removes expired entries.
    pub(crate) fn add(&self, now: Time) -> io::Result<()> {
        let folder = roster_folder()?;
        create_private(&folder)?;
        for local in find(&Query::Any).0 {
            let Some(other) = &local.entry else { continue };
            let has_expired = local.stopped().is_some_and(|stopped| stopped.has_expired(now));
            if has_expired || other.address == self.address || !other.directory.is_dir() {
                // An error is ignored, since another node may have removed the entry too.
                let _ = other.remove();
            }
        }
        replace_file(&folder.join(self.file_name()), &serde_json::to_vec(self)?)
    }

    /// Removes this node from the list of the user's nodes until it starts again. Its data stays.
    pub(crate) fn remove(&self) -> io::Result<()> {
        match fs::remove_file(roster_folder()?.join(self.file_name())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    fn file_name(&self) -> String {
        let hash = Hash256(Sha256::digest(self.directory.as_os_str().as_encoded_bytes()).into());
        format!("{}.json", &hash.to_string()[..16])
    }

    /// Returns the name by which commands refer to this node: its port if it is on loopback, or
    /// else its address.
    pub(crate) fn source(&self) -> String {
        local_name(&self.address.to_string()).to_owned()
    }

    /// Returns the node's name and port for display, as in `carol (8082)`.
    pub(crate) fn label(&self) -> String {
        self.name
            .as_ref()
            .map_or_else(|| self.source(), |name| format!("{name} ({})", self.source()))
    }

    pub(super) fn identity(&self) -> NodeIdentity {
        NodeIdentity { name: self.name.clone(), id: self.id.to_string() }
    }

    /// Returns the `RunInfo` that this node's RPC server would send if it were running.
    pub(crate) fn run_info(&self) -> RunInfo {
        let name = self.name.clone().unwrap_or_else(|| default_name(&self.id));
        RunInfo {
            nodes: vec![name],
            chain: self.chain.clone(),
            network: self.network.clone(),
            ..RunInfo::default()
        }
    }

    /// Reads the node's journal. If the node's process still exists, the last incident is `Silent`.
    pub(crate) fn journal(&self) -> Vec<Incident> {
        journal::inspect(&self.directory)
    }

    /// Returns how the node's last run ended, if its journal shows that it has.
    pub(super) fn stopped(&self) -> Option<Stopped> {
        let journal = self.journal();
        let Ending { at, reason, is_clean } = Ending::of(&journal)?;
        Some(Stopped { entry: self.clone(), journal, at, reason, is_clean })
    }
}

impl Stopped {
    pub(super) fn has_expired(&self, now: Time) -> bool {
        now.since(self.at) > KEPT
    }
}

/// Returns all readable entries in the list of the user's nodes, sorted by address.
pub(super) fn entries() -> Vec<Entry> {
    let files = roster_folder().and_then(fs::read_dir).into_iter().flatten().flatten();
    let mut entries: Vec<Entry> = files.filter_map(|file| read(&file.path())).collect();
    entries.sort_by_key(|entry| entry.address);
    entries
}

fn read(path: &Path) -> Option<Entry> {
    let entry: Entry = serde_json::from_slice(read_text(path, MAX_FILE).ok()?.as_bytes()).ok()?;
    // A file with another name is still being written, and is skipped.
    (path.file_name()? == entry.file_name().as_str()).then_some(entry)
}

fn roster_folder() -> io::Result<PathBuf> {
    let paths = default_paths("nodes", 0).map_err(io::Error::other)?;
    paths
        .first()
        .and_then(|path| path.parent())
        .map(Path::to_owned)
        .ok_or_else(|| io::ErrorKind::NotFound.into())
}
