//! Shares a limited uplink between the queued transactions and published messages.

use super::State;
use crate::proto::gossip::Deliveries;
use crate::proto::relay::resume_uploads_soon;
use crate::proto::timers::Timer;
use crate::proto::{Backlog, ConnectionId};
use std::time::Duration;

impl State {
    pub(super) fn note_backlog(&mut self, connection: ConnectionId, backlog: Backlog) {
        let concerns_gossip = self.peers.on_backlog(connection, backlog, self.cx.now);
        if backlog.bytes > 0 && !backlog.is_link_full {
            self.cx.uplink.note_capped();
        }
        resume_uploads_soon(&mut self.cx, &self.peers, connection);

        // A timer sends the items with the next input, so that a wrapper sees them like any other
        // output.
        let has_queued = self.relay.gossip.has_queued() || self.protocols.gossip().has_queued();
        if concerns_gossip && has_queued && self.peers.uplink_room(&self.cx) > 0 {
            self.cx.timers.set(self.cx.now, Timer::SendQueued);
        }
    }

    /// Sends as many queued gossip items as fit into `room` bytes: first the mandatory sends, and
    /// then copies of the items that have been sent least often.
    pub(super) fn send_queued(&mut self, mut room: usize) {
        let Self { cx, peers, relay, protocols, mempool, .. } = self;
        let mut transactions = Deliveries::default();
        let mut published = Deliveries::default();

        // The two feeds take turns with their needed copies.
        while room > 0 {
            let transaction_bytes = relay.gossip.choose_needed(cx, peers, &mut transactions);
            let published_bytes = protocols.gossip_mut().choose_needed(cx, peers, &mut published);
            if transaction_bytes.is_none() && published_bytes.is_none() {
                break;
            }
            room =
                room.saturating_sub(transaction_bytes.unwrap_or(0) + published_bytes.unwrap_or(0));
        }

        // Needed copies that have waited for too long leave even without room.
        relay.gossip.choose_overdue(cx, peers, &mut transactions);
        protocols.gossip_mut().choose_overdue(cx, peers, &mut published);

        // The remaining room goes to optional copies of the items that have been sent least often.
        while room > 0 && !cx.stopping {
            let fewest = [relay.gossip.fewest_copies(cx), protocols.gossip().fewest_copies(cx)];
            let Some(copies) = fewest.into_iter().flatten().min() else { break };
            relay.gossip.choose_optional(cx, peers, copies, &mut room, &mut transactions);
            protocols.gossip_mut().choose_optional(cx, peers, copies, &mut room, &mut published);
        }

        // The room may not really be used up: the driver reports nothing for items that leave at
        // once, or have been mined meanwhile. So the node looks again after this input.
        let has_chosen = !transactions.is_empty() || !published.is_empty();
        if room == 0 && has_chosen {
            cx.set_timer(Duration::from_micros(1), Timer::SendQueued);
        }

        relay.deliver(cx, peers, mempool, transactions);
        protocols.deliver_published(cx, peers, published);
        relay.gossip.expire_queued(cx, peers);
        protocols.gossip_mut().expire_queued(cx, peers);
    }
}
