//! Configuration of a node.

use super::limits::{
    ADDRESSES_PER_SUBNET, BOOK_ADDRESSES, CHECK_RETRY_INTERVALS, INITIAL_DOWNLOAD, LARGEST_WINDOW,
    NEW_ADDRESSES, REFUSAL, SEEN_TIME, SPAM_BURST, SPAM_RATE,
};
use super::{HostPeer, Situation, canonical};
use crate::chain::{AccountId, NodeId};
use crate::util::Rate;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// Configuration of a node. Later versions can add fields, so end with `..Config::default()`.
#[derive(Clone, Debug)]
pub struct Config {
    /// The user agent (program name and version) that the node sends to peers.
    pub agent: String,
    /// The port that the node listens on, sent to peers; 0 if it does not listen.
    pub port: u16,
    /// The node's external address, if it is known before startup.
    pub address: Option<SocketAddr>,
    /// Addresses that are dialed first, and again until they answer.
    pub bootstrap: Vec<SocketAddr>,
    /// Peers given by host name. Each name is resolved again whenever its peer is disconnected.
    pub hosts: Vec<HostPeer>,
    /// Pinned addresses, each with the only node id that is accepted there.
    pub pinned: Vec<(SocketAddr, NodeId)>,
    /// The node's mining speed, or `None` if it doesn't mine.
    pub mining: Option<Mining>,
    /// The maximum number of outbound connections.
    pub max_outbound: usize,
    /// The maximum number of inbound connections.
    pub max_inbound: usize,
    /// Below this many peers, the node tries harder to find some: it asks its seeds, and dials
    /// several addresses in the same network group. It fills its outbound slots either way.
    pub min_peers: usize,
    /// An allowlist of the nodes that may be peers, besides those at bootstrap addresses, each with
    /// its listening address if it has one. `None` allows any node. [`super::Command::Neighbors`]
    /// changes the list.
    pub neighbors: Option<BTreeMap<NodeId, Option<SocketAddr>>>,
    /// Peers whose new blocks and transactions the node ignores. [`super::Command::Ignore`] changes
    /// the set.
    pub ignored: BTreeSet<NodeId>,
    /// Limit of inbound connections from one IP address, or one /64 of IPv6; `None` for no limit,
    /// as on loopback, where all nodes share an address.
    pub max_per_ip: Option<usize>,
    /// Which addresses are stored, dialed and sent to peers.
    pub address_scope: AddressScope,
    /// How the node discovers the addresses of other nodes.
    pub discovery: DiscoveryConfig,
    /// How blocks and transactions are sent to peers.
    pub relay: RelayConfig,
    /// Upload bandwidth limits, per peer and in total.
    pub bandwidth: Bandwidth,
    /// How blocks are downloaded and kept.
    pub sync: SyncConfig,
    /// The reputation thresholds at which a peer is disconnected or banned.
    pub reputation: ReputationConfig,
    /// Miners whose blocks win ties between branches of equal work, sorted by account. This is for
    /// experiments: normally the node stays on the branch that it saw first.
    pub preferred_miners: Arc<[AccountId]>,
    /// Whether the node emits extra events, for use when its peers aren't observed:
    /// [`Event::Transfers`](super::Event::Transfers) for received blocks too,
    /// [`Event::Payment`](super::Event::Payment) for the payments of others,
    /// [`Event::Relayed`](super::Event::Relayed) and [`Event::Balances`](super::Event::Balances).
    /// It then also reports its own [lost rewards](super::Event::RewardsLost) and [earlier
    /// payments](super::Event::EarlierPayment).
    pub reports_transfers: bool,
    /// Whether the node counts the messages of each peer by kind, for
    /// [`Event::PeerMessages`](super::Event::PeerMessages).
    pub reports_peer_messages: bool,
    /// The node's intervals and timeouts.
    pub timing: Timing,
    /// Which NAT traversal techniques the node uses.
    pub traversal: NatTraversal,
    /// The IP address that the node listens on, which may be unspecified. The driver on sockets
    /// sets it.
    pub listen: Option<IpAddr>,
    /// The IP address or host name, and the port, at which others reach the node from outside its
    /// network.
    pub announce: Option<(String, u16)>,
    /// The factor by which an in-memory proof-of-space plot is scaled down; see
    /// [`Mining::plot_entries`]. All nodes of a network need the same value to keep their shares of
    /// the mining power.
    pub plot_divisor: u64,
    /// The information that custom protocols get about this node and its cluster.
    pub situation: Option<Arc<Situation>>,
    /// Whether the node dials only its bootstrap addresses and host names, ignoring the rest of its
    /// address book.
    pub dials_only_given: bool,
    /// A network name that separates networks with the same chain and keys, such as a cluster and
    /// its copy. Nodes connect only if their realms are equal.
    pub realm: Option<String>,
    /// Limits on the message rate of peers, the size of the address book, and how long seen
    /// transactions are remembered.
    pub limits: Limits,
}

