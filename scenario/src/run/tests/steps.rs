//! Expectations that follow an entry of the timeline, and the figures that they can name.

use crate::catalogue::{Figure, Unit};
use crate::preset::Plan;
use crate::report::Report;
use crate::state::model::{ExpectationLine, StepProgress, Verdict};
use crate::{Preset, RunResult, Scenario};
use Verdict::{Met, Missed, Pending};
use std::time::Duration;

/// Four nodes that mine a block each second, with payments.
const BUSY: &str = "
seed = 1
engine = 'simulation'
duration = '1m'
nodes = { count = 4, mining = { nodes = 'all', seal = 'clock', block_time = '1s' } }
topology = { kind = 'ring' }
links = { latency = '50ms' }
traffic = { transactions_per_second = 3, messages_per_second = 1 }
";

fn text(network: &str, timeline: &[&str], expect: &[&str]) -> String {
    let list =
        |tables: &[&str]| tables.iter().map(|keys| format!("{{ {keys} }},")).collect::<String>();
    format!("{network}timeline = [{}]\nexpect = [{}]\n", list(timeline), list(expect))
}

fn preset(network: &str, timeline: &[&str], expect: &[&str]) -> Preset {
    let text = text(network, timeline, expect);
    Preset::parse("steps", &text).unwrap_or_else(|error| panic!("{error}"))
}

fn run(preset: &Preset) -> RunResult {
    Scenario::simulated(preset).run()
}

fn lines(network: &str, timeline: &[&str], expect: &[&str]) -> Vec<ExpectationLine> {
    run(&preset(network, timeline, expect)).outcome.lines
}

#[track_caller]
fn assert_verdicts(lines: &[ExpectationLine], verdicts: &[Verdict]) {
    assert_eq!(lines.iter().map(|line| line.verdict).collect::<Vec<_>>(), verdicts, "{lines:#?}");
}

#[test]
fn counters_start_at_the_entry_and_heights_do_not() {
    let timeline =
        ["at = '10s', fault = { pause = 'n3', for = '1s' }", "name = 'mark', at = '30s'"];
    let lines = lines(
        BUSY,
        &timeline,
        &[
            "after = 'mark', within = '2s', what = 'blocks', at_least = 15",
            "after = 'mark', within = '2s', what = 'height', at_least = 15",
            "after = 'mark', within = '2s', what = 'events', kind = 'block-mined', at_most = 14",
            "after = 'mark', what = 'faults', at_most = 0",
            "after = 'mark', within = '5s', what = 'time', at_least = '5s', at_most = '5s'",
            "what = 'faults', at_least = 1",
        ],
    );
    assert_verdicts(&lines, &[Missed, Met, Met, Met, Met, Met]);
}

#[test]
fn window_measures_what_a_report_with_that_warm_up_does() {
    let warmed_up = preset(
        &format!("measure_from = '20500ms'\n{BUSY}"),
        &[],
        &["what = 'time', at_least = '1s'"],
    );
    let result = run(&warmed_up);
    let plan = Plan::new(&warmed_up);
    let report =
        Report { preset: &warmed_up, plan: &plan, outcome: &result.outcome, facts: result.facts() }
            .data();

    let mut expect = Vec::new();
    for figure in Figure::all() {
        let Some((what, value)) = figure.expected_as().zip(report.whole(figure)) else { continue };
        let bound = match figure.unit() {
            Unit::Time => format!("'{value}us'"),
            Unit::Bytes if figure != Figure::Memory => format!("'{value} B'"),
            Unit::Count => value.to_string(),
            _ => continue,
        };
        expect.push(format!(
            "after = 'mark', what = '{what}', at_least = {bound}, at_most = {bound}"
        ));
    }
    assert!(expect.len() > 30, "{expect:?}");

    let expect: Vec<_> = expect.iter().map(String::as_str).collect();
    let lines = lines(BUSY, &["name = 'mark', at = '20500ms'"], &expect);
    let others: Vec<_> = lines.iter().filter(|line| line.verdict != Met).collect();
    assert!(others.is_empty(), "{others:#?}");
}

