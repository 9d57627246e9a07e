//! Scripts find nodes and clusters, wait for them, and call their methods.

use crate::common::background::{Background, output_of, program, result_when, run_in, start_in};
use crate::common::run;
#[cfg(unix)]
use crate::common::{TIMEOUT, TestNodes};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn script_of_the_guide_finds_the_same_balance() {
    let page = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/guide/scripting.md"),
    )
    .unwrap();
    let (_, script) = page.split_once("```bash\n").unwrap();
    let (script, _) = script.split_once("```").unwrap();
    assert!(!script.contains("sleep") && !script.contains("curl"));

    let home = tempfile::tempdir().unwrap();
    let programs = Path::new(env!("CARGO_BIN_EXE_rumormill")).parent().unwrap();
    let mut shell = Command::new("bash");
    shell
        .current_dir(home.path())
        .env_clear()
        // Where `scripts/coverage` collects its counters.
        .envs(std::env::vars_os().filter(|(name, _)| name == "LLVM_PROFILE_FILE"))
        .env("HOME", home.path())
        .env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
    // A script that fails must not leave its cluster behind.
    shell.arg("-ec").arg(format!("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{script}"));

    let (code, output, errors) = run(shell);
    assert_eq!(code, Some(0), "{output}{errors}");
    assert_eq!(output.lines().filter(|line| *line == "37.49").count(), 2, "{output}");
    assert!(output.contains("\n7.48\n37.49\n"), "{output}");
}

fn status_field(home: &Path, node: &str, field: &str) -> String {
    let status: Value =
        serde_json::from_str(&output_of(home, &format!("status {node} --wait --json"))).unwrap();
    status[field].as_str().unwrap().to_owned()
}

#[test]
fn default_server_of_a_cluster_is_chosen_only_when_nothing_else_runs() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start_in(home, "cluster hello --data-dir lab --duration 1h");
    assert_eq!(status_field(home, "", "name"), "n0");
    let address = status_field(home, "n2", "address");
    for name in ["lab/n2", &address, address.trim_start_matches("127.0.0.1:")] {
        assert_eq!(status_field(home, name, "name"), "n2");
    }

    let _node = start_in(home, "node 0 --name alice --data-dir alice --no-mine");
    assert_eq!(status_field(home, "alice", "name"), "alice");
    assert_eq!(status_field(home, "", "name"), "alice");
    assert_eq!(status_field(home, "n1", "name"), "n1");
    assert_eq!(run_in(home, "status n3").0, Some(2));

    let _other = start_in(home, "cluster hello --data-dir other --duration 1h");
    assert_eq!(status_field(home, "other/n1", "name"), "n1");
    let (code, _, errors) = run_in(home, "status n1");
    assert!(code == Some(2) && errors.contains("several nodes"), "{errors}");
}

#[test]
fn cluster_has_no_server_if_it_is_read_only_or_told_so() {
    let home = tempfile::tempdir().unwrap();
    for (flag, has_server) in [("--no-rpc", false), ("--readonly", false), ("", true)] {
        let directory = format!("lab{flag}");
        let (_, _, errors) = run_in(
            home.path(),
            &format!("cluster hello --data-dir {directory} {flag} --headless --duration 1s"),
        );
        let directory = home.path().join(directory);
        assert!(directory.join("n2").exists(), "{errors}");
        assert_eq!(directory.join("rpc-token").exists(), has_server, "{flag}");
    }
}

#[test]
fn watch_shows_a_cluster_or_one_of_its_nodes() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start_in(home, "cluster hello --data-dir lab --duration 1h");
    output_of(home, "status n2 --wait");
    output_of(home, "rpc lab_fault 'fault=add=n3 to=n0'");
    output_of(home, "status n3 --wait");

    for (arguments, names) in [(&[][..], &["n0", "n1", "n2", "n3"][..]), (&["n2"], &["n2"])] {
        let mut watch = program(home);
        watch.arg("watch").args(arguments).arg("--json").stdout(Stdio::piped());
        let mut watch = Background(watch.spawn().unwrap());
        let lines = BufReader::new(watch.0.stdout.take().unwrap()).lines();

        let events = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
        let started = events.filter(|event| event["event"] == "started").take(names.len());
        let mut found: Vec<String> =
            started.map(|event| event["node"].as_str().unwrap().to_owned()).collect();
        found.sort();
        assert_eq!(found, names);
    }
}

