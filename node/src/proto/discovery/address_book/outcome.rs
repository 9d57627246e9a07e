//! Results of dials and connections.

use super::entry::ConnectionState;
use super::{AddressBook, AddressEntry, Source};
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{
    ADDRESSES_PER_SOURCE, DEAD_ADDRESS_PAUSE, DEAD_ADDRESS_SHARE, EVICTED_BACK_OFF,
    TRIED_CHALLENGES, TRIED_PER_GROUP,
};
use crate::proto::scope::{canonical, group};
use crate::proto::{ConnectionId, Time};
use std::net::SocketAddr;
use std::time::Duration;

/// How a connection that this node dialed ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionEnd {
    /// The connection ended after it had worked for a long time.
    Healthy,
    /// The connection ended soon after the handshake, or the peer declined it before then, because
    /// it had no slot or was already connected to this node.
    Short,
    /// The peer gave the slot to another node.
    Evicted,
    /// The connection failed before the handshake completed.
    Failed,
}

impl AddressBook {
    /// Marks an address as being dialed. `feeler` means that the dial only tests whether it
    /// answers.
    pub(crate) fn dialing(&mut self, address: SocketAddr, feeler: bool) {
        self.update(&address, |entry| entry.connection = ConnectionState::Dialing { feeler });
    }

    /// Records that a dial succeeded, and that `node` is at the address.
    pub(crate) fn connected(
        &mut self,
        address: SocketAddr,
        connection: ConnectionId,
        node: NodeId,
    ) {
        self.update(&address, |entry| {
            (entry.connection, entry.node) = (ConnectionState::Connected(connection), Some(node))
        });
    }

    /// Records a completed handshake with a dialed address, which counts as a success and makes the
    /// address tried.
    pub(crate) fn answered(&mut self, address: SocketAddr, now: Time) {
        let address = canonical(address);
        let was_new = self.update(&address, |entry| {
            entry.attempted(true);
            (entry.seen, entry.answered_at) = (now, now);
            entry.unreachable_at = Time(0);
            !entry.tried
        });
        self.changed = true;
        // The address has passed any pending liveness test, so its challenger doesn't replace it.
        self.challenges.remove(&address);
        if was_new == Some(true) {
            self.promote(address);
        }
    }

    /// Marks an address as tried. If there are too many tried addresses, it instead schedules a
    /// test of the worst one, which it replaces if the test fails.
    pub(super) fn promote(&mut self, address: SocketAddr) {
        let Some(entry) = self.entries.get(&address) else { return };

        // The network group in which a tried address would have to make room, if a limit is
        // reached.
        let own_group = group(address.ip());
        let tried = &self.index.tried;
        let crowded_group = if entry.bootstrap {
            None
        } else if own_group.is_some() && tried.share(&own_group) >= TRIED_PER_GROUP {
            Some(own_group)
        } else if tried.len() >= self.limits.tried_addresses() {
            tried.largest().copied()
        } else {
            None
        };
        let Some(crowded_group) = crowded_group else {
            self.update(&address, |entry| entry.tried = true);
            return;
        };

        if self.challenges.len() >= TRIED_CHALLENGES {
            return;
        }
        let worst = tried
            .worst(&crowded_group)
            .find(|worst| !self.challenges.contains_key(worst) && self.is_idle(worst));
        if let Some(worst) = worst {
            self.challenges.insert(worst, address);
        }
    }

    /// Delays the next dial of an address whose node is on another chain, version or transport,
    /// since that rarely changes.
    pub(crate) fn refused(&mut self, cx: &Context, address: SocketAddr) {
        self.update(&address, |entry| entry.next_dial = cx.now + cx.config.timing.refused);
    }

    /// Delays the next dial of an address to `until` at least, and forgets its node id, since
    /// another node may be there by then.
    pub(crate) fn postpone(&mut self, address: &SocketAddr, until: Time) {
        self.update(address, |entry| {
            entry.next_dial = entry.next_dial.max(until);
            entry.node = None;
        });
    }

    /// Brings the next dial of an address forward to `at`, if it was scheduled for later.
    pub(crate) fn hasten(&mut self, address: &SocketAddr, at: Time) {
        self.update(address, |entry| entry.next_dial = entry.next_dial.min(at));
    }

    /// Records a failed dial and backs off. Returns the time until the next dial, or `None` if the
    /// address was removed. `online` is when the network was last known to work; see
    /// [`AddressBook::count_failure`].
    pub(crate) fn failed(
        &mut self,
        cx: &mut Context,
        address: SocketAddr,
        online: Time,
    ) -> Option<Duration> {
        let address = canonical(address);
        let mut redials = self.redials;
        let wait = self.update(&address, |entry| {
            entry.connection = ConnectionState::None;
            entry.unreachable_at = cx.now;
            back_off_further(entry, cx);
            // A node with fixed neighbors dials only those few, so it needs no rate limit.
            if cx.config.neighbors.is_none() {
                redials.throttle(entry, cx.now);
            }
            entry.next_dial.since(cx.now)
        })?;
        self.redials = redials;

        self.count_failure(cx, address, online);
        self.entries.contains_key(&address).then_some(wait)
    }

