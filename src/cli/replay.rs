//! `rumormill replay`: plays a recorded run, on the dashboard or as lines.

use crate::config::values;
use crate::error::CliError;
use crate::session::display::DisplayArguments;
use crate::session::replay::Replay;
use crate::session::signals;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_scenario::values::Speed;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ReplayArguments {
    /// The recording, which may be gzipped; `-` reads standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Write a log with vector clocks for ShiViz, and exit
    #[arg(long, value_name = "LOG")]
    shiviz: Option<PathBuf>,
    /// Speed, from 0.1x to 100x, or max [default: 1x on the dashboard, max for lines]
    #[arg(
        long,
        value_name = "SPEED",
        value_parser = values::replay_speed,
        allow_hyphen_values = true
    )]
    speed: Option<Speed>,
    /// Start at this moment of the run, as in 1:10 or 70s
    #[arg(long, value_name = "TIME", value_parser = values::moment)]
    at: Option<Duration>,
    #[command(flatten)]
    display: DisplayArguments,
}

const EXAMPLES: &str = "\
Examples:
  Play a recording on the dashboard:
    rumormill replay run.jsonl
    rumormill replay run.jsonl --speed 10x
    rumormill replay run.jsonl --at 1:10
    ssh host cat run.jsonl | rumormill replay -
  Print all its lines at once:
    rumormill replay run.jsonl --headless
    rumormill replay run.jsonl --json | jq .event
  Convert it for https://bestchai.bitbucket.io/shiviz/:
    rumormill replay run.jsonl.gz --shiviz run.log";

pub(super) fn run(arguments: &ReplayArguments, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    let ReplayArguments { file, shiviz, speed, at, display } = arguments;
    let replay = Replay::open(file, *speed, at.unwrap_or_default())?;
    if let Some(path) = shiviz {
        return replay.export(path).map(|()| ExitCode::SUCCESS);
    }
    signals::listen(shutdown.clone())?;
    let reason = match display.format_with(file == Path::new("-")) {
        Some(format) => replay.print(display, format, &shutdown),
        None => replay.show(display, &shutdown),
    };
    reason.map(ShutdownReason::exit_code)
}
