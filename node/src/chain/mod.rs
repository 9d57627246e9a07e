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

pub use block::{Block, Header, transaction_root};
pub use error::{
    BlockError, ExecutionError, HeaderError, HeaderRule, PoolError, RestoreError, TransactionError,
};
pub use ids::{AccountId, BlockId, Hash256, NodeId, TxId, decode_hex};
pub use keys::{KeyPair, Signature};
pub use ledger::{
    Branch, Connected, Ledger, Need, ProtocolData, RefusalReason, Reorg, Snapshot, Stored, Tip,
};
pub(crate) use ledger::{Jump, Readiness};
pub use mempool::Mempool;
pub(crate) use miner_plan::Planner;
pub use mining::{MiningJob, Template};
pub use payment::{Payment, PaymentChanges, PaymentStatus, Rival, StoredPayments};
pub use seal::next_difficulty;
pub use seal::{Plot, PlotEntry, PlotSource, Seal, SealKind};
pub use spec::{ChainId, ChainSpec, Stream};
pub use state::{Account, PartialState, Prefix, State, StatePart};
pub use transaction::{Coins, Transaction, Transfer};
pub use validate::{ValidationJob, Verdict, has_valid_signatures, verify_signatures};
