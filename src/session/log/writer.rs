//! The thread that writes the log, and the queue that spares nodes the wait for the disk.

use super::Priority;
use rumormill_node::util::lock;
use rumormill_scenario::state::Queue;
use std::io::{self, Write};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tracing::Metadata;
use tracing_subscriber::fmt::MakeWriter;

/// Records that wait for the disk. Later ones are dropped and counted, routine ones first.
const WAITING_RECORDS: usize = 16_384;
/// How long the end of the program waits for a disk that hangs.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Takes records without waiting for the disk.
#[derive(Clone)]
pub struct Records {
    queue: Arc<Queue<(Priority, Vec<u8>)>>,
    priority: Priority,
}

impl Write for Records {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        self.queue.try_push((self.priority, record.to_vec()), self.priority == Priority::Routine);
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl MakeWriter<'_> for Records {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        self.clone()
    }

    fn make_writer_for(&self, metadata: &Metadata<'_>) -> Self {
        Self { priority: Priority::of(metadata), ..self.clone() }
    }
}

/// The thread that writes the records. Dropping this writes the remaining ones.
pub struct WriterThread {
    pub records: Records,
    /// Disconnected when the thread ends.
    ended: Mutex<Receiver<()>>,
}

impl WriterThread {
    pub fn start(mut write: impl FnMut(Priority, &[u8]) + Send + 'static) -> io::Result<Self> {
        let records = Records { queue: Queue::with_capacity(WAITING_RECORDS), priority: Priority::Routine };
        let (queue, (guard, ended)) = (Arc::clone(&records.queue), channel());
        std::thread::Builder::new().name("log".into()).spawn(move || {
            let (_guard, mut batch) = (guard, Vec::new());
            loop {
                queue.wait(Duration::MAX);
                // Read before the queue is drained, so that the records from before the end are written.
                let is_last = queue.is_closed();
                let dropped = queue.drain(&mut batch);
                batch.iter().for_each(|(priority, record)| write(*priority, record));
                if dropped > 0 {
                    let note = format!("{dropped} records are missing: they came faster than they could be written\n");
                    write(Priority::Warning, note.as_bytes());
                }
                if is_last {
                    return;
                }
            }
        })?;
        Ok(Self { records, ended: ended.into() })
    }
}

impl Drop for WriterThread {
    fn drop(&mut self) {
        self.records.queue.close();
        // Nothing is sent, so this returns when the thread ends.
        let _ = lock(&self.ended).recv_timeout(CLOSE_TIMEOUT);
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
        let thread =
            WriterThread::start(move |_, record| disk.send(String::from_utf8_lossy(record).into_owned()).unwrap()).unwrap();
        let lines = tracing_subscriber::fmt::layer().with_writer(thread.records.clone());
        let count = 3 * WAITING_RECORDS;
        tracing::subscriber::with_default(tracing_subscriber::registry().with(lines), || {
            (0..count).for_each(|_| tracing::info!("routine"));
            tracing::warn!("a warning");
            tracing::info!(name: super::super::USERS_PAYMENT, "a payment");
        });
        drop(thread);
        let (notes, whole): (Vec<_>, Vec<_>) = written.iter().partition(|record| record.contains("records are missing"));
        let missing: usize = notes.iter().map(|note| note.split(' ').next().unwrap().parse::<usize>().unwrap()).sum();
        assert!(missing >= WAITING_RECORDS, "{missing}");
        assert_eq!(whole.len() + missing, count + 2);
        assert!(matches!(&whole[..], [.., warning, payment] if warning.contains("a warning") && payment.contains("a payment")));
    }
}
