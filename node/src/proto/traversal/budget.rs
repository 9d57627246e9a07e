//! Limits the dials that introductions cause.
//!
//! The common peer may lie. So each dial that fails is paid from two budgets: that of the peer, and
//! one for all peers.

use super::Traversal;
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::limits::{PUNCH_BUDGET, PUNCH_BUDGET_OF_PEER};
use crate::util::{Rate, TokenBucket};

fn rate(cx: &Context, dials: u64) -> Rate {
    Rate { burst: dials, count: dials, per: cx.config.timing.budget_period() }
}

impl Traversal {
    /// Returns whether the peer's rate limit and the global one both allow another dial caused by
    /// this peer's introduction.
    pub(super) fn has_budget(&self, cx: &Context, connection: ConnectionId) -> bool {
        let is_left = |bucket: &TokenBucket, most| bucket.used(&rate(cx, most), cx.now) < most;
        let of_peer = self
            .peers
            .get(&connection)
            .is_none_or(|peer| is_left(&peer.budget, PUNCH_BUDGET_OF_PEER));
        of_peer
            && is_left(&self.budget, PUNCH_BUDGET)
            && self.punching.len() < PUNCH_BUDGET as usize
    }

    pub(super) fn charge(&mut self, cx: &Context, connection: ConnectionId) {
        self.peer(connection).budget.take(1, &rate(cx, PUNCH_BUDGET_OF_PEER), cx.now);
        self.budget.take(1, &rate(cx, PUNCH_BUDGET), cx.now);
    }

    /// Refunds the rate limit tokens for a dial that this peer's introduction caused, once the dial
    /// has reached the intended node.
    pub(super) fn refund(&mut self, connection: ConnectionId) {
        self.budget.give_back(1);
        if let Some(peer) = self.peers.get_mut(&connection) {
            peer.budget.give_back(1);
        }
    }
}
