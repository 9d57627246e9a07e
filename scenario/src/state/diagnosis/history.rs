//! Remembers what only a series of snapshots shows: when the causes of problems began and ended,
//! and when watched nodes were in trouble.

use super::finding::{Barrier, Finding};
use super::readiness::is_alone;
use super::split::Sides;
use super::{Assessment, Condition, Survey, WARM_UP};
use crate::state::model::{NodeSnapshot, Severity, Snapshot, TrackRecord, Trouble};
use crate::state::topics::bounded::push_bounded;
use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long the cause of a problem must last to be listed as an event. A watcher sees shorter ones
/// while it attaches to its nodes one by one.
const LASTING: Duration = Duration::from_secs(2);
/// The time within which links that turn bad again count as never having recovered.
pub(super) const RELAPSE: Duration = Duration::from_secs(60);
/// The longest gap across which two periods of trouble are merged, which limits their number. A
/// node's uptime strip can't tell them apart anyway.
const SAME_TROUBLE: Duration = Duration::from_secs(10);
/// The number of most recent problem periods that are kept.
const PERIODS: usize = 32;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cause {
    Split(Sides),
    /// A network split that a fault has caused.
    Partition(Sides),
    BadLinks(u32),
    Disk(u32),
    Clock(u32),
}

impl Cause {
    pub(super) fn of(survey: &Survey<'_>, finding: &Finding<'_>) -> Option<Self> {
        match finding {
            Finding::Split(_, Some(Barrier::Fault)) => survey.sides.clone().map(Self::Partition),
            Finding::Split(..) => survey.sides.clone().map(Self::Split),
            Finding::BadLinks(Some(node), _) => Some(Self::BadLinks(node.index)),
            Finding::Failing(node, part) if part.saves_data() => Some(Self::Disk(node.index)),
            Finding::OddClock(node, _) => Some(Self::Clock(node.index)),
            _ => None,
        }
    }

    pub(crate) fn nodes(&self) -> Vec<u32> {
        match *self {
            Self::Split(ref sides) | Self::Partition(ref sides) => sides.cut_off().collect(),
            Self::BadLinks(node) | Self::Disk(node) | Self::Clock(node) => vec![node],
        }
    }

    /// Returns whether the snapshot could show that this cause of a problem has ended. A node that
    /// is down reports nothing about its disk, and one without peers reports nothing about its
    /// clock.
    fn is_observable(&self, snapshot: &Snapshot) -> bool {
        let mut nodes = self.nodes().into_iter().filter_map(|index| snapshot.node(index));
        nodes.any(|node| node.is_running() && (matches!(self, Self::Disk(_)) || !is_alone(node)))
    }

    /// Returns whether two observations are of the same cause. The sides of a split may change
    /// while it lasts.
    fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Split(one) | Self::Partition(one),
                Self::Split(other) | Self::Partition(other),
            ) => one.cut_off().any(|node| other.contains(node)),
            _ => self == other,
        }
    }
}

/// The period during which the cause of a problem was observed.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Period {
    pub cause: Cause,
    pub began: Time,
    pub ended: Option<Time>,
    /// Whether the cause was already there when a watcher first looked, so that it began at some
    /// earlier time.
    pub was_underway: bool,
}

#[derive(Clone, Default)]
pub(crate) struct CauseHistory {
    /// The periods of the causes that have lasted long enough to be events, oldest first.
    pub(super) periods: Vec<Period>,
    /// The periods of the problem causes that haven't lasted long enough yet to be listed as
    /// events.
    pending: Vec<Period>,
    /// The indices of the watched nodes that their peers reach, but the watcher doesn't.
    pub(super) unreachable: Vec<u32>,
    /// A counter that rises whenever the periods or the unreachable nodes change.
    revision: u64,
    troubles: BTreeMap<u32, Vec<Trouble>>,
}

impl CauseHistory {
    pub(crate) const fn revision(&self) -> u64 {
        self.revision
    }

