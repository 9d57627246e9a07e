//! Requests headers, and waits for them.
//!
//! The node waits for one peer at a time, so that it does not get the same headers from all. It
//! asks those that claim a better chain, and then those that are due for another reason. A peer
//! that falls silent keeps its request until the timeout, but the node no longer waits for it, and
//! asks the next one. While the node's own download saturates its downlink, no peer counts as
//! silent.

use super::Synchronizer;
use super::tip_checks::take_check;
use crate::chain::{BlockId, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, HEADERS_PATIENCE, HEADERS_TRIPS, LONGEST_ANSWER_TIMEOUT,
};
use crate::proto::peer_data::{HeaderFlow, HeadersRequest, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Direction, Event, Requested, Time};
use crate::wire::limits::MAX_HEADERS;
use std::cmp::Reverse;
use std::time::Duration;

/// The kind of request that a peer's answer with headers belongs to.
pub(super) enum Asked {
    Nothing,
    /// A probe that asked whether the peer is still on a branch that conflicts with this node's
    /// finalized block.
    Probe,
    /// A tip check, which asked whether the peer has a block after the one that should be its tip.
    Check,
    Headers,
}

/// Why the answer to a request for headers isn't complete yet.
enum Delay {
    /// Parts of the answer are arriving. The node checks again at the given time.
    Arriving(Time),
    /// No part of the answer is arriving, but the request for headers hasn't timed out yet.
    Silent,
    /// The request for headers has timed out, but parts of the answer are still arriving.
    SlowPeer,
    /// The request has timed out, but no other peer has answered either, so this node's own
    /// connection may be slow. Headers can take a long time on a link that still delivers pongs.
    SlowDownlink,
    /// The request has timed out, and nothing excuses the peer.
    Unanswered,
}

impl Synchronizer {
    /// Requests headers from the peer that claims the most work, unless a request is pending.
    pub(super) fn request_best_headers(&mut self, cx: &mut Context, peers: &mut Peers) {
        if self.headers_from.is_some_and(|from| peers.get(&from).is_some_and(is_pending)) {
            return;
        }
        self.headers_from = None;

        debug_assert!(
            self.has_offers || !self.any_peer_offers_headers(peers),
            "a peer offers headers unnoticed"
        );
        self.has_offers = self.has_offers && self.any_peer_offers_headers(peers);

        // The node doesn't wait for a distrusted peer, so after asking one it asks the next peer
        // too.
        while self.has_offers
            && self.headers_from.is_none()
            && !self.is_paused
            && let Some(connection) = self.best_source_of_headers(peers, cx.now)
        {
            self.request_headers(cx, peers, connection);
        }
    }

    fn any_peer_offers_headers(&self, peers: &Peers) -> bool {
        peers.ready().any(|(_, peer)| {
            peer.sync.is_due_for_headers || Self::claims_better_chain(peer, &self.ledger)
        })
    }

    /// Returns the peer to ask for headers next: one that claims a better chain, or else one that
    /// is due for another reason.
    fn best_source_of_headers(&self, peers: &Peers, now: Time) -> Option<ConnectionId> {
        if let Some(connection) = self.best_claimant(peers) {
            return Some(connection);
        }

        // In a long download, every new block is on an unknown chain, which makes its sender due.
        // Such headers can wait.
        if !self.seeks_snapshot && self.is_behind(now, MAX_HEADERS as u64) {
            return None;
        }
        let due = peers.ready().find(|(_, peer)| !is_pending(peer) && peer.sync.is_due_for_headers);
        due.map(|(connection, _)| *connection)
    }