    /// Counts a failed dial against an address's success rate, but only if the network has worked
    /// since the last counted failure.
    ///
    /// During an outage all addresses seem dead, so this rule charges each of them one failure at
    /// most. (Bitcoin Core requires a success between two counted failures.) Failures are counted
    /// less often for addresses that have answered before, so that a restarting node is still
    /// recommended to peers.
    fn count_failure(&mut self, cx: &Context, address: SocketAddr, online: Time) {
        let now = cx.now;
        let Some(entry) = self.entries.get(&address) else { return };
        if online <= entry.counted_failure_at {
            return;
        }

        let has_answered = entry.successes > 0;
        let was_counted_recently =
            now.since(entry.counted_failure_at) < cx.config.timing.longest_redial_pause();
        if !(has_answered && was_counted_recently) {
            self.update(&address, |entry| {
                entry.attempted(false);
                entry.counted_failure_at = now;
            });
            self.changed = true;
        }
        self.after_failure(cx, address);
    }

    /// Handles an address that did not answer: moves it back among the untried ones if it was being
    /// tested for replacement, and removes it if it is untried and has failed too often.
    fn after_failure(&mut self, cx: &Context, address: SocketAddr) {
        if let Some(challenger) = self.challenges.remove(&address) {
            self.demote(address);
            let still_qualifies = self
                .entries
                .get(&challenger)
                .is_some_and(|entry| !entry.tried && entry.successes > 0);
            if still_qualifies {
                self.promote(challenger);
            }
        }

        // A tried address stays however unreliable it is, because it may lie beyond an outage and
        // be the only way back to that side.
        if self.entries.get(&address).is_some_and(|entry| !entry.tried && entry.is_unreliable()) {
            self.block(address, cx.now + cx.config.timing.longest_redial_pause());
        }
    }

    /// Moves a tried address that failed its liveness test back among the untried ones, or removes
    /// it if there is no room there. An address that the user has meanwhile made a bootstrap
    /// address stays as it is.
    fn demote(&mut self, address: SocketAddr) {
        if self.is_bootstrap(&address) {
            return;
        }

        let origin = Source::Inbound.origin(address.ip(), self.node_at(address));
        let has_room = self.index.new.len() < self.limits.new_addresses()
            && self.index.new.share(&origin) < ADDRESSES_PER_SOURCE;
        if has_room {
            self.update(&address, |entry| {
                entry.tried = false;
                entry.origin = origin;
            });
        } else {
            self.remove(&address);
        }
    }

    /// Records the end of an outbound connection, and returns the time until its address can be
    /// dialed again.
    pub(crate) fn ended(
        &mut self,
        cx: &mut Context,
        address: SocketAddr,
        end: ConnectionEnd,
        online: Time,
    ) -> Duration {
        let address = canonical(address);
        let wait = self.update(&address, |entry| {
            entry.connection = ConnectionState::None;
            if matches!(end, ConnectionEnd::Healthy | ConnectionEnd::Evicted) {
                entry.failures = 0;
            }
            if end == ConnectionEnd::Failed {
                entry.unreachable_at = cx.now;
            } else {
                (entry.seen, entry.answered_at) = (cx.now, cx.now);
            }
            match end {
                ConnectionEnd::Healthy => wait_for(entry, 0, cx),
                // An evicted node waits longer, because an immediate redial would only evict
                // another peer.
                ConnectionEnd::Evicted => wait_for(entry, EVICTED_BACK_OFF, cx),
                _ => back_off_further(entry, cx),
            }
        });
        self.note_seen(cx.now);
        if end == ConnectionEnd::Failed {
            self.count_failure(cx, address, online);
        }
        wait.unwrap_or(cx.config.timing.longest_redial_pause())
    }

    /// Records a successful feeler (probe connection): resets the address's backoff, so that it can
    /// be dialed soon.
    pub(crate) fn feeler_succeeded(&mut self, cx: &Context, address: SocketAddr) {
        self.update(&address, |entry| {
            entry.connection = ConnectionState::None;
            entry.failures = 0;
            entry.next_dial = entry.next_dial.max(cx.now + cx.config.timing.first_redial_pause());
        });
    }

    /// Records that an inbound peer disconnected. Its address counts as having worked until now,
    /// and is not dialed immediately.
    pub(crate) fn note_inbound_lost(&mut self, cx: &Context, address: SocketAddr) {
        self.update(&address, |entry| {
            entry.answered_at = cx.now;
            entry.next_dial = entry.next_dial.max(cx.now + cx.config.timing.first_redial_pause());
        });
    }
}

/// Counts another consecutive failure and extends the address's backoff. Returns the time until the
/// next dial.
fn back_off_further(entry: &mut AddressEntry, cx: &mut Context) -> Duration {
    if entry.failures == 0 {
        entry.failing_since = cx.now;
    }
    entry.failures = entry.failures.saturating_add(1);
    let pause = cx.now.since(entry.failing_since) / DEAD_ADDRESS_SHARE;
    entry.next_dial = entry.next_dial.max(cx.now + pause.min(DEAD_ADDRESS_PAUSE));
    wait_for(entry, entry.failures - 1, cx)
}

/// Schedules an address's next dial after the backoff for this many failures, and returns the time
/// until then.
fn wait_for(entry: &mut AddressEntry, failures: u32, cx: &mut Context) -> Duration {
    let wait = back_off(failures, cx);
    entry.next_dial = entry.next_dial.max(cx.now + wait);
    entry.next_dial.since(cx.now)
}

/// Returns the exponential backoff after this many failures, which doubles from the shortest redial
/// pause to the longest.
///
/// Up to half of it is taken off at random, so that nodes that lost the same peer do not all redial
/// at the same time.
pub(super) fn back_off(failures: u32, cx: &mut Context) -> Duration {
    let (first, longest) = cx.config.timing.redial;
    let pause = first.saturating_mul(1u32.checked_shl(failures).unwrap_or(u32::MAX)).min(longest);
    pause - cx.jitter(pause / 2)
}
