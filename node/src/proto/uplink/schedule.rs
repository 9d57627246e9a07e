//! Decides when a round begins, so that probes stay a small share of the traffic.

use super::round::Round;
use crate::proto::Time;
use std::time::Duration;

/// The size of the smallest message that begins a round. A payment does, and a few ids don't.
pub(super) const SMALLEST_OPENING: usize = 128;
/// The shortest time between the starts of two rounds, which keeps probes within peers' limits.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// The bytes to send for each probe of a round before the next one begins. Probes and their answers
/// then add about one percent.
const BYTES_PER_PROBE: usize = 2 << 10;
/// How many times rarer rounds are while they meet no queue, and more frequent while the rate is in
/// doubt.
const FACTOR: usize = 4;
/// The time without a message after which the uplink may be idle.
const LULL: Duration = Duration::from_millis(5);
/// How long a round that is due waits for the uplink to be idle.
const LONGEST_WAIT: Duration = Duration::from_millis(500);

pub(super) struct Schedule {
    /// The bytes to send before the next round may begin.
    bytes_left: usize,
    earliest: Time,
    /// When the last message was sent that could have begun a round.
    last_message: Time,
    /// Whether the last round has met no queue.
    pub(super) was_clear: bool,
}

impl Default for Schedule {
    fn default() -> Self {
        Self {
            bytes_left: BYTES_PER_PROBE,
            earliest: Time(0),
            last_message: Time(0),
            was_clear: false,
        }
    }
}

impl Schedule {
    /// Counts a message of `bytes` to each of several `receivers`, and returns whether a round
    /// begins with it. `is_idle` says whether all earlier messages should have left.
    pub(super) fn is_due(
        &mut self,
        bytes: usize,
        receivers: usize,
        has_round: bool,
        is_idle: bool,
        now: Time,
    ) -> bool {
        self.bytes_left = self.bytes_left.saturating_sub(bytes * receivers);
        if bytes < SMALLEST_OPENING {
            return false;
        }

        let pause = now.since(std::mem::replace(&mut self.last_message, now));
        if has_round || self.bytes_left > 0 {
            self.earliest = self.earliest.max(now);
            return false;
        }

        // A round waits for a lull, because it doesn't count the bytes that are queued ahead of it.
        let wait = if is_idle && pause >= LULL { Duration::ZERO } else { LONGEST_WAIT };
        if now < self.earliest + wait {
            return false;
        }
        self.earliest = now + ROUND_INTERVAL;
        true
    }

    pub(super) fn on_round_end(&mut self, round: &Round) {
        self.was_clear = !round.has_met_queue();
        let factor = if self.was_clear { FACTOR } else { 1 };
        self.bytes_left = round.len().max(1) * BYTES_PER_PROBE * factor;
    }

    pub(super) fn hurry(&mut self) {
        self.bytes_left /= FACTOR;
    }

    /// Lets the next round begin at `time`, however little is sent until then.
    pub(super) fn repeat_at(&mut self, time: Time) {
        self.bytes_left = 0;
        self.earliest = self.earliest.max(time);
    }
}
