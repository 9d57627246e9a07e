//! The outbox: messages that wait to be sent to one peer. Both drivers use it.

use super::limits::{EAGER_BACKLOG, OUTBOX_AGE, OUTBOX_BYTES, OUTBOX_MESSAGES, SEND_BURST, SMALL_CHUNK};
use super::{Priority, Time};
use crate::wire::Message;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

/// The outbox is full, and nothing in it may be dropped. The connection has to be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the outbox of the peer is full")]
pub struct OutboxFull;

/// Number of priorities.
const CLASSES: usize = Priority::ALL.len();
/// The first priority whose messages may be dropped.
const FIRST_DROPPABLE: usize = Priority::Normal as usize;
/// Smallest chunk in bytes. Handshakes fit, so they are never split.
const MIN_CHUNK: usize = 1_100;
/// The largest size that a message counts with, in bytes: three quarters of the limit. So a larger message still fits, but only
/// one at a time, and leaves room for urgent ones.
const HEAVIEST: usize = OUTBOX_BYTES / 4 * 3;

/// Bytes of a message that are sent together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk<M> {
    /// The message.
    pub message: M,
    /// Its priority.
    pub priority: Priority,
    /// The bytes to send now.
    pub range: Range<usize>,
    /// Whether the message is complete with this chunk.
    pub is_last: bool,
}

impl<M> Chunk<M> {
    /// Whether this is the whole message.
    pub fn is_whole(&self) -> bool {
        self.range.start == 0 && self.is_last
    }
}

/// What waits in an outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboxStats {
    /// Messages that wait.
    pub messages: usize,
    /// Their bytes.
    pub bytes: usize,
    /// How long the oldest one has waited.
    #[serde(default)]
    pub age: Duration,
    /// Messages dropped since the connection was made.
    #[serde(default)]
    pub dropped: u64,
}

/// A bounded queue of messages of type `M` (encoded bytes in `net`, shared messages in `sim`), ordered by priority.
///
/// The limits are [`OUTBOX_MESSAGES`] and [`OUTBOX_BYTES`]. A message above 6 MiB counts as 6 MiB. When a limit is exceeded, the
/// oldest message of the lowest priority is dropped, which may be the new one. Messages that have waited for [`OUTBOX_AGE`] are
/// dropped too. Messages of critical and high priority are never dropped. If there is no room for one, the result is
/// [`OutboxFull`].
///
/// Large messages are sent in [chunks](Chunk). More urgent messages are sent between them.
///
/// Pushing and popping take constant time.
#[derive(Debug)]
pub struct Outbox<M> {
    /// Messages with their size, and when they were queued.
    queues: [VecDeque<(M, usize, Time)>; CLASSES],
    /// Bytes of the first message of each queue that were sent already.
    sent: [usize; CLASSES],
    bytes: usize,
    /// Bytes, each message counted with at most [`HEAVIEST`].
    weight: usize,
    dropped: u64,
}

impl<M: Clone> Outbox<M> {
    /// Creates an empty outbox.
    pub fn new() -> Self {
        Self { queues: Default::default(), sent: [0; CLASSES], bytes: 0, weight: 0, dropped: 0 }
    }

    /// Queues a message of `bytes`. Drops messages of low priority that are too old, or if there is no room.
    ///
    /// # Errors
    /// [`OutboxFull`] if neither this message nor any other may be dropped. The message was not queued.
    pub fn push(&mut self, message: M, bytes: usize, priority: Priority, now: Time) -> Result<(), OutboxFull> {
        let class = priority as usize;
        for class in FIRST_DROPPABLE..CLASSES {
            let is_old = |(_, _, since): &(M, usize, Time)| now.since(*since) >= OUTBOX_AGE;
            while self.queues[class].get(self.started(class)).is_some_and(is_old) {
                self.remove(class, self.started(class));
                self.dropped += 1;
            }
        }
        while self.len() >= OUTBOX_MESSAGES || self.weight + weight(bytes) > OUTBOX_BYTES {
            match (0..CLASSES).rev().find(|class| self.queues[*class].len() > self.started(*class)) {
                Some(lowest) if lowest >= class.max(FIRST_DROPPABLE) => {
                    self.remove(lowest, self.started(lowest));
                    self.dropped += 1;
                }
                _ if class >= FIRST_DROPPABLE => {
                    self.dropped += 1;
                    return Ok(());
                }
                _ => return Err(OutboxFull),
            }
        }
        self.queues[class].push_back((message, bytes, now));
        self.bytes += bytes;
        self.weight += weight(bytes);
        Ok(())
    }

