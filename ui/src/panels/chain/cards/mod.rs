//! The newest blocks as cards, from left to right by height. Each branch has a lane, which is a row
//! of cards. The last card is the next block, with the payments that wait for it.

pub(crate) mod lanes;

use super::tree::heaviest_branch;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::style::palette::NODE_COLORS;
use crate::style::theme::Tint;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis::block_time;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, NodeSnapshot, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// The width of a block's card, in columns.
const CARD: u16 = 12;
/// The number of columns between two cards, which hold the connector line.
const GAP: u16 = 1;
/// The maximum height of a block's card, in rows. Cards are lower where the branches need the room.
const ROWS: u16 = 4;
const MAX_LANES: usize = 3;

/// The viewport of the chain cards: the newest blocks that fit into the panel's width.
struct Window<'a> {
    blocks: &'a [ChainBlock],
    lanes: Vec<Option<usize>>,
    /// The block height shown in the leftmost column of cards.
    first: u64,
}

impl<'a> Window<'a> {
    fn new(blocks: &'a [ChainBlock], width: u16) -> Self {
        // Leave one column of cards free for the next block.
        let columns = u64::from(width.saturating_sub(2) / (CARD + GAP)).saturating_sub(1).max(1);
        let lowest = blocks.first().map_or(1, |block| block.height);
        let top = blocks.last().map_or(0, |block| block.height);
        Self {
            blocks,
            lanes: lanes::lanes(blocks),
            first: top.saturating_sub(columns - 1).max(lowest),
        }
    }

    /// Returns each block that has a visible lane (a row of cards), together with that lane.
    fn placed(&self) -> impl Iterator<Item = (&'a ChainBlock, usize)> {
        self.blocks
            .iter()
            .zip(&self.lanes)
            .filter_map(|(block, lane)| Some((block, lane.filter(|lane| *lane < MAX_LANES)?)))
    }

    /// Returns the number of lanes that have a visible block, or the tip of a branch that has
    /// scrolled out on the left.
    fn lane_count(&self) -> u16 {
        let is_shown = |block: &ChainBlock| {
            block.height >= self.first || block.stream > 0 || is_branch_tip(block)
        };
        self.placed()
            .filter(|(block, _)| is_shown(block))
            .map(|(_, lane)| lane as u16 + 1)
            .max()
            .unwrap_or(1)
    }

    /// Returns the lane of a block's parent, or `None` if the parent is left of the first column or
    /// has no lane.
    fn parent_lane(&self, block: &ChainBlock) -> Option<usize> {
        if block.height <= self.first {
            return None;
        }
        *self.lanes.get(block.parent?)?
    }

    /// Returns the height and the lane of the block that would follow a node's tip, or `None` if
    /// another block is already there.
    fn place_after_tip(&self, node: u32) -> Option<(u64, usize)> {
        let place = match self.placed().find(|(block, _)| block.tip_of.contains(&node)) {
            Some((tip, lane)) => (tip.height.saturating_add(1), lane),
            None => (self.first, 0),
        };
        let is_free = self.placed().all(|(block, lane)| (block.height, lane) != place);
        is_free.then_some(place)
    }

    fn has_streams(&self) -> bool {
        self.blocks.iter().any(|block| block.stream > 0)
    }

    /// Returns the note for a lane that has no visible block, such as
    /// `this branch ends at block 7`, with its style.
    fn empty_lane_note(&self, ctx: &RenderContext<'_>, lane: usize) -> Option<(String, Style)> {
        let blocks = || self.placed().filter(move |(_, its)| *its == lane).map(|(block, _)| block);
        let text = match blocks().last() {
            Some(last) if last.height >= self.first => return None,
            Some(last) if self.has_streams() => {
                format!("the last block of this stream is {}, by {}", last.height, last.miner)
            }
            None if self.has_streams() => "this stream has no recent block".to_owned(),
            _ => {
                let tip = blocks().filter(|block| is_branch_tip(block)).last()?;
                return Some((
                    format!("this branch ends at block {}", tip.height),
                    block_style(ctx, tip),
                ));
            }
        };
        Some((text, ctx.theme.label))
    }
}

