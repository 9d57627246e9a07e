//! The probe of a number that has to be within bounds.

use super::source::{Source, as_bound, items_of};
use super::{Bounds, ProbedNodes};
use crate::catalogue::{self, CaseFigures, Figure, Period, Topic, Value};
use crate::measure::RunFacts;
use crate::measure::cases::{Cases, Caveat, is_nearly_all};
use crate::preset::{Expectation, What};
use crate::values::units::Unit;

pub(in crate::measure) struct Quantity {
    what: What,
    pub(super) source: Source,
    bounds: Bounds,
}

impl Quantity {
    pub(super) fn new(expectation: &Expectation) -> Self {
        Self {
            what: expectation.what.clone(),
            source: Source::new(expectation),
            bounds: Bounds::of(expectation),
        }
    }

    pub(super) fn holds(&self, subject: ProbedNodes<'_>) -> bool {
        match self.source.range(subject) {
            Some((lowest, highest)) => self.bounds.contain(lowest) && self.bounds.contain(highest),
            None => self.bounds.at_least.is_none() && self.bounds.at_most.is_none(),
        }
    }

    /// Returns whether the coverage is within its bounds only because it leaves out a rumor that is
    /// late. One that has got stuck isn't overdue yet when the next has reached everybody.
    pub(super) fn ignores_late_rumor(&self, facts: &RunFacts) -> bool {
        if self.what.figure() != Some(Figure::ProtocolCoverage) {
            return false;
        }
        let coverage = facts.published.strict_coverage(facts.now).map(Value::Share);
        coverage.is_some_and(|coverage| !self.bounds.contain(as_bound(coverage)))
    }

    /// Returns whether the number is a share of items, some of which are still spreading.
    pub(super) fn is_provisional(&self, facts: &RunFacts) -> bool {
        let Source::Propagation(figure, _) = self.source else { return false };
        figure.unit() == catalogue::Unit::Share && items_of(figure, facts).0.is_spreading()
    }

    pub(super) fn shortfall(&self, subject: ProbedNodes<'_>) -> Option<f64> {
        let (lowest, _) = self.source.range(subject)?;
        Some(self.bounds.shortfall(lowest))
    }

    pub(super) fn is_empty(&self, subject: ProbedNodes<'_>) -> bool {
        self.source.range(subject).is_none()
    }

    pub(super) const fn is_irreversible(&self) -> bool {
        self.source.only_rises() && self.bounds.at_most.is_none()
    }

    /// Returns whether the expectation puts an upper limit on a number that grows with the duration
    /// of the run.
    pub(in crate::measure) fn limits_count(&self) -> bool {
        let grows = match self.what.figure() {
            Some(Figure::Bytes | Figure::ProtocolBytes) => true,
            Some(Figure::ReorgDepth) => false,
            Some(figure) if figure.cases() != CaseFigures::Complete => false,
            _ => self.what.unit() == Some(Unit::Count) && self.what.period() != Period::Now,
        };
        grows && self.bounds.at_most.is_some_and(|most| most > 0.0)
    }

    /// Returns whether the measured number is a share of the blocks, which varies by chance if
    /// there are few.
    pub(in crate::measure) fn is_share_of_blocks(&self) -> bool {
        let entry = self.what.figure().map(Figure::entry);
        entry.is_some_and(|entry| {
            entry.topic == Topic::Chain && entry.unit == catalogue::Unit::Share
        })
    }

    /// Returns whether more time could bring the number within its bounds: a count is too low, a
    /// time is only a lower bound, or nothing was measured yet.
    pub(in crate::measure) fn may_still_hold(&self, subject: ProbedNodes<'_>) -> bool {
        let Some((lowest, highest)) = self.source.range(subject) else { return true };
        let is_within_limit = |value| self.bounds.at_most.is_none_or(|most| value <= most);
        match self.what.unit() {
            Some(Unit::Count | Unit::Coins) => is_within_limit(highest),
            Some(Unit::Seconds) => lowest < highest && is_within_limit(lowest),
            _ => false,
        }
    }

    pub(super) fn describe(&self, subject: ProbedNodes<'_>) -> String {
        let format = |value| self.what.format_measured(value);
        if let Some(measurement) = self.source.measure(subject) {
            let mut caveat = measurement.caveat();
            let Some(value) = measurement.value else { return caveat.describe(NOTHING) };
            if let Source::Propagation(figure, _) = self.source
                && figure.cases() != CaseFigures::Complete
            {
                let gap = Some(describe_items(figure, measurement.cases, subject.facts));
                caveat = Caveat { gap, ..caveat };
            }
            return caveat.describe(&format(as_bound(value)));
        }

        match self.source.range(subject) {
            Some((lowest, highest)) if lowest == highest => format(lowest),
            Some((lowest, highest)) => format!("{} to {}", format(lowest), format(highest)),
            None => NOTHING.to_owned(),
        }
    }
}

const NOTHING: &str = "nothing measured";

/// Says which items are behind a figure about propagation, as in `median of 40 of 62 blocks`.
fn describe_items(figure: Figure, cases: Cases, facts: &RunFacts) -> String {
    let (items, noun) = items_of(figure, facts);
    let statistic = match figure {
        Figure::BlocksWorst | Figure::TransactionsWorst | Figure::PublishedWorst => "worst",
        _ => "median",
    };

    let timed = cases.total();
    let text = if is_nearly_all(timed as f64 / items.created as f64) {
        format!("{statistic} of {timed} {noun}")
    } else {
        format!("{statistic} of {timed} of {} {noun}", items.created)
    };
    if cases.has_gap() { format!("{text}, {} of them overdue", cases.open) } else { text }
}
