//! The backend on loopback sockets, in real time. A [`Launcher`] decides whether a node runs in
//! this process or in a separate one.

use super::heartbeat::Heartbeat;
use super::in_process::AllStorage;
use super::processes::{self, RunDirectory};
use super::{
    Backend, LinkResolver, LinkUpdate, NodeAction, NodeClients, clock_time, in_process, system_time,
};
use crate::limits::STOP;
use crate::measure::total_resident_memory;
use crate::preset::{EngineKind, Misconduct, Preset};
use crate::run::node_factory::NodeFactory;
use crate::state::Incident;
use rumormill_node::capture::{Entry, Query, Scope};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::link::LinkConditions;
use rumormill_node::net::Workers;
use rumormill_node::proto::{Command, EventSink, ProtocolFactories, Time};
use rumormill_node::store::SharedStore;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// The error message for a node that didn't complete its shutdown in time.
pub(super) const UNFINISHED: &str =
    "it didn't finish shutting down, so its last blocks may not be stored";

/// How long the run waits for a node to return the id of a payment or message. A node that takes
/// longer still sends the payment or message.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The settings for one start of a node on sockets, which carry its state over from earlier starts.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct NodeStart {
    pub node: u32,
    /// How many times the node has been started, including this time. Each start gets another
    /// random seed.
    pub run: u64,
    /// The address on which the node listened before, so that it listens there again. With `None`,
    /// it takes any free port.
    pub address: Option<SocketAddr>,
    /// The addresses to dial at the start: those of the neighbors that were listening when this
    /// node first started.
    pub bootstrap: Vec<SocketAddr>,
    /// Link conditions for what the node sends, by receiver.
    pub links: BTreeMap<u32, LinkConditions>,
    pub disk_full: bool,
    pub capture: Option<Scope>,
    /// The node's realm: a network name that keeps it apart from other runs with the same chain.
    /// See [`SocketBackend::set_realm`].
    #[serde(default)]
    pub realm: Option<String>,
    /// The node's hashes per second, if they differ from the preset's. With 0, it doesn't mine.
    #[serde(default)]
    pub hash_rate: Option<u64>,
}

/// A function that starts a node, and returns it with its listening address, or the reason why it
/// cannot start.
pub(super) type Launcher = Box<
    dyn Fn(
        &NodeFactory,
        &NodeStart,
        EventSink,
    ) -> Result<(Box<dyn RunningNode>, SocketAddr), String>,
>;

/// A node on sockets, in this process or in a separate one.
pub(super) trait RunningNode {
    fn control(&self, control: NodeAction);
    /// Has the node pay or publish, and waits up to [`ANSWER_TIMEOUT`] for the id. See
    /// [`Backend::originate`].
    fn originate(&self, command: Command) -> Result<Option<Hash256>, String>;
    /// Returns the node's captured messages that match the query, or `None` if it captures nothing.
    fn captured(&self, query: Query) -> Option<Vec<Entry>>;
    /// Returns how the node's process ended, if it has.
    fn exit_reason(&mut self) -> Option<String> {
        None
    }
    /// Returns the id of the node's own process, if it has one.
    fn process_id(&self) -> Option<u32> {
        None
    }
    fn kill(self: Box<Self>);
    /// Waits until a node that was shut down has ended; ends it at `deadline`. Fails unless it has
    /// saved everything.
    fn wait(self: Box<Self>, deadline: Instant) -> Result<(), String>;
}

#[derive(Default)]
struct Slot {
    running: Option<Box<dyn RunningNode>>,
    start: NodeStart,
    misconduct: Option<Misconduct>,
    /// Whether the node is shutting down, so that its end is expected and not a failure.
    shutting_down: bool,
}

/// How the listening ports of nodes are chosen when they first start.
enum Ports {
    From(u16),
    Preferred(Vec<Option<u16>>),
}

impl Ports {
    /// Returns the loopback address on which a node should first listen, or `None` for any free
    /// port.
    fn address(&self, node: u32) -> Option<SocketAddr> {
        let port = match self {
            Self::From(first) => first.checked_add(node.try_into().ok()?)?,
            Self::Preferred(ports) => (*ports.get(node as usize)?)?,
        };
        Some(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
    }
}

/// The backend that runs nodes on loopback ports, in real time.
///
/// Do not use it inside the runtime: it blocks. Dropping it ends all nodes and removes their
/// temporary data.
pub struct SocketBackend {
    // The nodes come first so that they are dropped before the launcher, which owns their data
    // directory.
    nodes: Vec<Slot>,
    launcher: Launcher,
    links: LinkResolver,
    ports: Ports,
    realm: Option<String>,
    factory: NodeFactory,
    /// The storage of all nodes, if they keep their data in memory.
    storage: Option<AllStorage>,
    stores: Vec<SharedStore>,
    clients: NodeClients,
    start_ms: u64,
    start: Time,
    events: EventSink,
    heartbeat: Heartbeat,
    /// The nodes that couldn't save everything when the run stopped, with the reason.
    unsaved: Vec<(u32, String)>,
}

impl SocketBackend {
    /// Creates a backend whose nodes run in this process, with their data in memory. None of them
    /// is running yet.
    pub fn in_process(
        preset: &Preset,
        protocols: ProtocolFactories,
        workers: Workers,
        runtime: Handle,
    ) -> Self {
        let (storage, clients) = (AllStorage::default(), NodeClients::default());
        let launcher = in_process::launcher(
            in_process::in_memory(storage.clone()),
            clients.clone(),
            workers,
            runtime,
        );
        let mut backend = Self::new(preset, clock_time().as_millis(), Some(storage), launcher);
        backend.factory.protocols = protocols;
        Self { clients, ..backend }
    }

