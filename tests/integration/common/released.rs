//! The fixtures of releases. `tests/fixtures/released` has a folder for each, whose files were
//! written by the program of that commit. They never change; only files are added.

use std::path::{Path, PathBuf};

/// The commits of all releases, the oldest first.
pub(crate) fn releases() -> Vec<&'static str> {
    include_str!("../../fixtures/released/releases.txt").lines().collect()
}

/// The files of all releases whose names end like this, the oldest first.
pub(crate) fn files_ending_with(suffix: &str) -> Vec<PathBuf> {
    let entries =
        releases().into_iter().flat_map(|release| std::fs::read_dir(released(release)).unwrap());
    let files: Vec<_> = entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.to_str().unwrap().ends_with(suffix))
        .collect();
    assert!(!files.is_empty(), "no release has a *{suffix}");
    files
}

pub(crate) fn released(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released").join(path)
}

/// The commit of the release `first` and of each later one, with the text of one of its files.
pub(crate) fn since(first: &str, file: &str) -> Vec<(&'static str, String)> {
    let start = releases().iter().position(|release| *release == first).unwrap();
    let read = |release: &&'static str| match std::fs::read_to_string(released(release).join(file))
    {
        Ok(text) if !text.is_empty() => (*release, text),
        _ => panic!("{release}/{file} is missing: scripts/record-release writes it"),
    };
    releases()[start..].iter().map(read).collect()
}
