//! Notices that the peers have pruned the blocks that come next, reports that, and looks for a
//! snapshot after them if the user allows it.

use super::Synchronizer;
use crate::chain::BlockId;
use crate::chain::limits::SNAPSHOT_DEPTH;
use crate::proto::context::Context;
use crate::proto::limits::{DROPPED_TIMEOUT, SNAPSHOT_RETRY};
use crate::proto::peers::Peers;
use crate::proto::{Failure, SyncMode, Time};

/// The next block to validate, which a peer has said that it doesn't have, probably because it was
/// pruned.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    id: BlockId,
    height: u64,
    /// When the node reports the block as unavailable, unless it has arrived.
    due: Time,
}

impl Synchronizer {
    /// Returns the first block of the best branch with its height, if its body is missing and it is
    /// old enough for peers to prune it.
    fn next_old_block(&self) -> Option<(BlockId, u64)> {
        let branch = self.ledger.best_branch()?;
        branch
            .missing_bodies(1)
            .next()
            .filter(|(_, height)| branch.tip().height - height >= SNAPSHOT_DEPTH)
    }

    /// Handles a peer's lack of block `id`, which may have been pruned. If it is the next old block
    /// that the node needs, starts the timeout after which it is reported as unavailable.
    pub(super) fn note_gap(&mut self, id: BlockId, now: Time) {
        if self.gap.is_none() {
            let next = self.next_old_block().filter(|(next, _)| *next == id);
            self.gap = next.map(|(id, height)| Gap { id, height, due: now + DROPPED_TIMEOUT });
        }
    }

    /// Reports a sync failure if no peer supplies the next block in time, and clears it once that
    /// is resolved.
    pub(super) fn check_gap(&mut self, cx: &mut Context, peers: &Peers) {
        let Some(gap @ Gap { id, height, due }) = self.gap else { return };
        if self.next_old_block() != Some((id, height)) {
            self.gap = None;
            if self.ledger.has_body(&id) || self.ledger.is_valid(&id) {
                cx.recover(Failure::SYNC, "the synchronization continues".to_owned());
            } else {
                // The block is no longer needed: the peers that offered its branch are gone, or
                // there is a better one.
                cx.failures.remove(Failure::SYNC);
            }
            return;
        }

        let sender = self.requests.get(&id).and_then(|request| peers.get(&request.from));
        // The deadline moves while the download rate limit delays the requests to other peers.
        let deadline = due.max(self.throttled_until + DROPPED_TIMEOUT);
        if cx.now < deadline || sender.is_some_and(|peer| peer.is_sending(cx.now)) {
            return;
        }

        self.gap = Some(Gap { due: cx.now + SNAPSHOT_RETRY, ..gap });
        let remedy = match cx.config.sync.mode {
            SyncMode::Full => "Add a peer that keeps all blocks, or restart with --sync snapshot",
            SyncMode::Snapshot => {
                self.begin_snapshot_search();
                "Looking for a newer snapshot; if none is found, add a peer that keeps all blocks"
            }
        };
        cx.report(
            Failure::SYNC.into(),
            Some(format!("no peer has block {height}: they keep only newer ones. {remedy}")),
        );
    }
}
