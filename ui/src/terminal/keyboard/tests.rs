//! From the bytes of a Unix terminal to events. In all texts, `%` stands for the escape byte.

use super::decode::ESC;
use super::event::TerminalEvent;
use super::sequences::{MAX_PASTE, MAX_SEQUENCE, PAUSE, Splitter};
use crate::keys::Input;
use crate::style::glyphs::GlyphSet;
use proptest::prelude::*;
use std::time::Duration;

fn describe(event: TerminalEvent) -> String {
    let TerminalEvent::Input(input) = event else { return "answer".to_owned() };
    match input {
        Input::Key(key) => key.label(GlyphSet::Ascii),
        Input::Alt(key) => format!("Alt-{}", key.label(GlyphSet::Ascii)),
        Input::Paste(text) => format!("paste({})", text.replace('\x1b', "%")),
        Input::Click { column, row } => format!("click({column},{row})"),
        Input::Wheel { up, .. } => {
            format!("wheel({})", if up { "up" } else { "down" })
        }
        Input::RightClick { column, row } => format!("right({column},{row})"),
        other => panic!("{other:?}"),
    }
}

/// Each `|` is a silence. An endless one follows the input.
fn events_with(silence: Duration, input: &str) -> String {
    let mut splitter = Splitter::default();
    for burst in input.replace('%', "\x1b").split('|') {
        splitter.feed(burst.as_bytes());
        splitter.note_silence(silence);
    }
    splitter.note_silence(Duration::MAX);

    let events: Vec<String> = splitter.take().into_iter().map(describe).collect();
    events.join(" ")
}

fn events(input: &str) -> String {
    events_with(Duration::MAX, input)
}

#[test]
fn keys_of_all_dialects_are_decoded() {
    for (input, expected) in [
        ("qé€🦀 \r\t\x7f", "q é € 🦀 Space Enter Tab Backspace"),
        ("\0\x01\n\x1a\x1f", "Ctrl-Space Ctrl-A Ctrl-J Ctrl-Z Ctrl-7"),
        ("%[A%OB%[1;2C%[1;5D%Oc%Od", "Up Down Right Ctrl-Left Ctrl-Right Ctrl-Left"),
        ("%[H%OH%[1~%[7~%[F%OF%[4~%[8~", "Home Home Home Home End End End End"),
        (
            "%[2~%[3~%[3;5~%[3^%[5~%[6~%[Z",
            "Insert Delete Ctrl-Delete Ctrl-Delete PgUp PgDn Shift-Tab",
        ),
        ("%OP%[[B%OR%[15~%[17~%[21~%[23~%[24~", "F1 F2 F3 F5 F6 F10 F11 F12"),
        ("%[27u%[99;5u%[9;2u%[98;3u", "Esc Ctrl-C Shift-Tab Alt-b"),
        (
            "%b%é%\x7f%[1;3D%[1;9D%%[D%%OD",
            "Alt-b Alt-é Alt-Backspace Alt-Left Alt-Left Alt-Left Alt-Left",
        ),
    ] {
        assert_eq!(events(input), expected);
    }
}

#[test]
fn function_keys_and_cmd_of_kitty_type_nothing() {
    let f13_and_media_keys = "%[57376u%[57428u%[57363;2u";
    assert_eq!(events(f13_and_media_keys), "");

    let q_with_cmd_hyper_and_meta = "%[113;9u%[113;10u%[113;17u%[113;33u";
    assert_eq!(events(q_with_cmd_hyper_and_meta), "");

    let ctrl_c_with_num_lock = "%[99;133u";
    assert_eq!(events(ctrl_c_with_num_lock), "Ctrl-C");
}

#[test]
fn mouse_reports_of_all_dialects_are_decoded() {
    assert_eq!(events("%[<0;3;2M%[<16;3;2M%[32;3;2M%[M #\""), ["click(2,1)"; 4].join(" "));
    assert_eq!(events("%[<2;65535;1M%[<64;1;1M%[<65;1;1M"), "right(65534,0) wheel(up) wheel(down)");
}

#[test]
fn other_sequences_are_ignored_whole() {
    assert_eq!(events("%[<35;10;5M%[<0;3;2m%[<0;0;1M%[<0;65536;1M%[M \0!%[M \x03!q"), "q");
    assert_eq!(events("%[7$%[1;1R%[?2026;2$y%]4;1;rgb:0/0/0\x07%P1$r0m%\\q"), "q");
}

#[test]
fn answer_about_the_background_is_marked() {
    assert_eq!(events("%]11;r%\\"), "answer 1 1 ; r Alt-\\");
}

