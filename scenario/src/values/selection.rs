//! Selections of nodes by name: `all`, `n2`, `n0..n3` (inclusive), or several of these separated by
//! commas.

use super::units::Unit;
use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Range, RangeInclusive};
use std::str::FromStr;

fn set_unit(schema: &mut Schema) {
    *schema = Unit::Nodes.schema();
}

/// Some of a cluster's nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(transform = set_unit)]
pub enum Selection {
    #[default]
    All,
    /// Ranges of indices. Parsing and `Selection::of` sort and merge them, so that equal
    /// selections compare equal. Without any range it is written "none".
    Some(Vec<RangeInclusive<u32>>),
}

impl From<u32> for Selection {
    fn from(node: u32) -> Self {
        Self::of_nodes([node])
    }
}

impl Selection {
    /// Creates a selection of the nodes in any of these ranges of indices.
    pub(crate) fn of(ranges: impl IntoIterator<Item = RangeInclusive<u32>>) -> Self {
        let mut ranges: Vec<_> = ranges.into_iter().filter(|range| !range.is_empty()).collect();
        ranges.sort_by_key(|range| (*range.start(), *range.end()));
        let mut merged: Vec<RangeInclusive<u32>> = Vec::with_capacity(ranges.len());
        for range in ranges {
            match merged.last_mut() {
                Some(last) if *range.start() <= last.end().saturating_add(1) => {
                    *last = *last.start()..=(*last.end()).max(*range.end());
                }
                _ => merged.push(range),
            }
        }
        Self::Some(merged)
    }

    pub fn of_nodes(nodes: impl IntoIterator<Item = u32>) -> Self {
        Self::of(nodes.into_iter().map(|node| node..=node))
    }

    /// Iterates over the selected nodes of a cluster of `count` nodes, as ranges of indices.
    pub(crate) fn ranges(&self, count: u32) -> impl Iterator<Item = Range<u32>> {
        let (all, some) = match self {
            Self::All => (Some(0..count), &[][..]),
            Self::Some(ranges) => (None, &ranges[..]),
        };
        all.into_iter().chain(
            some.iter().map(move |range| *range.start()..range.end().saturating_add(1).min(count)),
        )
    }

    /// Iterates over the indices of the selected nodes in a cluster of `count` nodes, in order.
    pub fn iter(&self, count: u32) -> impl Iterator<Item = u32> {
        self.ranges(count).flatten()
    }

    /// Returns the index of the selected node, if the selection names exactly one.
    pub(crate) fn single(&self) -> Option<u32> {
        match self {
            Self::Some(ranges) if ranges.len() == 1 && ranges[0].start() == ranges[0].end() => {
                Some(*ranges[0].start())
            }
            _ => None,
        }
    }

    pub fn contains(&self, index: u32) -> bool {
        match self {
            Self::All => true,
            Self::Some(ranges) => {
                let next = ranges.partition_point(|range| *range.end() < index);
                ranges.get(next).is_some_and(|range| range.contains(&index))
            }
        }
    }

    /// Returns the highest node index that the selection names explicitly, which `All` never does.
    pub(crate) fn highest(&self) -> Option<u32> {
        match self {
            Self::All => None,
            Self::Some(ranges) => ranges.iter().map(|range| *range.end()).max(),
        }
    }

    /// How many of `count` nodes are selected.
    pub fn size(&self, count: u32) -> u32 {
        self.ranges(count).map(|range| range.len() as u32).sum()
    }
}

/// A node that is in two selections of a list, and the positions of those.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Overlap {
    pub node: u32,
    pub earlier: usize,
    pub later: usize,
}

/// Operations on whole selections of `count` nodes. To do them with [`Selection::contains`] would
/// take quadratic time.
impl Selection {
    pub(crate) fn of_range(nodes: Range<u32>) -> Self {
        Self::of(inclusive(nodes))
    }

    pub(crate) fn union(selections: &[&Self], count: u32) -> Self {
        Self::of(
            selections.iter().flat_map(|selection| selection.ranges(count)).filter_map(inclusive),
        )
    }

    pub(crate) fn without(&self, other: &Self, count: u32) -> Self {
        let is_removed = other.flags(count);
        Self::of_nodes(self.iter(count).filter(|node| !is_removed[*node as usize]))
    }

