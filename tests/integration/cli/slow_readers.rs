//! Commands that print a stream, with a reader that is slow, never reads, or leaves early.

#![cfg(unix)]

use crate::common::TIMEOUT;
use crate::common::background::{Background, output_of, program, result_when, start_in};
use rustix::process::{Pid, Signal, kill_process};
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::path::Path;
use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};

const SIMULATION: &str = "cluster hello --engine simulation --headless --duration 60s";
/// Longer than any reader's grace period.
const PAUSE: Duration = Duration::from_secs(3);

/// A pipe on which the next write blocks. It's filled with zeros.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = io::pipe().unwrap();
    rustix::io::ioctl_fionbio(&writer, true).unwrap();
    while writer.write(&[0; 512]).is_ok() {}
    rustix::io::ioctl_fionbio(&writer, false).unwrap();
    (reader, writer)
}

fn spawn(
    home: &Path,
    line: &str,
    stdout: impl Into<Stdio>,
    stderr: impl Into<Stdio>,
) -> Background {
    let mut command = program(home);
    command.current_dir(home).args(line.split(' '));
    Background(command.stdin(Stdio::null()).stdout(stdout).stderr(stderr).spawn().unwrap())
}

fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "timed out: {what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Waits for the exit code and standard error.
fn end(Background(child): &mut Background, line: &str) -> (Option<i32>, String) {
    wait_until(line, || child.try_wait().unwrap().is_some());
    let errors = child.stderr.take().map(|errors| io::read_to_string(errors).unwrap());
    (child.wait().unwrap().code(), errors.unwrap_or_default())
}

fn terminate(Background(child): &Background) {
    kill_process(Pid::from_child(child), Signal::TERM).unwrap();
}

/// Waits until a run is over, apart from its printed lines.
fn wait_for_end_of(recording: &Path) {
    wait_until("the recording's end", || {
        std::fs::read_to_string(recording).is_ok_and(|text| text.contains(r#""control":"end""#))
    });
}

/// The lines about events, which begin with their time.
fn events(output: &str) -> Vec<&str> {
    output.lines().filter(|line| line.starts_with("20")).collect()
}

#[test]
fn slow_reader_gets_everything() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let whole = output_of(home, &format!("{SIMULATION} --log-level debug --record whole.jsonl"));
    assert!(events(&whole).len() > 100, "{whole}");

    let (reader, writer) = full_pipe();
    let mut run = spawn(
        home,
        &format!("{SIMULATION} --log-level debug --record run.jsonl"),
        writer,
        Stdio::piped(),
    );
    wait_for_end_of(&home.join("run.jsonl"));
    thread::sleep(PAUSE);

    let output = io::read_to_string(reader).unwrap();
    assert_eq!(events(&output), events(&whole));
    assert_eq!(output.lines().last(), whole.lines().last());
    assert_eq!(end(&mut run, SIMULATION), (Some(0), String::new()));
}

#[test]
fn nonblocking_pipe_gets_everything() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let whole = output_of(home, &format!("{SIMULATION} --record whole.jsonl"));

    let (reader, writer) = full_pipe();
    rustix::io::ioctl_fionbio(&writer, true).unwrap();
    let mut run = spawn(home, &format!("{SIMULATION} --record run.jsonl"), writer, Stdio::piped());
    wait_for_end_of(&home.join("run.jsonl"));

    let output = io::read_to_string(reader).unwrap();
    assert_eq!(output.lines().count(), whole.lines().count());
    assert_eq!(end(&mut run, SIMULATION), (Some(0), String::new()));
}

#[test]
fn replay_waits_for_a_nonblocking_pipe() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    output_of(home, &format!("{SIMULATION} --record run.jsonl"));
    let recording = std::fs::read(home.join("run.jsonl")).unwrap();

    let (reader, mut writer) = io::pipe().unwrap();
    rustix::io::ioctl_fionbio(&reader, true).unwrap();
    let mut command = program(home);
    command
        .args(["replay", "-", "--headless", "--speed", "100x"])
        .stdin(reader)
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut replay = Background(command.spawn().unwrap());
    drop(command);

    // In such small writes, the pipe keeps running empty.
    for piece in recording.chunks(1) {
        writer.write_all(piece).unwrap();
    }
    drop(writer);
    assert_eq!(end(&mut replay, "replay"), (Some(0), String::new()));
}

