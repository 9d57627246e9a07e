//! Invalid frames and records.

use super::client::{Session, frame, header};
use super::fixture::Fixture;
use super::samples::messages;
use rumormill_node::proto::limits::UNKNOWN_MESSAGES;
use rumormill_node::proto::{Bandwidth, DisconnectReason, Misbehavior};
use rumormill_node::wire::limits::{MAX_HANDSHAKE_PAYLOAD, MAX_PAYLOAD};
use rumormill_node::wire::{Capabilities, ErrorCode, Hello, Message, MessageKind, encode};
use std::assert_matches;
use tokio::io::AsyncWriteExt;

/// The reputation that a malformed frame costs, in hundredths.
const PENALTY: i32 = -2_000;

/// Checks that the victim reports a malformed frame, disconnects, and lowers the reputation.
async fn check_malformed(fixture: &Fixture, mut session: Session, what: &str) {
    let received = session.receive_all().await;
    let is_reported = received
        .iter()
        .any(|message| matches!(message, Message::Error { code: ErrorCode::BadMessage, .. }));
    assert!(is_reported, "{what}: {received:?}");
    let reason = fixture.disconnect_reason(session.id()).await;
    assert_eq!(reason.misbehavior(), Some(Misbehavior::MalformedFrame), "{what}");
    assert_eq!(fixture.reputation_change(session.id()), PENALTY, "{what}");
    assert!(!fixture.is_banned(session.id()), "{what}");
}

#[tokio::test]
async fn large_frames_before_the_handshake_are_rejected() {
    let fixture = Fixture::new().await;
    let codes = MessageKind::ALL.iter().map(|kind| *kind as u8).chain([0x00, 0xee]);
    for (number, code) in codes.enumerate() {
        let mut session = fixture.connect(number as u32).await;
        session.write(&header(code, MAX_HANDSHAKE_PAYLOAD + 1)).await;
        check_malformed(&fixture, session, &format!("{code:#x}")).await;
    }
    // An unknown message within the limit is skipped, and the handshake can follow.
    let mut session = fixture.connect(100).await;
    session.write(&frame(0xee, &[0; MAX_HANDSHAKE_PAYLOAD])).await;
    session.handshake(&fixture.lab.spec).await;
    session.ping().await;
    fixture.finish().await;
}

#[tokio::test]
async fn frames_above_the_limit_of_their_kind_are_rejected() {
    let fixture = Fixture::new().await;
    for (number, kind) in MessageKind::ALL.iter().enumerate() {
        let mut session = fixture.connect_peer(number as u32).await;
        session.write(&header(*kind as u8, kind.max_payload() + 1)).await;
        check_malformed(&fixture, session, &format!("{kind:?}")).await;
    }
    let mut session = fixture.connect_peer(100).await;
    session.write(&header(0xee, MAX_PAYLOAD + 1)).await;
    check_malformed(&fixture, session, "an unknown kind").await;
    let mut session = fixture.connect_peer(101).await;
    session.write(&[0; 4]).await;
    check_malformed(&fixture, session, "an empty frame").await;
    fixture.finish().await;
}

#[tokio::test]
async fn frames_with_missing_or_extra_bytes_are_rejected() {
    let fixture = Fixture::new().await;
    for number in 0..MessageKind::ALL.len() {
        let mut session = fixture.connect_peer(number as u32).await;
        let message = &messages(&fixture.lab.spec, &session.hello(&fixture.lab.spec), 0, 1)[number];
        let valid = encode(message);
        session.write(&frame(valid[4], &[&valid[5..], &[0]].concat())).await;
        check_malformed(&fixture, session, &format!("{message:?} with an extra byte")).await;
        if valid.len() > 5 {
            let mut session = fixture.connect_peer(100 + number as u32).await;
            session.write(&frame(valid[4], &valid[5..valid.len() - 1])).await;
            check_malformed(&fixture, session, &format!("{message:?} with a missing byte")).await;
        }
    }
    fixture.finish().await;
}