fn is_branch_tip(block: &ChainBlock) -> bool {
    matches!(block.place, BlockPlace::Branch(_)) && !block.tip_of.is_empty()
}

/// Returns the height of the chain cards panel in rows. It leaves room for the cards of a fork, so
/// that a fork does not move the other panels.
pub(crate) fn height(ctx: &RenderContext<'_>, page: Rect) -> u16 {
    let size = Size::of(ctx.buf.area);
    let is_single = ctx.ui.viewpoint().is_single();
    let rows = match ctx.buf.area.height {
        _ if page.height < 11 || ctx.snapshot.is_chainless => return 0,
        ..30 => 2,
        30..36 => 4,
        // A single node needs no extra rows for forks, because it sees only their stale blocks.
        _ if is_single || size != Size::Full => 4,
        _ => 6,
    };
    let streams =
        ctx.snapshot.chain.iter().map(|block| u16::from(block.stream) + 1).max().unwrap_or(1);
    size.border_rows() + rows.max(streams.min(MAX_LANES as u16))
}

/// The positions of the cards: a column for each block height, and a lane for each branch.
struct Grid {
    area: Rect,
    /// The block height shown in the leftmost column of cards.
    first_height: u64,
    /// The height of each card, in rows.
    card_rows: u16,
}

impl Grid {
    /// Returns the area of the card for a block height in a lane, or `None` if it is not fully
    /// visible.
    fn card(&self, height: u64, lane: usize) -> Option<Rect> {
        let column = u16::try_from(height.checked_sub(self.first_height)?).ok()?;
        let x = self.area.x.checked_add(column.checked_mul(CARD + GAP)?)?.checked_add(GAP)?;
        let y = self.area.y.saturating_add(lane as u16 * self.card_rows);
        let card = Rect::new(x, y, CARD, self.card_rows);
        (card.intersection(self.area) == card).then_some(card)
    }

    /// Returns the middle row of a lane's cards, counted from the top of the grid.
    fn middle_row(&self, lane: usize) -> u16 {
        lane as u16 * self.card_rows + (self.card_rows - 1) / 2
    }

    /// Returns the screen row in which connector lines meet the cards of a lane.
    fn connector_y(&self, lane: usize) -> u16 {
        self.area.y.saturating_add(self.middle_row(lane))
    }
}

/// Returns the height of each card in a panel with `room` rows inside its frame.
fn card_rows(window: &Window<'_>, room: u16) -> u16 {
    let lanes = window.lane_count();
    // In a low panel, leave out a third branch, so that the other cards keep their frames. Every
    // stream gets its lane, however low that makes the cards.
    let required = if window.has_streams() || room >= 6 { lanes } else { lanes.min(2) };
    (room / required).clamp(1, ROWS)
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let window = Window::new(&ctx.snapshot.chain, area.width);
    let lanes = window.lane_count();
    let room = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows());
    let rows = card_rows(&window, room);

    let inside = ctx.frame(area, "Chain", &note(ctx, rows, area.width));
    let top_margin = inside.height.saturating_sub(lanes * rows) / 2;
    let (_, inside) = layout::top(inside, top_margin);
    let grid = Grid { area: inside, first_height: window.first, card_rows: rows };

    let finals = final_blocks(ctx);
    let mut joints = Joints::default();
    for (block, lane) in window.placed() {
        let Some(card) = grid.card(block.height, lane) else { continue };
        let is_final = finals.iter().any(|other| std::ptr::eq(*other, block));
        draw_block_card(ctx, card, block, is_final);

        let parent_lane = window.parent_lane(block).unwrap_or(lane);
        joints.connect(card.x - 1, grid.connector_y(parent_lane), grid.connector_y(lane));
    }

    if let Some(node) = ctx.ui.selected_node()
        && let Some((height, lane)) = window.place_after_tip(ctx.ui.node)
        && let Some(card) = grid.card(height, lane)
    {
        draw_next_card(ctx, card, node);
    }
    joints.draw(ctx, inside);

    for lane in 0..usize::from(lanes) {
        if let Some((text, style)) = window.empty_lane_note(ctx, lane) {
            let row = layout::row(inside, grid.middle_row(lane).into());
            let arrow = ctx.glyphs.set.choose("◂", "<");
            ctx.line(row).skip(1).put(&format!("{arrow} {text}"), style);
        }
    }
}

