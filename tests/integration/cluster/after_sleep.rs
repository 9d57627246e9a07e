//! A run on sockets doesn't make up for the time in which it slept.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{EventSink, Time};
use rumormill_scenario::preset::{EngineKind, Plan};
use rumormill_scenario::run::{BackendAction, LinkUpdate, NodeAction, RunSettings};
use rumormill_scenario::state::{Happening, Incident, RunEvent, RunKind};
use rumormill_scenario::testing::run::Run;
use rumormill_scenario::{Backend, Preset, Scenario};
use std::net::SocketAddr;
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
const NIGHT: Duration = Duration::from_secs(8 * 3_600);

const PRESET: &str = r#"
title = "Night"
about = "Payments and faults around the clock."
seed = 7
nodes = { count = 4, mining = { nodes = "all", block_time = "5s" } }
topology.kind = "line"
traffic.transactions_per_second = 2
timeline = [
    { every = "10s", fault = { kill = "n0", for = "1s" } },
    { session = "10s", fault = { kill = "n1", for = "1s" } },
    { at = "1h", fault = { kill = "n2" } },
]
"#;

/// A backend that sleeps for a night after its first minute, and notes what it is told to do from
/// then on.
#[derive(Default)]
struct Laptop {
    elapsed: Duration,
    absences: Vec<Incident>,
    payments: u32,
    kills: [u32; 4],
}

impl Backend for Laptop {
    fn run_until(&mut self, until: Duration, _: &mut dyn FnMut() -> bool) -> bool {
        self.elapsed = until;
        if (MINUTE..NIGHT).contains(&until) {
            let sleep = Incident { at: Time(0) + MINUTE, what: Happening::Slept { time: NIGHT } };
            *self = Self { elapsed: MINUTE + NIGHT, absences: vec![sleep], ..Self::default() };
        }
        true
    }

    fn take_absences(&mut self) -> Vec<Incident> {
        std::mem::take(&mut self.absences)
    }

    fn apply(&mut self, action: &BackendAction) -> Result<(), String> {
        match action {
            BackendAction::Transfer(_) => self.payments += 1,
            BackendAction::Control(node, NodeAction::Kill) => self.kills[*node as usize] += 1,
            _ => {}
        }
        Ok(())
    }

    fn update_links(&mut self, _: &[LinkUpdate]) {}

    fn kind(&self) -> EngineKind {
        EngineKind::Sockets
    }

    fn set_events(&mut self, _: EventSink) {}

    fn start_time(&self) -> Time {
        Time(0)
    }

    fn elapsed(&self) -> Duration {
        self.elapsed
    }

    fn control(&mut self, _: u32, _: NodeAction) -> Result<(), String> {
        Ok(())
    }

    fn id(&self, _: u32) -> Option<NodeId> {
        None
    }

    fn address(&self, _: u32) -> Option<SocketAddr> {
        None
    }

    fn stop(&mut self) {}
}

#[test]
fn traffic_and_random_faults_go_on_at_their_rates_and_the_timeline_catches_up() {
    let plan = Plan::new(&Preset::parse("night", PRESET).unwrap());
    let settings = RunSettings { duration: Some(NIGHT + 2 * MINUTE), ..RunSettings::default() };
    let mut laptop = Laptop::default();

    let mut runner = Scenario::new(&mut laptop, &plan).settings(settings).into_runner();
    runner.start();
    while runner.outcome().is_none() {
        runner.turn();
    }
    drop(runner);

    assert!((80..160).contains(&laptop.payments), "{}", laptop.payments);
    let [random, sessions, scheduled, _] = laptop.kills;
    assert!((1..20).contains(&random), "{random}");
    assert!((1..20).contains(&sessions), "{sessions}");
    assert_eq!(scheduled, 1);
}

#[cfg(unix)]
#[test]
fn suspended_cluster_says_so() {
    use crate::common::background::wait_for;
    use crate::common::lab;
    use rustix::process::{Pid, Signal, kill_process};

    let home = lab::home();
    let home = home.path();
    let cluster = lab::up(home, "lab", "lab.toml");

    cluster.freeze();
    // Less than five seconds count as a busy machine.
    std::thread::sleep(Duration::from_secs(6));
    kill_process(Pid::from_child(&cluster.0), Signal::CONT).unwrap();

    wait_for(home, &["rpc", "node_overview"], "the cluster was frozen for");
}

#[test]
fn dashboard_learns_when_the_run_woke_up() {
    for kind in [RunKind::Node, RunKind::Experiment] {
        let mut run = Run::of_kind(kind, &["ann"], 1_700_000_000);
        run.started(0, 0, 5);
        let sleep = Incident { at: run.now(0), what: Happening::Slept { time: MINUTE } };
        run.apply(60_000, RunEvent::Incidents { node: 0, incidents: vec![sleep] });

        let record = run.snapshot(61_000).nodes[0].record.clone().unwrap();
        assert_eq!(record.troubles[0].until, MINUTE);
    }
}
