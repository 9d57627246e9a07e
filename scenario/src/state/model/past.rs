//! The event history of a network, as the dashboard lists it.

use super::{RecentEvent, TrackRecord};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The event history of one network: its notable events, grouped by cause, and the track records of
/// its nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Past {
    /// The network's notable events, with one group for each incident, newest first.
    pub events: Arc<[EventGroup]>,
    /// The grouped events as each of several watched nodes sees them, by node index.
    pub events_of_nodes: BTreeMap<u32, Arc<[EventGroup]>>,
    /// The [record](super::NodeSnapshot::record) of each watched node, with the times at which its
    /// watcher has seen it in trouble.
    pub records: BTreeMap<u32, TrackRecord>,
}

/// An entry in the list of events, with the individual events that it summarizes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventGroup {
    pub event: Arc<RecentEvent>,
    /// The individual events that the group summarizes, newest first. Empty if there is no more to
    /// say.
    pub parts: Vec<Arc<RecentEvent>>,
}

impl EventGroup {
    pub(crate) const fn new(event: Arc<RecentEvent>, parts: Vec<Arc<RecentEvent>>) -> Self {
        Self { event, parts }
    }
}

impl From<Arc<RecentEvent>> for EventGroup {
    fn from(event: Arc<RecentEvent>) -> Self {
        Self::new(event, Vec::new())
    }
}
