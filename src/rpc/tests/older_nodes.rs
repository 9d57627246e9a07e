//! The typed methods understand nodes of other versions.

use crate::rpc::client::{Client, greet};
use crate::rpc::{Endpoint, RpcError};
use futures_util::{SinkExt, StreamExt};
use rumormill_scenario::state::diagnosis::CatchUp;
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// Connects to a server that has only these methods, each with a fixed result. Like version 0.1.0,
/// it can't check nonces or resume mining. It starts mining only at 500 hashes per second.
async fn client_of(results: Value) -> Client {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
        while let Some(Ok(message)) = socket.next().await {
            if let Ok(request) = serde_json::from_slice(&message.into_data()) {
                socket.send(answer(&request, &results).to_string().into()).await.unwrap();
            }
        }
    });
    greet(Endpoint { address, ..Endpoint::default() }).await.unwrap().client.unwrap()
}

fn answer(request: &Value, results: &Value) -> Value {
    let code = match results.get(request["method"].as_str().unwrap()) {
        Some(_) if request["params"].get("only_next_nonce").is_some() => {
            RpcError::INVALID_PARAMETERS
        }
        Some(_) if request["params"].get("resume").is_some() => RpcError::INVALID_PARAMETERS,
        Some(_)
            if request["method"] == "mining_start"
                && request["params"]["hashes_per_second"] != 500 =>
        {
            RpcError::NODE_DOWN
        }
        Some(result) => return json!({ "id": request["id"], "result": result }),
        None => RpcError::UNKNOWN_METHOD,
    };
    json!({ "id": request["id"], "error": { "code": code, "message": "refused" } })
}

/// The `sync_status` of version 0.1.0, with some fields changed or added.
fn sync_with(fields: &Value) -> Value {
    let mut sync = json!({
        "phase": "synced",
        "height": 5,
        "headers": 10,
        "target": 10,
        "percent": 50,
        "blocks_per_second": 1.0,
        "seconds_left": 5,
    });
    sync.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    sync
}

#[tokio::test]
async fn readiness_is_derived_from_the_sync_status() {
    let cases = [
        (json!({ "phase": "synced" }), CatchUp::InSync),
        (json!({ "phase": "blocks" }), CatchUp::Incomplete),
        (json!({ "phase": "idle", "stalled": true }), CatchUp::Incomplete),
        (json!({ "status": "in-sync", "missing": 1 }), CatchUp::InSync),
        (json!({ "status": "alone", "missing": 0 }), CatchUp::Alone),
        (json!({ "status": "alone", "missing": 1 }), CatchUp::Incomplete),
        (json!({ "status": "paused", "phase": "paused", "missing": 0 }), CatchUp::SyncPaused),
        (json!({ "status": "paused", "missing": 0 }), CatchUp::Incomplete),
        (json!({ "status": "cannot-follow", "missing": 0 }), CatchUp::Incomplete),
    ];
    for (fields, expected) in cases {
        let nodes = json!([{ "name": "n0", "state": "ok" }, { "name": "n1", "state": "down" }]);
        let client =
            client_of(json!({ "node_list": nodes, "sync_status": sync_with(&fields) })).await;
        let judged: Vec<_> =
            client.node_readiness().await.unwrap().iter().map(|node| node.catch_up).collect();
        assert_eq!(judged, [expected, CatchUp::NotRunning], "{fields}");
    }
}

#[test]
fn judgment_of_a_later_version_is_not_taken_for_success() {
    assert_eq!(serde_json::from_str::<CatchUp>(r#""rewinding""#).unwrap(), CatchUp::Incomplete);
}

#[tokio::test]
async fn status_gains_a_summary_but_its_json_stays_as_it_was_sent() {
    for (phase, summary, seconds_left) in
        [("synced", "complete", None), ("blocks", "blocks: 50% of 10", Some(5))]
    {
        let sent = json!({
            "name": "n0",
            "id": "",
            "agent": "",
            "address": "",
            "state": "ok",
            "healthy": true,
            "health": "",
            "height": 5,
            "tip": "",
            "tip_age": 0,
            "sync": sync_with(&json!({ "phase": phase })),
            "peers": 0,
            "max_peers": 8,
            "bans": 0,
            "mempool": 0,
            "balance": 0,
            "mining": null,
            "problems": [],
            "unknown_field": 1,
        });
        let client = client_of(json!({ "node_status": sent })).await;
        let (status, json) = client.node_status_with_json().await.unwrap();
        assert_eq!(status.sync.summary.as_deref(), Some(summary));
        assert_eq!(status.sync.seconds_left, seconds_left);
        assert_eq!(json, sent);
    }
}

#[tokio::test]
async fn peer_gains_a_label_but_no_rates() {
    let client = client_of(json!({ "net_peers": [{ "name": "bob" }] })).await;
    let peers = client.net_peers().await.unwrap();
    assert_eq!(peers[0].label, "bob");
    assert_eq!(peers[0].rate_in, None);
}

#[cfg(feature = "wallet")]
#[tokio::test]
async fn payment_is_submitted_and_found_without_the_methods_for_payments() {
    use crate::rpc::TransferInfo;
    use rumormill_node::chain::{ChainId, ChainSpec, Transfer};

    let keys = ChainSpec::lab_faucet();
    let account = keys.account_id();
    let transaction =
        Transfer { chain: ChainId(1), from: account, to: account, amount: 1, fee: 1, nonce: 0 }
            .sign(&keys);
    for (height, confirmations) in [(None, 0), (Some(7), 2)] {
        let found = json!({
            "transfer": TransferInfo::from(&transaction),
            "height": height,
            "confirmations": confirmations,
        });
        let client =
            client_of(json!({ "mempool_submit": transaction.id(), "chain_transaction": found }))
                .await;
        client.mempool_submit_next(&transaction).await.unwrap();
        assert!(client.chain_payments(&account).await.unwrap().is_empty());

        let payment = client.locate_payment(&transaction.id()).await.unwrap().unwrap();
        assert_eq!(payment.height, height);
        assert_eq!(payment.confirmations, confirmations);
        assert_eq!(payment.waiting, height.is_none());
    }
}

#[tokio::test]
async fn mining_resumes_at_the_rate_that_the_caller_remembers() {
    let client = client_of(json!({ "mining_start": true })).await;
    client.resume_mining(Some(500)).await.unwrap();
    client.resume_mining(None).await.unwrap_err();
}

#[tokio::test]
async fn message_is_published_without_an_id() {
    let client = client_of(json!({ "net_publish": true })).await;
    assert_eq!(client.net_broadcast("chat", "line", b"hello").await.unwrap(), None);

    let refusing = client_of(json!({})).await;
    assert!(refusing.net_broadcast("chat", "line", b"hello").await.is_err());
}
