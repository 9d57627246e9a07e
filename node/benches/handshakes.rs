//! Accepting and refusing connections at a node on loopback:
//! `cargo bench --bench handshakes -- [rate|memory|refusals|flood]`
//!
//! * `rate`: complete handshakes (TCP or UDP, transport, node) per second, next to Noise handshakes
//!   in memory on as many threads. Clients run on the same cores. Rounds alternate; compare the
//!   ratio of the medians, by the clock and by processor time of both sides.
//! * `memory`: resident memory of the node for each of 5,000 idle connections. The client is
//!   another process, and each transport has its own node process, because memory freed by one
//!   would hide what the next takes.
//! * `refusals`: connections per second that a full node, and one with a limit per address, refuse;
//!   and connections per second that each evict another peer, which costs the transport's handshake
//!   and two rankings of all peers.
//! * `flood`: 20,000 connections at a limit of 50.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::net::Transport;
use rumormill_node::net::limits::REFERRALS;
use rumormill_node::net::secure::{Credentials, secure};
use rumormill_node::proto::{Admission, Config, Direction, Timing};
use rumormill_node::testing::bench;
use rumormill_node::testing::nodes::{Lab, with_admission};
use rumormill_node::testing::raw_peer::RawPeer;
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

/// The number of handshakes in each round of the benchmark.
const ROUND: usize = 2_000;
/// How many rounds each kind of handshake is measured for.
const ROUNDS: usize = 7;
/// The number of clients that connect at the same time.
const CONCURRENT: usize = 32;
/// The number of idle connections that the `memory` benchmark keeps open.
const OPEN: usize = 5_000;
/// The number of connection attempts in the `refusals` and `flood` benchmarks.
const CONNECTIONS: usize = 20_000;
/// The node's limit on inbound connections in the `refusals` and `flood` benchmarks.
const LIMIT: usize = 50;
/// The node's limit on inbound connections in the eviction benchmark.
const SLOTS: usize = 125;
/// The number of new connections that each evict a peer. It's lower than the number of unprotected
/// peers.
const EVICTIONS: usize = 30;
/// How long a peer must be connected before it can be evicted (see `proto::limits`).
const EVICTION_AGE: Duration = Duration::from_secs(11);

/// Creates a client with unique keys.
fn client(transport: Transport, spec: &ChainSpec) -> RawPeer {
    static NEXT: AtomicU32 = AtomicU32::new(1);
    let mut seed = [3; 32];
    seed[..4].copy_from_slice(&NEXT.fetch_add(1, Ordering::Relaxed).to_le_bytes());
    seed[4..8].copy_from_slice(&std::process::id().to_le_bytes());
    RawPeer::new(seed, transport, spec)
}

