//! Requests the bodies of blocks, and waits for them.
//!
//! A body that is late is requested from another peer.

use super::Synchronizer;
use super::body_sources::held_height;
use crate::chain::BlockId;
use crate::chain::limits::SNAPSHOT_INTERVAL;
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, BODIES_PER_PEER, BODY_WINDOW, COMPACT_BLOCK_DISTANCE, KNOWN_BLOCKS_PER_PEER,
    LATE_FACTOR, LONGEST_ANSWER_TIMEOUT, SHARING_TIMEOUT, SMALL_CHUNK, STALL_FACTOR,
};
use crate::proto::peer_data::Sample;
use crate::proto::peers::{Peer, Peers};
use crate::proto::relay::compact::PartialBlock;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Event, Misbehavior, Requested, Time};
use crate::small_map::SmallMap;
use crate::wire::{Capabilities, Message};
use std::time::Duration;

/// A request for a body without an answer yet.
pub(super) struct BodyRequest {
    pub(super) from: ConnectionId,
    pub(super) at: Time,
    /// The time since which the peer has had no earlier answer to send before this body.
    due_since: Time,
    /// How long the peer may stay silent before the body is requested from another peer, if one has
    /// the block.
    timeout: Duration,
    /// The size of the peer's window at the time of the request.
    window: usize,
    /// Whether a missing answer counts against the peer. Only a few requests do, or one outage with
    /// a large window would ban it.
    counts_against_peer: bool,
    /// Whether the peer has sent the block in compact form, which it may do only once per request.
    pub(super) has_compact: bool,
    /// The compact block, while transactions are missing.
    pub(super) partial: Option<Box<PartialBlock>>,
}

/// The pending request for the block that is validated next.
struct NextBody {
    connection: ConnectionId,
    /// When the block was requested.
    at: Time,
    /// How long the request may take before the download counts as stalled.
    patience: Duration,
}

impl Synchronizer {
    pub(super) fn request_body(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        height: u64,
    ) {
        self.expect_body(cx, peers, connection, id);
        cx.event(Event::RequestSent { connection, request: Requested::Block(height) });
        // The transactions of old blocks are not in the mempool.
        let is_new = !self.ledger.is_valid(&id)
            && height.abs_diff(self.ledger.height()) <= COMPACT_BLOCK_DISTANCE
            && self.ledger.best_header().height <= height.saturating_add(COMPACT_BLOCK_DISTANCE);
        let supports = |peer: &Peer| peer.capabilities.has(Capabilities::COMPACT_BLOCKS);
        let compact = is_new
            && cx.config.relay.compact_blocks
            && peers.get(&connection).is_some_and(supports);
        peers.send(
            cx,
            connection,
            if compact { Message::GetCompactBlock { id } } else { Message::GetBlock { id } },
        );
    }

    /// Registers a body as expected from a peer, with a timeout after which it is requested from
    /// another one.
    pub(super) fn expect_body(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
    ) {
        self.begin_waiting(cx.now);
        let (least, most) = cx.config.timing.request;
        let Some(peer) = peers.get_mut(&connection) else { return };
        // Three round trips for each queued block, or twice the usual time of a body. The window of
        // a peer that was late is smaller, and its timeout longer.
        let window = peer.sync.body_window.size();
        let slowness = (peer.sync.body_window.initial() / window.max(1)).max(1) as u32;
        let counts_against_peer = peer.sync.bodies.len() < BODIES_PER_PEER;
        let queue = (peer.sync.bodies.len() + 1).min(BODIES_PER_PEER) as u32;
        let timeout = peer.ping.rtt.unwrap_or(most / 10) * 3 * queue * slowness;
        // Large bodies arrive in chunks.
        let chunk = peer.sync.throughput.time_for(SMALL_CHUNK);
        let timeout = timeout.max(peer.sync.body_time * 2).max(chunk * 2).min(most).max(least);
        peer.sync.bodies.push_back(id);
        self.requests.insert(
            id,
            BodyRequest {
                from: connection,
                at: cx.now,
                due_since: cx.now,
                timeout,
                window,
                counts_against_peer,
                has_compact: false,
                partial: None,
            },
        );
        self.ledger.set_requested(&id, true);
        cx.set_timer(timeout, Timer::Body(id, connection));
    }

