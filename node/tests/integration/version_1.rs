//! Compatibility with clients of protocol version 1.
//!
//! `tests/vectors/protocol-1.txt` was written by an independent implementation of `docs/internals/protocol.md`. If a test fails here, a
//! change breaks existing clients: negotiate the new behavior by version or capability instead.

use crate::adversaries::client::{Session, connect};
use crate::adversaries::noise::Identity;
use rumormill_node::chain::{Block, BlockId, ChainSpec, Hash256, KeyPair, MiningJob, Transaction, Transfer, ValidationJob};
use rumormill_node::proto::Config;
use rumormill_node::testing::nodes::{Lab, address, stop};
use rumormill_node::testing::vectors::vector;
use rumormill_node::wire::{
    Capabilities, ErrorCode, GoodbyeReason, Hello, Message, MessageKind, NodeRecord, PeerAddress, decode, encode, mapped,
};
use std::sync::Arc;

/// Returns the keys of `a` and `b` in the vectors.
fn keys() -> (KeyPair, KeyPair) {
    (KeyPair::from_seed([1; 32]), KeyPair::from_seed([2; 32]))
}

/// Returns the first two blocks of the lab chain after genesis, and the next payment.
fn chain() -> (Block, Block, Transaction) {
    let spec = Arc::new(ChainSpec::lab());
    let (faucet, (a, b)) = (ChainSpec::lab_faucet(), keys());
    let pay = |nonce| {
        Transfer { chain: spec.chain, from: faucet.account_id(), to: a.account_id(), amount: 2_500, fee: 10, nonce }.sign(&faucet)
    };
    let (genesis, mut state) = spec.genesis();
    let mut mine = |parent: &Block, transactions| {
        let job = MiningJob {
            spec: Arc::clone(&spec),
            parent: parent.header,
            parent_id: parent.id(),
            state: state.clone(),
            difficulties: vec![spec.initial_difficulty],
            earliest_time: 0,
            miner: b.account_id(),
            transactions,
            clock_skew: 0,
            tries_per_second: 0,
            plot_entries: 1,
        };
        let block = job.build(parent.header.time + spec.block_time_ms).search(0, u64::MAX).unwrap();
        let (id, shared) = (block.id(), Arc::new(block.clone()));
        let validation = ValidationJob {
            spec: Arc::clone(&spec),
            block: shared,
            id,
            parent_state: state.clone(),
            check_signatures: true,
            following: Vec::new(),
        };
        state = validation.run().result.unwrap_or_else(|error| panic!("{error}"));
        block
    };
    let first = mine(&genesis, vec![pay(0), pay(1), pay(2)]);
    let second = mine(&first, Vec::new());
    (first, second, pay(3))
}

/// Returns the messages of the vectors, in the order of their codes.
fn messages() -> Vec<Message> {
    let (spec, (a, b), (first, second, payment)) = (ChainSpec::lab(), keys(), chain());
    let genesis = spec.genesis_id();
    let hello = Hello {
        version_lowest: 1,
        version_highest: 1,
        chain: spec.chain,
        genesis,
        node: a.node_id(),
        agent: "client/1".to_owned(),
        port: 8_080,
        height: 1,
        work: 16_000,
        tip: first.id(),
        capabilities: Capabilities::RELAY,
        time: spec.genesis_time + 5_000,
        nonce: 0x0102_0304_0506_0708,
    };
    let answer = Hello {
        node: b.node_id(),
        agent: "rumormill/0.1.0".to_owned(),
        port: 8_081,
        height: 0,
        work: 8_000,
        tip: genesis,
        capabilities: Capabilities(3),
        nonce: 0x1112_1314_1516_1718,
        ..hello.clone()
    };
    let seen = "192.0.2.1".parse().unwrap();
    let record =
        |keys: &KeyPair, port| NodeRecord::sign(keys, spec.chain, &genesis, (seen, port).into(), spec.genesis_time / 1_000 + 5);
    let text = "malformed".to_owned();
    vec![
        Message::Handshake { hello },
        Message::HandshakeAck { hello: answer, version: 1, seen: mapped(seen) },
        Message::Heartbeat,
        Message::Ping { nonce: 7, time: 1_000 },
        Message::Pong { nonce: 7, time: 1_001 },
        Message::GetPeers,
        Message::Peers { answer: true, addresses: vec![PeerAddress::new((seen, 8_080).into(), a.node_id(), 60)] },
        Message::FindNode { nonce: 9, target: b.node_id(), own: Some(record(&a, 8_080)) },
        Message::Nodes { nonce: 9, own: None, records: vec![record(&b, 8_081)] },
        Message::GetHeaders { locator: vec![genesis] },
        Message::Headers { answer: true, headers: vec![first.header] },
        Message::GetBlock { id: first.id() },
        Message::Block { block: Arc::new(first.clone()) },
        Message::NotFound { ids: vec![Hash256(first.id().0)] },
        Message::Transactions { transactions: vec![payment] },
        Message::NewBlock { block: Arc::new(second) },
        Message::Announce { ids: vec![payment.id()] },
        Message::GetData { ids: vec![payment.id()] },
        Message::Goodbye { reason: GoodbyeReason::Idle },
        Message::Error { code: ErrorCode::BadMessage, text },
    ]
}

