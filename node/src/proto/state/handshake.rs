//! The protocol handshake: exchanges Hellos, and sets up a new peer in all components. The rules
//! for accepting a peer are in `peers`.

use super::{Miner, State};
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::limits::ANNOUNCE_TO_NEW;
use crate::proto::peers::{Peers, Purpose};
use crate::proto::protocols::Reader;
use crate::proto::report::report_balances;
use crate::proto::{CloseReason, ConnectionId, Direction, DisconnectReason, Event, Misbehavior};
use crate::util::sanitize;
use crate::wire::limits::{VERSION_HIGHEST, VERSION_LOWEST};
use crate::wire::{Capabilities, Hello, Message, mapped};
use rand::Rng;
use std::net::SocketAddr;

impl State {
    /// Builds the Hello that this node sends in a connection's handshake.
    pub(super) fn hello(&mut self, connection: ConnectionId, purpose: Purpose) -> Hello {
        let cx = &mut self.cx;
        let (port, traversal) = self.traversal.offer(cx, &self.peers, &self.discovery, connection);
        let dht = if cx.config.discovery.kademlia { Capabilities::DHT.0 } else { 0 };
        let compact =
            if cx.config.relay.compact_blocks { Capabilities::COMPACT_BLOCKS.0 } else { 0 };
        let mixed = if cx.config.relay.transactions == RelayMode::Mixed {
            Capabilities::ANNOUNCE_ONLY.0
        } else {
            0
        };
        let always = Capabilities::TIP_PONGS.0
            | Capabilities::PROMPT_FETCHES.0
            | Capabilities::QUEUED_BLOCKS.0
            | Capabilities::PROBES.0
            | Capabilities::PIECES.0;
        let of_peer = Capabilities::PEER.0 | always | compact | mixed;
        let of_purpose = if purpose == Purpose::Peer { of_peer } else { Capabilities::QUERY.0 };

        let tip = self.sync.ledger.tip();
        Hello {
            version_lowest: VERSION_LOWEST,
            version_highest: VERSION_HIGHEST,
            chain: cx.chain,
            genesis: cx.genesis,
            node: cx.id,
            agent: cx.config.agent.clone(),
            port,
            height: tip.height,
            work: tip.work,
            tip: tip.id,
            capabilities: Capabilities(of_purpose | dht | traversal.0),
            time: cx.clock(),
            nonce: cx.rng.next_u64(),
        }
    }

    /// Handles a message that arrives before the handshake has completed. Only the handshake's own
    /// messages are allowed, each from the proper side.
    pub(super) fn on_handshake_message(&mut self, connection: ConnectionId, message: &Message) {
        let Self { cx, peers, discovery, .. } = self;
        let Some(peer) = peers.get(&connection) else { return };
        let direction = peer.direction;
        let purpose = peer.purpose;
        let address = peer.address;
        if peer.id == cx.id {
            // A node sends nothing to itself, so the sender is another node with the same key.
            return peers.close(
                cx,
                connection,
                CloseReason::Abrupt(DisconnectReason::DuplicateKey),
            );
        }

        match (message, direction) {
            (Message::Handshake { hello }, Direction::Inbound) => {
                self.on_dialer_hello(connection, address, hello);
            }
            (Message::HandshakeAck { hello, version, seen }, Direction::Outbound) => {
                let Some(version) = peers.check_hello(cx, connection, hello, Some(*version)) else {
                    return discovery.book.refused(cx, address);
                };
                match purpose {
                    Purpose::OutboundQuery => {
                        discovery.on_query_ready(cx, peers, connection, hello)
                    }
                    Purpose::Check => {
                        self.traversal.on_check_ready(cx, peers, discovery, connection)
                    }
                    Purpose::Feeler => {
                        discovery.on_feeler_ready(cx, peers, &self.sync.ledger, connection, hello)
                    }
                    Purpose::Peer | Purpose::InboundQuery => {
                        discovery.on_observed_ip(cx, peers, connection, *seen);
                        self.on_ready(connection, hello, version);
                    }
                }
            }
            (Message::Peers { addresses, .. }, Direction::Outbound)
                if discovery.expects_referral(peers, connection) =>
            {
                discovery.on_peers(cx, peers, connection, true, addresses);
            }
            (Message::Goodbye { .. } | Message::Error { .. }, _) => {
                self.on_query_message(connection, message)
            }
            _ => peers.penalize(cx, connection, Misbehavior::UnexpectedMessage),
        }
    }

