//! Dials: from the first packet, through routers, to an encrypted connection.

use super::connections::{Phase, other};
use super::host::{Context, SimulatedHost};
use super::link::Payload;
use super::queue::SimEvent;
use super::router::source_port;
use super::world::{DIAL_TIMEOUT, LOOPBACK};
use crate::proto::{ConnectionId, DialError, Direction, DisconnectReason, Input, Priority};
use crate::util::derived_seed;
use std::net::SocketAddr;
use std::time::Duration;

/// The number of one-way trips until the dialer's end is encrypted: a round trip for TCP, and one
/// for the first two messages of Noise XX. The listener can send one trip later, after the third.
const DIALER_TRIPS: u32 = 4;

/// A dial without an answer yet.
#[derive(Clone, Copy)]
pub(super) struct Dial {
    pub(super) address: SocketAddr,
    /// The source port of the dial, as the other end sees it.
    source_port: u16,
    /// This node's role in the handshake. It is outbound, except at one of the two ends of a hole
    /// punch.
    direction: Direction,
}

/// The first packet of a dial.
#[derive(Clone, Copy)]
pub(super) struct Syn {
    from: usize,
    source_port: u16,
    port: u16,
    direction: Direction,
}

impl SimulatedHost {
    /// Dials an address from an ephemeral port. If `from_listener` is set, the dial comes from the
    /// listening port, and the node takes that role in the handshake.
    pub(super) fn dial(
        &mut self,
        address: SocketAddr,
        from_listener: Option<Direction>,
        cx: &Context<'_>,
    ) {
        let connection = ConnectionId(self.connection_numbers.next() << 1);
        let random = || derived_seed(cx.world.seed, connection.0);
        let source_port = source_port(cx.world.router(self.index), from_listener.is_some(), random);
        let direction = from_listener.unwrap_or(Direction::Outbound);
        self.dials.insert(connection, Dial { address, source_port, direction });
        // The first packet leaves in a separate event, because the node at this address may be
        // added later at the same virtual time.
        self.schedule(cx.now, SimEvent::Dial(connection));
        if direction == Direction::Inbound {
            self.schedule(
                cx.now + DIAL_TIMEOUT,
                SimEvent::DialFailed { connection, error: DialError::TimedOut },
            );
        }
    }

    pub(super) fn on_dial(&mut self, connection: ConnectionId, cx: &mut Context<'_>) {
        let Some(&Dial { address, source_port, direction }) = self.dials.get(&connection) else {
            return;
        };
        let Some(target) = cx.world.find(address).or_else(|| cx.world.find_router(address.ip()))
        else {
            let failed = SimEvent::DialFailed { connection, error: DialError::Refused };
            return self.schedule(cx.now + LOOPBACK * 2, failed);
        };
        let syn = Syn { from: self.index, source_port, port: address.port(), direction };
        match cx.world.trip(self.index, target) {
            Some(trip) => self.send_event(
                target,
                cx.now + trip,
                SimEvent::Dialed { connection: other(connection), syn },
                cx,
            ),
            None => self.schedule(
                cx.now + DIAL_TIMEOUT,
                SimEvent::DialFailed { connection, error: DialError::TimedOut },
            ),
        }
    }

    /// Handles the first packet of an inbound dial: accepts it, refuses it, or lets it time out.
    pub(super) fn on_dialed(&mut self, connection: ConnectionId, syn: Syn, cx: &mut Context<'_>) {
        let from = syn.from;
        // The responder's dial in hole punching never makes a connection, even without a router.
        let is_filtered = match cx.world.router(self.index) {
            None => syn.direction == Direction::Inbound,
            // Hole punching has sent this packet twice, and the first copy has made the connection.
            Some(_) if self.connections.get(&connection).is_some() => return,
            Some(_) => !self.passes_router(syn, cx),
        };
        let trip_back = if is_filtered { None } else { cx.world.trip(self.index, from) };

        let dialer_end = other(connection);
        let (wait, answer) = match trip_back {
            None => {
                let error = DialError::TimedOut;
                (DIAL_TIMEOUT, SimEvent::DialFailed { connection: dialer_end, error })
            }
            Some(trip) if self.node.is_none() => {
                let error = DialError::Refused;
                (trip, SimEvent::DialFailed { connection: dialer_end, error })
            }
            Some(_) => {
                self.connect(connection, from, Phase::Handshake { port: syn.source_port }, cx);
                let accepted = SimEvent::Accepted { connection: dialer_end, by: self.index };
                (self.remaining_handshake_time(from, cx), accepted)
            }
        };
        self.send_event(from, cx.now + wait, answer, cx);
    }

    /// Returns the time from the arrival of a dial until the dialer's end is encrypted.
    fn remaining_handshake_time(&self, dialer: usize, cx: &Context<'_>) -> Duration {
        let inbound = cx.world.conditions(dialer, self.index).latency;
        let outbound = cx.world.conditions(self.index, dialer).latency;
        // Half of the messages go each way. The first trip, the dial itself, is already over.
        ((inbound + outbound) / 2 + LOOPBACK) * (DIALER_TRIPS - 1)
    }

    /// Returns whether an inbound dial passes this node's NAT router and becomes a connection. That
    /// requires a dial in the opposite direction, between the same ports. Of the two dials, the
    /// initiator's becomes the connection.
    fn passes_router(&mut self, syn: Syn, cx: &mut Context<'_>) -> bool {
        let source = SocketAddr::new(cx.world.address_of(syn.from).ip(), syn.source_port);
        let opposite = self
            .dials
            .iter()
            .find(|(_, dial)| dial.address == source && dial.source_port == syn.port);
        let Some((own, direction)) = opposite.map(|(own, dial)| (*own, dial.direction)) else {
            return false;
        };
        match (direction, syn.direction) {
            (Direction::Inbound, Direction::Outbound) => return self.dials.remove(&own).is_some(),
            // Send this node's first packet again. It may have come too early for the other router,
            // which lets it through by now.
            (Direction::Outbound, Direction::Inbound) => self.on_dial(own, cx),
            // With equal roles the handshake fails.
            _ => {}
        }
        false
    }

    /// Opens the dialer's end of a connection once the listener has answered. The listener's end
    /// follows when the last message of the handshake arrives.
    pub(super) fn on_accepted(
        &mut self,
        connection: ConnectionId,
        by: usize,
        cx: &mut Context<'_>,
    ) -> Option<Input> {
        let Some(Dial { address, .. }) = self.dials.remove(&connection) else {
            // This node was killed after it dialed, so the listener's end is reset once it times
            // out.
            let reset = Payload::End(Box::new(DisconnectReason::ConnectionReset));
            let event = SimEvent::Deliver { connection: other(connection), payload: reset };
            self.send_event(by, cx.now + DIAL_TIMEOUT, event, cx);
            return None;
        };
        self.connect(connection, by, Phase::Open, cx);
        self.send(connection, Payload::LastHandshake, Priority::Critical, cx).ok()?;
        let peer = *cx.world.ids.get(by)?;
        Some(Input::Connected { connection, address, direction: Direction::Outbound, peer })
    }

    pub(super) fn on_dial_failed(
        &mut self,
        connection: ConnectionId,
        error: DialError,
    ) -> Option<Input> {
        let dial =
            self.dials.remove(&connection).filter(|dial| dial.direction == Direction::Outbound)?;
        Some(Input::DialFailed { address: dial.address, error })
    }
}
