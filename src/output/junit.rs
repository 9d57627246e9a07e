//! Keeps the JUnit file of an earlier run from passing for that of this one.

use super::file;
use rumormill_scenario::recording::destination::is_stream;
use rumormill_scenario::report::{junit_of_suites, junit_suite_without_result};
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

/// The number of bytes read from the start of a file to recognize it as a JUnit result.
const SNIFFED_BYTES: u64 = 64 << 10;

/// Replaces an earlier run's JUnit file with one that reports an error, which stays unless this run
/// writes its own result. Other files are left alone.
pub(crate) fn invalidate(path: &Path) {
    if !is_earlier_result(path) {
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

fn is_earlier_result(path: &Path) -> bool {
    if is_stream(path) || !path.is_file() {
        return false;
    }
    let mut bytes = Vec::new();
    let _ = File::open(path).and_then(|file| file.take(SNIFFED_BYTES).read_to_end(&mut bytes));
    bytes.starts_with(b"<?xml")
        && String::from_utf8_lossy(&bytes).contains("<testcase classname=\"rumormill.")
}
