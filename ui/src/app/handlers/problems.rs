//! The keys while the list of problems is open.

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::frame::problems::{Problems, node_of};
use crate::state::UiState;
use crate::view_id::ViewId;
use crate::views::logs::is_watched_and_down;
use crate::widgets::list::row_step;
use rumormill_scenario::state::model::{Problem, ProblemKind, ProblemSubject};

/// How an action is handled while the list of problems is open.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Close,
    /// The action moves the selection in the list of problems, or copies from it.
    List,
    /// The action has its usual effect, and the list of problems stays open.
    Elsewhere,
    /// The action closes the list of problems, and applies to the node or peer that the selected
    /// problem is about. This way, the keys that a problem suggests never act on another node.
    Subject,
}

impl Purpose {
    pub(crate) fn of(action: Action) -> Self {
        use Action::*;
        match action {
            Problems | Back => Self::Close,
            PreviousStep | NextStep => Self::Elsewhere,
            Copy | Up | Down | PageUp | PageDown | HalfPageUp | HalfPageDown | First | Last => {
                Self::List
            }
            Pause | Step | Faster | Slower | Freeze | Redraw => Self::Elsewhere,
            _ => Self::Subject,
        }
    }
}

/// Returns the view in which the keys suggested for a problem work: the Node view for a single
/// node, and otherwise the Cluster view.
pub(crate) fn home(ui: &UiState) -> ViewId {
    if ui.viewpoint().is_single() { ViewId::Node } else { ViewId::Cluster }
}

/// Moves the selection in the list of problems, or copies the selected problem. See
/// [`Purpose::List`].
pub(crate) fn perform(
    action: Action,
    list: &mut Problems,
    page_rows: u16,
    ui: &UiState,
) -> Followup {
    if action == Action::Copy {
        return Followup::Copy(list.selected(ui).map(|problem| problem.text.clone()));
    }

    if let Some(by) = row_step(action, page_rows) {
        list.step(by, ui);
    }
    Followup::Nothing
}

/// Selects the node or peer that a problem is about in the [`home`] view, and returns the action to
/// perform there. That is `action` itself, except that Enter becomes the action that opens the view
/// with the details.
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
        Some((_, ProblemSubject::Peer { connection, .. })) => {
            ui.select_connection(connection);
            ViewId::Peers
        }
        // Leave Enter as it is: on the row of a watched node that is down, it opens the node's last
        // log lines.
        Some((_, ProblemSubject::Node(_)))
            if ui.selected_node().is_some_and(is_watched_and_down) =>
        {
            return action;
        }
        Some((_, ProblemSubject::Node(_))) => ViewId::Node,
        Some((_, ProblemSubject::Cluster)) | None => home(ui),
    };
    if action == Action::Enter { Action::Show(details) } else { action }
}
