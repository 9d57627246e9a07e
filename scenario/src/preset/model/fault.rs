//! The faults that can be injected into a run.

use super::DoubleSpend;
use crate::limits::{DEFAULT_FEE, MAX_HASH_POWER, MAX_MINED_BLOCKS, MAX_SIMULATED_NODES};
use crate::values::units::{clock_skew, coins, node, share};
use crate::values::{LinkChange, NameTable, Selection, exact, format, format_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// A fault that can be injected. The variants without a tag have their own keys in the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// The nodes freeze, but their connections stay open.
    Pause(Selection),
    /// The nodes crash, and restart when the fault ends.
    ///
    /// The crash is like `kill -9`, and the nodes keep their stored chains.
    Kill(Selection),
    /// The nodes restart with their stored chains.
    ///
    /// Running nodes are killed first.
    Restart(Selection),
    /// Starts nodes that haven't run yet.
    Join(Selection),
    /// The nodes disconnect and stop until the fault ends.
    Leave(Selection),
    /// The nodes can't store anything.
    DiskFull(Selection),
    /// The nodes leave the cluster for good.
    Remove(Selection),
    /// A new node starts, without coins. Cannot be undone.
    #[serde(untagged)]
    Add {
        /// Adds a node without coins or hash power.
        ///
        /// Use the next free number, or the number of a removed node.
        #[serde(rename = "add")]
        #[schemars(schema_with = "node")]
        node: u32,
        /// The nodes that the new node is linked to.
        to: Selection,
    },
    /// Two nodes get a link. Cannot be undone.
    #[serde(untagged)]
    Connect {
        /// Links two nodes.
        #[serde(rename = "link")]
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node at the other end of the link.
        #[schemars(schema_with = "node")]
        to: u32,
    },
    /// The link between two nodes is removed. Cannot be undone.
    #[serde(untagged)]
    Unlink {
        /// Removes the link between two nodes.
        #[serde(rename = "unlink")]
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node at the other end of the link.
        #[schemars(schema_with = "node")]
        to: u32,
    },
    /// A node mines at another speed. Cannot be undone.
    #[serde(untagged)]
    HashPower {
        /// Sets a node's share of the hash power.
        ///
        /// The other miners keep their hash rates. Needs proof of work.
        #[serde(rename = "hash_power")]
        #[schemars(schema_with = "share", extend("maximum" = f64::from(MAX_HASH_POWER) / 1e6))]
        share: u32,
        /// The miner whose hash power changes.
        #[schemars(schema_with = "node")]
        node: u32,
    },
    /// A node pays another one.
    #[serde(untagged)]
    Pay {
        /// Makes one payment.
        #[serde(rename = "pay")]
        #[schemars(schema_with = "coins")]
        amount: u64,
        /// The node that pays.
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node that is paid.
        #[schemars(schema_with = "node")]
        to: u32,
        /// The payment's fee, which the miner gets.
        #[serde(default = "default_fee")]
        #[schemars(schema_with = "coins")]
        fee: u64,
    },
    /// A miner makes one attempt to spend coins twice.
    #[serde(untagged)]
    DoubleSpend {
        /// The node attempts one double spend.
        #[serde(rename = "double_spend")]
        #[schemars(schema_with = "node")]
        attacker: u32,
        #[serde(flatten)]
        attempt: DoubleSpend,
    },
    /// Splits the network into groups. Unlisted nodes form one more group.
    #[serde(untagged)]
    Partition {
        #[serde(rename = "partition")]
        groups: Vec<Selection>,
    },
    /// A partition whose groups are drawn from the seed when it begins.
    #[serde(untagged)]
    RandomPartition {
        /// Splits the network into this many random groups.
        #[serde(rename = "random_partition")]
        #[schemars(range(min = 2, max = MAX_SIMULATED_NODES))]
        groups: u32,
    },
    /// The clocks of `nodes` are wrong.
    #[serde(untagged)]
    ClockSkew {
        /// Sets clocks ahead ("5m") or back ("-5m").
        #[serde(rename = "clock_skew")]
        #[schemars(schema_with = "clock_skew")]
        millis: i64,
        /// Nodes whose clocks are wrong.
        nodes: Selection,
    },
    /// A node mines blocks at once.
    #[serde(untagged)]
    Mine {
        /// A node mines this many blocks at once.
        ///
        /// The node needn't be a miner, but the chain must use proof of work. An adversary mines
        /// valid blocks too, and adds them to its secret branch if it has one.
        #[serde(rename = "mine")]
        #[schemars(range(min = 1, max = MAX_MINED_BLOCKS))]
        blocks: u32,
        /// The node that mines the blocks.
        #[schemars(schema_with = "node")]
        node: u32,
    },
    // `Link` must be the last variant: all its keys are optional, so serde would take any other
    // untagged fault for it.
    /// The conditions of links change.
    #[serde(untagged)]
    Link {
        #[serde(flatten)]
        change: LinkChange,
        /// Nodes on one side of the links.
        #[serde(default)]
        from: Selection,
        /// Nodes on the other side of the links.
        #[serde(default)]
        to: Selection,
        /// Changes only what `from` sends to `to`.
        #[serde(default)]
        one_way: bool,
    },
}

