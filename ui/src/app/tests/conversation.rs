//! The messages on a link: how they are opened, and what they show.

use super::*;
use crate::style::palette::ColorDepth;
use std::sync::LazyLock;
use std::time::Duration;

const BOB: u32 = 2;

fn handshake() -> Arc<Snapshot> {
    static RUN: LazyLock<Arc<Snapshot>> =
        LazyLock::new(|| played("handshake", Duration::from_secs(10)));
    RUN.clone()
}

fn demo(glyphs: GlyphSet) -> App {
    app_with(ThemeName::Default, glyphs, handshake())
}

/// Opens the messages between bob and alice.
fn open(app: &mut App) {
    press(app, "3");
    app.ui.select_node(BOB);
    press(app, "\n");
}

fn opened(glyphs: GlyphSet) -> App {
    let mut app = demo(glyphs);
    open(&mut app);
    app
}

fn screen(app: &mut App, width: u16, height: u16) -> String {
    text(&drawn(app, width, height))
}

#[test]
fn approved_screens() {
    let mut stage = demo(GlyphSet::Unicode);
    insta::assert_snapshot!("stage", screen(&mut stage, 130, 40) + &screen(&mut stage, 80, 24));

    let mut app = opened(GlyphSet::Unicode);
    press(&mut app, "g");
    let mut screens = screen(&mut app, 130, 40) + &screen(&mut app, 80, 24);
    press(&mut app, "\n");
    screens += &screen(&mut app, 80, 24);
    insta::assert_snapshot!("handshake", screens);
}

#[test]
fn enter_on_a_peer_or_a_link_asks_for_its_messages_until_the_user_leaves() {
    for (keys, node, peer) in
        [("2", 0, 1), ("3j", 0, 2), ("5\n", 0, 1), ("1oo", 0, 2), ("7Wj", 0, 2)]
    {
        let mut app = demo(GlyphSet::Unicode);
        press(&mut app, "1");
        app.ui.select_node(0);
        press(&mut app, keys);
        let view = app.ui.view();

        let id = app.ui.snapshot.nodes[peer].id.clone();
        assert_eq!(
            press(&mut app, "\n"),
            Some(HostCommand::Playback(PlaybackRequest::Listen(Some((node, id))))),
            "{keys}"
        );
        assert!(screen(&mut app, 80, 24).contains("asking the node"));
        assert_eq!(
            press_code(&mut app, KeyCode::Esc),
            Some(HostCommand::Playback(PlaybackRequest::Listen(None))),
            "{keys}"
        );
        assert_eq!(app.ui.view(), view);
    }

    for key in ["4", "6"] {
        assert_eq!(
            press(&mut opened(GlyphSet::Unicode), key),
            Some(HostCommand::Playback(PlaybackRequest::Listen(None)))
        );
    }
}

#[test]
fn keys_that_are_faster_than_the_node_and_the_screen_lead_to_the_handshake() {
    let mut unanswered = handshake();
    edit(&mut unanswered).conversations.clear();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, unanswered);
    open(&mut app);
    press(&mut app, "g");
    show(&mut app, handshake());
    assert!(screen(&mut app, 80, 16).contains("dialed 10.0.0.1"));

    press(&mut app, "G");
    assert!(!screen(&mut app, 80, 16).contains("dialed 10.0.0.1"));
    press(&mut app, "gjj");
    assert!(screen(&mut app, 80, 16).contains("dialed 10.0.0.1"));
}

#[test]
fn pings_and_the_messages_of_a_run_are_one_step_away() {
    let mut app = opened(GlyphSet::Unicode);
    assert!(!screen(&mut app, 130, 40).contains("─ ping "));

    press(&mut app, "/get-block\n");
    app.pages.view(&app.ui).step(&mut app.ui, isize::MIN);
    let page = screen(&mut app, 130, 40);
    assert!(page.contains("This is the first of 12."), "{page}");
    press(&mut app, "\n");
    assert_eq!(screen(&mut app, 130, 40).matches("─ get-block block ").count(), 12);

    press_code(&mut app, KeyCode::Esc);
    press(&mut app, "f");
    while app.popup.as_ref().is_some_and(|popup| popup.fields[popup.selected].name != "ping") {
        press_code(&mut app, KeyCode::Down);
    }
    press(&mut app, "+\ng");
    assert!(screen(&mut app, 130, 40).contains("─ ping "));
}

#[test]
fn each_byte_has_the_color_of_its_field() {
    let mut app =
        App::new(Options { theme: ThemeName::Dark, colors: ColorDepth::Rgb, ..Options::default() });
    show(&mut app, handshake());
    open(&mut app);
    press(&mut app, "g");
    let buffer = drawn(&mut app, 130, 40);
    let color_of = |wanted: &str| {
        let page = text(&buffer);
        let (y, line) = page
            .lines()
            .enumerate()
            .find(|(_, line)| line.contains(wanted))
            .unwrap_or_else(|| panic!("{page}"));
        let x = line[..line.find(wanted).unwrap()].chars().count();
        buffer[(x as u16, y as u16)].fg
    };
    assert_eq!(color_of("178"), color_of("b2 00 00 00"));
    assert_eq!(color_of("0x01"), color_of("01 01 00"));
    assert_ne!(color_of("178"), color_of("0x01"));
}

#[test]
fn it_is_drawn_at_any_size_and_in_ascii() {
    let mut app = opened(GlyphSet::Ascii);
    for keys in ["", "gj", "\n", "\n", "Z"] {
        press(&mut app, keys);
        for (width, height) in
            [(1, 1), (20, 5), (40, 10), (60, 15), (109, 30), (110, 30), (200, 55)]
        {
            assert!(screen(&mut app, width, height).is_ascii());
        }
    }
}

#[test]
fn first_key_lands_on_the_handshake_whose_fields_are_in_words() {
    let mut app = opened(GlyphSet::Unicode);
    press(&mut app, "g");
    let page = screen(&mut app, 200, 55);
    for expected in ["dialed 10.0.0.1", "Opens the conversation", "178 bytes follow", "compression"]
    {
        assert!(page.contains(expected), "{expected} in\n{page}");
    }

    press(&mut app, "k");
    assert!(screen(&mut app, 200, 55).contains("a note has none"));
}

#[test]
fn discovery_is_hidden_until_it_is_chosen() {
    let mut app = opened(GlyphSet::Unicode);
    let page = screen(&mut app, 130, 40);
    assert!(!page.contains("─ get-peers ") && page.contains("hidden: pings, discovery"), "{page}");

    press(&mut app, "f");
    let popup = app.popup.as_mut().unwrap();
    popup.selected = popup.fields.iter().position(|field| field.name == "(discovery)").unwrap();
    press(&mut app, "+\ng");
    assert!(screen(&mut app, 130, 40).contains("─ get-peers "));
}

#[test]
fn kinds_to_choose_from_begin_with_the_most_frequent() {
    let mut app = opened(GlyphSet::Unicode);
    press(&mut app, "f");
    let fields = &app.popup.as_ref().unwrap().fields;
    let first: Vec<String> = fields.iter().take(4).map(|field| field.name.to_string()).collect();
    assert_eq!(first, ["block", "get-block", "ping", "pong"]);
}
