//! The backend in virtual time.

use super::{Backend, LinkResolver, LinkUpdate, NodeAction};
use crate::preset::{EngineKind, Misconduct, Settings, Uploads};
use crate::run::adversary::switch;
use crate::run::node_factory::{NodeFactory, NodePlan};
use crate::values::units::UNLIMITED;
use rumormill_node::capture::{Entry, Query};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Counters, EventFilter, EventSink, Time};
use rumormill_node::sim::{LinkModel, Simulation};
use rumormill_node::store::SharedStore;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

/// The run's link conditions, which the threads of the simulation read whenever a link opens.
#[derive(Default)]
struct SharedLinks(RwLock<LinkResolver>);

impl SharedLinks {
    fn read(&self) -> RwLockReadGuard<'_, LinkResolver> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LinkModel for SharedLinks {
    fn nodes(&self) -> usize {
        self.read().count() as usize
    }

    fn conditions(&self, from: usize, to: usize) -> LinkConditions {
        self.read().conditions(from as u32, to as u32)
    }

    fn lowest_latency(&self) -> Duration {
        self.read().lowest_latency()
    }

    fn lowest_unprompted_latency(&self) -> Duration {
        self.read().lowest_unprompted_latency()
    }
}

/// The backend that runs nodes in virtual time, where the same seed gives the same history.
pub struct SimulationBackend {
    simulation: Simulation,
    links: Arc<SharedLinks>,
    factory: NodeFactory,
    stores: Vec<SharedStore>,
    /// The misbehavior that each node was last ordered to show. The order is repeated when the node
    /// restarts.
    misconduct: BTreeMap<u32, Option<Misconduct>>,
    start: Time,
    #[cfg(feature = "tcp")]
    requests: rumormill_node::net::SimulatedClients,
    #[cfg(feature = "tcp")]
    clients: super::NodeClients,
}

impl SimulationBackend {
    /// Creates a simulation with all nodes of the preset, none of which is running yet.
    pub fn new(factory: &NodeFactory) -> Self {
        let mut simulation = Simulation::new(factory.spec.clone(), factory.preset.seed);
        let links = Arc::new(SharedLinks::default());
        simulation.set_link_model(links.clone());
        simulation
            .set_block_padding(factory.preset.chain.padding.map_or(0, |bytes| bytes as usize));
        simulation.set_validation_time(factory.preset.chain.validation_time.unwrap_or_default());
        // The clock moves past the time of the preloaded chain, which lies before the run.
        simulation.run_for(factory.history);
        let mut backend = Self {
            start: simulation.now(),
            simulation,
            links,
            factory: factory.clone(),
            stores: Vec::new(),
            misconduct: BTreeMap::new(),
            #[cfg(feature = "tcp")]
            requests: Default::default(),
            #[cfg(feature = "tcp")]
            clients: Default::default(),
        };
        for _ in 0..factory.preset.nodes.count {
            backend.add_node();
        }
        backend
    }

    /// Sets the number of threads that the simulation uses, which does not change the results.
    pub fn set_threads(&mut self, count: usize) {
        self.simulation.set_threads(count);
    }

    pub fn simulation(&self) -> &Simulation {
        &self.simulation
    }

    /// Lets a test change the simulation in ways that a preset can't.
    #[cfg(feature = "testing")]
    pub fn simulation_mut(&mut self) -> &mut Simulation {
        &mut self.simulation
    }
}

impl Backend for SimulationBackend {
    fn kind(&self) -> EngineKind {
        EngineKind::Simulation
    }

    fn set_events(&mut self, events: EventSink) {
        self.simulation.set_events(events);
    }

    fn set_event_filter(&mut self, filter: EventFilter) {
        self.simulation.set_event_filter(filter);
    }

    fn start_time(&self) -> Time {
        self.start
    }

    fn elapsed(&self) -> Duration {
        self.simulation.now().since(self.start)
    }

    fn run_until(&mut self, until: Duration, proceed: &mut dyn FnMut() -> bool) -> bool {
        self.simulation.run_to(self.start + until, proceed)
    }

    fn next(&self) -> Option<Duration> {
        self.simulation.next().map(|next| next.since(self.start))
    }

