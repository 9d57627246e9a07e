//! Panels: each draws one part of a snapshot into an area, such as the table of nodes, the topology, or the block tree
//! with a lane for each branch. Several views can show the same panel.

pub(crate) mod absent_peers;
pub(crate) mod address_book;
pub(crate) mod bandwidth;
pub(crate) mod block_details;
pub(crate) mod blocks;
pub(crate) mod cards;
pub(crate) mod cells;
pub(crate) mod chain;
pub(crate) mod downloads;
pub(crate) mod events;
pub(crate) mod expectations;
pub(crate) mod faults;
pub(crate) mod feed;
pub(crate) mod footer;
pub(crate) mod header;
pub(crate) mod kinds;
pub(crate) mod links;
pub(crate) mod mining;
pub(crate) mod nodes;
pub(crate) mod payments;
pub(crate) mod peer_details;
pub(crate) mod peer_table;
pub(crate) mod popup;
pub(crate) mod position;
pub(crate) mod problems;
pub(crate) mod progress;
pub(crate) mod ranking;
pub(crate) mod relays;
pub(crate) mod reorgs;
pub(crate) mod story;
pub(crate) mod timeline;
pub(crate) mod topology;
pub(crate) mod trace;
mod track_record;
pub(crate) mod values;
