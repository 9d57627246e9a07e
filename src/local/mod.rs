//! The registry of this user's nodes and clusters on this machine, running or stopped.
//!
//! No service keeps the registry. Each process leaves files, and each command reads them: a
//! [`Query`] is what the user gave, and [`find`] answers it. Nothing here connects to a process.
//!
//! - [`rpc_files`], in the data directory and in `rumormill/runs`, say where an RPC server listens,
//!   and hold its token. They last while the server runs.
//! - [`ServerlessCluster`], in `rumormill/runs`, says that a cluster on sockets has no server. It
//!   lasts while the cluster runs.
//! - The [`roster`], in `rumormill/nodes`, says which node last ran in a directory, whose
//!   [`journal`] says how it ended. An entry outlasts its node by a day.
//! - [`InvitationFile`], in the temporary directory, has the chain and the ports of a cluster on
//!   sockets. It lasts while the cluster runs.
//! - [`Description`], in a cluster's data directory, has the chain and the ports too, along with
//!   the nodes and links. It is permanent.
//! - A [`stop_request`] goes the other way: a command leaves it for a process.
//!
//! A process can outlive an upgrade of the program, and `stop` must still find it, so the names and
//! formats of these files stay.
//!
//! Files outlive a killed process and can be copied, so an address in them is only a claim. A lock
//! shows that the process still runs, and a [`Fingerprint`] tells a directory from its copies. The
//! RPC client checks both when it connects, and `join` checks the port of a cluster.

mod cluster_path;
pub(crate) mod description;
mod fingerprint;
mod invitation;
mod join;
pub(crate) mod journal;
pub(crate) mod node_name;
mod peer;
mod query;
pub(crate) mod roster;
mod rpc_files;
mod serverless;
pub(crate) mod stop_request;
pub(crate) mod unreachable;

pub(crate) use cluster_path::{ClusterPath, node_directories, resume_command};
pub(crate) use description::Description;
pub(crate) use fingerprint::{DIRECTORIES_HEADER, Fingerprint};
pub(crate) use invitation::InvitationFile;
pub(crate) use join::{JoinPoint, join_point};
pub(crate) use peer::peer_address;
pub(crate) use query::{Address, Query, is_called, local_name};
pub(crate) use rpc_files::{
    ADDRESS_FILE, AddressFile, NodeIdentity, TOKEN_FILE, is_private, new_token, reachable,
    read_line, token_variable,
};
pub use rpc_files::{Endpoint, MIN_TOKEN, RpcDirectory, TOKEN_VARIABLE};
pub(crate) use serverless::{Listing, ServerlessCluster};

use roster::Stopped;
use rumormill_node::proto::Time;
use rumormill_node::store::limits::LOCK_FILE;
use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// One of the user's nodes or clusters, as far as files describe it.
#[derive(Default)]
pub(crate) struct Local {
    /// The data directory of the node or cluster, if it has one.
    pub directory: Option<PathBuf>,
    /// The file that says where the RPC server listens. It may be stale.
    pub server: Option<AddressFile>,
    /// Whether the RPC server is on the user's list of running servers.
    pub is_listed: bool,
    /// The entry in the list of the user's single nodes. A cluster has none.
    pub entry: Option<roster::Entry>,
    /// The file that tells other nodes how to join a running cluster on sockets. Only queries for
    /// such clusters fill it in.
    pub invitation: Option<InvitationFile>,
}

/// The nodes and clusters that match a query: first those whose servers run, and then the others by
/// port.
pub(crate) struct Found(Vec<Local>);

/// Finds the nodes and clusters that a query names. It reads files, and connects to nothing.
pub(crate) fn find(query: &Query) -> Found {
    Found(match query {
        Query::Address(url) if url.is_url => at_url(*url),
        Query::Any | Query::Address(_) => known(query),
        Query::Name(name) => {
            let called = known(query);
            let path = Path::new(name);
            if called.is_empty() { at_path(path) } else { called }
        }
        Query::Directory(path) => vec![in_directory(path)],
        Query::DeletedFrom(path) => deleted_from(path),
        Query::ClusterProcess(process) => invited(InvitationFile::of_process(*process)),
        Query::ClusterPort(port) => invited(InvitationFile::with_port(*port)),
        Query::ClusterIn(path) => invited(InvitationFile::in_directory(path)),
    })
}

