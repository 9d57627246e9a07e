//! Stores a chain in a redb database. A batch is one durable transaction.
//!
//! The state is written as its difference to that of the last batch. `layout` describes the tables.

mod file;
mod maintenance;
mod payments;
mod protocols;
mod skipped;

use super::directory::{create_private, lock_holder, sync_directory};
use super::layout::{self, ACCOUNTS, BLOCKS, HEADERS, META, SNAPSHOT_ACCOUNTS};
use super::limits::{CHAIN_FILE, FORMAT};
use super::{Batch, ChainMark, Store, StoreError};
use crate::chain::{
    AccountId, Block, BlockId, ChainId, ChainSpec, Hash256, Header, LedgerState, StateSnapshot,
    Stored,
};
use crate::util::catch_panic;
use redb::{
    Database, DatabaseError, ReadableDatabase, ReadableTable, ReadableTableMetadata, Table,
    TableDefinition, TableError, WriteTransaction,
};
use std::cell::{Cell, RefCell};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A function that opens the database. It is called again after an error, since redb does not
/// continue with an open one.
pub(super) type Opener = Box<dyn FnMut() -> Result<Database, DatabaseError> + Send>;

/// A store on disk. Uses less than 2 MiB of memory.
pub struct DiskStore {
    /// The function that opens the database, and the open database itself. The database is `None`
    /// after an error and is reopened on demand. That also happens in [`Store::block`], hence the
    /// `RefCell`.
    database: RefCell<(Opener, Option<Database>)>,
    path: PathBuf,
    mark: ChainMark,
    /// The state root of the genesis block, or `None` if the store was opened without knowing its
    /// chain.
    genesis_root: Option<Hash256>,
    /// The state that the file contains, against which the next batch is written as a difference.
    /// `None` if it must be read first: it was not loaded yet, or a commit failed and may have been
    /// written.
    committed: Option<Committed>,
    /// The file's format version, if an earlier release wrote it.
    upgraded_from: Cell<Option<u32>>,
}

/// The result of [`DiskStore::check`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checked {
    /// Height of the main chain.
    pub height: u64,
    /// The number of stored blocks that are intact.
    pub blocks: u64,
    /// The number of blocks that are not stored, because the node started from a snapshot or keeps
    /// only the last ones.
    pub missing: u64,
    /// Whether the database had damage that it could repair.
    pub was_repaired: bool,
}

#[derive(Clone)]
struct Committed {
    state: LedgerState,
    first_block: u64,
    snapshot: Option<StateSnapshot>,
}

