//! An output with a reader at its other end, who may be slow or may never read: a pipe, a terminal
//! or a device.
//!
//! A blocked write can't be canceled, so a thread does the writing, and the others only wait for
//! that thread. They wait for as long as the reader takes, until the user asks the program to end.
//! The reader then gets a grace period, and is abandoned after it.

use rumormill_node::util::lock;
use rumormill_scenario::recording::destination;
use rumormill_ui::terminal::Blocking;
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The total time for which one stream can delay the end of the program.
const GRACE_PERIOD: Duration = Duration::from_secs(1);
/// How often a thread that waits for an output stream checks whether the grace period before the
/// program's exit has begun.
const POLL: Duration = Duration::from_millis(50);
/// The maximum number of bytes in one write. A pipe on Linux takes this many atomically, so an
/// abandoned reader isn't left with half a line.
const CHUNK_BYTES: usize = 4_096;
/// The backlog in bytes above which a stream counts as congested, and lines from nodes that can't
/// wait are dropped. It holds some 40,000 lines.
const MAX_BACKLOG: usize = 4 << 20;

static HAS_GRACE_PERIOD_BEGUN: AtomicBool = AtomicBool::new(false);

/// Starts the grace period of all output streams, after which they stop waiting for their readers.
pub(crate) fn begin_grace_period() {
    HAS_GRACE_PERIOD_BEGUN.store(true, Ordering::Relaxed);
}

type Opener = Box<dyn FnOnce() -> io::Result<Box<dyn Write>> + Send>;

pub(crate) struct Stream(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    filled: Condvar,
    emptied: Condvar,
}

#[derive(Default)]
struct State {
    /// The queue of chunks to write. The first one stays in it while it's being written.
    backlog: VecDeque<Arc<[u8]>>,
    backlog_bytes: usize,
    /// The latest write error that hasn't been returned to a caller yet.
    error: Option<io::Error>,
    grace_used: Duration,
    /// The number of lines that were discarded because the reader was abandoned, or `None` until it
    /// is.
    abandoned_lines: Option<u64>,
    is_dropped: bool,
}

impl Stream {
    /// Opens a pipe or a device as a stream. Opening a named pipe blocks until it has a reader, so
    /// it happens on the writer thread, and the first write returns any error.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let path = path.to_owned();
        Self::start(Box::new(move || Ok(Box::new(destination::open(&path)?))))
    }

    pub(super) fn start(open: Opener) -> io::Result<Self> {
        let shared = Arc::new(Shared::default());
        let writer = Arc::clone(&shared);
        thread::Builder::new()
            .name("output".into())
            .spawn(move || writer.write_backlog(open().map(Blocking)))?;
        Ok(Self(shared))
    }

    /// Queues bytes for the writer thread, without waiting.
    pub(super) fn push(&self, mut bytes: &[u8]) {
        let mut state = lock(&self.0.state);
        if let Some(lines) = &mut state.abandoned_lines {
            *lines += count_lines(bytes);
            return;
        }

        state.backlog_bytes += bytes.len();
        while !bytes.is_empty() {
            let (chunk, rest) = bytes.split_at(chunk_length(bytes));
            state.backlog.push_back(chunk.into());
            bytes = rest;
        }
        self.0.filled.notify_one();
    }

    /// Blocks until the backlog is written, or the reader is abandoned.
    pub(super) fn wait(&self) {
        let mut state = lock(&self.0.state);
        while !state.backlog.is_empty() {
            if state.grace_used >= GRACE_PERIOD {
                return state.abandon();
            }

            let start = Instant::now();
            state =
                self.0.emptied.wait_timeout(state, POLL).unwrap_or_else(PoisonError::into_inner).0;
            if HAS_GRACE_PERIOD_BEGUN.load(Ordering::Relaxed) {
                // Each wait counts for at most `POLL`, since a late wake-up on a busy machine isn't
                // the reader's fault.
                state.grace_used += start.elapsed().min(POLL);
            }
        }
    }

    /// Fails if a write has failed since the last call.
    pub(super) fn check(&self) -> io::Result<()> {
        lock(&self.0.state).error.take().map_or(Ok(()), Err)
    }

    pub(super) fn is_congested(&self) -> bool {
        lock(&self.0.state).backlog_bytes > MAX_BACKLOG
    }

    /// Discards the backlog and all later output.
    pub(super) fn abandon(&self) {
        lock(&self.0.state).abandon();
    }

    /// Returns how many lines the reader didn't get, or `None` unless it was abandoned.
    pub(super) fn abandoned_lines(&self) -> Option<u64> {
        lock(&self.0.state).abandoned_lines
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes);
        self.wait();
        self.check()?;
        match self.abandoned_lines() {
            None => Ok(bytes.len()),
            Some(_) => Err(io::Error::new(
                ErrorKind::TimedOut,
                "you ended the program before the reader had taken everything",
            )),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        lock(&self.0.state).is_dropped = true;
        self.0.filled.notify_one();
    }
}

