//! Stores blocks, states, payments, keys and addresses, in memory or in a node's data directory.
//!
//! A [`Store`] commits blocks and the changes to the state atomically. On disk it is a redb
//! database, which is a copy-on-write B-tree.
//!
//! | Module | Content |
//! |---|---|
//! | `memory`, `disk`, `layout` | the two stores of a chain; the tables of the database |
//! | `queue` | what waits for a commit |
//! | `directory` | the data directory and its lock |
//! | `identity` | the key file |
//! | `addresses`, `address_file` | the saved address book |
//! | `plot_file` | plots for proofs of space |
//! | [`text_file`] | text files in UTF-8 or UTF-16 |
//! | [`limits`] | every limit with its reason |

use crate::chain::{Block, BlockId, Header, LedgerState, PaymentChanges, StateSnapshot, Stored};
use std::collections::BTreeMap;
use std::sync::Arc;

#[cfg(feature = "tcp")]
mod address_file;
mod addresses;
#[cfg(feature = "tcp")]
#[doc(hidden)]
pub mod directory;
#[cfg(feature = "tcp")]
mod disk;
mod error;
#[cfg(feature = "tcp")]
#[doc(hidden)]
pub mod identity;
#[cfg(feature = "tcp")]
mod layout;
#[doc(hidden)]
pub mod limits;
mod memory;
#[cfg(feature = "tcp")]
#[doc(hidden)]
pub mod plot_file;
mod queue;
#[doc(hidden)]
pub mod text_file;

#[cfg(feature = "tcp")]
pub use address_file::AddressFile;
pub use addresses::{AddressSource, Banned, SavedAddress, SavedAddresses, SavedBan};
#[cfg(feature = "tcp")]
pub use directory::DataDirectory;
#[cfg(feature = "tcp")]
pub use disk::DiskStore;
pub use error::{ChainMark, StoreError};
#[doc(hidden)]
pub use memory::SharedStore;
pub use memory::{DiskSwitch, MemoryStore};
pub(crate) use queue::WriteQueue;

#[cfg(all(test, feature = "tcp"))]
pub(crate) mod disk_fixture;
#[cfg(test)]
pub(crate) mod fixture;

/// Blocks, a state and related changes that a store commits in one transaction.
#[derive(Clone)]
pub struct Batch {
    /// Headers of validated blocks that come without their bodies, parents first. The store may
    /// have some of them already.
    pub headers: Vec<Header>,
    /// Validated blocks, parents first.
    pub blocks: Vec<Arc<Block>>,
    /// Id of the main chain's tip.
    pub tip: BlockId,
    /// The state after the tip. The store writes the difference to the last batch.
    pub state: LedgerState,
    /// The height below which the node prunes blocks. If it has risen, the store removes the
    /// earlier ones. A store removes no other block.
    pub first_block: u64,
    /// The newest snapshot of the state, or `None` to keep the stored one.
    pub snapshot: Option<StateSnapshot>,
    /// Changes to the payments. They belong to the same transaction, so that the status of a
    /// payment always agrees with the tip.
    pub payments: PaymentChanges,
    /// The last block that a protocol has made final. `None` leaves the stored one as it is.
    pub finalized: Option<BlockId>,
    /// Changes to the data of custom protocols.
    pub protocols: ProtocolChanges,
}

/// New values in [`ProtocolData`](crate::chain::ProtocolData), and `None` for those that are
/// removed.
pub type ProtocolChanges = BTreeMap<(String, String), Option<Vec<u8>>>;

impl Batch {
    /// Creates a batch of blocks for a chain that has all its blocks, without any other changes.
    pub fn new(blocks: Vec<Arc<Block>>, tip: BlockId, state: LedgerState) -> Self {
        Self {
            headers: Vec::new(),
            blocks,
            tip,
            state,
            first_block: 1,
            snapshot: None,
            payments: PaymentChanges::default(),
            finalized: None,
            protocols: ProtocolChanges::new(),
        }
    }
}

/// Persistent storage for one chain. It is called by a writer thread, not by the state machine.
pub trait Store: Send {
    /// Loads everything but the transactions of blocks. Returns `None` if the store is new.
    fn load(&mut self) -> Result<Option<Stored>, StoreError>;
    /// Loads what [`Store::load`] does except for the headers, for a caller that already has them.
    /// A store may answer this faster.
    fn load_without_headers(&mut self) -> Result<Option<Stored>, StoreError> {
        Ok(self.load()?.map(|stored| Stored { headers: Vec::new(), ..stored }))
    }
    /// Loads the block with this id, or returns `None` if it isn't stored.
    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError>;
    /// The blocks from a height on of which the store has only the headers. A node fetches those of
    /// its main chain again.
    ///
    /// By default there are none, and a restarted node notices that it has skipped or lost a block
    /// only when it reads it.
    fn missing_blocks(&self, _from_height: u64) -> Result<Vec<BlockId>, StoreError> {
        Ok(Vec::new())
    }
    /// Stores a batch atomically. It survives a crash once this returns `Ok`.
    ///
    /// After an error the store contains what it contained before, and remains usable. The caller
    /// retries with the same blocks; blocks that are already stored are ignored.
    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError>;
}
