//! The waiting payments as columns, the highest fee first: those that a miner has selected for the next block, and then the others.

use super::{frame, named};
use crate::canvas::layout;
use crate::canvas::line_writer::{EIGHTHS, width};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{AccountId, Snapshot, Transfer};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Columns of the line behind the next block, with its margins.
const DIVIDER: u16 = 2;

/// The listed payments that wait, in the order of their columns.
struct Queue {
    transfers: Vec<Transfer>,
    /// How many of them the next block has; `None` if no miner has told, as in old recordings.
    selected: Option<usize>,
    /// The lowest nonce of each sender among those that aren't selected.
    first_nonces: BTreeMap<AccountId, u64>,
}

impl Queue {
    fn new(snapshot: &Snapshot) -> Self {
        let selection: BTreeSet<_> = snapshot.next_block.as_deref().unwrap_or_default().iter().collect();
        let mut waiting: Vec<_> = snapshot.payments.iter().rev().filter(|payment| payment.status.is_waiting()).collect();
        waiting.sort_by_cached_key(|payment| (!selection.contains(&payment.id), Reverse(payment.transfer.fee)));
        let count = waiting.partition_point(|payment| selection.contains(&payment.id));

        let mut first_nonces = BTreeMap::new();
        for Transfer { from, nonce, .. } in waiting[count..].iter().map(|payment| payment.transfer) {
            let first = first_nonces.entry(from).or_insert(nonce);
            *first = nonce.min(*first);
        }
        Self {
            transfers: waiting.iter().map(|payment| payment.transfer).collect(),
            selected: snapshot.next_block.is_some().then_some(count),
            first_nonces,
        }
    }

    /// Whether no fee can get a payment into the next block, because an earlier one of its sender isn't in it.
    fn is_held_back(&self, transfer: &Transfer) -> bool {
        self.selected.is_some() && self.first_nonces.get(&transfer.from).is_some_and(|first| *first < transfer.nonce)
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, set) = (ctx.theme, ctx.glyphs.set);
    let queue = Queue::new(ctx.snapshot);
    let Queue { transfers: waiting, selected, .. } = &queue;
    let shade = set.choose("▒", "+");

    let listed = waiting.len() as u64;
    let unlisted = ctx.snapshot.unlisted_waiting();
    let title = match unlisted {
        0 => "Waiting payments, by fee".to_owned(),
        _ => format!("{} of the waiting payments, by fee", format::exact(listed)),
    };
    let inside = frame(ctx, area, &title, &format!("{} waiting", format::exact(listed + unlisted)));
    let Some(highest) = waiting.iter().map(|transfer| transfer.fee.max(1)).max() else {
        return ctx.placeholder(inside, if unlisted == 0 { "nothing pending" } else { "only older ones wait" });
    };
    let ((head, rest), room) = (layout::top(inside, 1), usize::from(inside.width.saturating_sub(DIVIDER)));
    let (plot, axis) = layout::bottom(rest, 1);
    let step = (room / waiting.len()).clamp(1, 2);
    let fit = selected.unwrap_or(waiting.len());
    // Payments share a column if there are more than the panel has.
    let column = |position: usize| {
        let own = if waiting.len() > room { position * room / waiting.len() } else { position * step };
        own as u16 + if position >= fit { DIVIDER } else { 0 }
    };
    let cell = |x: u16, row: u16| Rect::new(plot.x + x, plot.bottom().saturating_sub(row + 1), 1, 1).intersection(plot);
    let eighths = |fee: u64| (u128::from(fee) * 8 * u128::from(plot.height)).div_ceil(highest.into()) as u16;
    for (position, transfer) in waiting.iter().enumerate() {
        let (height, style) = (eighths(transfer.fee), if position < fit { theme.accent } else { theme.link });
        let style = if named(ctx, &transfer.from).is_some() { theme.ok } else { style };
        for row in 0..height.div_ceil(8) {
            let symbol = set.choose(EIGHTHS[usize::from((height - 8 * row).min(8)) - 1], "#");
            ctx.line(cell(column(position), row)).put(if queue.is_held_back(transfer) { shade } else { symbol }, style);
        }
    }
    let divider = if fit < waiting.len() { column(fit) - DIVIDER } else { plot.width };
    (0..plot.height).for_each(|row| _ = ctx.line(cell(divider, row)).put(set.choose("╎", ":"), theme.label));
    let mut writer = ctx.line(head);
    if selected.is_some_and(|count| count > 0) {
        writer.put("next block", theme.accent).skip(2);
    }
    if fit < waiting.len() {
        writer.column(usize::from(divider + DIVIDER)).put("have to wait", theme.label);
    }
    let legend = format!("  {shade} after its sender's earlier one");
    if waiting.iter().any(|transfer| queue.is_held_back(transfer)) && writer.room() >= width(&legend) {
        writer.put(&legend, theme.label);
    }

    let (mut writer, mut used) = (ctx.line(axis), 0);
    for position in [0, fit.saturating_sub(1), waiting.len() - 1] {
        let text = format::coins(waiting[position].fee);
        let start = (usize::from(column(position)) + 1).saturating_sub(width(&text));
        if start >= used {
            writer.column(start).put(&text, theme.label);
            used = start + width(&text) + 1;
        }
    }
    for (position, transfer) in waiting.iter().enumerate() {
        let Some(node) = named(ctx, &transfer.from) else { continue };
        let (x, above) = (column(position), eighths(transfer.fee).div_ceil(8));
        let text = format!("{} {}", node.name, format::coins(transfer.fee));
        // Above a low column, and beside a high one.
        let (x, row, text) = if above + 2 <= plot.height {
            ctx.line(cell(x, above)).put(set.choose("↓", "v"), theme.ok);
            (x.min(plot.width.saturating_sub(width(&text) as u16)), above + 1, text)
        } else {
            (x + 1, plot.height.saturating_sub(1), format!("{} {text}", set.choose("←", "<")))
        };
        ctx.line(Rect { width: plot.width.saturating_sub(x), ..cell(x, row) }).put(&text, theme.ok.bold());
    }
}
