//! A chain that a peer has shown with headers which this node doesn't store.

use super::{PeerSync, Side};
use crate::chain::{BlockId, Header, Ledger, Seal};
use crate::proto::context::Context;
use crate::proto::limits::RIVAL_GRACE;
use crate::proto::{Obstacle, Time};
use std::time::Duration;

/// How many of a refused chain's last blocks are remembered. After a deeper reorg, its headers are
/// downloaded again.
const LAST_BLOCKS: usize = 8;

pub(crate) struct RefusedChain {
    pub(crate) reason: Refusal,
    pub(crate) end: ChainEnd,
}

pub(crate) enum Refusal {
    FromTheFuture {
        /// How far ahead of the clock a header may be, in milliseconds.
        allowed: u64,
        /// The clock time, in Unix milliseconds, at which headers from the future are requested
        /// again; `None` once they have been.
        due: Option<u64>,
    },
    Rival {
        /// The known parent block of the peer's headers that conflict with this node's finalized
        /// block.
        parent: BlockId,
        /// The height of the last block that the main chain shares with the peer's chain, which
        /// conflicts with this node's finalized block.
        fork: u64,
        has_more_work: bool,
        since: Time,
        next_probe: Time,
    },
    LowWork {
        /// The last known block before the low-work chain branches off.
        fork: BlockId,
    },
}

/// A block whose header isn't stored.
#[derive(Clone, Copy)]
pub(crate) struct UnstoredBlock {
    pub(crate) id: BlockId,
    pub(crate) height: u64,
    /// The total work of the chain up to this block.
    pub(crate) work: u128,
}

/// The work and height up to which the seals of a refused chain have been verified.
#[derive(Clone, Copy)]
pub(crate) struct Proof {
    pub(crate) work: u128,
    pub(crate) height: u64,
    /// The latest timestamp among the verified headers, which need not be that of the last one.
    pub(crate) time: u64,
}

/// The last blocks of a chain: enough to follow it, one header at a time.
#[derive(Default)]
pub(crate) struct ChainEnd {
    /// The chain's last blocks, at most [`LAST_BLOCKS`], in order of height.
    blocks: Vec<UnstoredBlock>,
    /// How far the chain's work has been verified; `None` for a low-work chain, whose first header
    /// isn't checked.
    pub(crate) proof: Option<Proof>,
}

impl ChainEnd {
    /// Creates an unverified chain end from consecutive `headers`, whose parent's chain has
    /// `parent_work`.
    pub(crate) fn of(parent_work: u128, headers: &[Header]) -> Self {
        let mut end = Self::default();
        end.append(parent_work, headers);
        end
    }

    /// Creates a chain end from consecutive headers of which `first` has been checked, so that
    /// their work counts as proven.
    pub(crate) fn proven(parent_work: u128, first: &Header, rest: &[Header]) -> Self {
        let work = parent_work.saturating_add(first.difficulty.into());
        let mut end = Self::of(parent_work, std::slice::from_ref(first));
        end.proof = Some(Proof { work, height: first.height, time: first.time });
        end.append(work, rest);
        end
    }

    pub(crate) fn last(&self) -> Option<&UnstoredBlock> {
        self.blocks.last()
    }

    /// Returns the first ids of a block locator for this refused chain. They omit its last block,
    /// so that a peer which is still on the chain shows this by sending that block's header.
    pub(crate) fn locator(&self) -> impl Iterator<Item = BlockId> {
        self.blocks.iter().rev().skip(1).map(|block| block.id)
    }

    /// Extends the chain with consecutive `headers` if they build on one of its last blocks.
    /// Returns whether they do.
    pub(crate) fn follow(&mut self, headers: &[Header]) -> bool {
        let Some(first) = headers.first() else { return false };
        let Some(parent) = self.blocks.iter().position(|block| block.id == first.parent) else {
            return false;
        };

        self.blocks.truncate(parent + 1);
        self.append(self.blocks[parent].work, headers);
        true
    }

    /// Appends headers to the chain end, stopping at the first that lacks the proof of work that it
    /// claims.
    fn append(&mut self, mut work: u128, headers: &[Header]) {
        for header in headers {
            let id = header.id();
            if !header.has_work(&id) {
                return;
            }

            // Only a proof of work extends the proof. Other seals can't be checked without the
            // headers before them, so the proof ends at the first of those.
            let parent_work = work;
            work = work.saturating_add(header.difficulty.into());
            if let Some(proof) = &mut self.proof
                && parent_work <= proof.work
                && matches!(header.seal, Seal::Work { .. })
            {
                *proof = Proof { work, height: header.height, time: proof.time.max(header.time) };
            }

            if self.blocks.len() == LAST_BLOCKS {
                self.blocks.remove(0);
            }
            self.blocks.push(UnstoredBlock { id, height: header.height, work });
        }
    }
}

impl PeerSync {
    pub(crate) fn refusal(&self) -> Option<&Refusal> {
        Some(&self.refused.as_deref()?.reason)
    }

    /// Returns why the node can't follow the peer's chain at the moment, if there is a reason to
    /// report.
    pub(crate) fn obstacle(&self, cx: &Context, ledger: &Ledger) -> Option<Obstacle> {
        let chain = self.refused.as_deref()?;
        match chain.reason {
            Refusal::FromTheFuture { allowed, .. } => {
                let Proof { work, height, time } = chain.end.proof?;
                let ahead = time.saturating_sub(cx.clock());
                let is_current = ahead > allowed && ledger.is_outweighed_by(work);
                is_current
                    .then_some(Obstacle::Clock { height, ahead: Duration::from_millis(ahead) })
            }
            Refusal::Rival { fork, has_more_work, since, .. } => {
                let is_current = self.side != Side::Same && cx.now.since(since) >= RIVAL_GRACE;
                is_current.then_some(Obstacle::FinalBlock { fork, has_more_work })
            }
            Refusal::LowWork { .. } => None,
        }
    }
}
