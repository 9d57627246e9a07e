//! Requests and checks headers.

use super::Synchronizer;
use crate::chain::{BlockId, Header, HeaderError};
use crate::proto::context::Context;
use crate::proto::limits::{ANSWER_TIMEOUT, HEADERS_PATIENCE, HEADERS_TRIPS, KNOWN_BLOCKS_PER_PEER, LONGEST_ANSWER_TIMEOUT};
use crate::proto::peer_data::{HeadersRequest, RefusedChain, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Direction, Event, Misbehavior, Requested};
use crate::shared_sort::SharedSort;
use crate::wire::Message;
use crate::wire::limits::MAX_HEADERS;
use std::cmp::Reverse;
use std::time::Duration;

/// Headers in one message.
pub(super) struct HeaderBatch<'a> {
    /// Whether they answer a request.
    pub(super) answer: bool,
    pub(super) headers: &'a [Header],
    pub(super) ids: Vec<BlockId>,
}

impl Synchronizer {
    /// Requests headers from the peer that claims the most work, unless a request is pending.
    pub(super) fn request_best_headers(&mut self, cx: &mut Context, peers: &mut Peers) {
        if self.headers_from.is_some_and(|from| peers.get(&from).is_some_and(is_pending)) {
            return;
        }
        self.headers_from = None;
        let offers = |peer: &Peer| peer.sync.announced_more || Self::claims_better_chain(peer, &self.ledger);
        let any_offers = || peers.ready().any(|(_, peer)| offers(peer));
        debug_assert!(self.has_offers || !any_offers(), "a peer offers headers unnoticed");
        self.has_offers = self.has_offers && any_offers();
        // A request to a distrusted peer leaves room for another one.
        while self.has_offers
            && self.headers_from.is_none()
            && !self.is_paused
            && let Some(connection) = self.best_source_of_headers(peers)
        {
            self.request_headers(cx, peers, connection);
        }
    }

    fn best_source_of_headers(&self, peers: &Peers) -> Option<ConnectionId> {
        // Headers are cheap to make up, so only as many of a chain are stored as are needed to download its blocks.
        let needs_more = |peer: &Peer| {
            self.uses_snapshot || peer.sync.best_known.map_or(0, |best| self.ledger.headers_ahead(&best)) < MAX_HEADERS
        };
        let better = peers
            .ready()
            .filter(|(_, peer)| !is_pending(peer) && Self::claims_better_chain(peer, &self.ledger) && needs_more(peer));
        // Outbound peers come first: an inbound one may claim any amount of work.
        let best = better.max_by_key(|(connection, peer)| {
            let outbound = peer.direction == Direction::Outbound;
            // The peer that has proved the most continues, so that others do not send the same headers.
            let proven = peer.sync.best_known.and_then(|best| self.ledger.work(&best));
            (!peer.sync.withholding, outbound, peer.sync.work, proven, peer.health.score(), Reverse(**connection))
        });
        let announced = || peers.ready().find(|(_, peer)| !is_pending(peer) && peer.sync.announced_more);
        best.or_else(announced).map(|(connection, _)| *connection)
    }

    /// Requests the headers after those known from a peer.
    pub(super) fn request_headers(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let is_on_main_chain =
            |id: &BlockId| self.ledger.header(id).is_some_and(|header| self.ledger.at_height(header.height) == Some(*id));
        let known = |peer: &Peer| peer.sync.best_known.filter(|best| peer.sync.repeats_headers || !is_on_main_chain(best));
        let known = peers.get(&connection).and_then(known);
        let locator = self.ledger.locator(&known.unwrap_or(self.ledger.tip().id));
        self.request_headers_after(cx, peers, connection, locator);
    }

