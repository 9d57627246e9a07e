//! How the dashboard of a single node offers practice peers, and marks them.

use super::dozen::showing;
use super::own_node::{assert_lacks, assert_shows, own_node};
use super::*;
use rumormill_node::proto::{ConnectionId, Direction, DisconnectReason, Event};
use rumormill_node::wire::GoodbyeReason;
use rumormill_scenario::state::control::{Host, HostReport};
use rumormill_scenario::state::model::Viewpoint;
use rumormill_scenario::state::practice_agent;
use rumormill_scenario::testing::run::{Run, id};

/// A node whose only peer says that it is a practice peer, and connects from `address`.
fn with_practice_peer(address: &str) -> Run {
    let address = address.parse().unwrap();
    let connection = ConnectionId(1);

    let mut run = own_node(0);
    run.event(
        100,
        0,
        Event::Connected { connection, address, direction: Direction::Inbound, peer: id(1) },
    );
    run.event(
        100,
        0,
        Event::NewPeer {
            connection,
            peer: id(1),
            address,
            agent: practice_agent("p1"),
            version: 1,
            height: 0,
        },
    );
    run
}

fn is_addition(command: Option<HostCommand>) -> bool {
    matches!(command, Some(HostCommand::Run(RunRequest::AddNode { .. })))
}

#[test]
fn lone_node_suggests_a_practice_peer_and_adds_one() {
    let mut app = showing(own_node(0).snapshot(1_000));
    assert_shows(&mut app, &["Add a practice peer:", "press A"]);
    assert!(is_addition(press(&mut app, "A")));
    assert!(is_addition(press(&mut app, ":add\n")));

    show(&mut app, with_practice_peer("127.0.0.1:50000").snapshot(2_000));
    assert_shows(&mut app, &["Try M to spread a rumor"]);
}

#[test]
fn suggestion_begins_with_esc_while_the_user_types_a_rumor() {
    let mut app = showing(own_node(0).snapshot(1_000));
    press(&mut app, "M");
    assert_shows(&mut app, &["press Esc, then A"]);
}

#[test]
fn member_of_a_class_is_told_why_it_cannot_have_one() {
    let mut run = own_node(0);
    run.run_state.report(HostReport::Identity(Host {
        joined: Some(Viewpoint::Class),
        ..Host::single_node()
    }));

    let mut app = showing(run.snapshot(1_000));
    assert_lacks(&mut app, "practice peer");
    assert_eq!(press(&mut app, "A"), None);
    assert_shows(&mut app, &["practice peer: not in a class"]);
}

#[test]
fn only_a_peer_on_this_machine_is_marked() {
    assert_shows(
        &mut showing(with_practice_peer("127.0.0.1:50000").snapshot(1_000)),
        &["p1 practice"],
    );
    assert_lacks(
        &mut showing(with_practice_peer("192.168.1.9:50000").snapshot(1_000)),
        "p1 practice",
    );
}

#[test]
fn removed_practice_peer_is_not_awaited() {
    let mut run = with_practice_peer("127.0.0.1:50000");
    run.close(1_000, 0, 1, 1, DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown));
    assert_shows(&mut showing(run.snapshot(2_000)), &["Add a practice peer:"]);
}
