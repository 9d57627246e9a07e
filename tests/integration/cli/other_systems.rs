//! What the program does where there is no `/proc`, as on macOS. `.ci/like-macos` hides it on
//! Linux.

#![cfg(unix)]

use crate::common::background::program;
use crate::common::run;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// Runs a command line. Returns the process ids for which it has asked each `ps`.
fn calls_of_ps(line: &str) -> Vec<Vec<String>> {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::write(home.join("ps"), "#!/bin/sh\necho \"$4\" >>calls\necho 20000\n").unwrap();
    fs::set_permissions(home.join("ps"), fs::Permissions::from_mode(0o755)).unwrap();

    let mut command = program(home);
    command.current_dir(home).env("PATH", home).args(shell_words::split(line).unwrap());
    let (code, output, errors) = run(command);
    assert_eq!(code, Some(0), "{line}: {output}{errors}");

    let calls = fs::read_to_string(home.join("calls")).unwrap_or_default();
    calls.lines().map(|ids| ids.split(',').map(str::to_owned).collect()).collect()
}

fn has_proc() -> bool {
    let has_proc = Path::new("/proc/self").exists();
    if has_proc {
        println!("skipped part: with /proc, nothing starts ps");
    }
    has_proc
}

#[test]
fn memory_is_measured_only_if_something_uses_it() {
    if has_proc() {
        return;
    }

    let simulation = "cluster hello --engine simulation --duration 5s";
    let expectation = r#"--set 'expect=[{ what = "memory", at_most = "1 GB" }]'"#;
    for (line, is_used) in [
        (
            "sweep hello --set engine=simulation --set duration=5s --set expect=[] --seeds 1..3"
                .to_owned(),
            false,
        ),
        (format!("{simulation} --seeds 1..2"), false),
        (format!("{simulation} --headless --junit run.xml"), false),
        (format!("{simulation} --headless --report run.json"), true),
        (format!("{simulation} --json"), true),
        (format!("{simulation} --headless {expectation}"), true),
    ] {
        assert_eq!(!calls_of_ps(&line).is_empty(), is_used, "{line}");
    }
}

#[test]
fn one_ps_measures_the_processes_of_all_nodes() {
    if has_proc() {
        return;
    }

    let calls = calls_of_ps("cluster hello --processes --headless --duration 2s --report run.json");
    let own = &calls[0];
    let of_nodes: Vec<_> = calls.iter().filter(|call| *call != own).collect();
    assert!(of_nodes.iter().any(|call| call.len() == 3), "{calls:?}");
    assert!(2 * of_nodes.len() <= calls.len(), "{calls:?}");
}
