//! A copy of blocks as cards that show what a change has broken, and below them the search for a
//! new nonce.

use super::digits::DigitSize;
use super::mining;
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::panels::chain::block_details::put_hash;
use crate::panels::chain::cards::draw_outline;
use crate::stage::chain_copy::{ChainCopy, Flaw};
use crate::stage::search::Search;
use crate::state::{Hit, RenderContext};
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use rumormill_node::chain::{BlockId, Header};
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::values::format;

/// The number of columns between two block cards in the tampering demo.
const LINK: u16 = 1;
/// The number of rows inside a block's card, without gaps between its groups. A payment and a
/// verdict may take two rows each.
const TIGHT_ROWS: u16 = 9;
/// The number of rows inside a block's card, with gaps between its groups.
const ROOMY_ROWS: u16 = 12;
/// The number of rows for the explanation below the list of mining attempts.
const ADVICE_ROWS: u16 = 2;
/// The minimum number of rows below the cards: a frame, three mining attempts, and an explanation.
const LOG_ROWS: u16 = 2 + 3 + ADVICE_ROWS;
/// The digit size of the hash in a card that has room for large type.
const LARGE: DigitSize = DigitSize::Narrow;
/// The width in columns of the labels in a block's card.
const LABEL: usize = 12;
/// The width in columns of the shorter labels in a narrow card.
const SHORT_LABEL: usize = 7;
/// The fewest digits of a hash that must fit beside the full-length labels of a card.
const MIN_DIGITS: usize = 8;

#[derive(Debug)]
struct TamperLayout {
    cards: Vec<Rect>,
    log: Rect,
    /// The number of empty rows between the groups of lines in a card.
    gap: u16,
    /// The number of rows for the hash in large type, or 0 if there is no room for it.
    large: u16,
    label: usize,
    digits: usize,
}

impl TamperLayout {
    fn new(area: Rect, count: usize, has_large_type: bool) -> Self {
        let room = area.height.saturating_sub(2 + LOG_ROWS);
        let is_roomy = room >= ROOMY_ROWS;
        let large =
            if has_large_type && room > ROOMY_ROWS + LARGE.rows() { LARGE.rows() + 1 } else { 0 };
        let (row, log) =
            layout::top(area, 2 + large + if is_roomy { ROOMY_ROWS } else { TIGHT_ROWS });
        let cards =
            Layout::horizontal(vec![Constraint::Fill(1); count]).spacing(LINK).split(row).to_vec();

        let columns = cards.iter().map(|card| usize::from(inside(*card).width)).min().unwrap_or(0);
        let label = if columns >= LABEL + MIN_DIGITS { LABEL } else { SHORT_LABEL };
        let digits = columns.saturating_sub(label).min(mining::HASH_DIGITS);
        Self { cards, log, gap: is_roomy.into(), large, label, digits }
    }
}

fn inside(card: Rect) -> Rect {
    card.inner(Margin::new(2, 1))
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, copy: Option<&ChainCopy>) {
    let Some(copy) = copy else {
        let inside = ctx.frame(area, "A copy of the chain", "");
        return ctx.placeholder(inside, "it takes three blocks with proof of work");
    };

    let table = TamperLayout::new(area, copy.blocks.len(), ctx.glyphs.set.choose(true, false));
    for position in 0..copy.blocks.len() {
        draw_card(ctx, &table, copy, position);
    }
    draw_log(ctx, &table, copy);
}

