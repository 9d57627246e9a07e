//! The preset file format. Parsing, writing, the JSON schema and the tables in
//! `docs/reference/presets.md` derive from these types; the doc comments of fields and variants are
//! the reference. The tables show only the first paragraph of each comment.

use super::expectation::Expectation;
use super::timeline::TimelineItem;
use super::traffic::TrafficRate;
use super::tuning::{self, SyncMode, Tuning};
use super::{
    Adversaries, AttackKind, EngineKind, Fault, ManualEntry, Moment, NodeRole, Profile,
    RandomFault, Scene, TimedFault, TimelineEntry, TransportKind, Trigger,
};
use crate::limits::*;
use crate::topology::{AdditionalLinks, Topology, TopologyTable, add_links};
use crate::values::units::{UNLIMITED, bandwidth_limit, duration, share, size};
use crate::values::{LinkChange, Selection, Speed};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::SealKind;
use rumormill_node::chain::limits::{MAX_BLOCK_BYTES, MAX_STREAMS};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto;
use rumormill_node::sim::Router;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::ops::Range;
use std::time::Duration;

/// A cluster, what happens to it and what is expected of it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Preset {
    /// The name of a built-in preset, or the stem of its file.
    #[serde(skip)]
    pub name: String,
    /// The lines of TOML, from `--set` for example, that have overridden values of the preset's
    /// file.
    #[serde(skip)]
    pub changes: Vec<String>,
    /// Warnings about what is valid but probably a mistake, each rendered with its source line and
    /// a caret.
    #[serde(skip)]
    pub warnings: Vec<String>,
    /// A short title for the dashboard. Default: the name of the file.
    #[schemars(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// A sentence or two to show when the run starts.
    #[schemars(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// A line that stays on the dashboard.
    ///
    /// The headline can include values such as `{stale}`.
    pub headline: Option<String>,
    /// A simulation's playback speed on the dashboard. Default: 1.
    ///
    /// At a speed of 10, the run plays ten times faster than real time.
    #[schemars(range(min = 0.01, max = 10_000.0))]
    pub speed: Option<f64>,
    /// The seed for every random choice.
    ///
    /// That includes keys, links and traffic.
    pub seed: u64,
    /// What runs the nodes.
    #[serde(default)]
    pub engine: EngineKind,
    /// How nodes on sockets secure their connections.
    #[serde(default)]
    pub transport: TransportKind,
    /// How long the run lasts. Default: until you stop it.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 1))]
    pub duration: Option<Duration>,
    /// When the warm-up ends and measuring begins.
    #[serde(default)]
    #[schemars(schema_with = "duration")]
    pub measure_from: Option<Duration>,
    /// Whether the run gets a verdict.
    ///
    /// `:save` writes `judged = false` if your changes have waived the verdict. A protocol's
    /// failure and a node's death still count.
    #[serde(default = "is_judged_by_default", rename = "judged")]
    pub is_judged: bool,
    /// The nodes of the cluster.
    pub nodes: Nodes,
    /// The chain that the nodes start with.
    #[serde(default)]
    pub chain: Chain,
    /// Which nodes are linked.
    #[schemars(with = "TopologyTable")]
    pub topology: Topology,
    /// Links in addition to those that the topology generates. A file has them in
    /// `[[topology.link]]`.
    #[serde(skip)]
    pub additional_links: Vec<AdditionalLinks>,
    /// Conditions of the links.
    #[serde(default)]
    pub links: Links,
    /// How blocks and transactions are sent to peers.
    #[serde(default)]
    pub relay: tuning::Relay,
    /// How the nodes download and keep blocks.
    #[serde(default)]
    pub sync: tuning::Sync,
    /// What a low reputation leads to.
    #[serde(default)]
    pub reputation: tuning::Reputation,
    /// How often the nodes look for peers.
    #[serde(default)]
    pub discovery: tuning::Discovery,
    /// Timeouts and intervals.
    #[serde(default)]
    pub timing: tuning::Timing,
    /// Payments between the nodes, and messages that they publish.
    #[serde(default, skip_serializing_if = "TrafficRate::is_zero")]
    pub traffic: TrafficRate,
    /// Faults and scenes of a story, sorted by time. In a file they may be in any order.
    #[serde(default)]
    #[schemars(with = "Vec<TimelineItem>")]
    pub timeline: Vec<TimelineEntry>,
    /// The random faults, which a file has in its timeline.
    #[serde(skip)]
    pub random_faults: Vec<RandomFault>,
    /// The scenes of the story at fixed times, which a file has in its timeline.
    #[serde(skip)]
    pub story: Vec<Moment>,
    /// The timeline entries that wait for an event with `when`.
    #[serde(skip)]
    pub triggers: Vec<Trigger>,
    /// The timeline entries with `manual = true`, in the order in which they are played.
    #[serde(skip)]
    pub manual: Vec<ManualEntry>,
    /// The nodes that misbehave, and how.
    #[serde(default, rename = "adversary")]
    pub adversaries: Vec<Adversaries>,
    /// What is expected of the run.
    #[serde(default, rename = "expect")]
    pub expectations: Vec<Expectation>,
    /// Parameters of custom protocols, with any names.
    ///
    /// With `--set`, a parameter keeps the type that the preset gives it, so `1.10` stays "1.10" if
    /// the parameter is a string.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub params: Map<String, Value>,
    /// The large panels that the dashboard opens with. Default: its usual first view.
    ///
    /// With a custom protocol, or on a screen smaller than 60×15, the dashboard opens on its views
    /// instead. A run with `--duration` starts in autoplay. Nodes on sockets can't wait for a
    /// presenter.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    pub stage: Vec<super::StagePanel>,
    /// The expectations of a built-in preset that were skipped, because the `--set` changes left
    /// them no nodes or no time to check.
    #[serde(skip)]
    pub skipped_expectations: Vec<String>,
    /// The custom protocol that the preset is written for.
    ///
    /// With this key, the preset won't run without a custom protocol.
    pub needs_protocol: Option<String>,
    /// The random values that the preset's seed has picked from `[draw]`. The other fields already
    /// contain them, so change the seed with [`Self::with_seed`].
    #[serde(skip)]
    pub draws: super::Draws,
    /// The stage panel that a small screen keeps.
    ///
    /// Default: the last panel. Below 80 columns, the main panel also comes first.
    pub main_panel: Option<super::PanelKind>,
}

