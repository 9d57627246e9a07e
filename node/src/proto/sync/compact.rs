//! Completes compact blocks with transactions from the mempool and from the sender.
//!
//! A compact block that the node does not expect announces a new block. If the node takes it up, it
//! counts as requested from its sender. The node then fills it from the mempool, and asks the
//! sender for the transactions that are missing, or for the whole block if they are many. A
//! complete block goes the way of any other body.
//!
//! Filling a block searches the whole mempool, however small the message is. That is free for a new
//! best block, which a peer can't produce at will. For any other block, it counts as data that the
//! node has served to the sender.

use super::Synchronizer;
use crate::chain::{BlockId, Hash256, Header, Mempool, Transaction, TxId};
use crate::proto::context::Context;
use crate::proto::peers::Peers;
use crate::proto::relay::compact::PartialBlock;
use crate::proto::{ConnectionId, DropReason, Misbehavior};
use crate::wire::Message;
use crate::wire::limits::MAX_IDS;
use std::slice;
use std::sync::Arc;

/// The classification of a received compact block, which decides how it is handled. The first case
/// that applies decides.
enum CompactCase {
    /// The node waits for this block from its sender.
    Expected,
    /// The compact block came as a response, but its header is unknown and the node isn't waiting
    /// for it.
    Unrequested,
    /// The node already has the block's body, or has requested it from another peer, so only the
    /// header of the compact block is used.
    Duplicate,
    /// The sender already has the maximum of pending body requests, so only the header is used.
    SenderBusy,
    New,
}

impl Synchronizer {
    /// Handles a compact block from a peer: the answer to a request, or the announcement of a new
    /// block.
    pub(crate) fn on_compact_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Message::CompactBlock { answer, header, key, ids } = message else { return };
        let id = header.id();
        let is_repeated = self.ledger.header(&id).is_some() && !is_expected(peers, connection, &id);

        let mut was_overdue = false;
        if *answer && let Some(peer) = peers.get_mut(&connection) {
            was_overdue = peer.sync.overdue_blocks.remove(&id);
        }

        match self.judge_compact(peers, connection, &id, *answer) {
            CompactCase::Expected => {}
            // The node did request this block, and has dropped its header since.
            CompactCase::Unrequested if was_overdue => return,
            CompactCase::Unrequested => {
                return peers.penalize(cx, connection, Misbehavior::LateAnswer);
            }
            CompactCase::Duplicate => {
                cx.report_dropped(Hash256(id.0), connection, DropReason::Duplicate);
                return self.on_headers(cx, peers, connection, false, slice::from_ref(header));
            }
            CompactCase::SenderBusy => {
                return self.on_headers(cx, peers, connection, false, slice::from_ref(header));
            }
            CompactCase::New => self.accept_new_compact(cx, peers, connection, id, header),
        }

        // Only the first compact block for a pending request is filled. If the header was refused,
        // there is no request.
        let Some(request) = self.requests.get_mut(&id) else { return };
        if request.from != connection || request.has_compact {
            return;
        }
        request.has_compact = true;

        // Searching the mempool is free for a new best block. For any other, the sender is charged
        // as much as for a list of the mempool's ids.
        let is_new_best = !is_repeated && self.ledger.best_header().id == id;
        if !is_new_best {
            let is_within_limit =
                peers.charge_served(cx, connection, mempool.len() * size_of::<TxId>());
            if !is_within_limit {
                return;
            }
        }

