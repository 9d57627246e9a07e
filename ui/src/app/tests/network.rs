//! The pictures of the network account for all of its links.

use super::*;
use crate::state::Hit;
use rumormill_scenario::preset::{Stage, StagePanel};
use rumormill_scenario::state::model::{Ban, Layout, Link, LinkEnd, NodeSnapshot, NodeState, Peer};
use rumormill_scenario::testing::run::id;
use std::collections::BTreeSet;

const SCREENS: [(u16, u16); 4] = [(80, 24), (100, 30), (130, 40), (200, 55)];

fn link(from: u32, to: u32) -> Link {
    Link { from: from.min(to), to: LinkEnd::Node(from.max(to)), ..Link::default() }
}

/// A ring in which each node also dials a few others, in this many groups.
fn network(nodes: u32, dials: u32, groups: u32) -> Snapshot {
    let mut pairs = BTreeSet::new();
    for from in 0..nodes {
        for step in (1..=dials).map(|dial| if dial == 1 { 1 } else { dial * 7 + from * dial / 3 }) {
            let to = (from + step) % nodes;
            pairs.extend((from != to).then_some((from.min(to), from.max(to))));
        }
    }

    let group = |index: u32| index * groups / nodes;
    let node = |index: u32| NodeSnapshot {
        index,
        name: format!("n{index}"),
        id: id(index).to_string(),
        state: NodeState::Ok,
        group: (groups > 1).then(|| format!("group-{}", char::from(b'a' + group(index) as u8))),
        ..NodeSnapshot::default()
    };
    let place = |index: u32| ((index * 997 / nodes) as u16, (index * 389 % 1_000) as u16);
    let is_grouped = groups > 1 && nodes as usize <= Layout::MAX_NODES;
    let places = if is_grouped { (0..nodes).map(place).collect() } else { Vec::new() };

    let mut snapshot = Snapshot {
        nodes: (0..nodes).map(node).collect(),
        links: pairs.into_iter().map(|(from, to)| link(from, to)).collect(),
        layout: Layout { places, is_grouped },
        ..Snapshot::default()
    };
    snapshot.clock.elapsed = Duration::from_secs(600);
    with_peers(snapshot)
}

/// Gives each node the peers that the links say it has.
fn with_peers(mut snapshot: Snapshot) -> Snapshot {
    let peer = |other: u32| Peer {
        node: Some(other),
        name: format!("n{other}"),
        is_ready: true,
        ..Peer::default()
    };
    for node in &mut snapshot.nodes {
        node.peers.clear();
    }
    for link in &snapshot.links {
        let LinkEnd::Node(to) = link.to else { continue };
        snapshot.nodes[link.from as usize].peers.push(peer(to));
        snapshot.nodes[to as usize].peers.push(peer(link.from));
    }
    snapshot
}

fn on_stage(mut snapshot: Snapshot) -> Snapshot {
    let stage = Stage { panels: vec![StagePanel::Network], ..Stage::default() };
    snapshot.stage = Some(Arc::new(stage));
    snapshot
}

fn showing(snapshot: Snapshot) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

fn screen(app: &mut App, (width, height): (u16, u16)) -> String {
    text(&drawn(app, width, height))
}

/// The panel with the picture, and nothing else.
fn picture(snapshot: Snapshot, keys: &str, (width, height): (u16, u16)) -> String {
    let is_on_stage = snapshot.stage.is_some();
    let mut app = showing(snapshot);
    press(&mut app, keys);
    let buf = drawn(&mut app, width, height);

    let panel = app.hits.iter().find(|(_, hit)| *hit == Hit::Panel(3) && !is_on_stage);
    let area = panel.map_or(buf.area, |(area, _)| *area);
    let rows: Vec<String> =
        area.rows().map(|row| row.positions().map(|at| buf[at].symbol()).collect()).collect();
    rows.join("\n")
}

/// The number in `12 links not drawn`, or 0.
fn not_drawn(picture: &str) -> usize {
    let Some((before, _)) = picture.split_once(" not") else { return 0 };
    let mut words = before.rsplit(' ').map(|word| word.replace(',', ""));
    words.find_map(|word| word.parse().ok()).unwrap()
}

/// The numbers on the lines between boxes and in their borders.
fn counted_in_boxes(picture: &str) -> usize {
    // The first row is the frame, and the last ones are the legend and the frame.
    let rows = picture
        .lines()
        .skip(1)
        .filter(|row| !row.contains("─2─") && !row.contains("not drawn") && !row.contains('→'));
    let words = rows.flat_map(|row| row.split(|c: char| !c.is_ascii_alphanumeric()));
    words.filter_map(|word| word.parse::<usize>().ok()).sum()
}

