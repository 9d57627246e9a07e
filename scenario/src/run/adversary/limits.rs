//! Limits of the adversaries, each with its unit and reason.

use std::time::Duration;

/// Interval of repeated attacks: short enough to be noticed immediately, long enough that a
/// simulation of minutes stays fast.
pub(super) const ATTACK_INTERVAL: Duration = Duration::from_millis(500);

/// The number of bursts per second into which a spammer's messages are divided.
pub(super) const BURSTS_PER_SECOND: u32 = 10;

/// The number of transaction ids in a spammer's announcement. They cost the receiver work, and the
/// sender only 3 KiB.
pub(super) const SPAM_IDS: usize = 100;

/// The interval at which an adversary's own miner tries another batch of nonces.
pub(super) const MINING_SLICE: Duration = Duration::from_millis(50);

/// The most nonces that an adversary tries per time slice: about 2 ms of one core, so that the
/// node's other work is not delayed.
pub(super) const MAX_SLICE_TRIES: u64 = 4_096;

/// Hash rate of an adversary that mines invalid blocks, in percent of the network's. A quarter is
/// enough to be noticed, and never overtakes the honest nodes.
pub(super) const HASH_RATE_PERCENT: u64 = 25;

/// The hash rate for the second block of an equivocation, in percent of the network's. The second
/// block has to be found before other miners build on the first.
pub(super) const SIBLING_PERCENT: u64 = 1_000;

/// The most of its own blocks that an adversary keeps in order to serve them. Peers do not request
/// older ones.
pub(super) const MAX_KEPT_BLOCKS: usize = 16;

/// The most messages that a slow node holds back for each peer. Beyond that, the oldest is lost, as
/// from a full buffer.
pub(super) const MAX_DELAYED: usize = 10_000;

/// How long a slow-loris node takes to send each byte, so that no frame meets its deadline.
pub(super) const TIME_PER_BYTE: Duration = Duration::from_secs(1);

/// The number of headers in a header flood: two full messages, so that the receiver has to request
/// more before it knows their work.
pub(super) const FLOOD_HEADERS: usize = 4_000;

/// The number of headers that a node which withholds bodies announces at once. They have more work
/// than what the honest nodes find in the meantime.
pub(super) const WITHHELD_HEADERS: usize = 30;

/// Pause between announcements of withheld bodies. The network has to recover from each within 10
/// s.
pub(super) const ATTACK_PAUSE: Duration = Duration::from_secs(10);

/// Work that a ban-baiting node claims in addition to its own: more than any chain has.
pub(super) const CLAIMED_WORK: u128 = 1 << 100;

/// The number of blocks that a ban-baiting node claims in addition to its own height.
pub(super) const CLAIMED_HEIGHT: u64 = 1_000_000;

/// The most addresses of colluders in an answer to a request for peers, which is as many as a
/// message holds.
pub(super) const MAX_ADDRESSES: usize = 1_000;

/// Interval at which colluders send each other's addresses unsolicited.
pub(super) const GOSSIP_INTERVAL: Duration = Duration::from_secs(5);

/// The number of addresses that a colluder gossips at a time: as many as a node accepts in one of
/// its own intervals.
pub(super) const GOSSIP_ADDRESSES: usize = 20;

/// Interval at which a sybil node dials targets.
pub(super) const DIAL_INTERVAL: Duration = Duration::from_secs(2);

/// The number of target nodes that a sybil node dials at a time.
pub(super) const DIALS_AT_ONCE: usize = 4;

/// The most target nodes whose addresses a sybil node keeps.
pub(super) const MAX_TARGETS: usize = 10_000;

/// The most block announcements that a selfish miner holds back from its wrapped node: one of each
/// peer for several blocks.
pub(super) const MAX_HELD: usize = 10_000;

/// Pings per second that a node spams each peer with at the user's request: five times what a peer
/// tolerates, so that its reputation falls for a few seconds, and it is banned after about ten.
pub(super) const REQUESTED_SPAM: u32 = 5_000;

/// The hash rate with which a node mines invalid blocks at the user's request, in percent of the
/// network's. It is high because the user is waiting for the first block.
pub(super) const REQUESTED_HASH_RATE_PERCENT: u64 = 300;
