//! Areas of the screen, and text in them. All text is drawn by [`line_writer`], which leaves out
//! unprintable characters.

pub(crate) mod layout;
pub(crate) mod line_writer;
