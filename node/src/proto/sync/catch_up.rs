//! Whether the node is catching up (in initial block download), and whether it ever has.
//!
//! A node *catches up* from the moment that it is more than `initial_download` blocks behind, until
//! it has nearly reached the tip. It then gives its whole downlink to the download: it leaves
//! payments for later, asks no more peers than the downlink can serve, and doesn't blame them for
//! the delays that it causes itself.
//!
//! How the node knows that it is behind depends on its past:
//!
//! - If it has never caught up with a peer, from what its peers report, because the proof alone can
//!   fill a slow link for a minute.
//! - If it has caught up before, from proven headers, as long as their blocks arrive.
//!
//! What peers report never keeps a node from mining.

use super::Synchronizer;
use super::body_requests::BodyRequest;
use super::downlink::Downlink;
use crate::chain::Header;
use crate::proto::context::Context;
use crate::proto::limits::{RECENT_BLOCK_TIMES, SHARING_TIMEOUT, STEADY_LAG, WITHHELD_PATIENCE};
use crate::proto::peer_data::{Credibility, Refusal, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Direction, Time};

impl Synchronizer {
    pub(crate) fn is_catching_up(&self) -> bool {
        self.downlink.is_some()
    }

    /// Returns when download data last arrived, if the node is catching up. Whatever else it waits
    /// for may be stuck behind that data.
    pub(crate) fn downlink_busy_at(&self, peers: &Peers) -> Option<Time> {
        if !self.is_catching_up() {
            return None;
        }
        peers.ready().map(|(_, peer)| peer.last_answer(Time(0))).max()
    }

    /// Enters or leaves the catch-up state, depending on how far the node is behind.
    pub(super) fn update_catch_up(&mut self, cx: &Context, peers: &Peers) {
        // A catch-up begins far behind the tip, but ends only close to it.
        let initial_download = cx.config.sync.initial_download;
        let lag =
            if self.is_catching_up() { initial_download.min(STEADY_LAG) } else { initial_download };
        let beyond = self.ledger.height().saturating_add(lag);

        // A catch-up doesn't end in the pause between two large blocks: nothing arrives while one
        // is being validated, or is still on its way to the guide.
        let is_between_blocks =
            self.is_catching_up() && (self.ledger.is_validating() || self.convoy.guide().is_some());
        let is_advancing = is_between_blocks || self.receives_blocks(cx.now, peers);
        let is_proven = self.ledger.best_header().height > beyond && is_advancing;
        if is_proven || self.most_peers_report_more(cx, peers, beyond) {
            self.downlink.get_or_insert_with(|| Downlink::new(cx.now));
        } else {
            self.downlink = None;
        }
    }

    /// Returns whether a block's timestamp is more than [`RECENT_BLOCK_TIMES`] block times ago.
    pub(super) fn is_old(&self, cx: &Context, header: &Header) -> bool {
        let recent = self.ledger.spec().block_time_ms * RECENT_BLOCK_TIMES;
        header.time.saturating_add(recent) < cx.clock()
    }

    /// Returns whether the chain comes from a peer that is still catching up itself. Reaching that
    /// peer's tip doesn't end the download.
    pub(super) fn follows_newcomer(&self, cx: &Context, peers: &Peers) -> bool {
        // The tip must be old enough for a long download to remain, and old blocks must still be
        // arriving.
        let possible_blocks = cx.clock().saturating_sub(self.ledger.tip().time)
            / self.ledger.spec().block_time_ms.max(1);
        if possible_blocks <= cx.config.sync.initial_download
            || cx.now.since(self.last_progress) >= SHARING_TIMEOUT
        {
            return false;
        }

        let mut sources =
            peers.ready().filter(|(_, peer)| peer.sync.credibility == Credibility::Proved);
        sources.any(|(_, peer)| peer.sync.has_shared_within(SHARING_TIMEOUT, cx.now))
    }

