//! A network whose parts can't reach each other, and what keeps them apart.

use super::agreement::{cutting_faults, ending_with_names, partitions};
use super::isolation::{bans_between, time_left};
use super::symptom::Headline;
use super::{fault_label, undo_keys};
use crate::state::model::{Node, Snapshot};
use crate::values::format::plural;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use std::cmp::Reverse;

/// The number of each running node's side, by its index. The largest side has the number 0.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Sides(SmallMap<u32, usize>);

impl Sides {
    /// `None` unless the network is split.
    pub(super) fn find(snapshot: &Snapshot) -> Option<Self> {
        let mut parts = partitions(snapshot);
        if parts.len() < 2 {
            return None;
        }

        // Of two equal parts, the one with the first node is the rest of the network.
        parts.shared_sort_by_key(|part| Reverse(part.len()));
        let numbered = parts.iter().enumerate();
        Some(Self(numbered.flat_map(|(side, part)| part.iter().map(move |node| (node.index, side))).collect()))
    }

    pub(super) fn are_apart(&self, one: u32, other: u32) -> bool {
        self.0.get(&one).zip(self.0.get(&other)).is_some_and(|(one, other)| one != other)
    }

    pub(super) fn contains(&self, node: u32) -> bool {
        self.0.contains_key(&node)
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = u32> {
        self.0.keys().copied()
    }

    /// The nodes outside the largest side.
    fn cut_off<'a>(&self, snapshot: &'a Snapshot) -> Vec<&'a Node> {
        snapshot.nodes.iter().filter(|node| self.0.get(&node.index).is_some_and(|side| *side > 0)).collect()
    }

    /// The headline while it lasts, and the keys that help.
    pub(super) fn headline(&self, snapshot: &Snapshot) -> (Headline, &'static str) {
        let cut_off = self.cut_off(snapshot);
        match (&cutting_faults(snapshot, None)[..], self.bans(snapshot)) {
            ([fault], _) => {
                let cause = format!("{}, cuts off ", fault_label(snapshot, fault));
                // A fault without an end has no time left to set off.
                let cause = if fault.time_left(snapshot.clock.elapsed).is_some() { cause } else { cause.replace(',', "") };
                (Headline::new(ending_with_names(&cause, &cut_off), ""), undo_keys(snapshot))
            }
            (faults @ [_, ..], _) => {
                let keys = if snapshot.controls.faults { "To undo one: 7, then Enter on it" } else { "" };
                (Headline::new(ending_with_names(&format!("{} faults cut off ", faults.len()), &cut_off), ""), keys)
            }
            ([], Some(bans)) => {
                let cause = format!("bans split the network: {} banned by ", plural(bans.banned, "node is", "nodes are"));
                let advice = format!("Lift them in the Peers view, or wait {}", bans.shortest);
                (Headline::new(ending_with_names(&cause, &bans.by), &advice), "")
            }
            ([], None) => {
                let cause = ending_with_names("the network is split: no link leads from the others to ", &cut_off);
                (Headline::new(cause, "Check the network between them, or connect one to the others"), "")
            }
        }
    }

    /// The same for the list of events.
    pub(super) fn event(&self, snapshot: &Snapshot) -> String {
        let cut_off = self.cut_off(snapshot);
        match (&cutting_faults(snapshot, None)[..], self.bans(snapshot)) {
            ([fault], _) => ending_with_names(&format!("the network split: fault #{} cut off ", fault.number), &cut_off),
            ([_, ..], _) => ending_with_names("the network split: faults cut off ", &cut_off),
            ([], Some(bans)) => {
                let banned = plural(bans.banned, "node was", "nodes were");
                ending_with_names(&format!("the network split: {banned} banned by "), &bans.by)
            }
            ([], None) => ending_with_names("the network split: no link was left to ", &cut_off),
        }
    }

    fn bans<'a>(&self, snapshot: &'a Snapshot) -> Option<Bans<'a>> {
        let bans = bans_between(snapshot, |one, other| self.are_apart(one.index, other.index));
        let (_, shortest, _) = bans.iter().min_by_key(|(_, ban, _)| ban.until)?;

        let mut by: Vec<&Node> = bans.iter().map(|(by, ..)| *by).collect();
        by.dedup_by_key(|node| node.index);
        let mut banned: Vec<u32> = bans.iter().map(|(.., banned)| banned.index).collect();
        banned.sort_unstable();
        banned.dedup();
        Some(Bans { by, banned: banned.len() as u64, shortest: time_left(snapshot, shortest) })
    }
}

/// The bans between the sides.
struct Bans<'a> {
    by: Vec<&'a Node>,
    /// The number of nodes that they apply to.
    banned: u64,
    /// The time until the first one ends.
    shortest: String,
}
