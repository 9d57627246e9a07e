//! The methods of earlier releases, for programs that can only carry out a [`UserCommand`]. They aren't offered the other actions.

use super::App;
use crate::keys::{Gesture, Input};
use rumormill_scenario::state::model::{RunCommand, Snapshot, UserCommand};
use std::sync::Arc;

impl App {
    /// [`set_run_snapshot`](Self::set_run_snapshot) without the further facts, so the Sync view shows less.
    #[deprecated(since = "0.1.6", note = "use `set_run_snapshot`")]
    pub fn set_snapshot(&mut self, snapshot: Arc<Snapshot>) -> bool {
        self.set_run_snapshot(snapshot.into())
    }

    /// [`respond`](Self::respond) for an input.
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn handle(&mut self, input: &Input) -> Option<UserCommand> {
        self.respond_within_limits(&input.clone().into())?.into_user()
    }

    /// [`respond`](Self::respond) for a [`Gesture::Action`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn trigger(&mut self, name: &str) -> Option<UserCommand> {
        self.respond_within_limits(&Gesture::Action(name.to_owned()))?.into_user()
    }

    /// [`respond`](Self::respond) for a [`Gesture::Command`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn run_command(&mut self, text: &str) -> Option<UserCommand> {
        self.respond_within_limits(&Gesture::Command(text.to_owned()))?.into_user()
    }

    /// Only ever returns a [`RunCommand::User`].
    pub(crate) fn respond_within_limits(&mut self, gesture: &Gesture) -> Option<RunCommand> {
        self.ui.play.is_limited = true;
        let mut command = self.dispatch(gesture);
        if command.take_if(|command| !matches!(command, RunCommand::User(_))).is_some() {
            self.notices.message = Some("this program cannot do that".to_owned());
        }
        self.finish(command)
    }
}
