//! Errors on the command line name the argument and say what to do.

use crate::common::{TIMEOUT, TestNodes};
use predicates::prelude::*;
use predicates::str::contains;
use std::net::TcpListener;

fn rumormill(arguments: &[&str]) -> assert_cmd::assert::Assert {
    assert_cmd::Command::from_std(crate::common::rumormill())
        .args(arguments)
        .timeout(TIMEOUT)
        .assert()
}

fn assert_usage_error(arguments: &[&str], words: &[&str]) {
    assert_fails(2, arguments, words);
}

/// Checks that the program fails with a message of one line.
fn assert_runtime_error(arguments: &[&str], words: &[&str]) {
    let assert = assert_fails(1, arguments, words);
    let errors = String::from_utf8_lossy(&assert.get_output().stderr).into_owned();
    assert_eq!(errors.lines().count(), 1, "{errors}");
    assert!(errors.starts_with("error: "), "{errors}");
}

fn assert_fails(code: i32, arguments: &[&str], words: &[&str]) -> assert_cmd::assert::Assert {
    let mut assert = rumormill(arguments)
        .code(code)
        .stderr(contains("panicked").not())
        .stderr(contains("\u{1b}").not());
    for word in words {
        assert = assert.stderr(contains(*word));
    }
    assert
}

#[test]
fn invalid_port_is_named() {
    assert_usage_error(&["node", "65536"], &["65536", "[PORT]", "1 to 65535"]);
    assert_usage_error(&["node", "-1"], &["-1", "[PORT]", "1 to 65535"]);
    assert_usage_error(&["node", "http"], &["http", "[PORT]", "not a port"]);
    assert_usage_error(
        &["node", "127.0.0.1:8080"],
        &["[PORT]", "The port to listen on comes first"],
    );
}

#[test]
fn invalid_peer_is_named() {
    assert_usage_error(
        &["node", "0", "127.0.0.1"],
        &["127.0.0.1", "[PEER]", "the port is missing", "host:port"],
    );
    assert_usage_error(
        &["node", "0", "127.0.0.1:8080", "127.0.0.1:99999"],
        &["127.0.0.1:99999", "[PEER]", "out of range"],
    );
    assert_usage_error(&["node", "0", "::1"], &["[PEER]", "[::1]:8080"]);
    assert_usage_error(&["node", "0", "::1:8080"], &["[PEER]", "write [::1]:8080"]);
    assert_usage_error(
        &["node", "0", "300.0.0.1:80"],
        &["300.0.0.1:80", "[PEER]", "not an IPv4 address"],
    );
}

#[test]
fn other_invalid_values_are_named() {
    assert_usage_error(&["node", "0", "--listen", "127.0.0.1:80"], &["--listen", "first argument"]);
    assert_usage_error(&["node", "0", "--tries", "0"], &["--tries", "--no-mine"]);
    assert_usage_error(
        &["node", "0", "--tries", "10", "--no-mine"],
        &["--tries", "--no-mine", "cannot be used with"],
    );
    assert_usage_error(
        &["node", "0", "--ephemeral", "--data-dir", "x"],
        &["--ephemeral", "--data-dir"],
    );
    assert_usage_error(&["node", "0", "--name", "a name"], &["--name", "are allowed"]);
    assert_usage_error(&["node", "0", "--theme", "plaid"], &["--theme", "plaid", "high-contrast"]);
    assert_usage_error(&["node", "0", "--colour"], &["--colour"]);
    assert_usage_error(&["cluster", "--duration", "30"], &["--duration", "30s"]);
    assert_usage_error(&["cluster", "--duration", "1M"], &["--duration", "5m"]);
    assert_usage_error(&["cluster", "--duration", "1y"], &["--duration", "days"]);
    assert_usage_error(&["cluster", "--set", "duration=0.1M"], &["0.1M", "a duration such as"]);
    assert_usage_error(
        &["cluster", "--duration", "-5s"],
        &["--duration", "'-5s'", "must not be negative"],
    );
    assert_usage_error(&["cluster", "--seed", "abc"], &["--seed", "'abc'", "an integer from 0 to"]);
    assert_usage_error(&["cluster", "--seed", "-1"], &["--seed", "'-1'", "an integer from 0 to"]);
    assert_usage_error(&["cluster", "--speed", "-2x"], &["--speed", "'-2x'", "write a factor"]);
    assert_usage_error(
        &["cluster", "hello", "--speed", "10x"],
        &["--speed", "real time", "--engine simulation"],
    );
    assert_usage_error(&[], &["Usage"]);
}

