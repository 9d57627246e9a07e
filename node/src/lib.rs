//! A peer-to-peer blockchain node as a library.
//!
//! A node connects to peers, syncs a chain of blocks, mines, and spreads transactions and messages
//! by gossip. Its core is a deterministic state machine without I/O, which runs over TCP or in a
//! simulation.
//!
//! # Example
//!
//! Starts a node and prints its events until it has mined three blocks:
//!
//! ```
#![cfg_attr(feature = "tcp", doc = include_str!("../examples/events.rs"))]
#![cfg_attr(not(feature = "tcp"), doc = "// Needs the feature `tcp`.")]
//! ```
//!
//! `examples/payment.rs` has two nodes that pay each other, and `examples/simulation.rs` a hundred
//! simulated ones. To test your own [`Protocol`] under faults, see `ProtocolTest` in the crate
//! `rumormill-scenario`.
//!
//! # Where things are
//!
//! | To find | Folder in the repository |
//! |---|---|
//! | Networking | `node/src/net` has the sockets, and `node/src/wire` the messages |
//! | Peers and reputation | `node/src/proto/peers`, and `node/src/proto/discovery` to find them |
//! | Gossip | `node/src/proto/gossip`, and `node/src/proto/relay` for blocks and transactions |
//! | Sync | `node/src/proto/sync` |
//! | Mining | `node/src/proto/miner.rs` picks the block, and `node/src/net/miner.rs` hashes it |
//! | The dashboard | `ui/src`, which is the crate `rumormill-ui` |
//!
//! # Drivers
//!
//! [`proto::State`] takes an input and the current time, and returns outputs. It owns no socket,
//! clock, thread or file. A driver delivers the inputs and executes the outputs:
//!
//! - `net` runs a node over TCP, with encryption, files and the real clock. Its `Node` is the
//!   handle to a running node.
//! - [`sim`] runs many nodes in virtual time. The same seed produces the same trace, byte for byte,
//!   on any number of threads.
//!
//! # Features
//!
//! - `tcp`: the TCP driver and the database. Without it, the crate does no I/O and compiles to
//!   WebAssembly.
//! - `tls`: `tcp` with [`Transport::Tls`](net::Transport::Tls).
//! - `quic`: `tls` with [`Transport::Quic`](net::Transport::Quic).
//! - `net` (default): all of the above.
//! - `upnp`: `net`, and asks the gateway to forward the node's port.
//!
//! # Modules
//!
//! The types that most programs need are re-exported at the root. The modules contain the rest:
//!
//! | Module | Content |
//! |---|---|
//! | [`chain`] | blocks, transactions, validation, fork choice, mempool |
//! | [`wire`] | messages and their encoding |
//! | [`proto`] | the state machine: peers, discovery, gossip, sync, mining |
//! | [`capture`] | the first and the latest messages of each connection |
//! | [`link`] | link conditions: latency, loss, bandwidth |
//! | `net` | networking: the TCP driver |
//! | [`sim`] | the simulation |
//! | [`store`] | stores for blocks, keys and addresses |
//!
//! The modules and items that this documentation hides are internal, and may change in any version.

#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(
    not(feature = "quic"),
    allow(dead_code, unused_imports, reason = "for the transports that are left out")
)]

pub mod capture;
pub mod chain;
pub mod link;
#[cfg(feature = "tcp")]
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "does I/O")]
#[doc(alias = "networking")]
pub mod net;
/// The part of the TCP driver that a node in a web page uses: the handshake and the encryption.
#[cfg(all(feature = "browser", not(feature = "tcp")))]
pub mod net {
    #[allow(dead_code, reason = "some limits apply only to sockets")]
    pub mod limits;
    pub mod secure;
}
#[doc(alias("gossip", "sync", "mining"))]
pub mod proto;
pub mod sim;
mod small_map;
mod small_set;
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "does I/O")]
pub mod store;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;
pub mod util;
pub mod wire;

pub use chain::{ChainSpec, KeyPair, NodeId};
pub use link::LinkConditions;
#[cfg(feature = "tcp")]
pub use net::{Node, NodeBuilder};
pub use proto::{Command, Config, Event, Protocol, ProtocolContext};
pub use sim::Simulation;

/// Compiles the example of the README.
#[cfg(all(doctest, feature = "tcp"))]
#[doc = include_str!("../README.md")]
struct Readme;
