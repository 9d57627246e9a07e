//! Nodes that send headers of blocks that do not exist: `header-flood` and `withheld-bodies`.

use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::{
    ATTACK_INTERVAL, ATTACK_PAUSE, FLOOD_HEADERS, MAX_SLICE_TRIES, MINING_SLICE, WITHHELD_HEADERS,
};
use rumormill_node::chain::limits::MAX_FUTURE_MS;
use rumormill_node::chain::{BlockId, Hash256, Header, Seal, next_difficulty};
use rumormill_node::proto::Input;
use rumormill_node::wire::Message;
use rumormill_node::wire::limits::MAX_HEADERS;
use std::collections::BTreeMap;

/// Returns a child of `parent` that follows all rules except that its proof of work is missing. Its
/// block does not exist.
fn unsealed_child(
    context: &mut BehaviorContext<'_>,
    parent: &Header,
    grandparent_time: u64,
    time: u64,
) -> Header {
    let spec = context.node.ledger().spec();
    let root = Hash256(context.random_bytes());
    let difficulty = if parent.height < 2 || spec.constant_difficulty {
        spec.initial_difficulty.max(1)
    } else {
        next_difficulty(parent.difficulty, parent.time, grandparent_time, spec.block_time_ms)
    };
    Header {
        version: parent.version,
        height: parent.height.saturating_add(1),
        parent: parent.id(),
        tx_root: root,
        state_root: root,
        time,
        stream: 0,
        difficulty,
        miner: context.node.id().account(),
        seal: Seal::Work { nonce: 0 },
    }
}

/// An attack that floods its peers with headers of low work: a chain from genesis whose block times
/// are stretched until a header takes a single try.
#[derive(Default)]
pub(super) struct HeaderFlood {
    chain: Vec<Header>,
    /// The index of each header in the chain, because computing an id takes two hashes.
    indices: BTreeMap<BlockId, usize>,
    /// The number of flood messages sent so far. Each holds the next part of the header chain.
    messages: usize,
}

impl HeaderFlood {
    /// Extends the chain by one message's worth of headers, as long as they are cheap.
    fn extend_chain(&mut self, context: &mut BehaviorContext<'_>) {
        let ledger = context.node.ledger();
        let spec = ledger.spec();
        let Some(genesis) = ledger.at_height(0).and_then(|id| ledger.header(&id).copied()) else {
            return;
        };
        let now = context.now.as_millis();
        for _ in 0..MAX_HEADERS.min(FLOOD_HEADERS - self.chain.len()) {
            let parent = self.chain.last().copied().unwrap_or(genesis);
            let grandparent_time = self
                .chain
                .len()
                .checked_sub(2)
                .map_or(genesis.time, |index| self.chain[index].time);
            let mut header = unsealed_child(context, &parent, grandparent_time, parent.time);
            // Long intervals lower the difficulty. Once it is lowest, normal ones keep it there.
            let interval = if header.difficulty > 1 {
                spec.block_time_ms.saturating_mul(6)
            } else {
                spec.block_time_ms
            };
            header.time = parent.time.saturating_add(interval.max(1));
            if header.time > now {
                return;
            }
            // The expected number of tries is the difficulty. It almost never takes 64 times as
            // many.
            let max_tries = header.difficulty.saturating_mul(64);
            let is_sealed = (0..max_tries).any(|nonce| {
                header.seal = Seal::Work { nonce };
                header.has_work(&header.id())
            });
            if !is_sealed {
                return;
            }
            self.indices.insert(header.id(), self.chain.len());
            self.chain.push(header);
        }
    }
}

impl Attack for HeaderFlood {
    fn on_start(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + ATTACK_INTERVAL);
    }

    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        let Input::Received { connection, message, .. } = input else { return true };
        let Message::GetHeaders { locator } = &**message else { return true };
        let first =
            locator.iter().filter_map(|id| self.indices.get(id)).min().map_or(0, |index| index + 1);
        let headers = self.chain.iter().skip(first).take(MAX_HEADERS).copied().collect();
        context.send(vec![*connection], Message::Headers { answer: true, headers });
        false
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + ATTACK_INTERVAL);
        self.extend_chain(context);
        let parts = self.chain.len().div_ceil(MAX_HEADERS).max(1);
        let first = self.messages % parts * MAX_HEADERS;
        let headers: Vec<_> = self.chain.iter().skip(first).take(MAX_HEADERS).copied().collect();
        self.messages += 1;
        if !headers.is_empty() {
            context.broadcast(Message::Headers { answer: false, headers });
        }
    }
}

/// An attack that announces a chain of valid headers with more work than the main chain, but never
/// delivers the blocks.
#[derive(Default)]
pub(super) struct WithheldBodies {
    chain: Vec<Header>,
    /// The header that is being mined, with the next nonce.
    unsealed: Option<Header>,
}

impl WithheldBodies {
    /// Builds the next header of the announced chain, still without proof of work. The chain begins
    /// on the tip of the wrapped node.
    fn next_header(&self, context: &mut BehaviorContext<'_>) -> Option<Header> {
        let ledger = context.node.ledger();
        let spec = ledger.spec();
        let tip = ledger.header(&ledger.tip().id)?;
        let parent = self.chain.last().unwrap_or(tip);
        let grandparent = ledger
            .header(&parent.parent)
            .or_else(|| self.chain.iter().rev().nth(1))
            .unwrap_or(parent);
        // The headers are as far apart as the limit for future times allows, because short
        // intervals raise the difficulty.
        let interval = spec.block_time_ms.min(MAX_FUTURE_MS / (WITHHELD_HEADERS as u64 + 10));
        let time = parent.time.saturating_add(interval.max(1));
        Some(unsealed_child(context, parent, grandparent.time, time))
    }

    /// Mines headers for one time slice. Returns true once the chain to announce is complete.
    fn mine(&mut self, context: &mut BehaviorContext<'_>) -> bool {
        for _ in 0..MAX_SLICE_TRIES {
            let Some(mut header) = self.unsealed.take().or_else(|| self.next_header(context))
            else {
                return false;
            };
            if header.has_work(&header.id()) {
                self.chain.push(header);
                if self.chain.len() >= WITHHELD_HEADERS {
                    return true;
                }
            } else {
                header.seal = Seal::Work { nonce: header.seal.number() + 1 };
                self.unsealed = Some(header);
            }
        }
        false
    }
}

impl Attack for WithheldBodies {
    fn on_start(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + ATTACK_PAUSE);
    }

    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        let Input::Received { connection, message, .. } = input else { return true };
        let ids: Vec<BlockId> = self.chain.iter().map(Header::id).collect();
        match &**message {
            Message::GetHeaders { locator } if locator.iter().any(|id| ids.contains(id)) => {
                let known =
                    ids.iter().rposition(|id| locator.contains(id)).map_or(0, |index| index + 1);
                context.send(
                    vec![*connection],
                    Message::Headers { answer: true, headers: self.chain[known..].to_vec() },
                );
                false
            }
            Message::GetBlock { id } => !ids.contains(id),
            _ => true,
        }
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        if self.chain.len() >= WITHHELD_HEADERS {
            self.chain.clear();
        }
        if self.mine(context) {
            context.broadcast(Message::Headers { answer: false, headers: self.chain.clone() });
            context.wake_at(context.now + ATTACK_PAUSE);
        } else {
            context.wake_at(context.now + MINING_SLICE);
        }
    }
}
