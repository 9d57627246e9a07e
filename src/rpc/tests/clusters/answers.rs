//! A command that goes through a cluster's runner gets the answer of the node itself.

use super::{Cluster, in_simulation, on_sockets, payment, signed_payment};
use crate::rpc::RpcError;
use serde_json::{Value, json};
use std::assert_matches;
use std::time::Duration;

/// Has n0 mine a block, so that it has coins.
fn fund(cluster: &mut Cluster<'_>) {
    if cluster.elapsed.is_zero() {
        cluster.call("mining_mine", json!({ "node": "n0" }));
    } else {
        cluster.fault("mine=1 node=n0");
        cluster.wait(Duration::from_secs(1));
    }
}

fn fault(text: &str) -> (&'static str, Value) {
    ("lab_fault", json!({ "fault": text }))
}

fn saved_payments(cluster: &mut Cluster<'_>) -> usize {
    cluster.save_whole().matches("pay = ").count()
}

fn check_refused_and_unstored_payments(cluster: &mut Cluster<'_>) {
    fund(cluster);
    let refusal = cluster.try_call("node_pay", payment(1_000_000_000)).unwrap_err();
    assert_eq!(refusal.code(), -32_003);
    assert!(refusal.to_string().starts_with("the transaction was rejected: "), "{refusal}");
    assert_eq!(saved_payments(cluster), 0);

    cluster.fault("disk_full=n0");
    let unstored = cluster.try_call("node_pay", payment(1)).unwrap_err();
    assert_eq!(unstored.code(), -32_003);
    assert!(unstored.to_string().contains("cannot store it"), "{unstored}");
    assert_eq!(saved_payments(cluster), 1);
}

#[test]
fn payment_is_saved_if_it_is_accepted_but_acknowledged_only_if_it_is_stored() {
    in_simulation(check_refused_and_unstored_payments);
    on_sockets(check_refused_and_unstored_payments);
}

fn check_dead_node(cluster: &mut Cluster<'_>) {
    cluster.fault("kill=n0");
    for (method, parameters) in [
        ("node_pay", payment(1)),
        ("net_ban", json!({ "peer": "n1" })),
        ("net_ban", json!({ "peer": "192.0.2.7" })),
        ("sync_pause", json!({})),
        ("sync_resume", json!({})),
        ("mining_start", json!({})),
    ] {
        assert_matches!(
            cluster.try_call(method, parameters),
            Err(RpcError::NodeDown(_)),
            "{method}"
        );
    }
    assert_eq!(cluster.save_whole().matches("fault = ").count(), 1);
}

#[test]
fn commands_for_a_dead_node_fail_and_are_not_saved() {
    in_simulation(check_dead_node);
    on_sockets(check_dead_node);
}

#[test]
fn paused_node_on_sockets_answers_when_it_resumes() {
    on_sockets(|cluster| {
        fund(cluster);
        let mine = ("mining_mine", json!({ "raise_difficulty": true }));
        let calls = [fault("pause=n0"), ("node_pay", payment(7)), mine, ("lab_undo", json!({}))];
        let answers: Vec<Value> =
            cluster.pipeline(&calls).into_iter().map(Result::unwrap).collect();

        let found = cluster.call("chain_payment", json!({ "id": answers[1] }));
        assert_eq!(found["transfer"]["amount"], 7);
        assert_eq!(cluster.call("chain_tip", json!({}))["id"], answers[2][0]);
        assert_eq!(saved_payments(cluster), 1);
    });
}

#[test]
fn paused_simulated_node_makes_no_payment() {
    in_simulation(|cluster| {
        fund(cluster);
        cluster.fault("pause=n0");
        assert_matches!(cluster.try_call("node_pay", payment(1)), Err(RpcError::NodeDown(_)));

        cluster.call("lab_undo", json!({}));
        assert_eq!(cluster.call("mempool_status", json!({}))["transactions"], 0);
        assert_eq!(saved_payments(cluster), 0);
    });
}

#[test]
fn sync_can_be_resumed_after_many_other_changes() {
    in_simulation(|cluster| {
        cluster.call("sync_pause", json!({}));
        for rate in 1..=150 {
            cluster.fault(&format!("hash_rate = {rate}, node = \"n1\""));
        }

        cluster.call("sync_resume", json!({}));
        assert_ne!(cluster.call("sync_status", json!({}))["phase"], "paused");
    });
}

#[test]
fn pipelined_commands_keep_their_order() {
    in_simulation(|cluster| {
        fund(cluster);
        let mut wallet = signed_payment(2);
        wallet["only_next_nonce"] = true.into();
        let calls =
            [("node_pay", payment(1)), ("node_pay", payment(2)), ("mempool_submit", wallet)];
        for answer in cluster.pipeline(&calls) {
            answer.unwrap();
        }

        let calls = [
            ("node_pay", payment(3)),
            ("node_pay", payment(4)),
            fault("kill=n0"),
            ("node_pay", payment(5)),
        ];
        let answers = cluster.pipeline(&calls);
        assert_matches!(answers[..], [Ok(_), Ok(_), Ok(_), Err(RpcError::NodeDown(_))]);
    });
}
