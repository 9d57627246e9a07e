//! Turns `:note TEXT` into a step of a demo, with what the user is looking at.

use super::arguments::Arguments;
use super::followup::Followup;
use crate::state::UiState;
use crate::state::location::Screen;
use crate::view_id::ViewId;
use rumormill_scenario::preset::Scene;
use rumormill_scenario::state::control::{HostCommand, RunRequest};

/// Parses the argument of `:note TEXT`.
pub(super) fn parse(arguments: &mut Arguments<'_>) -> Result<Followup, String> {
    let text = arguments.rest();
    if text.is_empty() {
        return Err("note needs a text, as in note Now n3 is cut off".to_owned());
    }

    let scene = Scene { note: Some(text.to_owned()), ..current_scene(arguments.ui) };
    Ok(Followup::Send(HostCommand::Run(RunRequest::Note(Box::new(scene)))))
}

/// Returns the scene that restores the screen and the selected node. A preset can name only the
/// stage and the views, so the details of an item fall back to the view that lists it.
fn current_scene(ui: &UiState) -> Scene {
    let selection = Scene { select: Some(ui.node), ..Scene::default() };
    if let Some(stage) = ui.stage() {
        return Scene { stage: stage.panels.clone(), main_panel: stage.main_panel, ..selection };
    }

    match ui.screen() {
        // The messages on a link only borrow the tab of the Messages view, which lists no links.
        Screen::Conversation(link) => {
            Scene { view: Some(preset_name(ViewId::Peers)), select: Some(link.node), ..selection }
        }
        screen => Scene { view: Some(preset_name(screen.view())), ..selection },
    }
}

fn preset_name(view: ViewId) -> String {
    view.name().to_lowercase()
}
