//! Limits of the state of a run, each with its unit and reason.

use std::time::Duration;

/// The capacity of an [`EventQueue`](super::EventQueue): one second of events from a thousand busy
/// nodes, which is a few MiB.
pub(crate) const QUEUE_EVENTS: usize = 16_384;
/// The fraction of a queue that is closed to low-priority events: one slot in this many.
pub(crate) const QUEUE_RESERVE: usize = 4;
/// The capacity, in items, below which the buffer of a drained queue isn't shrunk.
pub(crate) const BUFFER_CAPACITY: usize = 1_024;
/// The interval at which a producer that waits for room in a queue checks whether the run is
/// cancelled.
pub(crate) const ROOM_POLL: Duration = Duration::from_millis(50);
/// The maximum number of observed nodes. It is far above any cluster, and keeps an invalid index
/// from exhausting the memory.
pub const NODES: usize = 65_536;
/// The maximum entries in the feed of relayed messages, for each group: blocks and rare events,
/// transactions, connections and addresses of peers, and published messages. The limits are
/// separate, so that frequent entries do not evict rare ones.
pub const RELAYS: [usize; 4] = [128, 96, 64, 96];
/// The most chat messages that are kept among the published messages. Other messages don't evict
/// them.
pub(super) const RUMORS: usize = 2 * RUMORS_OF_SENDER + 8;
/// The most chat messages that are kept from one sender. The limit keeps a flood from evicting
/// other senders' messages, and is high enough for all the messages that a returning peer offers at
/// once.
pub(super) const RUMORS_OF_SENDER: usize = rumormill_node::proto::chat::OFFERED;
/// The most nodes in the displayed path of a relayed message. Longer paths lose their beginning.
pub(crate) const MAX_PATH: usize = 64;
/// The most hops that are recorded for a transaction. The first ones are kept.
pub(crate) const MAX_HOPS: usize = 256;

