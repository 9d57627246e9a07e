//! Reads blocks again after the store has failed to read them.
//!
//! The node also requests such a block from its peers. But none of them may have it, and a failure
//! can pass: a full disk, for example, keeps the database from being reopened. The node can't tell
//! that from lasting damage, so it never gives up.

use super::Output;
use super::context::Context;
use super::limits::STORE_RETRY;
use super::timers::Timer;
use crate::chain::limits::LOAD_BATCH;
use crate::chain::{Block, BlockId, Ledger};
use crate::util::LogThrottle;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct ReadRetries {
    /// Whether the store has reported a failure since its last answer.
    has_failed: bool,
    unreadable: BTreeSet<BlockId>,
    /// The unreadable block that was retried last. The next attempt continues after it, so that
    /// damaged blocks don't hold up the others.
    last_tried: BlockId,
    /// The id of the store request that is retrying unreadable blocks, if one is in progress.
    pub(super) loading: Option<u64>,
    /// Whether [`Timer::ReadRetry`], which retries failed reads of the store, is set.
    has_timer: bool,
    warnings: LogThrottle,
}

impl ReadRetries {
    pub(super) fn on_read_failed(&mut self, cx: &mut Context, error: &str) {
        self.has_failed = true;
        if let Some(more) = self.warnings.check(cx.now) {
            cx.warn(format!("cannot read a stored block{more}: {error}"));
        }
    }

    /// Queues the blocks missing from the store's answer for a retry if a read has failed. Returns
    /// whether one has, in which case those blocks may well exist.
    pub(super) fn note_answer(
        &mut self,
        cx: &mut Context,
        blocks: &[(BlockId, Option<Arc<Block>>)],
    ) -> bool {
        if !std::mem::take(&mut self.has_failed) {
            return false;
        }

        let lacking = blocks.iter().filter(|(_, block)| block.is_none());
        self.unreadable.extend(lacking.map(|(id, _)| *id));
        if !std::mem::replace(&mut self.has_timer, true) {
            cx.set_timer(STORE_RETRY, Timer::ReadRetry);
        }
        true
    }

    pub(super) fn on_timer(&mut self, cx: &mut Context) {
        self.has_timer = false;
        self.try_next(cx);
    }

    /// Handles the store's answer to a retried read. Returns whether any block was either found or
    /// shown not to exist.
    pub(super) fn on_loaded(
        &mut self,
        cx: &mut Context,
        ledger: &mut Ledger,
        blocks: &[(BlockId, Option<Arc<Block>>)],
        has_failed: bool,
    ) -> bool {
        self.loading = None;
        let before = self.unreadable.len();
        for (id, block) in blocks {
            if block.is_some() {
                ledger.note_readable(id);
            }
            if block.is_some() || !has_failed {
                self.unreadable.remove(id);
            }
        }

        if !has_failed {
            self.try_next(cx);
        }
        self.unreadable.len() < before
    }

    fn try_next(&mut self, cx: &mut Context) {
        if self.loading.is_some() {
            return;
        }

        let later = self.unreadable.range((Bound::Excluded(self.last_tried), Bound::Unbounded));
        let ids: Vec<_> = later
            .chain(self.unreadable.range(..=self.last_tried))
            .take(LOAD_BATCH)
            .copied()
            .collect();
        if let Some(last) = ids.last() {
            self.last_tried = *last;
            let request = *self.loading.insert(cx.next_request());
            cx.out.push(Output::Load { request, ids });
        }
    }
}
