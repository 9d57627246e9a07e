//! The list of payments, the life of one, and the balances of the nodes.
//!
//! Payments with the same payer and nonce are versions of one payment, such as the original and a
//! replacement with a higher fee. Only one of them can be in the chain.

use crate::canvas::layout;
use crate::canvas::line_writer::wrap;
use crate::input::payment::original;
use crate::keys::Action;
use crate::panels::traffic::relays::contains;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::list::{Cursor, Scroll};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::describe_status;
use rumormill_scenario::state::model::{
    AccountId, Involvement, ObservedPayment, PaymentStatus, Snapshot, TxId,
};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The width of a time in the payment panels.
const TIME: usize = 8;
/// The width of the payment list's amount column.
const AMOUNT: usize = 9;
/// The width of a payment's short id, including the gap after it.
const ID: usize = 9;
/// The width of the payment list's fee column.
const FEE: usize = 6;
/// The width of an account's balance.
const BALANCE: usize = 12;
/// The width of a payment's row, not counting the names of payer and payee.
const OTHER_COLUMNS: usize = 60;

#[derive(Clone, Default)]
pub(crate) struct Payments {
    pub filter: String,
    pub cursor: Cursor<TxId>,
}

impl Payments {
    /// Returns the payments that match the filter, sorted by [`rank`] and otherwise newest first.
    /// Versions of a payment (transfers with the same payer and nonce) are listed together, with
    /// the confirmed or winning one first.
    fn matching<'a>(&self, ui: &'a UiState) -> Vec<&'a ObservedPayment> {
        let snapshot = &*ui.snapshot;
        let mut groups = group_versions(snapshot);
        groups.retain(|versions| versions.iter().any(|version| self.matches(snapshot, version)));

        // Within a group, a confirmed version comes first, and those that have a rival come last.
        for versions in &mut groups {
            versions.sort_by_key(|version| {
                (snapshot.confirmations(version) == 0, version.status.rival().is_some())
            });
        }

        let own = own_account(ui);
        groups.sort_by_cached_key(|versions| Reverse(rank(versions, own, snapshot.clock.elapsed)));
        groups.concat()
    }

    /// Returns whether a payment's id, state, payer or payee contains the filter text.
    fn matches(&self, snapshot: &Snapshot, payment: &ObservedPayment) -> bool {
        let filter = &self.filter;
        filter.is_empty()
            || contains(&payment.id.short(), filter)
            || contains(&state(snapshot, payment), filter)
            || contains(&snapshot.account_name(&payment.transfer.from), filter)
            || contains(&snapshot.account_name(&payment.transfer.to), filter)
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a ObservedPayment> {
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
        let payments = self.matching(ctx.ui);
        let pending = self.pending_note(ctx.snapshot, &payments);
        let note = ctx.join([Some(pending), filter_note(&self.filter)]);
        let inside = ctx.frame(area, "Payments", &note);
        if payments.is_empty() {
            return ctx.placeholder(inside, &self.placeholder(ctx));
        }

        let name_width = (usize::from(inside.width).saturating_sub(OTHER_COLUMNS) / 2).clamp(6, 17);
        let (header, list) = layout::top(inside, u16::from(inside.height > 1));
        let label = ctx.theme.label;
        let titles = ["time", "id", "from", "to", "amount", "fee", "state"];
        draw_cells(ctx, header, name_width, titles.map(|title| (title, label)));

        let (selected, visible) =
            self.cursor.visible(list.height.into(), &payments, |payment| payment.id);
        ctx.mark_cut(&visible, payments.len());
        for (at, position) in layout::rows(list, with_first_version(&payments, selected, visible)) {
            draw_payment(ctx, at, name_width, payments[position], Nesting::of(&payments, position));
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }

    /// Returns the note for the panel's frame that says how many payments are pending.
    fn pending_note(&self, snapshot: &Snapshot, listed: &[&ObservedPayment]) -> String {
        let waiting = listed.iter().filter(|payment| payment.status.is_waiting()).count();
        match snapshot.unlisted_waiting() {
            0 => format!("{waiting} pending"),
            _ if !self.filter.is_empty() => format!("at least {waiting} pending"),
            unlisted => {
                let total = format::exact(waiting as u64 + unlisted);
                format!("{total} pending, {waiting} of them listed")
            }
        }
    }

    /// Returns the text that the panel shows when it has no payment to list.
    fn placeholder(&self, ctx: &RenderContext<'_>) -> String {
        if !self.filter.is_empty() {
            return ctx.no_match();
        }

        let hints = [
            Some("none yet".to_owned()),
            ctx.hint(Action::Pay, "opens a form to pay"),
            ctx.hint(Action::Traffic, "starts automatic payments"),
        ];
        hints.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }
}

/// Scrolls the `visible` range up towards the first row of the selected payment, which is the
/// version that takes effect, without moving the selected row out of view.
fn with_first_version(
    payments: &[&ObservedPayment],
    selected: usize,
    visible: Range<usize>,
) -> Range<usize> {
    let first_version = payments
        .iter()
        .position(|payment| nonce(payment) == nonce(payments[selected]))
        .unwrap_or(selected);
    let wanted = visible.start.saturating_sub(first_version);
    let rows_below_selection = visible.end.saturating_sub(selected + 1);
    let shift = wanted.min(rows_below_selection);
    visible.start - shift..visible.end - shift
}

/// The place of a row among the versions of one payment, which are listed as a small tree.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nesting {
    First,
    Middle,
    Last,
}

