//! Why blocks and transactions are rejected.

use super::{BlockId, Coins};
use std::time::Duration;

/// A transaction violates a rule that does not depend on the state.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum TransactionError {
    /// The transaction was signed for another chain, which has this number.
    #[error("the transaction is for chain {0}")]
    WrongChain(u32),
    /// The sum of amount and fee overflows.
    #[error("the sum of amount and fee overflows")]
    Overflow,
    /// The transaction's signature is not the payer's.
    #[error("invalid signature")]
    BadSignature,
}

/// A transfer cannot be executed on a state.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum ExecutionError {
    /// The transfer's nonce isn't the account's next one: another transfer comes first, or this one
    /// was already executed.
    #[error("nonce {found} instead of {expected}")]
    WrongNonce {
        /// Nonce of the transfer.
        found: u64,
        /// The account's next nonce, which the transfer should have had.
        expected: u64,
    },
    /// The payer has less than the transfer costs.
    #[error("insufficient balance of {} coins", Coins(*.0))]
    InsufficientBalance(u64),
    /// The payer's nonce overflows.
    #[error("the account has used all nonces")]
    NonceOverflow,
    /// The recipient's balance overflows.
    #[error("the recipient's balance overflows")]
    RecipientOverflow,
    /// Reward and fees overflow the miner's balance.
    #[error("the miner's balance overflows")]
    MinerOverflow,
}

/// The reason why the ledger doesn't accept a block header.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    /// The header's parent is unknown, so the headers that lead to it are missing.
    #[error("unknown parent {0:?}")]
    UnknownParent(BlockId),
    /// The parent or one of its ancestors is invalid.
    #[error("the parent is invalid")]
    InvalidParent,
    /// The header's time is too far ahead of the local clock. The header may be accepted later.
    #[error(
        "the block's time is {} ahead of this node's clock; at most {} are allowed. \
         Check the clocks of this machine and its peers",
        whole_seconds(time.saturating_sub(*now)),
        whole_seconds(*allowed)
    )]
    FromTheFuture {
        /// Time of the header, Unix milliseconds.
        time: u64,
        /// Local time, Unix milliseconds.
        now: u64,
        /// How far a header's time may be ahead of the local clock, in milliseconds.
        allowed: u64,
    },
    /// The header violates a consensus rule.
    #[error("invalid header: {0}")]
    Invalid(HeaderRule),
    /// The header's branch conflicts with this node's final block. The header may be valid all the
    /// same.
    #[error("it contradicts a final block")]
    Rival,
}

/// A consensus rule for headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderRule {
    /// The rule that a header's consensus version must be supported.
    #[error("unsupported version")]
    Version,
    /// The rule that a header must belong to one of the chain's streams of blocks.
    #[error("unknown stream")]
    Stream,
    /// The rule that a header's height must be its parent's plus 1.
    #[error("wrong height")]
    Height,
    /// The rule that a header's difficulty must be the one computed from its ancestors.
    #[error("wrong difficulty")]
    Difficulty,
    /// The rule that a header's seal must be of the right kind and meet the difficulty.
    #[error("the seal does not meet the difficulty")]
    Seal,
    /// The rule that a header's time must be after the median of the last 11 blocks.
    #[error("the time is not after the median of the last 11 blocks")]
    MedianTime,
}

/// A block is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BlockError {
    /// The transactions do not match the header. A block with this header and other transactions
    /// may be valid.
    #[error("the transactions do not match the header")]
    BodyMismatch,
    /// The block has too many transactions.
    #[error("{0} transactions are too many")]
    TooManyTransactions(usize),
    /// One of the block's transactions is invalid whatever the state, for example because of its
    /// signature.
    #[error("transaction {index}: {error}")]
    Transaction {
        /// The invalid transaction's position in the block.
        index: usize,
        /// The violated rule.
        error: TransactionError,
    },
    /// One of the block's transactions cannot be executed on the state that the earlier ones leave.
    #[error("transaction {index}: {error}")]
    Execution {
        /// The failing transaction's position in the block.
        index: usize,
        /// Why the transaction cannot be executed.
        error: ExecutionError,
    },
    /// Reward and fees overflow the miner's balance.
    #[error("the miner's balance overflows")]
    MinerOverflow,
    /// The header's state root doesn't match the state after the block.
    #[error("wrong state root")]
    WrongStateRoot,
    /// The validation failed because of a bug. The block may be valid or invalid.
    #[error("the validation failed because of a bug in rumormill, please report it")]
    Unchecked,
}

/// The mempool rejects a transaction. The peer that sent it did nothing wrong.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum PoolError {
    /// The transaction is already in the pool.
    #[error("already in the mempool")]
    Known,
    /// A transaction with the same nonce was mined.
    #[error("nonce {nonce} is used, the next one is {account}")]
    Stale {
        /// Nonce of the transaction.
        nonce: u64,
        /// The account's next nonce on the main chain.
        account: u64,
    },
    /// The transaction's nonce is too far ahead: the pool holds at most 10,000 consecutive nonces
    /// of an account.
    #[error("nonce {nonce} is too far ahead of {account}")]
    TooFarAhead {
        /// Nonce of the transaction.
        nonce: u64,
        /// The account's next nonce on the main chain.
        account: u64,
    },
    /// The balance does not cover all pending transactions of the account.
    #[error("the balance does not cover all pending transactions")]
    Unaffordable,
    /// The fee is too low to replace the pending transaction with the same nonce. Holds the minimum
    /// fee.
    #[error("replacing a pending transaction requires a fee of at least {} coins", Coins(*.0))]
    FeeTooLowToReplace(u64),
    /// The pool is full of transactions with higher fees.
    #[error("the mempool is full, and the fee is too low")]
    Full,
}

/// Stored blocks do not form a chain.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The stored chain starts with a different genesis block.
    #[error("the stored chain has genesis {found:?} instead of {expected:?}")]
    WrongGenesis {
        /// Id of the stored genesis block.
        found: BlockId,
        /// Id of the chain's genesis block.
        expected: BlockId,
    },
    /// A stored header is missing or inconsistent.
    #[error("the stored chain is damaged: {0}")]
    Damaged(String),
}

fn whole_seconds(millis: u64) -> humantime::FormattedDuration {
    humantime::format_duration(Duration::from_secs(millis / 1_000))
}
