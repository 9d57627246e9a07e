use super::*;
use crate::chain::{ChainSpec, Hash256};
use crate::proto::limits::{
    OUTBOX_MESSAGES, PROTOCOL_BURST, PUBLICATIONS, PUBLISH_BURST, UNCONFIRMED_MESSAGES,
};
use crate::proto::testing::Fixture;
use crate::proto::{Config, DiscoveryConfig, DropReason, Event, NodeEvent};
use crate::sim::Simulation;
use crate::store::MemoryStore;
use crate::wire::MessageKind;
use crate::wire::limits::MAX_DATA;
use crate::wire::limits::MAX_PIECES;
use std::sync::{Arc, Mutex};

const SECOND: Duration = Duration::from_secs(1);

/// Reports every call.
struct Recorder(Arc<Mutex<Vec<String>>>);

impl Recorder {
    fn note(&self, text: String) {
        self.0.lock().unwrap().push(text);
    }
}

impl Protocol for Recorder {
    fn name(&self) -> &'static str {
        "recorder"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        self.note("start".to_owned());
        cx.set_timer(SECOND, 7);
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        assert_eq!(cx.peers(), [peer]);
        self.note("peer".to_owned());
    }

    fn on_peer_disconnected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        assert!(!cx.send(peer, "late", Vec::new()));
        self.note("no peer".to_owned());
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        self.note(format!("{kind} {data:?}"));
        if kind == "hello" {
            assert!(cx.send(from, "answer", vec![1]));
        }
    }

    fn on_published(&mut self, _: &mut ProtocolContext<'_>, _: NodeId, kind: &str, data: &[u8]) {
        self.note(format!("published {kind} {data:?}"));
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        self.note(format!("timer {timer}"));
        assert!(!cx.publish("long", vec![0; MAX_DATA + 1]));
        assert!(cx.publish("short", vec![2]));
        for peer in cx.peers() {
            assert!(cx.send(peer, "hello", vec![0]));
        }
    }
}

fn keys(index: usize) -> crate::chain::KeyPair {
    crate::chain::KeyPair::from_seed([index as u8 + 1; 32])
}

/// Nodes on a ring with a second link to every fourth node.
fn simulation(count: usize) -> (Simulation, Arc<Mutex<Vec<NodeEvent>>>) {
    let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    let events = Arc::new(Mutex::new(Vec::new()));
    let sink = Arc::clone(&events);
    simulation.set_events(Arc::new(move |event| sink.lock().unwrap().push(event)));
    simulation
        .set_links(crate::link::LinkConditions { latency: SECOND / 50, ..Default::default() });
    for index in 0..count {
        let others =
            [index.checked_sub(1), index.checked_sub(4), (index == count - 1).then_some(0)];
        let bootstrap = others.into_iter().flatten().map(Simulation::address).collect();
        let config = Config { bootstrap, discovery: DiscoveryConfig::FIXED, ..Config::default() };
        simulation.add(config, keys(index), Box::new(MemoryStore::new())).unwrap();
    }
    simulation.run_for(2 * SECOND);
    (simulation, events)
}

/// Publishes from a node. Returns how many nodes have the message after two seconds, and how many
/// copies were received twice.
fn publish(
    simulation: &mut Simulation,
    events: &Mutex<Vec<NodeEvent>>,
    from: usize,
) -> (usize, u64) {
    let duplicates = |simulation: &Simulation| {
        simulation.nodes().map(|node| node.cx.metrics.duplicates).sum::<u64>()
    };
    events.lock().unwrap().clear();
    let before = duplicates(simulation);
    let data = vec![0; 1_024];
    simulation.command(
        from,
        crate::proto::Command::Publish { topic: "test".to_owned(), kind: "data".to_owned(), data },
    );
    simulation.run_for(2 * SECOND);
    let arrivals = events
        .lock()
        .unwrap()
        .iter()
        .filter(|event| matches!(event.event, Event::Published { .. }))
        .count();
    (arrivals, duplicates(simulation) - before)
}

