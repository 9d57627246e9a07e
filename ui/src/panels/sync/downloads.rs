//! The map of a download: the state of each block, in the color of the peer that has sent it.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::style::glyphs::Glyphs;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockRange, DownloadState, NodeSnapshot, Senders};
use rumormill_scenario::values::format;

/// The minimum width at which the download map's legend has wider gaps between its entries.
const ROOMY_LEGEND: u16 = 70;

/// The download state of the blocks that one symbol on the map stands for.
#[derive(Clone, Copy)]
enum BlockState {
    Validated,
    Downloaded,
    Requested,
    Missing,
}

impl BlockState {
    const ALL: [Self; 4] = [Self::Validated, Self::Downloaded, Self::Requested, Self::Missing];

    fn label(self, glyphs: &Glyphs) -> (&'static str, &'static str) {
        let choose = |unicode, ascii| glyphs.set.choose(unicode, ascii);
        match self {
            Self::Validated => (choose("■", "#"), "validated"),
            Self::Downloaded => (choose("▣", "+"), "downloaded"),
            Self::Requested => (choose("□", "-"), "requested"),
            Self::Missing => (choose("·", "."), "missing"),
        }
    }
}

/// A map of the blocks in a node's current download, or in its last one.
pub(crate) struct Map<'a> {
    first: u64,
    last: u64,
    /// The height of the last validated block.
    tip: u64,
    ranges: &'a [BlockRange],
    senders: Option<&'a Senders>,
}

impl<'a> Map<'a> {
    /// Creates the map of a node's current or last download, or returns `None` if it has none to
    /// show.
    pub(crate) fn of(ctx: &RenderContext<'a>, node: &'a NodeSnapshot) -> Option<Self> {
        let sync = &node.sync;
        let details = ctx.ui.snapshot.sync_details.get(&node.index);
        if node.download().is_some() {
            let senders = details.map(|details| &*details.senders);
            let map = Self {
                first: sync.start.saturating_add(1),
                last: sync.target,
                tip: node.height,
                ranges: &sync.ranges,
                senders,
            };
            return (sync.target > node.height).then_some(map);
        }

        let finished = details?.last.as_ref()?;
        let (start, end) = finished.heights;
        (end > start).then(|| Self {
            first: start + 1,
            last: end,
            tip: end,
            ranges: &[],
            senders: Some(&finished.senders),
        })
    }

    /// Returns the combined state of the blocks from `first` to `last`. Blocks that are being
    /// downloaded take precedence, because there are few of them.
    fn state(&self, first: u64, last: u64) -> BlockState {
        // Skip the blocks up to the tip, because the ranges may be older than it and still list
        // them.
        let first = first.max(self.tip.saturating_add(1));
        if first > last {
            return BlockState::Validated;
        }

        let mut requested = 0_u64;
        let mut downloaded = 0_u64;
        let start = self.ranges.partition_point(|range| range.last < first);
        for range in self.ranges[start..].iter().take_while(|range| range.first <= last) {
            let sum = if range.state == DownloadState::Requested {
                &mut requested
            } else {
                &mut downloaded
            };
            *sum = sum
                .saturating_add(range.last.min(last).saturating_sub(range.first.max(first)))
                .saturating_add(1);
        }
        match (requested, downloaded) {
            (0, 0) => BlockState::Missing,
            _ if downloaded > requested => BlockState::Downloaded,
            _ => BlockState::Requested,
        }
    }

    fn symbol(&self, ctx: &RenderContext<'_>, first: u64, last: u64) -> (&'static str, Style) {
        let state = self.state(first, last);
        let sender = self.senders.and_then(|senders| senders.of(first).or(senders.of(last)));
        let style = match (state, sender) {
            (BlockState::Validated | BlockState::Downloaded, Some(name)) => ctx.name_style(name),
            (BlockState::Missing, _) => ctx.theme.label,
            _ => ctx.theme.text,
        };
        (state.label(ctx.glyphs).0, style)
    }

    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect, title: &str, note: &str) {
        let inside = layout::inset(ctx.frame(area, title, note));
        let (grid, legend) = layout::bottom(inside, u16::from(inside.height > 1));
        let labels = width(&format::exact(self.last));
        let columns = u64::from(grid.width).saturating_sub(labels as u64 + 1).max(1);
        let blocks = self.last.saturating_sub(self.first).saturating_add(1);
        let scale = round_up(blocks.div_ceil(columns * u64::from(grid.height.max(1))));

        let mut starts = (self.first..=self.last)
            .step_by(usize::try_from(scale).unwrap_or(usize::MAX))
            .peekable();
        for row in 0..usize::from(grid.height) {
            let Some(&height) = starts.peek() else { break };
            let symbol = |first: u64| {
                self.symbol(ctx, first, first.saturating_add(scale - 1).min(self.last))
            };
            let symbols: Vec<_> = starts.by_ref().take(columns as usize).map(symbol).collect();

            let label = ctx.theme.label;
            let mut writer = ctx.line(layout::row(grid, row));
            writer.right(labels, &format::exact(height), label).skip(1);
            for (symbol, style) in symbols {
                writer.put(symbol, style);
            }
        }
        self.draw_legend(ctx, legend, scale);
    }

    fn draw_legend(&self, ctx: &mut RenderContext<'_>, area: Rect, scale: u64) {
        let theme = ctx.theme;
        let states =
            if self.tip < self.last { &BlockState::ALL[..] } else { &[BlockState::Validated] };
        let gap = if area.width < ROOMY_LEGEND { 1 } else { 2 };
        let mut writer = ctx.line(area);
        for state in states {
            let (symbol, label) = state.label(writer.glyphs);
            if writer.room() >= label.len() + 2 {
                writer.put(symbol, theme.text).skip(1).put(label, theme.label).skip(gap);
            }
        }

        let each = format!("{} each", format::plural(scale, "block", "blocks"));
        if writer.room() >= each.len() {
            writer.end_at(each.len()).put(&each, theme.label);
        }
    }
}

/// Rounds a scale up to one significant digit, so that the map doesn't shift whenever the chain
/// grows.
fn round_up(scale: u64) -> u64 {
    let unit = 10_u64.pow(scale.max(1).ilog10());
    scale.max(1).div_ceil(unit).saturating_mul(unit)
}
