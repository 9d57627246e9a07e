//! Records: frames on one side, bytes for the network on the other; and the handshake for plain
//! ones.

use super::tls::Session;
use super::{ByteStream, SecureError, Secured, Transport, negotiation};
use crate::chain::NodeId;
use crate::net::limits::{MAX_RECORD, RECORD_HEADER, RECORD_TAG};
use crate::proto::Direction;
use bytes::{BufMut, BytesMut};
use snow::TransportState;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

/// The record layer of a connection, which encrypts frames into records and decrypts them. After an
/// error the two sides are out of step, and the connection must end.
pub enum Channel {
    /// Records that Noise encrypts and authenticates.
    Noise(Box<TransportState>),
    /// Records that TLS 1.3 encrypts and authenticates.
    Tls(Box<Session>),
    /// No record layer: the frames are sent as they are.
    Plain,
}

impl Channel {
    /// Returns the size of a record's header in bytes.
    pub(crate) fn header(&self) -> usize {
        match self {
            Self::Noise(_) | Self::Plain => RECORD_HEADER,
            Self::Tls(_) => Session::HEADER,
        }
    }

    /// Encrypts at most [`MAX_RECORD_PLAIN`](crate::net::limits::MAX_RECORD_PLAIN) bytes, and
    /// appends the record to `out`.
    ///
    /// # Errors
    /// Fails if the keys are used up.
    pub fn seal(&mut self, plain: &[u8], out: &mut BytesMut) -> Result<(), SecureError> {
        match self {
            Self::Noise(state) => {
                let length = plain.len() + RECORD_TAG;
                out.put_u16(u16::try_from(length).map_err(|_| SecureError::Length(length))?);
                let start = out.len();
                out.resize(start + length, 0);
                state.write_message(plain, &mut out[start..])?;
            }
            Self::Tls(session) => session.seal(plain, out)?,
            Self::Plain => out.extend_from_slice(plain),
        }
        Ok(())
    }

    /// Returns the length of the first record in `sealed`, or `None` if it is incomplete.
    ///
    /// # Errors
    /// [`SecureError::EmptyRecord`] and [`SecureError::Length`].
    pub fn next(&self, sealed: &[u8]) -> Result<Option<usize>, SecureError> {
        match self {
            Self::Noise(_) => {
                let Some(length) =
                    sealed.first_chunk().map(|length| usize::from(u16::from_be_bytes(*length)))
                else {
                    return Ok(None);
                };
                if length <= RECORD_TAG {
                    return Err(SecureError::EmptyRecord);
                }
                Ok((sealed.len() >= RECORD_HEADER + length).then_some(RECORD_HEADER + length))
            }
            Self::Tls(_) => {
                Ok(Session::record_len(sealed)?.filter(|length| *length <= sealed.len()))
            }
            Self::Plain => Ok((!sealed.is_empty()).then_some(sealed.len().min(MAX_RECORD))),
        }
    }

    /// Decrypts a record of the length that [`Self::next`] returned. Its content replaces that of
    /// `plain`.
    ///
    /// # Errors
    /// Fails if a single bit was changed.
    pub fn open(&mut self, record: &[u8], plain: &mut BytesMut) -> Result<(), SecureError> {
        plain.clear();
        match self {
            Self::Noise(state) => {
                plain.resize(record.len(), 0);
                let length =
                    state.read_message(record.get(RECORD_HEADER..).unwrap_or_default(), plain)?;
                plain.truncate(length);
            }
            Self::Tls(session) => session.open(record, plain)?,
            Self::Plain => plain.extend_from_slice(record),
        }
        Ok(())
    }
}

const MAGIC: &[u8; 17] = b"rumormill/plain/1";
/// The size in bytes of the plain transport's greeting: its magic string and a node id.
const GREETING: usize = MAGIC.len() + 32;

/// The handshake without security: each side names its node id, and nothing proves it.
///
/// A greeting is `rumormill/plain/1` and the node id, 49 bytes, first from the dialer and then from
/// the listener. The frames follow unencrypted. Anyone on the network can read and change them, and
/// claim any node id, so bans and reputations have no effect on attackers.
pub(super) async fn plain_handshake(
    stream: &mut impl ByteStream,
    node: NodeId,
    direction: Direction,
) -> Result<Secured, SecureError> {
    let greeting = [&MAGIC[..], &node.0].concat();
    let peer = match direction {
        Direction::Outbound => {
            negotiation::write_first(stream, Transport::Plain, &greeting).await?;
            let first = negotiation::read_listener(stream, Transport::Plain).await?;
            read_greeting(stream, first).await?
        }
        Direction::Inbound => {
            let first = negotiation::read_dialer(stream, Transport::Plain).await?;
            let peer = read_greeting(stream, first).await?;
            stream.write_all(&greeting).await?;
            stream.flush().await?;
            peer
        }
    };
    Ok(Secured { peer, channel: Channel::Plain })
}

/// Reads the rest of a greeting after its first two bytes.
async fn read_greeting<S: AsyncRead + Unpin>(
    stream: &mut S,
    first: [u8; 2],
) -> Result<NodeId, SecureError> {
    let unknown = SecureError::UnknownProtocol(first[0], first[1]);
    if !MAGIC.starts_with(&first) {
        return Err(unknown);
    }
    let mut rest = [0; GREETING - 2];
    stream.read_exact(&mut rest).await?;
    let (magic, id) = rest.split_at(MAGIC.len() - first.len());
    match (MAGIC.ends_with(magic), id.first_chunk()) {
        (true, Some(id)) => Ok(NodeId(*id)),
        _ => Err(unknown),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::duplex;

    async fn receive(bytes: &[u8]) -> Result<Secured, SecureError> {
        let (mut near, mut far) = duplex(1_000);
        far.write_all(bytes).await.unwrap();
        far.shutdown().await.unwrap();
        plain_handshake(&mut near, NodeId([2; 32]), Direction::Inbound).await
    }

    /// Other clients depend on these bytes: see docs/internals/protocol.md, section 1.6.
    #[tokio::test]
    async fn greeting_is_the_magic_and_the_node_id() {
        let greeting = |id: u8| [&MAGIC[..], &[id; 32]].concat();
        let (mut near, mut far) = duplex(1_000);
        far.write_all(&greeting(1)).await.unwrap();
        let secured =
            plain_handshake(&mut near, NodeId([2; 32]), Direction::Inbound).await.unwrap();
        assert_eq!(secured.peer, NodeId([1; 32]));
        let mut answer = [0; GREETING];
        far.read_exact(&mut answer).await.unwrap();
        assert_eq!(answer[..], greeting(2));
    }

    #[tokio::test]
    async fn wrong_or_incomplete_greetings_are_rejected() {
        let whole = [&MAGIC[..], &[1; 32]].concat();
        assert!(receive(&whole).await.is_ok());
        for at in 2..MAGIC.len() {
            let mut wrong = whole.clone();
            wrong[at] ^= 1;
            assert!(
                matches!(receive(&wrong).await, Err(SecureError::UnknownProtocol(b'r', b'u'))),
                "{at}"
            );
        }
        for length in 0..whole.len() {
            assert!(matches!(receive(&whole[..length]).await, Err(SecureError::Io(_))), "{length}");
        }
    }
}
