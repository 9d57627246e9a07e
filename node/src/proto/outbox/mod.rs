//! The outbox: messages that wait to be sent to one peer. Both drivers use it.
//!
//! Critical and high priority always go first. Normal and low priority share what is left by the
//! rule in [`LowShare`], which applies twice: each [`Outbox`] divides its link, and the [`Pacer`]
//! of the node's uplink divides that between the links that have messages of normal priority and
//! those that have only low ones.

mod pacer;

#[doc(hidden)]
pub use pacer::Pacer;

use super::limits::{
    EAGER_BACKLOG, OUTBOX_AGE, OUTBOX_BYTES, OUTBOX_MESSAGES, OUTBOX_SHARE, TINY_MESSAGE,
};
use super::{Priority, Time};
use crate::wire::Message;
use pacer::LowShare;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

/// The outbox is full, and nothing in it may be dropped. The connection has to be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the outbox of the peer is full")]
pub struct OutboxFull;

/// The number of priorities. A *class* is a priority as an index, with the most urgent one first.
const CLASSES: usize = Priority::ALL.len();
/// The index of the most urgent priority whose messages may be dropped.
const FIRST_DROPPABLE: usize = Priority::Normal as usize;
/// The most bytes that one message counts toward the outbox's size limit: three quarters of it. A
/// larger message therefore still fits, but only one at a time, and leaves room for urgent ones.
const HEAVIEST: usize = OUTBOX_BYTES / 4 * 3;

/// A message in an outbox.
#[derive(Debug)]
struct Queued<M> {
    message: M,
    bytes: usize,
    is_block: bool,
    /// When the message was queued.
    since: Time,
}

/// What an outbox needs to know about a message to queue it.
#[derive(Clone, Copy)]
pub(crate) struct Envelope {
    pub(crate) bytes: usize,
    pub(crate) priority: Priority,
    /// Whether the message is a requested block. The node limits those itself, by the
    /// [backlog](Backlog::block_bytes) that its driver reports.
    pub(crate) is_block: bool,
}

impl Envelope {
    /// Describes a message other than a requested block.
    pub(crate) const fn new(bytes: usize, priority: Priority) -> Self {
        Self { bytes, priority, is_block: false }
    }

    pub(crate) const fn of(message: &Message, bytes: usize, priority: Priority) -> Self {
        Self { bytes, priority, is_block: matches!(message, Message::Block { .. }) }
    }
}

/// An outbox's choice of which priority queue to send from next.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Turn {
    /// The priority of the message that is sent next.
    priority: Priority,
    /// The priority to pass to [`Pacer::ready`]. A low-priority message that is using its
    /// guaranteed share of a link is paced as normal priority, because the messages behind it would
    /// otherwise have to wait for heavy traffic on other links.
    pub(crate) paced_as: Priority,
}

/// A part of a queued message that is sent in one piece.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk<M> {
    /// The message that the chunk is part of.
    pub message: M,
    /// The priority of the chunk's message.
    pub priority: Priority,
    /// The byte range of the message to send now.
    pub range: Range<usize>,
    /// Whether the message is complete with this chunk.
    pub is_last: bool,
}

impl<M> Chunk<M> {
    /// Returns whether the chunk covers its whole message.
    pub(crate) fn is_whole(&self) -> bool {
        self.range.start == 0 && self.is_last
    }
}

/// Statistics of the messages queued in an outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboxStats {
    /// The number of queued messages.
    pub messages: usize,
    /// The total size of the queued messages in bytes.
    pub bytes: usize,
    /// How long the oldest queued message has waited.
    #[serde(default)]
    pub age: Duration,
    /// Messages dropped since the connection was made.
    #[serde(default)]
    pub dropped: u64,
}

/// What a connection's outbox is holding back, which a driver
/// [reports](super::NodeBehavior::on_backlog) to its node. The default means that nothing waits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Backlog {
    /// Bytes of the waiting messages of [low priority](Priority::Low).
    pub bytes: usize,
    /// Whether the queued messages are waiting for the link or the peer, rather than for the uplink
    /// that all connections share.
    pub is_link_full: bool,
    /// Whether the outbox holds a request of any priority for headers, blocks, state, transactions
    /// or published messages.
    pub has_request: bool,
    /// Bytes of the requested blocks that haven't been sent completely.
    pub block_bytes: usize,
}

