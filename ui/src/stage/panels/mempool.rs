//! The pending payments as columns, the highest fee first: those that a miner has selected for the
//! next block, and then the others.

use super::phrase::Phrase;
use super::{frame, named};
use crate::canvas::layout;
use crate::canvas::line_writer::{EIGHTHS, width};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage};
use rumormill_scenario::state::model::{AccountId, BlockPlace, PaymentStatus, Snapshot, Transfer};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// The width in columns, including margins, of the line between the next block's payments and the
/// others.
const DIVIDER: u16 = 2;
/// The most columns from one payment's bar to the next in the mempool chart.
const MAX_STEP: usize = 24;
/// How many of the latest blocks are assumed not to have reached all nodes yet.
const SPREADING_BLOCKS: usize = 3;
/// Columns between two entries of the legend.
const GAP: u16 = 2;
/// The number of columns, to the right of the divider, that the legend needs for its full wording.
const ROOM_FOR_LEGEND: u16 = 54;

/// What sets a pending payment apart in the mempool chart, beyond its fee.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Plain,
    /// The payment was in a block that a reorg has dropped.
    Returned,
    /// No fee can get the payment into the next block, because an earlier one of its sender has to
    /// go first.
    HeldBack,
    /// The payment offers a high enough fee, but the miner hasn't selected it.
    LeftOut,
}

impl Kind {
    fn symbol(self, ctx: &RenderContext<'_>) -> &'static str {
        let set = ctx.glyphs.set;
        match self {
            Self::Plain => set.choose("█", "#"),
            Self::Returned => set.choose("▓", "%"),
            Self::HeldBack => set.choose("▒", "+"),
            Self::LeftOut => set.choose("░", "."),
        }
    }
}

/// The pending payments in the mempool chart, in the order in which they are drawn.
struct Queue {
    transfers: Vec<Transfer>,
    /// The kind of each pending payment, in the same order as the transfers.
    kinds: Vec<Kind>,
    /// How many of the pending payments are selected for the next block, or `None` if no miner has
    /// reported that, as in old recordings.
    selected: Option<usize>,
}

impl Queue {
    fn new(snapshot: &Snapshot, block_capacity: u64) -> Self {
        let has_selection = snapshot.next_block.is_some();
        let next_block = snapshot.next_block.as_deref().unwrap_or_default();
        let selection: BTreeSet<_> = next_block.iter().copied().collect();

        // The payments that the miner has selected go first, and then the others, each by their
        // fees.
        let mut waiting: Vec<_> =
            snapshot.payments.iter().rev().filter(|payment| payment.status.is_waiting()).collect();
        let mined = just_mined(snapshot);
        waiting.retain(|payment| {
            !mined.contains(&(payment.transfer.from, payment.transfer.nonce, payment.transfer.to))
        });
        waiting.sort_by_key(|payment| {
            (!selection.contains(&payment.id), Reverse(payment.transfer.fee))
        });
        let count = waiting.partition_point(|payment| selection.contains(&payment.id));
        let (selected, others) = waiting.split_at(count);

        // A payment holds back its sender's later ones if it isn't selected, or if it takes the
        // last place in a full block. `blocking_nonces` has the lowest such nonce of each sender.
        let is_full = next_block.len() as u64 >= block_capacity;
        let in_last_place =
            selected.iter().find(|payment| is_full && next_block.last() == Some(&payment.id));
        let mut blocking_nonces = BTreeMap::new();
        for payment in others.iter().chain(in_last_place) {
            let Transfer { from, nonce, .. } = payment.transfer;
            let lowest = blocking_nonces.entry(from).or_insert_with(|| nonce);
            *lowest = nonce.min(*lowest);
        }

        // A selection with payments that no longer wait is out of date, and doesn't show that the
        // miner has passed over any others.
        let is_current = count == next_block.len();
        let lowest_selected_fee = selected.last().map(|payment| payment.transfer.fee);

        let mut kinds = Vec::new();
        for (position, payment) in waiting.iter().enumerate() {
            let Transfer { from, nonce, fee, .. } = payment.transfer;
            let is_held_back = has_selection
                && blocking_nonces.get(&from).is_some_and(|blocking| *blocking < nonce);
            let is_passed_over = position >= count
                && is_current
                && lowest_selected_fee.is_some_and(|lowest| fee > lowest);
            kinds.push(match payment.status {
                PaymentStatus::Returned => Kind::Returned,
                _ if is_held_back => Kind::HeldBack,
                PaymentStatus::Pending if is_passed_over => Kind::LeftOut,
                _ => Kind::Plain,
            });
        }

        let transfers = waiting.iter().map(|payment| payment.transfer).collect();
        Self { transfers, kinds, selected: has_selection.then_some(count) }
    }
}

/// Returns the payer, nonce and receiver of each payment in the latest blocks. A node that lacks
/// those blocks still reports them as pending.
fn just_mined(snapshot: &Snapshot) -> BTreeSet<(AccountId, u64, AccountId)> {
    let mut mined = Vec::new();
    for block in snapshot.chain.iter().rev().take(SPREADING_BLOCKS) {
        if block.place == BlockPlace::Shared && !block.is_secret {
            let transfers = block.transfers.as_deref().unwrap_or_default();
            mined.extend(
                transfers.iter().map(|transfer| (transfer.from, transfer.nonce, transfer.to)),
            );
        }
    }
    mined.into_iter().collect()
}

/// The layout of the mempool chart, which has a vertical bar for each pending payment.
struct ChartLayout {
    plot: Rect,
    count: usize,
    /// The number of payments that go into the next block, and are drawn before the divider.
    in_block: usize,
    highest_fee: u64,
}

impl ChartLayout {
    /// Returns the horizontal offset of a payment's bar in the plot. Payments share a column if
    /// there are more than the plot has.
    fn x(&self, position: usize) -> u16 {
        self.offset(position) + if position >= self.in_block { DIVIDER } else { 0 }
    }

