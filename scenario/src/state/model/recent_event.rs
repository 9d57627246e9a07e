//! What has happened in a run, apart from its traffic.

use super::{Reorg, Severity};
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A peer that joined or left, a ban, a reorg, a fault, or the like. Repeats are one event, and so
/// is what several nodes do at the same moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentEvent {
    /// When it last happened; for several nodes, to the first of them.
    pub at: Duration,
    /// `None` if it belongs to the normal life of a network.
    pub severity: Option<Severity>,
    /// The observed nodes that it is about; empty if it is about the whole run.
    pub nodes: BTreeSet<u32>,
    /// `carol joined`
    pub text: String,
    /// The reorg that it stands for.
    pub reorg: Option<Arc<Reorg>>,
    /// The time of day of [`at`](Self::at), which is zero for what happened in earlier runs of a
    /// node.
    pub time: Time,
    /// When the first of its repeats happened, by the same clock; equal to [`time`](Self::time) if
    /// there are none.
    pub since: Time,
    /// The node that has reported it, whose log has the details; of several, the first one.
    pub reporter: Option<u32>,
}

impl RecentEvent {
    /// Chooses the events for a list with few rows, from all with their times and whether they have
    /// a severity, newest first. Those of the last [`TrackRecord::LENGTH`] that have one come
    /// before the others. Returns their positions in order.
    #[deprecated(note = "lists show the newest events: take the first ones")]
    pub fn choose(
        events: impl Iterator<Item = (Time, bool)>,
        rows: usize,
        now: Time,
    ) -> Vec<usize> {
        let mut events: Vec<_> = events.enumerate().collect();
        events.shared_sort_by_key(|(_, (time, has_severity))| {
            !(*has_severity && now.since(*time) < TrackRecord::LENGTH)
        });
        let mut positions: Vec<_> =
            events.into_iter().take(rows).map(|(position, _)| position).collect();
        positions.sort_unstable();
        positions
    }
}

/// How a watched node has fared. That of any other node has only its latest sleep or freeze.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrackRecord {
    /// Nothing is known of the time before.
    pub since: Duration,
    /// Starts after an earlier run, from [`TrackRecord::LENGTH`] before the dashboard began.
    pub restarts: u64,
    /// Those of the last [`TrackRecord::LENGTH`]. They can overlap.
    pub troubles: Vec<Trouble>,
    /// The node had restarted more often than its journal holds, so [`restarts`](Self::restarts) is
    /// a lower bound.
    pub has_more_restarts: bool,
}

impl TrackRecord {
    /// How far it goes back.
    pub const LENGTH: Duration = Duration::from_secs(30 * 60);
}

/// A time in which a node did not work as usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trouble {
    pub from: Duration,
    /// The same as `from` for a single moment, such as a ban.
    pub until: Duration,
    /// Critical while it did not run, a notice while it downloaded blocks, and otherwise a warning.
    pub severity: Severity,
    /// It did not run because it was asked to stop.
    pub is_planned: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(deprecated, reason = "it was released")]
    fn routine_does_not_displace_recent_trouble() {
        let now = Time::from_millis(100 * 60_000);
        let events = [(99, false), (98, false), (97, false), (90, true), (20, true)];
        let events = events
            .into_iter()
            .map(|(minute, has_severity)| (Time::from_millis(minute * 60_000), has_severity));
        assert_eq!(RecentEvent::choose(events, 3, now), [0, 1, 3]);
    }
}
