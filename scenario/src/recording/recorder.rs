//! Writes a run to a file while it takes place. A queue and a separate thread prevent nodes from
//! waiting for the disk.

use super::limits::{FINISH_TIMEOUT, FLUSH_INTERVAL, MAX_LINE_BYTES, QUEUE_LINES, WRITE_BYTES};
use crate::state::{EventQueue, Record, RunEvent, RunInfo};
use rumormill_node::proto::{EventSink, Time};
use rumormill_node::util::lock;
use std::collections::HashMap;
use std::io::{self, Write};
use std::mem::{Discriminant, discriminant};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

/// Records a run. When it is dropped or [finished](Recorder::finish), it writes the queued lines.
pub struct Recorder {
    queue: Arc<EventQueue>,
    /// The time at which the run ended, which the writer thread puts in the last line.
    end: Arc<OnceLock<Time>>,
    /// The last recorded run event of each kind that describes a state, so that a repetition is not
    /// written.
    states: Mutex<HashMap<Discriminant<RunEvent>, RunEvent>>,
    result: Receiver<Result<(), String>>,
}

impl Recorder {
    /// Records to a destination that is open already, which warnings call `path`. It's dropped
    /// after the last line. If writing fails later, `on_failure` is called once, and the run
    /// continues.
    ///
    /// # Errors
    /// If the header cannot be written.
    pub fn new(
        out: Box<dyn Write + Send>,
        path: &Path,
        run: &RunInfo,
        on_failure: impl FnOnce(&str) + Send + 'static,
    ) -> io::Result<Self> {
        let path = path.display().to_string();
        let on_failure = move |reason: &str| {
            on_failure(&format!(
                "the recording {path} ends here: {reason}; the run continues without it"
            ))
        };
        Self::start(out, run, on_failure, QUEUE_LINES)
    }

    pub(super) fn start<W: Write + Send + 'static>(
        out: W,
        run: &RunInfo,
        on_failure: impl FnOnce(&str) + Send + 'static,
        capacity: usize,
    ) -> io::Result<Self> {
        let queue = EventQueue::with_capacity(capacity);
        let end = Arc::new(OnceLock::new());
        let mut writer = Writer {
            out,
            buffer: Vec::with_capacity(WRITE_BYTES),
            start: run.start,
            queue: Arc::clone(&queue),
        };
        run.write(&mut writer.buffer)?;
        writer.flush()?;
        let (sender, result) = mpsc::channel();
        let end_of_run = Arc::clone(&end);
        thread::Builder::new().name("recorder".into()).spawn(move || {
            let result = writer.run(&end_of_run).map_err(|error| writer.fail(&error, on_failure));
            // The writer is dropped before the result is sent, because a compressor writes its last
            // bytes when it is dropped.
            drop(writer);
            // A failed send is ignored, because the receiver may have timed out.
            let _ = sender.send(result);
        })?;
        Ok(Self { queue, end, states: Mutex::default(), result })
    }

    /// Returns a sink through which nodes send their events to the recording.
    pub fn sink(&self) -> EventSink {
        self.queue.sink()
    }

    /// Records a run event, which is a change that no node reports, such as a fault.
    pub fn control(&self, at: Time, control: RunEvent) {
        if !control.is_recorded() {
            return;
        }

        let mut states = lock(&self.states);
        // Once a list has been amended, repeating its last recorded form is a change again.
        states.retain(|_, earlier| !is_outdated(earlier, &control));

        let kind = discriminant(&control);
        if states.get(&kind) == Some(&control) {
            return;
        }
        // A control that does not fit into the queue is not remembered, so that a repetition is
        // written.
        if self.queue.try_push(Record::Control { at, control: control.clone() }, false)
            && control.is_state()
        {
            states.insert(kind, control);
        }
    }

    /// Blocks until half of the recorder's queue is free or `cancelled` is set. A run in virtual
    /// time calls this so that no events are lost.
    pub fn wait_for_room(&self, cancelled: &AtomicBool) {
        self.queue.wait_for_room(2, cancelled);
    }

    /// Ends the recording at time `at`, and writes the queued lines. Waits at most `timeout` for
    /// the disk.
    ///
    /// # Errors
    /// Why the recording ended early.
    pub fn finish(self, at: Time, timeout: Duration) -> Result<(), String> {
        self.end.get_or_init(|| at);
        self.close(timeout)
    }

    fn close(&self, timeout: Duration) -> Result<(), String> {
        self.queue.close();
        let result = self.result.recv_timeout(timeout);
        result.unwrap_or_else(|_| Err("the disk did not accept the last lines in time".to_owned()))
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        if !self.queue.is_closed() {
            let _ = self.close(FINISH_TIMEOUT);
        }
    }
}

