//! The rendezvous side of hole punching. It tells each of two peers the address at which it sees
//! the other, and relays nothing else.

use super::Traversal;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, NatTraversal};
use crate::wire::{Capabilities, Introduction, Message, mapped};
use rand::seq::IndexedRandom;
use std::time::Duration;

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
        let now = cx.now;
        let blocked_port = |connection: &ConnectionId, peer: &Peer| {
            let is_willing = peer.capabilities.has(Capabilities::PUNCHING);
            self.peers
                .get(connection)
                .filter(|state| is_willing && state.introduced_until <= now)?
                .blocked_port
        };
        let blocked = || {
            peers.ready().filter_map(|(connection, peer)| {
                Some((*connection, peer, blocked_port(connection, peer)?))
            })
        };
        let Some(asking @ (_, first, _)) = blocked().find(|(other, ..)| *other == connection)
        else {
            return;
        };
        // An address in a private network means nothing to a node outside of it.
        let suits = |peer: &Peer| {
            peer.id != first.id && !except.contains(&peer.id) && peer.range() == first.range()
        };
        let candidates: Vec<_> = blocked().filter(|(_, peer, _)| suits(peer)).collect();
        let Some(&chosen) = candidates.choose(&mut cx.rng) else { return };

        let pairs = [(asking, chosen), (chosen, asking)];
        let introductions = pairs.map(|((to, receiver, _), (_, other, port))| {
            let introduction = Introduction {
                node: other.id,
                ip: mapped(other.address.ip()),
                port: other.address.port(),
                keeps_port: other.address.port() == port,
                initiator: to == connection,
                // The nearer peer waits until the message has reached the other one.
                delay: u16::try_from(one_way(other).saturating_sub(one_way(receiver)).as_millis())
                    .unwrap_or(u16::MAX),
            };
            (to, introduction)
        });
        for (to, introduction) in introductions {
            self.peer(to).introduced_until = now + cx.config.timing.introduction_interval() / 2;
            peers.send(cx, to, Message::Introduce { introduction });
        }
    }
}

fn one_way(peer: &Peer) -> Duration {
    peer.ping.rtt.unwrap_or_default() / 2
}
