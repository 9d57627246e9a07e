//! The limits of a fault's values, and the rules for the faults of a timeline.
//!
//! A file with a value beyond a limit is rejected by the schema, which has the same constants. A
//! run caps such a value instead, so that it can save every fault as a preset.

use super::{Fault, Misconduct, Nodes, Seal, TimedFault};
use crate::limits::{
    MAX_BANDWIDTH, MAX_CLOCK_SKEW, MAX_DURATION, MAX_HASH_POWER, MAX_LATENCY, MAX_MINED_BLOCKS,
    MAX_RACE_BLOCKS, MAX_TRIES, MIN_BANDWIDTH, MIN_CLOCK_SKEW, MIN_FAULT_DURATION,
};
use crate::topology::Neighbors;
use crate::values::{LinkChange, Overlap, Selection, exact};
use rumormill_node::link::MILLION;
use std::ops::RangeInclusive;
use std::time::Duration;

/// Why the timeline of a preset cannot contain a fault.
#[derive(Debug)]
pub(crate) enum FaultProblem<'f> {
    /// The fault has a duration, but is of a kind that cannot be undone.
    CannotBeUndone,
    /// The fault makes this node join, although it runs from the start.
    RunsFromStart(u32),
    NoLink {
        from: &'f Selection,
        to: &'f Selection,
    },
    /// A node is in two groups of a partition. `group` is the position of the later one.
    InTwoGroups {
        node: u32,
        group: usize,
    },
    SeparatesNothing,
    /// A value of the fault is wrong. Holds its key, the problem, and a hint on how to fix it.
    Value(&'static str, String, &'static str),
}

/// The facts about a preset that are needed to validate its faults, computed once for all of them.
pub(crate) struct FaultContext<'p> {
    nodes: &'p Nodes,
    seek_peers: bool,
    neighbors: Option<Neighbors>,
}

impl<'p> FaultContext<'p> {
    /// Creates the context for validating a preset's faults. `edges` are its links if they are
    /// known, including those of nodes that the timeline adds.
    pub(crate) fn new(nodes: &'p Nodes, edges: Option<&[(u32, u32)]>) -> Self {
        let neighbors = edges.map(|edges| {
            let highest = edges.iter().map(|(a, b)| *a.max(b)).max().unwrap_or_default();
            Neighbors::new(edges, highest.saturating_add(1))
        });
        Self { nodes, seek_peers: nodes.seek_peers(), neighbors }
    }
}

/// Clamps values to their limits, and collects a message for each limit that applied, such as
/// `latency is at most 1m`.
#[derive(Default)]
struct Caps(Vec<String>);

impl Caps {
    fn apply<T: Copy + Ord>(
        &mut self,
        name: &str,
        value: T,
        allowed: RangeInclusive<T>,
        print: fn(T) -> String,
    ) -> T {
        let capped = value.clamp(*allowed.start(), *allowed.end());
        if capped != value {
            self.0.push(format!(
                "{name} is at {} {}",
                if capped < value { "most" } else { "least" },
                print(capped)
            ));
        }
        capped
    }
}

impl Fault {
    /// Returns whether the fault can be undone, so that it can have a duration.
    pub(crate) const fn can_be_undone(&self) -> bool {
        match self {
            Self::Ban { .. } => true,
            Self::Restart(_)
            | Self::Remove(_)
            | Self::Mine { .. }
            | Self::Heal(_)
            | Self::Settle(_)
            | Self::Undo { .. } => false,
            _ => self.requested_node().is_none(),
        }
    }

    /// Returns whether the fault is a failure of nodes or links, which can hit one of them at
    /// random. All others change the run as an edit of its preset would, or make a node act.
    pub(crate) const fn is_failure(&self) -> bool {
        matches!(
            self,
            Self::Pause(_)
                | Self::Kill(_)
                | Self::Restart(_)
                | Self::Join(_)
                | Self::Leave(_)
                | Self::DiskFull(_)
                | Self::ClockSkew { .. }
                | Self::Partition { .. }
                | Self::RandomPartition { .. }
                | Self::Link { .. }
        )
    }

