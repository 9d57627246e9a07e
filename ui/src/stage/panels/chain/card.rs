//! What the large card of a block says.

use super::focus;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::chain::block_details::put_hash;
use crate::panels::chain::cards::draw_outline;
use crate::stage::panels::digits::{self, DigitSize};
use crate::stage::panels::phrase::Phrase;
use crate::stage::panels::{bars, named};
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage, StagePanel};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, NodeSnapshot, Snapshot, Transfer};
use rumormill_scenario::values::format;

/// The largest block capacity, in payments, for which cards show how full a block is. Blocks with
/// more room are hardly ever full.
const SMALL_BLOCK: u64 = 100;
/// The padding around the content of a block's card: its outline, and a margin at its sides.
const PADDING: Margin = Margin::new(2, 1);
const HEIGHT_SIZE: DigitSize = DigitSize::Narrow;
/// The number of rows that a payment takes if its payer, receiver and amount each have their own.
const PAYMENT_ROWS: u16 = 3;
/// The words after a node's name that mark a block as its tip.
pub(super) const IS_HERE: &str = " is here";

/// Which details the cards of blocks show, besides the miner and the payments of named nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Payments,
    /// Cards show how full a block is, and its lowest fee.
    Fees,
    /// Cards show a block's hash and that of its parent.
    Hashes,
    /// Cards show a block's stream and its amount of work.
    Work,
}

impl Detail {
    pub(super) fn of(stage: &Stage) -> Self {
        match stage.block_capacity {
            _ if stage.panels.iter().any(|panel| matches!(panel, StagePanel::Block { .. })) => {
                Self::Hashes
            }
            _ if !stage.streams.is_empty() => Self::Work,
            1..=SMALL_BLOCK => Self::Fees,
            _ => Self::Payments,
        }
    }
}

/// Returns up to two payments in a block that were made by named characters of the story.
pub(super) fn story_payments<'a>(
    ctx: &RenderContext<'_>,
    block: &'a ChainBlock,
) -> Vec<&'a Transfer> {
    let all = block.transfers.iter().flat_map(|all| all.iter()).take(SMALL_BLOCK as usize);
    all.filter(|transfer| named(ctx, &transfer.from).is_some()).take(2).collect()
}

/// Returns whether a block belongs to any block stream other than the fastest, which has the
/// shortest block time.
pub(super) fn is_slow(stage: &Stage, block: &ChainBlock) -> bool {
    stage.streams.get(usize::from(block.stream)) > stage.streams.iter().min()
}

fn miner<'a>(snapshot: &'a Snapshot, block: &ChainBlock) -> Option<&'a NodeSnapshot> {
    let id = block.miner_id.to_string();
    snapshot.nodes.iter().find(|node| node.id == id)
}

pub(super) fn is_hostile(snapshot: &Snapshot, block: &ChainBlock) -> bool {
    miner(snapshot, block).is_some_and(|node| node.adversary.is_some())
}

/// Returns the style of a block's card: the color of its branch, unless an adversary has mined it.
fn style(ctx: &RenderContext<'_>, stage: &Stage, block: &ChainBlock) -> Style {
    match block.place {
        BlockPlace::Stale => ctx.theme.label,
        _ if is_hostile(ctx.snapshot, block) => ctx.theme.bad,
        _ if !stage.streams.is_empty() => bars::stream(ctx, stage, block.stream).1,
        BlockPlace::Branch(number) if ctx.ui.summary.has_fork => ctx.theme.branch(number).1,
        _ => ctx.theme.accent,
    }
    .not_bold()
}

pub(super) fn payment_count(ctx: &RenderContext<'_>, count: u64, columns: u16) -> String {
    let text = format::plural(count, "payment", "payments");
    if text.len() <= columns.into() {
        text
    } else {
        format!("{} {}", ctx.glyphs.in_block, format::count(count))
    }
}

pub(super) struct Card<'a> {
    pub block: &'a ChainBlock,
    /// How many of the block's payments were in a dropped branch before.
    pub mined_again: u64,
    /// Whether the card lists the nodes that the slide's note mentions and whose tip is this block.
    /// During a fork, the branch captions list them instead.
    pub shows_followers: bool,
    /// Whether any recent block has payments other than those of the story's named characters.
    pub has_traffic: bool,
}

