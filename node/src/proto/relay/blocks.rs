//! Announces new blocks, and serves their compact form.
//!
//! A new tip goes to each peer that is not known to have it, in one of three forms. The *first*
//! peers are the `fan_out` ones with the best reputation. Unless the user has chosen that number,
//! the others also get any form that is *tiny*. The first rule that applies decides:
//!
//! 1. A peer that is catching up gets the header.
//! 2. If the block is so large that the uplink is the limit, each peer gets the header, in its
//!    turn; see `turns`.
//! 3. If it is large enough for the compact form, and both sides use that, one of the first peers
//!    gets the compact block, or the header if the block is padded.
//! 4. If it is small enough to be sent without a request, one of the first peers gets the whole
//!    block.
//! 5. If it is tiny, any peer gets the whole block.
//! 6. If it is tiny in the compact form, and both sides use that, any peer gets the compact block.
//! 7. Otherwise, the peer gets the header.
//!
//! If this node has mined the block with a proof of space, a peer that confirms such proofs always
//! gets the header, as a proof. It is never one of the first.

use super::Relay;
use crate::chain::{Block, BlockId, Hash256, Header, Ledger, Mempool, Seal, Transaction};
use crate::proto::context::Context;
use crate::proto::limits::{
    COMPACT_BLOCK_BYTES, EAGER_BLOCK_BYTES, TINY_BLOCK_BYTES, TINY_BLOCK_TIME,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Event, Time};
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message, Priority};
use rand::Rng;
use std::cmp::Reverse;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Whole,
    Compact,
    Header,
}

impl Form {
    /// Chooses whether a peer gets a new block whole, compact or as a header, by the rules in the
    /// module documentation. `is_first` says whether the peer is within the fan-out.
    fn choose(cx: &Context, block: &Block, peer: &Peer, is_first: bool) -> Self {
        let size = block.size() + cx.block_padding;
        let both_use_compact =
            cx.config.relay.compact_blocks && peer.capabilities.has(Capabilities::COMPACT_BLOCKS);

        if is_first && both_use_compact && size > COMPACT_BLOCK_BYTES {
            return if is_sent_compact(cx, block) { Self::Compact } else { Self::Header };
        }
        if is_first && size <= EAGER_BLOCK_BYTES {
            return Self::Whole;
        }

        let tiny =
            cx.config.uplink_bytes(TINY_BLOCK_TIME).clamp(2 * Header::SIZE, TINY_BLOCK_BYTES);
        if peer.is_catching_up() || !cx.config.is_fan_out_automatic() {
            Self::Header
        } else if size <= tiny {
            Self::Whole
        } else if both_use_compact && cx.block_padding == 0 && compact_size(block) <= tiny {
            Self::Compact
        } else {
            Self::Header
        }
    }
}

/// The peers that get a new block, grouped by the form in which they get it.
#[derive(Default)]
struct Receivers {
    whole: Vec<ConnectionId>,
    compact: Vec<ConnectionId>,
    header: Vec<ConnectionId>,
}

impl Receivers {
    /// Groups the `ranked` peers, best reputation first, by the form in which each gets a new
    /// block.
    fn choose(cx: &Context, peers: &Peers, block: &Block, ranked: &[ConnectionId]) -> Self {
        let mut receivers = Self::default();
        let mut first = 0;
        for &connection in ranked {
            let Some(peer) = peers.get(&connection) else { continue };
            let gets_proof = gets_proof(cx, &block.header, peer);
            let is_first = first < cx.config.relay.fan_out && !peer.is_catching_up() && !gets_proof;
            first += usize::from(is_first);

            let form = Form::choose(cx, block, peer, is_first);
            match form {
                Form::Whole => receivers.whole.push(connection),
                Form::Compact => receivers.compact.push(connection),
                Form::Header => {}
            }
            if form == Form::Header || gets_proof {
                receivers.header.push(connection);
            }
        }
        receivers
    }

    fn send(self, cx: &mut Context, peers: &mut Peers, block: &Arc<Block>) {
        if !self.compact.is_empty() {
            let message = compact_block(block, cx.rng.next_u64(), false);
            peers.broadcast(cx, self.compact, message);
        }
        peers.broadcast(cx, self.whole, Message::NewBlock { block: block.clone() });

        // Last, or a peer that gets a proof beside the block would request the block again.
        announce_header(cx, peers, block.header, self.header);
    }
}

/// Sends the header of a new block, as a proof to the peers that confirm it.
pub(super) fn announce_header(
    cx: &mut Context,
    peers: &mut Peers,
    header: Header,
    mut receivers: Vec<ConnectionId>,
) {
    let confirms = |connection: &mut ConnectionId| {
        peers.get(connection).is_some_and(|peer| gets_proof(cx, &header, peer))
    };
    let confirming = receivers.extract_if(.., confirms).collect();
    peers.broadcast(cx, confirming, Message::ProofSubmission { header });

    // It is more urgent than headers that were requested.
    peers.broadcast_with_priority(
        cx,
        receivers,
        Message::Headers { answer: false, headers: vec![header] },
        Priority::High,
    );
}

fn gets_proof(cx: &Context, header: &Header, peer: &Peer) -> bool {
    let is_own_proof = matches!(header.seal, Seal::Space { .. }) && header.miner == cx.id.account();
    is_own_proof && peer.capabilities.has(Capabilities::ACCEPTANCE) && !peer.is_catching_up()
}

