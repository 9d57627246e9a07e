//! Dials known addresses until every outbound slot is taken, and tests others with feelers.
//!
//! A feeler is a short connection that tests whether an address answers, so that working addresses
//! are known when they are needed. Its Hello says that it is a query connection, so it takes no
//! inbound slot. (Feelers come from Bitcoin Core, where they look like other connections.)

use super::address_book::{AddressBook, ConnectionEnd, Source};
use super::exchange::announce;
use super::kademlia::Kademlia;
use super::{Discovery, Exposure};
use crate::chain::{Ledger, NodeId};
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::dials::DialPurpose;
use crate::proto::limits::{HEALTHY_CONNECTION, USER_CONNECTIONS};
use crate::proto::peer_data::KnownAddress;
use crate::proto::peers::{Peer, Peers, Purpose};
use crate::proto::scope::{canonical, group};
use crate::proto::timers::Timer;
use crate::proto::{
    ConnectionId, DialError, Direction, DisconnectReason, Event, NatTraversal, Time,
};
use crate::small_set::SmallSet;
use crate::wire::{Capabilities, GoodbyeReason, Hello};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

#[derive(Default)]
pub(super) struct Dialer {
    /// When [`Timer::Dial`] fires, if it is set. There is only one such timer.
    next: Option<Time>,
    /// When a dial last failed.
    last_failure: Time,
    /// The time until which only bootstrap addresses and peers of the previous run are dialed,
    /// because the network seems to be down.
    paused_until: Time,
    /// The bootstrap addresses that have been dialed at least once, so that redials can be counted.
    bootstrap_dialed: SmallSet<SocketAddr>,
}

impl Dialer {
    /// Makes sure that the dialer runs at `time` or before.
    fn schedule(&mut self, cx: &mut Context, time: Time) {
        if self.next.is_none_or(|next| time < next) {
            if let Some(next) = self.next {
                cx.timers.cancel(next, Timer::Dial);
            }
            cx.timers.set(time, Timer::Dial);
            self.next = Some(time);
        }
    }
}

/// Decides which addresses may be dialed to fill an outbound slot.
struct DialFilter<'a> {
    peers: &'a Peers,
    kademlia: &'a Kademlia,
    now: Time,
    /// The ids of this node and its permanent peers, which need no further connection.
    connected: SmallSet<NodeId>,
    /// The only nodes that may be peers, with their addresses, if the topology is fixed.
    neighbors: Option<BTreeMap<NodeId, Option<SocketAddr>>>,
    /// Whether only the addresses that the user gave may be dialed.
    dials_only_given: bool,
}

impl<'a> DialFilter<'a> {
    fn new(cx: &Context, peers: &'a Peers, kademlia: &'a Kademlia) -> Self {
        let permanent = peers.values().filter(|peer| peer.is_permanent());
        Self {
            peers,
            kademlia,
            now: cx.now,
            connected: permanent.map(|peer| peer.id).chain([cx.id]).collect(),
            neighbors: cx.config.neighbors.clone(),
            dials_only_given: cx.config.dials_only_given,
        }
    }

    /// Returns whether an address, and the node expected there, are neither banned nor already
    /// connected. That is all that a bootstrap address needs to be dialed.
    fn is_available(&self, address: SocketAddr, id: Option<&NodeId>) -> bool {
        id.is_none_or(|id| !self.connected.contains(id) && !self.peers.is_banned(id, self.now))
            && !self.kademlia.is_querying(&address)
            && !self.peers.is_address_banned(&address.ip(), self.now)
    }

    /// Returns whether an address that the node learned, rather than was given, may be dialed.
    fn allows_learned(&self, address: SocketAddr, id: Option<&NodeId>) -> bool {
        !self.dials_only_given && self.is_available(address, id) && self.fits_topology(address)
    }

    /// Returns whether an address belongs to a neighbor that isn't connected yet, or the topology
    /// isn't fixed.
    fn fits_topology(&self, address: SocketAddr) -> bool {
        let Some(neighbors) = &self.neighbors else { return true };
        // Neighbors are matched by address, because the book may expect an earlier node there.
        neighbors
            .iter()
            .any(|(id, listens)| *listens == Some(address) && !self.connected.contains(id))
    }
}

