//! The methods that return a released command. Their callers declare nothing, so the method that
//! they call stands for that.

use super::App;
use crate::keys::{Gesture, Input};
use rumormill_scenario::state::model::{
    CommandSet, Host, HostCommand, HostKind, RunCommand, Snapshot, UserCommand,
};
use std::sync::Arc;

/// What a program that takes a [`RunCommand`] gets for a command, while this snapshot is shown.
pub(crate) fn to_run_command(command: HostCommand, shown: &Snapshot) -> Option<RunCommand> {
    // It has to pass a `UserCommand` on to a class.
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

    /// The command that autoplay has for the run, once. Ask for it after
    /// [`animate`](Self::animate).
    pub const fn take_due_command(&mut self) -> Option<UserCommand> {
        let Some(slide) = self.due_slide.take() else { return None };
        Some(UserCommand::Slide(slide))
    }

    /// [`set_run_snapshot`](Self::set_run_snapshot) without the further facts, so the Sync view
    /// shows less.
    #[deprecated(since = "0.1.6", note = "use `set_run_snapshot`")]
    pub fn set_snapshot(&mut self, snapshot: Arc<Snapshot>) -> bool {
        self.set_run_snapshot(snapshot.into())
    }

    /// [`respond`](Self::respond) for an input.
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn handle(&mut self, input: &Input) -> Option<UserCommand> {
        self.user_command_for(&input.clone().into())
    }

    /// [`respond`](Self::respond) for a [`Gesture::Action`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn trigger(&mut self, name: &str) -> Option<UserCommand> {
        self.user_command_for(&Gesture::Action(name.to_owned()))
    }

    /// [`respond`](Self::respond) for a [`Gesture::Command`].
    #[deprecated(since = "0.1.6", note = "use `respond`")]
    pub fn run_command(&mut self, text: &str) -> Option<UserCommand> {
        self.user_command_for(&Gesture::Command(text.to_owned()))
    }

    fn user_command_for(&mut self, gesture: &Gesture) -> Option<UserCommand> {
        self.set_command_set(CommandSet::Basic);
        self.command_for(gesture)?.into_user_command(self.shown().next_index())
    }
}
