//! Checks for a peer whether it can be dialed. The peer chooses only the port: the IP address is that of its connection.

use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::discovery::Discovery;
use crate::proto::limits::{DIAL_BACK_BURST, DIAL_BACKS};
use crate::proto::peers::Peers;
use crate::proto::{ConnectionId, DialError, Direction, DisconnectReason, NatTraversal, Output};
use crate::util::Rate;
use crate::wire::{Message, mapped};
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The addresses that are being dialed, each with the connection of the peer that asked.
pub(super) type DialBacks = BTreeMap<SocketAddr, ConnectionId>;

fn answer(cx: &mut Context, peers: &mut Peers, connection: ConnectionId, address: SocketAddr, reachable: bool) {
    peers.send(cx, connection, Message::AddressChecked { ip: mapped(address.ip()), port: address.port(), reachable });
}

impl Discovery {
    /// A peer asks for a check. A request beyond the limits gets no answer, and the peer repeats it later.
    pub(crate) fn on_check_address(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, port: u16) {
        let Some(peer) = peers.get(&connection).filter(|_| cx.config.traversal != NatTraversal::Off) else { return };
        let (mut address, direction, traversal) = (peer.address, peer.direction, &mut self.traversal);
        let rate = Rate { burst: DIAL_BACK_BURST, count: 1, per: cx.config.timing.traversal.0 };
        if traversal.is_punched(connection) || !traversal.peer(connection).dial_backs.take(1, &rate, cx.now) {
            return;
        }
        if direction == Direction::Outbound {
            return answer(cx, peers, connection, address, true);
        }
        address.set_port(port);
        let dial_backs = &mut traversal.dial_backs;
        if cx.config.address_scope.takes(&address) && dial_backs.len() < DIAL_BACKS && !dial_backs.contains_key(&address) {
            dial_backs.insert(address, connection);
            // Not from the listening port, which the peer's router lets through since the peer has dialed it.
            cx.out.push(Output::Dial(address));
        }
    }

    /// Whether a dial of this address is for a check.
    pub(in crate::proto::discovery) fn is_checking(&self, address: &SocketAddr) -> bool {
        self.traversal.dial_backs.contains_key(address)
    }

    /// The dial of a check has reached `node`. Returns whether that is the peer that asked.
    pub(crate) fn on_check_connected(&mut self, cx: &mut Context, peers: &mut Peers, address: SocketAddr, node: NodeId) -> bool {
        let Some(asking) = self.traversal.dial_backs.remove(&address) else { return false };
        let is_asking = peers.get(&asking).is_some_and(|peer| peer.id == node);
        if !is_asking {
            self.report_blocked(cx, peers, asking, address.port());
        }
        is_asking
    }

    /// The handshake of a check completed. Only now the peer's address is stored and announced.
    pub(crate) fn on_check_ready(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let Some((node, address)) = peers.get(&connection).map(|peer| (peer.id, peer.address)) else { return };
        peers.disconnect(cx, connection, DisconnectReason::FeelerAnswered);
        let Some((&asking, peer)) = peers.iter_mut().find(|(_, peer)| peer.id == node && peer.is_ready()) else { return };
        peer.listens = Some(address);
        self.traversal.peer(asking).blocked_port = None;
        answer(cx, peers, asking, address, true);
        self.learn_from_inbound(cx, peers, asking, address, node);
    }

    /// Returns whether the dial was for a check.
    pub(in crate::proto::discovery) fn on_check_failed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        address: SocketAddr,
        error: &DialError,
    ) -> bool {
        let Some(asking) = self.traversal.dial_backs.remove(&address) else { return false };
        // Such a refusal has come through the router, but it does not prove who is there.
        if *error != DialError::Full {
            self.report_blocked(cx, peers, asking, address.port());
        }
        true
    }

    fn report_blocked(&mut self, cx: &mut Context, peers: &mut Peers, asking: ConnectionId, port: u16) {
        let Some(peer) = peers.get_mut(&asking).filter(|peer| peer.is_ready()) else { return };
        peer.listens = None;
        let seen = peer.address;
        self.traversal.peer(asking).blocked_port = Some(port);
        answer(cx, peers, asking, seen, false);
    }
}
