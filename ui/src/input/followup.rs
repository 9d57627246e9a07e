//! What a key or a command asks of the rest of the dashboard.

use super::popup::PopUp;
use crate::keys::Action;
use crate::state::input_line::MAX_TEXT;
use crate::state::location::Screen;
use crate::view_id::ViewId;
use rumormill_scenario::state::control::HostCommand;
use rumormill_scenario::state::model::{RelayKind, RelayTrace, Snapshot};
use std::sync::Arc;

/// What the dashboard has to do after a handler has changed its own state. `App::apply` carries it
/// out.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Followup {
    Nothing,
    /// Open a screen, from which going back returns to this one.
    Open(Screen),
    /// Open a screen in place of this view.
    Switch(Screen),
    /// Clear the filter, return to the first panel, or return to the previous screen.
    Back,
    /// Return to the previous screen.
    Leave,
    /// Return to the screen at the bottom of the navigation stack.
    LeaveAll,
    /// Show this snapshot, which is from another moment of the run.
    Show(Arc<Snapshot>),
    /// Perform an action, as if its key had been pressed.
    Perform(Action),
    Send(HostCommand),
    /// Open a pop-up that asks the user for details.
    Prompt(PopUp),
    /// Open the input line for rumors in the Node view.
    Chat,
    /// Copy the selection's text to the clipboard, if anything is selected.
    Copy(Option<String>),
    /// Show a message that tells the user what the key has done.
    Done(String),
    /// Show a message that tells the user why the key or command was rejected.
    Rejected(String),
}

impl Followup {
    pub(crate) const fn open_view(view: ViewId) -> Self {
        Self::Open(Screen::View(view))
    }

    /// Returns the follow-up that opens a relayed message's path through the network, or its
    /// details if it is a reorg.
    pub(crate) fn open_relay(relay: Option<&RelayTrace>, snapshot: &Snapshot) -> Self {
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
