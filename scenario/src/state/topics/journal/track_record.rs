//! How a watched node has fared: its restarts, and its times of trouble.
//!
//! A *restart* is a start after an earlier run of the same node, so neither its first start nor one
//! with a new identity. Restarts count from [`TrackRecord::LENGTH`] before the watcher began, and
//! their number comes from one of two places:
//!
//! - The list of incidents, while at most half of its room for runs is used. The other half is a
//!   margin, because a node's own journal can add several incidents at once.
//! - From then on also a counter, which outlasts what the list drops.
//!
//! If the node's own journal was full before there was a counter, the number is only a lower bound.

use super::{Journal, about_runs, ends_run, starts};
use crate::state::limits::{CLOCK_TOLERANCE, JOURNAL_RUNS};
use crate::state::model::{Severity, TrackRecord, Trouble};
use crate::state::records::{Happening, Incident};
use rumormill_node::proto::Time;
use std::time::Duration;

impl Journal {
    /// Summarizes the journal as a track record of restarts and troubles. `began` is when the
    /// watcher began, and both times are counted from the Unix epoch.
    pub(crate) fn record(&self, began: Duration, now: Duration) -> TrackRecord {
        let troubles = self.incidents.iter().filter_map(|incident| self.trouble(incident, now));
        TrackRecord {
            since: about_runs(&self.incidents).next().map_or(now, time_of),
            restarts: self.restarts(began),
            troubles: troubles
                .filter(|trouble| trouble.until.saturating_add(TrackRecord::LENGTH) >= now)
                .collect(),
            has_more_restarts: self.cut_at.is_some_and(|at| is_counted(at, began)),
        }
    }

    /// Returns the period in which an incident kept the node from working as usual, if it did. A
    /// period that has not ended lasts until `now`.
    fn trouble(&self, incident: &Incident, now: Duration) -> Option<Trouble> {
        let at = time_of(incident);
        let mut later = about_runs(&self.incidents).filter(|other| other.at > incident.at);
        let moment =
            Trouble { from: at, until: at, severity: Severity::Warning, is_planned: false };

        Some(match &incident.what {
            what if ends_run(what) => Trouble {
                from: at,
                until: later.find(|other| other.what == Happening::Started).map_or(now, time_of),
                severity: Severity::Critical,
                is_planned: *what == Happening::Stopped,
            },
            Happening::Silent { time: None } => {
                Trouble { until: later.next().map_or(now, time_of), ..moment }
            }
            Happening::Frozen { time }
            | Happening::Slept { time }
            | Happening::Silent { time: Some(time) } => {
                Trouble { until: at.saturating_add(*time), ..moment }
            }
            Happening::Downloaded { time, .. } => {
                Trouble { from: at.saturating_sub(*time), severity: Severity::Notice, ..moment }
            }
            Happening::Banned { .. }
            | Happening::AddressBanned { .. }
            | Happening::Reorg { .. }
            | Happening::Reversed { .. } => moment,
            _ => return None,
        })
    }

    pub(super) fn restarts(&self, began: Duration) -> u64 {
        let mut has_run = false;
        let mut listed = 0;
        for Incident { at, what } in &self.incidents {
            let is_restart = *what == Happening::Started && has_run && !self.has_new_identity(*at);
            if is_restart && is_counted(*at, began) {
                listed += 1;
            }
            has_run |= matches!(what, Happening::Started | Happening::Stopped | Happening::Crashed);
        }
        self.counted_restarts.max(listed)
    }

    /// Updates the restart counter with an incident that is not in the journal yet.
    pub(super) fn count_restart(&mut self, incident: &Incident, began: Duration) {
        if about_runs(&self.incidents).count() <= JOURNAL_RUNS / 2 {
            return;
        }

        let is_restart =
            incident.what == Happening::Started && self.new_identities.last() != Some(&incident.at);
        self.counted_restarts = self.restarts(began) + u64::from(is_restart);
    }

    /// Updates the restart counter from the node's own journal, before that replaces the watcher's.
    pub(super) fn count_missed_restarts(&mut self, own: &[Incident]) {
        // Allow for one free place, because a restart loop evicts two incidents at a time.
        let is_full = about_runs(own).count() + 1 >= JOURNAL_RUNS;
        if self.counted_restarts > 0 {
            self.counted_restarts += self.missed_starts(own);
        } else if is_full {
            self.cut_at = about_runs(own).next().map(|first| first.at);
        }
    }

    /// Counts the starts in a node's own journal that happened while its watcher was away. The
    /// watcher has already seen the current one.
    fn missed_starts(&self, own: &[Incident]) -> u64 {
        let Some(previous) = starts(&self.incidents).nth_back(1) else { return 0 };
        let since_then =
            |incidents| starts(incidents).filter(|at| *at + CLOCK_TOLERANCE > previous).count();
        since_then(own).saturating_sub(since_then(&self.incidents)) as u64
    }
}

/// Returns whether a restart at `at` is recent enough to count for a watcher that started at
/// `began`.
fn is_counted(at: Time, began: Duration) -> bool {
    at + TrackRecord::LENGTH >= Time(0) + began
}

fn time_of(incident: &Incident) -> Duration {
    incident.at.since(Time(0))
}
