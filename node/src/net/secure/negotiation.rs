//! The first bytes of a connection, by which transports recognize each other. A listener refuses a
//! dialer with another transport, and reports its own.
//!
//! A refusal is 10 bytes of ASCII: `refused:`, one letter, and a line feed. An attacker on the
//! network can forge one, so it is only a hint: it ends a dial that would fail anyway, and decides
//! when to dial again.

use super::{ByteStream, SecureError, Transport};
use crate::net::limits::{REFUSAL_DRAIN_BYTES, REFUSAL_DRAIN_TIMEOUT};
use crate::proto::Direction;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

/// The size in bytes of the message with which a listener refuses a connection.
pub(crate) const REFUSAL: usize = 10;

/// Why a listener refuses a connection before any cryptography.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionRefusal {
    /// The listener uses this transport, and the dialer another one.
    Transport(Transport),
    /// The listener has no free inbound slot.
    Full,
}

impl ConnectionRefusal {
    fn all() -> impl Iterator<Item = Self> {
        Transport::VARIANTS.iter().copied().map(Self::Transport).chain([Self::Full])
    }

    /// Returns the bytes that the listener sends for this refusal.
    pub const fn bytes(self) -> [u8; REFUSAL] {
        *match self {
            Self::Transport(Transport::Noise) => b"refused:n\n",
            Self::Transport(Transport::Tls) => b"refused:t\n",
            Self::Transport(Transport::Plain) => b"refused:p\n",
            Self::Transport(Transport::Quic) => b"refused:q\n",
            Self::Full => b"refused:f\n",
        }
    }

    fn parse(bytes: &[u8; REFUSAL]) -> Option<Self> {
        Self::all().find(|refusal| refusal.bytes() == *bytes)
    }

    /// Returns the error that this refusal means for a dialer that uses the transport `ours`.
    fn error(self, ours: Transport) -> SecureError {
        match self {
            Self::Transport(theirs) => SecureError::Incompatible { theirs, ours },
            Self::Full => SecureError::Full,
        }
    }
}

/// Returns the first two bytes that a dialer with this transport sends.
const fn first_bytes(transport: Transport) -> [u8; 2] {
    match transport {
        // The length of the first message.
        Transport::Noise => [0, 32],
        // A handshake record of version 3.
        Transport::Tls => [0x16, 3],
        Transport::Plain => *b"ru",
        // A node with QUIC dials over TCP only to ask for the listener's transport.
        Transport::Quic => *b"qu",
    }
}

/// Reads the first two bytes of a dialer, and refuses it if they belong to another transport.
pub(super) async fn read_dialer(
    stream: &mut impl ByteStream,
    ours: Transport,
) -> Result<[u8; 2], SecureError> {
    let mut first = [0; 2];
    stream.read_exact(&mut first).await?;
    let theirs =
        Transport::VARIANTS.iter().copied().find(|transport| first_bytes(*transport) == first);
    match theirs {
        Some(theirs) if theirs == ours => Ok(first),
        Some(theirs) => {
            refuse(stream, ConnectionRefusal::Transport(ours)).await;
            Err(SecureError::Incompatible { theirs, ours })
        }
        None => Err(SecureError::UnknownProtocol(first[0], first[1])),
    }
}

/// Reads the first two bytes of a listener's answer. Fails with its refusal, if it is one.
pub(super) async fn read_listener(
    stream: &mut (impl AsyncRead + Unpin),
    ours: Transport,
) -> Result<[u8; 2], SecureError> {
    let mut first = [0; 2];
    stream.read_exact(&mut first).await?;
    if first == *b"HT" {
        return Err(SecureError::Http);
    }
    if first != *b"re" {
        return Ok(first);
    }
    let mut bytes = [0; REFUSAL];
    (&first[..]).chain(stream).read_exact(&mut bytes).await?;
    Err(ConnectionRefusal::parse(&bytes)
        .map_or(SecureError::UnknownProtocol(first[0], first[1]), |refusal| refusal.error(ours)))
}

/// Writes a dialer's first message. If that fails because the listener has refused and closed,
/// returns its refusal.
pub(super) async fn write_first(
    stream: &mut impl ByteStream,
    ours: Transport,
    message: &[u8],
) -> Result<(), SecureError> {
    let written = async {
        stream.write_all(message).await?;
        stream.flush().await
    };
    match written.await {
        Ok(()) => Ok(()),
        Err(error) => match read_listener(stream, ours).await {
            Err(refused @ (SecureError::Incompatible { .. } | SecureError::Full)) => Err(refused),
            _ => Err(error.into()),
        },
    }
}

/// Exchanges transport names over TCP for a node that uses QUIC, and returns the error that
/// explains the outcome. Such a node does nothing else on a TCP connection.
pub(super) async fn compare_with_quic(
    stream: &mut impl ByteStream,
    direction: Direction,
) -> SecureError {
    let ours = Transport::Quic;
    let exchange = async {
        if direction == Direction::Inbound {
            read_dialer(stream, ours).await?;
            refuse(stream, ConnectionRefusal::Transport(ours)).await;
            return Ok(SecureError::OnlyTcp);
        }
        write_first(stream, ours, &first_bytes(ours)).await?;
        read_listener(stream, ours)
            .await
            .map(|[first, second]| SecureError::UnknownProtocol(first, second))
    };
    match exchange.await {
        Err(SecureError::Incompatible { theirs: Transport::Quic, .. }) => SecureError::OnlyTcp,
        Ok(error) | Err(error) => error,
    }
}

