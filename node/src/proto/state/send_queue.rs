//! Shares a limited uplink between the queued transactions and published messages.

use super::State;
use crate::proto::gossip::Deliveries;
use crate::proto::timers::Timer;
use crate::proto::{Backlog, ConnectionId};
use std::time::Duration;

impl State {
    pub(super) fn note_backlog(&mut self, connection: ConnectionId, backlog: Backlog) {
        self.peers.on_backlog(connection, backlog, self.cx.now);

        // The items leave with the next input, so that a wrapper sees them like any other output.
        let has_queued = self.relay.gossip.has_queued() || self.protocols.gossip().has_queued();
        if has_queued && self.peers.uplink_room(&self.cx) > 0 {
            self.cx.timers.set(self.cx.now, Timer::SendQueued);
        }
    }

    /// Sends as many queued copies as there is `room` for: the needed ones, and then those of the
    /// least sent items.
    pub(super) fn send_queued(&mut self, mut room: usize) {
        let Self { cx, peers, relay, protocols, mempool, .. } = self;
        let mut transactions = Deliveries::default();
        let mut published = Deliveries::default();

        while room > 0 {
            let needed = [
                relay.gossip.choose_needed(cx, peers, &mut transactions),
                protocols.gossip_mut().choose_needed(cx, peers, &mut published),
            ];
            if needed == [None, None] {
                break;
            }
            room = room.saturating_sub(needed.into_iter().flatten().sum());
        }

        relay.gossip.choose_overdue(cx, peers, &mut transactions);
        protocols.gossip_mut().choose_overdue(cx, peers, &mut published);

        while room > 0 && !cx.stopping {
            let fewest =
                [relay.gossip.fewest_copies(cx.now), protocols.gossip().fewest_copies(cx.now)];
            let Some(copies) = fewest.into_iter().flatten().min() else { break };
            relay.gossip.choose_optional(cx, peers, copies, &mut room, &mut transactions);
            protocols.gossip_mut().choose_optional(cx, peers, copies, &mut room, &mut published);
        }

        // What leaves at once, or has been mined meanwhile, causes no report. So the node looks
        // again, after this input.
        if room == 0 && !(transactions.is_empty() && published.is_empty()) {
            cx.set_timer(Duration::from_micros(1), Timer::SendQueued);
        }

        relay.deliver(cx, peers, mempool, transactions);
        protocols.deliver_published(cx, peers, published);
        relay.gossip.expire_queued(cx, peers);
        protocols.gossip_mut().expire_queued(cx, peers);
    }
}
