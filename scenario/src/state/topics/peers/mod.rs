//! The peers of a node: those it is connected to, those it has lost or banned, and how it finds more.
//!
//! The bytes and blocks that a connection carries belong to the topics `messages` and `sync`, which add them to each peer of a snapshot.

mod absent;
mod bans;
mod connections;
mod discovery;
mod drops;
mod reputation;

pub(crate) use absent::{AbsentPeers, why_left};
pub(crate) use bans::Bans;
pub(crate) use connections::{Connection, Connections};
pub(crate) use discovery::Discovery;
pub(super) use drops::Drops;
