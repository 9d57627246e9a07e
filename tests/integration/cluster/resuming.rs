//! A cluster with a data directory stops, and resumes where it was.

use crate::common::TestNodes;
use crate::common::background::{Background, output_of, program, result_when, run_in, start_in};
use crate::common::lab::{edit_description, error_of};
use crate::stored::released::unpack;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{assert_matches, fs};

const ACCOUNT: &str = "abababababababababababababababababababababababababababababababab";

/// Three nodes in a line, of which none mines by itself. The timeline has n0 mine two blocks.
const QUIET: &str = r#"
title = "Quiet"
about = "Nothing happens by itself."
seed = 5
nodes = { count = 3 }
topology = { kind = "line" }
timeline = [{ at = "0s", fault = { mine = 2, node = "n0" } }]
"#;

fn home_with_preset() -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("quiet.toml"), QUIET).unwrap();
    home
}

/// Starts a cluster with the directory `lab`, and waits until it answers.
fn cluster(home: &Path, arguments: &str) -> Background {
    let cluster = start_in(home, &format!("cluster --data-dir lab {arguments}"));
    output_of(home, "status lab --wait");
    cluster
}

/// Waits until the cluster has exactly these nodes, each with this number of peers, and all at this
/// height. Returns their addresses.
fn wait_for_network(home: &Path, peers: &[(&str, u64)], height: u64) -> Vec<String> {
    let wanted: Vec<Value> =
        peers.iter().map(|(name, peers)| json!([name, peers, height])).collect();
    let summary = |node: &Value| json!([node["name"], node["peers"], node["height"]]);
    let nodes = result_when(home, "node_list --node lab", |nodes| {
        nodes.as_array().unwrap().iter().map(summary).eq(wanted.clone())
    });
    nodes
        .as_array()
        .unwrap()
        .iter()
        .map(|node| node["address"].as_str().unwrap().to_owned())
        .collect()
}

/// The content of all files below a directory, except the locks, which name the last process.
fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            found.extend(files(&path));
        } else if !path.ends_with("lock") {
            found.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    found
}

