//! The newest blocks as cards, from left to right by height, with a row for each branch. The waiting payments are the last card.

mod lanes;

use super::blocks::known;
use super::chain::heaviest_branch;
use crate::app::state::RenderContext;
use crate::widgets::layout::{self, Size};
use crate::widgets::line_writer::width;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// Columns of a card, and of the gap before it.
const CARD: u16 = 11;
const GAP: u16 = 1;
/// Rows of a card. Where that is too much, it has one.
const ROWS: u16 = 3;
const MAX_LANES: usize = 3;

/// The blocks that fit into a width.
struct Window<'a> {
    blocks: &'a [ChainBlock],
    lanes: Vec<Option<usize>>,
    /// Height of the first column.
    first: u64,
}

impl<'a> Window<'a> {
    fn new(blocks: &'a [ChainBlock], width: u16) -> Self {
        // The last column is for the next block.
        let columns = u64::from(width.saturating_sub(2) / (CARD + GAP)).saturating_sub(1).max(1);
        let (lowest, top) = (blocks.first().map_or(1, |block| block.height), blocks.last().map_or(0, |block| block.height));
        Self { blocks, lanes: lanes::lanes(blocks), first: top.saturating_sub(columns - 1).max(lowest) }
    }

    /// The blocks that have a lane, with it.
    fn placed(&self) -> impl Iterator<Item = (&'a ChainBlock, usize)> {
        self.blocks.iter().zip(&self.lanes).filter_map(|(block, lane)| Some((block, lane.filter(|lane| *lane < MAX_LANES)?)))
    }

    /// The number of lanes with a visible block, or with the tip of a branch that has fallen behind the first column.
    fn lane_count(&self) -> u16 {
        let is_shown = |block: &ChainBlock| block.height >= self.first || block.stream > 0 || is_branch_tip(block);
        self.placed().filter(|(block, _)| is_shown(block)).map(|(_, lane)| lane as u16 + 1).max().unwrap_or(1)
    }

    /// The number of lanes that must be visible: a third branch can be left out, but not a stream.
    fn required_lanes(&self) -> u16 {
        if self.has_streams() { self.lane_count() } else { self.lane_count().min(2) }
    }

    fn has_streams(&self) -> bool {
        self.blocks.iter().any(|block| block.stream > 0)
    }

    /// What a lane without a visible block has before the first column.
    fn behind(&self, ctx: &RenderContext<'_>, lane: usize) -> Option<(String, Style)> {
        let blocks = || self.placed().filter(move |(_, its)| *its == lane).map(|(block, _)| block);
        let text = match blocks().last() {
            Some(last) if last.height >= self.first => return None,
            Some(last) if self.has_streams() => format!("the last block of this stream is {}, by {}", last.height, last.miner),
            None if self.has_streams() => "this stream has no recent block".to_owned(),
            _ => {
                let tip = blocks().filter(|block| is_branch_tip(block)).last()?;
                return Some((format!("this branch ends at block {}", tip.height), block_style(ctx, tip, false)));
            }
        };
        Some((text, ctx.theme.label))
    }
}

fn is_branch_tip(block: &ChainBlock) -> bool {
    matches!(block.place, BlockPlace::Branch(_)) && !block.tip_of.is_empty()
}

/// Below this height, the border of a card has room for a letter after it.
const LETTERED_HEIGHTS: u64 = 10_u64.pow(CARD as u32 - 6);