/// Records that a block is being announced to `receivers`, so that they count as having it, and
/// reports it as relayed.
pub(super) fn note_announced(
    cx: &mut Context,
    peers: &mut Peers,
    id: BlockId,
    receivers: &[ConnectionId],
) {
    for connection in receivers {
        if let Some(peer) = peers.get_mut(connection) {
            peer.sync.note_block(id);
        }
    }
    cx.report_relayed(Hash256(id.0), receivers);
}

/// Returns the peers that aren't known to have a block, best reputation first.
fn rank_peers_without(id: &BlockId, peers: &Peers, now: Time) -> Vec<ConnectionId> {
    let lacking = peers.ready().filter(|(_, peer)| !peer.sync.knows_block(id));
    let mut ranked: Vec<_> = lacking
        .map(|(connection, peer)| (Reverse(peers.reputation(&peer.id, now)), *connection))
        .collect();
    ranked.sort_unstable();
    ranked.into_iter().map(|(_, connection)| connection).collect()
}

impl Relay {
    /// Announces a new tip to all peers that aren't known to have it.
    pub(crate) fn announce_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        block: &Arc<Block>,
        id: BlockId,
    ) {
        let mut ranked = rank_peers_without(&id, peers, cx.now);
        self.turns.take_receivers(cx, peers, block, id, &mut ranked);

        note_announced(cx, peers, id, &ranked);
        Receivers::choose(cx, peers, block, &ranked).send(cx, peers, block);
        self.turns.offer_if_due(cx, peers);
    }

    /// Tells peers that blocks which they mined are on the main chain.
    pub(crate) fn confirm_to_miners(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connected: &[Arc<Block>],
    ) {
        for block in connected {
            let miner = block.header.miner;
            let is_miner = |peer: &Peer| {
                peer.id.account() == miner && peer.capabilities.has(Capabilities::ACCEPTANCE)
            };
            let found =
                peers.ready().find(|(_, peer)| is_miner(peer)).map(|(connection, _)| *connection);
            if let Some(connection) = found {
                peers.send(
                    cx,
                    connection,
                    Message::BlockAccepted { id: block.id(), height: block.header.height },
                );
            }
        }
    }

    /// Handles a peer's report that a block of this node is on its main chain. A report that is
    /// repeated after a reorg counts only once.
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

    /// Answers a request for a compact block, falling back to the whole block. Peers request that
    /// form only for new blocks, which are in memory.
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
                self.turns.note_upload(cx, &block.header, compact_size(&block));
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
        let block = ledger
            .body(&id)
            .filter(|_| ledger.is_valid(&id) && indexes.len() <= MAX_IDS && indexes.is_sorted());
        let transactions = |block: Arc<Block>| {
            indexes
                .iter()
                .map(|index| block.transactions.get(*index as usize).copied())
                .collect::<Option<Vec<_>>>()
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

/// Returns whether nodes exchange a new block in compact form. Padding stands for transactions that
/// no receiver has, so a padded block is announced, and sent whole on request.
fn is_sent_compact(cx: &Context, block: &Block) -> bool {
    block.size() > COMPACT_BLOCK_BYTES && cx.block_padding == 0
}

/// Returns the approximate size of a block's compact form in bytes.
fn compact_size(block: &Block) -> usize {
    Header::SIZE + block.transactions.len() * size_of::<u32>()
}

/// Returns how many bytes a peer gets if it requests a new block, whole or compact.
pub(super) fn requested_size(cx: &Context, block: &Block) -> usize {
    let is_compact = cx.config.relay.compact_blocks && is_sent_compact(cx, block);
    if is_compact { compact_size(block) } else { block.size() + cx.block_padding }
}

/// Builds the compact form of a block, which has a short id in place of each transaction. The
/// receiver takes the transactions from its mempool.
pub(crate) fn compact_block(block: &Block, key: u64, answer: bool) -> Message {
    let ids = block.transactions.iter().map(|transaction| short_id(transaction, key)).collect();
    Message::CompactBlock { answer, header: block.header, key, ids }
}

/// Returns a transaction's short id for compact blocks: a hash of the last 8 bytes of its
/// signature, which depend on the whole transaction. In a mempool of 100,000 transactions, one in
/// 40,000 has the same short id as another one.
fn short_id(transaction: &Transaction, key: u64) -> u32 {
    let end = transaction.signature.0.last_chunk().copied().unwrap_or_default();
    ((u64::from_le_bytes(end) ^ key).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32
}

impl PartialBlock {
    /// Starts rebuilding a compact block from the mempool's transactions with the given short ids.
    /// A short id that matches several counts as missing.
    pub(crate) fn new(header: Header, key: u64, ids: &[u32], mempool: &Mempool) -> Self {
        // How many transactions have each short id, and the last of them.
        let mut found: SmallMap<u32, (usize, Option<&Transaction>)> =
            ids.iter().map(|id| (*id, (0, None))).collect();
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

    /// Returns the indexes of the block's missing transactions.
    pub(crate) fn missing(&self) -> Vec<u32> {
        (0..)
            .zip(&self.transactions)
            .filter(|(_, transaction)| transaction.is_none())
            .map(|(index, _)| index)
            .collect()
    }

    /// Adds the missing transactions.
    pub(crate) fn fill(&mut self, transactions: &[Transaction]) {
        let missing = self.transactions.iter_mut().filter(|transaction| transaction.is_none());
        missing.zip(transactions).for_each(|(place, transaction)| *place = Some(*transaction));
    }

    /// Returns the rebuilt block if it is complete and matches its header. A transaction may be the
    /// wrong one with the same short id.
    pub(crate) fn into_block(self) -> Option<Block> {
        let transactions = self.transactions.into_iter().collect::<Option<_>>()?;
        Some(Block { header: self.header, transactions }).filter(Block::body_matches)
    }
}
