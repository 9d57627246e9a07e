//! Fetches the items that peers have announced.
//!
//! An item is requested from one peer at a time. Each peer has a window of requests, and what
//! doesn't fit waits for whichever of its holders has room first. That steers the load away from
//! slow links.
//!
//! A request is *overdue*, and goes to another holder, once its peer has delivered nothing for a
//! timeout. The timeout follows the round trip and the time that answers usually take. While the
//! peer is delivering, the node waits, but for at most [`LONGEST_FETCH`].
//!
//! A peer that has taken longer than its timeout is asked last: what it announces waits for another
//! holder first. The time that a request has spent in this node's outbox doesn't count against the
//! peer.

use crate::chain::{Hash256, TxId};
use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::limits::{
    ANSWER_TIMEOUT, FAILED_FETCH_MEMORY, LONGEST_FETCH, LONGEST_QUEUE, PUBLISH_RATE,
    TRANSACTIONS_IN_FLIGHT, publish_cost,
};
use crate::proto::peer_data::Asked;
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Event, Requested, Time};
use crate::small_map::SmallMap;
use crate::wire::limits::{MAX_DATA, MAX_PIECES};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// How often the fetcher checks timeouts and rate limits while any item is missing.
const TICK: Duration = Duration::from_millis(100);
/// The number of round trips in a fetch timeout: enough for a lost packet in each direction.
const TIMEOUT_TRIPS: u32 = 3;
/// The minimum number of requests allowed in flight to a peer. With fewer, the link would be idle
/// between two answers.
const SMALLEST_WINDOW: u64 = 2;
/// The cap on the round-trip time that is used to size a peer's request window.
const LONGEST_TRIP: Duration = Duration::from_secs(1);

/// An item that has been announced, and hasn't arrived.
struct Missing {
    /// The peers that have the missing item, and haven't been asked for it yet.
    candidates: Vec<ConnectionId>,
    requested_from: Option<ConnectionId>,
    /// When the missing item was first announced, or when the last request for it failed.
    waiting_since: Time,
}

struct Request {
    id: Hash256,
    sent: Time,
    /// Whether the request has timed out. It then stays in the window, because its answer is more
    /// likely queued than lost.
    is_overdue: bool,
}

/// A peer that has announced missing items.
#[derive(Default)]
struct Source {
    /// The ids that the peer has announced, oldest first. Some may have arrived in the meantime.
    offered: VecDeque<Hash256>,
    /// The unanswered requests, the oldest first.
    requested: Vec<Request>,
    /// When the peer last sent an item. Its answers queue behind the items that it pushes.
    last_item: Time,
    /// The time until which the peer is asked last for items, after a slow or failed fetch.
    last_place_until: Time,
}

impl Source {
    fn take_request(&mut self, id: &Hash256) -> Option<Request> {
        let place = self.requested.iter().position(|request| request.id == *id)?;
        Some(self.requested.remove(place))
    }
}

pub(in crate::proto) struct Fetcher {
    feed: Feed,
    missing: BTreeMap<Hash256, Missing>,
    sources: SmallMap<ConnectionId, Source>,
    /// The estimated size of the next item to fetch. Announcements carry no sizes, so this is the
    /// size of the last item that was fetched or turned away.
    expected_bytes: usize,
    /// The moving average of the time from a request to its answer, over all peers. It grows when
    /// links are saturated.
    usual_wait: Duration,
    /// Whether [`Timer::Fetch`], which periodically checks the requests for missing items, is set.
    is_ticking: bool,
}

impl Fetcher {
    pub(super) fn new(feed: Feed) -> Self {
        Self {
            feed,
            missing: BTreeMap::new(),
            sources: SmallMap::new(),
            expected_bytes: MAX_DATA / MAX_PIECES,
            usual_wait: Duration::ZERO,
            is_ticking: false,
        }
    }

    #[cfg(test)]
    pub(in crate::proto) fn len(&self) -> usize {
        self.missing.len()
    }

    pub(super) fn most_offers(&self) -> usize {
        self.sources.values().map(|source| source.offered.len()).max().unwrap_or(0)
    }

    /// Returns whether a peer has announced the item and it hasn't arrived yet.
    pub(in crate::proto) fn is_missing(&self, id: &Hash256) -> bool {
        self.missing.contains_key(id)
    }

    /// Returns whether a peer has announced more items than fit in its request window.
    pub(in crate::proto) fn is_busy_with(&self, connection: ConnectionId) -> bool {
        self.sources
            .get(&connection)
            .is_some_and(|source| !source.requested.is_empty() && !source.offered.is_empty())
    }

