//! Opens the database file, even on a file system that lacks the full sync which redb asks
//! for on macOS.

use crate::store::directory::{is_unsupported, sync_file};
use crate::store::limits::CACHE_BYTES;
use redb::backends::FileBackend;
use redb::{BackendError, Builder, Database, DatabaseError, StorageBackend};
use std::fs::File;
use std::ops::Bound;
use std::path::Path;

/// Opens a database. With `may_create`, a missing or empty file becomes a new one; otherwise it is
/// an error.
pub(super) fn open(path: &Path, may_create: bool) -> Result<Database, DatabaseError> {
    let mut builder = Builder::new();
    builder.set_cache_size(CACHE_BYTES);
    let file =
        File::options().read(true).write(true).create(may_create).truncate(false).open(path)?;
    let lacks_full_sync = file.sync_data().is_err_and(|error| is_unsupported(&error));
    // A custom backend would turn an empty file into a new database, so without `may_create` such a
    // file is left to `open`, which refuses it.
    if lacks_full_sync && (may_create || file.metadata()?.len() > 0) {
        return builder.create_with_backend(WithoutFullSync::new(file)?);
    }
    if may_create { builder.create(path) } else { builder.open(path) }
}

/// A wrapper around redb's file backend that uses the best sync that the file system supports.
#[derive(Debug)]
struct WithoutFullSync {
    backend: FileBackend,
    file: File,
}

impl WithoutFullSync {
    fn new(file: File) -> Result<Self, DatabaseError> {
        Ok(Self { backend: FileBackend::new(file.try_clone()?), file })
    }
}

macro_rules! delegate {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name(&self, $($argument: $kind),*) -> $result {
            self.backend.$name($($argument),*)
        })*
    };
}

impl StorageBackend for WithoutFullSync {
    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(sync_file(&self.file)?)
    }

    delegate! {
        fn len() -> Result<u64, BackendError>;
        fn read(offset: u64, out: &mut [u8]) -> Result<(), BackendError>;
        fn set_len(len: u64) -> Result<(), BackendError>;
        fn write(offset: u64, data: &[u8]) -> Result<(), BackendError>;
        fn close() -> Result<(), BackendError>;
        fn try_lock_range(start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError>;
        fn try_lock_shared_range(start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError>;
        fn lock_range(start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError>;
        fn lock_shared_range(start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError>;
        fn unlock_range(start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError>;
        fn query_lock_range(start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError>;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::layout::META;
    use redb::ReadableDatabase;
    use std::assert_matches;

    #[test]
    fn database_without_a_full_sync_is_locked_and_is_an_ordinary_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("chain");
        let backend = WithoutFullSync::new(File::create_new(&path).unwrap()).unwrap();
        let database = Builder::new().create_with_backend(backend).unwrap();
        let transaction = database.begin_write().unwrap();
        transaction.open_table(META).unwrap();
        transaction.commit().unwrap();
        assert_matches!(open(&path, false), Err(DatabaseError::DatabaseAlreadyOpen));
        drop(database);
        assert!(open(&path, false).unwrap().begin_read().unwrap().open_table(META).is_ok());
    }
}
