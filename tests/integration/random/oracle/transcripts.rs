//! What the header, the line above the keys and Events say while something happens. The approved
//! transcripts are in `tests/transcripts`, and each should be enough to retell its story.

use super::play::table::{Table, play};
use super::run::Inbox;
use super::views::{Viewer, Views};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_node::proto::Time;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{NodeFactory, Readers, RunSettings, SimulationBackend};
use rumormill_scenario::state::model::{Past, Snapshot};
use rumormill_scenario::state::{Record, RunEvent};
use rumormill_scenario::values::format;
use rumormill_scenario::{Backend, Preset, Scenario};
use rumormill_ui::{App, Options};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const SCREEN: Rect = Rect::new(0, 0, 130, 40);

#[derive(Default)]
struct Transcript {
    lines: Vec<String>,
    /// The latest words in each place. A change of their numbers alone is left out.
    latest: BTreeMap<&'static str, String>,
    past: Past,
}

impl Transcript {
    fn look(&mut self, at: Duration, app: &mut App, snapshot: &Snapshot) {
        let mut buffer = Buffer::empty(SCREEN);
        app.draw(SCREEN, &mut buffer);
        let line: String =
            (0..SCREEN.width).map(|column| buffer[(column, SCREEN.height - 2)].symbol()).collect();
        let parts: Vec<&str> =
            line.split("  ").map(str::trim).filter(|part| !part.is_empty()).collect();

        self.note(at, "header", &snapshot.assessment.status().text);
        self.note(
            at,
            "line",
            &if parts.is_empty() { "(empty)".to_owned() } else { parts.join("   ") },
        );
        self.past = snapshot.past.clone();
    }

    fn note(&mut self, at: Duration, place: &'static str, text: &str) {
        let words: String = text
            .split(' ')
            .filter(|word| word.len() > 1 && word.starts_with(char::is_alphabetic))
            .collect();
        if self.latest.insert(place, words.clone()) != Some(words) {
            self.lines.push(format!("{:>5}  {place:6}  {text}", format::minutes(at)));
        }
    }

    fn approve(mut self, name: &str, start: Time) {
        self.lines.push("\nEvents, oldest first".to_owned());
        for group in self.past.events.iter().rev() {
            self.lines.push(format!(
                "{:>5}  {}",
                format::minutes(group.event.time.since(start)),
                group.event.text
            ));
        }
        insta::with_settings!({
            snapshot_path => "../../../transcripts",
            prepend_module_to_snapshot => false,
            omit_expression => true
        }, {
            insta::assert_snapshot!(name, self.lines.join("\n"));
        });
    }
}

/// Chooses entries from the menu of n3 in the default cluster, and watches for some seconds after
/// each.
fn act(name: &str, steps: &[(&str, u32)]) {
    play(4, (SCREEN.width, SCREEN.height), |table: &mut Table<'_>| {
        let mut transcript = Transcript::default();
        for (entry, seconds) in steps {
            table.choose(entry);
            for _ in 0..*seconds {
                table.pass(SECOND);
                transcript.look(table.shown.clock.elapsed, &mut table.app, &table.shown);
            }
        }
        transcript.approve(name, table.truth.borrow().start_time());
    });
}

