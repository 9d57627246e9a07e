//! Events between the nodes of different partitions, and for the receiver of all events.

use super::queue::RemoteEvent;
use crate::proto::{NodeEvent, Time};

/// The events that one partition of the simulation exchanges with the others. Its buffers are
/// reused, because new ones would have to grow in each run.
#[derive(Default)]
pub(super) struct Mailbox {
    /// Events for other nodes, by partition: the index of the node modulo the number of partitions.
    pub(super) sent: Vec<Vec<RemoteEvent>>,
    /// When the earliest of the events sent to other nodes is due.
    pub(super) first_sent: Time,
    /// Events from other nodes since the last window, by the partition that they come from.
    pub(super) received: Vec<Vec<RemoteEvent>>,
    /// Events for the [`EventSink`](crate::proto::EventSink).
    pub(super) reported: Vec<NodeEvent>,
}

impl Mailbox {
    /// Prepares an empty mailbox for this number of partitions.
    pub(super) fn set_partitions(&mut self, count: usize) {
        self.sent.resize_with(count, Vec::new);
        self.received.resize_with(count, Vec::new);
        self.first_sent = Time::MAX;
    }

    /// Sends an event to another node.
    pub(super) fn send(&mut self, event: RemoteEvent) {
        self.first_sent = event.key.0.min(self.first_sent);
        let partition = event.to % self.sent.len().max(1);
        if let Some(sent) = self.sent.get_mut(partition) {
            sent.push(event);
        }
    }
}
