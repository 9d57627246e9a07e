//! How much memory and disk an exported node gets, and how long that lasts while its chain grows.
//!
//! The sizes are those of `scripts/benchmark --only chain`, rounded up. They are for empty blocks,
//! because an export has no traffic.

use rumormill_node::chain::ChainSpec;
use rumormill_scenario::values::format::{bytes, plural};

const GIB: u64 = 1 << 30;
const DAY_MS: u64 = 86_400_000;

/// The number of days for which an exported node's memory and disk limits should last.
const WANTED_DAYS: u64 = 180;
/// The highest memory limit for an exported node, which only a fast chain reaches. Few clusters
/// would give every pod more.
const MOST_MEMORY: u64 = 4 * GIB;

/// How a node's peak memory grows with its chain. While a node joins from a snapshot, it holds each
/// header twice. The base is enough for a full mempool, with which a node takes about 90 MB.
const MEMORY: Growth = Growth { base: 128 << 20, per_block: 550 };
/// How a node's disk usage grows with its chain. The base is mostly a week of logs.
const DISK: Growth = Growth { base: 256 << 20, per_block: 750 };

/// A linear model of the most bytes that a node needs: a base, plus an amount per block.
struct Growth {
    base: u64,
    per_block: u64,
}

impl Growth {
    fn gibibytes_for(&self, blocks: u64) -> u64 {
        (self.base + self.per_block * blocks).div_ceil(GIB)
    }

    fn blocks_in(&self, bytes: u64) -> u64 {
        (bytes - self.base) / self.per_block
    }
}

pub(super) struct Capacity {
    pub memory_gib: u64,
    pub disk_gib: u64,
    blocks_per_day: u64,
}

impl Capacity {
    pub(super) fn of(spec: &ChainSpec) -> Self {
        let blocks_per_day: u64 =
            spec.streams().map(|(_, stream)| DAY_MS / stream.block_time_ms).sum();
        let blocks = (blocks_per_day * WANTED_DAYS).min(MEMORY.blocks_in(MOST_MEMORY));
        Self {
            memory_gib: MEMORY.gibibytes_for(blocks),
            disk_gib: DISK.gibibytes_for(blocks),
            blocks_per_day,
        }
    }

    /// Returns the number of days until a node's memory or disk runs out.
    fn days(&self) -> u64 {
        MEMORY.blocks_in(self.memory_gib * GIB).min(DISK.blocks_in(self.disk_gib * GIB))
            / self.blocks_per_day
    }

    /// Describes a node's memory and disk limits, and how long they last on this chain.
    pub(super) fn lifetime(&self) -> String {
        let Self { memory_gib, disk_gib, .. } = self;
        let days = plural(self.days(), "day", "days");
        format!(
            "each node gets {memory_gib} GiB of memory and {disk_gib} GiB of disk, which last \
             about {days} on this chain"
        )
    }

    /// Describes how much memory and disk a node without limits needs for each day on this chain.
    pub(super) fn daily_growth(&self) -> String {
        let memory = bytes(self.blocks_per_day * MEMORY.per_block);
        let disk = bytes(self.blocks_per_day * DISK.per_block);
        format!(
            "the nodes have no limits: allow each one {memory} of memory and {disk} of disk for \
             every day on this chain"
        )
    }
}
