//! The path of one message through the network: as a tree, and in the order of arrival.
//!
//! A hop is the message's arrival at one node. Its parent in the tree is the hop of the sender.

use super::feed;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::keys::Action;
use crate::panels::peers::peer_details::drops;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use crate::widgets::list::{self, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Hop, RelayTrace, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// The minimum width at which the order of arrival is shown beside a message's propagation tree.
const TWO_PANELS: u16 = 100;
/// The percentage of the width that a message's propagation tree gets when the list of arrivals is
/// shown beside it.
const TREE_PERCENT: u16 = 56;
/// The width by which each level of the tree is indented.
const INDENT: usize = 3;
/// The minimum width at which a bar is drawn.
const MIN_BAR: usize = 5;
/// The width of a column of times.
const TIME: usize = format::MILLIS_WIDTH + 4;
/// The maximum number of nodes that are named as not having received a message.
const MAX_NAMES: usize = 12;
/// The maximum indentation depth of the propagation tree. Deeper branches are drawn at this depth.
const MAX_DEPTH: usize = 20;

/// The label for the hop that took longest.
const SLOWEST: &str = " slowest";

/// What is known about how long a message's hops took.
#[derive(Clone, Copy, PartialEq, Eq)]
enum HopTimes {
    All,
    /// Only the first hops are recorded, so the slowest may not be among them.
    First,
    /// The message came in pieces. The tree is the path of the first, but each node's time is that
    /// of its last.
    Unknown,
}

/// A row of a message's propagation tree: one hop, with its depth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Branch {
    hop: Hop,
    depth: usize,
    /// A bit for each level of the tree down to this row, set if the branch is the last child at
    /// that level. The lowest bit is the first level.
    last: u64,
}

impl Branch {
    /// Returns the child row in the propagation tree for a hop that starts at this row's node.
    fn child(self, hop: Hop, is_last: bool) -> Self {
        let depth = (self.depth + 1).min(MAX_DEPTH);
        let bit = 1 << (depth - 1);
        // The bit has to be cleared, because a child at `MAX_DEPTH` shares it with its parent.
        let last = if is_last { self.last | bit } else { self.last & !bit };
        Self { hop, depth, last }
    }

    /// Returns the lines to the left of the row's name, which connect it to its ancestors.
    fn lines(&self, glyphs: GlyphSet) -> String {
        let [tee, corner, vertical, blank] =
            glyphs.choose(["├─ ", "└─ ", "│  ", "   "], ["|- ", "`- ", "|  ", "   "]);
        let line_at = |level: usize| {
            let is_last = self.last & (1 << (level - 1)) != 0;
            if level == self.depth {
                if is_last { corner } else { tee }
            } else if is_last {
                blank
            } else {
                vertical
            }
        };
        (1..=self.depth).map(line_at).collect()
    }

    /// Returns how much later than its sender this row's node got the message, or `None` if the
    /// sender isn't in `tree` or seems to have got it later.
    fn hop_time(&self, tree: &[Self]) -> Option<Duration> {
        let sender = tree.iter().find(|other| Some(other.hop.node) == self.hop.from)?;
        self.hop.after.checked_sub(sender.hop.after)
    }
}

