//! Where other machines on the local network can reach this one.
//!
//! The route to the Internet doesn't tell, because it may lead through a VPN, or be missing. So the
//! interfaces are compared.

use crate::timer;
use if_addrs::{IfAddr, Interface};
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::time::Duration;
use tokio::time::{Instant, Interval};

/// How often the interfaces are listed, to notice that the machine has joined or left a network.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// An IP address and port that only the default route leads to, because the address is reserved for
/// documentation.
const ON_THE_INTERNET: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 0, 2, 1), 9);

/// The name prefixes of VPN interfaces, in lower case. Some of them imitate Ethernet.
const TUNNEL_NAMES: [&str; 11] = [
    "tun",
    "tap",
    "utun",
    "wg",
    "zt",
    "feth",
    "ham",
    "tailscale",
    "zerotier",
    "openvpn",
    "wireguard",
];
/// The MAC address prefixes of the VPN adapters of Cisco, GlobalProtect, Fortinet and OpenVPN.
/// Windows names them like any other adapter.
const TUNNEL_MACS: [&[u8]; 4] =
    [&[0x00, 0x05, 0x9a], &[0x02, 0x50, 0x41], &[0x00, 0x09, 0x0f], &[0x00, 0xff]];

/// The name prefixes of the interfaces for containers and virtual machines, in lower case.
const GUEST_NAMES: [&str; 15] = [
    "docker",
    "br-",
    "podman",
    "cni",
    "flannel",
    "lxc",
    "lxd",
    "incus",
    "virbr",
    "vboxnet",
    "virtualbox",
    "vmnet",
    "vmware",
    "bridge1",
    "vethernet",
];
/// The MAC address prefix of VirtualBox's host-only adapter.
const VIRTUALBOX_MAC: [u8; 3] = [0x0a, 0x00, 0x27];

/// Returns the address of this machine in its local network; `None` if it has none.
fn own_address() -> Option<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    choose(&interfaces, default_route_source())
}

/// Knows this machine's address in its local network, and notices when that changes.
pub(crate) struct AddressWatcher {
    current: Option<IpAddr>,
    timer: Interval,
}

impl AddressWatcher {
    pub(crate) fn new() -> Self {
        Self {
            current: own_address(),
            timer: timer::every(CHECK_INTERVAL, Instant::now() + CHECK_INTERVAL),
        }
    }

    pub(crate) const fn current(&self) -> Option<IpAddr> {
        self.current
    }

    /// Waits until this machine's address changes. It is cancel safe.
    pub(crate) async fn changed(&mut self) {
        let before = self.current;
        while self.current == before {
            self.timer.tick().await;
            self.current = own_address();
        }
    }
}

/// Returns the address from which this machine reaches the Internet.
fn default_route_source() -> Option<IpAddr> {
    // Connecting a UDP socket sends nothing, but determines the interface.
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect(ON_THE_INTERNET).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// A sort key for how likely it is that another machine on the local network can dial an address.
/// An earlier field outweighs all later ones.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_no_tunnel: bool,
    has_subnet: bool,
    /// Whether the address is not link-local. A machine gives itself a link-local address when no
    /// router answers.
    is_assigned: bool,
    /// Whether the address is outside 100.64.0.0/10. Tailscale uses that shared range, but so do
    /// some campus networks.
    is_outside_shared_range: bool,
    has_default_route: bool,
    is_private: bool,
}

/// Returns the interface address that other machines can most likely dial, and the first of equally
/// good ones. `routed` is the source address of the default route.
fn choose(interfaces: &[Interface], routed: Option<IpAddr>) -> Option<IpAddr> {
    // Reverse the list, because `max_by` returns the last of equal items.
    let ranked = interfaces
        .iter()
        .rev()
        .filter_map(|interface| Some((rank(interface, routed)?, interface.ip())));
    ranked.max_by(|one, other| one.0.cmp(&other.0)).map(|(_, address)| address)
}

/// Ranks an interface's address, or returns `None` if other machines on the local network can't use
/// it.
fn rank(interface: &Interface, routed: Option<IpAddr>) -> Option<Rank> {
    let IfAddr::V4(address) = &interface.addr else { return None };
    if address.is_loopback() || !interface.is_oper_up() {
        return None;
    }

    // Skip tunnels and bridges for guests, unless they have the default route. Then a bridge is
    // part of the real network, and a tunnel is the last resort.
    let has_default_route = routed == Some(interface.ip());
    let is_tunnel = is_tunnel(interface);
    if !has_default_route && (is_tunnel || is_for_guests(interface)) {
        return None;
    }

    Some(Rank {
        is_no_tunnel: !is_tunnel,
        has_subnet: address.netmask != Ipv4Addr::BROADCAST,
        is_assigned: !address.is_link_local(),
        is_outside_shared_range: !matches!(address.ip.octets(), [100, 64..=127, ..]),
        has_default_route,
        is_private: address.ip.is_private(),
    })
}

