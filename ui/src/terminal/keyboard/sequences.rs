//! Finds where each key or escape sequence ends in the bytes from a terminal, by the syntax of ECMA-48.
//!
//! One read can hold several keys or half of one. tmux and screen hold Esc back, and then send it together with the next key, which
//! looks like an Alt combination. A slow connection splits sequences anywhere. So an escape byte is
//!
//! - the start of a sequence, if the rest follows in time;
//! - the Esc key, if what follows could have been typed, which then counts as typed too;
//! - dropped along with what follows, if that can only be a sequence that was cut off.

use std::time::Duration;

const ESC: u8 = 0x1b;
const BELL: u8 = 0x07;
const PASTE_START: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";
/// How the terminal's answer about its background begins.
const BACKGROUND: &[u8] = b"\x1b]11;";

/// How long bytes that could have been typed wait for the rest of a sequence.
const KEY_TIMEOUT: Duration = Duration::from_millis(100);
/// How long all others wait for it.
const SEQUENCE_TIMEOUT: Duration = Duration::from_secs(1);
/// The bytes of a sequence that are kept. No key is nearly as long.
const MAX_SEQUENCE: usize = 256;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Piece {
    /// One character, or one whole escape sequence.
    Bytes(Vec<u8>),
    Paste(String),
}

#[derive(Default)]
pub(super) struct Splitter {
    /// The piece that hasn't ended yet.
    pending: Vec<u8>,
    pieces: Vec<Piece>,
}

/// What a byte is to the pending ones.
enum Fit {
    Continues,
    Ends,
    /// It begins something else.
    Breaks,
}

impl Splitter {
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.feed_byte(*byte);
        }
    }

    pub(super) fn take(&mut self) -> Vec<Piece> {
        std::mem::take(&mut self.pieces)
    }

    /// How long after the last byte to call [`Self::give_up`]; `None` if nothing is pending.
    pub(super) fn timeout(&self) -> Option<Duration> {
        match self.pending[..] {
            [] => None,
            // This is far more likely to be half of a key such as PgUp.
            [ESC, b'[', b'0'..=b'9'] => Some(SEQUENCE_TIMEOUT),
            _ if could_be_typed(&self.pending) => Some(KEY_TIMEOUT),
            _ => Some(SEQUENCE_TIMEOUT),
        }
    }

    /// Stops waiting for the rest of the pending piece.
    pub(super) fn give_up(&mut self) {
        let pending = std::mem::take(&mut self.pending);
        if let Some(text) = pending.strip_prefix(PASTE_START) {
            let text = text.strip_suffix(PASTE_END).unwrap_or(text);
            self.pieces.push(Piece::Paste(String::from_utf8_lossy(text).into_owned()));
        } else if could_be_typed(&pending) {
            self.split(&pending, 1);
        }
    }

    fn feed_byte(&mut self, byte: u8) {
        if self.pending.starts_with(PASTE_START) {
            self.pending.push(byte);
            if self.pending.ends_with(PASTE_END) {
                self.give_up();
            }
            return;
        }

        let fit = fit(&self.pending, byte);
        if let Fit::Breaks = fit {
            self.give_up();
            return self.feed_byte(byte);
        }

        self.pending.truncate(MAX_SEQUENCE - 1);
        self.pending.push(byte);
        if self.pending == BACKGROUND {
            // The answer is picked out of the keys later, because the user can type between its parts.
            self.pending.clear();
            self.split(BACKGROUND, 2);
        } else if matches!(fit, Fit::Ends) && self.pending != PASTE_START {
            self.pieces.push(Piece::Bytes(std::mem::take(&mut self.pending)));
        }
    }

    /// Makes a piece of the first bytes, and starts over with the rest.
    fn split(&mut self, bytes: &[u8], length: usize) {
        let (first, rest) = bytes.split_at(length);
        self.pieces.push(Piece::Bytes(first.to_vec()));
        self.feed(rest);
    }
}

fn could_be_typed(pending: &[u8]) -> bool {
    match pending {
        [ESC] | [ESC, _] | [ESC, b'[', b'[' | b'0'..=b'9'] => true,
        [ESC, b'[' | b'O', ..] => false,
        // Esc and a few keys, unlike a control string, contain no parameters.
        [ESC, text @ ..] => !text.contains(&b';') && pending.len() < MAX_SEQUENCE,
        _ => false,
    }
}

