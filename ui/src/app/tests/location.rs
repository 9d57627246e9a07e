//! Going back finds a screen as it was left, and nothing that was chosen on it outlives its
//! purpose.

use super::*;
use rumormill_scenario::preset::Fault;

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
    for keys in ["vjp\n", "vjA", "vjL", "vjjL", "vj!\n", "vj<"] {
        assert!(!has_marks(&mut after(keys)), "{keys:?}");
    }
}

#[test]
fn marks_outlast_a_cancelled_dialog_another_action_and_a_look_elsewhere() {
    for keys in ["vjp<", "vjr", "vj\n<", "vj?<", "vjE<"] {
        assert!(has_marks(&mut after(keys)), "{keys:?}");
    }
}

#[test]
fn marks_do_not_apply_on_a_screen_that_does_not_show_them() {
    let Some(HostCommand::Fault(FaultRequest::Inject(fault))) = press(&mut after("vj\n"), "p\n")
    else {
        panic!("no fault")
    };
    assert_eq!(fault.kind, Fault::separate([1]));
}

#[test]
fn mark_and_link_end_when_their_node_leaves() {
    let mut app = after("Gvg");
    app.ui.here_mut().link_to = Some(7);

    show(&mut app, snapshots::cluster(7, snapshots::TICK));
    assert!(!has_marks(&mut app));
    assert_eq!(app.ui.here().link_to, None);
}

#[test]
fn link_ends_when_another_screen_selects_another_node() {
    assert!(after("jo2<").ui.here().link_to.is_some());
    assert_eq!(after("jo2h<").ui.here().link_to, None);
}

#[test]
fn escape_returns_to_a_detail_but_the_digit_opens_its_view() {
    for (digit, keys) in [('4', "/block\n\n"), ('5', "a\n"), ('6', "\n"), ('6', "ww\n")] {
        let detail = after(&format!("{digit}{keys}")).ui.screen().clone();
        assert!(detail.is_detail(), "{digit}{keys:?}");
        assert_eq!(after(&format!("{digit}{keys}8<")).ui.screen(), &detail);
        assert_eq!(
            after(&format!("{digit}{keys}8{digit}")).ui.screen(),
            &Screen::View(detail.view())
        );
    }
}

#[test]
fn selection_is_kept_for_going_back_but_not_for_the_next_visit() {
    for list in ["6", "4", "1ww", "2w"] {
        let first = selection_after(list);
        let moved = selection_after(&format!("{list}G"));
        assert_ne!(moved, first, "{list}");
        assert_eq!(selection_after(&format!("{list}G8<")), moved, "{list}");
        assert_eq!(selection_after(&format!("{list}G8{list}")), first, "{list}");
    }
}

#[test]
fn two_visits_of_one_view_each_keep_their_own_selection() {
    for list in ["6", "4", "1ww", "2w"] {
        let moved = selection_after(&format!("{list}G"));
        let (_, panels) = list.split_at(1);
        // Esc first returns to the view's first panel.
        let back = if panels.is_empty() { "<<" } else { "<<<" };
        assert_eq!(selection_after(&format!("{list}G8{list}{back}")), moved, "{list}");
    }
}

#[test]
fn order_of_a_table_outlasts_the_visit_that_chose_it() {
    assert_eq!(page(&mut after("81S<<")), page(&mut after("S")));
}

#[test]
fn open_block_outlasts_another_visit_to_the_chain() {
    assert_eq!(selection_after("6jj\n86<<"), selection_after("6jj"));
}

#[test]
fn reorg_opens_at_its_top() {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    let branch = &mut Arc::make_mut(&mut snapshot.reorgs[0]).new;
    branch.blocks = vec![branch.blocks[0].clone(); 60];
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "6ww\ng");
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
    let command = press_code(&mut after("3\n8"), KeyCode::Esc);
    assert!(
        matches!(command, Some(HostCommand::Playback(PlaybackRequest::Listen(Some(_))))),
        "{command:?}"
    );
}
