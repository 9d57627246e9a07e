//! Outbound connections, and the address book across restarts.

use super::*;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{
    ConnectionId, Direction, Input, NodeBehavior, Output, State, Time, Timing,
};
use rumormill_node::store::{AddressSource, SavedAddress};
use rumormill_node::wire::{Message, PeerAddress};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};

/// The connections of one node: the peer, and whether this node dialed it.
type Links = BTreeMap<ConnectionId, (NodeId, bool)>;

#[derive(Default)]
struct Seen {
    links: BTreeMap<usize, Links>,
    events: Vec<NodeEvent>,
}

struct Net {
    sim: Simulation,
    seen: Arc<Mutex<Seen>>,
}

impl Net {
    fn new(seed: u64) -> Self {
        let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), seed);
        let seen = Arc::new(Mutex::new(Seen::default()));
        let sink = Arc::clone(&seen);
        sim.set_events(Arc::new(move |event| {
            let mut seen = sink.lock().unwrap();
            let links = seen.links.entry(event.node as usize).or_default();
            match &event.event {
                Event::Started { .. } => links.clear(),
                Event::Connected { connection, direction, peer, .. } => {
                    links.insert(*connection, (*peer, *direction == Direction::Outbound));
                }
                Event::Disconnected { connection, .. } => drop(links.remove(connection)),
                _ => {}
            }
            seen.events.push(event);
        }));
        sim.set_links(LinkConditions {
            latency: Duration::from_millis(20),
            ..LinkConditions::default()
        });
        Self { sim, seen }
    }

    fn add(&mut self, bootstrap: &[usize], timing: Timing) -> usize {
        let bootstrap = bootstrap.iter().map(|peer| Simulation::address(*peer)).collect();
        let keys = keys(self.sim.len());
        self.sim
            .add(
                Config { bootstrap, timing, ..Config::default() },
                keys,
                Box::new(MemoryStore::new()),
            )
            .unwrap()
    }

    fn count(&self, node: usize, wanted: impl Fn(&Event) -> bool) -> usize {
        let seen = self.seen.lock().unwrap();
        seen.events
            .iter()
            .filter(|event| event.node as usize == node && wanted(&event.event))
            .count()
    }

    fn anchors(&mut self, node: usize) -> Vec<SocketAddr> {
        self.sim.saved_addresses_mut(node).map(|saved| saved.anchors.clone()).unwrap_or_default()
    }

    fn assert_within_limits(&self) {
        self.sim.nodes().for_each(|node| assert_eq!(node.exceeded_limit(), None));
    }
}

/// Whether a node has enough outbound peers, or all other nodes as peers.
fn is_linked(seen: &Seen, node: usize, others: usize) -> bool {
    let Some(links) = seen.links.get(&node) else { return false };
    let peers: BTreeSet<_> = links.values().map(|(peer, _)| *peer).collect();
    let outbound: BTreeSet<_> =
        links.values().filter(|(_, outbound)| *outbound).map(|(peer, _)| *peer).collect();
    outbound.len() >= Config::default().max_outbound || peers.len() >= others
}

