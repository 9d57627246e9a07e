//! `rumormill sweep`: studies with many runs.

use crate::common::{rumormill, run};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use std::{assert_matches, fs};

const PRESET: &str = r#"
title = "Pair"
about = "For tests."
seed = 5
engine = "simulation"
duration = "10s"

[nodes]
count = 2
mining = { nodes = "n0", tries_per_second = 100, block_time = "1s" }

[topology]
kind = "line"

[[expect]]
what = "same-tip"
"#;

const STUDY: [&str; 6] = [
    "--vary",
    "links.latency=10ms..30ms/3",
    "--vary",
    "nodes.mining.block_time=1s,2s",
    "--seeds",
    "1..4",
];

fn sweep(directory: &Path, arguments: &[&str]) -> (Option<i32>, String, String) {
    let path = directory.join("pair.toml");
    if !path.exists() {
        fs::write(&path, PRESET).unwrap();
    }
    let mut command = rumormill();
    command.current_dir(directory).args(["sweep", "pair.toml"]).args(arguments);
    run(command)
}

fn study(directory: &Path, arguments: &[&str]) -> (Option<i32>, String, String) {
    sweep(directory, &[&STUDY[..], arguments].concat())
}

/// The rows of a file in any order.
fn sorted(directory: &Path, name: &str) -> Vec<String> {
    let text = fs::read_to_string(directory.join(name)).unwrap();
    let mut rows: Vec<_> = text.lines().map(str::to_owned).collect();
    rows[1..].sort();
    rows
}

/// The cells of a column, in the order of the sorted rows.
fn column(directory: &Path, name: &str, column: &str) -> Vec<String> {
    let text = sorted(directory, name).join("\n");
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    let index = reader.headers().unwrap().iter().position(|name| name == column).unwrap();
    reader.records().map(|row| row.unwrap()[index].to_owned()).collect()
}

#[test]
fn study_has_a_row_for_each_run_and_a_page() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let (code, out, errors) = study(directory, &["--report", "study.html"]);
    assert_eq!(code, Some(0), "{errors}");
    assert!(errors.contains("24 runs: 6 settings with 4 seeds"), "{errors}");
    assert!(
        out.starts_with(
            "links.latency  nodes.mining.block_time  Runs  Met  Block propagation, p95"
        ),
        "{out}"
    );
    assert_eq!(out.lines().count(), 7, "{out}");
    let rows = sorted(directory, "runs.csv");
    assert_eq!(rows.len(), 25);
    assert!(rows[0].starts_with(
        "links.latency,links.latency_us,nodes.mining.block_time,nodes.mining.block_time_us,\
         version,preset_hash,preset,title,seed,set,"
    ));
    assert!(rows[1].starts_with("10ms,10000,1s,1000000,0."), "{}", rows[1]);
    let page = fs::read_to_string(directory.join("study.html")).unwrap();
    assert!(
        page.contains("24 of 24 runs") && page.contains("<h2>Block propagation, p95</h2>"),
        "{page}"
    );

    // The figures of a run are those of `cluster`, which uses another number of threads.
    let mut command = rumormill();
    command.current_dir(directory).args([
        "cluster",
        "pair.toml",
        "--set",
        "links.latency=10ms",
        "--seeds",
        "1..4",
    ]);
    command.args(["--report", "cluster.json"]);
    assert_eq!(run(command).0, Some(0));
    let reports: Value =
        serde_json::from_str(&fs::read_to_string(directory.join("cluster.json")).unwrap()).unwrap();
    let reports = reports.as_array().unwrap();
    assert_eq!(
        reports.iter().map(|report| report["seed"].as_u64().unwrap()).collect::<Vec<_>>(),
        [1, 2, 3, 4]
    );
    let (hashes, bytes) =
        (column(directory, "runs.csv", "trace_hash"), column(directory, "runs.csv", "bytes_sent"));
    let known: BTreeMap<_, _> = hashes.into_iter().zip(bytes).collect();
    assert_eq!(known.len(), 24, "each run has its own history");
    for report in reports {
        let bytes = &known[report["trace_hash"].as_str().unwrap()];
        assert_eq!(*bytes, report["figures"]["bytes_sent"].to_string());
    }
}