    /// Returns whether the fault makes a node do something that `every` can repeat.
    pub(crate) const fn is_repeatable(&self) -> bool {
        matches!(self, Self::Pay { .. } | Self::Mine { .. } | Self::Rumor { .. })
    }

    /// Returns whether the fault is a payment or a new version of one, which its node can refuse.
    pub(crate) const fn is_payment(&self) -> bool {
        matches!(self, Self::Pay { .. } | Self::Replace { .. } | Self::Cancel { .. })
    }
}

impl TimedFault {
    /// Caps each value at its limits. Returns the limits that were exceeded, for the user.
    pub(crate) fn cap(&mut self) -> Vec<String> {
        let mut caps = Caps::default();
        match &mut self.kind {
            Fault::Link { change, .. } => {
                let LinkChange {
                    latency,
                    jitter,
                    loss,
                    bandwidth,
                    reorder,
                    duplicate,
                    corrupt,
                    cut: _,
                } = change;
                for (name, delay) in [("latency", latency), ("jitter", jitter)] {
                    *delay = delay.map(|delay| {
                        caps.apply(name, delay, Duration::ZERO..=MAX_LATENCY, exact::duration)
                    });
                }
                for (name, share) in [
                    ("loss", loss),
                    ("reorder", reorder),
                    ("duplicate", duplicate),
                    ("corrupt", corrupt),
                ] {
                    *share = share.map(|share| caps.apply(name, share, 0..=MILLION, exact::share));
                }
                *bandwidth = bandwidth.map(|rate| {
                    caps.apply("bandwidth", rate, MIN_BANDWIDTH..=MAX_BANDWIDTH, exact::bandwidth)
                });
            }
            Fault::ClockSkew { millis, .. } => {
                let skew = Duration::from_millis(millis.unsigned_abs());
                let skew = caps
                    .apply("clock skew", skew, MIN_CLOCK_SKEW..=MAX_CLOCK_SKEW, exact::duration)
                    .as_millis() as i64;
                *millis = if *millis < 0 { -skew } else { skew };
            }
            Fault::HashPower { share, .. } => {
                *share = caps.apply("hash power", *share, 0..=MAX_HASH_POWER, exact::share)
            }
            Fault::Mine { blocks, .. } => {
                *blocks =
                    caps.apply("mine", *blocks, 1..=MAX_MINED_BLOCKS, |blocks| blocks.to_string())
            }
            Fault::HashRate { rate, .. } => {
                *rate = caps.apply("hash rate", *rate, 0..=MAX_TRIES, |rate| rate.to_string())
            }
            Fault::Add { bandwidth: Some(rate), .. } => {
                let allowed = MIN_BANDWIDTH..=MAX_BANDWIDTH;
                *rate = caps.apply("bandwidth", *rate, allowed, exact::bandwidth);
            }
            Fault::DoubleSpend { attempt, borrow, .. } => {
                if let Some(share) = borrow {
                    *share = caps.apply("hash power", *share, 1..=MAX_HASH_POWER, exact::share);
                }
                for (name, blocks) in [
                    ("confirmations", &mut attempt.confirmations),
                    ("give_up", &mut attempt.give_up),
                ] {
                    *blocks =
                        caps.apply(name, *blocks, 1..=MAX_RACE_BLOCKS, |blocks| blocks.to_string());
                }
            }
            _ => {}
        }
        let allowed = MIN_FAULT_DURATION..=MAX_DURATION;
        self.duration = self
            .duration
            .map(|duration| caps.apply("duration", duration, allowed, exact::duration));
        caps.0
    }

