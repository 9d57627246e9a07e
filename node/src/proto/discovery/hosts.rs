//! Peers that are configured with a host name.
//!
//! A name leads to whoever has it now. In containers, the name of a stopped peer vanishes, and
//! another node may get its address. So:
//!
//! - A name is resolved again whenever its peer isn't connected, and all of its addresses are
//!   dialed.
//! - A node at those addresses may just have taken one over, and a peer that dials in may have left
//!   them. So the lookups go on until the same node has been connected for [`HOST_CONFIRMATION`].
//!   That *confirms* it: it counts as the named one, wherever it connects from.
//! - A name server may give one of several healthy nodes at a time, so a changed answer alone ends
//!   no connection. A node is dropped only if it has taken over an address that the name has left:
//!   another node was found there first.
//! - A failed lookup is a failure only if the name has never worked. Otherwise its peer is away.
//!
//! A name's *contact* is the connected peer that it leads to. An address's *owner* is the node that
//! was found there first, or confirmed there later.

use super::Discovery;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{HOST_CHECK, HOST_CONFIRMATION, HOST_FAMILY_DELAY, HOST_PAUSE};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{Direction, DisconnectReason, Failure, HostPeer, Time};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

pub(super) struct NamedHost {
    peer: HostPeer,
    /// The addresses that the host name last resolved to, without those that turned out to be
    /// superfluous. They outlast a failed lookup, because only the name server may be down.
    addresses: Vec<SocketAddr>,
    /// Whether a DNS lookup of the host name is pending.
    is_resolving: bool,
    /// Addresses that the host name no longer resolves to, kept while a dial or a connection may
    /// still lead to another node there.
    former: Vec<SocketAddr>,
    /// The node that was found first, or else confirmed, at each of the host name's current and
    /// former addresses.
    owners: Vec<(SocketAddr, NodeId)>,
    /// The connected peer that the host name currently leads to, if any.
    contact: Option<NodeId>,
    /// When the host name's connected peer last changed, other than by a new DNS answer.
    contact_since: Time,
    /// The node that DNS lookups have last confirmed as the one behind the host name.
    confirmed: Option<NodeId>,
    /// The earliest time at which the host name may be resolved again.
    next_lookup: Time,
    /// The error of the last DNS lookup, if it failed.
    error: Option<String>,
    has_worked: bool,
}

pub(super) fn hosts(peers: &[HostPeer], now: Time) -> Vec<NamedHost> {
    let host = |peer: &HostPeer| NamedHost {
        peer: peer.clone(),
        addresses: Vec::new(),
        is_resolving: false,
        former: Vec::new(),
        owners: Vec::new(),
        contact: None,
        contact_since: now,
        confirmed: None,
        next_lookup: now,
        error: None,
        has_worked: false,
    };
    peers.iter().map(host).collect()
}

/// Returns whether a peer is at an address: it is connected there, it listens there, or dialing
/// that user-given address reached it while it was already connected inbound.
fn is_at(peer: &Peer, address: SocketAddr) -> bool {
    peer.address == address || peer.listens == Some(address) || peer.given == Some(address)
}

fn node_at(peers: &Peers, address: SocketAddr) -> Option<NodeId> {
    let (_, peer) = peers.ready().find(|(_, peer)| is_at(peer, address))?;
    Some(peer.id)
}

impl NamedHost {
    fn leads_to(&self, peer: &Peer) -> bool {
        self.confirmed == Some(peer.id)
            || self.addresses.iter().any(|address| is_at(peer, *address))
    }

    /// Updates which connected peer the host name leads to. If that peer changes, the wait until it
    /// counts as confirmed starts again, and the next DNS lookup happens sooner.
    fn update_contact(&mut self, peers: &Peers, now: Time) {
        let named = peers.ready().filter(|(_, peer)| peer.is_permanent() && self.leads_to(peer));
        // The confirmed node is preferred to any other.
        let contact =
            named.map(|(_, peer)| peer.id).min_by_key(|node| Some(*node) != self.confirmed);

        if contact != self.contact && !self.has_only_rotated(peers) {
            self.contact_since = now;
            self.next_lookup = self.next_lookup.min(now + HOST_PAUSE.0);
        }
        self.contact = contact;
        self.note_owners(peers);
    }

