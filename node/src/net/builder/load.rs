//! Opens a node's files, and reads its keys and what an earlier run has stored.

use super::StartError;
use crate::chain::{ChainSpec, KeyPair, Ledger, ProtocolData, StoredPayments};
use crate::net::store_thread::Storage;
use crate::store::{
    AddressFile, DataDirectory, DiskStore, MemoryStore, SavedAddresses, Store, identity,
};
use std::sync::Arc;

/// The sources of a node's keys, chain and address book. Each is the one that the caller supplied,
/// or else is loaded from the data directory, or else is created in memory.
#[derive(Default)]
pub(super) struct StorageOptions {
    pub(super) keys: Option<KeyPair>,
    pub(super) data_directory: Option<DataDirectory>,
    pub(super) store: Option<Box<dyn Store>>,
    pub(super) address_file: Option<AddressFile>,
}

pub(super) struct Loaded {
    pub(super) keys: KeyPair,
    pub(super) saved: SavedState,
    pub(super) storage: Storage,
    /// Warnings for the user about the loaded files, such as a damaged address book.
    pub(super) warnings: Vec<String>,
}

/// The data from an earlier run that a node resumes from: its ledger, address book, payments and
/// protocol data.
pub(super) struct SavedState {
    pub(super) ledger: Ledger,
    pub(super) addresses: Option<SavedAddresses>,
    pub(super) payments: StoredPayments,
    pub(super) protocol_data: ProtocolData,
}

impl StorageOptions {
    /// Loads the node's keys, chain and address book, on a thread that may block.
    pub(super) async fn load(self, spec: Arc<ChainSpec>) -> Result<Loaded, StartError> {
        let loading = tokio::task::spawn_blocking(move || self.load_blocking(spec));
        loading
            .await
            .map_err(|error| StartError::System(format!("thread to load the chain: {error}")))?
    }

    fn load_blocking(self, spec: Arc<ChainSpec>) -> Result<Loaded, StartError> {
        let Self { keys, data_directory: directory, store, address_file } = self;
        let mut warnings = Vec::new();

        let keys = match (keys, &directory) {
            (Some(keys), _) => keys,
            (None, Some(directory)) => identity::load_or_create(&directory.key_file())?,
            (None, None) => identity::generate()?,
        };

        let mut store = match (store, &directory) {
            (Some(store), _) => store,
            (None, Some(directory)) => {
                let store = DiskStore::open(directory.path(), &spec)?;
                warnings.extend(store.upgrade_notice());
                Box::new(store)
            }
            (None, None) => Box::new(MemoryStore::new()),
        };
        let ((payments, protocol_data), mut ledger) = match store.load()? {
            Some(mut stored) => (stored.take_non_chain_data(), Ledger::restore(spec, stored)?),
            None => (Default::default(), Ledger::new(spec)),
        };
        for id in store.missing_blocks(ledger.first_block())? {
            ledger.note_unreadable(&id);
        }
        // A block that cannot be read is reported when the node needs it.
        ledger.read_last_bodies(|id| store.block(id).ok().flatten());

        let address_file = address_file.or_else(|| {
            directory.as_ref().map(|directory| AddressFile::in_directory(directory.path()))
        });
        let (addresses, warning) = address_file.as_ref().map(AddressFile::load).unwrap_or_default();
        warnings.extend(warning);

        let saved = SavedState { ledger, addresses, payments, protocol_data };
        let storage = Storage { store, addresses: address_file, directory };
        Ok(Loaded { keys, saved, storage, warnings })
    }
}
