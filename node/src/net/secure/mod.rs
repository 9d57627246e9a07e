//! Transports: the handshakes that prove the peers' node ids, and the records after them.
//!
//! Both Noise XX and TLS 1.3 authenticate a key of their own, which the node id signs.
//!
//! | Module | Content |
//! |---|---|
//! | `negotiation` | the first bytes of a connection, by which transports recognize each other |
//! | `noise` | Noise XX |
//! | `tls`, `certificate` | TLS 1.3, and the certificate that binds its key to a node id |
//! | `without_tls` | stands in for `tls` if that feature is off |
//! | `channel` | records of all transports |

#[cfg(feature = "tls")]
mod certificate;
mod channel;
mod negotiation;
mod noise;
#[cfg(feature = "tls")]
mod tls;
#[cfg(not(feature = "tls"))]
mod without_tls;

#[doc(hidden)]
pub use channel::Channel;
#[doc(hidden)]
pub use negotiation::ConnectionRefusal;
#[cfg(feature = "quic")]
pub(crate) use tls::Identity as TlsIdentity;

use super::limits::HANDSHAKE_TIMEOUT;
use crate::chain::{KeyPair, NodeId, Signature};
use crate::proto::Direction;
use std::str::FromStr;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::sleep;
#[cfg(not(feature = "tls"))]
use without_tls as tls;

/// A byte stream on which a transport's handshake can run.
pub trait ByteStream: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> ByteStream for S {}

/// The protocol that carries and secures connections: Noise, TLS, QUIC or plaintext. Both ends must
/// use the same transport.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Transport {
    /// Noise XX. The node id signs the Noise key.
    #[default]
    Noise,
    /// TLS 1.3 with a certificate on both sides. The node id signs the certificate's key. Needs the
    /// cargo feature `tls`.
    Tls,
    /// No encryption, and node ids are not proven. For experiments that inspect the traffic.
    Plain,
    /// QUIC, on the UDP port with the same number as the TCP port, and with the same certificates
    /// as the TLS transport. Needs the cargo feature `quic`.
    Quic,
}

impl Transport {
    /// All transports.
    pub const VARIANTS: &[Self] = &[Self::Noise, Self::Tls, Self::Plain, Self::Quic];
    /// The transports over TCP.
    pub const OVER_TCP: [Self; 3] = [Self::Noise, Self::Tls, Self::Plain];

    /// The name that [`FromStr`] parses.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Noise => "noise",
            Self::Tls => "tls",
            Self::Plain => "plain",
            Self::Quic => "quic",
        }
    }
}

impl fmt::Display for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for a name that is not that of a [`Transport`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown transport \"{0}\"; use noise, tls, quic or plain")]
pub struct UnknownTransport(pub String);

impl FromStr for Transport {
    type Err = UnknownTransport;

    fn from_str(name: &str) -> Result<Self, UnknownTransport> {
        let found = Self::VARIANTS.iter().copied().find(|transport| transport.name() == name);
        found.ok_or_else(|| UnknownTransport(name.to_owned()))
    }
}

/// Why a connection could not be secured, or a record was rejected.
#[derive(Debug, thiserror::Error)]
pub enum SecureError {
    /// The handshake took longer than [`HANDSHAKE_TIMEOUT`].
    #[error("the transport's handshake took more than {} s", HANDSHAKE_TIMEOUT.as_secs())]
    TimedOut,
    /// The peer closed the connection, or the network failed.
    #[error("the connection failed during the transport's handshake: {0}")]
    Io(#[from] io::Error),
    /// The peer uses a different transport, according to its first bytes or its refusal. An
    /// attacker on the network can forge those, so this error only affects when to dial again.
    #[error("it uses {theirs}, this node uses {ours}: start both with the same --transport")]
    Incompatible {
        /// The peer's transport.
        theirs: Transport,
        /// This node's transport.
        ours: Transport,
    },
    /// The peer has no free slot.
    #[error("it has no free slot")]
    Full,
    /// The first bytes belong to no transport.
    #[error("not a Rumormill node: it began with {0:#04x} {1:#04x}")]
    UnknownProtocol(u8, u8),
    /// A handshake message or record has a length that the protocol doesn't allow.
    #[error("not a Rumormill node: a handshake message of {0} bytes")]
    Length(usize),
    /// Noise failed: another protocol, a replay, a low-order point or a changed record.
    #[error("the encryption failed: {0}")]
    Noise(#[from] snow::Error),
    /// TLS failed: a certificate without proof, a changed record or no common protocol.
    #[cfg(feature = "tls")]
    #[error("TLS failed: {0}")]
    Tls(#[from] rustls::Error),
    /// The node's own certificate could not be created.
    #[cfg(feature = "tls")]
    #[error("cannot create the TLS certificate: {0}")]
    Certificate(#[from] rcgen::Error),
    /// The crate was compiled without TLS.
    #[cfg(not(feature = "tls"))]
    #[error(
        "this program was built without TLS: enable the cargo feature `tls`, or use another \
         transport"
    )]
    WithoutTls,
    /// The peer did not prove the node id that it claims.
    #[error("the peer does not prove the node id that it claims")]
    Identity,
    /// The peer sent an empty record, or too many records without content.
    #[error("an encrypted record without content")]
    EmptyRecord,
    /// The operating system provides no randomness.
    #[error("the operating system provides no randomness: {0}")]
    Randomness(#[from] getrandom::Error),
    /// The crate was compiled without QUIC.
    #[error(
        "this program was built without QUIC: enable the cargo feature `quic`, or use another \
         transport"
    )]
    WithoutQuic,
    /// Both nodes use QUIC, but could only reach each other over TCP, so UDP may be blocked.
    #[error("it uses QUIC too, but answers only over TCP: check that firewalls let UDP through")]
    OnlyTcp,
    /// A simulated link has corrupted a record of a QUIC connection.
    #[error("the encryption failed: a record was changed")]
    Changed,
    /// The peer answered with HTTP, so it is a web server or a node's RPC port.
    #[error("it answers with HTTP: this may be a node's RPC port, rather than its port for peers")]
    Http,
}

/// The key or certificate with which a node secures its connections, for one transport.
pub enum Credentials {
    /// The node's Noise key and its proof of ownership, for [`Transport::Noise`].
    Noise(Box<noise::Identity>),
    /// The node's certificate, for [`Transport::Tls`].
    Tls(tls::Identity),
    /// The node's bare id, for [`Transport::Plain`], which proves nothing.
    Plain(NodeId),
    /// The node's TLS certificate, for [`Transport::Quic`].
    Quic(tls::Identity),
}

impl Credentials {
    /// Creates a new key for the transport, signed by the node's.
    ///
    /// # Errors
    /// Fails without randomness, and for a transport that the crate was compiled without.
    pub fn new(transport: Transport, keys: &KeyPair) -> Result<Self, SecureError> {
        Ok(match transport {
            Transport::Noise => Self::Noise(Box::new(noise::Identity::generate(keys)?)),
            Transport::Tls => Self::Tls(tls::Identity::new(keys)?),
            Transport::Plain => Self::Plain(keys.node_id()),
            Transport::Quic if cfg!(feature = "quic") => Self::Quic(tls::Identity::new(keys)?),
            Transport::Quic => return Err(SecureError::WithoutQuic),
        })
    }

