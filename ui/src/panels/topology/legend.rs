//! Explains the symbols of nodes and the lines of links.

use super::links::{DrawnLink, Kind};
use crate::app::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::NodeState;
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// Explains the symbols of nodes, with the number of nodes for each.
pub(crate) fn draw_states(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let mut states: Vec<(Condition<'_>, NodeState, u64)> = Vec::new();
    for node in &snapshot.nodes {
        let condition = match ctx.condition(node) {
            Condition::Adversary(_) => Condition::Adversary("adversary"),
            condition => condition,
        };
        match states.iter_mut().find(|(known, ..)| *known == condition) {
            Some((.., count)) => *count += 1,
            None => states.push((condition, node.state, 1)),
        }
    }
    // `ok` and branches first, then the most severe, so that the least severe are cut off.
    let is_good = |condition| matches!(condition, Condition::State(NodeState::Ok) | Condition::Branch(_));
    states.sort_by_key(|(condition, state, _)| (!is_good(*condition), Reverse(*state), ctx.describe(*condition).1));
    let described = states.into_iter().map(|(condition, _, count)| {
        let (symbol, word, style) = ctx.describe(condition);
        let count_text = format::exact(count);
        let text = match condition {
            Condition::Branch(branch) => format!(" {count_text} on {}", theme.branch(branch).0),
            Condition::Adversary(_) if count > 1 => format!(" {count_text} adversaries"),
            _ => format!(" {count_text} {word}"),
        };
        (symbol, style, text)
    });
    let described: Vec<_> = described.collect();
    let gap = if area.width < 56 { 1 } else { 2 };
    let mut writer = ctx.line(area);
    writer.skip(1);
    for (symbol, style, text) in described {
        writer.put(symbol, style).put(&text, theme.text).skip(gap);
    }
    if let count @ 1.. = snapshot.nodes.iter().filter(|node| node.is_running() && node.reachability.is_behind_router()).count() {
        writer.put(writer.glyphs.router, theme.ok).put(&format!(" {count} behind routers"), theme.text).skip(gap);
    }
    if !snapshot.external_peers.is_empty() {
        let text = format!(" {} external", snapshot.external_peers.len());
        writer.put(writer.glyphs.external_peer, theme.accent).put(&text, theme.text);
    }
}

/// Explains the kinds of lines that are drawn. `link` is what a usual one is called.
pub(super) fn draw_links(ctx: &mut RenderContext<'_>, area: Rect, links: &[DrawnLink], link: &str) {
    let [normal, slow, cut, busy] = ctx.glyphs.set.choose(["──", "··", "╌╌", "━━"], ["---", "- -", "- -", "==="]);
    let kinds = [
        (Kind::Normal, normal, link),
        (Kind::Punched, ctx.glyphs.set.choose("┄┄", "- -"), "punched"),
        (Kind::Slow, slow, "slow"),
        (Kind::Hostile, normal, "to an adversary"),
        (Kind::Busy, busy, "busy"),
        (Kind::Cut, cut, "cut"),
    ];
    let drawn = kinds.into_iter().filter(|(kind, ..)| *kind == Kind::Normal || links.iter().any(|link| link.kind == *kind));
    let block = (ctx.glyphs.message, ctx.theme.title, "block");
    let entries: Vec<_> = drawn.map(|(kind, symbol, text)| (symbol, kind.style(ctx), text)).chain([block]).collect();
    let label = ctx.theme.label;
    let mut writer = ctx.line(area);
    for (symbol, style, text) in entries {
        if writer.room() > text.len() + 4 {
            writer.skip(1).put(symbol, style).skip(1).put(text, label).skip(1);
        }
    }
}
