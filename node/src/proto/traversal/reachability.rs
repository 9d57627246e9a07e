//! Finds out whether others can dial this node: it asks peers to try, as in libp2p's AutoNAT.
//!
//! A connection that arrives is a proof, and a reported failure is only a claim. So one success
//! outweighs any number of failures, and a peer cannot hide a node that others reach.

use super::{Traversal, local_network};
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::discovery::{Discovery, Exposure};
use crate::proto::limits::CHECKING_PEERS;
use crate::proto::peers::{Peer, Peers};
use crate::proto::scope::{AddressReach, accepts_family};
use crate::proto::{ConnectionId, Direction, Event, NatTraversal, Reachability, Time};
use crate::wire::{Capabilities, Message};
use std::cmp::Reverse;
use std::net::SocketAddr;

/// The progress of one peer's dial-back check, which tests whether this node is reachable.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Check {
    #[default]
    None,
    /// The reachability check will be requested when the handshake completes.
    Due,
    Requested {
        /// Whether the peer has made a connection to this node.
        has_dialed: bool,
        deadline: Time,
    },
    Done(Verdict),
}

/// The result of a reachability check. Of several results, the greatest in the derived order
/// counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Verdict {
    /// The address range of the peer that made the check. It matters because being reachable from
    /// the same network says nothing about being reachable from the Internet.
    pub(super) range: AddressReach,
    pub(super) is_reachable: bool,
    /// Whether the address that the peer saw has the port that this node advertises.
    pub(super) keeps_port: bool,
    /// The address at which the peer dialed this node, or else the one that it sees this node's
    /// connection come from.
    pub(super) address: SocketAddr,
    /// Whether the address that the peer saw differs from this machine's, so that a NAT is in
    /// between. If the driver does not tell, one is assumed.
    pub(super) is_translated: bool,
}

/// Returns whether this node listens on an interface that the peer's network can reach. On
/// loopback, that is only true for peers on the same machine.
fn listens_in_range(cx: &Context, peer: &Peer) -> bool {
    let is_on_loopback = cx
        .config
        .listen
        .or(cx.config.address.map(|address| address.ip()))
        .is_some_and(|ip| ip.is_loopback());
    cx.config.port != 0 && (!is_on_loopback || peer.range() == AddressReach::Machine)
}

/// Returns whether this node listens on an interface and IP version that the peer could dial, if
/// nothing on the way blocks it.
fn listens_for(cx: &Context, peer: &Peer) -> bool {
    listens_in_range(cx, peer)
        && cx.config.listen.is_none_or(|listen| accepts_family(listen, peer.address.ip()))
}

impl Traversal {
    /// Returns whether nodes in this address range are known to be unable to dial this node.
    pub(super) fn is_blocked_from(&self, range: AddressReach) -> bool {
        self.verdict.is_some_and(|verdict| !verdict.is_reachable && range >= verdict.range)
    }

    /// Returns the latest deadline among the pending reachability checks.
    fn checks_deadline(&self) -> Time {
        let deadlines = self.peers.values().filter_map(|peer| match peer.check {
            Check::Requested { deadline, .. } => Some(deadline),
            _ => None,
        });
        deadlines.max().unwrap_or(Time(0))
    }

    /// Summarizes this node's reachability for discovery. If no peer can check the node's address,
    /// the node signs that address unverified.
    pub(super) fn exposure(&self) -> Exposure {
        match self.verdict {
            None => Exposure { reachable_from: None, hidden_until: self.checks_deadline() },
            Some(Verdict { is_reachable: true, keeps_port: true, range, .. }) => {
                Exposure { reachable_from: Some(range), hidden_until: Time(0) }
            }
            Some(_) => Exposure { reachable_from: None, hidden_until: Time::MAX },
        }
    }

    /// Makes the reachability checks run again soon, because the node's address or port has
    /// changed.
    pub(crate) fn check_soon(&mut self) {
        self.next_checks = Time(0);
    }

