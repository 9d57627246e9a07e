//! The ledger: blocks, accounts, validation, fork choice and the mempool.
//!
//! Transfers between accounts are signed with Ed25519, and the accounts form a Merkle tree. Blocks
//! are sealed by proof of work, proof of space or a lottery, and the chain with the most work is
//! the main chain.
//!
//! Everything here is deterministic. Times are arguments: Unix time in milliseconds.

mod block;
mod encode;
mod error;
mod ids;
mod keys;
mod ledger;
pub mod limits;
mod memo;
mod mempool;
mod miner_plan;
mod mining;
mod payment;
pub(crate) mod seal;
mod spec;
mod state;
mod transaction;
mod undo;
mod validate;

#[doc(hidden)]
pub use block::transaction_root;
pub use block::{Block, Header};
pub use error::{
    BlockError, ExecutionError, HeaderError, HeaderRule, PoolError, RestoreError, TransactionError,
};
#[doc(hidden)]
pub use ids::decode_hex;
pub use ids::{AccountId, BlockId, Hash256, NodeId, ParseIdError, TxId};
pub use keys::{KeyPair, Signature};
#[doc(hidden)]
pub use ledger::Branch;
pub use ledger::{
    Connected, Ledger, Need, ProtocolData, RefusalReason, Reorg, StateSnapshot, Stored, Tip,
};
pub(crate) use ledger::{Jump, Readiness};
pub use mempool::Mempool;
pub(crate) use miner_plan::Planner;
pub use mining::{MiningJob, Template};
pub use payment::{Payment, PaymentChanges, PaymentStatus, Rival, StoredPayments};
#[doc(hidden)]
pub use seal::Plot;
#[doc(hidden)]
pub use seal::next_difficulty;
pub use seal::{PlotEntry, PlotSource, Seal, SealKind};
pub use spec::{ChainId, ChainSpec, Stream};
pub(crate) use state::StatePart;
pub use state::{Account, LedgerState};
#[doc(hidden)]
pub use state::{PartialState, Prefix};
pub use transaction::{Coins, Transaction, Transfer};
pub(crate) use validate::has_valid_signatures;
#[doc(hidden)]
pub use validate::verify_signatures;
pub use validate::{ValidationJob, ValidationResult};
