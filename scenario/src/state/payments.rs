//! Collects the reports of all nodes into one life of each payment, and puts a status into words.

use super::connections::push_bounded;
use super::limits::{PAYMENT_STEPS, PAYMENTS};
use super::model::{AccountId, Payment, PaymentStatus, PaymentStep, Rival, Transfer, TxId};
use crate::values::format::coins;
use rumormill_node::proto::Event;
use rumormill_node::proto::limits::REVERSAL_WARNING;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Default)]
pub(super) struct Payments {
    /// Each with its number in the order of the first reports. Snapshots share those that have not changed.
    payments: BTreeMap<TxId, (u64, Arc<Payment>)>,
    count: u64,
}

impl Payments {
    /// Applies an [`Event::Payment`] of a node. `is_running` tells whether another node can still report.
    pub(super) fn report(&mut self, now: Duration, node: u32, event: &Event, is_running: impl Fn(u32) -> bool) {
        let &Event::Payment { id, transfer, status, is_kept, is_received, age } = event else { return };
        let at = now.saturating_sub(age);
        let (_, payment) = self.payments.entry(id).or_insert_with(|| {
            self.count += 1;
            let (sent_by, reached, steps, warns_until) = Default::default();
            let payment = Payment { id, transfer, at, sent_by, is_kept, is_received, reached, status, node, steps, warns_until };
            (self.count, Arc::new(payment))
        });
        let payment = Arc::make_mut(payment);
        payment.is_kept |= is_kept;
        payment.is_received |= is_received;
        // A payment reaches the receiver's mempool later than the sender's, perhaps when it is in a block elsewhere. And only the
        // sender knows whether it has replaced the payment on purpose.
        let knows_best = is_received && !matches!(status, PaymentStatus::Pending | PaymentStatus::Replaced { .. });
        let takes_over = knows_best || !is_running(payment.node);
        if (payment.node == node || takes_over) && payment.steps.last().is_none_or(|last| last.status != status) {
            (payment.node, payment.status) = (node, status);
            push_bounded(&mut payment.steps, PaymentStep { at, status }, PAYMENT_STEPS);
            match status {
                PaymentStatus::Reversed { .. } => {
                    payment.warns_until = Some(now.saturating_add(REVERSAL_WARNING.saturating_sub(age)))
                }
                // After a reversal, only a bump or the payer's own decision replaces a payment.
                PaymentStatus::Confirmed { .. } | PaymentStatus::Replaced { .. } => payment.warns_until = None,
                _ => {}
            }
        } else if takes_over {
            payment.node = node;
        }
        // Many at once, because choosing them takes a pass over all.
        if self.payments.len() >= 2 * PAYMENTS {
            self.shrink(now);
        }
    }

    /// A node has added a payment to its mempool. `is_origin`: it was submitted there.
    pub(super) fn accept(&mut self, now: Duration, node: u32, id: &TxId, is_origin: bool) {
        let Some((_, payment)) = self.payments.get_mut(id).filter(|(_, payment)| payment.steps.len() == 1) else { return };
        let payment = Arc::make_mut(payment);
        payment.reached = (payment.reached.0.saturating_add(1), now.saturating_sub(payment.at));
        if is_origin {
            payment.sent_by = Some(node);
        }
    }

    fn shrink(&mut self, now: Duration) {
        let rank = |(number, payment): &(u64, Arc<Payment>)| (payment.needs_attention(now), payment.is_kept, *number);
        let mut ranks: Vec<_> = self.payments.values().map(rank).collect();
        let lowest = *ranks.select_nth_unstable(PAYMENTS).1;
        self.payments.retain(|_, entry| rank(entry) >= lowest);
    }

    /// All payments, newest first.
    pub(super) fn list(&self) -> Vec<Arc<Payment>> {
        let mut payments: Vec<_> = self.payments.values().collect();
        payments.sort_unstable_by_key(|(number, _)| Reverse(*number));
        payments.into_iter().map(|(_, payment)| Arc::clone(payment)).collect()
    }
}

/// From payments in the order of their first reports.
impl FromIterator<Arc<Payment>> for Payments {
    fn from_iter<I: IntoIterator<Item = Arc<Payment>>>(payments: I) -> Self {
        let payments: BTreeMap<_, _> = (1..).zip(payments).map(|(number, payment)| (payment.id, (number, payment))).collect();
        Self { count: payments.values().map(|(number, _)| *number).max().unwrap_or(0), payments }
    }
}

/// `payment 4ab6c1d0 of 12.50 from alice to bob is in block 8`
pub fn describe_payment(id: &TxId, transfer: &Transfer, status: &PaymentStatus, name: &dyn Fn(&AccountId) -> String) -> String {
    let (id, from, status) = (id.short(), name(&transfer.from), describe_status(transfer, status, name));
    if transfer.is_cancellation() {
        return format!("cancellation {id} by {from} {status}");
    }
    format!("payment {id} of {} from {from} to {} {status}", coins(transfer.amount), name(&transfer.to))
}