impl Shared {
    /// Writes queued chunks until the stream is dropped. It continues after an error, because
    /// somebody may free space on a full disk.
    fn write_backlog(&self, mut out: io::Result<impl Write>) {
        while let Some(chunk) = self.next_chunk() {
            let written = match &mut out {
                Ok(out) => out.write_all(&chunk).and_then(|()| out.flush()),
                Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
            };

            let mut state = lock(&self.state);
            if let Err(error) = written {
                state.error = Some(error);
            }
            if state.backlog.pop_front().is_some() {
                state.backlog_bytes -= chunk.len();
            }
            if state.backlog.is_empty() {
                self.emptied.notify_all();
            }
        }
    }

    /// Blocks until there is a chunk; `None` once the stream is dropped.
    fn next_chunk(&self) -> Option<Arc<[u8]>> {
        let is_idle = |state: &mut State| state.backlog.is_empty() && !state.is_dropped;
        let state = self
            .filled
            .wait_while(lock(&self.state), is_idle)
            .unwrap_or_else(PoisonError::into_inner);
        state.backlog.front().cloned()
    }
}

impl State {
    fn abandon(&mut self) {
        let lines = self.abandoned_lines.get_or_insert(0);
        while let Some(chunk) = self.backlog.pop_front() {
            *lines += count_lines(&chunk);
        }
        self.backlog_bytes = 0;
    }
}

/// Returns the length of the next chunk to write, which ends at a line break if possible.
fn chunk_length(bytes: &[u8]) -> usize {
    let Some(most) = bytes.get(..CHUNK_BYTES) else { return bytes.len() };
    most.iter().rposition(|byte| *byte == b'\n').map_or(CHUNK_BYTES, |end| end + 1)
}

fn count_lines(bytes: &[u8]) -> u64 {
    bytes.iter().filter(|byte| **byte == b'\n').count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Sender, channel};

    /// A stream that writes nothing until the sender is dropped.
    fn unread() -> (Stream, Sender<()>) {
        let (sender, receiver) = channel();
        let open: Opener = Box::new(move || {
            let _ = receiver.recv();
            Ok(Box::new(io::sink()))
        });
        (Stream::start(open).unwrap(), sender)
    }

    #[test]
    fn stream_is_congested_while_its_backlog_exceeds_the_limit() {
        let (stream, reader) = unread();
        stream.push(&vec![b'\n'; MAX_BACKLOG]);
        assert!(!stream.is_congested());
        stream.push(b"\n");
        assert!(stream.is_congested());

        drop(reader);
        stream.wait();
        assert!(!stream.is_congested());
    }

    #[test]
    fn lines_of_an_abandoned_reader_are_counted() {
        let (mut stream, _reader) = unread();
        stream.push(b"one\ntwo\n");
        stream.abandon();
        assert_eq!(stream.write(b"three\n").unwrap_err().kind(), ErrorKind::TimedOut);
        assert_eq!(stream.abandoned_lines(), Some(3));
    }

    #[test]
    fn only_a_line_longer_than_a_chunk_is_split() {
        let long = "x".repeat(CHUNK_BYTES);
        assert_eq!(chunk_length(format!("one\n{long}\n").as_bytes()), 4);
        assert_eq!(chunk_length(format!("{long}\n").as_bytes()), CHUNK_BYTES);
    }
}
