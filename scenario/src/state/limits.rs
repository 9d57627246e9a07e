//! Limits of the state of a run, each with its unit and reason.

use std::time::Duration;

/// Events in an [`EventQueue`](super::EventQueue): one second of a thousand busy nodes, a few MiB.
pub const QUEUE_EVENTS: usize = 16_384;
/// The share of a queue that is reserved for events of normal priority: one in this many.
pub const QUEUE_RESERVE: usize = 4;
/// Items for which a drained buffer keeps its memory.
pub const BUFFER_CAPACITY: usize = 1_024;
/// Interval at which a producer that waits for room checks whether the run is cancelled.
pub const ROOM_POLL: Duration = Duration::from_millis(50);
/// Observed nodes. Far above any cluster, so that an invalid index cannot exhaust the memory.
pub const NODES: usize = 65_536;
/// Entries in the list of relays: blocks and rare events, transactions, connections and addresses
/// of peers, published messages. The limits are separate, so that frequent entries do not displace
/// rare ones.
pub const RELAYS: [usize; 4] = [128, 96, 64, 96];
/// Rumors among the published messages. Other messages don't displace them.
pub(super) const RUMORS: usize = 2 * RUMORS_OF_SENDER + 8;
/// The rumors of one sender. A flood leaves those of others, and all that a returning peer offers
/// at once have room.
pub(super) const RUMORS_OF_SENDER: usize = rumormill_node::proto::rumor::OFFERED;
/// Nodes in the path of a relay. Longer paths lose their beginning.
pub const MAX_PATH: usize = 64;
/// Recorded hops of a transaction, the first ones.
pub const MAX_HOPS: usize = 256;

