//! Turns what the terminal sends into [`Input`]s, and never waits for longer than it's asked to.

#[cfg(any(not(unix), test))]
#[cfg_attr(unix, expect(dead_code, reason = "only its tests run here"))]
mod console;
#[cfg(unix)]
mod decode;
pub(crate) mod event;
#[cfg(unix)]
pub(crate) mod sequences;
#[cfg(unix)]
mod syntax;
#[cfg(unix)]
mod unix;

use super::background::{self, AnswerFilter};
use crate::app::App;
use crate::keys::{Input, Key, KeyCode};
use crate::style::contrast::Rgb;
#[cfg(not(unix))]
use console::Events;
use std::io;
use std::time::{Duration, Instant};
#[cfg(unix)]
use unix::Events;

pub(super) struct Keyboard {
    events: Events,
    answers: AnswerFilter,
}

impl Keyboard {
    pub(super) fn new() -> Self {
        Self { events: Events::new(), answers: AnswerFilter::default() }
    }

    /// Returns the inputs that arrive within `wait`. It can return earlier without any.
    pub(super) fn read(&mut self, wait: Duration) -> io::Result<Vec<Input>> {
        let mut inputs = Vec::new();
        for event in self.events.read(wait)? {
            inputs.extend(self.answers.filter(event, Instant::now()));
        }
        Ok(inputs)
    }

    /// Waits briefly for the terminal to report its background color, so that the first frame has
    /// the right colors. Returns the keys typed meanwhile.
    pub(super) fn await_background(&mut self) -> io::Result<Vec<Input>> {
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

    /// Returns the background color, if the terminal has reported it since the last call.
    pub(super) fn take_background(&mut self) -> Option<Rgb> {
        self.answers.background.take()
    }
}

/// Splits an Alt+key input into Esc followed by the key, unless the app currently uses that Alt
/// combination. Other input passes through unchanged.
///
/// In tmux and screen, Esc followed quickly by a key is indistinguishable from Alt+key, which only
/// text fields use.
pub(crate) fn meaning_of(input: Input, app: &App) -> Vec<Input> {
    match input {
        Input::Alt(key) if cfg!(unix) && !app.takes_alt(key) => {
            let escape = Key { code: KeyCode::Esc, control: false };
            vec![Input::Key(escape), Input::Key(key)]
        }
        input => vec![input],
    }
}

#[cfg(all(test, unix))]
mod tests;
