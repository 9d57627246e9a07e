//! A wrong guess on the command line leads to the right command, and what the program prints is
//! accepted back.

use crate::common::background::{output_of, program, run_in, start_in};
use crate::common::lab::{self, error_of, json_of, up};
use crate::common::run;
use rumormill_node::store::DataDirectory;
use std::fs;
use std::net::TcpListener;

#[test]
fn wrong_guess_gets_the_right_command_and_no_other() {
    let home = lab::home();
    for (line, words) in [
        ("node --port 0", "positional: `rumormill node 8081 127.0.0.1:8080`"),
        ("node 0 --peer 127.0.0.1:1", "positional"),
        ("node 0 --bootstrap=127.0.0.1:1", "positional"),
        ("node 0 --mine=false", "`--no-mine`"),
        ("node alice", "`--name alice`"),
        ("node node.toml", "`--config node.toml`"),
        ("node --datadir x", "did you mean `--data-dir`?"),
        ("node --duration 5s", "`--duration` is an option of `cluster`"),
        ("node --max-peers 5", "`--max-inbound`"),
        ("node --tls", "`--transport tls`"),
        ("node --difficulty 3", "`--tries`"),
        ("cluster --block-time 1s", "`--set nodes.mining.block_time=1s`"),
        ("-- node", "leave out the `--`"),
        ("ban bob", "`rumormill rpc net_ban peer=bob`"),
        ("pay --from alice bob 5", "`--wallet FILE`"),
        ("pay 5 bob", "put it after the recipient"),
        ("cluster --nodes 5", "use `--set nodes.count=5`"),
        ("cluster 5", "`--set nodes.count=5`"),
        ("cluster hello --rpc 9000", "`--rpc=9000`"),
        ("cluster hello nodes.count=5", "put `--set` before"),
        ("cluster hello --protocol python3 push.py", "in quotes"),
        ("cluster --protocol python3 push.py", "in quotes"),
        ("sweep hello --protocol node push.js", "in quotes"),
        ("node 0 --protocol python3 push.py", "in quotes"),
        ("cluster --preset hello", "`rumormill cluster hello`"),
        ("cluster --dur 5s", "did you mean `--duration`?"),
        ("cluster stop", "`rumormill stop`"),
        ("cluster --frobnicate", "Usage: rumormill"),
        ("cluster --port 0", "omit --port"),
        ("cluster --jobs 0", "at least 1"),
        ("rpc mining_mine --blocks 3", "NAME=VALUE, as in"),
        ("wallet create", "creates a wallet by itself"),
        ("pay --to 8f3ac21e --amount 1", "positional"),
        ("pay 8f3ac21e 1 --wait 6", "`--wait=6`"),
        ("start", "`rumormill node 8080`"),
        ("hello", "`rumormill cluster hello`"),
        ("clutser", "did you mean `cluster`?"),
        ("watch --port 1", "without an option"),
        ("preset validate", "choose one of list, show, check"),
        ("store check --data-dir lab", "`rumormill store check lab`"),
        ("store check nowhere", "or a node's port"),
        ("reset", "`rumormill store reset 8080`"),
        ("reset 8081", "`rumormill store reset 8080`"),
        ("node 0 --reset", "`rumormill store reset 8080`"),
        ("cluster --reset", "`rumormill store reset lab`"),
        ("lesson one", "`rumormill lesson` lists them"),
        ("web --listen 8000", "as in 127.0.0.1:8000"),
    ] {
        let errors = error_of(home.path(), line, 2);
        assert!(errors.contains(words) && errors.matches("tip:").count() <= 1, "{line}: {errors}");
        for misleading in ["-- -", "similar", "--plot", "--peer-exchange"] {
            assert!(!errors.contains(misleading), "{line}: {errors}");
        }
    }
}

