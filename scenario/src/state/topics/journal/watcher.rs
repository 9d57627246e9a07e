//! Reconciles what a watcher has seen with what the node knows.
//!
//! A watcher can only guess why a node doesn't answer. So when it gets the node's own journal, that
//! replaces its incidents, except for:
//!
//! - Anything from before that journal begins. The node has forgotten it, or has no data directory.
//! - A silence for which the node knows no cause. The cause was the network.
//! - The fact that a start had a new identity. The node can't know that another one ran in its
//!   place.
//!
//! Their clocks differ, so times within [`CLOCK_TOLERANCE`] are the same.

use super::{Journal, about_runs, ends_run, last_about_runs, starts};
use crate::state::limits::{CLOCK_TOLERANCE, JOURNAL_RUNS, NOTICED_WITHIN};
use crate::state::records::{Happening, Incident};
use crate::state::topics::bounded::push_bounded;
use rumormill_node::proto::Time;
use std::time::Duration;

impl Journal {
    /// Replaces the incidents that the watcher has observed with those in `own`, the node's own
    /// journal.
    pub(crate) fn adopt(&mut self, own: Vec<Incident>) {
        let Some(first) = own.iter().map(|incident| incident.at).min() else { return };
        self.count_missed_restarts(&own);

        self.incidents.retain(|seen| match seen.what {
            Happening::Silent { time } => {
                !explains_silence(&own, seen.at, time.unwrap_or_default())
            }
            _ => is_before(seen, first),
        });
        for incident in own {
            self.add(incident);
        }
    }

    /// Returns whether the journal already has an incident. A node repeats its incidents to a
    /// watcher that reconnects.
    pub(crate) fn contains(&self, incident: &Incident) -> bool {
        self.incidents.iter().any(|known| {
            known.what == incident.what && distance(known.at, incident.at) < CLOCK_TOLERANCE
        })
    }

    /// Records that the node answers its watcher again. Unless it has restarted in between, its
    /// outage was only a silence.
    pub(crate) fn note_answer(&mut self, now: Time) {
        if let Some(last) = last_about_runs(&mut self.incidents)
            && matches!(last.what, Happening::Down { .. } | Happening::Silent { time: None })
        {
            last.what = Happening::Silent { time: Some(now.since(last.at)) };
        }
    }

    /// Records that the watched node started at `at` with a different id than it had before.
    pub(crate) fn note_new_identity(&mut self, at: Time) {
        push_bounded(&mut self.new_identities, at, JOURNAL_RUNS);
    }

    /// Returns whether the node had a new id when it started at the time `start`. A new id is
    /// attributed to the start that is closest to when the watcher saw that id.
    pub(super) fn has_new_identity(&self, start: Time) -> bool {
        self.new_identities.iter().any(|seen| {
            distance(start, *seen) < CLOCK_TOLERANCE && self.closest_start(*seen) == Some(start)
        })
    }

    fn closest_start(&self, at: Time) -> Option<Time> {
        starts(&self.incidents).min_by_key(|start| distance(*start, at))
    }
}

/// Returns whether a node's own journal explains why the node didn't answer its watcher: it records
/// a stop or an interruption during that silence, or just before the watcher noticed it.
fn explains_silence(own: &[Incident], from: Time, length: Duration) -> bool {
    let mut outages = about_runs(own).filter(|incident| incident.what != Happening::Started);
    outages.any(|outage| from <= outage.at + NOTICED_WITHIN && outage.at <= from + length)
}

/// Returns whether an incident that a watcher saw is older than `first`, the start of the node's
/// own journal. The clock tolerance doesn't apply to a node's stop, because a restart can be
/// quicker than that tolerance.
fn is_before(seen: &Incident, first: Time) -> bool {
    let tolerance = if ends_run(&seen.what) { Duration::ZERO } else { CLOCK_TOLERANCE };
    seen.at + tolerance < first
}

const fn distance(one: Time, other: Time) -> Duration {
    Duration::from_micros(one.0.abs_diff(other.0))
}
