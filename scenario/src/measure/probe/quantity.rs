//! The probe of a number that has to be within bounds.

use super::sorted_values::SortedValues;
use super::{Bounds, ProbedNodes};
use crate::catalogue::{Measure, Value};
use crate::measure::cases::{Caveat, Estimate, is_nearly_all};
use crate::measure::{Propagation, RunFacts, Scope, Traffic};
use crate::preset::expectation::{Expectation, What, format_measured};
use crate::values::units::Unit;
use rumormill_node::chain::NodeId;
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Event, NodeEvent};
use std::time::Duration;

/// The source of the number that an expectation compares with its bounds.
enum Source {
    /// A measure that is computed from the facts of the run alone.
    Run(Measure),
    /// A propagation time, with the revision of its items at which it was last evaluated.
    Propagation(Measure, u64),
    /// A share of the blocks, which changes with the main chain.
    BlockShare(Measure),
    /// A measure of the traffic of the expectation's nodes, with their running total.
    Traffic(Measure, Traffic),
    /// A measure that is taken of each of the expectation's running nodes.
    EachNode(Measure, SortedValues<u32, u64>),
    /// The reputations of the expectation's nodes in hundredths of a point, by observer and
    /// observed node.
    Reputations(SortedValues<(u32, NodeId), i64>),
    DeepestReorg(u64),
    /// The number of times that honest nodes have banned one of the expectation's nodes.
    Banned(u64),
    /// The number of events of one kind that the expectation's nodes have emitted.
    Events {
        kind: String,
        count: u64,
    },
}

impl Source {
    fn new(what: &What) -> Self {
        match (what, what.measure()) {
            (What::ReorgDepth, _) => Self::DeepestReorg(0),
            (What::MainChainShare | What::StaleRate, Some(measure)) => Self::BlockShare(measure),
            (_, Some(measure)) if what.is_per_node() => {
                Self::EachNode(measure, SortedValues::default())
            }
            (_, Some(measure)) if what.counts_traffic() => {
                Self::Traffic(measure, Traffic::default())
            }
            (
                _,
                Some(
                    measure @ (Measure::BlockP50
                    | Measure::BlockP95
                    | Measure::PaymentP50
                    | Measure::PaymentP95),
                ),
            ) => Self::Propagation(measure, 0),
            (_, Some(measure)) => Self::Run(measure),
            (What::Bans, None) => Self::Events { kind: "banned".to_owned(), count: 0 },
            (What::BansOf, None) => Self::Banned(0),
            (What::Events { kind }, None) => Self::Events { kind: kind.clone(), count: 0 },
            (_, None) => Self::Reputations(SortedValues::default()),
        }
    }

    const fn counts_events(&self) -> bool {
        matches!(self, Self::Banned(_) | Self::Events { .. } | Self::Run(Measure::Successes))
    }

    /// Returns the lowest and the highest measured value, in the unit of the bounds. They are equal
    /// if there is only one value. For a wait, they are what it may still turn out to be, so that a
    /// mere lower bound never meets an upper limit.
    fn range(&self, subject: ProbedNodes<'_>) -> Option<(f64, f64)> {
        let scope = Scope { nodes: subject.nodes, ..Scope::new(subject.facts) };
        let value = match self {
            Self::EachNode(_, values) => {
                let (lowest, highest) = values.range()?;
                return Some((lowest as f64, highest as f64));
            }
            Self::Reputations(values) => {
                let (lowest, highest) = values.range()?;
                return Some((lowest as f64 / 100.0, highest as f64 / 100.0));
            }
            Self::Propagation(measure, _)
            | Self::Run(measure @ (Measure::HighFeeWait | Measure::LowFeeWait)) => {
                let wait = scope.wait(*measure)?;
                let highest = wait.at_most.map_or(f64::INFINITY, |time| time.as_secs_f64());
                return Some((wait.value.as_secs_f64(), highest));
            }
            Self::Run(measure) | Self::BlockShare(measure) => scope.value(*measure)?,
            Self::Traffic(measure, traffic) => {
                Scope { traffic: *traffic, ..scope }.value(*measure)?
            }
            Self::DeepestReorg(count) | Self::Banned(count) | Self::Events { count, .. } => {
                Value::Count(*count)
            }
        };

        let number = match value {
            Value::Time(time) => time.as_secs_f64(),
            Value::Share(share) => share * f64::from(MILLION),
            value => value.real(),
        };
        Some((number, number))
    }
}

