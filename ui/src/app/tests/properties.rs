//! Properties of all pages with any size and any text from peers.

use super::*;
use proptest::prelude::*;
use rumormill_scenario::state::model::OutboxReading;
use std::time::Duration;

/// Replaces everything that a peer can choose.
fn set_peer_data(snapshot: &mut Snapshot, texts: &[String], number: u64) {
    let mut next = texts.iter().cycle().cloned();
    let mut set = |text: &mut String| *text = next.next().unwrap_or_default();
    for node in &mut snapshot.nodes {
        [&mut node.name, &mut node.id, &mut node.tip, &mut node.address]
            .into_iter()
            .for_each(&mut set);
        (node.height, node.lag, node.mempool, node.sync.target) =
            (number, number, (number, number), number);
        for peer in &mut node.peers {
            [&mut peer.name, &mut peer.id, &mut peer.address, &mut peer.agent]
                .into_iter()
                .for_each(&mut set);
            (peer.height, peer.rate, peer.bytes) = (number, (number, number), (number, number));
            peer.outbox = OutboxReading {
                messages: number,
                bytes: number,
                age: Duration::from_micros(number),
                dropped: number,
            };
            peer.rtt = Some(Duration::from_micros(number));
            for change in &mut peer.reputation_history {
                let mut reason = String::new();
                set(&mut reason);
                change.reason = reason.into();
            }
        }
        for block in &mut node.blocks {
            [&mut block.id, &mut block.miner].into_iter().for_each(&mut set);
            (block.height, block.size, block.transactions) = (number, number, u32::MAX);
        }
    }
    for relay in snapshot.relays.iter_mut().map(Arc::make_mut) {
        relay.path.iter_mut().for_each(&mut set);
        [&mut relay.id, &mut relay.note].into_iter().for_each(&mut set);
        (relay.height, relay.took) = (Some(number), Duration::from_micros(number));
    }
    snapshot.logs.iter_mut().for_each(|line| set(&mut Arc::make_mut(line).text));
}

/// The positions of the vertical borders of panels.
fn borders(buf: &Buffer) -> Vec<usize> {
    buf.content()
        .iter()
        .enumerate()
        .filter(|(_, cell)| cell.symbol() == "│")
        .map(|(position, _)| position)
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 48,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_size_and_text_can_be_drawn(
        (width, height) in (1_u16..=300, 1_u16..=100),
        texts in prop::collection::vec(any::<String>(), 1..8),
        number in prop_oneof![any::<u64>(), Just(u64::MAX), 0..100_000_u64],
        keys in "[1-8jklwZmst\n]{0,6}",
    ) {
        let mut snapshot = snapshots::snapshot(snapshots::TICK);
        set_peer_data(&mut snapshot, &texts, number);
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        for view in ViewId::ALL {
            press(&mut app, &format!("{}{keys}", view.digit()));
            drawn(&mut app, width, height);
            press_code(&mut app, KeyCode::Esc);
        }
    }

    /// A text that is wider than its column would overwrite the border.
    #[test]
    fn texts_stay_in_their_panels(
        texts in prop::collection::vec("[^│├└]{0,60}", 1..8),
        number in any::<u64>(),
    ) {
        let mut snapshot = snapshots::snapshot(snapshots::TICK);
        let mut usual = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
        set_peer_data(&mut snapshot, &texts, number);
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        for view in ViewId::ALL {
            let pages = [&mut usual, &mut app].map(|app| {
                open_with_all_nodes(app, *view);
                drawn(app, 120, 36)
            });
            prop_assert_eq!(borders(&pages[0]), borders(&pages[1]), "{}", text(&pages[1]));
        }
    }
}
