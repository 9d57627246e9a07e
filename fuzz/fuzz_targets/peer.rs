//! Two peers send any messages to a node. No limit of the state machine may be exceeded.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_node::chain::{ChainSpec, KeyPair, Ledger, NodeId};
use rumormill_node::proto::{
    Config, ConnectionId, Direction, Input, NodeBehavior, Output, State, Time,
};
use rumormill_node::wire::{Capabilities, Hello, Message, MessageKind, Piece, decode};
use std::sync::Arc;
use std::time::Duration;

struct Node {
    state: State,
    now: Time,
    spec: Arc<ChainSpec>,
}

impl Node {
    fn handle(&mut self, input: Input) {
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            let mut outputs = Vec::new();
            self.state.handle(self.now, input, &mut outputs);
            // Does the work of a driver.
            inputs.extend(outputs.into_iter().filter_map(|output| match output {
                Output::Validate(job) => Some(Input::Validated(Arc::new(job.run()))),
                Output::CheckTransactions { request, transactions } => {
                    let check = |transaction: rumormill_node::chain::Transaction| {
                        (transaction, transaction.verify(self.spec.chain))
                    };
                    Some(Input::TransactionsChecked {
                        request,
                        results: transactions.into_iter().map(check).collect(),
                    })
                }
                Output::Store(batch) => {
                    Some(Input::Stored(batch.blocks.iter().map(|block| block.id()).collect()))
                }
                Output::SaveAddresses(_) => Some(Input::AddressesSaved(Ok(()))),
                Output::Load { request, .. } => Some(Input::Loaded { request, blocks: Vec::new() }),
                _ => None,
            }));
        }
    }

    fn connect(&mut self, number: u64) {
        let keys = KeyPair::from_seed([number as u8 + 2; 32]);
        let (connection, peer) = (ConnectionId(number), keys.node_id());
        let address = ([127, 0, 0, 1], 9_000 + number as u16).into();
        self.handle(Input::Connected { connection, address, direction: Direction::Inbound, peer });
        let hello = Hello {
            version_lowest: 1,
            version_highest: 1,
            chain: self.spec.chain,
            genesis: self.spec.genesis_id(),
            node: peer,
            agent: String::new(),
            port: 9_000,
            height: 0,
            work: 0,
            tip: self.spec.genesis_id(),
            capabilities: Capabilities(u64::MAX & !Capabilities::QUERY.0),
            time: self.now.as_millis(),
            nonce: 1,
        };
        self.handle(Input::Received {
            connection,
            message: Arc::new(Message::Handshake { hello }),
            bytes: 200,
        });
    }
}

/// Returns a piece with a proof, which random bytes would never have, and perhaps damages it.
fn piece(nonce: u8, size: u8, index: u8, damage: u8) -> Option<Message> {
    let mut pieces = Piece::cut(&Message::Publish {
        origin: NodeId::default(),
        nonce: nonce.into(),
        topic: String::new(),
        kind: String::new(),
        data: vec![nonce; usize::from(size) * 257].into(),
    });
    let mut piece = pieces.swap_remove(usize::from(index).checked_rem(pieces.len())?);

    let damaged = Arc::make_mut(&mut piece);
    match damage {
        0 => damaged.index = index,
        1 => damaged.size += u32::from(index),
        2 => damaged.proof.truncate(index.into()),
        3 => damaged.data.truncate(index.into()),
        _ => {}
    }
    Some(Message::Piece { piece })
}

fuzz_target!(|data: &[u8]| {
    let spec = Arc::new(ChainSpec::lab());
    let now = Time::from_millis(spec.genesis_time + 1_000_000);
    let state = State::new(
        Config::default(),
        KeyPair::from_seed([1; 32]),
        Ledger::new(Arc::clone(&spec)),
        1,
        now,
    );
    let mut node = Node { state, now, spec };
    node.state.start(now, &mut Vec::new());
    (0..2).for_each(|number| node.connect(number));
    let mut rest = data;
    while let [control, code, length, after @ ..] = rest {
        let length = (usize::from(*length) * 4).min(after.len());
        let (payload, next) = after.split_at(length);
        rest = next;
        let message = match payload {
            [nonce, size, index, damage] if *code == MessageKind::Piece as u8 => {
                piece(*nonce, *size, *index, *damage)
            }
            _ => decode(*code, payload).ok().flatten(),
        };
        if let Some(message) = message {
            let connection = ConnectionId(u64::from(control & 1));
            node.handle(Input::Received { connection, message: Arc::new(message), bytes: length });
        }
        node.now = node.now + Duration::from_millis(u64::from(control >> 1) * 20);
        if node.state.next_deadline() <= node.now {
            node.handle(Input::Deadline);
        }
        assert_eq!(node.state.exceeded_limit(), None);
    }
});
