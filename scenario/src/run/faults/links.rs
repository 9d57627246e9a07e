//! Which nodes are linked: by the plan, because they have connected by themselves, or by an edit
//! during the run. The conditions of these links, and of any that open later, come from a
//! [`LinkResolver`].
//!
//! [`LinkTable`] keeps several collections that must agree, so only its methods change them.

use super::reachability::groups_of_all_pairs;
use crate::preset::Plan;
use crate::run::backend::{Direction, LinkResolver, LinkUpdate, PlannedLinks};
use crate::topology::lowest_reachable;
use crate::values::Selection;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The indexes of the two nodes of a link.
pub(super) type Pair = (u32, u32);

/// Which nodes are linked, and under what conditions.
pub(super) struct LinkTable {
    resolver: LinkResolver,
    /// Whether nodes look for peers, so that any two of them may connect.
    seeks_peers: bool,
    /// Both directions of each link that is planned, was added, or has been connected. None of them
    /// is removed.
    linked: BTreeSet<Pair>,
    /// The links in `linked` that are cut in at least one direction, with the lower node first.
    cut: BTreeSet<Pair>,
    /// The links added during the run, each with the dialing node first. A restarted node has only
    /// the peers of the plan, so it must be told to dial these again.
    added_dials: BTreeSet<Pair>,
    /// The updates that the backend hasn't been sent yet.
    pub(super) unsent: Vec<LinkUpdate>,
    /// The links that may have changed since [`LinkTable::take_changed`] was last called.
    changed: Vec<Direction>,
}

