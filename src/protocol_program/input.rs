//! The standard input of a protocol's program, which tells afterwards whether the program has read
//! its first line.
//!
//! An interpreter that can't parse its script never does. Only Linux lets the writer of a pipe ask
//! what is left in it, so this process keeps a reading end until the program has answered. While it
//! does, writing to a program that has ended blocks instead of failing, and so the first line,
//! which can be longer than the pipe, is written by another thread.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::thread::{self, JoinHandle};

pub(super) struct Input {
    writer: PipeWriter,
    /// This process's copy of the reading end of the protocol program's input pipe, or `None` once
    /// the program has answered.
    reader: Option<PipeReader>,
    /// The thread that writes the first line to the program.
    first_line: Option<JoinHandle<()>>,
}

impl Input {
    /// Creates the pipe for a program's standard input. Also returns the reading end, for the
    /// program.
    pub(super) fn new() -> io::Result<(Self, PipeReader)> {
        let (reader, writer) = io::pipe()?;
        Ok((Self { writer, reader: Some(reader.try_clone()?), first_line: None }, reader))
    }

    /// Writes a line to the program's standard input. It's no error if the program has ended: its
    /// last output says more about that, and the next read returns it.
    pub(super) fn write(&mut self, line: Vec<u8>) -> io::Result<()> {
        if self.reader.is_some() && self.first_line.is_none() {
            let mut writer = self.writer.try_clone()?;
            let thread = thread::Builder::new().name("first line".to_owned());
            self.first_line = Some(thread.spawn(move || drop(writer.write_all(&line)))?);
            return Ok(());
        }

        self.note_answer();
        let _ = self.writer.write_all(&line);
        Ok(())
    }

    /// Records that the protocol program has answered its first input line.
    pub(super) fn note_answer(&mut self) {
        self.reader = None;
        if let Some(thread) = self.first_line.take() {
            // The thread can't panic.
            let _ = thread.join();
        }
    }

    /// Closes the standard input of a protocol program that has ended. Returns whether the program
    /// left some of its first input line unread.
    pub(super) fn close_unread(self) -> bool {
        drop(self.writer);
        self.reader.is_some_and(|mut reader| reader.read_exact(&mut [0]).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// More than fits into a pipe on any system.
    const LONG: usize = 2 << 20;

    #[test]
    fn first_line_of_any_length_is_known_to_be_unread() {
        for length in [1, LONG] {
            let (mut input, program) = Input::new().unwrap();
            drop(program);
            input.write(vec![0; length]).unwrap();
            assert!(input.close_unread(), "{length}");
        }
    }

    #[test]
    fn first_line_that_was_read_is_not_left() {
        for length in [1, LONG] {
            let (mut input, mut program) = Input::new().unwrap();
            input.write(vec![0; length]).unwrap();
            program.read_exact(&mut vec![0; length]).unwrap();
            drop(program);
            assert!(!input.close_unread(), "{length}");
        }
    }

    #[test]
    fn later_lines_follow_the_first_and_do_not_wait_for_a_program_that_has_ended() {
        let (mut input, mut program) = Input::new().unwrap();
        input.write(b"one".to_vec()).unwrap();
        input.write(b"two".to_vec()).unwrap();
        let mut read = [0; 6];
        program.read_exact(&mut read).unwrap();
        assert_eq!(&read, b"onetwo");

        drop(program);
        input.write(vec![0; LONG]).unwrap();
        assert!(!input.close_unread());
    }
}
