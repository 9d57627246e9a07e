//! Large published messages, which travel in pieces.

use super::published::{OLDER, WHOLE_ONLY, id, kinds, message, node, publish, requests};
use super::*;
use crate::proto::limits::{
    PUBLICATIONS, PUBLISH_BURST, UNFINISHED_BYTES, UNFINISHED_TIME, publish_cost,
};
use crate::wire::MessageKind::{AnnouncePublished, NotFound, Publish};
use crate::wire::{MessageKind, Piece};

const CURRENT: Capabilities = Capabilities(WHOLE_ONLY.0 | Capabilities::PIECES.0);
const BYTES: usize = 60_000;
const COUNT: usize = 16;

fn pieces(nonce: u64) -> Vec<Arc<Piece>> {
    Piece::cut(&message(nonce, BYTES))
}

fn send(test: &mut TestNode, from: u64, pieces: &[Arc<Piece>]) {
    for piece in pieces {
        test.receive(from, Message::Piece { piece: Arc::clone(piece) });
    }
}

fn ids(pieces: &[Arc<Piece>]) -> Vec<Hash256> {
    pieces.iter().map(|piece| piece.id()).collect()
}

/// Returns the ids of the messages that the node has reported.
fn published(test: &TestNode) -> Vec<Hash256> {
    let id = |event: &Event| if let Event::Published { id, .. } = event { Some(*id) } else { None };
    test.events.iter().filter_map(id).collect()
}

/// Returns the ids of the pieces that a peer was sent, and all ids that were announced to it.
fn offered(test: &mut TestNode, to: u64) -> Vec<Hash256> {
    let mut offered = Vec::new();
    for message in test.take_sent(to) {
        match &*message {
            Message::Piece { piece } => offered.push(piece.id()),
            Message::AnnouncePublished { ids } => offered.extend(ids),
            _ => {}
        }
    }
    offered
}

#[test]
fn piece_is_passed_on_and_served_before_the_others_arrive() {
    let mut test = node(&[CURRENT; 2]);
    let early = &pieces(0)[3..4];
    send(&mut test, 1, early);
    assert_eq!(offered(&mut test, 2), ids(early));

    test.receive(2, Message::GetPublished { ids: ids(early) });
    assert_eq!(kinds(&mut test, 2), [MessageKind::Piece]);
    assert_eq!(published(&test), []);
}

#[test]
fn observers_see_one_message_with_the_path_of_its_first_piece() {
    let mut test = node(&[CURRENT; 3]);
    test.node.cx.config.reports_transfers = true;
    let pieces = pieces(0);
    test.events.clear();
    send(&mut test, 1, &pieces[..10]);
    send(&mut test, 2, &pieces);
    send(&mut test, 1, &pieces[10..]);

    let id = id(0, BYTES);
    let [first, second, third] = [1, 2, 3].map(connection);
    let topic = String::new();
    let kind = String::new();
    let expected = [
        Event::Published { id, topic, kind, bytes: BYTES, from: Some(first) },
        Event::Assembled { id, from: [[first; 10].as_slice(), &[second; 6]].concat() },
        Event::Relayed { id, to: vec![second, third] },
        Event::Dropped { id, connection: second, reason: DropReason::Duplicate },
    ];
    assert_eq!(test.events, expected);

    let counts = test.node.cx.metrics.messages.counts();
    let counts = counts.iter().find(|counts| counts.kind == "publish ").unwrap();
    assert_eq!((counts.count, counts.duplicates), (2, 1));
    assert!(counts.bytes > 0);
}

#[test]
fn other_peers_get_the_whole_message_once_it_is_complete() {
    let mut test = node(&[CURRENT, WHOLE_ONLY, OLDER]);
    let pieces = pieces(0);
    send(&mut test, 1, &pieces[1..]);
    test.wait(Duration::from_secs(10));
    assert!(!kinds(&mut test, 2).contains(&AnnouncePublished));
    assert!(!kinds(&mut test, 3).contains(&AnnouncePublished));

    send(&mut test, 1, &pieces[..1]);
    assert_eq!(offered(&mut test, 2), [id(0, BYTES)]);
    assert_eq!(kinds(&mut test, 3), [Publish]);

    test.receive(2, Message::GetPublished { ids: vec![id(0, BYTES)] });
    assert_eq!(*test.take_sent(2)[0], message(0, BYTES));
    test.wait(Duration::from_secs(10));
    assert_eq!(offered(&mut test, 1), []);
}

