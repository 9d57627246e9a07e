//! Properties of IP addresses: whether they are routable, and which ones probably have the same
//! owner.

use crate::proto::AddressScope;
use crate::wire::mapped;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};

/// Prefix lengths of a network, for IPv4 and IPv6.
pub(crate) type Prefix = [u32; 2];

/// The IPv4 and IPv6 prefix lengths of a network group, as in Bitcoin Core's `netgroup`. Its
/// addresses may have the same owner.
pub(crate) const GROUP: Prefix = [16, 32];

/// The IPv4 and IPv6 prefix lengths of a subnet, which is what one customer of a provider has.
pub(crate) const SUBNET: Prefix = [24, 48];

/// The IPv4 and IPv6 prefix lengths of a single host, which chooses the last 64 bits of an IPv6
/// address freely (RFC 4291, section 2.5.4).
const HOST: Prefix = [32, 64];

/// The scope of an IP address: this machine, a private network, or the Internet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AddressReach {
    Machine,
    PrivateNetwork,
    Internet,
}

impl AddressReach {
    pub(crate) fn of(ip: IpAddr) -> Self {
        match ip.to_canonical() {
            ip if ip.is_loopback() => Self::Machine,
            ip if is_local(ip) => Self::PrivateNetwork,
            _ => Self::Internet,
        }
    }

    /// Returns whether `ip` may be shared over a connection of this scope. An address of a narrower
    /// scope would mean nothing at the other end.
    pub(crate) fn carries(self, ip: IpAddr) -> bool {
        Self::of(ip) >= self
    }
}

impl AddressScope {
    /// Returns whether an address can be dialed and is in scope.
    pub(crate) fn takes(self, address: &SocketAddr) -> bool {
        is_dialable(canonical(*address)) && (self == Self::Any || is_routable(address.ip()))
    }
}

/// Normalizes a socket address. IPv4 mapped into IPv6 becomes IPv4. The flow label is removed, and
/// so is the scope id, except for link-local addresses: without their interface, they can't be
/// dialed.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    match address {
        SocketAddr::V6(v6) if v6.ip().is_unicast_link_local() => {
            SocketAddrV6::new(*v6.ip(), v6.port(), 0, v6.scope_id()).into()
        }
        _ => SocketAddr::new(address.ip().to_canonical(), address.port()),
    }
}

/// Returns the first address of the network group (/16 or /32) of `ip`, or `None` for loopback,
/// private and link-local addresses, where groups don't indicate the owner.
pub(crate) fn group(ip: IpAddr) -> Option<IpAddr> {
    (!is_local(ip)).then(|| span(ip, GROUP).0.ip())
}

/// Returns the first address of the subnet (/24 or /48) of `ip`, or `None` for loopback, private
/// and link-local addresses.
pub(crate) fn subnet(ip: IpAddr) -> Option<IpAddr> {
    (!is_local(ip)).then(|| span(ip, SUBNET).0.ip())
}

/// Returns the first and the last socket address in the network of `ip` with the given prefix
/// length.
pub(crate) fn span(ip: IpAddr, [v4, v6]: Prefix) -> (SocketAddr, SocketAddr) {
    let length = if ip.to_canonical().is_ipv4() { 96 + v4 } else { v6 };
    let bits = u128::from_be_bytes(mapped(ip));
    let rest = u128::MAX.checked_shr(length).unwrap_or(0);
    let address = |bits, port| canonical((Ipv6Addr::from_bits(bits), port).into());
    (address(bits & !rest, 0), address(bits | rest, u16::MAX))
}

/// Returns the address that stands for the host at `ip` in connection limits and bans.
///
/// IPv4 mapped into IPv6 becomes IPv4. An IPv6 address becomes the first one of its /64, because
/// one host can use all of them. Loopback, link-local and unique local IPv6 addresses stay as they
/// are, because many hosts may share a /64.
pub(crate) fn host(ip: IpAddr) -> IpAddr {
    if is_local(ip) { ip.to_canonical() } else { span(ip, HOST).0.ip() }
}

