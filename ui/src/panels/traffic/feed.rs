//! A relayed message as a row: what it is in words, the path that it took, and how far it has
//! spread.

use super::rumors::{self, RumorRow};
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::panels::chain::payments;
use crate::panels::peers::peer_details::drops;
use crate::state::{RenderContext, UiState};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{
    BlockPlace, ObservedPayment, PaymentStatus, RelayKind, RelayTrace,
};
use rumormill_scenario::values::format;

/// The width of the label column in a message's details.
const LABEL: usize = 13;
/// The width of a timestamp with tenths of a second.
const MOMENT: usize = 8;
/// The width of a message row's symbol, with a space on each side.
const SYMBOL: u16 = 3;
/// The maximum width of the column for a message's path through the network.
const MAX_PATH: usize = 44;
/// The maximum width of a message's description, beyond which its path would be too far from it.
const MAX_SENTENCE: usize = 46;
/// The width of a typical block's description, with its miner and its payments.
const BLOCK_SENTENCE: usize = 32;
/// The minimum row width for showing how many nodes have a message, or how many copies arrived.
const ROOM_FOR_SPREAD: usize = 72;
/// The width of the column that says how many nodes a message reached, and how fast.
const WIDE_SPREAD: usize = 22;
/// The width of the column for a message's propagation time alone.
const NARROW_SPREAD: usize = format::MILLIS_WIDTH + 1;
/// The width of the column for the duplicates of a message that a single node received.
const DUPLICATES: usize = 14;
/// The minimum width of the description at which a cluster's block names its miner.
const ROOM_FOR_MINER: u16 = 20;

/// Pieces of a text, each with its style.
pub(super) type Words = Vec<(String, Style)>;

/// The description of a relayed message: its symbol, its words, and a remark that is dropped if the
/// row has no room.
struct Sentence {
    symbol: &'static str,
    words: Words,
    remark: Option<(String, Style)>,
}

pub(super) fn columns(words: &Words) -> usize {
    words.iter().map(|(text, _)| width(text)).sum()
}

pub(super) fn put(ctx: &mut RenderContext<'_>, area: Rect, words: &Words) {
    let mut writer = ctx.line(area);
    for (text, style) in words {
        writer.put(text, *style);
    }
}

pub(super) fn named(ctx: &RenderContext<'_>, name: &str) -> (String, Style) {
    let (name, style) = ctx.name(name);
    (name.to_owned(), style)
}

/// Returns whether nodes relay this kind of message onward, so that it has a path.
pub(super) fn is_traced(kind: RelayKind) -> bool {
    matches!(kind, RelayKind::Block | RelayKind::Transaction | RelayKind::Message)
}

pub(super) fn payment_of<'a>(ui: &'a UiState, relay: &RelayTrace) -> Option<&'a ObservedPayment> {
    if relay.kind != RelayKind::Transaction {
        return None;
    }
    ui.summary.payments.get(&relay.key?).map(|payment| &**payment)
}

/// Draws a relayed message as a list entry, and returns the number of rows taken. Only a rumor can
/// take several. With `is_short`, the list is a summary, whose times have no tenths of a second.
pub(super) fn draw_row(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    relay: &RelayTrace,
    is_short: bool,
) -> u16 {
    let sentence = sentence(ctx, relay);
    let rest = draw_start(ctx, area, relay, sentence.symbol, is_short);
    if ctx.ui.rumor_sender(relay).is_some() {
        return RumorRow::quoted(ctx, relay, rest.width).draw(ctx, rest);
    }
    draw_columns(ctx, rest, relay, sentence, is_short);
    1
}

/// Draws the time and the symbol at the start of a message's row, and returns the rest of the row.
/// For rumors and the user's own messages, a star replaces `symbol`.
pub(super) fn draw_start(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    relay: &RelayTrace,
    symbol: &str,
    is_short: bool,
) -> Rect {
    let theme = ctx.theme;
    let time = if is_short { ctx.ui.time(relay.at) } else { ctx.ui.moment(relay.at) };
    let (symbol, style) = match ctx.ui.rumor_sender(relay) {
        _ if ctx.ui.changes.tracker.is_yours(relay) => (ctx.glyphs.yours, theme.ok),
        Some(sender) => (ctx.glyphs.yours, ctx.name_style(sender)),
        None => (symbol, theme.label),
    };

    let columns = time_columns(ctx, is_short);
    ctx.line(area).skip(1).right(columns, &time, theme.label).skip(1).put(symbol, style);
    after_start(ctx, area, is_short)
}

