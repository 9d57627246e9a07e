//! The bytes that a connection has carried in each direction, by kind of message.

use super::{dropped, is_duplicate};
use crate::canvas::layout::{self, Size};
use crate::state::RenderContext;
use crate::style::theme::Theme;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{KindTraffic, Peer};
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// The width of a byte count, including the gap before it.
const NUMBER: usize = format::BYTES_WIDTH + 2;
/// The width of the longest common name of a message kind.
const KIND: usize = 13;
/// The width of the longest name of any message kind.
const MAX_KIND: usize = 22;
/// The width of the shortest bar that is worth drawing.
const MIN_BAR: usize = 3;
/// The number of rows that the traffic list gets before one is reserved for the remark below it.
const MIN_ROWS: usize = 5;
/// The minimum height at which the traffic list has a header. With fewer rows, it would leave none
/// for the busiest kind.
const ROOM_FOR_HEADER: u16 = 3;

#[derive(Debug, PartialEq, Eq)]
struct Row {
    kind: String,
    /// The bytes received and the bytes sent for this kind of message.
    bytes: (u64, u64),
}

/// Returns at most `room` rows of a peer's traffic by message kind, the busiest first. They add up
/// to the connection's total.
fn rows(peer: &Peer, room: usize) -> Vec<Row> {
    let mut kinds: Vec<_> = peer.kinds.as_deref().unwrap_or_default().iter().collect();
    kinds.sort_by_key(|kind| Reverse(kind.bytes.0.saturating_add(kind.bytes.1)));

    let needed = kinds.len() + usize::from(remainder(peer, &kinds) != (0, 0));
    let named = if needed <= room { kinds.len() } else { room.saturating_sub(1) };
    let (busiest, others) = kinds.split_at(named);
    let mut rows: Vec<Row> =
        busiest.iter().map(|kind| Row { kind: kind.kind.to_string(), bytes: kind.bytes }).collect();

    if named < needed {
        let kind = match (named, others.len()) {
            (0, _) => "all kinds".to_owned(),
            (_, 0) => "unknown".to_owned(),
            (_, count) => format::plural(count as u64, "other", "others"),
        };
        rows.push(Row { kind, bytes: remainder(peer, busiest) });
    }
    rows
}

/// Returns the bytes received and sent on a connection that are not of these message kinds.
fn remainder(peer: &Peer, kinds: &[&KindTraffic]) -> (u64, u64) {
    kinds.iter().fold(peer.bytes, |rest, kind| {
        (rest.0.saturating_sub(kind.bytes.0), rest.1.saturating_sub(kind.bytes.1))
    })
}

/// Returns the remark below the traffic list, usually about dropped messages. Duplicates are normal
/// in gossip, so any other reason takes precedence.
fn remark(theme: &Theme, peer: &Peer) -> Option<(String, Style)> {
    match peer.drops.iter().max_by_key(|(reason, count)| (!is_duplicate(reason), *count)) {
        Some((reason, count)) => {
            let style = if is_duplicate(reason) { theme.label } else { theme.warn };
            Some((format!("dropped {}", dropped(reason, *count)), style))
        }
        None if peer.kinds.is_none() => Some(("not counted by kind here".to_owned(), theme.label)),
        None => None,
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, peer: &Peer, has_left: bool) {
    let theme = ctx.theme;
    let period = if has_left { "while connected" } else { "since connected" };
    let has_header =
        area.height.saturating_sub(Size::of(ctx.buf.area).border_rows()) >= ROOM_FOR_HEADER;
    let note = if has_header { period } else { "total in, out" };
    let inside = ctx.frame(area, "Traffic", note);
    let inside = layout::inset(inside);
    let room = usize::from(inside.width).saturating_sub(2 * NUMBER);
    let kind = if room > KIND + MIN_BAR { (room / 2).clamp(KIND, MAX_KIND) } else { room };
    let bar = room.saturating_sub(kind + 1);

    let (header, list) = layout::top(inside, u16::from(has_header));
    let [inbound, outbound] = ctx.glyphs.set.choose(["▼ in", "▲ out"], ["in", "out"]);
    ctx.line(header)
        .left(kind, "kind", theme.label)
        .right(NUMBER, inbound, theme.inbound)
        .end_at(NUMBER)
        .right(NUMBER, outbound, theme.outbound);

    let height = usize::from(list.height);
    let rows = rows(peer, if height > MIN_ROWS { height - 1 } else { height });
    let busiest = rows.iter().map(|row| row.bytes.0).max().unwrap_or(0);
    for (at, position) in layout::rows(list, 0..rows.len()) {
        let Row { kind: ref name, bytes: (received, sent) } = rows[position];
        let mut writer = ctx.line(at);
        writer.left(kind, name, theme.text).right(NUMBER, &format::bytes(received), theme.text);
        if bar > 0 {
            writer.skip(1).bar(bar, received as f64, busiest as f64, theme.inbound, theme.border);
        }
        writer.end_at(NUMBER).right(NUMBER, &format::bytes(sent), theme.text);
    }

    if height > rows.len()
        && let Some((text, style)) = remark(theme, peer)
    {
        ctx.line(layout::bottom(list, 1).1).put(&text, style);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_add_up_to_the_total() {
        let kind = |name: &'static str, bytes| KindTraffic {
            kind: name.into(),
            bytes,
            ..KindTraffic::default()
        };
        let peer = Peer {
            bytes: (1_000, 30),
            kinds: Some([kind("ping", (10, 20)), kind("block", (900, 10))].into()),
            ..Peer::default()
        };
        let expected = [("block", (900, 10)), ("ping", (10, 20)), ("unknown", (90, 0))];
        let row = |(kind, bytes): (&str, _)| Row { kind: kind.to_owned(), bytes };
        assert_eq!(rows(&peer, 3), expected.map(row));
        assert_eq!(rows(&peer, 2), [("block", (900, 10)), ("1 other", (100, 20))].map(row));
        assert_eq!(rows(&peer, 1), [row(("all kinds", peer.bytes))]);
    }
}
