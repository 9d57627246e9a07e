//! Members and a dashboard as real nodes on loopback, each with the run of a session.

mod class;

use crate::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::proto::{Command, Event, HostPeer, NodeEvent, Time};
use rumormill_node::util::lock;
use rumormill_scenario::PeerAddress;
use rumormill_scenario::class::{Aggregator, Collector, Members, Reporter};
use rumormill_scenario::state::{Record, RunEvent, RunInfo};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

fn now() -> Time {
    rumormill_scenario::system_time()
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

/// Students only dial out, and their dashboard still shows everything.
#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_join_report_over_their_own_connection() {
    let (aggregator, events, controls) = aggregator();
    let dashboard = Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator));
    let dashboard = dashboard.spawn().await.unwrap();
    let mut students = Vec::new();
    for name in ["anna", "ben"] {
        let run = RunInfo { nodes: vec![name.to_owned()], start: now(), ..RunInfo::default() };
        let run = LiveRun::start(run, RunClock::default(), true).unwrap();
        let node = Node::builder(ChainSpec::lab()).bootstrap(dashboard.address()).event_sink(0, run.sink());
        students.push(node.protocol(Reporter::new(run, None, |_| {})).spawn().await.unwrap());
    }
    let mut started = BTreeSet::new();
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while started.len() < 2 && std::time::Instant::now() < deadline {
        let received = std::mem::take(&mut *lock(&events));
        started.extend(
            received.iter().filter_map(|event| if let Event::Started { id, .. } = event.event { Some(id) } else { None }),
        );
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(started, students.iter().map(|node| node.id()).collect());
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
    let node = |aggregator| Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator));
    let (dashboard, curious) = (node(aggregator).spawn().await.unwrap(), node(curious).spawn().await.unwrap());
    let joined = PeerAddress { host: "localhost".to_owned(), port: dashboard.address().unwrap().port(), id: None };
    let run = RunInfo { nodes: vec!["anna".to_owned()], start: now(), ..RunInfo::default() };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let student = Node::builder(ChainSpec::lab()).event_sink(0, run.sink()).bootstrap(curious.address());
    let student = student.protocol(Reporter::new(run, Some(joined.clone()), |_| {})).spawn().await.unwrap();
    // Longer than it takes to answer a request.
    while student.peers().await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(600)).await;
    }
    student.command(Command::ConnectHost(HostPeer { host: joined.host, port: joined.port, node: None }));
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while lock(&events).is_empty() && std::time::Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(!lock(&events).is_empty());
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
    let node = |aggregator| Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).protocol(collector(aggregator));
    let dashboard = node(aggregator).spawn().await.unwrap();
    let run = RunInfo { nodes: vec!["anna".to_owned()], start: now(), ..RunInfo::default() };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let student = Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).event_sink(0, run.sink());
    let student = student.protocol(Reporter::new(run, None, |_| {})).spawn().await.unwrap();
    let curious = node(curious).bootstrap(student.address()).spawn().await.unwrap();
    while !student.peers().await.unwrap().contains(&curious.id()) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    student.connect(dashboard.address().unwrap()).await.unwrap();
    let mut received = Vec::new();
    let started = |received: &[NodeEvent]| {
        received.iter().any(|event| matches!(event.event, Event::Started { id, .. } if id == student.id()))
    };
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while !started(&received) && std::time::Instant::now() < deadline {
        received.append(&mut lock(&events));
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(started(&received));
    assert!(lock(&curious_events).is_empty());
    for node in [student, curious, dashboard] {
        node.stop().await.unwrap();
    }
}