    /// Records which causes of problems are present in a snapshot taken at `now`, and which watched
    /// nodes are in trouble.
    pub(crate) fn observe(
        &mut self,
        snapshot: &Snapshot,
        assessment: &Assessment,
        causes: Vec<Cause>,
        now: Time,
    ) {
        let is_watcher = snapshot.viewpoint().is_watching();
        let was_underway = is_watcher && snapshot.clock.position() < WARM_UP;

        self.end_periods(snapshot, &causes, now);
        for cause in causes {
            self.extend_period(Period { cause, began: now, ended: None, was_underway });
        }
        if is_watcher {
            self.observe_nodes(snapshot, assessment);
        }
    }

    fn end_periods(&mut self, snapshot: &Snapshot, causes: &[Cause], now: Time) {
        let goes_on = |period: &Period| causes.iter().any(|cause| cause.is_same(&period.cause));
        self.pending.retain(goes_on);
        for period in
            self.periods.iter_mut().filter(|period| period.ended.is_none() && !goes_on(period))
        {
            if period.cause.is_observable(snapshot) {
                period.ended = Some(now);
                self.revision += 1;
            }
        }
    }

    /// Records that the cause of a problem is present, and extends its period. If the cause is new,
    /// `seen` becomes its period, which begins now.
    fn extend_period(&mut self, seen: Period) {
        let now = seen.began;
        let cause = seen.cause.clone();

        // A cause that is already listed continues its period, or reopens it after a relapse.
        let gap = if matches!(cause, Cause::BadLinks(_)) { RELAPSE } else { Duration::ZERO };
        if let Some(period) = self.periods.iter_mut().rfind(|period| period.cause.is_same(&cause))
            && period.ended.is_none_or(|ended| now.since(ended) < gap)
        {
            // A partition stays one after its fault has ended, because the links take a while to
            // return.
            let is_partition = matches!(period.cause, Cause::Partition(_));
            let cause = if is_partition { period.cause.clone() } else { cause };
            let extended = Period { cause, ended: None, ..*period };
            if *period != extended {
                self.revision += 1;
            }
            *period = extended;
            return;
        }

        // A new cause waits in `pending` until it has lasted long enough to be listed.
        let Some(position) = self.pending.iter().position(|period| period.cause.is_same(&cause))
        else {
            self.pending.push(seen);
            return;
        };
        if now.since(self.pending[position].began) >= LASTING {
            let period = Period { cause, ..self.pending.remove(position) };
            push_bounded(&mut self.periods, period, PERIODS);
            self.revision += 1;
        }
    }

    fn observe_nodes(&mut self, snapshot: &Snapshot, assessment: &Assessment) {
        let unreachable = snapshot
            .nodes
            .iter()
            .filter(|node| assessment.condition(node) == Condition::Unreachable);
        let unreachable: Vec<u32> = unreachable.map(|node| node.index).collect();
        if unreachable != self.unreachable {
            self.revision += 1;
        }
        self.unreachable = unreachable;

        let now = snapshot.clock.elapsed;
        self.troubles.retain(|index, _| snapshot.node(*index).is_some());
        for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
            let troubles = self.troubles.entry(node.index).or_default();
            troubles.retain(|trouble| trouble.until.saturating_add(TrackRecord::LENGTH) >= now);
            match assessment.condition(node) {
                Condition::Syncing => add_trouble(troubles, Severity::Notice, now),
                condition if condition.is_trouble() => {
                    add_trouble(troubles, Severity::Warning, now)
                }
                _ => {}
            }
        }
    }

    /// Returns the track record of a watched node: what its journal says, and the troubles that
    /// only the watcher has seen.
    pub(crate) fn record_of(
        &self,
        snapshot: &Snapshot,
        node: &NodeSnapshot,
    ) -> Option<TrackRecord> {
        if !snapshot.viewpoint().is_watching() {
            return None;
        }
        let mut record = node.record.clone()?;

        // Start the record when the watch began. A journal tells when a node was down before that,
        // but not that all was well in between.
        record.since = record.since.max(snapshot.clock.began);

        // A node that its peers still reach is not down, so its current outage is only a warning.
        if self.unreachable.contains(&node.index) {
            for lasting in
                record.troubles.iter_mut().filter(|trouble| trouble.until >= snapshot.clock.elapsed)
            {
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
