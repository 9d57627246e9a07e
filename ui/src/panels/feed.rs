//! Relayed messages in words. A single node does not know their paths, so its rows say what a message is, who sent it, and who
//! got it next.

use super::payments;
use super::peer_details::drops;
use crate::app::state::RenderContext;
use crate::widgets::layout;
use crate::widgets::line_writer::width;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Node, Payment, PaymentStatus, Relay, RelayKind, Snapshot};
use rumormill_scenario::values::format;

/// Columns of the time and the kind.
const START: usize = 17;
/// Columns of the sender and of the number of duplicates.
const FROM: usize = 9;
const DUPLICATES: usize = 5;
/// Columns of a label in the details.
const LABEL: usize = 13;

/// Columns of the receivers. Wide panels have room for several names.
fn to_columns(row: Rect) -> usize {
    if row.width >= 110 { 24 } else { 8 }
}

fn text_columns(row: Rect) -> usize {
    usize::from(row.width).saturating_sub(START + FROM + to_columns(row) + DUPLICATES + 1)
}

pub(super) fn draw_header(ctx: &mut RenderContext<'_>, row: Rect) {
    let style = ctx.theme.label;
    let mut writer = ctx.line(row);
    writer.skip(1).right(8, "time", style).skip(1).left(7, "kind", style).left(text_columns(row), "what", style);
    writer.left(FROM, "from", style).left(to_columns(row), "to", style).right(DUPLICATES, "dups", style);
}

pub(super) fn draw_row(ctx: &mut RenderContext<'_>, row: Rect, relay: &Relay, kind_style: Style) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let payment = (relay.kind == RelayKind::Transaction).then(|| find_payment(snapshot, relay)).flatten();
    let state = payment.map(|payment| (short_state(snapshot, payment), payments::status_style(ctx, &payment.status)));
    let text = payment.map_or_else(|| describe(snapshot, relay), |payment| describe_payment(snapshot, payment));
    let mut writer = ctx.line(row);
    writer.skip(1).right(8, &format::moment(relay.at), theme.label).skip(1).left(7, relay.kind.into_str(), kind_style);
    if !matches!(relay.kind, RelayKind::Block | RelayKind::Transaction | RelayKind::Message) {
        writer.put(&text, theme.text);
        return;
    }
    // The state matters most, so the text gives way to it.
    let (state, style) = state.unwrap_or_default();
    let columns = text_columns(row).saturating_sub(width(&state) + 3);
    writer.left(columns, &text, theme.text).skip(1).put(&state, style).column(START + text_columns(row));
    let from = sender(relay).unwrap_or("here");
    let to = match relay.sent_to.join(", ") {
        names if names.is_empty() => "--".to_owned(),
        names if width(&names) < to_columns(row) => names,
        _ => format::plural(relay.sent_to.len() as u64, "peer", "peers"),
    };
    writer.left(FROM - 1, from, theme.label).skip(1).left(to_columns(row), &to, theme.label);
    writer.right(DUPLICATES, &format::count(relay.duplicates()), theme.label);
}

/// Draws a payment or a stage of an attack as a sentence, among the rows of a cluster.
pub(super) fn draw_sentence(ctx: &mut RenderContext<'_>, row: Rect, relay: &Relay, kind_style: Style) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let payment = find_payment(snapshot, relay);
    let state = payment.map(|payment| (payments::state(snapshot, payment), payments::status_style(ctx, &payment.status)));
    let (state, style) = state.unwrap_or_default();
    let text = payment.map_or_else(|| describe(snapshot, relay), |payment| describe_payment(snapshot, payment));
    let mut writer = ctx.line(row);
    writer.skip(1).right(8, &format::moment(relay.at), theme.label).skip(1).left(7, relay.kind.into_str(), kind_style);
    writer.put(&text, theme.text).skip(2).put(&state, style);
}

/// The short ids of the payments that are no generated traffic: those of users, of a timeline, and of attackers.
pub(super) fn notable_payments(snapshot: &Snapshot) -> Vec<String> {
    let is_attacker = |payment: &Payment| payment.sent_by.and_then(|node| snapshot.node(node)).is_some_and(Node::hides_blocks);
    snapshot.payments.iter().filter(|payment| payment.is_kept || is_attacker(payment)).map(|payment| payment.id.short()).collect()
}

