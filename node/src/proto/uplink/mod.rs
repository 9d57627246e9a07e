//! The node's uplink, which all its peers share: how fast it is, and how busy.
//!
//! Its rate is the limit in the settings, or a lower one that the node has measured. The driver
//! enforces the first. The second limits nothing: gossip only paces its copies by it, and large
//! blocks are offered in turns.
//!
//! | File | Topic |
//! |---|---|
//! | `schedule` | when the node measures |
//! | `round` | one measurement: the messages of a short time, and their delays |
//! | `recent` | what was sent just before a round |
//! | `findings` | the rates that those delays prove |
//! | `samples` | the rates of the last rounds |
//! | `estimate` | the rate to pace by, and whether to trust it |
//! | `load` | how long the uplink stays busy with what it was given |

mod estimate;
mod findings;
mod load;
mod recent;
mod round;
mod samples;
mod schedule;
#[cfg(test)]
mod tests;

pub(super) use findings::{NOISE, Transfer};

use super::limits::{REQUESTED_TIME, SLOWEST_CONNECTION, UPLINK_QUEUE};
use super::{ConnectionId, Time, UplinkReading};
use estimate::Estimate;
use findings::Findings;
use load::Load;
use recent::Recent;
use round::Round;
use schedule::{SMALLEST_OPENING, Schedule};
use std::time::Duration;

/// The share of the time, in percent, from which a busy uplink counts as full.
const FULL_PERCENT: u32 = 85;
/// The delay from which the first answers of a round are used, before the others have come.
const BUILDING_QUEUE: Duration = Duration::from_millis(50);

pub(super) struct Uplink {
    /// The limit in the settings, in bytes per second.
    cap: Option<u64>,
    /// The measured rate, while gossip is paced by it.
    measured: Option<u64>,
    round: Option<Box<Round>>,
    schedule: Schedule,
    recent: Recent,
    /// Whether gossip is to send one copy ahead of its pace, so that the round sees a queue.
    wants_extra_copy: bool,
    /// Until when blocks that no probe has followed may be on their way.
    uncounted_until: Time,
    /// The load of everything but blocks, which gossip doesn't wait for.
    gossip: Load,
    total: Load,
    estimate: Estimate,
}

impl Uplink {
    pub(super) fn new(cap: Option<u64>) -> Self {
        Self {
            cap,
            measured: None,
            round: None,
            schedule: Schedule::default(),
            recent: Recent::default(),
            wants_extra_copy: false,
            uncounted_until: Time(0),
            gossip: Load::default(),
            total: Load::default(),
            estimate: Estimate::default(),
        }
    }

    /// Returns the rate in bytes per second, or `None` if the uplink has no known limit.
    pub(super) fn rate(&self) -> Option<u64> {
        self.measured.or(self.cap)
    }

    pub(super) fn is_measured(&self) -> bool {
        self.measured.is_some()
    }

    /// Returns what the node tells its user, once a measured rate has settled.
    pub(super) fn reading(&self, now: Time) -> Option<UplinkReading> {
        if !self.is_measured() {
            return None;
        }
        let rate = self.estimate.shown_rate()?;
        Some(UplinkReading { rate, is_full: self.total.percent(now) >= FULL_PERCENT })
    }

    /// Returns how many bytes the uplink can send in `time`, or [`usize::MAX`] if it is unlimited.
    pub(super) fn bytes_in(&self, time: Duration) -> usize {
        let Some(rate) = self.rate() else { return usize::MAX };
        usize::try_from(u128::from(rate).saturating_mul(time.as_micros()) / 1_000_000)
            .unwrap_or(usize::MAX)
    }

    /// Returns how long the uplink takes to send `bytes`, or zero if it is unlimited.
    pub(super) fn time_for(&self, bytes: usize) -> Duration {
        self.rate().map_or(Duration::ZERO, |rate| time_at(rate, bytes))
    }

    /// Returns how long a copy usually waits for others, if those come in messages of `bytes`.
    pub(super) fn usual_wait(&self, bytes: usize, now: Time) -> Duration {
        let time = self.time_for(bytes);
        time * 100 / (100 - self.gossip.percent(now)).max(1) - time
    }

    /// Returns how long what the node has sent will take to leave, with or without its blocks.
    pub(super) fn backlog(&self, with_blocks: bool, now: Time) -> Duration {
        let load = if with_blocks { &self.total } else { &self.gossip };
        load.busy_until().since(now)
    }

    /// Counts bytes that the node has sent.
    pub(super) fn charge(&mut self, bytes: usize, is_block: bool, now: Time) {
        // The extra sixteenth lets a queue drain that too high an estimate has built.
        let time = self.time_for(bytes) * 17 / 16;
        self.total.add(time, now);
        if is_block {
            return;
        }

        if bytes >= SMALLEST_OPENING && self.backlog(false, now) >= UPLINK_QUEUE {
            self.wants_extra_copy = false;
        }
        self.gossip.add(time, now);
    }

    /// Returns how many more bytes gossip may send, while `waiting` bytes wait for the driver's
    /// limit.
    pub(super) fn room(&self, waiting: usize, now: Time) -> usize {
        let room = self.bytes_in(UPLINK_QUEUE).max(1).saturating_sub(waiting);
        if self.measured.is_none() {
            return room;
        }

        let free = UPLINK_QUEUE.saturating_sub(self.backlog(false, now));
        if free.is_zero() {
            usize::from(self.wants_extra_copy)
        } else {
            room.min(self.bytes_in(free).max(1))
        }
    }

