//! Reads the lines of a recording. A file that was cut off in the middle of a line ends with its
//! last complete line. Blank lines are skipped, as editors add them.

use super::RecordingError;
use super::format::is_from_newer_version;
use super::large_lines::{List, has_too_many_values, placeholder_line, shorten_texts};
use super::limits::{HEADER_BYTES, MAX_LINE_BYTES, READ_BYTES, WHOLE_LINE_BYTES};
use crate::state::{Record, RunInfo};
use serde::de::IgnoredAny;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;

/// The placeholder for an oversized line that doesn't look like a line of a recording. It fails to
/// parse.
const INVALID_LINE: &[u8] = b"?";

/// A seekable byte stream that a recording is read from, such as a file or a buffer.
trait Source: Read + Seek + Send {}

impl<T: Read + Seek + Send> Source for T {}

/// Reads the header and then the records of a recording, one line at a time.
pub struct Reader {
    input: BufReader<Box<dyn Source>>,
    /// The description of the run, from the recording's header.
    pub run: RunInfo,
    /// The bytes of the line that was read last.
    line: Vec<u8>,
    /// The file position at which the next line starts.
    pub(super) position: Position,
    /// Whether the file ended in the middle of a line or with an invalid line.
    pub is_truncated: bool,
    /// The number of the invalid line at which reading stopped, if there was one.
    pub invalid_line: Option<u64>,
    /// How many lines were skipped, because only a newer version knows their kind of event.
    pub unknown_events: u64,
    /// How many lines were skipped, because they are too large to hold in memory.
    pub oversized_lines: u64,
    /// The items of the last line, if it is a long list that hasn't been parsed yet. `line` then
    /// holds the same event without any items.
    unread_list: Option<UnreadList>,
    /// Whether long strings in the lines are truncated to save memory.
    pub(super) shortens_texts: bool,
}

struct UnreadList {
    list: List,
    /// The number of bytes in the line before the list's first item.
    head: usize,
    /// The byte offset of the list's first item in the file.
    offset: u64,
}

