//! Configures and starts a node.

use super::carrier::{Carrier, Listener};
use super::clock::Clock;
use super::dns::DnsResolver;
use super::driver::{Driver, Shared, Sources};
use super::inbox;
use super::links::LinkTable;
use super::miner::MinerOptions;
use super::node::EventPublisher;
use super::node::{Node, NodeClient};
use super::pause_control::PauseControl;
use super::port_mapping::{Upnp, UpnpError};
use super::secure::{Credentials, SecureError, Transport};
use super::store_thread::{Storage, StoreThread};
use super::tap::SharedCapture;
use super::workers::Workers;
use crate::capture::Scope;
use crate::chain::{ChainSpec, KeyPair, Ledger, PlotSource, ProtocolData, RestoreError, StoredPayments};
use crate::proto::{BehaviorWrapper, Command, Config, EventSink, Input, Mining, NatTraversal, NodeBehavior, Protocol, State};
use crate::store::{AddressFile, DataDirectory, DiskStore, MemoryStore, SavedAddresses, Store, StoreError, identity};
use crate::wire::block_payload;
use std::io;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::sync::{mpsc, watch};

/// Configures a node. Created by [`Node::builder`].
///
/// By default, a node has a new random key, keeps its chain in memory, does not listen, and does not mine.
#[must_use = "a node starts with `spawn`"]
pub struct NodeBuilder {
    spec: Arc<ChainSpec>,
    config: Config,
    listen: Option<SocketAddr>,
    transport: Transport,
    origins: Vec<String>,
    keys: Option<KeyPair>,
    data_directory: Option<DataDirectory>,
    store: Option<Box<dyn Store>>,
    address_file: Option<AddressFile>,
    seed: Option<u64>,
    event_sink: Option<(u32, EventSink)>,
    workers: Option<Workers>,
    dns: Option<DnsResolver>,
    mining: MinerOptions,
    clock: Option<Clock>,
    upnp: Option<Upnp>,
    behavior: Option<BehaviorWrapper>,
    protocols: Vec<Box<dyn Protocol>>,
    capture: Option<Scope>,
}

/// Why a node could not start. The messages explain what to change.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address is in use or not available.
    #[error("cannot listen on {address}: {}", listen_advice(source))]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
    /// The store or the data directory cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The stored blocks do not belong to this chain.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// No gateway can forward a port to this node.
    #[error("no port mapping by UPnP: {0}")]
    Upnp(#[from] UpnpError),
    /// The transport's key could not be created.
    #[error("cannot secure connections: {0}")]
    Secure(#[from] SecureError),
    /// The operating system did not provide a thread or randomness.
    #[error("the operating system provides no {0}")]
    System(String),
}

fn listen_advice(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => "another program listens there; choose another port, or port 0 for any free one".to_owned(),
        io::ErrorKind::AddrNotAvailable => {
            "this machine does not have that address; listen on 127.0.0.1 for this machine only, or on 0.0.0.0 for all".to_owned()
        }
        io::ErrorKind::PermissionDenied => {
            "permission denied; ports below 1024 are often reserved, choose a higher one".to_owned()
        }
        _ => format!("{error}; choose another address or port"),
    }
}

impl NodeBuilder {
    pub(super) fn new(spec: Arc<ChainSpec>) -> Self {
        Self {
            spec,
            config: Config::default(),
            listen: None,
            transport: Transport::default(),
            origins: Vec::new(),
            keys: None,
            data_directory: None,
            store: None,
            address_file: None,
            seed: None,
            event_sink: None,
            workers: None,
            dns: None,
            capture: None,
            mining: MinerOptions::default(),
            clock: None,
            upnp: None,
            behavior: None,
            protocols: Vec::new(),
        }
    }

    /// Sets the configuration. What [`Self::bootstrap`] and [`Self::mine`] set applies in addition, whatever the order of the calls.
    pub fn config(mut self, config: Config) -> Self {
        let earlier = std::mem::replace(&mut self.config, config);
        self.config.bootstrap.extend(earlier.bootstrap);
        self.config.mining = self.config.mining.or(earlier.mining);
        self
    }

    /// Accepts connections on this address. Port 0 selects any free port; see [`Node::address`].
    pub fn listen(self, address: impl Into<SocketAddr>) -> Self {
        Self { listen: Some(address.into()), ..self }
    }

    /// Adds addresses to connect to first.
    pub fn bootstrap(mut self, addresses: impl IntoIterator<Item = SocketAddr>) -> Self {
        self.config.bootstrap.extend(addresses);
        self
    }

    /// Mines at this rate.
    pub fn mine(mut self, tries_per_second: u64) -> Self {
        self.config.mining = Some(Mining { tries_per_second });
        self
    }

    /// Searches for proofs of work on this many threads, which share the tries per second. One by default.
    pub fn miner_threads(mut self, threads: NonZeroUsize) -> Self {
        self.mining.threads = threads;
        self
    }

