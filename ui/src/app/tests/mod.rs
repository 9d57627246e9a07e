//! Compares pages with snapshots, and draws extreme sizes and data.

use super::*;
use crate::keys::{Action, Input, InputMode, Key, KeyCode};
use crate::style::glyphs::GlyphSet;
use crate::style::theme::ThemeName;
use host::{Sample, act, app_with, as_class, edit, played, press, press_code, show};
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier};
use rumormill_scenario::state::control::{
    Abilities, Host, NodeRequest, PlaybackRequest, RunRequest, UndoTarget,
};
use rumormill_scenario::state::model::{
    BlockRange, ExternalPeer, NodeSync, Standing, SyncPhase, Viewpoint,
};
use rumormill_scenario::testing::snapshots;
use std::fmt::Write as _;

// The keys that open a list and give it the focus: a view's digit, and `w` for each panel before
// it.
const CLUSTER_EVENTS: &str = "1w";
const CLUSTER_RELAYS: &str = "1ww";
const NODE_RELAYS: &str = "2w";
const NODE_EVENTS: &str = "2ww";
const PEERS_ADDRESS_BOOK: &str = "3ww";
const MESSAGE_LIST: &str = "4";
const BLOCK_LIST: &str = "6";
const REORG_LIST: &str = "6ww";

fn options(theme: ThemeName, glyphs: GlyphSet) -> Options {
    Options { theme, glyphs, ..Options::default() }
}

fn app() -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::snapshot(snapshots::TICK))
}

fn drawn(app: &mut App, width: u16, height: u16) -> Buffer {
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    app.draw(buf.area, &mut buf);
    buf
}

fn text(buf: &Buffer) -> String {
    let mut page = String::new();
    for y in 0..buf.area.height {
        let row: String = (0..buf.area.width).map(|x| buf[(x, y)].symbol()).collect();
        page.push_str(row.trim_end());
        page.push('\n');
    }
    page
}

/// The style of each cell as a letter: its color, upper case if bold, or `#` if reversed, `_` if
/// underlined, `'` if dim.
fn styles(buf: &Buffer) -> String {
    let mut page = String::new();
    for y in 0..buf.area.height {
        let row: String = (0..buf.area.width)
            .map(|x| {
                let cell = &buf[(x, y)];
                let letter = match cell.fg {
                    _ if cell.modifier.contains(Modifier::REVERSED) => return '#',
                    Color::Reset if cell.symbol() == " " => return ' ',
                    Color::Reset if cell.modifier.contains(Modifier::UNDERLINED) => '_',
                    Color::Reset if cell.modifier.contains(Modifier::DIM) => '\'',
                    Color::Reset => 't',
                    Color::Red => 'r',
                    Color::Green => 'g',
                    Color::Blue => 'b',
                    Color::Magenta => 'm',
                    Color::Cyan => 'c',
                    Color::DarkGray => '.',
                    other => panic!("{other:?} is illegible on some terminals"),
                };
                if cell.modifier.contains(Modifier::BOLD) {
                    letter.to_ascii_uppercase()
                } else {
                    letter
                }
            })
            .collect();
        page.push_str(row.trim_end());
        page.push('\n');
    }
    page
}

/// Opens a view. Sync would otherwise show a single node whenever one is behind.
fn open_with_all_nodes(app: &mut App, view: ViewId) {
    press(app, &view.digit().to_string());
    if view == ViewId::Sync && app.ui.snapshot.nodes.len() > 1 {
        press(app, "a");
    }
}

mod answers;
mod bandwidth;
mod block_runs;
mod colors;
mod conversation;
mod details;
mod diagram;
mod dozen;
mod hints;
mod host;
mod incidents;
mod keys;
mod layout;
mod leaving;
mod location;
mod logs;
mod menu;
mod misbehavior;
mod network;
mod notes;
mod own_node;
mod paths;
mod payments;
mod peers;
mod pieces;
mod pointer;
mod practice_peers;
mod problems;
mod properties;
mod rules;
mod rumors;
mod selection;
mod single_node;
mod stage;
mod sync;
#[cfg(all(unix, feature = "terminal"))]
mod text_fields;
mod watch;