/// Arranges hops as a tree: parents before their children, children in the order of arrival. Each
/// hop appears once, even if hops refer to unknown nodes or to each other.
fn tree(hops: &[Hop]) -> Vec<Branch> {
    let mut by_arrival: Vec<usize> = (0..hops.len()).collect();
    by_arrival.sort_by_key(|&position| (hops[position].after, hops[position].node));
    let known: BTreeSet<u32> = hops.iter().map(|hop| hop.node).collect();
    let is_root =
        |hop: &Hop| hop.from.is_none_or(|from| from == hop.node || !known.contains(&from));
    let roots = by_arrival.iter().filter(|position| is_root(&hops[**position]));

    let mut visited = vec![false; hops.len()];
    let mut tree = Vec::with_capacity(hops.len());
    // Start at the roots. Then try every other hop, to pick up cycles, which no root leads to.
    for &start in roots.chain(&by_arrival) {
        let mut stack = vec![(start, Branch { hop: hops[start], depth: 0, last: 0 })];
        while let Some((position, branch)) = stack.pop() {
            if visited[position] {
                continue;
            }
            visited[position] = true;
            tree.push(branch);

            let is_child =
                |child: &usize| !visited[*child] && hops[*child].from == Some(branch.hop.node);
            let children: Vec<usize> = by_arrival.iter().copied().filter(is_child).collect();
            // Push in reverse, so that the child that got the message first is popped first.
            for (index, &child) in children.iter().enumerate().rev() {
                let is_last = index + 1 == children.len();
                stack.push((child, branch.child(hops[child], is_last)));
            }
        }
    }
    tree
}

/// Lists the names of the running nodes that have not received a message.
fn missing(snapshot: &Snapshot, relay: &RelayTrace) -> String {
    let is_missing = |index: u32| relay.hops.iter().all(|hop| hop.node != index);
    let nodes = snapshot.nodes.iter().filter(|node| node.is_running() && is_missing(node.index));
    let names: Vec<&str> = nodes.map(|node| node.name.as_str()).collect();
    let more = if names.len() > MAX_NAMES {
        format!(" and {} more", names.len() - MAX_NAMES)
    } else {
        String::new()
    };
    names[..names.len().min(MAX_NAMES)].join(", ") + &more
}

/// Returns the height of a message's details, including their frame. There is room for all nodes,
/// so that the panel doesn't grow.
pub(crate) fn height(ctx: &RenderContext<'_>, relay: &RelayTrace) -> u16 {
    /// The number of rows in a message's details besides its hops: the summary, the column titles,
    /// a gap and a note. This is also enough for everything that a single node knows about a
    /// message.
    const OTHER_ROWS: usize = 6;
    let hops = if ctx.ui.viewpoint().is_single() || relay.hops.is_empty() {
        0
    } else {
        ctx.snapshot.nodes.len().max(relay.hops.len())
    };
    let pieces = usize::from(ctx.ui.viewpoint().is_single() && !relay.piece_senders.is_empty());
    list::rows(hops + pieces + OTHER_ROWS, Size::of(ctx.buf.area).border_rows())
}

pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    relay: &RelayTrace,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let height = relay.height.map(|height| format!("{height} ")).unwrap_or_default();
    let title = format!("{} {height}{}", relay.kind.into_str(), relay.id);
    let inside =
        ctx.frame(area, title.trim_end(), &ctx.hint(Action::Back, "goes back").unwrap_or_default());
    if ctx.ui.viewpoint().is_single() {
        return feed::draw_details(ctx, inside, relay);
    }

    let (head, body) = layout::top(inside, if inside.height > 4 { 2 } else { 1 });
    draw_summary(ctx, head, relay);
    let mut writer = ctx.line(layout::row(head, 1));
    writer.skip(1);
    if !relay.drops.is_empty() {
        writer.put("dropped: ", theme.label).put(&drops(&relay.drops), theme.text).skip(3);
    }
    if let Some((last, pieces)) = relay.path.last().zip(pieces(relay)) {
        writer
            .put(last, theme.title)
            .put(" got it last, in ", theme.label)
            .put(&pieces, theme.text);
    }

    if relay.hops.is_empty() {
        draw_untraced(ctx, body, relay);
    } else {
        draw_hops(ctx, body, relay, scroll);
    }
}

/// Says where the pieces of a message came from, such as `4 pieces: 3 from n1, 1 from n5`, or
/// returns `None` if it came whole.
pub(super) fn pieces(relay: &RelayTrace) -> Option<String> {
    let total: u64 = relay.piece_senders.iter().map(|(_, count)| u64::from(*count)).sum();
    match &relay.piece_senders[..] {
        [] => None,
        [(name, _)] => Some(format!("{total} pieces, all from {name}")),
        senders => {
            let shares: Vec<_> =
                senders.iter().map(|(name, count)| format!("{count} from {name}")).collect();
            Some(format!("{total} pieces: {}", shares.join(", ")))
        }
    }
}

