//! The download window: how many block bodies may be requested from a peer at a time.
//!
//! A window that fills the link holds its bandwidth-delay product, and any more only waits in a
//! queue. So the window aims for answers that take two round trips: it grows while they come
//! sooner, and shrinks in proportion when they come later.

use super::Throughput;
use crate::proto::config;
use crate::proto::limits::{
    BODIES_PER_PEER, LARGEST_WINDOW, LOADS_PER_PEER, LONG_LINK_BYTES, REQUESTED_BYTES,
    WINDOW_GROWTH, WINDOW_SLACK,
};
use crate::wire::Capabilities;
use std::time::Duration;

/// The measurements from one answered block request, which are used to resize the download window.
pub(crate) struct Sample {
    /// The size of the download window, in blocks, at the time of the request.
    pub(crate) window: usize,
    /// The time from the request to its answer.
    pub(crate) time: Duration,
    /// The round trip of recent pings.
    pub(crate) ping: Option<Duration>,
    /// The user's download rate limit, converted to block bodies per second at the size of the
    /// sampled body.
    pub(crate) rate_limit: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Window {
    size: usize,
    largest: usize,
    /// The upper bound on the download window in bytes, whatever the link's latency.
    most_bytes: usize,
    /// The shortest round-trip time measured since the download window grew beyond its initial
    /// size. Until then, it is the latest one.
    trip: Duration,
}

impl Window {
    pub(crate) fn new(config: &config::SyncConfig, peer: Capabilities) -> Self {
        // An older peer answers `NotFound` beyond the blocks that it reads at a time.
        let is_older = !peer.has(Capabilities::QUEUED_BLOCKS);
        let accepted = if is_older { LOADS_PER_PEER } else { LARGEST_WINDOW };
        let most_bytes = if is_older { REQUESTED_BYTES } else { LONG_LINK_BYTES };

        let largest = config.parallel_downloads.clamp(1, accepted);
        Self { size: largest.min(BODIES_PER_PEER), largest, most_bytes, trip: Duration::ZERO }
    }

    pub(crate) fn size(&self) -> usize {
        self.size
    }

    /// Returns the initial size of the download window. Only a peer that fails to answer gets a
    /// smaller one.
    pub(crate) fn initial(&self) -> usize {
        self.largest.min(BODIES_PER_PEER)
    }

    /// Returns the download window's limit in bytes. It grows only as far as the link needs, so
    /// many peers that share one link don't multiply it.
    pub(super) fn bytes(&self, throughput: &Throughput, body_size: usize) -> usize {
        let needed = throughput.bytes_in(self.target()).unwrap_or(0).saturating_add(body_size);
        needed.min(self.most_bytes).max(REQUESTED_BYTES)
    }

    /// Returns the response time that the download window aims for: two round trips and some slack.
    fn target(&self) -> Duration {
        self.trip * 2 + WINDOW_SLACK
    }

    pub(crate) fn shrink_to(&mut self, size: usize) {
        self.size = self.size.min(size).max(1);
    }

    /// Resizes the download window after a block request has been answered.
    pub(crate) fn on_answer(&mut self, sample: &Sample) {
        let trip = sample.time.min(sample.ping.unwrap_or(Duration::MAX));
        // A small window causes hardly any queuing, so it reveals whether the link's latency has
        // grown.
        self.trip = if sample.window <= self.initial() { trip } else { trip.min(self.trip) };

        // A window that has shrunk after failures recovers by one body for each answer.
        if self.size < self.initial() {
            self.size += 1;
            return;
        }

        // Scale the window to the size at which this answer would have taken the target time.
        let target = self.target().as_micros();
        let mut fitting = sample.window as u128 * target / sample.time.as_micros().max(1);
        if let Some(rate) = sample.rate_limit {
            fitting = fitting.min(u128::from(rate) * target / Duration::from_secs(1).as_micros());
        }

        let fitting = usize::try_from(fitting).unwrap_or(usize::MAX);
        self.size = fitting.min(self.size + WINDOW_GROWTH).clamp(self.initial(), self.largest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::Time;

    const TRIP: Duration = Duration::from_millis(200);

    fn window() -> Window {
        Window::new(&config::SyncConfig::default(), Capabilities::QUEUED_BLOCKS)
    }

    /// The size after twenty full windows over a line that carries `rate` bodies a second. Pings
    /// wait in its queue too.
    fn settle(window: &mut Window, rate: u32, trip: Duration) -> usize {
        for _ in 0..20 {
            let size = window.size();
            let time = trip.max(Duration::from_secs(size as u64) / rate);
            for _ in 0..size {
                window.on_answer(&Sample {
                    window: size,
                    time,
                    ping: Some(time),
                    rate_limit: None,
                });
            }
        }
        window.size()
    }

    #[test]
    fn size_follows_the_bandwidth() {
        let mut window = window();
        assert_eq!(settle(&mut window, 1_000, TRIP), 500);
        assert_eq!(settle(&mut window, 100, TRIP), 50);
        assert_eq!(settle(&mut window, 100_000, TRIP), LARGEST_WINDOW);
    }

    #[test]
    fn size_follows_a_longer_round_trip() {
        let mut window = window();
        assert_eq!(settle(&mut window, 200, TRIP), 100);
        assert_eq!(settle(&mut window, 200, TRIP * 5), 420);
    }

    #[test]
    fn bytes_exceed_the_usual_limit_only_as_far_as_a_long_line_needs() {
        const BODY: usize = 1_000_000;
        let cases = [
            (Capabilities::QUEUED_BLOCKS, 1_000_000, REQUESTED_BYTES),
            (Capabilities::QUEUED_BLOCKS, 10_000_000, 5_000_000 + BODY),
            (Capabilities::QUEUED_BLOCKS, 100_000_000, LONG_LINK_BYTES),
            (Capabilities::PEER, 100_000_000, REQUESTED_BYTES),
        ];
        for (peer, rate, expected) in cases {
            let mut window = Window::new(&config::SyncConfig::default(), peer);
            settle(&mut window, 1_000, TRIP);
            let mut throughput = Throughput::default();
            throughput.add(rate, Time(0), Time::from_millis(1_000));
            assert_eq!(window.bytes(&throughput, BODY), expected);
        }
    }

    #[test]
    fn size_stays_within_the_setting_and_what_the_peer_accepts() {
        let cases = [
            (1, Capabilities::QUEUED_BLOCKS, 1),
            (100, Capabilities::QUEUED_BLOCKS, 100),
            (LARGEST_WINDOW + 1, Capabilities::QUEUED_BLOCKS, LARGEST_WINDOW),
            (LOADS_PER_PEER + 1, Capabilities::PEER, LOADS_PER_PEER),
        ];
        for (parallel_downloads, peer, expected) in cases {
            let mut window = Window::new(
                &config::SyncConfig { parallel_downloads, ..config::SyncConfig::default() },
                peer,
            );
            assert_eq!(settle(&mut window, 100_000, TRIP), expected);
        }
    }
}
