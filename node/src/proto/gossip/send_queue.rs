//! Chooses what a limited uplink sends, as late as possible.
//!
//! A new item waits here with the peers that are to get it. Whenever the uplink has room, the item
//! that has been sent least often goes to one more of them. Meanwhile, those peers pass it on, and
//! their announcements cancel the other copies. So a full uplink sends each item about once, and an
//! idle one sends it to all.
//!
//! Two kinds of copy are mandatory, or *needed*, and go first: the first one of an own item, and an
//! answer to a request. The others are *optional*: they expire, and their peers get a late
//! announcement instead. An id counts as a copy, since it invites a request.

use super::{Deliveries, Form, Gossip, Item, Route};
use crate::chain::Hash256;
use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::limits::{
    LATE_ANNOUNCEMENT, LONGEST_FETCH, PUBLICATIONS, SEEN_IDS, UPLINK_QUEUE,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::limits::MAX_PIECES;
use rand::RngExt;
use std::cmp::Reverse;
use std::collections::VecDeque;
use std::time::Duration;

/// The lifetime of an item's optional copies, as a multiple of the upload time of its whole
/// message. That lets the number of its holders double a few times.
const LIFETIME_UPLOADS: u32 = 4;
/// The number of announcements of an item that are sent in the time that it takes to upload the
/// item once. Many of the peers that get one are already receiving the item from elsewhere.
const IDS_PER_UPLOAD: u32 = 3;
/// The number of waiting items up to which a new published message goes to the nearest peers first.
const FEW_ITEMS: usize = 3;

/// The divisor that guarantees mandatory sends (first copies of own items, and answers to requests)
/// 1/N of the uplink even if it is always full, as when a peer keeps requesting transactions.
const NEEDED_PARTS: u32 = 4;
/// The limit on the answers queued for one peer, measured in upload time. Further ones go to its
/// outbox, where they don't delay answers to other peers.
const ANSWERS_PER_PEER: Duration = Duration::from_secs(1);
/// The upload time of the queued mandatory sends from which the node counts as behind.
const LONG_BACKLOG: Duration = Duration::from_secs(1);
/// The bytes of answers that may always be queued for one peer, if the rate is only measured.
const LEAST_ANSWER_BYTES: usize = 128 << 10;

/// The peers that may still need an item, each with its route. The last entry is served first.
pub(super) type Receivers = Vec<(ConnectionId, Route)>;

#[derive(Default)]
pub(super) struct SendQueue {
    /// The mandatory sends: the first copies of items that originated here, then answers to
    /// requests, each oldest first.
    needed: VecDeque<Needed>,
    /// When the mandatory send at the front of the queue began to wait for its turn.
    turn_since: Time,
    /// The items with optional copies left to send, in order of arrival, which breaks ties between
    /// items that have been sent equally often.
    optional: Vec<Optional>,
    /// The number of items that the node has queued for spreading so far. The pieces of a message
    /// count as one, as they do in the cache.
    items: usize,
}

/// A queued copy of an item that this node must send, because no other node will.
struct Needed {
    item: Item,
    /// The value of [`SendQueue::items`] when the copy was queued, which tells how many newer items
    /// have followed.
    number: usize,
    reason: Reason,
}

enum Reason {
    /// The first copy of an item that originated here, with the peers that are to get the item.
    FirstCopy(Receivers),
    Request(ConnectionId),
}

/// A queued item whose remaining copies are optional, because other nodes have it too.
struct Optional {
    item: Item,
    to: Receivers,
    /// The number of optional copies of the item that have been sent.
    sent: usize,
    /// The earliest time for the item's next copy, which is when the earlier ones would have left
    /// the uplink.
    next_copy: Time,
    expires: Time,
}

impl Optional {
    fn is_due(&self, cx: &Context) -> bool {
        self.next_copy <= cx.now || cx.uplink.wants_extra_copy()
    }
}

impl SendQueue {
    /// Queues a mandatory send. The first copy of an item that originated here goes before all
    /// answers to requests, and an answer goes last.
    fn add_needed(&mut self, item: Item, reason: Reason, now: Time) {
        if self.needed.is_empty() {
            self.turn_since = now;
        }

        let mut position = self.needed.len();
        if matches!(reason, Reason::FirstCopy(_)) {
            let from_back = self.needed.iter().rev();
            position -=
                from_back.take_while(|needed| matches!(needed.reason, Reason::Request(_))).count();
        }
        self.needed.insert(position, Needed { item, number: self.items, reason });
    }

    /// Returns whether so many newer items have been queued after the next mandatory send that it
    /// must go out now.
    fn is_next_crowded_out(&self, feed: Feed) -> bool {
        self.needed.front().is_some_and(|next| self.items - next.number >= feed.most_newer_items())
    }

    /// Returns the total size of the answers that are queued for a peer.
    fn answer_bytes(&self, to: ConnectionId) -> usize {
        let is_for_peer =
            |needed: &&Needed| matches!(needed.reason, Reason::Request(other) if other == to);
        self.needed.iter().filter(is_for_peer).map(|answer| answer.item.bytes).sum()
    }

    /// Returns when the next mandatory send (the first copy of an item that originated here, or an
    /// answer to a request) is due even if the uplink is full, or [`Time::MAX`] if none is queued.
    fn overdue_at(&self, cx: &Context) -> Time {
        let Some(next) = self.needed.front() else { return Time::MAX };
        self.turn_since + cx.uplink.time_for(next.item.bytes) * NEEDED_PARTS
    }

    /// Returns whether the mandatory sends alone would keep the uplink busy for long.
    pub(super) fn is_behind(&self, cx: &Context) -> bool {
        let bytes = self.needed.iter().map(|needed| needed.item.bytes).sum();
        cx.uplink.time_for(bytes) > LONG_BACKLOG
    }

    pub(super) fn sizes(&self, feed: Feed) -> [(&'static str, usize, usize); 2] {
        [
            ("needed copies in the send queue", self.needed.len(), 2 * feed.most_needed()),
            ("optional items in the send queue", self.optional.len(), feed.backlog()),
        ]
    }
}

impl Gossip {
    pub(in crate::proto) fn has_queued(&self) -> bool {
        !self.queue.needed.is_empty() || !self.queue.optional.is_empty()
    }

    /// Queues a new item for sending to each of the peers in `to`. That may push older items out of
    /// the queue and into `deliveries`.
    pub(super) fn enqueue(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        item: Item,
        mut to: Receivers,
        deliveries: &mut Deliveries,
    ) {
        // The order starts at a random peer, because one that always got the first copy would have
        // to pass on everything.
        if to.len() > 1 {
            let first = cx.rng.random_range(0..to.len());
            to.rotate_left(first);
        }

        // The nearest peer is the soonest to pass a message on, which adds its uplink to the work.
        // With many items waiting, it matters more that all peers get some to pass on.
        let is_quiet = self.queue.optional.len() <= FEW_ITEMS;
        if self.feed == Feed::Published && !item.is_own && is_quiet {
            to.sort_by_key(|(to, _)| Reverse(peers.get(to).and_then(|peer| peer.path.idle_trip)));
        }

        self.queue.items += usize::from(item.form != Form::LaterPiece);
        if item.is_own {
            self.queue.add_needed(item, Reason::FirstCopy(to), cx.now);
        } else {
            self.add_optional(cx, peers, item, to, Time(0));
        }

        while self.queue.is_next_crowded_out(self.feed) {
            self.choose_needed(cx, peers, deliveries);
        }
        cx.timers.set(cx.now, Timer::SendQueued);
    }

    /// Queues an item that a peer has requested. Returns `false` if the caller has to send it
    /// itself, because the uplink has no limit or too much is queued.
    ///
    /// In the peers' outboxes, long answers would share the uplink and all arrive late. This queue
    /// sends them one by one, so the first arrives early and starts to spread.
    pub(in crate::proto) fn enqueue_answer(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        item: Item,
        to: ConnectionId,
    ) -> bool {
        if cx.uplink.rate().is_none()
            || peers.bypasses_uplink(cx, &to)
            || self.queue.needed.len() >= self.feed.most_needed()
        {
            return false;
        }
        // A measured rate may be too low, and what bypasses this queue then jams the uplink.
        let least = if cx.uplink.is_measured() { LEAST_ANSWER_BYTES } else { 0 };
        if self.queue.answer_bytes(to) >= cx.uplink.bytes_in(ANSWERS_PER_PEER).max(least).max(1) {
            return false;
        }

        self.queue.add_needed(item, Reason::Request(to), cx.now);
        cx.timers.set(cx.now, Timer::SendQueued);
        true
    }

    fn add_optional(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        item: Item,
        to: Receivers,
        next_copy: Time,
    ) {
        if to.is_empty() || self.queue.optional.len() >= self.feed.backlog() {
            return self.announce_late(cx, peers, item);
        }

        // An own item stays queued for longer before it is announced. Peers that learned of it
        // before it has spread would all fetch it here.
        let delay = if item.is_own { LATE_ANNOUNCEMENT } else { self.prompt_interval(cx, peers) };
        let lifetime = delay + cx.uplink.time_for(item.whole_bytes) * LIFETIME_UPLOADS;
        let expires = cx.now + lifetime.min(LONGEST_FETCH);
        self.queue.optional.push(Optional { item, to, sent: 0, next_copy, expires });
    }

    /// Adds the next mandatory send (the first copy of an own item, or an answer to a request) to
    /// `deliveries`. Returns its size in bytes, or `None` if there is none.
    pub(in crate::proto) fn choose_needed(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        deliveries: &mut Deliveries,
    ) -> Option<usize> {
        // The next copy's wait begins when this one leaves, or when this one became overdue if that
        // was earlier.
        self.queue.turn_since = self.queue.overdue_at(cx).min(cx.now);
        let Needed { item, reason, .. } = self.queue.needed.pop_front()?;
        let mut to = match reason {
            Reason::FirstCopy(to) => to,
            Reason::Request(connection) => {
                deliveries.answers.push((connection, item.id));
                return Some(item.bytes);
            }
        };

        // The first copy leaves in full even if it is large. No peer can have the item, and an id
        // would leave room that its answer is going to need.
        let first = self.inventory.take_receiver(peers, &item.id, &mut to);
        let bytes = match first {
            Some((connection, _)) => deliveries.add(item, connection, Route::InFull),
            None => 0,
        };
        self.add_optional(cx, peers, item, to, next_copy(cx, item, Route::InFull, Time(0)));
        Some(bytes)
    }

    /// Adds the mandatory sends that have waited too long for uplink capacity to `deliveries`.
    pub(in crate::proto) fn choose_overdue(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        deliveries: &mut Deliveries,
    ) {
        while self.queue.overdue_at(cx) <= cx.now {
            self.choose_needed(cx, peers, deliveries);
        }
    }

    /// Returns the lowest number of optional copies sent for any queued item whose next copy is
    /// due.
    pub(in crate::proto) fn fewest_copies(&self, cx: &Context) -> Option<usize> {
        let due = self
            .queue
            .optional
            .iter()
            .filter(|optional| !optional.to.is_empty() && optional.is_due(cx));
        due.map(|optional| optional.sent).min()
    }

    /// Adds to `deliveries` one more copy of each queued item that has been sent `copies` times,
    /// oldest first, while there is `room`.
    pub(in crate::proto) fn choose_optional(
        &mut self,
        cx: &Context,
        peers: &Peers,
        copies: usize,
        room: &mut usize,
        deliveries: &mut Deliveries,
    ) {
        for optional in &mut self.queue.optional {
            if *room == 0 {
                return;
            }
            if optional.sent != copies || !optional.is_due(cx) {
                continue;
            }
            let receiver = self.inventory.take_receiver(peers, &optional.item.id, &mut optional.to);
            let Some((connection, route)) = receiver else { continue };

            let bytes = deliveries.add(optional.item, connection, route);
            *room = room.saturating_sub(bytes);
            optional.sent += 1;
            optional.next_copy = next_copy(cx, optional.item, route, optional.next_copy);
        }
    }

    /// Removes the queued items that have gone to all of their peers or have expired, and schedules
    /// delayed announcements of their ids. Sets the send timer for the remaining items.
    pub(in crate::proto) fn expire_queued(&mut self, cx: &mut Context, peers: &Peers) {
        let mut optional = std::mem::take(&mut self.queue.optional);
        optional.retain(|optional| {
            let has_ended = optional.to.is_empty() || optional.expires <= cx.now;
            if has_ended {
                self.announce_late(cx, peers, optional.item);
            }
            !has_ended
        });

        // Only future times need the timer. An optional copy that is already due waits for room.
        let has_queued = !optional.is_empty() || !self.queue.needed.is_empty();
        let times = optional.iter().flat_map(|optional| [optional.next_copy, optional.expires]);
        if let Some(next) = times
            .chain([self.queue.overdue_at(cx)])
            .chain(has_queued.then(|| cx.uplink.next_room(cx.now)))
            .filter(|time| cx.now < *time && *time < Time::MAX)
            .min()
        {
            cx.timers.set(next, Timer::SendQueued);
        }
        self.queue.optional = optional;
    }
}

impl super::Inventory {
    /// Removes the next peer that still lacks an item from `to`, and counts it as a holder.
    fn take_receiver(
        &mut self,
        peers: &Peers,
        id: &Hash256,
        to: &mut Receivers,
    ) -> Option<(ConnectionId, Route)> {
        let mut holders = self.holders(id);
        while let Some((connection, route)) = to.pop() {
            if !peers.get(&connection).is_some_and(Peer::is_ready) {
                continue;
            }
            let lacked_item = match &mut holders {
                Some(holders) => holders.add(connection),
                // The inventory has forgotten the item, and with it who has it.
                None => true,
            };
            if lacked_item {
                return Some((connection, route));
            }
        }
        None
    }
}

impl Feed {
    /// Returns the number of newer items after which a mandatory send goes to its peer's outbox
    /// even if the uplink is full, so that it leaves before the node forgets the item.
    fn most_newer_items(self) -> usize {
        match self {
            Self::Transactions => SEEN_IDS / 2,
            Self::Published => PUBLICATIONS / 2,
        }
    }

    /// Returns the number of queued mandatory sends from which answers bypass the queue.
    fn most_needed(self) -> usize {
        match self {
            Self::Transactions => self.most_newer_items(),
            Self::Published => self.most_newer_items() * MAX_PIECES,
        }
    }
}

/// Returns when an item may be sent to the next peer, given that the previous copy was `due`.
/// Several copies leave together if they fit into the uplink's queue.
fn next_copy(cx: &Context, item: Item, route: Route, due: Time) -> Time {
    let earliest = Time(cx.now.0.saturating_sub(UPLINK_QUEUE.as_micros() as u64));
    let upload = cx.uplink.time_for(item.bytes);
    due.max(earliest) + if route == Route::InFull { upload } else { upload / IDS_PER_UPLOAD }
}
