//! The numbers of a note that are about the network. They stand out at the start of its legend.
//!
//! Each is counted in the snapshot that the picture shows, so a number that differs from the note's
//! is never marked.

use super::links::{self, Kind};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::preset::{StageFigure, Subject};
use rumormill_scenario::state::model::{Link, Node};
use rumormill_scenario::values::format;
use std::time::Duration;

/// No note names a longer path.
const MAX_HOPS: u64 = 64;
/// Columns between two counts.
const GAP: usize = 2;

pub(crate) struct Count {
    subject: Subject,
    symbol: (&'static str, Style),
    pub text: String,
}

/// Those that the note names.
pub(crate) fn named(ctx: &RenderContext<'_>) -> Vec<Count> {
    if ctx.spotlight.subjects().next().is_none() {
        return Vec::new();
    }

    let mut counts = of_nodes(ctx);
    counts.extend(of_links(ctx));
    counts.extend(typical_hops(ctx));
    counts.retain(|count| ctx.spotlight.names(&count.subject));
    counts
}

fn nodes(count: usize) -> String {
    format::plural(count as u64, "node", "nodes")
}

fn of_nodes(ctx: &RenderContext<'_>) -> Vec<Count> {
    let mut running = 0;
    let mut adversaries = 0;
    let mut alone = 0;
    let mut groups = SmallSet::new();
    for node in &ctx.snapshot.nodes {
        groups.extend(node.group.clone());
        if node.is_running() {
            running += 1;
            adversaries += usize::from(node.adversary.is_some());
            alone += usize::from(node.adversary.is_none() && node.peers.is_empty());
        }
    }

    let regions = format::plural(groups.len() as u64, "region", "regions");
    let mut counts = vec![
        Count {
            subject: Subject::Value(nodes(running)),
            symbol: (ctx.glyphs.ok, ctx.theme.text),
            text: nodes(running),
        },
        Count {
            subject: Subject::Value(regions.clone()),
            symbol: (ctx.glyphs.set.choose("▭", "[]"), ctx.theme.text),
            text: regions,
        },
    ];

    let down = ctx.snapshot.nodes.len() - running;
    for (condition, count) in
        [(Condition::Down, down), (Condition::Adversary, adversaries), (Condition::Alone, alone)]
    {
        let text = super::legend::describe(condition, count as u64);
        counts.push(Count {
            subject: Subject::Value(nodes(count)),
            symbol: ctx.look(condition),
            text,
        });
    }
    counts
}

fn of_links(ctx: &RenderContext<'_>) -> Vec<Count> {
    let punched = links::existing(ctx).iter().filter(|(link, _)| link.is_punched).count();
    let text = format!("{} punched", format::plural(punched as u64, "link", "links"));
    let mut counts = vec![Count {
        subject: Subject::Figure(StageFigure::Punched),
        symbol: (ctx.glyphs.router, ctx.theme.text),
        text,
    }];

    if let Some(node) = node_with_named_peers(ctx) {
        let text = format!("{} of {}", peers(node), node.name);
        counts.push(Count {
            subject: Subject::Value(peers(node)),
            symbol: Kind::Named.sample(ctx),
            text,
        });
    }

    if let Some((least, most)) = latencies(ctx) {
        let (kind, place) =
            if least == most { (Kind::Normal, "each") } else { (Kind::Selected, "the slowest") };
        let time = format::millis(most);
        counts.push(Count {
            text: format!("{time} on {place} link"),
            subject: Subject::Value(time),
            symbol: kind.sample(ctx),
        });
    }
    counts
}

/// The median of all blocks. Only the story knows it, so it is taken from the note.
fn typical_hops(ctx: &RenderContext<'_>) -> Option<Count> {
    for count in 1..=MAX_HOPS {
        let hops = format::plural(count, "hop", "hops");
        let subject = Subject::Value(hops.clone());
        if ctx.spotlight.names(&subject) {
            return Some(Count {
                subject,
                symbol: (ctx.glyphs.arrow, ctx.theme.text),
                text: format!("all within {hops}"),
            });
        }
    }
    None
}

fn peers(node: &Node) -> String {
    format::plural(node.peers.iter().filter(|peer| peer.is_ready).count() as u64, "peer", "peers")
}

/// The node that the story has selected, if the note says how many peers it has.
pub(crate) fn node_with_named_peers<'a>(ctx: &RenderContext<'a>) -> Option<&'a Node> {
    let node = ctx.snapshot.node(ctx.poster?.subject.unwrap_or(0))?;
    ctx.spotlight.names(&Subject::Value(peers(node))).then_some(node)
}

/// The least and the greatest latency of any link.
fn latencies(ctx: &RenderContext<'_>) -> Option<(Duration, Duration)> {
    let all = ctx.snapshot.links.iter().filter_map(Link::latency);
    all.clone().min().zip(all.max())
}

/// The latency of the slowest links, if the note names it and other links are faster.
pub(super) fn named_latency(ctx: &RenderContext<'_>) -> Option<Duration> {
    let (least, most) = latencies(ctx)?;
    (least < most && ctx.spotlight.names(&Subject::Value(format::millis(most)))).then_some(most)
}

/// Returns what they leave of the row.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, row: Rect, counts: &[Count]) -> Rect {
    let mut rest = row;
    for Count { subject, symbol, text } in counts {
        let columns = width(symbol.0) + 1 + width(text) + GAP;
        if rest.is_empty() || columns > rest.width.into() {
            continue;
        }

        let style = ctx.spot(subject, ctx.theme.accent);
        ctx.line(rest).skip(1).put(symbol.0, symbol.1).skip(1).put(text, style);
        rest = layout::left(rest, columns as u16).1;
    }
    rest
}
