//! Turns what the user types into actions and commands.
//!
//! The key of a fault gives a command for the selected node or link, or opens a pop-up that asks
//! for the details. The command line takes the same commands as text.

pub(crate) mod arguments;
pub(crate) mod behavior_keys;
pub(crate) mod command_line;
pub(crate) mod edit_keys;
pub(crate) mod fault_keys;
pub(crate) mod followup;
mod note;
pub(crate) mod offers;
pub(crate) mod payment;
pub(crate) mod popup;
pub(crate) mod rumor;