const fn is_judged_by_default() -> bool {
    true
}

/// The nodes of the cluster, numbered from `n0`. The nodes of groups come last.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Nodes {
    /// The number of nodes, not counting groups.
    // While a preset is in use, the nodes of groups are included: see [`Nodes::expand`].
    #[serde(default)]
    #[schemars(range(max = MAX_SIMULATED_NODES))]
    pub count: u32,
    /// Which nodes mine, and how. Default: none.
    pub mining: Option<Mining>,
    /// The nodes that run from the start.
    ///
    /// The others can join later.
    #[serde(default)]
    #[schemars(extend("x-empty" = true))]
    pub starts: Selection,
    #[serde(flatten)]
    pub settings: Settings,
    /// Groups of nodes with their own settings.
    #[serde(default, rename = "group")]
    pub groups: Vec<Group>,
}

impl Nodes {
    /// Whether any node connects to peers beyond the links of the topology.
    pub fn seek_peers(&self) -> bool {
        let has_discovery = |settings: &Settings| {
            settings.peer_exchange == Some(true) || settings.kademlia == Some(true)
        };
        // Routers count even without hole punching, so that turning that off changes nothing else
        // about a run.
        self.all_settings().any(has_discovery) || self.have_routers()
    }

    /// Whether any node is behind a router.
    pub fn have_routers(&self) -> bool {
        self.all_settings().any(|settings| settings.router().is_some())
    }

    fn all_settings(&self) -> impl Iterator<Item = &Settings> {
        std::iter::once(&self.settings).chain(self.groups.iter().map(|group| &group.settings))
    }

