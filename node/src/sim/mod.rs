//! The simulation driver: runs many nodes in virtual time. The same seed always gives the same
//! trace, on any number of threads.
//!
//! The nodes are the same [`State`]s that `net` runs over TCP. Work that a real node does outside
//! its state machine (validation, signatures, disk) takes no virtual time, unless a time is set for
//! it, and its results are shared by the nodes of a thread.
//!
//! It is a conservative parallel discrete-event simulation, whose lookahead is the latency of the
//! links. Each node has its own event queue, ordered by time. Nodes have an effect on each other
//! only through messages, which take at least the latency of a link. So each node runs alone for a
//! window of that length, and then they exchange their messages. Nodes must not share state in any
//! other way.
//!
//! | File | Topic |
//! |---|---|
//! | `windows`, `agenda` | runs the nodes, on one thread or several; whose event is next |
//! | `mailbox` | events between the threads |
//! | `host`, `disk`, `miner`, `queue` | one machine: node, disk, miner, and their events |
//! | `execute` | executes the outputs of a node |
//! | `dials`, `router` | how connections begin, and routers that prevent it |
//! | `connections`, `link`, `line`, `downlink` | connections, and how messages travel over them |
//! | `world`, `link_model` | addresses, names and link conditions |
//! | `worker` | shared results of validations and signature checks |

mod agenda;
mod connections;
mod dials;
mod disk;
mod downlink;
mod execute;
mod host;
mod line;
mod link;
mod link_model;
mod mailbox;
mod miner;
mod queue;
mod router;
mod windows;
mod worker;
mod world;

#[doc(hidden)]
pub use link_model::LinkModel;
pub use router::Router;

use crate::capture::{Capture, Scope};
use crate::chain::{Block, BlockId, ChainSpec, Hash256, KeyPair, NodeId};
use crate::link::LinkConditions;
use crate::proto::{
    BehaviorWrapper, Command, Config, Counters, EventFilter, EventSink, Input, NodeBehavior, Order,
    State, SubmitError, Time,
};
use crate::store::{MemoryStore, SavedAddresses, Store, StoreError};
use agenda::Agenda;
use downlink::Downlink;
use host::{Context, SimulatedHost};
use line::Line;
use mailbox::Mailbox;
use queue::SimEvent;
use sha2::{Digest, Sha256};
use std::hash::Hasher;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use windows::Load;
use worker::Worker;
use world::{PORT, World};

/// The user agent of simulated nodes, which replaces the default one. It is fixed because
/// handshakes affect the trace hash and the byte counts, which a new version number alone must not
/// change.
const AGENT: &str = "rumormill/0.1.0";

/// A simulated network of nodes, which runs in virtual time. The same seed always gives the same
/// run.
///
/// # Example
///
/// Alice mines for ten seconds of virtual time, and Bob follows her chain:
///
/// ```
/// use rumormill_node::proto::Mining;
/// use rumormill_node::store::MemoryStore;
/// use rumormill_node::{ChainSpec, Config, KeyPair, Simulation};
/// use std::time::Duration;
///
/// // A block takes a second on average, at 50 hashes per second.
/// let spec = ChainSpec::lab().with_miners(1_000, 50);
/// let seed = 1;
/// let mut simulation = Simulation::new(spec.into(), seed);
///
/// let miner = Config { mining: Some(Mining { tries_per_second: 50 }), ..Config::default() };
/// let alice = simulation.add(miner, KeyPair::from_seed([1; 32]), Box::new(MemoryStore::new()))?;
///
/// let follower = Config { bootstrap: vec![Simulation::address(alice)], ..Config::default() };
/// let bob = simulation.add(follower, KeyPair::from_seed([2; 32]), Box::new(MemoryStore::new()))?;
///
/// simulation.run_for(Duration::from_secs(10));
///
/// assert!(simulation.node(bob).unwrap().ledger().tip().height > 0);
/// assert!(simulation.agrees());
/// # Ok::<(), rumormill_node::store::StoreError>(())
/// ```
///
/// # Testing protocols
///
/// A simulation checks nothing by itself. A protocol's [`agree`](crate::ProtocolContext::agree) and
/// [`fail`](crate::ProtocolContext::fail) only emit events here, so a violation goes unnoticed. To
/// test a protocol, use `ProtocolTest` from the crate `rumormill-scenario`, which injects faults
/// and reports the seed that fails.
pub struct Simulation {
    now: Time,
    started: Time,
    hosts: Vec<SimulatedHost>,
    agenda: Agenda,
    world: World,
    /// The caches of validation results, one for each thread.
    workers: Vec<Worker>,
    /// The events in transit between nodes, in one mailbox for each group of nodes that a thread
    /// runs.
    mailboxes: Vec<Mailbox>,
    /// The number of threads that the user asked for, if any.
    threads: Option<usize>,
    /// The number of cores on this machine, which is the default limit on threads.
    cores: usize,
    load: Load,
}

