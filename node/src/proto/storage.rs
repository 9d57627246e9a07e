//! Stores validated blocks, changes to payments, and the data of protocols. If the store fails,
//! they stay in memory and are stored again later.
//!
//! Everything goes to the store in *batches*. A block is *unconfirmed* from when it is handed over
//! until the store reports it as written. After a failure, all unconfirmed blocks are written
//! again.
//!
//! During a catch-up, blocks are first *collected* for a moment. They join the next batch, whatever
//! causes it, so the store never has a tip without its blocks.

use super::barrier::Barrier;
use super::context::Context;
use super::limits::{COLLECTED_BLOCKS, COLLECTED_BYTES, COLLECTED_TIME, STORE_RETRY};
use super::timers::Timer;
use super::{Event, Failure, Output, Time};
use crate::chain::{Block, BlockId, Header, Ledger, PaymentChanges, StateSnapshot, Tip};
use crate::store::{Batch, ProtocolChanges};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Validated blocks that are being collected for the next batch written to the store.
struct Collected {
    blocks: Vec<Arc<Block>>,
    bytes: usize,
    due: Time,
}

#[derive(Default)]
pub(super) struct Storage {
    collected: Option<Collected>,
    /// Blocks that the store has not confirmed, by height.
    unconfirmed: BTreeMap<(u64, BlockId), Arc<Block>>,
    /// The changes to payments that go into the next batch written to the store.
    pub(super) payments: PaymentChanges,
    pub(super) protocols: ProtocolChanges,
    barrier: Barrier,
    /// Final blocks that are not reported yet, each with the change that makes it durable.
    final_blocks: Vec<(u64, Tip)>,
    /// Whether the store has yet to confirm the headers before the snapshot. They're sent only
    /// once, because the driver keeps a batch until it is stored.
    lacks_headers: bool,
    /// Whether the last write to the store failed and [`Timer::StoreRetry`] is set.
    pub(super) waits_for_retry: bool,
    /// The store's last error, if nothing has been stored since.
    error: Option<String>,
}

impl Storage {
    /// Collects blocks for the next batch written to the store. Returns whether that batch is full.
    pub(super) fn collect(&mut self, cx: &mut Context, blocks: &[Arc<Block>]) -> bool {
        let due = cx.now + COLLECTED_TIME;
        if self.collected.is_none() {
            cx.timers.set(due, Timer::Store);
        }

        let collected =
            self.collected.get_or_insert(Collected { blocks: Vec::new(), bytes: 0, due });
        collected.blocks.extend_from_slice(blocks);
        collected.bytes += blocks.iter().map(|block| block.size()).sum::<usize>();
        collected.blocks.len() >= COLLECTED_BLOCKS || collected.bytes >= COLLECTED_BYTES
    }

    pub(super) fn is_collecting(&self) -> bool {
        self.collected.is_some()
    }

    /// Returns the collected blocks followed by `blocks`, and marks them all as awaiting the
    /// store's confirmation.
    fn hand_over(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        blocks: &[Arc<Block>],
    ) -> Vec<Arc<Block>> {
        let mut all = Vec::new();
        if let Some(collected) = self.collected.take() {
            cx.timers.cancel(collected.due, Timer::Store);
            all = collected.blocks;
        }

        all.extend_from_slice(blocks);
        self.unconfirmed.extend(
            all.iter()
                .map(|block| ((block.header.height, ledger.id_of(&block.header)), block.clone())),
        );
        all
    }

    pub(super) fn store(&mut self, cx: &mut Context, ledger: &Ledger, blocks: &[Arc<Block>]) {
        let blocks = self.hand_over(cx, ledger, blocks);
        if let Some(error) = &self.error {
            // The failure's count of blocks is updated directly, which avoids another warning.
            cx.failures.insert(Failure::STORE.into(), self.problem(error));
        }
        if !self.waits_for_retry {
            self.write(cx, ledger, Vec::new(), blocks);
        }
    }

    /// Stores the state that the node starts from, with the headers before it.
    pub(super) fn store_snapshot(&mut self, cx: &mut Context, ledger: &Ledger) {
        self.lacks_headers = true;
        // The headers go out at once, even while the store fails, because later blocks build on
        // them.
        let collected = self.hand_over(cx, ledger, &[]);
        self.write(cx, ledger, ledger.unstored_headers(), collected);
    }

    /// Adds changes to the protocols' stored data to the next batch, and holds back their messages
    /// until it is durable.
    pub(super) fn add_protocol_changes(&mut self, changes: ProtocolChanges) {
        self.protocols.extend(changes);
        self.barrier.on_change();
    }

    /// Queues a newly finalized block to be reported once the next batch is durable, so that no
    /// crash can take it back.
    pub(super) fn add_final_block(&mut self, block: Tip) {
        self.final_blocks.push((self.barrier.on_change(), block));
    }

