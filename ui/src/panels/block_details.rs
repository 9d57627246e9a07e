//! A block in detail, with its transactions.

use super::blocks::known;
use super::chain::{marker, names, relay, work};
use super::trace;
use crate::canvas::layout;
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::RenderContext;
use crate::style::theme::Theme;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, Transfer};
use rumormill_scenario::values::format;

/// The width of the label column in a block's details.
const LABEL: usize = 12;
const HASH_DIGITS: usize = 64;
/// The width of the column for a transaction's amount.
const AMOUNT: usize = 14;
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
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let separator = ctx.glyphs.separator;
    let arrows = ctx.glyphs.set.choose("←→", "Left/Right");
    let title = format!("Block {} {}", block.height, block.id);
    let note = if ctx.active {
        format!("{arrows} other blocks {separator} Esc goes back")
    } else {
        "Enter opens".to_owned()
    };
    let inside = ctx.frame(area, &title, &note);
    let columns = usize::from(inside.width).saturating_sub(LABEL + 2);
    let position = snapshot.chain.iter().position(|other| other.hashes.0 == block.hashes.0);
    let label = |block: &ChainBlock| format!("{} {}", block.height, block.id);
    let parent = block
        .parent
        .and_then(|parent| snapshot.chain.get(parent))
        .map_or_else(|| "not listed".to_owned(), label);
    let children: Vec<_> = snapshot
        .chain
        .iter()
        .filter(|child| position.is_some() && child.parent == position)
        .map(label)
        .collect();
    let place = match block.place {
        _ if let Some(flaw) = ctx.ui.flaws.get(&block.hashes.0) => format!("invalid: {flaw}"),
        _ if block.is_secret => "secret: no honest node has seen it".to_owned(),
        BlockPlace::Shared => "on the main chain".to_owned(),
        BlockPlace::Branch(number) => format!("on branch {}", theme.branch(number).0),
        BlockPlace::Stale => "stale: on no main chain".to_owned(),
    };
    let successors =
        if children.is_empty() { String::new() } else { format!(", next {}", children.join(", ")) };
    let age = format::duration(block.age_at(snapshot.clock.elapsed));
    let branch_work = match block.place {
        BlockPlace::Shared => String::new(),
        _ => format!("; branch so far: {}", work(snapshot.branch_work(block))),
    };
    let mut rows: Vec<(&str, String, Style)> = vec![
        ("place", place, marker(theme, ctx.glyphs.set, block.place).1),
        ("miner", ctx.name(&block.miner).0.to_owned(), ctx.name_style(&block.miner)),
        ("parent", format!("{parent}{successors}"), theme.text),
    ];
    if !ctx.ui.is_single() {
        let nodes = if block.tip_of.is_empty() {
            "no node".to_owned()
        } else {
            names(snapshot, &block.tip_of, columns)
        };
        rows.push(("tip of", nodes, theme.text));
    }
    rows.extend([
        (
            "work",
            format!("{}{branch_work}", known(block.difficulty, || work(Some(block.difficulty)))),
            theme.text,
        ),
        ("size", known(block.size, || format::bytes(block.size)), theme.text),
        ("age", format!("{age}, first seen at {}", ctx.ui.moment(block.at)), theme.text),
    ]);
    for (row, (label, value, style)) in rows.iter().enumerate() {
        ctx.line(layout::row(inside, row))
            .skip(1)
            .left(LABEL, label, theme.label)
            .put(value, *style);
    }
    let below = layout::top(inside, rows.len() as u16).1;
    let (spread, below) = layout::top(below, u16::from(!ctx.ui.is_single()));
    match relay(snapshot, block) {
        Some(relay) => trace::draw_spread(ctx, spread, relay, LABEL),
        None => drop(
            ctx.line(spread)
                .skip(1)
                .left(LABEL, "reached", theme.label)
                .put("no longer recorded", theme.text),
        ),
    }
    let below = draw_header(ctx, below, block);
    // A gap, if there is room.
    let below = layout::top(below, u16::from(below.height > MIN_ROWS + 2)).1;
    draw_transactions(ctx, below, block, scroll);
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
    let is_known = block.hashes.0 != Default::default();
    let rows = [
        ("hash", is_known.then(|| block.hashes.0.to_string()), true),
        ("target", target(block), true),
        ("nonce", block.header.and_then(|header| header.nonce).map(format::exact), false),
        ("parent hash", is_known.then(|| block.hashes.1.to_string()), true),
        ("Merkle root", block.header.map(|header| header.tx_root.to_string()), false),
    ];
    let rows: Vec<_> = rows
        .into_iter()
        .filter_map(|(label, text, is_hash)| Some((label, text?, is_hash)))
        .collect();
    let reserved = if block.transactions == 0 { 1 } else { MIN_ROWS };
    let room = area.height.saturating_sub(reserved);

    let is_narrow = usize::from(area.width) <= LABEL + HASH_DIGITS;
    let halved = halve_hashes(&rows);
    let rows = if is_narrow && halved.len() <= room.into() { halved } else { rows };

    let (own, rest) = layout::top(area, (rows.len() as u16).min(room));
    for (row, (label, text, is_hash)) in rows.iter().enumerate() {
        let mut writer = ctx.line(layout::row(own, row));
        let columns = writer.skip(1).left(LABEL, label, theme.label).room();
        if *is_hash {
            put_hash(&mut writer, theme, text, columns)
        } else {
            _ = writer.put(text, theme.text)
        }
    }
    rest
}

