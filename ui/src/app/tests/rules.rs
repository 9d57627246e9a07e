//! Thresholds and ban lengths are those that the node reports.

use super::dozen::{screen, showing};
use super::own_node::{assert_lacks, assert_shows, own_node};
use super::*;
use rumormill_scenario::state::model::ReputationRules;

const RULES: ReputationRules = ReputationRules {
    disconnect: -700,
    ban: -3_000,
    ban_lengths: [Duration::from_secs(45), Duration::from_secs(50), Duration::from_secs(55)],
};

fn app_of_node_with(rules: Option<ReputationRules>) -> App {
    let mut snapshot = own_node(1).snapshot(1_000);
    edit(&mut snapshot).nodes[0].rules = rules;
    showing(snapshot)
}

#[test]
fn ban_form_gives_the_lengths_of_the_node() {
    let mut app = app_of_node_with(Some(RULES));
    act(&mut app, Action::Ban);
    assert_shows(&mut app, &["lasts 45 s at first, then 50 s, then 55 s"]);
}

#[test]
fn ban_form_invents_no_length() {
    let mut app = app_of_node_with(None);
    act(&mut app, Action::Ban);
    assert_shows(&mut app, &["The node decides how long"]);
    assert_lacks(&mut app, "at first");
}

#[test]
fn reputation_is_explained_with_the_thresholds_of_the_node() {
    let mut app = app_of_node_with(Some(RULES));
    act(&mut app, Action::Show(ViewId::Peers));
    let page = screen(&mut app, (120, 36));
    assert!(page.contains("dropped at -7, banned at -30"), "{page}");
}

#[test]
fn stage_marks_the_threshold_of_the_node() {
    let mut snapshot = played("spam", Duration::from_secs(3));
    for node in &mut edit(&mut snapshot).nodes {
        node.rules = Some(RULES);
    }
    let page = screen(&mut showing(snapshot), (120, 36));
    assert!(page.contains("(min -7)"), "{page}");
}
