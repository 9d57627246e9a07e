//! Dials from the address and the port on which the node listens.

use super::source_address::{any_source, own_source};
use std::io;
use std::net::{IpAddr, SocketAddr};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// Lets outgoing dials use a listener's port, by setting `SO_REUSEPORT`.
///
/// The option is set only after the listener is bound, and no other listener sets it before
/// binding. So a second node still fails to bind a port that is taken, rather than getting half of
/// the first node's connections.
#[cfg_attr(not(unix), expect(unused_variables, reason = "nodes do not punch there"))]
pub(super) fn share(listener: &TcpListener) {
    // A failure is ignored, because dials then use other ports.
    #[cfg(unix)]
    let _ = socket2::SockRef::from(listener).set_reuse_port(true);
}

/// Connects to `address` from the port of `listening`. Returns `None` if the system does not allow
/// that, or if these two ports are connected already.
pub(super) async fn connect(
    listening: SocketAddr,
    address: SocketAddr,
) -> Option<io::Result<TcpStream>> {
    let result = bind(listening, address).ok()?.connect(address).await;
    let is_taken = |error: &io::Error| {
        matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::AddrNotAvailable)
    };
    (!result.as_ref().is_err_and(is_taken)).then_some(result)
}

fn bind(listening: SocketAddr, address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = socket_for(address)?;
    socket.set_reuseaddr(true)?;
    #[cfg(unix)]
    socket.set_reuseport(true)?;
    let source = own_source(Some(listening), address).unwrap_or_else(|| any_source(address));
    socket.bind(SocketAddr::new(source, listening.port()))?;
    Ok(socket)
}

/// Connects from any port of an IP address.
pub(super) async fn connect_from(source: IpAddr, address: SocketAddr) -> io::Result<TcpStream> {
    let socket = socket_for(address)?;
    socket.bind(SocketAddr::new(source, 0))?;
    socket.connect(address).await
}

fn socket_for(address: SocketAddr) -> io::Result<TcpSocket> {
    if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::net::{StartError, listener};
    use std::net::Ipv4Addr;

    #[tokio::test]
    async fn dials_share_the_port_and_a_second_listener_does_not() {
        let (own, listening) = listener::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let (other, address) = listener::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        assert!(connect(listening, address).await.is_none(), "the port is not shared yet");

        share(&own);
        let _stream = connect(listening, address).await.unwrap().unwrap();
        assert_eq!(other.accept().await.unwrap().1, listening);
        assert!(connect(listening, address).await.is_none(), "these ports are connected already");
        let second = listener::bind(listening);
        assert!(matches!(
            second,
            Err(StartError::Listen { source, .. }) if source.kind() == io::ErrorKind::AddrInUse
        ));
    }
}
