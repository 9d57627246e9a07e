//! The input of a Windows console, which reports whole events.

use super::event::TerminalEvent;
use crate::keys::{Input, Key, KeyCode};
use ratatui::crossterm::event::{
    self, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use std::io;
use std::time::Duration;

/// The most console events that are handled before the next frame, so that a held key or a paste
/// doesn't block drawing.
const MAX_EVENTS: usize = 256;
/// How long to wait for a further console event after one has arrived.
const NEXT_EVENT: Duration = Duration::from_millis(1);

pub(super) struct Events;

impl Events {
    pub(super) fn new() -> Self {
        Self
    }

    /// Returns the events that arrive within `wait`, as soon as there is any input.
    pub(super) fn read(&mut self, mut wait: Duration) -> io::Result<Vec<TerminalEvent>> {
        let mut events = Vec::new();
        while events.len() < MAX_EVENTS && event::poll(wait)? {
            events.push(event::read()?);
            wait = NEXT_EVENT;
        }
        Ok(events.into_iter().filter_map(translate).collect())
    }
}

/// Translates an event of the console, if the dashboard uses it.
fn translate(event: event::Event) -> Option<TerminalEvent> {
    let input = match event {
        event::Event::Key(key) if key.kind == KeyEventKind::Release => return None,
        event::Event::Key(key) if key.code.is_char(']') && key.modifiers == KeyModifiers::ALT => {
            return Some(TerminalEvent::Answer);
        }
        event::Event::Key(key) => input_of_key(key)?,
        event::Event::Mouse(MouseEvent { kind, column, row, .. }) => match kind {
            MouseEventKind::Down(MouseButton::Left) => Input::Click { column, row },
            MouseEventKind::Down(MouseButton::Right) => Input::RightClick { column, row },
            MouseEventKind::ScrollUp => Input::Wheel { column, row, up: true },
            MouseEventKind::ScrollDown => Input::Wheel { column, row, up: false },
            _ => return None,
        },
        event::Event::Paste(text) => Input::Paste(text),
        _ => return None,
    };
    Some(TerminalEvent::Input(input))
}

fn input_of_key(event: KeyEvent) -> Option<Input> {
    let key = Key {
        code: key_code(event.code)?,
        control: event.modifiers.contains(KeyModifiers::CONTROL),
    };
    if !event.modifiers.contains(KeyModifiers::ALT) {
        return Some(Input::Key(key));
    }

    // Windows reports AltGr as Ctrl and Alt, with the character that it has produced. A shortcut
    // has a plain letter or digit.
    let is_symbol = match key.code {
        KeyCode::Char(character) => !character.is_ascii_alphanumeric() && character != ' ',
        _ => false,
    };
    Some(if key.control && is_symbol {
        Input::Key(Key { control: false, ..key })
    } else {
        Input::Alt(key)
    })
}

fn key_code(code: event::KeyCode) -> Option<KeyCode> {
    Some(match code {
        event::KeyCode::Char(character) => KeyCode::Char(character),
        event::KeyCode::Up => KeyCode::Up,
        event::KeyCode::Down => KeyCode::Down,
        event::KeyCode::Left => KeyCode::Left,
        event::KeyCode::Right => KeyCode::Right,
        event::KeyCode::Enter => KeyCode::Enter,
        event::KeyCode::Esc => KeyCode::Esc,
        event::KeyCode::Tab => KeyCode::Tab,
        event::KeyCode::BackTab => KeyCode::BackTab,
        event::KeyCode::Backspace => KeyCode::Backspace,
        event::KeyCode::Delete => KeyCode::Delete,
        event::KeyCode::Insert => KeyCode::Insert,
        event::KeyCode::Home => KeyCode::Home,
        event::KeyCode::End => KeyCode::End,
        event::KeyCode::PageUp => KeyCode::PageUp,
        event::KeyCode::PageDown => KeyCode::PageDown,
        event::KeyCode::F(number) => KeyCode::F(number),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pressed(character: char, modifiers: KeyModifiers) -> Input {
        input_of_key(KeyEvent::new(event::KeyCode::Char(character), modifiers)).unwrap()
    }

    fn key(name: &str) -> Key {
        name.parse().unwrap()
    }

    #[test]
    fn only_releases_are_ignored() {
        for kind in [KeyEventKind::Press, KeyEventKind::Repeat, KeyEventKind::Release] {
            let key = KeyEvent::new_with_kind(event::KeyCode::Char('q'), KeyModifiers::NONE, kind);
            assert_eq!(translate(event::Event::Key(key)).is_none(), kind == KeyEventKind::Release);
        }
    }

    #[test]
    fn modifiers_are_kept() {
        assert_eq!(pressed('q', KeyModifiers::NONE), Input::Key(key("q")));
        assert_eq!(pressed('q', KeyModifiers::CONTROL), Input::Key(key("Ctrl-Q")));
        assert_eq!(pressed('q', KeyModifiers::ALT), Input::Alt(key("q")));
    }

    #[test]
    fn character_typed_with_altgr_is_no_shortcut() {
        let altgr = KeyModifiers::CONTROL | KeyModifiers::ALT;
        for character in "[]{}|$@€ą".chars() {
            assert_eq!(pressed(character, altgr), Input::Key(key(&character.to_string())));
        }
        assert_eq!(pressed('q', altgr), Input::Alt(key("Ctrl-Q")));
    }
}