    /// Returns the most promising of the peers that claim a better chain and can be asked for its
    /// headers.
    fn best_claimant(&self, peers: &Peers) -> Option<ConnectionId> {
        // Headers are cheap to make up, so only as many of a chain are stored as are needed to
        // download its blocks.
        let needs_more = |peer: &Peer| {
            self.seeks_snapshot
                || peer.sync.best_known.map_or(0, |best| self.ledger.headers_ahead(&best))
                    < MAX_HEADERS
        };
        let claimants = peers.ready().filter(|(_, peer)| {
            !is_pending(peer) && Self::claims_better_chain(peer, &self.ledger) && needs_more(peer)
        });

        let best = claimants.max_by_key(|(connection, peer)| {
            // Outbound peers come first: an inbound one may claim any amount of work.
            let is_outbound = peer.direction == Direction::Outbound;
            // The peer that has proved the most continues, so that others do not send the same
            // headers.
            let proven_work = peer.sync.best_known.and_then(|best| self.ledger.work(&best));
            (
                !peer.sync.withholding,
                is_outbound,
                peer.sync.work,
                proven_work,
                peer.health.score(),
                Reverse(**connection),
            )
        });
        best.map(|(connection, _)| *connection)
    }

    /// Requests the headers that follow the known ones, whichever peer has sent those.
    fn request_headers(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let Some(peer) = peers.get(&connection) else { return };
        let start = match peer.sync.best_known {
            Some(best)
                if peer.sync.flow == HeaderFlow::Repeating
                    || is_on_other_branch(&self.ledger, &best) =>
            {
                best
            }
            _ => end_of_known_headers(&self.ledger),
        };

        let locator = self.ledger.locator(&start);
        self.request_headers_after(cx, peers, connection, locator);
    }

    /// Requests the headers after `locator` from a peer, unless it has a pending request. A peer on
    /// a refused chain gets a narrower request instead.
    pub(super) fn request_headers_after(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        locator: Vec<BlockId>,
    ) {
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) else { return };
        if is_pending(peer) || self.is_paused {
            return;
        }

        self.begin_waiting(cx.now);
        let request = cx.next_request();
        peer.sync.is_due_for_headers = false;
        peer.sync.asked_after = locator.first().copied();
        if !self.distrust.applies_to(peer, cx.now) {
            self.headers_from.get_or_insert(connection);
        }
        peer.sync.headers_request = Some(HeadersRequest {
            request,
            at: cx.now,
            may_be_answered: false,
            timeout: ANSWER_TIMEOUT.max(cx.config.timing.shortest_request_timeout()),
        });

        let message =
            self.probe(peer, cx.now).unwrap_or_else(|| self.request_beyond_refused(peer, locator));
        let patience = headers_patience(cx, peers, connection);
        cx.set_timer(patience, Timer::Headers(connection, request));
        cx.event(Event::RequestSent { connection, request: Requested::Headers });
        peers.send(cx, connection, message);
    }

    /// Ends a peer's request for headers when an answer arrives, and returns what kind of request
    /// it answers. That may be one that the node has given up.
    pub(super) fn end_headers_request(
        &mut self,
        peer: &mut Peer,
        headers: usize,
        now: Time,
    ) -> Asked {
        if take_check(peer, headers) {
            return Asked::Check;
        }
        let pending = peer.sync.headers_request.take();
        if pending.is_none() {
            let answers_timed_out_request = peer.ping.take_unanswered();
            if !answers_timed_out_request {
                return Asked::Nothing;
            }
        }

        peer.note_answer(now);
        self.has_offers = true;
        if peer.sync.side == Side::Probed { Asked::Probe } else { Asked::Headers }
    }

    /// Handles a late answer to a request for headers, by waiting longer, asking another peer too,
    /// or giving up.
    pub(crate) fn on_headers_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        request: u64,
    ) {
        let Some(delay) = judge_delay(cx, peers, connection, request, self.downlink_busy_at(peers))
        else {
            return;
        };
        let Some(peer) = peers.get_mut(&connection) else { return };
        let Some(pending) = &mut peer.sync.headers_request else { return };

        let timer = Timer::Headers(connection, request);
        match delay {
            Delay::Arriving(next_check) => cx.timers.set(next_check, timer),
            Delay::Silent => {
                cx.timers.set(pending.at + pending.timeout, timer);
                self.ask_another_peer(cx, peers, connection);
            }
            Delay::SlowPeer => cx.timers.set(double_timeout(pending), timer),
            Delay::SlowDownlink => {
                cx.timers.set(double_timeout(pending), timer);
                self.ask_another_peer(cx, peers, connection);
            }
            Delay::Unanswered => {
                let is_excused = pending.may_be_answered;
                let timeout = pending.timeout;
                if is_excused {
                    peer.sync.check.unanswered = 0;
                }
                peer.sync.headers_request = None;
                peer.sync.flow.stall();
                peer.note_timeout(timeout, cx.now);
                self.end_claim(cx, peers, connection);
                if !is_excused {
                    peers.on_request_timeout(cx, connection);
                }
                self.schedule(cx, peers);
            }
        }
    }

    /// Requests headers from another peer while those of the `late` one, which may still arrive,
    /// are overdue.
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