#[test]
fn rpc_lists_the_methods_and_fails_with_1() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    assert!(output_of(home, "rpc").lines().any(|line| line.starts_with("mining_mine ")));
    assert_eq!(run_in(home, "rpc chain_tip").0, Some(1), "no node runs");
    let (code, _, errors) = run_in(home, "status --wait=200ms");
    assert!(code == Some(1) && errors.contains("gave up"), "{errors}");

    let _node = start_in(home, "node 0 --ephemeral --no-mine");
    output_of(home, "status --wait");
    assert_eq!(result_when(home, "mining_mine blocks=2", |_| true).as_array().unwrap().len(), 2);
    for (call, words) in [
        ("mining_min", "did you mean"),
        ("mining_mine blocks=many", "`blocks`"),
        ("lab_kill", "single node"),
    ] {
        let (code, output, errors) = run_in(home, &format!("rpc {call}"));
        assert!(code == Some(1) && output.is_empty() && errors.contains(words), "{call}: {errors}");
    }
}

#[test]
fn rpc_leads_from_a_wrong_call_to_the_right_one() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start_in(home, "cluster hello --data-dir lab");
    output_of(home, "status lab --wait");
    for (call, expected, words) in [
        ("lab_fault kill=n2", 1, "fault=kill=n2"),
        ("lab_fault fault=kill=n2 for=20s", 1, "lab_fault 'fault=kill=n2 for=20s'"),
        ("chain_block 1", 2, "rumormill rpc chain_block block=1"),
        ("chain_block height=1", 1, "rumormill rpc chain_block block=1"),
        ("lab_kill n1", 2, "rumormill rpc lab_kill seconds=10 node=n2"),
        ("getblockcount", 1, "`rumormill rpc` lists them"),
    ] {
        let (code, _, errors) = run_in(home, &format!("rpc {call}"));
        assert!(code == Some(expected) && errors.contains(words), "{call}: {errors}");
    }
    assert!(output_of(home, "rpc lab_fault --help").contains("remove=n0"));

    let nodes = result_when(home, "node_list", |_| true);
    let address = nodes[2]["address"].as_str().unwrap();
    assert!(output_of(home, &format!("rpc lab_fault fault=kill={address}")).contains("n2"));
}

#[test]
fn rpc_explains_a_method_without_a_node() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    for line in
        ["rpc mining_mine --help", "rpc -h mining_mine", "rpc mining_mine blocks=2 --node 1 --help"]
    {
        let page = output_of(home, line);
        for words in [
            "Mines blocks now",
            "raise_difficulty=BOOLEAN",
            "Number of blocks",
            "rumormill rpc mining_mine blocks=3\n",
        ] {
            assert!(page.contains(words), "{line}: {page}");
        }
    }
    assert_eq!(output_of(home, "rpc --help"), output_of(home, "help rpc"));

    for (name, advice) in
        [("mining_min", "did you mean `mining_mine`?"), ("x", "`rumormill rpc` lists")]
    {
        let (code, output, errors) = run_in(home, &format!("rpc {name} --help"));
        assert!(
            code == Some(2) && output.is_empty() && errors.contains(advice),
            "{name}: {errors}"
        );
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn status_waits_for_the_end_of_a_download() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _source = start_in(home, "node 0 --data-dir source --no-mine");
    let address = status_field(home, "source", "address");
    for _ in 0..3 {
        output_of(home, "rpc mining_mine blocks=100 --node source");
    }

    let _late = start_in(
        home,
        &format!("node 0 {address} --data-dir late --no-mine --sync-bandwidth 32kB/s"),
    );
    let status: Value =
        serde_json::from_str(&output_of(home, "status late --wait --json")).unwrap();
    assert_eq!(status["height"], 300);
}

#[cfg(unix)]
#[test]
fn fixed_peers_stay_a_line_although_the_address_book_knows_more() {
    let home = tempfile::tempdir().unwrap();
    let directory = home.path().join("last").display().to_string();
    let mut nodes = TestNodes::new();
    let first =
        nodes.start_by(program(home.path()), &["0", "--ephemeral", "--no-rpc", "--tries", "20000"]);
    let first_address = nodes.known[first].address.clone();
    let middle = nodes.start_by(
        program(home.path()),
        &["0", &first_address, "--ephemeral", "--no-rpc", "--no-mine", "--fixed-peers"],
    );
    let middle_address = nodes.known[middle].address.clone();

    let earlier = nodes.start_by(
        program(home.path()),
        &["0", &first_address, "--data-dir", &directory, "--no-rpc", "--no-mine"],
    );
    nodes.wait("a peer for the address book", |known| !known[earlier].peers.is_empty());
    nodes.signal(earlier, rustix::process::Signal::TERM);
    nodes.end(earlier, TIMEOUT);

    let arguments =
        ["0", &middle_address, "--data-dir", &directory, "--no-rpc", "--no-mine", "--fixed-peers"];
    let last = nodes.start_by(program(home.path()), &arguments);
    let height = nodes.known[first].height();
    nodes.wait("blocks through the middle", |known| known[last].height() >= height + 3);
    assert_eq!(nodes.known[last].peers.values().collect::<Vec<_>>(), [&middle_address]);
    assert_eq!(nodes.known[last].count("connecting"), 1);
}