/// Draws what is known about the path of a message whose hops aren't recorded.
fn draw_untraced(ctx: &mut RenderContext<'_>, area: Rect, relay: &RelayTrace) {
    let theme = ctx.theme;
    let path = relay.path.join(" to ");
    let mut writer = ctx.line(area);
    writer.skip(1).put("from ", theme.label).put(&path, theme.text);
    writer.skip(2).put(&relay.note, theme.text);

    let reason = "only blocks, payments and published messages are traced hop by hop";
    ctx.line(layout::row(area, 1)).skip(1).put(reason, theme.label);
}

/// Draws a message's propagation tree, a note about the nodes that aren't in it, and, in a wide
/// area, the order of arrival. Both lists scroll together.
fn draw_hops(ctx: &mut RenderContext<'_>, area: Rect, relay: &RelayTrace, scroll: &mut Scroll) {
    let theme = ctx.theme;
    let (left, right) = if area.width >= TWO_PANELS {
        layout::left(area, layout::share(area.width, TREE_PERCENT))
    } else {
        (area, Rect::ZERO)
    };
    let branches = tree(&relay.hops);

    // In large networks, only the first hops are recorded, so the nodes that lack the message
    // cannot be named.
    let unrecorded = (relay.seen.0 as usize).saturating_sub(relay.hops.len());
    let has_all_hops = unrecorded == 0;
    let (note_label, note_style, note) = if has_all_hops {
        ("has not reached ", theme.warn, missing(ctx.snapshot, relay))
    } else {
        ("the first hops; ", theme.label, format!("{unrecorded} more nodes got it later"))
    };
    let has_note = !note.is_empty() && left.height > 3;

    // The tree takes a row for its titles and, if there is room, a blank one above the note.
    let wanted_rows = u16::try_from(branches.len()).unwrap_or(u16::MAX).saturating_add(2);
    let tree_rows = wanted_rows.min(left.height - u16::from(has_note));
    let (tree_area, note_area) = layout::top(left, tree_rows);
    let visible = scroll.visible(tree_area.height.saturating_sub(1).into(), branches.len());
    ctx.mark_cut(&visible, branches.len());

    let hop_times = if !relay.piece_senders.is_empty() {
        HopTimes::Unknown
    } else if has_all_hops {
        HopTimes::All
    } else {
        HopTimes::First
    };
    draw_tree(ctx, tree_area, &branches, visible.start, hop_times);
    if has_note {
        ctx.line(note_area).skip(1).put(note_label, note_style).put(&note, theme.text);
    }
    if !right.is_empty() {
        draw_arrivals(ctx, right, relay, visible.start);
    }
}

/// Draws when the message was first seen, how many nodes have it, and how long that took.
pub(crate) fn draw_summary(ctx: &mut RenderContext<'_>, area: Rect, relay: &RelayTrace) {
    let theme = ctx.theme;
    let time = ctx.ui.moment(relay.at);
    let first =
        relay.hops.iter().min_by_key(|hop| hop.after).map(|hop| ctx.snapshot.node_name(hop.node));
    let mut writer = ctx.line(area);
    writer.skip(1).put("first seen ", theme.label).put(&time, theme.text);
    if let Some(origin) = first.as_deref().or(relay.path.first().map(String::as_str)) {
        writer.put(" on ", theme.label).put(origin, theme.title);
    }
    let (seen, running) = relay.seen;
    if running > 0 {
        let style = if seen >= running { theme.ok } else { theme.warn };
        writer.skip(3).put(&format!("{seen} of {running}"), style).put(" have it", theme.label);
    }
    if !relay.is_timed() {
        return;
    }

    // Percentiles of the nodes reached so far would pass for those of the whole network.
    if seen < running {
        writer.put(" after ", theme.label).put(&format::millis(relay.took), theme.title);
    } else {
        for (label, time) in [("p50 ", relay.p50), ("p95 ", relay.p95), ("max ", relay.took)] {
            writer.skip(3).put(label, theme.label).put(&format::millis(time), theme.title);
        }
    }
}

