//! The files of the log, and the thread that writes them.

use super::{day, today};
use rumormill_scenario::state::Queue;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, SystemTime};

/// Daily log files that are kept.
const LOG_FILES: usize = 7;
/// Records that wait for the disk. Later ones are dropped and counted.
const WAITING_RECORDS: usize = 16_384;
/// How long the end of the program waits for a slow disk.
const LAST_WRITES: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

/// `rumormill.<day>.log` of the current day.
#[derive(Debug)]
pub struct DailyFile {
    directory: PathBuf,
    day: u64,
    file: File,
}

impl DailyFile {
    pub fn open(directory: &Path) -> io::Result<Self> {
        let (now, directory) = (SystemTime::now(), directory.to_owned());
        let name = format!("rumormill.{}.log", date(now));
        let file = File::options().append(true).create(true).open(directory.join(name))?;
        // They are removed the next day if that fails.
        let _ = remove_old(&directory);
        Ok(Self { directory, day: day(now), file })
    }
}

impl Write for DailyFile {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        if self.day != today() {
            *self = Self::open(&self.directory)?;
        }
        self.file.write(record)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// `2026-12-24` (UTC).
fn date(time: SystemTime) -> String {
    let mut text = humantime::format_rfc3339_seconds(time).to_string();
    text.truncate(10);
    text
}

fn remove_old(directory: &Path) -> io::Result<()> {
    let mut names: Vec<_> = fs::read_dir(directory)?.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.retain(|name| {
        let date = name.strip_prefix("rumormill.").and_then(|name| name.strip_suffix(".log"));
        date.is_some_and(|date| humantime::parse_rfc3339(&format!("{date}T00:00:00Z")).is_ok())
    });
    names.sort_unstable();
    let old = names.len().saturating_sub(LOG_FILES);
    names.iter().take(old).try_for_each(|name| fs::remove_file(directory.join(name)))
}

/// Takes records without waiting for the disk.
#[derive(Clone)]
pub struct QueueWriter(Arc<Queue<Vec<u8>>>);

impl Write for QueueWriter {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        self.0.try_push(record.to_vec(), false);
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The thread that writes the records. Dropping this writes the remaining ones.
pub struct WriterThread {
    queue: Arc<Queue<Vec<u8>>>,
    ended: Receiver<()>,
}

impl WriterThread {
    pub fn start(out: impl Write + Send + 'static) -> io::Result<(QueueWriter, Self)> {
        let (queue, (guard, ended)) = (Queue::with_capacity(WAITING_RECORDS), channel());
        let records = QueueWriter(Arc::clone(&queue));
        let own = Arc::clone(&queue);
        thread::Builder::new().name("log".to_owned()).spawn(move || {
            write_all(&own, out);
            drop(guard);
        })?;
        Ok((records, Self { queue, ended }))
    }
}

impl Drop for WriterThread {
    fn drop(&mut self) {
        self.queue.close();
        // Nothing is sent: it returns when the thread has ended.
        let _ = self.ended.recv_timeout(LAST_WRITES);
    }
}

/// Writes records until the queue is closed. `out` reports its errors itself.
fn write_all(queue: &Queue<Vec<u8>>, mut out: impl Write) {
    let mut records = Vec::new();
    loop {
        let is_open = queue.wait(HOUR) || !queue.is_closed();
        let lost = queue.drain(&mut records);
        for record in &records {
            let _ = out.write_all(record);
        }
        if lost > 0 {
            let _ = writeln!(out, "{lost} records are missing here: they came faster than they could be written");
        }
        if !is_open {
            break;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    fn names(directory: &Path) -> Vec<String> {
        let mut names: Vec<_> =
            fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn each_day_has_a_file_and_the_oldest_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        for name in (10..20).map(|day| format!("rumormill.2020-01-{day}.log")).chain(["rumormill.old.log".to_owned()]) {
            fs::write(path.join(name), "x").unwrap();
        }
        let mut file = DailyFile { directory: path.to_owned(), day: 7, file: tempfile::tempfile().unwrap() };
        file.write_all(b"a record\n").unwrap();
        let today = format!("rumormill.{}.log", date(SystemTime::now()));
        let kept = (14..20).map(|day| format!("rumormill.2020-01-{day}.log"));
        assert_eq!(names(path), kept.chain([today.clone(), "rumormill.old.log".to_owned()]).collect::<Vec<_>>());
        drop(file);
        DailyFile::open(path).unwrap().write_all(b"another\n").unwrap();
        assert_eq!(fs::read(path.join(today)).unwrap(), b"a record\nanother\n");
    }

    /// A disk that is busy while the test holds the lock.
    #[derive(Clone, Default)]
    struct Disk(Arc<Mutex<Vec<u8>>>);

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn busy_disk_delays_nobody_and_missing_records_are_counted() {
        let disk = Disk::default();
        let (mut records, writer) = WriterThread::start(disk.clone()).unwrap();
        let count = 3 * WAITING_RECORDS;
        let busy = disk.0.lock().unwrap();
        (0..count).for_each(|_| records.write_all(b"x\n").unwrap());
        drop(busy);
        // Unlike the end of a program, this waits for as long as it takes.
        writer.queue.close();
        assert!(writer.ended.recv().is_err());
        let written = String::from_utf8(disk.0.lock().unwrap().clone()).unwrap();
        let (notes, whole): (Vec<_>, Vec<_>) = written.lines().partition(|line| line.contains("missing"));
        let missing: usize = notes.iter().map(|note| note.split(' ').next().unwrap().parse::<usize>().unwrap()).sum();
        assert!(missing >= WAITING_RECORDS, "{missing}");
        assert_eq!(whole.len() + missing, count);
    }
}
