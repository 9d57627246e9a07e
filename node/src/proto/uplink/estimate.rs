//! Turns the findings of rounds into an estimate of the upload rate.
//!
//! The estimate comes from the [samples](super::samples) of queues. While gossip is paced by it,
//! there are no such queues, so some rounds are *tests*, which send two copies at once. If messages
//! to several peers leave much later than predicted, a *ceiling* lowers the pace without waiting
//! for samples.
//!
//! Peers that each have a slow link of their own yield samples too, and so do jitter and the queues
//! in their downlinks. Pacing tells those from an uplink: a message that has an uplink to itself
//! gets its whole rate. So the node gives an estimate up after a few rounds in which single peers
//! received much slower or faster. The estimate is *confirmed* while two peers have lately matched
//! it.
//!
//! With little traffic, those rounds can take minutes, so one sample isn't enough to begin pacing.
//! That changes when the uplink is *busy*, which means that there is as much to send as the rate
//! allows. Any rate is then better than none, so the node uses the first, and gives none up. A rate
//! that is too low keeps the uplink busy, so it has to rise even where jitter spoils the tests.

use super::findings::Findings;
use super::samples::{Sample, Samples};
use crate::proto::limits::SLOWEST_CONNECTION;
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// The number of rounds between two tests, while nothing casts doubt on the estimate.
const TEST_ROUNDS: u32 = 16;
/// The lag from which the pace counts as too fast.
const LONG_LAG: Duration = Duration::from_millis(25);
/// The number of rounds for which a peer's own rate confirms the estimate.
const WITNESS_ROUNDS: u32 = 12;
/// The number of rounds in a row that must contradict an unconfirmed estimate to end its use. A
/// confirmed one gets one more.
const STRIKES: u32 = 3;
/// How many of the last eight rounds a reliable estimate may have failed to predict.
const UNPREDICTED_ROUNDS: u32 = 2;
/// The number of rounds after giving an estimate up before one is tried again.
const PAUSE_ROUNDS: u32 = 32;
/// The lowest rate to pace by, in bytes per second.
const LOWEST_RATE: u64 = SLOWEST_CONNECTION / 2;

/// A peer that has received about as fast as the estimate by itself.
#[derive(Clone, Copy)]
struct Witness {
    peer: ConnectionId,
    round: u32,
    rate: u64,
}

#[derive(Clone, Copy, Default)]
enum Status {
    #[default]
    Unused,
    InUse {
        /// The number of rounds in a row that have contradicted the estimate.
        strikes: u32,
    },
    /// The estimate was given up in the last [`PAUSE_ROUNDS`].
    Refuted {
        round: u32,
        /// The rate at which the fastest peer then received by itself.
        link_rate: u64,
    },
}

/// Rates are in bytes per second.
#[derive(Default)]
pub(super) struct Estimate {
    status: Status,
    samples: Samples,
    /// The rate that the samples suggest. Without any, it's a guess.
    rate: Option<u64>,
    ceiling: Option<u64>,
    /// The last sample that came from a queue.
    queue_rate: u64,
    /// The number of the round that gave `queue_rate`.
    queue_round: u32,
    /// The number of rounds that have begun on an idle uplink.
    rounds: u32,
    /// The highest rate that a peer has received by itself.
    fastest_alone: u64,
    /// The last two witnesses, the later one first.
    witnesses: [Option<Witness>; 2],
    /// One bit for each of the last paced rounds, the latest lowest: whether the estimate has
    /// predicted delays that stood out from the jitter.
    predicted: u8,
    shown_rate: Option<u64>,
}

impl Estimate {
    /// Returns the rate to pace by.
    pub(super) fn rate(&self) -> Option<u64> {
        let Status::InUse { .. } = self.status else { return None };
        let rate = self.rate?;
        Some(rate.min(self.ceiling.unwrap_or(rate)))
    }

    /// Returns the estimate if it is confirmed, and no sample contradicts it.
    pub(super) fn settled_rate(&self) -> Option<u64> {
        let rate = self.rate?;
        let is_settled = self.is_confirmed() && self.samples.agree_with(rate);
        is_settled.then_some(rate)
    }

    /// Returns the rate to tell the user.
    pub(super) fn shown_rate(&self) -> Option<u64> {
        self.shown_rate
    }

