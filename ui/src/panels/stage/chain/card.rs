//! What the large card of a block says.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::block_details::put_hash;
use crate::panels::cards::draw_outline;
use crate::panels::stage::{bars, named};
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use rumormill_scenario::preset::{Stage, StagePanel};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, Node, Snapshot, Transfer};
use rumormill_scenario::values::format;

/// Blocks with more room are hardly ever full.
const SMALL_BLOCK: u64 = 100;

/// What the cards of a stage show beside the miner and the payments of named nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Payments,
    /// How full a block is, and its lowest fee.
    Fees,
    /// Its hash and that of its parent.
    Hashes,
    /// Its stream and its work.
    Work,
}

impl Detail {
    pub(super) fn of(stage: &Stage) -> Self {
        match stage.block_capacity {
            _ if stage.panels.iter().any(|panel| matches!(panel, StagePanel::Block { .. })) => Self::Hashes,
            _ if !stage.streams.is_empty() => Self::Work,
            1..=SMALL_BLOCK => Self::Fees,
            _ => Self::Payments,
        }
    }
}

/// The payments in a block that are a part of the story.
pub(super) fn story_payments<'a>(ctx: &RenderContext<'_>, block: &'a ChainBlock) -> Vec<&'a Transfer> {
    let all = block.transfers.iter().flat_map(|all| all.iter()).take(SMALL_BLOCK as usize);
    all.filter(|transfer| named(ctx, &transfer.from).is_some()).take(2).collect()
}

/// Whether a block is of another stream than the fastest one.
pub(super) fn is_slow(stage: &Stage, block: &ChainBlock) -> bool {
    stage.streams.get(usize::from(block.stream)) > stage.streams.iter().min()
}

fn miner<'a>(snapshot: &'a Snapshot, block: &ChainBlock) -> Option<&'a Node> {
    let id = block.miner_id.to_string();
    snapshot.nodes.iter().find(|node| node.id == id)
}

/// The color of its branch, unless an adversary has mined it.
pub(super) fn style(ctx: &RenderContext<'_>, stage: &Stage, block: &ChainBlock) -> Style {
    let is_hostile = miner(ctx.snapshot, block).is_some_and(|node| node.adversary.is_some());
    match block.place {
        BlockPlace::Stale => ctx.theme.label,
        _ if is_hostile => ctx.theme.bad,
        _ if !stage.streams.is_empty() => bars::stream(ctx, stage, block.stream).1,
        BlockPlace::Branch(number) if ctx.ui.summary.has_fork => ctx.theme.branch(number).1,
        _ => ctx.theme.accent,
    }
    .not_bold()
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, block: &ChainBlock) {
    let (theme, style, is_stale) = (ctx.theme, style(ctx, stage, block), block.place == BlockPlace::Stale);
    draw_outline(ctx, area, style, block.is_secret);
    let title =
        format!(" {}{} ", if is_stale { format!("{} ", ctx.glyphs.down) } else { String::new() }, format::exact(block.height));
    ctx.line(layout::inset(area)).put(&title, style.bold());
    let inside = area.inner(Margin::new(2, 1));
    let (detail, columns, count) = (Detail::of(stage), usize::from(inside.width), u64::from(block.transactions));
    if detail == Detail::Hashes {
        for (row, (label, hash)) in [("parent", block.hashes.1), ("hash", block.hashes.0)].into_iter().enumerate() {
            let mut writer = ctx.line(layout::row(inside, row));
            put_hash(writer.left(7, label, theme.label), theme, &hash.to_string(), columns.saturating_sub(7));
        }
        ctx.line(layout::row(inside, 2)).put(&format::plural(count, "payment", "payments"), theme.label);
        return;
    }
    let region = miner(ctx.snapshot, block).and_then(|node| node.group.as_deref());
    let mut lines = vec![(block.miner.clone(), style.bold())];
    let payments = story_payments(ctx, block);
    match detail {
        Detail::Work => {
            lines = vec![(bars::stream(ctx, stage, block.stream).0.to_owned(), style.bold())];
            lines.push((format!("work {}", format::count(block.difficulty)), theme.label));
        }
        Detail::Fees => {
            let amount =
                if count >= stage.block_capacity { "full".to_owned() } else { format!("{count}/{}", stage.block_capacity) };
            let cells = bars::filled(ctx, count, stage.block_capacity, columns.saturating_sub(6));
            lines.push((format!("{cells} {amount}").trim_start().to_owned(), style));
            // A large block lists only its first transfers, which have the highest fees.
            let all = block.transfers.iter().filter(|listed| listed.len() as u64 == count);
            let lowest = all.flat_map(|all| all.iter()).map(|transfer| transfer.fee).min();
            lines.extend(lowest.map(|fee| (format!("fees from {}", format::coins(fee)), theme.label)));
        }
        _ => {
            // The region of a miner says more than its name.
            if let Some(region) = region.filter(|region| is_one_of_several(ctx.snapshot, region)) {
                lines = vec![(region.to_owned(), if is_stale { style } else { ctx.name_style(&block.miner) }.bold())];
            }
            let text = Some(format::plural(count, "payment", "payments")).filter(|text| text.len() <= columns);
            let text = text.unwrap_or_else(|| format!("{} {}", ctx.glyphs.in_block, format::count(count)));
            lines.extend((count > 0 && payments.is_empty()).then_some((text, theme.label)));
        }
    }
    for (position, transfer) in payments.into_iter().enumerate() {
        let [from, to] = [&transfer.from, &transfer.to].map(|account| ctx.snapshot.account_name(account));
        let style = if transfer.from == transfer.to { theme.bad } else { theme.ok }.bold();
        let style = if is_stale { theme.warn.crossed_out() } else { style };
        let (fee, arrow) = (format::coins(transfer.fee), ctx.glyphs.arrow);
        let whole = if detail == Detail::Fees { format!("{from}: fee {fee}") } else { format!("{from} {arrow} {to}") };
        if width(&whole) <= columns {
            lines.push((whole, style));
        } else if detail == Detail::Fees {
            lines.push((format!("{from}: {fee}"), style));
        } else {
            // Above the receiver, the name of the miner would read as that of the payer.
            if position == 0 && detail == Detail::Payments {
                lines.clear();
            }
            lines.extend([(from.to_string(), style), (format!("{arrow} {to}"), style)]);
        }
        lines.extend((detail == Detail::Payments).then(|| (format::coins(transfer.amount), style)));
    }
    for (row, (text, style)) in lines.iter().enumerate() {
        ctx.line(layout::row(inside, row)).put(text, *style);
    }
}

/// Whether the picture shows the nodes by their groups, and others than this one mine too.
fn is_one_of_several(snapshot: &Snapshot, group: &str) -> bool {
    snapshot.layout.is_grouped && snapshot.nodes.iter().any(|node| node.mining.is_some() && node.group.as_deref() != Some(group))
}