    /// Returns the transport that these credentials are for.
    pub(crate) fn transport(&self) -> Transport {
        match self {
            Self::Noise(_) => Transport::Noise,
            Self::Tls(_) => Transport::Tls,
            Self::Plain(_) => Transport::Plain,
            Self::Quic(_) => Transport::Quic,
        }
    }
}

/// The size in bytes of the proof that a transport's key belongs to a node: a node id and a
/// signature.
const PROOF: usize = 32 + 64;

/// Proves that a transport's key belongs to a node: the node id, and its signature over the key
/// after a `domain`, which separates it from the node's other signatures.
fn prove(keys: &KeyPair, domain: &[u8], key: &[u8]) -> [u8; PROOF] {
    let mut proof = [0; PROOF];
    let (node, signature) = proof.split_at_mut(32);
    node.copy_from_slice(&keys.node_id().0);
    signature.copy_from_slice(&keys.sign(&[domain, key].concat()).0);
    proof
}

/// Verifies the proof that a transport's key belongs to a node. Returns that node's id, or `None`
/// if the proof is invalid.
fn verify_proof(proof: &[u8; PROOF], domain: &[u8], key: &[u8]) -> Option<NodeId> {
    let (node, signature) = proof.split_first_chunk()?;
    let (node, signature) = (NodeId(*node), Signature(*signature.first_chunk()?));
    signature.verify(&node.account(), &[domain, key].concat()).then_some(node)
}

/// The result of a transport's handshake: the peer's id, and the channel that encrypts the
/// connection.
pub struct Secured {
    /// The peer's node id: authenticated, except over [`Transport::Plain`].
    pub peer: NodeId,
    /// The channel that encrypts and decrypts the connection's records.
    pub channel: Channel,
}

/// Performs the transport's handshake on a new connection, within [`HANDSHAKE_TIMEOUT`].
///
/// # Errors
/// Fails if the handshake fails or times out, after which the stream is unusable.
pub async fn secure(
    stream: &mut impl ByteStream,
    credentials: &Credentials,
    direction: Direction,
) -> Result<Secured, SecureError> {
    secure_until(stream, credentials, direction, sleep(HANDSHAKE_TIMEOUT)).await
}

/// Performs the transport's handshake like [`secure`], but fails as soon as the `timeout` future is
/// ready.
pub async fn secure_until(
    stream: &mut impl ByteStream,
    credentials: &Credentials,
    direction: Direction,
    timeout: impl Future<Output = ()>,
) -> Result<Secured, SecureError> {
    // Boxed, so that the connection's task does not keep the memory of its handshake.
    Box::pin(async {
        let handshake = async {
            match credentials {
                Credentials::Noise(identity) => noise::handshake(stream, identity, direction).await,
                Credentials::Tls(identity) => tls::handshake(stream, identity, direction).await,
                Credentials::Plain(node) => {
                    channel::plain_handshake(stream, *node, direction).await
                }
                Credentials::Quic(_) => {
                    Err(negotiation::compare_with_quic(stream, direction).await)
                }
            }
        };
        tokio::select! {
            biased;
            secured = handshake => secured,
            () = timeout => Err(SecureError::TimedOut),
        }
    })
    .await
}

#[cfg(test)]
pub(super) mod tests;
