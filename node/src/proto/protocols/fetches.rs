//! Fetches the published messages that peers have announced, or that their rate limits have turned away.
//!
//! A message is requested from one peer at a time. Each peer has a window of requests, and what doesn't fit waits for whichever of its
//! holders has room first. That steers the load away from slow links.

use crate::chain::Hash256;
use crate::proto::context::Context;
use crate::proto::limits::{PUBLICATIONS, PUBLISH_BURST, PUBLISH_RATE, PUBLISH_TIMEOUTS, PUSHED_DATA, SLOWEST_CONNECTION};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::util::{Rate, TokenBucket};
use crate::wire::Message;
use rand::RngExt;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const NEW_MESSAGES: Rate = Rate { burst: PUBLISH_BURST, count: PUBLISH_RATE, per: Duration::from_secs(1) };

/// How often timeouts and rate limits are checked while anything is missing.
const TICK: Duration = Duration::from_millis(100);
/// Round trips without an answer after which other peers are asked.
const TIMEOUT_TRIPS: u32 = 3;
/// This long after their timeout, requests count as lost, and make room for new ones.
const LOST_AFTER: Duration = Duration::from_secs(10);
/// With fewer requests, a link would be idle between two answers.
const SMALLEST_WINDOW: u64 = 2;
/// A window covers at most this round trip.
const LONGEST_TRIP: Duration = Duration::from_secs(1);
/// A large message is drawn from this many of the oldest offers. The peers of an overloaded node then fetch different ones, and swap them.
const LARGE_CHOICES: usize = 32;

/// A message that hasn't been accepted yet.
#[derive(Default)]
struct Missing {
    holders: Vec<ConnectionId>,
    requested_from: Option<ConnectionId>,
}

#[derive(Clone, Copy)]
struct Request {
    id: Hash256,
    sent: Time,
}

/// A peer that sends published messages.
#[derive(Default)]
struct Source {
    /// The new messages that it may still send, whether they were requested or not.
    budget: TokenBucket,
    /// Messages that it has, the oldest first. Some may have arrived meanwhile.
    offered: VecDeque<Hash256>,
    requested: Vec<Request>,
    /// Since when its next answer is awaited.
    awaited_since: Time,
}

impl Source {
    /// How many more messages of this size can be requested.
    fn room(&self, peer: &Peer, bytes: usize, now: Time) -> usize {
        if self.requested.first().is_some_and(|oldest| now.since(oldest.sent) > timeout(peer, bytes)) {
            return 0;
        }

        let rate = peer.adapt(&NEW_MESSAGES);
        let affordable = (rate.burst - self.budget.used(&rate, now)) / cost(bytes);

        // Enough for the whole rate. The present round trip would grow with the window's own queue.
        let trip = peer.probes.idle_trip.unwrap_or_default().clamp(TICK, LONGEST_TRIP);
        let window = SMALLEST_WINDOW + PUBLISH_RATE * trip.as_millis() as u64 / 1_000 / cost(bytes);
        (window.min(affordable) as usize).saturating_sub(self.requested.len())
    }

    /// Removes one of the oldest few offers.
    fn take_offer(&mut self, cx: &mut Context, choices: usize) -> Option<Hash256> {
        match choices.min(self.offered.len()) {
            0 | 1 => self.offered.pop_front(),
            count => self.offered.remove(cx.rng.random_range(0..count)),
        }
    }
}

pub(super) struct Fetches {
    missing: BTreeMap<Hash256, Missing>,
    sources: SmallMap<ConnectionId, Source>,
    /// Announcements have no sizes, so the last message that was fetched or turned away stands for the next ones.
    expected_bytes: usize,
    /// When any peer last sent a requested message.
    last_answer: Time,
    /// Whether [`Timer::FetchPublished`] is set.
    is_ticking: bool,
}

impl Default for Fetches {
    fn default() -> Self {
        Self {
            missing: BTreeMap::new(),
            sources: SmallMap::new(),
            expected_bytes: PUSHED_DATA,
            last_answer: Time(0),
            is_ticking: false,
        }
    }
}

