//! Nodes over TCP that discover each other from one address, or from their address books.
//!
//! No test sleeps until something has happened: each waits for events, with a timeout that only a
//! bug reaches.

use rumormill_node::Node;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{
    Command, Config, ConnectionId, Direction, DisconnectReason, Event, EventSink, NodeEvent,
};
use rumormill_node::store::AddressFile;
use rumormill_node::testing::nodes::{Lab, TIMEOUT, address, config, keys};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

/// A connection as reported by events.
struct ReportedConnection {
    peer: NodeId,
    outbound: bool,
    established: bool,
}

/// Nodes with one stream of events.
struct TestNodes {
    lab: Lab,
    sink: EventSink,
    received: mpsc::UnboundedReceiver<NodeEvent>,
    connections: BTreeMap<u32, BTreeMap<ConnectionId, ReportedConnection>>,
    events: Vec<NodeEvent>,
}

impl TestNodes {
    fn new() -> Self {
        let (sender, received) = mpsc::unbounded_channel();
        let sink = Arc::new(move |event| drop(sender.send(event)));
        Self { lab: Lab::new(), sink, received, connections: BTreeMap::new(), events: Vec::new() }
    }

    async fn start(&self, number: u32, bootstrap: &[SocketAddr]) -> Node {
        self.start_with(number, bootstrap, AddressFile::in_memory()).await
    }

    async fn start_with(
        &self,
        number: u32,
        bootstrap: &[SocketAddr],
        addresses: AddressFile,
    ) -> Node {
        let (builder, _) = self.lab.node(number, config(bootstrap, false));
        builder
            .event_sink(number, Arc::clone(&self.sink))
            .address_file(addresses)
            .spawn()
            .await
            .unwrap()
    }

    /// Processes events until `done`. Panics with `what` after [`TIMEOUT`].
    async fn wait_until(&mut self, what: &str, mut done: impl FnMut(&Self) -> bool) {
        let deadline = Instant::now() + TIMEOUT;
        while !done(self) {
            match timeout_at(deadline, self.received.recv()).await {
                Ok(event) => self.process(event.unwrap()),
                Err(_) => {
                    let nodes = self.connections.keys();
                    let counts: Vec<_> = nodes
                        .map(|node| (*node, self.outbound_peers(*node), self.peers(*node)))
                        .collect();
                    panic!("{what}: not in time; node, outbound peers, peers: {counts:?}")
                }
            }
        }
    }

    fn process(&mut self, event: NodeEvent) {
        let connections = self.connections.entry(event.node).or_default();
        match &event.event {
            Event::Started { .. } => connections.clear(),
            Event::Connected { connection, direction, peer, .. } => {
                let outbound = *direction == Direction::Outbound;
                connections.insert(
                    *connection,
                    ReportedConnection { peer: *peer, outbound, established: false },
                );
            }
            Event::NewPeer { connection, .. } => {
                connections.get_mut(connection).unwrap().established = true
            }
            Event::Disconnected { connection, .. } => drop(connections.remove(connection)),
            _ => {}
        }
        self.events.push(event);
    }

    fn count_peers(&self, node: u32, filter: impl Fn(&ReportedConnection) -> bool) -> usize {
        let connections = self.connections.get(&node).into_iter().flat_map(BTreeMap::values);
        let peers = connections
            .filter(|connection| connection.established && filter(connection))
            .map(|connection| connection.peer);
        peers.collect::<BTreeSet<_>>().len()
    }

    fn outbound_peers(&self, node: u32) -> usize {
        self.count_peers(node, |connection| connection.outbound)
    }

    fn peers(&self, node: u32) -> usize {
        self.count_peers(node, |_| true)
    }

    /// Whether a node has all the outbound peers that it wants, or is connected to all others.
    fn is_saturated(&self, node: u32, others: usize) -> bool {
        self.outbound_peers(node) >= Config::default().max_outbound || self.peers(node) >= others
    }

    fn warnings(&self) -> Vec<&str> {
        let texts = self.events.iter().filter_map(|event| match &event.event {
            Event::Warning { text } => Some(text.as_str()),
            _ => None,
        });
        texts.collect()
    }
}

async fn stop(nodes: Vec<Node>) {
    let mut stopping: tokio::task::JoinSet<_> = nodes.into_iter().map(Node::stop).collect();
    while stopping.join_next().await.is_some() {}
}