    /// Mines with this plot on a chain with proofs of space. By default, the plot is in memory and has an entry for each try per
    /// second.
    pub fn plot(mut self, plot: Arc<dyn PlotSource>) -> Self {
        self.mining.plot = Some(plot);
        self
    }

    /// Secures connections in this way.
    pub fn transport(self, transport: Transport) -> Self {
        Self { transport, ..self }
    }

    /// Lets pages from these origins, such as `https://class.example.org`, connect over a WebSocket. Without them, only a page from the IP
    /// address that it connects to may.
    pub fn trusted_origins(self, origins: Vec<String>) -> Self {
        Self { origins, ..self }
    }

    /// Uses these keys as the node's identity and account.
    pub fn keys(self, keys: KeyPair) -> Self {
        Self { keys: Some(keys), ..self }
    }

    /// Keeps keys, chain and address book in this directory, which stays locked until the node has stopped.
    pub fn data_directory(self, directory: DataDirectory) -> Self {
        Self { data_directory: Some(directory), ..self }
    }

    /// Keeps the chain in this store.
    pub fn store(self, store: Box<dyn Store>) -> Self {
        Self { store: Some(store), ..self }
    }

    /// Keeps the address book in this file.
    pub fn address_file(self, file: AddressFile) -> Self {
        Self { address_file: Some(file), ..self }
    }

    /// Seeds the node's random decisions and the losses on its links. Keys and encryption do not depend on it.
    pub fn seed(self, seed: u64) -> Self {
        Self { seed: Some(seed), ..self }
    }

    /// Passes every event to `sink`, beginning with the start. Events contain the number `node`, so that several nodes can share
    /// a sink.
    ///
    /// The node's task calls it, so it must be fast. [`NodeClient::events`](super::NodeClient::events) returns a stream instead.
    pub fn event_sink(self, node: u32, sink: EventSink) -> Self {
        Self { event_sink: Some((node, sink)), ..self }
    }

    /// Validates blocks on this pool, which several nodes can share. By default, the node has its own with one thread per
    /// processor.
    pub fn workers(self, workers: Workers) -> Self {
        Self { workers: Some(workers), ..self }
    }

    /// Resolves host names with this resolver instead of the operating system's.
    pub fn dns(self, resolver: DnsResolver) -> Self {
        Self { dns: Some(resolver), ..self }
    }

    /// Asks the local network's gateway to forward the node's port. Needs the feature `upnp`.
    pub fn upnp(self, upnp: Upnp) -> Self {
        Self { upnp: Some(upnp), ..self }
    }

    /// Wraps the state machine, for example to make the node misbehave.
    pub fn behavior(self, wrapper: BehaviorWrapper) -> Self {
        Self { behavior: Some(wrapper), ..self }
    }

    /// Runs a custom protocol.
    pub fn protocol(mut self, protocol: impl Protocol + 'static) -> Self {
        self.protocols.push(Box::new(protocol));
        self
    }

    #[cfg(test)]
    pub(super) fn clock(self, clock: Clock) -> Self {
        Self { clock: Some(clock), ..self }
    }

    /// Captures the messages on the node's connections; see [`Node::capture`].
    pub fn capture(mut self, scope: Scope) -> Self {
        self.capture = Some(scope);
        self
    }

    /// Starts the node in the current runtime. Returns once it listens.
    ///
    /// # Errors
    /// Nothing keeps running after an error.
    pub fn spawn(self) -> impl Future<Output = Result<Node, StartError>> + Send {
        // Without this type, each program that uses the crate would compile the whole driver again, with its own settings.
        let start: Pin<Box<dyn Future<Output = Result<Node, StartError>> + Send>> = Box::pin(self.start());
        start
    }

