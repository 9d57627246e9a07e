//! Chooses the links that a graph shows and how they look, and draws them as lines.

use super::routes::Route;
use super::{Metric, counts};
use crate::state::RenderContext;
use crate::state::impairments::Impairments;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis::slow_latency;
use rumormill_scenario::state::model::{Link, LinkEnd, PeerTrouble, Snapshot, Viewpoint};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;
use strum::VariantArray;

/// Share of the busiest link's rate from which a link is drawn as busy, in percent.
const BUSY_SHARE: u64 = 75;
/// Minimum rate of a busy link, in bytes per second.
const BUSY_RATE: u64 = 10_000;
/// The maximum number of links that get labels. With more, the labels would overlap.
pub(super) const MAX_LABELS: usize = 24;
/// The number of straight segments that approximate an arc.
const PIECES: u8 = 12;
/// The base distance between the dots of a faint line, in Braille dots.
const FAINT_SPACING: usize = 3;
/// The number of link lines that it takes to widen the gaps in faint lines by one dot, so that many
/// lines don't fill the picture.
const LINES_PER_SPACING: usize = 120;

/// The choice of which links a picture of the network draws, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lines {
    All,
    /// All links are drawn, but the ordinary ones are faint, so that the nodes and the blocks in
    /// transit stand out.
    Faint,
    /// Only the links of the node with this index and those in trouble are drawn.
    Of(u32),
    /// Each line stands for as many links as the number on it says.
    Counted,
    /// Each line has an arrow that points at the group that was dialed.
    Directed,
}

/// The visual category of a link's line. Later kinds are drawn over earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(super) enum Kind {
    /// An ordinary link in a dense network, drawn faintly.
    Faint,
    Slow,
    Normal,
    /// A link that was opened by NAT hole punching.
    Punched,
    /// A link between an honest node and an adversary.
    Hostile,
    Busy,
    /// A busy link that has an adversary at one or both ends.
    Flooded,
    /// A link on which one end finds the other silent, is flooded by it, or has penalized it.
    Troubled,
    /// A link to which a fault has added latency or loss, or whose bandwidth it limits.
    Impaired,
    Cut,
    /// A link of the node whose number of peers the story's note mentions.
    Named,
    /// A link that the user has selected, or whose latency the story's note mentions.
    Selected,
    /// A link that the user has selected, drawn so that it still shows that a fault impairs it.
    SelectedImpaired,
    SelectedCut,
}

impl Kind {
    pub(super) fn is_selected(self) -> bool {
        self >= Self::Selected
    }

    /// Maps a selected link that is impaired or cut to the plain impaired or cut kind. Other kinds
    /// are unchanged.
    pub(super) const fn unselected(self) -> Self {
        match self {
            Self::SelectedImpaired => Self::Impaired,
            Self::SelectedCut => Self::Cut,
            other => other,
        }
    }

    pub(super) fn style(self, ctx: &RenderContext<'_>) -> Style {
        match self {
            Self::Faint => ctx.theme.border,
            // Without a palette, lines are gray during a fork, which leaves the few colors to the
            // branches.
            Self::Slow | Self::Normal if ctx.ui.summary.has_fork && !ctx.theme.has_palette => {
                ctx.theme.border
            }
            // A poster has colored lines, because a projector washes out gray ones.
            Self::Slow | Self::Normal
                if ctx.poster.is_some() && ctx.theme.has_palette && !ctx.ui.summary.has_fork =>
            {
                ctx.theme.accent
            }
            Self::Slow | Self::Normal => ctx.theme.link,
            Self::Punched => ctx.theme.accent,
            Self::Busy => ctx.theme.hot,
            Self::Hostile | Self::Flooded | Self::Cut | Self::SelectedCut => ctx.theme.bad,
            Self::Troubled | Self::Impaired | Self::SelectedImpaired => ctx.theme.warn,
            Self::Named | Self::Selected => ctx.theme.title,
        }
    }

