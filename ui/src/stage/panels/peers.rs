//! The peers of one node: who they are, what it thinks of them, and how much they send.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::panels::peers::peer_details::reputation_style;
use crate::panels::topology::counts;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage};
use rumormill_scenario::state::model::{Ban, NodeSnapshot, Peer, ReputationRules};
use rumormill_scenario::values::format;

/// The width in columns of the reputation number after the longest bar, including the gaps around
/// it.
const NUMBER: u16 = 7;
/// The width in columns of a peer's role, which is "attacker" or "honest".
const ROLE: u16 = 11;
/// The lowest full scale of the traffic bars, in bytes per second, so that pings do not look like a
/// flood.
const MIN_RATE_SCALE: u64 = 10_000;
/// The points by which the scale of the reputation bars reaches beyond the disconnect threshold, so
/// that the threshold is in view.
const BEYOND_THRESHOLD: f64 = 5.0;
/// The most rows from one peer's line in the table to the next.
const MAX_STEP: u16 = 5;
/// The width in columns that the name column needs besides the name: the symbol, and the gaps.
const AROUND_NAME: u16 = 4;
const TITLE: &str = "Peers of ";
const REPUTATION: &str = "reputation";

enum Row<'a> {
    Ban(&'a Ban),
    Peer(&'a Peer),
}

/// The layout of the table of peers: an area for each column, spanning the rows of all peers.
struct TableLayout {
    head: Rect,
    names: Rect,
    roles: Rect,
    reputations: Rect,
    numbers: Rect,
    rates: Rect,
    /// The number of rows from one peer to the next.
    step: u16,
    /// The height of a peer's bars, in rows.
    thickness: u16,
    /// The number of empty rows above the first peer.
    lead: u16,
}

impl TableLayout {
    /// Spreads the rows of this many peers over an area. Each peer gets a bar with an empty row
    /// below it, or a single row if there is no room for that.
    fn new(area: Rect, peers: usize, longest_name: usize) -> Self {
        let (head, list) = layout::top(area, 1);

        // The last peer needs no empty row below it, which is as good as one more row.
        let usable_rows = usize::from(list.height) + 1;
        let step = (usable_rows / peers.max(1)).clamp(1, MAX_STEP.into()) as u16;
        let thickness = (step - 1).max(1);

        // If the last peer's empty row fits after all, it goes above the first peer.
        let has_spare_row = step > 1 && peers * usize::from(step) <= list.height.into();
        let lead = if has_spare_row { 1 } else { 0 };

        let name_width = longest_name.min(usize::from(list.width / 3)) as u16;
        let (names, rest) = layout::left(list, name_width + AROUND_NAME);
        let (roles, rest) = layout::left(rest, ROLE);

        // The two kinds of bars share what their numbers leave.
        let rate_number = format::RATE_WIDTH as u16 + 1;
        let bar_width = rest.width.saturating_sub(NUMBER + rate_number) / 2;
        let (reputations, rest) = layout::left(rest, bar_width);
        let (numbers, rates) = layout::left(rest, NUMBER);

        Self { head, names, roles, reputations, numbers, rates, step, thickness, lead }
    }

    /// Returns how many peers fit into the table.
    fn capacity(&self) -> usize {
        // The gap below the last peer may lie outside the table.
        let gap = self.step - self.thickness;
        let usable_rows = self.names.height + gap - self.lead;
        (usable_rows / self.step).into()
    }

    /// Returns the area of a peer's bar within a column of the table.
    fn bar(&self, column: Rect, position: usize) -> Rect {
        let rows_above = self.lead + position as u16 * self.step;
        let (_, from_bar) = layout::top(column, rows_above);
        let (bar, _) = layout::top(from_bar, self.thickness);
        bar
    }

    /// Returns the row of a bar, counted from its top, that the peer's text is aligned with.
    const fn middle_row(&self) -> u16 {
        (self.thickness - 1) / 2
    }

    /// Returns the row for a peer's text within a column of the table.
    fn text(&self, column: Rect, position: usize) -> Rect {
        layout::row(self.bar(column, position), self.middle_row().into())
    }
}

/// The reputation and the traffic rate that a full-length bar stands for.
struct Scale {
    reputation: f64,
    rate: u64,
}

impl Scale {
    /// Returns the length in cells of the bar for a reputation, in a column that has zero in its
    /// middle.
    fn cells(&self, reputation: f64, column: Rect) -> u16 {
        let half = column.width.saturating_sub(1) / 2;
        ((reputation.abs() / self.reputation * f64::from(half)).ceil() as u16).min(half)
    }
}

/// Returns the node whose peers are shown: an honest node that the slide's note mentions along with
/// one of its current or banned peers, or else `selected`.
fn viewpoint<'a>(
    ctx: &RenderContext<'a>,
    stage: &Stage,
    selected: &'a NodeSnapshot,
) -> &'a NodeSnapshot {
    // These mentions outlast the pause, unlike the highlighting, so the panel keeps its node until
    // the next note.
    let mut named = Vec::new();
    for mention in &stage.mentions {
        if let MentionTarget::Node(index) = mention.subject {
            named.extend(ctx.snapshot.node(index));
        }
    }

    let judge = named
        .iter()
        .find(|node| node.adversary.is_none() && named.iter().any(|other| knows(node, other)));
    judge.copied().unwrap_or(selected)
}

