use super::*;
use crate::chain::{
    AccountId, BlockId, ChainId, Hash256, Header, NodeId, Seal, Signature, Transfer, TxId,
};
use crate::wire::limits::{
    MAX_BLOCK_TRANSACTIONS, MAX_DATA, MAX_HEADERS, MAX_IDS, MAX_LOCATOR, MAX_PEERS, MAX_RECORDS,
    MAX_TEXT,
};
use crate::wire::{Capabilities, ErrorCode, GoodbyeReason, Hello, NodeRecord, PeerAddress, Piece};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use std::sync::Arc;

fn hello(agent: &str) -> Hello {
    Hello {
        version_lowest: 1,
        version_highest: 2,
        chain: ChainId(3),
        genesis: BlockId([4; 32]),
        node: NodeId([5; 32]),
        agent: agent.to_owned(),
        port: 6,
        height: 7,
        work: 8,
        tip: BlockId([9; 32]),
        capabilities: Capabilities::RELAY,
        time: 10,
        nonce: 11,
    }
}

fn header() -> Header {
    Header {
        version: 1,
        height: 2,
        parent: BlockId([3; 32]),
        tx_root: Hash256([4; 32]),
        state_root: Hash256([5; 32]),
        time: 6,
        stream: 7,
        difficulty: 8,
        miner: AccountId([9; 32]),
        seal: Seal::Work { nonce: 10 },
    }
}

fn transaction() -> Transaction {
    Transaction {
        transfer: Transfer {
            chain: ChainId(1),
            from: AccountId([2; 32]),
            to: AccountId([3; 32]),
            amount: 4,
            fee: 5,
            nonce: 6,
        },
        signature: Signature([7; 64]),
    }
}

fn record() -> NodeRecord {
    let ip = crate::wire::mapped("1.2.3.4".parse().unwrap());
    NodeRecord { node: NodeId([6; 32]), ip, port: 5, sequence: 8, signature: Signature([7; 64]) }
}

fn block(transactions: usize) -> Arc<Block> {
    Arc::new(Block { header: header(), transactions: vec![transaction(); transactions] })
}

#[test]
fn messages_at_their_limits_are_accepted() {
    let address = PeerAddress::new("1.2.3.4:5".parse().unwrap(), NodeId::default(), 0);
    let full = [
        Message::HandshakeAck { hello: hello(&"a".repeat(MAX_TEXT)), version: 1, seen: [0; 16] },
        Message::Peers { answer: true, addresses: vec![address; MAX_PEERS] },
        Message::FindNode { nonce: 1, target: NodeId::default(), own: Some(record()) },
        Message::Nodes { nonce: 1, own: Some(record()), records: vec![record(); MAX_RECORDS] },
        Message::GetHeaders { locator: vec![BlockId::default(); MAX_LOCATOR] },
        Message::Headers { answer: false, headers: vec![header(); MAX_HEADERS] },
        Message::Transactions { transactions: vec![transaction(); MAX_IDS] },
        Message::GetData { ids: vec![TxId::default(); MAX_IDS] },
        Message::Block { block: block((crate::chain::limits::MAX_BLOCK_BYTES - 168) / 156) },
        Message::NewBlock { block: block((64 * 1024 - 168) / 156) },
        Message::Error { code: ErrorCode::BadMessage, text: "ä".repeat(MAX_TEXT / 2) },
    ];
    for message in full {
        let frame = encode(&message);
        assert_eq!(frame.len(), encoded_len(&message));
        assert!(decode(frame[4], &frame[5..]).unwrap().unwrap() == message, "{message:?}");
    }
}