    /// Returns the total `hash_power` of all groups, in parts per million, and the number of miners
    /// that have no `hash_power`.
    pub(crate) fn hash_power(&self) -> (u64, u64) {
        let mut power = 0;
        let mut nodes = 0;
        for group in &self.groups {
            if let Some(share) = group.hash_power {
                power += u64::from(share);
                nodes += u64::from(group.count);
            }
        }

        let miners =
            self.mining.as_ref().map_or(0, |mining| u64::from(mining.nodes.size(self.count)));
        (power, miners.saturating_sub(nodes))
    }

    /// Resolves what a file leaves implicit: the nodes of groups, the miners among them, default
    /// values, and the nodes that join later, for which it returns timeline entries.
    pub(crate) fn expand(&mut self, engine: EngineKind) -> Vec<TimelineEntry> {
        for group in &mut self.groups {
            group.first = self.count;
            self.count += group.count;
        }

        let mut miners = Vec::new();
        let mut starters = Vec::new();
        let mut joins = Vec::new();
        for group in &mut self.groups {
            if let Some(mines) = group.mining.take().or(group.hash_power.map(|_| true)) {
                miners.push((group.nodes(), mines));
            }
            if let Some(at) = group.joins.take() {
                starters.push((group.nodes(), false));
                let kind = Fault::Join(Selection::of_range(group.nodes()));
                joins.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
            }
        }

        self.starts.set_each(&starters, self.count);
        if let Some(mining) = &mut self.mining {
            mining.nodes.set_each(&miners, self.count);
        }
        if let Some(mining) = self.mining.as_mut().filter(|mining| mining.tries_per_second == 0) {
            mining.tries_per_second = match engine {
                EngineKind::Simulation => SIMULATED_TRIES,
                EngineKind::Sockets => proto::Mining::DEFAULT_TRIES,
            };
        }
        joins
    }
}

/// Settings of all nodes, or of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Settings {
    /// The limit on inbound connections. Default: 32.
    ///
    /// The default is raised if the topology needs more connections.
    #[schemars(range(max = MAX_CONNECTIONS))]
    pub max_inbound: Option<u32>,
    /// The limit on outbound connections. Default: 8.
    ///
    /// The default is raised if the topology needs more connections.
    #[schemars(range(max = MAX_CONNECTIONS))]
    pub max_outbound: Option<u32>,
    /// Nodes find new peers by exchanging addresses.
    ///
    /// By default, nodes stick to the links of the topology.
    pub peer_exchange: Option<bool>,
    /// Nodes find new peers with Kademlia.
    ///
    /// By default, nodes stick to the links of the topology.
    pub kademlia: Option<bool>,
    /// Whether timeouts suit experiments (the default) or the Internet.
    ///
    /// The profile also sets intervals, which are shorter for experiments.
    pub profile: Option<NetworkProfile>,
    /// How many /16 networks the nodes' addresses span. Simulation only.
    ///
    /// Default: one private network. A group with its own `networks` doesn't share them with other
    /// nodes.
    #[schemars(range(min = 1, max = MAX_NETWORKS))]
    pub networks: Option<u32>,
    /// How nodes catch up with a long chain.
    ///
    /// Default: `sync.mode`.
    pub sync: Option<SyncMode>,
    /// Each node's total upload rate.
    ///
    /// Default: `relay.bandwidth`.
    #[schemars(schema_with = "bandwidth_limit", extend("minimum" = MIN_SEND_BANDWIDTH))]
    pub bandwidth: Option<u64>,
    /// Each node's total download rate. Simulation only.
    ///
    /// Default: unlimited.
    #[schemars(schema_with = "bandwidth_limit", extend("minimum" = MIN_SEND_BANDWIDTH))]
    pub download: Option<u64>,
    /// Whether long uploads run at once or in turn. Simulation only.
    ///
    /// Default: "shared". With sequential uploads, the first peers get a large block sooner.
    /// Messages of up to 16 KiB skip the queue, and a block that waits in the queue for 64 s is
    /// dropped. Long messages of low priority have a queue of their own.
    pub(crate) uploads: Option<Uploads>,
    /// Puts each node behind a NAT router. Simulation only.
    ///
    /// A "home" router preserves ports, and a "strict" router picks random ports.
    pub(crate) nat: Option<Nat>,
    /// Nodes behind routers try hole punching. Default: true.
    ///
    /// Hole punching also connects nodes that the topology doesn't link.
    pub hole_punching: Option<bool>,
}

