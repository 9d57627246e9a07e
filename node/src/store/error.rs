//! Errors of the data directory and the files in it. Each message explains what to do.

use crate::chain::{BlockId, ChainId};
use std::path::PathBuf;

/// Why data cannot be stored or loaded.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The operating system reported an error.
    #[error("{0}")]
    Io(String),
    /// The stored chain cannot be read.
    #[error(
        "the stored chain is damaged: {0}. Restore a backup, or run `rumormill store reset` with \
         this node's own directory: it keeps the key, moves the store aside, and says what the \
         node will forget"
    )]
    Damaged(String),
    /// The directory or a file in it cannot be created or written.
    #[error(
        "cannot write to {}: {reason}. Make it writable, or choose another --data-dir",
        path.display()
    )]
    NotWritable {
        /// The directory or file that cannot be written.
        path: PathBuf,
        /// Why the directory or file cannot be written.
        reason: String,
    },
    /// A file is in the place of the directory.
    #[error("{} is a file, not a directory. Choose another --data-dir", path.display())]
    NotADirectory {
        /// The file that is in the place of the data directory.
        path: PathBuf,
    },
    /// Another process uses the directory.
    #[error(
        "{} is in use by another process{}. Stop it, or choose another --data-dir",
        path.display(),
        in_brackets(*pid)
    )]
    Locked {
        /// The data directory that another process has locked.
        path: PathBuf,
        /// The id of the process that holds the lock, if known.
        pid: Option<u32>,
    },
    /// The directory contains another chain.
    #[error(
        "{} contains another chain: {found} instead of {expected}. \
         Use the --chain or --cluster with which it was created, or another --data-dir",
        path.display()
    )]
    OtherChain {
        /// The data directory that contains another chain.
        path: PathBuf,
        /// The chain that the data directory contains.
        found: ChainMark,
        /// The chain that the node is configured for.
        expected: ChainMark,
    },
    /// A newer version wrote the files.
    #[error(
        "{} was written by a newer version of rumormill \
         (format {found}; this version reads format {known}). \
         Upgrade, or choose another --data-dir",
        path.display()
    )]
    NewerFormat {
        /// The data directory that a newer version has written.
        path: PathBuf,
        /// The format version of the stored files.
        found: u32,
        /// The latest format that this version reads.
        known: u32,
    },
    /// The disk is full.
    #[error("no space left for {}. Free some: stored data is intact", path.display())]
    Full {
        /// The directory or file for which there is no space.
        path: PathBuf,
    },
    /// A batch is inconsistent. Nothing was stored.
    #[error(
        "cannot store an inconsistent batch: {0}. This is a bug in rumormill, please report it"
    )]
    InvalidBatch(String),
    /// Other users can read the key file.
    #[error(
        "other users can read the key in {path}. Run: chmod 600 '{path}'",
        path = path.display()
    )]
    KeyExposed {
        /// The key file that other users can read.
        path: PathBuf,
    },
    /// The key file contains no valid key.
    #[error(
        "{} contains no valid key: {reason}. \
         Restore it from a backup, or move it away to start with a new identity and account",
        path.display()
    )]
    KeyDamaged {
        /// The key file that contains no valid key.
        path: PathBuf,
        /// Why the key is invalid. It never quotes the file's content.
        reason: String,
    },
    /// The platform has no data directory.
    #[error("cannot determine the data directory of this system ({0}). Set one with --data-dir")]
    NoDataDirectory(String),
}

/// Identifies the chain of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainMark {
    /// The chain's number.
    pub chain: ChainId,
    /// The id of the chain's genesis block.
    pub genesis: BlockId,
}

impl std::fmt::Display for ChainMark {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "chain {} with genesis {}", self.chain.0, self.genesis.short())
    }
}

fn in_brackets(pid: Option<u32>) -> String {
    pid.map_or(String::new(), |pid| format!(" (pid {pid})"))
}
