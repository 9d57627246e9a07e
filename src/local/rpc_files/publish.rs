//! Writes an RPC server's address and token to its files, and removes them at the end.

use super::{
    ADDRESS_FILE, DELETED_FILE, IDENTITY_FILE, LOCK_FILE, MIN_TOKEN, NODE_FILE, NodeIdentity,
    TOKEN_FILE, TOKEN_VARIABLE, UNREQUESTED_FILE, create_listed, new_token, reachable, read_line,
    token_variable,
};
use crate::local::Fingerprint;
use crate::output::is_disk_full;
use rumormill_node::store::directory::replace_file;
use rumormill_scenario::run::DeletionWatch;
use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The directories in which an RPC server publishes its address and token: the data directory, and
/// an entry in the user's list of running servers.
pub struct RpcDirectory {
    /// The node's data directory, or `None` if the server only has its entry in the list of running
    /// servers.
    data: Option<PathBuf>,
    /// Detects the deletion of the data directory.
    deletion_watch: Option<DeletionWatch>,
    /// The former path of the data directory, if it was deleted. Another node may have that path by
    /// now.
    deleted: Option<PathBuf>,
    /// This server's directory in the list of running servers, where commands find it.
    listed: Option<PathBuf>,
    /// The lock file in the list of running servers, which is held while the server runs.
    lock: Option<File>,
    /// The RPC token once it is chosen. The server keeps it when it moves to another port.
    token: Option<String>,
    is_unrequested: bool,
    identity: Option<NodeIdentity>,
    /// The fingerprints of the directories into which the server has written its address.
    fingerprints: Vec<Fingerprint>,
}

