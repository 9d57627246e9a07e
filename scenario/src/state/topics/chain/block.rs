//! What is known about a block.

use crate::state::model::{BlockLine, BlockPlace, ChainBlock, EarlierBlocks, RefusedCopy};
use crate::state::records::NamedPeer;
use crate::state::topics::bounded::{increase, saturating_u32};
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::{BlockId, NodeId, Transfer};
use rumormill_node::proto::{Event, HeaderDetails, StoredBlock};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The facts about a block that every node reports. [`BlockLine`] describes the fields.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Block {
    pub id: BlockId,
    pub parent: BlockId,
    pub height: u64,
    pub at: RunTime,
    short_id: String,
    miner: NamedPeer,
    transactions: u32,
    size: u64,
    difficulty: u64,
    stream: u8,
    age: Duration,
}

impl Block {
    /// Extracts the block from an event that says that a node has mined or received one.
    pub(super) fn new(context: &Context<'_>, event: &Event) -> Option<Self> {
        let (Event::BlockMined {
            id, parent, height, transactions, size, difficulty, stream, ..
        }
        | Event::BlockReceived {
            id,
            parent,
            height,
            transactions,
            size,
            difficulty,
            stream,
            ..
        }) = *event
        else {
            return None;
        };
        let (miner, age) = match event {
            Event::BlockReceived { miner, age, .. } => (context.names.named(NodeId(miner.0)), *age),
            _ => (
                NamedPeer { id: context.id, name: context.names.node(context.node).into_owned() },
                Duration::ZERO,
            ),
        };

        Some(Self {
            id,
            parent,
            height,
            at: context.at,
            short_id: id.short(),
            miner,
            transactions: saturating_u32(transactions),
            size: size as u64,
            difficulty,
            stream,
            age,
        })
    }

    pub(super) fn stored(context: &Context<'_>, block: &StoredBlock) -> Self {
        Self {
            id: block.id,
            parent: block.parent,
            height: block.height,
            at: context.at,
            short_id: block.id.short(),
            miner: context.names.named(NodeId(block.miner.0)),
            transactions: saturating_u32(block.transactions),
            size: block.size as u64,
            difficulty: block.difficulty,
            stream: 0,
            age: block.age,
        }
    }

    pub(super) fn rename(&mut self, ids: &BTreeSet<NodeId>, names: &Names) {
        if ids.contains(&self.miner.id) {
            self.miner = names.named(self.miner.id);
        }
    }

    pub(super) fn output(&self) -> BlockLine {
        BlockLine {
            height: self.height,
            id: self.short_id.clone(),
            miner: self.miner.name.clone(),
            miner_id: self.miner.id,
            transactions: self.transactions,
            size: self.size,
            difficulty: self.difficulty,
            stream: self.stream,
            at: self.at.output(),
            age: self.age,
            hash: self.id,
            ..BlockLine::default()
        }
    }
}

/// A block with everything that any node has reported about it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct TreeBlock {
    pub(super) block: Block,
    pub(super) is_secret: bool,
    pub(super) transfers: Option<Arc<[Transfer]>>,
    pub(super) header: Option<HeaderDetails>,
    pub(super) refused: Option<Arc<RefusedCopy>>,
    /// The rule that the block breaks, if a node has found it invalid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) flaw: Option<String>,
    /// The number of the branch that the block was on at the last tick, which keeps branch numbers
    /// stable.
    #[serde(skip)]
    pub(super) branch: Option<u8>,
    /// The totals of the block's ancestors that were part of a fork when the tree pruned them,
    /// lowest first. A new stretch begins where branches split.
    #[serde(skip)]
    pub(super) dropped: Vec<Stretch>,
}

impl TreeBlock {
    pub(super) const fn new(block: Block) -> Self {
        Self {
            block,
            is_secret: false,
            transfers: None,
            header: None,
            refused: None,
            flaw: None,
            branch: None,
            dropped: Vec::new(),
        }
    }

    pub(super) const fn height(&self) -> u64 {
        self.block.height
    }

    /// Keeps the block's transfers if at most `room` are listed, and subtracts their number from
    /// `room`. Otherwise drops them.
    pub(super) fn limit_transfers(&mut self, room: &mut usize) {
        let Some(transfers) = &self.transfers else { return };
        if transfers.len() <= *room {
            *room -= transfers.len();
        } else {
            self.transfers = None;
        }
    }

    /// Converts the block for a snapshot, without its parent and its place in the tree.
    pub(super) fn output(&self) -> ChainBlock {
        let BlockLine {
            height,
            id,
            miner,
            miner_id,
            transactions,
            size,
            difficulty,
            stream,
            at,
            age,
            ..
        } = self.block.output();
        ChainBlock {
            height,
            id,
            parent: None,
            miner,
            miner_id,
            transactions,
            size,
            difficulty,
            stream,
            at,
            age,
            is_secret: self.is_secret,
            transfers: self.transfers.clone(),
            place: BlockPlace::default(),
            tip_of: Vec::new(),
            hashes: (self.block.id, self.block.parent),
            header: self.header,
            refused: self.refused.clone(),
            earlier: None,
        }
    }
}

/// The total count, work and transactions of a run of consecutive blocks.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stretch {
    pub first: BlockId,
    /// The height of the first block in the range.
    pub height: u64,
    at: RunTime,
    count: u64,
    /// The total work of the blocks, or `None` if that of any block is unknown.
    work: Option<u64>,
    transactions: u64,
}

impl Stretch {
    /// Creates empty totals for a range of consecutive blocks that will begin with `first`.
    pub(super) const fn before(first: &Block) -> Self {
        Self {
            first: first.id,
            height: first.height,
            at: first.at,
            count: 0,
            work: Some(0),
            transactions: 0,
        }
    }

    pub(super) fn add(&mut self, block: &Block) {
        let work = (block.difficulty > 0).then_some(block.difficulty);
        *self = self.join(Self {
            count: 1,
            work,
            transactions: block.transactions.into(),
            ..Self::before(block)
        });
    }

    fn join(mut self, higher: Self) -> Self {
        increase(&mut self.count, higher.count);
        increase(&mut self.transactions, higher.transactions);
        self.work = self.work.zip(higher.work).map(|(own, more)| own.saturating_add(more));
        self
    }

    /// Adds up the totals of several runs of blocks, or returns `None` if they contain no block.
    pub(super) fn sum<'a>(stretches: impl Iterator<Item = &'a Self>) -> Option<Self> {
        stretches.copied().reduce(Self::join).filter(|sum| sum.count > 0)
    }

    pub(super) const fn output(self) -> EarlierBlocks {
        EarlierBlocks {
            count: self.count,
            work: self.work,
            transactions: Some(self.transactions),
            at: Some(self.at.output()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Block {
        /// A block that is called by its number.
        pub(crate) fn numbered(number: u64, parent: BlockId, height: u64) -> Self {
            Self {
                id: crate::testing::run::block(number),
                parent,
                height,
                at: RunTime::default(),
                short_id: number.to_string(),
                miner: Names::default().named(NodeId::default()),
                transactions: 1,
                size: 1,
                difficulty: 1,
                stream: 0,
                age: Duration::ZERO,
            }
        }
    }
}