fn runtime() -> Runtime {
    Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

async fn start(transport: Transport, max_inbound: usize, admission: Option<Admission>) -> Node {
    // Clients do not answer pings.
    let long = Duration::from_secs(3_600);
    let timing = Timing { ping: long, pong: long, ..Timing::LAB };
    let (mut builder, _) =
        Lab::on(ChainSpec::lab(), 1).node(1, Config { max_inbound, timing, ..Config::default() });
    if let Some(admission) = admission {
        builder = builder.behavior(with_admission(admission));
    }
    builder
        .event_sink(1, Arc::new(|_| ()))
        .transport(transport)
        .spawn()
        .await
        .expect("a node starts")
}

/// Runs `task` `total` times, `concurrent` at a time, and returns how long that took.
async fn repeat<F, T>(
    total: usize,
    concurrent: usize,
    task: impl Fn() -> F + Clone + Send + 'static,
) -> Duration
where
    F: Future<Output = T> + Send,
    T: Send,
{
    let left = Arc::new(AtomicUsize::new(total));
    let mut tasks = JoinSet::new();
    let began = Instant::now();
    for _ in 0..concurrent {
        let (left, task) = (Arc::clone(&left), task.clone());
        tasks.spawn(async move {
            while left
                .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
                .is_ok()
            {
                task().await;
            }
        });
    }
    while let Some(done) = tasks.join_next().await {
        done.unwrap();
    }
    began.elapsed()
}

fn median(mut times: Vec<Duration>) -> f64 {
    times.sort();
    times[times.len() / 2].as_secs_f64()
}

/// Performs both sides of a Noise handshake in memory.
async fn noise_in_memory(credentials: &(Credentials, Credentials)) {
    let (mut near, mut far) = tokio::io::duplex(1_000);
    let (one, two) = tokio::join!(
        secure(&mut near, &credentials.0, Direction::Outbound),
        secure(&mut far, &credentials.1, Direction::Inbound)
    );
    assert!(one.is_ok() && two.is_ok());
}

fn rate() {
    println!(
        "\ncomplete handshakes, {ROUND} in each of {ROUNDS} rounds, {CONCURRENT} clients, all on \
         two threads"
    );
    print!(
        "{:<12}{:>14}{:>22}{:>10}",
        "transport", "at a node, /s", "Noise in memory, /s", "ratio"
    );
    println!("{:>16}{:>16}{:>10}", "processor, us", "in memory, us", "ratio");

    let per_second = |seconds: f64| ROUND as f64 / seconds;
    let micros_each = |seconds: f64| seconds * 1e6 / ROUND as f64;
    for &transport in Transport::VARIANTS {
        let runtime = runtime();
        let (noise, complete) = runtime.block_on(alternate_rounds(transport));
        print!(
            "{:<12}{:>14.0}{:>22.0}{:>10.2}",
            transport,
            per_second(complete.clock),
            per_second(noise.clock),
            noise.clock / complete.clock
        );
        println!(
            "{:>16.0}{:>16.0}{:>10.2}",
            micros_each(complete.processor),
            micros_each(noise.processor),
            noise.processor / complete.processor
        );
    }
}

/// How many seconds the median round of handshakes took.
struct RoundTime {
    clock: f64,
    processor: f64,
}

impl RoundTime {
    /// Returns the medians of the rounds, each given as its time on the clock and its CPU time.
    fn median(rounds: Vec<(Duration, Duration)>) -> Self {
        let (clock, processor) = rounds.into_iter().unzip();
        Self { clock: median(clock), processor: median(processor) }
    }
}

/// Times Noise handshakes in memory and complete handshakes at a node, and returns them in that
/// order.
async fn alternate_rounds(transport: Transport) -> (RoundTime, RoundTime) {
    let node = start(transport, usize::MAX, None).await;
    let address = node.address().unwrap();
    let credentials =
        |number| Credentials::new(Transport::Noise, &KeyPair::from_seed([number; 32])).unwrap();
    let credentials = Arc::new((credentials(2), credentials(3)));
    let spec = ChainSpec::lab();

    let mut noise = Vec::new();
    let mut complete = Vec::new();
    for _ in 0..ROUNDS {
        let credentials = Arc::clone(&credentials);
        let handshake = move || {
            let credentials = Arc::clone(&credentials);
            async move { noise_in_memory(&credentials).await }
        };
        let processor = processor_time();
        let took = repeat(ROUND, 2, handshake).await;
        noise.push((took, processor_time() - processor));

        // Keys are created before the measurement, because a node does that once.
        let clients: Arc<Vec<_>> = Arc::new((0..ROUND).map(|_| client(transport, &spec)).collect());
        let next = Arc::new(AtomicUsize::new(0));
        let connect = move || {
            let clients = Arc::clone(&clients);
            let index = next.fetch_add(1, Ordering::Relaxed);
            async move { assert!(clients[index].connect(address).await.is_some()) }
        };
        let processor = processor_time();
        let took = repeat(ROUND, CONCURRENT, connect).await;
        complete.push((took, processor_time() - processor));
    }

    node.stop().await.unwrap();
    (RoundTime::median(noise), RoundTime::median(complete))
}

fn processor_time() -> Duration {
    bench::processor_time().expect("/proc, which only Linux has")
}

fn resident_memory() -> u64 {
    bench::resident_memory().expect("/proc, which only Linux has")
}

fn memory() {
    println!("\nresident memory of the node for each of {OPEN} idle peers");
    for transport in Transport::VARIANTS {
        let program = std::env::current_exe().unwrap();
        assert!(
            Command::new(program)
                .args(["node", &transport.to_string()])
                .status()
                .unwrap()
                .success()
        );
    }
}

/// Runs the node's side of the `memory` benchmark, in its own process.
fn node_process(transport: Transport) {
    let runtime = runtime();
    let node = runtime.block_on(start(transport, 2 * OPEN, None));
    let address = node.address().unwrap();
    let connect = |count: usize| {
        let program = std::env::current_exe().unwrap();
        let mut child = Command::new(program)
            .args(["connect", &transport.to_string(), &address.to_string(), &count.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        assert_eq!(line, "connected\n");
        child
    };
    // A few connections come first, so that the memory which all connections share isn't counted.
    let first = connect(10);
    let before = resident_memory();
    let others = connect(OPEN);
    let after = resident_memory();
    let each = after.saturating_sub(before) as f64 / OPEN as f64;
    println!("{transport:<12}{each:>8.1} KiB each ({before} to {after} KiB)");
    for mut child in [first, others] {
        drop(child.stdin.take());
        child.wait().unwrap();
    }
    runtime.block_on(node.stop()).unwrap();
}

/// Runs the client's side of the `memory` benchmark. It keeps its connections open until its
/// standard input ends.
fn client_process(transport: Transport, node: SocketAddr, count: usize) {
    runtime().block_on(async {
        let spec = ChainSpec::lab();
        let mut connections = Vec::new();
        for _ in 0..count {
            connections.push(client(transport, &spec).connect(node).await.expect("a slot"));
        }
        println!("connected");
        std::io::stdout().flush().unwrap();
        let _ =
            tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await;
        drop(connections);
    });
}

/// How long a client waits for a refusal before it considers its connection accepted.
const ACCEPTED: Duration = Duration::from_millis(100);

fn refusals() {
    println!(
        "\nrefused connections, {CONNECTIONS} in all, {CONCURRENT} at a time, clients on the same \
         two threads"
    );
    let full = Admission { full: true, ..Admission::default() };
    let per_ip = Admission { per_ip: Some(0), ..Admission::default() };
    for (name, admission, answer) in
        [("node is full", full, &b"refused:f\n"[..]), ("address limit", per_ip, b"")]
    {
        let runtime = runtime();
        let took = runtime.block_on(async {
            let node = start(Transport::Noise, LIMIT, Some(admission)).await;
            let address = node.address().unwrap();
            let connect = move || async move {
                let mut stream = TcpStream::connect(address).await.unwrap();
                let mut received = Vec::new();
                // A full node accepts a few connections in order to refer them to other nodes. The
                // timeout ends those.
                let read = tokio::time::timeout(ACCEPTED, stream.read_to_end(&mut received)).await;
                assert!(read.is_err() || received == answer, "{received:?}");
            };
            repeat(REFERRALS.burst as usize, CONCURRENT, connect).await;
            let took = repeat(CONNECTIONS, CONCURRENT, connect).await;
            node.stop().await.unwrap();
            took
        });
        println!("{name:<24}{:>10.0} /s", CONNECTIONS as f64 / took.as_secs_f64());
    }
    evictions();
}

/// Measures how fast clients connect to a full node, which evicts a peer for each of them.
fn evictions() {
    let runtime = runtime();
    let (took, processor) = runtime.block_on(async {
        let node = start(Transport::Noise, SLOTS, None).await;
        let address = node.address().unwrap();
        let spec = Arc::new(ChainSpec::lab());
        let mut connections = Vec::new();
        for _ in 0..SLOTS {
            connections
                .push(client(Transport::Noise, &spec).connect(address).await.expect("a slot"));
        }
        tokio::time::sleep(EVICTION_AGE).await;
        let clients: Vec<_> = (0..EVICTIONS).map(|_| client(Transport::Noise, &spec)).collect();
        let (processor, began) = (processor_time(), Instant::now());
        for client in &clients {
            connections.push(client.connect(address).await.expect("an eviction"));
        }
        let took = (began.elapsed(), processor_time() - processor);
        node.stop().await.unwrap();
        took
    });
    let each = processor.as_secs_f64() * 1e6 / EVICTIONS as f64;
    let rate = EVICTIONS as f64 / took.as_secs_f64();
    println!(
        "{:<24}{rate:>10.0} /s one at a time, {each:.0} us of processor time each, both sides",
        "eviction"
    );
}

fn flood() {
    let runtime = runtime();
    let (took, connected, refused) = runtime.block_on(async {
        let node = start(Transport::Noise, LIMIT, None).await;
        let address = node.address().unwrap();
        let spec = Arc::new(ChainSpec::lab());
        let (connections, refused) =
            (Arc::new(Mutex::new(Vec::new())), Arc::new(AtomicUsize::new(0)));
        let (open, count) = (Arc::clone(&connections), Arc::clone(&refused));
        let connect = move || {
            let (spec, open, count) = (Arc::clone(&spec), Arc::clone(&open), Arc::clone(&count));
            async move {
                match client(Transport::Noise, &spec).connect(address).await {
                    Some(connection) => open.lock().unwrap().push(connection),
                    None => drop(count.fetch_add(1, Ordering::Relaxed)),
                }
            }
        };
        let took = repeat(CONNECTIONS, 200, connect).await;
        let connections = std::mem::take(&mut *connections.lock().unwrap());
        let connected = connections.len();
        node.stop().await.unwrap();
        (took, connected, refused.load(Ordering::Relaxed))
    });
    println!(
        "\n{CONNECTIONS} connections at a limit of {LIMIT}: {connected} accepted, {refused} \
         refused, in {took:.1?}"
    );
    assert_eq!((connected, refused), (LIMIT, CONNECTIONS - LIMIT));
}

fn main() {
    let arguments: Vec<_> =
        std::env::args().skip(1).filter(|argument| !argument.starts_with("--")).collect();
    if let [role, transport, node, count] = &arguments[..]
        && role == "connect"
    {
        return client_process(
            transport.parse().unwrap(),
            node.parse().unwrap(),
            count.parse().unwrap(),
        );
    }
    if let [role, transport] = &arguments[..]
        && role == "node"
    {
        return node_process(transport.parse().unwrap());
    }
    let selected =
        |name: &str| arguments.is_empty() || arguments.iter().any(|argument| argument == name);
    for (name, run) in
        [("rate", rate as fn()), ("memory", memory), ("refusals", refusals), ("flood", flood)]
    {
        if selected(name) {
            run();
        }
    }
}
