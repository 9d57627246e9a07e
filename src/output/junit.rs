//! Keeps the JUnit file of an earlier run from passing for that of this one.

use super::file;
use super::file_kind::FileKind;
use rumormill_scenario::recording::destination::is_stream;
use rumormill_scenario::report::{junit_of_suites, junit_suite_without_result};
use std::fs;
use std::path::Path;

/// Replaces an earlier run's JUnit file with one that reports an error, which stays unless this run
/// writes its own result. Other files are left alone.
pub(crate) fn invalidate(path: &Path) {
    if is_stream(path) || FileKind::of(path) != Some(FileKind::Junit) {
        return;
    }
    let suite = junit_suite_without_result(
        "cluster",
        "the run couldn't start, or hasn't finished: see its output",
    );
    if file::write(path, junit_of_suites(&[suite])).is_err() {
        // Removing the file works even on a full disk. If that fails too, the run will report that
        // it can't write the file.
        let _ = fs::remove_file(path);
    }
}
