//! What a node pushes, announces and fetches of published messages.

use super::*;
use crate::proto::limits::{PUBLICATIONS, PUBLISH_BURST, PUBLISH_RATE};
use crate::wire::MessageKind::{self, AnnouncePublished, GetPublished, Prune, Publish};
use crate::wire::limits::MAX_WHOLE_DATA;

/// As in 0.1.7, which doesn't know pieces.
pub(super) const WHOLE_ONLY: Capabilities =
    Capabilities(Capabilities::PEER.0 | Capabilities::PROMPT_FETCHES.0);
/// As in 0.1.5.
pub(super) const OLDER: Capabilities = Capabilities::PEER;

/// The peers are numbered from 1.
fn node_with(relay: RelayConfig, peers: &[Capabilities]) -> TestNode {
    let mut test = TestNode::new(Config {
        relay,
        timing: Timing::PUBLIC,
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    });
    for (n, capabilities) in (1..).zip(peers) {
        test.connect(n);
        let hello = Hello { capabilities: *capabilities, ..test.hello(n, 0, 0) };
        test.receive(n.into(), Message::Handshake { hello });
    }
    test.sent.clear();
    test
}

pub(super) fn node(peers: &[Capabilities]) -> TestNode {
    node_with(RelayConfig::default(), peers)
}

pub(super) fn message(nonce: u64, bytes: usize) -> Message {
    Message::Publish {
        origin: NodeId::default(),
        nonce,
        topic: String::new(),
        kind: String::new(),
        data: vec![0; bytes].into(),
    }
}

pub(super) fn id(nonce: u64, bytes: usize) -> Hash256 {
    protocols::publication_id(&NodeId::default(), nonce, ["", ""], &vec![0; bytes])
}

pub(super) fn kinds(test: &mut TestNode, to: u64) -> Vec<MessageKind> {
    let kinds = test.take_sent(to).into_iter().map(|message| message.kind());
    kinds.filter(|kind| *kind != MessageKind::Ping).collect()
}

pub(super) fn requests(test: &mut TestNode, to: u64) -> Vec<Hash256> {
    let mut requested = Vec::new();
    for message in test.take_sent(to) {
        if let Message::GetPublished { ids } = &*message {
            requested.extend(ids);
        }
    }
    requested
}

pub(super) fn publish(test: &mut TestNode, bytes: usize) {
    test.handle(Input::Command(Command::Publish {
        topic: String::new(),
        kind: String::new(),
        data: vec![0; bytes],
    }));
}

#[test]
fn large_message_is_pushed_only_to_older_peers() {
    let mut test = node(&[WHOLE_ONLY, OLDER]);
    publish(&mut test, MAX_WHOLE_DATA);
    publish(&mut test, MAX_WHOLE_DATA + 1);
    assert_eq!(kinds(&mut test, 1), [Publish, AnnouncePublished]);
    assert_eq!(kinds(&mut test, 2), [Publish, Publish]);
}

#[test]
fn older_peer_is_declined_for_a_large_duplicate() {
    let mut test = node(&[OLDER, OLDER]);
    test.receive(1, message(0, MAX_WHOLE_DATA + 1));
    test.receive(2, message(0, MAX_WHOLE_DATA + 1));
    assert_eq!(kinds(&mut test, 2).last(), Some(&Prune));
}

#[test]
fn request_invites_pushes_if_it_is_empty_or_from_an_older_peer() {
    for (peer, ids, is_invitation) in [
        (WHOLE_ONLY, vec![], true),
        (WHOLE_ONLY, vec![id(0, 1)], false),
        (OLDER, vec![id(0, 1)], true),
    ] {
        let mut test = node(&[WHOLE_ONLY, peer]);
        test.receive(1, message(0, 1));
        test.receive(2, Message::Prune);
        test.receive(2, Message::GetPublished { ids });
        test.sent.clear();

        test.receive(1, message(1, 1));
        assert_eq!(kinds(&mut test, 2).contains(&Publish), is_invitation);
    }
}

