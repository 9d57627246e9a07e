//! The messages between two nodes: on each kind of dashboard, over RPC, and where they must not
//! appear.

#![cfg(unix)]

use crate::common::background::{Background, output_of, result_when, run_in, start_in};
use crate::common::terminal::{PROGRAM, Terminal};
use portable_pty::CommandBuilder;
use serde_json::{Value, json};
use std::path::Path;

fn dashboard(home: &Path, line: &str) -> Terminal {
    let mut command = CommandBuilder::new(PROGRAM);
    command.args(line.split(' '));
    command.cwd(home);
    command.env("XDG_DATA_HOME", home);
    command.env("XDG_CONFIG_HOME", home);
    Terminal::start(command)
}

/// Starts alice with three blocks. Returns her and her address.
fn alice(home: &Path) -> (Background, String) {
    let node = start_in(home, "node 0 --name alice --data-dir alice --no-mine");
    output_of(home, "status alice --wait");
    output_of(home, "rpc --node alice mining_mine blocks=3");
    let status: Value = serde_json::from_str(&run_in(home, "status alice --json").1).unwrap();
    (node, status["address"].as_str().unwrap().to_owned())
}

fn has_kind(entries: &Value, kind: &str) -> bool {
    entries
        .as_array()
        .is_some_and(|entries| entries.iter().any(|entry| entry["frame"]["kind"] == kind))
}

#[test]
fn second_node_shows_how_it_got_its_blocks_and_records_none_of_it() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (_alice, address) = alice(home);

    let mut bob = dashboard(
        home,
        &format!("node 0 {address} --name bob --data-dir bob --no-mine --record bob.jsonl"),
    );
    bob.expect("", "in sync at block 3");
    bob.expect("\r", "Messages with alice");
    bob.expect("g", "encrypted with Noise");
    for text in ["handshake-ack height 3", "get-headers after block 0", "blocks 1 to 3"] {
        bob.expect("", text);
    }
    bob.expect("", "Opens the conversation");

    let mut watch = dashboard(home, "watch alice");
    watch.expect("", "1 connected");
    watch.expect("\r", "Messages with bob");
    watch.expect("g", "handshake height 0");

    bob.press("q");
    assert!(bob.end().success());
    assert!(!std::fs::read_to_string(home.join("bob.jsonl")).unwrap().contains("captured"));
    watch.expect("G", "disconnected: ");
}

#[test]
fn cluster_shows_a_link_on_every_backend() {
    for flags in ["--engine simulation", "--engine sockets", "--processes --readonly"] {
        let home = tempfile::tempdir().unwrap();
        let mut cluster = dashboard(home.path(), &format!("cluster hello --no-rpc {flags}"));
        cluster.expect("", "Hello");
        cluster.expect("3", "1 connected");
        cluster.expect("\r", "Messages between n0 and n1");
        cluster.expect("g", "handshake-ack");
    }
}

#[test]
fn scripts_may_read_a_read_only_cluster() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start_in(home, "cluster handshake --readonly --rpc --speed 5x --duration 1h");
    let entries = result_when(home, "--node bob net_messages peer=alice", |entries| {
        has_kind(entries, "new-block")
    });
    let entries = entries.as_array().unwrap();

    let handshake = &entries[1];
    assert_eq!(
        (&entries[0]["note"]["what"], &handshake["text"]),
        (&json!("opened"), &json!("height 0"))
    );
    let agent = handshake["frame"]["fields"]
        .as_array()
        .unwrap()
        .iter()
        .find(|field| field["name"] == "agent")
        .unwrap();
    let offset = agent["offset"].as_u64().unwrap() as usize + 8;
    assert_eq!(
        &handshake["frame"]["start"].as_str().unwrap()[2 * offset..][..10],
        "72756d6f72",
        "`rumor` in {handshake}"
    );

    let after = &entries[5]["number"];
    let newer =
        result_when(home, &format!("--node bob net_messages peer=alice after={after}"), |_| true);
    assert_eq!(newer[0]["number"], entries[6]["number"]);
    assert!(
        run_in(home, "rpc --node bob net_messages peer=nobody").2.contains("no peer is called")
    );
}

#[test]
fn demo_works_as_a_replay_that_has_only_its_link() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let lines = output_of(home, "cluster handshake --json --record demo.jsonl");
    assert!(!lines.contains("captured"));

    let recording = std::fs::read_to_string(home.join("demo.jsonl")).unwrap();
    let parts: Vec<Value> = recording
        .lines()
        .filter(|line| line.contains("\"captured\""))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert!(
        parts.len() > 5
            && parts
                .iter()
                .all(|part| part["c"]["node"] == 2 && part["c"]["peer"] == parts[0]["c"]["peer"])
    );

    let mut replay = dashboard(home, "replay demo.jsonl");
    replay.expect("", "they have not met yet");
    replay.expect("]]", "block 13 is valid");
    replay.expect(":carol\r3\r", "a recording has only");
}