/// The same for blocks and published messages, because the dashboard shows how they spread.
pub const BLOCK_HOPS: usize = 1_000;
/// Scenes of a story.
pub const MOMENTS: usize = 1_000;
/// Log lines of the level info; as many warnings and errors, and as many about the payments of
/// users.
pub const LOG_LINES: usize = 600;
/// Watched nodes that each add room for [`LOG_LINES`] lines of the level info.
pub(super) const LOGGED_NODES: usize = 16;
/// The lines of a node that are set aside when it ends: about a screen.
pub const LAST_LINES: usize = 40;
/// Those of all nodes together. Only further endings displace them.
pub(super) const LAST_LINES_OF_ALL: usize = 32 * LAST_LINES;
/// Networks that a watcher tells apart. The nodes of further ones are shown with the first.
pub(super) const NETWORKS: usize = 16;
/// Log lines of the levels debug and trace.
pub const DEBUG_LOG_LINES: usize = 400;
/// Seconds over which all rates of traffic are averaged.
pub const RATE_SECONDS: usize = 5;
/// A reading of the counters that follows the last second's sooner than this is an extra one.
pub(super) const EARLY_READING: Duration = Duration::from_millis(900);
/// Samples of traffic, one a second.
pub const TRAFFIC_SAMPLES: usize = 120;
/// Samples of the traffic of each peer, one for every [`RATE_SECONDS`]: a minute.
pub(super) const PEER_TRAFFIC_SAMPLES: usize = 12;
/// Recent events: those about connections, and the others. The limits are separate, so that
/// restless peers do not displace a ban.
pub(super) const RECENT_EVENTS: [usize; 2] = [48, 96];
/// The latest beginnings and ends of faults among the events.
pub(super) const ACTIONS: usize = 96;
/// The latest incidents of an experiment, which the dashboard groups under their causes. Earlier
/// ones are only folded.
pub(super) const GROUPED_REPORTS: usize = 512;
/// Entries of a node's journal about its runs.
pub(super) const JOURNAL_RUNS: usize = 48;
/// The same about its connections.
pub(super) const JOURNAL_CONNECTIONS: usize = 48;
/// The same about anything else.
pub(super) const JOURNAL_OTHERS: usize = 64;
/// How much two reports of one moment can differ, because the clock of a watched node is measured
/// anew.
pub(super) const CLOCK_TOLERANCE: Duration = Duration::from_secs(2);
/// How long after the beginning of an outage a watcher notices it at the latest.
pub(super) const NOTICED_WITHIN: Duration = Duration::from_secs(10);
/// Transfers of blocks in the history of a node: about a megabyte as JSON. Those of older blocks
/// are left out.
pub(super) const HISTORY_TRANSFERS: usize = 4_096;
/// Bytes of log text in a history. A protocol can log lines of any length; the newest ones that fit
/// are kept.
pub(super) const HISTORY_LOG_BYTES: usize = 512 << 10;
/// Bytes of a history as JSON, which is several times that of a busy node. The watcher of a larger
/// one starts from the present.
pub(super) const HISTORY_BYTES: usize = 8 << 20;
/// Time within which the links that a cluster opens or closes are one event, and so is what several
/// nodes do alike.
pub(super) const SAME_MOMENT: Duration = Duration::from_secs(3);
/// What happens again within this time is counted in one event. After a longer calm, it is news.
pub(super) const REPEAT_GAP: Duration = Duration::from_secs(30 * 60);
/// Time in which a peer's other connection must work, after one was closed as a duplicate: a
/// handshake on a slow, lossy link.
pub(super) const HANDOVER: Duration = Duration::from_secs(5);
/// A node that is back within this time was restarted. On sockets, a restart takes some
/// milliseconds.
pub(super) const RESTART_GAP: Duration = Duration::from_millis(500);
/// Time within which all peers of a frozen node give up on it.
pub(super) const SAME_LOSS: Duration = Duration::from_secs(15);
/// Time within which the penalties of one peer are one event, and so are its bans.
pub(super) const SAME_MISBEHAVIOR: Duration = Duration::from_secs(60);
/// Round-trip times of each peer.
pub const RTT_SAMPLES: usize = 32;
/// Time over which packet loss is measured: long enough for dozens of packets of a quiet link.
pub const LOSS_WINDOW: Duration = Duration::from_secs(30);
/// Samples within that window. They arrive once a second; more frequent ones are combined.
pub const LOSS_SAMPLES: usize = 32;
/// Changes in the history of a peer's reputation.
pub const REPUTATION_CHANGES: usize = 16;
/// Reputation lost within this window is added up.
pub(super) const REPUTATION_WINDOW: Duration = Duration::from_secs(60);
/// Sums of a peer's further penalties within that window: one for each second and reason.
pub(super) const PENALTY_SUMS: usize = 1_024;
/// Bans or reversed payments that are counted although their list is full: twice the bans that a
/// node keeps.
pub(super) const UNLISTED: usize = 2 * rumormill_node::proto::limits::BANS;
/// Disconnected peers of each node whose reputation is remembered.
pub const REMEMBERED_PEERS: usize = 16;
/// Blocks of each node's main chain.
pub const MAIN_BLOCKS: usize = 32;
/// Blocks of each node that are remembered to derive its main chain.
pub const NODE_BLOCKS: usize = 96;
/// Heights of the block tree, counted from the highest tip.
pub const TREE_HEIGHTS: u64 = 100;
/// Blocks of the block tree. A synchronizing node downloads up to 1,024 blocks before it validates
/// them.
pub const TREE_BLOCKS: usize = 1_280;
/// Recent payments that are kept at least: more than a screen shows, and those of a few blocks in a
/// demo.
pub const PAYMENTS: usize = 256;
/// The latest payments, which a single node keeps besides those, however many of its own it has.
pub(super) const LATEST_PAYMENTS: u64 = 64;
/// Events that say who has paid a single node.
pub(super) const INCOME_ROWS: usize = 8;
/// A payment that follows another from the same payer within this time shares its event.
pub(super) const INCOME_GAP: Duration = Duration::from_secs(30);
/// Changes in the life of a payment.
pub const PAYMENT_STEPS: usize = 16;
/// Recent reorgs.
pub const REORGS: usize = 64;
/// Nodes that switch later than this after the others are a reorg of their own.
pub const REORG_GAP: Duration = Duration::from_secs(30);
/// The last warnings of each node.
pub const WARNINGS: usize = 4;
/// Bans of each node.
pub const BANS: usize = 256;
/// Counters of peer discovery of each node.
pub const COUNTERS: usize = 64;
/// Message kinds. No protocol has as many.
pub const KINDS: usize = 256;
/// A node this many blocks behind is lagging. One block behind is normal while a block travels.
pub const LAG_BLOCKS: u64 = 2;
/// Time after which such a node is shown as lagging.
pub const LAG_GRACE: Duration = Duration::from_secs(3);
/// The same for a peer, which reports its height with each pong.
pub(super) const PEER_LAG_GRACE: Duration = Duration::from_secs(10);
/// Gaining this many blocks at once takes a download, whose messages must not be mistaken for a
/// flood.
pub(super) const DOWNLOAD_BLOCKS: u64 = 100;
/// Interval at which states that depend on the time are updated.
pub const TICK: Duration = Duration::from_millis(250);
/// Updates made up for after a gap: ten minutes. An event far in the future must not block the
/// state of the run.
pub const MAX_TICKS: u64 = 2_400;
/// Time constant for smoothing the rate of a synchronization.
pub const SYNC_SMOOTHING: Duration = Duration::from_secs(5);
/// The same for the rate behind the time left, which has to bridge the pauses for further headers.
pub(super) const ESTIMATE_SMOOTHING: Duration = Duration::from_secs(30);
/// The time left keeps to its rate until that is off by this factor.
pub(super) const ESTIMATE_TOLERANCE: f64 = 1.25;
/// The shortest and the longest time for which that rate must hold before the time left appears. In
/// between, it's this fraction of the time left, because a longer forecast needs more evidence.
pub(super) const ESTIMATE_EVIDENCE: (Duration, Duration) =
    (Duration::from_secs(3), Duration::from_secs(15));
