//! The list of payments, the life of one, and the balances of the nodes.

use super::relays::contains;
use crate::canvas::layout;
use crate::canvas::line_writer::wrap;
use crate::input::payment::original;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::list::{Cursor, Scroll};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::describe_status;
use rumormill_scenario::state::model::{
    AccountId, Capability, Involvement, Payment, PaymentStatus, Snapshot, TxId,
};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::time::Duration;

/// Columns of a time.
const TIME: usize = 8;
/// Columns of an amount.
const AMOUNT: usize = 9;
/// Columns of a balance.
const BALANCE: usize = 12;
/// Columns of a row apart from the two names.
const OTHER_COLUMNS: usize = 60;

#[derive(Clone, Default)]
pub(crate) struct Payments {
    pub filter: String,
    pub cursor: Cursor<TxId>,
}

impl Payments {
    /// By [`rank`], and otherwise the newest first. The versions of a payment follow the one that
    /// holds its nonce.
    fn matching<'a>(&self, ui: &'a UiState) -> Vec<&'a Payment> {
        let snapshot = &*ui.snapshot;
        let matches = |payment: &&Payment| {
            let name = |account| contains(&snapshot.account_name(account), &self.filter);
            let text = || {
                contains(&payment.id.short(), &self.filter)
                    || contains(&state(snapshot, payment), &self.filter)
            };
            self.filter.is_empty()
                || text()
                || name(&payment.transfer.from)
                || name(&payment.transfer.to)
        };
        let (mut groups, mut positions) = (Vec::<Vec<&Payment>>::new(), SmallMap::new());
        for payment in &snapshot.payments {
            let position = *positions.get_or_insert_with(nonce(payment), || {
                groups.push(Vec::new());
                groups.len() - 1
            });
            groups[position].push(payment);
        }
        groups.retain(|versions| versions.iter().any(matches));
        for versions in &mut groups {
            versions.shared_sort_by_key(|version| {
                (snapshot.confirmations(version) == 0, version.status.rival().is_some())
            });
        }

        let own = own_account(ui);
        groups.shared_sort_by_key(|versions| Reverse(rank(versions, own, snapshot.clock.elapsed)));
        groups.concat()
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Payment> {
        let payments = self.matching(ui);
        payments.get(self.cursor.position(&payments, |payment| payment.id)).copied()
    }

    pub(crate) fn step(&mut self, ui: &UiState, by: isize) {
        self.cursor.step(by, &self.matching(ui), |payment| payment.id);
    }

    pub(crate) fn select(&mut self, ui: &UiState, row: usize) {
        self.cursor.select(row, &self.matching(ui), |payment| payment.id);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (theme, snapshot) = (ctx.theme, ctx.snapshot);
        let payments = self.matching(ctx.ui);
        let waiting = payments.iter().filter(|payment| payment.status.is_waiting()).count();
        let count = match snapshot.unlisted_waiting() {
            0 => format!("{waiting} pending"),
            _ if !self.filter.is_empty() => format!("at least {waiting} pending"),
            unlisted => format!(
                "{} pending, {waiting} of them listed",
                format::exact(waiting as u64 + unlisted)
            ),
        };
        let note = ctx.join([Some(count), filter_note(&self.filter)]);
        let inside = ctx.frame(area, "Payments", &note);
        if payments.is_empty() {
            let text = match self.filter.is_empty() {
                false => "no match; Esc clears the filter",
                true if ctx.ui.host.can(Capability::Traffic) => {
                    "none yet; $ opens a form to pay, and T starts automatic payments"
                }
                true if ctx.ui.host.can(Capability::NodeRequests) => {
                    "none yet; $ opens a form to pay"
                }
                true => "none yet",
            };
            return ctx.placeholder(inside, text);
        }
        let names = (usize::from(inside.width).saturating_sub(OTHER_COLUMNS) / 2).clamp(6, 17);
        let draw_row = |ctx: &mut RenderContext<'_>,
                        at: Rect,
                        cells: [&str; 7],
                        styles: [Style; 7]| {
            let mut writer = ctx.line(at);
            writer.skip(1).right(TIME, cells[0], styles[0]).skip(1).left(9, cells[1], styles[1]);
            writer
                .left(names, cells[2], styles[2])
                .left(names, cells[3], styles[3])
                .right(AMOUNT, cells[4], styles[4]);
            writer.right(6, cells[5], styles[5]).skip(2).put(cells[6], styles[6]);
        };
        let (header, list) = layout::top(inside, u16::from(inside.height > 1));
        draw_row(
            ctx,
            header,
            ["time", "id", "from", "to", "amount", "fee", "state"],
            [theme.label; 7],
        );
        let (selected, visible) =
            self.cursor.visible(list.height.into(), &payments, |payment| payment.id);
        ctx.mark_cut(&visible, payments.len());
        // The first version of the selected payment is the one that counts, so it stays in sight.
        let first = payments
            .iter()
            .position(|payment| nonce(payment) == nonce(payments[selected]))
            .unwrap_or(selected);
        let hidden =
            visible.start.saturating_sub(first).min(visible.end.saturating_sub(selected + 1));
        for (at, position) in layout::rows(list, visible.start - hidden..visible.end - hidden) {
            let (payment, transfer) = (payments[position], &payments[position].transfer);
            let has_nonce = |other: Option<&&Payment>| {
                other.is_some_and(|other| nonce(other) == nonce(payment))
            };
            let is_version = has_nonce(payments[..position].last());
            let from = match (is_version, has_nonce(payments.get(position + 1))) {
                (false, _) => snapshot.account_name(&transfer.from),
                (true, true) => ctx.glyphs.set.choose("├─", "|-").into(),
                (true, false) => ctx.glyphs.set.choose("└─", "`-").into(),
            };
            let (to, amount) = match transfer.is_cancellation() {
                true => ("(cancel)".into(), String::new()),
                false => (snapshot.account_name(&transfer.to), format::coins(transfer.amount)),
            };
            let (time, id, fee) = (
                time_of(ctx.ui, payment, payment.at),
                payment.id.short(),
                format::coins(transfer.fee),
            );
            let [(from, payer), (to, payee)] =
                [&from, &to].map(|name| ctx.short_name(name, names - 1));
            let [payer, payee, amount_style] =
                if is_version { [theme.label; 3] } else { [payer, payee, theme.title] };
            let styles = [
                theme.label,
                theme.label,
                payer,
                payee,
                amount_style,
                theme.label,
                status_style(ctx, &payment.status),
            ];
            draw_row(
                ctx,
                at,
                [&time, &id, &from, &to, &amount, &fee, &state(snapshot, payment)],
                styles,
            );
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}

fn own_account(ui: &UiState) -> Option<AccountId> {
    ui.single_node()?.id.parse().ok()
}

/// What moves a payment up in the list, the strongest reason first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_yours: bool,
    needs_attention: bool,
    is_small_own: bool,
    /// `None` unless it waits for a block.
    fee: Option<u64>,
}

