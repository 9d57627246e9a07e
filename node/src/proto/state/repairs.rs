//! Repairs what gossip has lost, within the budget of `peers::repairs`.

use super::State;
use crate::proto::limits::MAINTENANCE;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::Message;

impl State {
    /// Starts the mempool polls and repeated announcements that are due to repair gossip losses.
    /// Both get their turn together, so that neither can starve the other.
    pub(super) fn repair(&mut self) {
        self.fetch_missed_transactions();
        self.repeat_announcements();
        if self.has_repeats() {
            self.set_repair_timer();
        }
    }

    /// Polls a peer's mempool if one is due, unless the node is catching up.
    fn fetch_missed_transactions(&mut self) {
        let Self { cx, peers, relay, sync, .. } = self;
        if sync.is_catching_up() {
            return;
        }

        if !relay.missed_transactions {
            relay.poll_due(cx, peers);
        } else if let Some(tip) = sync.ledger.header(&sync.ledger.tip().id) {
            relay.resume_transactions(cx, peers, tip);
        }
    }

    fn has_repeats(&self) -> bool {
        self.relay.gossip.has_repeats() || self.protocols.gossip().has_repeats()
    }

    fn repeat_announcements(&mut self) {
        if !self.has_repeats() {
            return;
        }

        let Self { cx, peers, relay, protocols, .. } = self;
        for connection in peers.in_repair_order(cx.now) {
            if !peers.has_repair_budget(cx.now) {
                return;
            }
            relay.send_repeats(cx, peers, connection);
            protocols.send_repeats(cx, peers, connection);
        }
    }

    /// Sets the repair timer for the next whole second, so that any number of calls set it once.
    fn set_repair_timer(&mut self) {
        let interval = MAINTENANCE.as_micros() as u64;
        self.cx.timers.set(Time((self.cx.now.0 / interval + 1) * interval), Timer::Repair);
    }

    /// Handles a message that an outbox dropped, giving whatever it announced, contained or
    /// requested another chance.
    pub(super) fn note_dropped(&mut self, connection: ConnectionId, message: &Message) {
        let Self { cx, peers, relay, protocols, mempool, .. } = self;
        let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) else { return };
        if message.kind().is_request() && !matches!(message, Message::GetData { .. }) {
            // The peer never saw this request. Chain sync has given it up by now, so it must not
            // count as unanswered.
            peer.ping.take_unanswered();
        }

        relay.on_dropped(cx, peers, mempool, connection, message);
        protocols.on_dropped(cx, peers, connection, message);
        if self.has_repeats() {
            self.set_repair_timer();
        }
    }
}
