//! The side of a member: the [`Reporter`] talks to the dashboard, and the follower applies its
//! orders to the node.

#[cfg(feature = "tcp")]
mod follower;
mod reporter;

#[cfg(feature = "tcp")]
pub use follower::Follower;
pub use reporter::{Feed, Instruction, Missed, NextLine, Reporter};
