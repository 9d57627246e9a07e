//! What happens to payments: how long they wait by their fees, and whether double spends take them
//! back.

use super::Histogram;
use rumormill_node::chain::{PaymentStatus, TxId};
use rumormill_node::proto::{DoubleSpendStage, Event, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The number of bands into which the range of fees is divided.
const BANDS: u64 = 4;

/// Counts double-spend attempts and how many of them succeeded.
#[derive(Clone, Default)]
pub struct DoubleSpends {
    /// The number of double-spend attempts that have ended: the attacker has published its branch,
    /// or given up.
    pub attempts: u64,
    /// The number of double-spend attempts whose victim saw the payment confirmed, and then lost
    /// it. Publishing the secret branch isn't enough, since the honest chain can still overtake it.
    pub successes: u64,
    /// The payments that a published double-spend branch targets, and that haven't been reversed
    /// yet.
    published: BTreeSet<TxId>,
}

impl DoubleSpends {
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::DoubleSpend { stage: DoubleSpendStage::GaveUp, .. } => self.attempts += 1,
            Event::DoubleSpend { stage: DoubleSpendStage::Published, payment, .. } => {
                self.attempts += 1;
                self.published.insert(*payment);
            }
            Event::Payment {
                id,
                status: PaymentStatus::Reversed { .. },
                is_received: true,
                ..
            } => {
                self.successes += u64::from(self.published.remove(id));
            }
            _ => {}
        }
    }

    /// Returns the share of the double-spend attempts that succeeded.
    pub(crate) fn rate(&self) -> Option<f64> {
        (self.attempts > 0).then(|| self.successes as f64 / self.attempts as f64)
    }
}

/// The waiting times of the payments whose fees are in one range.
#[derive(Clone, Default)]
pub(crate) struct FeeBand {
    /// The lowest and the highest fee of the band, both inclusive.
    pub fees: (u64, u64),
    /// The times from a payment's submission to its first confirmation, as the payer sees it.
    pub waits: Histogram,
    /// The number of payments that are not confirmed yet, and so are not in `waits`.
    pub waiting: u64,
}

#[derive(Clone, Copy)]
struct PendingPayment {
    submitted: Time,
    payer: u32,
    /// The index of the payment's fee band.
    band: usize,
}

/// How long payments wait for a block, grouped into bands by their fees.
#[derive(Clone, Default)]
pub struct FeeWaits {
    /// The fee bands, from the lowest fees to the highest. Empty if the preset sets no fees.
    pub(crate) bands: Vec<FeeBand>,
    waiting: BTreeMap<TxId, PendingPayment>,
    pub(super) now: Time,
}

impl FeeWaits {
    pub(super) fn new((lowest, highest): (u64, u64)) -> Self {
        let start = |band: u64| lowest + (highest.saturating_sub(lowest) + 1) * band / BANDS;
        let bands = (0..BANDS).filter(|band| start(*band) < start(band + 1));
        let bands = bands
            .map(|band| FeeBand { fees: (start(band), start(band + 1) - 1), ..FeeBand::default() });
        Self { bands: bands.collect(), ..Self::default() }
    }

    /// Ends the warm-up by discarding the payments and waiting times so far.
    pub(super) fn end_warm_up(&mut self) {
        self.waiting.clear();
        for band in &mut self.bands {
            *band = FeeBand { fees: band.fees, ..FeeBand::default() };
        }
    }

    pub(super) fn on_event(&mut self, at: Time, node: u32, event: &Event) {
        let Event::Payment { id, transfer, status, is_received: false, age, .. } = event else {
            return;
        };
        let Some(band) =
            self.bands.iter().position(|band| (band.fees.0..=band.fees.1).contains(&transfer.fee))
        else {
            return;
        };

        match (status, self.waiting.get(id).copied()) {
            (PaymentStatus::Pending, None) => {
                // A node that starts reports its stored payments again, so the wait began `age`
                // before the event.
                let submitted = Time(0) + at.since(Time(0) + *age);
                self.waiting.insert(*id, PendingPayment { submitted, payer: node, band });
                self.bands[band].waiting += 1;
            }
            (status, Some(pending)) if pending.payer == node && !status.is_waiting() => {
                self.waiting.remove(id);
                let band = &mut self.bands[pending.band];
                band.waiting -= 1;
                if matches!(status, PaymentStatus::Confirmed { .. }) {
                    band.waits.add(at.since(pending.submitted));
                }
            }
            _ => {}
        }
    }

    /// Stops tracking the pending payments of a node that went down. Nobody will report what
    /// becomes of them, unless the node has stored them.
    pub(super) fn on_node_down(&mut self, node: u32) {
        for (_, pending) in self.waiting.extract_if(.., |_, pending| pending.payer == node) {
            self.bands[pending.band].waiting -= 1;
        }
    }

    /// Returns the median wait of the payments in a fee band. Pending payments count with their
    /// time so far: without them, the lowest fees would seem fast while none of them gets into a
    /// block.
    pub(crate) fn median(&self, band: usize) -> Option<Duration> {
        let confirmed_waits = &self.bands.get(band)?.waits;
        let pending = self.waiting.values().filter(|pending| pending.band == band);
        let waits_so_far = pending.map(|pending| self.now.since(pending.submitted));
        confirmed_waits.median_with(waits_so_far.collect())
    }

    /// Returns the median wait of the payments with the highest fees, including those still
    /// pending.
    pub(crate) fn of_high_fees(&self) -> Option<Duration> {
        self.median(self.bands.len().checked_sub(1)?)
    }

    /// Returns the median wait of the payments with the lowest fees, including those still pending.
    pub(crate) fn of_low_fees(&self) -> Option<Duration> {
        self.median(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{AccountId, BlockId, ChainId, Transfer};

    #[test]
    fn payments_that_still_wait_count_with_their_time_so_far() {
        let mut waits = FeeWaits::new((1, 100));
        let confirmed = PaymentStatus::Confirmed { block: BlockId::default(), height: 1 };
        let pending = (0..3).map(|number| (0, number, PaymentStatus::Pending));
        for (second, number, status) in pending.chain([(1, 0, confirmed)]) {
            let (from, to) = (AccountId([1; 32]), AccountId([2; 32]));
            let transfer = Transfer { chain: ChainId(1), from, to, amount: 5, fee: 1, nonce: 0 };
            let (id, age) = (TxId([number; 32]), Duration::ZERO);
            let event =
                Event::Payment { id, transfer, status, is_kept: false, is_received: false, age };
            waits.on_event(Time(second * 1_000_000), 0, &event);
        }
        waits.now = Time(30_000_000);
        assert_eq!(
            (waits.of_low_fees(), waits.of_high_fees()),
            (Some(Duration::from_secs(30)), None)
        );
    }
}
