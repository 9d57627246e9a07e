//! Finds the events that would crowd a log: generated payments, and dials that fail as they did before.

use crate::state::model::LogLevel;
use rumormill_node::chain::TxId;
use rumormill_node::proto::{DialError, Event, Time};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

/// After this time, an address that still fails is worth another warning.
const REMINDER: Duration = Duration::from_secs(600);
/// Failing addresses that are remembered. Peers can name any number of them.
const MAX_FAILURES: usize = 256;
/// Payments of users that are remembered until their submission, which the node reports just after their status.
const MAX_PAYMENTS: usize = 64;

/// A failed dial that the log has warned of.
#[derive(Clone, Debug)]
struct Failure {
    node: u32,
    address: SocketAddr,
    reason: DialError,
    at: Time,
}

/// What a log has said lately.
#[derive(Clone, Debug, Default)]
pub struct Routine {
    /// The oldest first.
    failures: VecDeque<Failure>,
    users_payments: VecDeque<TxId>,
}

impl Routine {
    /// The level of an event's line: `usual`, or debug if the event is routine. Call it for each event, in their order.
    pub fn level(&mut self, at: Time, node: u32, event: &Event, usual: LogLevel) -> LogLevel {
        match event {
            Event::Payment { id, is_kept: true, .. } => {
                self.users_payments.truncate(MAX_PAYMENTS - 1);
                self.users_payments.push_front(*id);
            }
            Event::TransactionAccepted { id, from: None } if !self.users_payments.contains(id) => return LogLevel::Debug,
            Event::DialFailed { address, reason, .. } => {
                let is_news = self.add_failure(Failure { node, address: *address, reason: reason.clone(), at });
                return if is_news { usual } else { LogLevel::Debug };
            }
            Event::Connected { address, .. } => self.failures.retain(|known| (known.node, known.address) != (node, *address)),
            Event::Started { .. } => self.failures.retain(|known| known.node != node),
            _ => {}
        }
        usual
    }

    /// Returns whether it is news.
    fn add_failure(&mut self, new: Failure) -> bool {
        self.failures.retain(|known| new.at.since(known.at) < REMINDER);
        let is_same = |known: &Failure| known.node == new.node && known.address == new.address && known.reason == new.reason;
        if self.failures.iter().any(is_same) {
            return false;
        }

        if self.failures.len() >= MAX_FAILURES {
            self.failures.pop_front();
        }
        self.failures.push_back(new);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::id;
    use rumormill_node::proto::{ConnectionId, Direction};

    #[test]
    fn failed_dial_is_news_with_another_reason_after_a_success_and_after_a_while() {
        let address = ([127, 0, 0, 1], 8080).into();
        let failed = |reason| Event::DialFailed { address, reason, retry_in: Duration::ZERO };
        let connected = Event::Connected { connection: ConnectionId(1), address, direction: Direction::Outbound, peer: id(1) };

        let mut routine = Routine::default();
        for (second, node, event, expected) in [
            (0, 0, failed(DialError::Refused), LogLevel::Warn),
            (1, 0, failed(DialError::Refused), LogLevel::Debug),
            (1, 1, failed(DialError::Refused), LogLevel::Warn),
            (2, 0, failed(DialError::TimedOut), LogLevel::Warn),
            (3, 0, connected, LogLevel::Warn),
            (4, 0, failed(DialError::Refused), LogLevel::Warn),
            (603, 0, failed(DialError::Refused), LogLevel::Debug),
            (604, 0, failed(DialError::Refused), LogLevel::Warn),
        ] {
            let level = routine.level(Time::from_millis(second * 1_000), node, &event, LogLevel::Warn);
            assert_eq!(level, expected, "at {second}");
        }
    }
}
