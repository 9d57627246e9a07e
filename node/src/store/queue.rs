//! The write queue: changes that wait for a commit. Both drivers write through it.

use super::{Batch, StoreError};
use crate::chain::{Block, BlockId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A queue of changes for the store, which merges batches into one and keeps that through a failed
/// commit. The node sends changes only once, and the blocks that it sends before it learns of the
/// failure build on those of the failed batch.
#[derive(Default)]
pub(crate) struct WriteQueue {
    queued: Option<Box<Queued>>,
    /// The height of the first kept block in the last batch that was committed, or 0 before the
    /// first.
    committed_first_block: u64,
}

struct Queued {
    batch: Batch,
    /// The ids of the queued blocks, in their order.
    ids: Vec<BlockId>,
    /// The ids of the queued blocks as a set, filled once a second batch is merged. The node sends
    /// unconfirmed blocks again, and each is queued only once.
    known: BTreeSet<BlockId>,
    /// The queued blocks below the batch's `first_block` that were added since that height last
    /// rose. A commit that raises the height would remove them too, so they are written again
    /// afterwards.
    old_blocks: BTreeMap<BlockId, Arc<Block>>,
}

impl Queued {
    /// Merges a later batch into the queued one: appends its new blocks, and takes over its tip and
    /// state.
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
                self.old_blocks.insert(id, Arc::clone(&block));
            }
            if self.known.insert(id) {
                self.ids.push(id);
                self.batch.blocks.push(block);
            }
        }

        let batch = &mut self.batch;
        if first_block > batch.first_block {
            self.old_blocks.clear();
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
        self.queued = Some(Box::new(Queued {
            batch,
            ids,
            known: BTreeSet::new(),
            old_blocks: BTreeMap::new(),
        }));
    }

    /// Commits the queue with `write`, unless it is empty. Returns the ids of its blocks.
    pub(crate) fn commit(
        &mut self,
        mut write: impl FnMut(&Batch) -> Result<(), StoreError>,
    ) -> Option<Result<Vec<BlockId>, StoreError>> {
        let Queued { batch, old_blocks, .. } = self.queued.as_deref()?;
        let first_block = batch.first_block;

        let mut result = write(batch);
        // Raising the first block has removed all blocks below it, so write those to keep again.
        let has_pruned = first_block > self.committed_first_block;
        if result.is_ok() && has_pruned && !old_blocks.is_empty() {
            let blocks = old_blocks.values().cloned().collect();
            result = write(&Batch {
                first_block,
                finalized: batch.finalized,
                ..Batch::new(blocks, batch.tip, batch.state.clone())
            });
        }
        if let Err(error) = result {
            return Some(Err(error));
        }

        self.committed_first_block = first_block;
        self.queued.take().map(|queued| Ok(queued.ids))
    }
}
