//! The input of a Windows console, which reports whole events.

use ratatui::crossterm::event::{self, Event};
use std::io;
use std::time::Duration;

/// Events handled before the next frame, so that a held key or a paste doesn't block drawing.
const MAX_EVENTS: usize = 256;
/// Time to wait for further events.
const NEXT_EVENT: Duration = Duration::from_millis(1);

pub(super) struct Events;

impl Events {
    pub(super) fn open() -> io::Result<Self> {
        Ok(Self)
    }

    /// Returns the events that arrive within `wait`, as soon as there is any input.
    pub(super) fn read(&mut self, mut wait: Duration) -> io::Result<Vec<Event>> {
        let mut events = Vec::new();
        while events.len() < MAX_EVENTS && event::poll(wait)? {
            events.push(event::read()?);
            wait = NEXT_EVENT;
        }
        Ok(events)
    }
}