    /// Returns when gossip should look for room again. The driver reports that for its own limit.
    pub(super) fn next_room(&self, now: Time) -> Time {
        if self.measured.is_none() {
            return Time::MAX;
        }
        now + self.backlog(false, now).saturating_sub(UPLINK_QUEUE / 2)
    }

    pub(super) fn wants_extra_copy(&self) -> bool {
        self.wants_extra_copy
    }

    /// Counts `bytes` that are about to be sent to each of several `receivers`, and returns whether
    /// they begin a round.
    pub(super) fn begin_round(&mut self, bytes: usize, receivers: usize, now: Time) -> bool {
        if self.round.as_ref().is_some_and(|round| round.is_overdue(now)) {
            self.end_round(now);
        }
        let is_idle = self.gossip.busy_until() <= now;
        let is_due = self.schedule.is_due(bytes, receivers, self.round.is_some(), is_idle, now);
        if is_due {
            let is_test = self.measured.is_some() && self.estimate.needs_test();
            let is_disturbed = now < self.uncounted_until;
            let round = Round::new(now, self.recent.total(now), is_test, is_disturbed);
            self.round = Some(Box::new(round));
            self.wants_extra_copy = is_test;
        }

        if let Some(round) = &mut self.round {
            round.sent_bytes += bytes * receivers;
        }
        is_due
    }

    /// Records gossip to peers outside the local network. Blocks don't count, because probes can
    /// overtake them.
    pub(super) fn note_gossip(&mut self, bytes: usize, now: Time) {
        self.recent.add(bytes, now);
    }

    /// Returns whether a probe is to follow each message.
    pub(super) fn is_measuring(&self) -> bool {
        self.round.as_ref().is_some_and(|round| round.has_room())
    }

    /// Returns whether the uplink may have a queue, as far as the last round can tell.
    pub(super) fn may_have_queue(&self) -> bool {
        !self.schedule.was_clear
    }

    /// Adds a message that a probe has followed to the current round.
    pub(super) fn add_transfer(&mut self, transfer: Transfer) {
        if let Some(round) = &mut self.round {
            round.add(transfer);
        }
    }

    /// Records a block that no probe has followed. Until it has left, a round would only measure
    /// the share that it leaves to other messages.
    pub(super) fn note_uncounted(&mut self, bytes: usize, now: Time) {
        let time = time_at(self.rate().unwrap_or(SLOWEST_CONNECTION), bytes);
        self.uncounted_until = (self.uncounted_until.max(now) + time).min(now + REQUESTED_TIME);
    }

    /// Records that messages wait for the limit in the settings, which hides the line's own rate.
    pub(super) fn note_capped(&mut self) {
        if let Some(round) = &mut self.round {
            round.is_capped = true;
        }
    }

    /// Records how late the node has handled a timer. A busy processor delays its messages too.
    pub(super) fn note_stall(&mut self, stall: Duration) {
        if let Some(round) = &mut self.round {
            round.note_stall(stall);
        }
    }

    /// Records by how much a probe was later than on an idle link.
    pub(super) fn on_delay(&mut self, to: ConnectionId, number: u32, delay: Duration, now: Time) {
        let Some(round) = &mut self.round else { return };
        round.set_delay(to, number, delay);
        if round.is_complete() {
            self.end_round(now);
        } else if delay > BUILDING_QUEUE && self.measured.is_none() && !self.estimate.is_refuted() {
            let shared = round.findings().and_then(|findings| findings.shared);
            self.set_measured(shared);
        }
    }

    fn end_round(&mut self, now: Time) {
        let Some(round) = self.round.take() else { return };
        self.wants_extra_copy = false;
        self.schedule.on_round_end(&round);

        let findings = round.findings();
        let is_full = self.gossip.percent(now) >= FULL_PERCENT;
        if let Some(findings) = &findings {
            let is_busy = if self.estimate.rate().is_some() {
                is_full
            } else {
                findings.shared.is_some_and(|rate| round.fills(rate, now))
            };
            self.estimate.update(findings, is_busy, now);
        } else if round.is_capped && is_full && self.measured.is_some() {
            // Rounds like this one would never reveal that the line has become faster.
            self.estimate = Estimate::default();
        }
        self.set_measured(self.estimate.rate());
        if let Some(findings) = findings {
            self.react(&findings, now);
        }
    }

    fn react(&mut self, findings: &Findings, now: Time) {
        let is_unsettled = self.measured.is_some() && self.estimate.settled_rate().is_none();
        if findings.is_jammed || is_unsettled {
            self.schedule.hurry();
        }
        if self.measured.is_none() {
            return;
        }

        // The queue is longer than the node thought, and has grown since. So gossip pauses until it
        // has drained, and a round that has missed an idle uplink is repeated then.
        self.gossip.add(findings.lag * 5 / 4, now);
        if findings.began_in_queue {
            self.schedule.repeat_at(self.gossip.busy_until());
        }
    }

    /// Paces gossip by a rate, unless that is about the limit in the settings, and so only reflects
    /// it.
    fn set_measured(&mut self, rate: Option<u64>) {
        self.measured = rate.filter(|rate| self.cap.is_none_or(|cap| *rate < cap / 4 * 3));
    }
}

fn time_at(rate: u64, bytes: usize) -> Duration {
    Duration::from_micros((bytes as u64).saturating_mul(1_000_000) / rate.max(1))
}
