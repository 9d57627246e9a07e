//! Keeps the journal of a single node in its data directory, and notices when the node has not run.
//!
//! A thread wakes up every second. It saves the journal if that has changed, and sets the time of an empty file that exists only while
//! the node runs. If the next run finds that file, this one did not end cleanly, and was last alive at that time. Neither setting the
//! time nor removing the file needs free space.

use super::LiveRun;
use rumormill_node::proto::Time;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::state::{Happening, Incident, RunEvent};
use rumormill_scenario::system_time;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

/// An [`Incident`] in each line.
const JOURNAL_FILE: &str = "journal.jsonl";
const RUNNING_FILE: &str = "running";
/// Largest journal that is read, in bytes: many times a full one.
const MAX_FILE: u64 = 1 << 20;
const BEAT: Duration = Duration::from_secs(1);
/// A beat that takes this long was not just delayed by a busy machine.
const LATE_BEAT: Duration = Duration::from_secs(5);

/// Ends cleanly when it is dropped.
pub(super) struct Keeper {
    /// Receives whether the run has ended cleanly.
    end: mpsc::Sender<bool>,
    thread: Option<JoinHandle<()>>,
}

impl Keeper {
    /// Reports the earlier runs in a data directory, and follows this one. `report` adds a control to the run.
    pub(super) fn start(
        run: Arc<LiveRun>,
        directory: Option<PathBuf>,
        report: impl Fn(RunEvent) + Send + 'static,
    ) -> io::Result<Self> {
        let add = move |incidents: Vec<Incident>| {
            if !incidents.is_empty() {
                report(RunEvent::Incidents { node: 0, incidents });
            }
        };
        directory.iter().for_each(|directory| add(earlier_runs(directory, run.info().start)));
        let mut files = directory.map(Files::new);
        if let Some(files) = &mut files {
            // A node that crashes within its first second has started too, although its event may still be on its way.
            let mut journal = run.journal();
            journal.retain(|incident| incident.at <= run.info().start);
            journal.push(Incident { at: system_time(), what: Happening::Started });
            files.update(journal);
        }
        let (end, ended) = mpsc::channel();
        let keep = move || {
            let is_clean = loop {
                let before = (Instant::now(), system_time());
                match ended.recv_timeout(BEAT) {
                    Err(RecvTimeoutError::Timeout) => {
                        add(absence(before.1, before.0.elapsed(), system_time()).into_iter().collect())
                    }
                    end => break end.unwrap_or(true),
                }
                files.iter_mut().for_each(|files| files.update(run.journal()));
            };
            files.into_iter().for_each(|files| files.finish(run.journal(), is_clean));
        };
        Ok(Self { end, thread: Some(thread::Builder::new().name("journal".into()).spawn(keep)?) })
    }

    /// The next run is to report this one as crashed.
    pub(super) fn fail(self) {
        // The thread has ended only if it has panicked.
        let _ = self.end.send(false);
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        // These fail if the thread has got its answer already, or has panicked.
        let _ = self.end.send(true);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// What has delayed a beat that began at a time, took as long as `waited`, and ended `now`. A computer that sleeps does not count the
/// time that threads wait.
fn absence(at: Time, waited: Duration, now: Time) -> Option<Incident> {
    let time = now.since(at);
    let what = if time.saturating_sub(waited) >= LATE_BEAT { Happening::Slept { time } } else { Happening::Frozen { time } };
    (time >= LATE_BEAT).then_some(Incident { at, what })
}

/// The saved journal, and the crash with which it ends. Lines that cannot be read are left out: a node does not need them.
fn earlier_runs(directory: &Path, start: Time) -> Vec<Incident> {
    let text = read_text(&directory.join(JOURNAL_FILE), MAX_FILE).unwrap_or_default();
    let mut incidents: Vec<Incident> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    if let Ok(alive) = std::fs::metadata(directory.join(RUNNING_FILE)).and_then(|file| file.modified()) {
        let alive = Time(0) + alive.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        incidents.push(Incident { at: incidents.last().map_or(alive, |last| last.at.max(alive)), what: Happening::Crashed });
    }
    // The clock may have been set back.
    incidents.iter_mut().for_each(|incident| incident.at = incident.at.min(start));
    incidents
}

/// If they cannot be written, the node runs all the same. Its store reports a full disk.
struct Files {
    directory: PathBuf,
    saved: Vec<Incident>,
    running: Option<File>,
}

impl Files {
    const fn new(directory: PathBuf) -> Self {
        Self { directory, saved: Vec::new(), running: None }
    }

    fn update(&mut self, journal: Vec<Incident>) {
        self.save(journal);
        self.running = self.running.take().or_else(|| File::create(self.directory.join(RUNNING_FILE)).ok());
        self.running.take_if(|file| file.set_modified(SystemTime::now()).is_err());
    }

    fn save(&mut self, journal: Vec<Incident>) {
        let lines = || journal.iter().filter_map(|incident| serde_json::to_string(incident).ok()).map(|line| line + "\n");
        if journal != self.saved
            && replace_file(&self.directory.join(JOURNAL_FILE), lines().collect::<String>().as_bytes()).is_ok()
        {
            self.saved = journal;
        }
    }

    fn finish(mut self, mut journal: Vec<Incident>, is_clean: bool) {
        if !is_clean {
            journal.pop_if(|last| last.what == Happening::Stopped);
            return self.update(journal);
        }
        self.save(journal);
        // Windows removes no open files.
        self.running = None;
        let _ = std::fs::remove_file(self.directory.join(RUNNING_FILE));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn happenings(directory: &Path) -> Vec<Happening> {
        earlier_runs(directory, system_time()).into_iter().map(|incident| incident.what).collect()
    }

    #[test]
    fn only_a_run_without_a_clean_end_has_crashed() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(happenings(directory.path()), []);
        let journal = [Happening::Started, Happening::Stopped].map(|what| Incident { at: Time(1), what });
        let mut files = Files::new(directory.path().to_owned());
        files.update(journal[..1].to_vec());
        assert_eq!(happenings(directory.path()), [Happening::Started, Happening::Crashed]);
        files.finish(journal.to_vec(), true);
        assert_eq!(happenings(directory.path()), [Happening::Started, Happening::Stopped]);
        Files::new(directory.path().to_owned()).finish(journal.to_vec(), false);
        assert_eq!(happenings(directory.path()), [Happening::Started, Happening::Crashed], "after a panic");
    }

    #[test]
    fn crash_has_the_time_of_the_last_beat() {
        let directory = tempfile::tempdir().unwrap();
        let alive = Duration::from_secs(1_700_000_000);
        File::create(directory.path().join(RUNNING_FILE)).unwrap().set_modified(SystemTime::UNIX_EPOCH + alive).unwrap();
        std::fs::write(directory.path().join(JOURNAL_FILE), "{\"at\":5,\"what\":\"started\"}\r\nno JSON\n{\"at\":7,\"wh")
            .unwrap();
        let times: Vec<_> = earlier_runs(directory.path(), system_time()).iter().map(|incident| incident.at).collect();
        assert_eq!(times, [Time(5), Time(0) + alive]);
    }

    #[test]
    fn late_beat_is_a_freeze_or_a_sleep() {
        let after = |waited, passed| {
            absence(Time(0), Duration::from_secs(waited), Time(0) + Duration::from_secs(passed)).map(|incident| incident.what)
        };
        let time = Duration::from_secs(20);
        assert_eq!(
            [after(3, 3), after(20, 20), after(1, 20)],
            [None, Some(Happening::Frozen { time }), Some(Happening::Slept { time })]
        );
    }
}
