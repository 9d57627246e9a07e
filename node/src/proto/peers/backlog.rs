//! What waits in this node's own outboxes, as its driver reports it.
//!
//! Gossip uses that to fill the uplink without queuing behind itself. Timeouts use it to tell the node's own delay from a peer's.

use super::{Peer, Peers};
use crate::proto::context::Context;
use crate::proto::limits::{LONGEST_QUEUE, UPLINK_QUEUE};
use crate::proto::{Backlog, ConnectionId, Time};
use std::time::Duration;

#[derive(Default)]
pub(super) struct LinkBacklog {
    /// Bytes of low priority that wait for the shared uplink.
    uplink_bytes: usize,
    /// Since when bytes of low priority have been waiting for the link itself, without a break.
    full_since: Option<Time>,
    /// When the last request that had to wait left the outbox; [`Time::MAX`] while one waits.
    request_left: Time,
}

impl LinkBacklog {
    fn update(&mut self, backlog: Backlog, now: Time) {
        if backlog.is_link_full && backlog.bytes > 0 {
            self.uplink_bytes = 0;
            self.full_since.get_or_insert(now);
        } else {
            self.uplink_bytes = backlog.bytes;
            self.full_since = None;
        }

        self.request_left = if backlog.has_request { Time::MAX } else { self.request_left.min(now) };
    }
}

impl Peer {
    /// Whether items queue up on their way to the peer: in its outbox, or further on, where only probes notice it.
    pub(crate) fn is_congested(&self, now: Time) -> bool {
        self.backlog.full_since.is_some_and(|since| now.since(since) > LONGEST_QUEUE) || self.probes.is_late(now)
    }

    /// For how long the peer has certainly had a request that the node made at `requested`.
    ///
    /// Drivers don't say which request has left, so a later one that had to wait excuses the earlier ones too. That delays only
    /// the blame: other peers are asked on time.
    pub(crate) fn time_to_answer(&self, requested: Time, now: Time) -> Duration {
        now.since(requested.max(self.backlog.request_left))
    }

    /// The node has given up a request after `allowed`. That lowers the peer's health, unless it had less than half of the time.
    pub(crate) fn note_timeout(&mut self, allowed: Duration, now: Time) -> bool {
        let is_at_fault = self.time_to_answer(Time(0), now) >= allowed / 2;
        if is_at_fault {
            self.note_request(false);
        }
        is_at_fault
    }
}

impl Peers {
    pub(crate) fn on_backlog(&mut self, connection: ConnectionId, backlog: Backlog, now: Time) {
        if let Some(peer) = self.get_mut(&connection) {
            peer.backlog.update(backlog, now);
        }
    }

    /// How many more bytes gossip may queue for the uplink. Full links don't count, so a peer that stops reading holds up no other.
    pub(crate) fn uplink_room(&self, cx: &Context) -> usize {
        let queued = self.ready().map(|(_, peer)| peer.backlog.uplink_bytes).fold(0, usize::saturating_add);
        cx.config.uplink_bytes(UPLINK_QUEUE).max(1).saturating_sub(queued)
    }
}
