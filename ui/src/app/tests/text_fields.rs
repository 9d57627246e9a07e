//! Every text field, with the bytes of a Unix terminal.

use super::*;
use crate::keys::CONTROL_C;
use crate::terminal::keyboard::event::TerminalEvent;
use crate::terminal::keyboard::meaning_of;
use crate::terminal::keyboard::sequences::Splitter;
use proptest::prelude::*;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Fault, Moment, Scene};
use rumormill_scenario::testing::played::played_preset;
use std::sync::LazyLock;

const ESC: u8 = 0x1b;

static HASHING: LazyLock<Arc<Snapshot>> = LazyLock::new(|| stage_with("hash"));
static TAMPERING: LazyLock<Arc<Snapshot>> = LazyLock::new(|| stage_with("tamper"));

fn stage_with(panel: &str) -> Arc<Snapshot> {
    let changes = [
        r#"engine="simulation""#.to_owned(),
        r#"stage=[{ panel = "chain" }]"#.to_owned(),
        format!(
            r#"timeline=[{{ at = "40s", stage = [{{ panel = "{panel}" }}], note = "Try it." }}]"#
        ),
    ];
    played_preset(&Preset::find_with("ring-8", &changes).unwrap(), Duration::from_secs(41))
}

/// A dashboard for each kind of field, which is open and empty.
fn fields() -> Vec<App> {
    let cluster = snapshots::snapshot(snapshots::TICK).into_run();
    let single = dozen::node_with_peers(1).snapshot(1_000);
    let mut fields = Vec::new();
    for (run, keys, mode) in [
        (&cluster, ":", InputMode::Command),
        (&cluster, "/", InputMode::Filter),
        (&cluster, "?/", InputMode::Filter),
        (&cluster, "O/", InputMode::Filter),
        (&cluster, "$", InputMode::Form),
        (&cluster, "3a", InputMode::Form),
        (&cluster, "M", InputMode::Form),
        (&single, "M", InputMode::Rumor),
        (&*TAMPERING, "e", InputMode::Amount),
        (&*HASHING, "", InputMode::HashedText),
    ] {
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.clone());
        send(&mut app, &format!("{keys}\x15"));
        assert_eq!(app.input_mode(), mode, "after {keys:?}");
        fields.push(app);
    }
    fields
}

fn deliver(app: &mut App, events: Vec<TerminalEvent>) -> Vec<HostCommand> {
    let mut commands = Vec::new();
    for event in events {
        let TerminalEvent::Input(input) = event else { panic!("nobody has asked the terminal") };
        for input in meaning_of(input, app) {
            commands.extend(app.command_for(&input));
        }
    }
    commands
}

fn send(app: &mut App, bytes: &str) -> Vec<HostCommand> {
    let mut splitter = Splitter::default();
    splitter.feed(bytes.as_bytes());
    splitter.note_silence(Duration::MAX);
    deliver(app, splitter.take())
}

fn editing_key() -> impl Strategy<Value = String> {
    prop_oneof![
        3 => "[ -~é漢]",
        // Keys with Alt. Those in the second row look like the start of a sequence until the next
        // key.
        3 => "\x1b[ -NQ-Za-z\x7f\x08\r\té]",
        1 => "\x1b[\\[\\]OP_^]q",
        1 => "[\x01\x05\x08\x0b\x15\x17\x7f]",
        3 => "\x1b(\\[1;[359][ABCD]|\x1b\\[[CD]|\\[3(;[35])?~|[\\[O][HF])",
        2 => "\x1b\\[200~([ -~é\r\n]|\x1b\\[A){0,12}\x1b\\[201~",
    ]
}

/// Milliseconds after a byte.
fn stall() -> impl Strategy<Value = u64> {
    prop_oneof![4 => Just(0), 1 => 0..1_000_u64]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn editing_keys_and_pastes_run_no_command_wherever_they_are_cut(
        keys in prop::collection::vec(editing_key(), 1..40),
        stalls in prop::collection::vec(stall(), 100),
    ) {
        let mut splitter = Splitter::default();
        for (byte, stall) in keys.concat().bytes().zip(stalls.iter().cycle()) {
            // An escape byte and a longer pause are the Esc key.
            let stall = if byte == ESC { stall / 10 } else { *stall };
            splitter.feed(&[byte]);
            splitter.note_silence(Duration::from_millis(stall));
        }
        splitter.note_silence(Duration::MAX);
        let events = splitter.take();

        for mut app in fields() {
            let mode = app.input_mode();
            for event in &events {
                let commands = deliver(&mut app, vec![event.clone()]);
                prop_assert_eq!(commands, [], "{:?} in {:?}", event, mode);
                prop_assert_eq!(app.input_mode(), mode, "{:?}", event);
            }
        }
    }
}

