//! Compatibility with clients of protocol version 1.
//!
//! The vectors in `tests/vectors/protocol-1.txt` never change. If a test fails here, a change
//! breaks existing clients: negotiate the new behavior by version or capability instead.
//! `UPDATE_DOCS=1 cargo test` appends the vector of a new message.

use crate::adversaries::client::{Session, connect};
use crate::adversaries::noise::Identity;
use rumormill_node::chain::{
    Block, BlockId, ChainSpec, Hash256, Header, KeyPair, MiningJob, Prefix, Seal, Transaction,
    Transfer, ValidationJob,
};
use rumormill_node::proto::Config;
use rumormill_node::testing::nodes::{Lab, address, stop};
use rumormill_node::testing::vectors::{self, find_vector, vector};
use rumormill_node::wire::{
    Capabilities, ErrorCode, GoodbyeReason, Hello, Introduction, Message, MessageKind, NodeRecord,
    PeerAddress, Piece, StateEntry, decode, dissect, encode, mapped,
};
use sha2::{Digest, Sha256};
use std::fs::OpenOptions;
use std::io::Write;
use std::sync::Arc;

/// The most hexadecimal digits and spaces in a line of the file.
const LINE_WIDTH: usize = 130;

/// Returns the keys of `a` and `b` in the vectors.
fn keys() -> (KeyPair, KeyPair) {
    (KeyPair::from_seed([1; 32]), KeyPair::from_seed([2; 32]))
}

