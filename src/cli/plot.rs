//! `rumormill plot`: creates or extends a plot, for chains with proofs of space.

use crate::config::{NetworkName, data_directories, values};
use crate::error::CliError;
use crate::output::progress::{Progress, replace_line};
use crate::output::{write_stderr, write_stdout};
use crate::session::cluster_directory::check_room_for_node;
use crate::session::data_directory::check_names_are_free;
use crate::session::thread_count;
use rumormill_node::chain::Plot;
use rumormill_node::store::plot_file::{PlotFile, RUN_BYTES, compute_run, default_path};
use rumormill_node::store::{DataDirectory, identity};
use rumormill_scenario::values::format;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  Make a plot, and mine with it:
    rumormill plot 8080 --size 100MB
    rumormill node 8080 --chain space

The plot belongs to the node's account. To continue after an interruption, run the same command \
again.")]
pub(super) struct PlotArguments {
    /// Port of the node that will mine with the plot
    #[arg(value_name = "PORT", value_parser = values::port, default_value = "8080")]
    port: u16,
    /// Size of the plot, such as 100MB or 2GiB
    #[arg(long, value_parser = values::file_size, default_value = "16MiB")]
    size: u64,
    /// Where to write the plot [default: in the node's data directory]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// The node's data directory [default: the one for its port]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// The node's --network
    #[arg(long, value_name = "NAME")]
    network: Option<NetworkName>,
}

/// The interval between progress lines while plotting, if the output isn't a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn run(arguments: &PlotArguments) -> Result<ExitCode, CliError> {
    let directory = open_data_directory(arguments)?;
    let miner = identity::load_or_create(&directory.key_file())?.account_id();
    let path = arguments.file.clone().unwrap_or_else(|| default_path(directory.path()));
    check_room(&path, arguments.size)?;

    let failed = |error: std::io::Error| CliError::Runtime(format!("cannot open the plot {error}"));
    let mut plot = PlotFile::open_or_create(&path, miner).map_err(failed)?;
    // A plot consists of runs of `RUN_BYTES` each, which can be computed independently.
    let runs = arguments.size.div_ceil(RUN_BYTES);
    if plot.runs() > runs {
        write_stderr(format_args!(
            "the plot is larger than --size already. To make a smaller one, delete {} first",
            path.display()
        ));
    }

    let mut progress = Progress::new(plot.runs(), runs, LINE_INTERVAL, describe_progress);
    while plot.runs() < runs {
        // Compute one run on each thread, and append them in order.
        let batch = plot.runs()..runs.min(plot.runs() + thread_count() as u64);
        let computed: Vec<Option<Plot>> = std::thread::scope(|scope| {
            let threads: Vec<_> =
                batch.map(|run| scope.spawn(move || compute_run(miner, run))).collect();
            threads.into_iter().map(|thread| thread.join().ok()).collect()
        });
        for run in computed.into_iter().flatten() {
            plot.append(&run).map_err(|error| CliError::Runtime(disk_error(&path, &error)))?;
        }
        progress.show(plot.runs());
    }
    replace_line("");

    let size = plot.runs() * RUN_BYTES / (1 << 20);
    write_stdout(&format!("{}: {size} MiB for the account {}\n", path.display(), miner.short()));
    Ok(ExitCode::SUCCESS)
}

fn open_data_directory(arguments: &PlotArguments) -> Result<DataDirectory, CliError> {
    if let Some(path) = &arguments.data_dir {
        check_room_for_node(path)?;
        check_names_are_free(path)?;
        return Ok(DataDirectory::open(path)?);
    }
    let defaults = data_directories(arguments.network.as_ref(), arguments.port)?;
    Ok(DataDirectory::open_first(&defaults)?)
}

fn describe_progress(done: u64, all: u64, rate: Option<f64>) -> String {
    format!("{}% of {all} MiB, {:.1} MiB/s", done * 100 / all.max(1), rate.unwrap_or_default())
}

/// Checks that the disk has room for a plot of `size` bytes. Otherwise, a mistyped unit would take
/// hours to fill the disk.
fn check_room(path: &Path, size: u64) -> Result<(), CliError> {
    let written = path.metadata().map_or(0, |file| file.len());
    let needed = size.saturating_sub(written);

    match free_space(path) {
        Some(free) if needed > free => Err(CliError::Runtime(format!(
            "the plot needs another {}, but its disk has only {} free. Choose a smaller --size, \
             or another disk with --file",
            format::bytes(needed),
            format::bytes(free)
        ))),
        _ => Ok(()),
    }
}

#[cfg(unix)]
fn free_space(path: &Path) -> Option<u64> {
    let path = std::path::absolute(path).ok()?;
    let disk = path.ancestors().find_map(|existing| rustix::fs::statvfs(existing).ok())?;
    // Some virtual file systems report no size at all.
    (disk.f_blocks > 0).then(|| disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[cfg(not(unix))]
const fn free_space(_: &Path) -> Option<u64> {
    None
}

fn disk_error(path: &Path, error: &std::io::Error) -> String {
    format!(
        "cannot write to {}: {error}. The part that was written is usable. Choose a smaller \
         --size or free some space",
        path.display()
    )
}
