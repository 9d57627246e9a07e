//! Nodes that choose their own peers become one network again after a split.

use super::*;
use rumormill_node::chain::NodeId;
use std::collections::BTreeSet;

const MINUTE: Duration = Duration::from_secs(60);

/// The nodes have met through node 0, which has left.
fn network(count: usize, max_outbound: usize, mines: bool, seed: u64) -> Net {
    let mut net = Net::new(spec(count), seed);
    net.sim.set_event_filter(Arc::new(|event| {
        matches!(event.event, Event::Reputation { .. } | Event::NewPeer { .. })
    }));
    net.add(config(&[], false));
    for _ in 0..count {
        net.add(Config { max_outbound, ..config(&[0], mines) });
    }
    net.sim.run_for(MINUTE / 2);
    net.sim.kill(0);
    net.sim.run_for(MINUTE / 2);
    net
}

fn peers_of(sim: &Simulation, node: usize) -> BTreeSet<NodeId> {
    sim.node(node).unwrap().ready_peers().into_iter().collect()
}

/// The number of links between these nodes and the others.
fn bridges(sim: &Simulation, side: &[usize]) -> usize {
    let ids = side.iter().map(|node| keys(*node).node_id()).collect();
    side.iter().map(|node| peers_of(sim, *node).difference(&ids).count()).sum()
}

fn split_and_rejoin(mut net: Net, outage: Duration) {
    let side: Vec<_> = (1..=net.sim.len() / 2).collect();
    net.sim.partition(&[&side]);
    net.sim.run_for(outage);
    assert_eq!(bridges(&net.sim, &side), 0);

    net.sim.partition(&[]);
    assert!(net.sim.run_until(MINUTE, SECOND, |sim| sim.agrees() && bridges(sim, &side) > 2));
    net.sim.run_for(3 * MINUTE);
    assert!(bridges(&net.sim, &side) > 2, "the new links last");
    net.assert_no_penalties();
}

#[test]
fn halves_with_full_slots_rejoin_by_several_links() {
    for mines in [true, false] {
        split_and_rejoin(network(20, 3, mines, 1), 2 * MINUTE);
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn fifty_nodes_rejoin_within_a_minute() {
    for seed in 1..=3 {
        split_and_rejoin(network(50, 8, true, seed), seed as u32 * MINUTE);
    }
}

#[test]
fn addresses_outlast_a_long_outage() {
    split_and_rejoin(network(6, 8, true, 1), 20 * MINUTE);
}

#[test]
fn network_without_faults_keeps_its_links() {
    let mut net = network(20, 3, true, 1);
    net.events.lock().unwrap().clear();
    net.sim.run_for(10 * MINUTE);
    assert_eq!(net.count(|event| matches!(event, Event::NewPeer { .. })), 0);
}

/// Node 8 has dialed node 0 and three of the others, which dial only node 0.
fn node_with_full_slots(config_of_node: Config) -> Net {
    let mut net = Net::new(spec(1), 1);
    net.add(Config { max_outbound: 0, ..config(&[], false) });
    for _ in 1..8 {
        net.add(Config { dials_only_given: true, ..config(&[0], false) });
    }
    net.sim.run_for(MINUTE);
    net.add(Config { max_outbound: 4, ..config_of_node });
    net.sim.run_for(MINUTE);
    net
}

/// The nodes that aren't peers of node 8.
fn strangers(net: &Net) -> Vec<usize> {
    let peers = peers_of(&net.sim, 8);
    (0..8).filter(|node| !peers.contains(&keys(*node).node_id())).collect()
}

/// Makes them unreachable for a while.
fn hide_strangers(net: &mut Net) {
    let strangers = strangers(net);
    for is_cut in [true, false] {
        for stranger in &strangers {
            net.sim.set_cut(8, *stranger, is_cut);
        }
        net.sim.run_for(2 * MINUTE);
    }
}

#[test]
fn returning_nodes_compete_for_one_slot() {
    let mut net = node_with_full_slots(config(&[0], false));
    let mut lasting = peers_of(&net.sim, 8);
    for _ in 0..6 {
        hide_strangers(&mut net);
        assert_eq!(peers_of(&net.sim, 8).len(), 4);
        lasting = &lasting & &peers_of(&net.sim, 8);
    }

    assert_eq!(lasting.len(), 3);
    assert!(lasting.contains(&keys(0).node_id()));
}

#[test]
fn unknown_tip_earns_a_slot_only_with_more_work() {
    for (blocks, earns_slot) in [(1, false), (5, true)] {
        let mut net = node_with_full_slots(config(&[0], false));
        let stranger = strangers(&net)[0];
        net.sim.set_cut(0, stranger, true);
        for (node, blocks) in [(0, 3), (stranger, blocks)] {
            for _ in 0..blocks {
                net.sim.command(node, Command::MineBlock);
            }
        }
        net.sim.run_for(10 * MINUTE);

        assert!(net.sim.agrees());
        assert_eq!(peers_of(&net.sim, 8).len(), 4);
        assert_eq!(!strangers(&net).contains(&stranger), earns_slot);
    }
}

#[test]
fn given_peers_are_never_replaced() {
    let all_given = config(&[0, 1, 2, 3], false);
    let only_given = Config { dials_only_given: true, ..config(&[0], false) };
    for config in [all_given, only_given] {
        let mut net = node_with_full_slots(config);
        net.events.lock().unwrap().clear();
        hide_strangers(&mut net);
        assert_eq!(net.count(|event| matches!(event, Event::NewPeer { .. })), 0);
    }
}