    /// Records that a peer has an item that this node lacks. The caller must then call
    /// [`Self::request`].
    pub(in crate::proto) fn offer(
        &mut self,
        peers: &mut Peers,
        from: ConnectionId,
        id: Hash256,
        now: Time,
    ) {
        let unknown = || Missing {
            candidates: Vec::with_capacity(1),
            requested_from: None,
            waiting_since: now,
        };
        let candidates = &mut self.missing.entry(id).or_insert_with(unknown).candidates;
        if candidates.contains(&from) {
            return;
        }
        candidates.push(from);
        self.make_room(peers, from).push_back(id);
    }

    /// Returns the queue of ids that a peer has announced, after evicting the oldest if it is full.
    fn make_room(&mut self, peers: &mut Peers, from: ConnectionId) -> &mut VecDeque<Hash256> {
        let offered = &mut self.sources.get_or_default(from).offered;
        let evicted = if offered.len() >= self.feed.backlog() { offered.pop_front() } else { None };
        if let Some(id) = evicted
            && self.is_missing(&id)
        {
            self.remove_candidate(from, &id);
            self.note_missed(peers, from);
        }
        &mut self.sources.get_or_default(from).offered
    }

    /// Stops counting on a peer for an item, and gives the item up if no other peer has it.
    fn remove_candidate(&mut self, connection: ConnectionId, id: &Hash256) {
        let Some(missing) = self.missing.get_mut(id) else { return };
        missing
            .candidates
            .retain(|candidate| *candidate != connection && self.sources.contains_key(candidate));
        if missing.candidates.is_empty() && missing.requested_from.is_none() {
            self.missing.remove(id);
        }
    }

    /// Records that the node gave up on a peer's transaction, so that it polls that peer's mempool
    /// later. Does nothing for published messages, which can't be polled.
    fn note_missed(&self, peers: &mut Peers, connection: ConnectionId) {
        if self.feed == Feed::Transactions
            && let Some(peer) = peers.get_mut(&connection)
        {
            peer.relay.note_missed();
        }
    }

    /// Stops fetching an item. Returns the peers that are known to have it.
    pub(super) fn remove(&mut self, id: &Hash256) -> Vec<ConnectionId> {
        let Some(missing) = self.missing.remove(id) else { return Vec::new() };
        let mut holders = missing.candidates;
        holders.extend(missing.requested_from);
        holders.retain(|holder| self.sources.contains_key(holder));
        holders
    }

    /// Records that a peer sent an item of `bytes` bytes. Returns whether it was requested from
    /// that peer.
    pub(in crate::proto) fn on_item(
        &mut self,
        peers: &mut Peers,
        from: ConnectionId,
        id: &Hash256,
        bytes: usize,
        now: Time,
    ) -> bool {
        let Some(peer) = peers.get_mut(&from) else { return false };
        let Some(source) = self.sources.get_mut(&from) else { return false };
        source.last_item = now;
        let Some(request) = source.take_request(id) else { return false };

        let wait = peer.time_to_answer(request.sent, now);
        let is_late = wait > timeout(peer, self.usual_wait);
        source.last_place_until = if is_late { now + FAILED_FETCH_MEMORY } else { now };
        if !request.is_overdue {
            peer.note_request(true);
        }

        // The average moves slowly, so that one overloaded peer stands out before it becomes the
        // norm.
        self.usual_wait = (self.usual_wait * 7 + wait.min(LONGEST_FETCH)) / 8;
        self.expected_bytes = bytes;
        true
    }

    /// Queues an item that the node turned away, to fetch it once the sender's rate limit allows.
    pub(in crate::proto) fn postpone(
        &mut self,
        cx: &Context,
        peers: &mut Peers,
        from: ConnectionId,
        id: Hash256,
        bytes: usize,
    ) {
        self.expected_bytes = bytes;
        self.ask_others(peers, from, id, cx.now);
        self.offer(peers, from, id, cx.now);
    }

    /// Cancels a request that never left this node. If the item `is_missing`, the peer can be asked
    /// for it again.
    pub(super) fn on_dropped_request(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        id: Hash256,
        is_missing: bool,
    ) {
        self.sources.get_or_default(to).take_request(&id);
        if is_missing {
            self.ask_others(peers, to, id, cx.now);
            self.offer(peers, to, id, cx.now);
            self.start_ticking(cx);
        }
    }

