//! The bandwidth chart of the last minute: received bytes above a line, and sent bytes below it,
//! each with its current rate and its total.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::widgets::area_chart::{self, Side};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::proto::UplinkReading;
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use rumormill_scenario::values::format;

/// The number of seconds that the bandwidth chart covers.
const SECONDS: usize = 60;
/// The lowest full-scale value of the bandwidth chart, in bytes per second, so that a single ping
/// does not look like a flood.
const MIN_SCALE: u64 = 200;
/// The minimum height of a direction's chart at which its label gets a row of its own. With fewer
/// rows, the label goes beside the chart, and the scale into the panel's caption.
const ROOM_FOR_LABEL: u16 = 2;
/// The width of the axis that gives the scale, including the gap after it.
const AXIS: u16 = format::RATE_WIDTH as u16 + 1;
/// The columns that a frame's top line needs besides its title and its caption.
const AROUND_CAPTION: usize = 7;
/// The width from which the panel has room for a long caption beside its title.
const WIDE_PANEL: u16 = 44;

/// The total traffic, in bytes per second, from which the chart names its main sender.
const NOTABLE_RATE: u64 = 100_000;
/// The percentage of all traffic that a node has to send to be named as the main sender.
const MAIN_SHARE: u64 = 60;

/// The chart data for the traffic in one direction.
struct Series {
    symbol: &'static str,
    label: &'static str,
    style: Style,
    /// The traffic samples in bytes per second, one for each second, oldest first.
    rates: Vec<u64>,
    /// The bytes since the start, or `None` if they aren't known.
    total: Option<u64>,
    side: Side,
}

impl Series {
    fn peak(&self) -> u64 {
        self.rates.iter().copied().max().unwrap_or(0)
    }

    /// Draws the label in a row of its own, and the chart beside an axis with its `scale`.
    fn draw_with_axis(&self, ctx: &mut RenderContext<'_>, area: Rect, scale: u64) {
        let (label, rest) = self.outer_row(area);
        let (axis, chart) = layout::left(rest, AXIS);
        let (top_of_axis, _) = self.outer_row(axis);
        let style = ctx.theme.label;

        self.draw_label(ctx, label, None);
        ctx.line(top_of_axis).right(format::RATE_WIDTH, &format::rate(scale), style);
        self.draw_chart(ctx, chart, scale);
    }

    /// Draws the label and the chart side by side.
    fn draw_in_one_row(&self, ctx: &mut RenderContext<'_>, area: Rect, scale: u64) {
        let columns = 2 + self.label.len() + 1 + format::RATE_WIDTH + 1 + format::BYTES_WIDTH;
        let (label, rest) = layout::left(area, columns as u16);
        self.draw_label(ctx, label, None);
        self.draw_chart(ctx, layout::left(rest, 1).1, scale);
    }

    /// Splits an area into the row that is farthest from the chart's baseline, and the rest.
    fn outer_row(&self, area: Rect) -> (Rect, Rect) {
        match self.side {
            Side::Above => layout::top(area, 1),
            Side::Below => {
                let (rest, row) = layout::bottom(area, 1);
                (row, rest)
            }
        }
    }

    /// Draws the current rate, and at the right a `remark` or else the total.
    fn draw_label(&self, ctx: &mut RenderContext<'_>, row: Rect, remark: Option<&str>) {
        let theme = ctx.theme;
        let rate = self.rates.last().copied().unwrap_or(0);
        let mut writer = ctx.line(row);
        writer.put(self.symbol, self.style).skip(1).put(self.label, theme.label).skip(1);
        writer.put(&format::rate(rate), theme.title);

        let texts = match (remark, self.total.map(format::bytes)) {
            (Some(remark), _) => vec![remark.to_owned()],
            (None, Some(total)) => vec![format!("{total} in total"), total],
            (None, None) => Vec::new(),
        };
        if let Some(text) = texts.iter().find(|text| text.len() < writer.room()) {
            writer.end_at(text.len()).put(text, theme.label);
        }
    }

    fn draw_chart(&self, ctx: &mut RenderContext<'_>, area: Rect, scale: u64) {
        let columns = along_time_axis(&self.rates, area.width.into());
        area_chart::draw(ctx, area, &columns, scale, self.side, self.style);
    }
}

/// Formats a node's or a peer's rate, given in bytes per second, for a table cell. Returns an empty
/// string while the node's rates are unknown.
pub(crate) fn rate(node: &NodeSnapshot, bytes: u64) -> String {
    if node.lacks_rates { String::new() } else { format::bytes(bytes) }
}

