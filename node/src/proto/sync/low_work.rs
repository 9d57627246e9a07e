//! Follows chains of low work without storing their headers, and refuses them if they never gain enough work.
//!
//! Headers on an old block can cost almost no work, so a peer must not be able to fill the header tree with them. Until a chain
//! has nearly as much work as the own one, the node stores only its total work and the last id of each message. Then it requests
//! the headers again, compares them with these ids and stores them. This is Bitcoin Core's headers pre-synchronization, with ids
//! instead of commitments.

use super::Synchronizer;
use super::headers::HeaderBatch;
use crate::chain::{Header, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{LOW_WORK_HEADERS, LOW_WORK_SLACK};
use crate::proto::peer_data::LowWorkChain;
use crate::proto::peers::Peers;
use crate::proto::{ConnectionId, Misbehavior};
use crate::wire::limits::MAX_HEADERS;
use std::collections::VecDeque;

/// The work that a chain needs for its headers to be stored.
fn least_work(ledger: &Ledger) -> u128 {
    ledger.work_behind_tip(LOW_WORK_SLACK)
}

/// Whether the branch of a header has too little work for the header to be stored.
pub(super) fn has_low_work(ledger: &Ledger, header: &Header) -> bool {
    let before = ledger.work(&header.parent);
    before.is_some_and(|before| before.saturating_add(u128::from(header.difficulty)) < least_work(ledger))
}

impl Synchronizer {
    /// Whether connected headers have enough work to be stored. If not, follows or refuses their chain.
    pub(super) fn has_enough_work(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        batch: &HeaderBatch<'_>,
    ) -> bool {
        let HeaderBatch { answer, headers, ids } = batch;
        let (Some(first), Some(last), Some(end)) = (headers.first(), headers.last(), ids.last()) else { return true };
        if self.ledger.header(end).is_some() {
            return true;
        }
        if ids.iter().zip(*headers).any(|(id, header)| !header.has_work(id)) {
            peers.penalize(cx, connection, Misbehavior::InvalidHeader);
            return false;
        }
        let work = headers.iter().fold(0u128, |sum, header| sum.saturating_add(u128::from(header.difficulty)));
        let Some(peer) = peers.get_mut(&connection) else { return false };
        let followed = if *answer { peer.sync.low_work.take() } else { None };
        if let Some(mut chain) = followed {
            if chain.is_proven && chain.checkpoints.front() == Some(end) {
                // The next request, if any, continues here.
                chain.checkpoints.pop_front();
                peer.sync.low_work = Some(chain);
                return true;
            }
            if !chain.is_proven && first.parent == chain.last && first.height == chain.height.saturating_add(1) {
                chain.checkpoints.push_back(*end);
                (chain.last, chain.height) = (*end, last.height);
                chain.work = chain.work.saturating_add(work);
                self.follow(cx, peers, connection, chain, headers.len());
                return false;
            }
        }
        // Without its parent the work is unknown. The missing headers are requested first.
        let Some(before) = self.ledger.work(&first.parent) else { return true };
        let work = before.saturating_add(work);
        if work >= least_work(&self.ledger) {
            return true;
        }
        if *answer {
            let checkpoints = VecDeque::from([*end]);
            let chain = LowWorkChain { fork: first.parent, checkpoints, last: *end, height: last.height, work, is_proven: false };
            self.follow(cx, peers, connection, chain, headers.len());
        } else if headers.len() > 1 {
            // An announcement is one header, and that may have low work when the sender has only begun to synchronize.
            peers.penalize(cx, connection, Misbehavior::LowWork);
        }
        false
    }

    /// Continues with a chain after a message of `count` headers: stores it if it has enough work, requests more headers, or
    /// refuses it.
    fn follow(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, mut chain: LowWorkChain, count: usize) {
        let fork_height = self.ledger.header(&chain.fork).map_or(0, |header| header.height);
        let length = chain.height.saturating_sub(fork_height);
        let locator = if chain.work >= least_work(&self.ledger) {
            chain.is_proven = true;
            self.ledger.locator(&chain.fork)
        } else if count < MAX_HEADERS {
            // There are no more headers. If the peer claimed more work, the claim was wrong.
            if let Some(peer) = peers.get_mut(&connection) {
                peer.sync.work = peer.sync.work.min(chain.work);
            }
            return self.schedule(cx, peers);
        } else if length > self.ledger.tip().height.saturating_mul(2).saturating_add(LOW_WORK_HEADERS) {
            return peers.penalize(cx, connection, Misbehavior::LowWork);
        } else {
            vec![chain.last, chain.fork]
        };
        self.request_headers_after(cx, peers, connection, locator);
        if let Some(peer) = peers.get_mut(&connection) {
            peer.sync.low_work = Some(chain);
        }
    }
}