#[test]
fn counters_include_what_the_entry_itself_does() {
    for when in ["at = '10s'", "when = 'height', at_least = 3"] {
        let entry = format!("name = 'pay', {when}, fault = {{ pay = 5, from = 'n0', to = 'n1' }}");
        let lines = lines(
            &BUSY.replace("traffic =", "# "),
            &[&entry],
            &[
                "after = 'pay', within = '5s', what = 'payment-propagation', at_most = '3s'",
                "after = 'pay', within = '10ms', what = 'transactions-mined'",
                "after = 'pay', within = '20s', what = 'transactions-mined'",
            ],
        );
        assert_verdicts(&lines, &[Met, Missed, Met]);
    }
}

#[test]
fn lower_bound_counts_at_any_moment_and_a_limit_only_at_the_end() {
    let lines = lines(
        BUSY,
        &["name = 'mark', at = '10s'", "at = '12s', fault = { kill = 'n1', for = '2s' }"],
        &[
            "after = 'mark', within = '10s', what = 'down', at_least = 1",
            "after = 'mark', within = '10s', what = 'down', at_most = 0",
            "after = 'mark', within = '3s', what = 'down', at_most = 0",
            "after = 'mark', within = '2s', what = 'down', at_least = 1",
        ],
    );
    assert_verdicts(&lines, &[Met, Met, Missed, Missed]);
    assert_eq!(lines[0].measured, "1, after 2 s");
    assert_eq!(lines[2].measured, "1, at the end of the window from 10s to 13s");
}

#[test]
fn missed_step_names_its_window_and_the_closest_value() {
    let lines = lines(
        BUSY,
        &["name = 'mark', at = '10s'", "at = '12s', fault = { kill = 'n1..n2', for = '2s' }"],
        &["after = 'mark', within = '10s', what = 'down', at_least = 3"],
    );
    assert_verdicts(&lines, &[Missed]);
    assert_eq!(lines[0].measured, "2, at 12s, was the closest in the window from 10s to 20s");
}

#[test]
fn agreement_before_the_entry_does_not_count() {
    let lines = lines(
        BUSY,
        &["name = 'split', at = '10s', fault = { partition = ['n0..n1'], for = '10s' }"],
        &[
            "after = 'split', within = '9s', what = 'same-tip'",
            "after = 'split', within = '30s', what = 'same-tip'",
        ],
    );
    assert_verdicts(&lines, &[Missed, Met]);
}

#[test]
fn step_waits_for_the_node_that_its_entry_restarts() {
    let synced = |fault: &str, other: &str| {
        let entry = format!("name = 'restart', at = '10s', fault = {{ kill = 'n1'{fault} }}");
        let timeline: Vec<_> =
            [&entry, other].into_iter().filter(|keys| !keys.is_empty()).collect();
        lines(BUSY, &timeline, &["after = 'restart', within = '20s', what = 'synced'"]).remove(0)
    };

    let back = synced(", for = '10s'", "");
    assert!(back.measured.starts_with("all 4 synced, after 1"), "{back:?}");

    let cut_off = synced(", for = '10s'", "at = '15s', fault = { partition = ['n1'] }");
    assert_eq!(cut_off.verdict, Missed, "{cut_off:?}");

    let gone = synced("", "");
    assert_eq!(gone.verdict, Met);
    assert!(gone.measured.ends_with("skipped n1 while stopped"), "{gone:?}");
}

#[test]
fn running_leaves_out_paused_and_stopped_nodes() {
    let lines = lines(
        BUSY,
        &[
            "at = '9s', fault = { kill = 'n0', for = '5s' }",
            "name = 'pause', at = '10s', fault = { pause = 'n1', for = '5s' }",
        ],
        &[
            "after = 'pause', within = '1s', what = 'running', at_least = 2, at_most = 2",
            "after = 'pause', within = '1s', what = 'running', nodes = 'n0..n1', at_most = 0",
            "after = 'pause', within = '1s', what = 'nodes', at_least = 3",
            "after = 'pause', within = '10s', what = 'running', at_least = 4",
        ],
    );
    assert_verdicts(&lines, &[Met; 4]);
    assert_eq!(lines[3].measured, "4, after 5 s");
}

