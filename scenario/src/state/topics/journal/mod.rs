//! What has happened to one node, through its restarts.
//!
//! A node keeps a journal about itself, and so does each of its watchers. A *run* lasts from a
//! start to the next stop, crash or failure, or until somebody finds the node down. These rules
//! hold for every journal:
//!
//! 1. The incidents are sorted by time, and those of the same time by arrival.
//! 2. Those that only a later version knows are left out.
//! 3. A peer has at most one penalty within [`SAME_MISBEHAVIOR`].
//! 4. A node that fails still shuts down in order, but only the failure is kept. Other reports of
//!    one end are all kept.
//! 5. Each [`Category`] has its own limit, so that restless peers displace neither a crash nor a
//!    ban. A full category drops its oldest incident, unless it has a restart loop: that gives up a
//!    round, so that it doesn't push out what led to it.
//!
//! | File | Job |
//! |---|---|
//! | `watcher` | Reconciles what a watcher has seen with what the node knows |
//! | `comebacks` | Finds the absence before a start, or before the arrival of a peer |
//! | `track_record` | Counts restarts, and lists the times of trouble |

mod comebacks;
mod track_record;
mod watcher;

pub(crate) use comebacks::Comeback;

use crate::state::limits::{JOURNAL_CONNECTIONS, JOURNAL_OTHERS, JOURNAL_RUNS, SAME_MISBEHAVIOR};
use crate::state::records::{Happening, Incident};
use rumormill_node::proto::Time;
use std::time::Duration;

/// The component name under which a crash loop is listed among a node's failures. Only the node's
/// journal shows such a loop.
pub(crate) const CRASHES: &str = "process";
/// The number of consecutive runs without a clean stop that make a crash loop.
const LOOP_CRASHES: usize = 3;
/// How long a node must keep running for its crash loop to be over.
const STABLE_RUN: Duration = Duration::from_secs(60);

/// The category of an incident. Each has its own limit in a journal.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Category {
    /// The start, the end or an interruption of the node's process.
    Run,
    Connection,
    Other,
}

impl Category {
    const fn of(incident: &Incident) -> Self {
        use Happening::{
            Crashed, Down, Failed, Frozen, Joined, Left, Penalized, Silent, Slept, Started, Stopped,
        };
        match incident.what {
            Started
            | Stopped
            | Crashed
            | Failed { .. }
            | Frozen { .. }
            | Slept { .. }
            | Down { .. }
            | Silent { .. } => Self::Run,
            Joined { .. } | Left { .. } | Penalized { .. } => Self::Connection,
            _ => Self::Other,
        }
    }

