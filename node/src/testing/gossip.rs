//! Measures gossip in the simulation, beside the shortest paths of its network.

use super::bench::{keys, random};
use crate::chain::{AccountId, ChainSpec};
use crate::link::LinkConditions;
use crate::proto::{Command, Config, Counters, DiscoveryConfig, Event, NodeEvent, Time};
use crate::sim::Simulation;
use crate::store::MemoryStore;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long a measurement waits for its last items.
const GRACE: Duration = Duration::from_secs(20);

#[derive(Clone, Copy)]
pub struct Link {
    pub dialer: usize,
    pub listener: usize,
    /// The link's one-way delay, which is the same in each direction.
    pub delay: Duration,
}

impl Link {
    pub fn has_end(&self, node: usize) -> bool {
        self.dialer == node || self.listener == node
    }
}

/// Builds a graph in which each node dials `dials` random earlier ones. The result is the same in
/// every run.
pub fn random_links(nodes: usize, dials: usize, delay_ms: RangeInclusive<usize>) -> Vec<Link> {
    let mut graph_seed = 1;
    let mut delay_seed = 7;
    let mut links = Vec::new();
    for dialer in 0..nodes {
        let mut earlier: Vec<_> = (0..dialer).collect();
        while earlier.len() > dials {
            earlier.swap_remove(random(&mut graph_seed, earlier.len()));
        }
        for listener in earlier {
            let millis = delay_ms.start() + random(&mut delay_seed, delay_ms.clone().count());
            links.push(Link { dialer, listener, delay: Duration::from_millis(millis as u64) });
        }
    }
    links
}

/// Returns the time from a node to the farthest one over the shortest paths (Dijkstra's algorithm).
pub fn shortest_time(links: &[Link], from: usize) -> Duration {
    let mut times = BTreeMap::new();
    let mut queue = BinaryHeap::from([Reverse((Duration::ZERO, from))]);
    while let Some(Reverse((time, node))) = queue.pop() {
        if times.contains_key(&node) {
            continue;
        }
        times.insert(node, time);
        for link in links {
            if link.dialer == node {
                queue.push(Reverse((time + link.delay, link.listener)));
            } else if link.listener == node {
                queue.push(Reverse((time + link.delay, link.dialer)));
            }
        }
    }
    times.into_values().max().unwrap_or_default()
}

pub fn percentile(times: &[Duration], percent: usize) -> Duration {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    sorted
        .get((sorted.len() * percent).div_ceil(100).saturating_sub(1))
        .copied()
        .unwrap_or_default()
}

/// Returns pseudorandom bytes, which don't compress.
pub fn noise(bytes: usize) -> Vec<u8> {
    let mut seed = 0x9e37_79b9_7f4a_7c15;
    (0..bytes).map(|_| random(&mut seed, 256) as u8).collect()
}

/// Returns the node that sends the item with this number. The stride is a prime, so that all get a
/// turn, but not in the order of the graph.
pub fn sender(senders: &[usize], number: usize) -> usize {
    senders[number * 10_037 % senders.len()]
}

#[derive(Clone, Copy, Debug)]
pub enum Item {
    Payment,
    /// A published message with this many bytes of data.
    Message(usize),
}

#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub item: Item,
    pub per_second: u32,
    /// The only node that sends, or `None` if all nodes take turns.
    pub sender: Option<usize>,
}

/// The result of a gossip measurement. Its times are until an item reaches the last node.
#[derive(Debug)]
pub struct Outcome {
    pub median: Duration,
    pub p95: Duration,
    pub longest: Duration,
    /// The median time that items would need to reach the last node over the shortest paths.
    pub shortest: Duration,
    /// All bytes that the nodes have sent, without encryption, divided by the number of deliveries.
    pub bytes_per_delivery: u64,
    pub missed: usize,
}

impl Outcome {
    /// Returns the ratio of the median propagation time to that over the shortest paths.
    pub fn stretch(&self) -> f64 {
        self.median.div_duration_f64(self.shortest)
    }
}

/// The propagation of one gossiped item: where and when it started, and how many nodes have it.
struct Spread {
    origin: usize,
    first: Time,
    last: Time,
    nodes: usize,
}

#[derive(Default)]
struct Observed {
    spreads: BTreeMap<[u8; 32], Spread>,
    /// The bytes sent, by node and connection.
    bytes_out: BTreeMap<(u32, u64), u64>,
}

impl Observed {
    fn note(&mut self, NodeEvent { at, node, event }: NodeEvent) {
        let (id, from) = match event {
            Event::Published { id, from, .. } => (id.0, from),
            Event::TransactionAccepted { id, from } => (id.0, from),
            Event::TrafficStats { peers, .. } => {
                return self
                    .bytes_out
                    .extend(peers.iter().map(|peer| ((node, peer.connection), peer.bytes_out)));
            }
            _ => return,
        };

        if from.is_none() {
            self.spreads
                .insert(id, Spread { origin: node as usize, first: at, last: at, nodes: 1 });
        } else if let Some(spread) = self.spreads.get_mut(&id) {
            spread.last = at;
            spread.nodes += 1;
        }
    }
}

