//! Keys must apply to the item that is highlighted on the screen, even if the snapshot has changed
//! since.

use super::*;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::model::{
    Absence, AbsentPeer, FaultKind, Problem, ProblemKind, ProblemSubject,
};

fn act(app: &mut App, action: Action) -> Option<HostCommand> {
    page(app);
    super::act(app, action)
}

/// Draws the page, then changes the snapshot.
fn update(app: &mut App, change: impl FnOnce(&mut Snapshot)) {
    page(app);
    let mut snapshot = Snapshot::clone(&app.ui.snapshot);
    change(&mut snapshot);
    show(app, snapshot);
}

/// The highlighted rows.
fn highlighted(app: &mut App) -> Vec<String> {
    let page = page(app);
    let rows = page.lines().flat_map(|line| line.split('│')).map(str::trim_start);
    rows.filter(|row| row.starts_with('▎')).map(|row| row.trim_end().to_owned()).collect()
}

fn problem_node(app: &App, position: usize) -> u32 {
    match app.ui.snapshot.problems[position].subject {
        ProblemSubject::Node(node) | ProblemSubject::Peer { node, .. } => node,
        ProblemSubject::Cluster => panic!("not the problem of a node"),
    }
}

fn disconnect(node: u32, peer: &rumormill_scenario::state::model::Peer) -> Option<HostCommand> {
    Some(HostCommand::Node(
        node,
        NodeRequest::Disconnect { id: peer.id.clone(), name: peer.name.clone() },
    ))
}

#[test]
fn keys_apply_to_the_node_of_the_selected_problem() {
    let mut app = app();
    act(&mut app, Action::Problems);
    let first = problem_node(&app, 0);
    act(&mut app, Action::Down);
    let second = problem_node(&app, 1);
    assert_ne!(first, second);
    // The problem stays selected when a worse one is inserted before it and its text changes.
    update(&mut app, |snapshot| {
        snapshot.problems[1].text.push_str(" and more");
        let worse = Problem {
            kind: ProblemKind::NodeDown,
            subject: ProblemSubject::Node(7),
            ..snapshot.problems[0].clone()
        };
        snapshot.problems.insert(0, worse);
    });
    assert_eq!(
        act(&mut app, Action::Restart),
        Some(HostCommand::inject(Fault::Restart(second.into()), None))
    );
    // With only the topology on the screen, keys apply to nodes.
    act(&mut app, Action::Topology);
    act(&mut app, Action::First);
    assert_eq!(app.ui.node, 0);
    act(&mut app, Action::Enter);
    assert_eq!(app.ui.view(), ViewId::Node);
}

#[test]
fn fault_is_undone_only_if_it_is_highlighted() {
    let mut app = app();
    act(&mut app, Action::Show(ViewId::Faults));
    act(&mut app, Action::NextPanel);
    assert!(
        highlighted(&mut app).iter().all(|row| !row.contains("loss 20%")),
        "the timeline has the focus"
    );
    assert_eq!(act(&mut app, Action::UndoSelected), None);
    assert!(app.notices.message.is_some());
    assert!(highlighted(&mut app).iter().any(|row| row.contains("loss 20%")));
    assert_eq!(
        act(&mut app, Action::UndoSelected),
        Some(HostCommand::Undo(UndoTarget::Fault(Some(1))))
    );
}

#[test]
fn next_fault_is_selected_when_the_selected_one_ends() {
    let mut app = app();
    update(&mut app, |snapshot| {
        let cut = |number| {
            snapshots::fault(number, FaultKind::Cut, &[], &format!("cut {number}"), 1, None)
        };
        snapshot.faults.extend((3..5).map(cut));
    });
    act(&mut app, Action::Show(ViewId::Faults));
    act(&mut app, Action::Down);
    act(&mut app, Action::Down);
    update(&mut app, |snapshot| snapshot.faults.retain(|fault| fault.number != 3));
    assert!(highlighted(&mut app).iter().any(|row| row.contains("cut 4")));
    assert_eq!(
        act(&mut app, Action::UndoSelected),
        Some(HostCommand::Undo(UndoTarget::Fault(Some(4))))
    );
}

#[test]
fn disconnect_does_not_apply_to_another_peer() {
    let mut app = app();
    act(&mut app, Action::Show(ViewId::Peers));
    act(&mut app, Action::Down);
    let node = app.ui.node;
    let before = highlighted(&mut app);
    let peer = app.ui.snapshot.nodes[0]
        .peers
        .iter()
        .find(|peer| Some(&peer.id) == app.ui.peer.as_ref())
        .unwrap()
        .clone();
    let connection = Some(peer.connection);
    // The peer reconnects.
    update(&mut app, |snapshot| {
        for peer in
            snapshot.nodes[0].peers.iter_mut().filter(|peer| Some(peer.connection) == connection)
        {
            peer.connection += 1_000;
        }
    });
    assert_eq!(highlighted(&mut app), before);
    assert_eq!(act(&mut app, Action::Disconnect), disconnect(node, &peer));
    // The peer disconnects just before the key is pressed.
    update(&mut app, |snapshot| {
        snapshot.nodes[0].peers.retain(|other| other.id != peer.id);
        snapshot.nodes[0].absent_peers.push(Arc::new(AbsentPeer {
            name: peer.name.clone(),
            id: Some(peer.id.clone()),
            address: peer.address.clone(),
            absence: Absence::Left("it shut down".into()),
            since: Duration::ZERO,
            next_attempt: None,
            has_other_chain: false,
            was_lost: false,
            ended_by: Some(rumormill_scenario::state::model::EndedBy::Peer),
            last_seen: None,
        }));
    });
    assert_eq!(super::act(&mut app, Action::Disconnect), None);
    assert_eq!(app.notices.message, Some(format!("{} is not connected", peer.name)));
}

#[test]
fn highlighted_peer_stays_selected_when_the_order_changes() {
    let mut app = app();
    act(&mut app, Action::Show(ViewId::Peers));
    let node = app.ui.node;
    let first = app.ui.snapshot.nodes[0].peers[0].clone();
    act(&mut app, Action::Reverse);
    assert_eq!(act(&mut app, Action::Disconnect), disconnect(node, &first));
}

#[test]
fn filter_selects_a_visible_row() {
    for view in ["1", "5"] {
        let mut app = app();
        press(&mut app, view);
        press(&mut app, "/n3");
        act(&mut app, Action::Accept);
        assert_eq!(app.ui.node, 3, "view {view}");
    }
    let mut app = app();
    press(&mut app, "3");
    let snapshot = Arc::clone(&app.ui.snapshot);
    let last = snapshot.nodes[0].peers.last().unwrap();
    press(&mut app, &format!("/{}", last.address));
    act(&mut app, Action::Accept);
    assert_eq!(act(&mut app, Action::Disconnect), disconnect(0, last), "not a hidden peer");
}
