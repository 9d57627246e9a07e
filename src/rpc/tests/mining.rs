//! Blocks and reorgs on request.

use super::*;
use rumormill_node::chain::SealKind;
use rumormill_node::store::{DiskSwitch, MemoryStore, SharedStore};
use rumormill_scenario::state::control::{Host, Viewpoint};
use std::collections::HashSet;

async fn try_to_mine(client: &Client, blocks: u32) -> Result<Vec<String>, String> {
    let mined = client.call("mining_mine", json!({ "blocks": blocks })).await;
    mined.map_err(|error| error.to_string())
}

async fn mine(client: &Client, blocks: u32) -> Vec<String> {
    try_to_mine(client, blocks).await.unwrap()
}

async fn reorg(client: &Client, depth: u64) -> Result<String, String> {
    let description = client.call("lab_reorg", json!({ "depth": depth })).await;
    description.map_err(|error| error.to_string())
}

async fn pay(client: &Client) -> String {
    client.call("node_pay", json!({ "to": "ab".repeat(32), "amount": 1 })).await.unwrap()
}

async fn block(client: &Client, id: &str) -> Value {
    client.call("chain_block", json!({ "block": id })).await.unwrap()
}

fn easy_chain() -> ChainSpec {
    ChainSpec { initial_difficulty: 10, constant_difficulty: true, ..ChainSpec::lab() }
}

async fn start_with_store(store: &SharedStore, config: Config) -> Server {
    Server::start_by(Node::builder(easy_chain()).config(config).store(Box::new(store.clone())))
        .await
}

/// The node finds a block every few milliseconds.
async fn start_fast_miner() -> (Server, Client) {
    let server = Server::start_on(easy_chain(), Config::default()).await;
    let client = server.client().await;
    mine(&client, 3).await;
    client.call::<bool>("mining_start", json!({ "hashes_per_second": 2_000 })).await.unwrap();
    (server, client)
}

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_calls_return_their_own_blocks() {
    let server = Server::start_on(easy_chain(), Config::default()).await;
    let client = server.client().await;

    let (first, second, third) =
        tokio::join!(mine(&client, 15), mine(&client, 15), mine(&client, 15));

    let ids: HashSet<String> = [first, second, third].concat().into_iter().collect();
    assert_eq!(ids.len(), 45);
    assert_eq!(server.node.tip().await.unwrap().height, 45);
    for id in &ids {
        assert_eq!(block(&client, id).await["on_main_chain"], true);
    }
    server.stop().await;
}

