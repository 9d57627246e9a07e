//! Writes files that only their owner can read, such as keys and tokens, in a directory of the
//! user's choice.
//!
//! A file gets its name only when it is complete, so neither a crash nor a full disk leaves a part
//! of it. Its temporary name is one that no other file has.

use super::file::directory_of;
use rumormill_node::store::directory::sync_file;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use tempfile::NamedTempFile;

/// Creates a private file. Fails with [`ErrorKind::AlreadyExists`] if anything is at `path`.
pub(crate) fn create(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if let Err(refused) = write_temporary(path, bytes)?.persist_noclobber(path) {
        if path.symlink_metadata().is_ok() {
            return Err(ErrorKind::AlreadyExists.into());
        }
        // Some file systems, such as exFAT, have neither an exclusive rename nor hard links.
        refused.file.persist(path)?;
    }
    sync_name(path)
}

/// Writes a private file, in place of whatever is at `path`.
#[cfg(feature = "export")]
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_temporary(path, bytes)?.persist(path)?;
    sync_name(path)
}

fn write_temporary(path: &Path, bytes: &[u8]) -> io::Result<NamedTempFile> {
    let mut temporary = NamedTempFile::new_in(directory_of(path))?;
    temporary.as_file_mut().write_all(bytes)?;
    sync_file(temporary.as_file())?;
    Ok(temporary)
}

/// Waits until a file's name is on the disk, on the systems that can open a directory.
fn sync_name(path: &Path) -> io::Result<()> {
    match File::open(directory_of(path)) {
        Ok(directory) if cfg!(unix) => sync_file(&directory),
        _ => Ok(()),
    }
}