/// The most hops that are recorded for a block or a published message. It is higher than for
/// transactions, because the dashboard shows how they spread.
pub const BLOCK_HOPS: usize = 1_000;
/// The most scenes of a preset's story that are kept.
pub const MOMENTS: usize = 1_000;
/// The most log lines that are kept at the info level. Warnings and errors have a separate limit of
/// the same size, and so do lines about the payments of users.
pub(crate) const LOG_LINES: usize = 600;
/// The most watched nodes that each add room for another [`LOG_LINES`] info lines.
pub(super) const LOGGED_NODES: usize = 16;
/// The number of a node's last log lines that are set aside when it stops: about a screen.
pub const LAST_LINES: usize = 40;
/// The most log lines that are set aside for all stopped nodes together. They are only evicted by
/// the lines of nodes that stop later.
pub(super) const LAST_LINES_OF_ALL: usize = 32 * LAST_LINES;
/// The most networks that a watcher tells apart. The nodes of further ones are shown with the
/// first.
pub(super) const NETWORKS: usize = 16;
/// The most log lines that are kept at the debug and trace levels.
pub(crate) const DEBUG_LOG_LINES: usize = 400;
/// The number of seconds over which all traffic rates are averaged.
pub(crate) const RATE_SECONDS: usize = 5;
/// The shortest interval after which a reading of the traffic counters ends the current one-second
/// sample. A reading that comes sooner is only added to that sample.
pub(super) const EARLY_READING: Duration = Duration::from_millis(900);
/// The number of traffic samples that are kept, at one a second.
pub(crate) const TRAFFIC_SAMPLES: usize = 120;
/// The number of traffic samples that are kept for each peer, one for every [`RATE_SECONDS`]: a
/// minute.
pub(super) const PEER_TRAFFIC_SAMPLES: usize = 12;
/// The most rows in the list of recent events: for events about connections, and for all others.
/// The limits are separate, so that flapping peers do not evict a ban.
pub(super) const RECENT_EVENTS: [usize; 2] = [48, 96];
/// The most starts and ends of faults that the list of events keeps.
pub(super) const ACTIONS: usize = 96;
/// The number of latest incidents of a cluster or class that the dashboard groups under their
/// causes. Earlier incidents only have their repeats merged.
pub(super) const GROUPED_REPORTS: usize = 512;
/// The most entries in a node's journal about its starts, stops and interruptions.
pub(super) const JOURNAL_RUNS: usize = 48;
/// The most entries in a node's journal about its connections.
pub(super) const JOURNAL_CONNECTIONS: usize = 48;
/// The most entries in a node's journal that are about neither its starts, stops and interruptions
/// nor its connections.
pub(super) const JOURNAL_OTHERS: usize = 64;
/// How much two timestamps of the same moment can differ, because the clock of a watched node is
/// measured afresh each time.
pub(super) const CLOCK_TOLERANCE: Duration = Duration::from_secs(2);
/// The longest time that a watcher takes to notice a node's outage.
pub(super) const NOTICED_WITHIN: Duration = Duration::from_secs(10);
/// The most transfers that the blocks in a node's history for a watcher can list: about a megabyte
/// as JSON. The transfers of older blocks are left out.
pub(super) const HISTORY_TRANSFERS: usize = 4_096;
/// The most bytes of log text in the history that a node sends to a watcher. A protocol can log
/// lines of any length; the newest ones that fit are kept.
pub(super) const HISTORY_LOG_BYTES: usize = 512 << 10;
/// The maximum size in bytes of a node's history as JSON, which is several times that of a busy
/// node. If it is larger, the watcher starts from the present.
pub(super) const HISTORY_BYTES: usize = 8 << 20;
/// The time within which similar incidents count as simultaneous, and are listed as one event:
/// links that open or close, or several nodes doing the same.
pub(super) const SAME_MOMENT: Duration = Duration::from_secs(3);
/// The time within which a repeat of an incident is counted in the same event. After a longer
/// pause, it is listed as a new one.
pub(super) const REPEAT_GAP: Duration = Duration::from_secs(30 * 60);
/// How long a peer's other connection has to become ready after one was closed as a duplicate:
/// enough for a handshake on a slow, lossy link.
pub(super) const HANDOVER: Duration = Duration::from_secs(5);
/// The longest downtime that counts as an immediate restart of a node. On sockets, a restart takes
/// some milliseconds.
pub(super) const RESTART_GAP: Duration = Duration::from_millis(500);
/// The time within which all peers of a frozen node give up on it.
pub(super) const SAME_LOSS: Duration = Duration::from_secs(15);
/// The time within which the penalties of one peer are listed as one event, and so are its bans.
pub(super) const SAME_MISBEHAVIOR: Duration = Duration::from_secs(60);
/// The number of round-trip times that are kept for each peer.
pub(crate) const RTT_SAMPLES: usize = 32;
/// Time over which packet loss is measured: long enough for dozens of packets of a quiet link.
pub(crate) const LOSS_WINDOW: Duration = Duration::from_secs(30);
/// The most samples in the window over which packet loss is measured. They arrive once a second;
/// more frequent ones are combined.
pub(crate) const LOSS_SAMPLES: usize = 32;
/// The most changes that are kept in the history of a peer's reputation.
pub(crate) const REPUTATION_CHANGES: usize = 16;
/// The window within which a peer's losses of reputation are added up.
pub(super) const REPUTATION_WINDOW: Duration = Duration::from_secs(60);
/// The most sums of a peer's recent penalties that are kept beyond its listed history. There is one
/// for each second and reason.
pub(super) const PENALTY_SUMS: usize = 1_024;
/// The most bans or reversed payments that are still counted after a full list has evicted them:
/// twice the bans that a node keeps.
pub(super) const UNLISTED: usize = 2 * rumormill_node::proto::limits::BANS;
/// The number of disconnected peers of each node whose reputation is remembered.
pub(crate) const REMEMBERED_PEERS: usize = 16;
/// The number of blocks of each node's main chain that a snapshot lists.
pub(crate) const MAIN_BLOCKS: usize = 32;
/// The number of recent blocks of each node that are kept to derive its main chain.
pub(crate) const NODE_BLOCKS: usize = 96;
/// The number of heights that the block tree keeps, counted down from the highest tip.
pub(crate) const TREE_HEIGHTS: u64 = 100;
/// The most blocks in the block tree. A synchronizing node downloads up to 1,024 blocks before it
/// validates them.
pub(crate) const TREE_BLOCKS: usize = 1_280;
/// The minimum number of recent payments that are kept. It is more than a screen shows, and covers
/// a few blocks in a demo.
pub(crate) const PAYMENTS: usize = 256;
/// The number of latest payments that a single node always keeps, however many of its own it has.
pub(super) const LATEST_PAYMENTS: u64 = 64;
/// The most entries about incoming payments that the list of events has in a run of a single node.
pub(super) const INCOME_ROWS: usize = 8;
/// The time within which payments from the same payer are listed as one event.
pub(super) const INCOME_GAP: Duration = Duration::from_secs(30);
/// The most status changes that are kept for a payment.
pub(crate) const PAYMENT_STEPS: usize = 16;
/// The number of recent reorgs that are kept.
pub(crate) const REORGS: usize = 64;
/// The time within which nodes that switch between the same branches count as one reorg.
pub(crate) const REORG_GAP: Duration = Duration::from_secs(30);
/// The number of recent warnings that are kept for each node.
pub(crate) const WARNINGS: usize = 4;
/// The most bans that are listed for each node.
pub(crate) const BANS: usize = 256;
/// The most peer discovery counters that are kept for each node.
pub(crate) const COUNTERS: usize = 64;
/// The most message kinds that are counted. No protocol has as many.
pub(crate) const KINDS: usize = 256;
/// The number of blocks that a node must be behind to count as lagging. One block behind is normal
/// while a block propagates.
pub const LAG_BLOCKS: u64 = 2;
/// How long a node must be behind before it is shown as lagging.
pub(crate) const LAG_GRACE: Duration = Duration::from_secs(3);
/// How long a peer must lack a block before it is shown as behind. A peer only reports its height
/// with each pong.
pub(super) const PEER_LAG_GRACE: Duration = Duration::from_secs(10);
/// The number of blocks gained at once that indicates a download, whose messages must not be
/// mistaken for a flood.
pub(super) const DOWNLOAD_BLOCKS: u64 = 100;
/// Interval at which states that depend on the time are updated.
pub(crate) const TICK: Duration = Duration::from_millis(250);
/// The most missed ticks that are caught up after a gap: ten minutes' worth. An event far in the
/// future must not block the state of the run.
pub(crate) const MAX_TICKS: u64 = 2_400;
/// Time constant for smoothing the rate of a synchronization.
pub(crate) const SYNC_SMOOTHING: Duration = Duration::from_secs(5);
/// Time constant for smoothing the rate from which a sync's time left is estimated. It has to
/// bridge the pauses for further headers.
pub(super) const ESTIMATE_SMOOTHING: Duration = Duration::from_secs(30);
/// The factor by which the average sync rate must change before the estimate of the time left
/// adopts it.
pub(super) const ESTIMATE_TOLERANCE: f64 = 1.25;
/// The lower and upper bounds on how long the sync rate must be steady before the time left is
/// shown.
pub(super) const ESTIMATE_EVIDENCE: (Duration, Duration) =
    (Duration::from_secs(3), Duration::from_secs(15));
