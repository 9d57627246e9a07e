//! A block in detail, with its transactions.

use super::blocks::known;
use super::tree::{marker, names, relay, work};
use crate::canvas::layout;
use crate::canvas::line_writer::{LineWriter, width};
use crate::keys::Action;
use crate::panels::traffic::trace;
use crate::state::RenderContext;
use crate::style::theme::Theme;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, Snapshot, Transfer};
use rumormill_scenario::values::format;
use std::ops::Range;

/// The width of the label column in a block's details.
const LABEL: usize = 12;
const HASH_DIGITS: usize = 64;
/// The width of the column for a transaction's amount.
const AMOUNT: usize = 14;
/// The width of the column for a transaction's fee.
const FEE: usize = 9;
/// The minimum number of rows reserved for a block's transactions. Their column titles are shown
/// only if there are more.
const MIN_ROWS: u16 = 3;

/// Draws a block's details and transactions: as an open screen if the panel has the focus, and
/// otherwise as a preview beside the list.
pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    block: &ChainBlock,
    scroll: &mut Scroll,
) {
    let title = format!("Block {}", height_and_id(block));
    let note = if ctx.active {
        let arrows = ctx.hint_for_pair([Action::Left, Action::Right], "other blocks");
        ctx.join([arrows, ctx.hint(Action::Back, "goes back")])
    } else {
        ctx.hint(Action::Enter, "opens").unwrap_or_default()
    };
    let inside = ctx.frame(area, &title, &note);

    let below = draw_facts(ctx, inside, block);
    let below = draw_spread(ctx, below, block);
    let below = draw_header(ctx, below, block);

    let has_room_for_gap = below.height > MIN_ROWS + 2;
    let below = layout::top(below, u16::from(has_room_for_gap)).1;
    draw_transactions(ctx, below, block, scroll);
}

fn height_and_id(block: &ChainBlock) -> String {
    format!("{} {}", block.height, block.id)
}

/// Draws a block's place in the chain, its miner, work, size and age. Returns the rest of the area.
fn draw_facts(ctx: &mut RenderContext<'_>, area: Rect, block: &ChainBlock) -> Rect {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;

    let place_style = marker(theme, ctx.glyphs.set, block.place).1;
    let mut rows: Vec<(&str, String, Style)> = vec![
        ("place", place_text(ctx, block), place_style),
        ("miner", ctx.name(&block.miner).0.to_owned(), ctx.name_style(&block.miner)),
        ("parent", parent_and_children(snapshot, block), theme.text),
    ];
    if !ctx.ui.viewpoint().is_single() {
        let columns = usize::from(area.width).saturating_sub(LABEL + 2);
        let nodes = if block.tip_of.is_empty() {
            "no node".to_owned()
        } else {
            names(snapshot, &block.tip_of, columns)
        };
        rows.push(("tip of", nodes, theme.text));
    }
    let age = format::duration(block.age_at(snapshot.clock.elapsed));
    rows.extend([
        ("work", work_text(snapshot, block), theme.text),
        ("size", known(block.size, || format::bytes(block.size)), theme.text),
        ("age", format!("{age}, first seen at {}", ctx.ui.moment(block.at)), theme.text),
    ]);

    for (row, (label, value, style)) in rows.iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(1).left(LABEL, label, theme.label).put(value, *style);
    }
    layout::top(area, rows.len() as u16).1
}

/// Says which chain a block is on, unless it is invalid or secret.
fn place_text(ctx: &RenderContext<'_>, block: &ChainBlock) -> String {
    if let Some(flaw) = ctx.ui.snapshot.flaws.get(&block.hashes.0) {
        return format!("invalid: {flaw}");
    }
    if block.is_secret {
        return "secret: no honest node has seen it".to_owned();
    }
    match block.place {
        BlockPlace::Shared => "on the main chain".to_owned(),
        BlockPlace::Branch(number) => format!("on branch {}", ctx.theme.branch(number).0),
        BlockPlace::Stale => "stale: on no main chain".to_owned(),
    }
}

