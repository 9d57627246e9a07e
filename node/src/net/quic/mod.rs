//! QUIC (RFC 9000), with quinn. A connection has the certificates of the transport TLS, and one stream for the frames.
//!
//! `stream` gives that stream the behavior of a TCP connection, and `tasks` ends quinn's tasks together with the node.

mod stream;
mod tasks;

pub use stream::QuicStream;

use super::limits::{QUIC_ADDRESS_PROOF, QUIC_CLOSE, QUIC_KEEP_ALIVE, QUIC_WINDOW};
use super::secure::{Channel, SecureError, Secured, TlsIdentity};
use super::shared_port::any_source;
use super::stream::Stream;
use crate::util::lock;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, EndpointConfig, ServerConfig, TransportConfig};
use rustls::pki_types::CertificateDer;
use std::collections::btree_map::{BTreeMap, Entry};
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use tasks::Tasks;

/// The first byte of the stream. A listener learns of a stream only when something arrives on it.
const OPENING: u8 = b'q';

/// The UDP sockets of a node.
pub struct Endpoints {
    client: ClientConfig,
    server: ServerConfig,
    /// Those that dial, by their local IP address, and under `None` the one that listens. They are separate, because a node that listens
    /// on loopback or on IPv4 can dial other addresses too.
    open: Mutex<BTreeMap<Option<IpAddr>, Endpoint>>,
    tasks: Arc<Tasks>,
}

/// `streams` is the number of streams that the peer may open.
fn transport(streams: u8) -> Arc<TransportConfig> {
    let mut config = TransportConfig::default();
    config.max_concurrent_bidi_streams(streams.into()).max_concurrent_uni_streams(0u8.into()).datagram_receive_buffer_size(None);
    config.stream_receive_window(QUIC_WINDOW.into()).send_window(QUIC_WINDOW.into());
    // The node's pings find dead peers, as over TCP.
    config.max_idle_timeout(None).keep_alive_interval(Some(QUIC_KEEP_ALIVE));
    Arc::new(config)
}

impl Endpoints {
    /// Opens no socket yet.
    ///
    /// # Errors
    /// If the identity lacks the cipher that QUIC begins with.
    pub fn new(identity: &TlsIdentity) -> Result<Self, SecureError> {
        let client = QuicClientConfig::try_from(Arc::clone(&identity.client)).map_err(io::Error::other)?;
        let server = QuicServerConfig::try_from(Arc::clone(&identity.server)).map_err(io::Error::other)?;
        let (mut client, mut server) = (ClientConfig::new(Arc::new(client)), ServerConfig::with_crypto(Arc::new(server)));
        client.transport_config(transport(0));
        // Bans and limits apply to the address that a peer came from.
        server.transport_config(transport(1)).migration(false).retry_token_lifetime(QUIC_ADDRESS_PROOF);
        Ok(Self { client, server, open: Mutex::default(), tasks: Arc::default() })
    }

    fn endpoint(&self, socket: UdpSocket, server: Option<ServerConfig>) -> io::Result<Endpoint> {
        Endpoint::new(EndpointConfig::default(), server, socket, Arc::clone(&self.tasks) as _)
    }

    pub(super) fn listen(&self, socket: UdpSocket) -> io::Result<Endpoint> {
        let endpoint = self.endpoint(socket, Some(self.server.clone()))?;
        lock(&self.open).insert(None, endpoint.clone());
        Ok(endpoint)
    }

    /// Makes a connection. It has no timeout.
    ///
    /// # Errors
    /// [`SecureError::Full`] if the listener refuses it.
    pub async fn connect(&self, address: SocketAddr) -> Result<(Stream, Secured), SecureError> {
        let source = any_source(address);
        let endpoint = match lock(&self.open).entry(Some(source)) {
            Entry::Occupied(open) => open.get().clone(),
            Entry::Vacant(place) => place.insert(self.endpoint(UdpSocket::bind((source, 0))?, None)?).clone(),
        };
        let connecting = endpoint.connect_with(self.client.clone(), address, TlsIdentity::SERVER_NAME);
        let connection = connecting.map_err(io::Error::other)?.await?;
        let (mut send, receive) = connection.open_bi().await?;
        send.write_all(&[OPENING]).await.map_err(io::Error::from)?;
        secured(QuicStream { connection, send, receive })
    }

    /// Tells the remaining peers that their connections are gone, and closes the sockets, so that the port is free.
    pub(super) async fn close(&self) {
        let endpoints = std::mem::take(&mut *lock(&self.open));
        endpoints.values().for_each(|endpoint| endpoint.close(stream::RESET, &[]));
        let idle = async {
            for endpoint in endpoints.values() {
                endpoint.wait_idle().await;
            }
        };
        // The last packets are sent at once. The rest of the time, quinn only waits in case they are lost.
        let _ = tokio::time::timeout(QUIC_CLOSE, idle).await;
        self.tasks.end().await;
    }
}

/// Waits for the next dial whose sender has proved its address, as TCP's handshake makes it do.
pub(super) async fn next_incoming(endpoint: &Endpoint) -> Option<quinn::Incoming> {
    loop {
        let incoming = endpoint.accept().await?;
        if incoming.remote_address_validated() {
            return Some(incoming);
        }
        // It fails only for a dial that was repeated already.
        let _ = incoming.retry();
    }
}

/// Completes the handshake of an inbound connection. It has no timeout.
pub(super) async fn accept(incoming: quinn::Incoming) -> Result<(Stream, Secured), SecureError> {
    let connection = incoming.await?;
    let (send, mut receive) = connection.accept_bi().await?;
    match tokio::io::AsyncReadExt::read_u8(&mut receive).await? {
        OPENING => secured(QuicStream { connection, send, receive }),
        other => Err(SecureError::UnknownProtocol(other, 0)),
    }
}

fn secured(stream: QuicStream) -> Result<(Stream, Secured), SecureError> {
    let peer = peer_id(&stream.connection)?;
    // QUIC encrypts the stream itself.
    Ok((Stream::Quic(Box::new(stream)), Secured { peer, channel: Channel::Plain }))
}

fn peer_id(connection: &Connection) -> Result<crate::chain::NodeId, SecureError> {
    let certificates = connection.peer_identity().and_then(|identity| identity.downcast::<Vec<CertificateDer<'static>>>().ok());
    TlsIdentity::owner(certificates.as_ref().and_then(|certificates| certificates.first()))
}

impl From<ConnectionError> for SecureError {
    fn from(error: ConnectionError) -> Self {
        match error {
            ConnectionError::ConnectionClosed(close) if close.error_code == quinn::TransportErrorCode::CONNECTION_REFUSED => {
                Self::Full
            }
            other => Self::Io(other.into()),
        }
    }
}
