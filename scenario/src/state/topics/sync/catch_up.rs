//! One synchronization, from the first request until the node has the whole chain. It continues after a time without peers.

use crate::state::topics::bounded::increase;
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct CatchUp {
    /// The blocks that peers have sent.
    received: u64,
    /// The blocks that the node has mined meanwhile, which bring it no closer to its peers' chain.
    mined: u64,
    /// How long it ran before its last interruption.
    earlier: Duration,
    /// When it began or went on, or when anything last arrived for it.
    last_progress: RunTime,
}

impl CatchUp {
    pub(super) const fn new(at: RunTime) -> Self {
        Self { received: 0, mined: 0, earlier: Duration::ZERO, last_progress: at }
    }

    pub(super) const fn count_received(&mut self, at: RunTime) {
        increase(&mut self.received, 1);
        self.advance(at);
    }

    pub(super) const fn count_mined(&mut self) {
        increase(&mut self.mined, 1);
    }

    pub(super) const fn advance(&mut self, at: RunTime) {
        self.last_progress = at;
    }

    pub(super) const fn interrupt(&mut self, after: Duration) {
        self.earlier = self.earlier.saturating_add(after);
    }

    pub(super) const fn received(&self) -> u64 {
        self.received
    }

    pub(super) const fn mined(&self) -> u64 {
        self.mined
    }

    pub(super) const fn earlier(&self) -> Duration {
        self.earlier
    }

    pub(super) const fn last_progress(&self) -> RunTime {
        self.last_progress
    }
}
