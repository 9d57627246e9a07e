//! Constants and limits of the ledger, each with its unit and reason.

/// The number of base units in one coin.
pub const COIN: u64 = 100;

/// Supported version of the consensus rules.
pub(crate) const HEADER_VERSION: u16 = 1;

/// The maximum size of a block on any chain, in bytes of its canonical encoding.
/// [`ChainSpec::max_transactions`](super::ChainSpec) is the limit of one chain: 10,000 on the lab
/// chain, which take 1.5 MiB.
pub const MAX_BLOCK_BYTES: usize = 16 << 20;

/// The maximum number of streams in a chain, each with its own seal and difficulty. For every
/// header, the tree stores the last block of each stream.
pub const MAX_STREAMS: usize = 4;

/// A block's time must be after the median of this many blocks (as Bitcoin's "median time past").
/// This tolerates differences between the miners' clocks, but a minority of miners cannot keep
/// block times in the past.
pub(crate) const MEDIAN_SPAN: usize = 11;

/// A block's time may be this far ahead of the local clock, in milliseconds. Far more than the
/// error of a clock with NTP.
pub const MAX_FUTURE_MS: u64 = 120_000;

/// Time constant of the difficulty's moving average, in blocks. Lower values follow the hash rate
/// faster, higher ones vary less. With 16, the difficulty varies by about a sixth and needs 60
/// blocks to follow a tenfold change of the hash rate.
pub const RETARGET_BLOCKS: u64 = 16;

/// The cap on a block's solve time in the difficulty adjustment, in target block times. It limits
/// the change per block to factors between 16/21 and 16/9. One in 400 regular solve times is
/// longer.
pub(crate) const MAX_SOLVE_BLOCK_TIMES: u64 = 6;

/// The interval between future-dated blocks that are mined on demand, in percent of the block time.
/// With 5 of [`MEDIAN_SPAN`] blocks this far apart and the others at the current time, the
/// difficulty stays steady: the 5 lower it to 40 %, and the step back and the others raise it
/// again.
pub(crate) const REQUESTED_STEP_PERCENT: u64 = 420;

/// How far into the future a block that is mined on demand may be dated, in milliseconds: 10 s less
/// than [`MAX_FUTURE_MS`], because clocks differ.
pub(crate) const REQUESTED_FUTURE_MS: u64 = 110_000;

/// The longest target block time that the difficulty adjustment uses, in milliseconds (34 years),
/// so that its calculation does not overflow 128 bits.
pub(crate) const MAX_BLOCK_TIME_MS: u64 = 1 << 40;

/// The maximum number of ids in a block locator, as in Bitcoin. 10 consecutive ones and then
/// increasing distances reach any height with fewer.
pub const MAX_LOCATOR: usize = 101;

/// Consecutive ids at the start of a locator, so that short forks are found exactly.
pub(crate) const LOCATOR_DENSE: usize = 10;

/// The maximum number of accounts in a bucket, which is a leaf of the state tree. A bucket takes at
/// most 13 SHA-256 blocks, and a tree of 100,000 accounts has four levels.
pub(crate) const BUCKET_ACCOUNTS: usize = 16;

/// The maximum number of accounts in one part of a snapshot that is sent to a peer. Such a part
/// takes 48 KB, and less than a millisecond to verify.
pub const PART_ACCOUNTS: usize = 1_000;

/// Distance between the heights of snapshots. Peers offer the same ones, so that a node can
/// download parts from all of them.
pub const SNAPSHOT_INTERVAL: u64 = 128;

/// How many blocks must be on top of a snapshot before it is offered to peers. Reorgs are almost
/// never as deep.
pub const SNAPSHOT_DEPTH: u64 = 64;

/// How many state snapshots a node keeps. A peer has this many snapshot intervals to finish
/// downloading one before it is dropped.
pub(crate) const SNAPSHOTS: u64 = 3;

/// The maximum number of unvalidated headers, besides those of the best branch, while a node looks
/// for a snapshot. They take 200 MB.
pub(crate) const SNAPSHOT_HEADERS: usize = 500_000;

/// How many of the most recently validated blocks keep their states in memory. Deeper forks replay
/// blocks from a checkpoint.
pub(crate) const RECENT_STATES: u64 = 64;

/// The maximum number of transactions in the recent blocks whose states are kept. Each one takes
/// about 2 KiB, because it changes two accounts.
pub(crate) const RECENT_TRANSACTIONS: u64 = 16_384;

/// How many checkpoint states are kept for each doubling of the distance to the tip. A reorg of
/// depth `d` replays up to about `d / 4` additional blocks. Beyond the last [`RECENT_TRANSACTIONS`]
/// transactions there is only one per doubling, because each takes much memory.
pub(crate) const CHECKPOINTS_PER_OCTAVE: u64 = 4;

/// The maximum number of unvalidated block bodies in memory, and separately of stored ones. It is
/// twice the sync window of 1,024 blocks, since there may be several branches. Reorgs of validated
/// blocks in memory need no disk access and report every transaction.
pub const MAX_BODIES: usize = 2048;

/// The maximum size in bytes (canonical encoding) of the unvalidated block bodies in memory, and
/// separately of those that wait for the store. Stored ones get half of it. Two of the largest
/// blocks fit, so one can arrive while another is validated.
pub(crate) const MAX_BODY_BYTES: usize = 32 << 20;

/// The maximum number of headers of unvalidated blocks, from all peers together. They take about 15
/// MB. Downloading the main chain needs 4,000 at a time.
pub const UNVALIDATED_HEADERS: usize = 32_000;

/// The maximum number of branches that are downloaded at the same time. Each peer may offer one.
pub(crate) const BRANCHES: usize = 256;

/// The maximum number of blocks in one validation job.
pub(crate) const VALIDATION_BATCH: usize = 48;

/// The maximum number of transactions in the blocks that one job validates in advance. Larger
/// blocks gain little from it.
pub(crate) const FOLLOWING_TRANSACTIONS: usize = 2_000;

/// The maximum number of block bodies in one read request to the store.
pub(crate) const LOAD_BATCH: usize = 16;

/// The maximum number of transactions in the mempool.
pub const POOL_TRANSACTIONS: usize = 100_000;

/// The maximum size of the mempool in bytes (canonical encoding).
pub(crate) const POOL_BYTES: usize = 64 << 20;

/// How many consecutive nonces of one account the mempool accepts: as many as a full block on the
/// lab chain holds, so that a single account can fill a block.
pub const POOL_ACCOUNT_CHAIN: u64 = 10_000;

/// The divisor for replace-by-fee: a replacement must raise the fee by the old fee divided by this,
/// and by at least 1, to pay for its relay.
pub(crate) const REPLACEMENT_FEE_DIVISOR: u64 = 10;

/// Time after which the mempool drops a transaction, in milliseconds: 1 hour.
pub(crate) const POOL_EXPIRY_MS: u64 = 3_600_000;

/// Default hash rate of a miner, in tries per second.
pub const DEFAULT_TRIES_PER_SECOND: u64 = 2_000;

/// The maximum number of entries in a proof-of-space plot that is kept in memory. Such a plot takes
/// 1.6 MB, and a few seconds to compute.
pub const MAX_MEMORY_PLOT: u64 = 100_000;

/// How many of its latest blocks a node reads from its store when it starts, to report their
/// contents. That is more than a wide dashboard shows.
pub const BODIES_AT_START: u64 = 24;
