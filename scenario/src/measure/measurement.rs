//! The measured value of one expectation.

use super::TipStatus;
use super::formulas::Scope;
use super::propagation::Propagation;
use super::protocol_values::ValueTotals;
use super::run_facts::{NodeFacts, RunFacts, Traffic};
use crate::catalogue::{Measure, Value};
use crate::preset::Plan;
use crate::preset::expectation::{Expectation, What, format_measured};
use crate::state::ReorgCount;
use crate::values::Selection;
use crate::values::units::Unit;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Event, NodeEvent, ProtocolValue, SyncPhase};
use rumormill_node::small_set::SmallSet;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Which transfers have to be mined.
enum RequiredTransfers {
    /// All that were submitted so far.
    All,
    /// Those submitted before this time of the run. Later ones may still wait for a block.
    SubmittedBefore(Duration),
    Count(u64),
}

/// Values by their keys, and in order, so that finding the lowest and the highest takes no time in large networks.
#[derive(Default)]
struct SortedValues<K, V> {
    values: BTreeMap<K, V>,
    sorted: BTreeSet<(V, K)>,
}

impl<K: Copy + Ord, V: Copy + Ord> SortedValues<K, V> {
    /// Sets or removes a value. Returns whether that changed anything.
    fn set(&mut self, key: K, value: Option<V>) -> bool {
        let previous = match value {
            Some(value) => self.values.insert(key, value),
            None => self.values.remove(&key),
        };
        if let Some(previous) = previous {
            self.sorted.remove(&(previous, key));
        }
        self.sorted.extend(value.map(|value| (value, key)));
        previous != value
    }

    fn range(&self) -> Option<(V, V)> {
        Some((self.sorted.first()?.0, self.sorted.last()?.0))
    }
}

pub(super) struct Measurement {
    pub(super) expectation: Expectation,
    /// Whether each node belongs to the expectation.
    members: Vec<bool>,
    mines: bool,
    transfers: RequiredTransfers,
    /// Tip and height of each running node, for [`What::SameTip`].
    tips: SortedValues<u32, (BlockId, u64)>,
    /// Values of the running nodes. Reputations are in hundredths, by observer and subject.
    numbers: SortedValues<(u32, NodeId), i64>,
    /// The bans or events that it has counted.
    total: u64,
    reorgs: ReorgCount,
    traffic: Traffic,
}

/// Blocks that may be on their way to a node that is synchronized.
const NEWEST_BLOCKS: u64 = 3;
/// In place of the height of a node that does not consider itself synchronized.
const UNSYNCED: i64 = -1;

/// Whether a node has the blocks of the others, except for the newest ones. What a node says may be out of date: it does not know what
/// its peers cannot tell it.
pub(crate) fn has_caught_up(height: u64, best: u64) -> bool {
    height.saturating_add(NEWEST_BLOCKS) >= best
}

fn is_synced(height: i64, best: u64) -> bool {
    u64::try_from(height).is_ok_and(|height| has_caught_up(height, best))
}

impl Measurement {
    pub(super) fn new(expectation: &Expectation, plan: &Plan) -> Self {
        // Adversaries belong to an expectation only if it names nodes.
        let names_nodes = expectation.nodes != Selection::All;
        let is_member = |node| expectation.nodes.contains(node) && (names_nodes || !plan.adversaries.contains(&node));
        Self {
            expectation: expectation.clone(),
            members: (0..plan.count).map(is_member).collect(),
            mines: plan.mines,
            transfers: match expectation.by {
                Some(deadline) if plan.traffic.transactions_per_second > 0.0 => {
                    RequiredTransfers::SubmittedBefore(deadline.saturating_sub(plan.settling_time()))
                }
                _ => RequiredTransfers::All,
            },
            tips: SortedValues::default(),
            numbers: SortedValues::default(),
            total: 0,
            reorgs: ReorgCount::default(),
            traffic: Traffic::default(),
        }
    }

    /// Forgets what `measure_from` leaves out.
    pub(super) fn restart(&mut self) {
        if self.expectation.what.has_warm_up() {
            self.total = 0;
            self.reorgs = ReorgCount::default();
            self.traffic = Traffic::default();
        }
    }

    /// An honest node was added to the run.
    pub(super) fn add_node(&mut self) {
        self.members.push(self.expectation.nodes.contains(self.members.len() as u32));
    }

    pub(super) fn includes(&self, node: u32) -> bool {
        self.members.get(node as usize).copied().unwrap_or(false)
    }

