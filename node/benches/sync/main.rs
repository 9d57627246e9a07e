//! How long a new node takes to sync a chain: `cargo bench --bench sync`
//!
//! Each figure is followed by its baseline from the same run. With `-- lines`, it only prints the
//! table for peers that share the node's downlink, which is in virtual time, and so the same on
//! every machine. With `-- newcomers`, it only prints the table for new nodes with a single source.
//!
//! "Validation alone" checks one block at a time on a single thread. A syncing node can beat that
//! time, because it verifies signatures on all cores.
//!
//! The simulation has no TCP. To join real peers over a slow line, run
//! `BLOCKS=1800 WARM_UP=120 tests/system/slow_line.sh`.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

mod newcomers;

use rumormill_node::Node;
use rumormill_node::chain::{
    AccountId, Block, ChainId, ChainSpec, KeyPair, Ledger, Need, StateSnapshot, Transfer,
    ValidationJob,
};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Config, DiscoveryConfig, Event, SyncConfig, SyncMode, Time};
use rumormill_node::sim::Simulation;
use rumormill_node::store::{Batch, DataDirectory, MemoryStore, Store};
use rumormill_node::testing::bench::processor_time;
use rumormill_node::wire::{Message, encoded_len};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// A chain, with the time that the validation of its blocks took.
struct Chain {
    spec: Arc<ChainSpec>,
    batch: Batch,
    validation: Duration,
    bytes: usize,
}

fn spec() -> ChainSpec {
    ChainSpec { initial_difficulty: 1, constant_difficulty: true, ..ChainSpec::lab() }
}

/// Mines `count` blocks with `transfers` transfers each. Each transfer creates an account.
fn chain(count: usize, transfers: u64) -> Chain {
    let faucet = ChainSpec::lab_faucet();
    let spec = Arc::new(spec());
    let mut ledger = Ledger::new(Arc::clone(&spec));
    let (mut blocks, mut validation, mut bytes, mut nonce) = (Vec::new(), Duration::ZERO, 0, 0);
    let to = |nonce: u64| {
        let mut id = [1; 32];
        id[..8].copy_from_slice(&nonce.to_le_bytes());
        AccountId(id)
    };
    for _ in 0..count {
        let mut job = ledger.mining_job(AccountId([9; 32]));
        let pay = |nonce| {
            Transfer {
                chain: ChainId(1),
                from: faucet.account_id(),
                to: to(nonce),
                amount: 1,
                fee: 1,
                nonce,
            }
            .sign(&faucet)
        };
        job.transactions = (nonce..nonce + transfers).map(pay).collect();
        nonce += transfers;
        let block: Arc<Block> =
            Arc::new(job.build(job.parent.time + 1_000).search(0, u64::MAX).unwrap());
        bytes += block.size();
        ledger.insert_header(&block.header, u64::MAX / 2).unwrap();
        ledger.insert_body(block.id(), Arc::clone(&block));
        let Need::Validate(job) = ledger.next_need() else { panic!("nothing to validate") };
        let start = Instant::now();
        let verdict = ValidationJob { check_signatures: true, ..job }.run();
        validation += start.elapsed();
        ledger.connect(&verdict);
        ledger.stored(&block.id());
        blocks.push(block);
    }
    let snapshot =
        ledger.snapshot().map(|(tip, state)| StateSnapshot { id: tip.id, state: state.clone() });
    let batch = Batch { snapshot, ..Batch::new(blocks, ledger.tip().id, ledger.state().clone()) };
    Chain { spec, batch, validation, bytes }
}

fn store(chain: &Chain) -> Box<dyn Store> {
    let mut store = MemoryStore::new();
    store.commit(&chain.batch).unwrap();
    Box::new(store)
}

/// Starts `count` nodes that have the given chain and listen on loopback.
async fn start_peers(chain: &Chain, count: usize) -> Vec<Node> {
    let mut peers = Vec::new();
    for _ in 0..count {
        peers.push(
            Node::builder((*chain.spec).clone())
                .listen(([127, 0, 0, 1], 0))
                .store(store(chain))
                .spawn()
                .await
                .unwrap(),
        );
    }
    peers
}