    /// Handles a peer's answer that it no longer has the requested items, by asking other peers.
    pub(in crate::proto) fn on_not_found(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        ids: &[Hash256],
    ) {
        let mut is_answer = false;
        for id in ids {
            let Some(source) = self.sources.get_mut(&from) else { return };
            if source.take_request(id).is_none() {
                continue;
            }
            // A transaction may have been mined since it was announced, which is no fault of the
            // peer.
            if self.feed == Feed::Published {
                source.last_place_until = cx.now + FAILED_FETCH_MEMORY;
            }
            self.ask_others(peers, from, *id, cx.now);
            is_answer = true;
        }

        if is_answer {
            self.request_from_all(cx, peers);
        }
    }

    /// Forgets what a peer has offered, and asks others for what was requested from it.
    pub(in crate::proto) fn remove_source(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(source) = self.sources.remove(&connection) else { return };
        for id in &source.offered {
            self.remove_candidate(connection, id);
        }
        for request in source.requested.iter().rev() {
            self.ask_others(peers, connection, request.id, cx.now);
        }
        self.request_from_all(cx, peers);
    }

    /// Gives up on the request to `failed`, and moves its item to the front of the other holders'
    /// queues. Returns whether there are other holders.
    fn ask_others(
        &mut self,
        peers: &mut Peers,
        failed: ConnectionId,
        id: Hash256,
        now: Time,
    ) -> bool {
        let Some(missing) =
            self.missing.get_mut(&id).filter(|missing| missing.requested_from == Some(failed))
        else {
            return false;
        };
        missing.requested_from = None;
        missing.waiting_since = now;
        missing.candidates.retain(|candidate| self.sources.contains_key(candidate));
        if missing.candidates.is_empty() {
            self.missing.remove(&id);
            return false;
        }

        for candidate in missing.candidates.clone() {
            self.make_room(peers, candidate).push_front(id);
        }
        true
    }

    /// Requests as many items from a peer as its window allows. This runs after each of the peer's
    /// answers, so a slow link sets its own pace.
    pub(in crate::proto) fn request(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
    ) {
        let Some(source) = self.sources.get(&from) else { return };
        if source.offered.is_empty() && source.requested.is_empty() {
            return;
        }
        self.start_ticking(cx);

        let ids = self.choose_requests(cx, peers, from);
        if ids.is_empty() {
            return;
        }

        let Some(peer) = peers.get_mut(&from) else { return };
        if self.feed.invites_by_request(peer) {
            self.feed.link_mut(peer).asked = Asked::ToPush;
        }
        if self.feed == Feed::Transactions {
            let request = if let [id] = ids[..] {
                Requested::Transaction(TxId(id.0))
            } else {
                Requested::Transactions(ids.len())
            };
            cx.event(Event::RequestSent { connection: from, request });
        }
        peers.send(cx, from, self.feed.request(&ids));
    }

    fn start_ticking(&mut self, cx: &mut Context) {
        if !self.is_ticking {
            self.is_ticking = true;
            cx.set_timer(TICK, Timer::Fetch(self.feed));
        }
    }

    /// Moves ids that a peer has announced into its request window, and returns them.
    fn choose_requests(&mut self, cx: &Context, peers: &Peers, from: ConnectionId) -> Vec<Hash256> {
        let Some(peer) = peers.get(&from).filter(|peer| peer.is_ready()) else { return Vec::new() };
        let window = self.window(peer, cx.now);
        let timeout = timeout(peer, self.usual_wait);
        let source = self.sources.get_or_default(from);
        // A peer that was slow lately gives the other holders a head start on each item.
        let head_start = if cx.now < source.last_place_until { timeout } else { Duration::ZERO };

        // A peer whose oldest request is late gets no more, since they would only lengthen its
        // queue.
        if source.requested.first().is_some_and(|oldest| cx.now.since(oldest.sent) > timeout) {
            return Vec::new();
        }

        let mut ids = Vec::new();
        while source.requested.len() < window
            && let Some(&id) = source.offered.front()
        {
            // An id that has arrived, or has been requested meanwhile, just leaves the queue.
            if let Some(missing) = self.missing.get_mut(&id)
                && missing.requested_from.is_none()
                && missing.candidates.contains(&from)
            {
                if cx.now.since(missing.waiting_since) < head_start {
                    break;
                }
                missing.requested_from = Some(from);
                missing.candidates.retain(|candidate| *candidate != from);
                source.requested.push(Request { id, sent: cx.now, is_overdue: false });
                ids.push(id);
            }
            source.offered.pop_front();
        }

        if source.offered.is_empty() {
            source.offered.shrink_to_fit();
        }
        ids
    }