    /// Whether it counts events or keeps a maximum.
    fn is_total(&self) -> bool {
        matches!(self.expectation.what, What::Bans | What::BansOf | What::Events { .. } | What::ReorgDepth | What::DoubleSpends)
    }

    /// Whether the value stays within its bounds once it is: a count without an upper bound.
    pub(super) fn is_final(&self) -> bool {
        self.is_total() && self.expectation.at_most.is_none()
    }

    /// Whether it limits a number of events, which grows with the duration of the run.
    pub(super) fn has_limit_for_count(&self) -> bool {
        let is_count = self.is_total() && self.expectation.what != What::ReorgDepth;
        is_count && self.expectation.at_most.is_some_and(|most| most > 0.0)
    }

    /// Whether it is a share of the blocks, which varies by chance if there are few.
    pub(super) fn is_share_of_blocks(&self) -> bool {
        matches!(self.expectation.what, What::MainChainShare | What::StaleRate)
    }

    /// In how many groups that cannot reach each other the nodes with a tip are.
    pub(super) fn partitions(&self, facts: &RunFacts) -> usize {
        self.tips.values.keys().filter_map(|node| facts.groups.get(*node as usize)).collect::<SmallSet<_>>().len()
    }

    /// Time passes from `now` to `then` without events.
    pub(super) fn advance(&mut self, now: Duration, then: Duration, facts: &RunFacts) {
        if let RequiredTransfers::SubmittedBefore(at) = self.transfers
            && now <= at
            && at < then
        {
            // There is traffic, so at least one transfer has to be mined.
            self.transfers = RequiredTransfers::Count(facts.transfers().0.max(1));
        }
    }

    /// Processes an event that reported `traffic`. Returns whether the value may have changed.
    pub(super) fn on_event(&mut self, event: &NodeEvent, facts: &RunFacts, traffic: &Traffic) -> bool {
        use Event::{Disconnected, NewPeer, Started, Stopped, Sync, TipChanged};
        let node = event.node;
        let is_member = self.includes(node);
        let subject = match &event.event {
            Event::Banned { peer, .. } | NewPeer { peer, .. } | Event::Reputation { peer, .. } => facts.index(peer),
            _ => None,
        };
        // Bans and reputations count only if they come from honest nodes.
        let is_about_member = facts.is_honest(node) && subject.is_some_and(|subject| self.includes(subject));
        match (&self.expectation.what, &event.event) {
            (What::Bans, Event::Banned { .. }) if is_member => self.total += 1,
            (What::BansOf, Event::Banned { .. }) if is_about_member => self.total += 1,
            (What::Events { kind }, event) if is_member && event.name() == kind => self.total += 1,
            (What::ReorgDepth, Event::Reorg { .. }) if is_member => self.reorgs.apply(&event.event),
            (What::DoubleSpends | What::HighFeeWait | What::LowFeeWait, Event::Payment { .. }) => {}
            (what, Event::Value { name, .. }) => return is_member && what.value_name() == Some(name),
            (What::Reputation, Event::Reputation { peer, value, .. }) if is_about_member => {
                return self.numbers.set((node, *peer), Some((*value).into()));
            }
            (What::Reputation, NewPeer { peer, .. }) if is_about_member => {
                let value = self.numbers.values.get(&(node, *peer)).copied().unwrap_or_default();
                return self.numbers.set((node, *peer), Some(value));
            }
            (What::DuplicatesPerDelivery | What::MessagesPerBlock | What::BytesPerBlock, _) if is_member => {
                self.traffic.add(*traffic);
                return *traffic != Traffic::default();
            }
            (What::MainChainShare | What::StaleRate, Event::BlockMined { .. })
            | (What::BlockPropagationP50 | What::BlockPropagationP95, Event::BlockReceived { .. } | Event::BlockMined { .. })
            | (What::TransactionPropagationP50 | What::TransactionPropagationP95, Event::TransactionAccepted { .. })
            | (What::TransactionsMined, Event::TransactionAccepted { from: None, .. } | TipChanged { .. }) => {}
            (_, Started { .. } | Stopped | TipChanged { .. } | Sync { .. } | NewPeer { .. } | Disconnected { .. }) => {
                return self.on_node_changed(node, facts);
            }
            _ => return false,
        }
        true
    }

