//! Address and token of a server, in files for other programs of the same user.

use super::Fingerprint;
use super::limits::MIN_TOKEN;
use crate::output::is_disk_full;
use rumormill_node::chain::Hash256;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::store::StoreError;
use rumormill_node::store::directory::{self, replace_file};
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::run::DeletionWatch;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// The environment variable with the RPC token. It overrides the token in the file, so that many
/// nodes can share one.
pub const TOKEN_VARIABLE: &str = "RUMORMILL_RPC_TOKEN";
const ADDRESS_FILE: &str = "rpc-address";
pub(crate) const TOKEN_FILE: &str = "rpc-token";
const LOCK_FILE: &str = "lock";
/// The name of the file with the node's address on its first line, and its data directory on the
/// second.
const NODE_FILE: &str = "node";
/// The name of the file with the name and the id of a single node, as JSON.
const IDENTITY_FILE: &str = "identity";
/// The name of a marker file that exists if a cluster has started its RPC server by default,
/// without being asked to.
const UNREQUESTED_FILE: &str = "unrequested";
/// The name of the file with the former path of the data directory, written if that has been
/// deleted.
const DELETED_FILE: &str = "deleted-directory";
/// Largest file that is read, in bytes. They contain a line or two.
const MAX_FILE: u64 = 64 * 1_024;

/// The name and the id of a single node, by which commands can find its RPC server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeIdentity {
    pub name: Option<String>,
    /// The node's id, as 64 hex digits.
    pub id: String,
}