fn draw_card(ctx: &mut RenderContext<'_>, table: &TamperLayout, copy: &ChainCopy, position: usize) {
    let theme = ctx.theme;
    let card = table.cards[position];
    let header = copy.blocks[position].header;
    let flaw = copy.flaw(position);
    let style = match flaw {
        None => theme.ok,
        Some(Flaw::Ancestor) => theme.warn,
        Some(_) => theme.bad,
    };

    draw_outline(ctx, card, style.not_bold(), false);
    ctx.hit(card, Hit::Row(position));
    let is_selected = position == copy.selected;
    let pointer = if is_selected { format!("{} ", ctx.glyphs.play) } else { String::new() };
    let title = format!(" {pointer}block {} ", format::exact(header.height));
    let title_style = ctx.spot(
        &MentionTarget::Block(header.height),
        if is_selected { theme.tab } else { style.bold() },
    );
    ctx.line(layout::inset(card)).put(&title, title_style);

    let (parent, rest) = layout::top(inside(card), 1 + table.gap);
    let (body, rest) = layout::top(rest, 3 + table.gap);
    let (work, rest) = layout::top(rest, 2);
    let (large, rest) = layout::top(rest, table.large);
    let (target_row, verdict) = layout::top(rest, 1 + table.gap);

    draw_hash(ctx, parent, table, "parent", &header.parent, copy.has_parent(position));
    if position > 0 {
        let link = Rect::new(card.x.saturating_sub(LINK), parent.y, LINK, parent.height.min(1));
        let intact = ctx.glyphs.set.choose("◀", "<");
        let (symbol, style) = if copy.has_parent(position) {
            (intact, theme.ok)
        } else {
            (ctx.glyphs.down, theme.bad)
        };
        ctx.line(link).put(symbol, style);
    }

    draw_body(ctx, body, table, copy, position);
    ctx.line(work)
        .left(table.label, "nonce", theme.label)
        .put(&format::exact(header.seal.number()), theme.text);
    draw_hash(ctx, layout::row(work, 1), table, "hash", &header.id(), copy.has_work(position));
    let target = Header::target(header.difficulty).to_string();
    ctx.line(target_row)
        .left(table.label, "target", theme.label)
        .put(&target[..table.digits], theme.label);

    if !large.is_empty() {
        let digits_style = if copy.has_work(position) { theme.text } else { theme.bad };
        mining::draw_large_hash(ctx, large, &header.id().to_string(), LARGE, digits_style);
    }

    let symbol = if flaw.is_none() { ctx.glyphs.set.choose("✓", "+") } else { ctx.glyphs.down };
    let text = format!("{symbol} {}", describe(flaw, &header));
    for (row, line) in verdict.rows().zip(wrap(&text, verdict.width.into())) {
        ctx.line(row).put(line, style.bold());
    }
}

fn describe(flaw: Option<Flaw>, header: &Header) -> String {
    match flaw {
        None => "valid".to_owned(),
        Some(Flaw::Work) => "the hash is above the target".to_owned(),
        Some(Flaw::Parent) => format!(
            "its parent is no longer block {}",
            format::exact(header.height.saturating_sub(1))
        ),
        Some(Flaw::Signature) => "the signature doesn't match".to_owned(),
        Some(Flaw::Ancestor) => "it builds on an invalid block".to_owned(),
    }
}

fn draw_hash(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    table: &TamperLayout,
    label: &str,
    hash: &BlockId,
    is_sound: bool,
) {
    let theme = ctx.theme;
    let digits = &hash.to_string()[..table.digits];
    let mut writer = ctx.line(row);
    writer.left(table.label, label, theme.label);
    if is_sound {
        put_hash(&mut writer, theme, digits, table.digits);
    } else {
        writer.put(digits, theme.bad.bold());
    }
}

/// Draws a block's first payment and its Merkle root. Both are highlighted once they have been
/// changed.
fn draw_body(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    table: &TamperLayout,
    copy: &ChainCopy,
    position: usize,
) {
    let theme = ctx.theme;
    let block = &copy.blocks[position];
    let is_changed = block.header.tx_root != copy.original(position).header.tx_root;
    let style = if is_changed { theme.warn.bold() } else { theme.text };

    if let Some(payment) = block.transactions.first() {
        let [from, to] = [payment.transfer.from, payment.transfer.to]
            .map(|account| ctx.snapshot.account_name(&account));
        let parties = format!("{from} {} {to}", ctx.glyphs.arrow);
        // The label gives way if the names need its room.
        let has_label = usize::from(area.width) >= table.label + width(&parties);
        let (label, columns) = if has_label { ("payment", table.label as u16) } else { ("", 0) };
        let (before, after) = layout::left(area, columns);
        ctx.line(before).put(label, theme.label);
        ctx.put_spotted(after, &parties, theme.text);

        let amount = format::coins(payment.transfer.amount);
        let is_being_edited = copy.input.is_some() && position == copy.selected;
        let amount_style = if is_being_edited { style.patch(theme.cursor) } else { style };
        let amount_style = ctx.spot_value(&amount, amount_style);
        let mut writer = ctx.line(layout::row(area, 1));
        writer.left(table.label, "amount", theme.label).put(&amount, amount_style);

        let more = block.transactions.len() as u64 - 1;
        if more > 0 {
            writer.put(&format!(" +{} more", format::exact(more)), theme.label);
        }
    } else {
        ctx.line(area).put("no payment", theme.label);
    }

    let label = if table.label == LABEL { "Merkle root" } else { "root" };
    let root = block.header.tx_root.to_string();
    ctx.line(layout::row(area, 2))
        .left(table.label, label, theme.label)
        .put(&root[..table.digits], style);
}

