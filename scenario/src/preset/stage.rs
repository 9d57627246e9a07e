//! The stage of a preset: the few large panels that the dashboard opens with, and the figures that they can show.

use super::Preset;
use crate::values::format;
use crate::values::units::node;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// A stage at one moment of its run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Stage {
    /// Empty until the story opens the stage.
    pub panels: Vec<StagePanel>,
    /// The node that the story has selected last.
    pub subject: Option<u32>,
    /// The notes so far, and all that the story can still reach. Those that repeat do not count.
    pub steps: (u32, u32),
    /// When the story reached the last of them.
    pub end: Option<Duration>,
    /// The figures of all scenes, as far as they are measured. A curve begins before its scene does.
    pub numbers: BTreeMap<StageFigure, u64>,
    /// The same for figures with several values, each with its label.
    pub bars: BTreeMap<StageFigure, Vec<(String, u64)>>,
    /// The payments that fit into a block of the first stream.
    pub block_capacity: u64,
    /// The block time of each stream, if there are several.
    pub streams: Vec<Duration>,
}

impl Stage {
    pub(crate) fn new(preset: &Preset) -> Option<Self> {
        let has_stage = !preset.stage.is_empty() || preset.scenes().any(|scene| !scene.stage.is_empty());
        let (chain, mining) = (&preset.chain, preset.nodes.mining.as_ref());
        let first = mining.filter(|_| !chain.streams.is_empty()).map(|mining| mining.block_time);
        has_stage.then(|| Self {
            panels: preset.stage.clone(),
            block_capacity: chain.max_transactions.into(),
            streams: first.into_iter().chain(chain.streams.iter().map(|stream| stream.block_time)).collect(),
            ..Self::default()
        })
    }
}

/// A large panel of a stage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "panel", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum StagePanel {
    /// The nodes and their links. Of a large network, the paths that the last block took.
    Network,
    /// The last blocks as cards, with the payments of named nodes. A fork and a dropped branch stay in sight.
    Chain,
    /// Large numbers and bars.
    Figures {
        /// The title of the panel.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        title: Option<String>,
        /// The figures, from top to bottom.
        #[schemars(length(min = 1, max = 4))]
        show: Vec<StageFigure>,
    },
    /// A number over time.
    Curve {
        /// The figure that the curve follows. It must be a single number.
        figure: StageFigure,
        /// A second number with the same unit, to compare it with.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        beside: Option<StageFigure>,
    },
    /// The waiting payments by their fees, and where the next block ends.
    Mempool,
    /// The peers of the selected node, with their reputation and traffic, and its bans.
    Peers,
    /// How far the selected node is with its download.
    Download,
    /// The header of the last block, with its hash and its target.
    Block {
        /// The part that stands out.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        mark: Option<BlockPart>,
    },
    /// The messages between two nodes, with the latest one explained. A recording of the run contains them.
    Conversation {
        /// The node on the left, whose view it is.
        #[schemars(schema_with = "node")]
        node: u32,
        /// The node on the right.
        #[schemars(schema_with = "node")]
        peer: u32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum BlockPart {
    Parent,
    MerkleRoot,
    Nonce,
    Hash,
    Target,
}

/// What a stage can show of its run. `docs/reference/stage.md` describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum StageFigure {
    Blocks,
    Mined,
    ExpectedBlocks,
    Stale,
    StaleRate,
    ReorgDepth,
    Height,
    LowestHeight,
    NodeHeight,
    Propagation,
    BlockP95,
    PaymentP95,
    Messages,
    Bytes,
    Waiting,
    AdversaryPower,
    AdversaryShare,
    AdversaryLinks,
    SuccessRate,
    Reachable,
    Punched,
    // These are no single numbers.
    Attempts,
    Waits,
    Hops,
    Streams,
    Sources,
    Payment,
}

/// What the values of a figure count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FigureUnit {
    Count,
    PartsPerMillion,
    Microseconds,
    Bytes,
}

impl StagePanel {
    /// The figures that it shows.
    pub(crate) fn figures(&self) -> Vec<StageFigure> {
        match self {
            Self::Figures { show, .. } => show.clone(),
            Self::Curve { figure, beside } => std::iter::once(*figure).chain(*beside).collect(),
            _ => Vec::new(),
        }
    }
}

impl StageFigure {
    /// What the stage calls it. `node` is the name of the selected node.
    pub fn label(self, node: &str) -> String {
        let text = match self {
            Self::Blocks => "blocks on the main chain",
            Self::Mined => "blocks found",
            Self::ExpectedBlocks => "blocks expected",
            Self::Stale => "stale blocks",
            Self::StaleRate => "share of stale blocks",
            Self::ReorgDepth => "blocks in the deepest reorg",
            Self::Height => "height of the network",
            Self::LowestHeight => "lowest height of a node",
            Self::NodeHeight => return format!("height of {node}"),
            Self::Propagation => "a block reaches all nodes in",
            Self::BlockP95 => "a block reaches 95% in",
            Self::PaymentP95 => "a payment reaches 95% in",
            Self::Messages => "messages sent in total",
            Self::Bytes => "bytes sent in total",
            Self::Waiting => "payments that wait",
            Self::AdversaryPower => "share of the hash power",
            Self::AdversaryShare => "share of the main chain",
            Self::AdversaryLinks => "peers of honest nodes",
            Self::SuccessRate => "attempts that succeeded",
            Self::Reachable => "nodes that can be dialed",
            Self::Punched => "links from hole punching",
            Self::Attempts => "finished attempts",
            Self::Waits => "time waited, by fee",
            Self::Hops => "nodes reached, by hops",
            Self::Streams => "recent blocks, by stream",
            Self::Sources => return format!("blocks that {node} got, by peer"),
            Self::Payment => return format!("last payment to {node}"),
        };
        text.to_owned()
    }

    /// One of its values as text: `38%`, `661 ms`.
    pub fn format(self, value: u64) -> String {
        match self.unit() {
            FigureUnit::Count => format::exact(value),
            // Small shares would all be 0% or 1%.
            FigureUnit::PartsPerMillion if (1..99_500).contains(&value) => format!("{:.1}%", value as f64 / 1e4),
            FigureUnit::PartsPerMillion => format!("{:.0}%", value as f64 / 1e4),
            FigureUnit::Microseconds => format::millis(Duration::from_micros(value)),
            FigureUnit::Bytes => format::bytes(value),
        }
    }

    /// Whether its values are parts per million.
    pub fn is_share(self) -> bool {
        self.unit() == FigureUnit::PartsPerMillion
    }

    pub(super) fn is_number(self) -> bool {
        self < Self::Attempts
    }

    pub(super) fn unit(self) -> FigureUnit {
        use StageFigure::*;
        match self {
            StaleRate | AdversaryPower | AdversaryShare | AdversaryLinks | SuccessRate | Reachable => FigureUnit::PartsPerMillion,
            Propagation | BlockP95 | PaymentP95 | Waits => FigureUnit::Microseconds,
            Bytes => FigureUnit::Bytes,
            _ => FigureUnit::Count,
        }
    }
}
