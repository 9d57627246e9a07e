//! The first steps of lesson 0, in which one types a text and mines it. The expected hashes are
//! those of `sha256sum`.

use super::lesson;
use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_ui::{Input, Key, KeyCode};
use std::time::Duration;

const HASH_OF_ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

fn control(character: char) -> Input {
    Input::Key(Key { code: KeyCode::Char(character), control: true })
}

fn quits_with_q(presenter: &mut Presenter) -> bool {
    presenter.app.command_for(&Input::Key(Key { code: KeyCode::Char('q'), control: false }))
        == Some(HostCommand::Playback(PlaybackRequest::Quit))
}

#[test]
fn lesson_starts_with_the_hash_of_what_is_typed() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    presenter.app.command_for(&control('u'));
    presenter.type_text("abcd");
    assert!(!presenter.screen(PROJECTOR).lines().any(|line| line.trim() == HASH_OF_ABC));

    presenter.press(KeyCode::Backspace);
    let screen = presenter.screen(PROJECTOR);
    assert!(screen.lines().any(|line| line.trim() == HASH_OF_ABC), "{screen}");
    assert!(
        ["type here", "next", "stop typing"].iter().all(|words| screen.contains(words)),
        "{screen}"
    );
}

#[test]
fn typing_triggers_no_other_key() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    presenter.app.set_hashed_text("");
    let note = presenter.note();

    let typed: String = (' '..='~').chain(['é', '漢']).collect();
    for character in typed.chars() {
        assert_eq!(
            presenter
                .app
                .command_for(&Input::Key(Key { code: KeyCode::Char(character), control: false })),
            None
        );
    }
    presenter.app.command_for(&Input::Paste("!\n".to_owned()));
    assert_eq!(presenter.app.hashed_text(), Some(format!("{typed}!").as_str()));
    assert!(presenter.note() == note && !presenter.app.is_autoplaying());
    assert_eq!(presenter.app.command_for(&control('c')), None);
    assert_eq!(
        presenter.app.command_for(&control('c')),
        Some(HostCommand::Playback(PlaybackRequest::Quit))
    );
}

#[test]
fn keys_of_the_stage_work_after_escape_and_wherever_the_text_is_out_of_sight() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    presenter.press(KeyCode::Esc);
    assert!(
        presenter.screen(PROJECTOR).contains("press Enter to type") && quits_with_q(&mut presenter)
    );
    presenter.press(KeyCode::Enter);
    assert!(!quits_with_q(&mut presenter));

    presenter.screen((50, 12));
    assert!(quits_with_q(&mut presenter));

    presenter.screen(PROJECTOR);
    presenter.go_to("are miners");
    assert!(quits_with_q(&mut presenter));
}

#[test]
fn nonces_fail_until_one_gives_the_typed_text_its_zeros() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    presenter.app.set_hashed_text("hello");
    presenter.press(KeyCode::Right);
    presenter.hurry();
    presenter.talk(Duration::from_secs(1));
    assert!(presenter.app.is_animated(), "the search is over before anybody could watch it");

    let screen = presenter.screen(DESKTOP);
    let tries: Vec<_> = screen.lines().filter(|line| line.contains("nonce 34")).collect();
    let (last, earlier) = tries.split_last().unwrap();
    assert!(
        last.contains("nonce 3463") && last.contains("hash 000") && last.contains("has 3 zeros"),
        "{screen}"
    );
    assert!(
        earlier.len() > 5 && earlier.iter().all(|line| line.contains("too few zeros")),
        "{screen}"
    );

    presenter.type_text(" world");
    assert!(presenter.screen(DESKTOP).contains("5 tries;"), "another text needs another nonce");
}

#[test]
fn any_text_fits_any_screen() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    for _ in 0..2 {
        for text in [String::new(), "漢é\u{301} ".repeat(120)] {
            presenter.app.set_hashed_text(&text);
            for size in [(60, 15), (61, 20), (200, 55)] {
                assert!(presenter.screen(size).contains("type here"));
            }
        }
        presenter.next();
    }
}