impl LinkTable {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut table = Self {
            resolver: LinkResolver::default(),
            seeks_peers: plan.seeks_peers,
            linked: plan.links.keys().copied().collect(),
            cut: BTreeSet::new(),
            added_dials: BTreeSet::new(),
            unsent: Vec::new(),
            changed: Vec::new(),
        };
        table.update(LinkUpdate::Plan(Arc::new(PlannedLinks::new(plan))));
        table
    }

    pub(super) const fn resolver(&self) -> &LinkResolver {
        &self.resolver
    }

    pub(super) const fn linked(&self) -> &BTreeSet<Pair> {
        &self.linked
    }

    pub(super) const fn cut(&self) -> &BTreeSet<Pair> {
        &self.cut
    }

    pub(super) const fn added_dials(&self) -> &BTreeSet<Pair> {
        &self.added_dials
    }

    pub(super) const fn removed(&self) -> &BTreeSet<Pair> {
        self.resolver.removed()
    }

    /// Returns whether two nodes are linked, or may connect by themselves.
    pub(super) fn is_linked(&self, from: u32, to: u32) -> bool {
        if self.seeks_peers {
            return from != to && !self.is_removed(from, to);
        }
        self.linked.contains(&(from, to))
    }

    /// Returns whether any node of one selection [is linked](Self::is_linked) to any of the other.
    pub(super) fn has_link(&self, one: &Selection, other: &Selection) -> bool {
        if self.seeks_peers {
            let count = self.resolver.count();
            return one
                .iter(count)
                .any(|from| other.iter(count).any(|to| self.is_linked(from, to)));
        }
        between(&self.linked, one, other).next().is_some()
    }

    pub(super) fn is_removed(&self, from: u32, to: u32) -> bool {
        self.removed().contains(&(from, to))
    }

    /// Returns the added links that have `node` at either end, to be dialed when it starts.
    ///
    /// The links that dial `node` count too, because it may have had no address when they were
    /// added.
    pub(super) fn added_dials_of(&self, node: u32) -> impl Iterator<Item = Pair> {
        self.added_dials.iter().copied().filter(move |&(from, to)| from == node || to == node)
    }

    /// Changes the conditions of links, and queues the same change for the backend.
    pub(super) fn update(&mut self, update: LinkUpdate) {
        self.resolver.apply(&update);

        let directions = update.directions();
        if update.may_cut() {
            for (a, b) in all_between(&self.linked, &directions) {
                self.refresh_cut(a, b);
            }
        }
        self.changed.extend(directions);
        self.unsent.push(update);
    }

    fn refresh_cut(&mut self, a: u32, b: u32) {
        if self.resolver.is_cut(a, b) {
            self.cut.insert(lower_first((a, b)));
        } else {
            self.cut.remove(&lower_first((a, b)));
        }
    }

    /// Links two nodes in both directions, even if their link was removed earlier.
    pub(super) fn open(&mut self, a: u32, b: u32) {
        if self.is_removed(a, b) {
            self.update(LinkUpdate::Restore(a, b));
        }
        self.record_connection(a, b);
    }

    /// Removes the link between two nodes, which stays cut until it is opened again.
    pub(super) fn remove(&mut self, a: u32, b: u32) {
        for pair in [(a, b), (b, a)] {
            self.linked.remove(&pair);
            self.cut.remove(&pair);
            self.added_dials.remove(&pair);
        }
        self.update(LinkUpdate::Remove(a, b));
    }

    /// Records that two nodes have connected, unless their link was removed. Returns whether that
    /// link is new.
    pub(super) fn record_connection(&mut self, a: u32, b: u32) -> bool {
        if self.is_removed(a, b) || self.linked.contains(&(a, b)) {
            return false;
        }

        self.linked.extend([(a, b), (b, a)]);
        self.refresh_cut(a, b);
        self.changed.push((a.into(), b.into()));
        true
    }

    /// Remembers that `from` must dial `to` again whenever either node starts.
    pub(super) fn add_dial(&mut self, from: u32, to: u32) {
        self.added_dials.insert((from, to));
    }

    /// Forgets that `from` must dial `to` when either node starts. The link itself stays.
    pub(super) fn forget_dial(&mut self, from: u32, to: u32) {
        self.added_dials.remove(&(from, to));
    }

    /// Returns the links that may have changed since the last call, each with its lower node first.
    /// That includes links that were added or removed.
    pub(super) fn take_changed(&mut self) -> BTreeSet<Pair> {
        let directions = std::mem::take(&mut self.changed);
        let mut changed = all_between(&self.linked, &directions);
        changed.extend(all_between(self.removed(), &directions));
        changed
    }

    /// Returns the connected component of each node, named by its lowest node. A node that isn't
    /// responsive is alone in its component.
    pub(super) fn groups(&self, is_responsive: &dyn Fn(u32) -> bool) -> Vec<u32> {
        if self.seeks_peers {
            return groups_of_all_pairs(&self.resolver, is_responsive);
        }

        let mut working = Vec::new();
        for &(a, b) in &self.linked {
            if a < b && is_responsive(a) && is_responsive(b) && !self.cut.contains(&(a, b)) {
                working.push((a, b));
            }
        }
        lowest_reachable(&working, self.resolver.count())
    }
}

fn lower_first((a, b): Pair) -> Pair {
    (a.min(b), a.max(b))
}

/// Returns the links that join two selections of nodes. `links` has both directions of each link.
fn between<'a>(
    links: &'a BTreeSet<Pair>,
    one: &'a Selection,
    other: &'a Selection,
) -> impl Iterator<Item = Pair> {
    // Only the links of the smaller selection are visited.
    let is_smaller = one.size(u32::MAX) <= other.size(u32::MAX);
    let (few, many) = if is_smaller { (one, other) } else { (other, one) };

    let of_few =
        few.ranges(u32::MAX).flat_map(|nodes| links.range((nodes.start, 0)..(nodes.end, 0)));
    of_few.copied().filter(|(_, to)| many.contains(*to))
}

/// Returns the links in any of these directions, each once, with its lower node first.
fn all_between(links: &BTreeSet<Pair>, directions: &[Direction]) -> BTreeSet<Pair> {
    directions.iter().flat_map(|(from, to)| between(links, from, to)).map(lower_first).collect()
}
