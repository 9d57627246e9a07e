//! Peers that send nothing, send slowly, or close half of the connection.

use super::client::{Session, closed, connect, header, prefixed, unique};
use super::fixture::Fixture;
use super::noise::{Handshake, Identity};
use rumormill_node::proto::{Config, DisconnectReason, Timing};
use rumormill_node::testing::nodes::PATIENT;
use rumormill_node::wire::{Message, encode};
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::sleep;

/// Enough for the honest handshakes on a busy machine, and between the default timeouts of 3 s and
/// 10 s. The tests in `src/net` check those in virtual time.
const DEADLINE: Duration = Duration::from_secs(4);
/// Time between two bytes of a slow peer.
const INTERVAL: Duration = Duration::from_millis(250);
/// A slow peer is disconnected before it has sent so many bytes. A busy machine delays them as much
/// as the node, which runs on the same thread.
const SLOW_BYTES: usize = 38;

fn short_timeouts(config: &mut Config) {
    config.timing = Timing { handshake: DEADLINE, frame: DEADLINE, ..PATIENT };
}

/// Writes the bytes slowly. Checks that the node closes the connection before they are complete,
/// but not before the deadline that started after `began`.
async fn check_timeout(stream: &mut TcpStream, bytes: &[u8], began: Instant) {
    let (mut reader, mut writer) = stream.split();
    let reading =
        async { while reader.read(&mut [0; 4_096]).await.is_ok_and(|count| count > 0) {} };
    let writing = async {
        for byte in &bytes[..SLOW_BYTES.min(bytes.len() - 1)] {
            if writer.write_all(&[*byte]).await.is_err() {
                return;
            }
            sleep(INTERVAL).await;
        }
        panic!("the connection stays open");
    };
    tokio::select! {
        biased;
        () = reading => {}
        () = writing => {}
    }
    assert!(began.elapsed() >= DEADLINE * 9 / 10, "too early");
}

/// The clients stop after connecting, after the first message, and after the transport's handshake.
#[tokio::test]
async fn silent_peers_time_out() {
    let fixture = Fixture::with(short_timeouts).await;
    let began = Instant::now();
    let mut connected = connect(fixture.address(), 1).await;
    let mut first_message = connect(fixture.address(), 2).await;
    first_message
        .write_all(&prefixed(&Handshake::new(&Identity::new(2), true, unique()).write(0)))
        .await
        .unwrap();
    let mut authenticated = fixture.connect(3).await;
    for stream in [&mut connected, &mut first_message, &mut authenticated.stream] {
        closed(stream).await;
        assert!(began.elapsed() >= DEADLINE * 9 / 10, "too early");
    }
    assert_eq!(
        fixture.disconnect_reason(authenticated.id()).await,
        DisconnectReason::HandshakeTimeout
    );
    assert_eq!(fixture.reputation_change(authenticated.id()), 0, "silence is not misbehavior");
    fixture.finish().await;
}

#[tokio::test]
async fn slow_handshakes_time_out_at_every_step() {
    let fixture = Fixture::with(short_timeouts).await;
    let began = Instant::now();
    let message = prefixed(&Handshake::new(&Identity::new(1), true, unique()).write(0));
    let mut first = connect(fixture.address(), 1).await;
    let mut third = connect(fixture.address(), 2).await;
    third
        .write_all(&prefixed(&Handshake::new(&Identity::new(2), true, unique()).write(0)))
        .await
        .unwrap();
    let mut authenticated = fixture.connect(3).await;
    let hello = Message::Handshake { hello: authenticated.hello(&fixture.lab.spec) };
    let record = authenticated.seal(&encode(&hello));
    let mut third_message = [0; 160];
    third_message[..2].copy_from_slice(&160u16.to_be_bytes());
    tokio::join!(
        check_timeout(&mut first, &message, began),
        check_timeout(&mut third, &third_message, began),
        check_timeout(&mut authenticated.stream, &record, began)
    );
    fixture.finish().await;
}

/// One byte per record, one byte of a record at a time, and an unknown message that never ends.
#[tokio::test]
async fn slow_frames_time_out() {
    let fixture = Fixture::with(short_timeouts).await;
    let began = Instant::now();
    let mut records = fixture.connect_peer(1).await;
    let mut bytes = fixture.connect_peer(2).await;
    let mut unknown = fixture.connect_peer(3).await;
    let frame = encode(&Message::GetHeaders { locator: vec![fixture.lab.spec.genesis_id(); 50] });
    let tiny_records: Vec<u8> = frame.iter().flat_map(|byte| records.seal(&[*byte])).collect();
    bytes.write(&frame[..10]).await;
    let record = bytes.seal(&frame[10..]);
    let skipped: Vec<u8> =
        header(0xee, 600).iter().chain(&[0; 600]).flat_map(|byte| unknown.seal(&[*byte])).collect();
    tokio::join!(
        check_timeout(&mut records.stream, &tiny_records, began),
        check_timeout(&mut bytes.stream, &record, began),
        check_timeout(&mut unknown.stream, &skipped, began)
    );
    for session in [&records, &bytes, &unknown] {
        assert_eq!(fixture.disconnect_reason(session.id()).await, DisconnectReason::FrameTimeout);
    }
    fixture.finish().await;
}

/// The node does not wait for a timeout.
#[tokio::test]
async fn half_closed_connections_end_at_once_at_every_step() {
    let fixture = Fixture::patient().await;
    for step in 0..5 {
        let identity = Identity::new(step);
        let mut stream = connect(fixture.address(), step).await;
        if step < 2 {
            if step == 1 {
                stream
                    .write_all(&prefixed(&Handshake::new(&identity, true, unique()).write(0)))
                    .await
                    .unwrap();
            }
            stream.shutdown().await.unwrap();
            closed(&mut stream).await;
            continue;
        }
        let mut session = Session::dial(stream, &identity).await;
        if step > 2 {
            session.handshake(&fixture.lab.spec).await;
        }
        if step > 3 {
            let record = session.seal(&encode(&Message::GetPeers));
            session.write_raw(&record[..10]).await;
        }
        session.stream.shutdown().await.unwrap();
        session.receive_all().await;
        assert_eq!(fixture.disconnect_reason(session.id()).await, DisconnectReason::ClosedByPeer);
    }
    fixture.finish().await;
}
