//! Runs a scenario with the program's own runner, and stops once a second to compare the views with
//! the truth.

use super::super::finality;
use super::super::scenario::Scenario;
use super::claims::{self, Findings};
use super::overheard::Overheard;
use super::situations::{BAN_TIME, RUMOR_INTERVAL, Situation, Stubborn};
use super::truth::{Applied, Timeline, Truth};
use super::views::Views;
use super::wiretap::{Disguise, Tape, Wiretap};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{
    Command, Counters, EventSink, NodeBehavior, ProtocolFactories, State, Time, chat,
};
use rumormill_scenario::Backend;
use rumormill_scenario::preset::{EngineKind, Plan, StageFigure, StagePanel};
use rumormill_scenario::run::{
    LinkUpdate, NodeAction, NodeFactory, NodePlan, Readers, RunListener, RunSettings,
    SimulationBackend,
};
use rumormill_scenario::state::{Record, RunEvent};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Time after the last fault, in which its problems have to end.
const AFTERMATH: Duration = Duration::from_secs(20);
const INTERVAL: Duration = Duration::from_secs(1);

/// Collects the events of the nodes and of the run, in their order.
#[derive(Default)]
pub(super) struct Inbox(Mutex<Vec<Record>>);

impl Inbox {
    pub(super) fn sink(self: &Arc<Self>) -> EventSink {
        let inbox = Arc::clone(self);
        Arc::new(move |event| inbox.0.lock().unwrap().push(Record::Event(event)))
    }

    pub(super) fn take(&self) -> Vec<Record> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl RunListener for Inbox {
    fn control(&self, at: Time, control: RunEvent) {
        self.0.lock().unwrap().push(Record::Control { at, control });
    }
}

/// The simulation as the runner sees it. It checks the claims before it lets more time pass.
struct Oracle<'a> {
    scenario: &'a Scenario,
    backend: SimulationBackend,
    ids: Arc<[NodeId]>,
    tapes: Vec<Arc<Mutex<Tape>>>,
    applied: Applied,
    timeline: Timeline,
    overheard: Overheard,
    inbox: Arc<Inbox>,
    views: Views,
    findings: Findings,
    next_check: Duration,
    is_over: &'a AtomicBool,
}

pub(super) fn examine(scenario: &Scenario) -> Findings {
    let mut preset = scenario.to_preset();
    claims::expect_one_step(&mut preset);
    if scenario.situation == Situation::PaymentFlood {
        preset.stage = vec![StagePanel::Mempool];
    }
    preset.stage.push(StagePanel::Figures {
        title: None,
        show: claims::FIGURES.map(StageFigure::Number).to_vec(),
    });

    let tapes: Vec<Arc<Mutex<Tape>>> = (0..scenario.nodes).map(|_| Arc::default()).collect();
    let mut factory = NodeFactory::new(&preset, None);
    if scenario.has_finality {
        factory.protocols = finality::protocols(scenario);
    }
    let node_scenario = scenario.clone();
    let node_tapes = tapes.clone();
    factory.adjust(move |node, plan| {
        adjust(&node_scenario, node, Arc::clone(&node_tapes[node as usize]), plan)
    });

    let mut backend = SimulationBackend::new(&factory);
    backend.set_threads(1);
    for node in 0..scenario.nodes {
        if let Some(rate) = scenario.situation.line_rate(node) {
            backend.simulation_mut().set_line_bandwidth(node as usize, rate);
        }
    }
    let start = backend.start_time();
    let inbox = Arc::new(Inbox::default());
    let is_over = AtomicBool::new(false);
    // Depending on the seed, watchers attach after one to four fifths of the scenario.
    let watch_from = start + scenario.duration * (1 + scenario.seed % 4) as u32 / 5;
    let mut oracle = Oracle {
        scenario,
        backend,
        ids: Arc::clone(&factory.ids),
        tapes,
        applied: Applied::default(),
        timeline: Timeline::default(),
        overheard: Overheard::default(),
        inbox: Arc::clone(&inbox),
        views: Views::new(&preset, start, watch_from),
        findings: Findings::default(),
        next_check: INTERVAL,
        is_over: &is_over,
    };
    if scenario.situation.has_operator() {
        oracle.views.add_operator(scenario.nodes);
    }

    let readers = Readers { observers: true, ..Readers::default() };
    let settings = RunSettings { readers, is_inspectable: true, ..RunSettings::default() };
    let mut runner = rumormill_scenario::Scenario::new(&mut oracle, &Plan::new(&preset))
        .settings(settings)
        .sink(inbox.sink())
        .listener(inbox)
        .into_runner();
    runner.start();
    while !is_over.load(Ordering::Relaxed) {
        runner.turn();
    }
    drop(runner);
    oracle.findings
}

/// Returns whether a node reports its transfers, as a single node does. In a large network only the
/// first one does, or the test would take too long.
pub(super) const fn reports_transfers(scenario: &Scenario, node: u32) -> bool {
    node == 0 || scenario.nodes < 6
}

