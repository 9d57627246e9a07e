use super::faults::FaultScheduler;
use super::listener::RunListener;
use super::runner::{SIMULATION_SLICE, SavePreset, ScenarioRunner};
use super::settings::RunSettings;
use crate::measure::{ExpectationChecker, Outcome};
use crate::preset::{EngineKind, Fault, Plan};
use crate::report::{Report, format_expectation};
use crate::run::{
    NodeAction, NodeFactory, SimulationBackend, SocketBackend, node_keys, system_time,
};
use crate::state::RunEvent;
use crate::state::control::{HostCommand, NodeRequest, PlaybackRequest, RunRequest, UndoTarget};
use crate::state::model::Verdict;
use crate::values::{LinkChange, Selection, Speed};
use crate::{Backend, Preset, RunResult, Scenario};
use rumormill_node::net::Workers;
use rumormill_node::proto::{Event, EventSink, NodeEvent, ProtocolFactories, Time};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};
use std::time::Duration;

mod actions;
mod attackers;
mod conversations;
mod edits;
mod free_play;
mod lasting;
mod links;
mod message_limits;
mod misbehavior;
mod network;
mod payments;
mod plan;
mod play;
mod repeat;
mod sabotage;
mod save;
mod slow_start;
mod steps;
mod story;
mod variation;

/// Four nodes in a ring, with a partition and a kill that both end.
pub(crate) const SMALL: &str = r#"
title = "Small"
about = "For tests."
seed = 7
duration = "40s"

[nodes]
count = 4
mining = { nodes = "all", tries_per_second = 100, block_time = "1s" }

[topology]
kind = "ring"

[links]
latency = "20ms"
jitter = "10ms"
loss = "1%"

[traffic]
transactions_per_second = 5

[[timeline]]
at = "5s"
fault = { partition = [["n0..n1"], ["n2..n3"]], for = "5s" }

[[timeline]]
at = "12s"
fault = { kill = "n2", for = "3s" }

[[expect]]
what = "same-tip"
by = "40s"

[[expect]]
what = "height"
at_least = 5
by = "40s"

[[expect]]
what = "bans"
at_most = 0
"#;

/// [`SMALL`] without traffic, faults and expectations.
fn quiet() -> String {
    SMALL.split_once("[traffic]").unwrap().0.to_owned()
}

#[derive(Default)]
struct RecordingListener {
    controls: Mutex<Vec<RunEvent>>,
    max_lag: Mutex<Duration>,
}

impl RunListener for RecordingListener {
    fn control(&self, _: Time, control: RunEvent) {
        self.controls.lock().unwrap().push(control);
    }

    fn set_time(&self, _: Time, lag: Duration) {
        let mut max_lag = self.max_lag.lock().unwrap();
        *max_lag = lag.max(*max_lag);
    }
}

/// The numbers of expectations that are met, missed and pending.
fn counts(outcome: &Outcome) -> (usize, usize, usize) {
    (outcome.count(Verdict::Met), outcome.count(Verdict::Missed), outcome.count(Verdict::Pending))
}

impl RecordingListener {
    fn notices(&self) -> Vec<String> {
        let controls = self.controls.lock().unwrap();
        let notice = |control: &RunEvent| {
            if let RunEvent::Notice { text } = control { Some(text.clone()) } else { None }
        };
        controls.iter().filter_map(notice).collect()
    }
}

pub(crate) struct Run {
    pub outcome: Outcome,
    pub checker: ExpectationChecker,
    faults: FaultScheduler,
    events: Vec<NodeEvent>,
    observer: Arc<RecordingListener>,
}

