//! The encrypted connection to a node, over the bytes of a WebSocket.

use bytes::{Buf, BytesMut};
use rumormill_node::chain::{KeyPair, NodeId};
use rumormill_node::net::limits::MAX_RECORD_PLAIN;
use rumormill_node::net::secure::{
    Channel, Credentials, SecureError, Secured, Transport, secure_until,
};
use rumormill_node::proto::Direction;
use rumormill_node::util::lock;
use rumormill_node::wire::{Decoded, Decoder, Message, MessageKind, encode};
use std::future::pending;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// An in-memory stream between the WebSocket and the encryption layer, with a buffer of received
/// bytes and one of bytes to send.
#[derive(Clone, Default)]
struct Pipe(Arc<Mutex<Buffers>>);

#[derive(Default)]
struct Buffers {
    /// The bytes from the WebSocket that haven't been read yet.
    arrived: BytesMut,
    /// The bytes that have been written, and that the WebSocket has yet to send.
    written: BytesMut,
}

impl AsyncRead for Pipe {
    fn poll_read(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let arrived = &mut lock(&self.0).arrived;
        if arrived.is_empty() {
            return Poll::Pending;
        }
        buf.put_slice(&arrived.split_to(arrived.len().min(buf.remaining())));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Pipe {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        lock(&self.0).written.extend_from_slice(buf);
        Poll::Ready(Ok(buf.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

type Handshake = Pin<Box<dyn Future<Output = Result<Secured, SecureError>>>>;

enum Phase {
    Handshake(Handshake),
    Open(Channel),
}

pub(crate) struct Connection {
    pipe: Pipe,
    state: Phase,
    /// The decrypted content of the last record that was received.
    plain: BytesMut,
    decoder: Decoder,
}

impl Connection {
    /// Creates an outbound connection, and begins its Noise handshake.
    pub(crate) fn new(keys: &KeyPair) -> Result<Self, SecureError> {
        let credentials = Credentials::new(Transport::Noise, keys)?;
        let pipe = Pipe::default();
        let mut stream = pipe.clone();
        // The handshake has no timeout of its own, because the page ends a connection that takes
        // too long.
        let handshake = async move {
            secure_until(&mut stream, &credentials, Direction::Outbound, pending()).await
        };
        let state = Phase::Handshake(Box::pin(handshake));
        let mut connection = Self { pipe, state, plain: BytesMut::new(), decoder: decoder() };
        connection.continue_handshake()?;
        Ok(connection)
    }

    /// Advances the handshake with the bytes received so far, and returns the peer's id when it
    /// completes.
    fn continue_handshake(&mut self) -> Result<Option<NodeId>, SecureError> {
        let Phase::Handshake(handshake) = &mut self.state else { return Ok(None) };
        let Poll::Ready(secured) = handshake.as_mut().poll(&mut Context::from_waker(Waker::noop()))
        else {
            return Ok(None);
        };
        let Secured { peer, channel } = secured?;
        self.state = Phase::Open(channel);
        Ok(Some(peer))
    }

    /// Takes bytes from the WebSocket. Returns the peer when the handshake is complete, and appends
    /// the messages that have arrived.
    pub(crate) fn receive(
        &mut self,
        bytes: &[u8],
        messages: &mut Vec<Message>,
    ) -> Result<Option<NodeId>, String> {
        lock(&self.pipe.0).arrived.extend_from_slice(bytes);
        let peer = self.continue_handshake().map_err(|error| error.to_string())?;
        while self.open_record().map_err(|error| error.to_string())? {
            self.read_frames(messages)?;
        }
        Ok(peer)
    }

    /// Decrypts the next received record into the plaintext buffer, or returns false if it is
    /// incomplete.
    fn open_record(&mut self) -> Result<bool, SecureError> {
        let Phase::Open(channel) = &mut self.state else { return Ok(false) };
        let arrived = &mut lock(&self.pipe.0).arrived;
        let Some(length) = channel.next(arrived)? else { return Ok(false) };
        channel.open(&arrived[..length], &mut self.plain)?;
        arrived.advance(length);
        Ok(true)
    }

    fn read_frames(&mut self, messages: &mut Vec<Message>) -> Result<(), String> {
        let mut rest = &self.plain[..];
        while !rest.is_empty() {
            if let Decoded::Message(message) =
                self.decoder.decode(&mut rest).map_err(|error| error.to_string())?
            {
                messages.push(message);
            }
        }
        Ok(())
    }

    /// Encrypts a message and queues it for the WebSocket. Before the handshake is complete, the
    /// message is dropped.
    pub(crate) fn send(&mut self, message: &Message) -> Result<(), String> {
        let Phase::Open(channel) = &mut self.state else { return Ok(()) };
        let written = &mut lock(&self.pipe.0).written;
        encode(message)
            .chunks(MAX_RECORD_PLAIN)
            .try_for_each(|part| channel.seal(part, written))
            .map_err(|error| error.to_string())
    }

    /// Takes the encrypted bytes that the WebSocket has to send.
    pub(crate) fn take_written(&mut self) -> Vec<u8> {
        std::mem::take(&mut lock(&self.pipe.0).written).into()
    }
}

fn decoder() -> Decoder {
    let mut decoder = Decoder::new(MessageKind::Block.max_payload());
    decoder.set_established();
    decoder.set_block_requested(true);
    decoder
}
