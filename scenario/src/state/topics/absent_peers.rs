//! The peers that a node isn't connected to: those that it dials, and those that left.
//!
//! An absent peer is either a *former* peer, whose id is known, or an *unreached* address, at which
//! no handshake has succeeded. Each sort has its own limit. There is at most one entry for an
//! address, and it is removed when the peer connects.
//!
//! If two nodes have two connections, one is closed, often before the handshake of the other is
//! complete. Such a *handover* is no departure, unless the peer is still missing after
//! [`HANDOVER`].

use crate::state::limits::{FORMER_PEERS, HANDOVER, UNREACHED_PEERS};
use crate::state::model::{self, Absence, EndedBy, NodeSnapshot, Peer, Reason, ReasonKind};
use crate::state::records::Happening;
use crate::state::topics::context::Context;
use crate::state::topics::messages::{LinkTraffic, Traffic};
use crate::state::topics::names::address_name;
use crate::state::topics::output::Shared;
use crate::state::topics::peers::{
    Connection, Connections, ended_by, is_handover, is_orderly, is_other_chain,
};
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, DialError, DisconnectReason, Event};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::time::Duration;

/// The peers that a node is dialing or that have left, newest first.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct AbsentPeers(Vec<Shared<AbsentPeer, model::AbsentPeer>>);

#[derive(Clone, Serialize, Deserialize)]
struct AbsentPeer {
    name: String,
    /// The peer's id, or `None` for an unreached address.
    id: Option<NodeId>,
    address: SocketAddr,
    absence: Absence,
    /// When the peer left, or when its address was first dialed.
    since: RunTime,
    next_attempt: Option<RunTime>,
    has_other_chain: bool,
    last_seen: Option<Box<LastSeen>>,
    /// Whether the connection broke, rather than being closed in order. `None` means no.
    was_lost: Option<bool>,
    ended_by: Option<EndedBy>,
    /// Whether the connection was closed as a duplicate, and the peer's other connection may yet
    /// take over. `None` means no.
    is_in_handover: Option<bool>,
}

/// A connection at the moment when it ended.
#[derive(Clone, Serialize, Deserialize)]
struct LastSeen {
    number: ConnectionId,
    connection: Connection,
    traffic: LinkTraffic,
}

/// Whether the outcome of a dial replaces the reason that is already listed for its address.
#[derive(Clone, Copy)]
enum Precedence {
    /// A failed dial replaces the reason of an earlier failed dial, but not the reason why the peer
    /// left, which is more informative. A dial without a result yet replaces neither.
    Usual,
    /// The dial's outcome replaces any listed reason, because the peer has returned with other
    /// settings, or has banned the node.
    Overriding,
}