/// One pass of the dialer over the free outbound slots.
struct DialRound<'a> {
    filter: DialFilter<'a>,
    book: &'a mut AddressBook,
    dialer: &'a mut Dialer,
    exposure: Exposure,
    free_slots: usize,
    /// The network groups that already have an outbound connection or a pending dial.
    groups: SmallSet<IpAddr>,
}

impl DialRound<'_> {
    /// Dials the peers of the previous run, and then the bootstrap addresses that are due.
    fn dial_anchors_and_bootstrap(&mut self, cx: &mut Context) {
        let filter = &self.filter;
        let anchors = self
            .book
            .take_anchors(self.free_slots, &|address, id| filter.allows_learned(address, id));
        cx.metrics.add(Metric::AnchorsDialed, anchors.len() as u64);

        let remaining = self.free_slots - anchors.len();
        let bootstrap = self
            .book
            .due_bootstrap(cx.now, remaining, &|address, id| filter.is_available(address, id));

        for address in anchors.into_iter().chain(bootstrap) {
            self.dial(cx, address);
        }
    }

    /// Fills the free slots with random addresses from the address book.
    ///
    /// The addresses are chosen from different network groups, because an attacker with many
    /// addresses has them in few networks. Only a node with too few peers dials a second address in
    /// a group, and only if there is none in another.
    fn dial_from_book(&mut self, cx: &mut Context, peers: &Peers) {
        let permanent = peers.values().filter(|peer| peer.is_permanent()).count();
        let has_fixed_topology = self.filter.neighbors.is_some();

        while self.free_slots > 0 {
            let has_too_few_peers =
                has_fixed_topology || permanent + self.book.dials() < cx.config.min_peers;

            let mut chosen = self.choose_in_unused_group(cx.now);
            if chosen.is_none() && has_too_few_peers {
                chosen = self.choose_in_any_group(cx.now);
            }

            let Some(address) = chosen else { break };
            self.dial(cx, address);
        }
    }

    fn choose_in_unused_group(&mut self, now: Time) -> Option<SocketAddr> {
        self.book.choose(now, &|address, id| {
            self.filter.allows_learned(address, id)
                && group(address.ip()).is_none_or(|group| !self.groups.contains(&group))
        })
    }

    fn choose_in_any_group(&mut self, now: Time) -> Option<SocketAddr> {
        self.book.choose(now, &|address, id| self.filter.allows_learned(address, id))
    }

    /// Dials an address as a peer, which uses up a slot and the address's network group.
    fn dial(&mut self, cx: &mut Context, address: SocketAddr) {
        self.free_slots -= 1;
        self.groups.extend(group(address.ip()));
        dial(cx, self.book, self.dialer, self.exposure, address, DialPurpose::Peer);
    }
}

/// Returns the network groups of the outbound peers and the pending dials.
fn outbound_groups(peers: &Peers, book: &AddressBook) -> SmallSet<IpAddr> {
    let connected =
        peers.values().filter(|peer| peer.takes_outbound_slot()).map(|peer| peer.address);
    connected.chain(book.dialed()).filter_map(|address| group(address.ip())).collect()
}

impl Discovery {
    /// Pushes the dial timer's deadline back by the time for which this node was paused.
    pub(crate) fn extend_deadlines(&mut self, pause: Duration) {
        self.dialer.next = self.dialer.next.map(|next| next + pause);
    }

    /// Records that the dial of an address from the address book succeeded.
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

    /// Adds a node that was reached by a dial outside the address book, so that it can be dialed
    /// there again.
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

    /// Handles a peer's `Goodbye` message, which may show that it is alive, or that it refuses this
    /// node as a duplicate.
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

