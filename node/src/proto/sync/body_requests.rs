//! Requests the bodies of blocks, and waits for them.
//!
//! Branches are served in the order of their work, and the blocks of each from the lowest. A body is requested from one peer at a time:
//!
//! 1. The peer must have a free slot, may have the block, and has not refused it lately. The node's line must have room for it; see `line`.
//! 2. A block that is validated soon goes to a peer that withheld its last one only if no other peer may have it.
//! 3. Of these peers, the one with the most free slots, weighted by its health, gets the request, which spreads the load. Of equal ones,
//!    the fastest does if the line has no room for all, and otherwise the oldest connection.
//!
//! A body that is late is requested from another peer.

use super::Synchronizer;
use super::claims::Distrust;
use super::line::Sources;
use crate::chain::{BlockId, Branch, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, BODY_WINDOW, COMPACT_BLOCK_DISTANCE, KNOWN_BLOCKS_PER_PEER, LATE_FACTOR, LONGEST_ANSWER_TIMEOUT, SMALL_CHUNK,
    STALL_FACTOR, URGENT_BODIES,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::relay::blocks::PartialBlock;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Event, Misbehavior, Requested, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::{Capabilities, Message};
use std::cmp::Reverse;
use std::time::Duration;

/// A request for a body without an answer yet.
pub(super) struct BodyRequest {
    pub(super) from: ConnectionId,
    pub(super) at: Time,
    /// Since when the peer has had nothing else to send before.
    due_since: Time,
    /// After this time without a part of an answer the body is requested from another peer, if one has the block.
    timeout: Duration,
    /// Whether a compact block arrived. The peer cannot send another one.
    pub(super) has_compact: bool,
    /// The compact block, while transactions are missing.
    pub(super) partial: Option<Box<PartialBlock>>,
}

/// A body, and the peer that is to send it.
struct Assignment {
    connection: ConnectionId,
    id: BlockId,
    height: u64,
}

/// How many more bodies can be requested from each peer that has room for one.
struct FreeSlots(SmallMap<ConnectionId, usize>);

impl FreeSlots {
    fn of(peers: &Peers, body_size: Option<usize>) -> Self {
        let slots = peers.ready().map(|(connection, peer)| (*connection, peer.sync.free_requests(body_size)));
        Self(slots.filter(|(_, slots)| *slots > 0).collect())
    }

    fn take(&mut self, connection: ConnectionId) {
        let Some(slots) = self.0.get_mut(&connection) else { return };
        *slots -= 1;
        if *slots == 0 {
            self.0.remove(&connection);
        }
    }
}

/// The peers that may have blocks of a branch.
struct Holders {
    /// Up to which height each may have them.
    heights: SmallMap<ConnectionId, u64>,
    /// `None` if the line can serve all of them at once.
    sources: Option<Sources>,
}

impl Holders {
    fn has_room_for(&self, peers: &Peers, connection: ConnectionId) -> bool {
        let Some(sources) = &self.sources else { return true };
        peers.get(&connection).is_some_and(|peer| sources.admits(connection, peer))
    }
}

impl Synchronizer {
    /// Requests missing bodies from the peers that may have them.
    pub(super) fn request_bodies(&mut self, cx: &mut Context, peers: &mut Peers) {
        if cx.now < self.paused_until {
            return;
        }
        self.replace_stalled(cx, peers);
        if !self.ledger.wants_bodies(BODY_WINDOW) {
            return;
        }
        for Assignment { connection, id, height } in self.assign_bodies(peers, cx.now) {
            self.request_body(cx, peers, connection, id, height);
        }
    }

    /// Distributes the missing bodies of all branches over the free slots of the peers.
    fn assign_bodies(&self, peers: &Peers, now: Time) -> Vec<Assignment> {
        let mut free = FreeSlots::of(peers, self.body_size);
        let mut assignments = Vec::new();
        let mut assigned = SmallSet::new();
        for branch in self.ledger.branches() {
            if free.0.is_empty() {
                break;
            }
            let mut holders = self.holders(peers, &branch, now);

            // More than can be requested now, because free peers may not have the first ones. But a branch that no peer sends is not
            // searched to its end.
            let most = self.requests.len() + assignments.len() + free.0.values().sum::<usize>();
            for (id, height) in branch.wanted_bodies(BODY_WINDOW).take(most) {
                let can_send = |connection| holders.heights.contains_key(connection) && holders.has_room_for(peers, *connection);
                if !free.0.keys().any(can_send) {
                    break;
                }
                // A compact block is requested before its header is known.
                if self.requests.contains_key(&id) || assigned.contains(&id) {
                    continue;
                }
                if let Some(connection) = self.best_source_of_body(peers, &free, &holders, id, height) {
                    free.take(connection);
                    if let Some(sources) = &mut holders.sources {
                        sources.add(connection);
                    }
                    assigned.insert(id);
                    assignments.push(Assignment { connection, id, height });
                }
            }
        }
        assignments
    }

    /// Each branch has its own sources, so that peers that withhold one don't hold up the others.
    fn holders(&self, peers: &Peers, branch: &Branch<'_>, now: Time) -> Holders {
        let held = held_height(&self.ledger, branch, self.distrust, now);
        let heights = peers.ready().map(|(connection, peer)| (*connection, held(peer)));
        let heights: SmallMap<ConnectionId, u64> = heights.filter(|(_, height)| *height > 0).collect();

        let limit = self.most_sources();
        let offering = heights.keys().filter_map(|connection| peers.get(connection));
        let sources = (heights.len() > limit).then(|| Sources::new(limit, self.body_size, offering));
        Holders { heights, sources }
    }

    /// Applies the rules at the top of this file.
    fn best_source_of_body(
        &self,
        peers: &Peers,
        free: &FreeSlots,
        holders: &Holders,
        id: BlockId,
        height: u64,
    ) -> Option<ConnectionId> {
        let refusals = self.refusals.get(&id);
        let may_have = |connection: &ConnectionId| {
            let has_refused = refusals.is_some_and(|refusals| refusals.contains_key(connection));
            let has_branch = holders.heights.get(connection).is_some_and(|most| *most >= height);
            !has_refused && (has_branch || peers.get(connection).is_some_and(|peer| peer.sync.knows_block(&id)))
        };

        let is_urgent = height <= self.ledger.tip().height + URGENT_BODIES;
        let reliable_only =
            is_urgent && holders.heights.keys().any(|connection| is_reliable(peers, connection) && may_have(connection));
        let is_able = |connection: &ConnectionId| {
            may_have(connection) && (!reliable_only || is_reliable(peers, connection)) && holders.has_room_for(peers, *connection)
        };
        let able = free.0.iter().filter(|(connection, _)| is_able(connection));

        let best = able.max_by_key(|(connection, slots)| {
            let health = usize::from(peers.health(connection).max(1));
            let speed = holders.sources.as_ref().and_then(|_| peers.get(connection)).map(Sources::speed);
            (**slots * health, speed, Reverse(**connection))
        });
        best.map(|(connection, _)| *connection)
    }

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
        let compact = is_new && cx.config.relay.compact_blocks && peers.get(&connection).is_some_and(supports);
        peers.send(cx, connection, if compact { Message::GetCompactBlock { id } } else { Message::GetBlock { id } });
    }

    /// A body is due from a peer. If the peer is silent for the timeout, the body is requested from another one.
    pub(super) fn expect_body(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: BlockId) {
        self.begin_waiting(cx.now);
        let (least, most) = cx.config.timing.request;
        let Some(peer) = peers.get_mut(&connection) else { return };
        // Three round trips for each queued block, or twice the usual time of a body. The window of a peer that was late is
        // smaller, and its timeout longer.
        let slowness = (cx.config.sync.parallel_downloads / peer.sync.body_window.max(1)) as u32;
        let queue = peer.sync.bodies.len() as u32 + 1;
        let timeout = peer.ping.rtt.unwrap_or(most / 10) * 3 * queue * slowness;
        // Large bodies arrive in chunks.
        let chunk = peer.sync.throughput.time_for(SMALL_CHUNK);
        let timeout = timeout.max(peer.sync.body_time * 2).max(chunk * 2).min(most).max(least);
        peer.sync.bodies.insert(id);
        self.requests.insert(
            id,
            BodyRequest { from: connection, at: cx.now, due_since: cx.now, timeout, has_compact: false, partial: None },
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

    /// A body of `bytes` arrived from a peer, or none will. Returns whether it was requested from this peer and expected.
    pub(super) fn end_request(
        &mut self,
        cx: &Context,
        peers: &mut Peers,
        id: &BlockId,
        connection: ConnectionId,
        bytes: usize,
    ) -> bool {
        let Some(peer) = peers.get_mut(&connection) else { return false };
        let expected = peer.sync.bodies.remove(id);
        peer.sync.withholding &= !expected;
        peer.sync.overdue_blocks.remove(id);
        let request = match self.requests.get(id) {
            Some(request) if request.from == connection => self.remove_request(id),
            _ => None,
        };
        if expected {
            peer.sync.body_window = (peer.sync.body_window + 1).min(cx.config.sync.parallel_downloads);
            let time = request.as_ref().map_or(Duration::ZERO, |request| cx.now.since(request.at));
            peer.sync.body_time = (peer.sync.body_time * 3 + time) / 4;
            // Most of a compact block was not transferred.
            if let Some(request) = request.filter(|request| !request.has_compact) {
                peer.sync.throughput.add(bytes, request.at, cx.now);
            }
        }
        expected
    }

    /// A peer does not have a block. Returns false if the block was not requested from it. [`Synchronizer::schedule`] has to follow.
    pub(crate) fn on_not_found(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: BlockId) -> bool {
        if self.on_missing_snapshot(connection, &id) {
            return true;
        }
        let Some(peer) = peers.get_mut(&connection) else { return false };
        peer.sync.overdue_blocks.remove(&id);
        if !peer.sync.bodies.contains(&id) {
            return false;
        }
        let announced = peer.sync.knows_block(&id);
        let is_tip = peer.sync.best_known == Some(id) || self.ledger.header(&id).is_none();
        self.end_request(cx, peers, &id, connection, 0);
        // A search asks every peer again and again, which must not slow down their other blocks.
        if (announced || !self.search.includes(&id))
            && let Some(peer) = peers.get_mut(&connection)
        {
            // Otherwise its fast answers would attract all requests.
            peer.sync.body_window = (peer.sync.body_window / 4).max(1);
            peer.sync.withholding = true;
        }
        self.note_refusal(id, connection, cx.now);
        self.note_gap(id, cx.now);
        // Without an announcement this node only guessed from the peer's height that it has the block. And even an honest peer can
        // lack those below its tip: its disk may be busy, or it may have pruned or lost them.
        if announced && is_tip {
            peers.penalize(cx, connection, Misbehavior::NotFound);
        }
        true
    }

    /// A body is late. Asks another peer that has it. If there is none, waits longer, and in the end gives the request up.
    pub(crate) fn on_body_timer(&mut self, cx: &mut Context, peers: &mut Peers, id: BlockId, connection: ConnectionId) {
        let Some(at) = self.requests.get(&id).filter(|request| request.from == connection).map(|request| request.at) else {
            return;
        };
        let Some(peer) = peers.get(&connection) else { return };
        let is_before = |other: &BodyRequest| other.from == connection && other.at < at;
        let is_next = !peer.is_sending(cx.now) && !self.requests.values().any(is_before);
        let Some(request) = self.requests.get_mut(&id) else { return };
        let timeout = request.timeout;
        // A slow peer still sends what was requested before. But one that sends only other data does not have the body.
        let silent_since = peer.last_answer(at);
        if !is_next {
            request.due_since = cx.now;
        }
        let expected = peer.sync.throughput.time_for(peer.sync.expected_bytes(self.body_size));
        let latest = request.due_since + expected.saturating_mul(LATE_FACTOR).max(ANSWER_TIMEOUT);
        // Compares the same sum that the timer is set to. Comparing durations would differ by rounding, and the block would
        // never be requested again.
        let due = (silent_since + timeout).min(latest);
        if cx.now < due {
            return cx.timers.set(due, Timer::Body(id, connection));
        }
        let waited = cx.now.since(if due == latest { request.due_since } else { silent_since });
        let height = self.ledger.header(&id).map_or(0, |header| header.height);
        let branch = self.ledger.branches().find(|branch| branch.shared_height(&id).is_some());
        let holds = |branch, peer| held_height(&self.ledger, branch, self.distrust, cx.now)(peer) >= height;
        let has_other_source = peers.ready().any(|(other, peer)| {
            let may_have = branch.as_ref().is_some_and(|branch| holds(branch, peer)) || peer.sync.knows_block(&id);
            *other != connection && (may_have || self.search.includes(&id)) && peer.sync.free_requests(self.body_size) > 0
        });
        // If no peer sends anything, this node's own connection is slow or dead.
        let is_slow = waited < LONGEST_ANSWER_TIMEOUT && !peers.has_received(at);
        let longest = if is_slow { LONGEST_ANSWER_TIMEOUT } else { ANSWER_TIMEOUT };
        if !has_other_source && waited < longest {
            request.timeout = (timeout * 2).min(longest);
            return cx.timers.set(silent_since + request.timeout, Timer::Body(id, connection));
        }
        // Peers drop blocks that wait for too long on a slow line.
        let is_silent = !peer.has_sent_long(at);
        self.give_up(cx, peers, id, connection, waited);
        if waited >= ANSWER_TIMEOUT && !is_slow && is_silent {
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.overdue_blocks.remove(&id);
            }
            peers.on_request_timeout(cx, connection);
        }
        self.schedule(cx, peers);
    }

    /// A body is requested from another peer from now on.
    fn give_up(&mut self, cx: &mut Context, peers: &mut Peers, id: BlockId, connection: ConnectionId, waited: Duration) {
        self.remove_request(&id);
        self.note_refusal(id, connection, cx.now);
        let Some(peer) = peers.get_mut(&connection) else { return };
        let sync = &mut peer.sync;
        sync.bodies.remove(&id);
        sync.body_window = (sync.body_window / 2).max(1);
        sync.withholding = true;
        // The next body gets twice this time.
        sync.body_time = sync.body_time.max(waited);
        // A peer that announced the block still has to send it.
        if sync.knows_block(&id) && sync.overdue_blocks.len() < KNOWN_BLOCKS_PER_PEER && sync.overdue_blocks.insert(id) {
            cx.set_timer(ANSWER_TIMEOUT, Timer::OverdueBlock(id, connection));
        }
        peer.note_request(false);
    }

    /// Requests the block that is validated next from another peer if it takes much longer than others. It delays all blocks after
    /// it, so it does not get the time that other blocks have.
    fn replace_stalled(&mut self, cx: &mut Context, peers: &mut Peers) {
        loop {
            let next = self.ledger.best_branch().and_then(|branch| {
                let (id, height) = branch.missing_bodies(1).next()?;
                let request = self.requests.get(&id)?;
                let held = held_height(&self.ledger, &branch, self.distrust, cx.now);
                // How long the other peers that have it would take for all that this one has to send.
                let others = peers.ready().filter(|(other, _)| **other != request.from).map(|(_, peer)| peer);
                let measured =
                    others.filter(|peer| !peer.sync.withholding && !peer.sync.body_time.is_zero() && held(peer) >= height);
                let bytes = peers.get(&request.from)?.sync.expected_bytes(self.body_size);
                let times = measured.map(|peer| peer.sync.body_time.max(peer.sync.throughput.time_for(bytes)));
                let (sum, count) = times.fold((Duration::ZERO, 0), |(sum, count), time| (sum + time, count + 1));
                let usual = sum.checked_div(count)?;
                Some((request.from, request.at, (usual * STALL_FACTOR).max(cx.config.timing.shortest_request_timeout())))
            });
            let Some((connection, at, mut patience)) = next else { return };
            if cx.now >= at + patience {
                // If all lines are slower than before, the other peers are late too.
                patience = patience.max(self.shortest_wait(cx.now, connection) * STALL_FACTOR);
            }
            if cx.now < at + patience {
                // There is one such timer, because each one that fires would set another.
                if let Some(earlier) = self.next_check.replace(at + patience) {
                    cx.timers.cancel(earlier, Timer::Stalled);
                }
                return cx.timers.set(at + patience, Timer::Stalled);
            }
            // Its other blocks will not arrive sooner.
            let is_late = |request: &BodyRequest| request.from == connection && cx.now >= request.at + patience;
            let late: Vec<_> = self.requests.iter().filter(|(_, request)| is_late(request)).map(|(id, _)| *id).collect();
            for id in late {
                self.give_up(cx, peers, id, connection, cx.now.since(at));
            }
        }
    }

    /// For how long each of the other peers has sent none of its requested bodies, at least.
    fn shortest_wait(&self, now: Time, connection: ConnectionId) -> Duration {
        let mut oldest = SmallMap::new();
        for request in self.requests.values().filter(|request| request.from != connection) {
            let at = oldest.get_or_insert_with(request.from, || request.at);
            *at = request.at.min(*at);
        }
        oldest.into_values().max().map_or(Duration::ZERO, |at| now.since(at))
    }

    /// A peer had time to send an overdue block and did not.
    pub(crate) fn on_overdue_timer(&self, cx: &mut Context, peers: &mut Peers, id: BlockId, connection: ConnectionId) {
        let since = Time(cx.now.0.saturating_sub(ANSWER_TIMEOUT.as_micros() as u64));
        let is_overdue =
            peers.get_mut(&connection).is_some_and(|peer| peer.sync.overdue_blocks.remove(&id) && !peer.has_sent_long(since));
        if is_overdue && peers.has_received(since) {
            peers.on_request_timeout(cx, connection);
        }
    }
}

/// Whether a peer has sent its last requested body in time.
fn is_reliable(peers: &Peers, connection: &ConnectionId) -> bool {
    peers.get(connection).is_some_and(|peer| !peer.sync.withholding)
}

/// Up to which height a peer may have the blocks of a branch. A peer that claims more work than its known headers have may have all
/// blocks up to its claimed height, unless it is distrusted. Any peer may have a branch that a protocol names.
fn held_height(ledger: &Ledger, branch: &Branch<'_>, distrust: Distrust, now: Time) -> impl Fn(&Peer) -> u64 {
    let is_wanted = branch.is_wanted();
    move |peer| {
        if is_wanted {
            return u64::MAX;
        }
        let shared = peer.sync.best_known.and_then(|best| branch.shared_height(&best)).unwrap_or(0);
        let is_believed = Synchronizer::claims_more_work(peer, ledger) && !distrust.applies_to(peer, now);
        shared.max(if is_believed { peer.sync.height } else { 0 })
    }
}
