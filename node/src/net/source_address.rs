//! The IP address that a dial comes from.
//!
//! Peers take the source of a connection for the address at which they can dial the node. So a node
//! that listens on one address dials from it wherever the route leads through that address's
//! network. On other networks, the answers wouldn't find their way back.
//!
//! A *floating* address, as clouds and keepalived hand out, has no network of its own, so it counts
//! for all those of its interface.

use if_addrs::IfAddr;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

/// Returns the IP address on which the node listens, if that is a specific one and a dial of
/// `address` should come from it.
pub(super) fn own_source(listening: Option<SocketAddr>, address: SocketAddr) -> Option<IpAddr> {
    let own = listening?.ip();
    let is_link_local = matches!(own, IpAddr::V6(own) if own.is_unicast_link_local());
    let is_same_kind =
        own.is_ipv4() == address.is_ipv4() && own.is_loopback() == address.ip().is_loopback();
    if !is_same_kind || is_link_local || own == any_source(address) {
        return None;
    }

    (own.is_loopback() || is_on_route(own, address)).then_some(own)
}

/// Returns the wildcard or loopback address to bind to, so that the system chooses the route to
/// `address`.
pub(super) fn any_source(address: SocketAddr) -> IpAddr {
    match (address.is_ipv4(), address.ip().is_loopback()) {
        (true, true) => Ipv4Addr::LOCALHOST.into(),
        (true, false) => Ipv4Addr::UNSPECIFIED.into(),
        (false, true) => Ipv6Addr::LOCALHOST.into(),
        (false, false) => Ipv6Addr::UNSPECIFIED.into(),
    }
}

/// The IP address from which the system sends to `address`. It is the same for all transports, and
/// no packet is sent to find it.
pub(super) fn system_source(address: SocketAddr) -> io::Result<IpAddr> {
    let socket = UdpSocket::bind((any_source(address), 0))?;
    socket.connect(address)?;
    Ok(socket.local_addr()?.ip())
}

fn is_on_route(own: IpAddr, address: SocketAddr) -> bool {
    // If the system finds no route, try `own` anyway: with policy routing, there may be a route
    // from `own` and from nowhere else.
    let Ok(chosen) = system_source(address) else { return true };
    let stays_on_machine = chosen == address.ip();
    if chosen == own || stays_on_machine {
        return true;
    }

    // The system always chooses the same one of several addresses on a network, so check whether
    // `own` is on the network of the chosen one.
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let Some(route) = interfaces.iter().find(|interface| interface.ip() == chosen) else {
        return false;
    };

    // A labeled address has its own name, but shares the index of its interface.
    let mut beside_route = interfaces.iter().filter(|interface| interface.index == route.index);
    contains(&route.addr, own)
        || beside_route.any(|interface| interface.ip() == own && is_floating(&interface.addr))
}

fn is_floating(address: &IfAddr) -> bool {
    match address {
        IfAddr::V4(address) => address.prefixlen == 32,
        IfAddr::V6(address) => address.prefixlen == 128,
    }
}

fn contains(network: &IfAddr, ip: IpAddr) -> bool {
    match (network, ip) {
        (IfAddr::V4(network), IpAddr::V4(ip)) => {
            ip & network.netmask == network.ip & network.netmask
        }
        (IfAddr::V6(network), IpAddr::V6(ip)) => {
            ip & network.netmask == network.ip & network.netmask
        }
        _ => false,
    }
}

/// `tests/system/two_networks.sh` has the cases that depend on routes.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dial_comes_from_the_listening_address_only_if_that_is_of_the_same_kind() {
        for (listening, dialed, is_source) in [
            ("127.0.0.2:80", "127.0.0.3:80", true),
            ("0.0.0.0:80", "198.51.100.1:80", false),
            ("[::]:80", "127.0.0.1:80", false),
            ("127.0.0.1:80", "198.51.100.1:80", false),
            ("192.0.2.1:80", "127.0.0.1:80", false),
            ("192.0.2.1:80", "[2001:db8::1]:80", false),
            ("[fe80::1]:80", "[2001:db8::1]:80", false),
        ] {
            let listening: SocketAddr = listening.parse().unwrap();
            let expected = is_source.then(|| listening.ip());
            assert_eq!(
                own_source(Some(listening), dialed.parse().unwrap()),
                expected,
                "{listening} to {dialed}"
            );
        }
    }
}
