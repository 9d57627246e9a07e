//! Peers: connections, their limits, and the reputation of each peer.
//!
//! A node without a free inbound slot evicts a peer, but protects the useful ones, as Bitcoin Core
//! does. Pings find dead connections. Misbehavior lowers a reputation, and a low one leads to a
//! ban.
//!
//! | File | Topic |
//! |---|---|
//! | `peer` | one connection |
//! | `handshake` | checks the Hello; closes duplicate connections |
//! | `slots`, `eviction` | inbound slots; which peer is evicted when all are taken |
//! | `ping` | round-trip times, clocks, dead connections, unanswered requests |
//! | `backlog` | what waits in this node's outboxes |
//! | `probes`, `path` | how long items take to reach each peer, where the driver can't see it |
//! | `repairs` | the budget of bytes that all repairs share |
//! | `tips` | the heights that peers report, for display |
//! | `health` | how well a peer serves, in percent |
//! | `message_counts` | the messages on a connection by kind, for display |
//! | `shortage` | lost and replaced peers |
//! | `reputation` | what changes a reputation, and its consequences |
//! | `bans` | banned node ids and IP addresses |

mod backlog;
mod bans;
mod eviction;
mod handshake;
mod health;
mod message_counts;
mod path;
mod peer;
mod ping;
mod probes;
mod repairs;
pub(crate) mod reputation;
mod shortage;
mod slots;
mod tips;

pub(crate) use backlog::BlockSpace;
pub(crate) use peer::{Allowance, EndedBy, Peer, Phase, Purpose};
pub(crate) use reputation::Sender;

use super::context::Context;
use super::limits::ONLINE_PEERS;
use super::{
    CloseReason, ConnectionId, DisconnectReason, DropReason, Misbehavior, Output, PeerTraffic,
    Time, shortened,
};
use crate::chain::NodeId;
use crate::small_map::{self, SmallMap};
use crate::util::LogThrottle;
use crate::wire::{GoodbyeReason, Message, Priority, encoded_len};
use bans::Bans;
use ping::PingTimers;
use repairs::RepairDebt;
use reputation::Reputations;
use shortage::Shortage;
use slots::Slots;
use std::cmp::Reverse;
use std::net::IpAddr;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

/// All connections, and what is remembered about nodes beyond them.
pub(super) struct Peers {
    connections: SmallMap<ConnectionId, Peer>,
    reputations: Reputations,
    bans: Bans,
    slots: Slots,
    shortage: Shortage,
    repair_debt: RepairDebt,
    clock_warnings: LogThrottle,
    /// Connections closed since [`Peers::take_closed`].
    closed: Vec<ConnectionId>,
    ping_timers: PingTimers,
    /// Whether a round-trip time has changed, or its peer has left, since [`Peers::update_health`].
    has_new_round_trips: bool,
}

/// Returns the bytes that a message takes on a link, including any simulated block padding.
fn size(cx: &Context, message: &Message) -> u64 {
    (encoded_len(message) + if message.has_whole_block() { cx.block_padding } else { 0 }) as u64
}

