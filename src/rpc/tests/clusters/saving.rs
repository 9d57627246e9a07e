//! A saved run repeats what was done by RPC, or says what it lacks.

use super::{Cluster, in_simulation, on_sockets, payment, preset, signed_payment, simulation};
use crate::rpc::document;
use rumormill_node::chain::Hash256;
use rumormill_node::sim::Simulation;
use rumormill_scenario::{Backend, Preset};
use serde_json::{Value, json};
use std::time::Duration;

/// A time between two calls that is no round number.
const GAP: Duration = Duration::from_micros(712_345);
const STRANGER: &str = "abababababababababababababababababababababababababababababababab";

/// Returns the trace hash of a preset after some time without calls.
fn hash_after(preset: &Preset, time: Duration) -> Option<Hash256> {
    let mut backend = simulation(preset);
    Cluster::start(&mut backend, preset).wait(time);
    backend.trace_hash()
}

/// Returns calls of all methods whose effect a preset can express, and that work in a simulation.
fn actions(cluster: &mut Cluster<'_>) -> Vec<(&'static str, Value)> {
    let address = Simulation::address(3);
    let id = cluster.status("n2", "id");
    let fault = |text: &str| ("lab_fault", json!({ "fault": text }));
    vec![
        fault("mine=2 node=n0"),
        ("node_pay", payment(100)),
        ("node_pay", payment(200)),
        ("node_pay", json!({ "to": "n2", "amount": 150, "fee": 50, "replaces": 0 })),
        ("node_pay", json!({ "to": "n0", "amount": 0, "fee": 50, "replaces": 1 })),
        ("net_connect", json!({ "node": "n0", "address": address })),
        ("net_forget", json!({ "node": "n0", "address": address })),
        ("net_disconnect", json!({ "node": "n0", "peer": "n3" })),
        ("net_ban", json!({ "node": "n1", "peer": "n2", "seconds": 600 })),
        ("net_unban", json!({ "node": "n1", "peer": "n2" })),
        ("net_ban", json!({ "node": "n3", "peer": "n0" })),
        ("sync_pause", json!({ "node": "n1" })),
        ("sync_pause", json!({ "node": "n1" })),
        ("mining_start", json!({ "node": "n2", "hashes_per_second": 3_000 })),
        ("net_publish", json!({ "protocol": "rumor", "kind": "text", "data": "hello all" })),
        ("mining_stop", json!({ "node": "n2" })),
        ("sync_resume", json!({ "node": "n1" })),
        ("sync_resume", json!({ "node": "n1" })),
        ("mining_start", json!({ "node": "n2", "resume": true })),
        ("lab_link", json!({ "from": "n0", "change": { "latency_ms": 200 }, "seconds": 2 })),
        ("lab_partition", json!({ "nodes": ["n0", "n1"] })),
        ("lab_undo", json!({})),
        ("lab_misbehave", json!({ "node": "n3", "how": "invalid-transactions", "seconds": 1 })),
        ("lab_kill", json!({ "node": "n1" })),
        ("lab_restart", json!({ "node": "n1" })),
        ("lab_snapshot", json!({})),
        fault(&format!("rumor = {id}, from = {id}")),
        fault("pause_sync=n0 for=1s"),
        fault("mining = false"),
        fault("pause=n2"),
        ("net_disconnect", json!({ "node": "n2", "peer": "n1" })),
        fault("heal = true"),
        fault("mine=1 node=n1"),
    ]
}

#[test]
fn saved_simulation_repeats_every_call() {
    // With a time of zero, all calls arrive within one microsecond of a paused simulation.
    for gap in [GAP, Duration::ZERO] {
        let mut backend = simulation(&preset());
        let mut cluster = Cluster::start(&mut backend, &preset());
        cluster.wait(GAP);
        cluster.fault("mine=1 node=n0");
        cluster.wait(GAP);

        for (method, parameters) in actions(&mut cluster) {
            cluster.call(method, parameters);
            cluster.try_call("node_pay", payment(1_000_000_000)).unwrap_err();
            if !gap.is_zero() {
                cluster.wait(gap);
            }
        }
        cluster.wait(GAP);

        let file = cluster.save_whole();
        let id = cluster.status("n2", "id");
        assert!(file.contains(&format!("rumor = {id}")), "{file}");
        let elapsed = cluster.elapsed;
        drop(cluster);

        let saved = Preset::parse("saved", &file).unwrap_or_else(|error| panic!("{error}\n{file}"));
        assert_eq!(hash_after(&saved, elapsed), backend.trace_hash(), "{file}");
    }
}

