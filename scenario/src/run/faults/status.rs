//! What the dashboard shows of the fault scheduler.

use super::FaultScheduler;
use super::in_force::{Effect, Entry};
use crate::preset::{Fault, ManualEntry, TimelineEntry};
use crate::state::LinkLine;
use crate::state::control::{EntryId, Undoable};
use crate::state::model::{self, FaultKind, TimelineLine};
use crate::values::format::{exact, truncate};
use crate::values::format_duration;
use rumormill_node::link::LinkConditions;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

impl FaultScheduler {
    pub(crate) fn faults(&self) -> Vec<model::FaultLine> {
        self.in_force.faults().into_iter().filter_map(|entry| self.fault_line(entry)).collect()
    }

    pub(in crate::run) fn fault_count(&self) -> usize {
        self.in_force.fault_count()
    }

    /// Returns the faults that have begun or changed since the last call, and the numbers of those
    /// that have ended.
    pub(in crate::run) fn take_changed_faults(&mut self) -> (Vec<model::FaultLine>, Vec<u32>) {
        let mut active = Vec::new();
        let mut ended = Vec::new();
        for (id, number) in std::mem::take(&mut self.changed_faults) {
            match self.in_force.get(id) {
                Some(entry) => active.extend(self.fault_line(entry)),
                None => ended.push(number),
            }
        }
        (active, ended)
    }

    fn fault_line(&self, entry: &Entry) -> Option<model::FaultLine> {
        let number = entry.number?;
        let kind = entry.kind();
        let selections = match entry.fault() {
            Some(Fault::Kill(nodes) | Fault::Pause(nodes)) => vec![nodes],
            Some(Fault::Partition { groups }) => groups.iter().collect(),
            Some(Fault::Link { from, to, .. }) if kind == FaultKind::Cut => vec![from, to],
            _ => Vec::new(),
        };

        let mut nodes: BTreeSet<u32> =
            selections.into_iter().flat_map(|nodes| nodes.iter(self.count)).collect();
        nodes.extend(entry.culprit());
        if let Effect::Fault { released, .. } = &entry.effect {
            nodes.retain(|node| !released.contains(node));
        }

        Some(model::FaultLine {
            number,
            kind,
            nodes: nodes.into_iter().collect(),
            // The text is formatted afresh, because the members of a class can change their names.
            text: entry
                .fault()
                .map_or_else(|| entry.text.clone(), |fault| fault.named(&self.names)),
            preset: entry.to_toml().unwrap_or_default().to_owned(),
            since: entry.since,
            until: entry.until,
        })
    }

    /// Returns the id of the entry that [`next_undo`](Self::next_undo) describes, without the cost
    /// of formatting its text.
    pub(in crate::run) fn next_undo_id(&self) -> Option<EntryId> {
        Some(self.in_force.next_undo()?.id)
    }

    /// Returns the fault or change that the user's next undo would take back.
    pub(crate) fn next_undo(&self) -> Option<Undoable> {
        Some(self.in_force.next_undo()?.undoable(&self.names))
    }

    pub(in crate::run) const fn mines_on_request(&self) -> bool {
        self.rules.mines_on_request
    }

    /// Returns a phrase that says which fault has killed a node.
    pub(crate) fn kill_reason(&self, node: u32) -> String {
        match self.node_faults.killer(node).and_then(|id| self.in_force.get(id)) {
            Some(Entry { number: Some(number), is_manual: true, .. }) => {
                format!("killed manually (fault #{number})")
            }
            Some(Entry { number: Some(number), .. }) => {
                format!("killed by the scenario (fault #{number})")
            }
            _ => "killed by a fault".to_owned(),
        }
    }

    /// Returns the scenario's timeline and the manual faults as lines for display, sorted by time.
    pub(crate) fn timeline_lines(&self, elapsed: Duration) -> Vec<TimelineLine> {
        self.timeline_excerpt(elapsed, usize::MAX)
    }

