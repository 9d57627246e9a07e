//! The list of events: what happens to nodes, peers and links, newest first.
//!
//! | File | Job |
//! |---|---|
//! | `rows` | Decides which incidents share a row |
//! | `sentences` | Puts a row into words |
//! | `links` | The same for rows about connections |
//! | `reorgs` | Adds the reorgs that no journal has |
//!
//! An experiment adds each incident as it happens. Journals also change in the past, so their list is made anew after each change.

mod links;
mod reorgs;
mod rows;
mod sentences;

use super::{Echoes, Setting};
use crate::state::model::{RecentEvent, Snapshot};
use crate::state::records::Incident;
use crate::state::topics::journal::{Comeback, Journal};
use rows::{Report, Rows};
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
}

impl RecentEvents {
    /// Lists a fault, or a lasting change of a cluster.
    pub(crate) fn add_fault(&mut self, time: Time, text: &str) {
        self.rows.add_fault(time, text);
    }

    /// Lists an incident of a node that has no journal.
    pub(crate) fn add_incident(&mut self, setting: Setting<'_>, node: u32, incident: Incident) {
        self.rows.add(setting, Report { node, incident, comeback: Comeback::None });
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
        self.rows = rows_of(setting, setting.fold.journals());
        self.of_nodes.clear();
        if setting.is_single {
            return;
        }

        let alone = Setting { is_single: true, ..setting };
        for (index, journal) in setting.fold.journals() {
            let rows = rows_of(alone, [(index, journal)]).output(alone);
            self.of_nodes.insert(*index, newest_first(rows, reorgs::events(alone, &snapshot.reorgs, Some(*index))).into());
        }
    }
}

fn rows_of<'a>(setting: Setting<'_>, journals: impl IntoIterator<Item = (&'a u32, &'a Journal)>) -> Rows {
    let mut reports = Vec::new();
    for (&node, journal) in journals {
        for (incident, comeback) in journal.with_comebacks() {
            reports.push(Report { node, incident: incident.clone(), comeback });
        }
    }
    reports.shared_sort_by_key(|report| report.incident.at);

    let mut rows = Rows::default();
    let mut echoes = Echoes::default();
    for report in reports {
        if !echoes.is_echo(&setting.fold.names, report.node, &report.incident.what) {
            rows.add(setting, report);
        }
    }
    rows
}

/// Both lists are given oldest first, which decides between events of the same time.
fn newest_first(mut events: Vec<Arc<RecentEvent>>, reorgs: Vec<Arc<RecentEvent>>) -> Vec<Arc<RecentEvent>> {
    events.extend(reorgs);
    events.shared_sort_by_key(|event| event.time);
    events.reverse();

    // Recordings of earlier versions have a node that fails among the faults too.
    events.dedup_by(|older, newer| newer.reporter.is_none() && (older.time, &older.text) == (newer.time, &newer.text));
    events
}

#[cfg(test)]
mod tests;
