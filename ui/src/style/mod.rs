//! The colors, symbols and terms of the dashboard, each with its meaning. Every state has a symbol
//! as well as a color, so the dashboard can be read without colors and in ASCII.

pub(crate) mod contrast;
pub(crate) mod glossary;
pub(crate) mod glyphs;
pub(crate) mod palette;
pub(crate) mod theme;
