//! Whatever a user does to a simulation, the saved preset repeats it exactly.

use super::*;
use crate::preset::format::schema::{Variant, fault_schema};
use crate::preset::{ManualEntry, Scene, read_fault};
use crate::run::Readers;
use crate::state::control::{NodeRequest, PlaybackRequest, RunRequest, UndoTarget};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::{ChainId, Transfer};
use rumormill_node::proto::Command;
use std::collections::BTreeSet;
use std::ops::Range;

/// A preset with everything that an action could shift: traffic, random faults in another order
/// than that of their times, faults that wait for events, and an early end at which payments have
/// to be mined, so that the run has to settle.
const BUSY: &str = r#"
seed = 1
engine = "simulation"
duration = "6s"
nodes.count = 6
nodes.starts = "n0..n4"
nodes.mining = { nodes = "n0..n3", tries_per_second = 20, block_time = "1s" }
topology.kind = "ring"
traffic.transactions_per_second = 1.5
expect = [{ what = "transactions-mined" }]
timeline = [
    { at = "2s", every = "7s", fault = { pause = "n1..n2", for = "700ms" } },
    { at = "1s", every = "9s", fault = { loss = "20%", for = "1s" } },
    { every = "4s", fault = { rumor = "again", from = "n4" } },
    { at = "1s", fault = { latency = "90ms", for = "2s" }, name = "slow" },
    { when = "healed", after = "slow", fault = { restart = "n3" } },
    { when = "agreement", repeat = true, fault = { latency = "30ms", from = "n0", for = "300ms" } },
    { when = "height", at_least = 7, fault = { partition = ["n0, n1"], for = "2s" } },
]
"#;

/// One fault of each kind, in which `A` and `B` stand for two nodes and `NEW` for the next one.
const FAULTS: [&str; 31] = [
    "pause = 'A'",
    "kill = 'A'",
    "restart = 'A'",
    "join = 'n5'",
    "leave = 'A'",
    "disk_full = 'A'",
    "remove = 'A'",
    "traffic = false",
    "heal = true",
    "add = 'NEW', to = 'A, B', bandwidth = '2 kB/s'",
    "link = 'A', to = 'B'",
    "unlink = 'A', to = 'B'",
    "hash_power = '33.3333%', node = 'A'",
    "hash_rate = 31, node = 'A'",
    "mining = false",
    "misbehave = 'A', behavior = 'invalid-blocks'",
    "misbehave = 'A', behavior = 'forged-payments'",
    "misbehave = 'A', behavior = 'spam', for = '400ms'",
    "pause_sync = 'A'",
    "ban = 'A', by = 'B', for = '100ms'",
    "pay = 900000, from = 'A', to = 'B'",
    "double_spend = 'A', victim = 'B'",
    "double_spend = 'A', victim = 'B', borrow = '75%', wait = '1s'",
    "partition = ['A', 'B']",
    "random_partition = 2",
    "clock_skew = '-3s', nodes = 'A'",
    "mine = 2, node = 'A'",
    "latency = '200ms'",
    "latency = '200ms', for = '9s'",
    "cut = true, from = 'A', to = 'B', one_way = true",
    "mining = true",
];

/// A user who improvises on the dashboard.
struct Presenter {
    runner: ScenarioRunner<'static>,
    rng: ChaCha8Rng,
    seed: u64,
}

impl Presenter {
    fn start(preset: &Preset) -> Self {
        let settings = RunSettings {
            duration: preset.duration,
            end_after_verdict: false,
            allows_play: true,
            pauses: true,
            readers: Readers { observers: true, ..Readers::default() },
            ..RunSettings::default()
        };
        let mut runner = Scenario::simulated(preset).settings(settings).into_runner();
        runner.start();
        Self { runner, rng: ChaCha8Rng::seed_from_u64(preset.seed), seed: preset.seed }
    }

    fn send(&mut self, command: HostCommand) {
        self.runner.handle_command(command.into());
    }

    fn wait(&mut self, time: Duration) {
        self.runner.skip_to(self.runner.cluster.elapsed() + time);
        while self.runner.is_skipping() {
            self.runner.turn();
        }
    }

