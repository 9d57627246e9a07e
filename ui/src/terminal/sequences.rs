//! Escape sequences that arrive in two parts, as over a slow connection.
//!
//! Crossterm takes an escape byte without a successor for the Esc key, and the rest of the sequence for typed characters. The `M`
//! or the `A` at its end would then act as a key.

use ratatui::crossterm::event::{Event, KeyCode};
use std::io;
use std::time::Duration;

/// How long Esc waits for the rest of a sequence.
pub(crate) const REST_TIMEOUT: Duration = Duration::from_millis(100);

/// Returns the events that begin with `first`. After Esc it calls `next`, which returns `None` if no event follows in time.
pub(crate) fn complete(first: Event, next: &mut impl FnMut() -> io::Result<Option<Event>>) -> io::Result<Vec<Event>> {
    let mut events = vec![first];
    while events.last().and_then(code) == Some(KeyCode::Esc) {
        let Some(event) = next()? else { break };
        if matches!(code(&event), Some(KeyCode::Char('[' | 'O'))) {
            events.pop();
            events.extend(read_rest(next)?);
            break;
        }
        events.push(event);
    }
    Ok(events)
}

fn code(event: &Event) -> Option<KeyCode> {
    event.as_key_event().map(|key| key.code)
}

/// Reads up to the end of a sequence, and returns its key if that moves the selection. The mouse and other keys are dropped.
fn read_rest(next: &mut impl FnMut() -> io::Result<Option<Event>>) -> io::Result<Option<Event>> {
    let mut rest = String::new();
    while !rest.ends_with(|last| ('@'..='~').contains(&last)) {
        let event = next()?;
        match event.as_ref().and_then(code) {
            Some(KeyCode::Char(character)) => rest.push(character),
            _ => return Ok(event),
        }
    }
    let code = match rest.as_str() {
        "A" => KeyCode::Up,
        "B" => KeyCode::Down,
        "C" => KeyCode::Right,
        "D" => KeyCode::Left,
        "H" | "1~" => KeyCode::Home,
        "F" | "4~" => KeyCode::End,
        "5~" => KeyCode::PageUp,
        "6~" => KeyCode::PageDown,
        "Z" => KeyCode::BackTab,
        _ => return Ok(None),
    };
    Ok(Some(Event::Key(code.into())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use KeyCode::{Char, Esc, PageDown, Up};

    /// The keys of a text whose bytes crossterm has reported one by one.
    fn keys(text: &str) -> Vec<KeyCode> {
        let mut events = text.chars().map(|byte| Event::Key(if byte == '\x1b' { Esc } else { Char(byte) }.into()));
        let mut keys = Vec::new();
        while let Some(first) = events.next() {
            keys.extend(complete(first, &mut || Ok(events.next())).unwrap().iter().filter_map(code));
        }
        keys
    }

    #[test]
    fn rest_of_a_sequence_triggers_no_key() {
        assert_eq!(keys("\x1b[<35;10;5Mq"), [Char('q')]);
        assert_eq!(keys("\x1bOP"), []);
        assert_eq!(keys("\x1b[<3"), []);
    }

    #[test]
    fn split_key_still_moves_the_selection() {
        assert_eq!(keys("\x1b[A\x1bOA\x1b[6~"), [Up, Up, PageDown]);
    }

    #[test]
    fn escape_key_is_kept() {
        assert_eq!(keys("\x1b"), [Esc]);
        assert_eq!(keys("\x1b3["), [Esc, Char('3'), Char('[')]);
        assert_eq!(keys("\x1b\x1b[A"), [Esc, Up]);
    }
}
