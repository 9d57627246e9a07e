//! How far a node has come toward the chain that it lacks. Every screen takes its progress from
//! here.

use crate::state::limits::{HISTORY_BLOCKS, LAG_BLOCKS};
use crate::state::model::{NodeSnapshot, NodeState, SyncPhase, SyncStatus};
use crate::values::format;

/// The progress of a node that is catching up, or that is behind by more than a block on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncProgress {
    /// The height that the node has to reach. It is the node's own while a better chain is only
    /// claimed, or has more work in fewer blocks.
    pub target: u64,
    /// The share that the node has, or `None` if there is nothing to measure yet. It is below 100
    /// until the target is reached.
    pub percent: Option<u64>,
    /// What the node does to catch up, or `None` if it does nothing.
    pub download: Option<Download>,
}

/// A node's search for a better chain, or its download of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Download {
    pub phase: SyncPhase,
    /// Whether the blocks are so many that they aren't listed among the relayed messages.
    pub is_long: bool,
}

impl SyncProgress {
    /// Returns how much of the way to the target ends at `height`, from 0 to 1.
    pub fn fraction(&self, height: u64) -> f64 {
        height.min(self.target) as f64 / self.target.max(1) as f64
    }
}

impl NodeSnapshot {
    /// Returns how far the node has caught up, or `None` if it follows the chain's tip or doesn't
    /// run.
    pub fn sync_progress(&self) -> Option<SyncProgress> {
        if !self.is_running() {
            return None;
        }

        // The target of a node that has the whole chain is only what a peer claims.
        let is_synced = self.sync.phase == SyncPhase::Synced;
        let missing = if is_synced { self.lag } else { self.missing_blocks() };
        let download = self.download();
        if download.is_none() && missing < LAG_BLOCKS {
            return None;
        }

        let target = self.height.saturating_add(missing);
        let percent = match self.sync.phase {
            SyncPhase::State => self.sync.state.map(u64::from),
            _ if missing > 0 => Some(format::percent(self.height, target).min(99)),
            _ => None,
        };
        Some(SyncProgress { target, percent, download })
    }

    /// Returns the download with which the node is catching up, even if it has stalled. Fetching
    /// the chain's newest block is none.
    pub fn download(&self) -> Option<Download> {
        let sync = &self.sync;
        let is_resting =
            matches!(sync.phase, SyncPhase::Idle | SyncPhase::Synced | SyncPhase::Paused);
        let has_nothing_to_fetch = matches!(
            self.sync_status(),
            SyncStatus::NotRunning | SyncStatus::InSync | SyncStatus::CannotFollow
        );
        if is_resting || has_nothing_to_fetch {
            return None;
        }

        let blocks = sync.target.saturating_sub(sync.start);
        let is_long = self.state == NodeState::Syncing && blocks > HISTORY_BLOCKS;
        Some(Download { phase: sync.phase, is_long })
    }
}
