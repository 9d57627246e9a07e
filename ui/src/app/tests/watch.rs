//! The dashboard of watched nodes.

use super::dozen::showing;
use super::own_node::assert_shows;
use super::*;
use rumormill_node::proto::{BanReason, DialError, Event, NodeCondition};
use rumormill_scenario::state::control::{Host, HostReport};
use rumormill_scenario::state::model::{Direction, LogLevel, Severity};
use rumormill_scenario::state::{Happening, Incident, NamedPeer, RunEvent, RunKind};
use rumormill_scenario::testing::run::{Run, id, transaction};
use std::time::Duration;

/// Twenty minutes in which carol has crashed, alice has banned a peer, visitors have come and gone,
/// and bob has fallen silent.
fn watched() -> Arc<Snapshot> {
    let mut run = Run::of_kind(RunKind::Watch, &["alice", "bob", "carol"], 1_700_000_000);
    (0..2).for_each(|node| run.started(0, node, 0));
    let peer = NamedPeer { id: id(9), name: "mallory".to_owned() };
    let ban = Happening::Banned { peer, reason: "sent an invalid block".into(), is_by_user: false };
    for (millis, node, what) in
        [(0, 2, Happening::Started), (300_000, 2, Happening::Crashed), (600_000, 0, ban)]
    {
        run.apply(
            millis,
            RunEvent::Incidents { node, incidents: vec![Incident { at: run.now(millis), what }] },
        );
    }
    run.started(384_000, 2, 0);
    [(0, 1), (0, 2), (1, 2)]
        .into_iter()
        .zip(1..)
        .for_each(|((node, peer), link)| run.connect(384_100, node, peer, link));
    for visitor in 10..20 {
        run.connect_end(
            u64::from(visitor) * 60_000,
            0,
            id(visitor),
            visitor.into(),
            Direction::Inbound,
        );
        run.disconnect(u64::from(visitor) * 60_000 + 9_000, 0, visitor, visitor.into());
    }
    run.traffic(1_188_000, 1, &[]);
    run.apply(1_192_000, RunEvent::Silent { node: 1, reason: "no answer within 3 s".to_owned() });
    run.snapshot(1_200_000)
}

#[test]
fn first_view() {
    assert_pages("watch", &watched(), "");
}

#[test]
fn small_screen_has_the_newest_events() {
    let page =
        text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, watched()), 80, 24));
    let rows =
        ["22:33:08  bob stopped answering", "22:32:29  :8019 left alice"].map(|row| page.find(row));
    assert!(rows[0].is_some() && rows.is_sorted() && !page.contains("carol crashed"), "{page}");
}

#[test]
fn small_screen_has_messages_and_bandwidth() {
    assert_shows(&mut showing(watched()), &["Relayed messages", "Bandwidth"]);
}

/// Returns a watcher of three nodes, of which ann is linked to the other two.
fn watched_trio() -> Run {
    let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben", "cy"], 1_700_000_000);
    for node in 0..3 {
        run.started(0, node, 0);
    }
    run.connect(100, 0, 1, 1);
    run.connect(100, 0, 2, 2);
    run
}

#[test]
fn header_names_a_node_that_misbehaves() {
    let mut run = watched_trio();
    run.event(1_000, 1, Event::Misbehaving { behavior: Some("spam".to_owned()) });

    let snapshot = run.snapshot(2_000);
    let status = snapshot.assessment.status();
    assert_eq!(status.text, "ben is spamming");
    assert_eq!(status.severity, Some(Severity::Warning));
}

#[test]
fn node_that_its_user_took_offline_is_called_that() {
    let mut run = watched_trio();
    run.disconnect(1_000, 1, 0, 1);
    let reading = Event::TrafficStats {
        peers: Vec::new(),
        duplicates: 0,
        mempool: 0,
        mempool_bytes: 0,
        messages: Vec::new(),
        peer_bandwidth: None,
        condition: NodeCondition { is_offline: true, ..NodeCondition::default() },
        next_block: None,
    };
    run.event(2_000, 1, reading);

    assert_shows(&mut showing(run.snapshot(2_000)), &["ben is offline"]);
}

#[test]
fn action_on_the_dashboard_of_a_node_names_that_node() {
    let mut run = watched_trio();
    let action = RunEvent::Log {
        level: LogLevel::Debug,
        node: Some(1),
        target: "node actions".to_owned(),
        text: "started spamming".to_owned(),
    };
    run.apply(1_000, action);

    assert_shows(&mut showing(run.snapshot(2_000)), &["ben started spamming"]);
}