pub(crate) fn run(
    backend: &mut dyn Backend,
    plan: &Plan,
    speed: Speed,
    commands: Vec<HostCommand>,
) -> Run {
    let (observer, events) =
        (Arc::new(RecordingListener::default()), Arc::new(Mutex::new(Vec::new())));
    let sink: EventSink = {
        let events = events.clone();
        Arc::new(move |event| events.lock().unwrap().push(event))
    };
    let settings = RunSettings { duration: plan.duration, speed, ..RunSettings::default() };
    let (sender, receiver) = channel();
    for command in commands {
        sender.send(command).unwrap();
    }
    let save: SavePreset = Box::new(|_, _| Ok("saved".to_owned()));
    let runner = Scenario::new(backend, plan)
        .settings(settings)
        .sink(sink)
        .listener(observer.clone())
        .on_save(save)
        .into_runner();
    let RunResult { outcome, checker, faults } = runner.serve(&receiver, &AtomicBool::new(false));
    backend.stop();
    let events = std::mem::take(&mut *events.lock().unwrap());
    Run { outcome, checker, faults, events, observer }
}

pub(crate) fn simulate(text: &str, seed: u64, speed: Speed, commands: Vec<HostCommand>) -> Run {
    let preset = Preset::parse("small", text).unwrap_or_else(|error| panic!("{error}"));
    let preset = Preset { seed, ..preset };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    run(&mut backend, &Plan::new(&preset), speed, commands)
}

#[test]
fn history_depends_on_the_seed_but_not_on_the_speed() {
    let one = simulate(SMALL, 7, Speed::FULL, Vec::new());
    assert!(one.outcome.has_verdict && counts(&one.outcome) == (3, 0, 0), "{:?}", one.outcome);
    let again = simulate(SMALL, 7, Speed::FULL, Vec::new());
    assert_eq!(one.outcome.trace_hash, again.outcome.trace_hash);
    assert_eq!(one.outcome.lines, again.outcome.lines);
    assert!(one.events == again.events, "the events differ");
    // Slower, in many small steps, with a pause and single steps.
    let commands = vec![
        HostCommand::Playback(PlaybackRequest::TogglePause),
        HostCommand::Playback(PlaybackRequest::Step),
        HostCommand::Playback(PlaybackRequest::Step),
        HostCommand::Playback(PlaybackRequest::TogglePause),
        HostCommand::Playback(PlaybackRequest::Speed(10_000)),
    ];
    let paced = simulate(SMALL, 7, "50x".parse().unwrap(), commands);
    assert_eq!(one.outcome.trace_hash, paced.outcome.trace_hash);
    assert_eq!(one.outcome.lines, paced.outcome.lines);
    let reports = expectation_reports(&one);
    assert!(
        reports.len() > 20
            && reports == expectation_reports(&again)
            && reports == expectation_reports(&paced)
    );
    let other = simulate(SMALL, 8, Speed::FULL, Vec::new());
    assert_ne!(one.outcome.trace_hash, other.outcome.trace_hash);
}

#[test]
fn events_that_nobody_reads_are_counted_as_if_somebody_did() {
    let text = format!(
        "measure_from = \"6s\"\n{SMALL}\n[[timeline]]\nat = \"20s\"\nfault = {{ restart = \"n3\" \
         }}\n"
    );
    let read = simulate(&text, 7, Speed::FULL, Vec::new());
    let preset = Preset { seed: 7, ..Preset::parse("small", &text).unwrap() };
    let (plan, mut backend) =
        (Plan::new(&preset), SimulationBackend::new(&NodeFactory::new(&preset, None)));
    let settings = RunSettings { duration: plan.duration, ..RunSettings::default() };
    let RunResult { outcome, checker, .. } =
        Scenario::new(&mut backend, &plan).settings(settings).run();
    assert_eq!(
        (outcome.trace_hash, &outcome.lines),
        (read.outcome.trace_hash, &read.outcome.lines)
    );
    let (facts, expected) = (checker.facts(), read.checker.facts());
    assert_eq!(facts.event_counts(), expected.event_counts());
    assert_eq!(facts.round_trips(), expected.round_trips());
    assert!(facts.event_counts()["round-trip"] > 100 && facts.round_trips().len() >= 8);
    let reported =
        read.events.iter().filter(|event| matches!(event.event, Event::RoundTrip { .. })).count()
            as u64;
    assert_eq!(facts.round_trips().values().map(|times| times.count).sum::<u64>(), reported);
}

