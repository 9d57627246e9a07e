//! Payments that a reorg has reversed.

use super::payment_status::describe_payment;
use super::symptom::Symptom;
use super::{report, time_since};
use crate::state::model::{PaymentStatus, ProblemKind, Severity, Snapshot, Subject};
use rumormill_node::shared_sort::SharedSort;

/// Reversals that are listed one by one. A deep reorg can cause hundreds.
const LISTED: usize = 5;

/// Reports each recent reversal. Only those of the nodes' own payments affect the health.
pub(super) fn reversed(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let is_recent = |until| until > snapshot.clock.elapsed;
    let mut payments: Vec<_> = snapshot.payments.iter().filter(|payment| payment.warns_until.is_some_and(is_recent)).collect();
    payments.shared_sort_by_key(|payment| !(payment.is_received || payment.is_kept));
    let unlisted = snapshot.unlisted_reversals.saturating_add(payments.len().saturating_sub(LISTED) as u64);
    let listed = payments.len().min(LISTED);
    for (position, payment) in payments.into_iter().take(LISTED).enumerate() {
        // It may wait for a block again by now.
        let reversal = payment.steps.iter().rfind(|step| matches!(step.status, PaymentStatus::Reversed { .. }));
        let Some(reversal) = reversal else { continue };
        let name = |account: &_| snapshot.account_name(account).into_owned();
        let what = describe_payment(&payment.id, &payment.transfer, &reversal.status, &name);
        let more =
            if position + 1 == listed && unlisted > 0 { format!("; {unlisted} more were reversed") } else { String::new() };
        let text = format!("{what} ({} ago){more}", time_since(snapshot, reversal.at));
        let severity = if payment.is_received || payment.is_kept { Severity::Warning } else { Severity::Notice };
        report(problems, ProblemKind::PaymentReversed(payment.id), severity, Subject::Node(payment.node), text);
    }
}