/// The dashboard and presets request all their blocks at once.
#[tokio::test(flavor = "multi_thread")]
async fn each_earlier_request_adds_a_block_of_its_own() {
    let server = Server::start_on(easy_chain(), Config::default()).await;
    let client = server.client().await;

    for _ in 0..200 {
        server.node.execute(Command::MineBlock).await.unwrap();
    }
    let mined = mine(&client, 1).await;

    assert_eq!(block(&client, &mined[0]).await["header"]["height"], 201);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn block_on_request_confirms_earlier_payments_while_the_node_mines() {
    let (server, client) = start_fast_miner().await;
    client.call::<bool>("mining_start", json!({ "hashes_per_second": 1_000_000 })).await.unwrap();

    for _ in 0..50 {
        let payment = pay(&client).await;
        let mined = mine(&client, 1).await;

        let height = block(&client, &mined[0]).await["header"]["height"].as_u64().unwrap();
        let payment: Value =
            client.call("chain_transaction", json!({ "id": payment })).await.unwrap();
        assert!(
            payment["height"].as_u64().is_some_and(|confirmed| confirmed <= height),
            "block {height}: {payment}"
        );
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_that_are_not_stored_are_an_error() {
    let disk = DiskSwitch::default();
    let store =
        SharedStore::new(Box::new(MemoryStore::new())).with_disk(disk.clone(), "alice".into());
    let server = start_with_store(&store, Config::default()).await;
    let client = server.client().await;
    mine(&client, 2).await;

    disk.set_full(true);
    for error in [try_to_mine(&client, 3).await.unwrap_err(), reorg(&client, 1).await.unwrap_err()]
    {
        assert!(error.contains("cannot store"), "{error}");
    }

    disk.set_full(false);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn chain_without_proof_of_work_refuses_blocks_on_request() {
    let server = Server::start_on(
        ChainSpec { seal: SealKind::Clock, ..ChainSpec::lab() },
        Config::default(),
    )
    .await;
    let error = try_to_mine(&server.client().await, 1).await.unwrap_err();
    assert!(error.contains("proof of work"), "{error}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn clock_behind_the_chain_is_a_problem_until_it_is_corrected() {
    let server = Server::start_on(easy_chain(), Config::default()).await;
    let client = server.client().await;
    mine(&client, 3).await;
    readiness(&server, 200).await;

    server.node.command(Command::SkewClock { millis: -3_600_000 });
    let reason = readiness(&server, 503).await;
    let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
    assert!(!status.healthy, "{status:?}");
    let mining = try_to_mine(&client, 1).await.unwrap_err();
    let replacing = reorg(&client, 1).await.unwrap_err();
    for text in [&reason, &status.problems[0], &mining, &replacing] {
        assert!(text.contains("clock is behind the chain"), "{text}");
    }

    server.node.command(Command::SkewClock { millis: 0 });
    readiness(&server, 200).await;
    mine(&client, 1).await;
    assert_eq!(server.node.tip().await.unwrap().height, 4, "the refused request has left no block");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reorg_works_after_a_kill() {
    // The longer chain has a snapshot, and has dropped the blocks before it.
    for (rounds, keep_blocks) in [(1, None), (5, Some(64))] {
        let store = SharedStore::new(Box::new(MemoryStore::new()));
        let config = Config {
            sync: SyncConfig { keep_blocks, ..SyncConfig::default() },
            ..Config::default()
        };
        let server = start_with_store(&store, config.clone()).await;
        let client = server.client().await;
        for _ in 0..rounds {
            mine(&client, 1).await;
            pay(&client).await;
            mine(&client, 40).await;
        }
        server.rpc.stop();
        server.node.kill().await;

        let server = start_with_store(&store, config).await;
        let description = reorg(&server.client().await, 2).await.unwrap();
        assert!(description.starts_with("replaced 2 blocks"), "{description}");
        assert_eq!(server.node.tip().await.unwrap().height, rounds * 41 + 1);
        server.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reorg_overtakes_the_node_that_mines_and_other_reorgs() {
    let (server, client) = start_fast_miner().await;
    for _ in 0..20 {
        let (first, second) = tokio::join!(reorg(&client, 1), reorg(&client, 3));
        first.unwrap();
        second.unwrap();
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mining_resumes_at_its_last_rate_only_on_request() {
    let server = Server::start().await;
    let client = server.client().await;

    for (parameters, rate) in [
        (json!({ "resume": true }), 2_000),
        (json!([500]), 500),
        (json!({ "resume": true }), 500),
        (json!([null, "alice", true]), 500),
        (json!({ "resume": true, "hashes_per_second": 700 }), 700),
        (json!({}), 2_000),
    ] {
        client.call::<bool>("mining_start", parameters.clone()).await.unwrap();
        assert_eq!(client.hash_rate().await.unwrap(), Some(rate), "{parameters}");

        // A second stop must not make it forget.
        client.mining_stop().await.unwrap();
        client.mining_stop().await.unwrap();
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn student_cannot_change_how_the_node_mines() {
    let server = Server::start().await;
    server.run.declare(Host { joined: Some(Viewpoint::Class), ..Host::single_node() });
    while !server.run.snapshot().host.is_class_member() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    let client = server.client().await;
    for (method, parameters) in [
        ("mining_mine", json!({})),
        ("mining_start", json!({ "hashes_per_second": 1_000_000 })),
        ("mining_stop", json!({})),
        ("lab_reorg", json!({ "depth": 1 })),
    ] {
        let error = client.call::<Value>(method, parameters).await.unwrap_err().to_string();
        assert!(error.contains("not in a class"), "{method}: {error}");
    }
}
