//! Why a request to a running node, or its shutdown, can fail.

use crate::chain::{BlockId, TxId};
use crate::proto::SubmitError;

/// Why a request to a [`Node`](super::Node) failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The node has stopped, or stopped before it answered.
    #[error("the node has stopped")]
    Stopped,
    /// The node rejected the transaction.
    #[error("the transaction was rejected: {0}")]
    Rejected(#[from] SubmitError),
    /// The node has accepted and relayed the transaction, but its store has just failed.
    #[error(
        "the node has sent the transaction {0}, but cannot store it, and would lose it in a \
         crash. Do not pay again: see the problems in its status"
    )]
    Unstored(TxId),
    /// The message wasn't sent, because a part of it is too long.
    #[error("the message's {part} has {bytes} bytes, but the limit is {limit}")]
    TooLong {
        /// The part that is too long, in words.
        part: &'static str,
        /// The size of that part.
        bytes: usize,
        /// The most bytes that the part may have.
        limit: usize,
    },
}

/// Why [`NodeClient::mine_block`](super::NodeClient::mine_block) failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MiningError {
    /// The node has stopped, or stopped before it answered.
    #[error("the node has stopped")]
    Stopped,
    /// The chain doesn't use proof of work, so hashing faster can't produce a block sooner.
    #[error("only a block with proof of work can be mined on request")]
    NoProofOfWork,
    /// The node's clock is so far behind the chain that the next block would be dated too far in
    /// the future to be valid.
    #[error("the node's clock is behind the chain, so no block can follow yet: correct the clock")]
    ClockBehind,
    /// The node has mined and relayed the block, but its store fails.
    #[error(
        "the node has mined the block {0}, but cannot store it, and would lose it in a crash: see \
         the problems in its status"
    )]
    Unstored(BlockId),
}

/// The last blocks could not be stored when the node stopped. Everything that was stored before is
/// intact.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the last blocks are not stored: {0}. Everything that was stored before is intact")]
pub struct StopError(String);

impl StopError {
    /// Creates an error that says why the node's last blocks weren't stored.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}
