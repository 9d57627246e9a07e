//! The connections of a node.
//!
//! Each node owns its end of a connection and the [`SimLink`] toward its peer. Messages in one
//! direction stay in order, as in TCP.
//!
//! An *upload* is the sending of a message that takes several chunks. With sequential uploads, one
//! connection at a time holds each [`Lane`], and the uploads of the others wait for it.

use super::host::{Context, SimulatedHost};
use super::line::Packet;
use super::link::{Lane, Lanes, Payload, Sent, SimLink};
use super::queue::SimEvent;
use super::world::LOOPBACK;
use crate::capture::{FrameDirection, FrameSample};
use crate::proto::{
    ConnectionId, DialError, Direction, DisconnectReason, Event, Input, OutboxFull, Pacer,
    Priority, Time, is_reported,
};
use crate::util::derived_seed;
use crate::wire::encoded_len;
use std::collections::BTreeSet;
use std::time::Duration;

/// Time between the notices to peers that wait for an upload: much less than the longest time for
/// an answer.
const UPLOAD_NOTICE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// The listener's end of a connection whose handshake is not complete, with the port that the
    /// dial came from.
    Handshake { port: u16 },
    /// The connection is open: the node got `Connected`, and not yet `Disconnected`.
    Open,
    /// The node has closed the connection, or was killed. Messages may still be waiting to be sent.
    Closed,
}

/// One end of a connection.
pub(super) struct ConnectionEnd {
    peer: usize,
    phase: Phase,
    /// The link toward the peer.
    pub(super) link: SimLink,
}

/// Returns the id of a connection's other end. The dialer's end has an even number, and the
/// listener's the next one.
pub(super) fn other(connection: ConnectionId) -> ConnectionId {
    ConnectionId(connection.0 ^ 1)
}

impl SimulatedHost {
    pub(super) fn connect(
        &mut self,
        connection: ConnectionId,
        peer: usize,
        phase: Phase,
        cx: &Context<'_>,
    ) {
        let seed = derived_seed(cx.world.seed, connection.0);
        let mut link =
            SimLink::new(cx.world.conditions(self.index, peer), self.config.bandwidth.peer, seed);
        link.line_chunk = self.line.as_ref().map(|line| line.max_chunk() as u32);
        self.connections.insert(connection, ConnectionEnd { peer, phase, link });
    }

    /// Sends a message over an open connection. The node is told about any messages that the outbox
    /// drops, so the caller must update the node's deadline afterwards.
    ///
    /// # Errors
    /// Returns [`OutboxFull`] if the peer isn't reading. The caller then closes the connection.
    pub(super) fn send(
        &mut self,
        id: ConnectionId,
        payload: Payload,
        priority: Priority,
        cx: &mut Context<'_>,
    ) -> Result<(), OutboxFull> {
        let Some(connection) =
            self.connections.get_mut(&id).filter(|connection| connection.phase == Phase::Open)
        else {
            return Ok(());
        };

        // Without bandwidth limits, most messages can skip the outbox.
        if self.uplink.is_none()
            && self.line.is_none()
            && let Some(arrives) = connection.link.try_send_now(&payload, cx.now)
        {
            let peer = connection.peer;
            self.capture_frame(FrameDirection::Sent, id, &payload, cx);
            self.send_event(
                peer,
                arrives + LOOPBACK,
                SimEvent::Deliver { connection: other(id), payload },
                cx,
            );
            return Ok(());
        }

        let mut on_dropped = |dropped| {
            if let (Some(node), Payload::Message { message, priority, .. }) =
                (&mut self.node, dropped)
                && is_reported(&message, priority)
            {
                node.on_dropped(cx.now, id, &message);
            }
        };
        connection.link.push(payload, priority, cx.now, &mut on_dropped)?;
        self.transmit(id, cx);
        Ok(())
    }

    /// Sends a message as a datagram, outside the ordered stream of an open connection. Returns how
    /// many copies arrive, and whether the link is cut.
    pub(super) fn send_datagram(
        &mut self,
        id: ConnectionId,
        payload: &Payload,
        cx: &mut Context<'_>,
    ) -> (usize, bool) {
        let Some(connection) =
            self.connections.get_mut(&id).filter(|connection| connection.phase == Phase::Open)
        else {
            return (0, false);
        };
        let peer = connection.peer;
        let is_cut = connection.link.is_cut();
        let copies = connection
            .link
            .send_datagram(payload.bytes(), cx.now, self.uplink.as_deref_mut())
            .into_iter()
            .flatten();
        for arrives in copies.clone() {
            self.capture_frame(FrameDirection::Sent, id, payload, cx);
            self.send_event(
                peer,
                arrives + LOOPBACK,
                SimEvent::Deliver { connection: other(id), payload: payload.clone() },
                cx,
            );
        }
        (copies.count(), is_cut)
    }

