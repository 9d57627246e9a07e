//! TCP hole punching (Ford, Srisuresh and Kegel 2005, *Peer-to-Peer Communication Across Network
//! Address Translators*).
//!
//! A router accepts replies to packets from inside. So two nodes dial each other at the same
//! moment, from their listening ports, and each router treats the other node's packet as a reply.
//! TCP merges the two dials into one connection (a simultaneous open). A common peer sends both
//! nodes the address, the moment, and which of them begins the handshake. That one is the
//! *initiator*, for which the connection is outbound, and the other is the *responder*.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::dials::DialPurpose;
use crate::proto::discovery::Discovery;
use crate::proto::limits::PUNCH_ATTEMPTS;
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{
    ConnectionId, DialError, Direction, Event, NatTraversal, Output, PunchError, Time,
};
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Introduction, Message};
use rand::seq::IndexedRandom;
use std::time::Duration;

#[derive(Default)]
pub(super) struct Punching {
    /// The hole-punching attempts in progress, by the number of their timers.
    attempts: SmallMap<u64, Attempt>,
    /// The number of failed hole-punching attempts with each node, and when they are forgotten.
    failures: SmallMap<NodeId, (u32, Time)>,
}

struct Attempt {
    introduction: Introduction,
    /// The connection and the id of the peer that made the introduction.
    via: (ConnectionId, NodeId),
    /// When the hole-punching dial began, or `None` while it waits for the agreed moment.
    dialed_at: Option<Time>,
}

impl Punching {
    pub(super) fn len(&self) -> usize {
        self.attempts.len()
    }

    fn find(&self, matches: impl Fn(&Attempt) -> bool) -> Option<u64> {
        self.attempts.iter().find(|(_, attempt)| matches(attempt)).map(|(number, _)| *number)
    }

    /// Ends a hole-punching attempt, and frees its outbound slot.
    fn end(&mut self, cx: &mut Context, number: u64) -> Option<Attempt> {
        let attempt = self.attempts.remove(&number)?;
        cx.dials.reserved_slots -= usize::from(attempt.introduction.initiator);
        Some(attempt)
    }

    /// Returns the nodes with which hole punching is paused after too many failures.
    fn paused(&self) -> impl Iterator<Item = NodeId> {
        self.failures
            .iter()
            .filter(|(_, (count, _))| *count >= PUNCH_ATTEMPTS)
            .map(|(node, _)| *node)
    }
}

fn direction(introduction: &Introduction) -> Direction {
    if introduction.initiator { Direction::Outbound } else { Direction::Inbound }
}

/// Returns whether this node may dial the node that the peer `via` has introduced, and has a use
/// for the connection.
fn is_acceptable(
    cx: &Context,
    peers: &Peers,
    discovery: &Discovery,
    via: &Peer,
    introduction: &Introduction,
) -> bool {
    let node = introduction.node;
    let address = introduction.socket();
    // A peer on the Internet must not direct this node to its own network.
    let may_dial = discovery.is_wanted(cx, &address) && via.range().carries(address.ip());
    let is_banned =
        peers.is_banned(&node, cx.now) || peers.is_address_banned(&address.ip(), cx.now);
    let is_connected = peers.values().any(|peer| peer.id == node && peer.is_known_permanent());
    may_dial && !is_banned && !is_connected && node != cx.id
}

impl Traversal {
    /// Returns whether this node needs hole punching, and the given peer can introduce it to
    /// others.
    fn is_introducer(&self, cx: &Context, connection: ConnectionId, peer: &Peer) -> bool {
        let is_wanted =
            cx.config.traversal == NatTraversal::Punching && cx.config.neighbors.is_none();
        let sees_this_node = peer.direction == Direction::Outbound && !self.is_punched(connection);
        is_wanted
            && sees_this_node
            && peer.capabilities.has(Capabilities::PUNCHING)
            && self.is_blocked_from(peer.range())
    }

    /// Ends a failed hole-punching attempt, and reports its likely cause.
    pub(crate) fn on_punch_failed(&mut self, cx: &mut Context, number: u64, error: DialError) {
        let Some(Attempt { introduction, via: (_, via), .. }) = self.punching.end(cx, number)
        else {
            return;
        };

        let pause = cx.config.timing.punch_pause();
        let (failures, forgotten_at) = self.punching.failures.get_or_default(introduction.node);
        *failures += 1;
        *forgotten_at = cx.now + pause;
        let pause = (*failures >= PUNCH_ATTEMPTS).then_some(pause);

        let reason = match self.verdict.filter(|verdict| verdict.is_translated) {
            Some(verdict) if verdict.address.ip() == introduction.socket().ip() => {
                PunchError::SameRouter
            }
            Some(verdict) if !verdict.keeps_port => PunchError::OwnPortChanges,
            _ if !introduction.keeps_port => PunchError::OtherPortChanges,
            _ => PunchError::Dial(error),
        };
        cx.event(Event::PunchFailed {
            peer: introduction.node,
            address: introduction.socket(),
            direction: direction(&introduction),
            via,
            reason,
            pause,
        });
    }

    /// Returns whether an outbound slot is free for hole punching. Half of the slots are left for
    /// nodes that can introduce this one.
    fn has_slot_to_punch(&self, cx: &Context, peers: &Peers, discovery: &Discovery) -> bool {
        let slots = cx.config.max_outbound;
        let reserved = cx.dials.reserved_slots;
        let punched = peers.iter().filter(|(connection, peer)| {
            peer.takes_outbound_slot() && self.is_punched(**connection)
        });
        punched.count() + reserved < slots / 2 && discovery.taken_slots(cx, peers) < slots
    }

