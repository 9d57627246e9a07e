//! Stable storage: the data of protocols that survives a restart.
//!
//! All of it is in memory. What has changed during an input goes into the next batch for the store,
//! and the [barrier](crate::proto::barrier) holds back messages until that is committed.

use super::{ProtocolContext, Protocols};
use crate::chain::ProtocolData;
use crate::proto::limits::{MAX_STORED_VALUE, STORED_BYTES};
use crate::small_map::SmallMap;
use crate::store::ProtocolChanges;
use crate::wire::limits::MAX_TEXT;
use std::collections::BTreeMap;

/// Why a value was not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The key or the value is too long.
    #[error(
        "a stored value has at most {} KiB, and its key {MAX_TEXT} bytes. Split it into several \
         values",
        MAX_STORED_VALUE >> 10
    )]
    TooLong,
    /// The protocol has stored too much on this node.
    #[error(
        "a protocol stores at most {} MiB on a node. Remove what it no longer needs",
        STORED_BYTES >> 20
    )]
    Full,
}

/// The key-value data that one protocol has stored.
#[derive(Default)]
struct Entries {
    values: BTreeMap<String, Vec<u8>>,
    /// The total size of all stored keys and values, in bytes.
    bytes: usize,
}

impl Entries {
    fn size_of(&self, key: &str) -> usize {
        self.values.get(key).map_or(0, |value| key.len() + value.len())
    }

    fn insert(&mut self, key: String, value: Vec<u8>) {
        self.bytes = self.bytes - self.size_of(&key) + key.len() + value.len();
        self.values.insert(key, value);
    }
}

#[derive(Default)]
pub(super) struct StableStorage {
    /// Each protocol's stored data, by protocol name.
    entries: SmallMap<String, Entries>,
    changes: ProtocolChanges,
}

impl ProtocolContext<'_> {
    /// Stores a value that survives a restart or a crash of the node. Each protocol has
    /// its own keys.
    ///
    /// What a method of the protocol stores is written atomically, and is durable before any of its
    /// messages leaves the node, also one that it has sent before this call. If the store fails,
    /// the node drops the messages of its protocols until it works again.
    ///
    /// # Errors
    /// A limit is exceeded, and nothing is stored.
    pub fn store(&mut self, key: &str, value: impl Into<Vec<u8>>) -> Result<(), StorageError> {
        let value = value.into();
        if key.len() > MAX_TEXT || value.len() > MAX_STORED_VALUE {
            return Err(StorageError::TooLong);
        }
        if self.stored(key) == Some(&value) {
            return Ok(());
        }
        let entries = self.stable.entries.get_or_default(self.protocol.to_owned());
        if entries.bytes - entries.size_of(key) + key.len() + value.len() > STORED_BYTES {
            return Err(StorageError::Full);
        }
        entries.insert(key.to_owned(), value.clone());
        self.stable.changes.insert((self.protocol.to_owned(), key.to_owned()), Some(value));
        self.trace_stored();
        Ok(())
    }

    /// Removes a value, with the guarantees of [`Self::store`].
    pub fn remove_stored(&mut self, key: &str) {
        let Some(entries) = self.stable.entries.get_mut(self.protocol) else { return };
        let Some(value) = entries.values.remove(key) else { return };
        entries.bytes -= key.len() + value.len();

        self.stable.changes.insert((self.protocol.to_owned(), key.to_owned()), None);
        self.trace_stored();
    }

    /// Returns the value that was last [stored](Self::store) under `key`.
    pub fn stored(&self, key: &str) -> Option<&[u8]> {
        self.stable.entries.get(self.protocol)?.values.get(key).map(Vec::as_slice)
    }

    /// Returns all of the protocol's stored keys and values, sorted by key.
    pub fn all_stored(&self) -> impl Iterator<Item = (&str, &[u8])> {
        let values =
            self.stable.entries.get(self.protocol).into_iter().flat_map(|entries| &entries.values);
        values.map(|(key, value)| (key.as_str(), value.as_slice()))
    }
}

impl Protocols {
    pub(crate) fn restore(&mut self, data: ProtocolData) {
        for ((protocol, key), value) in data {
            self.stable.entries.get_or_default(protocol).insert(key, value);
        }
    }

    /// Takes the changes that protocols have made to their stored data since the last call.
    pub(crate) fn take_changes(&mut self) -> ProtocolChanges {
        std::mem::take(&mut self.stable.changes)
    }
}
