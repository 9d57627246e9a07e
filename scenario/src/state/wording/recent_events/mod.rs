//! The list of events: what happens to nodes, peers and links, newest first.
//!
//! | File | Job |
//! |---|---|
//! | `rows` | Decides which incidents share a row |
//! | `sentences` | Puts a row into words |
//! | `links` | The same for rows about connections |
//! | `grouped` | Makes the list for the dashboard, with one event for each incident |
//! | `reorgs` | Adds the reorgs that no journal has |
//!
//! An experiment adds each incident as it happens. Journals also change in the past, so their list is made anew after each change.

mod grouped;
mod links;
mod reorgs;
mod rows;
mod sentences;

use super::{Echoes, Setting};
use crate::state::diagnosis::History;
use crate::state::diagnosis::episodes::Report;
use crate::state::model::{Past, RecentEvent, Snapshot};
use crate::state::records::Incident;
use crate::state::topics::journal::{Comeback, Journal};
use grouped::GroupedEvents;
use rows::Rows;
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct RecentEvents {
    rows: Rows,
    /// What the dashboard of each watched node lists.
    of_nodes: SmallMap<u32, Arc<[Arc<RecentEvent>]>>,
    /// The revision of the journals and names that the rows were made from.
    revision: u64,
    /// The number of reorgs at that time.
    reorgs: u64,
    grouped: GroupedEvents,
}

impl RecentEvents {
    /// Lists a fault, or a lasting change of a cluster.
    pub(crate) fn add_fault(&mut self, time: Time, text: &str) {
        self.rows.add_fault(time, text);
        self.grouped.add_fault(time, text);
    }

    /// Lists an incident of a node that has no journal.
    pub(crate) fn add_incident(&mut self, setting: Setting<'_>, node: u32, incident: Incident) {
        let report = Report { node, incident, comeback: Comeback::None };
        self.grouped.add(setting, report.clone());
        self.rows.add(setting, report);
    }

    /// The events as the dashboard lists them. `history` has observed the snapshot.
    pub(crate) fn past(&mut self, setting: Setting<'_>, snapshot: &Snapshot, history: &History) -> Past {
        self.grouped.update(setting, snapshot, history);
        Past {
            network: snapshot.network.clone(),
            events: Arc::clone(&self.grouped.events),
            events_of_nodes: self.grouped.of_nodes.clone(),
            records: snapshot.nodes.iter().filter_map(|node| Some((node.index, history.record_of(snapshot, node)?))).collect(),
        }
    }

    /// Fills in the events of the run, and those of each watched node. The snapshot already has its nodes and reorgs.
    pub(crate) fn fill(&mut self, setting: Setting<'_>, snapshot: &mut Snapshot) {
        let fold = setting.fold;
        if fold.has_journals() && (self.revision, self.reorgs) != (fold.revision(), snapshot.totals.reorgs) {
            self.read_journals(setting, snapshot);
        } else if self.revision != fold.revision() {
            self.rows.forget_sentences();
        }
        self.revision = fold.revision();
        self.reorgs = snapshot.totals.reorgs;

        snapshot.events = newest_first(self.rows.output(setting), reorgs::events(setting, &snapshot.reorgs, None));
        for node in &mut snapshot.nodes {
            node.events = self.of_nodes.get(&node.index).cloned();
        }
    }

    fn read_journals(&mut self, setting: Setting<'_>, snapshot: &Snapshot) {
        self.rows = Rows::of(setting, reports_of(setting, setting.fold.journals()));
        self.of_nodes.clear();
        if setting.is_single {
            return;
        }

        let alone = Setting { is_single: true, ..setting };
        for (index, journal) in setting.fold.journals() {
            let rows = Rows::of(alone, reports_of(alone, [(index, journal)])).output(alone);
            self.of_nodes.insert(*index, newest_first(rows, reorgs::events(alone, &snapshot.reorgs, Some(*index))).into());
        }
    }
}

/// Oldest first, and without echoes.
fn reports_of<'a>(setting: Setting<'_>, journals: impl IntoIterator<Item = (&'a u32, &'a Journal)>) -> Vec<Report> {
    let mut reports = Vec::new();
    for (&node, journal) in journals {
        for (incident, comeback) in journal.with_comebacks() {
            reports.push(Report { node, incident: incident.clone(), comeback });
        }
    }
    reports.shared_sort_by_key(|report| report.incident.at);

    let mut echoes = Echoes::default();
    reports.retain(|report| !echoes.is_echo(&setting.fold.names, report.node, &report.incident.what));
    reports
}

/// Both lists are given oldest first, which decides between events of the same time.
fn newest_first(mut events: Vec<Arc<RecentEvent>>, reorgs: Vec<Arc<RecentEvent>>) -> Vec<Arc<RecentEvent>> {
    events.extend(reorgs);
    events.shared_sort_by_key(|event| event.time);
    events.reverse();
    events.dedup_by(|older, newer| is_repeated_as_fault(older, newer));
    events
}

/// Recordings of earlier versions have a node that fails among the faults too.
fn is_repeated_as_fault(one: &RecentEvent, other: &RecentEvent) -> bool {
    let has_fault = one.reporter.is_none() || other.reporter.is_none();
    has_fault && (one.time, &one.text) == (other.time, &other.text)
}

#[cfg(test)]
mod tests;