impl Nesting {
    fn of(payments: &[&ObservedPayment], position: usize) -> Self {
        let own = nonce(payments[position]);
        let is_version = |other: &&ObservedPayment| nonce(other) == own;
        if !payments[..position].last().is_some_and(is_version) {
            Self::First
        } else if payments.get(position + 1).is_some_and(is_version) {
            Self::Middle
        } else {
            Self::Last
        }
    }
}

fn draw_payment(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    name_width: usize,
    payment: &ObservedPayment,
    nesting: Nesting,
) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let transfer = &payment.transfer;

    let payer = match nesting {
        Nesting::First => snapshot.account_name(&transfer.from),
        Nesting::Middle => ctx.glyphs.set.choose("├─", "|-").into(),
        Nesting::Last => ctx.glyphs.set.choose("└─", "`-").into(),
    };
    let (payee, amount) = if transfer.is_cancellation() {
        ("(cancel)".into(), String::new())
    } else {
        (snapshot.account_name(&transfer.to), format::coins(transfer.amount))
    };
    let (payer, payer_style) = ctx.short_name(&payer, name_width - 1);
    let (payee, payee_style) = ctx.short_name(&payee, name_width - 1);
    let time = time_of(ctx.ui, payment, payment.at);
    let id = payment.id.short();
    let fee = format::coins(transfer.fee);
    let status = state(snapshot, payment);

    let dim_unless_first = |style| if nesting == Nesting::First { style } else { theme.label };
    let cells = [
        (time.as_str(), theme.label),
        (id.as_str(), theme.label),
        (&*payer, dim_unless_first(payer_style)),
        (&*payee, dim_unless_first(payee_style)),
        (amount.as_str(), dim_unless_first(theme.title)),
        (fee.as_str(), theme.label),
        (status.as_str(), status_style(ctx, &payment.status)),
    ];
    draw_cells(ctx, row, name_width, cells);
}

/// Draws the header or a row of the payment list from the text and the style of each cell.
fn draw_cells(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    name_width: usize,
    cells: [(&str, Style); 7],
) {
    let [time, id, payer, payee, amount, fee, status] = cells;
    let mut writer = ctx.line(row);
    writer.skip(1).right(TIME, time.0, time.1);
    writer.skip(1).left(ID, id.0, id.1);
    writer.left(name_width, payer.0, payer.1);
    writer.left(name_width, payee.0, payee.1);
    writer.right(AMOUNT, amount.0, amount.1);
    writer.right(FEE, fee.0, fee.1);
    writer.skip(2).put(status.0, status.1);
}

/// Groups the versions of each payment, in the order in which the snapshot first lists them.
fn group_versions(snapshot: &Snapshot) -> Vec<Vec<&ObservedPayment>> {
    let mut groups: Vec<Vec<&ObservedPayment>> = Vec::new();
    let mut positions = BTreeMap::new();
    for payment in &snapshot.payments {
        let position = *positions.entry(nonce(payment)).or_insert_with(|| {
            groups.push(Vec::new());
            groups.len() - 1
        });
        groups[position].push(payment);
    }
    groups
}

fn own_account(ui: &UiState) -> Option<AccountId> {
    ui.single_node()?.id.parse().ok()
}

/// The sort key that moves a payment up in the list. The fields are in order of precedence.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_yours: bool,
    needs_attention: bool,
    is_small_own: bool,
    /// The payment's fee while it waits for a block, and otherwise `None`.
    fee: Option<u64>,
}

