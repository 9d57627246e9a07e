//! Nodes on loopback in this process, and logs of their events.

use crate::Node;
use crate::chain::{BlockId, ChainSpec, KeyPair};
use crate::net::{NodeBuilder, Workers, open_files};
use crate::proto::{
    Admission, BehaviorWrapper, Config, Event, EventSink, Input, Mining, NodeBehavior, NodeEvent,
    Output, State, Time, Timing,
};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::timeout;

/// The timeout for every step of a test: ten times what a busy machine needs.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// A duration that is longer than any test.
pub const NEVER: Duration = Duration::from_secs(3_600);
/// Timing in which no connection timeout expires during a test. So if a connection ends, the node
/// did not just wait, however slow the machine is.
pub const PATIENT: Timing = Timing {
    connect: NEVER,
    handshake: NEVER,
    frame: NEVER,
    stalled: NEVER,
    pong: NEVER,
    ..Timing::LAB
};
/// The hash rate of a miner in tests, in hashes per second.
pub(crate) const MINING_RATE: u64 = 20_000;

/// Returns the keys of node `number`.
pub fn keys(number: u32) -> KeyPair {
    KeyPair::from_seed(key_seed(number))
}

pub fn key_seed(number: u32) -> [u8; 32] {
    let mut seed = [9; 32];
    seed[..4].copy_from_slice(&number.to_le_bytes());
    seed
}

/// Returns the address that the node listens on.
pub fn address(node: &Node) -> SocketAddr {
    node.address().unwrap()
}

/// Stops a node. [`Node::stop`] fails if that takes longer than it promises.
pub async fn stop(node: Node, events: &EventLog) {
    node.stop().await.unwrap();
    events.ends().await;
}

/// Returns a node configuration for tests, with the given bootstrap peers and optional mining.
pub fn config(bootstrap: &[SocketAddr], mines: bool) -> Config {
    let mining = mines.then_some(Mining { tries_per_second: MINING_RATE });
    Config { bootstrap: bootstrap.to_vec(), mining, ..Config::default() }
}

/// A test environment: a chain specification, and the worker threads that its nodes share.
pub struct Lab {
    pub spec: Arc<ChainSpec>,
    workers: Workers,
}

impl Lab {
    /// Creates a test environment whose chain gets a block every 300 ms on average from one miner.
    pub fn new() -> Self {
        Self::on(ChainSpec::lab().with_miners(300, MINING_RATE), 2)
    }

    pub fn on(spec: ChainSpec, threads: usize) -> Self {
        open_files::raise(open_files::USUAL);
        Self { spec: Arc::new(spec), workers: Workers::new(threads) }
    }

    /// Configures a node that listens on a free port.
    pub fn node(&self, number: u32, config: Config) -> (NodeBuilder, EventLog) {
        let (sink, events) = EventLog::new();
        let builder = Node::builder(Arc::clone(&self.spec))
            .config(config)
            .keys(keys(number))
            .listen((Ipv4Addr::LOCALHOST, 0))
            .seed(number.into())
            .event_sink(number, sink)
            .workers(self.workers.clone());
        (builder, events)
    }

    pub async fn start(
        &self,
        number: u32,
        bootstrap: &[SocketAddr],
        mines: bool,
    ) -> (Node, EventLog) {
        self.start_with(number, config(bootstrap, mines)).await
    }

    pub async fn start_with(&self, number: u32, config: Config) -> (Node, EventLog) {
        let (builder, events) = self.node(number, config);
        (builder.spawn().await.unwrap(), events)
    }
}

/// A node behavior that replaces the node's [`Admission`] rules for inbound connections with fixed
/// ones.
struct FixedAdmission {
    state: State,
    admission: Admission,
}

impl NodeBehavior for FixedAdmission {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.state.start(now, out);
        out.push(Output::Admit(self.admission.clone()));
    }
    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        self.state.handle(now, input, out);
        out.retain(|output| !matches!(output, Output::Admit(_)));
    }
    fn next_deadline(&self) -> Time {
        self.state.next_deadline()
    }
    fn state(&self) -> &State {
        &self.state
    }
}

/// Returns a wrapper that makes a node accept connections by the given rules only.
pub fn with_admission(admission: Admission) -> BehaviorWrapper {
    Arc::new(move |state| Box::new(FixedAdmission { state, admission: admission.clone() }))
}

#[derive(Debug)]
pub struct LoggedEvent {
    /// When the event was logged, by one clock for all nodes.
    pub at: Instant,
    pub event: Event,
}

/// A log of all events of a node. Each new event, and the node's end, wakes the methods that wait.
#[derive(Clone)]
pub struct EventLog(watch::Receiver<Vec<LoggedEvent>>);

