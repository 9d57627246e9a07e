//! Going back finds a screen as it was left, and nothing that was chosen on it outlives its
//! purpose.

use super::*;
use rumormill_scenario::preset::Fault;
use std::assert_matches;

/// The keys that mark the selected node and select the next one.
const MARK_AND_MOVE: &str = "vj";
/// The keys that select the second node, and then its first link.
const SELECT_LINK: &str = "jo";
/// The key that leaves the screen for the Logs view, which has nothing to do with these tests.
const VISIT_LOGS: &str = "8";
/// A list of each kind: in the first panel of its view, and in a later one.
const LISTS: [&str; 4] = [BLOCK_LIST, MESSAGE_LIST, CLUSTER_RELAYS, NODE_RELAYS];

/// Presses keys, with `<` for Esc, and draws a frame before each.
fn after(keys: &str) -> App {
    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::cluster(8, snapshots::TICK));
    for key in keys.chars() {
        page(&mut app);
        match key {
            '<' => press_code(&mut app, KeyCode::Esc),
            _ => press(&mut app, &key.to_string()),
        };
    }
    app
}

fn has_marks(app: &mut App) -> bool {
    page(app).contains(" marked")
}

fn selection_after(keys: &str) -> Option<String> {
    after(&format!("{keys}y")).copied
}

#[test]
fn marks_end_with_their_action_or_with_escape() {
    let endings = [
        ("partition", "p\n"),
        ("add a node", "A"),
        ("toggle the link to the next node", "L"),
        ("toggle the link to the node after that", "jL"),
        ("double spend", "!\n"),
        ("escape", "<"),
    ];
    for (ending, keys) in endings {
        assert!(!has_marks(&mut after(&format!("{MARK_AND_MOVE}{keys}"))), "{ending}");
    }
}

#[test]
fn marks_outlast_a_cancelled_dialog_another_action_and_a_look_elsewhere() {
    let detours = [
        ("cancel a partition", "p<"),
        ("restart a node", "r"),
        ("look at a node", "\n<"),
        ("look at the help", "?<"),
        ("look at the problems", "E<"),
    ];
    for (detour, keys) in detours {
        assert!(has_marks(&mut after(&format!("{MARK_AND_MOVE}{keys}"))), "{detour}");
    }
}

#[test]
fn marks_do_not_apply_on_a_screen_that_does_not_show_them() {
    let mut in_node_view = after(&format!("{MARK_AND_MOVE}\n"));
    let Some(HostCommand::Fault(fault)) = press(&mut in_node_view, "p\n") else {
        panic!("no fault")
    };
    assert_eq!(fault.kind, Fault::separate([1]));
}

#[test]
fn mark_and_link_end_when_their_node_leaves() {
    let mark_last_and_select_first = "Gvg";
    let mut app = after(mark_last_and_select_first);
    app.ui.here_mut().link_to = Some(7);

    show(&mut app, snapshots::cluster(7, snapshots::TICK));
    assert!(!has_marks(&mut app));
    assert_eq!(app.ui.here().link_to, None);
}

#[test]
fn link_ends_when_another_screen_selects_another_node() {
    let visit_same_node = "2<";
    let visit_previous_node = "2h<";
    assert!(after(&format!("{SELECT_LINK}{visit_same_node}")).ui.here().link_to.is_some());
    assert_eq!(after(&format!("{SELECT_LINK}{visit_previous_node}")).ui.here().link_to, None);
}

#[test]
fn escape_returns_to_a_detail_but_the_digit_opens_its_view() {
    let trace = ('4', "/block\n\n");
    let downloads = ('5', "a\n");
    let block = ('6', "\n");
    let reorg = ('6', "ww\n");
    for (digit, keys) in [trace, downloads, block, reorg] {
        let detail = after(&format!("{digit}{keys}")).ui.screen().clone();
        assert!(detail.is_detail(), "{digit}{keys:?}");
        assert_eq!(after(&format!("{digit}{keys}{VISIT_LOGS}<")).ui.screen(), &detail);
        assert_eq!(
            after(&format!("{digit}{keys}{VISIT_LOGS}{digit}")).ui.screen(),
            &Screen::View(detail.view())
        );
    }
}

#[test]
fn selection_is_kept_for_going_back_but_not_for_the_next_visit() {
    for list in LISTS {
        let first = selection_after(list);
        let moved = selection_after(&format!("{list}G"));
        assert_ne!(moved, first, "{list}");
        assert_eq!(selection_after(&format!("{list}G{VISIT_LOGS}<")), moved, "{list}");
        assert_eq!(selection_after(&format!("{list}G{VISIT_LOGS}{list}")), first, "{list}");
    }
}

#[test]
fn two_visits_of_one_view_each_keep_their_own_selection() {
    for list in LISTS {
        let moved = selection_after(&format!("{list}G"));
        let (_, panels) = list.split_at(1);
        // Esc first returns to the view's first panel.
        let back = if panels.is_empty() { "<<" } else { "<<<" };
        assert_eq!(selection_after(&format!("{list}G{VISIT_LOGS}{list}{back}")), moved, "{list}");
    }
}

#[test]
fn order_of_a_table_outlasts_the_visit_that_chose_it() {
    let reverse_on_second_visit = format!("{VISIT_LOGS}1S<<");
    assert_eq!(page(&mut after(&reverse_on_second_visit)), page(&mut after("S")));
}

#[test]
fn open_block_outlasts_another_visit_to_the_chain() {
    let select_block = format!("{BLOCK_LIST}jj");
    let open_and_revisit = format!("{select_block}\n{VISIT_LOGS}{BLOCK_LIST}<<");
    assert_eq!(selection_after(&open_and_revisit), selection_after(&select_block));
}

#[test]
fn reorg_opens_at_its_top() {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    let branch = &mut Arc::make_mut(&mut snapshot.reorgs[0]).new;
    branch.blocks = vec![branch.blocks[0].clone(); 60];
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, &format!("{REORG_LIST}\ng"));
    let top = page(&mut app);

    press(&mut app, "G");
    assert_ne!(page(&mut app), top);

    press_code(&mut app, KeyCode::Esc);
    press(&mut app, "\n");
    assert_eq!(page(&mut app), top);
}

#[test]
fn going_back_restores_an_enlarged_panel() {
    assert_eq!(page(&mut after("t\n<")), page(&mut after("t")));
}

#[test]
fn going_back_to_a_link_listens_again() {
    let open_link = "3\n";
    let command = press_code(&mut after(&format!("{open_link}{VISIT_LOGS}")), KeyCode::Esc);
    assert_matches!(command, Some(HostCommand::Playback(PlaybackRequest::Listen(Some(_)))));
}
