//! The chain as large cards, with a lane for each branch. `window` chooses the blocks, and `card` draws one.

mod card;
mod window;

use super::is_named;
use crate::canvas::layout::{self, Size};
use crate::panels::cards::Joints;
use crate::state::RenderContext;
use card::Detail;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, total_blocks, total_work};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::iter::successors;
use window::Window;

/// Columns of the text behind a branch.
const CAPTION: u16 = 13;
/// The fewest rows of a card: its outline, and one text.
const MIN_CARD: u16 = 3;

/// The rows that the panel needs with its frame: for two branches, unless the story is about the content of blocks.
pub(super) fn rows(stage: &Stage) -> u16 {
    match Detail::of(stage) {
        Detail::Fees => 8,
        Detail::Hashes => 7,
        Detail::Payments | Detail::Work => 12,
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    let (blocks, detail, is_narrow) = (&ctx.snapshot.chain, Detail::of(stage), area.width < 90);
    // The cards are wide before the first such payment, so that they do not jump.
    let has_payments = ctx.snapshot.nodes.iter().any(is_named) && !ctx.snapshot.layout.is_grouped;
    let columns: u16 = match detail {
        Detail::Hashes => 21,
        Detail::Fees => 18,
        // Room for "17 payments", except on a phone, where a fork needs more cards.
        Detail::Payments if !has_payments && area.width >= 75 => 15,
        _ if is_narrow => 14,
        Detail::Payments => 21,
        Detail::Work => 13,
    };
    // Columns of the line before a card.
    let joint = if area.width < 120 { 1 } else { 3 };
    // What stands for blocks that are left out, and its columns.
    let (more, gap) =
        (|count: u64| if is_narrow { format!("+{count}") } else { format!("{count} more") }, if is_narrow { 5 } else { 9 });
    let caption = if matches!(detail, Detail::Payments | Detail::Work) { CAPTION } else { 0 };
    let room = area.width.saturating_sub(caption + if Size::of(ctx.buf.area) == Size::Full { 3 } else { 0 });
    let fits = |cards: usize, gaps: usize| cards * usize::from(columns + joint) + gaps * usize::from(gap) <= room.into();
    let window = Window::new(blocks, |block| card::is_slow(stage, block) || !card::story_payments(ctx, block).is_empty(), fits);
    let shown = &window.shown;
    let used = Vec::from_iter(shown.iter().map(|position| window.lanes[*position]).collect::<BTreeSet<_>>());

    let height = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows());
    let count = used.len().min((height / MIN_CARD).max(1).into());
    let others =
        [(used.len() - count, "more branch", "more branches"), (window.left_out, "more stale block", "more stale blocks")];
    let note = ctx.join(others.map(|(count, one, many)| (count > 0).then(|| format::plural(count as u64, one, many))));
    let inside = ctx.frame(area, "Chain", &note);
    if blocks.is_empty() {
        return ctx.placeholder(inside, "no block yet");
    }
    let lanes = (count as u16).max(if caption > 0 && height >= 8 { 2 } else { 1 });
    let rows = (height / lanes).min(if detail == Detail::Fees { 6 } else { 5 });
    let inside = layout::top(inside, (height - rows * lanes).min(2) / 2).1;
    let y =
        |position: usize| Some(inside.y + rows * used[..count].iter().position(|lane| *lane == window.lanes[position])? as u16);
    let x = |height: u64| {
        let before = &window.heights[..=window.heights.iter().position(|own| *own == height)?];
        let gaps = before.windows(2).filter(|pair| pair[1] - pair[0] > 1).count() as u16;
        Some(inside.x + joint + (before.len() as u16 - 1) * (columns + joint) + gaps * gap)
    };

    let mut joints = Joints::default();
    for &position in shown {
        let (block, Some((left, top))) = (&blocks[position], x(blocks[position].height).zip(y(position))) else { continue };
        card::draw(ctx, Rect::new(left, top, columns, rows).intersection(inside), stage, block);
        let from = block.parent.filter(|parent| shown.contains(parent)).and_then(y).unwrap_or(top);
        let middle = left - joint.div_ceil(2);
        (left - joint..middle).for_each(|x| joints.connect(x, from + 1, from + 1));
        joints.connect(middle, from + 1, top + 1);
        (middle + 1..left).for_each(|x| joints.connect(x, top + 1, top + 1));
        let skipped = ancestors(blocks, position).skip(1).take_while(|parent| !shown.contains(parent)).count();
        if skipped > 0 && window.heights[0] < block.height {
            let (cells, style) = (Rect::new(left - joint - gap, top + 1, gap, 1).intersection(inside), ctx.theme.label);
            ctx.line(cells).right(usize::from(gap) - 1, &more(skipped as u64), style);
        }
    }
    joints.draw(ctx, inside);
    for lane in used.iter().take(if caption > 0 && used.len() > 1 { count } else { 0 }) {
        let Some(&tip) = shown.iter().rfind(|position| window.lanes[**position] == *lane) else { continue };
        let Some((left, top)) = x(blocks[tip].height).zip(y(tip)) else { continue };
        // On a narrow screen, the end of a branch may have no card.
        let is_later = |other: &usize| window.lanes[*other] == *lane && ancestors(blocks, *other).any(|block| block == tip);
        let end = (tip..blocks.len()).rfind(is_later).unwrap_or(tip);
        let mut area = Rect::new(left + columns + 1, top + 1, gap + CAPTION, rows.saturating_sub(1)).intersection(inside);
        if end != tip {
            let (text, style) = (more(blocks[end].height - blocks[tip].height), ctx.theme.label);
            ctx.line(area).skip(1).put(&text, style);
            area = layout::left(area, gap - 1).1;
        }
        let area = layout::left(area, CAPTION).0;
        let (lines, style) = describe(ctx, stage, &window, end);
        for (row, line) in lines.iter().enumerate() {
            ctx.line(layout::row(area, row)).skip(1).put(line, if row == 0 { style.bold() } else { style });
        }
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