#[test]
fn receivers_of_a_published_message_are_reported() {
    let (mut simulation, events) = simulation(3);
    let config = Config {
        bootstrap: vec![Simulation::address(0), Simulation::address(1)],
        discovery: DiscoveryConfig::FIXED,
        reports_transfers: true,
        relay: crate::proto::RelayConfig { mesh: 0, ..Default::default() },
        ..Config::default()
    };
    simulation.add(config, keys(3), Box::new(MemoryStore::new())).unwrap();
    simulation.run_for(2 * SECOND);
    // The first message is announced, and the second one pushed.
    for _ in 0..2 {
        publish(&mut simulation, &events, 3);
        let receivers = |event: &NodeEvent| {
            if let Event::Relayed { to, .. } = &event.event { to.len() } else { 0 }
        };
        assert_eq!(events.lock().unwrap().iter().map(receivers).sum::<usize>(), 2);
    }
}

#[test]
fn protocols_exchange_messages() {
    let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    let logs = [(); 2].map(|()| Arc::new(Mutex::new(Vec::new())));
    for (index, log) in logs.iter().enumerate() {
        let bootstrap = (0..index).map(Simulation::address).collect();
        let place = simulation.add_stopped(
            Config { bootstrap, ..Config::default() },
            keys(index),
            Box::new(MemoryStore::new()),
        );
        let log = Arc::clone(log);
        simulation.set_behavior(
            place,
            ProtocolFactories::default().with(move || Recorder(Arc::clone(&log))).behavior(None),
        );
        simulation.restart(place).unwrap();
    }
    simulation.run_for(2 * SECOND);
    for (to, data) in [(0, vec![4]), (0, vec![0; MAX_DATA + 1]), (9, vec![5])] {
        let to = keys(to).node_id();
        simulation.command(
            1,
            Command::Send { to, protocol: "recorder".to_owned(), kind: "by hand".to_owned(), data },
        );
    }
    simulation.run_for(SECOND);
    simulation.kill(1);
    simulation.run_for(SECOND);
    let log = logs[0].lock().unwrap().clone();
    assert_eq!(log[..3], ["start", "peer", "timer 7"]);
    let mut rest = log[3..].to_vec();
    rest.sort_unstable();
    assert_eq!(rest, ["answer [1]", "by hand [4]", "hello [0]", "no peer", "published short [2]"]);
}

/// Delivers a message to the node with number 1, and reports the results.
struct Sender(Arc<Mutex<Vec<String>>>);

impl Protocol for Sender {
    fn name(&self) -> &'static str {
        "recorder"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(SECOND, 0);
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        assert!(cx.deliver(keys(1).node_id(), "letter", vec![3]).is_some());
        cx.set_timer(20 * SECOND, 0);
    }

    fn on_delivery(&mut self, _: &mut ProtocolContext<'_>, _: u64, is_delivered: bool) {
        self.0.lock().unwrap().push(format!("delivered: {is_delivered}"));
    }
}

#[test]
fn receipts_confirm_that_a_message_arrived_once() {
    let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    let logs = [(); 2].map(|()| Arc::new(Mutex::new(Vec::new())));
    let (sender, receiver) = (Arc::clone(&logs[0]), Arc::clone(&logs[1]));
    let factories = [
        ProtocolFactories::default().with(move || Sender(Arc::clone(&sender))),
        ProtocolFactories::default().with(move || Recorder(Arc::clone(&receiver))),
    ];
    for (index, factories) in factories.iter().enumerate() {
        let config = Config {
            bootstrap: (0..index).map(Simulation::address).collect(),
            ..Config::default()
        };
        let place = simulation.add_stopped(config, keys(index), Box::new(MemoryStore::new()));
        simulation.set_behavior(place, factories.behavior(None));
        simulation.restart(place).unwrap();
    }
    let letters = |simulation: &mut Simulation, time| {
        simulation.run_for(time);
        let letters = logs[1].lock().unwrap().iter().filter(|text| *text == "letter [3]").count();
        (letters, logs[0].lock().unwrap().clone())
    };
    // The receipt takes longer than the first tries.
    simulation.run_for(SECOND / 2);
    simulation.set_link(
        1,
        0,
        crate::link::LinkConditions { latency: 4 * SECOND, ..Default::default() },
    );
    assert_eq!(letters(&mut simulation, 10 * SECOND), (1, vec!["delivered: true".to_owned()]));
    // With the receiver gone, the next delivery fails.
    simulation.kill(1);
    let results = ["delivered: true", "delivered: false"].map(str::to_owned).to_vec();
    assert_eq!(letters(&mut simulation, 25 * SECOND), (1, results));
}

