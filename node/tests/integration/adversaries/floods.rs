//! More connections, announcements and requests than a node can serve.

use super::client::{Session, closed, connect, connect_with, prefixed, unique};
use super::fixture::Fixture;
use super::noise::{Handshake, Identity};
use rumormill_node::chain::{ChainSpec, Hash256, Transaction, Transfer, TxId};
use rumormill_node::net::limits::PENDING_INBOUND;
use rumormill_node::proto::limits::{
    OUTBOX_BYTES, OUTBOX_MESSAGES, TRANSACTIONS_CHECKING, TRANSACTIONS_IN_FLIGHT,
};
use rumormill_node::proto::{Config, DisconnectReason, DropReason, Event};
use rumormill_node::testing::nodes::{TIMEOUT, keys};
use rumormill_node::wire::limits::MAX_IDS;
use rumormill_node::wire::{Message, encode};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// The connections of a flood that find no free slot. They fit into the queue of a listener, which
/// has room for 128 on macOS.
const EXCESS: u32 = 64;
const FLOOD: u32 = PENDING_INBOUND as u32 + EXCESS;

/// Stops after this step of both handshakes. Returns the open connection.
async fn stop_after(
    step: u32,
    mut stream: TcpStream,
    number: u32,
    spec: Arc<ChainSpec>,
) -> Option<TcpStream> {
    let identity = Identity::new(number);
    if step == 1 {
        stream
            .write_all(&prefixed(&Handshake::new(&identity, true, unique()).write(0)))
            .await
            .ok()?;
    }
    if step < 2 {
        return Some(stream);
    }
    let mut session = Session::try_dial(stream, &identity).await?;
    if step > 2 {
        let hello = encode(&Message::Handshake { hello: session.hello(&spec) });
        let record = session.seal(&hello);
        session.write_raw(&record[..record.len() / 2]).await;
    }
    Some(session.stream)
}

/// Opens a flood of connections from this many addresses. A quarter of them stops after each step.
async fn flood(fixture: &Fixture, addresses: u32) -> JoinSet<Option<TcpStream>> {
    let mut streams = Vec::new();
    for number in 0..FLOOD {
        streams.push(connect(fixture.address(), 1_000 + number % addresses).await);
    }
    let mut flood = JoinSet::new();
    for (number, stream) in streams.into_iter().enumerate() {
        let number = number as u32;
        flood.spawn(stop_after(number % 4, stream, 1_000 + number, Arc::clone(&fixture.lab.spec)));
    }
    flood
}

