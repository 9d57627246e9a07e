//! Requests the bodies of blocks and adds them to the ledger.

use super::Synchronizer;
use super::claims::Distrust;
use super::low_work::has_low_work;
use crate::chain::{Block, BlockId, Branch, Hash256, HeaderError, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, BODY_SOURCES, BODY_WINDOW, COMPACT_BLOCK_DISTANCE, KNOWN_BLOCKS_PER_PEER, LATE_FACTOR,
    LONGEST_ANSWER_TIMEOUT, SMALL_CHUNK, STALL_FACTOR, URGENT_BODIES,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::relay::blocks::PartialBlock;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, DropReason, Event, Misbehavior, Requested, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::{Capabilities, Message};
use std::cmp::Reverse;
use std::slice;
use std::sync::Arc;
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
        let tip = self.ledger.tip().height;
        let mut requests = Vec::new();
        let mut requested = SmallSet::new();
        // How many more bodies can be requested from each peer.
        let free = peers.ready().map(|(connection, peer)| (*connection, peer.sync.free_requests(self.body_size)));
        let mut free: SmallMap<_, _> = free.filter(|(_, slots)| *slots > 0).collect();
        for branch in self.ledger.branches() {
            if free.is_empty() {
                break;
            }
            let held = held_height(&self.ledger, &branch, self.distrust, cx.now);
            let holders = peers.ready().map(|(connection, peer)| (*connection, held(peer)));
            let holders: SmallMap<_, _> = holders.filter(|(_, height)| *height > 0).collect();
            // More than can be requested now, because free peers may not have the first ones. But a branch that no peer sends is not
            // searched to its end.
            let most = self.requests.len() + requests.len() + free.values().sum::<usize>();
            for (id, height) in branch.wanted_bodies(BODY_WINDOW).take(most) {
                if !free.keys().any(|connection| holders.contains_key(connection)) {
                    break;
                }
                // A compact block is requested before its header is known.
                if self.requests.contains_key(&id) || requested.contains(&id) {
                    continue;
                }
                let refusals = self.refusals.get(&id);
                let may_have = |connection: &ConnectionId| {
                    let refused = refusals.is_some_and(|refusals| refusals.contains_key(connection));
                    let in_branch = holders.get(connection).is_some_and(|most| *most >= height);
                    !refused && (in_branch || peers.get(connection).is_some_and(|peer| peer.sync.knows_block(&id)))
                };
                // A peer that did not send its last block gets no block that all others wait for, unless it is the only one.
                let is_reliable = |connection: &ConnectionId| peers.get(connection).is_some_and(|peer| !peer.sync.withholding);
                let is_urgent = height <= tip + URGENT_BODIES;
                let reliable_only = is_urgent && holders.keys().any(|connection| is_reliable(connection) && may_have(connection));
                let able =
                    free.iter().filter(|(connection, _)| may_have(connection) && (!reliable_only || is_reliable(connection)));
                // The peer with the most free slots weighted by its health, to spread the load. Of equal ones the oldest
                // connection.
                let best = able.max_by_key(|(connection, slots)| {
                    (**slots * usize::from(peers.health(connection).max(1)), Reverse(**connection))
                });
                let Some(connection) = best.map(|(connection, _)| *connection) else { continue };
                if let Some(slots) = free.get_mut(&connection) {
                    *slots -= 1;
                    if *slots == 0 {
                        free.remove(&connection);
                    }
                }
                requested.insert(id);
                requests.push((connection, id, height));
            }
        }
        for (connection, id, height) in requests {
            self.request_body(cx, peers, connection, id, height);
        }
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
        let is_new = height.abs_diff(self.ledger.height()) <= COMPACT_BLOCK_DISTANCE
            && self.ledger.best_header().height <= height.saturating_add(COMPACT_BLOCK_DISTANCE);
        let supports = |peer: &Peer| peer.capabilities.has(Capabilities::COMPACT_BLOCKS);
        let compact = is_new && cx.config.relay.compact_blocks && peers.get(&connection).is_some_and(supports);
        peers.send(cx, connection, if compact { Message::GetCompactBlock { id } } else { Message::GetBlock { id } });
    }

    /// A body is due from a peer. If the peer is silent for the timeout, the body is requested from another one.
    pub(super) fn expect_body(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: BlockId) {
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

    /// A body arrived: requested, or the announcement of a small new block.
    pub(crate) fn on_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        block: &Arc<Block>,
        answer: bool,
    ) {
        let id = block.id();
        let is_sought = self.search.includes(&id);
        if is_sought {
            self.on_sought(cx, id, &block.header);
        }
        let is_known = self.ledger.header(&id).is_some();
        let size = block.size() + cx.block_padding;
        let in_time = self.end_request(cx, peers, &id, connection, size);
        if in_time {
            let earlier = self.body_size.unwrap_or(0);
            self.body_size = Some(size.max(earlier - earlier / 8));
        }
        self.limit_bandwidth(cx, size);
        if let Some(peer) = peers.get_mut(&connection) {
            if is_known {
                peer.note_announced_block(id, cx.now);
            } else {
                // It counts as useful only when its header has proved valid.
                peer.sync.note_block(id);
            }
            if in_time {
                peer.note_answer(cx.now);
            } else if answer && is_known {
                // The peer is slow, and does send what it has.
                peer.sync.withholding = false;
                peer.ping.take_unanswered();
            }
        }
        if self.ledger.has_body(&id) || self.ledger.is_invalid(&id) {
            cx.report_dropped(Hash256(id.0), connection, DropReason::Duplicate);
            return self.schedule(cx, peers);
        }
        if is_sought && !is_known {
            // Its parent is requested next.
            return self.schedule(cx, peers);
        }
        if self.ledger.is_rival(&id, &block.header) {
            return self.on_rival(cx, peers, connection, slice::from_ref(&block.header));
        }
        if answer && !in_time && !is_known {
            // This was never requested.
            return peers.penalize(cx, connection, Misbehavior::LateAnswer);
        }
        if !is_known && has_low_work(&self.ledger, &block.header) {
            return self.schedule(cx, peers);
        }
        // The validation checks this for other blocks.
        if self.ledger.is_valid(&id) && !block.body_matches() {
            self.note_refusal(id, connection, cx.now);
            peers.penalize(cx, connection, Misbehavior::InvalidBlock);
            return self.schedule(cx, peers);
        }
        match self.ledger.insert_header_with_id(id, &block.header, cx.clock()) {
            Ok(_) => {
                if let Some(peer) = peers.get_mut(&connection) {
                    peer.sync.has_proved |= !is_known;
                }
                self.note_peer_chain(cx, peers, connection, &id);
                self.add_body(cx, peers, Some(connection), id, block);
                self.limit_headers(peers);
            }
            Err(HeaderError::UnknownParent(_)) => self.on_unknown_chain(cx, peers, connection, Some(id)),
            Err(error) => self.on_header_error(cx, peers, connection, slice::from_ref(&block.header), error),
        }
    }

    /// Adds a body whose header is known to the ledger; `from` is `None` for a block of this node.
    pub(crate) fn add_body(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: Option<ConnectionId>,
        id: BlockId,
        block: &Arc<Block>,
    ) {
        if self.ledger.is_valid(&id) {
            if self.ledger.insert_body(id, Arc::clone(block)) {
                self.history.push(Arc::clone(block));
            }
        } else if self.ledger.insert_body(id, Arc::clone(block))
            && let Some(sender) = from.and_then(|connection| peers.sender(connection))
        {
            if self.senders.len() >= BODY_SOURCES {
                // The lowest block belongs to a branch that will not be validated.
                let height = |id: &BlockId| self.ledger.header(id).map_or(0, |header| header.height);
                let lowest = self.senders.keys().min_by_key(|id| (height(id), **id)).copied();
                if let Some(lowest) = lowest {
                    self.senders.remove(&lowest);
                }
            }
            self.senders.insert(id, sender);
            self.downloaded += u64::from(self.is_active());
            cx.event(Event::BlockReceived {
                id,
                parent: block.header.parent,
                height: block.header.height,
                transactions: block.transactions.len(),
                size: block.size(),
                difficulty: block.header.difficulty,
                stream: block.header.stream,
                age: cx.age(&block.header),
                miner: block.header.miner,
                connection: sender.connection,
                peer: sender.id,
                header: cx.config.reports_transfers.then(|| Box::new((&block.header).into())),
            });
        }
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// Pauses requests for blocks if they arrive faster than the limit of the bandwidth allows.
    fn limit_bandwidth(&mut self, cx: &mut Context, bytes: usize) {
        let Some(bandwidth) = cx.config.sync.bandwidth else { return };
        let time = Duration::from_secs_f64(bytes as f64 / bandwidth.max(1) as f64);
        self.paused_until = self.paused_until.max(cx.now) + time;
        cx.timers.set(self.paused_until, Timer::Downloads);
    }

    /// A body of `bytes` arrived from a peer, or none will. Returns whether it was requested from this peer and expected.
    fn end_request(&mut self, cx: &Context, peers: &mut Peers, id: &BlockId, connection: ConnectionId, bytes: usize) -> bool {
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
        // Without an announcement this node only guessed from the peer's height that it has the block.
        if announced {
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
