//! Follows blocks, payments and published messages through the events of a run.

use super::Sighting;
use crate::measure::RunFacts;
use crate::measure::chain::BlockKey;
use rumormill_node::chain::{BlockId, PaymentStatus, TxId};
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_node::util::id_prefix;
use std::collections::BTreeSet;

impl RunFacts {
    /// Updates the traces from an event. `old_tip` is the tip that the node followed before it.
    pub(in crate::measure) fn track_propagation(
        &mut self,
        &NodeEvent { at, node, ref event }: &NodeEvent,
        old_tip: Option<BlockKey>,
    ) {
        let sighting = |id: [u8; 32], from: Option<u32>| Sighting { id, at, node, from };
        match *event {
            Event::BlockMined { id, parent, height, .. } => {
                self.on_block_mined(sighting(id.0, None), height, parent);
            }
            Event::BlockReceived { id, ref peer, height, .. } => {
                let from = self.index(peer);
                self.series.on_block(&id.0, at, node, from);
                self.block_history.on_received(id, height, node, from, at.since(self.start));
                self.deliver_block(sighting(id.0, from));
            }
            Event::TipChanged { id, height, .. } => {
                self.deliver_chain(at, node, old_tip, (height, id));
            }
            Event::Transfers { id, ref transfers } => {
                self.mined_payments.on_mined(at, id, transfers, &mut self.transactions);
                self.deliver_payments(sighting(id.0, None));
            }
            Event::TransactionAccepted { id, from: None } => {
                self.series.on_created(id.0, None, at, node);
                self.on_submitted(sighting(id.0, None), |facts| &mut facts.transactions);
            }
            Event::TransactionAccepted { id, from: Some(connection) } => {
                let from = self.network.peer_of(node, connection);
                self.series.on_transaction(&id.0, at, node, from);
                if self.network.is_honest(node) {
                    self.transactions.on_received(sighting(id.0, from));
                }
            }
            Event::Payment { id, transfer, status: PaymentStatus::Pending, .. } => {
                self.mined_payments.on_submitted(id, transfer, &self.transactions);
            }
            Event::Payment { id, status, .. } => self.on_payment_status(at, node, id, status),
            Event::Published { id, from: None, .. } => {
                self.on_submitted(sighting(id.0, None), |facts| &mut facts.published);
            }
            Event::Published { id, from: Some(connection), .. } if self.network.is_honest(node) => {
                let from = self.network.peer_of(node, connection);
                self.published.on_received(sighting(id.0, from));
            }
            _ => {}
        }
    }

    /// Starts tracing a payment or a message from an honest node. If another node has submitted the
    /// same one before, this counts as an arrival.
    fn on_submitted(&mut self, origin: Sighting, items: fn(&mut Self) -> &mut super::Propagation) {
        if !self.network.is_honest(origin.node) {
            return;
        }

        let audience = self.network.audience();
        if !items(self).on_created(origin, &audience, true) {
            items(self).on_received(origin);
        }
    }

    fn on_block_mined(&mut self, origin: Sighting, height: u64, parent: BlockId) {
        let id = BlockId(origin.id);
        self.series.on_created(origin.id, Some(height), origin.at, origin.node);

        // The blocks of adversaries aren't timed, since they may be published late.
        let is_racing = self.blocks.starts_race(origin.at, height, id, parent);
        let is_timed = self.network.is_honest(origin.node) && !is_racing;
        self.blocks.on_created(origin, &self.network.audience(), is_timed);

        let main_tip = self.chains.main().tip();
        let on_main_chain = self.block_history.chain(main_tip).find(|block| block.0 <= height);
        self.blocks.set_stale(&id, height <= main_tip.0 && on_main_chain != Some((height, id)));
    }

    /// Records a block's arrival, and with it that of its payments.
    fn deliver_block(&mut self, arrival: Sighting) {
        if !self.network.is_honest(arrival.node) {
            return;
        }

        if let Some(took) = self.blocks.on_received(arrival) {
            self.series.on_complete(&arrival.id, took);
        }
        self.deliver_payments(arrival);
    }

    fn deliver_payments(&mut self, block: Sighting) {
        for payment in self.mined_payments.in_block(&BlockId(block.id)) {
            if self.transactions.is_waiting_at(&payment.0, block.node) {
                self.transactions.on_received(Sighting { id: payment.0, ..block });
            }
        }
    }

    /// Records that a node has no more need for the blocks below its new tip. It hasn't received
    /// them all if it has jumped to a snapshot.
    fn deliver_chain(&mut self, at: Time, node: u32, old_tip: Option<BlockKey>, tip: BlockKey) {
        let Some(old_tip) = old_tip else { return };
        let (_, new_blocks) = self.blocks_since_fork(old_tip, tip);
        for (_, id) in new_blocks {
            if self.blocks.is_waiting_at(&id.0, node) {
                self.deliver_block(Sighting { id: id.0, at, node, from: None });
            }
        }
    }

    /// Handles what the node to which a traced payment was submitted says about it.
    fn on_payment_status(&mut self, at: Time, node: u32, id: TxId, status: PaymentStatus) {
        let Some(trace) = self.transactions.trace(&id.0).filter(|trace| trace.origin == node)
        else {
            return;
        };

        match status {
            // This covers the payments that their miner hasn't reported: it lists only the first
            // ones of a very large block, and a guest reports nothing.
            PaymentStatus::Confirmed { block, height } => {
                let has_block = |node: &u32| {
                    let facts = self.network.running_node(*node);
                    facts.is_some_and(|facts| facts.height >= height)
                        && !self.blocks.is_waiting_at(&block.0, *node)
                };
                let holders: Vec<_> = trace.waiting_nodes().filter(has_block).collect();
                self.mined_payments.add(block, id);
                for node in holders {
                    self.transactions.on_received(Sighting { id: id.0, at, node, from: None });
                }
            }
            PaymentStatus::Replaced { .. }
            | PaymentStatus::Conflict { .. }
            | PaymentStatus::Reversed { .. }
            | PaymentStatus::Unaffordable => self.transactions.abandon(id_prefix(&id.0), at),
            _ => {}
        }
    }

    /// Marks the blocks that have become stale, or no longer are, since the main chain ended with
    /// `old_tip`.
    pub(in crate::measure) fn update_stale_blocks(&mut self, old_tip: BlockKey) {
        let tip = self.chains.main().tip();
        if tip == old_tip {
            return;
        }

        let (fork, main_chain) = self.blocks_since_fork(old_tip, tip);
        for block in self.block_history.between(fork, tip.0.max(old_tip.0)) {
            self.blocks.set_stale(&block.1, !main_chain.contains(&block));
        }
    }

    /// Returns the height of the last block that two chains share, and the second one's blocks
    /// above it.
    fn blocks_since_fork(&self, old_tip: BlockKey, tip: BlockKey) -> (u64, BTreeSet<BlockKey>) {
        let fork = self.block_history.common_height(old_tip, tip);
        let fork = fork.unwrap_or_else(|| old_tip.0.min(tip.0).saturating_sub(1));
        (fork, self.block_history.chain(tip).take_while(|block| block.0 > fork).collect())
    }
}