    pub(crate) fn reachability(&self) -> Reachability {
        match self.verdict {
            None => self
                .wrong_family
                .map_or(Reachability::Unknown, |address| Reachability::WrongFamily { address }),
            Some(Verdict { is_reachable: true, address, .. }) => {
                Reachability::Reachable { address }
            }
            Some(Verdict { is_translated: true, address, keeps_port, .. }) => {
                Reachability::BehindRouter { address, keeps_port }
            }
            Some(Verdict { address, .. }) => Reachability::Blocked { address },
        }
    }

    /// Reports that a new peer cannot dial this node because it uses the other IP version, unless
    /// other peers have checked the node.
    pub(super) fn note_family(&mut self, cx: &mut Context, peer: &Peer) {
        let is_wrong = cx.config.traversal != NatTraversal::Off
            && listens_in_range(cx, peer)
            && !listens_for(cx, peer);
        if is_wrong && self.reachability() == Reachability::Unknown {
            self.wrong_family = cx.config.listen.map(|ip| SocketAddr::new(ip, cx.config.port));
            cx.event(Event::Reachability { reachability: self.reachability() });
        }
    }

    /// Returns the port and the NAT traversal capabilities to advertise in the `Hello` to this
    /// peer, and marks a reachability check as due if one is needed.
    pub(crate) fn offer(
        &mut self,
        cx: &Context,
        peers: &Peers,
        discovery: &Discovery,
        connection: ConnectionId,
    ) -> (u16, Capabilities) {
        let Some(peer) = peers.get(&connection) else { return (0, Capabilities::default()) };
        let port = discovery.port(cx, peer.range());
        let punching = match cx.config.traversal {
            NatTraversal::Off => return (port, Capabilities::default()),
            NatTraversal::Checks => 0,
            NatTraversal::Punching => Capabilities::PUNCHING.0,
        };
        let local = if local_network::is_enabled(cx) { Capabilities::LOCAL_ADDRESSES.0 } else { 0 };
        let offered = Capabilities(Capabilities::ADDRESS_CHECKS.0 | punching | local);

        // Port 0 tells the peer that it cannot dial this node.
        if !listens_for(cx, peer) || self.is_punched(connection) {
            return (0, offered);
        }
        if discovery.exposure.is_reachable_from(peer.range()) {
            return (port, offered);
        }
        self.peer(connection).check = Check::Due;
        let port = if self.is_blocked_from(peer.range()) { 0 } else { port };
        (port, Capabilities(offered.0 | Capabilities::UNCHECKED_PORT.0))
    }

    pub(super) fn request_check(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &mut Discovery,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers
            .get(&connection)
            .filter(|peer| peer.capabilities.has(Capabilities::ADDRESS_CHECKS))
        else {
            return;
        };
        let timing = &cx.config.timing;
        let deadline = cx.now + timing.connect + timing.handshake * 2;
        self.next_checks = deadline + timing.check_retry();
        self.peer(connection).check =
            Check::Requested { has_dialed: peer.direction == Direction::Inbound, deadline };
        discovery.exposure = self.exposure();
        let port = discovery.port(cx, peer.range());
        peers.send(cx, connection, Message::CheckAddress { port });
    }

