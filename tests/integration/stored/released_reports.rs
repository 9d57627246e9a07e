//! The reports and studies of earlier releases can be read, and today's have all their fields and
//! columns.

use crate::common::released::{baseline, files_ending_with, preset_of_release, released, releases};
use crate::common::{rumormill, run};
use rumormill_node::proto::Event;
use rumormill_scenario::report::{RankedMember, from_json, to_csv};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use tempfile::TempDir;

const REPORT: &str = "-report.json";
const FIRST_RELEASE_WITH_SWEEPS: &str = "4b1b7f4a";

fn read(path: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

/// The path and type of each value that is known. The items of a list have the same path.
fn fields(value: &Value, path: &str) -> BTreeSet<(String, &'static str)> {
    let kind = match value {
        Value::Object(object) => {
            return object
                .iter()
                .flat_map(|(name, value)| fields(value, &format!("{path}/{name}")))
                .collect();
        }
        Value::Array(items) => {
            return items.iter().flat_map(|item| fields(item, &format!("{path}/*"))).collect();
        }
        Value::Null => return BTreeSet::new(),
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "fraction",
        Value::Number(_) => "integer",
        Value::String(_) => "text",
    };
    [(path.to_owned(), kind)].into()
}

/// Runs a command line in a new directory, with the inputs of the commands that write CSV.
fn run_in_copy(line: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for file in fs::read_dir(released("csv")).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), directory.path().join(file.file_name())).unwrap();
    }
    let mut command = rumormill();
    command.current_dir(directory.path()).args(shell_words::split(line).unwrap());
    let (code, _, errors) = run(command);
    // A short run can miss its expectations.
    assert!(matches!(code, Some(0 | 1)) && !errors.contains("error"), "{line}: {errors}");
    directory
}

#[test]
fn reports_have_all_fields_of_earlier_releases() {
    let mut today = BTreeSet::new();
    let hello = "hello --engine simulation --duration 20s";
    let with_fault = format!(
        "{hello} --set traffic.messages_per_second=1 --set \"timeline=[{{at='9s', \
         fault={{kill='n2', for='2s'}}}}]\""
    );
    let with_skipped_expectation =
        "ring-8 --engine simulation --set nodes.count=3 --set topology.kind=line --duration 20s";
    // No race is open after three minutes, so the double spends have a rate.
    for arguments in [hello, &with_fault, with_skipped_expectation, "double-spend --duration 3m"] {
        let directory = run_in_copy(&format!("cluster {arguments} --headless --report today.json"));
        today.extend(fields(&read(&directory.path().join("today.json")), ""));
    }
    // These are in the report of any run in which they occur.
    let counted = Event::NAMES.iter().filter(|name| !Event::READINGS.contains(name));
    today.extend(counted.map(|name| (format!("/figures/events/{name}"), "integer")));
    // This one is null on a system that doesn't tell a process its memory.
    today.insert(("/figures/memory_bytes".to_owned(), "integer"));
    for path in files_ending_with(REPORT) {
        let name = path.display();
        let mut earlier = fields(&read(&path), "");
        // These need a protocol. `csv_files_keep_their_columns` has them.
        earlier.retain(|(path, _)| {
            !path.starts_with("/figures/values/")
                && !path.starts_with("/protocol/")
                && path != "/failure"
        });
        assert!(earlier.len() > 70, "{name}: {earlier:?}");
        assert_eq!(
            earlier.difference(&today).collect::<Vec<_>>(),
            Vec::<&(String, &str)>::new(),
            "{name}"
        );
    }
}

/// Returns a value without the fields that its objects have gained since it was `stored`.
fn without_new_fields(value: &Value, stored: &Value) -> Value {
    match (value, stored) {
        (Value::Object(fields), Value::Object(stored)) => fields
            .iter()
            .filter_map(|(name, field)| Some((name, without_new_fields(field, stored.get(name)?))))
            .collect(),
        (Value::Array(items), Value::Array(stored)) if items.len() == stored.len() => items
            .iter()
            .zip(stored)
            .map(|(item, stored)| without_new_fields(item, stored))
            .collect(),
        _ => value.clone(),
    }
}

#[test]
fn reports_of_earlier_releases_are_read_whole() {
    for path in files_ending_with(REPORT) {
        let name = path.display();
        let text = fs::read_to_string(&path).unwrap();
        let runs = from_json(&text, |report| report).unwrap();

        let (file, again) = (read(&path), json!(runs[0]));
        assert!(fields(&file, "").is_subset(&fields(&again, "")), "{name}");
        for (field, value) in
            file.as_object().unwrap().iter().filter(|(field, _)| *field != "figures")
        {
            assert_eq!(without_new_fields(&again[field], value), *value, "{name}: {field}");
        }
    }
    let mut command = rumormill();
    command.arg("compare").args(&files_ending_with(REPORT)[..2]);
    let (code, table, errors) = run(command);
    assert_eq!(code, Some(0), "{errors}");
    let row = table.lines().find(|line| line.starts_with("lowest height of a node")).unwrap();
    assert_eq!(
        row.split_whitespace().nth(5),
        Some("--"),
        "the first release did not measure it: {table}"
    );
}

