//! `rumormill cluster --processes`: every node is a process, and none outlives the launcher.

#![cfg(unix)]

use crate::common::{TIMEOUT, rumormill};
use rumormill_node::proto::{self, Event};
use rumormill_scenario::run::{NodeAction, RunDirectory, SocketBackend};
use rumormill_scenario::{Backend, Preset};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

/// `rumormill cluster PRESET --processes` with the nodes' data below `directory`.
fn cluster(directory: &Path, preset: &str) -> Command {
    let mut command = rumormill();
    command.env("TMPDIR", directory).args(["cluster", preset, "--processes"]).stdin(Stdio::null());
    command
}

/// Runs a cluster to its end. Returns the exit code, the JSON lines and standard error.
fn run(directory: &Path, preset: &str, arguments: &[&str]) -> (Option<i32>, Vec<Value>, String) {
    let mut command = cluster(directory, preset);
    command.arg("--json").args(arguments);
    let (code, lines, errors) = crate::common::run(command);
    (code, lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect(), errors)
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect()
}

/// The lock files of three nodes. The system releases the locks when the processes end, however
/// they end.
fn lock_files(run_directory: &Path) -> Vec<File> {
    (0..3).map(|node| File::open(run_directory.join(format!("n{node}/lock"))).unwrap()).collect()
}

fn wait_until_released(locks: Vec<File>) {
    assert!(!locks.is_empty());
    for lock in locks {
        let (sender, released) = channel();
        std::thread::spawn(move || sender.send(lock.lock()));
        released.recv_timeout(TIMEOUT).expect("a node's process still runs").unwrap();
    }
}

fn pid(run_directory: &Path, node: u32) -> Pid {
    let text = std::fs::read_to_string(run_directory.join(format!("n{node}/lock"))).unwrap();
    Pid::from_raw(text.trim().parse().unwrap()).unwrap()
}

/// Starts all nodes of the preset `hello`. Returns the backend, its directory and the nodes'
/// events.
fn start_backend(directory: &Path) -> (SocketBackend, PathBuf, Receiver<(u32, Event)>) {
    let run_directory = RunDirectory::create(directory).unwrap();
    let path = run_directory.path.clone();
    let program = PathBuf::from(env!("CARGO_BIN_EXE_rumormill"));
    let mut backend =
        SocketBackend::processes(&Preset::find("hello").unwrap(), program, run_directory);
    let (sender, events) = channel();
    backend.set_events(Arc::new(move |event| drop(sender.send((event.node, event.event)))));
    for node in 0..3 {
        backend.control(node, NodeAction::Start).unwrap();
    }
    (backend, path, events)
}

fn wait_for(
    events: &Receiver<(u32, Event)>,
    what: &str,
    mut is_wanted: impl FnMut(u32, &Event) -> bool,
) {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let timeout = deadline.saturating_duration_since(Instant::now());
        let (node, event) =
            events.recv_timeout(timeout).unwrap_or_else(|_| panic!("no such event: {what}"));
        if is_wanted(node, &event) {
            return;
        }
    }
}

#[test]
fn process_tells_the_id_of_its_message() {
    let directory = tempfile::tempdir().unwrap();
    let (mut backend, _, events) = start_backend(directory.path());

    // On a busy machine, an answer can come too late. It must not pass for that of the next
    // message, which is longer.
    for size in 1..100 {
        let publish = proto::Command::Publish {
            topic: "test".to_owned(),
            kind: "message".to_owned(),
            data: vec![0; size],
        };
        if let Some(sent) = backend.originate(0, publish).unwrap() {
            return wait_for(&events, "the message", |_, event| match *event {
                Event::Published { id, bytes, .. } => id == sent && bytes == size,
                _ => false,
            });
        }
    }
    panic!("the process never answers");
}

