//! Maintenance of a database that no node is using: verifying it, clearing its final block, and
//! compacting it.

use super::{Checked, DiskStore, read_id, skipped};
use crate::chain::{BlockId, Header};
use crate::store::layout::META;
use crate::store::limits::CHAIN_FILE;
use crate::store::{Store, StoreError};
use crate::util::catch_panic;
use redb::{CompactionMode, ReadableDatabase};

impl DiskStore {
    /// Verifies everything that is stored. `progress` is called with the number of blocks checked
    /// so far and the total.
    ///
    /// # Errors
    /// Returns [`StoreError::Damaged`] for the first problem that is found.
    pub fn check(&mut self, mut progress: impl FnMut(usize, usize)) -> Result<Checked, StoreError> {
        match self.check_and_count_holes(&mut progress)? {
            (checked, 0) => Ok(checked),
            (_, holes) => Err(StoreError::Damaged(format!(
                "it is missing {holes} of its blocks, which the node fetches again once it runs \
                 with a peer that has them"
            ))),
        }
    }

    /// Verifies everything that is stored like [`DiskStore::check`], but counts the blocks that the
    /// main chain has lost instead of failing, since the node can fetch them again.
    ///
    /// # Errors
    /// Returns [`StoreError::Damaged`] for the first problem other than a lost block.
    #[doc(hidden)]
    pub fn check_and_count_holes(
        &mut self,
        progress: &mut dyn FnMut(usize, usize),
    ) -> Result<(Checked, u64), StoreError> {
        // Ordinary reads do not verify the checksums of pages.
        let was_intact = self.run(|_, database| Ok(database.check_integrity()?))?;
        let mut checked = Checked { was_repaired: !was_intact, ..Checked::default() };

        // Loading verifies the headers and the accounts.
        let Some(stored) = self.load()? else { return Ok((checked, 0)) };
        let mut next_on_main = stored.tip;
        let mut holes = 0;
        for (position, header) in stored.headers.iter().rev().enumerate() {
            let id = header.id();
            let is_on_main = id == next_on_main;
            if is_on_main {
                next_on_main = header.parent;
                checked.height = checked.height.max(header.height);
            }

            match self.block(&id)? {
                Some(block) if !block.body_matches() => {
                    return Err(StoreError::Damaged(format!(
                        "the transactions of block {} do not match its header",
                        id.short()
                    )));
                }
                Some(_) => checked.blocks += 1,
                None if header.height < stored.first_block || self.has_skipped(header)? => {
                    checked.missing += 1
                }
                // A missing side block is no hole: pruning removes the blocks of all branches, but
                // only the main chain is fetched again.
                None if !is_on_main => {}
                None => holes += 1,
            }
            progress(position + 1, stored.headers.len());
        }
        Ok((checked, holes))
    }

    fn has_skipped(&self, header: &Header) -> Result<bool, StoreError> {
        self.run(|_, database| skipped::contains(&database.begin_read()?, header))
    }

    /// Forgets the final block, so that the node may choose any branch again. Returns that block,
    /// if there was one.
    ///
    /// # Errors
    /// Fails if the database cannot be read or written.
    pub fn clear_finality(&mut self) -> Result<Option<BlockId>, StoreError> {
        self.run(|_, database| {
            let id = read_id(&database.begin_read()?.open_table(META)?, "final")?;
            let write = database.begin_write()?;
            write.open_table(META)?.remove("final")?;
            write.commit()?;
            Ok(id)
        })
    }

    /// Returns unused space to the file system, and reports the size of the file in bytes before
    /// and after.
    ///
    /// # Errors
    /// Fails if the database cannot be read or written. The chain stays intact.
    pub fn compact(&mut self) -> Result<(u64, u64), StoreError> {
        let file = self.path.join(CHAIN_FILE);
        let size = || std::fs::metadata(&file).map_or(0, |metadata| metadata.len());
        let before = size();
        let (opener, database) = self.database.get_mut();
        let compact = || {
            let mut opened = database.take().map_or_else(opener, Ok)?;
            // Each call compacts a part, and returns whether it has made progress.
            while opened.compact(CompactionMode::Balanced)? {}
            Ok::<_, redb::Error>(())
        };
        match catch_panic(compact) {
            Some(Ok(())) => Ok((before, size())),
            Some(Err(error)) => Err(self.convert_error(error)),
            None => Err(StoreError::Damaged(format!(
                "the file in {} cannot be read",
                self.path.display()
            ))),
        }
    }
}
