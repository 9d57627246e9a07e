//! How long a message takes from one node to 100 direct peers, next to bare TCP:
//! `cargo bench --bench broadcast`
//!
//! All nodes run in this process, and connect over loopback with Noise. The time is from the call
//! that publishes 1 KiB until the last peer has reported the message.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::{Workers, open_files};
use rumormill_node::proto::{Config, DiscoveryConfig, Event, EventSink, NodeEvent};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

const PEERS: usize = 100;
const BYTES: usize = 1_024;
const MESSAGES: usize = 500;
/// The number of messages sent before measuring. Most peers get only an announcement at first, and
/// receive later messages in full once they have requested one.
const WARM_UP: usize = 5;
/// The pause between messages, which keeps them below the rate that a node accepts from one peer.
const PAUSE: Duration = Duration::from_millis(10);

#[tokio::main(worker_threads = 2)]
async fn main() {
    open_files::raise(open_files::USUAL);
    // `cargo test --benches` only checks that the benchmark runs.
    let messages = if std::env::args().any(|argument| argument == "--test") { 2 } else { MESSAGES };

    let (median, slow) = percentiles(between_nodes(messages).await);
    let (bare, _) = percentiles(over_bare_tcp(messages).await);
    let ratio = median.as_secs_f64() / bare.as_secs_f64();
    println!(
        "{BYTES} bytes to {PEERS} peers: median {median:.2?}, p99 {slow:.2?}; bare TCP \
         {bare:.2?}; ratio {ratio:.1}"
    );
}

async fn between_nodes(messages: usize) -> Vec<Duration> {
    let (arrived, mut arrivals) = unbounded_channel();
    let sink: EventSink = Arc::new(move |event: NodeEvent| {
        if matches!(event.event, Event::Published { from: Some(_), .. }) {
            arrived.send(Instant::now()).expect("the benchmark is waiting");
        }
    });

    let spec = Arc::new(ChainSpec::lab());
    let workers = Workers::new(2);
    // The hub gets spare inbound slots, so that it has no reason to look for idle peers.
    let config =
        Config { discovery: DiscoveryConfig::FIXED, max_inbound: 2 * PEERS, ..Config::default() };
    let builder =
        || Node::builder(Arc::clone(&spec)).config(config.clone()).workers(workers.clone());
    let hub = builder().listen((Ipv4Addr::LOCALHOST, 0)).spawn().await.expect("the hub starts");

    let mut peers = Vec::new();
    for index in 0..PEERS {
        let peer = builder().bootstrap(hub.address()).event_sink(index as u32, Arc::clone(&sink));
        peers.push(peer.spawn().await.expect("a peer starts"));
    }
    while hub.peers().await.expect("the hub runs").len() < PEERS {
        tokio::time::sleep(PAUSE).await;
    }

    let mut times = Vec::new();
    for _ in 0..WARM_UP + messages {
        tokio::time::sleep(PAUSE).await;
        let start = Instant::now();
        hub.publish("bench", "data", vec![1; BYTES]).unwrap();
        times.push(last_arrival(&mut arrivals).await - start);
    }
    times.split_off(WARM_UP)
}

async fn over_bare_tcp(messages: usize) -> Vec<Duration> {
    let (arrived, mut arrivals) = unbounded_channel();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("loopback");
    let mut streams = Vec::new();
    for _ in 0..PEERS {
        let mut peer =
            TcpStream::connect(listener.local_addr().expect("bound")).await.expect("loopback");
        let (stream, _) = listener.accept().await.expect("loopback");
        stream.set_nodelay(true).expect("nodelay");
        streams.push(stream);

        let arrived = arrived.clone();
        tokio::spawn(async move {
            let mut buffer = [0; BYTES];
            while peer.read_exact(&mut buffer).await.is_ok() && arrived.send(Instant::now()).is_ok()
            {
            }
        });
    }

    let mut times = Vec::new();
    for _ in 0..messages {
        tokio::time::sleep(PAUSE).await;
        let start = Instant::now();
        for stream in &mut streams {
            stream.write_all(&[1; BYTES]).await.expect("the peer reads");
        }
        times.push(last_arrival(&mut arrivals).await - start);
    }
    times
}

/// Waits until every peer has the message, and returns when the last one received it.
async fn last_arrival(arrivals: &mut UnboundedReceiver<Instant>) -> Instant {
    let mut last = None;
    for _ in 0..PEERS {
        last = last.max(arrivals.recv().await);
    }
    last.expect("the peers run")
}

/// Returns the median and the 99th percentile of the times.
fn percentiles(mut times: Vec<Duration>) -> (Duration, Duration) {
    times.sort_unstable();
    (times[times.len() / 2], times[times.len() * 99 / 100])
}
