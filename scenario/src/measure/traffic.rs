//! Totals of the messages that nodes have sent and received.

/// Traffic sent by one or more nodes, and what they received: a message without new content is a duplicate, otherwise a delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub messages: u64,
    pub bytes: u64,
    pub duplicates: u64,
    pub deliveries: u64,
}

impl Traffic {
    pub(super) fn add(&mut self, other: Self) {
        // The members of a class can report anything.
        self.messages = self.messages.saturating_add(other.messages);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.duplicates = self.duplicates.saturating_add(other.duplicates);
        self.deliveries = self.deliveries.saturating_add(other.deliveries);
    }
}

/// Messages of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KindTotals {
    pub sent: u64,
    pub received: u64,
    /// Of the received ones.
    pub bytes: u64,
}
