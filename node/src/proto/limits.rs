//! Limits and intervals of the state machine, each with its unit and reason. A few are only the
//! defaults of [`Limits`](super::Limits).

use super::Mining;
use crate::wire::limits::MAX_PAYLOAD;
use std::time::Duration;

/// The maximum number of messages queued for one peer.
pub const OUTBOX_MESSAGES: usize = 1_000;
/// The maximum number of bytes queued for one peer. A message above 12 MiB counts as 12 MiB, so
/// that the largest block fits.
pub const OUTBOX_BYTES: usize = 16 << 20;
/// The bytes that an outbox may always hold besides blocks, however full the others are: a full
/// list of headers, and the transactions of a compact block.
pub(crate) const OUTBOX_SHARE: usize = 512 << 10;
/// The size in bytes up to which a message is queued even beyond [`OUTBOX_SHARE`], so that pings
/// and requests for blocks get through. [`OUTBOX_MESSAGES`] limits these messages.
pub(crate) const TINY_MESSAGE: usize = 256;
/// The bytes of requested blocks that may wait in all outboxes together before each peer has to
/// keep to [`BLOCKS_SHARE`]. The driver's limit on all outboxes leaves room for other messages.
pub(super) const ALL_QUEUED_BLOCKS: usize = 8 << 20;
/// The bytes of requested blocks that may always wait in an outbox, or one block if it is larger:
/// enough for a write to the socket.
pub(super) const BLOCKS_SHARE: usize = 256 << 10;
/// The age at which queued messages that aren't urgent are dropped, when another one is queued. By
/// then, requests for them have timed out.
pub const OUTBOX_AGE: Duration = LONGEST_ANSWER_TIMEOUT;
/// The chunk size in bytes on a link with limited bandwidth. Such a chunk takes 2 s over the
/// slowest acceptable connection.
pub(crate) const SMALL_CHUNK: usize = 16 << 10;
/// The burst allowance of a bandwidth limit: a node may send this much time's worth of bytes at
/// once. It is long enough for timers with a resolution of a millisecond.
pub(crate) const SEND_BURST: Duration = Duration::from_micros(31_250);

/// How much data gossip queues for a limited uplink, measured in sending time; it chooses the rest
/// later. This keeps the uplink busy between two of the driver's reports.
pub(super) const UPLINK_QUEUE: Duration = Duration::from_millis(15);
/// The queuing delay above which a link counts as congested. One retransmission usually fits.
pub(super) const LONGEST_QUEUE: Duration = Duration::from_millis(500);

/// How late a timer must fire for the node to conclude that its own process was paused. This is far
/// above scheduling delays on a loaded machine.
pub(crate) const OWN_PAUSE: Duration = Duration::from_secs(1);

/// The slowest acceptable connection, in bytes per second. A pong may take the time that such a
/// connection needs for what is sent before it.
pub(crate) const SLOWEST_CONNECTION: u64 = 8 * 1024;
/// The longest extension of a pong's timeout on a slow connection. Any slower connection counts as
/// dead.
pub(crate) const LONGEST_PONG: Duration = Duration::from_secs(60);
/// The longest time that receiving one message may take: that of the largest one over the slowest
/// acceptable connection.
pub(crate) const LONGEST_MESSAGE: Duration =
    Duration::from_secs(MAX_PAYLOAD as u64 / SLOWEST_CONNECTION);

