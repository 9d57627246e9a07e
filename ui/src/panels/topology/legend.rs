//! Explains the symbols of nodes and the lines of links.

use super::links::{DrawnLink, Kind, is_focused};
use crate::canvas::line_writer::width;
use crate::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::values::format;

/// A symbol, its style, and what it means.
type Entry = (&'static str, Style, String);

/// Explains the symbols of nodes that are not in sync, with the number of nodes for each.
fn states(ctx: &RenderContext<'_>) -> Vec<Entry> {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let mut states = ctx.ui.summary.assessment.counts();
    states.retain(|(condition, _)| *condition != Condition::InSync);
    // Branches first, then the worst, so that the mildest are cut off.
    states.shared_sort_by_key(|(condition, _)| !matches!(condition, Condition::Branch(_)));
    let described = states.into_iter().map(|(condition, count)| {
        let (symbol, style) = ctx.look(condition);
        match condition {
            Condition::Branch(branch) => (theme.branch(branch).0, style, format::plural(count, "node", "nodes")),
            Condition::Adversary => (symbol, style, format::plural(count, "adversary", "adversaries")),
            _ => (symbol, style, condition.counted(count)),
        }
    });
    let mut entries: Vec<Entry> = described.collect();
    if snapshot.nodes.iter().any(|node| node.is_running() && node.reachability.is_behind_router()) {
        entries.push((ctx.glyphs.router, theme.text, "behind a router".to_owned()));
    }
    if !snapshot.external_peers.is_empty() {
        entries.push((ctx.glyphs.external_peer, theme.label, "not observed".to_owned()));
    }
    entries
}

fn draw_entries(ctx: &mut RenderContext<'_>, area: Rect, entries: Vec<Entry>) {
    let label = ctx.theme.label;
    let mut writer = ctx.line(area);
    for (symbol, style, text) in entries {
        if writer.room() >= width(symbol) + text.len() + 2 {
            writer.skip(1).put(symbol, style).skip(1).put(&text, label).skip(1);
        }
    }
}

/// Explains the symbols of nodes. Returns whether there is any that needs it.
pub(crate) fn draw_states(ctx: &mut RenderContext<'_>, area: Rect) -> bool {
    let states = states(ctx);
    let has_any = !states.is_empty();
    draw_entries(ctx, area, states);
    has_any
}

/// Also explains the unusual lines that are drawn, and what moves along them.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, links: &[DrawnLink]) {
    let [normal, slow, cut, busy] = ctx.glyphs.set.choose(["──", "··", "╌╌", "━━"], ["---", "- -", "- -", "==="]);
    let kinds = [
        (Kind::Cut, cut, "cut"),
        (Kind::Troubled, cut, "in trouble"),
        (Kind::Hostile, normal, "to an adversary"),
        (Kind::Punched, ctx.glyphs.set.choose("┄┄", "- -"), "punched"),
        (Kind::Slow, slow, "slow"),
        (Kind::Busy, busy, "busy"),
        (Kind::Flooded, busy, "busy, with an adversary"),
    ];
    let drawn = kinds.into_iter().filter(|(kind, ..)| links.iter().any(|link| link.kind == *kind));
    // It comes first, because without it the drawing would claim that the other links don't exist.
    let mut entries = Vec::new();
    if is_focused(ctx) {
        let name = ctx.snapshot.node_name(ctx.ui.node);
        let all = format::exact(ctx.snapshot.links.len() as u64);
        entries.push((normal, Kind::Normal.style(ctx), format!("links of {name} ({all} in all)")));
    }
    entries.extend(states(ctx));
    entries.extend(drawn.map(|(kind, symbol, text)| (symbol, kind.style(ctx), text.to_owned())));
    let nodes = ctx.snapshot.nodes.len();
    if links.len() == nodes * (nodes - 1) / 2 && links.iter().any(|link| link.kind == Kind::Faint) {
        entries.push((slow, Kind::Faint.style(ctx), "each is linked to all".to_owned()));
    }
    if ctx.ui.spread.is_running() {
        entries.push((ctx.glyphs.message, ctx.theme.title, "block".to_owned()));
        entries.extend(
            (!ctx.ui.summary.has_fork).then(|| (ctx.glyphs.starting, ctx.theme.label, "does not have it yet".to_owned())),
        );
    }
    draw_entries(ctx, area, entries);
}
