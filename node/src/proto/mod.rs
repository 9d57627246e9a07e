//! The state machine of a node, without any I/O: peer management, discovery, gossip, chain sync,
//! mining and custom protocols.
//!
//! [`State::handle`] takes one [`Input`] and the current time, and appends [`Output`]s. Time is an
//! argument, all randomness comes from one seeded generator, and no collection is iterated in hash
//! order: the same inputs always give the same outputs.
//!
//! `State` owns eight components. Each has its own state and receives a `Context` (time,
//! configuration, randomness, timers, outputs) and the parts of the others that it needs.
//!
//! | Component | Topic |
//! |---|---|
//! | `peers` | connections, handshake, slots, health, reputation, bans |
//! | `discovery` | address book, peer exchange, DNS seeds, Kademlia, dialer |
//! | `traversal` | NAT traversal: reachability checks and hole punching |
//! | `relay` | gossips new blocks and transactions, and serves requests for them |
//! | `payments` | keeps the payments of users, and reports what becomes of them |
//! | `sync` | chain sync: downloads and validates headers and blocks, new or old |
//! | `miner` | mining: decides when to mine, and builds the block template |
//! | `protocols` | custom protocols, and the gossip of their published messages |
//!
//! A block is created by `miner`, sent to peers by `relay`, and received and validated by `sync`.
//!
//! Where to look for gossip depends on what spreads:
//!
//! - Blocks: `relay`.
//! - Transactions and published messages: `gossip` has the algorithm, which chooses the peers that
//!   get an item in full or only its id, and fetches missing items. `relay` runs it for
//!   transactions, and `protocols` for published messages.
//! - Peer addresses: `discovery`.
//!
//! `peers` is below the other components: `peer_data` has what they remember about each peer, and
//! `uplink` measures the line that all peers share. No two modules use each other.

mod barrier;
mod block_details;
mod block_requests;
#[doc(hidden)]
pub mod chat;
mod config;
mod connection;
mod context;
mod counters;
mod dials;
mod discovery;
mod event;
mod feed;
mod gossip;
mod io;
#[doc(hidden)]
pub mod limits;
mod miner;
mod outbox;
mod payments;
mod peer_data;
mod peers;
mod protocols;
mod read_retries;
mod readings;
mod realm;
mod reason;
mod relay;
mod report;
mod scope;
mod state;
mod storage;
mod sync;
mod time;
mod timers;
mod traversal;
mod uplink;
mod value;

pub use block_details::{ChangedBody, HeaderDetails};
pub use config::{
    AddressScope, Bandwidth, Config, DiscoveryConfig, Limits, Mining, NatTraversal, RelayConfig,
    RelayMode, ReputationConfig, SyncConfig, SyncMode, Timing,
};
#[doc(hidden)]
pub use connection::ReceiveLimits;
pub use connection::{ConnectionId, Direction, HostPeer};
#[doc(hidden)]
pub use discovery::duplicate_key::DUPLICATE_KEY_WARNING;
pub use discovery::kademlia::LookedUp;
pub(crate) use discovery::kademlia::VerifiedRecords;
pub use event::{DoubleSpendStage, Event, PeerDownloads, StoredBlock, SyncPhase};
pub use io::{
    Admission, CloseReason, Command, DoubleSpend, EventFilter, EventSink, Input, NodeEvent, Order,
    Output,
};
pub(crate) use outbox::Envelope;
pub use outbox::{Backlog, OutboxStats};
#[doc(hidden)]
pub use outbox::{Chunk, Outbox, OutboxFull, Pacer, shortened};
pub(crate) use outbox::{is_reported, is_request};
#[doc(hidden)]
pub use peers::reputation::decayed;
pub use protocols::{
    ChainReorg, Delivery, DeliveryResult, MessageCause, MessageContent, MessageLoss, MessageStep,
    Protocol, ProtocolContext, ProtocolFactories, Situation, StorageError,
};
pub use readings::{
    BookEntry, Counters, DialState, Failure, KindCount, KindTraffic, NamedCount, NodeCondition,
    Obstacle, PeerCondition, PeerTraffic, Reachability, ReputationRules, UplinkReading,
};
pub use reason::{
    BanReason, ChainTag, Contribution, Decision, DecisionRefusal, DialError, DisconnectReason,
    DropReason, Misbehavior, PunchError, ReputationReason, Requested, SubmitError,
};
pub(crate) use scope::host;
#[doc(hidden)]
pub use scope::{canonical, host_name};
pub use state::{BehaviorWrapper, NodeBehavior, State};
pub use time::Time;
pub use value::{ProtocolValue, ValueError};

pub use crate::wire::Priority;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
