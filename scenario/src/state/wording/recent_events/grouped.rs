//! The list of events for the dashboard, in which each [episode](crate::state::diagnosis::episodes) is one event.

use super::rows::Rows;
use super::{newest_first, reorgs, reports_of};
use crate::state::diagnosis::History;
use crate::state::diagnosis::episodes::{Episode, Lead, Report, episodes};
use crate::state::limits::GROUPED_REPORTS;
use crate::state::model::{EventGroup, RecentEvent, Snapshot};
use crate::state::wording::Setting;
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::util::sanitize;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

#[derive(Clone, Default)]
pub(super) struct GroupedEvents {
    /// The latest reports of an experiment, which has no journals to read them from. They are grouped anew after each change.
    recent: VecDeque<Report>,
    /// Its faults, and the reports that are older than those.
    settled: Rows,
    /// What the lists were made from, unless a report has been added since.
    revisions: Option<Revisions>,
    pub events: Arc<[EventGroup]>,
    /// What the dashboard of each watched node lists.
    pub of_nodes: BTreeMap<u32, Arc<[EventGroup]>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Revisions {
    fold: u64,
    reorgs: u64,
    history: u64,
}

impl GroupedEvents {
    pub(super) fn add_fault(&mut self, time: Time, text: &str) {
        self.settled.add_fault(time, text);
        self.revisions = None;
    }

    pub(super) fn add(&mut self, setting: Setting<'_>, report: Report) {
        if self.recent.len() >= GROUPED_REPORTS
            && let Some(oldest) = self.recent.pop_front()
        {
            self.settled.add(setting, oldest);
        }
        self.recent.push_back(report);
        self.revisions = None;
    }

    pub(super) fn update(&mut self, setting: Setting<'_>, snapshot: &Snapshot, history: &History) {
        let fold = setting.fold;
        let revisions = Revisions { fold: fold.revision(), reorgs: snapshot.totals.reorgs, history: history.revision() };
        if self.revisions.replace(revisions) == Some(revisions) {
            return;
        }

        let mut reports = reports_of(setting, fold.journals());
        reports.extend(self.recent.iter().cloned());
        reports.shared_sort_by_key(|report| report.incident.at);
        let all = episodes(reports, &fold.names, Some(history));
        self.events = list(setting, self.settled.clone(), all, reorgs::events(setting, &snapshot.reorgs, None));

        self.of_nodes.clear();
        if setting.is_single {
            return;
        }
        let alone = Setting { is_single: true, ..setting };
        for (index, journal) in fold.journals() {
            let own = episodes(reports_of(alone, [(index, journal)]), &fold.names, None);
            let reorgs = reorgs::events(alone, &snapshot.reorgs, Some(*index));
            self.of_nodes.insert(*index, list(alone, Rows::default(), own, reorgs));
        }
    }
}

/// Adds episodes and reorgs to some rows, and returns all their events, newest first.
fn list(setting: Setting<'_>, mut rows: Rows, mut episodes: Vec<Episode>, reorgs: Vec<Arc<RecentEvent>>) -> Arc<[EventGroup]> {
    episodes.shared_sort_by_key(|episode| episode.lead.time());

    let mut summaries = Vec::new();
    for Episode { lead, parts } in episodes {
        match lead {
            Lead::Report(report) => rows.add_with_parts(setting, report, parts),
            Lead::Summary { at: time, severity, nodes, text } => {
                let at = setting.fold.run_time(time).output();
                let text = sanitize(&text);
                let event =
                    RecentEvent { at, time, since: time, severity: Some(severity), nodes, text, ..RecentEvent::default() };
                summaries.push(EventGroup::new(Arc::new(event), events_of(setting, parts)));
            }
        }
    }

    let mut groups = Vec::new();
    for (event, parts) in rows.output_with_parts(setting) {
        let mut parts = events_of(setting, parts);
        // A lead is among its own parts.
        if parts.len() == 1 {
            parts.clear();
        }
        groups.push(EventGroup::new(event, parts));
    }
    groups.extend(summaries);
    groups.extend(reorgs.into_iter().map(EventGroup::from));

    groups.shared_sort_by_key(|group| group.event.time);
    groups.reverse();
    groups.dedup_by(|older, newer| super::is_repeated_as_fault(&older.event, &newer.event));
    groups.into()
}

fn events_of(setting: Setting<'_>, mut reports: Vec<Report>) -> Vec<Arc<RecentEvent>> {
    reports.shared_sort_by_key(|report| report.incident.at);
    newest_first(Rows::of(setting, reports).output(setting), Vec::new())
}
