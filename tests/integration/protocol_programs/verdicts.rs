//! A pass says what was checked, and no file or line claims more than that.

use super::Folder;
use std::fs;

const AGREES: &str = r#"*'"start"'*) echo '{"do":"agree","key":"k","value":1}' ;;"#;

/// Each node builds a block, and makes it final.
const FINALIZES: &str = r#"*'"start"'*) echo '{"do":"mine"}' ;;
*'"mined"'*) id=${line#*'"id":"'}; echo '{"do":"finalize","id":"'${id%%\"*}'"}' ;;"#;

#[test]
fn pass_counts_the_compared_keys() {
    let (code, output, errors) = Folder::new("", AGREES).cluster("--seeds 1..2");
    assert_eq!((code, &*errors), (Some(0), ""));
    assert!(
        output.contains("seed 2: met, 1 of 1 expectations met; 1 key, 1 compared between nodes"),
        "{output}"
    );
}

#[test]
fn run_that_checks_nothing_says_so_everywhere() {
    let own_keys = r#"*'"start"'*) n=$((n + 1)); echo '{"do":"agree","key":"k'$n'","value":1}' ;;"#;
    for program in ["", own_keys] {
        let folder = Folder::new("", program);
        let (code, output, _) = folder.cluster("--junit junit.xml --report report.json");
        assert!(code == Some(0) && output.contains("WARNING: nothing was checked"), "{output}");
        assert!(
            folder.read("junit.xml").contains(r#"tests="1" failures="0" errors="0" skipped="1""#)
        );
        assert_eq!(folder.report()["nothing_checked"], true);

        for command in [
            "cluster test.toml",
            "cluster test.toml --shrink",
            "sweep test.toml --report sweep.html",
        ] {
            let (code, _, errors) =
                folder.run(&format!("{command} --protocol 'sh test.sh' --seeds 1..2"));
            assert!(
                code == Some(0) && errors.contains("nothing was checked"),
                "{command}: {errors}"
            );
        }
        assert!(folder.read("sweep.html").contains("In 2 of 2 runs, nothing was checked"));
    }
}

#[test]
fn conflicting_final_blocks_fail_the_run_unless_they_are_those_of_liars() {
    let apart = "timeline = [{ at = '0s', fault = { cut = true } }]\nchain = { \
                 constant_difficulty = true }\nexpect = [{ what = 'bans', at_most = 0 }]\n";
    let (code, output, errors) = Folder::new(apart, FINALIZES).cluster("");
    assert!(
        code == Some(1)
            && output.contains("MISSED: the final blocks of honest nodes are on one chain"),
        "{output}{errors}"
    );

    let liars = format!("{apart}adversary = [{{ nodes = 'n1..n2', behavior = 'liar' }}]");
    let (code, output, errors) = Folder::new(&liars, FINALIZES).cluster("");
    assert!(
        code == Some(0) && output.contains("only one node has final blocks"),
        "{output}{errors}"
    );
}

#[test]
fn run_that_cannot_start_voids_an_earlier_junit_file() {
    let folder = Folder::new("", AGREES);
    for mistake in [
        "--seed many",
        "--set nodes.count=0",
        "--protocol ./missing",
        "--protocol 'sh missing.sh' --seeds 1..2",
    ] {
        assert_eq!(folder.cluster("--junit junit.xml").0, Some(0));
        assert_ne!(folder.cluster(&format!("{mistake} --junit=junit.xml")).0, Some(0), "{mistake}");
        let junit = folder.read("junit.xml");
        assert!(
            junit.contains(r#"errors="1""#) && !junit.contains("compared"),
            "{mistake}: {junit}"
        );
    }

    fs::write(folder.0.path().join("notes.xml"), "<?xml version='1.0'?><mine/>").unwrap();
    assert_eq!(folder.cluster("--seed many --junit notes.xml").0, Some(2));
    assert!(folder.read("notes.xml").ends_with("<mine/>"));
}

#[test]
fn each_seed_is_a_junit_suite_with_what_it_drew() {
    let folder = Folder::new(
        "[draw]\nnodes.count = [2, 4]\n[[expect]]\nwhat = 'connected'\nat_least = 2",
        AGREES,
    );
    let (code, output, errors) =
        folder.cluster("--seeds 1..6 --jobs 1 --junit junit.xml --report report.json");
    assert!(code == Some(1) && output.contains("  drawn: nodes.count = 2"), "{output}{errors}");

    let junit = folder.read("junit.xml");
    for (suite, report) in
        junit.split("<testsuite ").skip(1).zip(folder.report().as_array().unwrap())
    {
        let drawn = format!("nodes.count = {}", report["nodes"]);
        assert!(
            suite.starts_with(&format!("name=\"test.seed-{}\"", report["seed"]))
                && suite.contains(&drawn),
            "{suite}"
        );
        assert_eq!(
            (suite.contains("<failure"), &report["drawn"][0]),
            (report["nodes"] == 2, &drawn.into())
        );
    }
    assert!(
        junit.matches("<testsuite ").count() == 6 && junit.contains(r#"failures="0""#),
        "{junit}"
    );

    let reports = folder.report();
    let failed = reports.as_array().unwrap().iter().filter(|report| report["nodes"] == 2);
    let seeds: Vec<_> = failed.map(|report| report["seed"].to_string()).collect();
    assert!(errors.contains(&format!("failed seeds: {}\n", seeds.join(","))), "{errors}");
}

#[test]
fn sweep_names_each_failure_and_its_report_has_them_before_any_chart() {
    let folder = Folder::new("[[expect]]\nwhat = 'connected'\nat_least = 2", "");
    assert_eq!(folder.run("sweep test.toml --vary nodes.count=2,3 --report sweep.html").0, Some(1));
    let failure = "missed: all nodes have at least 2 peers each at the end (1)";
    assert_eq!(folder.read("runs.csv").matches(failure).count(), 1);

    let page = folder.read("sweep.html");
    let places = ["1 of 2 runs failed", failure, "<svg"].map(|text| page.find(text).expect(text));
    assert!(places.is_sorted(), "{page}");
}

#[test]
fn sweep_is_not_continued_with_other_lists_to_draw_from() {
    let folder = Folder::new("[draw]\nnodes.count = [3, 3]", "");
    assert_eq!(folder.run("sweep test.toml --seeds 1..2").0, Some(0));
    assert!(folder.read("runs.csv").contains(",nodes.count = 3,"));

    fs::write(
        folder.0.path().join("test.toml"),
        folder.read("test.toml").replace("[3, 3]", "[3, 3, 3]"),
    )
    .unwrap();
    assert_eq!(folder.run("sweep test.toml --seeds 1..3").0, Some(2));
}

#[test]
fn program_can_fail_its_run() {
    let program = concat!(
        r#"*'"start"'*'"n1"'*) "#,
        r#"echo '{"do":"fail","text":"the lease has expired","details":"it was held by n0"}' ;;"#,
    );
    let folder = Folder::new("", program);
    let (code, output, errors) = folder.cluster("--report report.json");
    assert!(code == Some(1) && errors.contains("it was held by n0"), "{output}{errors}");
    assert_eq!(folder.report()["failure"], "n1 at 0s: the lease has expired");
}