/// The pairs of letters that have an open link in a matrix.
fn cells_in_matrix(picture: &str) -> usize {
    let rows: Vec<Vec<char>> = picture.lines().skip(1).map(|row| row.chars().collect()).collect();
    let mut pairs = BTreeSet::new();
    for row in rows[1..].iter().filter(|row| !row.iter().collect::<String>().contains("open")) {
        let Some(own) = row.iter().find(|letter| letter.is_ascii_alphabetic()) else { continue };
        for (_, other) in row.iter().zip(&rows[0]).filter(|(cell, _)| **cell == '■') {
            pairs.insert((*own.min(other), *own.max(other)));
        }
    }
    pairs.len()
}

fn check_pictures(shapes: &[(u32, u32)]) {
    let mut seen = BTreeSet::new();
    for ((nodes, dials), groups) in
        shapes.iter().copied().flat_map(|shape| [1, 3, 7].map(|groups| (shape, groups)))
    {
        let whole = network(nodes, dials, groups.min(nodes));
        let settings = [(whole.clone(), ""), (whole.clone(), "t"), (on_stage(whole), "")];
        for ((snapshot, keys), size) in
            settings.iter().flat_map(|setting| SCREENS.map(|size| (setting, size)))
        {
            seen.insert(check_links(snapshot, keys, size));
        }
    }
    assert_eq!(Vec::from_iter(seen), ["boxes", "graph", "matrix", "no lines"]);
}