impl Config {
    /// Returns how long new transactions are batched in [`RelayMode::Push`] and
    /// [`RelayMode::Announce`].
    pub fn batch_delay(&self) -> Duration {
        self.relay.delay.unwrap_or(self.timing.announce)
    }

    /// Returns the minimum time between two batches of pushed items. Its default is short on public
    /// networks too, since seconds at every hop would defeat the purpose of pushing.
    pub(super) fn push_delay(&self) -> Duration {
        self.relay.delay.unwrap_or(Timing::LAB.announce)
    }
}

/// The [limits](super::limits) that can be changed. Start from the default, and assign the fields
/// that should differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// Unrequested messages that a peer may send per second. Further ones are ignored, and each
    /// second's worth of those costs the peer reputation.
    pub message_rate: u64,
    /// The maximum burst of unrequested messages that a peer may send.
    pub message_burst: u64,
    /// The capacity of the address book, at most
    /// [`MAX_BOOK_ADDRESSES`](super::limits::MAX_BOOK_ADDRESSES).
    pub addresses: usize,
    /// The maximum number of address book entries from one public /24 (IPv4) or /48 (IPv6).
    pub addresses_per_subnet: usize,
    /// How long a transaction is remembered as seen. It may be forgotten after half of this time.
    pub seen_time: Duration,
}

impl Limits {
    pub(super) fn unrequested_messages(&self) -> Rate {
        Rate {
            burst: self.message_burst.max(1),
            count: self.message_rate.max(1),
            per: Duration::from_secs(1),
        }
    }

    /// Returns the address book's capacity for addresses that have never answered, which is a fixed
    /// share of its total size.
    pub(super) const fn new_addresses(&self) -> usize {
        self.addresses.saturating_mul(NEW_ADDRESSES) / BOOK_ADDRESSES
    }

    /// Returns the address book's capacity for addresses that have answered before.
    pub(super) const fn tried_addresses(&self) -> usize {
        self.addresses - self.new_addresses()
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            message_rate: SPAM_RATE,
            message_burst: SPAM_BURST,
            addresses: BOOK_ADDRESSES,
            addresses_per_subnet: ADDRESSES_PER_SUBNET,
            seen_time: SEEN_TIME,
        }
    }
}

/// What a node does about network address translation, for itself and for its peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NatTraversal {
    /// No NAT traversal: the node assumes that all nodes can dial each other.
    #[default]
    Off,
    /// Reachability checks: the node asks peers to dial it back, and advertises no address that
    /// fails such a check. It connects to nodes behind its own router over the local network.
    Checks,
    /// Reachability checks plus hole punching, to connect to other nodes behind routers. This
    /// requires TCP.
    Punching,
}

/// Upload rate limits in bytes per second, where `None` means unlimited. Limits below 35,000 are
/// inexact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bandwidth {
    /// The upload limit for each peer, in bytes per second.
    pub peer: Option<u64>,
    /// The upload limit for all peers together, in bytes per second.
    pub total: Option<u64>,
}