    /// Returns a short sample of this kind of line, with its style, for a legend.
    pub(super) fn sample(self, ctx: &RenderContext<'_>) -> (&'static str, Style) {
        let (unicode, ascii) = match self {
            Self::Faint | Self::Slow | Self::Impaired | Self::SelectedImpaired => ("··", "- -"),
            Self::Normal | Self::Hostile | Self::Named => ("──", "---"),
            Self::Punched => ("┄┄", "- -"),
            Self::Busy | Self::Flooded | Self::Selected => ("━━", "==="),
            Self::Troubled | Self::Cut | Self::SelectedCut => ("╌╌", "- -"),
        };
        (ctx.glyphs.set.choose(unicode, ascii), self.style(ctx))
    }
}

/// A classifier that determines the visual category of each link in a network.
pub(super) struct Kinds<'a> {
    snapshot: &'a Snapshot,
    /// The effects of faults on links. `None` on a stage (the presentation screen), where the
    /// story's notes describe the faults instead.
    impairments: Option<&'a Impairments>,
    selected: Option<(u32, LinkEnd)>,
    troubled: BTreeSet<(u32, LinkEnd)>,
    busy_rate: u64,
    slow_latency: Duration,
    named_node: Option<u32>,
    named_latency: Option<Duration>,
}

impl<'a> Kinds<'a> {
    pub(super) fn new(ctx: &RenderContext<'a>) -> Self {
        let snapshot = ctx.snapshot;
        let highest_rate = snapshot.links.iter().map(|link| link.rate).max().unwrap_or(0);
        Self {
            snapshot,
            impairments: ctx.poster.is_none().then_some(&ctx.ui.changes.impairments),
            selected: ctx.ui.here().link_to.map(|to| between(ctx.ui.node, to)),
            troubled: troubled_pairs(snapshot),
            busy_rate: BUSY_RATE.max(highest_rate / 100 * BUSY_SHARE),
            slow_latency: slow_latency(snapshot),
            named_node: counts::node_with_named_peers(ctx).map(|node| node.index),
            named_latency: counts::named_latency(ctx),
        }
    }

    /// Returns the kind of a link. If several apply, faults and the user's selection come first,
    /// then the story's note, traffic and adversaries, and finally the link's own properties.
    pub(super) fn of(&self, link: &Link) -> Kind {
        let ends = (link.from, link.to);
        let is_impaired =
            self.impairments.is_some_and(|impairments| impairments.describe(link).is_some());
        let is_selected = self.selected == Some(ends);
        if link.cut {
            return if is_selected { Kind::SelectedCut } else { Kind::Cut };
        }
        if is_impaired {
            return if is_selected { Kind::SelectedImpaired } else { Kind::Impaired };
        }
        let has_named_latency =
            self.named_latency.is_some() && link.latency() == self.named_latency;
        if is_selected || has_named_latency {
            return Kind::Selected;
        }

        let adversaries = nodes(link)
            .filter(|node| self.snapshot.node(*node).is_some_and(|node| node.adversary.is_some()))
            .count();
        if adversaries == 0 && self.named_node.is_some_and(|node| is_of(link, node)) {
            Kind::Named
        } else if link.rate >= self.busy_rate {
            if adversaries == 0 { Kind::Busy } else { Kind::Flooded }
        } else if adversaries == 1 {
            Kind::Hostile
        } else if self.troubled.contains(&ends) {
            Kind::Troubled
        } else if link.is_punched {
            Kind::Punched
        } else if link.latency().is_some_and(|latency| latency > self.slow_latency) {
            Kind::Slow
        } else {
            Kind::Normal
        }
    }
}

/// Returns the ends of the link between two nodes, the lower index first.
fn between(one: u32, other: u32) -> (u32, LinkEnd) {
    (one.min(other), LinkEnd::Node(one.max(other)))
}

/// Returns the observed nodes at the ends of a link.
fn nodes(link: &Link) -> impl Iterator<Item = u32> {
    let to = match link.to {
        LinkEnd::Node(node) => Some(node),
        LinkEnd::ExternalPeer(_) => None,
    };
    std::iter::once(link.from).chain(to)
}

