//! Inbound slots: which peers get one, and which lose it.

use super::eviction::{Candidate, select_eviction_candidate};
use super::{Peer, Peers, Phase, Purpose};
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::limits::{
    INBOUND_QUERIES, INBOUND_QUERIES_PER_SUBNET, INBOUND_QUERY_TIMEOUT, SCARCE_PERCENT,
};
use crate::proto::scope::{group, host, subnet};
use crate::proto::timers::Timer;
use crate::proto::{Admission, ConnectionId, Direction, DisconnectReason, Output, Time};
use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use std::net::IpAddr;
use std::sync::Arc;

/// The offset added to the node's random seed to derive the secret that ranks networks for
/// eviction.
const SALT: u64 = 0x51_07_5a_17;

pub(super) struct Slots {
    /// The secret salt for the order in which network groups are protected from eviction.
    salt: u64,
    /// Whether peers hold most inbound slots, in which case idle ones are evicted.
    is_scarce: bool,
    /// The admission rules that were last sent to the listener with [`Output::Admit`].
    admission: Admission,
    /// The banned IP addresses, in order.
    banned: Arc<[IpAddr]>,
}

impl Slots {
    pub(super) fn new(seed: u64) -> Self {
        let salt = ChaCha8Rng::seed_from_u64(seed.wrapping_add(SALT)).next_u64();
        Self { salt, is_scarce: false, admission: Admission::default(), banned: Arc::default() }
    }
}

impl Peers {
    /// Returns the open inbound connections, excluding query connections.
    fn inbound(&self) -> impl Iterator<Item = (&ConnectionId, &Peer)> {
        self.iter().filter(|(_, peer)| {
            peer.direction == Direction::Inbound && !peer.is_closing() && !peer.is_querying()
        })
    }

    /// Returns the peers that hold an inbound slot. A connection gets one only when its handshake
    /// completes, or a few silent ones could take them all.
    fn slot_holders(&self) -> impl Iterator<Item = (&ConnectionId, &Peer)> {
        self.inbound().filter(|(_, peer)| peer.is_ready())
    }

    fn eviction_candidate(&self, now: Time) -> Option<ConnectionId> {
        let candidates: Vec<_> = self
            .slot_holders()
            .map(|(connection, peer)| Candidate {
                connection: *connection,
                group: group(peer.address.ip()),
                since: peer.times.connected,
                rtt: peer.ping.rtt,
                block: peer.times.block,
                transaction: peer.times.transaction,
                reputation: self.reputations.value(&peer.id, now),
                health: peer.health.score(),
            })
            .collect();
        select_eviction_candidate(&candidates, self.slots.salt, now)
    }

    /// Disconnects an inbound connection if there are too many from its IP address. Returns whether
    /// it stays.
    pub(super) fn check_address_limit(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
    ) -> bool {
        let Some(peer) = self.get(&connection) else { return false };
        let Some(limit) = cx.config.max_per_ip else { return true };
        if peer.direction == Direction::Outbound {
            return true;
        }

        let from = host(peer.address.ip());
        let same_address = self.inbound().filter(|(_, peer)| host(peer.address.ip()) == from);
        if same_address.count() <= limit {
            return true;
        }

        cx.metrics.count(Metric::Refused);
        self.disconnect(cx, connection, DisconnectReason::AddressLimit);
        false
    }

    /// Gives an inbound connection a slot, evicting another peer if necessary, and returns whether
    /// it got one. If not, calls `refer`, which can send it the addresses of other nodes, and
    /// disconnects it.
    pub(super) fn take_slot(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        refer: impl FnOnce(&mut Self, &mut Context),
    ) -> bool {
        let Some(peer) = self.get(&connection) else { return false };
        let (_, inbound_limit) = cx.config.connection_limits();
        if self.slot_holders().count() < inbound_limit {
            return true;
        }

        // A peer with a negative reputation cannot evict another one.
        let may_evict = cx.config.max_inbound > 0 && self.reputations.value(&peer.id, cx.now) >= 0;
        if may_evict && let Some(other) = self.eviction_candidate(cx.now) {
            cx.metrics.count(Metric::Evicted);
            self.disconnect(cx, other, DisconnectReason::Evicted);
            return true;
        }
        cx.metrics.count(Metric::Refused);
        refer(self, cx);
        self.disconnect(cx, connection, DisconnectReason::NoFreeSlot);
        false
    }

    /// Returns whether peers hold most inbound slots.
    pub(crate) fn has_scarce_slots(&self) -> bool {
        self.slots.is_scarce
    }