    /// Returns whether an old block was validated recently, or a large one is arriving.
    pub(super) fn receives_blocks(&self, now: Time, peers: &Peers) -> bool {
        let sends_block = |peer: &Peer| !peer.sync.bodies.is_empty() && peer.is_sending(now);
        now < self.catching_up_until() || peers.values().any(sends_block)
    }

    fn most_peers_report_more(&self, cx: &Context, peers: &Peers, height: u64) -> bool {
        if !self.believes_reports(cx, peers) {
            return false;
        }
        let ahead = peers
            .ready()
            .filter(|(_, peer)| self.is_ahead(peer) && peer.reported_height() > height)
            .count();
        ahead * 2 > peers.ready().count()
    }

    /// Returns the lowest height that any peer reports, provided that the node has never caught up
    /// with one and all of them claim more work.
    pub(super) fn height_of_all_peers(&self, cx: &Context, peers: &Peers) -> Option<u64> {
        if !self.believes_reports(cx, peers) || !peers.ready().all(|(_, peer)| self.is_ahead(peer))
        {
            return None;
        }
        peers.ready().map(|(_, peer)| peer.reported_height()).min()
    }

    /// Returns whether the node trusts the heights that peers report: only before it has first
    /// caught up, and if it has bootstrap addresses or an outbound peer. The first node of a
    /// network has nobody to catch up with, and anyone can connect to it.
    fn believes_reports(&self, cx: &Context, peers: &Peers) -> bool {
        let has_dialed = || peers.ready().any(|(_, peer)| peer.direction == Direction::Outbound);
        !self.has_caught_up && (!cx.config.bootstrap.is_empty() || has_dialed())
    }

    /// Returns whether a peer claimed more work in its handshake than the node has now, on a chain
    /// that the node doesn't refuse.
    fn is_ahead(&self, peer: &Peer) -> bool {
        let is_refused = matches!(peer.sync.refusal(), Some(Refusal::FromTheFuture { .. }))
            || peer.sync.side != Side::Same;
        self.ledger.is_outweighed_by(peer.sync.work_at_handshake) && !is_refused
    }

    /// Records, once the node is in sync, whether it has caught up with a peer. Being level with
    /// another new node at the genesis block doesn't count.
    pub(super) fn note_synced(&mut self, peers: &Peers) {
        if !self.has_caught_up && self.ledger.height() > 0 {
            self.has_caught_up = peers.ready().any(|(_, peer)| !self.is_ahead(peer));
        }
    }

    /// Returns whether the peers that offer the best branch are sending none of its blocks, while
    /// at least as many other peers are not ahead of this node.
    pub(super) fn is_best_branch_withheld(&self, now: Time, peers: &Peers) -> bool {
        // A gap isn't withholding: peers that have pruned old blocks say so, and `pruned` reports
        // it.
        if now < self.catching_up_until() || self.gap.is_some() {
            return false;
        }

        let nearby_height = self.ledger.height().saturating_add(STEADY_LAG);
        let mut withholding_peers = 0;
        let mut level_peers = 0;
        for (connection, peer) in peers.ready() {
            let offers_more =
                self.ledger.is_outweighed_by(peer.sync.work) && peer.sync.height > nearby_height;
            if offers_more {
                if !self.withholds(now, *connection, peer) {
                    return false;
                }
                withholding_peers += 1;
            } else if !self.is_ahead(peer) {
                level_peers += 1;
            }
        }
        withholding_peers > 0 && withholding_peers <= level_peers
    }

    /// Returns whether a peer is withholding requested block bodies. A long silence counts too,
    /// because a request takes long to time out if no other peer offers the block.
    fn withholds(&self, now: Time, connection: ConnectionId, peer: &Peer) -> bool {
        let is_ignored = |request: &BodyRequest| {
            request.from == connection
                && now.since(peer.last_answer(request.at)) >= WITHHELD_PATIENCE
        };
        !peer.is_sending(now) && (peer.sync.withholding || self.requests.values().any(is_ignored))
    }
}