pub(in crate::measure) struct Quantity {
    what: What,
    source: Source,
    bounds: Bounds,
}

impl Quantity {
    pub(super) fn new(expectation: &Expectation) -> Self {
        Self {
            what: expectation.what.clone(),
            source: Source::new(&expectation.what),
            bounds: Bounds::of(expectation),
        }
    }

    /// Processes an event that reported `traffic`. Returns whether the number may have changed.
    pub(super) fn on_event(
        &mut self,
        node_event: &NodeEvent,
        traffic: Traffic,
        subject: ProbedNodes<'_>,
    ) -> bool {
        let &NodeEvent { node, ref event, .. } = node_event;
        let is_member = subject.includes(node);
        match (&mut self.source, event) {
            (Source::Run(measure), _) => affects(event, *measure),
            (Source::Propagation(measure, revision), _) => {
                let current = items_of(*measure, subject.facts).0.revision();
                std::mem::replace(revision, current) != current
            }
            // A share is evaluated when a tip changes, not when a block is mined: a new block would
            // count as stale until its miner has reported it as its tip.
            (Source::BlockShare(_), Event::TipChanged { .. }) => true,
            (Source::Traffic(_, total), _) if is_member && traffic != Traffic::default() => {
                total.add(traffic);
                true
            }
            (Source::Reputations(values), Event::Reputation { peer, value, .. })
                if judges_member(node_event, peer, subject) =>
            {
                values.set((node, *peer), Some((*value).into()))
            }
            // A new peer starts at zero, and one that returns keeps its reputation.
            (Source::Reputations(values), Event::NewPeer { peer, .. })
                if judges_member(node_event, peer, subject) =>
            {
                let value = values.values.get(&(node, *peer)).copied().unwrap_or_default();
                values.set((node, *peer), Some(value))
            }
            // A pardon resets the reputation without a `Reputation` event.
            (Source::Reputations(values), Event::Pardoned { peer })
                if values.values.contains_key(&(node, *peer)) =>
            {
                values.set((node, *peer), Some(0))
            }
            (Source::DeepestReorg(deepest), Event::Reorg { depth, .. }) if is_member => {
                *deepest = (*deepest).max(*depth);
                true
            }
            (Source::Banned(count), Event::Banned { peer, .. })
                if judges_member(node_event, peer, subject) =>
            {
                *count += 1;
                true
            }
            (Source::Events { kind, count }, _) if is_member && event.name() == kind => {
                *count += 1;
                true
            }
            _ => false,
        }
    }

    pub(super) fn on_node_changed(&mut self, node: u32, subject: ProbedNodes<'_>) -> bool {
        match &mut self.source {
            Source::EachNode(_, values) if !subject.includes(node) => values.set(node, None),
            Source::EachNode(measure, values) => {
                values.set(node, Scope::new(subject.facts).with_selected(node).whole(*measure))
            }
            // A node that went down may have taken the main chain with it.
            Source::BlockShare(_) => subject.facts.network.running_node(node).is_none(),
            _ => false,
        }
    }

    /// Forgets the reputations whose observer is no longer honest, or whose node is no longer a
    /// member.
    pub(super) fn forget_outdated_reputations(&mut self, subject: ProbedNodes<'_>) {
        let Source::Reputations(values) = &mut self.source else { return };
        let pairs: Vec<_> = values.values.keys().copied().collect();
        for (observer, peer) in pairs {
            let is_member = subject.facts.index(&peer).is_some_and(|peer| subject.includes(peer));
            if !is_member || !subject.facts.network.is_honest(observer) {
                values.set((observer, peer), None);
            }
        }
    }

    pub(super) fn end_warm_up(&mut self) {
        if self.what.has_warm_up() {
            self.source = Source::new(&self.what);
        }
    }

