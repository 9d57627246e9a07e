//! The stage of a preset: the few large panels that the dashboard opens with.

use super::{Comparison, CopiedBlock, Fault, HolePunch, Mention, Preset, StageFigure};
use crate::preset::Sequel;
use crate::values::units::node;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use strum::VariantArray;

/// The time from the start of a run within which a note counts as its introduction.
const INTRODUCTION: Duration = Duration::from_secs(3);

/// The state of the stage, the presentation view of demos and lessons, at one moment of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Stage {
    /// The panels that the stage shows. Empty until the story opens the stage.
    pub panels: Vec<StagePanel>,
    /// The node that the story has selected last.
    pub subject: Option<u32>,
    /// The story's progress: the number of notes shown so far, and the total that it can still
    /// reach. Notes that repeat do not count.
    pub steps: (u32, u32),
    /// When the story reached its last note, if it has.
    pub end: Option<Duration>,
    /// The current values of the single-number figures in all scenes, as far as they are measured.
    /// Later scenes are included, because a curve begins before its scene does.
    pub numbers: BTreeMap<StageFigure, u64>,
    /// The current values of the stage figures that are drawn as several bars, each value with its
    /// label. A single number has an entry if it needs a caveat, which is then its label.
    pub bars: BTreeMap<StageFigure, Vec<(String, u64)>>,
    /// The number of payments that fit into a block of the first stream.
    pub block_capacity: u64,
    /// The block time of each stream, if there are several.
    pub streams: Vec<Duration>,
    /// The panel that a small screen keeps; `None` for the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub main_panel: Option<PanelKind>,
    /// Whether the run has left the story's script: a claim hasn't held, or what the story waited
    /// for hasn't happened. No more notes follow.
    pub is_off_script: bool,
    /// Whether the story has switched to an alternative storyline, which is an entry with
    /// `what_if`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_alternative: bool,
    /// Whether the story opens with a note, so that the description of the run needn't fill in for
    /// one.
    pub has_introduction: bool,
    /// The nodes on each side of the story's partition. They are drawn apart from the start, so
    /// that they never move.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<Vec<u32>>,
    /// The hole punch that the panel `punch` shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub punch: Option<Box<HolePunch>>,
    /// The copies of blocks that the panel `tamper` lets the user change, the lowest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub copied_blocks: Vec<CopiedBlock>,
    /// The comparison of a lesson's two runs, which is its answer and takes the place of the
    /// panels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Box<Comparison>>,
    /// The nodes, blocks and numbers that the latest note mentions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<Mention>,
    /// The demo or lesson that the end of the story offers to continue with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequel: Option<Sequel>,
}

impl Stage {
    pub(crate) fn new(preset: &Preset) -> Option<Self> {
        if preset.stage.is_empty() && preset.scenes().all(|scene| scene.stage.is_empty()) {
            return None;
        }

        Some(Self {
            panels: preset.stage.clone(),
            main_panel: preset.main_panel,
            steps: (0, preset.steps().len() as u32),
            has_introduction: preset
                .story
                .iter()
                .any(|moment| moment.scene.note.is_some() && moment.at <= INTRODUCTION),
            sequel: Sequel::of_demo(&preset.name),
            block_capacity: preset.chain.max_transactions.into(),
            streams: stream_times(preset),
            sides: planned_sides(preset),
            ..Self::default()
        })
    }

    /// Returns the part of the run's description `about` that the stage shows until the story's
    /// first note. It leaves out the lines that a run appends, such as its randomly drawn settings,
    /// which aren't meant for an audience.
    pub fn first_words<'a>(&self, about: &'a str) -> &'a str {
        if self.has_introduction {
            return "";
        }
        about.find(".\n").map_or(about, |end| &about[..=end])
    }

    /// Whether there is a story to step through. Otherwise the panels are all there is, under the
    /// description of the run.
    pub const fn has_steps(&self) -> bool {
        self.steps.1 > 0
    }

    /// Whether the story has nothing more to tell, except for notes that repeat.
    pub fn is_over(&self) -> bool {
        self.end.is_some() || self.is_off_script
    }
}

fn stream_times(preset: &Preset) -> Vec<Duration> {
    let Some(mining) = &preset.nodes.mining else { return Vec::new() };
    if preset.chain.streams.is_empty() {
        return Vec::new();
    }
    std::iter::once(mining.block_time)
        .chain(preset.chain.streams.iter().map(|stream| stream.block_time))
        .collect()
}

/// Returns the groups of nodes in the preset's first partition at a fixed time.
fn planned_sides(preset: &Preset) -> Vec<Vec<u32>> {
    let groups = preset.timeline.iter().find_map(|entry| match &entry.fault.kind {
        Fault::Partition { groups } => Some(groups),
        _ => None,
    });
    groups.into_iter().flatten().map(|group| group.iter(preset.nodes.count).collect()).collect()
}

