//! What happens to payments: how long they wait by their fees, and whether double spends take them
//! back.

use super::Histogram;
use rumormill_node::chain::{PaymentStatus, TxId};
use rumormill_node::proto::{DoubleSpendStage, Event, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The parts into which the range of fees is divided.
const BANDS: u64 = 4;

/// Attempts to spend coins twice.
#[derive(Clone, Default)]
pub struct DoubleSpends {
    /// Attempts that have ended: the attacker has published its branch, or given up.
    pub attempts: u64,
    /// Those whose victim saw the payment confirmed, and then lost it. A published branch can still
    /// lose its race.
    pub successes: u64,
    /// The payments of published branches that are not reversed yet.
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

    /// The share of the attempts that succeeded.
    pub fn rate(&self) -> Option<f64> {
        (self.attempts > 0).then(|| self.successes as f64 / self.attempts as f64)
    }
}

/// The payments with fees in a range.
#[derive(Clone, Default)]
pub struct FeeBand {
    /// The lowest and the highest fee.
    pub fees: (u64, u64),
    /// The times from the submission to the first confirmation, as the payer sees it.
    pub waits: Histogram,
    /// Payments that are not confirmed yet, and so are not in `waits`.
    pub waiting: u64,
}

/// Waiting times by fee.
#[derive(Clone, Default)]
pub struct FeeWaits {
    /// From the lowest fees to the highest; empty if the preset sets no fees.
    pub bands: Vec<FeeBand>,
    /// When each waiting payment was submitted, to which node, and its band.
    waiting: BTreeMap<TxId, (Time, u32, usize)>,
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

    /// Forgets the payments so far.
    pub(super) fn end_warm_up(&mut self) {
        self.waiting.clear();
        self.bands
            .iter_mut()
            .for_each(|band| *band = FeeBand { fees: band.fees, ..FeeBand::default() });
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
                // A node repeats the payments that it has stored when it starts.
                let since = Time(0) + at.since(Time(0) + *age);
                self.waiting.insert(*id, (since, node, band));
                self.bands[band].waiting += 1;
            }
            (status, Some((since, payer, band))) if payer == node && !status.is_waiting() => {
                self.waiting.remove(id);
                self.bands[band].waiting -= 1;
                if matches!(status, PaymentStatus::Confirmed { .. }) {
                    self.bands[band].waits.add(at.since(since));
                }
            }
            _ => {}
        }
    }

    /// Nobody will report what becomes of a payer's payments, unless it has stored them.
    pub(super) fn on_node_down(&mut self, node: u32) {
        for (_, (.., band)) in self.waiting.extract_if(.., |_, (_, payer, _)| *payer == node) {
            self.bands[band].waiting -= 1;
        }
    }

    /// The median time that the payments of a band have waited. Those that still wait count with
    /// their time so far: without them, the lowest fees would seem fast while none of them gets
    /// into a block.
    pub(crate) fn median(&self, band: usize) -> Option<Duration> {
        let waiting = self.waiting.values().filter(|(.., own)| *own == band);
        self.bands
            .get(band)?
            .waits
            .median_with(waiting.map(|(since, ..)| self.now.since(*since)).collect())
    }

    /// The median time that the payments with the highest fees have waited, also those that still
    /// do.
    pub fn of_high_fees(&self) -> Option<Duration> {
        self.median(self.bands.len().checked_sub(1)?)
    }

    /// The same for the lowest fees.
    pub fn of_low_fees(&self) -> Option<Duration> {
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
