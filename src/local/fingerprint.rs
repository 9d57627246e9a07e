//! Tells a directory from all others on this machine, even from its copies.

use rumormill_node::chain::Hash256;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::path::Path;

/// The header in which a server greets a client with the fingerprints of the directories that have
/// its address.
pub(crate) const DIRECTORIES_HEADER: &str = "rumormill-directories";
const DIGITS: usize = 32;

/// A hash that identifies a directory on this machine, and is the same under every path that leads
/// to it. It is hashed because clients without the token get it too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fingerprint(String);

impl Fingerprint {
    /// Returns the fingerprint of a directory, or `None` if it is missing or inaccessible.
    pub(crate) fn of(directory: &Path) -> Option<Self> {
        let mut digits = Hash256(Sha256::digest(identity(directory)?).into()).to_string();
        digits.truncate(DIGITS);
        Some(Self(digits))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Formats fingerprints as the value of [`DIRECTORIES_HEADER`].
    pub(crate) fn join(fingerprints: &[Self]) -> String {
        let texts: Vec<&str> = fingerprints.iter().map(Self::as_str).collect();
        texts.join(" ")
    }

    pub(crate) fn split(header: &str) -> Vec<Self> {
        header.split_whitespace().map(|text| Self(text.to_owned())).collect()
    }
}

/// Returns a directory's device and inode numbers, which stay the same when it is renamed, or
/// mounted in a container.
#[cfg(unix)]
fn identity(directory: &Path) -> Option<String> {
    use std::os::unix::fs::MetadataExt;
    let metadata = std::fs::metadata(directory).ok()?;
    Some(format!("{}:{}", metadata.dev(), metadata.ino()))
}

/// Returns a directory's canonical path. That is stable enough, because Windows doesn't rename a
/// directory in which a process has open files.
#[cfg(not(unix))]
fn identity(directory: &Path) -> Option<String> {
    Some(std::fs::canonicalize(directory).ok()?.to_string_lossy().into_owned())
}