    /// Sends as much as the connection's link can take, and schedules the rest. Then starts any
    /// waiting uploads whose turn has come.
    fn transmit(&mut self, id: ConnectionId, cx: &mut Context<'_>) {
        self.drain_link(id, cx);
        self.start_next_uploads(cx);
    }

    /// Sends as much as one link can take, like [`SimulatedHost::transmit`], but doesn't start the
    /// waiting uploads of other connections.
    pub(super) fn drain_link(&mut self, id: ConnectionId, cx: &mut Context<'_>) {
        while let Some(connection) = self.connections.get_mut(&id) {
            let taken: Lanes<bool> =
                self.uploading.map(|uploading| uploading.is_some_and(|other| other != id));
            let peer = connection.peer;
            let uplink = self.uplink.as_deref_mut().filter(|uplink| uplink.is_limited());
            let is_blocked = self.line.as_ref().is_some_and(|line| line.is_socket_full(id));
            let next = if is_blocked { None } else { connection.link.next(cx.now, uplink, taken) };
            match next {
                Some(Sent::Arrives(time, payload)) => {
                    self.capture_frame(FrameDirection::Sent, id, &payload, cx);
                    self.on_upload(id, &payload);
                    self.notify_waiting(cx);
                    let transit = time.since(cx.now);
                    self.dispatch(Packet { connection: id, peer, payload, transit }, cx);
                }
                Some(Sent::Wait(time)) => self.schedule(time, SimEvent::LinkFree(id)),
                // The link can send no more for now.
                None => {
                    if connection.phase == Phase::Closed && connection.link.has_ended() {
                        self.connections.remove(&id);
                    } else if connection.phase == Phase::Open
                        && let Some(backlog) = connection.link.take_backlog()
                        && let Some(node) = &mut self.node
                    {
                        node.on_backlog(cx.now, id, backlog);
                        self.update_deadline(cx.now);
                    }
                    return;
                }
            }
        }
    }

    /// Sends what a link has let through on its way, over the node's line if it has one.
    fn dispatch(&mut self, packet: Packet, cx: &mut Context<'_>) {
        let Some(line) = &mut self.line else {
            let arrives = cx.now + packet.transit;
            return self.deliver_at(arrives, packet, cx);
        };
        if let Some(time) = line.push(packet, cx.now) {
            self.schedule(time, SimEvent::LineFree);
        }
    }

    fn deliver_at(&mut self, arrives: Time, packet: Packet, cx: &mut Context<'_>) {
        let Packet { connection, peer, payload, .. } = packet;
        let event = SimEvent::Deliver { connection: other(connection), payload };
        self.send_event(peer, arrives + LOOPBACK, event, cx);
    }

    /// Handles the event that a packet has left over the node's line, and refills its socket.
    pub(super) fn on_line_free(&mut self, cx: &mut Context<'_>) {
        let Some(line) = &mut self.line else { return };
        let Some((packet, arrives)) = line.pop(cx.now) else { return };
        if let Some(time) = line.next_departure(cx.now) {
            self.schedule(time, SimEvent::LineFree);
        }

        let id = packet.connection;
        self.deliver_at(arrives, packet, cx);
        self.transmit(id, cx);
    }

    /// Handles the event that a link may be free again, by sending its next messages.
    pub(super) fn on_link_free(&mut self, id: ConnectionId, cx: &mut Context<'_>) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let is_due = connection.link.start_check(cx.now);
        if is_due {
            self.transmit(id, cx);
        }
    }

    /// Returns whether the connection is congested: more is queued for the peer than the link can
    /// send soon.
    pub(super) fn is_backed_up(&self, id: ConnectionId) -> bool {
        self.connections.get(&id).is_some_and(|connection| connection.link.is_backed_up())
    }

    /// Returns the events about changes in a connection's outbox and packet loss; see
    /// [`SimLink::take_events`].
    pub(super) fn take_events(
        &mut self,
        id: ConnectionId,
        now: Time,
    ) -> impl Iterator<Item = Event> + use<> {
        self.connections
            .get_mut(&id)
            .map(|connection| connection.link.take_events(id, now))
            .into_iter()
            .flatten()
    }

