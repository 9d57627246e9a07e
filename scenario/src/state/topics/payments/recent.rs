//! Combines the reports of all nodes into one status history for each recent payment.

use crate::limits::MAX_SAMPLE_PAYMENT;
use crate::state::limits::{LATEST_PAYMENTS, PAYMENT_STEPS, PAYMENTS};
use crate::state::model::{
    self, AccountId, Involvement, PaymentStatus, PaymentStep, Transfer, TxId,
};
use crate::state::topics::bounded::{Unlisted, increase, push_bounded};
use crate::state::topics::context::Context;
use crate::state::topics::output::Shared;
use crate::state::topics::time::RunTime;
use rumormill_node::proto::Event;
use rumormill_node::proto::limits::REVERSAL_WARNING;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The sequence number given to all payments that were already old when they were first reported.
const EARLIER: u64 = 0;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct RecentPayments {
    listed: BTreeMap<TxId, Shared<Payment, model::ObservedPayment>>,
    last_number: u64,
    unlisted_reversals: Unlisted<TxId>,
    /// The payments that a miner last selected for its next block. They aren't saved, because only
    /// clusters ask for them, and clusters have no saved history.
    #[serde(skip)]
    next_block: Option<Arc<[TxId]>>,
}

/// The saved form of a recent payment. [`model::ObservedPayment`] describes the fields.
#[derive(Clone, Serialize, Deserialize)]
struct Payment {
    /// The payment's sequence number, in the order of first reports, or [`EARLIER`].
    number: u64,
    id: TxId,
    transfer: Transfer,
    at: RunTime,
    sent_by: Option<u32>,
    is_kept: bool,
    is_received: bool,
    reached: (u32, Duration),
    status: PaymentStatus,
    node: u32,
    steps: Vec<Step>,
    warns_until: Option<RunTime>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Step {
    at: RunTime,
    status: PaymentStatus,
}

impl RecentPayments {
    /// Updates the recent payments from an event of `node`. `is_running` says whether another node
    /// can still report.
    pub(crate) fn apply(
        &mut self,
        now: RunTime,
        node: u32,
        event: &Event,
        is_running: impl Fn(u32) -> bool,
    ) {
        match *event {
            Event::Payment { id, transfer, status, is_kept, is_received, age } => {
                let payment = self.find_or_add(id, transfer, now - age, node);
                payment.is_kept |= is_kept;
                payment.is_received |= is_received;

                // The status follows the reports of one node, preferably the receiver. It doesn't
                // take over with `Pending`, because a payment reaches its mempool late, perhaps
                // when it is already in a block elsewhere. Nor does it with `Replaced`, because
                // only the sender knows whether that was on purpose.
                let knows_best = is_received
                    && !matches!(status, PaymentStatus::Pending | PaymentStatus::Replaced { .. });
                if knows_best || !is_running(payment.node) {
                    payment.node = node;
                }
                if payment.node == node {
                    payment.set_status(status, now, age);
                }
            }
            Event::NextBlock { ref transactions } => {
                self.next_block = Some(transactions.as_slice().into())
            }
            Event::TransactionAccepted { id, from } => {
                // Its spread is measured only while the payment still has its first status.
                let Some(payment) =
                    self.listed.get_mut(&id).filter(|payment| payment.steps.len() == 1)
                else {
                    return;
                };
                let payment = payment.edit();
                let (nodes, _) = payment.reached;
                payment.reached = (nodes.saturating_add(1), now.since(payment.at));
                if from.is_none() {
                    payment.sent_by = Some(node);
                }
            }
            _ => {}
        }
    }

    /// Lists an [`Event::EarlierPayment`]. Its time is unknown, so it gets that of the node's
    /// start.
    pub(crate) fn add_earlier(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        started_at: RunTime,
    ) {
        let Event::EarlierPayment { id, transfer, status, is_kept } = *event else { return };
        let payment = self.find_or_add(id, transfer, started_at, context.node);
        payment.is_kept |= is_kept;
        payment.is_received |= transfer.to == context.id.account() && transfer.from != transfer.to;

        if payment.steps.is_empty() {
            payment.number = EARLIER;
            payment.status = status;
            payment.steps.push(Step { at: started_at, status });
        } else if payment.node == context.node {
            payment.set_status(status, context.at, Duration::ZERO);
        }
    }

