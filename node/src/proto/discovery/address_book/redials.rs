//! The budget for dialing addresses that keep failing.
//!
//! The back-off limits the dials of one address, but a node may know thousands that are dead. So
//! they take turns: the more there are, the longer each one waits.

use super::entry::AddressEntry;
use crate::proto::Time;
use crate::proto::limits::{FREE_REDIALS, REDIAL_BURST, REDIAL_INTERVAL};

/// The rate limits for redialing addresses that keep failing. Addresses that have answered before
/// have a separate limit, so that a restarting peer doesn't queue behind addresses that have never
/// answered.
#[derive(Clone, Copy, Default)]
pub(super) struct Redials {
    new: Budget,
    tried: Budget,
}

impl Redials {
    /// Delays the next dial of an address that has just failed, if the redial rate limit requires
    /// that.
    pub(super) fn throttle(&mut self, entry: &mut AddressEntry, now: Time) {
        if entry.bootstrap || entry.failures <= FREE_REDIALS {
            return;
        }

        let budget = if entry.tried { &mut self.tried } else { &mut self.new };
        entry.next_dial = entry.next_dial.max(budget.reserve(now));
    }
}

/// A token bucket from which tokens can be reserved before they are available (the generic cell
/// rate algorithm).
#[derive(Clone, Copy, Default)]
struct Budget {
    /// When the token bucket will be full again.
    full_at: Time,
}

impl Budget {
    /// Takes a token, and returns the time from which it may be used.
    fn reserve(&mut self, now: Time) -> Time {
        self.full_at = self.full_at.max(now) + REDIAL_INTERVAL;
        now + self.full_at.since(now).saturating_sub(REDIAL_INTERVAL * REDIAL_BURST)
    }
}