/// Has node 0 deliver these messages at once, and returns their results in the same order.
fn deliver(
    simulation: &mut Simulation,
    events: &Mutex<Vec<NodeEvent>>,
    deliveries: Vec<Delivery>,
) -> Vec<DeliveryResult> {
    events.lock().unwrap().clear();
    for (request, delivery) in (0..).zip(deliveries) {
        simulation.command(0, Command::Deliver { request, delivery: Box::new(delivery) });
    }
    simulation.run_for(10 * SECOND);

    let mut results = BTreeMap::new();
    for event in events.lock().unwrap().iter() {
        if let Event::Delivery { request, result, .. } = event.event {
            assert!(results.insert(request, result).is_none(), "a request has two results");
        }
    }
    results.into_values().collect()
}

#[test]
fn delivery_is_confirmed_by_the_node_or_its_protocol() {
    let (mut simulation, events) = simulation(2);
    let to = |peer, protocol| Delivery::new(keys(peer).node_id(), protocol, "note", "hello");
    let results = deliver(&mut simulation, &events, vec![to(1, ""), to(1, "chat"), to(9, "")]);

    let confirmed = DeliveryResult { sent: 1, confirmed_after: results[0].confirmed_after };
    assert!(confirmed.confirmed_after.is_some_and(|time| time < SECOND));
    let ignored = DeliveryResult { sent: 3, confirmed_after: None };
    assert_eq!(results, [confirmed, ignored, DeliveryResult::default()]);
}

#[test]
fn delivery_is_repeated_within_its_timeout() {
    let (mut simulation, events) = simulation(2);
    simulation.set_link(
        1,
        0,
        crate::link::LinkConditions { latency: SECOND * 3 / 2, ..Default::default() },
    );
    let within =
        |timeout| Delivery { timeout, ..Delivery::new(keys(1).node_id(), "", "note", "hello") };
    let results = deliver(&mut simulation, &events, vec![within(3 * SECOND), within(SECOND)]);

    let summary: Vec<_> =
        results.iter().map(|result| (result.sent, result.confirmed_after.is_some())).collect();
    assert_eq!(summary, [(2, true), (3, false)]);
}

#[test]
fn delivery_beyond_a_limit_fails_at_once() {
    let (mut simulation, events) = simulation(2);
    let with = |bytes| Delivery::new(keys(1).node_id(), "", "note", vec![0; bytes]);
    let results = deliver(&mut simulation, &events, vec![with(MAX_DATA), with(MAX_DATA + 1)]);
    assert_eq!([results[0].sent, results[1].sent], [1, 0]);

    let results = deliver(&mut simulation, &events, vec![with(1); UNCONFIRMED_MESSAGES + 1]);
    let sent: Vec<_> = results.iter().map(|result| result.sent > 0).collect();
    assert_eq!(sent, [vec![true; UNCONFIRMED_MESSAGES], vec![false]].concat());
}

#[test]
fn published_messages_lose_surplus_copies_and_survive_failures() {
    let (mut simulation, events) = simulation(40);
    let (nodes, flooded) = publish(&mut simulation, &events, 0);
    assert_eq!(nodes, 40);
    assert!(flooded >= 20, "the first message is sent over all links: {flooded} duplicates");
    for from in [0, 0, 17] {
        publish(&mut simulation, &events, from);
    }
    let (nodes, duplicates) = publish(&mut simulation, &events, 0);
    assert_eq!(nodes, 40);
    assert!(duplicates < flooded, "{duplicates} duplicates, after {flooded} at first");
    for index in [5, 12, 23, 30] {
        simulation.kill(index);
    }
    assert_eq!(publish(&mut simulation, &events, 0).0, 36, "the survivors are still connected");
    for node in simulation.nodes() {
        let by_kind: u64 =
            node.cx.metrics.messages.counts().iter().map(|kind| kind.duplicates).sum();
        assert_eq!(by_kind, node.cx.metrics.duplicates);
    }
}

