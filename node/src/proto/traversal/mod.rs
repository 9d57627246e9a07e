//! NAT traversal: whether others can dial this node, and how two nodes connect if neither can be
//! dialed.
//!
//! | File | Topic |
//! |---|---|
//! | `reachability` | this node asks peers to dial it, and concludes whether it is behind a router |
//! | `dial_back` | this node does that for its peers |
//! | `punching` | this node connects through its router |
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

/// Finds out who can dial this node, and connects it to other nodes behind routers.
#[derive(Default)]
pub(crate) struct Traversal {
    peers: SmallMap<ConnectionId, PeerState>,
    /// What the checks of this node's address have shown. It outlasts the peers that made them.
    verdict: Option<Verdict>,
    /// When the address is checked again.
    next_checks: Time,
    /// Where this node listens, if it has had a peer that uses the other address family.
    wrong_family: Option<SocketAddr>,
    punching: Punching,
    /// Dials that peers have caused, and that have not succeeded.
    budget: TokenBucket,
}

/// What is remembered about one connection.
#[derive(Default)]
struct PeerState {
    /// The peer's check of this node's address.
    check: Check,
    /// Checks that the peer may request.
    dial_backs: TokenBucket,
    /// The port at which this node could not dial the peer.
    blocked_port: Option<u16>,
    /// The peer is not introduced to another one before this time.
    introduced_until: Time,
    /// Whether this node has asked the peer for an introduction.
    awaits_introduction: bool,
    /// Dials that the peer has caused, and that have not succeeded.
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

    /// Sizes against their limits: name, size, limit.
    pub(crate) fn sizes(&self, cx: &Context) -> [(&'static str, usize, usize); 2] {
        [
            ("checks of addresses", cx.dials.checks().count(), DIAL_BACKS),
            ("attempts at hole punching", self.punching.len(), PUNCH_BUDGET as usize),
        ]
    }

    pub(crate) fn start(cx: &mut Context) {
        if cx.config.traversal != NatTraversal::Off {
            // Two nodes that ask for each other at the same moment would both be initiators.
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

    /// There is a new inbound connection.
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

    /// A handshake completed: there is a new peer.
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
        peers.get(&connection).into_iter().for_each(|peer| self.note_family(cx, peer));
        self.introduce_locally(cx, peers, connection);
    }

    /// A connection has ended.
    pub(crate) fn on_disconnected(&mut self, discovery: &mut Discovery, connection: ConnectionId) {
        if self.peers.remove(&connection).is_some() {
            discovery.exposure = self.exposure();
        }
    }
}
