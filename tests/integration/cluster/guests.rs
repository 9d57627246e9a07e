//! A node that joins a cluster keeps its key and its chain in a data directory, unless that belongs
//! to something else.

use crate::common::background::{output_of, result_when, start_in};
use crate::common::lab::{self, copy, error_of, json_of, up};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Runs a node until it has this height, and returns its last status.
fn visit(home: &Path, arguments: &str, height: u64) -> Value {
    let _node = start_in(home, &format!("node 0 --name guest --no-mine {arguments}"));
    result_when(home, "chain_tip --node guest", |tip| tip["height"] == height);
    let status = json_of(home, "status guest --wait --json");
    output_of(home, "stop guest");
    status
}

/// Runs a node whose cluster is stopped, so that it never becomes usable. Returns its status once
/// that is the wanted one.
fn visit_stopped(home: &Path, arguments: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
    let _node = start_in(home, &format!("node 0 --name guest --no-mine {arguments}"));
    let status = result_when(home, "node_status --node guest", is_wanted);
    output_of(home, "stop guest");
    status
}

fn has_problem(status: &Value, words: &str) -> bool {
    status["problems"]
        .as_array()
        .unwrap()
        .iter()
        .any(|problem| problem.as_str().unwrap().contains(words))
}

#[test]
fn key_and_chain_stay_with_their_cluster() {
    let home = lab::home();
    let home = home.path();
    let _lab = up(home, "lab", "lab.toml");
    output_of(home, "stop lab");
    copy(&home.join("lab"), &home.join("copy"));

    let _resumed = up(home, "lab", "");
    output_of(home, "rpc mining_mine blocks=2 --node lab");
    let first = visit(home, "--cluster lab --data-dir own", 2);
    output_of(home, "stop lab");
    let alone = visit_stopped(home, "--cluster lab --data-dir own", |status| status["height"] == 2);
    assert_eq!(alone["id"], first["id"]);
    assert!(output_of(home, "store check own").contains("up to height 2"));

    let _copy = up(home, "copy", "");
    output_of(home, "rpc mining_mine --node copy");
    let in_copy = visit(home, "--cluster copy --data-dir own", 1);
    assert!(
        in_copy["id"] != first["id"] && has_problem(&in_copy, "another copy of this cluster"),
        "{in_copy}"
    );

    assert!(has_problem(&in_copy, "`rumormill store reset own`"), "{in_copy}");
    output_of(home, "store reset own");
    assert_eq!(visit(home, "--cluster copy --data-dir own", 1)["id"], first["id"]);
}

#[test]
fn directory_with_another_chain_is_left_alone() {
    let home = lab::home();
    let home = home.path();
    let alone = visit(home, "--data-dir own", 0);
    let _lab = up(home, "lab", "lab.toml");

    let joined = visit(home, "--cluster lab --data-dir own", 0);
    assert!(
        joined["id"] != alone["id"]
            && has_problem(&joined, "it holds another chain, so this node runs in memory"),
        "{joined}"
    );
    assert_eq!(visit(home, "--data-dir own", 0)["id"], alone["id"]);
}

#[test]
fn no_node_is_created_among_the_files_of_a_cluster() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    let entries = |directory: &str| fs::read_dir(home.join(directory)).unwrap().count();
    let before = ["lab", "lab/n0"].map(entries);

    for directory in ["lab", "lab/n0", "lab/n3"] {
        for command in ["node 0 --print-id", "plot --size 1MiB", "node 0 --headless"] {
            let error = error_of(home, &format!("{command} --data-dir {directory}"), 2);
            assert!(
                error.contains("`rumormill node --cluster lab`"),
                "{command} in {directory}: {error}"
            );
        }
    }
    visit_stopped(home, "--cluster lab --data-dir lab", |status| {
        has_problem(status, "it belongs to a cluster")
    });
    assert_eq!(["lab", "lab/n0"].map(entries), before);

    output_of(home, "node 0 --print-id --data-dir lab/guest");
}

#[test]
fn running_cluster_is_joined_before_it_has_saved_its_ports() {
    let home = lab::home();
    let home = home.path();
    let _lab = up(home, "lab", "lab.toml");
    output_of(home, "rpc lab_fault 'fault=mine=1 node=n0' --node lab");

    lab::edit_description(&home.join("lab"), |file| file["network"] = Value::Null);
    visit(home, "--cluster lab", 1);
}
