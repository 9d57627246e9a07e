//! One message of each kind.

use rumormill_node::chain::{
    Account, AccountId, Block, BlockId, ChainId, ChainSpec, Hash256, Header, NodeId, Prefix, Seal,
    Signature, Transaction, Transfer, TxId,
};
use rumormill_node::wire::limits::MAX_RECORDS;
use rumormill_node::wire::{
    Capabilities, ErrorCode, GoodbyeReason, Hello, Introduction, Message, MessageKind, NodeRecord,
    PeerAddress, Piece, StateEntry,
};
use std::sync::Arc;

fn transaction(number: u64) -> Transaction {
    let transfer = Transfer {
        chain: ChainId(number as u32),
        from: AccountId([number as u8; 32]),
        to: AccountId([number as u8; 32]),
        amount: number,
        fee: number,
        nonce: number,
    };
    Transaction { transfer, signature: Signature([number as u8; 64]) }
}

fn header(spec: &ChainSpec, number: u64) -> Header {
    let (genesis, _) = spec.genesis();
    if number == 0 {
        return genesis.header;
    }
    Header {
        version: 1,
        height: number,
        parent: genesis.id(),
        tx_root: Hash256([9; 32]),
        state_root: Hash256([9; 32]),
        time: number,
        stream: 0,
        difficulty: number,
        miner: AccountId([9; 32]),
        seal: Seal::Work { nonce: number },
    }
}

/// Returns a message of each kind, in the order of their codes. All numbers in them are `number`,
/// and all lists have this many elements. Their blocks are invalid.
pub(super) fn messages(
    spec: &ChainSpec,
    hello: &Hello,
    number: u64,
    elements: usize,
) -> Vec<Message> {
    let hello = match number {
        0 => hello.clone(),
        number => Hello {
            port: number as u16,
            height: number,
            work: u128::from(number) << 64 | u128::from(number),
            time: number,
            nonce: number,
            capabilities: Capabilities(number),
            ..hello.clone()
        },
    };
    let block = Arc::new(Block {
        header: header(spec, number),
        transactions: vec![transaction(number); elements],
    });
    let id = [number as u8; 32];
    // Loopback, in case a node dials it.
    let mut ip = [0; 16];
    (ip[10], ip[11], ip[12], ip[15]) = (0xff, 0xff, 127, 1);
    let address = PeerAddress { ip, port: number as u16, node: NodeId(id), age: number as u32 };
    let signature = Signature([number as u8; 64]);
    let record =
        NodeRecord { node: NodeId(id), ip, port: number as u16, sequence: number, signature };
    let prefix = Prefix { digits: number as u8, key: Hash256(id) };
    let entry =
        StateEntry { id: AccountId(id), account: Account { balance: number, nonce: number } };
    let (text, data) = ("x".repeat(elements), bytes::Bytes::from(vec![number as u8; elements]));
    let piece = Piece {
        origin: NodeId(id),
        nonce: number,
        topic: text.clone(),
        kind: text.clone(),
        size: number as u32,
        root: Hash256(id),
        index: number as u8,
        proof: vec![id; elements.min(4)],
        data: data.clone(),
    };
    let all = vec![
        Message::Handshake { hello: hello.clone() },
        Message::HandshakeAck { hello, version: number as u16, seen: [0xff; 16] },
        Message::Heartbeat,
        Message::Ping { nonce: number, time: number },
        Message::Pong { nonce: number, time: number },
        Message::Probe { number: number as u32 },
        Message::ProbeAck { number: number as u32, time: number },
        Message::GetPeers,
        Message::Peers { answer: true, addresses: vec![address; elements] },
        Message::FindNode { nonce: number, target: NodeId(id), own: Some(record) },
        Message::Nodes {
            nonce: number,
            own: Some(record),
            records: vec![record; elements.min(MAX_RECORDS)],
        },
        Message::GetPeersExcept { limit: number as u32, known: vec![address; elements] },
        Message::GetHeaders { locator: vec![BlockId(id); elements] },
        Message::Headers { answer: true, headers: vec![header(spec, number); elements] },
        Message::GetBlock { id: BlockId(id) },
        Message::Block { block: Arc::clone(&block) },
        Message::GetBlocks { height: number, count: number as u32 },
        Message::NotFound { ids: vec![Hash256(id); elements] },
        Message::GetHeadersUntil {
            locator: vec![BlockId(id); elements],
            last: BlockId(id),
            limit: number as u32,
        },
        Message::GetStatePart { block: BlockId(id), prefix },
        Message::StatePart {
            block: BlockId(id),
            prefix,
            children: vec![Hash256(id); elements],
            accounts: vec![entry; elements],
        },
        Message::Transactions { transactions: vec![transaction(number); elements] },
        Message::NewBlock { block },
        Message::GetMempool { limit: number as u32 },
        Message::Announce { ids: vec![TxId(id); elements] },
        Message::GetData { ids: vec![TxId(id); elements] },
        Message::CompactBlock {
            answer: true,
            header: header(spec, number),
            key: number,
            ids: vec![number as u32; elements],
        },
        Message::GetBlockTransactions { id: BlockId(id), indexes: vec![number as u32; elements] },
        Message::BlockTransactions {
            id: BlockId(id),
            transactions: vec![transaction(number); elements],
        },
        Message::GetCompactBlock { id: BlockId(id) },
        Message::AnnounceOnly,
        Message::ProofSubmission { header: header(spec, number) },
        Message::BlockAccepted { id: BlockId(id), height: number },
        Message::Publish {
            origin: NodeId(id),
            nonce: number,
            topic: text.clone(),
            kind: text.clone(),
            data: data.clone(),
        },
        Message::Custom { receipt: number, protocol: text.clone(), kind: text, data },
        Message::Receipt { number },
        Message::AnnouncePublished { ids: vec![Hash256(id); elements] },
        Message::GetPublished { ids: vec![Hash256(id); elements] },
        Message::Prune,
        Message::Piece { piece: Arc::new(piece) },
        Message::CheckAddress { port: number as u16 },
        Message::AddressChecked { ip: [number as u8; 16], port: number as u16, reachable: true },
        Message::GetIntroduction { except: vec![NodeId(id); elements] },
        Message::Introduce {
            introduction: Introduction {
                node: NodeId(id),
                ip: [number as u8; 16],
                port: number as u16,
                keeps_port: true,
                initiator: false,
                delay: number as u16,
            },
        },
        Message::GetLocalAddress { node: NodeId(id) },
        Message::LocalAddress { node: NodeId(id), ip: [number as u8; 16], port: number as u16 },
        Message::TipPong { nonce: number, height: number },
        Message::Goodbye { reason: GoodbyeReason::Idle },
        Message::Error { code: ErrorCode::BadMessage, text: "x".repeat(elements) },
    ];
    let kinds: Vec<_> = all.iter().map(Message::kind).collect();
    assert_eq!(kinds, MessageKind::ALL, "a kind is missing");
    all
}