fn rank(versions: &[&Payment], own: Option<AccountId>, now: Duration) -> Rank {
    let involvement = versions.iter().map(|version| version.involvement(own)).max();
    Rank {
        is_yours: own.is_some() && involvement > Some(Involvement::Small),
        needs_attention: versions.iter().any(|version| version.needs_attention(now)),
        is_small_own: involvement == Some(Involvement::Small),
        fee: versions[0].status.is_waiting().then_some(versions[0].transfer.fee),
    }
}

/// A moment in the life of a payment. Of those that a node has stored, it only tells at its start.
fn time_of(ui: &UiState, payment: &Payment, at: Duration) -> String {
    let is_stored = payment.sent_by.is_none()
        && ui.snapshot.node(payment.node).is_some_and(|node| node.started_at == at);
    if is_stored { "earlier".to_owned() } else { ui.moment(at) }
}

/// What the versions of a payment have in common.
fn nonce(payment: &Payment) -> (AccountId, u64) {
    (payment.transfer.from, payment.transfer.nonce)
}

/// The status of a payment in a few words: `3 confirmations`.
pub(crate) fn state(snapshot: &Snapshot, payment: &Payment) -> String {
    match payment.status {
        PaymentStatus::Confirmed { .. } => {
            return format::plural(
                snapshot.confirmations(payment),
                "confirmation",
                "confirmations",
            );
        }
        PaymentStatus::Pending => "pending",
        PaymentStatus::Queued => "queued",
        PaymentStatus::Returned => "pending again",
        PaymentStatus::Unaffordable => "not affordable",
        PaymentStatus::Replaced { .. } => "replaced",
        PaymentStatus::Conflict { .. } => "in conflict",
        PaymentStatus::Reversed { .. } => "reversed",
        PaymentStatus::Dropped => "dropped",
        PaymentStatus::Unknown => "unknown",
    }
    .to_owned()
}

pub(crate) fn status_style(ctx: &RenderContext<'_>, status: &PaymentStatus) -> Style {
    match status {
        PaymentStatus::Confirmed { .. } => ctx.theme.ok,
        PaymentStatus::Pending | PaymentStatus::Queued => ctx.theme.busy,
        PaymentStatus::Reversed { .. } | PaymentStatus::Conflict { .. } => ctx.theme.bad,
        PaymentStatus::Replaced { .. } => ctx.theme.label,
        _ => ctx.theme.warn,
    }
}

