//! Probes: the conditions that expectations check.
//!
//! A probe follows the events that concern it, and says whether its condition holds right now. When
//! it has to hold is up to the checker.

mod quantity;
mod sorted_values;
mod source;
mod tips;
mod transfers;
mod values;

pub(crate) use tips::has_caught_up;

use super::node_facts::NodeFacts;
use super::{RunFacts, Traffic};
use crate::catalogue::{Covers, Figure};
use crate::preset::Plan;
use crate::preset::{Expectation, What};
use crate::values::Selection;
use quantity::Quantity;
use rumormill_node::proto::{Event, NodeEvent};
use std::time::Duration;
use tips::{SameTip, Synced};
use transfers::RequiredTransfers;
use values::NamedValue;

/// A run, and the nodes in it that an expectation is about.
#[derive(Clone, Copy)]
pub(super) struct ProbedNodes<'a> {
    pub facts: &'a RunFacts,
    /// The expectation's `nodes`. Its *members* are the nodes that this selects at the moment.
    pub nodes: &'a Selection,
}

impl<'a> ProbedNodes<'a> {
    pub(super) fn includes(self, node: u32) -> bool {
        self.facts.network.conduct.selects(self.nodes, node)
    }

    fn running_member(self, node: u32) -> Option<&'a NodeFacts> {
        if self.includes(node) { self.facts.network.running_node(node) } else { None }
    }

    fn all_members(self) -> impl Iterator<Item = u32> + Clone {
        (0..self.facts.node_count() as u32).filter(move |node| self.includes(*node))
    }

    pub(super) fn running_members(self) -> impl Iterator<Item = u32> + Clone {
        self.all_members().filter(move |node| self.running_member(*node).is_some())
    }

    pub(super) fn absent_members(self) -> impl Iterator<Item = u32> {
        self.all_members().filter(move |node| self.running_member(*node).is_none())
    }

    /// Iterates over the members that are down although the plan hasn't stopped them.
    pub(super) fn dead_members(self) -> impl Iterator<Item = u32> {
        self.facts.network.dead.iter().copied().filter(move |node| self.includes(*node))
    }

    /// Returns how many nodes would be members if they weren't misbehaving.
    fn misbehaving_count(self) -> usize {
        let conduct = &self.facts.network.conduct;
        let former = conduct.ever_adversaries().filter(|node| !self.includes(*node));
        former.filter(|node| conduct.selects_as(self.nodes, *node, false)).count()
    }

    /// Returns whether several nodes were to be compared, but only one of them is left.
    fn is_down_to_one(self) -> bool {
        self.running_members().nth(1).is_none()
            && self.all_members().count() + self.misbehaving_count() > 1
    }
}

#[derive(Clone, Copy)]
struct Bounds {
    at_least: Option<f64>,
    at_most: Option<f64>,
}

impl Bounds {
    const fn of(expectation: &Expectation) -> Self {
        Self { at_least: expectation.at_least, at_most: expectation.at_most }
    }

    fn contain(self, value: f64) -> bool {
        self.at_least.is_none_or(|least| value >= least)
            && self.at_most.is_none_or(|most| value <= most)
    }

    /// Returns by how much a value is below the lower bound.
    fn shortfall(self, value: f64) -> f64 {
        self.at_least.map_or(0.0, |least| least - value)
    }
}

/// The condition that an expectation checks, with the state needed to evaluate it at any time.
pub(super) enum Probe {
    SameTip(SameTip),
    Synced(Synced),
    TransfersMined(RequiredTransfers),
    Value(NamedValue),
    Quantity(Quantity),
}

impl Probe {
    pub(super) fn new(expectation: &Expectation, plan: &Plan) -> Self {
        match &expectation.what {
            What::SameTip => Self::SameTip(SameTip::new(plan)),
            What::Synced => Self::Synced(Synced::default()),
            What::TransactionsMined => {
                Self::TransfersMined(RequiredTransfers::new(expectation.by, plan))
            }
            What::SameValue { name } | What::Value { name } | What::ValueStatistic { name, .. } => {
                Self::Value(NamedValue::new(name, expectation))
            }
            _ => Self::Quantity(Quantity::new(expectation)),
        }
    }