    /// Lets time pass in one of the ways that the dashboard has, or not at all.
    fn pass_time(&mut self) {
        match self.rng.random_range(0..6) {
            0 => {}
            1 => {
                for _ in 0..self.rng.random_range(1..40) {
                    self.send(HostCommand::Playback(PlaybackRequest::Step));
                }
            }
            2 => {
                let percent = *[1, 100, 5_000, u32::MAX].choose(&mut self.rng).unwrap();
                self.send(HostCommand::Playback(PlaybackRequest::Speed(percent)));
                self.send(HostCommand::Playback(PlaybackRequest::TogglePause));
                for _ in 0..self.rng.random_range(1..6) {
                    self.runner.turn();
                }
                self.send(HostCommand::Playback(PlaybackRequest::TogglePause));
            }
            _ => {
                let micros = self.rng.random_range(1..900_000);
                self.wait(Duration::from_micros(micros));
            }
        }
    }

    fn random_command(&mut self) -> HostCommand {
        let count = self.runner.cluster.count;
        let node = self.rng.random_range(0..count);
        let other = (node + self.rng.random_range(1..3)) % count;

        match self.rng.random_range(0..20) {
            0..9 => self.random_fault(node, other),
            9..14 => HostCommand::Node(node, self.random_request(node, other)),
            14..17 => {
                let number = self.rng.random_range(1..20);
                let targets = [
                    UndoTarget::Latest(None),
                    UndoTarget::Latest(None),
                    UndoTarget::Fault(None),
                    UndoTarget::Fault(Some(number)),
                    UndoTarget::Pause(node),
                    UndoTarget::Misbehavior(node),
                ];
                HostCommand::Undo(*targets.choose(&mut self.rng).unwrap())
            }
            17 => HostCommand::Run(RunRequest::ToggleTraffic),
            18 => HostCommand::Run(RunRequest::AddNode { to: node.into(), bandwidth: None }),
            _ => note(node),
        }
    }

    fn random_fault(&mut self, node: u32, other: u32) -> HostCommand {
        let count = self.runner.cluster.count;
        let text = FAULTS
            .choose(&mut self.rng)
            .unwrap()
            .replace("NEW", &format!("n{count}"))
            .replace("'A", &format!("'n{node}"))
            .replace("B'", &format!("n{other}'"));

        let mut fault = read_fault(&text, count).unwrap();
        if fault.kind.can_be_undone() && fault.duration.is_none() && self.rng.random_bool(0.6) {
            fault.duration = Some(Duration::from_millis(self.rng.random_range(1..3_000)));
        }
        HostCommand::Fault(fault)
    }

    fn random_request(&mut self, node: u32, other: u32) -> NodeRequest {
        let peer = node_keys(self.seed, other);
        let id = peer.node_id().to_string();
        let name = format!("n{other}");

        let payments = self.runner.cluster.generated.restoring(node);
        let nonce = match payments.last() {
            Some(Command::RestoreSampleTransfers(transfers)) => transfers.last().unwrap().nonce,
            _ => 0,
        };
        let transfer = Transfer {
            chain: ChainId(0),
            from: node_keys(self.seed, node).account_id(),
            to: peer.account_id(),
            amount: 7,
            fee: self.rng.random_range(50..500),
            nonce,
        };

        let requests = [
            NodeRequest::Publish,
            NodeRequest::Rumor { text: "\"Grüße\" \\ 'to all' {x}".to_owned() },
            NodeRequest::Pay { to: id.clone(), name: name.clone(), amount: 250, fee: 3 },
            NodeRequest::Replace { transfer },
            NodeRequest::Replace { transfer: transfer.cancellation() },
            NodeRequest::Mine { blocks: 1 },
            NodeRequest::Mining { is_on: self.rng.random() },
            NodeRequest::Connect { address: name.clone() },
            NodeRequest::Forget { address: name.clone() },
            NodeRequest::Disconnect { id: id.clone(), name: name.clone() },
            NodeRequest::Ban { id: id.clone(), name: name.clone(), duration: None },
            NodeRequest::Unban { id, name },
        ];
        requests.choose(&mut self.rng).unwrap().clone()
    }
}