/// Returns the part of a message's row that is to the right of its time and its symbol.
pub(super) fn after_start(ctx: &RenderContext<'_>, area: Rect, is_short: bool) -> Rect {
    layout::left(layout::inset(area), time_columns(ctx, is_short) as u16 + SYMBOL).1
}

fn time_columns(ctx: &RenderContext<'_>, is_short: bool) -> usize {
    if is_short { ctx.time_columns() } else { MOMENT }
}

/// Divides the `room` of a message's row into the widths of its description and of its path.
pub(super) fn sentence_and_path(room: usize, is_single: bool) -> (usize, usize) {
    let path = (room * if is_single { 45 } else { 55 } / 100).min(MAX_PATH);
    // Unless the row is narrow, the path leaves room for a whole description of a block.
    let path = if room >= 2 * BLOCK_SENTENCE - 8 { path.min(room - BLOCK_SENTENCE) } else { path };
    ((room - path).min(MAX_SENTENCE), path)
}

fn draw_columns(
    ctx: &mut RenderContext<'_>,
    rest: Rect,
    relay: &RelayTrace,
    sentence: Sentence,
    is_short: bool,
) {
    let Sentence { mut words, remark, .. } = sentence;
    if !is_traced(relay.kind) {
        return put(ctx, rest, &words);
    }

    // The widths depend only on the room, not on the message, so that the columns keep still.
    let is_single = ctx.ui.viewpoint().is_single();
    let room = usize::from(rest.width);
    let spread_width = match (is_single, room >= ROOM_FOR_SPREAD) {
        (true, true) if !is_short => DUPLICATES,
        (true, _) => 0,
        (false, true) => WIDE_SPREAD,
        (false, false) => NARROW_SPREAD,
    };
    let (text_width, path_width) = sentence_and_path(room.saturating_sub(spread_width), is_single);
    let (text, rest) = layout::left(rest, text_width as u16);
    let (path, rest) = layout::left(rest, path_width as u16);

    // Drop the miner from a narrow description. In a cluster, the path begins with it anyway.
    if relay.kind == RelayKind::Block && !is_single && text.width < ROOM_FOR_MINER {
        words.truncate(1);
    }
    if let Some((remark, style)) = remark
        && words.len() > 1
        && columns(&words) + width(&remark) < text.width.into()
    {
        words.push((remark, style));
    }

    // A payment's long description takes the place of its path, which matters less.
    if relay.kind == RelayKind::Transaction && columns(&words) >= text.width.into() {
        put(ctx, text.union(path), &words);
    } else {
        put(ctx, Rect { width: text.width.saturating_sub(1), ..text }, &words);
        let stops = path_of(ctx, relay, path.width.into());
        put(ctx, path, &stops);
    }

    if let Some((text, style)) = spread_text(ctx, relay, spread_width <= NARROW_SPREAD) {
        ctx.line(rest).right(spread_width, &text, style);
    }
}

/// Returns the text for the last column of a message's row: how far and how fast the message has
/// spread, or for a single node, how many duplicates arrived. A narrow column has only the time.
fn spread_text(
    ctx: &RenderContext<'_>,
    relay: &RelayTrace,
    is_narrow: bool,
) -> Option<(String, Style)> {
    let theme = ctx.theme;
    if ctx.ui.viewpoint().is_single() {
        let count = relay.duplicates();
        return (count > 0)
            .then(|| (format::plural(count, "duplicate", "duplicates"), theme.label));
    }

    let (seen, running) = relay.seen;
    if seen <= 1 {
        return None;
    }
    let (reach, style) = if seen >= running {
        ("to all".to_owned(), theme.label)
    } else {
        (format!("to {seen} of {running}"), theme.text)
    };
    if !relay.is_timed() {
        return (!is_narrow).then_some((reach, style));
    }

    let took = format::millis(relay.took);
    // A view of one node shows only the time, because there it is the time until the message
    // reached that node.
    if is_narrow || ctx.ui.shown_node().is_some() {
        return Some((took, theme.label));
    }
    Some((format!("{reach} in {took}"), style))
}

