//! Starts lookups, sends their queries and handles the answers.

use super::lookup::{Lookup, Purpose};
use super::server::RecordCheck;
use super::{Kademlia, LookedUp, Query};
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::discovery::Discovery;
use crate::proto::discovery::address_book::Source;
use crate::proto::limits::{BUCKET, JOIN_PAUSE, LOOKUP_INTERVALS, LOOKUPS};
use crate::proto::peers::{Peers, Purpose as ConnectionPurpose};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Direction, Misbehavior};
use crate::wire::{Capabilities, Message, NodeRecord};
use rand::Rng;
use std::time::Duration;

/// The result of an attempt to send a Kademlia query to a node.
enum QueryAttempt {
    Sent,
    /// The query has to wait, because there is no room for another query connection, or a
    /// connection with the node is being opened or closed. [`Discovery::continue_lookups`] runs
    /// once the wait is over.
    Later,
    Impossible,
}

impl Kademlia {
    pub(crate) fn start(&mut self, cx: &mut Context) {
        if cx.config.discovery.kademlia {
            let interval = cx.config.timing.lookup;
            self.schedule_refresh(cx, interval);
        }
    }

    fn schedule_refresh(&mut self, cx: &mut Context, after: Duration) {
        self.next_refresh = cx.set_timer_with_jitter(after, Timer::Lookup);
    }

    /// Records that a node could not be queried. `is_alive` means that it answered, but had no room
    /// for this node.
    pub(super) fn query_failed(
        &mut self,
        cx: &mut Context,
        node: &NodeId,
        lookup: Option<u64>,
        is_alive: bool,
    ) {
        cx.metrics.count(Metric::LookupFailures);
        if is_alive {
            self.table.alive(node);
        } else {
            self.table.failed(node);
        }
        if let Some(lookup) = lookup.and_then(|lookup| self.lookups.get_mut(&lookup)) {
            lookup.failed(node);
        }
    }

    fn end_lookup(&mut self, cx: &Context, id: u64) {
        let Some(lookup) = self.lookups.remove(&id) else { return };
        tracing::debug!(
            target = %lookup.target,
            asked = lookup.asked,
            answered = lookup.answered,
            "lookup ended"
        );
        match lookup.purpose {
            Purpose::Find => {
                let (found, rounds) = match lookup.found {
                    Some((record, rounds)) => (Some(record.socket()), rounds),
                    None => (None, lookup.rounds()),
                };
                self.result =
                    Some(LookedUp { target: lookup.target, found, rounds, asked: lookup.asked });
            }
            Purpose::Refresh => {
                self.joined |= lookup.target == cx.id && lookup.answered > 0;
                // While nothing changes in the network, refreshes are rarer. A failed node is a
                // change.
                let unchanged = lookup.answered > 0 && lookup.failed == 0 && !lookup.found_new;
                self.intervals =
                    if unchanged { (self.intervals + 1).min(LOOKUP_INTERVALS) } else { 1 };
            }
        }
    }
}

impl Discovery {
    /// Schedules a lookup of this node's own id soon, so that others learn about it, unless it has
    /// already joined the DHT. Called when there is a peer that answers lookups.
    pub(crate) fn join(&mut self, cx: &mut Context) {
        let Kademlia { joined, next_refresh, .. } = self.kademlia;
        if cx.config.discovery.kademlia && !joined && next_refresh > cx.now + JOIN_PAUSE * 2 {
            self.kademlia.schedule_refresh(cx, JOIN_PAUSE);
        }
    }

    /// Rejoins the DHT after this node's address has changed, so that its neighbors get the new
    /// record.
    pub(crate) fn announce_address(&mut self, cx: &mut Context) {
        (self.kademlia.joined, self.kademlia.intervals) = (false, 1);
        self.join(cx);
    }

