//! The list of events: what happens to nodes, peers and links, newest first.
//!
//! | File | Job |
//! |---|---|
//! | `rows` | Decides which incidents share a row |
//! | `sentences` | Puts a row or a summary into words |
//! | `links` | Puts the rows about connections into words |
//! | `reorgs` | Adds the reorgs that no journal has |
//! | `coins` | Adds a single node's lost rewards and income, for the dashboard |
//!
//! Scripts get a row for each kind of report, with its reason. The dashboard gets a short sentence
//! for each [episode](crate::state::diagnosis::episodes), with those rows as its details. Both are
//! made from the same reports, when they are needed and something has changed.

mod coins;
mod links;
mod reorgs;
mod rows;
mod sentences;

use super::{Echoes, WordingContext};
use crate::state::diagnosis::CauseHistory;
use crate::state::diagnosis::episodes::{
    Episode, Headline, Intervention, ReportedIncident, episodes,
};
use crate::state::limits::{ACTIONS, GROUPED_REPORTS, REPEAT_GAP, RESTART_GAP};
use crate::state::model::{EventGroup, Past, RecentEvent, Snapshot};
use crate::state::records::Incident;
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::journal::Comeback;
use rows::{Row, Rows};
use rumormill_node::proto::Time;
use sentences::Length;
use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct RecentEvents {
    /// The latest incidents of a cluster or a class, whose nodes have no journals to read them
    /// from.
    recent: VecDeque<ReportedIncident>,
    /// The rows for the older incidents of a cluster or class. Their repeats are merged, but they
    /// are no longer grouped by cause.
    settled: Rows,
    actions: Vec<Intervention>,
    /// The time of the latest fault or change that came with a short sentence of its own.
    announced_at: Option<Time>,
    /// The log lines about faults and changes, which scripts get instead of the short sentences.
    faults: Vec<Arc<RecentEvent>>,
    /// A counter that rises whenever an incident, an action or a fault is added.
    revision: u64,

    for_scripts: Lists,
    /// The dashboard's lists of events, as they were last built.
    past: Past,
    /// The revision for which `past` was built.
    past_revision: Option<u64>,
}

/// The lists of events for scripts, with the revision for which they were built.
#[derive(Clone, Default)]
struct Lists {
    revision: Option<u64>,
    of_run: Vec<Arc<RecentEvent>>,
    of_nodes: BTreeMap<u32, Arc<[Arc<RecentEvent>]>>,
}

impl RecentEvents {
    pub(crate) fn add_action(&mut self, at: Time, node: Option<u32>, sentence: &str) {
        push_bounded(
            &mut self.actions,
            Intervention { at, node, sentence: sentence.to_owned() },
            ACTIONS,
        );
        self.announced_at = Some(at);
        self.revision += 1;
    }

    pub(crate) fn last_action(&self) -> Option<Time> {
        Some(self.actions.last()?.at)
    }

    /// Adds the log line of a fault to the events for scripts. The line normally follows a short
    /// sentence about the fault for the dashboard. Recordings of earlier versions have no such
    /// sentence, so the dashboard then shows the line instead.
    pub(crate) fn add_fault(&mut self, context: WordingContext<'_>, at: Time, line: &str) {
        if self.announced_at.is_none_or(|announced| at.since(announced) >= RESTART_GAP) {
            push_bounded(
                &mut self.actions,
                Intervention { at, node: None, sentence: line.to_owned() },
                ACTIONS,
            );
        }
        push_bounded(&mut self.faults, Arc::new(sentences::action(context, at, line)), ACTIONS);
        self.revision += 1;
    }

    /// Lists an incident of a node that has no journal.
    pub(crate) fn add_incident(
        &mut self,
        context: WordingContext<'_>,
        node: u32,
        incident: Incident,
    ) {
        if self.recent.len() >= GROUPED_REPORTS
            && let Some(oldest) = self.recent.pop_front()
        {
            self.settled.add(context, oldest, Vec::new());
        }
        self.recent.push_back(ReportedIncident { node, incident, comeback: Comeback::None });
        self.revision += 1;
    }

