//! Extreme numbers in every field, and random changes to valid sessions.

use super::client::{Session, closed, connect, prefixed, read_prefixed, unique};
use super::fixture::Fixture;
use super::noise::{Handshake, Identity};
use super::samples::messages;
use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt, SeedableRng};
use rumormill_node::proto::Event;
use rumormill_node::wire::{Hello, Message, MessageKind, encode};
use tokio::io::AsyncWriteExt;

/// Waits until the victim has handled everything sent before, or has disconnected.
async fn ping_or_closed(session: &mut Session) {
    if session.send(&Message::Ping { nonce: 3, time: u64::MAX }).await {
        while let Some(message) = session.receive().await {
            if matches!(message, Message::Pong { nonce: 3, .. }) {
                break;
            }
        }
    }
}

#[tokio::test]
async fn largest_numbers_in_every_field_are_harmless() {
    let fixture = Fixture::new().await;
    let spec = &fixture.lab.spec;
    let mut number = 0;
    for value in [u64::MAX, u64::MAX - 1, 1 << 63, i64::MAX as u64, u64::from(u32::MAX)] {
        for at in 0..MessageKind::ALL.len() {
            number += 1;
            let mut session = fixture.connect_peer(number).await;
            let message = messages(spec, &session.hello(spec), value, 3).swap_remove(at);
            session.send(&message).await;
            ping_or_closed(&mut session).await;
        }
        fixture.check();
    }
    // A hello that claims the highest chain, the most work or the latest time is valid.
    for change in [
        |hello| Hello { height: u64::MAX, ..hello },
        |hello| Hello { work: u128::MAX, ..hello },
        |hello| Hello {
            height: u64::MAX,
            work: u128::MAX,
            time: u64::MAX,
            nonce: u64::MAX,
            port: u16::MAX,
            ..hello
        },
        |hello| Hello { version_highest: u16::MAX, time: 0, ..hello },
    ] {
        number += 1;
        let mut session = fixture.connect(number).await;
        let hello = change(session.hello(spec));
        session.send(&Message::Handshake { hello }).await;
        session
            .wait_for("an answer", |message| matches!(message, Message::HandshakeAck { .. }))
            .await;
        // The victim requests the claimed headers, and gets none.
        session.send(&Message::Headers { answer: true, headers: Vec::new() }).await;
        session.ping().await;
        assert!(!fixture.is_banned(session.id()));
    }
    let heights = fixture.events.collect(0, |event| match event {
        Event::PeerHeight { height, .. } | Event::TipChanged { height, .. } => Some(*height),
        _ => None,
    });
    assert!(
        heights.into_iter().all(|height| height < 1 << 32),
        "the victim believes an unproven height"
    );
    fixture.finish().await;
}

const SEED: u64 = 20_261_121;

/// Changes, removes, repeats or inserts some bytes.
fn mutate(bytes: &mut Vec<u8>, random: &mut ChaCha8Rng) {
    if bytes.is_empty() {
        return bytes.push(random.random());
    }
    let at = random.random_range(0..bytes.len());
    let end = (at + random.random_range(1..=40)).min(bytes.len());
    match random.random_range(0..8) {
        0 | 1 => bytes[at] ^= 1 << random.random_range(0..8),
        2 => bytes[at] = random.random(),
        3 => drop(bytes.drain(at..end)),
        4 => {
            let piece = bytes[at..end].to_vec();
            bytes.splice(at..at, piece);
        }
        5 => bytes.truncate(at),
        6 => {
            let mut piece = vec![0; end - at];
            random.fill_bytes(&mut piece);
            bytes.splice(at..at, piece);
        }
        _ => {
            let value =
                [u64::MAX, 0, 1 << 31, u64::from(u32::MAX), 1 << 63][random.random_range(0..5)];
            let end = (at + [1, 2, 4, 8][random.random_range(0..4)]).min(bytes.len());
            bytes[at..end].copy_from_slice(&value.to_le_bytes()[..end - at]);
        }
    }
}

fn mutated(mut bytes: Vec<u8>, random: &mut ChaCha8Rng) -> Vec<u8> {
    for _ in 0..random.random_range(1..=6) {
        mutate(&mut bytes, random);
    }
    bytes
}

/// Changes a message of the transport's handshake.
async fn mutated_handshake(fixture: &Fixture, number: u32, random: &mut ChaCha8Rng) {
    let mut stream = connect(fixture.address(), number).await;
    let mut handshake = Handshake::new(&Identity::new(number), true, unique());
    let first = prefixed(&handshake.write(0));
    if random.random() {
        let _ = stream.write_all(&mutated(first, random)).await;
    } else {
        let _ = stream.write_all(&first).await;
        let answer = read_prefixed(&mut stream).await.expect("an answer to a valid message");
        handshake.read(1, &answer).expect("a valid answer");
        let last = prefixed(&handshake.write(2));
        let _ = stream.write_all(&mutated(last, random)).await;
    }
    let _ = stream.shutdown().await;
    closed(&mut stream).await;
}

/// Changes some messages before or after their encryption, mostly as a peer.
async fn mutated_session(fixture: &Fixture, number: u32, random: &mut ChaCha8Rng) {
    let mut session = fixture.connect(number).await;
    let hello = session.hello(&fixture.lab.spec);
    if random.random_ratio(7, 8) {
        session.handshake(&fixture.lab.spec).await;
    }
    let value = [0, 1, u64::MAX][random.random_range(0..3)];
    let all = messages(&fixture.lab.spec, &hello, value, random.random_range(0..6));
    let chosen = (0..random.random_range(1..5))
        .map(|_| encode(&all[random.random_range(0..all.len())]).to_vec());
    let plain: Vec<u8> = chosen.flatten().collect();
    if random.random_ratio(1, 6) {
        let record = session.seal(&plain);
        session.write_raw(&mutated(record, random)).await;
    } else {
        let plain = mutated(plain, random);
        let mut rest = &plain[..];
        while !rest.is_empty() {
            let (piece, after) = rest.split_at(random.random_range(1..=rest.len()));
            session.write(piece).await;
            rest = after;
        }
    }
    let _ = session.stream.shutdown().await;
    session.receive_all().await;
}

/// Prints the round in which the test failed.
struct Round(u32);

impl Drop for Round {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("in round {} of seed {SEED}", self.0);
        }
    }
}

async fn mutate_sessions(rounds: u32) {
    let fixture = Fixture::new().await;
    let mut honest = fixture.connect_peer(1 << 20).await;
    let mut random = ChaCha8Rng::seed_from_u64(SEED);
    for round in 0..rounds {
        let _round = Round(round);
        if random.random_ratio(1, 8) {
            mutated_handshake(&fixture, round, &mut random).await;
        } else {
            mutated_session(&fixture, round, &mut random).await;
        }
        honest.ping().await;
        fixture.check();
        if round % 200 == 0 {
            fixture.check_with_new_block().await;
        }
    }
    assert_eq!(fixture.reputation_change(honest.id()), 0);
    fixture.finish().await;
}

#[tokio::test]
async fn mutated_sessions_are_harmless() {
    mutate_sessions(200).await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn two_thousand_mutated_sessions_are_harmless() {
    mutate_sessions(2_000).await;
}