impl DiskStore {
    /// Opens the database in a directory, or creates both. Fails if it contains another chain.
    pub fn open(directory: &Path, spec: &ChainSpec) -> Result<Self, StoreError> {
        let io_error = |error: std::io::Error| io_error(directory, &error);
        create_private(directory).map_err(io_error)?;
        let file = directory.join(CHAIN_FILE);
        if !file.try_exists().map_err(io_error)? {
            // redb cannot open a file whose creation was interrupted, so the file gets its name
            // when it is complete.
            let temporary = directory.join(format!("{CHAIN_FILE}.new"));
            match std::fs::remove_file(&temporary) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(io_error(error)),
                _ => {}
            }
            let path = temporary.clone();
            // Opening the store creates the file, and dropping it closes the file again.
            Self::with_opener(Box::new(move || file::open(&path, true)), directory, spec)?;
            std::fs::rename(&temporary, &file).map_err(io_error)?;
            sync_directory(directory).map_err(io_error)?;
        }
        Self::with_opener(Box::new(move || file::open(&file, false)), directory, spec)
    }

    /// Opens the database in a directory, whichever chain it contains. Creates nothing.
    pub fn open_existing(directory: &Path) -> Result<Self, StoreError> {
        let file = directory.join(CHAIN_FILE);
        let unknown = ChainMark { chain: ChainId(0), genesis: BlockId::default() };
        let mut store =
            Self::unopened(Box::new(move || file::open(&file, false)), directory, unknown);

        let mark = store.run(|store, database| store.read_mark(database))?;
        store.mark = mark.ok_or_else(|| StoreError::Damaged("it names no chain".to_owned()))?;
        Ok(store)
    }

    /// Returns a warning that the file's format is about to be upgraded, if an earlier release
    /// wrote it.
    pub fn upgrade_notice(&self) -> Option<String> {
        let from = self.upgraded_from.get()?;
        Some(format!(
            "the chain in {} has format {from}. The next block changes it to {FORMAT}, which the \
             earlier version cannot read: to go back to it later, stop the node now and copy the \
             directory",
            self.path.display()
        ))
    }

    /// Whether a directory contains a chain.
    pub fn exists(directory: &Path) -> bool {
        directory.join(CHAIN_FILE).is_file()
    }

    /// Creates a store on the database that `opener` opens, and checks that it holds this chain.
    /// `path` appears in errors.
    pub(super) fn with_opener(
        opener: Opener,
        path: &Path,
        spec: &ChainSpec,
    ) -> Result<Self, StoreError> {
        let (genesis, state) = spec.genesis();
        let mut store =
            Self::unopened(opener, path, ChainMark { chain: spec.chain, genesis: genesis.id() });
        store.genesis_root = Some(state.root());
        store.run(|store, database| store.check_mark(database))?;
        Ok(store)
    }

    fn unopened(opener: Opener, path: &Path, mark: ChainMark) -> Self {
        Self {
            database: RefCell::new((opener, None)),
            path: path.to_owned(),
            mark,
            genesis_root: None,
            committed: None,
            upgraded_from: Cell::new(None),
        }
    }

    /// Runs `work` on the database, which it opens first if necessary. Closes the database after an
    /// error, since redb rejects all further operations then.
    fn run<T>(
        &self,
        work: impl FnOnce(&Self, &mut Database) -> Result<T, DatabaseFailure>,
    ) -> Result<T, StoreError> {
        let mut cell = self.database.borrow_mut();
        let (opener, database) = &mut *cell;
        // redb reports most kinds of damage as errors, but panics for some.
        let result = catch_panic(|| match database {
            Some(database) => work(self, database),
            None => work(self, database.insert(opener()?)),
        });
        let error = match result {
            Some(Ok(value)) => return Ok(value),
            Some(Err(DatabaseFailure::Store(error))) => return Err(error),
            Some(Err(DatabaseFailure::Redb(error))) => self.convert_error(error),
            None => {
                StoreError::Damaged(format!("the file in {} cannot be read", self.path.display()))
            }
        };
        let failed = database.take();
        let _ = catch_panic(move || drop(failed));
        Err(error)
    }

    /// Checks that the file contains this chain. In a new file, it records the chain's id and
    /// genesis instead.
    fn check_mark(&self, database: &Database) -> Result<(), DatabaseFailure> {
        match self.read_mark(database)? {
            None => self.write_mark(database),
            Some(found) if found == self.mark => Ok(()),
            Some(found) => {
                Err(StoreError::OtherChain { path: self.path.clone(), found, expected: self.mark }
                    .into())
            }
        }
    }

    /// Reads which chain the file contains, or returns `None` for a new file. Fails if this version
    /// can't read its format.
    fn read_mark(&self, database: &Database) -> Result<Option<ChainMark>, DatabaseFailure> {
        let read = database.begin_read()?;
        let meta = match read.open_table(META) {
            Ok(meta) => meta,
            Err(TableError::TableDoesNotExist(_)) => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        let path = self.path.clone();
        let format = read_u32(&meta, "format")?;
        if format > FORMAT {
            return Err(StoreError::NewerFormat { path, found: format, known: FORMAT }.into());
        }
        if format == 0 {
            return Err(damaged(format!("unknown format {format}")));
        }
        self.upgraded_from.set(Some(format).filter(|format| *format < FORMAT));
        let chain = ChainId(read_u32(&meta, "chain")?);
        let genesis = read_id(&meta, "genesis")?
            .ok_or_else(|| damaged("the genesis id is missing".to_owned()))?;
        Ok(Some(ChainMark { chain, genesis }))
    }

    fn write_mark(&self, database: &Database) -> Result<(), DatabaseFailure> {
        let write = database.begin_write()?;
        {
            let mut meta = write.open_table(META)?;
            meta.insert("format", FORMAT.to_le_bytes().as_slice())?;
            meta.insert("chain", self.mark.chain.0.to_le_bytes().as_slice())?;
            meta.insert("genesis", self.mark.genesis.0.as_slice())?;
            write.open_table(HEADERS)?;
            write.open_table(BLOCKS)?;
            write.open_table(ACCOUNTS)?;
        }
        Ok(write.commit()?)
    }

    fn read_stored(&self, database: &Database) -> Result<Option<Stored>, DatabaseFailure> {
        let read = database.begin_read()?;
        let Some(tip) = read_id(&read.open_table(META)?, "tip")? else {
            return Ok(None);
        };
        let Committed { state, first_block, mut snapshot } = read_committed(database)?;

        let mut headers: Vec<Header> = Vec::new();
        // Genesis has no stored header, so its state root comes from the chain's parameters.
        let mut tip_root =
            (tip == self.mark.genesis).then(|| self.genesis_root.unwrap_or_else(|| state.root()));
        for entry in read.open_table(HEADERS)?.iter()? {
            let (key, value) = entry?;
            let (id, header) = layout::decode_header(key.value(), value.value())?;
            if id == tip {
                tip_root = Some(header.state_root);
            }
            // A snapshot that doesn't match its header is dropped. That is no error: the node only
            // cannot offer one for a while.
            if let Some(stored) = &snapshot
                && stored.id == id
                && stored.state.root() != header.state_root
            {
                snapshot = None;
            }
            headers.push(header);
        }

        let tip_root = tip_root
            .ok_or_else(|| damaged(format!("the header of the tip {} is missing", tip.short())))?;
        if state.root() != tip_root {
            return Err(damaged(format!("the accounts do not match the tip {}", tip.short())));
        }

        let payments = payments::read(&read)?;
        let finalized = read_id(&read.open_table(META)?, "final")?;
        Ok(Some(Stored {
            headers,
            tip,
            state,
            first_block,
            snapshot,
            payments,
            finalized,
            protocols: protocols::read(&read)?,
        }))
    }

    fn write_batch(
        &self,
        database: &Database,
        batch: &Batch,
        committed: &Committed,
    ) -> Result<(), DatabaseFailure> {
        let mut write = database.begin_write()?;
        // After a crash, redb silently rolls back a damaged last commit, unless a second sync has
        // proved that it was complete. Only batches with more than blocks need that sync, because
        // blocks can be downloaded again.
        write.set_two_phase_commit(
            batch.finalized.is_some() || !batch.protocols.is_empty() || !batch.payments.is_empty(),
        );

        self.write_blocks(&write, batch, committed.first_block)?;
        skipped::write(&write, batch, committed.first_block)?;
        payments::write(&write, &batch.payments)?;
        protocols::write(&write, &batch.protocols)?;
        write_states_and_meta(&write, batch, committed)?;
        Ok(write.commit()?)
    }

    /// Writes a batch's headers and blocks, and removes the blocks that were pruned since the store
    /// began at `old_first_block`.
    fn write_blocks(
        &self,
        write: &WriteTransaction,
        batch: &Batch,
        old_first_block: u64,
    ) -> Result<(), DatabaseFailure> {
        let mut headers = write.open_table(HEADERS)?;
        let mut blocks = write.open_table(BLOCKS)?;
        for header in &batch.headers {
            self.write_header(&mut headers, &header.id(), header)?;
        }
        let mut by_id: Vec<_> = batch.blocks.iter().map(|block| (block.id(), block)).collect();
        for (id, block) in &by_id {
            self.write_header(&mut headers, id, &block.header)?;
        }

        // Insert the blocks in the order of their keys. The cache is small, so in any other order a
        // page would be written out and read back for each of its blocks.
        by_id.sort_by_key(|(id, _)| *id);
        for (id, block) in by_id {
            blocks.insert(&id.0, layout::encode_block(block).as_slice())?;
        }

        if batch.first_block > old_first_block {
            let start = layout::first_key_at(old_first_block);
            let end = layout::first_key_at(batch.first_block);
            for entry in headers.range(&start..&end)? {
                let (key, _) = entry?;
                if let Some(id) = key.value().last_chunk() {
                    blocks.remove(id)?;
                }
            }
        }
        Ok(())
    }

    fn write_header(
        &self,
        headers: &mut Table<'_, &[u8; 40], &[u8]>,
        id: &BlockId,
        header: &Header,
    ) -> Result<(), DatabaseFailure> {
        let parent_key = layout::header_key(header.height.saturating_sub(1), &header.parent);
        if header.parent != self.mark.genesis && headers.get(&parent_key)?.is_none() {
            return Err(StoreError::InvalidBatch(format!(
                "the parent of block {} is not stored",
                id.short()
            ))
            .into());
        }
        headers
            .insert(&layout::header_key(header.height, id), layout::encode(header).as_slice())?;
        Ok(())
    }

    fn convert_error(&self, error: redb::Error) -> StoreError {
        let path = self.path.display();
        match error {
            redb::Error::Io(error) if error.kind() == ErrorKind::InvalidData => {
                StoreError::Damaged(format!("{error} in {path}"))
            }
            redb::Error::Io(error) if error.kind() == ErrorKind::UnexpectedEof => {
                StoreError::Damaged(format!("the file in {path} is truncated"))
            }
            redb::Error::Io(error) => io_error(&self.path, &error),
            redb::Error::DatabaseAlreadyOpen => {
                StoreError::Locked { path: self.path.clone(), pid: lock_holder(&self.path) }
            }
            redb::Error::UpgradeRequired(found) => {
                StoreError::Damaged(format!("the file format {found} is too old"))
            }
            other => StoreError::Damaged(format!("{other} ({path})")),
        }
    }
}

