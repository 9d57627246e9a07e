//! The phase of synchronization, and how far the node is behind.
//!
//! Only a proven chain counts as better: the node has its headers and checked their work. It counts
//! until one of its blocks turns out to be invalid, or its peers withhold them. A node that has
//! just found peers waits a limited time for proof of what they claim, and for as long as it takes
//! if they all claim more and it has never caught up with one.

use super::Synchronizer;
use crate::proto::context::Context;
use crate::proto::limits::{
    BODY_WINDOW, CATCH_UP_TIMEOUT, CLAIM_TIMEOUT, REPORTED_BRANCHES, STEADY_LAG, SYNC_REPORT,
};
use crate::proto::peer_data::HeaderFlow;
use crate::proto::peers::Peers;
use crate::proto::{Event, PeerDownloads, SyncPhase, Time};
use crate::small_map::SmallMap;

impl Synchronizer {
    /// Returns whether a branch is more than `lag` blocks ahead, and its blocks are arriving.
    /// Headers alone don't count, because any peer can make them up.
    pub(crate) fn is_behind(&self, now: Time, lag: u64) -> bool {
        now < self.catching_up_until()
            && self.ledger.best_header().height > self.ledger.height().saturating_add(lag)
    }

    /// Returns whether a synchronization is in progress.
    pub(crate) fn is_active(&self) -> bool {
        self.reported.is_some_and(|(phase, _)| is_in_progress(phase))
    }

    /// Returns the time until which the node waits for the blocks of a heavier branch.
    pub(crate) fn catching_up_until(&self) -> Time {
        self.last_progress + CATCH_UP_TIMEOUT
    }

    /// Returns the height that the best chain would have by now, if its blocks had gone on at the
    /// usual pace.
    fn possible_height(&self, cx: &Context) -> u64 {
        let best = self.ledger.best_header();
        let time = cx.clock().saturating_sub(best.time);
        let blocks =
            self.ledger.spec().streams().map(|(_, stream)| time / stream.block_time_ms.max(1));
        blocks.fold(best.height, u64::saturating_add)
    }

    /// Reports the phase of synchronization when it changes, and at intervals while there is
    /// progress.
    pub(crate) fn report(&mut self, cx: &mut Context, peers: &Peers) {
        let has_peers = peers.ready().next().is_some();
        let had_peers =
            !matches!(self.reported, None | Some((SyncPhase::Idle | SyncPhase::Paused, _)));
        // The wait for proof begins with the first peer, and begins again only after a proof.
        // Otherwise a peer that proves nothing could renew its claim by connecting again.
        if has_peers && !had_peers && !self.is_paused && std::mem::take(&mut self.has_seen_proof) {
            self.claims_until = cx.now + CLAIM_TIMEOUT;
        }

        let phase = self.phase(cx, peers);
        // Being in sync ends the wait for proof only after a proof. Peers without blocks prove
        // nothing, and others may follow that have some.
        if phase == SyncPhase::Synced && self.has_seen_proof {
            self.claims_until = cx.now;
        }
        if phase == SyncPhase::Synced {
            self.note_synced(peers);
        }

        if self.is_report_due(phase, cx.now) {
            self.report_phase(cx, peers, phase);
        }
    }

    fn phase(&self, cx: &Context, peers: &Peers) -> SyncPhase {
        if self.is_paused {
            return SyncPhase::Paused;
        }
        if peers.ready().next().is_none() {
            return SyncPhase::Idle;
        }
        if self.is_synced(cx, peers) {
            return SyncPhase::Synced;
        }
        if self.snapshot_download.is_some() {
            return SyncPhase::State;
        }

        let has_better_headers = self.ledger.is_outweighed_by(self.ledger.best_header().work);
        if has_better_headers && !self.awaits_headers(peers) {
            let lacks_bodies = self
                .ledger
                .best_branch()
                .is_some_and(|branch| branch.missing_bodies(1).next().is_some());
            if lacks_bodies || !self.requests.is_empty() {
                SyncPhase::Blocks
            } else {
                SyncPhase::Validating
            }
        } else if peers.ready().any(|(_, peer)| peer.sync.headers_request.is_some()) {
            SyncPhase::Headers
        } else {
            SyncPhase::Discovering
        }
    }

