//! A client that connects to a node and completes both handshakes, without running a node.

use crate::chain::{ChainSpec, KeyPair, NodeId};
use crate::net::Transport;
use crate::net::quic::Endpoints;
use crate::net::secure::{Channel, Credentials, SecureError, Secured, secure};
use crate::net::stream::Stream;
use crate::proto::Direction;
use crate::wire::{
    Capabilities, Frame, FrameReader, GoodbyeReason, Hello, Message, decode, encode,
};
use bytes::BytesMut;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Returns the hello of an honest node that does not listen, and has only the genesis block.
pub fn hello(spec: &ChainSpec, node: NodeId) -> Hello {
    let tip = spec.genesis_id();
    Hello {
        version_lowest: 1,
        version_highest: 1,
        chain: spec.chain,
        genesis: tip,
        node,
        agent: "raw/1".to_owned(),
        port: 0,
        height: 0,
        work: 0,
        tip,
        capabilities: Capabilities::RELAY,
        time: 0,
        nonce: 7,
    }
}

pub struct RawPeer {
    credentials: Credentials,
    quic: Option<Endpoints>,
    hello: bytes::Bytes,
}

impl RawPeer {
    pub fn new(seed: [u8; 32], transport: Transport, spec: &ChainSpec) -> Self {
        let keys = KeyPair::from_seed(seed);
        let hello = encode(&Message::Handshake { hello: hello(spec, keys.node_id()) });
        let credentials = Credentials::new(transport, &keys).unwrap();
        let quic = if let Credentials::Quic(identity) = &credentials {
            Some(Endpoints::new(identity, crate::proto::Timing::PUBLIC.pong).unwrap())
        } else {
            None
        };
        Self { credentials, quic, hello }
    }

    async fn secure(&self, node: SocketAddr) -> Result<(Stream, Secured), SecureError> {
        if let Some(endpoints) = &self.quic {
            return endpoints.connect(node).await;
        }
        let mut stream = TcpStream::connect(node).await.expect("a TCP connection");
        stream.set_nodelay(true).unwrap();
        let secured = secure(&mut stream, &self.credentials, Direction::Outbound).await?;
        Ok((Stream::Tcp(stream), secured))
    }

    /// Connects to a node. Returns `None` if the node is full, whether it said so before or after
    /// the transport's handshake.
    pub async fn connect(&self, node: SocketAddr) -> Option<(Stream, Box<Channel>)> {
        let (mut stream, mut channel) = match self.secure(node).await {
            Ok((stream, Secured { channel, .. })) => (stream, Box::new(channel)),
            Err(SecureError::Full) => return None,
            Err(error) => panic!("{error}"),
        };
        let mut sealed = BytesMut::new();
        channel.seal(&self.hello, &mut sealed).unwrap();
        // This fails if the node has sent `Goodbye` and closed. The message can still be read.
        let _ = stream.write_all(&sealed).await;
        let (mut received, mut plain, mut frames) =
            (Vec::new(), BytesMut::new(), FrameReader::default());
        loop {
            while let Some(length) = channel.next(&received).unwrap() {
                channel.open(&received[..length], &mut plain).unwrap();
                received.drain(..length);
                let mut rest = &plain[..];
                while let Some(frame) = frames.next(&mut rest).unwrap() {
                    let Frame::Known { code, payload, .. } = frame else { continue };
                    match decode(code, payload).unwrap() {
                        Some(Message::HandshakeAck { .. }) => return Some((stream, channel)),
                        Some(Message::Goodbye { reason: GoodbyeReason::Full }) => return None,
                        other => panic!("neither accepted nor refused: {other:?}"),
                    }
                }
            }
            let mut bytes = [0; 1_000];
            match stream.read(&mut bytes).await {
                Ok(count @ 1..) => received.extend_from_slice(&bytes[..count]),
                closed => panic!("closed without an answer: {closed:?}"),
            }
        }
    }
}
