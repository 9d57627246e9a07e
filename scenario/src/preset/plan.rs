//! What a run does, independent of the preset file: input of the fault scheduler, the expectation
//! checker and the backends.

use super::Expectation;
use super::link_rules::LinkRules;
use super::other_links::OtherLinks;
use super::{
    AttackKind, ManualEntry, Moment, Preset, RandomFault, Seal, TimelineEntry, TrafficRate, Trigger,
};
use crate::limits::{AGREEMENT_GRACE, SETTLING_BLOCKS};
use crate::topology::components;
use rumormill_node::link::LinkConditions;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Everything that a run needs from its preset, resolved for each node and link.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The number of nodes, whether they are running or not.
    pub count: u32,
    /// Nodes that do not run from the start. A [`Join`](super::Fault::Join) starts them.
    pub late: BTreeSet<u32>,
    pub adversaries: BTreeSet<u32>,
    /// The fault-free conditions of each direction of each link of the topology, keyed by sender
    /// and receiver.
    pub links: BTreeMap<(u32, u32), LinkConditions>,
    /// The fault-free conditions between all other pairs of nodes, which may connect later.
    pub others: OtherLinks,
    /// Whether any node connects to peers beyond the links of the topology.
    pub seeks_peers: bool,
    /// Whether any adversary dials the nodes that it hears of, whatever the topology says.
    pub has_dialing_adversaries: bool,
    /// Whether `--set` has changed a built-in preset, whose events may then never come.
    pub is_adjusted: bool,
    pub timeline: Vec<TimelineEntry>,
    pub random_faults: Vec<RandomFault>,
    /// The story's scenes at fixed times, sorted by time.
    pub story: Vec<Moment>,
    pub triggers: Vec<Trigger>,
    /// The actions and notes of a saved run, in the order in which they are played.
    pub manual: Vec<ManualEntry>,
    /// Whether the run gets no verdict, because it repeats one that had none.
    pub is_unjudged: bool,
    pub headline: Option<String>,
    /// The name of each node.
    pub names: Vec<String>,
    pub expectations: Vec<Expectation>,
    /// The duration of the run, or `None` if it runs until it is stopped.
    pub duration: Option<Duration>,
    /// When the warm-up ends and measuring begins, if not at the start.
    pub measure_from: Option<Duration>,
    /// The seed for the generated traffic and the random faults.
    pub seed: u64,
    pub traffic: TrafficRate,
    pub mines: bool,
    /// Each node's hash rate in hashes per second. It can be changed during the run if the chain
    /// uses proof of work.
    pub hash_rates: Vec<u64>,
    pub has_proof_of_work: bool,
    /// The conditions of the links to nodes that are added during the run.
    pub added_links: LinkConditions,
    /// The target time between blocks, or zero if no node mines.
    pub block_time: Duration,
    /// The honest node that can mine the first block at once, if the chain permits that.
    pub first_miner: Option<u32>,
    /// The names of the topology's regions.
    pub regions: Vec<String>,
    /// The region of each node, counted from 1; 0 for none.
    pub region_of: Vec<usize>,
    /// Whether to keep all blocks, for a report with the whole block tree. Usually a report has
    /// only those around forks.
    pub keeps_tree: bool,
    /// Whether to keep the time at which each node got each block, for
    /// [`Report::write_arrivals`](crate::report::Report::write_arrivals).
    pub keeps_arrivals: bool,
    /// Whether any node is behind a router.
    pub has_routers: bool,
    /// Whether to keep the sequence diagram of custom protocols, for the report of a failed run.
    pub keeps_sequence: bool,
    /// The initial state of the stage, or `None` if the preset never shows one.
    pub stage: Option<super::Stage>,
    /// Honest nodes that the preset cuts off from the chain on purpose. They need not agree with
    /// the others at the end.
    pub starved: BTreeSet<u32>,
    /// The number of payments that fit into a block of the first stream.
    pub block_size: u32,
    /// The number of streams of blocks.
    pub streams: usize,
}

/// The shortest time that a run without a `duration` lasts after its warm-up.
const DEFAULT_DURATION: Duration = Duration::from_secs(60);

/// Returns the honest nodes that are cut off from the chain: those that an eclipse attacker starves
/// by name, and those that are linked only to adversaries which relay nothing.
fn starved_nodes(preset: &Preset) -> BTreeSet<u32> {
    let mut starved = BTreeSet::new();
    if preset.adversaries.is_empty() {
        return starved;
    }

    let mut served = BTreeSet::new();
    for (node, peer) in preset.edges().into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
        match (preset.attack(node), preset.attack(peer)) {
            (Some(_), _) => continue,
            (None, Some(AttackKind::Sybil { .. } | AttackKind::Silent)) => starved.insert(node),
            (None, _) => served.insert(node),
        };
    }
    // A node is starved only if none of its links serves it. If no node at all is served, there is
    // no chain to be cut off from.
    starved.retain(|node| !served.is_empty() && !served.contains(node));

    for adversaries in &preset.adversaries {
        if let AttackKind::Eclipse { starve: Some(node), .. } = adversaries.attack {
            starved.insert(node);
        }
    }
    starved
}

/// Returns the first honest miner that runs from the start, if the chain starts empty and uses
/// proof of work.
fn first_miner(preset: &Preset) -> Option<u32> {
    let mining = preset.nodes.mining.as_ref()?;
    if mining.seal != Seal::Work || preset.chain.blocks > 0 {
        return None;
    }

    (0..preset.nodes.count).find(|&node| {
        preset.nodes.starts.contains(node)
            && preset.hash_rate(node).is_some()
            && preset.attack(node).is_none()
    })
}

