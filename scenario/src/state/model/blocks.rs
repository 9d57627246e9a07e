//! Recent blocks.

use crate::values::format;
use rumormill_node::chain::{BlockId, Header, NodeId, Transfer};
use rumormill_node::proto::{ChangedBody, HeaderDetails};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

/// A block of a node's main chain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockLine {
    pub height: u64,
    /// The block's short id: eight hex digits of its id, starting with the first one that is not
    /// zero.
    pub id: String,
    /// Name of the miner.
    pub miner: String,
    /// The miner's account, which is also a node id.
    pub miner_id: NodeId,
    pub transactions: u32,
    /// The block's size in bytes, or 0 if its size and number of transactions are unknown.
    pub size: u64,
    /// The work that the block adds to the chain, or 0 if it is unknown.
    pub difficulty: u64,
    pub stream: u8,
    /// When the node received the block.
    pub at: Duration,
    /// How old the block was when the node received it.
    pub age: Duration,
    /// The name of the peer that sent the block, or `None` if the node mined it.
    pub from: Option<String>,
    /// The number of peers that reported adding the block to their main chain. They report that
    /// only for blocks that this node mined.
    pub accepted: u32,
    /// The block's full id.
    pub hash: BlockId,
}

impl BlockLine {
    /// Returns the age of the block at the run time `now`.
    pub fn age_at(&self, now: Duration) -> Duration {
        now.saturating_sub(self.at).saturating_add(self.age)
    }
}

/// A recent block on any branch of the block tree, with what the observed nodes know about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ChainBlock {
    pub height: u64,
    /// The block's short id.
    pub id: String,
    /// The position of the block's parent in [`Snapshot::chain`](super::Snapshot::chain), or `None`
    /// if the parent is not there.
    pub parent: Option<usize>,
    /// Name of the miner.
    pub miner: String,
    /// The miner's account, which is also a node id.
    pub miner_id: NodeId,
    pub transactions: u32,
    /// The block's size in bytes, or 0 if its size and number of transactions are unknown.
    pub size: u64,
    /// The work that the block adds to the chain, or 0 if it is unknown.
    pub difficulty: u64,
    pub stream: u8,
    /// When the first observed node had the block.
    pub at: Duration,
    /// How old the block was when the first observed node had it.
    pub age: Duration,
    /// Whether an adversary has mined the block, and no honest node has seen it.
    pub is_secret: bool,
    /// The transfers in the block, in order, or `None` if they are unknown. For a very large block,
    /// only the first ones.
    pub transfers: Option<Arc<[Transfer]>>,
    pub place: BlockPlace,
    /// The sorted indices of the running nodes that have this block as their tip.
    pub tip_of: Vec<u32>,
    /// The full ids of the block and of its parent, or zero if they are unknown.
    pub hashes: (BlockId, BlockId),
    /// Further fields of the block's header, or `None` if no observed node has reported them.
    pub header: Option<HeaderDetails>,
    /// The first copy of the block with tampered transactions that a node has refused.
    pub refused: Option<Arc<RefusedCopy>>,
    /// A summary of the older blocks of this branch, if this is its lowest listed block.
    pub earlier: Option<EarlierBlocks>,
}

/// The totals of blocks that are too old to be listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierBlocks {
    pub count: u64,
    /// The total work of the unlisted blocks, or `None` if it is unknown.
    pub work: Option<u64>,
    /// The number of transactions in the unlisted blocks, or `None` if it is unknown.
    pub transactions: Option<u64>,
    /// When the lowest of the unlisted blocks first reached a node, if that is known.
    pub at: Option<Duration>,
}

/// A copy of a block whose transactions are not those of its header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedCopy {
    /// The name of the node that refused the copy of the block.
    pub node: String,
    /// The name of the peer that sent the copy of the block.
    pub sender: String,
    pub body: ChangedBody,
}

