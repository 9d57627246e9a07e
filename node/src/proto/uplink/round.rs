//! One measurement of the uplink: for a short time, a probe follows each message.

use super::findings::{Findings, NOISE, Transfer};
use super::recent::Sent;
use super::time_at;
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// The number of probes after which a round takes no further messages.
const PROBES: usize = 24;
/// How long a round waits for any answers.
const LONGEST_ROUND: Duration = Duration::from_secs(30);
/// How long a round waits for its last answers, beyond twice the time that most have taken.
const PATIENCE: Duration = Duration::from_secs(1);
/// How late a timer may fire on an idle machine.
const TIMER_SLACK: Duration = Duration::from_millis(3);
/// How many times longer than a stall of the node the delays must be to say something about the
/// line.
const STALL_FACTOR: u32 = 4;
/// The upload time from which the messages of one round keep the uplink busy, even if no others
/// follow.
const LONG_UPLOAD: Duration = Duration::from_secs(5);

pub(super) struct Round {
    started: Time,
    /// What the node had sent just before.
    earlier: Sent,
    /// The transfers in the order in which they were sent, each with its delay once that is known.
    transfers: Vec<(Transfer, Option<Duration>)>,
    /// The bytes that were sent since the round began, with or without probes.
    pub(super) sent_bytes: usize,
    is_test: bool,
    /// Whether the round has begun behind a block that it doesn't count.
    is_disturbed: bool,
    /// Whether messages have waited for the limit in the settings.
    pub(super) is_capped: bool,
    longest_stall: Duration,
}

impl Round {
    pub(super) fn new(started: Time, earlier: Sent, is_test: bool, is_disturbed: bool) -> Self {
        Self {
            started,
            earlier,
            transfers: Vec::new(),
            sent_bytes: 0,
            is_test,
            is_disturbed,
            is_capped: false,
            longest_stall: Duration::ZERO,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.transfers.len()
    }

    pub(super) fn has_room(&self) -> bool {
        self.len() < PROBES
    }

    pub(super) fn add(&mut self, transfer: Transfer) {
        self.transfers.push((transfer, None));
    }

    pub(super) fn note_stall(&mut self, stall: Duration) {
        self.longest_stall = self.longest_stall.max(stall.saturating_sub(TIMER_SLACK));
    }

    pub(super) fn set_delay(&mut self, to: ConnectionId, number: u32, delay: Duration) {
        for (transfer, known_delay) in &mut self.transfers {
            if transfer.to == to && transfer.number == number {
                *known_delay = Some(delay);
            }
        }
    }

    fn delays(&self) -> impl Iterator<Item = Duration> {
        self.transfers.iter().filter_map(|(_, delay)| *delay)
    }

    fn longest_delay(&self) -> Duration {
        self.delays().max().unwrap_or_default()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.delays().count() == self.len()
    }

    /// Returns whether the answers that are still missing aren't worth waiting for.
    pub(super) fn is_overdue(&self, now: Time) -> bool {
        let last = self.transfers.last().map_or(self.started, |(last, _)| last.sent);
        let has_most = self.delays().count() * 2 >= self.len();
        now.since(self.started) > LONGEST_ROUND
            || (has_most && now.since(last) > self.longest_delay() * 2 + PATIENCE)
    }

    /// Returns whether an uplink of this `rate` would be busy with what the node has sent since the
    /// round began.
    pub(super) fn fills(&self, rate: u64, now: Time) -> bool {
        time_at(rate, self.sent_bytes) > now.since(self.started).min(LONG_UPLOAD)
    }

    pub(super) fn has_met_queue(&self) -> bool {
        self.longest_delay() > NOISE
    }

    /// Returns what the answers so far show, unless the node itself has caused the delays.
    pub(super) fn findings(&self) -> Option<Findings> {
        let has_stalled = self.longest_stall * STALL_FACTOR > self.longest_delay();
        let is_valid = !self.is_disturbed && !self.is_capped && !has_stalled;
        is_valid.then(|| Findings::new(&self.transfers, self.earlier, self.is_test))
    }
}
