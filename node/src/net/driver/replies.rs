//! Answers the requests that have to wait for the miner, the store or a peer.

use super::Driver;
use crate::chain::limits::MAX_FUTURE_MS;
use crate::chain::{BlockId, SealKind};
use crate::net::MiningError;
use crate::net::store_thread::{Confirmation, StoreRequest};
use crate::proto::{Command, DeliveryResult, Input};
use crate::small_map::SmallMap;
use tokio::sync::oneshot;

pub(in crate::net) type MiningReply = oneshot::Sender<Result<BlockId, MiningError>>;

/// A caller that waits for a block to be mined on demand.
pub(super) struct BlockCaller {
    /// The number that the state machine has given the request.
    request: u64,
    reply: MiningReply,
}

/// The callers that wait for delivery receipts, by the numbers of their requests.
#[derive(Default)]
pub(super) struct DeliveryCallers {
    replies: SmallMap<u64, oneshot::Sender<DeliveryResult>>,
    count: u64,
}

impl DeliveryCallers {
    /// Registers a caller, and returns the number for its request. The numbers count down from the
    /// maximum, away from those that a program picks for its own commands.
    pub(super) fn add(&mut self, reply: oneshot::Sender<DeliveryResult>) -> u64 {
        let request = u64::MAX - self.count;
        self.count += 1;
        self.replies.insert(request, reply);
        request
    }

    pub(super) fn answer(&mut self, request: u64, result: DeliveryResult) {
        if let Some(reply) = self.replies.remove(&request) {
            // The caller may have given up.
            let _ = reply.send(result);
        }
    }
}

impl Driver {
    pub(super) fn request_block(&mut self, reply: MiningReply) {
        if let Err(error) = self.check_can_mine() {
            // The caller may have given up.
            let _ = reply.send(Err(error));
            return;
        }

        // Withdraw the current job, because a block from its template may lack a payment that the
        // caller has just made.
        if let Some(miner) = &mut self.miner {
            miner.withdraw();
        }
        self.handle(Input::Command(Command::MineBlock));

        let request = self.behavior.state().block_requests().latest();
        self.block_callers.push_back(BlockCaller { request, reply });
    }

    fn check_can_mine(&self) -> Result<(), MiningError> {
        let state = self.behavior.state();
        if state.ledger().spec().seal != SealKind::Work {
            return Err(MiningError::NoProofOfWork);
        }
        if state.ledger().earliest_time() > state.clock(self.now).saturating_add(MAX_FUTURE_MS) {
            return Err(MiningError::ClockBehind);
        }
        Ok(())
    }

    /// Answers the caller whose on-demand block has just joined the main chain, as soon as that
    /// block is stored.
    pub(super) fn answer_block_caller(&mut self) {
        let Some(served) = self.behavior.state().block_requests().last_served() else { return };
        let Some(caller) = self.block_callers.front() else { return };
        if caller.request > served.number {
            return;
        }

        let Some(BlockCaller { reply, .. }) = self.block_callers.pop_front() else { return };
        self.confirm_stored(Box::new(move |is_stored| {
            let result =
                if is_stored { Ok(served.block) } else { Err(MiningError::Unstored(served.block)) };
            // The caller may have given up.
            let _ = reply.send(result);
        }));
    }

    /// Calls `answer` with `true` once all changes so far are stored, or with `false` if that has
    /// failed.
    pub(super) fn confirm_stored(&mut self, answer: Confirmation) {
        self.confirmations.push(answer);
        self.pass_on_confirmations();
    }

    /// Hands the waiting commit callbacks to the store thread, unless the state machine is still
    /// holding changes back. The store thread doesn't know of those, and would confirm too early.
    pub(super) fn pass_on_confirmations(&mut self) {
        let state = self.behavior.state();
        if state.is_collecting_blocks() {
            return;
        }

        for answer in self.confirmations.drain(..) {
            if state.waits_for_store_retry() {
                answer(false);
            } else {
                self.store.request(StoreRequest::Confirm(answer));
            }
        }
    }
}