    /// Asks one peer for a hole-punching introduction, if this node is behind a router and has a
    /// free slot.
    pub(super) fn request_introduction(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &Discovery,
    ) {
        self.punching.failures.retain(|_, (_, until)| *until > cx.now);
        let able =
            peers.ready().filter(|(connection, peer)| self.is_introducer(cx, **connection, peer));
        let able: Vec<_> = able
            .map(|(connection, _)| *connection)
            .filter(|connection| self.has_budget(cx, *connection))
            .collect();
        if !self.has_slot_to_punch(cx, peers, discovery) {
            return;
        }
        let Some(&connection) = able.choose(&mut cx.rng) else { return };
        // Name only the nodes that hole punching has reached or tried. A list of the other peers
        // would help an attacker to surround this node.
        let punched = peers
            .iter()
            .filter(|(connection, _)| self.is_punched(**connection))
            .map(|(_, peer)| peer.id);
        let attempted = self.punching.attempts.values().map(|attempt| attempt.introduction.node);
        let except = punched.chain(attempted).chain(self.punching.paused()).take(MAX_IDS).collect();
        self.peer(connection).awaits_introduction = true;
        peers.send(cx, connection, Message::GetIntroduction { except });
    }

    /// Handles a peer's introduction of another node, and schedules a hole-punching dial if it is
    /// acceptable.
    pub(crate) fn on_introduce(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        discovery: &Discovery,
        connection: ConnectionId,
        introduction: Introduction,
    ) {
        let Some(via) = peers.get(&connection) else { return };
        if !self.is_introducer(cx, connection, via) {
            return;
        }
        // This node becomes the initiator only once for each request, and needs an outbound slot
        // for that.
        if introduction.initiator {
            let was_requested = std::mem::take(&mut self.peer(connection).awaits_introduction);
            if !was_requested || !self.has_slot_to_punch(cx, peers, discovery) {
                return;
            }
        }
        if !is_acceptable(cx, peers, discovery, via, &introduction) {
            return;
        }

        // End a responder's attempt with the same node early if its dial has timed out. The
        // initiator learns of the failure sooner, and this introduction may be its next try.
        let timeout = cx.config.timing.connect;
        let is_same = |attempt: &Attempt| {
            attempt.introduction.node == introduction.node
                || attempt.introduction.socket() == introduction.socket()
        };
        let is_over = |attempt: &Attempt| {
            !attempt.introduction.initiator
                && attempt.dialed_at.is_some_and(|at| at + timeout <= cx.now)
        };
        if let Some(number) = self.punching.find(|attempt| is_same(attempt) && is_over(attempt)) {
            self.on_punch_failed(cx, number, DialError::TimedOut);
        }

        let is_paused = self.punching.paused().any(|paused| paused == introduction.node);
        let is_in_progress = self.punching.find(is_same).is_some();
        if is_paused || is_in_progress || !self.has_budget(cx, connection) {
            return;
        }

        self.charge(cx, connection);
        cx.dials.reserved_slots += usize::from(introduction.initiator);
        let number = cx.next_request();
        let attempt = Attempt { introduction, via: (connection, via.id), dialed_at: None };
        self.punching.attempts.insert(number, attempt);
        let delay = Duration::from_millis(introduction.delay.into()).min(timeout);
        cx.set_timer(delay, Timer::Punch(number));
    }

    /// Handles the timer of a hole-punching attempt: dials at the agreed moment, or fails the
    /// attempt at its deadline.
    pub(crate) fn on_punch_timer(&mut self, cx: &mut Context, number: u64) {
        if cx.stopping {
            return;
        }
        let Some(attempt) = self.punching.attempts.get_mut(&number) else { return };
        if attempt.dialed_at.is_some() {
            return self.on_punch_failed(cx, number, DialError::TimedOut);
        }

        attempt.dialed_at = Some(cx.now);
        let address = attempt.introduction.socket();
        if attempt.introduction.initiator {
            return cx.dial_from_port(address, DialPurpose::Punch(number));
        }
        // The responder's dial has no result of its own, because its connection arrives as an
        // inbound one. So the timer is set again, as the deadline.
        cx.out.push(Output::DialFromPort { address, direction: Direction::Inbound });
        cx.set_timer(cx.config.timing.connect + cx.config.timing.handshake, Timer::Punch(number));
    }

    /// Completes the hole-punching attempt that a new inbound connection belongs to, if there is
    /// one.
    pub(super) fn on_punch_accepted(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers.get(&connection) else { return };
        let number = self.punching.find(|Attempt { introduction, .. }| {
            !introduction.initiator
                && introduction.node == peer.id
                && introduction.socket() == peer.address
        });
        if let Some(number) = number {
            self.on_punch_connected(cx, peers, connection, number);
        }
    }

    /// Completes a hole-punching attempt that has made a connection. Returns false if it reached
    /// the wrong node.
    pub(crate) fn on_punch_connected(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        number: u64,
    ) -> bool {
        let Some(peer) = peers.get_mut(&connection) else { return false };
        self.peer(connection).is_punched = true;
        peer.listens = None;

        let expected = self.punching.attempts.get(&number).map(|attempt| attempt.introduction.node);
        if expected != Some(peer.id) {
            self.on_punch_failed(
                cx,
                number,
                DialError::Failed("another node answers at this address".to_owned()),
            );
            return false;
        }
        if let Some(Attempt { via: (common, via), .. }) = self.punching.end(cx, number) {
            self.punching.failures.remove(&peer.id);
            self.refund(common);
            cx.event(Event::Punched { connection, peer: peer.id, direction: peer.direction, via });
        }
        true
    }
}
