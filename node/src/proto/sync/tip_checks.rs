//! Asks peers whether their tips are where the node thinks, which repairs any loss of a block's
//! announcement.
//!
//! A *check* requests one header after the block that should be the peer's tip. If the answer has a
//! new one, the peer is asked for its headers as after any announcement, so its chain still counts
//! only once it's proven. The height in each pong decides whether a check is due:
//!
//! - If it has changed, and isn't above the node's own, none is, because the peer is following the
//!   chain.
//! - If it is neither the node's own nor that of a block that the peer is known to have, one is due
//!   at once, and then with backoff.
//! - If it is any other, or is missing, one is due after a long time, because a chain of any height
//!   can have more work.
//!
//! Nothing waits for the answer, and a peer that sends none isn't penalized.

use super::Synchronizer;
use crate::chain::{BlockId, Header};
use crate::proto::context::Context;
use crate::proto::limits::{STALLED_BLOCK_TIMES, TIP_CHECK};
use crate::proto::peer_data::{Refusal, Side};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use crate::wire::{Capabilities, Message, encoded_len};
use std::time::Duration;

impl Synchronizer {
    /// Checks a peer's tip if its pong shows that this is due. `height` is that of the peer's tip,
    /// if the pong reports it.
    pub(crate) fn on_pong(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        height: Option<u64>,
    ) {
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) else { return };
        let own_height = self.ledger.height();
        let check = &mut peer.sync.check;

        let has_changed = check.height != height;
        check.height = height;
        let is_following = has_changed && height.is_none_or(|height| height <= own_height);
        if is_following {
            check.quiet_since = cx.now;
            return;
        }

        // Nearly all other pongs end at this shortcut, which needs no search for the peer's block.
        let is_long_quiet = cx.now.since(check.quiet_since) >= self.longest_quiet_time();
        if height == Some(own_height) && check.pause.is_zero() && !is_long_quiet {
            return;
        }
        if cx.now < check.next
            || self.is_tip_check_needless(peer, cx.now)
            || cx.config.ignored.contains(&peer.id)
        {
            return;
        }

        // Only a height that no known block explains calls for a check at once.
        let known_tip = height.and_then(|height| self.block_of_peer(peer, height));
        let is_unexplained = height.is_some() && known_tip.is_none();
        if !is_unexplained {
            peer.sync.check.pause = Duration::ZERO;
            if !is_long_quiet {
                return;
            }
        }

        let assumed_tip =
            known_tip.or_else(|| self.ledger.at_height(height?)).unwrap_or(self.ledger.tip().id);
        self.send_tip_check(cx, peers, connection, assumed_tip);
    }

    /// Returns how long a peer may report the same height before its tip is checked, whatever that
    /// height is.
    fn longest_quiet_time(&self) -> Duration {
        let (_, longest_pause) = TIP_CHECK;
        let block_time = Duration::from_millis(self.ledger.spec().block_time_ms);
        block_time.saturating_mul(STALLED_BLOCK_TIMES).max(longest_pause)
    }

    /// Asks a peer for the header after `tip`, and doubles the pause before its next check.
    fn send_tip_check(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        tip: BlockId,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let (shortest_pause, longest_pause) = TIP_CHECK;
        let check = &mut peer.sync.check;
        check.pause = (check.pause * 2).clamp(shortest_pause, longest_pause);
        check.next = cx.now + check.pause;
        check.quiet_since = cx.now;
        check.unanswered = check.unanswered.saturating_add(1);

        let message = if peer.capabilities.has(Capabilities::RANGES) {
            Message::GetHeadersUntil { locator: vec![tip], last: BlockId::default(), limit: 1 }
        } else {
            Message::GetHeaders { locator: self.ledger.locator(&tip) }
        };
        peers.charge_tip_check(encoded_len(&message) + Header::SIZE, cx.now);
        peers.send_routine(cx, connection, message);
    }

    /// Returns whether a header in the answer to a tip check only shows that the peer has moved
    /// along the main chain since its pong. A peer that lacks the checked block answers with its
    /// first header, so that one proves nothing.
    pub(super) fn has_only_advanced(&self, header: &Header) -> bool {
        header.height > 1 && self.ledger.at_height(header.height) == Some(header.id())
    }

    /// Returns whether checking a peer's tip is unnecessary, because the node is downloading or
    /// paused, refuses the peer's branch, or is going to ask for its headers anyway.
    fn is_tip_check_needless(&self, peer: &Peer, now: Time) -> bool {
        let sync = &peer.sync;
        let is_asked = sync.headers_request.is_some()
            || sync.is_due_for_headers
            || Self::claims_better_chain(peer, &self.ledger);
        let is_refused =
            sync.side != Side::Same && matches!(sync.refusal(), Some(Refusal::Rival { .. }));
        let is_downloading =
            self.is_behind(now, 0) || (self.is_catching_up() && !self.requests.is_empty());
        is_asked || is_refused || is_downloading || self.is_paused
    }

    /// Returns the block at `height` that a peer is known to have, or else the node's own tip if it
    /// is at that height.
    fn block_of_peer(&self, peer: &Peer, height: u64) -> Option<BlockId> {
        let proven = peer
            .sync
            .best_known
            .filter(|best| self.ledger.header(best).is_some_and(|header| header.height == height));
        proven.or_else(|| {
            self.ledger
                .at_height(height)
                .filter(|id| height == self.ledger.height() || peer.sync.knows_block(id))
        })
    }
}

/// Returns whether a response with this many headers answers a check of the peer's tip, and if so,
/// counts that check as answered. Responses arrive in order, and no check is sent while a request
/// for headers is pending.
pub(super) fn take_check(peer: &mut Peer, headers: usize) -> bool {
    let is_too_long = headers > 1 && peer.capabilities.has(Capabilities::RANGES);
    if peer.sync.check.unanswered == 0 || is_too_long {
        return false;
    }

    peer.sync.check.unanswered -= 1;
    if let Some(request) = &mut peer.sync.headers_request {
        request.may_be_answered = true;
    }
    true
}
