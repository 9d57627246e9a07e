//! How a node finds peers: its address book, its dials, and whether others can dial it.

use super::connections::Connections;
use super::endings::is_other_chain;
use crate::state::limits::COUNTERS;
use crate::state::model::{self, Dials, KnownAddress, NodeSnapshot, Reachability};
use crate::state::topics::bounded::{increase, saturating_u32};
use crate::state::topics::context::Context;
use crate::state::topics::output::Shared;
use crate::state::topics::time::RunTime;
use rumormill_node::proto::{DialError, DisconnectReason, Event};
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Discovery {
    known_addresses: u32,
    tried_addresses: u32,
    /// The node's peer discovery counters, by name.
    connectivity: Vec<(String, u64)>,
    reachability: Reachability,
    dials: Dials,
    address_book: Option<Shared<AddressBook, model::AddressBookExcerpt>>,
}

#[derive(Clone, Serialize, Deserialize)]
struct AddressBook {
    at: RunTime,
    entries: Vec<KnownAddress>,
}

impl Discovery {
    /// Updates the state of peer discovery from an event. `connections` must be as they were before
    /// the event.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        connections: &Connections,
    ) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Reachability { reachability } => self.reachability = *reachability,
            Event::Connectivity { known, tried, counts } => {
                self.known_addresses = saturating_u32(*known);
                self.tried_addresses = saturating_u32(*tried);
                self.connectivity = counts
                    .iter()
                    .take(COUNTERS)
                    .map(|counter| (counter.name.to_string(), counter.count))
                    .collect();
            }
            Event::AddressBook { entries } => {
                let entries = entries.iter().map(|entry| {
                    KnownAddress::new(entry, |start| context.names.starting_with(start))
                });
                self.address_book =
                    Some(Shared::new(AddressBook { at: context.at, entries: entries.collect() }));
            }
            Event::AddressesReceived { connection, known, .. }
                if connections.get(*connection).is_some() =>
            {
                self.known_addresses = saturating_u32(*known);
            }
            Event::Connecting { .. } => {
                increase(&mut self.dials.attempts, 1);
                self.known_addresses = self.known_addresses.max(1);
            }
            // The node reports its address book only every ten seconds. Until then, count at least
            // the addresses that it has dialed successfully.
            Event::NewPeer { connection, .. } => {
                let reached = connections.iter().filter(|(id, open)| {
                    open.is_outbound() && (open.is_ready() || id == connection)
                });
                self.tried_addresses = self.tried_addresses.max(saturating_u32(reached.count()));
                self.known_addresses = self.known_addresses.max(self.tried_addresses);
            }
            Event::DialFailed { reason, .. } => self.count_failure(of_dial(reason)),
            // These aren't failed dials: the node already has the peer, or is shutting down.
            Event::Disconnected {
                reason: DisconnectReason::Duplicate | DisconnectReason::ShuttingDown,
                ..
            } => {}
            Event::Disconnected { connection, reason, .. }
                if connections
                    .get(*connection)
                    .is_some_and(|closed| closed.is_outbound() && !closed.is_ready()) =>
            {
                let label = if is_other_chain(reason) { "other-chain" } else { "handshake" };
                self.count_failure(label);
            }
            _ => {}
        }
    }

    fn count_failure(&mut self, reason: &str) {
        increase(self.dials.failures.entry(reason.to_owned()).or_default(), 1);
    }

    pub(crate) fn stop(&mut self) {
        self.reachability = Reachability::default();
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.known_addresses = self.known_addresses;
        node.tried_addresses = self.tried_addresses;
        node.connectivity.clone_from(&self.connectivity);
        node.reachability = self.reachability;
        node.dials.clone_from(&self.dials);
        node.address_book = self.address_book.as_ref().map(|book| book.share(AddressBook::output));
    }
}

impl AddressBook {
    fn output(&self) -> model::AddressBookExcerpt {
        model::AddressBookExcerpt { at: self.at.output(), entries: self.entries.clone() }
    }
}

fn of_dial(error: &DialError) -> &'static str {
    match error {
        DialError::Refused => "refused",
        DialError::TimedOut => "timeout",
        DialError::ConnectionReset => "reset",
        DialError::Full => "full",
        DialError::Incompatible(_) => "other-transport",
        DialError::Failed(_) => "other",
        DialError::OverQuic(error) => of_dial(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::Direction;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::ConnectionId;
    use std::time::Duration;

    #[test]
    fn dials_fail_until_the_handshake_is_completed() {
        let (mut run, address) = (Run::new(1), "127.0.0.1:8007".parse().unwrap());
        (0..4).for_each(|_| run.event(10, 0, Event::Connecting { address }));
        for reason in [DialError::Refused, DialError::OverQuic(Box::new(DialError::TimedOut))] {
            run.event(20, 0, Event::DialFailed { address, reason, retry_in: Duration::ZERO });
        }
        run.event(
            30,
            0,
            Event::Connected {
                connection: ConnectionId(1),
                address,
                direction: Direction::Outbound,
                peer: id(7),
            },
        );
        run.disconnect(40, 0, 7, 1);
        run.connect_end(50, 0, id(7), 2, Direction::Outbound);
        run.disconnect(60, 0, 7, 2);
        let failures = ["handshake", "refused", "timeout"].map(|reason| (reason.to_owned(), 1));
        assert!(failures.iter().all(|(reason, _)| Dials::REASONS.contains(&reason.as_str())));
        assert_eq!(
            run.snapshot(70).nodes[0].dials,
            Dials { attempts: 4, failures: failures.into() }
        );
    }
}
