//! Nodes on sockets in this process. A child process runs its one node in the same way.

use super::sockets::{ANSWER_TIMEOUT, Launcher, NodeStart, RunningNode, UNFINISHED};
use super::{DeletionWatch, NodeAction};
use crate::limits::STOP;
use crate::run::adversary::switch;
use crate::run::node_factory::{NodeFactory, NodePlan, node_keys};
use rumormill_node::Node;
use rumormill_node::capture::{self, Query};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::net::{NodeClient, RequestError, StartError, Workers};
use rumormill_node::proto::{Command, Config, EventSink, Mining};
use rumormill_node::store::limits::CHAIN_FILE;
use rumormill_node::store::{
    AddressFile, DataDirectory, DiskStore, DiskSwitch, SharedStore, Store, StoreError,
};
use rumormill_node::util::lock;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// An odd constant that the count of a node's starts is multiplied by, so that each start gets a
/// different random seed.
const RUN_SEED_FACTOR: u64 = 0xd1b5_4a32_d192_ed03;
/// How long to wait before trying again to lock a data directory that is in use.
const LOCK_RETRY: Duration = Duration::from_millis(20);

/// A node's chain store and address book, which outlive the node so that it can restart from them.
#[derive(Clone)]
pub(super) struct Storage {
    pub store: SharedStore,
    pub addresses: AddressFile,
    pub disk: DiskSwitch,
    /// The watch that notices if the node's data directory is deleted, or `None` if the data is in
    /// memory.
    deletion: Option<DeletionWatch>,
}

impl Storage {
    /// Bundles a store and an address file behind a switch that simulates a full disk. Errors name
    /// the store by its `path`.
    pub(super) fn new(store: Box<dyn Store>, addresses: AddressFile, path: PathBuf) -> Self {
        let disk = DiskSwitch::default();
        let store = SharedStore::new(store).with_disk(disk.clone(), path);
        Self { store, addresses: addresses.with_disk(disk.clone()), disk, deletion: None }
    }

    /// Opens or creates the data directory of a node, and locks it.
    pub(super) fn open(
        factory: &NodeFactory,
        node: u32,
        path: &Path,
    ) -> Result<(Self, DataDirectory), StoreError> {
        let directory = lock_when_free(path)?;
        let mut store = DiskStore::open(path, &factory.spec)?;
        if store.load()?.is_none() {
            factory.preload(node, &mut store)?;
        }
        let storage = Self::new(Box::new(store), AddressFile::in_directory(path), path.to_owned());
        Ok((Self { deletion: DeletionWatch::new(path, CHAIN_FILE), ..storage }, directory))
    }
}

/// Locks a data directory, and retries for a while if it is in use, because the process of a node
/// outlives a killed launcher for a moment.
fn lock_when_free(path: &Path) -> Result<DataDirectory, StoreError> {
    let deadline = Instant::now() + STOP;
    loop {
        match DataDirectory::open(path) {
            Err(StoreError::Locked { .. }) if Instant::now() < deadline => {
                std::thread::sleep(LOCK_RETRY)
            }
            result => return result,
        }
    }
}

/// A node of a scenario on sockets in this process.
pub(super) struct LocalNode {
    pub handle: Node,
    runtime: Handle,
    ids: Arc<[NodeId]>,
    /// The seed of the run, from which the ids of added nodes follow.
    seed: u64,
    disk: DiskSwitch,
    /// Background tasks that serve the node, and are aborted when it is dropped.
    _tasks: JoinSet<()>,
}

impl LocalNode {
    pub(super) async fn start(
        factory: &NodeFactory,
        start: &NodeStart,
        events: EventSink,
        storage: Storage,
        workers: Workers,
    ) -> Result<Self, StartError> {
        let NodePlan { config, keys, behavior, slow_writes, seed } =
            factory.node(start.node, start.bootstrap.clone());
        let Storage { store, addresses, disk, deletion } = storage;
        disk.set_full(start.disk_full);
        let mining = match start.hash_rate {
            None => config.mining,
            Some(0) => None,
            Some(tries_per_second) => Some(Mining { tries_per_second }),
        };

        let mut builder = Node::builder(factory.spec.clone())
            .config(Config { realm: start.realm.clone(), mining, ..config })
            .keys(keys)
            .transport(factory.preset.transport.into())
            .listen(start.address.unwrap_or(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))))
            .store(Box::new(store))
            .address_file(addresses)
            .seed(seed ^ start.run.wrapping_mul(RUN_SEED_FACTOR))
            .event_sink(start.node, events)
            .workers(workers);
        if let Some(wrapper) = behavior {
            builder = builder.behavior(wrapper);
        }
        if let Some(scope) = start.capture.clone() {
            builder = builder.capture(scope);
        }
        let handle = builder.spawn().await?;
        handle.set_slow_writes(slow_writes);

        let mut tasks = JoinSet::new();
        if let Some(deletion) = deletion {
            tasks.spawn(deletion.report_to(NodeClient::clone(&handle)));
        }

        let node = Self {
            handle,
            runtime: Handle::current(),
            ids: factory.ids.clone(),
            seed: factory.preset.seed,
            disk,
            _tasks: tasks,
        };
        for (to, conditions) in &start.links {
            node.control(NodeAction::SetLink { to: *to, conditions: *conditions });
        }
        Ok(node)
    }

    /// Has the node pay or publish, and waits briefly for the id. This is the async form of
    /// [`RunningNode::originate`].
    pub(super) async fn await_id(&self, command: Command) -> Result<Option<Hash256>, String> {
        match tokio::time::timeout(ANSWER_TIMEOUT, self.handle.originate(command)).await {
            Ok(Err(RequestError::Rejected(reason))) => Err(reason.to_string()),
            Ok(answer) => answer.map_err(|error| error.to_string()),
            Err(_) => Ok(None),
        }
    }
}

