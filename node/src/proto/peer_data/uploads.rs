//! The blocks that a peer has requested, and those that may not have reached it yet.

use crate::chain::BlockId;
use crate::proto::Time;
use crate::proto::limits::{MARKED_BYTES, OUTBOX_AGE, UNCONFIRMED_BYTES};
use std::collections::VecDeque;

/// A ping sent after some uploaded blocks, whose pong confirms that they arrived.
struct Marker {
    nonce: u64,
    sent: Time,
    bytes: usize,
}

#[derive(Default)]
pub(crate) struct Uploads {
    /// The blocks that the peer has requested and not been sent yet, oldest first.
    pub(crate) waiting: VecDeque<BlockId>,
    pub(crate) last_request: Time,
    /// Whether the store is reading the first of the blocks that the peer is waiting for.
    pub(crate) is_loading: bool,
    /// Whether the next block is waiting for room in the outbox.
    pub(crate) awaits_outbox: bool,
    /// The size of the latest block, which is the best guess for the next ones.
    pub(crate) block_size: usize,
    markers: Vec<Marker>,
    /// The bytes of blocks sent to the peer since the last confirming ping.
    unmarked: usize,
}

impl Uploads {
    /// Returns how many more blocks may be sent before the peer has to confirm some.
    pub(crate) fn room(&self) -> usize {
        let unconfirmed =
            self.unmarked + self.markers.iter().map(|marker| marker.bytes).sum::<usize>();
        let blocks = UNCONFIRMED_BYTES.saturating_sub(unconfirmed) / self.block_size.max(1);

        // Without a pending marker no pong would ever make room, so one block may be sent even if
        // it exceeds the limit.
        if self.markers.is_empty() { blocks.max(1) } else { blocks }
    }

    /// Counts a block as sent to the peer. Returns whether a confirming ping is due.
    pub(crate) fn count_block(&mut self) -> bool {
        self.unmarked += self.block_size;
        self.unmarked >= MARKED_BYTES
    }

    pub(crate) fn add_marker(&mut self, nonce: u64, now: Time) {
        let bytes = std::mem::take(&mut self.unmarked);
        self.markers.push(Marker { nonce, sent: now, bytes });
    }

    pub(crate) fn on_pong(&mut self, nonce: u64) {
        if let Some(position) = self.markers.iter().position(|marker| marker.nonce == nonce) {
            self.markers.drain(..=position);
        }
    }

    /// Forgets the pings that were sent to confirm block uploads and have gone unanswered for too
    /// long. The outbox can drop such a ping, but by then it no longer holds the blocks before it
    /// either.
    pub(crate) fn expire_markers(&mut self, now: Time) {
        self.markers.retain(|marker| now.since(marker.sent) < OUTBOX_AGE);
    }
}
