//! Turns what the terminal sends into the dashboard's [`Input`]s, and never waits for longer than it's asked to.

#[cfg(not(unix))]
mod console;
#[cfg(unix)]
mod sequences;
#[cfg(unix)]
mod unix;

use super::background::{self, Answers};
use crate::keys::{Gesture, Input, Key, KeyCode};
use crate::style::contrast::Rgb;
#[cfg(not(unix))]
use console::Events;
use ratatui::crossterm::event::{self, Event, KeyEventKind, KeyModifiers, MouseButton, MouseEventKind};
use std::io;
use std::time::{Duration, Instant};
#[cfg(unix)]
use unix::Events;

pub(super) struct Keyboard {
    events: Events,
    answers: Answers,
}

impl Keyboard {
    pub(super) fn open() -> io::Result<Self> {
        Ok(Self { events: Events::open()?, answers: Answers::default() })
    }

    /// Returns the inputs that arrive within `wait`. It can return earlier without any.
    pub(super) fn read(&mut self, wait: Duration) -> io::Result<Vec<Gesture>> {
        let mut inputs = Vec::new();
        for event in self.events.read(wait)? {
            let Some(mut event) = self.answers.filter(event, Instant::now()) else { continue };

            // tmux turns Esc and a quick arrow into one sequence for Alt and that arrow. No key is bound with Alt.
            if cfg!(unix)
                && let Event::Key(key) = &mut event
                && key.modifiers.contains(KeyModifiers::ALT)
            {
                key.modifiers.remove(KeyModifiers::ALT);
                inputs.push(Input::Key(Key { code: KeyCode::Esc, control: false }).into());
            }
            inputs.extend(gesture_of(event));
        }
        Ok(inputs)
    }

    /// Gives the terminal a moment to tell its background, so that the first frame has the right colors. Returns the keys typed meanwhile.
    pub(super) fn await_background(&mut self) -> io::Result<Vec<Gesture>> {
        let asked = Instant::now();
        self.answers.expect(asked);

        let mut inputs = Vec::new();
        while self.answers.background.is_none()
            && let Some(wait) = background::WAIT.checked_sub(asked.elapsed())
        {
            inputs.extend(self.read(wait)?);
        }
        Ok(inputs)
    }

    /// The background, if the terminal has told it since the last call.
    pub(super) fn take_background(&mut self) -> Option<Rgb> {
        self.answers.background.take()
    }
}

/// Translates an event of the terminal, if the dashboard uses it.
fn gesture_of(event: Event) -> Option<Gesture> {
    if let Event::Mouse(event::MouseEvent { kind: MouseEventKind::Down(MouseButton::Right), column, row, .. }) = event {
        return Some(Gesture::RightClick { column, row });
    }
    input_of(event).map(Gesture::Input)
}

fn input_of(event: Event) -> Option<Input> {
    match event {
        // Some terminals report releases too.
        Event::Key(key) if key.kind == KeyEventKind::Release => None,
        // Windows reports AltGr as Ctrl and Alt, with the character that it has produced. A shortcut has a plain letter or digit.
        Event::Key(event::KeyEvent { code: event::KeyCode::Char(character), modifiers, .. })
            if modifiers.contains(KeyModifiers::CONTROL | KeyModifiers::ALT)
                && !character.is_ascii_alphanumeric()
                && character != ' ' =>
        {
            Some(Input::Key(Key { code: KeyCode::Char(character), control: false }))
        }
        // Windows uses Alt for its own shortcuts.
        Event::Key(key) if !key.modifiers.contains(KeyModifiers::ALT) => {
            Some(Input::Key(Key { code: key_code(key.code)?, control: key.modifiers.contains(KeyModifiers::CONTROL) }))
        }
        Event::Mouse(event::MouseEvent { kind, column, row, .. }) => match kind {
            MouseEventKind::Down(MouseButton::Left) => Some(Input::Click { column, row }),
            MouseEventKind::ScrollUp => Some(Input::Wheel { column, row, up: true }),
            MouseEventKind::ScrollDown => Some(Input::Wheel { column, row, up: false }),
            _ => None,
        },
        Event::Paste(text) => Some(Input::Paste(text)),
        _ => None,
    }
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
    use ratatui::crossterm::event::KeyEvent;

    #[test]
    fn releases_and_shortcuts_of_the_terminal_are_ignored() {
        let key = |modifiers, kind| input_of(Event::Key(KeyEvent::new_with_kind(event::KeyCode::Char('q'), modifiers, kind)));
        let quit = |control| Some(Input::Key(Key { code: KeyCode::Char('q'), control }));
        assert_eq!(key(KeyModifiers::NONE, KeyEventKind::Press), quit(false));
        assert_eq!(key(KeyModifiers::CONTROL, KeyEventKind::Repeat), quit(true));
        assert_eq!(key(KeyModifiers::NONE, KeyEventKind::Release), None);
        assert_eq!(key(KeyModifiers::ALT, KeyEventKind::Press), None);
    }

    #[test]
    fn character_typed_with_altgr_is_no_shortcut() {
        let key = |character| {
            input_of(Event::Key(KeyEvent::new(event::KeyCode::Char(character), KeyModifiers::CONTROL | KeyModifiers::ALT)))
        };
        for character in "[]{}|$@€ą".chars() {
            assert_eq!(key(character), Some(Input::Key(Key { code: KeyCode::Char(character), control: false })));
        }
        assert_eq!(key('q'), None);
    }
}
