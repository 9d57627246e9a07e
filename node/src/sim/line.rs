//! A node's line to the internet, whose upload rate is limited where the node can't see it.
//!
//! What a connection sends waits in its socket, and then in a router's queue, which all connections
//! share. Neither has priorities. TCP's window keeps each connection to a few packets in that
//! queue, so short messages leave in the order in which they were sent, and long ones share the
//! line.

use super::link::Payload;
use crate::proto::{ConnectionId, Pacer, Time};
use crate::small_map::SmallMap;
use std::collections::VecDeque;
use std::time::Duration;

/// The bytes that one connection may have in the router's queue: TCP's initial window.
const WINDOW: usize = 10 * 1_448;
/// The unsent bytes beyond which a socket takes no more: what the real driver lets the system
/// buffer, and one write on a slow line.
const SOCKET_BUFFER: usize = 32 << 10;

/// A payload that has yet to leave.
pub(super) struct Packet {
    pub(super) connection: ConnectionId,
    pub(super) peer: usize,
    pub(super) payload: Payload,
    /// How long it travels once it has left.
    pub(super) transit: Duration,
}

#[derive(Default)]
struct Socket {
    unsent: VecDeque<Packet>,
    unsent_bytes: usize,
    /// The connection's bytes in the router's queue.
    queued_bytes: usize,
    /// When the last packet that has left arrives. Later ones don't overtake it.
    last_arrival: Time,
}

pub(super) struct Line {
    /// The upload rate in bytes per second.
    pub(super) bandwidth: u64,
    /// The router's queue, whose first packet is leaving.
    queue: VecDeque<Packet>,
    sockets: SmallMap<ConnectionId, Socket>,
}

impl Line {
    pub(super) fn new(bandwidth: u64) -> Self {
        Self { bandwidth, queue: VecDeque::new(), sockets: SmallMap::new() }
    }

    /// Returns the most bytes that leave in one piece.
    pub(super) fn max_chunk(&self) -> usize {
        Pacer::new(Some(self.bandwidth)).max_chunk(None)
    }

    pub(super) fn is_socket_full(&self, connection: ConnectionId) -> bool {
        self.sockets.get(&connection).is_some_and(|socket| socket.unsent_bytes >= SOCKET_BUFFER)
    }

    /// Writes a packet to its socket. If the line was idle, returns when the packet has left.
    pub(super) fn push(&mut self, packet: Packet, now: Time) -> Option<Time> {
        let was_idle = self.queue.is_empty();
        let connection = packet.connection;
        let socket = self.sockets.get_or_default(connection);
        socket.unsent_bytes += packet.payload.arriving();
        socket.unsent.push_back(packet);

        self.fill_window(connection);
        if was_idle { self.next_departure(now) } else { None }
    }

    /// Removes the packet that has just left, and returns it with the time of its arrival.
    pub(super) fn pop(&mut self, now: Time) -> Option<(Packet, Time)> {
        let packet = self.queue.pop_front()?;
        let socket = self.sockets.get_or_default(packet.connection);
        socket.queued_bytes -= packet.payload.arriving();
        socket.last_arrival = socket.last_arrival.max(now + packet.transit);
        let arrives = socket.last_arrival;

        self.fill_window(packet.connection);
        if matches!(packet.payload, Payload::End(_)) {
            self.sockets.remove(&packet.connection);
        }
        Some((packet, arrives))
    }

    /// Returns when the first packet of the queue has left, if it starts now.
    pub(super) fn next_departure(&self, now: Time) -> Option<Time> {
        let bytes = self.queue.front()?.payload.arriving() as u64;
        Some(now + Duration::from_micros((bytes * 1_000_000).div_ceil(self.bandwidth.max(1))))
    }

    fn fill_window(&mut self, connection: ConnectionId) {
        let socket = self.sockets.get_or_default(connection);
        while socket.queued_bytes < WINDOW
            && let Some(packet) = socket.unsent.pop_front()
        {
            socket.unsent_bytes -= packet.payload.arriving();
            socket.queued_bytes += packet.payload.arriving();
            self.queue.push_back(packet);
        }
    }
}
