//! The bytes of a terminal, with pauses between them. Whatever they are, two presses of Ctrl-C must
//! arrive afterwards.
#![no_main]

// These are private to their crate.
#[path = "../../ui/src/terminal/keyboard"]
mod keyboard {
    mod decode;
    pub(crate) mod event;
    pub(crate) mod sequences;
    mod syntax;
}

use keyboard::event::TerminalEvent;
use keyboard::sequences::{PAUSE, Splitter};
use keys::{Input, Key, KeyCode};
use libfuzzer_sys::fuzz_target;
use rumormill_ui as keys;

/// It separates the reads, each of which begins with the length of the pause before it.
const SEPARATOR: u8 = 0xff;

fuzz_target!(|data: &[u8]| {
    let mut splitter = Splitter::default();
    for read in data.split(|byte| *byte == SEPARATOR) {
        let Some((pause, bytes)) = read.split_first() else { continue };
        splitter.note_silence(PAUSE / 4 * u32::from(*pause));
        splitter.feed(bytes);
    }

    splitter.note_silence(PAUSE);
    splitter.feed(b"\x03\x03");
    splitter.note_silence(PAUSE);
    let control_c =
        TerminalEvent::Input(Input::Key(Key { code: KeyCode::Char('c'), control: true }));
    assert!(splitter.take().ends_with(&[control_c.clone(), control_c]));
});
