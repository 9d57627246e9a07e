//! Chooses the links that the topology shows, and draws them as lines.

use super::routes::{Route, Router};
use super::{Metric, SPARSE_LINKS};
use crate::state::RenderContext;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Link, LinkEnd, PeerTrouble, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;
use strum::VariantArray;

/// Share of the busiest link's rate from which a link is drawn as busy, in percent.
const BUSY_SHARE: u64 = 75;
/// Minimum rate of a busy link, in bytes per second.
const BUSY_RATE: u64 = 10_000;
/// A slow link has at least this latency, and more than twice that of the usual link.
const SLOW: Duration = Duration::from_millis(25);
/// With more links, their labels would overlap.
pub(super) const MAX_LABELS: usize = 24;
/// With more, the links of a dense network are faint, so that the nodes and the blocks on their way stand out.
const MANY_LINKS: usize = 60;
/// With more, and with more than [`SPARSE_LINKS`] for each node, they would merge into a blob.
const LEGIBLE_LINKS: usize = 24;
/// Straight pieces of an arc.
const PIECES: u8 = 12;

/// Later kinds are drawn over earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(super) enum Kind {
    /// One of many.
    Faint,
    Slow,
    Normal,
    /// Hole punching made it.
    Punched,
    /// It leads to an adversary.
    Hostile,
    Busy,
    /// Both.
    Flooded,
    /// One end finds the other silent, is flooded by it, or has penalized it.
    Troubled,
    Cut,
    Selected,
}

impl Kind {
    pub(super) fn style(self, ctx: &RenderContext<'_>) -> Style {
        match self {
            Self::Faint => ctx.theme.border,
            // During a fork, the few colors of a terminal are for the branches.
            Self::Slow | Self::Normal if ctx.ui.summary.has_fork && !ctx.theme.has_palette => ctx.theme.border,
            Self::Slow | Self::Normal => ctx.theme.link,
            Self::Punched => ctx.theme.accent,
            Self::Busy => ctx.theme.hot,
            Self::Hostile | Self::Flooded | Self::Cut => ctx.theme.bad,
            Self::Troubled => ctx.theme.warn,
            Self::Selected => ctx.theme.title,
        }
    }
}

pub(super) struct DrawnLink {
    /// Positions of two nodes or external peers.
    pub ends: (usize, usize),
    pub kind: Kind,
    pub label: Option<String>,
}

/// Whether the network is so dense that only the links of the selected node and those in trouble are drawn. A stage is about the
/// whole network, and groups have one link that stands for many.
pub(super) fn is_focused(ctx: &RenderContext<'_>) -> bool {
    let Snapshot { links, nodes, layout, .. } = ctx.snapshot;
    links.len() > LEGIBLE_LINKS.max(SPARSE_LINKS * nodes.len()) && ctx.ui.stage().is_none() && !layout.is_grouped
}

/// The pairs of nodes of which one has trouble with the other, the lower index first.
fn troubled_pairs(snapshot: &Snapshot) -> BTreeSet<(u32, LinkEnd)> {
    let mut pairs = BTreeSet::new();
    for node in &snapshot.nodes {
        for peer in &node.peers {
            // A peer that is behind has a working link.
            if let Some(other) = peer.node
                && matches!(
                    snapshot.peer_trouble(node, peer),
                    Some(PeerTrouble::Silent(_) | PeerTrouble::Penalized | PeerTrouble::Flooding(_))
                )
            {
                pairs.insert((node.index.min(other), LinkEnd::Node(node.index.max(other))));
            }
        }
    }
    pairs
}

