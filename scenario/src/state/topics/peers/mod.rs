//! The peers of a node: those it is connected to, those it has banned, and how it finds more.
//!
//! The bytes and blocks that a connection carries belong to the topics `messages` and `sync`, which
//! add them to each peer of a snapshot.

mod bans;
mod breaks;
mod connections;
mod discovery;
mod drops;
mod endings;
mod reputation;
mod reputation_sums;

pub(crate) use bans::Bans;
pub(crate) use breaks::Breaks;
pub(crate) use connections::{Connection, Connections};
pub(crate) use discovery::Discovery;
pub(super) use drops::Drops;
pub(crate) use endings::{ended_by, is_handover, is_orderly, is_other_chain};
