//! Peer discovery: which addresses are known, where they come from, and which are dialed.
//!
//! There are five sources of addresses. They run side by side and fill one address book, which
//! remembers each address's source.
//!
//! - The bootstrap list is dialed from the start, until each address has answered.
//!   `DiscoveryConfig::bootstrap` turns it off.
//! - Host names of peers are resolved whenever none of their addresses is connected.
//!   `DiscoveryConfig::bootstrap` turns that off too.
//! - DNS seeds are queried when the other sources find no address that can be dialed. An empty
//!   `DiscoveryConfig::dns_seeds` turns them off.
//! - Peer exchange runs with each new peer and at intervals, with gossip in between.
//!   `DiscoveryConfig::exchange` turns it off.
//! - Kademlia starts with the first peer that answers lookups, and then runs at growing intervals
//!   while nothing changes. `DiscoveryConfig::kademlia` turns it off.
//!
//! | File | Topic |
//! |---|---|
//! | `address_book` | the known addresses |
//! | `dialer` | which addresses are dialed for a connection, and which are only tested |
//! | `extra_peer` | the connection beyond the slots, which joins the parts of a split network |
//! | `exchange` | addresses that peers send on request or announce; neighbors that the user names |
//! | `hosts` | peers with host names |
//! | `seeds` | DNS seeds |
//! | `kademlia` | DHT lookups of nodes by their ids |
//! | `external_address` | this node's own address as others reach it |
//! | `duplicate_key` | connections to this node's own id: to itself, or to a copy of its key |
//! | `forgetting` | addresses that the user removes |
//! | `persistence` | saves the address book |

pub(crate) mod address_book;
mod dialer;
pub(super) mod duplicate_key;
mod exchange;
mod external_address;
mod extra_peer;
mod forgetting;
mod hosts;
pub(crate) mod kademlia;
mod persistence;
mod seeds;

pub(crate) use external_address::Exposure;

use super::context::Context;
use super::counters::Metric;
use super::limits::GOSSIP_KNOWN;
use super::peers::Peers;
use super::timers::Timer;
use super::{Config, Time};
use crate::chain::NodeId;
use crate::wire::limits::MAX_PEERS;
use address_book::{AddressBook, Source};
use dialer::Dialer;
use duplicate_key::DuplicateKey;
use exchange::AnswerCache;
use external_address::ExternalAddress;
use extra_peer::ExtraPeer;
use hosts::NamedHost;
use kademlia::Kademlia;
use persistence::AddressBookSaver;
use seeds::Seed;
use std::net::SocketAddr;

/// A node's peer discovery state, which finds the addresses of other nodes and dials them.
pub(crate) struct Discovery {
    pub(crate) book: AddressBook,
    external: ExternalAddress,
    pub(crate) exposure: Exposure,
    dialer: Dialer,
    extra: ExtraPeer,
    answers: AnswerCache,
    hosts: Vec<NamedHost>,
    seeds: Vec<Seed>,
    pub(crate) kademlia: Kademlia,
    saver: AddressBookSaver,
    duplicate_key: DuplicateKey,
}

impl Discovery {
    pub(crate) fn new(config: &Config, id: NodeId, seed: u64, now: Time) -> Self {
        Self {
            book: AddressBook::new(config, seed, now),
            external: ExternalAddress::default(),
            exposure: Exposure::default(),
            dialer: Dialer::default(),
            extra: ExtraPeer::default(),
            answers: AnswerCache::default(),
            hosts: if config.discovery.bootstrap {
                hosts::hosts(&config.hosts, now)
            } else {
                Vec::new()
            },
            seeds: seeds::seeds(&config.discovery.dns_seeds),
            kademlia: Kademlia::new(id),
            saver: AddressBookSaver::default(),
            duplicate_key: DuplicateKey::default(),
        }
    }

    /// Returns whether the node has any way to find others: a known address, a DNS seed or a host
    /// name.
    pub(crate) fn knows_others(&self) -> bool {
        self.book.len() > 0 || !self.seeds.is_empty() || !self.hosts.is_empty()
    }

    /// Returns whether the user gave the node any bootstrap peers, by address or by host name.
    pub(crate) fn has_bootstrap(&self) -> bool {
        self.book.has_bootstrap() || !self.hosts.is_empty()
    }

    /// Returns whether the user told the node where to find peers: at bootstrap peers or DNS seeds.
    pub(crate) fn was_given_peers(&self) -> bool {
        self.has_bootstrap() || !self.seeds.is_empty()
    }

    /// Returns whether this node may dial an address: it is within the configured scope and not the
    /// node's own.
    pub(crate) fn is_wanted(&self, cx: &Context, address: &SocketAddr) -> bool {
        cx.config.address_scope.takes(address) && self.own_address(cx) != Some(*address)
    }

    /// Adds an address to the address book. Returns whether it is new.
    fn learn(
        &mut self,
        cx: &mut Context,
        source: &Source,
        address: SocketAddr,
        node: Option<NodeId>,
        seen: Time,
    ) -> bool {
        let wanted = node != Some(cx.id) && self.is_wanted(cx, &address);
        if !wanted || !self.book.learn(source, address, node, seen, cx.now) {
            return false;
        }
        match source {
            Source::Peer(..) => cx.metrics.count(Metric::ExchangeAddresses),
            Source::Seed(_) => cx.metrics.count(Metric::SeedAddresses),
            Source::Lookup(..) | Source::Record(..) => cx.metrics.count(Metric::LookupAddresses),
            Source::Inbound => cx.metrics.count(Metric::InboundAddresses),
            Source::Bootstrap => {}
        }
        true
    }

    /// Starts the periodic discovery timers: saving, feelers, peer exchange, address gossip and
    /// Kademlia refreshes.
    pub(crate) fn start_timers(&mut self, cx: &mut Context, peers: &Peers) {
        self.start_saving(cx, peers);
        self.schedule_feeler(cx);
        cx.set_timer(cx.config.timing.peer_exchange, Timer::Exchange);
        if cx.config.discovery.exchange {
            cx.set_timer(cx.config.timing.gossip_interval(), Timer::AddressGossip);
        }
        self.kademlia.start(cx);
    }

    /// Dials the known addresses, and starts resolving the configured host names.
    pub(crate) fn start_dialing(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.resolve_announced(cx, peers);
        self.dial_due(cx, peers);
        self.on_hosts_timer(cx, peers);
        self.start_seeds(cx, peers);
    }

    /// Returns the name, current size and limit of each bounded collection in discovery.
    pub(crate) fn sizes(
        &self,
        peers: &Peers,
    ) -> impl Iterator<Item = (&'static str, usize, usize)> + use<> {
        let gossip = peers.values().map(|peer| peer.discovery.gossip.len()).max().unwrap_or(0);
        let own = [
            ("addresses announced to one peer", gossip, GOSSIP_KNOWN),
            ("addresses in an answer", self.answers.longest(), MAX_PEERS),
        ];
        own.into_iter().chain(self.kademlia.sizes()).chain(self.book.sizes())
    }
}

#[cfg(test)]
mod tests;
