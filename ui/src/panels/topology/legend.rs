//! Explains the symbols of nodes and the lines of links.

use super::counts;
use super::links::{self, Kind, Lines};
use crate::canvas::line_writer::width;
use crate::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::values::format;

const UNUSUAL_LINES: [(Kind, &str); 8] = [
    (Kind::Cut, "cut"),
    (Kind::Impaired, "slowed"),
    (Kind::Troubled, "in trouble"),
    (Kind::Hostile, "to an attacker"),
    (Kind::Punched, "punched"),
    (Kind::Slow, "slow"),
    (Kind::Busy, "busy"),
    (Kind::Flooded, "busy, with an attacker"),
];

/// A legend entry: a symbol, its style, and what it means.
pub(super) type Entry = (&'static str, Style, String);

/// Returns the legend entries for the symbols of nodes that are not in sync, with the number of
/// nodes for each.
pub(super) fn states(ctx: &RenderContext<'_>) -> Vec<Entry> {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let mut states = ctx.ui.snapshot.assessment.counts();
    states.retain(|(condition, _)| *condition != Condition::InSync);
    // List the branches first, and then the worst conditions, so that a narrow legend loses the
    // mildest.
    states.sort_by_key(|(condition, _)| !matches!(condition, Condition::Branch(_)));
    let described = states.into_iter().map(|(condition, count)| {
        let (symbol, style) = ctx.look(condition);
        match condition {
            Condition::Branch(branch) => {
                (theme.branch(branch).0, style, format::plural(count, "node", "nodes"))
            }
            _ => (symbol, style, describe(condition, count)),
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

/// Describes a number of nodes in a condition, as in `3 down`.
pub(super) fn describe(condition: Condition, count: u64) -> String {
    match condition {
        Condition::Adversary => format::plural(count, "attacker", "attackers"),
        _ => condition.counted(count),
    }
}

pub(super) fn draw_entries(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    entries: &[(&str, Style, String)],
) {
    let label = ctx.theme.label;
    let mut writer = ctx.line(area);
    for (symbol, style, text) in entries {
        if writer.room() >= width(symbol) + text.len() + 2 {
            writer.skip(1).put(symbol, *style).skip(1).put(text, label).skip(1);
        }
    }
}

/// Draws the network's legend: the symbols of nodes, the unusual lines that are drawn, and what
/// moves along them.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, lines: Lines, drawn: &[Kind]) {
    // The meaning of the lines comes first, because later entries are left out for lack of room.
    let mut entries = Vec::new();
    entries.extend(meaning_of_lines(ctx, lines, drawn.len()));
    entries.extend(states(ctx));
    for (kind, text) in UNUSUAL_LINES {
        if drawn.iter().any(|drawn| drawn.unselected() == kind) {
            entries.push(of_line(ctx, kind, text.to_owned()));
        }
    }
    if ctx.ui.spread.is_running() {
        let (symbol, style) = links::traveler(ctx);
        entries.push((symbol, style, ctx.ui.spread.subject().to_owned()));
        if !ctx.ui.summary.has_fork {
            entries.push((ctx.glyphs.starting, ctx.theme.label, "does not have it yet".to_owned()));
        }
    }

    // The counts that the story's note mentions replace the entries that say the same.
    let named = counts::named(ctx);
    entries.retain(|(.., text)| !named.iter().any(|count| count.text.ends_with(text)));
    let rest = counts::draw(ctx, area, &named);
    draw_entries(ctx, rest, &entries);
}

/// Returns the legend entry that explains the `count` lines in a picture of the network, or `None`
/// if each line is simply one link.
fn meaning_of_lines(ctx: &RenderContext<'_>, lines: Lines, count: usize) -> Option<Entry> {
    let set = ctx.glyphs.set;
    let style = Kind::Normal.style(ctx);
    Some(match lines {
        Lines::All => return None,
        Lines::Counted => (set.choose("─2─", "-2-"), style, "2 links".to_owned()),
        Lines::Directed => (set.choose("◀─", "<-"), style, "who dialed whom".to_owned()),
        Lines::Faint => of_line(ctx, Kind::Faint, format::plural(count as u64, "link", "links")),
        Lines::Of(node) => {
            let text = format!("links of {}", ctx.snapshot.node_name(node));
            of_line(ctx, Kind::Normal, text)
        }
    })
}

fn of_line(ctx: &RenderContext<'_>, kind: Kind, text: String) -> Entry {
    let (symbol, style) = kind.sample(ctx);
    (symbol, style, text)
}
