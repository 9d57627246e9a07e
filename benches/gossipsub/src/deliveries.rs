//! Counts which node received which message.

use crate::LARGE_BYTES;
use rumormill_node::testing::gossip::noise;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};
use std::time::Instant;
use tokio::sync::mpsc::UnboundedSender;

/// The length in bytes of a test message's header, which holds its number and its length.
const HEADER: usize = 8;

/// The payload that follows the header in every test message. It doesn't compress, and a receiver
/// can check every byte.
static BODY: LazyLock<Vec<u8>> = LazyLock::new(|| noise(LARGE_BYTES));

pub fn message(number: usize, bytes: usize) -> Vec<u8> {
    let header = (number as u64 | (bytes as u64) << 32).to_le_bytes();
    [&header, &BODY[HEADER..bytes]].concat()
}

/// Returns a message's id, which is its header, for systems that derive ids from the data.
pub fn id(message: &[u8]) -> u64 {
    message.first_chunk().map_or(0, |header| u64::from_le_bytes(*header))
}

pub struct Deliveries {
    nodes: usize,
    /// How many nodes must receive a message for it to count as complete.
    expected: AtomicUsize,
    /// How many times each message arrived at each node.
    copies: Vec<AtomicU8>,
    /// How many nodes have received each message.
    receivers: Vec<AtomicUsize>,
    /// The channel that reports each message that has reached all nodes, with the time.
    complete: UnboundedSender<(usize, Instant)>,
    damaged: AtomicUsize,
}

impl Deliveries {
    pub fn new(nodes: usize, messages: usize, complete: UnboundedSender<(usize, Instant)>) -> Self {
        // Allocate the body here, or it would count toward the heap of the first system.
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

    /// Sets how many receivers make a message complete from here on, after some nodes have died.
    pub fn expect_receivers(&self, count: usize) {
        self.expected.store(count, Relaxed);
    }

    /// Records that a node received a message, and checks that the data is intact.
    pub fn record(&self, node: usize, data: &[u8]) {
        let header = id(data);
        let number = header as u32 as usize;
        let length = (header >> 32) as usize;
        let is_intact = length == data.len()
            && data[HEADER..] == BODY[HEADER..length]
            && number < self.receivers.len();
        if !is_intact {
            self.damaged.fetch_add(1, Relaxed);
            return;
        }

        let earlier_copies = self.copies[number * self.nodes + node].fetch_add(1, Relaxed);
        if earlier_copies > 0 {
            return;
        }

        let receivers = self.receivers[number].fetch_add(1, Relaxed) + 1;
        if receivers == self.expected.load(Relaxed) {
            // Sending only fails once the round has ended.
            let _ = self.complete.send((number, Instant::now()));
        }
    }

    /// Returns how many deliveries of the first `messages` messages are missing, and how many were
    /// duplicated or damaged.
    pub fn errors(&self, messages: usize) -> (usize, usize) {
        let received: usize =
            self.receivers[..messages].iter().map(|count| count.load(Relaxed)).sum();
        let copies: usize = self.copies.iter().map(|count| usize::from(count.load(Relaxed))).sum();
        (messages * (self.nodes - 1) - received, copies - received + self.damaged.load(Relaxed))
    }
}