    /// Returns whether round-robin DNS has merely stopped listing a healthy node, while the host
    /// name's connected peer is still there. Such a change is no reason to resolve the name sooner.
    fn has_only_rotated(&self, peers: &Peers) -> bool {
        let has_kept_contact =
            self.contact.is_none_or(|contact| peers.ready().any(|(_, peer)| peer.id == contact));
        let mut earlier =
            self.owners.iter().filter(|(address, _)| !self.addresses.contains(address));
        has_kept_contact && earlier.any(|(address, owner)| node_at(peers, *address) == Some(*owner))
    }

    fn note_owners(&mut self, peers: &Peers) {
        self.owners.retain(|(address, _)| {
            self.addresses.contains(address) || self.former.contains(address)
        });

        for address in &self.addresses {
            let Some(node) = node_at(peers, *address) else { continue };
            match self.owners.iter_mut().find(|(known, _)| known == address) {
                None => self.owners.push((*address, node)),
                Some((_, owner)) if self.confirmed == Some(node) => *owner = node,
                Some(_) => {}
            }
        }
    }

    /// Returns those of `addresses` that a different node has taken over, and forgets which node
    /// was first found at them. If the host name later resolves to one of them again, the new node
    /// counts as its owner.
    fn remove_taken_over(&mut self, peers: &Peers, addresses: &[SocketAddr]) -> Vec<SocketAddr> {
        let taken = self.owners.extract_if(.., |(address, owner)| {
            addresses.contains(address)
                && peers.ready().any(|(_, peer)| peer.address == *address && peer.id != *owner)
        });
        taken.map(|(address, _)| address).collect()
    }

    fn has_lasting_contact(&self, now: Time) -> bool {
        self.contact.is_some() && now.since(self.contact_since) >= HOST_CONFIRMATION
    }

    fn needs_lookups(&self, now: Time) -> bool {
        !self.has_lasting_contact(now) || self.contact != self.confirmed || self.error.is_some()
    }

    /// Returns how long to wait before resolving the host name again. The wait grows over time, so
    /// that a name that has long led to no peer is resolved less often, and confirming a connected
    /// peer takes only a few lookups.
    fn pause(&self, now: Time) -> Duration {
        let time = now.since(self.contact_since);
        let pause = if self.contact.is_none() || self.error.is_some() { time / 8 } else { time };
        pause.clamp(HOST_PAUSE.0, HOST_PAUSE.1)
    }

    /// Returns the DNS error to show to the user, or `None` if there is none or the host name has
    /// resolved before.
    fn failure(&self) -> Option<String> {
        if self.has_worked {
            return None;
        }
        let error = self.error.as_ref()?;
        Some(format!(
            "the host name of the peer {} does not resolve: {error}. Check its spelling; the node \
             keeps trying",
            self.peer
        ))
    }
}

impl Discovery {
    /// Adds a peer to connect to by its host name from now on. If `peer` includes a node id, it
    /// replaces any earlier entry for the same name and port.
    pub(crate) fn connect_host(&mut self, cx: &mut Context, peers: &Peers, peer: HostPeer) {
        let is_corrected =
            |old: &HostPeer| peer.node.is_some() && old.host == peer.host && old.port == peer.port;
        self.hosts.retain(|host| host.peer != peer && !is_corrected(&host.peer));
        self.hosts.extend(hosts(&[peer], cx.now));
        self.on_hosts_timer(cx, peers);
    }

    pub(crate) fn given_hosts(&self) -> impl Iterator<Item = &HostPeer> {
        self.hosts.iter().map(|host| &host.peer)
    }