impl Card<'_> {
    pub(super) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
        let style = style(ctx, stage, self.block);
        draw_outline(ctx, area, style, self.block.is_secret);
        let title = self.title(ctx, style.bold());
        let top = layout::row(layout::inset(area), 0);
        title.draw(ctx, top);

        let inside = area.inner(PADDING);
        let detail = Detail::of(stage);
        if detail == Detail::Hashes {
            return self.draw_hashes(ctx, inside);
        }

        // The height in large digits has rows reserved, unless a payment of the story needs them.
        let has_story = !story_payments(ctx, self.block).is_empty();
        let shows_height =
            detail == Detail::Payments && !self.has_traffic && inside.height > HEIGHT_SIZE.rows();
        let reserved = if shows_height && !has_story { HEIGHT_SIZE.rows() } else { 0 };
        let text_rows = inside.height - reserved;

        // On a crowded card, the first line moves up behind the title. If it doesn't fit there, it
        // is dropped rather than push out a payment of the story.
        let mut lines = self.lines(ctx, stage, inside);
        if lines.len() > text_rows.into() {
            let behind_title = layout::left(top, title.width()).1;
            let columns = lines[0].width();
            if columns <= behind_title.width {
                let margin = if columns < behind_title.width { " " } else { "" };
                lines.remove(0).text(margin, style).draw(ctx, behind_title);
            } else if has_story {
                lines.remove(0);
            }
        }
        draw_lines(ctx, inside, &lines);

        // A picture fills the rows below the text.
        let rest = layout::top(inside, lines.len() as u16).1;
        match detail {
            Detail::Work => self.draw_work(ctx, rest, style),
            Detail::Payments if shows_height => self.draw_height(ctx, rest, style),
            Detail::Payments if self.has_traffic && !has_story => {
                self.draw_payments(ctx, rest, style)
            }
            _ => {}
        }
    }

    fn is_stale(&self) -> bool {
        self.block.place == BlockPlace::Stale
    }

    fn title(&self, ctx: &RenderContext<'_>, style: Style) -> Phrase {
        let height = format::exact(self.block.height);
        if self.is_stale() {
            return Phrase::new(&format!(" {} {height} ", ctx.glyphs.down), style);
        }
        Phrase::default().subject(
            &format!(" {height} "),
            Some(MentionTarget::Block(self.block.height)),
            style,
        )
    }

    fn draw_hashes(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        const LABEL: usize = "parent ".len();
        let theme = ctx.theme;
        let (own, parent) = self.block.hashes;
        for (row, (label, hash)) in [("parent", parent), ("hash", own)].into_iter().enumerate() {
            let mut writer = ctx.line(layout::row(area, row));
            let columns = usize::from(area.width).saturating_sub(LABEL);
            put_hash(writer.left(LABEL, label, theme.label), theme, &hash.to_string(), columns);
        }

        let count = payment_count(ctx, self.block.transactions.into(), area.width);
        ctx.line(layout::row(area, 2)).put(&count, theme.label);
    }

    /// Returns the lines of text on a block's card. The first always names the miner or, on a chain
    /// with several block streams, the block's stream.
    fn lines(&self, ctx: &RenderContext<'_>, stage: &Stage, area: Rect) -> Vec<Phrase> {
        let theme = ctx.theme;
        let columns = area.width;
        let block = self.block;
        let style = style(ctx, stage, block);
        let detail = Detail::of(stage);
        let payments = story_payments(ctx, block);

        let mut lines = Vec::new();
        if detail == Detail::Work {
            let (stream, _) = bars::stream(ctx, stage, block.stream);
            let work = format!("work {}", format::count(block.difficulty));
            lines.extend([Phrase::new(stream, style.bold()), Phrase::new(&work, theme.label)]);
        } else {
            lines.push(self.miner_line(ctx, style, columns));
        }

        if detail == Detail::Fees {
            lines.extend(self.fullness(ctx, stage, style, columns));
        } else if detail == Detail::Payments && block.transactions > 0 && payments.is_empty() {
            let count = payment_count(ctx, block.transactions.into(), columns);
            lines.push(Phrase::new(&count, theme.label));
        }
        if self.mined_again > 0 {
            let count = format!("{} re-mined", format::count(self.mined_again));
            lines.push(Phrase::new(&count, theme.warn));
        }

        for transfer in payments {
            let style = if self.is_stale() {
                theme.warn.crossed_out()
            } else if transfer.from == transfer.to {
                theme.bad.bold()
            } else {
                theme.ok.bold()
            };
            lines.extend(match detail {
                Detail::Fees => fee_lines(ctx, transfer, style, columns),
                _ => payment_lines(ctx, transfer, style, area),
            });
        }

        if self.shows_followers {
            lines.extend(self.follower_lines(ctx, columns));
        }
        lines
    }

    /// Returns the lines that name the nodes from the slide's note whose tip is this block.
    fn follower_lines(&self, ctx: &RenderContext<'_>, columns: u16) -> Vec<Phrase> {
        let style = ctx.theme.text;
        let mut lines = Vec::new();
        for node in focus::nodes(ctx) {
            if !self.block.tip_of.contains(&node.index) {
                continue;
            }
            let name =
                Phrase::default().subject(&node.name, Some(MentionTarget::Node(node.index)), style);
            if usize::from(name.width()) + IS_HERE.len() <= columns.into() {
                lines.push(name.text(IS_HERE, style));
            } else {
                lines.extend([name, Phrase::new(IS_HERE.trim_start(), style)]);
            }
        }
        lines
    }

    fn miner_line(&self, ctx: &RenderContext<'_>, style: Style, columns: u16) -> Phrase {
        const WORDS: &str = "mined by ";
        let name = &self.block.miner;

        // A miner is named by its region where several regions compete, since that says more than
        // its name.
        let region = miner(ctx.snapshot, self.block).and_then(|node| node.group.as_deref());
        if let Some(region) = region
            && is_one_of_several(ctx.snapshot, region)
        {
            let style = if self.is_stale() { style } else { ctx.name_style(name) };
            return Phrase::new(region, style.bold());
        }

        // Short names count as "mallory", so that neighboring cards use the same words.
        let is_roomy = usize::from(columns) >= WORDS.len() + width(name).max("mallory".len());
        Phrase::new(if is_roomy { WORDS } else { "by " }, ctx.theme.label).text(name, style.bold())
    }

    /// Returns the lines that show how full the block is, and its lowest fee.
    fn fullness(
        &self,
        ctx: &RenderContext<'_>,
        stage: &Stage,
        style: Style,
        columns: u16,
    ) -> Vec<Phrase> {
        let count = u64::from(self.block.transactions);
        let amount = if count >= stage.block_capacity {
            "full".to_owned()
        } else {
            format!("{count}/{}", stage.block_capacity)
        };
        let cells = bars::filled(
            ctx,
            count,
            stage.block_capacity,
            usize::from(columns).saturating_sub(" 99/99".len()),
        );
        let mut lines = vec![Phrase::new(format!("{cells} {amount}").trim_start(), style)];

        // The lowest fee is known only if all transfers are listed. A large block lists only its
        // first ones, which have the highest fees.
        let all = self.block.transfers.iter().filter(|listed| listed.len() as u64 == count);
        if let Some(lowest) = all.flat_map(|all| all.iter()).map(|transfer| transfer.fee).min() {
            lines.push(Phrase::new(
                &format!("fees from {}", format::coins(lowest)),
                ctx.theme.label,
            ));
        }
        lines
    }

    /// Draws the block's height in large digits at the bottom of its card, if there is room.
    fn draw_height(&self, ctx: &mut RenderContext<'_>, area: Rect, style: Style) {
        let text = format::exact(self.block.height);
        let size = HEIGHT_SIZE;
        if ctx.glyphs.set == GlyphSet::Unicode
            && size.rows() <= area.height
            && size.columns(&text) <= area.width.into()
        {
            digits::draw(ctx, layout::bottom(area, size.rows()).1, &text, size, style);
        }
    }

    /// Draws a mark for each payment in the block, as far as there is room.
    fn draw_payments(&self, ctx: &mut RenderContext<'_>, area: Rect, style: Style) {
        let theme = ctx.theme;
        let count = self.block.transactions as usize;
        let is_cut = count > area.area() as usize;
        let last = area.positions().last();
        for (number, cell) in area.positions().take(count).enumerate() {
            let (symbol, style) = if is_cut && Some(cell) == last {
                (ctx.glyphs.ellipsis, theme.label)
            } else if self.is_stale() {
                (ctx.glyphs.set.choose("▫", "o"), theme.warn)
            } else {
                (
                    ctx.glyphs.set.choose("▪", "*"),
                    if (number as u64) < self.mined_again { theme.warn } else { style },
                )
            };
            ctx.line(Rect::new(cell.x, cell.y, 1, 1)).put(symbol, style);
        }
    }

    /// Fills the area from below, in proportion to the block's work relative to the heaviest recent
    /// block.
    fn draw_work(&self, ctx: &mut RenderContext<'_>, area: Rect, style: Style) {
        let most =
            ctx.snapshot.chain.iter().map(|block| block.difficulty).max().unwrap_or(0).max(1);
        let mut cells = (u128::from(self.block.difficulty) * u128::from(area.area()))
            .div_ceil(most.into()) as usize;
        for row in area.rows().rev() {
            let filled = cells.min(row.width.into());
            let text = ctx.glyphs.set.choose("▆", "#").repeat(filled);
            ctx.line(row).put(&text, style);
            cells -= filled;
        }
    }
}

