//! The handshake: which connections become peers.
//!
//! The dialer sends a `Handshake`. The listener answers with a `HandshakeAck`, or with an `Error`
//! that contains the reason.

use super::peer::EndedBy;
use super::{Peer, Peers};
use crate::proto::context::Context;
use crate::proto::limits::{CLOCK_WARNING, SIGN_OF_LIFE};
use crate::proto::{
    ChainTag, CloseReason, ConnectionId, Direction, DisconnectReason, Misbehavior, realm,
};
use crate::util::sanitize;
use crate::wire::limits::{VERSION_HIGHEST, VERSION_LOWEST};
use crate::wire::{ErrorCode, GoodbyeReason, Hello, Message, WireError};
use std::time::Duration;

impl Peers {
    /// Returns whether a new connection may start its handshake, and disconnects it if not.
    pub(crate) fn admit(&mut self, cx: &mut Context, connection: ConnectionId) -> bool {
        let Some(peer) = self.get(&connection) else { return false };
        if let Some(reason) = self.reason_to_refuse(cx, peer) {
            self.disconnect(cx, connection, reason);
            return false;
        }

        // An inbound connection is checked for a duplicate later, when its Hello shows its purpose.
        if peer.takes_outbound_slot() {
            let stays = self.close_duplicate(cx, connection);
            if !stays {
                return false;
            }
        }
        self.check_address_limit(cx, connection)
    }

    /// Returns why this node wants no connection with `peer` at all, if it doesn't.
    fn reason_to_refuse(&self, cx: &Context, peer: &Peer) -> Option<DisconnectReason> {
        if cx.stopping {
            Some(DisconnectReason::ShuttingDown)
        } else if cx.is_offline {
            Some(DisconnectReason::UserRequest)
        } else if let Some(reason) = self.bans.reason(&peer.id, cx.now) {
            Some(DisconnectReason::Banned(reason))
        } else if let Some(reason) = self.bans.address_reason(&peer.address.ip(), cx.now) {
            Some(DisconnectReason::AddressBanned(reason))
        } else if peer.takes_outbound_slot() && !self.is_link_allowed(cx, peer) {
            Some(DisconnectReason::NotNeighbor)
        } else {
            None
        }
    }

    /// Returns whether an inbound connection with a valid Hello becomes a peer, and disconnects it
    /// if not. If there is no free slot, `refer` can first send it the addresses of other nodes.
    pub(crate) fn accept(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        refer: impl FnOnce(&mut Self, &mut Context),
    ) -> bool {
        if self.get(&connection).is_some_and(|peer| !self.is_link_allowed(cx, peer)) {
            self.disconnect(cx, connection, DisconnectReason::NotNeighbor);
            return false;
        }
        self.close_duplicate(cx, connection) && self.take_slot(cx, connection, refer)
    }

    /// Returns whether `peer` passes the allowlist of neighbors, or was reached at an address that
    /// the user gave.
    fn is_link_allowed(&self, cx: &Context, peer: &Peer) -> bool {
        cx.config.may_be_peer(&peer.id)
            || self.values().any(|other| other.id == peer.id && other.given.is_some())
    }

    /// Closes one of two connections with the same peer. Both sides choose the same one: the
    /// connection dialed by the smaller node id stays. But one that does not answer is replaced in
    /// any case, because the other node may have restarted or moved. Query connections do not
    /// count. Returns whether the `new` connection stays.
    fn close_duplicate(&mut self, cx: &mut Context, new: ConnectionId) -> bool {
        let Some(peer) = self.get(&new) else { return false };
        let id = peer.id;
        let duplicate = self.iter().find(|(connection, other)| {
            **connection != new && other.id == id && other.is_known_permanent()
        });
        let Some((&old, old_peer)) = duplicate else { return true };

        let overdue_after = cx.config.timing.ping.min(cx.config.timing.pong);
        let is_old_dead = old_peer.ping.is_overdue(cx.now, overdue_after)
            || old_peer.ping.silence(cx.now, old_peer.times.received) > SIGN_OF_LIFE;
        let is_dialed_by_smaller = (peer.direction == Direction::Outbound) == (cx.id < id);
        let new_stays =
            is_old_dead || (peer.direction != old_peer.direction && is_dialed_by_smaller);

        let (closed, kept) = if new_stays { (old, new) } else { (new, old) };
        tracing::debug!(?closed, ?kept, peer = %id, "two connections with one peer");
        self.disconnect(cx, closed, DisconnectReason::Duplicate);
        if !new_stays {
            // If the old connection is dead, the missing pong lets the next one replace it.
            self.ping_if_idle(cx, old);
        }
        new_stays
    }

    /// Checks a peer's Hello, and the version that it chose as the listener: that has to be the
    /// highest common one. Returns the highest common version, or `None` after refusing the peer.
    pub(crate) fn check_hello(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        hello: &Hello,
        chosen: Option<u16>,
    ) -> Option<u16> {
        let peer = self.get(&connection)?;
        if let Some(HelloFault { code, text, reason }) = find_fault(cx, peer, hello, chosen) {
            self.send(cx, connection, Message::Error { code, text });
            self.close(cx, connection, CloseReason::Graceful(reason));
            return None;
        }

        self.warn_of_clock_difference(cx, hello);
        Some(common_version(hello))
    }

