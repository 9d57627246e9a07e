//! One hole punch as a sequence diagram: two nodes behind their routers, and the public node that
//! introduces them.

use super::frame;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{HolePunch, MentionTarget, PunchPhase};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The width in columns of a message's timestamp, including the gap after it.
const TIME: u16 = 8;
/// Columns from a node to its router.
const TO_ROUTER: u16 = 4;
/// The number of rows above the sequence diagram, for the nodes' names and the routers' addresses.
const HEAD: u16 = 2;
/// The indices of the messages in the hole-punching diagram that get extra space above them: the
/// blocked dial, and then the first message of each phase.
const PARAGRAPHS: [u16; 5] = [0, 1, 2, 4, 6];
const MESSAGES: u16 = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Party {
    First,
    Via,
    Second,
}

struct Arrow {
    phase: PunchPhase,
    at: Duration,
    from: Party,
    to: Party,
    label: String,
}

/// The layout of the hole-punching sequence diagram: the columns of its lifelines, and the rows of
/// its messages.
#[derive(Debug, PartialEq, Eq)]
struct DiagramLayout {
    /// The screen column of each node's lifeline, in the order of [`Party`].
    nodes: [u16; 3],
    routers: [u16; 2],
    head: Rect,
    body: Rect,
    /// The number of rows from one message arrow to the next in the hole-punching diagram.
    step: u16,
    /// The number of extra rows before each phase of the hole punch.
    gap: u16,
}

impl DiagramLayout {
    fn new(area: Rect) -> Self {
        let left = (area.x + TIME).min(area.right());
        let right = area.right().saturating_sub(1).max(left);
        let middle = left.midpoint(right);
        let (head, body) = layout::top(area, HEAD);
        let step = (body.height / MESSAGES).clamp(1, 3);
        Self {
            nodes: [left, middle, right],
            routers: [(left + TO_ROUTER).min(middle), right.saturating_sub(TO_ROUTER).max(middle)],
            head,
            body,
            step,
            gap: (body.height.saturating_sub(step * MESSAGES) / PARAGRAPHS.len() as u16).min(2),
        }
    }

    fn row(&self, message: usize) -> Rect {
        let paragraphs = PARAGRAPHS.iter().filter(|start| usize::from(**start) <= message).count();
        layout::row(
            self.body,
            (message + 1) * usize::from(self.step) - 1 + paragraphs * usize::from(self.gap),
        )
    }

    /// Returns the area for a message's label: the part of its row that stands for the open
    /// Internet, on the side of the NATed node that the message leaves or reaches.
    fn label_area(&self, row: Rect, arrow: &Arrow) -> Rect {
        let [_, middle, _] = self.nodes;
        match (arrow.from, arrow.to) {
            (Party::First, _) | (Party::Via, Party::First) => {
                span(row, self.routers[0] + 1, middle)
            }
            _ => span(row, middle + 1, self.routers[1]),
        }
    }
}

/// Returns the cells of a row from one column up to, but not including, another.
fn span(row: Rect, from: u16, to: u16) -> Rect {
    Rect { x: from, width: to.saturating_sub(from), ..row }
}

/// Returns an arrow for each message of a hole punch after the blocked dial.
fn arrows(punch: &HolePunch, [first, second]: [&str; 2]) -> [Arrow; MESSAGES as usize - 1] {
    use Party::{First, Second, Via};
    use PunchPhase::{Dial, Handshake, Introduction, Request};
    let arrow =
        |phase, at, from, to, label: &str| Arrow { phase, at, from, to, label: label.to_owned() };
    let [one, other] = punch.sides;
    [
        arrow(Request, punch.requested, First, Via, "get-introduction"),
        arrow(Introduction, one.introduced, Via, First, &format!("introduce: {}", one.target)),
        arrow(Introduction, other.introduced, Via, Second, &format!("introduce: {}", other.target)),
        arrow(Dial, one.dialed, First, Second, &format!("dials {second}")),
        arrow(Dial, other.dialed, Second, First, &format!("dials {first}")),
        arrow(Handshake, punch.handshake[0], First, Second, "handshake"),
        arrow(Handshake, punch.handshake[1], Second, First, "handshake-ack"),
    ]
}

/// Draws a hole punch as a sequence diagram. `until` is the last phase to show, which is
/// highlighted.
pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    punch: Option<&HolePunch>,
    until: Option<PunchPhase>,
) {
    let inside = frame(ctx, area, "One hole punch", "");
    let Some(punch) = punch else {
        return ctx.placeholder(inside, "no node has punched a hole yet");
    };
    let theme = ctx.theme;
    let lanes = DiagramLayout::new(inside);
    let [first, second] = punch.sides.map(|side| ctx.snapshot.node_name(side.node));

    draw_head(ctx, &lanes, punch);
    for row in lanes.body.rows() {
        draw_lifelines(ctx, row, &lanes);
    }

    if let Some(at) = punch.blocked_dial {
        draw_blocked_dial(ctx, &lanes, at, &first);
    }

    let shown = arrows(punch, [&first, &second])
        .into_iter()
        .filter(|arrow| until.is_none_or(|until| arrow.phase <= until));
    for (position, arrow) in shown.enumerate() {
        let row = lanes.row(position + 1);
        let style = if until.is_none_or(|until| arrow.phase == until) {
            theme.accent.bold()
        } else {
            theme.text
        };
        ctx.line(row).put(&format::seconds(arrow.at), theme.label);
        draw_arrow(ctx, row, &lanes, &arrow, style);
    }
}