#[test]
fn step_is_missed_without_its_entry_or_a_whole_window() {
    let timeline =
        ["name = 'never', when = 'ban'", "name = 'late', when = 'height', delay = '55s'"];
    let expect = [
        "after = 'never', what = 'same-tip'",
        "after = 'late', within = '30s', what = 'bans', at_most = 0",
        "after = 'late', within = '30s', what = 'blocks', at_least = 1",
    ];
    let lines = lines(BUSY, &timeline, &expect);
    assert_verdicts(&lines, &[Missed, Missed, Met]);
    assert_eq!(lines[0].measured, "\"never\" never occurred");
    assert!(lines[1].measured.ends_with("the run ended before the window did"), "{lines:?}");
}

#[test]
fn shortened_run_leaves_steps_pending() {
    let preset = preset(
        BUSY,
        &["name = 'early', at = '5s'", "name = 'late', at = '40s'"],
        &[
            "after = 'early', within = '30s', what = 'stale', at_most = 100",
            "after = 'late', what = 'same-tip'",
        ],
    );
    let lines = Scenario::simulated(&preset).duration(Duration::from_secs(10)).run().outcome.lines;

    assert_verdicts(&lines, &[Pending, Pending]);
    let until = Some(Duration::from_secs(35));
    assert_eq!(lines[0].step, Some(StepProgress::Running { until }));
    assert_eq!(lines[1].step, Some(StepProgress::Waiting));
}

#[test]
fn steps_do_not_change_the_run() {
    let timeline = [
        "name = 'mark', at = '10100ms'",
        "when = 'height', at_least = 12, fault = { restart = 'n2' }",
    ];
    let hash = |expect: &str| run(&preset(BUSY, &timeline, &[expect])).outcome.trace_hash;
    assert_eq!(
        hash("after = 'mark', within = '1234ms', what = 'bytes', at_most = '1 GB'"),
        hash("what = 'bytes', at_most = '1 GB'")
    );
}

#[test]
fn selection_narrows_a_figure() {
    let lines = lines(
        BUSY,
        &["name = 'pause', at = '10s', fault = { pause = 'n3', for = '30s' }"],
        &[
            "after = 'pause', within = '20s', what = 'deliveries', nodes = 'n3', at_most = 0",
            "after = 'pause', within = '20s', what = 'deliveries', at_most = 0",
            "after = 'pause', within = '29s', what = 'selected-lag', nodes = 'n3', at_least = 5",
            "after = 'pause', within = '29s', what = 'selected-lag', at_least = 5",
        ],
    );
    assert_verdicts(&lines, &[Met, Missed, Met, Missed]);
}

#[test]
fn mistakes_in_steps_are_explained() {
    for (expect, part) in [
        ("after = 'mrak', what = 'same-tip'", "did you mean `mark`?"),
        ("after = 'churn', what = 'same-tip'", "a fault that comes again and again"),
        ("within = '5s', what = 'same-tip'", "`within` needs `after`"),
        ("after = 'mark', by = '20s', what = 'same-tip'", "`by` and `after` cannot be used"),
        ("after = 'mark', within = '51s', what = 'stale', at_most = 1", "outlasts the run"),
        ("what = 'frist-ban', at_most = '5s'", "did you mean `first-ban`?"),
        ("what = 'first_ban', at_most = '5s'", "did you mean `first-ban`?"),
        ("what = 'hops', nodes = 'n1', at_most = 3", "it covers the whole network"),
        ("what = 'hops', at_most = '3s'", "wanted: an integer"),
        ("what = 'hops', name = 'x', at_most = 3", "cannot be used with what = \"hops\""),
        ("what = 'value-mean', at_most = 3", "what = \"value-mean\" needs `name`"),
    ] {
        let churn = "name = 'churn', every = '9s', fault = { restart = 'all' }";
        let text = text(BUSY, &["name = 'mark', at = '10s'", churn], &[expect]);
        let error = Preset::parse("steps", &text).unwrap_err().to_string();
        assert!(error.contains(part) && !error.contains("2 mistakes"), "{expect}: {error}");
    }
}
