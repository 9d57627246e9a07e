//! The files in which an RPC server leaves its address and token for other programs of the same
//! user. `publish` writes them, and this module reads them.
//!
//! They are in two places: the data directory of the node or cluster, if it has one, and the
//! server's entry in the *list of running servers*. That list is a directory of the user's, with a
//! subdirectory for each server, which holds a lock on it while it runs.

mod publish;

pub use publish::RpcDirectory;
pub(crate) use publish::is_private;

use super::Fingerprint;
use rumormill_node::chain::Hash256;
use rumormill_node::store::text_file::read_text;
use rumormill_node::store::{StoreError, directory};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// The environment variable with the RPC token. It overrides the token in the file, so that many
/// nodes can share one.
pub const TOKEN_VARIABLE: &str = "RUMORMILL_RPC_TOKEN";
/// The minimum length of an RPC token, in characters.
pub const MIN_TOKEN: usize = 16;
pub(crate) const ADDRESS_FILE: &str = "rpc-address";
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
/// The maximum size of an RPC server's address or token file that is read, in bytes. Such files
/// contain a line or two.
const MAX_FILE: u64 = 64 * 1_024;

/// The name and the id of a single node, by which commands can find its RPC server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeIdentity {
    pub name: Option<String>,
    /// The node's id, as 64 hex digits.
    pub id: String,
}

/// Returns an address at which programs on this machine reach a server, by replacing a wildcard
/// address with loopback.
pub(crate) fn reachable(mut address: SocketAddr) -> SocketAddr {
    // Use IPv4 loopback even for `::`, which accepts IPv4 too. In many containers, the loopback
    // interface has no IPv6 address.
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
    // Let only one server register at a time. Otherwise another could take this one for dead before
    // it holds its own lock, and remove its directory.
    let starting = File::create(parent.with_extension(LOCK_FILE))?;
    starting.lock()?;
    for path in std::fs::read_dir(&parent).into_iter().flatten().flatten().map(|entry| entry.path())
    {
        if is_dead(&path) {
            // Ignore errors, because another process may have removed the directory already.
            let _ = std::fs::remove_dir_all(path);
        }
    }
    // Number the directories, because in containers with a common home directory, several servers
    // can have the same process id and port.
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
    // Wait for the lock, because clients that look for servers hold it for a moment.
    lock.lock()?;
    Ok((path, lock))
}

/// Returns whether no process holds the lock of a listed server, as after a kill. A server whose
/// lock file is deleted lists itself again in a new directory.
fn is_dead(listed: &Path) -> bool {
    match File::open(listed.join(LOCK_FILE)) {
        Ok(lock) => lock.try_lock_shared().is_ok(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

/// Returns the RPC token in the environment variable [`TOKEN_VARIABLE`], if it is set and not
/// empty.
pub(crate) fn token_variable() -> Option<String> {
    std::env::var(TOKEN_VARIABLE)
        .ok()
        .map(|token| token.trim().to_owned())
        .filter(|token| !token.is_empty())
}

pub(crate) fn new_token() -> io::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(Hash256(bytes).to_string())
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

        // Only an entry in the list of running servers has a node file. It names the directory with
        // the token, which is the entry itself if the server has no data directory.
        let node_file = read_text(&path.join(NODE_FILE), MAX_FILE).unwrap_or_default();
        let (node, named_directory) = node_file.split_once('\n').unwrap_or_default();
        let is_list_entry = !named_directory.is_empty();
        let token_directory =
            if is_list_entry { Path::new(named_directory.trim_end()) } else { path };
        let has_data_directory = !is_list_entry || token_directory != path;

        Some(Self {
            address,
            node: (!node.is_empty()).then(|| node.to_owned()),
            token: read_line(&token_directory.join(TOKEN_FILE)).ok(),
            directory: has_data_directory.then(|| token_directory.to_owned()),
            is_unrequested: path.join(UNREQUESTED_FILE).exists(),
        })
    }

    /// Returns the name by which commands refer to this server: the port of its node on this
    /// machine, or else its data directory, or else its own address. Only the last changes with a
    /// restart.
    pub(crate) fn name(&self) -> String {
        match (&self.node, &self.directory) {
            (Some(node), _) => node.trim_prefix("127.0.0.1:").to_owned(),
            (None, Some(directory)) => directory.display().to_string(),
            (None, None) => self.address.clone(),
        }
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
    /// for clusters.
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
        self.folder.file_name()?.to_str()?.split('-').next()?.parse().ok()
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
    paths.sort();
    paths
}

/// Returns the path of the list of running servers: a directory with a subdirectory for each.
fn list() -> Result<PathBuf, StoreError> {
    let paths = directory::default_paths("runs", 0)?;
    Ok(paths.first().and_then(|path| path.parent()).map(Path::to_owned).unwrap_or_default())
}

/// Reads the first non-empty line of a small file.
pub(crate) fn read_line(path: &Path) -> io::Result<String> {
    let text = read_text(path, MAX_FILE)?;
    let line = text.lines().map(str::trim).find(|line| !line.is_empty());
    line.map(str::to_owned).ok_or_else(|| io::Error::other("it is empty"))
}
