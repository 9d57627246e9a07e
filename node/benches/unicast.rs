//! How long a message to a peer takes until its receipt arrives, next to a ping-pong over bare TCP:
//! `cargo bench --bench unicast`

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Protocol, ProtocolContext};
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const BYTES: usize = 64;
const MESSAGES: usize = 5_000;
const ROUNDS: usize = 5;

/// A protocol that sends its next message when the previous one is confirmed, and times each round
/// trip.
struct Sender {
    to: Option<NodeId>,
    sent: Instant,
    times: UnboundedSender<Duration>,
}

impl Protocol for Sender {
    fn name(&self) -> &'static str {
        "bench"
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.to = Some(peer);
        self.sent = Instant::now();
        cx.deliver(peer, "data", vec![0; BYTES]);
    }

    fn on_delivery(&mut self, cx: &mut ProtocolContext<'_>, _: u64, is_delivered: bool) {
        assert!(is_delivered);
        // Sending fails once enough round trips have been measured.
        if self.times.send(self.sent.elapsed()).is_ok()
            && let Some(to) = self.to
        {
            self.sent = Instant::now();
            cx.deliver(to, "data", vec![0; BYTES]);
        }
    }
}

struct Receiver;

impl Protocol for Receiver {
    fn name(&self) -> &'static str {
        "bench"
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

async fn receipts(count: usize) -> Duration {
    let (times, mut measured) = unbounded_channel();
    let receiver = Node::builder(ChainSpec::lab())
        .listen((Ipv4Addr::LOCALHOST, 0))
        .protocol(Receiver)
        .spawn()
        .await;
    let receiver = receiver.expect("it starts");
    let sender = Sender { to: None, sent: Instant::now(), times };
    let sender = Node::builder(ChainSpec::lab())
        .bootstrap(receiver.address())
        .protocol(sender)
        .spawn()
        .await;
    let mut times = Vec::new();
    while times.len() < count {
        times.push(measured.recv().await.expect("the sender runs"));
    }
    drop(measured);
    for node in [sender.expect("it starts"), receiver] {
        node.stop().await.expect("it stops");
    }
    median(times)
}

async fn bare(count: usize) -> Duration {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("loopback");
    let address = listener.local_addr().expect("it is bound");
    let echo = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.expect("a connection");
        stream.set_nodelay(true).expect("an option");
        let mut buffer = [0; BYTES];
        while stream.read_exact(&mut buffer).await.is_ok()
            && stream.write_all(&buffer).await.is_ok()
        {}
    });
    let mut stream = TcpStream::connect(address).await.expect("loopback");
    stream.set_nodelay(true).expect("an option");
    let (mut times, mut buffer) = (Vec::new(), [0; BYTES]);
    for _ in 0..count {
        let start = Instant::now();
        stream.write_all(&buffer).await.expect("an echo");
        stream.read_exact(&mut buffer).await.expect("an echo");
        times.push(start.elapsed());
    }
    drop(stream);
    echo.await.expect("no panic");
    median(times)
}

fn main() {
    let count = if std::env::args().any(|argument| argument == "--test") { 10 } else { MESSAGES };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime starts");
    let mut rounds: Vec<_> = (0..ROUNDS)
        .map(|_| runtime.block_on(async { (receipts(count).await, bare(count).await) }))
        .collect();
    rounds.sort_unstable_by_key(|(receipt, bare)| {
        receipt.as_nanos() * 1_000 / bare.as_nanos().max(1)
    });
    let (receipt, bare) = rounds[ROUNDS / 2];
    let ratio = receipt.as_secs_f64() / bare.as_secs_f64();
    println!(
        "message with a receipt {receipt:.1?}, ping-pong over bare TCP {bare:.1?}, ratio \
         {ratio:.1}, target 5"
    );
}
