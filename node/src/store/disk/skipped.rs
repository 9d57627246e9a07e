//! Records which blocks the node has left out on purpose and has yet to fetch, so that a check of
//! the store doesn't take them for lost ones.

use super::DatabaseFailure;
use crate::chain::Header;
use crate::store::Batch;
use crate::store::layout::{BLOCKS, HEADERS, SKIPPED, first_key_at, header_key};
use redb::{ReadTransaction, ReadableTable, ReadableTableMetadata, TableError, WriteTransaction};

/// Returns whether a header's block was left out on purpose.
pub(super) fn contains(read: &ReadTransaction, header: &Header) -> Result<bool, DatabaseFailure> {
    match read.open_table(SKIPPED) {
        Ok(skipped) => Ok(skipped.get(&key(header))?.is_some()),
        Err(TableError::TableDoesNotExist(_)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Updates the table for a batch whose headers and blocks are already written. Before the batch,
/// blocks were pruned below `old_first_block`.
pub(super) fn write(
    write: &WriteTransaction,
    batch: &Batch,
    old_first_block: u64,
) -> Result<(), DatabaseFailure> {
    let mut skipped = write.open_table(SKIPPED)?;

    // The node has jumped over these blocks.
    for header in batch.headers.iter().filter(|header| header.height >= batch.first_block) {
        skipped.insert(&key(header), ())?;
    }

    // The node has pruned these blocks, and now wants them again.
    if batch.first_block < old_first_block {
        let headers = write.open_table(HEADERS)?;
        let blocks = write.open_table(BLOCKS)?;
        let start = first_key_at(batch.first_block);
        let end = first_key_at(old_first_block);
        for entry in headers.range(&start..&end)? {
            let (key, _) = entry?;
            if let Some(id) = key.value().last_chunk()
                && blocks.get(id)?.is_none()
            {
                skipped.insert(key.value(), ())?;
            }
        }
    }

    if !skipped.is_empty()? {
        for block in &batch.blocks {
            skipped.remove(&key(&block.header))?;
        }
    }
    Ok(())
}

fn key(header: &Header) -> [u8; 40] {
    header_key(header.height, &header.id())
}
