//! The settings of `rumormill watch`, which an operator's session and a teacher's share.

use crate::error::CliError;
use crate::output::guard::Files;
use crate::output::report::ReportArguments;
use crate::output::result_file::Force;
use crate::session::display::DisplayArguments;
use rumormill_scenario::state::control::ClassTopology;
use std::path::Path;

/// The settings of a `rumormill watch` session. The arguments with the same names describe the
/// fields.
pub(crate) struct WatchSettings<'a> {
    pub nodes: &'a [String],
    pub token: Option<String>,
    pub name: &'a str,
    pub topology: ClassTopology,
    pub page: Option<&'a Path>,
    /// Other web origins whose pages may join the class.
    pub origins: &'a [String],
    pub record: Option<&'a Path>,
    pub report: Option<&'a Path>,
    pub token_file: Option<&'a Path>,
    pub force: Force,
    pub display: &'a DisplayArguments,
}

impl WatchSettings<'_> {
    /// Checks that no output would overwrite a file that matters.
    pub(super) fn check_files(&self) -> Result<ReportArguments, CliError> {
        let reports = ReportArguments::of_class(self.report.map(Path::to_owned), self.force);
        reports.check(Files::default().reads(self.token_file).writes("--record", self.record))?;
        Ok(reports)
    }
}
