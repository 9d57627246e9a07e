//! Carries out what a custom protocol decides about the chain: which blocks the node fetches, which
//! are final, and on which one it builds.
//!
//! A decision waits until the ledger is ready for its block, which the synchronization fetches
//! meanwhile. It is looked at again after every input. There is no timeout, because a block that no
//! peer supplies may turn up when a partition heals.

use super::{Miner, State};
use crate::chain::{BlockId, Connected, Ledger, Readiness, RefusalReason};
use crate::proto::limits::FINAL_CANDIDATES;
use crate::proto::miner::Parent;
use crate::proto::report::report_transfers;
use crate::proto::{Decision, DecisionRefusal, Event};
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Decisions {
    /// The blocks that protocols want finalized or fetched, in the order in which they were named.
    candidates: VecDeque<(BlockId, Decision)>,
    request: Option<BlockRequest>,
}

#[derive(Clone, Copy)]
enum BlockRequest {
    Mining(Parent),
    /// The requested block has been mined, and is being validated.
    Validating(BlockId),
}

impl Decisions {
    /// Creates the list of pending protocol decisions. It starts with any finalized block that a
    /// restored ledger has to fetch again.
    pub(super) fn new(ledger: &Ledger) -> Self {
        Self {
            candidates: ledger.wanted().iter().map(|id| (*id, Decision::Finalize)).collect(),
            request: None,
        }
    }

    pub(super) fn note_mined(&mut self, id: BlockId) {
        self.request = Some(BlockRequest::Validating(id));
    }
}

impl State {
    pub(super) fn add_candidate(&mut self, id: BlockId, decision: Decision) {
        let candidates = &mut self.decisions.candidates;
        if !candidates.contains(&(id, decision)) {
            candidates.push_back((id, decision));
        }
        self.follow_decisions();
        if self.decisions.candidates.len() > FINAL_CANDIDATES
            && let Some((oldest, decision)) = self.decisions.candidates.pop_front()
        {
            self.refuse(oldest, decision, RefusalReason::Displaced);
            self.follow_decisions();
        }
    }

    pub(super) fn request_block(&mut self, parent: Option<BlockId>) {
        self.decisions.request =
            Some(BlockRequest::Mining(parent.map_or(Parent::Tip, Parent::Block)));
        self.follow_decisions();
    }

    /// Carries out the protocols' pending decisions about blocks that no longer have to wait.
    pub(super) fn follow_decisions(&mut self) {
        let has_pending = !self.decisions.candidates.is_empty() || self.decisions.request.is_some();
        if !has_pending || self.cx.stopping {
            return;
        }

        let mut wanted = self.follow_candidates();
        wanted.extend(self.follow_request());
        self.sync.set_wanted(&mut self.cx, &mut self.peers, wanted);
    }

    /// Finalizes, reports as fetched, or refuses each block that a protocol has named, once its
    /// outcome is known. Returns the blocks that the remaining decisions are waiting for.
    fn follow_candidates(&mut self) -> Vec<BlockId> {
        let mut wanted = Vec::new();
        // Each candidate that has to wait adds one block to `wanted`, and any other is removed. So
        // the length of `wanted` is the position of the next one.
        while let Some(&(id, decision)) = self.decisions.candidates.get(wanted.len()) {
            let position = wanted.len();
            let ledger = &self.sync.ledger;
            let readiness = if decision == Decision::Fetch {
                ledger.has_validated(&id)
            } else {
                ledger.can_finalize(&id)
            };
            match self.unless_search_failed(readiness) {
                Readiness::Needs(needed) => {
                    wanted.push(needed);
                    continue;
                }
                Readiness::Refused(reason) => self.refuse(id, decision, reason),
                Readiness::Ready if decision == Decision::Fetch => {
                    let height = ledger.header(&id).map_or(0, |header| header.height);
                    self.cx.event(Event::BlockFetched { id, height });
                }
                Readiness::Ready => {
                    self.make_final(id);
                    // The earlier candidates are judged again, because they may be ancestors or
                    // rivals of the new final block.
                    wanted.clear();
                }
            }
            self.decisions.candidates.remove(position);
        }
        wanted
    }

    fn make_final(&mut self, id: BlockId) {
        let before = self.sync.ledger.final_block();
        let moved = self.sync.ledger.finalize(&id);
        let Some(block) = self.sync.ledger.final_block().filter(|block| Some(*block) != before)
        else {
            return;
        };
        self.storage.add_final_block(block);
        match moved {
            Some(Connected::Tip { connected, reorg }) => {
                self.on_new_tip(&connected, reorg.as_ref())
            }
            _ => self.store(&[]),
        }
        self.sync.on_finalized(&mut self.cx, &mut self.peers);
    }

    /// Advances a protocol's request to build a block, and returns the block that it is still
    /// waiting for, if any.
    fn follow_request(&mut self) -> Option<BlockId> {
        let request = self.decisions.request?;
        let id = match request {
            BlockRequest::Mining(parent) => parent.id(&self.sync.ledger),
            BlockRequest::Validating(id) => id,
        };

        let readiness = self.unless_search_failed(self.sync.ledger.can_extend(&id));
        match (readiness, request) {
            (Readiness::Needs(needed), _) => {
                self.set_mining_parent(None);
                return Some(needed);
            }
            (Readiness::Ready, BlockRequest::Mining(parent)) => {
                self.set_mining_parent(Some(parent))
            }
            (Readiness::Ready, BlockRequest::Validating(_)) => {
                self.report_built(id);
                self.end_block_request();
            }
            (Readiness::Refused(reason), _) => {
                self.refuse(id, Decision::Build, reason);
                self.end_block_request();
            }
        }
        None
    }

    /// Sets the parent of the block that a protocol has requested, and gives the miner a new job if
    /// that parent has changed.
    fn set_mining_parent(&mut self, parent: Option<Parent>) {
        if self.miner.protocol_request != parent {
            self.miner.protocol_request = parent;
            self.run_miner(Miner::update);
        }
    }

    /// Ends a protocol's request for a block. The miner always gets a new job, because the driver
    /// stops with a block that it has found.
    fn end_block_request(&mut self) {
        self.decisions.request = None;
        self.miner.protocol_request = None;
        self.run_miner(Miner::update);
    }

    /// Reports a requested block that has been validated. Others can fetch it from now on, also if
    /// it is not on the main chain.
    fn report_built(&mut self, id: BlockId) {
        let ledger = &self.sync.ledger;
        if let Some(block) = ledger.body(&id) {
            let is_own = self.miner.report_own(&mut self.cx, ledger, &block);
            if is_own {
                report_transfers(&mut self.cx, &block);
            }
        }
        let height = ledger.header(&id).map_or(0, |header| header.height);
        self.cx.event(Event::BlockBuilt { id, height });
    }

    /// Returns `readiness` unchanged, unless it is waiting for a block whose search has failed, in
    /// which case it becomes a refusal.
    fn unless_search_failed(&self, readiness: Readiness) -> Readiness {
        let Readiness::Needs(id) = readiness else { return readiness };
        self.sync.refusal_of(&id).map_or(readiness, Readiness::Refused)
    }

    fn refuse(&mut self, id: BlockId, decision: Decision, reason: RefusalReason) {
        self.cx.event(Event::DecisionRefused { refusal: DecisionRefusal { id, decision, reason } });
    }
}