/// Runs a preset whose faults stand for accidents, because neither the last node's own dashboard
/// nor `watch` knows of them. The viewer begins to look at a certain second.
fn observe(name: &str, viewer: Viewer, begins: u32, tables: &str) {
    let preset = Preset::parse(
        name,
        &format!("title = ''\nabout = ''\nseed = 1\nengine = 'simulation'\n{tables}"),
    )
    .unwrap();
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let start = backend.start_time();
    let mut views = Views::new(&preset, start, start + begins * SECOND);
    views.add_operator(plan.count);

    let inbox = Arc::new(Inbox::default());
    let settings = RunSettings {
        readers: Readers { observers: true, ..Readers::default() },
        ..RunSettings::default()
    };
    let mut runner = Scenario::new(&mut backend, &plan)
        .settings(settings)
        .sink(inbox.sink())
        .listener(inbox.clone())
        .into_runner();
    runner.start();

    let mut app = App::new(Options::default());
    let mut transcript = Transcript::default();
    let mut frozen = None;
    for at in (1..).map(|second| second * SECOND).take_while(|at| Some(*at) < plan.duration) {
        runner.skip_to(at);
        while runner.is_skipping() {
            runner.turn();
        }
        for record in inbox.take() {
            if let Record::Control { control: RunEvent::Paused { node, paused }, .. } = record {
                frozen = paused.then_some(node);
            }
            views.update(record);
        }

        for view in views.look(start + at, |node| frozen != Some(node)) {
            if view.viewer == viewer
                && view.only.is_none_or(|node| node + 1 == plan.count)
                && at >= begins * SECOND
            {
                app.set_run_snapshot(Arc::clone(&view.snapshot));
                transcript.look(at, &mut app, &view.snapshot);
            }
        }
    }
    transcript.approve(name, start);
}

/// A mesh in which all nodes mine.
fn mesh(nodes: u32, duration: &str, timeline: &str) -> String {
    format!(
        "duration = '{duration}'
        nodes = {{ count = {nodes}, \
                   mining = {{ nodes = 'all', block_time = '4s', tries_per_second = 50 }} }}
        topology = {{ kind = 'mesh' }}
        timeline = [{timeline}]"
    )
}

#[test]
fn actions_in_the_readme() {
    act("message", &[("Spread a rumor", 2)]);
    act("spam", &[("Spam its peers", 50)]);
    act("cut-off", &[("Cut it off", 75)]);
    act("new-node", &[("Bring in a new node", 25)]);
}

#[test]
fn further_actions() {
    act("kill-and-undo", &[("Kill", 10), ("Undo", 20)]);
    act("pause", &[("Pause", 45)]);
    act("double-spend", &[("Double-spend", 70)]);
}

#[test]
fn incidents_of_a_single_node() {
    let crashes: String = (1..=6)
        .map(|crash| format!("{{ at = '{crash}0s', fault = {{ kill = 'n1', for = '1s' }} }},"))
        .collect();
    observe("crash-loop", Viewer::Node, 5, &mesh(2, "130s", &crashes));
    observe(
        "full-disk",
        Viewer::Node,
        5,
        &mesh(2, "60s", "{ at = '10s', fault = { disk_full = 'n1', for = '30s' } }"),
    );
    observe(
        "peer-stops",
        Viewer::Node,
        5,
        &mesh(2, "60s", "{ at = '10s', fault = { leave = 'n0', for = '20s' } }"),
    );

    let slow_sync = "duration = '40s'
        nodes = { count = 3, mining = { nodes = 'n0', block_time = '4s', tries_per_second = 50 } }
        chain = { blocks = 500, nodes = 'n0..n1' }
        topology = { kind = 'mesh' }
        links = { bandwidth = '10 kB/s' }";
    observe("sync-fills-the-line", Viewer::Node, 1, slow_sync);
}

#[test]
fn refused_entries_of_a_timeline() {
    let timeline = "{ at = '5s', fault = { pay = 900000, from = 'n1', to = 'n0' } },
        { at = '10s', fault = { kill = 'n2', for = '10s' } },
        { at = '15s', fault = { mine = 1, node = 'n2' } }";
    observe("refused-entries", Viewer::Cluster, 1, &mesh(3, "25s", timeline));
}

#[test]
fn incidents_among_watched_nodes() {
    let clock = "{ at = '10s', fault = { clock_skew = '1h', nodes = 'n5' } }";
    observe("wrong-clock", Viewer::Operator, 3, &mesh(12, "70s", clock));
    observe(
        "frozen-node",
        Viewer::Operator,
        3,
        &mesh(5, "50s", "{ at = '10s', fault = { pause = 'n2', for = '15s' } }"),
    );

    let split = "{ at = '10s', fault = { partition = ['n3..n4'], for = '110s' } }";
    observe("watch-starts-in-a-split", Viewer::Operator, 100, &mesh(5, "170s", split));
}
