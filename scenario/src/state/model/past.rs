//! What has happened in a network, as the dashboard tells it.

use super::assessment::Assessment;
use super::{RecentEvent, TrackRecord};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The past of one network.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Past {
    /// As in [`Snapshot::network`](super::Snapshot::network).
    pub network: Option<String>,
    /// One for each incident, newest first.
    pub events: Arc<[EventGroup]>,
    /// The same as each of several watched nodes sees it, by the node's index.
    pub events_of_nodes: BTreeMap<u32, Arc<[EventGroup]>>,
    /// The [record](super::Node::record) of each watched node, with the times at which its watcher
    /// has seen it in trouble.
    pub records: BTreeMap<u32, TrackRecord>,
    /// Where that has left the network.
    #[doc(hidden)]
    pub assessment: Option<Arc<Assessment>>,
}

/// An event, and the events that it stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventGroup {
    pub event: Arc<RecentEvent>,
    /// Newest first. It is empty if there is no more to say.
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