/// The maximum number of lost peers that are remembered until they return or are replaced: more
/// than the default number of connections.
pub(crate) const LOST_PEERS: usize = 64;
/// This many peers must have sent something before a failed dial counts against an address, as in
/// Bitcoin Core.
pub(crate) const ONLINE_PEERS: usize = 2;
/// The divisor for the redial backoff of a long-dead address, which is dialed at most once in 1/N
/// of the time that it has been silent: after 10 minutes, every 20 s.
pub(crate) const DEAD_ADDRESS_SHARE: u32 = 32;
/// The maximum backoff between two dials of an unresponsive address. The rate limit on redials can
/// delay a dial further.
pub(crate) const DEAD_ADDRESS_PAUSE: Duration = Duration::from_secs(300);
/// The number of consecutive failures up to which an address is dialed again without counting
/// against the rate limit on redials.
pub(super) const FREE_REDIALS: u32 = 2;
/// The burst that the rate limit on redials allows: enough for a few peers that are away for
/// minutes.
pub(super) const REDIAL_BURST: u32 = 128;
/// The interval at which the rate limit on redials allows one more dial. At the lab profile's
/// backoff, redialing two dead addresses stays within that rate.
pub(super) const REDIAL_INTERVAL: Duration = Duration::from_secs(2);
/// How long a connection must last to reset the failure count of its address.
pub(crate) const HEALTHY_CONNECTION: Duration = Duration::from_secs(60);
/// The failure count that an evicted node assumes for its redial backoff, so that two nodes don't
/// evict each other in turn.
pub(crate) const EVICTED_BACK_OFF: u32 = 5;
/// How long an extra outbound peer has to earn a slot, unless its headers are on their way.
pub(super) const EXTRA_PEER_TRIAL: Duration = Duration::from_secs(10);
/// The number of extra connections that the user may request beyond the outbound slots.
pub(crate) const USER_CONNECTIONS: usize = 8;
/// The backoff for an address that led to another node with this node's key, or to a peer of such a
/// node. Until one of the two nodes gets a new key, every connection ends the same way.
pub(crate) const DUPLICATE_KEY_RETRY: Duration = Duration::from_secs(600);
/// The number of pong timeouts after which a peer that keeps refusing this node as a duplicate is
/// assumed to be connected to another node with the same key.
pub(crate) const DUPLICATE_KEY_PONGS: u32 = 3;
/// How long an existing connection may stay silent after a ping if its peer has opened a new one.
/// This is long enough for a lost packet to be retransmitted twice.
pub(super) const SIGN_OF_LIFE: Duration = Duration::from_secs(5);
/// A peer is reported as silent once it has sent nothing after a ping for this long, plus
/// [`SILENT_TRIPS`] round trips.
pub(super) const SILENCE: Duration = Duration::from_secs(1);
/// The number of round trips added to [`SILENCE`] before a peer is reported as silent: enough for a
/// lost packet in each direction.
pub(super) const SILENT_TRIPS: u32 = 3;
/// The longest delay before a node that was refused as a duplicate dials again. By then, a dead
/// earlier connection has been silent for longer than [`SIGN_OF_LIFE`].
pub(super) const DUPLICATE_REDIAL: Duration = Duration::from_secs(6);
/// The grace period after a connection to a peer has timed out. During it, the peer's refusing this
/// node as a duplicate isn't taken as a sign that another node has the same key.
pub(crate) const SLOW_PEER_REFUSALS: Duration = Duration::from_secs(60);
/// The maximum number of remembered peers that refuse this node as a duplicate.
pub(crate) const REFUSING_PEERS: usize = 64;
/// Limit of bans, for node ids and for IP addresses. Beyond it the oldest is dropped. One takes
/// about 150 bytes.
pub const BANS: usize = 20_000;
/// An IP address with more banned ids than this is banned itself.
pub(crate) const BANNED_IDS_PER_ADDRESS: usize = 5;
/// The divisor for eviction protection: each of five properties protects one in this many inbound
/// peers, or 4 of 32. Half of the rest are protected by their age, which leaves a few candidates.
pub(crate) const PROTECTED_SHARE: usize = 8;
/// A peer cannot be evicted for this long after connecting. It is the time for a handshake and, in
/// the lab profile, a few pings. A flood of connections replaces peers no faster than this.
pub(crate) const EVICTION_GRACE: Duration = Duration::from_secs(10);
/// Inbound slots are scarce when this percentage is taken: with 32 slots, from 29 on. Then idle
/// peers are disconnected.
pub(crate) const SCARCE_PERCENT: usize = 90;
/// The round-trip time up to which all peers count as equally near: that between two ends of a
/// continent.
pub(crate) const NEAR: Duration = Duration::from_millis(50);
/// Limit of addresses in the address book. One takes about 300 bytes, with its indexes.
pub(crate) const BOOK_ADDRESSES: usize = 10_000;
/// The largest address book that can be configured. Its file must still be read at the next start.
pub const MAX_BOOK_ADDRESSES: usize = 100_000;
/// The address book's capacity for addresses that have never answered; the rest is for tried ones.
/// The ratio is that of Bitcoin Core's tables.
pub(crate) const NEW_ADDRESSES: usize = 8_000;
/// The maximum number of untried addresses from one source in the address book: as many as one
/// answer contains.
pub(crate) const ADDRESSES_PER_SOURCE: usize = 1_000;
/// The number of earlier sources that are remembered for an address. The oldest stay, so that an
/// attacker with many networks can't replace an honest one.
pub(crate) const PREVIOUS_SOURCES: usize = 3;
/// The maximum number of address book entries in one subnet, a /24 or /48.
pub(crate) const ADDRESSES_PER_SUBNET: usize = 10;
/// Limit of addresses in one network group, a /16 or /32: a fortieth of the address book.
pub const ADDRESSES_PER_GROUP: usize = 256;
/// Limit of tried addresses in one network group.
pub(crate) const TRIED_PER_GROUP: usize = 64;
/// The maximum number of tried addresses that await a test before being replaced, like Bitcoin
/// Core's `ADDRMAN_SET_TRIED_COLLISION_SIZE`.
pub(crate) const TRIED_CHALLENGES: usize = 10;
/// Limit of remembered own addresses. A machine has few, but an attacker may claim many.
pub(crate) const OWN_ADDRESSES: usize = 64;
/// Limit of removed addresses whose back-off is remembered.
pub(crate) const DROPPED_ADDRESSES: usize = 1_000;
/// How long an address that has never answered may go unseen before it is removed as stale.
pub(crate) const STALE_NEW: Duration = Duration::from_secs(24 * 3_600);
/// How long an address that has answered before may go unseen before it is removed as stale.
pub(crate) const STALE_TRIED: Duration = Duration::from_secs(30 * 24 * 3_600);
/// The longest time until a node without anchors first saves its address book. If it were killed
/// before that, it would know only its initial peers, which may be gone by then.
pub(crate) const FIRST_ADDRESS_SAVE: Duration = Duration::from_secs(10);
/// The interval between sweeps that remove stale addresses from the address book.
pub(crate) const STALE_CHECK: Duration = Duration::from_secs(600);
/// The interval at which the address book is saved if only last-seen times have changed: far below
/// the time after which addresses are removed.
pub(crate) const DATES_SAVED: Duration = Duration::from_secs(3_600);
/// The smallest step by which an address's last-seen time is updated. Smaller changes are ignored.
pub(crate) const SEEN_STEP: Duration = Duration::from_secs(60);
/// The number of dial attempts after which an address must have [`LEAST_QUALITY`] to be kept.
pub(crate) const LEAST_ATTEMPTS: u16 = 5;
/// The minimum success rate for an address to be kept, per thousand dial attempts. Bootstrap
/// addresses and those that have answered are kept anyway.
pub(crate) const LEAST_QUALITY: u16 = 300;
/// The success rate, per thousand, assumed for an address that was never dialed: better than one
/// that failed, worse than one that mostly answers.
pub(crate) const UNTESTED_QUALITY: u16 = 500;
/// The number of dial attempts after which an address's counts of attempts and successes are
/// halved, so that recent attempts weigh more.
pub(crate) const ADDRESS_MEMORY: u16 = 32;
/// The maximum number of addresses examined when choosing one to dial.
pub(crate) const SELECT_DRAWS: usize = 256;
/// The maximum number of consecutive failures that each lower an address's chance of being chosen
/// for a dial.
pub(crate) const FAILURES_WEIGHED: u32 = 8;
/// The number of anchors, which are good peers that are saved and dialed first after a restart,
/// like Bitcoin Core's `MAX_BLOCK_RELAY_ONLY_ANCHORS`.
pub(crate) const ANCHORS: usize = 2;
/// The number of times that the interval between requests for a peer's addresses can double. Gossip
/// still announces new nodes meanwhile.
pub(super) const EXCHANGE_DOUBLINGS: u32 = 5;
/// The minimum number of addresses in a peer exchange answer, so that the nodes of a small network
/// find each other.
pub(crate) const PEERS_ANSWER_LEAST: usize = 20;
/// Percentage of the address book in an answer, as Bitcoin Core's `MAX_PCT_ADDR_TO_SEND`. One
/// request must not reveal the whole address book.
pub(crate) const PEERS_ANSWER_PERCENT: usize = 23;
/// The number of addresses that a node without a free slot refers a peer to. They fit into a
/// message before the handshake is complete.
pub(crate) const REFERRED_ADDRESSES: usize = 16;
/// Limit of addresses announced to a peer, and accepted from it, in one interval.
pub const GOSSIP_ADDRESSES: usize = 20;
/// Number of peers to which a new address is announced, as in Bitcoin's `addr` relay. With two it
/// reaches all nodes.
pub(crate) const GOSSIP_PEERS: usize = 2;
/// How recently an address must have been seen for the node to announce it.
pub(crate) const GOSSIP_FRESH: Duration = Duration::from_secs(600);
/// Limit of addresses that a peer is remembered to know.
pub(crate) const GOSSIP_KNOWN: usize = 512;