/// Returns the matching nodes and clusters from two lists: that of running servers, and the roster
/// of the user's single nodes. A data directory that is on both counts as one node.
fn known(query: &Query) -> Vec<Local> {
    let mut all = Vec::new();
    for server in AddressFile::listed() {
        all.push(Local {
            directory: server.endpoint.directory.clone(),
            server: Some(server),
            is_listed: true,
            ..Local::default()
        });
    }

    for entry in roster::entries() {
        match all.iter_mut().find(|local| local.directory.as_ref() == Some(&entry.directory)) {
            Some(running) => running.entry = Some(entry),
            None => all.push(Local {
                directory: Some(entry.directory.clone()),
                entry: Some(entry),
                ..Local::default()
            }),
        }
    }

    all.retain(|local| query.matches(local));
    all
}

/// Returns the nodes at a URL. Only one address is recorded for each node, so a URL that names this
/// machine in another way is matched by its port.
fn at_url(url: Address) -> Vec<Local> {
    let exact = known(&Query::Address(url));
    if !exact.is_empty() {
        return exact;
    }

    // The port is compared first, because checking the host can take a DNS lookup.
    let mut nodes = known(&Query::Any);
    nodes.retain(|local| url.has_peer_port_of(local) && url.is_on_this_machine());
    nodes
}

/// Returns the node or cluster that owns the directory at `path`, or else any that still runs after
/// its directory was deleted from there.
fn at_path(path: &Path) -> Vec<Local> {
    let mut found = if path.join(LOCK_FILE).exists() { Vec::new() } else { deleted_from(path) };
    if found.is_empty() && path.is_dir() {
        found.push(in_directory(path));
    }
    found
}

/// Returns the running servers whose data directory was deleted from this path.
fn deleted_from(path: &Path) -> Vec<Local> {
    let Some(wanted) = std::path::absolute(path).ok().as_deref().map(resolve) else {
        return Vec::new();
    };
    let mut found = known(&Query::Any);
    found.retain(|local| {
        let deleted = local.server.as_ref().and_then(AddressFile::deleted_directory);
        deleted.is_some_and(|deleted| resolve(&deleted) == wanted)
    });
    found
}

/// Resolves the symbolic links and `..` in an absolute path, as far as the path exists.
fn resolve(path: &Path) -> PathBuf {
    let real = path
        .ancestors()
        .find_map(|part| Some(part.canonicalize().ok()?.join(path.strip_prefix(part).ok()?)));
    real.unwrap_or_else(|| path.to_owned())
}

/// Describes the node or cluster in a data directory. The RPC server's address is read from the
/// directory itself, because that may be another user's, and because the lists of servers and nodes
/// know only its path, which may have been reused.
fn in_directory(path: &Path) -> Local {
    let listed = known(&Query::Any).into_iter().find(|local| local.is_in(path));
    Local {
        directory: Some(path.to_owned()),
        server: AddressFile::read(path),
        ..listed.unwrap_or_default()
    }
}

fn invited(invitations: Vec<InvitationFile>) -> Vec<Local> {
    let to_local = |invitation: InvitationFile| Local {
        directory: invitation.directory(),
        invitation: Some(invitation),
        ..Local::default()
    };
    invitations.into_iter().map(to_local).collect()
}

/// Returns the address files of the user's running servers at this address. There are several only
/// if containers or machines share the list.
pub(crate) fn servers_at(address: &str) -> Vec<AddressFile> {
    let mut servers = find(&Query::Any).servers();
    servers.retain(|server| server.endpoint.address == address);
    servers
}

/// Returns whether a process may hold the lock of a data directory. Use it sparingly: the check
/// takes the lock for a moment, during which a single node can't start.
pub(crate) fn is_in_use(directory: &Path) -> bool {
    match File::open(directory.join(LOCK_FILE)) {
        Ok(lock) => lock.try_lock_shared().is_err(),
        Err(error) => error.kind() != ErrorKind::NotFound,
    }
}

