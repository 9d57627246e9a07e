//! What happens to payments: how long they wait by their fees, and whether double spends take them
//! back.

use super::cases::{Cases, Estimate, Rate};
use super::waits::{DEFAULT_PATIENCE, Waits};
use rumormill_node::chain::{PaymentStatus, TxId};
use rumormill_node::proto::{DoubleSpendStage, Event, Time};
use std::collections::BTreeMap;
use std::time::Duration;

/// The number of bands into which the range of fees is divided.
const BANDS: u64 = 4;

/// The time within which a published double-spend branch may still reach its victim.
const REVERSAL_TIME: Duration = Duration::from_secs(10);

/// Counts double-spend attempts and how many of them succeeded.
#[derive(Default)]
pub struct DoubleSpends {
    /// The number of double-spend attempts that have ended: the attacker has published its branch,
    /// or given up.
    pub attempts: u64,
    /// The number of double-spend attempts whose victim saw the payment confirmed, and then lost
    /// it. Publishing the secret branch isn't enough, since the honest chain can still overtake it.
    pub successes: u64,
    /// The payments whose race is under way, each with its attacker.
    racing: BTreeMap<TxId, u32>,
    /// The payments that a published double-spend branch targets, and that haven't been reversed
    /// yet, each with the time of the publication.
    published: BTreeMap<TxId, Time>,
}

impl DoubleSpends {
    pub(super) fn on_event(&mut self, at: Time, node: u32, event: &Event) {
        match *event {
            Event::DoubleSpend { stage: DoubleSpendStage::Paid, payment, .. } => {
                self.racing.insert(payment, node);
            }
            Event::DoubleSpend { stage, payment, .. } => {
                self.racing.remove(&payment);
                self.attempts += 1;
                if stage == DoubleSpendStage::Published {
                    self.published.insert(payment, at);
                }
            }
            Event::Payment {
                id,
                status: PaymentStatus::Reversed { .. },
                is_received: true,
                ..
            } => {
                self.successes += u64::from(self.published.remove(&id).is_some());
            }
            _ => {}
        }
    }

    /// Counts the race of an attacker that went down as lost, since its secret branch is gone.
    pub(super) fn on_node_down(&mut self, node: u32) {
        self.attempts += self.racing.extract_if(.., |_, attacker| *attacker == node).count() as u64;
    }

    /// Ends the warm-up by discarding the attempts that have ended.
    pub(super) fn end_warm_up(&mut self) {
        *self = Self { racing: std::mem::take(&mut self.racing), ..Self::default() };
    }

    /// Returns the decided attempts, and the open ones: races that are under way, and published
    /// branches that are still on their way to the victim.
    pub(crate) fn cases(&self, now: Time) -> Cases {
        let spreading = self.published.values().filter(|at| now.since(**at) < REVERSAL_TIME);
        let spreading = spreading.count() as u64;
        Cases::new(self.attempts - spreading, self.racing.len() as u64 + spreading)
    }

    /// Returns the successes among the attempts. A lost race takes longer to end than one that is
    /// won, so the open ones are no fair sample.
    pub(super) fn success_rate(&self, now: Time) -> Rate {
        Rate { successes: self.successes, cases: self.cases(now) }
    }

    /// Returns the attempts that are still open at `now`, without the decided ones.
    pub(super) fn open_ones(&self, now: Time) -> Self {
        let mut published = self.published.clone();
        published.retain(|_, at| now.since(*at) < REVERSAL_TIME);
        Self {
            attempts: published.len() as u64,
            successes: 0,
            racing: self.racing.clone(),
            published,
        }
    }
}

/// The waiting times of the payments whose fees are in one range.
#[derive(Clone, Default)]
pub(crate) struct FeeBand {
    /// The lowest and the highest fee of the band, both inclusive.
    pub fees: (u64, u64),
    /// The times from a payment's submission to its first confirmation, as the payer sees it.
    waits: Waits,
    /// The number of payments that are not confirmed yet.
    pub waiting: u64,
}

impl FeeBand {
    pub(crate) const fn confirmed(&self) -> u64 {
        self.waits.completed()
    }

    fn patience(&self) -> Duration {
        self.waits.patience().unwrap_or(DEFAULT_PATIENCE)
    }

