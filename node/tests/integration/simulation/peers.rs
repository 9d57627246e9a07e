//! Duplicate connections, slots, health and lost peers in whole networks.

use super::*;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Bandwidth, ConnectionId, NamedCount};
use rumormill_node::testing::chain::{easy_spec, pay};

impl Net {
    /// The events of one node, in order.
    fn events_of(&self, node: usize) -> Vec<Event> {
        let events = self.events.lock().unwrap();
        events
            .iter()
            .filter(|event| event.node as usize == node)
            .map(|event| event.event.clone())
            .collect()
    }

    fn clear_events(&self) {
        self.events.lock().unwrap().clear();
    }

    fn ready(&self, node: usize) -> Vec<NodeId> {
        self.sim.node(node).unwrap().ready_peers()
    }

    /// The last reported value of a counter.
    fn connectivity(&self, node: usize) -> Vec<NamedCount> {
        let events = self.events_of(node);
        let last = events.iter().rev().find_map(|event| match event {
            Event::Connectivity { counts, .. } => Some(counts.clone()),
            _ => None,
        });
        last.unwrap_or_default()
    }

    fn counted(&self, node: usize, name: &str) -> u64 {
        let counts = self.connectivity(node);
        counts
            .iter()
            .find(|count| count.name == name)
            .unwrap_or_else(|| panic!("{name} in {counts:?}"))
            .count
    }

    /// The connection that a node has, or had, with a peer.
    fn connection(&self, node: usize, peer: usize) -> ConnectionId {
        let wanted = keys(peer).node_id();
        let events = self.events_of(node);
        let connected = events.iter().rev().find_map(|event| match event {
            Event::NewPeer { connection, peer, .. } if *peer == wanted => Some(*connection),
            _ => None,
        });
        connected.unwrap()
    }
}

fn fixed(peers: &[usize], mines: bool) -> Config {
    Config { discovery: DiscoveryConfig::FIXED, ..config(peers, mines) }
}