/// The links to draw. While the sides of a partition are apart, a line between them stands for the cut links.
pub(super) fn choose(ctx: &RenderContext<'_>, metric: Metric, are_sides_apart: bool) -> Vec<DrawnLink> {
    let (snapshot, selected) = (ctx.snapshot, ctx.ui.node);
    let is_focused = is_focused(ctx);
    let troubled = troubled_pairs(snapshot);
    let is_of_selected = |link: &Link| link.from == selected || link.to == LinkEnd::Node(selected);
    let has_many = snapshot.links.len() > MANY_LINKS;
    let is_dense = has_many && !is_focused && snapshot.links.len() > SPARSE_LINKS * snapshot.nodes.len();
    let is_mesh = is_dense && snapshot.links.len() >= snapshot.nodes.len() * (snapshot.nodes.len() - 1) / 2;
    // A stage has less room for the network, and is seen from further away.
    let is_on_stage = ctx.ui.stage().is_some();
    let are_bundled = snapshot.layout.is_grouped && (has_many || is_on_stage && snapshot.links.len() > LEGIBLE_LINKS);
    let subject = ctx.ui.stage().and_then(|stage| stage.subject);
    let is_of_subject = |link: &Link| subject.map(|node| link.from == node || link.to == LinkEnd::Node(node));
    let max_rate = snapshot.links.iter().map(|link| link.rate).max().unwrap_or(0);
    let mut latencies: Vec<Duration> = snapshot.links.iter().filter_map(latency).collect();
    latencies.sort_unstable();
    let slow = latencies.get(latencies.len() / 2).map_or(SLOW, |usual| usual.saturating_mul(2).max(SLOW));
    let in_transit = ctx.ui.spread.in_transit();
    let group = |end: usize| snapshot.nodes.get(end).and_then(|node| node.group.as_deref());
    let mut joined_groups = BTreeSet::new();
    let mut is_drawn = |link: &Link, ends: (usize, usize)| {
        let is_between = |from: u32, to: u32| (link.from, link.to) == (from.min(to), LinkEnd::Node(from.max(to)));
        // All members of a class report to the dashboard, n0. That would hide how they are linked.
        let is_report = snapshot.ranking.is_some() && link.from == 0;
        let [first, second] = [ends.0, ends.1].map(group);
        // Its peer notices a moment later that a node has stopped, but a slide may show that very moment.
        if is_on_stage && [ends.0, ends.1].iter().any(|end| snapshot.nodes.get(*end).is_some_and(|node| !node.is_running())) {
            return false;
        }
        if is_focused && !is_report {
            return is_of_selected(link) || link.cut || troubled.contains(&(link.from, link.to));
        }
        // Of many links between two groups, one stands for all.
        let is_bundled = are_bundled && first != second;
        let is_usual = if is_bundled { joined_groups.insert((first.min(second), first.max(second))) } else { !is_report };
        is_usual
            || is_of_subject(link) == Some(true)
            || is_report && link.to == LinkEnd::Node(selected)
            || ctx.ui.link_to.is_some_and(|to| is_between(selected, to))
            || in_transit.iter().any(|(from, to, _)| is_between(*from, *to))
    };
    let drawn = |link: &Link| {
        let ends = ends(ctx, link).filter(|ends| !(link.cut && are_sides_apart) && is_drawn(link, *ends))?;
        let is_hostile = |end: usize| snapshot.nodes.get(end).is_some_and(|node| node.adversary.is_some());
        let kind = match ctx.ui.link_to {
            Some(to) if (link.from, link.to) == (selected.min(to), LinkEnd::Node(selected.max(to))) => Kind::Selected,
            _ if link.cut => Kind::Cut,
            // The links of one node would stand out as a star.
            _ if is_mesh && !snapshot.layout.is_grouped => Kind::Faint,
            _ if is_dense && is_of_subject(link) == Some(false) && group(ends.0) == group(ends.1) => Kind::Faint,
            _ if link.rate >= BUSY_RATE && link.rate.saturating_mul(100) >= max_rate.saturating_mul(BUSY_SHARE) => {
                if is_hostile(ends.0) || is_hostile(ends.1) { Kind::Flooded } else { Kind::Busy }
            }
            _ if is_hostile(ends.0) != is_hostile(ends.1) => Kind::Hostile,
            _ if troubled.contains(&(link.from, link.to)) => Kind::Troubled,
            _ if link.is_punched => Kind::Punched,
            _ if is_dense && !snapshot.layout.is_grouped => Kind::Faint,
            _ if latency(link).is_some_and(|latency| latency > slow) => Kind::Slow,
            _ => Kind::Normal,
        };
        let has_labels = snapshot.links.len() <= MAX_LABELS || is_focused && is_of_selected(link);
        let label = match metric {
            Metric::Bandwidth if has_labels && !link.cut => Some(format::rate(link.rate)),
            Metric::Rtt if has_labels && !link.cut => link.rtt.map(format::millis),
            _ => None,
        };
        Some(DrawnLink { ends, kind, label })
    };
    snapshot.links.iter().filter_map(drawn).collect()
}

/// As configured, because that keeps still, or else as measured.
fn latency(link: &Link) -> Option<Duration> {
    link.configured.map(|(there, back)| there.latency.max(back.latency)).or(link.rtt.map(|rtt| rtt / 2))
}

/// Positions of the ends of a link among all points.
fn ends(ctx: &RenderContext<'_>, link: &Link) -> Option<(usize, usize)> {
    let to = match link.to {
        LinkEnd::Node(index) => ctx.snapshot.position(index)?,
        LinkEnd::ExternalPeer(position) => ctx.snapshot.nodes.len() + position as usize,
    };
    Some((ctx.snapshot.position(link.from)?, to))
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, links: &[DrawnLink], router: &Router<'_>) {
    let mut dots = Dots::new(area);
    for link in links {
        draw_route(&mut dots, area, &router.route(link.ends.0, link.ends.1), link.kind);
    }
    let styles: Vec<Style> = Kind::VARIANTS.iter().map(|kind| kind.style(ctx)).collect();
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| styles[usize::from(rank)]);
}

fn draw_route(dots: &mut Dots, area: Rect, route: &Route, kind: Kind) {
    let pieces = if route.is_straight() { 1 } else { PIECES };
    let dot = |piece: u8| {
        let (x, y) = route.point(f64::from(piece) / f64::from(pieces));
        (((x - f64::from(area.x)) * 2.0).round() as i32, ((y - f64::from(area.y)) * 4.0).round() as i32 + 1)
    };
    for piece in 0..pieces {
        draw_line(dots, dot(piece), dot(piece + 1), kind);
    }
}

fn draw_line(dots: &mut Dots, from: (i32, i32), to: (i32, i32), kind: Kind) {
    let is_flat = (to.0 - from.0).abs() > (to.1 - from.1).abs();
    // A troubled link has short dashes and a cut one long ones. A slow or faint one has every third dot, and a punched one every other.
    let keep = |x: i32, y: i32| match (kind, is_flat) {
        (Kind::Troubled, true) => x % 4 < 2,
        (Kind::Troubled, false) => y % 4 < 2,
        (Kind::Cut, true) => x / 2 % 2 == 0,
        (Kind::Cut, false) => y / 4 % 2 == 0,
        (Kind::Slow | Kind::Faint, true) => x % 3 == 0,
        (Kind::Slow | Kind::Faint, false) => y % 3 == 0,
        (Kind::Punched, true) => x % 2 == 0,
        (Kind::Punched, false) => y % 2 == 0,
        _ => true,
    };
    dots.line(from, to, kind as u8, keep);
    if matches!(kind, Kind::Busy | Kind::Flooded | Kind::Selected) {
        // Twice as thick, so that it differs without colors.
        let beside = |(x, y): (i32, i32)| if is_flat { (x, y + 1) } else { (x + 1, y) };
        dots.line(beside(from), beside(to), kind as u8, keep);
    }
}
