//! The bandwidth chart of the last minute: received bytes above a line, and sent bytes below it.

use crate::canvas::layout;
use crate::state::RenderContext;
use crate::widgets::area_chart::{self, Side};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::proto::UplinkReading;
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot, TrafficSample};
use rumormill_scenario::values::format;

/// The number of seconds that the bandwidth chart covers.
const SECONDS: usize = 60;
/// The lowest full-scale value of the bandwidth chart, in bytes per second, so that a single ping
/// does not look like a flood.
const MIN_SCALE: u64 = 200;
/// The minimum chart height at which the rate's label gets a row of its own. With fewer rows, it
/// goes beside the chart.
const ROOM_FOR_LABEL: u16 = 3;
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
}

impl Series {
    fn peak(&self) -> u64 {
        self.rates.iter().copied().max().unwrap_or(0)
    }

    fn draw(
        &self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        max: u64,
        side: Side,
        has_label_row: bool,
    ) {
        let theme = ctx.theme;
        let area = layout::inset(area);
        let (label, chart) = match side {
            _ if !has_label_row => {
                let (beside, chart) =
                    layout::left(area, (self.label.len() + format::RATE_WIDTH + 4) as u16);
                (if side == Side::Above { layout::bottom(beside, 1).1 } else { beside }, chart)
            }
            Side::Above => layout::top(area, 1),
            Side::Below => (layout::bottom(area, 1).1, layout::bottom(area, 1).0),
        };
        let now = self.rates.last().copied().unwrap_or(0);
        let peak = format!("peak {}", format::rate(self.peak()));
        let mut writer = ctx.line(label);
        writer
            .put(self.symbol, self.style)
            .skip(1)
            .put(self.label, theme.label)
            .skip(1)
            .put(&format::rate(now), theme.title);
        if writer.room() > peak.len() {
            writer.end_at(peak.len()).put(&peak, theme.label);
        }
        area_chart::draw(
            ctx,
            chart,
            &along_time_axis(&self.rates, chart.width.into()),
            max.max(MIN_SCALE),
            side,
            self.style,
        );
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

/// Draws the traffic of a node, or of all nodes together.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: Option<&NodeSnapshot>) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let title = node.map_or_else(|| "Bandwidth".to_owned(), |node| ctx.title_of("Bandwidth", node));
    let note = match node {
        Some(node) => node.uplink.map(|uplink| uplink_note(uplink, area.width)),
        None => main_sender(snapshot),
    };
    let inside = ctx.frame(area, &title, note.as_deref().unwrap_or("last minute"));
    let is_measuring = |node: &NodeSnapshot| node.is_running() && node.lacks_rates;
    if node.map_or_else(
        || !snapshot.nodes.is_empty() && snapshot.nodes.iter().all(is_measuring),
        is_measuring,
    ) {
        return ctx.placeholder(inside, "not measured yet");
    }

    let samples = node.map_or(&snapshot.traffic, |node| &node.traffic);
    let rates = |bytes: fn(&TrafficSample) -> u64| {
        samples[samples.len().saturating_sub(SECONDS)..].iter().map(bytes).collect()
    };
    let [down, up] = ctx.glyphs.set.choose(["▼", "▲"], ["v", "^"]);
    let received = Series {
        symbol: down,
        label: "in ",
        style: theme.inbound,
        rates: rates(|sample| sample.bytes_in),
    };
    // A closed cluster needs only one chart, because whatever its nodes send, they also receive.
    if node.is_none() && snapshot.nodes.len() > 1 && snapshot.external_peers.is_empty() {
        let all = Series { label: "all nodes", ..received };
        return all.draw(ctx, inside, all.peak(), Side::Above, inside.height >= ROOM_FOR_LABEL);
    }
    let sent = Series {
        symbol: up,
        label: "out",
        style: theme.outbound,
        rates: rates(|sample| sample.bytes_out),
    };
    let half = inside.height / 2;
    let (above, below) = layout::top(layout::bottom(inside, 2 * half).1, half);
    // Both charts use one scale, so that the directions can be compared.
    let max = received.peak().max(sent.peak());
    received.draw(ctx, above, max, Side::Above, half >= ROOM_FOR_LABEL);
    sent.draw(ctx, below, max, Side::Below, half >= ROOM_FOR_LABEL);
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
    use rumormill_scenario::state::model::Peer;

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
