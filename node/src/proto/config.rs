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
    /// Program and version, sent to peers.
    pub agent: String,
    /// The port that the node listens on, sent to peers; 0 if it does not listen.
    pub port: u16,
    /// The external address, if it is known before the start.
    pub address: Option<SocketAddr>,
    /// Addresses that are dialed first, and again until they answer.
    pub bootstrap: Vec<SocketAddr>,
    /// Peers with a host name. Their names are resolved again whenever they are not connected.
    pub hosts: Vec<HostPeer>,
    /// Addresses at which only a certain node is accepted.
    pub pinned: Vec<(SocketAddr, NodeId)>,
    /// Mining; `None` to not mine.
    pub mining: Option<Mining>,
    /// Limit of outbound connections.
    pub max_outbound: usize,
    /// Limit of inbound connections.
    pub max_inbound: usize,
    /// The node dials known addresses until it has this many peers.
    pub min_peers: usize,
    /// The only nodes that this one is linked with, besides those at bootstrap addresses, and where
    /// they listen, if they do; `None`: any. [`super::Command::Neighbors`] changes it.
    pub neighbors: Option<BTreeMap<NodeId, Option<SocketAddr>>>,
    /// Peers from which no new blocks and transactions are taken. [`super::Command::Ignore`]
    /// changes it.
    pub ignored: BTreeSet<NodeId>,
    /// Limit of inbound connections from one IP address, or one /64 of IPv6; `None` for no limit,
    /// as on loopback, where all nodes share an address.
    pub max_per_ip: Option<usize>,
    /// Which addresses are stored, dialed and sent to peers.
    pub address_scope: AddressScope,
    /// How addresses are found.
    pub discovery: Discovery,
    /// How blocks and transactions are sent to peers.
    pub relay: Relay,
    /// Limits of what the node sends.
    pub bandwidth: Bandwidth,
    /// How blocks are downloaded and kept.
    pub sync: Sync,
    /// What a low reputation leads to.
    pub reputation: Reputation,
    /// Of two branches with equal work, the node continues on one that ends with a block of these
    /// miners, sorted by account. For experiments: normally it continues on the first one.
    pub preferred_miners: Arc<[AccountId]>,
    /// Whether the node emits [`Event::Transfers`](super::Event::Transfers) for received blocks
    /// too, [`Event::Payment`](super::Event::Payment) for the payments of others,
    /// [`Event::Relayed`](super::Event::Relayed) and [`Event::Balances`](super::Event::Balances).
    /// For a node whose peers are not observed. It also reports its own [lost
    /// rewards](super::Event::RewardsLost) and [earlier payments](super::Event::EarlierPayment).
    pub reports_transfers: bool,
    /// Whether the node counts the messages of each peer by kind, for
    /// [`Event::PeerMessages`](super::Event::PeerMessages).
    pub reports_peer_messages: bool,
    /// Intervals and deadlines.
    pub timing: Timing,
    /// What the node does about routers between it and others.
    pub traversal: NatTraversal,
    /// The IP address that the node listens on, which may be unspecified. The driver on sockets
    /// sets it.
    pub listen: Option<IpAddr>,
    /// The IP address or host name, and the port, at which others reach the node from outside its
    /// network.
    pub announce: Option<(String, u16)>,
    /// Makes a plot in memory smaller; see [`Mining::plot_entries`]. All nodes of a network need
    /// the same, so that their shares stay.
    pub plot_divisor: u64,
    /// What custom protocols are told about this node and its cluster.
    pub situation: Option<Arc<Situation>>,
    /// The node dials only its bootstrap addresses and host names, whatever else its address book
    /// has.
    pub dials_only_given: bool,
    /// Keeps networks apart that have the same chain and keys, as a cluster and its copy do. Nodes
    /// connect only if theirs are equal.
    pub realm: Option<String>,
    /// If set, only these nodes need a realm, and any other may dial in without one. Versions
    /// before 0.1.4 never have one.
    pub realm_required_of: Option<Arc<[NodeId]>>,
    /// How much the node accepts from peers, and how much of it it remembers.
    pub limits: Limits,
    /// Whether the user has chosen [`Timing::announce`]. Otherwise, the long batches of
    /// [`Timing::PUBLIC`] apply only if [`Relay::push_transactions`] or
    /// [`Relay::announce_transactions`] is set.
    pub has_explicit_delay: bool,
    /// Whether the user has chosen [`Relay::fan_out`]. Any number other than the default counts as
    /// chosen anyway.
    pub has_explicit_fan_out: bool,
}

