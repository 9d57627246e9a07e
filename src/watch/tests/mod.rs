use super::members::MAX_MEMBERS;
mod class;

use super::*;
use crate::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::proto::{Command, Event, HostPeer};
use rumormill_scenario::PeerAddress;
use rumormill_scenario::class::Reporter;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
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

fn server(name: &str) -> SourceName {
    SourceName::Server(name.to_owned())
}

fn collector(aggregator: Aggregator) -> Collector {
    Collector::new(aggregator, Members::default(), "dashboard".to_owned())
}

#[test]
fn nodes_of_all_sources_get_numbers_and_names() {
    let (aggregator, events, controls) = aggregator();
    aggregator.add(&server("one:8080"));
    let run = |name: &str| RunInfo { nodes: vec![name.to_owned(), "second\u{1b}[2J".to_owned()], ..RunInfo::default() };
    aggregator.on_line(&server("one:8080"), run("alice").to_json().get());
    aggregator.on_line(&server("two:8080"), run("bob").to_json().get());
    for (source, node) in [("one:8080", 0), ("two:8080", 0), ("one:8080", 1)] {
        // Its clock is an hour ahead.
        let event = NodeEvent { at: Time(now().0 + 3_600_000_000), node, event: Event::Stopped };
        aggregator.on_line(&server(source), Record::Event(event).to_json(Time(0)).get());
    }
    aggregator.on_line(&server("two:8080"), "no JSON");
    let received = std::mem::take(&mut *lock(&events));
    assert_eq!(received.iter().map(|event| event.node).collect::<Vec<_>>(), [1, 2, 3]);
    assert!(received.iter().all(|event| event.at <= now()), "a wrong clock is corrected");
    let names: Vec<_> = lock(&controls).iter().map(|control| format!("{control:?}")).collect();
    assert!(names.iter().any(|name| name.contains("node: 1, name: \"alice\"")), "{names:?}");
    aggregator.on_line(&server("three:8080"), run("alice").to_json().get());
    aggregator.add(&server("three:8080"));
    assert!(matches!(&lock(&controls)[..], [.., RunEvent::Named { node: 4, name }] if name == "alice three:8080"));
    assert!(!names.concat().contains('\u{1b}') && !names.concat().contains("\\u{1b}"), "{names:?}");
    assert_eq!(aggregator.find(2), Some((server("two:8080"), 0)));
    aggregator.on_lost(&server("one:8080"), "gone");
    assert!(matches!(&lock(&controls)[..], [.., RunEvent::Down { node: 1, .. }, RunEvent::Down { node: 3, .. }]));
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

#[test]
fn member_cannot_claim_all_places() {
    let (aggregator, events, _) = aggregator();
    let [greedy, later] = [1, 2].map(|byte| SourceName::Member(NodeId([byte; 32])));
    for node in 0..70_000 {
        aggregator.on_line(&greedy, Record::Event(NodeEvent { at: now(), node, event: Event::Stopped }).to_json(Time(0)).get());
    }
    aggregator.on_line(&later, Record::Event(NodeEvent { at: now(), node: 0, event: Event::Stopped }).to_json(Time(0)).get());
    let received = std::mem::take(&mut *lock(&events));
    assert_eq!(received.iter().map(|event| event.node).collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn new_members_take_the_places_of_those_that_left() {
    let (members, id) = (Members::default(), |n: u16| NodeId([&n.to_le_bytes()[..], &[7; 30]].concat().try_into().unwrap()));
    members.reserve(id(0), "dashboard");
    let all = 1..u16::try_from(MAX_MEMBERS).unwrap();
    assert!(all.clone().all(|n| members.join(id(n), "").is_some()));
    assert!(!members.has_room() && members.replace(&id(1_000)).is_none() && members.join(id(1_000), "late").is_none());
    assert!(members.leave(&id(7)) && members.leave(&id(3)));
    members.join(id(7), "");
    assert_eq!((members.replace(&id(7)), members.replace(&id(1_000))), (None, Some(id(3))));
    assert_eq!(members.join(id(1_000), "late").as_deref(), Some("late"));
    assert!(!members.has_room() && members.contains(&id(0)), "the dashboard keeps its place");

    let (aggregator, _, controls) = aggregator();
    let [gone, new] = [3, 1_000].map(|n| SourceName::Member(id(n)));
    let number = aggregator.node(&gone, 0);
    aggregator.replace(&gone, new.clone());
    aggregator.on_header(&new, RunInfo { nodes: vec!["late".to_owned()], ..RunInfo::default() });
    assert_eq!(aggregator.node(&new, 0), number);
    assert!(matches!(lock(&controls).last(), Some(RunEvent::Named { name, .. }) if name == "late"));
}

#[test]
fn event_of_any_time_is_shown() {
    let (aggregator, events, _) = aggregator();
    let member = SourceName::Member(NodeId([1; 32]));
    for at in [0, i64::MAX as u64 + 1, u64::MAX] {
        aggregator
            .on_line(&member, Record::Event(NodeEvent { at: Time(at), node: 0, event: Event::Stopped }).to_json(Time(0)).get());
    }
    let received = std::mem::take(&mut *lock(&events));
    assert!(received.len() == 3 && received.iter().all(|event| event.at <= now()), "{received:?}");
}

#[test]
fn only_members_are_named_by_their_short_id() {
    let (aggregator, _, controls) = aggregator();
    let run = RunInfo { nodes: vec!["alice".to_owned()], ..RunInfo::default() };
    // A path can have as many characters as an id.
    let path = "/".repeat(64);
    for source in [server("one:8080"), server(&path), SourceName::Member(NodeId([0xab; 32]))] {
        aggregator.on_line(&source, run.to_json().get());
        aggregator.add(&source);
    }
    let names = lock(&controls).iter().map(|control| format!("{control:?}")).collect::<Vec<_>>().join("\n");
    assert!(names.contains(&format!("\"alice {path}\"")) && names.contains("\"alice abababab\""), "{names}");
}

static CLOCK: AtomicU64 = AtomicU64::new(0);

#[test]
fn events_are_current_again_after_a_clock_was_changed() {
    const HOUR: u64 = 3_600_000_000;
    let (events, source) = (Received::default(), server("one:8080"));
    let sink = Arc::clone(&events);
    let output = move |line| {
        if let Record::Event(event) = line {
            lock(&sink).push(event)
        }
    };
    let aggregator = Aggregator::new(output, 0, || Time(CLOCK.load(Ordering::Relaxed)));
    // The clock of this machine is set forward, and then that of the node.
    for (own, other) in [(0, 0), (HOUR, 0), (HOUR, HOUR), (HOUR, 5 * HOUR)] {
        for second in 0..30 {
            let since = 10 * HOUR + second * 1_000_000;
            CLOCK.store(own + since, Ordering::Relaxed);
            let event = NodeEvent { at: Time(other + since), node: 0, event: Event::Stopped };
            aggregator.on_line(&source, Record::Event(event).to_json(Time(0)).get());
        }
        let last = lock(&events).last().unwrap().at;
        assert_eq!(last, Time(CLOCK.load(Ordering::Relaxed)), "{own} {other}");
    }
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
