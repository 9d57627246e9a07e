//! Dials, and new, completed and ended connections, which concern several components.

use super::{Miner, State};
use crate::chain::NodeId;
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::limits::ANNOUNCE_TO_NEW;
use crate::proto::peers::{Peer, Peers, Phase, Purpose};
use crate::proto::protocols::Reader;
use crate::proto::report::report_balances;
use crate::proto::timers::Timer;
use crate::proto::{
    CloseReason, ConnectionId, DialError, Direction, DisconnectReason, Event, Misbehavior,
    canonical, realm,
};
use crate::util::sanitize;
use crate::wire::limits::{VERSION_HIGHEST, VERSION_LOWEST};
use crate::wire::{Capabilities, Hello, Message, mapped};
use rand::Rng;
use std::net::SocketAddr;

impl State {
    pub(super) fn on_connected(
        &mut self,
        connection: ConnectionId,
        address: SocketAddr,
        direction: Direction,
        id: NodeId,
    ) {
        let Self { cx, peers, discovery, traversal, .. } = self;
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
        let is_expected = match dial {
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
                // Behind a carrier's router, another home may use this node's own address.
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
        };
        if !is_expected {
            return peers.close(
                cx,
                connection,
                CloseReason::Abrupt(DisconnectReason::UnexpectedNode),
            );
        }
        if let Some(expected) = cx
            .config
            .pinned_at(address)
            .filter(|expected| direction == Direction::Outbound && *expected != id)
        {
            let reason = DisconnectReason::NotPinned(expected);
            return peers.close(cx, connection, CloseReason::Abrupt(reason));
        }
        if direction == Direction::Outbound && discovery.book.is_bootstrap(&address) {
            // The same node may be connected from its side too.
            peers
                .iter_mut()
                .filter(|(_, peer)| peer.id == id)
                .for_each(|(_, peer)| peer.given = Some(address));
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

    /// Builds the Hello that this node sends in a connection's handshake.
    fn hello(&mut self, connection: ConnectionId, purpose: Purpose) -> Hello {
        let cx = &mut self.cx;
        let (port, traversal) = self.traversal.offer(cx, &self.peers, &self.discovery, connection);
        let dht = if cx.config.discovery.kademlia { Capabilities::DHT.0 } else { 0 };
        let compact =
            if cx.config.relay.compact_blocks { Capabilities::COMPACT_BLOCKS.0 } else { 0 };
        let mixed = if cx.config.relay.mode() == RelayMode::Mixed {
            Capabilities::ANNOUNCE_ONLY.0
        } else {
            0
        };
        let always = Capabilities::TIP_PONGS.0
            | Capabilities::PROMPT_FETCHES.0
            | Capabilities::QUEUED_BLOCKS.0;
        let of_peer = Capabilities::PEER.0 | always | compact | mixed;
        let purpose = if purpose == Purpose::Peer { of_peer } else { Capabilities::QUERY.0 };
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
            capabilities: Capabilities(purpose | dht | traversal.0),
            time: cx.clock(),
            nonce: cx.rng.next_u64(),
        }
    }

    /// Builds the Hello with which this node answers an accepted dialer.
    fn answer_to(&mut self, connection: ConnectionId, theirs: &Hello) -> Hello {
        let mut hello = self.hello(connection, Purpose::Peer);
        if realm::is_visitor(&self.cx, theirs) {
            hello.genesis = theirs.genesis;
            hello.capabilities = realm::with_visitor(hello.capabilities);
        }
        hello
    }

    /// Handles a message that arrives before the handshake has completed. Only the handshake's own
    /// messages are allowed, each from the proper side.
    pub(super) fn on_handshake_message(&mut self, connection: ConnectionId, message: &Message) {
        let Self { cx, peers, discovery, .. } = self;
        let Some(peer) = peers.get(&connection) else { return };
        let (direction, purpose, address) = (peer.direction, peer.purpose, peer.address);
        if peer.id == cx.id {
            // A node sends nothing to itself, so this is another one.
            return peers.close(
                cx,
                connection,
                CloseReason::Abrupt(DisconnectReason::DuplicateKey),
            );
        }
        match (message, direction) {
            (Message::Handshake { hello }, Direction::Inbound) => {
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
                let hello_back = self.answer_to(connection, hello);
                let seen = mapped(address.ip());
                let Self { cx, peers, .. } = self;
                peers.send(
                    cx,
                    connection,
                    Message::HandshakeAck { hello: hello_back, version, seen },
                );
                if is_query {
                    return peers.accept_query(cx, connection);
                }
                self.on_ready(connection, hello, version);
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

    /// Sets up a new peer in all components after its handshake has completed.
    fn on_ready(&mut self, connection: ConnectionId, hello: &Hello, version: u16) {
        let Self { cx, peers, discovery, .. } = self;
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.set_ready(cx.now);
        let is_visitor = realm::is_visitor(cx, hello);
        let capabilities =
            if is_visitor { realm::with_visitor(hello.capabilities) } else { hello.capabilities };
        peer.capabilities = capabilities;
        peer.ping.note_clock(cx, hello.time);
        if cx.config.ignored.contains(&peer.id) {
            // Its claims don't count, but the node may download from it later.
            peer.sync.open_window(hello, &cx.config.sync);
        } else {
            self.sync.on_hello(cx, &mut peer.sync, hello);
        }
        if peer.direction == Direction::Inbound && hello.port != 0 {
            let mut listens = peer.address;
            listens.set_port(hello.port);
            peer.listens = Some(listens);
        }
        let (id, direction, address) =
            (peer.id, peer.direction, peer.listens.unwrap_or(peer.address));
        // A visitor would refuse whoever learned its address and dialed it.
        if !is_visitor {
            discovery.on_new_peer(cx, peers, connection);
        }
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
        peers.start_pings(cx, connection);
        discovery.request_addresses(cx, peers, connection);
        if capabilities.has(Capabilities::DHT) {
            discovery.join(cx);
        }
        if capabilities.has(Capabilities::RELAY) {
            self.relay.announce_to(cx, peers, connection, &self.mempool.best_ids(ANNOUNCE_TO_NEW));
        }
        let tip = self.sync.ledger.tip();
        // A block that arrived during the handshake was not announced to this peer.
        if tip.work > hello.work
            && let Some(header) = self.sync.ledger.header(&tip.id).copied()
        {
            peers.send(cx, connection, Message::Headers { answer: false, headers: vec![header] });
        }
        self.sync.schedule(cx, peers);
        if capabilities.has(Capabilities::PROTOCOLS) {
            let reader = Reader { id, is_given: discovery.book.is_bootstrap(&address) };
            self.protocols.on_new_peer(cx, peers, &self.sync.ledger, connection, reader);
        }
        self.note_others();
        self.run_miner(Miner::start);
        if direction == Direction::Outbound {
            self.discovery.continue_lookups(&mut self.cx, &mut self.peers);
        }
    }

    pub(super) fn on_disconnected(&mut self, connection: ConnectionId, reason: DisconnectReason) {
        if let Some(peer) = self.peers.get_mut(&connection).filter(|peer| !peer.is_closing()) {
            // First, so that nothing is requested from it again.
            peer.phase = Phase::Closing(reason);
        }
        self.release_requests(connection);
        let Self { cx, peers, discovery, .. } = self;
        self.traversal.on_disconnected(discovery, connection);
        let Some(mut peer) = peers.remove(&connection) else { return };
        let Phase::Closing(reason) = &peer.phase else { return };
        let mut reason = reason.clone();
        if peer.id == cx.id
            && peer.purpose != Purpose::Check
            && !peer.was_dismissed()
            && !cx.stopping
        {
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
        let (query, traffic) =
            (peer.purpose == Purpose::InboundQuery, peer.traffic(cx, connection));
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