/// Draws in one row how far a block has spread.
pub(crate) fn draw_spread(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    relay: &RelayTrace,
    label: usize,
) {
    let theme = ctx.theme;
    let (seen, running) = relay.seen;
    let style = if seen >= running { theme.ok } else { theme.warn };
    let hint = ctx.hint(Action::Enter, "shows its path").unwrap_or_default();
    let mut writer = ctx.line(area);
    writer
        .skip(1)
        .left(label, "reached", theme.label)
        .put(&format!("{seen} of {running} nodes"), style);
    if relay.is_timed() {
        let half = format::millis(relay.p50);
        let last = format::millis(relay.took);
        let both = format!(", half after {half}, the last after {last}");
        let times = if both.len() <= writer.room() { both } else { format!(" in {last}") };
        writer.put(&times, theme.text).skip(3);
        if writer.room() > hint.len() {
            writer.put(&hint, theme.label);
        }
    }
}

/// Formats a propagation time in milliseconds, or as `?` if it is too short to be measured.
fn measured(time: Duration) -> String {
    if time < RelayTrace::SHORTEST_TIME { "?".to_owned() } else { format::millis(time) }
}

/// Draws a message's propagation tree from row `first`.
fn draw_tree(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    branches: &[Branch],
    first: usize,
    hop_times: HopTimes,
) {
    let theme = ctx.theme;
    let path_columns = path_columns(ctx.snapshot, branches, area);
    let mut writer = ctx.line(area);
    if hop_times == HopTimes::Unknown {
        writer.skip(1).left(path_columns, "first piece", theme.label);
        writer.right(TIME, "complete", theme.label);
    } else {
        writer.skip(1).left(path_columns, "path", theme.label);
        writer.right(TIME, "after", theme.label).right(TIME, "this hop", theme.label);
    }

    let latest = branches.iter().map(|branch| branch.hop.after).max().unwrap_or_default();
    let slowest = branches.iter().filter_map(|branch| branch.hop_time(branches)).max();
    let list = layout::top(area, 1).1;
    for (row, branch) in branches.iter().skip(first).take(usize::from(list.height)).enumerate() {
        let lines = branch.lines(ctx.glyphs.set);
        let line_columns = width(&lines).min(path_columns);
        let name = ctx.snapshot.node_name(branch.hop.node);
        let name_style = ctx.name_style(&name).bold();
        let mut writer = ctx.line(layout::row(list, row));
        writer.skip(1).left(line_columns, &lines, theme.link);
        writer.left(path_columns - line_columns, &name, name_style);

        let after = branch.hop.after;
        if branch.depth == 0 && after.is_zero() {
            writer.right(TIME, "first", theme.label);
        } else {
            writer.right(TIME, &measured(after), theme.text);
        }

        let hop_time = branch.hop_time(branches);
        let is_slowest = hop_times == HopTimes::All && hop_time.is_some() && hop_time == slowest;
        let style = if is_slowest { theme.title } else { theme.label };
        if hop_times != HopTimes::Unknown {
            writer.right(TIME, &hop_time.map_or_else(|| "--".to_owned(), measured), style);
        }
        writer.skip(2);

        let bar = writer.room().saturating_sub(SLOWEST.len() + 1).min(24);
        if bar >= MIN_BAR {
            writer.bar(bar, after.as_secs_f64(), latest.as_secs_f64(), theme.busy, theme.border);
            if is_slowest {
                writer.put(SLOWEST, theme.text);
            }
        }
    }
}

