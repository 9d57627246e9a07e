//! A published message that has come in pieces.

use super::*;
use rumormill_scenario::state::model::{Hop, RelayKind, RelayTrace};

/// Shows a message whose pieces n0 has got from `senders`, with the Messages view's details open.
fn details(mut snapshot: Snapshot, senders: &[(&str, u32)]) -> String {
    let hop = |node, from, millis| Hop { node, from, after: Duration::from_millis(millis) };
    let hops = if snapshot.nodes.len() > 1 {
        vec![hop(1, None, 0), hop(0, Some(1), 300), hop(2, Some(1), 200)]
    } else {
        vec![hop(0, None, 0)]
    };
    let message = RelayTrace {
        kind: RelayKind::Message,
        key: Some(7),
        path: vec!["n1".to_owned(), "n0".to_owned()],
        hops,
        piece_senders: senders.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect(),
        ..RelayTrace::default()
    };
    snapshot.relays = vec![Arc::new(message)];

    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, MESSAGE_LIST);
    press(&mut app, "g\n");
    text(&drawn(&mut app, 80, 24))
}

#[test]
fn single_node_lists_the_senders_of_the_pieces() {
    let node = || snapshots::single_node(snapshots::TICK);

    let page = details(node(), &[("n1", 3), ("n2", 1)]);
    assert!(page.contains("4 pieces: 3 from n1, 1 from n2"), "{page}");
    assert!(page.contains("dropped"), "the last row still fits:\n{page}");

    let page = details(node(), &[("n1", 16)]);
    assert!(page.contains("16 pieces, all from n1"), "{page}");
}

#[test]
fn cluster_shows_hop_times_only_for_whole_messages() {
    let cluster = || snapshots::cluster(3, snapshots::TICK);

    let page = details(cluster(), &[("n1", 3), ("n2", 1)]);
    assert!(page.contains("n0 got it last, in 4 pieces: 3 from n1, 1 from n2"), "{page}");
    assert!(page.contains("first piece") && !page.contains("this hop"), "{page}");

    let page = details(cluster(), &[]);
    assert!(page.contains("this hop") && !page.contains("piece"), "{page}");
}
