//! Elements of panels. They know numbers and areas, but no nodes.

pub(crate) mod dots;
pub(crate) mod frame;
pub(crate) mod graph;
pub(crate) mod layout;
pub(crate) mod line_writer;
pub(crate) mod list;
pub(crate) mod table;