fn draw_lines(ctx: &mut RenderContext<'_>, area: Rect, lines: &[Phrase]) {
    for (row, line) in lines.iter().enumerate() {
        line.draw(ctx, layout::row(area, row));
    }
}

/// Draws the card of a payment that is in no block yet.
pub(super) fn draw_pending(ctx: &mut RenderContext<'_>, area: Rect, transfer: &Transfer) {
    let theme = ctx.theme;
    draw_outline(ctx, area, theme.label, true);
    ctx.line(layout::row(layout::inset(area), 0)).put(" pending ", theme.text.bold());

    let inside = area.inner(PADDING);
    let lines = payment_lines(ctx, transfer, theme.ok.bold(), inside);
    draw_lines(ctx, inside, &lines);
}

/// Returns the lines that say who pays whom, and how much. The payer is left out first when room is
/// short.
fn payment_lines(
    ctx: &RenderContext<'_>,
    transfer: &Transfer,
    style: Style,
    area: Rect,
) -> Vec<Phrase> {
    let from = ctx.snapshot.account_name(&transfer.from);
    let to = ctx.snapshot.account_name(&transfer.to);
    let coins = format::coins(transfer.amount);
    let arrow = format!("{} ", ctx.glyphs.arrow);
    let owner = focus::owner(ctx, &transfer.to);

    let payer = Phrase::default().subject(&from, focus::owner(ctx, &transfer.from), style);
    let amount = Phrase::default().value(&coins, style);
    let room = usize::from(area.width).saturating_sub(width(&from) + 1);
    if width(&arrow) + width(&to) <= room {
        return vec![payer.text(" ", style).text(&arrow, style).subject(&to, owner, style), amount];
    }

    let receiver = Phrase::new(&arrow, style).subject(&to, owner, style);
    if area.height >= PAYMENT_ROWS {
        vec![payer, receiver, amount]
    } else if coins.len() <= room {
        vec![payer.text(" ", style).value(&coins, style), receiver]
    } else {
        vec![amount, receiver]
    }
}

