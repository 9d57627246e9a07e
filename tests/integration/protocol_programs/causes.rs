//! From a failing seed to its cause: shrinking, the messages in recordings and reports, and the
//! faults in the log.

use super::Folder;
use serde_json::Value;

/// Each node greets its peers. n1 claims that it has started once, which a restart refutes.
const COUNTS_STARTS: &str = concat!(
    r#"*'"start"'*'"n1"'*'"seen"'*) "#,
    r#"echo '{"do":"agree","key":"starts of n1","value":"more"}' ;;"#,
    "\n",
    r#"*'"start"'*'"n1"'*) echo '{"do":"store","key":"seen","value":1}'; "#,
    r#"echo '{"do":"agree","key":"starts of n1","value":"one"}' ;;"#,
    "\n",
    r#"*'"peer-connected"'*) peer=${line#*'"peer":"'}; "#,
    r#"echo '{"do":"send","to":"'${peer%%\"*}'","kind":"hello","data":{"a":"<b>"}}' ;;"#,
);

const RANDOM_FAULTS: &str = "
[[timeline]]
every = '300ms'
fault = { random_partition = 2, for = '1s' }
[[timeline]]
at = '4s'
every = '1s'
fault = { restart = 'all' }
";

/// The lines of faults that `--shrink` prints.
fn faults(output: &str) -> Vec<&str> {
    output.lines().filter_map(|line| line.strip_prefix("  at ")).collect()
}

#[test]
fn violation_is_shrunk_to_its_cause_and_the_printed_command_repeats_it() {
    let folder = Folder::new(RANDOM_FAULTS, COUNTS_STARTS);
    let (code, output, errors) = folder.cluster("--seeds 1..20 --shrink");
    assert!(code == Some(1) && output.contains("It is minimal"), "{output}{errors}");
    assert_eq!(faults(&output), ["2s: restart n1"], "{output}");
    let command = output.lines().last().unwrap().trim().strip_prefix("rumormill ").unwrap();
    let (code, played, _) = folder.run(&format!("{command} --log-time elapsed"));
    let lines = [
        "  2.000 restart n1",
        r#"the run has failed: starts of n1 is "one" on n1 at 0s, but "more" on n1 at 2s"#,
    ];
    assert!(code == Some(1) && lines.iter().all(|line| played.contains(line)), "{played}");

    let search = "Repeat the whole search:\n  rumormill cluster test.toml --protocol 'sh test.sh' \
                  --headless --seeds 1..20\n";
    assert!(output.contains(search), "{output}");
    let (code, _, errors) = folder.run("cluster test-shrunk.toml --headless");
    assert!(code == Some(2) && errors.contains("needs the protocol \"test\""), "{errors}");

    let (_, again, _) = folder.run(&format!("{command} --shrink"));
    assert!(
        again.contains("test-shrunk-2.toml")
            && folder.read("test-shrunk-2.toml").contains("Test (shrunk to 1 fault)\""),
        "{again}"
    );
}

#[test]
fn saved_run_is_shrunk_to_the_actions_that_the_failure_needs() {
    // The program fails when n1 starts again, which takes a kill and its end.
    for (end, expected) in [
        ("heal = true", "undo all faults"),
        ("kill = 'n1', undo = true, number = 2", "undo: kill n1"),
    ] {
        let saved = format!(
            "judged = false
            timeline = [
                {{ at = '1s', manual = true, fault = {{ disk_full = 'n2' }} }},
                {{ at = '1200ms', manual = true, fault = {{ rumor = 'hi', from = 'n0' }} }},
                {{ at = '1400ms', manual = true, fault = {{ ban = 'n2', by = 'n0' }} }},
                {{ at = '2s', manual = true, fault = {{ kill = 'n1' }} }},
                {{ at = '2500ms', manual = true, note = 'n1 is down', pause = true }},
                {{ at = '2700ms', manual = true, fault = {{ pause_sync = 'n0', for = '1s' }} }},
                {{ at = '3s', manual = true, fault = {{ {end} }} }},
            ]"
        );
        let folder = Folder::new(&saved, COUNTS_STARTS);
        assert_eq!(folder.cluster("--seeds 1..2").0, Some(1));

        let (_, output, errors) = folder.cluster("--shrink");
        assert_eq!(
            faults(&output),
            ["2s: kill n1", &format!("3s: {expected}")],
            "{output}{errors}"
        );

        let shrunk = folder.read("test-shrunk.toml");
        assert!(!shrunk.contains("manual"), "{shrunk}");
        let (code, ..) = folder.run("cluster test-shrunk.toml --protocol 'sh test.sh' --headless");
        assert_eq!(code, Some(1));
    }
}