impl ChainBlock {
    /// Returns the number of blocks that this entry stands for: itself and the
    /// [`earlier`](Self::earlier) ones.
    pub(crate) fn span(&self) -> u64 {
        self.earlier.map_or(0, |earlier| earlier.count).saturating_add(1)
    }

    /// Returns the block's proof-of-work target, the highest id that meets its difficulty, if that
    /// is known.
    pub fn target(&self) -> Option<BlockId> {
        (self.difficulty > 0).then(|| Header::target(self.difficulty))
    }

    /// Returns the age of the block at the run time `now`.
    pub fn age_at(&self, now: Duration) -> Duration {
        now.saturating_sub(self.at).saturating_add(self.age)
    }
}

/// Where a block is in the tree: on the main chain of all nodes, of some, or of none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockPlace {
    /// The block is on the main chain of all running nodes, or of all that have reached its height.
    #[default]
    Shared,
    /// The block is on the main chain of only some nodes. The number is that of
    /// [`NodeSnapshot::branch`](super::NodeSnapshot::branch).
    Branch(u8),
    /// The block is on no node's main chain.
    Stale,
}

/// A chain reorganization, in which one or more nodes switched from one branch to another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ObservedReorg {
    /// When the first node switched branches, and when the last one so far did.
    pub at: (Duration, Duration),
    /// The height of the last block that the old and the new branch have in common.
    pub fork: u64,
    /// The indices of the nodes that switched branches, in the order in which they did.
    pub nodes: Vec<u32>,
    /// The depth of the reorg: the most blocks that any of its nodes dropped.
    pub deepest: u64,
    /// The branch that the nodes left.
    pub old: ReorgSide,
    /// The branch that the nodes switched to.
    pub new: ReorgSide,
}

impl ObservedReorg {
    /// Identifies the reorg while more nodes join it: when it began, and the block that they
    /// switched to.
    pub fn key(&self) -> (Duration, &str) {
        (self.at.0, &self.new.id)
    }

    /// Names the nodes that switched: `n3`, or `9 nodes`.
    pub fn who<'n>(&self, name: impl FnOnce(u32) -> Cow<'n, str>) -> String {
        match &self.nodes[..] {
            [node] => name(*node).into_owned(),
            nodes => format!("{} nodes", nodes.len()),
        }
    }

    /// Returns the names of the old and the new branch: letters such as `A` and `B`, or else their
    /// short ids.
    pub fn names(&self) -> [&str; 2] {
        self.letters().unwrap_or([&self.old.id, &self.new.id])
    }

    /// The letters of the old and the new branch, if the dashboard has shown them as a fork.
    pub fn letters(&self) -> Option<[&'static str; 2]> {
        let (old, new) = self.old.number.zip(self.new.number)?;
        (old != new).then(|| [old, new].map(branch_letter))
    }

    /// Describes what the reorg changed, such as `dropped up to 4 blocks of A for B`.
    pub fn change(&self) -> String {
        let up_to = if self.nodes.len() > 1 && self.deepest > 1 { "up to " } else { "" };
        let dropped = format!("dropped {up_to}{}", format::plural(self.deepest, "block", "blocks"));
        match self.letters() {
            Some([old, new]) => format!("{dropped} of {old} for {new}"),
            None => format!("{dropped} after block {}", self.fork),
        }
    }
}

/// The letter of a branch, by its number in [`BlockPlace::Branch`].
pub fn branch_letter(number: u8) -> &'static str {
    const LETTERS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    let position = usize::from(number);
    LETTERS.get(position..=position).unwrap_or("*")
}

/// One side of a reorg, as the node with the deepest reorg knew it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReorgSide {
    /// The branch's number in [`BlockPlace::Branch`] at the time of the reorg, if nodes were on
    /// different branches.
    pub number: Option<u8>,
    /// The short id of the branch's first block, or of its tip if its blocks are unknown.
    pub id: String,
    /// The blocks of the branch, the lowest first.
    pub blocks: Vec<ChainBlock>,
}