        let partial = PartialBlock::new(*header, *key, ids, mempool);
        let indexes = partial.missing();
        if indexes.is_empty() {
            self.on_completed(cx, peers, connection, id, partial);
        } else if indexes.len() > MAX_IDS || indexes.len() > ids.len() / 2 {
            peers.send(cx, connection, Message::GetBlock { id });
        } else {
            request.partial = Some(Box::new(partial));
            peers.send(cx, connection, Message::GetBlockTransactions { id, indexes });
        }
    }

    fn judge_compact(
        &self,
        peers: &Peers,
        connection: ConnectionId,
        id: &BlockId,
        answer: bool,
    ) -> CompactCase {
        if is_expected(peers, connection, id) {
            CompactCase::Expected
        } else if answer && self.ledger.header(id).is_none() {
            CompactCase::Unrequested
        } else if self.ledger.has_body(id) || self.requests.contains_key(id) {
            CompactCase::Duplicate
        } else if peers
            .get(&connection)
            .is_none_or(|peer| peer.sync.bodies.len() >= peer.sync.body_window.initial())
        {
            CompactCase::SenderBusy
        } else {
            CompactCase::New
        }
    }

    /// Adds the header of a new block, and counts its body as requested from the sender. If the
    /// header is refused, no request remains.
    fn accept_new_compact(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        header: &Header,
    ) {
        // The request is registered before the header is added, so that the body is not requested
        // from another peer.
        self.expect_body(cx, peers, connection, id);
        self.on_headers(cx, peers, connection, false, slice::from_ref(header));

        if self.ledger.header(&id).is_none() || !is_expected(peers, connection, &id) {
            self.remove_request(&id);
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.remove_body(&id);
            }
        }
    }

    /// Completes a compact block with the missing transactions that its sender has supplied.
    pub(crate) fn on_block_transactions(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        transactions: &[Transaction],
    ) {
        let request = self.requests.get_mut(&id).filter(|request| request.from == connection);
        // Without a partial block the answer is late, and the block was requested from another
        // peer.
        if let Some(mut partial) = request.and_then(|request| request.partial.take()) {
            partial.fill(transactions);
            self.on_completed(cx, peers, connection, id, *partial);
        }
    }

    fn on_completed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        partial: PartialBlock,
    ) {
        match partial.into_block() {
            Some(block) => self.on_block(cx, peers, connection, &Arc::new(block), true),
            // The block doesn't match its header: two transactions have the same short id, or the
            // peer sent wrong ones. The peer is penalized only if the whole block is invalid too.
            None => peers.send(cx, connection, Message::GetBlock { id }),
        }
    }
}

