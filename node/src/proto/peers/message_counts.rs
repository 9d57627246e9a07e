//! Counts the messages on one connection by kind.

use crate::proto::KindTraffic;
use crate::small_map::SmallMap;
use crate::wire::MessageKind;

#[derive(Default)]
pub(super) struct PeerMessageCounts {
    counts: SmallMap<MessageKind, KindTraffic>,
    /// Whether any message count has changed since the counts were last reported.
    pub(super) has_changed: bool,
}

impl PeerMessageCounts {
    pub(super) fn add_received(&mut self, kind: MessageKind, bytes: u64) {
        let counts = self.entry(kind);
        counts.messages.0 += 1;
        counts.bytes.0 += bytes;
    }

    pub(super) fn add_sent(&mut self, kind: MessageKind, bytes: u64) {
        let counts = self.entry(kind);
        counts.messages.1 += 1;
        counts.bytes.1 += bytes;
    }

    /// Removes a message from the sent counts after the driver has replaced it with a shorter one.
    pub(super) fn remove_sent(&mut self, kind: MessageKind, bytes: u64) {
        let counts = self.entry(kind);
        counts.messages.1 = counts.messages.1.saturating_sub(1);
        counts.bytes.1 = counts.bytes.1.saturating_sub(bytes);
    }

    fn entry(&mut self, kind: MessageKind) -> &mut KindTraffic {
        self.has_changed = true;
        let kind = kind.counted_as();
        self.counts.get_or_insert_with(kind, || KindTraffic {
            kind: kind.name().into(),
            ..KindTraffic::default()
        })
    }

    /// Returns the connection's message counts by kind, if they have changed since the last call.
    pub(super) fn take_if_changed(&mut self) -> Option<Vec<KindTraffic>> {
        if !std::mem::take(&mut self.has_changed) {
            return None;
        }
        Some(self.counts.values().filter(|counts| counts.messages != (0, 0)).cloned().collect())
    }
}