/// Names a block's parent, followed by its children if it has any.
fn parent_and_children(snapshot: &Snapshot, block: &ChainBlock) -> String {
    let chain = &snapshot.chain;
    let parent = match block.parent.and_then(|parent| chain.get(parent)) {
        Some(parent) => height_and_id(parent),
        None => "not listed".to_owned(),
    };
    let Some(position) = chain.iter().position(|other| other.hashes.0 == block.hashes.0) else {
        return parent;
    };

    let children: Vec<_> =
        chain.iter().filter(|child| child.parent == Some(position)).map(height_and_id).collect();
    if children.is_empty() { parent } else { format!("{parent}, next {}", children.join(", ")) }
}

/// Formats a block's work, followed by the work of its branch unless all nodes share the block.
fn work_text(snapshot: &Snapshot, block: &ChainBlock) -> String {
    let own = known(block.difficulty, || work(Some(block.difficulty)));
    match block.place {
        BlockPlace::Shared => own,
        _ => format!("{own}; branch so far: {}", work(snapshot.branch_work(block))),
    }
}

/// Draws a row that says how many nodes a block has reached, and returns the rest of the area. The
/// row is omitted on a single node's dashboard.
fn draw_spread(ctx: &mut RenderContext<'_>, area: Rect, block: &ChainBlock) -> Rect {
    let theme = ctx.theme;
    let (row, rest) = layout::top(area, u16::from(!ctx.ui.viewpoint().is_single()));
    if let Some(relay) = relay(ctx.snapshot, block) {
        trace::draw_spread(ctx, row, relay, LABEL);
    } else {
        let mut writer = ctx.line(row);
        writer.skip(1).left(LABEL, "reached", theme.label).put("no longer recorded", theme.text);
    }
    rest
}

pub(crate) fn leading_zeros(hash: &str) -> usize {
    hash.bytes().take_while(|digit| *digit == b'0').count()
}

/// Returns a block's proof-of-work target (the highest hash that it may have) in hex, or `None` if
/// it has no proof of work.
pub(crate) fn target(block: &ChainBlock) -> Option<String> {
    block.header?.nonce.and(block.target()).map(|target| target.to_string())
}

/// Writes a hash into a field that is `columns` wide, and highlights its leading zeros.
pub(crate) fn put_hash(writer: &mut LineWriter<'_>, theme: &Theme, hash: &str, columns: usize) {
    let (zeros, rest) = hash.split_at(leading_zeros(hash).min(columns));
    writer.put(zeros, theme.ok.bold()).left(columns - zeros.len(), rest, theme.text);
}

/// Draws the known fields of a block's header, as far as they leave room for some transactions.
/// Returns the rest of the area.
fn draw_header(ctx: &mut RenderContext<'_>, area: Rect, block: &ChainBlock) -> Rect {
    let theme = ctx.theme;
    let reserved = if block.transactions == 0 { 1 } else { MIN_ROWS };
    let room = area.height.saturating_sub(reserved);

    let rows = header_rows(block);
    let is_narrow = usize::from(area.width) <= LABEL + HASH_DIGITS;
    let halved = halve_hashes(&rows);
    let rows = if is_narrow && halved.len() <= room.into() { halved } else { rows };

    let (own, rest) = layout::top(area, (rows.len() as u16).min(room));
    for (index, row) in rows.iter().enumerate() {
        let mut writer = ctx.line(layout::row(own, index));
        let columns = writer.skip(1).left(LABEL, row.label, theme.label).room();
        if row.highlights_zeros {
            put_hash(&mut writer, theme, &row.text, columns);
        } else {
            writer.put(&row.text, theme.text);
        }
    }
    rest
}

/// A row with one field of a block's header, or with half of a hash.
struct HeaderRow {
    label: &'static str,
    text: String,
    /// Whether the leading zeros of the text show a proof of work.
    highlights_zeros: bool,
}