fn is_expected(peers: &Peers, connection: ConnectionId, id: &BlockId) -> bool {
    peers.get(&connection).is_some_and(|peer| peer.sync.bodies.contains(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{Block, Ledger, Signature};
    use crate::proto::relay::compact::compact_block;
    use crate::proto::testing::{Fixture, peer_keys};
    use crate::proto::{Config, Direction, Output};
    use crate::testing::chain::{Builder, easy_spec, pay};
    use crate::wire::{Capabilities, encoded_len};

    /// What the receiver of a compact block sends and validates.
    struct Receiver {
        fixture: Fixture,
        sync: Synchronizer,
        mempool: Mempool,
        sender: ConnectionId,
        block: Arc<Block>,
    }

    impl Receiver {
        /// `known` of the 100 transactions of the next block are in the mempool.
        fn new(known: usize) -> Self {
            let transactions: Vec<_> =
                (0..100).map(|n| pay(n % 20, u64::from(n / 20), 5, 1)).collect();
            let block = Builder::new(easy_spec()).mine(transactions.clone(), 1);
            let mut fixture = Fixture::new(Config::default());
            let sender = fixture.add_peer(1, Direction::Inbound);
            let hello = fixture.hello(1, 1, 1);
            let peer = fixture.peers.get_mut(&sender).unwrap();
            peer.capabilities = Capabilities::COMPACT_BLOCKS;
            peer.sync.on_hello(&hello, &Config::default().sync);
            let sync = Synchronizer::new(Ledger::new(easy_spec()), &Config::default().sync);
            let mut mempool = Mempool::new(sync.ledger.state().clone());
            for transaction in &transactions[..known] {
                mempool.insert(*transaction, fixture.cx.now.as_millis()).unwrap();
            }
            Self { fixture, sync, mempool, sender, block }
        }

        fn receive(&mut self, message: &Message) {
            let Fixture { cx, peers } = &mut self.fixture;
            self.sync.on_compact_block(cx, peers, &self.mempool, self.sender, message);
        }

        fn receive_transactions(&mut self, transactions: &[Transaction]) {
            let Fixture { cx, peers } = &mut self.fixture;
            self.sync.on_block_transactions(cx, peers, self.sender, self.block.id(), transactions);
        }

        fn sent(&mut self) -> Vec<Message> {
            self.fixture.take_sent(self.sender).iter().map(|message| (**message).clone()).collect()
        }

        /// Whether the complete block is being validated.
        fn validates(&self) -> bool {
            let is_validated = |output: &Output| match output {
                Output::Validate(job) => job.block == self.block,
                _ => false,
            };
            self.fixture.cx.out.iter().any(is_validated)
        }
    }

    #[test]
    fn block_is_completed_from_the_mempool() {
        let mut receiver = Receiver::new(100);
        let message = compact_block(&receiver.block, 7, false);
        receiver.receive(&message);
        assert!(receiver.validates());
        assert_eq!(receiver.sent(), []);
        // A second one is a duplicate.
        receiver.receive(&message);
        assert_eq!(receiver.fixture.cx.metrics.duplicates, 1);
        assert_eq!(receiver.fixture.reputation(&peer_keys(1).node_id()), 0);
    }

    #[test]
    fn missing_transactions_are_requested_from_the_sender() {
        let mut receiver = Receiver::new(97);
        receiver.receive(&compact_block(&receiver.block, 7, false));
        let id = receiver.block.id();
        assert_eq!(
            receiver.sent(),
            [Message::GetBlockTransactions { id, indexes: vec![97, 98, 99] }]
        );
        assert!(!receiver.validates());
        receiver.receive(&compact_block(&receiver.block, 8, true));
        assert_eq!(receiver.sent(), [], "a second one is ignored");
        let missing = receiver.block.transactions[97..].to_vec();
        receiver.receive_transactions(&missing);
        assert!(receiver.validates());
    }

    #[test]
    fn whole_block_is_requested_if_many_transactions_are_missing_or_wrong() {
        let whole = |receiver: &Receiver| [Message::GetBlock { id: receiver.block.id() }];
        let mut receiver = Receiver::new(40);
        receiver.receive(&compact_block(&receiver.block, 7, false));
        assert_eq!(receiver.sent(), whole(&receiver));

        let mut receiver = Receiver::new(99);
        receiver.receive(&compact_block(&receiver.block, 7, false));
        receiver.sent();
        receiver.receive_transactions(&[pay(0, 50, 1, 1)]);
        assert_eq!(receiver.sent(), whole(&receiver));
        // The answer is late.
        receiver.receive_transactions(&[pay(0, 50, 1, 1)]);
        assert!(receiver.sent().is_empty() && !receiver.validates());
        let block = Arc::clone(&receiver.block);
        let Fixture { cx, peers } = &mut receiver.fixture;
        receiver.sync.on_block(cx, peers, receiver.sender, &block, true);
        assert!(receiver.validates());
    }

    #[test]
    fn compact_block_that_was_not_requested_is_no_answer() {
        let mut receiver = Receiver::new(100);
        receiver.receive(&compact_block(&receiver.block, 7, true));
        assert!(!receiver.validates());
        assert!(receiver.fixture.reputation(&peer_keys(1).node_id()) < 0);
    }

    #[test]
    fn overdue_block_may_arrive_once_in_either_form_although_its_header_is_gone() {
        for is_compact in [true, false] {
            let mut receiver = Receiver::new(100);
            let block = Arc::clone(&receiver.block);
            receiver
                .fixture
                .peers
                .get_mut(&receiver.sender)
                .unwrap()
                .sync
                .overdue_blocks
                .insert(block.id());

            for is_penalized in [false, true] {
                if is_compact {
                    receiver.receive(&compact_block(&block, 7, true));
                } else {
                    receiver.sync.on_block(
                        &mut receiver.fixture.cx,
                        &mut receiver.fixture.peers,
                        receiver.sender,
                        &block,
                        true,
                    );
                }
                assert_eq!(receiver.fixture.reputation(&peer_keys(1).node_id()) < 0, is_penalized);
            }
        }
    }

    #[test]
    fn compact_block_of_5000_transactions_takes_less_than_3_percent_of_the_whole() {
        let transactions = (0..5_000u64).map(|n| {
            let mut signature = [0; 64];
            signature[56..].copy_from_slice(&n.to_le_bytes());
            Transaction { signature: Signature(signature), ..pay(0, 0, 1, 1) }
        });
        let block = Arc::new(Block {
            header: easy_spec().genesis().0.header,
            transactions: transactions.collect(),
        });
        let compact = encoded_len(&compact_block(&block, 7, false));
        let whole = encoded_len(&Message::Block { block });
        assert!(compact * 100 < whole * 3, "{compact} of {whole} bytes");
    }
}
