//! A chain that a peer has proved with headers which this node cannot store.

use super::{PeerSync, Side};
use crate::chain::{BlockId, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::RIVAL_GRACE;
use crate::proto::{Obstacle, Time};
use std::time::Duration;

pub(crate) enum RefusedChain {
    FromTheFuture {
        work: u128,
        /// The height of its last header.
        height: u64,
        /// The latest time in its headers, which need not be that of the last one.
        time: u64,
        /// How far ahead of the clock a header may be, in milliseconds.
        allowed: u64,
        /// What this node's clock must show for the first refused header; `None` once that is requested again.
        due: Option<u64>,
    },
    Rival {
        /// The known block from which the peer's headers went on.
        parent: BlockId,
        /// Height of the last block that it shares with the main chain.
        fork: u64,
        has_more_work: bool,
        since: Time,
        next_probe: Time,
    },
}

impl PeerSync {
    /// Why the node cannot follow the peer at the moment.
    pub(crate) fn obstacle(&self, cx: &Context, ledger: &Ledger) -> Option<Obstacle> {
        match *self.refused.as_deref()? {
            RefusedChain::FromTheFuture { work, height, time, allowed, .. } => {
                let ahead = time.saturating_sub(cx.clock());
                let is_current = ahead > allowed && ledger.is_outweighed_by(work);
                is_current.then_some(Obstacle::Clock { height, ahead: Duration::from_millis(ahead) })
            }
            RefusedChain::Rival { fork, has_more_work, since, .. } => {
                let is_current = self.side != Side::Same && cx.now.since(since) >= RIVAL_GRACE;
                is_current.then_some(Obstacle::FinalBlock { fork, has_more_work })
            }
        }
    }
}
