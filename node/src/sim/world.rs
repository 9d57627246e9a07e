//! The simulated network: addresses, DNS names and link conditions. It does not change while the
//! nodes run.

use super::link_model::LinkModel;
use super::router::Router;
use crate::chain::{self, Block, ChainSpec, NodeId};
use crate::link::LinkConditions;
use crate::proto::{EventFilter, EventSink, NodeEvent, VerifiedRecords};
use crate::small_map::SmallMap;
use crate::wire::Message;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// The port that every node listens on. Each node has its own IP address.
pub(super) const PORT: u16 = 8080;
/// The IPv4 address of the first simulated node. Node `n` has 10.0.0.1 + n, unless
/// [`World::set_network`] changes it.
const FIRST_ADDRESS: u32 = 0x0a00_0001;
/// The base address of the first simulated public network, 20.0.0.0. Each network is a /16.
const FIRST_NETWORK: u32 = 0x1400_0000;
/// The number of simulated public networks, which range from 20.0.0.0 to 97.255.0.0.
const NETWORKS: u32 = 78 << 8;
/// Least latency of every link: about that between two processes on one machine.
pub(super) const LOOPBACK: Duration = Duration::from_micros(50);
/// The maximum number of verified node records that are cached: as many as a simulation has nodes.
/// One takes about 200 bytes.
const VERIFIED_RECORDS: usize = 20_000;
/// Timeout of a dial.
pub(super) const DIAL_TIMEOUT: Duration = Duration::from_secs(1);

/// The genesis block and the state after it, shared by all nodes.
pub(super) struct Genesis {
    pub(super) spec: Arc<ChainSpec>,
    pub(super) block: Block,
    pub(super) state: chain::LedgerState,
}

impl Genesis {
    pub(super) fn new(spec: Arc<ChainSpec>) -> Self {
        let (block, state) = spec.genesis();
        Self { spec, block, state }
    }
}

pub(super) struct World {
    pub(super) genesis: Genesis,
    pub(super) seed: u64,
    /// The sink that receives the events of all nodes, if any.
    pub(super) events: Option<EventSink>,
    /// The filter that decides which of the nodes' events reach the sink.
    pub(super) filter: Option<EventFilter>,
    /// The ids of all nodes, by index.
    pub(super) ids: Vec<NodeId>,
    /// The index of the node at each public address.
    public: BTreeMap<SocketAddr, usize>,
    /// The public address of each node that has one, by index.
    addresses: SmallMap<usize, SocketAddr>,
    /// The NAT router of each node that is behind one, by index.
    pub(super) routers: SmallMap<usize, Router>,
    /// Verified node records, shared by all nodes.
    pub(super) records: Arc<VerifiedRecords>,
    /// The simulated DNS: the IP addresses of each host name.
    pub(super) names: SmallMap<String, Vec<IpAddr>>,
    /// How long a node takes to validate a block.
    pub(super) validation_time: Duration,
    /// The extra bytes that each block takes on links, to simulate larger blocks.
    pub(super) block_padding: usize,
    /// Conditions of links without their own conditions.
    default_conditions: LinkConditions,
    conditions: BTreeMap<(usize, usize), LinkConditions>,
    /// Computes the conditions between its nodes, in place of the default ones.
    model: Option<Arc<dyn LinkModel>>,
    /// Whether any node has been told to dial an address, which can be that of any other node.
    has_ordered_dials: bool,
    /// The cached result of [`World::lookahead`], until a node is added or a link changes.
    lookahead: Option<Duration>,
}

impl World {
    pub(super) fn new(spec: Arc<ChainSpec>, seed: u64) -> Self {
        Self {
            genesis: Genesis::new(spec),
            seed,
            events: None,
            filter: None,
            ids: Vec::new(),
            public: BTreeMap::new(),
            addresses: SmallMap::new(),
            routers: SmallMap::new(),
            records: Arc::new(VerifiedRecords::new(VERIFIED_RECORDS)),
            names: SmallMap::new(),
            validation_time: Duration::ZERO,
            block_padding: 0,
            default_conditions: LinkConditions::default(),
            conditions: BTreeMap::new(),
            model: None,
            has_ordered_dials: false,
            lookahead: None,
        }
    }

    pub(super) fn add(&mut self, id: NodeId) {
        self.ids.push(id);
        self.lookahead = None;
    }

    /// Makes a simulated node stand in for a real one outside the simulation, taking the real
    /// node's id and address. It replaces any earlier node at this address.
    pub(super) fn set_outside(&mut self, index: usize, id: NodeId, address: SocketAddr) {
        if let Some(own) = self.ids.get_mut(index) {
            *own = id;
        }
        self.addresses.insert(index, address);
        self.public.insert(address, index);
    }

    /// Returns the extra bytes that a message takes on links: the block padding, if it carries a
    /// whole block.
    pub(super) fn padding(&self, message: &Message) -> usize {
        if message.has_whole_block() { self.block_padding } else { 0 }
    }

    /// Drains `events` into the event sink, if there is one, ordered by time and then by node.
    pub(super) fn report(&self, events: &mut Vec<NodeEvent>) {
        let Some(sink) = &self.events else { return };
        // Events are large, and this sort moves each of them only once.
        events.sort_by_key(|event| (event.at, event.node));
        events.drain(..).for_each(|event| sink(event));
    }