#[cfg(unix)]
#[test]
fn terminal_and_page_have_the_result_and_a_pipe_only_the_table() {
    use crate::common::terminal::{PROGRAM, Terminal};

    const RESULT: &str = "Raising links.latency from 10ms to 90ms increased a block's time to 95% \
                          of the nodes from 10";
    let directory = tempfile::tempdir().unwrap();
    let arguments =
        ["--vary", "links.latency=10ms,90ms", "--seeds", "1..3", "--report", "study.html"];
    let (_, out, errors) = sweep(directory.path(), &arguments);
    assert!(out.lines().count() == 3 && !errors.contains("Raising"), "{out}{errors}");
    let page = fs::read_to_string(directory.path().join("study.html")).unwrap();
    assert!(page.replace("&apos;", "'").contains(RESULT), "{page}");

    let mut command = portable_pty::CommandBuilder::new(PROGRAM);
    command.args(["sweep", "pair.toml"]);
    command.args(arguments);
    command.cwd(directory.path());
    let mut terminal = Terminal::start(command);
    terminal.expect("", RESULT);
    assert!(terminal.end().success());
}

#[test]
fn shards_and_interrupted_studies_have_the_same_rows() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    assert_eq!(study(directory, &["--out", "all.csv", "--jobs", "1"]).0, Some(0));
    let expected = sorted(directory, "all.csv");

    // Parts are counted from 1 or from 0.
    let mut joined = String::new();
    for part in ["0/3", "1/3", "2/3"] {
        let name = format!("part-{}.csv", &part[..1]);
        assert_eq!(study(directory, &["--shard", part, "--out", &name]).0, Some(0));
        assert_eq!(sorted(directory, &name).len(), 9);
        joined += &fs::read_to_string(directory.join(&name)).unwrap();
    }
    fs::write(directory.join("joined.csv"), joined).unwrap();
    let (code, _, errors) = study(directory, &["--out", "joined.csv"]);
    assert!(code == Some(0) && errors.contains("24 are in joined.csv already"), "{errors}");
    assert_eq!(sorted(directory, "joined.csv"), expected);

    // Killed while it wrote a row.
    let text = fs::read_to_string(directory.join("all.csv")).unwrap();
    fs::write(directory.join("killed.csv"), &text[..text.len() / 2]).unwrap();
    let (code, _, errors) = study(directory, &["--out", "killed.csv"]);
    assert!(code == Some(0) && errors.contains("the last row has no line end"), "{errors}");
    assert_eq!(sorted(directory, "killed.csv"), expected);

    // More seeds and values add to the rows.
    let more = [
        "--vary",
        "links.latency=10ms,40ms",
        "--vary",
        "nodes.mining.block_time=1s",
        "--seeds",
        "1..5",
        "--out",
        "all.csv",
    ];
    let (code, _, errors) = sweep(directory, &more);
    assert!(
        code == Some(0)
            && errors.contains("20 runs with other values or seeds")
            && errors.contains("; 4 are in"),
        "{errors}"
    );
    assert_eq!(sorted(directory, "all.csv").len(), 25 + 6);
}

#[cfg(unix)]
#[test]
fn interrupted_study_continues() {
    use rustix::process::{Pid, Signal, kill_process};
    use std::process::Stdio;
    use std::time::{Duration, Instant};
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let arguments = ["--vary", "links.latency=10ms,20ms", "--seeds", "1..100000"];
    assert_eq!(sweep(directory, &["--seeds", "1..2", "--out", "first.csv"]).0, Some(0));
    let mut command = rumormill();
    command.current_dir(directory).args(["sweep", "pair.toml"]).args(arguments);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let count =
        || fs::read_to_string(directory.join("runs.csv")).unwrap_or_default().lines().count();
    let deadline = Instant::now() + crate::common::TIMEOUT;
    while count() < 4 && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(10));
    }
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let output = {
        child.stdin.take();
        child.wait_with_output().unwrap()
    };
    let errors = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(130), "{errors}");
    let done = count() - 1;
    assert!(
        done >= 3 && errors.contains(&format!("ended after {done} of 200000 runs")),
        "{errors}"
    );
    let (code, _, errors) =
        sweep(directory, &["--vary", "links.latency=10ms,20ms", "--seeds", "1..2"]);
    assert!(code == Some(0) && errors.contains("4 runs: 2 settings with 2 seeds"), "{errors}");
}

#[test]
fn mistakes_are_reported_before_the_first_run() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    for (arguments, words) in [
        (
            &["--vary", "links.latency=10ms,far"][..],
            "--vary links.latency=far:\n\nerror: `latency` is",
        ),
        (&["--vary", "links.latncy=10ms"], "did you mean `links.latency`?"),
        (&["--vary", "seed=1,2"], "--vary seed: use --seeds"),
        (&["--set", "duration=1s", "--vary", "duration=2s,3s"], "--vary overrides it"),
        (&["--vary", "title=a,b"], "--vary title: "),
        (&["--vary", "duration=1s", "--vary", "duration=2s"], "one --vary"),
        (&["--vary", "links.latency=3ms..1ms"], "is empty"),
        (&["--vary", "nodes.count=2..9", "--seeds", "1..9999999"], "79999992 runs"),
        (&["--set", "engine=sockets"], "--set engine=simulation"),
        (&["--shard", "5/4"], "as in 3/16"),
        (&["--report", "study.csv"], "end its name with .html"),
        (&["--report", "runs.csv"], "--out writes the same file"),
    ] {
        let (code, _, errors) = sweep(directory, arguments);
        assert_eq!(code, Some(2), "{arguments:?}: {errors}");
        assert!(errors.contains(words), "{arguments:?}: {errors}");
        assert!(!directory.join("runs.csv").exists(), "{arguments:?}");
    }
}

