//! The files of the log. `tracing-appender` rotates them; this adds what it does not report or
//! repair.

use rumormill_node::store::directory::create_private;
use std::error::Error;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use tracing_appender::rolling::{RollingFileAppender, Rotation};

const PREFIX: &str = "rumormill";
const SUFFIX: &str = "log";
/// The number of daily log files that are kept.
pub(crate) const LOG_FILES: usize = 7;

/// Writes to `rumormill.<day>.log`, and creates that file and its directory again if somebody
/// removes them.
#[derive(Debug)]
pub(super) struct DailyFiles {
    directory: PathBuf,
    /// The appender that writes and rotates the log files, or `None` until a file could be created.
    appender: Option<RollingFileAppender>,
    /// The file that got the last record.
    current: PathBuf,
}

impl DailyFiles {
    pub(super) fn open(directory: &Path) -> io::Result<Self> {
        create_private(directory)?;
        let builder = RollingFileAppender::builder()
            .rotation(Rotation::DAILY)
            .filename_prefix(PREFIX)
            .filename_suffix(SUFFIX);
        let appender = builder.build(directory).map_err(|error| {
            let cause = error.source().and_then(|cause| cause.downcast_ref()).map(io::Error::kind);
            io::Error::new(cause.unwrap_or(io::ErrorKind::Other), error)
        })?;
        remove_old(directory);
        Ok(Self { appender: Some(appender), ..Self::unopened(directory) })
    }

    /// Creates a log writer without an open file. It tries to create the file for each record,
    /// until that succeeds.
    pub(super) fn unopened(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), appender: None, current: todays_file(directory) }
    }
}

impl Write for DailyFiles {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        let written = self.appender.as_mut().map(|appender| appender.write(record));
        let file = todays_file(&self.directory);

        // Check that the file exists. The appender also reports success if it was removed, or if
        // that of a new day couldn't be created.
        if let Some(written) = written
            && file.is_file()
        {
            if file != self.current {
                self.current = file;
                remove_old(&self.directory);
            }
            return written;
        }

        // The record hasn't reached a file, so open the log again and repeat it.
        *self = Self::open(&self.directory).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot create {}: {error}", file.display()))
        })?;
        self.appender.as_mut().map_or(Ok(0), |appender| appender.write(record))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.appender.as_mut().map_or(Ok(()), Write::flush)
    }
}

/// Returns the file of the current day in UTC, as the appender names it.
fn todays_file(directory: &Path) -> PathBuf {
    let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let (date, _time) = now.split_once('T').unwrap_or_default();
    directory.join(format!("{PREFIX}.{date}.{SUFFIX}"))
}

/// Deletes all but the last [`LOG_FILES`] log files. The appender's own limit would also remove a
/// user's copy such as `rumormill.crash.log`.
fn remove_old(directory: &Path) {
    for path in daily_files(directory).iter().rev().skip(LOG_FILES) {
        // A file that can't be removed is tried again the next day.
        let _ = fs::remove_file(path);
    }
}

/// Returns the log files in a directory, oldest first.
pub(super) fn daily_files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<_> =
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.retain(|name| is_daily_file(name));
    names.sort();
    names.into_iter().map(|name| directory.join(name)).collect()
}

fn is_daily_file(name: &str) -> bool {
    let parts: Vec<_> = name.split('.').collect();
    let [PREFIX, date, SUFFIX] = parts[..] else { return false };
    humantime::parse_rfc3339(&format!("{date}T00:00:00Z")).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(directory: &Path) -> Vec<PathBuf> {
        let mut files: Vec<_> =
            fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
        files.sort_unstable();
        files
    }

    #[test]
    fn each_day_has_a_file_and_the_oldest_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let of_day = |day| path.join(format!("rumormill.2020-01-{day}.log"));
        let copy = path.join("rumormill.old.log");
        let mut log = DailyFiles::open(path).unwrap();
        (10..20).map(of_day).chain([copy.clone()]).for_each(|file| fs::write(file, "x").unwrap());
        log.current = of_day(19);
        log.write_all(b"a record\n").unwrap();
        let kept: Vec<_> = (14..20).map(of_day).chain([todays_file(path), copy]).collect();
        assert_eq!(files(path), kept);
        DailyFiles::open(path).unwrap().write_all(b"another\n").unwrap();
        assert_eq!(files(path), kept);
        assert_eq!(fs::read(todays_file(path)).unwrap(), b"a record\nanother\n");
    }

    #[test]
    #[cfg(unix)]
    fn removed_directory_comes_back_unless_a_file_has_its_name() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("logs");
        let mut log = DailyFiles::open(&path).unwrap();
        fs::remove_dir_all(&path).unwrap();
        fs::write(&path, "").unwrap();
        let error = log.write_all(b"lost\n").unwrap_err().to_string();
        assert!(error.contains(path.to_str().unwrap()), "{error}");
        fs::remove_file(&path).unwrap();
        log.write_all(b"a record\n").unwrap();
        assert_eq!(fs::read(todays_file(&path)).unwrap(), b"a record\n");
        assert_eq!(
            std::os::unix::fs::MetadataExt::mode(&fs::metadata(&path).unwrap()) & 0o777,
            0o700
        );
    }

    #[test]
    fn file_that_could_not_be_created_at_the_start_is_created_later() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("logs");
        fs::write(&path, "").unwrap();
        let mut log = DailyFiles::unopened(&path);
        assert!(log.write_all(b"lost\n").is_err());
        fs::remove_file(&path).unwrap();
        log.write_all(b"a record\n").unwrap();
        assert_eq!(fs::read(todays_file(&path)).unwrap(), b"a record\n");
    }
}
