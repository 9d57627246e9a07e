//! What has happened in a run, apart from its traffic.

use super::{Reorg, Severity};
use rumormill_node::proto::Time;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A peer that joined or left, a ban, a reorg, a fault, or the like. Several of the same kind in quick succession are one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentEvent {
    /// When it happened; of several, the first one.
    pub at: Duration,
    /// `None` if it belongs to the normal life of a network.
    pub severity: Option<Severity>,
    /// The observed nodes that it is about; empty if it is about the whole run.
    pub nodes: BTreeSet<u32>,
    /// `carol joined`
    pub text: String,
    /// The reorg that it stands for.
    pub reorg: Option<Arc<Reorg>>,
    /// The time of day of [`at`](Self::at), which is zero for what happened in earlier runs of a node.
    pub time: Time,
}

/// How a watched node has fared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrackRecord {
    /// Nothing is known of the time before.
    pub since: Duration,
    /// Starts after an earlier run, from [`TrackRecord::LENGTH`] before the dashboard began.
    pub restarts: u64,
    /// Those of the last [`TrackRecord::LENGTH`]. They can overlap.
    pub troubles: Vec<Trouble>,
}

impl TrackRecord {
    /// How far it goes back.
    pub const LENGTH: Duration = Duration::from_secs(30 * 60);
}

/// A time in which a node did not work as usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trouble {
    pub from: Duration,
    /// The same as `from` for a single moment, such as a ban.
    pub until: Duration,
    /// Critical while it did not run, a notice while it downloaded blocks, and otherwise a warning.
    pub severity: Severity,
}
