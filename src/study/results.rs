//! The file with the results of a study: a header and a row for each run, to which every start of
//! the study adds.

use super::number_format::NumberFormat;
use crate::error::CliError;
use crate::output::file::unless_closed;
use crate::output::report::write_error;
use crate::output::{self, write_stderr};
use rumormill_node::store::text_file::{TextReader, text_of};
use rumormill_scenario::recording::destination::is_stream;
use rumormill_scenario::report::{csv_line, text_cell};
use std::fs::{File, TryLockError};
use std::io::{
    self, BufRead, BufReader, BufWriter, Cursor, ErrorKind, Read, Seek, SeekFrom, Write,
};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The maximum length of a results file's header line, in bytes.
const MAX_HEADER_BYTES: u64 = 1 << 20;
/// The CSV delimiters that spreadsheets use.
const SEPARATORS: [u8; 3] = *b",;\t";

pub(crate) struct ResultsFile {
    path: PathBuf,
    file: File,
    /// The pipe or device that gets a copy of each row, if the path names one.
    stream: Option<output::file::Output>,
    /// Whether the reader of the `stream` has closed it, as `head` does.
    is_stream_closed: bool,
    header: String,
    /// The file offset just after the last complete row.
    end: u64,
    /// The byte ranges of the results file that were rejected when it was last read, and that a
    /// repair removes.
    unwanted: Vec<Range<u64>>,
}

impl Drop for ResultsFile {
    fn drop(&mut self) {
        // Unlock explicitly, because closing isn't enough: a process that another thread is
        // starting has a copy of the descriptor, which keeps the lock.
        let _ = self.file.unlock();
    }
}

impl ResultsFile {
    /// Opens or creates a results file with these columns, and locks it. `compare` explains how the
    /// columns of an existing file differ.
    pub(crate) fn open(
        path: &Path,
        columns: &[String],
        compare: impl FnOnce(&[String]) -> String,
    ) -> Result<Self, CliError> {
        let failed = |error: io::Error| write_error("--out", path, &error);
        let header = csv_line(columns);

        let (file, stream) = if is_stream(path) {
            // A pipe or a device cannot be read again, so a temporary file gets the rows too.
            let stream = output::file::write_with(path, |out| {
                unless_closed(out.write_all(header.as_bytes()))
            })
            .map_err(failed)?;
            (tempfile::tempfile(), Some(stream))
        } else {
            (File::options().read(true).write(true).create(true).truncate(false).open(path), None)
        };
        let file = file.map_err(failed)?;
        lock(&file, path)?;

        let mut results = Self {
            path: path.to_owned(),
            file,
            stream,
            is_stream_closed: false,
            header,
            end: 0,
            unwanted: Vec::new(),
        };
        results.prepare(columns, compare)?;
        Ok(results)
    }

    /// Makes the results file ready for new rows: writes its header if that is missing or
    /// incomplete, or converts the file if another program has saved it.
    fn prepare(
        &mut self,
        columns: &[String],
        compare: impl FnOnce(&[String]) -> String,
    ) -> Result<(), CliError> {
        let failed = |error: io::Error| write_error("--out", &self.path, &error);
        let mut file = &self.file;

        let mut reader = BufReader::new(file);
        let mut found = Vec::new();
        reader.by_ref().take(MAX_HEADER_BYTES).read_until(b'\n', &mut found).map_err(failed)?;
        let mut has_other_encoding = false;
        let rows = reader.split(b'\n').map_while(Result::ok).map(|row| {
            // A row that merely ends within a character was cut off, and is repaired later.
            has_other_encoding |=
                str::from_utf8(&row).is_err_and(|error| error.error_len().is_some());
            String::from_utf8_lossy_owned(row)
        });
        if number_format(rows, b',', columns).is_foreign || has_other_encoding {
            return self.convert_from_spreadsheet(columns, compare);
        }

        let header = self.header.as_bytes();
        if header.starts_with(&found) {
            // The file is new, or the program may have been killed while it wrote the header.
            file.rewind().map_err(failed)?;
            if found.len() < header.len() {
                file.write_all(header).map_err(failed)?;
            }
            return Ok(());
        }

        // Windows line endings alone need no conversion.
        if found.strip_suffix(b"\r\n") == Some(self.header.trim_end().as_bytes()) {
            return Ok(());
        }
        self.convert_from_spreadsheet(columns, compare)
    }

