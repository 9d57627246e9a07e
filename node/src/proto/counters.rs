//! Counters of discovery, connections and messages.

use super::limits::CUSTOM_KINDS;
use super::{DropReason, KindCount, NamedCount};
use crate::small_map::SmallMap;
use crate::wire::{Message, MessageKind};
use std::borrow::Cow;
use std::collections::BTreeMap;

macro_rules! metrics {
    ($($name:ident = $text:literal,)*) => {
        /// A counter of discovery or connection activity. Counters are reported in this order.
        #[derive(Clone, Copy, Debug)]
        pub(super) enum Metric {
            $($name,)*
        }

        const NAMES: &[&str] = &[$($text,)*];
    };
}

metrics! {
    BootstrapDials = "bootstrap dials",
    BootstrapRedials = "bootstrap redials",
    BootstrapAnswers = "bootstrap answers",
    BootstrapFailures = "bootstrap failures",
    SeedQueries = "seed queries",
    SeedAnswers = "seed answers",
    SeedFailures = "seed failures",
    SeedAddresses = "seed addresses",
    ExchangeRequests = "exchange requests",
    ExchangeAnswers = "exchange answers",
    ExchangeFailures = "exchange failures",
    ExchangeAddresses = "exchange addresses",
    GossipSent = "gossip sent",
    GossipReceived = "gossip received",
    Lookups = "lookups",
    LookupQueries = "lookup queries",
    LookupAnswers = "lookup answers",
    LookupFailures = "lookup failures",
    LookupAddresses = "lookup addresses",
    QueryConnections = "query connections",
    QueriesAnswered = "queries answered",
    PeersRecovered = "peers recovered",
    PeersReplaced = "peers replaced",
    Shortages = "peer shortages",
    ShortagesEnded = "peer shortages ended",
    ShortageTime = "peer shortage in ms",
    Ignored = "messages beyond the limit",
    Evicted = "peers evicted",
    Refused = "peers refused",
    EvictedIdle = "idle peers disconnected",
    Feelers = "feelers",
    FeelersAnswered = "feelers answered",
    AnchorsDialed = "anchors dialled",
    AddressBooksSaved = "address books saved",
    AddressBooksFailed = "address books not saved",
    InboundAddresses = "inbound addresses",
}

/// All counters since the node started.
pub(super) struct Metrics {
    counts: [u64; NAMES.len()],
    /// The number of received messages and announcements that had no new content.
    pub(super) duplicates: u64,
    /// The items dropped while handling the current message, not yet attributed to a message kind.
    drops: Drops,
    pub(super) messages: MessageCounts,
}

impl MessageKind {
    /// Returns the kind under which messages of this kind are counted. Both kinds of pong share a
    /// counter, because which one a peer gets depends only on its version.
    pub fn counted_as(self) -> Self {
        if self == Self::TipPong { Self::Pong } else { self }
    }
}

impl Message {
    /// Returns whether the message adds to the count of its kind. Of a published message's pieces,
    /// only the first does, so that each copy of the message counts once.
    fn is_counted(&self) -> bool {
        !matches!(self, Self::Piece { piece } if !piece.is_first())
    }

    /// Returns the name of the custom protocol that the message belongs to, and its kind there.
    fn custom_names(&self) -> Option<(&String, &String)> {
        match self {
            Self::Custom { protocol, kind, .. } => Some((protocol, kind)),
            Self::Publish { topic, kind, .. } => Some((topic, kind)),
            Self::Piece { piece } => Some((&piece.topic, &piece.kind)),
            _ => None,
        }
    }
}

/// Sent and received messages by kind.
#[derive(Default)]
pub(super) struct MessageCounts {
    kinds: SmallMap<MessageKind, KindCount>,
    /// The message counts of custom protocols, sorted by protocol name and then message name.
    custom: Vec<CustomCount>,
}

/// The counts of one kind of message of a custom protocol.
struct CustomCount {
    protocol: String,
    kind: String,
    counts: KindCount,
}

impl MessageCounts {
    pub(super) fn add_received(&mut self, message: &Message, bytes: usize) {
        let counts = self.entry(message);
        counts.count += u64::from(message.is_counted());
        counts.bytes = counts.bytes.saturating_add(bytes as u64);
    }

    pub(super) fn add_sent(&mut self, message: &Message, receivers: usize) {
        if !message.is_counted() {
            return;
        }
        let sent = &mut self.entry(message).sent;
        *sent = sent.saturating_add(receivers as u64);
    }

    /// Corrects the counts when one receiver got `sent` in place of `message`.
    pub(super) fn replace_sent(&mut self, message: &Message, sent: &Message) {
        self.add_sent(sent, 1);
        let counted = &mut self.entry(message).sent;
        *counted = counted.saturating_sub(1);
    }

