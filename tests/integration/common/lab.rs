//! Small clusters with data directories, whose nodes mine only on request.

use super::TIMEOUT;
use super::background::{Background, output_of, run_in, start_in};
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

pub(crate) const ACCOUNT: &str = "abababababababababababababababababababababababababababababababab";

pub(crate) const PRESET: &str = r#"
title = "Lab"
about = "Three nodes in a line."
seed = 7
nodes.count = 3
topology.kind = "line"
"#;

/// A working directory that has the preset as `lab.toml`.
pub(crate) fn home() -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("lab.toml"), PRESET).unwrap();
    home
}

/// Starts or resumes the cluster in a directory, and waits until it is usable.
pub(crate) fn up(home: &Path, directory: &str, arguments: &str) -> Background {
    let cluster = start_in(home, &format!("cluster --data-dir {directory} {arguments}"));
    output_of(home, &format!("status {directory} --wait"));
    cluster
}

/// The output of a command that must succeed, and prints JSON.
pub(crate) fn json_of(home: &Path, line: &str) -> Value {
    serde_json::from_str(&output_of(home, line)).unwrap()
}

/// Runs a command that must fail with this exit code, and returns its standard error.
pub(crate) fn error_of(home: &Path, line: &str, code: i32) -> String {
    let (found, output, errors) = run_in(home, line);
    assert_eq!(found, Some(code), "{line}: {output}{errors}");
    errors
}

/// As `cp -r` does.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// Changes the `cluster.json` of a directory.
pub(crate) fn edit_description(directory: &Path, edit: impl FnOnce(&mut Value)) {
    let file = directory.join("cluster.json");
    let mut description: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    edit(&mut description);
    fs::write(file, description.to_string()).unwrap();
}

/// Makes a directory look like one of 0.1.3.
pub(crate) fn forget_origin(directory: &Path) {
    edit_description(directory, |file| _ = file.as_object_mut().unwrap().remove("origin"));
}

/// Waits until a file exists, for a process that has no server to ask.
pub(crate) fn wait_for_file(path: &Path) {
    let deadline = Instant::now() + TIMEOUT;
    while !path.exists() {
        assert!(Instant::now() < deadline, "{} has not appeared", path.display());
        std::thread::sleep(Duration::from_millis(20));
    }
}
