//! Handshakes that are replayed, invalid or out of order.

use super::client::{Session, closed, connect, frame, prefixed, read_prefixed, unique};
use super::fixture::Fixture;
use super::noise::{Handshake, Identity};
use super::samples::messages;
use rumormill_node::chain::{BlockId, ChainId};
use rumormill_node::net::secure::SecureError;
use rumormill_node::proto::{Command, DialError, DisconnectReason, Event, Misbehavior};
use rumormill_node::testing::nodes::PATIENT;
use rumormill_node::wire::{ErrorCode, GoodbyeReason, Hello, Message, MessageKind, encode};
use std::assert_matches;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

/// Replays everything that a client sent, and everything that a listener answered.
#[tokio::test]
async fn replayed_handshakes_fail() {
    let fixture = Fixture::with(|config| (config.max_outbound, config.timing) = (1, PATIENT)).await;
    let mut session = fixture.connect_peer(1).await;
    session.ping().await;
    let recorded = std::mem::take(&mut session.written);
    let victim = session.peer;
    session.stream.shutdown().await.unwrap();
    session.receive_all().await;
    fixture.disconnect_reason(session.id()).await;

    let mut replay = connect(fixture.address(), 1).await;
    replay.write_all(&recorded).await.unwrap();
    closed(&mut replay).await;
    assert_eq!(fixture.connection_count(session.id()), 1, "the replay was accepted");

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    fixture.victim.command(Command::Connect(address));
    let session = Session::accept(listener.accept().await.unwrap().0, &Identity::new(2)).await;
    assert_eq!(session.peer, victim);
    let recorded = session.written.clone();
    drop(session);
    fixture.disconnect_reason(Identity::new(2).id()).await;
    let mut replay = listener.accept().await.unwrap().0;
    read_prefixed(&mut replay).await.unwrap();
    replay.write_all(&recorded).await.unwrap();
    closed(&mut replay).await;
    let reason = fixture.events.find("a failed dial", |event| match event {
        Event::DialFailed { address: failed, reason, .. } if *failed == address => {
            Some(reason.clone())
        }
        _ => None,
    });
    assert_eq!(
        reason.await,
        DialError::Failed(SecureError::Noise(snow::Error::Decrypt).to_string())
    );
    assert_eq!(fixture.connection_count(Identity::new(2).id()), 1);
    fixture.finish().await;
}

type Change = fn(Hello) -> Hello;

/// The victim reports the reason without a penalty: the same node can connect with a valid hello.
#[tokio::test]
async fn wrong_chain_or_version_is_refused_with_the_reason() {
    let fixture = Fixture::with(|config| {
        config.max_outbound = 1;
        config.timing.redial = (Duration::from_millis(20), Duration::from_millis(50));
    })
    .await;
    let spec = &fixture.lab.spec;
    let changes: [(ErrorCode, Change); 4] = [
        (ErrorCode::WrongChain, |hello| Hello { genesis: BlockId([9; 32]), ..hello }),
        (ErrorCode::WrongChain, |hello| Hello { chain: ChainId(77), ..hello }),
        (ErrorCode::NoCommonVersion, |hello| Hello {
            version_lowest: 2,
            version_highest: u16::MAX,
            ..hello
        }),
        (ErrorCode::NoCommonVersion, |hello| Hello {
            version_lowest: u16::MAX,
            version_highest: 0,
            ..hello
        }),
    ];
    for (number, (expected, change)) in changes.into_iter().enumerate() {
        let number = number as u32 + 1;
        let mut session = fixture.connect(number).await;
        let hello = change(session.hello(spec));
        session.send(&Message::Handshake { hello }).await;
        let received = session.receive_all().await;
        let is_expected = |message: &Message| {
            matches!(
                message,
                Message::Error { code, text } if *code == expected && !text.is_empty()
            )
        };
        assert!(received.len() == 1 && is_expected(&received[0]), "{received:?}");
        fixture.disconnect_reason(session.id()).await;
        assert!(fixture.reputation_change(session.id()) == 0 && !fixture.is_banned(session.id()));
        fixture.connect_peer(number).await.ping().await;
    }

    // After a dial to another chain, the next one is much later than after other failures.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    fixture.victim.command(Command::Connect(address));
    let mut session = Session::accept(listener.accept().await.unwrap().0, &Identity::new(50)).await;
    session.wait_for("a hello", |message| matches!(message, Message::Handshake { .. })).await;
    let hello = Hello { genesis: BlockId([9; 32]), ..session.hello(spec) };
    session.send(&Message::HandshakeAck { hello, version: 1, seen: [0; 16] }).await;
    let received = session.receive_all().await;
    assert_matches!(&received[..], [Message::Error { code: ErrorCode::WrongChain, .. }]);
    fixture.disconnect_reason(session.id()).await;
    for _ in 0..5 {
        fixture.check_with_new_block().await;
    }
    let dials = |event: &Event| {
        matches!(event, Event::Connecting { address: dialed } if *dialed == address).then_some(())
    };
    assert_eq!(fixture.events.collect(0, dials).len(), 1, "it was dialed again");
    assert!(!fixture.is_banned(session.id()));
    fixture.finish().await;
}