/// A bounded queue of messages of type `M` (encoded bytes in `net`, shared messages in `sim`),
/// ordered by priority.
///
/// The limits are [`OUTBOX_MESSAGES`] and [`OUTBOX_BYTES`]. A message above 12 MiB counts as 12
/// MiB. When a limit is exceeded, the oldest message of the lowest priority is dropped, which may
/// be the new one. Messages that have waited for [`OUTBOX_AGE`] are dropped too. Messages of
/// critical and high priority are never dropped. If there is no room for one, the result is
/// [`OutboxFull`].
///
/// Large messages are sent in [chunks](Chunk). More urgent messages are sent between them.
///
/// Critical and high priority always go first. While messages of both normal and low priority wait,
/// low priority gets an eighth of the bytes, so those two may overtake each other.
///
/// Pushing and popping take constant time.
#[derive(Debug)]
pub struct Outbox<M> {
    /// One queue for each priority, with the oldest message first.
    queues: [VecDeque<Queued<M>>; CLASSES],
    /// Bytes of the first message of each queue that were sent already.
    sent: [usize; CLASSES],
    bytes: usize,
    /// The queued bytes that count toward the size limit, with each message capped at [`HEAVIEST`].
    weight: usize,
    dropped: u64,
    low_share: LowShare,
    /// Whether the rest of the first low-priority message has already been charged to the uplink's
    /// rate limit.
    is_prepaid: bool,
    /// Bytes of the messages of low priority.
    low_bytes: usize,
    /// Bytes of the requested blocks.
    block_bytes: usize,
    /// For each priority, the number of messages that must be sent before its queue holds no more
    /// requests.
    up_to_request: [usize; CLASSES],
}

impl<M: Clone> Outbox<M> {
    /// Creates an empty outbox.
    pub fn new() -> Self {
        Self {
            queues: Default::default(),
            sent: [0; CLASSES],
            bytes: 0,
            weight: 0,
            dropped: 0,
            low_share: LowShare::default(),
            is_prepaid: false,
            low_bytes: 0,
            block_bytes: 0,
            up_to_request: [0; CLASSES],
        }
    }

    /// Queues a message of `bytes`. Drops messages of low priority that are too old, or if there is
    /// no room.
    ///
    /// # Errors
    /// [`OutboxFull`] if neither this message nor any other may be dropped. The message was not
    /// queued.
    pub fn push(
        &mut self,
        message: M,
        bytes: usize,
        priority: Priority,
        now: Time,
    ) -> Result<(), OutboxFull> {
        self.push_and_report(message, Envelope::new(bytes, priority), now, &mut |_| {})
    }

    /// Queues a message like [`Outbox::push`], and passes each dropped message to `on_dropped`,
    /// which may be the new one.
    pub(crate) fn push_and_report(
        &mut self,
        message: M,
        envelope: Envelope,
        now: Time,
        on_dropped: &mut dyn FnMut(M),
    ) -> Result<(), OutboxFull> {
        self.drop_expired(now, on_dropped);

        // A queued message makes room only if it may be dropped, and is no more urgent than the new
        // one.
        let class = envelope.priority as usize;
        while !self.has_room(envelope.bytes) {
            match self.least_urgent_waiting() {
                Some(lowest) if lowest >= class.max(FIRST_DROPPABLE) => {
                    self.drop_oldest(lowest, on_dropped)
                }
                _ => return self.refuse(message, envelope.priority, on_dropped),
            }
        }

        self.push_unbounded(message, envelope, now);
        Ok(())
    }

    /// Queues a message like [`Outbox::push_and_report`], while the node's outboxes together hold
    /// too much. Besides requested blocks, this outbox then grows only up to [`OUTBOX_SHARE`].
    ///
    /// Only messages of low priority make room, so a slow peer loses no block that it has
    /// requested.
    pub(crate) fn push_within_share(
        &mut self,
        message: M,
        envelope: Envelope,
        now: Time,
        on_dropped: &mut dyn FnMut(M),
    ) -> Result<(), OutboxFull> {
        let is_limited = !envelope.is_block && envelope.bytes > TINY_MESSAGE;
        let low = Priority::Low as usize;
        while is_limited && self.bytes - self.block_bytes + envelope.bytes > OUTBOX_SHARE {
            if self.least_urgent_waiting() != Some(low) {
                return self.refuse(message, envelope.priority, on_dropped);
            }
            self.drop_oldest(low, on_dropped);
        }
        self.push_and_report(message, envelope, now, on_dropped)
    }

    /// Drops a new message for which there is no room, or fails if it is too urgent for that.
    fn refuse(
        &mut self,
        message: M,
        priority: Priority,
        on_dropped: &mut dyn FnMut(M),
    ) -> Result<(), OutboxFull> {
        if (priority as usize) < FIRST_DROPPABLE {
            return Err(OutboxFull);
        }
        self.count_dropped(message, on_dropped);
        Ok(())
    }