impl Config {
    /// The least time between two batches of pushed items. Seconds at every hop would defeat the
    /// purpose of pushing.
    pub(super) fn push_delay(&self) -> Duration {
        let is_public_default =
            self.timing.announce == Timing::PUBLIC.announce && !self.has_explicit_delay;
        if is_public_default { Timing::LAB.announce } else { self.timing.announce }
    }

    /// Whether the size of a new block decides how many peers get it at once.
    pub(super) fn is_fan_out_automatic(&self) -> bool {
        !self.has_explicit_fan_out && self.relay.fan_out == Relay::default().fan_out
    }

    /// The bytes that the uplink sends in this time; [`usize::MAX`] without a limit.
    pub(super) fn uplink_bytes(&self, time: Duration) -> usize {
        let Some(rate) = self.bandwidth.total else { return usize::MAX };
        usize::try_from(u128::from(rate).saturating_mul(time.as_micros()) / 1_000_000)
            .unwrap_or(usize::MAX)
    }

    /// How long the uplink takes for these bytes; zero without a limit.
    pub(super) fn upload_time(&self, bytes: usize) -> Duration {
        let Some(rate) = self.bandwidth.total else { return Duration::ZERO };
        Duration::from_micros((bytes as u64).saturating_mul(1_000_000) / rate.max(1))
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
    /// Unrequested messages that a peer may send at once.
    pub message_burst: u64,
    /// Addresses in the address book, at most
    /// [`MAX_BOOK_ADDRESSES`](super::limits::MAX_BOOK_ADDRESSES).
    pub addresses: usize,
    /// Addresses of one public /24 (IPv4) or /48 (IPv6) among them.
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

    /// The part of the address book for addresses that have never answered. It is the same share of
    /// any book.
    pub(super) const fn new_addresses(&self) -> usize {
        self.addresses.saturating_mul(NEW_ADDRESSES) / BOOK_ADDRESSES
    }

    /// The rest, for those that have.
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
    /// Nothing: it assumes that all nodes can dial each other.
    #[default]
    Off,
    /// It has peers check whether it can be dialed, and spreads no address that fails such a check.
    /// It connects to nodes behind its own router over the local network.
    Checks,
    /// In addition, it connects to other nodes behind routers by hole punching. That takes TCP.
    Punching,
}

/// Limits of what a node sends, in bytes per second; `None` for no limit. Below 35,000 they are
/// inexact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bandwidth {
    /// To one peer.
    pub peer: Option<u64>,
    /// To all peers together.
    pub total: Option<u64>,
}

impl Bandwidth {
    /// For the Internet: a fraction of a home connection for each peer.
    pub const PUBLIC: Self = Self { peer: Some(1 << 20), total: Some(10 << 20) };
}

/// Which addresses a node uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AddressScope {
    /// All that can be dialed, private and loopback addresses included.
    #[default]
    Any,
    /// Only addresses that the Internet routes.
    Routable,
}

/// How addresses are found. With all sources off, only [`super::Command::Connect`] makes
/// connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovery {
    /// Whether the bootstrap addresses are dialed until they answer.
    pub bootstrap: bool,
    /// DNS names that resolve to addresses of nodes, as `host` or `host:port`.
    pub dns_seeds: Vec<String>,
    /// Whether addresses are exchanged with peers.
    pub exchange: bool,
    /// Whether nodes are looked up with Kademlia.
    pub kademlia: bool,
}

impl Discovery {
    /// Only bootstrap addresses: the fixed topology of a preset.
    pub const FIXED: Self =
        Self { bootstrap: true, dns_seeds: Vec::new(), exchange: false, kademlia: false };

    /// Whether a node learns addresses from others.
    pub(super) fn learns(&self) -> bool {
        self.exchange || self.kademlia || !self.dns_seeds.is_empty()
    }
}

impl Default for Discovery {
    fn default() -> Self {
        Self { bootstrap: true, dns_seeds: Vec::new(), exchange: true, kademlia: true }
    }
}

/// How blocks and transactions are sent to peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Relay {
    /// Number of peers that get a new block in full. The others get its header, and request the
    /// block if they need it.
    ///
    /// Unless the number is [chosen](Config::has_explicit_fan_out), a tiny block goes to all peers,
    /// and a large one goes to one peer at a time if [`Bandwidth::total`] is the limit.
    pub fan_out: usize,
    /// Whether transactions are sent in full to all peers. Otherwise, peers that have them already
    /// from others ask for only their ids.
    pub push_transactions: bool,
    /// Whether peers get only the ids of transactions, and request those that they need.
    pub announce_transactions: bool,
    /// Whether larger blocks are sent as short ids of their transactions, which peers take from
    /// their mempools.
    pub compact_blocks: bool,
    /// Number of peers that get published messages in full from the start. The others get their
    /// ids, and request those that they miss. Later, each node chooses the peers that push to it.
    pub mesh: usize,
}