/// The connections of the flood never time out, so the honest clients cannot have waited for that.
async fn check_flood(addresses: u32) {
    let fixture = Fixture::patient().await;
    let mut ends = JoinSet::new();
    for stream in flood(&fixture, addresses).await.join_all().await {
        ends.spawn(async move {
            if let Some(mut stream) = stream {
                closed(&mut stream).await;
            }
        });
    }
    // The victim evicts a connection only when all slots are taken.
    for _ in 0..EXCESS {
        ends.join_next().await.unwrap().unwrap();
    }
    assert!(ends.try_join_next().is_none(), "the flood has left a slot free");

    for number in 0..5 {
        fixture.connect_peer(number).await.ping().await;
    }
    fixture.check_with_new_block().await;
    let (node, events) = fixture.lab.miner(3, fixture.address()).await;
    events.has_peer().await;
    node.stop().await.unwrap();
    fixture.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_connections_of_a_flood_are_closed() {
    let fixture = Fixture::new().await;
    for addresses in [2, FLOOD] {
        for mut stream in flood(&fixture, addresses).await.join_all().await.into_iter().flatten() {
            closed(&mut stream).await;
        }
    }
    fixture.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn honest_clients_connect_during_a_flood_from_two_addresses() {
    check_flood(2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn honest_clients_connect_during_a_flood_from_many_addresses() {
    check_flood(FLOOD).await;
}

fn fake_ids(from: u32, count: u32) -> Vec<TxId> {
    let id = |number: u32| {
        let mut id = [0xab; 32];
        id[..4].copy_from_slice(&number.to_be_bytes());
        TxId(id)
    };
    (from..from + count).map(id).collect()
}

fn payment(spec: &ChainSpec, nonce: u64) -> Transaction {
    let faucet = ChainSpec::lab_faucet();
    Transfer {
        chain: spec.chain,
        from: faucet.account_id(),
        to: Identity::new(9).id().account(),
        amount: 5,
        fee: 1,
        nonce,
    }
    .sign(&faucet)
}

/// Returns the transactions that the victim has requested so far.
async fn requested(session: &mut Session) -> Vec<TxId> {
    let mut requested = Vec::new();
    session.send(&Message::Ping { nonce: 23, time: 0 }).await;
    session
        .find("a pong", |message| match message {
            Message::GetData { ids } => {
                requested.extend(ids);
                None
            }
            Message::Pong { nonce: 23, .. } => Some(()),
            _ => None,
        })
        .await;
    requested
}

async fn wait_for_request(session: &mut Session, id: TxId) {
    session
        .wait_for(
            "a request",
            |message| matches!(message, Message::GetData { ids } if ids.contains(&id)),
        )
        .await;
}

#[tokio::test]
async fn undelivered_transactions_are_requested_from_other_peers() {
    let fixture = Fixture::patient().await;
    let mut attacker = fixture.connect_peer(1).await;
    let mut other = fixture.connect_peer(2).await;

    for batch in 0..50 {
        attacker.send(&Message::Announce { ids: fake_ids(batch * 1_000, 1_000) }).await;
    }
    let in_flight = requested(&mut attacker).await;
    assert!(
        !in_flight.is_empty() && in_flight.len() <= TRANSACTIONS_IN_FLIGHT,
        "{} requests",
        in_flight.len()
    );

    // What was not requested from the attacker is requested from the next peer that announces it.
    let ignored = fake_ids(49_000, 1)[0];
    assert!(!in_flight.contains(&ignored));
    other.send(&Message::Announce { ids: vec![ignored] }).await;
    wait_for_request(&mut other, ignored).await;
    // Without an answer, this request could become overdue, which holds back the next ones.
    other.send(&Message::NotFound { ids: vec![Hash256(ignored.0)] }).await;

    let real = payment(&fixture.lab.spec, 0);
    other.send(&Message::Announce { ids: vec![real.id()] }).await;
    wait_for_request(&mut other, real.id()).await;
    other.send(&Message::Transactions { transactions: vec![real] }).await;
    let accepted =
        |event: &Event| matches!(event, Event::TransactionAccepted { id, .. } if *id == real.id());
    fixture.events.wait_for("the transaction", accepted).await;

    // What the attacker does not deliver in time is requested from the other.
    other.send(&Message::Announce { ids: vec![in_flight[0]] }).await;
    wait_for_request(&mut other, in_flight[0]).await;

    assert!(!fixture.is_banned(attacker.id()) && !fixture.is_banned(other.id()));
    attacker.ping().await;
    fixture.finish().await;
}

/// A node without room for signature checks drops transactions, whoever sends them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_peer_cannot_use_up_the_signature_checks() {
    let fixture = Fixture::patient().await;

    // The payer has no coins, so the victim checks each transaction and then rejects it.
    let payer = keys(77);
    let account = payer.account_id();
    let unaffordable = |amount| Transfer {
        chain: fixture.lab.spec.chain,
        from: account,
        to: account,
        amount,
        fee: 1,
        nonce: 0,
    };
    let count = TRANSACTIONS_CHECKING + 10 * MAX_IDS;
    let transactions: Vec<_> =
        (1..=count as u64).map(|amount| unaffordable(amount).sign(&payer)).collect();

    let mut attacker = fixture.connect_peer(1).await;
    for batch in transactions.chunks(MAX_IDS) {
        attacker.send(&Message::Transactions { transactions: batch.to_vec() }).await;
    }

    let last = transactions[count - 1].id();
    let is_last = |event: &Event| matches!(event, Event::Dropped { id, .. } if id.0 == last.0);
    fixture.events.wait_for("the last transaction", is_last).await;

    let is_overloaded =
        |event: &Event| matches!(event, Event::Dropped { reason: DropReason::Overloaded, .. });
    assert!(!fixture.events.contains(0, is_overloaded), "the victim had no room for a check");
    fixture.finish().await;
}

/// Clients that request transactions and never read the answers.
struct Readers {
    sessions: Vec<Session>,
    requests: Vec<u8>,
}

impl Readers {
    async fn connect(fixture: &Fixture, count: u32) -> Self {
        let mut sessions = Vec::new();
        for number in 1..=count {
            let stream = connect_with(fixture.address(), number, Some(4_096)).await;
            let mut session = Session::dial(stream, &Identity::new(number)).await;
            session.handshake(&fixture.lab.spec).await;
            sessions.push(session);
        }
        // The first nonce is missing, so these transactions cannot be mined and stay in the
        // mempool.
        let transactions: Vec<_> = (1..64).map(|nonce| payment(&fixture.lab.spec, nonce)).collect();
        let ids: Vec<_> = transactions.iter().map(Transaction::id).collect();
        sessions[0].send(&Message::Transactions { transactions }).await;
        for id in &ids {
            let accepted = |event: &Event| {
                matches!(
                    event,
                    Event::TransactionAccepted { id: other, .. } if other == id
                )
            };
            fixture.events.wait_for("a transaction", accepted).await;
        }
        // The answer to each request has 9 KiB.
        Self { sessions, requests: encode(&Message::GetData { ids }).repeat(16) }
    }

    /// Sends requests until `done`.
    async fn flood(&mut self, done: impl Fn() -> bool) {
        let began = Instant::now();
        while !done() {
            assert!(began.elapsed() < TIMEOUT, "the flood has no effect");
            for session in &mut self.sessions {
                session.write(&self.requests).await;
            }
            tokio::time::sleep(Duration::from_millis(15)).await;
        }
    }
}

fn configure(config: &mut Config, stalled: Duration) {
    config.timing.stalled = stalled;
    config.timing.pong = TIMEOUT * 2;
    config.timing.report.0 = Duration::from_millis(50);
}

/// The victim's timeout for the readers is longer than the test.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peers_that_do_not_read_do_not_delay_blocks_to_others() {
    const READERS: u32 = 3;
    let fixture = Fixture::with(|config| configure(config, TIMEOUT * 2)).await;
    let follower = |config: &mut Config| {
        config.bootstrap = vec![fixture.address()];
        config.max_outbound = 1;
    };
    let (follower, follower_events) = fixture.lab.node(3, "127.0.0.1:0", follower).await;
    follower_events.has_peer().await;

    let mut readers = Readers::connect(&fixture, READERS).await;
    // The outboxes also share a limit, so one can be full while it's small.
    let full_outboxes = || {
        let mut connections = fixture.events.collect(0, |event| match event {
            Event::Outbox { connection, stats } => (stats.dropped > 0).then_some(*connection),
            _ => None,
        });
        connections.sort();
        connections.dedup();
        connections.len()
    };
    readers.flood(|| full_outboxes() == READERS as usize).await;
    let height = fixture.honest_events.tip().1;
    follower_events.reaches_height(height + 10).await;

    let disconnected = |event: &Event| matches!(event, Event::Disconnected { .. });
    assert!(
        !fixture.events.contains(0, disconnected),
        "the readers were disconnected before the blocks arrived"
    );
    let is_exceeded = |event: &Event| {
        matches!(
            event,
            Event::Outbox { stats, .. }
                if stats.messages > OUTBOX_MESSAGES || stats.bytes > OUTBOX_BYTES
        )
    };
    assert!(!fixture.events.contains(0, is_exceeded), "an outbox exceeds its limits");
    follower.stop().await.unwrap();
    drop(readers);
    fixture.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peer_that_does_not_read_is_disconnected() {
    let fixture = Fixture::with(|config| configure(config, Duration::from_millis(500))).await;
    let mut readers = Readers::connect(&fixture, 1).await;
    let id = readers.sessions[0].id();
    let is_end = |event: &Event| matches!(event, Event::Disconnected { peer, .. } if *peer == id);
    readers.flood(|| fixture.events.contains(0, is_end)).await;
    let reason = fixture.disconnect_reason(id).await;
    assert!(
        matches!(reason, DisconnectReason::NotReading | DisconnectReason::ReadsTooSlowly),
        "{reason}"
    );
    fixture.finish().await;
}