/// Addresses accepted from one answer of a DNS seed.
pub(crate) const SEED_ADDRESSES: usize = 64;
/// Port of a DNS seed's nodes, if it does not name one: the default port of `rumormill node`.
pub(crate) const SEED_PORT: u16 = 8080;
/// The number of untried addresses below which a node with too few peers queries the DNS seeds.
pub(crate) const SEED_UNTRIED: usize = 8;
/// How long a node with known addresses waits for a peer before it queries the seeds, as Bitcoin
/// Core's 11 s. A seed's operator learns which nodes query it.
pub(crate) const SEED_DELAY: Duration = Duration::from_secs(11);
/// Longest pause before a failed seed is queried again.
pub(crate) const SEED_LONGEST_PAUSE: Duration = Duration::from_secs(3_600);

/// How often a node checks whether the peers with host names are connected.
pub(crate) const HOST_CHECK: Duration = Duration::from_secs(1);
/// The minimum and maximum interval at which the host name of a disconnected peer is resolved
/// again. Within these bounds, the interval is an eighth of the time without a connection.
pub(crate) const HOST_PAUSE: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_secs(60));
/// For how long a name is still resolved after its peer has connected. Name servers cache the old
/// address of a container for about 30 seconds.
pub(crate) const HOST_CONFIRMATION: Duration = Duration::from_secs(60);
/// How much later the IPv6 addresses of a name are dialed than the IPv4 addresses (RFC 8305,
/// section 5).
pub(crate) const HOST_FAMILY_DELAY: Duration = Duration::from_millis(250);

/// Number of peers that must agree on this node's IP address.
pub(crate) const OWN_ADDRESS_VOTES: usize = 2;

/// Kademlia's k: nodes in a bucket of the routing table, and in an answer.
pub(crate) const BUCKET: usize = crate::wire::limits::MAX_RECORDS;
/// Kademlia's α: concurrent queries of one lookup.
pub(crate) const ALPHA: usize = 3;
/// Limit of nodes of one /24 (IPv4) or /48 (IPv6) in a bucket.
pub(crate) const BUCKET_PER_SUBNET: usize = 2;
/// The maximum number of nodes of one /24 (IPv4) or /48 (IPv6) in the whole Kademlia routing table,
/// and among the candidates of a lookup.
pub(crate) const TABLE_PER_SUBNET: usize = 10;
/// After this many unanswered queries in a row a node is removed from the table, even without a
/// replacement.
pub(crate) const TABLE_FAILURES: u32 = 3;
/// Least time between two tests of the oldest node in a full bucket.
pub(crate) const BUCKET_PROBE: Duration = Duration::from_secs(60);
/// The maximum number of candidate nodes in one Kademlia lookup.
pub(crate) const LOOKUP_CANDIDATES: usize = 64;
/// Limit of queries of one lookup: three times the k nodes that must answer.
pub(crate) const LOOKUP_QUERIES: usize = 60;
/// Limit of concurrent lookups: one refresh, and a few requested by the user.
pub(crate) const LOOKUPS: usize = 4;
/// How soon after its first Kademlia peer a new node looks itself up. More peers may connect
/// meanwhile.
pub(crate) const JOIN_PAUSE: Duration = Duration::from_millis(500);
/// The longest backoff between Kademlia refreshes that find nothing new, as a multiple of the
/// lookup interval: an hour in the public profile, as in Kademlia's paper.
pub(crate) const LOOKUP_INTERVALS: u32 = 6;
/// The maximum number of outbound connections opened just for a Kademlia query: enough for two
/// lookups.
pub(crate) const QUERY_CONNECTIONS: usize = 2 * ALPHA;
/// The maximum number of inbound connections opened just for a Kademlia query. They take no slot.
pub(crate) const INBOUND_QUERIES: usize = 8;
/// Limit of inbound query connections from one /24 (IPv4) or /48 (IPv6).
pub(crate) const INBOUND_QUERIES_PER_SUBNET: usize = 2;
/// Longest duration of an inbound query connection.
pub(crate) const INBOUND_QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The burst of Kademlia queries that a peer may send: several lookups of one node query each peer
/// once.
pub const FIND_NODE_BURST: u64 = 10;
/// The time in which a peer earns another Kademlia query under its rate limit.
pub(crate) const FIND_NODE_PAUSE: Duration = Duration::from_secs(1);
/// The age at which this node signs its own Kademlia record again.
pub(crate) const RECORD_RENEWAL: Duration = Duration::from_secs(3_600);
/// The age at which a node's Kademlia record expires.
pub(crate) const RECORD_STALE: Duration = Duration::from_secs(24 * 3_600);
/// How far in the future a Kademlia record's timestamp may be. A node with a wrong clock must still
/// find peers, from whom it learns that its clock is wrong.
pub(crate) const RECORD_AHEAD: Duration = Duration::from_secs(600);
/// The capacity of the cache of node records with verified signatures. One takes about 200 bytes.
pub(crate) const VERIFIED_RECORDS: usize = 512;

