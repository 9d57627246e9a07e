//! A snapshot with the facts that it can't gain.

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
    /// By the index of each running node, in all networks.
    pub sync_details: Arc<BTreeMap<u32, SyncDetails>>,
    /// One for each network.
    pub pasts: Arc<[Past]>,
    #[doc(hidden)]
    pub host: Arc<HostStatus>,
    /// Why each invalid block is invalid. Its place only says that it is on no main chain.
    #[doc(hidden)]
    pub flaws: Arc<SmallMap<BlockId, String>>,
    /// The name of each rumor's sender, by the [key](super::Relay::key) of its relay, whose note is
    /// the text.
    #[doc(hidden)]
    pub rumor_senders: Arc<SmallMap<u64, String>>,
}

impl Deref for RunSnapshot {
    type Target = Snapshot;

    fn deref(&self) -> &Snapshot {
        &self.snapshot
    }
}

/// Without the further facts.
impl From<Arc<Snapshot>> for RunSnapshot {
    fn from(snapshot: Arc<Snapshot>) -> Self {
        Self { snapshot, ..Self::default() }
    }
}
