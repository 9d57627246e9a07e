//! QUIC (RFC 9000), with quinn. A connection has the certificates of the transport TLS, and one
//! stream for the frames.
//!
//! `stream` gives that stream the behavior of a TCP connection, and `tasks` ends quinn's tasks
//! together with the node.
//!
//! When a node is killed, its peers notice only once a ping times out.

mod stream;
mod tasks;

pub(crate) use stream::QuicStream;

use super::limits::{
    QUIC_ADDRESS_PROOF, QUIC_CLOSE, QUIC_CONNECTION_ID, QUIC_KEEP_ALIVE, QUIC_WINDOW,
};
use super::secure::{Channel, SecureError, Secured, TlsIdentity};
use super::source_address::{any_source, own_source};
use super::stream::Stream;
use crate::chain::KeyPair;
use crate::proto::Timing;
use crate::proto::limits::LONGEST_PONG;
use crate::small_map::SmallMap;
use crate::util::lock;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{
    ClientConfig, Connection, ConnectionError, Endpoint, EndpointConfig, ServerConfig,
    TransportConfig,
};
use quinn_proto::RandomConnectionIdGenerator;
use ring::hmac;
use rustls::pki_types::CertificateDer;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tasks::Tasks;

/// The byte that the dialer sends to open a QUIC stream. It is needed because a listener only
/// learns of a stream when data arrives on it.
const OPENING: u8 = b'q';

/// The UDP sockets of a node.
pub(crate) struct Endpoints {
    client: ClientConfig,
    server: ServerConfig,
    /// The open QUIC endpoints: those that dial by their local IP address, and the one that listens
    /// under `None`. They are separate, because a node that listens on loopback or on IPv4 can dial
    /// other addresses too.
    open: Mutex<SmallMap<Option<IpAddr>, Endpoint>>,
    tasks: Arc<Tasks>,
}

/// Returns QUIC's idle timeout. The node's own pings decide whether a peer is dead, so the timeout
/// is longer than any wait for a pong, but it still ends connections that the node has forgotten.
/// Both ends use the shorter of their two timeouts, so it is never less than the one for
/// `Timing::PUBLIC`.
fn idle_timeout(pong: Duration) -> Duration {
    pong.max(Timing::PUBLIC.pong).saturating_add(LONGEST_PONG + QUIC_KEEP_ALIVE)
}

/// Builds QUIC's transport configuration. `streams` is the number of streams that the peer may
/// open, and `pong` is the node's pong timeout.
fn transport(streams: u8, pong: Duration) -> Arc<TransportConfig> {
    let mut config = TransportConfig::default();
    config
        .max_concurrent_bidi_streams(streams.into())
        .max_concurrent_uni_streams(0u8.into())
        .datagram_receive_buffer_size(None);
    config.stream_receive_window(QUIC_WINDOW.into()).send_window(QUIC_WINDOW.into());
    config
        .max_idle_timeout(idle_timeout(pong).try_into().ok())
        .keep_alive_interval(Some(QUIC_KEEP_ALIVE));
    Arc::new(config)
}

/// Derives the key for stateless resets, with which a listener ends the connections of its last run
/// (RFC 9000, 10.3.2). Endpoints that share a key could be made to reset each other's connections
/// (21.11), so it depends on the address, and dialing endpoints have a random one.
fn reset_key(keys: &KeyPair, address: SocketAddr) -> hmac::Key {
    let secret = hmac::Key::new(hmac::HMAC_SHA256, &*keys.seed());
    hmac::Key::new(
        hmac::HMAC_SHA256,
        hmac::sign(&secret, format!("rumormill quic reset {address}").as_bytes()).as_ref(),
    )
}

impl Endpoints {
    /// Prepares the QUIC configurations, without opening a socket yet. `pong` is the node's pong
    /// timeout.
    ///
    /// # Errors
    /// If the identity lacks the cipher that QUIC begins with.
    pub(crate) fn new(identity: &TlsIdentity, pong: Duration) -> Result<Self, SecureError> {
        let client =
            QuicClientConfig::try_from(Arc::clone(&identity.client)).map_err(io::Error::other)?;
        let server =
            QuicServerConfig::try_from(Arc::clone(&identity.server)).map_err(io::Error::other)?;
        let mut client = ClientConfig::new(Arc::new(client));
        let mut server = ServerConfig::with_crypto(Arc::new(server));
        client.transport_config(transport(0, pong));
        // Migration is off, because bans and limits apply to the address that a peer came from.
        server
            .transport_config(transport(1, pong))
            .migration(false)
            .retry_token_lifetime(QUIC_ADDRESS_PROOF);
        Ok(Self { client, server, open: Mutex::default(), tasks: Arc::default() })
    }