/// The clock difference with a peer, in milliseconds, above which the node warns: from there on,
/// the slower node refuses the other's new blocks.
pub(crate) const CLOCK_WARNING: u64 = crate::chain::limits::MAX_FUTURE_MS;

/// Limit of messages of unknown types on a connection. A newer peer may send a few.
pub const UNKNOWN_MESSAGES: u32 = 100;

/// The maximum burst of unrequested messages that a peer may send: twice what relaying 1,000
/// transactions per second and a joining node cause together. Answers don't count, and requests are
/// limited by the bytes of their answers.
pub const SPAM_BURST: u64 = 5_000;
/// Unrequested messages that a peer may send per second over a longer time.
pub const SPAM_RATE: u64 = 1_000;
/// The maximum burst of a peer's pings that are answered: half of an outbox, so that pongs never
/// fill it.
pub const PING_BURST: u64 = OUTBOX_MESSAGES as u64 / 2;
/// The sustained rate limit on a peer's pings, per second. Further ones aren't answered.
pub const PING_RATE: u64 = SPAM_RATE;
/// The maximum burst, in bytes, of headers, bodies and transactions that a peer may request: a
/// download window of the largest bodies.
pub const SERVED_BURST: u64 = 256 << 20;
/// Bytes that a peer may request per second over a longer time: three times what an honest peer can
/// validate.
pub const SERVED_RATE: u64 = 64 << 20;

/// How many blocks' worth of work a chain may be behind the tip and still have its headers stored.
/// Forks in practice are no deeper, and timestamps can't be stretched far enough within this range
/// to make headers cheap.
pub(crate) const LOW_WORK_SLACK: u128 = 16;
/// How many headers of a low-work chain are followed beyond twice this node's height: five
/// messages. An honest chain ends before that, unless its blocks are much lighter than this node's.
pub const LOW_WORK_HEADERS: u64 = 10_000;
/// The divisor below which headers count as cheap: their average difficulty is less than 1/N of the
/// chain's initial difficulty.
pub(super) const CHEAP_HEADER_DIVISOR: u128 = 4;

/// The capacity of the inventory of recently seen transaction ids. Published messages have an
/// inventory of the same size.
pub(crate) const SEEN_IDS: usize = 100_000;
/// How long the ids of seen transactions are remembered. One may be forgotten after half of this
/// time.
pub(crate) const SEEN_TIME: Duration = Duration::from_secs(300);

/// Limit of transactions requested from one peer. Further ones wait, unless another peer sends them
/// first.
pub const TRANSACTIONS_IN_FLIGHT: usize = 100;
/// The maximum number of announced transactions queued to be fetched from each peer: about 700 KB.
/// Mempool polls recover any beyond that.
pub(super) const OFFERED_TRANSACTIONS: usize = 4_096;
/// The maximum number of rejected transactions whose reasons are checked again after each block.
/// Older ones can be fetched again at once.
pub(super) const REJECTIONS: usize = 2_000;
/// A node polls one mempool in this many ping intervals, which adds little to the pings of all its
/// peers.
pub(super) const POLL_PINGS: u32 = 2;
/// The minimum and maximum interval between mempool polls, however the pings are configured.
pub(super) const POLL_INTERVAL: (Duration, Duration) =
    (Duration::from_secs(4), Duration::from_secs(240));
/// The minimum time between two routine mempool polls of the same peer.
pub(super) const POLL_REPEAT: Duration = Duration::from_secs(30);
/// The delay added to the next mempool poll for each already known id in an answer, so that routine
/// polls take at most half of [`REPAIR_RATE`].
pub(super) const POLL_PAUSE_PER_ID: Duration = Duration::from_millis(64);
/// The rate limit, in bytes per second, on a node's repair traffic (polls and repeats in case
/// something was lost): an eighth of the slowest acceptable connection.
pub(super) const REPAIR_RATE: u64 = SLOWEST_CONNECTION / 8;
/// The burst allowance, in bytes, of a node's repair traffic (polls and repeats in case something
/// was lost): four full lists of ids.
pub(super) const REPAIR_BURST: u64 = 128 << 10;
/// The number of blocks after each of which a peer's mempool is polled again if its last list of
/// ids was full. It takes several, because the first answers may predate the block.
pub(super) const BACKLOG_POLLS: u8 = 3;
/// Longest time before an item is requested from another peer. The largest one takes 8 s over the
/// slowest acceptable connection.
pub(super) const LONGEST_FETCH: Duration = Duration::from_secs(10);
/// How long a peer that has failed to deliver an item is asked last, unless it delivers another one
/// in time.
pub(super) const FAILED_FETCH_MEMORY: Duration = Duration::from_secs(300);
/// Limit of transactions whose signatures are being checked. Beyond it new ones are dropped without
/// a penalty.
pub const TRANSACTIONS_CHECKING: usize = 20_000;
/// Peers that a node asks to push transactions or published messages. With fewer, these take much
/// longer to reach all nodes. Three well-chosen links are as fast as gossipsub's six random ones.
pub(crate) const FULL_LINKS: usize = 3;
/// The interval of gossip's final round of id announcements, and the longest interval of its first
/// round, unless transactions are batched for longer.
pub(crate) const LATE_ANNOUNCEMENT: Duration = Duration::from_secs(2);
/// The maximum number of mempool transactions announced to a newly connected peer.
pub(crate) const ANNOUNCE_TO_NEW: usize = 1_000;
/// The maximum bytes of transactions in one message. This is far below the size limit of such a
/// message, so that other messages don't wait long behind it.
pub(crate) const TRANSACTIONS_BYTES: usize = 64 * 1024;
/// How long the node caches its answer to requests for the best transactions in its mempool.
pub(crate) const MEMPOOL_ANSWER: Duration = Duration::from_secs(1);
/// Interval at which transactions older than an hour are removed from the mempool.
pub(crate) const MEMPOOL_EXPIRY_CHECK: Duration = Duration::from_secs(600);