/// Returns whether a `later` run event of another kind has changed what an `earlier` one says.
const fn is_outdated(earlier: &RunEvent, later: &RunEvent) -> bool {
    use RunEvent::{Cuts, FaultChanges, Faults, LinkChanges, Links};
    matches!(
        (earlier, later),
        (Faults { .. }, FaultChanges { .. })
            | (FaultChanges { .. }, Faults { .. })
            | (Links { .. } | Cuts { .. }, LinkChanges { .. })
            | (LinkChanges { .. }, Links { .. } | Cuts { .. })
    )
}

struct Writer<W> {
    out: W,
    buffer: Vec<u8>,
    start: Time,
    queue: Arc<EventQueue>,
}

impl<W: Write> Writer<W> {
    /// Writes queued records to the file until the queue is closed and empty.
    fn run(&mut self, end: &OnceLock<Time>) -> io::Result<()> {
        let mut lines = Vec::new();
        let mut last = self.start;
        loop {
            // Waiting for a batch of lines keeps the writes large.
            self.queue.wait_for_batch(FLUSH_INTERVAL);
            let is_closed = self.queue.is_closed();
            let lost = self.queue.drain(&mut lines);
            for line in &lines {
                self.write(line)?;
            }
            last = lines.last().map_or(last, Record::at);
            if lost > 0 {
                self.write(&Record::Control { at: last, control: RunEvent::Lost { count: lost } })?;
            }
            if is_closed {
                if let Some(at) = end.get() {
                    self.write(&Record::Control { at: *at, control: RunEvent::End })?;
                }
                return self.flush();
            }
            self.flush()?;
        }
    }

    fn write(&mut self, line: &Record) -> io::Result<()> {
        if let Err(error) = line.write_within(MAX_LINE_BYTES, self.start, &mut self.buffer) {
            tracing::warn!(%error, "cannot serialize a line of the recording");
        }
        if self.buffer.len() >= WRITE_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        // Flushing an empty buffer would make a compressor add an empty block.
        if self.buffer.is_empty() {
            return Ok(());
        }
        self.out.write_all(&self.buffer)?;
        self.out.flush()?;
        self.buffer.clear();
        Ok(())
    }

