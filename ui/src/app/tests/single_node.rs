//! The dashboard of a single node.

use super::*;
use rumormill_scenario::state::model::{Absence, AbsentPeer};

fn single_node(snapshot: Snapshot) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

#[test]
fn first_page_shows_a_node_and_nothing_of_a_cluster() {
    for (width, height) in [(80, 24), (100, 30), (130, 40)] {
        let page = text(&drawn(&mut single_node(snapshots::single_node(snapshots::TICK)), width, height));
        for part in ["Peers ", " rep", "kB/s", "sync ", "Relayed messages", "12011 "] {
            assert!(page.contains(part), "{part}:\n{page}");
        }
        for part in ["1 node", "Cluster", "Faults", "hops", "max lag", "1.0x"] {
            assert!(!page.contains(part), "{part}:\n{page}");
        }
    }
}

#[test]
fn views_of_a_cluster_are_skipped() {
    let mut app = single_node(snapshots::single_node(snapshots::TICK));
    press(&mut app, "1");
    assert_eq!(app.current, ViewId::Node);
    press_code(&mut app, KeyCode::BackTab);
    assert_eq!(app.current, ViewId::Payments);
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
        absence: Absence::Left("no answer".to_owned()),
        since: now - Duration::from_secs(12),
        next_attempt: Some(now + Duration::from_secs(3)),
    }));
    let page = text(&drawn(&mut single_node(snapshot), 80, 24));
    assert!(page.contains("left 12 s ago, next attempt in 3 s: no answer"), "{page}");
}

#[test]
fn header_has_the_own_tip_during_a_download() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    (snapshot.nodes[0].height, snapshot.nodes[0].sync.target) = (753, 12_000);
    let page = text(&drawn(&mut single_node(snapshot), 100, 30));
    assert!(page.lines().nth(1).unwrap().trim_end().ends_with("tip 753"), "{page}");
}