    /// Refreshes the Kademlia routing table. Looks up the node's own id until such a lookup gets
    /// answers, and after that a random id in the least recently refreshed bucket.
    pub(crate) fn on_refresh_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        // This timer is outdated if the refresh has been rescheduled since it was set.
        if cx.now < self.kademlia.next_refresh || cx.stopping {
            return;
        }
        let after = cx.config.timing.lookup * self.kademlia.intervals;
        self.kademlia.schedule_refresh(cx, after);
        self.kademlia.table.expire(cx.clock() / 1_000);
        if self.kademlia.lookups.values().any(|lookup| lookup.purpose == Purpose::Refresh) {
            return;
        }
        let mut random = [0; 32];
        cx.rng.fill_bytes(&mut random);
        let target = match self.kademlia.table.next_to_refresh() {
            Some((index, _)) if self.kademlia.joined => {
                self.kademlia.table.target_in(index, random)
            }
            _ => cx.id,
        };
        self.start_lookup(cx, peers, target, Purpose::Refresh);
    }

    /// Looks one node up at the user's request.
    pub(crate) fn look_up(&mut self, cx: &mut Context, peers: &mut Peers, target: NodeId) {
        if cx.config.discovery.kademlia && !cx.stopping {
            self.start_lookup(cx, peers, target, Purpose::Find);
        }
    }

    fn start_lookup(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        target: NodeId,
        purpose: Purpose,
    ) {
        if self.kademlia.lookups.len() >= LOOKUPS {
            return;
        }
        let mut lookup = Lookup::new(target, purpose);
        for record in self.kademlia.table.closest(&target, BUCKET) {
            lookup.offer(record.node, Some(record));
        }
        for (_, peer) in peers.ready().filter(|(_, peer)| peer.capabilities.has(Capabilities::DHT))
        {
            lookup.offer(peer.id, self.kademlia.table.get(&peer.id).copied());
        }
        self.kademlia.table.note_refresh(&target, cx.now);
        self.kademlia.last_lookup += 1;
        self.kademlia.lookups.insert(self.kademlia.last_lookup, lookup);
        cx.metrics.count(Metric::Lookups);
        self.continue_lookups(cx, peers);
    }

    /// Sends the next queries of all lookups, as far as there is room, and ends those that are
    /// done.
    pub(crate) fn continue_lookups(&mut self, cx: &mut Context, peers: &mut Peers) {
        if !cx.may_dial() {
            return;
        }
        let active: Vec<u64> = self.kademlia.lookups.keys().copied().collect();
        for id in active {
            while let Some((node, record)) = self.kademlia.lookups.get(&id).and_then(Lookup::next) {
                let sent = self.query(cx, peers, id, node, record);
                let Some(lookup) = self.kademlia.lookups.get_mut(&id) else { break };
                match sent {
                    QueryAttempt::Sent => lookup.asking(&node),
                    QueryAttempt::Later => break,
                    QueryAttempt::Impossible => lookup.failed(&node),
                }
            }
            if self.kademlia.lookups.get(&id).is_some_and(Lookup::is_done) {
                self.kademlia.end_lookup(cx, id);
            }
        }
    }

    /// Queries a node over the connection with it, or over a query connection.
    fn query(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        lookup: u64,
        node: NodeId,
        record: Option<NodeRecord>,
    ) -> QueryAttempt {
        // There may be several connections with the node. Any that is ready will do, except a
        // feeler.
        let open = || peers.iter().filter(|(_, peer)| peer.id == node && !peer.is_closing());
        if let Some((&connection, peer)) =
            open().find(|(_, peer)| peer.is_ready() && peer.purpose != ConnectionPurpose::Feeler)
        {
            if !peer.capabilities.has(Capabilities::DHT) {
                return QueryAttempt::Impossible;
            }
            self.send_query(cx, peers, lookup, connection);
            return QueryAttempt::Sent;
        }

        // The query waits for a connection that this node dialed, which has a timeout. It doesn't
        // wait for an inbound one, which may stay in its handshake for as long as the other node
        // chooses.
        if open().any(|(_, peer)| peer.direction == Direction::Outbound) {
            return QueryAttempt::Later;
        }

        let Some(record) = record else { return QueryAttempt::Impossible };
        if self.has_to_wait(peers, &record.socket()) {
            return QueryAttempt::Later;
        }
        let is_dialed = self.dial_for_query(cx, peers, &record, Some(lookup));
        if is_dialed { QueryAttempt::Sent } else { QueryAttempt::Impossible }
    }

    pub(super) fn send_query(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        lookup: u64,
        connection: ConnectionId,
    ) {
        let Some(target) = self.kademlia.lookups.get(&lookup).map(|lookup| lookup.target) else {
            return;
        };
        let Some(peer) = peers.get(&connection) else { return };
        let nonce = cx.rng.next_u64();
        let timing = &cx.config.timing;
        let timeout = peer
            .ping
            .rtt
            .map_or(timing.handshake, |rtt| rtt * 3)
            .min(timing.longest_request_timeout())
            .max(timing.shortest_request_timeout());
        let deadline = cx.now + timeout;
        self.kademlia.queries.insert(nonce, Query { lookup, node: peer.id, connection, deadline });
        cx.timers.set(deadline, Timer::FindNode(nonce));
        cx.metrics.count(Metric::LookupQueries);
        let own = self.own_record(cx, peer.range());
        peers.send(cx, connection, Message::FindNode { nonce, target, own });
    }

    /// Handles the answer to a Kademlia query. A late answer is ignored.
    pub(crate) fn on_nodes(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Message::Nodes { nonce, own, records } = message else { return };
        if self.kademlia.queries.get(nonce).is_none_or(|query| query.connection != connection) {
            return;
        }
        let Some(Query { lookup, node, deadline, .. }) = self.kademlia.queries.remove(nonce) else {
            return;
        };

        cx.timers.cancel(deadline, Timer::FindNode(*nonce));
        cx.metrics.count(Metric::LookupAnswers);
        if let Some(lookup) = self.kademlia.lookups.get_mut(&lookup) {
            lookup.answered(&node);
        }
        self.kademlia.table.alive(&node);

        let Some(peer) = peers.get(&connection) else { return };
        let source = Source::Lookup(node, peer.address.ip());
        let range = peer.range();

        // A node that sends an invalid record of itself is not trusted about others.
        let is_honest = match own {
            Some(own) => self.take_peer_record(cx, peers, connection, own),
            None => true,
        };
        let trusted: &[NodeRecord] = if is_honest { records } else { &[] };

        for record in trusted.iter().filter(|record| range.carries(record.socket().ip())) {
            match self.check_record(cx, record) {
                RecordCheck::Invalid => {
                    peers.penalize(cx, connection, Misbehavior::InvalidRecord);
                    break;
                }
                RecordCheck::Useless => {}
                RecordCheck::Valid => {
                    let is_new = self.learn_record(cx, record, &source);
                    if let Some(lookup) = self.kademlia.lookups.get_mut(&lookup) {
                        lookup.found_new |= is_new;
                        lookup.offer(record.node, Some(*record));
                    }
                }
            }
        }

        self.kademlia.close_connection(cx, peers, connection);
        self.continue_lookups(cx, peers);
    }

    /// Handles the timeout of a Kademlia query, and moves its lookup on.
    pub(crate) fn on_query_timer(&mut self, cx: &mut Context, peers: &mut Peers, nonce: u64) {
        let Some(query) = self.kademlia.queries.remove(&nonce) else { return };
        self.kademlia.query_failed(cx, &query.node, Some(query.lookup), false);
        self.kademlia.close_connection(cx, peers, query.connection);
        self.continue_lookups(cx, peers);
    }

    /// Fails the pending Kademlia queries of a connection that has closed.
    pub(crate) fn release_queries(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let lost = self.kademlia.queries.iter().filter(|(_, query)| query.connection == connection);
        let lost: Vec<u64> = lost.map(|(nonce, _)| *nonce).collect();

        let closed = self.kademlia.remove_connection(connection);
        let is_alive = closed.as_ref().is_some_and(|closed| closed.is_alive);
        // A query connection that closes before its query was sent counts as a failed query too.
        if let Some(closed) = &closed
            && lost.is_empty()
        {
            self.kademlia.query_failed(cx, &closed.node, closed.lookup, is_alive);
        }

        for nonce in &lost {
            if let Some(query) = self.kademlia.queries.remove(nonce) {
                cx.timers.cancel(query.deadline, Timer::FindNode(*nonce));
                self.kademlia.query_failed(cx, &query.node, Some(query.lookup), is_alive);
            }
        }

        if closed.is_some() || !lost.is_empty() {
            self.continue_lookups(cx, peers);
        }
    }
}