/// A large panel of a stage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "panel", rename_all = "kebab-case")]
pub enum StagePanel {
    /// The nodes and their links.
    ///
    /// A large network shows the paths that the last block took. A note with `{selected_peers}`
    /// highlights the selected node's links, `{latency}` highlights the slowest links, and
    /// `{propagation}` shows the last block's route from group to group.
    Network,
    /// The latest blocks, with a row for each branch.
    ///
    /// Cards show the payments of nodes that the preset has named. "re-mined" counts the payments
    /// that were in a dropped branch before.
    Chain,
    /// Up to four large numbers or bar charts.
    ///
    /// Figures leave out the warm-up before `measure_from`.
    Figures {
        /// The title of the panel.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        title: Option<String>,
        /// Up to four figures, from top to bottom.
        #[schemars(length(min = 1, max = 4))]
        show: Vec<StageFigure>,
    },
    /// A figure plotted over time.
    Curve {
        /// The figure to plot. It must be a single number.
        figure: StageFigure,
        /// A second figure with the same unit, for comparison.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        beside: Option<StageFigure>,
    },
    /// The pending payments, by fee.
    ///
    /// The panel also shows which payments a miner would put in its next block.
    Mempool,
    /// The selected node's peers and bans.
    Peers,
    /// The selected node's sync progress.
    Download,
    /// The last block's header, hash and target.
    Block {
        /// The field of the block header to highlight.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        mark: Option<BlockPart>,
    },
    /// The messages between two nodes.
    ///
    /// The panel explains the latest message, and marks the messages since the previous note with
    /// `+`. On its cards, `□` is a header whose block is still missing. Recordings include the
    /// messages.
    Conversation {
        /// The node on the left side of the conversation, from whose view it is shown.
        #[schemars(schema_with = "node")]
        node: u32,
        /// The node on the right side of the conversation.
        #[schemars(schema_with = "node")]
        peer: u32,
    },
    /// The run's first hole punch, message by message.
    ///
    /// The blocked dial at the start is the public node testing whether the first node can be
    /// reached. Addresses in 10.0.0.0/8 stand in for the Internet, unless the preset sets
    /// `networks`.
    Punch {
        /// The last part of the hole punch to show. Default: all parts.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<PunchPhase>,
    },
    /// The latest blocks, with a row for each kind of block.
    ///
    /// `[[chain.stream]]` defines the kinds.
    Streams,
    /// A copy of three blocks that you can tamper with.
    ///
    /// The copy never reaches the network. `↑` and `↓` select a block, `e` changes its first
    /// payment, `m` mines it again, and `Esc` restores all three blocks.
    Tamper,
    /// The SHA-256 hash of a text that you type.
    ///
    /// `Esc` gives the keys back to the stage, and `Enter` returns to the text.
    Hash {
        /// Appends a space and a nonce to the text, and increments the nonce until the hash starts
        /// with this many zeros.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(range(min = 1, max = 5))]
        zeros: Option<u8>,
    },
}

/// A panel without its settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, VariantArray)]
#[serde(rename_all = "kebab-case")]
pub enum PanelKind {
    Network,
    Chain,
    Figures,
    Curve,
    Mempool,
    Peers,
    Download,
    Block,
    Conversation,
    Punch,
    Streams,
    Tamper,
    Hash,
}

/// The parts of a hole punch, in their order.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum PunchPhase {
    Request,
    Introduction,
    Dial,
    Handshake,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BlockPart {
    Parent,
    MerkleRoot,
    Nonce,
    Hash,
    Target,
}

impl StagePanel {
    pub const fn kind(&self) -> PanelKind {
        match self {
            Self::Network => PanelKind::Network,
            Self::Chain => PanelKind::Chain,
            Self::Figures { .. } => PanelKind::Figures,
            Self::Curve { .. } => PanelKind::Curve,
            Self::Mempool => PanelKind::Mempool,
            Self::Peers => PanelKind::Peers,
            Self::Download => PanelKind::Download,
            Self::Block { .. } => PanelKind::Block,
            Self::Conversation { .. } => PanelKind::Conversation,
            Self::Punch { .. } => PanelKind::Punch,
            Self::Streams => PanelKind::Streams,
            Self::Tamper => PanelKind::Tamper,
            Self::Hash { .. } => PanelKind::Hash,
        }
    }

    /// Returns the figures that the panel shows.
    pub fn figures(&self) -> Vec<StageFigure> {
        match self {
            Self::Figures { show, .. } => show.clone(),
            Self::Curve { figure, beside } => std::iter::once(*figure).chain(*beside).collect(),
            _ => Vec::new(),
        }
    }
}