    fn find_or_add(
        &mut self,
        id: TxId,
        transfer: Transfer,
        at: RunTime,
        node: u32,
    ) -> &mut Payment {
        let payment = self.listed.entry(id).or_insert_with(|| {
            increase(&mut self.last_number, 1);
            self.unlisted_reversals.remove(&id);
            Shared::new(Payment {
                number: self.last_number,
                id,
                transfer,
                at,
                sent_by: None,
                is_kept: false,
                is_received: false,
                reached: (0, Duration::ZERO),
                status: PaymentStatus::Pending,
                node,
                steps: Vec::new(),
                warns_until: None,
            })
        });
        payment.edit()
    }

    /// Evicts the least important payments if the list is full. `own` is the node's account in a
    /// run of a single node, and `None` otherwise.
    pub(crate) fn shrink(&mut self, now: RunTime, own: Option<AccountId>) {
        // Let the list grow to twice its size and evict many at once, because choosing them takes a
        // pass over all.
        if self.listed.len() < 2 * PAYMENTS {
            return;
        }

        // Sort the least important payments first.
        let mut ranked: Vec<_> = self.listed.values().cloned().collect();
        ranked.sort_by_cached_key(|payment| {
            let shown = payment.share(Payment::output);
            let involvement = shown.involvement(own);
            let is_yours = own.is_some() && involvement > Involvement::Small;
            (is_yours, shown.needs_attention(now.output()), involvement, payment.order())
        });

        self.unlisted_reversals.expire(now);
        let mut spared = if own.is_some() { LATEST_PAYMENTS } else { 0 };
        for payment in &ranked[..PAYMENTS] {
            // Spare the latest payments, because the feed of relayed messages still shows them.
            if spared > 0 && self.last_number.saturating_sub(payment.number) < LATEST_PAYMENTS {
                spared -= 1;
                continue;
            }

            self.listed.remove(&payment.id);
            if let Some(until) = payment.warns_until {
                self.unlisted_reversals.insert(payment.id, until);
            }
        }
    }

    /// Takes the payments from the history of the only watched node.
    pub(crate) fn restore(&mut self, saved: Self, node: u32) {
        *self = saved;
        for payment in self.listed.values_mut().map(Shared::edit) {
            payment.node = node;
            payment.sent_by = payment.sent_by.and(Some(node));
        }
    }

    pub(crate) fn next_block(&self) -> Option<Arc<[TxId]>> {
        self.next_block.clone()
    }

    pub(crate) fn unlisted_reversals(&self, now: RunTime) -> u64 {
        self.unlisted_reversals.count(now)
    }

    /// Returns the confirmed payments that count as [income](is_income), each with the time at
    /// which it was seen to enter a block, oldest first.
    pub(crate) fn income(&self) -> Vec<(RunTime, Transfer)> {
        let mut income = Vec::new();
        for payment in
            self.listed.values().filter(|payment| is_income(payment.is_received, &payment.transfer))
        {
            let is_news = payment.number != EARLIER || payment.steps.len() > 1;
            if is_news
                && let Some(Step { at, status: PaymentStatus::Confirmed { .. } }) =
                    payment.steps.last()
            {
                income.push((*at, payment.transfer));
            }
        }
        income.sort_by_key(|(at, _)| *at);
        income
    }

    /// Returns the recent payments for a snapshot, newest first.
    pub(crate) fn output(&self) -> Vec<Arc<model::ObservedPayment>> {
        let mut payments: Vec<_> = self.listed.values().collect();
        payments.sort_by_key(|payment| Reverse(payment.order()));
        payments.into_iter().map(|payment| payment.share(Payment::output)).collect()
    }
}

/// Returns whether a payment is to the node, and is larger than an automatic one can be.
pub(crate) const fn is_income(is_received: bool, transfer: &Transfer) -> bool {
    is_received && transfer.amount > MAX_SAMPLE_PAYMENT
}

impl Payment {
    /// Returns the key that sorts payments oldest first. Only the chain gives the order of payments
    /// from before the node's start.
    const fn order(&self) -> (u64, u64, u64) {
        let height =
            if let PaymentStatus::Confirmed { height, .. } = self.status { height } else { 0 };
        (self.number, height, self.transfer.nonce)
    }