const SIZES: [(u16, u16); 4] = [(120, 36), (80, 24), (60, 15), (10, 3)];

/// Draws a page in every size.
fn pages(
    theme: ThemeName,
    glyphs: GlyphSet,
    snapshot: &impl Sample,
    keys: &str,
    read: fn(&Buffer) -> String,
) -> String {
    let mut pages = String::new();
    for (width, height) in SIZES {
        let mut app = app_with(theme, glyphs, snapshot.clone());
        press(&mut app, keys);
        let _ = writeln!(pages, "{width}x{height}\n{}", read(&drawn(&mut app, width, height)));
    }
    pages
}

fn assert_pages(name: &str, snapshot: &impl Sample, keys: &str) {
    insta::assert_snapshot!(
        name,
        pages(ThemeName::Default, GlyphSet::Unicode, snapshot, keys, text)
    );
}

#[test]
fn views_match_snapshots() {
    let states = [
        ("healthy", snapshots::cluster(5, snapshots::TICK)),
        ("broken", snapshots::partitioned(snapshots::TICK)),
        ("empty", Snapshot::default()),
    ];
    for (state, snapshot) in &states {
        for (position, view) in
            ["cluster", "node", "peers", "messages", "sync", "chain", "faults", "logs"]
                .iter()
                .enumerate()
        {
            let keys = format!("jj{}j", position + 1);
            let draw = |theme, glyphs, read| pages(theme, glyphs, snapshot, &keys, read);
            insta::assert_snapshot!(
                format!("{view}_{state}"),
                [
                    draw(ThemeName::Default, GlyphSet::Unicode, text),
                    draw(ThemeName::Default, GlyphSet::Ascii, text),
                    draw(ThemeName::Default, GlyphSet::Unicode, styles),
                    draw(ThemeName::Mono, GlyphSet::Unicode, styles),
                ]
                .concat()
            );
        }
    }
}

#[test]
fn details_match_snapshots() {
    let running = snapshots::snapshot(snapshots::TICK);
    let downloading = snapshots::downloading(snapshots::TICK);
    assert_pages("trace", &running, "4jjj\n");
    assert_pages("sync_node", &downloading, "5ag\n");
    assert_pages("sync_headers", &downloading, "5agj\n");
    let partitioned = snapshots::partitioned(snapshots::TICK);
    assert_pages("chain_node", &partitioned, "jjjjj6l");
    assert_pages("chain_block", &partitioned, "6jj\n");
    assert_pages("topology", &running, "tm");
    assert_pages("help", &running, "?");
}

#[test]
fn sync_percentage_is_the_same_in_all_views() {
    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::downloading(snapshots::TICK));
    let percent =
        format!(" {}% ", app.ui.snapshot.nodes[3].sync_progress().unwrap().percent.unwrap());
    for keys in ["1", "5a", "\n"] {
        press(&mut app, keys);
        app.ui.node = 3;
        let shown = page(&mut app);
        assert!(shown.contains(&percent), "{shown}");
    }
}

#[test]
fn dropped_blocks_are_shown_instead_of_an_eta() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    snapshot.nodes.truncate(1);
    let node = &mut snapshot.nodes[0];
    node.failures = vec![("sync".to_owned(), "no peer has block 7. Add one".to_owned())];
    (node.height, node.sync) =
        (6, NodeSync { phase: SyncPhase::Blocks, target: 500, ..NodeSync::default() });
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "5");
    let page = page(&mut app);
    assert!(
        page.contains("stalled at block 6 of 500") && page.contains("no peer has block 7. Add one"),
        "{page}"
    );
    assert!(!page.contains("ETA"), "{page}");
}

