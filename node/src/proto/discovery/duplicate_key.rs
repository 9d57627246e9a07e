//! Connections to this node's own id: the node dialed itself, or another node runs with a copy of
//! its key.
//!
//! Another node is detected when the two connect to each other, or when one of its peers refuses
//! this node as a duplicate.

use super::Discovery;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{
    DUPLICATE_KEY_PONGS, DUPLICATE_KEY_RETRY, DUPLICATE_REDIAL, REFUSING_PEERS, SLOW_PEER_REFUSALS,
};
use crate::proto::peers::{EndedBy, Peer, Peers, Phase};
use crate::proto::timers::Timer;
use crate::proto::{CloseReason, ConnectionId, Direction, DisconnectReason, Time};
use crate::small_map::SmallMap;
use crate::util::LogThrottle;
use std::net::SocketAddr;

/// The label with which the warning begins that another node has this node's key.
pub const DUPLICATE_KEY_WARNING: &str = "duplicate node key";

#[derive(Default)]
pub(super) struct DuplicateKey {
    /// Peers that refuse this node as a duplicate although it has no other connection with them,
    /// and since when.
    pub(super) refusing: SmallMap<NodeId, Time>,
    /// Peers whose last connection timed out, each with the time until which its refusals are not
    /// taken as a sign of a duplicate key.
    slow: SmallMap<NodeId, Time>,
    warnings: LogThrottle,
}

impl DuplicateKey {
    fn report(&mut self, cx: &mut Context, place: &str, then: &str) {
        if let Some(more) = self.warnings.check(cx.now) {
            cx.warn(format!(
                "{DUPLICATE_KEY_WARNING}: another node with this node's key {place}{more}. Stop \
                 one of the two. To run both, start one with an empty --data-dir, where it gets a \
                 key of its own. Keep identity.key: it holds the coins{then}"
            ));
        }
    }
}

impl Discovery {
    /// Handles a new connection whose remote id is this node's own.
    ///
    /// If the node dialed itself, both ends of the connection arrive here. If the other end has not
    /// arrived by the handshake deadline, it belongs to another node with the same key.
    pub(crate) fn on_own_id(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(direction) = peers.get(&connection).map(|peer| peer.direction) else { return };
        let is_other_end =
            |peer: &Peer| peer.id == cx.id && peer.direction != direction && !peer.is_closing();
        let Some(other) =
            peers.iter().find(|(_, peer)| is_other_end(peer)).map(|(other, _)| *other)
        else {
            return cx.set_timer(cx.config.timing.handshake, Timer::Handshake(connection));
        };
        for end in [connection, other] {
            if let Some(peer) = peers.get_mut(&end) {
                peer.ended_by = Some(EndedBy::ThisNode);
                if peer.direction == Direction::Outbound {
                    self.book.add_own(&peer.address);
                }
            }
            peers.close(cx, end, CloseReason::Abrupt(DisconnectReason::OwnAddress));
        }
    }

    /// Warns that another node uses this node's key. Called when a connection whose remote id is
    /// this node's own has ended, and was not the node dialing itself.
    pub(crate) fn on_duplicate_key(&mut self, cx: &mut Context, peer: &Peer) {
        match peer.direction {
            Direction::Outbound => {
                self.postpone(cx, peer.address, &format!("runs at {}", peer.address))
            }
            // The warning names only the IP address, since an inbound connection doesn't come from
            // the listening port.
            Direction::Inbound => {
                self.duplicate_key.report(cx, &format!("runs at {}", peer.address.ip()), "")
            }
        }
    }

    /// Handles a peer that refused this node because it already has a connection with the same id.
    /// Reports a duplicate key if the refusals last too long.
    pub(super) fn on_refused_as_duplicate(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
    ) {
        let Some(&Peer { id, address, .. }) = peers.get(&connection) else { return };

        // The refusal has an innocent reason if this node really has another connection with the
        // peer, or had one that timed out a moment ago.
        if peers.iter().any(|(other, peer)| *other != connection && peer.id == id) {
            return;
        }
        let DuplicateKey { refusing, slow, .. } = &mut self.duplicate_key;
        if slow.get(&id).is_some_and(|until| cx.now < *until) {
            refusing.remove(&id);
            return;
        }

        if refusing.len() >= REFUSING_PEERS && !refusing.contains_key(&id) {
            return;
        }
        let since = *refusing.get_or_insert_with(id, || cx.now);

        // Brief refusals prove nothing: after this node has crashed and restarted, its peers need a
        // missing pong to notice that the old connection is dead.
        if cx.now.since(since) > cx.config.timing.pong * DUPLICATE_KEY_PONGS {
            self.postpone(cx, address, &format!("is connected to {} ({address})", id.short()));
        }
    }

    /// Remembers a peer whose connection ended in a timeout. Such a peer learns of the end late,
    /// and may refuse new connections as duplicates until then.
    pub(super) fn note_end(&mut self, peer: &Peer, now: Time) {
        let is_slow = matches!(
            &peer.phase,
            Phase::Closing(DisconnectReason::PingTimeout(_) | DisconnectReason::HandshakeTimeout)
        );
        if is_slow {
            let slow = &mut self.duplicate_key.slow;
            slow.retain(|_, until| now < *until);
            if slow.len() < REFUSING_PEERS {
                slow.insert(peer.id, now + SLOW_PEER_REFUSALS);
            }
        }
    }

    /// Redials a peer soon if it has just begun to refuse this node as a duplicate. The peer may
    /// still hold a connection from before this node restarted. Only a new dial replaces that
    /// connection, so the dial must not wait for a long backoff.
    pub(super) fn redial_if_refused(&mut self, peer: &Peer, now: Time) {
        if self
            .duplicate_key
            .refusing
            .get(&peer.id)
            .is_some_and(|since| now.since(*since) <= DUPLICATE_REDIAL)
        {
            self.book.hasten(&peer.address, now + DUPLICATE_REDIAL);
        }
    }

    /// Reports another node with the same key, and does not dial `address` for a while.
    fn postpone(&mut self, cx: &mut Context, address: SocketAddr, place: &str) {
        self.book.postpone(&address, cx.now + DUPLICATE_KEY_RETRY);
        let then = format!(". Next attempt in {} min", DUPLICATE_KEY_RETRY.as_secs() / 60);
        self.duplicate_key.report(cx, place, &then);
    }
}