    fn close(&mut self, payment: PendingPayment) {
        self.waiting -= 1;
        self.waits.close(payment.submitted);
    }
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
                self.bands[band].waits.open(submitted);
            }
            (status, Some(pending)) if pending.payer == node && !status.is_waiting() => {
                self.waiting.remove(id);
                let band = &mut self.bands[pending.band];
                band.close(pending);

                let wait = at.since(pending.submitted);
                match status {
                    PaymentStatus::Confirmed { .. } => band.waits.add_completed(wait),
                    // A payment that a full mempool has dropped will never be confirmed in time.
                    PaymentStatus::Dropped => band.waits.add_abandoned(wait.max(band.patience())),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Stops tracking the pending payments of a node that went down or has begun to misbehave,
    /// because only a running honest payer reports what becomes of them.
    pub(super) fn on_node_left(&mut self, node: u32) {
        for (_, pending) in self.waiting.extract_if(.., |_, pending| pending.payer == node) {
            self.bands[pending.band].close(pending);
        }
    }

    /// Returns the median wait of the payments in a fee band. Overdue payments count with their
    /// time so far: without them, the lowest fees would seem fast while none of them gets into a
    /// block.
    pub(crate) fn median(&self, band: usize) -> Option<Estimate<Duration>> {
        let band = self.bands.get(band)?;
        band.waits.so_far(self.now, band.patience()).median()
    }

    /// Returns the median wait of the payments with the highest fees, including overdue ones.
    pub(crate) fn of_high_fees(&self) -> Option<Estimate<Duration>> {
        self.median(self.bands.len().checked_sub(1)?)
    }

    /// Returns the median wait of the payments with the lowest fees, including overdue ones.
    pub(crate) fn of_low_fees(&self) -> Option<Estimate<Duration>> {
        self.median(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{AccountId, BlockId, ChainId, Transfer};

    const S: Duration = Duration::from_secs(1);
    const CONFIRMED: PaymentStatus =
        PaymentStatus::Confirmed { block: BlockId([0; 32]), height: 1 };

    fn payment(number: u8, status: PaymentStatus, is_received: bool) -> Event {
        let (from, to) = (AccountId([1; 32]), AccountId([2; 32]));
        let transfer = Transfer { chain: ChainId(1), from, to, amount: 5, fee: 1, nonce: 0 };
        let id = TxId([number; 32]);
        Event::Payment { id, transfer, status, is_kept: false, is_received, age: Duration::ZERO }
    }

    /// Returns the median wait of low fees after 30 s. One payment took 4 s, and two others have
    /// these statuses, each from its second on.
    fn low_fee_wait(statuses: &[(u32, PaymentStatus)]) -> Estimate<Duration> {
        let mut waits = FeeWaits::new((1, 100));
        waits.on_event(Time(0), 0, &payment(0, PaymentStatus::Pending, false));
        waits.on_event(Time(0) + 4 * S, 0, &payment(0, CONFIRMED, false));
        for number in [1, 2] {
            for &(second, status) in statuses {
                waits.on_event(Time(0) + second * S, 0, &payment(number, status, false));
            }
        }
        waits.now = Time(0) + 30 * S;
        assert_eq!(waits.of_high_fees(), None);
        waits.of_low_fees().unwrap()
    }

    #[test]
    fn overdue_payments_count_with_their_time_so_far() {
        assert_eq!(low_fee_wait(&[(0, PaymentStatus::Pending)]).value, 30 * S);
    }

    #[test]
    fn payments_of_the_last_moment_do_not_shorten_the_wait() {
        assert_eq!(low_fee_wait(&[(29, PaymentStatus::Pending)]).value, 4 * S);
    }

    #[test]
    fn dropped_payments_count_as_overdue() {
        let wait = low_fee_wait(&[(5, PaymentStatus::Pending), (6, PaymentStatus::Dropped)]);
        assert_eq!(wait.cases, Cases::new(1, 2));
        assert!(wait.is_lower_bound());
    }

    fn reach(spends: &mut DoubleSpends, number: u8, stage: DoubleSpendStage) {
        let payment = TxId([number; 32]);
        let victim = AccountId([2; 32]);
        let event = Event::DoubleSpend { stage, payment, victim, amount: 5, secret: 1, public: 0 };
        spends.on_event(Time(0), 0, &event);
    }

    #[test]
    fn success_rate_waits_for_open_races() {
        let mut spends = DoubleSpends::default();
        reach(&mut spends, 0, DoubleSpendStage::Paid);
        reach(&mut spends, 0, DoubleSpendStage::Published);
        assert_eq!(
            spends.success_rate(Time(1)).share(),
            None,
            "the branch is on its way to the victim"
        );

        spends.on_event(Time(1), 1, &payment(0, PaymentStatus::Reversed { by: None }, true));
        assert_eq!(spends.success_rate(Time(1)).share(), Some(1.0));

        reach(&mut spends, 1, DoubleSpendStage::Paid);
        assert_eq!(spends.success_rate(Time(1)).share(), None);

        spends.on_node_down(0);
        assert_eq!(spends.success_rate(Time(1)).share(), Some(0.5));
    }

    #[test]
    fn one_open_race_among_many_leaves_the_rate() {
        let mut spends = DoubleSpends::default();
        for number in 0..9 {
            reach(&mut spends, number, DoubleSpendStage::GaveUp);
        }
        reach(&mut spends, 9, DoubleSpendStage::Paid);
        assert_eq!(spends.success_rate(Time(1)).share(), Some(0.0));
    }
}