fn note(node: u32) -> HostCommand {
    let scene = Scene {
        note: Some("Block {height}".to_owned()),
        view: Some("chain".to_owned()),
        select: Some(node),
        ..Scene::default()
    };
    HostCommand::Run(RunRequest::Note(Box::new(scene)))
}

/// Fails to compile for a new command, which then has to be added to [`Presenter`].
fn check_is_improvised(command: &HostCommand) {
    use {NodeRequest as Node, RunRequest as Run};
    match command {
        HostCommand::Playback(_) | HostCommand::Fault(_) | HostCommand::Undo(_) => {}
        HostCommand::Node(_, request) => match request {
            Node::Publish | Node::Rumor { .. } | Node::Pay { .. } | Node::Replace { .. } => {}
            Node::Mine { .. } | Node::Mining { .. } | Node::Connect { .. } => {}
            Node::Forget { .. } | Node::Disconnect { .. } => {}
            Node::Ban { .. } | Node::Unban { .. } => {}
        },
        HostCommand::Run(request) => match request {
            Run::AddNode { .. } | Run::ToggleTraffic | Run::Note(_) => {}
            Run::SavePreset(_)
            | Run::SaveChains
            | Run::RestoreChains(_)
            | Run::Topology(_)
            | Run::Dismiss(_) => panic!("a cluster's dashboard has no action {request:?}"),
        },
    }
}

/// Improvises a run, saves it, and checks that the file repeats it. Returns the saved preset.
fn check_seed(seed: u64) -> Preset {
    let preset = Preset { seed, ..Preset::parse("busy", BUSY).unwrap() };
    let mut presenter = Presenter::start(&preset);
    if seed.is_multiple_of(2) {
        // The run reaches its planned end before the first action waives the verdict.
        presenter.send(note(0));
        presenter.wait(Duration::from_millis(6_050 + 400 * (seed % 8)));
    }
    for _ in 0..60 {
        presenter.pass_time();
        let command = presenter.random_command();
        check_is_improvised(&command);
        presenter.send(command);
    }
    presenter.pass_time();

    let run = presenter.runner.saved_run();
    assert_eq!(run.remark(), "", "seed {seed}");
    let text = run.to_toml(&preset);
    let saved = Preset::parse("saved", &text).unwrap_or_else(|error| panic!("{error}\n{text}"));

    // The file is played without a dashboard, and at full speed.
    let live = &presenter.runner.cluster;
    let repeated = Scenario::simulated(&saved).duration(live.elapsed()).run();
    assert_eq!(repeated.outcome.trace_hash, live.backend.trace_hash(), "seed {seed}:\n{text}");
    assert_eq!(repeated.faults.history(), live.faults.history(), "seed {seed}:\n{text}");
    assert_eq!(repeated.faults.manual.past(), saved.manual, "seed {seed}:\n{text}");
    saved
}

/// Returns the keys of the faults that these runs have saved.
fn saved_keys(seeds: Range<u64>) -> BTreeSet<String> {
    let mut keys = BTreeSet::new();
    for seed in seeds {
        for entry in check_seed(seed).manual.iter().filter_map(ManualEntry::fault) {
            let table = serde_json::json!(entry.fault);
            let written = table.as_object().unwrap().iter().filter(|(_, value)| !value.is_null());
            keys.extend(written.map(|(key, _)| key.clone()));
        }
    }
    keys
}

#[test]
fn saved_preset_repeats_any_improvised_run() {
    let keys = saved_keys(0..12);

    for variant in Variant::all(fault_schema()) {
        let (key, _) = variant.properties().next().unwrap();
        // A random partition is saved with the groups that were drawn.
        assert!(keys.contains(key) || key == "random_partition", "no run has saved `{key}`");
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn saved_preset_repeats_many_more_runs() {
    assert!(saved_keys(12..60).contains("settle"));
}

#[test]
fn added_note_moves_no_fault() {
    let hash = |notes: &str| {
        let text = BUSY.replace("timeline = [", &format!("timeline = [{notes}"));
        let run = Scenario::simulated(&Preset::parse("busy", &text).unwrap()).run();
        run.outcome.trace_hash
    };
    let notes = (1..600).map(|step| format!("{{ at = '{}ms', note = 'Look' }},", 10 * step + 1));
    assert_eq!(hash(&notes.collect::<String>()), hash(""));
}
