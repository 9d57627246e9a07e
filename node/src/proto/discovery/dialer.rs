//! Dials known addresses until every outbound slot is taken, and tests others with feelers.
//!
//! A feeler is a short connection that tests whether an address answers, so that working addresses
//! are known when they are needed. Its Hello says that it is a query connection, so it takes no
//! inbound slot. (Feelers come from Bitcoin Core, where they look like other connections.)

use super::address_book::{AddressBook, ConnectionEnd, Source};
use super::exchange::announce;
use super::{Discovery, Exposure};
use crate::chain::{Ledger, NodeId};
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::dials::DialPurpose;
use crate::proto::limits::{HEALTHY_CONNECTION, USER_CONNECTIONS};
use crate::proto::peer_data::Known;
use crate::proto::peers::{Peer, Peers, Purpose};
use crate::proto::scope::{canonical, group};
use crate::proto::timers::Timer;
use crate::proto::{
    ConnectionId, DialError, Direction, DisconnectReason, Event, NatTraversal, Time,
};
use crate::small_set::SmallSet;
use crate::wire::{Capabilities, GoodbyeReason, Hello};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

#[derive(Default)]
pub(super) struct Dialer {
    /// When [`Timer::Dial`] fires, if it is set. There is only one such timer.
    next: Option<Time>,
    /// When a dial last failed.
    last_failure: Time,
    /// Until then only anchors and bootstrap addresses are dialed, because the network seems to be
    /// down.
    paused_until: Time,
    /// Bootstrap addresses that were dialed.
    bootstrap_dialed: SmallSet<SocketAddr>,
}

impl Dialer {
    /// Makes sure that the dialer runs at `time` or before.
    fn schedule(&mut self, cx: &mut Context, time: Time) {
        if self.next.is_none_or(|next| time < next) {
            self.next.into_iter().for_each(|next| cx.timers.cancel(next, Timer::Dial));
            cx.timers.set(time, Timer::Dial);
            self.next = Some(time);
        }
    }
}

impl Discovery {
    /// Adds the time during which this node itself did not run to deadlines.
    pub(crate) fn extend_deadlines(&mut self, pause: Duration) {
        self.dialer.next = self.dialer.next.map(|next| next + pause);
    }

    /// The dial of an address from the address book succeeded.
    pub(crate) fn on_dialed(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        address: SocketAddr,
        id: NodeId,
    ) {
        if self.book.is_bootstrap(&address) {
            cx.metrics.count(Metric::BootstrapAnswers);
        }
        self.book.connected(address, connection, id);
    }

    /// A dial outside of the address book has found a node, which can be dialed there again.
    pub(crate) fn adopt(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        address: SocketAddr,
        id: NodeId,
    ) {
        self.learn(cx, &Source::Record(id, address.ip()), address, Some(id), cx.now);
        self.book.connected(address, connection, id);
    }

    /// A peer sent `Goodbye`.
    pub(crate) fn on_goodbye(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
        reason: GoodbyeReason,
    ) {
        self.kademlia.on_goodbye(connection, reason);
        if reason == GoodbyeReason::Duplicate {
            self.on_refused_as_duplicate(cx, peers, connection);
        }
    }

