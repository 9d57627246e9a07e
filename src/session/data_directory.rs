//! Checks that a node can move into a directory of the user's choice without overwriting a file.

use crate::error::CliError;
use crate::local::journal::{JOURNAL_FILE, RUNNING_FILE};
use crate::local::{ADDRESS_FILE, TOKEN_FILE, is_private};
use rumormill_node::store::limits::{ADDRESSES_FILE, CHAIN_FILE, KEY_FILE, LOCK_FILE};
use rumormill_node::store::text_file::read_text;
use std::path::Path;

/// The longest lock file of a node, in bytes. It holds a process id.
const MAX_LOCK_BYTES: u64 = 16;

/// The files that a node writes without asking what they held.
const OVERWRITTEN: [&str; 4] = [LOCK_FILE, JOURNAL_FILE, RUNNING_FILE, ADDRESS_FILE];

/// The files that a node first writes under their name plus `.new`, and then renames.
const RENAMED: [&str; 6] =
    [KEY_FILE, CHAIN_FILE, ADDRESSES_FILE, JOURNAL_FILE, ADDRESS_FILE, TOKEN_FILE];

/// Refuses a directory that no node has used, if it has a file whose name a node needs. Unlike
/// `chain.redb`, a name such as `lock` or `journal.jsonl` could be anybody's.
pub(crate) fn check_names_are_free(directory: &Path) -> Result<(), CliError> {
    if has_been_used(directory) {
        return Ok(());
    }

    let has_content = |name: &str| {
        directory.join(name).metadata().is_ok_and(|file| file.is_file() && file.len() > 0)
    };
    let refusal =
        |reason: String| CliError::Usage(format!("--data-dir {}: {reason}", directory.display()));

    let temporary = RENAMED.map(|name| format!("{name}.new"));
    let mut names = OVERWRITTEN.into_iter().chain(temporary.iter().map(String::as_str));
    if let Some(name) = names.find(|name| has_content(name)) {
        return Err(refusal(format!(
            "a node would overwrite the file {name:?} in it. Move that file, or choose another \
             directory"
        )));
    }

    // A node adopts a token that it finds, as long as that is a secret.
    if has_content(TOKEN_FILE) && !is_private(&directory.join(TOKEN_FILE)) {
        return Err(refusal(format!(
            "a node would replace the file {TOKEN_FILE:?} in it, which other users can read. Make \
             it private with chmod 600, or move it"
        )));
    }
    Ok(())
}

fn has_been_used(directory: &Path) -> bool {
    let has_data = [KEY_FILE, CHAIN_FILE].iter().any(|name| directory.join(name).exists());
    has_data || has_own_lock(directory)
}

/// Returns whether a directory has the lock file of a node or a cluster, which is the first file
/// that they create.
pub(super) fn has_own_lock(directory: &Path) -> bool {
    let lock = read_text(&directory.join(LOCK_FILE), MAX_LOCK_BYTES);
    // The lock is empty while it is being taken, and on a full disk.
    lock.is_ok_and(|id| id.trim().bytes().all(|byte| byte.is_ascii_digit()))
}
