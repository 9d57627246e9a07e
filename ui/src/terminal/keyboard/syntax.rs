//! Where a character or an escape sequence ends, by UTF-8 and ECMA-48.

use super::decode::ESC;

pub(super) const CONTROL_C: u8 = 0x03;
const BELL: u8 = 0x07;

/// How the next input byte relates to the pending character or escape sequence.
pub(super) enum Fit {
    Continues,
    Ends,
    /// The byte doesn't belong to the pending sequence, and begins something else.
    Breaks,
}

pub(super) fn fit(pending: &[u8], byte: u8) -> Fit {
    match (pending, byte) {
        ([], ESC | 0xc2..=0xf4) => Fit::Continues,
        ([], _) => Fit::Ends,

        // A key with Alt has an escape byte in front. In some terminals, so has an arrow.
        ([ESC], b'[' | b'O' | b']' | b'P' | b'_' | b'^') | ([ESC, ESC], b'[' | b'O') => {
            Fit::Continues
        }
        ([ESC, ESC], _) | ([ESC], CONTROL_C) => Fit::Breaks,
        ([ESC] | [ESC, ESC | 0xc2..=0xf4, ..], _) => fit(&pending[1..], byte),

        // The oldest kind of mouse report has three raw bytes.
        ([ESC, b'[', b'M', _, _], _) => Fit::Ends,
        ([ESC, b'['], b'M') | ([ESC, b'[', b'M', ..], _) => Fit::Continues,
        // F1 to F5 on the Linux console, and keys with Shift in rxvt.
        ([ESC, b'['], b'[') => Fit::Continues,
        ([ESC, b'[', b'['], b'A'..=b'E') => Fit::Ends,
        ([ESC, b'[', b'['], _) => Fit::Breaks,
        ([ESC, b'[', number @ ..], b'$') if number.iter().all(u8::is_ascii_digit) => Fit::Ends,
        // No terminal sends these sequences. They are typed keys, which arrive together because
        // screen holds Esc and `[` back until the next key.
        ([ESC, b'[' | b'O'], b' '..=b'/' | b':') | ([ESC, b'['], b'e'..=b'z') => Fit::Breaks,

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
        ([first, ..], 0x80..=0xbf) if pending.len() + 1 < first.leading_ones() as usize => {
            Fit::Continues
        }
        (_, 0x80..=0xbf) => Fit::Ends,
        _ => Fit::Breaks,
    }
}

/// Returns whether the beginning of an escape sequence could also be Esc and a few typed keys.
pub(super) fn could_be_typed(pending: &[u8]) -> bool {
    match without_alt(pending) {
        [ESC, 0x80..=0xff, ..] => false,
        [ESC] | [ESC, _] | [ESC, b'[', b'[' | b'0'..=b'9'] => true,
        [ESC, b'[' | b'O', ..] => false,
        // Typed keys have no semicolon, which separates the parameters of a control string.
        [ESC, text @ ..] => !text.contains(&b';'),
        _ => false,
    }
}

/// Strips the first of two leading escape bytes, which stands for Alt.
pub(super) fn without_alt(sequence: &[u8]) -> &[u8] {
    if sequence.starts_with(&[ESC, ESC]) { &sequence[1..] } else { sequence }
}
