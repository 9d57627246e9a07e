//! Requests the bodies of blocks, and waits for them.
//!
//! A request is given up, and the body requested from another peer, in three cases:
//!
//! - The peer answers `NotFound`.
//! - The request *times out*: the peer has been silent for too long, or has sent only other data.
//! - The download *stalls*: the block that is validated next takes much longer than it would from
//!   the other peers.
//!
//! If the peer had announced the block, it still has to send it after a timeout or a stall. The
//! block is then *overdue*, and counts as an unanswered request unless it arrives.

use super::Synchronizer;
use super::body_sources::held_height;
use crate::chain::BlockId;
use crate::chain::limits::SNAPSHOT_INTERVAL;
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, BODIES_PER_PEER, BODY_WINDOW, COMPACT_BLOCK_DISTANCE, KNOWN_BLOCKS_PER_PEER,
    LATE_FACTOR, LONGEST_ANSWER_TIMEOUT, OUTBOX_AGE, SHARING_TIMEOUT, SMALL_CHUNK, STALL_FACTOR,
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
    /// When this block body became the next answer that the peer has to send, with no earlier
    /// request ahead of it.
    due_since: Time,
    /// How long the peer may stay silent before the body is requested from another peer, if one has
    /// the block.
    timeout: Duration,
    /// The size of the peer's window at the time of the request.
    window: usize,
    /// Whether the peer is penalized if it doesn't answer this request. That holds for only a few
    /// requests, or a single outage with a large download window would get the peer banned.
    counts_against_peer: bool,
    /// Whether the peer had announced the block when it was requested. A later announcement can
    /// overtake the answer that the peer lacked the block.
    was_announced: bool,
    /// Whether the peer has sent the block in compact form, which it may do only once per request.
    pub(super) has_compact: bool,
    /// The compact block, while transactions are missing.
    pub(super) partial: Option<Box<PartialBlock>>,
}

impl BodyRequest {
    /// Returns whichever of the two timeouts for this block body ends first.
    ///
    /// One restarts with each answer, because a slow peer is still sending what was requested
    /// earlier. The other doesn't, because a peer that sends only other data does not have the
    /// body.
    fn wait(&self, peer: &Peer, body_size: Option<usize>) -> Wait {
        let silent_since = peer.last_answer(self.at);
        let silence = Wait { since: silent_since, until: silent_since + self.timeout };

        let transfer_time = peer.sync.throughput.time_for(peer.sync.expected_bytes(body_size));
        let allowed = transfer_time.saturating_mul(LATE_FACTOR).max(ANSWER_TIMEOUT);
        let overall = Wait { since: self.due_since, until: self.due_since + allowed };

        if overall.until <= silence.until { overall } else { silence }
    }
}

/// A period at whose end a requested body is late.
struct Wait {
    since: Time,
    until: Time,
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

        // Only a new block is requested in compact form, because the transactions of old blocks are
        // not in the mempool.
        let is_new = !self.ledger.is_valid(&id)
            && height.abs_diff(self.ledger.height()) <= COMPACT_BLOCK_DISTANCE
            && self.ledger.best_header().height <= height.saturating_add(COMPACT_BLOCK_DISTANCE);
        let supports_compact = |peer: &Peer| peer.capabilities.has(Capabilities::COMPACT_BLOCKS);
        let wants_compact = is_new
            && cx.config.relay.compact_blocks
            && peers.get(&connection).is_some_and(supports_compact);
        let request =
            if wants_compact { Message::GetCompactBlock { id } } else { Message::GetBlock { id } };
        peers.send(cx, connection, request);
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
        let Some(peer) = peers.get_mut(&connection) else { return };

        let timeout = body_timeout(cx, peer);
        let request = BodyRequest {
            from: connection,
            at: cx.now,
            due_since: cx.now,
            timeout,
            window: peer.sync.body_window.size(),
            counts_against_peer: peer.sync.bodies.len() < BODIES_PER_PEER,
            was_announced: peer.sync.knows_block(&id),
            has_compact: false,
            partial: None,
        };

        peer.sync.bodies.push_back(id);
        self.requests.insert(id, request);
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
        self.throttled_until = self.throttled_until.max(cx.now) + time;
        cx.timers.set(self.throttled_until, Timer::Downloads);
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
        let was_expected = peer.sync.remove_body(id);
        peer.sync.overdue_blocks.remove(id);
        let request = match self.requests.get(id) {
            Some(request) if request.from == connection => self.remove_request(id),
            _ => None,
        };

        if was_expected {
            peer.sync.withholding = false;
            measure_answer(cx, peer, request.as_ref(), bytes);
        }
        was_expected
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

