//! Opened, failed and closed connections, which concern several components.

use super::State;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::peers::{Peer, Peers, Phase, Purpose};
use crate::proto::timers::Timer;
use crate::proto::{
    CloseReason, ConnectionId, DialError, Direction, DisconnectReason, Event, canonical,
};
use crate::wire::Message;
use std::net::SocketAddr;

impl State {
    pub(super) fn on_connected(
        &mut self,
        connection: ConnectionId,
        address: SocketAddr,
        direction: Direction,
        id: NodeId,
    ) {
        let Self { cx, peers, .. } = self;
        let (address, dial) = match direction {
            // A peer has one address, whether it arrives as IPv4 or mapped into IPv6. A dialed
            // address stays as the address book has it.
            Direction::Inbound => (canonical(address), None),
            Direction::Outbound => (address, Some(cx.dials.end(address))),
        };
        let purpose = match dial {
            Some(DialPurpose::Query) => Purpose::OutboundQuery,
            Some(DialPurpose::Check(_)) => Purpose::Check,
            Some(DialPurpose::Feeler) => Purpose::Feeler,
            Some(DialPurpose::Punch(_) | DialPurpose::Local { .. } | DialPurpose::Peer) | None => {
                Purpose::Peer
            }
        };
        peers.insert(connection, Peer::new(id, address, direction, purpose, cx.now));
        if purpose.is_reported() {
            cx.event(Event::Connected { connection, address, direction, peer: id });
        }

        let is_expected = self.route_connection(connection, address, dial, id);
        let Self { cx, peers, discovery, .. } = self;
        if !is_expected {
            return peers.close(
                cx,
                connection,
                CloseReason::Abrupt(DisconnectReason::UnexpectedNode),
            );
        }
        if direction == Direction::Outbound
            && let Some(expected) = cx.config.pinned_at(address)
            && expected != id
        {
            let reason = DisconnectReason::NotPinned(expected);
            return peers.close(cx, connection, CloseReason::Abrupt(reason));
        }

        if direction == Direction::Outbound && discovery.book.is_bootstrap(&address) {
            // The same node may be connected from its side too.
            for (_, peer) in peers.iter_mut().filter(|(_, peer)| peer.id == id) {
                peer.given = Some(address);
            }
            discovery.note_given_hosts(peers);
        }
        if id == cx.id {
            return discovery.on_own_id(cx, peers, connection);
        }
        if !peers.admit(cx, connection) {
            return;
        }

        peers.update_admission(cx);
        cx.set_timer(cx.config.timing.handshake, Timer::Handshake(connection));
        self.release_closed();
        if direction == Direction::Outbound {
            let hello = self.hello(connection, purpose);
            self.peers.send(&mut self.cx, connection, Message::Handshake { hello });
        }
    }

    /// Passes a new connection to the component that dialed it, or to NAT traversal if it is
    /// inbound. Returns whether the node at the other end is the expected one.
    fn route_connection(
        &mut self,
        connection: ConnectionId,
        address: SocketAddr,
        dial: Option<DialPurpose>,
        id: NodeId,
    ) -> bool {
        let Self { cx, peers, discovery, traversal, .. } = self;
        match dial {
            Some(DialPurpose::Query) => {
                discovery.on_query_connected(connection, &address, &id) || id == cx.id
            }
            Some(DialPurpose::Check(asking)) => {
                traversal.on_check_connected(cx, peers, asking, address.port(), id)
            }
            Some(DialPurpose::Punch(attempt)) => {
                traversal.on_punch_connected(cx, peers, connection, attempt)
            }
            Some(DialPurpose::Local { node, via }) => {
                traversal.on_local_dial(cx, peers, via, node, id == node);
                if id == node {
                    discovery.adopt(cx, connection, address, id);
                }
                // Reaching itself is expected too: behind a carrier's router, another home may use
                // this node's own address.
                id == node || id == cx.id
            }
            Some(DialPurpose::Feeler | DialPurpose::Peer) => {
                discovery.on_dialed(cx, connection, address, id);
                true
            }
            None => {
                traversal.on_accepted(cx, peers, connection, id);
                true
            }
        }
    }

    pub(super) fn on_dial_failed(&mut self, address: SocketAddr, error: DialError) {
        let Self { cx, peers, discovery, traversal, .. } = self;
        match cx.dials.end(address) {
            DialPurpose::Query => return discovery.on_query_dial_failed(cx, peers, &address),
            DialPurpose::Check(asking) => {
                traversal.on_check_failed(cx, peers, asking, address.port(), &error)
            }
            DialPurpose::Punch(attempt) => traversal.on_punch_failed(cx, attempt, error),
            DialPurpose::Local { node, via } => {
                traversal.on_local_dial(cx, peers, via, node, false)
            }
            purpose @ (DialPurpose::Feeler | DialPurpose::Peer) => {
                return discovery.on_dial_failed(cx, peers, address, purpose, error);
            }
        }
        discovery.dial_due(cx, peers);
    }

    /// Runs `change`, and schedules a reachability check if it altered the address at which others
    /// reach this node.
    pub(super) fn change_address(
        &mut self,
        change: impl FnOnce(&mut Discovery, &mut Context, &mut Peers),
    ) {
        let before = self.own_address();
        change(&mut self.discovery, &mut self.cx, &mut self.peers);
        if self.own_address() != before {
            self.traversal.check_soon();
        }
    }

    pub(super) fn on_disconnected(&mut self, connection: ConnectionId, reason: DisconnectReason) {
        if let Some(peer) = self.peers.get_mut(&connection).filter(|peer| !peer.is_closing()) {
            // The peer is marked as closing first, so that nothing is requested from it again.
            peer.phase = Phase::Closing(reason);
        }
        self.release_requests(connection);
        let Self { cx, peers, discovery, .. } = self;
        self.traversal.on_disconnected(discovery, connection);

        let Some(mut peer) = peers.remove(&connection) else { return };
        let Phase::Closing(reason) = &peer.phase else { return };
        let mut reason = reason.clone();

        // This node ends a connection to itself on purpose. Any other with its own id led to a node
        // with a copy of its key.
        let has_same_key =
            peer.id == cx.id && peer.purpose != Purpose::Check && !peer.was_dismissed();
        if has_same_key && !cx.stopping {
            discovery.on_duplicate_key(cx, &peer);
            reason = DisconnectReason::DuplicateKey;
        }
        if !peer.purpose.is_reported() {
            // The address may be dialed for a permanent connection now.
            return discovery.dial_soon(cx);
        }

        if peer.times.ready.is_some() && !peer.was_dismissed() {
            peers.note_lost(cx, peer.id);
        }
        peers.update_shortage(cx);
        peers.update_admission(cx);
        peer.report_messages(cx, connection);
        let query = peer.purpose == Purpose::InboundQuery;
        let traffic = peer.traffic(cx, connection);
        cx.event(Event::Disconnected {
            connection,
            peer: peer.id,
            address: peer.address,
            reason,
            query,
            traffic,
        });
        discovery.on_disconnected(cx, peers, &peer);
        self.sync.schedule(cx, peers);
    }
}