    /// Tells the listener which connections to accept, if that changed.
    pub(crate) fn update_admission(&mut self, cx: &mut Context) {
        if cx.stopping {
            return;
        }
        let taken = self.slot_holders().count();
        let (_, limit) = cx.config.connection_limits();
        self.slots.is_scarce = taken > 0 && taken * 100 >= limit * SCARCE_PERCENT;
        let full = taken >= limit && self.eviction_candidate(cx.now).is_none();

        let last = &mut self.slots.admission;
        if last.full == full
            && last.per_ip == cx.config.max_per_ip
            && last.banned == self.slots.banned
        {
            return;
        }
        *last = Admission {
            full,
            banned: Arc::clone(&self.slots.banned),
            per_ip: cx.config.max_per_ip,
        };
        cx.out.push(Output::Admit(last.clone()));
    }

    pub(super) fn update_banned_addresses(&mut self, cx: &mut Context) {
        self.slots.banned = self.bans.addresses(cx.now);
        self.update_admission(cx);
    }

    /// Returns whether at least half of the connections have been useful recently. Only outbound
    /// connections count, because other nodes can't influence them, unless this node has only
    /// inbound ones.
    fn are_connections_used(&self, cx: &Context) -> bool {
        for direction in [Direction::Outbound, Direction::Inbound] {
            let mut total = 0;
            let mut in_use = 0;
            for (_, peer) in self.ready() {
                if peer.direction == direction && peer.is_permanent() {
                    total += 1;
                    in_use += usize::from(peer.is_in_use(cx.now, cx.config.timing.idle));
                }
            }
            if total > 0 {
                return in_use * 2 >= total;
            }
        }
        false
    }

    /// While inbound slots are scarce, disconnects the peer that has been idle for longest. In a
    /// quiet network, where most connections are idle, it disconnects none.
    pub(crate) fn evict_idle(&mut self, cx: &mut Context) {
        if !self.slots.is_scarce
            || self.ready().count() <= cx.config.min_peers
            || cx.stopping
            || !self.are_connections_used(cx)
        {
            return;
        }
        let idle = self
            .slot_holders()
            .filter(|(_, peer)| cx.now.since(peer.times.useful) >= cx.config.timing.idle);
        if let Some(connection) = idle
            .min_by_key(|(connection, peer)| (peer.times.useful, **connection))
            .map(|(id, _)| *id)
        {
            cx.metrics.count(Metric::EvictedIdle);
            self.disconnect(cx, connection, DisconnectReason::Idle);
        }
    }

    /// Accepts an inbound query connection after its handshake, or disconnects it if there are too
    /// many. It needs no slot, but there are limits per node, per subnet and in total.
    pub(crate) fn accept_query(&mut self, cx: &mut Context, connection: ConnectionId) {
        let Some(peer) = self.get(&connection) else { return };
        let id = peer.id;
        let network = subnet(peer.address.ip());
        let same_subnet = |peer: &Peer| network.is_some() && subnet(peer.address.ip()) == network;
        let accepted = self.make_room_for_query(cx, |peer| peer.id == id, 1)
            && self.make_room_for_query(cx, same_subnet, INBOUND_QUERIES_PER_SUBNET)
            && self.make_room_for_query(cx, |_| true, INBOUND_QUERIES);
        if !accepted {
            return self.disconnect(cx, connection, DisconnectReason::TooManyQueries);
        }
        if let Some(peer) = self.get_mut(&connection) {
            peer.phase = Phase::Querying;
            peer.purpose = Purpose::InboundQuery;
            cx.set_timer(INBOUND_QUERY_TIMEOUT, Timer::InboundQuery(connection));
        }
    }

    /// Returns whether fewer than `limit` matching inbound query connections remain, after
    /// evicting, if necessary, one that has its answer or sent no query in time.
    fn make_room_for_query(
        &mut self,
        cx: &mut Context,
        matches: impl Fn(&Peer) -> bool,
        limit: usize,
    ) -> bool {
        let is_query = |peer: &Peer| peer.is_querying() && peer.direction == Direction::Inbound;
        let queries: Vec<_> =
            self.iter().filter(|(_, peer)| is_query(peer) && matches(peer)).collect();
        if queries.len() < limit {
            return true;
        }
        let done = queries.iter().filter(|(_, peer)| {
            peer.sent_find_node || cx.now.since(peer.times.connected) >= cx.config.timing.handshake
        });
        let Some((_, oldest)) =
            done.map(|(connection, peer)| (peer.times.connected, **connection)).min()
        else {
            return false;
        };
        self.disconnect(cx, oldest, DisconnectReason::QueryEvicted);
        true
    }

    pub(crate) fn on_query_timer(&mut self, cx: &mut Context, connection: ConnectionId) {
        if self.get(&connection).is_some_and(Peer::is_querying) {
            self.disconnect(cx, connection, DisconnectReason::QueryTimeout);
        }
    }
}
