//! Tells other newcomers how far this node has caught up, so that they can download those blocks
//! from it.
//!
//! Announcing every old block would cost as much as an empty block does. So the node announces its
//! tip at intervals: short ones for the peers that are downloading from it, and longer ones for the
//! rest.

use super::Relayer;
use crate::chain::Ledger;
use crate::proto::context::Context;
use crate::proto::limits::{PROMPT_SHARING, SHARING};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::wire::{Message, Priority};
use std::time::Duration;

impl Relayer {
    /// Schedules an announcement of the tip to other syncing peers, after it has advanced during a
    /// catch-up.
    pub(crate) fn share_soon(&mut self, cx: &mut Context) {
        if std::mem::replace(&mut self.is_sharing_due, true) {
            return;
        }

        // These announcements take at most a tenth of the limit on unrequested messages, assuming
        // that peers have the same limit as this node.
        let allowed = Duration::from_millis(10_000 / cx.config.limits.message_rate.max(1));
        cx.set_timer(PROMPT_SHARING.max(allowed), Timer::Share);
    }

    pub(crate) fn on_share_timer(&mut self, cx: &mut Context, peers: &mut Peers, ledger: &Ledger) {
        self.is_sharing_due = false;
        if !ledger.has_branches() {
            // The catch-up has ended, and its last block was announced like any new one.
            return;
        }
        let Some(&tip) = ledger.header(&ledger.tip().id) else { return };

        let mut receivers = Vec::new();
        for (connection, peer) in peers.iter_mut() {
            if peer.relay.shared_height == tip.height || !is_newcomer(cx, peer, ledger) {
                continue;
            }

            let is_downloading = cx.now.since(peer.relay.uploads.last_request) < SHARING;
            if is_downloading || cx.now.since(peer.relay.shared_at) >= SHARING {
                peer.relay.shared_height = tip.height;
                peer.relay.shared_at = cx.now;
                receivers.push(*connection);
            } else {
                self.share_soon(cx);
            }
        }
        peers.broadcast_with_priority(
            cx,
            receivers,
            Message::Headers { answer: false, headers: vec![tip] },
            Priority::High,
        );
    }
}

/// Returns whether a peer is catching up too. That includes one that is a little ahead, because it
/// may choose to download from this node.
fn is_newcomer(cx: &Context, peer: &Peer, ledger: &Ledger) -> bool {
    let far_behind = ledger.best_header().height.saturating_sub(cx.config.sync.initial_download);
    peer.is_ready() && peer.reported_height() < far_behind.max(ledger.height())
}