/// How peers get new transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RelayMode {
    /// All get them in full.
    Push,
    /// All get their ids.
    Announce,
    /// Some get them in full, and the others their ids.
    Mixed,
}

impl Relay {
    pub(super) fn mode(&self) -> RelayMode {
        if self.push_transactions {
            RelayMode::Push
        } else if self.announce_transactions {
            RelayMode::Announce
        } else {
            RelayMode::Mixed
        }
    }
}

impl Default for Relay {
    fn default() -> Self {
        Self {
            fan_out: 3,
            push_transactions: false,
            announce_transactions: false,
            compact_blocks: true,
            mesh: 6,
        }
    }
}

/// How blocks are downloaded and kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sync {
    /// How a new node joins a long chain.
    pub mode: SyncMode,
    /// Limit of blocks requested from one peer at a time. Below it, their number follows the line.
    /// More than the default has no effect.
    pub parallel_downloads: usize,
    /// Time before a block is requested again from a peer that did not send it.
    pub retry: Duration,
    /// A node that is more blocks behind than this leaves transactions for later, until it has
    /// caught up.
    pub initial_download: u64,
    /// Limit of the bytes of downloaded blocks per second; `None` for no limit.
    pub bandwidth: Option<u64>,
    /// Number of recent blocks that are kept; `None` for all. Peers cannot download older ones from
    /// this node. The blocks after the last two snapshots are always kept.
    pub keep_blocks: Option<u64>,
}

impl Default for Sync {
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
pub struct Reputation {
    /// The connection is closed.
    pub disconnect: i32,
    /// The peer is banned.
    pub ban: i32,
}

impl Default for Reputation {
    fn default() -> Self {
        Self { disconnect: -2_000, ban: -5_000 }
    }
}

/// How a new node joins a long chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SyncMode {
    /// It validates all blocks.
    #[default]
    Full,
    /// It downloads the state after a recent block, and validates the blocks after it. Older ones
    /// follow in the background.
    Snapshot,
}

/// Intervals and deadlines.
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
    /// How long a peer may take nothing of what is sent to it, and how long an urgent message may
    /// wait. Only with sockets.
    pub stalled: Duration,
    /// Interval between pings.
    pub ping: Duration,
    /// Timeout of a pong.
    pub pong: Duration,
    /// Shortest and longest timeout of a request. In between it is three round trips.
    pub request: (Duration, Duration),
    /// First and longest pause before an address is dialed again.
    pub redial: (Duration, Duration),
    /// Pause before a node on another chain, version or transport is dialed again.
    pub refused: Duration,
    /// Interval between requests for addresses.
    pub peer_exchange: Duration,
    /// How long all requests for addresses get the same answer.
    pub answer: Duration,
    /// Interval between announcements of addresses, and time until the same address is announced
    /// again.
    pub gossip: (Duration, Duration),
    /// Interval between lookups that refresh the routing table.
    pub lookup: Duration,
    /// Interval between queries of the DNS seeds.
    pub dns: Duration,
    /// Interval between feelers; `None` for no feelers.
    pub feeler: Option<Duration>,
    /// Whether the best peers are saved as anchors and dialed first after a restart.
    pub anchors: bool,
    /// Interval at which a changed address book is saved.
    pub save_addresses: Duration,
    /// How long a connection may be idle when slots are scarce.
    pub idle: Duration,
    /// Duration of the first, second and any later ban of the same peer.
    pub bans: [Duration; 3],
    /// How long new transactions are collected; see also [`Config::has_explicit_delay`].
    pub announce: Duration,
    /// Intervals at which the node reports [`Counters::Traffic`](super::Counters) and
    /// [`Counters::Statistics`](super::Counters) by itself. Zero: only on
    /// [`Command::Read`](super::Command::Read).
    pub report: (Duration, Duration),
    /// Interval between requests for introductions, and the pause after failed hole punching and
    /// between checks of the address.
    pub traversal: (Duration, Duration),
    /// How many pings in a row the node can skip for a peer that has dialed it, as long as that
    /// peer's own pings keep arriving.
    pub skipped_pings: u32,
}