#[test]
fn warning_counts_the_lines_that_a_signal_cuts_off() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let lines = output_of(home, &format!("{SIMULATION} --record whole.jsonl")).lines().count();

    let (_reader, writer) = full_pipe();
    let mut run = spawn(home, &format!("{SIMULATION} --record run.jsonl"), writer, Stdio::piped());
    wait_for_end_of(&home.join("run.jsonl"));
    terminate(&run);

    let (_, errors) = end(&mut run, SIMULATION);
    assert!(errors.contains(&format!("dropped {lines} lines")), "{lines}: {errors}");
}

#[test]
fn signal_ends_a_command_whose_output_nobody_reads() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    output_of(home, &format!("{SIMULATION} --record run.jsonl"));
    assert!(
        std::process::Command::new("mkfifo").arg(home.join("unopened")).status().unwrap().success()
    );
    let lines = [
        "cluster hello --duration 1h",
        &format!("{SIMULATION} --json --report /dev/stdout"),
        &format!("{SIMULATION} --record unopened"),
        &format!("{SIMULATION} --seeds 1..2"),
        "replay run.jsonl",
        "sweep hello --set engine=simulation --seeds 1..2 --out /dev/stdout",
        "watch",
    ];

    let (_reader, writer) = full_pipe();
    let mut runs = lines
        .map(|line| spawn(home, line, writer.try_clone().unwrap(), writer.try_clone().unwrap()));
    // Nothing shows that they have blocked. A signal that comes earlier has to end them too.
    thread::sleep(PAUSE);
    for run in &runs {
        terminate(run);
    }
    for (run, line) in runs.iter_mut().zip(lines) {
        end(run, line);
    }
}

#[test]
fn nodes_work_and_obey_stop_while_nobody_reads() {
    for line in ["node 0 --data-dir own", "cluster hello --duration 1h --data-dir own"] {
        let home = tempfile::tempdir().unwrap();
        let home = home.path();
        let (_reader, writer) = full_pipe();
        let mut run = spawn(home, line, writer, Stdio::piped());

        result_when(home, "mining_mine --node own", serde_json::Value::is_array);
        output_of(home, "stop own");
        let (_, errors) = end(&mut run, line);
        assert!(errors.contains("the output is incomplete"), "{line}: {errors}");
    }
}

#[test]
fn stop_finds_a_finished_run_that_waits_for_its_reader() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (_reader, writer) = full_pipe();
    let mut run =
        spawn(home, &format!("{SIMULATION} --record run.jsonl --rpc"), writer, Stdio::piped());
    wait_for_end_of(&home.join("run.jsonl"));

    output_of(home, "stop");
    assert_eq!(end(&mut run, SIMULATION).0, Some(0));
}

#[test]
fn command_ends_quietly_when_its_reader_leaves() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    output_of(home, &format!("{SIMULATION} --record run.jsonl"));
    let _watched = start_in(home, "node 0 --data-dir own");
    output_of(home, "status own --wait");

    for (line, code) in [
        // A test that is cut short hasn't passed.
        ("cluster hello --engine simulation --headless --duration 10h", 130),
        ("replay run.jsonl --speed 1x", 0),
        ("watch own --json", 0),
    ] {
        let (mut reader, writer) = io::pipe().unwrap();
        let mut run = spawn(home, line, writer, Stdio::piped());
        reader.read_exact(&mut [0]).unwrap();
        drop(reader);
        output_of(home, "rpc mining_mine --node own");
        assert_eq!(end(&mut run, line), (Some(code), String::new()), "{line}");
    }
}
