//! The released methods of `App`, which return the older command types. Their callers don't declare
//! which commands they support, so that is inferred from the method that they call.

use super::App;
use crate::keys::{Gesture, Input};
use rumormill_scenario::state::model::{
    CommandSet, Host, HostCommand, HostKind, RunCommand, Snapshot, UserCommand,
};
use std::sync::Arc;

/// Converts a command to the released [`RunCommand`] type, given the snapshot on the screen.
/// Returns `None` if it has no equivalent.
pub(crate) fn to_run_command(command: HostCommand, shown: &Snapshot) -> Option<RunCommand> {
    // A class gets only `UserCommand`s, because the program that hosts it has to pass them on.
    if Host::deduced_from(shown).kind == HostKind::Class {
        return command.into_user_command(shown.next_index()).map(RunCommand::User);
    }
    command.into_run_command(shown.next_index())
}

impl App {
    /// Handles whatever the user does. Returns the command that the run has to carry out, if any.
    pub fn respond(&mut self, gesture: &Gesture) -> Option<RunCommand> {
        self.set_command_set(CommandSet::Extended);
        to_run_command(self.command_for(gesture)?, self.shown())
    }

    /// Takes the pending command that autoplay wants to send to the run, if any. Call it after
    /// [`animate`](Self::animate).
    pub const fn take_due_command(&mut self) -> Option<UserCommand> {
        let Some(slide) = self.due_slide.take() else { return None };
        Some(UserCommand::Slide(slide))
    }

    /// Shows a newer snapshot, like [`set_run_snapshot`](Self::set_run_snapshot) but without a
    /// `RunSnapshot`'s extra details, so the Sync view shows less. Returns whether the screen
    /// changes.
    #[deprecated(since = "0.1.6", note = "use `set_run_snapshot`")]
    pub fn set_snapshot(&mut self, snapshot: Arc<Snapshot>) -> bool {
        self.set_run_snapshot(snapshot.into())
    }

    /// Handles a key, a mouse event or a paste, and returns the command for the run, if any. See
    /// [`respond`](Self::respond).
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn handle(&mut self, input: &Input) -> Option<UserCommand> {
        self.user_command_for(&input.clone().into())
    }

    /// Performs the action with this name, and returns the command for the run, if any. See
    /// [`respond`](Self::respond) and [`Gesture::Action`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn trigger(&mut self, name: &str) -> Option<UserCommand> {
        self.user_command_for(&Gesture::Action(name.to_owned()))
    }

    /// Runs `text` as if it were typed on the command line, and returns the command for the run, if
    /// any. See [`respond`](Self::respond) and [`Gesture::Command`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn run_command(&mut self, text: &str) -> Option<UserCommand> {
        self.user_command_for(&Gesture::Command(text.to_owned()))
    }

    fn user_command_for(&mut self, gesture: &Gesture) -> Option<UserCommand> {
        self.set_command_set(CommandSet::Basic);
        self.command_for(gesture)?.into_user_command(self.shown().next_index())
    }
}