impl Timing {
    /// For loopback and presets.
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
        // The user may restart the other node immediately.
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
        // Short, so that they end during a demonstration.
        bans: [Duration::from_secs(10), Duration::from_secs(60), Duration::from_secs(600)],
        announce: Duration::from_millis(5),
        report: (Duration::from_secs(1), Duration::from_secs(10)),
        traversal: (Duration::from_secs(2), Duration::from_secs(60)),
        // People watch the round-trip times, and expect a slow link to show at once.
        skipped_pings: 0,
    };

    /// For the Internet, where traffic costs more.
    pub const PUBLIC: Self = Self {
        connect: Duration::from_secs(3),
        handshake: Duration::from_secs(3),
        frame: Duration::from_secs(10),
        stalled: Duration::from_secs(10),
        // Some gateways forget a connection that was idle for four minutes. A prime, so that it
        // does not coincide with jobs that run every minute.
        ping: Duration::from_secs(211),
        // A connection with two seconds of latency that loses a packet four times in a row takes
        // this long. A missing pong proves nothing before.
        pong: Duration::from_secs(90),
        request: (Duration::from_secs(2), Duration::from_secs(20)),
        redial: (Duration::from_secs(1), Duration::from_secs(300)),
        // It rarely changes.
        refused: Duration::from_secs(600),
        peer_exchange: Duration::from_secs(300),
        // So it takes days to learn the whole address book, and much of it has changed by then.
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
        // The round-trip time is still measured every quarter of an hour.
        skipped_pings: 3,
    };

    pub(super) const fn shortest_request_timeout(&self) -> Duration {
        self.request.0
    }

    pub(super) const fn longest_request_timeout(&self) -> Duration {
        self.request.1
    }

    /// Pause before an address is dialed again after its first failure.
    pub(super) const fn first_redial_pause(&self) -> Duration {
        self.redial.0
    }

    pub(super) const fn longest_redial_pause(&self) -> Duration {
        self.redial.1
    }

    /// Interval between announcements of addresses.
    pub(super) const fn gossip_interval(&self) -> Duration {
        self.gossip.0
    }

    /// Interval between requests for introductions.
    pub(super) const fn introduction_interval(&self) -> Duration {
        self.traversal.0
    }

    /// Interval at which a peer may request checks of its address.
    pub(super) const fn dial_back_interval(&self) -> Duration {
        self.traversal.0
    }

    /// Pause before a check of this node's address is requested again, if it had no result.
    pub(super) fn check_retry(&self) -> Duration {
        self.traversal.0 * CHECK_RETRY_INTERVALS
    }

    /// Interval between checks of this node's address, lookups of the name that it announces, and
    /// local introductions of a peer.
    pub(super) const fn check_interval(&self) -> Duration {
        self.traversal.1
    }

    /// Pause after hole punching with a node has failed repeatedly.
    pub(super) const fn punch_pause(&self) -> Duration {
        self.traversal.1
    }

    /// Time in which the budgets of dials after introductions fill up again.
    pub(super) const fn budget_period(&self) -> Duration {
        self.traversal.1
    }
}

impl Config {
    /// The only node that is accepted at an address, if there is one.
    pub(crate) fn pinned_at(&self, address: SocketAddr) -> Option<NodeId> {
        self.pinned
            .iter()
            .find(|(pinned, _)| canonical(*pinned) == canonical(address))
            .map(|(_, node)| *node)
    }

    /// Accepts only this node at an address, instead of any that was pinned there before.
    pub(crate) fn pin(&mut self, address: SocketAddr, node: NodeId) {
        self.pinned.retain(|(pinned, _)| canonical(*pinned) != canonical(address));
        self.pinned.push((address, node));
    }

    /// Whether a node may be a peer if its address is no bootstrap address.
    pub(super) fn may_be_peer(&self, node: &NodeId) -> bool {
        self.neighbors.as_ref().is_none_or(|neighbors| neighbors.contains_key(node))
    }

    /// Limits of outbound and inbound connections. There is room for all neighbors.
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
            realm_required_of: None,
            ignored: BTreeSet::new(),
            max_per_ip: None,
            address_scope: AddressScope::Any,
            discovery: Discovery::default(),
            relay: Relay::default(),
            bandwidth: Bandwidth::default(),
            sync: Sync::default(),
            reputation: Reputation::default(),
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
            has_explicit_delay: false,
            has_explicit_fan_out: false,
        }
    }
}

/// A miner with limited speed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Mining {
    /// Hashes per second.
    pub tries_per_second: u64,
}

impl Mining {
    /// The default speed: enough for an occasional block, with little CPU usage.
    pub const DEFAULT_TRIES: u64 = 2_000;

    /// Entries of this miner's plot in memory: one for every `divisor` tries per second, and at
    /// least one.
    pub fn plot_entries(self, divisor: u64) -> u64 {
        (self.tries_per_second / divisor.max(1)).max(1)
    }
}
