//! Newcomers with a single source: how long they take, and what a block costs them.
//!
//! With a distant source, the download of tiny blocks is limited by the largest window of requests.
//! Newcomers get their headers from the source, so they gain less from each other if the blocks are
//! empty.

use super::{Chain, chain, join_in_own_process, reach, seconds, start_peers, stop, store};
use rumormill_node::Node;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Bandwidth, Config, DiscoveryConfig};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::bench::keys;
use std::sync::Arc;
use std::time::{Duration, Instant};

const BLOCKS_PER_DAY: usize = 21_600;
/// A megabit per second, in bytes per second.
const MEGABIT: u64 = 125_000;
const PROCESSOR_RUNS: usize = 5;

/// The link latency and upload bandwidth that all nodes of a benchmark network have.
#[derive(Clone, Copy)]
struct LinkProfile {
    latency: Duration,
    /// Bytes per second that a node sends to all its peers together.
    uplink: u64,
}

impl LinkProfile {
    fn config(self) -> Config {
        let bandwidth = Bandwidth { total: Some(self.uplink), ..Bandwidth::default() };
        Config { discovery: DiscoveryConfig::FIXED, bandwidth, ..Config::default() }
    }

    fn conditions(self) -> LinkConditions {
        LinkConditions { latency: self.latency, ..LinkConditions::default() }
    }
}

/// Returns the virtual time until all new nodes have synced the chain. Each is connected to the
/// source and to all the others.
fn simulate(chain: &Chain, padding: usize, newcomers: usize, profile: LinkProfile) -> Duration {
    let height = chain.batch.blocks.len() as u64;
    let mut simulation = Simulation::new(Arc::clone(&chain.spec), 1);
    simulation.set_links(profile.conditions());
    simulation.set_block_padding(padding);
    simulation.run_for(Duration::from_secs(height + 1));

    let start = simulation.now();
    simulation.add(profile.config(), keys(0), store(chain)).unwrap();
    for index in 1..=newcomers {
        let bootstrap = (0..index).map(Simulation::address).collect();
        let config = Config { bootstrap, max_outbound: newcomers, ..profile.config() };
        simulation.add(config, keys(index), Box::new(MemoryStore::new())).unwrap();
    }

    assert!(simulation.run_until(
        Duration::from_secs(3_600),
        Duration::from_millis(10),
        Simulation::agrees
    ));
    simulation.now().since(start)
}

/// Returns the real time that one new node takes to sync the chain over loopback sockets. Both
/// nodes delay what they send.
async fn join_on_sockets(chain: &Chain, profile: LinkProfile) -> Duration {
    let source =
        Node::builder(Arc::clone(&chain.spec)).config(profile.config()).listen(([127, 0, 0, 1], 0));
    let source = source.store(store(chain)).spawn().await.unwrap();
    let newcomer =
        Node::builder(Arc::clone(&chain.spec)).config(profile.config()).spawn().await.unwrap();
    source.set_link(newcomer.id(), profile.conditions());
    newcomer.set_link(source.id(), profile.conditions());

    let start = Instant::now();
    newcomer.connect(source.address().unwrap()).await.unwrap();
    reach(&newcomer, chain.batch.blocks.len() as u64).await;
    let time = start.elapsed();

    stop(vec![newcomer, source]).await;
    time
}

/// Returns the median CPU time of a node that downloads the chain over loopback and stores it on
/// disk.
async fn processor_time(chain: &Chain) -> Duration {
    let peers = start_peers(chain, 1).await;
    let mut times = Vec::new();
    for _ in 0..PROCESSOR_RUNS {
        times.push(join_in_own_process(chain, &peers).await.processor_time);
    }
    stop(peers).await;

    times.sort_unstable();
    times[PROCESSOR_RUNS / 2]
}

pub(crate) async fn print_table(scaled: impl Fn(usize) -> usize) {
    println!("| Newcomers | Measured | Reference |");
    println!("|---|---|---|");

    let blocks = scaled(BLOCKS_PER_DAY);
    let day = chain(blocks, 0);
    let each = processor_time(&day).await / blocks as u32;
    let validation = day.validation / blocks as u32;
    println!(
        "| Processor time for each empty block | {each:.0?} | Validation alone: {validation:.0?} |"
    );

    let nearby = LinkProfile { latency: Duration::ZERO, uplink: 20 * MEGABIT };
    let without_delay = seconds(simulate(&day, 0, 1, nearby));
    for millis in [50, 150, 600] {
        let time = seconds(simulate(
            &day,
            0,
            1,
            LinkProfile { latency: Duration::from_millis(millis), ..nearby },
        ));
        println!(
            "| {blocks} empty blocks, {millis} ms away | {time} | No delay: {without_delay} |"
        );
    }

    let padded = chain(scaled(1_000), 0);
    let shared = LinkProfile { latency: Duration::from_millis(20), uplink: 4 * MEGABIT };
    let [one, twelve] =
        [1, 12].map(|newcomers| seconds(simulate(&padded, 10_000, newcomers, shared)));
    println!("| Twelve newcomers, blocks of 10 kB | {twelve} | One newcomer: {one} |");

    let time = seconds(
        join_on_sockets(&day, LinkProfile { latency: Duration::from_millis(50), ..nearby }).await,
    );
    let without_delay = seconds(join_on_sockets(&day, nearby).await);
    println!(
        "| {blocks} empty blocks, 50 ms away, on sockets | {time} | No delay: {without_delay} |"
    );
}