/// A newer peer may know more messages.
#[tokio::test]
async fn unknown_messages_are_skipped_up_to_a_limit() {
    let fixture = Fixture::new().await;
    let mut session = fixture.connect_peer(1).await;
    let known: Vec<u8> = MessageKind::ALL.iter().map(|kind| *kind as u8).collect();
    // The highest bit stands for compression, and these codes are chunks.
    let is_unknown = |code: &u8| !known.contains(&(code & 0x7f)) && !(0x60..0x64).contains(code);
    let unknown: Vec<u8> = (0..=255).filter(is_unknown).take(UNKNOWN_MESSAGES as usize).collect();
    for code in &unknown {
        session.write(&frame(*code, &[*code; 3_000])).await;
    }
    session.ping().await;
    assert_eq!(fixture.reputation_change(session.id()), 0);
    session.write(&frame(0xee, b"one too many")).await;
    session.receive_all().await;
    let reason = fixture.disconnect_reason(session.id()).await;
    assert_eq!(reason.misbehavior(), Some(Misbehavior::UnknownMessages));
    assert_eq!(fixture.reputation_change(session.id()), PENALTY);
    assert!(!fixture.is_banned(session.id()));
    fixture.finish().await;
}

/// In each byte of a record, including its length. Valid records follow, which the victim must not
/// handle.
#[tokio::test]
async fn flipped_bit_in_a_record_ends_the_connection() {
    let fixture = Fixture::new().await;
    let ping = encode(&Message::Ping { nonce: 7, time: 0 });
    let length = 2 + ping.len() + 16;
    for at in 0..length {
        let mut session = fixture.connect_peer(at as u32).await;
        session.ping().await;
        let mut record = session.seal(&ping);
        assert_eq!(record.len(), length);
        record[at] ^= 1 << (at % 8);
        session.write_raw(&record).await;
        // Enough for any length that the changed record may have.
        for _ in 0..2 {
            let more = session.seal(&[&ping[..], &[0; 60_000]].concat());
            session.write_raw(&more).await;
        }
        let received = session.receive_all().await;
        assert!(
            !received.iter().any(|message| matches!(message, Message::Pong { nonce: 7, .. })),
            "byte {at}: {received:?}"
        );
        let reason = fixture.disconnect_reason(session.id()).await;
        assert_matches!(reason, DisconnectReason::Encryption(_), "byte {at}: {reason}");
    }
    fixture.finish().await;
}

#[tokio::test]
async fn incomplete_frames_are_ignored_when_the_stream_ends() {
    let fixture = Fixture::new().await;
    let mut number = 0;
    for kind in [
        MessageKind::Ping,
        MessageKind::GetHeaders,
        MessageKind::Announce,
        MessageKind::Transactions,
    ] {
        let session = fixture.connect(0).await;
        let all = messages(&fixture.lab.spec, &session.hello(&fixture.lab.spec), 0, 1);
        let complete = encode(all.iter().find(|message| message.kind() == kind).unwrap());
        for end in (1..complete.len()).step_by(1 + complete.len() / 24) {
            number += 1;
            let mut session = fixture.connect_peer(number).await;
            session.write(&complete[..end]).await;
            session.stream.shutdown().await.unwrap();
            session.receive_all().await;
            assert_eq!(
                fixture.disconnect_reason(session.id()).await,
                DisconnectReason::ClosedByPeer
            );
            assert_eq!(fixture.reputation_change(session.id()), 0);
        }
    }
    fixture.finish().await;
}

#[tokio::test]
async fn messages_are_compressed_if_bandwidth_is_limited_and_the_client_supports_it() {
    let fixture = Fixture::with(|config| config.bandwidth = Bandwidth::PUBLIC).await;
    fixture.events.reaches_height(20).await;
    for (number, capabilities) in [(1, Capabilities::RELAY), (2, Capabilities::COMPRESSION)] {
        let mut session = fixture.connect(number).await;
        let hello = Hello { capabilities, ..session.hello(&fixture.lab.spec) };
        session.send(&Message::Handshake { hello }).await;
        session
            .wait_for("an acknowledgment", |message| {
                matches!(message, Message::HandshakeAck { .. })
            })
            .await;
        session.send(&Message::GetHeaders { locator: vec![fixture.lab.spec.genesis_id()] }).await;
        session
            .wait_for("headers", |message| matches!(message, Message::Headers { answer: true, .. }))
            .await;
        let expected = if capabilities == Capabilities::COMPRESSION { 0x21 | 0x80 } else { 0x21 };
        assert_eq!(session.last_code, expected);
    }
    fixture.finish().await;
}
