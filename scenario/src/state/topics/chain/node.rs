//! The chain as one node has it: its tip, its latest blocks, and its mining.

use super::block::Block;
use super::reorgs::ReorgCount;
use crate::state::limits::{MAIN_BLOCKS, NODE_BLOCKS};
use crate::state::model::{BlockLine, NodeMining, NodeSnapshot, Stall};
use crate::state::topics::bounded::increase;
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::state::topics::output::Formatted;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::Event;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct NodeChain {
    /// The height of the node's tip, or `None` until the node has reported its start.
    height: Option<u64>,
    tip: Option<Formatted<BlockId>>,
    tip_since: RunTime,
    stall: Option<Stall>,
    final_height: Option<u64>,
    /// The height of the last block that a custom protocol has had the node build.
    last_built: Option<u64>,
    mining: Option<NodeMining>,
    blocks_mined: u64,
    blocks_received: u64,
    reorgs: ReorgCount,
    /// The node's latest blocks on any branch, highest first.
    blocks: Vec<OwnBlock>,
}

/// A block, and how the node came by it.
#[derive(Clone, Serialize, Deserialize)]
struct OwnBlock {
    block: Block,
    from: Option<String>,
    /// The number of peers that have added the block to their main chain.
    accepted: u32,
}

impl NodeChain {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        self.reorgs.apply(event);
        match event {
            Event::Started { height, tip, mining, .. } => {
                *self = Self::default();
                self.set_tip(context.at, *height, *tip);
                self.set_mining(*mining);
            }
            Event::TipChanged { id, height, .. } => self.set_tip(context.at, *height, *id),
            Event::Finalized { height, .. } => self.final_height = Some(*height),
            Event::BlockBuilt { height, .. } => self.last_built = Some(*height),
            Event::ChainStalled { block_time, hashes, ahead } => {
                self.stall =
                    Some(Stall { block_time: *block_time, hashes: *hashes, ahead: *ahead });
            }
            Event::MiningChanged { tries_per_second } => self.set_mining(*tries_per_second),
            // Only a mining node has a difficulty to update, although any node can mine single
            // blocks.
            Event::Mining { difficulty, .. } if let Some(mining) = &mut self.mining => {
                mining.difficulty = *difficulty
            }
            Event::StoredBlocks { blocks } => {
                for block in blocks {
                    self.add(Block::stored(context, block), Some("stored".to_owned()));
                }
            }
            Event::BlockMined { .. } if let Some(block) = Block::new(context, event) => {
                increase(&mut self.blocks_mined, 1);
                self.add(block, None);
            }
            Event::BlockReceived { peer, .. } if let Some(block) = Block::new(context, event) => {
                increase(&mut self.blocks_received, 1);
                self.add(block, Some(context.names.peer(peer)));
            }
            Event::BlockAccepted { id, .. }
                if let Some(own) = self.blocks.iter_mut().find(|own| own.block.id == *id) =>
            {
                own.accepted = own.accepted.saturating_add(1);
            }
            _ => {}
        }
    }

    fn tip(&self) -> Option<BlockId> {
        self.tip.as_ref().map(Formatted::get)
    }

    fn set_tip(&mut self, at: RunTime, height: u64, id: BlockId) {
        self.height = Some(height);
        if self.tip() != Some(id) {
            self.tip = Some(Formatted::new(id));
            self.tip_since = at;
            self.stall = None;
        }
    }

    fn set_mining(&mut self, tries_per_second: Option<u64>) {
        self.mining =
            tries_per_second.map(|tries_per_second| NodeMining { tries_per_second, difficulty: 0 });
    }

    fn add(&mut self, block: Block, from: Option<String>) {
        if self.blocks.iter().any(|own| own.block.id == block.id) {
            return;
        }
        let position = self.blocks.partition_point(|own| own.block.height > block.height);
        self.blocks.insert(position, OwnBlock { block, from, accepted: 0 });

        // Evict the lowest block that is not among the latest of the main chain.
        if self.blocks.len() > NODE_BLOCKS {
            let main: Vec<BlockId> = self.main_chain().map(|own| own.block.id).collect();
            if let Some(lowest) = self.blocks.iter().rposition(|own| !main.contains(&own.block.id))
            {
                self.blocks.remove(lowest);
            }
        }
    }

    /// Iterates over the known blocks of the node's main chain, from the tip down.
    fn main_chain(&self) -> impl Iterator<Item = &OwnBlock> {
        let mut next = self.tip();
        let chain = self.blocks.iter().filter(move |own| {
            let is_next = Some(own.block.id) == next;
            if is_next {
                next = Some(own.block.parent);
            }
            is_next
        });
        chain.take(MAIN_BLOCKS)
    }

    pub(crate) fn rename(&mut self, ids: &BTreeSet<NodeId>, names: &Names) {
        for own in &mut self.blocks {
            own.block.rename(ids, names);
        }
    }

    pub(crate) const fn height(&self) -> Option<u64> {
        self.height
    }

    /// Whether the node neither has a block nor mines.
    pub(crate) const fn is_unused(&self) -> bool {
        matches!(self.height, None | Some(0)) && self.mining.is_none()
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.height = self.height.unwrap_or_default();
        node.tip = self.tip.as_ref().map(Formatted::output).unwrap_or_default();
        node.tip_since = self.tip_since.output();
        node.stall = self.stall;
        node.final_height = self.final_height;
        node.has_built_blocks = self.last_built.is_some();
        node.mining = self.mining;
        node.blocks_mined = self.blocks_mined;
        node.blocks_received = self.blocks_received;
        node.reorgs = (self.reorgs.count, self.reorgs.deepest);
        node.blocks.reserve_exact(self.blocks.len().min(MAIN_BLOCKS));
        node.blocks.extend(self.main_chain().map(OwnBlock::output));
    }
}

impl OwnBlock {
    fn output(&self) -> BlockLine {
        BlockLine { from: self.from.clone(), accepted: self.accepted, ..self.block.output() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::block;

    #[test]
    fn block_list_follows_the_main_chain() {
        let mut blocks = NodeChain::default();
        let mut add = |number: u64, parent: u64, height: u64, tip: u64| {
            blocks.add(Block::numbered(number, block(parent), height), None);
            blocks.tip = Some(Formatted::new(block(tip)));
            blocks.main_chain().map(|own| own.block.height).collect::<Vec<_>>()
        };
        assert_eq!(add(1, 0, 1, 1), [1]);
        assert_eq!(add(2, 1, 2, 2), [2, 1]);
        // A branch from block 1.
        assert_eq!(add(12, 1, 2, 2), [2, 1]);
        assert_eq!(add(14, 13, 4, 14), [4], "its parent is missing");
        assert_eq!(add(13, 12, 3, 14), [4, 3, 2, 1]);
        assert_eq!(add(3, 2, 3, 3), [3, 2, 1]);
        // Many side blocks do not displace the main chain.
        for number in 100..1_000 {
            assert_eq!(add(number, 0, number % 4, 3), [3, 2, 1]);
        }
        assert_eq!(blocks.blocks.len(), NODE_BLOCKS);
        for height in 4..100 {
            blocks.add(Block::numbered(height, block(height - 1), height), None);
            blocks.tip = Some(Formatted::new(block(height)));
        }
        assert!(blocks.main_chain().map(|own| own.block.height).eq((68..100).rev()));
    }
}
