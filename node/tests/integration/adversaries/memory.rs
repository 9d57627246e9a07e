//! Messages that claim more than they contain must not cost memory.
//!
//! The tests measure the allocations of both nodes and the client, which run on the test's own
//! thread.

use super::client::{Session, frame, header};
use super::fixture::Fixture;
use allocation_counter::measure;
use rumormill_node::proto::Misbehavior;
use rumormill_node::wire::limits::{MAX_BLOCK_TRANSACTIONS, MAX_PAYLOAD};
use rumormill_node::wire::{Message, MessageKind, WireError, block_payload, decode, encode};
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Runtime};

/// More than the nodes and the client allocate without an attack, and a sixteenth of the smallest
/// claim.
const BASELINE: u64 = 1 << 20;

/// A decoded message takes at most twice the bytes of its payload (`MEMORY_FACTOR` in
/// `src/wire/codec.rs`).
const MEMORY_FACTOR: u64 = 2;

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Returns the kinds of messages with a list, and the number of bytes before its count.
fn lists() -> Vec<(MessageKind, usize)> {
    let offset = |kind: MessageKind| match kind {
        MessageKind::Headers | MessageKind::Peers => Some(1),
        MessageKind::Nodes => Some(9),
        MessageKind::Block | MessageKind::NewBlock => Some(167),
        MessageKind::GetHeaders | MessageKind::NotFound | MessageKind::GetIntroduction => Some(0),
        MessageKind::GetHeadersUntil => Some(36),
        MessageKind::GetPeersExcept => Some(4),
        MessageKind::CompactBlock => Some(176),
        MessageKind::GetBlockTransactions | MessageKind::BlockTransactions => Some(32),
        MessageKind::Transactions | MessageKind::Announce | MessageKind::GetData => Some(0),
        MessageKind::AnnouncePublished | MessageKind::GetPublished => Some(0),
        // The accounts, after no hashes.
        MessageKind::StatePart => Some(73),
        // The data, after two empty texts.
        MessageKind::Publish => Some(56),
        // The data, after two empty texts and an empty proof.
        MessageKind::Piece => Some(101),
        MessageKind::Custom => Some(24),
        kind if kind.max_payload() <= 1 << 10 => None,
        kind => panic!("{kind:?} is large: where are its lists?"),
    };
    MessageKind::ALL.iter().filter_map(|kind| Some((*kind, offset(*kind)?))).collect()
}

async fn check_malformed(fixture: &Fixture, session: &mut Session, what: &str) {
    session.receive_all().await;
    let reason = fixture.disconnect_reason(session.id()).await;
    assert_eq!(reason.misbehavior(), Some(Misbehavior::MalformedFrame), "{what}");
}

#[test]
fn announced_frame_length_is_not_allocated() {
    let runtime = runtime();
    let fixture = runtime.block_on(Fixture::new());
    let mut number = 0;
    for claim in [u32::MAX, 1 << 31, MAX_PAYLOAD as u32 + 2] {
        for is_peer in [false, true] {
            number += 1;
            let connect = async {
                if is_peer {
                    fixture.connect_peer(number).await
                } else {
                    fixture.connect(number).await
                }
            };
            let mut session = runtime.block_on(connect);
            let used = measure(|| {
                runtime.block_on(async {
                    session.write(&[&claim.to_le_bytes()[..], &[0x31]].concat()).await;
                    check_malformed(&fixture, &mut session, "a long frame").await;
                });
            });
            assert!(used.bytes_max < BASELINE, "{claim:#x}: {used:?}");
        }
    }
    // A valid length is allocated only as the bytes arrive.
    let mut session = runtime.block_on(fixture.connect_peer(100));
    let used = measure(|| {
        runtime.block_on(async {
            session
                .write(&header(MessageKind::NewBlock as u8, MessageKind::NewBlock.max_payload()))
                .await;
            session.write(&[0; 1_000]).await;
            fixture.check_with_new_block().await;
        });
    });
    assert!(used.bytes_max < BASELINE, "{used:?}");
    runtime.block_on(fixture.finish());
}

#[test]
fn large_block_that_was_not_requested_is_not_kept() {
    let runtime = runtime();
    let fixture = runtime.block_on(Fixture::new());
    const PIECE: usize = 16 << 10;
    let payload = block_payload(fixture.lab.spec.max_transactions);
    assert!(payload as u64 > BASELINE);
    let mut session = runtime.block_on(fixture.connect_peer(1));
    // The client's record of written bytes must not count.
    session.written.reserve(payload + payload / 8);
    let used = measure(|| {
        runtime.block_on(async {
            session.write(&header(MessageKind::Block as u8, payload)).await;
            let piece = [0; PIECE];
            for _ in 0..payload / PIECE {
                session.write(&piece).await;
            }
            session.write(&piece[..payload % PIECE]).await;
            session.ping().await;
        });
    });
    assert!(used.bytes_max < BASELINE, "{used:?}");
    runtime.block_on(fixture.finish());
}

