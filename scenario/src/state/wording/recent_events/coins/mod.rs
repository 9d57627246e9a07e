//! Tells the user of a single node what has happened to their coins: which rewards a reorg took,
//! and who has paid them.

use super::rows::distance;
use super::sentences::notice;
use crate::state::diagnosis::episodes::ReportedIncident;
use crate::state::limits::{CLOCK_TOLERANCE, INCOME_GAP, INCOME_ROWS, REORG_GAP};
use crate::state::model::{AccountId, EventKind, ObservedReorg, RecentEvent, Severity};
use crate::state::records::Happening;
use crate::state::topics::chain::Loss;
use crate::state::wording::WordingContext;
use crate::values::format::coins;
use std::sync::Arc;
use std::time::Duration;

/// Returns the events about a single node's income and lost mining rewards. The reorgs that these
/// events cover are removed from `reports` and `reorgs`.
pub(super) fn events(
    context: WordingContext<'_>,
    reports: &mut Vec<ReportedIncident>,
    reorgs: &mut Vec<Arc<ObservedReorg>>,
) -> Vec<Arc<RecentEvent>> {
    if !context.viewpoint.is_single() || !context.fold.has_journals() {
        return Vec::new();
    }

    let mut events = Vec::new();
    for series in loss_series(context) {
        for step in &series.steps {
            remove_report(context, reports, step);
            reorgs.retain(|reorg| reorg != step);
        }
        events.extend(series.event(context).map(Arc::new));
    }

    for income in incomes(context).iter().rev().take(INCOME_ROWS) {
        events.push(Arc::new(income.event(context)));
    }
    events
}

/// A series of reorgs that have each cost mining rewards, as when a node keeps mining while a
/// better chain arrives.
struct LossSeries {
    /// The reorgs of the series, oldest first.
    steps: Vec<Arc<ObservedReorg>>,
    total: Loss,
}

fn loss_series(context: WordingContext<'_>) -> Vec<LossSeries> {
    let mut finished = Vec::new();
    let mut current: Option<LossSeries> = None;
    for (reorg, loss) in context.fold.reorgs.with_losses() {
        match (&mut current, loss) {
            (Some(series), Some(loss)) if series.continues_with(&reorg, loss) => {
                series.add(reorg, loss)
            }
            _ => {
                finished.extend(current);
                current = loss.map(|total| LossSeries { steps: vec![reorg], total });
            }
        }
    }
    finished.extend(current);
    finished
}

impl LossSeries {
    fn continues_with(&self, reorg: &ObservedReorg, loss: Loss) -> bool {
        let is_soon =
            self.steps.last().is_some_and(|last| reorg.at.0.saturating_sub(last.at.0) < REORG_GAP);
        // A second reorg at the same fork starts a new series, because it can bring back blocks
        // that are already counted.
        let is_new_fork = self.steps.iter().all(|step| step.fork != reorg.fork);
        is_soon && is_new_fork && loss.has_more_work == self.total.has_more_work
    }

    fn add(&mut self, reorg: Arc<ObservedReorg>, loss: Loss) {
        self.steps.push(reorg);
        self.total.blocks = self.total.blocks.saturating_add(loss.blocks);
        self.total.amount = self.total.amount.saturating_add(loss.amount);
        self.total.is_lower_bound |= loss.is_lower_bound;
    }

    fn event(&self, context: WordingContext<'_>) -> Option<RecentEvent> {
        let Loss { blocks, amount, is_lower_bound, has_more_work } = self.total;
        let at_least = if is_lower_bound { "at least " } else { "" };
        let winner = if has_more_work {
            "a chain with more work"
        } else {
            "the chain that your protocol chose"
        };
        let in_all = if self.steps.len() > 1 { " in all" } else { "" };
        let text = format!(
            "You lost {at_least}{} in rewards{in_all}: {winner} replaced {blocks} of your blocks",
            coins(amount)
        );

        let first = self.steps.first()?.at.0;
        let last = self.steps.last()?.at.0;
        let mut event = own_event(context, EventKind::LostRewards, first, last, &text);
        event.severity = Some(Severity::Warning);
        event.reorg = self.steps.iter().max_by_key(|step| step.deepest).cloned();
        Some(event)
    }
}

/// Removes the journal's report of a reorg from `reports`. The report is matched by its depth and
/// the nearest time, because a journal stores nothing else about a reorg, and a watcher has
/// converted the time to its own clock.
fn remove_report(
    context: WordingContext<'_>,
    reports: &mut Vec<ReportedIncident>,
    reorg: &ObservedReorg,
) {
    let time = context.fold.start() + reorg.at.0;
    let mut nearest = None;
    let mut shortest = CLOCK_TOLERANCE;
    for (position, ReportedIncident { incident, .. }) in reports.iter().enumerate() {
        let distance = distance(incident.at, time);
        if incident.what == (Happening::Reorg { depth: reorg.deepest }) && distance < shortest {
            nearest = Some(position);
            shortest = distance;
        }
    }

    if let Some(position) = nearest {
        reports.remove(position);
    }
}

/// Payments in quick succession from one payer.
struct Income {
    payer: AccountId,
    amount: u64,
    count: usize,
    first: Duration,
    last: Duration,
}

/// Groups the payments to a single node by payer and time, in the order of each group's last
/// payment.
fn incomes(context: WordingContext<'_>) -> Vec<Income> {
    let mut incomes: Vec<Income> = Vec::new();
    for (at, transfer) in context.fold.payments.income() {
        let at = at.output();
        let mut income =
            Income { payer: transfer.from, amount: transfer.amount, count: 1, first: at, last: at };

        let continued = incomes.iter().rposition(|known| {
            known.payer == income.payer && at.saturating_sub(known.last) < INCOME_GAP
        });
        if let Some(position) = continued {
            let earlier = incomes.remove(position);
            income.amount = income.amount.saturating_add(earlier.amount);
            income.count += earlier.count;
            income.first = earlier.first;
        }
        incomes.push(income);
    }
    incomes
}

impl Income {
    fn event(&self, context: WordingContext<'_>) -> RecentEvent {
        let payer = context.fold.names.account(&self.payer);
        let parts =
            if self.count > 1 { format!(" in {} payments", self.count) } else { String::new() };
        own_event(
            context,
            EventKind::Income,
            self.first,
            self.last,
            &format!("{payer} paid you {}{parts}", coins(self.amount)),
        )
    }
}

fn own_event(
    context: WordingContext<'_>,
    kind: EventKind,
    first: Duration,
    last: Duration,
    text: &str,
) -> RecentEvent {
    let start = context.fold.start();
    let reporter = context.fold.nodes.keys().next().copied();
    RecentEvent {
        since: start + first,
        severity: None,
        reporter,
        ..notice(context, kind, start + last, text)
    }
}

#[cfg(test)]
mod tests;
