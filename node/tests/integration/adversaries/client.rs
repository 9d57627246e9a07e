//! A raw client: a socket, its own encryption, and any bytes that an attack needs. It can stop at
//! any step.

use super::noise::{Cipher, Handshake, Identity, TAG};
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::testing::nodes::TIMEOUT;
use rumormill_node::testing::raw_peer;
use rumormill_node::wire::{Hello, Message, decode, encode};
use std::assert_matches;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

/// Connects from an address that only this number uses, where the system has several on loopback. A
/// ban of the address affects no other client.
pub(crate) async fn connect(to: SocketAddr, number: u32) -> TcpStream {
    connect_with(to, number, None).await
}

/// Like [`connect`], with a receive buffer of this size.
pub(crate) async fn connect_with(
    to: SocketAddr,
    number: u32,
    receive_buffer: Option<u32>,
) -> TcpStream {
    let socket = if to.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.unwrap();
    if cfg!(target_os = "linux") && to.is_ipv4() {
        let [_, high, middle, low] = number.to_be_bytes();
        socket.bind(SocketAddr::from((Ipv4Addr::new(127, 66 + high, middle, low), 0))).unwrap();
    }
    if let Some(bytes) = receive_buffer {
        socket.set_recv_buffer_size(bytes).unwrap();
    }
    // macOS refuses this once the node has reset the connection.
    socket.set_nodelay(true).unwrap();
    timeout(TIMEOUT, socket.connect(to)).await.expect("the connection is not accepted").unwrap()
}

/// Adds the length prefix of a handshake message or record.
pub(crate) fn prefixed(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u16).to_be_bytes()[..], bytes].concat()
}

/// Reads a handshake message or record. Returns `None` if the connection closes.
pub(crate) async fn read_prefixed(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let read = async {
        let length = stream.read_u16().await.ok()?;
        let mut bytes = vec![0; length.into()];
        stream.read_exact(&mut bytes).await.ok()?;
        Some(bytes)
    };
    timeout(TIMEOUT, read).await.expect("neither an answer nor a close")
}

/// Reads until the node closes the connection.
pub(crate) async fn closed(stream: &mut TcpStream) {
    let reading =
        async { while stream.read(&mut [0; 4_096]).await.is_ok_and(|count| count > 0) {} };
    timeout(TIMEOUT, reading).await.expect("the connection stays open");
}

/// Returns bytes that are never the same twice.
pub(crate) fn unique() -> [u8; 32] {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let mut bytes = [7; 32];
    bytes[..8].copy_from_slice(&NEXT.fetch_add(1, Ordering::Relaxed).to_be_bytes());
    bytes
}

/// Encodes a frame with any payload.
pub(crate) fn frame(code: u8, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32 + 1).to_le_bytes()[..], &[code], payload].concat()
}

/// Encodes only the header of a frame with a payload of this length.
pub(crate) fn header(code: u8, payload: usize) -> Vec<u8> {
    [&(payload as u32).wrapping_add(1).to_le_bytes()[..], &[code]].concat()
}

/// An encrypted connection.
pub(crate) struct Session {
    pub stream: TcpStream,
    pub identity: Identity,
    /// The node id at the other end.
    pub peer: NodeId,
    /// All bytes written, for replays.
    pub written: Vec<u8>,
    sealing: Cipher,
    opening: Cipher,
    plain: Vec<u8>,
    /// Code of the last received frame.
    pub last_code: u8,
}

impl Session {
    /// Performs the transport's handshake as the dialer.
    pub(crate) async fn dial(stream: TcpStream, identity: &Identity) -> Self {
        Self::try_dial(stream, identity).await.expect("closed during the transport's handshake")
    }

    /// Like [`Self::dial`]. Returns `None` if the node closes the connection.
    pub(crate) async fn try_dial(mut stream: TcpStream, identity: &Identity) -> Option<Self> {
        let mut handshake = Handshake::new(identity, true, unique());
        let mut written = prefixed(&handshake.write(0));
        stream.write_all(&written).await.ok()?;
        let answer = read_prefixed(&mut stream).await?;
        let peer = handshake.read(1, &answer).flatten().expect("an invalid answer");
        let last = prefixed(&handshake.write(2));
        stream.write_all(&last).await.ok()?;
        written.extend(last);
        let (sealing, opening) = handshake.finish();
        Some(Self {
            stream,
            identity: identity.clone(),
            peer,
            written,
            sealing,
            opening,
            plain: Vec::new(),
            last_code: 0,
        })
    }

    /// Performs the transport's handshake as the listener.
    pub(crate) async fn accept(mut stream: TcpStream, identity: &Identity) -> Self {
        let mut handshake = Handshake::new(identity, false, unique());
        let first = read_prefixed(&mut stream).await.expect("no first message");
        handshake.read(0, &first).expect("an invalid first message");
        let written = prefixed(&handshake.write(1));
        stream.write_all(&written).await.unwrap();
        let last = read_prefixed(&mut stream).await.expect("no last message");
        let peer = handshake.read(2, &last).flatten().expect("an invalid last message");
        let (sealing, opening) = handshake.finish();
        Self {
            stream,
            identity: identity.clone(),
            peer,
            written,
            sealing,
            opening,
            plain: Vec::new(),
            last_code: 0,
        }
    }