impl EventLog {
    pub fn new() -> (EventSink, Self) {
        let (sender, receiver) = watch::channel(Vec::new());
        let sink = move |event: NodeEvent| {
            sender.send_modify(|log: &mut Vec<LoggedEvent>| {
                log.push(LoggedEvent { at: Instant::now(), event: event.event })
            });
        };
        (Arc::new(sink), Self(receiver))
    }

    pub fn count(&self) -> usize {
        self.0.borrow().len()
    }

    pub fn read<T>(&self, read: impl FnOnce(&[LoggedEvent]) -> T) -> T {
        read(&self.0.borrow())
    }

    /// Filters and maps the events from number `from` on.
    pub fn collect<T>(&self, from: usize, map: impl FnMut(&Event) -> Option<T>) -> Vec<T> {
        self.read(|log| log[from..].iter().map(|logged| &logged.event).filter_map(map).collect())
    }

    /// Returns whether any logged event from index `from` on matches.
    pub fn contains(&self, from: usize, mut matches: impl FnMut(&Event) -> bool) -> bool {
        self.read(|log| log[from..].iter().any(|logged| matches(&logged.event)))
    }

    /// Waits until `find` returns a result for the whole log. Panics with `what` after [`TIMEOUT`].
    pub async fn wait_until<T>(
        &self,
        what: &str,
        mut find: impl FnMut(&[LoggedEvent]) -> Option<T>,
    ) -> T {
        let (mut receiver, mut found) = (self.0.clone(), None);
        let search = receiver.wait_for(|log| {
            found = find(log);
            found.is_some()
        });
        let failure = match timeout(TIMEOUT, search).await {
            Ok(Ok(_)) => None,
            Ok(Err(_)) => Some("before the node's end"),
            Err(_) => Some("in time"),
        };
        match (found, failure) {
            (Some(found), None) => found,
            (_, failure) => panic!(
                "{what} did not come {}; last events: {:#?}",
                failure.unwrap_or_default(),
                self.last()
            ),
        }
    }

    /// Waits until `find` returns a result for a past or future event.
    pub async fn find<T>(&self, what: &str, find: impl FnMut(&Event) -> Option<T>) -> T {
        self.find_after(0, what, find).await
    }

    /// Waits until `find` returns a result for an event at index `from` or later.
    pub async fn find_after<T>(
        &self,
        mut from: usize,
        what: &str,
        mut find: impl FnMut(&Event) -> Option<T>,
    ) -> T {
        self.wait_until(what, |log| {
            let found = log[from..].iter().find_map(|logged| find(&logged.event));
            from = log.len();
            found
        })
        .await
    }

    /// Waits for a past or future event that matches.
    pub async fn wait_for(&self, what: &str, matches: impl FnMut(&Event) -> bool) {
        self.wait_for_after(0, what, matches).await;
    }

    /// Waits for a matching event at index `from` or later.
    pub async fn wait_for_after(
        &self,
        from: usize,
        what: &str,
        mut matches: impl FnMut(&Event) -> bool,
    ) {
        self.find_after(from, what, |event| matches(event).then_some(())).await;
    }

    /// Waits for the node's first peer.
    pub async fn has_peer(&self) {
        self.wait_for("a peer", |event| matches!(event, Event::NewPeer { .. })).await;
    }

    /// Waits until the tip is or was at this height.
    pub async fn reaches_height(&self, height: u64) {
        let reached = |event: &Event| match event {
            Event::TipChanged { height: tip, .. } => *tip >= height,
            _ => false,
        };
        self.wait_for(&format!("height {height}"), reached).await;
    }

    /// Waits until this block is or was the tip.
    pub async fn reaches_tip(&self, id: BlockId) {
        self.wait_for(
            &format!("tip {id}"),
            |event| matches!(event, Event::TipChanged { id: tip, .. } if *tip == id),
        )
        .await;
    }

    /// Returns the node's latest tip and its height, according to the logged events.
    pub fn tip(&self) -> (BlockId, u64) {
        let tip = |logged: &LoggedEvent| match &logged.event {
            Event::TipChanged { id, height, .. } | Event::Started { tip: id, height, .. } => {
                Some((*id, *height))
            }
            _ => None,
        };
        self.read(|log| log.iter().rev().find_map(tip)).expect("the first event has a tip")
    }

    /// Returns the last few logged events.
    pub fn last(&self) -> Vec<Event> {
        self.read(|log| {
            log[log.len().saturating_sub(12)..].iter().map(|logged| logged.event.clone()).collect()
        })
    }

    /// Waits until no more events can come, and checks that the last one is [`Event::Stopped`].
    pub(crate) async fn ends(&self) {
        let mut receiver = self.0.clone();
        let end = async { while receiver.changed().await.is_ok() {} };
        timeout(TIMEOUT, end).await.expect("the event sink is still in use");
        assert_eq!(self.last().last(), Some(&Event::Stopped));
    }
}
