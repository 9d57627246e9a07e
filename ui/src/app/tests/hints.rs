//! A key that a screen suggests works on that screen.

use super::dozen::showing;
use super::own_node::{assert_lacks, assert_shows, own_node};
use super::*;

#[test]
fn lone_node_gets_a_practice_peer_from_every_view_that_offers_one() {
    for view in [ViewId::Node, ViewId::Peers, ViewId::Sync] {
        let mut app = showing(own_node(0).snapshot(1_000));
        act(&mut app, Action::Show(view));
        assert_shows(&mut app, &["press A"]);

        let command = press(&mut app, "A");
        assert!(matches!(command, Some(HostCommand::Run(RunRequest::AddNode { .. }))), "{view:?}");
    }
}

#[test]
fn sync_view_suggests_no_key_of_another_view() {
    let mut app = showing(own_node(0).snapshot(1_000));
    act(&mut app, Action::Show(ViewId::Sync));
    assert_lacks(&mut app, "press a");
}

#[test]
fn key_of_another_view_names_the_views_of_this_run() {
    let mut app = showing(own_node(0).snapshot(1_000));
    act(&mut app, Action::Show(ViewId::Logs));
    press(&mut app, "A");
    assert_shows(&mut app, &["practice peer: only in Node"]);
}

#[test]
fn empty_log_names_the_keys_that_the_user_has_chosen() {
    let mut app = app();
    app.keys.set(&Action::NextLevel.name(), &["F5".parse().unwrap()]);
    app.keys.set(&Action::Back.name(), &["F6".parse().unwrap()]);
    act(&mut app, Action::Show(ViewId::Logs));
    press(&mut app, "/no such text\n");
    assert_shows(&mut app, &["F5 changes the level", "F6 clears the filter"]);
}

#[test]
fn single_node_has_no_tab_for_a_cluster() {
    let mut app = showing(own_node(1).snapshot(1_000));
    assert_lacks(&mut app, "Cluster");
    assert_shows(&mut app, &["3 Peers  4 Messages"]);
}
