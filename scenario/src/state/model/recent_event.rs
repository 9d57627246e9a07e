//! What has happened in a run, apart from its traffic.

use super::{Reorg, Severity};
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
}