/// The first of some consecutive free ports, below those that the system hands out.
fn free_ports(count: u16) -> u16 {
    let start = 20_000 + (std::process::id() % 400) as u16 * 10;
    let is_free = |first: &u16| {
        (*first..first + count).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    (start..30_000).step_by(10).find(is_free).unwrap()
}

#[test]
fn nodes_links_ports_and_chains_survive_a_kill_and_the_timeline_is_not_repeated() {
    let home = home_with_preset();
    let home = home.path();
    let port = free_ports(4);
    let first = cluster(home, &format!("quiet.toml --port {port}"));
    wait_for_network(home, &[("n0", 1), ("n1", 2), ("n2", 1)], 2);

    for fault in ["add=n3 to=n0,n2", "remove=n1", "link=n0 to=n2", "unlink=n3 to=n2"] {
        output_of(home, &format!("rpc lab_fault 'fault={fault}'"));
    }
    let network = [("n0", 2), ("n2", 1), ("n3", 1)];
    let addresses = [0, 2, 3].map(|node| format!("127.0.0.1:{}", port + node));
    assert_eq!(wait_for_network(home, &network, 2), addresses);
    // The payment is stored with the blocks before it.
    output_of(home, &format!("faucet 5 --to {ACCOUNT}"));
    drop(first);

    for arguments in ["--processes", "quiet.toml"] {
        let _resumed = cluster(home, arguments);
        assert_eq!(wait_for_network(home, &network, 2), addresses, "{arguments}");
    }

    let _last = cluster(home, "");
    output_of(home, "rpc lab_fault 'fault=mine=1 node=n0'");
    wait_for_network(home, &network, 3);
    assert_eq!(output_of(home, &format!("balance {ACCOUNT} --node n3")), "5.00\n");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn twenty_kills_lose_no_accepted_payment() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let rng = &mut ChaCha8Rng::seed_from_u64(85);
    let pay = || {
        let (code, id, _) = run_in(home, &format!("faucet 1 --to {ACCOUNT} --node lab"));
        (code == Some(0)).then(|| id.trim().to_owned())
    };

    let mut accepted = Vec::new();
    for kill in 0..20 {
        let cluster = start_in(
            home,
            "cluster hello --data-dir lab --duration 1h --set nodes.mining.block_time=1s",
        );
        // The first kills strike during the first start. A slow machine must still get some
        // payments through.
        let longest = if kill < 8 { 15 * (kill + 1) } else { 300 };
        if kill >= 8 && kill % 2 == 0 {
            output_of(home, "status lab --wait");
            accepted.push(pay().expect("a resumed cluster accepts payments"));
        }

        let is_killed = AtomicBool::new(false);
        std::thread::scope(|scope| {
            let payer = scope.spawn(|| {
                std::iter::from_fn(|| (!is_killed.load(Ordering::Relaxed)).then(pay))
                    .flatten()
                    .collect::<Vec<_>>()
            });
            std::thread::sleep(Duration::from_millis(rng.random_range(0..longest)));
            drop(cluster);
            is_killed.store(true, Ordering::Relaxed);
            accepted.extend(payer.join().unwrap());
        });
    }

    let _cluster = cluster(home, "");
    for id in &accepted {
        result_when(home, &format!("chain_transaction id={id} --node n2"), |found| {
            found["confirmations"].as_u64() > Some(0)
        });
    }
}

#[test]
fn directory_with_only_files_of_the_system_counts_as_empty() {
    let home = home_with_preset();
    let home = home.path();
    fs::create_dir_all(home.join("lab/lost+found")).unwrap();
    for name in [".DS_Store", "._cluster.json", "Thumbs.db", "Desktop.ini"] {
        fs::write(home.join("lab").join(name), "").unwrap();
    }

    for preset in ["quiet.toml", ""] {
        output_of(home, &format!("cluster {preset} --data-dir lab --headless --duration 1s"));
        assert!(home.join("lab/cluster.json").exists());
    }
}

#[test]
fn wrong_directories_and_presets_are_refused_and_nothing_is_overwritten() {
    let home = home_with_preset();
    let home = home.path();
    let refused = |arguments: &str, code, words: &str| {
        let (found, _, errors) = run_in(home, &format!("cluster {arguments} --headless"));
        assert!(found == Some(code) && errors.contains(words), "{arguments}: {found:?} {errors}");
    };

    let running = cluster(home, "quiet.toml");
    refused("--data-dir lab", 1, "is in use by another process");
    drop(running);

    fs::create_dir(home.join("notes")).unwrap();
    fs::write(home.join("notes/todo.txt"), "buy milk").unwrap();
    let before = files(home);
    refused("hello --data-dir lab", 2, "another preset");
    refused("--data-dir lab --seed 6", 2, "created with seed = ");
    refused("--data-dir lab --set nodes.count=4", 2, "created with nodes.count = 3, not 4");
    refused(
        "--data-dir lab --set timing.ping=9s",
        2,
        "created with the default timing.ping, not \"9s\"",
    );
    refused("--data-dir lab --engine simulation", 2, "a simulation can't be resumed");
    refused("--data-dir lab --port 65534", 2, "the highest is 65535");
    refused("hello --data-dir notes", 2, "todo.txt");
    refused("hello --engine simulation --port 9000", 2, "a simulation has no sockets");
    assert!(files(home) == before && !home.join("notes/lock").exists());

    let description = fs::read_to_string(home.join("lab/cluster.json")).unwrap();
    for (text, words) in [
        (description.replace("\"format\": 1", "\"format\": 2"), "it has format 2"),
        (
            description.replace("\"added_links\": []", "\"added_links\": [[0, 3]]"),
            "don't fit its preset",
        ),
        (description[..40].to_owned(), "cannot use"),
    ] {
        fs::write(home.join("lab/cluster.json"), &text).unwrap();
        refused("quiet.toml --data-dir lab", 1, words);
        assert_eq!(fs::read_to_string(home.join("lab/cluster.json")).unwrap(), text);
    }
}

#[test]
fn moved_directory_needs_neither_its_files_nor_its_ports() {
    let old = tempfile::tempdir().unwrap();
    let new = tempfile::tempdir().unwrap();
    let preset = QUIET.replace("{ kind = \"line\" }", "{ kind = \"file\", file = \"links.csv\" }");
    fs::write(old.path().join("quiet.toml"), preset).unwrap();
    fs::write(old.path().join("links.csv"), "source,target\nn0,n1\nn1,n2\n").unwrap();
    let network = [("n0", 1), ("n1", 2), ("n2", 1)];

    let first = cluster(old.path(), "quiet.toml");
    let addresses = wait_for_network(old.path(), &network, 2);
    output_of(old.path(), &format!("faucet 5 --to {ACCOUNT}"));
    drop(first);
    drop(cluster(old.path(), "quiet.toml"));

    fs::rename(old.path().join("lab"), new.path().join("lab")).unwrap();
    drop(old);
    let _taken = TcpListener::bind(&addresses[1]);
    let _moved = cluster(new.path(), "");
    assert_ne!(wait_for_network(new.path(), &network, 2)[1], addresses[1]);
}

#[test]
fn directory_of_format_1_resumes() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/cluster-format-1");
    fs::create_dir_all(home.join("lab/n0")).unwrap();
    fs::copy(fixture.join("cluster.json"), home.join("lab/cluster.json")).unwrap();
    unpack(&fixture.join("n0/chain.redb.gz"), &home.join("lab/n0/chain.redb"));

    // A block has 50 coins for the account, and a payment of 7 more waits. n3 was added, and has to
    // download the chain.
    let _cluster = cluster(home, "");
    result_when(home, &format!("chain_account account={ACCOUNT} --node n3"), |account| {
        account["balance"] == 5_700
    });
    let names = result_when(home, "node_list", |_| true);
    assert!(
        names.as_array().unwrap().iter().map(|node| &node["name"]).eq(["n0", "n2", "n3"]),
        "{names}"
    );
}