    fn endpoint(
        &self,
        socket: UdpSocket,
        mut config: EndpointConfig,
        server: Option<ServerConfig>,
    ) -> io::Result<Endpoint> {
        // The default ids have only 24 random bits, and a checksum for which a restarted listener
        // would drop packets without a reset.
        config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(QUIC_CONNECTION_ID)));
        Endpoint::new(config, server, socket, Arc::clone(&self.tasks) as _)
    }

    pub(super) fn listen(&self, socket: UdpSocket, keys: &KeyPair) -> io::Result<Endpoint> {
        let config = EndpointConfig::new(Arc::new(reset_key(keys, socket.local_addr()?)));
        let endpoint = self.endpoint(socket, config, Some(self.server.clone()))?;
        lock(&self.open).insert(None, endpoint.clone());
        Ok(endpoint)
    }

    /// Dials an address over QUIC and completes the handshake, without a timeout.
    ///
    /// # Errors
    /// [`SecureError::Full`] if the listener refuses the connection.
    pub(crate) async fn connect(
        &self,
        address: SocketAddr,
    ) -> Result<(Stream, Secured), SecureError> {
        let listening = lock(&self.open).get(&None).and_then(|endpoint| endpoint.local_addr().ok());
        let endpoint = self.dialing_endpoint(
            own_source(listening, address).unwrap_or_else(|| any_source(address)),
        )?;
        let connecting =
            endpoint.connect_with(self.client.clone(), address, TlsIdentity::SERVER_NAME);
        let connection = connecting.map_err(io::Error::other)?.await?;
        let (mut send, receive) = connection.open_bi().await?;
        send.write_all(&[OPENING]).await.map_err(io::Error::from)?;
        secured(QuicStream { connection, send, receive })
    }

    /// The endpoint that dials from an address. The first dial opens it.
    fn dialing_endpoint(&self, source: IpAddr) -> io::Result<Endpoint> {
        let mut open = lock(&self.open);
        if let Some(endpoint) = open.get(&Some(source)) {
            return Ok(endpoint.clone());
        }
        let endpoint =
            self.endpoint(UdpSocket::bind((source, 0))?, EndpointConfig::default(), None)?;
        open.insert(Some(source), endpoint.clone());
        Ok(endpoint)
    }

    /// Tells the remaining peers that their connections are gone, and closes the sockets, so that
    /// the port is free.
    pub(super) async fn close(&self) {
        let endpoints = std::mem::take(&mut *lock(&self.open));
        endpoints.values().for_each(|endpoint| endpoint.close(stream::RESET, &[]));
        let idle = async {
            for endpoint in endpoints.values() {
                endpoint.wait_idle().await;
            }
        };
        // A short wait is enough: the last packets are sent at once, and after that quinn only
        // waits in case they are lost.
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
        // The retry makes the dialer prove its address. It fails only for a dial that is a retry
        // already.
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
    let certificates = connection
        .peer_identity()
        .and_then(|identity| identity.downcast::<Vec<CertificateDer<'static>>>().ok());
    TlsIdentity::owner(certificates.as_ref().and_then(|certificates| certificates.first()))
}

impl From<ConnectionError> for SecureError {
    fn from(error: ConnectionError) -> Self {
        match error {
            ConnectionError::ConnectionClosed(close)
                if close.error_code == quinn::TransportErrorCode::CONNECTION_REFUSED =>
            {
                Self::Full
            }
            other => Self::Io(other.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::secure::{Credentials, Transport};
    use tokio::io::AsyncWriteExt;

    fn endpoints(keys: &KeyPair) -> Endpoints {
        let Ok(Credentials::Quic(identity)) = Credentials::new(Transport::Quic, keys) else {
            panic!("no certificate")
        };
        Endpoints::new(&identity, Timing::PUBLIC.pong).unwrap()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn restarted_listener_resets_the_connections_of_its_last_run() {
        let (keys, socket) = (KeyPair::from_seed([1; 32]), UdpSocket::bind("127.0.0.1:0").unwrap());
        let (first, dialer) = (endpoints(&keys), endpoints(&KeyPair::from_seed([2; 32])));
        let listening = first.listen(socket.try_clone().unwrap(), &keys).unwrap();
        let accepting = async { accept(next_incoming(&listening).await.unwrap()).await.unwrap() };
        let (dialed, _accepted) =
            tokio::join!(dialer.connect(socket.local_addr().unwrap()), accepting);
        let (mut stream, _) = dialed.unwrap();
        // As after a kill, it sends nothing any more.
        first.tasks.end().await;

        let second = endpoints(&keys);
        second.listen(socket, &keys).unwrap();
        // This fails if an acknowledgement has caused the reset already.
        let _ = stream.write_all(b"are you there?").await;
        let Stream::Quic(stream) = stream else { panic!("another transport") };
        assert_eq!(
            tokio::time::timeout(Duration::from_secs(60), stream.connection.closed()).await,
            Ok(ConnectionError::Reset)
        );
    }

    #[test]
    fn reset_key_depends_on_the_node_and_its_address() {
        let token = |seed, port| {
            hmac::sign(
                &reset_key(&KeyPair::from_seed([seed; 32]), ([127, 0, 0, 1], port).into()),
                b"id",
            )
            .as_ref()
            .to_vec()
        };
        assert!(token(1, 80) != token(2, 80) && token(1, 80) != token(1, 81));
    }
}