fn rank(versions: &[&ObservedPayment], own: Option<AccountId>, now: Duration) -> Rank {
    let involvement = versions.iter().map(|version| version.involvement(own)).max();
    Rank {
        is_yours: own.is_some() && involvement > Some(Involvement::Small),
        needs_attention: versions.iter().any(|version| version.needs_attention(now)),
        is_small_own: involvement == Some(Involvement::Small),
        fee: versions[0].status.is_waiting().then_some(versions[0].transfer.fee),
    }
}

/// Formats the time of an event in a payment's history. Returns `earlier` if the node loaded the
/// payment from storage, because its events then carry the node's start time.
fn time_of(ui: &UiState, payment: &ObservedPayment, at: Duration) -> String {
    let is_stored = payment.sent_by.is_none()
        && ui.snapshot.node(payment.node).is_some_and(|node| node.started_at == at);
    if is_stored { "earlier".to_owned() } else { ui.moment(at) }
}

/// Returns a payment's payer and nonce, which all versions of the payment share.
fn nonce(payment: &ObservedPayment) -> (AccountId, u64) {
    (payment.transfer.from, payment.transfer.nonce)
}

/// Describes the status of a payment in a few words, such as `3 confirmations`.
pub(crate) fn state(snapshot: &Snapshot, payment: &ObservedPayment) -> String {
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
pub(crate) fn draw_life(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    payment: Option<&ObservedPayment>,
) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let Some(payment) = payment else {
        let inside = ctx.frame(area, "Life of a payment", "");
        return ctx.placeholder(inside, "none is selected");
    };

    let transfer = &original(snapshot, payment).transfer;
    let payer = snapshot.account_name(&transfer.from);
    let payee = snapshot.account_name(&transfer.to);
    let coins = format::coins(transfer.amount);
    let note = format!("{coins} from {} to {}", ctx.name(&payer).0, ctx.name(&payee).0);
    let inside = ctx.frame(area, &format!("Life of {}", payment.id.short()), &note);

    // Only the first line of a step shows its time.
    let steps = life_steps(ctx, payment);
    let columns = usize::from(inside.width).saturating_sub(TIME + 4).max(1);
    let mut lines = Vec::new();
    for step in &steps {
        for (row, line) in wrap(&step.text, columns).into_iter().enumerate() {
            lines.push((if row == 0 { step.at } else { None }, line, step.style));
        }
    }

    let hidden = lines.len().saturating_sub(inside.height.into());
    for (row, (at, line, style)) in lines.into_iter().skip(hidden).enumerate() {
        let time = at.map(|at| time_of(ctx.ui, payment, at)).unwrap_or_default();
        let mut writer = ctx.line(layout::row(inside, row));
        writer.skip(1).right(TIME, &time, theme.label).skip(2).put(line, style);
    }
}

/// An event in the life of a payment.
struct LifeStep {
    /// The time of the event, or `None` for the current number of confirmations, which comes last.
    at: Option<Duration>,
    text: String,
    style: Style,
}

/// Returns the events in the lives of all versions of a payment, oldest first.
fn life_steps(ctx: &RenderContext<'_>, payment: &ObservedPayment) -> Vec<LifeStep> {
    let snapshot = ctx.snapshot;
    let name = |account: &AccountId| snapshot.account_name(account).into_owned();
    let versions = snapshot.versions(payment);

    let mut steps = Vec::new();
    for version in &versions {
        let subject = if versions.len() > 1 { version.id.short() + " " } else { String::new() };
        if let Some(node) = version.sent_by {
            let sender = snapshot.node_name(node);
            let what = if version.transfer.is_cancellation() { " as a cancellation" } else { "" };
            let text = format!("{subject}sent by {}{what}", ctx.name(&sender).0);
            steps.push(LifeStep { at: Some(version.at), text, style: ctx.theme.text });
        }
        for step in &version.steps {
            let status = describe_status(&version.transfer, &step.status, &name);
            let style = status_style(ctx, &step.status);
            steps.push(LifeStep { at: Some(step.at), text: format!("{subject}{status}"), style });
        }
        if let count @ 1.. = snapshot.confirmations(version) {
            let confirmations = format::plural(count, "confirmation", "confirmations");
            let text = format!("{subject}has {confirmations}");
            steps.push(LifeStep { at: None, text, style: ctx.theme.text });
        }
    }
    steps.sort_by_key(|step| (step.at.is_none(), step.at));
    steps
}

/// The panel with the balances of the observed nodes, and of a single node's peers. The selected
/// node is the one that pays.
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
        let theme = ctx.theme;
        let snapshot = ctx.snapshot;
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
