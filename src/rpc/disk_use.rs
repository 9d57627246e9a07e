//! Measures how much of its disk a data directory takes.

use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};

/// `None` without a directory, or if it can't be read. The disk may be slow, so this doesn't block
/// the server.
pub(super) async fn measure(directory: Option<PathBuf>) -> Option<u64> {
    let directory = directory?;
    tokio::task::spawn_blocking(move || bytes_in(&directory)).await.ok()?
}

/// Links aren't followed, and a file that is deleted meanwhile doesn't count.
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

/// The file of a store has holes, so its length says too much.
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
