//! Puts a cluster without a server on the list of those that run, so that commands can say why they
//! can't reach it.
//!
//! Its directory there has no address file, so it isn't taken for a server.

use super::rpc_files::{create_listed, read_line, running};
use rumormill_node::store::directory::replace_file;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::path::{Path, PathBuf};

const DESCRIPTION_FILE: &str = "serverless-cluster";

/// A cluster on sockets that runs without an RPC server.
#[derive(Serialize, Deserialize)]
pub(crate) struct ServerlessCluster {
    /// The name of the cluster's preset.
    pub name: String,
    pub process: u32,
    /// Whether the cluster runs with `--seeds`, which rules out a server.
    pub has_several_seeds: bool,
}

/// A guard that keeps a cluster on the user's list of running servers until it's dropped.
pub(crate) struct Listing {
    folder: PathBuf,
    lock: Option<File>,
}

impl ServerlessCluster {
    /// Adds this cluster to the user's list of running servers. Returns `None` if the list can't be
    /// written, as on a read-only file system; the cluster runs all the same.
    pub(crate) fn list(&self) -> Option<Listing> {
        let (folder, lock) = create_listed(0).ok()?;
        let listing = Listing { folder, lock: Some(lock) };
        replace_file(&listing.folder.join(DESCRIPTION_FILE), &serde_json::to_vec(self).ok()?)
            .ok()?;
        Some(listing)
    }

    /// Returns the user's clusters that are running without a server.
    pub(crate) fn all() -> Vec<Self> {
        running().iter().filter_map(|folder| Self::read(folder)).collect()
    }

    fn read(folder: &Path) -> Option<Self> {
        let json = read_line(&folder.join(DESCRIPTION_FILE)).ok()?;
        serde_json::from_slice(json.as_bytes()).ok()
    }
}

impl Drop for Listing {
    fn drop(&mut self) {
        // Close the lock file first, because Windows can't remove an open file.
        self.lock = None;
        // The next process that starts removes whatever remains.
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