fn knows(node: &NodeSnapshot, other: &NodeSnapshot) -> bool {
    node.peers.iter().any(|peer| peer.node == Some(other.index))
        || node.bans.iter().any(|ban| ban.id == other.id)
}

impl<'a> Row<'a> {
    fn name(&self) -> &'a str {
        match self {
            Self::Ban(ban) => &ban.name,
            Self::Peer(peer) => &peer.name,
        }
    }

    fn node<'s>(&self, ctx: &RenderContext<'s>) -> Option<&'s NodeSnapshot> {
        match self {
            Self::Ban(ban) => ctx.snapshot.nodes.iter().find(|node| node.id == ban.id),
            Self::Peer(peer) => ctx.snapshot.node(peer.node?),
        }
    }

    /// Returns the sort key of a row: its group, and then its node's index.
    fn rank(&self, ctx: &RenderContext<'_>, are_most_hostile: bool) -> (Group, Option<u32>) {
        let node = self.node(ctx);
        let is_in_minority = |node: &NodeSnapshot| {
            if are_most_hostile { node.adversary.is_none() } else { node.adversary.is_some() }
        };

        let group = match node {
            Some(node) if ctx.spotlight.names(&MentionTarget::Node(node.index)) => Group::Mentioned,
            _ if matches!(self, Self::Ban(_)) => Group::Banned,
            Some(node) if is_in_minority(node) => Group::Minority,
            _ => Group::Other,
        };
        (group, node.map(|node| node.index))
    }
}

/// The groups of rows in the table of peers, from top to bottom. Those at the bottom are the first
/// to be cut off.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    /// Peers that the slide's note mentions.
    Mentioned,
    Banned,
    /// Attackers or honest peers, whichever are fewer.
    Minority,
    Other,
}

/// Returns the offset of the axis at which the reputation is zero, within the reputation column.
const fn zero_axis(column: Rect) -> u16 {
    column.width / 2
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    selected: &NodeSnapshot,
) {
    let node = viewpoint(ctx, stage, selected);
    let peers: Vec<&Peer> = node.peers.iter().filter(|peer| peer.is_ready).collect();
    let inside = draw_frame(ctx, area, node, peers.len());

    let mut rows: Vec<Row<'_>> =
        node.bans.iter().map(Row::Ban).chain(peers.iter().copied().map(Row::Peer)).collect();
    let are_most_hostile = 2 * ctx.snapshot.adversary_peers(node) > node.peers.len();
    rows.sort_by_cached_key(|row| row.rank(ctx, are_most_hostile));

    let longest_name = rows.iter().map(|row| width(row.name())).max().unwrap_or(0);
    let table = TableLayout::new(inside, rows.len(), longest_name);
    ctx.mark_cut(&(0..table.capacity().min(rows.len())), rows.len());
    rows.truncate(table.capacity());

    let threshold = node.rules.map_or(0.0, |rules| rules.disconnect_points().abs());
    let reputations = peers.iter().map(|peer| peer.reputation.abs());
    let rates = peers.iter().map(|peer| peer.rate.0);
    let scale = Scale {
        reputation: reputations.fold(threshold + BEYOND_THRESHOLD, f64::max),
        rate: rates.fold(MIN_RATE_SCALE, u64::max),
    };
    draw_axes(ctx, &table, &scale, rows.len(), node.rules);

    for (position, row) in rows.iter().enumerate() {
        let style = draw_name(ctx, table.text(table.names, position), row);
        match row {
            Row::Ban(ban) => draw_ban(ctx, &table, position, ban),
            Row::Peer(peer) => {
                let rate = (!node.lacks_rates).then_some(peer.rate.0);
                draw_role(ctx, table.text(table.roles, position), row.node(ctx));
                draw_reputation(ctx, &table, position, peer.reputation.round(), &scale, node.rules);
                draw_rate(ctx, &table, position, rate, &scale, style);
            }
        }
    }
}

