//! What peers claim about their chains, and how long the node waits for proof.
//!
//! A claim costs nothing, and neither does a new key, so penalties cannot keep a peer from repeating one. Instead, once an
//! *unproven peer* (an inbound peer that has sent no new header) has left a claim unproven, the node distrusts all unproven peers for a
//! while: it still asks them for their headers, but does not wait for them.

use super::Synchronizer;
use crate::chain::Ledger;
use crate::proto::context::Context;
use crate::proto::limits::CLAIM_TIMEOUT;
use crate::proto::peers::{Peer, Peers};
use crate::proto::{Direction, Time};
use crate::wire::Capabilities;
use std::time::Duration;

fn is_unproven(peer: &Peer) -> bool {
    peer.direction == Direction::Inbound && !peer.sync.has_proved
}

/// Until when the node distrusts unproven peers.
#[derive(Clone, Copy, Default)]
pub(super) struct Distrust(Time);

impl Distrust {
    /// A peer left a request for headers unanswered, or its answer did not prove its claim.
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
    /// Whether a peer claims more work than its known headers have.
    pub(super) fn claims_more_work(peer: &Peer, ledger: &Ledger) -> bool {
        peer.sync.work > peer.sync.best_known.and_then(|best| ledger.work(&best)).unwrap_or(0)
    }

    /// Whether a peer claims a chain with more work than the tip, and has not proved it.
    pub(super) fn claims_better_chain(peer: &Peer, ledger: &Ledger) -> bool {
        ledger.is_outweighed_by(peer.sync.work) && Self::claims_more_work(peer, ledger)
    }

    /// Whether a peer is another node of the network: it has sent a new header, or it listens and all that it claims is proven.
    pub(crate) fn is_member(&self, peer: &Peer) -> bool {
        // A node behind a router listens too, although it names no port.
        let listens = peer.direction == Direction::Outbound
            || peer.listens.is_some()
            || peer.capabilities.has(Capabilities::ADDRESS_CHECKS);
        peer.sync.has_proved || listens && !peer.sync.has_boasted && !Self::claims_more_work(peer, &self.ledger)
    }

    /// Whether the node still waits for proof that a peer has a better chain.
    pub(super) fn awaits_proof(&self, cx: &Context, peers: &Peers) -> bool {
        let claims = |peer: &Peer| Self::claims_better_chain(peer, &self.ledger);
        // On a slow line, the proof takes longer to arrive.
        let is_sending = |peer: &Peer| peer.sync.headers_request.is_some() && peer.is_sending(cx.now);
        let until = |peer: &Peer| self.claims_until + if is_sending(peer) { CLAIM_TIMEOUT } else { Duration::ZERO };
        // A node whose peers all make claims knows nothing about the chain yet.
        let is_ignored = |peer: &Peer| self.distrust.applies_to(peer, cx.now) && peers.ready().any(|(_, other)| !claims(other));
        peers.ready().any(|(_, peer)| claims(peer) && cx.now < until(peer) && !is_ignored(peer))
    }

    /// A peer proved that it has blocks that were unknown. If `more` follow, the node waits for them.
    pub(super) fn note_proof(&mut self, cx: &Context, more: bool) {
        self.checks_claims = true;
        if more {
            self.claims_until = cx.now + CLAIM_TIMEOUT;
        }
    }
}
