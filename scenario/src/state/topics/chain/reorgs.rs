//! Counts reorgs, and groups the nodes that switch between the same two branches.

use super::block::{Stretch, TreeBlock};
use super::tree::BlockTree;
use crate::state::limits::{REORG_GAP, REORGS};
use crate::state::model::{self, EarlierBlocks, Totals};
use crate::state::topics::bounded::increase;
use crate::state::topics::context::Context;
use crate::state::topics::output::Shared;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::Event;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::sync::Arc;

/// The number of reorgs of one or more nodes, and the depth of the deepest.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ReorgCount {
    pub count: u64,
    /// The most blocks that a single reorg dropped.
    pub deepest: u64,
}

impl ReorgCount {
    pub(crate) fn apply(&mut self, event: &Event) {
        if let Event::Reorg { depth, .. } = event {
            increase(&mut self.count, 1);
            self.deepest = self.deepest.max(*depth);
        }
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Reorgs {
    /// The count of reorgs in which each node that switches branches counts separately.
    total: ReorgCount,
    /// The number of reorgs, counting nodes that switch branches together as one.
    combined: u64,
    /// The latest reorgs, newest first.
    recent: Vec<Shared<Reorg, model::ObservedReorg>>,
}

/// The saved form of a reorg of one or more nodes. [`model::ObservedReorg`] describes the fields.
#[derive(Clone, Serialize, Deserialize)]
struct Reorg {
    first_at: RunTime,
    last_at: RunTime,
    fork: u64,
    nodes: Vec<u32>,
    deepest: u64,
    old: Branch,
    new: Branch,
    loss: Option<Loss>,
}

/// The mining rewards that a reorg has cost a single node. [`Event::RewardsLost`] describes the
/// fields.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Loss {
    pub blocks: u64,
    pub amount: u64,
    pub is_lower_bound: bool,
    pub has_more_work: bool,
}

#[derive(Clone, Serialize, Deserialize)]
struct Branch {
    number: Option<u8>,
    /// The id of the branch's lowest known block, or else of its tip.
    id: BlockId,
    /// The totals of the branch's pruned blocks, below those in `blocks`.
    earlier: Option<Stretch>,
    /// The known blocks of the branch, lowest first.
    blocks: Vec<TreeBlock>,
}

impl Reorgs {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event, tree: &BlockTree) {
        self.total.apply(event);
        if let Event::Reorg { depth, fork_height, old_tip, new_tip } = event {
            self.add(Reorg {
                first_at: context.at,
                last_at: context.at,
                fork: *fork_height,
                nodes: vec![context.node],
                deepest: *depth,
                old: Branch::new(tree, old_tip, *fork_height),
                new: Branch::new(tree, new_tip, *fork_height),
                loss: None,
            });
        }

        // Search for the reorg that lost the rewards. It needn't be the latest, because further
        // reorgs can happen while the node reads the fees from its store.
        if let Event::RewardsLost {
            depth,
            fork_height,
            blocks,
            amount,
            is_lower_bound,
            has_more_work,
        } = *event
            && let Some(reorg) = self
                .recent
                .iter_mut()
                .find(|reorg| reorg.fork == fork_height && reorg.deepest == depth)
        {
            reorg.edit().loss = Some(Loss { blocks, amount, is_lower_bound, has_more_work });
        }
    }

    /// Records a node's switch of branches. It is merged into the last reorg between the same
    /// branches, unless that was long ago or in the other direction.
    fn add(&mut self, switch: Reorg) {
        let last = self
            .recent
            .iter_mut()
            .find(|known| known.is_like(&switch) || known.is_reverse_of(&switch));
        if let Some(known) = last
            && known.is_like(&switch)
            && switch.first_at.since(known.last_at) < REORG_GAP
        {
            known.edit().merge(switch);
            return;
        }

        increase(&mut self.combined, 1);
        self.recent.insert(0, Shared::new(switch));
        self.recent.truncate(REORGS);
    }

    /// Clears the branch letters (`A`, `B`) of each reorg if one of them has since been given to
    /// another branch. The reorg then names its branches by their ids.
    pub(crate) fn forget_reused_letters(&mut self, tree: &BlockTree) {
        for reorg in &mut self.recent {
            if reorg.old.has_lost_number(tree) || reorg.new.has_lost_number(tree) {
                let reorg = reorg.edit();
                reorg.old.number = None;
                reorg.new.number = None;
            }
        }
    }

    /// Returns a copy of the reorgs for the history that is sent to a watcher. Their blocks include
    /// at most `room` transfers, starting with the newest reorg, and `room` is reduced by their
    /// number.
    pub(crate) fn save(&self, room: &mut usize) -> Self {
        let mut saved = self.clone();
        for Reorg { old, new, .. } in saved.recent.iter_mut().map(Shared::edit) {
            for block in old.blocks.iter_mut().chain(&mut new.blocks) {
                block.limit_transfers(room);
            }
        }
        saved
    }