fn draw_block_card(ctx: &mut RenderContext<'_>, card: Rect, block: &ChainBlock, is_final: bool) {
    // A card of one row has its title and its miner side by side.
    let beside_title = if card.height > 1 { 4 } else { 3 + width(&block.miner) };
    let title = card_title(ctx, block, is_final, usize::from(CARD).saturating_sub(beside_title));
    let content = match block.place {
        BlockPlace::Stale => ctx.ui.stale_or_invalid(block).to_owned(),
        // A size of 0 means that the block's content is unknown.
        _ if block.size == 0 => String::new(),
        _ => payments(ctx, block.transactions.into()),
    };

    // A low card has room for only one text. If the block is stale, say that instead of its miner,
    // so that color isn't the only sign of it.
    let miner = ctx.short_name(&block.miner, usize::from(CARD) - 4).0;
    let is_low_and_stale = block.place == BlockPlace::Stale && card.height <= 2;
    let text: &str = if is_low_and_stale { &content } else { &miner };
    draw_card(ctx, card, [&title, text, &content], block_style(ctx, block), block.is_secret);
}

/// Returns the title of a block's card: its height, its branch's letter during a fork if that fits
/// into `room` columns, and a mark if the block is final.
fn card_title(ctx: &RenderContext<'_>, block: &ChainBlock, is_final: bool, room: usize) -> String {
    let mut title = block.height.to_string();
    if let BlockPlace::Branch(number) = block.place
        && ctx.ui.summary.has_fork
    {
        let with_letter = format!("{title} {}", ctx.theme.branch(number).0);
        if with_letter.len() <= room {
            title = with_letter;
        }
    }

    if is_final {
        if title.len() + 2 <= room {
            title.push(' ');
        }
        title.push_str(final_mark(ctx));
    }
    title
}

/// Draws the dashed card for the block that a node would mine next.
fn draw_next_card(ctx: &mut RenderContext<'_>, card: Rect, node: &NodeSnapshot) {
    let waiting = node.mempool.0.saturating_sub(node.left_mempool);
    let included = node.next_block.map_or(waiting, |count| count.min(waiting));
    let content = if included > 0 { payments(ctx, included) } else { String::new() };
    let of_all = if included < waiting && included > 0 {
        format!("of {}", format::count(waiting))
    } else {
        String::new()
    };

    let texts = if card.height > 2 && included == waiting && waiting > 0 {
        ["next", "pending", &content]
    } else {
        ["next", &content, &of_all]
    };
    draw_card(ctx, card, texts, ctx.theme.label, true);
}

/// Returns the blocks that the selected node considers final.
fn final_blocks<'a>(ctx: &RenderContext<'a>) -> Vec<&'a ChainBlock> {
    let chain = &ctx.snapshot.chain;
    let Some(height) = ctx.ui.selected_node().and_then(|node| node.final_height) else {
        return Vec::new();
    };
    let tip = chain.iter().find(|block| block.tip_of.contains(&ctx.ui.node));
    std::iter::successors(tip, |block| chain.get(block.parent?))
        .filter(|block| block.height <= height)
        .collect()
}