/// Returns whether a block is known, and is neither on the main chain nor on the best branch.
fn is_on_other_branch(ledger: &Ledger, id: &BlockId) -> bool {
    let Some(header) = ledger.header(id) else { return false };
    let is_on_best_branch =
        ledger.best_branch().is_some_and(|best| best.shared_height(id).is_some());
    ledger.at_height(header.height) != Some(*id) && !is_on_best_branch
}

/// Returns the block after which to request headers: the tip, or the second-to-last known header if
/// there are headers beyond the tip. A peer that has no further headers then sends the last one,
/// which proves its chain.
fn end_of_known_headers(ledger: &Ledger) -> BlockId {
    let best = ledger.best_header().id;
    match ledger.header(&best) {
        Some(header) if best != ledger.tip().id => header.parent,
        _ => best,
    }
}

/// Works out why the answer to a request for headers is late, or returns `None` if the request is
/// no longer pending.
fn judge_delay(
    cx: &Context,
    peers: &Peers,
    connection: ConnectionId,
    request: u64,
    downlink_busy_at: Option<Time>,
) -> Option<Delay> {
    let peer = peers.get(&connection)?;
    let pending =
        peer.sync.headers_request.as_ref().filter(|pending| pending.request == request)?;
    let deadline = pending.at + pending.timeout;
    let silent_since = peer.last_answer(pending.at);
    let patient_until = silent_since.max(downlink_busy_at.unwrap_or_default())
        + headers_patience(cx, peers, connection);

    let delay = if cx.now < deadline.min(patient_until) {
        Delay::Arriving(deadline.min(patient_until))
    } else if cx.now < deadline {
        Delay::Silent
    } else if pending.timeout >= LONGEST_ANSWER_TIMEOUT {
        Delay::Unanswered
    } else if cx.now < silent_since + ANSWER_TIMEOUT {
        Delay::SlowPeer
    } else if !peers.has_answer_from_others(connection, pending.at) {
        Delay::SlowDownlink
    } else {
        Delay::Unanswered
    };
    Some(delay)
}

/// Doubles the timeout of a request for headers, up to the limit, and returns the new deadline.
fn double_timeout(request: &mut HeadersRequest) -> Time {
    request.timeout = (request.timeout * 2).min(LONGEST_ANSWER_TIMEOUT);
    request.at + request.timeout
}

/// Returns how long a peer may send no part of the requested headers before another one is asked as
/// well.
fn headers_patience(cx: &Context, peers: &Peers, connection: ConnectionId) -> Duration {
    let Some(peer) = peers.get(&connection) else { return HEADERS_PATIENCE };
    let trips = peer.ping.rtt.map_or(HEADERS_PATIENCE, |trip| trip * HEADERS_TRIPS);

    // A long answer saturates the link, loses packets, and pauses until they are sent again.
    let has_begun =
        peer.sync.headers_request.as_ref().is_some_and(|request| peer.has_sent_chunk(request.at));
    let least = if has_begun { HEADERS_PATIENCE } else { Duration::ZERO };

    // This isn't a `clamp`, which would panic if the shortest timeout were above the longest.
    trips.max(least).min(ANSWER_TIMEOUT).max(cx.config.timing.shortest_request_timeout())
}
