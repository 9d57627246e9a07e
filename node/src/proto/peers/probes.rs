//! Sends and answers probes, which measure how long items take on their way to each peer.
//!
//! The driver reports the outbox, but can't see into the socket, a router or a slow receiver.
//! Ordinary pings overtake the items and can be minutes apart, so probes follow the items, with
//! their priority. They are sent in rounds, when the [uplink](crate::proto::uplink) asks for them.
//! Each also tells about the [path](super::path) to its own peer.
//!
//! A peer that doesn't know `Probe` gets a ping instead. That measures both directions together,
//! so it says nothing about the uplink.

use super::{Peer, Peers, size};
use crate::proto::context::Context;
use crate::proto::uplink::Transfer;
use crate::proto::{ConnectionId, DropReason, Time};
use crate::wire::{Capabilities, Message, Priority};
use std::sync::Arc;
use std::time::Duration;

/// The minimum time between two pings that stand in for probes.
const PING_INTERVAL: Duration = Duration::from_secs(1);
/// The number of peers that get a probe ahead of a round.
const EMPTY_PROBES: usize = 4;

impl Peer {
    /// Returns whether the peer runs on this machine and doesn't listen, like a practice peer.
    fn is_companion(&self, cx: &Context) -> bool {
        let ip = self.address.ip();
        self.listens.is_none() && (ip.is_loopback() || cx.config.listen == Some(ip))
    }

    /// Returns whether the peer's answers to probes count as evidence about the uplink.
    fn is_witness(&self, cx: &Context) -> bool {
        self.capabilities.has(Capabilities::PROBES) && !self.is_companion(cx)
    }

    /// Returns whether the measured upload rate doesn't apply to the peer, because it is local.
    pub(crate) fn bypasses_uplink(&self, cx: &Context) -> bool {
        cx.uplink.is_measured() && (self.path.is_local() || self.is_companion(cx))
    }

    pub(super) fn on_probe_pong(&mut self, cx: &Context, nonce: u64) {
        if let Ok(number) = u32::try_from(nonce) {
            self.path.on_answer(number, cx.now, &cx.uplink, cx.now);
        }
    }
}

/// Returns the minimum time between pings that stand in for probes. Peers probably limit
/// unrequested messages as this node does, and these take at most a tenth of that limit.
fn ping_interval(cx: &Context) -> Duration {
    PING_INTERVAL.max(Duration::from_secs(10 / cx.config.limits.message_rate.max(1)))
}

impl Peers {
    /// Returns the mean of all peers' recent round-trip times.
    pub(crate) fn typical_round_trip(&self) -> Duration {
        let trips = self.values().filter_map(|peer| peer.path.round_trip);
        let count = trips.clone().count().max(1);
        trips.sum::<Duration>() / count as u32
    }

    pub(crate) fn bypasses_uplink(&self, cx: &Context, connection: &ConnectionId) -> bool {
        self.get(connection).is_some_and(|peer| peer.bypasses_uplink(cx))
    }

    /// Sends items or a requested block to peers, each followed by a probe during a round.
    pub(crate) fn broadcast_probed(
        &mut self,
        cx: &mut Context,
        to: Vec<ConnectionId>,
        message: Message,
    ) {
        let bytes = size(cx, &message) as usize;
        let has_begun = cx.uplink.begin_round(bytes, to.len(), cx.now);
        if has_begun && cx.uplink.may_have_queue() {
            self.send_empty_probes(cx);
        }
        if !message.has_whole_block() {
            let is_far = |to: &&ConnectionId| self.get(to).is_some_and(|peer| !peer.path.is_near());
            cx.uplink.note_gossip(bytes * to.iter().filter(is_far).count(), cx.now);
        }

        if !cx.uplink.is_measuring() {
            if message.has_whole_block() {
                cx.uplink.note_uncounted(bytes, cx.now);
            }
            return self.broadcast(cx, to, message);
        }

        // Each probe has to enter the uplink's queue right behind its own message.
        let priority = message.kind().priority();
        let message = Arc::new(message);
        for connection in to {
            self.broadcast_shared(cx, vec![connection], Arc::clone(&message), priority);
            self.probe(cx, connection, bytes, priority);
        }
    }

    /// Sends probes that follow nothing to a few peers in turn. They show whether a round begins on
    /// an idle uplink. They also find the times of an idle link, which pings overestimate because
    /// they go to all peers at once.
    fn send_empty_probes(&mut self, cx: &mut Context) {
        let mut turns = Vec::new();
        for (connection, peer) in self.ready().filter(|(_, peer)| peer.is_witness(cx)) {
            turns.push((peer.path.is_calibrated, peer.path.last_empty_probe, *connection));
        }
        turns.sort_unstable();
        for (_, _, connection) in turns.into_iter().take(EMPTY_PROBES) {
            self.probe(cx, connection, 0, Priority::Low);
        }
    }

    /// Sends a probe after a message of `bytes` and this priority.
    fn probe(&mut self, cx: &mut Context, to: ConnectionId, bytes: usize, priority: Priority) {
        let Some(peer) = self.get_mut(&to) else { return };
        let knows_probes = peer.capabilities.has(Capabilities::PROBES);
        let follows_block = priority != Priority::Low;
        let is_ping_due = cx.now.since(peer.path.last_probe) >= ping_interval(cx);
        if !knows_probes && (follows_block || !is_ping_due) {
            return;
        }

        let number = cx.next_request() as u32;
        peer.path.add_probe(number, bytes, follows_block, &cx.uplink, cx.now);
        if bytes == 0 {
            peer.path.last_empty_probe = cx.now;
        }
        if peer.is_witness(cx) {
            cx.uplink.add_transfer(Transfer {
                to,
                number,
                sent: cx.now,
                due: cx.now + cx.uplink.backlog(follows_block, cx.now),
                bytes,
                is_block: follows_block,
                is_calibrated: peer.path.is_calibrated,
                is_near: peer.path.is_near(),
            });
        }

        let message = if knows_probes {
            Message::Probe { number }
        } else {
            Message::Ping { nonce: number.into(), time: cx.clock() }
        };
        self.broadcast_with_priority(cx, vec![to], message, priority);
    }

    /// Answers a probe. It shares the rate limit of pings.
    pub(crate) fn on_probe(&mut self, cx: &mut Context, from: ConnectionId, number: u32) {
        let Some(peer) = self.get_mut(&from) else { return };
        if !peer.may_ping(cx.now) {
            return cx.metrics.count_drop(DropReason::RateLimited);
        }
        let time = cx.now.since(peer.times.connected).as_micros() as u64;
        self.send(cx, from, Message::ProbeAck { number, time });
    }

    pub(crate) fn on_probe_ack(
        &mut self,
        cx: &mut Context,
        from: ConnectionId,
        number: u32,
        arrived: Time,
    ) {
        let Some(peer) = self.get_mut(&from) else { return };
        if let Some(delay) = peer.path.on_answer(number, arrived, &cx.uplink, cx.now) {
            cx.uplink.on_delay(from, number, delay, cx.now);
        }
    }
}