fn is_tunnel(interface: &Interface) -> bool {
    let Some(mac) = interface.mac_addr else { return true };
    let has_tunnel_mac = TUNNEL_MACS.iter().any(|start| mac.0.starts_with(start));
    interface.is_p2p || has_tunnel_mac || is_named(interface, &TUNNEL_NAMES)
}

/// Returns whether an interface leads to this machine's own containers or virtual machines.
fn is_for_guests(interface: &Interface) -> bool {
    let is_virtualbox = interface.mac_addr.is_some_and(|mac| mac.0.starts_with(&VIRTUALBOX_MAC));
    is_virtualbox || is_named(interface, &GUEST_NAMES)
}

fn is_named(interface: &Interface, starts: &[&str]) -> bool {
    let name = interface.name.to_lowercase();
    starts.iter().any(|start| name.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;
    use if_addrs::{IfOperStatus, Ifv4Addr, MacAddr};

    const WIFI: &str = "192.168.1.20/24";

    /// A running interface that looks like Ethernet.
    fn interface(name: &str, network: &str) -> Interface {
        let (ip, prefix) = network.split_once('/').unwrap();
        let prefixlen: u8 = prefix.parse().unwrap();
        let netmask = Ipv4Addr::from(u32::MAX << (32 - prefixlen));
        Interface {
            name: name.to_owned(),
            addr: IfAddr::V4(Ifv4Addr {
                ip: ip.parse().unwrap(),
                netmask,
                prefixlen,
                broadcast: None,
            }),
            index: None,
            oper_status: IfOperStatus::Up,
            is_p2p: false,
            mac_addr: Some(MacAddr([0x3c, 0x22, 0xfb, 1, 2, 3])),
            #[cfg(windows)]
            adapter_name: String::new(),
        }
    }

    #[test]
    fn local_network_beats_a_vpn_that_has_the_default_route() {
        let vpns = [
            Interface { is_p2p: true, ..interface("work", "10.8.0.2/24") },
            Interface { mac_addr: None, ..interface("Mullvad", "10.64.7.3/16") },
            Interface {
                mac_addr: Some(MacAddr([0x00, 0x05, 0x9a, 0x3c, 0x7a, 0])),
                ..interface("Ethernet 2", "10.9.0.2/20")
            },
            interface("tap0", "10.8.0.2/24"),
            interface("Ethernet 3", "10.8.0.2/32"),
            interface("mesh", "100.101.102.103/10"),
        ];
        let wifi = interface("en0", WIFI);
        for vpn in vpns {
            assert_eq!(
                choose(&[vpn.clone(), wifi.clone()], Some(vpn.ip())),
                Some(wifi.ip()),
                "{}",
                vpn.name
            );
        }
    }

    #[test]
    fn machine_without_a_network_has_no_address() {
        let mut interfaces = vec![
            interface("lo", "127.0.0.1/8"),
            interface("docker0", "172.17.0.1/16"),
            interface("virbr0", "192.168.122.1/24"),
            interface("bridge100", "192.168.64.1/24"),
            interface("vEthernet (WSL)", "172.20.0.1/20"),
            interface("tailscale0", "100.101.102.103/32"),
            Interface { oper_status: IfOperStatus::Down, ..interface("eth0", "10.0.0.2/24") },
        ];
        assert_eq!(choose(&interfaces, None), None);

        let wifi = interface("wlan0", WIFI);
        interfaces.push(wifi.clone());
        assert_eq!(choose(&interfaces, None), Some(wifi.ip()));
    }

    #[test]
    fn default_route_decides_between_real_networks() {
        for name in ["eth0", "br-lan", "vEthernet (External)"] {
            let routed = interface(name, "10.0.0.2/24");
            assert_eq!(
                choose(&[interface("wlan0", WIFI), routed.clone()], Some(routed.ip())),
                Some(routed.ip()),
                "{name}"
            );
        }
    }

    #[test]
    fn unusual_network_is_better_than_none() {
        let cable = interface("en5", "169.254.3.4/16");
        let campus = interface("wlan0", "100.70.1.2/16");
        assert_eq!(choose(std::slice::from_ref(&cable), None), Some(cable.ip()));
        assert_eq!(choose(&[cable, campus.clone()], None), Some(campus.ip()));
    }
}