/// The divisor that determines how long the sync rate must be steady before the time left is shown:
/// for the estimated time left divided by this, clamped to [`ESTIMATE_EVIDENCE`]. A longer forecast
/// needs more evidence.
pub(super) const ESTIMATE_REACH: u32 = 20;
/// The factor by which the current sync rate must exceed the one used for the time left before that
/// estimate is hidden. Pauses for headers explain a factor of up to two.
pub(super) const ESTIMATE_OUTRUN: f64 = 3.0;
/// How far back the history of a node's lag goes.
pub const LAG_HISTORY: Duration = Duration::from_secs(120);
/// The most peers that are remembered as sources of headers in one synchronization.
pub(super) const HEADER_SOURCES: usize = 16;
/// The most pending block requests that are remembered: as many as a node has open.
pub(super) const PENDING_REQUESTS: usize = rumormill_node::proto::limits::BODY_WINDOW;
/// The number of blocks that must be overdue, at the previous rate, before a synchronization's
/// speed and ETA are hidden.
pub(crate) const SYNC_STALL_BLOCKS: f64 = 4.0;
/// The shortest time without a block after which a synchronization's speed and ETA are hidden. A
/// late block is requested from another peer sooner.
pub(crate) const SYNC_STALL: Duration = Duration::from_secs(2);
/// How many times the last pause between blocks must pass before a synchronization's speed is
/// hidden, because a rate-limited download arrives in batches.
pub(super) const SYNC_STALL_PAUSES: u32 = 2;
/// Time without progress after which a download is reported as stalled.
pub(super) const STALLED: Duration = Duration::from_secs(10);
/// The minimum time between two measurements of a synchronization's speed.
pub(crate) const SYNC_SAMPLE: Duration = Duration::from_millis(250);
/// The most ranges of requested blocks that are kept, and likewise of downloaded ones. Reports of
/// nodes seldom have more than a few dozen.
pub(crate) const DOWNLOAD_RANGES: usize = 1_024;
/// The distance below a synchronization's target beyond which blocks count as old history, which is
/// counted but not listed.
pub const HISTORY_BLOCKS: u64 = 8;
/// Time without traffic statistics after which a node is shown without traffic.
pub(crate) const STATS_GAP: Duration = Duration::from_millis(2_500);
/// Real time over which the speed of a run is measured.
pub(crate) const SPEED_WINDOW: Duration = Duration::from_secs(3);
/// The minimum real time over which the speed of a run must be measured.
pub(crate) const MIN_SPEED_TIME: Duration = Duration::from_millis(500);
/// Lowest and highest speed of a replay, in percent of real time.
pub const SPEEDS: (u32, u32) = (10, 10_000);
/// Interval between lines about the progress of a synchronization.
pub(crate) const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// The most names that are remembered for peers that are not observed. Anyone can connect with any
/// number of keys.
pub(super) const LEARNED_NAMES: usize = 1_024;
/// The most former peers that are listed for a node.
pub const FORMER_PEERS: usize = 16;
/// The most unreachable addresses that are listed beside a node's former peers. They are often
/// dead, and must not evict real peers.
pub(super) const UNREACHED_PEERS: usize = 6;
/// The most distinct reasons by which a peer's reputation is broken down. The node has fewer.
pub(super) const REPUTATION_REASONS: usize = 32;

