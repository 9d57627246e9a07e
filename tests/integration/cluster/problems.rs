//! Each problem that the dashboard reports appears in a real run, and disappears when its cause has
//! ended.

use rumormill_node::proto::{EventSink, Time};
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{NodeFactory, Readers, RunListener, RunSettings, SimulationBackend};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::{Problem, ProblemKind, Severity};
use rumormill_scenario::state::{RunEvent, RunInfo, RunState};
use rumormill_scenario::values::Speed;
use rumormill_scenario::{Backend, Preset, Scenario};
use std::mem::discriminant;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// A preset that causes one kind of problem.
struct Case {
    /// The tables after [`HEAD`].
    preset: &'static str,
    /// Whether the problem disappears before the end of the run.
    ends: bool,
}

const HEAD: &str = "title = \"\"\nabout = \"\"\nseed = 1\nengine = \"simulation\"\n";

/// The kind after `kind`, or the first one. A new kind does not compile until it is in this chain,
/// and in [`case`].
fn next(kind: Option<ProblemKind>) -> Option<ProblemKind> {
    use ProblemKind::*;
    Some(match kind {
        None => NodeDown,
        Some(NodeDown) => NodePaused,
        Some(NodePaused) => Partition,
        Some(Partition) => TipsDisagree,
        Some(TipsDisagree) => Syncing,
        Some(Syncing) => SyncStalled,
        Some(SyncStalled) => Lagging,
        Some(Lagging) => NoPeers,
        // Only older nodes and recordings have `Unstored`.
        Some(NoPeers | Unstored) => Failure(String::new()),
        Some(Failure(_)) => Warned(String::new()),
        Some(Warned(_)) => Banned(String::new()),
        Some(Banned(_)) => LowReputation,
        Some(LowReputation) => FullOutbox,
        Some(FullOutbox) => NoMiner,
        Some(NoMiner) => ChainStalled,
        Some(ChainStalled) => Overload,
        Some(Overload) => SlowLinks,
        Some(SlowLinks) => ExpectationMissed(0),
        Some(ExpectationMissed(_)) => PaymentReversed(Default::default()),
        Some(PaymentReversed(_)) => CannotFollow,
        Some(CannotFollow) => PeerNotFollowed,
        Some(PeerNotFollowed) => LinkDropping(Default::default()),
        Some(LinkDropping(_)) => ClockDiffers,
        // No preset can make a node lie about its height, and only real nodes report silent peers
        // and floods. So the oracle checks `UnprovenHeight`, `PeerSilent` and `PeerFlooding`. Only
        // RPC pauses a download.
        Some(ClockDiffers | UnprovenHeight | PeerSilent | PeerFlooding | SyncPaused) => {
            return None;
        }
    })
}

