//! Constants and limits of the ledger, each with its unit and reason.

/// Smallest units in a coin.
pub const COIN: u64 = 100;

/// Supported version of the consensus rules.
pub const HEADER_VERSION: u16 = 1;

/// Size of a block in bytes (canonical encoding) on any chain.
/// [`ChainSpec::max_transactions`](super::ChainSpec) is the limit of one chain: 10,000 on the lab
/// chain, which take 1.5 MiB.
pub const MAX_BLOCK_BYTES: usize = 16 << 20;

/// Streams of a chain. The header tree stores the last block of each for every header.
pub const MAX_STREAMS: usize = 4;

/// A block's time must be after the median of this many blocks (as Bitcoin's "median time past").
/// This tolerates differences between the miners' clocks, but a minority of miners cannot keep
/// block times in the past.
pub const MEDIAN_SPAN: usize = 11;

/// A block's time may be this far ahead of the local clock, in milliseconds. Far more than the
/// error of a clock with NTP.
pub const MAX_FUTURE_MS: u64 = 120_000;

/// Time constant of the difficulty's moving average, in blocks. Lower values follow the hash rate
/// faster, higher ones vary less. With 16, the difficulty varies by about a sixth and needs 60
/// blocks to follow a tenfold change of the hash rate.
pub const RETARGET_BLOCKS: u64 = 16;

/// Limit of a solve time for the difficulty, in block times. Limits the change per block to factors
/// between 16/21 and 16/9. One in 400 regular solve times is longer.
pub const MAX_SOLVE_BLOCK_TIMES: u64 = 6;

/// Distance between blocks on request that are dated ahead, in hundredths of a block time. With 5
/// of [`MEDIAN_SPAN`] blocks this far apart and the others now, the difficulty remains: the 5 lower
/// it to 40 %, and the step back and the others raise it again.
pub const REQUESTED_STEP_PERCENT: u64 = 420;

/// Blocks on request are dated this far ahead at most, in milliseconds: 10 s less than
/// [`MAX_FUTURE_MS`], because clocks differ.
pub const REQUESTED_FUTURE_MS: u64 = 110_000;

/// Longest block time for the difficulty in milliseconds (34 years), so that its calculation does
/// not overflow 128 bits.
pub const MAX_BLOCK_TIME_MS: u64 = 1 << 40;

/// Ids in a locator, as in Bitcoin. 10 consecutive ones and then increasing distances reach any
/// height with fewer.
pub const MAX_LOCATOR: usize = 101;

/// Consecutive ids at the start of a locator, so that short forks are found exactly.
pub const LOCATOR_DENSE: usize = 10;

/// Accounts in a bucket of the state tree. A bucket takes at most 13 SHA-256 blocks, and a tree of
/// 100,000 accounts has four levels.
pub const BUCKET_ACCOUNTS: usize = 16;

/// Accounts in a part of a state that is sent to a peer. It takes 48 KB and less than a millisecond
/// to verify.
pub const PART_ACCOUNTS: usize = 1_000;

/// Distance between the heights of snapshots. Peers offer the same ones, so that a node can
/// download parts from all of them.
pub const SNAPSHOT_INTERVAL: u64 = 128;

/// Blocks on top of a snapshot when it is offered. Reorgs are almost never as deep.
pub const SNAPSHOT_DEPTH: u64 = 64;

/// Snapshots that are kept. A download has this many intervals of time until its snapshot
/// disappears.
pub const SNAPSHOTS: u64 = 3;

/// Unvalidated headers that are stored to find a snapshot, besides those of the best branch. They
/// take 200 MB.
pub const SNAPSHOT_HEADERS: usize = 500_000;

/// States of the last validated blocks that are kept. Deeper forks replay blocks from a checkpoint.
pub const RECENT_STATES: u64 = 64;

/// Limit of transactions in the blocks of those states. Each one takes about 2 KiB, because it
/// changes two accounts.
pub const RECENT_TRANSACTIONS: u64 = 16_384;

/// Checkpoints for each doubling of the distance to the tip. A reorg of depth `d` replays up to
/// about `d / 4` additional blocks. There is only one where [`RECENT_TRANSACTIONS`] came later,
/// because each takes much memory.
pub const CHECKPOINTS_PER_OCTAVE: u64 = 4;

/// Unvalidated bodies in memory, and as many stored ones. Twice the sync window of 1,024 blocks,
/// since there may be several branches. Reorgs of validated blocks in memory need no disk access
/// and report every transaction.
pub const MAX_BODIES: usize = 2048;

/// Bytes (canonical encoding) of the unvalidated bodies in memory, and of those that wait for the
/// store. Stored ones get half of it. Two of the largest blocks fit, so one can arrive while
/// another is validated.
pub const MAX_BODY_BYTES: usize = 32 << 20;

/// Headers of blocks that are not validated, from all peers together. They take about 15 MB.
/// Downloading the main chain needs 4,000 at a time.
pub const UNVALIDATED_HEADERS: usize = 32_000;

/// Branches that are downloaded at the same time. Each peer may offer one.
pub const BRANCHES: usize = 256;

/// Blocks that may be validated in one job.
pub const VALIDATION_BATCH: usize = 48;

/// Limit of transactions in the blocks that are validated in advance. Larger blocks gain little
/// from it.
pub const FOLLOWING_TRANSACTIONS: usize = 2_000;

/// Bodies in a request to the store.
pub const LOAD_BATCH: usize = 16;

/// Transactions in the mempool.
pub const POOL_TRANSACTIONS: usize = 100_000;

/// Size of the mempool in bytes (canonical encoding).
pub const POOL_BYTES: usize = 64 << 20;

/// Consecutive nonces of an account that the mempool accepts: those of a full block on the lab
/// chain, so that a single account can use its whole capacity.
pub const POOL_ACCOUNT_CHAIN: u64 = 10_000;

/// A replacement must increase the fee by this fraction, and by at least 1, to pay for its relay.
pub const REPLACEMENT_FEE_DIVISOR: u64 = 10;

/// Time after which the mempool drops a transaction, in milliseconds: 1 hour.
pub const POOL_EXPIRY_MS: u64 = 3_600_000;

/// Default hash rate of a miner, in tries per second.
pub const DEFAULT_TRIES_PER_SECOND: u64 = 2_000;

/// Entries of a plot in memory: it takes a few seconds to compute and 1.6 MB.
pub const MAX_MEMORY_PLOT: u64 = 100_000;

/// The last blocks that a node reads from its store when it starts, to report their contents: more
/// than a wide dashboard has cards.
pub const BODIES_AT_START: u64 = 24;
