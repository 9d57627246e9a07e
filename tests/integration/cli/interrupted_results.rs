//! Results of runs that end early, and output that cannot be written.

#![cfg(unix)]

use crate::common::background::Background;
use crate::common::{TIMEOUT, rumormill, run};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

const PRESET: &str = r#"
title = "Pair"
about = "For tests."
seed = 5
engine = "simulation"
duration = "30s"

[nodes]
count = 2
mining = { nodes = "n0", tries_per_second = 100, block_time = "1s" }

[topology]
kind = "line"

[[expect]]
what = "height"
at_least = 3
by = "30s"
"#;

fn preset(directory: &Path) -> PathBuf {
    let path = directory.join("pair.toml");
    std::fs::write(&path, PRESET).unwrap();
    path
}

fn cluster(directory: &Path, arguments: &[&str]) -> Command {
    let mut command = rumormill();
    command.current_dir(directory).arg("cluster").arg(preset(directory)).args(arguments);
    command
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn report_has_the_names_that_a_preset_gives_its_nodes() {
    let directory = tempfile::tempdir().unwrap();
    let names = |preset: &str| {
        let mut command = rumormill();
        command.current_dir(directory.path());
        command.args([
            "cluster",
            preset,
            "--engine",
            "simulation",
            "--headless",
            "--duration",
            "5s",
            "--report",
            "run.json",
        ]);
        run(command);
        let report: Value =
            serde_json::from_str(&read(&directory.path().join("run.json"))).unwrap();
        report["names"].clone()
    };
    assert_eq!(names("handshake"), serde_json::json!(["alice", "carol", "bob"]));
    assert_eq!(names("ring-8"), Value::Null);
}

fn wait_until(what: &str, mut done: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !done() {
        assert!(Instant::now() < deadline, "not within {TIMEOUT:?}: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Waits for the end of a process. Returns the exit code and standard error, which has to fit into
/// its pipe.
fn end(mut process: Background) -> (Option<i32>, String) {
    wait_until("the process ends", || process.0.try_wait().unwrap().is_some());
    let errors = std::io::read_to_string(process.0.stderr.take().unwrap()).unwrap();
    (process.0.wait().unwrap().code(), errors)
}

/// Sends a signal once `count` lines with `text` are printed. Returns the exit code, standard
/// output and standard error.
fn interrupt(
    mut command: Command,
    signal: Signal,
    text: &'static str,
    count: usize,
) -> (Option<i32>, String, String) {
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let out = BufReader::new(child.stdout.take().unwrap());
    let (sender, found) = channel();
    let out = std::thread::spawn(move || {
        let (mut all, mut matching) = (String::new(), 0);
        for line in out.lines().map_while(Result::ok) {
            matching += usize::from(line.contains(text));
            if matching == count {
                let _ = sender.send(());
            }
            all += &(line + "\n");
        }
        all
    });
    let is_found = found.recv_timeout(TIMEOUT).is_ok();
    kill_process(Pid::from_child(&child), if is_found { signal } else { Signal::KILL }).unwrap();
    let (code, message) = end(Background(child));
    let out = out.join().unwrap();
    assert!(is_found, "no line with {text:?}: {out}{message}");
    (code, out, message)
}

#[test]
fn interrupted_run_reports_what_happened() {
    let directory = tempfile::tempdir().unwrap();
    let [report, junit] = ["r.json", "j.xml"].map(|name| directory.path().join(name));
    let long = [
        "--speed",
        "10x",
        "--set",
        "duration=2h",
        "--set",
        "expect.by=1h",
        "--report",
        "r.json",
        "--junit",
        "j.xml",
    ];
    // With `--duration`, the exit code is the verdict of the run.
    for (signal, duration, expected) in
        [(Signal::INT, &["--duration", "2h"][..], 130), (Signal::TERM, &[], 0)]
    {
        let command = cluster(directory.path(), &[&long, duration].concat());
        let (code, out, errors) = interrupt(command, signal, "mined block", 1);
        assert_eq!(code, Some(expected), "{out}{errors}");
        assert!(
            out.contains("\nnot decided: the height of all nodes is at least 3 by 1h ("),
            "{out}"
        );
        assert!(out.contains("s, until it was stopped\n"), "{out}");
        let json: Value = serde_json::from_str(&read(&report)).unwrap();
        assert_eq!((&json["judged"], &json["verdict"]), (&false.into(), &"pending".into()));
        assert!(read(&junit).contains("skipped=\"1\""));
        std::fs::remove_file(&report).unwrap();
    }
}

#[test]
fn interrupted_series_keeps_the_completed_runs() {
    let directory = tempfile::tempdir().unwrap();
    let command = cluster(directory.path(), &["--seeds", "1..1000000", "--report", "r.json"]);
    let (code, out, errors) = interrupt(command, Signal::INT, "seed ", 2);
    assert_eq!(code, Some(130), "{out}{errors}");
    let json: Value = serde_json::from_str(&read(&directory.path().join("r.json"))).unwrap();
    let runs = json.as_array().unwrap();
    assert!(runs.len() >= 2 && runs.iter().all(|run| run["verdict"] == "met"), "{json}");
    assert_eq!(out.lines().filter(|line| line.starts_with("seed ")).count(), runs.len(), "{out}");
    assert!(out.contains(&format!("{} of 1000000 runs", runs.len())), "{out}");
    assert_eq!(errors, format!("ended after {} of 1000000 runs\n", runs.len()));
}

#[test]
fn log_level_applies_to_the_lines() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("run.jsonl");
    let (_, all, _) = run(cluster(directory.path(), &["--record", "run.jsonl"]));
    assert!(all.contains("mined block"), "{all}");
    for level in ["error", "info,rumormill::event=warn"] {
        let (code, out, errors) = run(cluster(directory.path(), &["--log-level", level]));
        assert_eq!(code, Some(0), "{errors}");
        assert!(!out.contains("mined block") && out.contains("\nmet: "), "{out}");
        let mut replay = rumormill();
        replay.arg("replay").arg(&file).args(["--log-level", level]);
        assert!(!run(replay).1.contains("mined block"));
    }
    let (_, out, _) = run(cluster(directory.path(), &["--log-level", "debug"]));
    assert!(out.contains("tip is block"), "{out}");
}

#[test]
fn report_has_the_format_of_its_extension() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    for (name, start) in [
        ("r.json", "{\n"),
        ("latency-0.5", "{\n"),
        ("r.html", "<!"),
        ("r.csv", "preset,title,seed,"),
        ("r.dot", "digraph \"Pair, seed 5\" {"),
    ] {
        let (code, _, errors) = run(cluster(directory.path(), &["--headless", "--report", name]));
        assert_eq!((code, &*errors), (Some(0), ""));
        let text = read(&path(name));
        assert!(text.starts_with(start), "{name}: {text}");
    }
    assert_eq!(read(&path("r.csv")).lines().count(), 2);
    let (code, _, errors) = run(cluster(directory.path(), &["--headless", "--report", "r.txt"]));
    assert_eq!((code, errors.lines().count()), (Some(0), 1), "{errors}");
    assert!(
        ["r.txt", "is JSON", ".json", ".html", ".csv"].iter().all(|name| errors.contains(name)),
        "{errors}"
    );
    assert_eq!(serde_json::from_str::<Value>(&read(&path("r.txt"))).unwrap()["title"], "Pair");
}

#[test]
fn arrivals_of_all_seeds_are_in_one_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.csv");
    std::fs::write(&path, format!("{}\nold\n", rumormill_scenario::report::ARRIVAL_COLUMNS))
        .unwrap();
    let (code, _, errors) =
        run(cluster(directory.path(), &["--seeds", "5..6", "--arrivals", "a.csv"]));
    assert_eq!(code, Some(0), "{errors}");
    let text = read(&path);
    let (head, lines) = text.split_once('\n').unwrap();
    assert!(head.starts_with("seed,height,block,"), "{text}");
    let of_seed = |seed: &str| lines.lines().filter(|line| line.starts_with(seed)).count();
    assert!(of_seed("5,") > 10 && of_seed("6,") > 10, "{text}");
    assert_eq!(of_seed("5,") + of_seed("6,"), lines.lines().count());
}

/// Every write to `/dev/full` fails like one to a full disk.
#[cfg(target_os = "linux")]
#[test]
fn full_disk_exits_with_1() {
    let directory = tempfile::tempdir().unwrap();
    let (code, _, errors) =
        run(cluster(directory.path(), &["--report", "r.json", "--record", "run.jsonl"]));
    assert_eq!(code, Some(0), "{errors}");
    let preset = preset(directory.path());
    let preset = preset.to_str().unwrap();
    let full = || std::fs::File::options().write(true).open("/dev/full").unwrap();
    // Commands that write to standard output.
    for arguments in [
        &["cluster", preset][..],
        &["cluster", preset, "--json"],
        &["cluster", preset, "--seeds", "1..2"],
        &["replay", "run.jsonl"],
        &["replay", "run.jsonl", "--shiviz", "-"],
        &["compare", "r.json"],
        &["preset", "show", preset],
        &["preset", "export", preset, "--to", "compose"],
        &["node", "--print-config"],
        &["completions", "bash"],
        &["--help"],
    ] {
        let mut command = rumormill();
        command
            .current_dir(directory.path())
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(full())
            .stderr(Stdio::piped());
        let (code, errors) = end(Background(command.spawn().unwrap()));
        assert_eq!(code, Some(1), "{arguments:?}: {errors}");
        assert_eq!(errors.matches("No space left").count(), 1, "{arguments:?}: {errors}");
    }
    // Options that name a file.
    for arguments in [
        &["cluster", preset, "--report", "/dev/full"][..],
        &["cluster", preset, "--seeds", "1..2", "--report", "/dev/full"],
        &["cluster", preset, "--junit", "/dev/full"],
        &["cluster", preset, "--arrivals", "/dev/full"],
        &["cluster", preset, "--seeds", "1..2", "--arrivals", "/dev/full"],
        &["cluster", preset, "--record", "/dev/full"],
        &["compare", "r.json", "--html", "/dev/full"],
    ] {
        let mut command = rumormill();
        command.current_dir(directory.path()).args(arguments);
        let (code, _, errors) = run(command);
        assert_eq!(code, Some(1), "{arguments:?}: {errors}");
        assert!(errors.contains("No space left"), "{arguments:?}: {errors}");
    }
}

/// A disk that is full after the first kilobytes.
#[test]
fn recording_that_ends_early_exits_with_1() {
    let directory = tempfile::tempdir().unwrap();
    let preset = preset(directory.path());
    let mut command = Command::new("sh");
    let limited =
        "trap '' XFSZ; ulimit -f 8; exec \"$0\" cluster \"$1\" --headless --record run.jsonl";
    command
        .current_dir(directory.path())
        .args(["-c", limited])
        .arg(rumormill().get_program())
        .arg(preset);
    let (code, out, errors) = run(command);
    assert_eq!(code, Some(1), "{errors}");
    assert!(out.contains("\nmet: "), "the run itself succeeds: {out}");
    assert!(errors.contains("error: the recording is incomplete: "), "{errors}");
}

#[test]
#[cfg(target_os = "linux")]
fn node_goes_on_when_its_lines_cannot_be_written() {
    use crate::common::background::{mine, program, wait_for};
    let home = tempfile::tempdir().unwrap();
    let (home, errors) = (home.path(), home.path().join("errors"));
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = program(home);
    command
        .args(["node", "0", "--ephemeral", "--headless", "--no-mine"])
        .stdin(Stdio::null())
        .stdout(full);
    let mut node =
        Background(command.stderr(std::fs::File::create(&errors).unwrap()).spawn().unwrap());
    wait_until("the first lines fail", || read(&errors).contains('\n'));
    assert!(
        read(&errors).starts_with("error: cannot write to standard output"),
        "{}",
        read(&errors)
    );
    // The line about each block fails too.
    for height in 1..=3 {
        wait_for(home, &["status"], "healthy");
        mine(home, 1);
        wait_for(home, &["status"], &format!("block {height}"));
    }
    assert_eq!(node.0.try_wait().unwrap(), None, "the node has ended");
}

#[test]
fn seeds_warn_about_a_story_that_leaves_its_script() {
    let directory = tempfile::tempdir().unwrap();
    for (entry, reason) in [
        ("{ at = '5s', if = ['down = 0'], note = 'Fine.' }", None),
        // The run is too short for it, which isn't the fault of the story.
        ("{ at = '25s', note = 'Late.' }", None),
        (
            "{ at = '5s', if = ['down = 2'], note = 'Down.' }",
            Some(r#"0:05, before "Down.": it needs "down = 2", but down is 0 nodes"#),
        ),
        (
            "{ when = 'ban', note = 'Banned.' }",
            Some(r#"0:30, before "Banned.": it waits for the event "ban""#),
        ),
    ] {
        let timeline = format!("timeline=[{entry}]");
        let duration = if reason.is_some() { "30s" } else { "20s" };
        let arguments = [
            "--seeds",
            "5..6",
            "--duration",
            duration,
            "--set",
            "stage=[{ panel = 'chain' }]",
            "--set",
            &timeline,
        ];
        let (code, _, errors) = run(cluster(directory.path(), &arguments));
        assert_eq!(code, Some(0), "{errors}");

        let warning =
            format!("with seed 6, the story left its script at {}", reason.unwrap_or_default());
        assert_eq!(errors.contains(&warning), reason.is_some(), "{entry}: {errors}");
    }
}