fn final_mark(ctx: &RenderContext<'_>) -> &'static str {
    ctx.glyphs.set.choose("✓", "*")
}

/// Returns a card's text for its payments: a symbol for each, or their number if the symbols don't
/// fit.
fn payments(ctx: &RenderContext<'_>, count: u64) -> String {
    let symbol = ctx.glyphs.in_block;
    let times = ctx.glyphs.set.choose("×", "x");
    match usize::try_from(count) {
        Ok(0) => "empty".to_owned(),
        Ok(count) if count <= usize::from(CARD) - 4 => symbol.repeat(count),
        _ => format!("{symbol} {times}{}", format::count(count)),
    }
}

/// Returns the legend for the frame of the chain cards, with as many parts as fit into `columns`.
/// `rows` is the height of a card.
fn note(ctx: &RenderContext<'_>, rows: u16, columns: u16) -> String {
    let snapshot = ctx.snapshot;

    // The notes are in order of importance, because the last ones are dropped first.
    let adjustment = ctx.ui.changes.retarget.describe();
    let is_adjusting = adjustment.is_some();
    let mut notes = vec![adjustment, secret_note(snapshot, rows), finality_note(ctx)];
    if ctx.ui.summary.has_fork
        && let Some(branch) = heaviest_branch(snapshot)
    {
        notes.push(Some(format!("{} has more work", ctx.theme.branch(branch).0)));
    }
    if snapshot.chain.iter().any(|block| block.stream > 0) {
        notes.push(Some("a row for each stream".to_owned()));
    }
    if rows > 2 {
        notes.push(Some(format!("{} is a payment", ctx.glyphs.in_block)));
    }
    if !is_adjusting {
        let time = block_time(snapshot, ctx.ui.selected_node().and_then(|node| node.branch));
        notes.push(time.map(|time| format!("a block every {}", format::millis(time))));
    }

    let mut texts = (0..=notes.len()).rev().map(|count| ctx.join(notes[..count].iter().cloned()));
    texts.find(|text| width(text) + " Chain ".len() + 8 <= columns.into()).unwrap_or_default()
}

/// Returns the legend text that says how many secret blocks there are, and how their cards are
/// marked. The marking depends on `rows`, the height of a card.
fn secret_note(snapshot: &Snapshot, rows: u16) -> Option<String> {
    let secret = || snapshot.chain.iter().filter(|block| block.is_secret);
    let count = secret().filter(|block| block.place != BlockPlace::Stale).count() as u64;
    if count == 0 {
        return None;
    }

    let mark = if rows > 1 { "dashed" } else { "in parentheses" };
    let at_least = if secret().any(|block| block.earlier.is_some()) { "at least " } else { "" };
    Some(format!("{mark}: {at_least}{}", format::plural(count, "secret block", "secret blocks")))
}

/// Returns the legend text that explains the symbol for final blocks, if the selected node has any.
fn finality_note(ctx: &RenderContext<'_>) -> Option<String> {
    let node = ctx.ui.selected_node()?;
    let height = node.final_height?;
    let whose =
        if ctx.ui.viewpoint().is_single() { String::new() } else { format!(" for {}", node.name) };
    Some(format!("{} final{whose} up to {height}", final_mark(ctx)))
}

/// Returns the color of a block's card, which is usually that of its miner. If nodes share colors,
/// the branch's color is used during a fork, because it says more.
fn block_style(ctx: &RenderContext<'_>, block: &ChainBlock) -> Style {
    let theme = ctx.theme;
    let tint = ctx.ui.tints.get(&block.miner);
    let has_color_per_node = theme.has_palette && ctx.ui.planned <= NODE_COLORS;
    let has_own_color = tint == Tint::Adversary || has_color_per_node;
    match block.place {
        BlockPlace::Stale => theme.border,
        BlockPlace::Branch(number) if ctx.ui.summary.has_fork && !has_own_color => {
            theme.branch(number).1
        }
        _ => theme.tint(tint),
    }
}

/// Draws a card with a title in its upper border and up to two lines of text. In a low card, the
/// last line that fits goes into the lower border.
fn draw_card(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    [title, text, content]: [&str; 3],
    style: Style,
    is_dashed: bool,
) {
    let theme = ctx.theme;
    let is_faint = style == theme.border || style == theme.label;
    let title_style = if is_faint { theme.label } else { style.bold() };
    let text_style = if is_faint { theme.label } else { style.not_bold() };
    let shows_payments = content.starts_with(ctx.glyphs.in_block);
    let content_style = if shows_payments { text_style } else { theme.label };
    let outline_style = if style == theme.text { theme.label } else { style.not_bold() };
    let inner = usize::from(CARD) - 2;

    // A card of one row has brackets in place of an outline.
    if area.height == 1 {
        let [left, right] = if is_dashed { ["(", ")"] } else { ["[", "]"] };
        let text_columns = inner.saturating_sub(width(title) + 1);
        let mut writer = ctx.line(area);
        writer.put(left, outline_style).put(title, title_style).skip(1);
        writer.left(text_columns, text, text_style).put(right, outline_style);
        return;
    }

    draw_outline(ctx, area, outline_style, is_dashed);
    let lines = [(title, title_style), (text, text_style), (content, content_style)];
    for (row, (line, style)) in lines.into_iter().enumerate() {
        if !line.is_empty() {
            let columns = width(line).min(inner - 2);
            let mut writer = ctx.line(layout::row(area, row));
            writer.skip(1).put(" ", outline_style);
            writer.left(columns, line, style).put(" ", outline_style);
        }
    }
}

pub(crate) fn draw_outline(ctx: &mut RenderContext<'_>, area: Rect, style: Style, is_dashed: bool) {
    let set = ctx.glyphs.set;
    let [line, side] = if is_dashed {
        set.choose(["╌", "╎"], [".", ":"])
    } else {
        set.choose(["─", "│"], ["-", "|"])
    };
    let [top, bottom] = set.choose([["╭", "╮"], ["╰", "╯"]], [[".", "."], ["'", "'"]]);
    for row in 0..area.height {
        let ([left, right], filling) = match row {
            0 => (top, line),
            _ if row + 1 == area.height => (bottom, line),
            _ => ([side, side], " "),
        };
        let filling = filling.repeat(area.width.saturating_sub(2).into());
        ctx.line(layout::row(area, row.into()))
            .put(left, style)
            .put(&filling, style)
            .put(right, style);
    }
}

/// The connector lines in the gaps between cards: for each cell, a bit set of the sides that its
/// lines touch.
#[derive(Default)]
pub(crate) struct Joints(BTreeMap<(u16, u16), usize>);

impl Joints {
    const LEFT: usize = 1;
    const RIGHT: usize = 2;
    const UP: usize = 4;
    const DOWN: usize = 8;
    /// The box-drawing character for each combination of sides, indexed by their bit set.
    const SYMBOLS: [&str; 16] =
        [" ", "─", "─", "─", "│", "╯", "╰", "┴", "│", "╮", "╭", "┬", "│", "┤", "├", "┼"];

    /// Adds a line in a column, which comes in from the left in one row and leaves to the right in
    /// another.
    pub(crate) fn connect(&mut self, x: u16, from: u16, to: u16) {
        *self.0.entry((x, from)).or_default() |= Self::LEFT;
        *self.0.entry((x, to)).or_default() |= Self::RIGHT;
        for y in from.min(to)..from.max(to) {
            *self.0.entry((x, y)).or_default() |= Self::DOWN;
            *self.0.entry((x, y + 1)).or_default() |= Self::UP;
        }
    }

    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        for (&(x, y), &sides) in &self.0 {
            let ascii = match (sides & (Self::LEFT | Self::RIGHT), sides & (Self::UP | Self::DOWN))
            {
                (_, 0) => "-",
                (0, _) => "|",
                _ => "+",
            };
            let symbol = ctx.glyphs.set.choose(Self::SYMBOLS[sides], ascii);
            let style = ctx.theme.border;
            ctx.line(Rect::new(x, y, 1, 1).intersection(area)).put(symbol, style);
        }
    }
}