    /// Removes a request, so that the body can be requested again.
    pub(super) fn remove_request(&mut self, id: &BlockId) -> Option<BodyRequest> {
        self.ledger.set_requested(id, false);
        self.requests.remove(id)
    }

    /// Pauses requests for blocks if they arrive faster than the limit of the bandwidth allows.
    pub(super) fn limit_bandwidth(&mut self, cx: &mut Context, bytes: usize) {
        let Some(bandwidth) = cx.config.sync.bandwidth else { return };
        let time = Duration::from_secs_f64(bytes as f64 / bandwidth.max(1) as f64);
        self.paused_until = self.paused_until.max(cx.now) + time;
        cx.timers.set(self.paused_until, Timer::Downloads);
    }

    /// Ends the request for a body that arrived with `bytes`, or won't arrive, and updates the
    /// peer's download statistics. Returns whether the body was expected from this peer.
    pub(super) fn end_request(
        &mut self,
        cx: &Context,
        peers: &mut Peers,
        id: &BlockId,
        connection: ConnectionId,
        bytes: usize,
    ) -> bool {
        let Some(peer) = peers.get_mut(&connection) else { return false };
        let expected = peer.sync.remove_body(id);
        peer.sync.withholding &= !expected;
        peer.sync.overdue_blocks.remove(id);
        let request = match self.requests.get(id) {
            Some(request) if request.from == connection => self.remove_request(id),
            _ => None,
        };
        if expected {
            let time = request.as_ref().map_or(Duration::ZERO, |request| cx.now.since(request.at));
            peer.sync.body_time = (peer.sync.body_time * 3 + time) / 4;
            if let Some(request) = &request {
                let rate_limit =
                    cx.config.sync.bandwidth.map(|bandwidth| bandwidth / bytes.max(1) as u64);
                peer.sync.body_window.on_answer(&Sample {
                    window: request.window,
                    time,
                    ping: peer.probes.round_trip,
                    rate_limit,
                });
            }
            // Most of a compact block was not transferred.
            if let Some(request) = request.filter(|request| !request.has_compact) {
                peer.sync.throughput.add(bytes, request.at, cx.now);
            }
        }
        expected
    }

    /// Handles a peer's `NotFound` for a block. Returns `false` if the block wasn't requested from
    /// it. The caller must then call [`Synchronizer::schedule`].
    pub(crate) fn on_not_found(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
    ) -> bool {
        if self.on_missing_snapshot(connection, &id) {
            return true;
        }
        let Some(peer) = peers.get_mut(&connection) else { return false };
        peer.sync.overdue_blocks.remove(&id);
        if !peer.sync.bodies.contains(&id) {
            return false;
        }

        // The peer has declined the request, and gets no further ones until it answers an earlier
        // one.
        if peer.capabilities.has(Capabilities::QUEUED_BLOCKS)
            && peer.sync.bodies.front() != Some(&id)
        {
            peer.sync.remove_body(&id);
            peer.sync.body_window.shrink_to(peer.sync.bodies.len());
            self.remove_request(&id);
            return true;
        }

        let announced = peer.sync.knows_block(&id);
        let is_tip = peer.sync.best_known == Some(id) || self.ledger.header(&id).is_none();
        // A peer that has just jumped to a snapshot lacks the body of its tip.
        let may_be_snapshot = self
            .ledger
            .header(&id)
            .is_some_and(|header| header.height.is_multiple_of(SNAPSHOT_INTERVAL));
        // The node asks again every few seconds, so a disk that fails for a while would otherwise
        // cost the peer its connection.
        let is_broken_promise =
            announced && is_tip && !may_be_snapshot && peer.sync.denied_tip.replace(id) != Some(id);
        self.end_request(cx, peers, &id, connection, 0);
        // A search asks every peer again and again, which must not slow down their other blocks.
        if (announced || !self.search.includes(&id))
            && let Some(peer) = peers.get_mut(&connection)
        {
            // Otherwise its fast answers would attract all requests.
            peer.sync.body_window.shrink_to(peer.sync.body_window.size() / 4);
            peer.sync.withholding = true;
        }
        self.note_refusal(id, connection, cx.now);
        self.note_gap(id, cx.now);
        // Without an announcement this node only guessed from the peer's height that it has the
        // block. And even an honest peer can lack those below its tip: its disk may be busy, or it
        // may have pruned or lost them.
        if is_broken_promise {
            peers.penalize(cx, connection, Misbehavior::NotFound);
        }
        true
    }

