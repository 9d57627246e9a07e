//! Compiles the formulas of the catalogue, and defines what they can read.

use super::cases::Caveat;
use super::measurement::{Measurement, ToMeasurement};
use super::node_facts::NodeFacts;
use super::{AdversaryScope, RunFacts, Traffic};
use crate::catalogue::{Figure, Value, entries};
use crate::values::Selection;
use std::time::Duration;

/// The input of a figure's formula: the facts of a run, and the nodes to measure.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(super) facts: &'a RunFacts,
    /// The measured nodes, which are all honest nodes unless an expectation chooses others.
    pub(super) nodes: &'a Selection,
    pub(super) adversaries: AdversaryScope,
    /// The traffic of the measured nodes, or of all nodes if no expectation chooses any.
    pub(super) traffic: Traffic,
    /// The node that a story has selected, or the one at which an expectation looks.
    pub selected: u32,
    /// The time since the start of the run.
    now: Duration,
}

impl<'a> Scope<'a> {
    /// Creates a scope that measures the whole run, as reports and the stage's panels do.
    pub(crate) fn new(facts: &'a RunFacts) -> Self {
        Self {
            facts,
            nodes: &Selection::All,
            adversaries: AdversaryScope::All,
            traffic: facts.traffic,
            selected: 0,
            now: facts.now.since(facts.start),
        }
    }

    /// Creates the scope of a preset's notes, claims and expectations.
    ///
    /// If the preset lists adversaries, it was written for those: "mallory has {adversary_power}"
    /// must stay true when another node misbehaves.
    pub(crate) fn of_preset(facts: &'a RunFacts) -> Self {
        Self { adversaries: facts.settings.adversaries, ..Self::new(facts) }
    }

    pub(crate) const fn at(self, now: Duration) -> Self {
        Self { now, ..self }
    }

    pub(crate) const fn with_adversaries(self, adversaries: AdversaryScope) -> Self {
        Self { adversaries, ..self }
    }

    pub(crate) const fn with_selected(self, node: u32) -> Self {
        Self { selected: node, ..self }
    }

    pub(super) const fn with_nodes(self, nodes: &'a Selection) -> Self {
        Self { nodes, ..self }
    }

    pub(super) const fn with_traffic(self, traffic: Traffic) -> Self {
        Self { traffic, ..self }
    }

    /// Evaluates a figure, or returns `None` while there is nothing to measure.
    pub(crate) fn value(&self, figure: Figure) -> Option<Value> {
        self.measure(figure).value
    }

    /// Evaluates a figure and rounds it to an [integer](Value::whole).
    pub(crate) fn whole(&self, figure: Figure) -> Option<u64> {
        self.value(figure).map(Value::whole)
    }

    /// Evaluates a figure as a [float](Value::real).
    pub(crate) fn real(&self, figure: Figure) -> Option<f64> {
        self.value(figure).map(Value::real)
    }

    /// Returns what has to be said wherever the value of a figure is shown.
    pub(crate) fn caveat(&self, figure: Figure) -> Caveat {
        self.measure(figure).caveat()
    }

    fn elapsed(&self) -> Duration {
        self.now.saturating_sub(self.facts.origin)
    }

    fn first_ban(&self) -> Option<Duration> {
        Some(self.facts.network.first_ban(self.adversaries)?.saturating_sub(self.facts.origin))
    }

    fn main_chain_share(&self) -> Option<f64> {
        let conduct = &self.facts.network.conduct;
        let chain = self.facts.chains.main();
        chain
            .share(&|miner, was_misbehaving| conduct.selects_as(self.nodes, miner, was_misbehaving))
    }

    fn revenue(&self) -> u64 {
        let miners = self.facts.miners.counts.iter().filter(|(miner, _)| self.includes(**miner));
        miners.map(|(_, blocks)| blocks.revenue).fold(0, u64::saturating_add)
    }

    fn answering_nodes(&self) -> u64 {
        let nodes = (0..).zip(&self.facts.network.nodes);
        let answering = nodes.filter(|(_, node)| node.is_running && !node.is_paused);
        answering.filter(|(index, _)| self.includes(*index)).count() as u64
    }

    fn includes(&self, node: u32) -> bool {
        self.facts.network.conduct.selects(self.nodes, node)
    }

    fn selected_node(&self) -> Option<&'a NodeFacts> {
        self.facts.network.running_node(self.selected)
    }
}

pub(super) fn ratio(sum: u64, count: u64) -> Option<f64> {
    (count > 0).then(|| sum as f64 / count as f64)
}

macro_rules! define_formulas {
    ($($topic:ident { $(
        $(#[$doc:meta])* $name:ident: $unit:ident { $($options:tt)* } = $formula:expr;
    )* })*) => {
        impl Scope<'_> {
            /// Evaluates a figure, along with the cases behind it that are still open.
            pub(crate) fn measure(&self, figure: Figure) -> Measurement {
                match figure {
                    $($(Figure::$name => {
                        let formula: fn(&Scope<'_>) -> Option<_> = $formula;
                        formula(self).to_measurement(Value::$unit)
                    })*)*
                }
            }
        }
    };
}

entries!(define_formulas);