    pub(super) fn request_headers_after(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        locator: Vec<BlockId>,
    ) {
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) else { return };
        if peer.sync.headers_request.is_some() || self.is_paused {
            return;
        }
        let request = cx.next_request();
        peer.sync.announced_more = false;
        if !self.distrust.applies_to(peer, cx.now) {
            self.headers_from.get_or_insert(connection);
        }
        peer.sync.headers_request = Some(HeadersRequest {
            request,
            at: cx.now,
            timeout: ANSWER_TIMEOUT.max(cx.config.timing.shortest_request_timeout()),
        });
        let message = self.probe(peer, cx.now).unwrap_or(Message::GetHeaders { locator });
        let patience = headers_patience(cx, peers, connection);
        cx.set_timer(patience, Timer::Headers(connection, request));
        cx.event(Event::RequestSent { connection, request: Requested::Headers });
        peers.send(cx, connection, message);
    }

    /// Headers arrived: the answer to a request, or the announcement of a block.
    pub(crate) fn on_headers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        answer: bool,
        headers: &[Header],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        if answer {
            if peer.sync.headers_request.take().is_none() && !peer.ping.take_unanswered() {
                return peers.penalize(cx, connection, Misbehavior::LateAnswer);
            }
            peer.note_answer(cx.now);
            self.has_offers = true;
            if peer.sync.side == Side::Probed {
                return self.on_probed(cx, peers, connection, headers);
            }
            // The answer shows anew what is still ahead of the clock.
            peer.sync.refused.take_if(|chain| matches!(**chain, RefusedChain::FromTheFuture { .. }));
        }
        let best_before = peer.sync.best_known;
        let batch = HeaderBatch { answer, headers, ids: headers.iter().map(Header::id).collect() };
        if headers.iter().skip(1).zip(&batch.ids).any(|(header, parent)| header.parent != *parent) {
            return peers.penalize(cx, connection, Misbehavior::UnconnectedHeaders);
        }
        if let Some(first) = batch.ids.iter().zip(headers).position(|(id, header)| self.ledger.is_rival(id, header)) {
            return self.on_rival(cx, peers, connection, &headers[first..]);
        }
        if !self.has_enough_work(cx, peers, connection, &batch) {
            return;
        }
        let ids = batch.ids;
        let (mut all, mut accepted, known) = (true, 0, self.ledger.headers());
        for (header, id) in headers.iter().zip(&ids) {
            match self.ledger.insert_header_with_id(*id, header, cx.clock()) {
                // A chain with an invalid block counts for nothing, even if the peer still considers it valid.
                Ok(_) if self.ledger.is_invalid(id) => {
                    all = false;
                    break;
                }
                Ok(_) => accepted += 1,
                // An announcement on an unknown chain.
                Err(HeaderError::UnknownParent(_)) if !answer => {
                    return self.on_unknown_chain(cx, peers, connection, ids.last().copied());
                }
                // The locator ended with the genesis block, so a correct answer always connects.
                Err(HeaderError::UnknownParent(_)) => {
                    return peers.penalize(cx, connection, Misbehavior::UnconnectedHeaders);
                }
                Err(error) => {
                    self.on_header_error(cx, peers, connection, &headers[accepted..], error);
                    all = false;
                    break;
                }
            }
        }
        if self.uses_snapshot && accepted > 0 {
            self.last_progress = cx.now;
        }
        let is_proof = self.ledger.headers() > known;
        if is_proof {
            self.note_proof(cx, answer && headers.len() >= MAX_HEADERS);
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.has_proved = true;
            }
        }
        // The peer has all their ancestors too, so it is enough to note the last ones.
        for id in ids.iter().take(accepted).skip(accepted.saturating_sub(KNOWN_BLOCKS_PER_PEER)) {
            self.note_peer_chain(cx, peers, connection, id);
        }
        if answer && let Some(peer) = peers.get_mut(&connection) {
            let last = ids.last().filter(|_| all).copied();
            // A full answer means that there are more.
            let more = last.is_some() && headers.len() >= MAX_HEADERS;
            peer.sync.best_known = last.or(peer.sync.best_known);
            peer.sync.has_more_headers = more && is_proof;
            peer.sync.repeats_headers = more && !is_proof && (peer.sync.repeats_headers || best_before == last);
            if more {
                let known = peer.sync.best_known.and_then(|best| self.ledger.work(&best));
                peer.sync.work = peer.sync.work.max(known.unwrap_or(0).saturating_add(1));
            } else {
                // The peer has no more headers.
                self.end_claim(cx, peers, connection);
            }
            if let Some(last) = last {
                self.ledger.expect_more_headers(&last, more);
            }
            self.note_proven_tips(cx, peers);
        }
        self.limit_headers(peers);
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// A peer announced or sent a block whose parent is unknown.
    pub(super) fn on_unknown_chain(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        tip: Option<BlockId>,
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            (peer.sync.claimed_tip, peer.sync.announced_more) = (tip, true);
            self.has_offers = true;
        }
        // The headers that another peer sends probably contain this one.
        self.request_best_headers(cx, peers);
    }

    /// Headers also prove the chains of other peers that have them: they need not send the same ones.
    fn note_proven_tips(&self, cx: &mut Context, peers: &mut Peers) {
        let is_proven = |id: &BlockId| self.ledger.header(id).is_some() && !self.ledger.is_invalid(id);
        let claimed = peers.ready().filter_map(|(connection, peer)| Some((*connection, peer.sync.claimed_tip?)));
        for (connection, tip) in claimed.filter(|(_, tip)| is_proven(tip)).collect::<Vec<_>>() {
            self.note_peer_chain(cx, peers, connection, &tip);
            if let Some(peer) = peers.get_mut(&connection) {
                (peer.sync.claimed_tip, peer.sync.announced_more) = (None, false);
            }
        }
    }

    /// A peer did not prove what it claims. From now on only the headers that are known from it count.
    fn end_claim(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let best = peer.sync.best_known.filter(|best| self.ledger.header(best).is_some()).unwrap_or(self.ledger.tip().id);
        let height = self.ledger.header(&best).map_or(0, |header| header.height);
        peer.sync.has_more_headers = false;
        if peer.sync.work > self.ledger.work(&best).unwrap_or(0) {
            peer.sync.work = self.ledger.work(&best).unwrap_or(0);
            peer.sync.has_boasted = true;
            self.distrust.note_failure(peer, cx.now);
            if std::mem::replace(&mut peer.sync.height, height) != height {
                cx.event(Event::PeerHeight { connection, height });
            }
        }
    }

    /// The ledger rejected the first of these consecutive headers.
    pub(super) fn on_header_error(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        headers: &[Header],
        error: HeaderError,
    ) {
        match error {
            // It may become valid soon, and clocks differ.
            HeaderError::FromTheFuture { allowed, .. } => {
                if let Some(peer) = peers.get_mut(&connection) {
                    self.note_future_chain(&mut peer.sync, headers, allowed);
                }
                if let Some(more) = self.future_headers.check(cx.now) {
                    cx.warn(format!("a header was rejected for now{more}: {error}"));
                }
            }
            // The sender may not have seen the invalid body.
            HeaderError::UnknownParent(_) | HeaderError::InvalidParent => {}
            HeaderError::Rival => self.on_rival(cx, peers, connection, headers),
            HeaderError::Invalid(reason) => {
                tracing::debug!(%reason, "invalid header");
                peers.penalize(cx, connection, Misbehavior::InvalidHeader);
            }
        }
    }

    /// Removes the headers and bodies of unvalidated blocks that no connected peer offers.
    pub(crate) fn prune_headers(&mut self, peers: &Peers) {
        if self.ledger.unvalidated_headers() > 0 {
            self.ledger.prune(peers.values().filter(|peer| !peer.is_closing()).filter_map(|peer| peer.sync.best_known));
            self.senders.retain(|id, _| self.ledger.header(id).is_some());
        }
    }

    /// Keeps unvalidated headers within their limit, whatever peers send.
    pub(super) fn limit_headers(&mut self, peers: &mut Peers) {
        if !self.ledger.exceeds_limit(1) {
            return;
        }
        self.prune_headers(peers);
        // Leaves some room, so that the next messages do not exceed the limit again.
        while self.ledger.exceeds_limit(2) {
            let offers_unvalidated = |peer: &Peer| {
                peer.sync.best_known.is_some_and(|best| self.ledger.header(&best).is_some() && !self.ledger.is_valid(&best))
            };
            let offering = peers.iter().filter(|(_, peer)| offers_unvalidated(peer));
            let mut offering: Vec<_> = offering
                .map(|(connection, peer)| (peer.direction == Direction::Outbound, peer.times.block, *connection))
                .collect();
            offering.shared_sort();
            if offering.is_empty() {
                return;
            }
            // Offers of inbound peers go first, then those of peers that have not sent a valid block for long.
            for (_, _, connection) in offering.iter().take(offering.len().div_ceil(2)) {
                if let Some(peer) = peers.get_mut(connection) {
                    (peer.sync.best_known, peer.sync.work) = (None, 0);
                }
            }
            self.prune_headers(peers);
        }
    }

    /// A peer has a block whose header is known, so it has its ancestors and at least its work.
    pub(super) fn note_peer_chain(&self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: &BlockId) {
        let (Some(work), Some(height)) = (self.ledger.work(id), self.ledger.header(id).map(|header| header.height)) else {
            return;
        };
        let Some(peer) = peers.get_mut(&connection).filter(|_| !self.ledger.is_known_rival(id)) else { return };
        if peer.sync.side == Side::Rival && self.ledger.final_block().is_some_and(|block| height >= block.height) {
            peer.sync.side = Side::Same;
        }
        peer.note_announced_block(*id, cx.now);
        peer.sync.work = peer.sync.work.max(work);
        if peer.sync.best_known.and_then(|best| self.ledger.work(&best)).is_none_or(|known| known <= work) {
            peer.sync.best_known = Some(*id);
        }
        if peer.sync.raise_height(height) {
            cx.event(Event::PeerHeight { connection, height });
        }
    }

    /// A request for headers was not answered in time.
    pub(crate) fn on_headers_timer(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, request: u64) {
        let pending = peers.get(&connection).and_then(|peer| peer.sync.headers_request.as_ref());
        let Some(pending) = pending.filter(|pending| pending.request == request) else { return };
        let (at, timeout) = (pending.at, pending.timeout);
        let silent_since = peers.get(&connection).map_or(at, |peer| peer.last_answer(at));
        if cx.now < at + timeout {
            let patience = headers_patience(cx, peers, connection);
            if cx.now < silent_since + patience {
                // The headers are arriving.
                cx.timers.set((silent_since + patience).min(at + timeout), Timer::Headers(connection, request));
                return;
            }
            cx.timers.set(at + timeout, Timer::Headers(connection, request));
            return self.ask_another_peer(cx, peers, connection);
        }
        // If no other peer answers either, this node's own connection may be slow: headers can take long where pongs still pass.
        let is_sending = cx.now < silent_since + ANSWER_TIMEOUT;
        let is_slow = timeout < LONGEST_ANSWER_TIMEOUT && (is_sending || !peers.has_answer_from_others(connection, at));
        let Some(peer) = peers.get_mut(&connection) else { return };
        if is_slow {
            let timeout = (timeout * 2).min(LONGEST_ANSWER_TIMEOUT);
            peer.sync.headers_request = Some(HeadersRequest { request, at, timeout });
            cx.timers.set(at + timeout, Timer::Headers(connection, request));
            if is_sending {
                return;
            }
            return self.ask_another_peer(cx, peers, connection);
        }
        peer.sync.headers_request = None;
        peer.note_request(false);
        self.end_claim(cx, peers, connection);
        peers.on_request_timeout(cx, connection);
        self.schedule(cx, peers);
    }

    /// The headers of a peer are late. They may still arrive, and meanwhile they are requested from another peer.
    fn ask_another_peer(&mut self, cx: &mut Context, peers: &mut Peers, late: ConnectionId) {
        if let Some(peer) = peers.get(&late) {
            self.distrust.note_failure(peer, cx.now);
        }
        self.headers_from.take_if(|from| *from == late);
        self.schedule(cx, peers);
    }
}

fn is_pending(peer: &Peer) -> bool {
    peer.sync.headers_request.is_some()
}

/// If a peer sends no part of the requested headers for this time, another one is asked as well.
fn headers_patience(cx: &Context, peers: &Peers, connection: ConnectionId) -> Duration {
    let trips = peers.get(&connection).and_then(|peer| peer.ping.rtt).map(|trip| trip * HEADERS_TRIPS);
    // `clamp` panics if the first bound is above the other.
    trips.unwrap_or(HEADERS_PATIENCE).min(ANSWER_TIMEOUT).max(cx.config.timing.shortest_request_timeout())
}
