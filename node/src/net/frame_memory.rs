//! Counts the memory of the frames that a node has yet to send.
//!
//! Each outbox has its own limit, but those of all peers add up to far more than a node may hold. A
//! frame that goes to several peers is in memory only once, and it counts until the last connection
//! has written it.

use super::limits::ALL_OUTBOXES_BYTES;
use crate::proto::limits::TINY_MESSAGE;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The total size of a node's unsent frames, in bytes.
#[derive(Default)]
pub(super) struct FrameMemory(Arc<AtomicUsize>);

struct CountedFrame {
    frame: Bytes,
    total: Arc<AtomicUsize>,
}

impl FrameMemory {
    /// Returns the same frame, which counts until all its clones and slices are dropped.
    pub(super) fn count(&self, frame: Bytes) -> Bytes {
        if frame.len() <= TINY_MESSAGE {
            return frame;
        }
        self.0.fetch_add(frame.len(), Ordering::Relaxed);
        Bytes::from_owner(CountedFrame { frame, total: Arc::clone(&self.0) })
    }

    /// Returns whether the frames take so much memory that each outbox must keep to its share.
    pub(super) fn is_short(&self) -> bool {
        self.0.load(Ordering::Relaxed) > ALL_OUTBOXES_BYTES
    }
}

impl AsRef<[u8]> for CountedFrame {
    fn as_ref(&self) -> &[u8] {
        &self.frame
    }
}

impl Drop for CountedFrame {
    fn drop(&mut self) {
        self.total.fetch_sub(self.frame.len(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_counts_once_until_its_last_part_is_gone() {
        let memory = FrameMemory::default();
        let frame = memory.count(vec![0; ALL_OUTBOXES_BYTES].into());
        let last_part = frame.slice(ALL_OUTBOXES_BYTES - 1..);
        assert!(!memory.is_short());

        let _other = memory.count(vec![0; TINY_MESSAGE + 1].into());
        drop(frame);
        assert!(memory.is_short());
        drop(last_part);
        assert!(!memory.is_short());
    }
}