/// Returns the pairs of nodes in which one finds the other silent, is flooded by it, or has
/// penalized it.
fn troubled_pairs(snapshot: &Snapshot) -> BTreeSet<(u32, LinkEnd)> {
    let mut pairs = BTreeSet::new();
    for node in &snapshot.nodes {
        for peer in &node.peers {
            // Other troubles don't count: a peer that is only behind has a working link.
            if let Some(other) = peer.node
                && matches!(
                    snapshot.peer_trouble(node, peer),
                    Some(
                        PeerTrouble::Silent(_) | PeerTrouble::Penalized | PeerTrouble::Flooding(_)
                    )
                )
            {
                pairs.insert(between(node.index, other));
            }
        }
    }
    pairs
}

/// Returns the links that a picture of the network must either draw or count as omitted. Each comes
/// with its two ends, as positions among the nodes followed by the external peers.
pub(super) fn existing<'a>(ctx: &RenderContext<'a>) -> Vec<(&'a Link, (usize, usize))> {
    let snapshot = ctx.snapshot;
    let mut links = Vec::new();
    for link in &snapshot.links {
        // A poster leaves out the links of a stopped node. Its peers notice a moment later that it
        // has stopped, but a slide may show that very moment.
        let has_ended =
            nodes(link).any(|node| snapshot.node(node).is_some_and(|node| !node.is_running()));
        if has_ended && ctx.poster.is_some() {
            continue;
        }

        let to = match link.to {
            LinkEnd::Node(index) => snapshot.position(index),
            LinkEnd::ExternalPeer(position) => Some(snapshot.nodes.len() + position as usize),
        };
        links.extend(snapshot.position(link.from).zip(to).map(|ends| (link, ends)));
    }
    links
}

pub(super) struct DrawnLink {
    /// The link's two ends, as positions among the nodes followed by the external peers.
    pub ends: (usize, usize),
    pub kind: Kind,
    pub label: Option<String>,
}

#[derive(Default)]
pub(super) struct Chosen<'a> {
    pub drawn: Vec<DrawnLink>,
    pub left_out: Vec<&'a Link>,
}

/// Chooses the links to draw, with their kinds and labels. While the sides of a partition are drawn
/// apart, cut links are left out, because a divider stands for them.
pub(super) fn choose<'a>(
    ctx: &RenderContext<'a>,
    lines: Lines,
    metric: Metric,
    are_sides_apart: bool,
) -> Chosen<'a> {
    let kinds = Kinds::new(ctx);
    let labels_all = ctx.snapshot.links.len() <= MAX_LABELS;
    let mut chosen = Chosen::default();
    for (link, ends) in existing(ctx) {
        let kind = kinds.of(link);
        let is_shown_by_divider = link.cut && are_sides_apart;
        if is_shown_by_divider || !is_wanted(ctx, lines, link, kind) {
            chosen.left_out.push(link);
            continue;
        }

        let is_ordinary = matches!(kind, Kind::Normal | Kind::Slow | Kind::Busy);
        let kind = if lines == Lines::Faint && is_ordinary { Kind::Faint } else { kind };
        let is_singled_out = matches!(lines, Lines::Of(node) if is_of(link, node));
        let label = if labels_all || is_singled_out { label(ctx, link, metric) } else { None };
        chosen.drawn.push(DrawnLink { ends, kind, label });
    }
    chosen
}

fn is_of(link: &Link, node: u32) -> bool {
    nodes(link).any(|end| end == node)
}

fn is_wanted(ctx: &RenderContext<'_>, lines: Lines, link: &Link, kind: Kind) -> bool {
    // All members of a class are linked to the dashboard's node, n0. Hide those links unless they
    // are selected, because they would obscure the links among the members.
    if ctx.ui.viewpoint() == Viewpoint::Class && link.from == 0 {
        return kind.is_selected() || link.to == LinkEnd::Node(ctx.ui.node);
    }
    match lines {
        Lines::Of(node) => is_of(link, node) || kind >= Kind::Troubled,
        _ => true,
    }
}

