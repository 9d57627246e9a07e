//! The line on which a node receives: all its peers share the bandwidth.

use super::link::Payload;
use crate::proto::{ConnectionId, Pacer, Priority, Time};
use crate::small_map::SmallMap;
use std::collections::VecDeque;
use std::time::Duration;

/// Payload that is not through yet.
struct Transfer {
    payload: Payload,
    /// The bytes that are left.
    left: usize,
    priority: Priority,
}

/// What arrives over a line with limited bandwidth. The connections take turns, a chunk at a time.
///
/// With TCP, what has no room on the line waits at its sender, which sends urgent messages first. Here it waits in the same order.
pub(super) struct Downlink {
    /// Bytes per second.
    bandwidth: u64,
    /// What waits, by connection and in order. No queue is empty.
    waiting: SmallMap<ConnectionId, VecDeque<Transfer>>,
    /// What uses the line, and the size of the chunk.
    current: Option<(ConnectionId, Transfer, usize)>,
    /// What rounding the time of the last chunk to microseconds left over, so that the errors do not add up.
    remainder: u64,
}

impl Downlink {
    pub(super) fn new(bandwidth: u64) -> Self {
        Self { bandwidth: bandwidth.max(1), waiting: SmallMap::new(), current: None, remainder: 0 }
    }

    /// Payload reaches the line. Returns when the next chunk is through, if the line was free.
    pub(super) fn push(&mut self, id: ConnectionId, payload: Payload, now: Time) -> Option<Time> {
        let transfer = Transfer { left: payload.arriving(), priority: payload.priority(), payload };
        let queue = self.waiting.get_or_default(id);
        let place = queue.partition_point(|other| other.priority <= transfer.priority);
        queue.insert(place, transfer);
        if self.current.is_some() { None } else { self.start_after(id, now) }
    }

    /// The current chunk is through. Returns it, or the payload that it completes, and when the next one is through.
    pub(super) fn complete(&mut self, now: Time) -> (Option<(ConnectionId, Payload)>, Option<Time>) {
        let Some((id, mut transfer, bytes)) = self.current.take() else { return (None, None) };
        transfer.left -= bytes;
        let arrived = if transfer.left == 0 {
            match transfer.payload {
                // The line may have split it further.
                Payload::Chunk(_) => Payload::chunk(bytes),
                payload => payload,
            }
        } else {
            let queue = self.waiting.get_or_default(id);
            let place = queue.partition_point(|other| other.priority < transfer.priority);
            queue.insert(place, transfer);
            Payload::chunk(bytes)
        };
        (Some((id, arrived)), self.start_after(id, now))
    }

    /// A connection was closed. What its peer still sends ends soon, and is not received.
    pub(super) fn remove(&mut self, id: ConnectionId) {
        if let Some(queue) = self.waiting.get_mut(&id) {
            queue.retain(|transfer| matches!(transfer.payload, Payload::End(_)));
            if queue.is_empty() {
                self.waiting.remove(&id);
            }
        }
    }

    /// The turn passes to the next connection after this one.
    fn start_after(&mut self, last: ConnectionId, now: Time) -> Option<Time> {
        let mut following = self.waiting.iter().skip_while(|(id, _)| **id <= last).chain(&self.waiting);
        let id = *following.next()?.0;
        let queue = self.waiting.get_mut(&id)?;
        let transfer = queue.pop_front()?;
        if queue.is_empty() {
            self.waiting.remove(&id);
        }
        let bytes = transfer.left.min(Pacer::new(Some(self.bandwidth)).max_chunk(None));
        self.current = Some((id, transfer, bytes));
        let time = bytes as u64 * 1_000_000 + self.remainder;
        self.remainder = time % self.bandwidth;
        Some(now + Duration::from_micros(time / self.bandwidth))
    }
}