    /// Returns the counters for a message's kind. Custom kinds beyond the limit share a counter.
    fn entry(&mut self, message: &Message) -> &mut KindCount {
        let whole_kind = match message.kind() {
            MessageKind::Piece => MessageKind::Publish,
            kind => kind,
        };
        if let Some((protocol, kind)) = message.custom_names() {
            let order = |other: &CustomCount| (&other.protocol, &other.kind).cmp(&(protocol, kind));
            match self.custom.binary_search_by(order) {
                Ok(index) => return &mut self.custom[index].counts,
                Err(index) if self.custom.len() < CUSTOM_KINDS => {
                    let name = if protocol.is_empty() { whole_kind.name() } else { protocol };
                    let counts = KindCount {
                        kind: Cow::Owned(format!("{name} {kind}")),
                        ..KindCount::default()
                    };
                    self.custom.insert(
                        index,
                        CustomCount { protocol: protocol.clone(), kind: kind.clone(), counts },
                    );
                    return &mut self.custom[index].counts;
                }
                Err(_) => {}
            }
        }
        self.kind(whole_kind)
    }

    fn kind(&mut self, kind: MessageKind) -> &mut KindCount {
        let kind = kind.counted_as();
        let new = || KindCount { kind: Cow::Borrowed(kind.name()), ..KindCount::default() };
        self.kinds.get_or_insert_with(kind, new)
    }

    /// Returns the counters of every message kind that has been sent or received.
    pub(super) fn counts(&self) -> Vec<KindCount> {
        self.kinds
            .values()
            .chain(self.custom.iter().map(|custom| &custom.counts))
            .cloned()
            .collect()
    }
}

/// Counts of dropped items by reason. Duplicates have their own field, because they are so frequent
/// that counting one must not allocate.
#[derive(Default)]
struct Drops {
    duplicates: u64,
    others: BTreeMap<DropReason, u64>,
}

impl Drops {
    fn is_empty(&self) -> bool {
        self.duplicates == 0 && self.others.is_empty()
    }
}

fn add_drops(counts: &mut KindCount, drops: Drops) {
    counts.duplicates += drops.duplicates;
    for (reason, count) in drops.others {
        *counts.dropped.entry(reason).or_default() += count;
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self {
            counts: [0; NAMES.len()],
            duplicates: 0,
            drops: Drops::default(),
            messages: MessageCounts::default(),
        }
    }
}

impl Metrics {
    pub(super) fn add(&mut self, metric: Metric, count: u64) {
        if let Some(sum) = self.counts.get_mut(metric as usize) {
            *sum = sum.saturating_add(count);
        }
    }

    pub(super) fn count(&mut self, metric: Metric) {
        self.add(metric, 1);
    }

    /// Counts an item, such as a block or transaction, that is dropped for `reason` while a message
    /// is handled.
    pub(super) fn count_drop(&mut self, reason: DropReason) {
        if reason == DropReason::Duplicate {
            self.duplicates += 1;
            self.drops.duplicates += 1;
        } else {
            *self.drops.others.entry(reason).or_default() += 1;
        }
    }

    /// Adds what was dropped since the last call to the counts of this message's kind.
    pub(super) fn assign_drops(&mut self, message: &Message) {
        if !self.drops.is_empty() {
            add_drops(self.messages.entry(message), std::mem::take(&mut self.drops));
        }
    }

    /// Adds the drops since the last call to the counts of `kind`. This is for blocks and
    /// transactions, which are checked after their message was handled.
    pub(super) fn assign_drops_to(&mut self, kind: MessageKind) {
        if !self.drops.is_empty() {
            add_drops(self.messages.kind(kind), std::mem::take(&mut self.drops));
        }
    }

    #[cfg(test)]
    pub(super) fn get(&self, metric: Metric) -> u64 {
        self.counts[metric as usize]
    }

    /// Returns every counter with its name, always in the same order.
    pub(super) fn named(&self) -> Vec<NamedCount> {
        NAMES
            .iter()
            .zip(self.counts)
            .map(|(name, count)| NamedCount { name: Cow::Borrowed(name), count })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    #[test]
    fn messages_are_counted_by_kind_in_the_order_of_codes() {
        assert!(MessageKind::ALL.is_sorted());
        let mut counts = MessageCounts::default();
        assert_eq!(counts.counts(), []);
        let pong = Message::Pong { nonce: 1, time: 2 };
        for (message, bytes) in [(&pong, 21), (&Message::GetPeers, 5), (&pong, 21)] {
            counts.add_received(message, bytes);
        }
        counts.add_sent(&Message::GetPeers, 3);
        let word = |kind: &str, count, bytes, sent| KindCount {
            kind: kind.to_owned().into(),
            count,
            bytes,
            sent,
            ..KindCount::default()
        };
        assert_eq!(counts.counts(), [word("pong", 2, 42, 0), word("get-peers", 1, 5, 3)]);
    }

    #[test]
    fn messages_of_custom_protocols_are_counted_by_their_names() {
        let mut counts = MessageCounts::default();
        let custom = |kind: usize| Message::Custom {
            receipt: 0,
            protocol: "chat".to_owned(),
            kind: kind.to_string(),
            data: Bytes::new(),
        };
        for kind in (0..CUSTOM_KINDS + 5).chain([3]) {
            counts.add_received(&custom(kind), 10);
        }
        let counted = counts.counts();
        assert_eq!(counted.len(), CUSTOM_KINDS + 1, "a peer cannot fill the memory with names");
        assert!(counted.contains(&KindCount {
            kind: "custom".into(),
            count: 5,
            bytes: 50,
            ..KindCount::default()
        }));
        assert!(counted.contains(&KindCount {
            kind: "chat 3".into(),
            count: 2,
            bytes: 20,
            ..KindCount::default()
        }));
    }
}
