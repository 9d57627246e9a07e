//! Limits of presets and runs, each with its unit and reason.

use rumormill_node::chain::limits::COIN;
use std::time::Duration;

/// The most nodes of a preset on sockets. Each has a listener, a store and a dozen tasks in this
/// process, and a process may commonly open 1,024 files.
pub const MAX_NODES: u32 = 200;

/// The most nodes of a preset in simulation. At about 100 kB per node, they take 2 GB.
pub const MAX_SIMULATED_NODES: u32 = 20_000;

/// The most links of a preset, each of which has buffers at both ends. A full mesh reaches the
/// limit at 707 nodes.
pub const MAX_LINKS: u64 = 250_000;

/// The largest preset file, in bytes. A list of [`MAX_LINKS`] links with a latency for each
/// direction takes 45 MB.
pub const MAX_FILE: u64 = 64 << 20;

/// The longest duration of a run: a week, in real or virtual time.
pub(crate) const MAX_DURATION: Duration = Duration::from_secs(7 * 24 * 3_600);

/// The highest one-way latency, and the highest jitter, of a link without faults. The timeouts of
/// handshakes and pongs follow the preset's links; with both at the limit, a round trip takes the
/// 20 s after which a block request counts as unanswered.
pub const MAX_LINK_LATENCY: Duration = Duration::from_secs(5);

/// The highest one-way latency or jitter of a fault, and the longest delay of a slow adversary. It
/// exceeds every timeout of a node.
pub const MAX_LATENCY: Duration = Duration::from_secs(60);

/// Shortest duration of a fault.
pub(crate) const MIN_FAULT_DURATION: Duration = Duration::from_millis(1);

/// Smallest clock skew: the clocks of nodes count milliseconds.
pub(crate) const MIN_CLOCK_SKEW: Duration = Duration::from_millis(1);

/// The largest clock skew of a fault: a day. Two minutes are enough to make a block invalid.
pub(crate) const MAX_CLOCK_SKEW: Duration = Duration::from_secs(24 * 3_600);

/// The most IP networks that a simulated group of nodes can be spread over, which is far more than
/// a node has connections.
pub(crate) const MAX_NETWORKS: u64 = 1_000;

/// Lowest bandwidth of a link in bytes per second: 1 kbit/s. Below it, no block arrives before any
/// timeout.
pub(crate) const MIN_BANDWIDTH: u64 = 125;

/// Highest bandwidth of a link in bytes per second: 100 Gbit/s. Above it, limiting has no effect.
pub(crate) const MAX_BANDWIDTH: u64 = 12_500_000_000;

/// The highest value for a node's upload limit, in bytes per second. It admits any size that can be
/// written, because the limit may exceed the speed of all links.
pub(crate) const MAX_SEND_BANDWIDTH: u64 = 9_000_000_000_000_000;

/// Lowest limit of what a node sends, in bytes per second. Below it, messages are cut into very
/// small parts.
pub(crate) const MIN_SEND_BANDWIDTH: u64 = 32_000;

/// The most connections that a preset or configuration may allow a node.
pub const MAX_CONNECTIONS: u64 = 1_000;

/// The most blocks of a preloaded chain, so that mining them takes seconds, not minutes.
pub(crate) const MAX_PRELOADED_BLOCKS: u64 = 1_000_000;

/// The highest limit on the transactions in a block that can be set. That many take 15 MiB.
pub(crate) const MAX_BLOCK_TRANSACTIONS: u32 = 100_000;

/// The highest block reward, in coins. With one block in 100 ms for a week, all rewards together
/// are far below the largest balance.
pub(crate) const MAX_REWARD: u32 = 1_000_000;

/// The most messages per second that a spamming adversary can send.
pub(crate) const MAX_SPAM: u64 = 100_000;

/// The default hash rate of a simulated miner, in tries per second. Each block's proof of work
/// costs as many real hashes as all miners together try in one block time.
pub(crate) const SIMULATED_TRIES: u64 = 50;