#[test]
fn mistake_in_set_is_not_blamed_on_the_preset() {
    assert_usage_error(
        &["cluster", "--set", "latency=100ms"],
        &["error: --set has a mistake:", "did you mean `links.latency`?"],
    );
}

#[test]
fn set_that_an_option_overrides_is_refused() {
    for (command, option) in [
        ("cluster hello --set seed=5 --seed 6", "--seed overrides"),
        ("cluster hello --set seed=5 --seeds 1..2", "--seeds overrides"),
        ("cluster hello --set engine=sockets --engine simulation", "--engine overrides"),
        ("cluster hello --set transport=tls --transport plain", "--transport overrides"),
        ("sweep stale-blocks --set seed=5 --seeds 1..2", "--seeds overrides"),
        ("lesson 2 --set seed=50", "--seeds overrides"),
    ] {
        let arguments: Vec<_> = command.split(' ').collect();
        assert_usage_error(&arguments, &["has no effect", option]);
    }
}

#[test]
fn invalid_preset_is_shown_with_line_and_caret() {
    assert_usage_error(&["cluster", "ring-9"], &["PRESET", "ring-9", "rumormill preset list"]);
    assert_usage_error(
        &["cluster", "./no/such.toml"],
        &["PRESET", "./no/such.toml", "cannot read"],
    );
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("mine.toml");
    let text = "title = \"Mine\"\nabout = \"\"\nseed = 1\nsead = 3\n\n[nodes]\ncount = \
                3\n\n[topology]\nkind = \"line\"\n";
    std::fs::write(&path, text).unwrap();
    assert_usage_error(
        &["cluster", path.to_str().unwrap()],
        &[
            "PRESET",
            "mine.toml:4:1",
            "sead = 3",
            "^^^^",
            "unknown key `sead`",
            "did you mean `seed`?",
        ],
    );
    std::fs::write(&path, text.replace("sead = 3", "").replace("count = 3", "count = 0")).unwrap();
    assert_usage_error(
        &["cluster", path.to_str().unwrap()],
        &["mine.toml:7:9", "count = 0", "^", "at least 1"],
    );
}

#[test]
fn presets_are_listed_shown_and_checked() {
    rumormill(&["preset", "list"])
        .code(0)
        .stdout(contains("ring-8").and(contains("two chains grow")));
    rumormill(&["preset", "schema"]).code(0).stdout(contains("2020-12"));
    let directory = tempfile::tempdir().unwrap();
    let (good, bad) = (directory.path().join("good.toml"), directory.path().join("bad.toml"));
    let shown =
        rumormill(&["preset", "show", "partition-heal"]).code(0).get_output().stdout.clone();
    std::fs::write(&good, &shown).unwrap();
    let text = String::from_utf8(shown).unwrap();
    std::fs::write(
        &bad,
        text.replace("seed = ", "sead = ")
            .replace("\"home\"", "\"hime\"")
            .replace("n6..n11", "n6..n12"),
    )
    .unwrap();
    let (good, bad) = (good.to_str().unwrap(), bad.to_str().unwrap());
    rumormill(&["preset", "check", good, "hello"])
        .code(0)
        .stdout(contains("ok: ").count(2).and(contains("12 nodes")));
    let words = [
        "has 4 mistakes",
        "did you mean `seed`?",
        "did you mean `home`?",
        "there is no n12",
        "bad.toml:3:1",
    ];
    assert_fails(2, &["preset", "check", bad, good], &words).stdout(contains("ok: ").count(1));
    assert_usage_error(&["preset", "show", "ring-9"], &["PRESET", "did you mean \"ring-8\"?"]);
    assert_usage_error(&["preset", "check"], &["PRESET"]);
    assert_usage_error(&["preset"], &["Usage", "check"]);
}