async fn stop(nodes: Vec<Node>) {
    for node in nodes {
        node.stop().await.unwrap();
    }
}

/// Returns how long a new node takes to sync the chain from four peers, over Noise on loopback. The
/// node keeps its chain in memory.
async fn join(chain: &Chain, mode: SyncMode) -> Duration {
    let peers = start_peers(chain, 4).await;
    let config = Config {
        bootstrap: peers.iter().filter_map(|peer| peer.address()).collect(),
        sync: SyncConfig { mode, ..SyncConfig::default() },
        ..Config::default()
    };
    let start = Instant::now();
    let node = Node::builder((*chain.spec).clone()).config(config).spawn().await.unwrap();
    reach(&node, chain.batch.blocks.len() as u64).await;
    let time = start.elapsed();
    node.stop().await.unwrap();
    stop(peers).await;
    time
}

async fn reach(node: &Node, height: u64) {
    while node.tip().await.unwrap().height < height {
        // This polls, because querying the tip after every event would cost as much as syncing an
        // empty block.
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// The command-line flag that makes a child process run [`join_alone`]. The target height and the
/// addresses of the peers follow it.
const JOIN: &str = "--join";

/// The peak memory and CPU time of a process whose single node syncs a chain and stores it on disk.
struct Cost {
    most_mebibytes: u64,
    processor_time: Duration,
}

async fn memory_to_join(chain: &Chain) -> String {
    let peers = start_peers(chain, 4).await;
    let cost = join_in_own_process(chain, &peers).await;
    stop(peers).await;
    format!("{} MiB", cost.most_mebibytes)
}

async fn join_in_own_process(chain: &Chain, peers: &[Node]) -> Cost {
    let mut process = std::process::Command::new(std::env::current_exe().unwrap());
    process.arg(JOIN).arg(chain.batch.blocks.len().to_string());
    process.args(peers.iter().filter_map(|peer| peer.address()).map(|address| address.to_string()));
    let output = tokio::task::spawn_blocking(move || process.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let text = String::from_utf8(output.stdout).unwrap();
    let (memory, millis) = text.split_once(' ').unwrap();
    Cost {
        most_mebibytes: memory.parse().unwrap(),
        processor_time: Duration::from_millis(millis.parse().unwrap()),
    }
}

/// Syncs a single node to the height given in the arguments, and prints the [`Cost`] of this
/// process. Linux only.
async fn join_alone(mut arguments: impl Iterator<Item = String>) {
    let height = arguments.next().unwrap().parse().unwrap();
    let config = Config {
        bootstrap: arguments.map(|address| address.parse().unwrap()).collect(),
        ..Config::default()
    };
    let directory = tempfile::tempdir().unwrap();
    let builder = Node::builder(spec())
        .config(config)
        .data_directory(DataDirectory::open(directory.path()).unwrap());
    let node = builder.spawn().await.unwrap();
    reach(&node, height).await;
    // Stopping may time out on a slow disk. The node has then run long enough for the measurement.
    let _ = node.stop().await;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let most = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let most = most.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    print!("{} {}", most.unwrap_or(0) / 1_024, processor_time().unwrap_or_default().as_millis());
}

/// Returns the virtual time that a new node takes to reach the tip, from peers with links of 10
/// MB/s.
fn join_over_slow_links(chain: &Chain, peers: usize) -> Duration {
    let mut simulation = Simulation::new(Arc::clone(&chain.spec), 1);
    simulation.set_links(LinkConditions {
        latency: Duration::from_millis(10),
        bandwidth: Some(10_000_000),
        ..LinkConditions::default()
    });
    let reached = Arc::new(Mutex::new(None::<Time>));
    let (sink, height) = (Arc::clone(&reached), chain.batch.blocks.len() as u64);
    simulation.set_events(Arc::new(move |event| {
        if matches!(event.event, Event::TipChanged { height: new, .. } if new == height) {
            sink.lock().unwrap().get_or_insert(event.at);
        }
    }));
    simulation.run_for(Duration::from_secs(height + 1));
    let key = |number: usize| KeyPair::from_seed([number as u8 + 1; 32]);
    let config =
        |bootstrap| Config { discovery: DiscoveryConfig::FIXED, bootstrap, ..Config::default() };
    for number in 0..peers {
        simulation.add(config(Vec::new()), key(number), store(chain)).unwrap();
    }
    let start = simulation.now();
    let addresses = (0..peers).map(Simulation::address).collect();
    simulation.add(config(addresses), key(peers), Box::new(MemoryStore::new())).unwrap();
    simulation.run_until(Duration::from_secs(600), Duration::from_millis(100), |_| {
        reached.lock().unwrap().is_some()
    });
    let end = reached.lock().unwrap().expect("the node reaches the tip");
    end.since(start)
}

/// Returns the virtual time that a new node takes to sync a chain from peers that share its
/// download bandwidth. Meanwhile, the peers receive payments and mine them.
fn join_over_shared_downlink(
    chain: &Chain,
    peers: usize,
    bytes_per_second: u64,
    payments_per_second: u64,
) -> Duration {
    const STEP: Duration = Duration::from_millis(10);
    const STEPS_PER_SECOND: u64 = 100;
    let height = chain.batch.blocks.len() as u64;
    let mut simulation = Simulation::new(Arc::clone(&chain.spec), 1);
    simulation.set_links(LinkConditions {
        latency: Duration::from_millis(10),
        ..LinkConditions::default()
    });
    simulation.run_for(Duration::from_secs(height + 1));

    let key = |number: usize| KeyPair::from_seed([number as u8 + 1; 32]);
    let config = |dialed: usize| Config {
        discovery: DiscoveryConfig::FIXED,
        bootstrap: (0..dialed).map(Simulation::address).collect(),
        max_outbound: peers,
        ..Config::default()
    };
    for number in 0..peers {
        simulation.add(config(number), key(number), store(chain)).unwrap();
    }
    let node = simulation.add_stopped(config(peers), key(peers), Box::new(MemoryStore::new()));
    simulation.set_download_bandwidth(node, Some(bytes_per_second));
    simulation.restart(node).unwrap();

    let faucet = ChainSpec::lab_faucet();
    let first_nonce: u64 =
        chain.batch.blocks.iter().map(|block| block.transactions.len() as u64).sum();
    let mut steps = 0;
    let mut payments = 0;
    while simulation.node(node).unwrap().ledger().tip().height < height {
        steps += 1;
        if payments < steps * payments_per_second / STEPS_PER_SECOND {
            let (from, to) = (faucet.account_id(), AccountId([2; 32]));
            let transfer = Transfer {
                chain: ChainId(1),
                from,
                to,
                amount: 1,
                fee: 1,
                nonce: first_nonce + payments,
            };
            simulation.command(0, Command::Submit(Box::new(transfer.sign(&faucet))));
            payments += 1;
        }
        if steps % (4 * STEPS_PER_SECOND) == 0 {
            simulation.command(0, Command::MineBlock);
        }
        simulation.run_for(STEP);
    }
    STEP * steps as u32
}

/// Prints a table of sync times over a limited downlink, each relative to the time that the headers
/// and blocks alone need at that bandwidth.
fn print_shared_downlinks(scaled: impl Fn(usize) -> usize) {
    println!("| Line | Chain | Its time | 1 peer | With payments | 11 peers | With payments |");
    println!("|---|---|---|---|---|---|---|");
    let lines = [
        ("256 kbit/s", 32_000, 5_000, 0),
        ("2 Mbit/s", 250_000, 1_000, 25),
        ("100 Mbit/s", 12_500_000, 500, 200),
    ];
    for (name, bytes_per_second, count, transfers) in lines {
        let count = scaled(count);
        let chain = chain(count, transfers);
        let headers = chain.batch.blocks.iter().map(|block| block.header).collect();
        let bytes = chain.bytes + encoded_len(&Message::Headers { answer: true, headers });
        let ideal = Duration::from_secs_f64(bytes as f64 / bytes_per_second as f64);

        let ratios = [(1, 0), (1, 13), (11, 0), (11, 13)].map(|(peers, payments)| {
            let time = join_over_shared_downlink(&chain, peers, bytes_per_second, payments);
            format!("{:.2}", time.as_secs_f64() / ideal.as_secs_f64())
        });
        println!(
            "| {name} | {count} blocks, {:.1} MB | {} | {} |",
            bytes as f64 / 1e6,
            seconds(ideal),
            ratios.join(" | ")
        );
    }
}

fn seconds(time: Duration) -> String {
    format!("{:.2} s", time.as_secs_f64())
}

fn main() {
    let has_argument = |wanted: &str| std::env::args().any(|argument| argument == wanted);
    // `cargo test --benches` only checks that the benchmark runs.
    let is_test = has_argument("--test");
    let scaled = |count: usize| if is_test { count / 100 + 1 } else { count };
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();

    let mut arguments = std::env::args().skip(1);
    if arguments.next().as_deref() == Some(JOIN) {
        return runtime.block_on(join_alone(arguments));
    }
    if has_argument("newcomers") {
        return runtime.block_on(newcomers::print_table(scaled));
    }

    print_shared_downlinks(scaled);
    if has_argument("lines") {
        return;
    }

    println!();
    runtime.block_on(newcomers::print_table(scaled));
    print_downloads(&runtime, scaled);
    print_large_chains(&runtime, scaled);
}

/// Prints a table of download times over loopback, each beside the time of validation alone.
fn print_downloads(runtime: &tokio::runtime::Runtime, scaled: impl Fn(usize) -> usize) {
    println!(
        "\n| Download from four peers over Noise | Time | In-memory validation alone | Ratio |"
    );
    println!("|---|---|---|---|");
    for (name, count, transfers) in [("2 KB blocks", 4_000, 12), ("1 MB blocks", 40, 6_400)] {
        let count = scaled(count);
        let chain = chain(count, transfers);
        let time = runtime.block_on(join(&chain, SyncMode::Full));
        let ratio = chain.validation.as_secs_f64() / time.as_secs_f64();
        let size = chain.bytes / 1_000_000;
        println!(
            "| {count} {name}, {size} MB | {} | {} | {ratio:.2} |",
            seconds(time),
            seconds(chain.validation)
        );
    }
}

/// Prints how much time more peers and a state snapshot save when syncing large chains, and how
/// much memory downloading those chains needs.
fn print_large_chains(runtime: &tokio::runtime::Runtime, scaled: impl Fn(usize) -> usize) {
    let chain_of_1_mb = chain(scaled(100), 6_400);
    let [one, four] = [1, 4].map(|peers| join_over_slow_links(&chain_of_1_mb, peers));
    println!(
        "\nlinks of 10 MB/s: {} from one peer, {} from four, {:.1} times as fast",
        seconds(one),
        seconds(four),
        one.as_secs_f64() / four.as_secs_f64()
    );

    let long = chain(scaled(20_000), 10);
    for (blocks, chain) in [("blocks of 1 MB", &chain_of_1_mb), ("20,000 blocks", &long)] {
        let megabytes = chain.bytes / 1_000_000;
        println!(
            "memory to download {megabytes} MB in {blocks}: {}",
            runtime.block_on(memory_to_join(chain))
        );
    }

    let full = runtime.block_on(join(&long, SyncMode::Full));
    let snapshot = runtime.block_on(join(&long, SyncMode::Snapshot));
    let ratio = snapshot.as_secs_f64() / full.as_secs_f64();
    println!(
        "\n20,000 blocks and 200,000 accounts: {} with all blocks, {} with a snapshot, {ratio:.3} \
         of the time",
        seconds(full),
        seconds(snapshot)
    );
}
