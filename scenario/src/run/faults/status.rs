//! What the dashboard shows of the fault scheduler.

use super::FaultScheduler;
use super::in_force::{Effect, Entry};
use crate::preset::{Fault, TimelineEntry};
use crate::state::LinkLine;
use crate::state::control::{EntryId, Undoable};
use crate::state::model::{self, FaultKind, TimelineLine};
use crate::topology::lowest_reachable;
use crate::values::format::{exact, truncate};
use crate::values::format_duration;
use rumormill_node::link::LinkConditions;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

impl FaultScheduler {
    pub(crate) fn faults(&self) -> Vec<model::FaultLine> {
        self.in_force.iter().filter_map(|entry| self.fault_line(entry)).collect()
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
            preset: entry.preset.clone(),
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
        let kill = self.in_force.iter().rfind(
            |entry| matches!(entry.fault(), Some(Fault::Kill(nodes)) if nodes.contains(node)),
        );
        match kill {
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
        let mut lines = self.excerpt_of(&self.timeline, "", elapsed, count);
        lines.extend(self.excerpt_of(&self.triggered, "", elapsed, count));
        lines.extend(self.random.faults().iter().map(|fault| TimelineLine {
            at: fault.at,
            text: fault.to_string(),
            done: fault.until.is_some_and(|until| until <= elapsed),
            more: 0,
        }));
        lines.extend(self.excerpt_of(&self.manual, ", manual", elapsed, count));

        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Returns lines for `count` of these entries around the time `elapsed`, each ending in
    /// `suffix`, with a summary of the omitted entries on either side.
    fn excerpt_of(
        &self,
        entries: &[TimelineEntry],
        suffix: &str,
        elapsed: Duration,
        count: usize,
    ) -> Vec<TimelineLine> {
        let present = entries.partition_point(|entry| entry.at <= elapsed);
        let first = present.saturating_sub(count / 2).min(entries.len().saturating_sub(count));
        let (earlier, rest) = entries.split_at(first);
        let (shown, later) = rest.split_at(count.min(rest.len()));

        let mut lines = Vec::new();
        lines.extend(summary_line(earlier, "earlier", elapsed));
        for entry in shown {
            let fault = entry.fault.kind.named(&self.names);
            let duration = match entry.fault.duration {
                Some(duration) => format!(" for {}", format_duration(shorten(duration))),
                None => String::new(),
            };
            let text = format!("{fault}{duration}{suffix}");
            lines.push(TimelineLine { at: entry.at, text, done: entry.at <= elapsed, more: 0 });
        }
        lines.extend(summary_line(later, "later", elapsed));
        lines
    }

    /// Returns the links that exist, with their current conditions. The scheduler also has
    /// conditions for other pairs, whose nodes may connect later.
    fn existing_links(&self) -> impl Iterator<Item = (&(u32, u32), &LinkConditions)> {
        self.links.linked().iter().filter_map(|pair| Some((pair, self.applied.links.get(pair)?)))
    }

    /// Returns the pairs of linked nodes of which at least one direction is cut.
    pub(crate) fn cut_links(&self) -> BTreeSet<(u32, u32)> {
        let cut = self.existing_links().filter(|(_, conditions)| conditions.cut);
        cut.map(|((from, to), _)| (*from.min(to), *from.max(to))).collect()
    }

    /// Returns the connected component of each node, by index: nodes of different components cannot
    /// reach each other, not even through others. A node that is down or paused is alone in its
    /// component.
    pub(crate) fn groups(&self) -> Vec<u32> {
        let uncut = self.uncut_links.get_or_init(|| {
            let cut = self.cut_links();
            self.existing_links()
                .map(|(pair, _)| *pair)
                .filter(|(from, to)| from < to && !cut.contains(&(*from, *to)))
                .collect()
        });
        let works = |(from, to): &(u32, u32)| {
            self.applied.is_responsive(*from) && self.applied.is_responsive(*to)
        };
        let links: Vec<_> = uncut.iter().copied().filter(works).collect();
        lowest_reachable(&links, self.count)
    }

    /// Returns the links that have conditions such as latency or loss, each with both directions.
    pub(crate) fn link_lines(&self) -> Vec<LinkLine> {
        let mut links: BTreeMap<(u32, u32), (LinkConditions, LinkConditions)> = BTreeMap::new();
        for ((from, to), conditions) in
            self.existing_links().filter(|(_, conditions)| !conditions.is_clear())
        {
            let (there, back) = links.entry((*from.min(to), *from.max(to))).or_default();
            *(if from < to { there } else { back }) = *conditions;
        }
        links
            .into_iter()
            .map(|((from, to), (there, back))| LinkLine { from, to, there, back })
            .collect()
    }
}

/// Returns the timeline line that stands for the `omitted` entries, if there are any.
fn summary_line(omitted: &[TimelineEntry], when: &str, elapsed: Duration) -> Option<TimelineLine> {
    let (first, rest) = omitted.split_first()?;
    Some(TimelineLine {
        at: first.at,
        text: format!("{when} faults: {}", exact(omitted.len() as u64)),
        done: first.at <= elapsed,
        more: rest.len(),
    })
}

/// Truncates a duration of a second or more to tenths of a second, to save room in a table.
fn shorten(duration: Duration) -> Duration {
    if duration < Duration::from_secs(1) {
        return duration;
    }
    truncate(duration, Duration::from_millis(100))
}
