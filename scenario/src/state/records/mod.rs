//! What the state of a run is built from: a description of the run, and then a stream of records.

mod conversation_reader;
mod current_events;
mod incident;
mod queue;

pub use conversation_reader::{Captured, ConversationReader};
pub use current_events::CurrentEvents;
pub use incident::{Happening, Incident, NamedPeer};
pub use queue::{EventQueue, Queue, tee};

use crate::preset::{NodeRole, Preset, Scene, Stage};
use crate::state::model::{
    ClockMode, ExpectationLine, FaultLine, LinkConditions, LogLevel, RunFailure, Standing,
    TimelineLine, Viewpoint,
};
use crate::topology::Layout;
use crate::values::Speed;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{NodeEvent, Time};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::time::Duration;

/// The log target of the lines about faults, which [`RunEvent::fault`] creates.
pub(super) const FAULTS: &str = "faults";
/// The log target that sends a line from [`RunEvent::action`] to the dashboard's list of events.
pub(super) const EVENTS: &str = "events";
/// The log target of the lines from [`RunEvent::node_action`], which lack their subject.
pub(super) const NODE_ACTIONS: &str = "node actions";

/// The description of a run that is known before its first event. The first line of a recording
/// contains it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunInfo {
    /// The title of the preset, or the name of the node.
    pub title: String,
    /// The description of the preset.
    #[serde(default)]
    pub about: String,
    /// The name of the preset.
    pub preset: Option<String>,
    pub seed: Option<u64>,
    /// The name of the engine that runs the nodes: `simulation` or `sockets`.
    #[serde(default)]
    pub engine: String,
    /// The start of the run, to which all run times are relative.
    pub start: Time,
    /// Target speed in percent of real time.
    #[serde(rename = "speed", default = "real_time")]
    pub speed_percent: u32,
    /// Names of the nodes, by index.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Nodes that are in a group or misbehave.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<NodeRole>,
    /// The layout in which the dashboard draws the nodes.
    #[serde(default, skip_serializing_if = "Layout::is_empty")]
    pub layout: Layout,
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RunKind,
    /// Whether the chain has several streams of blocks.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_streams: bool,
    /// The name of the transport that a single node uses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transport: Option<String>,
    /// The name of a single node's chain, unless it has joined a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chain: Option<String>,
    /// The name of a single node's network, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// Whether the preset has neither miners nor blocks.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_chainless: bool,
    /// What a demo or lesson shows in place of the usual views at the start of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<Stage>,
}

/// How a run counts its time and whether its nodes keep journals, as its recording stores it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunKind {
    /// The run observes one node in this process, including that node's earlier runs.
    Node,
    /// The run watches nodes in other processes, which may have been running for a long time.
    Watch,
    /// The nodes start with the run: a cluster or a class. Recordings of earlier versions have no
    /// other kind.
    #[default]
    #[serde(other)]
    Experiment,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

fn real_time() -> u32 {
    100
}

impl RunInfo {
    /// Returns the viewpoint that a run has until its host declares one, which a recording never
    /// does.
    pub(crate) const fn viewpoint(&self) -> Viewpoint {
        match self.kind {
            RunKind::Node => Viewpoint::OwnNode,
            RunKind::Watch => Viewpoint::WatchedNode,
            // The first releases recorded a single node as an experiment.
            RunKind::Experiment if self.seed.is_none() && self.nodes.len() == 1 => {
                Viewpoint::OwnNode
            }
            RunKind::Experiment => Viewpoint::Cluster,
        }
    }

    /// Describes the run of a preset with the given number of nodes.
    pub fn new(preset: &Preset, nodes: u32, start: Time, speed: Speed) -> Self {
        let about = match preset.draws.drawn() {
            [] => preset.about.clone(),
            drawn => format!("{}\nThis seed drew {}.", preset.about, drawn.join(", ")),
        };
        Self {
            title: preset.title.clone(),
            about,
            preset: Some(preset.name.clone()),
            seed: Some(preset.seed),
            engine: preset.engine.into_str().to_owned(),
            start,
            speed_percent: speed.percent(),
            nodes: (0..nodes).map(|index| preset.node_name(index)).collect(),
            roles: preset.roles(),
            layout: preset.layout(),
            has_streams: !preset.chain.streams.is_empty(),
            is_chainless: preset.chain.blocks == 0
                && (0..nodes).all(|node| preset.hash_rate(node).is_none()),
            stage: Stage::new(preset),
            ..Self::default()
        }
    }
}

