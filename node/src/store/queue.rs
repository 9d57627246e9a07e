//! What waits for a commit. Both drivers write through this queue.

use super::{Batch, StoreError};
use crate::chain::BlockId;
use std::collections::BTreeSet;

/// Joins batches into one, and keeps that through a failed commit: the node sends changes only once, and the blocks that it sends
/// before it learns of the failure build on those of the failed batch.
#[derive(Default)]
pub(crate) struct WriteQueue(Option<Box<Queued>>);

struct Queued {
    batch: Batch,
    /// Those of the blocks in `batch`, in their order.
    ids: Vec<BlockId>,
    /// The same as a set, once a second batch has joined. The node sends unconfirmed blocks again; each is queued once.
    known: BTreeSet<BlockId>,
}

impl WriteQueue {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Appends the batch's new blocks. The last tip and state count.
    pub(crate) fn push(&mut self, mut batch: Batch) {
        let Some(queued) = self.0.take() else {
            let ids = batch.blocks.iter().map(|block| block.id()).collect();
            self.0 = Some(Box::new(Queued { batch, ids, known: BTreeSet::new() }));
            return;
        };
        let Queued {
            batch: Batch { mut headers, mut blocks, mut payments, mut protocols, snapshot, finalized, .. },
            mut ids,
            mut known,
        } = *queued;
        if known.is_empty() {
            known.extend(&ids);
        }
        for (id, block) in batch.blocks.drain(..).map(|block| (block.id(), block)).filter(|(id, _)| known.insert(*id)) {
            ids.push(id);
            blocks.push(block);
        }
        headers.append(&mut batch.headers);
        payments.extend(batch.payments);
        protocols.extend(batch.protocols);
        let (snapshot, finalized) = (batch.snapshot.or(snapshot), batch.finalized.or(finalized));
        self.0 = Some(Box::new(Queued {
            batch: Batch { headers, blocks, payments, protocols, snapshot, finalized, ..batch },
            ids,
            known,
        }));
    }

    /// Commits the queue with `write`, unless it is empty. Returns the ids of its blocks.
    pub(crate) fn commit(
        &mut self,
        write: impl FnOnce(&Batch) -> Result<(), StoreError>,
    ) -> Option<Result<Vec<BlockId>, StoreError>> {
        let result = write(&self.0.as_ref()?.batch);
        Some(result.map(|()| self.0.take().map(|queued| queued.ids).unwrap_or_default()))
    }
}