    pub(super) fn on_durable(&mut self, cx: &mut Context, change: u64) {
        self.barrier.on_durable(change);
        for (_, block) in self.final_blocks.extract_if(.., |(needed, _)| *needed <= change) {
            cx.event(Event::Finalized { id: block.id, height: block.height });
        }
    }

    /// Holds back the custom protocols' messages among the outputs from index `first` on, until the
    /// data that the protocols have stored is durable.
    pub(super) fn hold_messages(&mut self, cx: &mut Context, first: usize) {
        self.barrier.filter(&mut cx.out, first, self.waits_for_retry);
    }

    /// Returns the number of blocks that are waiting to be written because the store has failed.
    pub(super) fn unstored(&self) -> u64 {
        if self.error.is_some() { self.unconfirmed.len() as u64 } else { 0 }
    }

    /// Describes a failure of the store and its consequences for the user.
    fn problem(&self, error: &str) -> String {
        let count = self.unconfirmed.len();
        let seconds = STORE_RETRY.as_secs();
        let protocols = self
            .barrier
            .pending()
            .map_or("", |_| "the data of a protocol is not stored, so its messages are dropped; ");
        format!("{protocols}blocks not stored: {count}; {error}. Trying again every {seconds} s")
    }

    pub(super) fn on_stored(&mut self, cx: &mut Context, ledger: &mut Ledger, ids: &[BlockId]) {
        for id in ids {
            if let Some(height) = ledger.header(id).map(|header| header.height) {
                self.unconfirmed.remove(&(height, *id));
            }
            ledger.stored(id);
        }

        self.lacks_headers = false;
        self.error = None;
        cx.recover(Failure::STORE, format!("the store works again; blocks stored: {}", ids.len()));
    }

    pub(super) fn on_store_failed(&mut self, cx: &mut Context, error: &str) {
        cx.fail(Failure::STORE, self.problem(error));
        self.error = Some(error.to_owned());
        if !std::mem::replace(&mut self.waits_for_retry, true) {
            cx.set_timer(STORE_RETRY, Timer::StoreRetry);
        }
    }

    pub(super) fn on_retry_timer(&mut self, cx: &mut Context, ledger: &Ledger) {
        if std::mem::take(&mut self.waits_for_retry) {
            self.store_unconfirmed(cx, ledger);
        }
    }

    /// Returns whether the store has confirmed all blocks and changes.
    pub(super) fn is_complete(&self) -> bool {
        let has_changes =
            self.is_collecting() || !self.payments.is_empty() || self.barrier.pending().is_some();
        self.unconfirmed.is_empty() && !self.lacks_headers && !has_changes && self.error.is_none()
    }

    /// Stores all unconfirmed blocks again.
    pub(super) fn store_unconfirmed(&mut self, cx: &mut Context, ledger: &Ledger) {
        self.hand_over(cx, ledger, &[]);
        if !self.is_complete() {
            self.write(cx, ledger, Vec::new(), self.unconfirmed.values().cloned().collect());
        }
    }

    /// Sends a batch with `headers`, `blocks` and all pending changes to the store.
    fn write(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        headers: Vec<Header>,
        blocks: Vec<Arc<Block>>,
    ) {
        cx.out.push(Output::Store(Batch {
            headers,
            blocks,
            tip: ledger.tip().id,
            state: ledger.state().clone(),
            first_block: ledger.first_kept_block(),
            snapshot: ledger
                .snapshot()
                .map(|(tip, state)| StateSnapshot { id: tip.id, state: state.clone() }),
            payments: std::mem::take(&mut self.payments),
            finalized: ledger.final_block().map(|block| block.id),
            protocols: std::mem::take(&mut self.protocols),
        }));
        cx.out.extend(self.barrier.pending().map(Output::Confirm));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::Config;
    use crate::proto::testing::context;
    use crate::testing::chain::{Builder, easy_spec};

    #[test]
    fn headers_before_a_snapshot_go_to_the_store_once() {
        let mut chain = Builder::new(easy_spec());
        chain.grow(20, 1);
        let mut ledger = Ledger::new(easy_spec());
        for block in &chain.blocks[1..] {
            ledger.insert_header(&block.header, u64::MAX).unwrap();
        }
        assert!(ledger.jump_to(&chain.tip(), chain.state.clone()).is_some());

        let mut cx = context(Config::default());
        let mut storage = Storage::default();
        storage.store_snapshot(&mut cx, &ledger);
        storage.store(&mut cx, &ledger, &[]);
        // A node that stops writes everything that is unconfirmed again.
        storage.store_unconfirmed(&mut cx, &ledger);

        let headers = |output: &Output| {
            if let Output::Store(batch) = output { Some(batch.headers.len()) } else { None }
        };
        assert_eq!(cx.out.iter().filter_map(headers).collect::<Vec<_>>(), [20, 0, 0]);
    }
}
