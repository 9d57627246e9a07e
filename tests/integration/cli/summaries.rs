//! On a terminal, a run ends with a summary in plain words.

#![cfg(unix)]

use crate::common::terminal::{PROGRAM, Terminal};
use crate::common::{rumormill, run};
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::report::from_json;
use rumormill_scenario::values::format::millis;
use rustix::process::Signal;
use std::path::Path;
use std::time::Duration;

const PASSES: &str = "cluster hello --engine simulation --headless --log-level error";
const FAILS: &str = "cluster hello --engine simulation --headless --log-level error --set \
                     expect.0.at_least=3000 --set expect.0.by=1s";

fn start(directory: &Path, arguments: &str) -> Terminal {
    let mut command = portable_pty::CommandBuilder::new(PROGRAM);
    command.args(shell_words::split(arguments).unwrap());
    command.cwd(directory);
    command.env("XDG_CONFIG_HOME", "/nonexistent");
    Terminal::start(command)
}

/// Runs the program, and returns the screen once it shows the verdict.
fn ending(directory: &Path, arguments: &str, verdict: &str, code: u32) -> String {
    let mut terminal = start(directory, arguments);
    terminal.expect("", verdict);
    assert_eq!(terminal.end().exit_code(), code, "{arguments}");
    terminal.read_to_end();
    terminal.screen.screen().contents()
}

#[test]
fn summary_has_the_figures_of_the_report_and_a_pipe_keeps_its_lines() {
    let directory = tempfile::tempdir().unwrap();
    let screen = ending(directory.path(), &format!("{PASSES} --report run.json"), "\nPassed: ", 0);
    let report =
        from_json(&std::fs::read_to_string(directory.path().join("run.json")).unwrap(), |run| run)
            .unwrap()
            .remove(0);
    // The links of `hello` have no latency.
    assert!(report.whole(Figure::BlockP50).unwrap() < 100);
    let all = millis(Duration::from_micros(report.whole(Figure::Propagation).unwrap()));
    for sentence in [
        format!("\n{} blocks were mined.", report.whole(Figure::Mined).unwrap()),
        format!(
            "A typical block reached half the nodes in under 0.1 ms, and all of them in {all} \
             (medians)."
        ),
        format!("Final state: {}.", report.standing),
    ] {
        assert!(screen.contains(&sentence) && !screen.contains("p95"), "{sentence}\n{screen}");
    }

    let mut command = rumormill();
    command.args(PASSES.split(' '));
    let (_, piped, _) = run(command);
    assert!(piped.contains("median p50") && !piped.contains("Passed"), "{piped}");
    let json = ending(directory.path(), &format!("{PASSES} --json"), "\"agreed\":true", 0);
    assert!(!json.contains("Passed"), "{json}");
}

#[test]
fn failed_run_and_its_replay_name_the_missed_expectation() {
    let directory = tempfile::tempdir().unwrap();
    let missed = "was missed.\n  missed: the height";
    ending(directory.path(), &format!("{FAILS} --record run.jsonl"), missed, 1);
    let screen =
        ending(directory.path(), "replay run.jsonl --headless --log-level error", missed, 0);
    assert!(screen.contains("replayed 3 nodes up to"), "{screen}");

    let mut dashboard = start(directory.path(), "replay run.jsonl --at 5s");
    dashboard.expect("", "n2");
    dashboard.expect("q", missed);
}

#[test]
fn seeds_end_with_their_verdict() {
    let directory = tempfile::tempdir().unwrap();
    ending(directory.path(), &format!("{PASSES} --seeds 1..2"), "2 of 2 runs passed.", 0);
    let failed = "2 of 2 runs failed, with seeds 1,2\n  missed in 2 runs: the height";
    ending(directory.path(), &format!("{FAILS} --seeds 1..2"), failed, 1);
}

#[test]
fn few_blocks_are_not_called_typical() {
    let directory = tempfile::tempdir().unwrap();
    let preset = "title = \"Split\"\nabout = \"Two halves.\"\nseed = 1\nengine = \
                  \"simulation\"\nduration = \"40s\"\ntopology.kind = \"ring\"\nnodes = { count = \
                  4, mining = { nodes = \"n0\", block_time = \"1s\" } }\n[[timeline]]\nat = \
                  \"10s\"\nfault = { partition = [[\"n0..n1\"], [\"n2..n3\"]] }\n";
    std::fs::write(directory.path().join("split.toml"), preset).unwrap();
    let screen = ending(
        directory.path(),
        "cluster split.toml --headless --log-level error",
        "Failed: without expectations",
        1,
    );
    assert!(screen.contains("that could be timed") && !screen.contains("typical"), "{screen}");
}

#[test]
fn summary_lists_the_first_faults_and_counts_added_nodes() {
    let directory = tempfile::tempdir().unwrap();
    let preset = r#"
        title = "Faults"
        about = "Four faults."
        seed = 1
        engine = "simulation"
        duration = "9s"
        topology.kind = "ring"
        nodes.count = 4
        timeline = [
            { at = "1s", fault = { kill = "n1", for = "2s" } },
            { at = "2s", fault = { kill = "n2" } },
            { at = "4s", fault = { add = "n4", to = "n0" } },
            { at = "5s", fault = { kill = "n3", for = "1s" } },
        ]
    "#;
    std::fs::write(directory.path().join("faults.toml"), preset).unwrap();
    let screen = ending(
        directory.path(),
        "cluster faults.toml --headless --log-level error",
        "but nothing was checked",
        0,
    );
    for words in [
        "5 nodes ran",
        "From 1s to 3s: kill n1",
        "From 2s on: kill n2",
        "At 4s: add n4",
        "1 more fault followed",
    ] {
        assert!(screen.contains(words), "{words}\n{screen}");
    }
}

#[test]
fn run_without_blocks_says_nothing_about_them() {
    let directory = tempfile::tempdir().unwrap();
    let preset = "title = \"Idle\"\nabout = \"Two nodes.\"\nseed = 1\nengine = \
                  \"simulation\"\nduration = \"5s\"\ntopology.kind = \"line\"\nnodes.count = 2\n";
    std::fs::write(directory.path().join("idle.toml"), preset).unwrap();
    let screen = ending(
        directory.path(),
        "cluster idle.toml --headless --log-level error",
        "but nothing was checked",
        0,
    );
    assert!(screen.contains("Idle: 2 nodes ran for 5s") && !screen.contains("block"), "{screen}");
}

#[test]
fn interrupted_run_has_no_verdict() {
    let directory = tempfile::tempdir().unwrap();
    let mut terminal = start(
        directory.path(),
        "cluster hello --engine simulation --headless --speed 1x --duration 1h",
    );
    terminal.expect("", " n2 ");
    terminal.signal(Signal::INT);
    terminal.expect("", "No verdict: when the run stopped");
    assert_eq!(terminal.end().exit_code(), 130);
}
