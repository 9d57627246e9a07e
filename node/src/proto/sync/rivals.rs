//! Peers on a branch without this node's final block.
//!
//! They are not at fault, because finality is local. But their work does not count, and their
//! headers are not stored. When such a peer announces a block on an unknown chain, the node only
//! probes it: it asks for one header after the final block. A peer whose main chain lacks that
//! block answers with one of its own branch, or with the first header of its chain.

use super::Synchronizer;
use crate::chain::{BlockId, Header};
use crate::proto::context::Context;
use crate::proto::limits::RIVAL_WEIGHING;
use crate::proto::peer_data::{PeerSync, Refusal, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use crate::wire::{Capabilities, Message};
use std::slice;

/// Marks a peer as being on a branch that conflicts with this node's finalized block, and forgets
/// all that it has claimed or proved.
fn note_rival(sync: &mut PeerSync, now: Time) {
    // A peer that is being probed keeps that state, because the answer may still come.
    if sync.side == Side::Same {
        sync.side = Side::Rival;
        sync.refused = None;
        sync.next_weighing = now + RIVAL_WEIGHING;
    }
    sync.work = 0;
    sync.best_known = None;
    sync.claimed_tip = None;
    sync.low_work = None;
    sync.flow.stall();
    sync.is_due_for_headers = false;
}

/// Returns the known block on which the peer's rival branch (one without the final block) builds,
/// if it has proved one.
fn rival_parent(sync: &PeerSync) -> Option<BlockId> {
    match sync.refusal()? {
        Refusal::Rival { parent, .. } => Some(*parent),
        Refusal::FromTheFuture { .. } | Refusal::LowWork { .. } => None,
    }
}

impl Synchronizer {
    /// Marks a peer as being on a rival branch, which lacks this node's final block, starting with
    /// the first of `headers`.
    pub(super) fn on_rival(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        headers: &[Header],
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            note_rival(&mut peer.sync, cx.now);
            self.note_rival_chain(cx, &mut peer.sync, headers);
        }
        self.schedule(cx, peers);
    }

    /// Rechecks the peers after a block has become final. One whose best known block now conflicts
    /// with it is asked for headers, since it may have switched branches already.
    pub(crate) fn on_finalized(&mut self, cx: &mut Context, peers: &mut Peers) {
        for (_, peer) in peers.iter_mut() {
            let best = peer.sync.best_known.filter(|best| self.ledger.is_known_rival(best));
            let Some(header) = best.and_then(|best| self.ledger.header(&best)).copied() else {
                continue;
            };
            note_rival(&mut peer.sync, cx.now);
            self.note_rival_chain(cx, &mut peer.sync, slice::from_ref(&header));
            peer.sync.is_due_for_headers = true;
        }
        // The tip may have less work than before, so any peer's chain may be better now.
        self.has_offers = true;
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// Returns a request that checks whether the peer is still on a branch that conflicts with the
    /// finalized block, if that should be sent instead of a normal request for headers.
    pub(super) fn probe(&self, peer: &mut Peer, now: Time) -> Option<Message> {
        if peer.sync.side == Side::Same {
            return None;
        }
        let final_block = self.ledger.final_block()?;

        // Until the rival branch is known to be heavier, the peer gets a normal request at
        // intervals. Only its headers can show that the branch has overtaken the main chain.
        let is_heavier =
            matches!(peer.sync.refusal(), Some(Refusal::Rival { has_more_work: true, .. }));
        if !is_heavier && now >= peer.sync.next_weighing {
            peer.sync.next_weighing = now + RIVAL_WEIGHING;
            peer.sync.side = Side::Rival;
            return None;
        }

        let locator = [final_block.id].into_iter().chain(rival_parent(&peer.sync)).collect();
        peer.sync.side = Side::Probed;
        Some(match peer.capabilities.has(Capabilities::RANGES) {
            true => Message::GetHeadersUntil { locator, last: BlockId::default(), limit: 1 },
            false => Message::GetHeaders { locator },
        })
    }

    /// Handles the answer to a probe, which shows whether the peer is still on a branch that
    /// conflicts with this node's finalized block.
    pub(super) fn on_probed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        headers: &[Header],
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            let first = headers.first();
            let is_on_same_rival = first.is_some_and(|first| {
                Some(first.parent) == rival_parent(&peer.sync)
                    && self.ledger.is_rival(&first.id(), first)
            });
            // A peer that has none of the locator's blocks answers with the start of its chain.
            let is_on_other_rival = first.is_some_and(|first| first.height <= 1);

            if !is_on_same_rival {
                peer.sync.refused = None;
            }
            if is_on_same_rival || is_on_other_rival {
                peer.sync.side = Side::Rival;
            } else {
                peer.sync.side = Side::Same;
                peer.sync.is_due_for_headers = true;
            }
        }
        self.schedule(cx, peers);
    }
}
