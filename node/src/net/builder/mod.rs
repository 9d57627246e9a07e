//! Configures and starts a node. This file has the options, `start` the steps from them to a
//! running node, and `load` reads what the node has stored.

mod load;
mod start;

use super::clock::Clock;
use super::dns::DnsResolver;
use super::miner::MinerOptions;
use super::node::Node;
use super::port_mapping::{Upnp, UpnpError};
use super::secure::{SecureError, Transport};
use super::workers::Workers;
use crate::capture::Scope;
use crate::chain::{ChainSpec, KeyPair, PlotSource, RestoreError};
use crate::proto::{BehaviorWrapper, Config, EventSink, Mining, Protocol};
use crate::store::{AddressFile, DataDirectory, Store, StoreError};
use load::StorageOptions;
use std::io;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::pin::Pin;
use std::sync::Arc;

/// Configures a node. Created by [`Node::builder`].
///
/// By default, a node has a new random key, keeps its chain in memory, does not listen, and does
/// not mine.
///
/// # Example
///
/// A node with a fixed identity, which accepts connections on any free port:
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use rumormill_node::{ChainSpec, KeyPair, Node};
///
/// let keys = KeyPair::from_seed([7; 32]);
/// let id = keys.node_id();
///
/// let node = Node::builder(ChainSpec::lab())
///     .keys(keys)
///     .listen(([127, 0, 0, 1], 0))
///     .spawn()
///     .await?;
///
/// assert_eq!(node.id(), id);
/// assert_ne!(node.address().unwrap().port(), 0);
///
/// node.stop().await?;
/// # Ok(())
/// # }
/// ```
#[must_use = "a node starts with `spawn`"]
pub struct NodeBuilder {
    spec: Arc<ChainSpec>,
    config: Config,
    listen: Option<SocketAddr>,
    transport: Transport,
    origins: Vec<String>,
    storage: StorageOptions,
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
        /// The address that the node tried to listen on.
        address: SocketAddr,
        /// The operating system's reason for refusing the address.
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
        io::ErrorKind::AddrInUse => "another program listens there; choose another port, or port \
                                     0 for any free one"
            .to_owned(),
        io::ErrorKind::AddrNotAvailable => "this machine does not have that address; listen on \
                                            127.0.0.1 for this machine only, or on 0.0.0.0 for all"
            .to_owned(),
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
            storage: StorageOptions::default(),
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

    /// Sets the node's configuration. The values of [`Self::bootstrap`] and [`Self::mine`] apply in
    /// addition, whatever the order of the calls.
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

    /// Adds bootstrap addresses, which the node connects to first.
    pub fn bootstrap(mut self, addresses: impl IntoIterator<Item = SocketAddr>) -> Self {
        self.config.bootstrap.extend(addresses);
        self
    }

    /// Makes the node mine, at this many hashes per second.
    pub fn mine(mut self, tries_per_second: u64) -> Self {
        self.config.mining = Some(Mining { tries_per_second });
        self
    }

    /// Searches for proofs of work on this many threads, which share the tries per second. One by
    /// default.
    pub fn miner_threads(mut self, threads: NonZeroUsize) -> Self {
        self.mining.threads = threads;
        self
    }

    /// Mines with this plot on a chain with proofs of space. By default, the plot is in memory and
    /// has an entry for each try per second.
    pub fn plot(mut self, plot: Arc<dyn PlotSource>) -> Self {
        self.mining.plot = Some(plot);
        self
    }

    /// Sets the transport, which decides how the node's connections are encrypted.
    pub fn transport(self, transport: Transport) -> Self {
        Self { transport, ..self }
    }

    /// Lets web pages from these origins, such as `https://class.example.org`, connect over a
    /// WebSocket. By default, a page may only connect to the IP address that it was loaded from.
    pub fn trusted_origins(self, origins: Vec<String>) -> Self {
        Self { origins, ..self }
    }

    /// Uses these keys as the node's identity and account.
    pub fn keys(mut self, keys: KeyPair) -> Self {
        self.storage.keys = Some(keys);
        self
    }

    /// Stores the node's keys, chain and address book in this directory, which stays locked until
    /// the node has stopped.
    pub fn data_directory(mut self, directory: DataDirectory) -> Self {
        self.storage.data_directory = Some(directory);
        self
    }

    /// Keeps the chain in this store.
    pub fn store(mut self, store: Box<dyn Store>) -> Self {
        self.storage.store = Some(store);
        self
    }

    /// Keeps the address book in this file.
    pub fn address_file(mut self, file: AddressFile) -> Self {
        self.storage.address_file = Some(file);
        self
    }

    /// Seeds the node's random decisions and the losses on its links. Keys and encryption do not
    /// depend on it.
    pub fn seed(self, seed: u64) -> Self {
        Self { seed: Some(seed), ..self }
    }

    /// Passes every event to `sink`, beginning with the start. Events contain the number `node`, so
    /// that several nodes can share a sink.
    ///
    /// The node's task calls it, so it must be fast.
    /// [`NodeClient::events`](super::NodeClient::events) returns a stream instead.
    pub fn event_sink(self, node: u32, sink: EventSink) -> Self {
        Self { event_sink: Some((node, sink)), ..self }
    }

    /// Validates blocks on this pool, which several nodes can share. By default, the node has its
    /// own with one thread per processor.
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

    /// Starts the node in the current tokio runtime, and returns once it is listening.
    ///
    /// # Errors
    /// [`StartError`] lists the reasons. Nothing keeps running after an error.
    pub fn spawn(self) -> impl Future<Output = Result<Node, StartError>> + Send {
        // The boxed trait object hides the future's type. Otherwise each program that uses the
        // crate would compile the whole driver again, with its own settings.
        let start: Pin<Box<dyn Future<Output = Result<Node, StartError>> + Send>> =
            Box::pin(self.start());
        start
    }
}