/// Payments that a node keeps for its users, waiting and confirmed ones together: as many as its
/// mempool holds.
pub(crate) const KEPT_PAYMENTS: usize = 100_000;
/// The number of confirmations after which the node stops tracking a payment that a user submitted.
/// A deeper reorg returns it to the mempool like any other payment.
pub const KEPT_CONFIRMATIONS: u64 = 100;
/// The maximum number of past payments that a node reports in each category: submitted by users,
/// small, and other. A dashboard keeps as many.
pub(crate) const EARLIER_PAYMENTS: usize = 256;
/// The largest amount, in the smallest unit, that an automatically generated payment can have.
/// Nothing else distinguishes those from a user's payments.
#[doc(hidden)]
pub const SMALL_PAYMENT: u64 = 25;
/// The maximum number of stored blocks with payments that a node searches for its own payments at
/// startup: 11 hours of a lab chain that is never idle. This limit and those below are lower in
/// unit tests, so that the tests can exceed them.
pub(crate) const SEARCHED_BLOCKS: usize = if cfg!(test) { 40 } else { 10_000 };
/// The number of payments after which a node stops searching stored blocks for its own at startup.
/// They take about 40 MB on disk.
pub(crate) const SEARCHED_PAYMENTS: usize = if cfg!(test) { 600 } else { 250_000 };
/// The maximum number of mempool payments that a node tracks only to report them. A dashboard shows
/// far fewer.
pub(crate) const FOLLOWED_PAYMENTS: usize = 2_000;
/// The maximum number of tracked conflicting payments (same payer and nonce), unless a user submits
/// more. Each new one updates all the others.
pub(super) const FOLLOWED_RIVALS: usize = 32;
/// The maximum number of tracked payments that no user submitted here, including those returned by
/// a reorg: two full blocks of the lab chain, about 8 MB.
pub(crate) const RETURNED_PAYMENTS: usize = 20_000;
/// The maximum number of records of payments that lost to a conflicting one or were reversed. The
/// oldest ones of other accounts are removed first.
pub(crate) const FAILED_PAYMENTS: usize = 1_000;
/// The first and the longest interval between announcements of a payment that is in no block. It
/// doubles each time. The longest one exceeds [`SEEN_TIME`], so that even a peer that has rejected
/// the payment checks it again.
pub(crate) const REANNOUNCEMENT: (Duration, Duration) =
    (Duration::from_secs(15), Duration::from_secs(600));
/// The maximum number of unconfirmed payments that are announced again at a time: 64 KB of ids for
/// each peer.
pub(crate) const REANNOUNCED: usize = 2_000;
/// How long a reversed payment needs the attention of the node's user.
pub const REVERSAL_WARNING: Duration = Duration::from_secs(3_600);

/// Blocks up to this size are sent in full without a request. Larger ones are sent as compact
/// blocks, or announced by their headers.
pub(crate) const EAGER_BLOCK_BYTES: usize = 64 * 1024;
// Peers accept larger unrequested blocks than this node sends, because other programs may have
// another limit.
const _: () = assert!(EAGER_BLOCK_BYTES < crate::wire::limits::MAX_UNREQUESTED_BLOCK);
/// The block size in bytes above which blocks are sent in compact form. For smaller ones, a missing
/// transaction would cost more than the form saves.
pub(crate) const COMPACT_BLOCK_BYTES: usize = 8 * 1024;
/// The size in bytes up to which a new block, whole or compact, is sent to all peers. It fits into
/// one packet, as its header would.
pub(super) const TINY_BLOCK_BYTES: usize = 1_200;
/// The maximum upload time of a block that is sent to all peers as tiny, because on a slow uplink
/// payments wait behind all of its copies. A block of at most twice its header's size always counts
/// as tiny.
pub(super) const TINY_BLOCK_TIME: Duration = Duration::from_millis(10);
/// Blocks at most this far from both the tip and the best header are requested in the compact form.
pub(crate) const COMPACT_BLOCK_DISTANCE: u64 = 3;
/// The outbox backlog in bytes at which a peer gets only the headers of new blocks: four seconds at
/// 32 kbit/s. Unrequested blocks would delay the answers that the peer is waiting for.
pub(crate) const EAGER_BACKLOG: usize = 16 * 1024;
/// The number of recent blocks that the node remembers each peer to have.
pub(crate) const KNOWN_BLOCKS_PER_PEER: usize = 64;
/// Limit of blocks that are read from the store for one peer at a time.
pub(crate) const LOADS_PER_PEER: usize = 32;
/// The maximum number of block requests queued for each peer: the most that any version can be
/// configured to make. One `NotFound` can decline them all.
pub(super) const QUEUED_REQUESTS: usize = crate::wire::limits::MAX_IDS;
/// The maximum bytes of blocks in flight to a peer: what it may [request](LONG_LINK_BYTES) at a
/// time, plus what it has received but not yet confirmed.
pub(super) const UNCONFIRMED_BYTES: usize = LONG_LINK_BYTES + 2 * MARKED_BYTES;
const _: () = assert!(UNCONFIRMED_BYTES < OUTBOX_BYTES);
/// The bytes of uploaded blocks after which the node sends a ping, whose pong confirms that they
/// arrived.
pub(super) const MARKED_BYTES: usize = 1 << 20;
/// The number of a peer's block requests that stay queued once [`UNCONFIRMED_BYTES`] are in flight
/// to it; the rest are declined. They keep the link busy until the peer asks again.
pub(super) const KEPT_REQUESTS: usize = 4;

