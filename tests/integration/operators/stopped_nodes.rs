//! `watch` and `status` know about nodes that don't run, and keep networks apart.

#![cfg(unix)]

use crate::common::TIMEOUT;
use crate::common::background::{Background, output_of, result_when, run_in, start_in};
use crate::common::terminal::{PROGRAM, Terminal};
use portable_pty::CommandBuilder;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fs::File;
use std::path::Path;
use std::time::{Duration, SystemTime};

const DAY: Duration = Duration::from_secs(24 * 3_600);

/// Starts a node whose data directory is not named after it, and waits until it is on the user's
/// list.
fn node(home: &Path, name: &str, more: &str) -> Background {
    let node =
        start_in(home, &format!("node 0 --name {name} --data-dir {name}.data --no-mine {more}"));
    output_of(home, &format!("status {name} --wait"));
    node
}

fn signal(node: &Background, signal: Signal) {
    kill_process(Pid::from_child(&node.0), signal).unwrap();
}

fn stop(mut node: Background) {
    signal(&node, Signal::TERM);
    assert!(node.0.wait().unwrap().success());
}

fn status(home: &Path, node: &str) -> Value {
    serde_json::from_str(&run_in(home, &format!("status {node} --json")).1).unwrap()
}

fn down_nodes(home: &Path) -> Vec<Value> {
    status(home, "ann")["down_nodes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|node| node["name"].clone())
        .collect()
}

fn watch(home: &Path) -> Terminal {
    let mut command = CommandBuilder::new(PROGRAM);
    command.arg("watch");
    command.env("XDG_DATA_HOME", home);
    command.env("XDG_CONFIG_HOME", home);
    Terminal::start(command)
}

#[test]
fn status_tells_a_crash_from_a_clean_stop() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _ann = node(home, "ann", "");
    drop(node(home, "ben", ""));
    stop(node(home, "cyd", ""));

    let (code, report, _) = run_in(home, "status ben");
    assert!(code == Some(1) && report.contains("down: crashed or was killed at"), "{report}");
    assert_eq!(status(home, "cyd.data")["stopped_cleanly"], true);
    assert_eq!(down_nodes(home), ["ben"]);

    assert_eq!(run_in(home, "status ann --dismiss").0, Some(1), "it runs");
    output_of(home, "status ben --dismiss");
    assert_eq!(down_nodes(home), [""; 0]);
    assert!(home.join("ben.data/journal.jsonl").exists());
}

#[test]
fn crash_is_listed_for_a_day() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _ann = node(home, "ann", "");
    drop(node(home, "ben", ""));
    std::fs::remove_file(home.join("ben.data/journal.jsonl")).unwrap();

    let crash_before = |age| {
        File::create(home.join("ben.data/running"))
            .unwrap()
            .set_modified(SystemTime::now() - age)
            .unwrap()
    };
    crash_before(DAY - Duration::from_secs(600));
    assert_eq!(down_nodes(home), ["ben"]);
    crash_before(DAY + Duration::from_secs(1));
    assert_eq!(down_nodes(home), [""; 0]);
}

#[test]
fn node_is_found_by_all_that_is_printed_for_it() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _nodes = [node(home, "ann", ""), node(home, "ben", "")];
    let ann = status(home, "ann");
    let (id, address) = ann["id"].as_str().zip(ann["address"].as_str()).unwrap();
    let port = address.trim_start_matches("127.0.0.1");

    for name in [address, port, &id[..8], &format!("'ann#{}'", &id[..4]), "--node ann"] {
        assert_eq!(status(home, name)["id"], id, "{name}");
    }

    let _cyd = node(home, "cyd", port);
    let peers = result_when(home, "--node cyd net_peers", |peers| peers[0]["traffic"].is_array());
    assert_eq!(peers[0]["label"], "ann");
    assert!(status(home, "cyd")["connections"][0]["last_heard"].is_number());
}

#[test]
fn status_of_a_frozen_node_says_since_when() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let ann = node(home, "ann", "");
    ann.freeze();

    let (code, _, error) = run_in(home, "status ann");
    assert!(
        code == Some(1)
            && error.contains("does not answer")
            && error.contains("no sign of life since "),
        "{error}"
    );
}