#[test]
fn errors_of_file_and_variables_are_shown_together() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.toml");
    std::fs::write(&path, "port = 9000\nmax_inbond = 3\nmax_outbound = 50000\n").unwrap();
    let node = |variables: &[(&str, &str)], arguments: &[&str]| {
        let mut command = crate::common::rumormill();
        command
            .args(["node", "--config", path.to_str().unwrap(), "--print-config"])
            .args(arguments)
            .envs(variables.iter().copied());
        assert_cmd::Command::from_std(command)
            .timeout(TIMEOUT)
            .assert()
            .stderr(contains("panicked").not())
    };
    let mut assert =
        node(&[("RUMORMILL_MIN_PEERS", "99999"), ("RUMORMILL_PROT", "1")], &[]).code(2).stdout("");
    for words in [
        "the configuration has 4 mistakes",
        "node.toml:2:1",
        "max_inbond = 3",
        "^^^^^^^^^^ did you mean `max_inbound`?",
        "node.toml:3:16",
        "50000 is out of range: write an integer from 0 to 10000",
        "RUMORMILL_MIN_PEERS: 99999 is out of range: write an integer from 0 to 10000",
        "unknown variable RUMORMILL_PROT: did you mean RUMORMILL_PORT?",
    ] {
        assert = assert.stderr(contains(words));
    }
    node(&[], &["--max-inbound", "10001"])
        .code(2)
        .stderr(contains("--max-inbound <N>").and(contains("from 0 to 10000")));
    node(&[], &["--max-inbund", "1"])
        .code(2)
        .stderr(contains("--max-inbund").and(contains("--max-inbound")));
    assert_usage_error(
        &["node", "--config", "/no/such.toml"],
        &["--config", "/no/such.toml", "no file"],
    );
    assert_usage_error(
        &["node", "--transport", "ssl"],
        &["--transport", "ssl", "noise, tls, quic or plain"],
    );
    assert_usage_error(
        &["node", "--ephemeral", "--profile", "public", "--transport", "plain"],
        &["--transport", "--profile", "noise"],
    );
}

#[test]
fn printed_configuration_can_be_saved_and_used() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().to_str().unwrap();
    let path = directory.path().join("node.toml");
    std::fs::write(&path, "port = 0\nname = \"bob\"\nmax_inbound = 7\n").unwrap();
    let mut command = crate::common::rumormill();
    command
        .args(["node", "--data-dir", data, "--print-config", "--no-mine", "--max-outbound", "5"])
        .env("RUMORMILL_MIN_PEERS", "2");
    let assert =
        assert_cmd::Command::from_std(command).timeout(TIMEOUT).assert().code(0).stderr("");
    let printed = String::from_utf8(assert.get_output().stdout.clone()).unwrap();
    let line = |key: &str| {
        printed
            .lines()
            .find(|line| line.starts_with(key))
            .unwrap_or_else(|| panic!("no {key}: {printed}"))
    };
    for (key, value, origin) in [
        ("name", "= \"bob\"", "node.toml:2"),
        ("max_inbound", "= 7", "node.toml:3"),
        ("min_peers", "= 2", "# RUMORMILL_MIN_PEERS"),
        ("max_outbound", "= 5", "# --max-outbound"),
        ("mine", "= false", "# --no-mine"),
        ("data_dir", data, "# --data-dir"),
        ("# transport", "= \"noise\"", "# default"),
    ] {
        assert!(line(key).contains(value) && line(key).ends_with(origin), "{}", line(key));
    }
    assert!(!directory.path().join("identity.key").exists(), "--print-config created files");
    std::fs::write(&path, &printed).unwrap();
    let mut nodes_under_test = TestNodes::new();
    let node = nodes_under_test.start(&["--data-dir", data]);
    assert!(!nodes_under_test.known[node].address.is_empty());
    assert!(directory.path().join("identity.key").exists());
}

#[test]
fn port_in_use_is_named() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    assert_runtime_error(
        &["node", &port, "--ephemeral", "--headless"],
        &["PORT", &format!("127.0.0.1:{port}"), "another port"],
    );
}

#[test]
fn address_of_another_machine_is_named() {
    // Reserved for documentation (RFC 5737), so no machine has it.
    assert_runtime_error(
        &["node", "0", "--listen", "192.0.2.1", "--ephemeral", "--headless"],
        &["--listen", "192.0.2.1"],
    );
}

#[test]
fn data_directory_that_is_a_file_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("file");
    std::fs::write(&file, "").unwrap();
    let words = format!("{} is a file, not a directory. Choose another --data-dir", file.display());
    for path in [&file, &file.join("data")] {
        assert_runtime_error(
            &["node", "0", "--headless", "--data-dir", path.to_str().unwrap()],
            &[&words],
        );
    }
}

#[test]
fn data_directory_in_use_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--data-dir", directory, "--no-mine"]);
    let holder = format!("pid {}", nodes_under_test.pid(0));
    for _ in 0..2 {
        assert_runtime_error(
            &["node", "0", "--headless", "--data-dir", directory],
            &["--data-dir", directory, &holder],
        );
    }
}

#[test]
fn data_directory_of_another_chain_is_named() {
    use rumormill_node::{chain::ChainSpec, store::DiskStore};
    let directory = tempfile::tempdir().unwrap();
    let lab = ChainSpec::lab();
    drop(DiskStore::open(directory.path(), &ChainSpec { reward: lab.reward + 1, ..lab }).unwrap());
    let directory = directory.path().to_str().unwrap();
    assert_runtime_error(
        &["node", "0", "--headless", "--data-dir", directory],
        &["--data-dir", directory, "genesis", "another"],
    );
}

