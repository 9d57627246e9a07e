//! Adds the node's own blocks, and tells the components of each validated block, new tip and
//! downloaded state.

use super::{Miner, State};
use crate::chain::{Block, BlockId, Connected, Reorg, TxId, ValidationResult};
use crate::proto::limits::REPORTED_BLOCKS;
use crate::proto::report::{report_balances, report_transfers};
use crate::proto::{ConnectionId, DropReason, Event};
use crate::wire::{Message, MessageKind};
use std::sync::Arc;

impl State {
    pub(super) fn on_validated(&mut self, verdict: &ValidationResult) {
        let validated = self.sync.on_validated(&mut self.cx, &mut self.peers, verdict);
        self.release_closed();
        match validated {
            Connected::Tip { connected, reorg } => self.on_new_tip(&connected, reorg.as_ref()),
            // A block of a side branch is stored at once, so that a long branch does not stay in
            // memory until it becomes the main chain.
            Connected::Side(block) => self.store(&[block]),
            Connected::Invalid(_) => {
                self.cx.metrics.count_drop(DropReason::Invalid);
                self.cx.metrics.assign_drops_to(MessageKind::Block);
            }
            Connected::Replayed | Connected::Stale => {}
        }
        let Self { cx, peers, relay, sync, .. } = self;
        sync.continue_after_block(cx, peers);

        if relay.missed_transactions {
            self.repair();
        }
    }

    pub(super) fn on_state_part(&mut self, connection: ConnectionId, message: &Message) {
        if let Some(jump) =
            self.sync.on_state_part(&mut self.cx, &mut self.peers, connection, message)
        {
            self.on_snapshot(jump.reorg.as_ref());
        }
    }

    /// Updates all components after the node has jumped to a downloaded state snapshot.
    fn on_snapshot(&mut self, reorg: Option<&Reorg>) {
        self.report_reorg(reorg);
        self.report.on_snapshot(&mut self.cx, &self.sync.ledger);
        let returned = self.payments.on_new_tip(
            &mut self.cx,
            &self.sync.ledger,
            &mut self.mempool,
            &[],
            reorg,
            false,
        );

        self.prune_history();
        self.hand_over_payments();
        self.storage.store_snapshot(&mut self.cx, &self.sync.ledger);

        self.on_returned(&returned);
        self.sync.advance(&mut self.cx);
        self.sync.schedule(&mut self.cx, &mut self.peers);
        self.run_miner(Miner::on_new_tip);
    }

    /// Tells the store at the start if the user wants to keep fewer or more blocks than before.
    pub(super) fn prune_stored_history(&mut self) {
        let first = self.sync.ledger.first_kept_block();
        self.prune_history();
        if self.sync.ledger.first_kept_block() != first {
            self.store(&[]);
        }
    }

    /// Prunes old blocks as configured, unless a reorg is still being processed, because the store
    /// would also remove the blocks that the reorg disconnected.
    fn prune_history(&mut self) {
        if self.payments.reorgs.old_tips().is_empty() {
            self.sync.ledger.keep_last_blocks(self.cx.config.sync.keep_blocks);
        }
    }

    /// Handles a change of the main chain: reports it, updates the payments, stores the blocks,
    /// tells the peers, and mines on the new tip.
    pub(super) fn on_new_tip(&mut self, connected: &[Arc<Block>], reorg: Option<&Reorg>) {
        // Single transfers and balances are reported only near the tip. Nobody follows them while
        // the node downloads a long chain.
        let is_recent = !self.sync.is_behind(self.cx.now, REPORTED_BLOCKS);
        self.report_new_tip(connected, reorg, is_recent);

        let returned = self.payments.on_new_tip(
            &mut self.cx,
            &self.sync.ledger,
            &mut self.mempool,
            connected,
            reorg,
            is_recent,
        );
        self.relay.reconsider(&mut self.cx, &mut self.peers, &mut self.mempool);

        self.prune_history();
        if is_recent || reorg.is_some() {
            self.store(connected);
        } else {
            // During a long download, blocks are collected into larger batches.
            let is_batch_full = self.storage.collect(&mut self.cx, connected);
            if is_batch_full {
                self.store(&[]);
            }
        }

        self.relay_new_tip(connected, &returned);
        self.run_miner(Miner::on_new_tip);
    }

    fn report_new_tip(&mut self, connected: &[Arc<Block>], reorg: Option<&Reorg>, is_recent: bool) {
        let reports_all = self.cx.config.reports_transfers && is_recent;
        for block in connected {
            let is_own = self.miner.report_own(&mut self.cx, &self.sync.ledger, block);
            if is_own || reports_all {
                report_transfers(&mut self.cx, block);
            }
        }
        self.report_reorg(reorg);

        let cx = &mut self.cx;
        let ledger = &self.sync.ledger;
        let disconnected = reorg.map_or(&[][..], |reorg| &reorg.disconnected);
        self.report.on_new_tip(cx, ledger, connected, disconnected);
        if is_recent {
            report_balances(cx, ledger, &self.peers);
        }
    }