    /// Drops the droppable messages that have waited for [`OUTBOX_AGE`].
    fn drop_expired(&mut self, now: Time, on_dropped: &mut dyn FnMut(M)) {
        for class in FIRST_DROPPABLE..CLASSES {
            while let Some(oldest) = self.queues[class].get(self.started(class))
                && now.since(oldest.since) >= OUTBOX_AGE
            {
                self.drop_oldest(class, on_dropped);
            }
        }
    }

    /// Returns the index of the least urgent priority that has a message whose sending hasn't
    /// begun.
    fn least_urgent_waiting(&self) -> Option<usize> {
        (0..CLASSES).rev().find(|class| self.queues[*class].len() > self.started(*class))
    }

    /// Returns whether a message of `bytes` fits without dropping another.
    pub(crate) fn has_room(&self, bytes: usize) -> bool {
        self.len() < OUTBOX_MESSAGES && self.weight + weight(bytes) <= OUTBOX_BYTES
    }

    /// Queues a message regardless of the limits, and drops nothing.
    pub(crate) fn push_unbounded(&mut self, message: M, envelope: Envelope, now: Time) {
        let Envelope { bytes, priority, is_block } = envelope;
        self.queues[priority as usize].push_back(Queued { message, bytes, is_block, since: now });
        self.bytes += bytes;
        self.weight += weight(bytes);
        if priority == Priority::Low {
            self.low_bytes += bytes;
        }
        if is_block {
            self.block_bytes += bytes;
        }
    }

    /// Notes that the newest message of this priority is a [request](is_request).
    pub(crate) fn mark_request(&mut self, priority: Priority) {
        self.up_to_request[priority as usize] = self.queues[priority as usize].len();
    }

    /// Summarizes what is queued, for the driver's report to the node. `is_link_full` says whether
    /// the link, rather than the uplink, is the bottleneck.
    pub(crate) fn backlog(&self, is_link_full: bool) -> Backlog {
        let bytes = self.low_bytes - self.sent[Priority::Low as usize];
        Backlog {
            bytes,
            is_link_full: is_link_full && bytes > 0,
            has_request: self.up_to_request != [0; CLASSES],
            block_bytes: self.block_bytes,
        }
    }

    /// Returns what to send next: at most `limit` bytes of the oldest message of the [next
    /// priority](Outbox::next_priority). Removes the message with its last chunk.
    pub fn pop(&mut self, limit: usize) -> Option<Chunk<M>> {
        self.pop_from(self.next_priority()?, limit)
    }

    /// Returns at most `limit` bytes of the message whose turn it is, and charges them to `uplink`,
    /// which all links of the node share.
    pub(crate) fn pop_turn(
        &mut self,
        turn: Turn,
        limit: usize,
        now: Time,
        uplink: Option<&mut Pacer>,
    ) -> Option<Chunk<M>> {
        let size = self.queues[turn.priority as usize].front()?.bytes;
        let chunk = self.pop_from(turn.priority, limit)?;
        let Some(uplink) = uplink else { return Some(chunk) };

        uplink.spend(chunk.range.len(), now);
        match turn.paced_as {
            Priority::Normal => uplink.low_share.earn(chunk.range.len(), uplink.burst_bytes()),
            // The whole message is charged at once, and then finishes at the pace of normal
            // priority. If all links trickled out their frames through an eighth of the uplink, the
            // receivers would time out.
            Priority::Low if uplink.low_share.is_due() => {
                uplink.low_share.charge(size - chunk.range.start);
                self.is_prepaid = !chunk.is_last;
            }
            _ => {}
        }
        Some(chunk)
    }

    fn pop_from(&mut self, priority: Priority, limit: usize) -> Option<Chunk<M>> {
        let class = priority as usize;
        let Queued { message, bytes, .. } = self.queues[class].front()?;
        let start = self.sent[class];
        let end = start.saturating_add(limit.max(1)).min(*bytes);
        let chunk =
            Chunk { message: message.clone(), priority, range: start..end, is_last: end == *bytes };
        if chunk.is_last {
            self.remove(class, 0);
            self.sent[class] = 0;
        } else {
            self.sent[class] = end;
        }

        match priority {
            Priority::Critical | Priority::High => {}
            Priority::Normal => self.low_share.earn(chunk.range.len(), 0),
            Priority::Low => {
                self.low_share.charge(chunk.range.len());
                if chunk.is_last {
                    self.is_prepaid = false;
                }
            }
        }
        Some(chunk)
    }

    /// Returns the priority of the next message to send: the highest that is queued, or low
    /// priority when its share is due.
    pub(crate) fn next_priority(&self) -> Option<Priority> {
        self.next_turn(|_| false).map(|turn| turn.priority)
    }