    /// Selects or deselects several ranges of nodes at once, like [`Selection::set`]. The ranges
    /// must not overlap.
    pub(crate) fn set_each(&mut self, changes: &[(Range<u32>, bool)], count: u32) {
        let before = self.flags(count);
        let mut after = before.clone();
        for (nodes, selected) in changes {
            after[nodes.start as usize..nodes.end as usize].fill(*selected);
        }
        // `All` stays `All` unless a node is really removed.
        if after != before {
            *self = Self::of_nodes((0..count).filter(|node| after[*node as usize]));
        }
    }

    /// For each node, whether it is selected.
    fn flags(&self, count: u32) -> Vec<bool> {
        let mut flags = vec![false; count as usize];
        for node in self.iter(count) {
            flags[node as usize] = true;
        }
        flags
    }

    /// Returns the lowest node that is both in this selection and in `other`.
    pub(crate) fn first_common(&self, other: &Self, count: u32) -> Option<u32> {
        let Self::Some(others) = other else { return self.iter(count).next() };
        self.ranges(count).find_map(|range| {
            let next = others.get(others.partition_point(|other| *other.end() < range.start))?;
            Some(range.start.max(*next.start())).filter(|node| *node < range.end)
        })
    }

    /// Finds the first node that each selection shares with an earlier one. A range that overlaps
    /// isn't compared with later ones.
    pub(crate) fn overlaps(selections: &[&Self], count: u32) -> Vec<Overlap> {
        // The ranges so far, keyed by their ends, each with its start and the position of its
        // selection.
        let mut taken: BTreeMap<u32, (u32, usize)> = BTreeMap::new();
        let mut overlaps = Vec::new();
        for (later, selection) in selections.iter().enumerate() {
            let mut first_overlap = None;
            for range in selection.ranges(count).filter(|range| !range.is_empty()) {
                // The taken ranges are disjoint, so it is enough to test the first that ends after
                // this one starts.
                let candidate = taken.range(range.start + 1..).next().map(|(_, taken)| *taken);
                if let Some((start, earlier)) = candidate
                    && start < range.end
                {
                    let node = start.max(range.start);
                    first_overlap.get_or_insert(Overlap { node, earlier, later });
                } else {
                    taken.insert(range.end, (range.start, later));
                }
            }
            overlaps.extend(first_overlap);
        }
        overlaps
    }
}

fn inclusive(range: Range<u32>) -> Option<RangeInclusive<u32>> {
    Some(range.start..=range.end.checked_sub(1)?)
}

/// Whether links between `from` and `to` include the direction from `sender` to `receiver`.
pub(crate) fn connects(
    from: &Selection,
    to: &Selection,
    one_way: bool,
    (sender, receiver): (u32, u32),
) -> bool {
    (from.contains(sender) && to.contains(receiver))
        || (!one_way && from.contains(receiver) && to.contains(sender))
}

/// Reads a node, or an inclusive range of nodes such as `n3..n6`. `find` returns the position of
/// the node with a name. The range is empty if its ends are swapped.
///
/// # Errors
/// The name that `find` doesn't know.
pub fn parse_node_range<T>(
    text: &str,
    find: impl Fn(&str) -> Option<T>,
) -> Result<RangeInclusive<T>, &str> {
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    Ok(find(first.trim()).ok_or(first)?..=find(last.trim()).ok_or(last)?)
}

fn node_index(name: &str) -> Option<u32> {
    name.strip_prefix('n')
        .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?
        .parse()
        .ok()
}

impl FromStr for Selection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.trim() == "all" {
            return Ok(Self::All);
        }
        if text.trim() == "none" {
            return Ok(Self::Some(Vec::new()));
        }
        let ranges = text
            .split(',')
            .map(|part| parse_node_range(part, node_index).ok().filter(|range| !range.is_empty()));
        let ranges: Option<Vec<_>> = ranges.collect();
        ranges.map(Self::of).ok_or_else(|| {
            format!(
                "{text:?} names no nodes: write \"all\", \"n2\", \"n0..n3\" (inclusive), or \
                 several of these separated by commas"
            )
        })
    }
}

impl TryFrom<String> for Selection {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Selection> for String {
    fn from(selection: Selection) -> Self {
        selection.to_string()
    }
}

/// The display names of nodes, for use in sentences. A node without an entry is called by its
/// number, such as `n3`.
#[derive(Clone, Default)]
pub(crate) struct NameTable(BTreeMap<u32, String>);

impl NameTable {
    /// Creates a table from the names of the nodes, in order of their indices.
    pub(crate) fn new(names: &[String]) -> Self {
        (0..).zip(names.iter().cloned()).collect()
    }

    pub(crate) fn insert(&mut self, node: u32, name: &str) {
        self.0.insert(node, name.to_owned());
    }

