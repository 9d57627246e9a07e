//! What a terminal sends, on any system.

use crate::keys::Gesture;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Gesture(Gesture),
    /// The `ESC ]` with which the terminal begins to answer a question. The text of the answer
    /// follows as keys.
    Answer,
}