impl Drop for DiskStore {
    fn drop(&mut self) {
        let database = self.database.get_mut().1.take();
        let _ = catch_panic(move || drop(database));
    }
}

impl Store for DiskStore {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        let stored = self.run(|store, database| store.read_stored(database))?;
        self.committed =
            stored.as_ref().map(|Stored { state, first_block, snapshot, .. }| Committed {
                state: state.clone(),
                first_block: *first_block,
                snapshot: snapshot.clone(),
            });
        Ok(stored)
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        self.run(|_, database| {
            let blocks = database.begin_read()?.open_table(BLOCKS)?;
            let Some(bytes) = blocks.get(&id.0)? else {
                return Ok(None);
            };
            Ok(Some(Arc::new(layout::decode_block(id, bytes.value())?)))
        })
    }

    fn missing_blocks(&self, from_height: u64) -> Result<Vec<BlockId>, StoreError> {
        self.run(|_, database| {
            let read = database.begin_read()?;
            let headers = read.open_table(HEADERS)?;
            let blocks = read.open_table(BLOCKS)?;
            // Each block has a header, so a complete store needs no search.
            if blocks.len()? == headers.len()? {
                return Ok(Vec::new());
            }

            let mut missing = Vec::new();
            for entry in headers.range(&layout::first_key_at(from_height)..)? {
                let (key, _) = entry?;
                if let Some(id) = key.value().last_chunk()
                    && blocks.get(id)?.is_none()
                {
                    missing.push(BlockId(*id));
                }
            }
            Ok(missing)
        })
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        let tip = batch.blocks.iter().rev().find(|block| block.id() == batch.tip);
        if tip.is_some_and(|tip| tip.header.state_root != batch.state.root()) {
            return Err(StoreError::InvalidBatch(format!(
                "the state does not match the tip {}",
                batch.tip.short()
            )));
        }
        let committed = match self.committed.take() {
            Some(committed) => committed,
            None => self.run(|_, database| read_committed(database))?,
        };
        self.run(|store, database| store.write_batch(database, batch, &committed))?;
        self.committed = Some(Committed {
            state: batch.state.clone(),
            first_block: batch.first_block,
            snapshot: batch.snapshot.clone().or(committed.snapshot),
        });
        Ok(())
    }
}

