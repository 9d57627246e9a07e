//! Reorgs: a row for each, and one of them in detail.

use super::tree::{main_chain, names, work};
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Hit, RenderContext, UiState};
use crate::style::glyphs::Glyphs;
use crate::widgets::list::{Cursor, Scroll};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::describe_payment;
use rumormill_scenario::state::model::{
    AccountId, ChainBlock, ObservedReorg, PaymentStatus, ReorgSide, Snapshot, Transfer,
    total_blocks, total_work,
};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The width of the label column in a reorg's details.
const LABEL: usize = 14;
/// The width of a reorg's time, including gaps.
const TIME: usize = 10;

/// The maximum number of reversed payments that a reorg's details describe.
const REVERSED: usize = 3;

/// Identifies a reorg from snapshot to snapshot: its time, and the branch that the nodes follow
/// since then.
pub(crate) type Key = (Duration, String);

fn key(reorg: &ObservedReorg) -> Key {
    let (at, id) = reorg.key();
    (at, id.to_owned())
}

/// The panel that lists recent chain reorganizations, of one node or all.
#[derive(Clone, Default)]
pub(crate) struct Reorgs {
    cursor: Cursor<Key>,
}

impl Reorgs {
    fn matching(ui: &UiState) -> Vec<&Arc<ObservedReorg>> {
        let is_shown = |reorg: &&Arc<ObservedReorg>| {
            ui.shown_node().is_none_or(|node| reorg.nodes.contains(&node))
        };
        ui.snapshot.reorgs.iter().filter(is_shown).collect()
    }

    pub(crate) fn step(&mut self, ui: &UiState, by: isize) {
        self.cursor.step(by, &Self::matching(ui), |reorg| key(reorg));
    }

    pub(crate) fn select(&mut self, ui: &UiState, row: usize) {
        self.cursor.select(row, &Self::matching(ui), |reorg| key(reorg));
    }

    pub(crate) fn selected(&self, ui: &UiState) -> Option<Arc<ObservedReorg>> {
        let matching = Self::matching(ui);
        matching
            .get(self.cursor.position(&matching, |reorg| key(reorg)))
            .map(|reorg| Arc::clone(reorg))
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let snapshot = ctx.snapshot;
        let name = ctx.ui.shown_node().map(|node| snapshot.node_name(node).into_owned());
        let reorgs = Self::matching(ctx.ui);
        let hint = if reorgs.is_empty() {
            None
        } else if ctx.active {
            ctx.hint(Action::Enter, "opens")
        } else {
            ctx.hint(Action::NextPanel, "selects")
        };
        let note = ctx.join([name, hint]);
        let inside = ctx.frame(area, "Reorgs", &note);
        if reorgs.is_empty() {
            return ctx.placeholder(inside, "none lately");
        }
        let inside = ctx.column_titles(
            inside,
            reorgs.len(),
            &format!("{:>9} nodes, depth and branches", "time"),
            "",
        );
        // Use the long form only if it fits for every reorg, so that all rows look alike.
        let fits = |reorg: &&Arc<ObservedReorg>| {
            TIME + width(&who(snapshot, reorg)) + 1 + width(&reorg.change()) <= inside.width.into()
        };
        let is_wide = reorgs.iter().all(fits);
        let (selected, visible) =
            self.cursor.visible(inside.height.into(), &reorgs, |reorg| key(reorg));
        ctx.mark_cut(&visible, reorgs.len());
        for (at, position) in layout::rows(inside, visible) {
            let reorg = reorgs[position];
            let who = who(snapshot, reorg);
            let (who, color) = ctx.name(&who);
            let time = ctx.ui.moment(reorg.at.0);
            let mut writer = ctx.line(at);
            writer.skip(1).right(8, &time, theme.label).skip(1).put(who, color.bold());
            let change = if is_wide {
                format!(" {}", reorg.change())
            } else {
                format!(", {}", short_change(reorg, writer.glyphs))
            };
            writer.put(&change, theme.text);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }

    /// Draws a reorg in detail: what was dropped, what took its place, and what became of the
    /// transactions.
    pub(crate) fn draw_one(
        ctx: &mut RenderContext<'_>,
        area: Rect,
        reorg: &ObservedReorg,
        scroll: &mut Scroll,
    ) {
        let theme = ctx.theme;
        let inside = ctx.frame(
            area,
            &format!("Reorg above block {}", reorg.fork),
            &ctx.hint(Action::Back, "goes back").unwrap_or_default(),
        );
        let lists = draw_facts(ctx, inside, reorg);

        // The two branches stand side by side below their titles, and scroll together.
        let (left, right) = layout::left(lists, lists.width / 2);
        let count = reorg.old.blocks.len().max(reorg.new.blocks.len());
        let visible = scroll.visible(usize::from(lists.height.saturating_sub(1)), count);
        ctx.mark_cut(&visible, count);

        let [old, new] = reorg.names();
        let style =
            |branch: &ReorgSide| branch.number.map_or(theme.text, |number| theme.branch(number).1);
        draw_branch(ctx, left, &reorg.old, ("dropped", old, style(&reorg.old)), visible.start);
        draw_branch(ctx, right, &reorg.new, ("adopted", new, style(&reorg.new)), visible.start);
    }
}

/// Draws what a reorg changed, when and for whom, and what became of its payments. Returns the rest
/// of the area, after a blank row.
fn draw_facts(ctx: &mut RenderContext<'_>, area: Rect, reorg: &ObservedReorg) -> Rect {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let columns = usize::from(area.width).saturating_sub(LABEL + 2);

    let first = ctx.ui.moment(reorg.at.0);
    let last = ctx.ui.moment(reorg.at.1);
    let time = if first == last { first } else { format!("{first} to {last}") };
    let (summary, reversed) = transactions(snapshot, reorg);
    let mut rows = vec![
        ("what", format!("{} {}", who(snapshot, reorg), reorg.change()), theme.title),
        ("when", time, theme.text),
        ("nodes", names(snapshot, &reorg.nodes, columns), theme.text),
        ("payments", summary, theme.text),
    ];
    let reversed = reversed.iter().take(REVERSED).flat_map(|sentence| wrap(sentence, columns));
    rows.extend(reversed.map(|line| ("", line.to_owned(), theme.bad)));

    for (row, (label, value, style)) in rows.iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(1).left(LABEL, label, theme.label).put(value, *style);
    }
    layout::top(area, rows.len() as u16 + 1).1
}