impl Bandwidth {
    /// Upload limits suited to the Internet: each peer gets a fraction of a home connection.
    pub const PUBLIC: Self = Self { peer: Some(1 << 20), total: Some(10 << 20) };
}

/// Which addresses a node uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AddressScope {
    /// Every address that can be dialed, including private and loopback addresses.
    #[default]
    Any,
    /// Only addresses that the Internet routes.
    Routable,
}

/// How addresses are found. With all sources off, only [`super::Command::Connect`] makes
/// connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscoveryConfig {
    /// Whether the bootstrap addresses are dialed until they answer.
    pub bootstrap: bool,
    /// DNS names that resolve to addresses of nodes, as `host` or `host:port`.
    pub dns_seeds: Vec<String>,
    /// Whether addresses are exchanged with peers.
    pub exchange: bool,
    /// Whether nodes are looked up with Kademlia.
    pub kademlia: bool,
}

impl DiscoveryConfig {
    /// Discovery that uses only the bootstrap addresses, which keeps a preset's topology fixed.
    pub const FIXED: Self =
        Self { bootstrap: true, dns_seeds: Vec::new(), exchange: false, kademlia: false };

    /// Returns whether the node learns addresses through peer exchange, Kademlia or DNS seeds.
    pub(super) fn learns(&self) -> bool {
        self.exchange || self.kademlia || !self.dns_seeds.is_empty()
    }
}

impl Default for DiscoveryConfig {
    fn default() -> Self {
        Self { bootstrap: true, dns_seeds: Vec::new(), exchange: true, kademlia: true }
    }
}

/// How blocks and transactions are sent to peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelayConfig {
    /// Number of peers that get a new block in full. The others get its header, and request the
    /// block if they need it.
    ///
    /// With `None`, it's [`RelayConfig::DEFAULT_FAN_OUT`], except that a tiny block goes to all
    /// peers, and a large one goes to one peer at a time if [`Bandwidth::total`] is the limit.
    pub fan_out: Option<usize>,
    /// How peers get new transactions.
    pub transactions: RelayMode,
    /// How long new transactions are batched before they are relayed. With `None`, it's 5 ms in
    /// [`RelayMode::Mixed`], and [`Timing::announce`] in the other modes.
    pub delay: Option<Duration>,
    /// Whether larger blocks are sent as short ids of their transactions, which peers take from
    /// their mempools.
    pub compact_blocks: bool,
    /// Number of peers that get published messages in full from the start. The others get their
    /// ids, and request those that they miss. Later, each node chooses the peers that push to it.
    pub mesh: usize,
}

/// How peers get new transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RelayMode {
    /// Every peer gets new transactions in full.
    Push,
    /// Every peer gets only the ids of new transactions, and requests those that it needs.
    Announce,
    /// Peers get new transactions in full, until they have other sources and ask for only the ids.
    Mixed,
}

impl RelayConfig {
    /// The number of peers that get a block of ordinary size in full, if [`RelayConfig::fan_out`]
    /// is `None`.
    pub const DEFAULT_FAN_OUT: usize = 3;
}

impl Default for RelayConfig {
    fn default() -> Self {
        Self {
            fan_out: None,
            transactions: RelayMode::Mixed,
            delay: None,
            compact_blocks: true,
            mesh: 6,
        }
    }
}

/// How blocks are downloaded and kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncConfig {
    /// How a new node joins a long chain.
    pub mode: SyncMode,
    /// The maximum number of blocks requested from one peer at a time. Below it, the download
    /// window adapts to the link. Values above the default have no effect.
    pub parallel_downloads: usize,
    /// Time before a block is requested again from a peer that did not send it.
    pub retry: Duration,
    /// The lag in blocks beyond which the node is in initial block download, and postpones
    /// transactions until it has caught up.
    pub initial_download: u64,
    /// Limit of the bytes of downloaded blocks per second; `None` for no limit.
    pub bandwidth: Option<u64>,
    /// Number of recent blocks that are kept; `None` for all. Peers cannot download older ones from
    /// this node. The blocks after the last two snapshots are always kept.
    pub keep_blocks: Option<u64>,
}

