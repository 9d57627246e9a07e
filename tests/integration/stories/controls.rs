//! The keys of a presenter, and of someone who tampers with a chain.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use super::{demo, lesson, small_preset};
use rumormill_scenario::Preset;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_ui::{Input, Key, KeyCode, KeyMap, Options, Switching};
use std::time::Duration;

/// Three notes, of which the last two come at the same moment and the last doesn't ask for a pause.
fn three_steps() -> Preset {
    let text = r#"
        stage = [{ panel = "network" }]
        nodes.count = 3
        timeline = [
            { at = "1s", pause = true, note = "One." },
            { at = "20s", pause = true, note = "Two, with a few more words to read than the first." },
            { at = "20s", note = "Three." },
        ]
    "#;
    small_preset(text)
}

#[test]
fn each_key_goes_on_and_back_by_one_step() {
    let keys = [
        (KeyCode::Right, KeyCode::Left),
        (KeyCode::Char(' '), KeyCode::PageUp),
        (KeyCode::PageDown, KeyCode::PageUp),
        (KeyCode::Char('P'), KeyCode::Left),
    ];
    for (next, previous) in keys {
        let mut presenter = Presenter::of_demo(&three_steps());
        presenter.press(next);
        assert!(!presenter.app.waits_on_slide(), "{next:?} lets time pass");
        presenter.hurry();
        assert!(presenter.note().starts_with("Two"));

        presenter.press(previous);
        assert_eq!(presenter.note(), "One.");
        assert!(presenter.screen(PROJECTOR).contains("step 1 of 3"));
    }
}

#[test]
fn note_stays_as_the_past_and_the_screen_offers_to_skip() {
    let mut presenter = Presenter::of_demo(&three_steps());
    presenter.press(KeyCode::Right);
    let screen = presenter.screen(PROJECTOR);
    for words in ["One.", "as of 0:01", "again to skip ahead"] {
        assert!(screen.contains(words), "{screen}");
    }

    presenter.press(KeyCode::Right);
    assert!(presenter.screen(PROJECTOR).contains("Skipping ahead"));

    presenter.hurry();
    let screen = presenter.screen(PROJECTOR);
    assert!(screen.contains("Two, with") && !screen.contains("ahead"), "{screen}");
}

#[test]
fn key_pressed_as_a_slide_arrives_does_not_dismiss_it() {
    let next = Input::Key(Key { code: KeyCode::Right, control: false });
    let mut presenter = Presenter::of_demo(&three_steps());
    presenter.next();
    presenter.app.animate(Duration::from_millis(399));
    assert_eq!(presenter.app.command_for(&next), None);

    presenter.app.animate(Duration::from_millis(1));
    assert_eq!(
        presenter.app.command_for(&next),
        Some(HostCommand::Playback(PlaybackRequest::Slide(3)))
    );
}

#[test]
fn ending_offers_the_next_demo() {
    const OFFER: &str = "Next demo: majority-attack. Press O to start it";

    let mut presenter = Presenter::of_demo(&demo("double-spend", &[]));
    while !presenter.is_at_end() {
        assert!(!presenter.screen(PROJECTOR).contains(OFFER));
        presenter.next();
    }
    assert!(presenter.screen(PROJECTOR).contains(OFFER), "{}", presenter.drawing(PROJECTOR));

    presenter.press(KeyCode::Right);
    let screen = presenter.screen(PROJECTOR);
    assert!(screen.contains("the end") && screen.contains(OFFER), "{screen}");

    presenter.app.set_switching(Switching::Refused("it is being recorded"));
    let screen = presenter.screen(PROJECTOR);
    assert!(screen.contains("Next demo: rumormill cluster majority-attack"), "{screen}");
}

#[test]
fn answer_has_the_prediction_and_offers_the_next_lesson() {
    let mut runs = lesson(8);
    runs.prediction = "about the same".to_owned();
    let mut presenter = Presenter::of_lesson(runs);
    presenter.go_to("pure chance");

    let screen = presenter.screen(PROJECTOR);
    assert!(
        screen.contains("You predicted: about the same")
            && screen.contains("Next lesson: rumormill lesson 9"),
        "{screen}"
    );
}

