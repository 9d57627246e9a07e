//! Connects two nodes behind one router over their local network. Many routers do not loop back
//! what is sent to their outer address.
//!
//! A common peer that sees two nodes at one IP address asks the first for its local address, and
//! passes that on to the second, which dials it. If the second cannot, it sends its own address the
//! same way back. A node thus sends its private address only within such an introduction, and only
//! to a peer that it has dialed itself.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::peers::{Peer, Peers};
use crate::proto::scope::{accepts_family, is_dialable, is_private};
use crate::proto::{ConnectionId, Direction, NatTraversal, Time};
use crate::wire::{Capabilities, Message, mapped};
use rand::seq::IndexedRandom;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// What a node remembers about one connection in order to introduce peers behind the same router to
/// each other.
#[derive(Default)]
pub(super) struct LocalIntroduction {
    /// When this peer is next introduced to an earlier peer at the same IP address.
    due: Time,
    /// The connection of the peer that this one was introduced to. This peer may send its private
    /// address there, once.
    partner: Option<ConnectionId>,
    /// The time until which this peer's local introduction may still be in progress.
    busy_until: Time,
}

/// Returns whether this node takes part in introductions over the local network. A node that
/// exchanges no addresses keeps its own to itself too.
pub(super) fn is_enabled(cx: &Context) -> bool {
    cx.config.traversal != NatTraversal::Off
        && cx.config.discovery.exchange
        && cx.config.neighbors.is_none()
}

fn local_address(node: NodeId, address: SocketAddr) -> Message {
    Message::LocalAddress { node, ip: mapped(address.ip()), port: address.port() }
}

/// Returns the address at which nodes in the same local network can dial this one, if there is any.
/// `local_ip` is the private address that its outbound connections come from.
fn private_listen_address(cx: &Context, local_ip: IpAddr) -> Option<SocketAddr> {
    if cx.config.port == 0 {
        return None;
    }

    let ip = match cx.config.listen {
        None => local_ip,
        Some(listen) if listen.is_unspecified() && accepts_family(listen, local_ip) => local_ip,
        Some(listen) if !listen.is_unspecified() && is_private(listen) => listen,
        Some(_) => return None,
    };
    Some(SocketAddr::new(ip, cx.config.port))
}

/// Returns whether a connection to `node` would be useful: it isn't this node, isn't banned, and
/// isn't already a permanent peer.
fn is_wanted(cx: &Context, peers: &Peers, node: NodeId) -> bool {
    node != cx.id
        && !peers.is_banned(&node, cx.now)
        && !peers.values().any(|peer| peer.id == node && peer.is_known_permanent())
}

impl Traversal {
    /// Returns whether a peer's connection has this direction, and can be used to introduce nodes
    /// behind the same router to each other.
    fn takes_part(
        &self,
        cx: &Context,
        connection: ConnectionId,
        peer: &Peer,
        direction: Direction,
    ) -> bool {
        let is_able = peer.is_ready()
            && peer.capabilities.has(Capabilities::LOCAL_ADDRESSES)
            && !self.is_punched(connection);
        is_enabled(cx) && peer.direction == direction && is_able
    }

    /// Introduces a peer to an earlier one that connected from the same IP address, if an
    /// introduction is due. This connects all peers from one address in a tree, and each repeated
    /// introduction may add another link.
    pub(super) fn introduce_locally(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let now = cx.now;
        let Some(newer) = peers.get(&connection) else { return };
        let is_due = self.peers.get(&connection).is_none_or(|state| state.local.due <= now);
        if !is_due || !self.is_available(cx, connection, newer) {
            return;
        }

        let node = newer.id;
        let ip = newer.address.ip();
        let same_address = peers
            .iter()
            .filter(|(_, peer)| peer.address.ip() == ip && !ip.is_loopback() && peer.id != node);
        let older: Vec<_> = same_address.filter(|(other, _)| **other < connection).collect();
        // Give up for good only if there is no older connection at all. One that is unavailable may
        // still complete its handshake.
        if older.is_empty() {
            self.peer(connection).local.due = Time::MAX;
            return;
        }
        let available: Vec<_> = older
            .into_iter()
            .filter(|(other, peer)| self.is_available(cx, **other, peer))
            .map(|(other, _)| *other)
            .collect();
        let Some(&partner) = available.choose(&mut cx.rng) else { return };

        let timing = &cx.config.timing;
        let busy_until = now + timing.connect + timing.handshake;
        self.peer(connection).local.due = now + timing.check_interval();
        for (one, other) in [(connection, partner), (partner, connection)] {
            let state = self.peer(one);
            state.local.partner = Some(other);
            state.local.busy_until = busy_until;
            // Hole punching waits for this introduction, and gets its turn if it fails.
            state.introduced_until = busy_until;
        }
        peers.send(cx, partner, Message::GetLocalAddress { node });
    }