impl Settings {
    /// Returns the kind of NAT router that these nodes are behind, if any.
    pub(crate) fn router(&self) -> Option<Router> {
        match self.nat? {
            Nat::None => None,
            Nat::Home => Some(Router::Home),
            Nat::Strict => Some(Router::Strict),
        }
    }
}

/// Network address translation between a node and the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Nat {
    None,
    Home,
    Strict,
}

/// How a node uses its bandwidth for several peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Uploads {
    Shared,
    Sequential,
}

/// The network that nodes are made for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum NetworkProfile {
    #[default]
    Lab,
    Public,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// The name that selects the group.
    pub name: String,
    /// Number of nodes.
    #[schemars(range(min = 1, max = MAX_SIMULATED_NODES))]
    pub count: u32,
    /// What the dashboard calls the group's nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The index of the group's first node.
    #[serde(skip)]
    pub first: u32,
    /// Whether the group's nodes mine. Default: as `nodes.mining` says.
    pub mining: Option<bool>,
    /// The group's share of all hash power. By default, miners are equally strong.
    ///
    /// If every miner has a `hash_power`, rounded shares such as three times 33.3% are scaled to
    /// 100%.
    #[serde(default)]
    #[schemars(schema_with = "share")]
    pub hash_power: Option<u32>,
    /// When the group's nodes join. Default: at the start.
    #[serde(default)]
    #[schemars(schema_with = "duration")]
    pub joins: Option<Duration>,
    #[serde(flatten)]
    pub settings: Settings,
    /// Overrides `[params]` on the group's nodes.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub params: Map<String, Value>,
}