/// The directories in which an RPC server publishes its address and token: the data directory, and
/// an entry in the user's list of running servers.
pub struct RpcDirectory {
    /// The node's data directory, or `None` if the server only has its entry in the list of running
    /// servers.
    data: Option<PathBuf>,
    data_lock: Option<DeletionWatch>,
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
        directory.data_lock = DeletionWatch::new(path, LOCK_FILE);
        directory
    }

    /// Creates a directory for a run without a data directory. It is removed at the end.
    pub fn temporary() -> Self {
        Self {
            data: None,
            data_lock: None,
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
    pub(super) fn path(&self) -> Option<&Path> {
        self.data.as_deref().or(self.listed.as_deref())
    }

    pub(super) fn listed(&self) -> Option<&Path> {
        self.listed.as_deref()
    }

    /// Gives up the directories that have been deleted. Returns whether there were any, so that the
    /// files have to be published again.
    pub(super) fn forget_deleted(&mut self) -> bool {
        let has_lost_data = self.data_lock.take_if(|lock| lock.is_deleted()).is_some();
        if has_lost_data {
            self.deleted = self.data.take();
        }

        let is_unlisted = self
            .listed
            .take_if(|path| matches!(path.join(LOCK_FILE).try_exists(), Ok(false)))
            .is_some();
        has_lost_data || is_unlisted
    }

    pub fn token_file(&self) -> Option<PathBuf> {
        self.path().map(|path| path.join(TOKEN_FILE))
    }

    pub(super) fn fingerprints(&self) -> &[Fingerprint] {
        &self.fingerprints
    }

    /// Chooses the token, which stays the same while the server runs or its file exists. Nothing is
    /// written yet.
    pub(super) fn choose_token(&mut self) -> io::Result<String> {
        let shared = token_variable();
        if let Some(short) = shared.as_ref().filter(|token| token.len() < MIN_TOKEN) {
            let error = format!(
                "{TOKEN_VARIABLE} has {} characters, at least {MIN_TOKEN} are needed",
                short.len()
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, error));
        }
        let token = shared
            .or(self.token.take())
            .or_else(|| self.saved_token())
            .map_or_else(new_token, Ok)?;
        Ok(self.token.insert(token).clone())
    }

    fn saved_token(&self) -> Option<String> {
        self.token_file().filter(|path| is_private(path)).and_then(|path| read_line(&path).ok())
    }

    /// Writes the token and the addresses of the server and its node, if it has a single one.
    /// Returns the token.
    ///
    /// The list and the data directory can be on different disks, so all files are tried before an
    /// error is returned.
    pub(super) fn publish(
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
    pub(super) fn remove(&mut self) {
        // What remains of a killed process is recognized when nobody answers at its address, or
        // another server does. After a rename or a deletion, the path may lead to the directory of
        // another node.
        self.forget_deleted();
        if let Some(path) = self.data.take()
            && Fingerprint::of(&path).is_some_and(|found| self.fingerprints.contains(&found))
        {
            let _ = std::fs::remove_file(path.join(ADDRESS_FILE));
        }
        // Windows can't remove an open file.
        self.lock = None;
        if let Some(path) = self.listed.take() {
            let _ = std::fs::remove_dir_all(path);
        }
    }
}

/// Returns an address at which programs on this machine reach a server, by replacing a wildcard
/// address with loopback.
pub fn reachable(mut address: SocketAddr) -> SocketAddr {
    // `::` accepts IPv4 too, and in many containers the loopback interface has no IPv6 address.
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    address
}

/// Creates and locks the directory of the server on this port in the list of running servers, and
/// removes those of killed processes.
pub(super) fn create_listed(port: u16) -> io::Result<(PathBuf, File)> {
    let parent = list().map_err(io::Error::other)?;
    directory::create_private(&parent)?;
    // Otherwise another server that starts now could take this one for dead before its lock is set,
    // and remove its directory.
    let starting = File::create(parent.with_extension(LOCK_FILE))?;
    starting.lock()?;
    for path in std::fs::read_dir(&parent).into_iter().flatten().flatten().map(|entry| entry.path())
    {
        if is_dead(&path) {
            // Another process may have done the same.
            let _ = std::fs::remove_dir_all(path);
        }
    }
    // In containers with a common home directory, several servers can have the same process id and
    // port.
    let mut number = 0;
    let path = loop {
        let path = parent.join(format!("{}-{port}-{number}", std::process::id()));
        if !path.exists() {
            break path;
        }
        number += 1;
    };
    directory::create_private(&path)?;
    let lock = File::create(path.join(LOCK_FILE))?;
    // Clients that look for servers hold it for a moment.
    lock.lock()?;
    Ok((path, lock))
}

/// Returns whether the process of a listed server was killed, in which case the system has released
/// its lock.
fn is_dead(listed: &Path) -> bool {
    match File::open(listed.join(LOCK_FILE)) {
        Ok(lock) => lock.try_lock_shared().is_ok(),
        // Earlier versions have no lock.
        Err(_) => process_of(listed).is_some_and(has_ended),
    }
}

fn process_of(listed: &Path) -> Option<i32> {
    listed.file_name()?.to_str()?.split('-').next()?.parse().ok()
}

/// Returns whether it is certain that no process has this id.
#[cfg_attr(not(unix), expect(unused_variables, reason = "it is not known there"))]
fn has_ended(process: i32) -> bool {
    #[cfg(unix)]
    return rustix::process::Pid::from_raw(process)
        .is_some_and(|id| rustix::process::test_kill_process(id) == Err(rustix::io::Errno::SRCH));
    #[cfg(not(unix))]
    false
}

/// Returns whether only the owner can read a file.
fn is_private(path: &Path) -> bool {
    #[cfg(unix)]
    return std::fs::metadata(path)
        .is_ok_and(|metadata| std::os::unix::fs::MetadataExt::mode(&metadata) & 0o077 == 0);
    #[cfg(not(unix))]
    path.exists()
}

/// Returns the RPC token in the environment variable [`TOKEN_VARIABLE`], if it is set and not
/// empty.
pub fn token_variable() -> Option<String> {
    std::env::var(TOKEN_VARIABLE)
        .ok()
        .map(|token| token.trim().to_owned())
        .filter(|token| !token.is_empty())
}

pub fn new_token() -> io::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(Hash256(bytes).to_string())
}

impl Drop for RpcDirectory {
    fn drop(&mut self) {
        self.remove();
    }
}

/// The address and token of an RPC server, usually one of this user's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Endpoint {
    /// The address on which the RPC server listens.
    pub address: String,
    /// The peer address of the server's node, or `None` if the server belongs to a cluster.
    pub node: Option<String>,
    pub token: Option<String>,
    /// The data directory of the node or cluster, if it has one.
    pub directory: Option<PathBuf>,
    /// Whether a cluster has started this server by default, without being asked to.
    pub is_unrequested: bool,
}

