//! What a terminal sends, on any system.

use crate::keys::Input;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TerminalEvent {
    Input(Input),
    /// The `ESC ]` that begins the terminal's answer to a query. The text of the answer follows as
    /// key events.
    Answer,
}
