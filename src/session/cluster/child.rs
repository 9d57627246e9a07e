//! The process of one node of `cluster --processes`.

use crate::error::CliError;
use crate::session::{signals, start_runtime};
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::net::Workers;
use std::process::ExitCode;

/// Runs the node until its parent process stops it or ends.
pub(crate) fn run_child(shutdown: Shutdown) -> Result<ExitCode, CliError> {
    // Use a single thread, because many of these processes share the machine.
    const THREADS: usize = 1;
    let runtime = start_runtime(THREADS)?;
    let _context = runtime.enter();
    signals::listen_as_child(shutdown.clone())?;
    let setup = rumormill_scenario::run::read_setup().map_err(CliError::Usage)?;
    let result = rumormill_scenario::run::run_child(
        &setup,
        &runtime,
        Workers::new(THREADS),
        shutdown.wait(),
    );
    result.map_err(|error| CliError::Runtime(error.to_string()))?;
    Ok(shutdown.reason().map_or(ExitCode::SUCCESS, ShutdownReason::exit_code))
}