impl Default for SyncConfig {
    fn default() -> Self {
        Self {
            mode: SyncMode::Full,
            parallel_downloads: LARGEST_WINDOW,
            retry: REFUSAL,
            initial_download: INITIAL_DOWNLOAD,
            bandwidth: None,
            keep_blocks: None,
        }
    }
}

/// The reputations, in hundredths, at or below which a peer is disconnected or banned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReputationConfig {
    /// The reputation, in hundredths, at or below which a peer is disconnected.
    pub disconnect: i32,
    /// The reputation, in hundredths, at or below which a peer is banned.
    pub ban: i32,
}

impl Default for ReputationConfig {
    fn default() -> Self {
        Self { disconnect: -2_000, ban: -5_000 }
    }
}

/// How a new node joins a long chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SyncMode {
    /// Full sync: the node downloads and validates every block.
    #[default]
    Full,
    /// Snapshot sync: the node downloads the state after a recent block, and validates the blocks
    /// that follow it. Older blocks are downloaded in the background.
    Snapshot,
}

/// The intervals and timeouts of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// Timeout of a TCP connection attempt. The default is shortened to a second for loopback
    /// addresses.
    pub connect: Duration,
    /// Timeout of the handshake; on sockets, it includes the transport's handshake.
    pub handshake: Duration,
    /// Timeout of a whole frame, in addition to the time for its bytes at the lowest accepted rate.
    /// Only with sockets.
    pub frame: Duration,
    /// The send timeout: how long a peer may read none of the data sent to it, and how long an
    /// urgent message may wait. Only with sockets.
    pub stalled: Duration,
    /// Interval between pings.
    pub ping: Duration,
    /// Timeout of a pong.
    pub pong: Duration,
    /// The minimum and maximum timeout of a request. Between them, the timeout is three round
    /// trips.
    pub request: (Duration, Duration),
    /// The initial and maximum backoff before an address is dialed again.
    pub redial: (Duration, Duration),
    /// Pause before a node on another chain, version or transport is dialed again.
    pub refused: Duration,
    /// Interval between requests for addresses.
    pub peer_exchange: Duration,
    /// How long the node caches its answer to requests for addresses, so that all get the same one.
    pub answer: Duration,
    /// Interval between announcements of addresses, and time until the same address is announced
    /// again.
    pub gossip: (Duration, Duration),
    /// Interval between lookups that refresh the routing table.
    pub lookup: Duration,
    /// Interval between queries of the DNS seeds.
    pub dns: Duration,
    /// The interval between feeler connections, which test whether a known address answers; `None`
    /// disables them.
    pub feeler: Option<Duration>,
    /// Whether the best peers are saved as anchors and dialed first after a restart.
    pub anchors: bool,
    /// Interval at which a changed address book is saved.
    pub save_addresses: Duration,
    /// How long a connection may be idle before it is closed, when connection slots are scarce.
    pub idle: Duration,
    /// Duration of the first, second and any later ban of the same peer.
    pub bans: [Duration; 3],
    /// How long new transactions are batched in [`RelayMode::Push`] and [`RelayMode::Announce`],
    /// unless [`RelayConfig::delay`] is set.
    pub announce: Duration,
    /// Intervals at which the node reports [`Counters::Traffic`](super::Counters) and
    /// [`Counters::Statistics`](super::Counters) by itself. Zero: only on
    /// [`Command::Read`](super::Command::Read).
    pub report: (Duration, Duration),
    /// Two NAT traversal intervals: that between requests for introductions, and the pause after
    /// failed hole punching and between reachability checks.
    pub traversal: (Duration, Duration),
    /// How many pings in a row the node can skip for a peer that has dialed it, as long as that
    /// peer's own pings keep arriving.
    pub skipped_pings: u32,
}

