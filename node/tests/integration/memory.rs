//! Memory under steady load must stop growing, apart from blocks and validated headers.
//!
//! `cargo test --release -p node-tests memory -- --ignored --nocapture` simulates a day.

use allocation_counter::measure;
use rumormill_node::chain::{Block, ChainSpec, KeyPair, Transaction, Transfer};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Config, Mining};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::sync::Arc;
use std::time::Duration;

const NODES: usize = 2;
/// Accounts that pay each other in turn: the mempool accepts 64 transactions of each.
const ACCOUNTS: usize = 16;
const TRIES: u64 = 100;
/// Time between two payments.
const PAYMENT: Duration = Duration::from_millis(50);
const PAYMENTS_PER_MINUTE: usize = 1_200;
/// Memory of a block in one node without its body: the header and its index entries.
const HEADER: usize = 512;
/// Accepted growth in half an hour, in bytes: 10 for each transaction and node. The number of
/// pending transactions varies by as much.
const TOLERANCE: i64 = 1 << 20;

fn keys(number: usize) -> KeyPair {
    KeyPair::from_seed([number as u8 + 1; 32])
}

/// Creates a miner and other nodes, all connected.
fn network() -> Simulation {
    let mut allocation: Vec<_> =
        (0..ACCOUNTS).map(|account| (keys(account).account_id(), 1_000_000_000)).collect();
    allocation.sort_unstable();
    let spec = ChainSpec { allocation, ..ChainSpec::lab() }.with_miners(4_000, TRIES);
    let mut sim = Simulation::new(Arc::new(spec), 1);
    sim.set_links(LinkConditions {
        latency: Duration::from_millis(20),
        ..LinkConditions::default()
    });
    for node in 0..NODES {
        let config = Config {
            bootstrap: (0..node).map(Simulation::address).collect(),
            mining: (node == 0).then_some(Mining { tries_per_second: TRIES }),
            ..Config::default()
        };
        sim.add(config, keys(node), Box::new(MemoryStore::new())).unwrap();
    }
    sim
}

/// Returns the growth of allocated memory after each minute under load, without blocks and headers.
fn run(minutes: usize) -> Vec<i64> {
    let mut sim = network();
    let accounts: Vec<_> = (0..ACCOUNTS).map(keys).collect();
    let chain = sim.node(0).unwrap().ledger().spec().chain;
    let mut allocated = 0;
    let mut after_minute = |minute: usize| {
        let used = measure(|| {
            for payment in (minute - 1) * PAYMENTS_PER_MINUTE..minute * PAYMENTS_PER_MINUTE {
                let [from, to] = [payment, payment + 1].map(|number| &accounts[number % ACCOUNTS]);
                let nonce = (payment / ACCOUNTS) as u64;
                let transfer = Transfer {
                    chain,
                    from: from.account_id(),
                    to: to.account_id(),
                    amount: 1,
                    fee: 1,
                    nonce,
                };
                sim.command(payment % NODES, Command::Submit(Box::new(transfer.sign(from))));
                sim.run_for(PAYMENT);
            }
        });
        allocated += used.bytes_current;
        for node in sim.nodes() {
            assert_eq!(node.exceeded_limit(), None, "after {minute} minutes");
        }
        // The nodes and their stores share the blocks.
        let blocks = sim.node(0).unwrap().ledger().tip().height as usize
            * (size_of::<Block>() + NODES * HEADER);
        let transactions = minute * PAYMENTS_PER_MINUTE * size_of::<Transaction>();
        allocated - (blocks + transactions) as i64
    };
    let allocated: Vec<_> = (1..=minutes).map(&mut after_minute).collect();
    println!(
        "KiB after each minute: {:?}",
        allocated.iter().map(|bytes| bytes >> 10).collect::<Vec<_>>()
    );
    allocated
}

/// Mempools and lists of known transactions vary, so the minimum of ten minutes is compared.
fn minimum(minutes: &[i64]) -> i64 {
    minutes.iter().copied().min().unwrap()
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn memory_stops_growing_within_an_hour() {
    let allocated = run(60);
    let growth = minimum(&allocated[50..]) - minimum(&allocated[20..30]);
    assert!(growth < TOLERANCE, "{growth} bytes in half an hour");
}

#[test]
#[ignore = "takes minutes"]
fn by_hand_memory_stops_growing_within_a_day() {
    let allocated = run(24 * 60);
    let growth = minimum(&allocated[23 * 60..]) - minimum(&allocated[12 * 60..13 * 60]);
    assert!(growth < TOLERANCE, "{growth} bytes in eleven hours");
}
