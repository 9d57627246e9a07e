//! The dashboard of a single node.

use super::*;
use rumormill_node::proto::UplinkReading;
use rumormill_scenario::state::model::{
    Absence, AbsentPeer, DownloadState, NodeState, ReputationChange,
};

fn single_node(snapshot: Snapshot) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

#[test]
fn first_page_shows_a_node_and_nothing_of_a_cluster() {
    for (width, height) in [(80, 24), (100, 30), (130, 40)] {
        let page =
            text(&drawn(&mut single_node(snapshots::single_node(snapshots::TICK)), width, height));
        for part in [
            "Peers ",
            "reputation",
            "Bandwidth",
            "kB/s",
            "in sync at block 12,011",
            "Relayed messages",
            "Events",
            " 12011 ",
        ] {
            assert!(page.contains(part), "{part}:\n{page}");
        }
        for part in ["1 node", "1.0x"] {
            assert!(!page.contains(part), "{part}:\n{page}");
        }
    }
}

#[test]
fn measured_uplink_is_shown_at_every_size() {
    for (is_full, wanted) in [(false, "125 kB/s"), (true, "uplink full")] {
        for (width, height) in [(80, 24), (100, 30), (130, 40)] {
            let mut snapshot = snapshots::single_node(snapshots::TICK);
            snapshot.nodes[0].uplink = Some(UplinkReading { rate: 125_000, is_full });

            let page = text(&drawn(&mut single_node(snapshot), width, height));
            let (_, panel) = page.split_once("─ Bandwidth ").unwrap();
            assert!(panel.contains(wanted), "{page}");
        }
    }
}

#[test]
fn views_of_a_cluster_are_skipped() {
    let mut app = single_node(snapshots::single_node(snapshots::TICK));
    press(&mut app, "1");
    assert_eq!(app.ui.view(), ViewId::Node);
    press_code(&mut app, KeyCode::BackTab);
    assert_eq!(app.ui.view(), ViewId::Payments);
}

#[test]
fn peer_that_left_says_why() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    let now = snapshot.clock.elapsed;
    snapshot.nodes[0].peers.truncate(2);
    snapshot.nodes[0].absent_peers.push(Arc::new(AbsentPeer {
        name: "bob".to_owned(),
        id: Some("ab".repeat(32)),
        address: "127.0.0.1:8082".to_owned(),
        absence: Absence::Left("no answer".into()),
        has_other_chain: false,
        last_seen: None,
        was_lost: false,
        ended_by: Some(rumormill_scenario::state::model::EndedBy::Peer),
        since: now - Duration::from_secs(12),
        next_attempt: Some(now + Duration::from_secs(3)),
    }));
    let page = text(&drawn(&mut single_node(snapshot), 80, 24));
    assert!(page.contains("left 12 s ago, next attempt in 3 s: no answer"), "{page}");
}

#[test]
fn download_has_its_map_beside_all_other_parts() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    let node = &mut snapshot.nodes[0];
    (node.state, node.height) = (NodeState::Syncing, 753);
    // The node has validated some blocks since it reported them as downloaded.
    let ranges = vec![
        BlockRange { first: 700, last: 753, state: DownloadState::Downloaded },
        BlockRange { first: 754, last: 760, state: DownloadState::Requested },
    ];
    node.sync =
        NodeSync { phase: SyncPhase::Blocks, target: 12_000, ranges, ..NodeSync::default() };
    for (width, height) in [(80, 24), (100, 30), (130, 40)] {
        let page = text(&drawn(&mut single_node(snapshot.clone()), width, height));
        assert!(page.lines().next().unwrap().contains("syncing: 753 of 12,000"), "{page}");
        for part in ["Peers ", "Bandwidth", "Relayed messages", " Download ", "■□"] {
            assert!(page.contains(part), "{part}:\n{page}");
        }
        assert_eq!(page.matches('▣').count(), 1, "only the legend has it:\n{page}");
    }
}

#[test]
fn node_without_peers_says_how_to_get_one() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    snapshot.host.abilities.peers = true;
    (snapshot.nodes[0].peers, snapshot.nodes[0].address) = (Vec::new(), "0.0.0.0:8080".to_owned());
    let page = text(&drawn(&mut single_node(snapshot), 80, 24));
    assert!(
        page.contains("alone at block") && page.contains("rumormill node 8081 127.0.0.1:8080"),
        "{page}"
    );
}

#[test]
fn penalty_stands_beside_the_reputation() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    let peer = &mut snapshot.nodes[0].peers[0];
    let change = |delta, reason: &str| ReputationChange {
        delta,
        reason: reason.into(),
        ..ReputationChange::default()
    };
    (peer.reputation, peer.reputation_history) =
        (-15.0, vec![change(2.0, "a valid block"), change(-17.0, "too many messages")]);
    for width in [100, 130, 200] {
        let page = text(&drawn(&mut single_node(snapshot.clone()), width, 30));
        let row = page.lines().nth(4).unwrap();
        assert!(
            row.contains("┼──") && row.contains(" -15 ") && row.contains("too many messages"),
            "{page}"
        );
        assert!(!page.contains("useful block"), "a reward needs no explanation");
    }
}
