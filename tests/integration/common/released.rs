//! The fixtures in `tests/fixtures/released`.
//!
//! Each release has a folder, named after its commit, with files that its program stored. These
//! never change. A preset or settings file is there only if it differs from that of the release
//! before. The folder `baseline` describes the interfaces of the latest release, and
//! `scripts/record-release` replaces it.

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

/// The text of a file that describes an interface of the latest release.
pub(crate) fn baseline(file: &str) -> String {
    let text = std::fs::read_to_string(released("baseline").join(file)).unwrap();
    assert!(!text.trim().is_empty(), "{file} is empty: scripts/record-release writes it");
    text
}

/// The file of a built-in preset as a release had it, which may be in an earlier release's folder.
pub(crate) fn preset_of_release(release: &str, name: &str) -> PathBuf {
    releases()
        .into_iter()
        .rev()
        .skip_while(|later| *later != release)
        .map(|earlier| released(earlier).join("presets").join(format!("{name}.toml")))
        .find(|file| file.exists())
        .unwrap_or_else(|| panic!("{release} has no preset {name}"))
}
