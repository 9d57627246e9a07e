//! What waits for a commit. Both drivers write through this queue.

use super::{Batch, StoreError};
use crate::chain::{Block, BlockId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Joins batches into one, and keeps that through a failed commit: the node sends changes only
/// once, and the blocks that it sends before it learns of the failure build on those of the failed
/// batch.
#[derive(Default)]
pub(crate) struct WriteQueue {
    queued: Option<Box<Queued>>,
    /// That of the last batch that was committed; 0 before the first.
    first_block: u64,
}

struct Queued {
    batch: Batch,
    /// Those of the blocks in `batch`, in their order.
    ids: Vec<BlockId>,
    /// The same as a set, once a second batch has joined. The node sends unconfirmed blocks again;
    /// each is queued once.
    known: BTreeSet<BlockId>,
    /// Blocks below the first one that have joined since that last rose. A commit that raises it
    /// would remove them too.
    history: BTreeMap<BlockId, Arc<Block>>,
}

impl Queued {
    /// Appends the batch's new blocks. The last tip and state count.
    fn join(&mut self, later: Batch) {
        let Batch {
            headers,
            blocks,
            tip,
            state,
            first_block,
            snapshot,
            payments,
            finalized,
            protocols,
        } = later;
        if self.known.is_empty() {
            self.known.extend(&self.ids);
        }
        for block in blocks {
            let id = block.id();
            if block.header.height < self.batch.first_block {
                self.history.insert(id, Arc::clone(&block));
            }
            if self.known.insert(id) {
                self.ids.push(id);
                self.batch.blocks.push(block);
            }
        }

        let batch = &mut self.batch;
        if first_block > batch.first_block {
            self.history.clear();
        }
        batch.headers.extend(headers);
        batch.tip = tip;
        batch.state = state;
        batch.first_block = first_block;
        batch.snapshot = snapshot.or(batch.snapshot.take());
        batch.payments.extend(payments);
        batch.finalized = finalized.or(batch.finalized);
        batch.protocols.extend(protocols);
    }
}

impl WriteQueue {
    pub(crate) fn is_empty(&self) -> bool {
        self.queued.is_none()
    }

    pub(crate) fn push(&mut self, batch: Batch) {
        if let Some(queued) = &mut self.queued {
            return queued.join(batch);
        }
        let ids = batch.blocks.iter().map(|block| block.id()).collect();
        self.queued =
            Some(Box::new(Queued { batch, ids, known: BTreeSet::new(), history: BTreeMap::new() }));
    }

    /// Commits the queue with `write`, unless it is empty. Returns the ids of its blocks.
    pub(crate) fn commit(
        &mut self,
        mut write: impl FnMut(&Batch) -> Result<(), StoreError>,
    ) -> Option<Result<Vec<BlockId>, StoreError>> {
        let Queued { batch, history, .. } = self.queued.as_deref()?;
        let first_block = batch.first_block;

        let mut result = write(batch);
        if result.is_ok() && first_block > self.first_block && !history.is_empty() {
            let blocks = history.values().cloned().collect();
            result = write(&Batch {
                first_block,
                finalized: batch.finalized,
                ..Batch::new(blocks, batch.tip, batch.state.clone())
            });
        }
        if let Err(error) = result {
            return Some(Err(error));
        }

        self.first_block = first_block;
        self.queued.take().map(|queued| Ok(queued.ids))
    }
}
