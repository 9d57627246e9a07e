//! Network statistics that a story's note mentions, such as `12 nodes` or `80 ms`. They are
//! highlighted at the start of the topology's legend.
//!
//! Each candidate is computed from the snapshot on the screen and shown only if the note mentions
//! the same value, so a number that differs from the note's is never highlighted. The hop count is
//! the exception: the snapshot doesn't have it, so it is the one that the story has measured.

use super::links::{self, Kind};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{MentionTarget, StageFigure};
use rumormill_scenario::state::model::{Link, NodeSnapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// Blank columns between two counts in the legend.
const GAP: usize = 2;

/// A legend entry for one network statistic, such as `12 nodes`.
pub(crate) struct Count {
    /// The value that a story's note has to mention for this legend entry to be shown.
    subject: MentionTarget,
    symbol: &'static str,
    symbol_style: Style,
    pub text: String,
}

impl Count {
    fn new(
        subject: MentionTarget,
        (symbol, symbol_style): (&'static str, Style),
        text: String,
    ) -> Self {
        Self { subject, symbol, symbol_style, text }
    }

    /// Returns the columns that the entry takes in the legend, including the gap after it.
    fn width(&self) -> usize {
        width(self.symbol) + 1 + width(&self.text) + GAP
    }
}

/// Returns the network statistics that the story's current note mentions, in the order of the
/// legend.
pub(crate) fn named(ctx: &RenderContext<'_>) -> Vec<Count> {
    if ctx.spotlight.mentions().is_empty() {
        return Vec::new();
    }

    let tally = NodeTally::of(&ctx.snapshot.nodes);
    let mut candidates = vec![
        running_nodes(ctx, tally.running),
        regions(ctx, tally.regions),
        nodes_in_condition(ctx, Condition::Down, tally.down),
        nodes_in_condition(ctx, Condition::Adversary, tally.adversaries),
        nodes_in_condition(ctx, Condition::Alone, tally.alone),
        punched_links(ctx),
    ];
    candidates.extend(peers_of_selected_node(ctx));
    candidates.extend(highest_latency(ctx));
    candidates.extend(typical_hops(ctx));

    candidates.retain(|count| ctx.spotlight.names(&count.subject));
    candidates
}

/// The node counts that a story's note can mention: the number of nodes in each state, and the
/// number of regions.
#[derive(Default)]
struct NodeTally {
    running: usize,
    down: usize,
    /// The number of running nodes that misbehave.
    adversaries: usize,
    /// The number of running, honest nodes that have no peers.
    alone: usize,
    regions: usize,
}

impl NodeTally {
    fn of(nodes: &[NodeSnapshot]) -> Self {
        let mut tally = Self::default();
        let mut groups = BTreeSet::new();
        for node in nodes {
            groups.extend(node.group.clone());
            if !node.is_running() {
                tally.down += 1;
                continue;
            }

            tally.running += 1;
            if node.adversary.is_some() {
                tally.adversaries += 1;
            } else if node.peers.is_empty() {
                tally.alone += 1;
            }
        }
        tally.regions = groups.len();
        tally
    }
}

fn running_nodes(ctx: &RenderContext<'_>, count: usize) -> Count {
    let text = node_count_text(count);
    Count::new(MentionTarget::Value(text.clone()), (ctx.glyphs.ok, ctx.theme.text), text)
}

fn regions(ctx: &RenderContext<'_>, count: usize) -> Count {
    let text = format::plural(count as u64, "region", "regions");
    let symbol = ctx.glyphs.set.choose("▭", "[]");
    Count::new(MentionTarget::Value(text.clone()), (symbol, ctx.theme.text), text)
}

fn nodes_in_condition(ctx: &RenderContext<'_>, condition: Condition, count: usize) -> Count {
    // A note says only `3 nodes`, while the legend also says what is special about them.
    let subject = MentionTarget::Value(node_count_text(count));
    let text = super::legend::describe(condition, count as u64);
    Count::new(subject, ctx.look(condition), text)
}

/// Counts the links that were opened by NAT hole punching.
fn punched_links(ctx: &RenderContext<'_>) -> Count {
    let count = links::existing(ctx).iter().filter(|(link, _)| link.is_punched).count();
    let text = format!("{} punched", format::plural(count as u64, "link", "links"));
    Count::new(
        MentionTarget::Figure(StageFigure::Number(Figure::Punched)),
        (ctx.glyphs.router, ctx.theme.text),
        text,
    )
}

fn peers_of_selected_node(ctx: &RenderContext<'_>) -> Option<Count> {
    let node = node_with_named_peers(ctx)?;
    let peers = peer_count_text(node);
    let text = format!("{peers} of {}", node.name);
    Some(Count::new(MentionTarget::Value(peers), Kind::Named.sample(ctx), text))
}

fn highest_latency(ctx: &RenderContext<'_>) -> Option<Count> {
    let range = LatencyRange::of(&ctx.snapshot.links)?;
    let latency = format::millis(range.max);
    let (kind, text) = if range.is_uniform() {
        (Kind::Normal, format!("{latency} on each link"))
    } else {
        (Kind::Selected, format!("{latency} on the slowest link"))
    };
    Some(Count::new(MentionTarget::Value(latency), kind.sample(ctx), text))
}

/// Returns the legend entry for the hops that a block needs to reach every node, as the median over
/// all blocks, if the story's note mentions that figure.
fn typical_hops(ctx: &RenderContext<'_>) -> Option<Count> {
    let mentions = ctx.spotlight.mentions();
    let hops = mentions.iter().find(|mention| mention.figure == Some(StageFigure::Hops))?;
    let text = format!("all within {}", hops.text);
    Some(Count::new(hops.subject.clone(), (ctx.glyphs.arrow, ctx.theme.text), text))
}

fn node_count_text(count: usize) -> String {
    format::plural(count as u64, "node", "nodes")
}

fn peer_count_text(node: &NodeSnapshot) -> String {
    let count = node.peers.iter().filter(|peer| peer.is_ready).count();
    format::plural(count as u64, "peer", "peers")
}

/// Returns the node that the story has selected (by default the first), if the current note
/// mentions how many peers it has.
pub(crate) fn node_with_named_peers<'a>(ctx: &RenderContext<'a>) -> Option<&'a NodeSnapshot> {
    let selected = ctx.poster?.subject.unwrap_or(0);
    let node = ctx.snapshot.node(selected)?;
    let is_mentioned = ctx.spotlight.names(&MentionTarget::Value(peer_count_text(node)));
    is_mentioned.then_some(node)
}

