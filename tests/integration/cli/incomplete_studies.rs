//! Sweeps and `--seeds` whose runs leave something open, are cut short, or come from other code.

use crate::common::background::run_in;
use std::fs;

/// An attacker with 35% of the hash power, in runs too short to lose many races.
const SHORT_RACES: &str = "sweep double-spend --set duration=2m --set expect=[] --set \
                           adversary.wait=0s --set adversary.give_up=10 --seeds 1..4";

const QUICK_SWEEP: &str = "sweep hello --set engine=simulation --set duration=5s --set expect=[]";

#[test]
fn sweep_of_short_runs_gives_no_success_rate() {
    let directory = tempfile::tempdir().unwrap();
    let (_, table, errors) =
        run_in(directory.path(), &format!("{SHORT_RACES} --vary adversary.confirmations=6"));

    let [header, row] = table.lines().collect::<Vec<_>>()[..] else { panic!("{table}{errors}") };
    // The rate is the first figure, after the value, the runs and the passes.
    assert!(header.split("Met").nth(1).unwrap().trim().starts_with("Successful double"), "{table}");
    assert_eq!(row.split_whitespace().nth(3), Some("--"), "{table}");
    assert!(row.contains("% completed)"), "{table}");
}

#[test]
fn varied_key_that_another_replaces_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let vary = "--vary nodes.mining.block_time=1s,5s --vary \
                'nodes.mining={nodes=\"all\",block_time=\"2s\"}'";
    let (code, _, errors) = run_in(directory.path(), &format!("{QUICK_SWEEP} {vary}"));

    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("--vary nodes.mining.block_time: it has no effect"), "{errors}");
}

#[test]
fn figure_that_only_a_varied_setting_has_gets_its_columns() {
    let directory = tempfile::tempdir().unwrap();
    let sweep = "sweep selfish-mining --set duration=5s --set expect=[] --set \
                 'adversary=[{nodes=\"n0\",behavior=\"silent\"}]' --vary \
                 adversary.behavior=double-spend --vary adversary.victim=n2";
    let (_, _, errors) = run_in(directory.path(), sweep);

    let results = fs::read_to_string(directory.path().join("runs.csv")).expect(&errors);
    assert!(results.contains(",double_spend_rate,"), "{results}");
}

#[test]
fn results_of_another_build_are_shown_but_neither_passed_nor_continued() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("runs.csv");
    run_in(directory.path(), &format!("{QUICK_SWEEP} --seeds 1..2"));
    let results = fs::read_to_string(&path).unwrap();
    let other = results.replace(env!("SOURCE_HASH"), "other");
    fs::write(&path, &other).unwrap();

    for seeds in ["1..2", "1..3"] {
        let (code, _, errors) =
            run_in(directory.path(), &format!("{QUICK_SWEEP} --seeds {seeds} --report page.html"));
        assert_eq!(code, Some(2), "{errors}");
        assert!(errors.contains("another build of the program"), "{errors}");
        assert_eq!(fs::read_to_string(&path).unwrap(), other);

        let page = fs::read_to_string(directory.path().join("page.html")).unwrap();
        assert!(page.contains("The code has changed since these runs."), "{page}");
    }

    fs::write(&path, results + &other).unwrap();
    let (code, _, errors) = run_in(directory.path(), &format!("{QUICK_SWEEP} --seeds 1..2"));
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("several builds"), "{errors}");
}

#[cfg(unix)]
#[test]
fn closed_pipe_interrupts_a_study() {
    let directory = tempfile::tempdir().unwrap();
    for line in [
        "cluster hello --engine simulation --duration 5s --set expect=[] --seeds 1..200",
        &format!("{QUICK_SWEEP} --seeds 1..200 --out /dev/stdout"),
    ] {
        // Unlike macOS, Linux has this name only through /proc.
        if line.ends_with("/dev/stdout") && fs::metadata("/dev/stdout").is_err() {
            println!("skipped part: there is no /dev/stdout");
            continue;
        }

        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);

        let mut command = crate::common::rumormill();
        command.current_dir(directory.path()).args(line.split(' ')).stdout(writer);
        let output = command.output().unwrap();

        let errors = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(130), "{line}: {errors}");
        assert!(errors.contains("ended after"), "{line}: {errors}");
    }
}
