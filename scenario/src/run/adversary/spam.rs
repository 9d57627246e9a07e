//! Nodes that announce or request what does not exist: `spam` and `stale-announcer`.

use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::{ATTACK_INTERVAL, BURSTS_PER_SECOND, SPAM_IDS};
use rand::{Rng, RngExt};
use rumormill_node::chain::{Block, BlockId, MiningJob, TxId};
use rumormill_node::proto::{Input, Output, State};
use rumormill_node::wire::Message;
use std::sync::Arc;
use std::time::Duration;

/// An attack that floods its peers with messages.
pub(super) struct Spam {
    /// Messages per second to each peer.
    rate: u32,
    bursts: u64,
    next_message: fn(&mut BehaviorContext<'_>) -> Message,
}

impl Spam {
    /// Creates a spammer that sends a mix of pings, requests, and announcements of transactions
    /// that do not exist, at `rate` messages per second.
    pub(super) const fn mixed(rate: u32) -> Self {
        Self { rate, bursts: 0, next_message: random_message }
    }

    /// Creates a spammer that sends only pings, at `rate` per second. They cost the same reputation
    /// as other spam, but hardly load the machine that runs both sides.
    pub(super) const fn pings(rate: u32) -> Self {
        Self { rate, bursts: 0, next_message: ping }
    }

    /// Returns the number of messages in the next burst. The remainder of the division comes in
    /// later bursts.
    fn next_burst_size(&mut self) -> u64 {
        let total = |bursts: u64| bursts * u64::from(self.rate) / u64::from(BURSTS_PER_SECOND);
        let size = total(self.bursts + 1) - total(self.bursts);
        self.bursts += 1;
        size
    }
}

/// Returns made-up transaction ids. Only the first is random, and the others count up from it:
/// generating them would cost a simulation as much as processing them.
fn unknown_ids(context: &mut BehaviorContext<'_>) -> Vec<TxId> {
    let mut bytes = context.random_bytes();
    let next = |_| {
        bytes[0] = bytes[0].wrapping_add(1);
        TxId(bytes)
    };
    (0..SPAM_IDS).map(next).collect()
}

fn random_message(context: &mut BehaviorContext<'_>) -> Message {
    match context.rng.random_range(0..5) {
        0 => Message::Announce { ids: unknown_ids(context) },
        1 => Message::GetData { ids: unknown_ids(context) },
        // No `GetHeaders`: the wrapped node would penalize its peers for answers that it did not
        // request.
        2 => Message::GetPeers,
        3 => Message::GetBlock { id: BlockId(context.random_bytes()) },
        _ => ping(context),
    }
}

fn ping(context: &mut BehaviorContext<'_>) -> Message {
    Message::Ping { nonce: context.rng.next_u64(), time: 0 }
}

impl Attack for Spam {
    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + Duration::from_secs(1) / BURSTS_PER_SECOND);
        for _ in 0..self.next_burst_size() {
            let message = (self.next_message)(context);
            context.broadcast(message);
        }
    }
}

/// An attack that announces blocks and transactions but never delivers them.
pub(super) struct StaleAnnouncer;

impl Attack for StaleAnnouncer {
    /// Drops requests for blocks and transactions, so that they are never answered.
    fn on_input(&mut self, _context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        let Input::Received { message, .. } = input else { return true };
        !matches!(**message, Message::GetBlock { .. } | Message::GetData { .. })
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        // A new block is replaced by its header, because sending it whole would deliver it.
        if let Output::Send { to, message, .. } = output
            && let Message::NewBlock { block } = &**message
        {
            context
                .send(to.clone(), Message::Headers { answer: false, headers: vec![block.header] });
            return false;
        }
        true
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + ATTACK_INTERVAL);
        let ids = (0..SPAM_IDS).map(|_| TxId(context.random_bytes())).collect();
        context.broadcast(Message::Announce { ids });
    }

    fn mining_job(&self, node: &State) -> Option<MiningJob> {
        Some(node.ledger().mining_job(node.id().account()))
    }

    fn on_block(&mut self, context: &mut BehaviorContext<'_>, block: Arc<Block>) {
        context.broadcast(Message::Headers { answer: false, headers: vec![block.header] });
    }
}