/// Returns a message's path as node names with arrows between them. A path that is too long loses
/// its middle, because the origin and the last nodes matter most.
pub(super) fn path_of(ctx: &RenderContext<'_>, relay: &RelayTrace, room: usize) -> Words {
    let label = ctx.theme.label;
    let is_single = ctx.ui.viewpoint().is_single();
    let mut stops = stops(ctx, relay);

    // A message that has gone nowhere has no path. A cluster still names its origin.
    if stops.len() < 2 {
        if is_single {
            return Words::new();
        }
        if ctx.snapshot.chain.iter().any(|block| block.is_secret && relay.is_of(block)) {
            stops.push((" keeps it secret".to_owned(), label));
        }
        return stops;
    }

    // To fit, first replace the stops after the origin with an ellipsis, and then drop the spaces
    // around the arrows.
    let spaced_arrow = format!(" {} ", ctx.glyphs.arrow);
    let arrow_columns = width(&spaced_arrow);
    let fits = |stops: &Words| columns(stops) + (stops.len() - 1) * arrow_columns <= room;
    if stops.len() > 2 && !fits(&stops) && !is_single {
        stops[1] = (ctx.glyphs.ellipsis.to_owned(), label);
        while stops.len() > 3 && !fits(&stops) {
            stops.remove(2);
        }
    }
    let arrow = if fits(&stops) { spaced_arrow.as_str() } else { ctx.glyphs.arrow };
    separated(stops, arrow, label)
}

/// Returns the node names along a message's path. On a single node's dashboard, the list ends with
/// the peer that the node forwarded the message to, or with the number of such peers.
fn stops(ctx: &RenderContext<'_>, relay: &RelayTrace) -> Words {
    let label = ctx.theme.label;
    let stop = |name: &String| {
        if name == RelayTrace::GAP {
            (ctx.glyphs.ellipsis.to_owned(), label)
        } else {
            named(ctx, name)
        }
    };
    let mut stops: Words = relay.path.iter().map(stop).collect();

    if ctx.ui.viewpoint().is_single() {
        match &relay.sent_to[..] {
            [] => {}
            [name] => stops.push(named(ctx, name)),
            names => {
                let count = names.len() as u64 + relay.unlisted_receivers;
                stops.push((format!("{count} peers"), label));
            }
        }
    }
    stops
}

/// Puts a separator between every two words.
fn separated(words: Words, separator: &str, style: Style) -> Words {
    words.into_iter().flat_map(|word| [(separator.to_owned(), style), word]).skip(1).collect()
}

fn sentence(ctx: &RenderContext<'_>, relay: &RelayTrace) -> Sentence {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let set = ctx.glyphs.set;
    let plain = |text: &str| (text.to_owned(), theme.text);
    let [first, last] = [relay.path.first(), relay.path.last()]
        .map(|name| named(ctx, name.map_or("", String::as_str)));
    let note = &relay.note;
    let words = match relay.kind {
        RelayKind::Block => return block_sentence(ctx, relay),
        RelayKind::Transaction if let Some(payment) = payment_of(ctx.ui, relay) => {
            return payment_sentence(ctx, payment);
        }
        RelayKind::Transaction => vec![plain("payment "), (relay.id.clone(), theme.label)],
        RelayKind::Message if let Some(sender) = ctx.ui.rumor_sender(relay) => {
            vec![plain("a rumor that claims to be from "), named(ctx, sender)]
        }
        RelayKind::Message if ctx.ui.changes.tracker.is_yours(relay) => {
            vec![("your rumor".to_owned(), theme.ok.bold())]
        }
        RelayKind::Message => vec![plain(note)],
        RelayKind::Reorg
            if ctx.ui.viewpoint().is_single()
                && let Some(reorg) = snapshot.reorg_of(relay) =>
        {
            let blocks = format::plural(reorg.deepest, "block", "blocks");
            vec![
                first,
                (
                    format!(
                        " dropped {blocks} after block {} for a branch with more work",
                        reorg.fork
                    ),
                    theme.warn,
                ),
            ]
        }
        RelayKind::Reorg => vec![first, (format!(" {note}"), theme.warn)],
        RelayKind::Attack => vec![first, (format!(" {note}"), theme.bad)],
        RelayKind::Peers => vec![first, plain(" sent "), last, plain(&format!(" {note}"))],
        RelayKind::Connect => vec![first, plain(" connected to "), last],
        RelayKind::Disconnect => {
            vec![first, plain(" and "), last, plain(&format!(" disconnected: {note}"))]
        }
        RelayKind::Ban => {
            vec![first, (" banned ".to_owned(), theme.bad), last, plain(&format!(": {note}"))]
        }
    };
    let symbol = match relay.kind {
        RelayKind::Transaction => ctx.glyphs.payment,
        RelayKind::Message => set.choose("»", ">"),
        _ => ctx.glyphs.separator,
    };
    Sentence { symbol, words, remark: None }
}

