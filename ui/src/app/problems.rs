//! The keys while the list of problems is open.

use super::App;
use crate::keys::Action;
use crate::panels::problems::node_of;
use crate::view_id::ViewId;
use crate::views::logs::is_watched_and_down;
use crate::widgets::list::row_step;
use rumormill_scenario::state::model::{ProblemKind, Subject, UserCommand};

impl App {
    /// The view in which the keys work that problems name.
    pub(super) fn first_view(&self) -> ViewId {
        if self.ui.snapshot.is_single() { ViewId::Node } else { ViewId::Cluster }
    }

    /// Moves in the list, or closes it and performs an action on the subject of the selected problem. So the keys that a problem
    /// names never apply to another node.
    pub(super) fn perform_on_problem(&mut self, action: Action) -> Option<UserCommand> {
        let mut problems = self.problems.take()?;
        let selected = problems.selected(&self.ui).cloned();
        let mut command = None;
        match (action, row_step(action, self.page_rows)) {
            (Action::Problems | Action::Back, _) => return None,
            (Action::Copy, _) => self.copy(selected.map(|problem| problem.text_with_keys())),
            (Action::Pause | Action::Step | Action::Faster | Action::Slower | Action::Freeze | Action::Redraw, _) => {
                command = self.perform(action);
            }
            (_, Some(by)) => problems.step(by, &self.ui),
            _ => {
                self.open(self.first_view(), true);
                self.ui.focus = 0;
                selected.as_ref().and_then(node_of).into_iter().for_each(|node| self.ui.select_node(node));
                self.ui.link_to = None;
                if let Some(ProblemKind::Banned(id)) = selected.as_ref().map(|problem| &problem.kind) {
                    self.ui.peer = Some(id.clone());
                    return self.perform(if action == Action::Enter { Action::Show(ViewId::Peers) } else { action });
                }

                let subject = selected.map(|problem| problem.subject).unwrap_or_default();
                if let Subject::Peer { connection, .. } = subject {
                    self.ui.select_connection(connection);
                }
                return self.perform(match (action, subject) {
                    (Action::Enter, Subject::Cluster) => Action::Show(self.first_view()),
                    (Action::Enter, Subject::Node(_)) if self.ui.selected_node().is_some_and(is_watched_and_down) => action,
                    (Action::Enter, Subject::Node(_)) => Action::Show(ViewId::Node),
                    (Action::Enter, Subject::Peer { .. }) => Action::Show(ViewId::Peers),
                    _ => action,
                });
            }
        }
        self.problems = Some(problems);
        command
    }
}
