//! Shows the two runs of a lesson and its answer on the dashboard.

use super::SNAPSHOT_INTERVAL;
use super::display::{start_dashboard, wait_for_dashboard};
use crate::error::CliError;
use crate::live_run::RunSlot;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::util::lock;
use rumormill_scenario::preset::lessons::LessonRuns;
use rumormill_scenario::run::{LiveSimulation, SaveRun, save_preset};
use rumormill_ui::{Options, Switching};
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

/// Plays the two runs of a lesson on the dashboard until the user quits.
pub(crate) fn show(
    runs: LessonRuns,
    options: Options,
    switching: Switching,
    shutdown: &Shutdown,
) -> Result<ShutdownReason, CliError> {
    let save: SaveRun = Rc::new(|preset, run, name| save_preset(preset, run, Path::new(""), name));
    let mut simulation = LiveSimulation::start_lesson(runs, save);
    let slot: RunSlot = Arc::new(Mutex::new(simulation.snapshot(Duration::ZERO)));

    let (sender, commands) = mpsc::channel();
    // Sending fails if the lesson has ended already, which is harmless.
    let on_command = move |command| drop(sender.send(command));
    let (guard, ended) = mpsc::channel();
    start_dashboard(options, switching, slot.clone(), shutdown.clone(), guard, on_command)
        .map_err(CliError::thread)?;

    let mut shown = Instant::now();
    while !shutdown.is_triggered() {
        let wait = simulation.turn().min(SNAPSHOT_INTERVAL);
        // A closed channel needs no handling, because a dashboard that ends triggers the shutdown.
        let command = commands.recv_timeout(wait).ok();
        let has_command = command.is_some();
        if let Some(command) = command {
            simulation.perform(command);
        }

        if has_command || simulation.has_new_slide() || shown.elapsed() >= SNAPSHOT_INTERVAL {
            *lock(&slot) = simulation.snapshot(shown.elapsed());
            shown = Instant::now();
        }
    }
    wait_for_dashboard(&ended);
    Ok(shutdown.reason().unwrap_or(ShutdownReason::Quit))
}