fn default_fee() -> u64 {
    DEFAULT_FEE
}

impl Fault {
    /// Creates a partition that cuts all links between these nodes and the rest.
    pub fn separate(nodes: impl IntoIterator<Item = u32>) -> Self {
        Self::Partition { groups: vec![Selection::of_nodes(nodes)] }
    }

    /// Creates a fault that changes the link between two nodes in both directions, or all links of
    /// `from` if `to` is `None`.
    pub fn link(from: u32, to: Option<u32>, change: LinkChange) -> Self {
        Self::Link {
            change,
            from: from.into(),
            to: to.map_or(Selection::All, Selection::from),
            one_way: false,
        }
    }

    /// Returns whether the fault affects links rather than nodes.
    pub(crate) fn changes_links(&self) -> bool {
        matches!(
            self,
            Self::Link { .. }
                | Self::Partition { .. }
                | Self::Add { .. }
                | Self::Connect { .. }
                | Self::Unlink { .. }
        )
    }

    pub(crate) fn is_partition(&self) -> bool {
        matches!(self, Self::Partition { .. } | Self::RandomPartition { .. })
    }

    /// Returns the two nodes that the fault involves, if it is between two single nodes, such as a
    /// payment.
    pub(crate) fn pair(&self) -> Option<(u32, u32)> {
        match *self {
            Self::Connect { from, to } | Self::Unlink { from, to } | Self::Pay { from, to, .. } => {
                Some((from, to))
            }
            Self::DoubleSpend { attacker, attempt } => Some((attacker, attempt.victim)),
            _ => None,
        }
    }

    /// Returns the highest index among the nodes that must exist for the fault to apply.
    pub(crate) fn highest_node(&self) -> Option<u32> {
        let miner = if let Self::HashPower { node, .. } | Self::Mine { node, .. } = self {
            Some(*node)
        } else {
            None
        };
        let selected =
            self.clone().selections_mut().into_iter().filter_map(|nodes| nodes.highest()).max();
        selected.max(miner).max(self.pair().map(|(first, second)| first.max(second)))
    }

    /// Returns the links that the fault adds to a run of `count` nodes, each with the dialing node
    /// first.
    pub(crate) fn new_links(&self, count: u32) -> Vec<(u32, u32)> {
        match self {
            Self::Add { node, to } => {
                to.iter(count).filter(|peer| peer != node).map(|peer| (*node, peer)).collect()
            }
            Self::Connect { from, to } => vec![(*from, *to)],
            _ => Vec::new(),
        }
    }

