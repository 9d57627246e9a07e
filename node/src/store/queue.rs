//! The write queue: changes that wait for a commit. Both drivers write through it.

use super::{Batch, StoreError};
use crate::chain::BlockId;
use std::collections::BTreeSet;

/// A queue of changes for the store, which merges batches into one and keeps that through a failed
/// commit. The node sends changes only once, and the blocks that it sends before it learns of the
/// failure build on those of the failed batch.
#[derive(Default)]
pub(crate) struct WriteQueue {
    queued: Option<Box<Queued>>,
}

struct Queued {
    batch: Batch,
    /// The ids of the queued blocks, in their order.
    ids: Vec<BlockId>,
    /// The ids of the queued blocks as a set, filled once a second batch is merged. The node sends
    /// unconfirmed blocks again, and each is queued only once.
    known: BTreeSet<BlockId>,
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
            if self.known.insert(id) {
                self.ids.push(id);
                self.batch.blocks.push(block);
            }
        }

        let batch = &mut self.batch;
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
        self.queued = Some(Box::new(Queued { batch, ids, known: BTreeSet::new() }));
    }

    /// Commits the queue with `write`, unless it is empty. Returns the ids of its blocks.
    pub(crate) fn commit(
        &mut self,
        write: impl FnOnce(&Batch) -> Result<(), StoreError>,
    ) -> Option<Result<Vec<BlockId>, StoreError>> {
        if let Err(error) = write(&self.queued.as_deref()?.batch) {
            return Some(Err(error));
        }
        self.queued.take().map(|queued| Ok(queued.ids))
    }
}