#[test]
fn claimed_height_is_not_shown_as_the_tip() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    snapshot
        .external_peers
        .push(ExternalPeer { name: "stranger".to_owned(), height: 1_000_000_000 });
    let page = page(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot));
    assert!(
        page.contains("12,011") && !page.contains("1000000000") && !page.contains("1,000,000"),
        "{page}"
    );
}

#[test]
fn peer_table_marks_lower_bounds_and_silent_peers() {
    let mut snapshot = snapshots::partitioned(snapshots::TICK);
    let peer = &mut snapshot.nodes[0].peers[0];
    (peer.height, peer.is_height_lower_bound) = (609, true);
    (peer.rtt, peer.silent_since) = (None, Some(Duration::ZERO));

    for (glyphs, height) in [(GlyphSet::Unicode, "≥609"), (GlyphSet::Ascii, ">=609")] {
        let mut app = app_with(ThemeName::Default, glyphs, snapshot.clone());
        press(&mut app, "3");
        let screen = text(&drawn(&mut app, 80, 24));
        assert!(
            screen.lines().any(|line| line.contains(height) && line.contains("silent")),
            "{screen}"
        );
    }
}

#[test]
fn node_that_has_not_started_is_neither_down_nor_behind() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    let node = &mut snapshot.nodes[4];
    (node.state, node.lag, node.height) =
        (rumormill_scenario::state::model::NodeState::Starting, node.height, 0);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "5");
    let shown = page(&mut app);
    assert!(
        shown.contains("1 to start")
            && !shown.contains("1 down")
            && shown.contains("all 4 running nodes agree on block 12,011"),
        "{shown}"
    );
}

#[test]
fn measured_speed_is_shown() {
    let shown = |speed_percent, measured_percent| {
        let mut snapshot = snapshots::cluster(5, snapshots::TICK);
        snapshot.clock.speed_percent = speed_percent;
        snapshot.clock.measured_percent = measured_percent;
        page(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot))
    };
    assert!(shown(2000, Some(754)).contains("▶ 7.5x of 20x "));
    assert!(
        shown(rumormill_scenario::state::model::Clock::FULL_SPEED, Some(14_321))
            .contains("▶ 143x of max ")
    );
    // Small deviations would only make the text restless.
    assert!(shown(100, Some(97)).contains("▶ 1.0x "));
    assert!(shown(2000, None).contains("▶ 20x "));
    // A run that was slowed down keeps up. The measurement follows later.
    assert!(shown(200, Some(510)).contains("▶ 2.0x "));
}

#[test]
fn sync_page_of_a_node_returns_to_where_it_was_opened() {
    let mut app = app();
    press(&mut app, "5a");
    for open in [Action::Enter, Action::Right] {
        act(&mut app, open);
        assert!(page(&mut app).contains("Sources"));
        act(&mut app, Action::Back);
        assert!(page(&mut app).contains("Synchronization"));
    }
    press(&mut app, "25");
    assert!(page(&mut app).contains("Sources"));
    press(&mut app, "a");
    assert!(page(&mut app).contains("Synchronization"));
}

#[test]
fn popups_match_snapshots() {
    let running = snapshots::snapshot(snapshots::TICK);
    assert_pages("popup_latency", &running, "jjjjjool");
    assert_pages("popup_partition", &running, "vjjvp");
    assert_pages("popup_clear", &running, "7C");
    insta::assert_snapshot!(
        "popup_colors",
        pages(ThemeName::Default, GlyphSet::Unicode, &running, "jjjjjool", styles)
    );
}

#[test]
fn kinds_of_runs_match_snapshots() {
    let mut replay = snapshots::replay(snapshots::TICK);
    assert_pages("replay", &replay, "");
    replay.clock.mode = rumormill_scenario::state::model::ClockMode::Paused;
    if let Some(recording) = &mut replay.recording {
        recording.truncated = true;
    }
    assert_pages("replay_truncated", &replay, "");
    assert_pages("single_node", &snapshots::single_node(snapshots::TICK), "");
    // External peers have no names.
    assert_pages("single_node_peers", &snapshots::single_node(snapshots::TICK), "3");
    assert_pages("thousand", &snapshots::cluster(1000, snapshots::TICK), "G");
}