fn fit(pending: &[u8], byte: u8) -> Fit {
    match (pending, byte) {
        ([], ESC | 0xc2..=0xf4) => Fit::Continues,
        ([], _) => Fit::Ends,
        ([ESC], b'[' | b'O' | b']' | b'P' | b'_' | b'^') => Fit::Continues,
        ([ESC], _) => Fit::Breaks,

        // The oldest kind of mouse report has three raw bytes.
        ([ESC, b'[', b'M', _, _], _) => Fit::Ends,
        ([ESC, b'['], b'M') | ([ESC, b'[', b'M', ..], _) => Fit::Continues,
        // F1 to F5 on the Linux console, and keys with Shift in rxvt.
        ([ESC, b'['], b'[') => Fit::Continues,
        ([ESC, b'[', b'['], b'A'..=b'E') => Fit::Ends,
        ([ESC, b'[', b'['], _) => Fit::Breaks,
        ([ESC, b'[', number @ ..], b'$') if number.iter().all(u8::is_ascii_digit) => Fit::Ends,
        // No terminal sends these, but screen holds Esc and `[` back until the next key.
        ([ESC, b'['], b'e'..=b'z') => Fit::Breaks,

        // A control sequence: parameters, and a final byte.
        ([ESC, b'[' | b'O', ..], b' '..=b'?') => Fit::Continues,
        ([ESC, b'[' | b'O', ..], b'@'..=b'~') => Fit::Ends,
        ([ESC, b'[' | b'O', ..], _) => Fit::Breaks,

        // A control string: text, and a terminator.
        ([ESC, .., ESC], b'\\') => Fit::Ends,
        ([ESC, .., ESC], _) => Fit::Breaks,
        ([ESC, ..], BELL) => Fit::Ends,
        ([ESC, ..], ESC | b' '..) => Fit::Continues,
        ([ESC, ..], _) => Fit::Breaks,

        // The first byte of a character in UTF-8 tells its length.
        ([first, ..], 0x80..=0xbf) if pending.len() + 1 < first.leading_ones() as usize => Fit::Continues,
        (_, 0x80..=0xbf) => Fit::Ends,
        _ => Fit::Breaks,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In both texts, `%` stands for the escape byte. `|` is a pause in the input, and spaces separate the pieces.
    fn pieces(input: &str) -> String {
        let mut splitter = Splitter::default();
        for burst in input.replace('%', "\x1b").split('|') {
            splitter.feed(burst.as_bytes());
            while splitter.timeout().is_some() {
                splitter.give_up();
            }
        }

        let texts = splitter.take().into_iter().map(|piece| match piece {
            Piece::Bytes(bytes) => String::from_utf8(bytes).unwrap(),
            Piece::Paste(text) => format!("paste({text})"),
        });
        texts.collect::<Vec<_>>().join(" ").replace('\x1b', "%")
    }

    #[test]
    fn sequences_and_characters_stay_whole() {
        let all = "%[A %OP %[<35;10;5M %[Mabc %[[B %[7$ %[?2026;2$y %]4;1;rgb:0/0/0\x07 %P1$r0m%\\ é € 🦀 q";
        assert_eq!(pieces(&all.replace(' ', "")), all);
    }

    #[test]
    fn escape_key_and_the_keys_after_it_are_kept() {
        assert_eq!(pieces("%3%%%[A%é%"), "% 3 % % %[A % é %");
        assert_eq!(pieces("%[|q%O|q%[[|%]]|%P%j"), "% [ q % O q % [ [ % ] ] % P % j");
        assert_eq!(pieces("%[j%[3"), "% [ j % [ 3");
    }

    #[test]
    fn sequence_that_was_cut_off_takes_no_key_with_it() {
        assert_eq!(pieces("%[<3|q%[?1\r%[1;%[B%]4;1;rgb|q"), "q \r %[B q");
    }

    #[test]
    fn paste_ends_even_without_its_end_marker() {
        assert_eq!(pieces("%[200~a%[Aq%[201~j%[200~b|q"), "paste(a%[Aq) j paste(b) q");
    }

    #[test]
    fn overlong_sequence_is_shortened() {
        let sequence = |length: usize| format!("%[{}~", "1".repeat(length - 3));
        assert_eq!(pieces(&(sequence(MAX_SEQUENCE + 1) + "q")), sequence(MAX_SEQUENCE) + " q");
    }
}
