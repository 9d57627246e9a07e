//! Chains that peers have proved, but that this node cannot follow: their blocks are ahead of its
//! clock, or lack its final block.
//!
//! Their headers aren't stored, so the node keeps a summary for each peer; see `refused`. The first
//! refused header must pass all other rules, and those after it count only with a valid proof of
//! work.
//!
//! A peer that leaves such a chain needn't say so, and one with no new blocks has nothing to
//! announce. So the node asks again: for headers from the future once their time has come, and a
//! rival at intervals.

use super::Synchronizer;
use crate::chain::{Header, Ledger};
use crate::proto::Obstacle;
use crate::proto::context::Context;
use crate::proto::limits::RIVAL_PROBE;
use crate::proto::peer_data::{ChainEnd, PeerSync, Refusal, RefusedChain, Side};
use crate::proto::peers::Peers;
use std::iter::successors;

/// Returns the verified end of a chain of consecutive headers, if the first one follows a known
/// block and is sound.
fn verified_end(ledger: &Ledger, headers: &[Header]) -> Option<ChainEnd> {
    let (first, rest) = headers.split_first()?;
    if !ledger.is_sound(&first.id(), first) {
        return None;
    }
    Some(ChainEnd::proven(ledger.work(&first.parent)?, first, rest))
}

impl Synchronizer {
    /// Remembers that a peer's chain is refused for now, because the first of `headers` is more
    /// than `allowed` milliseconds ahead of the clock.
    pub(super) fn note_future_chain(
        &mut self,
        peer: &mut PeerSync,
        headers: &[Header],
        allowed: u64,
    ) {
        let Some(end) = verified_end(&self.ledger, headers) else { return };

        // The node asks again once half of the headers are no longer in the future. Each answer
        // repeats those that are still refused, so it gets each header about twice.
        let middle = &headers[(headers.len() - 1) / 2];
        let due = Some(headers[0].time.max(middle.time).saturating_sub(allowed));

        peer.refused =
            Some(Box::new(RefusedChain { reason: Refusal::FromTheFuture { allowed, due }, end }));
        self.has_obstacles = true;
    }

    /// Remembers that a peer's chain is refused, because the first of `headers` is on a branch
    /// without this node's final block.
    pub(super) fn note_rival_chain(
        &mut self,
        cx: &Context,
        peer: &mut PeerSync,
        headers: &[Header],
    ) {
        let Some(end) = verified_end(&self.ledger, headers) else { return };
        let parent = headers[0].parent;

        // A peer can't make this walk long at will: a rival branch doesn't grow, and its
        // unvalidated headers are pruned.
        let ancestors = successors(Some(parent), |id| Some(self.ledger.header(id)?.parent));
        let mut heights = ancestors.map_while(|id| Some((id, self.ledger.header(&id)?.height)));
        let fork = heights
            .find(|(id, height)| self.ledger.at_height(*height) == Some(*id))
            .map_or(0, |(_, height)| height);

        let (since, had_more_work) = match peer.refusal() {
            Some(Refusal::Rival { since, has_more_work, .. }) => (*since, *has_more_work),
            _ => (cx.now, false),
        };
        let has_more_work = had_more_work || self.is_proven_heavier(&end);
        let reason =
            Refusal::Rival { parent, fork, has_more_work, since, next_probe: cx.now + RIVAL_PROBE };
        peer.refused = Some(Box::new(RefusedChain { reason, end }));
        self.has_obstacles = true;
    }

    pub(super) fn is_proven_heavier(&self, end: &ChainEnd) -> bool {
        end.proof.is_some_and(|proof| self.ledger.is_outweighed_by(proof.work))
    }

    /// Marks the peers on refused chains that are due to be asked for headers again. The caller
    /// must then call [`Synchronizer::schedule`].
    pub(crate) fn recheck_obstacles(&mut self, cx: &mut Context, peers: &mut Peers) {
        if !std::mem::take(&mut self.has_obstacles) {
            return;
        }

        for (_, peer) in peers.iter_mut() {
            let is_due = match peer.sync.refused.as_deref_mut().map(|chain| &mut chain.reason) {
                None | Some(Refusal::LowWork { .. }) => continue,
                Some(Refusal::FromTheFuture { due, .. }) => {
                    due.take_if(|due| *due <= cx.clock()).is_some()
                }
                Some(Refusal::Rival { .. }) if peer.sync.side == Side::Same => {
                    peer.sync.refused = None;
                    continue;
                }
                Some(Refusal::Rival { next_probe, .. }) if *next_probe <= cx.now => {
                    *next_probe = cx.now + RIVAL_PROBE;
                    true
                }
                Some(Refusal::Rival { .. }) => false,
            };
            peer.sync.is_due_for_headers |= is_due;
            self.has_offers |= is_due;
            self.has_obstacles = true;

            if let Some(Obstacle::FinalBlock { fork, has_more_work: true }) =
                peer.sync.obstacle(cx, &self.ledger)
                && let Some(more) = self.rival_warnings.check(cx.now)
            {
                let peer = peer.id.short();
                cx.warn(format!(
                    "{peer} follows a heavier chain that leaves this one after block {fork}, \
                     without the final block{more}"
                ));
            }
        }
    }
}
