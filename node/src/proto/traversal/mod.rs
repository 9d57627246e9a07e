//! NAT traversal: whether others can dial this node, and how two nodes connect if neither can be
//! dialed.
//!
//! | File | Topic |
//! |---|---|
//! | `reachability` | this node asks peers to dial it, to learn whether it is behind a router |
//! | `dial_back` | this node does that for its peers |
//! | `punching` | this node connects through its router by hole punching |
//! | `introduction` | this node tells two of its peers where and when to dial each other |
//! | `local_network` | two nodes behind one router exchange their private addresses |
//! | `budget` | limits the dials that other nodes can cause |

mod budget;
mod dial_back;
mod introduction;
mod local_network;
mod punching;
mod reachability;

use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::discovery::Discovery;
use crate::proto::limits::{DIAL_BACKS, PUNCH_BUDGET};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, NatTraversal, Time};
use crate::small_map::SmallMap;
use crate::util::TokenBucket;
use local_network::LocalIntroduction;
use punching::Punching;
use reachability::{Check, Verdict};
use std::net::{IpAddr, SocketAddr};

/// A node's NAT traversal state, which finds out who can dial it, and connects it to other nodes
/// behind routers.
#[derive(Default)]
pub(crate) struct Traversal {
    peers: SmallMap<ConnectionId, PeerState>,
    /// Whether this node is reachable, according to its peers' dial-back checks. The result
    /// outlasts the peers that made them.
    verdict: Option<Verdict>,
    /// When peers are next asked to check whether this node can be dialed.
    next_checks: Time,
    /// The address at which this node listens, recorded if it has had a peer that uses the other IP
    /// version.
    wrong_family: Option<SocketAddr>,
    punching: Punching,
    /// The rate limit on failed dials that all peers together cause through introductions.
    budget: TokenBucket,
}

/// The NAT traversal state of one connection.
#[derive(Default)]
struct PeerState {
    /// The progress of this peer's check of whether this node can be dialed.
    check: Check,
    /// The rate limit on the dial-back checks that this peer may request.
    dial_backs: TokenBucket,
    /// The port at which this node failed to dial the peer back, if it did.
    blocked_port: Option<u16>,
    /// The time before which this peer is not introduced to another one for hole punching.
    introduced_until: Time,
    /// Whether this node has asked the peer for a hole-punching introduction.
    awaits_introduction: bool,
    /// The rate limit on failed dials that this peer causes through introductions.
    budget: TokenBucket,
    /// Whether hole punching made the connection.
    is_punched: bool,
    /// The address from which this machine has dialed the connection, if the driver knows it.
    local_ip: Option<IpAddr>,
    local: LocalIntroduction,
}

impl Traversal {
    fn peer(&mut self, connection: ConnectionId) -> &mut PeerState {
        self.peers.get_or_default(connection)
    }

    fn is_punched(&self, connection: ConnectionId) -> bool {
        self.peers.get(&connection).is_some_and(|peer| peer.is_punched)
    }

    /// Returns the name, current size and limit of each bounded collection in NAT traversal.
    pub(crate) fn sizes(&self, cx: &Context) -> [(&'static str, usize, usize); 2] {
        [
            ("checks of addresses", cx.dials.checks().count(), DIAL_BACKS),
            ("attempts at hole punching", self.punching.len(), PUNCH_BUDGET as usize),
        ]
    }

    pub(crate) fn start(cx: &mut Context) {
        if cx.config.traversal != NatTraversal::Off {
            // The first timer is jittered, because two nodes that ask for each other at the same
            // moment would both be initiators.
            let first = cx.jitter(cx.config.timing.introduction_interval());
            cx.set_timer(first, Timer::Traversal);
        }
    }

    pub(crate) fn on_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &mut Discovery,
    ) {
        cx.set_timer_with_jitter(cx.config.timing.introduction_interval(), Timer::Traversal);
        self.renew_checks(cx, peers, discovery);
        self.request_introduction(cx, peers, discovery);
        for connection in peers.ready().map(|(connection, _)| *connection).collect::<Vec<_>>() {
            self.introduce_locally(cx, peers, connection);
        }
    }

    /// Handles a new inbound connection, which may complete a hole punch or a reachability check.
    pub(crate) fn on_accepted(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        node: NodeId,
    ) {
        self.on_punch_accepted(cx, peers, connection);
        self.note_dialed_by(peers, node);
    }

    pub(crate) fn note_local_ip(&mut self, peers: &Peers, connection: ConnectionId, ip: IpAddr) {
        if peers.get(&connection).is_some() {
            self.peer(connection).local_ip = Some(ip.to_canonical());
        }
    }

    /// Starts NAT traversal for a peer whose handshake has completed: requests a reachability check
    /// if one is due, and introduces it to peers behind the same router.
    pub(crate) fn on_new_peer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &mut Discovery,
        connection: ConnectionId,
    ) {
        if self.peers.get(&connection).is_some_and(|peer| peer.check == Check::Due) {
            self.request_check(cx, peers, discovery, connection);
        }
        if let Some(peer) = peers.get(&connection) {
            self.note_family(cx, peer);
        }
        self.introduce_locally(cx, peers, connection);
    }

    /// Drops the NAT traversal state of a connection that has ended, and updates what discovery
    /// knows of this node's reachability.
    pub(crate) fn on_disconnected(&mut self, discovery: &mut Discovery, connection: ConnectionId) {
        if self.peers.remove(&connection).is_some() {
            discovery.exposure = self.exposure();
        }
    }
}
