//! Standard output and standard error as [`Stream`]s.

use super::stream::Stream;
use rumormill_scenario::values::format::plural;
use rumormill_ui::terminal::Blocking;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Bytes of lines that are handed to the stream's thread at a time.
const BATCH_BYTES: usize = 64 << 10;

/// The stream that writes standard output on its own thread, or `None` if the system has no thread
/// to spare. Output is then written directly, so that the user at least gets an error message.
static STDOUT: LazyLock<Option<Stream>> =
    LazyLock::new(|| Stream::start(Box::new(|| Ok(Box::new(io::stdout())))).ok());
static STDERR: LazyLock<Option<Stream>> =
    LazyLock::new(|| Stream::start(Box::new(|| Ok(Box::new(io::stderr())))).ok());

/// The number of lines that were dropped because [`STDOUT`] was congested.
static DROPPED_LINES: AtomicU64 = AtomicU64::new(0);

/// What a run does if the reader of its lines falls behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Backpressure {
    /// Wait for the reader, so that a simulation or a replay slows down.
    Wait,
    /// Don't wait for the reader, because nodes on sockets can't slow down. Their lines are dropped
    /// while [`is_stdout_congested`] returns true.
    Drop,
}

/// A writer that buffers lines for standard output, until it's flushed or has a whole batch.
pub(crate) struct Printer {
    batch: Vec<u8>,
    backpressure: Backpressure,
}

impl Printer {
    pub(crate) const fn new(backpressure: Backpressure) -> Self {
        Self { batch: Vec::new(), backpressure }
    }
}

impl Write for Printer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.batch.extend_from_slice(bytes);
        if self.batch.len() >= BATCH_BYTES && bytes.ends_with(b"\n") {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let written = to_stdout(&self.batch, self.backpressure);
        self.batch.clear();
        written
    }
}

impl Drop for Printer {
    fn drop(&mut self) {
        super::check_stdout(to_stdout(&self.batch, Backpressure::Wait));
    }
}

pub(super) fn to_stdout(bytes: &[u8], backpressure: Backpressure) -> io::Result<()> {
    let Some(stream) = &*STDOUT else { return Blocking(io::stdout()).write_all(bytes) };
    stream.push(bytes);
    if backpressure == Backpressure::Wait {
        stream.wait();
    }
    stream.check()
}

/// Writes to standard error. Errors are ignored, since there is no place left to report them.
pub(super) fn to_stderr(text: &str) {
    let Some(stream) = &*STDERR else {
        return drop(Blocking(io::stderr()).write_all(text.as_bytes()));
    };
    stream.push(text.as_bytes());
    stream.wait();
}

pub(crate) fn is_stdout_congested() -> bool {
    STDOUT.as_ref().is_some_and(Stream::is_congested)
}

/// Discards all later output to the terminal. Call it if the terminal takes no output, because a
/// write would never return.
pub(crate) fn abandon_terminal() {
    for (stream, is_terminal) in
        [(&*STDOUT, io::stdout().is_terminal()), (&*STDERR, io::stderr().is_terminal())]
    {
        if is_terminal && let Some(stream) = stream {
            stream.abandon();
        }
    }
}

pub(crate) fn count_dropped_lines(lines: u64) {
    DROPPED_LINES.fetch_add(lines, Ordering::Relaxed);
}

/// Prints a warning with the number of lines that the reader of standard output missed, if there
/// are any. Call it after the last line.
pub(crate) fn warn_of_dropped_lines() {
    let abandoned = STDOUT.as_ref().and_then(Stream::abandoned_lines).unwrap_or(0);
    let dropped = DROPPED_LINES.load(Ordering::Relaxed) + abandoned;
    if dropped > 0 {
        let lines = plural(dropped, "line", "lines");
        to_stderr(&format!(
            "warning: the output is incomplete: dropped {lines} because the reader didn't keep \
             up\n"
        ));
    }
}
