//! Opens the sockets of servers. `::` stands for all addresses on every system: IPv4 too, and only that where there is no IPv6.

use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, UdpSocket};

/// Connections that wait to be accepted. Systems lower it to their own limit.
const BACKLOG: i32 = 1_024;

/// Listens for TCP connections, without blocking.
///
/// # Errors
/// Those of the system, as for a port that is in use.
pub fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = match bind(address, Type::STREAM) {
        Err(error) if is_without_ipv6(&address, &error) => bind((Ipv4Addr::UNSPECIFIED, address.port()).into(), Type::STREAM),
        result => result,
    }?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

pub(super) fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    bind(address, Type::DGRAM).map(UdpSocket::from)
}

/// The IP address from which the system sends to `address`. It is the same for all transports, and no packet is sent to find it.
pub(super) fn source_for(address: SocketAddr) -> io::Result<IpAddr> {
    let socket = UdpSocket::bind((super::shared_port::any_source(address), 0))?;
    socket.connect(address)?;
    Ok(socket.local_addr()?.ip())
}

fn bind(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, None)?;
    if address.ip() == Ipv6Addr::UNSPECIFIED {
        // Windows, and Linux with `net.ipv6.bindv6only`, have another default. A system that refuses it still has IPv6.
        let _ = socket.set_only_v6(false);
    }
    // A server can start again while its old connections wait for their end. On Windows the option would let others take the port.
    socket.set_reuse_address(cfg!(unix) && kind == Type::STREAM)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

/// Whether listening on `::` failed because the system has no IPv6.
pub fn is_without_ipv6(address: &SocketAddr, error: &io::Error) -> bool {
    let is_taken = matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied);
    address.ip() == Ipv6Addr::UNSPECIFIED && !is_taken
}