/// The lowest and the highest latency among the links of the network.
struct LatencyRange {
    min: Duration,
    max: Duration,
}

impl LatencyRange {
    /// Finds the range of the links' latencies, or returns `None` if no link has a known latency.
    fn of(links: &[Link]) -> Option<Self> {
        let latencies = links.iter().filter_map(Link::latency);
        Some(Self { min: latencies.clone().min()?, max: latencies.max()? })
    }

    fn is_uniform(&self) -> bool {
        self.min == self.max
    }
}

/// Returns the latency of the slowest links, if the story's current note mentions it and other
/// links are faster.
pub(super) fn named_latency(ctx: &RenderContext<'_>) -> Option<Duration> {
    let range = LatencyRange::of(&ctx.snapshot.links)?;
    if range.is_uniform() {
        return None;
    }

    let is_mentioned = ctx.spotlight.names(&MentionTarget::Value(format::millis(range.max)));
    is_mentioned.then_some(range.max)
}

/// Draws the counts from the left of `row`, skipping any that don't fit, and returns the unused
/// part of the row.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, row: Rect, counts: &[Count]) -> Rect {
    let mut rest = row;
    for count in counts {
        let columns = count.width();
        if rest.is_empty() || columns > rest.width.into() {
            continue;
        }

        let style = ctx.spot(&count.subject, ctx.theme.accent);
        let mut writer = ctx.line(rest);
        writer.skip(1).put(count.symbol, count.symbol_style);
        writer.skip(1).put(&count.text, style);
        rest = layout::left(rest, columns as u16).1;
    }
    rest
}