#[test]
fn results_of_another_study_are_not_mixed() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    assert_eq!(sweep(directory, &["--vary", "links.latency=10ms"]).0, Some(0));
    let before = sorted(directory, "runs.csv");
    let changed = PRESET.replace("tries_per_second = 100", "tries_per_second = 101");
    for (preset, arguments, words) in [
        (
            PRESET,
            &["--vary", "links.jitter=1ms"][..],
            "varies links.latency; this one varies links.jitter",
        ),
        (
            PRESET,
            &["--vary", "links.latency=10ms", "--set", "duration=5s"],
            "the file or --set has changed",
        ),
        (&changed, &["--vary", "links.latency=10ms"], "the file or --set has changed"),
    ] {
        fs::write(directory.join("pair.toml"), preset).unwrap();
        let (code, _, errors) = sweep(directory, arguments);
        assert!(
            code == Some(2) && errors.contains(words) && errors.contains("Choose another file"),
            "{errors}"
        );
        assert_eq!(sorted(directory, "runs.csv"), before);
    }
    // Comments and order do not matter.
    fs::write(directory.join("pair.toml"), format!("# A pair.\n{PRESET}")).unwrap();
    assert_eq!(sweep(directory, &["--vary", "links.latency=10ms"]).0, Some(0));
}

#[test]
fn missed_expectation_is_a_row_and_an_exit_code() {
    let directory = tempfile::tempdir().unwrap();
    let expect = ["--set", "expect=[{ what = \"height\", at_least = 8, by = \"10s\" }]"];
    let arguments =
        [&["--vary", "nodes.mining.block_time=500ms,1m", "--seeds", "1..2"][..], &expect].concat();
    for _ in 0..2 {
        let (code, _, errors) = sweep(directory.path(), &arguments);
        assert!(
            code == Some(1) && errors.contains("2 of 4 runs missed an expectation"),
            "{errors}"
        );
        let verdicts = column(directory.path(), "runs.csv", "verdict");
        assert_eq!(
            verdicts,
            ["missed", "missed", "met", "met"],
            "sorted by block time: 1m is the first"
        );
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn spammer_lasts_longer_the_more_messages_are_allowed() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = rumormill();
    command.current_dir(directory.path());
    command.args([
        "sweep",
        "spam",
        "--vary",
        "relay.message_rate=100,500,9000",
        "--seeds",
        "1",
        "--set",
        "duration=10s",
    ]);
    let (_, output, errors) = run(command);
    assert!(output.contains("first ban"), "{output}{errors}");

    let times = column(directory.path(), "runs.csv", "bans_first_us");
    let times: Vec<Option<u64>> = times.iter().map(|time| time.parse().ok()).collect();
    assert_matches!(times[..], [Some(strict), Some(lenient), None] if strict < lenient);
}

/// A limit for the size of files takes the place of a full disk.
#[cfg(unix)]
#[test]
fn full_disk_ends_the_study_without_lost_rows() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    fs::write(directory.join("pair.toml"), PRESET).unwrap();
    // The blocks have 512 or 1,024 bytes, depending on the shell.
    let script = format!(
        "trap '' XFSZ; ulimit -f 10; exec {} sweep pair.toml --seeds 1..40",
        env!("CARGO_BIN_EXE_rumormill")
    );
    let mut command = std::process::Command::new("sh");
    command.current_dir(directory).args(["-c", &script]);
    let (code, _, errors) = run(command);
    assert!(
        code == Some(1)
            && errors.contains("runs.csv: cannot write")
            && errors.contains("run the same command"),
        "{errors}"
    );
    let text = fs::read_to_string(directory.join("runs.csv")).unwrap();
    assert!(text.ends_with('\n') && (2..40).contains(&text.lines().count()), "{text}");
    let (code, _, errors) = sweep(directory, &["--seeds", "1..40"]);
    assert!(code == Some(0) && !errors.contains("line end"), "{errors}");
    assert_eq!(sorted(directory, "runs.csv").len(), 41);
}