    /// Handles the timeout of a body request by asking another peer that has the block. If there is
    /// none, waits longer, and in the end gives the request up.
    pub(crate) fn on_body_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        id: BlockId,
        connection: ConnectionId,
    ) {
        let at = match self.requests.get(&id) {
            Some(request) if request.from == connection => request.at,
            _ => return,
        };
        let Some(peer) = peers.get(&connection) else { return };
        let oldest = peer.sync.bodies.front().and_then(|id| self.requests.get(id));
        let is_next = !peer.is_sending(cx.now) && oldest.is_none_or(|oldest| oldest.at >= at);
        let Some(request) = self.requests.get_mut(&id) else { return };
        let timeout = request.timeout;

        // A slow peer still sends what was requested before. But one that sends only other data
        // does not have the body.
        let silent_since = peer.last_answer(at);
        if !is_next {
            request.due_since = cx.now;
        }
        let expected = peer.sync.throughput.time_for(peer.sync.expected_bytes(self.body_size));
        let latest = request.due_since + expected.saturating_mul(LATE_FACTOR).max(ANSWER_TIMEOUT);

        // Compares the same sum that the timer is set to. Comparing durations would differ by
        // rounding, and the block would never be requested again.
        let due = (silent_since + timeout).min(latest);
        if cx.now < due {
            return cx.timers.set(due, Timer::Body(id, connection));
        }

        let waiting_since = if due == latest { request.due_since } else { silent_since };
        let waited = cx.now.since(waiting_since);
        let has_other_source = self.has_other_source(peers, &id, connection, cx.now);
        let Some(request) = self.requests.get_mut(&id) else { return };

        // If no peer sends anything, this node's own connection is slow or dead.
        let is_slow = waited < LONGEST_ANSWER_TIMEOUT && !peers.has_received(at);
        let longest = if is_slow { LONGEST_ANSWER_TIMEOUT } else { ANSWER_TIMEOUT };
        if !has_other_source && waited < longest {
            request.timeout = (timeout * 2).min(longest);
            return cx.timers.set(waiting_since + request.timeout, Timer::Body(id, connection));
        }

        // Peers drop blocks that wait for too long on a slow link.
        let is_at_fault = request.counts_against_peer && !peer.has_sent_chunk(at);
        self.give_up(cx, peers, id, connection, waited);
        if waited >= ANSWER_TIMEOUT && !is_slow && is_at_fault {
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.overdue_blocks.remove(&id);
            }
            peers.on_request_timeout(cx, connection);
        }
        self.schedule(cx, peers);
    }

    /// Returns whether any peer other than `late` may have a block, and has room for a request.
    fn has_other_source(&self, peers: &Peers, id: &BlockId, late: ConnectionId, now: Time) -> bool {
        let height = self.ledger.header(id).map_or(0, |header| header.height);
        let branch = self.ledger.branches().find(|branch| branch.shared_height(id).is_some());

        peers.ready().any(|(other, peer)| {
            let has_branch = branch.as_ref().is_some_and(|branch| {
                held_height(&self.ledger, branch, self.distrust, now)(peer) >= height
            });
            let may_have = has_branch || peer.sync.knows_block(id) || self.search.includes(id);
            *other != late && may_have && peer.sync.free_requests(self.body_size) > 0
        })
    }

    /// Abandons the request for a late body so that another peer is asked, and shrinks the late
    /// peer's download window.
    fn give_up(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        id: BlockId,
        connection: ConnectionId,
        waited: Duration,
    ) {
        let counts_against_peer =
            self.remove_request(&id).is_some_and(|request| request.counts_against_peer);
        self.note_refusal(id, connection, cx.now);
        let Some(peer) = peers.get_mut(&connection) else { return };
        let sync = &mut peer.sync;
        sync.remove_body(&id);
        sync.body_window.shrink_to(sync.body_window.size() / 2);
        sync.withholding = true;
        // The next body gets twice this time.
        sync.body_time = sync.body_time.max(waited);
        // A peer that announced the block still has to send it.
        let is_owed = counts_against_peer && sync.knows_block(&id);
        if is_owed
            && sync.overdue_blocks.len() < KNOWN_BLOCKS_PER_PEER
            && sync.overdue_blocks.insert(id)
        {
            cx.set_timer(ANSWER_TIMEOUT, Timer::OverdueBlock(id, connection));
        }
        peer.note_timeout(waited, cx.now);
    }

    /// Requests the block that is validated next from another peer if it takes much longer than
    /// others. It delays all blocks after it, so it does not get the time that other blocks have.
    pub(super) fn replace_stalled(&mut self, cx: &mut Context, peers: &mut Peers) {
        while let Some(NextBody { connection, at, mut patience }) = self.next_body(cx, peers) {
            if cx.now >= at + patience && !self.is_held_up() {
                // If all links are slower than before, the other peers are late too.
                patience = patience.max(self.shortest_wait(cx.now, connection) * STALL_FACTOR);
            }
            if cx.now < at + patience {
                // There is one such timer, because each one that fires would set another.
                if let Some(earlier) = self.next_check.replace(at + patience) {
                    cx.timers.cancel(earlier, Timer::DownloadStall);
                }
                return cx.timers.set(at + patience, Timer::DownloadStall);
            }

            // The peer's other blocks will not arrive sooner.
            let is_late = |request: &BodyRequest| {
                request.from == connection && cx.now >= request.at + patience
            };
            let late: Vec<_> = self
                .requests
                .iter()
                .filter(|(_, request)| is_late(request))
                .map(|(id, _)| *id)
                .collect();
            for id in late {
                self.give_up(cx, peers, id, connection, cx.now.since(at));
            }
        }
    }

    /// Returns the pending request for the next block to validate, with the time that it may take.
    /// Returns `None` if there is no such request, or no other peer to compare its peer with.
    fn next_body(&self, cx: &Context, peers: &Peers) -> Option<NextBody> {
        let branch = self.ledger.best_branch()?;
        let (id, height) = branch.missing_bodies(1).next()?;
        let request = self.requests.get(&id)?;
        let held = held_height(&self.ledger, &branch, self.distrust, cx.now);
        let bytes = peers.get(&request.from)?.sync.expected_bytes(self.body_size);

        // Average how long the other peers that have the block would take for all that this one
        // has to send.
        let mut total = Duration::ZERO;
        let mut count = 0;
        for (other, peer) in peers.ready() {
            // A newcomer answers quickly, but has few of the blocks that would be given up.
            if *other == request.from || peer.sync.has_shared_within(SHARING_TIMEOUT, cx.now) {
                continue;
            }
            if !peer.sync.withholding && !peer.sync.body_time.is_zero() && held(peer) >= height {
                total += peer.sync.body_time.max(peer.sync.throughput.time_for(bytes));
                count += 1;
            }
        }
        let usual = total.checked_div(count)?;

        let patience = (usual * STALL_FACTOR).max(cx.config.timing.shortest_request_timeout());
        Some(NextBody { connection: request.from, at: request.at, patience })
    }

    /// Returns whether the download is blocked: more blocks are missing, but none may be requested
    /// before the next one arrives. The prompt peers are then idle, and only the late ones still
    /// have requests.
    fn is_held_up(&self) -> bool {
        let is_full = self.ledger.best_header().height > self.ledger.height() + BODY_WINDOW as u64;
        is_full && !self.ledger.wants_bodies(BODY_WINDOW)
    }

    /// Returns the shortest time that any peer other than `connection` has kept its oldest body
    /// request waiting.
    fn shortest_wait(&self, now: Time, connection: ConnectionId) -> Duration {
        let mut oldest = SmallMap::new();
        for request in self.requests.values().filter(|request| request.from != connection) {
            let at = oldest.get_or_insert_with(request.from, || request.at);
            *at = request.at.min(*at);
        }
        oldest.into_values().max().map_or(Duration::ZERO, |at| now.since(at))
    }

    /// Handles a peer that still hasn't sent an announced block long after its request was given
    /// up, counting that as an unanswered request.
    pub(crate) fn on_overdue_timer(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        id: BlockId,
        connection: ConnectionId,
    ) {
        let since = Time(cx.now.0.saturating_sub(ANSWER_TIMEOUT.as_micros() as u64));
        let is_overdue = peers.get_mut(&connection).is_some_and(|peer| {
            peer.sync.overdue_blocks.remove(&id) && !peer.has_sent_chunk(since)
        });
        if is_overdue && peers.has_received(since) {
            peers.on_request_timeout(cx, connection);
        }
    }
}
