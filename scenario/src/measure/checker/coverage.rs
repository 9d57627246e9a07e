//! What an expectation was able to check. A condition that holds only because its nodes, blocks or
//! payments are missing proves nothing.

use super::window::Window;
use crate::measure::RunFacts;
use crate::measure::probe::{Probe, ProbedNodes};
use crate::preset::expectation::{Expectation, What};
use crate::values::format::enumerate;
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) struct Coverage {
    what: What,
    window: Window,
    /// Whether any of the expectation's nodes has run in the time that it measures.
    has_had_node: bool,
    /// Whether an expectation that is checked continuously has had anything to check so far.
    has_had_substance: bool,
    /// The nodes that were down at some time while the expectation was checked continuously.
    skipped: BTreeSet<u32>,
}

impl Coverage {
    pub(super) fn new(expectation: &Expectation) -> Self {
        Self {
            what: expectation.what.clone(),
            window: Window::of(expectation),
            has_had_node: false,
            has_had_substance: false,
            skipped: BTreeSet::new(),
        }
    }

    pub(super) fn on_started(&mut self, node: u32, subject: ProbedNodes<'_>) {
        self.has_had_node |= subject.includes(node);
    }

    pub(super) fn on_node_down(&mut self, node: u32, now: Duration, subject: ProbedNodes<'_>) {
        if self.window.is_open(now) && subject.includes(node) {
            self.skipped.insert(node);
        }
    }

    pub(super) fn end_warm_up(&mut self, subject: ProbedNodes<'_>) {
        if self.what.has_warm_up() {
            self.has_had_node = subject.running_members().next().is_some();
        }
    }

    /// Records what there is to check at a moment at which the condition is evaluated.
    pub(super) fn observe(&mut self, now: Duration, subject: ProbedNodes<'_>) {
        if !self.window.is_open(now) {
            return;
        }

        if !self.has_had_substance {
            self.has_had_substance = Probe::triviality(&self.what, subject).is_none();
        }
        // At the start of a run, a node that isn't running is merely on its way.
        if self.window == Window::From(now) && !now.is_zero() {
            self.skipped.extend(subject.absent_members());
        }
    }

    /// Returns why the expectation can't be met even if its condition holds, if that is so.
    pub(super) fn gap(&self, subject: ProbedNodes<'_>) -> Option<String> {
        if Probe::is_per_node(&self.what)
            && let Some(dead) = list_nodes(&subject.dead_members().collect(), subject.facts)
        {
            return Some(format!("{dead} died"));
        }

        let reason = if !self.has_had_node && !self.what.is_global() {
            "none of its nodes was running"
        } else if self.has_had_substance {
            return None;
        } else {
            Probe::triviality(&self.what, subject)?
        };
        Some(format!("nothing to check, because {reason}"))
    }

    /// Returns the nodes that the expectation has left out because the plan had stopped them.
    pub(super) fn skipped_nodes(&self, subject: ProbedNodes<'_>) -> BTreeSet<u32> {
        if !Probe::is_per_node(&self.what) {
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
