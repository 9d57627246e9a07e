//! The probe of a value that a custom protocol sets on each node.

use super::{Bounds, ProbedNodes};
use crate::measure::ValueTotals;
use crate::preset::{Expectation, Statistic, What};
use rumormill_node::proto::ProtocolValue;

enum Requirement {
    Same,
    Within(Bounds),
    StatisticWithin(Statistic, Bounds),
}

pub(in crate::measure) struct NamedValue {
    pub(super) name: String,
    requirement: Requirement,
    /// Whether nodes that lack the protocol's value are ignored. A node that has just started has
    /// no value yet, which shouldn't fail an expectation that is checked continuously.
    /// [`Self::is_lacking`] finds a node that never gets it.
    allows_unset: bool,
}

impl NamedValue {
    pub(super) fn new(name: &str, expectation: &Expectation) -> Self {
        let requirement = match expectation.what {
            What::SameValue { .. } => Requirement::Same,
            What::ValueStatistic { statistic, .. } => {
                Requirement::StatisticWithin(statistic, Bounds::of(expectation))
            }
            _ => Requirement::Within(Bounds::of(expectation)),
        };
        Self { name: name.to_owned(), requirement, allows_unset: expectation.from.is_some() }
    }

    /// Iterates over the protocol's value on each of the expectation's running nodes, with `None`
    /// where it is not set.
    fn values<'a>(
        &'a self,
        subject: ProbedNodes<'a>,
    ) -> impl Iterator<Item = Option<&'a ProtocolValue>> + Clone {
        subject.running_members().map(move |node| subject.facts.values.get(node, &self.name))
    }

    /// Computes a statistic of the values that are set.
    fn statistic(&self, statistic: Statistic, subject: ProbedNodes<'_>) -> Option<f64> {
        let totals = ValueTotals::of(self.values(subject).flatten());
        match statistic {
            Statistic::Nodes => Some(totals.nodes as f64),
            Statistic::Distinct => (totals.nodes > 0).then_some(totals.distinct as f64),
            Statistic::Min => totals.min,
            Statistic::Mean => totals.mean,
            Statistic::Max => totals.max,
            Statistic::Sum => totals.sum,
        }
    }

    pub(super) fn holds(&self, subject: ProbedNodes<'_>) -> bool {
        let bounds = match self.requirement {
            Requirement::Same => None,
            Requirement::Within(bounds) => Some(bounds),
            Requirement::StatisticWithin(statistic, bounds) => {
                let number = self.statistic(statistic, subject);
                return number.map_or(self.allows_unset, |number| bounds.contain(number));
            }
        };

        let mut values =
            self.values(subject).filter(|value| value.is_some() || !self.allows_unset).peekable();
        let Some(&first) = values.peek() else { return self.allows_unset };
        values.all(|value| match bounds {
            None => value.is_some() && value == first,
            Some(bounds) => {
                value.and_then(ProtocolValue::number).is_some_and(|number| bounds.contain(number))
            }
        })
    }

    /// Returns how far a statistic is below its bound. Otherwise, returns how many nodes lack the
    /// value or fall short, or how many different values there are.
    pub(super) fn shortfall(&self, subject: ProbedNodes<'_>) -> Option<f64> {
        if self.is_empty(subject) {
            return None;
        }

        let values = self.values(subject);
        Some(match self.requirement {
            Requirement::StatisticWithin(statistic, bounds) => {
                bounds.shortfall(self.statistic(statistic, subject)?)
            }
            Requirement::Same => {
                let unset = values.filter(Option::is_none).count();
                self.statistic(Statistic::Distinct, subject)? + unset as f64
            }
            Requirement::Within(bounds) => {
                let numbers = values.map(|value| value.and_then(ProtocolValue::number));
                // A node counts as 1 without a number, and as less the closer its number is.
                let gaps = numbers.map(|number| {
                    number.map_or(1.0, |number| {
                        1.0 - (1.0 + bounds.shortfall(number).max(0.0)).recip()
                    })
                });
                gaps.sum()
            }
        })
    }

    pub(super) fn is_empty(&self, subject: ProbedNodes<'_>) -> bool {
        self.values(subject).flatten().next().is_none()
    }

    /// Returns whether no node has ever set the value, or one of the running nodes never has.
    pub(super) fn is_lacking(&self, subject: ProbedNodes<'_>) -> bool {
        let Some(has_set) = subject.facts.values.setters(&self.name) else { return true };
        let needs_each_node = !matches!(self.requirement, Requirement::StatisticWithin(..));
        needs_each_node && !subject.running_members().all(has_set)
    }

    pub(super) fn describe(&self, subject: ProbedNodes<'_>) -> String {
        let all = self.values(subject).count();
        let totals = ValueTotals::of(self.values(subject).flatten());
        let Some(first) = self.values(subject).flatten().next() else {
            return "no protocol has set it".to_owned();
        };

        let values = if let Requirement::StatisticWithin(statistic, _) = self.requirement {
            let number = self.statistic(statistic, subject).map(ProtocolValue::from);
            number.map_or_else(|| "not a number".to_owned(), |number| number.to_string())
        } else if totals.distinct == 1 {
            subject.facts.format_value(first)
        } else if let (Some(min), Some(max)) = (totals.min, totals.max) {
            format!("{} to {}", ProtocolValue::from(min), ProtocolValue::from(max))
        } else {
            format!("{} different ones", totals.distinct)
        };

        if totals.nodes == all {
            values
        } else {
            format!("{values}, and not set on {} of {all} nodes", all - totals.nodes)
        }
    }
}
