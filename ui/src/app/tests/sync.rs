//! The Sync view of a simulated node that joins over a slow line.

use super::*;
use crate::style::palette::ColorDepth;
use rumormill_scenario::Preset;
use rumormill_scenario::run::LiveSimulation;
use rumormill_scenario::state::model::Snapshot;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

const SLOW_LINE: &str = r#"
title = "A slow line"
about = "A newcomer downloads 400 blocks."
engine = "simulation"
seed = 1
duration = "3m"

[nodes]
count = 5

[[nodes.group]]
name = "late"
count = 1
joins = "2s"
download = "32KB/s"

[chain]
blocks = 400
padding = "1500 B"
nodes = "n0..n4"

[topology]
kind = "mesh"

[links]
latency = "20ms"
"#;

const LATE: u32 = 5;

/// The run at one of the moments that the tests look at. It is played once, because mining its
/// chain takes seconds.
fn after(seconds: u64) -> Arc<Snapshot> {
    static MOMENTS: LazyLock<BTreeMap<u64, Arc<Snapshot>>> =
        LazyLock::new(|| play(&[3, 18, 40, 160]));
    MOMENTS[&seconds].clone()
}

fn play(moments: &[u64]) -> BTreeMap<u64, Arc<Snapshot>> {
    let preset = Preset::parse("slow-line", SLOW_LINE).unwrap();
    let mut run = LiveSimulation::start(preset, None, Rc::new(|_, _, _| Ok(String::new())));

    let mut snapshots = BTreeMap::new();
    for &second in moments {
        run.skip_to(Duration::from_secs(second));
        while run.is_skipping() {
            run.turn();
        }
        snapshots.insert(second, run.snapshot(Duration::ZERO));
    }
    snapshots
}

fn sync_view(snapshot: Arc<Snapshot>, keys: &str) -> App {
    let mut app =
        App::new(Options { theme: ThemeName::Dark, colors: ColorDepth::Rgb, ..Options::default() });
    app.set_run_snapshot(snapshot);
    press(&mut app, keys);
    app
}

fn assert_shows(app: &mut App, parts: &[&str]) {
    for (width, height) in [(80, 24), (130, 40)] {
        let page = text(&drawn(app, width, height));
        for part in parts {
            assert!(page.contains(part), "{part}:\n{page}");
        }
    }
}

#[test]
fn view_opens_on_the_node_that_is_behind_and_says_what_it_waits_for() {
    let mut app = sync_view(after(3), "5");
    assert_eq!(app.ui.node, LATE);
    assert_shows(
        &mut app,
        &["Catching up", "5 peers, which report block 400", "0 of 400", "for headers"],
    );

    let mut app = sync_view(after(18), "5");
    assert_shows(
        &mut app,
        &[
            "✓ Check headers",
            "400 from n",
            "Receiving 3",
            "Validation is waiting for block",
            " left",
            "Sources",
            "□",
        ],
    );
}

#[test]
fn blocks_have_the_colors_of_their_senders() {
    let snapshot = after(40);
    let senders = &snapshot.sync_details[&LATE].last.as_ref().unwrap().senders;
    for peer in &snapshot.node(LATE).unwrap().peers {
        let sent =
            (1..=400).filter(|height| senders.of(*height) == Some(&peer.name)).count() as u64;
        assert_eq!(sent, peer.received_blocks, "{}", peer.name);
    }

    let buf = drawn(&mut sync_view(snapshot, "5G\n"), 130, 40);
    let mut colors: Vec<_> = buf
        .content
        .iter()
        .filter(|cell| cell.symbol() == "■")
        .map(|cell| format!("{:?}", cell.fg))
        .collect();
    colors.sort();
    colors.dedup();
    assert!(colors.len() >= 3, "{colors:?}");
}

#[test]
fn view_shows_the_last_catch_up_once_nothing_is_missing() {
    let mut app = sync_view(after(40), "5");
    assert_shows(&mut app, &["last catch-up", "400 blocks in 2", "none"]);
    let page = text(&drawn(&mut app, 130, 40));
    assert!(!page.contains("100%") && !page.contains("ETA"), "{page}");

    press(&mut app, "G\n");
    assert_shows(
        &mut app,
        &["Last caught up", "400 blocks in 2", "Last catch-up", "is behind", "█"],
    );
}

#[test]
fn chart_of_the_lag_appears_only_while_it_has_something_to_show() {
    let shows_chart = |snapshot, keys| {
        text(&drawn(&mut sync_view(snapshot, keys), 130, 40)).contains("last 2 minutes")
    };
    assert!(shows_chart(after(40), "5G"));
    assert!(!shows_chart(after(40), "5"), "this node was never behind");
    assert!(!shows_chart(after(40), "5\n"));

    assert!(!shows_chart(after(160), "5G"), "its download was too long ago");
}
