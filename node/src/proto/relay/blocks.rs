//! Announces new blocks, and serves their compact form.
//!
//! A new tip goes to each peer that is not known to have it, in one of four forms. The *first* peers are the `fan_out` ones with the best
//! reputation, among those that get no proof. The first row that applies decides:
//!
//! | Block | Peer | Form |
//! |---|---|---|
//! | any | It is catching up | the header |
//! | This node's own, with a proof of space | It confirms such proofs | the proof, which is the header |
//! | any | not one of the first | the header |
//! | Large enough for the compact form, and both sides use that | one of the first | the compact block, or the header if it is padded |
//! | Small enough to be sent without a request | one of the first | the whole block |
//! | any other | one of the first | the header |

use super::Relay;
use crate::chain::{Block, BlockId, Hash256, Header, Ledger, Mempool, Seal, Transaction};
use crate::proto::context::Context;
use crate::proto::limits::{COMPACT_BLOCK_BYTES, EAGER_BLOCK_BYTES};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Event, Time};
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message, Priority};
use rand::Rng;
use std::cmp::Reverse;
use std::sync::Arc;

/// The peers that get a new block, by its form.
#[derive(Default)]
struct Receivers {
    proof: Vec<ConnectionId>,
    compact: Vec<ConnectionId>,
    whole: Vec<ConnectionId>,
    header: Vec<ConnectionId>,
}

impl Receivers {
    /// Applies the table at the top of this file to peers in the order of their reputation.
    fn choose(cx: &Context, peers: &Peers, block: &Block, mut ranked: Vec<ConnectionId>) -> Self {
        let is_catching_up = |connection: &mut ConnectionId| peers.get(connection).is_some_and(Peer::is_catching_up);
        let mut receivers = Self { header: ranked.extract_if(.., is_catching_up).collect(), ..Self::default() };
        if matches!(block.header.seal, Seal::Space { .. }) && block.header.miner == cx.id.account() {
            receivers.proof = extract_capable(&mut ranked, peers, Capabilities::ACCEPTANCE);
        }

        receivers.header.extend(ranked.split_off(ranked.len().min(cx.config.relay.fan_out)));
        let mut first = ranked;

        let size = block.size() + cx.block_padding;
        if cx.config.relay.compact_blocks && size > COMPACT_BLOCK_BYTES {
            let capable = extract_capable(&mut first, peers, Capabilities::COMPACT_BLOCKS);
            if is_sent_compact(cx, block) {
                receivers.compact = capable;
            } else {
                receivers.header.extend(capable);
            }
        }

        if size <= EAGER_BLOCK_BYTES {
            receivers.whole = first;
        } else {
            receivers.header.extend(first);
        }
        receivers
    }
}

/// The peers that are not known to have a block, the one with the best reputation first.
fn rank_peers_without(id: &BlockId, peers: &Peers, now: Time) -> Vec<ConnectionId> {
    let lacking = peers.ready().filter(|(_, peer)| !peer.sync.knows_block(id));
    let mut ranked: Vec<_> = lacking.map(|(connection, peer)| (Reverse(peers.reputation(&peer.id, now)), *connection)).collect();
    ranked.sort_unstable();
    ranked.into_iter().map(|(_, connection)| connection).collect()
}

/// Removes and returns the peers that have a capability.
fn extract_capable(connections: &mut Vec<ConnectionId>, peers: &Peers, capability: Capabilities) -> Vec<ConnectionId> {
    connections.extract_if(.., |connection| peers.get(connection).is_some_and(|peer| peer.capabilities.has(capability))).collect()
}

impl Relay {
    /// Announces a new tip.
    pub(crate) fn announce_block(&self, cx: &mut Context, peers: &mut Peers, block: &Arc<Block>, id: BlockId) {
        let ranked = rank_peers_without(&id, peers, cx.now);
        for connection in &ranked {
            if let Some(peer) = peers.get_mut(connection) {
                peer.sync.note_block(id);
            }
        }
        cx.report_relayed(Hash256(id.0), &ranked);

        let receivers = Receivers::choose(cx, peers, block, ranked);
        peers.broadcast(cx, receivers.proof, Message::ProofSubmission { header: block.header });
        if !receivers.compact.is_empty() {
            let message = compact_block(block, cx.rng.next_u64(), false);
            peers.broadcast(cx, receivers.compact, message);
        }
        peers.broadcast(cx, receivers.whole, Message::NewBlock { block: block.clone() });
        // The header of a new block is more urgent than headers that were requested.
        let header = Message::Headers { answer: false, headers: vec![block.header] };
        peers.broadcast_with_priority(cx, receivers.header, header, Priority::High);
    }

