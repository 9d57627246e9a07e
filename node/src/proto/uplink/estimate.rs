//! Turns the findings of rounds into an estimate of the upload rate.
//!
//! A *sample* is the rate at which a queue drained that several peers were waiting in. As in BBR,
//! samples can only be too low, so the estimate is one of the highest recent ones. While gossip is
//! paced by it, there are no such queues, so some rounds are *tests*, which send two copies at
//! once. If messages to several peers leave much later than predicted, a *ceiling* lowers the pace
//! without waiting for samples.
//!
//! Peers that each have a slow link of their own yield samples too, but together they receive more
//! than any of them alone, and their delays don't follow the pace. Only pacing reveals that. So the
//! node uses a new estimate at once, and gives it up unless it predicts when messages leave. It is
//! *confirmed* while two peers have lately reached it by themselves.

use super::findings::Findings;
use crate::proto::limits::SLOWEST_CONNECTION;
use crate::proto::{ConnectionId, Time};
use std::collections::VecDeque;
use std::time::Duration;

/// How long a sample counts, as long as there are [`FEWEST_SAMPLES`] newer ones.
const SAMPLE_MEMORY: Duration = Duration::from_secs(15);
const FEWEST_SAMPLES: usize = 4;
/// The number of rounds between two tests, while nothing casts doubt on the estimate.
const TEST_ROUNDS: u32 = 16;
/// The lag from which the pace counts as too fast.
const LONG_LAG: Duration = Duration::from_millis(25);
/// The number of rounds for which a peer's own rate confirms the estimate.
const WITNESS_ROUNDS: u32 = 12;
/// The number of rounds in a row that must speak against an estimate before it is given up.
const STRIKES: u32 = 3;
/// How many of the last eight rounds a settled estimate may have failed to predict.
const UNPUNCTUAL_ROUNDS: u32 = 2;
/// The number of rounds after giving an estimate up before one is tried again.
const PAUSE_ROUNDS: u32 = 32;
/// How long a new estimate stands against faster peers. Right after a jam, their delays come out
/// too short.
const TRIAL: Duration = Duration::from_secs(20);
/// The lowest rate to pace by, in bytes per second.
const LOWEST_RATE: u64 = SLOWEST_CONNECTION / 2;

/// A peer that has received about as fast as the estimate by itself.
#[derive(Clone, Copy)]
struct Witness {
    peer: ConnectionId,
    round: u32,
    rate: u64,
}

#[derive(Clone, Copy)]
struct Sample {
    at: Time,
    rate: u64,
    /// Whether the rate is that of a queue. Otherwise it only stands in until there is one.
    is_of_queue: bool,
    exceeds_jitter: bool,
}

/// Rates are in bytes per second.
#[derive(Default)]
pub(super) struct Estimate {
    /// The recent samples, oldest first.
    samples: VecDeque<Sample>,
    /// The second highest sample, so that one peer that misreports a time has no effect. Without
    /// any, it's a guess.
    rate: Option<u64>,
    ceiling: Option<u64>,
    /// The last sample that came from a queue, and the number of its round.
    last_queue: (u64, u32),
    /// The number of rounds that have begun on an idle uplink.
    rounds: u32,
    /// The last two witnesses, the later one first.
    witnesses: [Option<Witness>; 2],
    is_in_use: bool,
    /// One bit for each of the last rounds, the latest lowest: whether it was punctual.
    punctual: u8,
    /// The round before which only a new jam brings the estimate into use.
    pause_end: u32,
    /// The rate at which a typical peer received in the last round without a pace.
    unpaced_rate: u64,
    unpaced_at: Time,
}

impl Estimate {
    /// Returns the rate to pace by.
    pub(super) fn rate(&self) -> Option<u64> {
        let rate = self.rate.filter(|_| self.is_in_use)?;
        Some(self.ceiling.map_or(rate, |ceiling| ceiling.min(rate)))
    }

    /// Returns the estimate if it is confirmed, predicts most rounds, and no sample contradicts it.
    pub(super) fn settled_rate(&self) -> Option<u64> {
        let rate = self.rate?;
        let is_settled = self.is_confirmed()
            && self.punctual.count_zeros() <= UNPUNCTUAL_ROUNDS
            && self.samples.len() >= FEWEST_SAMPLES
            && self.samples.iter().all(|sample| sample.rate <= rate / 5 * 7);
        is_settled.then_some(rate)
    }

    /// Returns whether enough samples can't have come from jitter, which delays small messages
    /// much as a slow line would.
    pub(super) fn exceeds_jitter(&self) -> bool {
        let count = self.samples.iter().filter(|sample| sample.exceeds_jitter).count();
        count * 2 >= self.samples.len()
    }

    fn is_confirmed(&self) -> bool {
        let is_valid = |witness: Witness| {
            self.rounds - witness.round < WITNESS_ROUNDS
                && self.rate.is_some_and(|rate| witness.rate >= rate / 4 * 3)
        };
        self.witnesses.iter().all(|witness| witness.is_some_and(is_valid))
    }

    pub(super) fn needs_test(&self) -> bool {
        let (_, last_round) = self.last_queue;
        let is_in_doubt = self.settled_rate().is_none() || self.ceiling.is_some();
        let pause = if is_in_doubt { 1 } else { TEST_ROUNDS };
        self.rounds - last_round >= pause
    }

