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
    /// The short id: eight digits of the id, starting with the first one that is not zero.
    pub id: String,
    /// Name of the miner.
    pub miner: String,
    /// Its account, which is a node id too.
    pub miner_id: NodeId,
    pub transactions: u32,
    /// In bytes; 0 if size and number of transactions are unknown.
    pub size: u64,
    /// The work that it adds to the chain; 0 if it is unknown.
    pub difficulty: u64,
    pub stream: u8,
    /// When this node received it.
    pub at: Duration,
    /// How old it was then.
    pub age: Duration,
    /// Name of the peer that sent it; `None` if the node mined it.
    pub from: Option<String>,
    /// Peers that reported that they added the block to their main chain. They report only blocks
    /// of this node.
    pub accepted: u32,
    /// Its whole id.
    pub hash: BlockId,
}

impl BlockLine {
    /// How old it is at a moment of the run.
    pub fn age_at(&self, now: Duration) -> Duration {
        now.saturating_sub(self.at).saturating_add(self.age)
    }
}

/// A block on any branch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ChainBlock {
    pub height: u64,
    /// Short id.
    pub id: String,
    /// Position of its parent in [`Snapshot::chain`](super::Snapshot::chain); `None` if the parent
    /// is not there.
    pub parent: Option<usize>,
    /// Name of the miner.
    pub miner: String,
    /// Its account, which is a node id too.
    pub miner_id: NodeId,
    pub transactions: u32,
    /// In bytes; 0 if size and number of transactions are unknown.
    pub size: u64,
    /// The work that it adds to the chain; 0 if it is unknown.
    pub difficulty: u64,
    pub stream: u8,
    /// When the first node had it.
    pub at: Duration,
    /// How old it was then.
    pub age: Duration,
    /// An adversary has mined it, and no honest node has seen it.
    pub is_secret: bool,
    /// The transfers in it, in order; `None` if they are unknown. Of very large blocks, the first
    /// ones.
    pub transfers: Option<Arc<[Transfer]>>,
    pub place: BlockPlace,
    /// Indexes of the running nodes whose tip it is, sorted.
    pub tip_of: Vec<u32>,
    /// Its whole id, and that of its parent; zero if they are unknown.
    pub hashes: (BlockId, BlockId),
    /// `None` if no observed node has reported them.
    pub header: Option<HeaderDetails>,
    /// The first copy with changed transactions that a node has refused.
    pub refused: Option<Arc<RefusedCopy>>,
    /// If it is the lowest listed block of a longer branch, the rest of that branch.
    pub earlier: Option<EarlierBlocks>,
}

/// The totals of blocks that are too old to be listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EarlierBlocks {
    pub count: u64,
    /// `None` if it is unknown, like the following fields.
    pub work: Option<u64>,
    pub transactions: Option<u64>,
    /// When the first node had the lowest of them.
    pub at: Option<Duration>,
}

/// A copy of a block whose transactions are not those of its header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RefusedCopy {
    /// The names of the node that has refused it, and of its sender.
    pub node: String,
    pub sender: String,
    pub body: ChangedBody,
}

impl ChainBlock {
    /// The number of blocks that it stands for: itself and the [`earlier`](Self::earlier) ones.
    pub(crate) fn span(&self) -> u64 {
        self.earlier.map_or(0, |earlier| earlier.count).saturating_add(1)
    }

    /// The highest id that has the work of its difficulty, if that is known.
    pub fn target(&self) -> Option<BlockId> {
        (self.difficulty > 0).then(|| Header::target(self.difficulty))
    }

    /// How old it is at a moment of the run.
    pub fn age_at(&self, now: Duration) -> Duration {
        now.saturating_sub(self.at).saturating_add(self.age)
    }
}

/// Whose main chains a block is on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockPlace {
    /// Those of all running nodes, or of all that have got this far.
    #[default]
    Shared,
    /// Those of some nodes; the number is that of [`Node::branch`](super::Node::branch).
    Branch(u8),
    /// None.
    Stale,
}

/// Nodes that switched from one branch to another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reorg {
    /// When the first of them switched, and the last one so far.
    pub at: (Duration, Duration),
    /// Height of the last common block.
    pub fork: u64,
    /// Indexes of the nodes, in the order in which they switched.
    pub nodes: Vec<u32>,
    /// The most blocks that one of them dropped.
    pub deepest: u64,
    /// The branch that they left.
    pub old: Branch,
    /// The branch that they follow since then.
    pub new: Branch,
}

impl Reorg {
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

    /// What both branches are called: `A` and `B`, or else their short ids.
    pub fn names(&self) -> [&str; 2] {
        self.letters().unwrap_or([&self.old.id, &self.new.id])
    }

    /// The letters of the old and the new branch, if the dashboard has shown them as a fork.
    pub fn letters(&self) -> Option<[&'static str; 2]> {
        let (old, new) = self.old.number.zip(self.new.number)?;
        (old != new).then(|| [old, new].map(branch_letter))
    }

    /// `dropped up to 4 blocks of A for B`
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

/// A branch as the node with the deepest reorg knew it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Branch {
    /// Its number in [`BlockPlace::Branch`] at that time, if nodes were on different branches.
    pub number: Option<u8>,
    /// Short id of its first block; of the tip, if its blocks are unknown.
    pub id: String,
    /// Its blocks, the lowest first.
    pub blocks: Vec<ChainBlock>,
}
