//! Counts which node received which message.

use crate::LARGE_BYTES;
use rumormill_node::testing::gossip::noise;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};
use std::time::Instant;
use tokio::sync::mpsc::UnboundedSender;

/// A message begins with its number and its length.
const HEADER: usize = 8;

/// The rest of every message. It doesn't compress, and a receiver can check every byte.
static BODY: LazyLock<Vec<u8>> = LazyLock::new(|| noise(LARGE_BYTES));

pub fn message(number: usize, bytes: usize) -> Vec<u8> {
    let header = (number as u64 | (bytes as u64) << 32).to_le_bytes();
    [&header, &BODY[HEADER..bytes]].concat()
}

/// The id of a message, for systems that take it from the data.
pub fn id(message: &[u8]) -> u64 {
    message.first_chunk().map_or(0, |header| u64::from_le_bytes(*header))
}

pub struct Deliveries {
    nodes: usize,
    /// How many of them can receive a message.
    expected: AtomicUsize,
    /// For each message and node, how often it arrived there.
    copies: Vec<AtomicU8>,
    /// For each message, how many nodes have it.
    receivers: Vec<AtomicUsize>,
    /// Messages that have reached all nodes, and when.
    complete: UnboundedSender<(usize, Instant)>,
    damaged: AtomicUsize,
}

impl Deliveries {
    pub fn new(nodes: usize, messages: usize, complete: UnboundedSender<(usize, Instant)>) -> Self {
        // Otherwise it would count as the heap of the first system.
        LazyLock::force(&BODY);
        Self {
            nodes,
            expected: AtomicUsize::new(nodes - 1),
            copies: (0..nodes * messages).map(|_| AtomicU8::new(0)).collect(),
            receivers: (0..messages).map(|_| AtomicUsize::new(0)).collect(),
            complete,
            damaged: AtomicUsize::new(0),
        }
    }

    /// Nodes have died, so later messages are complete with fewer receivers.
    pub fn expect_receivers(&self, count: usize) {
        self.expected.store(count, Relaxed);
    }

    /// A node received a message.
    pub fn record(&self, node: usize, data: &[u8]) {
        let header = id(data);
        let (number, length) = (header as u32 as usize, (header >> 32) as usize);
        if length != data.len()
            || data[HEADER..] != BODY[HEADER..length]
            || number >= self.receivers.len()
        {
            self.damaged.fetch_add(1, Relaxed);
        } else if self.copies[number * self.nodes + node].fetch_add(1, Relaxed) == 0
            && self.receivers[number].fetch_add(1, Relaxed) + 1 == self.expected.load(Relaxed)
        {
            // Fails at the end of the round.
            let _ = self.complete.send((number, Instant::now()));
        }
    }

    /// How many deliveries are missing, and how many arrived again or damaged, among the first
    /// `messages`.
    pub fn errors(&self, messages: usize) -> (usize, usize) {
        let received: usize =
            self.receivers[..messages].iter().map(|count| count.load(Relaxed)).sum();
        let copies: usize = self.copies.iter().map(|count| usize::from(count.load(Relaxed))).sum();
        (messages * (self.nodes - 1) - received, copies - received + self.damaged.load(Relaxed))
    }
}