    /// Rewrites a file that another program has saved, so that new rows have the same form as the
    /// existing ones. Fails if it has other columns.
    fn convert_from_spreadsheet(
        &mut self,
        columns: &[String],
        compare: impl FnOnce(&[String]) -> String,
    ) -> Result<(), CliError> {
        let path = self.path.as_path();
        let failed = |error: io::Error| write_error("--out", path, &error);

        let header =
            first_lines(&self.file).map_err(failed)?.into_iter().next().unwrap_or_default();
        // If the header isn't text, that is a better explanation than its columns.
        text_of(header.as_bytes(), u64::MAX).map_err(|error| {
            CliError::Usage(format!("--out {}: {error}, or choose another file", path.display()))
        })?;

        let fits = |separator: &u8| {
            LineSplitter::new(*separator).split_saved(&header, columns.len()) == columns
        };
        let Some(separator) = SEPARATORS.into_iter().find(fits) else {
            let found = LineSplitter::new(b',').split(header.trim_end());
            return Err(foreign_file(path, &compare(&found)));
        };

        let converted = replace(path, |new| convert(&self.file, separator, columns, new));
        self.file = converted.map_err(|error| match error.kind() {
            ErrorKind::InvalidData => CliError::Usage(format!("--out {}: {error}", path.display())),
            _ => failed(error),
        })?;
        Ok(())
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Reads all rows without changing the file. `keep` says whether a row is to stay when the file
    /// is [repaired](Self::repair).
    pub(crate) fn read(
        &mut self,
        mut keep: impl FnMut(&[String]) -> Result<bool, CliError>,
    ) -> Result<(), CliError> {
        let failed = |error: io::Error| write_error("--out", &self.path, &error);
        let mut splitter = LineSplitter::new(b',');
        let columns = splitter.split(self.header.trim_end()).len();

        self.file.rewind().map_err(failed)?;
        let mut reader = BufReader::new(&self.file);
        let mut line = Vec::new();
        let mut position = 0;
        let mut unwanted: Vec<Range<u64>> = Vec::new();

        for number in 1.. {
            line.clear();
            let length = reader.read_until(b'\n', &mut line).map_err(failed)? as u64;
            let start = position;
            position += length;
            if line.last() != Some(&b'\n') {
                // This is the end of the file, or a last row that was cut off.
                self.end = start;
                break;
            }

            let text = String::from_utf8_lossy(&line);
            let text = text.trim_end_matches(['\r', '\n']);
            // Concatenated files repeat the header, and half a row may precede it.
            let is_header = text.ends_with(self.header.trim_end());
            if is_header && number == 1 {
                continue;
            }
            if is_header || text.trim_matches([' ', '\t', ',']).is_empty() {
                unwanted.push(start..position);
                continue;
            }

            let cells = splitter.split(text);
            let checked = check_length(number, cells.len(), columns);
            checked.map_err(|error| {
                CliError::Usage(format!("--out {}: {error}", self.path.display()))
            })?;
            if !keep(&cells)? {
                unwanted.push(start..position);
            }
        }

        self.unwanted = unwanted;
        Ok(())
    }

    /// Removes the rows that the last reading did not keep, and everything that is not a row: blank
    /// lines, a header between the rows of files that were joined, and the half of a row that was
    /// being written when the program was killed.
    pub(crate) fn repair(&mut self) -> Result<(), CliError> {
        let failed = |error: io::Error| write_error("--out", &self.path, &error);
        if self.file.metadata().map_err(failed)?.len() > self.end {
            write_stderr(format_args!(
                "{}: the last row has no line end, so a part of it may be missing: its run is \
                 repeated",
                self.path.display()
            ));
            self.file.set_len(self.end).map_err(failed)?;
        }
        let unwanted = std::mem::take(&mut self.unwanted);
        if unwanted.is_empty() {
            Ok(())
        } else {
            self.remove(&unwanted).map_err(|error| write_error("--out", &self.path, &error))
        }
    }

    /// Removes these byte ranges from the results file. If that fails, the file is left unchanged.
    fn remove(&mut self, parts: &[Range<u64>]) -> io::Result<()> {
        let mut old = &self.file;
        let end = self.end;
        self.file = replace(&self.path, |new| {
            let mut position = 0;

            // Copy what precedes each part. An empty part at the end stands for the rest of the
            // rows.
            for part in parts.iter().chain([&(end..end)]) {
                old.seek(SeekFrom::Start(position))?;
                io::copy(&mut old.take(part.start - position), new)?;
                position = part.end;
            }
            Ok(())
        })?;
        self.end = self.file.stream_position()?;
        Ok(())
    }

    /// Appends a row to the results file, which must have been repaired first. If writing fails,
    /// the file keeps only its complete rows.
    pub(crate) fn append(&mut self, cells: &[impl AsRef<[u8]>]) -> Result<(), CliError> {
        let row = csv_line(cells);
        let written = self
            .file
            .seek(SeekFrom::Start(self.end))
            .and_then(|_| self.file.write_all(row.as_bytes()));
        if let Err(error) = written {
            // Remove the partial row. If that fails too, the next start removes it.
            let _ = self.file.set_len(self.end);
            return Err(self.error(&error));
        }
        self.end += row.len() as u64;

        if let Some(stream) = &mut self.stream {
            let written = stream.write_all(row.as_bytes());
            self.is_stream_closed = written.as_ref().is_err_and(|error| !output::is_lost(error));
            unless_closed(written).map_err(|error| write_error("--out", &self.path, &error))?;
        }
        Ok(())
    }

    /// Returns whether the results go to a pipe that nobody reads anymore.
    pub(crate) const fn is_stream_closed(&self) -> bool {
        self.is_stream_closed
    }

    /// Waits until the rows are on the disk: some file systems report only then that it is full.
    pub(crate) fn sync(&self) -> Result<(), CliError> {
        rumormill_node::store::directory::sync_file(&self.file).map_err(|error| self.error(&error))
    }

    fn error(&self, error: &io::Error) -> CliError {
        let path = self.path.display();
        CliError::Runtime(format!(
            "--out {path}: cannot write: {error}. The rows in the file are complete. To continue, \
             solve the problem and run the same command"
        ))
    }
}

/// Returns the error for a file that holds the results of another study, and is left untouched.
pub(crate) fn foreign_file(path: &Path, difference: &str) -> CliError {
    CliError::Usage(format!("--out {}: {difference}. Choose another file", path.display()))
}

/// Returns the header and the first row of a file; `None` if it lacks them or cannot be read, which
/// [`ResultsFile::open`] reports.
pub(crate) fn peek(path: &Path) -> Option<(Vec<String>, Vec<String>)> {
    // Read only regular files, because opening a pipe would wait for a writer.
    if !path.is_file() {
        return None;
    }
    let file = File::open(path).ok()?;
    let mut lines = first_lines(&file).ok()?.into_iter();
    let header = lines.next()?;

    // The file's delimiter is the one that splits the header into the most columns.
    let candidates = SEPARATORS.map(|separator| {
        let mut splitter = LineSplitter::new(separator);
        let columns = splitter.split_saved(&header, 0);
        (columns, splitter)
    });
    let (columns, mut splitter) =
        candidates.into_iter().max_by_key(|(columns, _)| columns.len())?;

    // In concatenated files, another header can follow the first.
    let row = lines.find(|line| *line != header && !line.trim().is_empty())?;
    let row = splitter.split_saved(&row, columns.len());
    Some((columns, row))
}

/// Returns the first lines of a file that any program has saved, beginning with the names of the
/// columns. They only identify the file, so invalid text is no error yet.
fn first_lines(mut file: &File) -> io::Result<Vec<String>> {
    file.rewind()?;
    let mut start = Vec::new();
    TextReader::new(file)?.take(MAX_HEADER_BYTES).read_to_end(&mut start)?;

    let start = String::from_utf8_lossy_owned(start);
    Ok(saved_lines(&start).filter(|line| !names_separator(line)).map(str::to_owned).collect())
}

/// Splits what a spreadsheet has saved into lines, which on a Mac can end with CR alone. No cell
/// that this program writes contains a CR.
fn saved_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

/// Returns whether a line is a spreadsheet's delimiter hint, such as `sep=;`.
fn names_separator(line: &str) -> bool {
    line.trim_matches('"')
        .strip_prefix("sep=")
        .is_some_and(|separator| separator.chars().count() == 1)
}

/// Copies a CSV file that a spreadsheet has saved into `new`, with the delimiter and the number
/// format that this program writes.
fn convert(mut old: &File, separator: u8, columns: &[String], new: &mut File) -> io::Result<()> {
    old.rewind()?;
    // The file has been in another program's memory, so its size needs no limit.
    let text = text_of(old, u64::MAX)?;
    let numbers = number_format(text.lines(), separator, columns);

    let mut new = BufWriter::new(new);
    let mut splitter = LineSplitter::new(separator);
    for (number, line) in (1..).zip(text.lines()) {
        let mut cells = splitter.split_saved(line, columns.len());
        if cells.iter().all(|cell| cell.trim().is_empty()) || names_separator(line) {
            continue;
        }
        check_length(number, cells.len(), columns.len())
            .map_err(|error| io::Error::new(ErrorKind::InvalidData, error))?;
        for (column, cell) in cells.iter_mut().enumerate() {
            let read = numbers.read(column, cell);
            *cell = text_cell(&read.map_err(|error| {
                io::Error::new(ErrorKind::InvalidData, format!("line {number}: {error}"))
            })?);
        }
        new.write_all(csv_line(&cells).as_bytes())?;
    }
    new.flush()
}

/// A CSV parser for single lines. A parser of the whole file would take the lines after a truncated
/// quoted cell for the rest of that cell.
struct LineSplitter(csv::Reader<Cursor<Vec<u8>>>);

impl LineSplitter {
    fn new(separator: u8) -> Self {
        let mut builder = csv::ReaderBuilder::new();
        builder
            .delimiter(separator)
            .terminator(csv::Terminator::Any(b'\n'))
            .has_headers(false)
            .flexible(true);
        Self(builder.from_reader(Cursor::default()))
    }

