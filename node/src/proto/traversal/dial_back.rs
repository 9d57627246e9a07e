//! Dial-back checks: tests for a peer whether it can be dialed. The peer chooses only the port,
//! since the IP address is that of its connection.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::limits::{DIAL_BACK_BURST, DIAL_BACKS};
use crate::proto::peers::Peers;
use crate::proto::{ConnectionId, DialError, Direction, DisconnectReason, NatTraversal};
use crate::util::Rate;
use crate::wire::{Message, mapped};
use std::net::SocketAddr;

fn answer(
    cx: &mut Context,
    peers: &mut Peers,
    connection: ConnectionId,
    address: SocketAddr,
    reachable: bool,
) {
    peers.send(
        cx,
        connection,
        Message::AddressChecked { ip: mapped(address.ip()), port: address.port(), reachable },
    );
}

impl Traversal {
    /// Handles a peer's request to be dialed back at `port`. A request beyond the limits gets no
    /// answer, and the peer repeats it later.
    pub(crate) fn on_check_address(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        port: u16,
    ) {
        if cx.config.traversal == NatTraversal::Off {
            return;
        }
        let Some(peer) = peers.get(&connection) else { return };
        let mut address = peer.address;
        let rate =
            Rate { burst: DIAL_BACK_BURST, count: 1, per: cx.config.timing.dial_back_interval() };
        if self.is_punched(connection) || !self.peer(connection).dial_backs.take(1, &rate, cx.now) {
            return;
        }

        // This node has dialed the peer, which proves that it is reachable.
        if peer.direction == Direction::Outbound {
            return answer(cx, peers, connection, address, true);
        }

        address.set_port(port);
        let has_room = cx.dials.checks().count() < DIAL_BACKS
            && cx.dials.checks().all(|other| other != address);
        if cx.config.address_scope.takes(&address) && has_room {
            // Dial from an ephemeral port. The peer's router would let a dial from the listening
            // port through, because the peer has dialed that port.
            cx.dial(address, DialPurpose::Check(connection));
        }
    }

    /// Handles a dial-back that has reached `node` at `port`, and returns whether that is the peer
    /// that asked for it.
    pub(crate) fn on_check_connected(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        asking: ConnectionId,
        port: u16,
        node: NodeId,
    ) -> bool {
        let is_asking = peers.get(&asking).is_some_and(|peer| peer.id == node);
        if !is_asking {
            self.report_blocked(cx, peers, asking, port);
        }
        is_asking
    }

    /// Handles the completed handshake of a dial-back: tells the peer that it is reachable, and
    /// only then stores and announces its address.
    pub(crate) fn on_check_ready(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &mut Discovery,
        connection: ConnectionId,
    ) {
        let Some((node, address)) = peers.get(&connection).map(|peer| (peer.id, peer.address))
        else {
            return;
        };
        peers.disconnect(cx, connection, DisconnectReason::FeelerAnswered);
        let Some((&asking, peer)) =
            peers.iter_mut().find(|(_, peer)| peer.id == node && peer.is_ready())
        else {
            return;
        };
        peer.listens = Some(address);
        self.peer(asking).blocked_port = None;
        answer(cx, peers, asking, address, true);
        discovery.learn_from_inbound(cx, peers, asking, address, node);
    }

    /// Handles a failed dial-back, and tells the peer that it is unreachable, unless the dial was
    /// refused for lack of a free slot.
    pub(crate) fn on_check_failed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        asking: ConnectionId,
        port: u16,
        error: &DialError,
    ) {
        // A full node's refusal has come through the router, so the port isn't blocked. It doesn't
        // prove who is there, so the peer gets no answer.
        if *error != DialError::Full {
            self.report_blocked(cx, peers, asking, port);
        }
    }

    fn report_blocked(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        asking: ConnectionId,
        port: u16,
    ) {
        let Some(peer) = peers.get_mut(&asking).filter(|peer| peer.is_ready()) else { return };
        peer.listens = None;
        let seen = peer.address;
        self.peer(asking).blocked_port = Some(port);
        answer(cx, peers, asking, seen, false);
    }
}
