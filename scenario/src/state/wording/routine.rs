//! Finds the events that would crowd a log: generated payments, feelers, and dials that fail as they did before.

use super::failed_dials::FailedDials;
use crate::state::model::LogLevel;
use rumormill_node::chain::TxId;
use rumormill_node::proto::{Direction, DisconnectReason, Event, Time};
use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;

/// Payments of users that are remembered until their submission, which the node reports just after their status.
const MAX_PAYMENTS: usize = 64;

/// Dials that are remembered until their results, which a node that is killed never reports.
const MAX_DIALS: usize = 100_000;

/// What a log has said lately.
#[derive(Clone, Debug, Default)]
pub struct Routine {
    dials: FailedDials,
    /// The addresses that each node is dialing for a peer. It reports no dial for a feeler.
    dialing: BTreeSet<(u32, SocketAddr)>,
    users_payments: VecDeque<TxId>,
}

impl Routine {
    /// The level of an event's line: `usual`, or debug if the event is routine. Call it for each event, in their order.
    pub fn level(&mut self, at: Time, node: u32, event: &Event, usual: LogLevel) -> LogLevel {
        let mut is_feeler = false;
        match event {
            Event::Payment { id, is_kept: true, .. } => {
                self.users_payments.truncate(MAX_PAYMENTS - 1);
                self.users_payments.push_front(*id);
            }
            Event::TransactionAccepted { id, from: None } if !self.users_payments.contains(id) => return LogLevel::Debug,
            Event::Connecting { address } => {
                if self.dialing.len() >= MAX_DIALS {
                    self.dialing.clear();
                }
                self.dialing.insert((node, *address));
            }
            Event::DialFailed { address, .. } => {
                self.dialing.remove(&(node, *address));
            }
            Event::Connected { address, direction: Direction::Outbound, .. } => {
                is_feeler = !self.dialing.remove(&(node, *address))
            }
            Event::Disconnected { reason: DisconnectReason::FeelerAnswered, .. } => is_feeler = true,
            _ => {}
        }
        if self.dials.is_repeat(at, node, event) || is_feeler { LogLevel::Debug } else { usual }
    }

    /// What to append to the line of the latest event, if it stands for others that were left out.
    pub fn summary(&self, node: u32, event: &Event) -> Option<String> {
        self.dials.summary(node, event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::id;
    use rumormill_node::proto::{ConnectionId, DialError};
    use std::time::Duration;

    #[test]
    fn feeler_is_routine() {
        let address = ([127, 0, 0, 1], 8080).into();
        let connection = ConnectionId(1);
        let reason = DisconnectReason::FeelerAnswered;
        let mut routine = Routine::default();
        for event in [
            Event::Connected { connection, address, direction: Direction::Outbound, peer: id(1) },
            Event::Disconnected { connection, peer: id(1), address, reason, query: false, traffic: Default::default() },
        ] {
            assert_eq!(routine.level(Time(0), 0, &event, LogLevel::Info), LogLevel::Debug);
        }
    }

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
            (3, 0, Event::Connecting { address }, LogLevel::Debug),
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
