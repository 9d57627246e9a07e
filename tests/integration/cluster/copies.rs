//! A copy of a cluster has the same chain, keys and address books as the original, and still stays
//! apart from it.

use crate::common::background::{output_of, result_when, run_in, start_in};
use crate::common::lab::{self, copy, edit_description, json_of, up};
use serde_json::Value;
use std::path::Path;

/// Has a node dial one of another cluster, and checks that it is turned away.
pub(crate) fn assert_apart(home: &Path, node: &str, other: &str) {
    let address = json_of(home, &format!("status {other} --json"))["address"].clone();
    // The call may or may not report the refusal.
    run_in(home, &format!("rpc net_connect address={} --node {node}", address.as_str().unwrap()));

    let is_refused = |peer: &Value| peer["address"] == address && peer["has_other_chain"] == true;
    let overview = result_when(home, &format!("node_overview --node {node}"), |overview| {
        overview["missing_peers"].as_array().unwrap().iter().any(is_refused)
    });
    let refused =
        overview["missing_peers"].as_array().unwrap().iter().find(|peer| is_refused(peer)).unwrap();
    assert!(refused["reason"].as_str().unwrap().contains("copy of the cluster"), "{refused}");
}

fn height(home: &Path, node: &str) -> u64 {
    json_of(home, &format!("status {node} --wait --json"))["height"].as_u64().unwrap()
}

#[test]
fn copies_of_a_killed_cluster_turn_away_the_original_and_each_other() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    copy(&home.join("lab"), &home.join("first"));
    copy(&home.join("lab"), &home.join("second"));

    let _clusters = [up(home, "lab", ""), up(home, "first", ""), up(home, "second", "--processes")];
    assert_apart(home, "first/n0", "lab/n2");
    assert_apart(home, "lab/n0", "second/n2");
    assert_apart(home, "first/n2", "second/n0");

    output_of(home, "rpc mining_mine blocks=2 --node first");
    assert_eq!(["first/n2", "lab/n2", "second/n2"].map(|node| height(home, node)), [2, 0, 0]);
}

#[test]
fn copies_of_a_directory_of_an_earlier_release_stay_apart() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));

    lab::forget_origin(&home.join("lab"));
    copy(&home.join("lab"), &home.join("copy"));

    let _clusters = [up(home, "lab", ""), up(home, "copy", "")];
    assert_apart(home, "copy/n0", "lab/n2");
}

#[test]
fn directory_without_an_origin_turns_away_a_guest_without_its_realm() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    copy(&home.join("lab"), &home.join("old"));
    lab::forget_origin(&home.join("old"));

    let _clusters = [up(home, "lab", ""), up(home, "old", "")];
    let _guest = start_in(home, "node 0 --cluster lab --name guest --no-mine");
    output_of(home, "status guest --wait");
    assert_apart(home, "guest", "old/n2");
}

/// Runs a guest of `lab` in the directory `own` until it has a peer, and returns its id.
fn join(home: &Path) -> Value {
    let _guest = start_in(home, "node 0 --cluster lab --data-dir own --name guest --no-mine");
    let status =
        result_when(home, "node_status --node guest", |status| status["peers"].as_u64() > Some(0));
    output_of(home, "stop guest");
    status["id"].clone()
}

#[test]
fn guest_directory_of_0_1_4_keeps_its_key_in_a_cluster_without_an_origin() {
    let home = lab::home();
    let home = home.path();

    // The original has no realm, so the guest records none, as 0.1.4 did in a cluster of 0.1.3.
    let original = up(home, "lab", "lab.toml");
    let id = join(home);
    output_of(home, "stop lab");
    drop(original);

    lab::forget_origin(&home.join("lab"));
    let _lab = up(home, "lab", "");
    assert_eq!(join(home), id);
}

#[test]
fn guest_believes_a_running_cluster_rather_than_its_directory() {
    let home = lab::home();
    let home = home.path();
    let _lab = up(home, "lab", "lab.toml");
    edit_description(&home.join("lab"), |file| file["origin"] = Value::Null);
    join(home);
}

#[test]
fn node_joins_a_copy_by_its_directory() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    copy(&home.join("lab"), &home.join("copy"));

    let _copy = up(home, "copy", "");
    output_of(home, "rpc mining_mine --node copy");
    let _guest = start_in(home, "node 0 --cluster copy --name guest --no-mine");
    result_when(home, "chain_tip --node guest", |tip| tip["height"] == 1);
}

#[test]
fn copy_does_not_even_dial_the_original() {
    let home = lab::home();
    let home = home.path();
    let _first = up(home, "lab", "lab.toml");
    output_of(home, "stop lab");
    copy(&home.join("lab"), &home.join("copy"));

    let _clusters = [up(home, "lab", ""), up(home, "copy", "")];
    let original = json_of(home, "rpc node_list --node lab");
    for node in ["n0", "n1", "n2"] {
        let book = output_of(home, &format!("rpc net_addresses --node copy/{node}"));
        let is_known = |other: &Value| book.contains(&other["address"].to_string());
        assert!(!original.as_array().unwrap().iter().any(is_known), "{node}: {book}");
    }
}