/// A simulated network with fixed links and no miners, for measuring gossip.
pub struct Network {
    pub sim: Simulation,
    links: Vec<Link>,
    alive: Vec<usize>,
    observed: Arc<Mutex<Observed>>,
}

impl Network {
    pub fn new(links: Vec<Link>, config: &Config) -> Self {
        let nodes = links.iter().map(|link| link.dialer.max(link.listener) + 1).max().unwrap_or(0);
        let mut allocation: Vec<_> =
            (0..nodes).map(|node| (keys(node).account_id(), 1_000_000)).collect();
        allocation.sort_unstable();
        let mut sim = Simulation::new(Arc::new(ChainSpec { allocation, ..ChainSpec::lab() }), 1);

        let observed = Arc::new(Mutex::new(Observed::default()));
        let sink = Arc::clone(&observed);
        sim.set_events(Arc::new(move |event| sink.lock().unwrap().note(event)));

        for node in 0..nodes {
            let dialed = links.iter().filter(|link| link.dialer == node);
            let bootstrap = dialed.map(|link| Simulation::address(link.listener)).collect();
            let config = Config {
                bootstrap,
                discovery: DiscoveryConfig::FIXED,
                max_inbound: nodes,
                max_outbound: nodes,
                ..config.clone()
            };
            sim.add(config, keys(node), Box::new(MemoryStore::new())).unwrap();
        }

        let mut network = Self { sim, links, alive: (0..nodes).collect(), observed };
        network
            .change_links(|delay| LinkConditions { latency: delay, ..LinkConditions::default() });
        network.sim.run_for(Duration::from_secs(5));
        network
    }

    /// Sets the conditions of every link to what `change` derives from its current delay.
    pub fn change_links(&mut self, change: impl Fn(Duration) -> LinkConditions) {
        for link in &mut self.links {
            let conditions = change(link.delay);
            link.delay = conditions.latency;
            self.sim.set_link(link.dialer, link.listener, conditions);
            self.sim.set_link(link.listener, link.dialer, conditions);
        }
    }

    pub fn kill(&mut self, node: usize) {
        self.sim.kill(node);
        self.leave_out(node);
    }

    /// Pauses a node without closing its connections, so that its peers aren't told.
    pub fn freeze(&mut self, node: usize) {
        self.sim.set_paused(node, true);
        self.leave_out(node);
    }

    fn leave_out(&mut self, node: usize) {
        self.alive.retain(|other| *other != node);
        self.links.retain(|link| !link.has_end(node));
    }

    pub fn send(&mut self, load: Load, count: usize) {
        for number in 0..count {
            let command = match load.item {
                Item::Payment => {
                    Command::SampleTransfer { to: AccountId([9; 32]), amount: 1, fee: 1 }
                }
                Item::Message(bytes) => Command::Publish {
                    topic: "bench".to_owned(),
                    kind: "data".to_owned(),
                    data: noise(bytes),
                },
            };
            self.sim.command(load.sender.unwrap_or(sender(&self.alive, number)), command);
            self.sim.run_for(Duration::from_secs(1) / load.per_second);
        }
    }

    pub fn measure(&mut self, load: Load, count: usize) -> Outcome {
        self.observed.lock().unwrap().spreads.clear();
        let before = self.bytes_out();
        let wanted = count * self.alive.len();

        self.send(load, count);
        let end = self.sim.now() + GRACE;
        while self.arrivals() < wanted && self.sim.now() < end {
            self.sim.run_for(Duration::from_millis(100));
        }

        let bytes = self.bytes_out() - before;
        let missed = wanted - self.arrivals();
        let spreads = &self.observed.lock().unwrap().spreads;
        let times: Vec<_> =
            spreads.values().map(|spread| spread.last.since(spread.first)).collect();
        let shortest: Vec<_> =
            spreads.values().map(|spread| shortest_time(&self.links, spread.origin)).collect();
        Outcome {
            median: percentile(&times, 50),
            p95: percentile(&times, 95),
            longest: percentile(&times, 100),
            shortest: percentile(&shortest, 50),
            bytes_per_delivery: bytes / (wanted - count) as u64,
            missed,
        }
    }

    fn arrivals(&self) -> usize {
        self.observed.lock().unwrap().spreads.values().map(|spread| spread.nodes).sum()
    }

    fn bytes_out(&mut self) -> u64 {
        for node in &self.alive {
            self.sim.read(*node, Counters::Traffic);
        }
        self.observed.lock().unwrap().bytes_out.values().sum()
    }
}