#[test]
fn ascii_mode_writes_only_ascii() {
    for keys in [
        "", "2", "3", "4", "4jj\n", "5", "5g\n", "7", "8", "?", "t", "tm", "jjj2", "jjj3", "x",
        "d", "7C",
    ] {
        for (width, height) in SIZES {
            let mut app =
                app_with(ThemeName::Default, GlyphSet::Ascii, snapshots::snapshot(snapshots::TICK));
            press(&mut app, keys);
            let page = text(&drawn(&mut app, width, height));
            assert!(page.is_ascii(), "{keys}: {page}");
        }
    }
    assert!(
        text(&drawn(&mut App::new(options(ThemeName::Default, GlyphSet::Ascii)), 80, 3)).is_ascii()
    );
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn every_size_can_be_drawn() {
    let mut snapshots = vec![Snapshot::default()];
    snapshots.extend([1, 2, 8].map(|count| snapshots::cluster(count, snapshots::TICK)));
    snapshots.push(snapshots::single_node(snapshots::TICK));
    snapshots.push(snapshots::downloading(snapshots::TICK));
    snapshots.push(snapshots::cluster(1000, snapshots::TICK));
    for snapshot in snapshots {
        let many = snapshot.nodes.len() > 100;
        // All small sizes, and a sample of the larger ones.
        let sizes = |small: u16, step, most| (1..=small).chain((small + 1..=most).step_by(step));
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        for keys in
            ["1", "t", "t2", "3", "4", "4\n", "5", "5\n", "7", "8", "?", "?8/abc", "1x", "l"]
        {
            press(&mut app, keys);
            let (widths, heights) = if many { ((1, 17), (1, 7)) } else { ((12, 16), (8, 8)) };
            for width in sizes(widths.0, widths.1, 130) {
                for height in sizes(heights.0, heights.1, 40) {
                    drawn(&mut app, width, height);
                }
            }
            drawn(&mut app, 300, 100);
            drawn(&mut app, 1, 1);
            press_code(&mut app, KeyCode::Esc);
        }
    }
}

#[test]
fn control_characters_in_names_are_not_drawn() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    for node in &mut snapshot.nodes {
        node.name = "\u{1b}[2J漢字漢字漢字漢字漢字\u{202e}".into();
        node.id = "ü".into();
        node.tip = "漢字漢字漢".into();
        node.height = u64::MAX;
        node.lag = u64::MAX;
        for peer in &mut node.peers {
            peer.agent = "\n\r\t\u{7}".repeat(9);
            peer.id = "é".repeat(3);
            peer.reputation = f64::NAN;
        }
        for block in &mut node.blocks {
            block.id = "漢字漢".into();
        }
        let range = |first, last| BlockRange { first, last, ..BlockRange::default() };
        let ranges = vec![range(0, 1), range(7, u64::MAX), range(u64::MAX, 3)];
        node.sync = NodeSync {
            phase: SyncPhase::Blocks,
            target: u64::MAX,
            validated: u64::MAX,
            start: 1,
            ranges,
            ..NodeSync::default()
        };
    }
    for relay in snapshot.relays.iter_mut().map(Arc::make_mut) {
        relay.id = "aé漢".into();
        relay.path = vec!["漢字".repeat(9); 30];
    }
    snapshot.problems = rumormill_scenario::testing::diagnosis::diagnose(&snapshot);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    for keys in ["1", "t", "t2", "3", "4", "4\n", "5", "5\n", "7", "8", "1x", "l"] {
        press(&mut app, keys);
        for (width, height) in [(120, 36), (80, 24), (61, 15), (12, 4)] {
            let page = text(&drawn(&mut app, width, height));
            assert!(!page.contains('\u{1b}') && !page.contains('\u{202e}'));
        }
    }
}