    /// Creates a backend whose nodes run in this process, with data that stays in `directory` after
    /// the run. `start_ms` is when the first run there began; see [`Backend::start_ms`].
    pub fn in_process_at(
        directory: PathBuf,
        start_ms: u64,
        preset: &Preset,
        protocols: ProtocolFactories,
        workers: Workers,
        runtime: Handle,
    ) -> Self {
        let clients = NodeClients::default();
        let launcher =
            in_process::launcher(in_process::on_disk(directory), clients.clone(), workers, runtime);
        let mut backend = Self::new(preset, start_ms, None, launcher);
        backend.factory.protocols = protocols;
        Self { clients, ..backend }
    }

    /// Creates a backend whose nodes run as child processes and keep their data in `directory`.
    /// `program` is the path of this executable. None of the nodes is running yet.
    pub fn processes(preset: &Preset, program: PathBuf, directory: RunDirectory) -> Self {
        let start_ms = clock_time().as_millis();
        Self::new(preset, start_ms, None, processes::launcher(preset, start_ms, program, directory))
    }

    /// Creates a backend whose nodes run as processes of `program`, with data that stays in
    /// `directory` after the run, as in [`SocketBackend::in_process_at`].
    pub fn processes_at(
        directory: PathBuf,
        start_ms: u64,
        preset: &Preset,
        program: PathBuf,
    ) -> Self {
        Self::new(preset, start_ms, None, processes::launcher(preset, start_ms, program, directory))
    }

    /// Has the nodes listen on consecutive ports. A node whose port is in use doesn't start.
    pub fn set_first_port(&mut self, port: u16) {
        self.ports = Ports::From(port);
    }

    /// Has each node listen on the port at its index in `ports` if that is free, and otherwise on
    /// any free port.
    pub fn prefer_ports(&mut self, ports: Vec<Option<u16>>) {
        self.ports = Ports::Preferred(ports);
    }

    /// Keeps the nodes apart from those of another run with the same chain; see
    /// [`Config::realm`](rumormill_node::proto::Config::realm).
    pub fn set_realm(&mut self, realm: Option<String>) {
        self.realm = realm;
    }

    fn new(
        preset: &Preset,
        start_ms: u64,
        storage: Option<AllStorage>,
        launcher: Launcher,
    ) -> Self {
        let mut backend = Self {
            nodes: Vec::new(),
            launcher,
            links: LinkResolver::default(),
            ports: Ports::Preferred(Vec::new()),
            realm: None,
            factory: NodeFactory::new(preset, Some(start_ms)),
            storage,
            stores: Vec::new(),
            clients: NodeClients::default(),
            start_ms,
            start: Time::default(),
            events: Arc::new(|_| {}),
            heartbeat: Heartbeat::start(),
            unsaved: Vec::new(),
        };
        for _ in 0..preset.nodes.count {
            backend.add_node();
        }
        // Adding the nodes may have mined the chain that they start with, so the run starts only
        // now.
        Self { start: system_time(), ..backend }
    }

    fn running(&self, node: u32) -> Option<&dyn RunningNode> {
        self.nodes.get(node as usize)?.running.as_deref()
    }

    /// Starts or restarts a node. A node's port is known only once it listens, so of two linked
    /// nodes, the one that first starts later dials.
    fn launch(&mut self, node: u32) -> Result<(), String> {
        let neighbors =
            self.factory.neighbors(node).iter().filter_map(|peer| self.address(*peer)).collect();
        let Some(slot) = self.nodes.get_mut(node as usize) else { return Ok(()) };
        if let Some(previous) = slot.running.take() {
            // The previous instance was shut down, but may not have ended yet.
            previous.control(NodeAction::Command(Command::Shutdown));
            // An incomplete shutdown is ignored, because the node downloads again whatever it has
            // lost.
            let _ = previous.wait(Instant::now() + STOP);
        }
        if slot.start.run == 0 {
            slot.start.bootstrap = neighbors;
        }
        slot.start.run += 1;
        slot.start.realm.clone_from(&self.realm);
        slot.shutting_down = false;

        let peers = (0..self.links.count()).filter(|to| *to != node);
        let links = peers.map(|to| (to, self.links.conditions(node, to)));
        slot.start.links = links.filter(|(_, conditions)| !conditions.is_clear()).collect();

        let launch = |address| {
            (self.launcher)(
                &self.factory,
                &NodeStart { address, ..slot.start.clone() },
                self.events.clone(),
            )
        };
        let (running, address) = match (slot.start.address, self.ports.address(node)) {
            // A preferred port that is taken gives way to any free one.
            (None, Some(preferred)) if matches!(self.ports, Ports::Preferred(_)) => {
                launch(Some(preferred)).or_else(|_| launch(None))
            }
            // A restarted node needs its previous address, which its peers dial.
            (previous, assigned) => launch(previous.or(assigned)),
        }?;
        if slot.misconduct.is_some() {
            running.control(NodeAction::Misbehave(slot.misconduct));
        }
        slot.running = Some(running);
        slot.start.address = Some(address);
        Ok(())
    }
}

impl Backend for SocketBackend {
    fn kind(&self) -> EngineKind {
        EngineKind::Sockets
    }