    /// Returns mutable references to all selections of nodes in the fault.
    pub fn selections_mut(&mut self) -> Vec<&mut Selection> {
        match self {
            Self::Pause(nodes)
            | Self::Kill(nodes)
            | Self::Restart(nodes)
            | Self::Join(nodes)
            | Self::Leave(nodes)
            | Self::DiskFull(nodes)
            | Self::Remove(nodes)
            | Self::Add { to: nodes, .. }
            | Self::ClockSkew { nodes, .. } => vec![nodes],
            Self::Connect { .. }
            | Self::Unlink { .. }
            | Self::HashPower { .. }
            | Self::Mine { .. }
            | Self::Pay { .. }
            | Self::DoubleSpend { .. }
            | Self::RandomPartition { .. } => Vec::new(),
            Self::Partition { groups } => groups.iter_mut().collect(),
            Self::Link { from, to, .. } => vec![from, to],
        }
    }
}

impl Fault {
    /// Describes the fault using the nodes' names, as in `loss 20% n5 -> n6`,
    /// `partition n0..n5 | n6..n11` or `kill n2`.
    pub(crate) fn named(&self, names: &NameTable) -> String {
        match self {
            Self::Link { from, to, one_way, change } => {
                format!(
                    "{change} {} {} {}",
                    from.named(names),
                    if *one_way { "->" } else { "<->" },
                    to.named(names)
                )
            }
            Self::Partition { groups } => {
                let mut sides: Vec<String> =
                    groups.iter().map(|group| group.named(names)).collect();
                if groups.len() == 1 {
                    sides.push("rest".to_owned());
                }
                format!("partition {}", sides.join(" | "))
            }
            Self::RandomPartition { groups } => format!("partition into {groups} random groups"),
            Self::Pause(nodes) => format!("pause {}", nodes.named(names)),
            Self::Kill(nodes) => format!("kill {}", nodes.named(names)),
            Self::Restart(nodes) => format!("restart {}", nodes.named(names)),
            Self::Join(nodes) => format!("join {}", nodes.named(names)),
            Self::Leave(nodes) => format!("leave {}", nodes.named(names)),
            Self::ClockSkew { nodes, millis } => {
                let skew = format_duration(Duration::from_millis(millis.unsigned_abs()));
                format!(
                    "clock of {} {skew} {}",
                    nodes.named(names),
                    if *millis < 0 { "behind" } else { "ahead" }
                )
            }
            Self::DiskFull(nodes) => format!("disk full on {}", nodes.named(names)),
            Self::Remove(nodes) => format!("remove {}", nodes.named(names)),
            Self::Add { node, to } => {
                format!("add {}, linked to {}", names.of(*node), to.named(names))
            }
            Self::Connect { from, to } => format!("link {} and {}", names.of(*from), names.of(*to)),
            Self::Unlink { from, to } => {
                format!("unlink {} and {}", names.of(*from), names.of(*to))
            }
            Self::HashPower { share, node } => {
                format!("{} gets {} of the hash power", names.of(*node), exact::share(*share))
            }
            Self::Mine { blocks, node } => {
                format!(
                    "{} mines {}",
                    names.of(*node),
                    format::plural((*blocks).into(), "block", "blocks")
                )
            }
            Self::Pay { amount, from, to, fee } => {
                format!(
                    "{} pays {} {}, fee {}",
                    names.of(*from),
                    names.of(*to),
                    format::coins(*amount),
                    format::coins(*fee)
                )
            }
            Self::DoubleSpend { attacker, attempt } => {
                format!(
                    "double spend of {} against {}",
                    names.of(*attacker),
                    names.of(attempt.victim)
                )
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&NameTable::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_have_short_descriptions() {
        let change = LinkChange {
            latency: Some(Duration::from_millis(80)),
            jitter: Some(Duration::from_millis(1_500)),
            loss: Some(5_000),
            bandwidth: Some(1_500_000),
            ..LinkChange::default()
        };
        let fault = Fault::Link {
            from: Selection::of_nodes([5]),
            to: Selection::All,
            one_way: false,
            change,
        };
        assert_eq!(
            fault.to_string(),
            "latency 80ms, jitter 1s 500ms, loss 0.5%, bandwidth 1500 kB/s n5 <-> all"
        );
        let skew = Fault::ClockSkew { nodes: Selection::of_nodes([1, 2, 3, 7]), millis: 90_000 };
        assert_eq!(skew.to_string(), "clock of n1..n3, n7 1m 30s ahead");
    }
}