impl AbsentPeers {
    /// Updates the absent peers from an event. `connections` and `links` must be as they were
    /// before the event.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        connections: &Connections,
        links: &Traffic,
    ) {
        let at = context.at;
        match event {
            Event::Started { .. } => self.0.clear(),

            // Ignore a dial to a peer that has connected to this node in the meantime.
            Event::Connecting { address } | Event::DialFailed { address, .. }
                if connections.has_peer_at(*address) => {}
            Event::PunchFailed { peer, .. } if connections.has_peer(*peer) => {}

            Event::Connecting { address } => {
                self.note_attempt(
                    AbsentPeer::new(at, *address, Absence::Dialing),
                    Precedence::Usual,
                );
            }
            Event::DialFailed { address, reason, retry_in } => {
                self.note_failed_dial(at, *address, reason, *retry_in);
            }
            Event::PunchFailed { peer, address, reason, pause, .. } => {
                let absence =
                    Absence::Refused(Reason::other(&format!("hole punching failed: {reason}")));
                let mut attempt = AbsentPeer::new(at, *address, absence);
                attempt.id = Some(*peer);
                attempt.next_attempt = pause.map(|pause| at + pause);

                // The peer may be listed under another address.
                self.0.retain(|known| known.id != attempt.id);
                self.insert(attempt);
            }

            Event::AddressForgotten { address } => self.remove(*address),
            Event::NewPeer { peer, address, .. } => {
                self.0.retain(|known| known.id != Some(*peer) && known.address != *address);
            }

            Event::Disconnected { connection, address, reason, traffic, .. } => {
                let Some(closed) = connections.get(*connection) else { return };

                if connections.is_duplicate(*connection) {
                    // The peer isn't absent, because it has another connection.
                    self.remove(closed.address());
                } else if closed.is_ready() {
                    let link = links.link(*connection);
                    let traffic = link.map(|link| link.closed(at, traffic)).unwrap_or_default();
                    let last_seen =
                        LastSeen { number: *connection, connection: closed.clone(), traffic };
                    self.note_departure(at, last_seen, reason);
                } else if closed.is_outbound() && !connections.has_peer_at(*address) {
                    self.note_failed_handshake(at, *address, reason);
                }
            }
            _ => {}
        }
    }

    fn note_failed_dial(
        &mut self,
        at: RunTime,
        address: SocketAddr,
        error: &DialError,
        retry_in: Duration,
    ) {
        let mut attempt = AbsentPeer::new(at, address, Absence::Refused(error.into()));
        attempt.next_attempt = Some(at + retry_in);

        let precedence = match error {
            DialError::Incompatible(_) => Precedence::Overriding,
            _ => Precedence::Usual,
        };
        self.note_attempt(attempt, precedence);
    }

    /// Records the end of a peer's only established connection.
    fn note_departure(&mut self, at: RunTime, last_seen: LastSeen, reason: &DisconnectReason) {
        let closed = &last_seen.connection;
        let mut peer = AbsentPeer::new(at, closed.address(), Absence::Left(reason.into()));
        closed.name().clone_into(&mut peer.name);
        peer.id = Some(closed.id());
        peer.was_lost = Some(!is_orderly(reason));
        peer.ended_by = Some(ended_by(reason));
        peer.is_in_handover = Some(is_handover(reason));
        peer.last_seen = Some(Box::new(last_seen));
        self.insert(peer);
    }

    /// Returns whether a peer's connection was closed as a duplicate, and its other one may yet
    /// take over.
    pub(crate) fn awaits_handover(&self, id: NodeId) -> bool {
        self.0.iter().any(|known| known.id == Some(id) && known.is_in_handover())
    }

    /// Gives up on a peer whose connection was closed as a duplicate, and whose other connection
    /// hasn't become ready in time. Returns the peer's departure, with the time at which the first
    /// connection ended.
    pub(crate) fn fail_handover(&mut self, now: RunTime) -> Option<(RunTime, Happening)> {
        let oldest_overdue = self
            .0
            .iter_mut()
            .rfind(|known| known.is_in_handover() && now.since(known.since) >= HANDOVER)?;
        let peer = oldest_overdue.edit();
        peer.is_in_handover = Some(false);

        let (Absence::Left(reason) | Absence::Refused(reason)) = &peer.absence else { return None };
        let named = peer.last_seen.as_ref()?.connection.named();
        let departure =
            Happening::Left { peer: named, reason: reason.clone(), ended_by: peer.ended_by };
        Some((peer.since, departure))
    }

    /// Records a dial that got a connection, which ended before the handshake was complete.
    fn note_failed_handshake(
        &mut self,
        at: RunTime,
        address: SocketAddr,
        reason: &DisconnectReason,
    ) {
        let has_other_chain = is_other_chain(reason);
        let reason = match reason {
            DisconnectReason::Refused { text, .. } if has_other_chain => Reason::other(text),
            DisconnectReason::WrongChain { .. } => {
                Reason::other("it uses a different --network or --chain")
            }
            _ => reason.into(),
        };
        let precedence = if has_other_chain || reason.kind() == ReasonKind::Banned {
            Precedence::Overriding
        } else {
            Precedence::Usual
        };

        let mut attempt = AbsentPeer::new(at, address, Absence::Refused(reason));
        attempt.has_other_chain = has_other_chain;
        self.note_attempt(attempt, precedence);
    }

    /// Records an attempt to dial a peer. If the address is already listed, `precedence` decides
    /// whether the outcome replaces the listed reason for the peer's absence.
    fn note_attempt(&mut self, attempt: AbsentPeer, precedence: Precedence) {
        let Some(known) = self.0.iter_mut().find(|known| known.address == attempt.address) else {
            self.insert(attempt);
            return;
        };

        let known = known.edit();
        known.next_attempt = attempt.next_attempt;

        let has_failed = attempt.absence != Absence::Dialing;
        let has_left = matches!(known.absence, Absence::Left(_));
        let replaces_reason = match precedence {
            Precedence::Usual => has_failed && !has_left,
            Precedence::Overriding => true,
        };
        if replaces_reason {
            known.absence = attempt.absence;
            known.has_other_chain = attempt.has_other_chain;
        }
    }

    /// Adds an absent peer, replacing any entry for its address. Former peers and unreached
    /// addresses have separate limits, and the oldest entry of the same sort is evicted if there
    /// are too many.
    fn insert(&mut self, peer: AbsentPeer) {
        let is_former = peer.is_former();
        self.remove(peer.address);
        self.0.insert(0, Shared::new(peer));

        let limit = if is_former { FORMER_PEERS } else { UNREACHED_PEERS };
        let mut same_sort =
            self.0.iter().enumerate().filter(|(_, known)| known.is_former() == is_former);
        if let Some((oldest, _)) = same_sort.nth(limit) {
            self.0.remove(oldest);
        }
    }

    fn remove(&mut self, address: SocketAddr) {
        self.0.retain(|known| known.address != address);
    }

    pub(crate) fn stop(&mut self) {
        self.0.clear();
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        let absent = self.0.iter().filter(|peer| !peer.is_in_handover());
        node.absent_peers = absent.map(|peer| peer.share(AbsentPeer::output)).collect();
    }
}

