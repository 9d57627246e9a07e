//! Fixtures for tests of a single component.

use super::context::Context;
use super::peers::{Peer, Peers, Purpose};
use super::{Config, ConnectionId, Direction, Event, Output, Time};
use crate::chain::{KeyPair, NodeId};
use crate::testing::chain::easy_spec;
use crate::wire::{Capabilities, Hello, Message};
use std::net::SocketAddr;
use std::sync::Arc;

/// Creates the context of a node on the chain of [`easy_spec`], long after its genesis.
pub(crate) fn context(config: Config) -> Context {
    let spec = easy_spec();
    let now = Time::from_millis(spec.genesis_time + 1_000_000_000);
    Context::new(config, KeyPair::from_seed([1; 32]), spec.chain, spec.genesis_id(), 1, now)
}

/// Returns the key pair of test peer `n`.
pub(crate) fn peer_keys(n: u8) -> KeyPair {
    KeyPair::from_seed([n.wrapping_add(200); 32])
}

/// A context, and the peers that the component under test sends messages to.
pub(crate) struct Fixture {
    pub(crate) cx: Context,
    pub(crate) peers: Peers,
}

impl Fixture {
    pub(crate) fn new(config: Config) -> Self {
        Self { cx: context(config), peers: Peers::new(1) }
    }

    /// Adds connection `n` with peer `n`, which is in its own network. Its handshake has not
    /// completed.
    pub(crate) fn connect(&mut self, n: u8, direction: Direction) -> ConnectionId {
        let connection = ConnectionId(n.into());
        let address = SocketAddr::from(([81, n, 1, 1], 9_000));
        let id = peer_keys(n).node_id();
        self.peers
            .insert(connection, Peer::new(id, address, direction, Purpose::Peer, self.cx.now));
        connection
    }

    /// Adds a peer that relays transactions and answers lookups.
    pub(crate) fn add_peer(&mut self, n: u8, direction: Direction) -> ConnectionId {
        let connection = self.connect(n, direction);
        let peer = self.peers.get_mut(&connection).unwrap();
        peer.set_ready(self.cx.now);
        peer.capabilities = Capabilities(Capabilities::RELAY.0 | Capabilities::DHT.0);
        connection
    }

    /// Returns the Hello of test peer `n`, whose chain has the given height and work.
    pub(crate) fn hello(&self, n: u8, height: u64, work: u128) -> Hello {
        Hello {
            version_lowest: 1,
            version_highest: 1,
            chain: self.cx.chain,
            genesis: self.cx.genesis,
            node: peer_keys(n).node_id(),
            agent: "test/1".to_owned(),
            port: 0,
            height,
            work,
            tip: self.cx.genesis,
            capabilities: Capabilities::RELAY,
            time: self.cx.now.as_millis(),
            nonce: 1,
        }
    }

    /// Removes and returns the messages sent over a connection. Other outputs stay.
    pub(crate) fn take_sent(&mut self, connection: ConnectionId) -> Vec<Arc<Message>> {
        let mut messages = Vec::new();
        for output in &mut self.cx.out {
            if let Output::Send { to, message, .. } = output
                && to.contains(&connection)
            {
                to.retain(|other| *other != connection);
                messages.push(Arc::clone(message));
            }
        }
        messages
    }

    /// Removes all outputs and returns the events among them.
    pub(crate) fn take_events(&mut self) -> Vec<Event> {
        let outputs = self.cx.out.drain(..);
        outputs
            .filter_map(|output| if let Output::Event(event) = output { Some(event) } else { None })
            .collect()
    }

    pub(crate) fn reputation(&self, peer: &NodeId) -> i32 {
        self.peers.reputation(peer, self.cx.now)
    }
}