    /// Warns, though not too often, if the clock in a peer's Hello is far from this node's.
    fn warn_of_clock_difference(&mut self, cx: &mut Context, hello: &Hello) {
        let difference = hello.time.abs_diff(cx.clock());
        if difference > CLOCK_WARNING
            && let Some(more) = self.clock_warnings.check(cx.now)
        {
            let difference = humantime::format_duration(Duration::from_secs(difference / 1_000));
            let peer = hello.node.short();
            cx.warn(format!(
                "the clock of {peer} differs from this node's by {difference}{more}: check both \
                 clocks"
            ));
        }
    }

    pub(crate) fn on_handshake_timer(&mut self, cx: &mut Context, connection: ConnectionId) {
        let is_handshaking =
            |peer: &Peer| !peer.is_ready() && !peer.is_querying() && !peer.is_closing();
        if self.get(&connection).is_some_and(is_handshaking) {
            self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::HandshakeTimeout));
        }
    }

    /// Closes the connection of a peer that sent `Goodbye`, recording its reason.
    pub(crate) fn on_goodbye(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        reason: GoodbyeReason,
    ) {
        if let Some(peer) = self.get_mut(&connection) {
            peer.ended_by = Some(EndedBy::Peer(reason));
        }
        self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::Goodbye(reason)));
    }

    /// Closes the connection of a peer that refused this node with an `Error` message.
    pub(crate) fn on_error(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        code: ErrorCode,
        text: &str,
    ) {
        let text = if code == ErrorCode::WrongChain && cx.config.realm.is_some() {
            realm::PEER_IS_OUTSIDE
        } else {
            text
        };
        let reason = DisconnectReason::Refused { code, text: sanitize(text) };
        self.close(cx, connection, CloseReason::Abrupt(reason));
    }

    /// Handles a frame that can't be decoded: sends an error and penalizes the peer, which ends the
    /// connection, since the rest of the stream can't be trusted.
    pub(crate) fn on_malformed(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        error: &WireError,
    ) {
        if self.get(&connection).is_some_and(|peer| !peer.is_closing()) {
            self.send(
                cx,
                connection,
                Message::Error { code: ErrorCode::BadMessage, text: error.to_string() },
            );
            self.penalize(cx, connection, Misbehavior::MalformedFrame);
        }
    }

    /// Counts a message of unknown type, and penalizes the peer if there are too many. A newer peer
    /// may send a few.
    pub(crate) fn on_unknown(&mut self, cx: &mut Context, connection: ConnectionId, bytes: usize) {
        let Some(peer) = self.get_mut(&connection) else { return };
        peer.count_received(bytes);
        if peer.exceeds_unknown_messages() && !peer.is_closing() {
            self.penalize(cx, connection, Misbehavior::UnknownMessages);
        }
    }
}

/// What is wrong with a Hello: the error that its sender gets, and the reason for closing the
/// connection.
struct HelloFault {
    code: ErrorCode,
    text: String,
    reason: DisconnectReason,
}

/// Returns the first thing that is wrong with a peer's Hello, or with the version that it has
/// `chosen` as the listener.
fn find_fault(cx: &Context, peer: &Peer, hello: &Hello, chosen: Option<u16>) -> Option<HelloFault> {
    if hello.node != peer.id {
        return Some(HelloFault {
            code: ErrorCode::WrongIdentity,
            text: "the node id is not the authenticated one".to_owned(),
            reason: DisconnectReason::WrongIdentity,
        });
    }

    if hello.chain != cx.chain || hello.genesis != cx.genesis {
        let ours = ChainTag { chain: cx.chain, genesis: cx.genesis };
        let theirs = ChainTag { chain: hello.chain, genesis: hello.genesis };
        return Some(HelloFault {
            code: ErrorCode::WrongChain,
            text: realm::refusal(cx, hello).to_owned(),
            reason: DisconnectReason::WrongChain { theirs, ours },
        });
    }

    let lowest = hello.version_lowest;
    let highest = hello.version_highest;
    let common = common_version(hello);
    if common < lowest.max(VERSION_LOWEST) {
        let text = format!(
            "we speak versions {VERSION_LOWEST} to {VERSION_HIGHEST}, you {lowest} to {highest}"
        );
        return Some(HelloFault {
            code: ErrorCode::NoCommonVersion,
            text,
            reason: DisconnectReason::NoCommonVersion { lowest, highest },
        });
    }
    if let Some(chosen) = chosen
        && chosen != common
    {
        return Some(HelloFault {
            code: ErrorCode::NoCommonVersion,
            text: format!("version {chosen} was selected, the highest common version is {common}"),
            reason: DisconnectReason::WrongVersion { chosen, highest: common },
        });
    }
    None
}

/// Returns the highest version that neither side's range exceeds. It is common to both only if it
/// isn't below either range.
fn common_version(hello: &Hello) -> u16 {
    hello.version_highest.min(VERSION_HIGHEST)
}
