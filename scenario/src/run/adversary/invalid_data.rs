//! Nodes that send invalid data: `invalid-blocks`, `invalid-transactions` and `ban-baiting`.

use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::{ATTACK_INTERVAL, CLAIMED_HEIGHT, CLAIMED_WORK, MAX_KEPT_BLOCKS};
use crate::state::push_bounded;
use rand::RngExt;
use rumormill_node::chain::{
    AccountId, Block, ChainSpec, MiningJob, Signature, Transaction, Transfer,
};
use rumormill_node::proto::{Event, Input, Output, State};
use rumormill_node::wire::Message;
use std::sync::Arc;

/// Returns a job for an invalid block on the node's tip that pays its miner twice the reward. Its
/// header is valid, but its state root is not.
fn job_with_excessive_reward(node: &State) -> MiningJob {
    let job = node.ledger().mining_job(node.id().account());
    let mut spec = ChainSpec::clone(&job.spec);
    for reward in std::iter::once(&mut spec.reward)
        .chain(spec.more_streams.iter_mut().map(|stream| &mut stream.reward))
    {
        *reward = reward.saturating_mul(2).max(1);
    }
    MiningJob { spec: Arc::new(spec), ..job }
}

/// An attack that mines blocks which pay their miner too much, and removes a transaction from the
/// blocks that it relays.
pub(super) struct InvalidBlocks {
    pub(super) hash_rate_percent: u64,
}

impl Attack for InvalidBlocks {
    fn on_output(&mut self, _context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        if let Output::Send { message, .. } = output
            && let Message::NewBlock { block } | Message::Block { block } = Arc::make_mut(message)
        {
            Arc::make_mut(block).transactions.pop();
        }
        true
    }

    fn mining_job(&self, node: &State) -> Option<MiningJob> {
        Some(job_with_excessive_reward(node))
    }

    fn hash_rate_percent(&self) -> u64 {
        self.hash_rate_percent
    }

    fn on_block(&mut self, context: &mut BehaviorContext<'_>, block: Arc<Block>) {
        context.broadcast(Message::NewBlock { block });
    }
}

/// An attack that sends forged transfers from other accounts, with random signatures.
pub(super) struct InvalidTransactions;

fn forged_transaction(context: &mut BehaviorContext<'_>) -> Transaction {
    let ledger = context.node.ledger();
    let (from, signature) = (AccountId(context.random_bytes()), Signature(context.random_bytes()));
    let transfer = Transfer {
        chain: ledger.spec().chain,
        from,
        to: context.node.id().account(),
        amount: context.rng.random_range(1..1_000),
        fee: 1,
        nonce: 0,
    };
    Transaction { transfer, signature }
}

impl Attack for InvalidTransactions {
    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + ATTACK_INTERVAL);
        let transactions = vec![forged_transaction(context)];
        context.broadcast(Message::Transactions { transactions });
    }
}

/// An attack that tries to get honest peers penalized.
///
/// The attacker claims work that it does not have, announces invalid blocks, and gives each block's
/// body to only one peer. The other nodes then request the bodies from peers that never had them.
#[derive(Default)]
pub(super) struct BanBaiting {
    /// Invalid blocks that no peer has requested yet.
    blocks: Vec<Arc<Block>>,
}

impl Attack for BanBaiting {
    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        if let Input::Received { connection, message, .. } = input
            && let Message::GetBlock { id } = &**message
            && let Some(index) = self.blocks.iter().position(|block| block.id() == *id)
        {
            // The first peer gets the block. The wrapped node answers the others with `NotFound`.
            context.send(vec![*connection], Message::Block { block: self.blocks.remove(index) });
            return false;
        }
        true
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        match output {
            // The attacker also relays the headers of other nodes' invalid blocks.
            Output::Event(Event::BlockInvalid { id, .. }) => {
                if let Some(header) = context.node.ledger().header(id).copied() {
                    context.broadcast(Message::Headers { answer: false, headers: vec![header] });
                }
            }
            Output::Send { message, .. } => {
                if let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } =
                    Arc::make_mut(message)
                {
                    hello.height = hello.height.saturating_add(CLAIMED_HEIGHT);
                    hello.work = hello.work.saturating_add(CLAIMED_WORK);
                }
            }
            _ => {}
        }
        true
    }

    fn mining_job(&self, node: &State) -> Option<MiningJob> {
        Some(job_with_excessive_reward(node))
    }

    fn on_block(&mut self, context: &mut BehaviorContext<'_>, block: Arc<Block>) {
        context.broadcast(Message::Headers { answer: false, headers: vec![block.header] });
        push_bounded(&mut self.blocks, block, MAX_KEPT_BLOCKS);
    }
}