/// Returns the width of the propagation tree's first column: enough for each row's connector lines
/// and node name, as far as that leaves room for the two time columns.
fn path_columns(snapshot: &Snapshot, branches: &[Branch], area: Rect) -> usize {
    const MIN_COLUMNS: usize = 12;
    let row_width =
        |branch: &Branch| branch.depth * INDENT + width(&snapshot.node_name(branch.hop.node));
    let longest = branches.iter().map(row_width).max().unwrap_or(4);
    let room = usize::from(area.width).saturating_sub(2 * TIME + 2);
    (longest + 2).min(room).max(MIN_COLUMNS)
}

/// Draws the nodes in the order in which a message reached them, with the time and the running
/// count.
fn draw_arrivals(ctx: &mut RenderContext<'_>, area: Rect, relay: &RelayTrace, first: usize) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let mut hops = relay.hops.clone();
    hops.sort_by_key(|hop| (hop.after, hop.node));

    let longest_name = hops.iter().map(|hop| width(&snapshot.node_name(hop.node))).max();
    let name_columns = longest_name.unwrap_or(2).clamp(4, 12) + 2;
    let mut writer = ctx.line(area);
    writer.skip(2).left(name_columns, "node", theme.label);
    writer.right(TIME + 4, "first seen", theme.label).skip(2).put("have it", theme.label);

    let list = layout::top(area, 1).1;
    let running = (relay.seen.1 as usize).max(hops.len());
    let visible = (first..hops.len()).take(list.height.into());
    for (row, position) in layout::rows(list, visible) {
        let hop = &hops[position];
        let at = relay.at.saturating_add(hop.after);
        let time = match snapshot.clock.origin {
            Some(origin) => format!("{}.{:03}", ctx.ui.time(at), (origin + at).as_millis() % 1_000),
            None => format!("{:.3} s", at.as_secs_f64()),
        };
        let name = snapshot.node_name(hop.node);
        let color = ctx.name_style(&name);
        let mut writer = ctx.line(row);
        writer.skip(2).left(name_columns, &name, color).right(TIME + 4, &time, theme.text).skip(2);

        let reached = position + 1;
        let bar = writer.room().saturating_sub(9).min(20);
        if bar >= MIN_BAR {
            writer.bar(bar, reached as f64, running as f64, theme.ok, theme.border);
        }
        writer.skip(1).put(&format!("{reached}/{running}"), theme.label);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hop(node: u32, from: Option<u32>, millis: u64) -> Hop {
        Hop { node, from, after: Duration::from_millis(millis) }
    }

    fn shape(hops: &[Hop]) -> Vec<(u32, usize, u64)> {
        tree(hops).into_iter().map(|branch| (branch.hop.node, branch.depth, branch.last)).collect()
    }

    #[test]
    fn children_follow_their_parent_in_order_of_arrival() {
        let hops = [
            hop(0, None, 0),
            hop(1, Some(0), 9),
            hop(2, Some(0), 4),
            hop(3, Some(2), 12),
            hop(4, Some(1), 30),
        ];
        assert_eq!(shape(&hops), [(0, 0, 0), (2, 1, 0), (3, 2, 0b10), (1, 1, 0b1), (4, 2, 0b11)]);
    }

    #[test]
    fn inconsistent_hops_appear_once() {
        // Two that refer to each other, one to an unknown node, one to itself.
        let hops =
            [hop(1, Some(2), 5), hop(2, Some(1), 7), hop(3, Some(77), 1), hop(4, Some(4), 2)];
        let mut nodes: Vec<_> = tree(&hops).iter().map(|branch| branch.hop.node).collect();
        nodes.sort_unstable();
        assert_eq!(nodes, [1, 2, 3, 4]);
        assert_eq!(shape(&[]), []);
        let chain: Vec<_> =
            (0..100).map(|node| hop(node, node.checked_sub(1), u64::from(node))).collect();
        assert_eq!(tree(&chain).len(), 100);
        assert!(tree(&chain).iter().all(|branch| branch.depth <= MAX_DEPTH));
    }
}
