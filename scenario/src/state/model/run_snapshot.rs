//! Wraps a snapshot with further facts, because that released type can't gain fields.

use super::{HostStatus, Past, Snapshot, SyncDetails};
use rumormill_node::chain::BlockId;
use rumormill_node::small_map::SmallMap;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

/// Everything that the dashboard draws. It dereferences to the [`Snapshot`], and is cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct RunSnapshot {
    pub snapshot: Arc<Snapshot>,
    /// The details of each running node's sync, by node index, in all networks.
    pub sync_details: Arc<BTreeMap<u32, SyncDetails>>,
    /// The event history of each network.
    pub pasts: Arc<[Past]>,
    #[doc(hidden)]
    pub host: Arc<HostStatus>,
    /// The reason why each invalid block is invalid, by block id. A block's `place` only says that
    /// it is on no main chain.
    #[doc(hidden)]
    pub flaws: Arc<SmallMap<BlockId, String>>,
    /// The name of each chat message's sender, by the [key](super::Relay::key) of the message's
    /// entry in the feed of relayed messages. That entry's `note` holds the message's text.
    #[doc(hidden)]
    pub rumor_senders: Arc<SmallMap<u64, String>>,
}

impl Deref for RunSnapshot {
    type Target = Snapshot;

    fn deref(&self) -> &Snapshot {
        &self.snapshot
    }
}

/// Wraps a snapshot, and leaves the fields that only a dashboard needs empty.
impl From<Arc<Snapshot>> for RunSnapshot {
    fn from(snapshot: Arc<Snapshot>) -> Self {
        Self { snapshot, ..Self::default() }
    }
}
