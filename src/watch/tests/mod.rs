//! Members and a dashboard as real nodes on loopback, each with the run of a session.

mod class;
#[cfg(feature = "rpc")]
mod hosts;
#[cfg(feature = "rpc")]
mod late;

use crate::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Command, Event, HostPeer, NodeEvent, Protocol, ProtocolContext, Time};
use rumormill_node::util::lock;
use rumormill_scenario::class::{Aggregator, Collector, Members, REQUEST, Reporter};
use rumormill_scenario::state::{Record, RunEvent, RunInfo};
use rumormill_scenario::values::PeerAddress;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// What a busy machine takes to connect some nodes.
const TIMEOUT: Duration = Duration::from_secs(90);

fn now() -> Time {
    rumormill_scenario::run::system_time()
}

type Received<T> = Arc<Mutex<Vec<T>>>;

fn aggregator() -> (Aggregator, Received<NodeEvent>, Received<RunEvent>) {
    let (events, controls) = (Received::default(), Received::default());
    let (event_sink, control_sink) = (Arc::clone(&events), Arc::clone(&controls));
    let output = move |line| match line {
        Record::Event(event) => lock(&event_sink).push(event),
        Record::Control { control, .. } => lock(&control_sink).push(control),
    };
    (Aggregator::new(output, 1, now), events, controls)
}

fn collector(aggregator: Aggregator) -> Collector {
    Collector::new(aggregator, Members::default(), "dashboard".to_owned())
}

async fn wait_until(what: &str, done: impl Fn() -> bool) {
    let poll = async {
        while !done() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(TIMEOUT, poll).await.unwrap_or_else(|_| panic!("not within {TIMEOUT:?}: {what}"));
}

/// The nodes whose start is among the events.
fn started(events: &Received<NodeEvent>) -> BTreeSet<NodeId> {
    lock(events)
        .iter()
        .filter_map(
            |event| if let Event::Started { id, .. } = event.event { Some(id) } else { None },
        )
        .collect()
}

/// A reporter that tells when it has decided on its first request, because it sends no refusal.
struct ObservedReporter {
    reporter: Reporter,
    is_asked: bool,
    has_decided: Arc<AtomicBool>,
}

fn observe(reporter: Reporter) -> (ObservedReporter, Arc<AtomicBool>) {
    let has_decided = Arc::default();
    (
        ObservedReporter { reporter, is_asked: false, has_decided: Arc::clone(&has_decided) },
        has_decided,
    )
}

impl Protocol for ObservedReporter {
    fn name(&self) -> &'static str {
        self.reporter.name()
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        self.reporter.on_start(cx);
    }

    fn on_peer_disconnected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.reporter.on_peer_disconnected(cx, peer);
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        self.reporter.on_message(cx, from, kind, data);
        self.is_asked |= kind == REQUEST;
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        self.reporter.on_timer(cx, timer);
        self.has_decided.store(self.is_asked, Ordering::Relaxed);
    }
}

/// Students only dial out, and their dashboard still shows everything.
#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_join_report_over_their_own_connection() {
    let (aggregator, events, controls) = aggregator();
    let dashboard =
        Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator));
    let dashboard = dashboard.spawn().await.unwrap();
    let mut students = Vec::new();
    for name in ["anna", "ben"] {
        let run = RunInfo { nodes: vec![name.to_owned()], start: now(), ..RunInfo::default() };
        let run = LiveRun::start(run, RunClock::default(), true).unwrap();
        let node = Node::builder(ChainSpec::lab())
            .bootstrap(dashboard.address())
            .event_sink(0, run.sink());
        students.push(node.protocol(Reporter::new(run, None, |_| {})).spawn().await.unwrap());
    }
    wait_until("both students report", || started(&events).len() >= 2).await;
    assert_eq!(started(&events), students.iter().map(|node| node.id()).collect());
    let text = format!("{:?}", lock(&controls));
    assert!(text.contains("\"anna\"") && text.contains("\"ben\""), "{text}");
    for student in students {
        student.stop().await.unwrap();
    }
    dashboard.stop().await.unwrap();
}

/// A given peer asks for the events before the host name of the dashboard leads to it.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_dashboard_joined_by_its_host_name_gets_the_events() {
    let (curious, curious_events, _) = aggregator();
    let (aggregator, events, _) = aggregator();
    let node = |aggregator| {
        Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator))
    };
    let (dashboard, curious) =
        (node(aggregator).spawn().await.unwrap(), node(curious).spawn().await.unwrap());
    let joined = PeerAddress {
        host: "localhost".to_owned(),
        port: dashboard.address().unwrap().port(),
        id: None,
    };
    let run = RunInfo { nodes: vec!["anna".to_owned()], start: now(), ..RunInfo::default() };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let student =
        Node::builder(ChainSpec::lab()).event_sink(0, run.sink()).bootstrap(curious.address());
    let (reporter, has_decided) = observe(Reporter::new(run, Some(joined.clone()), |_| {}));
    let student = student.protocol(reporter).spawn().await.unwrap();
    wait_until("the given peer asks", || has_decided.load(Ordering::Relaxed)).await;
    student.command(Command::ConnectHost(HostPeer {
        host: joined.host,
        port: joined.port,
        node: None,
    }));
    wait_until("the dashboard gets the events", || started(&events).contains(&student.id())).await;
    assert!(lock(&curious_events).is_empty());
    for node in [student, curious, dashboard] {
        node.stop().await.unwrap();
    }
}

/// Another node asks for the events first.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_joined_dashboard_gets_the_events() {
    let (curious, curious_events, _) = aggregator();
    let (aggregator, events, _) = aggregator();
    let node = |aggregator| {
        Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator))
    };
    let dashboard = node(aggregator).spawn().await.unwrap();
    let run = RunInfo { nodes: vec!["anna".to_owned()], start: now(), ..RunInfo::default() };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let student =
        Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).event_sink(0, run.sink());
    let (reporter, has_decided) = observe(Reporter::new(run, None, |_| {}));
    let student = student.protocol(reporter).spawn().await.unwrap();
    let curious = node(curious).bootstrap(student.address()).spawn().await.unwrap();
    wait_until("the other node asks", || has_decided.load(Ordering::Relaxed)).await;
    student.connect(dashboard.address().unwrap()).await.unwrap();
    wait_until("the dashboard gets the events", || started(&events).contains(&student.id())).await;
    assert!(lock(&curious_events).is_empty());
    for node in [student, curious, dashboard] {
        node.stop().await.unwrap();
    }
}
