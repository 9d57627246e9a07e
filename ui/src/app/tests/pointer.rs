//! What a user does without a keyboard: clicks on hints and pop-ups, and the controls of a page.

use super::*;

/// The position of the last occurrence of a text on the screen.
#[track_caller]
fn position(app: &mut App, part: &str) -> Input {
    let shown = text(&drawn(app, 190, 40));
    let found = shown
        .lines()
        .enumerate()
        .filter_map(|(row, line)| Some((line[..line.rfind(part)?].chars().count(), row)));
    let (column, row) = found.last().unwrap_or_else(|| panic!("no {part} in\n{shown}"));
    Input::Click { column: column as u16, row: row as u16 }
}

#[track_caller]
fn click(app: &mut App, part: &str) -> Option<HostCommand> {
    let click = position(app, part);
    app.command_for(&click)
}

#[test]
fn hints_do_what_their_keys_do() {
    let mut app = app();
    for (hint, node) in [("↓ select", 1), ("select  ", 2), ("↑↓ select", 1)] {
        click(&mut app, hint);
        assert_eq!(app.ui.node, node, "{hint}");
    }
    click(&mut app, "? help");
    assert!(app.ui.location.shows(Overlay::Help));
    click(&mut app, "6 Chain");
    assert!(!app.ui.location.shows(Overlay::Help) && app.ui.view() == ViewId::Chain);
    assert_eq!(click(&mut app, "q quit"), Some(HostCommand::Playback(PlaybackRequest::Quit)));
}

#[test]
fn pop_up_is_filled_in_with_clicks() {
    let mut clicked = app();
    let mut typed = app();
    let hint = position(&mut clicked, "l latency");
    // A double click does not reach the pop-up.
    clicked.command_for(&hint);
    clicked.command_for(&hint);
    click(&mut clicked, "6 Chain");
    click(&mut clicked, "▸");
    let command = click(&mut clicked, "Enter applies");
    press(&mut typed, "l");
    press_code(&mut typed, KeyCode::Down);
    assert!(command.is_some() && clicked.ui.view() == ViewId::Cluster);
    assert_eq!(command, press(&mut typed, "+\n"));
    click(&mut clicked, "x kill");
    assert_eq!((click(&mut clicked, "Esc cancels"), clicked.popup), (None, None));
}

#[test]
fn controls_are_those_of_the_view() {
    let mut app = app();
    let offered = |app: &App| {
        ["kill", "cluster", "chain"].map(|name| app.actions().any(|action| action == name))
    };
    assert_eq!(offered(&app), [true, false, true]);
    app.command_for(&Input::Action("kill".to_owned()));
    assert!(app.popup.is_some());
    app.command_for(&Input::Action("chain".to_owned()));
    assert_eq!(offered(&app), [false, true, false]);
    app.command_for(&Input::Action("kill".to_owned()));
    assert!(app.popup.is_none());
}

#[test]
fn upright_screen_has_the_chain_below_the_topology() {
    let mut app = app();
    press(&mut app, "t");
    let has_chain = |app: &mut App, rows| text(&drawn(app, 62, rows)).contains("─ Chain ─");
    assert!(has_chain(&mut app, 48) && !has_chain(&mut app, 28));
}
