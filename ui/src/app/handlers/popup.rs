//! Changes the fields of the open pop-up, and applies or cancels it.

use crate::input::followup::Followup;
use crate::input::popup::{PopUp, ValidationError};
use crate::input::{payment, rumor};
use crate::keys::Action;
use crate::state::UiState;
use crate::views::View;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};

pub(crate) fn perform(
    action: Action,
    open: &mut Option<PopUp>,
    view: &mut dyn View,
    ui: &UiState,
) -> Followup {
    let Some(popup) = open else { return Followup::Nothing };
    match action {
        Action::Cancel => *open = None,
        Action::Confirm => {
            let has_empty_field = popup.go_to_empty_field();
            if has_empty_field {
                return Followup::Nothing;
            }
            match submit(popup, view, ui) {
                Ok(followup) => {
                    *open = None;
                    return followup;
                }
                Err(mistake) => popup.reject(mistake),
            }
        }
        _ => popup.perform(action),
    }
    Followup::Nothing
}

/// Applies a confirmed pop-up: submits a payment form, sends the pop-up's command, or passes its
/// choices to the view.
fn submit(popup: &PopUp, view: &mut dyn View, ui: &UiState) -> Result<Followup, ValidationError> {
    if popup.is_form {
        return payment::submit(popup, ui);
    }
    if let Some(command) = popup.command() {
        if let HostCommand::Node(_, NodeRequest::Rumor { text }) = &command {
            rumor::check_length(text).map_err(|text| ValidationError { field: None, text })?;
        }
        return Ok(Followup::Send(command));
    }

    view.choose(popup, ui).map_err(|text| ValidationError { field: None, text })?;
    Ok(Followup::Nothing)
}