    fn report_reorg(&mut self, reorg: Option<&Reorg>) {
        if let Some(&Reorg { depth, fork_height, old_tip, .. }) = reorg {
            self.cx.event(Event::Reorg {
                depth,
                fork_height,
                old_tip,
                new_tip: self.sync.ledger.tip().id,
            });
        }
    }

    /// Passes on the new tip, and the transactions that have `returned` to the mempool.
    fn relay_new_tip(&mut self, connected: &[Arc<Block>], returned: &[TxId]) {
        let Self { cx, peers, relay, sync, mempool, .. } = self;

        let tip = sync.ledger.tip();
        if !sync.is_behind(cx.now, 1)
            && let Some(block) = connected.last().filter(|block| block.header.height == tip.height)
        {
            relay.confirm_to_miners(cx, peers, connected);
            relay.announce_block(cx, peers, block, tip.id);
        } else if sync.is_catching_up() {
            relay.share_soon(cx);
        }

        // Returned transactions are announced after the block, because they may depend on it.
        relay.announce_returned(cx, peers, mempool, returned);
    }

    /// Stores blocks, and in the same transaction what has changed about payments.
    pub(super) fn store(&mut self, blocks: &[Arc<Block>]) {
        self.hand_over_payments();
        self.storage.store(&mut self.cx, &self.sync.ledger, blocks);
    }

    /// Adds what has changed about payments to the next batch.
    fn hand_over_payments(&mut self) {
        self.storage.payments.extend(self.payments.take_changes());
        self.payments.reorgs.save(&mut self.storage.protocols);
    }

    /// Passes blocks from the store to the component that has asked for them.
    pub(super) fn on_loaded(&mut self, request: u64, blocks: Vec<(BlockId, Option<Arc<Block>>)>) {
        let Self { cx, peers, sync, mempool, .. } = self;
        let has_failed = self.read_retries.note_answer(cx, &blocks);
        if self.read_retries.loading == Some(request) {
            let has_progress =
                self.read_retries.on_loaded(cx, &mut sync.ledger, &blocks, has_failed);
            if has_progress {
                self.payments.read_again(cx);
                sync.advance(cx);
                sync.schedule(cx, peers);
            }
            return;
        }
        if sync.loading == Some(request) {
            return sync.on_loaded(cx, peers, blocks);
        }

        for (id, _) in blocks.iter().filter(|(_, block)| block.is_none()) {
            sync.ledger.note_unreadable(id);
        }
        if self.payments.loading == Some(request) {
            let returned = self.payments.on_loaded(cx, &sync.ledger, mempool, blocks, has_failed);
            self.on_returned(&returned);
            if self.payments.has_changes() {
                // A reorg may have finished. Pruning now lets the batch that records this also
                // remove its blocks.
                self.prune_history();
            }
        } else if self.payments.earlier.loading == Some(request) {
            self.payments.earlier.on_loaded(cx, &sync.ledger, &blocks);
        } else {
            self.relay.on_loaded(cx, peers, &sync.ledger, request, &blocks);
        }
    }

    pub(super) fn on_mined(&mut self, block: &Arc<Block>) {
        // A block on any other parent is stale, because the tip has changed since.
        let ledger = &self.sync.ledger;
        let parent = &block.header.parent;
        if *parent == ledger.tip().id || self.miner.is_requested(ledger, parent) {
            self.add_own_block(block);
        }
    }

    pub(super) fn on_submitted(&mut self, block: &Arc<Block>) {
        self.sync.last_submitted = Some(block.id());
        self.add_own_block(block);
    }

    /// Adds a block that does not come from a peer. It is validated like any other.
    fn add_own_block(&mut self, block: &Arc<Block>) {
        let Self { cx, peers, .. } = self;
        if cx.stopping {
            return;
        }
        let id = block.id();
        match self.sync.ledger.insert_header_with_id(id, &block.header, cx.clock()) {
            Ok(_) => {
                if self.miner.is_requested(&self.sync.ledger, &block.header.parent) {
                    self.miner.protocol_request = None;
                    self.decisions.note_mined(id);
                } else if block.header.miner == cx.id.account() {
                    self.miner.user_requests.on_found(id);
                }
                self.miner.note_mined(&self.sync.ledger, id);
                self.sync.add_body(cx, peers, None, id, block);
            }
            Err(error) => cx.warn(format!("a block of this node is invalid: {error}")),
        }
    }
}
