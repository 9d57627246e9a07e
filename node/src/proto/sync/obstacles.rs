//! Chains that peers have proved, but that this node cannot follow: their blocks are ahead of its
//! clock, or lack its final block.
//!
//! Their headers aren't stored, so the node keeps a summary for each peer; see `refused`. The first
//! refused header must pass all other rules, and those after it count only with a valid proof of
//! work. The node weighs only the first message of a rival's headers, so it may not notice that a
//! deep fork, or a branch with another kind of proof, has more work than its own chain.
//!
//! A peer that leaves such a chain needn't say so, and one with no new blocks has nothing to
//! announce. So the node asks again: for headers from the future once their time has come, and a
//! rival at intervals.

use super::Synchronizer;
use crate::chain::{BlockId, Header, Ledger};
use crate::proto::Obstacle;
use crate::proto::context::Context;
use crate::proto::limits::RIVAL_PROBE;
use crate::proto::peer_data::{ChainEnd, PeerSync, Refusal, RefusedChain, Side};
use crate::proto::peers::{Peer, Peers};

/// Returns the verified end of a chain of consecutive headers, if the first one follows a known
/// block and is sound.
fn verified_end(ledger: &Ledger, headers: &[Header]) -> Option<ChainEnd> {
    let (first, rest) = headers.split_first()?;
    if !ledger.is_sound(&first.id(), first) {
        return None;
    }
    Some(ChainEnd::proven(ledger.work(&first.parent)?, first, rest))
}

/// Returns the height of the last block that the chain up to `id` shares with the main chain.
///
/// A peer can't make this walk arbitrarily long: a branch that conflicts with the finalized block
/// doesn't grow, and its unvalidated headers are pruned.
fn fork_height(ledger: &Ledger, mut id: BlockId) -> u64 {
    while let Some(header) = ledger.header(&id) {
        if ledger.at_height(header.height) == Some(id) {
            return header.height;
        }
        id = header.parent;
    }
    0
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
        let fork = fork_height(&self.ledger, parent);

        // What is known about an earlier rival branch of the peer stays.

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
        if !self.has_obstacles {
            return;
        }

        // The flag is set again for each peer that is still on such a chain.
        self.has_obstacles = false;
        for (_, peer) in peers.iter_mut() {
            let Some(chain) = peer.sync.refused.as_deref_mut() else { continue };
            let is_due = match &mut chain.reason {
                Refusal::LowWork { .. } => continue,
                Refusal::FromTheFuture { due, .. } => {
                    due.take_if(|due| *due <= cx.clock()).is_some()
                }
                // The peer has left its rival branch.
                Refusal::Rival { .. } if peer.sync.side == Side::Same => {
                    peer.sync.refused = None;
                    continue;
                }
                Refusal::Rival { next_probe, .. } if *next_probe <= cx.now => {
                    *next_probe = cx.now + RIVAL_PROBE;
                    true
                }
                Refusal::Rival { .. } => false,
            };

            self.has_obstacles = true;
            if is_due {
                peer.sync.is_due_for_headers = true;
                self.has_offers = true;
            }
            self.warn_of_heavier_rival(cx, peer);
        }
    }

    /// Warns, though not too often, if a peer's chain has more work but lacks the final block.
    fn warn_of_heavier_rival(&mut self, cx: &mut Context, peer: &Peer) {
        let obstacle = peer.sync.obstacle(cx, &self.ledger);
        let Some(Obstacle::FinalBlock { fork, has_more_work: true }) = obstacle else { return };
        let Some(more) = self.rival_warnings.check(cx.now) else { return };

        let peer = peer.id.short();
        cx.warn(format!(
            "{peer} follows a heavier chain that leaves this one after block {fork}, without the \
             final block{more}"
        ));
    }
}