    fn step(&mut self) -> bool {
        self.simulation.step()
    }

    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        let index = node as usize;
        match control {
            NodeAction::Start => {
                // The node is killed first, because the simulation keeps the state of one that was
                // shut down.
                self.simulation.kill(index);
                self.simulation.restart(index).map_err(|error| error.to_string())?;
                if let Some(misconduct @ Some(_)) = self.misconduct.get(&node) {
                    self.simulation.order(index, switch::order(*misconduct));
                }
            }
            NodeAction::Kill => self.simulation.kill(index),
            NodeAction::SetLink { to, conditions } => {
                self.simulation.set_link(index, to as usize, conditions)
            }
            NodeAction::Pause(paused) => self.simulation.set_paused(index, paused),
            NodeAction::DiskFull(full) => self.simulation.set_disk_full(index, full),
            NodeAction::Misbehave(misconduct) => {
                self.misconduct.insert(node, misconduct);
                self.simulation.order(index, switch::order(misconduct));
            }
            NodeAction::Capture(scope) => self.simulation.set_capture(index, scope),
            NodeAction::ReleaseCapture(peer) => {
                if let Some(capture) = self.simulation.capture(index) {
                    capture.release(peer);
                }
            }
            NodeAction::Command(command) => {
                if matches!(command, Command::Shutdown) {
                    self.simulation.set_paused(index, false);
                }
                self.simulation.command(index, command);
            }
        }
        Ok(())
    }

    fn update_links(&mut self, updates: &[LinkUpdate]) {
        for update in updates {
            self.links.0.write().unwrap_or_else(PoisonError::into_inner).apply(update);
        }

        let affected = self.links.read().affected_by(updates);
        for (from, receivers) in affected {
            self.simulation.refresh_links(from as usize, &|to| receivers.contains(to as u32));
        }
    }

    fn add_node(&mut self) {
        let Self { simulation, factory, stores, .. } = self;
        let index = stores.len() as u32;
        // Of two linked nodes, the one behind a router dials, or else the one with the higher
        // index.
        let rank = |node: u32| (factory.preset.settings(node).router().is_some(), node);
        let mut bootstrap = Vec::new();
        for &peer in factory.neighbors(index).iter().filter(|peer| rank(**peer) < rank(index)) {
            // A peer that hasn't been added yet needs its network now, because its address depends
            // on it.
            if peer > index
                && let Some(network) = factory.preset.network(peer)
            {
                simulation.set_network(peer as usize, network);
            }
            bootstrap.push(simulation.address_of(peer as usize));
        }

        let NodePlan { config, keys, behavior, .. } = factory.node(index, bootstrap);
        let store = SharedStore::new(Box::new(factory.store(index)));
        stores.push(store.clone());
        let place = simulation.add_stopped(config, keys, Box::new(store));

        if let Some(network) = factory.preset.network(index) {
            simulation.set_network(place, network);
        }
        let settings @ Settings { uploads, download, .. } = factory.preset.settings(index);
        if let Some(router) = settings.router() {
            simulation.set_router(place, router);
        }
        simulation.set_sequential_uploads(place, uploads == Some(Uploads::Sequential));
        simulation.set_download_bandwidth(place, download.filter(|rate| *rate != UNLIMITED));
        simulation.set_behavior(place, behavior);
        #[cfg(feature = "tcp")]
        self.clients.insert(index, self.requests.client(place, self.factory.id(index)));
    }

    fn originate(&mut self, node: u32, command: Command) -> Result<Option<Hash256>, String> {
        self.simulation.originate(node as usize, command).map_err(|error| error.to_string())
    }

    fn read(&mut self, node: u32, counters: Counters) {
        self.simulation.read(node as usize, counters);
    }

    fn captured(&mut self, node: u32, query: Query) -> Option<Vec<Entry>> {
        let now = self.simulation.now();
        Some(self.simulation.capture(node as usize)?.read(now, query))
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        ((node as usize) < self.stores.len()).then(|| self.factory.id(node))
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.id(node).map(|_| self.simulation.address_of(node as usize))
    }

    fn trace_hash(&self) -> Option<Hash256> {
        Some(self.simulation.trace_hash())
    }

    fn stores(&self) -> &[SharedStore] {
        &self.stores
    }

    #[cfg(feature = "tcp")]
    fn serve_clients(&mut self) {
        self.requests.serve(&mut self.simulation);
    }

    #[cfg(feature = "tcp")]
    fn clients(&self) -> super::NodeClients {
        self.clients.clone()
    }

    fn stop(&mut self) {}
}