    /// Updates the value of a node from its facts. Returns whether it changed.
    pub(super) fn on_node_changed(&mut self, index: u32, facts: &RunFacts) -> bool {
        let running = facts.nodes.get(index as usize).filter(|node| node.is_running && self.includes(index));
        let number = |node: &NodeFacts| match self.expectation.what {
            What::Synced => Some(if node.phase == SyncPhase::Synced { node.height as i64 } else { UNSYNCED }),
            ref what if what.is_per_node() => Some(Scope::new(facts).with_selected(index).whole(what.measure()?)? as i64),
            _ => None,
        };
        match self.expectation.what {
            What::SameTip => self.tips.set(index, running.map(|node| (node.tip, node.height))),
            What::SameValue { .. } | What::Value { .. } => true,
            _ => self.numbers.set((index, NodeId::default()), running.and_then(number)),
        }
    }

    fn running_members<'f>(&'f self, facts: &'f RunFacts) -> impl Iterator<Item = u32> + Clone {
        (0..).zip(&facts.nodes).filter(|(index, node)| node.is_running && self.includes(*index)).map(|(index, _)| index)
    }

    /// The value of a protocol on each running node; `None` where it is not set.
    fn values<'f>(&'f self, facts: &'f RunFacts) -> impl Iterator<Item = Option<&'f ProtocolValue>> + Clone {
        let name = self.expectation.what.value_name().unwrap_or_default();
        self.running_members(facts).map(move |index| facts.values.get(index, name))
    }

    /// Whether it is about a value of a protocol that a running node has never set, or that no node has.
    pub(super) fn lacks_value(&self, facts: &RunFacts) -> bool {
        let Some(name) = self.expectation.what.value_name() else { return false };
        facts.values.setters(name).is_none_or(|has_set| !self.running_members(facts).all(has_set))
    }

    /// A node that has just started has no value yet, which is no violation at every moment. [`Self::lacks_value`] finds one that never
    /// gets it.
    fn are_values_within_bounds(&self, facts: &RunFacts) -> bool {
        let Expectation { what, at_least, at_most, from, .. } = &self.expectation;
        let mut values = self.values(facts).filter(|value| value.is_some() || from.is_none()).peekable();
        let Some(&first) = values.peek() else { return from.is_some() };
        let is_within = |number| at_least.is_none_or(|least| number >= least) && at_most.is_none_or(|most| number <= most);
        values.all(|value| match what {
            What::SameValue { .. } => value.is_some() && value == first,
            _ => value.and_then(ProtocolValue::number).is_some_and(is_within),
        })
    }

    pub(super) fn is_within_bounds(&self, facts: &RunFacts) -> bool {
        match self.expectation.what {
            What::SameValue { .. } | What::Value { .. } => self.are_values_within_bounds(facts),
            // Where nodes mine, all have the same tip at the start: agreement takes a block. Nodes that cannot reach each other
            // have the same tip only until one of them finds a block.
            What::SameTip => {
                let min_height = facts.first_height.unwrap_or_default() + u64::from(self.mines);
                let is_same = self.tips.range().is_some_and(|(first, last)| first == last && first.1 >= min_height);
                is_same && self.partitions(facts) == 1
            }
            What::Synced => self.numbers.range().is_some_and(|(lowest, _)| is_synced(lowest, facts.common_height())),
            What::TransactionsMined => {
                let (submitted, mined) = facts.transfers();
                match self.transfers {
                    RequiredTransfers::All => mined >= submitted,
                    RequiredTransfers::SubmittedBefore(_) => false,
                    RequiredTransfers::Count(required) => mined >= required,
                }
            }
            _ => {
                let (lowest, highest) = self.range(facts);
                let is_high_enough = self.expectation.at_least.is_none_or(|bound| lowest.is_some_and(|value| value >= bound));
                is_high_enough && self.expectation.at_most.is_none_or(|bound| highest.is_some_and(|value| value <= bound))
            }
        }
    }

    /// Whether there is nothing to hold against the bounds: no node runs, none has set the value, or nothing was there to measure.
    pub(super) fn is_empty(&self, facts: &RunFacts) -> bool {
        match self.expectation.what {
            What::SameValue { .. } | What::Value { .. } => self.values(facts).flatten().next().is_none(),
            What::SameTip => self.tips.values.is_empty(),
            What::Synced => self.numbers.values.is_empty(),
            What::TransactionsMined => false,
            _ => self.range(facts).0.is_none(),
        }
    }

    /// Whether a value that is out of its bounds may reach them with more time: nodes still synchronize, a count is too low, a share
    /// is that of few blocks, or nothing was measured yet.
    pub(super) fn may_still_hold(&self, facts: &RunFacts) -> bool {
        match self.expectation.what.unit() {
            None => true,
            _ if self.is_share_of_blocks() || self.expectation.what.value_name().is_some() => true,
            unit => self
                .range(facts)
                .1
                .is_none_or(|highest| unit == Some(Unit::Count) && self.expectation.at_most.is_none_or(|bound| highest <= bound)),
        }
    }

    /// The lowest and the highest value. They are equal where there is only one.
    fn range(&self, facts: &RunFacts) -> (Option<f64>, Option<f64>) {
        let what = &self.expectation.what;
        if let Some(measure) = what.measure()
            && !what.is_per_node()
        {
            let value = self.value(measure, facts);
            return (value, value);
        }

        match what {
            _ if self.is_total() => (Some(self.total as f64), Some(self.total as f64)),
            What::Value { .. } => {
                let ValueTotals { min, max, .. } = ValueTotals::of(self.values(facts).flatten());
                (min, max)
            }
            _ => {
                let unit = if *what == What::Reputation { 100.0 } else { 1.0 };
                self.numbers.range().map(|(low, high)| (low as f64 / unit, high as f64 / unit)).unzip()
            }
        }
    }

    /// A measure of the expectation's nodes, in the unit of its bounds.
    fn value(&self, measure: Measure, facts: &RunFacts) -> Option<f64> {
        let members = Some(self.members.as_slice());
        let scope = Scope { members, traffic: self.traffic, reorg_depth: self.reorgs.deepest, ..Scope::new(facts) };
        Some(match scope.value(measure)? {
            Value::Time(time) => time.as_secs_f64(),
            Value::Share(share) => share * f64::from(MILLION),
            value => value.real(),
        })
    }

    /// The measured times, and what they are times of.
    fn propagation<'f>(&self, facts: &'f RunFacts) -> Option<(&'f Propagation, &'static str)> {
        match self.expectation.what {
            What::BlockPropagationP50 | What::BlockPropagationP95 => Some((&facts.blocks, "blocks")),
            What::TransactionPropagationP50 | What::TransactionPropagationP95 => Some((&facts.transactions, "transactions")),
            _ => None,
        }
    }

    fn describe_values(&self, facts: &RunFacts) -> String {
        let (all, totals) = (self.values(facts).count(), ValueTotals::of(self.values(facts).flatten()));
        let Some(first) = self.values(facts).flatten().next() else {
            return "no protocol has set it".to_owned();
        };
        let values = match totals.min.zip(totals.max).map(|(min, max)| [min, max].map(ProtocolValue::from)) {
            _ if totals.distinct == 1 => facts.format_value(first),
            Some([min, max]) => format!("{min} to {max}"),
            None => format!("{} different ones", totals.distinct),
        };
        if totals.nodes == all { values } else { format!("{values}, and not set on {} of {all} nodes", all - totals.nodes) }
    }

    /// The current value as text.
    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        match self.expectation.what {
            What::SameValue { .. } | What::Value { .. } => self.describe_values(facts),
            What::SameTip => {
                let groups = TipStatus::new(self.tips.values.iter().map(|(node, tip)| (*node, Some(*tip)))).groups;
                let (all, partitions) = (self.tips.values.len(), self.partitions(facts));
                match groups.as_slice() {
                    [] => "no node runs".to_owned(),
                    [(_, height, _)] if partitions > 1 => {
                        format!("one tip, block {height}, on {all} nodes in {partitions} partitions")
                    }
                    [(_, height, _)] => format!("one tip, block {height}, on {all} nodes"),
                    [(.., most), ..] => format!("{} tips, {} of {all} nodes agree", groups.len(), most.len()),
                }
            }
            What::Synced => {
                let (all, best) = (self.numbers.values.len(), facts.common_height());
                match self.numbers.values.values().filter(|height| is_synced(**height, best)).count() {
                    _ if all == 0 => "no node runs".to_owned(),
                    count if all == count => format!("all {all} synced"),
                    count => format!("{count} of {all} synced"),
                }
            }
            What::TransactionsMined => {
                let (submitted, mined) = facts.transfers();
                match self.transfers {
                    RequiredTransfers::Count(required) if required <= mined && mined < submitted => {
                        format!(
                            "{mined} of {submitted} on the main chain; the last {} were too recent to count",
                            submitted - required
                        )
                    }
                    _ => format!("{mined} of {submitted} on the main chain"),
                }
            }
            _ => {
                let format = |value| format_measured(&self.expectation.what, value);
                let text = match self.range(facts) {
                    (Some(lowest), Some(highest)) if lowest == highest => format(lowest),
                    (Some(lowest), Some(highest)) => format!("{} to {}", format(lowest), format(highest)),
                    _ => "nothing measured".to_owned(),
                };
                match self.propagation(facts) {
                    Some((times, name)) => format!("{text} (median of {} {name})", times.timed()),
                    None => text,
                }
            }
        }
    }
}