/// A page pauses after the first turn that reaches the moment of its link.
#[test]
fn turn_that_ends_at_the_time_of_a_fault_has_applied_it() {
    let moment = Duration::from_secs(5);
    for seed in 0..10 {
        let preset = Preset { seed, ..Preset::parse("small", SMALL).unwrap() };
        let (plan, mut backend) =
            (Plan::new(&preset), SimulationBackend::new(&NodeFactory::new(&preset, None)));
        let start = backend.start_time();
        // As on a busy machine, each of the last events uses up the real time of a turn.
        let slow: EventSink = Arc::new(move |event: NodeEvent| {
            if moment
                .checked_sub(event.at.since(start))
                .is_some_and(|left| left < Duration::from_millis(10))
            {
                std::thread::sleep(SIMULATION_SLICE);
            }
        });
        let settings = RunSettings { duration: plan.duration, ..RunSettings::default() };
        let mut runner =
            Scenario::new(&mut backend, &plan).settings(settings).sink(slow).into_runner();
        runner.start();
        while runner.cluster.now().since(start) < moment {
            runner.turn();
        }
        assert!(runner.cluster.faults.has_scripted_faults(), "seed {seed}");
    }
}

/// The reports of the expectations without repetitions.
fn expectation_reports(run: &Run) -> Vec<RunEvent> {
    let controls = run.observer.controls.lock().unwrap();
    let mut lines: Vec<_> = controls
        .iter()
        .filter(|control| matches!(control, RunEvent::Expectations { .. }))
        .cloned()
        .collect();
    lines.dedup();
    lines
}