    /// Returns the cells of a line without its ending.
    fn split(&mut self, line: &str) -> Vec<String> {
        let mut cells = csv::StringRecord::new();
        // Building a reader takes much longer than reading a line, so this one starts again.
        // Reading text from memory cannot fail.
        *self.0.get_mut() = Cursor::new(line.into());
        let _ = self
            .0
            .seek_raw(SeekFrom::Start(0), csv::Position::new())
            .and_then(|()| self.0.read_record(&mut cells));
        cells.iter().map(str::to_owned).collect()
    }

    /// Splits a line that a spreadsheet has saved into cells, dropping any empty ones that it has
    /// added after the last column.
    fn split_saved(&mut self, line: &str, columns: usize) -> Vec<String> {
        let mut cells = self.split(line.trim_end_matches(['\r', '\n']));
        let length =
            cells.iter().rposition(|cell| !cell.trim().is_empty()).map_or(0, |last| last + 1);
        cells.truncate(length.max(columns));
        cells
    }
}

/// Finds out how the numbers in these rows are written.
fn number_format(
    rows: impl Iterator<Item: AsRef<str>>,
    separator: u8,
    columns: &[String],
) -> NumberFormat<'_> {
    let mut numbers = NumberFormat::new(columns);
    let mut splitter = LineSplitter::new(separator);
    for row in rows {
        // Skip rows of the wrong length. In concatenated files, half a row can precede a header,
        // whose cells are then in the wrong columns.
        let cells = splitter.split_saved(row.as_ref(), columns.len());
        if cells.len() == columns.len() {
            numbers.learn(&cells);
        }
    }
    numbers
}