/// The number of missing blocks at which a node's balances count as stale. A node that follows the
/// chain lacks one or two at times.
pub(super) const FAR_BEHIND: u64 = 6;
/// The multiple of the usual fee that a user can offer without a warning.
pub(super) const EXCESSIVE_FEE_FACTOR: u64 = 10;

/// The most rows of the sequence diagram that are kept: most of a minute of a small cluster. Each
/// snapshot that is kept can hold a different set of rows.
pub(super) const SEQUENCE_ROWS: usize = 2_048;
/// The most bytes of text and data in the rows of the sequence diagram.
pub(super) const SEQUENCE_BYTES: usize = 256 << 10;
/// The most starts and ends of faults that are kept from before the sequence diagram's first row,
/// to be shown with a failure.
pub(super) const SEQUENCE_FAULTS: usize = 1_000;
/// The most reports of protocols that are kept beside the rows of the sequence diagram.
pub(super) const SEQUENCE_REPORTS: usize = 200;
/// The most names of custom protocols that the sequence diagram keeps, and likewise the most names
/// of their values. The limit is needed because a recording can contain anything.
pub(super) const SEQUENCE_NAMES: usize = 64;
/// The delay at which a message's arrival gets a row of its own in the sequence diagram, because it
/// is no longer close to the row in which it was sent.
pub(super) const LATE_MESSAGE: Duration = Duration::from_secs(1);
/// The most failures that are kept for a run. A run can have a few failures of custom protocols,
/// and one for each expectation.
pub(super) const FAILURES: usize = 64;

/// The most lines of a captured conversation that a dashboard keeps while the user looks at it.
/// That is as many as a node keeps for five connections.
pub(crate) const CONVERSATION_LINES: usize = 1_500;
/// The most captured conversations that a run keeps for a demo or lesson. The latest ones stay.
pub(crate) const CONVERSATIONS: usize = 16;

/// Time for which a node's broken connections are remembered.
pub(super) const BREAKS_WINDOW: Duration = Duration::from_secs(300);
/// The most broken connections that are remembered for each node: several for each of its peers.
pub(super) const BREAKS: usize = 64;
/// The gap between a watched node's reports at which its information counts as stale. A node
/// reports every second, and its watcher gives up on it after 3.5 s, so a longer gap means that the
/// watcher itself was asleep or frozen.
pub(super) const REPORT_GAP: Duration = Duration::from_secs(5);