/// Returns a note such as `95% from bob to carol`, if one of several nodes currently sends most of
/// the traffic.
fn main_sender(snapshot: &Snapshot) -> Option<String> {
    let all = snapshot.nodes.iter().map(|node| node.rate().1).fold(0, u64::saturating_add);
    if snapshot.nodes.len() < 2 || all < NOTABLE_RATE {
        return None;
    }

    let share = |bytes: u64| bytes.saturating_mul(100) / all;
    let sender = snapshot.nodes.iter().find(|node| share(node.rate().1) >= MAIN_SHARE)?;
    Some(match sender.peers.iter().find(|peer| share(peer.rate.1) >= MAIN_SHARE) {
        Some(peer) => format!("{}% from {} to {}", share(peer.rate.1), sender.name, peer.name),
        None => format!("{}% from {}", share(sender.rate().1), sender.name),
    })
}

/// Returns the caption for a measured uplink, in a form that fits a panel of `width`.
fn uplink_note(uplink: UplinkReading, width: u16) -> String {
    let rate = format::rate(uplink.rate);
    match (uplink.is_full, width >= WIDE_PANEL) {
        (true, true) => format!("uplink full at {rate}"),
        (true, false) => "uplink full".to_owned(),
        (false, true) => format!("can send about {rate}"),
        (false, false) => format!("max ~{rate}"),
    }
}

/// Returns the bytes that a node, or all nodes together, have received and sent. Returns `None` if
/// a watcher doesn't know about the connections that ended before it began.
fn totals(snapshot: &Snapshot, node: Option<&NodeSnapshot>) -> Option<(u64, u64)> {
    let nodes = match node {
        Some(node) => std::slice::from_ref(node),
        None if snapshot.viewpoint().is_watching() => &snapshot.nodes,
        // These totals go on when a node restarts.
        None => return Some((snapshot.totals.bytes_in, snapshot.totals.bytes_out)),
    };
    if nodes.iter().any(|node| node.lacks_history) {
        return None;
    }

    let received = nodes.iter().map(|node| node.bytes.0).fold(0, u64::saturating_add);
    let sent = nodes.iter().map(|node| node.bytes.1).fold(0, u64::saturating_add);
    Some((received, sent))
}

/// Returns the charts for a node, or for all nodes together: received bytes, and then sent ones.
fn series(ctx: &RenderContext<'_>, node: Option<&NodeSnapshot>) -> Vec<Series> {
    let snapshot = ctx.snapshot;
    let samples = node.map_or(&snapshot.traffic, |node| &node.traffic);
    let last_minute = &samples[samples.len().saturating_sub(SECONDS)..];
    let totals = totals(snapshot, node);

    let [down, up] = ctx.glyphs.set.choose(["▼", "▲"], ["v", "^"]);
    let received = Series {
        symbol: down,
        label: "in ",
        style: ctx.theme.inbound,
        rates: last_minute.iter().map(|sample| sample.bytes_in).collect(),
        total: totals.map(|(received, _)| received),
        side: Side::Above,
    };
    // A closed cluster needs only one chart, because whatever its nodes send, they also receive.
    if node.is_none() && snapshot.nodes.len() > 1 && snapshot.external_peers.is_empty() {
        return vec![Series { label: "all nodes", ..received }];
    }

    let sent = Series {
        symbol: up,
        label: "out",
        style: ctx.theme.outbound,
        rates: last_minute.iter().map(|sample| sample.bytes_out).collect(),
        total: totals.map(|(_, sent)| sent),
        side: Side::Below,
    };
    vec![received, sent]
}

/// Returns whether a node, or every node, runs but hasn't been read twice yet.
fn is_measuring(snapshot: &Snapshot, node: Option<&NodeSnapshot>) -> bool {
    let lacks_rates = |node: &NodeSnapshot| node.is_running() && node.lacks_rates;
    match node {
        Some(node) => lacks_rates(node),
        None => !snapshot.nodes.is_empty() && snapshot.nodes.iter().all(lacks_rates),
    }
}