#[test]
fn exception_keeps_its_type_while_it_is_shrunk() {
    // Without the kill of n0, the restart of n2 would fail with another type.
    let fails = concat!(
        r#"*'"start"'*'"n0"'*) n=$((n + 1)) ;;"#,
        "\n",
        r#"*'"start"'*'"n2"'*) m=$((m + 1)); "#,
        r#"[ $m = 2 ] && { [ $n = 2 ] && echo 'KeyError: 1' >&2 || echo 'TypeError: 2' >&2; "#,
        r#"exit 1; } ;;"#,
    );
    let timeline = "timeline = [{ at = '1s', fault = { restart = 'n0' } }, { at = '1500ms', fault \
                    = { restart = 'n1' } }, { at = '2s', fault = { restart = 'n2' } }, { at = \
                    '3s', fault = { restart = 'n1' } }]";
    let (code, output, errors) = Folder::new(timeline, fails).cluster("--shrink");
    assert!(code == Some(1) && output.contains("  n2 at 2s: KeyError: 1"), "{output}{errors}");
    assert_eq!(faults(&output), ["1s: restart n0", "2s: restart n2"]);
}

#[test]
fn missed_expectation_is_shrunk_without_a_protocol() {
    let expects =
        "[[expect]]\nwhat = 'events'\nkind = 'started'\nnodes = 'n2'\nat_most = 1\nfrom = '1s'\n";
    let folder = Folder::new(&format!("{RANDOM_FAULTS}{expects}"), "");
    let (code, output, errors) = folder.run("cluster test.toml --seeds 1..20 --shrink");
    assert!(
        code == Some(1) && matches!(faults(&output)[..], [fault] if fault.ends_with("restart n2")),
        "{output}{errors}"
    );
    let (code, played, _) = folder.run("cluster test-shrunk.toml --headless");
    assert!(code == Some(1) && played.contains("MISSED: started events on n2"), "{played}");

    let (code, output, _) = folder.run("cluster test.toml --seeds 1..2 --set timeline=[] --shrink");
    assert_eq!(
        (code, &*output),
        (Some(0), "2 runs without a failure, so there is nothing to shrink\n")
    );
    let (code, _, errors) = folder.run("cluster test.toml --engine sockets --shrink");
    assert!(code == Some(2) && errors.contains("Use --engine simulation"), "{errors}");
}

#[test]
fn shrinking_keeps_the_script_of_an_expectation_and_what_was_drawn() {
    let preset = "timeline = [{ at = '2s', fault = { kill = 'n1', for = '7s' } }, { every = '1s', \
                  fault = { latency = '5ms', for = '1s' } }]\nexpect = [{ what = 'connected', \
                  nodes = 'n0', at_most = 0, by = '8s' }]\ndraw.links.latency = ['7ms']";
    let folder = Folder::new(preset, "");
    let (code, output, errors) = folder.run("cluster test.toml --shrink");
    assert!(code == Some(1) && output.contains("It keeps 1 scripted fault"), "{output}{errors}");
    assert_eq!(faults(&output), ["2s: kill n1 for 7s"]);

    let saved = folder.read("test-shrunk.toml");
    assert!(saved.contains("latency = \"7ms\"") && !saved.contains("draw"), "{saved}");
    let seed = saved.lines().find_map(|line| line.strip_prefix("seed = ")).unwrap();
    assert!(output.contains(&format!("It uses seed {seed}.")), "{output}");
}