/// Returns the id of the process that last locked a data directory, if it could write it to the
/// lock file.
fn lock_holder(directory: &Path) -> Option<u32> {
    read_line(&directory.join(LOCK_FILE)).ok()?.parse().ok()
}

/// Returns whether an RPC server is one of this user's on this machine. A loopback address alone
/// doesn't prove that, because it can be a tunnel.
pub(crate) fn is_own(server: &Endpoint) -> bool {
    !servers_at(&server.address).is_empty()
}

/// Removes the RPC servers that clusters start by default from the list, unless there are no
/// others.
pub(crate) fn prefer_requested<T>(servers: &mut Vec<T>, endpoint: impl Fn(&T) -> &Endpoint) {
    if servers.iter().any(|server| !endpoint(server).is_unrequested) {
        servers.retain(|server| !endpoint(server).is_unrequested);
    }
}

impl Local {
    fn is_in(&self, directory: &Path) -> bool {
        let own = self.directory.as_deref().and_then(Fingerprint::of);
        own.is_some() && own == Fingerprint::of(directory)
    }

    /// Returns the name by which commands refer to this node or cluster.
    pub(crate) fn name(&self) -> Option<String> {
        match (&self.server, &self.entry) {
            (Some(server), _) => Some(server.endpoint.name()),
            (None, Some(entry)) => Some(entry.source()),
            (None, None) => Some(self.directory.as_ref()?.display().to_string()),
        }
    }

    /// Returns the directory that the process keeps locked: its data directory while it has that,
    /// or else its folder on the list of running servers.
    pub(crate) fn locked_directory(&self) -> Option<&Path> {
        let folder = self.server.as_ref().map(|server| server.folder.as_path());
        if self.lost_directory().is_some() { folder } else { self.directory.as_deref().or(folder) }
    }

    /// Returns the former path of a running server's data directory, if it has been deleted, moved
    /// or replaced since.
    pub(crate) fn lost_directory(&self) -> Option<PathBuf> {
        let server = self.server.as_ref()?;
        let Some(directory) = &self.directory else { return server.deleted_directory() };
        if server.folder == *directory {
            return None;
        }

        let is_lost = match lock_holder(directory) {
            Some(holder) => i32::try_from(holder).ok() != server.process(),
            None => matches!(directory.join(LOCK_FILE).try_exists(), Ok(false)),
        };
        is_lost.then(|| directory.clone())
    }

    /// Returns how a single node has ended, or `None` while its process exists or if its journal is
    /// gone.
    pub(crate) fn stopped(&self) -> Option<Stopped> {
        // A listed server counts as running whatever its journal says, because some file systems
        // can't lock the journal's marker.
        if self.is_listed {
            return None;
        }
        self.entry.as_ref()?.stopped()
    }
}

impl Found {
    pub(crate) fn all(&self) -> &[Local] {
        &self.0
    }

    pub(crate) fn servers(self) -> Vec<AddressFile> {
        self.0.into_iter().filter_map(|local| local.server).collect()
    }

    pub(crate) fn invitations(self) -> Vec<InvitationFile> {
        self.0.into_iter().filter_map(|local| local.invitation).collect()
    }

    /// Returns the first match that is on the roster, the list of the user's single nodes.
    pub(crate) fn on_roster(self) -> Option<Local> {
        self.0.into_iter().find(|local| local.entry.is_some())
    }

    /// Returns the first matching node whose process has ended.
    pub(crate) fn stopped(&self) -> Option<Stopped> {
        self.0.iter().find_map(Local::stopped)
    }

    /// Returns the nodes that have crashed or failed within the last day, and whose ports no other
    /// node has taken since.
    pub(crate) fn crashed(&self, now: Time) -> Vec<Stopped> {
        let servers = self.0.iter().filter_map(|local| local.server.as_ref());
        let taken: Vec<String> = servers.map(|server| server.endpoint.name()).collect();

        let mut crashed: Vec<Stopped> = self.0.iter().filter_map(Local::stopped).collect();
        crashed.retain(|node| {
            !node.is_clean && !node.has_expired(now) && !taken.contains(&node.entry.source())
        });
        crashed
    }
}