#[test]
fn preset_runs_with_a_process_per_node() {
    let directory = tempfile::tempdir().unwrap();
    // The preset `hello`, six times as fast.
    let text =
        Preset::text("hello").unwrap().replace("\"4s\"", "\"650ms\"").replace("\"1m\"", "\"10s\"");
    let path = directory.path().join("hello.toml");
    std::fs::write(&path, text).unwrap();
    let data = tempfile::tempdir().unwrap();
    let (code, lines, errors) = run(data.path(), path.to_str().unwrap(), &[]);
    assert_eq!((code, errors.as_str()), (Some(0), ""), "{lines:?}");
    let verdict = lines.last().unwrap();
    assert_eq!(
        (verdict["verdict"].as_str(), verdict["counts"]["met"].as_u64()),
        (Some("met"), Some(3)),
        "{verdict}"
    );
    for kind in ["started", "stopped"] {
        assert_eq!(lines.iter().filter(|line| line["event"] == kind).count(), 3, "{kind}");
    }
    assert_eq!(entries(data.path()), [] as [PathBuf; 0], "the data was not removed");
}

#[test]
fn processes_end_with_a_killed_launcher_and_the_next_run_removes_their_data() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = cluster(directory.path(), "hello");
    let mut launcher =
        command.arg("--json").stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(launcher.stdout.take().unwrap()).lines();
    for _ in 0..3 {
        assert!(
            lines.any(|line| line.unwrap().contains("\"started\"")),
            "the launcher ended early"
        );
    }
    // Another one tells nodes from other terminals how to join.
    let run_directories: Vec<_> =
        entries(directory.path()).into_iter().filter(|path| path.join("n0").exists()).collect();
    assert_eq!(run_directories.len(), 1);
    let locks = lock_files(&run_directories[0]);
    assert!(locks.iter().all(|lock| lock.try_lock().is_err()), "the nodes hold no locks");
    launcher.kill().unwrap();
    launcher.wait().unwrap();
    wait_until_released(locks);

    assert!(run_directories[0].exists());
    let (_, _, errors) = run(directory.path(), "hello", &["--duration", "1s"]);
    assert!(errors.contains(run_directories[0].to_str().unwrap()), "{errors}");
    assert_eq!(entries(directory.path()), [] as [PathBuf; 0]);
}

/// Starts `hello` with an expectation that a dead node can't miss, and kills n1 from outside.
/// Returns the launcher and its remaining lines, once it has reported that.
fn cluster_with_a_dead_node(
    directory: &Path,
    arguments: &[&str],
) -> (Child, impl Iterator<Item = Value> + use<>) {
    let mut command = cluster(directory, "hello");
    command.args(["--json", "--set", "expect=[{what='bans',at_most=0}]"]).args(arguments);
    let mut launcher = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let lines = BufReader::new(launcher.stdout.take().unwrap()).lines();
    let mut lines = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());

    for _ in 0..3 {
        assert!(lines.any(|line| line["event"] == "started"), "the launcher ended early");
    }
    let run_directory = entries(directory).into_iter().find(|path| path.join("n0").exists());
    kill_process(pid(&run_directory.unwrap(), 1), Signal::KILL).unwrap();
    assert!(lines.any(|line| line["event"] == "down"), "the launcher ended early");
    (launcher, lines)
}

#[test]
fn node_that_is_killed_from_outside_fails_the_run() {
    let directory = tempfile::tempdir().unwrap();
    let (mut launcher, lines) = cluster_with_a_dead_node(directory.path(), &["--duration", "15s"]);

    let report = lines.last().unwrap();
    assert_eq!(launcher.wait().unwrap().code(), Some(1));
    assert_eq!(report["expectations"][0]["verdict"], "met");
    assert!(report["failure"].as_str().unwrap().contains(" died at "), "{}", report["failure"]);
}

#[test]
fn stopping_a_cluster_with_a_dead_node_is_no_failure() {
    let directory = tempfile::tempdir().unwrap();
    let (mut launcher, lines) = cluster_with_a_dead_node(directory.path(), &[]);

    kill_process(Pid::from_child(&launcher), Signal::TERM).unwrap();
    assert_eq!(lines.last().unwrap()["verdict"], "pending");
    assert_eq!(launcher.wait().unwrap().code(), Some(0));
}