#[test]
fn mesh_limits_only_the_first_messages_of_a_publisher() {
    let mut test = node_with(RelayConfig { mesh: 2, ..RelayConfig::default() }, &[WHOLE_ONLY; 5]);
    let mut receivers = Vec::new();
    for _ in 0..9 {
        publish(&mut test, 1);
        receivers.push((1..=5).filter(|n| kinds(&mut test, *n) == [Publish]).count());
    }
    assert_eq!(receivers, [2, 2, 2, 2, 2, 2, 2, 2, 5]);
}

#[test]
fn peer_that_goes_on_pushing_is_declined_again() {
    let mut test = node(&[OLDER; 4]);
    for nonce in 0..20 {
        for n in 1..=4 {
            test.receive(n, message(nonce, 1));
        }
    }
    let declined: Vec<_> = test
        .sent
        .iter()
        .filter(|(_, message)| message.kind() == Prune)
        .map(|(to, _)| *to)
        .collect();
    assert_eq!(declined, [declined[0]; 2]);
}

#[test]
fn message_that_is_no_longer_kept_is_not_found() {
    let mut test = node(&[WHOLE_ONLY]);
    test.receive(1, message(0, 1));
    for _ in 1..PUBLICATIONS {
        publish(&mut test, 1);
    }

    for answer in [Publish, MessageKind::NotFound] {
        test.sent.clear();
        test.receive(1, Message::GetPublished { ids: vec![id(0, 1)] });
        assert_eq!(kinds(&mut test, 1), [answer]);
        publish(&mut test, 1);
    }
}

#[test]
fn messages_beyond_the_rate_are_fetched_within_it() {
    let mut test = node(&[WHOLE_ONLY]);
    let end = PUBLISH_BURST + PUBLICATIONS as u64;
    for nonce in 0..end {
        test.receive(1, message(nonce, 1));
    }

    let first = PUBLISH_BURST;
    let mut next = first;
    for tenths in 0..50 {
        for requested in requests(&mut test, 1) {
            assert_eq!(requested, id(next, 1));
            test.receive(1, message(next, 1));
            next += 1;
        }
        assert!(next - first <= PUBLISH_RATE * tenths / 10);
        test.wait(SECOND / 10);
    }
    assert_eq!(next, end);
    assert!(!kinds(&mut test, 1).contains(&GetPublished));
}

#[test]
fn rumor_is_reported_as_one_printable_line_and_relayed_unchanged() {
    let longest = "é".repeat(chat::MAX_LENGTH);
    let too_long = format!("{longest}x");
    let cut = format!("{}…", "é".repeat(chat::MAX_LENGTH - 1));
    let cases: [(&str, &str, &[u8], Option<&str>); 8] = [
        ("rumor", "text", b"hello all\n", Some("hello all")),
        ("rumor", "text", "a\x1b[2J\nb\u{202e}".as_bytes(), Some("a\u{fffd}[2J\u{fffd}b\u{fffd}")),
        ("rumor", "text", longest.as_bytes(), Some(&longest)),
        ("rumor", "text", too_long.as_bytes(), Some(&cut)),
        ("rumor", "text", b" ", None),
        ("rumor", "text", b"\xff", None),
        ("rumor", "line", b"hello", None),
        ("chat", "text", b"hello", None),
    ];

    for (topic, kind, data, expected) in cases {
        let mut test = node(&[WHOLE_ONLY, OLDER]);
        let data = data.to_vec().into();
        let message = Message::Publish {
            origin: NodeId::default(),
            nonce: 0,
            topic: topic.into(),
            kind: kind.into(),
            data,
        };
        test.receive(1, message.clone());

        let text = test.events.iter().find_map(|event| {
            if let Event::Rumor { text, .. } = event { Some(&**text) } else { None }
        });
        assert_eq!(text, expected);
        assert_eq!(*test.take_sent(2)[0], message);
    }
}