    /// Handles a payload that reaches the host: queues it on the downlink if that has a bandwidth
    /// limit, and otherwise returns the resulting input.
    pub(super) fn on_arrival(
        &mut self,
        id: ConnectionId,
        payload: Payload,
        cx: &mut Context<'_>,
    ) -> Option<Input> {
        let Some(downlink) = &mut self.downlink else { return self.on_payload(id, payload, cx) };
        // What arrives for a closed connection takes no bandwidth.
        if self.connections.get(&id).is_none_or(|connection| connection.phase == Phase::Closed) {
            return self.on_payload(id, payload, cx);
        }

        if let Some(time) = downlink.push(id, payload, cx.now) {
            self.schedule(time, SimEvent::DownlinkFree);
        }
        None
    }

    /// Delivers the chunk that has just passed the bandwidth-limited downlink, and starts the next
    /// one.
    pub(super) fn on_downlink_free(&mut self, cx: &mut Context<'_>) -> Option<Input> {
        let (arrived, next) = self.downlink.as_mut()?.complete(cx.now);
        if let Some(time) = next {
            self.schedule(time, SimEvent::DownlinkFree);
        }
        let (id, payload) = arrived?;
        self.on_payload(id, payload, cx)
    }

    /// Turns an arriving payload into an input for the node, if the connection still exists.
    fn on_payload(
        &mut self,
        id: ConnectionId,
        payload: Payload,
        cx: &mut Context<'_>,
    ) -> Option<Input> {
        if let Payload::End(reason) = payload {
            self.trace(cx.now, "end", id.0);
            if let Some(failed) = self.on_dial_failed(id, DialError::ConnectionReset) {
                return Some(failed);
            }
            let was_open = self.connections.remove(&id)?.phase == Phase::Open;
            self.start_next_uploads(cx);
            return was_open.then_some(Input::Disconnected { connection: id, reason: *reason });
        }
        self.capture_frame(FrameDirection::Received, id, &payload, cx);
        let connection = self.connections.get_mut(&id)?;
        match payload {
            Payload::LastHandshake if let Phase::Handshake { port } = connection.phase => {
                connection.phase = Phase::Open;
                let mut address = cx.world.address_of(connection.peer);
                address.set_port(port);
                let peer = *cx.world.ids.get(connection.peer)?;
                Some(Input::Connected {
                    connection: id,
                    address,
                    direction: Direction::Inbound,
                    peer,
                })
            }
            Payload::Message { message, bytes, .. } if connection.phase == Phase::Open => {
                self.delivered += 1;
                self.trace(cx.now, "deliver", (id.0, u64::from(bytes)));
                Some(Input::Received {
                    connection: id,
                    bytes: encoded_len(&message) + cx.world.padding(&message),
                    message,
                })
            }
            Payload::Chunk { bytes, .. } if connection.phase == Phase::Open => {
                if let Some(node) = &mut self.node {
                    node.count_arriving(cx.now, id, bytes as usize);
                }
                Some(Input::ReceivedChunk { connection: id })
            }
            _ => None,
        }
    }

    fn capture_frame(
        &mut self,
        direction: FrameDirection,
        id: ConnectionId,
        payload: &Payload,
        cx: &Context<'_>,
    ) {
        let (Some(capture), Payload::Message { message, bytes, .. }) = (&mut self.capture, payload)
        else {
            return;
        };
        capture.add_frame(cx.now, id, || {
            let wire_size = (*bytes as usize).saturating_sub(cx.world.padding(message));
            FrameSample {
                is_chunked: payload.ends_transfer(),
                ..FrameSample::of_message(direction, message, wire_size)
            }
        });
    }

    /// Closes this end of a connection. With `flush`, the peer learns of it after all waiting
    /// messages, and otherwise immediately. Returns whether the connection was open.
    pub(super) fn close(
        &mut self,
        id: ConnectionId,
        reason: DisconnectReason,
        flush: bool,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some(connection) = self.connections.get_mut(&id) else { return false };
        let phase = std::mem::replace(&mut connection.phase, Phase::Closed);
        if let Some(downlink) = &mut self.downlink {
            downlink.remove(id);
        }
        if phase != Phase::Closed {
            connection.link.end(reason, flush);
            self.transmit(id, cx);
        }
        phase == Phase::Open
    }

    /// Resets all of the host's connections, as the operating system does when a process is killed.
    pub(super) fn reset_connections(&mut self, cx: &mut Context<'_>) {
        let connections: Vec<_> = self.connections.keys().copied().collect();
        for id in connections {
            self.close(id, DisconnectReason::ConnectionReset, false, cx);
        }
    }

