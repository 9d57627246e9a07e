//! Runs the examples of custom protocols in a simulation.

use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Config, DiscoveryConfig, Event, ProtocolFactories};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const NODES: usize = 12;

/// The last report of each node and protocol.
type Reports = Arc<Mutex<BTreeMap<(String, u32), String>>>;

/// Nodes on a ring, each linked with the next two.
fn simulation(protocols: &ProtocolFactories) -> (Simulation, Reports) {
    let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 7);
    let reports = Reports::default();
    let sink = Arc::clone(&reports);
    simulation.set_events(Arc::new(move |event| {
        if let Event::Custom { protocol, text } = event.event {
            sink.lock().unwrap().insert((protocol, event.node), text);
        }
    }));
    simulation.set_links(LinkConditions {
        latency: Duration::from_millis(20),
        ..LinkConditions::default()
    });
    for index in 0..NODES {
        let bootstrap = [1, 2].map(|step| Simulation::address((index + step) % NODES)).to_vec();
        let config = Config { bootstrap, discovery: DiscoveryConfig::FIXED, ..Config::default() };
        let keys = KeyPair::from_seed([index as u8 + 1; 32]);
        let node = simulation.add_stopped(config, keys, Box::new(MemoryStore::new()));
        simulation.set_behavior(node, protocols.behavior(None));
        simulation.restart(node).unwrap();
    }
    (simulation, reports)
}

#[allow(dead_code, reason = "the tests do not call `main`")]
mod epidemic {
    include!("../../../examples/epidemic.rs");

    #[test]
    fn rumor_reaches_all_nodes_in_all_ways() {
        let (mut simulation, reports) = super::simulation(&protocols());
        simulation.run_for(Duration::from_secs(30));
        let reports = reports.lock().unwrap();
        for name in ["push", "pull", "push-pull"] {
            let informed = reports.keys().filter(|(protocol, _)| protocol == name).count();
            assert_eq!(informed, super::NODES, "{name}: {reports:?}");
        }
    }
}

#[allow(dead_code, reason = "the tests do not call `main`")]
mod leader_election {
    include!("../../../examples/leader_election.rs");
    use std::collections::BTreeSet;

    #[test]
    fn each_side_of_a_partition_has_a_leader() {
        let (mut simulation, reports) = super::simulation(&protocols());
        // The leaders according to all nodes.
        let leaders = || {
            let reports = reports.lock().unwrap();
            let leader = |((_, node), text): (&(String, u32), &String)| match text
                .strip_prefix("follows ")
            {
                Some(leader) => leader.to_owned(),
                None => rumormill_node::chain::KeyPair::from_seed([*node as u8 + 1; 32])
                    .node_id()
                    .short(),
            };
            assert_eq!(reports.len(), super::NODES);
            reports.iter().map(leader).collect::<BTreeSet<_>>()
        };
        let sides = |node: usize| node < super::NODES / 2;
        let set_cut = |simulation: &mut super::Simulation, cut| {
            for (a, b) in (0..super::NODES)
                .flat_map(|a| (0..a).map(move |b| (a, b)))
                .filter(|(a, b)| sides(*a) != sides(*b))
            {
                simulation.set_cut(a, b, cut);
            }
        };
        simulation.run_for(Duration::from_secs(15));
        assert_eq!(leaders().len(), 1);
        set_cut(&mut simulation, true);
        simulation.run_for(Duration::from_secs(15));
        assert_eq!(leaders().len(), 2);
        set_cut(&mut simulation, false);
        simulation.run_for(Duration::from_secs(30));
        assert_eq!(leaders().len(), 1);
    }
}