/// The file that a command line writes.
fn csv_of(line: &str) -> String {
    let directory = run_in_copy(line);
    let mut paths = fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().path());
    fs::read_to_string(paths.find(|path| path.extension().is_some_and(|it| it == "csv")).unwrap())
        .unwrap()
}

#[test]
fn csv_files_keep_their_columns() {
    for block in baseline("csv-headers.txt").split("$ ").skip(1) {
        let (line, headers) = block.split_once('\n').unwrap();
        if !cfg!(unix) && line.contains("--protocol") {
            continue;
        }

        let file = csv_of(line);
        let mut tables = file.split("\n\n");
        for header in headers.lines() {
            let mut earlier: Vec<_> = header.split(',').collect();
            let mut today: Vec<_> =
                tables.next().unwrap().lines().next().unwrap().split(',').collect();
            if line.contains("--report") {
                // A report counts the kinds of events that occur, and those depend on the run.
                earlier.retain(|column| !column.starts_with("events_") || today.contains(column));
                today.retain(|column| !column.starts_with("events_") || earlier.contains(column));
            }

            // New columns may follow.
            today.truncate(earlier.len());
            assert_eq!(today, earlier, "{line}");
        }
    }
}

#[test]
fn ranking_of_a_class_keeps_its_columns() {
    let member = RankedMember {
        place: 1,
        name: "anna".to_owned(),
        blocks: 3,
        share: None,
        coins: "1.00".to_owned(),
    };
    let (today, earlier) =
        (to_csv(&[member]), fs::read_to_string(released("2ce8f7ea/ranking.csv")).unwrap());
    assert!(today.starts_with(earlier.lines().next().unwrap()), "{today}");
}

#[test]
fn study_of_an_earlier_version_is_shown_but_not_continued() {
    for release in
        releases().into_iter().skip_while(|release| *release != FIRST_RELEASE_WITH_SWEEPS)
    {
        let text = fs::read_to_string(released(release).join("runs.csv")).unwrap();
        let version = text.lines().nth(1).unwrap().split(',').nth(1).unwrap();
        let origin = format!("results of version {version}");
        let directory = tempfile::tempdir().unwrap();
        let (path, page) = (directory.path().join("runs.csv"), directory.path().join("study.html"));
        // Returns the exit code, the setting and the number of runs in each row of the table, and
        // the errors.
        let sweep = |text: &str, preset: &Path, seeds: &str| {
            fs::write(&path, text).unwrap();
            let mut command = rumormill();
            command.current_dir(directory.path()).arg("sweep").arg(preset);
            command.args([
                "--vary",
                "relay.fan_out=1,3",
                "--seeds",
                seeds,
                "--report",
                "study.html",
            ]);
            let (code, table, errors) = run(command);
            assert_eq!(fs::read_to_string(&path).unwrap(), text, "the file stays as it is");
            let row = |row: &str| row.split_whitespace().take(2).collect::<Vec<_>>().join(": ");
            (code, table.lines().skip(1).map(row).collect::<Vec<_>>().join(", "), errors)
        };
        let file = preset_of_release(release, "partition-heal");
        let built_in = Path::new("partition-heal");
        // A later version has more columns, and a file that was joined with itself has the same
        // runs.
        let fewer_columns: String =
            text.lines().map(|line| format!("{}\n", line.rsplit_once(',').unwrap().0)).collect();
        for (text, preset) in
            [(&text, built_in), (&text, &file), (&fewer_columns, &file), (&text.repeat(2), &file)]
        {
            let (code, rows, errors) = sweep(text, preset, "1..2");
            assert!(
                code == Some(0) && errors.contains(&origin) && rows == "1: 2, 3: 2",
                "{release}: {rows}: {errors}"
            );
            let page = fs::read_to_string(&page).unwrap();
            assert!(
                page.contains("4 of 4 runs") && page.contains(&format!("Rumormill {version}.")),
                "{page}"
            );
        }

        let (code, rows, errors) = sweep(&text, built_in, "1..3");
        assert!(
            code == Some(2)
                && errors.contains(&origin)
                && errors.contains("the missing 2 of 6 runs"),
            "{errors}"
        );
        assert_eq!(rows, "1: 2, 3: 2");
        assert!(fs::read_to_string(&page).unwrap().contains("4 of 6 runs"));
        let (code, rows, errors) = sweep(text.trim_end(), &file, "1..2");
        assert!(
            code == Some(2) && errors.contains("the missing 1 of 4 runs") && rows.contains(": 1"),
            "{rows}: {errors}"
        );

        let (earlier_rows, rest_of_last_row) = text.rsplit_once(&format!(",{version},")).unwrap();
        let mixed = format!("{earlier_rows},{},{rest_of_last_row}", env!("CARGO_PKG_VERSION"));
        let (code, _, errors) = sweep(&mixed, &file, "1..2");
        assert!(
            code == Some(2)
                && errors.contains("results of the versions")
                && errors.contains(version),
            "{errors}"
        );
    }
}