#[test]
fn messages_above_their_limits_are_rejected() {
    let address = PeerAddress::new("1.2.3.4:5".parse().unwrap(), NodeId::default(), 0);
    let over = [
        Message::Peers { answer: false, addresses: vec![address; MAX_PEERS + 1] },
        Message::Nodes { nonce: 1, own: None, records: vec![record(); MAX_RECORDS + 1] },
        Message::GetHeaders { locator: vec![BlockId::default(); MAX_LOCATOR + 1] },
        Message::Headers { answer: false, headers: vec![header(); MAX_HEADERS + 1] },
        Message::Transactions { transactions: vec![transaction(); MAX_IDS + 1] },
        Message::GetData { ids: vec![TxId::default(); MAX_IDS + 1] },
        Message::NotFound { ids: vec![Hash256::default(); MAX_IDS + 1] },
        Message::Block { block: block(MAX_BLOCK_TRANSACTIONS + 100) },
        Message::NewBlock { block: block(900) },
    ];
    for message in over {
        let frame = encode(&message);
        assert!(decode(frame[4], &frame[5..]).is_err(), "{message:?}");
    }
}

#[test]
fn long_text_is_truncated_at_a_character_boundary() {
    let message =
        Message::Error { code: ErrorCode::BadMessage, text: format!("x{}", "ä".repeat(MAX_TEXT)) };
    let frame = encode(&message);
    assert_eq!(frame.len(), encoded_len(&message));
    let Ok(Some(Message::Error { text, .. })) = decode(frame[4], &frame[5..]) else {
        panic!("cannot be decoded")
    };
    assert_eq!(text.len(), MAX_TEXT - 1);
    // Peers that do not truncate are rejected.
    let mut long = vec![3, 0, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0];
    long.extend([b'x'; MAX_TEXT + 1]);
    assert!(decode(MessageKind::Error as u8, &long).is_err());
}

#[test]
fn list_longer_than_its_bytes_is_rejected() {
    let lists = [
        MessageKind::Peers,
        MessageKind::GetHeaders,
        MessageKind::Headers,
        MessageKind::NotFound,
        MessageKind::Transactions,
        MessageKind::Announce,
        MessageKind::GetData,
    ];
    for kind in lists {
        for length in [2, 100, 1 << 31, u64::MAX] {
            // Some lists follow the field `answer`.
            let before = usize::from(matches!(kind, MessageKind::Peers | MessageKind::Headers));
            let mut payload = [&vec![0; before][..], &length.to_le_bytes()].concat();
            payload.push(0);
            assert!(
                matches!(decode(kind as u8, &payload), Err(WireError::Malformed { .. })),
                "{kind:?} {length}"
            );
        }
    }
    for kind in [MessageKind::Block, MessageKind::NewBlock] {
        let mut payload = Vec::new();
        header().write(&mut payload);
        payload.extend(u64::MAX.to_le_bytes());
        assert!(decode(kind as u8, &payload).is_err());
    }
}

