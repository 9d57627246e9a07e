//! Decides which picture of the network fits. The first that applies is taken:
//!
//! - On a poster about an eclipsed node: that node, surrounded.
//! - If the network has groups, and no split runs through one of them: boxes, with one line for all
//!   links between two of them.
//! - If it is dense, and its table of nodes is beside it: a matrix.
//! - If it has too many nodes for lines: the paths of the latest block or message.
//! - Otherwise: a graph, with all links if it is sparse. If most of its nodes are linked to each
//!   other, even a poster has only the links of one.
//!
//! Each picture says how many links it leaves out.

use super::groups::Boxes;
use super::links::Lines;
use super::{counts, eclipse, matrix};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Layout, Snapshot, Viewpoint};

/// The maximum number of nodes that a large panel can draw on one ring.
const MAX_RING: usize = 80;
/// The number of nodes and external peers that can be added to a graph without moving the others.
const ADDED_NODES: usize = 12;
/// The maximum number of links that a stage (the presentation screen) draws at full brightness. A
/// stage has no link matrix, so it draws the links of a dense network, and more bright lines would
/// hide the nodes.
const BRIGHT_LINKS: usize = 40;
/// The maximum number of watched nodes that are drawn as a graph. The table of more leaves no room
/// for both a graph and the bandwidth chart.
const MAX_WATCHED_GRAPH: usize = 6;
/// The minimum screen width at which the table of watched nodes still has room for their reputation
/// and their 30-minute history when a link matrix is beside it.
const WIDE_SCREEN: u16 = 120;
/// The minimum width and height of a drawing in which links can be followed.
const MIN_DRAWING: (u16, u16) = (12, 4);

pub(super) enum Picture {
    /// A picture of an eclipse attack, centered on the node with this index.
    Eclipse(u32),
    Groups(Boxes),
    Matrix,
    Paths,
    Graph(Lines),
}

/// The context in which the network is drawn, which limits the choice of picture.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Setting {
    BesideTable,
    Alone,
    /// Each link is to get a label, so links can't be bundled.
    WithLabels,
}

impl Picture {
    /// Chooses the picture that suits the network. `inside` is the area within the panel's frame.
    pub(super) fn choose(ctx: &RenderContext<'_>, inside: Rect, setting: Setting) -> Self {
        if let Some(victim) = eclipse::victim(ctx, inside) {
            return Self::Eclipse(victim);
        }

        let is_dense = ctx.ui.density.is_dense();
        let is_poster = ctx.poster.is_some();
        let wants_matrix = is_dense || displaces_bandwidth(ctx);

        if setting != Setting::WithLabels && has_whole_groups(ctx) {
            if let Some(boxes) = Boxes::fit(ctx, inside) {
                return Self::Groups(boxes);
            }
        } else if setting == Setting::BesideTable
            && wants_matrix
            && matrix::fits(ctx.snapshot.nodes.len(), inside.width)
        {
            return Self::Matrix;
        }

        match (has_room_for_lines(ctx, inside), is_poster) {
            (false, _) => Self::Paths,
            (true, _) if !is_dense => Self::Graph(Lines::All),
            (true, true) if ctx.snapshot.links.len() <= BRIGHT_LINKS => Self::Graph(Lines::All),
            (true, true) if is_mostly_linked(ctx.snapshot) => Self::Graph(Lines::Of(example(ctx))),
            (true, true) => Self::Graph(Lines::Faint),
            (true, false) => Self::Graph(Lines::Of(ctx.ui.node)),
        }
    }
}

/// Returns whether more than half of all pairs of nodes are linked. Their lines would then fill the
/// picture evenly, and show no shape.
fn is_mostly_linked(snapshot: &Snapshot) -> bool {
    let nodes = snapshot.nodes.len();
    let pairs = nodes * nodes.saturating_sub(1) / 2;
    snapshot.links.len() > pairs / 2
}

/// Returns the node whose links stand for all on a poster: the one whose peers the note counts, or
/// else the origin of the latest block, so that its copies travel along the lines.
fn example(ctx: &RenderContext<'_>) -> u32 {
    if let Some(node) = counts::node_with_named_peers(ctx) {
        return node.index;
    }
    match ctx.ui.spread.latest().and_then(|relay| relay.hops.first()) {
        Some(origin) => origin.node,
        None => ctx.poster.and_then(|poster| poster.subject).unwrap_or(0),
    }
}

/// Returns whether a graph of the watched nodes would leave no room for the bandwidth chart. Always
/// false on a narrow screen, which shows no graph because the table needs its whole width.
fn displaces_bandwidth(ctx: &RenderContext<'_>) -> bool {
    let snapshot = ctx.snapshot;
    snapshot.viewpoint().is_watching()
        && snapshot.nodes.len() > MAX_WATCHED_GRAPH
        && ctx.buf.area.width >= WIDE_SCREEN
}

/// Returns whether the network is laid out in groups, and no partition runs through one of them.
fn has_whole_groups(ctx: &RenderContext<'_>) -> bool {
    let snapshot = ctx.snapshot;
    // A poster has no boxes if every node is its own group. Its boxes fill their slots, so each
    // node would be alone in a large box of its own name.
    if ctx.poster.is_some()
        && snapshot.nodes.iter().all(|node| node.group.as_ref() == Some(&node.name))
    {
        return false;
    }

    let mut seen: Vec<&str> = Vec::new();
    for side in &ctx.ui.summary.sides {
        let groups: Vec<&str> =
            side.iter().filter_map(|node| snapshot.node(*node)?.group.as_deref()).collect();
        if groups.iter().any(|group| seen.contains(group)) {
            return false;
        }
        seen.extend(groups);
    }
    snapshot.layout.is_grouped
}

/// Returns whether the network can be drawn as a graph, with a line for each link.
fn has_room_for_lines(ctx: &RenderContext<'_>, inside: Rect) -> bool {
    let snapshot = ctx.snapshot;
    let is_poster = ctx.poster.is_some();
    if inside.width < MIN_DRAWING.0 || inside.height < MIN_DRAWING.1 {
        return false;
    }

    // A large network is drawn only as a single ring. If it is dense, only a poster can do that,
    // because it draws the links faintly.
    let points = points(ctx);
    if points > Layout::MAX_NODES {
        let is_too_dense = ctx.ui.density.is_dense() && !is_poster;
        if is_too_dense || has_groups(snapshot) || snapshot.nodes.len() > MAX_RING {
            return false;
        }
    }

    // Without a layout, the nodes stand on an ellipse, which has room for two names in each row. A
    // poster is about the shape, and does without names.
    let needs_names_on_ellipse = snapshot.layout.is_empty() && !is_poster;
    !needs_names_on_ellipse || points <= usize::from(inside.height - 1) * 2
}

fn has_groups(snapshot: &Snapshot) -> bool {
    snapshot.nodes.iter().any(|node| node.group.is_some())
}

/// Returns the number of node positions that the network graph is laid out for. A few nodes that
/// are added later are placed between the others, but many cause a new layout.
pub(super) fn points(ctx: &RenderContext<'_>) -> usize {
    let all = ctx.snapshot.nodes.len() + ctx.snapshot.external_peers.len();
    if all > ctx.ui.planned + ADDED_NODES || ctx.ui.viewpoint() == Viewpoint::Class {
        all
    } else {
        ctx.ui.planned
    }
}
