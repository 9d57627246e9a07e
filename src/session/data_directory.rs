//! Checks that a node can move into a directory of the user's choice without overwriting a file.

use crate::error::CliError;
use crate::lookup::journal::{JOURNAL_FILE, RUNNING_FILE};
use rumormill_node::store::limits::{CHAIN_FILE, KEY_FILE, LOCK_FILE};
use rumormill_node::store::text_file::read_text;
use std::path::Path;

/// The longest lock file of a node, in bytes. It holds a process id.
const MAX_LOCK_BYTES: u64 = 16;

/// Refuses a directory that no node has used, if it has a file whose name a node needs. Unlike
/// `chain.redb`, a name such as `lock` or `journal.jsonl` could be anybody's.
pub(crate) fn check_names_are_free(directory: &Path) -> Result<(), CliError> {
    if has_been_used(directory) {
        return Ok(());
    }

    let temporary_key = format!("{KEY_FILE}.new");
    for name in [LOCK_FILE, JOURNAL_FILE, RUNNING_FILE, &temporary_key] {
        if directory.join(name).metadata().is_ok_and(|file| file.is_file() && file.len() > 0) {
            return Err(CliError::Usage(format!(
                "--data-dir {}: a node would overwrite the file {name:?} in it. Move that file, or \
                 choose another directory",
                directory.display()
            )));
        }
    }
    Ok(())
}

fn has_been_used(directory: &Path) -> bool {
    let has_data = [KEY_FILE, CHAIN_FILE].iter().any(|name| directory.join(name).exists());
    let lock = read_text(&directory.join(LOCK_FILE), MAX_LOCK_BYTES);
    // A node's lock is empty while it is being taken, and on a full disk.
    let has_own_lock = lock.is_ok_and(|id| id.trim().bytes().all(|byte| byte.is_ascii_digit()));
    has_data || has_own_lock
}