fn label(ctx: &RenderContext<'_>, link: &Link, metric: Metric) -> Option<String> {
    match metric {
        Metric::Bandwidth if !link.cut => Some(format::rate(link.rate)),
        Metric::Rtt if !link.cut => link.rtt.map(format::millis),
        _ if ctx.poster.is_some() => None,
        _ if link.cut => Some("cut".to_owned()),
        _ => ctx.ui.changes.impairments.describe(link),
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, routes: &[(Route, Kind)]) {
    let mut dots = Dots::new(area);
    let spacing = (FAINT_SPACING + routes.len() / LINES_PER_SPACING) as i32;
    for (route, kind) in routes {
        draw_route(&mut dots, area, route, *kind, spacing);
    }
    let styles: Vec<Style> = Kind::VARIANTS.iter().map(|kind| kind.style(ctx)).collect();
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| styles[usize::from(rank)]);
}

/// Returns the symbol and the style of the message that is traveling along the links.
pub(super) fn traveler(ctx: &RenderContext<'_>) -> (&'static str, Style) {
    if ctx.ui.spread.is_yours() {
        (ctx.glyphs.yours, ctx.theme.ok.bold())
    } else {
        (ctx.glyphs.message, ctx.theme.title)
    }
}

/// Draws a copy of a block that has covered the fraction `share` of its route. It stays clear of
/// the ends, which are drawn later.
pub(super) fn draw_block(ctx: &mut RenderContext<'_>, route: &Route, share: f64) {
    let (symbol, style) = traveler(ctx);
    ctx.line(route.cell(0.08 + 0.84 * share)).put(symbol, style);
}

fn draw_route(dots: &mut Dots, area: Rect, route: &Route, kind: Kind, spacing: i32) {
    let pieces = if route.is_straight() { 1 } else { PIECES };
    let dot = |piece: u8| {
        let (x, y) = route.point(f64::from(piece) / f64::from(pieces));
        (
            ((x - f64::from(area.x)) * 2.0).round() as i32,
            ((y - f64::from(area.y)) * 4.0).round() as i32 + 1,
        )
    };
    for piece in 0..pieces {
        draw_line(dots, dot(piece), dot(piece + 1), kind, spacing);
    }
}

/// Draws a straight line in the dot pattern of its kind. `spacing` is the distance between the dots
/// of a faint line.
fn draw_line(dots: &mut Dots, from: (i32, i32), to: (i32, i32), kind: Kind, spacing: i32) {
    // The pattern runs along the line's longer axis. A cell is two dots wide and four high.
    let is_flat = (to.0 - from.0).abs() > (to.1 - from.1).abs();
    let (start, dots_per_cell) = if is_flat { (from.0, 2) } else { (from.1, 4) };
    let keep = |x: i32, y: i32| {
        let along = if is_flat { x } else { y };
        match kind.unselected() {
            // Dashes of two dots.
            Kind::Troubled => along % 4 < 2,
            // Dashes of a whole cell.
            Kind::Cut => along / dots_per_cell % 2 == 0,
            Kind::Slow | Kind::Impaired => along % 3 != 0,
            Kind::Punched => along % 2 == 0,
            // Count from the line's own start, or the dots of many faint lines would line up into
            // links that don't exist.
            Kind::Faint => (along - start) % spacing == 0,
            _ => true,
        }
    };
    dots.line(from, to, kind as u8, keep);

    if matches!(kind, Kind::Busy | Kind::Flooded) || kind.is_selected() {
        // Draw a second line beside the first, so that the link stands out even without colors.
        let beside = |(x, y): (i32, i32)| if is_flat { (x, y + 1) } else { (x + 1, y) };
        dots.line(beside(from), beside(to), kind as u8, keep);
    }
}
