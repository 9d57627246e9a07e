//! Events between the nodes of different partitions, and for the receiver of all events.

use super::queue::RemoteEvent;
use crate::proto::{NodeEvent, Time};

/// The events that one group of simulated nodes, which runs on one thread, exchanges with the other
/// groups. The buffers are reused, because new ones would have to grow in each run.
#[derive(Default)]
pub(super) struct Mailbox {
    /// The outgoing events for other nodes, with one list for each group of nodes that runs on a
    /// thread. A node's group is its index modulo the number of groups.
    pub(super) sent: Vec<Vec<RemoteEvent>>,
    /// When the earliest of the events that were sent to other nodes is due.
    pub(super) first_sent: Time,
    /// The events that other nodes have sent since the last time step, with one list for each group
    /// of nodes that runs on a thread.
    pub(super) received: Vec<Vec<RemoteEvent>>,
    /// Events for the [`EventSink`](crate::proto::EventSink).
    pub(super) reported: Vec<NodeEvent>,
}

impl Mailbox {
    /// Prepares an empty mailbox for exchanging events with `count` groups of nodes.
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