    /// Returns what to send next: at most `limit` bytes of the oldest message of the highest priority. Removes the message with its
    /// last chunk.
    pub fn pop(&mut self, limit: usize) -> Option<Chunk<M>> {
        let priority = self.next_priority()?;
        let class = priority as usize;
        let (message, bytes, _) = self.queues[class].front()?;
        let start = self.sent[class];
        let end = start.saturating_add(limit.max(1)).min(*bytes);
        let chunk = Chunk { message: message.clone(), priority, range: start..end, is_last: end == *bytes };
        if chunk.is_last {
            self.remove(class, 0);
            self.sent[class] = 0;
        } else {
            self.sent[class] = end;
        }
        Some(chunk)
    }

    /// Priority of the next message.
    pub fn next_priority(&self) -> Option<Priority> {
        Priority::ALL.into_iter().find(|priority| !self.queues[*priority as usize].is_empty())
    }

    /// The oldest message of a priority, and when it was queued.
    pub fn oldest(&self, priority: Priority) -> Option<(&M, Time)> {
        self.queues[priority as usize].front().map(|(message, _, since)| (message, *since))
    }

    /// What waits, and for how long.
    pub fn stats(&self, now: Time) -> OutboxStats {
        let oldest = Priority::ALL.into_iter().filter_map(|priority| self.oldest(priority)).map(|(_, since)| since).min();
        let age = oldest.map_or(Duration::ZERO, |since| now.since(since));
        OutboxStats { messages: self.len(), bytes: self.bytes, age, dropped: self.dropped }
    }

    /// Number of messages.
    pub fn len(&self) -> usize {
        self.queues.iter().map(VecDeque::len).sum()
    }

    /// Whether there are no messages.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes of all messages.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether more waits than the connection can send soon. Then [shorter messages](shortened) are sent where possible.
    pub fn is_backed_up(&self) -> bool {
        self.bytes >= EAGER_BACKLOG
    }

    /// Number of messages of a class that cannot be dropped, because their first chunk was sent.
    fn started(&self, class: usize) -> usize {
        usize::from(self.sent[class] > 0)
    }

    fn remove(&mut self, class: usize, index: usize) {
        if let Some((_, bytes, _)) = self.queues[class].remove(index) {
            self.bytes -= bytes;
            self.weight -= weight(bytes);
        }
    }
}

/// A shorter message for a peer whose outbox [is backed up](Outbox::is_backed_up): the header of a new block instead of the
/// block. The peer requests the body when it has room.
pub fn shortened(message: &Message) -> Option<Message> {
    match message {
        Message::NewBlock { block } => Some(Message::Headers { answer: false, headers: vec![block.header] }),
        Message::CompactBlock { answer: false, header, .. } => Some(Message::Headers { answer: false, headers: vec![*header] }),
        _ => None,
    }
}

/// The size that a message counts with.
fn weight(bytes: usize) -> usize {
    bytes.min(HEAVIEST)
}

/// The bandwidth that a node uses to send, to one peer or to all, with an optional limit. Over any second it stays below the limit
/// if messages are sent in chunks of at most [`Pacer::max_chunk`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Pacer {
    /// Bytes per second.
    limit: Option<u64>,
    /// When everything sent so far would have left at the limited rate.
    next_free: Time,
}

impl Pacer {
    /// Creates an unused pacer with a limit in bytes per second.
    pub fn new(limit: Option<u64>) -> Self {
        Self { limit, next_free: Time(0) }
    }

    /// Whether there is a limit.
    pub fn is_limited(&self) -> bool {
        self.limit.is_some()
    }

    /// When the next message of this priority may be sent. Less urgent messages leave a share of the burst to more urgent ones.
    pub fn ready(&self, priority: Priority) -> Time {
        let share = CLASSES as u32 - priority as u32;
        Time(self.next_free.0.saturating_sub((SEND_BURST * share / CLASSES as u32).as_micros() as u64))
    }

    /// Bytes that may be sent at once, if `total` also limits them.
    pub fn max_chunk(&self, total: Option<&Self>) -> usize {
        let lowest = self.limit.into_iter().chain(total.and_then(|total| total.limit)).min();
        lowest.map_or(SMALL_CHUNK, |limit| usize::try_from(limit / 32).unwrap_or(SMALL_CHUNK).clamp(MIN_CHUNK, SMALL_CHUNK))
    }

    /// Records that something was sent.
    pub fn spend(&mut self, bytes: usize, now: Time) {
        if let Some(limit) = self.limit {
            // A sixteenth is left for the burst and for one chunk.
            let micros = (bytes as u64).saturating_mul(16 * 1_000_000) / limit.saturating_mul(15).max(1);
            self.next_free = self.next_free.max(now) + Duration::from_micros(micros);
        }
    }
}

impl<M: Clone> Default for Outbox<M> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests;