    fn fail(&mut self, error: &io::Error, on_failure: impl FnOnce(&str)) -> String {
        let reason = match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                format!("the disk is full ({error})")
            }
            _ => format!("it cannot be written ({error})"),
        };
        self.queue.close();
        self.queue.drain(&mut Vec::new());
        on_failure(&reason);
        reason
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::{Reader, destination};
    use crate::state::limits::QUEUE_RESERVE;
    use rumormill_node::proto::{ConnectionId, Event, NodeEvent};
    use std::sync::mpsc::{Sender, channel};

    const START: Time = Time(1_000_000);

    fn info() -> RunInfo {
        RunInfo { title: "test".to_owned(), start: START, speed_percent: 100, ..RunInfo::default() }
    }

    fn warning(number: u64) -> NodeEvent {
        NodeEvent {
            at: Time(START.0 + number),
            node: 0,
            event: Event::Warning { text: number.to_string() },
        }
    }

    fn unexpected_failure(reason: &str) {
        panic!("{reason}");
    }

    #[test]
    fn list_is_recorded_again_after_it_was_amended() {
        let whole = RunEvent::Faults { faults: Vec::new() };
        let amendment = RunEvent::FaultChanges { faults: Vec::new(), ended: vec![1] };

        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("run.jsonl");
        let file = std::fs::File::create(&path).unwrap();
        let recorder = Recorder::start(file, &info(), unexpected_failure, QUEUE_LINES).unwrap();
        for control in [&whole, &amendment, &whole, &amendment] {
            recorder.control(START, control.clone());
        }
        drop(recorder);

        assert_eq!(std::fs::read_to_string(&path).unwrap().matches("\"control\"").count(), 4);
    }

    /// An output whose writes after the header wait for `resume`.
    struct BlockedOutput {
        write_started: Sender<()>,
        resume: Receiver<()>,
        written: Arc<Mutex<Vec<u8>>>,
    }

    impl Write for BlockedOutput {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let mut written = self.written.lock().unwrap();
            if !written.is_empty() {
                drop(written);
                let _ = self.write_started.send(());
                let _ = self.resume.recv();
                written = self.written.lock().unwrap();
            }
            written.extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    struct Blocked {
        recorder: Recorder,
        write_started: Receiver<()>,
        /// All writes continue when it is dropped.
        resume: Sender<()>,
        written: Arc<Mutex<Vec<u8>>>,
    }

    fn blocked(capacity: usize) -> Blocked {
        let ((started, write_started), (resume, resumed)) = (channel(), channel());
        let written = Arc::new(Mutex::new(Vec::new()));
        let out =
            BlockedOutput { write_started: started, resume: resumed, written: written.clone() };
        let recorder = Recorder::start(out, &info(), unexpected_failure, capacity).unwrap();
        Blocked { recorder, write_started, resume, written }
    }

    /// An output with room for a number of bytes.
    struct FullDisk(usize);

    impl Write for FullDisk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            if bytes.len() > self.0 {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.0 -= bytes.len();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn lines(path: &std::path::Path) -> Vec<Record> {
        let mut reader = Reader::open(path).unwrap();
        let mut lines = Vec::new();
        while let Some(line) = reader.next().unwrap() {
            lines.push(line);
        }
        assert!(!reader.is_truncated);
        lines
    }

    fn record_to(path: &Path) -> io::Result<Recorder> {
        Recorder::new(Box::new(destination::open(path)?), path, &info(), unexpected_failure)
    }

    #[test]
    fn events_and_controls_are_written_in_order() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("run.jsonl");
        let recorder = record_to(&path).unwrap();
        let sink = recorder.sink();
        let cut = RunEvent::Cuts { pairs: vec![(0, 1)] };
        for number in 0..1_000 {
            sink(warning(number));
            // Repetitions are not written.
            recorder.control(Time(START.0 + number), cut.clone());
        }
        recorder.control(Time(START.0 + 1_000), RunEvent::Cuts { pairs: Vec::new() });
        recorder.control(Time(START.0 + 1_001), cut.clone());
        recorder.finish(Time(START.0 + 2_000), FINISH_TIMEOUT).unwrap();
        let lines = lines(&path);
        assert_eq!(lines.len(), 1_000 + 3 + 1);
        assert_eq!(lines[0], Record::Event(warning(0)));
        assert_eq!(lines[1], Record::Control { at: START, control: cut });
        assert_eq!(lines[1_000], Record::Event(warning(999)));
        assert_eq!(
            lines.last(),
            Some(&Record::Control { at: Time(START.0 + 2_000), control: RunEvent::End })
        );
        // Events after the end are ignored.
        sink(warning(9));
    }

    #[test]
    fn dropped_recorder_writes_the_queued_lines() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("run.jsonl");
        let recorder = record_to(&path).unwrap();
        recorder.sink()(warning(1));
        drop(recorder);
        assert_eq!(lines(&path), [Record::Event(warning(1))]);
    }

    #[test]
    fn existing_file_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("notes.txt");
        std::fs::write(&path, "text").unwrap();
        let error = destination::open(&path).err().unwrap();
        assert!(error.to_string().contains("exists"), "{error}");
        assert_eq!(std::fs::read(&path).unwrap(), b"text");
    }

    #[test]
    fn slow_disk_does_not_block_nodes_and_lost_events_are_counted() {
        const CAPACITY: usize = 64;
        let Blocked { recorder, write_started, resume, written } = blocked(CAPACITY);
        let sink = recorder.sink();
        sink(warning(0));
        write_started.recv().unwrap();
        for number in 0..CAPACITY as u64 {
            sink(NodeEvent {
                event: Event::PeerHeight { connection: ConnectionId(1), height: number },
                ..warning(number)
            });
        }
        for number in 0..CAPACITY as u64 {
            sink(warning(number));
        }
        drop(resume);
        recorder.finish(START, FINISH_TIMEOUT).unwrap();
        let text = String::from_utf8(written.lock().unwrap().clone()).unwrap();
        assert_eq!(text.matches("peer-height").count(), CAPACITY - CAPACITY / QUEUE_RESERVE);
        let last: Vec<&str> = text.lines().rev().take(2).collect();
        assert!(
            last[0].contains("\"end\"") && last[1].contains("{\"control\":\"lost\",\"count\":64}"),
            "{last:?}"
        );
    }

    #[test]
    fn full_disk_is_reported_once() {
        let failures = Arc::new(Mutex::new(Vec::new()));
        let reported = failures.clone();
        let on_failure = move |reason: &str| reported.lock().unwrap().push(reason.to_owned());
        let recorder = Recorder::start(FullDisk(400), &info(), on_failure, QUEUE_LINES).unwrap();
        let sink = recorder.sink();
        for number in 0..10_000 {
            sink(warning(number));
        }
        // Returns, although nothing is written any more.
        recorder.wait_for_room(&AtomicBool::new(false));
        let result = recorder.finish(START, FINISH_TIMEOUT);
        let failures = failures.lock().unwrap();
        assert_eq!(failures.len(), 1);
        assert!(failures[0].contains("the disk is full"), "{failures:?}");
        assert_eq!(result.as_ref(), Err(&failures[0]));
    }

    #[test]
    fn full_disk_at_the_start_is_an_error() {
        assert!(Recorder::start(FullDisk(10), &info(), unexpected_failure, QUEUE_LINES).is_err());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn devices_can_be_written() {
        let error = record_to("/dev/full".as_ref()).err().unwrap();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        let recorder = record_to("/dev/null".as_ref()).unwrap();
        assert_eq!(recorder.finish(START, FINISH_TIMEOUT), Ok(()));
    }

    #[test]
    fn run_that_waits_for_room_loses_no_events() {
        let Blocked { recorder, resume, written, .. } = blocked(8);
        drop(resume);
        let sink = recorder.sink();
        for number in 0..200 {
            recorder.wait_for_room(&AtomicBool::new(false));
            sink(warning(number));
        }
        recorder.finish(START + Duration::from_secs(1), FINISH_TIMEOUT).unwrap();
        let text = String::from_utf8(written.lock().unwrap().clone()).unwrap();
        assert!(text.lines().count() == 202 && !text.contains("\"lost\""), "{text}");
    }

    #[test]
    fn waiting_for_room_ends_when_the_run_is_cancelled() {
        let Blocked { recorder, write_started, resume, .. } = blocked(8);
        let sink = recorder.sink();
        sink(warning(0));
        write_started.recv().unwrap();
        (0..8).for_each(|number| sink(warning(number)));
        recorder.wait_for_room(&AtomicBool::new(true));
        drop(resume);
        recorder.wait_for_room(&AtomicBool::new(false));
    }

    #[test]
    fn dropped_control_is_written_when_it_is_repeated() {
        let Blocked { recorder, write_started, resume, written } = blocked(8);
        let sink = recorder.sink();
        sink(warning(0));
        write_started.recv().unwrap();
        (0..8).for_each(|number| sink(warning(number)));
        let cut = RunEvent::Cuts { pairs: vec![(0, 1)] };
        recorder.control(START, cut.clone());
        drop(resume);
        recorder.wait_for_room(&AtomicBool::new(false));
        recorder.control(START, cut.clone());
        recorder.control(START, cut);
        recorder.finish(START, FINISH_TIMEOUT).unwrap();
        let text = String::from_utf8(written.lock().unwrap().clone()).unwrap();
        assert!(text.contains("{\"control\":\"lost\",\"count\":1}"), "{text}");
        assert_eq!(text.lines().filter(|line| line.contains("cuts")).count(), 1, "{text}");
    }
}