/// Gives a node its part in the situation, and taps it.
fn adjust(scenario: &Scenario, node: u32, tape: Arc<Mutex<Tape>>, plan: &mut NodePlan) {
    let situation = scenario.situation;
    plan.config.reports_transfers = reports_transfers(scenario, node);
    if node == 0 && situation == Situation::PrunedSource {
        plan.config.sync.keep_blocks = Some(100);
    }
    if node == 0 && situation == Situation::ConflictingFinality {
        plan.behavior =
            ProtocolFactories::default().with(|| Stubborn).behavior(plan.behavior.take());
    }

    let inner = plan.behavior.take().expect("every node of a cluster has a behavior");
    let disguise = Disguise { is_old: situation.is_old(node), is_liar: situation.is_liar(node) };
    plan.behavior = Some(Arc::new(move |state: State| -> Box<dyn NodeBehavior> {
        Box::new(Wiretap { node: inner(state), tape: Arc::clone(&tape), disguise })
    }));
}

impl Oracle<'_> {
    /// Has a node dial all of its neighbors. In a cluster, only one end of a link dials it by
    /// itself.
    fn dial_neighbors(&mut self, node: u32) -> Result<(), String> {
        for (one, other) in self.scenario.edges.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]) {
            if one == node {
                let address = self.backend.simulation().address_of(other as usize);
                self.backend.control(node, NodeAction::Command(Command::Connect(address)))?;
            }
        }
        Ok(())
    }

    fn spread_rumor(&mut self) {
        let Some(author) = self.scenario.situation.rumor_author(self.scenario.nodes) else {
            return;
        };
        let second = self.next_check.as_secs();

        if second.is_multiple_of(RUMOR_INTERVAL.as_secs())
            && self.backend.simulation().node(author as usize).is_some()
        {
            let command = chat::command(&format!("it's second {second}"));
            self.backend.control(author, NodeAction::Command(command)).unwrap();
        }
    }

    fn check(&mut self) {
        for record in self.inbox.take() {
            self.views.update(record);
        }

        self.overheard.read(&mut self.backend);
        let mut truth = Truth {
            overheard: &self.overheard,
            scenario: self.scenario,
            simulation: self.backend.simulation(),
            ids: &self.ids,
            tapes: self.tapes.iter().map(|tape| tape.lock().unwrap()).collect(),
            applied: &self.applied,
            timeline: &mut self.timeline,
        };
        truth.observe();
        for view in self.views.look(truth.now(), |node| !self.applied.paused.contains(&node)) {
            claims::check(&view, &truth, self.next_check, &mut self.findings);
        }
    }
}

impl Backend for Oracle<'_> {
    fn run_until(&mut self, until: Duration, _: &mut dyn FnMut() -> bool) -> bool {
        // The runner has just read the counters, as it does every second.
        if self.backend.elapsed() >= self.next_check {
            self.check();
            if self.next_check == BAN_TIME {
                for (node, banned) in self.scenario.situation.bans(self.scenario.nodes) {
                    let ban = Command::Ban { peer: self.ids[banned as usize], time: None };
                    self.backend.control(node, NodeAction::Command(ban)).unwrap();
                }
            }
            self.spread_rumor();
            self.next_check += INTERVAL;
            self.is_over
                .store(self.next_check > self.scenario.duration + AFTERMATH, Ordering::Relaxed);
        }
        self.backend.run_until(until, &mut || true)
    }

    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        if matches!(control, NodeAction::Command(Command::Shutdown)) {
            self.applied.shut_down.insert(node);
        }
        match control {
            NodeAction::Pause(true) => {
                self.applied.paused.insert(node);
            }
            NodeAction::Pause(false)
            | NodeAction::Kill
            | NodeAction::Command(Command::Shutdown) => {
                self.applied.paused.remove(&node);
            }
            NodeAction::DiskFull(true) => {
                self.applied.full_disks.insert(node);
            }
            NodeAction::DiskFull(false) => {
                self.applied.full_disks.remove(&node);
            }
            _ => {}
        }
        if matches!(control, NodeAction::Kill) {
            self.tapes[node as usize]
                .lock()
                .unwrap()
                .diary
                .kills
                .push(self.backend.simulation().now());
        }

        let is_start = matches!(control, NodeAction::Start);
        self.backend.control(node, control)?;
        if is_start && self.scenario.situation == Situation::SimultaneousDials {
            self.dial_neighbors(node)?;
        }
        Ok(())
    }

    fn update_links(&mut self, updates: &[LinkUpdate]) {
        self.backend.update_links(updates);
    }

    fn kind(&self) -> EngineKind {
        self.backend.kind()
    }

    fn set_events(&mut self, events: EventSink) {
        self.backend.set_events(events);
    }

    fn start_time(&self) -> Time {
        self.backend.start_time()
    }

    fn elapsed(&self) -> Duration {
        self.backend.elapsed()
    }

    fn next(&self) -> Option<Duration> {
        self.backend.next()
    }

    fn read(&mut self, node: u32, counters: Counters) {
        self.backend.read(node, counters);
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        self.backend.id(node)
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.backend.address(node)
    }

    fn stop(&mut self) {}
}