#[test]
fn dropping_the_backend_ends_its_processes_and_removes_their_data() {
    let directory = tempfile::tempdir().unwrap();
    let (backend, run_directory, _events) = start_backend(directory.path());
    let locks = lock_files(&run_directory);
    drop(backend);
    assert!(locks.iter().all(|lock| lock.try_lock().is_ok()), "a process still runs");
    assert!(!run_directory.exists());
}

#[test]
fn only_an_unexpected_exit_is_a_failure() {
    let directory = tempfile::tempdir().unwrap();
    let (mut backend, run_directory, events) = start_backend(directory.path());
    assert_eq!(backend.take_failed(), []);
    kill_process(pid(&run_directory, 1), Signal::KILL).unwrap();
    wait_for(&events, "a neighbor disconnects", |node, event| {
        node != 1 && matches!(event, Event::Disconnected { .. })
    });
    let deadline = Instant::now() + TIMEOUT;
    let failed = loop {
        let failed = backend.take_failed();
        if !failed.is_empty() || Instant::now() > deadline {
            break failed;
        }
        let _ = events.recv_timeout(Duration::from_millis(20));
    };
    assert_eq!(failed.len(), 1, "{failed:?}");
    assert!(failed[0].0 == 1 && failed[0].1.contains("SIGKILL"), "{failed:?}");
    assert_eq!(backend.take_failed(), []);

    backend.control(2, NodeAction::Command(rumormill_node::proto::Command::Shutdown)).unwrap();
    wait_for(&events, "n2 stops", |node, event| node == 2 && matches!(event, Event::Stopped));
    backend.control(2, NodeAction::Start).unwrap();
    assert_eq!(backend.take_failed(), []);
    backend.control(1, NodeAction::Start).unwrap();
    wait_for(&events, "n1 connects again", |node, event| {
        node == 1 && matches!(event, Event::Connected { .. })
    });
    backend.stop();
}

/// Has n0 mine a block, and waits until n2 has reached a height above `height`. Returns that
/// height.
fn grow(backend: &mut SocketBackend, events: &Receiver<(u32, Event)>, mut height: u64) -> u64 {
    backend.control(0, NodeAction::Command(proto::Command::MineBlock)).unwrap();
    wait_for(events, "n2 gets a block", |node, event| match event {
        Event::TipChanged { height: new, .. } if node == 2 && *new > height => {
            height = *new;
            true
        }
        _ => false,
    });
    height
}

/// Kills n2 and starts it again. Returns the height at which it starts.
fn kill_and_restart(backend: &mut SocketBackend, events: &Receiver<(u32, Event)>) -> u64 {
    backend.control(2, NodeAction::Kill).unwrap();
    backend.control(2, NodeAction::Start).unwrap();

    let mut stored = 0;
    wait_for(events, "n2 starts", |node, event| match event {
        Event::Stopped => panic!("n{node} has shut down"),
        Event::Started { height, .. } if node == 2 => {
            stored = *height;
            true
        }
        _ => false,
    });
    stored
}

#[test]
fn killed_node_restarts_from_its_store() {
    let directory = tempfile::tempdir().unwrap();
    let (mut backend, _, events) = start_backend(directory.path());

    // No event says that a block is stored, so each attempt gives the disk twice as many blocks'
    // time as the last.
    let mut height = 0;
    let mut stored = 0;
    for blocks in [4, 8, 16, 32, 64] {
        for _ in 0..blocks {
            height = grow(&mut backend, &events, height);
        }
        stored = kill_and_restart(&mut backend, &events);
        if stored > 0 {
            break;
        }
    }
    assert!(stored > 0, "it has lost all of its {height} blocks");

    grow(&mut backend, &events, height.max(stored));
    assert_eq!(backend.take_failed(), []);
}

#[test]
fn processes_require_the_sockets_engine() {
    let directory = tempfile::tempdir().unwrap();
    let (code, _, errors) = run(directory.path(), "hello", &["--engine", "simulation"]);
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("--processes") && errors.contains("--engine sockets"), "{errors}");
    assert_eq!(entries(directory.path()), [] as [PathBuf; 0]);
}

#[test]
fn child_command_fails_without_a_launcher() {
    let output = rumormill().arg("_child").stdin(Stdio::null()).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("cluster --processes"), "{output:?}");
}