/// Describes a relayed block, as in `block 214 by carol, 6 payments`.
fn block_sentence(ctx: &RenderContext<'_>, relay: &RelayTrace) -> Sentence {
    let theme = ctx.theme;
    let block = ctx.snapshot.chain.iter().rev().find(|block| relay.is_of(block));
    let is_stale = block.is_some_and(|block| block.place == BlockPlace::Stale);
    let title_style = if is_stale { theme.label } else { theme.title };
    let mut words = vec![(format!("block {}", relay.height.unwrap_or_default()), title_style)];

    // The snapshot's chain lacks old blocks. Their miner is known only if the path begins at the
    // user's own node, which means that the block came from no peer.
    let miner = match block {
        Some(block) => Some(&block.miner),
        None => relay.path.first().filter(|origin| ctx.is_own(origin)),
    };
    if let Some(miner) = miner {
        words.extend([(" by ".to_owned(), theme.label), named(ctx, miner)]);
    }

    // A size of 0 means that the block's content is unknown.
    let remark = block.filter(|block| block.size > 0).map(|block| {
        let text = match block.transactions {
            _ if is_stale => format!(", {}", ctx.ui.stale_or_invalid(block)),
            0 => ", empty".to_owned(),
            count => format!(", {}", format::plural(count.into(), "payment", "payments")),
        };
        (text, theme.label)
    });
    Sentence { symbol: ctx.glyphs.message, words, remark }
}

/// Describes a relayed payment, as in `you pay carol 12.50  waiting`.
fn payment_sentence(ctx: &RenderContext<'_>, payment: &ObservedPayment) -> Sentence {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let transfer = &payment.transfer;
    let [from, to] = [&transfer.from, &transfer.to].map(|account| snapshot.account_name(account));
    let is_confirmed = matches!(payment.status, PaymentStatus::Confirmed { .. });
    let verb = match (transfer.is_cancellation(), ctx.is_own(&from)) {
        (true, _) if is_confirmed => " cancelled a payment",
        (true, true) => " cancel a payment",
        (true, false) => " cancels a payment",
        (false, _) if is_confirmed => " paid ",
        (false, true) => " pay ",
        (false, false) => " pays ",
    };
    let mut words = vec![named(ctx, &from), (verb.to_owned(), theme.text)];
    if !transfer.is_cancellation() {
        let style = if is_confirmed && ctx.is_own(&to) { theme.ok } else { theme.text };
        words.extend([named(ctx, &to), (format!(" {}", format::coins(transfer.amount)), style)]);
    }
    let state = (
        format!("  {}", payments::state(snapshot, payment)),
        payments::status_style(ctx, &payment.status),
    );
    let remark = match payment.status {
        PaymentStatus::Confirmed { height, .. } => {
            Some((format!("  in block {height}"), theme.label))
        }
        // Don't point out that a generated payment is pending, because they all are for a moment.
        PaymentStatus::Pending if !payment.is_kept => None,
        _ => {
            words.push(state);
            None
        }
    };
    Sentence { symbol: ctx.glyphs.payment, words, remark }
}

/// Draws the details of one of a single node's messages, including everything that its row has no
/// room for.
pub(super) fn draw_details(ctx: &mut RenderContext<'_>, area: Rect, relay: &RelayTrace) {
    let theme = ctx.theme;
    let plain = |text: String| vec![(text, theme.text)];

    let mut rows = vec![("what", sentence(ctx, relay).words)];
    if ctx.ui.rumor_sender(relay).is_some() {
        let columns = usize::from(area.width).saturating_sub(LABEL + 1);
        for line in wrap(&rumors::quoted(relay), columns) {
            rows.push(("", vec![(line.to_owned(), theme.title)]));
        }
    }
    rows.push(("time", plain(ctx.ui.moment(relay.at))));
    if let Some(payment) = payment_of(ctx.ui, relay) {
        rows.push(("state", plain(payments::state(ctx.snapshot, payment))));
    }

    if !relay.hops.is_empty() {
        // The path ends at this node. The sender is the stop before it, if there is one.
        let sender = relay.path.iter().rev().nth(1).or(relay.path.last());
        let receivers = if relay.sent_to.is_empty() {
            plain("no peer".to_owned())
        } else {
            let names = relay.sent_to.iter().map(|name| named(ctx, name)).collect();
            separated(names, ", ", theme.label)
        };
        rows.push(("came from", sender.map(|name| named(ctx, name)).into_iter().collect()));
        if let Some(pieces) = super::trace::pieces(relay) {
            rows.push(("came in", plain(pieces)));
        }
        rows.push(("went on to", receivers));
        rows.push(("dropped", plain(drops(&relay.drops))));
    }

    for (row, (label, words)) in rows.iter().enumerate() {
        let (name, value) = layout::left(layout::row(area, row), LABEL as u16 + 1);
        ctx.line(name).skip(1).put(label, theme.label);
        put(ctx, value, words);
    }
}