    /// A handshake completed: there is a new peer.
    pub(crate) fn on_new_peer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers.get(&connection) else { return };
        let (id, listens) = (peer.id, peer.listens);
        self.duplicate_key.refusing.remove(&id);
        let awaits_check = cx.config.traversal != NatTraversal::Off
            && peer.capabilities.has(Capabilities::UNCHECKED_PORT);
        match (peer.direction, listens) {
            (Direction::Outbound, Some(address)) => {
                self.book.answered(address, cx.now);
                self.settle_host(address);
                self.extra.on_outbound_peer(peers, connection);
                peers.get_mut(&connection).into_iter().for_each(|peer| self.announce_to(cx, peer));
            }
            (Direction::Inbound, Some(listens)) if !awaits_check => {
                self.learn_from_inbound(cx, peers, connection, listens, id)
            }
            _ => {}
        }
    }

    /// Stores and announces the address at which an inbound peer listens.
    pub(crate) fn learn_from_inbound(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        address: SocketAddr,
        node: NodeId,
    ) {
        if self.learn(cx, &Source::Inbound, address, Some(node), cx.now) {
            announce(cx, peers, connection, Known { address, node, seen: cx.now });
        }
        self.book.note_inbound(address, node, cx.now);
    }

    pub(crate) fn on_dial_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.dialer.next = None;
        self.dial_due(cx, peers);
    }

    /// Outbound slots that connections have taken, or dials have reserved.
    pub(crate) fn taken_slots(&self, cx: &Context, peers: &Peers) -> usize {
        peers.outbound_slots() + self.book.dials() + cx.dials.reserved_slots
    }

    /// Dials until every outbound slot is taken or reserved by a dial: first anchors, then
    /// bootstrap addresses, then other known ones.
    ///
    /// The latter are chosen from different network groups, because an attacker with many addresses
    /// has them in few networks. Only a node with too few peers dials a second address in a group,
    /// and only if there is none in another.
    pub(crate) fn dial_due(&mut self, cx: &mut Context, peers: &mut Peers) {
        if !cx.may_dial() {
            return;
        }
        let mut free = cx.config.connection_limits().0.saturating_sub(self.taken_slots(cx, peers));
        if free == 0 {
            return;
        }
        let now = cx.now;
        let connected: SmallSet<NodeId> = peers
            .values()
            .filter(|peer| peer.is_permanent())
            .map(|peer| peer.id)
            .chain([cx.id])
            .collect();
        let kademlia = &self.kademlia;
        let wanted = |address: SocketAddr, id: Option<&NodeId>| {
            id.is_none_or(|id| !connected.contains(id) && !peers.is_banned(id, now))
                && !kademlia.is_querying(&address)
                && !peers.is_address_banned(&address.ip(), now)
        };
        let neighbors = cx.config.neighbors.clone();
        // By their addresses, because the book may expect an earlier node there.
        let is_neighbor = |address: SocketAddr| {
            let Some(neighbors) = &neighbors else { return true };
            neighbors
                .iter()
                .any(|(id, listens)| *listens == Some(address) && !connected.contains(id))
        };
        let uses_book = !cx.config.dials_only_given;
        let linked = |address: SocketAddr, id: Option<&NodeId>| {
            uses_book && wanted(address, id) && is_neighbor(address)
        };
        let book = &mut self.book;
        let mut due = book.take_anchors(free, &linked);
        cx.metrics.add(Metric::AnchorsDialed, due.len() as u64);
        due.extend(book.due_bootstrap(now, free - due.len(), &wanted));
        let dialed =
            peers.values().filter(|peer| peer.takes_outbound_slot()).map(|peer| peer.address);
        let mut groups: SmallSet<IpAddr> =
            dialed.chain(book.dialed()).filter_map(|address| group(address.ip())).collect();
        for address in due {
            free -= 1;
            groups.extend(group(address.ip()));
            dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Peer);
        }
        let permanent = peers.values().filter(|peer| peer.is_permanent()).count();
        let mut too_few = neighbors.is_some() || permanent + book.dials() < cx.config.min_peers;
        let paused = now < self.dialer.paused_until;
        while free > 0 && !paused {
            let other_group = |address: SocketAddr| {
                group(address.ip()).is_none_or(|group| !groups.contains(&group))
            };
            let chosen =
                book.choose(now, &|address, id| linked(address, id) && other_group(address));
            let chosen = chosen.or_else(|| too_few.then(|| book.choose(now, &linked)).flatten());
            let Some(address) = chosen else { break };
            free -= 1;
            groups.extend(group(address.ip()));
            dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Peer);
            too_few =
                neighbors.is_some() || (too_few && permanent + book.dials() < cx.config.min_peers);
        }
        if free > 0 {
            let more = book.has_more().then(|| now + cx.config.timing.first_redial_pause());
            let paused = paused.then_some(self.dialer.paused_until);
            let next = book.next_due(now).into_iter().chain(more).chain(paused).min();
            next.into_iter().for_each(|next| self.dialer.schedule(cx, next));
        }
    }

    /// Runs the dialer after the shortest pause between dials.
    pub(crate) fn dial_soon(&mut self, cx: &mut Context) {
        let time = cx.now + cx.config.timing.first_redial_pause();
        self.dialer.schedule(cx, time);
    }

    /// Dials an address at the user's request, and from then on treats it as a bootstrap address. A
    /// few such connections may exceed the outbound slots.
    pub(crate) fn connect(&mut self, cx: &mut Context, peers: &mut Peers, address: SocketAddr) {
        let address = canonical(address);
        self.book.add_bootstrap(address, cx.now);
        self.dial_due(cx, peers);
        let book = &mut self.book;
        let is_there = |peer: &Peer| {
            peer.is_permanent() && (peer.address == address || peer.listens == Some(address))
        };
        if peers.values().any(is_there)
            || !cx.may_dial()
            || !book.is_bootstrap(&address)
            || book.is_busy(&address)
        {
            return;
        }
        let reason = if peers.is_address_banned(&address.ip(), cx.now) {
            "its address is banned: end the ban first"
        } else if peers.outbound_slots() + book.dials() >= cx.config.max_outbound + USER_CONNECTIONS
        {
            "all outbound slots are taken: it waits for a free one"
        } else if self.kademlia.is_querying(&address) {
            // The query connection ends soon.
            return;
        } else {
            return dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Peer);
        };
        cx.warn(format!("{address} is not dialed yet: {reason}"));
    }

    /// The dial of an address from the address book failed.
    pub(crate) fn on_dial_failed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        address: SocketAddr,
        purpose: DialPurpose,
        error: DialError,
    ) {
        let book = &mut self.book;
        if book.is_bootstrap(&address) {
            cx.metrics.count(Metric::BootstrapFailures);
        }
        if matches!(error, DialError::Incompatible(_)) {
            book.refused(cx, address);
        }
        let online = peers.last_online();
        if let Some(retry_in) = book.failed(cx, address, online)
            && purpose != DialPurpose::Feeler
        {
            cx.event(Event::DialFailed { address, reason: error, retry_in });
        }
        // Without a network dials fail immediately, and the dialer would go through the whole
        // address book.
        let failed_before = std::mem::replace(&mut self.dialer.last_failure, cx.now);
        if online <= failed_before && self.dialer.paused_until <= cx.now {
            self.dialer.paused_until = cx.now + cx.config.timing.first_redial_pause();
        }
        self.dial_due(cx, peers);
        // The address is free for a query connection.
        self.continue_lookups(cx, peers);
    }

    /// A connection ended: its address may be dialed again some time, and its slot is free.
    pub(crate) fn on_disconnected(&mut self, cx: &mut Context, peers: &mut Peers, peer: &Peer) {
        self.note_end(peer, cx.now);
        let book = &mut self.book;
        match peer.direction {
            Direction::Outbound
                if peer.purpose == Purpose::Feeler && peer.times.ready.is_some() =>
            {
                book.feeler_succeeded(cx, peer.address);
                if self.extra.is_at(peer.address) && cx.may_dial() {
                    dial(
                        cx,
                        book,
                        &mut self.dialer,
                        self.exposure,
                        peer.address,
                        DialPurpose::Peer,
                    );
                }
            }
            // Hole punching made the connection.
            Direction::Outbound if peer.listens.is_none() => {}
            Direction::Outbound => {
                book.ended(cx, peer.address, connection_end(peer, cx.now), peers.last_online());
                self.redial_if_refused(peer, cx.now);
            }
            // It may now be reachable from this side only.
            Direction::Inbound => {
                peer.listens.into_iter().for_each(|listens| book.note_inbound_lost(cx, listens))
            }
        }
        self.dial_due(cx, peers);
        self.continue_lookups(cx, peers);
    }

    /// Sets the time of the next feeler, with enough jitter to make it unpredictable.
    pub(super) fn schedule_feeler(&mut self, cx: &mut Context) {
        if !cx.config.discovery.learns() {
            return;
        }
        // Without regular feelers, some still look for an extra peer, or test an address that
        // another one would replace.
        let interval = cx.config.timing.feeler.unwrap_or(cx.config.timing.longest_redial_pause());
        let jitter = cx.jitter(interval / 4);
        cx.set_timer(interval + jitter, Timer::Feeler);
    }

    /// Sends a feeler, unless one is pending. It needs no free slot.
    pub(crate) fn on_feeler_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.schedule_feeler(cx);
        let book = &mut self.book;
        let is_dialing = cx.dials.iter().any(|(_, purpose)| purpose == DialPurpose::Feeler);
        if !cx.may_dial()
            || is_dialing
            || peers.values().any(|peer| peer.purpose == Purpose::Feeler)
        {
            return;
        }
        let (kademlia, own, now) = (&self.kademlia, cx.id, cx.now);
        let is_free = |id: &NodeId| {
            *id != own && !peers.is_banned(id, now) && !peers.values().any(|peer| peer.id == *id)
        };
        let wanted = |address: SocketAddr, id: Option<&NodeId>| {
            !peers.is_address_banned(&address.ip(), now)
                && !kademlia.is_querying(&address)
                && id.is_none_or(is_free)
        };
        let extra = self.extra.choose(cx, peers, book, &wanted);
        if let Some(address) =
            extra.or_else(|| book.choose_feeler(now, cx.config.timing.feeler.is_some(), &wanted))
        {
            cx.metrics.count(Metric::Feelers);
            dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Feeler);
        }
    }

    /// The handshake of a feeler completed. The address answers, so the connection is closed.
    pub(crate) fn on_feeler_ready(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        hello: &Hello,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.set_ready(cx.now);
        let address = peer.address;
        self.consider_extra_peer(cx, peers, ledger, address, hello);

        self.book.answered(address, cx.now);
        cx.metrics.count(Metric::FeelersAnswered);
        peers.disconnect(cx, connection, DisconnectReason::FeelerAnswered);
    }
}

