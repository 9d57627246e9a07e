//! The links of the network as they would be without faults: the planned ones, those that nodes
//! have made by themselves, and those that were added or removed during the run.
//!
//! [`LinkTable`] keeps four collections that must agree, so only its methods change them. A link is
//! stored once for each direction, except among the added dials, where the direction says which
//! node dials.

use crate::preset::Plan;
use rumormill_node::link::LinkConditions;
use std::collections::{BTreeMap, BTreeSet};

/// One direction of a link, as the indexes of the sending and the receiving node.
pub(super) type Pair = (u32, u32);

/// Which nodes are linked, and under what conditions, before any fault is applied.
pub(super) struct LinkTable {
    /// The conditions of each link without faults, including those of pairs that aren't linked but
    /// may connect later.
    base_conditions: BTreeMap<Pair, LinkConditions>,
    /// The pairs of nodes that are linked, by the plan, by an edit or because they have connected
    /// by themselves. None of them is in `removed`.
    linked: BTreeSet<Pair>,
    /// The links added during the run, each with the dialing node first. A restarted node has only
    /// the peers of the plan, so it must be told to dial these again.
    added_dials: BTreeSet<Pair>,
    /// Both directions of each removed link. They stay cut, because their nodes still dial each
    /// other.
    removed: BTreeSet<Pair>,
    /// The conditions of links that the plan doesn't have, such as those of an added node.
    new_link_conditions: LinkConditions,
}

impl LinkTable {
    pub(super) fn new(plan: &Plan) -> Self {
        let planned = plan.links.iter().chain(&plan.others);
        Self {
            base_conditions: planned.map(|(pair, conditions)| (*pair, *conditions)).collect(),
            linked: plan.links.keys().copied().collect(),
            added_dials: BTreeSet::new(),
            removed: BTreeSet::new(),
            new_link_conditions: plan.added_links,
        }
    }

    pub(super) fn base_conditions(&self) -> &BTreeMap<Pair, LinkConditions> {
        &self.base_conditions
    }

    pub(super) fn linked(&self) -> &BTreeSet<Pair> {
        &self.linked
    }

    pub(super) fn added_dials(&self) -> &BTreeSet<Pair> {
        &self.added_dials
    }

    pub(super) fn removed(&self) -> &BTreeSet<Pair> {
        &self.removed
    }

    pub(super) fn is_linked(&self, from: u32, to: u32) -> bool {
        self.linked.contains(&(from, to))
    }

    pub(super) fn is_removed(&self, from: u32, to: u32) -> bool {
        self.removed.contains(&(from, to))
    }

    /// Returns the added links that have `node` at either end, to be dialed when it starts.
    ///
    /// The links that dial `node` count too, because it may have had no address when they were
    /// added.
    pub(super) fn added_dials_of(&self, node: u32) -> impl Iterator<Item = Pair> {
        self.added_dials.iter().copied().filter(move |&(from, to)| from == node || to == node)
    }

    /// Sets the conditions between a new node and every node with a lower index, without linking
    /// them.
    pub(super) fn add_node(&mut self, node: u32) {
        for other in 0..node {
            self.base_conditions.insert((node, other), self.new_link_conditions);
            self.base_conditions.insert((other, node), self.new_link_conditions);
        }
    }

    /// Links two nodes in both directions, even if their link was removed earlier.
    pub(super) fn open(&mut self, a: u32, b: u32) {
        for pair in [(a, b), (b, a)] {
            self.base_conditions.entry(pair).or_insert(self.new_link_conditions);
            self.linked.insert(pair);
            self.removed.remove(&pair);
        }
    }

    /// Removes the link between two nodes, which stays cut until it is opened again.
    pub(super) fn remove(&mut self, a: u32, b: u32) {
        for pair in [(a, b), (b, a)] {
            self.base_conditions.entry(pair).or_insert(self.new_link_conditions);
            self.linked.remove(&pair);
            self.added_dials.remove(&pair);
            self.removed.insert(pair);
        }
    }

    /// Records that two nodes have connected, unless their link was removed. Returns whether they
    /// weren't linked before.
    ///
    /// `applied` holds the conditions that the backend has, and gains any direction that it lacks.
    pub(super) fn record_connection(
        &mut self,
        a: u32,
        b: u32,
        applied: &mut BTreeMap<Pair, LinkConditions>,
    ) -> bool {
        if self.is_removed(a, b) {
            return false;
        }

        let mut is_new = false;
        for pair in [(a, b), (b, a)] {
            // In a large network, pairs without a link have no conditions yet.
            let conditions = self.base_conditions.entry(pair).or_default();
            applied.entry(pair).or_insert(*conditions);
            is_new |= self.linked.insert(pair);
        }
        is_new
    }

    /// Remembers that `from` must dial `to` again whenever either node starts.
    pub(super) fn add_dial(&mut self, from: u32, to: u32) {
        self.added_dials.insert((from, to));
    }

    /// Forgets that `from` must dial `to` when either node starts. The link itself stays.
    pub(super) fn forget_dial(&mut self, from: u32, to: u32) {
        self.added_dials.remove(&(from, to));
    }
}
