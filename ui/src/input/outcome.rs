//! What a key or a command asks of the rest of the dashboard.

use super::popup::PopUp;
use crate::keys::Action;
use crate::state::input_line::MAX_TEXT;
use crate::state::location::Screen;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::{HostCommand, Relay, RelayKind, RunSnapshot, Snapshot};
use std::sync::Arc;

/// A handler changes its own state, and returns whatever else has to happen. `App::apply` carries
/// that out.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Outcome {
    Nothing,
    /// Open a screen, from which going back returns to this one.
    Open(Screen),
    /// Open a screen in place of this view.
    Switch(Screen),
    /// Clear the filter, return to the first panel, or return to the previous screen.
    Back,
    /// Return to the previous screen.
    Leave,
    /// Return to the first screen.
    LeaveAll,
    /// Show another moment of the run.
    Show(RunSnapshot),
    /// The same as the key of an action.
    Perform(Action),
    Send(HostCommand),
    /// Ask for details first.
    Prompt(PopUp),
    /// Open the line for rumors in the Node view.
    Chat,
    /// Put the selection into the clipboard, if there is one.
    Copy(Option<String>),
    /// What the key has done, for the user.
    Done(String),
    /// The reason, for the user.
    Rejected(String),
}

impl Outcome {
    pub(crate) const fn open_view(view: ViewId) -> Self {
        Self::Open(Screen::View(view))
    }

    /// Opens the path of a message, or the reorg that it stands for.
    pub(crate) fn open_relay(relay: Option<&Relay>, snapshot: &Snapshot) -> Self {
        let Some(relay) = relay else { return Self::Nothing };
        if relay.kind != RelayKind::Reorg {
            return Self::Open(Screen::Trace(Box::new(relay.clone())));
        }

        match snapshot.reorg_of(relay) {
            Some(reorg) => Self::Open(Screen::Reorg(Arc::clone(reorg))),
            None => Self::open_view(ViewId::Chain),
        }
    }

    pub(crate) fn too_long() -> Self {
        Self::Rejected(format!(
            "too long, so nothing was added: a line holds {MAX_TEXT} characters"
        ))
    }

    pub(crate) fn rejected(reason: &str) -> Self {
        Self::Rejected(reason.to_owned())
    }
}