#[test]
fn every_field_has_the_editing_keys_of_a_shell() {
    for (keys, expected) in [
        ("\x1bb\x1b[1;3D", "one-Xtwo-six"),
        ("\x1b\x1b[D\x1b[1;5D", "one-Xtwo-six"),
        ("\x01\x1bf\x1b[1;3C", "one-twoX-six"),
        ("\x1b\x7f\x1b\x08", "one-X"),
        ("\x01\x1b[1;5C\x1bd", "oneX-six"),
        ("\x01\x1bf\x0b", "oneX"),
        ("\x04\x01\x04", "Xne-two-six"),
        ("\x1bq\x1b8\x1b\r", "one-two-sixX"),
    ] {
        for mut app in fields() {
            send(&mut app, &format!("one-two-six{keys}X"));
            let shown = page(&mut app);
            assert!(shown.contains(&format!("{expected} ")), "{keys:?}:\n{shown}");
        }
    }
}

#[test]
fn every_field_places_the_cursor_of_the_terminal() {
    for (keys, covered) in [("a漢❤\u{fe0f} Z\x1bb", "Z"), ("e\u{301} 👍\u{1f3fd}\x1bb", "👍")]
    {
        for mut app in fields() {
            send(&mut app, &format!("{}{keys}", "x".repeat(200)));
            let mut buf = Buffer::empty(Rect::new(0, 0, 80, 24));
            let cursor = app.draw_without_cursor(buf.area, &mut buf).expect("a field is open");
            assert_eq!(buf[cursor].symbol(), covered, "{}", text(&buf));
            assert!(
                !buf[cursor].modifier.contains(Modifier::REVERSED),
                "the terminal would reverse it again"
            );

            let in_browser = drawn(&mut app, 80, 24);
            assert!(in_browser[cursor].modifier.contains(Modifier::REVERSED));

            send(&mut app, "\x1b");
            assert_eq!(app.draw_without_cursor(buf.area, &mut buf), None);
        }
    }
}

#[test]
fn form_on_a_tiny_screen_has_a_cursor() {
    let mut app = app();
    send(&mut app, "3a127.0.0.1:8089\x1b[D");

    let mut buf = Buffer::empty(Rect::new(0, 0, 30, 6));
    let cursor = app.draw_without_cursor(buf.area, &mut buf).expect("a field is open");
    assert_eq!(buf[cursor].symbol(), "9");
}

#[test]
fn ctrl_c_leaves_a_field_as_esc_does_and_then_quits() {
    for (mut interrupted, mut escaped) in fields().into_iter().zip(fields()) {
        if interrupted.input_mode() == InputMode::Rumor {
            continue;
        }
        assert_eq!(send(&mut interrupted, "q\x03"), []);
        send(&mut escaped, "q\x1b");
        assert_eq!(page(&mut interrupted), page(&mut escaped));
        assert_eq!(send(&mut interrupted, "\x03"), [HostCommand::Playback(PlaybackRequest::Quit)]);
    }
}

#[test]
fn two_ctrl_cs_quit_from_a_command_over_a_text_on_the_stage() {
    let mut app = app();
    press(&mut app, ":");
    show(&mut app, HASHING.clone());
    assert_eq!(app.command_for(&Input::Key(CONTROL_C)), None);
    assert_eq!(
        app.command_for(&Input::Key(CONTROL_C)),
        Some(HostCommand::Playback(PlaybackRequest::Quit))
    );
}

#[test]
fn editing_keys_stay_in_a_number_and_others_follow_esc() {
    let mut app = app();
    send(&mut app, "l300\x1bb\x1b\x7f");
    assert_eq!(app.popup.as_ref().unwrap().fields[0].text(), "300 ms");

    send(&mut app, "\x1b8");
    assert_eq!(app.input_mode(), InputMode::View(ViewId::Logs));
}

#[test]
fn pasted_command_may_have_its_colon() {
    let kill = HostCommand::inject(Fault::Kill(3.into()), Some(Duration::from_secs(9)));
    for input in [":\x1b[200~:kill n3 9s\n\x1b[201~\r", "::kill n3 9s\r"] {
        assert_eq!(send(&mut app(), input), std::slice::from_ref(&kill));
    }

    for (pasted, expected) in [(" :kill", "kill"), (":8081", ":8081")] {
        let mut app = app();
        send(&mut app, &format!(":\x1b[200~{pasted}\x1b[201~"));
        assert_eq!(app.typing.command_line.line().text(), expected);
    }
}

#[test]
fn letter_that_is_bound_to_suspend_can_be_typed() {
    let letter = "Y".parse().unwrap();
    let mut app = app();
    app.keys.set("suspend", &[letter]);
    assert!(app.is_suspend(&Input::Key(letter)));

    press(&mut app, ":");
    assert!(!app.is_suspend(&Input::Key(letter)));
}

#[test]
fn story_opens_its_view_only_after_the_user_has_typed() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    let scene = Scene { view: Some("chain".to_owned()), ..Scene::default() };
    snapshot.story.push(Moment { at: snapshot.clock.elapsed, scene });

    let mut app = app();
    press(&mut app, ":");
    show(&mut app, snapshot.clone());
    assert_eq!(app.input_mode(), InputMode::Command);

    press_code(&mut app, KeyCode::Esc);
    show(&mut app, snapshot);
    assert_eq!(app.input_mode(), InputMode::View(ViewId::Chain));
}