/// An error of redb, after which the database must be closed, or another one, after which it stays
/// open.
pub(super) enum DatabaseFailure {
    Redb(redb::Error),
    Store(StoreError),
}

impl<E: Into<redb::Error>> From<E> for DatabaseFailure {
    fn from(error: E) -> Self {
        Self::Redb(error.into())
    }
}

impl From<StoreError> for DatabaseFailure {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

fn damaged(reason: String) -> DatabaseFailure {
    DatabaseFailure::Store(StoreError::Damaged(reason))
}

type Accounts = TableDefinition<'static, &'static [u8; 32], &'static [u8; 16]>;

fn read_committed(database: &Database) -> Result<Committed, DatabaseFailure> {
    let meta = database.begin_read()?.open_table(META)?;
    let first_block = meta
        .get("first-block")?
        .and_then(|bytes| Some(u64::from_le_bytes(bytes.value().try_into().ok()?)));
    let snapshot = match read_id(&meta, "snapshot")? {
        Some(id) => Some(StateSnapshot { id, state: read_state(database, SNAPSHOT_ACCOUNTS)? }),
        None => None,
    };
    Ok(Committed {
        state: read_state(database, ACCOUNTS)?,
        first_block: first_block.unwrap_or(1),
        snapshot,
    })
}

/// Writes the changes to the tip's state and to the snapshot, and the entries of the `meta` table.
fn write_states_and_meta(
    write: &WriteTransaction,
    batch: &Batch,
    committed: &Committed,
) -> Result<(), DatabaseFailure> {
    let mut meta = write.open_table(META)?;
    write_accounts(&mut write.open_table(ACCOUNTS)?, &committed.state, &batch.state)?;

    let old_snapshot = committed.snapshot.as_ref();
    if let Some(snapshot) = &batch.snapshot
        && old_snapshot.is_none_or(|old| old.id != snapshot.id)
    {
        let before =
            old_snapshot.map_or_else(|| LedgerState::from_accounts([]), |old| old.state.clone());
        write_accounts(&mut write.open_table(SNAPSHOT_ACCOUNTS)?, &before, &snapshot.state)?;
        meta.insert("snapshot", snapshot.id.0.as_slice())?;
    }

    meta.insert("format", FORMAT.to_le_bytes().as_slice())?;
    meta.insert("first-block", batch.first_block.to_le_bytes().as_slice())?;
    meta.insert("tip", batch.tip.0.as_slice())?;
    if let Some(id) = batch.finalized {
        meta.insert("final", id.0.as_slice())?;
    }
    Ok(())
}

/// Writes the difference between two states.
fn write_accounts(
    accounts: &mut Table<'_, &[u8; 32], &[u8; 16]>,
    before: &LedgerState,
    after: &LedgerState,
) -> Result<(), DatabaseFailure> {
    for (id, account) in after.changes_since(before) {
        match account {
            Some(account) => {
                accounts.insert(&id.0, &layout::encode_account(&account))?;
            }
            None => {
                accounts.remove(&id.0)?;
            }
        }
    }
    Ok(())
}

fn read_state(database: &Database, table: Accounts) -> Result<LedgerState, DatabaseFailure> {
    let table = database.begin_read()?.open_table(table)?;
    let accounts = table.iter()?.map(|entry| {
        let (id, account) = entry?;
        Ok((AccountId(*id.value()), layout::decode_account(account.value())))
    });
    Ok(LedgerState::from_accounts(accounts.collect::<Result<Vec<_>, DatabaseFailure>>()?))
}

type Meta = redb::ReadOnlyTable<&'static str, &'static [u8]>;

fn read_u32(meta: &Meta, name: &str) -> Result<u32, DatabaseFailure> {
    let bytes = meta.get(name)?;
    let bytes = bytes.as_ref().and_then(|bytes| <[u8; 4]>::try_from(bytes.value()).ok());
    bytes.map(u32::from_le_bytes).ok_or_else(|| damaged(format!("`{name}` is not a number")))
}

fn read_id(meta: &Meta, name: &str) -> Result<Option<BlockId>, DatabaseFailure> {
    let Some(bytes) = meta.get(name)? else {
        return Ok(None);
    };
    match <[u8; 32]>::try_from(bytes.value()) {
        Ok(id) => Ok(Some(BlockId(id))),
        Err(_) => Err(damaged(format!("`{name}` is not an id"))),
    }
}

fn io_error(path: &Path, error: &std::io::Error) -> StoreError {
    let path = path.to_owned();
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => StoreError::Full { path },
        ErrorKind::PermissionDenied
        | ErrorKind::ReadOnlyFilesystem
        | ErrorKind::NotADirectory
        | ErrorKind::AlreadyExists => StoreError::NotWritable { path, reason: error.to_string() },
        _ => StoreError::Io(format!("disk error in {}: {error}. Check the disk", path.display())),
    }
}

#[cfg(test)]
mod tests;