    /// Takes in the findings of a round. `is_full` says whether the pace is holding gossip back.
    pub(super) fn update(&mut self, findings: &Findings, is_full: bool, now: Time) {
        let used = self.rate();
        if !findings.began_in_queue {
            self.rounds = self.rounds.saturating_add(1);
            self.take_sample(findings, now);
            if findings.is_punctual && used.is_some() {
                self.find_witnesses(findings);
            }
        }
        self.update_ceiling(findings, used);

        let rate_alone = findings.typical_rate_alone();
        let is_unchanged = rate_alone.abs_diff(self.unpaced_rate) < self.unpaced_rate / 16;
        let is_trial_over = !self.is_confirmed() && now.since(self.unpaced_at) > TRIAL;
        if used.is_none() {
            self.unpaced_at = now;
            self.is_in_use = self.is_worth_trying(findings, is_unchanged);
            self.unpaced_rate = rate_alone;
            self.punctual = 1;
        } else if is_full && is_trial_over && Some(rate_alone / 2) > used {
            // The pace holds gossip back although single peers receive much faster. Jitter can
            // cause such an estimate, and then spoils the rounds that would raise it.
            self.give_up();
        } else if findings.is_punctual {
            self.punctual = self.punctual << 1 | 1;
        } else if findings.is_slow && is_unchanged && !findings.began_in_queue {
            // The peers are as slow as without a pace, so their own links are the cause.
            self.give_up();
        } else if !findings.began_in_queue && !findings.is_jammed && !is_full {
            self.count_strike();
        }
        if self.is_in_use && self.rate.is_none() {
            // Any rate will do to hold gossip back until a jam has cleared.
            self.rate = findings.shared.map(|shared| shared.max(SLOWEST_CONNECTION));
        }
    }

    fn is_worth_trying(&self, findings: &Findings, is_unchanged: bool) -> bool {
        let Some(shared) = findings.shared else { return false };
        // Two lost packets can look like a queue once.
        let is_doubtful = self.samples.len() <= 1 && findings.reached > shared * 4;
        let is_new_jam = findings.is_jammed && (findings.began_in_queue || !is_unchanged);
        is_new_jam || (self.rounds >= self.pause_end && !is_doubtful && !findings.began_in_queue)
    }

    /// Counts a round that the estimate has failed to predict, and gives it up after several.
    fn count_strike(&mut self) {
        self.punctual <<= 1;
        if self.punctual.trailing_zeros() >= STRIKES {
            self.give_up();
        }
    }

    fn give_up(&mut self) {
        if self.is_confirmed() {
            // The peers do share a line, so its rate has changed, and the samples are out of date.
            *self = Self::default();
        } else {
            self.is_in_use = false;
            self.witnesses = [None; 2];
            self.pause_end = self.rounds + PAUSE_ROUNDS;
        }
    }

    fn take_sample(&mut self, findings: &Findings, now: Time) {
        // At the right pace, only the queues of receivers make messages wait together.
        let has_own_queue = !self.is_in_use || findings.is_test || findings.lag >= LONG_LAG;
        let (rate, is_of_queue) = match (findings.shared.filter(|_| has_own_queue), self.rate) {
            (Some(shared), _) => {
                self.last_queue = (shared, self.rounds);
                self.samples.retain(|sample| sample.is_of_queue);
                (shared, true)
            }
            // Without a queue, the rate may be that of a token bucket's burst, so the estimate only
            // rises in steps.
            (None, Some(rate)) if findings.reached > rate + rate / 4 => {
                (findings.reached.min(rate * 2), false)
            }
            (None, _) => return,
        };

        let exceeds_jitter = findings.exceeds_jitter;
        self.samples.push_back(Sample { at: now, rate, is_of_queue, exceeds_jitter });
        let is_old = |sample: &mut Sample| now.since(sample.at) > SAMPLE_MEMORY;
        while self.samples.len() > FEWEST_SAMPLES && self.samples.pop_front_if(is_old).is_some() {}

        let mut rates: Vec<_> = self.samples.iter().map(|sample| sample.rate).collect();
        rates.sort_unstable();
        self.rate = Some(rates[rates.len().saturating_sub(2)].max(LOWEST_RATE));
    }

    /// Lowers the ceiling after a round with a long lag at the rate that was `used`, and raises it
    /// after any other.
    fn update_ceiling(&mut self, findings: &Findings, used: Option<u64>) {
        let Some(used) = used.filter(|_| findings.lag >= LONG_LAG) else {
            let raised = self.ceiling.map(|ceiling| ceiling + ceiling / 16);
            self.ceiling = raised.filter(|ceiling| Some(*ceiling) < self.rate);
            return;
        };

        // Another program's queue would make this repeat, so only a sample lowers it much further.
        let (sample, _) = self.last_queue;
        let lower = if sample < used / 2 { used / 2 } else { (used / 8 * 7).max(sample / 4 * 3) };
        self.ceiling = Some(lower.max(LOWEST_RATE));
    }

    fn find_witnesses(&mut self, findings: &Findings) {
        let Some(estimate) = self.rate else { return };
        let agreeing = estimate / 5 * 4..=estimate / 2 * 3;
        for (&peer, &rate) in findings.alone.iter().filter(|(_, rate)| agreeing.contains(rate)) {
            if self.witnesses[0].is_none_or(|latest| latest.peer != peer) {
                self.witnesses[1] = self.witnesses[0];
            }
            self.witnesses[0] = Some(Witness { peer, round: self.rounds, rate });
        }
    }
}