    /// Repeats the reachability checks at long intervals, because a user can forward the port at
    /// any time.
    pub(super) fn renew_checks(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &mut Discovery,
    ) {
        // Update the verdict first, because a peer may have missed the deadline of its check.
        self.update_verdict(cx, peers, discovery);
        if cx.now < self.next_checks {
            return;
        }
        for peer in self.peers.values_mut().filter(|peer| peer.check != Check::Due) {
            peer.check = Check::None;
        }
        discovery.exposure = self.exposure();
        let can_check = |connection: ConnectionId, peer: &Peer| {
            peer.capabilities.has(Capabilities::ADDRESS_CHECKS)
                && listens_for(cx, peer)
                && !self.is_punched(connection)
        };
        let able = peers.ready().filter(|(connection, peer)| can_check(**connection, peer));
        // Prefer the widest address range, and then peers that this node has dialed, because only
        // those make a new connection for the check.
        let mut ranked: Vec<_> = able
            .map(|(connection, peer)| {
                (Reverse(peer.range()), peer.direction == Direction::Inbound, *connection)
            })
            .collect();
        ranked.sort();
        for (.., connection) in ranked.into_iter().take(CHECKING_PEERS) {
            self.request_check(cx, peers, discovery, connection);
        }
    }

    /// Records that `node` has dialed this node, which corroborates any reachability check that
    /// this node has requested from it.
    pub(super) fn note_dialed_by(&mut self, peers: &Peers, node: NodeId) {
        for (connection, state) in &mut self.peers {
            if let Check::Requested { has_dialed, .. } = &mut state.check {
                *has_dialed |= peers.get(connection).is_some_and(|peer| peer.id == node);
            }
        }
    }

    /// Handles a peer's report of whether it could dial this node back.
    pub(crate) fn on_address_checked(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        discovery: &mut Discovery,
        connection: ConnectionId,
        address: SocketAddr,
        is_reachable: bool,
    ) {
        let (Some(peer), Some(state)) = (peers.get(&connection), self.peers.get_mut(&connection))
        else {
            return;
        };
        let Check::Requested { has_dialed, .. } = state.check else { return };

        let expected_port =
            if is_reachable { discovery.port(cx, peer.range()) } else { cx.config.port };
        let keeps_port = address.port() == expected_port;
        let is_translated = state.local_ip != Some(address.ip());
        let verdict =
            Verdict { range: peer.range(), is_reachable, keeps_port, address, is_translated };

        // The report counts only if it agrees with whether the peer's connection has arrived.
        if is_reachable == has_dialed {
            state.check = Check::Done(verdict);
            self.next_checks = cx.now + cx.config.timing.check_interval();
        } else {
            state.check = Check::None;
        }
        self.update_verdict(cx, peers, discovery);
    }

    /// Adopts the verdict that the checks support, if any, and reports it if it has changed.
    fn update_verdict(&mut self, cx: &mut Context, peers: &Peers, discovery: &mut Discovery) {
        if let Some(best) = self.conclude(cx, peers) {
            // The port is left out of the comparison, because a router with random ports shows each
            // peer a different one.
            let gist =
                |verdict: Verdict| (verdict.is_reachable, verdict.keeps_port, verdict.address.ip());
            let has_changed = self.verdict.map(gist) != Some(gist(best));
            self.verdict = Some(best);
            if has_changed {
                cx.event(Event::Reachability { reachability: self.reachability() });
                if best.is_reachable {
                    discovery.announce_address(cx);
                }
            }
        }
        discovery.exposure = self.exposure();
    }

    /// Returns the reachability verdict that the current check results support, if they support
    /// one.
    fn conclude(&self, cx: &Context, peers: &Peers) -> Option<Verdict> {
        let results = self.peers.values().filter_map(|peer| {
            if let Check::Done(verdict) = peer.check { Some(verdict) } else { None }
        });
        let best = results.max()?;
        // A result from a narrower address range doesn't overturn one from a wider range.
        if self.verdict.is_some_and(|old| best.range < old.range) {
            return None;
        }
        if best.is_reachable {
            return Some(best);
        }

        // A failure counts only once no check is pending, and only if no peer in that range has
        // dialed this node.
        let are_checks_over = self.checks_deadline() <= cx.now;
        let was_dialed = peers.ready().any(|(connection, peer)| {
            peer.direction == Direction::Inbound
                && peer.range() >= best.range
                && !self.is_punched(*connection)
        });
        (are_checks_over && !was_dialed).then_some(best)
    }
}