/// Sends a refusal and reads what is still on its way: closing with unread data would reset the
/// connection and discard the refusal (RFC 1122, section 4.2.2.13).
async fn refuse(stream: &mut impl ByteStream, refusal: ConnectionRefusal) {
    let send_and_drain = async {
        stream.write_all(&refusal.bytes()).await?;
        stream.shutdown().await?;
        tokio::io::copy(&mut stream.take(REFUSAL_DRAIN_BYTES), &mut tokio::io::sink()).await
    };
    // If the refusal is lost, the dialer only notices that the connection is closed.
    let _ = timeout(REFUSAL_DRAIN_TIMEOUT, send_and_drain).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;
    use tokio::io::duplex;

    /// Reads `bytes` as a dialer that uses `ours`.
    async fn read(bytes: &[u8], ours: Transport) -> Result<[u8; 2], SecureError> {
        let (mut near, mut far) = duplex(100);
        far.write_all(bytes).await.unwrap();
        drop(far);
        read_listener(&mut near, ours).await
    }

    #[test]
    fn refusals_are_as_documented() {
        let bytes: Vec<_> = ConnectionRefusal::all().map(|refusal| refusal.bytes()).collect();
        assert_eq!(
            bytes,
            [*b"refused:n\n", *b"refused:t\n", *b"refused:p\n", *b"refused:q\n", *b"refused:f\n"]
        );
        let document = include_str!("../../../../docs/internals/protocol.md");
        for refusal in ConnectionRefusal::all() {
            assert_eq!(ConnectionRefusal::parse(&refusal.bytes()), Some(refusal));
            let text = format!("`refused:{}`", char::from(refusal.bytes()[8]));
            assert!(document.contains(&text), "section 1.4 should say: {text}");
        }
    }

    #[tokio::test]
    async fn refusals_are_parsed_and_similar_bytes_are_not() {
        for theirs in Transport::OVER_TCP {
            let refusal = ConnectionRefusal::Transport(theirs).bytes();
            let read = read(&refusal, Transport::Noise).await;
            assert!(matches!(
                read,
                Err(SecureError::Incompatible { theirs: parsed, ours: Transport::Noise })
                    if parsed == theirs
            ));
        }
        assert_matches!(read(b"refused:f\n", Transport::Tls).await, Err(SecureError::Full));
        for similar in [b"refused:x\n", b"refused:\x1b\n", b"refused:ff", b"reference\n"] {
            assert!(matches!(
                read(similar, Transport::Tls).await,
                Err(SecureError::UnknownProtocol(b'r', b'e'))
            ));
        }
        assert_matches!(read(b"refused:", Transport::Tls).await, Err(SecureError::Io(_)));
        assert_eq!(read(&[0, 192, 7], Transport::Noise).await.unwrap(), [0, 192]);
    }

    #[tokio::test]
    async fn listener_refuses_dialers_with_another_transport() {
        for ours in Transport::OVER_TCP {
            for theirs in Transport::OVER_TCP {
                let (mut near, mut far) = duplex(100);
                far.write_all(&first_bytes(theirs)).await.unwrap();
                let (result, received) = tokio::join!(
                    async {
                        let result = read_dialer(&mut near, ours).await;
                        drop(near);
                        result
                    },
                    async {
                        let mut received = Vec::new();
                        far.shutdown().await.unwrap();
                        far.read_to_end(&mut received).await.unwrap();
                        received
                    }
                );
                if ours == theirs {
                    assert_eq!(result.unwrap(), first_bytes(ours));
                    assert!(received.is_empty());
                } else {
                    assert_matches!(result, Err(SecureError::Incompatible { .. }));
                    assert_eq!(received, ConnectionRefusal::Transport(ours).bytes());
                }
            }
        }
        let (mut near, mut far) = duplex(100);
        far.write_all(b"SSH-2.0").await.unwrap();
        assert!(matches!(
            read_dialer(&mut near, Transport::Noise).await,
            Err(SecureError::UnknownProtocol(b'S', b'S'))
        ));
        drop(near);
        let mut received = Vec::new();
        far.read_to_end(&mut received).await.unwrap();
        assert!(received.is_empty(), "other programs get no answer");
    }

    #[tokio::test(start_paused = true)]
    async fn refused_dialer_is_disconnected_in_time() {
        for sends in [false, true] {
            let (mut near, mut far) = duplex(100);
            far.write_all(&first_bytes(Transport::Tls)).await.unwrap();
            let began = tokio::time::Instant::now();
            let sending = async {
                while sends && far.write_all(&[7; 50]).await.is_ok() {}
                std::future::pending::<()>().await;
            };
            tokio::select! {
                result = read_dialer(&mut near, Transport::Noise) => {
                    assert_matches!(result, Err(SecureError::Incompatible { .. }));
                }
                () = sending => unreachable!(),
            }
            assert!(began.elapsed() <= REFUSAL_DRAIN_TIMEOUT);
        }
    }
}
