//! In a pipe, a CI job or an editor's output pane, a run ends with its outcome, and commands never
//! overlook a node that is running.

#![cfg(unix)]

use crate::common::TIMEOUT;
use crate::common::background::{Background, output_of, program, result_when, run_in, start_in};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

const FAILING: &str =
    "cluster hello --engine simulation --set 'expect=[{what=\"height\",at_least=1000}]'";

/// A command in the background, whose two streams go to one file, as in a CI job.
struct Job {
    process: Background,
    log: PathBuf,
}

impl Job {
    fn start(home: &Path, name: &str, line: &str) -> Self {
        let log = home.join(format!("{name}.log"));
        let file = File::create(&log).unwrap();
        let mut command = program(home);
        command.current_dir(home).args(shell_words::split(line).unwrap());
        command.stdin(Stdio::null()).stdout(file.try_clone().unwrap()).stderr(file);
        Self { process: Background(command.spawn().unwrap()), log }
    }

    /// Returns the log once it contains a text.
    fn wait_for(&self, text: &str) -> String {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let log = fs::read_to_string(&self.log).unwrap();
            if log.contains(text) {
                return log;
            }
            assert!(Instant::now() < deadline, "no {text:?} in\n{log}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Stops the process as `timeout` does, and returns its last 20 lines.
    fn stop(mut self) -> String {
        kill_process(Pid::from_child(&self.process.0), Signal::TERM).unwrap();
        assert!(self.process.0.wait().unwrap().success());

        let log = fs::read_to_string(&self.log).unwrap();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(20)..].join("\n")
    }
}

fn node(home: &Path, name: &str, more: &str) -> Background {
    let node = start_in(home, &format!("node 0 --name {name} --no-mine {more}"));
    output_of(home, &format!("status {name} --wait"));
    node
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in\n{text}");
    }
}

/// The cells of the row of a table that begins with a name.
fn row<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    let rows = text.lines().map(|line| {
        line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect::<Vec<_>>()
    });
    rows.into_iter()
        .find(|cells| cells.first() == Some(&name))
        .unwrap_or_else(|| panic!("no row for {name} in\n{text}"))
}

/// The table and the summary at the end of a text, without the advice below them.
fn ending(text: &str) -> &str {
    let from_table = &text[text.rfind("\nnode ").unwrap()..];
    from_table.split("\nNext, ").next().unwrap().trim()
}

#[test]
fn simulated_commands_of_the_readme_match_their_transcripts() {
    let home = tempfile::tempdir().unwrap();
    let (_, _, after_log) = run_in(home.path(), "cluster double-spend");
    let (_, story, advice) = run_in(home.path(), "cluster partition-heal --brief");

    insta::with_settings!({
        snapshot_path => "../../transcripts",
        prepend_module_to_snapshot => false,
        omit_expression => true
    }, {
        insta::assert_snapshot!("piped-double-spend", after_log);
        insta::assert_snapshot!("brief-partition-heal", story + &advice);
    });
}

#[test]
fn failure_is_named_on_standard_error_in_every_format() {
    let home = tempfile::tempdir().unwrap();
    for format in ["", "--headless", "--json", "--brief"] {
        let (code, _, errors) = run_in(home.path(), &format!("{FAILING} {format}"));
        assert_eq!(code, Some(1), "{format}");
        assert_eq!(
            errors
                .matches("Failed: the only expectation was missed.\n  missed: the height")
                .count(),
            1,
            "{format}: {errors}"
        );
    }

    let (_, _, errors) = run_in(home.path(), &format!("{FAILING} --seeds 1..2 --json"));
    assert_has(&errors, &["failed seeds: 1,2"]);
}

#[test]
fn run_that_passes_in_a_chosen_format_leaves_standard_error_empty() {
    let home = tempfile::tempdir().unwrap();
    for format in ["--headless", "--json"] {
        let (code, _, errors) =
            run_in(home.path(), &format!("cluster hello --engine simulation {format}"));
        assert_eq!((code, errors.as_str()), (Some(0), ""), "{format}");
    }
}

#[test]
fn piped_and_brief_runs_agree() {
    let home = tempfile::tempdir().unwrap();
    let with_added_node = "hello --engine simulation --set \
                           'timeline=[{at=\"1s\",fault={add=\"n3\",to=\"n0\"}}]' --set expect=[]";
    for preset in ["double-spend", "invalid-blocks", with_added_node] {
        let (_, log, after_log) = run_in(home.path(), &format!("cluster {preset}"));
        let (_, brief, _) = run_in(home.path(), &format!("cluster {preset} --brief"));
        assert_eq!(ending(&after_log), ending(&brief));

        let number_after =
            |words: &str| log.rsplit_once(words).unwrap().1.split(' ').next().unwrap();
        assert_has(&brief, &[&format!(": {} nodes ran for", number_after(" with "))]);
        let payments = number_after("\ntransactions: ");
        assert_eq!(
            brief.contains(&format!("\n{payments} payments were submitted")),
            payments != "0",
            "{brief}"
        );
        assert_eq!(brief.contains("payments were submitted"), payments != "0", "{brief}");
    }
}