async fn discover_and_lose_the_bootstrap_node(count: u32) {
    let mut nodes_under_test = TestNodes::new();
    let first = nodes_under_test.start(0, &[]).await;
    let known = [address(&first)];
    let mut nodes = Vec::new();
    for number in 1..count {
        nodes.push(nodes_under_test.start(number, &known).await);
    }
    nodes_under_test
        .wait_until("all are connected", |nodes_under_test| {
            (0..count).all(|node| nodes_under_test.is_saturated(node, count as usize - 1))
        })
        .await;

    first.kill().await;
    nodes_under_test.connections.remove(&0);
    let mut fewest = usize::MAX;
    nodes_under_test
        .wait_until("all are connected without the first", |nodes_under_test| {
            fewest =
                (1..count).map(|node| nodes_under_test.peers(node)).min().unwrap_or(0).min(fewest);
            let noticed = |node: u32| {
                nodes_under_test.connections[&node]
                    .values()
                    .all(|other| other.peer != keys(0).node_id())
            };
            (1..count).all(|node| {
                noticed(node) && nodes_under_test.is_saturated(node, count as usize - 2)
            })
        })
        .await;
    assert!(fewest >= Config::default().min_peers, "a node had only {fewest} peers");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_discover_each_other_and_survive_the_bootstrap_node() {
    discover_and_lose_the_bootstrap_node(8).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn thirty_nodes_discover_each_other_and_survive_the_bootstrap_node() {
    discover_and_lose_the_bootstrap_node(30).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_node_reconnects_from_its_address_book() {
    let directory = tempfile::tempdir().unwrap();
    let mut nodes_under_test = TestNodes::new();
    let first = nodes_under_test.start(0, &[]).await;
    let known = [address(&first)];
    let others =
        vec![nodes_under_test.start(1, &known).await, nodes_under_test.start(2, &known).await];
    let file = || AddressFile::in_directory(directory.path());
    let node = nodes_under_test.start_with(3, &known, file()).await;
    nodes_under_test
        .wait_until("it is connected to all", |nodes_under_test| nodes_under_test.peers(3) == 3)
        .await;
    node.stop().await.unwrap();
    first.kill().await;
    let text = std::fs::read_to_string(directory.path().join("addresses.json")).unwrap();
    assert!(text.contains(&address(&others[1]).to_string()), "saved at the stop: {text}");

    nodes_under_test
        .wait_until("the others have noticed", |nodes_under_test| {
            (1..3).all(|node| nodes_under_test.peers(node) == 1)
        })
        .await;
    let node = nodes_under_test.start_with(3, &[], file()).await;
    nodes_under_test
        .wait_until("it is connected again", |nodes_under_test| nodes_under_test.peers(3) == 2)
        .await;
    assert_eq!(nodes_under_test.warnings(), Vec::<&str>::new());
    stop(others.into_iter().chain([node]).collect()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_address_book_is_reported_and_replaced() {
    let directory = tempfile::tempdir().unwrap();
    let damaged = b"{\"version\":1,\"anchors\":[],\"addresses\":[{\"addr";
    std::fs::write(directory.path().join("addresses.json"), damaged).unwrap();
    let mut nodes_under_test = TestNodes::new();
    let first = nodes_under_test.start(0, &[]).await;
    let node = nodes_under_test
        .start_with(1, &[address(&first)], AddressFile::in_directory(directory.path()))
        .await;
    nodes_under_test
        .wait_until("they are connected", |nodes_under_test| nodes_under_test.peers(1) == 1)
        .await;
    assert!(
        matches!(
            &nodes_under_test.warnings()[..],
            [text] if text.contains("addresses.json.broken-1")
        ),
        "{:?}",
        nodes_under_test.warnings()
    );
    assert_eq!(std::fs::read(directory.path().join("addresses.json.broken-1")).unwrap(), damaged);
    stop(vec![first, node]).await;
}

/// A node can only find out by a connection that an address is its own.
#[tokio::test(flavor = "multi_thread")]
async fn node_dials_its_own_address_once() {
    let mut nodes_under_test = TestNodes::new();
    let node = nodes_under_test.start(0, &[]).await;
    let own = address(&node);
    let is_own = |event: &Event| {
        matches!(event, Event::Disconnected { reason: DisconnectReason::OwnAddress, .. })
    };
    node.command(Command::Connect(own));
    nodes_under_test
        .wait_until("it has noticed", |nodes_under_test| {
            nodes_under_test.events.iter().any(|event| is_own(&event.event))
        })
        .await;
    // The second command is ignored, and the third is not.
    let other = nodes_under_test.start(1, &[]).await;
    node.command(Command::Connect(own));
    node.command(Command::Connect(address(&other)));
    nodes_under_test
        .wait_until("it dials the other", |nodes_under_test| nodes_under_test.peers(0) == 1)
        .await;
    let dials = nodes_under_test
        .events
        .iter()
        .filter(|event| matches!(event.event, Event::Connecting { address } if address == own));
    assert_eq!(dials.count(), 1);
    stop(vec![node, other]).await;
}
