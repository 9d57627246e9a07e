//! Reports as JSON: an object for one run, or a list for several.

use super::RunReport;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// Why a text could not be read as a JSON report.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("not a report as `rumormill cluster --report run.json` writes it: {0}")]
    Invalid(#[from] serde_json::Error),
    #[error("not a report of a run; `rumormill cluster --report` writes one")]
    NoRun,
}

/// Serializes a report, or a list of reports, as the pretty-printed contents of a JSON file.
pub fn to_json(reports: &(impl Serialize + ?Sized)) -> String {
    // Reports consist of numbers, texts, lists and objects, so this cannot fail.
    serde_json::to_string_pretty(reports).unwrap_or_default() + "\n"
}

/// Reads the reports in a file of this or any earlier release. There is at least one. They are read
/// one at a time, and only what `keep` returns for each stays in memory.
///
/// # Errors
/// If the text is not JSON, has no run, or has a field of another type.
pub fn from_json(
    text: &str,
    keep: impl Fn(RunReport) -> RunReport,
) -> Result<Vec<RunReport>, ReadError> {
    let is_list = text.trim_start().starts_with('[');
    let runs: Vec<&RawValue> =
        if is_list { serde_json::from_str(text)? } else { vec![serde_json::from_str(text)?] };
    let read = |run: &&RawValue| {
        let run: Value = serde_json::from_str(run.get())?;
        // A report is recognized by its figures, because all other fields may be missing.
        if !run["figures"].is_object() {
            return Err(ReadError::NoRun);
        }
        Ok(keep(serde_json::from_value(run)?))
    };
    if runs.is_empty() { Err(ReadError::NoRun) } else { runs.iter().map(read).collect() }
}