/// Returns the lines that show a payment's payer and fee, and how long it waited if the slide's
/// note mentions that.
fn fee_lines(
    ctx: &RenderContext<'_>,
    transfer: &Transfer,
    style: Style,
    columns: u16,
) -> Vec<Phrase> {
    const WORDS: &str = ": fee ";
    let from = ctx.snapshot.account_name(&transfer.from);
    let fee = format::coins(transfer.fee);
    let words = if width(&from) + WORDS.len() + fee.len() <= columns.into() { WORDS } else { ": " };
    let payer = Phrase::default().subject(&from, focus::owner(ctx, &transfer.from), style);
    let mut lines = vec![payer.text(words, style).value(&fee, style)];

    if let Some(payment) =
        ctx.snapshot.payments.iter().find(|payment| payment.transfer == *transfer)
    {
        let wait = format::millis(payment.since().saturating_sub(payment.at));
        if focus::names_value(ctx, &wait) {
            lines.push(Phrase::new("waited ", style).value(&wait, style));
        }
    }
    lines
}

/// Returns whether the network is drawn by groups of nodes, and some group other than this one
/// mines too.
fn is_one_of_several(snapshot: &Snapshot, group: &str) -> bool {
    snapshot.layout.is_grouped
        && snapshot
            .nodes
            .iter()
            .any(|node| node.mining.is_some() && node.group.as_deref() != Some(group))
}
