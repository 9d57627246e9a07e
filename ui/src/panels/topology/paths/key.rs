//! The legend below the picture of paths: which nodes are in trouble, and what the rings and colors
//! mean.

use super::rings::Rings;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::protocol::values::Colors;
use crate::panels::topology::{counts, legend};
use crate::state::RenderContext;
use crate::style::palette::{NODE_COLORS, STEPS};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::RelayKind;
use rumormill_scenario::values::format;

/// The minimum panel height at which the legend of the paths gets two rows instead of one.
const ROOM_FOR_TWO: u16 = 8;
const ROOM_FOR_ONE: u16 = 4;

/// The name of a group, and the style of its nodes.
type Group<'a> = (&'a str, Style);

/// Returns the network's groups with their colors for the legend, or an empty list if there are
/// more groups than colors. The list is also empty on a stage (the presentation screen), which has
/// no room for their names.
pub(super) fn groups<'a>(ctx: &RenderContext<'a>) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for node in ctx.snapshot.nodes.iter().filter(|node| node.adversary.is_none()) {
        let Some(name) = node.group.as_deref() else { continue };
        if groups.iter().all(|(known, _)| *known != name) {
            groups.push((name, ctx.name_style(&node.name)));
        }
        if groups.len() > NODE_COLORS {
            return Vec::new();
        }
    }
    if groups.len() < 2 || ctx.poster.is_some() { Vec::new() } else { groups }
}

pub(super) fn rows(ctx: &RenderContext<'_>, inside: Rect, groups: &[Group<'_>]) -> u16 {
    if inside.height < ROOM_FOR_TWO || ctx.poster.is_some() {
        return u16::from(inside.height >= ROOM_FOR_ONE);
    }
    let names: usize = groups.iter().map(|(name, _)| 1 + width(name)).sum();
    2 + u16::from(names > inside.width.into())
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    rings: Option<&Rings>,
    colors: Option<&Colors<'_>>,
    groups: &[Group<'_>],
) {
    let first = layout::row(area, 0);
    let rest = if ctx.poster.is_some() {
        let named = counts::named(ctx);
        counts::draw(ctx, first, &named)
    } else {
        let mut entries = legend::states(ctx);
        entries.extend(unreached(ctx));
        legend::draw_entries(ctx, first, &entries);
        layout::top(area, u16::from(area.height > 1 || !entries.is_empty())).1
    };
    let row = layout::row(rest, 0);

    match (colors, rings) {
        (Some(colors), _) => colors.draw_legend(ctx, row),
        _ if !groups.is_empty() => draw_groups(ctx, rest, groups),
        (None, Some(rings)) => draw_hops(ctx, row, rings),
        // The counts of the story's note have taken the place of this entry.
        (None, None) if ctx.poster.is_some() && rest != first => {}
        (None, None) => {
            legend::draw_entries(ctx, row, &[(ctx.glyphs.ok, ctx.theme.ok, "a node".to_owned())])
        }
    }
}

fn draw_groups(ctx: &mut RenderContext<'_>, area: Rect, groups: &[Group<'_>]) {
    let mut groups = groups.iter().peekable();
    for row in area.rows() {
        let mut writer = ctx.line(row);
        while let Some((name, style)) = groups.next_if(|(name, _)| width(name) < writer.room()) {
            writer.skip(1).put(name, *style);
        }
    }
}

/// Returns the legend entry that counts the nodes drawn hollow, as in
/// `◌ 500 not traced, 3 not reached`.
fn unreached(ctx: &RenderContext<'_>) -> Option<legend::Entry> {
    let spread = &ctx.ui.spread;
    spread.latest()?;
    let hollow = ctx
        .snapshot
        .nodes
        .iter()
        .filter(|node| node.is_running() && spread.hops(node.index).is_none())
        .count();
    let untraced = spread.untraced().min(hollow);

    let mut parts = Vec::new();
    for (count, words) in [(untraced, "not traced"), (hollow - untraced, "not reached")] {
        if count > 0 {
            parts.push(format!("{} {words}", format::exact(count as u64)));
        }
    }
    (hollow > 0).then(|| (ctx.glyphs.starting, ctx.theme.label, parts.join(", ")))
}

/// Draws the legend for the rings, `■ miner  a ring is a hop: 1 2 3`, as far as it fits.
fn draw_hops(ctx: &mut RenderContext<'_>, row: Rect, rings: &Rings) {
    const RING: &str = "  a ring is a hop";
    const HOPS: &str = "  hops:";

    let theme = ctx.theme;
    let symbol = ctx.glyphs.message;
    let is_poster = ctx.poster.is_some();
    let is_block = ctx.ui.spread.latest().is_some_and(|relay| relay.kind == RelayKind::Block);
    let origin = if is_block { "miner" } else { "origin" };
    let steps = steps(ctx, rings.depth);
    let numbers: usize = steps.iter().map(|(text, _)| 1 + text.len()).sum();

    let mut writer = ctx.line(row);
    if writer.room() < width(symbol) + origin.len() + 2 {
        return;
    }
    writer.skip(1).put(symbol, theme.title).skip(1).put(origin, theme.label);

    let room = writer.room();
    if RING.len() + numbers < room {
        writer.put(RING, theme.label).put(":", theme.label);
    } else if is_poster && RING.len() <= room {
        // A poster keeps the explanation and drops the numbers, which matter less to an audience.
        writer.put(RING, theme.label);
        return;
    } else if HOPS.len() + numbers <= room {
        writer.put(HOPS, theme.label);
    } else {
        return;
    }
    for (text, style) in &steps {
        writer.skip(1).put(text, *style);
    }
}

/// Returns the range of hop counts that each color stands for, as a text with its style, the fewest
/// hops first.
fn steps(ctx: &RenderContext<'_>, depth: usize) -> Vec<(String, Style)> {
    let colors = depth.min(STEPS);
    let mut steps = Vec::new();
    for color in 0..colors {
        let first = (color * depth).div_ceil(colors) + 1;
        let last = ((color + 1) * depth).div_ceil(colors);
        let text = if first == last { first.to_string() } else { format!("{first}-{last}") };
        steps.push((text, ctx.theme.step(first - 1, depth)));
    }
    steps
}
