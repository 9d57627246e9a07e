//! A network whose parts can't reach each other, and what keeps them apart.

use super::finding::{Barrier, Finding};
use super::isolation::ban_between;
use crate::state::model::{NodeSnapshot, Snapshot};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The sides of a split network: maps each running node's index to the number of its side. The
/// largest side is number 0.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sides(BTreeMap<u32, usize>);

impl Sides {
    /// Numbers the sides of a network by size, or returns `None` if it isn't split.
    pub(super) fn of(parts: &[Vec<&NodeSnapshot>]) -> Option<Self> {
        if parts.len() < 2 {
            return None;
        }

        // The sort is stable, so of two equally large parts, the one with the first node becomes
        // side 0.
        let mut parts = parts.to_vec();
        parts.sort_by_key(|part| Reverse(part.len()));
        let numbered = parts.iter().enumerate();
        Some(Self(
            numbered
                .flat_map(|(side, part)| part.iter().map(move |node| (node.index, side)))
                .collect(),
        ))
    }

    pub(super) fn are_apart(&self, one: u32, other: u32) -> bool {
        self.0.get(&one).zip(self.0.get(&other)).is_some_and(|(one, other)| one != other)
    }

    pub(super) fn contains(&self, node: u32) -> bool {
        self.0.contains_key(&node)
    }

    /// The nodes outside the largest side.
    pub(crate) fn cut_off(&self) -> impl Iterator<Item = u32> {
        self.0.iter().filter(|(_, side)| **side > 0).map(|(node, _)| *node)
    }

    pub(super) fn finding<'a>(&self, snapshot: &'a Snapshot) -> Finding<'a> {
        let barrier = if self.cut_off().any(|node| snapshot.has_cut_link(node)) {
            Some(Barrier::Fault)
        } else {
            ban_between(snapshot, &|one, other| self.are_apart(one, other))
        };
        Finding::Split(self.cut_off().filter_map(|index| snapshot.node(index)).collect(), barrier)
    }
}
