//! `rumormill compare`: prints the figures of runs side by side.

#[doc(hidden)] // For the fuzz target.
pub use crate::study::compare::{Column, side_by_side};

use crate::error::CliError;
use crate::output::file_kind::FileKind;
use crate::output::guard::Files;
use crate::output::result_file::{Force, ResultFile};
use crate::study::compare;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct CompareArguments {
    /// Reports of runs, as `rumormill cluster --report` writes them
    ///
    /// Each report is compared with the first, and changes are computed before the means are
    /// rounded
    #[arg(value_name = "REPORT", required = true)]
    reports: Vec<PathBuf>,
    /// Write an HTML report with charts of all runs
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    #[command(flatten)]
    force: Force,
}

const EXAMPLES: &str = "\
Examples:
  rumormill cluster mesh-16 --headless --report a.json
  rumormill cluster mesh-16 --headless --report b.json --set relay.fan_out=0
  rumormill compare a.json b.json --html compare.html

With --seeds, a report contains several runs. The table shows their mean with its 95% confidence \
interval (Student's t), and the standard deviation in parentheses.
If the variation between runs could explain a difference, it's marked \"may be chance\". The test \
is a paired t-test if the seeds match, and Welch's t-test otherwise, at the 5% level.
A figure \"can't be compared\" while overdue items or runs that lack it could change it much.";

pub fn run(arguments: &CompareArguments) -> Result<ExitCode, CliError> {
    let CompareArguments { reports, html, force } = arguments;
    let page = html.as_deref().map(|path| ResultFile {
        option: "--html",
        path,
        kind: FileKind::Page,
        force: *force,
    });

    Files::default().reads(reports).replaces(page).check(*force)?;
    compare::run(reports, page)?;
    Ok(ExitCode::SUCCESS)
}
