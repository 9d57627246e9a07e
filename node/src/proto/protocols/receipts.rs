//! Messages with a receipt: sent again until the peer confirms them, and delivered at most once.

use super::publish::PublishRelay;
use crate::chain::NodeId;
use crate::proto::Time;
use crate::proto::context::Context;
use crate::proto::limits::{
    CONFIRMED_MESSAGES, RECEIPT_TIMEOUT, RECEIPT_TRIES, UNCONFIRMED_MESSAGES,
};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::small_map::SmallMap;
use crate::util::RecentMap;
use crate::wire::Message;
use bytes::Bytes;
use rand::Rng;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A message that a peer should confirm; see [`Command::Deliver`](crate::proto::Command::Deliver).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Delivery {
    /// The peer to deliver the message to. If it isn't connected, it still gets the message if it
    /// connects in time.
    pub to: NodeId,
    /// The name of the protocol. A peer that doesn't run it sends no receipt. With an empty name,
    /// the peer's node only confirms the message.
    pub protocol: String,
    /// The name of the message within the protocol.
    pub kind: String,
    /// The message's payload, of at most [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes.
    pub data: Vec<u8>,
    /// How long to wait for the receipt. The message is sent up to three times, at equal intervals.
    pub timeout: Duration,
}

impl Delivery {
    /// Creates a delivery with the default timeout of 9 s.
    pub fn new(
        to: NodeId,
        protocol: impl Into<String>,
        kind: impl Into<String>,
        data: impl Into<Vec<u8>>,
    ) -> Self {
        Self {
            to,
            protocol: protocol.into(),
            kind: kind.into(),
            data: data.into(),
            timeout: RECEIPT_TIMEOUT * RECEIPT_TRIES,
        }
    }
}

/// The outcome of a [`Delivery`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DeliveryResult {
    /// How many times the message was sent. An attempt doesn't count while the peer isn't
    /// connected.
    pub sent: u32,
    /// The time from the first try to the receipt, or `None` if none arrived. The peer may then
    /// still have received the message.
    pub confirmed_after: Option<Duration>,
}

/// The protocol or user request that is waiting for a message's delivery receipt.
#[derive(Clone, Copy)]
pub(super) enum Waiter {
    /// The custom protocol with the given index is waiting for the receipt.
    Protocol(usize),
    /// The user's request with the given id is waiting for the receipt.
    Request(u64),
}

/// A sent message whose delivery receipt has arrived, or is no longer expected.
pub(super) struct Settled {
    pub(super) waiter: Waiter,
    pub(super) number: u64,
    pub(super) to: NodeId,
    pub(super) result: DeliveryResult,
}

/// A sent message that is waiting for its delivery receipt.
struct Pending {
    waiter: Waiter,
    to: NodeId,
    message: Message,
    since: Time,
    /// How long to wait for the receipt after each attempt to send the message.
    patience: Duration,
    /// The number of attempts to send the message so far, including those while the peer wasn't
    /// connected.
    tries: u32,
    /// The number of attempts in which the message was actually sent, because the peer was
    /// connected.
    sent: u32,
}

pub(super) struct Receipts {
    pending: SmallMap<u64, Pending>,
    /// The sender and receipt number of each message that was recently delivered to this node.
    confirmed: RecentMap<(NodeId, u64), ()>,
}

impl Default for Receipts {
    fn default() -> Self {
        Self { pending: SmallMap::new(), confirmed: RecentMap::new(CONFIRMED_MESSAGES) }
    }
}

impl Receipts {
    /// Returns whether there is room to track another message that awaits a receipt.
    pub(super) fn have_room(&self) -> bool {
        self.pending.len() < UNCONFIRMED_MESSAGES
    }

    /// Sends a message that the peer must confirm with a receipt, and returns its receipt number.
    pub(super) fn send(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        relay: &PublishRelay,
        waiter: Waiter,
        delivery: Delivery,
    ) -> u64 {
        // The number is random, so that a restarted node does not repeat one. 0 stands for no
        // receipt.
        let number = cx.rng.next_u64().max(1);
        let Delivery { to, protocol, kind, data, timeout } = delivery;
        let message = Message::Custom { receipt: number, protocol, kind, data: Bytes::from(data) };

        let patience = timeout / RECEIPT_TRIES;
        self.pending.insert(
            number,
            Pending { waiter, to, message, since: cx.now, patience, tries: 0, sent: 0 },
        );
        self.retry(cx, peers, relay, number);
        number
    }

    /// Sends an unconfirmed message again. After the last attempt, gives up and returns the failed
    /// delivery.
    pub(super) fn retry(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        relay: &PublishRelay,
        number: u64,
    ) -> Option<Settled> {
        let pending = self.pending.get_mut(&number)?;
        if pending.tries == RECEIPT_TRIES {
            return self.settle(number, None);
        }

        pending.tries += 1;
        if let Some(connection) = relay.connection(peers, &pending.to) {
            pending.sent += 1;
            peers.send(cx, connection, pending.message.clone());
        }
        cx.set_timer(pending.patience, Timer::Receipt(number));
        None
    }

    /// Handles a receipt, and returns the completed delivery. A receipt counts only if it comes
    /// from the message's recipient.
    pub(super) fn on_receipt(&mut self, from: &NodeId, number: u64, now: Time) -> Option<Settled> {
        let pending = self.pending.get(&number).filter(|pending| pending.to == *from)?;
        self.settle(number, Some(now.since(pending.since)))
    }

    fn settle(&mut self, number: u64, confirmed_after: Option<Duration>) -> Option<Settled> {
        let Pending { waiter, to, sent, .. } = self.pending.remove(&number)?;
        Some(Settled { waiter, number, to, result: DeliveryResult { sent, confirmed_after } })
    }

    /// Remembers a received message by its sender and receipt number, and returns whether it is
    /// new.
    pub(super) fn note_received(&mut self, from: NodeId, number: u64) -> bool {
        let is_new = self.confirmed.get(&(from, number)).is_none();
        self.confirmed.insert((from, number), ());
        is_new
    }
}
