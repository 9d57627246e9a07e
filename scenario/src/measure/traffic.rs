//! Totals of the messages that nodes have sent and received.

use rumormill_node::wire::MessageKind;
use std::time::Duration;

/// The kinds of messages that carry custom protocols, and those with which nodes confirm and relay
/// them.
const PROTOCOL_KINDS: [MessageKind; 7] = [
    MessageKind::Custom,
    MessageKind::Receipt,
    MessageKind::Publish,
    MessageKind::Piece,
    MessageKind::AnnouncePublished,
    MessageKind::GetPublished,
    MessageKind::Prune,
];

/// The messages that announce, request, carry or confirm blocks.
pub(super) const BLOCK_KINDS: [MessageKind; 13] = [
    MessageKind::GetHeaders,
    MessageKind::GetHeadersUntil,
    MessageKind::Headers,
    MessageKind::GetBlock,
    MessageKind::GetBlocks,
    MessageKind::Block,
    MessageKind::NewBlock,
    MessageKind::GetCompactBlock,
    MessageKind::CompactBlock,
    MessageKind::GetBlockTransactions,
    MessageKind::BlockTransactions,
    MessageKind::ProofSubmission,
    MessageKind::BlockAccepted,
];

/// The messages and bytes that one or more nodes have sent, and the number of deliveries and
/// duplicates that they have received. A duplicate is a message without new content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub messages: u64,
    pub bytes: u64,
    pub duplicates: u64,
    pub deliveries: u64,
}

impl Traffic {
    pub(super) fn add(&mut self, other: Self) {
        // The sums saturate, because the members of a class can report any number.
        self.messages = self.messages.saturating_add(other.messages);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.duplicates = self.duplicates.saturating_add(other.duplicates);
        self.deliveries = self.deliveries.saturating_add(other.deliveries);
    }
}

/// The rate at which all nodes send bytes, as the readings of their counters show it.
#[derive(Clone, Copy, Default)]
pub(super) struct ByteRate {
    /// When the counters were read last, and the bytes that all nodes had sent by then.
    last_reading: (Duration, u64),
    /// The bytes per second between the last two readings.
    pub latest: Option<u64>,
}

impl ByteRate {
    pub(super) fn on_reading(&mut self, now: Duration, bytes: u64) {
        let (then, before) = std::mem::replace(&mut self.last_reading, (now, bytes));
        if now > then {
            let rate = bytes.saturating_sub(before) as f64 / (now - then).as_secs_f64();
            self.latest = Some(rate as u64);
        }
    }

    /// Leaves a period in which the machine slept or the process was frozen out of the next rate.
    pub(super) fn on_absence(&mut self, length: Duration) {
        let (read_at, _) = &mut self.last_reading;
        *read_at = read_at.saturating_add(length);
    }
}

/// The totals of the sent and received messages of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KindTotals {
    pub sent: u64,
    pub received: u64,
    /// The total size of the received messages, in bytes.
    pub bytes: u64,
}

/// Returns whether a message kind belongs to a custom protocol. Nodes count those under the
/// protocol's name and the kind, with a space between them, and no other kind has a space.
pub(crate) fn is_custom(kind: &str) -> bool {
    kind.contains(' ')
}

pub(crate) fn is_of_protocol(kind: &str) -> bool {
    is_custom(kind) || PROTOCOL_KINDS.iter().any(|known| known.name() == kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listed_kinds_of_the_wire_belong_to_protocols() {
        for kind in MessageKind::ALL {
            assert_eq!(is_of_protocol(kind.name()), PROTOCOL_KINDS.contains(kind), "{kind:?}");
        }
    }
}
