//! A store whose blocks can't be read for a while, as when a full disk keeps the database from
//! being reopened.

use rumormill_node::chain::{Block, BlockId, Stored};
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store, StoreError};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Makes a store fail to read blocks whenever `fails` is set. The store keeps its content.
pub(super) fn make_unreliable(store: &SharedStore, fails: Arc<AtomicBool>) {
    let mut inner = MemoryStore::new();
    if let Some(content) = store.copy().unwrap() {
        inner.commit(&content).unwrap();
    }
    store.replace(Box::new(UnreliableStore { inner, fails }));
}

struct UnreliableStore {
    inner: MemoryStore,
    fails: Arc<AtomicBool>,
}

impl Store for UnreliableStore {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        self.inner.load()
    }

    fn load_without_headers(&mut self) -> Result<Option<Stored>, StoreError> {
        self.inner.load_without_headers()
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        if self.fails.load(Ordering::Relaxed) {
            return Err(StoreError::Io("the disk doesn't answer".to_owned()));
        }
        self.inner.block(id)
    }

    fn missing_blocks(&self, from_height: u64) -> Result<Vec<BlockId>, StoreError> {
        self.inner.missing_blocks(from_height)
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        self.inner.commit(batch)
    }
}
