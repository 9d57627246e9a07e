//! Compares a capture with the bytes that a proxy sees on a plain TCP connection.

use rumormill_node::capture::limits::FRAME_START;
use rumormill_node::capture::{Content, FrameSample, Query, Scope};
use rumormill_node::net::Transport;
use rumormill_node::proto::{Bandwidth, Command, Config, DiscoveryConfig, Event, NatTraversal};
use rumormill_node::testing::gossip::noise;
use rumormill_node::testing::nodes::{Lab, NEVER, PATIENT, address, config};
use rumormill_node::wire::limits::MAX_WHOLE_DATA;
use rumormill_node::wire::{decode, encode};
use std::net::{Ipv4Addr, SocketAddr};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// Bytes before the first frame: `rumormill/plain/1` and a node id.
const GREETING: usize = 17 + 32;
const CHUNK_CODES: std::ops::Range<u8> = 0x60..0x64;
const COMPRESSED: u8 = 0x80;

async fn copy(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> Vec<u8> {
    let mut seen = Vec::new();
    loop {
        let known = seen.len();
        if !from.read_buf(&mut seen).await.is_ok_and(|count| count > 0) {
            let _ = to.shutdown().await;
            return seen;
        }
        let _ = to.write_all(&seen[known..]).await;
    }
}

/// Forwards one connection. Returns what the dialer has sent, and what it has got.
async fn proxy(listener: TcpListener, target: SocketAddr) -> (Vec<u8>, Vec<u8>) {
    let (mut dialer, _) = listener.accept().await.unwrap();
    let mut target = TcpStream::connect(target).await.unwrap();
    let (from_dialer, to_dialer) = dialer.split();
    let (from_target, to_target) = target.split();
    tokio::join!(copy(from_dialer, to_target), copy(from_target, to_dialer))
}

fn size(bytes: &[u8]) -> usize {
    4 + u32::from_le_bytes(*bytes.first_chunk().unwrap()) as usize
}

/// Splits a stream into frames without the node's reader, and says of each what a capture has to.
fn frames(stream: &[u8], is_sent: bool) -> Vec<FrameSample> {
    let mut rest = &stream[GREETING..];
    let mut chunks: [Vec<u8>; 4] = Default::default();
    let mut frames = Vec::new();
    while !rest.is_empty() {
        let piece;
        (piece, rest) = rest.split_at(size(rest));

        let is_chunked = CHUNK_CODES.contains(&piece[4]);
        let mut frame = piece.to_vec();
        if is_chunked {
            let buffer = &mut chunks[usize::from(piece[4] - CHUNK_CODES.start)];
            buffer.extend_from_slice(&piece[5..]);
            if buffer.len() < size(buffer) {
                continue;
            }
            frame = std::mem::take(buffer);
        }

        let compressed = (frame[4] & COMPRESSED != 0).then_some(frame.len() as u32);
        if compressed.is_some() {
            frame = encode(&decode(frame[4], &frame[5..]).unwrap().unwrap()).to_vec();
        }
        let start = frame[..frame.len().min(FRAME_START)].into();
        frames.push(FrameSample {
            index: 0,
            is_sent,
            size: frame.len() as u32,
            compressed,
            is_chunked,
            start,
        });
    }
    frames
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn captured_frames_are_those_that_the_connection_has_carried() {
    let lab = Lab::new();
    let start = async |number, bootstrap: &[SocketAddr]| {
        // A limited bandwidth turns on compression and small chunks. Without pings, nothing is
        // displaced on a slow machine.
        let config = Config {
            bandwidth: Bandwidth { peer: Some(200_000), total: None },
            timing: rumormill_node::proto::Timing { ping: NEVER, ..PATIENT },
            discovery: DiscoveryConfig::FIXED,
            traversal: NatTraversal::Off,
            ..config(bootstrap, false)
        };
        let (builder, events) = lab.node(number, config);
        (builder.transport(Transport::Plain).capture(Scope::All).spawn().await.unwrap(), events)
    };
    let (alice, alice_events) = start(1, &[]).await;
    for height in 1..=3 {
        alice.command(Command::MineBlock);
        alice_events.reaches_height(height).await;
    }

    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let (bob, bob_events) = start(2, &[listener.local_addr().unwrap()]).await;
    let carried = tokio::spawn(proxy(listener, address(&alice)));
    bob_events.reaches_height(3).await;

    // The noise is the largest message that isn't cut into pieces, so it needs chunks.
    let noise = noise(MAX_WHOLE_DATA);
    for (kind, data) in [("zeros", vec![0; 5_000]), ("noise", noise)] {
        for (node, events) in [(&alice, &bob_events), (&bob, &alice_events)] {
            let known = events.count();
            node.publish("test", kind, data.clone()).unwrap();
            let is_it = |event: &Event| {
                matches!(
                    event,
                    Event::Published { kind: got, from: Some(_), .. } if got == kind
                )
            };
            events.wait_for_after(known, kind, is_it).await;
        }
    }
    let capture = bob.capture().unwrap().clone();
    alice.stop().await.unwrap();
    bob_events.wait_for("the end", |event| matches!(event, Event::Disconnected { .. })).await;
    let (sent, received) = carried.await.unwrap();
    bob.stop().await.unwrap();

    let entries = capture.read(Query::default()).into_iter();
    let captured: Vec<FrameSample> = entries
        .filter_map(
            |entry| if let Content::Frame(frame) = entry.content { Some(frame) } else { None },
        )
        .collect();
    assert!(captured.iter().zip(0..).all(|(frame, index)| frame.index == index));

    for (is_sent, stream) in [(true, sent), (false, received)] {
        let own: Vec<FrameSample> = captured
            .iter()
            .filter(|frame| frame.is_sent == is_sent)
            .map(|frame| FrameSample { index: 0, ..frame.clone() })
            .collect();
        assert_eq!(own, frames(&stream, is_sent));
        assert!(
            own.iter().any(|frame| frame.compressed.is_some())
                && own.iter().any(|frame| frame.is_chunked),
            "{own:?}"
        );
    }
}
