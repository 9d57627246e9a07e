//! What a host answers to a [`HostCommand`](super::HostCommand).

use super::host::{MINING_IN_CLASS, NO_PROOF_OF_WORK};
use crate::preset::{DoubleSpend, Misconduct};
use rumormill_node::chain::{Hash256, NodeId};
use std::time::Duration;

pub type Answer = Result<Receipt, Refusal>;

/// Returns the text of a command's receipt or refusal, for the line above the keys, the log and
/// RPC.
pub fn answer_text(answer: &Answer) -> String {
    match answer {
        Ok(receipt) => receipt.text.clone(),
        Err(refusal) => refusal.to_string(),
    }
}

/// The answer to a command that has been carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// A description of what the command did, such as `fault #2: kill n3 for 30s`.
    pub text: String,
    pub effect: CommandEffect,
}

impl Receipt {
    /// Creates a receipt for a command that has no lasting effect for the dashboard to track.
    pub fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), effect: CommandEffect::Nothing }
    }
}

/// The lasting effect of a command, identified so that the dashboard can track its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandEffect {
    Nothing,
    /// The command undid a fault or a change, and the network is recovering from it.
    Recovery,
    /// The command injected the fault with the given number.
    Fault(u32),
    Misconduct {
        fault: u32,
        node: u32,
        how: Misconduct,
    },
    DoubleSpend {
        /// The number of the fault that lends the attacker hash power, or `None` if it uses its
        /// own.
        fault: Option<u32>,
        attacker: u32,
        attempt: DoubleSpend,
        since: Duration,
    },
    Sent(Sent),
    /// The command added the node with the given index, which now begins its first sync.
    Newcomer(u32),
    Restart(u32),
    Link(u32, u32),
    /// The command made a node ban the given peer.
    Ban(NodeId),
    /// A change of mining power: each affected node with its new rate in hashes per second.
    Mining(Vec<(u32, u64)>),
}

/// A message, a payment or a block that the user has had a node send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    Message(Hash256),
    Payment(Hash256),
    Block(Hash256),
    /// The next block that a node finds above a height. It has no id until then.
    NextBlock {
        node: u32,
        above: u64,
    },
}

/// Why a command has changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The host doesn't support this kind of command.
    #[error("{0}")]
    Unsupported(&'static str),
    /// The command would change nothing, because things already are as it asks.
    #[error("{0}")]
    Needless(String),
    /// The command's arguments or the state of the run rule it out.
    #[error("{0}")]
    Impossible(String),
}

impl Refusal {
    pub const NEEDS_PROOF_OF_WORK: Self = Self::Unsupported(NO_PROOF_OF_WORK);
    pub const MINING_IN_CLASS: Self = Self::Unsupported(MINING_IN_CLASS);
}

impl From<String> for Refusal {
    fn from(reason: String) -> Self {
        Self::Impossible(reason)
    }
}
