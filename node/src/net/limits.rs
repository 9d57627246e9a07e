//! Limits of the TCP driver, each with its reason.

use crate::chain::Transaction;
use crate::proto::limits::TRANSACTIONS_CHECKING;
use crate::util::Rate;
use std::time::Duration;

/// Default timeout of a connection attempt on loopback, where a live peer answers at once.
pub(super) const LOOPBACK_CONNECT: Duration = Duration::from_secs(1);
/// Timeout of a transport's whole handshake: three messages over the slowest link in use. A longer
/// `Timing::handshake` replaces it.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest HTTP request of a peer that opens a WebSocket. Browsers send about 500 bytes, and
/// cookies for the same host.
pub(crate) const UPGRADE_REQUEST: u64 = 16 << 10;
/// The slowest transfer rate that a peer may have, in bytes per second. It extends
/// [`crate::proto::Timing::frame`] for large incoming frames and [`crate::proto::Timing::stalled`]
/// for peers that receive a large frame while urgent messages wait.
pub(crate) const MIN_RATE: u64 = 8 << 10;
/// Timeout of a graceful close, from the flush to the peer's end of stream.
pub(crate) const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the state machine may take to close a connection after a malformed frame.
pub(crate) const MALFORMED_TIMEOUT: Duration = Duration::from_secs(5);

/// The bytes that all outboxes of a node may hold together before each has to keep to its
/// [share](crate::proto::limits::OUTBOX_SHARE). More than one outbox holds, so that neither a
/// single slow peer nor a burst of gossip to all peers reaches it.
#[cfg(feature = "tcp")]
pub(super) const ALL_OUTBOXES_BYTES: usize = crate::proto::limits::OUTBOX_BYTES + (4 << 20);

/// How long a shutdown waits for blocks in validation: the time of the largest block on a busy
/// machine. Part of [`STATE_SHUTDOWN`].
pub(crate) const VALIDATION_SHUTDOWN: Duration = Duration::from_millis(400);
/// How long the state machine may take to shut down.
pub(crate) const STATE_SHUTDOWN: Duration = Duration::from_millis(1_500);
/// How long connections may take to close during a shutdown, after the state machine has had its
/// time.
pub(crate) const CONNECTION_SHUTDOWN: Duration = Duration::from_millis(1_500);
/// How long the store may take to commit its queue during a shutdown, after the connections have
/// closed.
pub(crate) const STORE_SHUTDOWN: Duration = Duration::from_millis(1_900);
/// How long the store may take to commit its queue during a shutdown that follows a start from a
/// snapshot. One commit then stores the headers of the whole chain. `rumormill stop` waits a
/// minute.
#[cfg(feature = "tcp")]
pub(super) const SNAPSHOT_SHUTDOWN: Duration = Duration::from_secs(50);

/// Longest ciphertext of a record, in bytes: its length has 16 bits (Noise specification, section
/// 3).
pub(crate) const MAX_RECORD: usize = 65_535;
/// Bytes of a record's length prefix.
pub(crate) const RECORD_HEADER: usize = 2;
/// Bytes of a record's authentication tag.
pub(crate) const RECORD_TAG: usize = 16;
/// Longest plaintext of a record, in bytes.
pub const MAX_RECORD_PLAIN: usize = MAX_RECORD - RECORD_TAG;

/// Maximum number of bytes of one side's TLS handshake: a hello and a certificate take about 1,000.
pub(crate) const MAX_TLS_HANDSHAKE: usize = 8 << 10;
/// Largest certificate, in bytes: a node's has about 500.
pub(crate) const MAX_CERTIFICATE: usize = 2 << 10;
/// Maximum number of consecutive TLS records without content, such as tickets and key updates.
pub(crate) const MAX_EMPTY_TLS_RECORDS: usize = 16;
/// How long a refused connection is read from, so that the refusal arrives.
pub(crate) const REFUSAL_DRAIN_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum number of bytes that are read from a refused connection before it is closed.
pub(crate) const REFUSAL_DRAIN_BYTES: u64 = 4 << 10;
/// Bytes read from a connection before it is refused because the node is full: the first message of
/// any transport fits.
pub(crate) const FULL_REFUSAL_READ: usize = 512;

/// The most bytes of frames that share a record: about a packet. A record can only be decrypted
/// whole, so on a slow line, a longer one would make its first frame wait for its last.
pub(crate) const SHARED_RECORD: usize = 1_400;
/// The most unsent bytes that the system's send buffer may hold, in addition to those in transit.
/// Urgent messages and gossip can't overtake them.
pub(crate) const MAX_UNSENT: u32 = 16 << 10;
/// How long a write may take before the next one is smaller, so that little waits behind it.
pub(crate) const SLOW_WRITE: Duration = Duration::from_millis(20);

