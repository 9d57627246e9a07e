//! Reports as JSON: an object for one run, or a list for several.

use super::RunReport;
use serde::Serialize;
use serde_json::Value;

/// Why a text is no report.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("not a report: {0}")]
    Invalid(#[from] serde_json::Error),
    #[error("not a report of a run; `rumormill cluster --report` writes one")]
    NoRun,
}

/// The file of a report, or of a list of them.
pub fn to_json(reports: &(impl Serialize + ?Sized)) -> String {
    // Reports consist of numbers, texts, lists and objects, so this cannot fail.
    serde_json::to_string_pretty(reports).unwrap_or_default() + "\n"
}

/// Reads the reports in a file of this or any earlier release. There is at least one.
///
/// # Errors
/// If the text is not JSON, has no run, or has a field of another type.
pub fn from_json(text: &str) -> Result<Vec<RunReport>, ReadError> {
    let runs = match serde_json::from_str(text)? {
        Value::Array(runs) => runs,
        run => vec![run],
    };
    // All other fields may be missing.
    if runs.is_empty() || runs.iter().any(|run| !run["figures"].is_object()) {
        return Err(ReadError::NoRun);
    }
    Ok(runs.into_iter().map(serde_json::from_value).collect::<Result<_, _>>()?)
}