pub(super) const ESTIMATE_REACH: u32 = 20;
/// The time left disappears while the current rate is this many times the one behind it. Pauses for
/// headers explain up to two.
pub(super) const ESTIMATE_OUTRUN: f64 = 3.0;
/// For how long the lag of a node is kept.
pub const LAG_HISTORY: Duration = Duration::from_secs(120);
/// Peers that are remembered for having sent headers in one synchronization.
pub(super) const HEADER_SOURCES: usize = 16;
/// Requests for blocks that are remembered: as many as a node has open.
pub(super) const PENDING_REQUESTS: usize = rumormill_node::proto::limits::BODY_WINDOW;
/// A synchronization has no speed and no ETA once nothing has arrived for the time that this many
/// blocks took before.
pub const SYNC_STALL_BLOCKS: f64 = 4.0;
/// The least such time: a late block is requested from another peer sooner.
pub const SYNC_STALL: Duration = Duration::from_secs(2);
/// That time also lasts this many of the last pauses between blocks, because a limited download
/// arrives in batches.
pub(super) const SYNC_STALL_PAUSES: u32 = 2;
/// Time without progress after which a download is reported as stalled.
pub(super) const STALLED: Duration = Duration::from_secs(10);
/// Minimum time between two measurements of the rate.
pub const SYNC_SAMPLE: Duration = Duration::from_millis(250);
/// Ranges of requested blocks, and of downloaded ones. Reports of nodes seldom have more than a few
/// dozen.
pub const DOWNLOAD_RANGES: usize = 1_024;
/// Blocks further below the target of a synchronization are history: they are counted, but not
/// listed.
pub const HISTORY_BLOCKS: u64 = 8;
/// Time without traffic statistics after which a node is shown without traffic.
pub const STATS_GAP: Duration = Duration::from_millis(2_500);
/// Real time over which the speed of a run is measured.
pub const SPEED_WINDOW: Duration = Duration::from_secs(3);
/// Minimum real time for that.
pub const MIN_SPEED_TIME: Duration = Duration::from_millis(500);
/// Lowest and highest speed of a replay, in percent of real time.
pub const SPEEDS: (u32, u32) = (10, 10_000);
/// Interval between lines about the progress of a synchronization.
pub const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// Names of peers that are not observed. Anyone can connect with any number of keys.
pub(super) const LEARNED_NAMES: usize = 1_024;
/// Former peers of a node that are listed.
pub const FORMER_PEERS: usize = 16;
/// Addresses that are listed beside them, because the node dials them in vain. They are often dead,
/// and must not displace real peers.
pub(super) const UNREACHED_PEERS: usize = 6;
/// Reasons for which the reputation of a peer is summed up. The node has fewer.
pub(super) const REPUTATION_REASONS: usize = 32;

/// Missing blocks from which on a node's balances count as old. A node that follows the chain lacks
/// one or two at times.
pub(super) const FAR_BEHIND: u64 = 6;
/// How many times the usual fee a user can offer without a warning.
pub(super) const EXCESSIVE_FEE_FACTOR: u64 = 10;

/// Rows of the sequence diagram, and bytes of their data: most of a minute of a small cluster. Each
/// kept snapshot can have other ones.
pub(super) const SEQUENCE_ROWS: usize = 2_048;
pub(super) const SEQUENCE_BYTES: usize = 256 << 10;
/// Beginnings and ends of faults that are kept from before those rows, to be shown with a failure.
pub(super) const SEQUENCE_FAULTS: usize = 1_000;
/// Reports of protocols that are kept beside those rows.
pub(super) const SEQUENCE_REPORTS: usize = 200;
/// Names of protocols, and of their values. Recordings can contain anything.
pub(super) const SEQUENCE_NAMES: usize = 64;
/// The time from which on the arrival of a message gets a row of its own, because it is no longer
/// close to that of its start.
pub(super) const LATE_MESSAGE: Duration = Duration::from_secs(1);
/// Failures of a run. It has a few of protocols, and one for each expectation.
pub(super) const FAILURES: usize = 64;

/// Lines of a conversation that a dashboard keeps while the user looks at it: what a node keeps of
/// five connections.
pub const CONVERSATION_LINES: usize = 1_500;
/// Conversations of a stage that a run keeps, the latest ones.
pub const CONVERSATIONS: usize = 16;

/// Time for which a node's broken connections are remembered.
pub(super) const BREAKS_WINDOW: Duration = Duration::from_secs(300);
/// Those of each node: several for each of its peers.
pub(super) const BREAKS: usize = 64;
/// A watched node reports every second, and its watcher gives up on it after 3.5 s. A longer gap
/// means that the watcher itself was away.
pub(super) const REPORT_GAP: Duration = Duration::from_secs(5);