impl Group {
    pub(crate) fn nodes(&self) -> Range<u32> {
        self.first..self.first.saturating_add(self.count)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Mining {
    /// Nodes that mine.
    #[schemars(extend("x-empty" = true))]
    pub nodes: Selection,
    /// Proof of work, proof of space, or a lottery by hash power that takes no work.
    #[serde(default)]
    pub seal: Seal,
    /// The target time between blocks, which sets the difficulty.
    #[schemars(
        schema_with = "duration",
        extend("minimum" = MIN_BLOCK_TIME.as_secs_f64(), "maximum" = MAX_BLOCK_TIME.as_secs())
    )]
    pub block_time: Duration,
    /// Each miner's hash rate, plot size or lottery weight. Plots are scaled down to at most 100000
    /// entries. Default: 2000 on sockets, 50 in simulation.
    #[serde(default)]
    #[schemars(range(min = 1, max = MAX_TRIES), extend("default" = null))]
    pub tries_per_second: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Seal {
    #[default]
    Work,
    Space,
    Clock,
}

impl From<Seal> for SealKind {
    fn from(seal: Seal) -> Self {
        match seal {
            Seal::Work => Self::Work,
            Seal::Space => Self::Space,
            Seal::Clock => Self::Clock,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Chain {
    /// How many blocks exist before the run starts.
    #[schemars(range(max = MAX_PRELOADED_BLOCKS))]
    pub blocks: u32,
    /// The nodes that start with the preloaded `blocks`.
    pub nodes: Selection,
    /// Keeps the difficulty at its initial value.
    pub constant_difficulty: bool,
    /// How many transactions fit in a block.
    ///
    /// Each transaction takes 156 bytes.
    #[schemars(range(min = 1, max = MAX_BLOCK_TRANSACTIONS))]
    pub max_transactions: u32,
    /// The block reward, in coins.
    #[schemars(range(max = MAX_REWARD))]
    pub reward: u32,
    /// Extra bytes that each block takes on a link. Simulation only.
    ///
    /// Use padding to study large blocks without generating their transactions. Above 8 KiB, nodes
    /// announce a padded block instead of pushing it.
    #[schemars(schema_with = "size", extend("minimum" = 0, "maximum" = MAX_BLOCK_BYTES))]
    pub padding: Option<u64>,
    /// How long a node takes to validate a block. Simulation only.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub validation_time: Option<Duration>,
    /// Up to three more kinds of blocks, each with its own difficulty.
    ///
    /// The blocks of all streams form one chain, as the `tristream` demo shows.
    #[serde(rename = "stream")]
    #[schemars(length(max = MAX_STREAMS - 1))]
    pub streams: Vec<Stream>,
}

impl Default for Chain {
    fn default() -> Self {
        Self {
            blocks: 0,
            nodes: Selection::All,
            constant_difficulty: false,
            max_transactions: 10_000,
            reward: 50,
            padding: None,
            validation_time: None,
            streams: Vec::new(),
        }
    }
}

/// A further stream of a chain: another kind of block, with its own difficulty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Stream {
    /// The proof that the stream's blocks need.
    #[serde(default)]
    pub seal: Seal,
    /// The target time between the stream's blocks.
    #[schemars(
        schema_with = "duration",
        extend("minimum" = MIN_BLOCK_TIME.as_secs_f64(), "maximum" = MAX_BLOCK_TIME.as_secs())
    )]
    pub block_time: Duration,
    /// How many transactions fit in a block.
    #[schemars(range(max = MAX_BLOCK_TRANSACTIONS))]
    pub max_transactions: u32,
    /// The block reward, in coins.
    #[schemars(range(max = MAX_REWARD))]
    pub reward: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Links {
    /// A set of conditions to start from. Default: no delay and no limits.
    pub profile: Option<Profile>,
    /// Changes to the link conditions of the profile.
    #[serde(flatten)]
    pub change: LinkChange,
    /// How much latency varies from link to link.
    ///
    /// Depending on `distribution`, the spread is the standard deviation ("normal"), the largest
    /// difference ("uniform") or the mean addition ("exponential").
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LINK_LATENCY.as_secs()))]
    pub spread: Option<Duration>,
    /// The distribution for `spread`.
    pub distribution: Distribution,
    /// Exceptions for some links, applied in order.
    ///
    /// An exception changes only the conditions that it sets.
    pub between: Vec<LinkRule>,
}

/// How the latencies of links are distributed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Distribution {
    #[default]
    Normal,
    Uniform,
    Exponential,
}

impl Distribution {
    /// Draws the latency of a link at random around `latency`. The same link and seed always give
    /// the same result.
    pub(crate) fn draw(
        self,
        latency: Duration,
        spread: Duration,
        link: (u32, u32),
        seed: u64,
    ) -> Duration {
        let mut random = ChaCha8Rng::seed_from_u64(
            seed ^ u64::from_le_bytes(*b"latency ") ^ (u64::from(link.0) << 32 | u64::from(link.1)),
        );
        let (first, second): (f64, f64) = (random.random(), random.random());
        // `first` is below 1, so the logarithm is finite.
        let logarithm = -(1.0 - first).ln();
        let deviation = match self {
            // The Box-Muller transform. Clamping to three standard deviations keeps the longest
            // latency known.
            Self::Normal => {
                ((2.0 * logarithm).sqrt() * (second * std::f64::consts::TAU).cos()).clamp(-3.0, 3.0)
            }
            Self::Uniform => 2.0 * first - 1.0,
            Self::Exponential => logarithm.min(10.0),
        };
        Duration::from_micros(
            (latency.as_micros() as f64 + spread.as_micros() as f64 * deviation).max(0.0) as u64,
        )
    }

