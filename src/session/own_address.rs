//! Where other machines can reach this one.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};

/// The address of this machine in its network; `None` if it has none.
pub(crate) fn own_address() -> Option<IpAddr> {
    // Without a route to the Internet, an address in any network that this machine is connected to.
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let networks = routes.lines().filter_map(|line| u32::from_str_radix(line.split_whitespace().nth(1)?, 16).ok());
    let others = networks.map(|network| {
        let [a, b, c, d] = network.to_ne_bytes();
        Ipv4Addr::new(a, b, c, d | 1)
    });
    // Connecting a UDP socket sends nothing, but determines the interface.
    let address_toward = |other: Ipv4Addr| {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
        socket.connect((other, 9)).ok()?;
        Some(socket.local_addr().ok()?.ip())
    };
    std::iter::once(Ipv4Addr::new(192, 0, 2, 1)).chain(others).find_map(address_toward)
}