    pub(super) fn is_refuted(&self) -> bool {
        matches!(self.status, Status::Refuted { .. })
    }

    fn is_confirmed(&self) -> bool {
        self.witnesses.iter().all(|witness| witness.is_some_and(|witness| self.counts(witness)))
    }

    /// Returns whether there are two recent witnesses, even if the estimate has risen since.
    fn was_confirmed(&self) -> bool {
        self.witnesses.iter().all(|witness| witness.is_some_and(|witness| self.is_recent(witness)))
    }

    fn is_recent(&self, witness: Witness) -> bool {
        self.rounds - witness.round < WITNESS_ROUNDS
    }

    fn counts(&self, witness: Witness) -> bool {
        self.is_recent(witness) && self.rate.is_some_and(|rate| witness.rate >= rate / 4 * 3)
    }

    pub(super) fn needs_test(&self) -> bool {
        let is_in_doubt = self.settled_rate().is_none() || self.ceiling.is_some();
        let pause = if is_in_doubt { 1 } else { TEST_ROUNDS };
        self.rounds - self.queue_round >= pause
    }

    pub(super) fn update(&mut self, findings: &Findings, is_busy: bool, now: Time) {
        let used = self.rate();
        if !findings.began_in_queue {
            self.rounds = self.rounds.saturating_add(1);
            self.fastest_alone = self.fastest_alone.max(findings.fastest_rate_alone());
            self.take_sample(findings, now);
        }
        let has_kept_pace = is_busy && used.is_some() && findings.lag < LONG_LAG;
        if has_kept_pace && findings.is_unsteady && !self.is_confirmed() {
            self.try_faster(now);
        }
        self.update_ceiling(findings, used);

        match self.status {
            Status::InUse { .. } if findings.began_in_queue => {}
            Status::InUse { strikes } => self.judge(findings, is_busy, strikes),
            Status::Refuted { round, link_rate } if self.rounds - round < PAUSE_ROUNDS => {
                // Separate links would together carry more than one of them.
                let together = findings.shared.map(|shared| shared.max(findings.reached));
                if findings.is_jammed && together.is_some_and(|rate| rate < link_rate / 4 * 3) {
                    self.start_using(findings);
                }
            }
            _ if self.is_worth_trying(findings, is_busy) => self.start_using(findings),
            _ => self.status = Status::Unused,
        }
        self.update_shown_rate();
    }

    fn update_shown_rate(&mut self) {
        // Jitter delays small messages much as a slow line would, and can confirm an estimate by
        // chance.
        let is_reliable = self.predicted.count_zeros() <= UNPREDICTED_ROUNDS;
        if is_reliable && let Some(rate) = self.settled_rate() {
            self.shown_rate = Some(rate);
        }

        // A few odd rounds are usual on a full line, so only a different pace outdates the rate.
        let pace = self.rate().unwrap_or(0);
        let is_near_pace = |shown: &u64| (shown / 3 * 2..=shown / 2 * 3).contains(&pace);
        self.shown_rate = self.shown_rate.filter(is_near_pace);
    }

    fn is_worth_trying(&self, findings: &Findings, is_busy: bool) -> bool {
        let Some(shared) = findings.shared else { return false };
        if is_busy && findings.is_jammed {
            return true;
        }

        // Two lost packets can look like a queue once.
        let is_doubtful = self.samples.len() <= 1 && findings.reached > shared * 4;
        // Smaller messages are pushed, and their duplicates make a downlink look like an uplink of
        // the same rate.
        let is_matched = findings.has_large_message
            && self.rate.is_some_and(|rate| self.fastest_alone >= rate / 5 * 4);
        let has_reason = is_busy || is_matched || self.samples.are_repeated();
        has_reason && !findings.began_in_queue && !is_doubtful
    }

    fn start_using(&mut self, findings: &Findings) {
        self.status = Status::InUse { strikes: 0 };
        self.predicted = 1;
        if self.rate.is_none_or(|rate| rate < findings.carried) {
            // Any rate will do to hold gossip back until a jam has cleared.
            self.rate = findings.shared.map(|shared| shared.max(SLOWEST_CONNECTION));
        }
    }

