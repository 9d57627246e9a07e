//! The input of a Unix terminal, which is a stream of bytes.
//!
//! The dashboard decodes keys itself, because crossterm blocks after a sequence that it doesn't
//! know, and loses the keys after one that never ends. A reading thread would cure only the first
//! fault, and crossterm's parser is private.

use super::event::TerminalEvent;
use super::sequences::{PAUSE, Splitter};
use filedescriptor::{POLLIN, pollfd};
use rustix::io::Errno;
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd as _;
use std::time::{Duration, Instant};

/// The most bytes that are read before the next frame, so that a held key or a paste doesn't block
/// drawing.
const READ_BYTES: usize = 1_024;
/// The minimum time to wait for input. `poll` would round a shorter wait down to none, and the
/// dashboard would spin.
const SHORTEST_WAIT: Duration = Duration::from_millis(1);

pub(super) struct Events {
    splitter: Splitter,
    last_read: Instant,
}

impl Events {
    pub(super) fn new() -> Self {
        Self { splitter: Splitter::default(), last_read: Instant::now() }
    }

    /// Returns the events that arrive within `wait`, as soon as there is any input.
    pub(super) fn read(&mut self, wait: Duration) -> io::Result<Vec<TerminalEvent>> {
        match self.feed_splitter(wait) {
            Err(error)
                if !matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock) =>
            {
                Err(error)
            }
            _ => Ok(self.splitter.take()),
        }
    }

    fn feed_splitter(&mut self, wait: Duration) -> io::Result<()> {
        let silence = self.last_read.elapsed();
        let until_pause = PAUSE.checked_sub(silence).unwrap_or(wait);
        let wait = wait.min(until_pause).max(SHORTEST_WAIT);
        if !has_input(wait)? {
            // The silence is computed rather than measured, because a busy machine can wake this
            // thread much later, after further bytes have arrived.
            self.splitter.note_silence(silence + wait);
            return Ok(());
        }

        let mut bytes = [0; READ_BYTES];
        let count = match rustix::io::read(io::stdin(), &mut bytes) {
            Ok(0) | Err(Errno::IO) => return Err(crate::terminal::closed()),
            result => result?,
        };
        self.splitter.feed(&bytes[..count]);
        self.last_read = Instant::now();
        Ok(())
    }
}

fn has_input(wait: Duration) -> io::Result<bool> {
    let mut watched = [pollfd { fd: io::stdin().as_raw_fd(), events: POLLIN, revents: 0 }];
    match filedescriptor::poll(&mut watched, Some(wait)) {
        Ok(ready) => Ok(ready > 0),
        Err(filedescriptor::Error::Poll(error) | filedescriptor::Error::Io(error)) => Err(error),
        Err(error) => Err(io::Error::other(error)),
    }
}