    /// Fills in the events of the run, and those of each watched node. The snapshot already has its
    /// nodes and reorgs.
    pub(crate) fn fill(&mut self, context: WordingContext<'_>, snapshot: &mut Snapshot) {
        // The lists are rebuilt only if this sum has changed. It includes the number of reorgs, of
        // which a restored history can add any.
        let revision =
            Some((self.revision + context.fold.revision()).wrapping_add(snapshot.totals.reorgs));
        if self.for_scripts.revision != revision {
            let of_nodes = watched(context)
                .map(|node| {
                    (node, self.script_events(context.alone(), snapshot, Some(node)).into())
                })
                .collect();
            let of_run = self.script_events(context, snapshot, None);
            self.for_scripts = Lists { revision, of_run, of_nodes };
        }

        snapshot.events.clone_from(&self.for_scripts.of_run);
        for node in &mut snapshot.nodes {
            node.events = self.for_scripts.of_nodes.get(&node.index).cloned();
        }
    }

    /// Returns the events as the dashboard lists them, for the snapshot that was last passed to
    /// `fill`.
    pub(crate) fn past(
        &mut self,
        context: WordingContext<'_>,
        snapshot: &Snapshot,
        history: &CauseHistory,
    ) -> Past {
        let revision =
            self.for_scripts.revision.map(|revision| revision.wrapping_add(history.revision()));
        if self.past_revision != revision {
            self.past_revision = revision;
            self.past.events = self.run_groups(context, snapshot, history);
            self.past.events_of_nodes.clear();
            for node in watched(context) {
                let groups = self.node_groups(context, snapshot, node);
                self.past.events_of_nodes.insert(node, groups);
            }
        }

        let records = snapshot
            .nodes
            .iter()
            .filter_map(|node| Some((node.index, history.record_of(snapshot, node)?)))
            .collect();
        Past { records, ..self.past.clone() }
    }

    /// Builds the dashboard's list of events for the whole run.
    fn run_groups(
        &self,
        context: WordingContext<'_>,
        snapshot: &Snapshot,
        history: &CauseHistory,
    ) -> Arc<[EventGroup]> {
        // A reorg that has cost rewards is listed as that loss, so `coins` takes it out of both
        // lists.
        let mut reports = self.reports(context, None);
        let mut other_reorgs = snapshot.reorgs.clone();
        let mut worded = coins::events(context, &mut reports, &mut other_reorgs);
        worded.extend(reorgs::events(context, &other_reorgs, None));

        let episodes = episodes(reports, &self.actions, &context.fold.names, Some(history));
        grouped(context, self.settled.clone(), episodes, worded)
    }

    /// Builds the dashboard's list of events for the page of one watched node.
    fn node_groups(
        &self,
        context: WordingContext<'_>,
        snapshot: &Snapshot,
        node: u32,
    ) -> Arc<[EventGroup]> {
        let episodes = episodes(self.reports(context, Some(node)), &[], &context.fold.names, None);
        let reorgs = reorgs::events(context.alone(), &snapshot.reorgs, Some(node));
        grouped(context.alone(), Rows::default(), episodes, reorgs)
    }

    /// Returns the incidents of all nodes, or of the node `only`, oldest first. A link change that
    /// both ends have reported appears once.
    fn reports(&self, context: WordingContext<'_>, only: Option<u32>) -> Vec<ReportedIncident> {
        let mut reports = Vec::new();
        for (&node, journal) in context.fold.journals() {
            if only.is_some_and(|only| only != node) {
                continue;
            }
            for (incident, comeback) in journal.with_comebacks() {
                reports.push(ReportedIncident { node, incident: incident.clone(), comeback });
            }
        }
        reports.sort_by_key(|report| report.incident.at);

        let mut echoes = Echoes::default();
        reports.retain(|report| {
            !echoes.is_echo(&context.fold.names, report.node, &report.incident.what)
        });
        reports.extend(self.recent.iter().cloned());
        reports
    }

    /// Builds the list of events that scripts get, newest first. It covers the whole run, or just
    /// the node `only` if that is set.
    fn script_events(
        &self,
        context: WordingContext<'_>,
        snapshot: &Snapshot,
        only: Option<u32>,
    ) -> Vec<Arc<RecentEvent>> {
        let mut events = if only.is_none() { self.faults.clone() } else { Vec::new() };
        events.extend(in_full(context, self.settled.clone(), self.reports(context, only)));
        events.extend(reorgs::events(context, &snapshot.reorgs, only));

        let mut events = newest_first(events);
        // Drop a fault that repeats an incident. Recordings of earlier versions also list a failing
        // node among the faults.
        events.dedup_by(|older, newer| {
            older.reporter.is_none() && (older.time, &older.text) == (newer.time, &newer.text)
        });
        events
    }
}