/// Draws the traffic of a node, or of all nodes together.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: Option<&NodeSnapshot>) {
    let title = node.map_or_else(|| "Bandwidth".to_owned(), |node| ctx.title_of("Bandwidth", node));
    if is_measuring(ctx.snapshot, node) {
        let inside = ctx.frame(area, &title, "");
        return ctx.placeholder(inside, "not measured yet");
    }

    let series = series(ctx, node);
    let uplink = node.and_then(|node| node.uplink).map(|uplink| uplink_note(uplink, area.width));
    let remark = if node.is_some() { uplink.clone() } else { main_sender(ctx.snapshot) };
    let chart = Chart {
        title,
        remark: remark.unwrap_or_else(|| "last minute".to_owned()),
        uplink,
        scale: series.iter().map(Series::peak).fold(MIN_SCALE, u64::max),
        series,
    };

    let rows = ctx.inside_frame(area).height / chart.series.len() as u16;
    if rows >= ROOM_FOR_LABEL {
        chart.draw_with_axes(ctx, area, rows);
    } else {
        chart.draw_in_single_rows(ctx, area);
    }
}

/// Everything that the panel shows.
struct Chart {
    title: String,
    /// The panel's caption: the node's uplink, the main sender, or else the chart's period.
    remark: String,
    uplink: Option<String>,
    /// The bytes per second that fill a chart. The directions share it, so that they can be
    /// compared.
    scale: u64,
    series: Vec<Series>,
}

impl Chart {
    /// Draws the panel with `rows` rows for each direction.
    fn draw_with_axes(&self, ctx: &mut RenderContext<'_>, area: Rect, rows: u16) {
        let inside = layout::inset(ctx.frame(area, &self.title, &self.remark));
        let (_, mut rest) = layout::bottom(inside, rows * self.series.len() as u16);
        for series in &self.series {
            let (own, below) = layout::top(rest, rows);
            series.draw_with_axis(ctx, own, self.scale);
            rest = below;
        }
    }

    /// Draws the panel with one row for each direction. The scale goes into the caption, where it
    /// takes precedence over the remark.
    fn draw_in_single_rows(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let scale = format!("scale {}", format::rate(self.scale));
        let both = ctx.join([Some(scale.clone()), Some(self.remark.clone())]);
        let has_room = width(&self.title) + width(&both) + AROUND_CAPTION <= area.width.into();
        let caption = if has_room { both } else { scale };

        let inside = layout::inset(ctx.frame(area, &self.title, &caption));
        for (position, series) in self.series.iter().enumerate() {
            let row = layout::row(inside, position);
            match &self.uplink {
                // The uplink's limit says more than one row of a chart.
                Some(uplink) if !has_room && series.side == Side::Below => {
                    series.draw_label(ctx, row, Some(uplink));
                }
                _ => series.draw_in_one_row(ctx, row, self.scale),
            }
        }
    }
}

/// Resamples per-second rates to the chart's columns, taking the highest rate in each. Columns from
/// before the first sample are left out.
fn along_time_axis(rates: &[u64], columns: usize) -> Vec<u64> {
    let highest = |from_right: usize| {
        let first = from_right * SECONDS / columns;
        let end = (from_right + 1) * SECONDS / columns;
        rates.iter().rev().skip(first).take((end - first).max(1)).copied().max()
    };
    (0..columns).rev().filter_map(highest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::{Peer, TrafficSample};

    /// Two nodes, each with what it sends to its two peers.
    fn sending(rates: [[u64; 2]; 2]) -> Option<String> {
        let node = |(name, rates): (&str, [u64; 2])| NodeSnapshot {
            name: name.to_owned(),
            peers: (0..2)
                .map(|peer| Peer {
                    name: format!("p{peer}"),
                    rate: (0, rates[peer]),
                    ..Peer::default()
                })
                .collect(),
            traffic: vec![TrafficSample {
                bytes_out: rates.iter().sum(),
                ..TrafficSample::default()
            }],
            ..NodeSnapshot::default()
        };
        main_sender(&Snapshot {
            nodes: ["ann", "ben"].into_iter().zip(rates).map(node).collect(),
            ..Snapshot::default()
        })
    }

    #[test]
    fn sender_of_most_of_much_traffic_is_named() {
        assert_eq!(sending([[20_000, 20_000], [0, 60_000]]).as_deref(), Some("60% from ben to p1"));
        assert_eq!(sending([[20_000, 20_000], [1, 59_999]]).as_deref(), Some("60% from ben"));
        assert_eq!(sending([[20_001, 20_000], [0, 59_999]]), None);
        assert_eq!(sending([[0, 0], [0, NOTABLE_RATE - 1]]), None);
    }

    #[test]
    fn columns_follow_the_time_axis() {
        let rates: Vec<u64> = (1..=30).collect();
        assert_eq!(
            along_time_axis(&rates, 6),
            [10, 20, 30],
            "half a minute fills half of the columns"
        );
        assert_eq!(along_time_axis(&rates, 120).len(), 60);
    }
}