/// Draws the failed dial before the hole punch, as an arrow that ends at the router.
fn draw_blocked_dial(ctx: &mut RenderContext<'_>, lanes: &DiagramLayout, at: Duration, name: &str) {
    let theme = ctx.theme;
    let row = lanes.row(0);
    let [line, to_left] = ctx.glyphs.set.choose(["─", "◀"], ["-", "<"]);
    let blocked = ctx.glyphs.down;
    ctx.line(row).put(&format::seconds(at), theme.label);

    let way = span(row, lanes.routers[0] + 1, lanes.nodes[Party::Via as usize]);
    let shaft = line.repeat(usize::from(way.width).saturating_sub(2));
    ctx.line(way).put(&format!("{blocked}{to_left}{shaft}"), theme.bad);

    let label = format!(" dials {name}: blocked ");
    ctx.line(way)
        .skip((usize::from(way.width).saturating_sub(width(&label)) / 2).max(2))
        .put(&label, theme.bad);
}

/// Draws the name of a node between two other texts. `place` aligns them, by returning how many of
/// the spare columns come first.
fn draw_party(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: u32,
    [before, after]: [&str; 2],
    place: fn(usize) -> usize,
) {
    let title = ctx.theme.title;
    let name = ctx.snapshot.node_name(node);
    let spare = usize::from(area.width).checked_sub(width(before) + width(&name) + width(after));
    let style = if spare.is_some() && !area.is_empty() {
        ctx.spot(&MentionTarget::Node(node), title)
    } else {
        title
    };
    ctx.line(area)
        .skip(place(spare.unwrap_or(0)))
        .put(before, title)
        .put(&name, style)
        .put(after, title);
}

fn draw_head(ctx: &mut RenderContext<'_>, lanes: &DiagramLayout, punch: &HolePunch) {
    let theme = ctx.theme;
    let [left, middle, right] = lanes.nodes;
    let home = ctx.glyphs.router;

    let names = layout::row(lanes.head, 0);
    let third = (right - left) / 3;
    draw_party(
        ctx,
        span(names, left, left + third),
        punch.sides[0].node,
        [&format!("{home} "), ""],
        |_| 0,
    );
    draw_party(
        ctx,
        span(names, left + third, right + 1 - third),
        punch.via,
        ["", ", public"],
        |spare| spare / 2,
    );
    draw_party(
        ctx,
        span(names, right + 1 - third, right + 1),
        punch.sides[1].node,
        ["", &format!(" {home}")],
        |spare| spare,
    );

    // A router's address is the target of the opposite side, since each node is told the other
    // one's.
    let routers = layout::row(lanes.head, 1);
    let [near, far] = [1, 0].map(|side| format!("NAT router {}", punch.sides[side].target));
    ctx.line(span(routers, lanes.routers[0], middle)).put(&near, theme.warn);
    ctx.line(span(routers, middle + 1, lanes.routers[1] + 1))
        .end_at(width(&far))
        .put(&far, theme.warn);
}

fn draw_lifelines(ctx: &mut RenderContext<'_>, row: Rect, lanes: &DiagramLayout) {
    let theme = ctx.theme;
    let line = ctx.glyphs.border.vertical_left;
    let wall = ctx.glyphs.set.choose("▒", "#");
    for x in lanes.nodes {
        ctx.line(span(row, x, x + 1)).put(line, theme.border);
    }
    for x in lanes.routers {
        ctx.line(span(row, x, x + 1)).put(wall, theme.warn.not_bold());
    }
}

/// Draws a message as a labeled arrow, which leaves a hole in each router that it passes.
fn draw_arrow(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    lanes: &DiagramLayout,
    arrow: &Arrow,
    style: Style,
) {
    let [line, to_left, to_right] = ctx.glyphs.set.choose(["─", "◀", "▶"], ["-", "<", ">"]);
    let from = lanes.nodes[arrow.from as usize];
    let to = lanes.nodes[arrow.to as usize];

    let between = span(row, from.min(to) + 1, from.max(to));
    let shaft = line.repeat(usize::from(between.width).saturating_sub(1));
    let text = if from < to { format!("{shaft}{to_right}") } else { format!("{to_left}{shaft}") };
    ctx.line(between).put(&text, style);

    let label = format!(" {} ", arrow.label);
    let area = lanes.label_area(row, arrow);
    ctx.line(area)
        .skip(usize::from(area.width).saturating_sub(width(&label)) / 2)
        .put(&label, style);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_stand_between_their_nodes_and_the_public_one() {
        for columns in 0..130 {
            let DiagramLayout { nodes, routers, .. } =
                DiagramLayout::new(Rect::new(1, 0, columns, 16));
            assert!(
                [nodes[0], routers[0], nodes[1], routers[1], nodes[2]].is_sorted(),
                "{columns}"
            );
        }
    }

    #[test]
    fn all_messages_fit_and_spread_out_where_they_can() {
        for (rows, step) in [(10, 1), (16, 1), (18, 2), (40, 3)] {
            let lanes = DiagramLayout::new(Rect::new(1, 0, 78, rows));
            assert_eq!(lanes.step, step);
            assert!(!lanes.row(usize::from(MESSAGES) - 1).is_empty());
        }
    }
}
