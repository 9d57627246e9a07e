//! One direction of a connection: the messages that wait, and how they travel.
//!
//! TCP's congestion control isn't modeled. A connection runs at full speed from its first byte, and
//! packet loss delays messages without lowering that speed.

use crate::link::{DATAGRAM_QUEUE, LinkConditions, Packets, Shaper};
use crate::proto::{
    Backlog, ConnectionId, DisconnectReason, Envelope, Event, Outbox, OutboxFull, OutboxStats,
    Pacer, Priority, Time, is_request,
};
use crate::wire::Message;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Bytes of the third message of Noise XX: a key, an identity, a signature, two tags.
const LAST_HANDSHAKE_BYTES: usize = 180;

#[derive(Clone)]
pub(super) enum Payload {
    /// A message, or its last chunk, with the size of its whole frame and how many bytes of it were
    /// sent before in other chunks.
    Message { message: Arc<Message>, bytes: u32, before: u32, priority: Priority },
    /// A chunk of a message, except the last, with its size and the message's priority.
    Chunk { bytes: u32, priority: Priority },
    /// The dialer's last message of the transport's handshake.
    LastHandshake,
    /// The end of the connection. Boxed, because most payload is messages.
    End(Box<DisconnectReason>),
}

impl Payload {
    pub(super) fn message(message: &Arc<Message>, bytes: usize, priority: Priority) -> Self {
        Self::Message { message: Arc::clone(message), bytes: clamped(bytes), before: 0, priority }
    }

    pub(super) fn chunk(bytes: usize, priority: Priority) -> Self {
        Self::Chunk { bytes: clamped(bytes), priority }
    }

    /// Returns the payload's size on the wire in bytes.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Message { bytes, .. } | Self::Chunk { bytes, .. } => *bytes as usize,
            Self::LastHandshake => LAST_HANDSHAKE_BYTES,
            Self::End(_) => 0,
        }
    }

    /// Returns the number of bytes that arrive with this payload, without those that earlier chunks
    /// carried.
    pub(super) fn arriving(&self) -> usize {
        let before = if let Self::Message { before, .. } = self { *before as usize } else { 0 };
        self.bytes().saturating_sub(before)
    }

    /// Returns the payload's priority. All chunks of a message have the same one, so they stay in
    /// order.
    pub(super) fn priority(&self) -> Priority {
        match self {
            Self::Message { priority, .. } | Self::Chunk { priority, .. } => *priority,
            Self::LastHandshake => Priority::Critical,
            Self::End(_) => Priority::Low,
        }
    }

    /// Returns whether the payload is the end of a message that was sent in several chunks.
    pub(super) fn ends_transfer(&self) -> bool {
        matches!(self, Self::Message { before: 1.., .. })
    }
}

/// Converts a size to a `u32`, which takes half the memory. It saturates, which only a frame with
/// padding could cause.
fn clamped(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// A queue in which long messages wait for each other when a node uploads to one peer at a time.
/// Low-priority messages have a separate queue, so that they get their share of bandwidth during an
/// upload and never hold up a block.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lane {
    Main,
    Low,
}

impl Lane {
    pub(super) const ALL: [Self; 2] = [Self::Main, Self::Low];

    pub(super) fn of(priority: Priority) -> Self {
        if priority == Priority::Low { Self::Low } else { Self::Main }
    }
}

/// An array with one value for each upload queue; see [`Lane`].
pub(super) type Lanes<T> = [T; Lane::ALL.len()];

/// The next step of a simulated link: it delivers a payload, or is busy for a while.
pub(super) enum Sent {
    /// The link has sent a payload, which arrives at the given time.
    Arrives(Time, Payload),
    /// The link is busy until this time.
    Wait(Time),
}

