//! Limits of presets and runs, each with its unit and reason.

use rumormill_node::chain::limits::COIN;
use std::time::Duration;

/// Nodes of a preset on sockets: each has a listener, a store and a dozen tasks in this process,
/// and a process may commonly open 1,024 files.
pub const MAX_NODES: u32 = 200;

/// Nodes of a preset in simulation: at about 100 kB per node they take 2 GB.
pub const MAX_SIMULATED_NODES: u32 = 20_000;

/// Links of a preset: each has buffers at both ends. A full mesh reaches the limit at 707 nodes.
pub const MAX_LINKS: u64 = 250_000;

/// Size of a preset file in bytes. A list of [`MAX_LINKS`] links with a latency for each direction
/// takes 45 MB.
pub const MAX_FILE: u64 = 64 << 20;

/// Duration of a run: a week, in real or virtual time.
pub const MAX_DURATION: Duration = Duration::from_secs(7 * 24 * 3_600);

/// One-way latency, and jitter, of a link without faults. The timeouts of handshakes and pongs
/// follow the preset's links; with both at the limit, a round trip takes the 20 s after which a
/// block request counts as unanswered.
pub const MAX_LINK_LATENCY: Duration = Duration::from_secs(5);

/// One-way latency or jitter of a fault, and the delay of a slow adversary: beyond every timeout of
/// a node.
pub const MAX_LATENCY: Duration = Duration::from_secs(60);

/// Shortest duration of a fault.
pub const MIN_FAULT_DURATION: Duration = Duration::from_millis(1);

/// Smallest clock skew: the clocks of nodes count milliseconds.
pub const MIN_CLOCK_SKEW: Duration = Duration::from_millis(1);

/// Clock skew: a day. Two minutes are enough to make a block invalid.
pub const MAX_CLOCK_SKEW: Duration = Duration::from_secs(24 * 3_600);

/// IP networks of a group of nodes in simulation: far more than a node has connections.
pub const MAX_NETWORKS: u64 = 1_000;

/// Lowest bandwidth of a link in bytes per second: 1 kbit/s. Below it, no block arrives before any
/// timeout.
pub const MIN_BANDWIDTH: u64 = 125;

/// Highest bandwidth of a link in bytes per second: 100 Gbit/s. Above it, limiting has no effect.
pub const MAX_BANDWIDTH: u64 = 12_500_000_000;

/// Highest limit of what a node sends, in bytes per second: any size that can be written. A limit
/// may be above the speed of all links.
pub const MAX_SEND_BANDWIDTH: u64 = 9_000_000_000_000_000;

/// Lowest limit of what a node sends, in bytes per second. Below it, messages are cut into very
/// small parts.
pub const MIN_SEND_BANDWIDTH: u64 = 32_000;

/// Connections that a preset or configuration may allow a node.
pub const MAX_CONNECTIONS: u64 = 1_000;

/// Blocks of a preloaded chain: mining them takes seconds, not minutes.
pub const MAX_PRELOADED_BLOCKS: u64 = 1_000_000;

/// Transactions in a block. They take 15 MiB.
pub const MAX_BLOCK_TRANSACTIONS: u32 = 100_000;

/// Reward for a block in coins: with one block in 100 ms for a week, all rewards together are far
/// below the largest balance.
pub const MAX_REWARD: u32 = 1_000_000;

/// Messages per second of a spamming adversary.
pub const MAX_SPAM: u64 = 100_000;

/// Default tries per second of a simulated miner. The proof of each block takes as many real hashes
/// as all miners make in a block time.
pub const SIMULATED_TRIES: u64 = 50;

/// Tries per second of one miner: more only costs CPU time.
pub const MAX_TRIES: u64 = 10_000_000;

/// Transfers per second of a preset's traffic: more than a core can sign.
pub const MAX_TRANSACTIONS_PER_SECOND: f64 = 100_000.0;

/// Size of a published message of a preset's traffic in bytes, if the preset has none.
pub const MESSAGE_SIZE: u64 = 1_000;

/// Shortest block time. Below it, blocks are found faster than they propagate, and forks are the
/// rule.
pub const MIN_BLOCK_TIME: Duration = Duration::from_millis(100);

/// Longest block time: an hour.
pub const MAX_BLOCK_TIME: Duration = Duration::from_secs(3_600);

/// Least balance of each node's account at genesis: 1,000 coins, so that transfers work from the
/// first second.
pub const ALLOCATION: u64 = 1_000 * COIN;

/// Largest amount of a generated transfer: one coin. Accounts then last for hours.
pub const MAX_PAYMENT: u64 = COIN;

/// Largest payment that a single node generates with `--traffic`, in hundredths of a coin.
pub const MAX_SAMPLE_PAYMENT: u64 = rumormill_node::proto::limits::SMALL_PAYMENT;

/// The fee of a payment for which the user names none: the lowest one, in hundredths of a coin.
pub const DEFAULT_FEE: u64 = 1;

/// Largest fee of a generated transfer. Different fees make the mempool's order visible.
pub const MAX_FEE: u64 = 10;

/// How long all nodes together may take to stop. They stop in parallel, and each has 5 s.
pub const STOP: Duration = Duration::from_secs(5);