    /// Tells peers that blocks which they mined are on the main chain.
    pub(crate) fn confirm_to_miners(&self, cx: &mut Context, peers: &mut Peers, connected: &[Arc<Block>]) {
        for block in connected {
            let miner = block.header.miner;
            let is_miner = |peer: &Peer| peer.id.account() == miner && peer.capabilities.has(Capabilities::ACCEPTANCE);
            let found = peers.ready().find(|(_, peer)| is_miner(peer)).map(|(connection, _)| *connection);
            if let Some(connection) = found {
                peers.send(cx, connection, Message::BlockAccepted { id: block.id(), height: block.header.height });
            }
        }
    }

    /// A peer reports that a block of this node is on its main chain. It does so again after a reorg, and counts once.
    pub(crate) fn on_block_accepted(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
        id: BlockId,
        height: u64,
    ) {
        let Some(peer) = peers.get(&connection) else { return };
        if self.accepted.insert(&std::array::from_fn(|byte| id.0[byte] ^ peer.id.0[byte])) {
            cx.event(Event::BlockAccepted { id, height, connection });
        }
    }

    /// Sends a block in the compact form. Peers request it so only for new blocks, which are in memory.
    pub(crate) fn on_get_compact_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        id: BlockId,
    ) {
        match ledger.body(&id).filter(|block| is_sent_compact(cx, block) && ledger.is_valid(&id)) {
            Some(block) => {
                let message = compact_block(&block, cx.rng.next_u64(), true);
                peers.serve(cx, connection, message);
            }
            None => self.on_get_block(cx, peers, ledger, connection, id),
        }
    }

    /// Sends the transactions of a compact block that a peer does not have.
    pub(crate) fn on_get_block_transactions(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        id: BlockId,
        indexes: &[u32],
    ) {
        let block = ledger.body(&id).filter(|_| ledger.is_valid(&id) && indexes.len() <= MAX_IDS && indexes.is_sorted());
        let transactions = |block: Arc<Block>| {
            indexes.iter().map(|index| block.transactions.get(*index as usize).copied()).collect::<Option<Vec<_>>>()
        };
        let answer = match block.and_then(transactions) {
            Some(transactions) => Message::BlockTransactions { id, transactions },
            None => Message::NotFound { ids: vec![Hash256(id.0)] },
        };
        peers.serve(cx, connection, answer);
    }
}

/// A block of which some transactions are missing.
pub(crate) struct PartialBlock {
    header: Header,
    transactions: Vec<Option<Transaction>>,
}

/// Whether nodes exchange a new block in the compact form. Padding stands for transactions that no receiver has, so such a block is
/// announced, and sent whole on request.
fn is_sent_compact(cx: &Context, block: &Block) -> bool {
    block.size() > COMPACT_BLOCK_BYTES && cx.block_padding == 0
}

/// The compact form of a block: instead of its transactions, it contains a short id of each. The receiver takes them from its mempool.
pub(crate) fn compact_block(block: &Block, key: u64, answer: bool) -> Message {
    let ids = block.transactions.iter().map(|transaction| short_id(transaction, key)).collect();
    Message::CompactBlock { answer, header: block.header, key, ids }
}

/// A hash of the last 8 bytes of the signature, which depend on the whole transaction. In a mempool of 100,000 transactions, one in
/// 40,000 has the same short id as another one.
fn short_id(transaction: &Transaction, key: u64) -> u32 {
    let end = transaction.signature.0.last_chunk().copied().unwrap_or_default();
    ((u64::from_le_bytes(end) ^ key).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32
}

impl PartialBlock {
    /// Takes the transactions with these short ids from the mempool. If several have the same one, it counts as missing.
    pub(crate) fn new(header: Header, key: u64, ids: &[u32], mempool: &Mempool) -> Self {
        // How many transactions have each short id, and the last of them.
        let mut found: SmallMap<u32, (usize, Option<&Transaction>)> = ids.iter().map(|id| (*id, (0, None))).collect();
        // Twice as many, in case the block before this one is not validated yet.
        for transaction in mempool.first_of_each_account(2 * ids.len()) {
            if let Some(found) = found.get_mut(&short_id(transaction, key)) {
                *found = (found.0 + 1, Some(transaction));
            }
        }
        let only = |id| match found.get(id) {
            Some((1, transaction)) => transaction.copied(),
            _ => None,
        };
        Self { header, transactions: ids.iter().map(only).collect() }
    }

    /// Indexes of the missing transactions.
    pub(crate) fn missing(&self) -> Vec<u32> {
        (0..).zip(&self.transactions).filter(|(_, transaction)| transaction.is_none()).map(|(index, _)| index).collect()
    }

    /// Adds the missing transactions.
    pub(crate) fn fill(&mut self, transactions: &[Transaction]) {
        let missing = self.transactions.iter_mut().filter(|transaction| transaction.is_none());
        missing.zip(transactions).for_each(|(place, transaction)| *place = Some(*transaction));
    }

    /// The block, if it is complete. A transaction may be the wrong one with the same short id.
    pub(crate) fn into_block(self) -> Option<Block> {
        let transactions = self.transactions.into_iter().collect::<Option<_>>()?;
        Some(Block { header: self.header, transactions }).filter(Block::body_matches)
    }
}
