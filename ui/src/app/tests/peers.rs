//! The Peers view shows little, and the most important first.

use super::*;
use rumormill_scenario::state::model::{
    AddressBookExcerpt, DialState, Direction, KindTraffic, KnownAddress, MessageCount,
    ReputationCause, ReputationTerm,
};
use std::time::Duration;

fn screen(snapshot: Snapshot, keys: &str, (width, height): (u16, u16)) -> String {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, keys);
    text(&drawn(&mut app, width, height))
}

fn assert_in_order(page: &str, texts: &[&str]) {
    let mut rest = page;
    for text in texts {
        rest = rest
            .split_once(text)
            .unwrap_or_else(|| panic!("{text} is missing or too early in\n{page}"))
            .1;
    }
}

fn single_node() -> Snapshot {
    snapshots::single_node(snapshots::TICK)
}

#[test]
fn eight_facts_explain_a_peer() {
    let mut snapshot = single_node();
    for peer in &mut snapshot.nodes[0].peers {
        peer.requests = Some((31, 33));
    }

    let page = screen(snapshot, "3", (200, 55));
    let facts = [
        "│ address ",
        "│ version ",
        "│ chain ",
        "│ last heard ",
        "│ ping ",
        "│ requests ",
        "│ send queue ",
        "│ connected ",
    ];
    assert_in_order(&page, &facts);
    for detail in
        ["│ health", "│ protocol", "│ id ", "last sent", "latest changes", "lookups", "verified"]
    {
        assert!(!page.contains(detail), "{detail} in\n{page}");
    }
}

#[test]
fn traffic_has_the_busiest_kinds_and_the_sum_of_the_others() {
    let kinds = [
        ("ping", 10),
        ("pong", 20),
        ("peers", 30),
        ("headers", 40),
        ("block", 50),
        ("announce", 60),
        ("transaction", 700),
    ];
    let kinds = kinds.map(|(kind, bytes)| KindTraffic {
        kind: kind.into(),
        messages: (1, 0),
        bytes: (bytes, 0),
    });
    let mut snapshot = single_node();
    for peer in &mut snapshot.nodes[0].peers {
        peer.kinds = Some(kinds.clone().into());
        peer.bytes = (910, 0);
        // A long sum leaves the least room for the traffic.
        peer.reputation_terms =
            vec![ReputationTerm { cause: ReputationCause::Decay, points: 1.0 }; 20];
        peer.drops = vec![("duplicate".to_owned(), 4)];
    }

    let page = screen(snapshot.clone(), "3", (130, 40));
    assert_in_order(
        &page,
        &["│ transaction", "│ announce", "│ block", "│ headers", "│ ping", "dropped 4 duplicates"],
    );
    assert_in_order(&screen(snapshot, "3", (80, 24)), &["transaction", " others"]);
}

#[test]
fn failing_addresses_come_first() {
    let entry = |port: u16, source: &str, failures, state| KnownAddress {
        address: format!("192.0.2.1:{port}"),
        name: None,
        source: source.to_owned(),
        has_answered: port != 2,
        last_success: None,
        failures,
        state,
    };
    let waiting = DialState::Idle(Duration::from_secs(60));
    let entries = vec![
        entry(1, "from itself", 3, DialState::Connected),
        entry(2, "from carol", 9, waiting),
        entry(3, "given", 4, waiting),
    ];
    let mut snapshot = single_node();
    snapshot.nodes[0].known_addresses = 3;
    snapshot.nodes[0].address_book =
        Some(Arc::new(AddressBookExcerpt { at: snapshot.clock.elapsed, entries }));

    let folded = screen(snapshot.clone(), "3", (130, 40));
    assert!(folded.contains("3 known"), "{folded}");
    assert!(!folded.contains("2.1:3"), "{folded}");

    let page = screen(snapshot, PEERS_ADDRESS_BOOK, (130, 40));
    assert_in_order(
        &page,
        &["3 known · 1 connected", "2.1:3", "the user", "2.1:2", "carol", "2.1:1", "that node"],
    );
}

#[test]
fn peers_can_be_sorted_by_their_texts() {
    let mut snapshot = single_node();
    let peers = &mut snapshot.nodes[0].peers;
    peers.truncate(2);
    peers[0].name = "zoe".to_owned();
    peers[0].direction = Direction::Outbound;
    peers[0].address = "10.0.0.10:1".to_owned();
    peers[0].agent = "rumormill/0.10.0".to_owned();
    peers[1].name = "abe".to_owned();
    peers[1].direction = Direction::Inbound;
    peers[1].address = "10.0.0.9:1".to_owned();
    peers[1].agent = "rumormill/0.2.0".to_owned();

    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    act(&mut app, Action::Show(ViewId::Peers));
    assert_in_order(&text(&drawn(&mut app, 200, 55)), &["▲ zoe", "▲ abe"]);

    let mut pages = Vec::new();
    for _ in 0..10 {
        act(&mut app, Action::Sort);
        pages.push(text(&drawn(&mut app, 200, 55)));
    }
    for order in ["by name", "by direction", "by address", "by version"] {
        let page = pages.iter().find(|page| page.contains(order)).expect(order);
        assert_in_order(page, &["▲ abe", "▲ zoe"]);
    }
}

#[test]
fn messages_by_kind_begin_with_the_most_bytes() {
    let mut snapshot = single_node();
    let kind = |name: String, count| MessageCount {
        kind: name,
        count,
        bytes: 100 * count,
        ..MessageCount::default()
    };
    snapshot.messages = (0..40).map(|number| kind(format!("kind-{number:02}"), number)).collect();

    for size in [(130, 26), (80, 24), (200, 55)] {
        assert_in_order(&screen(snapshot.clone(), "4", size), &["kind-39", "kind-38"]);
    }
}