/// One direction of a simulated connection: its outbox and its traffic shaper.
pub(super) struct SimLink {
    /// The queue of messages that wait for the link. It is created when one first has to wait,
    /// which never happens on most links.
    outbox: Option<Box<Outbox<Payload>>>,
    /// Whether the outbox holds any messages. With this flag, most messages can be sent without
    /// reading the outbox's memory.
    has_queued: bool,
    shaper: Shaper,
    /// A payload that is lost more than once, and those behind it, with their times of arrival. The
    /// link holds them back so that it can deliver them sooner if the packet loss ends.
    retransmitted: VecDeque<(Time, Payload)>,
    /// The rate limiter for the bandwidth that the sender uses for this peer.
    pacer: Pacer,
    /// The most bytes in one chunk over the sender's [line](super::line), if it has one.
    pub(super) line_chunk: Option<u32>,
    /// The reason with which the connection ends once the outbox is empty, if it is closing.
    end: Option<Box<DisconnectReason>>,
    has_sent_end: bool,
    /// Time of the next [`LinkFree`](super::queue::SimEvent::LinkFree) event.
    next_check: Option<Time>,
    last_sent: Time,
    /// Whether the next message waits for the uplink, which all links share.
    waits_for_uplink: bool,
    reported: Reported,
}

/// A link's backlog and statistics as they were last reported, to the node and in events.
#[derive(Default)]
struct Reported {
    backlog: Backlog,
    outbox: OutboxStats,
    packets: Packets,
}

impl SimLink {
    /// Creates a link with these conditions. `bandwidth` is the sender's limit for one peer, in
    /// bytes per second.
    pub(super) fn new(conditions: LinkConditions, bandwidth: Option<u64>, seed: u64) -> Self {
        Self {
            outbox: None,
            has_queued: false,
            shaper: Shaper::new(conditions, seed),
            retransmitted: VecDeque::new(),
            pacer: Pacer::new(bandwidth),
            line_chunk: None,
            end: None,
            has_sent_end: false,
            next_check: None,
            last_sent: Time(0),
            waits_for_uplink: false,
            reported: Reported::default(),
        }
    }

    pub(super) fn conditions(&self) -> LinkConditions {
        self.shaper.conditions
    }

    pub(super) fn set_conditions(&mut self, conditions: LinkConditions, now: Time) {
        let Some(latest) = self.shaper.change(conditions, now) else { return };
        for (arrives, _) in &mut self.retransmitted {
            *arrives = latest.min(*arrives);
        }
    }

    /// Sends a message without using the outbox, if nothing waits and the link is free. Returns
    /// when it arrives.
    pub(super) fn try_send_now(&mut self, payload: &Payload, now: Time) -> Option<Time> {
        let conditions = &self.shaper.conditions;
        let is_reliable = conditions.corrupt == 0 && conditions.loss == 0;
        let is_free = self.shaper.free() <= now && self.retransmitted.is_empty();
        let is_clear = !conditions.cut && is_reliable && is_free;
        let is_idle = !self.has_queued && self.end.is_none() && !self.has_sent_end;
        (is_clear && is_idle && payload.bytes() <= self.max_chunk(None))
            .then(|| self.shaper.transmit(now, payload.bytes()).arrives)
    }

    pub(super) fn is_cut(&self) -> bool {
        self.shaper.conditions.cut
    }

    /// Sends a datagram. Returns when its copies arrive. `uplink` limits what the sender sends to
    /// all peers together.
    pub(super) fn send_datagram(
        &mut self,
        bytes: usize,
        now: Time,
        uplink: Option<&mut Pacer>,
    ) -> [Option<Time>; 2] {
        let mut start = now.max(self.shaper.free()).max(self.pacer.ready(Priority::Normal));
        if let Some(uplink) = &uplink {
            start = start.max(uplink.ready(Priority::Normal));
        }
        if start.since(now) > DATAGRAM_QUEUE || self.has_sent_end {
            return [None; 2];
        }

        self.pacer.spend(bytes, now);
        if let Some(uplink) = uplink {
            uplink.spend(bytes, now);
        }
        self.shaper.transmit_datagram(start, bytes)
    }

    /// Returns the most bytes that the link sends in one chunk. A link without limits is free again
    /// immediately, so it needs no chunks.
    fn max_chunk(&self, uplink: Option<&Pacer>) -> usize {
        let over_line = self.line_chunk.map_or(usize::MAX, |bytes| bytes as usize);
        if uplink.is_some() || self.pacer.is_limited() || self.shaper.conditions.bandwidth.is_some()
        {
            self.pacer.max_chunk(uplink).min(over_line)
        } else {
            over_line
        }
    }

