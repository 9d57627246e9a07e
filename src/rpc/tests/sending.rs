//! Messages that are sent with or without receipts, or published.

use super::*;
use rumormill_node::proto::Event;
use rumormill_node::proto::limits::{PUBLISH_BURST, PUBLISH_RATE, publish_cost};
use rumormill_node::wire::limits::{MAX_DATA, MAX_TEXT};

/// A node that has connected to the server's.
pub(super) async fn peer_of(server: &Server) -> Node {
    let spec = ChainSpec { initial_difficulty: 10, ..ChainSpec::lab() };
    // It must not be given up while it is frozen.
    let builder = Node::builder(spec).config(patient()).bootstrap(server.node.address());
    let peer = builder.spawn().await.unwrap();

    let mut events = server.node.events();
    while !server.node.peers().await.unwrap().contains(&peer.id()) {
        tokio::time::timeout(TIMEOUT, events.next()).await.unwrap();
    }
    peer
}

fn patient() -> Config {
    let mut config = Config::default();
    config.timing.pong = 10 * TIMEOUT;
    config
}

fn statuses(receipts: &Value) -> Vec<&str> {
    receipts.as_array().unwrap().iter().map(|receipt| receipt["status"].as_str().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn one_call_reports_two_receipts_and_the_timeout_of_a_frozen_peer() {
    let server = Server::start_with(patient()).await;
    let peers = [peer_of(&server).await, peer_of(&server).await, peer_of(&server).await];
    let client = server.client().await;
    let all: Value =
        client.call("net_deliver", json!({ "data": "hello", "timeout": 50 })).await.unwrap();
    assert_eq!(statuses(&all), ["confirmed"; 3]);

    peers[1].set_paused(true);
    let ids = [0, 1, 2, 0].map(|index| peers[index].id().to_string());
    let receipts: Value = client
        .call("net_deliver", json!({ "data": "hello", "peers": ids, "timeout": 6 }))
        .await
        .unwrap();
    assert_eq!(statuses(&receipts), ["confirmed", "timeout", "confirmed"]);
    assert_eq!(
        (&receipts[1]["peer"], &receipts[1]["sent"], &receipts[1]["receipt_ms"]),
        (&json!(ids[1]), &json!(3), &Value::Null)
    );
    assert!(receipts[0]["receipt_ms"].is_number());
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mistakes_in_a_delivery_are_named() {
    let server = Server::start().await;
    let client = server.client().await;
    for (parameters, message) in [
        (json!({ "data": "a" }), "no peer to send it to"),
        (json!({ "data": "a", "peers": ["nobody"] }), "no peer is called"),
        (json!({ "data": "a", "peers": ["127.0.0.1:1"] }), "is not connected"),
        (json!({ "data": "a", "peers": vec!["bob"; 1_001] }), "the limit is 1000"),
        (json!({ "data": "a", "timeout": 50.1 }), "choose 0.1 to 50 seconds"),
        (json!({ "data": "a", "timeout": 0.09 }), "choose 0.1 to 50 seconds"),
        (json!({ "data": "a", "kind": "k".repeat(257) }), "256 bytes"),
    ] {
        let error = client.call::<Value>("net_deliver", parameters).await.unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn message_without_a_receipt_needs_a_connected_peer() {
    let server = Server::start_with(patient()).await;
    let peer = peer_of(&server).await;
    let client = server.client().await;
    let message = json!({ "peer": peer.id(), "protocol": "chat", "kind": "line", "data": "hello" });
    assert_eq!(client.call::<Value>("net_send", message.clone()).await.unwrap(), true);

    client.call::<Value>("net_ban", json!({ "peer": peer.id() })).await.unwrap();
    let error = client.call::<Value>("net_send", message).await.unwrap_err().to_string();
    assert!(error.contains("is not connected"), "{error}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn broadcast_returns_the_id_under_which_the_message_spreads() {
    let server = Server::start_with(patient()).await;
    let client = server.client().await;
    let mut events = server.node.events();

    let error = client
        .net_broadcast(&"a".repeat(MAX_TEXT + 1), "line", b"hello")
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("limited to"), "{error}");

    let sent = client.net_broadcast(&"a".repeat(MAX_TEXT), "line", b"hello").await.unwrap();
    loop {
        if let Event::Published { id, .. } =
            tokio::time::timeout(TIMEOUT, events.next()).await.unwrap().unwrap()
        {
            return assert_eq!(sent, id);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn burst_is_published_at_the_rate_that_peers_accept_despite_a_frozen_peer() {
    let server = Server::start_with(patient()).await;
    let client = server.client().await;
    let message = json!({ "protocol": "chat", "kind": "line", "data": "a".repeat(MAX_DATA) });
    assert_eq!(
        client.call::<Value>("net_publish", message.clone()).await.unwrap(),
        true,
        "without peers"
    );

    let frozen = peer_of(&server).await;
    frozen.set_paused(true);
    let reader = peer_of(&server).await;
    let mut events = reader.events();

    let count = PUBLISH_BURST / publish_cost(MAX_DATA);
    let start = tokio::time::Instant::now();
    for _ in 0..count {
        client.call::<Value>("net_publish", message.clone()).await.unwrap();
    }
    let paced = count * publish_cost(MAX_DATA) - PUBLISH_BURST / 2;
    assert!(start.elapsed() >= Duration::from_millis(1_000 * (paced - 1) / PUBLISH_RATE));

    let mut arrived = 0;
    while arrived < count {
        let event = tokio::time::timeout(TIMEOUT, events.next()).await.unwrap().unwrap();
        arrived += u64::from(matches!(event, Event::Published { .. }));
    }
    server.stop().await;
}
