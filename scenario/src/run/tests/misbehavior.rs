//! Expectations, story entries and reports of runs in which a node is told to misbehave.

use super::*;
use crate::state::control::{FaultRequest, Misconduct};

const MESH: &str = r#"
seed = 1
engine = "simulation"
duration = "50s"
topology.kind = "mesh"
links.latency = "20ms"
nodes = { count = 4, mining = { nodes = "all", block_time = "2s", tries_per_second = 20 } }
"#;

/// Has n1 spam from the start of the run for this many seconds.
fn with_spam(keys: &str, seconds: u64) -> Run {
    let duration = Duration::from_secs(seconds);
    let spam = FaultRequest::Misbehave { node: 1, how: Misconduct::Spam, duration };
    simulate(&format!("{MESH}{keys}"), 1, Speed::FULL, vec![HostCommand::Fault(spam)])
}

#[test]
fn banned_spammer_is_not_honest_until_it_behaves() {
    let keys = r#"
expect = [
    { what = "bans-of", nodes = "honest", at_most = 0 },
    { what = "bans-of", nodes = "n1", at_least = 1 },
    { what = "same-tip" },
]
timeline = [
    { when = "ban", if = ["node = attacker"], note = "{attacker} is banned." },
    { when = "ban", nodes = "honest", note = "An honest node is banned." },
]
"#;
    let run = with_spam(keys, 35);
    let lines = &run.outcome.lines;
    assert_eq!(counts(&run.outcome), (3, 0, 0), "{lines:?}");
    assert!(lines[2].measured.ends_with("on 4 nodes"), "{lines:?}");

    let story = run.checker.facts().story.iter();
    let notes: Vec<_> = story.filter_map(|moment| moment.scene.note.as_deref()).collect();
    assert_eq!(notes, ["n1 is banned."]);
}

#[test]
fn spammer_is_not_honest_for_a_moment_when_it_restarts() {
    let keys = r#"
expect = [{ what = "connected", at_least = 1, from = "3s" }]
timeline = [{ at = "5s", fault = { restart = "n1" } }]
"#;
    let run = with_spam(keys, 3_600);
    assert_eq!(counts(&run.outcome), (1, 0, 0), "{:?}", run.outcome.lines);
}

#[test]
fn spammer_is_honest_again_if_its_time_ends_while_it_is_down() {
    let keys = r#"timeline = [{ at = "2s", fault = { kill = "n1", for = "10s" } }]"#;
    let run = with_spam(keys, 5);
    assert!(run.outcome.tips.includes(1), "{}", run.outcome.tips);
}

#[test]
fn waived_run_that_reaches_its_end_is_not_called_stopped() {
    let text = format!("{MESH}expect = [{{ what = \"height\", at_least = 1000 }}]");
    let preset = Preset::parse("small", &text).unwrap();
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let settings =
        RunSettings { duration: plan.duration, allows_play: true, ..RunSettings::default() };

    let (sender, receiver) = channel();
    let duration = Duration::from_secs(1);
    let spam = FaultRequest::Misbehave { node: 1, how: Misconduct::Spam, duration };
    sender.send(HostCommand::Fault(spam)).unwrap();
    let runner = Scenario::new(&mut backend, &plan).settings(settings).into_runner();
    let RunResult { outcome, checker, .. } = runner.serve(&receiver, &AtomicBool::new(false));
    assert!(outcome.is_complete);
    assert_eq!(outcome.verdict(), Verdict::Pending);

    let report = Report { preset: &preset, plan: &plan, outcome: &outcome, facts: checker.facts() };
    for text in [report.summary(outcome.elapsed), report.text(), report.line(), report.junit()] {
        assert!(text.contains("not judged"), "{text}");
        assert!(!text.contains("stopped"), "{text}");
    }
    assert!(report.junit().contains("skipped=\"1\""), "{}", report.junit());
}