impl Timing {
    /// Short intervals and timeouts, for loopback networks and presets.
    pub const LAB: Self = Self {
        // A round trip by satellite can exceed a second, and a lost first packet is sent again
        // after one (RFC 6298).
        connect: Duration::from_secs(3),
        handshake: Duration::from_secs(3),
        frame: Duration::from_secs(10),
        stalled: Duration::from_secs(10),
        ping: Duration::from_secs(2),
        pong: Duration::from_secs(6),
        request: (Duration::from_millis(200), Duration::from_secs(20)),
        redial: (Duration::from_millis(200), Duration::from_secs(5)),
        // This pause is short, because the user may restart the other node immediately.
        refused: Duration::from_secs(15),
        peer_exchange: Duration::from_secs(5),
        answer: Duration::from_secs(30),
        gossip: (Duration::from_secs(5), Duration::from_secs(30)),
        lookup: Duration::from_secs(5),
        dns: Duration::from_secs(5),
        feeler: None,
        anchors: false,
        save_addresses: Duration::from_secs(10),
        idle: Duration::from_secs(60),
        // Bans are short, so that they end during a demonstration.
        bans: [Duration::from_secs(10), Duration::from_secs(60), Duration::from_secs(600)],
        announce: Duration::from_millis(5),
        report: (Duration::from_secs(1), Duration::from_secs(10)),
        traversal: (Duration::from_secs(2), Duration::from_secs(60)),
        // No pings are skipped, because people watch the round-trip times, and expect a slow link
        // to show at once.
        skipped_pings: 0,
    };

    /// Long intervals and timeouts, for the Internet, where traffic costs more.
    pub const PUBLIC: Self = Self {
        connect: Duration::from_secs(3),
        handshake: Duration::from_secs(3),
        frame: Duration::from_secs(10),
        stalled: Duration::from_secs(10),
        // Pings are less than four minutes apart, after which some gateways forget an idle
        // connection. The interval is a prime, so that it does not coincide with jobs that run
        // every minute.
        ping: Duration::from_secs(211),
        // A connection with two seconds of latency that loses a packet four times in a row takes
        // this long. Until then, a missing pong proves nothing.
        pong: Duration::from_secs(90),
        request: (Duration::from_secs(2), Duration::from_secs(20)),
        redial: (Duration::from_secs(1), Duration::from_secs(300)),
        // A node's chain, version and transport rarely change.
        refused: Duration::from_secs(600),
        peer_exchange: Duration::from_secs(300),
        // With one answer a day, scraping the whole address book takes days, by which time much of
        // it has changed.
        answer: Duration::from_secs(86_400),
        gossip: (Duration::from_secs(600), Duration::from_secs(3_600)),
        lookup: Duration::from_secs(600),
        dns: Duration::from_secs(61),
        feeler: Some(Duration::from_secs(120)),
        anchors: true,
        save_addresses: Duration::from_secs(900),
        idle: Duration::from_secs(1_200),
        bans: [
            Duration::from_secs(600),
            Duration::from_secs(86_400),
            Duration::from_secs(7 * 86_400),
        ],
        announce: Duration::from_secs(2),
        report: (Duration::from_secs(1), Duration::from_secs(10)),
        traversal: (Duration::from_secs(15), Duration::from_secs(1_800)),
        // With three skipped pings, the round-trip time is still measured every quarter of an hour.
        skipped_pings: 3,
    };

    pub(super) const fn shortest_request_timeout(&self) -> Duration {
        self.request.0
    }

    pub(super) const fn longest_request_timeout(&self) -> Duration {
        self.request.1
    }

    /// Returns the backoff before an address is dialed again after its first failure.
    pub(super) const fn first_redial_pause(&self) -> Duration {
        self.redial.0
    }

    pub(super) const fn longest_redial_pause(&self) -> Duration {
        self.redial.1
    }

    /// Returns the interval between announcements of addresses.
    pub(super) const fn gossip_interval(&self) -> Duration {
        self.gossip.0
    }