#[test]
fn node_is_told_how_to_join_and_finds_the_cluster_again() {
    let home = home_with_preset();
    let home = home.path();
    let first = cluster(home, "quiet.toml");
    let addresses = wait_for_network(home, &[("n0", 1), ("n1", 2), ("n2", 1)], 2);
    let directory = home.join("lab").display().to_string();

    let mut nodes = TestNodes::new();
    let stranger = nodes
        .start_by(program(home), &["0", &addresses[2], "--ephemeral", "--no-rpc", "--no-mine"]);
    let is_advice =
        |text: &String| text.contains("rumormill node --cluster") && text.contains("/lab");
    nodes.wait("the advice", |known| known[stranger].warnings.iter().any(is_advice));
    nodes.kill(stranger);

    let guest =
        nodes.start_by(program(home), &["0", "--cluster", &directory, "--no-rpc", "--no-mine"]);
    nodes.wait("the chain of the cluster", |known| known[guest].height() == 2);
    drop(first);

    let _resumed = cluster(home, "");
    wait_for_network(home, &[("n0", 2), ("n1", 2), ("n2", 1)], 2);
    output_of(home, "rpc mining_mine --node n2");
    nodes.wait("a block of the resumed cluster", |known| known[guest].height() == 3);
}

#[test]
fn built_in_preset_resumes_by_name_after_its_notes_have_changed() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    drop(cluster(home, "hello --duration 1h"));

    let file = home.join("lab/cluster.json");
    let mut description: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let mut preset: toml::Table = description["preset"].as_str().unwrap().parse().unwrap();
    let notes = "about = 'Old words.'\nheadline = 'Old.'\ntimeline = [{ at = '1s', note = 'Old.' \
                 }, { when = 'height', note = 'Old.' }]";
    preset.extend(notes.parse::<toml::Table>().unwrap());
    description["preset"] = preset.to_string().into();
    fs::write(file, description.to_string()).unwrap();

    let (code, _, errors) = run_in(home, "cluster hello --data-dir lab --headless --duration 1s");
    assert!(code != Some(2) && !errors.contains("error"), "{errors}");
}