/// Names the nodes that had a reorg, as in `n3` or `9 nodes`.
fn who(snapshot: &Snapshot, reorg: &ObservedReorg) -> String {
    reorg.who(|node| snapshot.node_name(node))
}

/// Describes a reorg briefly, as in `4 deep, A→B` or `4 deep`, where there is no room for
/// [`ObservedReorg::change`].
fn short_change(reorg: &ObservedReorg, glyphs: &Glyphs) -> String {
    match reorg.letters() {
        Some([old, new]) => format!("{} deep, {old}{}{new}", reorg.deepest, glyphs.arrow),
        None => format!("{} deep", reorg.deepest),
    }
}

/// Draws the blocks of a branch, the lowest first.
fn draw_branch(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    branch: &ReorgSide,
    (word, name, style): (&str, &str, Style),
    first: usize,
) {
    let theme = ctx.theme;
    let (title, list) = layout::top(area, 1);
    let mut writer = ctx.line(title);
    writer.skip(1).put(word, theme.title).skip(1).put(name, style);
    if branch.blocks.is_empty() {
        return ctx.placeholder(list, "its blocks are unknown");
    }
    let blocks = format::plural(total_blocks(&branch.blocks), "block", "blocks");
    writer.put(&format!(", {blocks}, work {}", work(total_work(&branch.blocks))), theme.label);
    let heights = branch.blocks.last().map_or(0, |block| block.height.to_string().len());
    let miners =
        branch.blocks.iter().map(|block| width(&block.miner)).max().unwrap_or(0).clamp(3, 9) + 2;
    for (row, block) in branch.blocks.iter().skip(first).take(list.height.into()).enumerate() {
        let (miner, color) = ctx.name(&block.miner);
        let mut writer = ctx.line(layout::row(list, row));
        writer
            .skip(1)
            .right(heights, &block.height.to_string(), theme.title)
            .skip(1)
            .left(9, &block.id, style);
        writer.left(miners, miner, color);
        if block.size > 0 {
            writer.put(
                &format::plural(block.transactions.into(), "payment", "payments"),
                theme.label,
            );
        }
    }
}

