//! `rumormill stop` ends the node or the cluster that it names, and no other.

use crate::common::background::{Background, output_of, start_in};
use crate::common::lab::{self, copy, error_of, json_of, up, wait_for_file};
use rumormill_node::store::DataDirectory;
use std::fs;
use std::net::TcpStream;
use std::path::Path;

fn address_of(home: &Path, node: &str) -> String {
    json_of(home, &format!("status {node} --wait --json"))["address"].as_str().unwrap().to_owned()
}

fn assert_ends_cleanly(mut process: Background) {
    assert!(process.0.wait().unwrap().success());
}

#[test]
fn directories_of_a_cluster_are_free_when_it_returns() {
    let home = lab::home();
    let home = home.path();
    for arguments in ["lab.toml", "--processes"] {
        let cluster = up(home, "lab", arguments);
        assert_eq!(output_of(home, "stop lab"), "lab has stopped\n");

        for directory in ["lab", "lab/n0", "lab/n2"] {
            DataDirectory::open(&home.join(directory)).unwrap();
        }
        assert_ends_cleanly(cluster);
    }
    assert_eq!(output_of(home, "stop lab"), "lab isn't running\n");
}

#[test]
fn node_stops_by_its_port_its_name_or_as_the_only_one() {
    let home = lab::home();
    let home = home.path();
    let alice = start_in(home, "node 0 --name alice --data-dir a --no-mine");
    let bob = start_in(home, "node 0 --name bob --ephemeral --no-mine");
    let carol = start_in(home, "node 0 --name carol --ephemeral --no-mine");
    let addresses = ["alice", "bob", "carol"].map(|node| address_of(home, node));
    assert!(error_of(home, "stop", 2).contains("several nodes"));

    output_of(home, &format!("stop {}", addresses[0]));
    output_of(home, "stop bob");
    assert!(TcpStream::connect(&addresses[2]).is_ok());
    output_of(home, "stop");

    for node in [alice, bob, carol] {
        assert_ends_cleanly(node);
    }
    assert_eq!(output_of(home, "stop alice"), "alice isn't running\n");
    assert!(error_of(home, "stop", 1).contains("no running node"));
    assert!(error_of(home, "stop dave", 2).contains("is not a node"));
}

#[test]
fn server_is_not_needed() {
    let home = lab::home();
    let home = home.path();
    let node = start_in(home, "node 0 --data-dir node --no-mine --no-rpc");
    let cluster = start_in(home, "cluster lab.toml --data-dir lab --readonly");

    for (process, directory, file) in [(node, "node", "node/chain.redb"), (cluster, "lab", "lab/n0/chain.redb")] {
        wait_for_file(&home.join(file));
        output_of(home, &format!("stop {directory}"));
        assert_ends_cleanly(process);
    }
}

#[test]
fn neither_a_copy_nor_a_member_nor_an_old_request_stops_the_cluster() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    fs::write(home.join("lab/stop-request"), "").unwrap();
    let _cluster = up(home, "lab", "");
    assert!(!home.join("lab/stop-request").exists());

    copy(&home.join("lab"), &home.join("copy"));
    assert_eq!(output_of(home, "stop copy"), "copy isn't running\n");
    for member in ["lab/n1", "n1", &address_of(home, "lab/n1")] {
        assert!(error_of(home, &format!("stop {member}"), 2).contains("is part of a cluster"), "{member}");
    }
    output_of(home, "rpc mining_mine --node lab");
}

#[cfg(unix)]
#[test]
fn cluster_is_stopped_by_the_new_name_of_its_directory() {
    let home = lab::home();
    let home = home.path();
    let cluster = up(home, "lab", "lab.toml");
    fs::rename(home.join("lab"), home.join("renamed")).unwrap();

    assert!(error_of(home, "stop renamed/n9", 2).contains("is not a node of that cluster"));
    output_of(home, "stop renamed");
    assert_ends_cleanly(cluster);
    assert_eq!(output_of(home, "stop renamed/n1"), "renamed/n1 isn't running\n");
}