/// Returns the first two blocks of the lab chain after genesis, and the next payment.
fn chain() -> (Block, Block, Transaction) {
    let spec = Arc::new(ChainSpec::lab());
    let (faucet, (a, b)) = (ChainSpec::lab_faucet(), keys());
    let pay = |nonce| {
        Transfer {
            chain: spec.chain,
            from: faucet.account_id(),
            to: a.account_id(),
            amount: 2_500,
            fee: 10,
            nonce,
        }
        .sign(&faucet)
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

/// Returns the messages that every node understands.
fn basic_messages() -> Vec<Message> {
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
    let record = |keys: &KeyPair, port| {
        NodeRecord::sign(
            keys,
            spec.chain,
            &genesis,
            (seen, port).into(),
            spec.genesis_time / 1_000 + 5,
        )
    };
    let text = "malformed".to_owned();
    vec![
        Message::Handshake { hello },
        Message::HandshakeAck { hello: answer, version: 1, seen: mapped(seen) },
        Message::Heartbeat,
        Message::Ping { nonce: 7, time: 1_000 },
        Message::Pong { nonce: 7, time: 1_001 },
        Message::GetPeers,
        Message::Peers {
            answer: true,
            addresses: vec![PeerAddress::new((seen, 8_080).into(), a.node_id(), 60)],
        },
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

/// Returns the messages that request ranges, snapshots and compact blocks, and the others about the
/// chain that need a capability.
fn chain_messages() -> Vec<Message> {
    let (genesis, state) = ChainSpec::lab().genesis();
    let (first, ..) = chain();
    let id = first.id();
    let accounts = state.iter().map(|(id, account)| StateEntry { id, account }).collect();
    let key = 0x2122_2324_2526_2728;
    let short_ids =
        first.transactions.iter().map(|transaction| short_id(transaction, key)).collect();

    vec![
        Message::GetBlocks { height: 1, count: 2 },
        Message::GetHeadersUntil { last: id, limit: 500, locator: vec![genesis.id()] },
        Message::GetStatePart { block: genesis.id(), prefix: Prefix::default() },
        Message::StatePart {
            block: genesis.id(),
            prefix: Prefix::default(),
            children: Vec::new(),
            accounts,
        },
        Message::GetMempool { limit: 100 },
        Message::CompactBlock { answer: true, header: first.header, key, ids: short_ids },
        Message::GetBlockTransactions { id, indexes: vec![2] },
        Message::BlockTransactions { id, transactions: vec![first.transactions[2]] },
        Message::GetCompactBlock { id },
        Message::AnnounceOnly,
        Message::ProofSubmission {
            header: Header { seal: Seal::Space { index: 5 }, ..first.header },
        },
        Message::BlockAccepted { id, height: 1 },
        Message::TipPong { nonce: 7, height: 1 },
        Message::Probe { number: 9 },
        Message::ProbeAck { number: 9, time: 2_500_000 },
    ]
}

/// As section 9.2 defines it.
fn short_id(transaction: &Transaction, key: u64) -> u32 {
    let end = u64::from_le_bytes(*transaction.signature.0.last_chunk().unwrap());
    ((end ^ key).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32
}

/// Returns the messages of custom protocols and their relay.
fn protocol_messages() -> Vec<Message> {
    let origin = keys().0.node_id();
    let nonce: u64 = 11;
    let length = 4u64.to_le_bytes();
    // As section 9.4 defines it.
    let id = Sha256::digest(
        [&origin.0[..], &nonce.to_le_bytes(), &length, b"chat", &length, b"line", b"hello"]
            .concat(),
    );
    let ids = vec![Hash256(id.into())];
    // The vector only shows the encoding, so its data is shortened.
    let mut short_piece = Arc::unwrap_or_clone(Piece::cut(&large_message()).remove(2));
    short_piece.data.truncate(8);

    vec![
        Message::Publish {
            origin,
            nonce,
            topic: "chat".to_owned(),
            kind: "line".to_owned(),
            data: "hello".into(),
        },
        Message::Custom {
            receipt: 12,
            protocol: "chat".to_owned(),
            kind: "line".to_owned(),
            data: "hello".into(),
        },
        Message::Receipt { number: 12 },
        Message::AnnouncePublished { ids: ids.clone() },
        Message::GetPublished { ids },
        Message::Prune,
        Message::Piece { piece: Arc::new(short_piece) },
    ]
}

/// Returns a message whose data counts from 0 to 250 again and again.
fn large_message() -> Message {
    Message::Publish {
        origin: keys().0.node_id(),
        nonce: 11,
        topic: "chat".to_owned(),
        kind: "line".to_owned(),
        data: (0..=250).cycle().take(10_001).collect(),
    }
}

/// Follows section 9.5 of the specification step by step.
#[test]
fn pieces_are_cut_as_specified() {
    let Message::Publish { origin, data, .. } = large_message() else { unreachable!() };
    let parts = [&data[..2_500], &data[2_500..5_000], &data[5_000..7_500], &data[7_500..]];
    let leaves = parts.map(|part| -> [u8; 32] { Sha256::digest(part).into() });
    let left: [u8; 32] = Sha256::digest(leaves[..2].concat()).into();
    let right: [u8; 32] = Sha256::digest(leaves[2..].concat()).into();
    let root = Sha256::new()
        .chain_update("rumormill/pieces/1")
        .chain_update(origin.0)
        .chain_update(11u64.to_le_bytes())
        .chain_update(4u64.to_le_bytes())
        .chain_update("chat")
        .chain_update(4u64.to_le_bytes())
        .chain_update("line")
        .chain_update(10_001u32.to_le_bytes())
        .chain_update(Sha256::digest([left, right].concat()))
        .finalize();

    let pieces = Piece::cut(&large_message());
    let piece = &pieces[2];
    assert_eq!(pieces.len(), 4);
    assert_eq!(piece.data, parts[2]);
    assert_eq!(piece.proof, [leaves[3], left]);
    assert_eq!(piece.root.0[..], root[..]);
    assert_eq!(piece.id().0[..], [&[2], &root[1..]].concat());
}

/// Returns the messages about addresses that need a capability.
fn address_messages() -> Vec<Message> {
    let node = keys().0.node_id();
    let outside = "192.0.2.1".parse().unwrap();
    let ip = mapped(outside);
    let introduction =
        Introduction { node, ip, port: 8_080, keeps_port: true, initiator: false, delay: 40 };

    vec![
        Message::GetPeersExcept {
            limit: 20,
            known: vec![PeerAddress::new((outside, 8_080).into(), node, 60)],
        },
        Message::CheckAddress { port: 8_080 },
        Message::AddressChecked { ip, port: 8_080, reachable: true },
        Message::GetIntroduction { except: vec![node] },
        Message::Introduce { introduction },
        Message::GetLocalAddress { node },
        Message::LocalAddress { node, ip: mapped("192.168.0.7".parse().unwrap()), port: 8_080 },
    ]
}

/// Adds a frame to the file, with spaces between its fields.
fn append_vector(name: &str, frame: &[u8]) {
    let mut lines = vec![String::new()];
    for field in dissect(frame).fields.iter().filter(|field| !field.bytes.is_empty()) {
        let digits: String =
            frame[field.bytes.clone()].iter().map(|byte| format!("{byte:02x}")).collect();
        match lines.last_mut() {
            Some(line) if line.len() + digits.len() < LINE_WIDTH => *line += &format!(" {digits}"),
            _ => lines.push(format!(" {digits}")),
        }
    }

    let mut file = OpenOptions::new().append(true).open(vectors::FILE).unwrap();
    writeln!(file, "{name}\n {}", lines.join("\n ")).unwrap();
}

/// The test mines the blocks and signs the transactions, so that their rules cannot change either.
#[test]
fn every_message_has_the_bytes_of_its_vector() {
    let messages =
        [basic_messages(), chain_messages(), protocol_messages(), address_messages()].concat();
    for kind in MessageKind::ALL {
        let name = format!("{kind:?}");
        let message = messages.iter().find(|message| message.kind() == *kind);
        let message = message.unwrap_or_else(|| {
            panic!("{name} needs a vector: add a sample here, and run with UPDATE_DOCS=1")
        });
        if find_vector(&name).is_none() && std::env::var_os("UPDATE_DOCS").is_some() {
            append_vector(&name, &encode(message));
        }

        let frame = vector(&name);
        assert_eq!(encode(message), frame, "{message:?}");
        assert_eq!(decode(frame[4], &frame[5..]), Ok(Some(message.clone())));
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
    assert_eq!(
        decode(MessageKind::Block as u8, &payload),
        Ok(Some(Message::Block { block: Arc::new(genesis) }))
    );
}

/// Waits for exactly this frame.
async fn expect_frame(session: &mut Session, name: &str) {
    let wanted = vector(name);
    session.find(name, |message| (encode(&message) == wanted).then_some(())).await;
}

/// Sends frames of the vectors to a node, which answers with others: it requests block 1 from `a`,
/// relays a payment of `a` to another client, and sends that client the block.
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
