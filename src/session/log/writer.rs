//! The queue of `tracing-appender`, which spares nodes the wait for the disk, with room for the
//! records of higher priorities.

use super::Priority;
use rumormill_node::util::catch_panic;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tracing::Metadata;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::fmt::MakeWriter;

/// The capacity of the queue of log records that wait for the disk. Further ones are dropped and
/// counted, routine ones first.
const QUEUE_CAPACITY: usize = 16_384;
/// How long the end of the program waits for queued log records if the disk hangs.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the end of the program checks whether all log records have been written.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Priority {
    /// All log priorities, indexed by their discriminants.
    const ALL: [Self; 3] = [Self::Routine, Self::Warning, Self::Payment];

    /// Returns the queue length up to which records of this priority are accepted.
    fn room(self) -> usize {
        match self {
            Self::Routine => QUEUE_CAPACITY / 2,
            Self::Warning => QUEUE_CAPACITY / 4 * 3,
            Self::Payment => QUEUE_CAPACITY,
        }
    }
}

#[derive(Default)]
struct Counts {
    waiting: AtomicUsize,
    /// The number of log records that were dropped since the last line that reported any.
    dropped: AtomicUsize,
}

/// A log writer that queues records without waiting for the disk.
#[derive(Clone)]
pub(super) struct QueueWriter {
    queue: NonBlocking,
    counts: Arc<Counts>,
    priority: Priority,
}

impl Write for QueueWriter {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        let admit = |waiting| (waiting < self.priority.room()).then_some(waiting + 1);
        if self.counts.waiting.try_update(Ordering::Relaxed, Ordering::Relaxed, admit).is_ok() {
            // The queue carries only bytes, so the first one is the priority.
            self.queue.write_all(&[&[self.priority as u8], record].concat())?;
        } else {
            self.counts.dropped.fetch_add(1, Ordering::Relaxed);
        }
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl MakeWriter<'_> for QueueWriter {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        self.clone()
    }

    fn make_writer_for(&self, metadata: &Metadata<'_>) -> Self {
        Self { priority: Priority::of(metadata), ..self.clone() }
    }
}

/// The consuming end of the log's queue, which writes each record and logs how many were dropped.
struct Output<F> {
    write: F,
    counts: Arc<Counts>,
}

impl<F: FnMut(Priority, &[u8])> Write for Output<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let [priority, record @ ..] = bytes {
            (self.write)(Priority::ALL[usize::from(*priority)], record);
        }
        if let dropped @ 1.. = self.counts.dropped.swap(0, Ordering::Relaxed) {
            let note = format!(
                "{dropped} records are missing: they came faster than they could be written\n"
            );
            (self.write)(Priority::Warning, note.as_bytes());
        }
        self.counts.waiting.fetch_sub(1, Ordering::Relaxed);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A handle to the thread that writes log records. Dropping it writes the remaining records.
pub(super) struct WriterThread {
    pub records: QueueWriter,
    guard: Option<WorkerGuard>,
}

impl WriterThread {
    pub(super) fn start(write: impl FnMut(Priority, &[u8]) + Send + 'static) -> io::Result<Self> {
        let counts = Arc::new(Counts::default());
        let output = Output { write, counts: Arc::clone(&counts) };
        let builder =
            NonBlockingBuilder::default().buffered_lines_limit(QUEUE_CAPACITY).thread_name("log");
        // The builder panics if the system refuses a thread.
        let (queue, guard) =
            catch_panic(|| builder.finish(output)).ok_or(io::ErrorKind::QuotaExceeded)?;
        Ok(Self {
            records: QueueWriter { queue, counts, priority: Priority::Routine },
            guard: Some(guard),
        })
    }
}

impl Drop for WriterThread {
    fn drop(&mut self) {
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while self.records.counts.waiting.load(Ordering::Relaxed) > 0 {
            if Instant::now() >= deadline {
                // Leak the guard. Dropping it would time out too, and say so on standard output,
                // which may carry JSON.
                return std::mem::forget(self.guard.take());
            }
            std::thread::sleep(CLOSE_POLL_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::sync_channel;
    use tracing_subscriber::layer::SubscriberExt;

    #[test]
    fn busy_disk_delays_nobody_and_only_routine_records_are_missing() {
        // The disk is busy until the test takes what it is given.
        let (disk, written) = sync_channel(0);
        let thread = WriterThread::start(move |_, record| {
            disk.send(String::from_utf8_lossy(record).into_owned()).unwrap()
        })
        .unwrap();
        let lines = tracing_subscriber::fmt::layer().with_writer(thread.records.clone());
        let count = 3 * QUEUE_CAPACITY;
        tracing::subscriber::with_default(tracing_subscriber::registry().with(lines), || {
            (0..count).for_each(|_| tracing::info!("routine"));
            tracing::warn!("a warning");
            tracing::info!(name: super::super::USERS_PAYMENT, "a payment");
        });
        let (notes, whole): (Vec<_>, Vec<_>) =
            std::iter::from_fn(|| Some(written.recv_timeout(Duration::from_secs(60)).unwrap()))
                .take_while(|record| !record.contains("a payment"))
                .partition(|record| record.contains("records are missing"));
        let missing: usize = notes
            .iter()
            .map(|note| note.split(' ').next().unwrap().parse::<usize>().unwrap())
            .sum();
        assert!(missing >= QUEUE_CAPACITY, "{missing}");
        assert_eq!(whole.len() + missing, count + 1);
        assert!(whole.last().unwrap().contains("a warning"));
    }
}
