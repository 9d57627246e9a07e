//! A bare flood: each node forwards a new message to all neighbors but the one it came from.

use crate::deliveries::{Deliveries, id};
use crate::network::Network;
use crate::{Publish, Result};
use snow::{Builder, StatelessTransportState};
use std::collections::HashSet;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// The Noise handshake pattern, with the same ciphers that Rumormill uses.
const PATTERN: &str = "Noise_NN_25519_AESGCM_SHA256";
const TAG: usize = 16;
/// Longest plaintext of a Noise message.
const MAX_PLAIN: usize = 65_535 - TAG;
/// How many encrypted bytes accumulate before they are written to the socket.
const WRITE_BATCH: usize = 256 << 10;
const READ_BUFFER: usize = 16 << 10;

struct Node {
    index: usize,
    seen: Mutex<HashSet<u64>>,
    /// The send queue of the connection to each neighbor.
    neighbors: Vec<UnboundedSender<Arc<[u8]>>>,
    deliveries: Arc<Deliveries>,
}

impl Node {
    /// Delivers and forwards a message, unless it was seen before. `from` is the index of the
    /// neighbor that sent it, or `None` if this node publishes it.
    fn relay(&self, message: &[u8], from: Option<usize>) {
        if !self.seen.lock().expect("no panic").insert(id(message)) {
            return;
        }
        if from.is_some() {
            self.deliveries.record(self.index, message);
        }
        let message: Arc<[u8]> = message.into();
        for (_, neighbor) in
            self.neighbors.iter().enumerate().filter(|(position, _)| Some(*position) != from)
        {
            // Sending only fails once the round has ended.
            let _ = neighbor.send(Arc::clone(&message));
        }
    }

    /// Decrypts the Noise records from the neighbor at index `from`, and relays the messages in
    /// them.
    async fn receive(
        &self,
        from: usize,
        socket: OwnedReadHalf,
        noise: &StatelessTransportState,
    ) -> Result<()> {
        let mut socket = BufReader::with_capacity(READ_BUFFER, socket);
        let mut record = Vec::new();
        // `plain[..end]` is the plaintext that hasn't been relayed yet.
        let mut plain = Vec::new();
        let mut end = 0;
        for nonce in 0.. {
            record.resize(usize::from(socket.read_u16().await?), 0);
            socket.read_exact(&mut record).await?;
            // `plain` never shrinks, because growing it again would cost the time to write zeros.
            plain.resize(plain.len().max(end + record.len()), 0);
            end += noise.read_message(nonce, &record, &mut plain[end..])?;

            let mut rest = &plain[..end];
            while let Some((length, frames)) = rest.split_first_chunk()
                && let Some((message, next)) =
                    frames.split_at_checked(u32::from_be_bytes(*length) as usize)
            {
                self.relay(message, Some(from));
                rest = next;
            }

            // An incomplete message moves to the front, where the next record continues it.
            let left = rest.len();
            plain.copy_within(end - left..end, 0);
            end = left;
        }
        Ok(())
    }
}

/// Encrypts and sends the queued messages in as few Noise records and socket writes as possible.
async fn send(
    mut queue: UnboundedReceiver<Arc<[u8]>>,
    mut socket: OwnedWriteHalf,
    noise: &StatelessTransportState,
) -> Result<()> {
    let mut messages = Vec::new();
    let mut plain = Vec::new();
    // `sealed[..end]` holds the records that haven't been written yet.
    let mut sealed = Vec::new();
    let mut end = 0;
    let mut nonce = 0;
    while queue.recv_many(&mut messages, 256).await > 0 {
        plain.clear();
        for message in messages.drain(..) {
            plain.extend_from_slice(&(message.len() as u32).to_be_bytes());
            plain.extend_from_slice(&message);
        }

        // A record is a length of two bytes, followed by the ciphertext.
        for part in plain.chunks(MAX_PLAIN) {
            sealed.resize(sealed.len().max(end + 2 + part.len() + TAG), 0);
            let length = noise.write_message(nonce, part, &mut sealed[end + 2..])?;
            sealed[end..end + 2].copy_from_slice(&(length as u16).to_be_bytes());
            end += 2 + length;
            nonce += 1;
            if end >= WRITE_BATCH {
                socket.write_all(&sealed[..end]).await?;
                end = 0;
            }
        }
        socket.write_all(&sealed[..end]).await?;
        end = 0;
    }
    Ok(())
}

/// Opens an encrypted connection and returns both ends. The Noise handshake is not measured, so it
/// runs in memory rather than over the socket.
async fn connect(listener: &TcpListener) -> Result<[(TcpStream, StatelessTransportState); 2]> {
    let address = listener.local_addr()?;
    let (dialed, (accepted, _)) = tokio::try_join!(TcpStream::connect(address), listener.accept())?;
    dialed.set_nodelay(true)?;
    accepted.set_nodelay(true)?;
    let mut initiator = Builder::new(PATTERN.parse()?).build_initiator()?;
    let mut responder = Builder::new(PATTERN.parse()?).build_responder()?;
    let (mut message, mut payload) = ([0; 128], [0; 128]);
    let length = initiator.write_message(&[], &mut message)?;
    responder.read_message(&message[..length], &mut payload)?;
    let length = responder.write_message(&[], &mut message)?;
    initiator.read_message(&message[..length], &mut payload)?;
    Ok([
        (dialed, initiator.into_stateless_transport_mode()?),
        (accepted, responder.into_stateless_transport_mode()?),
    ])
}

/// Connects the nodes directly, whatever the delays of their links, and starts them.
pub async fn start(network: &Network, deliveries: &Arc<Deliveries>) -> Result<Vec<Publish>> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let mut connections: Vec<_> = (0..network.nodes).map(|_| Vec::new()).collect();
    for link in &network.links {
        let [dialer, acceptor] = connect(&listener).await?;
        connections[link.dialer].push(dialer);
        connections[link.listener].push(acceptor);
    }
    let mut publish = Vec::new();
    for (index, connections) in connections.into_iter().enumerate() {
        let (neighbors, queues): (_, Vec<_>) =
            connections.iter().map(|_| unbounded_channel()).unzip();
        let node = Arc::new(Node {
            index,
            seen: Mutex::default(),
            neighbors,
            deliveries: Arc::clone(deliveries),
        });
        for (position, ((socket, noise), queue)) in connections.into_iter().zip(queues).enumerate()
        {
            let (reader, writer) = socket.into_split();
            let (node, noise) = (Arc::clone(&node), Arc::new(noise));
            let shared = Arc::clone(&noise);
            // Both tasks end with the round. An earlier error shows up as missed messages.
            tokio::spawn(async move { node.receive(position, reader, &shared).await });
            tokio::spawn(async move { send(queue, writer, &noise).await });
        }
        publish.push(Box::new(move |data: Vec<u8>| node.relay(&data, None)) as Publish);
    }
    Ok(publish)
}
