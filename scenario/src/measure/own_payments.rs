//! How long the payments of the timeline and of the user wait for a block. Generated traffic
//! doesn't count.

use rumormill_node::chain::{PaymentStatus, TxId};
use rumormill_node::proto::{Event, Time};
use std::collections::VecDeque;
use std::time::Duration;

/// The number of recent payments that are tracked. More would not fit into a panel.
const KEPT: usize = 6;

pub(crate) struct OwnPayment {
    pub payer: u32,
    pub fee: u64,
    id: TxId,
    submitted: Time,
    /// When any node first saw the payment in a block.
    confirmed: Option<Time>,
}

impl OwnPayment {
    /// Returns how long the payment waited for a block, or has waited until `now` if it is
    /// unconfirmed.
    pub(crate) fn wait(&self, now: Time) -> Duration {
        self.confirmed.unwrap_or(now).since(self.submitted)
    }

    pub(crate) const fn is_confirmed(&self) -> bool {
        self.confirmed.is_some()
    }
}

/// The latest payments that the timeline or the user made, oldest first.
#[derive(Default)]
pub(crate) struct OwnPayments(VecDeque<OwnPayment>);

impl OwnPayments {
    pub(super) fn on_event(&mut self, at: Time, node: u32, event: &Event) {
        let Event::Payment { id, transfer, status, is_kept, .. } = event else { return };
        let known = self.0.iter_mut().find(|payment| payment.id == *id);
        match (known, status) {
            (Some(payment), PaymentStatus::Confirmed { .. }) => {
                payment.confirmed = payment.confirmed.or(Some(at))
            }
            (Some(payment), PaymentStatus::Replaced { .. } | PaymentStatus::Conflict { .. })
                if payment.payer == node && !payment.is_confirmed() =>
            {
                self.0.retain(|payment| payment.id != *id);
            }
            (None, PaymentStatus::Pending) if *is_kept => {
                if self.0.len() == KEPT {
                    self.0.pop_front();
                }
                self.0.push_back(OwnPayment {
                    payer: node,
                    fee: transfer.fee,
                    id: *id,
                    submitted: at,
                    confirmed: None,
                });
            }
            _ => {}
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &OwnPayment> {
        self.0.iter()
    }

    pub(crate) fn find(&self, id: &TxId) -> Option<&OwnPayment> {
        self.0.iter().find(|payment| payment.id == *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{AccountId, BlockId, ChainId, Rival, Transfer};

    fn event(number: u8, status: PaymentStatus, is_kept: bool) -> Event {
        let transfer = Transfer {
            chain: ChainId(1),
            from: AccountId([1; 32]),
            to: AccountId([2; 32]),
            amount: 5,
            fee: 1,
            nonce: 0,
        };
        Event::Payment {
            id: TxId([number; 32]),
            transfer,
            status,
            is_kept,
            is_received: false,
            age: Duration::ZERO,
        }
    }

    #[test]
    fn wait_ends_with_the_first_confirmation() {
        let mut payments = OwnPayments::default();
        payments.on_event(Time(1), 0, &event(1, PaymentStatus::Pending, true));
        payments.on_event(Time(1), 0, &event(2, PaymentStatus::Pending, false));
        let waits = |payments: &OwnPayments| {
            payments.iter().map(|payment| payment.wait(Time(90)).as_micros()).collect::<Vec<_>>()
        };
        assert_eq!(waits(&payments), [89]);

        for at in [30, 40] {
            payments.on_event(
                Time(at),
                1,
                &event(1, PaymentStatus::Confirmed { block: BlockId::default(), height: 1 }, false),
            );
        }
        assert_eq!(waits(&payments), [29]);
    }

    #[test]
    fn replaced_payment_no_longer_waits() {
        let mut payments = OwnPayments::default();
        let by = Rival { id: TxId([2; 32]), to: AccountId([2; 32]) };
        payments.on_event(Time(1), 0, &event(1, PaymentStatus::Pending, true));
        payments.on_event(Time(2), 0, &event(1, PaymentStatus::Replaced { by }, true));
        assert_eq!(payments.iter().count(), 0);
    }

    #[test]
    fn only_the_latest_are_kept() {
        let mut payments = OwnPayments::default();
        for number in 0..=KEPT as u8 {
            payments.on_event(Time(1), 0, &event(number, PaymentStatus::Pending, true));
        }
        assert_eq!(payments.iter().count(), KEPT);
        assert!(payments.find(&TxId([0; 32])).is_none());
    }
}
