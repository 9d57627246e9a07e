//! The default cluster with its dashboard, and a view of the simulation behind it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::{Command, Counters, EventSink, Time};
use rumormill_scenario::preset::{EngineKind, Plan};
use rumormill_scenario::run::{
    LinkUpdate, NodeAction, NodeFactory, Readers, RunListener, RunSettings, ScenarioRunner,
    SimulationBackend,
};
use rumormill_scenario::state::control::{Answer, HostReport};
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::state::{RunEvent, RunInfo, RunState};
use rumormill_scenario::values::Speed;
use rumormill_scenario::{Backend, Preset, Scenario};
use rumormill_ui::{App, Input, Key, KeyCode, Options, Switching};
use std::cell::RefCell;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The time between two snapshots.
pub(super) const FRAME: Duration = Duration::from_millis(250);

struct Audience {
    state: Mutex<RunState>,
    last_answer: Mutex<Option<Answer>>,
}

impl RunListener for Audience {
    fn control(&self, at: Time, control: RunEvent) {
        self.state.lock().unwrap().apply(at, &control);
    }

    fn report(&self, report: HostReport) {
        if let HostReport::Answer(answer) = &report {
            *self.last_answer.lock().unwrap() = Some(answer.clone());
        }
        self.state.lock().unwrap().report(report);
    }
}

pub(crate) struct Table<'a> {
    pub truth: &'a RefCell<SimulationBackend>,
    pub app: App,
    pub shown: Arc<Snapshot>,
    runner: ScenarioRunner<'a>,
    audience: Arc<Audience>,
    size: Rect,
}

/// Plays on a screen of this size, once the nodes have a few blocks.
pub(crate) fn play(seed: u64, (columns, rows): (u16, u16), game: impl FnOnce(&mut Table<'_>)) {
    // The blocks come as often, for a twentieth of the hashing.
    let changes = ["nodes.mining.tries_per_second = 100".to_owned()];
    let preset = Preset::find_with("ring-8", &changes).unwrap().with_seed(seed).unwrap();
    let truth = RefCell::new(SimulationBackend::new(&NodeFactory::new(&preset, None)));
    let mut backend = Shared(&truth);

    let state = RunState::new(&RunInfo::new(&preset, 8, backend.start_time(), Speed::REAL));
    let audience = Arc::new(Audience { state: Mutex::new(state), last_answer: Mutex::default() });
    let for_events = Arc::clone(&audience);

    let settings = RunSettings {
        readers: Readers { observers: true, ..Readers::default() },
        ..RunSettings::default()
    };
    // Playing would miss them.
    let mut plan = Plan::new(&preset);
    plan.expectations.clear();

    let mut runner = Scenario::new(&mut backend, &plan)
        .settings(settings)
        .sink(Arc::new(move |event| for_events.state.lock().unwrap().observe(&event)))
        .listener(audience.clone())
        .into_runner();
    runner.start();

    let size = Rect::new(0, 0, columns, rows);
    let mut table = Table {
        truth: &truth,
        app: App::new(Options::default()),
        shown: Arc::default(),
        runner,
        audience,
        size,
    };
    table.app.set_switching(Switching::Allowed);
    table.pass(Duration::from_secs(40));
    game(&mut table);
}

impl Table<'_> {
    /// Lets time pass, and gives the dashboard one snapshot.
    pub(crate) fn pass(&mut self, time: Duration) {
        let until = self.truth.borrow().elapsed() + time;
        self.runner.skip_to(until);
        while self.runner.is_skipping() {
            self.runner.turn();
        }

        let run = self
            .audience
            .state
            .lock()
            .unwrap()
            .run_snapshot(self.truth.borrow().start_time() + until);
        self.shown = run.clone();
        self.app.set_run_snapshot(run);
        self.app.animate(time);
    }

    pub(super) fn screen(&mut self) -> String {
        let mut buffer = Buffer::empty(self.size);
        self.app.draw(self.size, &mut buffer);
        let row = |cells: &[ratatui::buffer::Cell]| {
            cells.iter().map(|cell| cell.symbol()).chain(["\n"]).collect::<String>()
        };
        buffer.content.chunks(self.size.width.into()).map(row).collect()
    }

    /// The sentence above the keys, which may take several rows.
    pub(super) fn line(&mut self) -> String {
        let screen = self.screen();
        let rows: Vec<&str> = screen.lines().rev().skip(1).collect();
        let continuations =
            rows.iter().take_while(|row| row.starts_with("   ") && !row.trim().is_empty()).count();
        let words: Vec<&str> =
            rows[..=continuations].iter().rev().flat_map(|row| row.split_whitespace()).collect();
        words.join(" ")
    }

    /// Returns the run's answer, if the dashboard has sent a command.
    pub(super) fn respond(&mut self, input: &Input) -> Option<Answer> {
        self.runner.handle_command(self.app.command_for(input)?.into());
        self.audience.last_answer.lock().unwrap().take()
    }

    pub(super) fn press(&mut self, code: KeyCode) -> Option<Answer> {
        self.respond(&Input::Key(Key { code, control: false }))
    }

    /// Types a text, with a line feed for Enter.
    pub(super) fn type_in(&mut self, text: &str) -> Option<Answer> {
        let code =
            |character| if character == '\n' { KeyCode::Enter } else { KeyCode::Char(character) };
        text.chars().map(|character| self.press(code(character))).last().flatten()
    }

    /// The column and the row at which a text first appears.
    pub(super) fn find(&mut self, text: &str) -> (u16, u16) {
        let screen = self.screen();
        for (row, line) in screen.lines().enumerate() {
            if let Some(start) = line.find(text) {
                return (line[..start].chars().count() as u16, row as u16);
            }
        }
        panic!("no {text:?} in\n{screen}");
    }

    pub(super) fn click(&mut self, text: &str) -> Option<Answer> {
        let (column, row) = self.find(text);
        self.respond(&Input::Click { column, row })
    }
}

/// Lends the simulation to the runner for one call at a time.
struct Shared<'a>(&'a RefCell<SimulationBackend>);

impl Backend for Shared<'_> {
    fn update_links(&mut self, updates: &[LinkUpdate]) {
        self.0.borrow_mut().update_links(updates);
    }

    fn kind(&self) -> EngineKind {
        EngineKind::Simulation
    }

    fn set_events(&mut self, events: EventSink) {
        self.0.borrow_mut().set_events(events);
    }

    fn start_time(&self) -> Time {
        self.0.borrow().start_time()
    }

    fn elapsed(&self) -> Duration {
        self.0.borrow().elapsed()
    }

    fn run_until(&mut self, until: Duration, proceed: &mut dyn FnMut() -> bool) -> bool {
        self.0.borrow_mut().run_until(until, proceed)
    }

    fn next(&self) -> Option<Duration> {
        self.0.borrow().next()
    }

    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        self.0.borrow_mut().control(node, control)
    }

    fn add_node(&mut self) {
        self.0.borrow_mut().add_node();
    }

    fn originate(&mut self, node: u32, command: Command) -> Result<Option<Hash256>, String> {
        self.0.borrow_mut().originate(node, command)
    }

    fn read(&mut self, node: u32, counters: Counters) {
        self.0.borrow_mut().read(node, counters);
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        self.0.borrow().id(node)
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.0.borrow().address(node)
    }

    fn stop(&mut self) {}
}