/// The initial download window: the number of block bodies requested from one peer at a time, until
/// its answers show that the link has room for more.
pub(crate) const BODIES_PER_PEER: usize = 16;
/// The maximum download window, in block bodies requested from one peer. The requests and their
/// answers must fit into the outboxes, beside other messages.
pub(super) const LARGEST_WINDOW: usize = OUTBOX_MESSAGES / 5 * 4;
/// How many blocks each prompt answer adds to the download window, which quadruples it in a round
/// trip.
pub(super) const WINDOW_GROWTH: usize = 3;
/// The time that a download window covers beyond its round trips, for the peer's disk and the
/// scheduling on both ends.
pub(super) const WINDOW_SLACK: Duration = Duration::from_millis(100);
/// The maximum bytes of blocks requested from one peer at a time, unless a high-latency link needs
/// more. It is half of the outbox of an older peer, which drops what doesn't fit.
pub(crate) const REQUESTED_BYTES: usize = 4 << 20;
/// The maximum bytes of blocks requested from one peer over a fast, high-latency link, if the peer
/// queues requests. It fills 100 Mbit/s with blocks of 3 MB and round trips of 0.7 s.
pub(super) const LONG_LINK_BYTES: usize = 12 << 20;
/// The maximum bytes of blocks from before a snapshot that are downloaded but not yet stored. Each
/// commit takes as long as the disk needs.
pub(crate) const HISTORY_BYTES: usize = 16 << 20;
/// The maximum number of blocks from before a snapshot that are downloaded but not yet stored.
/// Small blocks reach this limit before [`HISTORY_BYTES`].
pub(crate) const HISTORY_BLOCKS: usize = 1_024;
/// The expected size of a body before the first one has arrived.
pub(crate) const EXPECTED_BODY: usize = 1 << 20;
/// How much block data may be requested from a peer at a time, measured in its sending time. This
/// is many times the longest round trip, so that requests don't interrupt the transfer, and short
/// enough that the next block doesn't wait long behind it.
pub(crate) const REQUESTED_TIME: Duration = Duration::from_secs(8);
/// The bytes of blocks that may be requested at a time from a peer whose throughput is unknown.
pub(crate) const UNMEASURED_BYTES: usize = (SLOWEST_CONNECTION * REQUESTED_TIME.as_secs()) as usize;
/// The time span over which a peer's throughput is measured. The older half counts less.
pub(crate) const THROUGHPUT_MEMORY: Duration = Duration::from_secs(16);
/// How long a peer that is sending other data may take for a requested block body, as a multiple of
/// the expected time. The margin allows for its throughput to fall meanwhile.
pub(crate) const LATE_FACTOR: u32 = 4;
/// Bodies are requested up to this many blocks above the last validated one.
pub const BODY_WINDOW: usize = 1_024;
/// The minimum number of blocks above the tip that are requested only from reliable peers. That
/// many blocks are two initial download windows from each of eight peers.
pub(crate) const URGENT_BODIES: u64 = 256;
/// How long the next block to validate may take before it is requested from another peer, as a
/// multiple of the time that other peers usually take to send a block.
pub(crate) const STALL_FACTOR: u32 = 4;
/// The maximum number of parts of a state snapshot requested from one peer at a time: 200 KB,
/// enough to keep a fast connection busy.
pub(crate) const STATE_PARTS_PER_PEER: usize = 4;
/// The timeout for one part of a state snapshot, after which it is requested from another peer.
pub(crate) const STATE_PART_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of round trips to wait for headers before requesting them from another peer too. On a
/// typical connection, 2,000 headers take a few round trips.
pub(crate) const HEADERS_TRIPS: u32 = 8;
/// The time after which headers are requested from another peer too, while the round-trip time is
/// unknown. It allows for a long round trip and a chunk over the slowest acceptable connection. A
/// peer that claims the most work and sends nothing delays the others no longer than this.
pub(crate) const HEADERS_PATIENCE: Duration = Duration::from_secs(4);
/// How long a peer may send no part of a requested block before the node stops waiting for it and
/// can count as synchronized.
pub(super) const WITHHELD_PATIENCE: Duration = HEADERS_PATIENCE;
/// Longest time for an answer. After it the request is given up.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Longest time for an answer while no other peer answers either, because this node's own
/// connection may be slow. 2,000 headers take 41 s on the slowest acceptable connection.
pub const LONGEST_ANSWER_TIMEOUT: Duration = Duration::from_secs(64);
/// How long a new node waits for proof of what its peers claim: the time for the first headers over
/// the slowest acceptable connection.
pub(crate) const CLAIM_TIMEOUT: Duration = LONGEST_ANSWER_TIMEOUT;
/// How long the other peers get to send an old block that one peer doesn't have. After that, it
/// counts as pruned by all of them.
pub(crate) const DROPPED_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between two searches for a snapshot after a needed block turned out to be pruned. Each
/// costs the peers a request.
pub(crate) const SNAPSHOT_RETRY: Duration = Duration::from_secs(30);
/// How long a body is not requested again from a peer that did not send it.
pub(crate) const REFUSAL: Duration = Duration::from_secs(5);
/// The maximum number of unvalidated block bodies whose sender is remembered. Without a sender
/// there is neither a penalty nor a reward.
pub(crate) const BODY_SOURCES: usize = 4_096;
/// A block of this node that left the main chain is remembered while it is at most this many blocks
/// below the tip. A reorg may bring it back.
pub(crate) const MINED_KEPT: u64 = 100;
/// A node that is more blocks behind than this begins to catch up, and leaves transactions for
/// later. That is two minutes of the lab chain, and more than an ordinary fork.
pub const INITIAL_DOWNLOAD: u64 = 32;
/// The interval at which a node that is catching up announces its tip to other peers that are
/// catching up.
pub(super) const SHARING: Duration = Duration::from_secs(1);
/// The interval at which a node that is catching up announces its tip to the peers that are
/// downloading from it. Each hop in a chain of such nodes adds this delay.
pub(super) const PROMPT_SHARING: Duration = Duration::from_millis(100);
/// The time after which a syncing peer that has announced no further old block is assumed to have
/// caught up, or to be stuck.
pub(super) const SHARING_TIMEOUT: Duration = Duration::from_secs(3);
/// The minimum number of peers that a node downloads from at once, even over the slowest link, so
/// that one sends while the other gets its next requests.
pub(super) const FEWEST_SOURCES: usize = 2;
/// The total of requested bytes below which further peers are asked for blocks. Small blocks are
/// limited by round trips, not by bandwidth.
pub(super) const SMALL_DOWNLOAD: usize = 2 * SMALL_CHUNK;
/// If no old block was validated for this long, the node mines although there is a heavier branch:
/// its bodies may not exist.
pub(crate) const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// A validated block that is older than this many block times counts as old: the node is catching
/// up.
pub(crate) const RECENT_BLOCK_TIMES: u64 = 3;
/// The number of blocks that a node may be behind and still mine. Any further behind, it would only
/// create forks.
pub(crate) const MINING_LAG: u64 = 2;
/// How long a node with bootstrap addresses waits for its first peer before it mines.
pub(crate) const MINING_DELAY: Duration = Duration::from_secs(2);
/// Least time between two updates of health scores, slots and requests for missing blocks.
pub(crate) const MAINTENANCE: Duration = Duration::from_secs(1);
/// The chain has stalled after this many block times without a block, or after [`STALLED`] if that
/// is longer. By chance, that happens once in 100,000 blocks.
pub(crate) const STALLED_BLOCK_TIMES: u32 = 12;
/// The minimum time without a block before the chain counts as stalled; see
/// [`STALLED_BLOCK_TIMES`].
pub(crate) const STALLED: Duration = Duration::from_secs(30);
/// Speed at which a block is mined at the request of the user: more than a machine can do.
pub(crate) const URGENT_MINING: Mining = Mining { tries_per_second: 100_000_000 };
/// The number of block times without a new block after which a node mines one itself, if its blocks
/// mined on request have raised the difficulty. A higher value would lower the difficulty with
/// fewer blocks, but each would take longer.
pub(crate) const LOWERING_BLOCK_TIMES: u64 = 2;
/// The highest difficulty that blocks mined on request may cause, in percent of the usual
/// difficulty. Difficulty varies by a sixth anyway, and this limit always allows a few blocks at
/// once.
pub(crate) const REQUESTED_DIFFICULTY_PERCENT: u64 = 117;
/// The increase in difficulty, in hashes, that blocks mined on request may always cause, which
/// matters when the difficulty is very low.
pub(crate) const REQUESTED_HASHES: u64 = 16;
/// The number of blocks that the difficulty is given to recover from each block mined on request.
/// Lowering it takes about as many blocks as raising it.
pub(crate) const REQUEST_ADJUSTMENT: u64 = 3;
/// The minimum interval between mining templates that are rebuilt to include new transactions.
pub(crate) const TEMPLATE_RENEWAL: Duration = Duration::from_secs(1);
/// The maximum number of old blocks that a node collects for one commit to the store. Each commit
/// rewrites whole pages, however small its blocks are.
pub(super) const COLLECTED_BLOCKS: usize = 4_096;
/// The maximum bytes of old blocks that a node collects for one commit to the store.
pub(super) const COLLECTED_BYTES: usize = 1 << 20;
/// The longest time that a node collects old blocks before committing them to the store. After a
/// crash, it downloads these blocks again.
pub(super) const COLLECTED_TIME: Duration = Duration::from_millis(500);
/// Pause before a failed read or write of the store is repeated.
pub const STORE_RETRY: Duration = Duration::from_secs(5);
/// The number of blocks that a synchronized node may fall behind and still count as synchronized.
/// Short delays and forks are common.
pub(crate) const STEADY_LAG: u64 = 2;
/// The initial and maximum backoff between checks of a peer's tip, while the height that the peer
/// reports doesn't fit what the node knows of its chain. The backoff doubles after each check.
pub(super) const TIP_CHECK: (Duration, Duration) =
    (Duration::from_secs(4), Duration::from_secs(60));