impl AbsentPeer {
    fn new(since: RunTime, address: SocketAddr, absence: Absence) -> Self {
        Self {
            name: address_name(address),
            id: None,
            address,
            absence,
            since,
            next_attempt: None,
            has_other_chain: false,
            last_seen: None,
            was_lost: None,
            ended_by: None,
            is_in_handover: None,
        }
    }

    /// Returns whether this is a former peer, rather than an unreached address. The target of a
    /// failed hole punch counts as one too, because its id is known.
    const fn is_former(&self) -> bool {
        self.id.is_some()
    }

    fn is_in_handover(&self) -> bool {
        self.is_in_handover == Some(true)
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
            was_lost: self.was_lost == Some(true),
            ended_by: self.ended_by,
            last_seen: self
                .last_seen
                .as_ref()
                .map(|last_seen| Box::new(last_seen.output(self.since))),
        }
    }
}

impl LastSeen {
    fn output(&self, at: RunTime) -> Peer {
        let mut peer = self.connection.output(self.number, at);
        self.traffic.fill(&mut peer);
        // Clear the health and the used rate, which only mean something for an open connection.
        Peer { health: None, rate_used: 0, ..peer }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::Direction;
    use std::assert_matches;
    use std::time::Duration;

    #[test]
    fn neither_former_peers_nor_dead_addresses_displace_the_others() {
        let mut run = Run::new(1);
        for peer in 1..=FORMER_PEERS as u32 + 1 {
            run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound);
            run.disconnect(200, 0, peer, peer.into());
        }
        for port in 0..=UNREACHED_PEERS as u16 {
            run.event(300, 0, Event::Connecting { address: ([10, 0, 0, 1], port).into() });
        }

        let snapshot = run.snapshot(400);
        let (former, unreached): (Vec<_>, Vec<_>) =
            snapshot.nodes[0].absent_peers.iter().partition(|peer| peer.id.is_some());
        assert_eq!((former.len(), unreached.len()), (FORMER_PEERS, UNREACHED_PEERS));
        assert!(former.iter().all(|peer| {
            peer.last_seen.as_ref().is_some_and(|seen| Some(&seen.id) == peer.id.as_ref())
        }));
    }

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
        let [peer] = &snapshot.nodes[0].absent_peers[..] else {
            panic!("{:?}", snapshot.nodes[0].absent_peers)
        };
        assert_eq!((peer.name.as_str(), peer.since), (":8007", Duration::from_secs(1)));
        assert_matches!(peer.absence, Absence::Left(_), "{peer:?}");

        run.connect_end(3_000, 0, id(7), 2, Direction::Inbound);
        assert_eq!(run.snapshot(3_500).nodes[0].absent_peers, []);

        run.event(
            4_000,
            0,
            Event::DialFailed {
                address,
                reason: DialError::TimedOut,
                retry_in: Duration::from_secs(1),
            },
        );
        assert_eq!(run.snapshot(4_500).nodes[0].absent_peers, [], "its own dial was faster");
    }
}
