//! Finds the events that repeat what a log has said: dials that fail as they did before, feelers,
//! and floods from peers.
//!
//! Printed lines, the log file and the Logs view all show these only at the debug level. JSON lines
//! and recordings keep every event.

use super::failed_dials::FailedDials;
use super::feelers::Feelers;
use super::floods::Floods;
use rumormill_node::proto::{Event, Time};

#[derive(Clone, Debug, Default)]
pub(super) struct Repeats {
    dials: FailedDials,
    feelers: Feelers,
    floods: Floods,
}

impl Repeats {
    /// Returns whether an event's log line is demoted to the debug level, as a repeated dial
    /// failure, a feeler or part of a flood. Call it for each event, in order.
    pub(super) fn is_repeat(&mut self, at: Time, node: u32, event: &Event) -> bool {
        self.feelers.is_of_feeler(node, event)
            || self.dials.is_repeat(at, node, event)
            || self.floods.is_excess(at, node, event)
    }

    /// Returns a suffix for the latest event's log line that counts the lines suppressed before it,
    /// if any.
    pub(super) fn summary(&self, node: u32, event: &Event) -> Option<String> {
        self.dials.summary(node, event).or_else(|| self.floods.summary(node, event))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::id;
    use rumormill_node::chain::{ChainId, Hash256, PaymentStatus, Transfer, TxId};
    use rumormill_node::proto::{ConnectionId, Direction, DisconnectReason, PeerTraffic};
    use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
    use std::time::Duration;

    const ADDRESS: SocketAddr = SocketAddr::V4(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 8080));
    const CONNECTION: ConnectionId = ConnectionId(1);

    fn second(second: u64) -> Time {
        Time::from_millis(second * 1_000)
    }

    fn disconnected(reason: DisconnectReason) -> Event {
        let traffic = PeerTraffic::default();
        Event::Disconnected {
            connection: CONNECTION,
            peer: id(1),
            address: ADDRESS,
            reason,
            query: false,
            traffic,
        }
    }

    fn new_peer() -> Event {
        Event::NewPeer {
            connection: CONNECTION,
            peer: id(1),
            address: ADDRESS,
            agent: String::new(),
            version: 1,
            height: 0,
        }
    }

    fn received(amount: u64, status: PaymentStatus) -> Event {
        let transfer = Transfer {
            chain: ChainId(1),
            from: id(1).account(),
            to: id(2).account(),
            amount,
            fee: 0,
            nonce: 0,
        };
        Event::Payment {
            id: TxId([1; 32]),
            transfer,
            status,
            is_kept: false,
            is_received: true,
            age: Duration::ZERO,
        }
    }

    /// The number of lines for a dial that connects, and goes on with these events.
    fn dial(repeats: &mut Repeats, at: Time, rest: &[Event]) -> usize {
        let connected = Event::Connected {
            connection: CONNECTION,
            address: ADDRESS,
            direction: Direction::Outbound,
            peer: id(1),
        };
        let start = [Event::Connecting { address: ADDRESS }, connected];
        start.iter().chain(rest).filter(|event| !repeats.is_repeat(at, 0, event)).count()
    }

    #[test]
    fn connection_that_ends_before_its_handshake_is_a_failed_dial() {
        let mut repeats = Repeats::default();
        let refused = [disconnected(DisconnectReason::ClosedByPeer)];
        assert_eq!(dial(&mut repeats, second(0), &refused), 3);
        assert_eq!(dial(&mut repeats, second(599), &refused), 0);

        assert_eq!(dial(&mut repeats, second(600), &refused), 1);
        assert_eq!(
            repeats.summary(0, &refused[0]).unwrap(),
            " (1 more failed dial since the last warning)"
        );

        let session = [new_peer(), disconnected(DisconnectReason::ClosedByPeer)];
        assert_eq!(dial(&mut repeats, second(601), &session), 2);
        assert_eq!(repeats.summary(0, &session[1]), None);
        assert_eq!(dial(&mut repeats, second(602), &session), 4);
    }

    #[test]
    fn flood_is_cut_off_for_its_node_alone_and_counted() {
        let rumor = Event::Rumor { id: Hash256([1; 32]), origin: id(1), text: "spam".to_owned() };
        let floods = [
            (rumor, 20),
            (disconnected(DisconnectReason::NoFreeSlot), 5),
            (new_peer(), 500),
            (received(5_000, PaymentStatus::Queued), 1_000),
        ];

        let mut repeats = Repeats::default();
        for (event, burst) in floods {
            let lines = (0..burst + 2).filter(|_| !repeats.is_repeat(second(0), 0, &event)).count();
            assert_eq!(lines, burst, "{event:?}");
            assert!(!repeats.is_repeat(second(0), 1, &event));

            assert!(!repeats.is_repeat(second(60), 0, &event));
            assert_eq!(repeats.summary(0, &event).unwrap(), " (2 similar lines left out)");
        }
    }

    #[test]
    fn large_payment_in_a_block_always_has_its_line() {
        let mut repeats = Repeats::default();
        let payment =
            received(5_000, PaymentStatus::Confirmed { block: Default::default(), height: 1 });
        assert!((0..2_000).all(|_| !repeats.is_repeat(second(0), 0, &payment)));
    }
}