/// Configured conditions of a link in both directions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkLine {
    pub from: u32,
    pub to: u32,
    /// The link's conditions in the direction from `from` to `to`.
    pub there: LinkConditions,
    /// The link's conditions in the direction from `to` to `from`.
    pub back: LinkConditions,
}

impl LinkLine {
    /// Returns whether the link has no conditions in either direction.
    pub(crate) fn is_clear(&self) -> bool {
        self.there.is_clear() && self.back.is_clear()
    }
}

/// An event of the run itself, which no node reports. One that describes a state replaces the
/// previous one of its kind. Recordings and RPC call it a control.
#[derive(
    Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr, strum::VariantNames,
)]
#[serde(tag = "control", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum RunEvent {
    /// All active faults.
    Faults { faults: Vec<FaultLine> },
    /// All pairs of nodes whose link is cut by a fault.
    Cuts { pairs: Vec<(u32, u32)> },
    /// The scenario's timeline. It has thousands of entries at the start and the end of the run,
    /// which is usually all, and in between only those near the current time.
    Timeline { lines: Vec<TimelineLine> },
    /// All expectations of the scenario.
    Expectations { lines: Vec<ExpectationLine> },
    Clock {
        mode: ClockMode,
        /// Target speed in percent of real time.
        speed_percent: u32,
    },
    /// The configured conditions of all links.
    Links { links: Vec<LinkLine> },
    /// The ranking of the students in a class, the best first.
    Ranking { places: Vec<Standing> },
    /// The names of nodes that are not observed themselves.
    PeerNames { names: Vec<(NodeId, String)> },
    /// A node has ended without reporting it.
    Down { node: u32, reason: String },
    /// A node joined the run, or has changed its name.
    Named { node: u32, name: String },
    /// A node is no longer a part of the run, until it starts again.
    Removed { node: u32 },
    /// The line that the preset shows during the whole run, with its current values.
    Headline { text: String },
    /// A node was paused or resumed.
    Paused { node: u32, paused: bool },
    /// A log line that does not come from an event.
    Log { level: LogLevel, node: Option<u32>, target: String, text: String },
    /// The preset's story has reached its next scene.
    Scene(Scene),
    /// The result of a command.
    Notice { text: String },
    /// Events are missing because they arrived faster than they could be written.
    Lost { count: u64 },
    /// The last line of a complete recording.
    End,
    /// A watched node does not answer, so nobody knows whether it runs.
    Silent { node: u32, reason: String },
    /// Entries to add to a node's journal: its earlier runs, or a time in which it didn't run.
    Incidents { node: u32, incidents: Vec<Incident> },
    /// A watcher has subscribed. The events of the node up to its next [`RunEvent::History`]
    /// happened before that.
    Attached { node: u32 },
    /// The saved state of a node's own dashboard, for a watcher that attaches, or null if the node
    /// doesn't send one. It has no fixed format, and a program that can't read it treats it as
    /// null.
    History { node: u32, history: serde_json::Value },
    /// The run has failed, at this moment or a little earlier.
    Failure { failure: RunFailure },
    /// What a demo or lesson shows in place of the usual views, with its current figures.
    Stage { stage: Stage },
    /// A watched node belongs to this network. Nodes are compared only with those of the same one.
    Network { node: u32, name: String },
    /// A watched node cannot be reached, but its data directory can be read. `incidents` is its
    /// journal, which ends with the node's stop, crash or silence.
    Offline { node: u32, id: NodeId, address: SocketAddr, incidents: Vec<Incident> },
    /// A single node or a cluster has started or stopped its automatic payments.
    SamplePayments { is_on: bool },
    /// Messages between a node and a peer. They can be private, so subscribers never get them.
    Captured(Captured),
    /// Amends a long list of [`RunEvent::Faults`] with the `faults` that are new or have changed,
    /// and the numbers of those that have `ended`.
    FaultChanges { faults: Vec<FaultLine>, ended: Vec<u32> },
    /// Amends long lists of [`RunEvent::Links`] and [`RunEvent::Cuts`] with the new conditions of
    /// some links.
    LinkChanges { links: Vec<LinkLine> },
    /// The progress of a demo that is told in the views, wholly or in part.
    Steps { told: u32, total: u32 },
}

impl RunEvent {
    /// Creates the log line about a fault that begins or ends, or about a lasting change of a
    /// cluster.
    pub(crate) fn fault(text: String) -> Self {
        Self::Log { level: LogLevel::Warn, node: None, target: FAULTS.to_owned(), text }
    }