/// Formats the result of `host` as text: a prefix such as `2001:db8:1:2::/64`, or a plain
/// address.
pub fn host_name(ip: IpAddr) -> String {
    match host(ip) {
        IpAddr::V6(v6) if !is_local(ip) => format!("{v6}/{}", HOST[1]),
        other => other.to_string(),
    }
}

/// Returns whether an address can be dialed at all.
pub(crate) fn is_dialable(address: SocketAddr) -> bool {
    let ip = address.ip();
    let broadcast = matches!(ip, IpAddr::V4(v4) if v4.is_broadcast());
    let without_interface = match address {
        SocketAddr::V4(_) => false,
        SocketAddr::V6(v6) => v6.ip().is_unicast_link_local() && v6.scope_id() == 0,
    };
    address.port() != 0
        && !ip.is_unspecified()
        && !ip.is_multicast()
        && !broadcast
        && !without_interface
}

/// Returns whether a router may have given the address to a machine behind it. That excludes
/// loopback and link-local addresses.
pub(crate) fn is_private(ip: IpAddr) -> bool {
    let is_link_local = match ip.to_canonical() {
        IpAddr::V4(v4) => v4.is_link_local(),
        IpAddr::V6(v6) => v6.is_unicast_link_local(),
    };
    AddressReach::of(ip) == AddressReach::PrivateNetwork && !is_link_local
}

/// Returns whether a socket that listens on `listen` accepts connections of the address family of
/// `ip`. On `::` it accepts both.
pub(crate) fn accepts_family(listen: IpAddr, ip: IpAddr) -> bool {
    listen == Ipv6Addr::UNSPECIFIED
        || listen.to_canonical().is_ipv4() == ip.to_canonical().is_ipv4()
}

fn is_local(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        // The last block is shared by a carrier's customers (RFC 6598).
        IpAddr::V4(v4) => {
            v4.is_loopback()
                || v4.is_private()
                || v4.is_link_local()
                || matches!(v4.octets(), [100, 64..=127, ..])
        }
        IpAddr::V6(v6) => v6.is_loopback() || v6.is_unique_local() || v6.is_unicast_link_local(),
    }
}

/// Returns whether the Internet routes an address, according to IANA's registries of
/// special-purpose addresses (RFC 6890 and its updates).
pub(crate) fn is_routable(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(v4) => is_routable_v4(v4),
        IpAddr::V6(v6) => is_routable_v6(v6),
    }
}

fn is_routable_v4(ip: Ipv4Addr) -> bool {
    let special = match ip.octets() {
        // This network; multicast, reserved and broadcast.
        [0 | 224..=255, ..] => true,
        // Protocol assignments; previous anycast relays of 6to4.
        [192, 0, 0, _] | [192, 88, 99, _] => true,
        // Benchmarks.
        [198, 18..=19, ..] => true,
        _ => false,
    };
    !(special || is_local(ip.into()) || ip.is_documentation())
}

fn is_routable_v6(ip: Ipv6Addr) -> bool {
    match ip.segments() {
        // Protocol assignments: Teredo, benchmarks, ORCHID and more.
        [0x2001, 0..=0x01ff, ..] => false,
        // Documentation.
        [0x2001, 0x0db8, ..] | [0x3fff, 0..=0x0fff, ..] => false,
        // 6to4, which contains any IPv4 address.
        [0x2002, ..] => false,
        // Global unicast: the only block that IANA has assigned.
        [first, ..] => first & 0xe000 == 0x2000,
    }
}

