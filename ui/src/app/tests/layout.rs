//! What happens in a run moves neither panels nor nodes, as long as the tables have room.

use super::*;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::{Direction, Layout};
use rumormill_scenario::testing::run::{Run, id};

const SCREENS: [(u16, u16); 4] = [(200, 55), (130, 40), (100, 30), (80, 24)];

/// The areas of the panels of all views, on screens of all sizes.
fn panels(app: &mut App) -> Vec<(ViewId, (u16, u16), Vec<Rect>)> {
    let mut panels = Vec::new();
    let views: Vec<_> =
        ViewId::ALL.iter().copied().filter(|view| view.applies_to(&app.ui)).collect();
    for (view, screen) in views.into_iter().flat_map(|view| SCREENS.map(|screen| (view, screen))) {
        open_with_all_nodes(app, view);
        drawn(app, screen.0, screen.1);
        // The chart of the lag comes and goes below the Sync view's table.
        let still = if view == ViewId::Sync && !app.ui.here().one_node { 1 } else { usize::MAX };
        let areas = app.hits.iter().filter(|(_, hit)| matches!(hit, Hit::Panel(_))).take(still);
        panels.push((app.ui.view(), screen, areas.map(|(area, _)| *area).collect()));
    }
    panels
}

/// Shows one snapshot after the other, and checks that the panels stay where they were at first.
fn assert_still(snapshots: impl IntoIterator<Item = (&'static str, Arc<Snapshot>)>) {
    let mut app = App::new(Options::default());
    let mut first = None;
    for (what, snapshot) in snapshots {
        show(&mut app, snapshot);
        let panels = panels(&mut app);
        for (now, before) in panels.iter().zip(first.get_or_insert_with(|| panels.clone()).iter()) {
            assert!(!now.2.is_empty());
            assert_eq!(now, before, "{what}");
        }
    }
}

#[test]
fn problem_fork_and_new_node_move_no_panel_of_a_cluster() {
    let mut run = Run::new(4);
    (1..4).for_each(|peer| run.connect(10, 0, peer, peer.into()));
    run.mined(1_000, 0, 1, 1);
    (1..4).for_each(|node| run.received(1_010, node, 1, 1, (0, node.into())));
    let healthy = run.snapshot(2_000);
    assert_eq!(healthy.problems, []);

    run.apply(
        3_000,
        RunEvent::Down { node: 3, reason: "a reason that is too long for a line ".repeat(9) },
    );
    let problem = run.snapshot(3_100);
    assert!(!problem.problems.is_empty());

    for height in 2..5 {
        run.mined(4_000 + height, 0, height, height);
        run.mined(4_000 + height, 1, 100 + height, height);
    }
    let fork = run.snapshot(5_000);
    assert!(fork.fork().is_some());

    run.started(6_000, 4, 0);
    run.connect(6_000, 4, 0, 4);
    assert_still([
        ("healthy", healthy),
        ("a problem", problem),
        ("a fork", fork),
        ("a new node", run.snapshot(7_000)),
    ]);
}

#[test]
fn problem_and_new_peer_move_no_panel_of_a_node() {
    let mut run = Run::new(1);
    run.run_state.base.seed = None;
    run.run_state.base.host.viewpoint = Viewpoint::OwnNode;
    run.connect_end(50, 0, id(1), 1, Direction::Inbound);
    let healthy = run.snapshot(100);
    assert!(healthy.viewpoint().is_single() && healthy.problems.is_empty());

    for peer in 2..=4 {
        run.connect_end(1_000, 0, id(peer), peer.into(), Direction::Inbound);
    }
    let peers = run.snapshot(2_000);

    for peer in 1..=4 {
        run.disconnect(3_000, 0, peer, peer.into());
    }
    let problem = run.snapshot(40_000);
    assert!(!problem.problems.is_empty());
    assert_still([("healthy", healthy), ("peers", peers), ("a problem", problem)]);
}

#[test]
fn table_of_peers_grows_in_steps_and_shrinks_late() {
    let mut run = Run::new(1);
    run.run_state.base.seed = None;
    run.run_state.base.host.viewpoint = Viewpoint::OwnNode;
    let mut app = App::new(Options::default());
    let mut table_rows = |snapshot| {
        show(&mut app, snapshot);
        drawn(&mut app, 130, 40);
        app.hits.iter().find(|(_, hit)| *hit == Hit::Panel(0)).unwrap().0.height
    };

    let mut heights = Vec::new();
    for peer in 1..=14 {
        run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound);
        heights.push(table_rows(run.snapshot(200)));
    }
    heights.dedup();
    assert_eq!(heights, [7, 11, 17]);

    for peer in 1..=14 {
        run.disconnect(1_000, 0, peer, peer.into());
    }
    assert_eq!([30_000, 61_000].map(|millis| table_rows(run.snapshot(millis))), [17, 7]);
}

#[test]
fn added_node_and_link_move_no_node() {
    for places in [Vec::new(), (0..9).map(|node| (node % 3 * 500, node / 3 * 500)).collect()] {
        let mut run = Run::new(9);
        run.run_state.base.layout = Layout { places, is_grouped: false };
        (0..9).for_each(|node| run.connect(10, node, (node + 1) % 9, node.into()));
        let mut app = App::new(Options::default());
        let mut places = |snapshot| {
            show(&mut app, snapshot);
            drawn(&mut app, 130, 40);
            // The topology is drawn first.
            let nodes = app
                .hits
                .iter()
                .filter(|(area, hit)| matches!(hit, Hit::Node(_)) && area.width < 10);
            nodes.map(|(area, _)| *area).collect::<Vec<_>>()
        };
        let before = places(run.snapshot(100));
        for node in 9..12 {
            run.started(200, node, 0);
            run.connect(200, node, 0, node.into());
        }
        run.connect(300, 2, 6, 20);
        let after = places(run.snapshot(400));
        assert_eq!((before.len(), after.len()), (9, 12));
        assert_eq!(before, after[..9]);
    }
}

#[test]
fn dense_network_shows_the_links_of_the_selected_node() {
    let mut run = Run::new(16);
    for (number, (one, other)) in
        (0..).zip((0..16).flat_map(|one| (0..one).map(move |other| (one, other))))
    {
        run.connect(10, one, other, number);
    }
    let mut app = App::new(Options::default());
    show(&mut app, run.snapshot(100));
    press(&mut app, "t");
    let first = page(&mut app);
    press(&mut app, "jjjjj");
    assert_eq!(app.ui.node, 5);
    let second = page(&mut app);
    assert!(
        first.contains("links of n0")
            && first.contains("105 links not drawn")
            && second.contains("links of n5"),
        "{first}{second}"
    );

    let lines = |page: &str| {
        page.chars().filter(|cell| ('\u{2801}'..='\u{28ff}').contains(cell)).collect::<String>()
    };
    assert_ne!(lines(&first), lines(&second));
    assert!(lines(&first).chars().count() < 120 * 36 / 5, "most of the drawing is empty:\n{first}");
}
