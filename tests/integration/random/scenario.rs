//! A random scenario as data, and as a preset.

use super::oracle::Situation;
use rumormill_node::link::LinkConditions;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{
    Adversaries, Chain, EngineKind, Expectation, Fault, Links, Mining, Nodes, Relay, Seal,
    Settings, TimedFault, TimelineEntry, TrafficRate, What,
};
use rumormill_scenario::topology::Topology;
use rumormill_scenario::values::{LinkChange, Selection};
use std::collections::BTreeSet;
use std::time::Duration;

/// Tries per second of each miner. Every try is a real hash.
const TRIES_PER_SECOND: u64 = 40;

/// The block time of all scenarios. It is several latencies long, so that forks are exceptions.
pub(super) const BLOCK_TIME: Duration = Duration::from_secs(3);

/// How long after the last fault the honest nodes may take to agree: the longest pause between
/// dials, two unanswered requests of 20 s, a ban caused by an adversary, and some blocks to decide
/// a fork.
pub(super) const GRACE: Duration = Duration::from_secs(120);

/// Everything needed to repeat a scenario.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Scenario {
    pub seed: u64,
    pub nodes: u32,
    /// The indexes of the nodes that mine, sorted.
    pub miners: Vec<u32>,
    /// Sorted pairs of linked nodes, the smaller index first.
    pub edges: Vec<(u32, u32)>,
    /// The conditions of all links without faults.
    pub links: LinkConditions,
    /// Of all nodes together.
    pub transactions_per_second: u32,
    /// Sorted by time. All faults end, except in the oracle's situations.
    pub timeline: Vec<TimelineEntry>,
    /// One entry per node.
    pub adversaries: Vec<Adversaries>,
    /// How long the scenario runs before the honest nodes have to agree.
    pub duration: Duration,
    /// Whether the nodes run the protocol of `finality`, which a preset cannot contain.
    pub has_finality: bool,
    /// What the oracle adds. A preset contains only a part of that.
    pub situation: Situation,
}

impl Scenario {
    pub(super) fn is_adversary(&self, node: u32) -> bool {
        self.adversaries.iter().any(|adversaries| adversaries.nodes.contains(node))
    }

    pub(super) fn honest_nodes(&self) -> Vec<u32> {
        (0..self.nodes).filter(|node| !self.is_adversary(*node)).collect()
    }

