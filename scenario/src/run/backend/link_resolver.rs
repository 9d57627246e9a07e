//! Computes the conditions of any link from the plan and the active faults, at the moment when they
//! are needed. So a network of any size needs no table of all pairs of nodes.
//!
//! The fault scheduler and the backend each have a [`LinkResolver`]. The scheduler is ahead, and
//! queues each [`LinkUpdate`] for the backend among its other actions.

use crate::preset::{Fault, OtherLinks, Plan};
use crate::state::control::EntryId;
use crate::values::{LinkChange, Selection, connects};
use rumormill_node::link::LinkConditions;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The conditions between all nodes of a plan, while no fault is active.
#[derive(Debug, Default, PartialEq)]
pub struct PlannedLinks {
    count: u32,
    links: BTreeMap<(u32, u32), LinkConditions>,
    others: OtherLinks,
    /// The conditions of the links to nodes that are added during the run.
    added: LinkConditions,
    dials_beyond_topology: bool,
    /// The lowest latency in `links`.
    lowest_latency: Duration,
}

impl PlannedLinks {
    pub(in crate::run) fn new(plan: &Plan) -> Self {
        let latencies = plan.links.values().map(|link| link.latency);
        Self {
            count: plan.count,
            links: plan.links.clone(),
            others: plan.others.clone(),
            added: plan.added_links,
            dials_beyond_topology: plan.seeks_peers || plan.has_dialing_adversaries,
            lowest_latency: latencies.min().unwrap_or(Duration::MAX),
        }
    }

    fn conditions(&self, from: u32, to: u32) -> LinkConditions {
        if from.max(to) >= self.count {
            return self.added;
        }
        self.links.get(&(from, to)).copied().unwrap_or_else(|| self.others.conditions(from, to))
    }
}

/// A change to whatever decides the conditions of a run's links.
#[derive(Clone, Debug, PartialEq)]
pub enum LinkUpdate {
    /// Sets the nodes and their conditions without faults. It is the first update of a run.
    Plan(Arc<PlannedLinks>),
    /// Adds the nodes with these indexes.
    AddNodes(Range<u32>),
    /// Begins a link fault or a partition.
    Begin(EntryId, Fault),
    End(EntryId, Fault),
    /// Removes the link between two nodes. It counts as cut, because they still dial each other.
    Remove(u32, u32),
    /// Takes back the removal of a link.
    Restore(u32, u32),
}

/// The links from any node of the first selection to any node of the second.
pub(in crate::run) type Direction = (Selection, Selection);

impl LinkUpdate {
    /// Returns the links whose conditions the update may change.
    pub(in crate::run) fn directions(&self) -> Vec<Direction> {
        match self {
            Self::Plan(_) => vec![(Selection::All, Selection::All)],
            Self::AddNodes(new) => both_ways(Selection::of_range(new.clone()), Selection::All),
            Self::Begin(_, fault) | Self::End(_, fault) => directions(fault),
            Self::Remove(a, b) | Self::Restore(a, b) => both_ways((*a).into(), (*b).into()),
        }
    }

    /// Returns whether the update may cut a link or restore one.
    pub(in crate::run) fn may_cut(&self) -> bool {
        match self {
            Self::Begin(_, fault) | Self::End(_, fault) => change_of(fault).cut.is_some(),
            _ => true,
        }
    }
}

fn both_ways(one: Selection, other: Selection) -> Vec<Direction> {
    vec![(one.clone(), other.clone()), (other, one)]
}

/// Returns the links that a link fault or a partition may change.
pub(in crate::run) fn directions(fault: &Fault) -> Vec<Direction> {
    match fault {
        Fault::Link { from, to, one_way: true, .. } => vec![(from.clone(), to.clone())],
        Fault::Link { from, to, .. } => both_ways(from.clone(), to.clone()),
        _ => vec![(Selection::All, Selection::All)],
    }
}

/// Returns what a link fault or a partition does to the links that it hits.
const fn change_of(fault: &Fault) -> LinkChange {
    if let Fault::Link { change, .. } = fault { *change } else { LinkChange::cut() }
}

/// Returns whether a link fault or a partition changes the link from one node to another.
fn hits(fault: &Fault, (sender, receiver): (u32, u32)) -> bool {
    match fault {
        Fault::Link { from, to, one_way, .. } => connects(from, to, *one_way, (sender, receiver)),
        Fault::Partition { groups } => {
            // The nodes that are in no group form one more group together.
            let group_of = |node| groups.iter().position(|group| group.contains(node));
            group_of(sender) != group_of(receiver)
        }
        _ => false,
    }
}

/// The sender and the receiver of a fault's links, each of which is `None` if there are several.
type Ends = (Option<u32>, Option<u32>);

/// The plan and the active faults, indexed so that the conditions of one link are quick to find.
#[derive(Debug, Default)]
pub(in crate::run) struct LinkResolver {
    planned: Arc<PlannedLinks>,
    /// The number of nodes, including those that were added during the run.
    count: u32,
    faults: BTreeMap<EntryId, Fault>,
    /// The faults by the ends of their links, and then by each condition that they set.
    index: BTreeMap<Ends, [BTreeSet<EntryId>; LinkChange::CONDITIONS]>,
    /// The faults that cut links or restore them.
    cuts: BTreeSet<EntryId>,
    /// The latencies that the faults set, the lowest first.
    latencies: BTreeSet<(Duration, EntryId)>,
    /// Both directions of each removed link.
    removed: BTreeSet<(u32, u32)>,
    /// A cache of [`OtherLinks::lowest_latency`], which most runs never need.
    lowest_of_others: OnceLock<Duration>,
}

