//! Query connections: short connections that this node opens for one query. The limits for inbound
//! ones are in `peers/slots.rs`.

use super::Kademlia;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::limits::QUERY_CONNECTIONS;
use crate::proto::peers::{Peers, Phase};
use crate::proto::{ConnectionId, Direction, DisconnectReason};
use crate::wire::{Capabilities, GoodbyeReason, Hello, NodeRecord};
use std::net::SocketAddr;

pub(super) struct QueryConnection {
    /// The node that is expected at the other end of the query connection.
    pub(super) node: NodeId,
    /// The id of the lookup that sends the query, or `None` if the connection only tests whether
    /// the node is alive.
    pub(super) lookup: Option<u64>,
    /// The id of the established connection, or `None` while it is being dialed.
    connection: Option<ConnectionId>,
    /// Whether the node answered, if only to refuse the connection.
    pub(super) is_alive: bool,
}

impl Kademlia {
    /// Returns whether there is a Kademlia query connection with an address. Nothing else dials it
    /// meanwhile.
    pub(crate) fn is_querying(&self, address: &SocketAddr) -> bool {
        self.connections.contains_key(address)
    }

    /// Closes a connection if it was opened only for a Kademlia query.
    pub(super) fn close_connection(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        if let Some(address) = self.address_of(connection) {
            self.connections.remove(&address);
            peers.disconnect(cx, connection, DisconnectReason::QueryAnswered);
        }
    }

    fn address_of(&self, connection: ConnectionId) -> Option<SocketAddr> {
        let query = self.connections.iter().find(|(_, query)| query.connection == Some(connection));
        query.map(|(address, _)| *address)
    }

    /// Forgets a query connection and returns it, or `None` if it is another kind of connection.
    pub(super) fn remove_connection(
        &mut self,
        connection: ConnectionId,
    ) -> Option<QueryConnection> {
        let address = self.address_of(connection)?;
        self.connections.remove(&address)
    }

    /// Handles a `Goodbye` on a query connection. A node that merely has no room counts as alive.
    pub(crate) fn on_goodbye(&mut self, connection: ConnectionId, reason: GoodbyeReason) {
        if matches!(reason, GoodbyeReason::Full | GoodbyeReason::Duplicate)
            && let Some(query) =
                self.connections.values_mut().find(|query| query.connection == Some(connection))
        {
            query.is_alive = true;
        }
    }
}

impl Discovery {
    /// Records that a query connection is established, and returns whether the expected node is at
    /// the other end.
    pub(crate) fn on_query_connected(
        &mut self,
        connection: ConnectionId,
        address: &SocketAddr,
        id: &NodeId,
    ) -> bool {
        let Some(query) = self.kademlia.connections.get_mut(address) else { return false };
        query.connection = Some(connection);
        query.node == *id
    }

    /// Returns whether a query connection with an address has to wait, because there are too many,
    /// or another connection with it is being made or closed.
    pub(super) fn has_to_wait(&self, peers: &Peers, address: &SocketAddr) -> bool {
        let is_open = || {
            let mut outbound = peers
                .values()
                .filter(|peer| peer.direction == Direction::Outbound && !peer.is_closing());
            outbound.any(|peer| peer.address == *address)
        };
        self.kademlia.is_querying(address)
            || (self.book.is_busy(address) && !is_open())
            || self.kademlia.connections.len() >= QUERY_CONNECTIONS
    }

    /// Dials a node for a Kademlia query. Returns false if it must not be dialed.
    pub(super) fn dial_for_query(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        record: &NodeRecord,
        lookup: Option<u64>,
    ) -> bool {
        let address = record.socket();
        let is_free = !self.kademlia.is_querying(&address) && !self.book.is_busy(&address);
        let is_banned =
            peers.is_banned(&record.node, cx.now) || peers.is_address_banned(&address.ip(), cx.now);
        if !is_free || !self.is_wanted(cx, &address) || is_banned {
            return false;
        }
        self.kademlia.connections.insert(
            address,
            QueryConnection { node: record.node, lookup, connection: None, is_alive: false },
        );
        cx.metrics.count(Metric::QueryConnections);
        cx.dial(address, DialPurpose::Query);
        true
    }

    /// Handles a failed dial of a query connection, and moves the lookups on.
    pub(crate) fn on_query_dial_failed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        address: &SocketAddr,
    ) {
        if let Some(query) = self.kademlia.connections.remove(address) {
            self.kademlia.query_failed(cx, &query.node, query.lookup, query.is_alive);
        }
        self.continue_lookups(cx, peers);
        // The dialer has skipped the address while the query connection was being dialed.
        self.dial_soon(cx);
    }

    /// Sends the Kademlia query once the handshake of its connection has completed, or closes the
    /// connection if there is nothing to ask.
    pub(crate) fn on_query_ready(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        hello: &Hello,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.phase = Phase::Querying;
        let id = peer.id;
        let Some(query) = self.kademlia.connections.get(&peer.address) else { return };
        let lookup = query.lookup;

        let answers_queries = hello.capabilities.has(Capabilities::DHT);
        if answers_queries
            && let Some(lookup) = lookup
            && self.kademlia.lookups.contains_key(&lookup)
        {
            return self.send_query(cx, peers, lookup, connection);
        }

        // There is nothing to ask: the connection was only a probe, its lookup has ended, or the
        // node doesn't answer queries.
        if answers_queries {
            self.kademlia.table.alive(&id);
        } else {
            self.kademlia.table.failed(&id);
        }
        if let Some(lookup) = lookup.and_then(|lookup| self.kademlia.lookups.get_mut(&lookup)) {
            lookup.failed(&id);
        }
        self.kademlia.close_connection(cx, peers, connection);
        self.continue_lookups(cx, peers);
    }
}
