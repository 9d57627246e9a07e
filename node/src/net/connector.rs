//! The sockets of a node: those of TCP, and with the transport QUIC also those of UDP.
//!
//! A node with QUIC still listens on TCP, only to tell a dialer with another transport what is
//! wrong.

use super::limits::QUIC_PORT_TRIES;
use super::listener::{self, Source};
use super::secure::{
    ConnectionRefusal, Credentials, SecureError, Secured, Transport, secure_until,
};
use super::source_address::{own_source, system_source};
use super::stream::Stream;
use super::{StartError, shared_port, sockets};
use crate::chain::KeyPair;
use crate::proto::{Direction, NatTraversal};
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};

/// Makes and secures the connections of a node.
pub(super) struct Connector {
    pub credentials: Credentials,
    /// The address on which the node listens, if it does.
    listening: Option<SocketAddr>,
    /// The origins of the web pages that are additionally allowed to connect over WebSocket.
    origins: Vec<String>,
    #[cfg(feature = "quic")]
    pub quic: Option<super::quic::Endpoints>,
}

/// The sockets of a node's listening port, which is bound before the node has loaded its keys.
pub(super) struct Listener {
    pub address: SocketAddr,
    tcp: TcpListener,
    #[cfg_attr(not(feature = "quic"), expect(dead_code, reason = "the node does not start"))]
    udp: Option<UdpSocket>,
}

/// An inbound TCP or QUIC connection before its handshake.
pub(super) enum Incoming {
    Tcp(TcpStream),
    #[cfg(feature = "quic")]
    Quic(Box<quinn::Incoming>),
}

impl Listener {
    /// Binds the listening port for TCP, and with QUIC for UDP too.
    pub(super) fn bind(
        wanted: SocketAddr,
        transport: Transport,
        traversal: NatTraversal,
    ) -> Result<Self, StartError> {
        let mut tries_left = if wanted.port() == 0 { QUIC_PORT_TRIES } else { 1 };
        loop {
            let (tcp, address) = listener::bind(wanted)?;
            if traversal == NatTraversal::Punching {
                shared_port::share(&tcp);
            }
            tries_left -= 1;
            match (transport == Transport::Quic).then(|| sockets::bind_udp(address)).transpose() {
                Ok(udp) => return Ok(Self { address, tcp, udp }),
                Err(source) if tries_left == 0 => {
                    return Err(StartError::Listen { address, source });
                }
                Err(_) => {}
            }
        }
    }
}

/// A listening port that is ready to accept connections.
pub(super) struct Acceptor {
    pub address: SocketAddr,
    tcp: TcpListener,
    #[cfg(feature = "quic")]
    quic: Option<quinn::Endpoint>,
}

impl Connector {
    /// Creates the node's transport from its credentials. `pong` is the node's pong timeout, which
    /// QUIC needs.
    #[cfg_attr(not(feature = "quic"), expect(unused_variables, reason = "for QUIC"))]
    pub(super) fn new(
        credentials: Credentials,
        listening: Option<SocketAddr>,
        origins: Vec<String>,
        pong: Duration,
    ) -> Result<Self, SecureError> {
        Ok(Self {
            #[cfg(feature = "quic")]
            quic: if let Credentials::Quic(identity) = &credentials {
                Some(super::quic::Endpoints::new(identity, pong)?)
            } else {
                None
            },
            credentials,
            listening,
            origins,
        })
    }

    #[cfg_attr(not(feature = "quic"), expect(unused_variables, reason = "for QUIC"))]
    pub(super) fn listen(
        &self,
        listener: Listener,
        keys: &KeyPair,
    ) -> Result<Acceptor, StartError> {
        let address = listener.address;
        Ok(Acceptor {
            address,
            tcp: listener.tcp,
            #[cfg(feature = "quic")]
            quic: (self
                .quic
                .as_ref()
                .zip(listener.udp)
                .map(|(endpoints, udp)| endpoints.listen(udp, keys))
                .transpose())
            .map_err(|source| StartError::Listen { address, source })?,
        })
    }

    /// Makes a TCP connection: from any port, or as
    /// [`Output::DialFromPort`](crate::proto::Output::DialFromPort) says.
    pub(super) async fn connect(
        &self,
        address: SocketAddr,
        from_port: Option<Direction>,
    ) -> io::Result<TcpStream> {
        let from_listening_port = match self.listening {
            Some(listening) if from_port.is_some() => {
                shared_port::connect(listening, address).await
            }
            _ => None,
        };
        let stream = match from_listening_port {
            Some(result) => result?,
            // The responder's dial in hole punching is of no use from another port.
            None if from_port == Some(Direction::Inbound) => {
                return Err(io::ErrorKind::AddrInUse.into());
            }
            None => match own_source(self.listening, address) {
                Some(source) => shared_port::connect_from(source, address).await?,
                None => TcpStream::connect(address).await?,
            },
        };
        // Connections gather frames into large writes, so the system must not delay them. On macOS,
        // this fails if the peer has reset the connection already, which the handshake reports more
        // clearly.
        let _ = stream.set_nodelay(true);
        Ok(stream)
    }

    /// The IP address from which the node dials `address`.
    pub(super) fn source_for(&self, address: SocketAddr) -> io::Result<IpAddr> {
        own_source(self.listening, address).map_or_else(|| system_source(address), Ok)
    }

    /// Performs the handshake of an inbound connection. It has no timeout.
    pub(super) async fn accept(
        &self,
        incoming: Incoming,
    ) -> Result<(Stream, Secured), SecureError> {
        match incoming {
            Incoming::Tcp(stream) => {
                // A failure is ignored, because it only makes the connection slower.
                let _ = stream.set_nodelay(true);
                let mut stream = Stream::accept(stream, &self.origins).await?;
                let secured = secure_until(
                    &mut stream,
                    &self.credentials,
                    Direction::Inbound,
                    std::future::pending(),
                )
                .await?;
                Ok((stream, secured))
            }
            // Boxed, so that the connection's task does not keep the memory of its handshake.
            #[cfg(feature = "quic")]
            Incoming::Quic(incoming) => Box::pin(super::quic::accept(*incoming)).await,
        }
    }

    /// Closes the QUIC endpoints, which outlast the listener and the connections.
    pub(super) async fn close(&self) {
        #[cfg(feature = "quic")]
        if let Some(endpoints) = &self.quic {
            endpoints.close().await;
        }
    }
}

impl Source for Acceptor {
    type Stream = Incoming;

    async fn accept(&mut self) -> io::Result<(Incoming, SocketAddr)> {
        let tcp = async {
            self.tcp.accept().await.map(|(stream, address)| (Incoming::Tcp(stream), address))
        };
        #[cfg(feature = "quic")]
        if let Some(endpoint) = &self.quic {
            return tokio::select! {
                accepted = tcp => accepted,
                Some(incoming) = super::quic::next_incoming(endpoint) => {
                    let address = incoming.remote_address();
                    Ok((Incoming::Quic(Box::new(incoming)), address))
                }
            };
        }
        tcp.await
    }

    fn refuse(&mut self, incoming: Incoming, refusal: Option<ConnectionRefusal>) {
        match incoming {
            Incoming::Tcp(stream) => self.tcp.refuse(stream, refusal),
            #[cfg(feature = "quic")]
            Incoming::Quic(incoming) if refusal.is_some() => incoming.refuse(),
            #[cfg(feature = "quic")]
            Incoming::Quic(incoming) => incoming.ignore(),
        }
    }
}