#[test]
fn ban_on_request_is_not_attributed_to_the_watcher() {
    let mut run = watched_trio();
    let time = Duration::from_secs(60);
    run.event(1_000, 0, Event::Banned { peer: id(1), reason: BanReason::UserRequest, time });

    assert_shows(&mut showing(run.snapshot(2_000)), &["ann banned ben on request"]);
}

#[test]
fn total_of_all_nodes_is_the_sum_of_their_own() {
    let mut run = watched_trio();
    run.traffic(1_000, 0, &[(1, 100)]);
    let mut snapshot = run.snapshot(1_000);
    // As after a history, the nodes know of more bytes than their watcher has seen.
    for node in &mut edit(&mut snapshot).nodes {
        node.bytes = (2_000_000, 2_000_000);
    }
    assert_shows(&mut showing(snapshot), &["6.0 MB"]);
}

#[test]
fn node_that_crashed_before_anybody_watched_has_no_zeros() {
    let mut run = Run::of_kind(RunKind::Watch, &["ben"], 1_700_000_000);
    let incidents = [Happening::Started, Happening::Crashed]
        .map(|what| Incident { at: run.now(0), what })
        .into();
    run.apply(
        1_000,
        RunEvent::Offline { node: 0, id: id(0), address: ([127, 0, 0, 1], 8080).into(), incidents },
    );
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.snapshot(2_000));

    for view in ViewId::ALL {
        press(&mut app, &view.digit().to_string());
        let page = text(&drawn(&mut app, 200, 55));
        for invented in ["block 0", "0.00", "0 known", "mined 0", "0 payments"] {
            assert!(!page.contains(invented), "{invented}\n{page}");
        }
    }
}

#[test]
fn all_views_fit_any_screen() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Ascii, watched());
    for (view, (width, height)) in ViewId::ALL
        .iter()
        .flat_map(|view| (0..140).step_by(7).map(move |width| (view, (width, width / 3))))
    {
        press(&mut app, &view.digit().to_string());
        let page = text(&drawn(&mut app, width, height));
        assert!(page.is_ascii(), "{page}");
    }
}

#[test]
fn log_has_no_generated_payments_and_one_warning_for_an_address_that_keeps_failing() {
    let mut run = Run::of_kind(RunKind::Node, &["ben"], 1_700_000_000);
    run.started(0, 0, 0);
    let address = ([127, 0, 0, 1], 8009).into();
    for second in 1..10 {
        run.event(
            second * 1_000,
            0,
            Event::DialFailed {
                address,
                reason: DialError::Refused,
                retry_in: Duration::from_secs(1),
            },
        );
        run.event(
            second * 1_000,
            0,
            Event::TransactionAccepted { id: transaction(second), from: None },
        );
    }

    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.snapshot(10_000));
    press(&mut app, "8");
    let page = text(&drawn(&mut app, 130, 40));
    assert_eq!(
        ["trying again", "submitted"].map(|text| page.matches(text).count()),
        [1, 0],
        "{page}"
    );
}

#[test]
fn time_beside_a_route_is_that_of_the_route() {
    let mut run = Run::of_kind(RunKind::Watch, &["alice", "bob", "carol"], 1_700_000_000);
    for node in 0..3 {
        run.started(0, node, 0);
    }
    run.connect(100, 1, 0, 1);
    run.connect(100, 1, 2, 2);
    run.mined(1_000, 1, 1, 1);
    run.received(1_030, 0, 1, 1, (1, 1));
    run.received(2_500, 2, 1, 1, (1, 2));

    for size in [(80, 24), (130, 40), (200, 55)] {
        let mut app = dozen::showing(run.snapshot(3_000));
        press(&mut app, ":alice\n2");
        let page = dozen::screen(&mut app, size);
        let row = page.lines().find(|row| row.contains("bob → alice")).expect(&page);
        assert!(row.contains(" 30 ms"), "{page}");

        press(&mut app, ":bob\n2");
        let page = dozen::screen(&mut app, size);
        let row = page.lines().find(|row| row.contains("■ block 1")).expect(&page);
        assert!(!row.contains("1.5 s"), "{page}");
    }
}

#[test]
fn empty_watch_names_a_cluster_that_it_cannot_reach() {
    let mut run = Run::of_kind(RunKind::Watch, &[], 1_700_000_000);
    run.run_state.report(HostReport::Identity(Host::watch(true)));
    let page = text(&drawn(&mut dozen::showing(run.snapshot(1_000)), 80, 24));
    assert!(page.contains("None of your nodes runs"), "{page}");

    run.run_state
        .report(HostReport::Unreachable(vec!["your cluster hello has no RPC server".to_owned()]));
    let page = text(&drawn(&mut dozen::showing(run.snapshot(2_000)), 80, 24));
    assert!(
        page.contains("your cluster hello has no RPC server") && !page.contains("None of"),
        "{page}"
    );
}
