//! Peer exchange: requests addresses from peers and answers their requests.
//!
//! Gossip announces new nodes beyond the peers that they dialed. As in Bitcoin's relay of `addr`
//! messages, a new and recently seen address goes to two random peers, which do the same if it is
//! new to them. Addresses are announced in small batches at intervals, and accepted at the same
//! rate.

use super::Discovery;
use super::address_book::{AddressBook, Source};
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::limits::{
    EXCHANGE_DOUBLINGS, GOSSIP_FRESH, GOSSIP_PEERS, PEERS_ANSWER_LEAST, PEERS_ANSWER_PERCENT,
    REFERRED_ADDRESSES,
};
use crate::proto::peer_data::{KnownAddress, gossip_rate};
use crate::proto::peers::{Peer, Peers, Purpose};
use crate::proto::scope::AddressReach;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, DisconnectReason, Event, Time, canonical};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::limits::MAX_PEERS;
use crate::wire::{Message, MessageKind, PeerAddress};
use rand::RngExt;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

struct CachedAnswer {
    addresses: Vec<SocketAddr>,
    /// How many candidate addresses the address book had when this cached answer was drawn.
    drawn_from: usize,
    until: Time,
}

/// The cache of answers to `GetPeers` requests.
///
/// All peers in the same kind of network get the same answer for a while. With a new random answer
/// each time, a node that asks often enough would learn the whole address book. (Bitcoin Core
/// caches its answers in the same way.) There is one for each kind of network, so that two
/// addresses of this node cannot be linked by the same answer.
#[derive(Default)]
pub(super) struct AnswerCache(SmallMap<NetworkKind, CachedAnswer>);

/// The kind of network that a peer is in: its address range, and whether it is IPv4 on the
/// Internet.
type NetworkKind = (AddressReach, bool);

impl AnswerCache {
    pub(super) fn longest(&self) -> usize {
        self.0.values().map(|answer| answer.addresses.len()).max().unwrap_or(0)
    }

    /// Returns the cached `GetPeers` answer for a kind of network. A new one is drawn when it has
    /// expired or the address book has doubled since.
    fn get(&mut self, cx: &mut Context, book: &AddressBook, kind: NetworkKind) -> &[SocketAddr] {
        let known = candidates(cx, book, kind.0).count();
        let is_current = |answer: &CachedAnswer| {
            cx.now < answer.until && known < answer.drawn_from.saturating_mul(2)
        };
        if !self.0.get(&kind).is_some_and(is_current) {
            let time = cx.config.timing.answer;
            let until = cx.now + time + cx.jitter(time / 10);
            self.0.insert(
                kind,
                CachedAnswer { addresses: draw(cx, book, kind.0), drawn_from: known, until },
            );
        }
        self.0.get(&kind).map_or(&[], |answer| &answer.addresses)
    }
}

/// Returns the known addresses that may be shared with peers in this address range.
fn candidates(
    cx: &Context,
    book: &AddressBook,
    range: AddressReach,
) -> impl Iterator<Item = SocketAddr> {
    book.known()
        .filter(move |known| known.node != cx.id && range.carries(known.address.ip()))
        .map(|known| known.address)
}

/// Draws a random sample of the address book to share with peers. It is never all of a large book.
fn draw(cx: &mut Context, book: &AddressBook, range: AddressReach) -> Vec<SocketAddr> {
    let mut known: Vec<_> =
        candidates(cx, book, range).filter(|address| book.known_at(address).is_some()).collect();
    let count = (known.len() * PEERS_ANSWER_PERCENT / 100)
        .clamp(PEERS_ANSWER_LEAST, MAX_PEERS)
        .min(known.len());
    // The first steps of a Fisher-Yates shuffle.
    for index in 0..count {
        let other = cx.rng.random_range(index..known.len());
        known.swap(index, other);
    }
    known.truncate(count);
    known.shrink_to_fit();
    known
}

impl Discovery {
    pub(crate) fn request_addresses(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        if !cx.config.discovery.exchange {
            return;
        }
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) else { return };

