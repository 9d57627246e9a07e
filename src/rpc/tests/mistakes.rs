//! Ordinary mistakes get a helpful answer, and what the program prints is accepted back.

use super::sending::peer_of;
use super::*;
use rumormill_node::chain::Transfer;
use rumormill_scenario::values::format::short_id;

async fn result_of(client: &Client, method: &str, parameters: Value) -> Value {
    client
        .call(method, parameters.clone())
        .await
        .unwrap_or_else(|error| panic!("{method} {parameters}: {error}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_cause_and_the_remedy() {
    let server = Server::start().await;
    let client = server.client().await;
    let to = examples::ID;
    for (method, parameters, words) in [
        (
            "node_pay",
            json!({ "to": to, "amount": 12.5 }),
            "`amount` is in hundredths of a coin: use 1250 ",
        ),
        ("node_pay", json!({ "to": to, "amount": "12,50" }), "use 1250 "),
        ("node_pay", json!({ "to": to, "amount": -5 }), "use a positive whole number"),
        (
            "node_pay",
            json!({ "to": to, "amount": 1, "fee": 0.05 }),
            "`fee` is in hundredths of a coin: use 5 ",
        ),
        ("mempool_submit", json!({ "amount": 3.0 }), "use 300 "),
        ("mempool_submit", json!({ "fee": 0.5 }), "use 50 "),
        ("node_pay", json!({ "to": to }), "`amount` is missing"),
        ("mining_mine", json!({ "blocks": "three" }), "expected a whole number"),
        ("mining_mine", json!({ "block": 3 }), "did you mean `blocks`?"),
        ("chain_block", json!({ "height": 1 }), "chain_block takes `block` and `node`"),
        ("chain_block", json!({ "block": "latest" }), "chain_tip"),
        ("chain_tip", json!([1, 2]), "chain_tip takes only `node`"),
        ("lab_partition", json!({ "nodes": "n0,n1" }), r#"such as ["n0","n1"]"#),
        ("peers", json!({}), "did you mean `net_peers`?"),
        (
            "net_deliver",
            json!({ "data": "x".repeat(limits::REQUEST_BYTES) }),
            "send less at a time",
        ),
    ] {
        let error = client.call::<Value>(method, parameters).await.unwrap_err().to_string();
        assert!(error.contains(words), "{method}: {error}");
    }

    let answer = server.post("{id:1}").await;
    assert!(answer["error"]["message"].as_str().unwrap().contains("column 2"), "{answer}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn short_ids_name_blocks_accounts_and_payments() {
    let server = Server::start().await;
    let client = server.client().await;
    let mined: Vec<String> = client.call("mining_mine", json!({ "blocks": 2 })).await.unwrap();
    result_of(&client, "lab_reorg", json!({ "depth": 1 })).await;
    for id in &mined {
        for text in [short_id(id), &id[..12]] {
            assert_eq!(
                result_of(&client, "chain_block", json!({ "block": text })).await["header"]["id"],
                *id
            );
        }
    }
    assert_eq!(
        result_of(&client, "chain_block", json!({ "block": "1" })).await["header"]["id"],
        mined[0]
    );

    let id: String =
        client.call("node_pay", json!({ "to": examples::ID, "amount": 7 })).await.unwrap();
    let account = &examples::ID[..8];
    assert_eq!(
        result_of(&client, "chain_account", json!({ "account": account })).await["pending_in"],
        7
    );
    for method in ["chain_transaction", "chain_payment"] {
        assert_eq!(
            result_of(&client, method, json!({ "id": &id[..8] })).await["transfer"]["id"],
            id
        );
    }
    let payments = result_of(&client, "chain_payments", json!({ "account": "alice" })).await;
    assert_eq!(payments[0]["transfer"]["id"], id);

    result_of(&client, "mining_mine", json!({})).await;
    let history = result_of(&client, "chain_history", json!({ "account": account })).await;
    assert_eq!(history["entries"][0]["id"], id);
    result_of(&client, "node_pay", json!({ "to": account, "amount": 1 })).await;
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn peers_and_nodes_are_named_as_results_name_them() {
    let server = Server::start().await;
    let peer = peer_of(&server).await;
    let client = server.client().await;
    let listed = async {
        loop {
            let peers = result_of(&client, "net_peers", json!({})).await;
            if peers[0]["id"] == peer.id().to_string() {
                return peers[0].clone();
            }
            tokio::task::yield_now().await;
        }
    };
    let listed = tokio::time::timeout(TIMEOUT, listed).await.unwrap();
    for field in ["name", "label", "address"] {
        result_of(
            &client,
            "net_send",
            json!({ "peer": listed[field], "protocol": "chat", "kind": "line", "data": "" }),
        )
        .await;
    }

    let error = client
        .call::<Value>("node_pay", json!({ "to": listed["label"], "amount": 1 }))
        .await
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("any peer can claim") && error.contains(&peer.id().to_string()),
        "{error}"
    );

    result_of(&client, "net_ban", json!({ "peer": listed["label"] })).await;
    assert!(server.node.peers().await.unwrap().is_empty());
    for method in ["net_unban", "net_disconnect"] {
        result_of(&client, method, json!({ "peer": listed["name"] })).await;
    }

    for node in [server.node.id().short(), server.node.address().unwrap().to_string()] {
        assert_eq!(
            result_of(&client, "node_status", json!({ "node": node })).await["name"],
            "alice"
        );
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn short_id_finds_a_payment_of_others_in_a_block() {
    let server = Server::start().await;
    let peer = peer_of(&server).await;
    let client = server.client().await;
    let faucet = ChainSpec::lab_faucet();
    let to = examples::ID.parse().unwrap();
    let transfer = Transfer {
        chain: ChainSpec::lab().chain,
        from: faucet.account_id(),
        to,
        amount: 7,
        fee: 1,
        nonce: 0,
    };
    let id = peer.submit(transfer.sign(&faucet)).await.unwrap();

    let mut events = server.node.events();
    while server.node.mempool().await.unwrap().is_empty() {
        tokio::time::timeout(TIMEOUT, events.next()).await.unwrap();
    }
    result_of(&client, "mining_mine", json!({})).await;

    assert_eq!(
        result_of(&client, "chain_transaction", json!({ "id": id.short() })).await["height"],
        1
    );
    assert_eq!(
        result_of(&client, "chain_find", json!({ "id": id.short() })).await["payments"],
        json!([id])
    );
    server.stop().await;
}

#[test]
fn descriptions_point_to_no_files_of_the_manual() {
    let document = document().to_string();
    assert!(!document.contains("docs/") && !document.contains(".md"));
}