    /// Returns the interval between requests for introductions to nodes behind routers.
    pub(super) const fn introduction_interval(&self) -> Duration {
        self.traversal.0
    }

    /// Returns the interval at which a peer may ask to be dialed back to check its address.
    pub(super) const fn dial_back_interval(&self) -> Duration {
        self.traversal.0
    }

    /// Returns the delay before an inconclusive reachability check is requested again.
    pub(super) fn check_retry(&self) -> Duration {
        self.traversal.0 * CHECK_RETRY_INTERVALS
    }

    /// Returns the interval between reachability checks, lookups of the host name that the node
    /// announces, and local introductions of a peer.
    pub(super) const fn check_interval(&self) -> Duration {
        self.traversal.1
    }

    /// Returns the backoff after hole punching with a node has failed repeatedly.
    pub(super) const fn punch_pause(&self) -> Duration {
        self.traversal.1
    }

    /// Returns the time in which the rate limits on dialing introduced nodes refill.
    pub(super) const fn budget_period(&self) -> Duration {
        self.traversal.1
    }
}

impl Config {
    /// Returns the node id that is pinned to `address`, if any. No other node is accepted there.
    pub(crate) fn pinned_at(&self, address: SocketAddr) -> Option<NodeId> {
        self.pinned
            .iter()
            .find(|(pinned, _)| canonical(*pinned) == canonical(address))
            .map(|(_, node)| *node)
    }

    /// Pins `node` to `address`, so that no other node is accepted there. Replaces any earlier pin.
    pub(crate) fn pin(&mut self, address: SocketAddr, node: NodeId) {
        self.pinned.retain(|(pinned, _)| canonical(*pinned) != canonical(address));
        self.pinned.push((address, node));
    }

    /// Returns whether the allowlist of neighbors permits `node` as a peer. Nodes at bootstrap
    /// addresses don't need this permission.
    pub(super) fn may_be_peer(&self, node: &NodeId) -> bool {
        self.neighbors.as_ref().is_none_or(|neighbors| neighbors.contains_key(node))
    }

    /// Returns the maximum numbers of outbound and inbound connections, raised if necessary to fit
    /// all configured neighbors.
    pub(super) fn connection_limits(&self) -> (usize, usize) {
        let neighbors = self.neighbors.as_ref().map_or(0, BTreeMap::len);
        (self.max_outbound.max(neighbors), self.max_inbound.max(neighbors))
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            agent: concat!("rumormill/", env!("CARGO_PKG_VERSION")).to_owned(),
            port: 0,
            address: None,
            bootstrap: Vec::new(),
            hosts: Vec::new(),
            pinned: Vec::new(),
            mining: None,
            max_outbound: 8,
            max_inbound: 32,
            min_peers: 3,
            neighbors: None,
            dials_only_given: false,
            realm: None,
            ignored: BTreeSet::new(),
            max_per_ip: None,
            address_scope: AddressScope::Any,
            discovery: DiscoveryConfig::default(),
            relay: RelayConfig::default(),
            bandwidth: Bandwidth::default(),
            sync: SyncConfig::default(),
            reputation: ReputationConfig::default(),
            preferred_miners: Arc::default(),
            reports_transfers: false,
            reports_peer_messages: false,
            timing: Timing::LAB,
            traversal: NatTraversal::Off,
            listen: None,
            announce: None,
            plot_divisor: 1,
            situation: None,
            limits: Limits::default(),
        }
    }
}

/// The speed at which a node mines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Mining {
    /// The mining speed in hashes per second.
    pub tries_per_second: u64,
}

impl Mining {
    /// The default speed: enough for an occasional block, with little CPU usage.
    pub const DEFAULT_TRIES: u64 = 2_000;

    /// Returns the size of this miner's in-memory proof-of-space plot: one entry for every
    /// `divisor` tries per second, and at least one.
    pub fn plot_entries(self, divisor: u64) -> u64 {
        (self.tries_per_second / divisor.max(1)).max(1)
    }
}
