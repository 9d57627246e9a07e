//! The chain as large cards, with a lane for each branch. `window` chooses the blocks, `grid` places them, and `card` draws one.

mod card;
mod grid;
mod window;

use super::is_named;
use crate::canvas::layout::{self, Size};
use crate::panels::cards::Joints;
use crate::state::RenderContext;
use card::Detail;
use grid::{CAPTION, Grid, MIN_ROWS, Spacing};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, total_blocks, total_work};
use rumormill_scenario::values::format;
use std::iter::successors;
use std::ops::RangeInclusive;
use window::Window;

/// The rows of a card with two texts, with three, and with four.
const SMALL_CARD: u16 = 4;
const CARD: u16 = 5;
const LARGE_CARD: u16 = 6;
/// The columns that a frame on all sides takes, with a margin.
const FRAME_COLUMNS: u16 = 3;

/// The rows that the panel needs inside its frame, and those that it can use: for two branches, unless the story is about the content of
/// blocks.
pub(super) fn rows(stage: &Stage) -> RangeInclusive<u16> {
    match Detail::of(stage) {
        Detail::Fees => LARGE_CARD..=LARGE_CARD,
        Detail::Hashes => CARD..=CARD,
        Detail::Payments | Detail::Work => 2 * SMALL_CARD..=2 * CARD,
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    let blocks = &ctx.snapshot.chain;
    let size = Size::of(ctx.buf.area);
    let detail = Detail::of(stage);
    let has_payments = ctx.snapshot.nodes.iter().any(is_named) && !ctx.snapshot.layout.is_grouped;
    let spacing = Spacing::new(detail, has_payments, area.width);

    let width = area.width.saturating_sub(if size == Size::Full { FRAME_COLUMNS } else { 0 });
    let is_important = |block: &ChainBlock| card::is_slow(stage, block) || !card::story_payments(ctx, block).is_empty();
    let window = Window::new(blocks, is_important, |cards, gaps| spacing.fits(cards, gaps, width));

    let height = area.height.saturating_sub(size.border_rows());
    let used = Vec::from_iter(window.shown.iter().map(|position| window.lanes[*position]).collect::<SmallSet<_>>());
    let lanes = &used[..used.len().min((height / MIN_ROWS).max(1).into())];
    let others =
        [(used.len() - lanes.len(), "more branch", "more branches"), (window.left_out, "more stale block", "more stale blocks")];
    let note = ctx.join(others.map(|(count, one, many)| (count > 0).then(|| format::plural(count as u64, one, many))));
    let inside = ctx.frame(area, "Chain", &note);
    if blocks.is_empty() {
        return ctx.placeholder(inside, "no block yet");
    }

    // Room for a second branch is kept from the start, so that a fork moves nothing.
    let reserved = (lanes.len() as u16).max(if spacing.caption > 0 && height >= 2 * SMALL_CARD { 2 } else { 1 });
    let rows = (height / reserved).min(if detail == Detail::Fees { LARGE_CARD } else { CARD });
    let margin = u16::from(height - rows * reserved >= 2);
    let grid = Grid { area: layout::top(inside, margin).1, spacing, rows, heights: &window.heights, lanes };

    draw_cards(ctx, stage, &window, &grid);
    if spacing.caption > 0 && used.len() > 1 {
        for lane in lanes {
            draw_caption(ctx, stage, &window, &grid, *lane);
        }
    }
}

fn draw_cards(ctx: &mut RenderContext<'_>, stage: &Stage, window: &Window, grid: &Grid<'_>) {
    let blocks = &ctx.snapshot.chain;
    let Spacing { joint, gap, .. } = grid.spacing;
    let place = |position: usize| grid.card(blocks[position].height, window.lanes[position]);
    let mut joints = Joints::default();

    for &position in &window.shown {
        let block = &blocks[position];
        let Some(card) = place(position) else { continue };
        card::draw(ctx, card.intersection(grid.area), stage, block);

        // The line leaves the parent's lane and reaches the card at the first row inside them.
        let row = card.y + 1;
        let parent_row =
            block.parent.filter(|parent| window.shown.contains(parent)).and_then(place).map_or(row, |parent| parent.y + 1);
        let middle = card.x - joint.div_ceil(2);
        for x in card.x - joint..middle {
            joints.connect(x, parent_row, parent_row);
        }
        joints.connect(middle, parent_row, row);
        for x in middle + 1..card.x {
            joints.connect(x, row, row);
        }

        let skipped = ancestors(blocks, position).skip(1).take_while(|parent| !window.shown.contains(parent)).count();
        if skipped > 0 && window.heights[0] < block.height {
            let cells = Rect::new(card.x - joint - gap, row, gap, 1).intersection(grid.area);
            let style = ctx.theme.label;
            ctx.line(cells).right(usize::from(gap) - 1, &grid.spacing.more(skipped as u64), style);
        }
    }
    joints.draw(ctx, grid.area);
}

/// Describes the branch in a lane behind its last card.
fn draw_caption(ctx: &mut RenderContext<'_>, stage: &Stage, window: &Window, grid: &Grid<'_>, lane: usize) {
    let blocks = &ctx.snapshot.chain;
    let Some(&last_card) = window.shown.iter().rfind(|position| window.lanes[**position] == lane) else { return };
    let Some(card) = grid.card(blocks[last_card].height, lane) else { return };
    let gap = grid.spacing.gap;
    let mut area = Rect::new(card.right() + 1, card.y + 1, gap + CAPTION, card.height.saturating_sub(1)).intersection(grid.area);

    // On a narrow screen, the end of a branch may have no card.
    let is_later = |other: &usize| window.lanes[*other] == lane && ancestors(blocks, *other).any(|block| block == last_card);
    let tip = (last_card..blocks.len()).rfind(is_later).unwrap_or(last_card);
    if tip != last_card {
        let style = ctx.theme.label;
        ctx.line(area).skip(1).put(&grid.spacing.more(blocks[tip].height - blocks[last_card].height), style);
        area = layout::left(area, gap - 1).1;
    }

    let area = layout::left(area, CAPTION).0;
    let (lines, style) = describe(ctx, stage, window, tip);
    for (row, line) in lines.iter().enumerate() {
        ctx.line(layout::row(area, row)).skip(1).put(line, if row == 0 { style.bold() } else { style });
    }
}

/// The positions of a block and of those before it.
fn ancestors(blocks: &[ChainBlock], position: usize) -> impl Iterator<Item = usize> {
    successors(Some(position), |position| blocks[*position].parent.filter(|parent| parent < position))
}

/// Who follows the branch that ends with a block, and how long it is.
fn describe(ctx: &RenderContext<'_>, stage: &Stage, window: &Window, tip: usize) -> (Vec<String>, Style) {
    let (theme, blocks) = (ctx.theme, &ctx.snapshot.chain);
    let (last, is_stale) = (&blocks[tip], blocks[tip].place == BlockPlace::Stale);
    let is_own = |block: &&ChainBlock| {
        if is_stale { block.place == last.place } else { window.fork.is_some_and(|fork| block.height > fork) }
    };
    let branch: Vec<_> = ancestors(blocks, tip).map(|position| &blocks[position]).take_while(is_own).collect();
    let has_secret = blocks.iter().any(|block| block.is_secret && block.place != BlockPlace::Stale);
    let followers = branch.iter().map(|block| block.tip_of.len() as u64).sum();
    let (name, style) = match last.place {
        BlockPlace::Stale if last.is_secret => ("given up".to_owned(), theme.label),
        BlockPlace::Stale => (if branch.len() > 1 { "dropped" } else { "stale" }.to_owned(), theme.warn),
        _ if last.is_secret => ("secret".to_owned(), theme.bad),
        _ if has_secret => ("public".to_owned(), theme.accent),
        BlockPlace::Branch(number) => {
            let (letter, style) = theme.branch(number);
            (format!("{letter}: {}", format::plural(followers, "node", "nodes")), style)
        }
        BlockPlace::Shared => ("main chain".to_owned(), theme.text),
    };
    let length =
        (branch.len() > usize::from(is_stale)).then(|| format::plural(total_blocks(branch.iter().copied()), "block", "blocks"));
    let work = total_work(branch)
        .filter(|work| *work > 0 && !stage.streams.is_empty())
        .map(|work| format!("work {}", format::count(work)));
    ([Some(name), length, work].into_iter().flatten().collect(), style.not_bold())
}
