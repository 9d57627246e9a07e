//! `rumormill cluster` in the simulation: output, files and exit codes.

use crate::common::rumormill;
use std::path::Path;

const PRESET: &str = r#"
title = "Pair"
about = "For tests."
seed = 5
engine = "simulation"
duration = "30s"

[nodes]
count = 2
mining = { nodes = "n0", tries_per_second = 100, block_time = "1s" }

[topology]
kind = "line"

[[timeline]]
at = "5s"
fault = { kill = "n1", for = "5s" }

[[expect]]
what = "height"
at_least = 3
by = "30s"
"#;

fn run(directory: &Path, preset: &str, arguments: &[&str]) -> (Option<i32>, String, String) {
    let path = directory.join("pair.toml");
    std::fs::write(&path, preset).unwrap();
    let mut command = rumormill();
    command.arg("cluster").arg(&path).args(arguments);
    crate::common::run(command)
}

#[test]
fn met_expectations_exit_with_0_and_a_seed_repeats_its_history() {
    let directory = tempfile::tempdir().unwrap();
    let (report, junit) = (directory.path().join("r.json"), directory.path().join("j.xml"));
    let record = directory.path().join("run.jsonl");
    let files = [
        "--report",
        report.to_str().unwrap(),
        "--junit",
        junit.to_str().unwrap(),
        "--record",
        record.to_str().unwrap(),
    ];
    let (code, out, errors) = run(directory.path(), PRESET, &files);
    assert_eq!(code, Some(0), "{out}{errors}");
    assert!(out.contains("\nmet: the height of all nodes is at least 3 by 30s ("), "{out}");
    let json: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(report).unwrap()).unwrap();
    let hash = json["trace_hash"].as_str().unwrap();
    assert!(out.contains(hash), "{out}");
    assert_eq!(
        (json["verdict"].as_str(), json["seed"].as_u64(), json["engine"].as_str()),
        (Some("met"), Some(5), Some("simulation"))
    );
    assert!(std::fs::read_to_string(junit).unwrap().contains("failures=\"0\""));
    let recorded = std::fs::read_to_string(record).unwrap();
    assert!(
        recorded.lines().count() > 50 && recorded.lines().last().unwrap().contains("end"),
        "{} lines",
        recorded.lines().count()
    );

    let (_, again, _) = run(directory.path(), PRESET, &[]);
    assert!(again.contains(hash), "the histories differ: {again}");
    let (_, other, _) = run(directory.path(), PRESET, &["--seed", "6"]);
    assert!(!other.contains(hash));
}

#[test]
fn replay_prints_the_same_lines_as_the_run() {
    let directory = tempfile::tempdir().unwrap();
    let recordings = ["one.jsonl", "two.jsonl"].map(|name| directory.path().join(name));
    for (format, file) in ["--headless", "--json"].into_iter().zip(&recordings) {
        let file = file.to_str().unwrap();
        let (code, live, errors) = run(directory.path(), PRESET, &[format, "--record", file]);
        assert_eq!(code, Some(0), "{errors}");
        let mut replay = rumormill();
        replay.args(["replay", file, format]);
        let (_, replayed, _) = crate::common::run(replay);
        assert!(replayed.lines().count() > 50, "{replayed}");
        assert!(
            live.starts_with(&replayed),
            "the verdict follows the replayed lines: {live}\n{replayed}"
        );
        let first = replayed.lines().next().unwrap();
        if format == "--json" {
            let first: serde_json::Value = serde_json::from_str(first).unwrap();
            assert_eq!(
                (&first["event"], &first["title"], &first["about"]),
                (&"preset".into(), &"Pair".into(), &"For tests.".into())
            );
        } else {
            assert_eq!(first, "Pair: For tests.");
        }
    }
    let [one, two] = recordings.map(|path| std::fs::read_to_string(path).unwrap());
    assert!(one == two, "two recordings of one seed differ");
}

#[test]
fn mining_a_long_chain_is_announced() {
    let directory = tempfile::tempdir().unwrap();
    let preset = PRESET.replace("[nodes]", "[chain]\nblocks = 1000\nnodes = \"all\"\n\n[nodes]");
    let (_, out, errors) = run(directory.path(), &preset, &[]);
    assert!(errors.contains("mining the first 1000 blocks"), "{out}{errors}");
}

#[test]
fn missed_expectation_exits_with_1() {
    let directory = tempfile::tempdir().unwrap();
    let (code, out, errors) =
        run(directory.path(), &PRESET.replace("at_least = 3", "at_least = 3000"), &[]);
    assert_eq!(code, Some(1), "{out}{errors}");
    assert!(out.contains("\nMISSED: "), "{out}");
}

#[test]
fn invalid_preset_or_argument_exits_with_2() {
    let directory = tempfile::tempdir().unwrap();
    let (code, _, errors) = run(directory.path(), &PRESET.replace("kill =", "kil ="), &[]);
    assert_eq!(code, Some(2), "{errors}");
    for (arguments, words) in [
        (["--engine", "steam"], "choose simulation or sockets"),
        (["--speed", "fast"], "write a factor"),
    ] {
        let (code, _, errors) = run(directory.path(), PRESET, &arguments);
        assert_eq!(code, Some(2), "{errors}");
        assert!(errors.contains(arguments[0]) && errors.contains(words), "{errors}");
    }
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_miners_get_the_same_shares_on_sockets_and_in_simulation() {
    let directory = tempfile::tempdir().unwrap();
    let (work, stream) = (
        "block_time = \"10s\"",
        "[[chain.stream]]\nseal = \"space\"\nblock_time = \"200ms\"\nmax_transactions = 9\nreward \
         = 5",
    );
    let kinds = ["work", "space", "clock"]
        .map(|seal| (format!("seal = \"{seal}\", block_time = \"200ms\""), 2_000, ""));
    // The last plots exceed the limit.
    let kinds = kinds.into_iter().chain([
        (work.to_owned(), 200, stream),
        ("seal = \"space\", block_time = \"200ms\"".to_owned(), 100_000, ""),
    ]);
    for (mining, tries, streams) in kinds {
        let path = directory.path().join("shares.toml");
        let preset = format!(
            "title = \"Shares\"\nabout = \"One miner has half of the power.\"\nseed = 1\nduration \
             = \"80s\"\n[nodes]\ncount = 3\nmining = {{ nodes = \"all\", tries_per_second = \
             {tries}, {mining} }}\n[[nodes.group]]\nname = \"large\"\ncount = 1\nhash_power = \
             \"50%\"\n{streams}\n[topology]\nkind = \"mesh\"\n[[expect]]\nwhat = \
             \"main-chain-share\"\nnodes = \"large\"\nat_least = \"42%\"\nat_most = \"58%\"\n"
        );
        std::fs::write(&path, preset).unwrap();
        for engine in ["simulation", "sockets"] {
            let mut command = crate::common::rumormill();
            command.arg("cluster").arg(&path).args([
                "--headless",
                "--log-level",
                "error",
                "--engine",
                engine,
            ]);
            let output = command.output().unwrap();
            let text =
                String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{mining} {streams} on {engine}: {text}");
        }
    }
}