    pub(crate) fn of(&self, node: u32) -> String {
        self.0.get(&node).cloned().unwrap_or_else(|| format!("n{node}"))
    }

    /// Returns the index of the node with this display name.
    pub(crate) fn node(&self, name: &str) -> Option<u32> {
        let named = self.0.iter().find(|(_, own)| *own == name).map(|(node, _)| *node);
        let node = named.or_else(|| name.strip_prefix('n')?.parse().ok())?;
        (self.of(node) == name).then_some(node)
    }
}

impl FromIterator<(u32, String)> for NameTable {
    fn from_iter<I: IntoIterator<Item = (u32, String)>>(names: I) -> Self {
        Self(names.into_iter().collect())
    }
}

impl Selection {
    /// Formats the selection for a sentence, using the nodes' display names.
    pub(crate) fn named(&self, names: &NameTable) -> String {
        let range = |range: &RangeInclusive<u32>| match (*range.start(), *range.end()) {
            (first, last) if first == last => names.of(first),
            (first, last) => format!("{}..{}", names.of(first), names.of(last)),
        };
        match self {
            Self::All => "all".to_owned(),
            Self::Some(ranges) if ranges.is_empty() => "none".to_owned(),
            Self::Some(ranges) => ranges.iter().map(range).collect::<Vec<_>>().join(", "),
        }
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&NameTable::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn nodes_are_selected_by_name() {
        let pick = |text: &str| {
            text.parse::<Selection>().map(|selection| selection.iter(6).collect::<Vec<_>>())
        };
        assert_eq!(pick("all").unwrap(), [0, 1, 2, 3, 4, 5]);
        assert!(pick("none").unwrap().is_empty());
        assert_eq!(pick("n1..n3").unwrap(), [1, 2, 3]);
        assert_eq!(pick("n4..n5, n0").unwrap(), [0, 4, 5]);
        assert_eq!(pick("n4..n4294967295").unwrap(), [4, 5]);
        for wrong in ["", "3", "n", "n3..n1", "n1..", "x2", "n1,,n2", "all, n1", "n+1"] {
            assert!(pick(wrong).is_err(), "{wrong:?}");
        }
        assert_eq!("n0,n4..n5".parse::<Selection>().unwrap().to_string(), "n0, n4..n5");
        assert_eq!(
            "n1, n0, n5..n6, n2".parse::<Selection>().unwrap().to_string(),
            "n0..n2, n5..n6"
        );
    }

    fn selection() -> impl Strategy<Value = Selection> {
        let some = proptest::collection::vec(0_u32..24, 0..8).prop_map(Selection::of_nodes);
        prop_oneof![1 => Just(Selection::All), 9 => some]
    }

    proptest! {
        #[test]
        fn operations_agree_with_a_look_at_each_node(
            a in selection(),
            b in selection(),
            selected: bool,
        ) {
            let of = |keep: &dyn Fn(u32) -> bool| {
                Selection::of_nodes((0..20).filter(|node| keep(*node)))
            };
            let either = of(&|node| a.contains(node) || b.contains(node));
            prop_assert_eq!(Selection::union(&[&a, &b], 20), either);
            prop_assert_eq!(a.without(&b, 20), of(&|node| a.contains(node) && !b.contains(node)));

            let common = a.iter(20).find(|node| b.contains(*node));
            prop_assert_eq!(a.first_common(&b, 20), common);
            let overlap = common.map(|node| Overlap { node, earlier: 0, later: 1 });
            prop_assert_eq!(Selection::overlaps(&[&a, &b], 20), Vec::from_iter(overlap));

            let mut at_once = a.clone();
            at_once.set_each(&[(2..4, selected), (4..9, true)], 24);
            let is_expected = |node: &u32| match node {
                2..4 => selected,
                4..9 => true,
                _ => a.contains(*node),
            };
            let expected: Vec<u32> = (0..24).filter(is_expected).collect();
            prop_assert_eq!(Vec::from_iter(at_once.iter(24)), expected);
        }

        #[test]
        fn text_round_trips(nodes in proptest::collection::vec(0_u32..50, 0..20)) {
            let selection = Selection::of_nodes(nodes.clone());
            prop_assert_eq!(selection.to_string().parse::<Selection>().unwrap(), selection.clone());
            for node in 0..50 {
                prop_assert_eq!(selection.contains(node), nodes.contains(&node));
            }
            prop_assert_eq!(selection.iter(50).count(), selection.size(50) as usize);
        }
    }
}
