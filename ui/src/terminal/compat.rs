//! Runs the dashboard for a program that takes released commands.

use super::{Program, open};
use crate::app::compat::to_run_command;
use crate::app::options::Options;
use crate::state::Switching;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::state::model::{
    CommandSet, HostCommand, RunCommand, RunSnapshot, Snapshot, UserCommand,
};
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Runs the dashboard on the calling thread until the user quits, `should_stop` is set, or another
/// thread calls [`restore_terminal`](super::restore_terminal).
///
/// `latest` returns a new snapshot, if there is one, without blocking. `on_command` receives the
/// commands of the user, [`UserCommand::Quit`] last. `on_suspend` is called when the user presses
/// Ctrl-Z, with the terminal restored. It has to raise SIGTSTP and returns when the process
/// continues. If that is in the background, the dashboard waits until it is in the foreground.
///
/// Returns what the user has picked in place of this run, if `switching` allows that. The terminal
/// is then left as it is, for the next call, so that the shell doesn't flash by.
///
/// # Errors
/// If standard input or output is not a terminal, or if the terminal fails.
/// [`io::ErrorKind::BrokenPipe`] means that it was closed.
pub fn show(
    options: Options,
    switching: Switching,
    mut latest: impl FnMut() -> Option<RunSnapshot>,
    should_stop: &AtomicBool,
    mut on_command: impl FnMut(RunCommand),
    mut on_suspend: impl FnMut(),
) -> io::Result<Option<Choice>> {
    let program = Program {
        commands: CommandSet::Extended,
        latest: &mut latest,
        should_stop,
        on_command: &mut |command: HostCommand, shown: &Snapshot| {
            if let Some(command) = to_run_command(command, shown) {
                on_command(command);
            }
        },
        on_suspend: &mut on_suspend,
    };
    open(options, switching, program)
}

/// Runs the dashboard like [`show`], for a program that can only carry out a [`UserCommand`]. The
/// user isn't offered the other actions.
///
/// # Errors
/// Those of [`show`].
pub fn run(
    options: Options,
    mut latest: impl FnMut() -> Option<Arc<Snapshot>>,
    should_stop: &AtomicBool,
    mut on_command: impl FnMut(UserCommand),
    mut on_suspend: impl FnMut(),
) -> io::Result<()> {
    let program = Program {
        commands: CommandSet::Basic,
        latest: &mut || latest().map(RunSnapshot::from),
        should_stop,
        on_command: &mut |command: HostCommand, shown: &Snapshot| {
            if let Some(command) = command.into_user_command(shown.next_index()) {
                on_command(command);
            }
        },
        on_suspend: &mut on_suspend,
    };
    open(options, Switching::Unsupported, program)?;
    Ok(())
}