async fn check_unexpected(fixture: &Fixture, mut session: Session, message: &Message) {
    session.send(message).await;
    session.receive_all().await;
    let reason = fixture.disconnect_reason(session.id()).await;
    assert_eq!(reason.misbehavior(), Some(Misbehavior::UnexpectedMessage), "{message:?}: {reason}");
    assert_eq!(fixture.reputation_change(session.id()), -2_000, "{message:?}");
}

#[tokio::test]
async fn unexpected_messages_end_the_connection() {
    let fixture = Fixture::new().await;
    let spec = &fixture.lab.spec;
    // Before the handshake. An acknowledgment is unexpected from the side that dialed.
    let allowed = [MessageKind::Handshake, MessageKind::Goodbye, MessageKind::Error];
    for (number, _) in
        MessageKind::ALL.iter().enumerate().filter(|(_, kind)| !allowed.contains(kind))
    {
        let session = fixture.connect(number as u32).await;
        let message = messages(spec, &session.hello(spec), 0, 1).swap_remove(number);
        check_unexpected(&fixture, session, &message).await;
    }
    // A second handshake.
    for number in 0..2 {
        let session = fixture.connect_peer(100 + number as u32).await;
        let message = messages(spec, &session.hello(spec), 0, 1).swap_remove(number);
        check_unexpected(&fixture, session, &message).await;
    }
    fixture.finish().await;
}

#[tokio::test]
async fn other_protocols_and_invalid_transport_handshakes_are_closed() {
    let fixture = Fixture::patient().await;
    let identity = Identity::new(1);
    let first = prefixed(&Handshake::new(&identity, true, unique()).write(0));
    let openings: [&[u8]; 8] = [
        b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
        // The beginning of a TLS hello.
        &[22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3],
        b"SSH-2.0-OpenSSH_9.6\r\n",
        // Noise: the length of the third message, of the second, none, the longest, and a low-order
        // point.
        &prefixed(&[7; 160]),
        &prefixed(&[7; 192]),
        &prefixed(&[]),
        &prefixed(&[7; 65_535]),
        &prefixed(&[0; 32]),
    ];
    for opening in openings {
        let mut stream = connect(fixture.address(), 1).await;
        let _ = stream.write_all(opening).await;
        closed(&mut stream).await;
    }
    // The first message twice, and a random third message.
    for last in [first.clone(), prefixed(&[7; 160])] {
        let mut stream = connect(fixture.address(), 1).await;
        stream.write_all(&first).await.unwrap();
        read_prefixed(&mut stream).await.expect("an answer");
        stream.write_all(&last).await.unwrap();
        closed(&mut stream).await;
    }
    assert_eq!(fixture.connection_count(identity.id()), 0);

    // A hello with another node id than the authenticated one.
    let mut session = fixture.connect(2).await;
    let hello = Hello { node: fixture.honest.id(), ..session.hello(&fixture.lab.spec) };
    session.send(&Message::Handshake { hello }).await;
    let received = session.receive_all().await;
    assert_matches!(&received[..], [Message::Error { code: ErrorCode::WrongIdentity, .. }]);
    // Unencrypted frames after the handshake.
    let mut session = fixture.connect_peer(3).await;
    session.write_raw(&encode(&Message::Heartbeat)).await;
    session.write_raw(&[0; 1 << 10]).await;
    session.receive_all().await;
    fixture.disconnect_reason(session.id()).await;
    fixture.finish().await;
}

/// The victim handles nothing after the first goodbye or error.
#[tokio::test]
async fn floods_of_goodbyes_and_errors_end_the_connection() {
    let fixture = Fixture::new().await;
    let reasons = [
        GoodbyeReason::ShuttingDown,
        GoodbyeReason::Full,
        GoodbyeReason::Banned,
        GoodbyeReason::Duplicate,
    ];
    for (number, goodbye) in reasons.into_iter().enumerate() {
        let mut session = fixture.connect_peer(number as u32).await;
        let flood = encode(&Message::Goodbye { reason: goodbye }).repeat(5_000);
        session.write(&flood).await;
        session.receive_all().await;
        assert_eq!(
            fixture.disconnect_reason(session.id()).await,
            DisconnectReason::Goodbye(goodbye)
        );
    }
    for number in 100..103 {
        let mut session = if number == 100 {
            fixture.connect(number).await
        } else {
            fixture.connect_peer(number).await
        };
        let text = "\u{1b}[2J\u{7}\u{202e}".repeat(20);
        let flood = encode(&Message::Error { code: ErrorCode::BadMessage, text }).repeat(1_000);
        session.write(&flood).await;
        session.receive_all().await;
        let reason = fixture.disconnect_reason(session.id()).await;
        let is_clean = |text: &str| !text.contains(char::is_control);
        assert_matches!(&reason, DisconnectReason::Refused { text, .. } if is_clean(text));
    }
    // An unknown reason.
    let mut session = fixture.connect_peer(200).await;
    session.write(&frame(0x7e, &u32::MAX.to_le_bytes())).await;
    session.receive_all().await;
    let reason = fixture.disconnect_reason(session.id()).await;
    assert_eq!(reason.misbehavior(), Some(Misbehavior::MalformedFrame));
    fixture.finish().await;
}
