//! Commands take the directory of a cluster, whether it runs or not, and whichever of its nodes are
//! left.

use crate::common::background::{output_of, result_when, run_in, start_in};
use crate::common::lab::{self, ACCOUNT, error_of, json_of, up};
use serde_json::Value;
use std::fs;
use std::net::TcpListener;

#[test]
fn first_remaining_node_stands_for_the_cluster() {
    let home = lab::home();
    let home = home.path();
    let first = up(home, "lab", "lab.toml");
    output_of(home, "rpc lab_fault 'fault=remove=n0' --node lab");
    result_when(home, "node_list --node lab", |nodes| nodes[0]["name"] == "n1");

    let pay_and_mine = || {
        output_of(home, &format!("faucet 5 --to {ACCOUNT} --node lab"));
        output_of(home, "rpc mining_mine --node lab");
        output_of(home, &format!("balance {ACCOUNT} --node lab"))
    };
    assert_eq!(pay_and_mine(), "5.00\n");
    output_of(home, "rpc mining_start hashes_per_second=1 --node lab");
    // The cluster has saved that once it answers the next command.
    output_of(home, "rpc lab_fault 'fault=add=n3 to=n1' --node lab");
    output_of(home, "rpc lab_fault 'fault=remove=n3' --node lab");
    drop(first);

    let _resumed = up(home, "lab", "");
    assert_eq!(pay_and_mine(), "10.00\n");
    let status = json_of(home, "status lab --json");
    assert_eq!((&status["name"], &status["mining"]), (&"n1".into(), &1.into()));
    assert!(error_of(home, "status lab/n0", 2).contains("which has n1, n2"));
}

#[test]
fn stopped_cluster_is_described_and_never_stands_for_a_namesake() {
    let home = lab::home();
    let home = home.path();
    let killed = up(home, "lab", "lab.toml");
    // The cluster has saved its nodes once it answers a command.
    output_of(home, "rpc lab_restart --node lab");
    drop(killed);
    let _other = up(home, "other", "lab.toml");
    let _namesake = start_in(home, "node 0 --name lab --data-dir namesake --no-mine");
    output_of(home, "status namesake --wait");

    for line in [
        "status lab",
        "status lab/n1",
        "rpc chain_tip --node lab",
        &format!("balance {ACCOUNT} --node lab/n2"),
    ] {
        let error = error_of(home, line, 1);
        assert!(
            error.contains("isn't running") && error.contains("`rumormill cluster --data-dir lab`"),
            "{line}: {error}"
        );
    }
    assert!(error_of(&home.join("lab"), "status n1", 1).contains("isn't running"));

    let status: Value = serde_json::from_str(&run_in(home, "status lab --json").1).unwrap();
    assert_eq!((&status["state"], &status["nodes"][2]["name"]), (&"down".into(), &"n2".into()));
}

#[test]
fn cluster_without_a_server_is_not_called_stopped() {
    let home = lab::home();
    let home = home.path();
    let _cluster = start_in(home, "cluster lab.toml --data-dir lab --no-rpc");
    lab::wait_for_file(&home.join("lab/n2/chain.redb"));

    let (code, output, errors) = run_in(home, "status lab");
    assert!(
        code == Some(1) && output.is_empty() && errors.contains("started with --no-rpc"),
        "{output}{errors}"
    );
}

#[test]
fn node_can_be_added_after_the_last_one_was_removed() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");
    output_of(home, "rpc lab_fault 'fault=remove=n2' --node lab");
    output_of(home, "rpc lab_fault 'fault=add=n3 to=n0' --node lab");
    output_of(home, "status lab/n3 --wait");
}

fn check_ban_and_return(arguments: &str) {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", arguments);
    let count = |wanted: usize| move |list: &Value| list.as_array().unwrap().len() == wanted;

    output_of(home, "rpc lab_misbehave how=forged-payments seconds=600 --node lab/n0");
    assert_eq!(json_of(home, "rpc lab_faults --node lab")[0]["description"], "n0 forges payments");
    result_when(home, "net_bans --node lab/n1", count(1));

    output_of(home, "rpc lab_undo --node lab");
    result_when(home, "net_bans --node lab/n1", count(0));
    result_when(home, "net_peers --node lab/n0", count(1));
}

#[test]
fn misbehaving_node_is_banned_and_rejoins_when_that_is_undone() {
    check_ban_and_return("lab.toml");
}

#[test]
#[cfg(unix)]
fn node_in_another_process_misbehaves_and_rejoins_too() {
    check_ban_and_return("lab.toml --processes");
}

#[test]
fn mining_of_a_member_can_be_set_twice_and_is_no_fault() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");

    for (method, rate) in
        [("mining_start hashes_per_second=77", Value::from(77)), ("mining_stop", Value::Null)]
    {
        for _ in 0..2 {
            assert_eq!(json_of(home, &format!("rpc {method} --node lab/n1")), true);
            assert_eq!(json_of(home, "rpc mining_status --node lab/n1")["hashes_per_second"], rate);
        }
    }
    assert!(error_of(home, "rpc lab_undo --node lab", 1).contains("nothing to undo"));
}

#[test]
fn killed_cluster_is_not_running_even_if_a_silent_program_has_its_port() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));

    // The port itself may have gone to another test by now.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    fs::write(home.join("lab/rpc-address"), silent.local_addr().unwrap().to_string()).unwrap();

    let error = error_of(home, "rpc chain_tip --node lab", 1);
    assert!(error.contains("the cluster isn't running. Resume it"), "{error}");
}