/// The test mines the blocks and signs the transactions, so that their rules cannot change either.
#[test]
fn messages_have_the_bytes_of_version_1() {
    let messages = messages();
    // These were added later.
    let added = [0x14, 0x24, 0x27, 0x28, 0x29, 0x32].into_iter().chain(0x36..0x60).collect::<Vec<u8>>();
    let is_first = |kind: &MessageKind| !added.contains(&(*kind as u8));
    let kinds: Vec<_> = MessageKind::ALL.iter().copied().filter(is_first).collect();
    assert_eq!(messages.iter().map(Message::kind).collect::<Vec<_>>(), kinds);
    for message in messages {
        let frame = vector(&format!("{:?}", message.kind()));
        assert_eq!(encode(&message), frame, "{message:?}");
        assert_eq!(decode(frame[4], &frame[5..]), Ok(Some(message)));
    }
}

#[test]
fn ids_are_those_of_version_1() {
    let ((genesis, _), (first, second, payment)) = (ChainSpec::lab().genesis(), chain());
    assert_eq!(genesis.id().0[..], vector("genesis id"));
    assert_eq!(first.id().0[..], vector("block 1 id"));
    assert_eq!(second.id().0[..], vector("block 2 id"));
    assert_eq!(payment.id().0[..], vector("transaction id"));
    let payload = vector("genesis");
    assert_eq!(encode(&Message::Block { block: Arc::new(genesis.clone()) })[5..], payload);
    assert_eq!(decode(MessageKind::Block as u8, &payload), Ok(Some(Message::Block { block: Arc::new(genesis) })));
}

/// Waits for exactly this frame.
async fn expect_frame(session: &mut Session, name: &str) {
    let wanted = vector(name);
    session.find(name, |message| (encode(&message) == wanted).then_some(())).await;
}

/// Sends frames of the vectors to a node, which answers with others: it requests block 1 from `a`, relays a payment of `a` to
/// another client, and sends that client the block.
#[tokio::test]
async fn client_of_version_1_connects_syncs_pays_and_relays() {
    let lab = Lab::on(ChainSpec::lab(), 1);
    let (node, events) = lab.start_with(9, Config { max_outbound: 0, ..Config::default() }).await;
    let dial = async |number, keys: Option<KeyPair>| {
        let mut identity = Identity::new(number);
        identity.keys = keys.unwrap_or(identity.keys);
        Session::dial(connect(address(&node), number).await, &identity).await
    };

    let mut a = dial(1, Some(keys().0)).await;
    a.write(&vector("Handshake")).await;
    expect_frame(&mut a, "GetHeaders").await;
    a.write(&vector("Headers")).await;
    expect_frame(&mut a, "GetBlock").await;
    a.write(&vector("Block")).await;
    events.reaches_tip(BlockId(vector("block 1 id").try_into().unwrap())).await;

    let mut other = dial(2, None).await;
    other.handshake(&lab.spec).await;
    other.write(&vector("GetHeaders")).await;
    expect_frame(&mut other, "Headers").await;
    other.write(&vector("GetBlock")).await;
    expect_frame(&mut other, "Block").await;

    a.write(&vector("Transactions")).await;
    expect_frame(&mut other, "Announce").await;
    other.write(&vector("GetData")).await;
    expect_frame(&mut other, "Transactions").await;

    a.write(&vector("NewBlock")).await;
    expect_frame(&mut other, "NewBlock").await;
    other.write(&vector("Goodbye")).await;
    stop(node, &events).await;
}