impl RpcDirectory {
    /// Creates an `RpcDirectory` that publishes the server's files in a node's data directory.
    pub fn of_node(path: &Path) -> Self {
        let mut directory = Self::temporary();
        directory.data = Some(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()));
        directory.deletion_watch = DeletionWatch::new(path, LOCK_FILE);
        directory
    }

    /// Creates a directory for a run without a data directory. It is removed at the end.
    pub(crate) fn temporary() -> Self {
        Self {
            data: None,
            deletion_watch: None,
            deleted: None,
            listed: None,
            lock: None,
            token: None,
            is_unrequested: false,
            identity: None,
            fingerprints: Vec::new(),
        }
    }

    /// Marks the server as one that commands choose only if there is no other.
    pub(crate) fn unrequested(mut self) -> Self {
        self.is_unrequested = true;
        self
    }

    /// Lets commands find the server by the name or the id of its node.
    pub(crate) fn identified_as(mut self, identity: NodeIdentity) -> Self {
        self.identity = Some(identity);
        self
    }

    /// Returns the directory that holds the token file, or `None` if this user has no writable
    /// directory.
    pub(crate) fn path(&self) -> Option<&Path> {
        self.data.as_deref().or(self.listed.as_deref())
    }

    pub(crate) fn listed(&self) -> Option<&Path> {
        self.listed.as_deref()
    }

    /// Gives up the directories that have been deleted. Returns whether there were any, so that the
    /// files have to be published again.
    pub(crate) fn forget_deleted(&mut self) -> bool {
        let has_lost_data = self.deletion_watch.take_if(|lock| lock.is_deleted()).is_some();
        if has_lost_data {
            self.deleted = self.data.take();
        }

        let is_unlisted = self
            .listed
            .as_ref()
            .is_some_and(|path| matches!(path.join(LOCK_FILE).try_exists(), Ok(false)));
        if is_unlisted {
            self.listed = None;
        }
        has_lost_data || is_unlisted
    }

    pub(crate) fn token_file(&self) -> Option<PathBuf> {
        self.path().map(|path| path.join(TOKEN_FILE))
    }

    pub(crate) fn fingerprints(&self) -> &[Fingerprint] {
        &self.fingerprints
    }

    /// Chooses the token, which stays the same while the server runs or its file exists. Nothing is
    /// written yet.
    pub(crate) fn choose_token(&mut self) -> io::Result<String> {
        let from_environment = token_variable();
        if let Some(token) = &from_environment
            && token.len() < MIN_TOKEN
        {
            let error = format!(
                "{TOKEN_VARIABLE} has {} characters, at least {MIN_TOKEN} are needed",
                token.len()
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, error));
        }

        let chosen_before = self.token.take();
        let token = match from_environment.or(chosen_before).or_else(|| self.saved_token()) {
            Some(token) => token,
            None => new_token()?,
        };
        self.token = Some(token.clone());
        Ok(token)
    }

    /// Returns the token in the token file, unless other users can read that.
    fn saved_token(&self) -> Option<String> {
        self.token_file().filter(|path| is_private(path)).and_then(|path| read_line(&path).ok())
    }

    /// Writes the token and the addresses of the server and its node, if it has a single one.
    /// Returns the token.
    ///
    /// The list and the data directory can be on different disks, so all files are tried before an
    /// error is returned.
    pub(crate) fn publish(
        &mut self,
        server: SocketAddr,
        node: Option<SocketAddr>,
    ) -> io::Result<String> {
        let token = self.choose_token()?;
        let mut result = self.add_to_list(server.port());
        self.add_fingerprints();

        for (path, text) in self.files(&token, server, node)? {
            result = result.and(replace_file(&path, format!("{text}\n").as_bytes()));
        }
        result.map(|()| token)
    }

    /// Creates the server's directory in the list of running servers, unless it has one. Fails only
    /// on a full disk.
    fn add_to_list(&mut self, port: u16) -> io::Result<()> {
        if self.listed.is_some() {
            return Ok(());
        }
        match create_listed(port) {
            Ok((path, lock)) => {
                self.listed = Some(path);
                self.lock = Some(lock);
            }
            Err(error) if is_disk_full(&error) => return Err(error),
            // A server also works if the list cannot be written, as in a container with a read-only
            // file system.
            Err(_) => {}
        }
        Ok(())
    }

    /// Returns the path and the text of each file to publish, in the order in which to write them.
    fn files(
        &self,
        token: &str,
        server: SocketAddr,
        node: Option<SocketAddr>,
    ) -> io::Result<Vec<(PathBuf, String)>> {
        let mut files = Vec::new();
        if let Some(path) = self.token_file()
            && self.saved_token().as_deref() != Some(token)
        {
            files.push((path, token.to_owned()));
        }

        if let (Some(listed), Some(data)) = (&self.listed, self.path()) {
            if let Some(deleted) = &self.deleted {
                files.push((listed.join(DELETED_FILE), deleted.display().to_string()));
            }
            let node = node.map(|address| reachable(address).to_string()).unwrap_or_default();
            files.push((listed.join(NODE_FILE), format!("{node}\n{}", data.display())));
            if let Some(identity) = &self.identity {
                files.push((listed.join(IDENTITY_FILE), serde_json::to_string(identity)?));
            }
            if self.is_unrequested {
                files.push((listed.join(UNREQUESTED_FILE), String::new()));
            }
        }

        // The address comes last, because clients that find it read the other files.
        for directory in self.data.iter().chain(&self.listed) {
            files.push((directory.join(ADDRESS_FILE), reachable(server).to_string()));
        }
        Ok(files)
    }

    /// Records the fingerprints of the server's current directories. Earlier ones stay, because a
    /// directory that has been renamed since still has the address.
    fn add_fingerprints(&mut self) {
        for fingerprint in
            self.data.iter().chain(&self.listed).filter_map(|path| Fingerprint::of(path))
        {
            if !self.fingerprints.contains(&fingerprint) {
                self.fingerprints.push(fingerprint);
            }
        }
    }

    /// Removes the server's address file, and its entry in the list of running servers.
    pub(crate) fn remove(&mut self) {
        // Remove the address file only if the path still leads to this server's directory. After a
        // rename or a deletion, it may be another node's. A leftover file is harmless: clients
        // recognize it when nobody answers at its address, or another server does.
        self.forget_deleted();
        if let Some(path) = self.data.take()
            && Fingerprint::of(&path).is_some_and(|found| self.fingerprints.contains(&found))
        {
            let _ = std::fs::remove_file(path.join(ADDRESS_FILE));
        }
        // Close the lock file first, because Windows can't remove an open file.
        self.lock = None;
        if let Some(path) = self.listed.take() {
            let _ = std::fs::remove_dir_all(path);
        }
    }
}

impl Drop for RpcDirectory {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Returns whether only the owner can read a file.
pub(crate) fn is_private(path: &Path) -> bool {
    #[cfg(unix)]
    return std::fs::metadata(path)
        .is_ok_and(|metadata| std::os::unix::fs::MetadataExt::mode(&metadata) & 0o077 == 0);
    #[cfg(not(unix))]
    path.exists()
}
