//! A violated agreement or a failing program is the result of its run, and warnings are seen.

use super::Folder;
use crate::common::background::Background;
use crate::common::{TIMEOUT, rumormill};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use std::fs;
use std::time::{Duration, Instant};

/// Each node sets a timer of 2 s.
const WAITS: &str = r#"*'"start"'*) echo '{"do":"timer","after":2,"name":"a"}' ;;"#;

fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "not in time: {what}");
        std::thread::sleep(Duration::from_millis(150));
    }
}

#[test]
fn agreement_is_a_verdict() {
    let agrees = concat!(
        r#"*'"start"'*) n=$((n + 1)); [ $n = 2 ] && v='{"b":1.0,"a":2}' || v='{"a":2, "b":1}'"#,
        "\n",
        r#"echo '{"do":"agree","key":"k","value":'"$v}" ;;"#,
    );
    let (code, output, errors) = Folder::new("", agrees).cluster("");
    assert!(
        code == Some(0)
            && output.contains("met: the nodes agree on the value of each key (1 key, 1 compared"),
        "{output}{errors}"
    );

    let changes = concat!(
        r#"*'"timer"'*) echo '{"do":"agree","key":"k","value":18446744073709551617}' ;;"#,
        "\n",
        r#"*'"n1"'*) echo '{"do":"agree","key":"k","value":18446744073709551616}'; "#,
        r#"echo '{"do":"timer","after":2,"name":"a"}' ;;"#,
    );
    let folder = Folder::new("[[expect]]\nwhat = 'same-tip'", changes);
    let (code, output, _) =
        folder.cluster("--report report.json --junit junit.xml --record run.jsonl");
    let failure = "k is 18446744073709551616 on n1 at 0s, but 18446744073709551617 on n1 at 2s";
    assert!(
        code == Some(1) && output.contains(failure) && folder.read("junit.xml").contains(failure),
        "{output}"
    );
    assert!(folder.run("replay run.jsonl --headless").1.contains(failure));
    let report = folder.report();
    assert_eq!((&report["failure"], &report["verdict"]), (&failure.into(), &"missed".into()));
    assert_eq!(
        (report["elapsed_us"].as_u64(), report["counts"]["pending"].as_u64()),
        (Some(2_000_000), Some(1))
    );
}

#[test]
fn run_that_fails_at_once_on_sockets_has_its_traffic() {
    let fails =
        r#"*'"peer-connected"'*) n=$((n + 1)); echo '{"do":"agree","key":"k","value":'$n'}' ;;"#;
    let folder = Folder::new("", fails);
    // The end of the run races with the nodes' answers.
    for _ in 0..8 {
        let (code, output, errors) = folder.cluster("--engine sockets --report report.json");
        assert!(
            code == Some(1) && folder.report()["figures"]["messages_sent"].as_u64() > Some(0),
            "{output}{errors}"
        );
    }
}

#[test]
fn error_of_a_program_ends_only_its_run() {
    // Only with the seed 8 is there a node with this id.
    let id = rumormill_scenario::run::node_keys(8, 0).node_id();
    let fails = format!("{WAITS}\n*'\"timer\"'*{id}*) echo 'two leaders' >&2; exit 3 ;;");
    let folder = Folder::new("", &fails);
    let failure = "n0 at 2s: it has ended (exit status: 3)";

    let (code, output, errors) = folder.cluster("--seeds 7..9 --report report.json");
    assert!(
        code == Some(1)
            && output.contains(&format!("seed 8: missed; {failure}"))
            && errors.contains("| two leaders"),
        "{output}{errors}"
    );
    let report = folder.report();
    assert_eq!([0, 1, 2].map(|run| report[run]["failure"].as_str()), [None, Some(failure), None]);
    assert_eq!(report[1]["failure_details"][1], "  | two leaders");

    let (code, _, errors) =
        folder.run("sweep test.toml --protocol 'sh test.sh' --seeds 7..9 --jobs 1 --out runs.csv");
    assert!(code == Some(1) && errors.contains("--seed 8 --protocol 'sh test.sh'"), "{errors}");
    let results = folder.read("runs.csv");
    let column =
        results.lines().next().unwrap().rsplit(',').position(|name| name == "failure").unwrap();
    assert_eq!(
        results.lines().skip(1).map(|row| row.rsplit(',').nth(column).unwrap()).collect::<Vec<_>>(),
        ["", failure, ""]
    );

    assert_eq!(folder.cluster("--seed 8 --record run.jsonl --junit junit.xml").0, Some(1));
    assert!(
        folder.read("junit.xml").contains("| two leaders")
            && folder.read("run.jsonl").contains("| two leaders")
    );
    let (_, replayed, _) = folder.run("replay run.jsonl --headless");
    assert!(replayed.contains("n0 test has failed: it has ended"), "{replayed}");
}