    fn is_synced(&self, cx: &Context, peers: &Peers) -> bool {
        let was_synced = matches!(self.reported, Some((SyncPhase::Synced, _)));
        let best = self.ledger.best_header();
        if self.ledger.is_outweighed_by(best.work) {
            // A new block that is being downloaded does not change the phase.
            let is_following =
                was_synced && best.height <= self.ledger.tip().height.saturating_add(STEADY_LAG);
            return is_following || self.is_best_branch_withheld(cx.now, peers);
        }

        // No better chain is proven, so the rest depends on what the peers claim.
        let all_peers_are_ahead = self.height_of_all_peers(cx, peers).is_some();
        if all_peers_are_ahead {
            return false;
        }
        if !was_synced && self.follows_newcomer(cx, peers) {
            return false;
        }

        // Once the wait for proof has ended early, a mere claim doesn't change the phase.
        let has_stopped_waiting = was_synced && self.has_seen_proof;
        has_stopped_waiting || !self.awaits_proof(cx, peers)
    }

    fn is_report_due(&self, phase: SyncPhase, now: Time) -> bool {
        let Some((reported_phase, reported_at)) = self.reported else { return true };
        let has_history_changed = self.ledger.absent_blocks() != self.reported_history;
        let has_completed_history = has_history_changed && self.ledger.absent_blocks() == 0;
        if phase != reported_phase || has_completed_history {
            return true;
        }

        let has_progress = is_in_progress(phase) || has_history_changed;
        has_progress && now.since(reported_at) >= SYNC_REPORT
    }

    fn report_phase(&mut self, cx: &mut Context, peers: &Peers, phase: SyncPhase) {
        self.reported = Some((phase, cx.now));
        self.reported_history = self.ledger.absent_blocks();
        let target = if phase == SyncPhase::Synced {
            self.ledger.height()
        } else {
            self.target_height(cx, peers)
        };
        cx.event(Event::Sync {
            phase,
            height: self.ledger.tip().height,
            headers: self.ledger.best_header().height.min(target),
            target,
            downloaded: self.downloaded,
            from: self.headers_from,
            state: self.snapshot_download.as_ref().map(|download| download.percent()),
            history: self.reported_history,
        });
        if phase == SyncPhase::Synced {
            self.downloaded = 0;
        }

        // The downloads are reported less often than the phase, which can change with every block.
        let is_due = self.reported_downloads.is_none_or(|at| cx.now.since(at) >= SYNC_REPORT);
        if is_due && matches!(phase, SyncPhase::Blocks | SyncPhase::Validating) {
            self.reported_downloads = Some(cx.now);
            cx.event(self.downloads(peers));
        }
    }

    /// Returns the height at which synchronization will end, as far as that is known.
    pub(super) fn target_height(&self, cx: &Context, peers: &Peers) -> u64 {
        // Only a part of a long chain's headers is known. A peer that sends them knows how many
        // there are, but may lie, so its claim is capped at what is possible by now.
        let senders = peers.ready().filter(|(_, peer)| peer.sync.flow == HeaderFlow::Advancing);
        let claimed = senders.map(|(_, peer)| peer.sync.height).max();
        let believed = claimed.map_or(0, |claimed| claimed.min(self.possible_height(cx)));
        let reported = self.height_of_all_peers(cx, peers).unwrap_or(0);
        believed.max(reported).max(self.ledger.best_header().height).max(self.ledger.tip().height)
    }

    fn downloads(&self, peers: &Peers) -> Event {
        // Whether a block of each height has arrived, on any branch: the heaviest one may be
        // withheld.
        let mut heights: SmallMap<u64, bool> = SmallMap::new();
        for branch in self.ledger.branches().take(REPORTED_BRANCHES) {
            for (id, height, has_body) in branch.blocks(BODY_WINDOW) {
                if has_body || self.requests.contains_key(&id) {
                    *heights.get_or_default(height) |= has_body;
                }
            }
        }
        let mut requested = Vec::new();
        let mut downloaded = Vec::new();
        for (height, has_body) in heights {
            add_height(if has_body { &mut downloaded } else { &mut requested }, height);
        }
        let peers = peers.ready().map(|(connection, peer)| PeerDownloads {
            connection: *connection,
            requested: peer.sync.bodies.len(),
            window: peer.sync.window(self.body_size),
        });
        Event::Downloads { peers: peers.collect(), requested, downloaded }
    }
}

fn is_in_progress(phase: SyncPhase) -> bool {
    !matches!(phase, SyncPhase::Idle | SyncPhase::Synced | SyncPhase::Paused)
}

/// Appends `height` to a sorted list of inclusive ranges, extending the last one if it is adjacent.
fn add_height(ranges: &mut Vec<(u64, u64)>, height: u64) {
    match ranges.last_mut() {
        Some((_, last)) if last.checked_add(1) == Some(height) => *last = height,
        _ => ranges.push((height, height)),
    }
}
