//! What an expectation was able to check. A condition that holds only because its nodes, blocks or
//! payments are missing proves nothing.

use super::window::Window;
use crate::catalogue::{Covers, Figure};
use crate::measure::RunFacts;
use crate::measure::cases::is_rate_settled;
use crate::measure::probe::{Probe, ProbedNodes};
use crate::preset::Expectation;
use crate::values::format::{enumerate, plural};
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) struct Coverage {
    expectation: Expectation,
    window: Window,
    /// Whether an expectation that is checked continuously has had anything to check so far.
    has_had_substance: bool,
    /// The nodes that were down at some time while the expectation was checked continuously.
    skipped: BTreeSet<u32>,
}

impl Coverage {
    pub(super) fn new(expectation: &Expectation) -> Self {
        Self {
            expectation: expectation.clone(),
            window: Window::of(expectation),
            has_had_substance: false,
            skipped: BTreeSet::new(),
        }
    }

    pub(super) fn on_node_down(&mut self, node: u32, now: Duration, subject: ProbedNodes<'_>) {
        if self.window.is_open(now) && subject.includes(node) {
            self.skipped.insert(node);
        }
    }

    /// Records what there is to check at a moment at which the condition is evaluated.
    pub(super) fn observe(&mut self, now: Duration, subject: ProbedNodes<'_>) {
        if !self.window.is_open(now) {
            return;
        }

        if !self.has_had_substance {
            self.has_had_substance = Probe::triviality(&self.expectation, subject).is_none();
        }
        // At the start of a run, a node that isn't running is merely on its way.
        if self.window == Window::From(now) && !now.is_zero() {
            self.skipped.extend(subject.absent_members());
        }
    }

    /// Returns why the expectation can't be met even if its condition holds, if that is so.
    pub(super) fn gap(&self, subject: ProbedNodes<'_>) -> Option<String> {
        if self.is_per_node()
            && let Some(dead) = list_nodes(&subject.dead_members().collect(), subject.facts)
        {
            return Some(format!("{dead} died"));
        }

        if let Some(races) = self.decisive_races(subject.facts) {
            return Some(format!("{} still undecided", plural(races, "race is", "races are")));
        }

        if self.has_had_substance {
            return None;
        }
        let reason = Probe::triviality(&self.expectation, subject)?;
        Some(format!("nothing to check, because {reason}"))
    }

    /// Returns whether the expectation looks at each running node, and so leaves out the others.
    fn is_per_node(&self) -> bool {
        self.expectation.what.covers() == Covers::EachNode
    }

    /// Returns the number of open double spends, if they could break the expectation's limit and
    /// too few others have been decided to stand for them.
    fn decisive_races(&self, facts: &RunFacts) -> Option<u64> {
        let is_about_successes = self.expectation.what.figure() == Some(Figure::Successes);
        let most = self.expectation.at_most.filter(|_| is_about_successes)?;
        let races = facts.double_spends.cases(facts.now);
        let could_exceed = (facts.double_spends.successes + races.open) as f64 > most;
        (could_exceed && !is_rate_settled(races.completed, races.open)).then_some(races.open)
    }

    /// Returns the nodes that the expectation has left out because the plan had stopped them.
    pub(super) fn skipped_nodes(&self, subject: ProbedNodes<'_>) -> BTreeSet<u32> {
        if !self.is_per_node() {
            return BTreeSet::new();
        }

        let mut skipped = self.skipped.clone();
        skipped.extend(subject.absent_members());
        for node in subject.dead_members() {
            skipped.remove(&node);
        }
        skipped
    }
}

/// Names the nodes, or counts them if there are many. Returns `None` if there are none.
pub(super) fn list_nodes(nodes: &BTreeSet<u32>, facts: &RunFacts) -> Option<String> {
    let names: Vec<String> = nodes.iter().map(|node| facts.network.names.of(*node)).collect();
    (!names.is_empty()).then(|| enumerate(&names, "nodes"))
}