    /// The client's node id.
    pub(crate) fn id(&self) -> NodeId {
        self.identity.id()
    }

    /// Encrypts bytes as one record.
    pub(crate) fn seal(&mut self, plain: &[u8]) -> Vec<u8> {
        prefixed(&self.sealing.seal(&[], plain))
    }

    /// Writes bytes without encryption. Returns false if the connection is closed.
    pub(crate) async fn write_raw(&mut self, bytes: &[u8]) -> bool {
        let written = timeout(TIMEOUT, self.stream.write_all(bytes))
            .await
            .expect("the node does not read")
            .is_ok();
        self.written.extend_from_slice(bytes);
        written
    }

    /// Encrypts and writes bytes. Returns false if the connection is closed.
    pub(crate) async fn write(&mut self, plain: &[u8]) -> bool {
        for piece in plain.chunks(65_000) {
            let record = self.seal(piece);
            if !self.write_raw(&record).await {
                return false;
            }
        }
        true
    }

    pub(crate) async fn send(&mut self, message: &Message) -> bool {
        self.write(&encode(message)).await
    }

    /// Receives the next message and answers pings. Returns `None` if the connection closes.
    pub(crate) async fn receive(&mut self) -> Option<Message> {
        // Pings would renew the timeout of each read forever.
        let deadline = Instant::now() + TIMEOUT;
        loop {
            assert!(Instant::now() < deadline, "the node sends nothing but pings");
            if let Some((length, rest)) = self.plain.split_first_chunk::<4>() {
                let length = u32::from_le_bytes(*length) as usize;
                if rest.len() >= length {
                    self.last_code = rest[0];
                    let message = decode(rest[0], &rest[1..length])
                        .expect("nodes send no malformed messages");
                    self.plain.drain(..4 + length);
                    match message.expect("nodes send no unknown messages") {
                        Message::Ping { nonce, time } => {
                            self.send(&Message::Pong { nonce, time }).await;
                        }
                        message => return Some(message),
                    }
                    continue;
                }
            }
            let record = read_prefixed(&mut self.stream).await?;
            assert!(record.len() > TAG, "nodes send no empty records");
            self.plain.extend(self.opening.open(&[], &record).expect("nodes send valid records"));
        }
    }

    /// Receives all messages until the node closes its side, and closes the other. A node waits for
    /// that for a moment.
    pub(crate) async fn receive_all(&mut self) -> Vec<Message> {
        let (mut messages, deadline) = (Vec::new(), Instant::now() + TIMEOUT);
        while let Some(message) = self.receive().await {
            assert!(Instant::now() < deadline, "the node does not close the connection");
            messages.push(message);
        }
        let _ = self.stream.shutdown().await;
        messages
    }

    /// Receives messages until `find` returns a result.
    pub(crate) async fn find<T>(
        &mut self,
        what: &str,
        mut find: impl FnMut(Message) -> Option<T>,
    ) -> T {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            assert!(Instant::now() < deadline, "not within {TIMEOUT:?}: {what}");
            let message = self.receive().await.unwrap_or_else(|| panic!("closed before {what}"));
            if let Some(found) = find(message) {
                return found;
            }
        }
    }

    /// Waits for a message that matches.
    pub(crate) async fn wait_for(&mut self, what: &str, matches: impl Fn(&Message) -> bool) {
        self.find(what, |message| matches(&message).then_some(())).await;
    }

    /// Sends a ping and waits for its pong, by which the node has handled everything sent before.
    pub(crate) async fn ping(&mut self) {
        let sent = u64::from_be_bytes(unique()[..8].try_into().unwrap());
        assert!(
            self.send(&Message::Ping { nonce: sent, time: 0 }).await,
            "the connection is closed"
        );
        self.wait_for(
            "a pong",
            |message| matches!(message, Message::Pong { nonce, .. } if *nonce == sent),
        )
        .await;
    }

    /// Returns the hello of an honest node.
    pub(crate) fn hello(&self, spec: &ChainSpec) -> Hello {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        Hello { time: now.as_millis() as u64, ..raw_peer::hello(spec, self.id()) }
    }

    /// Completes the handshake of a client that dialed.
    pub(crate) async fn handshake(&mut self, spec: &ChainSpec) {
        let hello = self.hello(spec);
        assert!(self.send(&Message::Handshake { hello }).await, "the connection is closed");
        let answer = self.receive().await.expect("an honest hello is refused");
        assert_matches!(answer, Message::HandshakeAck { version: 1, .. });
    }

    /// Completes the handshake of a client that was dialed.
    pub(crate) async fn acknowledge(&mut self, spec: &ChainSpec) {
        self.wait_for("a hello", |message| matches!(message, Message::Handshake { .. })).await;
        let hello = self.hello(spec);
        self.send(&Message::HandshakeAck { hello, version: 1, seen: [0; 16] }).await;
    }
}
