//! The chain as large cards, with a lane for each branch. `focus` finds what the note is about,
//! `viewport` chooses the blocks, `grid` places them, and `card` and `caption` draw them.

mod caption;
mod card;
mod focus;
mod grid;
mod viewport;

use super::is_named;
use crate::canvas::layout::{self, Size};
use crate::panels::chain::cards::{Joints, draw_outline};
use crate::state::RenderContext;
use card::{Card, Detail};
use focus::Focus;
use grid::{Grid, MIN_ROWS, Spacing};
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::{Stage, StageFigure, StagePanel};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::RangeInclusive;
use viewport::{Role, Room, Viewport};

/// The height in rows of a block's card with two lines of text.
const SMALL_CARD: u16 = 4;
/// The height in rows of a block's card with three lines of text.
const CARD: u16 = 5;
/// The height in rows of a block's card with four lines of text.
const LARGE_CARD: u16 = 6;
/// The number of columns that the chain panel's frame and margin take on a full-size screen.
const FRAME_COLUMNS: u16 = 3;

/// Returns the fewest and the most rows that the chain panel can use inside its frame. The range
/// has room for two branches, unless the slide is about the content of blocks.
pub(super) fn rows(stage: &Stage) -> RangeInclusive<u16> {
    let follows_payment = stage
        .panels
        .iter()
        .flat_map(StagePanel::figures)
        .any(|figure| figure == StageFigure::Payment);
    match Detail::of(stage) {
        Detail::Fees => LARGE_CARD..=LARGE_CARD,
        Detail::Hashes => CARD..=CARD,
        Detail::Payments if follows_payment => 2 * CARD..=2 * CARD,
        Detail::Payments | Detail::Work => 2 * SMALL_CARD..=2 * LARGE_CARD,
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    let blocks = &ctx.snapshot.chain;
    let size = Size::of(ctx.buf.area);
    let detail = Detail::of(stage);
    let has_payments = ctx.snapshot.nodes.iter().any(is_named) && !ctx.snapshot.layout.is_grouped;
    let width = area.width.saturating_sub(if size == Size::Full { FRAME_COLUMNS } else { 0 });
    let spacing = Spacing::new(detail, has_payments, width);

    // The blocks are chosen before the frame is drawn, because its note says what they leave out.
    let mined_again =
        if detail == Detail::Payments { mined_again(blocks) } else { vec![0; blocks.len()] };
    let lanes = (area.height.saturating_sub(size.border_rows()) / MIN_ROWS).max(1);
    let room = Room { lanes: lanes.into(), fits: &|cards, gaps| spacing.fits(cards, gaps) };
    let roles = roles(ctx, stage, &mined_again);
    let viewport = Viewport::new(blocks, &roles, &Focus::of_note(ctx), &room);

    let note = ctx.join([
        count_if_any(viewport.other_branches, "more branch", "more branches"),
        count_if_any(viewport.left_out, "more dropped block", "more dropped blocks"),
    ]);
    let inside = ctx.frame(area, "Chain", &note);
    if blocks.is_empty() {
        return draw_first_place(ctx, &Grid::new(inside, spacing, &[1], &[0]));
    }

    let grid = Grid::new(inside, spacing, &viewport.heights, &viewport.shown_lanes);
    let branches = viewport.shown_lanes.len() + viewport.other_branches;
    let has_captions = spacing.caption > 0 && branches > 1;
    let shows_followers = !has_captions && detail != Detail::Fees;
    let has_traffic = blocks
        .iter()
        .any(|block| block.transactions as usize > card::story_payments(ctx, block).len());

    for &position in &viewport.shown {
        let block = &blocks[position];
        let Some(area) = grid.card(block.height, viewport.lanes[position]) else { continue };
        let card = Card { block, mined_again: mined_again[position], shows_followers, has_traffic };
        card.draw(ctx, area.intersection(grid.area), stage);
    }
    draw_joints(ctx, &viewport, &grid);

    let pending =
        if detail == Detail::Payments { draw_pending(ctx, &viewport, &grid) } else { None };
    if has_captions {
        for lane in &viewport.shown_lanes {
            caption::draw(ctx, stage, &viewport, &grid, *lane, pending);
        }
    }
}

fn count_if_any(count: usize, one: &str, many: &str) -> Option<String> {
    (count > 0).then(|| format::plural(count as u64, one, many))
}

/// Draws a card for the pending payment that the slide's note mentions, where the next public block
/// would go, and returns its area.
fn draw_pending(ctx: &mut RenderContext<'_>, viewport: &Viewport, grid: &Grid<'_>) -> Option<Rect> {
    let transfer = focus::pending(ctx)?;
    let blocks = &ctx.snapshot.chain;
    let tip =
        blocks.iter().rposition(|block| !block.is_secret && block.place != BlockPlace::Stale)?;
    let lane = viewport.lanes[tip];
    if viewport.shown.iter().rfind(|position| viewport.lanes[**position] == lane) != Some(&tip) {
        return None;
    }

    let card = grid.card(blocks[tip].height, lane)?;
    let area = Rect { x: card.right() + grid.spacing.joint, ..card };
    if area.right() + grid.spacing.caption > grid.area.right() {
        return None;
    }
    card::draw_pending(ctx, area.intersection(grid.area), transfer);
    Some(area)
}

/// Draws an empty card where the first block will be.
fn draw_first_place(ctx: &mut RenderContext<'_>, grid: &Grid<'_>) {
    let Some(card) = grid.card(1, 0) else { return };
    let card = card.intersection(grid.area);
    let style = ctx.theme.border;
    draw_outline(ctx, card, style, false);

    let style = ctx.theme.label;
    for (row, words) in ["no block", "yet"].into_iter().enumerate() {
        ctx.line(layout::row(card.inner(Margin::new(2, 1)), row)).put(words, style);
    }
}

fn roles(ctx: &RenderContext<'_>, stage: &Stage, mined_again: &[u64]) -> Vec<Role> {
    let most = mined_again.iter().copied().max().unwrap_or(0).max(1);
    let mut roles = Vec::new();
    for (block, again) in ctx.snapshot.chain.iter().zip(mined_again) {
        let is_important = *again == most
            || card::is_slow(stage, block)
            || !card::story_payments(ctx, block).is_empty();
        roles.push(Role { is_important, is_hostile: card::is_hostile(ctx.snapshot, block) });
    }
    roles
}

/// Returns, for each block above the tip of the last dropped branch, how many of that branch's
/// payments the block includes again.
fn mined_again(blocks: &[ChainBlock]) -> Vec<u64> {
    let Some(tip) =
        (0..blocks.len()).rfind(|position| viewport::dropped_length(blocks, *position) > 1)
    else {
        return vec![0; blocks.len()];
    };

    let mut counts = in_common(blocks, tip);
    counts[..blocks.partition_point(|block| block.height <= blocks[tip].height)].fill(0);
    counts
}

/// Returns, for each block that isn't stale, how many payments it has in common with the dropped
/// branch that ends at `tip`.
fn in_common(blocks: &[ChainBlock], tip: usize) -> Vec<u64> {
    let mut dropped = Vec::new();
    for position in
        ancestors(blocks, tip).take_while(|position| blocks[*position].place == BlockPlace::Stale)
    {
        let transfers = blocks[position].transfers.as_deref().unwrap_or_default();
        dropped
            .extend(transfers.iter().map(|transfer| (transfer.from, transfer.nonce, transfer.to)));
    }
    let dropped: BTreeSet<_> = dropped.into_iter().collect();

    let mut counts = vec![0; blocks.len()];
    for (block, count) in blocks.iter().zip(&mut counts) {
        if block.place != BlockPlace::Stale {
            let transfers = block.transfers.as_deref().unwrap_or_default();
            let keys =
                transfers.iter().map(|transfer| (transfer.from, transfer.nonce, transfer.to));
            *count = keys.filter(|key| dropped.contains(key)).count() as u64;
        }
    }
    counts
}

/// Draws the line from each block's card to its parent's, and the number of blocks between them
/// that have no card.
fn draw_joints(ctx: &mut RenderContext<'_>, viewport: &Viewport, grid: &Grid<'_>) {
    let blocks = &ctx.snapshot.chain;
    let Spacing { joint, gap, .. } = grid.spacing;
    let mut joints = Joints::default();

    for &position in &viewport.shown {
        let block = &blocks[position];
        let Some(card) = grid.card(block.height, viewport.lanes[position]) else { continue };

        // The line leaves the parent's lane and reaches the card at the first row inside them.
        let row = card.y + 1;
        let parent_row = block
            .parent
            .and_then(|parent| grid.top(viewport.lanes[parent]))
            .map_or(row, |top| top + 1);
        let middle = card.x - joint.div_ceil(2);
        for x in card.x - joint..middle {
            joints.connect(x, parent_row, parent_row);
        }
        joints.connect(middle, parent_row, row);
        for x in middle + 1..card.x {
            joints.connect(x, row, row);
        }

        // The ancestors without a card are counted in the gap before this column, if there is one.
        let skipped = ancestors(blocks, position)
            .skip(1)
            .take_while(|parent| !viewport.shown.contains(parent))
            .count();
        let follows_gap =
            viewport.heights[0] < block.height && !viewport.heights.contains(&(block.height - 1));
        if skipped > 0 && follows_gap {
            let cells = Rect::new(card.x - joint - gap, parent_row, gap, 1).intersection(grid.area);
            let style = ctx.theme.label;
            ctx.line(cells).right(usize::from(gap) - 1, &grid.spacing.more(skipped as u64), style);
        }
    }
    joints.draw(ctx, grid.area);
}

/// Returns the index of a block, and then those of its ancestors, the nearest first.
fn ancestors(blocks: &[ChainBlock], position: usize) -> impl Iterator<Item = usize> {
    successors(Some(position), |position| {
        blocks[*position].parent.filter(|parent| parent < position)
    })
}
