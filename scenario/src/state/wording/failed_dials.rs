//! Keeps the dials of addresses that don't answer from filling a log.
//!
//! A dial also fails if its connection ends before the handshake, as when the peer has no free
//! slot. A log tells when an address first fails, and when it fails for another reason. The repeats
//! are counted, and the next warning about a dial mentions their number.

use crate::values::format::plural;
use rumormill_node::proto::{ConnectionId, DialError, Direction, DisconnectReason, Event, Time};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

/// The time since the last warning after which a repeated dial failure is logged again.
const REMINDER: Duration = Duration::from_secs(600);
/// The most failing addresses that are remembered. Peers can name any number of them, so further
/// ones count as repeats.
const MAX_ADDRESSES: usize = 4_096;
/// The time since its last failed dial after which an address can be evicted to make room for
/// another.
const MEMORY: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug, PartialEq)]
enum Reason {
    NotConnected(DialError),
    NoHandshake(DisconnectReason),
}

#[derive(Clone, Debug)]
struct Failure {
    reason: Reason,
    at: Time,
}

/// Counts the failed dials that a log has suppressed since its last warning about a node's dials.
#[derive(Clone, Copy, Debug, Default)]
struct Omitted {
    since: Time,
    count: u64,
    /// The number of suppressed failures that the last warning reports.
    reported: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FailedDials {
    /// The last failed dial, by node index and address.
    failures: BTreeMap<(u32, SocketAddr), Failure>,
    repeats: BTreeMap<u32, Omitted>,
    /// The dialed address of each connection that is waiting for its handshake, by node and
    /// connection.
    handshakes: BTreeMap<(u32, ConnectionId), SocketAddr>,
    /// Whether the latest event was a failed dial.
    has_just_failed: bool,
}

impl FailedDials {
    /// Returns whether an event is part of a failed dial that repeats what the log has already
    /// said. Call it for each event, in order.
    pub(super) fn is_repeat(&mut self, at: Time, node: u32, event: &Event) -> bool {
        self.has_just_failed = false;
        match event {
            Event::Connecting { address } => {
                return self.is_full() || self.failures.contains_key(&(node, *address));
            }
            Event::DialFailed { address, reason, .. } => {
                return self.fail(at, node, *address, Reason::NotConnected(reason.clone()));
            }
            Event::Connected { connection, address, direction: Direction::Outbound, .. } => {
                self.handshakes.insert((node, *connection), *address);
                if let Some(Failure { reason: Reason::NoHandshake(_), .. }) =
                    self.failures.get(&(node, *address))
                {
                    // The last dial also connected and then failed its handshake, so connecting is
                    // no news.
                    return true;
                }
                self.failures.remove(&(node, *address));
            }
            Event::NewPeer { connection, .. } => {
                if let Some(address) = self.handshakes.remove(&(node, *connection)) {
                    self.failures.remove(&(node, address));
                }
            }
            Event::Disconnected { connection, reason, .. } => {
                if let Some(address) = self.handshakes.remove(&(node, *connection)) {
                    return self.fail(at, node, address, Reason::NoHandshake(reason.clone()));
                }
            }
            Event::Started { .. } => {
                self.failures.retain(|(dialer, _), _| *dialer != node);
                self.handshakes.retain(|(dialer, _), _| *dialer != node);
            }
            _ => {}
        }
        false
    }

    /// Returns a suffix for the latest event's log line that counts the failed dials suppressed
    /// before it, if any.
    pub(super) fn summary(&self, node: u32, event: &Event) -> Option<String> {
        if !self.has_just_failed
            || !matches!(event, Event::DialFailed { .. } | Event::Disconnected { .. })
        {
            return None;
        }

        // A count of zero means that the latest failure was logged.
        let repeats =
            self.repeats.get(&node).filter(|repeats| repeats.count == 0 && repeats.reported > 0)?;
        Some(format!(
            " ({} since the last warning)",
            plural(repeats.reported, "more failed dial", "more failed dials")
        ))
    }

    /// Records a failed dial, and returns whether its log line is suppressed.
    fn fail(&mut self, at: Time, node: u32, address: SocketAddr, reason: Reason) -> bool {
        self.has_just_failed = true;
        let is_news = self.remember(node, address, Failure { reason, at });
        self.count(at, node, is_news)
    }

    fn is_full(&self) -> bool {
        self.failures.len() >= MAX_ADDRESSES
    }

    /// Stores the last failure of an address, and returns whether it is new or has another reason
    /// than before.
    fn remember(&mut self, node: u32, address: SocketAddr, failure: Failure) -> bool {
        if let Some(known) = self.failures.get_mut(&(node, address)) {
            let is_news = known.reason != failure.reason;
            *known = failure;
            return is_news;
        }

        if self.is_full() {
            self.failures.retain(|_, known| failure.at.since(known.at) < MEMORY);
        }
        let has_room = !self.is_full();
        if has_room {
            self.failures.insert((node, address), failure);
        }
        has_room
    }

    /// Counts a failed dial, and returns whether its log line is suppressed. New failures and
    /// periodic reminders are logged.
    fn count(&mut self, at: Time, node: u32, is_news: bool) -> bool {
        let repeats = self.repeats.entry(node).or_default();
        if is_news || at.since(repeats.since) >= REMINDER {
            *repeats = Omitted { since: at, count: 0, reported: repeats.count };
            return false;
        }

        repeats.count += 1;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(number: usize) -> SocketAddr {
        ([127, 0, 0, 1], number as u16 + 1).into()
    }

    /// The lines of one failed dial: whether it is announced, whether its failure is, and the
    /// summary.
    fn dial(dials: &mut FailedDials, second: u64, number: usize) -> (bool, bool, Option<String>) {
        let at = Time::from_millis(second * 1_000);
        let address = address(number);
        let is_announced = !dials.is_repeat(at, 0, &Event::Connecting { address });

        let failed =
            Event::DialFailed { address, reason: DialError::Refused, retry_in: Duration::ZERO };
        let is_logged = !dials.is_repeat(at, 0, &failed);
        (is_announced, is_logged, dials.summary(0, &failed))
    }

    #[test]
    fn repeats_for_many_addresses_share_one_reminder() {
        let mut dials = FailedDials::default();
        for number in 0..325 {
            assert_eq!(dial(&mut dials, 0, number), (true, true, None));
        }
        for number in 0..325 {
            assert_eq!(dial(&mut dials, 599, number), (false, false, None));
        }

        let summary = " (325 more failed dials since the last warning)".to_owned();
        assert_eq!(dial(&mut dials, 600, 0), (false, true, Some(summary)));
        assert_eq!(dial(&mut dials, 600, 1), (false, false, None));
    }

    #[test]
    fn addresses_beyond_the_limit_are_counted_until_old_ones_are_forgotten() {
        let mut dials = FailedDials::default();
        for number in 0..MAX_ADDRESSES {
            assert_eq!(dial(&mut dials, 0, number), (true, true, None));
        }
        assert_eq!(dial(&mut dials, 1, MAX_ADDRESSES), (false, false, None));
        assert_eq!(dials.failures.len(), MAX_ADDRESSES);

        dial(&mut dials, MEMORY.as_secs(), MAX_ADDRESSES);
        assert_eq!(dials.failures.len(), 1);
    }
}
