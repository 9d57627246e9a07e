//! Panels: each draws one part of a snapshot into an area, such as the table of nodes, the
//! topology, or the block tree with a lane for each branch. Several views can show the same panel.

pub(crate) mod chain;
pub(crate) mod frame;
pub(crate) mod history;
pub(crate) mod network;
pub(crate) mod peers;
pub(crate) mod protocol;
pub(crate) mod sync;
pub(crate) mod topology;
pub(crate) mod traffic;