    /// Returns when the oldest multi-chunk message in this upload queue was queued, or `None` if
    /// there is none or the link is cut.
    pub(super) fn waiting_transfer(&self, lane: Lane, uplink: Option<&Pacer>) -> Option<Time> {
        let priorities = Priority::ALL.into_iter().filter(|priority| Lane::of(*priority) == lane);
        priorities.filter_map(|priority| self.waiting_chunks(priority, uplink)).min()
    }

    fn waiting_chunks(&self, priority: Priority, uplink: Option<&Pacer>) -> Option<Time> {
        let outbox = self.outbox.as_ref().filter(|_| !self.shaper.conditions.cut)?;
        let (payload, since) = outbox.oldest(priority)?;
        (payload.bytes() > self.max_chunk(uplink)).then_some(since)
    }

    /// Returns whether the link is congested: more is queued than it can send soon.
    pub(super) fn is_backed_up(&self) -> bool {
        self.outbox.as_ref().is_some_and(|outbox| outbox.is_backed_up())
    }

    /// Queues a message. After the end of the connection it is discarded. `on_dropped` gets the
    /// messages that the outbox drops.
    pub(super) fn push(
        &mut self,
        payload: Payload,
        priority: Priority,
        now: Time,
        on_dropped: &mut dyn FnMut(Payload),
    ) -> Result<(), OutboxFull> {
        if self.end.is_some() || self.has_sent_end {
            return Ok(());
        }
        let envelope = match &payload {
            Payload::Message { message, .. } => Envelope::of(message, payload.bytes(), priority),
            _ => Envelope::new(payload.bytes(), priority),
        };
        let outbox = self.outbox.get_or_insert_default();
        let is_request =
            matches!(&payload, Payload::Message { message, .. } if is_request(message));
        let result = outbox.push_and_report(payload, envelope, now, on_dropped);
        if is_request {
            outbox.mark_request(priority);
        }
        self.has_queued = !outbox.is_empty();
        result
    }

    /// Ends the connection: after all waiting messages, or immediately.
    pub(super) fn end(&mut self, reason: DisconnectReason, flush: bool) {
        if !self.has_sent_end {
            self.end = Some(Box::new(reason));
            if !flush {
                self.outbox = None;
                self.has_queued = false;
            }
        }
    }

    /// Whether the end of the connection was sent.
    pub(super) fn has_ended(&self) -> bool {
        self.has_sent_end && self.retransmitted.is_empty()
    }

    /// Returns the link's send backlog, if it has changed since the last call.
    pub(super) fn take_backlog(&mut self) -> Option<Backlog> {
        let backlog = self
            .outbox
            .as_ref()
            .map_or_else(Backlog::default, |outbox| outbox.backlog(!self.waits_for_uplink));
        (std::mem::replace(&mut self.reported.backlog, backlog) != backlog).then_some(backlog)
    }

    /// Returns events about changes in the link's outbox and packet loss since the last call.
    pub(super) fn take_events(
        &mut self,
        connection: ConnectionId,
        now: Time,
    ) -> impl Iterator<Item = Event> + use<> {
        let stats =
            self.outbox.as_ref().map_or_else(OutboxStats::default, |outbox| outbox.stats(now));
        let has_changed = std::mem::replace(&mut self.reported.outbox, stats) != stats;
        let outbox = has_changed.then_some(Event::Outbox { connection, stats });
        let packets = self.shaper.packets();
        let loss = (std::mem::replace(&mut self.reported.packets, packets) != packets)
            .then_some(Event::Loss { connection, sent: packets.sent, lost: packets.lost });
        outbox.into_iter().chain(loss)
    }

    /// Consumes the scheduled wake-up for when the link is free. Returns false if it isn't due,
    /// because another wake-up has replaced it.
    pub(super) fn start_check(&mut self, now: Time) -> bool {
        self.next_check.take_if(|at| *at <= now).is_some()
    }