/// The position of the start of a line in a recording.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    /// The number of bytes in the file before the line.
    pub offset: u64,
    /// The number of lines in the file before this one.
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
        let mut reader = Self {
            input,
            run: RunInfo::default(),
            line: Vec::new(),
            position: Position::default(),
            is_truncated: false,
            invalid_line: None,
            unknown_events: 0,
            oversized_lines: 0,
            unread_list: None,
            shortens_texts: false,
        };
        let has_header = reader.read_line(HEADER_BYTES);
        if is_converted(&reader.line) {
            return Err(RecordingError::Converted);
        }

        match has_header {
            Ok(true) => {}
            Ok(false)
                if reader.line.is_empty() || reader.line.starts_with(RunInfo::HEADER_START) =>
            {
                return Err(RecordingError::Empty);
            }
            Ok(false) | Err(RecordingError::LineTooLong { .. }) => {
                return Err(RecordingError::NotARecording);
            }
            Err(error) => return Err(error),
        }
        reader.run = RunInfo::read(&reader.line)?;
        Ok(reader)
    }

    /// Reads the next record of the recording, or returns `None` at its end.
    ///
    /// # Errors
    /// [`RecordingError::Io`] and [`RecordingError::LineTooLong`].
    #[expect(clippy::should_implement_trait, reason = "an iterator would hide that errors end it")]
    pub fn next(&mut self) -> Result<Option<Record>, RecordingError> {
        let start = self.run.start;
        loop {
            let position = self.position;
            if !self.read_line(WHOLE_LINE_BYTES)? {
                return Ok(None);
            }
            let record = match self.unread_list.take() {
                Some(unread) => self.read_list(&unread)?,
                None => Record::read(start, &self.line),
            };
            if record.is_some() {
                return Ok(record);
            }
            if !is_from_newer_version(&self.line) {
                // The lines after an invalid one are not trusted.
                self.is_truncated = true;
                self.invalid_line = Some(self.position.line);
                self.position = position;
                return Ok(None);
            }
            self.unknown_events += 1;
        }
    }

    /// Reads the next complete line, and returns it unparsed and without surrounding whitespace. An
    /// oversized line is replaced by a small placeholder.
    pub(super) fn next_raw(&mut self) -> Result<Option<&[u8]>, RecordingError> {
        Ok(self.read_line(WHOLE_LINE_BYTES)?.then(|| self.line.trim_ascii()))
    }

    /// Reads the next line that isn't blank, and keeps at most `limit` bytes in memory. Returns
    /// false at the end.
    fn read_line(&mut self, limit: usize) -> Result<bool, RecordingError> {
        self.unread_list = None;
        while !self.is_truncated {
            self.line.clear();
            let mut length =
                (&mut self.input).take(limit as u64 + 1).read_until(b'\n', &mut self.line)?;
            if length == 0 {
                break;
            }

            if length > limit || has_too_many_values(&self.line) {
                length = self.pass_large_line()?;
            } else if !self.line.ends_with(b"\n") && !self.line.trim_ascii().is_empty() {
                // A last line without a line feed is complete if it parses, because some editors
                // remove that line feed.
                self.is_truncated = serde_json::from_slice::<IgnoredAny>(&self.line).is_err();
            }
            if self.is_truncated {
                break;
            }

            self.position = Position {
                offset: self.position.offset + length as u64,
                line: self.position.line + 1,
            };
            if self.shortens_texts {
                shorten_texts(&mut self.line);
            }
            if !self.line.trim_ascii().is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Skips the rest of an oversized line whose beginning has been read, and replaces it with a
    /// small placeholder. Returns the line's full length in bytes.
    fn pass_large_line(&mut self) -> Result<usize, RecordingError> {
        let number = self.position.line + 1;
        let mut length = self.line.len();
        let mut piece = Vec::new();
        let mut has_ended = self.line.ends_with(b"\n");
        while !has_ended && !self.is_truncated {
            piece.clear();
            length += (&mut self.input).take(READ_BYTES as u64).read_until(b'\n', &mut piece)?;
            if length > MAX_LINE_BYTES + 1 {
                return Err(RecordingError::LineTooLong { line: number });
            }
            has_ended = piece.ends_with(b"\n");
            self.is_truncated = piece.is_empty();
        }

        if let Some((list, head)) = List::of(&self.line) {
            self.unread_list =
                Some(UnreadList { list, head, offset: self.position.offset + head as u64 });
            self.line = List::line(&self.line[..head], b"");
        } else if let Some(line) = placeholder_line(&self.line, number) {
            self.line = line;
            self.oversized_lines += 1;
        } else {
            self.line = INVALID_LINE.to_vec();
        }
        Ok(length)
    }

    /// Seeks back to the items of the long list in the last line, and parses them piece by piece.
    fn read_list(
        &mut self,
        &UnreadList { list, head, offset }: &UnreadList,
    ) -> io::Result<Option<Record>> {
        self.input.seek(SeekFrom::Start(offset))?;
        let mut items = (&mut self.input).take(self.position.offset - offset);
        list.read(self.run.start, &self.line[..head], &mut items)
    }

    pub(super) fn seek(&mut self, position: Position) -> Result<(), RecordingError> {
        self.input.seek(SeekFrom::Start(position.offset))?;
        self.position = position;
        (self.is_truncated, self.invalid_line) = (false, None);
        Ok(())
    }
}

/// Returns whether a line is a recording's header that can't be read, because it's in UTF-16
/// without a byte-order mark or in an 8-bit code page, or because it ends with CR alone.
fn is_converted(line: &[u8]) -> bool {
    if line.starts_with(RunInfo::HEADER_START) {
        let is_code_page = str::from_utf8(line).is_err_and(|error| error.error_len().is_some());
        return is_code_page || line.windows(2).any(|pair| pair == b"\r{");
    }

    let without_nul = line.iter().filter(|byte| **byte != 0);
    without_nul.take(RunInfo::HEADER_START.len()).eq(RunInfo::HEADER_START)
}