    /// Checks the Hello of a node that dialed this one, and accepts it as a peer or for a query.
    fn on_dialer_hello(&mut self, connection: ConnectionId, address: SocketAddr, hello: &Hello) {
        let Self { cx, peers, discovery, .. } = self;
        let Some(version) = peers.check_hello(cx, connection, hello, None) else {
            return discovery.book.refused(cx, address);
        };

        let is_query = hello.capabilities.has(Capabilities::QUERY);
        let refer = |peers: &mut Peers, cx: &mut Context| {
            if hello.capabilities.has(Capabilities::REFERRALS) {
                discovery.refer(cx, peers, connection);
            }
        };
        if !is_query && !peers.accept(cx, connection, refer) {
            return;
        }
        self.release_closed();

        let hello_back = self.hello(connection, Purpose::Peer);
        let seen = mapped(address.ip());
        let Self { cx, peers, .. } = self;
        peers.send(cx, connection, Message::HandshakeAck { hello: hello_back, version, seen });
        if is_query {
            return peers.accept_query(cx, connection);
        }
        self.on_ready(connection, hello, version);
    }

    /// Begins the exchange of pings, addresses, transactions and blocks with a new peer.
    fn send_first_messages(&mut self, connection: ConnectionId, hello: &Hello) {
        let Self { cx, peers, discovery, .. } = self;
        peers.start_pings(cx, connection);
        discovery.request_addresses(cx, peers, connection);
        if hello.capabilities.has(Capabilities::DHT) {
            discovery.join(cx);
        }
        if hello.capabilities.has(Capabilities::RELAY) {
            self.relay.announce_to(cx, peers, connection, &self.mempool.best_ids(ANNOUNCE_TO_NEW));
        }

        // The tip is announced, because a block that arrived during the handshake was not announced
        // to this peer.
        let tip = self.sync.ledger.tip();
        if tip.work > hello.work
            && let Some(header) = self.sync.ledger.header(&tip.id).copied()
        {
            peers.send(cx, connection, Message::Headers { answer: false, headers: vec![header] });
        }
        self.sync.schedule(cx, peers);
    }

    /// Sets up a new peer in all components after its handshake has completed.
    fn on_ready(&mut self, connection: ConnectionId, hello: &Hello, version: u16) {
        let Self { cx, peers, discovery, .. } = self;
        let Some(peer) = peers.get_mut(&connection) else { return };

        // Record what the Hello says about the peer.
        peer.set_ready(cx.now);
        peer.capabilities = hello.capabilities;
        peer.ping.note_clock(cx, hello.time);
        if cx.config.ignored.contains(&peer.id) {
            // An ignored peer's claims don't count, but its window opens because the node may
            // download from it later.
            peer.sync.open_window(hello, &cx.config.sync);
        } else {
            self.sync.on_hello(cx, &mut peer.sync, hello);
        }
        if peer.direction == Direction::Inbound && hello.port != 0 {
            let mut listens = peer.address;
            listens.set_port(hello.port);
            peer.listens = Some(listens);
        }
        let id = peer.id;
        let direction = peer.direction;
        let address = peer.listens.unwrap_or(peer.address);

        // Tell the other components.
        discovery.on_new_peer(cx, peers, connection);
        self.traversal.on_new_peer(cx, peers, discovery, connection);
        peers.update_admission(cx);
        peers.note_found(cx, id);
        peers.update_shortage(cx);

        let agent = sanitize(&hello.agent);
        cx.event(Event::NewPeer {
            connection,
            peer: id,
            address,
            agent,
            version,
            height: hello.height,
        });
        peers.on_reported_tip(cx, connection, Some(hello.height));
        report_balances(cx, &self.sync.ledger, peers);

        self.send_first_messages(connection, hello);

        let Self { cx, peers, discovery, .. } = self;
        if hello.capabilities.has(Capabilities::PROTOCOLS) {
            let reader = Reader { id, is_given: discovery.book.is_bootstrap(&address) };
            self.protocols.on_new_peer(cx, peers, &self.sync.ledger, connection, reader);
        }

        self.note_others();
        self.run_miner(Miner::start);
        if direction == Direction::Outbound {
            self.discovery.continue_lookups(&mut self.cx, &mut self.peers);
        }
    }
}