fn page(app: &mut App) -> String {
    text(&drawn(app, 120, 36))
}

#[test]
fn rows_keep_their_position() {
    let mut app = app();
    press(&mut app, "jjj");
    let row = |page: &str| page.lines().position(|line| line.contains("▎◐ n3"));
    let before = row(&page(&mut app));
    show(&mut app, snapshots::snapshot(snapshots::TICK + 31));
    assert!(before.is_some());
    assert_eq!(row(&page(&mut app)), before);
}

#[test]
fn mouse_selects_and_scrolls() {
    let mut app = app();
    let shown = page(&mut app);
    let click = |app: &mut App, column: u16, row: u16| {
        app.command_for(&Input::Click { column, row });
    };
    let line = shown
        .lines()
        .position(|line| line.contains("● n5 ") && line.contains("in sync"))
        .expect("n5's row") as u16;
    click(&mut app, 70, line);
    assert_eq!(app.ui.node, 5);
    app.command_for(&Input::Wheel { column: 70, row: line, up: true });
    assert_eq!(app.ui.node, 2);
    page(&mut app);
    click(&mut app, 26, 1);
    assert_eq!(app.ui.view(), ViewId::Peers);
    click(&mut app, 299, 199);
}

#[test]
fn paste_is_ignored_outside_text_fields() {
    let mut app = app();
    app.command_for(&Input::Paste("q".into()));
    act(&mut app, Action::Filter);
    app.command_for(&Input::Paste("bl\nock\u{1b}".into()));
    assert_eq!(
        app.pages.view(&app.ui).filter(&app.ui).map(|filter| filter.clone()),
        Some("bl ock".to_owned())
    );
    app.command_for(&Input::Paste("x".repeat(9000)));
    assert_eq!(
        app.pages.view(&app.ui).filter(&app.ui).map(|filter| filter.len()),
        Some("bl ock".len())
    );
}

#[test]
fn only_node_and_peers_begin_with_one_node() {
    let mut app = app();
    let mut scopes = |digits: &str| -> Vec<bool> {
        let show = |digit: char| {
            press(&mut app, &digit.to_string());
            app.ui.here().one_node
        };
        digits.chars().map(show).collect()
    };
    assert_eq!(scopes("78481"), [false; 5]);
    assert_eq!(scopes("2848374"), [true, false, false, false, true, false, false]);
}

#[test]
fn dashboard_follows_the_story() {
    let mut app = app();
    let moment = |note: &str, view: Option<&str>| rumormill_scenario::preset::Moment {
        at: Duration::from_secs(5),
        scene: rumormill_scenario::preset::Scene {
            note: Some(note.to_owned()),
            pause: true,
            view: view.map(str::to_owned),
            select: Some(3),
            ..Default::default()
        },
    };
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    (snapshot.clock.mode, snapshot.clock.elapsed) =
        (rumormill_scenario::state::model::ClockMode::Paused, Duration::from_secs(5));
    snapshot.story.push(moment("There are two branches now.", Some("chain")));
    show(&mut app, snapshot.clone());
    assert_eq!((app.ui.view(), app.ui.node), (ViewId::Chain, 3));
    let page = text(&drawn(&mut app, 100, 30));
    assert!(
        page.contains("There are two branches now.") && page.contains("press P to continue"),
        "{page}"
    );
    // The user can go elsewhere until the story goes on.
    press(&mut app, "1");
    show(&mut app, snapshot.clone());
    assert_eq!(app.ui.view(), ViewId::Cluster);
    snapshot.story.push(moment("Here is why.", Some("faults")));
    snapshot.clock.elapsed = Duration::from_secs(9);
    show(&mut app, snapshot.clone());
    assert_eq!(app.ui.view(), ViewId::Cluster, "somebody reads it");
    assert!(text(&drawn(&mut app, 100, 30)).contains("press 7"));
    press(&mut app, "P");
    snapshot.story.push(moment("Here is when.", Some("chain")));
    show(&mut app, snapshot.clone());
    assert_eq!(app.ui.view(), ViewId::Chain);
    snapshot.story.push(moment("One of them is gone.", None));
    // The user paused it again later.
    snapshot.clock.elapsed = Duration::from_secs(9);
    show(&mut app, snapshot);
    let page = text(&drawn(&mut app, 80, 24));
    assert!(
        page.contains("One of them")
            && !page.contains("two branches")
            && !page.contains("press P to continue"),
        "{page}"
    );
    press(&mut app, "i");
    let page = text(&drawn(&mut app, 80, 24));
    assert!(page.contains("0:05 There are two branches now."), "{page}");
    press(&mut app, "i");
    assert!(!text(&drawn(&mut app, 80, 24)).contains("two branches"));
}

