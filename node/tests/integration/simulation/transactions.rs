//! How transactions spread.

use super::*;
use rumormill_node::proto::RelayMode;
use std::collections::BTreeMap;

const NODES: usize = 60;

/// Each node is linked with about eight others.
fn network(transactions: RelayMode) -> Net {
    let mut net = Net::new(spec(0), 41);
    for index in 0..NODES {
        let peers: Vec<_> = (1..=4).filter_map(|link| index.checked_sub(link * link)).collect();
        let relay = RelayConfig { transactions, ..RelayConfig::default() };
        net.add(Config { discovery: DiscoveryConfig::FIXED, relay, ..config(&peers, false) });
    }
    net.sim.run_for(5 * SECOND);
    net
}

/// Some nodes submit transactions, ten per second.
fn submit(net: &mut Net, count: usize) {
    for number in 0..count {
        net.sim.command(
            number * 7 % 40,
            Command::Transfer { to: AccountId([9; 32]), amount: 1, fee: 1 },
        );
        net.sim.run_for(SECOND / 10);
    }
}

/// The number of nodes that have accepted each transaction since the last call.
fn receivers(net: &Net) -> Vec<usize> {
    let mut receivers = BTreeMap::new();
    for event in net.events.lock().unwrap().drain(..) {
        if let Event::TransactionAccepted { id, .. } = event.event {
            *receivers.entry(id).or_default() += 1;
        }
    }
    receivers.into_values().collect()
}

#[test]
fn transactions_reach_all_nodes_with_few_copies() {
    let [announced, mixed] = [RelayMode::Announce, RelayMode::Mixed].map(|mode| {
        let mut net = network(mode);
        submit(&mut net, 100);
        net.sim.run_for(5 * SECOND);
        receivers(&net);
        let before = net.sim.delivered();
        submit(&mut net, 100);
        net.sim.run_for(SECOND / 2);
        let messages = net.sim.delivered() - before;
        assert_eq!(receivers(&net), [NODES; 100]);
        messages
    });
    assert!(mixed * 4 < announced * 3, "{mixed} messages instead of {announced}");
}

/// The remaining nodes then get them from others.
#[test]
fn transactions_reach_all_nodes_after_a_third_of_them_died() {
    let mut net = network(RelayMode::Mixed);
    submit(&mut net, 100);
    net.sim.run_for(SECOND);
    (40..NODES).for_each(|index| net.sim.kill(index));
    receivers(&net);
    submit(&mut net, 50);
    net.sim.run_for(10 * SECOND);
    assert_eq!(receivers(&net), [40; 50]);
}
