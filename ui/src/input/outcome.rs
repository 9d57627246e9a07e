//! What a key or a command asks of the rest of the dashboard.

use super::popup::PopUp;
use crate::keys::Action;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use std::sync::Arc;

/// A handler changes its own state, and returns whatever else has to happen. `App::apply` carries that out.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Outcome {
    Nothing,
    /// Open a view, from which going back returns to this one.
    Open(ViewId),
    /// Open a view in place of this one.
    Switch(ViewId),
    /// Return to the stage.
    Stage,
    /// Clear the filter, return to the first panel, or return to the previous view.
    Back,
    /// Return to the previous view.
    Leave,
    /// Show another moment of the run.
    Show(Arc<Snapshot>),
    /// The same as the key of an action.
    Perform(Action),
    Send(UserCommand),
    /// Ask for details first.
    Prompt(PopUp),
    /// Put the selection into the clipboard, if there is one.
    Copy(Option<String>),
    /// What the key has done, for the user.
    Done(String),
    /// The reason, for the user.
    Rejected(String),
}

impl Outcome {
    pub(crate) fn rejected(reason: &str) -> Self {
        Self::Rejected(reason.to_owned())
    }
}
