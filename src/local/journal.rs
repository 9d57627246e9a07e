//! A node's journal of incidents on disk, and an empty marker file that exists only while the node
//! runs.
//!
//! If a run finds the marker, the previous one did not end cleanly, and was last alive when the
//! marker was modified. Neither setting that time nor removing the file needs free space. The node
//! holds a lock on it, by which others tell a frozen node from a dead one.
//!
//! An incident is saved with the time that the system clock showed, and that never changes: nobody
//! can tell whether the clock was wrong then, or is wrong now.

use super::lock_holder;
use rumormill_node::proto::Time;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::text_file::TextReader;
use rumormill_scenario::state::{Happening, Incident};
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// The name of the journal file, which has one JSON [`Incident`] per line.
pub(crate) const JOURNAL_FILE: &str = "journal.jsonl";
/// The name under which a journal is kept if it could not be read to its end.
const BROKEN_FILE: &str = "journal.jsonl.broken";
pub(crate) const RUNNING_FILE: &str = "running";
/// Largest journal that is read, in bytes: many times a full one.
const MAX_FILE: usize = 1 << 20;

/// The writer of a node's journal and of its `running` marker file. If they cannot be written, the
/// node runs all the same, and its store reports the full disk.
pub(crate) struct JournalFiles {
    directory: PathBuf,
    saved_journal: Vec<Incident>,
    /// Maps each incident's time in this run to the time that is saved for it in the file.
    saved_times: BTreeMap<Time, Time>,
    marker: Option<File>,
}

impl JournalFiles {
    pub(crate) fn new(directory: &Path) -> Self {
        Self {
            directory: directory.to_owned(),
            saved_journal: Vec::new(),
            saved_times: BTreeMap::new(),
            marker: None,
        }
    }

    /// Loads the incidents of earlier runs, and appends a crash if the last one didn't end cleanly.
    /// All returned times are before `start`.
    pub(crate) fn earlier_runs(&mut self, start: Time) -> Vec<Incident> {
        let (mut incidents, is_complete) = read(&self.directory);
        if !is_complete {
            // The journal is set aside, since the next save would overwrite the unread rest. If
            // renaming fails, that save fails too.
            let _ = fs::rename(self.directory.join(JOURNAL_FILE), self.directory.join(BROKEN_FILE));
        }
        add_at_last_heartbeat(&mut incidents, &self.directory, Happening::Crashed);

        // An incident from the future is shown just before the one that followed it.
        let mut next = start;
        for incident in incidents.iter_mut().rev() {
            let saved = incident.at;
            if saved >= start {
                incident.at = Time(next.0.saturating_sub(1));
            }
            self.saved_times.insert(incident.at, saved);
            next = incident.at;
        }
        incidents
    }

    /// Saves the journal if it has changed, and touches the `running` marker as a heartbeat. `lead`
    /// is how far the times of this run are ahead of the system clock.
    pub(crate) fn update(&mut self, journal: Vec<Incident>, lead: Duration) {
        self.save(journal, lead);

        if self.marker.is_none() {
            self.marker = self.create_marker();
        }
        // A marker that can't be touched is closed, so that the next update creates it again.
        if let Some(marker) = &self.marker
            && marker.set_modified(SystemTime::now()).is_err()
        {
            self.marker = None;
        }
    }

    /// Returns whether another node has taken over the directory's path, because this node's
    /// directory was deleted or moved.
    fn has_successor(&self) -> bool {
        lock_holder(&self.directory).is_some_and(|process| process != std::process::id())
    }

    fn create_marker(&self) -> Option<File> {
        let file = File::create(self.directory.join(RUNNING_FILE)).ok()?;
        // Locking may wait a moment for a watcher. It may also fail on a file system without locks,
        // where watchers go by the node's server alone.
        let _ = file.lock();
        Some(file)
    }

