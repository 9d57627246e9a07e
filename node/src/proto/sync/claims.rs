//! What peers claim about their chains, and how long the node waits for proof.
//!
//! A *claim* is the work that a peer says its chain has. It is *proven* once the node has headers
//! with that much work.
//!
//! A claim costs nothing, and neither does a new key, so penalties cannot keep a peer from
//! repeating one. Instead, once an *unproven peer* (an inbound peer that has sent no new header)
//! has left a claim unproven, the node distrusts all unproven peers for a while: it still asks them
//! for their headers, but does not wait for them.

use super::Synchronizer;
use crate::chain::{BlockId, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::CLAIM_TIMEOUT;
use crate::proto::peer_data::{Credibility, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Direction, Event, Time};
use crate::wire::Capabilities;

fn is_unproven(peer: &Peer) -> bool {
    peer.direction == Direction::Inbound && peer.sync.credibility != Credibility::Proved
}

/// The time until which the node doesn't wait for the chains claimed by unproven peers (inbound
/// ones that have sent no new header).
#[derive(Clone, Copy, Default)]
pub(super) struct Distrust(Time);

impl Distrust {
    /// Starts a period of distrust in all unproven peers if one of them has left a request for
    /// headers unanswered, or failed to prove its claim.
    pub(super) fn note_failure(&mut self, peer: &Peer, now: Time) {
        if is_unproven(peer) {
            self.0 = now + CLAIM_TIMEOUT;
        }
    }

    pub(super) fn applies_to(self, peer: &Peer, now: Time) -> bool {
        now < self.0 && is_unproven(peer)
    }
}

impl Synchronizer {
    /// Returns whether a peer claims more work than its known headers have.
    pub(super) fn claims_more_work(peer: &Peer, ledger: &Ledger) -> bool {
        peer.sync.work > peer.sync.best_known.and_then(|best| ledger.work(&best)).unwrap_or(0)
    }

    /// Returns whether a peer claims a chain with more work than the tip, and hasn't proved it.
    pub(super) fn claims_better_chain(peer: &Peer, ledger: &Ledger) -> bool {
        ledger.is_outweighed_by(peer.sync.work) && Self::claims_more_work(peer, ledger)
    }

    /// Returns whether a peer is a real node of the network: it has sent a new header, or it
    /// listens and all that it claims is proven.
    pub(crate) fn is_member(&self, peer: &Peer) -> bool {
        // A node behind a router listens too, although it names no port.
        let listens = peer.direction == Direction::Outbound
            || peer.listens.is_some()
            || peer.capabilities.has(Capabilities::ADDRESS_CHECKS);
        match peer.sync.credibility {
            Credibility::Proved => true,
            Credibility::Untested => listens && !Self::claims_more_work(peer, &self.ledger),
            Credibility::Overclaimed => false,
        }
    }

    /// Returns whether the node is still waiting for proof that a peer has a better chain.
    pub(super) fn awaits_proof(&self, cx: &Context, peers: &Peers) -> bool {
        for (_, peer) in peers.ready() {
            if !Self::claims_better_chain(peer, &self.ledger)
                || cx.now >= self.proof_deadline(peer, cx.now)
            {
                continue;
            }

            // Even a distrusted peer is waited for if all peers make claims, because the node then
            // knows nothing about the chain yet.
            if !self.distrust.applies_to(peer, cx.now) || self.all_claim_better_chains(peers) {
                return true;
            }
        }
        false
    }

    fn all_claim_better_chains(&self, peers: &Peers) -> bool {
        peers.ready().all(|(_, peer)| Self::claims_better_chain(peer, &self.ledger))
    }

    /// Returns the time by which a peer has to prove its claim. It gets extra time while its
    /// headers are arriving, because its link may be slow.
    fn proof_deadline(&self, peer: &Peer, now: Time) -> Time {
        let is_sending_headers = peer.sync.headers_request.is_some() && peer.is_sending(now);
        if is_sending_headers { self.claims_until + CLAIM_TIMEOUT } else { self.claims_until }
    }

    /// Records that a peer proved it has blocks that this node didn't know. If `more` headers
    /// follow, extends the deadline for peers to prove their chains.
    pub(super) fn note_proof(&mut self, cx: &Context, more: bool) {
        self.has_seen_proof = true;
        if more {
            self.claims_until = cx.now + CLAIM_TIMEOUT;
        }
    }

    /// Records that a peer has a block with a known header, and therefore its ancestors and at
    /// least its work.
    pub(super) fn note_peer_chain(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: &BlockId,
    ) {
        let Some(work) = self.ledger.work(id) else { return };
        let Some(height) = self.ledger.header(id).map(|header| header.height) else { return };
        if self.ledger.is_known_rival(id) {
            return;
        }
        let Some(peer) = peers.get_mut(&connection) else { return };

        // A block this high that is no rival is the final block, or descends from it.
        if peer.sync.side == Side::Rival
            && self.ledger.final_block().is_some_and(|block| height >= block.height)
        {
            peer.sync.side = Side::Same;
        }

        peer.note_announced_block(*id, cx.now);
        peer.sync.work = peer.sync.work.max(work);
        let proven_work = peer.sync.best_known.and_then(|best| self.ledger.work(&best));
        if proven_work.is_none_or(|proven| proven <= work) {
            peer.sync.best_known = Some(*id);
        }
        if peer.sync.raise_height(height) {
            cx.event(Event::PeerHeight { connection, height });
        }
    }

    /// Credits the peers whose claimed tips are now among the known headers, so that they needn't
    /// send the same headers.
    pub(super) fn note_proven_tips(&self, cx: &mut Context, peers: &mut Peers) {
        let is_proven =
            |id: &BlockId| self.ledger.header(id).is_some() && !self.ledger.is_invalid(id);
        let claimed = peers
            .ready()
            .filter_map(|(connection, peer)| Some((*connection, peer.sync.claimed_tip?)));
        for (connection, tip) in claimed.filter(|(_, tip)| is_proven(tip)).collect::<Vec<_>>() {
            self.note_peer_chain(cx, peers, connection, &tip);
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.claimed_tip = None;
                peer.sync.is_due_for_headers = false;
            }
        }
    }

    /// Lowers a peer's claimed work and height to what it has proved, once it sends no further
    /// headers.
    pub(super) fn end_claim(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let best = peer
            .sync
            .best_known
            .filter(|best| self.ledger.header(best).is_some())
            .unwrap_or(self.ledger.tip().id);
        let proven = self.ledger.work(&best).unwrap_or(0);
        if peer.sync.work <= proven {
            return;
        }

        peer.sync.work = proven;
        peer.sync.credibility.note_overclaim();
        self.distrust.note_failure(peer, cx.now);

        let height = self.ledger.header(&best).map_or(0, |header| header.height);
        if std::mem::replace(&mut peer.sync.height, height) != height {
            cx.event(Event::PeerHeight { connection, height });
        }
    }
}
