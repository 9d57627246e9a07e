//! Counts what a node has received and not relayed.

use crate::state::topics::bounded::increase;
use rumormill_node::proto::DropReason;
use serde::{Deserialize, Serialize};

/// The number of received items that were dropped for each reason, in the order in which the
/// reasons first occurred.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Drops(Vec<(DropReason, u64)>);

impl Drops {
    pub(crate) fn add(&mut self, reason: DropReason) {
        match self.0.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, count)) => increase(count, 1),
            None => self.0.push((reason, 1)),
        }
    }

    pub(crate) fn count(&self, reason: DropReason) -> u64 {
        self.0.iter().find(|(known, _)| *known == reason).map_or(0, |(_, count)| *count)
    }

    pub(crate) fn output(&self) -> Vec<(String, u64)> {
        self.0.iter().map(|(reason, count)| (reason.to_string(), *count)).collect()
    }
}
