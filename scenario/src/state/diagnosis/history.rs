//! Remembers what only a series of snapshots shows: when splits and bad networks began and ended, and when watched nodes were in trouble.

use super::absence::is_unreachable;
use super::links::BadLinks;
use super::split::Sides;
use super::{Assessment, Condition, bad_network};
use crate::state::model::{Node, RunKind, Severity, Snapshot, TrackRecord, Trouble};
use crate::state::topics::bounded::push_bounded;
use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// A cause is an event once it has lasted this long. A watcher sees shorter ones while it attaches to its nodes one by one.
const LASTING: Duration = Duration::from_secs(2);
/// A bad network that returns within this time has never been well.
pub(super) const RELAPSE: Duration = Duration::from_secs(60);
/// Troubles that are this close are one, which limits their number. The strip of a node can't tell them apart anyway.
const SAME_TROUBLE: Duration = Duration::from_secs(10);
/// The latest periods are kept.
const PERIODS: usize = 32;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Cause {
    /// With the sentence for its beginning.
    Split(Sides, String),
    BadNetwork(u32),
}

impl Cause {
    /// The sides of a split may change while it lasts.
    fn is_same(&self, other: &Self) -> bool {
        matches!((self, other), (Self::Split(..), Self::Split(..))) || self == other
    }
}

/// The time for which a cause was observed.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Period {
    pub cause: Cause,
    pub began: Time,
    pub ended: Option<Time>,
}

#[derive(Clone, Default)]
pub(crate) struct History {
    /// Those that have lasted, oldest first.
    pub(super) periods: Vec<Period>,
    /// Those that haven't lasted yet.
    recent: Vec<Period>,
    /// The watched nodes that only their peers reach.
    pub(super) unreachable: Vec<u32>,
    /// Rises whenever one of those has changed.
    revision: u64,
    troubles: BTreeMap<u32, Vec<Trouble>>,
}

impl History {
    pub(crate) const fn revision(&self) -> u64 {
        self.revision
    }

    /// `now` is the time of the snapshot.
    pub(crate) fn observe(&mut self, snapshot: &Snapshot, now: Time) {
        let networks = bad_network::find(snapshot, &BadLinks::new(snapshot));
        let mut causes: Vec<Cause> = networks.iter().map(|network| Cause::BadNetwork(network.node)).collect();
        if let Some(sides) = Sides::find(snapshot) {
            let sentence = sides.event(snapshot);
            causes.push(Cause::Split(sides, sentence));
        }

        self.end_periods(&causes, now);
        for cause in causes {
            self.extend_period(cause, now);
        }
        if snapshot.kind == RunKind::Watch {
            self.observe_nodes(snapshot);
        }
    }

    fn end_periods(&mut self, causes: &[Cause], now: Time) {
        let goes_on = |period: &Period| causes.iter().any(|cause| cause.is_same(&period.cause));
        self.recent.retain(goes_on);
        for period in self.periods.iter_mut().filter(|period| period.ended.is_none() && !goes_on(period)) {
            period.ended = Some(now);
            self.revision += 1;
        }
    }

    fn extend_period(&mut self, cause: Cause, now: Time) {
        let gap = if matches!(cause, Cause::BadNetwork(_)) { RELAPSE } else { Duration::ZERO };
        let latest = self.periods.iter_mut().rfind(|period| period.cause.is_same(&cause));
        if let Some(period) = latest.filter(|period| period.ended.is_none_or(|ended| now.since(ended) < gap)) {
            let extended = Period { cause, began: period.began, ended: None };
            self.revision += u64::from(*period != extended);
            *period = extended;
            return;
        }

        let Some(position) = self.recent.iter().position(|period| period.cause.is_same(&cause)) else {
            return self.recent.push(Period { cause, began: now, ended: None });
        };
        if now.since(self.recent[position].began) >= LASTING {
            let period = Period { cause, ..self.recent.remove(position) };
            push_bounded(&mut self.periods, period, PERIODS);
            self.revision += 1;
        }
    }

    fn observe_nodes(&mut self, snapshot: &Snapshot) {
        let unreachable = snapshot.nodes.iter().filter(|node| is_unreachable(snapshot, node));
        let unreachable: Vec<u32> = unreachable.map(|node| node.index).collect();
        self.revision += u64::from(unreachable != self.unreachable);
        self.unreachable = unreachable;

        let now = snapshot.clock.elapsed;
        let assessment = Assessment::new(snapshot);
        self.troubles.retain(|index, _| snapshot.node(*index).is_some());
        for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
            let troubles = self.troubles.entry(node.index).or_default();
            troubles.retain(|trouble| trouble.until.saturating_add(TrackRecord::LENGTH) >= now);
            match assessment.condition(node) {
                Condition::Syncing => add_trouble(troubles, Severity::Notice, now),
                condition if condition.is_trouble() => add_trouble(troubles, Severity::Warning, now),
                _ => {}
            }
        }
    }

    /// The record of a watched node from its journal, and the troubles that only its watcher has seen.
    pub(crate) fn record_of(&self, snapshot: &Snapshot, node: &Node) -> Option<TrackRecord> {
        let mut record = node.record.clone().filter(|_| snapshot.kind == RunKind::Watch)?;
        if self.unreachable.contains(&node.index) {
            for lasting in record.troubles.iter_mut().filter(|trouble| trouble.until >= snapshot.clock.elapsed) {
                lasting.severity = Severity::Warning;
            }
        }
        record.troubles.extend(self.troubles.get(&node.index).into_iter().flatten());
        Some(record)
    }
}

fn add_trouble(troubles: &mut Vec<Trouble>, severity: Severity, now: Duration) {
    match troubles.iter_mut().rfind(|trouble| trouble.severity == severity) {
        Some(latest) if now.saturating_sub(latest.until) <= SAME_TROUBLE => latest.until = now,
        _ => troubles.push(Trouble { from: now, until: now, severity, is_planned: false }),
    }
}