#[test]
fn command_resumes_its_cluster_after_the_built_in_preset_has_been_tuned() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let command = "hello --set relay.fan_out=1 --seed 9";
    drop(cluster(home, &format!("{command} --duration 1h")));

    edit_description(&home.join("lab"), |description| {
        let mut preset: toml::Table = description["preset"].as_str().unwrap().parse().unwrap();
        preset.extend("expect = []\ntiming.ping = '9s'".parse::<toml::Table>().unwrap());
        description["preset"] = preset.to_string().into();
    });
    drop(cluster(home, command));

    for other in
        ["hello --seed 9", "hello --set relay.fan_out=1", "hello --set relay.fan_out=2 --seed 9"]
    {
        let errors = error_of(home, &format!("cluster {other} --data-dir lab --headless"), 2);
        assert!(errors.contains("its cluster was created with"), "{errors}");
    }
}

#[test]
fn command_without_a_preset_resumes_its_cluster() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::write(home.join("links.csv"), "source,target\nn0,n1\nn1,n2\n").unwrap();
    let command = "--set nodes.count=3 --set topology.kind=file --set topology.file=links.csv";
    drop(cluster(home, &format!("{command} --duration 1h")));
    drop(cluster(home, command));

    // As if an earlier release had created it, with other expectations.
    edit_description(&home.join("lab"), |description| {
        let mut preset: toml::Table = description["preset"].as_str().unwrap().parse().unwrap();
        preset.remove("expect");
        description["preset"] = preset.to_string().into();
        description["command"] = Value::Null;
    });
    drop(cluster(home, command));

    fs::write(home.join("links.csv"), "source,target\nn0,n1\nn0,n2\n").unwrap();
    let errors = error_of(home, &format!("cluster {command} --data-dir lab --headless"), 2);
    assert!(errors.contains("its cluster was created with"), "{errors}");
}

#[test]
fn cluster_resumes_with_a_set_that_a_new_one_is_refused() {
    let home = home_with_preset();
    let home = home.path();
    let rule = "links.between = [{ from = 'all', to = 'all', latency = '1ms' }]";
    fs::write(home.join("quiet.toml"), format!("{QUIET}{rule}")).unwrap();
    let command = "quiet.toml --set links.latency=7ms";
    let errors = error_of(home, &format!("cluster {command} --data-dir lab --headless"), 2);
    assert!(errors.contains("`links.latency` has no effect"), "{errors}");

    // Store the cluster as a release that accepted the command did.
    drop(cluster(home, "quiet.toml"));
    edit_description(&home.join("lab"), |description| {
        let mut preset: toml::Table = description["preset"].as_str().unwrap().parse().unwrap();
        preset["links"].as_table_mut().unwrap().insert("latency".to_owned(), "7ms".into());
        description["preset"] = preset.to_string().into();
    });
    drop(cluster(home, command));
}

#[test]
fn refused_start_leaves_nothing_behind() {
    let home = home_with_preset();
    let home = home.path();
    fs::create_dir(home.join("empty")).unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let refusals = [
        format!("--port {port}"),
        format!("--rpc={port} --record run.jsonl"),
        "--record missing/run.jsonl".to_owned(),
        "--protocol no-such-program".to_owned(),
    ];

    for directory in ["new/lab", "empty"] {
        for arguments in &refusals {
            let (code, _, errors) = run_in(
                home,
                &format!("cluster quiet.toml --data-dir {directory} --headless {arguments}"),
            );
            assert_matches!(code, Some(1 | 2), "{arguments}: {errors}");
            let entries = [home, &home.join("empty")]
                .map(|directory| fs::read_dir(directory).unwrap().count());
            assert_eq!(
                entries,
                [2 + usize::from(home.join("rumormill").exists()), 0],
                "{directory} {arguments}"
            );
        }
    }

    let first = cluster(home, "quiet.toml");
    wait_for_network(home, &[("n0", 1), ("n1", 2), ("n2", 1)], 2);
    output_of(home, "stop lab");
    drop(first);
    for arguments in &refusals {
        run_in(home, &format!("cluster --data-dir lab --headless {arguments}"));
    }
    assert!(output_of(home, "store check lab/n2").contains("up to height 2"));
    assert!(!run_in(home, "cluster --data-dir lab --headless --duration 1s").2.contains("warning"));
}

