//! The rendezvous side of hole punching. It tells each of two peers the address at which it sees
//! the other, and relays nothing else.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, NatTraversal, Time};
use crate::wire::{Capabilities, Introduction, Message, mapped};
use rand::seq::IndexedRandom;
use std::time::Duration;

/// A peer behind a router that can be introduced to another one for hole punching.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    connection: ConnectionId,
    peer: &'a Peer,
    /// The port on which the peer listens, and at which this node failed to dial it.
    blocked_port: u16,
}

impl Candidate<'_> {
    /// Returns the introduction that tells `receiver` where and when to dial this peer, without
    /// making it the initiator.
    fn introduce_to(self, receiver: &Peer) -> Introduction {
        let address = self.peer.address;
        // The nearer peer waits until the message has reached the other one.
        let delay = one_way(self.peer).saturating_sub(one_way(receiver));

        Introduction {
            node: self.peer.id,
            ip: mapped(address.ip()),
            port: address.port(),
            keeps_port: address.port() == self.blocked_port,
            initiator: false,
            delay: u16::try_from(delay.as_millis()).unwrap_or(u16::MAX),
        }
    }
}

impl Traversal {
    /// Handles a peer's request for a hole-punching partner: picks one among the peers that this
    /// node has failed to dial, and introduces the two.
    pub(crate) fn on_get_introduction(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        except: &[NodeId],
    ) {
        if cx.config.traversal != NatTraversal::Punching {
            return;
        }

        let mut candidates: Vec<_> = peers
            .ready()
            .filter_map(|(connection, peer)| self.candidate(*connection, peer, cx.now))
            .collect();
        let Some(&asking) = candidates.iter().find(|other| other.connection == connection) else {
            return;
        };

        // An address in a private network means nothing to a node outside of it.
        candidates.retain(|Candidate { peer, .. }| {
            peer.id != asking.peer.id
                && !except.contains(&peer.id)
                && peer.range() == asking.peer.range()
        });
        let Some(&chosen) = candidates.choose(&mut cx.rng) else { return };

        let introductions = [
            (
                asking.connection,
                Introduction { initiator: true, ..chosen.introduce_to(asking.peer) },
            ),
            (chosen.connection, asking.introduce_to(chosen.peer)),
        ];
        for (to, introduction) in introductions {
            self.peer(to).introduced_until = cx.now + cx.config.timing.introduction_interval() / 2;
            peers.send(cx, to, Message::Introduce { introduction });
        }
    }

    /// Returns a peer as a candidate for hole punching, if it supports that, could not be dialed
    /// back, and hasn't just been introduced.
    fn candidate<'a>(
        &self,
        connection: ConnectionId,
        peer: &'a Peer,
        now: Time,
    ) -> Option<Candidate<'a>> {
        let state = self.peers.get(&connection)?;
        if !peer.capabilities.has(Capabilities::PUNCHING) || now < state.introduced_until {
            return None;
        }
        Some(Candidate { connection, peer, blocked_port: state.blocked_port? })
    }
}

fn one_way(peer: &Peer) -> Duration {
    peer.ping.rtt.unwrap_or_default() / 2
}