    /// Records a change of the payment's status, which happened `age` before `now`.
    fn set_status(&mut self, status: PaymentStatus, now: RunTime, age: Duration) {
        if self.steps.last().is_some_and(|last| last.status == status) {
            return;
        }

        self.status = status;
        push_bounded(&mut self.steps, Step { at: now - age, status }, PAYMENT_STEPS);
        match status {
            PaymentStatus::Reversed { .. } => {
                self.warns_until = Some(now + REVERSAL_WARNING.saturating_sub(age))
            }
            // The warning ends when the payment is confirmed or replaced. After a reversal, only a
            // bump or the payer's own decision replaces it.
            PaymentStatus::Confirmed { .. } | PaymentStatus::Replaced { .. } => {
                self.warns_until = None
            }
            _ => {}
        }
    }

    fn output(&self) -> model::ObservedPayment {
        model::ObservedPayment {
            id: self.id,
            transfer: self.transfer,
            at: self.at.output(),
            sent_by: self.sent_by,
            is_kept: self.is_kept,
            is_received: self.is_received,
            reached: self.reached,
            status: self.status,
            node: self.node,
            steps: self
                .steps
                .iter()
                .map(|step| PaymentStep { at: step.at.output(), status: step.status })
                .collect(),
            warns_until: self.warns_until.map(RunTime::output),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{BlockId, ChainId, Rival};

    const SENDER: u32 = 0;
    const RECEIVER: u32 = 1;
    const CONFIRMED: PaymentStatus =
        PaymentStatus::Confirmed { block: BlockId([1; 32]), height: 8 };
    const REVERSED: PaymentStatus = PaymentStatus::Reversed { by: None };

    fn report(
        payments: &mut RecentPayments,
        second: u64,
        node: u32,
        number: u16,
        status: PaymentStatus,
    ) {
        let mut id = TxId::default();
        id.0[..2].copy_from_slice(&number.to_be_bytes());
        let transfer = Transfer {
            chain: ChainId(1),
            from: AccountId([1; 32]),
            to: AccountId([2; 32]),
            amount: 5,
            fee: 1,
            nonce: 0,
        };
        let event = Event::Payment {
            id,
            transfer,
            status,
            is_kept: number == 0,
            is_received: node == RECEIVER,
            age: Duration::ZERO,
        };
        let now = RunTime::new(Duration::from_secs(second));
        payments.apply(now, node, &event, |_| true);
        payments.shrink(now, None);
    }

    #[test]
    fn reports_of_sender_and_receiver_are_one_life() {
        let mut payments = RecentPayments::default();
        report(&mut payments, 1, SENDER, 0, PaymentStatus::Pending);
        report(&mut payments, 2, SENDER, 0, CONFIRMED);
        report(&mut payments, 3, RECEIVER, 0, PaymentStatus::Pending);
        report(&mut payments, 4, RECEIVER, 0, CONFIRMED);
        report(&mut payments, 5, SENDER, 0, PaymentStatus::Returned);
        report(&mut payments, 6, RECEIVER, 0, REVERSED);
        let [payment] = &payments.output()[..] else { panic!("not one payment") };
        let life: Vec<_> =
            payment.steps.iter().map(|step| (step.at.as_secs(), step.status)).collect();
        assert_eq!(life, [(1, PaymentStatus::Pending), (2, CONFIRMED), (6, REVERSED)]);
        assert_eq!(payment.warns_until, Some(Duration::from_secs(3_606)));
        report(&mut payments, 7, RECEIVER, 0, CONFIRMED);
        assert_eq!(payments.output()[0].warns_until, None);
        report(&mut payments, 8, RECEIVER, 0, REVERSED);
        report(
            &mut payments,
            9,
            RECEIVER,
            0,
            PaymentStatus::Replaced { by: Rival { id: TxId([9; 32]), to: AccountId([2; 32]) } },
        );
        assert_eq!(payments.output()[0].warns_until, None, "a bump pays the receiver after all");
    }

    #[test]
    fn traffic_displaces_neither_a_payment_of_a_user_nor_a_reversed_one() {
        let mut payments = RecentPayments::default();
        report(&mut payments, 1, SENDER, 0, PaymentStatus::Pending);
        report(&mut payments, 1, RECEIVER, 1, REVERSED);
        report(&mut payments, 2, SENDER, 0, CONFIRMED);
        (2..5_000)
            .for_each(|number| report(&mut payments, 2, SENDER, number, PaymentStatus::Pending));
        let list = payments.output();
        assert!(
            list.len() < 2 * PAYMENTS
                && list[list.len() - 1].is_kept
                && list[list.len() - 2].status == REVERSED
        );
    }
}
