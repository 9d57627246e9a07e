//! `status --wait` returns once a node or a whole cluster is usable.

use crate::common::background::{output_of, result_when, start_in};
use crate::common::lab::{self, error_of, json_of, up};

#[test]
fn all_nodes_of_a_cluster_answer_and_have_its_chain() {
    let home = lab::home();
    let home = home.path();
    // Processes start one after the other, and the chain has to pass through the whole line.
    let _cluster = up(
        home,
        "lab",
        "lab.toml --processes --set nodes.count=6 --set chain.blocks=20 --set chain.nodes=n0",
    );
    let nodes = json_of(home, "rpc node_list --node lab");
    assert!(nodes.as_array().unwrap().iter().all(|node| node["height"] == 20), "{nodes}");
}

#[test]
fn nodes_that_are_down_or_join_later_are_not_waited_for() {
    let home = lab::home();
    let home = home.path();
    let first = up(home, "lab", "lab.toml --set nodes.count=4 --set nodes.starts=n0..n2");
    output_of(home, "rpc lab_fault 'fault=kill=n2' --node lab");
    result_when(home, "node_list --node lab", |nodes| nodes[2]["state"] == "down");
    output_of(home, "status lab --wait");
    assert!(error_of(home, "status lab/n2 --wait=3s", 1).contains("gave up"));
    drop(first);

    let _resumed = up(home, "lab", "");
    let nodes = json_of(home, "rpc node_list --node lab");
    assert_eq!([2, 3].map(|node| &nodes[node]["joins_later"]), [false, true]);
}

#[test]
fn timeout_names_the_node_that_lacks_blocks() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");
    output_of(home, "rpc lab_fault 'fault=unlink=n1 to=n2' --node lab");
    result_when(home, "node_list --node lab", |nodes| nodes[2]["peers"] == 0);
    output_of(home, "rpc mining_mine blocks=2 --node lab/n1");

    let error = error_of(home, "status lab --wait=5s", 1);
    assert!(error.contains("still waiting for n2 (alone at block 0, 2 behind)"), "{error}");
    output_of(home, "status lab/n0 --wait");
}

#[test]
fn node_with_a_paused_sync_is_usable_until_it_lacks_blocks() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");
    output_of(home, "rpc sync_pause --node lab/n2");
    result_when(home, "node_readiness --node lab", |nodes| nodes[2]["catch_up"] == "sync-paused");
    output_of(home, "status lab --wait");

    output_of(home, "rpc lab_fault 'fault=unlink=n1 to=n2' --node lab");
    result_when(home, "node_list --node lab", |nodes| nodes[2]["peers"] == 0);
    output_of(home, "rpc mining_mine --node lab/n1");
    result_when(home, "node_readiness --node lab", |nodes| nodes[2]["catch_up"] == "incomplete");
    error_of(home, "status lab --wait=1s", 1);
}

#[test]
fn node_that_was_given_peers_is_usable_once_it_has_reached_one() {
    let home = lab::home();
    let home = home.path();
    let start = |directory: &str, peer: &str| {
        start_in(home, &format!("node 0 {peer} --data-dir {directory} --rpc-port 0 --no-mine"))
    };
    // The port is bound, so no other test can take it, but no node answers there.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let _second = start("second", &silent.local_addr().unwrap().to_string());
    result_when(home, "node_readiness --node second", |nodes| {
        nodes[0]["uptime"].as_u64() >= Some(2)
    });
    let error = error_of(home, "status second --wait=3s", 1);
    assert!(error.contains("hasn't reached any of its peers"), "{error}");

    let first = start("first", "");
    let address = json_of(home, "status first --wait --json")["address"].clone();
    output_of(home, &format!("rpc net_connect address={address} --node second"));
    output_of(home, "status second --wait");

    // Losing its peers again doesn't strand a node.
    output_of(home, "stop first");
    drop(first);
    result_when(home, "node_readiness --node second", |nodes| nodes[0]["catch_up"] == "alone");
    output_of(home, "status second --wait");

    // Nor does remembering an address that the user didn't give in this run.
    output_of(home, "stop second");
    let _restarted = start("second", "");
    output_of(home, "status second --wait");
}

#[test]
fn time_may_follow_a_space() {
    let home = lab::home();
    let home = home.path();
    for line in ["status --wait 1s", "status lab --wait 1s", "status --wait 1s lab"] {
        assert!(error_of(home, line, 1).contains("gave up after 1 s"), "{line}");
    }
    for line in ["status --wait 30", "status lab --wait 30"] {
        assert!(error_of(home, line, 2).contains("--wait=30s"), "{line}");
    }

    let _node = start_in(home, "node 0 --name 5s --data-dir first --no-mine");
    let _other = start_in(home, "node 0 --data-dir second --no-mine");
    output_of(home, "status first --wait");
    output_of(home, "status second --wait");
    assert_eq!(json_of(home, "status --wait 5s --json")["name"], "5s");
}

#[test]
fn node_that_cannot_follow_its_peers_is_not_usable() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");
    output_of(home, r#"rpc lab_fault 'fault=clock_skew="1h", nodes="n0..n1"' --node lab"#);
    output_of(home, "rpc mining_mine blocks=2 --node lab");
    result_when(home, "sync_status --node lab/n2", |sync| sync["status"] == "cannot-follow");

    for node in ["lab", "lab/n2"] {
        let error = error_of(home, &format!("status {node} --wait=5s"), 1);
        assert!(error.contains("n2 (stuck: its clock is behind"), "{error}");
    }
}

#[test]
fn lone_node_with_a_clock_behind_its_chain_is_not_usable() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml --set nodes.count=1");
    output_of(home, "rpc mining_mine --node lab");
    output_of(home, r#"rpc lab_fault 'fault=clock_skew="-1h", nodes="n0"' --node lab"#);
    result_when(home, "node_status --node lab", |status| status["healthy"] == false);

    let error = error_of(home, "status lab --wait=5s", 1);
    assert!(error.contains("n0 (the clock is behind the chain"), "{error}");
}

#[test]
fn cluster_is_not_usable_if_a_node_cannot_start() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    std::fs::write(home.join("lab/n0/chain.redb"), "damaged").unwrap();

    let _resumed = start_in(home, "cluster --data-dir lab");
    output_of(home, "status lab/n2 --wait");
    let error = error_of(home, "status lab --wait=5s", 1);
    assert!(
        error.contains("n0 (the stored chain is damaged")
            && error.contains("this node's own directory"),
        "{error}"
    );
}
