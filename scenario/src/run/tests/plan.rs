//! A run passes only if its timeline has taken place.

use super::*;
use crate::report::RunReport;

const KILL: &str = "{ kill = \"n1\", for = \"2s\" }";
const PAY: &str = "{ pay = 1, from = \"n1\", to = \"n0\" }";
const MINE: &str = "{ mine = 2, node = \"n1\" }";
const NEVER: &str = "when = \"height\"\nat_least = 500";

/// Returns an entry of a timeline, with the keys in `timing`.
fn entry(timing: &str, fault: &str) -> String {
    format!("[[timeline]]\n{timing}\nfault = {fault}\n")
}

fn at(seconds: u32, fault: &str) -> String {
    entry(&format!("at = \"{seconds}s\""), fault)
}

/// Returns a preset of 20 s with these entries, and with an expectation that any run meets.
fn preset(entries: &[String]) -> String {
    let expectation = "[[expect]]\nwhat = \"bans\"\nat_most = 0\n";
    quiet().replace("40s", "20s") + expectation + &entries.concat()
}

fn play(entries: &[String]) -> Run {
    simulate(&preset(entries), 7, Speed::FULL, Vec::new())
}

/// Returns why a run has failed, or an empty list if it has passed.
fn failures(run: &Run) -> Vec<&str> {
    let failures = &run.checker.facts().failures;
    assert_eq!(run.outcome.has_failed(), !failures.is_empty(), "{:?}", run.outcome);
    failures.iter().map(|failure| failure.text.as_str()).collect()
}

fn history(run: &Run) -> Vec<&str> {
    run.faults.history().iter().map(|fault| fault.text.as_str()).collect()
}

fn notes(run: &Run) -> Vec<&str> {
    run.checker.facts().story.iter().filter_map(|moment| moment.scene.note.as_deref()).collect()
}

#[test]
fn fault_whose_event_never_comes_fails_the_run() {
    let run = play(&[entry(NEVER, KILL)]);
    assert_eq!(
        failures(&run),
        ["\"kill n1\" didn't happen, because the event \"height\" hadn't come by the end"]
    );

    let run = play(&[entry("when = \"height\"\nat_least = 5", KILL)]);
    assert_eq!(failures(&run), [""; 0]);
}

#[test]
fn fault_after_a_note_that_never_comes_fails_the_run() {
    let note = format!("[[timeline]]\n{NEVER}\nname = \"high\"\nnote = \"High.\"\n");
    assert_eq!(failures(&play(std::slice::from_ref(&note))), [""; 0]);

    let run = play(&[note, entry("when = \"time\"\nafter = \"high\"", KILL)]);
    let reason = "\"kill n1\" didn't happen, because it comes after \"high\", which never occurred";
    assert_eq!(failures(&run), [reason]);
}

#[test]
fn entries_that_before_has_voided_may_be_skipped() {
    let run = play(&[
        "[[timeline]]\nat = \"5s\"\nname = \"late\"\n".to_owned(),
        entry(&format!("{NEVER}\nbefore = \"late\"\nname = \"first\""), KILL),
        entry("when = \"time\"\nafter = \"first\"", KILL),
        entry("when = \"time\"\ndelay = \"9s\"\nbefore = \"late\"", KILL),
    ]);
    assert_eq!(failures(&run), [""; 0]);
    assert_eq!(history(&run), [""; 0]);
}

#[test]
fn repeating_entry_may_be_skipped_or_refused_without_its_note() {
    let run = play(&[
        at(1, "{ kill = \"n1\" }"),
        entry(&format!("{NEVER}\nrepeat = true"), KILL),
        entry("when = \"height\"\nat_least = 5\nrepeat = true\nnote = \"Paid.\"", PAY),
    ]);
    assert_eq!(failures(&run), [""; 0]);
    assert_eq!(notes(&run), [""; 0]);
}

