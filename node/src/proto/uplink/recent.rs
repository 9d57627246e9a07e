//! Counts what the node has sent lately, because a round's messages may have to wait behind it.

use crate::proto::Time;
use std::time::Duration;

/// The time for which bytes are counted together.
const PERIOD: Duration = Duration::from_secs(1);

/// The bytes that the node has sent since some time.
#[derive(Clone, Copy, Default)]
pub(super) struct Sent {
    pub(super) since: Time,
    pub(super) bytes: usize,
}

#[derive(Default)]
pub(super) struct Recent {
    previous: Sent,
    current: Sent,
}

impl Recent {
    pub(super) fn add(&mut self, bytes: usize, now: Time) {
        if now.since(self.current.since) > PERIOD {
            self.previous = self.current;
            self.current = Sent { since: now, bytes: 0 };
        }
        self.current.bytes += bytes;
    }

    /// Returns what was sent in the latest period, and in the one before if that is recent too.
    pub(super) fn total(&self, now: Time) -> Sent {
        if now.since(self.previous.since) >= PERIOD * 2 {
            return self.current;
        }
        Sent { since: self.previous.since, bytes: self.previous.bytes + self.current.bytes }
    }
}
