//! Waits for the reader of a pipe that a parent such as Node.js has made nonblocking. Changing the mode back would affect the parent.

use std::io::{self, ErrorKind, Write};
use std::thread;
use std::time::Duration;

/// With the usual 64 KiB in a pipe, this still allows for 30 MB/s.
const RETRY: Duration = Duration::from_millis(2);

pub(crate) struct Blocking<W>(pub W);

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