    /// The default address of a node.
    pub(super) fn address(index: usize) -> SocketAddr {
        let offset = u32::try_from(index).unwrap_or(u32::MAX);
        SocketAddr::from((Ipv4Addr::from(FIRST_ADDRESS.saturating_add(offset)), PORT))
    }

    /// Gives a node an address in a public network.
    pub(super) fn set_network(&mut self, index: usize, network: u32) {
        let place = u32::try_from(index).unwrap_or(u32::MAX).wrapping_add(1) & 0xffff;
        let ip = Ipv4Addr::from(FIRST_NETWORK + (((network % NETWORKS) << 16) | place));
        let address = SocketAddr::from((ip, PORT));
        if let Some(earlier) = self.addresses.insert(index, address) {
            self.public.remove(&earlier);
        }
        self.public.insert(address, index);
    }

    /// Swaps the addresses of two nodes, which must both have got theirs from
    /// [`Self::set_network`].
    #[cfg(test)]
    pub(super) fn swap_addresses(&mut self, one: usize, other: usize) {
        for (index, address) in [(one, self.address_of(other)), (other, self.address_of(one))] {
            self.addresses.insert(index, address);
            self.public.insert(address, index);
        }
    }

    pub(super) fn address_of(&self, index: usize) -> SocketAddr {
        self.addresses.get(&index).copied().unwrap_or_else(|| Self::address(index))
    }

    /// The node at an address, running or not.
    pub(super) fn find(&self, address: SocketAddr) -> Option<usize> {
        if let Some(index) = self.public.get(&address) {
            return Some(*index);
        }
        let SocketAddr::V4(v4) = address else { return None };
        let index = u32::from(*v4.ip()).checked_sub(FIRST_ADDRESS)? as usize;
        let here = v4.port() == PORT && index < self.ids.len() && self.address_of(index) == address;
        here.then_some(index)
    }

    pub(super) fn router(&self, index: usize) -> Option<Router> {
        self.routers.get(&index).copied()
    }

    /// The node behind the router at an IP address.
    pub(super) fn find_router(&self, ip: IpAddr) -> Option<usize> {
        self.find(SocketAddr::new(ip, PORT)).filter(|index| self.routers.contains_key(index))
    }

    /// The conditions of the link from one node to another.
    pub(super) fn conditions(&self, from: usize, to: usize) -> LinkConditions {
        match (self.conditions.get(&(from, to)), &self.model) {
            (Some(own), _) => *own,
            (None, Some(model)) if from.max(to) < model.nodes() => model.conditions(from, to),
            (None, _) => self.default_conditions,
        }
    }

    pub(super) fn set_model(&mut self, model: Arc<dyn LinkModel>) {
        self.model = Some(model);
        self.lookahead = None;
    }

    pub(super) fn on_model_changed(&mut self) {
        self.lookahead = None;
    }

    pub(super) fn on_ordered_dial(&mut self) {
        self.has_ordered_dials = true;
        self.lookahead = None;
    }

    /// Returns a lower bound of the latencies that the link model gives to the links in use.
    fn lowest_modeled_latency(&self) -> Option<Duration> {
        let model = self.model.as_ref().filter(|model| model.nodes() > 1)?;
        if self.has_ordered_dials {
            Some(model.lowest_latency())
        } else {
            Some(model.lowest_unprompted_latency())
        }
    }

    pub(super) fn set_conditions(&mut self, from: usize, to: usize, conditions: LinkConditions) {
        self.conditions.insert((from, to), conditions);
        self.lookahead = None;
    }

    pub(super) fn set_default_conditions(&mut self, conditions: LinkConditions) {
        self.default_conditions = conditions;
        self.lookahead = None;
    }

    /// The latency of a link without jitter; `None` if it is cut.
    pub(super) fn trip(&self, from: usize, to: usize) -> Option<Duration> {
        let conditions = self.conditions(from, to);
        (!conditions.cut).then_some(conditions.latency + LOOPBACK)
    }

    /// The shortest time after which a node can affect another one: the lowest latency of all
    /// links, at most [`DIAL_TIMEOUT`].
    pub(super) fn lookahead(&mut self) -> Duration {
        if let Some(known) = self.lookahead {
            return known;
        }

        // The default conditions count only if some link has none of its own or from the model.
        let nodes = self.ids.len();
        let overrides =
            self.conditions.iter().filter(|((from, to), _)| from != to && (*from).max(*to) < nodes);
        let is_modeled = self.model.as_ref().is_some_and(|model| model.nodes() >= nodes);
        let uses_default =
            !is_modeled && overrides.clone().count() < nodes * nodes.saturating_sub(1);
        let default = uses_default.then_some(&self.default_conditions);
        let links = overrides.map(|(_, conditions)| conditions).chain(default);
        let latencies = links.filter(|link| !link.cut).map(|link| link.latency);
        let lowest = latencies.chain(self.lowest_modeled_latency()).min();

        // The dial timeout is the upper limit, because a dial that times out has an effect after
        // that time.
        let lookahead = lowest
            .map_or(DIAL_TIMEOUT, |latency| latency.saturating_add(LOOPBACK).min(DIAL_TIMEOUT));
        self.lookahead = Some(lookahead);
        lookahead
    }
}
