//! Hands crossterm the input of a Unix terminal, one whole sequence at a time.
//!
//! Crossterm knows what the sequences mean, but it can't be left to read them. It blocks after bytes that yield no event, merges two
//! presses of Esc, and swallows keys for as long as it thinks that a sequence hasn't ended. Its parser reads only from standard
//! input, so a nonblocking socket with the sequence takes that place for a moment.

use super::sequences::{Piece, Splitter};
use ratatui::crossterm::event::{self, Event};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionread};
use rustix::stdio::dup2_stdin;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

/// Bytes read before the next frame, so that a held key or a paste doesn't block drawing.
const READ_BYTES: usize = 1_024;
/// With a timeout of zero, crossterm doesn't read at all.
const DECODE_TIMEOUT: Duration = Duration::from_micros(200);

pub(super) struct Events {
    terminal: OwnedFd,
    splitter: Splitter,
    last_read: Instant,
    /// The two ends of the socket.
    sender: UnixStream,
    receiver: UnixStream,
}

impl Events {
    pub(super) fn open() -> io::Result<Self> {
        // Crossterm chooses its source on first use, and takes standard input only if that is a terminal.
        event::poll(Duration::ZERO)?;

        let terminal = io::stdin().as_fd().try_clone_to_owned()?;
        let (sender, receiver) = UnixStream::pair()?;
        receiver.set_nonblocking(true)?;
        Ok(Self { terminal, splitter: Splitter::default(), last_read: Instant::now(), sender, receiver })
    }

    /// Returns the events that arrive within `wait`, as soon as there is any input.
    pub(super) fn read(&mut self, wait: Duration) -> io::Result<Vec<Event>> {
        let patience = self.splitter.timeout().map(|timeout| timeout.saturating_sub(self.last_read.elapsed()));
        match self.read_bytes(patience.map_or(wait, |patience| patience.min(wait))) {
            Ok(0) if patience.is_some_and(|patience| patience <= wait) => self.splitter.give_up(),
            Ok(_) | Err(Errno::INTR | Errno::AGAIN) => {}
            Err(error) => return Err(error.into()),
        }

        let mut events = Vec::new();
        for piece in self.splitter.take() {
            match piece {
                Piece::Paste(text) => events.push(Event::Paste(text)),
                Piece::Bytes(bytes) if is_decodable(&bytes) => events.extend(self.decode(&bytes)?),
                Piece::Bytes(_) => {}
            }
        }
        Ok(events)
    }

    /// Feeds the splitter, and returns the number of bytes.
    fn read_bytes(&mut self, wait: Duration) -> Result<usize, Errno> {
        let timeout = Timespec::try_from(wait).map_err(|_| Errno::INVAL)?;
        if poll(&mut [PollFd::new(&self.terminal, PollFlags::IN)], Some(&timeout))? == 0 {
            return Ok(0);
        }

        let mut bytes = [0; READ_BYTES];
        let count = rustix::io::read(&self.terminal, &mut bytes)?;
        self.splitter.feed(&bytes[..count]);
        self.last_read = Instant::now();
        Ok(count)
    }

    fn decode(&mut self, bytes: &[u8]) -> io::Result<Option<Event>> {
        self.sender.write_all(bytes)?;
        dup2_stdin(&self.receiver)?;
        let event = self.await_event();
        dup2_stdin(&self.terminal)?;
        event
    }

    /// Returns `None` for a sequence that crossterm doesn't know.
    fn await_event(&self) -> io::Result<Option<Event>> {
        // On a busy machine, the timeout can pass before crossterm has read anything.
        while ioctl_fionread(&self.receiver)? > 0 {
            if event::poll(DECODE_TIMEOUT)? {
                return event::read().map(Some);
            }
        }
        Ok(None)
    }
}

/// Whether bytes have the form of a key or a mouse report. With others, crossterm would disagree about where they end. It also
/// subtracts 1 from every position, and panics if that is 0, as in screen beyond column 223.
fn is_decodable(bytes: &[u8]) -> bool {
    let Some(sequence) = bytes.strip_prefix(b"\x1b") else { return str::from_utf8(bytes).is_ok() };
    match sequence {
        [b'[', b'M', _, column, row] => *column > b' ' && *row > b' ',
        [b'[', b'<', report @ .., b'M' | b'm'] => has_valid_position(report),
        [b'[', report @ .., b'M'] => report.first().is_some_and(u8::is_ascii_digit) && has_valid_position(report),
        // The position of the cursor.
        [b'[', .., b'R'] => false,
        [b'[', b'0'..=b'9', .., b'@'..=b'~'] => true,
        [] | [b']'] | [b'[' | b'O', _] | [b'[', b'[', _] => true,
        _ => false,
    }
}

/// For a mouse report such as `0;12;5`: the button, the column and the row.
fn has_valid_position(report: &[u8]) -> bool {
    let report = String::from_utf8_lossy(report);
    report.split(';').skip(1).take(2).all(|number| number.parse::<u16>().is_ok_and(|number| number > 0))
}