    /// Returns the timeline and the manual faults as lines for display, but of each list only
    /// `count` entries around the present. One line stands for the entries before them, and one for
    /// those after.
    pub(crate) fn timeline_excerpt(&self, elapsed: Duration, count: usize) -> Vec<TimelineLine> {
        let planned_line = |entry: &TimelineEntry| Some(self.timeline_line(entry, "", elapsed));
        let manual_line = |entry: &ManualEntry| {
            let entry = entry.fault().filter(|_| !entry.is_settling());
            Some(self.timeline_line(entry?, ", manual", elapsed))
        };

        let mut lines = Vec::new();
        for entries in [&self.timeline, &self.triggered] {
            lines.extend(excerpt(entries, |entry| entry.at, &planned_line, elapsed, count));
        }
        lines.extend(self.random_excerpt(elapsed, count));
        for entries in [self.manual.past(), self.manual.ahead()] {
            lines.extend(excerpt(entries, ManualEntry::at, &manual_line, elapsed, count));
        }

        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Returns lines for the first `count` random faults, and one that stands for any others.
    fn random_excerpt(&self, elapsed: Duration, count: usize) -> Vec<TimelineLine> {
        let all = self.random.faults();
        let (shown, omitted) = all.split_at(count.min(all.len()));

        let mut lines = Vec::new();
        for fault in shown {
            let done = fault.until.is_some_and(|until| until <= elapsed);
            lines.push(TimelineLine {
                at: fault.at,
                text: fault.to_string(),
                done,
                ..TimelineLine::default()
            });
        }
        if let [first, rest @ ..] = omitted {
            let text = format!("other random faults: {}", exact(omitted.len() as u64));
            lines.push(TimelineLine {
                at: first.at,
                text,
                more: rest.len(),
                ..TimelineLine::default()
            });
        }
        lines
    }

    /// Returns the line for an entry of the timeline, which ends in `suffix`.
    fn timeline_line(
        &self,
        entry: &TimelineEntry,
        suffix: &str,
        elapsed: Duration,
    ) -> TimelineLine {
        let fault = entry.fault.kind.named(&self.names);
        let duration = match entry.fault.duration {
            Some(duration) => format!(" for {}", format_duration(shorten(duration))),
            None => String::new(),
        };
        TimelineLine {
            at: entry.at,
            text: format!("{fault}{duration}{suffix}"),
            done: entry.at <= elapsed,
            is_skipped: self.skipped.contains(&(entry.at, fault)),
            more: 0,
        }
    }

    /// Returns the current conditions of the link from one node to another, whether or not they are
    /// connected.
    pub(super) fn link(&self, from: u32, to: u32) -> LinkConditions {
        self.links.resolver().conditions(from, to)
    }

    /// Returns the conditions between all pairs of nodes that have any, by sender and receiver. It
    /// tries every pair, which suits only a network as small as a class.
    pub(crate) fn impaired_pairs(&self) -> BTreeMap<(u32, u32), LinkConditions> {
        let pairs = (0..self.count).flat_map(|from| (0..self.count).map(move |to| (from, to)));
        pairs
            .filter(|(from, to)| from != to)
            .map(|(from, to)| ((from, to), self.link(from, to)))
            .filter(|(_, conditions)| !conditions.is_clear())
            .collect()
    }

    /// Returns the pairs of linked nodes of which at least one direction is cut.
    pub(crate) const fn cut_links(&self) -> &BTreeSet<(u32, u32)> {
        self.links.cut()
    }

    /// Returns the connected component of each node, by index: nodes of different components cannot
    /// reach each other, not even through others. A node that is down or paused is alone in its
    /// component.
    pub(crate) fn groups(&self) -> Vec<u32> {
        self.groups.get_or_init(|| self.links.groups(&|node| self.is_responsive(node))).clone()
    }

    /// Returns the links that have conditions such as latency or loss, each with both directions.
    pub(crate) fn link_lines(&self) -> Vec<LinkLine> {
        let pairs = self.links.linked().iter().filter(|(from, to)| from < to);
        pairs.map(|pair| self.link_line(*pair)).filter(|line| !line.is_clear()).collect()
    }

    pub(in crate::run) fn link_count(&self) -> usize {
        self.links.linked().len() / 2
    }

    /// Returns the links that may have changed since the last call, each with its lower node first.
    pub(in crate::run) fn take_changed_links(&mut self) -> BTreeSet<(u32, u32)> {
        self.links.take_changed()
    }

    /// Returns both directions of a link. A removed link has no conditions.
    pub(in crate::run) fn link_line(&self, (from, to): (u32, u32)) -> LinkLine {
        if self.links.is_removed(from, to) {
            return LinkLine { from, to, ..LinkLine::default() };
        }
        LinkLine { from, to, there: self.link(from, to), back: self.link(to, from) }
    }
}

/// Returns lines for `count` of these entries around the time `elapsed`, with a summary of the
/// omitted entries on either side.
fn excerpt<T>(
    entries: &[T],
    time: fn(&T) -> Duration,
    line: &dyn Fn(&T) -> Option<TimelineLine>,
    elapsed: Duration,
    count: usize,
) -> Vec<TimelineLine> {
    let present = entries.partition_point(|entry| time(entry) <= elapsed);
    let first = present.saturating_sub(count / 2).min(entries.len().saturating_sub(count));
    let (earlier, rest) = entries.split_at(first);
    let (shown, later) = rest.split_at(count.min(rest.len()));

    let mut lines = Vec::new();
    if let Some(first) = earlier.first() {
        lines.push(summary_line(time(first), earlier.len(), "earlier", elapsed));
    }
    lines.extend(shown.iter().filter_map(line));
    if let Some(first) = later.first() {
        lines.push(summary_line(time(first), later.len(), "later", elapsed));
    }
    lines
}

/// Returns the timeline line that stands for `count` omitted entries from the time `at` on.
fn summary_line(at: Duration, count: usize, when: &str, elapsed: Duration) -> TimelineLine {
    TimelineLine {
        at,
        text: format!("{when} faults: {}", exact(count as u64)),
        done: at <= elapsed,
        is_skipped: false,
        more: count - 1,
    }
}

/// Truncates a duration of a second or more to tenths of a second, to save room in a table.
fn shorten(duration: Duration) -> Duration {
    if duration < Duration::from_secs(1) {
        return duration;
    }
    truncate(duration, Duration::from_millis(100))
}
