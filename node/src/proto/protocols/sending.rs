//! The ways in which a custom protocol sends messages: to one peer, with a receipt, or to all
//! nodes.

use super::receipts::Waiter;
use super::{Delivery, MessageLoss, MessageStep, ProtocolContext, publish};
use crate::chain::NodeId;
use crate::proto::Output;
use crate::proto::limits::{HELD_MESSAGES, OWN_MESSAGE_DELAY};
use crate::proto::timers::Timer;
use crate::wire::Message;
use bytes::Bytes;
use std::sync::Arc;

impl ProtocolContext<'_> {
    /// Sends a message to a peer, or to this node itself. `kind` names it on the dashboard. Returns
    /// false if the peer is not connected, or if the data is longer than
    /// [`MAX_DATA`](crate::wire::limits::MAX_DATA).
    ///
    /// While the connection lasts, these messages arrive once and in order. A bad link delays them.
    /// If the link is so slow that its [`Outbox`](crate::proto::Outbox) overflows, the oldest are
    /// lost; [`Self::deliver`] notices that.
    pub fn send(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> bool {
        self.send_with(to, kind, data.into(), false)
    }

    /// Sends an unreliable message to a peer. Unlike with [`Self::send`], the link's
    /// [conditions](crate::LinkConditions) can lose, duplicate or reorder it, and a cut link drops
    /// it.
    pub fn send_datagram(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> bool {
        self.send_with(to, kind, data.into(), true)
    }

    fn send_with(&mut self, to: NodeId, kind: &str, data: Bytes, is_datagram: bool) -> bool {
        if !publish::fits(kind, &data) {
            return false;
        }
        if to == self.cx.id && self.own_messages.len() < HELD_MESSAGES {
            if self.own_messages.is_empty() {
                self.cx.set_timer(OWN_MESSAGE_DELAY, Timer::OwnMessages);
            }
            self.own_messages.push((self.index, kind.to_owned(), data));
            return true;
        }
        let traced = self.trace_sent(to, kind, &data);
        let Some(connection) = self.relay.connection(self.peers, &to) else {
            if let Some(number) = traced {
                self.cx.event(MessageStep::Lost { number, reason: MessageLoss::NoPeer }.into());
            }
            return false;
        };

        let protocol = self.protocol.to_owned();
        let message = Message::Custom { receipt: 0, protocol, kind: kind.to_owned(), data };
        let first_output = self.cx.out.len();
        self.peers.send(self.cx, connection, message);

        // A datagram is sent like any other message, so that it is counted. Only its output
        // differs.
        if is_datagram {
            for output in &mut self.cx.out[first_output..] {
                if let Output::Send { message, .. } = output {
                    let message = Arc::clone(message);
                    *output = Output::SendDatagram { to: connection, message, traced };
                }
            }
        }
        true
    }

    /// Sends a message to a peer and asks for a receipt. Without one, the message is sent again
    /// after 3 s, up to three times in total, even over a new connection. The peer's protocol gets
    /// it at most once.
    ///
    /// Returns the message's number for [`Protocol::on_delivery`](super::Protocol::on_delivery), or
    /// `None` if the data is too long or 1,024 messages are already waiting for receipts.
    pub fn deliver(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> Option<u64> {
        let data = data.into();
        if !publish::fits(kind, &data) || !self.receipts.have_room() {
            return None;
        }

        self.trace_sent(to, kind, &data);
        let delivery = Delivery::new(to, self.protocol, kind, data);
        Some(self.receipts.send(
            self.cx,
            self.peers,
            self.relay,
            Waiter::Protocol(self.index),
            delivery,
        ))
    }

    /// Sends a message to all other nodes that run this protocol. Nodes that do not run it pass it
    /// on. Returns false if the data is longer than [`MAX_DATA`](crate::wire::limits::MAX_DATA).
    pub fn publish(&mut self, kind: &str, data: impl Into<Bytes>) -> bool {
        let data = data.into();
        let Some(nonce) = publish::nonce(self.cx, self.protocol, kind, &data) else { return false };
        self.trace_numbered(nonce, None, kind, &data);
        self.relay.publish(
            self.cx,
            self.peers,
            nonce,
            (self.protocol.to_owned(), kind.to_owned()),
            data,
        );
        true
    }
}
