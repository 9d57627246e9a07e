//! The fixtures of releases. `tests/fixtures/released` has a folder for each, whose files were written by the program of that commit.
//! They never change; only files are added.

use std::path::{Path, PathBuf};

/// The commits of all releases, the oldest first.
pub(crate) const RELEASES: &[&str] = &["18bfe24", "113ffc67", "4b1b7f4a", "2ce8f7ea"];

pub(crate) fn released(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released").join(path)
}

/// The commit of the release `first` and of each later one, with the text of one of its files.
pub(crate) fn since(first: &str, file: &str) -> Vec<(&'static str, String)> {
    let start = RELEASES.iter().position(|release| *release == first).unwrap();
    let read = |release: &&'static str| match std::fs::read_to_string(released(release).join(file)) {
        Ok(text) if !text.is_empty() => (*release, text),
        _ => panic!("{release}/{file} is missing: scripts/record-release writes it"),
    };
    RELEASES[start..].iter().map(read).collect()
}
