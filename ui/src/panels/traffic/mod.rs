//! Panels about what nodes send each other: bandwidth, relayed messages and their paths, and chat.

pub(crate) mod bandwidth;
mod block_runs;
mod chat;
pub(crate) mod feed;
pub(crate) mod kinds;
pub(crate) mod relays;
mod rumors;
pub(crate) mod trace;