    /// Removes the host names for which `matches` holds, given the name and its addresses. Returns
    /// their addresses, or `None` if none matched.
    pub(super) fn remove_hosts(
        &mut self,
        cx: &mut Context,
        matches: impl Fn(&HostPeer, &[SocketAddr]) -> bool,
    ) -> Option<Vec<SocketAddr>> {
        let removed: Vec<_> =
            self.hosts.extract_if(.., |host| matches(&host.peer, &host.addresses)).collect();
        self.report_host_errors(cx);
        (!removed.is_empty()).then(|| removed.into_iter().flat_map(|host| host.addresses).collect())
    }

    fn report_host_errors(&self, cx: &mut Context) {
        let errors: Vec<_> = self.hosts.iter().filter_map(NamedHost::failure).collect();
        if errors.is_empty() {
            cx.failures.remove(Failure::NAMES);
        } else {
            cx.failures.insert(Failure::NAMES.into(), errors.join("; "));
        }
    }

    /// Records on each user-given peer which host names resolve to its address.
    pub(crate) fn note_given_hosts(&self, peers: &mut Peers) {
        if self.hosts.is_empty() {
            return;
        }
        for (_, peer) in peers.iter_mut() {
            let Some(given) = peer.given else { continue };
            let hosts = self.hosts.iter().filter(|host| host.addresses.contains(&given));
            peer.given_hosts = hosts.map(|host| host.peer.clone()).collect();
        }
    }

