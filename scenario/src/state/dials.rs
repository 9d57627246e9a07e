//! Counts the dials of a node, and why they fail.

use super::absent_peers::is_other_chain;
use super::model::Direction;
use super::node_view::NodeView;
use rumormill_node::proto::{DialError, DisconnectReason, Event};

/// Applies an event, before it changes the connections of the node.
pub(super) fn count(view: &mut NodeView, event: &Event) {
    let reason = match event {
        Event::Connecting { .. } => return view.node.dials.attempts = view.node.dials.attempts.saturating_add(1),
        Event::DialFailed { reason, .. } => of_dial(reason),
        Event::Disconnected { connection, reason, .. } => {
            let peer = view.connections.get(*connection).map(|connection| &connection.peer);
            match reason {
                _ if !peer.is_some_and(|peer| peer.direction == Direction::Outbound && !peer.is_ready) => return,
                // The node has the peer, or no longer wants one.
                DisconnectReason::Duplicate | DisconnectReason::ShuttingDown => return,
                _ if is_other_chain(reason) => "other-chain",
                _ => "handshake",
            }
        }
        _ => return,
    };
    let count = view.node.dials.failures.entry(reason.to_owned()).or_default();
    *count = count.saturating_add(1);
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
    use crate::state::model::Dials;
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
        run.event(30, 0, Event::Connected { connection: ConnectionId(1), address, direction: Direction::Outbound, peer: id(7) });
        run.disconnect(40, 0, 7, 1);
        run.connect_end(50, 0, id(7), 2, Direction::Outbound);
        run.disconnect(60, 0, 7, 2);
        let failures = ["handshake", "refused", "timeout"].map(|reason| (reason.to_owned(), 1));
        assert!(failures.iter().all(|(reason, _)| Dials::REASONS.contains(&reason.as_str())));
        assert_eq!(run.snapshot(70).nodes[0].dials, Dials { attempts: 4, failures: failures.into() });
    }
}