/// Time and memory do not depend on the claimed count.
#[test]
fn claimed_list_length_costs_neither_time_nor_memory() {
    for (kind, offset) in lists() {
        for claim in [1u64 << 31, u64::MAX, u64::MAX / 32 + 1, 1 << 61] {
            let mut payload = vec![0; offset];
            payload.extend(claim.to_le_bytes());
            payload.push(0);
            let mut fastest = Duration::MAX;
            let used = measure(|| {
                for _ in 0..20 {
                    let began = Instant::now();
                    assert!(
                        matches!(decode(kind as u8, &payload), Err(WireError::Malformed { .. })),
                        "{kind:?} {claim}"
                    );
                    fastest = fastest.min(began.elapsed());
                }
            });
            assert!(fastest < Duration::from_micros(500), "{kind:?} {claim}: {fastest:?}");
            assert!(used.bytes_max < 4_096, "{kind:?} {claim}: {used:?}");
        }
    }
    let runtime = runtime();
    let fixture = runtime.block_on(Fixture::new());
    for (number, (kind, offset)) in lists().into_iter().enumerate() {
        let mut session = runtime.block_on(fixture.connect_peer(number as u32));
        let payload = [&vec![0; offset][..], &(1u64 << 31).to_le_bytes(), &[0]].concat();
        let used = measure(|| {
            runtime.block_on(async {
                session.write(&frame(kind as u8, &payload)).await;
                check_malformed(&fixture, &mut session, &format!("{kind:?}")).await;
            });
        });
        assert!(used.bytes_max < BASELINE, "{kind:?}: {used:?}");
        assert_eq!(fixture.reputation_change(session.id()), -2_000);
    }
    runtime.block_on(fixture.finish());
}

/// Zeros are valid counts of empty lists. The largest valid messages have the longest lists.
#[test]
fn decoded_messages_stay_within_their_memory_budget() {
    let zeros = vec![0; 4 << 20];
    for kind in MessageKind::ALL {
        for length in [zeros.len(), kind.max_payload().min(zeros.len())] {
            let payload = &zeros[..length];
            let used = measure(|| {
                let _ = decode(*kind as u8, payload);
            });
            assert!(used.bytes_max < 4_096, "{kind:?}, {length}: {used:?}");
        }
    }
    for (kind, offset) in lists() {
        let element = match kind {
            MessageKind::Peers | MessageKind::GetPeersExcept => 54,
            MessageKind::CompactBlock | MessageKind::GetBlockTransactions => 4,
            MessageKind::BlockTransactions => 156,
            MessageKind::Nodes => 122,
            MessageKind::StatePart => 48,
            MessageKind::Headers => 167,
            MessageKind::Block | MessageKind::NewBlock | MessageKind::Transactions => 156,
            MessageKind::Publish | MessageKind::Piece | MessageKind::Custom => 1,
            _ => 32,
        };
        let count = match kind {
            MessageKind::GetHeaders | MessageKind::GetHeadersUntil => 101,
            MessageKind::CompactBlock | MessageKind::GetBlockTransactions => MAX_BLOCK_TRANSACTIONS,
            MessageKind::Nodes => 20,
            MessageKind::Publish | MessageKind::Piece | MessageKind::Custom => 1 << 16,
            MessageKind::Headers => 2_000,
            MessageKind::Block | MessageKind::NewBlock => {
                (kind.max_payload() - offset - 8) / element
            }
            _ => 1_000,
        };
        let mut payload = vec![0; offset];
        payload.extend((count as u64).to_le_bytes());
        payload.resize(payload.len() + count * element, 0);
        let used = measure(|| {
            let decoded = decode(kind as u8, &payload);
            assert!(matches!(decoded, Ok(Some(_))), "{kind:?}: {:?}", decoded.err());
        });
        let budget = MEMORY_FACTOR * payload.len() as u64 + 4_096;
        assert!(used.bytes_max <= budget, "{kind:?}: {used:?}, {budget} allowed");
    }
}

#[test]
fn lists_without_their_elements_are_rejected() {
    for (kind, offset) in lists() {
        for claim in [1u64, 2, 100, 1_000, 2_000, 100_000, u64::from(u32::MAX)] {
            let mut payload = vec![0; offset];
            payload.extend(claim.to_le_bytes());
            let used =
                measure(|| assert!(decode(kind as u8, &payload).is_err(), "{kind:?} {claim}"));
            assert!(used.bytes_max < 4_096, "{kind:?} {claim}: {used:?}");
        }
    }
    for message in [Message::Heartbeat, Message::GetPeers] {
        assert_eq!(encode(&message).len(), 5);
        assert!(decode(message.kind() as u8, &[0]).is_err());
    }
}
