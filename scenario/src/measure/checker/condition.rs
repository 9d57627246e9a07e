//! The condition of one expectation, whenever it has to hold.

use super::coverage::{Coverage, list_nodes};
use crate::measure::RunFacts;
use crate::measure::probe::{Probe, ProbedNodes};
use crate::preset::{Expectation, Plan};
use crate::state::model::Verdict;
use std::collections::BTreeSet;
use std::time::Duration;

/// How an expectation has ended.
pub(super) enum Ending {
    /// The run has ended without deciding the expectation, and `measured` says why.
    Excused {
        measured: String,
    },
    Decided(Decision),
}

pub(super) struct Decision {
    pub verdict: Verdict,
    pub at: Duration,
    pub measured: String,
    pub is_unmeasured: bool,
    /// The nodes that were left out, because the plan had stopped them.
    pub skipped: BTreeSet<u32>,
}

pub(super) struct Condition {
    pub expectation: Expectation,
    pub probe: Probe,
    pub coverage: Coverage,
}

impl Condition {
    pub(super) fn new(expectation: &Expectation, plan: &Plan) -> Self {
        Self {
            expectation: expectation.clone(),
            probe: Probe::new(expectation, plan),
            coverage: Coverage::new(expectation),
        }
    }

    pub(super) const fn subject<'a>(&'a self, facts: &'a RunFacts) -> ProbedNodes<'a> {
        ProbedNodes { facts, nodes: &self.expectation.nodes }
    }

    pub(super) fn holds(&self, facts: &RunFacts) -> bool {
        self.probe.holds(self.subject(facts))
    }

    /// Returns why the expectation can't be met even if its condition holds, if that is so.
    pub(super) fn gap(&self, facts: &RunFacts) -> Option<String> {
        self.coverage.gap(self.subject(facts))
    }

    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        self.probe.describe(self.subject(facts))
    }

    /// Returns whether the condition is about nodes that converge, and doesn't hold yet.
    pub(super) fn is_converging(&self, facts: &RunFacts) -> bool {
        self.expectation.what.unit().is_none() && !self.holds(facts)
    }

    /// Gives the verdict for a condition that `holds` or doesn't. `measured` says what was seen,
    /// and gains what couldn't be checked.
    pub(super) fn decide(
        &self,
        holds: bool,
        at: Duration,
        mut measured: String,
        facts: &RunFacts,
    ) -> Decision {
        let subject = self.subject(facts);
        // A gap is mentioned only if it is the reason for the verdict.
        let gap = if holds { self.gap(facts) } else { None };
        let verdict = if holds && gap.is_none() { Verdict::Met } else { Verdict::Missed };
        let is_unmeasured = gap.is_some() || self.probe.is_empty(subject);
        if let Some(gap) = gap {
            measured = format!("{measured}; {gap}");
        }

        let skipped = self.coverage.skipped_nodes(subject);
        if let Some(nodes) = list_nodes(&skipped, facts) {
            measured = format!("{measured}; skipped {nodes} while stopped");
        }
        Decision { verdict, at, measured, is_unmeasured, skipped }
    }
}
