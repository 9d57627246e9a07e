//! Where each peer's tip is, as far as the peer has told or shown this node.
//!
//! These heights are claims, so they never decide which chain a node follows or whether it mines. A
//! peer reports its tip in the handshake and in each [`Message::TipPong`]. Of an older peer, the
//! node only learns the blocks that the peer announces or confirms. Since a peer doesn't announce
//! what it got from this node, that is a lower bound.

use super::{Peer, Peers};
use crate::proto::context::Context;
use crate::proto::limits::STEADY_LAG;
use crate::proto::{ConnectionId, Event};
use crate::wire::{Capabilities, Message};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct ReportedTip {
    height: u64,
    is_lower_bound: bool,
}

impl Peer {
    pub(crate) fn reported_height(&self) -> u64 {
        self.tip.map_or(0, |tip| tip.height)
    }

    /// Returns whether the peer asked not to be sent transactions while it was far behind, and
    /// hasn't caught up yet.
    pub(crate) fn is_catching_up(&self) -> bool {
        self.reported_height() < self.relay.held_until_height
    }

    /// Returns whether the peer's last reported tip is at `height`.
    pub(super) fn is_known_at(&self, height: u64) -> bool {
        self.tip.is_some_and(|tip| tip.height == height)
    }
}

impl Peers {
    /// Handles a peer's request to stop pushing transactions. If the peer is far behind this node's
    /// `height`, it gets none at all until it catches up.
    pub(crate) fn on_announce_only(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        height: u64,
    ) {
        let Some(peer) = self.get_mut(&connection) else { return };
        peer.relay.push.announce_only = true;

        // Transactions are held back only from a peer whose pongs report its height. An older peer
        // wouldn't report that it has caught up.
        let is_far_behind =
            peer.reported_height().saturating_add(cx.config.sync.initial_download) < height;
        if !is_far_behind || !peer.capabilities.has(Capabilities::TIP_PONGS) {
            return;
        }
        let was_downloading = peer.is_downloading();
        peer.relay.held_until_height = height.saturating_sub(STEADY_LAG);

        // The peer's last height can be minutes old, and it may only have found a better pusher. A
        // ping gets its present height.
        if !was_downloading {
            self.ping_if_idle(cx, connection);
        }
    }

    /// Records the tip `height` that a peer reported, or marks its known height as a lower bound if
    /// its pong had none.
    pub(crate) fn on_reported_tip(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        height: Option<u64>,
    ) {
        let tip = match height {
            Some(height) => Some(ReportedTip { height, is_lower_bound: false }),
            None => self.tip(connection).map(|tip| ReportedTip { is_lower_bound: true, ..tip }),
        };
        if let Some(tip) = tip {
            self.set_tip(cx, connection, tip);
        }
    }

    /// Takes note of the block that a message shows to be on its sender's main chain, if any.
    pub(crate) fn note_shown_block(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        message: &Message,
    ) {
        let (height, is_announcement) = match message {
            Message::NewBlock { block } => (block.header.height, true),
            Message::CompactBlock { answer: false, header, .. }
            | Message::ProofSubmission { header } => (header.height, true),
            Message::Headers { answer, headers } if let Some(last) = headers.last() => {
                (last.height, !answer)
            }
            Message::BlockAccepted { height, .. } => (*height, false),
            _ => return,
        };
        let Some(known) = self.tip(connection) else { return };

        // A pong can overtake an announcement, so an announcement lowers the height only for a peer
        // whose pongs don't report it.
        let may_lower = is_announcement && known.is_lower_bound;
        if height > known.height || may_lower {
            self.set_tip(cx, connection, ReportedTip { height, ..known });
        }
    }

    fn tip(&self, connection: ConnectionId) -> Option<ReportedTip> {
        self.get(&connection)?.tip
    }

    fn set_tip(&mut self, cx: &mut Context, connection: ConnectionId, tip: ReportedTip) {
        let Some(peer) = self.get_mut(&connection) else { return };
        if peer.tip.replace(tip) != Some(tip) {
            cx.event(Event::PeerTip {
                connection,
                height: tip.height,
                is_lower_bound: tip.is_lower_bound,
            });
        }
    }
}
