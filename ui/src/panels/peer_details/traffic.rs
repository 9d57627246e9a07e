//! The bytes that a connection has carried in each direction, by kind of message.

use crate::canvas::layout;
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::Peer;
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// Columns of a number with the gap before it.
const NUMBER: usize = format::BYTES_WIDTH + 2;
/// Columns of the longest common name of a kind, and of the longest one.
const KIND: usize = 13;
const MAX_KIND: usize = 22;
/// Columns of the shortest bar that is worth drawing.
const MIN_BAR: usize = 3;

#[derive(Debug, PartialEq, Eq)]
struct Row<'a> {
    kind: &'a str,
    /// Received and sent.
    bytes: (u64, u64),
}

/// The busiest first. They add up to the connection's total.
fn rows(peer: &Peer) -> Vec<Row<'_>> {
    let kinds = peer.kinds.as_deref().unwrap_or_default();
    let mut rows: Vec<Row<'_>> = kinds.iter().map(|traffic| Row { kind: &traffic.kind, bytes: traffic.bytes }).collect();
    rows.shared_sort_by_key(|row| Reverse(row.bytes.0.saturating_add(row.bytes.1)));

    let rest = rows.iter().fold(peer.bytes, |rest, row| (rest.0.saturating_sub(row.bytes.0), rest.1.saturating_sub(row.bytes.1)));
    if rest != (0, 0) {
        rows.push(Row { kind: if rows.is_empty() { "all kinds" } else { "unknown" }, bytes: rest });
    }
    rows
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, peer: &Peer, has_left: bool, scroll: &mut Scroll) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, "Traffic", if has_left { "while connected" } else { "since connected" });
    let inside = layout::inset(inside);
    let room = usize::from(inside.width).saturating_sub(2 * NUMBER);
    let kind = if room > KIND + MIN_BAR { (room / 2).clamp(KIND, MAX_KIND) } else { room };
    let bar = room.saturating_sub(kind + 1);

    let (header, list) = layout::top(inside, u16::from(inside.height > 1));
    let [inbound, outbound] = ctx.glyphs.set.choose(["▼ in", "▲ out"], ["in", "out"]);
    ctx.line(header).left(kind, "kind", theme.label).right(NUMBER, inbound, theme.inbound).end_at(NUMBER).right(
        NUMBER,
        outbound,
        theme.outbound,
    );

    let rows = rows(peer);
    let busiest = rows.iter().map(|row| row.bytes.0).max().unwrap_or(0);
    let visible = scroll.visible(list.height.into(), rows.len());
    ctx.mark_cut(&visible, rows.len());
    for (at, position) in layout::rows(list, visible) {
        let Row { kind: name, bytes: (received, sent) } = rows[position];
        let mut writer = ctx.line(at);
        writer.left(kind, name, theme.text).right(NUMBER, &format::bytes(received), theme.text);
        if bar > 0 {
            writer.skip(1).bar(bar, received as f64, busiest as f64, theme.inbound, theme.border);
        }
        writer.end_at(NUMBER).right(NUMBER, &format::bytes(sent), theme.text);
    }
    if peer.kinds.is_none() {
        ctx.line(layout::row(list, rows.len())).put("not counted by kind here", theme.label);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::KindTraffic;

    #[test]
    fn rows_add_up_to_the_total() {
        let kind = |name: &'static str, bytes| KindTraffic { kind: name.into(), bytes, ..KindTraffic::default() };
        let peer = Peer {
            bytes: (1_000, 30),
            kinds: Some([kind("ping", (10, 20)), kind("block", (900, 10))].into()),
            ..Peer::default()
        };
        let expected = [("block", (900, 10)), ("ping", (10, 20)), ("unknown", (90, 0))];
        assert_eq!(rows(&peer), expected.map(|(kind, bytes)| Row { kind, bytes }));
    }
}
