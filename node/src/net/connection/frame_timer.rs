//! How long a peer may take to finish the frames that it has begun.

use super::slowest_transfer;
use crate::net::limits::MAX_RECORD;
use crate::proto::Priority;
use crate::wire::{Decoded, Decoder};
use std::time::Duration;
use tokio::time::Instant;

pub(super) struct FrameTimer {
    /// When the incomplete record, frame or chunk began to arrive.
    partial_since: Option<Instant>,
    /// When the latest chunked frame of each priority began.
    chunked: [Start; Priority::ALL.len()],
    /// Bytes received on the connection.
    received: u64,
}

#[derive(Clone, Copy)]
struct Start {
    at: Instant,
    received: u64,
}

impl FrameTimer {
    pub(super) fn new(now: Instant) -> Self {
        Self { partial_since: None, chunked: [Start { at: now, received: 0 }; _], received: 0 }
    }

    pub(super) fn on_read(&mut self, bytes: usize) {
        self.received += bytes as u64;
    }

    pub(super) fn on_decoded(&mut self, decoded: &Decoded, decoder: &Decoder, now: Instant) {
        if let Decoded::Part { priority, is_first: true } = *decoded {
            self.chunked[priority as usize] = Start { at: now, received: self.received };
        }
        // An empty record completes nothing, and must not buy the peer any time.
        if !matches!(decoded, Decoded::Incomplete) && decoder.partial().is_none() {
            self.partial_since = None;
        }
    }

    /// Records whether undecoded bytes are left over, which starts or clears the timer for an
    /// incomplete frame.
    pub(super) fn set_partial(&mut self, is_partial: bool, now: Instant) {
        self.partial_since = is_partial.then(|| self.partial_since.unwrap_or(now));
    }

    /// Gives all frames their full time again, because this node has delayed the peer.
    pub(super) fn restart(&mut self, now: Instant) {
        if let Some(since) = &mut self.partial_since {
            *since = now;
        }
        for start in &mut self.chunked {
            start.at = now;
        }
    }

    /// Returns the earliest deadline by which the peer must finish a frame that it has begun. Each
    /// frame gets `timeout`, plus the time that its bytes take on the slowest accepted link.
    pub(super) fn deadline(&self, decoder: &Decoder, timeout: Duration) -> Option<Instant> {
        let partial = self
            .partial_since
            .map(|since| since + slowest_transfer(decoder.partial().unwrap_or(MAX_RECORD) as u64));
        let chunked =
            Priority::ALL.into_iter().filter_map(|priority| self.end_of_chunked(decoder, priority));
        Some(chunked.chain(partial).min()? + timeout)
    }

    fn end_of_chunked(&self, decoder: &Decoder, priority: Priority) -> Option<Instant> {
        let size = decoder.partial_chunked(priority)? as u64;
        let start = self.chunked[priority as usize];
        // The deadline grows with all bytes received since the frame began, because frames of other
        // priorities may come between its chunks.
        Some(start.at + slowest_transfer(size + self.received - start.received))
    }
}