    /// Chooses what to send next. `is_held` says whether the oldest message of a priority has to
    /// wait for something else. Such a message holds up the less urgent ones too, except those of
    /// low priority.
    pub(crate) fn next_turn(&self, is_held: impl Fn(Priority) -> bool) -> Option<Turn> {
        let highest = Priority::ALL
            .into_iter()
            .find(|priority| !self.queues[*priority as usize].is_empty())?;
        let can_send_low =
            !self.queues[Priority::Low as usize].is_empty() && !is_held(Priority::Low);

        if highest == Priority::Low || is_held(highest) {
            let paced_as = if self.is_prepaid { Priority::Normal } else { Priority::Low };
            return can_send_low.then_some(Turn { priority: Priority::Low, paced_as });
        }

        let yields_to_low = highest == Priority::Normal && can_send_low && self.low_share.is_due();
        let priority = if yields_to_low { Priority::Low } else { highest };
        Some(Turn { priority, paced_as: highest })
    }

    /// Returns the oldest queued message of a priority, and when it was queued.
    pub(crate) fn oldest(&self, priority: Priority) -> Option<(&M, Time)> {
        self.queues[priority as usize].front().map(|queued| (&queued.message, queued.since))
    }

    /// Returns how much is queued, how long the oldest message has waited, and how many were
    /// dropped.
    pub(crate) fn stats(&self, now: Time) -> OutboxStats {
        let oldest = Priority::ALL
            .into_iter()
            .filter_map(|priority| self.oldest(priority))
            .map(|(_, since)| since)
            .min();
        let age = oldest.map_or(Duration::ZERO, |since| now.since(since));
        OutboxStats { messages: self.len(), bytes: self.bytes, age, dropped: self.dropped }
    }

    /// Returns the number of queued messages.
    pub fn len(&self) -> usize {
        self.queues.iter().map(VecDeque::len).sum()
    }

    /// Returns whether no messages are queued.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the total size of the queued messages in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns whether more is queued than the connection can send soon. [Shorter
    /// messages](shortened) are then sent where possible.
    pub(crate) fn is_backed_up(&self) -> bool {
        self.bytes >= EAGER_BACKLOG
    }

    /// Returns how many messages of priority `class` can't be dropped because their first chunk has
    /// been sent: 0 or 1.
    fn started(&self, class: usize) -> usize {
        usize::from(self.sent[class] > 0)
    }

    /// Drops the oldest message in the queue for priority `class`, skipping one that is already
    /// partly sent.
    fn drop_oldest(&mut self, class: usize, on_dropped: &mut dyn FnMut(M)) {
        if let Some(message) = self.remove(class, self.started(class)) {
            self.count_dropped(message, on_dropped);
        }
    }

    fn count_dropped(&mut self, message: M, on_dropped: &mut dyn FnMut(M)) {
        self.dropped += 1;
        on_dropped(message);
    }

    fn remove(&mut self, class: usize, index: usize) -> Option<M> {
        let Queued { message, bytes, is_block, .. } = self.queues[class].remove(index)?;
        self.bytes -= bytes;
        self.weight -= weight(bytes);
        if class == Priority::Low as usize {
            self.low_bytes -= bytes;
        }
        if is_block {
            self.block_bytes -= bytes;
        }
        if index < self.up_to_request[class] {
            self.up_to_request[class] -= 1;
        }
        Some(message)
    }
}

/// Returns a shorter replacement for a message, if there is one: the header of a new block instead
/// of the block.
///
/// Drivers send it to a peer whose outbox is backed up. The peer requests
/// the body when it has room.
pub fn shortened(message: &Message) -> Option<Message> {
    match message {
        Message::NewBlock { block } => {
            Some(Message::Headers { answer: false, headers: vec![block.header] })
        }
        Message::CompactBlock { answer: false, header, .. } => {
            Some(Message::Headers { answer: false, headers: vec![*header] })
        }
        _ => None,
    }
}

/// Returns whether a driver [reports](super::NodeBehavior::on_dropped) the message if an outbox
/// drops it. Other dropped messages are requested again after a timeout, so blocks don't have to be
/// kept in memory just to be reported.
pub(crate) fn is_reported(message: &Message, priority: Priority) -> bool {
    priority == Priority::Low || is_request(message)
}

/// Returns whether `message` is a request, which the peer would be blamed for not answering.
pub(crate) fn is_request(message: &Message) -> bool {
    message.kind().is_request() || matches!(message, Message::GetPublished { .. })
}

/// Returns how much a message of `bytes` counts toward the outbox's size limit.
fn weight(bytes: usize) -> usize {
    bytes.min(HEAVIEST)
}

impl<M: Clone> Default for Outbox<M> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests;
