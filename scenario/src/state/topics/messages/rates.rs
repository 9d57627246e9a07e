//! Sliding windows that turn counters into rates.

use crate::state::limits::{LOSS_SAMPLES, LOSS_WINDOW, RATE_SECONDS};
use crate::state::model::TrafficSample;
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// A sliding window with a count for each of the last seconds, the current one last. All traffic
/// rates are computed from such windows, so that the rate of a node is the sum of those of its
/// peers.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct RecentCounts([u32; RATE_SECONDS]);

impl RecentCounts {
    pub(super) fn begin_second(&mut self) {
        self.0.rotate_left(1);
        self.0[RATE_SECONDS - 1] = 0;
    }

    pub(super) fn add(&mut self, count: u64) {
        let current = &mut self.0[RATE_SECONDS - 1];
        *current = current.saturating_add(u32::try_from(count).unwrap_or(u32::MAX));
    }

    /// Adds the counts of another window, second by second.
    pub(super) fn merge(&mut self, other: Self) {
        for (count, more) in self.0.iter_mut().zip(other.0) {
            *count = count.saturating_add(more);
        }
    }

    /// Returns the average count per second, for a window that has been filled for `seconds`, at
    /// most [`RATE_SECONDS`].
    pub(super) fn rate(self, seconds: u32) -> f64 {
        let sum: f64 = self.0.into_iter().map(f64::from).sum();
        sum / f64::from(seconds.clamp(1, RATE_SECONDS as u32))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Packets {
    pub sent: u64,
    pub lost: u64,
}

impl Packets {
    pub(crate) const fn plus(self, other: Self) -> Self {
        Self {
            sent: self.sent.saturating_add(other.sent),
            lost: self.lost.saturating_add(other.lost),
        }
    }
}

/// The packets sent and lost in one direction of a connection within the last [`LOSS_WINDOW`].
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Losses {
    /// The samples in the window, oldest first. Each has its time, and the packets since the
    /// previous one.
    samples: VecDeque<(RunTime, Packets)>,
    counters: Packets,
}

impl Losses {
    /// Adds a sample from the connection's cumulative packet counters. Returns how many packets
    /// were lost since the last one.
    pub(super) fn update(&mut self, at: RunTime, counters: Packets) -> u64 {
        let last = std::mem::replace(&mut self.counters, counters);
        let new = Packets {
            sent: counters.sent.saturating_sub(last.sent),
            lost: counters.lost.saturating_sub(last.lost),
        };

        let is_full = self.samples.len() >= LOSS_SAMPLES;
        match self.samples.back_mut() {
            Some(newest) if is_full => *newest = (at, newest.1.plus(new)),
            _ => self.samples.push_back((at, new)),
        }
        new.lost
    }

    pub(super) fn expire(&mut self, now: RunTime) {
        while self.samples.front().is_some_and(|(at, _)| now.since(*at) > LOSS_WINDOW) {
            self.samples.pop_front();
        }
    }

    /// Returns the packets sent and lost within the window, or `None` if none were sent.
    pub(super) fn recent(&self) -> Option<Packets> {
        let sum =
            self.samples.iter().fold(Packets::default(), |sum, (_, packets)| sum.plus(*packets));
        (sum.sent > 0).then_some(sum)
    }
}

pub(crate) fn sum_traffic(samples: impl Iterator<Item = TrafficSample>) -> TrafficSample {
    samples.fold(TrafficSample::default(), |sum, sample| TrafficSample {
        bytes_in: sum.bytes_in.saturating_add(sample.bytes_in),
        bytes_out: sum.bytes_out.saturating_add(sample.bytes_out),
        messages_in: sum.messages_in.saturating_add(sample.messages_in),
        messages_out: sum.messages_out.saturating_add(sample.messages_out),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const SECOND: Duration = Duration::from_secs(1);

    fn packets(sent: u64, lost: u64) -> Packets {
        Packets { sent, lost }
    }

    #[test]
    fn losses_are_summed_over_a_sliding_window() {
        let mut losses = Losses::default();
        assert_eq!(losses.recent(), None);
        for second in 1..=60u32 {
            let (sent, lost) = (u64::from(second) * 10, u64::from(second.min(30)) * 2);
            assert_eq!(
                losses.update(RunTime::new(SECOND * second), packets(sent, lost)),
                if second <= 30 { 2 } else { 0 }
            );
            losses.expire(RunTime::new(SECOND * second));
        }
        let Packets { sent, lost } = losses.recent().unwrap();
        assert!((300..=310).contains(&sent) && lost <= 2, "{sent} {lost}");
        losses.expire(RunTime::new(SECOND * 91));
        assert_eq!(losses.recent(), None);
        assert_eq!(losses.update(RunTime::new(SECOND * 92), packets(610, 61)), 1);
        assert_eq!(losses.recent(), Some(packets(10, 1)));
    }

    #[test]
    fn losses_are_bounded_and_accept_falling_counters() {
        let mut losses = Losses::default();
        for count in 0..10_000 {
            losses.update(RunTime::new(SECOND), packets(count, count));
        }
        assert!(losses.samples.len() <= LOSS_SAMPLES);
        assert_eq!(losses.recent(), Some(packets(9_999, 9_999)));
        assert_eq!(losses.update(RunTime::new(SECOND), packets(0, 0)), 0);
        losses.update(RunTime::new(SECOND), packets(u64::MAX, u64::MAX));
        losses.update(RunTime::new(SECOND), packets(0, 0));
        losses.update(RunTime::new(SECOND), packets(u64::MAX, u64::MAX));
        assert_eq!(losses.recent(), Some(packets(u64::MAX, u64::MAX)));
    }
}
