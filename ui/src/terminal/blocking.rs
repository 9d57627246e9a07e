//! Waits for a pipe or a terminal that another process, such as Node.js, has made nonblocking.
//! Changing the mode back would affect that process too.

use std::io::{self, BufRead, ErrorKind, Read, Write};
use std::thread;
use std::time::Duration;

/// The pause before retrying an operation that would block. With the usual 64 KiB in a pipe, this
/// still allows for 30 MB/s.
const RETRY: Duration = Duration::from_millis(2);

/// A reader or writer that waits, where the one inside would fail with [`ErrorKind::WouldBlock`].
pub struct Blocking<T>(pub T);

impl<R: Read> Read for Blocking<R> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        until_ready(|| self.0.read(bytes))
    }
}

impl<R: BufRead> BufRead for Blocking<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        // The end of the input is returned without reading again, because a terminal reports it
        // only once.
        let has_ended = until_ready(|| self.0.fill_buf().map(<[u8]>::is_empty))?;
        if has_ended { Ok(&[]) } else { self.0.fill_buf() }
    }

    fn consume(&mut self, count: usize) {
        self.0.consume(count);
    }
}

impl<W: Write> Write for Blocking<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        until_ready(|| self.0.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        until_ready(|| self.0.flush())
    }
}

fn until_ready<T>(mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match attempt() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => thread::sleep(RETRY),
            result => return result,
        }
    }
}