#[test]
fn malformed_payloads_name_their_fault_and_allocate_nothing_for_missing_bytes() {
    let list = |before: &[u8], length: usize, content: &[u8]| {
        [before, &(length as u64).to_le_bytes(), content].concat()
    };
    let too_long = |max: usize| DecodeError::TooLong { length: max as u64 + 1, max };
    let mut header_bytes = Vec::new();
    header().write(&mut header_bytes);
    let with_seal = |code: u32, number: u64| {
        [&header_bytes[..Header::MAX_SIZE - 12], &code.to_le_bytes(), &number.to_le_bytes()]
            .concat()
    };
    for (kind, payload, error) in [
        (MessageKind::Ping, vec![0; 15], DecodeError::Truncated),
        (MessageKind::Goodbye, vec![0; 7], DecodeError::TrailingBytes(3)),
        (MessageKind::Goodbye, vec![6, 0, 0, 0], DecodeError::InvalidValue),
        (MessageKind::Peers, list(&[2], 0, &[]), DecodeError::InvalidValue),
        (MessageKind::FindNode, vec![2; 41], DecodeError::InvalidValue),
        (MessageKind::ProofSubmission, with_seal(2, 1), DecodeError::InvalidValue),
        (MessageKind::ProofSubmission, with_seal(3, 0), DecodeError::InvalidValue),
        (MessageKind::Announce, vec![0; 7], DecodeError::Truncated),
        (MessageKind::Announce, list(&[], MAX_IDS, &[0; 32]), DecodeError::Truncated),
        (MessageKind::Announce, list(&[], MAX_IDS + 1, &[]), too_long(MAX_IDS)),
        (MessageKind::Block, list(&header_bytes, 50_000, &[]), DecodeError::Truncated),
        (MessageKind::Error, list(&[0; 4], 1, &[0xff]), DecodeError::InvalidUtf8),
        (MessageKind::Error, list(&[0; 4], MAX_TEXT, b"a"), DecodeError::Truncated),
        (MessageKind::Handshake, list(&[0; 72], MAX_TEXT + 1, &[]), too_long(MAX_TEXT)),
        (MessageKind::Custom, list(&[0; 24], MAX_DATA, &[]), DecodeError::Truncated),
        (MessageKind::Custom, list(&[0; 24], MAX_DATA + 1, &[]), too_long(MAX_DATA)),
    ] {
        let mut decoded = Ok(None);
        let allocated =
            allocation_counter::measure(|| decoded = decode(kind as u8, &payload)).bytes_total;
        assert_eq!(decoded, Err(WireError::Malformed { kind, error }));
        assert!(allocated <= payload.len() as u64, "{kind:?}: {allocated} bytes");
    }
}

#[test]
fn unknown_codes_are_ignored_and_size_caps_enforced() {
    assert_eq!(decode(0xee, b"anything"), Ok(None));
    for &kind in MessageKind::ALL {
        let max = kind.max_payload();
        assert_eq!(
            decode(kind as u8, &vec![0; max + 1]),
            Err(WireError::TooLong { length: max + 1, max })
        );
    }
}

fn ids() -> impl Strategy<Value = [u8; 32]> {
    any::<[u8; 32]>()
}

prop_compose! {
    fn pieces()(
        (origin, root) in (ids(), ids()),
        (nonce, size, index) in any::<(u64, u32, u8)>(),
        (topic, kind) in (".{0,64}", ".{0,64}"),
        proof in vec(ids(), 0..=4),
        data in vec(any::<u8>(), 0..100),
    ) -> Piece {
        let origin = NodeId(origin);
        let root = Hash256(root);
        Piece { origin, nonce, topic, kind, size, root, index, proof, data: data.into() }
    }
}

prop_compose! {
    fn hellos()(
        versions in any::<(u16, u16)>(),
        chain in any::<u32>(),
        (genesis, node, tip) in (ids(), ids(), ids()),
        agent in ".{0,64}",
        port in any::<u16>(),
        (height, time, nonce, bits) in any::<(u64, u64, u64, u64)>(),
        work in any::<u128>(),
    ) -> Hello {
        Hello {
            version_lowest: versions.0,
            version_highest: versions.1,
            chain: ChainId(chain),
            genesis: BlockId(genesis),
            node: NodeId(node),
            agent,
            port,
            height,
            work,
            tip: BlockId(tip),
            capabilities: Capabilities(bits),
            time,
            nonce,
        }
    }
}

prop_compose! {
    fn headers()(
        version in any::<u16>(),
        (height, time, difficulty, nonce) in any::<(u64, u64, u64, u64)>(),
        stream in any::<u8>(),
        (parent, tx_root, state_root, miner) in (ids(), ids(), ids(), ids()),
    ) -> Header {
        Header {
            version,
            height,
            parent: BlockId(parent),
            tx_root: Hash256(tx_root),
            state_root: Hash256(state_root),
            time,
            stream,
            difficulty,
            miner: AccountId(miner),
            seal: Seal::Work { nonce },
        }
    }
}