    /// Resolves the host names whose peers are not connected, or have only been connected briefly.
    pub(crate) fn on_hosts_timer(&mut self, cx: &mut Context, peers: &Peers) {
        if self.hosts.is_empty() || cx.stopping {
            return;
        }
        for host in &mut self.hosts {
            host.update_contact(peers, cx.now);
            if host.needs_lookups(cx.now) && !host.is_resolving && host.next_lookup <= cx.now {
                host.is_resolving = true;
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
        let mut left = Vec::new();
        for position in 0..self.hosts.len() {
            let host = &mut self.hosts[position];
            if !host.is_resolving || host.peer.host != name {
                continue;
            }
            host.is_resolving = false;
            host.update_contact(peers, cx.now);

            let newly_left = match answer {
                Ok(found) => self.apply_lookup(cx, peers, position, found),
                Err(error) => self.note_failed_lookup(cx, peers, position, error),
            };
            let host = &mut self.hosts[position];
            host.former
                .retain(|address| self.book.is_busy(address) && !newly_left.contains(address));
            host.former.extend(newly_left);
            left.extend(&host.former);
            host.next_lookup = cx.now + host.pause(cx.now);
        }

        self.release(cx, peers, &left);
        self.report_host_errors(cx);
        self.note_given_hosts(peers);
        if answer.as_ref().is_ok_and(|found| !found.is_empty()) {
            self.dial_due(cx, peers);
        }
    }

    /// Applies a successful DNS lookup: schedules dials of the addresses found, and returns those
    /// that the host name no longer resolves to.
    fn apply_lookup(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        position: usize,
        found: &[IpAddr],
    ) -> Vec<SocketAddr> {
        let host = &mut self.hosts[position];
        let had_failed = host.error.take().is_some();
        host.has_worked = true;

        // Once an address has answered, only its IP version is used, as in `settle_host`.
        let mut found: Vec<SocketAddr> =
            found.iter().map(|ip| SocketAddr::new(*ip, host.peer.port)).collect();
        if let Some(answered) = found.iter().copied().find(|found| node_at(peers, *found).is_some())
        {
            found.retain(|address| address.is_ipv4() == answered.is_ipv4());
        }

        // A lasting contact is confirmed if the name still leads to it.
        let is_contact_found = peers.ready().any(|(_, peer)| {
            Some(peer.id) == host.contact && found.iter().any(|address| is_at(peer, *address))
        });
        if host.has_lasting_contact(cx.now) && is_contact_found {
            host.confirmed = host.contact;
        }

        // A node id that was given with the name follows the name to its new addresses.
        let before = std::mem::replace(&mut host.addresses, found.clone());
        let left: Vec<SocketAddr> =
            before.iter().copied().filter(|address| !found.contains(address)).collect();
        if let Some(node) = host.peer.node {
            cx.config.pinned.retain(|(pinned, id)| *id != node || !left.contains(pinned));
            for address in found.iter().filter(|address| !before.contains(address)) {
                cx.config.pin(*address, node);
            }
        }

        // IPv4 goes first, because nodes listen on the IPv4 loopback address by default.
        let has_ipv4 = found.iter().any(SocketAddr::is_ipv4);
        for address in found {
            // An address that was known before keeps its backoff, unless the last lookup had
            // failed.
            if had_failed || !before.contains(&address) {
                let delay =
                    if has_ipv4 && address.is_ipv6() { HOST_FAMILY_DELAY } else { Duration::ZERO };
                self.book.add_bootstrap(address, cx.now + delay);
                self.book.note_name(&address, &host.peer.host);
            }

            // The dialer skips an address whose expected node is connected. If that node is
            // connected elsewhere, it may have moved, so `postpone` makes the book forget whom to
            // expect.
            let expected = self.book.node_at(address);
            let may_have_moved = node_at(peers, address).is_none()
                && peers.ready().any(|(_, peer)| Some(peer.id) == expected);
            if may_have_moved {
                self.book.postpone(&address, cx.now);
            }
        }
        left
    }

    /// Records a failed DNS lookup of a host name. Removes and returns those of its addresses that
    /// turn out to be another node's.
    fn note_failed_lookup(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        position: usize,
        error: &str,
    ) -> Vec<SocketAddr> {
        let host = &mut self.hosts[position];
        // The name may have worked in an earlier run, which the saved address book shows.
        host.has_worked |= self.book.has_name(&host.peer.host);
        let is_first_failure = host.error.is_none();
        host.error = Some(error.to_owned());
        if is_first_failure && let Some(failure) = host.failure() {
            cx.warn(failure);
        }

        let Some(confirmed) = host.confirmed else { return Vec::new() };
        let is_taken = |address: &mut SocketAddr| {
            peers.ready().any(|(_, peer)| peer.id != confirmed && is_at(peer, *address))
        };
        host.addresses.extract_if(.., is_taken).collect()
    }

    /// Stops dialing addresses that a host name no longer resolves to, unless another name resolves
    /// to them or the user gave them. A node that dials only user-given peers also disconnects any
    /// node that has taken over one of these addresses.
    fn release(&mut self, cx: &mut Context, peers: &mut Peers, left: &[SocketAddr]) {
        let is_given = |address: &SocketAddr| {
            cx.config.bootstrap.contains(address)
                || self.hosts.iter().any(|host| host.addresses.contains(address))
        };
        let released: Vec<SocketAddr> =
            left.iter().copied().filter(|address| !is_given(address)).collect();
        for address in &released {
            self.book.remove_bootstrap(address);
        }
        if cx.config.dials_only_given {
            let mut taken = Vec::new();
            for host in &mut self.hosts {
                taken.extend(host.remove_taken_over(peers, &released));
            }
            peers.disconnect_all(cx, &DisconnectReason::NotNeighbor, |peer| {
                let is_named = self.hosts.iter().any(|host| host.leads_to(peer));
                peer.direction == Direction::Outbound && taken.contains(&peer.address) && !is_named
            });
        }
    }

    /// Once an address of a host name has answered, drops the name's addresses of the other IP
    /// version, which probably lead to the same nodes.
    pub(super) fn settle_host(&mut self, address: SocketAddr) {
        for host in self.hosts.iter_mut().filter(|host| host.addresses.contains(&address)) {
            let (kept, dropped): (Vec<SocketAddr>, _) =
                host.addresses.iter().partition(|other| other.is_ipv4() == address.is_ipv4());
            host.addresses = kept;
            for address in &dropped {
                self.book.remove_bootstrap(address);
            }
        }
    }
}