/// The highest hash rate of one miner, in tries per second. More only costs CPU time.
pub const MAX_TRIES: u64 = 10_000_000;

/// The most transfers per second of a preset's traffic, which is more than a core can sign.
pub(crate) const MAX_TRANSACTIONS_PER_SECOND: f64 = 100_000.0;

/// The default size of the messages that a preset's traffic publishes, in bytes.
pub(crate) const MESSAGE_SIZE: u64 = 1_000;

/// Shortest block time. Below it, blocks are found faster than they propagate, and forks are the
/// rule.
pub(crate) const MIN_BLOCK_TIME: Duration = Duration::from_millis(100);

/// Longest block time: an hour.
pub(crate) const MAX_BLOCK_TIME: Duration = Duration::from_secs(3_600);

/// Least balance of each node's account at genesis: 1,000 coins, so that transfers work from the
/// first second.
pub(crate) const ALLOCATION: u64 = 1_000 * COIN;

/// Largest amount of a generated transfer: one coin. Accounts then last for hours.
pub(crate) const MAX_PAYMENT: u64 = COIN;

/// Largest payment that a single node generates with `--traffic`, in hundredths of a coin.
pub const MAX_SAMPLE_PAYMENT: u64 = rumormill_node::proto::limits::SMALL_PAYMENT;

/// The fee of a payment for which the user names none: the lowest one, in hundredths of a coin.
pub const DEFAULT_FEE: u64 = 1;

/// Largest fee of a generated transfer. Different fees make the mempool's order visible.
pub(crate) const MAX_FEE: u64 = 10;

/// How long all nodes of a cluster together may take to stop. They stop in parallel, and each has 5
/// s.
pub const STOP: Duration = Duration::from_secs(5);

/// How long tips may differ at the end of a run before that counts as a failure. The last block may
/// still be propagating, and a tie between two blocks is only resolved by the next one.
pub const AGREEMENT_GRACE: Duration = Duration::from_secs(20);

/// How long tips may differ during a run, in block times, if that is longer than
/// [`AGREEMENT_GRACE`]. The probability that no block ends a fork within this time is 0.2 %.
pub const SETTLING_BLOCKS: u32 = 6;

/// The most faults that a user can have active at once, so that a runaway script can't fill the
/// memory. A preset's faults don't count, and have no limit.
pub(crate) const MAX_FAULTS: usize = 256;

/// The shortest mean time between a preset's random faults. With less, the network would never be
/// free of faults.
pub(crate) const MIN_FAULT_INTERVAL: Duration = Duration::from_millis(100);

/// The shortest mean time that a node stays online under churn, since it takes that long to
/// connect.
pub(crate) const MIN_SESSION: Duration = Duration::from_secs(1);

/// The longest line on the control channel to a child process, in bytes. A preset of [`MAX_NODES`]
/// nodes with a latency for each direction between any two of them takes 5 MB as TOML within JSON,
/// and an event with a thousand peers a tenth of that.
pub(crate) const MAX_CHANNEL_LINE: usize = 16 << 20;
/// The most nodes for which a cluster captures the messages on all its links. A full mesh of that
/// size then takes at most 100 MB.
pub const CAPTURED_NODES: u32 = 32;

/// The most requests that can be queued for a child process before it is considered hung. That is
/// enough for all links of 200 nodes to change a hundred times.
pub(crate) const CHILD_REQUESTS: usize = 20_000;

/// How long a child process may take until its node listens. It may have to mine
/// [`MAX_PRELOADED_BLOCKS`] first.
pub(crate) const CHILD_START_TIMEOUT: Duration = Duration::from_secs(60);

/// How much of the end of a child's standard error is searched for its last line, in bytes.
pub(crate) const CHILD_STDERR_TAIL: u64 = 4_096;

