//! Reads blocks of the main chain, for the methods that search them. A search skips the blocks
//! whose headers show that they can't contain what it wants.

use super::RpcError;
use crate::rpc::limits::SEARCHED_BLOCKS;
use rumormill_node::chain::{AccountId, Block, BlockId, Header, Ledger, Transaction, TxId};
use rumormill_node::net::NodeClient;
use rumormill_node::proto::State;
use std::sync::Arc;

/// Searches the main chain up to the height `tip` for a transaction. Returns it with the header of
/// its block.
pub(super) async fn find_in_blocks(
    client: &NodeClient,
    tip: u64,
    id: &TxId,
) -> Result<Option<(Header, Transaction)>, RpcError> {
    let mut blocks = TransactionBlocks::below(client, tip + 1).await?;
    while let Some(block) = blocks.next().await? {
        if let Some(found) = block.transactions.iter().find(|transaction| transaction.id() == *id) {
            return Ok(Some((block.header, *found)));
        }
    }
    Ok(None)
}

/// An iterator over all of a node's main-chain blocks that have transactions, the highest first. It
/// lists them a page at a time, so that the node's other work goes on meanwhile.
pub(super) struct TransactionBlocks<'a>(Blocks<'a>);

impl<'a> TransactionBlocks<'a> {
    pub(super) async fn below(client: &'a NodeClient, height: u64) -> Result<Self, RpcError> {
        Ok(Self(Blocks::with_transactions(client, height).await?))
    }

    pub(super) async fn next(&mut self) -> Result<Option<Arc<Block>>, RpcError> {
        loop {
            if let Some(block) = self.0.next().await? {
                return Ok(Some(block));
            }
            let Some(below) = self.0.rest() else { return Ok(None) };
            self.0 = Blocks::with_transactions(self.0.client, below).await?;
        }
    }
}

/// An iterator over up to [`SEARCHED_BLOCKS`] blocks of the main chain, the highest first, which
/// loads each on demand.
pub(super) struct Blocks<'a> {
    client: &'a NodeClient,
    /// The blocks that are still to be read, lowest first. They were listed at one moment, so a
    /// reorg cannot mix two branches.
    unread: Vec<Listed>,
    /// The height of the highest block that was left out because a search reads only a limited
    /// number of blocks.
    first_unlisted: Option<u64>,
    /// The height of the highest block that the node has turned out to lack, or 0.
    pub(super) highest_missing: u64,
}

struct Listed {
    height: u64,
    id: BlockId,
    /// The full block, if the node has it in memory.
    body: Option<Arc<Block>>,
}

impl<'a> Blocks<'a> {
    /// Lists the latest main-chain blocks below a height that have transactions.
    async fn with_transactions(client: &'a NodeClient, height: u64) -> Result<Self, RpcError> {
        let list = move |state: &State| {
            list(state.ledger(), state.ledger().blocks_with_transactions(height))
        };
        let (unread, first_unlisted) = client.query(list).await?;
        Ok(Self { client, unread, first_unlisted, highest_missing: 0 })
    }

    /// Lists the latest main-chain blocks below a height that may affect an account.
    pub(super) async fn concerning(
        client: &'a NodeClient,
        account: AccountId,
        height: u64,
    ) -> Result<Self, RpcError> {
        let list = move |state: &State| {
            list(state.ledger(), state.ledger().blocks_concerning(account, height))
        };
        let (unread, first_unlisted) = client.query(list).await?;
        Ok(Self { client, unread, first_unlisted, highest_missing: 0 })
    }

    pub(super) async fn next(&mut self) -> Result<Option<Arc<Block>>, RpcError> {
        while let Some(Listed { height, id, body }) = self.unread.pop() {
            let block = if body.is_some() { body } else { self.client.block(id).await? };
            // Skip the blocks that the node lacks, because it has started from a snapshot or keeps
            // only recent ones.
            if block.is_some() {
                return Ok(block);
            }
            self.highest_missing = self.highest_missing.max(height);
        }
        Ok(None)
    }

    /// Returns the cursor for the next page: the height below which the unread blocks begin, if
    /// there are any.
    pub(super) fn rest(&self) -> Option<u64> {
        self.unread
            .last()
            .map(|listed| listed.height)
            .or(self.first_unlisted)
            .map(|height| height + 1)
    }
}

/// Takes up to [`SEARCHED_BLOCKS`] from `blocks`, which are highest first. Returns them lowest
/// first, and the height of the first one that was left out.
fn list(
    ledger: &Ledger,
    mut blocks: impl Iterator<Item = (u64, BlockId)>,
) -> (Vec<Listed>, Option<u64>) {
    let within_limit = blocks.by_ref().take(SEARCHED_BLOCKS as usize);
    let mut listed: Vec<Listed> =
        within_limit.map(|(height, id)| Listed { height, id, body: ledger.body(&id) }).collect();
    listed.reverse();
    (listed, blocks.next().map(|(height, _)| height))
}