#[test]
fn simultaneous_dials_are_resolved_within_a_second() {
    for seed in 0..20 {
        let mut net = Net::new(spec(1), seed);
        net.add(config(&[1], false));
        net.add(config(&[0], false));
        net.sim.run_for(SECOND);
        for node in 0..2 {
            let events = net.events_of(node);
            let up = events.iter().filter(|event| matches!(event, Event::Connected { .. })).count();
            let down =
                events.iter().filter(|event| matches!(event, Event::Disconnected { .. })).count();
            assert_eq!(
                (up - down, net.ready(node)),
                (1, vec![keys(1 - node).node_id()]),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn one_node_id_at_two_addresses_keeps_one_stable_connection() {
    let mut net = Net::new(spec(1), 40);
    net.add(config(&[], true));
    net.add(fixed(&[0], false));
    net.sim.run_for(5 * SECOND);
    let link = net.connection(0, 1);
    // A copy of the second node, with its key, at another address.
    net.sim.add(fixed(&[0], false), keys(1), Box::new(MemoryStore::new())).unwrap();
    net.sim.run_for(120 * SECOND);
    assert_eq!(net.ready(0), [keys(1).node_id()]);
    assert_eq!(net.connection(0, 1), link, "the first one stays");
    let events = net.events_of(0);
    let dials = events.iter().filter(|event| matches!(event, Event::Connected { .. })).count();
    assert!((3..80).contains(&dials), "the copy backs off: {dials} dials in two minutes");
    assert!(!events.iter().any(
        |event| matches!(event, Event::Disconnected { connection, .. } if *connection == link)
    ));
    net.assert_no_penalties();
}

/// 200 nodes in the same network as the honest ones (a simulation's addresses are private) take
/// slots and contribute nothing.
#[test]
fn flood_of_connections_does_not_evict_useful_peers() {
    let mut net = Net::new(spec(8), 41);
    net.add(Config { max_outbound: 0, ..fixed(&[], false) });
    for _ in 1..=8 {
        net.add(fixed(&[0], true));
    }
    net.sim.run_for(60 * SECOND);
    let links: Vec<_> = (1..=8).map(|peer| net.connection(0, peer)).collect();
    assert_eq!(net.ready(0).len(), 8);
    for _ in 0..200 {
        net.add(fixed(&[0], false));
    }
    net.sim.run_for(180 * SECOND);
    let events = net.events_of(0);
    let lost = events.iter().filter(|event| {
        matches!(
            event,
            Event::Disconnected { connection, .. } if links.contains(connection)
        )
    });
    assert_eq!(lost.count(), 0);
    assert_eq!(net.ready(0).len(), 32, "every slot is taken");
    assert!(net.counted(0, "peers evicted") > 5, "and the flood evicts its own connections");
    assert!(net.counted(0, "peers refused") > 100);
    assert_eq!(net.sim.node(0).unwrap().exceeded_limit(), None);
    net.assert_no_penalties();
}

#[test]
fn slow_peer_has_lower_health_and_gets_fewer_requests() {
    let (spec, chain) = long_chain(1_000);
    let mut net = Net::new(spec, 42);
    net.sim.run_for(after(&chain));
    for index in 0..3 {
        net.sim.add(fixed(&[], false), keys(index), stored(&chain)).unwrap();
    }
    let slow = LinkConditions {
        latency: Duration::from_millis(600),
        loss: 100_000,
        ..LinkConditions::default()
    };
    for (from, to) in [(0, 3), (3, 0)] {
        net.sim.set_link(from, to, slow);
    }
    let joiner = net.add(Config { mining: None, ..fixed(&[0, 1, 2], false) });
    net.sim.run_for(60 * SECOND);
    assert_eq!(net.sim.node(joiner).unwrap().ledger().tip().height, 1_000);
    let events = net.events_of(joiner);
    let asked = |peer| {
        let link = net.connection(joiner, peer);
        let requests = events.iter().filter(
            |event| matches!(event, Event::RequestSent { connection, .. } if *connection == link),
        );
        requests.count()
    };
    let score = |peer| {
        let link = net.connection(joiner, peer);
        let scores = events.iter().filter_map(|event| {
            if let Event::Health { scores } = event { Some(scores) } else { None }
        });
        scores
            .flatten()
            .filter(|(connection, _)| *connection == link)
            .map(|(_, score)| *score)
            .next_back()
            .unwrap()
    };
    assert!(
        score(0) + 15 <= score(1).min(score(2)),
        "{} beside {} and {}",
        score(0),
        score(1),
        score(2)
    );
    assert!(
        asked(0) * 4 < asked(1).min(asked(2)),
        "{} beside {} and {}",
        asked(0),
        asked(1),
        asked(2)
    );
}

#[test]
fn peer_that_never_reads_is_disconnected_without_delaying_others() {
    let round_trips = |stalled: bool| {
        let mut net = Net::new(spec(2), 43);
        net.add(Config { max_inbound: 50, bandwidth: Bandwidth::PUBLIC, ..fixed(&[], true) });
        for _ in 1..=50 {
            net.add(fixed(&[0], false));
        }
        net.sim.run_for(10 * SECOND);
        assert_eq!(net.ready(0).len(), 50);
        net.clear_events();
        if stalled {
            // Messages to it wait, and nothing comes back.
            net.sim.set_cut(0, 1, true);
        }
        for round in 0..200 {
            for node in 2..6 {
                net.sim.command(
                    node,
                    Command::Transfer { to: keys(60).account_id(), amount: 1, fee: 1 + round % 5 },
                );
            }
            net.sim.run_for(SECOND / 10);
        }
        assert_eq!(net.sim.node(0).unwrap().exceeded_limit(), None);
        let gone = net.events_of(0).iter().any(|event| {
            matches!(
                event,
                Event::Disconnected { peer, reason: DisconnectReason::PingTimeout(_), .. }
                    if *peer == keys(1).node_id()
            )
        });
        assert_eq!(gone, stalled);
        let mut times: Vec<_> = net
            .events_of(0)
            .iter()
            .filter_map(
                |event| if let Event::RoundTrip { time, .. } = event { Some(*time) } else { None },
            )
            .collect();
        times.sort_unstable();
        assert!(times.len() > 400);
        times[times.len() * 99 / 100]
    };
    let (quiet, stalled) = (round_trips(false), round_trips(true));
    assert!(stalled <= quiet * 6 / 5, "99 % within {stalled:?} beside {quiet:?}");
}

/// All peers seem slow, so this node itself is slow. No connection or reputation is lost, and the
/// node synchronizes.
#[test]
fn no_peer_is_dropped_when_all_are_slow() {
    let (spec, chain) = long_chain(1_500);
    let mut net = Net::new(spec, 44);
    net.sim.run_for(after(&chain));
    for index in 0..4 {
        net.sim.add(fixed(&[], false), keys(index), stored(&chain)).unwrap();
    }
    // This node's links are slow in both directions, with all peers.
    let thin = LinkConditions {
        latency: Duration::from_millis(900),
        bandwidth: Some(10_000),
        ..LinkConditions::default()
    };
    for peer in 0..4 {
        net.sim.set_link(peer, 4, thin);
        net.sim.set_link(4, peer, thin);
    }
    let slow = net.add(fixed(&[0, 1, 2, 3], false));
    net.sim.run_for(30 * SECOND);
    assert_eq!(net.ready(slow).len(), 4);
    net.clear_events();
    let done = |sim: &Simulation| sim.node(slow).unwrap().ledger().tip().height == 1_500;
    assert!(
        net.sim.run_until(600 * SECOND, SECOND, done),
        "{}",
        net.sim.node(slow).unwrap().ledger().tip().height
    );
    assert_eq!(net.count(|event| matches!(event, Event::Disconnected { .. })), 0, "no churn");
    net.assert_no_penalties();
}

#[test]
fn lost_peers_are_counted_as_recovered_or_replaced() {
    let mut net = Net::new(spec(1), 45);
    net.add(config(&[], true));
    for _ in 1..5 {
        net.add(config(&[0], false));
    }
    net.sim.run_for(20 * SECOND);
    net.sim.kill(0);
    net.sim.run_for(20 * SECOND);
    net.sim.restart(0).unwrap();
    net.sim.run_for(30 * SECOND);
    let sum = |net: &Net, name: &str| (1..5).map(|node| net.counted(node, name)).sum::<u64>();
    assert_eq!((sum(&net, "peers recovered"), sum(&net, "peers replaced")), (4, 0));
    assert!(sum(&net, "bootstrap redials") >= 4);
    // Another peer replaces one that does not return.
    net.sim.kill(0);
    net.sim.run_for(15 * SECOND);
    net.add(config(&[1, 2, 3, 4], false));
    net.sim.run_for(30 * SECOND);
    assert_eq!((sum(&net, "peers recovered"), sum(&net, "peers replaced")), (4, 4));
}

#[test]
fn shortages_of_peers_are_counted_with_their_duration() {
    let mut net = Net::new(spec(1), 46);
    net.add(Config { min_peers: 2, ..fixed(&[1, 2], false) });
    net.add(fixed(&[], false));
    net.add(fixed(&[], false));
    net.sim.run_for(15 * SECOND);
    assert_eq!(net.counted(0, "peer shortages"), 0, "the start is none");
    net.sim.kill(1);
    net.sim.run_for(10 * SECOND);
    net.sim.restart(1).unwrap();
    net.sim.run_for(20 * SECOND);
    let times = ["peer shortages", "peer shortages ended", "peers recovered"]
        .map(|name| net.counted(0, name));
    assert_eq!(times, [1, 1, 1]);
    let time = net.counted(0, "peer shortage in ms");
    assert!((9_000..17_000).contains(&time), "{time} ms");
    assert_eq!(net.counted(0, "peers replaced"), 0);
}

/// Each source has a slow link. Bodies are requested from all of them at the same time.
#[test]
fn four_slow_links_are_faster_than_one() {
    let mut chain = Builder::new(easy_spec());
    for first in (0..120).step_by(3) {
        let transactions =
            (0..20).flat_map(|from| (first..first + 3).map(move |nonce| pay(from, nonce, 1, 1)));
        chain.mine(transactions.collect(), 1);
    }
    let download_time = |sources: usize| {
        let mut net = Net::new(Arc::clone(&chain.spec), 8);
        net.sim.run_for(after(&chain));
        for index in 0..sources {
            net.sim.add(fixed(&[], false), keys(index), stored(&chain)).unwrap();
            net.sim.set_link(
                index,
                sources,
                LinkConditions { bandwidth: Some(8_000), ..LinkConditions::default() },
            );
        }
        let (joined, sources) = (net.sim.now(), (0..sources).collect::<Vec<_>>());
        let joiner = net.add(fixed(&sources, false));
        let done = |sim: &Simulation| sim.node(joiner).unwrap().ledger().tip().height == 40;
        assert!(net.sim.run_until(300 * SECOND, SECOND, done), "{} sources", sources.len());
        net.assert_no_penalties();
        net.sim.now().since(joined)
    };
    let (one, four) = (download_time(1), download_time(4));
    assert!(four * 2 < one, "{four:?} with four sources, {one:?} with one");
}

#[test]
fn dead_nodes_are_dialed_less_and_less_often_and_are_welcome_back() {
    let mut net = Net::new(spec(0), 1);
    net.add(config(&[], false));
    for _ in 1..12 {
        net.add(config(&[0], false));
    }
    // Without a free slot it never tests an address, so it keeps handing out the dead ones.
    net.add(Config { max_outbound: 1, ..config(&[0], false) });
    net.sim.run_for(120 * SECOND);
    net.sim.kill(5);
    net.sim.kill(6);

    let mut per_minute = Vec::new();
    for _ in 0..30 {
        net.events.lock().unwrap().clear();
        net.sim.run_for(60 * SECOND);
        per_minute.push(net.count(|event| matches!(event, Event::DialFailed { .. })));
    }
    // By now, each of eleven nodes tries each of the two addresses about once a minute.
    assert!(
        per_minute[0] > 0 && per_minute[25..].iter().sum::<usize>() <= 5 * 11 * 2 * 5 / 4,
        "{per_minute:?}"
    );

    net.sim.restart(5).unwrap();
    net.sim.run_for(2 * SECOND);
    assert!(net.sim.node(5).unwrap().ready_peers().len() >= 8);
}
