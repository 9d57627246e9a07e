//! The files of the log, and the thread that writes them. `tracing-appender` does both; this adds what it does not report or repair.

use rumormill_node::store::directory::create_private;
use rumormill_node::util::catch_panic;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;
use tracing_appender::non_blocking::{ErrorCounter, NonBlocking, NonBlockingBuilder, WorkerGuard};
use tracing_appender::rolling::{RollingFileAppender, Rotation};

const PREFIX: &str = "rumormill";
const SUFFIX: &str = "log";
/// Daily log files that are kept.
pub const LOG_FILES: usize = 7;
/// Records that wait for the disk. Later ones are dropped and counted.
const WAITING_RECORDS: usize = 16_384;

/// Writes to `rumormill.<day>.log`, and creates that file and its directory again if somebody removes them.
#[derive(Debug)]
pub struct DailyFiles {
    directory: PathBuf,
    appender: RollingFileAppender,
    /// The file that got the last record.
    current: PathBuf,
}

impl DailyFiles {
    pub fn open(directory: &Path) -> io::Result<Self> {
        create_private(directory)?;
        let builder = RollingFileAppender::builder().rotation(Rotation::DAILY).filename_prefix(PREFIX).filename_suffix(SUFFIX);
        let appender = builder.build(directory).map_err(io::Error::other)?;
        remove_old(directory);
        Ok(Self { directory: directory.to_owned(), appender, current: todays_file(directory) })
    }
}

impl Write for DailyFiles {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        let written = self.appender.write(record);
        let file = todays_file(&self.directory);
        // The appender succeeds although its file was removed, or although it could not create that of a new day.
        if !file.is_file() {
            let failed = |error: io::Error| io::Error::new(error.kind(), format!("cannot create {}: {error}", file.display()));
            *self = Self::open(&self.directory).map_err(failed)?;
            return self.appender.write(record);
        }
        if file != self.current {
            self.current = file;
            remove_old(&self.directory);
        }
        written
    }

    fn flush(&mut self) -> io::Result<()> {
        self.appender.flush()
    }
}

/// The file of the current day in UTC, as the appender names it.
fn todays_file(directory: &Path) -> PathBuf {
    let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let (date, _time) = now.split_once('T').unwrap_or_default();
    directory.join(format!("{PREFIX}.{date}.{SUFFIX}"))
}

/// Keeps the last [`LOG_FILES`] files. The appender's own limit would also remove a user's copy such as `rumormill.crash.log`.
fn remove_old(directory: &Path) {
    let is_log = |name: &String| {
        let parts: Vec<_> = name.split('.').collect();
        matches!(parts[..], [PREFIX, date, SUFFIX] if humantime::parse_rfc3339(&format!("{date}T00:00:00Z")).is_ok())
    };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.filter_map(|entry| entry.file_name().into_string().ok()).filter(is_log).collect();
    names.sort_unstable();
    for name in names.iter().rev().skip(LOG_FILES) {
        // If this fails, it is tried again the next day.
        let _ = fs::remove_file(directory.join(name));
    }
}

/// The records that were dropped because too many waited for the disk.
#[derive(Default)]
struct Dropped {
    /// It exists only after the thread has started.
    counter: OnceLock<ErrorCounter>,
    /// How many of them the log mentions.
    reported: AtomicUsize,
}

impl Dropped {
    fn unreported(&self) -> usize {
        let all = self.counter.get().map_or(0, ErrorCounter::dropped_lines);
        all.saturating_sub(self.reported.load(Ordering::Relaxed))
    }
}

/// Says in the log how many records were dropped.
struct ReportDropped<W> {
    out: W,
    dropped: Arc<Dropped>,
}

impl<W: Write> Write for ReportDropped<W> {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        let count = self.dropped.unreported();
        if count > 0 {
            self.out
                .write_all(format!("{count} records are missing: they came faster than they could be written\n").as_bytes())?;
            self.dropped.reported.fetch_add(count, Ordering::Relaxed);
        }
        self.out.write(record)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// The thread that writes the records. Dropping this writes the remaining ones, for at most a second.
pub struct WriterThread {
    guard: Option<WorkerGuard>,
    dropped: Arc<Dropped>,
}

impl WriterThread {
    /// Also returns the writer that takes records without waiting for the disk.
    pub fn start(out: impl Write + Send + 'static) -> io::Result<(NonBlocking, Self)> {
        let dropped = Arc::new(Dropped::default());
        let out = ReportDropped { out, dropped: Arc::clone(&dropped) };
        let builder = NonBlockingBuilder::default().buffered_lines_limit(WAITING_RECORDS).thread_name("log");
        // The builder panics if the system refuses a thread.
        let (writer, guard) = catch_panic(|| builder.finish(out)).ok_or(io::ErrorKind::QuotaExceeded)?;
        dropped.counter.get_or_init(|| writer.error_counter());
        Ok((writer, Self { guard: Some(guard), dropped }))
    }
}

impl Drop for WriterThread {
    fn drop(&mut self) {
        // With a disk that hangs, the guard would give up and say so on standard output, which may carry JSON.
        if self.dropped.unreported() > 0 {
            std::mem::forget(self.guard.take());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{SyncSender, sync_channel};

    fn files(directory: &Path) -> Vec<PathBuf> {
        let mut files: Vec<_> = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
        files.sort_unstable();
        files
    }

    #[test]
    fn each_day_has_a_file_and_the_oldest_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let (of_day, copy) = (|day| path.join(format!("rumormill.2020-01-{day}.log")), path.join("rumormill.old.log"));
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
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&fs::metadata(&path).unwrap()) & 0o777, 0o700);
    }

    /// A disk that is busy until the test takes what it is given.
    struct Disk(SyncSender<String>);

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.send(String::from_utf8_lossy(bytes).into_owned()).map_err(io::Error::other)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn busy_disk_delays_nobody_and_missing_records_are_counted() {
        let (disk, written) = sync_channel(0);
        let (mut records, thread) = WriterThread::start(Disk(disk)).unwrap();
        let count = 3 * WAITING_RECORDS;
        (0..count).for_each(|_| records.write_all(b"x\n").unwrap());
        let (mut whole, mut missing) = (0, 0);
        while whole + missing < count {
            match written.recv().unwrap().split_once(" records are missing") {
                Some((number, _)) => missing += number.parse::<usize>().unwrap(),
                None => whole += 1,
            }
        }
        assert!(missing >= WAITING_RECORDS, "{missing}");
        drop(thread);
        assert_eq!((whole + missing, written.iter().count()), (count, 0));
    }
}