#[test]
fn last_moments_of_a_live_run_can_be_seen_again() {
    let mut app = app();
    let base = snapshots::snapshot(snapshots::TICK);
    for second in 0..60 {
        let mut snapshot = base.clone();
        snapshot.clock.elapsed = Duration::from_secs(second);
        show(&mut app, snapshot);
    }
    press(&mut app, "[");
    let page = text(&drawn(&mut app, 100, 30));
    // Not every frame is kept.
    let is_shown = |age: u32| {
        page.contains(&format!("0:{age} AGO")) && page.contains(&format!(" 0:{} ", 59 - age))
    };
    assert!((20..25).any(is_shown), "{page}");
    assert!(page.contains("] forward") && !page.contains("▶ 1.0x"), "{page}");
    press(&mut app, "]");
    assert!(text(&drawn(&mut app, 100, 30)).contains(" 0:59\n"));

    // The key stops the picture, and not the run, which is further.
    press(&mut app, "[");
    assert_eq!(press(&mut app, "P"), None);
    assert!(text(&drawn(&mut app, 100, 30)).contains("FROZEN"));
    // A fault has its effect now.
    assert!(press(&mut app, "x\n").is_some());
    let page = text(&drawn(&mut app, 100, 30));
    assert!(page.contains("▶ 1.0x   0:59\n"), "{page}");
}

#[test]
fn escape_closes_only_the_description() {
    let mut app = app();
    press(&mut app, "6i");
    press_code(&mut app, KeyCode::Esc);
    assert!(text(&drawn(&mut app, 100, 30)).contains("[6 Chain]"));
}

/// A class of 119 members and the dashboard.
#[test]
fn ranking_matches_snapshot() {
    let mut snapshot = snapshots::cluster(120, snapshots::TICK);
    let standing = |node: u32| {
        let blocks = u64::from(120 - node) / 2;
        Standing {
            place: node - u32::from(node.is_multiple_of(7)),
            node,
            blocks,
            balance: blocks * 5_000 + 37,
        }
    };
    snapshot.host.viewpoint = Viewpoint::Class;
    snapshot.ranking = Some((1..120).map(standing).collect());
    assert_pages("ranking", &snapshot, "Rjjjj");
}

#[test]
fn keys_that_do_not_work_say_why() {
    let snapshot = Snapshot {
        host: Host::new(Viewpoint::Cluster, Abilities { peers: true, ..Abilities::default() }),
        ..snapshots::cluster(5, snapshots::TICK)
    };
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    for (key, reason) in [("x", "kill: only in a cluster"), ("R", "ranking: only in a class")] {
        assert_eq!(press(&mut app, key), None);
        let page = text(&drawn(&mut app, 80, 24));
        assert!(page.contains(reason), "{page}");
    }
    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::snapshot(snapshots::TICK));
    press(&mut app, "6x");
    let page = text(&drawn(&mut app, 80, 24));
    assert!(page.contains("kill: only in Cluster, Node, Peers"), "{page}");
}
