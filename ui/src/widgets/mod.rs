//! Elements of panels: frames, tables that drop columns on narrow screens, scrolling lists, bars,
//! charts, lines of braille dots, and the lanes of a tree. They know numbers and areas, but no
//! nodes.

pub(crate) mod area_chart;
pub(crate) mod dots;
pub(crate) mod frame;
pub(crate) mod graph;
pub(crate) mod list;
pub(crate) mod table;