    /// Returns all reasons why a preset cannot contain the fault, which is empty if it is valid.
    pub(crate) fn problems(&self, context: &FaultContext<'_>) -> Vec<FaultProblem<'_>> {
        let nodes = context.nodes;
        let mut problems = Vec::new();
        if self.duration.is_some() && !self.kind.can_be_undone() {
            problems.push(FaultProblem::CannotBeUndone);
        }
        if let Some((node, other)) = self.kind.pair()
            && node == other
        {
            let key = match self.kind {
                Fault::DoubleSpend { .. } => "victim",
                Fault::Connect { .. } | Fault::Unlink { .. } => "to",
                _ if self.kind.is_payment() => "to",
                _ => "by",
            };
            let what = format!("n{node} is named twice");
            problems.push(FaultProblem::Value(key, what, "wanted: two different nodes"));
        }
        problems.extend(self.mining_problem(nodes));

        match &self.kind {
            Fault::Heal(false) => {
                let what = "`heal` is false, which changes nothing".to_owned();
                problems.push(FaultProblem::Value("heal", what, "wanted: true"));
            }
            Fault::Settle(_) => {
                let what = "`settle` works only in a manual entry".to_owned();
                let label = "wanted: an entry with `at` and `manual = true`";
                problems.push(FaultProblem::Value("settle", what, label));
            }
            Fault::Undo { fault, .. } if !fault.can_be_undone() => {
                let what = "this fault cannot be undone".to_owned();
                problems.push(FaultProblem::Value("undo", what, "remove `undo`"));
            }
            Fault::Join(joining) => {
                let running = joining.first_common(&nodes.starts, nodes.count);
                problems.extend(running.map(FaultProblem::RunsFromStart));
            }
            // Nodes that look for peers can make any link.
            Fault::Link { from, to, .. } if !context.seek_peers => {
                let has_link =
                    context.neighbors.as_ref().is_none_or(|neighbors| neighbors.has_link(from, to));
                if !has_link {
                    problems.push(FaultProblem::NoLink { from, to });
                }
            }
            Fault::RandomPartition { groups } if *groups > nodes.count => {
                let what = format!("{} nodes cannot form {groups} groups", nodes.count);
                let label = "wanted: at most the number of nodes";
                problems.push(FaultProblem::Value("random_partition", what, label));
            }
            Fault::Partition { groups } => {
                let selections: Vec<_> = groups.iter().collect();
                for Overlap { node, later, .. } in Selection::overlaps(&selections, nodes.count) {
                    problems.push(FaultProblem::InTwoGroups { node, group: later });
                }

                let one_has_all = groups.iter().any(|group| group.size(nodes.count) == nodes.count);
                if groups.is_empty() || one_has_all {
                    problems.push(FaultProblem::SeparatesNothing);
                }
            }
            _ => {}
        }
        problems
    }

    /// Returns why the fault is impossible with the way in which `nodes` mine, if it is.
    fn mining_problem(&self, nodes: &Nodes) -> Option<FaultProblem<'static>> {
        const USE_WORK: &str = "use seal = \"work\" in `mining` of [nodes]";

        let seal = nodes.mining.as_ref().map(|mining| mining.seal);
        let (key, what, label) = match self.kind {
            Fault::HashPower { .. } if seal != Some(Seal::Work) => {
                ("hash_power", "only miners with proof of work can change their speed", USE_WORK)
            }
            Fault::Mine { .. } if seal.is_some_and(|seal| seal != Seal::Work) => {
                ("mine", "only a block with proof of work can be mined on request", USE_WORK)
            }
            Fault::Misbehave { behavior: Misconduct::InvalidBlocks, .. }
                if seal.is_some_and(|seal| seal != Seal::Work) =>
            {
                ("behavior", "invalid blocks need proof of work", USE_WORK)
            }
            Fault::DoubleSpend { .. } if seal.is_none() => {
                ("double_spend", "no node mines", "add `mining` to [nodes]")
            }
            _ => return None,
        };
        Some(FaultProblem::Value(key, what.to_owned(), label))
    }
}
