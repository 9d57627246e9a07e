//! Ordinary mistakes with `sweep`, `compare` and `replay` get an answer that names the cause and
//! the remedy.

use crate::common::{rumormill, run};
use std::path::Path;

const SHORT: &str = "stale-blocks --set duration=10s --set expect=[]";

fn run_in(directory: &Path, arguments: &str) -> (Option<i32>, String, String) {
    let mut command = rumormill();
    command.current_dir(directory).args(arguments.split(' '));
    run(command)
}

#[test]
fn answer_names_what_was_given_and_what_is_needed() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let (_, events, _) =
        run_in(directory, &format!("cluster {SHORT} --json --report a.json --record run.jsonl"));
    std::fs::write(directory.join("events"), events).unwrap();
    run_in(directory, &format!("cluster {SHORT} --report a.html"));
    run_in(directory, &format!("cluster {SHORT} --report a.csv"));
    run_in(directory, &format!("sweep {SHORT}"));

    for (arguments, answer) in [
        ("compare a", "Did you mean a.json?"),
        ("compare a.html", "this is a web page, not a JSON report"),
        ("compare a.csv", "this is a CSV report"),
        ("compare runs.csv", "repeat the `rumormill sweep` command"),
        ("compare run.jsonl", "`rumormill replay` plays it"),
        ("compare hello", "`rumormill cluster hello --report run.json`"),
        ("replay run", "Did you mean run.jsonl?"),
        ("replay a.json", "`rumormill compare` prints its figures"),
        ("replay events", "this is the output of --json, not a recording"),
        ("replay hello", "`rumormill cluster hello --record run.jsonl`"),
        ("replay run.jsonl --at 5m", "the recording ends at 10s"),
        ("sweep runs.csv", "this is the result of a sweep, not a preset"),
        ("sweep stale-blocks --set links.latency=50ms,200ms", "To try several, use --vary"),
        ("sweep stale-blocks links.latency=50ms,200ms", "its own `--vary`"),
        ("sweep stale-blocks --vary links.latency=50ms 200ms", "with commas and no spaces"),
        ("sweep stale-blocks --runs 5", "`--seeds 1..20`"),
        ("sweep stale-blocks --duration 10s", "`--set duration=30s`"),
        ("compare a.json --report c.html", "`--html compare.html`"),
        ("replay run.jsonl --from 5s", "`--at 1:10`"),
        ("sweep stale-blocks --jobs 0", "omit --jobs"),
        ("sweep stale-blocks --out a.csv", "it is a report of `rumormill cluster`"),
        (&format!("sweep {SHORT} --out b.json"), "the results are always CSV"),
    ] {
        let (_, _, errors) = run_in(directory, arguments);
        assert!(errors.contains(answer), "{arguments}: {errors}");
    }
}

#[test]
fn results_that_a_spreadsheet_has_changed_are_not_misread() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("runs.csv");
    let sweep = format!("sweep {SHORT} --vary links.latency=50ms");
    run_in(directory.path(), &sweep);
    let written = std::fs::read_to_string(&path).unwrap();

    for thousands in [",\"50,0", ",50.0"] {
        let (keys, figures) = written.split_once(",simulation,").unwrap();
        let mut cells: Vec<_> = figures.split(',').map(|cell| format!(",{cell}")).collect();
        for cell in cells.iter_mut().filter(|cell| cell.len() == 6 && cell.starts_with(",500")) {
            *cell =
                cell.replace(",500", thousands) + if thousands.contains('"') { "\"" } else { "" };
        }
        let saved = format!("{keys},simulation{}", cells.concat());
        assert_ne!(saved, written);
        std::fs::write(&path, &saved).unwrap();

        let (code, _, errors) = run_in(directory.path(), &sweep);
        assert_eq!(code, Some(2), "{errors}");
        assert!(errors.contains("_us may have a thousands separator. Save the file"), "{errors}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), saved);
    }

    let commas = written.lines().next().unwrap().matches(',').count();
    std::fs::write(&path, format!("{written}Total{}\n", ",".repeat(commas))).unwrap();
    let (code, _, errors) = run_in(directory.path(), &sweep);
    assert!(code == Some(2) && errors.contains("the row with \"Total\" is not a run"), "{errors}");
}