#[test]
fn thirty_nodes_connect_through_one_and_do_not_need_it_later() {
    for seed in 0..3 {
        let mut net = Net::new(seed);
        net.add(&[], Timing::LAB);
        for _ in 1..30 {
            net.add(&[0], Timing::LAB);
        }
        let seen = Arc::clone(&net.seen);
        let linked =
            |_: &Simulation| (0..30).all(|node| is_linked(&seen.lock().unwrap(), node, 29));
        assert!(
            net.sim.run_until(15 * SECOND, SECOND / 10, linked),
            "seed {seed}: not all are connected"
        );
        net.sim.run_for(30 * SECOND);
        net.assert_within_limits();

        net.sim.kill(0);
        let few =
            |sim: &Simulation| sim.nodes().map(|node| node.ready_peers().len()).min().unwrap_or(0);
        let seen = Arc::clone(&net.seen);
        let linked = |sim: &Simulation| {
            assert!(few(sim) >= Config::default().min_peers, "a connection was closed");
            (1..30).all(|node| is_linked(&seen.lock().unwrap(), node, 28))
        };
        // The others first have to notice that it stopped.
        net.sim.run_for(SECOND / 5);
        assert!(
            net.sim.run_until(20 * SECOND, SECOND / 10, linked),
            "seed {seed}: connections were lost"
        );
        net.sim.run_for(10 * SECOND);
        // The stopped node is dialed at most once per longest pause, less up to half of it by
        // jitter, and only by nodes that need peers.
        let dials =
            |net: &Net, node| net.count(node, |event| matches!(event, Event::Connecting { .. }));
        let before: Vec<_> = (0..30).map(|node| dials(&net, node)).collect();
        net.sim.run_for(60 * SECOND);
        for (node, before) in before.iter().enumerate().skip(1) {
            let more = dials(&net, node) - before;
            assert!(more <= 25, "seed {seed}: node {node} dialed {more} times in a minute");
        }
        let idle = (1..30).filter(|node| dials(&net, *node) == before[*node]).count();
        assert!(idle >= 20, "seed {seed}: only {idle} nodes stopped dialing");
    }
}

#[test]
fn anchors_survive_a_poisoned_address_book() {
    let timing = Timing { anchors: true, ..Timing::LAB };
    for seed in 0..10 {
        let mut net = Net::new(seed);
        let honest: Vec<_> =
            (0..12).map(|index| net.add(if index == 0 { &[] } else { &[0] }, timing)).collect();
        let victim = net.add(&[0], timing);
        net.sim.run_for(120 * SECOND);
        let graceful = seed % 2 == 0;
        if graceful {
            net.sim.command(victim, Command::Shutdown);
            net.sim.run_for(SECOND);
        }
        net.sim.kill(victim);
        let anchors = net.anchors(victim);
        let is_honest = |address: &SocketAddr| {
            honest.iter().any(|index| Simulation::address(*index) == *address)
        };
        assert!(anchors.len() == 2 && anchors.iter().all(is_honest), "{anchors:?}");

        // Forty hostile nodes hold every connection, and the address book contains only them and
        // dead addresses with excellent records.
        net.sim.kill(0);
        let first = net.sim.len();
        for _ in 0..40 {
            net.add(&[], timing);
        }
        let now = net.sim.now().0 / 1_000_000;
        let poison = |index: usize| SavedAddress {
            address: Simulation::address(index),
            node: None,
            source: AddressSource::Own,
            seen: now,
            since: now,
            tried: true,
            attempts: 9,
            successes: 9,
        };
        net.sim.saved_addresses_mut(victim).unwrap().addresses =
            (first..first + 5_000).map(poison).collect();

        net.sim.restart(victim).unwrap();
        assert_eq!(net.anchors(victim), [], "deleted when read");
        net.sim.run_for(5 * SECOND);
        let peers = net.sim.node(victim).unwrap().ready_peers();
        assert!(
            honest.iter().any(|index| peers.contains(&keys(*index).node_id())),
            "seed {seed}: the victim is eclipsed"
        );
        net.assert_within_limits();
    }
}

#[test]
fn node_reconnects_from_its_saved_address_book() {
    let mut net = Net::new(3);
    for index in 0..6 {
        net.add(if index == 0 { &[] } else { &[0] }, Timing::LAB);
    }
    net.sim.run_for(30 * SECOND);
    // It was killed, its disk was full for a while, and its only bootstrap address is dead.
    net.sim.set_disk_full(5, true);
    net.sim.run_for(30 * SECOND);
    net.sim.set_disk_full(5, false);
    net.sim.run_for(30 * SECOND);
    net.sim.kill(5);
    net.sim.kill(0);
    net.sim.run_for(SECOND);
    net.sim.restart(5).unwrap();
    let back = |sim: &Simulation| sim.node(5).is_some_and(|node| node.ready_peers().len() == 4);
    assert!(net.sim.run_until(10 * SECOND, SECOND / 10, back), "it did not reconnect");
}