        // An answer that overtakes earlier requests means that the peer's queue is full; see
        // `relay::uploads`. The peer gets no further requests until it answers one of those.
        let is_declined = peer.capabilities.has(Capabilities::QUEUED_BLOCKS)
            && peer.sync.bodies.front() != Some(&id);
        if is_declined {
            peer.sync.remove_body(&id);
            peer.sync.body_window.shrink_to(peer.sync.bodies.len());
            self.remove_request(&id);
        } else {
            self.on_missing_body(cx, peers, connection, id);
        }
        true
    }

    /// Handles a peer that doesn't have a requested body. It gets fewer requests, and a penalty if
    /// the block is the tip that it has announced.
    fn on_missing_body(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let was_announced = self.requests.get(&id).is_some_and(|request| request.was_announced);

        // Without an announcement, this node only guessed from the peer's height that it has the
        // block. Each tip is penalized only once: the node asks again every few seconds, so a disk
        // that fails for a while would otherwise cost the peer its connection.
        let is_broken_promise =
            was_announced && self.must_have_body(peer, id) && peer.sync.denied_tip != Some(id);
        if is_broken_promise {
            peer.sync.denied_tip = Some(id);
        }
        self.end_request(cx, peers, &id, connection, 0);

        // The peer's window shrinks, or its fast answers would attract all requests. But a search
        // for a protocol's block asks every peer again and again, which must not slow down their
        // other blocks.
        let was_asked_blindly = !was_announced && self.search.includes(&id);
        if !was_asked_blindly && let Some(peer) = peers.get_mut(&connection) {
            peer.sync.body_window.shrink_to(peer.sync.body_window.size() / 4);
            peer.sync.withholding = true;
        }

        self.note_failed_source(id, connection, cx.now);
        self.note_gap(id, cx.now);
        if is_broken_promise {
            peers.penalize(cx, connection, Misbehavior::NotFound);
        }
    }

    /// Returns whether `peer`, if honest, must have the body of a block that it has announced.
    ///
    /// That holds only for its tip. It can lack older bodies because its disk is busy, or because
    /// it has pruned or lost them.
    fn must_have_body(&self, peer: &Peer, id: BlockId) -> bool {
        let Some(header) = self.ledger.header(&id) else { return true };

        // A peer that has just jumped to a snapshot lacks even the body of its tip.
        let may_be_snapshot = header.height.is_multiple_of(SNAPSHOT_INTERVAL);
        peer.sync.best_known == Some(id) && !may_be_snapshot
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
        let requested_at = match self.requests.get(&id) {
            Some(request) if request.from == connection => request.at,
            _ => return,
        };
        let Some(peer) = peers.get(&connection) else { return };

        let is_queued = self.is_busy_with_earlier(peer, requested_at, cx.now);
        let Some(request) = self.requests.get_mut(&id) else { return };
        if is_queued {
            request.due_since = cx.now;
        }

        // This compares the very time that the timer is set to. Comparing durations would differ by
        // rounding, and the block would never be requested again.
        let Wait { since, until } = request.wait(peer, self.body_size);
        if cx.now < until {
            return cx.timers.set(until, Timer::Body(id, connection));
        }

        let waited = cx.now.since(since);
        let has_other_source = self.has_other_source(peers, &id, connection, cx.now);
        let Some(request) = self.requests.get_mut(&id) else { return };

        // With nobody else to ask, the timeout doubles up to a limit. The limit is higher if no
        // peer has sent anything, because this node's own link is then slow or dead.
        let is_own_link_slow = waited < LONGEST_ANSWER_TIMEOUT && !peers.has_received(requested_at);
        let longest = if is_own_link_slow { LONGEST_ANSWER_TIMEOUT } else { ANSWER_TIMEOUT };
        if !has_other_source && waited < longest {
            request.timeout = (request.timeout * 2).min(longest);
            return cx.timers.set(since + request.timeout, Timer::Body(id, connection));
        }

        // A peer that has been sending long messages isn't blamed, because an outbox drops blocks
        // that wait for too long on a slow link.
        let is_at_fault = request.counts_against_peer
            && waited >= ANSWER_TIMEOUT
            && !is_own_link_slow
            && !peer.has_sent_chunk(requested_at);
        self.give_up(cx, peers, id, connection, waited);
        if is_at_fault {
            // The request counts as unanswered now, and must not count again as an overdue block.
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.overdue_blocks.remove(&id);
            }
            peers.on_request_timeout(cx, connection);
        }
        self.schedule(cx, peers);
    }

    /// Returns whether a peer is still sending a long message, or owes a body that was requested
    /// before `requested_at`.
    fn is_busy_with_earlier(&self, peer: &Peer, requested_at: Time, now: Time) -> bool {
        let oldest = peer.sync.bodies.front().and_then(|id| self.requests.get(id));
        peer.is_sending(now) || oldest.is_some_and(|oldest| oldest.at < requested_at)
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
        let request = self.remove_request(&id);
        let counts_against_peer = request.is_some_and(|request| request.counts_against_peer);
        self.note_failed_source(id, connection, cx.now);

        let Some(peer) = peers.get_mut(&connection) else { return };
        let sync = &mut peer.sync;
        sync.remove_body(&id);
        sync.body_window.shrink_to(sync.body_window.size() / 2);
        sync.withholding = true;
        // The timeout of the peer's next body is twice this time.
        sync.body_time = sync.body_time.max(waited);

        // A peer that announced the block still has to send it.
        let is_owed = counts_against_peer && sync.knows_block(&id);
        if is_owed && sync.overdue_blocks.len() < KNOWN_BLOCKS_PER_PEER {
            let is_new = sync.overdue_blocks.insert(id);
            if is_new {
                cx.set_timer(ANSWER_TIMEOUT, Timer::OverdueBlock(id, connection));
            }
        }
        peer.note_timeout(waited, cx.now);
    }

    /// Requests the next block to validate from another peer if its download takes much longer than
    /// that of other blocks. It holds up all blocks after it, so it gets a shorter timeout than
    /// they do.
    pub(super) fn replace_stalled(&mut self, cx: &mut Context, peers: &mut Peers) {
        while let Some(NextBody { connection, at, mut patience }) = self.next_body(cx, peers) {
            if cx.now >= at + patience && !self.is_held_up() {
                // All links may be slower than before. The other peers are then late too, and this
                // one gets more time.
                patience = patience.max(self.shortest_wait(cx.now, connection) * STALL_FACTOR);
            }
            if cx.now < at + patience {
                return self.set_stall_timer(cx, at + patience);
            }

            // All of the peer's requests that are as old are given up, since those blocks will not
            // arrive sooner.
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

    /// Moves the check for a stalled download to `due`. Only one such timer may be set, because
    /// each one that fires would set another.
    fn set_stall_timer(&mut self, cx: &mut Context, due: Time) {
        if let Some(earlier) = self.stall_check_at.replace(due) {
            cx.timers.cancel(earlier, Timer::DownloadStall);
        }
        cx.timers.set(due, Timer::DownloadStall);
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
            // A peer that is catching up itself isn't compared: it answers quickly, but has few of
            // the blocks that would be given up.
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
        let Some(peer) = peers.get_mut(&connection) else { return };
        let is_still_overdue = peer.sync.overdue_blocks.remove(&id);

        // A peer that has been sending long messages is excused, even if they have ended before the
        // request was given up: its outbox may have dropped the block behind them.
        let was_busy = peer.times.chunk.is_some_and(|at| cx.now.since(at) < OUTBOX_AGE);
        // No peer is blamed while nothing arrives from any of them.
        let given_up_at = Time(cx.now.0.saturating_sub(ANSWER_TIMEOUT.as_micros() as u64));
        if is_still_overdue && !was_busy && peers.has_received(given_up_at) {
            peers.on_request_timeout(cx, connection);
        }
    }
}

/// Returns how long a peer may stay silent after one more body is requested from it.
fn body_timeout(cx: &Context, peer: &Peer) -> Duration {
    let (shortest, longest) = cx.config.timing.request;

    // Allow three round trips for each queued block. A peer that was late has a smaller window, and
    // gets more time in proportion.
    let window = &peer.sync.body_window;
    let slowness = (window.initial() / window.size().max(1)).max(1) as u32;
    let queued = (peer.sync.bodies.len() + 1).min(BODIES_PER_PEER) as u32;
    let for_round_trips = peer.ping.rtt.unwrap_or(longest / 10) * 3 * queued * slowness;

    // Allow at least twice the usual time of a body, and of one of the chunks in which large bodies
    // arrive.
    let chunk_time = peer.sync.throughput.time_for(SMALL_CHUNK);
    let for_transfer = peer.sync.body_time.max(chunk_time) * 2;

    for_round_trips.max(for_transfer).min(longest).max(shortest)
}

/// Updates a peer's body time, window and throughput with an answer of `bytes` to `request`.
fn measure_answer(cx: &Context, peer: &mut Peer, request: Option<&BodyRequest>, bytes: usize) {
    let time = request.map_or(Duration::ZERO, |request| cx.now.since(request.at));
    peer.sync.body_time = (peer.sync.body_time * 3 + time) / 4;
    let Some(request) = request else { return };

    let rate_limit = cx.config.sync.bandwidth.map(|bandwidth| bandwidth / bytes.max(1) as u64);
    peer.sync.body_window.on_answer(&Sample {
        window: request.window,
        time,
        ping: peer.path.round_trip,
        rate_limit,
    });

    // A compact block says nothing about the throughput, because most of it was not transferred.
    if !request.has_compact {
        peer.sync.throughput.add(bytes, request.at, cx.now);
    }
}