/// Dials an address. A feeler is not reported: it is no connection to a peer, and its failure no
/// problem.
fn dial(
    cx: &mut Context,
    book: &mut AddressBook,
    dialer: &mut Dialer,
    exposure: Exposure,
    address: SocketAddr,
    purpose: DialPurpose,
) {
    if book.is_bootstrap(&address) {
        cx.metrics.count(Metric::BootstrapDials);
        if !dialer.bootstrap_dialed.insert(address) {
            cx.metrics.count(Metric::BootstrapRedials);
        }
    }
    let is_feeler = purpose == DialPurpose::Feeler;
    book.dialing(address, is_feeler);
    if !is_feeler {
        cx.event(Event::Connecting { address });
    }
    if !is_feeler && exposure.dials_from_port(cx, address) {
        cx.dial_from_port(address, purpose)
    } else {
        cx.dial(address, purpose)
    }
}

/// How a connection that this node dialed ended.
fn connection_end(peer: &Peer, now: Time) -> ConnectionEnd {
    match peer.times.ready {
        Some(_) if peer.was_evicted() => ConnectionEnd::Evicted,
        Some(since) if now.since(since) >= HEALTHY_CONNECTION => ConnectionEnd::Healthy,
        None if peer.ended_by.is_none() => ConnectionEnd::Failed,
        _ => ConnectionEnd::Short,
    }
}
