//! What one character or escape sequence means, in the dialects of xterm, rxvt, kitty and the Linux
//! console.

use crate::keys::{Input, Key, KeyCode};
use std::ops::RangeInclusive;

pub(super) const ESC: u8 = 0x1b;

/// The bit for Shift among a key's modifiers. An escape sequence carries the sum of these bits plus
/// one.
const SHIFT: u32 = 1;
const ALT: u32 = 2;
const CONTROL: u32 = 4;
/// The modifier bit for Meta, which is how iTerm2 can report the Option key.
const META: u32 = 8;
/// In kitty's sequences, the bits of Cmd (or Super), Hyper and Meta. They make a key a shortcut of
/// the desktop.
const DESKTOP_MODIFIERS: u32 = 0b11_1000;

/// The private use area of Unicode, in which kitty numbers the keys without a character, such as
/// F13 and Mute.
const FUNCTIONAL_KEYS: RangeInclusive<u32> = 0xe000..=0xf8ff;

/// The bits of a mouse button's number that stand for Shift, Alt and Ctrl.
const MOUSE_MODIFIERS: u32 = 0b1_1100;
/// The offset that older mouse reports add to each number, to make it printable.
const MOUSE_OFFSET: u32 = 32;

/// Decodes one complete character or escape sequence into a key or mouse input. Returns `None` for
/// anything that the dashboard has no use for.
pub(super) fn decode(bytes: &[u8]) -> Option<Input> {
    match bytes {
        // Mouse reports have three encodings: X10's raw bytes, SGR's numbers and rxvt's numbers.
        [ESC, b'[', b'M', button, column, row] => {
            let [button, column, row] =
                [button, column, row].map(|byte| u32::from(*byte).checked_sub(MOUSE_OFFSET));
            mouse(&[button?, column?, row?])
        }
        [ESC, b'[', b'<', report @ .., b'M'] => mouse(&numbers(report)?),
        [ESC, b'[', report @ .., b'M'] => {
            let [button, column, row] = numbers(report)?[..] else { return None };
            mouse(&[button.checked_sub(MOUSE_OFFSET)?, column, row])
        }

        [ESC, b'[', b'[', letter @ b'A'..=b'E'] => Some(press(KeyCode::F(letter - b'A' + 1), 0)),
        [ESC, b'O', b'c'] => Some(press(KeyCode::Right, CONTROL)),
        [ESC, b'O', b'd'] => Some(press(KeyCode::Left, CONTROL)),
        // A report of the cursor's position is ignored, although it looks like F3.
        [ESC, b'[', .., b'R'] => None,
        [ESC, b'[' | b'O', parameters @ .., last] => special_key(&numbers(parameters)?, *last),

        [ESC, rest @ ..] if !rest.is_empty() => match decode(rest)? {
            Input::Key(key) => Some(Input::Alt(key)),
            _ => None,
        },
        _ => character(str::from_utf8(bytes).ok()?.parse().ok()?, 0),
    }
}

/// Parses the parameters of an escape sequence, such as `1;5`. An omitted one is 1, and the details
/// after a colon are ignored.
fn numbers(parameters: &[u8]) -> Option<Vec<u32>> {
    let mut numbers = Vec::new();
    for parameter in str::from_utf8(parameters).ok()?.split(';') {
        let digits = parameter.split(':').next()?;
        numbers.push(if digits.is_empty() { 1 } else { digits.parse().ok()? });
    }
    Some(numbers)
}

fn mouse(report: &[u32]) -> Option<Input> {
    let &[button, column, row] = report else { return None };
    // Positions begin at 1. A 0, which screen sends beyond column 223, is ignored.
    let column = u16::try_from(column).ok()?.checked_sub(1)?;
    let row = u16::try_from(row).ok()?.checked_sub(1)?;

    match button & !MOUSE_MODIFIERS {
        0 => Some(Input::Click { column, row }),
        2 => Some(Input::RightClick { column, row }),
        64 => Some(Input::Wheel { column, row, up: true }),
        65 => Some(Input::Wheel { column, row, up: false }),
        _ => None,
    }
}

fn special_key(parameters: &[u32], last: u8) -> Option<Input> {
    let number = *parameters.first()?;
    let modifiers = parameters.get(1).map_or(0, |sum| sum.saturating_sub(1));

    let code = match last {
        b'A' => KeyCode::Up,
        b'B' => KeyCode::Down,
        b'C' => KeyCode::Right,
        b'D' => KeyCode::Left,
        b'F' => KeyCode::End,
        b'H' => KeyCode::Home,
        b'Z' => KeyCode::BackTab,
        b'P'..=b'S' => KeyCode::F(last - b'P' + 1),
        b'~' => numbered_key(number)?,
        b'^' => return Some(press(numbered_key(number)?, CONTROL)),
        b'u' if FUNCTIONAL_KEYS.contains(&number) || modifiers & DESKTOP_MODIFIERS != 0 => {
            return None;
        }
        b'u' => return character(char::from_u32(number)?, modifiers),
        _ => return None,
    };
    Some(press(code, modifiers))
}

fn numbered_key(number: u32) -> Option<KeyCode> {
    Some(match u8::try_from(number).ok()? {
        1 | 7 => KeyCode::Home,
        2 => KeyCode::Insert,
        3 => KeyCode::Delete,
        4 | 8 => KeyCode::End,
        5 => KeyCode::PageUp,
        6 => KeyCode::PageDown,
        number @ 11..=15 => KeyCode::F(number - 10),
        number @ 17..=21 => KeyCode::F(number - 11),
        number @ 23..=24 => KeyCode::F(number - 12),
        _ => return None,
    })
}

fn character(character: char, modifiers: u32) -> Option<Input> {
    let code = match character {
        '\r' => KeyCode::Enter,
        '\t' if modifiers & SHIFT != 0 => KeyCode::BackTab,
        '\t' => KeyCode::Tab,
        '\x1b' => KeyCode::Esc,
        '\x7f' => KeyCode::Backspace,
        '\0'..' ' => {
            return Some(press(
                KeyCode::Char(typed_with_control(character as u8)?),
                modifiers | CONTROL,
            ));
        }
        _ => KeyCode::Char(character),
    };
    Some(press(code, modifiers))
}

fn typed_with_control(code: u8) -> Option<char> {
    match code {
        0 => Some(' '),
        1..=26 => Some(char::from(b'a' + code - 1)),
        28..=31 => Some(char::from(b'4' + code - 28)),
        _ => None,
    }
}

fn press(code: KeyCode, modifiers: u32) -> Input {
    let key = Key { code, control: modifiers & CONTROL != 0 };
    if modifiers & (ALT | META) == 0 { Input::Key(key) } else { Input::Alt(key) }
}
