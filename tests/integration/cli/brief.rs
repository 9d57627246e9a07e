//! `cluster --brief`, and the hint that points to it.

#![cfg(unix)]

use crate::common::background::{Background, output_of, program, run_in};
use crate::common::terminal::Terminal;
use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

const SHORT_RUN: &str = "cluster hello --engine simulation";

const ON_SOCKETS: &str = r#"
title = "Three nodes"
about = "One of them dies."
seed = 1
engine = "sockets"
nodes = { count = 3 }
topology = { kind = "ring" }
timeline = [{ at = "2s", fault = { kill = "n2" }, note = "There goes n2." }]
"#;

fn texts<'a>(output: &'a str, label: &str) -> Vec<&'a str> {
    let label = format!("  {label}  ");
    output.lines().filter_map(|line| Some(line.split_once(&label)?.1.trim())).collect()
}

#[test]
fn demo_has_every_note_of_its_log_and_the_same_trace() {
    let home = tempfile::tempdir().unwrap();
    let log = output_of(home.path(), "cluster partition-heal --headless");
    let brief = output_of(home.path(), "cluster partition-heal --brief");

    let notes = texts(&brief, "note");
    assert_eq!(notes.len(), 8, "{brief}");
    for note in notes {
        assert!(log.contains(note), "{note}");
    }

    let trace = &brief.split_once("trace ").unwrap().1[..8];
    assert!(log.contains(&format!("trace {trace}")), "{brief}");
    assert_eq!(output_of(home.path(), "cluster partition-heal --brief"), brief);
}

#[test]
fn missed_expectation_is_named_and_fails_the_run() {
    let home = tempfile::tempdir().unwrap();
    let (code, output, _) = run_in(
        home.path(),
        &format!("{SHORT_RUN} --brief --set expect.0.at_least=3000 --set expect.0.by=1s"),
    );
    assert_eq!(code, Some(1));
    assert!(output.contains("\nFailed: "), "{output}");
    assert!(output.contains("  missed: "), "{output}");
}

#[test]
fn hint_appears_only_if_nobody_chose_the_log() {
    let home = tempfile::tempdir().unwrap();
    let (_, output, errors) = run_in(home.path(), SHORT_RUN);
    assert!(
        errors.starts_with("hint: ") && errors.lines().next().unwrap().contains("--brief"),
        "{errors}"
    );
    assert_eq!(output, output_of(home.path(), &format!("{SHORT_RUN} --headless")));

    for choice in ["--headless", "--json", "--brief", "--brief --headless", "--seeds 1..2"] {
        let (code, _, errors) = run_in(home.path(), &format!("{SHORT_RUN} {choice}"));
        assert_eq!(code, Some(0), "{choice}: {errors}");
        assert!(!errors.contains("hint"), "{choice}: {errors}");
    }
}

#[test]
fn options_for_other_output_are_refused() {
    let home = tempfile::tempdir().unwrap();
    for other in ["--json", "--seeds 1..2", "--shrink", "--log-time millis"] {
        let (code, _, errors) = run_in(home.path(), &format!("{SHORT_RUN} --brief {other}"));
        assert_eq!(code, Some(2), "{other}");
        assert!(errors.contains("cannot be used with"), "{errors}");
    }
}

#[test]
fn lines_appear_while_the_nodes_run_and_leave_out_their_shutdown() {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("three.toml"), ON_SOCKETS).unwrap();
    let mut command = program(home.path());
    command.current_dir(home.path()).args(["cluster", "three.toml", "--brief", "--duration", "3m"]);
    let mut cluster = Background(command.stdout(Stdio::piped()).spawn().unwrap());

    let mut output = String::new();
    for line in BufReader::new(cluster.0.stdout.take().unwrap()).lines().map(Result::unwrap) {
        if line.ends_with("There goes n2.") {
            kill_process(Pid::from_child(&cluster.0), Signal::INT).unwrap();
        }
        output += &format!("{line}\n");
    }

    assert!(output.contains(", until it was stopped"), "{output}");
    let events = texts(&output, "event");
    assert!(events.contains(&"The preset killed n2"), "{output}");
    assert!(!events.iter().any(|event| event.contains("stopped")), "{output}");
}

#[test]
fn terminal_gets_the_lines_instead_of_the_dashboard() {
    let mut terminal = Terminal::run(&["cluster", "hello", "--engine", "simulation", "--brief"]);
    terminal.expect("", " 0:00  event  ");
    terminal.expect("", "\nPassed: ");
    assert_eq!(terminal.end().exit_code(), 0);
}

#[test]
fn readme_shows_what_its_command_prints() {
    let command = "cluster partition-heal --brief";
    let after_command = include_str!("../../../README.md").split_once(command).unwrap().1;
    let excerpt = after_command.split_once("```text\n").unwrap().1.split_once("```").unwrap().0;

    let home = tempfile::tempdir().unwrap();
    let output = output_of(home.path(), command);
    let mut rest = output.as_str();
    for part in excerpt.split("...\n") {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part}\nis missing in\n{output}")).1;
    }
}

/// `selfish-mining` is another, but takes too long to simulate.
#[test]
fn demos_that_repeat_themselves_fit_on_two_screens() {
    let home = tempfile::tempdir().unwrap();
    for demo in ["double-spend", "majority-attack", "tristream"] {
        let brief = output_of(home.path(), &format!("cluster {demo} --brief"));
        assert!(brief.lines().count() <= 2 * 24, "{brief}");

        let notes = texts(&brief, "note");
        assert_eq!(notes.iter().collect::<BTreeSet<_>>().len(), notes.len(), "{brief}");
    }
}
