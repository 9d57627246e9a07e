//! Searches of a long chain.

use super::*;
use crate::rpc::limits::SEARCHED_BLOCKS;
use rumormill_node::store::{Batch, MemoryStore, Store};
use rumormill_node::testing::chain::{Builder, easy_spec, pay};

#[tokio::test(flavor = "multi_thread")]
async fn payment_is_found_behind_more_payments_than_one_page_has() {
    let mut chain = Builder::new(easy_spec());
    for nonce in 0..SEARCHED_BLOCKS + 2 {
        chain.mine(vec![pay(0, nonce, 5, 1)], 1);
    }
    let mut store = MemoryStore::new();
    store
        .commit(&Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone()))
        .unwrap();
    let server = Server::start_by(Node::builder(easy_spec()).store(Box::new(store))).await;

    let oldest = pay(0, 0, 5, 1).id();
    for typed in [oldest.to_string(), oldest.short()] {
        let answer = server.post(&request("chain_payment", &json!({ "id": typed }))).await;
        assert_eq!(answer["result"]["confirmations"], SEARCHED_BLOCKS + 2, "{answer}");
    }

    let unknown = pay(1, 0, 5, 1).id();
    let answer = server.post(&request("chain_payment", &json!({ "id": unknown }))).await;
    assert_eq!(answer.get("result"), Some(&Value::Null), "{answer}");
    server.stop().await;
}
