//! Nodes over TCP on loopback: synchronization, link conditions, pauses, shutdown.
//!
//! No test sleeps until something has happened: each waits for an event, with a timeout that only a
//! bug reaches.

use rumormill_node::Node;
use rumormill_node::chain::{AccountId, ChainSpec, Transfer};
use rumormill_node::link::LinkConditions;
use rumormill_node::net::limits::PENDING_INBOUND;
use rumormill_node::net::secure::{Credentials, secure};
use rumormill_node::net::{StartError, Transport};
use rumormill_node::proto::{
    Config, DialError, Direction, DisconnectReason, Event, Input, NodeBehavior, OutboxStats,
    Output, State, Time, Timing,
};
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store};
use rumormill_node::testing::chain::{Builder, easy_spec};
use rumormill_node::testing::nodes::{EventLog, Lab, TIMEOUT, address, config, keys, stop};
use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// A store whose content outlives the node.
fn shared_store() -> Box<SharedStore> {
    Box::new(SharedStore::new(Box::new(MemoryStore::new())))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_node_synchronizes_with_a_miner() {
    let lab = Lab::new();
    let (miner, miner_events) = lab.start(1, &[], true).await;
    miner_events.wait_for("listening", |event| matches!(event, Event::Listening { .. })).await;
    miner_events.reaches_height(2).await;
    let (other, events) = lab.start(2, &[address(&miner)], false).await;
    let peer = events.find("a peer", |event| match event {
        Event::NewPeer { peer, .. } => Some(*peer),
        _ => None,
    });
    assert_eq!(peer.await, miner.id());
    events.reaches_height(4).await;
    let (tip, _) = events.tip();
    miner_events.reaches_tip(tip).await;
    stop(miner, &miner_events).await;
    events
        .wait_for("the end of the connection", |event| matches!(event, Event::Disconnected { .. }))
        .await;
    assert!(!other.has_stopped());
    stop(other, &events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn confirmation_covers_the_blocks_that_a_catch_up_has_collected() {
    let lab = Lab::on(ChainSpec::clone(&easy_spec()), 1);
    let mut chain = Builder::new(easy_spec());
    chain.grow(1_000, 1);
    let mut full = MemoryStore::new();
    full.commit(&Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone())).unwrap();
    let (builder, source_events) = lab.node(1, config(&[], false));
    let source = builder.store(Box::new(full)).spawn().await.unwrap();

    let mut limited = config(&[address(&source)], false);
    limited.sync.bandwidth = Some(10_000);
    let store = shared_store();
    let (builder, events) = lab.node(2, limited);
    let node = builder.store(store.clone()).spawn().await.unwrap();
    events.reaches_height(2).await;

    assert!(node.confirm_stored().await.unwrap());
    assert!(store.block(&chain.blocks[2].id()).unwrap().is_some());
    stop(node, &events).await;
    stop(source, &source_events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peer_returns_after_a_disconnect_and_after_its_ban_is_lifted() {
    let lab = Lab::new();
    let (node, events) = lab.start(1, &[], false).await;
    let (peer, peer_events) = lab.start(2, &[address(&node)], false).await;
    let new_peer = |event: &Event| matches!(event, Event::NewPeer { .. }).then_some(());
    events.find("the peer", new_peer).await;

    let seen = events.count();
    node.disconnect(peer.id()).await.unwrap();
    events.find_after(seen, "its return", new_peer).await;

    node.ban(peer.id(), Some(TIMEOUT * 10)).await.unwrap();
    assert_eq!(node.peers().await.unwrap(), []);
    let seen = events.count();
    node.unban(peer.id()).await.unwrap();
    node.connect(address(&peer)).await.unwrap();
    events.find_after(seen, "its return after the ban", new_peer).await;

    stop(peer, &peer_events).await;
    stop(node, &events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_converge_and_relay_a_transaction() {
    let lab = Lab::new();
    let (first, one) = lab.start(1, &[], true).await;
    let (second, two) = lab.start(2, &[address(&first)], false).await;
    let (third, three) = lab.start(3, &[address(&second)], true).await;
    three.reaches_height(3).await;
    // From the faucet, whose balance no reorganization changes.
    let faucet = ChainSpec::lab_faucet();
    let transfer = Transfer {
        chain: lab.spec.chain,
        from: faucet.account_id(),
        to: AccountId([77; 32]),
        amount: 10,
        fee: 1,
        nonce: 0,
    };
    third.submit(transfer.sign(&faucet)).await.unwrap();
    let mined = |event: &Event| matches!(event, Event::TipChanged { transactions: 1.., .. });
    one.wait_for("the transaction in a block", mined).await;
    // With one miner left there are no more forks, so the first node had every tip of the second.
    stop(third, &three).await;
    two.reaches_height(one.tip().1 + 2).await;
    one.reaches_tip(two.tip().0).await;
    stop(second, &two).await;
    stop(first, &one).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarted_node_continues_from_its_store() {
    let lab = Lab::new();
    let store = shared_store();
    let (builder, events) = lab.node(1, config(&[], true));
    let node = builder.store(store.clone()).spawn().await.unwrap();
    events.reaches_height(3).await;
    stop(node, &events).await;
    let (tip, height) = events.tip();

    let (builder, events) = lab.node(1, config(&[], false));
    let node = builder.store(store).spawn().await.unwrap();
    let stored = node.tip().await.unwrap();
    assert_eq!((stored.id, stored.height), (tip, height));
    let reported = events.find("the stored blocks", |event| match event {
        Event::StoredBlocks { blocks } => blocks.last().copied(),
        _ => None,
    });
    let size = node.block(tip).await.unwrap().expect("the tip is stored").size();
    assert_eq!(reported.await.size, size, "the content of the last blocks is known");
    stop(node, &events).await;
}

#[tokio::test]
async fn port_in_use_is_reported_and_free_after_a_stop() {
    let lab = Lab::new();
    let (first, events) = lab.start(1, &[], false).await;
    let taken = address(&first);
    let (builder, _) = lab.node(2, Config::default());
    let Err(error) = builder.listen(taken).spawn().await else {
        panic!("two nodes listen on one port")
    };
    assert_matches!(&error, StartError::Listen { address, .. } if *address == taken);
    assert!(error.to_string().contains("choose another port"), "{error}");
    stop(first, &events).await;
    let (builder, events) = lab.node(2, Config::default());
    stop(builder.listen(taken).spawn().await.unwrap(), &events).await;
}

#[tokio::test]
async fn dropped_handle_stops_the_node() {
    let lab = Lab::new();
    let (node, events) = lab.start(1, &[], true).await;
    let address = address(&node);
    drop(node);
    events.wait_for("the end", |event| matches!(event, Event::Stopped)).await;
    assert!(
        timeout(TIMEOUT, async { while TcpStream::connect(address).await.is_ok() {} })
            .await
            .is_ok()
    );
}

/// There are more of them than slots for pending connections.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_connections_are_closed_and_do_not_block_others() {
    let lab = Lab::new();
    let (node, events) = lab.start(1, &[], false).await;
    let mut silent = Vec::new();
    for _ in 0..PENDING_INBOUND + 64 {
        silent.push(TcpStream::connect(address(&node)).await.unwrap());
    }
    let (honest, honest_events) = lab.start(2, &[address(&node)], false).await;
    honest_events.has_peer().await;
    for mut stream in silent {
        let read =
            timeout(TIMEOUT, stream.read(&mut [0; 1])).await.expect("the connection is still open");
        assert!(!matches!(read, Ok(1..)), "silent peers get no answer");
    }
    stop(honest, &honest_events).await;
    stop(node, &events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peers_that_do_not_read_do_not_delay_a_stop() {
    let lab = Lab::new();
    let (node, events) = lab.start(1, &[], true).await;
    let mut connections = Vec::new();
    for number in 10..20 {
        let mut stream = TcpStream::connect(address(&node)).await.unwrap();
        let credentials = Credentials::new(Transport::Noise, &keys(number)).unwrap();
        let secured = secure(&mut stream, &credentials, Direction::Outbound).await.unwrap();
        assert_eq!(secured.peer, node.id());
        connections.push((stream, secured));
    }
    let mut connected = 0;
    events
        .wait_for("ten connections", |event| {
            connected += usize::from(matches!(event, Event::Connected { .. }));
            connected == 10
        })
        .await;
    stop(node, &events).await;
}

/// Starts a miner and a node that connects to it.
async fn connected_pair(lab: &Lab, timing: Timing) -> [(Node, EventLog); 2] {
    let (first, one) = lab.start_with(1, Config { timing, ..config(&[], true) }).await;
    let (second, two) =
        lab.start_with(2, Config { timing, ..config(&[address(&first)], false) }).await;
    for events in [&one, &two] {
        events.has_peer().await;
    }
    [(first, one), (second, two)]
}

fn delay(millis: u64) -> LinkConditions {
    LinkConditions { latency: Duration::from_millis(millis), ..Default::default() }
}

fn cut() -> LinkConditions {
    LinkConditions { cut: true, ..Default::default() }
}

/// Matches a round trip of `min` to `max` milliseconds.
fn round_trip(min: u64, max: u64) -> impl FnMut(&Event) -> bool {
    let range = Duration::from_millis(min)..Duration::from_millis(max);
    move |event| matches!(event, Event::RoundTrip { time, .. } if range.contains(time))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn latency_applies_to_each_direction() {
    let lab = Lab::new();
    let timing = Timing {
        ping: Duration::from_millis(200),
        report: (Duration::from_millis(100), Duration::from_secs(10)),
        ..Timing::LAB
    };
    let [(first, one), (second, two)] = connected_pair(&lab, timing).await;
    one.wait_for("a fast link", round_trip(0, 100)).await;
    first.set_link(second.id(), delay(150));
    second.set_link(first.id(), delay(250));
    for events in [&one, &two] {
        events.wait_for("a slow link", round_trip(400, 3_000)).await;
    }
    first.set_link(second.id(), LinkConditions::default());
    let from = one.count();
    one.wait_for_after(from, "a link that is slow in one direction", round_trip(250, 400)).await;
    second.set_link(first.id(), LinkConditions::default());
    let from = one.count();
    one.wait_for_after(from, "a fast link again", round_trip(0, 100)).await;
    // The outbox of a cut link fills, and empties when the link is restored.
    let from = one.count();
    first.set_link(second.id(), cut());
    let waiting = |event: &Event| {
        matches!(event, Event::Outbox { stats: OutboxStats { messages: 1.., bytes: 1.., .. }, .. })
    };
    one.wait_for_after(from, "a queued message", waiting).await;
    first.set_link(second.id(), LinkConditions::default());
    let empty = |event: &Event| {
        matches!(event, Event::Outbox { stats: OutboxStats { messages: 0, bytes: 0, .. }, .. })
    };
    one.wait_for_after(from, "an empty outbox", empty).await;
    stop(second, &two).await;
    stop(first, &one).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn packet_loss_is_reported_for_lossy_links_only() {
    let lab = Lab::new();
    let timing = Timing {
        ping: Duration::from_millis(50),
        report: (Duration::from_millis(100), Duration::from_secs(10)),
        ..Timing::LAB
    };
    let [(first, one), (second, two)] = connected_pair(&lab, timing).await;
    first.set_link(second.id(), LinkConditions { loss: 300_000, ..Default::default() });
    let counted = |event: &Event| match event {
        Event::Loss { sent: sent @ 40.., lost, .. } => Some((*sent, *lost)),
        _ => None,
    };
    let (sent, lost) = one.find("a count of packets", counted).await;
    assert!(lost * 10 > sent && lost * 2 < sent, "{lost} of {sent} at 30 %");
    stop(second, &two).await;
    stop(first, &one).await;
    assert!(
        !two.contains(0, |event| matches!(event, Event::Loss { .. })),
        "the other direction is not lossy"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peers_reconnect_after_a_cut_link_is_restored() {
    let lab = Lab::new();
    let timing =
        Timing { ping: Duration::from_millis(200), pong: Duration::from_secs(4), ..Timing::LAB };
    let [(first, one), (second, two)] = connected_pair(&lab, timing).await;
    let from = (one.count(), two.count());
    first.set_link(second.id(), cut());
    second.set_link(first.id(), cut());
    for (events, from) in [(&one, from.0), (&two, from.1)] {
        events
            .wait_for_after(from, "the end of the connection", |event| {
                matches!(event, Event::Disconnected { .. })
            })
            .await;
    }
    // The second node's dials time out, and the first never sees them.
    let reason = two.find_after(two.count(), "a failed dial", |event| match event {
        Event::DialFailed { reason, .. } => Some(reason.clone()),
        Event::Connected { .. } => panic!("connected over a cut link"),
        _ => None,
    });
    assert_eq!(reason.await, DialError::TimedOut);
    assert!(!one.contains(from.0, |event| matches!(event, Event::Connected { .. })));
    let (height, from) = (one.tip().1, (one.count(), two.count()));
    first.set_link(second.id(), LinkConditions::default());
    second.set_link(first.id(), LinkConditions::default());
    for (events, from) in [(&one, from.0), (&two, from.1)] {
        events
            .wait_for_after(from, "the peer again", |event| matches!(event, Event::NewPeer { .. }))
            .await;
    }
    two.reaches_height(height + 1).await;
    for events in [&one, &two] {
        assert!(!events.contains(0, |event| matches!(event, Event::Banned { .. })));
    }
    stop(second, &two).await;
    stop(first, &one).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_node_restarts_from_its_store() {
    let lab = Lab::new();
    let store = shared_store();
    let (builder, one) = lab.node(1, config(&[], true));
    let first = builder.store(store.clone()).spawn().await.unwrap();
    let (second, two) = lab.start(2, &[address(&first)], false).await;
    two.reaches_height(4).await;
    let listened = address(&first);
    timeout(TIMEOUT, first.kill()).await.expect("the node still runs");
    let reason = two.find("the end of the connection", |event| match event {
        Event::Disconnected { reason, .. } => Some(reason.clone()),
        _ => None,
    });
    assert_eq!(reason.await, DisconnectReason::ConnectionReset);
    let count = one.count();
    assert!(!one.last().contains(&Event::Stopped));
    // Its port and its store are free immediately.
    let stored = store.clone().load().unwrap().expect("some blocks are stored");
    let (builder, again) = lab.node(1, config(&[], true));
    let first = builder.listen(listened).store(store).spawn().await.unwrap();
    again
        .wait_for(
            "a start",
            |event| matches!(event, Event::Started { tip, .. } if *tip == stored.tip),
        )
        .await;
    again.has_peer().await;
    two.reaches_height(two.tip().1 + 2).await;
    assert_eq!(one.count(), count, "a killed node emits no events");
    stop(second, &two).await;
    stop(first, &again).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn paused_node_resumes_without_penalties() {
    let lab = Lab::new();
    // The other node does not time out.
    let timing = Timing { pong: TIMEOUT, request: (TIMEOUT, TIMEOUT), ..Timing::LAB };
    let [(first, one), (second, two)] = connected_pair(&lab, timing).await;
    two.reaches_height(2).await;
    let stats = |event: &Event| matches!(event, Event::TrafficStats { .. });
    first.set_paused(true);
    // Inputs that the node had already received are handled within a whole second of the other
    // node.
    let two_reports = async || {
        for _ in 0..2 {
            two.wait_for_after(two.count(), "a second", stats).await;
        }
    };
    two_reports().await;
    let count = one.count();
    two_reports().await;
    assert_eq!(one.count(), count, "{:#?}", one.last());
    first.set_paused(false);
    let height = one.tip().1;
    two.reaches_height(height + 2).await;
    for events in [&one, &two] {
        let is_penalty = |event: &Event| {
            matches!(event, Event::Banned { .. } | Event::Disconnected { .. })
                || matches!(event, Event::Reputation { delta, .. } if *delta < 0)
        };
        assert_eq!(events.collect(0, |event| is_penalty(event).then(|| event.clone())), []);
    }
    // Paused nodes can be stopped and killed.
    first.set_paused(true);
    second.set_paused(true);
    stop(first, &one).await;
    timeout(TIMEOUT, second.kill()).await.expect("the node still runs");
}

/// Sends no messages.
struct Silent(State);

impl Silent {
    fn remove_messages(out: &mut Vec<Output>) {
        out.retain(|output| !matches!(output, Output::Send { .. }));
    }
}

impl NodeBehavior for Silent {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.0.start(now, out);
        Self::remove_messages(out);
    }
    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        self.0.handle(now, input, out);
        Self::remove_messages(out);
    }
    fn next_deadline(&self) -> Time {
        self.0.next_deadline()
    }
    fn state(&self) -> &State {
        &self.0
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn behavior_wrapper_changes_the_node() {
    let lab = Lab::new();
    let (honest, honest_events) = lab.start(1, &[], false).await;
    let (builder, events) = lab.node(2, config(&[address(&honest)], false));
    let silent = builder.behavior(Arc::new(|state| Box::new(Silent(state)))).spawn().await.unwrap();
    assert_eq!(silent.id(), keys(2).node_id());
    honest_events
        .find("the end of the connection", |event| match event {
            Event::NewPeer { .. } => panic!("it sent a message"),
            Event::Disconnected { peer, .. } => (*peer == silent.id()).then_some(()),
            _ => None,
        })
        .await;
    stop(silent, &events).await;
    stop(honest, &honest_events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn datagrams_are_duplicated_and_reordered_after_their_data_is_stored() {
    use rumormill_node::chain::NodeId;
    use rumormill_node::link::MILLION;
    use rumormill_node::proto::{Protocol, ProtocolContext};

    struct Counts;
    impl Protocol for Counts {
        fn name(&self) -> &'static str {
            "counts"
        }

        fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
            (0..50).for_each(|number| assert!(cx.send_datagram(peer, "", vec![number])));
            cx.store("sent", [50]).unwrap();
        }

        fn on_message(&mut self, cx: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
            cx.report(format!("{:02}", data[0]));
        }
    }

    let (lab, mut store) = (Lab::new(), shared_store());
    let (builder, sender_events) = lab.node(1, config(&[], false));
    let sender = builder.protocol(Counts).store(store.clone()).spawn().await.unwrap();
    sender.set_link(
        keys(2).node_id(),
        LinkConditions { duplicate: MILLION, reorder: MILLION, ..LinkConditions::default() },
    );
    let (builder, events) = lab.node(2, config(&[address(&sender)], false));
    let receiver = builder.protocol(Counts).spawn().await.unwrap();

    let text = |event: &Event| {
        if let Event::Custom { text, .. } = event { Some(text.clone()) } else { None }
    };
    events.find("a datagram", text).await;
    assert_eq!(store.load().unwrap().unwrap().protocols.into_values().collect::<Vec<_>>(), [[50]]);
    let mut received = Vec::new();
    let has_all = |event: &Event| {
        received.extend(text(event));
        received.len() == 100
    };
    events.wait_for("two copies of each", has_all).await;
    assert!(!received.is_sorted(), "{received:?}");
    received.sort_unstable();
    assert_eq!(received, (0..100).map(|number| format!("{:02}", number / 2)).collect::<Vec<_>>());
    stop(sender, &sender_events).await;
    stop(receiver, &events).await;
}