/// Interval at which a peer on a rival branch is asked whether it still is. One header answers
/// that.
pub(super) const RIVAL_PROBE: Duration = Duration::from_secs(5);
/// The interval at which the work of a peer's rival branch (one without this node's final block) is
/// checked again while it is the lighter one, in case an announcement was missed.
pub(super) const RIVAL_WEIGHING: Duration = Duration::from_secs(30);
/// How long a peer may stay on a branch that conflicts with this node's finalized block before that
/// is reported. It usually learns of the finalized block a moment later.
pub(super) const RIVAL_GRACE: Duration = Duration::from_secs(10);
/// The minimum time between two progress reports in the same phase of synchronization.
pub(crate) const SYNC_REPORT: Duration = Duration::from_millis(250);
/// The number of recent blocks that a node reports: those of its stored chain when it starts, and
/// the transfers in them during a download.
pub(crate) const REPORTED_BLOCKS: u64 = 100;
/// The maximum number of a block's transfers that a node reports: about half a megabyte.
pub(crate) const REPORTED_TRANSFERS: usize = 5_000;
/// The maximum number of address book entries in an event: as many as a screen shows.
pub(super) const REPORTED_ADDRESSES: usize = 48;
/// The number of branches whose downloads are reported, starting with the one with the most work.
/// Crowding out the real download with withheld branches takes more work than most adversaries
/// have.
pub(crate) const REPORTED_BRANCHES: usize = 4;
/// Messages of custom protocols and their relay that a peer may send at once. Honest peers that
/// pass on what many others publish stay below it.
pub const PROTOCOL_BURST: u64 = 50_000;
/// The rate limit, per second, on a peer's messages of custom protocols and their relay. Handling
/// that many takes a few percent of a core.
pub const PROTOCOL_RATE: u64 = 12_000;
/// The maximum burst of new published messages accepted from a peer, where each counts as one plus
/// one per KiB. Further messages are fetched later. The sum over all peers is below
/// [`PROTOCOL_BURST`], since these messages are relayed to every peer.
pub const PUBLISH_BURST: u64 = 1_000;
/// The rate limit, per second, on new published messages from a peer, each weighted by
/// [`publish_cost`].
pub const PUBLISH_RATE: u64 = 250;
/// Returns how much a published message with `bytes` of data counts against [`PUBLISH_BURST`] and
/// [`PUBLISH_RATE`].
pub const fn publish_cost(bytes: usize) -> u64 {
    1 + bytes as u64 / 1_024
}
/// The shortest interval between gossip's batches of delayed id announcements.
pub(crate) const PUBLISH_ANNOUNCE: Duration = Duration::from_millis(100);
/// The number of recent published messages that are cached for peers that missed them: at most 64
/// MiB.
pub(crate) const PUBLICATIONS: usize = 1_024;
/// The memory for the pieces of unfinished published messages, in bytes. Within their rate limits,
/// eight peers need over ten seconds to fill it.
pub(crate) const UNFINISHED_BYTES: usize = 32 << 20;
/// How long an unfinished published message is kept after its latest piece. It outlasts the pong
/// timeout, so no link that is merely slow loses a message.
pub(crate) const UNFINISHED_TIME: Duration = Duration::from_secs(120);
/// The number of former peers that a node on a public network remembers, so that it can offer them
/// its chat messages when they return.
pub(super) const FORMER_READERS: usize = 4_096;
/// The maximum number of kinds of custom messages that are counted separately. It is limited
/// because peers choose the kinds' names.
pub(crate) const CUSTOM_KINDS: usize = 32;
/// The timeout for a message's delivery receipt, after which the message is sent again.
pub(crate) const RECEIPT_TIMEOUT: Duration = Duration::from_secs(3);
/// The number of times that a message which needs a delivery receipt is sent before it counts as
/// lost.
pub(crate) const RECEIPT_TRIES: u32 = 3;
/// The maximum number of sent messages that await a delivery receipt: at most 64 MiB.
pub(crate) const UNCONFIRMED_MESSAGES: usize = 1_024;
/// The number of received messages that are remembered after their receipt was sent, so that a
/// retransmission isn't delivered twice. A single peer can't push an entry out before its last
/// retransmission.
pub(crate) const CONFIRMED_MESSAGES: usize = 100_000;