/// Returns the indices of the watched nodes that have their own list of events.
fn watched(context: WordingContext<'_>) -> impl Iterator<Item = u32> {
    let nodes = if context.viewpoint.is_single() {
        Default::default()
    } else {
        context.fold.journals().keys()
    };
    nodes.copied()
}

/// Adds reports to `rows`, and words each row as a full sentence.
fn in_full(
    context: WordingContext<'_>,
    mut rows: Rows,
    reports: Vec<ReportedIncident>,
) -> Vec<Arc<RecentEvent>> {
    for report in reports {
        rows.add(context, report, Vec::new());
    }
    rows.into_rows().filter_map(|row| sentences::event(context, &row, Length::Full)).collect()
}

/// Turns the incident reports that are grouped under one of the dashboard's events into full
/// sentences, newest first.
fn details(
    context: WordingContext<'_>,
    mut reports: Vec<ReportedIncident>,
) -> Vec<Arc<RecentEvent>> {
    reports.sort_by_key(|report| report.incident.at);
    newest_first(in_full(context, Rows::default(), reports))
}

/// Sorts events newest first. Of two with the same time, the later one in the list counts as newer.
fn newest_first(mut events: Vec<Arc<RecentEvent>>) -> Vec<Arc<RecentEvent>> {
    events.sort_by_key(|event| event.time);
    events.reverse();
    events
}

/// A summary event that has happened once or several times, with its count and the incidents behind
/// it.
struct RepeatedEvent {
    event: RecentEvent,
    count: u64,
    parts: Vec<ReportedIncident>,
}

/// Builds the dashboard's list of events, newest first, from existing rows, episodes of related
/// incidents, and events that are already worded.
fn grouped(
    context: WordingContext<'_>,
    mut rows: Rows,
    episodes: Vec<Episode>,
    worded: Vec<Arc<RecentEvent>>,
) -> Arc<[EventGroup]> {
    let mut summaries = Vec::new();
    for Episode { headline, parts } in episodes {
        match headline {
            Headline::Report(report) => rows.add(context, report, parts),
            Headline::Summary(at, summary) => {
                add_summary(&mut summaries, sentences::summary(context, at, &summary), parts)
            }
        }
    }

    let mut groups = Vec::new();
    for RepeatedEvent { mut event, count, parts } in summaries {
        if let Some(repeats) = sentences::repeats(count, event.since, event.time) {
            event.text.push_str(&format!(" ({repeats})"));
        }
        groups.push(EventGroup::new(Arc::new(event), details(context, parts)));
    }
    groups.extend(rows.into_rows().filter_map(|row| row_group(context, row)));
    groups.extend(worded.into_iter().map(EventGroup::from));

    groups.sort_by_key(|group| group.event.time);
    groups.reverse();
    groups.into()
}

/// Turns a row of incidents into an entry of the event list: a short sentence, with the individual
/// incidents as its details.
fn row_group(context: WordingContext<'_>, row: Row) -> Option<EventGroup> {
    let short = sentences::event(context, &row, Length::Short)?;
    let full = sentences::event(context, &row, Length::Full).filter(|full| *full != short);
    let parts = details(context, row.items.into_values().flat_map(|item| item.parts).collect());

    // A headline is among its own parts, so a single part adds nothing. The row's full sentence
    // is then its only detail, if that says more than the short one.
    let details = if parts.len() > 1 { parts } else { Vec::from_iter(full) };
    Some(EventGroup::new(short, details))
}

/// Adds a summary, merging it with a recent one that has the same text.
fn add_summary(
    summaries: &mut Vec<RepeatedEvent>,
    event: RecentEvent,
    parts: Vec<ReportedIncident>,
) {
    let repeated = summaries.iter().rposition(|it| {
        it.event.text == event.text && event.time.since(it.event.time) < REPEAT_GAP
    });
    let mut latest = RepeatedEvent { event, count: 1, parts };
    if let Some(position) = repeated {
        let earlier = summaries.remove(position);
        latest.event.since = earlier.event.since;
        latest.count += earlier.count;
        latest.parts.extend(earlier.parts);
    }
    summaries.push(latest);
}

#[cfg(test)]
mod tests;