impl RunningNode for LocalNode {
    fn control(&self, control: NodeAction) {
        match control {
            NodeAction::SetLink { to, conditions } => {
                let peer = self
                    .ids
                    .get(to as usize)
                    .copied()
                    .unwrap_or_else(|| node_keys(self.seed, to).node_id());
                self.handle.set_link(peer, conditions);
            }
            // The backend handles these itself.
            NodeAction::Start | NodeAction::Kill | NodeAction::Capture(_) => {}
            NodeAction::ReleaseCapture(peer) => {
                if let Some(capture) = self.handle.capture() {
                    capture.release(peer);
                }
            }
            NodeAction::Misbehave(misconduct) => self.handle.order(switch::order(misconduct)),
            NodeAction::Pause(paused) => self.handle.set_paused(paused),
            NodeAction::DiskFull(full) => self.disk.set_full(full),
            NodeAction::Command(command) => {
                if matches!(command, Command::Shutdown) {
                    self.handle.set_paused(false);
                }
                self.handle.command(command);
            }
        }
    }

    fn originate(&self, command: Command) -> Result<Option<Hash256>, String> {
        self.runtime.block_on(self.await_id(command))
    }

    fn captured(&self, query: Query) -> Option<Vec<capture::Entry>> {
        Some(self.handle.capture()?.read(query))
    }

    fn kill(self: Box<Self>) {
        self.runtime.block_on(self.handle.kill());
    }

    fn wait(self: Box<Self>, deadline: Instant) -> Result<(), String> {
        let stop = self.handle.stop();
        // A node that misses the deadline ends with this process.
        match self.runtime.block_on(async { tokio::time::timeout_at(deadline.into(), stop).await })
        {
            Ok(last_commit) => last_commit.map_err(|error| error.to_string()),
            Err(_) => Err(UNFINISHED.to_owned()),
        }
    }
}

/// A shared map from node index to the client through which that node of this process is queried.
#[derive(Clone, Default)]
pub struct NodeClients(Arc<Mutex<BTreeMap<u32, NodeClient>>>);

impl NodeClients {
    /// Stores the client of a node that has started, replacing that of its previous start.
    pub fn insert(&self, node: u32, client: NodeClient) {
        lock(&self.0).insert(node, client);
    }

    pub fn get(&self, node: u32) -> Option<NodeClient> {
        lock(&self.0).get(&node).cloned()
    }

    pub fn all(&self) -> Vec<(u32, NodeClient)> {
        lock(&self.0).iter().map(|(node, client)| (*node, client.clone())).collect()
    }

    /// Returns whether no node has ever started.
    pub fn is_empty(&self) -> bool {
        lock(&self.0).is_empty()
    }
}

/// The in-memory storage of all nodes, by index. It is shared, because nodes are added while the
/// launcher holds it.
pub(super) type AllStorage = Rc<RefCell<Vec<Storage>>>;

/// Creates in-memory storage for a node.
pub(super) fn storage(factory: &NodeFactory, node: u32) -> Storage {
    Storage::new(
        Box::new(factory.store(node)),
        AddressFile::in_memory(),
        PathBuf::from(format!("n{node}")),
    )
}

/// A function that returns the storage of a node, or says why it can't be opened.
pub(super) type StorageSource = Box<dyn Fn(&NodeFactory, u32) -> Result<Storage, String>>;

pub(super) fn in_memory(all: AllStorage) -> StorageSource {
    Box::new(move |_, node| {
        all.borrow().get(node as usize).cloned().ok_or_else(|| "the node does not exist".to_owned())
    })
}

/// Returns a storage source that gives each node a directory within `directory`. The storage stays
/// open while the node is down, because a killed node may not have let go of it yet.
pub(super) fn on_disk(directory: PathBuf) -> StorageSource {
    let opened = RefCell::new(BTreeMap::new());
    Box::new(move |factory, node| {
        let mut opened = opened.borrow_mut();
        let (storage, _) = match opened.entry(node) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let storage = Storage::open(factory, node, &node_directory(&directory, node));
                entry.insert(storage.map_err(|error| error.to_string())?)
            }
        };
        Ok(storage.clone())
    })
}

pub(super) fn node_directory(cluster: &Path, node: u32) -> PathBuf {
    cluster.join(format!("n{node}"))
}

/// Returns a launcher that starts nodes in this process.
pub(super) fn launcher(
    source: StorageSource,
    clients: NodeClients,
    workers: Workers,
    runtime: Handle,
) -> Launcher {
    Box::new(move |factory, start, events| {
        let storage = source(factory, start.node)?;
        let node = LocalNode::start(factory, start, events, storage, workers.clone());
        let node = runtime.block_on(node).map_err(|error| error.to_string())?;
        let address = node.handle.address().ok_or("the node does not listen")?;
        clients.insert(start.node, NodeClient::clone(&node.handle));
        Ok((Box::new(node), address))
    })
}