#[test]
fn notes_of_one_moment_are_separate_steps() {
    let mut presenter = Presenter::of_demo(&three_steps());
    presenter.next();
    presenter.next();
    assert_eq!(
        (presenter.note().as_str(), presenter.shown().clock.elapsed),
        ("Three.", Duration::from_secs(20))
    );
    assert!(presenter.app.waits_on_slide() && presenter.is_at_end());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn previous_step_is_there_after_a_long_talk() {
    let mut presenter = Presenter::of_demo(&three_steps());
    let first = presenter.picture(PROJECTOR);
    presenter.next();
    for _ in 0..5_000 {
        presenter.talk(Duration::from_secs(1));
    }
    assert!(presenter.note().starts_with("Two"), "a step waits");

    presenter.press(KeyCode::Left);
    assert_eq!((presenter.note(), presenter.picture(PROJECTOR)), ("One.".to_owned(), first));
    presenter.press(KeyCode::Left);
    assert!(presenter.screen(PROJECTOR).contains("this is the first step"));
}

#[test]
fn autoplay_leaves_a_longer_note_up_for_longer() {
    const TICK: Duration = Duration::from_millis(100);

    let mut presenter = Presenter::of_demo(&three_steps());
    presenter.type_text("a");
    let mut times = [Duration::ZERO; 2];
    for time in &mut times {
        let note = presenter.note();
        while presenter.app.waits_on_slide() && presenter.note() == note {
            presenter.talk(TICK);
            *time += TICK;
        }
        presenter.hurry();
    }
    assert!(
        times[0] >= Duration::from_secs(2) && times[1] >= times[0] + Duration::from_secs(2),
        "{times:?}"
    );

    presenter.type_text("a");
    presenter.talk(Duration::from_secs(600));
    assert!(presenter.app.waits_on_slide(), "autoplay has stopped");
}

#[test]
fn users_binding_wins_over_a_key_of_the_stage() {
    let mut keys = KeyMap::default();
    assert!(keys.set("help", &[Key { code: KeyCode::Char(' '), control: false }]));
    keys.resolve_conflicts();

    let mut presenter =
        Presenter::with_options(&three_steps(), Options { keys, ..Options::default() });
    presenter.type_text(" ");
    assert!(presenter.screen(PROJECTOR).contains("Esc closes") && presenter.app.waits_on_slide());

    presenter.press(KeyCode::Esc);
    presenter.next();
    assert!(presenter.note().starts_with("Two"), "the other keys remain");
}

#[test]
fn story_that_waits_in_vain_says_so_when_its_run_is_due_to_end() {
    let text = r#"
        duration = "10s"
        stage = [{ panel = "network" }]
        nodes.count = 3
        timeline = [{ at = "1s", pause = true, note = "One." }, { when = "ban", pause = true, note = "A ban." }]
    "#;
    let mut presenter = Presenter::of_demo(&small_preset(text));
    presenter.next();
    assert!(
        presenter.is_off_script() && presenter.note().contains("hasn't happened"),
        "{}",
        presenter.note()
    );
}

#[test]
fn main_panel_is_the_one_that_a_small_screen_keeps() {
    for (main, title) in [("network", "Network"), ("chain", "Chain"), ("peers", "Peers of n0")] {
        let panels =
            r#"timeline.0.stage=[{ panel = "network" }, { panel = "peers" }, { panel = "chain" }]"#;
        let mut presenter = Presenter::of_demo(&demo(
            "partition-heal",
            &[panels, &format!("timeline.0.main_panel={main}")],
        ));
        let picture = presenter.picture((60, 15));
        let titles: Vec<_> = ["Network", "Chain", "Peers of n0"]
            .into_iter()
            .filter(|title| picture.contains(title))
            .collect();
        assert_eq!(titles, [title], "{picture}");
    }
}

#[test]
fn lesson_that_was_interfered_with_gives_no_answer() {
    let mut presenter = Presenter::of_lesson(lesson(8));
    presenter.inject("kill = 'n3'");
    presenter.go_to("side by side");
    assert!(
        presenter.app.is_at_answer() && presenter.note().contains("doesn't apply"),
        "{}",
        presenter.note()
    );
}

#[test]
fn tampering_breaks_later_blocks_and_mining_cannot_repair_the_signature() {
    let mut presenter = Presenter::of_lesson(lesson(0));
    presenter.go_to("Try to rewrite history");
    let original = presenter.picture(DESKTOP);

    let mut screens = Vec::new();
    for keys in ["e900\n", "m", "jm"] {
        presenter.type_text(keys);
        screens.push(presenter.drawing(PROJECTOR));
    }
    insta::assert_snapshot!("tampering", screens.join("\n"));

    presenter.press(KeyCode::Esc);
    assert_eq!(presenter.picture(DESKTOP), original);
}

#[test]
fn only_the_messages_of_the_current_step_are_marked_as_new() {
    let mut presenter = Presenter::of_demo(&demo("handshake", &[]));
    presenter.go_to("They prove the work");

    let drawing = presenter.drawing(PROJECTOR);
    let marks = ["get-headers after", "peers 1 address", "headers blocks 1 to 12"].map(|words| {
        drawing.lines().find(|line| line.contains(words)).and_then(|line| line.chars().next())
    });
    assert_eq!(marks, [Some(' '), Some('+'), Some('▶')], "{drawing}");
}