    /// Updates discovery for a new peer whose handshake has completed: confirms its address if it
    /// was dialed, or learns it if it is inbound.
    pub(crate) fn on_new_peer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers.get(&connection) else { return };
        let id = peer.id;
        self.duplicate_key.refusing.remove(&id);
        let awaits_check = cx.config.traversal != NatTraversal::Off
            && peer.capabilities.has(Capabilities::UNCHECKED_PORT);
        match (peer.direction, peer.listens) {
            (Direction::Outbound, Some(address)) => {
                self.book.answered(address, cx.now);
                self.settle_host(address);
                self.extra.on_outbound_peer(peers, connection);
                if let Some(peer) = peers.get_mut(&connection) {
                    self.announce_to(cx, peer);
                }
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
            announce(cx, peers, connection, KnownAddress { address, node, seen: cx.now });
        }
        self.book.note_inbound(address, node, cx.now);
    }

    pub(crate) fn on_dial_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.dialer.next = None;
        self.dial_due(cx, peers);
    }

    /// Returns the number of outbound slots that connections have taken or dials have reserved.
    pub(crate) fn taken_slots(&self, cx: &Context, peers: &Peers) -> usize {
        peers.outbound_slots() + self.book.dials() + cx.dials.reserved_slots
    }

    /// Dials until every outbound slot is taken or reserved by a dial: first anchors (the peers of
    /// the previous run), then bootstrap addresses, then other addresses from the address book.
    ///
    /// If slots remain free, it schedules the next attempt.
    pub(crate) fn dial_due(&mut self, cx: &mut Context, peers: &mut Peers) {
        if !cx.may_dial() {
            return;
        }
        let (outbound_limit, _) = cx.config.connection_limits();
        let free_slots = outbound_limit.saturating_sub(self.taken_slots(cx, peers));
        if free_slots == 0 {
            return;
        }

        let is_paused = cx.now < self.dialer.paused_until;
        let mut round = DialRound {
            filter: DialFilter::new(cx, peers, &self.kademlia),
            groups: outbound_groups(peers, &self.book),
            book: &mut self.book,
            dialer: &mut self.dialer,
            exposure: self.exposure,
            free_slots,
        };

        round.dial_anchors_and_bootstrap(cx);
        if !is_paused {
            round.dial_from_book(cx, peers);
        }

        if round.free_slots > 0 {
            self.schedule_next_round(cx, is_paused);
        }
    }

    /// Sets the dial timer for the earliest time at which another address may become available.
    fn schedule_next_round(&mut self, cx: &mut Context, is_paused: bool) {
        let backoff_ends = self.book.next_due(cx.now);
        // One search examines only some of the addresses that are due, so another may find more.
        let next_search =
            self.book.has_more().then(|| cx.now + cx.config.timing.first_redial_pause());
        let pause_ends = is_paused.then_some(self.dialer.paused_until);

        if let Some(next) = [backoff_ends, next_search, pause_ends].into_iter().flatten().min() {
            self.dialer.schedule(cx, next);
        }
    }

    /// Schedules the dialer to run after the shortest redial pause.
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

        // The rest handles an address that the dialer has left out, usually for lack of a slot.
        let book = &mut self.book;
        let is_connected = peers.values().any(|peer| {
            peer.is_permanent() && (peer.address == address || peer.listens == Some(address))
        });
        let is_own = !book.is_bootstrap(&address);
        if is_connected || is_own || book.is_busy(&address) || !cx.may_dial() {
            return;
        }

        let reason = if peers.is_address_banned(&address.ip(), cx.now) {
            "its address is banned: end the ban first"
        } else if peers.outbound_slots() + book.dials() >= cx.config.max_outbound + USER_CONNECTIONS
        {
            "all outbound slots are taken: it waits for a free one"
        } else if self.kademlia.is_querying(&address) {
            // A query connection to the address needs no warning, because it ends soon.
            return;
        } else {
            return dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Peer);
        };
        cx.warn(format!("{address} is not dialed yet: {reason}"));
    }

    /// Handles a failed dial of an address from the address book: backs off, reports the failure,
    /// and tries other addresses.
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
        let retry_in = book.failed(cx, address, online);
        if let Some(retry_in) = retry_in
            && purpose != DialPurpose::Feeler
        {
            cx.event(Event::DialFailed { address, reason: error, retry_in });
        }

        // Dialing pauses if nothing has worked since the previous failure. Without a network, dials
        // fail immediately, and the dialer would go through the whole address book.
        let seems_offline = online <= self.dialer.last_failure;
        self.dialer.last_failure = cx.now;
        if seems_offline && self.dialer.paused_until <= cx.now {
            self.dialer.paused_until = cx.now + cx.config.timing.first_redial_pause();
        }

        self.dial_due(cx, peers);
        // A lookup may have been waiting to open a query connection to this address.
        self.continue_lookups(cx, peers);
    }

    /// Handles the end of a connection: schedules when its address may be dialed again, and refills
    /// its slot.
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
            // Hole punching made the connection, so there is no address to redial.
            Direction::Outbound if peer.listens.is_none() => {}
            Direction::Outbound => {
                book.ended(cx, peer.address, connection_end(peer, cx.now), peers.last_online());
                self.redial_if_refused(peer, cx.now);
            }
            // The peer may be reachable only from this side by now, so its address will be dialed.
            Direction::Inbound => {
                if let Some(listens) = peer.listens {
                    book.note_inbound_lost(cx, listens);
                }
            }
        }
        self.dial_due(cx, peers);
        self.continue_lookups(cx, peers);
    }

    /// Schedules the next feeler (a probe of a known address), with enough jitter to make it
    /// unpredictable.
    pub(super) fn schedule_feeler(&mut self, cx: &mut Context) {
        if !cx.config.discovery.learns() {
            return;
        }
        // Feelers continue even if regular ones are off, in order to look for an extra peer and to
        // test addresses that are about to be replaced.
        let interval = cx.config.timing.feeler.unwrap_or(cx.config.timing.longest_redial_pause());
        let jitter = cx.jitter(interval / 4);
        cx.set_timer(interval + jitter, Timer::Feeler);
    }

    /// Opens a feeler, a short connection that tests an address, unless one is pending. It needs no
    /// free slot.
    pub(crate) fn on_feeler_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.schedule_feeler(cx);
        let has_feeler = cx.dials.iter().any(|(_, purpose)| purpose == DialPurpose::Feeler)
            || peers.values().any(|peer| peer.purpose == Purpose::Feeler);
        if has_feeler || !cx.may_dial() {
            return;
        }

        let kademlia = &self.kademlia;
        let own = cx.id;
        let now = cx.now;
        let is_free = |id: &NodeId| {
            *id != own && !peers.is_banned(id, now) && !peers.values().any(|peer| peer.id == *id)
        };
        let wanted = |address: SocketAddr, id: Option<&NodeId>| {
            !peers.is_address_banned(&address.ip(), now)
                && !kademlia.is_querying(&address)
                && id.is_none_or(is_free)
        };

        // The search for a peer beyond a partition goes first, when it has its turn.
        let book = &mut self.book;
        let tests_new_addresses = cx.config.timing.feeler.is_some();
        let extra = self.extra.choose(cx, peers, book, &wanted);
        let chosen = extra.or_else(|| book.choose_feeler(now, tests_new_addresses, &wanted));
        if let Some(address) = chosen {
            cx.metrics.count(Metric::Feelers);
            dial(cx, book, &mut self.dialer, self.exposure, address, DialPurpose::Feeler);
        }
    }

    /// Handles the completed handshake of a feeler (probe connection): records that the address
    /// answers, and closes the connection.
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

/// Dials an address and updates the address book and metrics. A feeler (probe connection) emits no
/// event, since it isn't a connection to a peer and its failure is no problem.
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

/// Classifies how an outbound connection ended, which decides the backoff of its address.
fn connection_end(peer: &Peer, now: Time) -> ConnectionEnd {
    match peer.times.ready {
        Some(_) if peer.was_evicted() => ConnectionEnd::Evicted,
        Some(since) if now.since(since) >= HEALTHY_CONNECTION => ConnectionEnd::Healthy,
        None if peer.ended_by.is_none() => ConnectionEnd::Failed,
        _ => ConnectionEnd::Short,
    }
}