    /// Writes the journal if it has changed, and returns whether the file is up to date.
    fn save(&mut self, journal: Vec<Incident>, lead: Duration) -> bool {
        if self.has_successor() {
            return false;
        }
        if journal == self.saved_journal {
            return true;
        }

        // An incident keeps the time with which it was first saved. A new one gets the time that
        // the system clock showed.
        let earlier_times = std::mem::take(&mut self.saved_times);
        let mut text = String::new();
        for incident in &journal {
            let on_system_clock = Time(0) + incident.at.since(Time(0) + lead);
            let at = earlier_times.get(&incident.at).copied().unwrap_or(on_system_clock);
            self.saved_times.insert(incident.at, at);
            if let Ok(line) = serde_json::to_string(&Incident { at, ..incident.clone() }) {
                text.extend([&line, "\n"]);
            }
        }

        let is_saved = replace_file(&self.directory.join(JOURNAL_FILE), text.as_bytes()).is_ok();
        if is_saved {
            self.saved_journal = journal;
        }
        is_saved
    }

    /// Saves the journal for the last time, and removes the marker. `is_clean` says whether the
    /// node ends without a failure.
    pub(crate) fn finish(mut self, journal: Vec<Incident>, lead: Duration, is_clean: bool) {
        // If a failure can't be saved, the marker stays, so that it is at least reported as a
        // crash.
        let is_saved = self.save(journal, lead);
        if (is_saved || is_clean) && !self.has_successor() {
            // The marker is closed first, because Windows can't remove an open file.
            self.marker = None;
            let _ = fs::remove_file(self.directory.join(RUNNING_FILE));
        }
    }
}

/// How the last run of a node has ended.
pub(crate) struct Ending {
    pub at: Time,
    /// How the run ended, as a phrase such as `crashed or was killed`.
    pub reason: String,
    pub is_clean: bool,
}

impl Ending {
    /// Reads how the node in a data directory last ended, whichever user ran it. Returns `None`
    /// while its process exists, or if there is no journal.
    pub(crate) fn in_directory(directory: &Path) -> Option<Self> {
        Self::of(&inspect(directory))
    }

    pub(super) fn of(journal: &[Incident]) -> Option<Self> {
        let is_about_run = |what: &Happening| {
            what.ending().is_some() || matches!(what, Happening::Started | Happening::Silent { .. })
        };
        let end = journal.iter().rfind(|incident| is_about_run(&incident.what))?;
        Some(Self {
            at: end.at,
            reason: end.what.ending()?,
            is_clean: end.what == Happening::Stopped,
        })
    }
}

/// Returns whether the user lacks the permission to read the journal in a directory, or to enter
/// that directory.
pub(crate) fn is_forbidden(directory: &Path) -> bool {
    File::open(directory.join(JOURNAL_FILE))
        .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// Reads the journal of a node that doesn't answer, without changing its directory. The last
/// incident is `Silent` if the node's process still exists, and otherwise the end of its last run.
pub(super) fn inspect(directory: &Path) -> Vec<Incident> {
    let running = File::open(directory.join(RUNNING_FILE));
    let is_alive =
        running.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)));

    let (mut incidents, _) = read(directory);
    add_at_last_heartbeat(
        &mut incidents,
        directory,
        if is_alive { Happening::Silent { time: None } } else { Happening::Crashed },
    );
    incidents
}

/// Reads the saved incidents, skipping damaged lines. Also returns whether the file was read to its
/// end.
fn read(directory: &Path) -> (Vec<Incident>, bool) {
    let mut bytes = Vec::new();
    let length = File::open(directory.join(JOURNAL_FILE))
        .and_then(TextReader::new)
        .and_then(|file| file.take(MAX_FILE as u64 + 1).read_to_end(&mut bytes));
    let is_complete = match length {
        Ok(length) => length <= MAX_FILE,
        Err(error) => error.kind() == ErrorKind::NotFound,
    };

    let lines = bytes.split(|byte| *byte == b'\n');
    let incidents = lines.filter_map(|line| serde_json::from_slice(line).ok()).collect();
    (incidents, is_complete)
}

/// Appends an incident at the time of the node's last heartbeat, unless its run has ended cleanly.
fn add_at_last_heartbeat(incidents: &mut Vec<Incident>, directory: &Path, what: Happening) {
    let marker = fs::metadata(directory.join(RUNNING_FILE));
    let Ok(modified) = marker.and_then(|marker| marker.modified()) else { return };

    let heartbeat = Time(0) + modified.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let at = incidents.last().map_or(heartbeat, |last| last.at.max(heartbeat));
    incidents.push(Incident { at, what });
}

#[cfg(test)]
mod tests {
    use super::*;
    use Happening::{Crashed, Started, Stopped};

