//! Finds out whether others can dial this node: it asks peers to try, as in libp2p's AutoNAT.
//!
//! A connection that arrives is a proof, and a reported failure is only a claim. So one success outweighs any number of failures, and
//! a peer cannot hide a node that others reach.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::discovery::Discovery;
use crate::proto::limits::{CHECK_RETRY_INTERVALS, CHECKING_PEERS};
use crate::proto::peers::{Peer, Peers};
use crate::proto::scope::Range;
use crate::proto::{ConnectionId, Direction, Event, NatTraversal, Reachability, Time};
use crate::wire::{Capabilities, Message};
use std::cmp::Reverse;
use std::net::SocketAddr;

/// A peer's check of this node's address.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Check {
    #[default]
    None,
    /// It is requested when the handshake completes.
    Due,
    Requested {
        /// Whether the peer has made a connection to this node.
        has_dialed: bool,
        deadline: Time,
    },
    Done(Verdict),
}

/// The result of a check. Of several results the greatest one counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Verdict {
    /// Where the peer is. That a neighbor in the same network can dial this node says nothing about the Internet.
    pub(super) range: Range,
    pub(super) is_reachable: bool,
    /// Whether `address` has the port that this node names to its peers.
    pub(super) keeps_port: bool,
    /// Where the peer dialed this node, or else where it sees this node's connection come from.
    address: SocketAddr,
}

impl Traversal {
    /// Whether nodes in this range are known to reach this node at the port that it names.
    pub(super) fn is_reachable_from(&self, range: Range) -> bool {
        self.verdict.is_some_and(|verdict| verdict.is_reachable && verdict.keeps_port && range <= verdict.range)
    }

    /// Whether nodes in this range are known not to reach this node.
    pub(super) fn is_blocked_from(&self, range: Range) -> bool {
        self.verdict.is_some_and(|verdict| !verdict.is_reachable && range >= verdict.range)
    }

    fn awaits_check(&self, now: Time) -> bool {
        self.peers.values().any(|peer| matches!(peer.check, Check::Requested { deadline, .. } if now < deadline))
    }

    /// Whether the node must not sign its address. If no peer can check the address, the node signs it on trust.
    pub(in crate::proto::discovery) fn hides_address(&self, now: Time) -> bool {
        self.verdict.map_or_else(|| self.awaits_check(now), |verdict| !(verdict.is_reachable && verdict.keeps_port))
    }

    /// The node's address or port has changed.
    pub(in crate::proto::discovery) fn check_soon(&mut self) {
        self.next_checks = Time(0);
    }
}

/// Whether this node listens where a peer could dial it, unless something is in between.
fn listens_for(cx: &Context, peer: &Peer) -> bool {
    let is_on_loopback = cx.config.address.is_some_and(|address| address.ip().is_loopback());
    cx.config.port != 0 && (!is_on_loopback || peer.range() == Range::Machine)
}

impl Discovery {
    pub(crate) fn reachability(&self) -> Reachability {
        match self.traversal.verdict {
            None => Reachability::Unknown,
            Some(Verdict { is_reachable: true, address, .. }) => Reachability::Reachable { address },
            Some(Verdict { address, keeps_port, .. }) => Reachability::BehindRouter { address, keeps_port },
        }
    }

    /// The port and the capabilities that a Hello to this peer has.
    pub(crate) fn introduce_self(&mut self, cx: &Context, peers: &Peers, connection: ConnectionId) -> (u16, Capabilities) {
        let port = self.port(cx);
        let offered = match cx.config.traversal {
            NatTraversal::Off => return (port, Capabilities::default()),
            NatTraversal::Checks => Capabilities::ADDRESS_CHECKS,
            NatTraversal::Punching => Capabilities(Capabilities::ADDRESS_CHECKS.0 | Capabilities::PUNCHING.0),
        };
        let traversal = &mut self.traversal;
        let Some(peer) = peers.get(&connection).filter(|peer| listens_for(cx, peer) && !traversal.is_punched(connection)) else {
            return (0, offered);
        };
        if traversal.is_reachable_from(peer.range()) {
            return (port, offered);
        }
        traversal.peer(connection).check = Check::Due;
        let port = if traversal.is_blocked_from(peer.range()) { 0 } else { port };
        (port, Capabilities(offered.0 | Capabilities::UNCHECKED_PORT.0))
    }

