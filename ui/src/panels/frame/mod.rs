//! What surrounds or covers a page: the header, the footer, the menu and pop-ups.

pub(crate) mod footer;
pub(crate) mod header;
mod latest_action;
pub(crate) mod menu;
pub(crate) mod popup;
pub(crate) mod position;
pub(crate) mod problems;
pub(crate) mod story;