    fn set_events(&mut self, events: EventSink) {
        self.events = events;
    }

    fn start_time(&self) -> Time {
        self.start
    }

    fn start_ms(&self) -> Option<u64> {
        Some(self.start_ms)
    }

    fn elapsed(&self) -> Duration {
        system_time().since(self.start)
    }

    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        let Some(slot) = self.nodes.get_mut(node as usize) else { return Ok(()) };

        // The slot remembers what the node's next start needs. A running node then gets the action
        // too.
        match control {
            NodeAction::Start => return self.launch(node),
            NodeAction::Kill => {
                if let Some(running) = slot.running.take() {
                    running.kill();
                }
            }
            NodeAction::SetLink { to, conditions } => {
                slot.start.links.insert(to, conditions);
            }
            NodeAction::DiskFull(full) => slot.start.disk_full = full,
            NodeAction::Misbehave(misconduct) => slot.misconduct = misconduct,
            NodeAction::Command(Command::Shutdown) => slot.shutting_down = true,
            NodeAction::Capture(scope) => {
                slot.start.capture = Some(scope);
                return Ok(());
            }
            NodeAction::Pause(_) | NodeAction::Command(_) | NodeAction::ReleaseCapture(_) => {}
        }
        if let Some(running) = &slot.running {
            running.control(control);
        }
        Ok(())
    }

    fn update_links(&mut self, updates: &[LinkUpdate]) {
        for update in updates {
            self.links.apply(update);
        }

        // A node that isn't running gets its conditions when it starts.
        for (from, receivers) in self.links.affected_by(updates) {
            let Some(slot) = self.nodes.get_mut(from as usize) else { continue };
            let Some(running) = &slot.running else { continue };
            for to in receivers.iter(self.links.count()).filter(|to| *to != from) {
                let conditions = self.links.conditions(from, to);
                if slot.start.links.insert(to, conditions).unwrap_or_default() != conditions {
                    running.control(NodeAction::SetLink { to, conditions });
                }
            }
        }
    }

    fn add_node(&mut self) {
        let node = self.nodes.len() as u32;
        self.nodes
            .push(Slot { start: NodeStart { node, ..NodeStart::default() }, ..Slot::default() });
        if let Some(all) = &self.storage {
            let storage = in_process::storage(&self.factory, node);
            self.stores.push(storage.store.clone());
            all.borrow_mut().push(storage);
        }
    }

    fn set_starting_hash_rate(&mut self, node: u32, rate: u64) {
        if let Some(slot) = self.nodes.get_mut(node as usize) {
            slot.start.hash_rate = Some(rate);
        }
    }

    fn originate(&mut self, node: u32, command: Command) -> Result<Option<Hash256>, String> {
        self.running(node).map_or(Ok(None), |running| running.originate(command))
    }

    fn captured(&mut self, node: u32, query: Query) -> Option<Vec<Entry>> {
        self.running(node)?.captured(query)
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        self.nodes.get(node as usize).map(|_| self.factory.id(node))
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.nodes.get(node as usize)?.start.address
    }

    fn take_absences(&mut self) -> Vec<Incident> {
        self.heartbeat.take_absences()
    }

    fn take_failed(&mut self) -> Vec<(u32, String)> {
        let mut failed = std::mem::take(&mut self.unsaved);
        for (node, slot) in (0..).zip(&mut self.nodes) {
            if let Some(reason) = slot.running.as_mut().and_then(|running| running.exit_reason()) {
                slot.running = None;
                if !slot.shutting_down {
                    failed.push((node, reason));
                }
            }
        }
        failed
    }

    fn memory(&self) -> u64 {
        let processes: Vec<_> =
            self.nodes.iter().filter_map(|slot| slot.running.as_ref()?.process_id()).collect();
        total_resident_memory(&processes)
    }

    fn stores(&self) -> &[SharedStore] {
        &self.stores
    }

    fn clients(&self) -> NodeClients {
        self.clients.clone()
    }

    fn stop(&mut self) {
        let running: Vec<_> = (0..)
            .zip(&mut self.nodes)
            .filter_map(|(index, slot)| Some((index, slot.running.take()?)))
            .collect();
        for (_, node) in &running {
            node.control(NodeAction::Command(Command::Shutdown));
        }
        // The nodes stop in parallel, so they share one deadline.
        let deadline = Instant::now() + STOP;
        for (index, node) in running {
            if let Err(reason) = node.wait(deadline) {
                self.unsaved.push((index, reason));
            }
        }
    }
}