/// Returns a row for each field of a block's header that is known.
fn header_rows(block: &ChainBlock) -> Vec<HeaderRow> {
    let hash_row = |label, text| HeaderRow { label, text, highlights_zeros: true };
    let plain_row = |label, text| HeaderRow { label, text, highlights_zeros: false };
    let (hash, parent_hash) = &block.hashes;
    let has_hashes = *hash != Default::default();
    let nonce = block.header.and_then(|header| header.nonce);

    let rows = [
        has_hashes.then(|| hash_row("hash", hash.to_string())),
        target(block).map(|target| hash_row("target", target)),
        nonce.map(|nonce| plain_row("nonce", format::exact(nonce))),
        has_hashes.then(|| hash_row("parent hash", parent_hash.to_string())),
        block.header.map(|header| plain_row("Merkle root", header.tx_root.to_string())),
    ];
    rows.into_iter().flatten().collect()
}

/// Splits each hash over two rows, for a narrow panel.
fn halve_hashes(rows: &[HeaderRow]) -> Vec<HeaderRow> {
    let mut halved = Vec::new();
    for row in rows {
        let (first, second) = row.text.split_at(row.text.len().min(HASH_DIGITS / 2));
        halved.push(HeaderRow { text: first.to_owned(), ..*row });
        if !second.is_empty() {
            halved.push(HeaderRow { label: "", text: second.to_owned(), highlights_zeros: false });
        }
    }
    halved
}

/// Lists payer, payee and amount of each transfer. Only the visible rows are looked at, so that
/// thousands scroll without delay.
fn draw_transactions(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    block: &ChainBlock,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let count = block.transactions as usize;
    let transfers = block.transfers.as_deref().unwrap_or_default();

    let (title_row, list) = layout::top(area, 1);
    let payments = format::plural(count as u64, "payment", "payments");
    let title = if block.size == 0 {
        "its payments are unknown: it is older than this run".to_owned()
    } else if count == 0 {
        "no payments".to_owned()
    } else if transfers.is_empty() {
        format!("{payments}, unknown in this recording")
    } else {
        payments
    };
    ctx.line(title_row).skip(1).put(&title, theme.title);
    if transfers.is_empty() {
        return;
    }

    let (header, list) = layout::top(list, u16::from(list.height > MIN_ROWS));
    let visible = scroll.visible(list.height.into(), transfers.len());
    if visible.len() < count {
        let arrows = ctx.glyphs.set.choose("↑↓", "Up/Down");
        let first = format::exact(visible.start as u64 + 1);
        let last = format::exact(visible.end as u64);
        let ends_early = visible.end == transfers.len() && count > transfers.len();
        let rest = if ends_early { ", the others are not listed" } else { "" };
        let position = format!(", {arrows} {first}-{last}{rest}");
        ctx.line(title_row).skip(width(&title) + 1).put(&position, theme.label);
    }
    draw_transfers(ctx, header, list, transfers, visible);
}

/// Draws the column titles in `header`, and the `visible` transfers in `list`.
fn draw_transfers(
    ctx: &mut RenderContext<'_>,
    header: Rect,
    list: Rect,
    transfers: &[Transfer],
    visible: Range<usize>,
) {
    let theme = ctx.theme;
    let arrow = ctx.glyphs.arrow;
    let longest_name = ctx.snapshot.nodes.iter().map(|node| width(&node.name)).max();
    let name_columns = longest_name.unwrap_or(0).clamp(8, 16);
    let number_columns = transfers.len().to_string().len().max(3);

    let mut writer = ctx.line(header);
    writer.skip(1).right(number_columns, "#", theme.label).skip(2);
    writer.left(name_columns + 4, "payer", theme.label).left(name_columns, "payee", theme.label);
    writer.right(AMOUNT, "coins", theme.label).right(FEE, "fee", theme.label);

    for (row, position) in layout::rows(list, visible) {
        let Transfer { from, to, amount, fee, .. } = &transfers[position];
        let payer = ctx.snapshot.account_name(from);
        let payee = ctx.snapshot.account_name(to);
        let (payer, payer_style) = ctx.name(&payer);
        let (payee, payee_style) = ctx.name(&payee);

        let mut writer = ctx.line(row);
        writer.skip(1).right(number_columns, &(position + 1).to_string(), theme.label).skip(2);
        writer.left(name_columns, payer, payer_style).skip(1).left(3, arrow, theme.label);
        writer.left(name_columns, payee, payee_style);
        writer.right(AMOUNT, &format::coins(*amount), theme.title);
        writer.right(FEE, &format::coins(*fee), theme.label);
    }
}