    /// Compares the estimate with the rates at which single peers have received in a paced round.
    fn judge(&mut self, findings: &Findings, is_busy: bool, earlier_strikes: u32) {
        let Some(estimate) = self.rate else { return };
        let is_predicted = findings.is_punctual && findings.exceeds_jitter;
        self.predicted = self.predicted << 1 | u8::from(is_predicted);
        if findings.is_punctual {
            self.find_witnesses(findings, estimate);
        }

        let fastest = findings.fastest_rate_alone();
        let is_too_high = fastest < estimate / 5 * 4;
        let is_too_low = findings.typical_rate_alone() > estimate * 2;
        let strikes = if is_too_high || is_too_low { earlier_strikes + 1 } else { 0 };
        self.status = Status::InUse { strikes };
        if is_busy {
            // Without a rate, everything that gossip has held back would leave at once.
            return;
        }

        // With little traffic, further rounds can take minutes. The two copies of a test may each
        // get half of an uplink, but no less.
        let is_far_too_high = findings.alone.len() > 1 && fastest < estimate / 5 * 2;
        // An estimate that rises with its line leaves its witnesses behind.
        let has_outgrown = is_too_low && self.was_confirmed();
        if self.is_confirmed() || self.shown_rate.is_some() || has_outgrown {
            if strikes > STRIKES {
                // The peers do share a line, so its rate has changed, and the samples are too old.
                *self = Self::default();
            }
        } else if strikes >= STRIKES || is_far_too_high {
            self.status = Status::Refuted { round: self.rounds, link_rate: fastest };
            self.witnesses = [None; 2];
        }
    }

    fn find_witnesses(&mut self, findings: &Findings, estimate: u64) {
        let agreeing = estimate / 5 * 4..=estimate / 2 * 3;
        for (&peer, &rate) in findings.alone.iter() {
            if !agreeing.contains(&rate) {
                continue;
            }
            if self.witnesses[0].is_none_or(|latest| latest.peer != peer) {
                self.witnesses[1] = self.witnesses[0];
            }
            self.witnesses[0] = Some(Witness { peer, round: self.rounds, rate });
        }
    }

    fn take_sample(&mut self, findings: &Findings, now: Time) {
        // At the right pace, only the queues of receivers make messages wait together.
        let is_paced = matches!(self.status, Status::InUse { .. });
        let has_own_queue = !is_paced || findings.is_test || findings.lag >= LONG_LAG;

        let sample = if has_own_queue && let Some(rate) = findings.shared {
            self.queue_rate = rate;
            self.queue_round = self.rounds;
            Sample { at: now, rate, is_of_queue: true }
        } else if let Some(estimate) = self.rate
            && findings.reached > estimate + estimate / 4
        {
            // Without a queue, the rate may be that of a token bucket's burst, so the estimate only
            // rises in steps.
            let rate = findings.reached.min(estimate * 2);
            Sample { at: now, rate, is_of_queue: false }
        } else {
            return;
        };
        self.rate = Some(self.samples.add(sample).max(LOWEST_RATE));
    }

    /// Raises the estimate by a quarter. Jitter hides the short queue of a test, so only a faster
    /// pace can show whether the line has more room.
    fn try_faster(&mut self, now: Time) {
        let Some(estimate) = self.rate else { return };
        let sample = Sample { at: now, rate: estimate + estimate / 4, is_of_queue: false };
        self.samples = Samples::default();
        self.rate = Some(self.samples.add(sample));
    }

    /// Lowers the ceiling after a round with a long lag at the rate that was `used`, and raises it
    /// after any other.
    fn update_ceiling(&mut self, findings: &Findings, used: Option<u64>) {
        if findings.lag >= LONG_LAG
            && let Some(used) = used
        {
            // Another program's queue would make this repeat, so only a sample lowers it much.
            let lower = if self.queue_rate < used / 2 {
                used / 2
            } else {
                (used / 8 * 7).max(self.queue_rate / 4 * 3)
            };
            self.ceiling = Some(lower.max(LOWEST_RATE));
        } else if let Some(ceiling) = self.ceiling {
            let raised = ceiling + ceiling / 16;
            let is_below_estimate = self.rate.is_some_and(|rate| raised < rate);
            self.ceiling = is_below_estimate.then_some(raised);
        }
    }
}