fn draw_log(ctx: &mut RenderContext<'_>, table: &TamperLayout, copy: &ChainCopy) {
    let theme = ctx.theme;
    let mut rest = match &copy.search {
        Some((position, search)) => {
            draw_search(ctx, table.log, copy.blocks[*position].header.height, search)
        }
        None => layout::inset(ctx.frame(table.log, "Your turn", "")),
    };

    let advice = advice(ctx, copy);
    let warning = signature_warning(ctx, copy);
    // The warning goes first, because it matters most when the tries leave little room.
    let texts = [(warning, theme.warn), (advice, theme.text)];
    for (text, style) in texts.iter().filter_map(|(text, style)| Some((text.as_ref()?, style))) {
        for line in wrap(text, rest.width.into()) {
            ctx.line(rest).put(line, *style);
            rest = layout::top(rest, 1).1;
        }
    }
}

/// Draws the latest attempts to mine a block again, and returns the area below them.
fn draw_search(ctx: &mut RenderContext<'_>, area: Rect, height: u64, search: &Search) -> Rect {
    let title = format!("Mining block {} again", format::exact(height));
    let inside = layout::inset(ctx.frame(area, &title, &mining::progress(search)));
    let (tries, below) = layout::bottom(inside, ADVICE_ROWS);
    mining::draw_tries(ctx, tries, search, "too high", "below the target");
    below
}

/// Returns a warning that a changed payment's signature is invalid, which no amount of mining
/// repairs, or `None` if all are valid.
fn signature_warning(ctx: &RenderContext<'_>, copy: &ChainCopy) -> Option<String> {
    let position = (0..copy.blocks.len()).find(|position| !copy.has_signature(*position))?;
    let block = &copy.blocks[position];
    let payer = ctx.snapshot.account_name(&block.transactions.first()?.transfer.from);
    let height = format::exact(block.header.height);
    Some(format!(
        "Even with new hashes, nodes would reject block {height}: {payer}'s signature no longer \
         matches the payment."
    ))
}

/// Returns a hint about which key to try next in the tampering demo, if there is one.
fn advice(ctx: &RenderContext<'_>, copy: &ChainCopy) -> Option<String> {
    if copy.is_mining() || copy.input.is_some() {
        return None;
    }

    let positions = 0..copy.blocks.len();
    let height = |position: usize| format::exact(copy.blocks[position].header.height);
    if positions.clone().all(|position| copy.flaw(position).is_none()) {
        return Some(format!(
            "Press {} to change the payment in block {}.",
            ctx.key_label(Action::EditPayment)?,
            height(copy.selected)
        ));
    }

    let broken = positions
        .into_iter()
        .find(|position| !copy.has_work(*position) || !copy.has_parent(*position))?;
    let mine = ctx.key_label(Action::Remine)?;
    Some(if broken == copy.selected {
        format!("Press {mine} to mine block {} again.", height(broken))
    } else {
        format!("Select block {}, and press {mine} to mine it again.", height(broken))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cards_and_log_fit_on_a_projector_and_a_phone() {
        let projector = TamperLayout::new(Rect::new(0, 4, 80, 18), 3, true);
        assert_eq!((projector.label, projector.gap, projector.log.height), (LABEL, 0, LOG_ROWS));

        let phone = TamperLayout::new(Rect::new(0, 1, 60, 34), 3, true);
        assert_eq!((phone.label, phone.gap), (SHORT_LABEL, 1));
        assert!(projector.digits >= MIN_DIGITS && phone.digits >= MIN_DIGITS);
        assert_eq!((projector.large, phone.large, phone.log.bottom()), (0, 5, 35));
    }
}