    /// Creates the short sentence about a fault or change that goes to the dashboard's list of
    /// events instead of the log. It is sent before the log line.
    pub(crate) fn action(node: Option<u32>, text: String) -> Self {
        Self::Log { level: LogLevel::Debug, node, target: EVENTS.to_owned(), text }
    }

    /// Creates the event for what the user of a single node has made it do, such as
    /// `went offline`. Each reader adds the subject: `You`, or the name of the watched node.
    pub(crate) fn node_action(node: Option<u32>, predicate: String) -> Self {
        Self::Log { level: LogLevel::Debug, node, target: NODE_ACTIONS.to_owned(), text: predicate }
    }

    /// Returns whether the event describes a state, which replaces or amends the previous one of
    /// its kind, rather than a single occurrence.
    pub fn is_state(&self) -> bool {
        match self {
            Self::Faults { .. }
            | Self::Cuts { .. }
            | Self::Timeline { .. }
            | Self::Expectations { .. } => true,
            Self::Clock { .. }
            | Self::Links { .. }
            | Self::Ranking { .. }
            | Self::Headline { .. } => true,
            Self::Down { .. }
            | Self::Named { .. }
            | Self::Paused { .. }
            | Self::Log { .. }
            | Self::Scene(_) => false,
            Self::Notice { .. }
            | Self::Lost { .. }
            | Self::PeerNames { .. }
            | Self::Removed { .. }
            | Self::End => false,
            Self::Silent { .. }
            | Self::Incidents { .. }
            | Self::Attached { .. }
            | Self::Failure { .. } => false,
            Self::History { .. } | Self::Stage { .. } | Self::SamplePayments { .. } => true,
            Self::FaultChanges { .. } | Self::LinkChanges { .. } | Self::Steps { .. } => true,
            Self::Network { .. } | Self::Offline { .. } | Self::Captured(_) => false,
        }
    }

    /// Returns whether a recording may contain the event. Captured messages are only recorded if
    /// the preset shows them.
    pub(crate) const fn is_recorded(&self) -> bool {
        !matches!(self, Self::Captured(Captured { is_on_stage: false, .. }))
    }

    /// Returns the index of the node that the event is about, if any.
    pub fn node(&self) -> Option<u32> {
        match self {
            Self::Down { node, .. }
            | Self::Named { node, .. }
            | Self::Paused { node, .. }
            | Self::Removed { node } => Some(*node),
            Self::Silent { node, .. }
            | Self::Incidents { node, .. }
            | Self::Attached { node }
            | Self::History { node, .. } => Some(*node),
            Self::Network { node, .. } | Self::Offline { node, .. } => Some(*node),
            Self::Log { node, .. } => *node,
            Self::Faults { .. }
            | Self::Cuts { .. }
            | Self::Timeline { .. }
            | Self::Expectations { .. } => None,
            Self::Clock { .. }
            | Self::Links { .. }
            | Self::Ranking { .. }
            | Self::PeerNames { .. }
            | Self::Scene(_) => None,
            Self::Notice { .. }
            | Self::Lost { .. }
            | Self::Headline { .. }
            | Self::Failure { .. }
            | Self::End => None,
            Self::Stage { .. } | Self::SamplePayments { .. } | Self::Captured(_) => None,
            Self::FaultChanges { .. } | Self::LinkChanges { .. } | Self::Steps { .. } => None,
        }
    }
}

/// One item in the stream of a run: an event of a node, or one of the run itself. A recording has a
/// line for each.
#[derive(Clone, Debug, PartialEq)]
pub enum Record {
    Event(NodeEvent),
    Control { at: Time, control: RunEvent },
}

impl Record {
    /// Moves the record's time earlier by the given duration.
    pub(crate) fn set_back(&mut self, by: Duration) {
        let (Self::Event(NodeEvent { at, .. }) | Self::Control { at, .. }) = self;
        *at = Time::default() + at.since(Time::default() + by);
    }

    /// Returns whether the record contains captured messages, which are only for the dashboard of
    /// the run itself.
    pub const fn has_frames(&self) -> bool {
        matches!(self, Self::Control { control: RunEvent::Captured(_), .. })
    }

    /// Returns the name of the record's kind of event, such as `block-mined`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Event(event) => event.event.name(),
            Self::Control { control, .. } => control.into(),
        }
    }

    pub fn at(&self) -> Time {
        match self {
            Self::Event(event) => event.at,
            Self::Control { at, .. } => *at,
        }
    }
}
