//! Follows chains of low work without storing their headers, and refuses them if they never gain
//! enough work.
//!
//! Headers on an old block can cost almost no work, so a peer must not be able to fill the header
//! tree with them. Until a chain has nearly as much work as the own one, the node stores only its
//! total work and the last id of each message. In a second pass, it requests the headers again,
//! compares them with these ids and stores them. This is Bitcoin Core's headers
//! pre-synchronization, with ids instead of commitments.
//!
//! The first pass ends where the chain does, or where it gets too long. The latter is a fault only
//! if the peer claims more work than this node has. A peer that doesn't has only sent what it was
//! asked for.

use super::Synchronizer;
use super::headers::{HeaderBatch, HeaderCause};
use crate::chain::{BlockId, Header, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{CHEAP_HEADER_DIVISOR, LOW_WORK_HEADERS, LOW_WORK_SLACK};
use crate::proto::peer_data::{
    ChainEnd, LowWorkChain, PeerSync, Refusal, RefusedChain, UnstoredBlock,
};
use crate::proto::peers::Peers;
use crate::proto::{Direction, Misbehavior};
use std::collections::VecDeque;

/// The verdict on whether a message's headers have enough work to be stored.
pub(super) enum WorkVerdict {
    /// The headers have enough work to be stored.
    Enough,
    /// One of the headers lacks the proof of work that it claims.
    Forged,
    /// The headers answer a request, and their chain had too little work before them, or still has.
    LowSoFar(LowWorkChain),
    /// One announced header with too little work. Its sender may have only begun to synchronize.
    LowTip,
    /// The peer announced several headers with too little work, without a request. No honest peer
    /// announces more than one.
    LowUnrequested,
}

/// Returns the work that a chain needs for its headers to be stored.
pub(super) fn least_work(ledger: &Ledger) -> u128 {
    ledger.work_behind_tip(LOW_WORK_SLACK)
}

/// Returns whether a header's branch has too little work for the header to be stored.
pub(super) fn has_low_work(ledger: &Ledger, header: &Header) -> bool {
    let before = ledger.work(&header.parent);
    before.is_some_and(|before| {
        before.saturating_add(u128::from(header.difficulty)) < least_work(ledger)
    })
}

fn work_of(headers: &[Header]) -> u128 {
    headers.iter().fold(0, |sum, header| sum.saturating_add(u128::from(header.difficulty)))
}

/// Decides whether a batch of consecutive headers has enough work to be stored. If the batch
/// answers a request, the low-work chain being tracked for the peer is dropped, unless the batch
/// continues it.
pub(super) fn judge_work(
    ledger: &Ledger,
    peer: &mut PeerSync,
    batch: &HeaderBatch<'_>,
) -> WorkVerdict {
    let HeaderBatch { cause, headers, ids, .. } = batch;
    let (Some(first), Some(last), Some(end)) = (headers.first(), headers.last(), ids.last()) else {
        return WorkVerdict::Enough;
    };
    if ledger.header(end).is_some() {
        return WorkVerdict::Enough;
    }
    if ids.iter().zip(*headers).any(|(id, header)| !header.has_work(id)) {
        return WorkVerdict::Forged;
    }

    let added = work_of(headers);
    if *cause == HeaderCause::Answer
        && let Some(mut chain) = peer.low_work.take()
    {
        // In the second pass, the headers are stored if they end at the next checkpoint, because
        // they are then the ones whose work was counted.
        if chain.is_proven && chain.checkpoints.front() == Some(end) {
            chain.checkpoints.pop_front();
            peer.low_work = Some(chain);
            return WorkVerdict::Enough;
        }
        // In the first pass, headers that continue the chain add their work and a checkpoint.
        if !chain.is_proven
            && first.parent == chain.last.id
            && first.height == chain.last.height.saturating_add(1)
        {
            chain.checkpoints.push_back(*end);
            chain.last = UnstoredBlock {
                id: *end,
                height: last.height,
                work: chain.last.work.saturating_add(added),
            };
            return WorkVerdict::LowSoFar(chain);
        }
    }

    // Without the parent, the chain's work is unknown. Such headers pass, because they can't be
    // stored before the missing ones have been requested anyway.
    let Some(before) = ledger.work(&first.parent) else { return WorkVerdict::Enough };
    let work = before.saturating_add(added);
    if work >= least_work(ledger) {
        return WorkVerdict::Enough;
    }
    match cause {
        HeaderCause::Answer => WorkVerdict::LowSoFar(LowWorkChain {
            fork: first.parent,
            checkpoints: VecDeque::from([*end]),
            last: UnstoredBlock { id: *end, height: last.height, work },
            is_proven: false,
        }),
        HeaderCause::Announcement if headers.len() > 1 => WorkVerdict::LowUnrequested,
        HeaderCause::Announcement => WorkVerdict::LowTip,
    }
}

/// Returns whether a chain has run on for longer than an honest one would without gaining enough
/// work.
///
/// This node may have mined a few very heavy blocks on its own, which only a long chain outweighs.
/// A peer that it has dialed may therefore go on while its blocks aren't much cheaper than the
/// chain's first ones. The work of this node's chain still limits their number.
pub(super) fn is_too_long(
    ledger: &Ledger,
    fork: &BlockId,
    last: &UnstoredBlock,
    direction: Direction,
) -> bool {
    let fork_height = ledger.header(fork).map_or(0, |header| header.height);
    let length = last.height.saturating_sub(fork_height);
    if length <= ledger.tip().height.saturating_mul(2).saturating_add(LOW_WORK_HEADERS) {
        return false;
    }

    let work = last.work.saturating_sub(ledger.work(fork).unwrap_or(0));
    let usual_work = u128::from(length) * u128::from(ledger.spec().initial_difficulty);
    direction == Direction::Inbound || work < usual_work / CHEAP_HEADER_DIVISOR
}

impl Synchronizer {
    /// Continues with a low-work chain that `batch` has extended. If the chain now has enough work,
    /// requests its headers a second time to store them. Otherwise requests the next headers, or
    /// refuses the chain.
    pub(super) fn follow_low_work(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        batch: &HeaderBatch<'_>,
        mut chain: LowWorkChain,
    ) {
        let connection = batch.from;
        let Some(peer) = peers.get_mut(&connection) else { return };
        let is_too_long = is_too_long(&self.ledger, &chain.fork, &chain.last, peer.direction);

        let locator = if chain.last.work >= least_work(&self.ledger) {
            // The second pass starts again at the fork.
            chain.is_proven = true;
            self.ledger.locator(&chain.fork)
        } else if batch.is_full_answer() && !is_too_long {
            // The first pass goes on after the last header.
            vec![chain.last.id, chain.fork]
        } else if batch.is_full_answer() && self.ledger.is_outweighed_by(peer.sync.work) {
            // The chain is too long, although its peer claims more work than this node has.
            return peers.penalize(cx, connection, Misbehavior::LowWork);
        } else {
            refuse(&mut peer.sync, batch, &chain);
            return self.schedule(cx, peers);
        };
        self.request_headers_after(cx, peers, connection, locator);
        if let Some(peer) = peers.get_mut(&connection) {
            peer.sync.low_work = Some(chain);
        }
    }
}

/// Refuses a peer's chain that still has too little work after the first pass over its headers,
/// which only adds up their work. If the peer claimed more work, its claim is lowered.
fn refuse(peer: &mut PeerSync, batch: &HeaderBatch<'_>, chain: &LowWorkChain) {
    peer.work = peer.work.min(chain.last.work);

    let end = ChainEnd::of(chain.last.work.saturating_sub(work_of(batch.headers)), batch.headers);
    peer.refused =
        Some(Box::new(RefusedChain { reason: Refusal::LowWork { fork: chain.fork }, end }));
}
