//! What `watch` and `status` tell an operator who was away.

#![cfg(unix)]

use crate::common::TIMEOUT;
use crate::common::background::{Background, run_in, start, wait_for};
use crate::common::terminal::Terminal;
use portable_pty::CommandBuilder;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io, thread};

/// Starts a node on any port. Returns its data directory too.
fn node(home: &Path, name: &str, more: &[&str]) -> (Background, String) {
    let directory = home.join(name).to_str().unwrap().to_owned();
    let arguments = [
        &["node", "0"],
        more,
        &["--name", name, "--data-dir", &directory, "--no-mine", "--listen", "127.0.0.1"],
    ]
    .concat();
    (start(home, &arguments), directory)
}

/// The value in the line of `status` with a label.
fn status_line(home: &Path, node: &str, label: &str) -> String {
    let status = wait_for(home, &["status", node], label);
    status.lines().find_map(|line| line.strip_prefix(label)).unwrap().trim().to_owned()
}

fn signal(node: &Background, signal: Signal) {
    kill_process(Pid::from_child(&node.0), signal).unwrap();
}

/// A thread of its own writes a node's log.
fn wait_until_logged(directory: &str, text: &str) {
    let deadline = Instant::now() + TIMEOUT;
    let has_text = |file: io::Result<fs::DirEntry>| {
        fs::read_to_string(file.unwrap().path()).unwrap().contains(text)
    };
    while !fs::read_dir(Path::new(directory).join("logs")).unwrap().any(has_text) {
        assert!(Instant::now() < deadline, "{text} is not in the log");
        thread::sleep(Duration::from_millis(20));
    }
}

fn watch(home: &Path, nodes: &[&str]) -> Terminal {
    in_terminal(home, &[&["watch"], nodes].concat())
}

fn in_terminal(home: &Path, arguments: &[&str]) -> Terminal {
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_rumormill"));
    command.args(arguments);
    command.env("XDG_DATA_HOME", home);
    command.env("XDG_CONFIG_HOME", "/nonexistent");
    Terminal::start(command)
}

fn wait_for_row(terminal: &mut Terminal, words: &[&str]) {
    terminal.wait(TIMEOUT, &words.join(" "), |screen| {
        screen.lines().any(|row| words.iter().all(|word| row.contains(word)))
    });
}

#[test]
fn bare_status_lists_several_nodes_only_on_a_terminal() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let nodes = ["alice", "bob"].map(|name| node(home, name, &[]));
    for (_, directory) in &nodes {
        wait_for(home, &["status", directory, "--wait"], "healthy");
    }

    let mut terminal = in_terminal(home, &["status"]);
    wait_for_row(&mut terminal, &["alice", "healthy"]);
    wait_for_row(&mut terminal, &["bob", "healthy"]);
    assert_eq!(terminal.end().exit_code(), 0);

    let (code, _, errors) = run_in(home, "status");
    assert_eq!(code, Some(2));
    assert!(errors.contains("several nodes"), "{errors}");
}

#[test]
fn refusing_node_names_the_limit_per_address() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (_alice, directory) = node(home, "alice", &["--max-per-ip", "1", "--fixed-peers"]);
    let address = status_line(home, &directory, "address");
    let _others = ["bob", "carol"].map(|name| node(home, name, &[&address, "--fixed-peers"]));
    wait_for(
        home,
        &["status", &directory],
        "refused 127.0.0.1, which has reached the limit per IP address of 1",
    );
}

#[test]
fn node_tells_a_crash_from_a_clean_stop() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (mut first, directory) = node(home, "alice", &[]);
    wait_for(home, &["status", &directory], "started");
    signal(&first, Signal::TERM);
    first.0.wait().unwrap();
    let (second, _) = node(home, "alice", &[]);
    let status = wait_for(home, &["status", &directory], "started again after");
    assert!(status.contains("  stopped\n") && !status.contains("crashed"), "{status}");
    drop(second);
    let _third = node(home, "alice", &[]);
    let status = wait_for(home, &["status", &directory, "--wait"], "crashed or was killed");
    let rows = ["started again (2 times in", "crashed or was killed", "  stopped\n"]
        .map(|row| status.find(row));
    assert!(rows[0].is_some() && rows.is_sorted(), "the newest is first: {status}");
}