fn case(kind: &ProblemKind) -> Case {
    let ends = |preset| Case { preset, ends: true };
    match kind {
        ProblemKind::NodeDown => ends(
            r#"
            duration = "40s"
            nodes = { count = 3, mining = { nodes = "all", block_time = "2s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { kill = "n2", for = "10s" } }]"#,
        ),
        ProblemKind::NodePaused => ends(
            r#"
            duration = "40s"
            nodes = { count = 3, mining = { nodes = "all", block_time = "2s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { pause = "n2", for = "5s" } }]"#,
        ),
        ProblemKind::Partition => ends(
            r#"
            duration = "1m"
            nodes = { count = 4, mining = { nodes = "all", block_time = "2s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { partition = ["n0..n1"], for = "15s" } }]"#,
        ),
        // Two blocks found at almost the same time.
        ProblemKind::TipsDisagree => ends(
            r#"
            duration = "30m"
            nodes = { count = 2, mining = { nodes = "all", block_time = "20s" } }
            topology = { kind = "line" }
            links = { latency = "3s" }"#,
        ),
        ProblemKind::Syncing => ends(
            r#"
            duration = "1m"
            nodes = { count = 2, mining = { nodes = "n0", block_time = "5s" } }
            chain = { blocks = 500, nodes = "n0" }
            topology = { kind = "line" }
            links = { bandwidth = "10 kB/s" }"#,
        ),
        ProblemKind::SyncStalled => ends(
            r#"
            duration = "2m"
            nodes = { count = 2, mining = { nodes = "n0", block_time = "5s" } }
            chain = { blocks = 500, nodes = "n0" }
            topology = { kind = "line" }
            links = { bandwidth = "10 kB/s" }
            timeline = [{ at = "3s", fault = { from = "n0", to = "n1", latency = "20s", for = "20s" } }]"#,
        ),
        ProblemKind::Lagging => ends(
            r#"
            duration = "1m"
            nodes = { count = 3, mining = { nodes = "n0..n1", block_time = "1s" } }
            topology = { kind = "line" }
            timeline = [{ at = "10s", fault = { from = "n2", latency = "5s", for = "20s" } }]"#,
        ),
        ProblemKind::NoPeers => ends(
            r#"
            duration = "40s"
            nodes = { count = 2, mining = { nodes = "all", block_time = "2s" } }
            topology = { kind = "line" }
            timeline = [{ at = "10s", fault = { kill = "n1", for = "10s" } }]"#,
        ),
        ProblemKind::Banned(_) | ProblemKind::LowReputation => ends(
            r#"
            duration = "2m"
            nodes = { count = 3, mining = { nodes = "all", block_time = "5s" } }
            topology = { kind = "ring" }
            traffic = { transactions_per_second = 2 }
            timeline = [{ at = "40s", fault = { leave = "n2" } }]
            adversary = [{ nodes = "n2", behavior = "invalid-transactions" }]"#,
        ),
        ProblemKind::FullOutbox => ends(
            r#"
            duration = "40s"
            nodes = { count = 4, mining = { nodes = "n0", block_time = "1s" } }
            topology = { kind = "mesh" }
            traffic = { transactions_per_second = 200 }
            timeline = [{ at = "2s", fault = { from = "all", to = "n3", one_way = true, bandwidth = "16 kbit/s", for = "12s" } }]"#,
        ),
        ProblemKind::NoMiner => ends(
            r#"
            duration = "90s"
            nodes = { count = 3, mining = { nodes = "n0", block_time = "2s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { kill = "n0", for = "40s" } }]"#,
        ),
        // The remaining miner needs 200 s for a block.
        ProblemKind::ChainStalled => ends(
            r#"
            duration = "2m"
            nodes = { count = 1, mining = { nodes = "all", block_time = "2s" }, group = [{ name = "fast", count = 1, hash_power = "99%" }] }
            topology = { kind = "line" }
            timeline = [{ at = "20s", fault = { kill = "fast", for = "60s" } }]"#,
        ),
        // The warning lasts for an hour.
        ProblemKind::PaymentReversed(_) => Case {
            preset: r#"
            duration = "2m"
            nodes = { count = 2, mining = { nodes = "all", block_time = "2s" }, group = [{ name = "thief", count = 1, hash_power = "80%" }] }
            topology = { kind = "mesh" }
            adversary = [{ nodes = "thief", behavior = "double-spend", victim = "n0", amount = 10, confirmations = 1 }]"#,
            ends: false,
        },
        ProblemKind::CannotFollow | ProblemKind::ClockDiffers => ends(
            r#"
            duration = "1m"
            nodes = { count = 2, mining = { nodes = "n0", block_time = "2s" } }
            topology = { kind = "line" }
            timeline = [{ at = "10s", fault = { clock_skew = "-5m", nodes = "n1", for = "20s" } }]"#,
        ),
        ProblemKind::PeerNotFollowed => ends(
            r#"
            duration = "5m"
            nodes = { count = 3, mining = { nodes = "n0", block_time = "2s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { clock_skew = "3m", nodes = "n0", for = "20s" } }]"#,
        ),
        ProblemKind::Unstored
        | ProblemKind::UnprovenHeight
        | ProblemKind::PeerSilent
        | ProblemKind::PeerFlooding
        | ProblemKind::SyncPaused => {
            unreachable!("`next` omits it")
        }
        ProblemKind::Failure(_) => ends(
            r#"
            duration = "40s"
            nodes = { count = 2, mining = { nodes = "all", block_time = "2s" } }
            topology = { kind = "line" }
            timeline = [{ at = "5s", fault = { disk_full = "n1", for = "10s" } }]"#,
        ),
        // Shown for five minutes.
        ProblemKind::Warned(_) => ends(
            r#"
            duration = "6m"
            nodes = { count = 2, mining = { nodes = "all", block_time = "20s" } }
            topology = { kind = "line" }
            timeline = [{ at = "1s", fault = { clock_skew = "1h", nodes = "n1", for = "9s" } }, { at = "5s", fault = { kill = "n0", for = "1s" } }]"#,
        ),
        // It depends on the machine, not on the simulation: no machine simulates 10,000 seconds in
        // one. The run is slowed down when the problem appears.
        ProblemKind::Overload => ends(
            r#"
            nodes = { count = 3, mining = { nodes = "n0", block_time = "2s" } }
            topology = { kind = "ring" }"#,
        ),
        ProblemKind::SlowLinks => ends(
            r#"
            duration = "2m"
            nodes = { count = 3, mining = { nodes = "n0", block_time = "10s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "10s", fault = { latency = "1200ms", for = "20s" } }]"#,
        ),
        ProblemKind::LinkDropping(_) => ends(
            r#"
            duration = "5m"
            nodes = { count = 3, mining = { nodes = "all", block_time = "5s" } }
            topology = { kind = "ring" }
            timeline = [{ at = "5s", fault = { loss = "45%", for = "3m" } }]"#,
        ),
        // A verdict is final, so the problem remains.
        ProblemKind::ExpectationMissed(_) => Case {
            preset: r#"
            duration = "20s"
            nodes = { count = 1 }
            topology = { kind = "line" }
            expect = [{ what = "height", at_least = 1, by = "10s" }]"#,
            ends: false,
        },
    }
}

/// Turns a run into snapshots like the dashboard does, and keeps the problems of each second.
struct ProblemObserver {
    observer: Mutex<RunState>,
    start: Time,
    problems: Mutex<Vec<(Duration, Vec<Problem>)>>,
    commands: Sender<HostCommand>,
    is_slowed_down: AtomicBool,
    shutdown: AtomicBool,
}

impl ProblemObserver {
    fn diagnose(&self, at: Time) {
        let problems = self.observer.lock().unwrap().snapshot(at).problems.clone();
        if problems.iter().any(|problem| problem.kind == ProblemKind::Overload) {
            self.is_slowed_down.store(true, Ordering::Release);
            let _ = self.commands.send(HostCommand::Playback(PlaybackRequest::Speed(100)));
        } else if self.is_slowed_down.load(Ordering::Acquire) {
            self.shutdown.store(true, Ordering::Release);
        }
        self.problems.lock().unwrap().push((at.since(self.start), problems));
    }
}

impl RunListener for ProblemObserver {
    fn control(&self, at: Time, control: RunEvent) {
        self.observer.lock().unwrap().apply(at, &control);
        // Expectations are reported at fixed times of the run, so the snapshots are the same on
        // every machine.
        if matches!(control, RunEvent::Expectations { .. })
            && at.since(self.start).subsec_nanos() == 0
        {
            self.diagnose(at);
        }
    }

    fn set_time(&self, _: Time, lag: Duration) {
        self.observer.lock().unwrap().base.load.lag = lag;
    }
}

/// Runs a preset, and returns the problems of each second and at the end.
fn run(preset: &str, speed: Speed) -> Vec<(Duration, Vec<Problem>)> {
    let preset = Preset::parse("problem", &format!("{HEAD}{preset}\n"))
        .unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let start = backend.start_time();
    let nodes = (0..plan.count).map(|index| format!("n{index}")).collect();
    let info = RunInfo { start, nodes, roles: preset.roles(), ..RunInfo::default() };
    let (commands, receiver) = channel();
    let observer = Arc::new(ProblemObserver {
        observer: Mutex::new(RunState::new(&info)),
        start,
        problems: Mutex::default(),
        commands,
        is_slowed_down: AtomicBool::new(false),
        shutdown: AtomicBool::new(false),
    });
    let events = observer.clone();
    let sink: EventSink = Arc::new(move |event| events.observer.lock().unwrap().observe(&event));
    let readers = Readers { observers: true, ..Readers::default() };
    let settings =
        RunSettings { duration: plan.duration, speed, readers, ..RunSettings::default() };
    let runner = Scenario::new(&mut backend, &plan)
        .settings(settings)
        .sink(sink)
        .listener(observer.clone())
        .into_runner();
    runner.serve(&receiver, &observer.shutdown);
    observer.diagnose(start + backend.elapsed());
    std::mem::take(&mut *observer.problems.lock().unwrap())
}

fn takes_long(kind: &ProblemKind) -> bool {
    use ProblemKind::*;
    matches!(
        kind,
        TipsDisagree
            | FullOutbox
            | Overload
            | LinkDropping(_)
            | PeerNotFollowed
            | Warned(_)
            | PaymentReversed(_)
    )
}

fn check_problems(is_chosen: fn(&ProblemKind) -> bool) {
    let kinds = std::iter::successors(next(None), |kind| next(Some(kind.clone())));
    for current in kinds.filter(is_chosen) {
        let Case { preset, ends } = case(&current);
        let speed =
            if current == ProblemKind::Overload { "10000x".parse().unwrap() } else { Speed::FULL };
        let problems = run(preset, speed);
        let is_present = |problems: &[Problem]| {
            problems.iter().any(|problem| discriminant(&problem.kind) == discriminant(&current))
        };
        assert!(
            problems.iter().any(|(_, problems)| is_present(problems)),
            "{current:?} does not appear: {problems:?}"
        );
        let (_, last) = problems.last().unwrap();
        assert_eq!(is_present(last), !ends, "{current:?} at the end: {last:?}");
    }
}

#[test]
fn problems_appear_and_disappear() {
    check_problems(|kind| !takes_long(kind));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn problems_of_long_runs_appear_and_disappear() {
    check_problems(takes_long);
}

/// Without a peer whose clock differs, only the stored blocks show that the clock is wrong.
#[test]
fn clock_behind_the_chain_is_one_problem_from_the_start_until_it_has_caught_up() {
    for (count, miners) in [(1, "all"), (3, "n0")] {
        let preset = format!(
            r#"
            duration = "6m"
            nodes = {{ count = {count}, mining = {{ nodes = "{miners}", block_time = "2s" }} }}
            topology = {{ kind = "line" }}
            timeline = [{{ at = "40s", fault = {{ clock_skew = "-5m", nodes = "all" }} }}, {{ at = "50s", fault = {{ restart = "all" }} }}]"#
        );
        let is_about_clock = |problem: &&Problem| {
            problem.severity >= Severity::Warning && problem.text.contains("clock")
        };

        for (at, problems) in run(&preset, Speed::FULL) {
            let found: Vec<_> = problems.iter().filter(is_about_clock).collect();
            match at.as_secs() {
                ..40 | 240.. => assert!(found.is_empty(), "at {at:?}: {found:?}"),
                42..50 | 55..200 => {
                    assert_eq!(found.len(), 1, "at {at:?}: {problems:?}");
                    assert!(found[0].text.contains("clock is behind the chain"), "{found:?}");
                }
                _ => {}
            }
        }
    }
}
