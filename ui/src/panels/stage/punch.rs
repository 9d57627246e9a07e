//! One hole punch as a sequence diagram: two nodes behind their routers, and the public node that introduces them.

use super::frame;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{HolePunch, PunchPhase};
use rumormill_scenario::values::format;
use std::time::Duration;

/// Columns of a time with the gap behind it.
const TIME: u16 = 8;
/// Columns from a node to its router.
const TO_ROUTER: u16 = 4;
/// Rows of the names and the addresses.
const HEAD: u16 = 2;
const MESSAGES: u16 = 7;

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

/// The columns of the diagram, and the rows of its messages.
#[derive(Debug, PartialEq, Eq)]
struct Lanes {
    /// In the order of [`Party`].
    nodes: [u16; 3],
    routers: [u16; 2],
    head: Rect,
    body: Rect,
    /// Rows from one message to the next.
    step: u16,
}

impl Lanes {
    fn new(area: Rect) -> Self {
        let left = (area.x + TIME).min(area.right());
        let right = area.right().saturating_sub(1).max(left);
        let middle = left.midpoint(right);
        let (head, body) = layout::top(area, HEAD);
        Self {
            nodes: [left, middle, right],
            routers: [(left + TO_ROUTER).min(middle), right.saturating_sub(TO_ROUTER).max(middle)],
            head,
            body,
            step: (body.height / MESSAGES).clamp(1, 3),
        }
    }

    fn row(&self, message: usize) -> Rect {
        layout::row(self.body, (message + 1) * usize::from(self.step) - 1)
    }

    /// The part of a row that is in the open Internet, on the side of the node behind a router that a message leaves or reaches.
    fn label_area(&self, row: Rect, arrow: &Arrow) -> Rect {
        let [_, middle, _] = self.nodes;
        match (arrow.from, arrow.to) {
            (Party::First, _) | (Party::Via, Party::First) => span(row, self.routers[0] + 1, middle),
            _ => span(row, middle + 1, self.routers[1]),
        }
    }
}

/// The cells of a row from one column up to another.
fn span(row: Rect, from: u16, to: u16) -> Rect {
    Rect { x: from, width: to.saturating_sub(from), ..row }
}

fn arrows(punch: &HolePunch, [first, second]: [&str; 2]) -> [Arrow; MESSAGES as usize] {
    use Party::{First, Second, Via};
    use PunchPhase::{Dial, Handshake, Introduction, Request};
    let arrow = |phase, at, from, to, label: &str| Arrow { phase, at, from, to, label: label.to_owned() };
    let [one, other] = punch.sides;
    [
        arrow(Request, punch.requested, First, Via, "get-introduction"),
        arrow(Introduction, one.introduced, Via, First, &format!("introduce: dial {second}")),
        arrow(Introduction, other.introduced, Via, Second, &format!("introduce: dial {first}")),
        arrow(Dial, one.dialed, First, Second, &format!("dials {second}")),
        arrow(Dial, other.dialed, Second, First, &format!("dials {first}")),
        arrow(Handshake, punch.handshake[0], First, Second, "handshake"),
        arrow(Handshake, punch.handshake[1], Second, First, "handshake-ack"),
    ]
}

/// `until` is the last phase that is shown. It stands out.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, punch: Option<&HolePunch>, until: Option<PunchPhase>) {
    let inside = frame(ctx, area, "One hole punch", "");
    let Some(punch) = punch else { return ctx.placeholder(inside, "no node has punched a hole yet") };
    let theme = ctx.theme;
    let lanes = Lanes::new(inside);
    let [first, via, second] = [punch.sides[0].node, punch.via, punch.sides[1].node].map(|node| ctx.snapshot.node_name(node));

    draw_head(ctx, &lanes, punch, [&first, &via, &second]);
    for row in lanes.body.rows() {
        draw_lifelines(ctx, row, &lanes);
    }

    let shown = arrows(punch, [&first, &second]).into_iter().filter(|arrow| until.is_none_or(|until| arrow.phase <= until));
    for (position, arrow) in shown.enumerate() {
        let row = lanes.row(position);
        let style = if until.is_none_or(|until| arrow.phase == until) { theme.accent.bold() } else { theme.text };
        ctx.line(row).put(&format::seconds(arrow.at), theme.label);
        draw_arrow(ctx, row, &lanes, &arrow, style);
    }
}

fn draw_head(ctx: &mut RenderContext<'_>, lanes: &Lanes, punch: &HolePunch, [first, via, second]: [&str; 3]) {
    let theme = ctx.theme;
    let [left, middle, right] = lanes.nodes;
    let home = ctx.glyphs.router;

    let names = layout::row(lanes.head, 0);
    let public = format!("{via}, public");
    let last = format!("{second} {home}");
    ctx.line(span(names, left, middle)).put(&format!("{home} {first}"), theme.title);
    ctx.line(span(names, middle.saturating_sub(width(&public) as u16 / 2), right)).put(&public, theme.title);
    ctx.line(span(names, middle, right + 1)).end_at(width(&last)).put(&last, theme.title);

    // Each node is told the address of the other one's router.
    let routers = layout::row(lanes.head, 1);
    let [near, far] = [1, 0].map(|side| format!("NAT router {}", punch.sides[side].target.ip()));
    ctx.line(span(routers, lanes.routers[0], middle)).put(&near, theme.warn);
    ctx.line(span(routers, middle + 1, lanes.routers[1] + 1)).end_at(width(&far)).put(&far, theme.warn);
}

fn draw_lifelines(ctx: &mut RenderContext<'_>, row: Rect, lanes: &Lanes) {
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

/// Its line leaves a hole in each router that it passes.
fn draw_arrow(ctx: &mut RenderContext<'_>, row: Rect, lanes: &Lanes, arrow: &Arrow, style: Style) {
    let [line, to_left, to_right] = ctx.glyphs.set.choose(["─", "◀", "▶"], ["-", "<", ">"]);
    let from = lanes.nodes[arrow.from as usize];
    let to = lanes.nodes[arrow.to as usize];

    let between = span(row, from.min(to) + 1, from.max(to));
    let shaft = line.repeat(usize::from(between.width).saturating_sub(1));
    let text = if from < to { format!("{shaft}{to_right}") } else { format!("{to_left}{shaft}") };
    ctx.line(between).put(&text, style);

    let label = format!(" {} ", arrow.label);
    let area = lanes.label_area(row, arrow);
    ctx.line(area).skip(usize::from(area.width).saturating_sub(width(&label)) / 2).put(&label, style);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_stand_between_their_nodes_and_the_public_one() {
        for columns in 0..130 {
            let Lanes { nodes, routers, .. } = Lanes::new(Rect::new(1, 0, columns, 16));
            assert!([nodes[0], routers[0], nodes[1], routers[1], nodes[2]].is_sorted(), "{columns}");
        }
    }

    #[test]
    fn all_messages_fit_and_spread_out_where_they_can() {
        for (rows, step) in [(9, 1), (16, 2), (40, 3)] {
            let lanes = Lanes::new(Rect::new(1, 0, 78, rows));
            assert_eq!(lanes.step, step);
            assert!(!lanes.row(usize::from(MESSAGES) - 1).is_empty());
        }
    }
}
