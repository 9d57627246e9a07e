//! What a node can do beyond the first version of the protocol.

/// Optional features of a node, as a set of bits. Unknown bits are ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Capabilities(pub u64);

impl Capabilities {
    /// Relays transactions.
    pub const RELAY: Self = Self(1 << 0);
    /// Answers Kademlia queries.
    pub const DHT: Self = Self(1 << 1);
    /// Connected for a single query: takes no slot and receives no announcements.
    pub const QUERY: Self = Self(1 << 2);
    /// Relays published messages, and may run custom protocols.
    pub const PROTOCOLS: Self = Self(1 << 3);
    /// Accepts large messages in chunks.
    pub const CHUNKS: Self = Self(1 << 4);
    /// Sends and receives compact blocks.
    pub const COMPACT_BLOCKS: Self = Self(1 << 5);
    /// Answers `GetPeersExcept`, `GetBlocks`, `GetHeadersUntil` and `GetMempool`.
    pub const RANGES: Self = Self(1 << 6);
    /// Accepts compressed messages.
    pub const COMPRESSION: Self = Self(1 << 7);
    /// Answers `GetStatePart`.
    pub const SNAPSHOTS: Self = Self(1 << 8);
    /// Accepts `ProofSubmission` and `BlockAccepted`.
    pub const ACCEPTANCE: Self = Self(1 << 9);
    /// Accepts the addresses of other nodes from a node without a free slot, before its `Goodbye`.
    pub const REFERRALS: Self = Self(1 << 10);
    /// Takes new transactions without a request, until it sends `AnnounceOnly`.
    pub const ANNOUNCE_ONLY: Self = Self(1 << 11);
    /// Answers `CheckAddress`.
    pub const ADDRESS_CHECKS: Self = Self(1 << 12);
    /// The sender does not know that the port of this Hello can be dialed. A receiver that checks
    /// addresses waits for the result.
    pub const UNCHECKED_PORT: Self = Self(1 << 13);
    /// Takes part in hole punching, and introduces its peers to each other.
    pub const PUNCHING: Self = Self(1 << 14);
    /// Exchanges local addresses through a common peer, and introduces peers that it sees at one IP
    /// address.
    pub const LOCAL_ADDRESSES: Self = Self(1 << 15);
    /// Accepts a `TipPong` in place of a `Pong`.
    pub const TIP_PONGS: Self = Self(1 << 16);
    /// Fetches announced published messages at once, so large ones needn't be pushed to it. Only
    /// its empty requests ask for pushes.
    pub const PROMPT_FETCHES: Self = Self(1 << 17);
    /// Queues requests for blocks and answers them in order, so a `NotFound` out of turn only means
    /// that it is busy.
    pub const QUEUED_BLOCKS: Self = Self(1 << 18);
    /// What every peer of this version supports.
    pub const PEER: Self = Self(
        Self::RELAY.0
            | Self::PROTOCOLS.0
            | Self::CHUNKS.0
            | Self::RANGES.0
            | Self::COMPRESSION.0
            | Self::SNAPSHOTS.0
            | Self::ACCEPTANCE.0
            | Self::REFERRALS.0,
    );

    /// Whether `self` contains all bits of `other`.
    pub const fn has(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}