/// The rows that the panel needs, of at most `most`.
pub(crate) fn height(ctx: &RenderContext<'_>, width: u16, most: u16) -> u16 {
    let size = Size::of(ctx.buf.area);
    let window = Window::new(&ctx.snapshot.chain, width);
    let (lanes, room) = (window.lane_count(), most.saturating_sub(size.border_rows()));
    let fitting = if size == Size::Full { lanes.min(room / ROWS) } else { 0 };
    size.border_rows() + if fitting >= window.required_lanes() { fitting * ROWS } else { lanes.min(room).max(1) }
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let (window, size) = (Window::new(&ctx.snapshot.chain, area.width), Size::of(ctx.buf.area));
    let has_room = size == Size::Full && area.height >= size.border_rows() + window.required_lanes() * ROWS;
    let rows = if has_room { ROWS } else { 1 };
    let inside = ctx.frame(area, "Chain", &note(ctx, rows));
    let place = |height: u64, lane: usize| {
        let column = u16::try_from(height.checked_sub(window.first)?).ok()?;
        let x = inside.x.checked_add(column.checked_mul(CARD + GAP)?)?.checked_add(GAP)?;
        Some(Rect::new(x, inside.y.saturating_add(lane as u16 * rows), CARD, rows))
            .filter(|card| card.intersection(inside) == *card)
    };
    let mut joints = Joints::default();
    for (block, lane) in window.placed() {
        let Some(card) = place(block.height, lane) else { continue };
        let own = ctx.snapshot.is_single() && ctx.snapshot.nodes[0].name == block.miner;
        let style = block_style(ctx, block, own);
        let payments = known(block.size, || format::count(block.transactions.into()));
        let footer = if block.place == BlockPlace::Stale { "stale".to_owned() } else { format!("{payments} tx") };
        let title = match block.place {
            // The letter by which the note and the nodes call the branch. A card of one row needs the room for its miner.
            BlockPlace::Branch(number) if ctx.ui.summary.has_fork && rows == ROWS && block.height < LETTERED_HEIGHTS => {
                format!("{} {}", block.height, ctx.theme.branch(number).0)
            }
            _ => block.height.to_string(),
        };
        let texts = [&*title, &block.miner, &footer];
        draw_card(ctx, card, texts, style, block.is_secret);
        let from = block.parent.and_then(|parent| *window.lanes.get(parent)?).filter(|_| block.height > window.first);
        let row = |lane: usize| inside.y.saturating_add(lane as u16 * rows + rows / 2);
        joints.connect(card.x - 1, row(from.unwrap_or(lane)), row(lane));
    }
    // The next block follows the tip of the selected node.
    let tip = window.placed().find(|(block, _)| block.tip_of.contains(&ctx.ui.node));
    let (height, lane) = tip.map_or((window.first, 0), |(block, lane)| (block.height.saturating_add(1), lane));
    let is_free = window.placed().all(|(block, other)| (block.height, other) != (height, lane));
    if let Some((card, node)) = place(height, lane).filter(|_| is_free).zip(ctx.ui.selected_node()) {
        let waiting = format!("{} tx", format::count(node.mempool.0));
        draw_card(ctx, card, ["next", &waiting, "waiting"], ctx.theme.label, true);
    }
    joints.draw(ctx, inside);
    for lane in 0..usize::from(window.lane_count()) {
        if let Some((text, style)) = window.behind(ctx, lane) {
            let row = layout::row(inside, lane * usize::from(rows) + usize::from(rows / 2));
            let arrow = ctx.glyphs.set.choose("◂", "<");
            ctx.line(row).skip(1).put(&format!("{arrow} {text}"), style);
        }
    }
}

/// What the rows mean.
fn note(ctx: &RenderContext<'_>, rows: u16) -> String {
    let mark = if rows == ROWS { "dashed" } else { "in parentheses" };
    let snapshot = ctx.snapshot;
    let secret = snapshot.chain.iter().filter(|block| block.is_secret && block.place != BlockPlace::Stale).count() as u64;
    let heaviest = heaviest_branch(snapshot).map(|branch| format!("{} has more work", ctx.theme.branch(branch).0));
    ctx.join([
        snapshot.fork().map(|fork| format!("fork since block {}", fork.since)),
        heaviest.filter(|_| snapshot.fork().is_some()),
        (secret > 0).then(|| format!("{mark}: {}", format::plural(secret, "secret block", "secret blocks"))),
        snapshot.chain.iter().any(|block| block.stream > 0).then(|| "a row for each stream".to_owned()),
    ])
}