/// Splits each hash over two rows, for a narrow panel.
fn halve_hashes(rows: &[(&'static str, String, bool)]) -> Vec<(&'static str, String, bool)> {
    let mut halved = Vec::new();
    for (label, text, is_hash) in rows {
        let (first, second) = text.split_at(text.len().min(HASH_DIGITS / 2));
        halved.push((*label, first.to_owned(), *is_hash));
        if !second.is_empty() {
            halved.push(("", second.to_owned(), false));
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
    let (title, list) = layout::top(area, 1);
    let transfers = block.transfers.as_deref().unwrap_or_default();
    let text = match count {
        _ if block.size == 0 => "its payments are unknown: it is older than this run".to_owned(),
        0 => "no payments".to_owned(),
        _ if transfers.is_empty() => {
            format!(
                "{}, unknown in this recording",
                format::plural(count as u64, "payment", "payments")
            )
        }
        _ => format::plural(count as u64, "payment", "payments"),
    };
    ctx.line(title).skip(1).put(&text, theme.title);
    if transfers.is_empty() {
        return;
    }
    let (header, list) = layout::top(list, u16::from(list.height > MIN_ROWS));
    let visible = scroll.visible(list.height.into(), transfers.len());
    if visible.len() < count {
        let range = format!(
            "{}-{}",
            format::exact(visible.start as u64 + 1),
            format::exact(visible.end as u64)
        );
        let arrows = ctx.glyphs.set.choose("↑↓", "Up/Down");
        let rest = if visible.end == transfers.len() && count > transfers.len() {
            ", the others are not listed"
        } else {
            ""
        };
        ctx.line(title)
            .skip(width(&text) + 1)
            .put(&format!(", {arrows} {range}{rest}"), theme.label);
    }
    let longest =
        ctx.snapshot.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0).clamp(8, 16);
    let numbers = transfers.len().to_string().len().max(3);
    let mut writer = ctx.line(header);
    writer.skip(1).right(numbers, "#", theme.label).skip(2).left(longest + 4, "payer", theme.label);
    writer.left(longest, "payee", theme.label).right(AMOUNT, "coins", theme.label).right(
        AMOUNT / 2 + 2,
        "fee",
        theme.label,
    );
    for (at, position) in layout::rows(list, visible) {
        let Transfer { from, to, amount, fee, .. } = &transfers[position];
        let from = ctx.snapshot.account_name(from);
        let to = ctx.snapshot.account_name(to);
        let arrow = ctx.glyphs.arrow;
        let from = ctx.name(&from);
        let to = ctx.name(&to);
        let mut writer = ctx.line(at);
        writer.skip(1).right(numbers, &(position + 1).to_string(), theme.label).skip(2);
        writer
            .left(longest, from.0, from.1)
            .skip(1)
            .left(3, arrow, theme.label)
            .left(longest, to.0, to.1);
        writer.right(AMOUNT, &format::coins(*amount), theme.title).right(
            AMOUNT / 2 + 2,
            &format::coins(*fee),
            theme.label,
        );
    }
}