/// What a status means, as the rest of a sentence about the payment: `is in block 8`.
pub fn describe_status(transfer: &Transfer, status: &PaymentStatus, name: &dyn Fn(&AccountId) -> String) -> String {
    let effect = |rival: &Rival| match rival.to {
        to if to == transfer.from => "leaves the coins with the payer".to_owned(),
        to if to == transfer.to => "pays the receiver another amount".to_owned(),
        to => format!("pays {} instead", name(&to)),
    };
    match status {
        PaymentStatus::Pending => "waits for a block".to_owned(),
        PaymentStatus::Queued => "waits for an earlier payment of the same account, which the node does not have".to_owned(),
        PaymentStatus::Confirmed { height, .. } => format!("is in block {height}"),
        PaymentStatus::Returned => "lost its block in a reorg, and waits for another one".to_owned(),
        PaymentStatus::Unaffordable => "is not affordable: it waits until the payer has the coins, or cancels it".to_owned(),
        PaymentStatus::Replaced { by } if by.to == transfer.to => format!("was replaced by {}", by.id.short()),
        PaymentStatus::Replaced { by } => format!("was replaced by {}, which {}", by.id.short(), effect(by)),
        PaymentStatus::Conflict { by } if by.to == transfer.from => {
            format!("was cancelled elsewhere: {} is in a block, and {}", by.id.short(), effect(by))
        }
        PaymentStatus::Conflict { by } => format!("conflicts with {}, which is in a block and {}", by.id.short(), effect(by)),
        PaymentStatus::Reversed { by: Some(by) } => {
            format!("was reversed: a reorg dropped its block, and {} {}", by.id.short(), effect(by))
        }
        PaymentStatus::Reversed { by: None } => {
            "was reversed: a reorg dropped its block, and the payer lacks the coins".to_owned()
        }
        PaymentStatus::Dropped => "left the mempool: it expired, or there was no room".to_owned(),
        PaymentStatus::Unknown => "or another one with its nonce is in a block that the node has not seen".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{BlockId, ChainId};

    const SENDER: u32 = 0;
    const RECEIVER: u32 = 1;
    const CONFIRMED: PaymentStatus = PaymentStatus::Confirmed { block: BlockId([1; 32]), height: 8 };
    const REVERSED: PaymentStatus = PaymentStatus::Reversed { by: None };

    fn report(payments: &mut Payments, second: u64, node: u32, number: u16, status: PaymentStatus) {
        let mut id = TxId::default();
        id.0[..2].copy_from_slice(&number.to_be_bytes());
        let transfer =
            Transfer { chain: ChainId(1), from: AccountId([1; 32]), to: AccountId([2; 32]), amount: 5, fee: 1, nonce: 0 };
        let event =
            Event::Payment { id, transfer, status, is_kept: number == 0, is_received: node == RECEIVER, age: Duration::ZERO };
        payments.report(Duration::from_secs(second), node, &event, |_| true);
    }

    #[test]
    fn reports_of_sender_and_receiver_are_one_life() {
        let mut payments = Payments::default();
        report(&mut payments, 1, SENDER, 0, PaymentStatus::Pending);
        report(&mut payments, 2, SENDER, 0, CONFIRMED);
        report(&mut payments, 3, RECEIVER, 0, PaymentStatus::Pending);
        report(&mut payments, 4, RECEIVER, 0, CONFIRMED);
        report(&mut payments, 5, SENDER, 0, PaymentStatus::Returned);
        report(&mut payments, 6, RECEIVER, 0, REVERSED);
        let [payment] = &payments.list()[..] else { panic!("not one payment") };
        let life: Vec<_> = payment.steps.iter().map(|step| (step.at.as_secs(), step.status)).collect();
        assert_eq!(life, [(1, PaymentStatus::Pending), (2, CONFIRMED), (6, REVERSED)]);
        assert_eq!(payment.warns_until, Some(Duration::from_secs(3_606)));
        report(&mut payments, 7, RECEIVER, 0, CONFIRMED);
        assert_eq!(payments.list()[0].warns_until, None);
        report(&mut payments, 8, RECEIVER, 0, REVERSED);
        report(
            &mut payments,
            9,
            RECEIVER,
            0,
            PaymentStatus::Replaced { by: Rival { id: TxId([9; 32]), to: AccountId([2; 32]) } },
        );
        assert_eq!(payments.list()[0].warns_until, None, "a bump pays the receiver after all");
    }

    #[test]
    fn traffic_displaces_neither_a_payment_of_a_user_nor_a_reversed_one() {
        let mut payments = Payments::default();
        report(&mut payments, 1, SENDER, 0, PaymentStatus::Pending);
        report(&mut payments, 1, RECEIVER, 1, REVERSED);
        report(&mut payments, 2, SENDER, 0, CONFIRMED);
        (2..5_000).for_each(|number| report(&mut payments, 2, SENDER, number, PaymentStatus::Pending));
        let list = payments.list();
        assert!(list.len() < 2 * PAYMENTS && list[list.len() - 1].is_kept && list[list.len() - 2].status == REVERSED);
    }
}
