//! Finds the events that would crowd a log: repeats, and generated payments.

use super::repeats::Repeats;
use crate::state::model::LogLevel;
use rumormill_node::chain::TxId;
use rumormill_node::proto::{Event, Time};
use std::collections::VecDeque;

/// The most payments of users that are remembered until their submission, which the node reports
/// just after their status.
const MAX_PAYMENTS: usize = 64;

/// A log filter that demotes repetitive lines and generated payments to the debug level.
#[derive(Clone, Debug, Default)]
pub struct Routine {
    repeats: Repeats,
    users_payments: VecDeque<TxId>,
}

impl Routine {
    /// Returns the level of an event's log line: `usual`, or debug if the event is routine. Call it
    /// for each event, in order.
    pub fn level(&mut self, at: Time, node: u32, event: &Event, usual: LogLevel) -> LogLevel {
        match event {
            Event::Payment { id, is_kept: true, .. } => {
                self.users_payments.truncate(MAX_PAYMENTS - 1);
                self.users_payments.push_front(*id);
            }
            Event::TransactionAccepted { id, from: None } if !self.users_payments.contains(id) => {
                return LogLevel::Debug;
            }
            _ => {}
        }
        if self.repeats.is_repeat(at, node, event) { LogLevel::Debug } else { usual }
    }

    /// Returns a suffix for the latest event's log line that counts the lines suppressed before it,
    /// if any.
    pub fn summary(&self, node: u32, event: &Event) -> Option<String> {
        self.repeats.summary(node, event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::id;
    use rumormill_node::proto::{ConnectionId, DialError, Direction};
    use std::time::Duration;

    #[test]
    fn failed_dial_is_news_with_another_reason_after_a_success_and_after_a_while() {
        let address = ([127, 0, 0, 1], 8080).into();
        let failed = |reason| Event::DialFailed { address, reason, retry_in: Duration::ZERO };
        let connected = Event::Connected {
            connection: ConnectionId(1),
            address,
            direction: Direction::Outbound,
            peer: id(1),
        };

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
            let level =
                routine.level(Time::from_millis(second * 1_000), node, &event, LogLevel::Warn);
            assert_eq!(level, expected, "at {second}");
        }
    }
}
