//! The data in the views: which network and which messages they show, from when they count, and
//! copying from them.

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::location::Screen;
use crate::view_id::ViewId;
use crate::views::View;

pub(crate) fn perform(action: Action, view: &dyn View, ui: &mut UiState) -> Followup {
    match action {
        Action::Copy => Followup::Copy(view.selection_text(ui)),
        Action::ResetCounters => {
            ui.reset_counters();
            Followup::Done(
                "the counters of messages, duplicates, drops and reorgs start from zero".to_owned(),
            )
        }
        Action::NextNetwork => next_network(ui),
        Action::Diagram => toggle_diagram(ui),
        _ => Followup::Nothing,
    }
}

fn next_network(ui: &mut UiState) -> Followup {
    if ui.next_network() {
        Followup::Nothing
    } else {
        Followup::rejected("all watched nodes are on one network")
    }
}

/// Switches between the sequence diagram and the list of relayed messages. Does nothing while the
/// messages captured on a link are shown.
fn toggle_diagram(ui: &UiState) -> Followup {
    if ui.observed_link().is_some() {
        return Followup::Nothing;
    }
    if ui.snapshot.sequence.is_none() {
        return Followup::rejected(
            "the diagram shows the messages of custom protocols, and this run has none",
        );
    }

    Followup::Switch(if ui.shows_diagram() {
        Screen::Relays
    } else {
        Screen::View(ViewId::Messages)
    })
}
