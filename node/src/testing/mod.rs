//! Helpers that the unit tests, the integration tests and the benchmarks of this crate share. They
//! panic when something fails.

#![allow(missing_docs, clippy::new_without_default, reason = "no part of the API")]
#![allow(clippy::disallowed_methods, reason = "nodes on sockets use the real clock")]

pub mod bench;
pub mod chain;
pub mod gateway;
pub mod gossip;
pub mod nodes;
pub mod raw_peer;
pub mod vectors;
