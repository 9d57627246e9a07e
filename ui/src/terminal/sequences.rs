//! Escape sequences that arrive in two parts, as over a slow connection, and late answers of the terminal.
//!
//! Crossterm takes an escape byte without a successor for the Esc key, and the rest of the sequence for typed characters. The `M`
//! or the `A` at its end would then act as a key.

use ratatui::crossterm::event::{Event, KeyCode, KeyModifiers};
use std::io;
use std::time::Duration;

/// How long Esc waits for the rest of a sequence.
pub(crate) const REST_TIMEOUT: Duration = Duration::from_millis(100);

/// Returns the events that begin with `first`. After Esc it calls `next`, which returns `None` if no event follows in time.
pub(crate) fn complete(first: Event, next: &mut impl FnMut() -> io::Result<Option<Event>>) -> io::Result<Vec<Event>> {
    if has_modifier(&first, KeyModifiers::ALT, ']') {
        return skip_answer(next);
    }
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

fn has_modifier(event: &Event, modifier: KeyModifiers, character: char) -> bool {
    event.as_key_event().is_some_and(|key| key.code == KeyCode::Char(character) && key.modifiers.contains(modifier))
}

/// Reads the rest of an answer about a color, such as `11;rgb:1111/1111/1b1b`, whose letters would act as keys. Returns the next
/// event instead if it is no such answer.
fn skip_answer(next: &mut impl FnMut() -> io::Result<Option<Event>>) -> io::Result<Vec<Event>> {
    match next()? {
        Some(event) if code(&event) == Some(KeyCode::Char('1')) => {}
        other => return Ok(Vec::from_iter(other)),
    }
    // It ends with a bell or with an escape and a backslash.
    let is_end = |event: &Event| has_modifier(event, KeyModifiers::CONTROL, 'g') || code(event) == Some(KeyCode::Char('\\'));
    while next()?.is_some_and(|event| !is_end(&event)) {}
    Ok(Vec::new())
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
    use ratatui::crossterm::event::KeyEvent;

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
    fn late_answer_about_a_color_triggers_no_key() {
        let key = |character, modifiers| Event::Key(KeyEvent::new(Char(character), modifiers));
        for end in [key('g', KeyModifiers::CONTROL), key('\\', KeyModifiers::ALT)] {
            let answer = "11;rgb:1111/1111/1b1b".chars().map(|character| key(character, KeyModifiers::NONE));
            let mut events = answer.chain([end, key('q', KeyModifiers::NONE)]);
            assert_eq!(complete(key(']', KeyModifiers::ALT), &mut || Ok(events.next())).unwrap(), []);
            assert_eq!(events.next().as_ref().and_then(code), Some(Char('q')));
        }
    }

    #[test]
    fn escape_key_is_kept() {
        assert_eq!(keys("\x1b"), [Esc]);
        assert_eq!(keys("\x1b3["), [Esc, Char('3'), Char('[')]);
        assert_eq!(keys("\x1b\x1b[A"), [Esc, Up]);
    }
}
