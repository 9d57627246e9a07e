//! Keeps the peers of a node that are not connected: those that it dials, and those that left.

use super::limits::ABSENT_PEERS;
use super::model::{Absence, AbsentPeer, Direction};
use super::names::address_name;
use super::node_view::NodeView;
use rumormill_node::proto::{DialError, DisconnectReason, Event};
use rumormill_node::wire::{ErrorCode, GoodbyeReason};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// Applies an event, before it changes the connections of the node.
pub(super) fn update(view: &mut NodeView, at: Duration, event: &Event) {
    let absent = &mut view.node.absent_peers;
    let dialed = |address: &SocketAddr, absence| AbsentPeer {
        name: address_name(*address),
        id: None,
        address: address.to_string(),
        absence,
        since: at,
        next_attempt: None,
        has_other_chain: false,
    };
    match event {
        Event::Connecting { address } => note_attempt(absent, dialed(address, Absence::Dialing), false),
        Event::DialFailed { address, reason, retry_in } => {
            let next_attempt = Some(at.saturating_add(*retry_in));
            let attempt = AbsentPeer { next_attempt, ..dialed(address, Absence::Refused(reason.to_string())) };
            note_attempt(absent, attempt, matches!(reason, DialError::Incompatible(_)));
        }
        Event::PunchFailed { peer, address, reason, pause, .. } => {
            let (id, next_attempt) = (Some(peer.to_string()), pause.map(|pause| at.saturating_add(pause)));
            absent.retain(|known| known.id != id);
            insert(
                absent,
                AbsentPeer { id, next_attempt, ..dialed(address, Absence::Refused(format!("hole punching failed: {reason}"))) },
            );
        }
        Event::AddressForgotten { address } => absent.retain(|known| known.address != address.to_string()),
        Event::NewPeer { peer, address, .. } => {
            let (id, address) = (Some(peer.to_string()), address.to_string());
            absent.retain(|known| known.id != id && known.address != address);
        }
        Event::Disconnected { connection, address, reason, .. } => {
            let Some(peer) = view.connections.get(*connection).map(|connection| &connection.peer) else { return };
            // Of two connections with the same peer, one is closed.
            let is_connected = view
                .connections
                .list
                .iter()
                .filter(|other| other.peer.id == peer.id)
                .any(|other| other.peer.is_ready && other.peer.connection != peer.connection);
            if is_connected {
                absent.retain(|known| known.address != peer.address);
            } else if peer.is_ready {
                let (name, id, absence) = (peer.name.clone(), Some(peer.id.clone()), Absence::Left(why_left(reason)));
                insert(absent, AbsentPeer { name, id, address: peer.address.clone(), ..dialed(address, absence) });
            } else if peer.direction == Direction::Outbound {
                let has_other_chain = is_other_chain(reason);
                let text = if has_other_chain { "it has another --network or --chain".to_owned() } else { reason.to_string() };
                note_attempt(absent, AbsentPeer { has_other_chain, ..dialed(address, Absence::Refused(text)) }, has_other_chain);
            }
        }
        _ => {}
    }
}

/// Whether one of the two ends has found that they are on different chains.
pub(super) const fn is_other_chain(reason: &DisconnectReason) -> bool {
    matches!(reason, DisconnectReason::WrongChain { .. } | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. })
}

/// Why a connection ended, with few words for the most common reason.
pub(super) fn why_left(reason: &DisconnectReason) -> String {
    if *reason == DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown) { "it shut down".to_owned() } else { reason.to_string() }
}

/// Why a peer left, or why the last attempt failed, says more than that the node dials again. Only a peer that has returned with other
/// settings has a better reason.
fn note_attempt(absent: &mut Vec<Arc<AbsentPeer>>, attempt: AbsentPeer, is_mismatch: bool) {
    let Some(known) = absent.iter_mut().find(|known| known.address == attempt.address) else { return insert(absent, attempt) };
    let known = Arc::make_mut(known);
    known.next_attempt = attempt.next_attempt;
    if is_mismatch || attempt.absence != Absence::Dialing && !matches!(known.absence, Absence::Left(_)) {
        (known.absence, known.has_other_chain) = (attempt.absence, attempt.has_other_chain);
    }
}

fn insert(absent: &mut Vec<Arc<AbsentPeer>>, peer: AbsentPeer) {
    absent.retain(|known| known.address != peer.address);
    absent.insert(0, Arc::new(peer));
    if absent.len() > ABSENT_PEERS {
        // Addresses from other nodes are often dead, and must not displace the peers that the node had.
        let oldest = absent.iter().rposition(|known| known.id.is_none()).unwrap_or(ABSENT_PEERS);
        absent.remove(oldest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::{Run, id};

    #[test]
    fn peer_that_left_is_listed_until_it_returns() {
        let (mut run, address) = (Run::new(1), "127.0.0.1:8007".parse().unwrap());
        run.started(0, 0, 0);
        run.event(100, 0, Event::Connecting { address });
        assert_eq!(run.snapshot(200).nodes[0].absent_peers[0].absence, Absence::Dialing);
        run.connect_end(300, 0, id(7), 1, Direction::Outbound);
        assert_eq!(run.snapshot(400).nodes[0].absent_peers, []);

        run.disconnect(1_000, 0, 7, 1);
        run.event(2_000, 0, Event::Connecting { address });
        let snapshot = run.snapshot(2_500);
        let [peer] = &snapshot.nodes[0].absent_peers[..] else { panic!("{:?}", snapshot.nodes[0].absent_peers) };
        assert_eq!((peer.name.as_str(), peer.since), (":8007", Duration::from_secs(1)));
        assert!(matches!(peer.absence, Absence::Left(_)), "{peer:?}");

        run.connect_end(3_000, 0, id(7), 2, Direction::Inbound);
        assert_eq!(run.snapshot(3_500).nodes[0].absent_peers, []);
    }
}
