//! Networks that are too large to draw, which show the paths of their latest block or rumor.

use super::*;
use rumormill_scenario::preset::{StageFigure, StagePanel};
use rumormill_scenario::state::limits::BLOCK_HOPS;
use rumormill_scenario::state::model::{Hop, RelayKind, RelayTrace};

/// The nodes that the rumor doesn't reach, apart from n2, which is down.
const UNREACHED: u32 = 3;

/// A rumor has spread from n0, and each node has told three others. Its slow motion is about to
/// start.
fn app_with_rumor(count: u32) -> App {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, with_rumor(count));
    app.animate(Duration::ZERO);
    app
}

fn with_rumor(count: u32) -> Snapshot {
    let reached: Vec<u32> = (0..count - UNREACHED).filter(|node| *node != 2).collect();
    let mut hops = Vec::new();
    for (position, node) in reached.iter().enumerate() {
        let from = position.checked_sub(1).map(|before| reached[before / 3]);
        hops.push(Hop { node: *node, from, after: Duration::from_millis(position as u64) });
    }
    hops.truncate(BLOCK_HOPS);

    let rumor = RelayTrace {
        kind: RelayKind::Message,
        note: "push 7".to_owned(),
        key: Some(7),
        seen: (reached.len() as u32, count - 1),
        took: Duration::from_millis(hops.len() as u64),
        hops,
        ..RelayTrace::default()
    };

    let mut snapshot = snapshots::cluster(count, snapshots::TICK);
    snapshot.relays = vec![Arc::new(rumor)];
    snapshot
}

fn app_after_rumor(count: u32) -> App {
    let mut app = app_with_rumor(count);
    app.animate(Duration::from_secs(5));
    app
}

#[test]
fn large_networks_show_the_tree_of_a_rumor() {
    let mut pages = String::new();
    for (count, keys, width, height) in
        [(100, "", 120, 36), (100, "", 80, 24), (100, "t", 160, 45), (1_000, "Gt", 80, 24)]
    {
        let mut app = app_after_rumor(count);
        press(&mut app, keys);
        let _ = writeln!(
            pages,
            "{count} nodes, {width}x{height}\n{}",
            text(&drawn(&mut app, width, height))
        );
    }
    insta::assert_snapshot!(pages);
}

#[test]
fn selected_node_and_those_in_trouble_can_be_found_among_a_thousand() {
    let mut app = app_after_rumor(1_000);
    press(&mut app, "Gt");
    let buf = drawn(&mut app, 120, 36);
    let shown = text(&buf);
    let picture: Vec<_> = shown.lines().skip(3).take(28).collect();
    assert!(picture.iter().any(|row| row.contains("n999")), "{shown}");
    assert!(shown.contains("✗ 1 down") && shown.contains("◌ 3 not reached"), "{shown}");

    let (row, line) = picture.iter().enumerate().find(|(_, row)| row.contains('✗')).unwrap();
    let column = line.chars().position(|symbol| symbol == '✗').unwrap();
    app.command_for(&Input::Click { column: column as u16, row: row as u16 + 3 });
    assert_eq!(app.ui.node, 2, "{shown}");
}

#[test]
fn legend_counts_the_nodes_that_the_slow_motion_has_yet_to_reach() {
    let mut app = app_with_rumor(100);
    press(&mut app, "t");

    // That's all but the origin and the node that is down.
    let shown = text(&drawn(&mut app, 160, 45));
    assert!(shown.contains("◌ 98 not reached"), "{shown}");
}

#[test]
fn nodes_beyond_the_traced_ones_are_not_called_unreached() {
    let all_traced = BLOCK_HOPS as u32 + UNREACHED + 1;
    for (count, legend) in
        [(all_traced, "◌ 3 not reached"), (all_traced + 1, "◌ 1 not traced, 3 not reached")]
    {
        let mut app = app_after_rumor(count);
        press(&mut app, "t");
        let shown = text(&drawn(&mut app, 160, 45));
        assert!(shown.contains(legend), "{shown}");
    }
}

#[test]
fn paths_can_be_drawn_at_every_size() {
    let mut app = app_after_rumor(100);
    press(&mut app, "t");
    for width in (1..60).step_by(3) {
        for height in 1..16 {
            assert_eq!(text(&drawn(&mut app, width, height)).lines().count(), usize::from(height));
        }
    }
}

/// The legend has the colors of all hops from the start.
#[test]
fn bar_of_a_hop_keeps_its_color_while_the_rumor_spreads() {
    let figures = StagePanel::Figures { title: None, show: vec![StageFigure::Hops] };
    let mut snapshot = stage::with_stage(with_rumor(100), vec![figures]);
    // A new note would skip the slow motion.
    snapshot.story.clear();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);

    let mut colors = Vec::new();
    for _ in 0..60 {
        app.animate(Duration::from_millis(50));
        let buf = drawn(&mut app, 120, 36);
        let Some(row) = text(&buf).lines().position(|line| line.contains(" 2 hops")) else {
            continue;
        };
        let mut cells = (0..120).map(|column| &buf[(column, row as u16)]);
        colors.extend(cells.find(|cell| "█━".contains(cell.symbol())).map(|cell| cell.fg));
    }

    assert!(colors.len() > 10, "{}", text(&drawn(&mut app, 120, 36)));
    colors.dedup();
    assert_eq!(colors.len(), 1, "{colors:?}");
}