/// The most blocks that a user can replace in a node's chain by forcing a reorg. A node's snapshot,
/// from which it replays after a restart, is at least 64 blocks deep.
pub(crate) const REORG_BLOCKS: u64 = 50;

/// How long a node may take to switch to a branch with [`REORG_BLOCKS`].
pub(crate) const REORG_TIMEOUT: Duration = Duration::from_secs(30);

/// The largest payment or fee in a preset, in coins: a thousand times what a node has at the start.
pub(crate) const MAX_COINS: u64 = 1_000_000;

/// The most confirmations that the victim of a double spend waits for, and the most blocks by which
/// the attacker can fall behind. The attempt must end before the reorg that it needs is deeper than
/// nodes accept.
pub const MAX_RACE_BLOCKS: u32 = 50;

/// The largest share of the hash power that a fault can give to a node, in parts per million. The
/// other miners keep their hash rates, so a share of 100% would need an infinite rate.
pub(crate) const MAX_HASH_POWER: u32 = 990_000;
/// The most blocks that one request can mine. Many more would raise the difficulty for a long time.
pub const MAX_MINED_BLOCKS: u32 = 100;

/// Longest name of a node, in characters: what a table's column holds.
pub(crate) const MAX_NODE_NAME: usize = 16;

/// The most keys that a run remembers in order to check that the nodes of a custom protocol agree
/// on their values. They take at most 75 MB, and usually a quarter of that.
pub(crate) const AGREED_KEYS: usize = 100_000;
/// The most bytes of agreed values that a run keeps whole, to show where two of them differ. Of
/// further values it keeps a hash and [`SHORT_VALUE`] bytes.
pub(crate) const AGREED_BYTES: usize = 32 << 20;
/// How many bytes of an agreed value a run keeps once it can no longer keep whole values.
pub(crate) const SHORT_VALUE: usize = 256;
/// The most heights for which a run remembers the finalized block: more than a day with a block
/// each second, in about 10 MB.
pub(crate) const FINAL_HEIGHTS: usize = 100_000;
/// The size of the largest cluster in which each node counts the messages of its peers by kind.
/// That takes half a kilobyte for each connection.
pub(crate) const DETAILED_NODES: u32 = 64;

/// How many values at the start of each list in `[draw]` are validated together with the rest of
/// their preset. Each such value costs another parse of the preset.
pub(crate) const CHECKED_DRAWS: usize = 32;
/// The most keys in a path of `[draw]`. The parser limits the depth of TOML, but not the dots in a
/// quoted key, and the reader recurses for each.
pub(crate) const MAX_DRAWN_PATH: usize = 250;

/// The highest rate or burst of unrequested messages that can be set. A node can't handle that many
/// in a second.
pub(crate) const MAX_MESSAGE_LIMIT: u32 = 10_000_000;
/// The default burst size of the rate limit on unrequested messages, in seconds' worth of the rate.
/// That is roughly what piles up on a stalled link before the link is considered dead.
pub(crate) const BURST_SECONDS: u64 = 5;

/// The longest that a node misbehaves at the user's request. Every node is honest again in the end,
/// even if the user has left.
pub const MAX_MISCONDUCT: Duration = Duration::from_secs(3_600);
/// How long after a node stops misbehaving new penalties and bans are still attributed to that
/// misbehavior, because its messages may still be in transit on a slow link.
pub(crate) const MISCONDUCT_AFTERMATH: Duration = Duration::from_secs(90);
/// How long a node misbehaves at the user's request by default: about twice what a spammer needs to
/// be banned.
pub const DEFAULT_MISCONDUCT: Duration = Duration::from_secs(30);

/// The most characters in a preset's rumor. The dashboard shows only the first 80.
pub(crate) const MAX_RUMOR: usize = 1_000;

/// The most actions and notes of the user that a run logs. This bounds the memory of a cluster that
/// takes payments by RPC for days, and keeps a saved preset small enough to open.
pub(crate) const MAX_MANUAL_ENTRIES: usize = 100_000;