impl LinkResolver {
    pub(in crate::run) fn apply(&mut self, update: &LinkUpdate) {
        match *update {
            LinkUpdate::Plan(ref planned) => {
                *self = Self { planned: planned.clone(), count: planned.count, ..Self::default() };
            }
            LinkUpdate::AddNodes(ref new) => self.count = new.end,
            LinkUpdate::Begin(id, ref fault) => {
                self.faults.insert(id, fault.clone());
                if update.may_cut() {
                    self.cuts.insert(id);
                }
                self.latencies.extend(change_of(fault).latency.map(|latency| (latency, id)));
                self.change_index(fault, &|faults| faults.insert(id));
            }
            LinkUpdate::End(id, ref fault) => {
                self.faults.remove(&id);
                self.cuts.remove(&id);
                if let Some(latency) = change_of(fault).latency {
                    self.latencies.remove(&(latency, id));
                }
                self.change_index(fault, &|faults| faults.remove(&id));
            }
            LinkUpdate::Remove(a, b) => self.removed.extend([(a, b), (b, a)]),
            LinkUpdate::Restore(a, b) => {
                self.removed.remove(&(a, b));
                self.removed.remove(&(b, a));
            }
        }
    }

    /// Calls `change` on each set of the index in which a fault belongs.
    fn change_index(&mut self, fault: &Fault, change: &dyn Fn(&mut BTreeSet<EntryId>) -> bool) {
        for (from, to) in directions(fault) {
            let by_condition = self.index.entry((from.single(), to.single())).or_default();
            for (faults, is_set) in by_condition.iter_mut().zip(change_of(fault).sets()) {
                if is_set {
                    change(faults);
                }
            }
        }
    }

    pub(in crate::run) const fn count(&self) -> u32 {
        self.count
    }

    pub(in crate::run) const fn removed(&self) -> &BTreeSet<(u32, u32)> {
        &self.removed
    }

    /// Returns the conditions of the link from one node to another. For each condition, the latest
    /// fault that sets it wins.
    pub(in crate::run) fn conditions(&self, from: u32, to: u32) -> LinkConditions {
        if from.max(to) >= self.count {
            return LinkConditions::default();
        }

        let mut latest = BTreeSet::new();
        for ends in [(Some(from), Some(to)), (Some(from), None), (None, Some(to)), (None, None)] {
            let Some(by_condition) = self.index.get(&ends) else { continue };
            for faults in by_condition.iter().filter(|faults| !faults.is_empty()) {
                latest.extend(faults.iter().rfind(|id| hits(&self.faults[*id], (from, to))));
            }
        }

        let mut conditions = self.planned.conditions(from, to);
        for id in latest {
            conditions = change_of(&self.faults[id]).apply(conditions);
        }
        conditions.cut |= self.removed.contains(&(from, to));
        conditions
    }

    /// Returns whether at least one direction between two nodes is cut.
    pub(in crate::run) fn is_cut(&self, a: u32, b: u32) -> bool {
        self.conditions(a, b).cut || self.conditions(b, a).cut
    }

    pub(in crate::run) fn partitions(&self) -> impl Iterator<Item = &Fault> {
        self.cuts.iter().map(|id| &self.faults[id]).filter(|fault| fault.is_partition())
    }

    /// Returns all selections of nodes that have a say in whether a link is cut. Two nodes that are
    /// in the same ones are cut off from the same nodes.
    pub(in crate::run) fn cut_selections(&self) -> Vec<Selection> {
        let mut selections = self.planned.others.cut_selections.clone();
        selections.push(Selection::of_range(self.planned.count..self.count));
        selections.extend(self.removed.iter().map(|(node, _)| Selection::from(*node)));
        for id in &self.cuts {
            match &self.faults[id] {
                Fault::Link { from, to, .. } => selections.extend([from.clone(), to.clone()]),
                Fault::Partition { groups } => selections.extend_from_slice(groups),
                _ => {}
            }
        }
        selections
    }

    /// Returns the receivers whose links these updates may change, by sender.
    pub(super) fn affected_by(&self, updates: &[LinkUpdate]) -> BTreeMap<u32, Selection> {
        let directions: Vec<Direction> = updates.iter().flat_map(LinkUpdate::directions).collect();
        let mut receivers: BTreeMap<u32, Vec<&Selection>> = BTreeMap::new();
        for (from, to) in &directions {
            for sender in from.iter(self.count) {
                receivers.entry(sender).or_default().push(to);
            }
        }

        let merge = |(sender, all): (u32, Vec<_>)| (sender, Selection::union(&all, self.count));
        receivers.into_iter().map(merge).collect()
    }

    /// Returns a lower bound of the latency between any two nodes.
    pub(super) fn lowest_latency(&self) -> Duration {
        let others = self.lowest_of_others.get_or_init(|| self.planned.others.lowest_latency());
        self.lowest_topology_latency().min(*others)
    }

    /// Returns a lower bound of the latency of the links that nodes open without being told to.
    pub(super) fn lowest_unprompted_latency(&self) -> Duration {
        if self.planned.dials_beyond_topology {
            self.lowest_latency()
        } else {
            self.lowest_topology_latency()
        }
    }

    /// Returns a lower bound of the latency of the topology's links and those of added nodes.
    fn lowest_topology_latency(&self) -> Duration {
        let of_faults = self.latencies.first().map(|(latency, _)| *latency);
        let of_added = (self.count > self.planned.count).then_some(self.planned.added.latency);
        of_faults.into_iter().chain(of_added).fold(self.planned.lowest_latency, Duration::min)
    }
}