/// The answer of a node to a transaction that was submitted to it.
#[cfg(feature = "tcp")]
pub(crate) struct Submission {
    pub(crate) id: crate::chain::TxId,
    pub(crate) result: Result<(), crate::proto::SubmitError>,
    pub(crate) is_stored: bool,
}

impl Simulation {
    /// Creates an empty network. Virtual time starts a second after the chain's genesis.
    pub fn new(spec: Arc<ChainSpec>, seed: u64) -> Self {
        let now = Time::from_millis(spec.genesis_time.saturating_add(1_000));
        let mut mailbox = Mailbox::default();
        mailbox.set_partitions(1);
        Self {
            now,
            started: now,
            hosts: Vec::new(),
            agenda: Agenda::default(),
            world: World::new(spec, seed),
            workers: vec![Worker::default()],
            mailboxes: vec![mailbox],
            threads: None,
            cores: thread::available_parallelism().map_or(1, usize::from),
            load: Load::default(),
        }
    }

    /// Sets the number of threads, which does not change the results. By default a simulation uses
    /// all cores while much happens.
    pub fn set_threads(&mut self, count: usize) {
        self.threads = Some(count);
    }

    /// Sets the callback that receives the events of all nodes.
    pub fn set_events(&mut self, events: EventSink) {
        self.world.events = Some(events);
    }

    /// Sets the filter that decides which events are reported. Each thread applies it to its own
    /// nodes, before the events of all threads are sorted.
    pub fn set_event_filter(&mut self, filter: EventFilter) {
        self.world.filter = Some(filter);
    }

    /// Returns the default address of the node with this index, even if that node hasn't been added
    /// yet.
    pub fn address(index: usize) -> SocketAddr {
        World::address(index)
    }

    /// Moves a node's address into the public /16 network with this number. Call it before the node
    /// starts. Numbers beyond 20,000 repeat.
    pub fn set_network(&mut self, index: usize, network: u32) {
        self.world.set_network(index, network);
    }

    /// Swaps the addresses of two stopped nodes.
    #[cfg(test)]
    pub(crate) fn swap_addresses(&mut self, one: usize, other: usize) {
        self.world.swap_addresses(one, other);
    }

    /// Puts a node behind a NAT router. Call it before the node starts. See
    /// [`NatTraversal`](crate::proto::NatTraversal) for how the node copes.
    pub fn set_router(&mut self, index: usize, router: Router) {
        self.world.routers.insert(index, router);
    }