impl Fetches {
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.missing.len()
    }

    /// A peer has a message that this node lacks. [`Self::request`] has to follow.
    pub(super) fn offer(&mut self, from: ConnectionId, id: Hash256) {
        let holders = &mut self.missing.entry(id).or_default().holders;
        if holders.contains(&from) {
            return;
        }
        holders.push(from);

        self.sources.get_or_default(from).offered.push_back(id);
        self.trim_offers(from);
    }

    /// A peer keeps only its last messages, so older offers are worthless.
    fn trim_offers(&mut self, from: ConnectionId) {
        let offered = &mut self.sources.get_or_default(from).offered;
        if offered.len() > PUBLICATIONS
            && let Some(oldest) = offered.pop_front()
        {
            self.remove_holder(from, oldest);
        }
    }

    /// A message has come from a peer. Returns whether it was requested there.
    pub(super) fn on_message(&mut self, from: ConnectionId, id: Hash256, bytes: usize, now: Time) -> bool {
        let was_requested = self.end_request(from, id, now);
        if was_requested {
            self.expected_bytes = bytes;
            self.last_answer = now;
        }
        was_requested
    }

    /// Counts a new message against its sender's limit, and returns the peers that are known to have it. `None` if it's beyond the
    /// limit, in which case it is fetched later.
    pub(super) fn admit(
        &mut self,
        cx: &Context,
        peers: &Peers,
        from: ConnectionId,
        id: Hash256,
        bytes: usize,
    ) -> Option<Vec<ConnectionId>> {
        let rate = peers.get(&from)?.adapt(&NEW_MESSAGES);
        if self.sources.get_or_default(from).budget.take(cost(bytes), &rate, cx.now) {
            return Some(self.missing.remove(&id).unwrap_or_default().holders);
        }

        self.expected_bytes = bytes;
        self.remove_holder(from, id);
        self.offer(from, id);
        None
    }

    /// A peer no longer has these messages.
    pub(super) fn on_not_found(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, ids: &[Hash256]) {
        for id in ids {
            if self.end_request(from, *id, cx.now) {
                self.remove_holder(from, *id);
            }
        }
        self.request(cx, peers, from);
    }

    pub(super) fn on_closed(&mut self, connection: ConnectionId) {
        let Some(source) = self.sources.remove(&connection) else { return };
        for id in source.offered.into_iter().chain(source.requested.iter().map(|request| request.id)) {
            self.remove_holder(connection, id);
        }
    }

    /// Returns whether there was such a request.
    fn end_request(&mut self, from: ConnectionId, id: Hash256, now: Time) -> bool {
        let Some(source) = self.sources.get_mut(&from) else { return false };
        let Some(place) = source.requested.iter().position(|request| request.id == id) else { return false };
        source.requested.remove(place);
        source.awaited_since = now;
        true
    }

    /// Gives up on one holder of a message. If the message was requested there, it's next in line at the others.
    fn remove_holder(&mut self, failed: ConnectionId, id: Hash256) {
        let Some(missing) = self.missing.get_mut(&id) else { return };
        missing.holders.retain(|holder| *holder != failed && self.sources.contains_key(holder));

        if missing.holders.is_empty() {
            self.missing.remove(&id);
        } else if missing.requested_from == Some(failed) {
            missing.requested_from = None;
            for holder in missing.holders.clone() {
                self.sources.get_or_default(holder).offered.push_front(id);
                self.trim_offers(holder);
            }
        }
    }

    /// Requests as much from a peer as its window and its rate limit allow.
    pub(super) fn request(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId) {
        let Some((source, peer)) = self.sources.get_mut(&from).zip(peers.get(&from)) else { return };
        if source.offered.is_empty() && source.requested.is_empty() {
            return;
        }
        if !self.is_ticking {
            self.is_ticking = true;
            cx.set_timer(TICK, Timer::FetchPublished);
        }

        let room = source.room(peer, self.expected_bytes, cx.now);
        let choices = if self.expected_bytes > PUSHED_DATA && peers.iter().len() > 1 { LARGE_CHOICES } else { 1 };
        let mut ids = Vec::new();
        while ids.len() < room
            && let Some(id) = source.take_offer(cx, choices)
        {
            if let Some(missing) = self.missing.get_mut(&id)
                && missing.requested_from.is_none()
                && missing.holders.contains(&from)
            {
                missing.requested_from = Some(from);
                ids.push(id);
            }
        }
        if ids.is_empty() {
            return;
        }

        if source.requested.is_empty() {
            source.awaited_since = cx.now;
        }
        source.requested.extend(ids.iter().map(|id| Request { id: *id, sent: cx.now }));
        peers.send(cx, from, Message::GetPublished { ids });
    }

    pub(super) fn on_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.is_ticking = false;
        let connections: Vec<_> = self.sources.keys().copied().collect();
        for connection in &connections {
            self.check_timeout(peers, *connection, cx.now);
        }
        for connection in connections {
            self.request(cx, peers, connection);
        }
    }

    fn check_timeout(&mut self, peers: &Peers, from: ConnectionId, now: Time) {
        let Some((source, peer)) = self.sources.get_mut(&from).zip(peers.get(&from)) else { return };
        let timeout = timeout(peer, self.expected_bytes);
        let waited = now.since(source.awaited_since);

        // While the peer sends other data and other peers answer, the line is probably full. Repeated requests would keep it so.
        let is_silent = waited.min(now.since(peer.times.received)) >= timeout;
        let is_withholding = waited.min(now.since(self.last_answer)) >= timeout * PUBLISH_TIMEOUTS;
        let is_lost = waited >= timeout + LOST_AFTER;
        if !(is_silent || is_withholding || is_lost) {
            return;
        }

        // The requests stay in its window, because their answers are more likely queued than lost.
        let overdue = source.requested.clone();
        if is_lost {
            source.requested.clear();
        }
        for request in overdue {
            self.remove_holder(from, request.id);
        }
    }
}

/// How long a peer may take to send a message of this size.
fn timeout(peer: &Peer, bytes: usize) -> Duration {
    let transfer = Duration::from_millis(bytes as u64 * 1_000 / SLOWEST_CONNECTION);
    peer.probes.round_trip.unwrap_or_default().max(TICK) * TIMEOUT_TRIPS + transfer
}

/// What a message counts against [`NEW_MESSAGES`].
fn cost(bytes: usize) -> u64 {
    1 + bytes as u64 / 1_024
}
