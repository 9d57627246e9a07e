//! What the dashboard of `rumormill node` tells its user to do, and what it says about their bans.

use super::dozen::{node_with_peers, screen, showing};
use super::*;
use rumormill_node::proto::{BanReason, DialError, DisconnectReason, Event};
use rumormill_node::wire::GoodbyeReason;
use rumormill_scenario::state::control::{Host, HostReport, JoinHints};
use rumormill_scenario::state::model::Direction;
use rumormill_scenario::testing::run::{Run, id};

pub(super) const SMALL: (u16, u16) = (80, 24);

pub(super) fn own_node(peers: u32) -> Run {
    let mut run = node_with_peers(peers);
    run.run_state.report(HostReport::Identity(Host::single_node()));
    run
}

#[track_caller]
pub(super) fn assert_shows(app: &mut App, parts: &[&str]) {
    let page = screen(app, SMALL);
    for part in parts {
        assert!(page.contains(part), "no {part:?} in\n{page}");
    }
}

#[track_caller]
pub(super) fn assert_lacks(app: &mut App, part: &str) {
    let page = screen(app, SMALL);
    assert!(!page.contains(part), "{part:?} in\n{page}");
}

#[test]
fn missing_node_is_the_one_that_the_user_has_named() {
    let cases = [
        ("127.0.0.1:9090", "rumormill node 9090 --network club\n"),
        ("[::1]:9090", "rumormill node 9090 --listen ::1 --network club\n"),
        ("192.168.100.200:9090", "rumormill node 9090 --listen 0.0.0.0 --network club\n"),
    ];
    for (given, command) in cases {
        let mut run = own_node(0);
        let options = vec!["--network".to_owned(), "club".to_owned()];
        run.run_state.report(HostReport::JoinHints(JoinHints {
            address: None,
            options,
            dialed_ports: vec![9090],
        }));
        for address in [given, "127.0.0.1:7000"] {
            let address = address.parse().unwrap();
            run.event(
                100,
                0,
                Event::DialFailed { address, reason: DialError::Refused, retry_in: Duration::ZERO },
            );
        }
        assert_shows(&mut showing(run.snapshot(1_000)), &[command]);
    }
}

#[test]
fn peer_is_awaited_for_a_minute_unless_it_has_died() {
    let mut run = own_node(1);
    run.run_state.report(HostReport::JoinHints(JoinHints {
        dialed_ports: vec![8001],
        ..JoinHints::default()
    }));
    run.close(1_000, 0, 1, 1, DisconnectReason::Goodbye(GoodbyeReason::Idle));
    assert_shows(&mut showing(run.snapshot(60_999)), &["Waiting for your peers"]);
    assert_lacks(&mut showing(run.snapshot(61_000)), "Waiting for your peers");

    run.connect_end(62_000, 0, id(1), 2, Direction::Outbound);
    run.disconnect(63_000, 0, 1, 2);
    let address = "127.0.0.1:8001".parse().unwrap();
    run.event(
        63_200,
        0,
        Event::DialFailed { address, reason: DialError::Refused, retry_in: Duration::from_secs(1) },
    );
    assert_shows(&mut showing(run.snapshot(64_000)), &["rumormill node 8001\n"]);
}

fn inviting(peers: u32, options: &[&str]) -> App {
    let mut run = own_node(peers);
    run.event(0, 0, Event::Listening { address: "0.0.0.0:8080".parse().unwrap() });

    let address = "192.168.100.200:8080".parse().ok();
    let options = options.iter().map(|word| (*word).to_owned()).collect();
    run.run_state.report(HostReport::JoinHints(JoinHints {
        address,
        options,
        ..JoinHints::default()
    }));
    showing(run.snapshot(1_000))
}

#[test]
fn only_the_command_for_a_friend_listens_on_the_network() {
    let for_friend = "rumormill node 8081 192.168.100.200:8080 --listen 0.0.0.0\n";
    let notes = ["--listen lets others", "--name NAME"];
    for peers in [0, 2] {
        assert_shows(&mut inviting(peers, &[]), &[for_friend]);
        assert_shows(&mut inviting(peers, &[]), &notes);
    }
    assert_shows(&mut inviting(0, &[]), &["rumormill node 8081 127.0.0.1:8080\n", "press a"]);
}

#[test]
#[cfg(unix)]
fn long_command_is_continued_and_displaces_no_advice() {
    let mut app = inviting(0, &["--network", "chess-club", "--transport", "quic"]);
    let for_friend =
        "192.168.100.200:8080 --listen 0.0.0.0 --network \\\n   chess-club --transport quic\n";
    assert_shows(&mut app, &[for_friend, "--name NAME", "press a"]);
}

