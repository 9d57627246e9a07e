//! The pending payments as columns, the highest fee first: those that a miner has selected for the next block, and then the others.

use super::{frame, named};
use crate::canvas::layout;
use crate::canvas::line_writer::{EIGHTHS, width};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::state::model::{AccountId, Snapshot, Transfer};
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// Columns of the line behind the next block, with its margins.
const DIVIDER: u16 = 2;
/// The most columns from one payment to the next.
const MAX_STEP: usize = 2;

/// The listed payments that wait, in the order of their columns.
struct Queue {
    transfers: Vec<Transfer>,
    /// How many of them the next block has; `None` if no miner has told, as in old recordings.
    selected: Option<usize>,
    /// The lowest nonce of each sender among those that aren't selected, or fill the block.
    first_nonces: SmallMap<AccountId, u64>,
}

impl Queue {
    fn new(snapshot: &Snapshot, block_capacity: u64) -> Self {
        let next_block = snapshot.next_block.as_deref().unwrap_or_default();
        let selection: SmallSet<_> = next_block.iter().copied().collect();
        let mut waiting: Vec<_> = snapshot.payments.iter().rev().filter(|payment| payment.status.is_waiting()).collect();
        waiting.shared_sort_by_key(|payment| (!selection.contains(&payment.id), Reverse(payment.transfer.fee)));
        let count = waiting.partition_point(|payment| selection.contains(&payment.id));

        // The payment that takes the last place leaves no room for its sender's next one.
        let last_id = if next_block.len() as u64 >= block_capacity { next_block.last() } else { None };
        let last = waiting[..count].iter().find(|payment| Some(&payment.id) == last_id);
        let mut first_nonces = SmallMap::new();
        for Transfer { from, nonce, .. } in waiting[count..].iter().chain(last).map(|payment| payment.transfer) {
            let first = first_nonces.get_or_insert_with(from, || nonce);
            *first = nonce.min(*first);
        }
        Self {
            transfers: waiting.iter().map(|payment| payment.transfer).collect(),
            selected: snapshot.next_block.is_some().then_some(count),
            first_nonces,
        }
    }

    /// Whether no fee can get a payment into the next block, because an earlier one of its sender has to go first.
    fn is_held_back(&self, transfer: &Transfer) -> bool {
        self.selected.is_some() && self.first_nonces.get(&transfer.from).is_some_and(|first| *first < transfer.nonce)
    }
}

/// Where the columns of a queue go.
struct Columns {
    plot: Rect,
    count: usize,
    /// The number of those before the divider.
    in_block: usize,
    highest_fee: u64,
}

impl Columns {
    /// The offset of a payment in the plot. Payments share a column if there are more than the plot has.
    fn x(&self, position: usize) -> u16 {
        let room = usize::from(self.plot.width.saturating_sub(DIVIDER));
        let own = if self.count > room { position * room / self.count } else { position * (room / self.count).min(MAX_STEP) };
        own as u16 + if position >= self.in_block { DIVIDER } else { 0 }
    }

    /// The offset of the line behind the next block; `None` if all payments are in it.
    fn divider(&self) -> Option<u16> {
        (self.in_block < self.count).then(|| self.x(self.in_block) - DIVIDER)
    }

    /// The height of a fee in eighths of a row.
    fn eighths(&self, fee: u64) -> u16 {
        (u128::from(fee) * 8 * u128::from(self.plot.height)).div_ceil(self.highest_fee.into()) as u16
    }

    /// Rows count from the bottom.
    fn cell(&self, x: u16, row: u16) -> Rect {
        Rect::new(self.plot.x + x, self.plot.bottom().saturating_sub(row + 1), 1, 1).intersection(self.plot)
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
        return ctx.placeholder(inside, if unlisted == 0 { "nothing pending" } else { "only older ones are pending" });
    };

    let (head, rest) = layout::top(inside, 1);
    let (plot, axis) = layout::bottom(rest, 1);
    let count = queue.transfers.len();
    let columns = Columns { plot, count, in_block: queue.selected.unwrap_or(count), highest_fee };

    draw_columns(ctx, &queue, &columns);
    draw_legend(ctx, head, &queue, &columns);
    draw_fees(ctx, axis, &queue, &columns);
    draw_names(ctx, &queue, &columns);
}

