//! What a host answers to a [`HostCommand`](super::HostCommand).

use super::host::NO_PROOF_OF_WORK;
use super::{Misconduct, RelayKind};
use crate::preset::DoubleSpend;
use rumormill_node::chain::{Hash256, NodeId};
use std::time::Duration;

#[doc(hidden)]
pub type Answer = Result<Receipt, Refusal>;

/// An answer in words, for the line above the keys, the log and RPC.
#[doc(hidden)]
pub fn answer_text(answer: &Answer) -> String {
    match answer {
        Ok(receipt) => receipt.text.clone(),
        Err(refusal) => refusal.to_string(),
    }
}

/// The answer to a command that has been carried out.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// What was done: `fault #2: kill n3 for 30s`.
    pub text: String,
    pub began: Began,
}

impl Receipt {
    /// For a command that leaves nothing to follow.
    pub fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), began: Began::Nothing }
    }
}

/// Identifies what a command has set in motion, so that the dashboard can follow it.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Began {
    Nothing,
    /// The recovery from something that has been undone.
    Recovery,
    /// The fault with this number.
    Fault(u32),
    Misconduct {
        fault: u32,
        node: u32,
        how: Misconduct,
    },
    DoubleSpend {
        /// `None` if the attacker uses its own hash power.
        fault: Option<u32>,
        attacker: u32,
        attempt: DoubleSpend,
        since: Duration,
    },
    Sent(Sent),
    /// The first sync of this node.
    Newcomer(u32),
    Restart(u32),
    Link(u32, u32),
    /// A node's ban of this peer.
    Ban(NodeId),
    /// Each of these nodes mines with so many hashes per second from now on.
    Mining(Vec<(u32, u64)>),
}

/// A message, a payment or a block that the user has had a node send.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    Known {
        kind: RelayKind,
        id: Hash256,
    },
    /// The next block that a node finds above a height. It has no id until then.
    NextBlock {
        node: u32,
        above: u64,
    },
}

/// Why a command has changed nothing.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The host doesn't take such commands.
    #[error("{0}")]
    Unsupported(&'static str),
    /// Things already are as the command would have them.
    #[error("{0}")]
    Needless(String),
    /// Its arguments or the state of the run rule it out.
    #[error("{0}")]
    Impossible(String),
}

impl Refusal {
    pub const NEEDS_PROOF_OF_WORK: Self = Self::Unsupported(NO_PROOF_OF_WORK);
}

impl From<String> for Refusal {
    fn from(reason: String) -> Self {
        Self::Impossible(reason)
    }
}