    /// Processes an event that reported `traffic`. Returns whether the result may have changed.
    pub(super) fn on_event(
        &mut self,
        event: &NodeEvent,
        traffic: Traffic,
        subject: ProbedNodes<'_>,
    ) -> bool {
        let is_affected = match (&mut *self, &event.event) {
            (Self::Quantity(quantity), _) => quantity.source.on_event(event, traffic, subject),
            (Self::Value(value), Event::Value { name, .. }) => {
                subject.includes(event.node) && value.name == *name
            }
            (
                Self::TransfersMined(_),
                Event::TransactionAccepted { from: None, .. } | Event::TipChanged { .. },
            ) => true,
            _ => false,
        };
        let has_node_changed =
            changes_node(&event.event) && self.on_node_changed(event.node, subject);
        is_affected || has_node_changed
    }

    /// Updates the probe after a node's state has changed. Returns whether the result may have
    /// changed.
    pub(super) fn on_node_changed(&mut self, node: u32, subject: ProbedNodes<'_>) -> bool {
        match self {
            Self::SameTip(tips) => tips.on_node_changed(node, subject),
            Self::Synced(synced) => {
                synced.on_node_changed(node, subject);
                // Any node's new block can leave the expectation's nodes behind.
                true
            }
            // A node that went down may have taken the main chain with it.
            Self::TransfersMined(_) => subject.facts.network.running_node(node).is_none(),
            Self::Value(_) => true,
            Self::Quantity(quantity) => quantity.source.on_node_changed(node, subject),
        }
    }

    /// Looks at every node again. A node that begins or ceases to misbehave changes the members,
    /// and also which of the other nodes' peers are honest.
    pub(super) fn review_all_nodes(&mut self, subject: ProbedNodes<'_>) {
        for node in (0..).take(subject.facts.node_count()) {
            self.on_node_changed(node, subject);
        }
        if let Self::Quantity(quantity) = self {
            quantity.source.forget_outdated_reputations(subject);
        }
    }

    /// Advances the probe to `then` without events.
    pub(super) fn advance(&mut self, then: Duration, facts: &RunFacts) {
        if let Self::TransfersMined(required) = self {
            required.advance(then, facts);
        }
    }

    /// Discards what the probe has counted so far.
    pub(super) fn restart(&mut self, expectation: &Expectation) {
        if let Self::Quantity(quantity) = self {
            *quantity = Quantity::new(expectation);
        }
    }

    /// Prepares the probe of a step, whose window has opened at `now`.
    pub(super) fn on_window_opened(
        &mut self,
        now: Duration,
        deadline: Option<Duration>,
        owed_payments: u64,
        facts: &RunFacts,
    ) {
        if let Self::TransfersMined(required) = self {
            required.on_window_opened(now, deadline, owed_payments, facts);
        }
    }

    /// Returns how far the condition is from holding, or `None` if there is nothing to judge. The
    /// number means something only in comparison with the probe's own at other times.
    pub(super) fn shortfall(&self, subject: ProbedNodes<'_>) -> Option<f64> {
        match self {
            Self::SameTip(tips) => tips.shortfall(subject.facts),
            Self::Synced(synced) => synced.shortfall(subject.facts),
            Self::TransfersMined(required) => required.shortfall(subject.facts),
            Self::Value(value) => value.shortfall(subject),
            Self::Quantity(quantity) => quantity.shortfall(subject),
        }
    }

    pub(super) fn holds(&self, subject: ProbedNodes<'_>) -> bool {
        match self {
            Self::SameTip(tips) => tips.holds(subject.facts),
            Self::Synced(synced) => synced.holds(subject.facts),
            Self::TransfersMined(required) => required.holds(subject.facts),
            Self::Value(value) => value.holds(subject),
            Self::Quantity(quantity) => quantity.holds(subject),
        }
    }

    /// Whether there is nothing to judge: no node runs, none has set the value, or nothing was
    /// there to measure.
    pub(super) fn is_empty(&self, subject: ProbedNodes<'_>) -> bool {
        match self {
            Self::SameTip(_) | Self::Synced(_) => subject.running_members().next().is_none(),
            Self::TransfersMined(_) => false,
            Self::Value(value) => value.is_empty(subject),
            Self::Quantity(quantity) => quantity.is_empty(subject),
        }
    }

