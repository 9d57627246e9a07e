//! The reorgs whose dropped blocks are still being read for their payments.
//!
//! They're stored in the same commit as the new tip, so that a node that stops meanwhile reads the
//! blocks after its next start. The record is among the data of custom protocols, which every
//! [`Store`](crate::store::Store) keeps and earlier releases leave alone.

use crate::chain::{BlockId, ProtocolData};
use crate::store::ProtocolChanges;

#[derive(Default)]
pub(crate) struct UnfinishedReorgs {
    /// The chain tip before each reorg whose dropped blocks are still being read.
    old_tips: Vec<BlockId>,
    has_changed: bool,
}

/// Returns the store key of the list of unfinished reorgs. Its empty protocol name stands for the
/// node itself.
fn key() -> (String, String) {
    (String::new(), "unfinished-reorgs".to_owned())
}

impl UnfinishedReorgs {
    /// Loads the list of unfinished reorgs that an earlier run stored, and removes it from `data`.
    pub(crate) fn restore(&mut self, data: &mut ProtocolData) {
        let record = data.remove(&key()).unwrap_or_default();
        self.old_tips = record.as_chunks().0.iter().copied().map(BlockId).collect();
    }

    pub(crate) fn old_tips(&self) -> &[BlockId] {
        &self.old_tips
    }

    pub(super) fn begin(&mut self, old_tip: BlockId) {
        self.old_tips.push(old_tip);
        self.has_changed = true;
    }

    pub(super) fn finish_all(&mut self) {
        self.has_changed |= !self.old_tips.is_empty();
        self.old_tips.clear();
    }

    pub(super) fn has_changed(&self) -> bool {
        self.has_changed
    }

    /// Adds the list of unfinished reorgs to the next store batch, if it has changed.
    pub(crate) fn save(&mut self, changes: &mut ProtocolChanges) {
        if std::mem::take(&mut self.has_changed) {
            let record: Vec<u8> = self.old_tips.iter().flat_map(|id| id.0).collect();
            changes.insert(key(), (!record.is_empty()).then_some(record));
        }
    }
}
