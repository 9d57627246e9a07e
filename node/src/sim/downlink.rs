//! A node's downlink: the incoming bandwidth that all its peers share.

use super::link::Payload;
use crate::proto::{ConnectionId, Envelope, Outbox, Pacer, Time};
use crate::small_map::SmallMap;
use std::time::Duration;

/// The data from one connection that has yet to pass the receiver's downlink.
#[derive(Default)]
struct Backlog {
    /// The payloads that wait for the downlink. The queue has no limits, because they have left
    /// their sender and must not be lost.
    queue: Outbox<Payload>,
    /// The payload that closes the connection, which is delivered after all queued data.
    end: Option<Payload>,
}

impl Backlog {
    fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.end.is_none()
    }

    /// Takes at most `limit` bytes from the queue. Returns the payload that arrives with them, and
    /// the number of bytes.
    fn pop(&mut self, limit: usize) -> Option<(Payload, usize)> {
        let Some(chunk) = self.queue.pop(limit) else { return Some((self.end.take()?, 0)) };
        let bytes = chunk.range.len();

        // The downlink may have split a chunk of the sender further.
        let is_part = !chunk.is_last || matches!(chunk.message, Payload::Chunk { .. });
        let payload = if is_part { Payload::chunk(bytes, chunk.priority) } else { chunk.message };
        Some((payload, bytes))
    }
}

/// A simulated node's incoming link with limited bandwidth. The connections take turns, a chunk at
/// a time.
///
/// With real TCP, data that doesn't fit on the link waits at the sender, whose outbox decides the
/// order. The simulation queues that data at the receiver instead, in the same order.
pub(super) struct Downlink {
    /// The downlink's bandwidth in bytes per second.
    bandwidth: u64,
    /// The data that waits for the downlink, by connection. No backlog is empty.
    waiting: SmallMap<ConnectionId, Backlog>,
    /// The connection and payload of the chunk that is passing the downlink.
    current: Option<(ConnectionId, Payload)>,
    /// The remainder from rounding the last chunk's time to microseconds, which is carried over so
    /// that the errors do not add up.
    remainder: u64,
}

impl Downlink {
    pub(super) fn new(bandwidth: u64) -> Self {
        Self { bandwidth: bandwidth.max(1), waiting: SmallMap::new(), current: None, remainder: 0 }
    }

    /// Queues a payload that reaches the downlink. If the downlink was idle, returns when the first
    /// chunk will have passed.
    pub(super) fn push(&mut self, id: ConnectionId, payload: Payload, now: Time) -> Option<Time> {
        let backlog = self.waiting.get_or_default(id);
        if matches!(payload, Payload::End(_)) {
            backlog.end = Some(payload);
        } else {
            let bytes = payload.arriving();
            let priority = payload.priority();
            backlog.queue.push_unbounded(payload, Envelope::new(bytes, priority), now);
        }

        if self.current.is_some() { None } else { self.start_after(id, now) }
    }

    /// Finishes the chunk that is passing the downlink, and starts the next. Returns the finished
    /// chunk, or the payload that it completes, and when the next chunk will be through.
    pub(super) fn complete(
        &mut self,
        now: Time,
    ) -> (Option<(ConnectionId, Payload)>, Option<Time>) {
        let Some((id, arrived)) = self.current.take() else { return (None, None) };
        (Some((id, arrived)), self.start_after(id, now))
    }

    /// Discards the queued data of a closed connection. Whatever the peer still sends is never
    /// received, and stops soon.
    pub(super) fn remove(&mut self, id: ConnectionId) {
        if let Some(backlog) = self.waiting.get_mut(&id) {
            backlog.queue = Outbox::new();
            if backlog.is_empty() {
                self.waiting.remove(&id);
            }
        }
    }

    /// Starts passing a chunk through the downlink, from the connection that follows `last` in
    /// round-robin order. Returns when the chunk will be through.
    fn start_after(&mut self, last: ConnectionId, now: Time) -> Option<Time> {
        let mut following =
            self.waiting.iter().skip_while(|(id, _)| **id <= last).chain(&self.waiting);
        let id = *following.next()?.0;
        let backlog = self.waiting.get_mut(&id)?;
        let (payload, bytes) = backlog.pop(Pacer::new(Some(self.bandwidth)).max_chunk(None))?;
        if backlog.is_empty() {
            self.waiting.remove(&id);
        }

        self.current = Some((id, payload));
        let time = bytes as u64 * 1_000_000 + self.remainder;
        self.remainder = time % self.bandwidth;
        Some(now + Duration::from_micros(time / self.bandwidth))
    }
}
