//! Runs whatever the user picks on the dashboard, one after the other, until they quit.

use super::cluster::{self, ClusterArguments};
use crate::error::CliError;
use crate::session::display::{self, DisplayArguments};
use crate::session::{self, signals};
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::proto::ProtocolFactories;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::preset::lessons::Lesson;
use rumormill_scenario::values::shell;
use rumormill_ui::Switching;
use std::process::ExitCode;

/// Returns whether the program should open the preset picker: it was started without arguments, on
/// a terminal that can show a dashboard.
pub(super) fn starts_with_picker() -> bool {
    std::env::args_os().len() == 1 && display::has_terminal(false)
}

/// Returns the message that a bare `rumormill` ends with if there is no terminal to show the
/// picker.
pub(super) fn without_terminal() -> String {
    format!(
        "Nothing was started, because the menu of demos, clusters and lessons needs a \
         terminal.\nNext, run it in a terminal, or read a demo as text: {} cluster partition-heal \
         --brief",
        shell::program()
    )
}

/// Runs a bare `rumormill`: shows the preset picker, and then runs whatever the user picks.
pub(super) fn start_with_picker(
    protocols: &ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let arguments = ClusterArguments::by_default()?;
    signals::listen(shutdown.clone())?;
    let reason = display::pick_first_run(arguments.display.dashboard_options()?, shutdown)?;
    run_next_choices(reason.exit_code(), &arguments, protocols, shutdown)
}

pub(super) fn start_with_cluster(
    arguments: &ClusterArguments,
    protocols: &ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let exit_code = cluster::run(arguments, protocols.clone(), shutdown)?;
    run_next_choices(exit_code, arguments, protocols, shutdown)
}

/// Runs each preset or lesson that the user picks next, until they quit. Returns the exit code of
/// the last run.
fn run_next_choices(
    exit_code: ExitCode,
    first: &ClusterArguments,
    protocols: &ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let mut result = Ok(exit_code);
    // Each run has stopped completely by the time it returns, so the next one finds the ports free.
    while result.is_ok()
        && let Some(choice) = shutdown.begin_next_run()
    {
        result = match choice {
            Choice::Preset(name) => first
                .switched_to(name)
                .and_then(|next| cluster::run(&next, protocols.clone(), shutdown)),
            Choice::Lesson(number) => play_lesson(number, &first.display, shutdown),
        };
    }

    // A dashboard may have handed the terminal over to a run that never started.
    if first.display.format().is_none() {
        display::restore_terminal();
    }
    result
}

/// Shows the dashboard of a lesson that the user has picked. Only `rumormill lesson` also asks for
/// a prediction and prints the table of results.
fn play_lesson(
    number: usize,
    display: &DisplayArguments,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let lesson = Lesson::find(number)
        .ok_or_else(|| CliError::Usage(format!("there is no lesson {number}")))?;
    let options = display.dashboard_options()?;
    session::lesson::show(lesson.runs(&[])?, options, Switching::Allowed, shutdown)
        .map(ShutdownReason::exit_code)
}
