//! Panels about the chain: its blocks and branches, reorgs, mining and payments.

pub(crate) mod block_details;
pub(crate) mod blocks;
pub(crate) mod cards;
pub(crate) mod mining;
pub(crate) mod payments;
pub(crate) mod reorgs;
pub(crate) mod tree;