fn check_length(line: usize, cells: usize, columns: usize) -> Result<(), String> {
    if cells == columns {
        return Ok(());
    }
    Err(format!(
        "line {line} has {cells} cells instead of {columns}. Remove this line: its run is repeated"
    ))
}

/// Atomically replaces the results file, and locks the new one.
fn replace(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<File> {
    output::file::replace(path, |new| {
        new.try_lock().or_else(ignore_unsupported)?;
        write(new)
    })
}

fn lock(file: &File, path: &Path) -> Result<(), CliError> {
    file.try_lock().or_else(ignore_unsupported).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => CliError::Runtime(format!(
            "--out {}: another process is writing to this file. To run parts of a sweep at the \
             same time, use --shard with a file for each",
            path.display()
        )),
        _ => write_error("--out", path, &error),
    })
}

/// Treats a locking error as success unless the lock is held, because some network file systems
/// have no locks.
fn ignore_unsupported(error: TryLockError) -> io::Result<()> {
    match error {
        TryLockError::WouldBlock => Err(ErrorKind::WouldBlock.into()),
        TryLockError::Error(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const HEADER: &str = "a,b\n";

    fn open(path: &Path) -> Result<ResultsFile, CliError> {
        ResultsFile::open(path, &["a", "b"].map(str::to_owned), |found| {
            format!("other columns: {found:?}")
        })
    }

    /// The first cells of all rows.
    fn rows(results: &mut ResultsFile) -> Vec<String> {
        let mut rows = Vec::new();
        results
            .read(|row| {
                rows.push(row[0].clone());
                Ok(true)
            })
            .unwrap();
        results.repair().unwrap();
        rows
    }

    #[test]
    fn rows_follow_those_of_earlier_starts() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        for count in 0..3 {
            let mut results = open(&path).unwrap();
            assert_eq!(rows(&mut results).len(), count);
            results.append(&["1", "2"]).unwrap();
            results.sync().unwrap();
        }
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "a,b\n1,2\n1,2\n1,2\n");
    }

    #[test]
    fn what_a_killed_program_left_is_repaired() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let complete = "a,b\n1,2\n3,4\n";
        for length in 0..complete.len() {
            std::fs::write(&path, &complete[..length]).unwrap();
            let mut results = open(&path).unwrap();
            let expected =
                &["1", "3"][..complete[..length].matches('\n').count().saturating_sub(1)];
            assert_eq!(rows(&mut results), expected, "{length} bytes");
            results.append(&["5", "6"]).unwrap();
            let repaired = std::fs::read_to_string(&path).unwrap();
            assert!(repaired.starts_with(HEADER) && repaired.ends_with("\n5,6\n"), "{repaired}");
            assert_eq!(repaired.lines().count(), expected.len() + 2, "{repaired}");
        }
    }

    #[test]
    fn file_saved_by_a_spreadsheet_is_continued() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let text = "\u{feff}a,b\r\n1,2\r\n3,4\r\n";
        let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for bytes in [text.as_bytes().to_vec(), utf16(text)] {
            std::fs::write(&path, bytes).unwrap();
            let mut results = open(&path).unwrap();
            assert_eq!(rows(&mut results), ["1", "3"]);
            results.append(&["5", "6"]).unwrap();
            assert_eq!(std::fs::read_to_string(&path).unwrap(), "a,b\n1,2\n3,4\n5,6\n");
        }
        let forms = [
            text.replace(',', ";").into_bytes(),
            utf16(&text.replace(',', "\t")),
            text.replace("\r\n", "\r").into_bytes(),
            b"\"a\",\"b\"\n\"1\",\"2\"\n\"3\",\"4\"\n".to_vec(),
            b"a;b;;\n1;2;;\n;;;\n3;4;;\n".to_vec(),
            b"sep=;\na;b\n1;2\n3;4\n".to_vec(),
        ];
        for bytes in forms {
            std::fs::write(&path, &bytes).unwrap();
            assert_eq!(rows(&mut open(&path).unwrap()), ["1", "3"], "{}", bytes.escape_ascii());
            assert_eq!(std::fs::read_to_string(&path).unwrap(), "a,b\n1,2\n3,4\n");
        }
    }

    #[test]
    fn file_in_another_encoding_is_refused_with_the_cause() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for (bytes, cause) in [
            (&b"a;b\n1;Z\xfcrich\n"[..], "line 2 is not valid UTF-8"),
            (b"a,b\n1,Z\xfcrich\n\"0,5\",2\n", "line 2 is not valid UTF-8"),
            (b"a,b\n1,Z\xfcrich\n", "line 2 is not valid UTF-8"),
            (b"a\0,\0b\0\n\0", "UTF-16 without a byte-order mark"),
            (b"\xff\xfea\0,\0b\0\n\x001\0,\x002", "line 2 has a damaged character"),
        ] {
            std::fs::write(file.path(), bytes).unwrap();
            let error = open(file.path()).map(|_| ()).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
            assert_eq!(std::fs::read(file.path()).unwrap(), bytes);
        }
    }

    #[test]
    fn copy_of_the_descriptor_does_not_keep_the_lock() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let results = open(&path).unwrap();
        let _inherited = results.file.try_clone().unwrap();
        assert!(open(&path).is_err());

        drop(results);
        assert!(open(&path).is_ok());
    }

    #[test]
    fn line_has_the_cells_that_were_written() {
        let texts = ["", "a", "b,c", "say \"d\"", "\"", "e;f", ""];
        let mut splitter = LineSplitter::new(b',');
        assert_eq!(splitter.split("1,\"half of a"), ["1", "half of a"]);
        assert_eq!(
            splitter.split(csv_line(texts).trim_end()),
            texts,
            "the open quotation mark ends with its line"
        );
        assert_eq!(splitter.split(""), [""; 0]);
        assert_eq!(splitter.split("a\rb,c"), ["a\rb", "c"]);
    }

    #[test]
    fn decimal_commas_become_points() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "a;b\n0,04;text, and more\n-1,5E-05;0,5 s\n").unwrap();
        assert_eq!(rows(&mut open(file.path()).unwrap()), ["0.04", "-1.5E-05"]);
        let converted = "a,b\n0.04,\"text, and more\"\n-1.5E-05,\"0,5 s\"\n";
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), converted);
        std::fs::write(file.path(), "a,b\r\n1,2\r\n\"0,04\",\"0,5 s\"\r\n").unwrap();
        assert_eq!(rows(&mut open(file.path()).unwrap()), ["1", "0.04"]);
    }

    #[test]
    fn joined_files_become_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        // The second file ended in the middle of a row, and a run is there twice.
        std::fs::write(&path, "a,b\n\n1,2\na,b\n \r\n3,4\n5,a,b\n5,6\n1,2\n7,8\n").unwrap();
        let mut results = open(&path).unwrap();
        let mut seen = Vec::new();
        let is_new = |row: &[String]| {
            let is_new = !seen.contains(&row[0]);
            seen.push(row[0].clone());
            Ok(is_new)
        };
        results.read(is_new).unwrap();
        results.repair().unwrap();
        results.append(&["9", "0"]).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "a,b\n1,2\n3,4\n5,6\n7,8\n9,0\n");
        assert_eq!(rows(&mut results), ["1", "3", "5", "7", "9"]);
        assert_eq!(
            std::fs::read_dir(directory.path()).unwrap().count(),
            1,
            "there are no temporary files"
        );
    }

    #[test]
    fn other_files_stay_as_they_are() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        for (text, words) in [
            ("a,c\n1,2\n", "other columns: [\"a\", \"c\"]. Choose another file"),
            ("hello", "other columns"),
            ("a,c\r1,2\r", "other columns: [\"a\", \"c\"]"),
            ("a,b,c\n", "other columns"),
            ("a;b\n1;2\n1;2;3\n", "line 3 has 3 cells instead of 2"),
        ] {
            std::fs::write(&path, text).unwrap();
            let error = open(&path).map(|_| ()).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
            assert_eq!(std::fs::read_to_string(&path).unwrap(), text);
        }
        std::fs::write(&path, b"\xff\xfe\0\0").unwrap();
        assert!(open(&path).is_err());
        std::fs::write(&path, "a,b\n1,2\n1\n3,4\n").unwrap();
        let error = open(&path).unwrap().read(|_| Ok(true)).unwrap_err().to_string();
        assert!(error.contains("line 3 has 1 cells instead of 2"), "{error}");
    }

    #[test]
    fn two_processes_do_not_write_to_one_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let first = open(&path).unwrap();
        let error = open(&path).map(|_| ()).unwrap_err().to_string();
        assert!(error.contains("another process") && error.contains("--shard"), "{error}");
        drop(first);
        open(&path).unwrap();
    }

    proptest! {
        #[test]
        fn any_file_is_continued_or_stays_as_it_is(
            text in "(a,b\n)?(a,b|1,2|\n|\r|,|\"|\\PC){0,9}\n"
        ) {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(file.path(), &text).unwrap();
            let read = open(file.path())
                .and_then(|mut results| results.read(|_| Ok(true)).map(|()| results));
            if let Ok(mut results) = read {
                results.repair().unwrap();
                results.append(&["5", "6"]).unwrap();
                prop_assert!(rows(&mut results).ends_with(&["5".to_owned()]));
            } else {
                prop_assert_eq!(std::fs::read_to_string(file.path()).unwrap(), text);
            }
        }
    }

    /// Reading it would wait forever.
    #[cfg(unix)]
    #[test]
    fn rows_for_a_device_are_read_from_a_copy() {
        let mut results = open(Path::new("/dev/zero")).unwrap();
        assert!(rows(&mut results).is_empty());
        results.append(&["5", "6"]).unwrap();
        assert_eq!(rows(&mut results), ["5"]);
    }
}