#[test]
fn feelers_take_no_slots_and_cost_no_reputation() {
    let timing = Timing { feeler: Some(2 * SECOND), ..Timing::LAB };
    let mut net = Net::new(5);
    net.add(&[], timing);
    for _ in 1..20 {
        net.add(&[0], timing);
    }
    net.sim.run_for(300 * SECOND);
    let feelers = |event: &Event| match event {
        Event::Disconnected { reason, .. } => *reason == DisconnectReason::FeelerAnswered,
        _ => false,
    };
    let ended: usize = (0..20).map(|node| net.count(node, feelers)).sum();
    assert!(ended > 20, "{ended} feelers ended");
    for node in 0..20 {
        assert_eq!(
            net.count(node, |event| matches!(
                event,
                Event::DialFailed { .. } | Event::Reputation { .. }
            )),
            0
        );
        assert!(net.sim.node(node).unwrap().ready_peers().len() >= 8);
    }
    net.assert_within_limits();
}

/// A node that answers each request with a thousand addresses of one network.
struct Flooder {
    node: State,
    sent: u32,
}

impl Flooder {
    fn flood(&mut self, out: &mut [Output], from: usize) {
        for output in &mut out[from..] {
            let Output::Send { message, .. } = output else { continue };
            if let Message::Peers { answer, .. } = **message {
                let place = |n: u32| {
                    SocketAddr::from((Ipv4Addr::from((81 << 24 | 2 << 16) + n % 65_536), 8_080))
                };
                let sent = (0..1_000)
                    .map(|n| PeerAddress::new(place(self.sent + n * 61), NodeId([n as u8; 32]), 0));
                *message = Arc::new(Message::Peers { answer, addresses: sent.collect() });
                self.sent += 1_000;
            }
        }
    }
}

impl NodeBehavior for Flooder {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.node.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let from = out.len();
        self.node.handle(now, input, out);
        self.flood(out, from);
    }

    fn next_deadline(&self) -> Time {
        self.node.next_deadline()
    }

    fn state(&self) -> &State {
        &self.node
    }
}

#[test]
fn flood_of_addresses_from_one_network_is_limited_to_its_share() {
    let mut net = Net::new(6);
    for index in 0..6 {
        net.add(if index == 0 { &[] } else { &[0] }, Timing::LAB);
    }
    let config = Config { bootstrap: vec![Simulation::address(0)], ..Config::default() };
    let flooder = net.sim.add_stopped(config, keys(6), Box::new(MemoryStore::new()));
    net.sim.set_behavior(flooder, Some(Arc::new(|node| Box::new(Flooder { node, sent: 0 }))));
    net.sim.restart(flooder).unwrap();
    let floods = |net: &Net| {
        let count = |node| {
            net.count(node, |event| matches!(event, Event::AddressesReceived { count: 1_000, .. }))
        };
        (0..6).map(count).sum::<usize>()
    };
    while floods(&net) < 100 {
        net.sim.run_for(10 * SECOND);
        net.assert_within_limits();
        assert!(net.sim.elapsed() < 3_600 * SECOND, "{} floods", floods(&net));
    }
    let most = {
        let seen = net.seen.lock().unwrap();
        let known = seen.events.iter().filter_map(|event| match event.event {
            Event::AddressesReceived { known, .. } if event.node as usize != flooder => Some(known),
            _ => None,
        });
        known.max().unwrap()
    };
    assert!(most <= 256 + 7, "{most} addresses: a network group's share, and seven nodes");
    let few = |net: &Net| (0..6).map(|node| net.sim.node(node).unwrap().ready_peers().len()).min();
    assert_eq!(few(&net), Some(6), "honest nodes keep their connections");
}
