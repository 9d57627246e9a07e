//! What happens in a run: its engine, its faults and its story, as a preset file has them.

use super::Selection;
use super::limits::{MAX_LATENCY, MAX_NODES, MAX_SIMULATED_NODES, MIN_FAULT_INTERVAL, MIN_SESSION};
use super::preset::values::{bandwidth, clock_skew, duration, format_duration, node, share, share_text, truncate};
use rumormill_node::link::LinkConditions;
use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;
use strum::{EnumString, IntoStaticStr};

/// What runs the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, EnumString, IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum EngineKind {
    /// Virtual time: the same seed gives the same run. Up to 20,000 nodes.
    Simulation,
    /// TCP on loopback in real time. Up to 200 nodes.
    #[default]
    Sockets,
}

impl EngineKind {
    /// The highest number of nodes, and the reason for it.
    pub(super) fn max_nodes(self) -> (u32, &'static str) {
        match self {
            Self::Simulation => (MAX_SIMULATED_NODES, "all nodes share the memory of one process"),
            Self::Sockets => (MAX_NODES, "each node has its own sockets and tasks; engine = \"simulation\" runs more"),
        }
    }
}

/// Changes to the conditions of a link; `None` keeps a condition as it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LinkChange {
    /// One-way delay.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub latency: Option<Duration>,
    /// Largest random addition to the delay.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub jitter: Option<Duration>,
    /// Packets lost. TCP hides the loss: each one delays the stream by a retransmission timeout.
    #[schemars(schema_with = "share")]
    pub loss: Option<u32>,
    /// Bytes or bits per second. Default: unlimited.
    #[schemars(schema_with = "bandwidth")]
    pub bandwidth: Option<u64>,
    /// Packets that arrive out of order.
    #[schemars(schema_with = "share")]
    pub reorder: Option<u32>,
    /// Packets that arrive twice.
    #[schemars(schema_with = "share")]
    pub duplicate: Option<u32>,
    /// Packets with a flipped bit. Each one closes its connection.
    #[schemars(schema_with = "share")]
    pub corrupt: Option<u32>,
    /// Nothing gets through.
    pub cut: Option<bool>,
}

impl LinkChange {
    const NONE: Self = Self {
        latency: None,
        jitter: None,
        loss: None,
        bandwidth: None,
        reorder: None,
        duplicate: None,
        corrupt: None,
        cut: None,
    };

    pub const fn latency(latency: Duration) -> Self {
        Self { latency: Some(latency), ..Self::NONE }
    }

    /// Parts per million.
    pub const fn loss(loss: u32) -> Self {
        Self { loss: Some(loss), ..Self::NONE }
    }

    /// Bytes per second.
    pub const fn bandwidth(bandwidth: u64) -> Self {
        Self { bandwidth: Some(bandwidth), ..Self::NONE }
    }

    pub const fn cut() -> Self {
        Self { cut: Some(true), ..Self::NONE }
    }

    pub fn apply(&self, conditions: LinkConditions) -> LinkConditions {
        LinkConditions {
            latency: self.latency.unwrap_or(conditions.latency),
            jitter: self.jitter.unwrap_or(conditions.jitter),
            loss: self.loss.unwrap_or(conditions.loss),
            bandwidth: self.bandwidth.or(conditions.bandwidth),
            reorder: self.reorder.unwrap_or(conditions.reorder),
            duplicate: self.duplicate.unwrap_or(conditions.duplicate),
            corrupt: self.corrupt.unwrap_or(conditions.corrupt),
            cut: self.cut.unwrap_or(conditions.cut),
        }
    }
}

/// A fault that can be injected. The variants without a tag have their own keys in the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// The nodes stop working, but their connections stay open.
    Pause(Selection),
    /// The nodes end as with `kill -9`. Undone, they start again with their stored chains.
    Kill(Selection),
    /// The nodes start again with their stored chains. Running nodes are killed first. Cannot be undone.
    Restart(Selection),
    /// Nodes that did not run from the start are started. Cannot be undone.
    Join(Selection),
    /// The nodes disconnect from their peers and stop. Undone, they start again.
    Leave(Selection),
    /// The nodes cannot store anything.
    DiskFull(Selection),
    /// Links between nodes of different groups are cut. Nodes without a group form one more group.
    #[serde(untagged)]
    Partition {
        #[serde(rename = "partition")]
        groups: Vec<Selection>,
    },
    /// The clocks of `nodes` are wrong.
    #[serde(untagged)]
    ClockSkew {
        /// The clocks of `nodes` are ahead ("5m") or behind ("-5m").
        #[serde(rename = "clock_skew")]
        #[schemars(schema_with = "clock_skew")]
        millis: i64,
        /// Nodes whose clocks are wrong.
        nodes: Selection,
    },
    /// The conditions of links change.
    #[serde(untagged)]
    Link {
        #[serde(flatten)]
        change: LinkChange,
        /// Nodes on one side of the links.
        #[serde(default)]
        from: Selection,
        /// Nodes on the other side.
        #[serde(default)]
        to: Selection,
        /// Changes only what `from` sends to `to`.
        #[serde(default)]
        one_way: bool,
    },
}