#[test]
fn value_that_was_never_set_is_another_failure() {
    // Only a node that has restarted sets the value, and it is too low.
    let program = r#"*'"start"'*'"seen"'*) echo '{"do":"set","name":"round","value":1}' ;;
*'"start"'*) echo '{"do":"store","key":"seen","value":1}' ;;"#;
    let preset = "timeline = [{ every = '1s', until = '8s', fault = { restart = 'n0' } }]\nexpect \
                  = [{ what = 'value', name = 'round', nodes = 'n0', at_least = 2 }]";
    let (_, output, errors) = Folder::new(preset, program).cluster("--shrink");
    assert!(
        faults(&output).len() == 1 && !output.contains("no protocol has set it"),
        "{output}{errors}"
    );
}

#[test]
fn shrinking_makes_no_passing_run_fail() {
    // A shortened run leaves this undecided.
    let later = "timeline = [{ at = '5s', fault = { restart = 'n0' } }]\nexpect = [{ what = \
                 'events', kind = 'started', nodes = 'n0', at_least = 2 }]";
    let (code, output, _) = Folder::new(later, "").run("cluster test.toml --duration 2s --shrink");
    assert_eq!(code, Some(0), "{output}");

    // Most seeds have that many restarts, but none without its random faults.
    let counted = "timeline = [{ every = '2s', fault = { restart = 'n0' } }]\nexpect = [{ what = \
                   'events', kind = 'started', nodes = 'n0', at_least = 6 }]";
    let (_, output, _) = Folder::new(counted, "").run("cluster test.toml --seeds 1..20 --shrink");
    assert!(output.contains("It keeps all faults") && !faults(&output).is_empty(), "{output}");
}

#[test]
fn program_that_is_not_deterministic_is_exposed() {
    let counts_runs =
        r#"*'"start"'*) echo >>runs; echo '{"do":"agree","key":"k","value":'$(wc -l <runs)'}' ;;"#;
    let (code, output, errors) = Folder::new("", counts_runs).cluster("--shrink");
    assert!(
        code == Some(1)
            && output.contains("isn't deterministic")
            && !output.contains("It is minimal"),
        "{output}{errors}"
    );
}

#[test]
fn saved_preset_fails_even_if_that_takes_a_fault_that_outlasts_the_run() {
    for fault in ["pause = 'n2'", "kill = 'n2'", "partition = ['n0..n1', 'n2']"] {
        let preset = format!(
            "timeline = [{{ every = '3s', until = '4s', fault = {{ {fault}, for = '2m' }} \
             }}]\nexpect = [{{ what = 'connected', nodes = 'n0', at_least = 2 }}]"
        );
        let folder = Folder::new(&preset, "");
        let (code, output, errors) =
            folder.run("cluster test.toml --seeds 1..20 --set duration=20s --shrink");
        assert!(code == Some(1) && faults(&output).len() == 1, "{fault}: {output}{errors}");
        assert_eq!(
            folder.run("cluster test-shrunk.toml --headless").0,
            Some(1),
            "{fault}: {output}"
        );
    }
}

#[test]
fn failure_that_does_not_repeat_is_not_saved() {
    let fails_once =
        r#"*'"start"'*) [ -e failed ] || { touch failed; echo '{"do":"fail","text":"once"}'; } ;;"#;
    let folder = Folder::new(RANDOM_FAULTS, fails_once);
    let (code, output, errors) = folder.cluster("--shrink");
    assert!(code == Some(1) && output.contains("No preset was saved"), "{output}{errors}");
    assert!(!folder.0.path().join("test-shrunk.toml").exists());
}

