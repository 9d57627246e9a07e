//! Reads the lines of a recording. A file that was cut off in the middle of a line ends with its last complete line. Blank lines are
//! skipped, as editors add them.

use super::RecordingError;
use super::format::is_from_newer_version;
use super::limits::{MAX_LINE_BYTES, READ_BYTES};
use crate::state::{Record, RunInfo};
use serde::de::IgnoredAny;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;

/// What a recording is read from.
trait Source: Read + Seek + Send {}

impl<T: Read + Seek + Send> Source for T {}

pub struct Reader {
    input: BufReader<Box<dyn Source>>,
    /// The content of the header.
    pub run: RunInfo,
    /// The last line read.
    line: Vec<u8>,
    /// The start of the next line.
    pub(super) position: Position,
    /// Whether the file ended in the middle of a line or with an invalid line.
    pub is_truncated: bool,
    /// The number of the invalid line.
    pub invalid_line: Option<u64>,
    /// How many lines were skipped, because only a newer version knows their kind of event.
    pub unknown_events: u64,
}

/// The start of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    /// Bytes before it.
    pub offset: u64,
    /// Lines before it.
    pub line: u64,
}

impl Reader {
    /// Opens a file and reads its header.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn open(path: &Path) -> Result<Self, RecordingError> {
        let file = File::open(path)?;
        if file.metadata()?.is_dir() {
            return Err(io::Error::from(io::ErrorKind::IsADirectory).into());
        }
        Self::new(Box::new(file))
    }

    /// Reads the header of a recording in memory.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn from_bytes(bytes: Arc<[u8]>) -> Result<Self, RecordingError> {
        Self::new(Box::new(Cursor::new(bytes)))
    }

    fn new(source: Box<dyn Source>) -> Result<Self, RecordingError> {
        let input = BufReader::with_capacity(READ_BYTES, source);
        let (run, line, position) = (RunInfo::default(), Vec::new(), Position::default());
        let mut reader = Self { input, run, line, position, is_truncated: false, invalid_line: None, unknown_events: 0 };
        match reader.next_raw().map(|line| line.is_some()) {
            Ok(true) => {}
            Ok(false) if reader.line.is_empty() || reader.line.starts_with(RunInfo::HEADER_START) => {
                return Err(RecordingError::Empty);
            }
            Ok(false) | Err(RecordingError::LineTooLong { .. }) => return Err(RecordingError::NotARecording),
            Err(error) => return Err(error),
        }
        reader.run = RunInfo::read(&reader.line)?;
        Ok(reader)
    }

    /// The next line; `None` at the end.
    ///
    /// # Errors
    /// [`RecordingError::Io`] and [`RecordingError::LineTooLong`].
    #[expect(clippy::should_implement_trait, reason = "an iterator would hide that errors end it")]
    pub fn next(&mut self) -> Result<Option<Record>, RecordingError> {
        let start = self.run.start;
        loop {
            let position = self.position;
            let Some(raw) = self.next_raw()? else { return Ok(None) };
            if let Some(line) = Record::read(start, raw) {
                return Ok(Some(line));
            }
            if !is_from_newer_version(raw) {
                // The lines after an invalid one are not trusted.
                self.is_truncated = true;
                self.invalid_line = Some(self.position.line);
                self.position = position;
                return Ok(None);
            }
            self.unknown_events += 1;
        }
    }

    /// The bytes of the next complete line, without spaces and line breaks around it. Blank lines are skipped.
    pub(super) fn next_raw(&mut self) -> Result<Option<&[u8]>, RecordingError> {
        while !self.is_truncated {
            self.line.clear();
            let read = (&mut self.input).take(MAX_LINE_BYTES as u64 + 1).read_until(b'\n', &mut self.line)?;
            if read == 0 {
                break;
            }
            let (ends, is_blank) = (self.line.ends_with(b"\n"), self.line.trim_ascii().is_empty());
            if !ends && read > MAX_LINE_BYTES {
                return Err(RecordingError::LineTooLong { line: self.position.line + 1 });
            }
            // Some editors remove the last line feed.
            self.is_truncated = !ends && !is_blank && serde_json::from_slice::<IgnoredAny>(&self.line).is_err();
            if !self.is_truncated {
                self.position = Position { offset: self.position.offset + read as u64, line: self.position.line + 1 };
                if !is_blank {
                    return Ok(Some(self.line.trim_ascii()));
                }
            }
        }
        Ok(None)
    }

    pub(super) fn seek(&mut self, position: Position) -> Result<(), RecordingError> {
        self.input.seek(SeekFrom::Start(position.offset))?;
        self.position = position;
        (self.is_truncated, self.invalid_line) = (false, None);
        Ok(())
    }
}