fn check_lasting_partition(seeds: std::ops::Range<u64>) {
    // Long before the deadline, and so late that often no node finds a block after it.
    for at in ["5s", "39900ms"] {
        let text = SMALL
            .replace(r#"at = "5s""#, &format!("at = \"{at}\""))
            .replace(r#", for = "5s" }"#, " }");
        for seed in seeds.clone() {
            let line = &simulate(&text, seed, Speed::FULL, Vec::new()).outcome.lines[0];
            assert_eq!(
                (line.text.as_str(), line.verdict),
                ("all nodes have the same tip by 40s", Verdict::Missed),
                "{at}, {seed}"
            );
        }
    }
}

#[test]
fn lasting_partition_misses_same_tip() {
    check_lasting_partition(0..2);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn lasting_partition_misses_same_tip_with_every_seed() {
    check_lasting_partition(2..20);
}

fn check_healed_partition(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let line = &simulate(SMALL, seed, Speed::FULL, Vec::new()).outcome.lines[0];
        assert_eq!(line.verdict, Verdict::Met, "seed {seed}: {}", line.measured);
    }
}

#[test]
fn healed_partition_meets_same_tip() {
    check_healed_partition(0..2);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn healed_partition_meets_same_tip_with_every_seed() {
    check_healed_partition(2..20);
}

#[test]
fn traffic_continues_after_the_verdict() {
    let text = SMALL.split_once("[[timeline]]").unwrap().0.replace("\"40s\"", "\"10s\"");
    let preset = Preset::parse("small", &text).unwrap();
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let start = backend.start_time();
    let (shutdown, submitted) =
        (Arc::new(AtomicBool::new(false)), Arc::new(Mutex::new(Vec::new())));
    let sink: EventSink = {
        let (shutdown, submitted) = (shutdown.clone(), submitted.clone());
        Arc::new(move |event: NodeEvent| {
            let at = event.at.since(start);
            if matches!(event.event, Event::TransactionAccepted { from: None, .. }) {
                submitted.lock().unwrap().push(at);
            }
            shutdown.fetch_or(at > Duration::from_secs(30), Ordering::AcqRel);
        })
    };
    // On the dashboard, a run continues after its verdict.
    let settings =
        RunSettings { duration: plan.duration, end_after_verdict: false, ..RunSettings::default() };
    let observer = Arc::<RecordingListener>::default();
    let RunResult { outcome, .. } = Scenario::new(&mut backend, &plan)
        .settings(settings)
        .sink(sink)
        .listener(observer)
        .run_until(&shutdown);
    assert!(outcome.has_verdict);
    let late = submitted.lock().unwrap().iter().filter(|at| **at > Duration::from_secs(15)).count();
    assert!((50..100).contains(&late), "{late} transfers in 15 s, at 5 per second");
}

#[test]
fn without_expectations_all_running_honest_nodes_must_agree() {
    let (head, _) = SMALL.split_once("[[timeline]]").unwrap();
    let text = head
        .replace("count = 4\n", "count = 6\nstarts = \"n0..n4\"\n")
        .replace("\"40s\"", "\"15s\"")
        + r#"
[[adversary]]
nodes = "n4"
behavior = "selfish-mining"

[[timeline]]
at = "3s"
fault = { kill = "n3" }

[[timeline]]
at = "4s"
fault = { leave = "n2" }
"#;
    let run = simulate(&text, 7, Speed::FULL, Vec::new());
    let tips = &run.outcome.tips;
    assert!(
        tips.is_agreed_at(1) && tips.groups[0].2.len() == 2 && !run.outcome.has_failed(),
        "{tips}"
    );
    assert!(
        run.outcome.elapsed < Duration::from_secs(18),
        "it must not wait for nodes that are down: {:?}",
        run.outcome.elapsed
    );
}

#[test]
fn memory_is_measured_in_a_short_run() {
    if crate::measure::resident_memory("self").is_none() {
        println!("skipped part: this system doesn't tell the memory");
        return;
    }
    let text = r#"
title = "Short"
about = "For tests."
seed = 1
duration = "1s"
[nodes]
count = 1
[topology]
kind = "line"
[[expect]]
what = "memory"
at_most = "100 GB"
[[expect]]
what = "memory"
at_most = "100 GB"
from = "500ms"
"#;
    let run = simulate(text, 1, Speed::FULL, Vec::new());
    assert_eq!(counts(&run.outcome), (2, 0, 0), "{:?}", run.outcome.lines);
}

#[test]
fn overloaded_run_reports_its_lag() {
    let lag = |speed: &str| {
        *simulate(SMALL, 7, speed.parse().unwrap(), Vec::new()).observer.max_lag.lock().unwrap()
    };
    // No machine simulates 40 s in 4 ms.
    assert!(lag("10000x") > Duration::from_millis(1));
    assert_eq!(lag("max"), Duration::ZERO);
}

#[test]
fn missed_expectation_is_reported_with_its_measured_value() {
    let text = SMALL.replace("at_least = 5\nby", "at_least = 500\nby");
    let run = simulate(&text, 7, Speed::FULL, Vec::new());
    assert_eq!(counts(&run.outcome), (2, 1, 0));
    assert!(run.outcome.has_failed());
    assert_eq!(run.outcome.lines[1].verdict, Verdict::Missed);
    let line = format_expectation(&run.outcome.lines[1]);
    assert!(line.starts_with("MISSED: the height of all nodes is at least 500 by 40s ("), "{line}");
}

#[test]
fn peer_commands_connect_ban_and_unban() {
    let id = |node| node_keys(7, node).node_id().to_string();
    let commands = vec![
        HostCommand::Node(0, NodeRequest::Connect { address: "n2".into() }),
        HostCommand::Node(0, NodeRequest::Connect { address: "nowhere".into() }),
        HostCommand::Node(
            1,
            NodeRequest::Ban {
                id: id(0),
                name: "n0".into(),
                duration: Some(Duration::from_secs(3_600)),
            },
        ),
        HostCommand::Node(2, NodeRequest::Ban { id: id(1), name: "n1".into(), duration: None }),
        HostCommand::Node(2, NodeRequest::Unban { id: id(1), name: "n1".into() }),
        HostCommand::Node(3, NodeRequest::Disconnect { id: id(2), name: "n2".into() }),
    ];
    let run = simulate(SMALL, 7, Speed::FULL, commands);
    let notices = run.observer.notices();
    assert!(
        notices[0].starts_with("n0 connects to ") && notices[1].starts_with("\"nowhere\": "),
        "{notices:?}"
    );
    assert_eq!(
        notices[2..6],
        ["n1 bans n0", "n2 bans n1", "n2 unbans n1", "n3 disconnects from n2"]
    );
    let events = &run.events;
    let peers = |node: u32, with: u32| {
        events.iter().fold(0, |count, event| match &event.event {
            Event::NewPeer { peer, .. } if event.node == node && peer.to_string() == id(with) => {
                count + 1
            }
            _ => count,
        })
    };
    assert!(peers(0, 2) > 0, "the ring does not link them, but the command did");
    assert_eq!((peers(0, 1), peers(1, 0)), (0, 0), "they were banned before they connected");
    assert!(peers(2, 1) > 0, "the ban is over");
    let bans = events.iter().filter(|event| matches!(event.event, Event::Banned { .. })).count();
    let ended = events.iter().filter(|event| matches!(event.event, Event::Unbanned { .. })).count();
    assert_eq!((bans, ended), (2, 1));
}

#[test]
fn fault_without_effect_is_listed_while_active() {
    // While a manual partition is active, neither a cut across it nor the same partition of the
    // timeline changes anything.
    let commands = vec![
        HostCommand::inject(Fault::separate([0, 1]), None),
        HostCommand::inject(
            Fault::link(1, Some(2), LinkChange::cut()),
            Some(Duration::from_secs(2)),
        ),
    ];
    let run = simulate(SMALL, 7, Speed::FULL, commands);
    let controls = run.observer.controls.lock().unwrap();
    let mut lists: Vec<Vec<u32>> = (controls.iter())
        .filter_map(|control| match control {
            RunEvent::Faults { faults } => Some(faults.iter().map(|fault| fault.number).collect()),
            _ => None,
        })
        .collect();
    lists.dedup();
    assert_eq!(lists[..6], [vec![], vec![1], vec![1, 2], vec![1], vec![1, 3], vec![1]]);
}

#[test]
fn faults_apply_to_manually_connected_links() {
    // The ring does not link n0 to n2.
    let connects = |commands| {
        let text = SMALL.split_once("[[timeline]]").unwrap().0.to_owned();
        let run = simulate(&text, 7, Speed::FULL, commands);
        let id = node_keys(7, 2).node_id();
        let is_connected = |event: &NodeEvent| {
            event.node == 0 && matches!(event.event, Event::NewPeer { peer, .. } if peer == id)
        };
        (run.events.iter().any(is_connected), run)
    };
    let connect = || HostCommand::Node(0, NodeRequest::Connect { address: "n2".into() });
    let (is_connected, run) = connects(vec![connect()]);
    assert!(is_connected);
    let mut faults = run.faults;
    let cut = Fault::Link {
        from: Selection::of_nodes([0]),
        to: Selection::of_nodes([2]),
        one_way: false,
        change: LinkChange { cut: Some(true), ..Default::default() },
    };
    assert!(
        faults.inject(Duration::from_secs(40), cut, None).is_ok(),
        "the scheduler knows the link"
    );
    let (is_connected, _) =
        connects(vec![connect(), HostCommand::inject(Fault::separate([0]), None)]);
    assert!(!is_connected, "the partition leaks");
}

#[test]
fn commands_are_carried_out_or_rejected() {
    let commands = vec![
        HostCommand::inject(Fault::Kill(3.into()), None),
        HostCommand::inject(Fault::Kill(3.into()), None),
        HostCommand::inject(Fault::separate([0]), Some(Duration::from_secs(20))),
        HostCommand::inject(Fault::link(1, Some(2), LinkChange::loss(200_000)), None),
        HostCommand::inject(Fault::link(1, Some(3), LinkChange::cut()), None),
        HostCommand::Undo(UndoTarget::Fault(Some(3))),
        HostCommand::Node(0, NodeRequest::Unban { id: "zz".into(), name: "zz".into() }),
        HostCommand::Playback(PlaybackRequest::Step),
        HostCommand::Run(RunRequest::SavePreset(None)),
    ];
    let run = simulate(SMALL, 7, Speed::FULL, commands);
    assert_eq!(
        run.observer.notices(),
        [
            "fault #1: kill n3",
            "n3 is down already: restart it first",
            "fault #2: partition n0 | rest for 20s",
            "fault #3: loss 20% n1 <-> n2",
            "no link goes from n1 to n3: choose two nodes that are linked",
            "undid fault #3: loss 20% n1 <-> n2",
            "no peer has this id",
            "pause the run first",
            "saved",
            "fault #4: partition n0..n1 | n2..n3 for 5s",
            "fault #4 ended: partition n0..n1 | n2..n3",
            "fault #5: kill n2 for 3s",
            "fault #5 ended: kill n2",
            "fault #2 ended: partition n0 | rest",
        ]
    );
    let heights: Vec<u64> = run.checker.facts().heights().collect();
    assert_eq!(heights[3], 0, "n3 was killed before its first block");
    assert!(heights[..3].iter().all(|height| *height > 0), "{heights:?}");
    assert!(heights[0] + 4 > heights[1], "n0 switched to the others' branch: {heights:?}");
    assert_eq!(run.faults.manual_faults().len(), 4);
    assert!(
        run.observer
            .controls
            .lock()
            .unwrap()
            .iter()
            .any(|control| matches!(control, RunEvent::Down { node: 3, .. }))
    );
}

#[test]
fn commands_about_other_peers_need_a_running_node_and_are_not_saved() {
    let connect =
        |node| HostCommand::Node(node, NodeRequest::Connect { address: "127.0.0.1:9".into() });
    let kill = HostCommand::inject(Fault::Kill(1.into()), None);
    let commands = vec![
        connect(0),
        HostCommand::Run(RunRequest::SavePreset(None)),
        kill,
        connect(1),
        HostCommand::Run(RunRequest::SavePreset(None)),
    ];
    let notices = simulate(SMALL, 7, Speed::FULL, commands).observer.notices();
    assert_eq!(
        notices[1],
        "nothing to save: a preset cannot contain the commands about peers outside the cluster"
    );
    assert_eq!(notices[3], "n1 is down already: restart it first");
    assert_eq!(notices[4], "saved; without the commands about peers outside the cluster");
}

#[test]
fn nodes_catch_up_with_a_preloaded_chain() {
    let text = r#"
title = "Late"
about = "For tests."
seed = 3
duration = "30s"
[nodes]
count = 3
mining = { nodes = "n0", tries_per_second = 100, block_time = "1s" }
[chain]
blocks = 300
nodes = "n0..n1"
[topology]
kind = "line"
[[expect]]
what = "height"
at_least = 300
by = "20s"
[[expect]]
what = "synced"
by = "20s"
"#;
    let run = simulate(text, 3, Speed::FULL, Vec::new());
    assert_eq!(counts(&run.outcome), (2, 0, 0), "{:?}", run.outcome.lines);
}

#[test]
fn preset_runs_on_real_sockets() {
    let text = SMALL
        .replace("40s", "12s")
        .replace("\"5s\"", "\"1s\"")
        .replace("at = \"12s\"", "at = \"3s\"")
        .replace("\"3s\" }", "\"1s\" }");
    let text = text.replace("at_least = 5\n", "at_least = 1\n");
    let preset = Preset::parse("small", &text).unwrap_or_else(|error| panic!("{error}"));
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let mut backend = SocketBackend::in_process(
        &preset,
        ProtocolFactories::default(),
        Workers::new(2),
        runtime.handle().clone(),
    );
    let commands = vec![
        HostCommand::inject(Fault::Kill(0.into()), Some(Duration::from_secs(1))),
        HostCommand::inject(Fault::separate([1]), Some(Duration::from_secs(1))),
        HostCommand::Playback(PlaybackRequest::TogglePause),
    ];
    let plan = Plan::new(&preset);
    let run = run(&mut backend, &plan, Speed::REAL, commands);
    assert_eq!(counts(&run.outcome), (3, 0, 0), "{:?}", run.outcome);
    assert_eq!(run.outcome.trace_hash, None);
    assert!(run.observer.notices()[2].starts_with("only with --engine simulation"));
    // n0 was killed manually, n2 by the timeline.
    let is_start = |event: &&NodeEvent| matches!(event.event, Event::Started { .. });
    let starts =
        |node| run.events.iter().filter(is_start).filter(|event| event.node == node).count();
    assert_eq!([starts(0), starts(1), starts(2)], [2, 1, 2]);
    let report =
        Report { preset: &preset, plan: &plan, outcome: &run.outcome, facts: run.checker.facts() };
    let links = report.data().links;
    assert!(!links.is_empty());
    for link in links {
        // The measured time cannot be less than the configured one.
        assert_eq!(link.rtt_configured_us, 40_000);
        assert!(link.rtt_measured_us.least >= 40_000, "{link:?}");
    }
}

#[test]
fn mean_block_interval_equals_the_block_time() {
    let text = "title = \"T\"\nabout = \"A\"\nseed = 3\nengine = \"simulation\"\n[nodes]\ncount = \
                1\nmining = { nodes = \"all\", block_time = \"1s\", tries_per_second = 100 \
                }\n[topology]\nkind = \"line\"\n";
    let preset = Preset::parse("interval", text).unwrap();
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    backend.control(0, NodeAction::Start).unwrap();
    let mut height = |until: u64| {
        assert!(backend.run_until(Duration::from_secs(until), &mut || true));
        backend.simulation().node(0).unwrap().ledger().tip().height
    };
    let (first, last) = (height(100), height(4_100));
    let interval = 4_000.0 / (last - first) as f64;
    assert!((0.99..1.01).contains(&interval), "{interval} s between blocks on average");
}

#[test]
fn nodes_connect_over_links_with_seconds_of_latency() {
    for latency in ["2s", "5s"] {
        let text = format!(
            r#"
title = "Distant"
about = "For tests."
seed = 3
duration = "10m"
nodes = {{ count = 3, mining = {{ nodes = "n0", tries_per_second = 20, block_time = "1m" }} }}
topology = {{ kind = "line" }}
links = {{ latency = "{latency}", jitter = "200ms" }}

[[expect]]
what = "connected"
at_least = 1
from = "2m"

[[expect]]
what = "same-tip"

[[expect]]
what = "height"
at_least = 2
by = "10m"
"#
        );
        let outcome = simulate(&text, 3, Speed::FULL, Vec::new()).outcome;
        assert_eq!(counts(&outcome), (3, 0, 0), "{latency}: {:?}", outcome.lines);
    }
}

#[test]
fn runs_on_sockets_start_after_their_chain_is_mined() {
    let preset = Preset::parse("long", &format!("{SMALL}\n[chain]\nblocks = 300\n"))
        .unwrap_or_else(|error| panic!("{error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let before = system_time();
    let backend = SocketBackend::in_process(
        &preset,
        ProtocolFactories::default(),
        Workers::new(1),
        runtime.handle().clone(),
    );
    let now = backend.start_time() + backend.elapsed();
    let (mining, behind) = (system_time().since(before), system_time().since(now));
    assert!(behind * 2 < mining, "{behind:?} behind after mining for {mining:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn what_is_published_of_a_timeline_grows_no_faster_than_the_timeline() {
    let published = |entries: usize| {
        let entry = |number| {
            format!(
                r#"{{ at = "{}ms", fault = {{ latency = "9ms", from = "n0", for = "5ms" }} }},"#,
                10 * number
            )
        };
        let text =
            format!("timeline = [{}]\n{}", (1..=entries).map(entry).collect::<String>(), quiet());
        let lines = |control: &RunEvent| {
            if let RunEvent::Timeline { lines } = control { lines.len() } else { 0 }
        };
        simulate(&text, 7, Speed::FULL, Vec::new())
            .observer
            .controls
            .lock()
            .unwrap()
            .iter()
            .map(lines)
            .sum::<usize>()
    };
    assert!(published(1_000) < 11 * published(100));
}
