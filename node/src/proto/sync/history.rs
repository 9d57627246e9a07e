//! Backfills old blocks: those before the snapshot that the node started from, and those that the
//! store has lost. They are requested only while no newer blocks are arriving.

use super::Synchronizer;
use super::body_sources::Assignment;
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::limits::{EXPECTED_BODY, HISTORY_BLOCKS, HISTORY_BYTES};
use crate::proto::peers::Peers;
use crate::small_map::SmallMap;
use std::cmp::Reverse;

impl Synchronizer {
    /// Requests blocks that the store has lost and those before the snapshot, the newest first.
    pub(super) fn request_history(&mut self, cx: &mut Context, peers: &mut Peers) {
        if !self.ledger.has_missing_blocks() || cx.now < self.throttled_until {
            return;
        }

        // Newer blocks come first, but only while they are arriving: they may be withheld, or their
        // reorg may need the old ones.
        if self.ledger.best_header().height > self.ledger.height()
            && self.receives_blocks(cx.now, peers)
        {
            return;
        }

        for Assignment { connection, id, height } in self.assign_history(peers) {
            self.request_body(cx, peers, connection, id, height);
        }
    }

    /// Distributes the missing old blocks over the peers that have proved their chains. Each goes
    /// to the peer with the most free request slots.
    fn assign_history(&self, peers: &Peers) -> Vec<Assignment> {
        let mut free: SmallMap<ConnectionId, usize> = peers
            .ready()
            .filter(|(_, peer)| !Self::claims_better_chain(peer, &self.ledger))
            .map(|(connection, peer)| (*connection, peer.sync.free_requests(self.body_size)))
            .filter(|(_, slots)| *slots > 0)
            .collect();
        if free.is_empty() {
            return Vec::new();
        }

        let body_size = self.body_size.unwrap_or(EXPECTED_BODY).max(1);
        let window = (HISTORY_BYTES / body_size).clamp(1, HISTORY_BLOCKS);
        let missing =
            self.ledger.missing_blocks(window).filter(|(id, _)| !self.requests.contains_key(id));

        let mut assignments = Vec::new();
        for (id, height) in missing {
            let best = free
                .iter_mut()
                .filter(|(connection, _)| !self.has_failed_to_send(&id, connection))
                .max_by_key(|(connection, slots)| (**slots, Reverse(**connection)));
            let Some((&connection, slots)) = best else { continue };

            *slots -= 1;
            if *slots == 0 {
                free.remove(&connection);
            }
            assignments.push(Assignment { connection, id, height });
            if free.is_empty() {
                break;
            }
        }
        assignments
    }
}
