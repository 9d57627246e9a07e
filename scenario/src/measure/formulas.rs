//! Compiles the formulas of the catalogue, and defines what they can read.

use super::cases::{Cases, Caveat, Estimate};
use super::node_facts::NodeFacts;
use super::{AdversaryScope, RunFacts, Traffic};
use crate::catalogue::{Measure, Value, entries};
use crate::preset::Plan;
use crate::values::Selection;
use std::time::Duration;

/// The input of a measure's formula: the facts of a run, and the nodes to measure.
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
    pub(super) story: Option<StoryFacts<'a>>,
}

/// The facts about a run that are available only to the notes and claims of a story.
#[derive(Clone, Copy)]
pub(crate) struct StoryFacts<'a> {
    pub elapsed: Duration,
    pub faults: usize,
    pub byte_rate: Option<u64>,
    pub settings: &'a PlanSettings,
}

/// The settings of a preset that its notes can name.
pub(crate) struct PlanSettings {
    block_time: Duration,
    block_size: u32,
    streams: usize,
    regions: usize,
    /// The highest latency of any link.
    latency: Duration,
}

impl PlanSettings {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            block_time: plan.block_time,
            block_size: plan.block_size,
            streams: plan.streams,
            regions: plan.regions.len(),
            latency: plan.links.values().map(|link| link.latency).max().unwrap_or_default(),
        }
    }
}

impl<'a> Scope<'a> {
    /// Creates a scope that measures the whole run.
    pub(crate) const fn new(facts: &'a RunFacts) -> Self {
        Self {
            facts,
            nodes: &Selection::All,
            adversaries: AdversaryScope::All,
            traffic: facts.traffic,
            selected: 0,
            story: None,
        }
    }

    pub(crate) const fn with_story(self, story: StoryFacts<'a>) -> Self {
        Self { story: Some(story), ..self }
    }

    pub(crate) const fn with_adversaries(self, adversaries: AdversaryScope) -> Self {
        Self { adversaries, ..self }
    }

    pub(crate) const fn with_selected(self, node: u32) -> Self {
        Self { selected: node, ..self }
    }

    /// Evaluates a measure and rounds it to an [integer](Value::whole).
    pub(crate) fn whole(&self, measure: Measure) -> Option<u64> {
        self.value(measure).map(Value::whole)
    }

    /// Evaluates a measure as a [float](Value::real).
    pub(crate) fn real(&self, measure: Measure) -> Option<f64> {
        self.value(measure).map(Value::real)
    }

    /// Evaluates a measure that is a median wait, with the overdue items behind it.
    pub(super) fn wait(&self, measure: Measure) -> Option<Estimate<Duration>> {
        let RunFacts { blocks, transactions, fee_waits, .. } = self.facts;
        match measure {
            Measure::BlockP50 => blocks.median(50),
            Measure::BlockP95 => blocks.median(95),
            Measure::Propagation => blocks.median(100),
            Measure::PaymentP50 => transactions.median(50),
            Measure::PaymentP95 => transactions.median(95),
            Measure::PaymentPropagation => transactions.median(100),
            Measure::HighFeeWait => fee_waits.of_high_fees(),
            Measure::LowFeeWait => fee_waits.of_low_fees(),
            _ => None,
        }
    }

    /// Returns what has to be said wherever the value of a measure is shown.
    pub(crate) fn caveat(&self, measure: Measure) -> Caveat {
        let RunFacts { blocks, double_spends, traversal, now, .. } = self.facts;
        let of_rate = |cases: Cases| Caveat { is_lower_bound: false, gap: cases.gap("undecided") };
        let caveat = match measure {
            Measure::Hops => blocks.median_hops().map(|hops| hops.caveat()),
            Measure::SuccessRate => Some(of_rate(double_spends.cases(*now))),
            Measure::PunchRate => traversal.as_ref().map(|nat| of_rate(nat.punches(*now))),
            _ => self.wait(measure).map(|wait| wait.caveat()),
        };
        caveat.unwrap_or_default()
    }

    fn main_chain_share(&self) -> Option<f64> {
        let conduct = &self.facts.network.conduct;
        let chain = self.facts.chains.main();
        chain
            .share(&|miner, was_misbehaving| conduct.selects_as(self.nodes, miner, was_misbehaving))
    }

    fn selected_node(&self) -> Option<&'a NodeFacts> {
        self.facts.network.running_node(self.selected)
    }
}

pub(super) fn ratio(sum: u64, count: u64) -> Option<f64> {
    (count > 0).then(|| sum as f64 / count as f64)
}

macro_rules! define_formulas {
    ($($(#[$doc:meta])* $name:ident: $unit:ident $({ $($options:tt)* })? = $formula:expr;)*) => {
        impl Scope<'_> {
            /// Evaluates a measure, or returns `None` while there is nothing to measure.
            pub(crate) fn value(&self, measure: Measure) -> Option<Value> {
                match measure {
                    $(Measure::$name => {
                        let formula: fn(&Scope<'_>) -> Option<_> = $formula;
                        Some(Value::$unit(formula(self)?))
                    })*
                }
            }
        }
    };
}

entries!(define_formulas);
