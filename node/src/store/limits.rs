//! Names and limits of stored files, each limit with its unit and reason.

/// Page cache of redb in bytes. Small, since a node is to use less than 20 MiB and rarely reads
/// blocks; the system caches the file too.
pub(crate) const CACHE_BYTES: usize = 1 << 20;
/// The format version of the chain database. It is increased when older releases cannot read the
/// database.
pub const FORMAT: u32 = 2;
/// Size of the checksum of a stored block in bytes: enough to detect damage.
pub(crate) const CHECKSUM_BYTES: usize = 8;
/// Largest key file that is read, in bytes. A generated one has about 250.
pub const KEY_FILE_BYTES: u64 = 4_096;
/// The file name of the chain database in a data directory.
pub const CHAIN_FILE: &str = "chain.redb";
/// The name of the file that holds the node's secret key.
pub const KEY_FILE: &str = "identity.key";
/// The name of the file that is locked while a node uses its data directory.
pub const LOCK_FILE: &str = "lock";
/// The file name of the address book in a data directory.
pub const ADDRESSES_FILE: &str = "addresses.json";
/// Largest address book that is read, in bytes: 100,000 addresses take up to 500 each.
pub(crate) const ADDRESSES_BYTES: u64 = 64 << 20;
/// How many invalid address books are kept under other names.
pub(crate) const ADDRESSES_KEPT_ASIDE: u32 = 100;
/// How many default data directories there are for nodes that listen on any free port.
pub(crate) const ANY_PORT_DIRECTORIES: u32 = 64;