/// Draws the panel's border with the node's name and its number of peers, and returns the area
/// inside.
fn draw_frame(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot, peers: usize) -> Rect {
    let peer_count = format::plural(peers as u64, "peer", "peers");
    let caption = match ctx.snapshot.adversary_peers(node) {
        0 => peer_count.clone(),
        hostile => format!("attackers: {hostile} of {}", node.peers.len()),
    };
    let inside = frame(ctx, area, &format!("{TITLE}{}", node.name), &caption);

    // The name and the caption are drawn again where the border has put them, so that they are
    // highlighted if the slide's note mentions them.
    let (_, name_area) = layout::left(layout::inset(ctx.last_frame.title), TITLE.len() as u16);
    let is_name_whole = usize::from(name_area.width) == width(&node.name);
    if is_name_whole {
        let style = ctx.spot(&MentionTarget::Node(node.index), ctx.theme.title);
        ctx.line(name_area).put(&node.name, style);
    }

    let caption_area = layout::inset(ctx.last_frame.note);
    if !caption_area.is_empty()
        && counts::node_with_named_peers(ctx).is_some_and(|named| named.index == node.index)
    {
        let style = ctx.spot_value(&peer_count, ctx.theme.accent);
        ctx.line(caption_area).put(&caption, style);
    }
    inside
}

/// Draws the column titles, and vertical lines at a reputation of zero and at the disconnect
/// threshold, if the node has reported one.
fn draw_axes(
    ctx: &mut RenderContext<'_>,
    table: &TableLayout,
    scale: &Scale,
    rows: usize,
    rules: Option<ReputationRules>,
) {
    let theme = ctx.theme;
    let [zero, limit] = ctx.glyphs.set.choose(["│", "┊"], ["|", ":"]);
    let (column, _) = layout::top(table.reputations, rows as u16 * table.step);
    let middle = zero_axis(column);
    let threshold = rules.map(|rules| rules.disconnect_points());
    for row in column.rows() {
        if let Some(threshold) = threshold {
            let to_limit = middle - scale.cells(threshold, column);
            ctx.line(row).skip(to_limit.into()).put(limit, theme.bad.not_bold());
        }
        ctx.line(row).skip(middle.into()).put(zero, theme.border);
    }

    let mut rule = String::new();
    if let Some(threshold) = threshold {
        let room = usize::from(table.rates.x - column.x);
        rule = format!(" (drop below {threshold})");
        if REPUTATION.len() + rule.len() >= room {
            rule = format!(" (min {threshold})");
        }
    }

    let mut head = ctx.line(table.head);
    head.column(usize::from(column.x - table.head.x))
        .put(REPUTATION, theme.label)
        .put(&rule, theme.bad.not_bold());
    head.skip(1).column(usize::from(table.rates.x - table.head.x)).put("sends", theme.label);
}

/// Draws a peer's symbol and name, and returns the style of its node.
fn draw_name(ctx: &mut RenderContext<'_>, area: Rect, row: &Row<'_>) -> Style {
    let node = row.node(ctx);
    let (symbol, style) = match (row, node) {
        (Row::Ban(_), _) => (ctx.glyphs.down, ctx.theme.bad),
        (_, Some(node)) => ctx.node_symbol(node),
        (_, None) => (ctx.glyphs.ok, ctx.theme.text),
    };
    let name_style = match node {
        Some(node) if width(row.name()) + 2 <= area.width.into() => {
            ctx.spot(&MentionTarget::Node(node.index), style.bold())
        }
        _ => style.bold(),
    };
    ctx.line(area).put(symbol, style).skip(1).put(row.name(), name_style);
    style
}