#[test]
fn failing_event_sends_nothing() {
    let sends = r#"*'"timer"'*) echo '{"do":"publish","kind":"vote"}'; exit 3 ;;"#;
    let folder = Folder::new("", &format!("{WAITS}\n{sends}"));
    assert_eq!(folder.cluster("--report report.json").0, Some(1));
    assert_eq!(folder.report()["figures"]["published"]["count"], 0);
}

#[test]
fn each_warning_is_given_once_and_is_never_hidden() {
    let absent = "0".repeat(64);
    let send = format!(r#"{{"do":"send","to":"{absent}","kind":"vote"}}"#);
    let warns = format!(r#"*'"start"'*) echo 'warning: odd' >&2; echo '{send}' ;;"#);
    let folder = Folder::new("", &warns);
    for arguments in [
        "cluster test.toml --headless",
        "cluster test.toml --headless --log-level error",
        "cluster test.toml --seeds 1..3",
        "sweep test.toml --seeds 1..3",
    ] {
        let (code, output, errors) = folder.run(&format!("{arguments} --protocol 'sh test.sh'"));
        let all = output + &errors;
        let counts = ["warning: test: odd", "warning: test: the message \"vote\" was dropped"]
            .map(|text| all.matches(text).count());
        assert_eq!((code, counts), (Some(0), [1, 1]), "{arguments}: {all}");
    }
}

#[test]
fn programs_with_one_name_are_kept_apart() {
    let greets = r#"*'"timer"'*) echo '{"do":"publish","kind":"'$1'"}' ;;
*'"published"'*) case $line in *'"'$1'"'*) echo own >&2 ;; *) echo foreign >&2 ;; esac ;;"#;
    let folder = Folder::new("", &format!("{WAITS}\n{greets}"));
    let (_, output, errors) = folder
        .run("cluster test.toml --headless --protocol 'sh test.sh x' --protocol 'sh test.sh y'");
    assert_eq!(
        ["test: own", "test-2: own", "foreign"].map(|text| output.matches(text).count()),
        [6, 6, 0],
        "{output}"
    );
    assert!(errors.contains("this one is called test-2"), "{errors}");
}

#[test]
fn second_interrupt_ends_a_program_that_is_debugged() {
    let folder = Folder::new("", "*) echo $$ >started; mv started id; exec sleep 600 ;;");
    let mut command = rumormill();
    command.current_dir(folder.0.path()).args([
        "cluster",
        "test.toml",
        "--protocol",
        "sh test.sh",
        "--protocol-debug",
    ]);
    let mut run = Background(command.stdout(std::process::Stdio::null()).spawn().unwrap());
    wait_until("the program starts", || fs::exists(folder.0.path().join("id")).unwrap());
    let program = Pid::from_raw(folder.read("id").trim().parse().unwrap()).unwrap();
    wait_until("the run ends", || {
        run.0.try_wait().unwrap().is_some()
            || kill_process(Pid::from_child(&run.0), Signal::INT).is_err()
    });
    assert_eq!(run.0.wait().unwrap().code(), Some(130));
    assert!(test_kill_process(program).is_err(), "the program still runs");
}