prop_compose! {
    fn transactions()(
        chain in any::<u32>(),
        (from, to) in (ids(), ids()),
        (amount, fee, nonce) in any::<(u64, u64, u64)>(),
        (left, right) in (ids(), ids()),
    ) -> Opaque<Transaction> {
        let mut signature = [0; 64];
        signature[..32].copy_from_slice(&left);
        signature[32..].copy_from_slice(&right);
        Opaque(Transaction {
            transfer: Transfer {
                chain: ChainId(chain),
                from: AccountId(from),
                to: AccountId(to),
                amount,
                fee,
                nonce,
            },
            signature: Signature(signature),
        })
    }
}

/// Shortens the output of failed property tests.
#[derive(Clone)]
struct Opaque<T>(T);

impl<T> std::fmt::Debug for Opaque<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(std::any::type_name::<T>())
    }
}

fn inner(transactions: Vec<Opaque<Transaction>>) -> Vec<Transaction> {
    transactions.into_iter().map(|Opaque(transaction)| transaction).collect()
}

fn blocks() -> impl Strategy<Value = Opaque<Arc<Block>>> {
    (headers(), vec(transactions(), 0..8)).prop_map(|(header, transactions)| {
        Opaque(Arc::new(Block { header, transactions: inner(transactions) }))
    })
}

fn addresses() -> impl Strategy<Value = PeerAddress> {
    (any::<[u8; 16]>(), any::<u16>(), ids(), any::<u32>())
        .prop_map(|(ip, port, node, age)| PeerAddress { ip, port, node: NodeId(node), age })
}

prop_compose! {
    fn records()(
        (node, left, right) in (ids(), ids(), ids()),
        ip in any::<[u8; 16]>(),
        port in any::<u16>(),
        sequence in any::<u64>(),
    ) -> NodeRecord {
        let mut signature = [0; 64];
        signature[..32].copy_from_slice(&left);
        signature[32..].copy_from_slice(&right);
        NodeRecord { node: NodeId(node), ip, port, sequence, signature: Signature(signature) }
    }
}

fn messages() -> impl Strategy<Value = Message> {
    let tx_ids = || vec(ids().prop_map(TxId), 0..20);
    let reason = prop_oneof![
        Just(GoodbyeReason::ShuttingDown),
        Just(GoodbyeReason::Banned),
        Just(GoodbyeReason::Idle)
    ];
    let code = prop_oneof![Just(ErrorCode::WrongChain), Just(ErrorCode::BadMessage)];
    prop_oneof![
        hellos().prop_map(|hello| Message::Handshake { hello }),
        (hellos(), any::<u16>(), any::<[u8; 16]>())
            .prop_map(|(hello, version, seen)| Message::HandshakeAck { hello, version, seen }),
        Just(Message::Heartbeat),
        any::<(u64, u64)>().prop_map(|(nonce, time)| Message::Ping { nonce, time }),
        any::<(u64, u64)>().prop_map(|(nonce, time)| Message::Pong { nonce, time }),
        any::<(u64, u64)>().prop_map(|(nonce, height)| Message::TipPong { nonce, height }),
        any::<u32>().prop_map(|number| Message::Probe { number }),
        pieces().prop_map(|piece| Message::Piece { piece: Arc::new(piece) }),
        any::<(u32, u64)>().prop_map(|(number, time)| Message::ProbeAck { number, time }),
        Just(Message::GetPeers),
        (any::<bool>(), vec(addresses(), 0..20))
            .prop_map(|(answer, addresses)| Message::Peers { answer, addresses }),
        vec(ids().prop_map(BlockId), 0..20).prop_map(|locator| Message::GetHeaders { locator }),
        (any::<u64>(), ids(), option::of(records())).prop_map(|(nonce, target, own)| {
            Message::FindNode { nonce, target: NodeId(target), own }
        }),
        (any::<u64>(), option::of(records()), vec(records(), 0..=MAX_RECORDS))
            .prop_map(|(nonce, own, records)| Message::Nodes { nonce, own, records }),
        (any::<bool>(), vec(headers(), 0..8))
            .prop_map(|(answer, headers)| Message::Headers { answer, headers }),
        ids().prop_map(|id| Message::GetBlock { id: BlockId(id) }),
        blocks().prop_map(|Opaque(block)| Message::Block { block }),
        vec(ids().prop_map(Hash256), 0..20).prop_map(|ids| Message::NotFound { ids }),
        vec(transactions(), 0..8)
            .prop_map(|transactions| Message::Transactions { transactions: inner(transactions) }),
        blocks().prop_map(|Opaque(block)| Message::NewBlock { block }),
        tx_ids().prop_map(|ids| Message::Announce { ids }),
        tx_ids().prop_map(|ids| Message::GetData { ids }),
        reason.prop_map(|reason| Message::Goodbye { reason }),
        (code, ".{0,64}").prop_map(|(code, text)| Message::Error { code, text }),
    ]
}

