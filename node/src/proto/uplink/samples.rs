//! The recent samples of the upload rate.
//!
//! A *sample* is the rate at which a queue drained that several peers were waiting in. As in BBR,
//! samples can only be too low, so the rate is one of the highest recent ones.

use crate::proto::Time;
use std::collections::VecDeque;
use std::time::Duration;

/// How long a sample counts, as long as there are [`FEWEST_SAMPLES`] newer ones.
const MEMORY: Duration = Duration::from_secs(15);
const FEWEST_SAMPLES: usize = 4;
/// The number of similar samples that are unlikely to be a coincidence.
const REPEATS: usize = 3;

#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub(super) at: Time,
    /// The upload rate in bytes per second.
    pub(super) rate: u64,
    /// Whether the rate is that of a queue. Otherwise it only stands in until there is one.
    pub(super) is_of_queue: bool,
}

/// The samples that still count, oldest first.
#[derive(Default)]
pub(super) struct Samples(VecDeque<Sample>);

impl Samples {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds a sample, and returns the rate that all of them now suggest.
    pub(super) fn add(&mut self, sample: Sample) -> u64 {
        if sample.is_of_queue {
            self.0.retain(|earlier| earlier.is_of_queue);
        }
        self.0.push_back(sample);
        while self.len() > FEWEST_SAMPLES && sample.at.since(self.0[0].at) > MEMORY {
            self.0.pop_front();
        }

        let mut rates: Vec<_> = self.0.iter().map(|sample| sample.rate).collect();
        rates.sort_unstable_by(|a, b| b.cmp(a));

        // Skipping the highest keeps one peer that misreports a time from having an effect. Of only
        // two samples, the lower is more likely to be wrong.
        if rates.len() > 2 { rates[1] } else { rates[0] }
    }

    /// Returns whether several samples come close to the highest one.
    pub(super) fn are_repeated(&self) -> bool {
        let rates = self.0.iter().map(|sample| sample.rate);
        let highest = rates.clone().max().unwrap_or(0);
        rates.filter(|rate| *rate >= highest / 4 * 3).count() >= REPEATS
    }

    /// Returns whether there are enough samples, and none is far above `rate`.
    pub(super) fn agree_with(&self, rate: u64) -> bool {
        self.len() >= FEWEST_SAMPLES && self.0.iter().all(|sample| sample.rate <= rate / 5 * 7)
    }
}