/// Draws each status that the versions of a payment have had. If they do not all fit, the latest
/// ones are shown.
pub(crate) fn draw_life(ctx: &mut RenderContext<'_>, area: Rect, payment: Option<&Payment>) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let Some(payment) = payment else {
        let inside = ctx.frame(area, "Life of a payment", "");
        return ctx.placeholder(inside, "none is selected");
    };
    let name = |account: &AccountId| snapshot.account_name(account).into_owned();
    let versions = snapshot.versions(payment);
    let transfer = &original(snapshot, payment).transfer;
    let (payer, payee) = (name(&transfer.from), name(&transfer.to));
    let note = format!(
        "{} from {} to {}",
        format::coins(transfer.amount),
        ctx.name(&payer).0,
        ctx.name(&payee).0
    );
    let inside = ctx.frame(area, &format!("Life of {}", payment.id.short()), &note);
    let mut steps = Vec::new();
    for version in &versions {
        let subject = if versions.len() > 1 { version.id.short() + " " } else { String::new() };
        let mut add = |at, text: String, style| steps.push((at, format!("{subject}{text}"), style));
        if let Some(node) = version.sent_by {
            let what = if version.transfer.is_cancellation() { " as a cancellation" } else { "" };
            add(
                Some(version.at),
                format!("sent by {}{what}", ctx.name(&snapshot.node_name(node)).0),
                theme.text,
            );
        }
        for step in &version.steps {
            add(
                Some(step.at),
                describe_status(&version.transfer, &step.status, &name),
                status_style(ctx, &step.status),
            );
        }
        if let confirmations @ 1.. = snapshot.confirmations(version) {
            add(
                None,
                format!("has {}", format::plural(confirmations, "confirmation", "confirmations")),
                theme.text,
            );
        }
    }
    steps.shared_sort_by_key(|(at, ..)| (at.is_none(), *at));
    let columns = usize::from(inside.width).saturating_sub(TIME + 4).max(1);
    let lines: Vec<_> = steps
        .iter()
        .flat_map(|(at, text, style)| {
            wrap(text, columns)
                .into_iter()
                .enumerate()
                .map(move |(row, line)| (at.filter(|_| row == 0), line, *style))
        })
        .collect();
    for (row, (at, line, style)) in
        lines[lines.len().saturating_sub(inside.height.into())..].iter().enumerate()
    {
        let time = at.map(|at| time_of(ctx.ui, payment, at)).unwrap_or_default();
        ctx.line(layout::row(inside, row))
            .skip(1)
            .right(TIME, &time, theme.label)
            .skip(2)
            .put(line, *style);
    }
}

/// The balances of the observed nodes, and those of the peers of a single one. The selected node is
/// the one that pays.
#[derive(Clone, Default)]
pub(crate) struct Balances(Scroll);

impl Balances {
    pub(crate) fn step(ui: &mut UiState, by: isize) {
        let nodes = &ui.snapshot.nodes;
        let position = ui.snapshot.position(ui.node).unwrap_or(0).saturating_add_signed(by);
        if let Some(index) = nodes.get(position).or(nodes.last()).map(|node| node.index) {
            ui.select_node(index);
        }
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (theme, snapshot) = (ctx.theme, ctx.snapshot);
        let inside = ctx.frame(area, "Balances", "");
        let names = usize::from(inside.width).saturating_sub(BALANCE + 3);
        let selected = snapshot.position(ctx.ui.node).unwrap_or(0);
        let visible = self.0.visible_with(selected, inside.height.into(), snapshot.nodes.len());
        ctx.mark_cut(&visible, snapshot.nodes.len());
        for (at, position) in layout::rows(inside, visible) {
            let node = &snapshot.nodes[position];
            let (name, color) = ctx.name(&node.name);
            let (balance, style) =
                ctx.known(node.lasting(format::coins(node.balance)), theme.title);
            ctx.line(at).skip(2).left(names, name, color).right(BALANCE, &balance, style);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Node(node.index));
        }
        let peers = ctx.ui.single_node().into_iter().flat_map(|node| &node.peers);
        for (row, (name, balance)) in
            peers.filter_map(|peer| Some((&peer.name, peer.balance?))).enumerate()
        {
            let color = ctx.name_style(name);
            ctx.line(layout::row(inside, row + 1)).skip(2).left(names, name, color).right(
                BALANCE,
                &format::coins(balance),
                theme.text,
            );
        }
    }
}