    /// Returns whether this node can introduce a peer to others behind the same router now: the
    /// peer has dialed this node, supports such introductions, and isn't busy with another one.
    fn is_available(&self, cx: &Context, connection: ConnectionId, peer: &Peer) -> bool {
        self.takes_part(cx, connection, peer, Direction::Inbound)
            && self.peers.get(&connection).is_none_or(|state| state.local.busy_until <= cx.now)
    }

    /// Returns this node's private IP address, if it has dialed this peer through a router.
    fn address_behind_router(
        &self,
        cx: &Context,
        peers: &Peers,
        connection: ConnectionId,
    ) -> Option<IpAddr> {
        let peer = peers
            .get(&connection)
            .filter(|peer| self.takes_part(cx, connection, peer, Direction::Outbound))?;
        self.peers
            .get(&connection)?
            .local_ip
            .filter(|ip| is_private(*ip) && peer.discovery.observed_ip != Some(*ip))
    }

    /// Sends this node's address in its local network to `node`, through the common peer on `via`.
    pub(crate) fn send_local_address(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        via: ConnectionId,
        node: NodeId,
    ) {
        let Some(local_ip) = self.address_behind_router(cx, peers, via) else { return };
        if !is_wanted(cx, peers, node) {
            return;
        }

        let nowhere = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), 0);
        let address = private_listen_address(cx, local_ip).unwrap_or(nowhere);
        peers.send(cx, via, local_address(node, address));
    }

    /// Handles a private address from a peer. Over an inbound connection it is the peer's own, to
    /// be forwarded to `node`. Otherwise it is that of `node`, to be dialed.
    pub(crate) fn on_local_address(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &Discovery,
        connection: ConnectionId,
        node: NodeId,
        address: SocketAddr,
    ) {
        let Some(sender) = peers.get(&connection) else { return };
        if sender.direction == Direction::Inbound {
            // Forward the address only to the partner that the sender was introduced to, and only
            // once.
            let state = self.peers.get_mut(&connection);
            let is_named =
                |partner: &mut ConnectionId| peers.get(partner).is_some_and(|peer| peer.id == node);
            if let Some(partner) = state.and_then(|state| state.local.partner.take_if(is_named)) {
                let message = local_address(sender.id, address);
                peers.send(cx, partner, message);
            }
            return;
        }

        if self.address_behind_router(cx, peers, connection).is_none()
            || !is_wanted(cx, peers, node)
        {
            return;
        }
        let may_dial = is_private(address.ip())
            && is_dialable(address)
            && !peers.is_address_banned(&address.ip(), cx.now);
        let has_room = discovery.taken_slots(cx, peers) < cx.config.max_outbound
            && self.has_budget(cx, connection);
        if !may_dial || !has_room || cx.stopping {
            // Let the other node try the opposite direction.
            return self.send_local_address(cx, peers, connection, node);
        }
        if cx.dials.iter().all(|(dialed, _)| dialed != address) {
            self.charge(cx, connection);
            cx.dials.reserved_slots += 1;
            cx.dial(address, DialPurpose::Local { node, via: connection });
        }
    }

    /// Handles the result of dialing the private address of `node`. If that failed, sends this
    /// node's own address, so that `node` can try the other direction.
    pub(crate) fn on_local_dial(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        via: ConnectionId,
        node: NodeId,
        is_reached: bool,
    ) {
        cx.dials.reserved_slots -= 1;
        tracing::debug!(%node, is_reached, "dialed a node at its address in the local network");
        if is_reached { self.refund(via) } else { self.send_local_address(cx, peers, via, node) }
    }
}
