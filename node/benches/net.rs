//! Throughput of one connection over loopback TCP, with Noise and without encryption:
//! `cargo bench --bench net`
//!
//! Rounds with and without Noise alternate, so that other load affects both. Compare the ratio of
//! the medians.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use bytes::{Bytes, BytesMut};
use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use rumormill_node::chain::{
    AccountId, Block, ChainId, ChainSpec, KeyPair, Signature, Transaction, Transfer,
};
use rumormill_node::net::Transport;
use rumormill_node::net::connection::Connection;
use rumormill_node::net::connection_handle::ConnectionHandle;
use rumormill_node::net::inbox::{InboxReceiver, Item, QueuedItem, inbox};
use rumormill_node::net::limits::MAX_RECORD_PLAIN;
use rumormill_node::net::secure::{Channel, Credentials, secure};
use rumormill_node::proto::{
    CloseReason, ConnectionId, Direction, DisconnectReason, Input, Priority, Timing,
};
use rumormill_node::wire::{Capabilities, Message, MessageKind, block_payload, encode};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};

/// The number of bytes sent in each round of the benchmark.
const ROUND: usize = 128 << 20;
/// The number of transactions in the test block.
const BLOCK: usize = 5_000;
/// How many rounds are run with and without encryption to compute the throughput ratio.
const ROUNDS: usize = 15;
/// Maximum number of bytes that wait in the outbox: less than its limit, so that nothing is
/// dropped.
const MAX_QUEUED: usize = 4 << 20;

/// The two ends of a connection that carries frames in one direction.
struct Pipe {
    sender: Arc<ConnectionHandle>,
    receiver: Arc<ConnectionHandle>,
    inbox: InboxReceiver,
    /// The sender reports its backlog here, and would stop if nobody listened.
    _reports: InboxReceiver,
}

/// Performs both sides of a transport's handshake.
async fn channels<S>(transport: Transport, near: &mut S, far: &mut S) -> (Channel, Channel)
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let credentials =
        |number| Credentials::new(transport, &KeyPair::from_seed([number; 32])).unwrap();
    let (alice, bob) = (credentials(1), credentials(2));
    let (one, two) = tokio::join!(
        secure(near, &alice, Direction::Outbound),
        secure(far, &bob, Direction::Inbound)
    );
    (one.unwrap().channel, two.unwrap().channel)
}

async fn connect(transport: Transport) -> Pipe {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (near, far) = tokio::join!(TcpStream::connect(address), listener.accept());
    let (mut near, mut far) = (near.unwrap(), far.unwrap().0);
    near.set_nodelay(true).unwrap();
    far.set_nodelay(true).unwrap();
    let (one, two) = channels(transport, &mut near, &mut far).await;
    let (sender, reports) = spawn(near, one, Direction::Outbound);
    let (receiver, inbox) = spawn(far, two, Direction::Inbound);
    sender.set_capabilities(Capabilities::CHUNKS);
    Pipe { sender, receiver, inbox, _reports: reports }
}

fn spawn(
    stream: TcpStream,
    channel: Channel,
    direction: Direction,
) -> (Arc<ConnectionHandle>, InboxReceiver) {
    let (sender, receiver) = inbox();
    let handle = Arc::new(ConnectionHandle::default());
    handle.limits.on_sent(MessageKind::HandshakeAck);
    let connection = Connection {
        id: ConnectionId(1),
        direction,
        channel,
        socket: stream,
        handle: Arc::clone(&handle),
        inbox: sender,
        pending_slot: None,
        timing: Timing::LAB,
        largest_block: block_payload(ChainSpec::lab().max_transactions),
    };
    tokio::spawn(connection.run());
    (handle, receiver)
}

impl Pipe {
    /// Sends `count` frames, and returns how long it took until all have arrived.
    async fn round(&mut self, frame: &Bytes, count: usize) -> Duration {
        let began = Instant::now();
        let (sender, receiver) = (Arc::clone(&self.sender), Arc::clone(&self.receiver));
        let frame = frame.clone();
        let sending = tokio::spawn(async move {
            let mut left = count;
            while left > 0 {
                let outbox = sender.outbox();
                let now = tokio::time::Instant::now();
                // A batch keeps the outbox below its limits of bytes and of messages.
                let frames = MAX_QUEUED.saturating_sub(outbox.bytes) / frame.len();
                let batch = (900usize.saturating_sub(outbox.messages)).min(frames).min(left);
                for _ in 0..batch {
                    receiver.limits.on_sent(MessageKind::GetBlock);
                    sender.push(&frame, Priority::Normal, now).unwrap();
                }
                left -= batch;
                tokio::task::yield_now().await;
            }
        });
        let mut received = 0;
        let mut items = Vec::new();
        while received < count {
            assert!(self.inbox.recv_many(&mut items, 1_000).await > 0, "the connection ended");
            let is_chunk =
                |item: &QueuedItem| matches!(item.item, Item::Input(Input::ReceivedChunk { .. }));
            received += items.iter().filter(|item| !is_chunk(item)).count();
            items.clear();
        }
        sending.await.unwrap();
        assert_eq!(self.sender.outbox().dropped, 0);
        began.elapsed()
    }

