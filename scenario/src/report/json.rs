//! Reports as JSON: an object for one run, or a list for several.

use super::{FullReport, RunReport};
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

/// Reads the reports in a file of this or any earlier release. There is at least one.
///
/// # Errors
/// If the text is not JSON, has no run, or has a field of another type.
pub fn from_json(text: &str) -> Result<Vec<RunReport>, ReadError> {
    from_json_with(text, |report| report)
}

/// Reads the reports in a JSON file one at a time, and keeps only what `keep` returns for each.
///
/// # Errors
/// If the text is not JSON, has no run, or has a field of another type.
pub fn from_json_with<T>(text: &str, keep: impl Fn(RunReport) -> T) -> Result<Vec<T>, ReadError> {
    from_full_json(text, |report| keep(report.run))
}

/// Reads the reports in a JSON file one at a time, including the figures of custom protocols, and
/// keeps only what `keep` returns for each.
///
/// # Errors
/// If the text is not JSON, has no run, or has a field of another type.
pub fn from_full_json<T>(text: &str, keep: impl Fn(FullReport) -> T) -> Result<Vec<T>, ReadError> {
    let is_list = text.trim_start().starts_with('[');
    let runs: Vec<&RawValue> =
        if is_list { serde_json::from_str(text)? } else { vec![serde_json::from_str(text)?] };
    let read = |run: &&RawValue| {
        let run: Value = serde_json::from_str(run.get())?;
        // A report is recognized by its figures, because all other fields may be missing.
        if !run["figures"].is_object() {
            return Err(ReadError::NoRun);
        }
        let protocol = serde_json::from_value(run["protocol"].clone())?;
        Ok(keep(FullReport { run: serde_json::from_value(run)?, protocol }))
    };
    if runs.is_empty() { Err(ReadError::NoRun) } else { runs.iter().map(read).collect() }
}