fn shade(ctx: &RenderContext<'_>) -> &'static str {
    ctx.glyphs.set.choose("▒", "+")
}

fn draw_columns(ctx: &mut RenderContext<'_>, queue: &Queue, columns: &Columns) {
    let theme = ctx.theme;
    let set = ctx.glyphs.set;
    for (position, transfer) in queue.transfers.iter().enumerate() {
        let style = match named(ctx, &transfer.from) {
            Some(_) => theme.ok,
            None if position < columns.in_block => theme.accent,
            None => theme.link,
        };
        let height = columns.eighths(transfer.fee);
        for row in 0..height.div_ceil(8) {
            let solid = set.choose(EIGHTHS[usize::from((height - 8 * row).min(8)) - 1], "#");
            let symbol = if queue.is_held_back(transfer) { shade(ctx) } else { solid };
            ctx.line(columns.cell(columns.x(position), row)).put(symbol, style);
        }
    }

    if let Some(x) = columns.divider() {
        for row in 0..columns.plot.height {
            ctx.line(columns.cell(x, row)).put(set.choose("╎", ":"), theme.label);
        }
    }
}

fn draw_legend(ctx: &mut RenderContext<'_>, row: Rect, queue: &Queue, columns: &Columns) {
    let theme = ctx.theme;
    let held_back = format!("  {} behind an earlier one from its payer", shade(ctx));
    let mut writer = ctx.line(row);
    if queue.selected.is_some_and(|count| count > 0) {
        writer.put("next block", theme.accent).skip(2);
    }
    if let Some(x) = columns.divider() {
        writer.column(usize::from(x + DIVIDER)).put("have to wait", theme.label);
    }
    if queue.transfers.iter().any(|transfer| queue.is_held_back(transfer)) && writer.room() >= width(&held_back) {
        writer.put(&held_back, theme.label);
    }
}

/// The fees of the first payment, of the last one in the block, and of the last of all.
fn draw_fees(ctx: &mut RenderContext<'_>, row: Rect, queue: &Queue, columns: &Columns) {
    let style = ctx.theme.label;
    let mut writer = ctx.line(row);
    let mut used = 0;
    for position in [0, columns.in_block.saturating_sub(1), columns.count - 1] {
        let text = format::coins(queue.transfers[position].fee);
        let start = (usize::from(columns.x(position)) + 1).saturating_sub(width(&text));
        if start >= used {
            writer.column(start).put(&text, style);
            used = start + width(&text) + 1;
        }
    }
}

/// Points out the payments of named nodes: above a low column, and beside a high one.
fn draw_names(ctx: &mut RenderContext<'_>, queue: &Queue, columns: &Columns) {
    let style = ctx.theme.ok;
    let [down, left] = ctx.glyphs.set.choose(["↓", "←"], ["v", "<"]);
    let plot = columns.plot;
    for (position, transfer) in queue.transfers.iter().enumerate() {
        let Some(node) = named(ctx, &transfer.from) else { continue };
        let x = columns.x(position);
        let above = columns.eighths(transfer.fee).div_ceil(8);
        let text = format!("{} {}", node.name, format::coins(transfer.fee));

        let (x, row, text) = if above + 2 <= plot.height {
            ctx.line(columns.cell(x, above)).put(down, style);
            (x.min(plot.width.saturating_sub(width(&text) as u16)), above + 1, text)
        } else {
            (x + 1, plot.height.saturating_sub(1), format!("{left} {text}"))
        };
        ctx.line(Rect { width: plot.width.saturating_sub(x), ..columns.cell(x, row) }).put(&text, style.bold());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn columns(count: usize, in_block: usize) -> Columns {
        Columns { plot: Rect::new(0, 0, 42, 4), count, in_block, highest_fee: 100 }
    }

    #[test]
    fn divider_separates_the_next_block_from_the_rest() {
        let few = columns(15, 10);
        assert_eq!((few.x(9), few.divider(), few.x(10)), (18, Some(20), 22));
        assert_eq!(columns(10, 10).divider(), None);
    }

    #[test]
    fn any_number_of_payments_stays_within_the_plot() {
        for count in 1..200 {
            assert!(columns(count, count / 2).x(count - 1) < 42, "{count}");
        }
    }

    #[test]
    fn highest_fee_fills_the_height_and_the_lowest_is_visible() {
        assert_eq!([100, 1].map(|fee| columns(2, 1).eighths(fee)), [32, 1]);
    }
}
