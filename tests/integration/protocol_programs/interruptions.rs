//! A program that is killed from outside, or that can't start, gives no result.

use super::Folder;
use std::fs;

/// The program of the seed 8 is killed with this signal while the file `armed` exists.
fn killed_once(signal: &str) -> Folder {
    let id = rumormill_scenario::run::node_keys(8, 0).node_id();
    let program = format!(
        "*'\"start\"'*{id}*) [ ! -e armed ] || kill -{signal} $$; echo \
         '{{\"do\":\"set\",\"name\":\"round\",\"value\":1}}' ;;"
    );
    let folder = Folder::new("", &program);
    fs::write(folder.0.path().join("armed"), "").unwrap();
    folder
}

fn disarm(folder: &Folder) {
    fs::remove_file(folder.0.path().join("armed")).unwrap();
}

#[test]
fn killed_run_has_no_row_and_is_repeated() {
    for signal in ["TERM", "KILL"] {
        let folder = killed_once(signal);
        let sweep = || folder.run("sweep test.toml --protocol 'sh test.sh' --seeds 7..9");
        let (code, _, errors) = sweep();
        assert!(
            code == Some(130) && errors.contains("the seed 8 has no result"),
            "{signal}: {errors}"
        );
        assert_eq!(folder.read("runs.csv").lines().count(), 1 + 2);

        disarm(&folder);
        assert_eq!(sweep().0, Some(0));
        assert_eq!(folder.read("runs.csv").matches(",met,").count(), 3);
    }
}

#[test]
fn crash_of_a_program_is_a_result() {
    let folder = killed_once("USR1");
    assert_eq!(folder.run("sweep test.toml --protocol 'sh test.sh' --seeds 7..9").0, Some(1));
    assert_eq!(folder.read("runs.csv").matches(",missed,").count(), 1);
}

#[test]
fn part_whose_first_run_is_killed_can_still_be_merged() {
    let folder = killed_once("KILL");
    let sweep = |options: &str| {
        folder.run(&format!("sweep test.toml --protocol 'sh test.sh' --seeds 8..9 {options}"))
    };
    assert_eq!(sweep("--shard 1/2 --out 1.csv").0, Some(130));

    disarm(&folder);
    for part in [1, 2] {
        assert_eq!(sweep(&format!("--shard {part}/2 --out {part}.csv")).0, Some(0));
    }
    fs::write(folder.0.path().join("all.csv"), folder.read("1.csv") + &folder.read("2.csv"))
        .unwrap();
    let (code, _, errors) = sweep("--out all.csv");
    assert!(code == Some(0) && errors.contains("2 are in all.csv already"), "{errors}");
}

#[test]
fn killed_seed_is_an_error_and_not_a_failure() {
    let folder = killed_once("KILL");
    let (code, output, errors) = folder.cluster("--seeds 7..9 --junit junit.xml");
    assert!(
        code == Some(1) && output.contains("met in 2 of 2") && errors.contains("seed 8: no result"),
        "{output}{errors}"
    );
    let junit = folder.read("junit.xml");
    assert!(junit.matches("<error ").count() == 1 && !junit.contains("<failure"), "{junit}");

    for flags in ["--seed 8", "--seed 8 --shrink"] {
        let (code, output, errors) = folder.cluster(flags);
        assert!(
            code == Some(1) && errors.contains("killed from outside") && !output.contains("MISSED"),
            "{output}{errors}"
        );
    }
}

#[test]
fn program_that_cannot_start_leaves_no_results() {
    let folder = Folder::new("", "");
    let (code, _, errors) = folder.run("sweep test.toml --protocol 'sh later.sh' --seeds 1..3");
    assert!(
        code == Some(1) && errors.contains("couldn't start") && errors.contains("| sh: "),
        "{errors}"
    );
    assert!(!folder.0.path().join("runs.csv").exists());
}
