//! What a node can do beyond the first version of the protocol.

/// Optional features of a node, as a set of bits. Unknown bits are ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Capabilities(pub u64);

impl Capabilities {
    /// The node relays transactions.
    pub const RELAY: Self = Self(1 << 0);
    /// The node answers Kademlia queries.
    pub const DHT: Self = Self(1 << 1);
    /// The node is connected for a single query, so it takes no slot and receives no announcements.
    pub const QUERY: Self = Self(1 << 2);
    /// The node relays published messages, and may run custom protocols.
    pub const PROTOCOLS: Self = Self(1 << 3);
    /// The node accepts large messages in chunks.
    pub const CHUNKS: Self = Self(1 << 4);
    /// The node sends and receives compact blocks.
    pub const COMPACT_BLOCKS: Self = Self(1 << 5);
    /// The node answers the `GetPeersExcept`, `GetBlocks`, `GetHeadersUntil` and `GetMempool`
    /// requests.
    pub const RANGES: Self = Self(1 << 6);
    /// The node accepts compressed messages.
    pub const COMPRESSION: Self = Self(1 << 7);
    /// The node serves state snapshots, by answering `GetStatePart`.
    pub const SNAPSHOTS: Self = Self(1 << 8);
    /// The node accepts the `ProofSubmission` and `BlockAccepted` messages.
    pub const ACCEPTANCE: Self = Self(1 << 9);
    /// The node accepts the addresses of other nodes from a peer without a free slot, before that
    /// peer's `Goodbye`.
    pub const REFERRALS: Self = Self(1 << 10);
    /// The node accepts new transactions without requesting them, until it sends `AnnounceOnly`.
    pub const ANNOUNCE_ONLY: Self = Self(1 << 11);
    /// The node dials peers back to check their reachability, in answer to `CheckAddress`.
    pub const ADDRESS_CHECKS: Self = Self(1 << 12);
    /// The sender does not know whether the port in its `Hello` can be dialed. A receiver that
    /// checks addresses waits for the result.
    pub const UNCHECKED_PORT: Self = Self(1 << 13);
    /// The node takes part in hole punching, and introduces its peers to each other.
    pub const PUNCHING: Self = Self(1 << 14);
    /// The node exchanges private addresses through a common peer, and introduces peers that it
    /// sees at one IP address.
    pub const LOCAL_ADDRESSES: Self = Self(1 << 15);
    /// The node accepts a `TipPong` in place of a `Pong`.
    pub const TIP_PONGS: Self = Self(1 << 16);
    /// The node fetches a published message as soon as it is announced, so large ones needn't be
    /// pushed to it. It asks for later messages to be pushed only with a `GetPublished` that has no
    /// ids.
    pub const PROMPT_FETCHES: Self = Self(1 << 17);
    /// The node queues requests for blocks and answers them in order, so a `NotFound` that
    /// overtakes earlier requests only means that the node's queue is full.
    pub const QUEUED_BLOCKS: Self = Self(1 << 18);
    /// The node answers a `Probe`.
    pub const PROBES: Self = Self(1 << 19);
    /// The node sends and receives large published messages in pieces.
    pub const PIECES: Self = Self(1 << 20);
    /// The capabilities that every peer of this version supports.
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

    /// Returns whether `self` contains all capabilities of `other`.
    pub const fn has(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}