#[test]
fn messages_are_in_recordings_and_in_the_page_of_a_failed_run() {
    let folder =
        Folder::new("timeline = [{ at = '2s', fault = { restart = 'n1' } }]", COUNTS_STARTS);
    let trace = |flags| {
        folder
            .cluster(flags)
            .1
            .lines()
            .find_map(|line| Some(line.split_once(", trace ")?.1.to_owned()))
            .unwrap()
    };
    assert_eq!(
        trace("--record run.jsonl --report run.html"),
        trace("--report report.json"),
        "watching changes nothing"
    );
    let events: Vec<Value> =
        folder.read("run.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let count = |step: &str| {
        events
            .iter()
            .filter(|line| line["e"]["step"] == step && line["e"]["data"] == r#"{"a":"<b>"}"#)
            .count()
    };
    assert!(count("sent") >= 6 && count("received") >= 6);
    let page = folder.read("run.html");
    assert!(
        [r#""text":"hello a=\u003cb>""#, r#""kind":"evidence""#, r#""kind":"failure""#]
            .iter()
            .all(|part| page.contains(part))
    );
    assert!(folder.report()["sequence"].is_null());
}

#[test]
fn run_without_blocks_says_nothing_about_them() {
    let folder = Folder::new("", COUNTS_STARTS);
    let (_, seeds, _) = folder.cluster("--seeds 1..2");
    let (_, single, _) = folder.cluster("--log-level warn");
    assert!(
        seeds.contains("seed 2: met")
            && single.contains("ran for 10s")
            && !(seeds + &single).contains("block")
    );
}

#[test]
fn diagram_names_the_timer_behind_a_claim() {
    let program = concat!(
        r#"*'"start"'*'"n0"'*) echo '{"do":"agree","key":"outcome","value":"commit"}' ;;"#,
        "\n",
        r#"*'"start"'*'"n1"'*) echo '{"do":"timer","after":1,"name":"idle"}'; "#,
        r#"echo '{"do":"timer","after":2,"name":"patience"}' ;;"#,
        "\n",
        r#"*'"timer"'*'"patience"'*) echo '{"do":"agree","key":"outcome","value":"abort"}' ;;"#,
    );
    let folder = Folder::new("", program);
    assert_eq!(folder.cluster("--report run.html").0, Some(1));

    let page = folder.read("run.html");
    let (before, after) = page
        .split_once(r#""kind":"timer","nodes":["n1"],"text":"timer patience""#)
        .expect("a row for the timer");
    assert!(before.contains("commit") && after.contains(r#""kind":"evidence","nodes":["n1"]"#));
    assert!(!page.contains("timer idle"), "a timer that decides nothing has no row");
}

#[test]
fn chaos_skews_clocks_only_on_request() {
    let folder = Folder::new(
        "",
        r#"*'"clock"'*) echo '{"do":"fail","text":"the clock is wrong"}' ;;
*'"start"'* | *'"timer"'*) echo '{"do":"timer","after":1,"name":"tick"}' ;;"#,
    );
    let search = "cluster chaos --protocol 'sh test.sh' --seeds 1..2";
    assert_eq!(folder.run(search).0, Some(0));

    let (code, output, _) = folder.run(&format!("{search} --set timeline.6.enabled=true"));
    assert!(code == Some(1) && output.matches("the clock is wrong").count() == 2, "{output}");
}

#[test]
fn search_can_stop_at_its_first_failure() {
    let folder =
        Folder::new("timeline = [{ every = '20s', fault = { restart = 'n1' } }]", COUNTS_STARTS);
    let (_, all, errors) = folder.cluster("--seeds 1..20");
    let (_, failed) = errors.split_once("failed seeds: ").unwrap();
    let (first, _) = failed.split_once(',').expect("several seeds fail");
    let until_failure: Vec<_> =
        all.lines().filter(|line| line.starts_with("seed ")).take(first.parse().unwrap()).collect();

    let (code, output, errors) = folder.cluster("--seeds 1..1000000 --fail-fast --junit junit.xml");
    assert!(
        code == Some(1)
            && errors.contains(&format!("after {first} of 1000000 runs\nfailed seeds: {first}\n")),
        "{errors}"
    );
    assert_eq!(
        output.lines().filter(|line| line.starts_with("seed ")).collect::<Vec<_>>(),
        until_failure
    );
    assert!(!folder.read("junit.xml").contains("<error"), "the other seeds aren't missing");

    assert_eq!(folder.cluster("--seeds 1..2 --fail-fast --set timeline=[]").0, Some(0));
}