    /// Whether there is an honest miner, and the honest nodes are connected without adversaries.
    pub(super) fn is_valid(&self) -> bool {
        let honest = self.honest_nodes();
        let Some(first) = honest.first() else { return false };
        let mut reached = BTreeSet::from([*first]);
        let mut queue = vec![*first];
        while let Some(node) = queue.pop() {
            let links = self.edges.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]);
            let neighbors = links.filter(|(from, _)| *from == node).map(|(_, to)| to);
            queue.extend(
                neighbors.filter(|other| !self.is_adversary(*other) && reached.insert(*other)),
            );
        }
        let has_miner = self.miners.iter().any(|miner| !self.is_adversary(*miner));
        reached.len() == honest.len()
            && (has_miner || self.situation == Situation::StillChain)
            && self.nodes >= 2
    }

    /// Returns this scenario without one node. The indices of the nodes after it decrease by one.
    pub(super) fn without_node(&self, removed: u32) -> Self {
        let new_index = |node: u32| if node > removed { node - 1 } else { node };
        let remaining = |selection: &Selection| match selection {
            Selection::All => Selection::All,
            some => Selection::of_nodes(
                some.iter(self.nodes).filter(|node| *node != removed).map(new_index),
            ),
        };
        let timeline = self.timeline.iter().map(|entry| TimelineEntry {
            fault: TimedFault {
                kind: with_selections(&entry.fault.kind, &remaining),
                ..entry.fault
            },
            ..*entry
        });
        let adversaries = self
            .adversaries
            .iter()
            .filter(|adversaries| adversaries.nodes != Selection::of_nodes([removed]));
        let edges = self.edges.iter().filter(|(a, b)| *a != removed && *b != removed);
        Self {
            nodes: self.nodes - 1,
            miners: self
                .miners
                .iter()
                .filter(|miner| **miner != removed)
                .map(|miner| new_index(*miner))
                .collect(),
            edges: edges.map(|(a, b)| (new_index(*a), new_index(*b))).collect(),
            timeline: timeline
                .filter(|entry| affects_any(&entry.fault.kind, self.nodes - 1))
                .collect(),
            adversaries: adversaries
                .map(|adversaries| Adversaries {
                    nodes: remaining(&adversaries.nodes),
                    ..adversaries.clone()
                })
                .collect(),
            ..self.clone()
        }
    }

    /// The scenario as a preset, with those expectations that a preset can contain.
    pub(super) fn to_preset(&self) -> Preset {
        let honest = Selection::of_nodes(self.honest_nodes());
        let end = self.duration + GRACE;
        let mut preset = Preset {
            main_panel: None,
            draws: Default::default(),
            needs_protocol: None,
            skipped_expectations: Vec::new(),
            params: Default::default(),
            headline: None,
            stage: Vec::new(),
            speed: None,
            triggers: Vec::new(),
            manual: Vec::new(),
            is_judged: true,
            changes: Vec::new(),
            warnings: Vec::new(),
            name: format!("scenario-{}", self.seed),
            title: format!("Scenario {}", self.seed),
            about: "Generated from a seed: the honest nodes agree in the end.".to_owned(),
            seed: self.seed,
            engine: EngineKind::Simulation,
            transport: Default::default(),
            duration: Some(end),
            measure_from: None,
            nodes: Nodes {
                count: self.nodes,
                mining: (!self.miners.is_empty()).then(|| Mining {
                    nodes: Selection::of_nodes(self.miners.iter().copied()),
                    seal: Seal::Work,
                    tries_per_second: TRIES_PER_SECOND,
                    block_time: BLOCK_TIME,
                }),
                starts: Selection::All,
                settings: Settings::default(),
                groups: Vec::new(),
            },
            chain: Chain::default(),
            topology: Topology::Edges { edges: self.edges.clone() },
            additional_links: Vec::new(),
            links: Links { change: change_to(&self.links), ..Links::default() },
            relay: Relay::default(),
            sync: Default::default(),
            reputation: Default::default(),
            discovery: Default::default(),
            timing: Default::default(),
            traffic: TrafficRate {
                transactions_per_second: f64::from(self.transactions_per_second),
                ..TrafficRate::default()
            },
            // A preset rejects faults on links that do not exist.
            timeline: self
                .timeline
                .iter()
                .filter(|entry| self.has_affected_link(&entry.fault.kind))
                .cloned()
                .collect(),
            random_faults: Vec::new(),
            story: Vec::new(),
            adversaries: self.adversaries.clone(),
            expectations: vec![
                Expectation {
                    nodes: honest.clone(),
                    by: Some(end),
                    ..Expectation::of(What::SameTip)
                },
                Expectation { nodes: honest, at_most: Some(0.0), ..Expectation::of(What::BansOf) },
            ],
        };
        self.situation.adjust(&mut preset);
        preset
    }

    fn has_affected_link(&self, fault: &Fault) -> bool {
        let Fault::Link { from, to, .. } = fault else { return true };
        let directions = self.edges.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]);
        directions.into_iter().any(|(a, b)| from.contains(a) && to.contains(b))
    }
}

fn is_empty(selection: &Selection) -> bool {
    *selection == Selection::of_nodes([])
}

fn affects_any(fault: &Fault, nodes: u32) -> bool {
    match fault {
        Fault::Partition { groups } => {
            groups.iter().any(|group| !is_empty(group))
                && groups.iter().all(|group| group.size(nodes) < nodes)
        }
        fault => !fault.clone().selections_mut().into_iter().any(|nodes| is_empty(nodes)),
    }
}

/// Replaces each selection of nodes in a fault.
fn with_selections(fault: &Fault, replace: &impl Fn(&Selection) -> Selection) -> Fault {
    let mut fault = fault.clone();
    for nodes in fault.selections_mut() {
        *nodes = replace(nodes);
    }
    if let Fault::Partition { groups } = &mut fault {
        groups.retain(|group| !is_empty(group));
    }
    fault
}

/// The change that turns default conditions into these.
fn change_to(conditions: &LinkConditions) -> LinkChange {
    let parts = |parts: u32| (parts > 0).then_some(parts);
    let delay = |delay: Duration| (delay > Duration::ZERO).then_some(delay);
    LinkChange {
        latency: delay(conditions.latency),
        jitter: delay(conditions.jitter),
        loss: parts(conditions.loss),
        bandwidth: conditions.bandwidth,
        reorder: parts(conditions.reorder),
        duplicate: parts(conditions.duplicate),
        corrupt: parts(conditions.corrupt),
        cut: conditions.cut.then_some(true),
    }
}
