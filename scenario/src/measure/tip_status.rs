//! Whether the honest nodes that run have the same tip.

use crate::values::NameTable;
use crate::values::format::plural;
use rumormill_node::chain::BlockId;
use std::fmt;

/// Which chain tips a set of nodes is on, and so whether they agree.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TipStatus {
    /// The nodes grouped by their chain tip, as the tip's id, its height and the nodes on it, with
    /// the largest group first.
    pub groups: Vec<(BlockId, u64, Vec<u32>)>,
    /// Nodes that should run but have not reported a tip.
    pub missing: Vec<u32>,
    /// The number of running adversaries, whose tips aren't compared.
    pub adversaries: u32,
    /// The number of nodes that aren't compared because they were stopped or have yet to start.
    pub stopped: u32,
    /// The number of honest nodes that aren't compared because the preset cuts them off.
    pub starved: u32,
}

impl TipStatus {
    /// Groups nodes by their tips. Each node comes with its tip and height, or with `None` if it
    /// should be running but has not reported them.
    pub(super) fn new(nodes: impl Iterator<Item = (u32, Option<(BlockId, u64)>)>) -> Self {
        let mut groups: Vec<(BlockId, u64, Vec<u32>)> = Vec::new();
        let mut missing = Vec::new();
        for (node, tip) in nodes {
            match tip {
                None => missing.push(node),
                Some((id, height)) => match groups.iter_mut().find(|(known, ..)| *known == id) {
                    Some((.., nodes)) => nodes.push(node),
                    None => groups.push((id, height, vec![node])),
                },
            }
        }
        // The sort is stable: of equal groups, the one with the lowest node stays first.
        groups.sort_by_key(|(.., nodes)| std::cmp::Reverse(nodes.len()));
        Self { groups, missing, ..Self::default() }
    }

    /// Returns the tip that all nodes share, with its height and the nodes, or `None` if they
    /// disagree or one is missing.
    pub fn agreed(&self) -> Option<&(BlockId, u64, Vec<u32>)> {
        match &self.groups[..] {
            [only] if self.missing.is_empty() => Some(only),
            _ => None,
        }
    }

    /// Summarizes the nodes' tips in a few words, however many nodes there are, such as
    /// `one tip, block 12`.
    pub fn summary(&self) -> String {
        match (self.agreed(), self.groups.iter().map(|(_, height, _)| height).max()) {
            (Some((_, 0, _)), _) => "no block".to_owned(),
            (Some((_, height, _)), _) => format!("one tip, block {height}"),
            (None, Some(highest)) => format!("{} tips, up to block {highest}", self.groups.len()),
            (None, None) => "no tip".to_owned(),
        }
    }

    /// Whether all nodes have the same tip, at this height or above.
    pub(crate) fn is_agreed_at(&self, min_height: u64) -> bool {
        self.agreed().is_some_and(|(_, height, _)| *height >= min_height)
    }

    /// Describes in a sentence which nodes are on which block. `names` has the nodes' names by
    /// index, like [`Plan::names`](crate::preset::Plan::names).
    pub fn describe(&self, names: &[String]) -> String {
        self.named(&NameTable::new(names))
    }

    pub(crate) fn named(&self, names: &NameTable) -> String {
        let compared = self.describe_compared(names);
        if self.starved == 0 {
            return compared;
        }
        let starved = plural(self.starved.into(), "node that is", "nodes that are");
        format!("{compared}, not counting {starved} cut off")
    }

    fn describe_compared(&self, names: &NameTable) -> String {
        let list =
            |nodes: &[u32]| nodes.iter().map(|node| names.of(*node)).collect::<Vec<_>>().join(" ");
        if let Some((tip, height, nodes)) = self.agreed() {
            return match nodes.len() {
                _ if *height == 0 => "no node has a block".to_owned(),
                1 => format!(
                    "{} is the only honest node that runs, on block {height} ({})",
                    list(nodes),
                    tip.short()
                ),
                count => {
                    let running = if self.stopped > 0 { "running " } else { "" };
                    let honest = if self.adversaries > 0 { "honest " } else { "" };
                    let tip = tip.short();
                    format!("all {count} {running}{honest}nodes agree on block {height} ({tip})")
                }
            };
        }
        if self.groups.is_empty() && self.missing.is_empty() {
            return "no honest node runs".to_owned();
        }
        let mut text = "the nodes disagree".to_owned();
        for (index, (tip, height, nodes)) in self.groups.iter().enumerate() {
            let separator = if index == 0 { ':' } else { ';' };
            text += &format!("{separator} {} on block {height} ({})", list(nodes), tip.short());
        }
        if !self.missing.is_empty() {
            text += &format!("; no tip reported by {}", list(&self.missing));
        }
        text
    }
}

impl fmt::Display for TipStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&NameTable::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn tip(name: u8, height: u64) -> Option<(BlockId, u64)> {
        Some((BlockId([name; 32]), height))
    }

    fn status<const N: usize>(tips: [Option<(BlockId, u64)>; N]) -> TipStatus {
        TipStatus::new((0..).zip(tips))
    }

    #[test]
    fn all_nodes_must_report_the_same_tip() {
        assert_eq!(status([]).to_string(), "no honest node runs");
        let missing = status([tip(1, 5), None]);
        assert!(!missing.is_agreed_at(0));
        assert_eq!(
            missing.to_string(),
            "the nodes disagree: n0 on block 5 (10101010); no tip reported by n1"
        );
        let agreed = status([tip(1, 5), tip(1, 5)]);
        assert!(agreed.is_agreed_at(5) && !agreed.is_agreed_at(6));
        assert_eq!(agreed.to_string(), "all 2 nodes agree on block 5 (10101010)");
    }

    #[test]
    fn agreement_says_which_nodes_it_leaves_out() {
        let agreed = status([tip(1, 5), tip(1, 5)]);
        assert_eq!(
            TipStatus { adversaries: 1, stopped: 1, starved: 1, ..agreed }.to_string(),
            "all 2 running honest nodes agree on block 5 (10101010), not counting 1 node that is \
             cut off"
        );
    }

    #[test]
    fn single_node_is_not_called_the_only_one_that_runs() {
        assert_eq!(
            status([tip(1, 5)]).to_string(),
            "n0 is the only honest node that runs, on block 5 (10101010)"
        );
    }

    #[test]
    fn groups_are_listed_by_size() {
        let split = status([tip(1, 5), tip(2, 6), tip(2, 6)]);
        assert_eq!(
            split.to_string(),
            "the nodes disagree: n1 n2 on block 6 (20202020); n0 on block 5 (10101010)"
        );
        let names = [(0, "anna".to_owned()), (2, "cara".to_owned())].into_iter().collect();
        assert_eq!(
            split.named(&names),
            "the nodes disagree: n1 cara on block 6 (20202020); anna on block 5 (10101010)"
        );
        assert_eq!(split.summary(), "2 tips, up to block 6");
    }
}