    /// Sends the next message or chunk, or else reports when the link will be free. Returns `None`
    /// if nothing can be sent, a wake-up is already scheduled, or the link is cut.
    ///
    /// `uplink` limits what the sender sends to all peers together. `taken` marks the upload queues
    /// that other links are using, and long messages of those queues stay in the outbox.
    pub(super) fn next(
        &mut self,
        now: Time,
        mut uplink: Option<&mut Pacer>,
        taken: Lanes<bool>,
    ) -> Option<Sent> {
        let LinkConditions { latency, loss, .. } = self.shaper.conditions;
        loop {
            let gets_through = |(arrives, _): &mut (Time, Payload)| *arrives <= now + latency;
            if let Some((_, payload)) = self.retransmitted.pop_front_if(gets_through) {
                // The latency may have grown since the payload was sent.
                self.shaper.keep_behind(now + latency);
                return Some(Sent::Arrives(now + latency, payload));
            }

            match self.transmit_next(now, uplink.as_deref_mut(), taken) {
                Some(Sent::Arrives(arrives, payload))
                    if !self.retransmitted.is_empty()
                        || (loss > 0 && arrives > self.shaper.first_retransmission(now)) =>
                {
                    self.retransmitted.push_back((arrives, payload));
                }
                None => {
                    let (arrives, _) = self.retransmitted.front()?;
                    return self.wait_until(now + arrives.since(now + latency));
                }
                sent => return sent,
            }
        }
    }

    fn transmit_next(
        &mut self,
        now: Time,
        uplink: Option<&mut Pacer>,
        taken: Lanes<bool>,
    ) -> Option<Sent> {
        self.waits_for_uplink = false;
        if self.shaper.conditions.cut || (!self.has_queued && self.end.is_none()) {
            return None;
        }

        let is_held = |priority| {
            taken[Lane::of(priority) as usize]
                && self.waiting_chunks(priority, uplink.as_deref()).is_some()
        };
        let turn = self.outbox.as_ref().and_then(|outbox| outbox.next_turn(is_held));
        if self.has_queued && turn.is_none() {
            // Every queued message waits for its lane.
            return None;
        }

        // Without a turn, only the end of the connection is left to send.
        let priority = turn.map_or(Priority::Critical, |turn| turn.paced_as);
        let mut free = self.shaper.free().max(self.pacer.ready(priority));
        if let Some(uplink) = &uplink {
            // A link that has just sent waits a microsecond more, so that the others go first.
            let delay = Duration::from_micros(u64::from(self.last_sent == now));
            let uplink_free = uplink.ready(priority) + delay;
            self.waits_for_uplink = uplink_free > free;
            free = free.max(uplink_free);
        }
        if free > now {
            return self.wait_until(free);
        }

        let max_chunk = self.max_chunk(uplink.as_deref());
        let chunk =
            self.outbox.as_mut().and_then(|outbox| outbox.pop_turn(turn?, max_chunk, now, uplink));
        self.has_queued = self.outbox.as_ref().is_some_and(|outbox| !outbox.is_empty());
        let Some(chunk) = chunk else { return self.send_end(now) };

        let sent = self.shaper.transmit(now, chunk.range.len());
        self.last_sent = now;
        self.pacer.spend(chunk.range.len(), now);
        let payload = match chunk.message {
            _ if sent.corrupted => self.end_by_corruption(),
            _ if !chunk.is_last => Payload::chunk(chunk.range.len(), chunk.priority),
            Payload::Message { message, bytes, priority, .. } => {
                Payload::Message { message, bytes, priority, before: clamped(chunk.range.start) }
            }
            payload => payload,
        };
        Some(Sent::Arrives(sent.arrives, payload))
    }

    /// Asks to be woken at `free`, when the link is free again, unless a wake-up is already
    /// scheduled by then.
    fn wait_until(&mut self, free: Time) -> Option<Sent> {
        if self.next_check.is_some_and(|at| at <= free) {
            return None;
        }
        self.next_check = Some(free);
        Some(Sent::Wait(free))
    }

    /// Sends the end of the connection, which follows the last message.
    fn send_end(&mut self, now: Time) -> Option<Sent> {
        self.has_sent_end = true;
        let reason = self.end.take()?;
        Some(Sent::Arrives(self.shaper.transmit(now, 0).arrives, Payload::End(reason)))
    }

    /// Ends the link after a corrupted record, and returns what arrives in place of that record.
    /// The receiver cannot decrypt it, and closes the connection.
    fn end_by_corruption(&mut self) -> Payload {
        self.has_sent_end = true;
        self.end = None;
        self.outbox = None;
        self.has_queued = false;
        let reason = DisconnectReason::Encryption("a record could not be decrypted".to_owned());
        Payload::End(Box::new(reason))
    }
}