fn draw_ban(ctx: &mut RenderContext<'_>, table: &TableLayout, position: usize, ban: &Ban) {
    let left = format::duration(ban.until.saturating_sub(ctx.snapshot.clock.elapsed));
    let style = ctx.theme.bad;
    let columns = table.roles.union(table.rates);
    let area = table.bar(columns, position);
    ctx.clear(area);

    let text = format!("banned for {left} more: {}", ban.reason.short());
    let (_, rows) = layout::top(area, table.middle_row());
    let lines = if rows.height > 1 { wrap(&text, rows.width.into()) } else { vec![text.as_str()] };
    for (row, line) in rows.rows().zip(lines) {
        ctx.line(row).put(line, style);
    }
}

fn draw_role(ctx: &mut RenderContext<'_>, area: Rect, node: Option<&NodeSnapshot>) {
    let is_adversary = node.is_some_and(|node| node.adversary.is_some());
    let (role, style) =
        if is_adversary { ("attacker", ctx.theme.bad) } else { ("honest", ctx.theme.label) };
    ctx.line(area).put(role, style);
}

fn draw_reputation(
    ctx: &mut RenderContext<'_>,
    table: &TableLayout,
    position: usize,
    reputation: f64,
    scale: &Scale,
    rules: Option<ReputationRules>,
) {
    let style = reputation_style(ctx.theme, reputation, rules);
    let area = table.bar(table.reputations, position);
    let cells = scale.cells(reputation, area);

    // A negative reputation extends to the left of the axis, and a positive one to the right.
    let after_axis = zero_axis(area) + 1;
    let start = if reputation < 0.0 { zero_axis(area) - cells } else { after_axis };
    let (_, from_start) = layout::left(area, start);

    // The length is already scaled, so the bar is drawn completely full.
    let full = u64::from(cells);
    let bar = bars::filled(ctx, full, full, cells.into());
    draw_bar(ctx, from_start, &bar, style);

    let number = (reputation as i64).to_string();
    let style = ctx.spot_value(&number, style);
    let row = table.text(table.reputations.union(table.numbers), position);
    let end = (start + cells).max(after_axis);
    ctx.line(row).skip(usize::from(end) + 1).put(&number, style);
}

/// Draws the rate at which a peer sends, as a bar and a number. `rate` is `None` until it has been
/// measured.
fn draw_rate(
    ctx: &mut RenderContext<'_>,
    table: &TableLayout,
    position: usize,
    rate: Option<u64>,
    scale: &Scale,
    style: Style,
) {
    let theme = ctx.theme;
    let row = table.text(table.rates, position);
    let Some(rate) = rate else { return ctx.placeholder(row, "not measured yet") };

    let bar = bars::filled(
        ctx,
        rate,
        scale.rate,
        usize::from(row.width).saturating_sub(format::RATE_WIDTH + 1),
    );
    draw_bar(ctx, table.bar(table.rates, position), &bar, style);
    ctx.line(row).skip(width(&bar) + 1).put(&format::rate(rate), theme.text);
}

/// Repeats the cells of a bar in each row, without gaps between the rows.
fn draw_bar(ctx: &mut RenderContext<'_>, area: Rect, bar: &str, style: Style) {
    let solid = bar.replace('▆', "█").replace('▖', "▌");
    for row in area.rows() {
        ctx.line(row).put(if area.height > 1 { &solid } else { bar }, style);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_and_bars_grow_with_the_panel() {
        for (height, step, thickness) in [(4, 1, 1), (6, 2, 1), (8, 2, 1), (13, 4, 3), (40, 5, 4)] {
            let table = TableLayout::new(Rect::new(1, 2, 78, height), 3, 6);
            assert_eq!((table.step, table.thickness), (step, thickness));
            assert_eq!(table.bar(table.rates, 2).height, thickness, "the last peer has room");
            assert!(table.capacity() >= 3);
            assert_eq!(table.rates.right(), 79);
        }
    }
}
