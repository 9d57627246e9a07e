//! The entry points of earlier releases, which take plain snapshots or return a released command.

#![allow(deprecated, reason = "they are the subject of these tests")]

use super::*;
use rumormill_scenario::preset::{DoubleSpend, Fault};
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::{RunCommand, UserCommand};
use rumormill_scenario::values::Selection;
use std::assert_matches;

fn older_program(snapshot: Arc<Snapshot>) -> App {
    let mut app = App::new(Options::default());
    assert!(app.set_snapshot(snapshot));
    app
}

fn older_cluster() -> App {
    older_program(Arc::new(snapshots::snapshot(snapshots::TICK)))
}

/// Returns the command of the last key.
fn handle(app: &mut App, keys: &str) -> Option<UserCommand> {
    let mut command = None;
    for character in keys.chars() {
        let code = if character == '\n' { KeyCode::Enter } else { KeyCode::Char(character) };
        command = app.handle(&Input::Key(Key { code, control: false }));
    }
    command
}

#[test]
fn program_of_an_earlier_release_is_offered_only_what_it_can_receive() {
    let mut app = older_cluster();
    handle(&mut app, "f");
    let menu = page(&mut app);
    assert!(menu.contains("Kill"), "{menu}");
    assert!(!menu.contains("Spam"), "{menu}");

    assert_matches!(handle(&mut app, "A"), Some(UserCommand::Inject(_)));
    assert_eq!(app.run_command("misbehave spam"), None);
    assert!(page(&mut app).contains("this program cannot do that"));
}

#[test]
fn keys_send_the_commands_of_earlier_releases() {
    let add = Fault::Add { node: 8, to: Selection::of_nodes([1, 3]) };
    let attack = Fault::DoubleSpend { attacker: 0, attempt: DoubleSpend::against(1) };
    let hash_power = Fault::HashPower { share: 300_000, node: 0 };

    for (keys, command) in [
        ("jvjjA", UserCommand::inject(add, None)),
        ("!\n", UserCommand::inject(attack, None)),
        ("H\n", UserCommand::inject(hash_power, None)),
        ("u", UserCommand::Undo(None)),
        ("q", UserCommand::Quit),
    ] {
        assert_eq!(handle(&mut older_cluster(), keys), Some(command), "{keys}");
    }
}

#[test]
fn respond_returns_the_commands_of_its_release() {
    let attack = Fault::DoubleSpend { attacker: 0, attempt: DoubleSpend::against(1) };
    for (typed, command) in [
        ("add n1", UserCommand::inject(Fault::Add { node: 8, to: 1.into() }, None).into()),
        ("double-spend n1", UserCommand::inject(attack, None).into()),
        ("mining all off", RunCommand::Mining { node: None, is_on: false }),
        ("save", UserCommand::SavePreset.into()),
        ("save demo", RunCommand::SaveAs("demo".to_owned())),
        ("undo", RunCommand::UndoLatest),
    ] {
        assert_eq!(
            older_cluster().respond(&Gesture::Command(typed.to_owned())),
            Some(command),
            "{typed}"
        );
    }
}

#[test]
fn undo_in_a_class_is_a_command_that_a_class_takes() {
    let class = Snapshot { ranking: Some(Vec::new()), ..snapshots::snapshot(snapshots::TICK) };
    let command = older_program(Arc::new(class)).respond(&Gesture::Action("undo".to_owned()));
    assert_eq!(command, Some(UserCommand::Undo(None).into()));
}

#[test]
fn controls_of_a_page_send_commands() {
    let mut app = older_cluster();
    assert_eq!(app.trigger("restart"), Some(UserCommand::inject(Fault::Restart(0.into()), None)));
    assert_eq!(
        app.run_command("restart n2"),
        Some(UserCommand::inject(Fault::Restart(2.into()), None))
    );
}

#[test]
fn plain_snapshot_lists_its_events_ungrouped() {
    let mut run = dozen::thirteen_nodes();
    run.apply(10_000, RunEvent::Down { node: 12, reason: "its process has ended".to_owned() });
    run.started(12_000, 12, 0);

    let shown = text(&drawn(&mut older_program(run.snapshot(13_000)), 130, 40));
    assert!(shown.contains("node12 started again after 2 s"), "{shown}");
}

#[test]
fn plain_snapshot_shows_a_download() {
    let mut app = older_program(Arc::new(snapshots::downloading(snapshots::TICK)));
    handle(&mut app, "5ag\n");

    let shown = page(&mut app);
    assert!(shown.contains("Sources"), "{shown}");
}