impl Endpoint {
    /// Reads the files in a directory. They may be stale or copied, which `Client::connect` checks.
    pub fn in_directory(path: &Path) -> Option<Self> {
        let address = read_line(&path.join(ADDRESS_FILE)).ok()?;
        let node = read_text(&path.join(NODE_FILE), MAX_FILE).unwrap_or_default();
        let (node, data) = node.split_once('\n').unwrap_or_default();
        let is_listed = !data.is_empty();
        let data = if is_listed { Path::new(data.trim_end()) } else { path };
        Some(Self {
            address,
            node: (!node.is_empty()).then(|| node.to_owned()),
            token: read_line(&data.join(TOKEN_FILE)).ok(),
            directory: (!is_listed || data != path).then(|| data.to_owned()),
            is_unrequested: path.join(UNREQUESTED_FILE).exists(),
        })
    }

    /// Returns the name by which commands refer to this server: the port of its node on this
    /// machine, or else its data directory, or else its own address. Only the last changes with a
    /// restart.
    pub fn name(&self) -> String {
        match (&self.node, &self.directory) {
            (Some(node), _) => node.strip_prefix("127.0.0.1:").unwrap_or(node).to_owned(),
            (None, Some(directory)) => directory.display().to_string(),
            (None, None) => self.address.clone(),
        }
    }

    /// Returns all running servers of this user.
    pub fn all() -> Vec<Self> {
        running().iter().filter_map(|path| Self::in_directory(path)).collect()
    }
}

/// The contents of the files in which an RPC server has published its address. They may be stale or
/// copied.
pub(crate) struct AddressFile {
    /// The directory that the files are in: a data directory, or an entry in the list of running
    /// servers.
    pub folder: PathBuf,
    /// The fingerprint of the directory that the files are in.
    pub fingerprint: Option<Fingerprint>,
    pub endpoint: Endpoint,
    /// The name and the id of the server's node. Only the list of running servers has them, and not
    /// for clusters or the earliest releases.
    pub identity: Option<NodeIdentity>,
}

impl AddressFile {
    pub(crate) fn read(folder: &Path) -> Option<Self> {
        let endpoint = Endpoint::in_directory(folder)?;
        let identity = read_line(&folder.join(IDENTITY_FILE))
            .ok()
            .and_then(|json| serde_json::from_slice(json.as_bytes()).ok());
        Some(Self {
            folder: folder.to_owned(),
            fingerprint: Fingerprint::of(folder),
            endpoint,
            identity,
        })
    }

    /// Reads the address files of all of this user's running servers.
    pub(crate) fn listed() -> Vec<Self> {
        running().iter().filter_map(|folder| Self::read(folder)).collect()
    }

    /// Returns the id of the server's process, if these files are in the list of running servers.
    pub(crate) fn process(&self) -> Option<i32> {
        process_of(&self.folder)
    }

    /// Returns the former path of the server's data directory, if that was deleted while it ran.
    pub(crate) fn deleted_directory(&self) -> Option<PathBuf> {
        read_line(&self.folder.join(DELETED_FILE)).ok().map(PathBuf::from)
    }

    /// Returns the port of the server.
    pub(crate) fn port(&self) -> Option<u16> {
        self.endpoint.address.rsplit_once(':')?.1.parse().ok()
    }
}

/// Returns the directories of the running servers.
pub(super) fn running() -> Vec<PathBuf> {
    let directories = list().ok().and_then(|path| std::fs::read_dir(path).ok());
    let mut paths: Vec<_> =
        directories.into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| !is_dead(path));
    paths.shared_sort();
    paths
}

/// Returns the path of the list of running servers: a directory with a subdirectory for each.
fn list() -> Result<PathBuf, StoreError> {
    let paths = directory::default_paths("runs", 0)?;
    Ok(paths.first().and_then(|path| path.parent()).map(Path::to_owned).unwrap_or_default())
}

/// Reads the first non-empty line of a small file.
pub fn read_line(path: &Path) -> io::Result<String> {
    let text = read_text(path, MAX_FILE)?;
    let line = text.lines().map(str::trim).find(|line| !line.is_empty());
    line.map(str::to_owned).ok_or_else(|| io::Error::other("it is empty"))
}