impl Fault {
    /// Cuts all links between these nodes and the others.
    pub fn separate(nodes: impl IntoIterator<Item = u32>) -> Self {
        Self::Partition { groups: vec![Selection::of_nodes(nodes)] }
    }

    /// Changes the link between two nodes in both directions, or all links of one.
    pub fn link(from: u32, to: Option<u32>, change: LinkChange) -> Self {
        Self::Link { change, from: from.into(), to: to.map_or(Selection::All, Selection::from), one_way: false }
    }

    /// Whether it changes conditions of links, and not nodes.
    pub(super) fn changes_links(&self) -> bool {
        matches!(self, Self::Link { .. } | Self::Partition { .. })
    }

    /// All selections of nodes in the fault.
    pub fn selections_mut(&mut self) -> Vec<&mut Selection> {
        match self {
            Self::Pause(nodes)
            | Self::Kill(nodes)
            | Self::Restart(nodes)
            | Self::Join(nodes)
            | Self::Leave(nodes)
            | Self::DiskFull(nodes)
            | Self::ClockSkew { nodes, .. } => vec![nodes],
            Self::Partition { groups } => groups.iter_mut().collect(),
            Self::Link { from, to, .. } => vec![from, to],
        }
    }
}

/// `loss 20% n5 -> n6`, `partition n0..n5 | n6..n11`, `kill n2`.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Link { from, to, one_way, change } => {
                write!(f, "{change} {from} {} {to}", if *one_way { "->" } else { "<->" })
            }
            Self::Partition { groups } => {
                let mut sides: Vec<String> = groups.iter().map(Selection::to_string).collect();
                if groups.len() == 1 {
                    sides.push("rest".to_owned());
                }
                write!(f, "partition {}", sides.join(" | "))
            }
            Self::Pause(nodes) => write!(f, "pause {nodes}"),
            Self::Kill(nodes) => write!(f, "kill {nodes}"),
            Self::Restart(nodes) => write!(f, "restart {nodes}"),
            Self::Join(nodes) => write!(f, "join {nodes}"),
            Self::Leave(nodes) => write!(f, "leave {nodes}"),
            Self::ClockSkew { nodes, millis } => {
                let skew = format_duration(Duration::from_millis(millis.unsigned_abs()));
                write!(f, "clock of {nodes} {skew} {}", if *millis < 0 { "behind" } else { "ahead" })
            }
            Self::DiskFull(nodes) => write!(f, "disk full on {nodes}"),
        }
    }
}

impl fmt::Display for LinkChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cut = self.cut.map(|cut| if cut { "cut" } else { "restore" }.to_owned());
        let values = [
            ("latency", self.latency.map(format_duration)),
            ("jitter", self.jitter.map(format_duration)),
            ("loss", self.loss.map(share_text)),
            ("bandwidth", self.bandwidth.map(format_bandwidth)),
            ("reorder", self.reorder.map(share_text)),
            ("duplicate", self.duplicate.map(share_text)),
            ("corrupt", self.corrupt.map(share_text)),
        ];
        let values = values.into_iter().filter_map(|(name, value)| Some(format!("{name} {}", value?)));
        let changes: Vec<String> = cut.into_iter().chain(values).collect();
        f.write_str(if changes.is_empty() { "no change" } else { "" })?;
        f.write_str(&changes.join(", "))
    }
}

fn format_bandwidth(bytes_per_second: u64) -> String {
    match bytes_per_second {
        rate if rate >= 1_000_000 => format!("{} MB/s", rate as f64 / 1e6),
        rate if rate >= 1_000 => format!("{} kB/s", rate as f64 / 1e3),
        rate => format!("{rate} B/s"),
    }
}