    pub(super) fn holds(&self, subject: ProbedNodes<'_>) -> bool {
        match self.source.range(subject) {
            Some((lowest, highest)) => self.bounds.contain(lowest) && self.bounds.contain(highest),
            None => self.bounds.at_least.is_none() && self.bounds.at_most.is_none(),
        }
    }

    pub(super) fn is_empty(&self, subject: ProbedNodes<'_>) -> bool {
        self.source.range(subject).is_none()
    }

    pub(super) const fn is_irreversible(&self) -> bool {
        let only_rises =
            self.source.counts_events() || matches!(self.source, Source::DeepestReorg(_));
        only_rises && self.bounds.at_most.is_none()
    }

    /// Returns whether the expectation puts an upper limit on a number of events, which grows with
    /// the duration of the run.
    pub(in crate::measure) fn limits_count(&self) -> bool {
        self.source.counts_events() && self.bounds.at_most.is_some_and(|most| most > 0.0)
    }

    /// Returns whether the measured number is a share of the blocks, which varies by chance if
    /// there are few.
    pub(in crate::measure) const fn is_share_of_blocks(&self) -> bool {
        matches!(self.source, Source::BlockShare(_))
    }

    /// Returns whether more time could bring the number within its bounds: a count is too low, a
    /// time is only a lower bound, or nothing was measured yet.
    pub(in crate::measure) fn may_still_hold(&self, subject: ProbedNodes<'_>) -> bool {
        let Some((lowest, highest)) = self.source.range(subject) else { return true };
        let is_within_limit = |value| self.bounds.at_most.is_none_or(|most| value <= most);
        match self.what.unit() {
            Some(Unit::Count) => is_within_limit(highest),
            Some(Unit::Seconds) => lowest < highest && is_within_limit(lowest),
            _ => false,
        }
    }

    pub(super) fn describe(&self, subject: ProbedNodes<'_>) -> String {
        if let Source::Run(measure) | Source::Propagation(measure, _) = self.source
            && let Some(wait) = Scope::new(subject.facts).wait(measure)
        {
            return self.describe_wait(&wait, subject.facts);
        }

        match self.source.range(subject) {
            Some((lowest, highest)) if lowest == highest => format_measured(&self.what, lowest),
            Some((lowest, highest)) => {
                format!(
                    "{} to {}",
                    format_measured(&self.what, lowest),
                    format_measured(&self.what, highest)
                )
            }
            None => "nothing measured".to_owned(),
        }
    }

    fn describe_wait(&self, wait: &Estimate<Duration>, facts: &RunFacts) -> String {
        let time = format_measured(&self.what, wait.value.as_secs_f64());
        let Source::Propagation(measure, _) = self.source else { return wait.describe(&time) };

        let (items, noun) = items_of(measure, facts);
        let timed = wait.cases.total();
        let mut cases = if is_nearly_all(timed as f64 / items.created as f64) {
            format!("median of {timed} {noun}")
        } else {
            format!("median of {timed} of {} {noun}", items.created)
        };
        if wait.cases.has_gap() {
            cases = format!("{cases}, {} of them overdue", wait.cases.open);
        }
        Caveat { gap: Some(cases), ..wait.caveat() }.describe(&time)
    }
}

/// Returns the items whose propagation a measure times, and what they are called.
const fn items_of(measure: Measure, facts: &RunFacts) -> (&Propagation, &'static str) {
    match measure {
        Measure::BlockP50 | Measure::BlockP95 => (&facts.blocks, "blocks"),
        _ => (&facts.transactions, "transactions"),
    }
}

/// Whether an event can change a measure of the whole run.
const fn affects(event: &Event, measure: Measure) -> bool {
    matches!(measure, Measure::Successes | Measure::HighFeeWait | Measure::LowFeeWait)
        && matches!(event, Event::Payment { .. })
}

/// Returns whether `event` is that of an honest node, and `peer` is one of the expectation's nodes.
/// Only such bans and reputations count.
fn judges_member(event: &NodeEvent, peer: &NodeId, subject: ProbedNodes<'_>) -> bool {
    let Some(peer) = subject.facts.index(peer) else { return false };
    let conduct = &subject.facts.network.conduct;
    conduct.is_honest(event.node) && conduct.selects_culprit(subject.nodes, peer, event)
}
