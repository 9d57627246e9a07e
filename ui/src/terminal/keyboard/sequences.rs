//! Splits the bytes from a terminal into keys, clicks and pastes.
//!
//! One read can hold several keys or half of one, and a connection can stall anywhere. The
//! beginning of a sequence can also be Esc and further keys, which tmux and screen send together.
//! So when the bytes pause within a sequence:
//!
//! - It waits for its rest. The less likely it is to have been typed, the longer it waits.
//! - After that, it counts as typed if it could have been.
//! - However late, a rest that completes it is still recognized, and never acts as keys of its own.
//!
//! A paste waits for its end without a limit, unless the user presses Ctrl-C.

use super::decode::{ESC, decode};
use super::event::TerminalEvent;
use super::syntax::{CONTROL_C, Fit, could_be_typed, fit, without_alt};
use crate::keys::Input;
use std::mem;
use std::time::Duration;

const PASTE_START: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";
const MOUSE_START: &[u8] = b"\x1b[<";
/// The bytes with which the terminal's answer about its background color begins.
const BACKGROUND: &[u8] = b"\x1b]11;";

/// The pause after which input bytes are assumed not to have been sent together. It is also the
/// delay before a lone Esc is recognized as a key.
pub(crate) const PAUSE: Duration = Duration::from_millis(100);
/// How long the parser normally waits for the rest of an incomplete escape sequence: long enough
/// for TCP to retransmit a packet twice.
const SHORT_STALL: Duration = Duration::from_secs(1);
const LONG_STALL: Duration = Duration::from_secs(5);

/// The most bytes of an escape sequence that are kept. No key is nearly as long.
pub(super) const MAX_SEQUENCE: usize = 256;
/// The most bytes of a bracketed paste that are kept. A paste that is truncated to this length is
/// still too long for any text field.
pub(super) const MAX_PASTE: usize = 64 << 10;

#[derive(Default)]
pub(crate) struct Splitter {
    /// The bytes of the character, escape sequence or paste that hasn't ended yet.
    pending: Vec<u8>,
    flow: Flow,
    events: Vec<TerminalEvent>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Flow {
    /// The input has not paused since the last bytes.
    #[default]
    Steady,
    /// The input has paused within an escape sequence, and the parser is still waiting for the
    /// rest.
    Stalled,
    /// The pending bytes timed out and have already been handled. They are kept only so that the
    /// rest of their sequence is recognized if it still arrives.
    Overdue,
}

impl Splitter {
    /// Parses the bytes of one read from the terminal, and queues the events that they complete.
    pub(crate) fn feed(&mut self, bytes: &[u8]) {
        // A paused sequence ends here unless these bytes continue it. One that is overdue has had
        // its effect already.
        if self.flow != Flow::Steady && !self.is_continued_by(bytes) {
            if self.flow == Flow::Stalled {
                self.give_up_all();
            }
            self.pending.clear();
        }

        self.flow = Flow::Steady;
        self.push_all(bytes);
    }

    /// Tells the parser how long no input has arrived, so that it can time out an incomplete
    /// sequence.
    pub(crate) fn note_silence(&mut self, silence: Duration) {
        if silence < PAUSE || self.pending.is_empty() || self.flow == Flow::Overdue {
            return;
        }
        self.flow = Flow::Stalled;

        // A paste has no timeout. Two Ctrl-Cs before the silence are the user's, and abort it.
        if self.is_pasting() {
            if self.pending.ends_with(&[CONTROL_C; 2]) {
                self.give_up();
            }
            return;
        }

        // The bytes take effect, but are kept in case their rest arrives late. A final escape byte
        // begins a sequence of its own, so then only that byte is kept.
        if silence >= sequence_timeout(&self.pending) {
            let overdue = self.pending.clone();
            self.give_up_all();
            self.pending = if overdue.ends_with(&[ESC]) { vec![ESC] } else { overdue };
            self.flow = Flow::Overdue;
        }
    }

    pub(crate) fn take(&mut self) -> Vec<TerminalEvent> {
        mem::take(&mut self.events)
    }

    fn is_pasting(&self) -> bool {
        self.pending.starts_with(PASTE_START)
    }

