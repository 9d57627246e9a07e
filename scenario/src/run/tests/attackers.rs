//! Attackers that are asked for blocks, and what people are told about those that a preset doesn't
//! list.

use super::*;
use crate::catalogue::Figure;
use crate::preset::{Misconduct, Stage, StageFigure};
use crate::run::NodeAction;
use rumormill_node::proto::Command;
use std::sync::atomic::AtomicUsize;
use strum::VariantArray;

const SECOND: Duration = Duration::from_secs(1);

const ATTACKER: u32 = 0;
const VICTIM: u32 = 1;

/// Three miners that are too slow to find a block by themselves within a few seconds.
const SLOW_MINERS: &str = r#"
seed = 1
engine = "simulation"
topology.kind = "mesh"
nodes = { count = 3, mining = { nodes = "all", block_time = "10m", tries_per_second = 1 } }
"#;

/// A simulation that counts the blocks of the [`ATTACKER`].
struct Miners {
    backend: SimulationBackend,
    mined: Arc<AtomicUsize>,
}

impl Miners {
    fn start(text: &str) -> Self {
        let preset = Preset::parse("miners", text).unwrap_or_else(|error| panic!("{error}"));
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));

        let mined = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&mined);
        backend.set_events(Arc::new(move |event| {
            if event.node == ATTACKER && matches!(event.event, Event::BlockMined { .. }) {
                counter.fetch_add(1, Ordering::Relaxed);
            }
        }));

        for node in 0..preset.nodes.count {
            backend.control(node, NodeAction::Start).unwrap();
        }
        backend.run_until(SECOND, &mut || true);
        Self { backend, mined }
    }

    fn with_adversary(keys: &str) -> Self {
        Self::start(&format!("adversary = [{{ nodes = \"n0\", {keys} }}]\n{SLOW_MINERS}"))
    }

    /// Asks a node for blocks. Returns how many the attacker mines in the next seconds, or gives up
    /// once they are too many.
    fn request(&mut self, node: u32, blocks: usize) -> usize {
        self.mined.store(0, Ordering::Relaxed);
        for _ in 0..blocks {
            self.backend.control(node, NodeAction::Command(Command::MineBlock)).unwrap();
        }

        let until = self.backend.elapsed() + 3 * SECOND;
        self.backend.run_until(until, &mut || self.mined.load(Ordering::Relaxed) <= blocks);
        self.mined.load(Ordering::Relaxed)
    }
}

