//! Opens the sockets of servers. `::` stands for all addresses on every system: IPv4 too, and only
//! that where there is no IPv6.

use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, UdpSocket};

/// The listen backlog: how many connections may wait to be accepted. Systems lower it to their own
/// limit.
const BACKLOG: i32 = 1_024;

/// Binds a non-blocking TCP listener to an address.
///
/// # Errors
/// Returns the system's error, for example for a port that is in use.
pub fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    if !cfg!(target_os = "linux") {
        check_overlap(address, &|other| bind(other, Type::STREAM).map(drop))?;
    }

    let socket = match bind(address, Type::STREAM) {
        Err(error) if is_without_ipv6(&address, &error) => {
            bind((Ipv4Addr::UNSPECIFIED, address.port()).into(), Type::STREAM)
        }
        result => result,
    }?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Fails if another program has the port on an address that overlaps with this one.
///
/// Linux refuses such a port by itself. macOS and Windows refuse only the very same address, so a
/// node on `127.0.0.1` would take the local connections of a server on `0.0.0.0`, or the other way
/// round. Binding that other address for a moment finds the server.
fn check_overlap(
    address: SocketAddr,
    try_bind: &dyn Fn(SocketAddr) -> io::Result<()>,
) -> io::Result<()> {
    if address.port() == 0 {
        return Ok(());
    }

    let overlapping: &[IpAddr] = match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => &[IpAddr::V4(Ipv4Addr::LOCALHOST)],
        IpAddr::V4(_) => &[IpAddr::V4(Ipv4Addr::UNSPECIFIED)],
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => &[
            IpAddr::V6(Ipv6Addr::LOCALHOST),
            IpAddr::V4(Ipv4Addr::LOCALHOST),
            IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        ],
        IpAddr::V6(_) => &[IpAddr::V6(Ipv6Addr::UNSPECIFIED)],
    };
    for &ip in overlapping {
        match try_bind(SocketAddr::new(ip, address.port())) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            // Any other error concerns only the probed address, as on a system without IPv6.
            _ => {}
        }
    }
    Ok(())
}

pub(super) fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    bind(address, Type::DGRAM).map(UdpSocket::from)
}

fn bind(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, None)?;
    if address.ip() == Ipv6Addr::UNSPECIFIED {
        // Accept IPv4 too, which isn't the default on Windows, or on Linux with
        // `net.ipv6.bindv6only`. If the system refuses, the socket still has IPv6.
        let _ = socket.set_only_v6(false);
    }
    // Reusing the address lets a server start again while its old connections wait for their end.
    // It is off on Windows, where it would let others take the port.
    socket.set_reuse_address(cfg!(unix) && kind == Type::STREAM)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

/// Whether listening on `::` failed because the system has no IPv6.
pub(crate) fn is_without_ipv6(address: &SocketAddr, error: &io::Error) -> bool {
    let is_taken =
        matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied);
    address.ip() == Ipv6Addr::UNSPECIFIED && !is_taken
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a port is found to be taken on a system that refuses only the very same address, and
    /// has no IPv6 loopback.
    fn is_noticed(held: &str, wanted: &str) -> bool {
        let held: SocketAddr = held.parse().unwrap();
        let try_bind = |address: SocketAddr| match address {
            _ if address == held => Err(io::ErrorKind::AddrInUse.into()),
            _ if address.ip() == Ipv6Addr::LOCALHOST => Err(io::ErrorKind::AddrNotAvailable.into()),
            _ => Ok(()),
        };
        check_overlap(wanted.parse().unwrap(), &try_bind).is_err()
    }

    #[test]
    fn port_is_taken_if_the_addresses_overlap() {
        for (held, wanted, overlaps) in [
            ("0.0.0.0:8080", "127.0.0.1:8080", true),
            ("0.0.0.0:8080", "10.0.0.1:8080", true),
            ("0.0.0.0:8080", "[::]:8080", true),
            ("127.0.0.1:8080", "0.0.0.0:8080", true),
            ("127.0.0.1:8080", "[::]:8080", true),
            ("[::]:8080", "[::1]:8080", true),
            ("10.0.0.1:8080", "127.0.0.1:8080", false),
            ("0.0.0.0:8081", "127.0.0.1:8080", false),
            ("0.0.0.0:8081", "[::]:8080", false),
            ("0.0.0.0:0", "127.0.0.1:0", false),
        ] {
            assert_eq!(is_noticed(held, wanted), overlaps, "{wanted} beside {held}");
        }
    }

    #[test]
    fn this_system_refuses_loopback_beside_a_server_on_all_addresses() {
        let server = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).unwrap();
        let error = bind_tcp((Ipv4Addr::LOCALHOST, server.local_addr().unwrap().port()).into())
            .unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }
}
