//! The blocks that a peer has requested, and those that may not have reached it yet.

use crate::chain::BlockId;
use crate::proto::Time;
use crate::proto::limits::{MARKED_BYTES, OUTBOX_AGE, UNCONFIRMED_BYTES};
use std::collections::VecDeque;

/// A ping that follows some blocks. Its pong confirms them.
struct Marker {
    nonce: u64,
    sent: Time,
    bytes: usize,
}

#[derive(Default)]
pub(crate) struct Uploads {
    /// Requests without an answer, the oldest first.
    pub(crate) waiting: VecDeque<BlockId>,
    pub(crate) last_request: Time,
    /// Whether the store is reading the first of them.
    pub(crate) is_loading: bool,
    /// The size of the latest block, which is the best guess for the next ones.
    pub(crate) block_size: usize,
    markers: Vec<Marker>,
    /// Bytes sent since the last marker.
    unmarked: usize,
}

impl Uploads {
    /// How many more blocks may be sent before the peer confirms any.
    pub(crate) fn room(&self) -> usize {
        let unconfirmed =
            self.unmarked + self.markers.iter().map(|marker| marker.bytes).sum::<usize>();
        let blocks = UNCONFIRMED_BYTES.saturating_sub(unconfirmed) / self.block_size.max(1);

        // A single block can exceed the limit.
        if self.markers.is_empty() { blocks.max(1) } else { blocks }
    }

    /// Counts a block that is sent. Returns whether a marker is due.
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

    /// The outbox can drop a marker, but then it no longer holds the blocks before it either.
    pub(crate) fn expire_markers(&mut self, now: Time) {
        self.markers.retain(|marker| now.since(marker.sent) < OUTBOX_AGE);
    }
}