    /// Asks a new peer for a check, if this node's Hello left the question open.
    pub(in crate::proto::discovery) fn request_due_check(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        if self.traversal.peers.get(&connection).is_some_and(|peer| peer.check == Check::Due) {
            self.request_check(cx, peers, connection);
        }
    }

    fn request_check(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let Some(peer) = peers.get(&connection).filter(|peer| peer.capabilities.has(Capabilities::ADDRESS_CHECKS)) else {
            return;
        };
        let timing = &cx.config.timing;
        let deadline = cx.now + timing.connect + timing.handshake * 2;
        self.traversal.next_checks = deadline + timing.traversal.0 * CHECK_RETRY_INTERVALS;
        self.traversal.peer(connection).check = Check::Requested { has_dialed: peer.direction == Direction::Inbound, deadline };
        let port = self.port(cx);
        peers.send(cx, connection, Message::CheckAddress { port });
    }

    /// Repeats the checks at long intervals, because a user can forward the port at any time.
    pub(super) fn renew_checks(&mut self, cx: &mut Context, peers: &mut Peers) {
        // A peer may have missed its deadline.
        self.update_verdict(cx, peers);
        if cx.now < self.traversal.next_checks {
            return;
        }
        self.traversal.peers.values_mut().filter(|peer| peer.check != Check::Due).for_each(|peer| peer.check = Check::None);
        let can_check = |connection: ConnectionId, peer: &Peer| {
            peer.capabilities.has(Capabilities::ADDRESS_CHECKS) && listens_for(cx, peer) && !self.traversal.is_punched(connection)
        };
        let able = peers.ready().filter(|(connection, peer)| can_check(**connection, peer));
        // Only a peer that this node dialed makes a new connection for the check.
        let mut ranked: Vec<_> =
            able.map(|(connection, peer)| (Reverse(peer.range()), peer.direction == Direction::Inbound, *connection)).collect();
        ranked.sort_unstable();
        for (.., connection) in ranked.into_iter().take(CHECKING_PEERS) {
            self.request_check(cx, peers, connection);
        }
    }

    /// A node has dialed this one, perhaps for a check.
    pub(crate) fn note_dialed_by(&mut self, peers: &Peers, node: NodeId) {
        for (connection, state) in &mut self.traversal.peers {
            if let Check::Requested { has_dialed, .. } = &mut state.check {
                *has_dialed |= peers.get(connection).is_some_and(|peer| peer.id == node);
            }
        }
    }

    /// A peer reports the result of its check.
    pub(crate) fn on_address_checked(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
        address: SocketAddr,
        is_reachable: bool,
    ) {
        let keeps_port = address.port() == if is_reachable { self.port(cx) } else { cx.config.port };
        let (Some(peer), Some(state)) = (peers.get(&connection), self.traversal.peers.get_mut(&connection)) else { return };
        let Check::Requested { has_dialed, .. } = state.check else { return };
        let verdict = Verdict { range: peer.range(), is_reachable, keeps_port, address };
        state.check = if is_reachable == has_dialed { Check::Done(verdict) } else { Check::None };
        if is_reachable == has_dialed {
            self.traversal.next_checks = cx.now + cx.config.timing.traversal.1;
        }
        self.update_verdict(cx, peers);
    }

    fn update_verdict(&mut self, cx: &mut Context, peers: &Peers) {
        let traversal = &self.traversal;
        let results =
            traversal.peers.values().filter_map(|peer| if let Check::Done(verdict) = peer.check { Some(verdict) } else { None });
        let Some(best) = results.max().filter(|best| traversal.verdict.is_none_or(|old| best.range >= old.range)) else { return };
        let was_dialed = |(connection, peer): (&ConnectionId, &Peer)| {
            peer.direction == Direction::Inbound && peer.range() >= best.range && !traversal.is_punched(*connection)
        };
        if !best.is_reachable && (traversal.awaits_check(cx.now) || peers.ready().any(was_dialed)) {
            return;
        }
        // A router with random ports shows each peer another one, which is no news.
        let news = |verdict: Verdict| (verdict.is_reachable, verdict.keeps_port, verdict.address.ip());
        if self.traversal.verdict.replace(best).map(news) != Some(news(best)) {
            cx.event(Event::Reachability { reachability: self.reachability() });
            if best.is_reachable {
                self.announce_address(cx);
            }
        }
    }
}
