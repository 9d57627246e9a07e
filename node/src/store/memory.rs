//! Stores for simulated nodes and for nodes of a scenario.

use super::{Batch, Store, StoreError};
use crate::chain::{
    Block, BlockId, Header, LedgerState, ProtocolData, StateSnapshot, Stored, StoredPayments,
};
use crate::util::lock;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// Stores blocks in memory. Shares them with the ledgers of the process, so a block takes memory
/// once for all simulated nodes.
#[derive(Default)]
pub struct MemoryStore {
    blocks: BTreeMap<BlockId, Arc<Block>>,
    /// The headers whose blocks are not stored.
    headers: BTreeMap<BlockId, Header>,
    tip: Option<(BlockId, LedgerState)>,
    first_block: u64,
    snapshot: Option<StateSnapshot>,
    payments: StoredPayments,
    finalized: Option<BlockId>,
    protocols: ProtocolData,
}

impl MemoryStore {
    /// Creates an empty store.
    pub fn new() -> Self {
        Self::default()
    }
}

impl Store for MemoryStore {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        let mut headers: Vec<_> = self
            .headers
            .values()
            .copied()
            .chain(self.blocks.values().map(|block| block.header))
            .collect();
        // The sort is stable and the map is ordered by id, so the order depends on the set of
        // blocks only.
        headers.sort_by_key(|header| header.height);
        Ok(self.load_without_headers()?.map(|stored| Stored { headers, ..stored }))
    }

    fn load_without_headers(&mut self) -> Result<Option<Stored>, StoreError> {
        let Some((tip, state)) = self.tip.clone() else { return Ok(None) };

        Ok(Some(Stored {
            headers: Vec::new(),
            tip,
            state,
            first_block: self.first_block,
            snapshot: self.snapshot.clone(),
            payments: self.payments.clone(),
            finalized: self.finalized,
            protocols: self.protocols.clone(),
        }))
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        Ok(self.blocks.get(id).cloned())
    }

    fn missing_blocks(&self, from_height: u64) -> Result<Vec<BlockId>, StoreError> {
        Ok(self
            .headers
            .iter()
            .filter(|(_, header)| header.height >= from_height)
            .map(|(id, _)| *id)
            .collect())
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        let headers = batch.headers.iter().map(|header| (header.id(), *header));
        self.headers.extend(headers.filter(|(id, _)| !self.blocks.contains_key(id)));
        for block in &batch.blocks {
            let id = block.id();
            self.headers.remove(&id);
            self.blocks.insert(id, Arc::clone(block));
        }

        // Pruned blocks leave their headers behind.
        if batch.first_block > self.first_block {
            let removed =
                self.blocks.extract_if(.., |_, block| block.header.height < batch.first_block);
            self.headers.extend(removed.map(|(id, block)| (id, block.header)));
        }

        self.tip = Some((batch.tip, batch.state.clone()));
        self.first_block = batch.first_block;
        self.finalized = batch.finalized.or(self.finalized);
        self.payments.apply(&batch.payments);
        for (key, value) in &batch.protocols {
            match value {
                Some(value) => self.protocols.insert(key.clone(), value.clone()),
                None => self.protocols.remove(key),
            };
        }
        if batch.snapshot.is_some() {
            self.snapshot.clone_from(&batch.snapshot);
        }
        Ok(())
    }
}

/// Simulates a full disk. Clones refer to the same disk.
#[derive(Clone, Debug, Default)]
pub struct DiskSwitch(Arc<AtomicBool>);

impl DiskSwitch {
    /// Sets whether the simulated disk is full.
    pub fn set_full(&self, full: bool) {
        self.0.store(full, Ordering::Relaxed);
    }