#[cfg(test)]
mod tests {
    //! Routable addresses and network groups.

    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn ipv6_host_is_a_64_except_in_private_networks() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        for (address, counts_as, name) in [
            ("203.0.113.1", "203.0.113.1", "203.0.113.1"),
            ("::ffff:203.0.113.1", "203.0.113.1", "203.0.113.1"),
            ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::", "2001:db8:1:2::/64"),
            ("2001:db8:1:2:ffff:ffff:ffff:ffff", "2001:db8:1:2::", "2001:db8:1:2::/64"),
            ("2001:db8:1:3::1", "2001:db8:1:3::", "2001:db8:1:3::/64"),
            ("::1", "::1", "::1"),
            ("fd00:1:2:3::4", "fd00:1:2:3::4", "fd00:1:2:3::4"),
            ("fe80::7", "fe80::7", "fe80::7"),
        ] {
            assert_eq!(
                (host(ip(address)), host_name(ip(address)).as_str()),
                (ip(counts_as), name),
                "{address}"
            );
            assert_eq!(host(host(ip(address))), host(ip(address)));
        }
    }

    #[test]
    fn special_purpose_addresses_are_not_routable() {
        let refused = [
            "0.0.0.0",
            "0.1.2.3",
            "10.0.0.1",
            "10.255.255.255",
            "100.64.0.1",
            "100.127.255.255",
            "127.0.0.1",
            "127.9.9.9",
            "169.254.1.1",
            "172.16.0.1",
            "172.31.255.255",
            "192.0.0.8",
            "192.0.2.1",
            "192.88.99.1",
            "192.168.1.1",
            "198.18.0.1",
            "198.19.255.255",
            "198.51.100.7",
            "203.0.113.200",
            "224.0.0.1",
            "239.1.1.1",
            "240.0.0.1",
            "255.255.255.255",
            "::",
            "::1",
            "::ffff:10.0.0.1",
            "::ffff:127.0.0.1",
            "64:ff9b::1.2.3.4",
            "100::1",
            "2001::1",
            "2001:2::1",
            "2001:20::1",
            "2001:1ff::1",
            "2001:db8::1",
            "2002:102:304::1",
            "3fff:fff::1",
            "4000::1",
            "5f00::1",
            "fc00::1",
            "fd12:3456::1",
            "fe80::1",
            "ff02::1",
        ];
        for text in refused {
            assert!(!is_routable(ip(text)), "{text}");
        }
        let taken = [
            "1.1.1.1",
            "8.8.8.8",
            "9.255.255.255",
            "11.0.0.0",
            "100.63.255.255",
            "100.128.0.0",
            "172.15.0.1",
            "172.32.0.1",
            "192.0.1.1",
            "192.169.0.1",
            "198.17.0.1",
            "198.20.0.1",
            "223.255.255.255",
            "::ffff:8.8.8.8",
            "2001:200::1",
            "2001:4860:4860::8888",
            "2003::1",
            "2400:cb00::1",
            "2a00:1450::1",
            "3fff:1000::1",
        ];
        for text in taken {
            assert!(is_routable(ip(text)), "{text}");
        }
    }

    #[test]
    fn private_addresses_have_no_group() {
        assert_eq!(group(ip("8.8.4.4")), group(ip("8.8.200.1")));
        assert_ne!(group(ip("8.8.4.4")), group(ip("8.9.4.4")));
        assert_eq!(group(ip("::ffff:8.8.4.4")), group(ip("8.8.4.4")));
        assert_eq!(group(ip("2a00:1450:1::1")), group(ip("2a00:1450:ffff::9")));
        assert_ne!(subnet(ip("2a00:1450:1::1")), subnet(ip("2a00:1450:2::1")));
        assert_eq!(subnet(ip("8.8.4.4")), subnet(ip("8.8.4.200")));
        for local in [
            "127.0.0.1",
            "10.0.0.1",
            "192.168.7.7",
            "169.254.0.9",
            "::1",
            "fd00::1",
            "fe80::2",
            "::ffff:10.1.2.3",
        ] {
            assert_eq!((group(ip(local)), subnet(ip(local))), (None, None), "{local}");
        }
    }

    #[test]
    fn mapped_address_has_one_canonical_form() {
        let one = canonical("[::ffff:1.2.3.4]:80".parse().unwrap());
        assert_eq!(one, "1.2.3.4:80".parse().unwrap());
        assert_eq!(
            canonical("[2001:db8::1%3]:80".parse().unwrap()),
            "[2001:db8::1]:80".parse().unwrap()
        );
        let link_local = "[fe80::1%3]:80".parse().unwrap();
        assert_eq!(canonical(link_local), link_local, "it cannot be dialed without its interface");
        for never in [
            "1.2.3.4:0",
            "0.0.0.0:80",
            "224.0.0.1:80",
            "255.255.255.255:80",
            "[::]:80",
            "[ff02::1]:80",
        ] {
            assert!(!is_dialable(never.parse().unwrap()), "{never}");
        }
    }
}