    /// Makes a node upload long messages to one peer at a time, instead of to several at once.
    pub fn set_sequential_uploads(&mut self, index: usize, sequential: bool) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.sequential_uploads = sequential;
        }
    }

    /// Limits what a node receives from all peers together, in bytes per second; `None` for no
    /// limit. Set it before the node starts.
    pub fn set_download_bandwidth(&mut self, index: usize, bandwidth: Option<u64>) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.downlink = bandwidth.map(|bandwidth| Box::new(Downlink::new(bandwidth)));
        }
    }

    /// Limits what a node sends to all peers together, in bytes per second, without telling the
    /// node. The first call must come before the node starts; later ones change the rate.
    #[doc(hidden)]
    pub fn set_line_bandwidth(&mut self, index: usize, bandwidth: u64) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.line.get_or_insert_with(|| Box::new(Line::new(bandwidth))).bandwidth = bandwidth;
        }
    }

    /// Returns the current address of the node with this index.
    pub fn address_of(&self, index: usize) -> SocketAddr {
        self.world.address_of(index)
    }

    /// Sets the addresses that a DNS name resolves to. An empty list removes the name.
    pub fn name(&mut self, host: &str, addresses: Vec<IpAddr>) {
        if addresses.is_empty() {
            self.world.names.remove(host);
        } else {
            self.world.names.insert(host.to_owned(), addresses);
        }
    }

    /// Adds a node with this store and starts it. Returns its index.
    ///
    /// # Errors
    /// Fails if the store cannot be read or holds another chain.
    pub fn add(
        &mut self,
        config: Config,
        keys: KeyPair,
        store: Box<dyn Store>,
    ) -> Result<usize, StoreError> {
        let index = self.add_stopped(config, keys, store);
        self.restart(index)?;
        Ok(index)
    }

    /// Adds a node without starting it. Returns its index; [`Simulation::restart`] starts it.
    pub fn add_stopped(
        &mut self,
        mut config: Config,
        keys: KeyPair,
        store: Box<dyn Store>,
    ) -> usize {
        if config.agent == Config::default().agent {
            AGENT.clone_into(&mut config.agent);
        }
        let index = self.hosts.len();
        self.world.add(keys.node_id());
        self.hosts.push(SimulatedHost::new(
            index,
            Config { port: PORT, ..config },
            keys,
            store,
            self.world.seed,
        ));
        self.agenda.set(index, Time::MAX);
        index
    }

    /// Makes a node tell its peers that it accepts no inbound connections, because nobody outside
    /// the simulation can dial it. Takes effect at the node's next start.
    pub fn stop_listening(&mut self, index: usize) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.config.port = 0;
        }
    }

    /// Adds a proxy for a real node outside the simulation, with that node's id and address, and
    /// returns the proxy's index. `behavior` exchanges messages with the real node.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Simulation::restart`].
    pub fn add_gateway(
        &mut self,
        outside: NodeId,
        address: SocketAddr,
        behavior: BehaviorWrapper,
    ) -> Result<usize, StoreError> {
        // A proxy never uses its own key and store, so any will do.
        let index = self.add_stopped(
            Config::default(),
            KeyPair::from_seed(outside.0),
            Box::new(MemoryStore::default()),
        );
        self.world.set_outside(index, outside, address);
        self.set_behavior(index, Some(behavior));
        self.restart(index)?;
        Ok(index)
    }

    /// Sets the virtual time of an empty network, for example to real time.
    pub fn start_at(&mut self, now: Time) {
        (self.now, self.started) = (now, now);
    }

    /// Sets the wrapper around a node's state machine from its next start on, which can add
    /// protocols or make the node misbehave. `None` gives a plain, honest node.
    pub fn set_behavior(&mut self, index: usize, wrap: Option<BehaviorWrapper>) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.wrap = wrap;
        }
    }

    /// Makes a node capture its messages from its next start on. This doesn't affect the course of
    /// the simulation.
    pub fn set_capture(&mut self, index: usize, scope: Scope) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.capture_scope = Some(Box::new(scope));
        }
    }

    /// Returns the messages that a node has captured, or `None` if it is stopped or captures none.
    pub fn capture(&mut self, index: usize) -> Option<&mut Capture> {
        self.hosts.get_mut(index)?.capture.as_deref_mut()
    }

    /// Starts a stopped node from its store. Does nothing if the node is running.
    ///
    /// # Errors
    /// Fails if the store cannot be read or holds another chain.
    pub fn restart(&mut self, index: usize) -> Result<(), StoreError> {
        let start = |host: &mut SimulatedHost, cx: &mut Context<'_>| {
            if host.node.is_none() { host.start(cx) } else { Ok(()) }
        };
        self.with_host(index, start).unwrap_or(Ok(()))
    }

    /// Kills a node like `kill -9`. Only its store remains. Its peers notice that the connections
    /// are reset.
    pub fn kill(&mut self, index: usize) {
        self.with_host(index, SimulatedHost::kill);
    }

    /// Pauses a node like a stopped process, or resumes it. Its connections stay, and inputs wait.
    pub fn set_paused(&mut self, index: usize, paused: bool) {
        self.with_host(index, |host, cx| host.set_paused(paused, cx));
    }

    /// Makes all writes to a node's store fail, or succeed again.
    pub fn set_disk_full(&mut self, index: usize, full: bool) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.disk.is_full = full;
            host.trace(self.now, "disk", full);
        }
    }

    /// Sets how long reads and writes wait for a node's disk. A node that is killed loses the
    /// writes that still wait.
    pub fn set_disk_latency(&mut self, index: usize, latency: Duration) {
        if let Some(host) = self.hosts.get_mut(index) {
            host.disk.latency = latency;
        }
    }

    /// Returns the address book that a node has saved, if any. Changes take effect at the node's
    /// next start.
    pub fn saved_addresses_mut(&mut self, index: usize) -> Option<&mut SavedAddresses> {
        self.hosts.get_mut(index)?.addresses.as_deref_mut()
    }

    /// Sets the conditions of the link from one node to another.
    pub fn set_link(&mut self, from: usize, to: usize, conditions: LinkConditions) {
        self.world.set_conditions(from, to, conditions);
        self.with_host(from, |host, cx| host.update_links(Some(to), cx));
    }

    /// The conditions of the link from one node to another.
    pub fn link(&self, from: usize, to: usize) -> LinkConditions {
        self.world.conditions(from, to)
    }

    /// Sets the default conditions, which apply to every link that has none of its own.
    pub fn set_links(&mut self, conditions: LinkConditions) {
        self.world.set_default_conditions(conditions);
        for index in 0..self.hosts.len() {
            self.with_host(index, |host, cx| host.update_links(None, cx));
        }
    }

    /// Sets how long each node takes to validate a block. By default, that takes no virtual time.
    pub fn set_validation_time(&mut self, time: Duration) {
        self.world.validation_time = time;
    }

    /// Adds this many bytes to each block on the wire, as if it had more transactions that its
    /// receivers haven't seen.
    pub fn set_block_padding(&mut self, bytes: usize) {
        self.world.block_padding = bytes;
    }

    /// Cuts or heals the link between two nodes. On a cut link messages wait, as TCP would
    /// retransmit them, and dials time out.
    pub fn set_cut(&mut self, a: usize, b: usize, cut: bool) {
        for (from, to) in [(a, b), (b, a)] {
            self.set_link(from, to, LinkConditions { cut, ..self.link(from, to) });
        }
    }

    /// Partitions the network: cuts all links between nodes of different groups, and heals those
    /// within a group. The nodes that aren't listed form one more group, so an empty `groups` heals
    /// all links.
    pub fn partition(&mut self, groups: &[&[usize]]) {
        let group_of = |index: usize| groups.iter().position(|group| group.contains(&index));
        for (a, b) in (0..self.len()).flat_map(|a| (0..a).map(move |b| (a, b))) {
            let cut = group_of(a) != group_of(b);
            if self.link(a, b).cut != cut || self.link(b, a).cut != cut {
                self.set_cut(a, b, cut);
            }
        }
    }

    /// Sends a command to a node.
    pub fn command(&mut self, index: usize, command: Command) {
        if matches!(command, Command::Connect(_) | Command::ConnectHost(_)) {
            self.world.on_ordered_dial();
        }
        self.schedule_input(index, Input::Command(command));
    }

    /// Sends an [`Order`] to a node, which handles it after the commands that were sent earlier.
    #[doc(hidden)]
    pub fn order(&mut self, index: usize, order: Order) {
        self.schedule_input(index, Input::Order(order));
    }

    fn schedule_input(&mut self, index: usize, input: Input) {
        self.with_host(index, |host, cx| host.schedule(cx.now, SimEvent::Input(Box::new(input))));
    }

    /// Makes a node handle a command immediately, and returns the id of the payment or message that
    /// it creates, if any. A paused node handles it when it resumes, so there is no id.
    #[doc(hidden)]
    pub fn originate(
        &mut self,
        index: usize,
        command: Command,
    ) -> Result<Option<Hash256>, SubmitError> {
        self.with_host(index, |host, cx| host.originate(command, cx)).unwrap_or(Ok(None))
    }

    /// Makes a node handle a command that submits a transaction immediately, and returns its
    /// answer. Returns `None` if the node is paused or stopped.
    #[cfg(feature = "tcp")]
    pub(crate) fn submit(&mut self, index: usize, command: Command) -> Option<Submission> {
        self.with_host(index, |host, cx| host.submit(command, cx)).flatten()
    }

    /// Looks up a block in a running node's memory or store.
    pub fn block(&self, index: usize, id: &BlockId) -> Option<Arc<Block>> {
        let in_memory = self.node(index)?.ledger().body(id);
        in_memory.or_else(|| self.hosts.get(index)?.store.block(id).ok().flatten())
    }

    /// Makes a node report these counters immediately. This doesn't affect the course of the
    /// simulation.
    pub fn read(&mut self, index: usize, counters: Counters) {
        self.with_host(index, |host, cx| host.read(counters, cx));
    }

    /// Returns the state of the node with this index, or `None` if it isn't running.
    pub fn node(&self, index: usize) -> Option<&State> {
        self.hosts.get(index)?.node.as_deref().map(NodeBehavior::state)
    }

    /// All running nodes, in order of index.
    pub fn nodes(&self) -> impl Iterator<Item = &State> {
        self.hosts.iter().filter_map(|host| host.node.as_deref().map(NodeBehavior::state))
    }

    /// Returns the number of nodes, including stopped ones.
    pub fn len(&self) -> usize {
        self.hosts.len()
    }

    /// Returns whether the simulation has no nodes.
    pub fn is_empty(&self) -> bool {
        self.hosts.is_empty()
    }

    /// Returns the current virtual time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the virtual time that has passed since the simulation started.
    pub fn elapsed(&self) -> Duration {
        self.now.since(self.started)
    }

    /// Returns the total number of messages that have been delivered to nodes.
    pub fn delivered(&self) -> u64 {
        self.hosts.iter().map(|host| host.delivered).sum()
    }

    /// The hash of everything that happened so far. Equal runs have equal hashes.
    pub fn trace_hash(&self) -> Hash256 {
        let hashes = self.hosts.iter().map(|host| host.trace.finish().to_le_bytes());
        Hash256(hashes.fold(Sha256::new(), |all, hash| all.chain_update(hash)).finalize().into())
    }

    /// Time of the next event, if there is one.
    pub fn next(&self) -> Option<Time> {
        Some(self.agenda.first()).filter(|next| *next < Time::MAX)
    }

    /// Processes the next event. Returns false if there is none.
    pub fn step(&mut self) -> bool {
        let Some(next) = self.next() else { return false };
        self.now = next;
        let first = self.agenda.before(next + Duration::from_micros(1));
        first.and_then(|index| self.with_host(index, SimulatedHost::step)).is_some()
    }

    /// Advances the simulation by `duration` of virtual time.
    pub fn run_for(&mut self, duration: Duration) {
        self.run_to(self.now + duration, || true);
    }

    /// Advances the simulation until `done` returns true, checking every `interval` of virtual
    /// time. Returns false if `limit` passes first.
    pub fn run_until(
        &mut self,
        limit: Duration,
        interval: Duration,
        mut done: impl FnMut(&Self) -> bool,
    ) -> bool {
        let end = self.now + limit;
        while !done(self) {
            if self.now >= end {
                return false;
            }
            self.run_for(interval.min(end.since(self.now)).max(Duration::from_micros(1)));
        }
        true
    }

    /// Whether all running nodes have the same tip.
    pub fn agrees(&self) -> bool {
        let mut tips = self.nodes().map(|node| node.ledger().tip().id);
        tips.next().is_none_or(|first| tips.all(|tip| tip == first))
    }

    /// Calls `action` on a node's host, and then delivers the messages and events that result.
    /// Returns `None` if there is no such node.
    fn with_host<T>(
        &mut self,
        index: usize,
        action: impl FnOnce(&mut SimulatedHost, &mut Context<'_>) -> T,
    ) -> Option<T> {
        let host = self.hosts.get_mut(index)?;
        let worker = self.workers.first_mut()?;
        let mailbox = self.mailboxes.first_mut()?;
        let result =
            action(host, &mut Context { now: self.now, world: &self.world, worker, mailbox });
        self.agenda.set(index, host.next());
        self.deliver();
        Some(result)
    }

    /// Delivers the events that nodes on this thread have sent to each other, and passes their
    /// reports to the event sink.
    fn deliver(&mut self) {
        let Some(mailbox) = self.mailboxes.first_mut() else { return };
        for event in mailbox.sent.iter_mut().flat_map(|sent| sent.drain(..)) {
            let index = event.to;
            if let Some(host) = self.hosts.get_mut(index) {
                host.receive(event);
                self.agenda.set(index, host.next());
            }
        }
        self.world.report(&mut mailbox.reported);
    }
}

#[cfg(test)]
mod tests;