    /// Whether the disk is full.
    pub(crate) fn is_full(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// A handle to a store that outlives its node, so that a killed node can restart with its data.
/// Clones refer to the same store; two nodes must not use it at the same time.
#[derive(Clone)]
pub struct SharedStore {
    store: Arc<Mutex<Box<dyn Store>>>,
    disk: DiskSwitch,
    path: PathBuf,
}

impl SharedStore {
    /// Wraps a store so that it can be shared and outlive its node.
    pub fn new(store: Box<dyn Store>) -> Self {
        Self {
            store: Arc::new(Mutex::new(store)),
            disk: DiskSwitch::default(),
            path: PathBuf::new(),
        }
    }

    /// Puts the store on a simulated disk, so that commits fail while that is full. Errors name
    /// `path` as the full directory.
    #[must_use]
    pub fn with_disk(self, disk: DiskSwitch, path: PathBuf) -> Self {
        Self { disk, path, ..self }
    }
}

impl SharedStore {
    /// Copies everything that is stored into one batch, or returns `None` if the store is empty.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn copy(&self) -> Result<Option<Batch>, StoreError> {
        let mut store = lock(&self.store);
        let Some(Stored {
            headers,
            tip,
            state,
            first_block,
            snapshot,
            payments,
            finalized,
            protocols,
        }) = store.load()?
        else {
            return Ok(None);
        };

        let mut blocks = Vec::new();
        let mut missing = Vec::new();
        for header in headers {
            match store.block(&header.id())? {
                Some(block) => blocks.push(block),
                None => missing.push(header),
            }
        }

        let payments = payments.into();
        let protocols = protocols.into_iter().map(|(key, value)| (key, Some(value))).collect();
        Ok(Some(Batch {
            headers: missing,
            blocks,
            tip,
            state,
            first_block,
            snapshot,
            payments,
            finalized,
            protocols,
        }))
    }

    /// Replaces the store. No node may use it at the moment.
    pub fn replace(&self, store: Box<dyn Store>) {
        *lock(&self.store) = store;
    }
}

impl Store for SharedStore {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        lock(&self.store).load()
    }

    fn load_without_headers(&mut self) -> Result<Option<Stored>, StoreError> {
        lock(&self.store).load_without_headers()
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        lock(&self.store).block(id)
    }

    fn missing_blocks(&self, from_height: u64) -> Result<Vec<BlockId>, StoreError> {
        lock(&self.store).missing_blocks(from_height)
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        if self.disk.is_full() {
            return Err(StoreError::Full { path: self.path.clone() });
        }
        lock(&self.store).commit(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::fixture::Chain;

    #[test]
    fn clones_of_a_shared_store_have_the_same_content() {
        let mut first = SharedStore::new(Box::new(MemoryStore::new()));
        let mut second = first.clone();
        assert!(second.load().unwrap().is_none());
        let mut chain = Chain::new();
        let batch = chain.batch_of(3);
        first.commit(&batch).unwrap();
        drop(first);
        let stored = second.load().unwrap().unwrap();
        assert_eq!((stored.tip, stored.headers.len()), (batch.tip, 3));
        assert_eq!(second.block(&batch.blocks[0].id()).unwrap().as_ref(), Some(&batch.blocks[0]));
    }

    #[test]
    fn shared_store_remains_usable_after_a_panic() {
        struct Panics;
        impl Store for Panics {
            fn load(&mut self) -> Result<Option<Stored>, StoreError> {
                Ok(None)
            }
            fn block(&self, _: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
                Ok(None)
            }
            fn commit(&mut self, _: &Batch) -> Result<(), StoreError> {
                panic!("expected")
            }
        }
        let mut first = SharedStore::new(Box::new(Panics));
        let mut second = first.clone();
        let batch = Chain::new().batch();
        assert!(std::thread::spawn(move || first.commit(&batch)).join().is_err());
        assert!(second.load().unwrap().is_none());
    }

    #[test]
    fn full_disk_rejects_commits_until_it_is_freed() {
        let disk = DiskSwitch::default();
        let shared = SharedStore::new(Box::new(MemoryStore::new()));
        let path = PathBuf::from("/lab/node-3");
        let mut store = shared.clone().with_disk(disk.clone(), path.clone());
        let mut chain = Chain::new();
        let first = chain.batch();
        store.commit(&first).unwrap();
        disk.set_full(true);
        let second = chain.batch();
        assert!(
            matches!(store.commit(&second), Err(StoreError::Full { path: full }) if full == path)
        );
        assert!(store.block(&second.blocks[0].id()).unwrap().is_none());
        assert_eq!(store.load().unwrap().unwrap().tip, first.tip);
        disk.set_full(false);
        assert!(!disk.is_full());
        store.commit(&second).unwrap();
        assert_eq!(shared.clone().load().unwrap().unwrap().tip, second.tip);
    }

    #[test]
    fn copy_of_a_store_restores_it() {
        let mut store = SharedStore::new(Box::new(MemoryStore::new()));
        assert!(store.copy().unwrap().is_none());
        let mut chain = Chain::new();
        let first = chain.batch_of(3);
        store.commit(&first).unwrap();
        let copy = store.copy().unwrap().unwrap();
        store.commit(&chain.batch_of(2)).unwrap();
        assert_ne!(store.load().unwrap().unwrap().tip, first.tip);
        let mut restored = MemoryStore::new();
        restored.commit(&copy).unwrap();
        store.replace(Box::new(restored));
        let stored = store.load().unwrap().unwrap();
        assert_eq!((stored.tip, stored.headers.len()), (first.tip, 3));
    }
}