    async fn start(self) -> Result<Node, StartError> {
        let Self { spec, mut config, transport, origins, seed, event_sink, behavior, .. } = self;
        // Punching needs a TCP port that dials share. Windows allows that only if any other program may take the port too.
        let is_hidden = self.listen.is_some_and(|address| address.ip().is_loopback());
        if (transport == Transport::Quic || is_hidden || cfg!(windows)) && config.traversal == NatTraversal::Punching {
            config.traversal = NatTraversal::Checks;
        }
        // Before the store is opened: a port in use is the more likely mistake, and found faster.
        let listener = match self.listen {
            Some(address) => Some(Listener::bind(address, transport, config.traversal)?),
            None => None,
        };
        let address = listener.as_ref().map(|listener| listener.address);
        let mapping = self.upnp.map(|upnp| upnp.check(address)).transpose()?;
        if config.port == 0 {
            config.port = address.map_or(0, |address| address.port());
        }
        config.listen = address.map(|address| address.ip());
        // A node that listens on all addresses does not know at which one others reach it.
        config.address = config.address.or(address.filter(|address| !address.ip().is_unspecified()));

        let (chain, largest_block) = (spec.chain, block_payload(spec.most_transactions()));
        let (keys, directory, store, address_file) = (self.keys, self.data_directory, self.store, self.address_file);
        let loading = tokio::task::spawn_blocking(move || load(spec, keys, directory, store, address_file));
        let Loaded { keys, ledger, storage, addresses, payments, protocol_data, warnings } =
            loading.await.map_err(|error| StartError::System(format!("thread to load the chain: {error}")))??;

        // Bounded by the work that the driver starts.
        let (result_sender, results) = mpsc::unbounded_channel();
        let store_results = result_sender.clone();
        // The driver may have ended.
        let store = StoreThread::start(storage, move |input| drop(store_results.send(input)));
        let store = store.map_err(|error| StartError::System(format!("thread for the store: {error}")))?;

        let seed = seed.map_or_else(getrandom::u64, Ok).map_err(SecureError::from)?;
        let carrier = Carrier::new(Credentials::new(transport, &keys)?, address, origins, config.timing.pong)?;
        let listener = listener.map(|listener| carrier.listen(listener, &keys)).transpose()?;
        let clock = self.clock.unwrap_or_else(Clock::of_process);
        let (timing, bandwidth, traversal) = (config.timing, config.bandwidth, config.traversal);
        let mut state = State::new(config, keys, ledger, seed, clock.now());
        state.restore_payments(payments);
        state.restore_protocol_data(protocol_data);
        if let Some(addresses) = addresses {
            state.restore_addresses(&addresses, clock.now());
        }
        self.protocols.into_iter().for_each(|protocol| state.add_protocol(protocol));
        let id = state.id();
        let behavior: Box<dyn NodeBehavior> = match behavior {
            Some(wrap) => wrap(state),
            None => Box::new(state),
        };

        let workers = self.workers.unwrap_or_else(Workers::per_processor);
        if let Some(error) = workers.start_error() {
            let report = Command::Report { part: "workers".into(), error: Some(error) };
            // The driver receives it once it runs.
            let _ = result_sender.send(Input::Command(report));
        }
        let pause = Arc::new(PauseControl::default());
        let links = Arc::new(LinkTable::new(seed, id, Arc::clone(&pause), bandwidth));
        let (inbox, received) = inbox::inbox();
        let capture = self.capture.map(|scope| SharedCapture::new(scope, transport.name(), clock.clone()));
        let shared = Arc::new(Shared {
            carrier,
            chain,
            largest_block,
            timing,
            traversal,
            clock,
            workers,
            dns: self.dns.unwrap_or_else(DnsResolver::system),
            mining: self.mining,
            links: Arc::clone(&links),
            pause: Arc::clone(&pause),
            capture: capture.clone(),
            inbox,
            results: result_sender,
            next_connection: AtomicU64::new(1),
            stopping: watch::Sender::new(false),
        });
        let (requests, requested) = mpsc::unbounded_channel();
        let driver = Driver::new(behavior, shared, store, EventPublisher::new(event_sink));
        let sources = Sources { requests: requested, results, inbox: received, listener, mapping };
        let task = tokio::spawn(driver.run(sources, warnings));
        let client = NodeClient::of_task(id, &requests);
        Ok(Node { client, address, _requests: requests, pause, links, capture, task })
    }
}

struct Loaded {
    keys: KeyPair,
    ledger: Ledger,
    storage: Storage,
    addresses: Option<SavedAddresses>,
    payments: StoredPayments,
    protocol_data: ProtocolData,
    /// What the user should know about the files.
    warnings: Vec<String>,
}

/// Loads what is stored. Blocks the thread.
fn load(
    spec: Arc<ChainSpec>,
    keys: Option<KeyPair>,
    directory: Option<DataDirectory>,
    store: Option<Box<dyn Store>>,
    address_file: Option<AddressFile>,
) -> Result<Loaded, StartError> {
    let keys = match (keys, &directory) {
        (Some(keys), _) => keys,
        (None, Some(directory)) => identity::load_or_create(&directory.key_file())?,
        (None, None) => identity::generate()?,
    };
    let mut notice = None;
    let mut store = match (store, &directory) {
        (Some(store), _) => store,
        (None, Some(directory)) => {
            let store = DiskStore::open(directory.path(), &spec)?;
            notice = store.upgrade_notice();
            Box::new(store)
        }
        (None, None) => Box::new(MemoryStore::new()),
    };
    let address_file = address_file.or_else(|| directory.as_ref().map(|directory| AddressFile::in_directory(directory.path())));
    let ((payments, protocol_data), mut ledger) = match store.load()? {
        Some(mut stored) => (stored.take_beside_chain(), Ledger::restore(spec, stored)?),
        None => (Default::default(), Ledger::new(spec)),
    };
    // A block that cannot be read is reported when the node needs it.
    ledger.read_last_bodies(|id| store.block(id).ok().flatten());
    let (addresses, warning) = address_file.as_ref().map(AddressFile::load).unwrap_or_default();
    let warnings = notice.into_iter().chain(warning).collect();
    Ok(Loaded {
        keys,
        ledger,
        storage: Storage { store, addresses: address_file, directory },
        addresses,
        payments,
        protocol_data,
        warnings,
    })
}
