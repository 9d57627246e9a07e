//! The peers that a node isn't connected to: those that it dials, and those that left.

use super::connections::{Connection, Connections};
use crate::state::limits::ABSENT_PEERS;
use crate::state::model::{self, Absence, Node};
use crate::state::topics::context::Context;
use crate::state::topics::names::address_name;
use crate::state::topics::output::Shared;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{DialError, DisconnectReason, Event};
use rumormill_node::wire::{ErrorCode, GoodbyeReason};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// Newest first.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct AbsentPeers(Vec<Shared<AbsentPeer, model::AbsentPeer>>);

#[derive(Clone, Serialize, Deserialize)]
struct AbsentPeer {
    name: String,
    id: Option<NodeId>,
    address: SocketAddr,
    absence: Absence,
    since: RunTime,
    next_attempt: Option<RunTime>,
    has_other_chain: bool,
}

impl AbsentPeers {
    /// `connections` are those from before the event.
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event, connections: &Connections) {
        let at = context.at;
        match event {
            Event::Started { .. } => self.0.clear(),
            // The peer has dialed in meanwhile.
            Event::Connecting { address } | Event::DialFailed { address, .. } if connections.has_peer_at(*address) => {}
            Event::PunchFailed { peer, .. } if connections.has_peer(*peer) => {}

            Event::Connecting { address } => self.note_attempt(AbsentPeer::new(at, *address, Absence::Dialing), false),
            Event::DialFailed { address, reason, retry_in } => {
                let mut attempt = AbsentPeer::new(at, *address, Absence::Refused(reason.to_string()));
                attempt.next_attempt = Some(at + *retry_in);
                self.note_attempt(attempt, matches!(reason, DialError::Incompatible(_)));
            }
            Event::PunchFailed { peer, address, reason, pause, .. } => {
                let mut attempt = AbsentPeer::new(at, *address, Absence::Refused(format!("hole punching failed: {reason}")));
                attempt.id = Some(*peer);
                attempt.next_attempt = pause.map(|pause| at + pause);
                self.0.retain(|known| known.id != attempt.id);
                self.insert(attempt);
            }
            Event::AddressForgotten { address } => self.remove(*address),
            Event::NewPeer { peer, address, .. } => self.0.retain(|known| known.id != Some(*peer) && known.address != *address),
            Event::Disconnected { connection, address, reason, .. } if let Some(closed) = connections.get(*connection) => {
                if connections.is_duplicate(*connection) {
                    self.remove(closed.address());
                } else if closed.is_ready() {
                    self.note_departure(at, closed, reason);
                } else if closed.is_outbound() && !connections.has_peer_at(*address) {
                    self.note_failed_handshake(at, *address, reason);
                }
            }
            _ => {}
        }
    }

    fn note_departure(&mut self, at: RunTime, closed: &Connection, reason: &DisconnectReason) {
        let peer = AbsentPeer::new(at, closed.address(), Absence::Left(why_left(reason)));
        self.insert(AbsentPeer { name: closed.name().to_owned(), id: Some(closed.id()), ..peer });
    }

    fn note_failed_handshake(&mut self, at: RunTime, address: SocketAddr, reason: &DisconnectReason) {
        let has_other_chain = is_other_chain(reason);
        let text = if has_other_chain { "it has another --network or --chain".to_owned() } else { reason.to_string() };
        self.note_attempt(
            AbsentPeer { has_other_chain, ..AbsentPeer::new(at, address, Absence::Refused(text)) },
            has_other_chain,
        );
    }

    /// Why a peer left, or why the last attempt failed, says more than that the node dials again. Only a peer that has returned with other
    /// settings has a better reason.
    fn note_attempt(&mut self, attempt: AbsentPeer, is_mismatch: bool) {
        let Some(known) = self.0.iter_mut().find(|known| known.address == attempt.address) else {
            return self.insert(attempt);
        };

        let known = known.edit();
        known.next_attempt = attempt.next_attempt;
        if is_mismatch || attempt.absence != Absence::Dialing && !matches!(known.absence, Absence::Left(_)) {
            known.absence = attempt.absence;
            known.has_other_chain = attempt.has_other_chain;
        }
    }

    fn insert(&mut self, peer: AbsentPeer) {
        self.remove(peer.address);
        self.0.insert(0, Shared::new(peer));

        if self.0.len() > ABSENT_PEERS {
            // Addresses from other nodes are often dead, and must not displace the peers that the node had.
            let oldest = self.0.iter().rposition(|known| known.id.is_none()).unwrap_or(ABSENT_PEERS);
            self.0.remove(oldest);
        }
    }

    fn remove(&mut self, address: SocketAddr) {
        self.0.retain(|known| known.address != address);
    }

    pub(crate) fn stop(&mut self) {
        self.0.clear();
    }

    pub(crate) fn fill(&self, node: &mut Node) {
        node.absent_peers = self.0.iter().map(|peer| peer.share(AbsentPeer::output)).collect();
    }
}

impl AbsentPeer {
    fn new(since: RunTime, address: SocketAddr, absence: Absence) -> Self {
        Self { name: address_name(address), id: None, address, absence, since, next_attempt: None, has_other_chain: false }
    }

    fn output(&self) -> model::AbsentPeer {
        model::AbsentPeer {
            name: self.name.clone(),
            id: self.id.map(|id| id.to_string()),
            address: self.address.to_string(),
            absence: self.absence.clone(),
            since: self.since.output(),
            next_attempt: self.next_attempt.map(RunTime::output),
            has_other_chain: self.has_other_chain,
        }
    }
}

/// Whether one of the two ends has found that they are on different chains.
pub(super) const fn is_other_chain(reason: &DisconnectReason) -> bool {
    matches!(reason, DisconnectReason::WrongChain { .. } | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. })
}

/// Why a connection ended, with few words for the most common reason.
pub(crate) fn why_left(reason: &DisconnectReason) -> String {
    if *reason == DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown) { "it shut down".to_owned() } else { reason.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::Direction;
    use std::time::Duration;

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

        run.event(4_000, 0, Event::DialFailed { address, reason: DialError::TimedOut, retry_in: Duration::from_secs(1) });
        assert_eq!(run.snapshot(4_500).nodes[0].absent_peers, [], "its own dial was faster");
    }
}