    /// Applies changed conditions to the links to one node, or to all. Messages that waited on a
    /// cut link are sent.
    pub(super) fn update_links(&mut self, to: Option<usize>, cx: &mut Context<'_>) {
        let connections = self
            .connections
            .iter()
            .filter(|(_, connection)| to.is_none_or(|to| connection.peer == to));
        let changed: Vec<_> = connections.map(|(id, connection)| (*id, connection.peer)).collect();
        for (id, peer) in changed {
            if let Some(connection) = self.connections.get_mut(&id) {
                connection.link.set_conditions(cx.world.conditions(self.index, peer), cx.now);
            }
            self.transmit(id, cx);
        }
    }

    /// Returns the peers, among those for which `is_affected` holds, that have a connection whose
    /// conditions are no longer those of its link.
    pub(super) fn peers_with_outdated_links(
        &self,
        is_affected: &dyn Fn(usize) -> bool,
        cx: &Context<'_>,
    ) -> BTreeSet<usize> {
        let mut peers = BTreeSet::new();
        for (_, ConnectionEnd { peer, link, .. }) in self.connections.iter() {
            if is_affected(*peer) && link.conditions() != cx.world.conditions(self.index, *peer) {
                peers.insert(*peer);
            }
        }
        peers
    }

    /// Returns the rate limiter that all peers share, if the node's total bandwidth is limited.
    fn limited_uplink(&self) -> Option<&Pacer> {
        self.uplink.as_deref().filter(|uplink| uplink.is_limited())
    }

    /// Records that a payload was sent. With sequential uploads, a long message blocks the others
    /// in its upload queue from its first chunk to its last.
    pub(super) fn on_upload(&mut self, id: ConnectionId, payload: &Payload) {
        if !self.sequential_uploads {
            return;
        }

        let uploading = &mut self.uploading[Lane::of(payload.priority()) as usize];
        match payload {
            Payload::Chunk { .. } => *uploading = Some(id),
            payload if payload.ends_transfer() => *uploading = None,
            _ => {}
        }
    }

    /// Starts the longest-waiting upload in each upload queue whose previous upload has finished.
    pub(super) fn start_next_uploads(&mut self, cx: &mut Context<'_>) {
        // Repeat until no lane changes hands: a link that starts its upload in one lane may finish
        // one in the other.
        while self.sequential_uploads
            && let Some(next) = Lane::ALL.into_iter().find_map(|lane| self.pass_on_lane(lane))
        {
            self.drain_link(next, cx);
        }
    }

    /// Gives the next turn in an upload queue to the connection that has waited longest, and
    /// returns that connection. Returns `None` if the current upload isn't finished, or none is
    /// waiting.
    fn pass_on_lane(&mut self, lane: Lane) -> Option<ConnectionId> {
        let uplink = self.limited_uplink();
        let transfer = |connection: &ConnectionEnd| connection.link.waiting_transfer(lane, uplink);
        let current = self.uploading[lane as usize].and_then(|id| self.connections.get(&id));
        if current.and_then(transfer).is_some() {
            return None;
        }

        let waiting =
            self.connections.iter().filter_map(|(id, other)| Some((transfer(other)?, *id)));
        let next = waiting.min().map(|(_, id)| id);
        self.uploading[lane as usize] = next;
        next
    }

    /// Sends a periodic keepalive to the peers that wait for their turn to receive an upload, so
    /// that they see the node as busy rather than silent.
    fn notify_waiting(&mut self, cx: &mut Context<'_>) {
        if self.uploading.iter().all(Option::is_none)
            || cx.now.since(self.last_upload_notice) < UPLOAD_NOTICE
        {
            return;
        }
        self.last_upload_notice = cx.now;
        let uplink = self.limited_uplink();
        let is_waiting = |id, link: &SimLink| {
            let waits_in = |lane| {
                self.uploading[lane as usize] != Some(id)
                    && link.waiting_transfer(lane, uplink).is_some()
            };
            Lane::ALL.into_iter().any(waits_in)
        };
        let waiting =
            self.connections.iter().filter(|(id, connection)| is_waiting(**id, &connection.link));
        let waiting: Vec<_> = waiting.map(|(id, connection)| (*id, connection.peer)).collect();
        for (id, peer) in waiting {
            if let Some(trip) = cx.world.trip(self.index, peer) {
                let event = SimEvent::Deliver {
                    connection: other(id),
                    payload: Payload::chunk(0, Priority::Low),
                };
                self.send_event(peer, cx.now + trip, event, cx);
            }
        }
    }
}