    const NO_LEAD: Duration = Duration::ZERO;

    fn saved(directory: &Path) -> Vec<Incident> {
        JournalFiles::new(directory).earlier_runs(Time::MAX)
    }

    fn happenings(directory: &Path) -> Vec<Happening> {
        saved(directory).into_iter().map(|incident| incident.what).collect()
    }

    fn times(incidents: &[Incident]) -> Vec<u64> {
        incidents.iter().map(|incident| incident.at.0).collect()
    }

    fn run_at(start: u64) -> Vec<Incident> {
        vec![
            Incident { at: Time(start), what: Started },
            Incident { at: Time(start + 10), what: Stopped },
        ]
    }

    #[test]
    fn only_a_run_without_a_saved_end_has_crashed() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        assert_eq!(happenings(directory), []);
        let mut files = JournalFiles::new(directory);
        files.update(run_at(1)[..1].to_vec(), NO_LEAD);
        assert_eq!(happenings(directory), [Started, Crashed]);

        let obstacle = directory.join("journal.jsonl.new");
        fs::create_dir(&obstacle).unwrap();
        JournalFiles::new(directory).finish(run_at(1), NO_LEAD, false);
        assert_eq!(happenings(directory), [Started, Crashed]);

        fs::remove_dir(obstacle).unwrap();
        files.finish(run_at(1), NO_LEAD, true);
        assert_eq!(happenings(directory), [Started, Stopped]);
    }

    #[test]
    fn others_tell_a_frozen_node_from_a_dead_one() {
        let directory = tempfile::tempdir().unwrap();
        let last = || inspect(directory.path()).pop().unwrap().what;
        let mut files = JournalFiles::new(directory.path());
        files.update(run_at(1)[..1].to_vec(), NO_LEAD);
        assert_eq!(last(), Happening::Silent { time: None });

        // Dropping the file would not release the lock while another test's child process is
        // between fork and exec.
        files.marker.as_ref().unwrap().unlock().unwrap();
        assert_eq!(last(), Crashed);

        files.finish(run_at(1), NO_LEAD, true);
        assert_eq!(last(), Stopped);
    }

    #[test]
    fn crash_has_the_time_of_the_last_beat() {
        let directory = tempfile::tempdir().unwrap();
        let alive = Duration::from_secs(1_700_000_000);
        File::create(directory.path().join(RUNNING_FILE))
            .unwrap()
            .set_modified(SystemTime::UNIX_EPOCH + alive)
            .unwrap();
        assert_eq!(saved(directory.path()), [Incident { at: Time(0) + alive, what: Crashed }]);
    }

    #[test]
    fn damage_costs_only_its_line_and_an_oversized_file_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let mut bytes = b"{\"at\":5,\"what\":\"started\"}\r\n\xff\0\n\
                          {\"at\":6,\"what\":\"stopped\"}\n{\"at\":7,\"wh"
            .to_vec();
        for length in [MAX_FILE, MAX_FILE + 1] {
            bytes.resize(length, 0);
            fs::write(directory.path().join(JOURNAL_FILE), &bytes).unwrap();
            assert_eq!(times(&saved(directory.path())), [5, 6]);
            assert_eq!(directory.path().join(BROKEN_FILE).exists(), length > MAX_FILE);
        }
    }

    #[test]
    fn run_with_a_clock_that_is_behind_changes_no_saved_time() {
        let directory = tempfile::tempdir().unwrap();
        JournalFiles::new(directory.path()).finish(run_at(900), NO_LEAD, true);

        let mut files = JournalFiles::new(directory.path());
        let earlier = files.earlier_runs(Time(100));
        assert_eq!(times(&earlier), [98, 99]);
        files.finish([earlier, run_at(100)].concat(), NO_LEAD, true);
        assert_eq!(times(&saved(directory.path())), [900, 910, 100, 110]);
    }

    #[test]
    fn clock_that_is_set_back_during_a_run_dates_only_later_incidents() {
        let directory = tempfile::tempdir().unwrap();
        let mut files = JournalFiles::new(directory.path());
        files.update(run_at(900)[..1].to_vec(), NO_LEAD);
        files.finish(run_at(900), Duration::from_micros(500), true);
        assert_eq!(times(&saved(directory.path())), [900, 410]);
    }
}