fn block_style(ctx: &RenderContext<'_>, block: &ChainBlock, is_own: bool) -> Style {
    let theme = ctx.theme;
    let is_adversary = || ctx.snapshot.nodes.iter().any(|node| node.adversary.is_some() && node.name == block.miner);
    match block.place {
        BlockPlace::Stale => theme.border,
        _ if is_adversary() => theme.bad,
        BlockPlace::Branch(number) if ctx.ui.summary.has_fork => theme.branch(number).1,
        _ if is_own => theme.ok,
        _ => theme.text,
    }
}

/// Draws a card with a text in its upper border, one inside, and one in its lower border. A card of one row lacks the last.
fn draw_card(ctx: &mut RenderContext<'_>, area: Rect, [title, text, footer]: [&str; 3], style: Style, is_dashed: bool) {
    let (theme, set) = (ctx.theme, ctx.glyphs.set);
    let (title_style, text_style) =
        if style == theme.border || style == theme.label { (theme.label, theme.label) } else { (theme.title, style) };
    let inner = usize::from(CARD) - 2;
    if area.height == 1 {
        let [left, right] = if is_dashed { ["(", ")"] } else { ["[", "]"] };
        let mut writer = ctx.line(area);
        writer.put(left, style).put(title, title_style).skip(1);
        writer.left(inner.saturating_sub(title.len() + 1), text, text_style).put(right, style);
        return;
    }
    let [line, side] = if is_dashed { set.choose(["╌", "╎"], [".", ":"]) } else { set.choose(["─", "│"], ["-", "|"]) };
    let corners = set.choose([["╭", "╮"], ["╰", "╯"]], [[".", "."], ["'", "'"]]);
    for (row, text, text_style, [left, right]) in [(0, title, title_style, corners[0]), (2, footer, theme.label, corners[1])] {
        let rest = line.repeat(inner.saturating_sub(width(text) + 2));
        let mut writer = ctx.line(layout::row(area, row));
        writer.put(left, style).skip(1).put(text, text_style).skip(1).put(&rest, style).put(right, style);
    }
    ctx.line(layout::row(area, 1)).put(side, style).skip(1).left(inner - 1, text, text_style).put(side, style);
}

/// The lines in the gaps between cards: for each cell, the sides that they touch.
#[derive(Default)]
struct Joints(BTreeMap<(u16, u16), usize>);

impl Joints {
    const LEFT: usize = 1;
    const RIGHT: usize = 2;
    const UP: usize = 4;
    const DOWN: usize = 8;
    /// By the sum of the sides.
    const SYMBOLS: [&str; 16] = [" ", "─", "─", "─", "│", "╯", "╰", "┴", "│", "╮", "╭", "┬", "│", "┤", "├", "┼"];

    /// Adds a line in a column, which comes in from the left in one row and leaves to the right in another.
    fn connect(&mut self, x: u16, from: u16, to: u16) {
        *self.0.entry((x, from)).or_default() |= Self::LEFT;
        *self.0.entry((x, to)).or_default() |= Self::RIGHT;
        for y in from.min(to)..from.max(to) {
            *self.0.entry((x, y)).or_default() |= Self::DOWN;
            *self.0.entry((x, y + 1)).or_default() |= Self::UP;
        }
    }

    fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        for (&(x, y), &sides) in &self.0 {
            let ascii = match (sides & (Self::LEFT | Self::RIGHT), sides & (Self::UP | Self::DOWN)) {
                (_, 0) => "-",
                (0, _) => "|",
                _ => "+",
            };
            let (symbol, style) = (ctx.glyphs.set.choose(Self::SYMBOLS[sides], ascii), ctx.theme.label);
            ctx.line(Rect::new(x, y, 1, 1).intersection(area)).put(symbol, style);
        }
    }
}
