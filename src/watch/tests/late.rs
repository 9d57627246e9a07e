//! A watcher that attaches to a real node with a past.

use super::{TIMEOUT, now, wait_until};
use crate::rpc::{ListenAddress, RpcContext, RpcDirectory, RpcServer};
use crate::session::{LiveRun, RunClock};
use crate::watch::{NodeCommands, follow};
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::{Command, Config, Counters};
use rumormill_scenario::class::Aggregator;
use rumormill_scenario::run::NodeClients;
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::state::{Record, RunInfo, RunKind, agent_with_name};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The fields whose durations are no moments.
const SPANS: [&str; 13] = [
    "rtt",
    "receipt",
    "age",
    "eta",
    "took",
    "p50",
    "p95",
    "after",
    "last_success",
    "idle",
    "block_time",
    "reached",
    "ban_lengths",
];

/// All that the views show of a single node.
fn shown(snapshot: &Snapshot) -> Value {
    let Snapshot { nodes, relays, chain, payments, reorgs, totals, logs, .. } = snapshot;
    let logs: Vec<_> = logs
        .iter()
        .map(|line| json!({ "at": line.at, "level": line.level, "text": line.text }))
        .collect();
    let events: Vec<_> = snapshot.events.iter().map(|event| (event.time, &event.text)).collect();
    let messages = format!("{:?}", snapshot.messages);
    json!({
        "nodes": nodes,
        "relays": relays,
        "chain": chain,
        "payments": payments,
        "reorgs": reorgs,
        "totals": totals,
        "logs": logs,
        "events": events,
        "messages": messages,
    })
}

/// The first field that differs. The moments of the watcher are later by `origin`.
fn difference(own: &Value, watched: &Value, path: &str, origin: Duration) -> Option<String> {
    let duration = |value: &Value| {
        serde_json::from_value::<Duration>(value.clone()).ok().filter(|_| value.is_object())
    };
    let is_same = match (own, watched) {
        _ if let Some((own, watched)) = duration(own).zip(duration(watched)) => {
            watched
                == if path.split('.').any(|field| SPANS.contains(&field)) {
                    own
                } else {
                    own + origin
                }
        }
        (Value::Object(fields), Value::Object(others)) if fields.len() == others.len() => {
            return fields.iter().find_map(|(name, field)| {
                difference(field, &watched[name], &format!("{path}.{name}"), origin)
            });
        }
        (Value::Array(items), Value::Array(others)) if items.len() == others.len() => {
            return items
                .iter()
                .zip(others)
                .find_map(|(item, other)| difference(item, other, path, origin));
        }
        _ => own == watched,
    };
    (!is_same).then(|| format!("{path}: the node has {own}, its watcher {watched}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn late_watcher_shows_what_the_node_shows() {
    let info = RunInfo {
        nodes: vec!["alice".to_owned()],
        start: now(),
        kind: RunKind::Node,
        ..RunInfo::default()
    };
    let own = LiveRun::start(info, RunClock::default(), true).unwrap();
    let builder = |name: &str| {
        let config = Config {
            agent: agent_with_name("test/1", name),
            reports_transfers: true,
            ..Config::default()
        };
        Node::builder(ChainSpec { initial_difficulty: 10, ..ChainSpec::lab() })
            .config(config)
            .listen(([127, 0, 0, 1], 0))
    };
    let alice = builder("alice").event_sink(0, own.sink()).spawn().await.unwrap();
    let of_bob = LiveRun::start(
        RunInfo { nodes: vec!["bob".to_owned()], start: now(), ..RunInfo::default() },
        RunClock::default(),
        true,
    )
    .unwrap();
    let bob = builder("bob").event_sink(0, of_bob.sink()).spawn().await.unwrap();
    let carol = builder("carol").spawn().await.unwrap();
    let node = || own.snapshot().nodes[0].clone();

    // Its past: a reorg, a payment, blocks of a peer, a ban, and some seconds of traffic.
    [(&alice, 2), (&bob, 4)]
        .into_iter()
        .for_each(|(node, blocks)| (0..blocks).for_each(|_| node.command(Command::MineBlock)));
    // If they connected earlier, bob could mine the rest of his blocks on those of alice.
    wait_until("both mine", || node().height == 2 && of_bob.snapshot().nodes[0].height == 4).await;
    for peer in [&bob, &carol] {
        alice.connect(peer.address().unwrap()).await.unwrap();
    }
    wait_until("alice switches to the chain of bob", || node().height == 4).await;
    bob.command(Command::MineBlock);
    wait_until("bob earns reputation", || node().height == 5).await;
    alice.command(Command::MineBlock);
    wait_until("alice has coins", || node().balance > 0).await;
    alice.transfer(bob.id().account(), 500, 1).await.unwrap();
    alice.command(Command::Ban { peer: carol.id(), time: None });
    wait_until("alice has traffic", || node().traffic.len() >= 3 && node().peers.len() == 1).await;
    alice.command(Command::Read(Counters::Statistics));

    let (nodes, directory) = (NodeClients::default(), tempfile::tempdir().unwrap());
    nodes.insert(0, NodeClient::clone(&alice));
    let listener =
        ListenAddress { address: ([127, 0, 0, 1], 0).into(), any_port: true }.bind().unwrap();
    let context = RpcContext {
        run: Arc::clone(&own),
        nodes,
        commands: None,
        set_log_level: None,
        is_readonly: false,
    };
    let server = RpcServer::start(
        listener,
        alice.address(),
        RpcDirectory::of_node(directory.path()),
        context,
    )
    .unwrap();
    let info = RunInfo { start: now(), kind: RunKind::Watch, ..RunInfo::default() };
    let watcher = LiveRun::start(info, RunClock::default(), false).unwrap();
    let (run, sink) = (Arc::clone(&watcher), watcher.sink());
    let output = move |record| match record {
        Record::Event(event) => sink(event),
        Record::Control { at, control } => run.control(at, control),
    };
    let name = directory.path().to_str().unwrap().to_owned();
    let following =
        tokio::spawn(follow(name, None, Aggregator::new(output, 0, now), NodeCommands::default()));

    // The node goes on, so the two agree only between its events.
    let (origin, deadline) = (own.info().start.since(Default::default()), Instant::now() + TIMEOUT);
    while let Some(difference) =
        difference(&shown(&own.snapshot()), &shown(&watcher.snapshot()), "", origin)
    {
        assert!(Instant::now() < deadline, "{difference}");
        sleep(Duration::from_millis(130)).await;
    }
    let snapshot = watcher.snapshot();
    let node = &snapshot.nodes[0];
    assert!(
        snapshot.clock.began >= node.peers[0].connected_at + Duration::from_secs(1),
        "the connection is older than the watcher"
    );
    assert_eq!(
        (node.blocks_mined, node.reorgs, node.bans.len(), snapshot.payments.len()),
        (3, (1, 2), 1, 1)
    );
    assert!(!node.peers[0].reputation_history.is_empty() && node.address_book.is_some());
    assert!(
        snapshot.events.iter().any(|event| event.text == "carol was banned: requested by the user"),
        "{:?}",
        snapshot.events
    );

    following.abort();
    server.stop();
    for node in [alice, bob, carol] {
        node.stop().await.unwrap();
    }
}