#[test]
fn whole_message_supplies_the_missing_pieces() {
    let mut test = node(&[CURRENT, CURRENT, WHOLE_ONLY]);
    let pieces = pieces(0);
    send(&mut test, 1, &pieces[..5]);
    test.receive(3, message(0, BYTES));
    send(&mut test, 1, &pieces[5..]);

    let mut passed_on = offered(&mut test, 2);
    passed_on.sort_unstable();
    assert_eq!(passed_on, ids(&pieces));
    assert_eq!(published(&test), [id(0, BYTES)]);
}

#[test]
fn corrupted_piece_costs_its_sender_and_is_fetched_elsewhere() {
    let mut test = node(&[CURRENT; 3]);
    let pieces = pieces(0);
    let wanted = ids(&pieces[..1]);
    for peer in [1, 2] {
        test.receive(peer, Message::AnnouncePublished { ids: wanted.clone() });
    }

    let corrupted = Piece { data: vec![1; pieces[0].data.len()].into(), ..(*pieces[0]).clone() };
    send(&mut test, 1, &[Arc::new(corrupted)]);
    assert_eq!(test.reputation(1), Misbehavior::InvalidPiece.points());
    assert_eq!(requests(&mut test, 2), wanted);
    assert_eq!(offered(&mut test, 3), []);

    send(&mut test, 2, &pieces);
    assert_eq!(published(&test), [id(0, BYTES)]);
}

#[test]
fn unfinished_message_expires_without_a_trace() {
    let mut test = node(&[CURRENT]);
    let pieces = pieces(0);
    send(&mut test, 1, &pieces[1..]);
    assert_eq!(test.reputation(1), 0);

    // The first peer doesn't answer pings, so another one takes its place.
    test.wait(UNFINISHED_TIME);
    test.connect(2);
    let hello = Hello { capabilities: CURRENT, ..test.hello(2, 0, 0) };
    test.receive(2, Message::Handshake { hello });
    test.sent.clear();

    test.receive(2, Message::GetPublished { ids: ids(&pieces[1..]) });
    assert_eq!(kinds(&mut test, 2), [NotFound]);
    send(&mut test, 2, &pieces);
    assert_eq!(published(&test), [id(0, BYTES)]);
}

#[test]
fn unfinished_messages_stay_within_their_memory_and_spare_one_that_progresses() {
    const LIARS: u64 = 8;
    let mut test = node(&[CURRENT; LIARS as usize + 1]);
    let mut nonce = 0;
    let mut flooded_bytes = 0;

    for honest in pieces(u64::MAX) {
        send(&mut test, LIARS + 1, &[honest]);
        for _ in 0..6 {
            for liar in 1..=LIARS {
                nonce += 1;
                send(&mut test, liar, &pieces(nonce)[1..]);
                flooded_bytes += BYTES / COUNT * (COUNT - 1);
                assert_eq!(test.node.exceeded_limit(), None);
            }
        }
        test.wait(Duration::from_secs(2));
        test.sent.clear();
    }

    assert!(flooded_bytes > UNFINISHED_BYTES);
    assert!(!test.events.iter().any(|event| matches!(event, Event::Dropped { .. })));
    assert_eq!(published(&test), [id(u64::MAX, BYTES)]);
}

#[test]
fn pieces_cost_no_more_of_the_rate_limit_than_whole_messages() {
    let mut test = node(&[CURRENT]);
    let allowed = PUBLISH_BURST / publish_cost(BYTES);
    for nonce in 0..allowed * 2 {
        send(&mut test, 1, &pieces(nonce));
    }
    let accepted = published(&test).len() as u64;
    assert!((allowed..=allowed + 1).contains(&accepted), "{accepted}");
}

#[test]
fn cache_counts_messages_and_not_pieces() {
    let mut test = node(&[CURRENT]);
    let oldest = pieces(0);
    send(&mut test, 1, &oldest);
    for (newer, answer) in [(PUBLICATIONS - 1, MessageKind::Piece), (1, NotFound)] {
        for _ in 0..newer {
            publish(&mut test, 10_000);
        }
        test.sent.clear();
        test.receive(1, Message::GetPublished { ids: ids(&oldest[..1]) });
        assert_eq!(kinds(&mut test, 1), [answer]);
    }
}

#[test]
fn peer_that_connects_midway_hears_of_all_pieces() {
    let mut test = node(&[CURRENT]);
    let pieces = pieces(0);
    send(&mut test, 1, &pieces[..8]);
    test.wait(Duration::from_secs(10));
    test.connect(2);
    let hello = Hello { capabilities: CURRENT, ..test.hello(2, 0, 0) };
    test.receive(2, Message::Handshake { hello });
    send(&mut test, 1, &pieces[8..]);

    let offered = offered(&mut test, 2);
    assert!(ids(&pieces).iter().all(|id| offered.contains(id)));
}