#[test]
fn changes_that_tips_suggest_work() {
    let home = lab::home();
    for change in [
        "nodes.count=5",
        "links.latency=100ms",
        "links.loss=1%",
        "topology.kind=line",
        "nodes.mining.block_time=1s",
    ] {
        let (code, _, errors) = run_in(
            home.path(),
            &format!("cluster --set {change} --engine simulation --duration 1s"),
        );
        assert_ne!(code, Some(2), "{change}: {errors}");
    }
}

#[test]
fn name_with_another_word_is_never_suggested() {
    let home = lab::home();
    let home = home.path();
    fs::write(home.join("node.toml"), "max_peers = 5\n").unwrap();
    for line in
        ["node --config node.toml --print-config", "node --top-peers 5", "cluster --run-time 1s"]
    {
        let errors = error_of(home, line, 2);
        assert!(!errors.contains("did you mean"), "{line}: {errors}");
    }
    assert!(error_of(home, "node --min-pers 5", 2).contains("did you mean `--min-peers`?"));
}

#[test]
fn parameter_of_the_preset_is_suggested_instead_of_a_setting_with_its_name() {
    let home = lab::home();
    let home = home.path();
    let preset = "seed = 1\nengine = 'simulation'\nnodes.count = 2\ntopology.kind = \
                  'line'\nparams = { fan_out = 3, seeds = 2 }\n";
    fs::write(home.join("push.toml"), preset).unwrap();

    for (line, meant) in [
        ("sweep push.toml --vary fan_out=1,2", "params.fan_out"),
        ("cluster push.toml --set fanout=1", "params.fan_out"),
        ("cluster push.toml --set seeds=1", "params.seeds"),
        ("cluster push.toml --set rely.fan_out=1", "relay.fan_out"),
        ("cluster hello --set fan_out=1", "relay.fan_out"),
    ] {
        let errors = error_of(home, line, 2);
        assert!(errors.contains(&format!("did you mean `{meant}`?")), "{line}: {errors}");
    }
}