    /// Adds the reorgs from the history of a watched node. If it is the only node, its totals
    /// become those of the run.
    pub(crate) fn restore(&mut self, saved: Self, node: u32, is_single: bool) {
        if is_single {
            self.total = saved.total;
            self.combined = saved.combined;
        }

        // A node can make the same switch twice, so a known reorg matches at most one of its own.
        let mut unmatched = std::mem::take(&mut self.recent);
        for mut reorg in saved.recent {
            match unmatched.iter().position(|known| known.is_like(&reorg)) {
                Some(place) => {
                    reorg = unmatched.remove(place);
                    reorg.edit().add_nodes(&[node]);
                }
                None => reorg.edit().nodes = vec![node],
            }
            self.recent.push(reorg);
        }
        self.recent.append(&mut unmatched);
        self.recent.sort_by_key(|reorg| Reverse(reorg.first_at));
        self.recent.truncate(REORGS);
    }

    pub(crate) const fn fill(&self, totals: &mut Totals) {
        totals.reorgs = self.total.count;
        totals.combined_reorgs = self.combined;
    }

    /// Iterates over the recent reorgs, oldest first, each with the rewards that it cost.
    pub(crate) fn with_losses(
        &self,
    ) -> impl Iterator<Item = (Arc<model::ObservedReorg>, Option<Loss>)> {
        self.recent.iter().rev().map(|reorg| (reorg.share(Reorg::output), reorg.loss))
    }

    /// Returns the recent reorgs for a snapshot, newest first.
    pub(crate) fn output(&self) -> Vec<Arc<model::ObservedReorg>> {
        self.recent.iter().map(|reorg| reorg.share(Reorg::output)).collect()
    }
}

impl Reorg {
    /// Adds a later switch between the same branches. The branches shown are the deepest switch's.
    fn merge(&mut self, switch: Self) {
        self.last_at = switch.last_at;
        self.add_nodes(&switch.nodes);
        if switch.deepest > self.deepest {
            self.deepest = switch.deepest;
            self.old = switch.old;
            self.new = switch.new;
        }
    }

    /// Returns whether both reorgs switch between the same two branches, in the same direction.
    fn is_like(&self, other: &Self) -> bool {
        self.fork == other.fork && self.old.id == other.old.id && self.new.id == other.new.id
    }

    fn is_reverse_of(&self, other: &Self) -> bool {
        self.fork == other.fork && self.old.id == other.new.id && self.new.id == other.old.id
    }

    fn add_nodes(&mut self, nodes: &[u32]) {
        for node in nodes {
            if !self.nodes.contains(node) {
                self.nodes.push(*node);
            }
        }
    }

    fn output(&self) -> model::ObservedReorg {
        model::ObservedReorg {
            at: (self.first_at.output(), self.last_at.output()),
            fork: self.fork,
            nodes: self.nodes.clone(),
            deepest: self.deepest,
            old: self.old.output(self.fork),
            new: self.new.output(self.fork),
        }
    }
}

impl Branch {
    /// Copies the blocks above the height `fork` on the chain that ends at `tip`, as the tree has
    /// them now.
    fn new(tree: &BlockTree, tip: &BlockId, fork: u64) -> Self {
        let mut blocks: Vec<TreeBlock> =
            tree.ancestry(tip).take_while(|block| block.height() > fork).cloned().collect();
        let number = blocks.iter().find_map(|block| block.branch);
        blocks.reverse();
        let Some(lowest) = blocks.first() else {
            return Self { number, id: *tip, earlier: None, blocks };
        };

        let dropped =
            &lowest.dropped[lowest.dropped.partition_point(|stretch| stretch.height <= fork)..];
        let id = dropped.first().map_or(lowest.block.id, |stretch| stretch.first);
        Self { number, id, earlier: Stretch::sum(dropped.iter()), blocks }
    }

    fn has_lost_number(&self, tree: &BlockTree) -> bool {
        self.number.is_some_and(|number| tree.has_reused(number, self.id))
    }

    fn output(&self, fork: u64) -> model::ReorgSide {
        let mut blocks: Vec<_> = self.blocks.iter().map(TreeBlock::output).collect();
        if let Some(lowest) = blocks.first_mut() {
            // Count the missing blocks by their heights, because the tree may never have had them
            // on a branch. The totals are used only if they cover all of them.
            let known = self.earlier.map(Stretch::output);
            lowest.earlier = match lowest.height.saturating_sub(fork).saturating_sub(1) {
                0 => None,
                count if known.is_some_and(|known| known.count == count) => known,
                count => Some(EarlierBlocks { count, work: None, transactions: None, at: None }),
            };
        }
        model::ReorgSide { number: self.number, id: self.id.short(), blocks }
    }
}
