//! The picker, over a demo and by itself.

use super::demo;
use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_scenario::preset::gallery::{self, Choice};
use rumormill_ui::{App, GlyphSet, Input, Key, KeyCode, Options, Switching};

fn over_demo(switching: Switching) -> Presenter {
    let mut presenter = Presenter::of_demo(&demo("handshake", &[]));
    presenter.app.set_switching(switching);
    presenter
}

#[test]
fn picker_matches_its_approved_screen() {
    let mut presenter = over_demo(Switching::Allowed);
    presenter.type_text("Ogjj");
    insta::assert_snapshot!(
        "picker",
        [PROJECTOR, DESKTOP].map(|size| presenter.drawing(size)).join("\n")
    );
}

#[test]
fn every_entry_has_a_picture_and_its_command() {
    let mut app = App::new(Options { glyphs: GlyphSet::Ascii, ..Options::default() });
    app.set_switching(Switching::BeforeFirstRun);
    for choice in gallery::groups().into_iter().flat_map(|group| group.choices) {
        let mut screens = Vec::new();
        for (width, height) in [PROJECTOR, (400, 120), (60, 9), (20, 3), (1, 1)] {
            let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
            app.draw(buffer.area, &mut buffer);
            screens.push(buffer.content.iter().map(|cell| cell.symbol()).collect::<String>());
        }

        assert!(screens[0].contains(&choice.command()), "{choice:?}");
        assert!(screens[0].contains(['/', '\\']) && screens[0].is_ascii(), "{choice:?}");
        app.command_for(&Input::Key(Key { code: KeyCode::Down, control: false }));
    }
}

#[test]
fn end_of_a_demo_leads_to_the_next_story() {
    let mut presenter = over_demo(Switching::Allowed);
    while !presenter.is_at_end() {
        presenter.next();
    }
    let screen = presenter.screen(PROJECTOR);
    assert!(
        screen.contains("Next lesson: lesson 0. Press O to start it, or to pick another."),
        "{screen}"
    );

    presenter.type_text("O");
    assert_eq!(presenter.app.choice(), None);
    presenter.type_text("\n");
    assert_eq!(presenter.app.choice(), Some(Choice::Lesson(0)));
}

#[test]
fn search_narrows_the_list_and_escape_leads_back_step_by_step() {
    let mut presenter = over_demo(Switching::Allowed);
    presenter.type_text("O/nothing like it\n\n");
    assert!(presenter.screen(PROJECTOR).contains("nothing matches"));
    assert_eq!(presenter.app.choice(), None);

    presenter.press(KeyCode::Esc);
    assert!(presenter.screen(PROJECTOR).contains("Partition and heal"));
    presenter.press(KeyCode::Esc);
    assert!(presenter.screen(PROJECTOR).contains("step 1 of"));

    presenter.type_text("O/FLOODS\n\n");
    assert_eq!(presenter.app.choice(), Some(Choice::Preset("spam")));
}

#[test]
fn click_selects_an_entry() {
    let mut presenter = over_demo(Switching::Allowed);
    presenter.type_text("Og");
    let row = presenter
        .drawing(PROJECTOR)
        .lines()
        .position(|line| line.contains(" Around the world "))
        .unwrap();
    presenter.app.command_for(&Input::Click { column: 5, row: row as u16 });
    presenter.type_text("\n");
    assert_eq!(presenter.app.choice(), Some(Choice::Preset("world")));
}

#[test]
fn picker_is_offered_only_where_it_works() {
    assert!(over_demo(Switching::Allowed).screen(PROJECTOR).contains("O presets"));
    for (switching, answer) in [
        (Switching::Unsupported, "only on the dashboard of"),
        (Switching::Refused("not now"), "not now"),
    ] {
        let mut presenter = over_demo(switching);
        presenter.type_text("O");
        let screen = presenter.screen(PROJECTOR);
        assert!(screen.contains(answer), "{screen}");
        assert!(!screen.contains("O presets"), "{screen}");
    }
}