    /// Returns why an expectation's condition would hold now whatever the nodes did, if that is so.
    pub(super) fn triviality(
        expectation: &Expectation,
        subject: ProbedNodes<'_>,
    ) -> Option<&'static str> {
        let facts = subject.facts;
        let what = &expectation.what;
        let allows_zero = Bounds::of(expectation).contain(0.0);
        let needs_node = match what.covers() {
            Covers::EachNode => true,
            Covers::Network => false,
            // A stopped node bans nobody and sends nothing, so it keeps to any limit that allows 0.
            Covers::Selection | Covers::NetworkOrSelection => {
                allows_zero && what.figure() != Some(Figure::Running)
            }
        };

        match what {
            _ if needs_node && subject.running_members().next().is_none() => {
                Some(match subject.misbehaving_count() {
                    0 => "none of its nodes was running",
                    _ => "none of its running nodes was honest",
                })
            }
            What::SameTip | What::SameValue { .. } if subject.is_down_to_one() => {
                Some(match subject.misbehaving_count() {
                    0 => "only one of its nodes was running",
                    _ => "only one of its running nodes was honest",
                })
            }
            What::TransactionsMined if facts.transfers().0 == 0 => Some("no payment was submitted"),
            What::Figure { figure } if allows_zero => missing_occasion(*figure, facts),
            _ => None,
        }
    }

    /// Returns whether the probe checks a custom protocol's value that some running node has never
    /// set, or that no node has.
    pub(super) fn lacks_value(&self, subject: ProbedNodes<'_>) -> bool {
        matches!(self, Self::Value(value) if value.is_lacking(subject))
    }

    /// Returns whether the probe needs agreement between nodes that cannot reach each other.
    pub(super) fn is_partitioned(&self, facts: &RunFacts) -> bool {
        matches!(self, Self::SameTip(tips) if tips.partitions(facts) > 1)
    }

    /// Returns whether the condition holds only because it leaves out a rumor that is late.
    pub(super) fn ignores_late_rumor(&self, facts: &RunFacts) -> bool {
        matches!(self, Self::Quantity(quantity) if quantity.ignores_late_rumor(facts))
    }

    /// Returns whether the condition may hold only because it leaves out what is still under way.
    pub(super) fn is_provisional(&self, facts: &RunFacts) -> bool {
        matches!(self, Self::Quantity(quantity) if quantity.is_provisional(facts))
    }

    /// Returns whether each evaluation may visit all nodes, rather than running totals.
    pub(super) fn scans_network(&self) -> bool {
        matches!(self, Self::Quantity(quantity) if quantity.source.scans_network())
    }

    /// Returns whether the probe's condition holds for good once it has held.
    pub(super) fn is_irreversible(&self) -> bool {
        matches!(self, Self::Quantity(quantity) if quantity.is_irreversible())
    }

    /// Describes what the probe currently measures, for the expectation's verdict line.
    pub(super) fn describe(&self, subject: ProbedNodes<'_>) -> String {
        match self {
            Self::SameTip(tips) => tips.describe(subject.facts),
            Self::Synced(synced) => synced.describe(subject.facts),
            Self::TransfersMined(required) => required.describe(subject.facts),
            Self::Value(value) => value.describe(subject),
            Self::Quantity(quantity) => quantity.describe(subject),
        }
    }
}

/// Returns what a count of mishaps lacks to mean anything, if there was no occasion for any.
fn missing_occasion(figure: Figure, facts: &RunFacts) -> Option<&'static str> {
    // A window may have reorgs without a block of its own.
    let has_no_block = facts.blocks.created == 0 && facts.origin.is_zero();
    match figure {
        Figure::ReorgDepth | Figure::Reorgs | Figure::Stale | Figure::BlocksOverdue => {
            has_no_block.then_some("no block was mined")
        }
        Figure::TransactionsOverdue => {
            (facts.transactions.created == 0).then_some("no payment was submitted")
        }
        Figure::PublishedOverdue => {
            (facts.published.created == 0).then_some("no message was published")
        }
        Figure::Successes => (facts.double_spends.cases(facts.now).total() == 0)
            .then_some("no double spend was attempted"),
        _ => None,
    }
}

const fn changes_node(event: &Event) -> bool {
    use Event::{Disconnected, NewPeer, Started, Stopped, Sync, TipChanged};
    matches!(
        event,
        Started { .. }
            | Stopped
            | TipChanged { .. }
            | Sync { .. }
            | NewPeer { .. }
            | Disconnected { .. }
    )
}
