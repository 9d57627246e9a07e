// A hundred nodes in the simulator. Run it with
// `cargo run --example simulation --no-default-features`.

use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Config, Mining};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

const NODES: usize = 100;
const MINERS: usize = 5;
/// Each miner's hash rate, in hashes per second.
const RATE: u64 = 50;

fn main() -> Result<(), Box<dyn Error>> {
    let spec = ChainSpec::lab().with_miners(5_000, RATE * MINERS as u64);
    let mut simulation = Simulation::new(Arc::new(spec), 1);
    simulation.set_links(LinkConditions {
        latency: Duration::from_millis(50),
        ..LinkConditions::default()
    });
    for node in 0..NODES {
        let config = Config {
            // Each node knows one other, and finds the rest by itself.
            bootstrap: node.checked_sub(1).map(Simulation::address).into_iter().collect(),
            mining: (node < MINERS).then_some(Mining { tries_per_second: RATE }),
            ..Config::default()
        };
        let keys = KeyPair::from_seed([node as u8 + 1; 32]);
        simulation.add(config, keys, Box::new(MemoryStore::new()))?;
    }

    simulation.run_for(Duration::from_secs(60));
    let height =
        simulation.nodes().map(|node| node.ledger().tip().height).max().unwrap_or_default();
    let peers = simulation.nodes().map(|node| node.ready_peers().len()).sum::<usize>() / NODES;
    println!(
        "{NODES} nodes with {peers} peers each mined {height} blocks in a minute of virtual time"
    );

    let agreed = simulation.run_until(
        Duration::from_secs(60),
        Duration::from_millis(100),
        Simulation::agrees,
    );
    println!("all nodes have the same tip: {agreed}");
    if agreed && height > 0 { Ok(()) } else { Err("the nodes do not agree".into()) }
}
