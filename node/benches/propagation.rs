//! How long a block takes to reach 100 nodes over TCP, next to a single hop over bare TCP:
//! `cargo bench --bench propagation`
//!
//! One node mines a block of six transactions (1 KiB) every half second or so. Each of the other 99
//! nodes is connected to four earlier ones. The benchmark measures the time from the miner's new
//! tip to the last node's.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::Node;
use rumormill_node::chain::{BlockId, ChainSpec, Transaction};
use rumormill_node::net::Workers;
use rumormill_node::proto::{
    Command, Config, DiscoveryConfig, Event, EventSink, Mining, NodeEvent,
};
use rumormill_node::testing::bench::keys;
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const NODES: usize = 100;
/// The number of connections that each node dials.
const DIALS: usize = 4;
const BLOCKS: usize = 60;
const TRANSACTIONS: usize = 6;
/// The size in bytes of the frame that carries one test block.
const BYTES: usize = 4 + 1 + 169 + 8 + TRANSACTIONS * Transaction::SIZE;

#[derive(Default)]
struct Stats {
    /// The times at which the nodes made each block their tip.
    tips: BTreeMap<BlockId, Vec<Instant>>,
    /// The mined blocks that contain the full number of transactions, which are the ones measured.
    mined: Vec<BlockId>,
}

fn main() {
    // `cargo test --benches` only checks that the benchmark runs.
    let blocks = if std::env::args().any(|argument| argument == "--test") { 2 } else { BLOCKS };
    for threads in [1, 2] {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads)
            .enable_all()
            .build();
        let hop = bare_hop();
        let runtime = runtime.expect("a runtime starts");
        report(threads, hop, runtime.block_on(propagate(threads, blocks)));
    }
}

/// Returns half of the median round trip of [`BYTES`] over bare loopback TCP, with blocking calls
/// on two threads.
fn bare_hop() -> Duration {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("loopback");
    let address = listener.local_addr().expect("bound");
    let echo = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept()?;
        stream.set_nodelay(true)?;
        let mut buffer = [0; BYTES];
        while stream.read_exact(&mut buffer).is_ok() {
            stream.write_all(&buffer)?;
        }
        std::io::Result::Ok(())
    });
    let mut stream = TcpStream::connect(address).expect("loopback");
    stream.set_nodelay(true).expect("nodelay");
    let mut buffer = [1; BYTES];
    let mut trips: Vec<_> = (0..2_000)
        .map(|_| {
            let start = Instant::now();
            stream.write_all(&buffer).expect("an echo");
            stream.read_exact(&mut buffer).expect("an echo");
            start.elapsed() / 2
        })
        .collect();
    drop(stream);
    let _ = echo.join();
    trips.sort_unstable();
    trips[trips.len() / 2]
}

async fn propagate(threads: usize, blocks: usize) -> Vec<Duration> {
    let mut allocation: Vec<_> =
        (0..NODES).map(|index| (keys(index).account_id(), 1_000_000)).collect();
    allocation.sort_unstable();
    let spec = Arc::new(ChainSpec { allocation, ..ChainSpec::lab() }.with_miners(500, 2_000));
    let stats = Arc::new(Mutex::new(Stats::default()));
    let shared = Arc::clone(&stats);
    let sink: EventSink = Arc::new(move |event: NodeEvent| {
        let now = Instant::now();
        let mut stats = shared.lock().expect("no panic");
        match event.event {
            Event::TipChanged { id, .. } => stats.tips.entry(id).or_default().push(now),
            Event::BlockMined { id, transactions, .. } if transactions == TRANSACTIONS => {
                stats.mined.push(id)
            }
            _ => {}
        }
    });
    let workers = Workers::new(threads);
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..NODES {
        // A small world of near and distant nodes, the same in every run.
        let peers = (1..=DIALS).filter_map(|link| index.checked_sub(link * link));
        let config = Config {
            bootstrap: peers.filter_map(|peer| nodes.get(peer).and_then(Node::address)).collect(),
            discovery: DiscoveryConfig::FIXED,
            max_inbound: 100,
            mining: (index == 0).then_some(Mining { tries_per_second: 2_000 }),
            ..Config::default()
        };
        let node = Node::builder(Arc::clone(&spec))
            .config(config)
            .keys(keys(index))
            .listen((Ipv4Addr::LOCALHOST, 0))
            .seed(index as u64)
            .event_sink(index as u32, Arc::clone(&sink))
            .workers(workers.clone());
        nodes.push(node.spawn().await.expect("a node starts"));
    }
    let mut interval = tokio::time::interval(Duration::from_millis(100));
    let mut last_tips = None;
    loop {
        interval.tick().await;
        let (mined, tips) = {
            let stats = stats.lock().expect("no panic");
            (stats.mined.len(), stats.tips.len())
        };
        if mined >= blocks {
            break;
        }
        // After each new block, the miner gets the transactions for the next one.
        if last_tips != Some(tips) {
            last_tips = Some(tips);
            for to in 1..=TRANSACTIONS {
                nodes[0].command(Command::Transfer {
                    to: keys(to).account_id(),
                    amount: 1,
                    fee: 1,
                });
            }
        }
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    let mut stopping: tokio::task::JoinSet<_> = nodes.into_iter().map(Node::stop).collect();
    while stopping.join_next().await.is_some() {}
    let stats = stats.lock().expect("no panic");
    let complete =
        stats.mined.iter().filter_map(|id| stats.tips.get(id)).filter(|tips| tips.len() == NODES);
    complete
        .filter_map(|tips| Some(tips.iter().max()?.duration_since(*tips.iter().min()?)))
        .collect()
}

fn report(threads: usize, hop: Duration, mut times: Vec<Duration>) {
    times.sort_unstable();
    let at = |percent: usize| times.get(times.len() * percent / 100).copied().unwrap_or_default();
    println!(
        "{BYTES} bytes to {NODES} nodes, {threads} runtime thread(s): p50 {:?}, p90 {:?}, max \
         {:?} of {} blocks; bare TCP hop {hop:?}; p50 is {:.0} hops",
        at(50),
        at(90),
        times.last().copied().unwrap_or_default(),
        times.len(),
        at(50).as_secs_f64() / hop.as_secs_f64().max(1e-9),
    );
}