#[test]
fn methods_that_only_read_leave_the_trace_as_it_is() {
    let mut backend = simulation(&preset());
    let mut cluster = Cluster::start(&mut backend, &preset());
    cluster.wait(GAP);
    cluster.fault("mine=2 node=n0");
    cluster.wait(GAP);
    let payment = cluster.call("node_pay", payment(100));
    let file = cluster.save_whole();
    let examples = json!({ "account": "n1", "block": 1, "from": 0, "id": payment });

    for method in document()["methods"].as_array().unwrap() {
        let name = method["name"].as_str().unwrap();
        if cluster.methods.is_command(name) || name.starts_with("events_") {
            continue;
        }
        let mut parameters = json!({});
        for parameter in method["params"].as_array().unwrap() {
            let parameter_name = parameter["name"].as_str().unwrap();
            if parameter["required"] == true {
                parameters[parameter_name] = examples[parameter_name].clone();
            }
        }

        if method["x-sockets"] != true {
            cluster.call(name, parameters);
        }
        cluster.wait(GAP);
    }

    let elapsed = cluster.elapsed;
    drop(cluster);
    let saved = Preset::parse("saved", &file).unwrap();
    assert_eq!(hash_after(&saved, elapsed), backend.trace_hash());
}

/// Makes a call, and checks that `:save` names it from then on.
fn expect_omission(cluster: &mut Cluster<'_>, method: &str, parameters: Value, words: &str) {
    let before = cluster.save();
    assert!(!before.contains(words), "{method}: {before}");

    cluster.call(method, parameters);
    let after = cluster.save();
    assert!(after.contains(words), "{method}: {after}");
}

#[test]
fn saving_names_the_calls_that_a_preset_cannot_express() {
    in_simulation(|cluster| {
        cluster.fault("mine=1 node=n0");
        cluster.wait(GAP);
        let id = cluster.status("n3", "id");
        let pinned = format!("{}@{}", id.as_str().unwrap(), Simulation::address(3));
        let message = json!({ "protocol": "chat", "kind": "line", "data": "hello" });

        for (method, parameters, words) in [
            ("mempool_submit", signed_payment(0), "payments of wallets"),
            ("node_pay", json!({ "to": STRANGER, "amount": 1 }), "another node"),
            ("net_connect", json!({ "address": pinned }), "pinned"),
            ("net_ban", json!({ "peer": STRANGER }), "peers outside"),
            ("net_ban", json!({ "peer": "192.0.2.7" }), "IP addresses"),
            ("net_publish", message, "aren't rumors"),
        ] {
            expect_omission(cluster, method, parameters, words);
        }
        cluster.call("lab_snapshot", json!({}));
        expect_omission(cluster, "lab_revert", json!({}), "snapshot");
    });
}

#[test]
fn calls_that_need_sockets_are_saved_or_named() {
    on_sockets(|cluster| {
        let blocks = cluster.call("mining_mine", json!({ "node": "n0", "blocks": 3 }));
        assert_eq!(blocks.as_array().unwrap().len(), 3);
        let tip = cluster.call("chain_tip", json!({ "node": "n0" }));
        assert_eq!(tip["height"], 3);
        assert_eq!(tip["id"], blocks[2]);

        let rumor = json!({ "protocol": "rumor", "kind": "text", "data": "hello all" });
        assert_eq!(cluster.call("net_broadcast", rumor).as_str().unwrap().len(), 64);
        cluster.try_call("lab_reorg", json!({ "depth": 50 })).unwrap_err();

        let address = cluster.status("n3", "address");
        let local =
            json!({ "address": address.as_str().unwrap().replace("127.0.0.1", "localhost") });
        cluster.call("net_connect", local.clone());
        cluster.call("net_forget", local);

        let file = cluster.save_whole();
        assert!(file.contains("forget = \"n3\""), "{file}");
        assert!(file.contains("mine = 3"), "{file}");
        assert!(file.contains("rumor = \"hello all\""), "{file}");

        expect_omission(cluster, "lab_reorg", json!({ "depth": 1 }), "reorgs");
        let delivery = json!({ "data": "hello", "peers": ["n1"], "timeout": 0.1 });
        expect_omission(cluster, "net_deliver", delivery, "aren't rumors");
    });
}