/// Describes what became of the transactions in a reorg's dropped blocks. Returns a summary, and a
/// sentence for each one that was reversed.
fn transactions(snapshot: &Snapshot, reorg: &ObservedReorg) -> (String, Vec<String>) {
    let dropped = transfers(reorg.old.blocks.iter());
    if let Some(summary) = without_fates(reorg, dropped.len() as u64) {
        return (summary, Vec::new());
    }

    let adopted = transfers(reorg.new.blocks.iter());
    let later = transfers(current_chain(snapshot, reorg));
    let name = |account: &AccountId| snapshot.account_name(account).into_owned();

    let mut fates = Fates::default();
    let mut reversals = Vec::new();
    for (slot, transfer) in &dropped {
        let payment = snapshot.payments.iter().find(|payment| payment.transfer == **transfer);
        let reversal =
            payment.filter(|payment| matches!(payment.status, PaymentStatus::Reversed { .. }));
        if let Some(payment) = reversal {
            reversals.push(describe_payment(&payment.id, transfer, &payment.status, &name));
        }

        // Look at the transfer that has the same payer and nonce on the new chain. A different one
        // is a harmless replacement if it pays the same account at least as much.
        match adopted.get(slot).or(later.get(slot)) {
            Some(mined) if mined == transfer && adopted.contains_key(slot) => fates.adopted += 1,
            Some(mined) if mined == transfer => fates.mined_later += 1,
            None if reversal.is_none() => fates.not_found += 1,
            Some(rival) if rival.to == transfer.to && rival.amount >= transfer.amount => {
                fates.replaced += 1
            }
            _ => fates.reversed += 1,
        }
    }

    let count = format::exact(dropped.len() as u64);
    (format!("{count} dropped: {}", fates.describe(has_gap(snapshot, reorg))), reversals)
}

/// Summarizes a reorg's dropped transactions when their outcomes can't be listed: either there are
/// none, or only some of them are known (`known` is that count). Returns `None` otherwise.
fn without_fates(reorg: &ObservedReorg, known: u64) -> Option<String> {
    let Some(lowest) = reorg.old.blocks.first() else {
        return Some("unknown, like the dropped blocks".to_owned());
    };

    // The lowest listed block sums up any dropped blocks below it.
    let in_listed: u64 = reorg.old.blocks.iter().map(|block| u64::from(block.transactions)).sum();
    let Some(in_earlier) = lowest.earlier.map_or(Some(0), |earlier| earlier.transactions) else {
        let count = format::exact(in_listed);
        return Some(format!("at least {count} dropped; the oldest blocks are unknown"));
    };

    match in_listed.saturating_add(in_earlier) {
        0 => Some("the dropped blocks had none".to_owned()),
        count if count != known => {
            Some(format!("{} dropped; what became of them is unknown", format::exact(count)))
        }
        _ => None,
    }
}

/// Returns the snapshot's blocks that are on the main chain of the nodes that had a reorg. Any of
/// those nodes will do, because they all have the same chain unless there is another fork.
fn current_chain<'a>(
    snapshot: &'a Snapshot,
    reorg: &ObservedReorg,
) -> impl Iterator<Item = &'a ChainBlock> {
    let node = reorg.nodes.iter().find_map(|node| snapshot.node(*node));
    let is_main = node.map(|node| main_chain(snapshot, node)).unwrap_or_default();
    snapshot.chain.iter().zip(is_main).filter(|(_, is_main)| *is_main).map(|(block, _)| block)
}

/// Returns whether some block since a reorg's fork is neither among its adopted blocks nor in the
/// snapshot's chain.
fn has_gap(snapshot: &Snapshot, reorg: &ObservedReorg) -> bool {
    let adopted_until = reorg.fork.saturating_add(reorg.new.blocks.len() as u64);
    let chain_starts_later = snapshot
        .chain
        .first()
        .is_some_and(|lowest| lowest.height.saturating_sub(1) > adopted_until);
    chain_starts_later || reorg.new.blocks.iter().any(|block| block.earlier.is_some())
}

/// The transactions of a reorg's dropped blocks, counted by what became of them.
#[derive(Default)]
struct Fates {
    adopted: u64,
    mined_later: u64,
    not_found: u64,
    replaced: u64,
    reversed: u64,
}

impl Fates {
    /// Lists the counts that aren't zero. `has_gap` says that blocks since the fork are missing
    /// from the snapshot, so a transaction that wasn't found may still have been mined.
    fn describe(&self, has_gap: bool) -> String {
        let counts = [
            (self.adopted, "in the adopted blocks too"),
            (self.mined_later, "in later blocks"),
            (self.not_found, if has_gap { "no longer tracked" } else { "pending again" }),
            (self.replaced, "replaced"),
            (self.reversed, "reversed"),
        ];
        let parts: Vec<String> = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, text)| format!("{} {text}", format::exact(*count)))
            .collect();
        parts.join(", ")
    }
}

/// Indexes the transfers in blocks by payer and nonce, which are unique within a chain.
fn transfers<'a>(
    blocks: impl Iterator<Item = &'a ChainBlock>,
) -> BTreeMap<(AccountId, u64), &'a Transfer> {
    let transfers = blocks.flat_map(|block| block.transfers.as_deref().unwrap_or_default());
    transfers.map(|transfer| ((transfer.from, transfer.nonce), transfer)).collect()
}