#[test]
fn table_shows_what_became_of_an_attacker() {
    let home = tempfile::tempdir().unwrap();
    let (_, _, errors) = run_in(home.path(), "cluster invalid-blocks");
    let attacker = row(&errors, "n7");
    assert!(attacker[3].starts_with('-') && attacker[3] != "-", "{errors}");
    assert!(attacker[6].starts_with("adversary, banned by "), "{errors}");
}

#[test]
fn node_and_watch_end_with_a_table_a_summary_and_advice() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _ann = node(home, "ann", "--data-dir ann");
    output_of(home, "rpc mining_mine blocks=3 --node ann");
    let address = result_when(home, "node_status --node ann", |_| true)["address"]
        .as_str()
        .unwrap()
        .to_owned();

    let watch = Job::start(home, "watch", "watch");
    let ben = Job::start(
        home,
        "ben",
        &format!("node 0 {address} --name ben --no-mine --ephemeral --no-rpc"),
    );
    ben.wait_for("at the tip, height 3");
    watch.wait_for("new peer ben");

    let (_, report, errors) = run_in(home, "status ann");
    assert_has(&errors, &["Status of ann · ", "rumormill watch ann"]);
    assert_eq!(report.matches("ann · ").count(), 1, "{report}");

    let ending = watch.stop();
    assert_eq!(row(&ending, "ann")[1..3], ["3", "1"]);
    assert_has(&ending, &["reputation", "Watched 1 node for ", "Final state: ", "Next, "]);

    let ending = ben.stop();
    assert_eq!(row(&ending, "ben")[1..3], ["3", "1"]);
    assert_eq!(row(&ending, "ann").last(), Some(&"peer"));
    assert_has(
        &ending,
        &["The node ben ran for ", "and received 3", "Final state: in sync at block 3.", "Next, "],
    );
}

#[test]
fn node_without_a_name_does_not_open_with_its_id_twice() {
    let home = tempfile::tempdir().unwrap();
    let log = Job::start(home.path(), "node", "node 0 --ephemeral --no-mine").wait_for("listening");
    assert_has(&log, &["Z node started as "]);
}

#[test]
fn bare_program_ends_with_what_to_try() {
    let home = tempfile::tempdir().unwrap();
    let (code, _, errors) = run_in(home.path(), "");
    assert_eq!(code, Some(2));
    assert_has(&errors, &["Usage: ", "needs a terminal"]);
    assert!(errors.ends_with("cluster partition-heal --brief\n"), "{errors}");
}

#[test]
fn status_lists_several_nodes_and_names_frozen_ones() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let ann = node(home, "ann", "--data-dir ann");
    let ben = node(home, "ben", "--data-dir ben");
    let cyd = node(home, "cyd", "--data-dir cyd");

    cyd.freeze();
    let (code, list, errors) = run_in(home, "status");
    assert_eq!(code, Some(2));
    assert_has(&list, &["height", " ann ", " ben ", "cyd (", "is frozen"]);
    assert_has(&errors, &["several nodes", "cyd ("]);

    ben.freeze();
    let (code, report, _) = run_in(home, "status");
    assert_eq!(code, Some(0));
    assert_has(&report, &["ann · ", "ben (", "cyd ("]);
    assert_eq!(output_of(home, "status ann --json").matches("is frozen").count(), 2);

    ann.freeze();
    let (code, _, errors) = run_in(home, "status");
    assert_eq!((code, errors.matches("is frozen").count()), (Some(1), 3), "{errors}");
}

#[test]
fn commands_say_why_they_cannot_reach_a_cluster() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let cluster = Job::start(home, "cluster", "cluster hello --duration 1h --headless");
    let log = cluster.wait_for("received block");
    let port = log.split_once("n1 listening on 127.0.0.1:").unwrap().1.lines().next().unwrap();

    for (line, expected) in [
        ("status", 1),
        ("stop", 1),
        ("rpc chain_tip", 1),
        ("status --wait=1s", 1),
        ("status n1", 2),
    ] {
        let (code, _, errors) = run_in(home, line);
        assert_eq!(code, Some(expected), "{line}: {errors}");
        assert_has(&errors, &["your cluster hello", "--rpc"]);
        assert!(!errors.contains("no running node"), "{line}: {errors}");
    }
    for command in ["status", "stop"] {
        assert_has(&run_in(home, &format!("{command} {port}")).2, &["part of a cluster", "--rpc"]);
    }
    let log = Job::start(home, "watch", "watch").wait_for("your cluster hello");
    assert!(!log.contains("no node of yours"), "{log}");

    // It's killed, so its entry stays behind.
    drop(cluster);
    assert_has(&run_in(home, "status").2, &["no running node"]);
}

#[test]
fn clusters_without_a_server_leave_commands_for_a_node_alone() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let clusters = ["one", "other"]
        .map(|name| Job::start(home, name, "cluster hello --duration 1h --headless"));
    for cluster in &clusters {
        cluster.wait_for("received block");
    }

    let _ann = node(home, "ann", "--data-dir ann");
    let report = output_of(home, "status");
    assert!(report.starts_with("ann · "), "{report}");
    assert_eq!(report.matches("your cluster hello").count(), 2, "{report}");

    output_of(home, "stop");
    assert_eq!(run_in(home, "status").2.matches("your cluster hello").count(), 2);
}
