//! Mines two blocks on the same parent and sends one to each half of its peers.

use super::adversarial_node::{Attack, AttackMiner, BehaviorContext};
use super::limits::{MAX_KEPT_BLOCKS, SIBLING_PERCENT};
use crate::state::push_bounded;
use rumormill_node::chain::{Block, BlockId, MiningJob};
use rumormill_node::proto::{Event, Input, Output, Time};
use rumormill_node::wire::Message;
use std::sync::Arc;
use std::time::Duration;

/// A mined block that is held back until a sibling with the same parent is found.
struct PendingBlock {
    block: Arc<Block>,
    sibling: AttackMiner,
    /// When the search for the sibling block is given up.
    timeout: Time,
}

#[derive(Default)]
pub(super) struct Equivocation {
    job: Option<MiningJob>,
    pending: Option<PendingBlock>,
    /// The sibling blocks that were published, kept to serve requests because the wrapped node does
    /// not have them.
    siblings: Vec<Arc<Block>>,
}

impl Equivocation {
    /// Publishes the pending block, and its sibling if there is one.
    fn publish(&mut self, context: &mut BehaviorContext<'_>, sibling: Option<Arc<Block>>) {
        let Some(PendingBlock { block, .. }) = self.pending.take() else { return };
        let peers: Vec<_> = context.peers.iter().copied().collect();
        let Some(sibling) = sibling else {
            return context.send(peers, Message::NewBlock { block });
        };
        let (half, other_half) = peers.split_at(peers.len().div_ceil(2));
        context.send(half.to_vec(), Message::NewBlock { block });
        context.send(other_half.to_vec(), Message::NewBlock { block: sibling.clone() });
        push_bounded(&mut self.siblings, sibling, MAX_KEPT_BLOCKS);
    }

    fn is_pending(&self, id: &BlockId) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.block.id() == *id)
    }
}

impl Attack for Equivocation {
    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        match input {
            Input::Received { connection, message, .. } => {
                if let Message::GetBlock { id } = &**message
                    && let Some(sibling) =
                        self.siblings.iter().find(|sibling| sibling.id() == *id).cloned()
                {
                    context.send(vec![*connection], Message::Block { block: sibling });
                    return false;
                }
            }
            Input::Mined(block) => {
                // The sibling has the same parent but no transactions.
                if let Some(job) =
                    self.job.clone().filter(|job| job.parent_id == block.header.parent)
                {
                    let sibling = AttackMiner::new(
                        &MiningJob { transactions: Vec::new(), ..job },
                        SIBLING_PERCENT,
                        context.now,
                    );
                    // After one block time, only the first block is published.
                    let timeout = Duration::from_millis(context.node.ledger().spec().block_time_ms);
                    context.wake_at(sibling.next);
                    self.pending = Some(PendingBlock {
                        block: block.clone(),
                        sibling,
                        timeout: context.now + timeout,
                    });
                }
            }
            _ => {}
        }
        true
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        match output {
            Output::Mine(Some(job)) => self.job = Some((**job).clone()),
            // Another node's block is on top already: it is too late for a sibling.
            Output::Event(Event::TipChanged { id, .. })
                if self.pending.is_some() && !self.is_pending(id) =>
            {
                self.publish(context, None);
            }
            Output::Send { message, .. } => match &**message {
                Message::NewBlock { block } => return !self.is_pending(&block.id()),
                Message::Headers { answer: false, headers } => {
                    return !headers.iter().any(|header| self.is_pending(&header.id()));
                }
                _ => {}
            },
            _ => {}
        }
        true
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        let Some(pending) = &mut self.pending else { return };
        if context.now < pending.sibling.next {
            // This call was requested for an earlier block.
            return context.wake_at(pending.sibling.next);
        }
        let found = pending.sibling.search(context.now);
        context.wake_at(pending.sibling.next);
        match found {
            Some(sibling) if sibling.id() != pending.block.id() => {
                self.publish(context, Some(sibling))
            }
            _ if pending.timeout <= context.now => self.publish(context, None),
            _ => {}
        }
    }
}
