//! How far a node is with the three steps of its download.

use super::digits::{self, DigitSize};
use super::{frame, spot_cells};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::NodeSnapshot;
use rumormill_scenario::values::format;

const STEPS: u16 = 3;
/// The width in columns of the label before a progress bar.
const LABEL: u16 = 14;
/// Columns between a bar and its count.
const GAP: u16 = 2;
/// The minimum width in columns that large digits must leave for a progress bar.
const MIN_BAR: u16 = 24;

/// A node's sync progress: how many headers and blocks it has downloaded, and how many there are.
pub(super) struct Progress {
    pub headers: u64,
    downloaded: u64,
    whole: u64,
}

impl Progress {
    pub(super) fn of(node: &NodeSnapshot) -> Self {
        let sync = &node.sync;
        // The counts are kept at or above the height, because a node reports each new tip, but its
        // other progress only now and then.
        let received =
            node.peers.iter().fold(0_u64, |sum, peer| sum.saturating_add(peer.received_blocks));
        let headers = sync.headers.max(node.height);
        let downloaded =
            sync.start.saturating_add(sync.downloaded.max(received)).clamp(node.height, headers);
        Self { headers, downloaded, whole: sync.target.max(headers) }
    }
}

struct Step {
    label: &'static str,
    /// A remark that is shown below the progress bar's label, if there is room.
    remark: String,
    count: u64,
    /// The subject by which a slide's note can mention this progress bar's count, so that the count
    /// is highlighted.
    subject: MentionTarget,
    style: Style,
}

/// The layout of the three progress bars of a chain download.
#[derive(Debug, PartialEq, Eq)]
struct BarLayout {
    /// The height of a progress bar, in rows.
    thickness: u16,
    /// The number of rows from one progress bar to the next.
    pitch: u16,
    size: DigitSize,
    /// The width in columns of the count after a progress bar.
    counts: u16,
}

impl BarLayout {
    /// Lays out the progress bars in an area. `total` is the formatted goal, which no count is
    /// wider than.
    fn new(area: Rect, total: &str, has_large_type: bool) -> Self {
        let pitch = ((area.height + 1) / STEPS).max(1);
        let thickness = (pitch - 1).max(1);
        let room = usize::from(area.width.saturating_sub(LABEL + MIN_BAR + GAP));

        let mut sizes = [DigitSize::Tall, DigitSize::Wide, DigitSize::Narrow].into_iter();
        match sizes
            .find(|size| has_large_type && size.rows() <= thickness && size.columns(total) <= room)
        {
            Some(size) => Self { thickness, pitch, size, counts: size.columns(total) as u16 },
            None => Self {
                thickness,
                pitch,
                size: DigitSize::Text,
                counts: (2 * width(total) + " of ".len()) as u16,
            },
        }
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let theme = ctx.theme;
    let progress = Progress::of(node);
    let total = format::exact(progress.whole);
    let rate = node.sync.speed().map(|speed| format!("{} blocks/s", format::decimal(speed)));
    let note = ctx.join([rate, node.sync.eta.map(format::time_left)]);
    let inside = frame(ctx, area, &format!("Chain of {}", node.name), &note);
    spot_cells(ctx, ctx.last_frame.title, &MentionTarget::Node(node.index));
    if !node.is_running() {
        return ctx.placeholder(inside, &format!("{} isn't running yet", node.name));
    }

    let bars = BarLayout::new(inside, &total, ctx.glyphs.set.choose(true, false));
    let mut rest = inside;
    for step in steps(ctx, node, &progress) {
        let band;
        (band, rest) = layout::top(rest, bars.pitch);
        let (label, right) = layout::left(layout::top(band, bars.thickness).0, LABEL);
        let (bar, count) = layout::left(right, right.width.saturating_sub(GAP + bars.counts));

        ctx.line(label).put(step.label, theme.title);
        ctx.line(layout::row(label, 1)).put(&step.remark, theme.label);
        if bars.size != DigitSize::Text {
            ctx.line(layout::bottom(label, 1).1).put(&format!("goal {total}"), theme.label);
        }
        draw_bar(ctx, bar, &step, progress.whole, bars.pitch > bars.thickness);
        draw_count(ctx, layout::left(count, GAP).1, &step, &total, bars.size);
    }
}

fn steps(
    ctx: &RenderContext<'_>,
    node: &NodeSnapshot,
    progress: &Progress,
) -> [Step; STEPS as usize] {
    let theme = ctx.theme;
    let sources = node.peers.iter().filter(|peer| peer.received_blocks > 0).count() as u64;
    [
        Step {
            label: "headers",
            remark: node.sync.from.as_ref().map(|peer| format!("from {peer}")).unwrap_or_default(),
            count: progress.headers,
            subject: MentionTarget::Value(format::exact(progress.headers)),
            style: theme.link,
        },
        Step {
            label: "downloaded",
            remark: if sources == 0 {
                String::new()
            } else {
                format!("from {}", format::plural(sources, "peer", "peers"))
            },
            count: progress.downloaded,
            subject: MentionTarget::Value(format::plural(progress.downloaded, "block", "blocks")),
            style: theme.accent,
        },
        Step {
            label: "validated",
            remark: String::new(),
            count: node.height,
            subject: MentionTarget::Block(node.height),
            style: theme.ok,
        },
    ]
}

/// Draws a progress bar. If there is no gap below the bar, it is drawn with shorter block
/// characters, since full-height ones would merge with the next bar.
fn draw_bar(ctx: &mut RenderContext<'_>, area: Rect, step: &Step, whole: u64, has_gap: bool) {
    let theme = ctx.theme;
    let [full, track] =
        ctx.glyphs.set.choose(if has_gap { ["█", "░"] } else { ["▆", "▁"] }, ["#", "."]);
    let columns = usize::from(area.width);
    let share = step.count.min(whole) as f64 / whole.max(1) as f64;
    let filled = ((share * columns as f64) as usize).max((step.count > 0).into()).min(columns);

    for row in area.rows() {
        ctx.line(row)
            .put(&full.repeat(filled), step.style)
            .put(&track.repeat(columns - filled), theme.border);
    }
}

fn draw_count(ctx: &mut RenderContext<'_>, area: Rect, step: &Step, total: &str, size: DigitSize) {
    let theme = ctx.theme;
    let count = format::exact(step.count);
    // Only small digits are drawn highlighted. Large ones stand out anyway, and count as shown too.
    let style = ctx.spot(&step.subject, theme.title);

    if size == DigitSize::Text {
        ctx.line(area).right(width(total), &count, style).put(&format!(" of {total}"), theme.label);
    } else {
        let indent = area.width.saturating_sub(size.columns(&count) as u16);
        digits::draw(ctx, layout::left(area, indent).1, &count, size, step.style);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_and_counts_grow_with_the_panel() {
        let bars = [(78, 3), (78, 8), (78, 16), (124, 28)]
            .map(|(width, height)| BarLayout::new(Rect::new(0, 0, width, height), "20,000", true));
        assert_eq!(bars.each_ref().map(|bars| bars.thickness), [1, 2, 4, 8]);
        assert_eq!(
            bars.map(|bars| bars.size),
            [DigitSize::Text, DigitSize::Text, DigitSize::Narrow, DigitSize::Tall]
        );
    }
}
