//! The reports and studies of earlier releases can be read, and today's reports have all their fields.

use crate::common::{rumormill, run};
use rumormill_node::proto::Event;
use rumormill_scenario::report::from_json;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const REPORTS: [&str; 2] = ["113ffc67/hello-report.json", "4b1b7f4a/hello-report.json"];

fn released(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released").join(path)
}

fn read(path: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

/// The path and type of each value that is known. The items of a list have the same path.
fn fields(value: &Value, path: &str) -> BTreeSet<(String, &'static str)> {
    let kind = match value {
        Value::Object(object) => {
            return object.iter().flat_map(|(name, value)| fields(value, &format!("{path}/{name}"))).collect();
        }
        Value::Array(items) => return items.iter().flat_map(|item| fields(item, &format!("{path}/*"))).collect(),
        Value::Null => return BTreeSet::new(),
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "fraction",
        Value::Number(_) => "integer",
        Value::String(_) => "text",
    };
    [(path.to_owned(), kind)].into()
}

#[test]
fn reports_have_all_fields_of_earlier_releases() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = rumormill();
    command.current_dir(directory.path());
    command.args(["cluster", "hello", "--engine", "simulation", "--headless", "--duration", "20s", "--report", "today.json"]);
    let (code, _, errors) = run(command);
    assert_eq!(code, Some(0), "{errors}");
    let mut today = fields(&read(&directory.path().join("today.json")), "");
    // These are in the report of any run in which they occur.
    let counted = Event::NAMES.iter().filter(|name| !Event::READINGS.contains(name));
    today.extend(counted.map(|name| (format!("/figures/events/{name}"), "integer")));
    for name in REPORTS {
        let earlier = fields(&read(&released(name)), "");
        assert!(earlier.len() > 70, "{name}: {earlier:?}");
        assert_eq!(earlier.difference(&today).collect::<Vec<_>>(), Vec::<&(String, &str)>::new(), "{name}");
    }
}

#[test]
fn reports_of_earlier_releases_are_read_whole() {
    for name in REPORTS {
        let runs = from_json(&fs::read_to_string(released(name)).unwrap()).unwrap();
        let (file, again) = (read(&released(name)), json!(runs[0]));
        assert!(fields(&file, "").is_subset(&fields(&again, "")), "{name}");
        for (field, value) in file.as_object().unwrap().iter().filter(|(field, _)| *field != "figures") {
            assert_eq!(again[field], *value, "{name}: {field}");
        }
    }
    let mut command = rumormill();
    command.arg("compare").args(REPORTS.map(released));
    let (code, table, errors) = run(command);
    assert_eq!(code, Some(0), "{errors}");
    let row = table.lines().find(|line| line.starts_with("lowest height of a node")).unwrap();
    assert_eq!(row.split_whitespace().nth(5), Some("--"), "the first release did not measure it: {table}");
}

#[test]
fn study_of_an_earlier_version_is_shown_but_not_continued() {
    let directory = tempfile::tempdir().unwrap();
    let sweep = |text: &str, seeds: &str| {
        let path = directory.path().join("runs.csv");
        fs::write(&path, text).unwrap();
        let mut command = rumormill();
        command.current_dir(directory.path()).arg("sweep").arg(released("4b1b7f4a/presets/partition-heal.toml"));
        command.args(["--vary", "relay.fan_out=1,3", "--seeds", seeds, "--report", "study.html"]);
        let result = run(command);
        assert_eq!(fs::read_to_string(&path).unwrap(), text, "the file stays as it is");
        result
    };
    let text = fs::read_to_string(released("4b1b7f4a/runs.csv")).unwrap();
    // A file that was joined with itself has the same runs.
    for text in [text.clone(), text.repeat(2)] {
        let (code, table, errors) = sweep(&text, "1..2");
        assert!(code == Some(0) && errors.contains("results of version 0.1.0"), "{errors}");
        let rows: Vec<Vec<_>> = table.lines().skip(1).map(|row| row.split_whitespace().take(2).collect()).collect();
        assert_eq!(rows, [["1", "2"], ["3", "2"]], "{table}");
        let page = fs::read_to_string(directory.path().join("study.html")).unwrap();
        assert!(page.contains("4 of 4 runs") && page.contains("Rumormill 0.1.0."), "{page}");
    }
    let mixed = text.replacen(",0.1.0,", concat!(",", env!("CARGO_PKG_VERSION"), ","), 1);
    for (text, seeds, reason) in [
        (&*text, "1..3", "cannot add the missing 2 of 6 runs"),
        (text.trim_end(), "1..2", "cannot add the missing 1 of 4 runs"),
        (&*mixed, "1..2", "results of the versions"),
    ] {
        let (code, _, errors) = sweep(text, seeds);
        assert!(code == Some(2) && errors.contains(reason) && errors.contains("0.1.0"), "{errors}");
    }
}