#[test]
fn command_for_a_friend_gives_way_only_to_peers() {
    for (peers, is_shown) in [(0, true), (3, true), (4, false)] {
        let mut run = own_node(peers);
        run.run_state.report(HostReport::JoinHints(JoinHints {
            address: "[fd00::1]:8080".parse().ok(),
            ..Default::default()
        }));

        let page = screen(&mut showing(run.snapshot(1_000)), SMALL);
        assert_eq!(
            page.contains("rumormill node 8081 '[fd00::1]:8080' --listen ::\n"),
            is_shown,
            "{page}"
        );
    }
}

#[test]
fn suggestion_stays_until_the_user_does_something() {
    let mut app = showing(own_node(1).snapshot(1_000));
    press(&mut app, "32:connect 8080\n");
    assert_shows(&mut app, &["Try M to spread a rumor, T to pay automatically", "7 Faults"]);

    press(&mut app, "T");
    assert_lacks(&mut app, "Try ");
}

#[test]
fn menu_and_help_have_the_faults_of_a_single_node() {
    let mut run = own_node(1);
    let mut app = showing(run.snapshot(1_000));
    press(&mut app, "7f");
    assert_shows(
        &mut app,
        &["Spread a rumor", "Go offline", "Slow your links", "Spam your peers", "Forge payments"],
    );
    assert_lacks(&mut app, "Kill");

    run.run_state.report(HostReport::Identity(Host { is_public: true, ..Host::single_node() }));
    show(&mut app, run.snapshot(2_000));
    assert_lacks(&mut app, "Misbehave");

    press(&mut app, "f?");
    assert_shows(&mut app, &["menu of actions", "offline"]);
    assert_lacks(&mut app, "kill");
}

#[test]
fn first_view_offers_to_lift_the_ban_that_it_has_set() {
    let mut run = own_node(1);
    let mut app = showing(run.snapshot(1_000));
    press(&mut app, "f");
    assert_shows(&mut app, &["Ban the peer"]);
    assert_lacks(&mut app, "Lift a ban");

    run.event(
        1_500,
        0,
        Event::Banned {
            peer: id(1),
            reason: BanReason::UserRequest,
            time: Duration::from_secs(60),
        },
    );
    run.close(1_500, 0, 1, 1, DisconnectReason::Banned(BanReason::UserRequest));
    show(&mut app, run.snapshot(2_000));
    assert_shows(&mut app, &["Lift a ban"]);
    assert_lacks(&mut app, "Ban the peer");

    press(&mut app, "f3f");
    assert_lacks(&mut app, "Disconnect the peer");
    press(&mut app, "f2");

    let unban = NodeRequest::Unban { id: id(1).to_string(), name: ":8001".to_owned() };
    assert_eq!(press(&mut app, "n"), Some(HostCommand::Node(0, unban)));
}

/// Neither a seed nor a ranking makes another kind of host of one that has said what it is.
#[test]
fn dashboard_believes_its_host() {
    let mut run = own_node(1).snapshot(1_000);
    edit(&mut run).seed = Some(1);
    edit(&mut run).ranking = Some(Vec::new());

    let mut app = showing(run);
    press(&mut app, "f");
    assert_shows(&mut app, &["your node", "Go offline", "Stop mining"]);
    assert_lacks(&mut app, "Kill");
}

#[test]
fn drops_and_bans_are_one_event_and_the_return_is_another() {
    let mut run = own_node(2);
    run.close(10_000, 0, 1, 1, DisconnectReason::Goodbye(GoodbyeReason::Reputation));
    assert_eq!(
        run.snapshot(10_100).past.events[0].event.text,
        ":8001 dropped you for your reputation"
    );

    run.connect_end(10_200, 0, id(1), 3, Direction::Inbound);
    run.close(14_000, 0, 1, 3, DisconnectReason::Goodbye(GoodbyeReason::Banned));
    run.close(15_000, 0, 2, 2, DisconnectReason::Goodbye(GoodbyeReason::Banned));
    assert_shows(
        &mut showing(run.snapshot(16_000)),
        &["The nodes reconnect a few seconds after the ban ends"],
    );

    run.connect_end(25_000, 0, id(1), 4, Direction::Inbound);
    run.connect_end(26_000, 0, id(2), 5, Direction::Inbound);
    let snapshot = run.snapshot(27_000);
    let events: Vec<&str> =
        snapshot.past.events.iter().map(|group| group.event.text.as_str()).collect();
    assert_eq!(
        events,
        [
            "You are back with :8001 and :8002",
            ":8001 and :8002 banned you",
            ":8001 and :8002 joined",
            "started"
        ]
    );
}
