//! This node's own address as others reach it: named by the user, reported by a gateway,
//! configured, or observed by peers.

use super::Discovery;
use crate::proto::context::Context;
use crate::proto::limits::OWN_ADDRESS_VOTES;
use crate::proto::peer_data::KnownAddress;
use crate::proto::peers::{Peer, Peers};
use crate::proto::scope::{AddressReach, GROUP, span};
use crate::proto::timers::Timer;
use crate::proto::{AddressScope, ConnectionId, Direction, Event, Failure, NatTraversal, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::mapped;
use std::net::{IpAddr, SocketAddr};

#[derive(Default)]
pub(super) struct ExternalAddress {
    /// The address that [`Config::announce`](crate::proto::Config) resolves to, which the user
    /// wants peers to dial.
    announced: Option<SocketAddr>,
    /// The address that a gateway forwards to this node.
    mapped: Option<SocketAddr>,
    /// This node's IP address as several of its peers observe it.
    observed: Option<IpAddr>,
}

/// What NAT traversal has found out about this node's address.
#[derive(Clone, Copy, Default)]
pub(crate) struct Exposure {
    /// The widest address range (machine, local network or Internet) from which nodes are known to
    /// reach this node at its advertised port.
    pub(crate) reachable_from: Option<AddressReach>,
    /// The time before which the node must not sign a record of its address.
    pub(crate) hidden_until: Time,
}

impl Exposure {
    pub(crate) fn is_reachable_from(self, range: AddressReach) -> bool {
        Some(range) <= self.reachable_from
    }

    /// Returns whether to dial an address from the listening port, so that the peer sees the
    /// external port that the NAT maps it to.
    pub(super) fn dials_from_port(self, cx: &Context, address: SocketAddr) -> bool {
        let range = AddressReach::of(address.ip());
        let may_need_it = range != AddressReach::Machine && !self.is_reachable_from(range);
        cx.config.traversal == NatTraversal::Punching && cx.config.port != 0 && may_need_it
    }
}

impl Discovery {
    /// Returns the address at which others can dial this node, if it is known and in scope.
    pub(crate) fn own_address(&self, cx: &Context) -> Option<SocketAddr> {
        let observed = || self.external.observed.map(|ip| SocketAddr::new(ip, cx.config.port));
        let address = self
            .external
            .announced
            .or(self.external.mapped)
            .or(cx.config.address)
            .or_else(observed)?;
        cx.config.address_scope.takes(&address).then_some(address)
    }

    /// Returns the port at which peers in this address range can dial this node. Peers inside the
    /// router's network do not use the port that it forwards.
    pub(crate) fn port(&self, cx: &Context, range: AddressReach) -> u16 {
        let known = self.external.announced.or(self.external.mapped);
        let (outside, outer_port) = match (known, &cx.config.announce) {
            (Some(address), _) => (AddressReach::of(address.ip()), address.port()),
            // The port of an announced host name is known before its IP address.
            (None, Some((_, port))) => (AddressReach::Internet, *port),
            (None, None) => return cx.config.port,
        };
        if range >= outside { outer_port } else { cx.config.port }
    }

    /// Resolves the address that the user wants this node to announce. A host name is resolved
    /// again at intervals, because it may use dynamic DNS.
    pub(crate) fn resolve_announced(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some((host, _)) = cx.config.announce.clone() else { return };
        if let Ok(ip) = host.parse() {
            return self.on_announced_resolved(cx, peers, &host, &Ok(vec![ip]));
        }
        cx.resolve(&host);
        let timing = &cx.config.timing;
        cx.set_timer(
            if self.external.announced.is_some() { timing.check_interval() } else { timing.dns },
            Timer::AnnouncedName,
        );
    }

    /// Handles a DNS answer. If it is for the announced name and changes its address, peers are
    /// told.
    pub(super) fn on_announced_resolved(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        name: &str,
        answer: &Result<Vec<IpAddr>, String>,
    ) {
        let Some((_, port)) = cx.config.announce.as_ref().filter(|(host, _)| host == name) else {
            return;
        };
        let found = match answer {
            Ok(ips) => ips
                .iter()
                .map(|ip| SocketAddr::new(*ip, *port))
                .filter(|address| cx.config.address_scope.takes(address))
                // Prefer IPv4, which is what routers forward ports for.
                .min_by_key(|address| (address.is_ipv6(), *address))
                .ok_or("it cannot be dialed from outside".to_owned()),
            Err(error) => Err(format!("{error}. The node keeps trying")),
        };
        let failure = found.as_ref().err().map(|error| format!("cannot announce {name}: {error}"));
        cx.report(Failure::ANNOUNCE.into(), failure);

        let Ok(address) = found else { return };
        if self.external.announced == Some(address) {
            return;
        }
        if let Some(old) = self.external.announced.replace(address) {
            self.book.remove_own(&old);
        }
        self.book.add_own(&address);

        self.announce_address(cx);
        for (_, peer) in peers.iter_mut() {
            self.announce_to(cx, peer);
        }
    }

    /// Gossips this node's announced address to a peer that sees it at another IP address. Any
    /// other peer finds that address through its dial-back check.
    pub(super) fn announce_to(&self, cx: &Context, peer: &mut Peer) {
        let Some(address) = self.external.announced else { return };
        let sees_other_ip = peer.discovery.observed_ip.is_some_and(|seen| seen != address.ip());
        if sees_other_ip && peer.range().carries(address.ip()) {
            peer.discovery.gossip.push(KnownAddress { address, node: cx.id, seen: cx.now });
        }
    }

    /// Handles a new port mapping, by which a gateway forwards an external address to this node.
    pub(crate) fn on_mapped(&mut self, cx: &mut Context, address: SocketAddr) {
        if !cx.config.address_scope.takes(&address) {
            let error = format!(
                "the gateway reports the external address {address}, which cannot be dialed from \
                 outside"
            );
            cx.fail(Failure::PORT_MAPPING, error);
            // Any address that the gateway reported before is no longer valid.
            return self.on_unmapped(cx);
        }
        cx.event(Event::Mapped { address });
        cx.failures.remove(Failure::PORT_MAPPING);
        self.set_mapping(cx, Some(address));
        self.book.add_own(&address);
    }

    /// Handles the loss of the gateway's port mapping.
    pub(crate) fn on_unmapped(&mut self, cx: &mut Context) {
        if let Some(address) = self.external.mapped {
            cx.event(Event::Unmapped { address });
            let error = || format!("no longer reachable from outside at {address}");
            cx.failures.get_or_insert_with(Failure::PORT_MAPPING.into(), error);
            self.set_mapping(cx, None);
        }
    }

    fn set_mapping(&mut self, cx: &mut Context, mapped: Option<SocketAddr>) {
        let before = self.own_address(cx);
        if let Some(old) = std::mem::replace(&mut self.external.mapped, mapped) {
            self.book.remove_own(&old);
        }
        if self.own_address(cx) != before {
            self.announce_address(cx);
        }
    }

    /// Records the IP address at which a peer sees this node, and adopts it if several peers agree.
    /// Only outbound peers count, because an attacker can open any number of inbound connections.
    pub(crate) fn on_observed_ip(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        ip: [u8; 16],
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            peer.discovery.observed_ip = Some(IpAddr::from(ip).to_canonical());
        }
        let mut votes: SmallMap<IpAddr, SmallSet<[u8; 16]>> = SmallMap::new();
        let dialed = peers.values().filter(|peer| {
            peer.direction == Direction::Outbound
                && peer.purpose.is_reported()
                && !peer.is_closing()
        });
        for peer in dialed {
            let Some(ip) = peer.discovery.observed_ip else { continue };
            // On the Internet, peers in the same network count as one.
            let voter = match cx.config.address_scope {
                AddressScope::Any => peer.id.0.as_chunks().0[0],
                AddressScope::Routable => mapped(span(peer.address.ip(), GROUP).0.ip()),
            };
            votes.get_or_default(ip).insert(voter);
        }
        let observed = &mut self.external.observed;
        let agreed = votes.into_iter().filter(|(_, voters)| voters.len() >= OWN_ADDRESS_VOTES);
        // With equal votes the current address stays.
        let best = agreed.max_by_key(|(ip, voters)| (voters.len(), Some(*ip) == *observed, *ip));
        if let Some((ip, _)) = best
            && observed.replace(ip) != Some(ip)
        {
            self.announce_address(cx);
        }
    }
}
