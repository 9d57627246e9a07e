//! Expectations, story entries and reports of runs in which a node is told to misbehave.

use super::*;

const MESH: &str = r#"
seed = 1
engine = "simulation"
duration = "50s"
topology.kind = "mesh"
links.latency = "20ms"
nodes = { count = 4, mining = { nodes = "all", block_time = "2s", tries_per_second = 20 } }
"#;

/// Has n1 spam from the first second on for `duration`, once on the timeline's order and once on
/// the user's. `timeline` lists further entries.
fn with_spam(duration: &str, timeline: &str, expect: &str) -> [Run; 2] {
    let spam = format!(r#"{{ misbehave = "n1", behavior = "spam", for = "{duration}" }}"#);
    ["", "manual = true, "].map(|manual| {
        let entry = format!(r#"{{ {manual}at = "1s", fault = {spam} }}"#);
        let text = format!("{MESH}timeline = [{entry}, {timeline}]\nexpect = [{expect}]");
        simulate(&text, 1, Speed::FULL, Vec::new())
    })
}

#[test]
fn banned_spammer_is_not_honest_until_it_behaves() {
    let timeline = r#"
        { when = "ban", if = ["node = attacker"], note = "{attacker} is banned." },
        { when = "ban", nodes = "honest", note = "An honest node is banned." },
    "#;
    let expect = r#"
        { what = "bans-of", nodes = "honest", at_most = 0 },
        { what = "bans-of", nodes = "n1", at_least = 1 },
        { what = "same-tip" },
    "#;
    for run in with_spam("35s", timeline, expect) {
        let lines = &run.outcome.lines;
        assert_eq!(counts(&run.outcome), (3, 0, 0), "{lines:?}");
        assert!(lines[2].measured.ends_with("on 4 nodes"), "{lines:?}");

        let story = run.checker.facts().story.iter();
        let notes: Vec<_> = story.filter_map(|moment| moment.scene.note.as_deref()).collect();
        assert_eq!(notes, ["n1 is banned."]);
    }
}

#[test]
fn spammer_is_not_honest_for_a_moment_when_it_restarts() {
    let timeline = r#"{ at = "5s", fault = { restart = "n1" } }"#;
    let expect = r#"{ what = "connected", at_least = 1, from = "3s" }"#;
    for run in with_spam("6s", timeline, expect) {
        assert_eq!(counts(&run.outcome), (1, 0, 0), "{:?}", run.outcome.lines);
    }
}

#[test]
fn spammer_is_honest_again_if_its_time_ends_while_it_is_down() {
    let timeline = r#"{ at = "2s", fault = { kill = "n1", for = "10s" } }"#;
    for run in with_spam("5s", timeline, "") {
        assert_eq!(run.outcome.tips.adversaries, 0, "{}", run.outcome.tips);
        assert_eq!(run.outcome.tips.stopped, 0, "{}", run.outcome.tips);
    }
}

#[test]
fn run_that_is_not_judged_is_not_called_stopped() {
    let text = format!("judged = false{MESH}expect = [{{ what = \"height\", at_least = 1000 }}]");
    let preset = Preset::parse("small", &text).unwrap();
    let plan = Plan::new(&preset);
    let Run { outcome, checker, .. } = simulate(&text, 1, Speed::FULL, Vec::new());
    assert!(outcome.is_complete);
    assert_eq!(outcome.verdict(), Verdict::Pending);

    let report = Report { preset: &preset, plan: &plan, outcome: &outcome, facts: checker.facts() };
    for text in [report.summary(outcome.elapsed), report.text(), report.line(), report.junit()] {
        assert!(text.contains("not judged"), "{text}");
        assert!(!text.contains("stopped"), "{text}");
    }
    assert!(report.junit().contains("skipped=\"1\""), "{}", report.junit());
}