    fn room(&self) -> usize {
        usize::from(self.plot.width.saturating_sub(DIVIDER)).min(self.count * MAX_STEP)
    }

    /// Returns the horizontal offset of a payment's bar, not counting the width of the divider.
    fn offset(&self, position: usize) -> u16 {
        (position * self.room() / self.count) as u16
    }

    /// Returns the width in columns of a payment's bar, without the gap after it.
    fn width(&self) -> u16 {
        (self.room() / self.count).saturating_sub(1).max(1) as u16
    }

    /// Returns the horizontal offset of the line that separates the next block's payments from the
    /// other pending ones, or `None` if all are in that block.
    fn divider(&self) -> Option<u16> {
        (self.in_block < self.count).then(|| self.x(self.in_block) - DIVIDER)
    }

    /// Returns the height of the bar for a fee, in eighths of a row.
    fn eighths(&self, fee: u64) -> u16 {
        (u128::from(fee) * 8 * u128::from(self.plot.height)).div_ceil(self.highest_fee.into())
            as u16
    }

    fn rows(&self, fee: u64) -> u16 {
        self.eighths(fee).div_ceil(8)
    }

    /// Returns a one-row area of the plot at offset `x`, with `row` counted from the bottom.
    fn cells(&self, x: u16, row: u16, width: u16) -> Rect {
        Rect::new(self.plot.x + x, self.plot.bottom().saturating_sub(row + 1), width, 1)
            .intersection(self.plot)
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    let queue = Queue::new(ctx.snapshot, stage.block_capacity);
    let listed = queue.transfers.len() as u64;
    let unlisted = ctx.snapshot.unlisted_waiting();
    let title = match unlisted {
        0 => "Pending payments, by fee".to_owned(),
        _ => format!("{} of the pending payments, by fee", format::exact(listed)),
    };
    let inside = frame(ctx, area, &title, &format!("{} pending", format::exact(listed + unlisted)));
    let Some(highest_fee) = queue.transfers.iter().map(|transfer| transfer.fee.max(1)).max() else {
        return ctx.placeholder(
            inside,
            if unlisted == 0 { "nothing pending" } else { "only older ones are pending" },
        );
    };

    let (head, rest) = layout::top(inside, 1);
    let (plot, axis) = layout::bottom(rest, 1);
    let count = queue.transfers.len();
    let columns =
        ChartLayout { plot, count, in_block: queue.selected.unwrap_or(count), highest_fee };

    draw_columns(ctx, &queue, &columns);
    draw_legend(ctx, head, &queue, &columns, stage.block_capacity);
    draw_fees(ctx, axis, &queue, &columns);
    draw_names(ctx, &queue, &columns);
}

fn draw_columns(ctx: &mut RenderContext<'_>, queue: &Queue, columns: &ChartLayout) {
    let theme = ctx.theme;
    let set = ctx.glyphs.set;
    for (position, transfer) in queue.transfers.iter().enumerate() {
        let kind = queue.kinds[position];
        let style = match named(ctx, &transfer.from) {
            Some(_) => theme.ok,
            None if kind == Kind::Returned => theme.warn,
            None if position < columns.in_block => theme.accent,
            None => theme.link,
        };

        let height = columns.eighths(transfer.fee);
        let width = columns.width();
        for row in 0..height.div_ceil(8) {
            let symbol = match kind {
                Kind::Plain => set.choose(EIGHTHS[usize::from((height - 8 * row).min(8)) - 1], "#"),
                _ => kind.symbol(ctx),
            };
            ctx.line(columns.cells(columns.x(position), row, width))
                .put(&symbol.repeat(width.into()), style);
        }
    }

    if let Some(x) = columns.divider() {
        for row in 0..columns.plot.height {
            ctx.line(columns.cells(x, row, 1)).put(set.choose("╎", ":"), theme.label);
        }
    }
}

fn draw_legend(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    queue: &Queue,
    columns: &ChartLayout,
    block_capacity: u64,
) {
    let theme = ctx.theme;
    let explain =
        |kind: Kind, text: &str, style| Phrase::new(&format!("{} {text}", kind.symbol(ctx)), style);

    // Each entry comes with the first column at which it may begin.
    let mut entries = Vec::new();
    let returned = queue.kinds.iter().filter(|kind| **kind == Kind::Returned).count() as u64;
    if returned > 0 {
        let text = format!("{} from dropped blocks", format::exact(returned));
        entries.push((0, explain(Kind::Returned, &text, theme.warn.bold())));
        if queue.kinds[..columns.in_block].contains(&Kind::Plain) {
            entries.push((0, explain(Kind::Plain, "others", theme.accent)));
        }
    } else if queue.selected.is_some_and(|count| count > 0) {
        entries.push((0, next_block_entry(ctx, block_capacity, theme.accent)));
    }
    if let Some(x) = columns.divider() {
        entries.push((x + DIVIDER, Phrase::new("have to wait", theme.label)));
    }

    let has_left_out = queue.kinds.contains(&Kind::LeftOut);
    if queue.kinds.contains(&Kind::HeldBack) {
        let is_roomy = !has_left_out
            && columns.divider().is_some_and(|x| row.width.saturating_sub(x) >= ROOM_FOR_LEGEND);
        let text =
            if is_roomy { "behind an earlier one from its payer" } else { "behind an earlier one" };
        entries.push((0, explain(Kind::HeldBack, text, theme.label)));
    }
    if has_left_out {
        entries.push((0, explain(Kind::LeftOut, "left out", theme.label)));
    }

    // An entry that doesn't fit is skipped.
    let mut used = 0;
    for (least_x, entry) in entries {
        let x = used.max(least_x);
        if x + entry.width() <= row.width {
            entry.draw(ctx, layout::left(row, x).1);
            used = x + entry.width() + GAP;
        }
    }
}

/// Returns the legend entry for the next block, with the block's capacity if the slide's note
/// mentions it.
fn next_block_entry(ctx: &RenderContext<'_>, block_capacity: u64, style: Style) -> Phrase {
    let entry = Phrase::new("next block", style);
    let size = format::plural(block_capacity, "payment", "payments");
    if !ctx.spotlight.names(&MentionTarget::Value(size.clone())) {
        return entry;
    }
    entry.text(": room for ", style).value(&size, style)
}

/// Draws the fee below each payment's bar. If the bars are too narrow, it labels only the first,
/// the last one in the block, and the last of all.
fn draw_fees(ctx: &mut RenderContext<'_>, row: Rect, queue: &Queue, columns: &ChartLayout) {
    let positions = if usize::from(columns.width()) >= "0.01".len() {
        (0..columns.count).collect()
    } else {
        vec![0, columns.in_block.saturating_sub(1), columns.count - 1]
    };

    let style = ctx.theme.label;
    let mut writer = ctx.line(row);
    let mut used = 0;
    for position in positions {
        let text = format::coins(queue.transfers[position].fee);
        let x = columns.x(position);
        let start = usize::from(x + columns.width()).saturating_sub(width(&text)).min(x.into());
        if start >= used {
            writer.column(start).put(&text, style);
            used = start + width(&text) + 1;
        }
    }
}

/// Labels the payments of named nodes: above a low bar, and beside a high one.
fn draw_names(ctx: &mut RenderContext<'_>, queue: &Queue, chart: &ChartLayout) {
    let style = ctx.theme.ok.bold();
    let [down, stem, left] = ctx.glyphs.set.choose(["↓", "│", "← "], ["v", "|", "< "]);
    let mut taken: Vec<Rect> = Vec::new();

    for (position, transfer) in queue.transfers.iter().enumerate() {
        let bar_x = chart.x(position);
        let bar_rows = chart.rows(transfer.fee);
        // A label above its bar needs a row for itself, and one for its arrow.
        let is_above = bar_rows + 2 <= chart.plot.height;

        let (arrow, x, rows): (_, _, Vec<u16>) = if is_above {
            ("", bar_x, (bar_rows + 1..chart.plot.height).collect())
        } else {
            (left, bar_x + chart.width(), (0..chart.plot.height).rev().collect())
        };
        let Some(label) = label(ctx, transfer, arrow, style) else { continue };
        let x = x.min(chart.plot.width.saturating_sub(label.width()));

        // A label stays above the other bars where it can, and never covers an earlier label.
        let skyline = highest_bar(queue, chart, x, label.width());
        let row = rows
            .into_iter()
            .filter(|row| is_free(chart.cells(x, *row, label.width()), &taken))
            .min_by_key(|row| *row < skyline);
        let Some(row) = row else { continue };

        if is_above {
            for below in bar_rows..row {
                let cell = chart.cells(bar_x, below, 1);
                if is_free(cell, &taken) {
                    ctx.line(cell).put(if below == bar_rows { down } else { stem }, style);
                }
            }
        }

        let place = chart.cells(x, row, label.width());
        label.draw(ctx, place);
        taken.push(place);
    }
}

/// Returns the height in rows of the highest bar that begins within `width` columns from `x`.
fn highest_bar(queue: &Queue, chart: &ChartLayout, x: u16, width: u16) -> u16 {
    let columns = x..x.saturating_add(width);
    let covered = (0..chart.count).filter(|position| columns.contains(&chart.x(*position)));
    covered.map(|position| chart.rows(queue.transfers[position].fee)).max().unwrap_or(0)
}

fn is_free(cells: Rect, taken: &[Rect]) -> bool {
    taken.iter().all(|other| !other.intersects(cells))
}

/// Returns the label for a payment, with its payer, receiver and fee, or `None` unless the payer is
/// a named node.
fn label(
    ctx: &RenderContext<'_>,
    transfer: &Transfer,
    arrow: &str,
    style: Style,
) -> Option<Phrase> {
    let payer = named(ctx, &transfer.from)?;
    let mut label = Phrase::new(arrow, style).subject(
        &payer.name,
        Some(MentionTarget::Node(payer.index)),
        style,
    );
    if let Some(receiver) = named(ctx, &transfer.to) {
        label = label.text(" pays ", style).subject(
            &receiver.name,
            Some(MentionTarget::Node(receiver.index)),
            style,
        );
    }
    Some(label.text(", fee ", style).value(&format::coins(transfer.fee), style))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn columns(count: usize, in_block: usize) -> ChartLayout {
        ChartLayout { plot: Rect::new(0, 0, 42, 4), count, in_block, highest_fee: 100 }
    }

    #[test]
    fn divider_separates_the_next_block_from_the_rest() {
        let few = columns(15, 10);
        assert_eq!((few.x(9), few.divider(), few.x(10)), (24, Some(26), 28));
        assert_eq!(columns(10, 10).divider(), None);
    }

    #[test]
    fn payments_fill_the_plot_and_stay_within_it() {
        for count in 1..200 {
            let columns = columns(count, count / 2);
            let right = columns.x(count - 1) + columns.width();
            assert!(right <= 42 && (count < 4 || right >= 40), "{count} end at {right}");
        }
    }

    #[test]
    fn highest_fee_fills_the_height_and_the_lowest_is_visible() {
        assert_eq!([100, 1].map(|fee| columns(2, 1).eighths(fee)), [32, 1]);
    }
}
