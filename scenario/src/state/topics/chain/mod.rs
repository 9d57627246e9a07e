//! The chain: each node's own, the tree of all branches, and the reorgs between them.

mod block;
mod node;
mod reorgs;
mod tree;

pub(crate) use block::TreeBlock;
pub(crate) use node::NodeChain;
pub(crate) use reorgs::{Loss, Reorgs};
pub(crate) use tree::{BlockTree, BranchEnd};
