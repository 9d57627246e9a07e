//! The keys while the list of problems is open.

use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::panels::problems::{Problems, node_of};
use crate::state::UiState;
use crate::view_id::ViewId;
use crate::views::logs::is_watched_and_down;
use crate::widgets::list::row_step;
use rumormill_scenario::state::model::{Problem, ProblemKind, Subject};

/// What an action is for while the list is open.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Close,
    /// It moves in the list, or copies from it.
    List,
    /// It has its usual effect, and the list stays open.
    Elsewhere,
    /// It closes the list, and applies to the subject of the selected problem. So the keys that a
    /// problem names never apply to another node.
    Subject,
}

impl Purpose {
    pub(crate) fn of(action: Action) -> Self {
        use Action::*;
        match action {
            Problems | Back => Self::Close,
            Copy | Up | Down | PageUp | PageDown | HalfPageUp | HalfPageDown | First | Last => {
                Self::List
            }
            Pause | Step | Faster | Slower | Freeze | Redraw => Self::Elsewhere,
            _ => Self::Subject,
        }
    }
}

/// The view in which the keys work that problems name.
pub(crate) fn home(ui: &UiState) -> ViewId {
    if ui.is_single() { ViewId::Node } else { ViewId::Cluster }
}

/// Performs an action for the [list](Purpose::List).
pub(crate) fn perform(
    action: Action,
    list: &mut Problems,
    page_rows: u16,
    ui: &UiState,
) -> Outcome {
    if action == Action::Copy {
        return Outcome::Copy(list.selected(ui).map(|problem| problem.text.clone()));
    }

    if let Some(by) = row_step(action, page_rows) {
        list.step(by, ui);
    }
    Outcome::Nothing
}

/// Selects the subject of a problem in the [`home`] view. Returns what to perform there: the same
/// action, except that Enter opens the view with the subject's details.
pub(crate) fn select_subject(
    problem: Option<&Problem>,
    action: Action,
    ui: &mut UiState,
) -> Action {
    ui.set_focus(0);
    ui.here_mut().link_to = None;
    if let Some(node) = problem.and_then(node_of) {
        ui.select_node(node);
    }

    let details = match problem.map(|problem| (&problem.kind, problem.subject)) {
        Some((ProblemKind::Banned(id), _)) => {
            ui.peer = Some(id.clone());
            ViewId::Peers
        }
        Some((_, Subject::Peer { connection, .. })) => {
            ui.select_connection(connection);
            ViewId::Peers
        }
        // Enter on its row opens its last log lines.
        Some((_, Subject::Node(_))) if ui.selected_node().is_some_and(is_watched_and_down) => {
            return action;
        }
        Some((_, Subject::Node(_))) => ViewId::Node,
        Some((_, Subject::Cluster)) | None => home(ui),
    };
    if action == Action::Enter { Action::Show(details) } else { action }
}