#[test]
fn rpc_has_the_details_that_the_peers_view_leaves_out() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _ann = node(home, "ann", "");
    let address = status(home, "ann")["address"].as_str().unwrap().to_owned();
    let _ben = node(home, "ben", &address);

    let peers = result_when(home, "net_peers --node ben", |peers| peers[0]["ready"] == true);
    assert_eq!(peers[0]["protocol"], 1);
    for field in [
        "health",
        "dropped",
        "last_request",
        "last_received",
        "receipt_ms",
        "upload_limit",
        "reputation_changes",
    ] {
        assert!(peers[0].get(field).is_some(), "{field} in {peers}");
    }
    result_when(home, "node_overview --node ben", |overview| {
        overview["answered_addresses"] == 1 && overview["discovery"].is_array()
    });
}

#[test]
fn watch_shows_what_happened_before_it_began() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let ann = node(home, "ann", "");
    drop(node(home, "ben", ""));
    stop(node(home, "cyd", ""));
    let dee = node(home, "dee", "");
    signal(&dee, Signal::STOP);

    let mut terminal = watch(home);
    terminal.expect("", "ben is down, dee gives no answer");
    assert!(!terminal.screen.screen().contents().contains("cyd"));
    terminal.expect("E\r", "[8 Logs]");
    terminal.expect("", "started as");

    terminal.expect("1D", "ben is hidden");
    assert_eq!(down_nodes(home), [""; 0]);

    signal(&dee, Signal::CONT);
    stop(ann);
    terminal.wait(TIMEOUT, "no alarm", |screen| {
        screen.contains("ann stopped") && !screen.contains('✗')
    });
    terminal.press("q");
    assert!(terminal.end().success());
}

#[test]
fn watch_shows_networks_separately() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _ann = node(home, "ann", "");
    let _cyd = node(home, "cyd", "--network trial");
    output_of(home, "rpc --node ann mining_mine blocks=3");
    output_of(home, "rpc --node cyd mining_mine blocks=5");

    let mut terminal = watch(home);
    terminal.expect("", "switches to lab/trial");
    terminal.wait(TIMEOUT, "both chains", |screen| {
        screen.contains("alone at block 3") && screen.contains("alone at block 5")
    });
    let screen = terminal.screen.screen().contents();
    assert!(
        !screen.contains("fork") && !screen.contains("behind:") && !screen.contains("● cyd"),
        "{screen}"
    );

    terminal.expect("o", "network lab/trial");
    terminal.press("q");
    assert!(terminal.end().success());
}

#[test]
fn directory_explains_the_node_of_another_user() {
    let service = tempfile::tempdir().unwrap();
    let operator = tempfile::tempdir().unwrap();
    let directory = service.path().join("ann.data");
    let ask = format!("status {}", directory.display());

    let ann = node(service.path(), "ann", "");
    let id = status(service.path(), "ann")["id"].clone();
    drop(ann);
    let (code, output, errors) = run_in(operator.path(), &ask);
    assert_eq!(code, Some(1), "{errors}");
    assert!(output.contains("down: crashed or was killed at "), "{output}{errors}");

    stop(node(service.path(), "ann", ""));
    let ended = status(operator.path(), directory.to_str().unwrap());
    assert_eq!(ended["stopped_cleanly"], true);
    assert_eq!(ended["id"], id);
}

#[test]
fn directory_that_cannot_be_read_is_not_mistaken_for_no_node() {
    use std::os::unix::fs::PermissionsExt;
    let home = tempfile::tempdir().unwrap();
    let directory = home.path().join("private");
    std::fs::create_dir(&directory).unwrap();
    std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o000)).unwrap();
    let is_enforced = std::fs::read_dir(&directory).is_err();

    let (_, _, errors) = run_in(home.path(), "status ./private");
    std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o700)).unwrap();
    // Root can read it anyway.
    let expected =
        if is_enforced { "you lack the permission to read ./private" } else { "is not a node" };
    assert!(errors.contains(expected), "{errors}");
}

#[test]
fn published_port_that_resets_the_connection_suggests_rpc_listen() {
    let home = tempfile::tempdir().unwrap();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let engine = std::thread::spawn(move || drop(listener.accept()));

    let (_, _, errors) = run_in(home.path(), &format!("status http://{address}"));
    assert!(errors.contains("with --rpc-listen 0.0.0.0"), "{errors}");
    engine.join().unwrap();
}