#[test]
fn no_picture_drops_a_link_silently() {
    check_pictures(&[(8, 1), (12, 6), (60, 4)]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn no_picture_drops_a_link_silently_in_any_network() {
    check_pictures(&[
        (2, 1),
        (8, 1),
        (8, 7),
        (12, 2),
        (12, 6),
        (16, 9),
        (40, 1),
        (40, 5),
        (60, 4),
        (1_000, 3),
    ]);
}

/// Returns the kind of the picture.
fn check_links(snapshot: &Snapshot, keys: &str, size: (u16, u16)) -> &'static str {
    let links = snapshot.links.len();
    let shown = picture(snapshot.clone(), keys, size);
    let left_out = not_drawn(&shown);
    let context = format!("{} nodes and {links} links at {size:?}:\n{shown}", snapshot.nodes.len());

    if left_out == links {
        return "no lines";
    }
    if shown.contains(" Links ") {
        assert_eq!(cells_in_matrix(&shown) + left_out, links, "{context}");
        return "matrix";
    }
    let has_boxes = shown.contains("╭ group-a");
    if has_boxes && snapshot.stage.is_none() && snapshot.nodes.len() == 40 {
        // Groups of this size have no lines inside.
        assert_eq!(counted_in_boxes(&shown) + left_out, links, "{context}");
    }

    // Lines can't be counted, but each has to make a difference.
    for position in (0..links).step_by(links.div_ceil(3)) {
        let mut without_it = snapshot.clone();
        without_it.links.remove(position);
        assert_ne!(picture(without_it, keys, size), shown, "link {position} of {context}");
    }
    if has_boxes { "boxes" } else { "graph" }
}

/// Twelve nodes that are all linked, until three ban the others, one link is slow, one is missing,
/// and one node stops.
fn troubled_dozen() -> Snapshot {
    let mut snapshot = network(12, 1, 1);
    let side = |node: u32| [2, 7, 8].contains(&node);
    let pairs = (0..12).flat_map(|from| (from + 1..12).map(move |to| (from, to)));
    let pairs = pairs.filter(|&(from, to)| {
        side(from) == side(to) && from != 5 && to != 5 && (from, to) != (4, 10)
    });
    snapshot.links = pairs
        .map(|(from, to)| Link { rtt: Some(Duration::from_millis(1)), ..link(from, to) })
        .collect();
    snapshot.links[0].rtt = Some(Duration::from_millis(400));

    let ban = |node: u32| Ban {
        name: format!("n{node}"),
        id: id(node).to_string(),
        reason: "by you".into(),
        until: Duration::from_secs(4_000),
        is_by_user: true,
    };
    for node in [2, 7, 8] {
        snapshot.nodes[node].bans = (0..12).filter(|other| !side(*other)).map(ban).collect();
    }
    snapshot.nodes[5].state = NodeState::Down;
    with_peers(snapshot)
}

#[test]
fn matrix_shows_the_state_of_each_link_without_colors() {
    let mut pages = String::new();
    for (glyphs, size) in [(GlyphSet::Unicode, (130, 40)), (GlyphSet::Ascii, (80, 24))] {
        pages += &screen(&mut app_with(ThemeName::Default, glyphs, troubled_dozen()), size);
    }
    insta::assert_snapshot!("matrix", pages);
}

#[test]
fn banned_node_that_dials_again_does_not_end_the_split() {
    let mut snapshot = troubled_dozen();
    let before = screen(&mut showing(snapshot.clone()), (130, 40));
    snapshot.links.push(link(8, 11));
    snapshot.links.sort_by_key(|link| (link.from, link.to));

    assert!(before.contains("split into 2 parts"), "{before}");
    assert_eq!(screen(&mut showing(snapshot), (130, 40)), before);
}

#[test]
fn matrix_follows_the_rows_of_the_table() {
    let mut app = showing(troubled_dozen());
    press(&mut app, "/n1\n");
    let page = screen(&mut app, (130, 40));

    let rows: Vec<&str> = page
        .lines()
        .filter(|row| row.contains('■') && !row.contains("open") && row.contains(" n1"))
        .collect();
    assert_eq!(rows.len(), 3, "{page}");
    assert!(
        rows[1].contains("│ k") && rows[1].contains("n10") && rows[1].contains("││ k"),
        "{page}"
    );
    assert!(page.contains("links not drawn"), "{page}");
}

#[test]
fn few_links_that_come_and_go_do_not_change_the_picture() {
    let dense = network(12, 6, 1);
    let with_links = |count: usize, second: u64| {
        let mut snapshot = dense.clone();
        snapshot.links.truncate(count);
        snapshot.clock.elapsed += Duration::from_secs(second);
        snapshot
    };

    let mut app = showing(network(12, 1, 1));
    for (links, second, is_matrix) in
        [(26, 1, false), (27, 2, true), (24, 3, true), (12, 4, true), (12, 40, false)]
    {
        show(&mut app, with_links(links, second));
        assert_eq!(
            screen(&mut app, (130, 40)).contains("─ Links ─"),
            is_matrix,
            "{links} links after {second} s"
        );
    }
}

#[test]
fn graph_and_messages_are_a_key_or_a_click_away_from_the_matrix() {
    let mut app = showing(troubled_dozen());
    let page = screen(&mut app, (130, 40));
    let (row, line) = page
        .lines()
        .enumerate()
        .find(|(_, line)| line.contains(" n1 ") && line.contains('▲'))
        .unwrap();
    let column =
        line.chars().count() - 1 - line.chars().rev().position(|cell| cell == '▲').unwrap();
    app.command_for(&Input::Click { column: column as u16, row: row as u16 });
    assert!(screen(&mut app, (130, 40)).contains("▲ to n0: slow  Enter its messages"));

    for key in ["t", "m"] {
        let mut app = showing(troubled_dozen());
        screen(&mut app, (130, 40));
        press(&mut app, key);
        assert!(screen(&mut app, (130, 40)).contains("links of n0"), "{key}");
    }
}

#[test]
fn parts_are_drawn_apart_even_without_a_fault() {
    let mut snapshot = network(6, 1, 1);
    snapshot.links = [(0, 2), (0, 4), (1, 3), (1, 5)].map(|(from, to)| link(from, to)).into();
    let shown = picture(snapshot, "t", (130, 40));

    let column = |text: &str| {
        shown.lines().find_map(|row| Some(row[..row.find(text)?].chars().count())).unwrap()
    };
    let is_left = ["n0", "n2", "n4", "n1", "n3", "n5"].map(|name| column(name) < column("╏"));
    assert_eq!(is_left, [true, true, true, false, false, false], "{shown}");
}

#[test]
fn ban_is_never_labeled_right_beside_another_node() {
    const NODES: u32 = 12;

    let mut labels = 0;
    for judge in 0..NODES {
        for banned in (0..NODES).filter(|banned| *banned != judge) {
            let mut snapshot = network(NODES, 1, 1);
            snapshot.nodes[judge as usize].bans =
                vec![Ban { id: id(banned).to_string(), until: Duration::MAX, ..Ban::default() }];
            let page = screen(&mut showing(snapshot), (80, 24));

            let mut lines = page.lines().filter(|line| !line.contains("has banned"));
            let Some((before, after)) = lines.find_map(|line| line.split_once("banned")) else {
                continue;
            };
            let left: String =
                before.chars().skip(before.chars().count().saturating_sub(4)).collect();
            let right: String = after.chars().take(5).collect();

            let beside = format!("{left} {right}");
            let mut names = beside
                .split(|symbol: char| !symbol.is_ascii_alphanumeric())
                .filter(|word| word.len() == 2);
            assert!(
                names.all(|name| !name.starts_with('n') || format!("n{banned}").starts_with(name)),
                "{page}"
            );
            labels += 1;
        }
    }
    assert!(labels > NODES, "{labels}");
}