    /// Returns how many item requests may be in flight to `peer` at a time.
    fn window(&self, peer: &Peer, now: Time) -> usize {
        // The window is sized by the idle round trip, because the present one would grow with the
        // window's own queue.
        let trip = peer.path.idle_trip.unwrap_or_default().clamp(TICK, LONGEST_TRIP);
        let cost = publish_cost(self.expected_bytes);
        let full_window = match self.feed {
            Feed::Transactions => TRANSACTIONS_IN_FLIGHT as u64,
            Feed::Published => {
                let by_rate =
                    SMALLEST_WINDOW + PUBLISH_RATE * trip.as_millis() as u64 / 1_000 / cost;
                // All pieces of a message fit, so that they take only one round trip.
                let pieces = (MAX_DATA / self.expected_bytes.max(1)).min(MAX_PIECES);
                by_rate.max(pieces as u64)
            }
        };

        // The window shrinks as answers take longer. Otherwise, on saturated links, whole windows
        // would queue until they're overdue, and every item would be fetched twice.
        let prompt_wait = trip + LONGEST_QUEUE;
        let actual_wait = self.usual_wait.max(prompt_wait);
        let reduced = full_window * prompt_wait.as_millis() as u64 / actual_wait.as_millis() as u64;
        let window = reduced.max(SMALLEST_WINDOW);

        // The node doesn't request more published messages than it would accept from the peer.
        match self.feed {
            Feed::Transactions => window as usize,
            Feed::Published => window.min(peer.publish_allowance(now) / cost) as usize,
        }
    }

    /// Requests announced items from all peers until their request windows are full, starting with
    /// the healthiest peer.
    fn request_from_all(&mut self, cx: &mut Context, peers: &mut Peers) {
        let busy = self
            .sources
            .iter()
            .filter(|(_, source)| !source.offered.is_empty() || !source.requested.is_empty());
        let mut connections: Vec<_> = busy.map(|(connection, _)| *connection).collect();
        connections.sort_by_key(|connection| Reverse(peers.health(connection)));
        for connection in connections {
            self.request(cx, peers, connection);
        }
    }

    pub(in crate::proto) fn on_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.is_ticking = false;
        let connections: Vec<_> = self.sources.keys().copied().collect();
        for connection in connections {
            self.check_timeouts(peers, connection, cx.now);
        }
        self.request_from_all(cx, peers);
    }

    /// Marks a peer's late requests as overdue, and offers their items to the other holders.
    fn check_timeouts(&mut self, peers: &mut Peers, from: ConnectionId, now: Time) {
        let Some((source, peer)) = self.sources.get_mut(&from).zip(peers.get_mut(&from)) else {
            return;
        };
        let timeout = timeout(peer, self.usual_wait);
        let last_delivery = source.last_item.max(peer.times.chunk.unwrap_or_default());
        let is_delivering = now.since(last_delivery) < timeout;
        let longest_wait = if is_delivering { LONGEST_FETCH } else { timeout };

        let mut overdue = Vec::new();
        for request in &mut source.requested {
            if !request.is_overdue && now.since(request.sent) >= longest_wait {
                request.is_overdue = true;
                let is_at_fault = peer.note_timeout(longest_wait, now);
                if is_at_fault {
                    source.last_place_until = now + FAILED_FETCH_MEMORY;
                }
                overdue.push(request.id);
            }
        }

        // A request that has been overdue for long counts as lost, and frees its place in the
        // window.
        let lost = source.requested.partition_point(|request| {
            request.is_overdue && now.since(request.sent) >= ANSWER_TIMEOUT
        });
        source.requested.drain(..lost);
        if lost > 0 {
            self.note_missed(peers, from);
        }

        // Each item goes to the front of the other queues, so the oldest has to go last.
        for id in overdue.into_iter().rev() {
            let has_other_holders = self.ask_others(peers, from, id, now);
            if has_other_holders {
                peers.charge_repair(from, self.expected_bytes, now);
            }
        }
    }

    /// Extends the deadlines of all requests by `pause`, a time during which this node wasn't
    /// running.
    pub(in crate::proto) fn extend_deadlines(&mut self, pause: Duration) {
        for request in self.sources.values_mut().flat_map(|source| &mut source.requested) {
            request.sent = request.sent + pause;
        }
    }
}

/// Returns how long a peer may take to answer a request, or to send the next part of its answers.
fn timeout(peer: &Peer, usual_wait: Duration) -> Duration {
    let trip = peer.path.round_trip.unwrap_or_default().max(TICK);
    (trip * TIMEOUT_TRIPS + usual_wait).min(LONGEST_FETCH)
}