#[test]
fn preset_file_is_suggested_for_its_name_without_the_ending() {
    let home = lab::home();
    fs::write(home.path().join("ring.toml"), "").unwrap();

    let errors = error_of(home.path(), "cluster ring", 2);
    assert!(errors.contains(r#"did you mean "ring.toml" or "ring-8"?"#), "{errors}");
}

#[test]
fn hints_name_a_command_that_exists() {
    let home = lab::home();
    let home = home.path();
    let hint_of = |line: &str, path: &std::path::Path| {
        let mut command = program(home);
        command
            .args(line.split(' '))
            .env("CARGO_PKG_NAME", "rumormill")
            .env_remove("CARGO_BIN_EXE_rumormill")
            .env("PATH", path);
        let (_, output, errors) = run(command);
        output + &errors
    };

    let installed = std::path::Path::new(env!("CARGO_BIN_EXE_rumormill")).parent().unwrap();
    for (line, hint) in [("start", " node 8080`"), ("status", " node`"), ("lesson", " lesson 0`")] {
        let text = hint_of(line, home);
        assert!(text.contains("`cargo run "), "{text}");
        assert!(text.contains(&format!("--{hint}")), "{text}");
        assert!(hint_of(line, installed).contains(&format!("`rumormill{hint}")));
    }
}

#[test]
fn preset_without_a_title_is_named_after_its_file() {
    let home = lab::home();
    let home = home.path();
    fs::write(
        home.join("first.toml"),
        "seed = 1\nengine = 'simulation'\nnodes.count = 2\ntopology.kind = 'line'\n",
    )
    .unwrap();
    let output = output_of(home, "cluster first.toml --duration 1s");
    assert!(output.contains("first with 2 nodes ran for 1s"), "{output}");
    assert!(!output.contains("first: \n"), "{output}");
}

#[test]
fn second_node_on_a_port_is_told_to_choose_another_port() {
    let home = lab::home();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let _lock = DataDirectory::open(&home.path().join(format!("rumormill/lab/{port}"))).unwrap();

    let errors = error_of(home.path(), &format!("node {port} --headless"), 1);
    assert!(errors.contains("Stop it, or choose another port"), "{errors}");
}

#[test]
fn setting_in_the_wrong_place_is_explained() {
    let home = lab::home();
    let home = home.path();
    fs::write(home.join("node.toml"), "[node]\nport = 0\n").unwrap();
    assert!(
        error_of(home, "node --config node.toml --print-config", 2).contains("outside any table")
    );

    let mut command = program(home);
    command.args(["node", "--print-config"]).env("RUMORMILL_LOG_LEVEL", "debug");
    assert!(run(command).2.contains("RUMORMILL_LOG_LEVEL: unset it"));
}

#[test]
fn oversized_argument_is_refused_in_a_few_lines() {
    let home = lab::home();
    let long = "ä".repeat(5_000);
    for (line, words) in [
        (format!("status {long} --wait"), "'[NODE]' is 10,000 bytes long"),
        (format!("preset show {long}"), "the limit is 4,096"),
        (format!("node --name {long}"), "1 to 16 are allowed"),
        (format!("cluster --set {}=1", "a".repeat(5_000)), "more bytes]"),
    ] {
        let errors = error_of(home.path(), &line, 2);
        assert!(errors.contains(words) && errors.len() < 2_000, "{errors}");
    }
}

#[test]
#[cfg(unix)]
fn plot_larger_than_the_disk_is_refused() {
    let home = lab::home();
    let errors = error_of(home.path(), "plot --size 1000TB --file huge.plot", 1);
    assert!(errors.contains("Choose a smaller --size"), "{errors}");
    assert!(!home.path().join("huge.plot").exists());
}

#[test]
fn missing_node_or_file_comes_with_a_next_step() {
    let home = lab::home();
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    for (line, words) in [
        (format!("status {port}"), "`rumormill watch`"),
        (format!("stop {port}"), "`rumormill watch`"),
        ("replay none.jsonl".to_owned(), "--record run.jsonl`"),
        ("compare none.json".to_owned(), "--report run.json`"),
    ] {
        let (_, _, errors) = run_in(home.path(), &line);
        assert!(errors.contains(words), "{line}: {errors}");
    }
}

#[test]
fn printed_names_and_addresses_are_accepted_back() {
    let home = lab::home();
    let home = home.path();
    let _cluster = up(home, "lab", "lab.toml");
    let _alice = start_in(home, "node 0 --name alice --ephemeral --no-mine");

    for node in ["n1", "alice"] {
        let status = json_of(home, &format!("status {node} --wait --json"));
        let id = status["id"].as_str().unwrap();
        let everywhere = status["address"].as_str().unwrap().replace("127.0.0.1", "0.0.0.0");
        for text in [id, &id[..8], &everywhere] {
            assert_eq!(json_of(home, &format!("status {text} --wait --json"))["id"], id, "{text}");
        }
    }

    let alice = json_of(home, "status alice --wait --json");
    let id = alice["id"].as_str().unwrap();
    for peer in ["alice", &id[..8], &format!("alice#{}", &id[..4])] {
        let printed = output_of(home, &format!("node 0 {peer} --print-config"));
        assert!(printed.contains(&format!("peers = [{}]", alice["address"])), "{printed}");
    }
    assert!(error_of(home, "node 0 n1 --print-config", 2).contains("use --cluster"));

    let summary = output_of(home, "status alice --wait");
    let url = summary.split_whitespace().find(|word| word.starts_with("http://")).unwrap();
    assert_eq!(output_of(home, &format!("stop {url}")), format!("{url} has stopped\n"));
}

#[test]
fn directory_without_a_cluster_is_not_resumed_in_silence() {
    let home = lab::home();
    for is_new in [true, false] {
        let (_, output, errors) =
            run_in(home.path(), "cluster --data-dir typo --headless --duration 100ms");
        assert_eq!(
            (output + &errors).contains("so this is a new ring-8 cluster"),
            is_new,
            "{errors}"
        );
    }
}