#[test]
fn own_crash_opens_the_last_lines_before_it() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (crashing, directory) = node(home, "alice", &[]);
    wait_for(home, &["status", &directory], "started");
    let address = status_line(home, &directory, "address");
    wait_until_logged(&directory, &address);
    drop(crashing);

    let mut terminal = in_terminal(
        home,
        &["node", "0", "--data-dir", &directory, "--no-mine", "--listen", "127.0.0.1"],
    );
    terminal.expect("", "crashed or was killed");
    // The parts of the restart are the start, and below it the crash.
    terminal.press("ww\rjj\r");
    wait_for_row(&mut terminal, &["last run", "listening on", &address]);
}

#[test]
fn watch_finds_nodes_and_tells_silence_from_an_end() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let mut terminal = watch(home, &[]);
    terminal.expect("", "None of your nodes runs on this machine");
    let [(alice, _), (bob, _), (carol, _)] =
        ["alice", "bob", "carol"].map(|name| node(home, name, &[]));
    ["alice", "bob", "carol"]
        .into_iter()
        .for_each(|name| wait_for_row(&mut terminal, &[name, " s "]));
    signal(&alice, Signal::STOP);
    signal(&bob, Signal::TERM);
    drop(carol);
    wait_for_row(&mut terminal, &["alice", "no answer"]);
    terminal.expect("", "bob stopped");
    terminal.expect("", "carol crashed or was killed");
    terminal.expect("", "alice stopped answering");
    // A node takes a shorter pause for the delay of a busy machine.
    terminal.press("E");
    terminal.wait(TIMEOUT, "a long silence", |screen| {
        (9..60).any(|time| screen.contains(&format!("answered for {time} s")))
    });
    terminal.press("E");
    signal(&alice, Signal::CONT);
    terminal.wait(TIMEOUT, "the cause", |screen| {
        screen.contains("alice was frozen for") && !screen.contains("alice stopped answering")
    });
}

/// Returns as soon as a file exists, however briefly, or when the time is up.
fn spin_until_exists(path: &Path, time: Duration) {
    let deadline = Instant::now() + time;
    while !path.exists() && Instant::now() < deadline {
        thread::yield_now();
    }
}

#[test]
fn freeze_that_begins_while_the_journal_is_saved_is_noticed() {
    const FREEZE: Duration = Duration::from_secs(6);

    let home = tempfile::tempdir().unwrap();
    let (alice, directory) = node(home.path(), "alice", &[]);
    let path = Path::new(&directory);
    spin_until_exists(&path.join("running"), TIMEOUT);
    // The node saves its start a second later. On a busy machine we may miss that, and freeze it
    // between two saves.
    spin_until_exists(&path.join("journal.jsonl.new"), Duration::from_secs(3));

    signal(&alice, Signal::STOP);
    // A thread that waits for the disk stops only afterwards.
    waitpid(Some(Pid::from_child(&alice.0)), WaitOptions::UNTRACED).unwrap();
    thread::sleep(FREEZE);
    signal(&alice, Signal::CONT);

    wait_for(home.path(), &["status", &directory], "was frozen for");
}

#[test]
fn status_names_the_settings_of_a_missing_peer() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let peers = [
        node(home, "good", &["--network", "monday"]),
        node(home, "plain", &["--network", "monday", "--transport", "plain"]),
        node(home, "other", &["--network", "tuesday"]),
    ];
    let [good, plain, other] =
        peers.each_ref().map(|(_, directory)| status_line(home, directory, "address"));
    let (_node, directory) = node(home, "alice", &[&good, &plain, &other, "--network", "monday"]);
    for text in [
        "--transport",
        "it has --network tuesday, this node --network monday",
        "good joined",
        "transport  noise",
        "network    monday",
    ] {
        wait_for(home, &["status", &directory], text);
    }
    let status = wait_for(home, &["status", &directory], "reputation");
    let row: Vec<&str> = status
        .lines()
        .find(|line| line.starts_with("  good "))
        .unwrap()
        .split_whitespace()
        .collect();
    assert_eq!((row[1], row[4]), (good.as_str(), "0"), "{status}");
}
