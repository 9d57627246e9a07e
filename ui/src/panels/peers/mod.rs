//! Panels about a node's peers: their table, one of them in detail, and the address book.

pub(crate) mod absent_peers;
pub(crate) mod address_book;
pub(crate) mod join_hints;
pub(crate) mod order;
pub(crate) mod peer_details;
pub(crate) mod peer_table;
