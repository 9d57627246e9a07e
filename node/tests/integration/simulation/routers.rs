//! Nodes behind routers. `tests/system/routers.sh` has the same networks with real address
//! translation.

use super::*;
use rumormill_node::proto::limits::PUNCH_ATTEMPTS;
use rumormill_node::proto::{NatTraversal, PunchError, Reachability};
use rumormill_node::sim::Router;

/// A public node, and a miner behind each router that dials it.
fn network(routers: &[Router], traversal: NatTraversal, seed: u64) -> Net {
    let mut net = Net::new(spec(routers.len()), seed);
    net.add(Config { traversal, ..config(&[], false) });
    for (index, router) in (1..).zip(routers) {
        net.sim.set_router(index, *router);
        net.add(Config { traversal, ..config(&[0], true) });
    }
    net
}

fn peers(net: &Net, index: usize) -> usize {
    net.sim.node(index).unwrap().ready_peers().len()
}

/// The node and the reason of each failed attempt, and whether a pause follows it.
fn failures(net: &Net) -> Vec<(u32, PunchError, bool)> {
    let failure = |event: &NodeEvent| match &event.event {
        Event::PunchFailed { reason, pause, .. } => {
            Some((event.node, reason.clone(), pause.is_some()))
        }
        _ => None,
    };
    net.events.lock().unwrap().iter().filter_map(failure).collect()
}

#[test]
fn nodes_behind_home_routers_agree_without_the_public_node() {
    for seed in 1..=10 {
        let mut net = network(&[Router::Home; 2], NatTraversal::Punching, seed);
        // One of them is far from the public node, and would dial late.
        let far =
            LinkConditions { latency: Duration::from_millis(150), ..LinkConditions::default() };
        net.sim.set_link(0, 2, far);
        net.sim.set_link(2, 0, far);
        net.sim.run_for(15 * SECOND);
        assert_eq!(
            net.count(|event| matches!(event, Event::Punched { .. })),
            2,
            "seed {seed}: both ends report it"
        );
        assert_eq!(failures(&net), []);

        net.sim.kill(0);
        let height = net.sim.node(1).unwrap().ledger().tip().height;
        net.sim.run_for(120 * SECOND);
        settle(&mut net);
        assert_eq!((peers(&net, 1), peers(&net, 2)), (1, 1));
        assert!(net.sim.node(1).unwrap().ledger().tip().height > height + 10);
        net.assert_no_penalties();
    }
}

#[test]
fn random_ports_fail_a_few_times_and_both_nodes_say_why() {
    let mut net = network(&[Router::Home, Router::Strict], NatTraversal::Punching, 1);
    net.sim.run_for(55 * SECOND);
    for (node, reason) in [(1, PunchError::OtherPortChanges), (2, PunchError::OwnPortChanges)] {
        let expected: Vec<_> = (1..=PUNCH_ATTEMPTS)
            .map(|attempt| (node, reason.clone(), attempt == PUNCH_ATTEMPTS))
            .collect();
        assert_eq!(
            failures(&net).into_iter().filter(|failure| failure.0 == node).collect::<Vec<_>>(),
            expected
        );
    }
    net.sim.run_for(45 * SECOND);
    assert!(failures(&net).len() > 2 * PUNCH_ATTEMPTS as usize, "they try again after the pause");
    net.sim.kill(0);
    net.sim.run_for(SECOND);
    assert_eq!((peers(&net, 1), peers(&net, 2)), (0, 0));
}

#[test]
fn addresses_behind_routers_are_not_spread() {
    let mut net = network(&[Router::Home, Router::Strict], NatTraversal::Checks, 1);
    let public = net.add(Config { traversal: NatTraversal::Checks, ..config(&[0], false) });
    net.sim.run_for(180 * SECOND);

    let reachability = |index| net.sim.node(index).unwrap().reachability();
    for index in [0, public] {
        assert_eq!(
            reachability(index),
            Reachability::Reachable { address: Simulation::address(index) }
        );
    }

    assert!(reachability(1).is_behind_router() && reachability(2).is_behind_router());
    let known: Vec<_> =
        net.sim.nodes().flat_map(|node| node.addresses().map(|(address, ..)| address)).collect();
    assert!(
        known.iter().all(|address| [0, public].map(Simulation::address).contains(address)),
        "{known:?}"
    );
    assert_eq!(peers(&net, public), 3, "its address is spread");
    assert_eq!(
        net.count(|event| matches!(event, Event::DialFailed { .. } | Event::Punched { .. })),
        0
    );
    assert_eq!(
        net.count(|event| matches!(event, Event::Reachability { .. })),
        4,
        "repeated checks are no news"
    );
}

#[test]
fn nodes_without_traversal_get_none_of_its_messages() {
    let mut net = Net::new(spec(1), 1);
    net.add(config(&[], true));
    for index in 1..=2 {
        net.sim.set_router(index, Router::Home);
        net.add(Config { traversal: NatTraversal::Punching, ..config(&[0], false) });
    }
    net.sim.run_for(60 * SECOND);
    settle(&mut net);
    assert!(net.sim.nodes().all(|node| node.reachability() == Reachability::Unknown));
    let is_new = |kind: &str| kind.contains("address") || kind.contains("introduc");
    let has_new = |event: &Event| {
        matches!(
            event,
            Event::TrafficStats { messages, .. } if messages.iter().any(|count| is_new(&count.kind))
        )
    };
    assert!(net.count(|event| matches!(event, Event::TrafficStats { .. })) > 0);
    assert_eq!(net.count(has_new), 0);
}

#[test]
fn punching_repeats_on_any_number_of_threads() {
    let run = |threads| {
        let mut net = network(
            &[Router::Home, Router::Home, Router::Strict, Router::Home, Router::Home],
            NatTraversal::Punching,
            3,
        );
        net.sim.set_threads(threads);
        net.sim.run_for(40 * SECOND);
        assert!(net.count(|event| matches!(event, Event::Punched { .. })) >= 8);
        assert!(net.sim.nodes().all(|node| node.exceeded_limit().is_none()));
        net.sim.trace_hash()
    };
    assert_eq!(run(1), run(2));
}