/// How long tips may differ at the end of a run before that counts as a failure: the last block may
/// still propagate, and of two blocks found at once the next one decides.
pub const AGREEMENT_GRACE: Duration = Duration::from_secs(20);

/// How long tips may differ during a run, in block times, if that is longer than
/// [`AGREEMENT_GRACE`]. The chance that no block ends a fork within this time is 0.2 %.
pub const SETTLING_BLOCKS: u32 = 6;

/// Active faults: each is applied to each link, and a longer list would be unreadable.
pub const MAX_FAULTS: usize = 256;

/// Shortest mean time between random faults of a preset. Below it, a network is never without one.
pub const MIN_FAULT_INTERVAL: Duration = Duration::from_millis(100);

/// Shortest mean session of a node: it takes that long to connect.
pub const MIN_SESSION: Duration = Duration::from_secs(1);

/// Nodes up to which every pair has link conditions, with a link in the topology or without. Every
/// fault changes each pair. In a larger network, links that nodes or the user add later start
/// without conditions, and a fault applies only to those that exist when it begins.
pub const MAX_MESHED: u32 = 300;

/// Length of a line on the control channel to a child process, in bytes. A preset of [`MAX_NODES`]
/// nodes with a latency for each direction between any two of them takes 5 MB as TOML within JSON,
/// and an event with a thousand peers a tenth of that.
pub const MAX_CHANNEL_LINE: usize = 16 << 20;
/// Nodes up to which a cluster captures the messages on all its links. A full mesh of that size
/// then takes at most 100 MB.
pub const CAPTURED_NODES: u32 = 32;

/// Requests that wait for a child process before it counts as hanging: all links of 200 nodes can
/// change a hundred times.
pub const CHILD_REQUESTS: usize = 20_000;

/// How long a child process may take until its node listens. It may have to mine
/// [`MAX_PRELOADED_BLOCKS`] first.
pub const CHILD_START_TIMEOUT: Duration = Duration::from_secs(60);

/// How much of the end of a child's standard error is searched for its last line, in bytes.
pub const CHILD_STDERR_TAIL: u64 = 4_096;

/// Blocks that a user can replace in a node's chain. A node's snapshot, from which it replays after
/// a restart, is at least 64 blocks deep.
pub const REORG_BLOCKS: u64 = 50;

/// How long a node may take to switch to a branch with [`REORG_BLOCKS`].
pub const REORG_TIMEOUT: Duration = Duration::from_secs(30);

/// Coins of a payment or a fee in a preset: a thousand times what a node has at the start.
pub const MAX_COINS: u64 = 1_000_000;

/// Confirmations that the victim of a double spend waits for, and blocks by which the attacker can
/// fall behind. The race must end before its reorg is deeper than nodes accept.
pub const MAX_RACE_BLOCKS: u32 = 50;

/// The largest share of the hash power that a fault can give to a node, in parts per million. The
/// others keep their speed, so all of it would take infinitely many hashes.
pub const MAX_HASH_POWER: u32 = 990_000;
/// Blocks that one request mines. Many more would raise the difficulty for a long time.
pub const MAX_MINED_BLOCKS: u32 = 100;

/// Longest name of a node, in characters: what a table's column holds.
pub const MAX_NODE_NAME: usize = 16;

/// Keys on which the nodes have to agree that a run remembers. They take at most 75 MB, and usually
/// a quarter of that.
pub(crate) const AGREED_KEYS: usize = 100_000;
/// Bytes of their values that it keeps whole, to show where two of them differ. Of further ones it
/// keeps a hash and [`SHORT_VALUE`] bytes.
pub(crate) const AGREED_BYTES: usize = 32 << 20;
pub(crate) const SHORT_VALUE: usize = 256;
/// Heights at which a run remembers the final block: more than a day with a block each second, in
/// about 10 MB.
pub(crate) const FINAL_HEIGHTS: usize = 100_000;
/// Nodes of the largest cluster in which each counts the messages of its peers by kind. That takes
/// half a kilobyte for each connection.
pub(crate) const DETAILED_NODES: u32 = 64;

/// Values at the start of each list in `[draw]` that are checked together with the rest of their
/// preset. Each takes one more reading.
pub(crate) const CHECKED_DRAWS: usize = 32;
/// Keys in a path of `[draw]`. The parser limits the depth of TOML, but not the dots in a quoted
/// key, and the reader recurses for each.
pub(crate) const MAX_DRAWN_PATH: usize = 250;

/// The highest rate or burst of unrequested messages that can be set. A node can't handle that many
/// in a second.
pub(crate) const MAX_MESSAGE_LIMIT: u32 = 10_000_000;
/// A burst of unrequested messages is this many seconds' worth: about what piles up on a link
/// before it is given up as dead.
pub(crate) const BURST_SECONDS: u64 = 5;

/// The longest that a node misbehaves at the user's request. Every node is honest again in the end,
/// even if the user has left.
pub const MAX_MISCONDUCT: Duration = Duration::from_secs(3_600);
/// How long it does so by default: about twice what a spammer needs to be banned.
pub const DEFAULT_MISCONDUCT: Duration = Duration::from_secs(30);