        // The previous request counts as failed if it is still unanswered.
        if peer.discovery.addresses_requested {
            cx.metrics.count(Metric::ExchangeFailures);
        }
        peer.discovery.addresses_requested = true;
        cx.metrics.count(Metric::ExchangeRequests);
        peers.send(cx, connection, Message::GetPeers);
    }

    /// Requests addresses from the peers that are due to be asked. A peer's interval doubles with
    /// each answer that contains no new address.
    pub(crate) fn on_exchange_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        let mut due = Vec::new();
        for (connection, Peer { discovery, .. }) in
            peers.iter_mut().filter(|(_, peer)| peer.is_ready())
        {
            discovery.skipped_rounds += 1;
            if discovery.skipped_rounds >= 1 << discovery.fruitless_answers {
                discovery.skipped_rounds = 0;
                due.push(*connection);
            }
        }

        for connection in due {
            self.request_addresses(cx, peers, connection);
        }
        self.dial_due(cx, peers);
        cx.set_timer_with_jitter(cx.config.timing.peer_exchange, Timer::Exchange);
    }

    /// Answers a request for addresses, unless the peer asks too often.
    pub(crate) fn on_get_peers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        limit: usize,
        except: &[PeerAddress],
    ) {
        let least = cx.config.timing.peer_exchange / 2;
        let Some(peer) = peers.get_mut(&connection) else { return };
        if !cx.config.discovery.exchange
            || peer.discovery.last_get_peers.is_some_and(|last| cx.now.since(last) < least)
        {
            return;
        }
        peer.discovery.last_get_peers = Some(cx.now);
        if let Some(message) = self.select_addresses(cx, peers, connection, limit, except) {
            peers.send(cx, connection, message);
        }
    }

    /// Sends the addresses of other nodes to a peer that is being turned away for lack of a free
    /// slot.
    pub(crate) fn refer(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        if cx.config.discovery.exchange
            && let Some(message) =
                self.select_addresses(cx, peers, connection, REFERRED_ADDRESSES, &[])
        {
            // The addresses get the priority of the `Goodbye` that follows, which must not overtake
            // them.
            peers.broadcast_with_priority(
                cx,
                vec![connection],
                message,
                MessageKind::Goodbye.priority(),
            );
        }
    }

    /// Returns whether a dialed node may send addresses before the handshake completes, and uses up
    /// that permission. A node without a free slot does so once, to refer this one elsewhere.
    pub(crate) fn expects_referral(&self, peers: &mut Peers, connection: ConnectionId) -> bool {
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.purpose == Purpose::Peer)
        else {
            return false;
        };
        peer.discovery.addresses_requested = true;
        !std::mem::replace(&mut peer.discovery.referred, true)
    }

    /// Builds the `Peers` answer for a peer, without its own address and those in `except`.
    fn select_addresses(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
        limit: usize,
        except: &[PeerAddress],
    ) -> Option<Message> {
        let peer = peers.get(&connection)?;
        let is_public_ipv4 = peer.range() == AddressReach::Internet && peer.address.is_ipv4();
        let book = &self.book;
        let cached = self.answers.get(cx, book, (peer.range(), is_public_ipv4));

        // The cache only says which addresses to send. Their details come from the current book.
        let except: SmallSet<_> = except.iter().map(PeerAddress::socket).collect();
        let addresses = cached
            .iter()
            .filter_map(|address| book.known_at(address))
            .filter(|known| known.node != peer.id && !except.contains(&known.address))
            .take(limit)
            .map(|known| known.to_message(cx.now))
            .collect();
        Some(Message::Peers { answer: true, addresses })
    }

    /// Handles addresses from a peer, either the answer to a request or gossip. Gossip beyond the
    /// rate limit is ignored.
    pub(crate) fn on_peers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        answer: bool,
        addresses: &[PeerAddress],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        if !cx.config.discovery.exchange {
            return;
        }
        let source = Source::Peer(peer.id, peer.address.ip());
        let range = peer.range();

        // An answer that was not requested is limited like gossip.
        let is_gossip = !(answer && peer.discovery.addresses_requested);
        let accepted = if is_gossip {
            let rate = peer.scale_rate_limit(&gossip_rate(cx.config.timing.gossip_interval()));
            peer.discovery.gossip.accept(addresses.len(), &rate, cx.now)
        } else {
            peer.discovery.addresses_requested = false;
            addresses.len()
        };

        let mut any_new = false;
        let mut is_fruitful = false;
        for entry in &addresses[..accepted] {
            let address = entry.socket();
            // Earlier releases send private addresses even to peers that can't reach them.
            if !range.carries(address.ip()) {
                continue;
            }

            let age = Duration::from_secs(entry.age.into());
            let seen = Time(cx.now.0.saturating_sub(age.as_micros() as u64));
            let is_new = self.learn(cx, &source, address, Some(entry.node), seen);
            any_new |= is_new;
            // An address that has failed before doesn't count, because peers keep handing back dead
            // addresses that this node has removed.
            is_fruitful |= is_new && !self.book.has_failed(&address);

            if is_gossip && let Some(peer) = peers.get_mut(&connection) {
                peer.discovery.gossip.note_known(address, cx.now);
            }
            if is_gossip && is_new && age <= GOSSIP_FRESH {
                announce(cx, peers, connection, KnownAddress { address, node: entry.node, seen });
            }
        }

        if is_gossip {
            cx.metrics.add(Metric::GossipReceived, accepted as u64);
        } else {
            if let Some(Peer { discovery, .. }) = peers.get_mut(&connection) {
                discovery.fruitless_answers = if is_fruitful {
                    0
                } else {
                    (discovery.fruitless_answers + 1).min(EXCHANGE_DOUBLINGS)
                };
            }
            cx.metrics.count(Metric::ExchangeAnswers);
            cx.event(Event::AddressesReceived {
                connection,
                count: addresses.len(),
                known: self.book.len(),
            });
        }
        if any_new {
            self.dial_due(cx, peers);
        }
    }

    /// Sends each peer its batch of queued address announcements.
    pub(crate) fn on_gossip_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        let (interval, repeat) = cx.config.timing.gossip;
        let batches: Vec<_> = peers
            .iter_mut()
            .filter(|(_, peer)| peer.is_ready())
            .map(|(connection, peer)| {
                (*connection, peer.discovery.gossip.take_batch(repeat, cx.now))
            })
            .filter(|(_, batch)| !batch.is_empty())
            .collect();
        for (connection, addresses) in batches {
            cx.metrics.add(Metric::GossipSent, addresses.len() as u64);
            peers.send(cx, connection, Message::Peers { answer: false, addresses });
        }
        cx.set_timer_with_jitter(interval, Timer::AddressGossip);
    }

    /// Restricts the node's peers to `neighbors`, or lifts the restriction with `None`. Disconnects
    /// all other peers, except those that the user gave, and dials the neighbors where they listen.
    pub(crate) fn set_neighbors(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        neighbors: Option<BTreeMap<NodeId, Option<SocketAddr>>>,
    ) {
        let neighbors: Option<BTreeMap<_, _>> = neighbors.map(|neighbors| {
            neighbors.into_iter().map(|(id, listens)| (id, listens.map(canonical))).collect()
        });
        for (id, listens) in neighbors.iter().flatten() {
            if let Some(listens) = listens {
                self.learn(cx, &Source::Inbound, *listens, Some(*id), cx.now);
            }
        }
        cx.config.neighbors = neighbors;
        let config = cx.config.clone();
        let is_other = |peer: &Peer| {
            peer.is_permanent() && peer.given.is_none() && !config.may_be_peer(&peer.id)
        };
        peers.disconnect_all(cx, &DisconnectReason::NotNeighbor, is_other);
        peers.update_admission(cx);
        self.dial_due(cx, peers);
    }
}

/// Queues an address announcement for a few random peers, other than the one that it came `from`.
pub(super) fn announce(
    cx: &mut Context,
    peers: &mut Peers,
    from: ConnectionId,
    announcement: KnownAddress,
) {
    if !cx.config.discovery.exchange {
        return;
    }
    let is_interested = |peer: &Peer| {
        peer.id != announcement.node && peer.range().carries(announcement.address.ip())
    };
    let others =
        peers.ready().filter(|(connection, peer)| **connection != from && is_interested(peer));
    let mut others: Vec<ConnectionId> = others.map(|(connection, _)| *connection).collect();
    for _ in 0..GOSSIP_PEERS {
        if others.is_empty() {
            return;
        }
        let chosen = others.swap_remove(cx.rng.random_range(0..others.len()));
        if let Some(peer) = peers.get_mut(&chosen) {
            peer.discovery.gossip.push(announcement);
        }
    }
}
