//! Health scores: how well each peer serves, in percent. Healthy peers get requests first and are
//! evicted last.
//!
//! The score combines the round-trip time relative to other peers, the share of answered pings and
//! the share of answered requests. The shares are moving averages, so old failures fade.

use super::Peers;
use crate::proto::context::Context;
use crate::proto::limits::NEAR;
use crate::proto::{ConnectionId, Event};
use std::time::Duration;

/// The health score below which a peer is not protected from eviction by its age, round-trip time
/// or network.
pub(super) const UNHEALTHY: u8 = 40;
/// The weights in the health score, in percent, of round-trip time, answered pings and answered
/// requests.
const WEIGHTS: [u32; 3] = [30, 30, 40];
/// The fixed-point representation of 1 in the health score's moving averages.
const ONE: u32 = 10_000;
/// The smoothing divisor of the moving averages: the newest sample has a weight of 1/N.
const NEWEST: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    /// The moving average of the share of pings that the peer answered.
    pongs: u32,
    /// The moving average of the share of requests that the peer answered in time.
    answers: u32,
    /// The requests that were answered in time, and all that were answered or given up.
    pub(super) requests: (u64, u64),
    /// How short the peer's round-trip time is compared with the median of all peers, in percent.
    proximity: u32,
    reported: Option<u8>,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            pongs: ONE,
            answers: ONE,
            requests: (0, 0),
            proximity: proximity(None, None),
            reported: None,
        }
    }
}

impl Health {
    /// Updates the health score with whether a ping was answered before the next one was due.
    pub(super) fn note_ping(&mut self, answered: bool) {
        self.pongs = averaged(self.pongs, answered);
    }

    /// Updates the health score with whether a request was answered in time.
    pub(super) fn note_request(&mut self, answered: bool) {
        self.requests.0 += u64::from(answered);
        self.requests.1 += 1;
        self.answers = averaged(self.answers, answered);
    }

    pub(crate) fn score(&self) -> u8 {
        let parts = [self.proximity * 100, self.pongs, self.answers];
        let percent: u32 = parts.iter().zip(WEIGHTS).map(|(part, weight)| part * weight).sum();
        u8::try_from(percent / ONE).unwrap_or(100)
    }
}

fn averaged(old: u32, good: bool) -> u32 {
    let newest = if good { ONE } else { 0 };
    // The result is rounded toward the newest value, or the average would never reach it.
    let sum = old * (NEWEST - 1) + newest;
    if good { sum.div_ceil(NEWEST) } else { sum / NEWEST }
}

fn proximity(rtt: Option<Duration>, median: Option<Duration>) -> u32 {
    let (Some(rtt), Some(median)) = (rtt, median) else { return 50 };
    let percent = median.max(NEAR).as_micros() * 100 / rtt.as_micros().max(1);
    u32::try_from(percent.min(100)).unwrap_or(100)
}

/// Returns the median, or the lower of the two middle values.
fn median(mut times: Vec<Duration>) -> Option<Duration> {
    times.sort();
    times.get(times.len().saturating_sub(1) / 2).copied()
}

impl Peers {
    /// Updates the latency part of every peer's health score, if any round-trip time has changed.
    pub(crate) fn update_health(&mut self) {
        if !std::mem::take(&mut self.has_new_round_trips) {
            return;
        }

        let mut times = Vec::with_capacity(self.connections.len());
        times.extend(self.ready().filter_map(|(_, peer)| peer.ping.rtt));
        let median = median(times);
        for peer in self.connections.values_mut() {
            peer.health.proximity = proximity(peer.ping.rtt, median);
        }
    }

    /// Returns a peer's health score in percent, or 0 if there is no such connection.
    pub(crate) fn health(&self, connection: &ConnectionId) -> u8 {
        self.get(connection).map_or(0, |peer| peer.health.score())
    }

    /// Emits the health scores that have changed since the last report.
    pub(crate) fn report_health(&mut self, cx: &mut Context) {
        let mut scores = Vec::new();
        for (connection, peer) in self.iter_mut().filter(|(_, peer)| peer.is_ready()) {
            let score = peer.health.score();
            if peer.health.reported.replace(score) != Some(score) {
                scores.push((*connection, score));
            }
        }
        if !scores.is_empty() {
            cx.event(Event::Health { scores });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn score(rtt: Option<Duration>, median: Option<Duration>, pongs: u32, answers: u32) -> u8 {
        Health { proximity: proximity(rtt, median), pongs, answers, ..Health::default() }.score()
    }

    #[test]
    fn near_peer_scores_100_and_new_peer_85() {
        assert_eq!(score(Some(ms(1)), Some(ms(1)), ONE, ONE), 100);
        assert_eq!(Health::default().score(), 85);
        assert_eq!(score(Some(Duration::MAX), Some(ms(1)), 0, 0), 0);
        assert_eq!(score(Some(Duration::ZERO), Some(Duration::ZERO), ONE, ONE), 100);
    }

    #[test]
    fn round_trip_time_is_relative_to_other_peers() {
        let far = score(Some(ms(400)), Some(ms(100)), ONE, ONE);
        assert_eq!(far, 70 + 30 / 4);
        assert_eq!(score(Some(ms(400)), Some(ms(400)), ONE, ONE), 100, "all peers are far");
        assert_eq!(score(Some(ms(40)), Some(ms(1)), ONE, ONE), 100, "below NEAR all are equal");
    }

    #[test]
    fn old_failures_fade() {
        let mut health = Health::default();
        (0..8).for_each(|_| health.note_request(false));
        assert!(health.answers < ONE * 2 / 5, "{health:?}");
        (0..100).for_each(|_| health.note_request(true));
        assert_eq!(health.answers, ONE);
        (0..200).for_each(|_| health.note_ping(false));
        assert_eq!(health.pongs, 0);
    }

    #[test]
    fn median_is_the_lower_of_two_middle_values() {
        assert_eq!(median(vec![]), None);
        assert_eq!(median(vec![ms(9), ms(1)]), Some(ms(1)));
        assert_eq!(median(vec![ms(9), ms(1), ms(5)]), Some(ms(5)));
    }
}
