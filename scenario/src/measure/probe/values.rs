//! The probe of a value that a custom protocol sets on each node.

use super::{Bounds, ProbedNodes};
use crate::measure::ValueTotals;
use crate::preset::expectation::{Expectation, What};
use rumormill_node::proto::ProtocolValue;

enum Requirement {
    Same,
    Within(Bounds),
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

    pub(super) fn holds(&self, subject: ProbedNodes<'_>) -> bool {
        let mut values =
            self.values(subject).filter(|value| value.is_some() || !self.allows_unset).peekable();
        let Some(&first) = values.peek() else { return self.allows_unset };
        values.all(|value| match self.requirement {
            Requirement::Same => value.is_some() && value == first,
            Requirement::Within(bounds) => {
                value.and_then(ProtocolValue::number).is_some_and(|number| bounds.contain(number))
            }
        })
    }

    pub(super) fn is_empty(&self, subject: ProbedNodes<'_>) -> bool {
        self.values(subject).flatten().next().is_none()
    }

    /// Returns whether no node has ever set the value, or one of the running nodes never has.
    pub(super) fn is_lacking(&self, subject: ProbedNodes<'_>) -> bool {
        let Some(has_set) = subject.facts.values.setters(&self.name) else { return true };
        !subject.running_members().all(has_set)
    }

    pub(super) fn describe(&self, subject: ProbedNodes<'_>) -> String {
        let all = self.values(subject).count();
        let totals = ValueTotals::of(self.values(subject).flatten());
        let Some(first) = self.values(subject).flatten().next() else {
            return "no protocol has set it".to_owned();
        };

        let values = if totals.distinct == 1 {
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