/// The most bytes gathered for one write to a socket. Loopback TCP moves 7 GB/s in writes of
/// 256 KiB, but 0.2 GB/s in writes of 1 KiB.
pub const WRITE_BATCH: usize = 256 << 10;
/// Smallest read buffer: the memory of an idle connection.
pub(crate) const MIN_READ: usize = 4 << 10;
/// Largest read buffer. The buffer doubles while reads fill it, and shrinks again.
pub(crate) const MAX_READ: usize = 256 << 10;

/// Maximum number of frames in transit over one direction of a link with conditions: as many as an
/// outbox holds.
pub(crate) const TRANSIT_FRAMES: usize = 1_000;
/// Maximum number of bytes in transit over one direction of a link with conditions, as many as an
/// outbox holds. The last frame may exceed it.
pub(crate) const TRANSIT_BYTES: usize = 8 << 20;
/// How long before a simulated link is free it already accepts the next frame. Timers tick in
/// milliseconds, and a link that waits for one loses bandwidth.
pub(crate) const TRANSIT_AHEAD: Duration = Duration::from_millis(5);
/// How much longer a connection waits for a bandwidth-limited uplink if another connection has
/// waited longer. It is two timer ticks, and less than the gap between priorities, which is an
/// eighth of [`SEND_BURST`](crate::proto::limits::SEND_BURST).
pub(super) const TURN_DELAY: Duration = Duration::from_millis(2);
/// The longest duration for which a timer is set. Tasks that wait longer set it again.
pub(crate) const MAX_TIMER: Duration = Duration::from_secs(3_600);
/// Time between two bytes of a node with slow writes: slow enough for any deadline, fast enough to
/// look like a working connection.
pub(crate) const SLOW_WRITE_INTERVAL: Duration = Duration::from_secs(1);

/// The capacity of the inbox: the total weight in bytes of the received inputs that the node task
/// has not handled yet. The largest frame fits; connections stop reading beyond it.
pub(crate) const INBOX_WEIGHT: usize = 16 << 20;
/// One connection's share of the inbox, in bytes: about 30 of the largest announcements. A larger
/// frame takes the whole share.
pub(crate) const INBOX_SHARE: usize = 1 << 20;
/// The inbox space that each input takes in addition to its bytes, which bounds the number of
/// queued small messages to 16,384.
pub(crate) const INPUT_WEIGHT: usize = 1 << 10;
/// Maximum number of inputs handled before the clock is read again.
pub(crate) const INPUT_BATCH: usize = 256;
/// The number of transactions awaiting signature checks at which the node stops reading from peers:
/// about 0.15 s of work for one thread.
///
/// The last batch of inputs can add a connection's whole share of the inbox. The sum stays below
/// [`TRANSACTIONS_CHECKING`], so that one peer's flood can't make the node drop the transactions of
/// others.
pub(crate) const PENDING_CHECKS: usize = 10_000;
const _: () = assert!(PENDING_CHECKS + INBOX_SHARE / Transaction::SIZE < TRANSACTIONS_CHECKING);

/// The maximum number of inbound connections with an incomplete handshake, which bounds their
/// memory and time. It leaves room for a class of 150 students who join at once.
pub const PENDING_INBOUND: usize = 256;
/// The rate at which a node without a free slot still accepts connections, to refer them to other
/// nodes. It allows for a class of 150 students who join at once, while a flood costs only 2 % of a
/// core.
pub const REFERRALS: Rate = Rate { burst: 128, count: 32, per: Duration::from_secs(1) };
/// How long a pending connection is safe from eviction: two and a half round trips of 200 ms, the
/// duration of a handshake.
pub(crate) const PENDING_GRACE: Duration = Duration::from_millis(500);
/// Maximum number of concurrent dials.
pub const PENDING_DIALS: usize = 64;
/// Timeout of a DNS lookup. The system asks the next name server after 5 s, so this is enough if
/// two of three do not answer.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum number of concurrent DNS lookups in a process.
pub(crate) const CONCURRENT_LOOKUPS: usize = 4;
/// Most DNS lookups that a node waits for.
pub(crate) const PENDING_LOOKUPS: usize = 64;
/// Maximum number of addresses taken from a DNS response: as many as fill 1,232 bytes, and more
/// than a node dials.
pub(crate) const LOOKUP_ADDRESSES: usize = 64;

/// Timeout of the search for a gateway. Gateways may wait 3 s before they answer, and describe
/// themselves afterwards.
#[cfg(feature = "upnp")]
pub(crate) const GATEWAY_SEARCH: Duration = Duration::from_secs(10);
/// Timeout of one request to a gateway.
#[cfg(feature = "upnp")]
pub(crate) const GATEWAY_REQUEST: Duration = Duration::from_secs(5);
/// Timeout for mapping any free port, which takes up to twenty requests.
#[cfg(feature = "upnp")]
pub(crate) const MAP_ANY_PORT: Duration = Duration::from_secs(20);
/// Lease of a port mapping, which limits how long it outlives a killed node. It is renewed after
/// half of it.
#[cfg(feature = "upnp")]
pub(crate) const MAPPING_LEASE: Duration = Duration::from_secs(3_600);
/// Shortest and longest pause before a failed mapping is tried again.
#[cfg(feature = "upnp")]
pub(crate) const MAPPING_RETRY: (Duration, Duration) =
    (Duration::from_secs(30), Duration::from_secs(600));