#[test]
fn any_attacker_obeys_a_request_for_two_blocks() {
    let mut cases = Vec::new();

    let behaviors = "silent slow-loris invalid-blocks invalid-transactions header-flood \
                     withheld-bodies selfish-mining equivocation stale-announcer ban-baiting \
                     eclipse sybil";
    for behavior in behaviors.split(' ') {
        cases.push((behavior, Miners::with_adversary(&format!("behavior = {behavior:?}"))));
    }
    cases.push(("slow", Miners::with_adversary(r#"behavior = "slow", delay = "1s""#)));
    cases.push(("spam", Miners::with_adversary(r#"behavior = "spam", messages_per_second = 10"#)));

    // Each phase is reached by a block of each of these nodes in turn.
    let phases: [(&str, &[u32]); 5] = [
        ("double spend before its payment", &[]),
        ("double spend in the lead", &[ATTACKER]),
        ("double spend one block from winning", &[ATTACKER, VICTIM]),
        ("double spend far behind", &[ATTACKER, VICTIM, VICTIM, VICTIM, VICTIM]),
        ("double spend between attempts", &[ATTACKER, VICTIM, ATTACKER]),
    ];
    for (phase, earlier_miners) in phases {
        let mut miners =
            Miners::with_adversary(r#"behavior = "double-spend", victim = "n1", pause = "1h""#);
        for miner in earlier_miners {
            miners.request(*miner, 1);
        }
        cases.push((phase, miners));
    }
    let keys = r#"behavior = "double-spend", victim = "n1", amount = 1000000"#;
    cases.push(("double spend without the coins", Miners::with_adversary(keys)));

    for how in Misconduct::VARIANTS {
        let mut miners = Miners::start(SLOW_MINERS);
        miners.backend.control(ATTACKER, NodeAction::Misbehave(Some(*how))).unwrap();
        cases.push((how.infinitive(), miners));
    }

    let mut disobedient = Vec::new();
    for (name, mut miners) in cases {
        let requested = miners.request(ATTACKER, 2);
        let afterwards = miners.request(ATTACKER, 0);
        if (requested, afterwards) != (2, 0) {
            disobedient.push(format!("{name}: {requested} blocks, and then {afterwards}"));
        }
    }
    assert!(disobedient.is_empty(), "{disobedient:#?}");
}

/// n0 has most of the hash power, and keeps its blocks secret from 10 s until at least 70 s. Like a
/// user's attacker, it is no adversary of the preset.
fn unlisted_attack(headline: &str, seconds: u32) -> String {
    format!(
        r#"
seed = 1
engine = "simulation"
duration = "{seconds}s"
headline = "{headline}"
stage = [{{ panel = "figures", show = ["height", "propagation", "adversary-power"] }}]
topology.kind = "mesh"
links.latency = "20ms"
timeline = [{{ at = "10s", fault = {{ double_spend = "n0", victim = "n1", wait = "60s" }} }}]
expect = [{{ what = "height", at_least = 1 }}]

[nodes]
mining = {{ nodes = "all", block_time = "2s", tries_per_second = 20 }}
group = [{{ name = "strong", count = 1, hash_power = "75%" }}, {{ name = "weak", count = 3 }}]
"#
    )
}

fn last_stage(run: &Run) -> Stage {
    let controls = run.observer.controls.lock().unwrap();
    let stage = |control: &RunEvent| {
        if let RunEvent::Stage { stage } = control { Some(stage.clone()) } else { None }
    };
    controls.iter().rev().find_map(stage).unwrap()
}

fn last_headline(run: &Run) -> String {
    let controls = run.observer.controls.lock().unwrap();
    let text = |control: &RunEvent| {
        if let RunEvent::Headline { text } = control { Some(text.clone()) } else { None }
    };
    controls.iter().rev().find_map(text).unwrap()
}

#[test]
fn stage_and_headline_leave_out_the_secret_branch_of_an_unlisted_attacker() {
    let run = simulate(&unlisted_attack("Height {height}", 60), 1, Speed::FULL, Vec::new());
    let heights: Vec<u64> = run.checker.facts().heights().collect();
    let public = heights[VICTIM as usize];
    assert!(heights[ATTACKER as usize] > public + 5, "{heights:?}");

    let stage = last_stage(&run);
    let number = |figure| stage.numbers.get(&figure).copied();
    assert_eq!(number(StageFigure::Number(Figure::Height)), Some(public));
    assert!(number(StageFigure::Number(Figure::AdversaryPower)) > Some(700_000));
    assert_eq!(last_headline(&run), format!("Height {public}"));
}

#[test]
fn headline_of_a_preset_without_adversaries_names_an_unlisted_attacker() {
    let run =
        simulate(&unlisted_attack("{adversaries}: {attacker}", 30), 1, Speed::FULL, Vec::new());
    assert_eq!(last_headline(&run), "1 node: n0");
}

#[test]
fn headline_about_the_adversaries_of_a_preset_leaves_out_an_unlisted_attacker() {
    let text = unlisted_attack("{adversaries}: {attacker}", 30)
        + "[[adversary]]\nnodes = \"n3\"\nbehavior = \"silent\"\n";
    let run = simulate(&text, 1, Speed::FULL, Vec::new());
    assert_eq!(last_headline(&run), format!("1 node: {}", run.checker.facts().network.names.of(3)));

    let power = last_stage(&run).numbers.get(&StageFigure::Number(Figure::AdversaryPower)).copied();
    assert!(power > Some(800_000), "the stage counts both attackers: {power:?}");
}

#[test]
fn summary_and_report_do_not_time_the_secret_blocks_of_an_unlisted_attacker() {
    let text = unlisted_attack("Attack", 90);
    let run = simulate(&text, 1, Speed::FULL, Vec::new());
    let preset = Preset::parse("small", &text).unwrap();
    let report = Report {
        preset: &preset,
        plan: &Plan::new(&preset),
        outcome: &run.outcome,
        facts: run.checker.facts(),
    };

    for summary in [report.summary(run.outcome.elapsed), report.account(run.outcome.elapsed)] {
        assert!(summary.contains("1 of 1 double spend succeeded"), "{summary}");
        assert!(summary.contains("reached all the honest nodes in a median of 20 ms"), "{summary}");
    }

    let data = report.data();
    assert!(data.whole(Figure::Propagation) < Some(100_000), "{:?}", data.figures);
    assert!(data.figure(Figure::AdversaryShareWithSecret) > Some(0.5), "{:?}", data.figures);
}

#[test]
fn summary_in_the_middle_of_a_race_has_the_honest_nodes_agree() {
    let text = unlisted_attack("Attack", 60);
    let run = simulate(&text, 1, Speed::FULL, Vec::new());
    let preset = Preset::parse("small", &text).unwrap();
    let report = Report {
        preset: &preset,
        plan: &Plan::new(&preset),
        outcome: &run.outcome,
        facts: run.checker.facts(),
    };

    let summary = report.summary(run.outcome.elapsed);
    assert!(summary.contains("Final state: all 3 honest nodes agree"), "{summary}");
    for text in [report.line(), report.data().standing] {
        assert!(text.contains("all 3 honest nodes agree"), "{text}");
    }
    assert!(run.outcome.nodes_agree());
}