    fn close(self) {
        self.sender.close(CloseReason::Abrupt(DisconnectReason::UserRequest));
    }
}

/// Returns the named frames to measure: a block, transactions, a ping, and an unknown frame, which
/// is not decoded and so shows the cost of the transport alone.
fn frames() -> Vec<(&'static str, Bytes)> {
    let (genesis, _) = ChainSpec::lab().genesis();
    let transfer = Transfer {
        chain: ChainId(1),
        from: AccountId([1; 32]),
        to: AccountId([2; 32]),
        amount: 3,
        fee: 4,
        nonce: 5,
    };
    let transaction = Transaction { transfer, signature: Signature([6; 64]) };
    let block = Block { header: genesis.header, transactions: vec![transaction; BLOCK] };
    let mut unknown = vec![0xee; 1 << 18];
    let length = unknown.len() as u32 - 4;
    unknown[..4].copy_from_slice(&length.to_le_bytes());
    vec![
        ("blocks of 780 KB", encode(&Message::Block { block: Arc::new(block) })),
        ("256 KiB, not decoded", Bytes::from(unknown)),
        (
            "1 KiB transactions",
            encode(&Message::Transactions { transactions: vec![transaction; 6] }),
        ),
        ("pings of 21 bytes", encode(&Message::Ping { nonce: 1, time: 2 })),
    ]
}

fn runtime() -> Runtime {
    Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

/// Returns how many copies of a frame are sent in one round of the benchmark.
fn count(frame: &Bytes) -> usize {
    (ROUND / frame.len()).clamp(1, 200_000)
}

fn ratios() {
    let runtime = runtime();
    println!("\n{:<24}{:>16}{:>16}{:>10}", "one connection", "Noise, MB/s", "plain, MB/s", "ratio");
    for (name, frame) in frames() {
        let count = count(&frame);
        let (mut noise, mut plain) = (Vec::new(), Vec::new());
        runtime.block_on(async {
            let mut pipes = (connect(Transport::Noise).await, connect(Transport::Plain).await);
            for _ in 0..ROUNDS {
                noise.push(pipes.0.round(&frame, count).await);
                plain.push(pipes.1.round(&frame, count).await);
            }
            pipes.0.close();
            pipes.1.close();
        });
        let speed = |mut times: Vec<Duration>| {
            times.sort();
            (frame.len() * count) as f64 / times[times.len() / 2].as_secs_f64() / 1e6
        };
        let (noise, plain) = (speed(noise), speed(plain));
        println!("{name:<24}{noise:>16.0}{plain:>16.0}{:>10.2}", noise / plain);
    }
    println!();
}

/// Seals and opens full records in memory, which is the cost of the encryption itself.
fn records(c: &mut Criterion, runtime: &Runtime) {
    let (mut near, mut far) = tokio::io::duplex(1_000);
    let (mut one, mut two) = runtime.block_on(channels(Transport::Noise, &mut near, &mut far));
    let plain = vec![7; MAX_RECORD_PLAIN];
    let (mut sealed, mut opened) = (BytesMut::new(), BytesMut::new());
    let mut group = c.benchmark_group("records");
    group.throughput(Throughput::Bytes(plain.len() as u64));
    group.bench_function("seal and open, in memory", |b| {
        b.iter(|| {
            sealed.clear();
            one.seal(&plain, &mut sealed).unwrap();
            two.open(&sealed, &mut opened).unwrap();
        });
    });
    group.finish();
}

fn bench(c: &mut Criterion) {
    ratios();
    let runtime = runtime();
    let mut group = c.benchmark_group("handshake");
    group.bench_function("connect over loopback, both ends", |b| {
        b.iter(|| runtime.block_on(async { connect(Transport::Noise).await.close() }));
    });
    group.finish();
    records(c, &runtime);
    for (name, frame) in frames() {
        let mut group = c.benchmark_group(name);
        let count = count(&frame).div_ceil(8);
        group.sample_size(10).throughput(Throughput::Bytes((frame.len() * count) as u64));
        for transport in [Transport::Noise, Transport::Plain] {
            let mut pipe = runtime.block_on(connect(transport));
            group.bench_function(transport.name(), |b| {
                b.iter_custom(|rounds| {
                    runtime.block_on(async {
                        let mut total = Duration::ZERO;
                        for _ in 0..rounds {
                            total += pipe.round(&frame, count).await;
                        }
                        total
                    })
                });
            });
            pipe.close();
        }
        group.finish();
    }
}

criterion_group!(benches, bench);
criterion_main!(benches);