#[test]
fn messages_that_overflow_an_outbox_still_arrive() {
    let (mut simulation, events) = simulation(2);
    simulation.set_cut(0, 1, true);
    for _ in 0..PUBLICATIONS {
        simulation.command(
            0,
            Command::Publish {
                topic: "test".to_owned(),
                kind: "data".to_owned(),
                data: Vec::new(),
            },
        );
    }
    simulation.run_for(SECOND / 2);
    simulation.set_cut(0, 1, false);
    simulation.run_for(5 * SECOND);

    const { assert!(PUBLICATIONS > OUTBOX_MESSAGES) };
    let is_arrival =
        |event: &&NodeEvent| event.node == 1 && matches!(event.event, Event::Published { .. });
    assert_eq!(events.lock().unwrap().iter().filter(is_arrival).count(), PUBLICATIONS);
}

#[test]
fn flood_is_penalized_and_a_burst_is_not() {
    let mut fixture = Fixture::new(Config::default());
    let connection = fixture.add_peer(1, crate::proto::Direction::Inbound);
    let id = crate::proto::testing::peer_keys(1).node_id();
    let (mut protocols, ledger) = (Protocols::default(), Ledger::new(Arc::new(ChainSpec::lab())));
    protocols.on_new_peer(
        &mut fixture.cx,
        &mut fixture.peers,
        &ledger,
        connection,
        Reader { id, is_given: false },
    );
    let message = |nonce| Message::Publish {
        origin: NodeId::default(),
        nonce,
        topic: "flood".to_owned(),
        kind: "data".to_owned(),
        data: Bytes::new(),
    };
    for nonce in 0..PROTOCOL_BURST {
        protocols.on_message(
            &mut fixture.cx,
            &mut fixture.peers,
            &ledger,
            connection,
            &message(nonce),
        );
    }
    assert_eq!(fixture.reputation(&id), 0);
    let events = fixture.take_events();
    let accepted = events.iter().filter(|event| matches!(event, Event::Published { .. })).count();
    assert_eq!(
        accepted as u64, PUBLISH_BURST,
        "the node does not pass on a flood, so that it is not penalized itself"
    );
    let is_limited =
        |event: &&Event| matches!(event, Event::Dropped { reason: DropReason::RateLimited, .. });
    assert_eq!(events.iter().filter(is_limited).count() as u64, PROTOCOL_BURST - PUBLISH_BURST);
    protocols.on_message(
        &mut fixture.cx,
        &mut fixture.peers,
        &ledger,
        connection,
        &message(u64::MAX),
    );
    assert!(fixture.reputation(&id) < 0);
    // Announcements of messages that never arrive take a limited amount of memory.
    let ids: Vec<_> = (0..20_000_u64)
        .map(|number| Hash256([number.to_le_bytes(); 4].concat().try_into().unwrap()))
        .collect();
    protocols.on_message(
        &mut fixture.cx,
        &mut fixture.peers,
        &ledger,
        connection,
        &Message::AnnouncePublished { ids },
    );
    assert_eq!(protocols.gossip().fetcher.len(), PUBLICATIONS * MAX_PIECES);
    protocols.on_closed(&mut fixture.cx, &mut fixture.peers, &ledger, connection);
    assert_eq!(protocols.gossip().fetcher.len(), 0);
    let kinds = fixture.take_sent(connection);
    assert!(
        kinds.iter().all(|message| message.kind() != MessageKind::GetPublished),
        "its rate limit is used up"
    );
}

/// Starts this many rumors, and then the first one again.
struct Gossip(usize);

impl Protocol for Gossip {
    fn name(&self) -> &'static str {
        "gossip"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        assert!(!cx.heard("from a stranger", Some(keys(9).node_id())));
        for number in (0..self.0).chain([0]) {
            assert!(cx.heard(&number.to_string(), None));
        }
    }
}

#[test]
fn node_remembers_a_bounded_number_of_rumors() {
    // Two generations of ids fit, less one.
    for (count, events) in [(65_535, 65_535), (65_536, 65_537)] {
        let (mut simulation, reported) = simulation(0);
        let place =
            simulation.add_stopped(Config::default(), keys(0), Box::new(MemoryStore::new()));
        simulation.set_behavior(
            place,
            ProtocolFactories::default().with(move || Gossip(count)).behavior(None),
        );
        simulation.restart(place).unwrap();
        simulation.run_for(SECOND);
        let is_rumor = |event: &&NodeEvent| matches!(event.event, Event::Published { .. });
        assert_eq!(reported.lock().unwrap().iter().filter(is_rumor).count(), events);
    }
}