#[test]
fn order_to_a_node_that_is_down_fails_the_run() {
    let double_spend = "{ double_spend = \"n1\", victim = \"n0\" }";
    let pause = "{ pause = \"n1\", for = \"2s\" }";
    for fault in [PAY, MINE, KILL, double_spend, pause] {
        for timing in ["at = \"5s\"", "when = \"time\"\ndelay = \"5s\""] {
            let run = play(&[at(1, "{ kill = \"n1\", for = \"9s\" }"), entry(timing, fault)]);
            let [failure] = failures(&run)[..] else { panic!("{fault}: {:?}", run.outcome) };
            assert!(failure.contains("n1 is down"), "{failure}");
            assert_eq!(history(&run), ["kill n1"], "{fault}");
        }
    }
}

#[test]
fn fault_that_outlasts_a_downtime_takes_place() {
    let disk_full = "{ disk_full = \"n1\", for = \"2s\" }";
    let overlap = play(&[at(1, KILL), at(2, KILL)]);
    let revived =
        play(&[at(1, "{ kill = \"n1\" }"), at(2, disk_full), at(3, "{ restart = \"n1\" }")]);

    assert_eq!(failures(&overlap), [""; 0]);
    assert_eq!(failures(&revived), [""; 0]);
}

#[test]
fn refused_payment_is_not_told_as_done() {
    let pay = |amount| {
        let fault = format!("{{ pay = {amount}, from = \"n1\", to = \"n0\" }}");
        play(&[entry("at = \"5s\"\nnote = \"Paid.\"", &fault)])
    };

    let paid = pay(1);
    assert_eq!(failures(&paid), [""; 0]);
    assert_eq!(history(&paid), ["n1 pays n0 1.00, fee 0.01"]);
    assert_eq!(notes(&paid), ["Paid."]);

    let refused = pay(1_000_000);
    let [failure] = failures(&refused)[..] else { panic!("{:?}", refused.outcome) };
    assert!(failure.starts_with("\"n1 pays n0 "), "{failure}");
    assert_eq!(history(&refused), [""; 0]);
    let line = refused.faults.timeline_lines(refused.outcome.elapsed).remove(0);
    assert!(line.is_skipped, "{line:?}");
    let [notice] = &refused.observer.notices()[..] else { panic!("not one notice") };
    assert!(notice.starts_with("skipped n1 pays n0 "), "{notice}");
    let [note] = notes(&refused)[..] else { panic!("{:?}", notes(&refused)) };
    assert!(note.contains("left the script") && note.contains(failure), "{note}");
}

#[test]
fn paused_node_must_get_to_its_orders() {
    for fault in [PAY, MINE] {
        let resumed = play(&[at(1, "{ pause = \"n1\", for = \"5s\" }"), at(2, fault)]);
        assert_eq!(failures(&resumed), [""; 0], "{fault}");

        let frozen = play(&[at(1, "{ pause = \"n1\" }"), at(2, fault)]);
        let [failure] = failures(&frozen)[..] else { panic!("{:?}", frozen.outcome) };
        assert!(failure.ends_with("hadn't done it by the end"), "{failure}");

        let killed = play(&[at(1, "{ pause = \"n1\", for = \"5s\" }"), at(2, fault), at(3, KILL)]);
        let [failure] = failures(&killed)[..] else { panic!("{:?}", killed.outcome) };
        assert!(failure.contains("went down first"), "{failure}");
    }
}

#[test]
fn double_spend_without_the_coins_fails_even_a_shortened_run() {
    let text = preset(&[at(1, "{ double_spend = \"n1\", victim = \"n0\", amount = 900000 }")]);
    let preset = Preset::parse("small", &text).unwrap();
    let result = Scenario::simulated(&preset).duration(Duration::from_secs(19)).run();

    let failure = &result.facts().failures[0].text;
    assert!(failure.ends_with("the attacker couldn't pay its victim"), "{failure}");
}