/// A fault at a time of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimelineEntry {
    /// Time since the start of the run.
    #[schemars(schema_with = "duration")]
    pub at: Duration,
    /// The fault. Faults at the same time have an entry each.
    pub fault: TimedFault,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimedFault {
    #[serde(flatten)]
    pub kind: Fault,
    /// How long the fault lasts. Default: to the end of the run.
    #[serde(default, rename = "for")]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub duration: Option<Duration>,
}

/// A fault that repeats at random times, each time on one node. The seed of the run determines times and nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RandomFault {
    /// When it can occur first.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("default" = "0s"))]
    pub at: Duration,
    #[serde(flatten)]
    pub rate: FaultRate,
    /// When it stops occurring. Default: at the end of the run.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub until: Option<Duration>,
    /// The fault. Each time, it hits one of its nodes; a change of links those of one node in `from`, and a partition all nodes.
    pub fault: TimedFault,
}

/// How often a random fault occurs. The times between two of them have an exponential distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum FaultRate {
    Every {
        /// Mean time between two of these faults, whatever the number of nodes.
        #[schemars(schema_with = "duration", extend("minimum" = MIN_FAULT_INTERVAL.as_secs_f64()))]
        every: Duration,
    },
    Session {
        /// Mean time that each of the nodes runs until the fault hits it, again and again.
        #[schemars(schema_with = "duration", extend("minimum" = MIN_SESSION.as_secs_f64()))]
        session: Duration,
    },
}

/// `kill n0..n9 for 10s, one of them about every 30s`.
impl fmt::Display for RandomFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.fault.kind)?;
        if let Some(duration) = self.fault.duration {
            write!(f, " for {}", format_duration(duration))?;
        }
        match self.rate {
            FaultRate::Every { every } if matches!(self.fault.kind, Fault::Partition { .. }) => {
                write!(f, ", about every {}", format_duration(every))
            }
            FaultRate::Every { every } => write!(f, ", one of them about every {}", format_duration(every)),
            FaultRate::Session { session } => write!(f, ", each after about {}", format_duration(session)),
        }
    }
}

/// Times of faults are rounded to this for a preset, because key presses are not more precise.
const TIME_PRECISION: Duration = Duration::from_millis(100);

impl TimelineEntry {
    /// When the fault is undone.
    pub fn end(&self) -> Option<Duration> {
        Some(self.at.saturating_add(self.fault.duration?))
    }

    /// The entry with rounded times, as a preset contains it.
    pub fn rounded(&self) -> Self {
        let round = |time: Duration| truncate(time.saturating_add(TIME_PRECISION / 2), TIME_PRECISION);
        // A preset cannot contain a fault without duration.
        let duration = self.fault.duration.map(|duration| round(duration).max(TIME_PRECISION));
        Self { at: round(self.at), fault: TimedFault { kind: self.fault.kind.clone(), duration } }
    }
}

/// What the dashboard does at a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Scene {
    /// Explains what happens now. The dashboard shows it until the next note.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Pauses a simulation on the dashboard, until a key continues it.
    #[serde(skip_serializing_if = "is_false")]
    pub pause: bool,
    /// The view to open on the dashboard, such as "chain".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub view: Option<String>,
    /// The node to select on the dashboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "node")]
    pub select: Option<u32>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "as serde calls it")]
fn is_false(value: &bool) -> bool {
    !value
}

/// An entry without any time is one that needs `at`. Serde tries the variants in their order, and so needs the other one.
fn once_first(schema: &mut Schema) {
    if let Some(variants) = schema.get_mut("anyOf").and_then(|variants| variants.as_array_mut()) {
        variants.reverse();
    }
}

/// A scene and its time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment {
    pub at: Duration,
    #[serde(flatten)]
    pub scene: Scene,
}

/// An entry of the timeline as a file has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(transform = once_first)]
pub(crate) enum TimelineItem {
    Random(RandomFault),
    /// A fault, a scene, or both.
    Once {
        /// Time since the start of the run.
        #[schemars(schema_with = "duration")]
        at: Duration,
        /// The fault. Faults at the same time have an entry each.
        fault: Option<TimedFault>,
        #[serde(flatten)]
        scene: Scene,
    },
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
        let fault = Fault::Link { from: Selection::of_nodes([5]), to: Selection::All, one_way: false, change };
        assert_eq!(fault.to_string(), "latency 80ms, jitter 1s 500ms, loss 0.5%, bandwidth 1.5 MB/s n5 <-> all");
        let skew = Fault::ClockSkew { nodes: Selection::of_nodes([1, 2, 3, 7]), millis: 90_000 };
        assert_eq!(skew.to_string(), "clock of n1..n3, n7 1m 30s ahead");
    }
}