#[cfg(unix)]
#[test]
fn limit_on_open_files_is_raised_or_explained() {
    // The address belongs to no machine, so that the node ends immediately.
    let node = format!(
        "exec {} node 0 --ephemeral --headless --listen 192.0.2.1",
        env!("CARGO_BIN_EXE_rumormill")
    );
    let start = |limit: &str| {
        let script = format!("ulimit {limit} && {node} --max-inbound 1000 --max-outbound 8");
        assert_cmd::Command::new("sh").args(["-c", &script]).timeout(TIMEOUT).assert().code(1)
    };
    start("-S -n 100").stderr(contains("open files").not());
    start("-n 300").stderr(
        contains("1008 connections").and(contains("allows 300")).and(contains("ulimit -n 1392")),
    );
}

#[cfg(all(unix, not(feature = "upnp")))]
#[test]
fn upnp_without_its_cargo_feature_is_a_warning() {
    let mut node = TestNodes::new();
    node.start(&["0", "--ephemeral", "--upnp", "--no-mine", "--listen", "0.0.0.0"]);
    node.signal(0, rustix::process::Signal::TERM);
    let (status, errors) = node.end(0, TIMEOUT);
    assert!(status.success() && errors.contains("without UPnP"), "{errors}");
}

#[test]
fn help_and_version_succeed() {
    for arguments in [&["--help"][..], &["node", "--help"], &["cluster", "--help"]] {
        rumormill(arguments).code(0).stdout(
            contains("Examples").and(contains("rumormill node").or(contains("rumormill cluster"))),
        );
    }
    let commit =
        rumormill_scenario::report::COMMIT.map(|commit| format!(" ({commit})")).unwrap_or_default();
    rumormill(&["--version"])
        .code(0)
        .stdout(format!("rumormill {}{commit}\n", env!("CARGO_PKG_VERSION")));
}

/// `cargo run` passes the variables of the build on to the program.
#[test]
fn the_variable_of_the_build_is_not_a_setting() {
    let mut command = assert_cmd::Command::from_std(crate::common::rumormill());
    command
        .env("RUMORMILL_COMMIT", "abcd1234")
        .args(["node", "--ephemeral", "--print-config"])
        .assert()
        .success();
}

#[cfg(unix)]
#[test]
fn cluster_raises_the_limit_on_open_files_or_explains_it() {
    let cluster = format!(
        "exec {} cluster mesh-16 --engine sockets --headless --duration 2s",
        env!("CARGO_BIN_EXE_rumormill")
    );
    let errors = |limit: &str| {
        let mut command = std::process::Command::new("sh");
        command.args(["-c", &format!("ulimit {limit} && {cluster}")]);
        let (_, output, errors) = crate::common::run(command);
        output + &errors
    };
    let raised = errors("-S -n 100");
    assert!(raised.contains("new peer") && !raised.contains("open files"), "{raised}");
    assert!(errors("-n 200").contains(
        "but this system allows 200, so links may be missing. Raise the limit (ulimit -n "
    ));
}

#[cfg(unix)]
#[test]
fn tilde_is_the_home_directory_in_arguments_variables_and_files() {
    let home = tempfile::tempdir().unwrap();
    let work = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("node.toml"), "data_dir = '~/from-file'").unwrap();
    std::fs::write(home.path().join("links.csv"), "source,target,latency\na,b,5").unwrap();
    std::fs::write(
        home.path().join("p.toml"),
        "title = 'T'\nabout = 'A'\nseed = 1\ntopology.file = '~/links.csv'\n[nodes]",
    )
    .unwrap();
    for (line, variable, created) in [
        ("node --print-id --data-dir=~/from-argument", None, "from-argument/identity.key"),
        (
            "node --print-id",
            Some(("RUMORMILL_DATA_DIR", "~/from-variable")),
            "from-variable/identity.key",
        ),
        ("node --print-id", Some(("RUMORMILL_CONFIG", "~/node.toml")), "from-file/identity.key"),
        ("preset export ~/p.toml --to csv --out=~/out", None, "out/p.csv"),
    ] {
        let mut command = crate::common::rumormill();
        command
            .current_dir(work.path())
            .env("HOME", home.path())
            .envs(variable)
            .args(line.split(' '));
        let (code, _, errors) = crate::common::run(command);
        assert!(code == Some(0) && home.path().join(created).exists(), "{line}: {errors}");
    }
    assert_eq!(std::fs::read_dir(work.path()).unwrap().count(), 0);
}