#[test]
fn run_that_is_shortened_to_before_its_first_block_waits_for_one() {
    let text = quiet() + "[[expect]]\nwhat = \"reorg-depth\"\nat_most = 5\n";
    let preset = Preset::parse("small", &text).unwrap();
    let outcome = Scenario::simulated(&preset).duration(Duration::from_millis(1)).run().outcome;
    assert_eq!(outcome.verdict(), Verdict::Met, "{outcome:?}");
}

/// Plays a preset, and returns its report.
fn report(text: &str) -> RunReport {
    let preset = Preset::parse("small", text).unwrap();
    let result = Scenario::simulated(&preset).run();
    let plan = Plan::new(&preset);
    Report { preset: &preset, plan: &plan, outcome: &result.outcome, facts: result.facts() }.data()
}

#[test]
fn payments_that_paused_nodes_never_get_to_are_reported() {
    let traffic = "[traffic]\ntransactions_per_second = 2\n".to_owned();
    let limits = report(&preset(&[traffic, at(5, "{ pause = \"n1..n3\" }")])).load_limits;
    assert!(limits.iter().any(|limit| limit.contains("was paused")), "{limits:?}");
}

#[test]
fn last_node_has_nobody_to_agree_with() {
    assert!(report(&(quiet() + &at(5, "{ kill = \"n1..n3\" }"))).nothing_checked);
    assert!(!report(&(quiet() + &at(5, "{ kill = \"n1..n2\" }"))).nothing_checked);
}

#[test]
fn orders_at_the_last_moment_take_place() {
    assert_eq!(failures(&play(&[at(20, PAY), at(20, MINE)])), [""; 0]);
}

#[test]
fn fault_that_is_due_while_the_run_settles_is_not_told() {
    let run = play(&[
        at(1, "{ partition = [\"n0..n1\"] }"),
        entry("when = \"time\"\ndelay = \"25s\"\nnote = \"Killed.\"", KILL),
        "[[expect]]\nwhat = \"same-tip\"\n".to_owned(),
    ]);

    assert!(run.outcome.elapsed > Duration::from_secs(25));
    assert_eq!(
        failures(&run)[0],
        "\"kill n1\" didn't happen, because the run ended before its time"
    );
    assert_eq!(notes(&run), [""; 0]);
}

#[test]
fn entries_beyond_a_shortened_run_are_pending() {
    let text = preset(&[at(15, KILL), entry(NEVER, PAY)]);
    let preset = Preset::parse("small", &text).unwrap();
    let outcome = Scenario::simulated(&preset).duration(Duration::from_secs(10)).run().outcome;

    assert_eq!(outcome.verdict(), Verdict::Met);
    let pending = outcome.pending_entries.unwrap();
    assert!(pending.ends_with("by the end; likewise 1 more entry"), "{pending}");
}

#[test]
fn entries_that_a_change_to_a_built_in_preset_has_voided_are_pending() {
    let changes = ["duration = \"10s\"".to_owned(), "expect = []".to_owned()];
    let preset = Preset::find_with("fee-market", &changes).unwrap();
    let outcome = Scenario::simulated(&preset).run().outcome;

    assert_eq!(outcome.count(Verdict::Missed), 0, "{outcome:?}");
    assert!(outcome.pending_entries.is_some());
}

#[test]
fn entry_that_the_user_has_voided_is_pending() {
    let kill = HostCommand::inject(Fault::Kill(1.into()), None);
    let run = simulate(&preset(&[at(5, PAY)]), 7, Speed::FULL, vec![kill]);

    assert_eq!(failures(&run), [""; 0]);
    assert!(run.outcome.pending_entries.unwrap().ends_with("n1 is down"));
}

#[test]
fn users_payment_that_its_node_refuses_leaves_no_trace() {
    let pay = Fault::Pay { amount: 90_000_000_000, from: 1, to: 0, fee: 1 };
    let command = HostCommand::inject(pay, None);
    let run = simulate(&preset(&[]), 7, Speed::FULL, vec![command]);

    assert_eq!(history(&run), [""; 0]);
    assert_eq!(run.faults.manual_faults(), []);
}