/// Memory of a message's lists and texts in bytes.
fn memory(message: &Message) -> usize {
    match message {
        Message::Handshake { hello } | Message::HandshakeAck { hello, .. } => {
            hello.agent.capacity()
        }
        Message::Peers { addresses, .. } => addresses.capacity() * size_of::<PeerAddress>(),
        Message::Nodes { records, .. } => records.capacity() * size_of::<NodeRecord>(),
        Message::GetHeaders { locator } => locator.capacity() * 32,
        Message::Headers { headers, .. } => headers.capacity() * size_of::<Header>(),
        Message::Block { block } | Message::NewBlock { block } => {
            block.transactions.capacity() * size_of::<Transaction>()
        }
        Message::NotFound { ids } => ids.capacity() * 32,
        Message::Transactions { transactions } => {
            transactions.capacity() * size_of::<Transaction>()
        }
        Message::Announce { ids } | Message::GetData { ids } => ids.capacity() * 32,
        Message::Error { text, .. } => text.capacity(),
        _ => 0,
    }
}

proptest! {
    #[test]
    fn decoded_message_equals_encoded_message(message in messages()) {
        let frame = encode(&message);
        prop_assert_eq!(frame.len(), encoded_len(&message));
        let length = u32::from_le_bytes(frame[..4].try_into().unwrap());
        prop_assert_eq!(length as usize, frame.len() - 4);
        prop_assert_eq!(frame[4], message.kind() as u8);
        prop_assert_eq!(decode(frame[4], &frame[5..]), Ok(Some(message)));
    }

    #[test]
    fn payload_with_missing_or_additional_bytes_is_rejected(
        message in messages(),
        extra in vec(any::<u8>(), 1..9),
        keep in any::<prop::sample::Index>(),
    ) {
        let frame = encode(&message);
        let payload = &frame[5..];
        let mut longer = payload.to_vec();
        longer.extend(&extra);
        prop_assert!(decode(frame[4], &longer).is_err());
        if !payload.is_empty() {
            prop_assert!(decode(frame[4], &payload[..keep.index(payload.len())]).is_err());
        }
    }

    #[test]
    fn random_payload_that_decodes_is_the_only_encoding(
        code in prop::sample::select(MessageKind::ALL),
        payload in vec(any::<u8>(), 0..600),
    ) {
        if let Ok(Some(message)) = decode(code as u8, &payload) {
            prop_assert!(memory(&message) <= MEMORY_FACTOR * payload.len());
            prop_assert_eq!(&encode(&message)[5..], &payload[..]);
        }
    }

    #[test]
    fn changed_payload_that_decodes_is_the_only_encoding(
        message in messages(),
        at in any::<prop::sample::Index>(),
        value in any::<u8>(),
    ) {
        let mut payload = encode(&message)[5..].to_vec();
        if !payload.is_empty() {
            let at = at.index(payload.len());
            payload[at] = value;
        }
        if let Ok(Some(message)) = decode(message.kind() as u8, &payload) {
            prop_assert!(memory(&message) <= MEMORY_FACTOR * payload.len());
            prop_assert_eq!(&encode(&message)[5..], &payload[..]);
        }
    }
}
