//! Peers that are configured with a host name.
//!
//! The addresses behind a name may change at any time, as those of containers do. So a name is resolved again whenever none of its
//! addresses is connected, and all of them are dialed.

use super::Discovery;
use super::address_book::AddressBook;
use crate::proto::context::Context;
use crate::proto::limits::{HOST_CHECK, HOST_FAMILY_DELAY, HOST_PAUSE};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{Failure, HostPeer, Time};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

pub(super) struct Host {
    peer: HostPeer,
    /// Those that the last lookup found, without the ones that turned out to be superfluous.
    addresses: Vec<SocketAddr>,
    /// Whether an answer is expected.
    queried: bool,
    /// Since when none of the addresses is connected.
    unconnected: Time,
    /// When the name may be resolved next.
    next: Time,
    /// Why the last lookup failed.
    error: Option<String>,
}

pub(super) fn hosts(peers: &[HostPeer], now: Time) -> Vec<Host> {
    let host = |peer: &HostPeer| Host {
        peer: peer.clone(),
        addresses: Vec::new(),
        queried: false,
        unconnected: now,
        next: now,
        error: None,
    };
    peers.iter().map(host).collect()
}

impl Host {
    fn is_connected(&self, book: &AddressBook, peers: &Peers) -> bool {
        let is_there = |address: &SocketAddr| {
            let node = book.node_at(*address);
            let mut permanent = peers.ready().filter(|(_, peer)| peer.is_permanent());
            permanent.any(|(_, peer)| peer.address == *address || peer.listens == Some(*address) || node == Some(peer.id))
        };
        self.addresses.iter().any(is_there)
    }
}

impl Discovery {
    /// Connects to a peer by its host name from now on. A node id replaces the one that was given for the same name and port.
    pub(crate) fn connect_host(&mut self, cx: &mut Context, peers: &Peers, peer: HostPeer) {
        let is_corrected = |old: &HostPeer| peer.node.is_some() && old.host == peer.host && old.port == peer.port;
        self.hosts.retain(|host| host.peer != peer && !is_corrected(&host.peer));
        self.hosts.extend(hosts(&[peer], cx.now));
        self.on_hosts_timer(cx, peers);
    }

    pub(crate) fn given_hosts(&self) -> impl Iterator<Item = &HostPeer> {
        self.hosts.iter().map(|host| &host.peer)
    }

    /// Removes the host names that match, by themselves or by their addresses. Returns their addresses, if there was any such name.
    pub(super) fn remove_hosts(
        &mut self,
        cx: &mut Context,
        matches: impl Fn(&HostPeer, &[SocketAddr]) -> bool,
    ) -> Option<Vec<SocketAddr>> {
        let removed: Vec<_> = self.hosts.extract_if(.., |host| matches(&host.peer, &host.addresses)).collect();
        self.report_host_errors(cx);
        (!removed.is_empty()).then(|| removed.into_iter().flat_map(|host| host.addresses).collect())
    }

    fn report_host_errors(&self, cx: &mut Context) {
        let errors: Vec<_> = self.hosts.iter().filter_map(|host| host.error.as_deref()).collect();
        if errors.is_empty() {
            cx.failures.remove(Failure::NAMES);
        } else {
            cx.failures.insert(Failure::NAMES.into(), errors.join("; "));
        }
    }

    /// Notes which host names lead to the peers at given addresses.
    pub(crate) fn note_given_hosts(&self, peers: &mut Peers) {
        for peer in peers.iter_mut().map(|(_, peer)| peer).filter(|_| !self.hosts.is_empty()) {
            let Some(given) = peer.given else { continue };
            let hosts = self.hosts.iter().filter(|host| host.addresses.contains(&given));
            peer.given_hosts = hosts.map(|host| host.peer.clone()).collect();
        }
    }

    /// Resolves the names of the peers that are not connected.
    pub(crate) fn on_hosts_timer(&mut self, cx: &mut Context, peers: &Peers) {
        if self.hosts.is_empty() || cx.stopping {
            return;
        }
        for host in &mut self.hosts {
            if host.is_connected(&self.book, peers) {
                (host.unconnected, host.next) = (cx.now, cx.now);
            } else if !host.queried && host.next <= cx.now {
                host.queried = true;
                cx.resolve(&host.peer.host);
            }
        }
        cx.set_timer(HOST_CHECK, Timer::Hosts);
    }

    pub(super) fn on_host_resolved(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        name: &str,
        answer: &Result<Vec<IpAddr>, String>,
    ) {
        let mut any_new = false;
        for host in self.hosts.iter_mut().filter(|host| host.queried && host.peer.host == name) {
            host.queried = false;
            // A name that has led nowhere for long is resolved less often.
            let pause = cx.now.since(host.unconnected) / 8;
            host.next = cx.now + pause.clamp(HOST_PAUSE.0, HOST_PAUSE.1);
            let found = match answer {
                Ok(found) => found,
                Err(error) => {
                    let error =
                        format!("the host name of the peer {} does not resolve: {error}. The node keeps trying", host.peer);
                    if host.error.replace(error.clone()).is_none() {
                        cx.warn(error);
                    }
                    continue;
                }
            };
            host.error = None;
            let found: Vec<_> = found.iter().map(|ip| SocketAddr::new(*ip, host.peer.port)).collect();
            for gone in host.addresses.iter().filter(|address| !found.contains(address)) {
                self.book.remove_bootstrap(gone);
                cx.config.pinned.retain(|(pinned, node)| pinned != gone || Some(*node) != host.peer.node);
            }
            if let Some(node) = host.peer.node {
                let new = found.iter().filter(|address| !host.addresses.contains(address));
                new.for_each(|address| cx.config.pin(*address, node));
            }
            // IPv4 goes first, because nodes listen on the IPv4 loopback address by default.
            let has_ipv4 = found.iter().any(SocketAddr::is_ipv4);
            // Those that are known are dialed less and less often.
            for address in found.iter().filter(|address| !host.addresses.contains(address)) {
                let delay = if has_ipv4 && address.is_ipv6() { HOST_FAMILY_DELAY } else { Duration::ZERO };
                self.book.add_bootstrap(*address, cx.now + delay);
            }
            any_new |= !found.is_empty();
            host.addresses = found;
        }
        self.report_host_errors(cx);
        self.note_given_hosts(peers);
        if any_new {
            self.dial_due(cx, peers);
        }
    }

    /// A dialed address answered. If its host has addresses of the other IP version too, they probably lead to the same nodes.
    pub(super) fn settle_host(&mut self, address: SocketAddr) {
        for host in self.hosts.iter_mut().filter(|host| host.addresses.contains(&address)) {
            let (kept, other) = host.addresses.iter().partition(|other| other.is_ipv4() == address.is_ipv4());
            host.addresses = kept;
            let other: Vec<SocketAddr> = other;
            other.iter().for_each(|other| self.book.remove_bootstrap(other));
        }
    }
}