#[test]
fn escape_key_and_the_keys_after_it_are_kept() {
    assert_eq!(events("%3%%%[A%é%"), "Alt-3 Esc Alt-Up Alt-é Esc");
    assert_eq!(events("%[|q%O|q%[[|%]]|%P%j"), "Alt-[ q Alt-O q Alt-[ [ Alt-] ] Alt-P Alt-j");
    assert_eq!(events("%[j%[3"), "Alt-[ j Alt-[ 3");
    assert_eq!(events("%|b%|[|A%%|%[|8"), "Esc b Esc [ A Esc Esc Alt-[ 8");
    assert_eq!(events("%%[<0;1;1M%%[200~q%[201~%\x03"), "Esc click(0,0) Esc paste(q) Esc Ctrl-C");
    assert_eq!(
        events_with(PAUSE, "%[|8|j%O|j%[|:%%[|j%|[["),
        "Alt-[ 8 j Alt-O j Alt-[ : Esc Alt-[ j Esc [ ["
    );
}

#[test]
fn sequence_that_was_cut_off_takes_no_key_with_it() {
    assert_eq!(events("%[<3|q%[<3|8%[?1\r%[1;%[B%]4;1;rgb|q%]4;%[B"), "q 8 Enter Down q Down");
}

#[test]
fn sequence_survives_stalls() {
    let input = "%[|A%O|B%[|1|;|5|D%[|2|0|0|~|q|%|[201|~";
    assert_eq!(events_with(Duration::from_millis(999), input), "Up Down Ctrl-Left paste(q)");
    assert_eq!(events_with(Duration::from_millis(4_999), "%[6|~%[2|0|0|~q%[201~"), "PgDn paste(q)");
}

#[test]
fn overdue_rest_of_a_sequence_is_not_typed() {
    assert_eq!(events_with(PAUSE, "%|[D%|[20|0~q%[201~"), "Esc Left Esc paste(q)");
    assert_eq!(
        events_with(Duration::from_secs(1), "%[|A%[1;|5D%[<35;1|0;5M"),
        "Alt-[ Up Ctrl-Left"
    );
    assert_eq!(events_with(Duration::from_secs(5), "%[2|00~q%[201~"), "Alt-[ 2 paste(q)");
}

#[test]
fn paste_waits_for_its_end() {
    assert_eq!(events("%[200~a%[A|q\x03\x03b\x03|q%[201~j"), "paste(a%[Aq\x03\x03b\x03q) j");
}

#[test]
fn ctrl_c_abandons_an_unfinished_paste() {
    for input in
        ["%[200~a|\x03|\x03|j", "%[200~a|\x03\x03|j", "%[200~a\x03|\x03|j", "%[200~a\x03\x03|j"]
    {
        assert_eq!(events(input), "Ctrl-C Ctrl-C j", "{input:?}");
    }
}

#[test]
fn overlong_input_is_shortened_and_still_ends() {
    assert_eq!(events(&format!("%[{}~q", "1".repeat(MAX_SEQUENCE - 2))), "q");

    let longest = "x".repeat(MAX_PASTE - "%[200~%[201~".len());
    assert_eq!(events(&format!("%[200~{longest}y%[201~q")), format!("paste({longest}) q"));
}

fn noise() -> impl Strategy<Value = Vec<u8>> {
    let part = prop_oneof![
        3 => Just(vec![ESC]),
        3 => Just(b"\x1b[".to_vec()),
        1 => prop::sample::select(&["\x1b[200~", "\x1b[201~", "\x1b]11;"][..]).prop_map(Vec::from),
        8 => prop::sample::select(&b"[]OPM<;:0129~uA\\\x03\x07"[..]).prop_map(|byte| vec![byte]),
        3 => any::<u8>().prop_map(|byte| vec![byte]),
    ];
    prop::collection::vec(part, 1..12).prop_map(|parts| parts.concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn two_ctrl_cs_arrive_after_any_noise(
        bursts in prop::collection::vec((noise(), 0..2_000_u64), 1..6),
    ) {
        let mut splitter = Splitter::default();
        for (bytes, silence) in bursts {
            splitter.feed(&bytes);
            splitter.note_silence(Duration::from_millis(silence));
        }
        splitter.note_silence(PAUSE);
        splitter.feed(b"\x03\x03");
        splitter.note_silence(PAUSE);

        let last: Vec<String> = splitter.take().into_iter().rev().take(2).map(describe).collect();
        prop_assert_eq!(last, ["Ctrl-C"; 2]);
    }

    #[test]
    fn reads_without_a_pause_can_end_anywhere(bytes in noise()) {
        let mut whole = Splitter::default();
        whole.feed(&bytes);

        let mut cut = Splitter::default();
        for byte in bytes {
            cut.feed(&[byte]);
            cut.note_silence(PAUSE - Duration::from_millis(1));
        }
        prop_assert_eq!(cut.take(), whole.take());
    }
}
