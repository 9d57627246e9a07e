//! Bandwidth limits for sending, and the share of the bandwidth that low priority is guaranteed.

use crate::proto::limits::{SEND_BURST, SMALL_CHUNK};
use crate::proto::{Priority, Time};
use std::time::Duration;

/// Smallest chunk in bytes. Handshakes fit, so they are never split.
const MIN_CHUNK: usize = 1_100;
/// Bytes of normal priority that are sent for each byte of low priority while both wait, which
/// gives low priority an eighth.
const NORMAL_PER_LOW: u64 = 7;

/// The share of a link that low priority is guaranteed, as a deficit counter.
///
/// Bytes of normal priority earn credit, and low priority goes first while there is any. A chunk
/// may overdraw the credit, so a small message waits for only one chunk of a download. Without
/// credit, low priority gets the bandwidth that nothing else wants, for free.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LowShare {
    /// The credit that low-priority traffic has earned, measured in bytes of normal priority. It is
    /// negative when overdrawn.
    credit: i64,
}

impl LowShare {
    pub(super) fn is_due(self) -> bool {
        self.credit > 0
    }

    /// Earns credit for low-priority traffic from `bytes` sent at normal priority, unless the
    /// credit already exceeds `most_saved`.
    pub(super) fn earn(&mut self, bytes: usize, most_saved: u64) {
        if self.credit <= 0 || self.credit.unsigned_abs() <= most_saved {
            self.credit = self.credit.saturating_add_unsigned(bytes as u64);
        }
    }

    /// Charges `bytes` sent at low priority against the credit, if there is any.
    pub(super) fn charge(&mut self, bytes: usize) {
        if self.is_due() {
            self.credit =
                self.credit.saturating_sub_unsigned((bytes as u64).saturating_mul(NORMAL_PER_LOW));
        }
    }

    fn forgive_debt(&mut self) {
        self.credit = self.credit.max(0);
    }
}

/// An optional rate limiter for what a node sends, to one peer or to all. Over any second it stays
/// below the limit if messages are sent in chunks of at most `Pacer::max_chunk`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pacer {
    /// The rate limit in bytes per second, or `None` for unlimited.
    limit: Option<u64>,
    /// When everything sent so far would have left at the limited rate.
    next_free: Time,
    /// The credit of low-priority traffic. Only `Outbox::pop_turn` earns any, so it stays zero
    /// unless the pacer is a node's uplink.
    pub(super) low_share: LowShare,
}

impl Pacer {
    /// Creates an unused pacer with a limit in bytes per second.
    pub fn new(limit: Option<u64>) -> Self {
        Self { limit, next_free: Time(0), low_share: LowShare::default() }
    }

    /// Returns whether the pacer has a rate limit.
    pub(crate) fn is_limited(&self) -> bool {
        self.limit.is_some()
    }

    /// Returns when the next message of `priority` may be sent. Less urgent messages leave a share
    /// of the burst to more urgent ones.
    pub fn ready(&self, priority: Priority) -> Time {
        let eighths = match priority {
            Priority::Critical => 8,
            Priority::High => 6,
            Priority::Low if self.low_share.is_due() => 5,
            Priority::Normal => 4,
            Priority::Low => 2,
        };
        Time(self.next_free.0.saturating_sub((SEND_BURST * eighths / 8).as_micros() as u64))
    }

    /// Returns the bytes that the rate limit allows in [`SEND_BURST`]. Low priority may save that
    /// much credit, because a waiting link only notices the credit when its timer ends, and on a
    /// fast uplink several chunks have left by then.
    pub(super) fn burst_bytes(&self) -> u64 {
        self.limit.unwrap_or(0).saturating_mul(SEND_BURST.as_micros() as u64) / 1_000_000
    }

    /// Returns the size of the largest chunk to send at once, under both this pacer's rate limit
    /// and that of `total`.
    pub(crate) fn max_chunk(&self, total: Option<&Self>) -> usize {
        let lowest = self.limit.into_iter().chain(total.and_then(|total| total.limit)).min();
        lowest.map_or(SMALL_CHUNK, |limit| {
            usize::try_from(limit / 32).unwrap_or(SMALL_CHUNK).clamp(MIN_CHUNK, SMALL_CHUNK)
        })
    }

    /// Charges `bytes` that were just sent against the rate limit.
    pub fn spend(&mut self, bytes: usize, now: Time) {
        if let Some(limit) = self.limit {
            // If the link has been idle, low priority has no overdraft left to make up for.
            if self.next_free < now {
                self.low_share.forgive_debt();
            }

            // Bytes are paced at 15/16 of the limit, which leaves a sixteenth for the burst and for
            // one chunk.
            let micros =
                (bytes as u64).saturating_mul(16 * 1_000_000) / limit.saturating_mul(15).max(1);
            self.next_free = self.next_free.max(now) + Duration::from_micros(micros);
        }
    }
}