#[test]
fn study_with_random_faults_of_the_first_version_is_recognized() {
    let directory = tempfile::tempdir().unwrap();
    fs::copy(released("4b1b7f4a/random-fault-runs.csv"), directory.path().join("runs.csv"))
        .unwrap();
    for (changes, expected) in
        [(&[][..], "all runs are in runs.csv already"), (&["--set", "duration=5m"], "has changed")]
    {
        let mut command = rumormill();
        command
            .current_dir(directory.path())
            .arg("sweep")
            .arg(released("4b1b7f4a/presets/documentation-15.toml"));
        command.args(["--set", "engine=simulation"]).args(changes);
        let (_, _, errors) = run(command);
        assert!(errors.contains(expected), "{errors}");
    }
}

/// The preset is a file, so only the hash of the preset and the protocol shows that the rows belong
/// to this study.
#[cfg(unix)]
#[test]
fn study_of_a_protocol_with_drawn_values_is_recognized() {
    let directory = tempfile::tempdir().unwrap();
    for name in
        ["chaos-runs.csv", "presets/chaos.toml", "protocol/raft.py", "protocol/rumormill.py"]
    {
        let file = released("f7991058").join(name);
        fs::copy(&file, directory.path().join(file.file_name().unwrap())).unwrap();
    }

    let line = "sweep chaos.toml --protocol 'python3 raft.py' --set nodes.count=3 --set \
                params.bug=1 --vary links.loss=0%,5% --seeds 1..2 --out chaos-runs.csv";
    let (code, table, errors) = crate::common::background::run_in(directory.path(), line);
    assert_eq!(code, Some(0), "{errors}");
    assert!(errors.contains("already, as results of version 0.1.3"), "{errors}");

    // The loss, the runs, those that were met, and the mean of the protocol's value `commit`.
    let rows: Vec<Vec<_>> =
        table.lines().skip(1).map(|row| row.split_whitespace().take(4).collect()).collect();
    assert_eq!(rows, [["0%", "2", "2", "54"], ["5%", "2", "2", "60"]], "{table}");
}

#[test]
fn study_with_a_fan_out_of_three_opens_although_its_release_left_that_out_of_the_hash() {
    let study = "sweep figures.toml --vary links.latency=10ms --seeds 1 --out runs.csv";
    let directory = run_in_copy(study);
    let path = directory.path().join("runs.csv");
    let released = fs::read_to_string(&path)
        .unwrap()
        .replace(&format!(",{},", env!("CARGO_PKG_VERSION")), ",0.1.6,");
    fs::write(&path, released).unwrap();

    let (code, _, errors) = crate::common::background::run_in(
        directory.path(),
        &format!("{study} --set relay.fan_out=3"),
    );
    assert_eq!(code, Some(0), "{errors}");
    assert!(errors.contains("already, as results of version 0.1.6"), "{errors}");
}

#[test]
fn incomplete_study_of_an_earlier_version_names_the_command_that_completes_it() {
    let study =
        "sweep figures.toml --set 'title=A B' --vary relay.fan_out=1,3 --out 'my runs.csv' --seeds";
    let directory = run_in_copy(&format!("{study} 1"));
    let (version, read) = (env!("CARGO_PKG_VERSION"), |name: &str| {
        fs::read_to_string(directory.path().join(name)).unwrap()
    });
    let earlier = read("my runs.csv").replace(&format!(",{version},"), ",0.0.1,");
    fs::write(directory.path().join("my runs.csv"), &earlier).unwrap();
    fs::write(directory.path().join(format!("my runs-{version}.csv")), "another file").unwrap();
    let run_words = |words: &[String]| {
        let mut command = rumormill();
        command.current_dir(directory.path()).args(words);
        run(command).2
    };
    let errors = run_words(&shell_words::split(&format!("{study} 1..2")).unwrap());
    let command =
        shell_words::split(errors.split_once("in a new file: ").expect(&errors).1).unwrap();
    let errors = run_words(&command[1..]);
    assert!(errors.starts_with("4 runs: 2 settings with 2 seeds"), "{errors}");
    assert_eq!(read(&format!("my runs-{version}-2.csv")).matches(",A B,").count(), 4);
    assert_eq!(read("my runs.csv"), earlier);
}