/// The maximum number of named values that the custom protocols of a node can set: more than a
/// screen has columns for.
pub const PROTOCOL_VALUES: usize = 16;

/// The maximum length in bytes of the name of a value that a custom protocol sets.
pub(crate) const MAX_VALUE_NAME: usize = 32;

/// The maximum length in bytes of a text value that a custom protocol sets: an id in hexadecimal
/// fits.
pub(crate) const MAX_VALUE_TEXT: usize = 64;

/// The number of peers that are asked at a time to check whether a node is reachable. One honest
/// peer among them is enough.
pub(crate) const CHECKING_PEERS: usize = 3;

/// The number of NAT traversal intervals after which an inconclusive reachability check is
/// requested again.
pub(crate) const CHECK_RETRY_INTERVALS: u32 = 2;

/// The maximum number of reachability checks that a node performs for its peers at a time. Each
/// holds a socket until its dial times out.
pub(crate) const DIAL_BACKS: usize = 16;

/// The burst of reachability checks that a peer may request: one, and another after its port has
/// changed.
pub const DIAL_BACK_BURST: u64 = 2;

/// Attempts at hole punching with one node before a long pause. If the routers allow it at all, the
/// first one usually succeeds.
pub const PUNCH_ATTEMPTS: u32 = 3;

/// The number of failed hole punching dials that one introducing peer can cause at once, and in
/// each backoff period: all attempts with two nodes.
pub(crate) const PUNCH_BUDGET_OF_PEER: u64 = 2 * PUNCH_ATTEMPTS as u64;

/// The number of failed hole punching dials that all introducing peers together can cause at once,
/// and in each backoff period. The per-peer limit isn't enough, because a peer gets a new budget by
/// reconnecting.
pub(crate) const PUNCH_BUDGET: u64 = 3 * PUNCH_BUDGET_OF_PEER;

/// How long peers cannot bring back an address that the user has removed.
pub(crate) const FORGOTTEN_ADDRESS: Duration = Duration::from_secs(86_400);

/// The maximum number of blocks that a protocol can wait to finalize, because they haven't arrived
/// or aren't validated. Later ones usually descend from earlier ones.
pub(crate) const FINAL_CANDIDATES: usize = 64;

/// The maximum number of headers held while searching for a block that a protocol has named, until
/// they connect to the ledger: 2 MB, and one round trip for each.
pub(crate) const SOUGHT_HEADERS: usize = 10_000;

/// The maximum size in bytes of a value that a protocol stores. Each change writes the whole value
/// again.
pub const MAX_STORED_VALUE: usize = 128 << 10;

/// The maximum total bytes of the keys and values that a protocol stores on a node. They stay in
/// memory.
pub const STORED_BYTES: usize = 16 << 20;

/// The maximum number of protocol messages held back until a commit to the store, and separately of
/// those that a node has sent to itself. That is twice what a protocol running as an external
/// program sends in a second.
pub(crate) const HELD_MESSAGES: usize = 10_000;

/// The delay of a message that a node sends to itself, like that of loopback. Without any, answers
/// to answers would keep time from advancing.
pub(crate) const OWN_MESSAGE_DELAY: Duration = Duration::from_micros(50);

/// The maximum size in bytes of a key in [`Event::Agreed`](super::Event::Agreed): large enough for
/// a few ids, and small enough to keep many keys.
pub(crate) const MAX_AGREED_KEY: usize = 256;
/// The maximum bytes of a value in [`Event::Agreed`](super::Event::Agreed). A violation can only
/// show where two values differ if they are kept up to that point.
pub(crate) const MAX_AGREED_VALUE: usize = 16 << 10;

/// The maximum bytes of a message's data that
/// [`Event::ProtocolMessage`](super::Event::ProtocolMessage) includes: as much as a panel of the
/// dashboard shows.
pub(crate) const MAX_TRACED_DATA: usize = 1_024;
