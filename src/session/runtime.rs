//! The runtime of a subcommand.

use crate::error::CliError;

/// Returns the number of threads for the runtime, and for the worker pool. It is capped, because
/// other programs need the machine too.
pub(crate) fn thread_count() -> usize {
    const MAX_THREADS: usize = 4;
    std::thread::available_parallelism().map_or(1, usize::from).min(MAX_THREADS)
}

pub(crate) fn start_runtime(threads: usize) -> Result<tokio::runtime::Runtime, CliError> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build();
    runtime.map_err(|error| CliError::Runtime(format!("cannot start the runtime: {error}")))
}
