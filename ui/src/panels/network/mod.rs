//! Tables of the nodes of a run, and of the links between them.

pub(crate) mod link_matrix;
pub(crate) mod links;
pub(crate) mod nodes;
pub(crate) mod ranking;
mod track_record;