    /// Returns the largest possible deviation from the base latency, in multiples of the spread.
    const fn largest(self) -> u32 {
        match self {
            Self::Normal => 3,
            Self::Uniform => 1,
            Self::Exponential => 10,
        }
    }
}

impl Links {
    /// Returns the conditions of the links to which no rule in `between` applies.
    pub(crate) fn conditions(&self) -> LinkConditions {
        self.change.apply(self.profile.map_or_else(LinkConditions::default, Profile::conditions))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LinkRule {
    /// Nodes on one side of the links.
    pub from: Selection,
    /// Nodes on the other side of the links.
    pub to: Selection,
    /// Changes only what `from` sends to `to`.
    #[serde(default)]
    pub one_way: bool,
    /// Replaces the profile in `[links]`.
    pub profile: Option<Profile>,
    /// Changes to the link conditions of the profile.
    #[serde(flatten)]
    pub change: LinkChange,
}

impl Preset {
    /// Returns the preset's tuning tables, such as `[relay]`, which `node.toml` has too.
    pub fn tuning(&self) -> Tuning {
        let Self { relay, sync, reputation, discovery, timing, .. } = *self;
        Tuning { relay, sync, reputation, discovery, timing }
    }

    /// Returns the speed at which the dashboard plays a simulation of this preset.
    pub fn dashboard_speed(&self) -> Speed {
        self.speed.map_or(Speed::REAL, Speed::from)
    }

    /// The scenes of all entries of the timeline.
    pub fn scenes(&self) -> impl Iterator<Item = &Scene> {
        self.story
            .iter()
            .chain(self.manual.iter().filter_map(ManualEntry::note))
            .map(|moment| &moment.scene)
            .chain(self.triggers.iter().map(|trigger| &trigger.scene))
    }

    /// Returns the faults of all timeline entries, except for the random ones.
    pub fn faults(&self) -> impl Iterator<Item = &Fault> {
        let manual = self.manual.iter().filter_map(ManualEntry::fault);
        let timed = self.timeline.iter().chain(manual).map(|entry| &entry.fault);
        let triggered = self.triggers.iter().flat_map(|trigger| &trigger.fault);
        timed.chain(triggered).map(|fault| &fault.kind)
    }

    /// The links of the topology, and the additional ones.
    pub fn edges(&self) -> Vec<(u32, u32)> {
        let mut edges = self.topology.edges(self.nodes.count, self.seed);
        add_links(&mut edges, &self.additional_links, self.nodes.count, self.seed);
        edges
    }

    /// Returns the conditions of the link from `from` to `to` while no fault is active.
    #[cfg(test)]
    pub(crate) fn link(&self, from: u32, to: u32) -> LinkConditions {
        super::link_rules::LinkRules::new(self).conditions(from, to)
    }

    /// An upper bound of the round trip time of all links while no fault is active, including
    /// jitter.
    pub(crate) fn longest_round_trip(&self) -> Duration {
        let all = self.links.conditions();
        let rules = self
            .links
            .between
            .iter()
            .map(|rule| rule.change.apply(rule.profile.map_or(all, Profile::conditions)));
        let all_links: Vec<_> = rules.chain([all]).collect();
        let latency =
            all_links.iter().map(|conditions| conditions.latency).max().unwrap_or_default();
        let jitter = all_links.iter().map(|conditions| conditions.jitter).max().unwrap_or_default();
        let spread =
            self.links.spread.unwrap_or_default().saturating_mul(self.links.distribution.largest());
        let measured = self.topology.longest_delay();
        latency.saturating_add(jitter).saturating_add(spread).max(measured).saturating_mul(2)
    }

    pub fn group(&self, node: u32) -> Option<&Group> {
        self.nodes.groups.iter().find(|group| group.nodes().contains(&node))
    }

    /// Returns a node's effective settings: those of its group, falling back to those of all nodes.
    pub fn settings(&self, node: u32) -> Settings {
        let own = self.group(node).map(|group| group.settings).unwrap_or_default();
        let all = self.nodes.settings;
        Settings {
            max_inbound: own.max_inbound.or(all.max_inbound),
            max_outbound: own.max_outbound.or(all.max_outbound),
            peer_exchange: own.peer_exchange.or(all.peer_exchange),
            kademlia: own.kademlia.or(all.kademlia),
            profile: own.profile.or(all.profile),
            networks: own.networks.or(all.networks),
            sync: own.sync.or(all.sync),
            bandwidth: own
                .bandwidth
                .or_else(|| self.topology.file()?.node(node)?.upload)
                .or(all.bandwidth),
            download: own
                .download
                .or_else(|| self.topology.file()?.node(node)?.download)
                .or(all.download),
            uploads: own.uploads.or(all.uploads),
            nat: own.nat.or(all.nat),
            hole_punching: own.hole_punching.or(all.hole_punching),
        }
    }

    /// Returns the number of the /16 network that holds a node's simulated address, or `None` for
    /// the private one. A group with its own `networks` does not share them.
    pub(crate) fn network(&self, node: u32) -> Option<u32> {
        let shared = self.nodes.settings.networks;
        if let Some(group) = self.group(node)
            && let Some(own) = group.settings.networks
        {
            // A group's networks come after the shared ones and those of earlier groups.
            let earlier = self.nodes.groups.iter().take_while(|other| other.first < group.first);
            let of_earlier: u32 = earlier.filter_map(|other| other.settings.networks).sum();
            let first_network = shared.unwrap_or(0) + of_earlier;
            return Some(first_network + (node - group.first) % own.max(1));
        }
        Some(node % shared?.max(1))
    }

    /// The attack of a node, if it is an adversary.
    pub fn attack(&self, node: u32) -> Option<&AttackKind> {
        self.adversaries
            .iter()
            .find(|adversaries| adversaries.nodes.contains(node))
            .map(|adversaries| &adversaries.attack)
    }

    /// Returns the roles of the nodes that are in a group or region, or that misbehave.
    pub fn roles(&self) -> Vec<NodeRole> {
        let role = |node| {
            let region = || self.topology.region(node).map(|region| region.name.clone());
            let group = self.group(node).map(|group| group.name.clone()).or_else(region);
            NodeRole {
                node,
                group,
                adversary: self.attack(node).map(|attack| attack.into_str().to_owned()),
            }
        };
        (0..self.nodes.count)
            .map(role)
            .filter(|role| role.group.is_some() || role.adversary.is_some())
            .collect()
    }

    /// Why this preset cannot run on `engine`, if it cannot.
    pub fn rejected_by(&self, engine: EngineKind) -> Option<String> {
        let name = &self.name;
        if engine == EngineKind::Sockets
            && let Some(reason) = self.needs_simulation()
        {
            return Some(format!("{name} {reason}"));
        }

        let count = self.nodes.count;
        let (most, reason) = engine.max_nodes();
        let engine = engine.into_str();
        (count > most).then(|| {
            format!(
                "{name} has {count} nodes, and engine = \"{engine}\" runs {most} at most: {reason}"
            )
        })
    }

    /// Returns which feature of the preset only the simulation has, as the rest of a sentence that
    /// begins with the preset's name.
    fn needs_simulation(&self) -> Option<&'static str> {
        let limits_transfers = |settings: &Settings| {
            settings.uploads == Some(Uploads::Sequential)
                || settings.download.is_some_and(|rate| rate != UNLIMITED)
        };

        if self.nodes.have_routers() {
            Some("puts nodes behind routers (`nat`), which only the simulation has")
        } else if self.nodes.all_settings().any(|settings| settings.networks.is_some()) {
            Some(
                "spreads its nodes over several networks, which only the simulation has: on \
                 sockets all nodes are on loopback",
            )
        } else if self.chain.padding.is_some() || self.chain.validation_time.is_some() {
            Some("sets `padding` or `validation_time`, which only the simulation has")
        } else if self.nodes.all_settings().any(limits_transfers) {
            Some("sets `uploads` or `download`, which only the simulation has")
        } else {
            None
        }
    }
}