    /// Returns whether the first bytes after a pause continue the pending escape sequence.
    fn is_continued_by(&self, bytes: &[u8]) -> bool {
        // Ctrl-C ends the wait for anything, although a paste may contain it among other bytes.
        if self.is_pasting() {
            return bytes != [CONTROL_C];
        }
        if bytes.starts_with(&[CONTROL_C]) {
            return false;
        }

        // Bytes that nobody could have typed are a real sequence, as long as they aren't overdue.
        if self.flow == Flow::Stalled && !could_be_typed(&self.pending) {
            return true;
        }
        // After a pause, Esc and an ordinary key are two keys, not Alt with that key.
        if self.pending == [ESC] && !matches!(bytes, [b'[' | b'O', ..]) {
            return false;
        }

        // Otherwise the bytes belong to the sequence if they complete a known one.
        let mut sequence = self.pending.clone();
        for byte in bytes {
            let fit = fit(&sequence, *byte);
            sequence.push(*byte);
            match fit {
                Fit::Continues => {}
                Fit::Ends => return is_known(without_alt(&sequence)),
                Fit::Breaks => return false,
            }
        }

        // The sequence is still incomplete. If it's overdue, the new bytes count as keys, unless
        // they lead to a paste, all of which would then act as keys too.
        let leads_to_paste = bytes.len() > 1 && PASTE_START.starts_with(&sequence);
        self.flow == Flow::Stalled || leads_to_paste
    }

    fn push_all(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.push(*byte);
        }
    }

    fn push(&mut self, byte: u8) {
        if self.is_pasting() {
            return self.push_pasted(byte);
        }

        let fit = fit(&self.pending, byte);
        if let Fit::Breaks = fit {
            self.give_up();
            return self.push(byte);
        }

        self.pending.truncate(MAX_SEQUENCE - 1);
        self.pending.push(byte);
        if self.pending == BACKGROUND {
            // The answer is picked out of the keys later, because the user can type between its
            // parts.
            self.pending.clear();
            self.events.push(TerminalEvent::Answer);
            self.push_all(&BACKGROUND[2..]);
        } else if matches!(fit, Fit::Ends) && !self.is_pasting() {
            self.end_sequence();
        }
    }

    fn end_sequence(&mut self) {
        let sequence = mem::take(&mut self.pending);
        match decode(&sequence) {
            Some(input) => self.events.push(TerminalEvent::Input(input)),
            // Two escape bytes that don't decode as Alt are the Esc key, followed by a click or a
            // paste.
            None if sequence.starts_with(&[ESC, ESC]) => self.split(&sequence, 1),
            None => {}
        }
    }

    fn push_pasted(&mut self, byte: u8) {
        // An overlong paste keeps its last few bytes, which may be the start of its end marker.
        if self.pending.len() == MAX_PASTE {
            self.pending.remove(MAX_PASTE - PASTE_END.len());
        }
        self.pending.push(byte);

        if let Some(paste) = self.pending.strip_suffix(PASTE_END) {
            let text = String::from_utf8_lossy(&paste[PASTE_START.len()..]);
            self.events.push(TerminalEvent::Input(Input::Paste(text.into_owned())));
            self.pending.clear();
        }
    }

    fn give_up_all(&mut self) {
        while !self.pending.is_empty() {
            self.give_up();
        }
    }

    /// Stops waiting for the rest of the pending bytes, and emits those that were probably typed.
    /// Any bytes that are pending afterwards are the start of another sequence.
    fn give_up(&mut self) {
        let pending = mem::take(&mut self.pending);
        if pending.starts_with(PASTE_START) {
            // The paste is dropped, except for the Ctrl-Cs at its end.
            let presses = pending.iter().rev().take_while(|byte| **byte == CONTROL_C).count();
            self.push_all(&pending[pending.len() - presses..]);
        } else if matches!(pending[..], [ESC] | [ESC, ESC, ..]) {
            // The first byte was the Esc key.
            self.split(&pending, 1);
        } else if could_be_typed(&pending) && pending.len() < MAX_SEQUENCE {
            // The first two bytes were Alt with a key.
            self.split(&pending, 2);
        } else if pending.ends_with(&[ESC]) {
            // A broken sequence is dropped, but its final escape byte may begin the next one.
            self.push(ESC);
        }
    }

    /// Emits the first `length` bytes as a key, and parses the remaining bytes again as new input.
    fn split(&mut self, bytes: &[u8], length: usize) {
        let (first, rest) = bytes.split_at(length);
        self.events.extend(decode(first).map(TerminalEvent::Input));
        self.push_all(rest);
    }
}

/// Returns how long to wait for the rest of an incomplete escape sequence.
fn sequence_timeout(pending: &[u8]) -> Duration {
    match without_alt(pending) {
        // This is half of a key such as PgUp, or of the start of a paste, and unlikely to be typed.
        [ESC, b'[', b'0'..=b'9'] | b"\x1b[20" | b"\x1b[200" => LONG_STALL,
        [ESC, b'[' | b'O'] => SHORT_STALL,
        _ if could_be_typed(pending) => PAUSE,
        _ => SHORT_STALL,
    }
}

/// Returns whether a complete escape sequence is a recognized one. Unlike [`decode`], it also
/// accepts the start of a paste, and moves and releases of the mouse.
fn is_known(sequence: &[u8]) -> bool {
    let is_mouse =
        sequence.starts_with(MOUSE_START) && matches!(sequence.last(), Some(b'M' | b'm'));
    is_mouse || sequence == PASTE_START || decode(sequence).is_some()
}