    const fn limit(self) -> usize {
        match self {
            Self::Run => JOURNAL_RUNS,
            Self::Connection => JOURNAL_CONNECTIONS,
            Self::Other => JOURNAL_OTHERS,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Journal {
    /// The latest incidents, oldest first. No other field of a journal is saved.
    incidents: Vec<Incident>,
    /// The number of restarts, once the list of incidents may no longer have them all, and 0 until
    /// then.
    counted_restarts: u64,
    /// The start of the node's own journal, if that was full when the watcher got it. Earlier
    /// restarts are unknown.
    cut_at: Option<Time>,
    /// The times at which the watcher saw the node start with another id. The node can't know that,
    /// so its own journal must not replace these.
    new_identities: Vec<Time>,
}

impl Journal {
    pub(crate) fn incidents(&self) -> &[Incident] {
        &self.incidents
    }

    /// Adds an incident that has just been observed, and counts it if it is a restart. `began` is
    /// when the observer began, counted from the Unix epoch.
    pub(crate) fn observe(&mut self, incident: Incident, began: Duration) {
        self.count_restart(&incident, began);
        self.add(incident);
    }

    /// Inserts an incident in order of time, unless it is unknown or redundant, and evicts an old
    /// one if the journal is full.
    pub(crate) fn add(&mut self, incident: Incident) {
        if incident.what == Happening::Unknown || self.repeats_penalty(&incident) {
            return;
        }

        let position = self.incidents.partition_point(|known| known.at <= incident.at);
        let previous =
            last_about_runs(&mut self.incidents[..position]).map(|previous| &mut previous.what);
        match (previous, &incident.what) {
            // Of a failure and the shutdown that goes with it, only the failure is kept.
            (Some(Happening::Failed { .. }), Happening::Stopped) => {}
            (Some(end @ Happening::Stopped), Happening::Failed { .. }) => *end = incident.what,
            _ => {
                let category = Category::of(&incident);
                self.incidents.insert(position, incident);
                self.enforce_limit(category);
            }
        }
    }

    /// Returns whether an incident is a penalty for a peer that the journal already has a penalty
    /// for, from shortly before the incident or any time after it.
    fn repeats_penalty(&self, incident: &Incident) -> bool {
        let Happening::Penalized { peer, .. } = &incident.what else { return false };
        self.incidents.iter().any(|known| {
            let Happening::Penalized { peer: other, .. } = &known.what else { return false };
            other.id == peer.id && incident.at.since(known.at) < SAME_MISBEHAVIOR
        })
    }

    fn enforce_limit(&mut self, category: Category) {
        let all = 0..self.incidents.len();
        let positions: Vec<usize> =
            all.filter(|position| Category::of(&self.incidents[*position]) == category).collect();
        if positions.len() <= category.limit() {
            return;
        }

        match self.repeated_failure(&positions) {
            Some([start, failure]) => {
                self.incidents.remove(failure);
                self.incidents.remove(start);
            }
            None => {
                self.incidents.remove(positions[0]);
            }
        }
    }

    /// Finds the first round of a restart loop among the incidents at `positions`: a start,
    /// followed by the same failure as before that start. Returns the positions of the two. The
    /// latest incident is never one of them.
    fn repeated_failure(&self, positions: &[usize]) -> Option<[usize; 2]> {
        let what = |position: usize| &self.incidents[position].what;
        for window in positions.windows(4) {
            if let [failure, start, again, _later] = *window
                && matches!(what(failure), Happening::Failed { .. })
                && *what(start) == Happening::Started
                && what(again) == what(failure)
            {
                return Some([start, again]);
            }
        }
        None
    }

    /// The number of crashes in a row, if the node is in a crash loop.
    pub(crate) fn crash_loop(&self, now: Time) -> Option<usize> {
        let mut crashes = 0;
        // Walk back in time, until a clean stop or a stable stretch before `end`.
        let mut end = now;
        for Incident { at, what } in about_runs(&self.incidents).rev() {
            match what {
                Happening::Stopped => break,
                _ if end.since(*at) >= STABLE_RUN => break,
                Happening::Started => {}
                Happening::Crashed | Happening::Failed { .. } => crashes += 1,
                _ => continue,
            }
            end = *at;
        }
        (crashes >= LOOP_CRASHES).then_some(crashes)
    }

    /// Returns whether the last thing that the node did was to shut down cleanly.
    pub(crate) fn ends_cleanly(&self) -> bool {
        about_runs(&self.incidents).next_back().is_some_and(|last| last.what == Happening::Stopped)
    }

    /// Returns the start and the end of the node's latest sleep or freeze, or `None` if the node
    /// has started since.
    pub(crate) fn last_absence(&self) -> Option<(Time, Time)> {
        about_runs(&self.incidents).next_back()?.absence()
    }
}

/// Iterates over the starts, ends and interruptions of the node's process.
fn about_runs(incidents: &[Incident]) -> impl DoubleEndedIterator<Item = &Incident> {
    incidents.iter().filter(|incident| Category::of(incident) == Category::Run)
}

fn last_about_runs(incidents: &mut [Incident]) -> Option<&mut Incident> {
    incidents.iter_mut().rfind(|incident| Category::of(incident) == Category::Run)
}

fn starts(incidents: &[Incident]) -> impl DoubleEndedIterator<Item = Time> {
    incidents
        .iter()
        .filter(|incident| incident.what == Happening::Started)
        .map(|incident| incident.at)
}

pub(crate) const fn ends_run(what: &Happening) -> bool {
    matches!(
        what,
        Happening::Stopped | Happening::Crashed | Happening::Failed { .. } | Happening::Down { .. }
    )
}

#[cfg(test)]
mod tests;