#[test]
fn cluster_resumes_without_its_protocol_only_on_request() {
    let home = home_with_preset();
    let home = home.path();
    for script in ["idle.sh", "other.sh"] {
        fs::write(home.join(script), r#"while read -r line; do echo '{"do":"done"}'; done"#)
            .unwrap();
    }
    let resume = "cluster --data-dir lab quiet.toml --headless --duration 1s";
    let refusal = |options: &str| {
        let (code, _, errors) = run_in(home, &format!("{resume} {options}"));
        (code == Some(2)).then_some(errors)
    };
    assert_eq!(refusal("--protocol 'sh idle.sh'"), None);

    let error = refusal("").expect("the protocol is missing");
    assert!(error.contains(&format!("{resume} --protocol 'sh idle.sh'`")), "{error}");
    assert!(error.contains("--forget-protocols"), "{error}");
    assert!(refusal("--protocol 'sh other.sh'").is_some(), "another protocol is no substitute");
    assert_eq!(refusal("--protocol 'sh ./idle.sh 5'"), None, "the command may change");

    assert_eq!(refusal("--forget-protocols"), None);
    assert_eq!(refusal(""), None, "the protocol is forgotten for good");
}

/// All nodes mine, until n0 stops and n1 gets three times the rate of n2. Then n0 and n1 restart,
/// and n3 joins.
const MINERS: &str = r#"
title = "Miners"
about = "The hash rates change."
seed = 5
chain = { blocks = 1 }
nodes = { count = 3, mining = { nodes = "all", block_time = "10s", tries_per_second = 100 } }
topology = { kind = "line" }
timeline = [
    { at = "100ms", fault = { hash_power = "0%", node = "n0" } },
    { at = "100ms", fault = { hash_power = "75%", node = "n1" } },
    { at = "200ms", fault = { restart = "n0..n1" } },
    { at = "200ms", fault = { add = "n3", to = "n2" } },
]
"#;

/// Runs a cluster for a moment. Returns the hash rate that each node had at its last start.
fn starting_rates(home: &Path, arguments: &str) -> Vec<Option<u64>> {
    // The exit code tells whether the nodes agree at the end, which two blocks at once can prevent.
    let (_, output, errors) =
        run_in(home, &format!("cluster --data-dir lab --json --duration 1s {arguments}"));
    assert!(!output.is_empty(), "{errors}");

    let mut rates = BTreeMap::new();
    for line in output.lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        if event["event"] == "started" {
            rates.insert(event["node"].to_string(), event["mining"].as_u64());
        }
    }
    rates.into_values().collect()
}

/// A node that only learned its rate after its start could find a block before that.
#[test]
fn node_has_its_changed_hash_rate_from_the_moment_it_starts() {
    const RATES: [Option<u64>; 4] = [None, Some(300), Some(100), None];

    for mode in ["", "--processes"] {
        let home = tempfile::tempdir().unwrap();
        let home = home.path();
        fs::write(home.join("miners.toml"), MINERS).unwrap();

        assert_eq!(
            starting_rates(home, &format!("miners.toml {mode}")),
            RATES,
            "the first run {mode}"
        );
        assert_eq!(starting_rates(home, mode), RATES, "the resumed run {mode}");
    }
}
