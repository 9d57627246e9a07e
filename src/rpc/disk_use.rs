//! Measures how much of its disk a data directory takes.

use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};

/// Returns the disk usage of a directory in bytes, or `None` if there is none or it can't be read.
/// It runs on a blocking thread, because the disk may be slow.
pub(super) async fn measure(directory: Option<PathBuf>) -> Option<u64> {
    let directory = directory?;
    tokio::task::spawn_blocking(move || bytes_in(&directory)).await.ok()?
}

/// Adds up the disk usage of the files below a directory, in bytes. Links aren't followed, and a
/// file that is deleted meanwhile doesn't count.
fn bytes_in(directory: &Path) -> Option<u64> {
    let mut bytes: u64 = 0;
    for entry in fs::read_dir(directory).ok()?.flatten() {
        let Ok(metadata) = entry.metadata() else { continue };
        let own = if metadata.is_dir() {
            bytes_in(&entry.path()).unwrap_or(0)
        } else {
            allocated(&metadata)
        };
        bytes = bytes.saturating_add(own);
    }
    Some(bytes)
}

/// Returns the bytes allocated to a file. A store's file is sparse, so its length would overstate
/// that.
#[cfg(unix)]
fn allocated(file: &Metadata) -> u64 {
    use std::os::unix::fs::MetadataExt;
    const BLOCK: u64 = 512;
    file.blocks().saturating_mul(BLOCK)
}

#[cfg(not(unix))]
fn allocated(file: &Metadata) -> u64 {
    file.len()
}
