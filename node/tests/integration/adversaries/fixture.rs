//! A victim, and an honest miner that is connected to it.

use super::client::{Session, connect};
use super::noise::Identity;
use rumormill_node::Node;
use rumormill_node::capture::Scope;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Config, DisconnectReason, Event, Mining};
use rumormill_node::testing::nodes::{self, EventLog, PATIENT};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, Once};

const MINING_RATE: u64 = 10_000;
const BLOCK_MILLIS: u64 = 150;

/// Panics outside of the tests, which the node's tasks would hide.
static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

fn record_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if info.location().is_some_and(|location| {
                !["tests/", "testing/"].iter().any(|folder| location.file().contains(folder))
            }) {
                PANICS.lock().unwrap().push(info.to_string());
            }
            previous(info);
        }));
    });
}

fn assert_no_panics() {
    let panics = PANICS.lock().unwrap();
    assert!(panics.is_empty(), "{panics:#?}");
}

pub(super) struct Lab {
    pub spec: Arc<ChainSpec>,
    nodes: nodes::Lab,
}

impl Lab {
    pub(super) fn new() -> Self {
        record_panics();
        let nodes = nodes::Lab::on(ChainSpec::lab().with_miners(BLOCK_MILLIS, MINING_RATE), 1);
        Self { spec: Arc::clone(&nodes.spec), nodes }
    }

    /// Starts a node that dials no addresses it learns, so that no attacker decides where it dials.
    pub(super) async fn node(
        &self,
        number: u32,
        listen: &str,
        configure: impl FnOnce(&mut Config),
    ) -> (Node, EventLog) {
        let mut config = Config { max_outbound: 0, max_inbound: 100, ..Config::default() };
        configure(&mut config);
        let (builder, events) = self.nodes.node(number, config);
        (
            builder
                .capture(Scope::All)
                .listen(listen.parse::<SocketAddr>().unwrap())
                .spawn()
                .await
                .unwrap(),
            events,
        )
    }

    /// Starts an honest miner that connects to `address`.
    pub(super) async fn miner(&self, number: u32, address: SocketAddr) -> (Node, EventLog) {
        self.node(number, "127.0.0.1:0", |config| {
            config.bootstrap = vec![address];
            config.max_outbound = 1;
            config.min_peers = 1;
            config.mining = Some(Mining { tries_per_second: MINING_RATE });
        })
        .await
    }
}

pub(super) struct Fixture {
    pub lab: Lab,
    pub victim: Node,
    pub events: EventLog,
    pub honest: Node,
    pub honest_events: EventLog,
    /// How many events of both nodes are already checked.
    checked: Mutex<[usize; 2]>,
}

impl Fixture {
    pub(super) async fn new() -> Self {
        Self::with(|_| ()).await
    }

    /// The victim ends no connection because of a timeout.
    pub(super) async fn patient() -> Self {
        Self::with(|config| config.timing = PATIENT).await
    }

    pub(super) async fn with(configure: impl FnOnce(&mut Config)) -> Self {
        Self::listening("127.0.0.1:0", configure).await
    }

    pub(super) async fn listening(listen: &str, configure: impl FnOnce(&mut Config)) -> Self {
        let lab = Lab::new();
        let (victim, events) = lab.node(1, listen, configure).await;
        let (honest, honest_events) = lab.miner(2, ipv4_address(&victim)).await;
        for events in [&events, &honest_events] {
            events.has_peer().await;
        }
        Self { lab, victim, events, honest, honest_events, checked: Mutex::default() }
    }

    pub(super) fn address(&self) -> SocketAddr {
        ipv4_address(&self.victim)
    }

    /// Connects an attacker, up to the end of the transport's handshake.
    pub(super) async fn connect(&self, number: u32) -> Session {
        Session::dial(connect(self.address(), number).await, &Identity::new(number)).await
    }

    /// Connects an attacker that becomes a peer.
    pub(super) async fn connect_peer(&self, number: u32) -> Session {
        let mut session = self.connect(number).await;
        session.handshake(&self.lab.spec).await;
        session
    }

    /// Waits for the end of the victim's connection with `attacker`.
    pub(super) async fn disconnect_reason(&self, attacker: NodeId) -> DisconnectReason {
        self.events
            .find("the end of the attacker's connection", |event| match event {
                Event::Disconnected { peer, reason, .. } if *peer == attacker => {
                    Some(reason.clone())
                }
                _ => None,
            })
            .await
    }

    /// The total change of an attacker's reputation, in hundredths.
    pub(super) fn reputation_change(&self, attacker: NodeId) -> i32 {
        let deltas = self.events.collect(0, |event| match event {
            Event::Reputation { peer, delta, .. } if *peer == attacker => Some(*delta),
            _ => None,
        });
        deltas.into_iter().sum()
    }

    /// How many connections the victim had with an attacker.
    pub(super) fn connection_count(&self, attacker: NodeId) -> usize {
        self.events
            .collect(0, |event| {
                matches!(event, Event::Connected { peer, .. } if *peer == attacker).then_some(())
            })
            .len()
    }

    pub(super) fn is_banned(&self, attacker: NodeId) -> bool {
        self.events
            .contains(0, |event| matches!(event, Event::Banned { peer, .. } if *peer == attacker))
    }

    /// Waits for a new block over the honest connection, and checks the connection.
    pub(super) async fn check_with_new_block(&self) {
        self.events.reaches_height(self.honest_events.tip().1.max(self.events.tip().1) + 1).await;
        self.check();
    }

    /// Checks that since the last check the honest connection never ended, neither node lowered the
    /// other's reputation, and nothing panicked.
    pub(super) fn check(&self) {
        let mut checked = self.checked.lock().unwrap();
        let ends = [(&self.events, self.honest.id()), (&self.honest_events, self.victim.id())];
        for ((events, other), checked) in ends.into_iter().zip(checked.iter_mut()) {
            let from = std::mem::replace(checked, events.count());
            let violations = events.collect(from, |event| {
                let is_violation = match event {
                    Event::Disconnected { peer, .. } | Event::Banned { peer, .. } => *peer == other,
                    Event::Reputation { peer, delta, .. } => *peer == other && *delta < 0,
                    Event::Stopped => true,
                    _ => false,
                };
                is_violation.then(|| event.clone())
            });
            assert!(violations.is_empty(), "{violations:#?}");
        }
        assert_no_panics();
    }

    /// Checks the honest connection a last time, and stops both nodes.
    pub(super) async fn finish(self) {
        self.check_with_new_block().await;
        for (node, events) in [(self.honest, self.honest_events), (self.victim, self.events)] {
            nodes::stop(node, &events).await;
        }
        assert_no_panics();
    }
}

/// The node's address over IPv4, even if it listens on IPv6.
pub(super) fn ipv4_address(node: &Node) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], node.address().unwrap().port()))
}
