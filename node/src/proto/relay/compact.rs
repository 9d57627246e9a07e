//! Compact blocks (as in BIP 152): builds and serves them, and rebuilds a block from one.
//!
//! A compact block has a short id in place of each transaction. `sync` decides what to do with
//! those that arrive.

use super::Relayer;
use crate::chain::{Block, BlockId, Hash256, Header, Ledger, Mempool, Transaction};
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::limits::COMPACT_BLOCK_BYTES;
use crate::proto::peers::Peers;
use crate::small_map::SmallMap;
use crate::wire::Message;
use crate::wire::limits::MAX_IDS;
use rand::Rng;

impl Relayer {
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
        let answer = match requested_transactions(ledger, &id, indexes) {
            Some(transactions) => Message::BlockTransactions { id, transactions },
            None => Message::NotFound { ids: vec![Hash256(id.0)] },
        };
        peers.serve(cx, connection, answer);
    }
}

/// Returns a block's transactions at `indexes`, or `None` if the block isn't valid and in memory,
/// or the indexes are too many, unsorted or out of range.
fn requested_transactions(
    ledger: &Ledger,
    id: &BlockId,
    indexes: &[u32],
) -> Option<Vec<Transaction>> {
    let block = ledger.body(id)?;
    if !ledger.is_valid(id) || indexes.len() > MAX_IDS || !indexes.is_sorted() {
        return None;
    }
    indexes.iter().map(|index| block.transactions.get(*index as usize).copied()).collect()
}

/// Returns whether nodes exchange a new block in compact form. Padding stands for transactions that
/// no receiver has, so a padded block is announced, and sent whole on request.
pub(super) fn is_sent_compact(cx: &Context, block: &Block) -> bool {
    block.size() > COMPACT_BLOCK_BYTES && cx.block_padding == 0
}

/// Returns the approximate size of a block's compact form in bytes.
pub(super) fn compact_size(block: &Block) -> usize {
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

/// A block that is being rebuilt from its compact form, and may still lack transactions.
pub(crate) struct PartialBlock {
    header: Header,
    transactions: Vec<Option<Transaction>>,
}

impl PartialBlock {
    /// Starts rebuilding a compact block from the mempool's transactions with the given short ids.
    /// A short id that matches several counts as missing.
    pub(crate) fn new(header: Header, key: u64, ids: &[u32], mempool: &Mempool) -> Self {
        // How many transactions have each short id, and the last of them.
        let mut found: SmallMap<u32, (usize, Option<&Transaction>)> =
            ids.iter().map(|id| (*id, (0, None))).collect();
        // Twice as many transactions as the block has are searched, in case the block before it is
        // not validated yet.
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
        for (place, transaction) in missing.zip(transactions) {
            *place = Some(*transaction);
        }
    }

    /// Returns the rebuilt block if it is complete and matches its header. A transaction may be the
    /// wrong one with the same short id.
    pub(crate) fn into_block(self) -> Option<Block> {
        let transactions = self.transactions.into_iter().collect::<Option<_>>()?;
        Some(Block { header: self.header, transactions }).filter(Block::body_matches)
    }
}