/// The peer that a message came from; `None` if the node made it.
fn sender(relay: &Relay) -> Option<&str> {
    relay.path.iter().rev().nth(1).map(String::as_str)
}

/// Draws one message with all that its row has no room for.
pub(super) fn draw_details(ctx: &mut RenderContext<'_>, area: Rect, relay: &Relay) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let payment = find_payment(snapshot, relay);
    let text = payment.map_or_else(|| describe(snapshot, relay), |payment| describe_payment(snapshot, payment));
    let mut rows = vec![("what", text), ("time", format::moment(relay.at))];
    rows.extend(payment.map(|payment| ("state", payments::state(snapshot, payment))));
    if !relay.hops.is_empty() {
        rows.push(("came from", sender(relay).unwrap_or("this node").to_owned()));
        rows.push(("went on to", if relay.sent_to.is_empty() { "no peer".to_owned() } else { relay.sent_to.join(", ") }));
        rows.push(("not relayed", drops(&relay.drops)));
    }
    for (row, (label, value)) in rows.iter().enumerate() {
        ctx.line(layout::row(area, row)).skip(1).left(LABEL, label, theme.label).put(value, theme.text);
    }
}

/// Moves the payments that a user waits for, or was warned of, to the top.
pub(super) fn pin_payments(snapshot: &Snapshot, relays: &mut [&Relay]) {
    let pinned = snapshot.payments.iter().filter(|payment| payment.needs_attention(snapshot.clock.elapsed));
    let pinned: Vec<String> = pinned.map(|payment| payment.id.short()).collect();
    relays.sort_by_key(|relay| !pinned.contains(&relay.id));
}

fn find_payment<'a>(snapshot: &'a Snapshot, relay: &Relay) -> Option<&'a Payment> {
    snapshot.payments.iter().map(|payment| &**payment).find(|payment| payment.id.short() == relay.id)
}

/// The state of a payment, without the confirmations, for which a row has no room.
fn short_state(snapshot: &Snapshot, payment: &Payment) -> String {
    match payment.status {
        PaymentStatus::Confirmed { height, .. } => format!("block {height}"),
        _ => payments::state(snapshot, payment),
    }
}

fn describe_payment(snapshot: &Snapshot, payment: &Payment) -> String {
    let transfer = &payment.transfer;
    let (amount, from) = (format::coins(transfer.amount), snapshot.account_name(&transfer.from));
    match payment.status {
        PaymentStatus::Confirmed { .. } if payment.is_received && snapshot.is_single() => {
            format!("received {amount} from {from}")
        }
        _ if transfer.is_cancellation() => format!("{from} cancels a payment"),
        _ => format!("{from} pays {} {amount}", snapshot.account_name(&transfer.to)),
    }
}

fn describe(snapshot: &Snapshot, relay: &Relay) -> String {
    let own = snapshot.nodes.first().map(|node| &node.name);
    let peer = relay.path.iter().find(|name| Some(*name) != own).map_or("", String::as_str);
    let note = &relay.note;
    match relay.kind {
        RelayKind::Block => {
            let height = relay.height.unwrap_or_default();
            let block = snapshot.chain.iter().rev().find(|block| block.id == relay.id);
            block.map_or_else(|| format!("block {height}"), |block| format!("block {height} mined by {}", block.miner))
        }
        RelayKind::Transaction => format!("payment {}", relay.id),
        RelayKind::Reorg if let Some(reorg) = snapshot.reorg_of(relay) => {
            format!(
                "dropped {} after block {} for a branch with more work",
                format::plural(reorg.deepest, "block", "blocks"),
                reorg.fork
            )
        }
        RelayKind::Message | RelayKind::Reorg => note.clone(),
        RelayKind::Attack => format!("{} {note}", relay.path.concat()),
        RelayKind::Peers => format!("{peer} sent {note}"),
        RelayKind::Connect => format!("{peer} joined"),
        RelayKind::Disconnect => format!("{peer} left: {note}"),
        RelayKind::Ban => format!("banned {peer}: {note}"),
    }
}