impl Peers {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            connections: SmallMap::new(),
            reputations: Reputations::default(),
            bans: Bans::default(),
            slots: Slots::new(seed),
            shortage: Shortage::default(),
            repair_debt: RepairDebt::default(),
            clock_warnings: LogThrottle::default(),
            closed: Vec::new(),
            ping_timers: PingTimers::default(),
            has_new_round_trips: false,
        }
    }

    pub(super) fn insert(&mut self, connection: ConnectionId, mut peer: Peer) {
        peer.set_reputation(self.reputations.value(&peer.id, peer.times.connected));
        self.connections.insert(connection, peer);
    }

    pub(super) fn remove(&mut self, connection: &ConnectionId) -> Option<Peer> {
        self.has_new_round_trips = true;
        self.connections.remove(connection)
    }

    pub(super) fn get(&self, connection: &ConnectionId) -> Option<&Peer> {
        self.connections.get(connection)
    }

    pub(super) fn get_mut(&mut self, connection: &ConnectionId) -> Option<&mut Peer> {
        self.connections.get_mut(connection)
    }

    pub(super) fn iter(&self) -> small_map::Iter<'_, ConnectionId, Peer> {
        self.connections.iter()
    }

    pub(super) fn iter_mut(&mut self) -> small_map::IterMut<'_, ConnectionId, Peer> {
        self.connections.iter_mut()
    }

    pub(super) fn values(&self) -> slice::Iter<'_, Peer> {
        self.connections.values()
    }

    /// Returns the connections whose handshake has completed.
    pub(super) fn ready(&self) -> impl Iterator<Item = (&ConnectionId, &Peer)> {
        self.connections.iter().filter(|(_, peer)| peer.is_ready())
    }

    pub(super) fn is_banned(&self, peer: &NodeId, now: Time) -> bool {
        self.bans.reason(peer, now).is_some()
    }

    pub(super) fn is_address_banned(&self, ip: &IpAddr, now: Time) -> bool {
        self.bans.address_reason(ip, now).is_some()
    }

    /// Returns the numbers of banned node ids and IP addresses, including ended bans.
    pub(super) fn bans(&self) -> (usize, usize) {
        self.bans.len()
    }

    pub(super) fn reputation(&self, peer: &NodeId, now: Time) -> i32 {
        self.reputations.value(peer, now)
    }

    /// Sends a message to one peer.
    pub(super) fn send(&mut self, cx: &mut Context, to: ConnectionId, message: Message) {
        self.broadcast(cx, vec![to], message);
    }

    /// Sends a request that any peer gets now and then, and that therefore doesn't keep a
    /// connection from being idle.
    pub(super) fn send_routine(&mut self, cx: &mut Context, to: ConnectionId, message: Message) {
        let Some(useful) = self.get(&to).map(|peer| peer.times.useful) else { return };
        self.send(cx, to, message);
        if let Some(peer) = self.get_mut(&to) {
            peer.times.useful = useful;
        }
    }

    /// Sends a message to several peers. It is encoded once.
    pub(super) fn broadcast(&mut self, cx: &mut Context, to: Vec<ConnectionId>, message: Message) {
        let priority = message.kind().priority();
        self.broadcast_with_priority(cx, to, message, priority);
    }

    pub(super) fn broadcast_with_priority(
        &mut self,
        cx: &mut Context,
        to: Vec<ConnectionId>,
        message: Message,
        priority: Priority,
    ) {
        if !to.is_empty() {
            self.broadcast_shared(cx, to, Arc::new(message), priority);
        }
    }

    fn broadcast_shared(
        &mut self,
        cx: &mut Context,
        to: Vec<ConnectionId>,
        message: Arc<Message>,
        priority: Priority,
    ) {
        cx.metrics.messages.add_sent(&message, to.len());
        let bytes = size(cx, &message);
        let is_use = message.kind().is_request()
            || matches!(*message, Message::NewBlock { .. } | Message::CompactBlock { .. });
        for connection in &to {
            if let Some(peer) = self.connections.get_mut(connection) {
                if cx.uplink.rate().is_some() && !peer.bypasses_uplink(cx) {
                    cx.uplink.charge(bytes as usize, message.has_whole_block(), cx.now);
                }
                if is_use {
                    peer.note_use(cx.now);
                }
                peer.traffic.bytes_out += bytes;
                peer.traffic.messages_out += 1;
                if cx.config.reports_peer_messages {
                    peer.message_counts.add_sent(message.kind(), bytes);
                }
            }
        }
        cx.out.push(Output::Send { to, message, priority });
    }

    /// Corrects the traffic counters after the driver sent a shorter message in place of `message`.
    pub(super) fn on_shortened(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Some(sent) = shortened(message) else { return };
        cx.metrics.messages.replace_sent(message, &sent);
        if let Some(peer) = self.connections.get_mut(&connection) {
            peer.traffic.bytes_out =
                (peer.traffic.bytes_out + size(cx, &sent)).saturating_sub(size(cx, message));
            if cx.config.reports_peer_messages {
                peer.message_counts.remove_sent(message.kind(), size(cx, message));
                peer.message_counts.add_sent(sent.kind(), size(cx, &sent));
            }
        }
    }

    /// Records how long a peer took to confirm a message with a receipt.
    pub(super) fn note_receipt(&mut self, connection: ConnectionId, time: Duration) {
        if let Some(peer) = self.connections.get_mut(&connection) {
            peer.traffic.receipt = Some(time);
        }
    }

    /// Sends what a peer requested. Penalizes it if it requests more than a connection can carry.
    pub(super) fn serve(&mut self, cx: &mut Context, connection: ConnectionId, message: Message) {
        if self.charge_served(cx, connection, encoded_len(&message)) {
            self.send(cx, connection, message);
        }
    }

    /// Counts bytes as served to a peer, and penalizes it beyond its limit. Returns whether they
    /// are within the limit.
    pub(super) fn charge_served(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        bytes: usize,
    ) -> bool {
        let Some(peer) = self.get_mut(&connection) else { return false };
        if peer.requests_too_much(cx.now, bytes as u64) {
            cx.metrics.count_drop(DropReason::RateLimited);
            self.penalize(cx, connection, Misbehavior::Spam);
            return false;
        }
        true
    }

    /// Sends `Goodbye` to a peer and closes the connection.
    pub(super) fn disconnect(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        reason: DisconnectReason,
    ) {
        let is_outbound = self.get(&connection).is_some_and(Peer::takes_outbound_slot);
        let goodbye = match reason {
            DisconnectReason::Evicted if is_outbound => GoodbyeReason::Idle,
            DisconnectReason::ShuttingDown => GoodbyeReason::ShuttingDown,
            DisconnectReason::Banned(_) | DisconnectReason::AddressBanned(_) => {
                GoodbyeReason::Banned
            }
            DisconnectReason::LowReputation(_) => GoodbyeReason::Reputation,
            DisconnectReason::Duplicate => GoodbyeReason::Duplicate,
            DisconnectReason::NoFreeSlot | DisconnectReason::AddressLimit => GoodbyeReason::Full,
            DisconnectReason::Evicted | DisconnectReason::TooManyQueries => GoodbyeReason::Full,
            // The connection is not needed any more.
            _ => GoodbyeReason::Idle,
        };
        if let Some(peer) = self.connections.get_mut(&connection) {
            peer.ended_by = Some(EndedBy::ThisNode);
        }
        self.send(cx, connection, Message::Goodbye { reason: goodbye });
        self.close(cx, connection, CloseReason::Graceful(reason));
    }

    /// Closes a connection. Nothing that still arrives from it is handled.
    pub(super) fn close(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        reason: CloseReason,
    ) {
        let Some(peer) = self.connections.get_mut(&connection).filter(|peer| !peer.is_closing())
        else {
            return;
        };
        let (CloseReason::Graceful(why) | CloseReason::Abrupt(why)) = &reason;
        peer.phase = Phase::Closing(why.clone());
        cx.out.push(Output::Close { connection, reason });
        self.closed.push(connection);
        self.update_shortage(cx);
        self.update_admission(cx);
    }

    /// Removes and returns the connections that were closed. What was requested over them has to be
    /// requested from other peers.
    pub(super) fn take_closed(&mut self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.closed)
    }

    /// Returns whether anything has arrived from any peer after `since`.
    pub(super) fn has_received(&self, since: Time) -> bool {
        self.values().any(|peer| peer.times.received > since)
    }

    /// Returns whether a peer other than `connection` has answered a request after `since`.
    pub(super) fn has_answer_from_others(&self, connection: ConnectionId, since: Time) -> bool {
        self.iter().any(|(other, peer)| {
            *other != connection && peer.times.answered.is_some_and(|at| at > since)
        })
    }

    /// Returns when the network was last known to work: the latest time since which
    /// [`ONLINE_PEERS`] peers have sent something, or `Time(0)` with fewer peers.
    pub(super) fn last_online(&self) -> Time {
        let permanent = self.ready().filter(|(_, peer)| peer.is_permanent());
        let mut received: Vec<_> = permanent.map(|(_, peer)| peer.times.received).collect();
        received.sort_by_key(|received| Reverse(*received));
        received.get(ONLINE_PEERS - 1).copied().unwrap_or(Time(0))
    }

    /// Returns the traffic counters of all connections, except query connections that this node
    /// opened.
    pub(super) fn traffic(&self, cx: &Context) -> Vec<PeerTraffic> {
        let reported = self.connections.iter().filter(|(_, peer)| peer.purpose.is_reported());
        let with_reputation = |(connection, peer): (&ConnectionId, &Peer)| PeerTraffic {
            reputation: Some(self.reputation(&peer.id, cx.now)),
            ..peer.traffic(cx, *connection)
        };
        reported.map(with_reputation).collect()
    }

    /// Reports the messages by kind of each connection that has carried some since the last report.
    pub(super) fn report_messages(&mut self, cx: &mut Context) {
        for (connection, peer) in self.connections.iter_mut() {
            peer.report_messages(cx, *connection);
        }
    }

    /// Disconnects all matching peers.
    pub(super) fn disconnect_all(
        &mut self,
        cx: &mut Context,
        reason: &DisconnectReason,
        matches: impl Fn(&Peer) -> bool,
    ) {
        let open = self.connections.iter().filter(|(_, peer)| !peer.is_closing() && matches(peer));
        let open: Vec<_> = open.map(|(connection, _)| *connection).collect();
        for connection in open {
            self.disconnect(cx, connection, reason.clone());
        }
    }

    /// Returns the number of outbound slots in use.
    pub(super) fn outbound_slots(&self) -> usize {
        self.values().filter(|peer| peer.takes_outbound_slot()).count()
    }
}

#[cfg(test)]
mod tests;