impl Preset {
    /// Returns the links along which the nodes first dial each other. If they look for peers, parts
    /// of the topology without a link between them get one, so that discovery can join them.
    pub(crate) fn initial_links(&self) -> Vec<(u32, u32)> {
        let mut edges = self.edges();
        if self.nodes.seek_peers() {
            let parts = components(&edges, self.nodes.count);
            edges.extend(parts.iter().skip(1).map(|lowest| (parts[0], *lowest)));
        }
        edges
    }
}

impl Plan {
    pub fn new(preset: &Preset) -> Self {
        let count = preset.nodes.count;
        let mining = preset.nodes.mining.as_ref();

        let rules = LinkRules::new(preset);
        let with_conditions = |(from, to): (u32, u32)| ((from, to), rules.conditions(from, to));
        let edges = preset.initial_links().into_iter().flat_map(|(a, b)| [(a, b), (b, a)]);
        let links: BTreeMap<_, _> = edges.map(with_conditions).collect();

        // Regions and network files give latencies only to single links, so an added link gets at
        // least the lowest latency of any link.
        let mut added_links = preset.links.conditions();
        let lowest_latency = links.values().map(|link| link.latency).min().unwrap_or_default();
        added_links.latency = added_links.latency.max(lowest_latency);

        Self {
            count,
            triggers: preset.triggers.clone(),
            manual: preset.manual.clone(),
            is_unjudged: !preset.is_judged,
            headline: preset.headline.clone(),
            names: (0..count).map(|node| preset.node_name(node)).collect(),
            hash_rates: (0..count).map(|node| preset.hash_rate(node).unwrap_or(0)).collect(),
            has_proof_of_work: mining.is_some_and(|mining| mining.seal == Seal::Work),
            added_links,
            late: (0..count).filter(|node| !preset.nodes.starts.contains(*node)).collect(),
            starved: starved_nodes(preset),
            adversaries: (0..count).filter(|node| preset.attack(*node).is_some()).collect(),
            others: OtherLinks::new(preset, &links),
            links,
            seeks_peers: preset.nodes.seek_peers(),
            has_dialing_adversaries: preset.adversaries.iter().any(|adversaries| {
                matches!(adversaries.attack, AttackKind::Sybil { .. } | AttackKind::Eclipse { .. })
            }),
            is_adjusted: preset.is_adjusted(),
            timeline: preset.timeline.clone(),
            random_faults: preset.random_faults.clone(),
            story: preset.story.clone(),
            expectations: preset.expectations.clone(),
            duration: preset.duration,
            measure_from: preset.measure_from,
            seed: preset.seed,
            traffic: preset.traffic.clone(),
            mines: mining.is_some_and(|mining| mining.nodes.iter(count).next().is_some()),
            block_time: mining.map_or(Duration::ZERO, |mining| mining.block_time),
            first_miner: first_miner(preset),
            region_of: (0..count)
                .map(|node| preset.topology.region_index(node).map_or(0, |index| index + 1))
                .collect(),
            regions: preset.topology.regions().iter().map(|region| region.name.clone()).collect(),
            keeps_tree: false,
            keeps_arrivals: false,
            keeps_sequence: false,
            stage: super::Stage::new(preset),
            block_size: preset.chain.max_transactions,
            streams: 1 + preset.chain.streams.len(),
            has_routers: preset.nodes.have_routers(),
        }
    }

    /// Returns the conditions of the link from `from` to `to` while no fault is active.
    pub(crate) fn link(&self, from: u32, to: u32) -> LinkConditions {
        if from.max(to) >= self.count {
            return self.added_links;
        }
        self.links.get(&(from, to)).copied().unwrap_or_else(|| self.others.conditions(from, to))
    }

    /// Whether an expectation depends on the counters of the nodes.
    pub(crate) fn counts_traffic(&self) -> bool {
        self.expectations.iter().any(|expectation| expectation.what.counts_traffic())
    }

    /// Returns the grace period for which nodes may have different tips: blocks take time to
    /// spread, and if two are found at once, only the next one breaks the tie.
    pub(crate) fn settling_time(&self) -> Duration {
        AGREEMENT_GRACE.max(self.block_time.saturating_mul(SETTLING_BLOCKS))
    }

    /// Returns the run's duration, or if it has none, one that is long enough for all faults and
    /// expectations.
    pub fn default_duration(&self) -> Duration {
        let warm_up = self.measure_from.unwrap_or_default();
        self.duration
            .unwrap_or_else(|| self.script_end().max(warm_up.saturating_add(DEFAULT_DURATION)))
    }

    /// Returns the last time that the plan names for a fault, a scene, an expectation or the end of
    /// its warm-up.
    pub(crate) fn script_end(&self) -> Duration {
        let deadlines = self.expectations.iter().filter_map(Expectation::time);
        let manual = self.manual.iter().filter_map(ManualEntry::fault);
        let faults =
            self.timeline.iter().chain(manual).map(|entry| entry.end().unwrap_or(entry.at));
        let random = self.random_faults.iter().map(|fault| fault.until.unwrap_or(fault.at));
        let moments = self
            .story
            .iter()
            .chain(self.manual.iter().filter_map(ManualEntry::note))
            .map(|moment| moment.at)
            .chain(self.triggers.iter().map(|trigger| trigger.delay));

        let times = deadlines.chain(faults).chain(random).chain(moments).chain(self.measure_from);
        times.max().unwrap_or_default()
    }
}