/// Timeout for removing a port mapping at shutdown.
pub(crate) const UNMAP_TIMEOUT: Duration = Duration::from_secs(1);

/// Shortest and longest pause after accepting a connection failed, for example without free file
/// descriptors.
pub(crate) const ACCEPT_RETRY: (Duration, Duration) =
    (Duration::from_millis(50), Duration::from_secs(1));
/// How long the listener must go without an accept error before it counts as recovered. Any host
/// can cause such errors again and again.
pub const ACCEPT_RECOVERY: Duration = Duration::from_secs(60);

/// Maximum number of block verdicts kept for other nodes of the process.
pub(crate) const VERDICTS: usize = 256;
/// Maximum number of transactions in the blocks whose verdicts are cached: about 8 MiB, and as much
/// again for the states.
pub(crate) const VERDICT_TRANSACTIONS: usize = 50_000;
/// The smallest batch of signatures that is worth a thread of its own. It takes a millisecond to
/// verify.
pub(crate) const LEAST_BATCH: usize = 64;
/// Maximum number of valid signatures that are cached: about 7 MiB.
pub(crate) const SIGNATURES: usize = 32_768;

/// Maximum number of requests that the store thread puts into one commit, so that a continuous flow
/// does not delay the commit.
pub(crate) const STORE_BATCH: usize = 4_096;

/// The number of events by which a reader of [`Events`](super::Events) may fall behind.
pub const EVENT_BUFFER: usize = 1_024;

/// How far the system clock may differ from the node's before the node follows: more than a time
/// service corrects in one step, less than the 120 s after which a header is from the future.
pub(crate) const CLOCK_TOLERANCE: Duration = Duration::from_secs(1);
/// How often a node compares its clock with the system's.
pub(crate) const CLOCK_CHECK: Duration = Duration::from_secs(1);

/// The niceness that is added to mining threads, so that on a busy processor they get a tenth of
/// the time that other threads get.
#[cfg(target_os = "linux")]
pub(crate) const MINING_NICENESS: i32 = 10;
/// Shortest and longest time that the miner sleeps between two slices of work.
pub(crate) const MINING_SLICE: (Duration, Duration) =
    (Duration::from_millis(5), Duration::from_millis(50));
/// Maximum number of tries before the miner looks for a new job: about 10 ms.
pub(crate) const MINING_STRIDE: u64 = 16_384;
/// How often the miner updates the timestamp of the header that it is mining.
pub(crate) const MINING_TIME: Duration = Duration::from_secs(1);

// A port mapping is removed while the state machine shuts down.
const _: () = assert!(
    VALIDATION_SHUTDOWN.as_millis() + UNMAP_TIMEOUT.as_millis() < STATE_SHUTDOWN.as_millis()
);
// `Node::stop` takes at most 5 s, unless it waits for a snapshot.
const _: () = assert!(
    STATE_SHUTDOWN.as_millis() + CONNECTION_SHUTDOWN.as_millis() + STORE_SHUTDOWN.as_millis()
        < 5_000
);

/// The flow-control window of one direction of a QUIC connection, in bytes: enough for 10 MiB/s
/// with a round trip of 100 ms.
pub(crate) const QUIC_WINDOW: u32 = 1 << 20;

/// Bytes of a QUIC connection id, all of them random: among 10,000 connections, a new one collides
/// with a chance of 1 in 10^15.
#[cfg(feature = "quic")]
pub(super) const QUIC_CONNECTION_ID: usize = 8;

/// Interval between packets on an idle QUIC connection. Many routers forget a UDP flow after 30 s.
pub(crate) const QUIC_KEEP_ALIVE: Duration = Duration::from_secs(15);

/// The lifetime of a QUIC retry token, which proves a dialer's address. In a burst of dials,
/// packets are dropped and repeated after growing pauses, so it must last longer than any handshake
/// may take.
pub(crate) const QUIC_ADDRESS_PROOF: Duration = Duration::from_secs(300);

/// How long a node that stops waits for its last QUIC packets to be sent.
pub(crate) const QUIC_CLOSE: Duration = Duration::from_millis(100);

/// How many ports a node with QUIC tries if it may listen on any. The one that the system chooses
/// for TCP may already be in use for UDP.
pub(crate) const QUIC_PORT_TRIES: usize = 8;

#[doc(hidden)]
pub use crate::chain::limits::{BODIES_AT_START, MAX_MEMORY_PLOT};

/// How many bytes of an incomplete record or frame must arrive before the node is told about the
/// progress: less than a full packet.
#[cfg(feature = "tcp")]
pub(crate) const REPORTED_PART: usize = 1 << 10;
